//! Carries out commands at a handle. They come from threads that may block.

use std::pin::pin;
use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::internal::StatusExt;
use diskeyval_proto::record::FlightRecording;
use diskeyval_proto::{
    Backup, BackupStream, Batch, BatchResult, Command as Write, Doubt, Error, KeyRange,
    MemberChange, MemberStatus, Metrics, NodeId, Outcome, Page, Peer, Position, Read, Refusal,
    Scan, Status, Versioned, View, Watched,
};

use super::operate::{Operate, caller_has_left, not_for_clients};
use crate::api::handle::{Awaited, CALLER_POLL_INTERVAL, Handle, Lock, Pins, wait};
use crate::net::renewal::RenewalError;

impl Handle {
    /// Returns the peers from the configuration of this node. For the present members, use
    /// [`members`](Handle::members).
    pub fn peers(&self) -> Vec<Peer> {
        self.shared().about.peers.clone()
    }

    /// Returns this handle, or an error if it belongs to a client.
    fn require_node(&self) -> Result<&Handle, Error> {
        if self.is_client() { Err(not_for_clients()) } else { Ok(self) }
    }

    /// Waits for an answer, unless the caller of the command leaves first.
    fn wait_while<T>(
        &self,
        answer: impl Future<Output = Result<T, Error>>,
        is_caller_waiting: Awaited<'_>,
    ) -> Result<T, Error> {
        let mut answer = pin!(answer);
        loop {
            match wait(self.within(CALLER_POLL_INTERVAL, &mut answer)) {
                Some(answer) => return answer,
                None if is_caller_waiting() => {}
                None => return Err(caller_has_left()),
            }
        }
    }
}

impl<N: AsRef<Handle>> Operate for N {
    fn id(&self) -> &NodeId {
        self.as_ref().id()
    }

    fn safety_copies(&self) -> Option<super::SafetyCopies> {
        self.as_ref().shared().directory.upgrade().map(super::SafetyCopies::within)
    }

    fn is_client(&self) -> bool {
        self.as_ref().is_client()
    }

    fn submit(&self, write: Write) -> Result<Outcome, Error> {
        wait(self.as_ref().submit(write))
    }

    fn batch(&self, batch: Batch) -> Result<BatchResult, Error> {
        wait(self.as_ref().batch(batch))
    }

    fn hold(
        &self,
        name: &[u8],
        ttl: Duration,
        timeout: Duration,
        is_caller_waiting: Awaited<'_>,
    ) -> Result<Option<Lock>, Error> {
        let handle = self.as_ref();
        let held =
            wait(handle.wait_for_lock(name, ttl, Some(handle.now() + timeout), is_caller_waiting))?;
        Ok(held.inspect(Lock::lend))
    }

    fn get_with(&self, key: Bytes, read: Read) -> Result<Option<Versioned>, Error> {
        wait(self.as_ref().get_with(key, read))
    }

    fn view(&self) -> Result<View, Error> {
        wait(self.as_ref().require_node()?.view())
    }

    fn view_with(&self, read: Read) -> Result<View, Error> {
        wait(self.as_ref().require_node()?.view_with(read))
    }

    fn scan(&self, scan: Scan) -> Result<Page, Error> {
        wait(self.as_ref().scan(scan, Read::Linearizable))
    }

    fn position(&self, range: &KeyRange) -> Result<Position, Error> {
        wait(self.as_ref().watch(range.clone())).map(|watcher| watcher.position())
    }

    fn watched(
        &self,
        range: KeyRange,
        after: Position,
        timeout: Duration,
    ) -> Result<Watched, Error> {
        wait(self.as_ref().with_timeout(timeout).watched(range, after))
    }

    fn backup(&self) -> Result<BackupStream, Error> {
        wait(self.as_ref().require_node()?.uncounted_backup(Read::Linearizable))
    }

    fn pins(&self) -> Pins {
        Pins::of(self.as_ref())
    }

    fn note_backup(&self) {
        self.as_ref().shared().inbox.count_backup();
    }

    fn record(&self) -> Option<FlightRecording> {
        self.as_ref().record()
    }

    fn peers(&self) -> Vec<Peer> {
        self.as_ref().peers()
    }

    fn members(&self) -> Result<Vec<MemberStatus>, Error> {
        wait(self.as_ref().members())
    }

    fn leader_id(&self) -> Option<NodeId> {
        self.as_ref().leader_id()
    }

    fn status(&self) -> Result<Status, Error> {
        let mut status = wait(self.as_ref().status())?;
        status
            .callers_mut()
            .extend(self.as_ref().shared().redis_callers.get().into_iter().flat_map(|list| list()));
        Ok(status)
    }

    fn metrics(&self) -> Metrics {
        self.as_ref().metrics()
    }

    fn snapshot(&self, is_caller_waiting: Awaited<'_>) -> Result<u64, Error> {
        let handle = self.as_ref().require_node()?;
        handle.wait_while(handle.snapshot(), is_caller_waiting)
    }

    fn transfer_leadership(&self, to: Option<&NodeId>, timeout: Duration) -> Result<(), Error> {
        wait(self.as_ref().require_node()?.with_timeout(timeout).transfer_leadership(to))
    }

    fn submit_change(
        &self,
        change: MemberChange,
        timeout: Duration,
        is_caller_waiting: Awaited<'_>,
    ) -> Result<u64, Error> {
        let handle = self.as_ref().require_node()?;
        handle.wait_while(handle.with_timeout(timeout).change(change), is_caller_waiting)
    }

    fn init(&self, timeout: Duration, is_caller_waiting: Awaited<'_>) -> Result<bool, Error> {
        let handle = self.as_ref().require_node()?;
        handle.wait_while(handle.with_timeout(timeout).init(), is_caller_waiting)
    }

    fn init_from(
        &self,
        backup: Backup,
        timeout: Duration,
        is_caller_waiting: Awaited<'_>,
    ) -> Result<u64, Error> {
        let handle = self.as_ref().require_node()?;
        Ok(handle
            .wait_while(handle.with_timeout(timeout).init_from(backup), is_caller_waiting)?
            .revision)
    }

    fn recover_accepting_data_loss(&self, timeout: Duration) -> Result<u64, Error> {
        let recovery = wait(
            self.as_ref().require_node()?.with_timeout(timeout).recover_accepting_data_loss(),
        )?;
        Ok(recovery.revision)
    }

    fn reload(&self) -> Result<(), RenewalError> {
        self.as_ref().reload()?.map_or(Ok(()), |renewed| Ok(wait(renewed)?))
    }

    fn ready(&self) -> bool {
        self.as_ref().ready()
    }

    fn wait_ready(&self, timeout: Duration) -> Result<(), Error> {
        // A client has no membership to wait for, and its requests wait for a node.
        if self.as_ref().is_client() { Ok(()) } else { wait(self.as_ref().wait_ready(timeout)) }
    }

    fn is_stopping(&self) -> bool {
        let shared = self.as_ref().shared();
        shared.inbox.is_stopping() || shared.held_leases.are_recalled()
    }

    fn quit(&self) -> Result<(), Error> {
        self.as_ref().release_and_stop();
        // The request to stop stays, so the node ends if it runs again.
        let unknown = |why: Refusal| Error::Unknown(Doubt::Deadline { why: why.to_string() });
        wait(self.as_ref().wait_end_or_refusal()).map_err(unknown)
    }
}
