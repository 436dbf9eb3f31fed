//! The answers of a node to commands. Each is one line.

use std::time::Duration;

use diskeyval_proto::internal::StatusExt;
use diskeyval_proto::{Command as Write, Expect, Read, Standing, Status, Versioned, explain};
use serde::Serialize;

use super::operate::{Awaited, Operate, error_reply, failed, json, not_for_clients};
use super::response::{BYE, Response};
use super::row::{Action, Group};
use super::{
    Command, Stream, batch, deletion, expiry, health, locks, members, ranges, reports, text,
};
use crate::api::handle::wait;
use crate::api::results::{Deleted, Swap};

/// Carries out a command, and returns the answer. If the caller leaves, a command that has to wait
/// is abandoned.
pub fn answer(node: &dyn Operate, command: Command, is_caller_waiting: Awaited<'_>) -> Response {
    if !wait_while_opening(node, start_polls(&command), is_caller_waiting) {
        return error_reply("the caller has left").into();
    }
    let answer = match command {
        Command::Set { key, value } => {
            node.submit(Write::set(key, value)).map(|outcome| format!("ok {}", outcome.revision()))
        }
        Command::Get { key } => node.get_with(key.into(), Read::Linearizable).map(read),
        Command::GetLocal { key } => node.get_with(key.into(), Read::Local).map(read),
        Command::Delete { key } => {
            node.submit(Write::delete(key)).map(Deleted::from).map(|deleted| {
                format!(
                    "ok {} {}",
                    deleted.revision,
                    if deleted.found { "found" } else { "absent" }
                )
            })
        }
        Command::Cas { key, old, new } => {
            let expect = old.map_or(Expect::Absent, Expect::value);
            node.submit(Write::compare_and_set(key, expect, new)).map(Swap::from).map(|swap| {
                match swap {
                    Swap::Swapped { revision } => format!("ok {revision}"),
                    Swap::Mismatch { actual: Some(actual), .. } => format!("mismatch {actual}"),
                    Swap::Mismatch { actual: None, .. } => "mismatch absent".into(),
                }
            })
        }
        Command::Add { key, by } => batch::add(node, key, by),
        Command::Batch(batch) => batch::batch(node, batch),
        Command::SetExpiring { key, value, ttl } => expiry::set(node, key, value, ttl),
        Command::Expire { key, expiry } => expiry::expire(node, key, expiry),
        Command::Ttl { key } => expiry::ttl(node, &key),
        Command::Lock { .. } => Ok(error_reply(locks::LOCK_NEEDS_COMMAND)),
        Command::Scan { range, limit, is_hex } => ranges::scan(node, range, limit, is_hex),
        Command::Count { range } => ranges::count(node, &range),
        Command::Changes { range, after, within } => {
            return ranges::changes(node, range, after, within, is_caller_waiting)
                .unwrap_or_else(failed);
        }
        Command::Watch { .. } => Ok(error_reply("`watch` works at a terminal: use `changes`")),
        Command::Backup { file } => Ok(ranges::backup(node, &file)),
        Command::Peers | Command::Leader | Command::Metrics | Command::Slow if node.is_client() => {
            Err(not_for_clients())
        }
        Command::State => {
            return node
                .view()
                .map_or_else(failed, |view| Response::object(Stream::state(node, view)));
        }
        Command::Peers => Ok(json(&node.peers())),
        Command::Members => node.members().map(|members| json(&members)),
        Command::Leader => Ok(leader(node)),
        Command::Status => node.status().map(|status| json(&Explained::from(status))),
        Command::Metrics => Ok(json(&node.metrics())),
        Command::Snapshot => {
            node.snapshot(is_caller_waiting).map(|revision| format!("ok {revision}"))
        }
        Command::Transfer { mut to } => to
            .iter_mut()
            .try_for_each(|name| members::resolve(node, name))
            .and_then(|()| node.transfer_leadership(to.as_ref(), TRANSFER_TIMEOUT))
            .map(|()| "ok".to_owned()),
        Command::Change(change) => members::change(node, change, is_caller_waiting),
        Command::Recover => node
            .recover_accepting_data_loss(RECOVER_TIMEOUT)
            .map(|revision| format!("ok {revision}")),
        Command::Reload => match node.reload() {
            Ok(()) => Ok("ok".to_owned()),
            Err(error) => Ok(text::one_line(&format!("refused: {error}"))),
        },
        Command::Help => Ok(super::list_in_one_line()),
        Command::Shutdown => node.quit().map(|()| BYE.to_owned()),
        Command::Slow => node.status().map(|status| json(&reports::slow(status.latencies()))),
        Command::Largest => node.view().map(|view| json(&reports::largest(&view))),
        Command::Health => {
            let get = async |key, read| node.get_with(key, read);
            Ok(wait(health::health(node.is_client(), get, async || node.status())))
        }
        Command::Locks => return locks::list(node).unwrap_or_else(failed),
        Command::ForceUnlock { name, token } => locks::force_unlock(node, &name, token),
        Command::DeletePrefix { prefix, is_dry_run: true, .. } => deletion::count(node, &prefix),
        Command::DeletePrefix { prefix, saves_copy, is_dry_run: false } => {
            deletion::delete_prefix(node, &prefix, saves_copy, is_caller_waiting)
        }
        Command::Run(given) => match given.row.action {
            Action::Run(run) if given.row.is_for_clients() || !node.is_client() => {
                return run(node, &given, is_caller_waiting).unwrap_or_else(failed);
            }
            _ => Err(not_for_clients()),
        },
    };
    answer.map_or_else(failed, Response::from)
}

/// Waits while the node recovers its data, since commands should see all of it. That may take
/// forever, for example if the disk is full. Returns `false` if the caller has left meanwhile.
pub(crate) fn wait_for_start(node: &dyn Operate, is_caller_waiting: Awaited<'_>) -> bool {
    wait_while_opening(node, None, is_caller_waiting)
}

/// Returns after how many checks a command is answered although the node still recovers its data;
/// `None` if it needs the keys.
fn start_polls(command: &Command) -> Option<u32> {
    match command {
        Command::Shutdown | Command::Slow | Command::Largest | Command::Health => Some(0),
        Command::Run(given) if given.row.group == Group::Node => Some(0),
        Command::Peers
        | Command::Members
        | Command::Leader
        | Command::Status
        | Command::Metrics
        | Command::Help => Some(MAX_START_POLLS),
        _ => None,
    }
}

fn wait_while_opening(
    node: &dyn Operate,
    mut left: Option<u32>,
    is_caller_waiting: Awaited<'_>,
) -> bool {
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
