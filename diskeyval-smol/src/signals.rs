//! The orderly end of a process at a signal.

use std::future::Future;

use diskeyval_host::StartError;

use crate::store::Store;

/// The result of [`end_on_signals`](Store::end_on_signals). Keep it in a variable of `main`.
///
/// Before a signal, dropping it does nothing, and the handlers stay. After a signal, dropping it ends the node as `end_on_signals`
/// describes, and blocks until then. So a `main` that returns because a call was refused does not cut the handover short. If the same thread polls the
/// [`Driver`](crate::Driver), await [`end`](Store::end) before.
#[must_use = "keep it until `main` returns, as in `let _signals = node.end_on_signals()?;`"]
#[derive(Debug)]
pub struct SignalGuard(diskeyval_host::SignalGuard);

impl SignalGuard {
    /// Completes when the process gets SIGTERM or SIGINT, for a program with a graceful shutdown of its own.
    ///
    /// A signal that arrives while the future exists ends neither the node nor the process. The program finishes its work, and awaits
    /// [`end`](Store::end). It keeps its locks meanwhile. A second Ctrl-C still ends the process at once.
    ///
    /// ```no_run
    /// # async fn example(node: diskeyval_smol::Node, listener: tokio::net::TcpListener) -> Result<(), Box<dyn std::error::Error>> {
    /// let signals = node.end_on_signals()?;
    /// axum::serve(listener, axum::Router::new()).with_graceful_shutdown(signals.wait()).await?;
    /// node.end().await;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Cancellation
    /// While no future exists, a signal is kept for the next one for 5 s, so a loop with `select!` can finish its job. After that, the
    /// signal ends the node and the process. For longer jobs, pin one future outside the loop.
    pub fn wait(&self) -> impl Future<Output = ()> + Send + 'static + use<> {
        self.0.wait()
    }
}

/// # Graceful shutdown
impl<K> Store<K> {
    /// Ends this node or client, and then the process, at SIGTERM or SIGINT (Ctrl-C). No handler is installed without this call.
    ///
    /// 1. All locks and leases count as lost, and campaigns and waits for locks end. Reads and writes go on.
    /// 2. Each lock passes on when the program drops it. The node waits for that for a quarter of
    ///    [`handover`](crate::Discovery::handover), 2.5 s by default. **A lock that is never dropped passes on after its time to live.**
    ///    The same holds for a lease whose [`remaining`](crate::Lease::remaining) the program has read. Other leases end at once.
    /// 3. The node refuses further calls and hands its role over. Then the process dies of the signal, as it would without a handler.
    ///
    /// A node that runs alone releases its program's locks at once. A second Ctrl-C ends the process at once, with the exit code 130; a second SIGTERM
    /// changes nothing. If several nodes of a process have made this call, all end at the same time.
    ///
    /// ```no_run
    /// # async fn example(config: diskeyval_smol::Config) -> Result<(), diskeyval_smol::StartError> {
    /// let node = diskeyval_smol::Node::start(config).await?;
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
        self.handle.end_on_signals().map(SignalGuard)
    }
}
