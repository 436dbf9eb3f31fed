//! The orderly end of a process at a signal.

use diskeyval_host::{StartError, wait};

use crate::store::Store;

/// The result of [`end_on_signals`](Store::end_on_signals). Keep it in a variable of `main`.
///
/// Before a signal, dropping it does nothing, and the handlers stay. After a signal, dropping it blocks until the node has ended. So a
/// `main` that returns because a call was refused does not cut the handover short.
#[must_use = "keep it until `main` returns, as in `let _signals = node.end_on_signals()?;`"]
#[derive(Debug)]
pub struct SignalGuard(diskeyval_host::SignalGuard);

impl SignalGuard {
    /// Blocks until the process gets SIGTERM or SIGINT, for a program with a graceful shutdown of its own.
    ///
    /// A signal that arrives during this call ends neither the node nor the process. The program finishes its work, and calls
    /// [`end`](Store::end) or drops this guard. A second signal still ends the process at once.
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

impl<K> Store<K> {
    /// Ends this node or client, and then the process, at SIGTERM or SIGINT (Ctrl-C). No handler is installed without this call.
    ///
    /// The node ends as by [`end`](Store::end): it releases its locks, refuses further calls, and hands its role over. Then the process
    /// dies of the signal, as it would without a handler. A second signal ends it at once, with the exit code 128 + its number. If
    /// several nodes of a process have made this call, all end at the same time.
    ///
    /// ```no_run
    /// # fn example(config: diskeyval_mio::Config) -> Result<(), diskeyval_mio::StartError> {
    /// let node = diskeyval_mio::Node::start(config)?;
    /// let _signals = node.end_on_signals()?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// To finish work of your own first, use [`SignalGuard::wait`]. A program that handles signals itself calls `end` instead.
    ///
    /// # Errors
    /// [`StartError::Io`]: the operating system cannot create a thread or a file descriptor.
    #[doc(alias = "SIGTERM")]
    #[doc(alias = "graceful_shutdown")]
    pub fn end_on_signals(&self) -> Result<SignalGuard, StartError> {
        diskeyval_host::SignalGuard::new(self.handle.link()).map(SignalGuard)
    }
}
