//! The answers of a node to commands. Each is one line.

use std::time::Duration;

use diskeyval_proto::internal::ViewExt;
use diskeyval_proto::{Command, Expect, KeyRange, Read, Standing, Status, Versioned, View, explain};
use serde::Serialize;

use super::operate::{Awaited, Operate, error_reply, failed, json, not_for_clients};
use super::request::Request;
use super::response::{BYE, Response, write_list};
use super::{batch, expiry, health, members, ranges, text};
use crate::api::results::{Deleted, Swap};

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
        Request::GetLocal { key } => node.get_with(key.into(), Read::Local).map(read),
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
        Request::Lock { .. } => Ok(error_reply(expiry::LOCK_NEEDS_COMMAND)),
        Request::Scan { range, limit } => ranges::scan(node, range, limit),
        Request::Count { range } => ranges::count(node, &range),
        Request::Changes { range, after, within } => {
            return ranges::changes(node, range, after, within, is_caller_waiting).unwrap_or_else(failed);
        }
        Request::Watch { .. } => Ok(error_reply("`watch` works at a terminal: use `changes`")),
        Request::Backup { file } => ranges::backup(node, &file),
        Request::Peers | Request::Leader | Request::Metrics if node.is_client() => Err(not_for_clients()),
        Request::State => return node.view().map_or_else(failed, state),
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
