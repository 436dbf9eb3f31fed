//! The calls that commands make most. They come from threads that may block.

use std::pin::pin;
use std::sync::Arc;

use bytes::Bytes;
use diskeyval_proto::internal::StatusExt;
use diskeyval_proto::{
    Batch, BatchResult, Error, NodeId, Page, Read, Refusal, Scan, Status, Versioned, View,
};

pub use crate::api::handle::Awaited;
use crate::api::handle::{CALLER_POLL_INTERVAL, Handle, Pins, wait};
use crate::disk::deleted::SafetyCopies;

/// A node or client that carries out commands.
#[derive(Clone)]
pub struct Operator {
    pub(crate) handle: Handle,
    /// Lets a test write between the steps of a command.
    interposed: Option<Arc<dyn Interposed>>,
}

/// Takes the place of two calls, for a test.
pub trait Interposed: Send + Sync {
    /// Carries out a write of a command.
    ///
    /// # Errors
    /// As a batch.
    fn batch(&self, batch: Batch) -> Result<BatchResult, Error>;

    /// Runs before a command looks at the keys of its node.
    fn before_view(&self);
}

impl std::fmt::Debug for Operator {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.handle.fmt(f)
    }
}

impl Operator {
    /// Carries out commands at this node or client.
    pub fn of(node: &impl AsRef<Handle>) -> Operator {
        Operator::from(node.as_ref().clone())
    }

    /// Returns the same, with a test between the steps of its commands.
    #[must_use]
    pub fn interposed(self, test: Arc<dyn Interposed>) -> Operator {
        Operator { interposed: Some(test), ..self }
    }

    /// Returns the id of the node, or the name of the client.
    pub fn id(&self) -> &NodeId {
        self.handle.id()
    }

    /// Returns `true` for a remote client.
    pub fn is_client(&self) -> bool {
        self.handle.is_client()
    }

    /// Returns the status, with the callers of the Redis port. A client gets that of its node.
    ///
    /// # Errors
    /// The node has ended, or no node answers the client.
    pub fn status(&self) -> Result<Status, Error> {
        let mut status = wait(self.handle.status())?;
        let redis_callers = self.handle.shared().redis_callers.get();
        status.callers_mut().extend(redis_callers.into_iter().flat_map(|list| list()));
        Ok(status)
    }

    /// Returns whether the node was asked to stop.
    pub fn is_stopping(&self) -> bool {
        let shared = self.handle.shared();
        shared.inbox.is_stopping() || shared.held_leases.are_recalled()
    }

    pub(super) fn batch(&self, batch: Batch) -> Result<BatchResult, Error> {
        match &self.interposed {
            Some(test) => test.batch(batch),
            None => wait(self.handle.batch(batch)),
        }
    }

    pub(super) fn get_with(&self, key: Bytes, read: Read) -> Result<Option<Versioned>, Error> {
        wait(self.handle.get_with(key, read))
    }

    pub(super) fn view(&self) -> Result<View, Error> {
        self.interposed.iter().for_each(|test| test.before_view());
        wait(self.handle.view())
    }

    pub(super) fn view_with(&self, read: Read) -> Result<View, Error> {
        wait(self.handle.view_with(read))
    }

    /// Returns a page of a linearizable scan.
    pub(super) fn scan(&self, scan: Scan) -> Result<Page, Error> {
        wait(self.handle.scan(scan, Read::Linearizable))
    }

    /// Returns where a view or backup has to be counted while its caller reads it.
    pub(super) fn pins(&self) -> Pins {
        Pins::of(&self.handle)
    }

    /// Returns `None` at a client, at a node without a directory, and after the end.
    pub(super) fn safety_copies(&self) -> Option<SafetyCopies> {
        self.handle.shared().directory.upgrade().map(SafetyCopies::within)
    }

    /// Waits for an answer, unless the caller of the command leaves first.
    pub(super) fn wait_while<T>(
        &self,
        answer: impl Future<Output = Result<T, Error>>,
        is_caller_waiting: Awaited<'_>,
    ) -> Result<T, Error> {
        let mut answer = pin!(answer);
        loop {
            match wait(self.handle.within(CALLER_POLL_INTERVAL, &mut answer)) {
                Some(answer) => return answer,
                None if is_caller_waiting() => {}
                None => return Err(caller_has_left()),
            }
        }
    }
}

impl From<Handle> for Operator {
    fn from(handle: Handle) -> Operator {
        Operator { handle, interposed: None }
    }
}

/// Returns the error that ends a command whose caller has left. Nobody reads it.
pub(crate) fn caller_has_left() -> Error {
    Refusal::ByNode { why: "the caller has left".into(), is_temporary: true }.into()
}
