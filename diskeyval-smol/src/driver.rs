//! The driver: the one task that takes the turns of a node.
//!
//! ```text
//! wait -> one turn of the driver of the host, which calls `net/`
//! ```

use std::fmt;
use std::future::Future;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Poll};

use diskeyval_core::host::adapter;
use futures_lite::FutureExt;
use futures_lite::future::{poll_once, yield_now};

use crate::net::Net;
use crate::repoll::Repolled;
use crate::timer::DriverTimer;
use crate::waker::DriverWaker;

/// Runs a node: a future for any executor, which completes when the node has ended.
///
/// It uses smol's reactor, and polls the tasks of its connections itself. The disk has a thread of
/// its own. While the future is not polled, the node stands still.
///
/// # Cancellation
/// Dropping it ends the node at once, without notice to its peers. Outstanding requests end as
/// [`Refusal::Stopped`](crate::Refusal::Stopped) or [`Doubt::Stopped`](crate::Doubt::Stopped), and
/// all sockets are closed. A disk operation under way is finished first, and keeps the directory
/// locked until then: [`Node::end`](crate::Node::end) waits for it. Called before, it stops the
/// node in order.
#[must_use = "the node runs only while this is polled"]
pub struct Driver(Repolled);

impl Driver {
    pub(crate) fn of(run: impl Future<Output = ()> + Send + 'static) -> Driver {
        Driver(Repolled::new(run))
    }
}

impl Future for Driver {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        Pin::new(&mut self.0).poll(context)
    }
}

impl fmt::Debug for Driver {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Driver").finish_non_exhaustive()
    }
}

/// The parts of a driver. They are dropped in this order: the address must be free when the end is
/// published.
pub(crate) struct Parts {
    pub(crate) net: Net,
    pub(crate) waker: Arc<DriverWaker>,
    pub(crate) timer: DriverTimer,
    pub(crate) driver: adapter::Driver,
}

impl Parts {
    /// Runs the node until everything is closed.
    pub(crate) async fn run(mut self) {
        self.net.executor.clone().run(self.take_turns()).await;
        let Parts { net, driver, .. } = self;
        drop(net);
        smol::unblock(|| driver.finish()).await;
    }

    async fn take_turns(&mut self) {
        while self.driver.turn(&mut self.net).is_none() {
            let span = self.driver.max_wait();
            let mut woken = pin!(self.waker.woken().or(self.timer.within(span)));
            // Connections are tasks of the same executor: yield to them even if there is more to
            // do.
            if span.is_zero() || poll_once(&mut woken).await.is_some() {
                yield_now().await;
            } else {
                woken.await;
            }
        }
    }
}
