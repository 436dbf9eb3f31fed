//! The orderly end of a process at a signal.

use diskeyval_core::host::{self, wait};

/// The result of [`end_on_signals`](crate::Store::end_on_signals). Keep it in a variable of `main`.
/// [Details](host::SignalGuard)
#[must_use = "keep it until `main` returns, as in `let _signals = node.end_on_signals()?;`"]
#[derive(Debug)]
pub struct SignalGuard(pub(crate) host::SignalGuard);

impl SignalGuard {
    /// Blocks until the process gets SIGTERM or SIGINT, for a program with a graceful shutdown of
    /// its own.
    ///
    /// A signal that arrives during this call ends neither the node nor the process. The program
    /// finishes its work, and calls [`end`](crate::Store::end) or drops this guard. It keeps its
    /// locks meanwhile. A second Ctrl-C still ends the process at once.
    ///
    /// ```no_run
    /// # fn example(node: diskeyval_mio::Node) -> Result<(), Box<dyn std::error::Error>> {
    /// let signals = node.end_on_signals()?;
    /// // Other threads serve meanwhile.
    /// signals.wait();
    /// node.set("state", "stopped")?;
    /// node.end();
    /// # Ok(())
    /// # }
    /// ```
    pub fn wait(&self) {
        wait(self.0.wait());
    }
}
