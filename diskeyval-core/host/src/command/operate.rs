//! What commands need of a node, and the forms of their answers.

use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::record::FlightRecording;
use diskeyval_proto::{
    Backup, BackupStream, Batch, BatchResult, Command as Write, Error, KeyRange, MemberChange,
    MemberStatus, Metrics, NodeId, Outcome, Page, Peer, Position, Read, Refusal, Scan, Status,
    Versioned, View, Watched,
};
use serde::Serialize;

use super::response::Response;
use super::text;
pub use crate::api::handle::Awaited;
use crate::api::handle::{Lock, Pins};
use crate::disk::deleted::SafetyCopies;
use crate::net::renewal::RenewalError;

/// A node or client that commands are sent to. Calls block until it has answered. Each corresponds
/// to the method of the same name of an adapter's `Node`. Every handle implements this; tests do,
/// to let other programs write between the steps of a command.
#[allow(missing_docs)]
pub trait Operate {
    fn id(&self) -> &NodeId;
    /// Returns `true` if this is a client of nodes, which can carry out commands about keys only.
    fn is_client(&self) -> bool;
    fn submit(&self, write: Write) -> Result<Outcome, Error>;
    fn batch(&self, batch: Batch) -> Result<BatchResult, Error>;
    /// Takes a lock for another process. Waits for `timeout` at most.
    fn hold(
        &self,
        name: &[u8],
        ttl: Duration,
        timeout: Duration,
        is_caller_waiting: Awaited<'_>,
    ) -> Result<Option<Lock>, Error>;
    fn get_with(&self, key: Bytes, read: Read) -> Result<Option<Versioned>, Error>;
    fn view(&self) -> Result<View, Error>;
    fn view_with(&self, read: Read) -> Result<View, Error>;
    /// Returns a page of a linearizable scan.
    fn scan(&self, scan: Scan) -> Result<Page, Error>;
    /// Returns the present position, for a watch of a range from now on.
    fn position(&self, range: &KeyRange) -> Result<Position, Error>;
    /// Waits for updates of a range after a position.
    fn watched(
        &self,
        range: KeyRange,
        after: Position,
        timeout: Duration,
    ) -> Result<Watched, Error>;
    /// Returns a linearizable backup.
    fn backup(&self) -> Result<BackupStream, Error>;
    /// Returns where a view or backup has to be counted while its caller reads it.
    fn pins(&self) -> Pins;
    /// Counts a backup that the caller has saved.
    fn note_backup(&self);
    /// Returns the flight recording; `None` if the node has no flight recorder.
    fn record(&self) -> Option<FlightRecording>;
    /// Returns `None` at a client, at a node without a directory, and after the end.
    fn safety_copies(&self) -> Option<SafetyCopies>;
    fn peers(&self) -> Vec<Peer>;
    fn members(&self) -> Result<Vec<MemberStatus>, Error>;
    fn leader_id(&self) -> Option<NodeId>;
    fn status(&self) -> Result<Status, Error>;
    fn metrics(&self) -> Metrics;
    /// Stops waiting if the caller leaves. The snapshot goes on.
    fn snapshot(&self, is_caller_waiting: Awaited<'_>) -> Result<u64, Error>;
    fn transfer_leadership(&self, to: Option<&NodeId>, timeout: Duration) -> Result<(), Error>;
    /// Stops waiting if the caller leaves. The change goes on.
    fn submit_change(
        &self,
        change: MemberChange,
        timeout: Duration,
        is_caller_waiting: Awaited<'_>,
    ) -> Result<u64, Error>;
    /// The permission ends if the caller leaves.
    fn init(&self, timeout: Duration, is_caller_waiting: Awaited<'_>) -> Result<bool, Error>;
    /// Returns the first revision of the new cluster.
    fn init_from(
        &self,
        backup: Backup,
        timeout: Duration,
        is_caller_waiting: Awaited<'_>,
    ) -> Result<u64, Error>;
    /// Returns the first revision of the new cluster.
    fn recover_accepting_data_loss(&self, timeout: Duration) -> Result<u64, Error>;
    fn reload(&self) -> Result<(), RenewalError>;
    fn ready(&self) -> bool;
    fn wait_ready(&self, timeout: Duration) -> Result<(), Error>;
    /// Returns whether the node was asked to stop.
    fn is_stopping(&self) -> bool;
    /// Stops the node, and returns when everything is closed. Fails if the thread of the node is
    /// blocked.
    fn quit(&self) -> Result<(), Error>;
}

pub(super) fn failed(error: Error) -> Response {
    text::one_line(&error.to_string()).into()
}

/// Returns the error that ends a command whose caller has left. Nobody reads it.
pub(crate) fn caller_has_left() -> Error {
    Refusal::ByNode { why: "the caller has left".into(), is_temporary: true }.into()
}

/// Returns the error of a client for commands that are not about keys.
pub fn not_for_clients() -> Error {
    let why = "a client cannot do this: use the prompt of a node, or `diskeyval ctl`".to_owned();
    Refusal::ByNode { why, is_temporary: false }.into()
}

/// Returns the answer to an invalid command.
pub fn error_reply(why: &str) -> String {
    format!("error: {}", text::one_line(why))
}

pub(super) fn json(what: &impl Serialize) -> String {
    match serde_json::to_string(what) {
        Ok(json) => text::json_line(json),
        Err(error) => error_reply(&format!("cannot write the answer as JSON: {error}")),
    }
}
