//! What all handles of a running node or client own together.

use std::marker::PhantomData;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use diskeyval_proto::Fault;

use super::Store;
use crate::adapter::{Driver, Ports, Started};
use crate::api::handle::Handle;
use crate::blocking::{Latch, unblock};
use crate::driver::node_state::StopReason;

/// How long a disk operation may take after the driver was dropped.
const LAST_OPERATION: Duration = Duration::from_secs(5);

/// Stops the node or client when it is dropped.
#[derive(Debug)]
pub(super) struct Owner {
    handle: Handle,
    pub(super) local_addr: SocketAddr,
    pub(super) ports: Ports,
    are_ports_closed: AtomicBool,
    directory_free: Latch,
}

impl Started {
    /// Returns the store for the program, and the driver. The store closes the ports at its end,
    /// and dropping its last clone stops the node or client.
    pub fn into_store<K>(self) -> (Store<K>, Driver) {
        let Started { handle, driver, ports, local_addr, directory_free } = self;
        let are_ports_closed = AtomicBool::new(ports.is_empty());
        let owner =
            Owner { handle: handle.clone(), local_addr, ports, are_ports_closed, directory_free };
        (Store { handle, owner: Some(Arc::new(owner)), kind: PhantomData }, driver)
    }
}

impl Owner {
    /// Closes the ports of a node that has ended, and waits until their addresses are free.
    pub(super) async fn close_ports(self: &Arc<Self>) {
        // Each of thousands of callbacks may call `end`, and must not start a thread for that.
        if self.are_ports_closed.load(Ordering::Acquire) {
            return;
        }
        let owner = self.clone();
        unblock(move || owner.ports.close()).await;
        self.are_ports_closed.store(true, Ordering::Release);
    }

    /// Waits until the disk of a node that has ended has released its directory.
    pub(super) async fn wait_for_directory(&self) {
        // A driver that ends in order waits for the disk itself. One that was dropped leaves the
        // operation under way behind.
        let has_crashed = self.handle.shared().published.read(|state| {
            matches!(
                state.end,
                Some(StopReason::Crashed | StopReason::Halted(Fault::Crashed { .. }))
            )
        });
        if has_crashed {
            self.handle.within(LAST_OPERATION, self.directory_free.wait()).await;
        }
    }
}

impl Drop for Owner {
    fn drop(&mut self) {
        // The driver runs until the node has stopped; nobody waits for it.
        self.handle.abandon();
    }
}
