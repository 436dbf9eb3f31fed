//! Carries out commands.

use std::time::Duration;

use diskeyval_proto::internal::StatusExt;
use diskeyval_proto::{Command as Write, Doubt, Expect, KeyRange, Read, Standing, Status, explain};
use serde::Serialize;

use super::{
    Answer, Awaited, Command, Failed, Operator, Reply, Stream, batch, caller_has_left, deletion,
    expiry, health, history, init, locks, members, queue, ranges, reports, time, undo, usage,
};
use crate::api::handle::wait;
use crate::api::results::{Deleted, Swap};

/// Carries out a command, or begins its long answer.
pub(super) fn answer(
    node: &Operator,
    command: Command,
    is_caller_waiting: Awaited<'_>,
) -> Result<Stream, Failed> {
    if !wait_while_opening(node, start_polls(&command), is_caller_waiting) {
        return Err(caller_has_left().into());
    }
    let handle = &node.handle;
    let read = |is_local| if is_local { Read::Local } else { Read::Linearizable };
    Ok(match command {
        Command::Set { key, value, ttl: None } => {
            Reply::Revision(wait(handle.submit(Write::set(key, value)))?.revision()).into()
        }
        Command::Set { key, value, ttl: Some(ttl) } => expiry::set(node, key, value, ttl)?.into(),
        Command::Get { key, is_local } => {
            let found = node.get_with(key, read(is_local))?;
            found.map_or(Reply::Absent, |found| Reply::Value(found.value)).into()
        }
        Command::Delete { key } => {
            let deleted = Deleted::from(wait(handle.submit(Write::delete(key)))?);
            Reply::Found(deleted.revision, deleted.found).into()
        }
        Command::Cas { key, old, new } => {
            let expect = old.map_or(Expect::Absent, Expect::value);
            match wait(handle.submit(Write::compare_and_set(key, expect, new)))?.into() {
                Swap::Swapped { revision } => Reply::Revision(revision).into(),
                Swap::Mismatch { actual, .. } => Reply::Mismatch(actual).into(),
            }
        }
        Command::Add { key, by } => batch::add(node, key, by)?.into(),
        Command::Batch(ops) => batch::batch(node, ops)?.into(),
        Command::Expire { key, expiry } => expiry::expire(node, key, expiry)?.into(),
        Command::Ttl { key } => expiry::ttl(node, &key)?.into(),
        Command::History { key, limit } => history::of_key(node, key, limit)?,
        Command::Page(listing) => ranges::page(node, &listing)?,
        Command::Pages { listing, has_ttls } => ranges::pages(node, &listing, has_ttls)?,
        Command::Keys { prefix } => Stream::keys(node, prefix)?,
        Command::Count { prefix } => ranges::count(node, prefix)?.into(),
        Command::Changes { prefix, after, within } => {
            ranges::changes(node, KeyRange::prefix(prefix), after, within, is_caller_waiting)?
        }
        Command::State => Stream::state(node)?,
        Command::Queue { prefix, limit } => queue::look(node, &prefix, limit)?,
        Command::DeletePrefix { prefix, is_dry_run: true, .. } => {
            deletion::count(node, &prefix)?.into()
        }
        Command::DeletePrefix { prefix, saves_copy, is_dry_run: false } => {
            deletion::delete_prefix(node, &prefix, saves_copy, is_caller_waiting)?.into()
        }
        Command::LocateCopy { prefix } => deletion::locate_copy(node, &prefix)?.into(),
        Command::LocateBeginning { prefix, earliest, until } => {
            deletion::locate_beginning(node, &prefix, earliest, until).into()
        }
        Command::Undo(undoing) => undo::undo(node, undoing)?,
        Command::Export { prefix, is_local } => Stream::export(node, prefix, read(is_local))?,
        Command::Backup => Stream::backup(node)?,
        Command::Saved => {
            handle.shared().inbox.count_backup();
            Reply::Done.into()
        }
        Command::Record => Stream::recording(node)?,
        Command::Locks => locks::list(node)?,
        Command::ForceUnlock { name, token } => locks::force_unlock(node, &name, token)?.into(),
        Command::Health => {
            let get = async |key, read| node.get_with(key, read);
            wait(health::health(node.is_client(), get, async || node.status())).into()
        }
        Command::Status => Stream::json(&Explained::from(node.status()?)),
        Command::Members => Stream::json(&wait(handle.members())?),
        Command::Leader => leader(node),
        Command::Peers => Stream::json(&handle.peers()),
        Command::Metrics => Stream::json(&handle.metrics()),
        Command::Usage { prefix } => Stream::json(&usage::of(&node.view()?, &prefix)),
        Command::Clients => Stream::json(&reports::clients(node.status()?)),
        Command::Largest => Stream::json(&reports::largest(&node.view()?)),
        Command::Slow => Stream::json(&reports::slow(node.status()?.latencies())),
        // If the caller leaves, the snapshot goes on.
        Command::Snapshot => {
            Reply::Revision(node.wait_while(handle.snapshot(), is_caller_waiting)?).into()
        }
        Command::Time { resets } => time::time(node, resets)?.into(),
        Command::FinishUpgrade => time::finish_upgrade(node)?.into(),
        Command::Transfer { mut to } => {
            to.iter_mut().try_for_each(|name| members::resolve(node, name))?;
            wait(handle.with_timeout(TRANSFER_TIMEOUT).transfer_leadership(to.as_ref()))?;
            Reply::Done.into()
        }
        Command::Change(change) => members::change(node, change, is_caller_waiting)?.into(),
        Command::Reload => reload(node)?.into(),
        Command::Shutdown => shut_down(node)?.into(),
        Command::Recover => {
            let recovered =
                wait(handle.with_timeout(RECOVER_TIMEOUT).recover_accepting_data_loss());
            Reply::Revision(recovered?.revision).into()
        }
        Command::Init { timeout } => init::init(node, timeout, is_caller_waiting)?.into(),
        Command::Introduce { .. } => Reply::Done.into(),
        Command::Lock { .. } | Command::InitFrom { .. } | Command::Spared | Command::Cause => {
            return Err(Failed::invalid("this command needs a connection of its own"));
        }
    })
}

fn reload(node: &Operator) -> Answer {
    if let Some(renewed) = node.handle.reload().map_err(Failed::refused)? {
        wait(renewed)
            .map_err(|error| Failed::refused(crate::net::renewal::RenewalError::from(error)))?;
    }
    Ok(Reply::Done)
}

/// Stops the node, and returns when everything is closed. Fails if its thread is blocked.
fn shut_down(node: &Operator) -> Answer {
    node.handle.release_and_stop();
    // The request to stop stays, so the node ends if it runs again.
    let unknown =
        |why: diskeyval_proto::Refusal| Failed::unknown(Doubt::Deadline { why: why.to_string() });
    wait(node.handle.wait_end_or_refusal()).map(|()| Reply::Bye).map_err(unknown)
}

/// Waits while the node recovers its data, since commands should see all of it. That may take
/// forever, for example if the disk is full. Returns `false` if the caller has left meanwhile.
pub(crate) fn wait_for_start(node: &Operator, is_caller_waiting: Awaited<'_>) -> bool {
    wait_while_opening(node, None, is_caller_waiting)
}

/// Returns after how many checks a command is answered although the node still recovers its data;
/// `None` if it needs the keys.
fn start_polls(command: &Command) -> Option<u32> {
    match command {
        // The recording shows why a start takes long.
        Command::Shutdown
        | Command::Slow
        | Command::Largest
        | Command::Health
        | Command::Usage { .. }
        | Command::Clients
        | Command::Time { .. }
        | Command::FinishUpgrade
        | Command::Init { .. }
        | Command::Saved
        | Command::Introduce { .. }
        | Command::LocateCopy { .. }
        | Command::LocateBeginning { .. }
        | Command::Record => Some(0),
        Command::Peers
        | Command::Members
        | Command::Leader
        | Command::Status
        | Command::Metrics => Some(MAX_START_POLLS),
        _ => None,
    }
}

fn wait_while_opening(
    node: &Operator,
    mut left: Option<u32>,
    is_caller_waiting: Awaited<'_>,
) -> bool {
    let is_opening = || {
        let status = node.status();
        status.is_ok_and(|status| status.standing == Standing::Opening && status.trouble.is_none())
    };
    while !node.is_client() && !node.handle.ready() && left != Some(0) && is_opening() {
        // The result does not matter: this returns as soon as the node is ready.
        let _ = wait(node.handle.wait_ready(START_POLL_INTERVAL));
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

fn leader(node: &Operator) -> Stream {
    #[derive(Serialize)]
    #[serde(rename_all = "camelCase")]
    struct Leader {
        leader: Option<String>,
        is_leader: bool,
    }

    // This is read only once, since the leader may change between two calls.
    let leader = node.handle.leader_id();
    let is_leader = leader.as_ref() == Some(node.id());
    Stream::json(&Leader { leader: leader.map(|id| id.to_string()), is_leader })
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
        let (health, tolerated_failures) =
            (verdict.reply().to_string(), verdict.tolerated_failures);
        let problems = verdict.problems.into_iter();
        let problems =
            problems.map(|problem| ListedProblem { kind: problem.kind.name(), text: problem.text });
        Explained { status, explanation, health, problems: problems.collect(), tolerated_failures }
    }
}
