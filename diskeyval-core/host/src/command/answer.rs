//! The answers of a node to commands. Each is one line.

use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::internal::ViewExt;
use diskeyval_proto::record::FlightRecording;
use diskeyval_proto::{
    BackupStream, Batch, BatchResult, Command, Error, Expect, KeyRange, MemberChange, MemberStatus, Metrics,
    NodeId, Outcome, Page, Peer, Position, Read, Refusal, Scan, Standing, Status, Versioned, View, Watched,
    explain,
};
use serde::Serialize;

use super::request::Request;
use super::response::{Response, write_list};
use super::serve::BYE;
use super::{batch, expiry, health, members, ranges, text};
use crate::{Deleted, RenewalError, Swap};

/// A function that returns whether the caller of a command still waits for the answer.
pub type Awaited<'a> = &'a (dyn Fn() -> bool + Sync);

/// A lock that a command needs. It is released when it is dropped.
pub trait Held: Send {
    /// Returns the fencing token.
    fn token(&self) -> u64;
    /// Returns `true` if another process can have the lock after [`COMMAND_GRACE`](super::COMMAND_GRACE), or has it.
    fn is_ending(&self) -> bool;
    /// Returns how long the lock is held at least, if it is not renewed any more; `None` if that is not known.
    fn remaining(&self) -> Option<Duration> {
        None
    }
    /// Releases the lock.
    ///
    /// # Errors
    /// [`Refusal::LeaseEnded`] if it was lost before.
    fn unlock(self: Box<Self>) -> Result<(), Error>;
}

/// A node that commands are sent to. Calls block until the node has answered. Each corresponds to the method
/// of the same name of an adapter's `Node`.
#[allow(missing_docs)]
pub trait Operate {
    fn id(&self) -> &NodeId;
    /// Returns `true` if this is a client of nodes, which can carry out commands about keys only.
    fn is_client(&self) -> bool {
        false
    }
    fn submit(&self, command: Command) -> Result<Outcome, Error>;
    fn batch(&self, batch: Batch) -> Result<BatchResult, Error> {
        drop(batch);
        Err(Refusal::NotYet { why: "this program has no batches".to_owned() }.into())
    }
    /// Takes a lock, and holds it until `unlock`. Returns its fencing token, or `None` if it was not free within `ttl`.
    /// Its time to live is `ttl`, but at least 2 s.
    fn lock(&self, name: &[u8], ttl: Duration) -> Result<Option<u64>, Error> {
        let _ = (name, ttl);
        Err(Refusal::NotYet { why: "this program has no locks".to_owned() }.into())
    }
    /// Takes a lock like `lock`, but gives up if the caller has left by its turn.
    fn lock_while(
        &self,
        name: &[u8],
        ttl: Duration,
        is_caller_waiting: Awaited<'_>,
    ) -> Result<Option<u64>, Error> {
        let _ = is_caller_waiting;
        self.lock(name, ttl)
    }
    /// Takes a lock and returns its guard; `unlock` cannot release this lock. Waits for `wait` at most.
    fn hold(
        &self,
        name: &[u8],
        ttl: Duration,
        wait: Duration,
        is_caller_waiting: Awaited<'_>,
    ) -> Result<Option<Box<dyn Held>>, Error> {
        let _ = (name, ttl, wait, is_caller_waiting);
        Err(Refusal::NotYet { why: "this program has no locks".to_owned() }.into())
    }
    /// Releases a lock that `lock` has taken. Returns its fencing token, or `None` if there is none.
    fn unlock(&self, name: &[u8]) -> Result<Option<u64>, Error> {
        let _ = name;
        Ok(None)
    }
    fn get_with(&self, key: Bytes, read: Read) -> Result<Option<Versioned>, Error>;
    fn view(&self) -> Result<View, Error>;
    fn view_with(&self, read: Read) -> Result<View, Error>;
    /// Returns a page of a linearizable scan.
    fn scan(&self, scan: Scan) -> Result<Page, Error> {
        Ok(self.view_with(Read::Linearizable)?.scan(&scan))
    }
    /// Returns the present position, for a watch of a range from now on.
    fn position(&self, range: &KeyRange) -> Result<Position, Error> {
        let _ = range;
        Ok(self.view_with(Read::Local)?.position())
    }
    /// Waits for updates of a range after a position.
    fn watched(&self, range: KeyRange, after: Position, timeout: Duration) -> Result<Watched, Error>;
    /// Returns a linearizable backup.
    fn backup(&self) -> Result<BackupStream, Error>;
    /// Counts a backup that the caller has saved.
    #[doc(hidden)]
    fn note_backup(&self) {}
    /// Returns the flight recording; `None` if the node has no flight recorder.
    fn record(&self) -> Option<FlightRecording> {
        None
    }
    fn peers(&self) -> Vec<Peer>;
    fn members(&self) -> Result<Vec<MemberStatus>, Error>;
    fn leader_id(&self) -> Option<NodeId>;
    fn status(&self) -> Result<Status, Error>;
    fn metrics(&self) -> Metrics;
    fn snapshot(&self) -> Result<u64, Error>;
    /// Works like `snapshot`, but stops waiting if the caller leaves. The snapshot goes on.
    #[doc(hidden)]
    fn snapshot_while(&self, is_caller_waiting: Awaited<'_>) -> Result<u64, Error> {
        let _ = is_caller_waiting;
        self.snapshot()
    }
    fn transfer_leadership(&self, to: Option<&NodeId>, timeout: Duration) -> Result<(), Error>;
    fn submit_change(&self, change: MemberChange, timeout: Duration) -> Result<u64, Error>;
    /// Works like `submit_change`, but stops waiting if the caller leaves. The change goes on.
    #[doc(hidden)]
    fn submit_change_while(
        &self,
        change: MemberChange,
        timeout: Duration,
        is_caller_waiting: Awaited<'_>,
    ) -> Result<u64, Error> {
        let _ = is_caller_waiting;
        self.submit_change(change, timeout)
    }
    /// Returns the first revision of the new cluster.
    fn recover_accepting_data_loss(&self, timeout: Duration) -> Result<u64, Error>;
    fn reload(&self) -> Result<(), RenewalError>;
    fn ready(&self) -> bool;
    fn wait_ready(&self, timeout: Duration) -> Result<(), Error>;
    /// Returns whether the node was asked to stop.
    fn is_stopping(&self) -> bool;
    /// Stops the node, and returns when everything is closed.
    fn quit(&self);
}

/// Carries out a command, and returns the answer.
pub fn answer(node: &impl Operate, request: Request) -> String {
    answer_while(node, request, &|| true).to_string()
}

/// Carries out a command for a caller that may disconnect. A command that has to wait is then abandoned.
pub(super) fn answer_while(node: &dyn Operate, request: Request, is_caller_waiting: Awaited<'_>) -> Response {
    if !wait_for_start(node, &request, is_caller_waiting) {
        return error_reply("the caller has left").into();
    }
    let answer = match request {
        Request::Set { key, value } => {
            node.submit(Command::set(key, value)).map(|outcome| format!("ok {}", outcome.revision()))
        }
        Request::Get { key } => node.get_with(key.into(), Read::Linearizable).map(read),
        Request::GetLocal { key } => super::loading::get_local(node, key.into()).map(read),
        Request::Delete { key } => node.submit(Command::delete(key)).map(Deleted::from).map(|deleted| {
            format!("ok {} {}", deleted.revision, if deleted.found { "found" } else { "absent" })
        }),
        Request::Cas { key, old, new } => {
            let expect = old.map_or(Expect::Absent, Expect::value);
            let swap = node.submit(Command::compare_and_set(key, expect, new)).map(Swap::from);
            swap.map(|swap| match swap {
                Swap::Swapped { revision } => format!("ok {revision}"),
                Swap::Mismatch { actual: Some(actual), .. } => format!("mismatch {actual}"),
                Swap::Mismatch { actual: None, .. } => "mismatch absent".into(),
            })
        }
        Request::Add { key, by } => batch::add(node, key, by),
        Request::Batch(batch) => batch::batch(node, batch),
        Request::SetExpiring { key, value, ttl } => expiry::set(node, key, value, ttl),
        Request::Expire { key, expiry } => expiry::expire(node, key, expiry),
        Request::Ttl { key } => expiry::ttl(node, &key),
        Request::Lock { name, ttl } => expiry::lock(node, &name, ttl, is_caller_waiting),
        Request::Unlock { name } => expiry::unlock(node, &name),
        Request::Scan { range, limit } => ranges::scan(node, range, limit),
        Request::Count { range } => ranges::count(node, &range),
        Request::Changes { range, after, within } => {
            return ranges::changes(node, range, after, within, is_caller_waiting).unwrap_or_else(failed);
        }
        Request::Watch { .. } => Ok(error_reply("`watch` works at a terminal: use `changes`")),
        Request::Backup { file } => ranges::backup(node, &file),
        Request::Peers | Request::Leader | Request::Metrics if node.is_client() => Err(not_for_clients()),
        Request::State => return super::loading::local_view(node).map_or_else(failed, state),
        Request::Peers => Ok(json(&node.peers())),
        Request::Members => node.members().map(|members| json(&members)),
        Request::Leader => Ok(leader(node)),
        Request::Status => node.status().map(|status| json(&Explained::from(status))),
        Request::Metrics => Ok(json(&node.metrics())),
        Request::Snapshot => node.snapshot_while(is_caller_waiting).map(|revision| format!("ok {revision}")),
        Request::Transfer { mut to } => to
            .iter_mut()
            .try_for_each(|name| members::resolve(node, name))
            .and_then(|()| node.transfer_leadership(to.as_ref(), TRANSFER_TIMEOUT))
            .map(|()| "ok".to_owned()),
        Request::Change(change) => members::change(node, change, is_caller_waiting),
        Request::Recover => {
            node.recover_accepting_data_loss(RECOVER_TIMEOUT).map(|revision| format!("ok {revision}"))
        }
        Request::Reload => match node.reload() {
            Ok(()) => Ok("ok".to_owned()),
            Err(error) => Ok(text::one_line(&format!("refused: {error}"))),
        },
        Request::Help => Ok(super::list_in_one_line()),
        Request::Quit => {
            node.quit();
            Ok(BYE.to_owned())
        }
    };
    answer.map_or_else(failed, Response::from)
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

/// Waits while the node recovers its data, since commands should see all of it. That may take forever, for
/// example if the disk is full. So `quit` is carried out at once, and commands that only show the state wait
/// for a short time. Returns `false` if the caller has left meanwhile.
pub(crate) fn wait_for_start(node: &dyn Operate, request: &Request, is_caller_waiting: Awaited<'_>) -> bool {
    let only_reads_status = matches!(
        request,
        Request::Peers
            | Request::Members
            | Request::Leader
            | Request::Status
            | Request::Metrics
            | Request::Help
    );
    let mut left = only_reads_status.then_some(MAX_START_POLLS);
    let is_opening = || {
        let status = node.status();
        status.is_ok_and(|status| status.standing == Standing::Opening && status.trouble.is_none())
    };
    while !node.is_client() && !node.ready() && left != Some(0) && is_opening() {
        // The result does not matter: this returns as soon as the node is ready.
        let _ = node.wait_ready(START_POLL_INTERVAL);
        left = left.map(|left| left - 1);
        if !is_caller_waiting() {
            return false;
        }
    }
    true
}

/// The interval at which to check whether a node has started.
const START_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The number of checks after which a command that only shows the state is answered: 2 seconds.
const MAX_START_POLLS: u32 = 100;

/// The time limit for a transfer of leadership: several elections, in case the first ones fail.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(5);

/// The time limit to write a state of any size.
const RECOVER_TIMEOUT: Duration = Duration::from_secs(60);

/// Returns the answer to an invalid command.
pub fn error_reply(why: &str) -> String {
    format!("error: {}", text::one_line(why))
}

fn read(found: Option<Versioned>) -> String {
    match found {
        Some(found) => format!("value {}", text::escape(&found.value)),
        None => "absent".to_owned(),
    }
}

fn leader(node: &dyn Operate) -> String {
    #[derive(Serialize)]
    #[serde(rename_all = "camelCase")]
    struct Leader {
        leader: Option<String>,
        is_leader: bool,
    }

    // This is read only once, since the leader may change between two calls.
    let leader = node.leader_id();
    let is_leader = leader.as_ref() == Some(node.id());
    json(&Leader { leader: leader.map(|id| id.to_string()), is_leader })
}

/// Returns all keys with their values, as one JSON object.
fn state(view: View) -> Response {
    let string = |bytes: &[u8]| json(&text::name(bytes));
    Response::lazy(move |f| {
        write_list(
            f,
            ["{", "}"],
            view.pairs(&KeyRange::all())
                .map(|(key, found)| format!("{}:{}", string(&key.to_bytes()), string(found.value))),
        )
    })
}

/// A status with its explanation.
#[derive(Serialize)]
struct Explained {
    #[serde(flatten)]
    status: Status,
    explanation: String,
    health: String,
    problems: Vec<ListedProblem>,
    #[serde(rename = "toleratedFailures")]
    tolerated_failures: Option<usize>,
}

#[derive(Serialize)]
struct ListedProblem {
    kind: &'static str,
    text: String,
}

impl From<Status> for Explained {
    fn from(status: Status) -> Explained {
        let explanation = explain(std::slice::from_ref(&status)).to_string();
        let verdict = health::Verdict::of(&status);
        let (health, tolerated_failures) = (verdict.line(), verdict.tolerated_failures);
        let problems = verdict.problems.into_iter();
        let problems =
            problems.map(|problem| ListedProblem { kind: problem.kind.name(), text: problem.text });
        Explained { status, explanation, health, problems: problems.collect(), tolerated_failures }
    }
}

pub(super) fn json(what: &impl Serialize) -> String {
    match serde_json::to_string(what) {
        Ok(json) => text::json_line(json),
        Err(error) => error_reply(&format!("cannot write the answer as JSON: {error}")),
    }
}
