//! Lets a request end with an error that the manual allows, and that the simulated load is too
//! small to cause.
//!
//! A call that is refused in this way is never sent, so every guarantee still holds.

use core::time::Duration;

use diskeyval_core::{Answer, Command, Doubt, Engine, Error, Limits, Read, Refusal, Request};
use diskeyval_host::EngineExt;
use diskeyval_host::simulation::{Rare, System, out_of_memory};
use diskeyval_proto::inspect::operation::{Effect, operations};

use super::{Place, is_write};
use crate::workload::program::Hands;

/// A program that waits for longer may count on outlasting the faults. Any other call can fail in
/// an outage anyway.
const LONGEST_BUDGET: Duration = Duration::from_secs(5);

pub(super) enum Failure {
    /// The request is not sent.
    Before(Error),
    /// The request takes its course.
    After(Doubt),
}

pub(super) fn draw(
    system: &mut System,
    hands: &Hands<'_, '_>,
    place: Place,
    request: &Request,
    budget: Duration,
) -> Option<Failure> {
    if system.rare.is_empty() || budget > LONGEST_BUDGET {
        return None;
    }
    let leader = hands.machines.engine(hands.leader()?)?;
    if is_write(request)
        && let Some(number) = system.draw(Rare::Doubt)
    {
        let why = Refusal::Overloaded { limit: "maxUncommitted" }.to_string();
        let doubt = if number % 2 == 0 { Doubt::SessionEnded } else { Doubt::RetryRefused { why } };
        return Some(if number % 3 == 0 {
            Failure::Before(Error::Unknown(doubt))
        } else {
            Failure::After(doubt)
        });
    }
    if system.draw(Rare::FullQuota).is_some() && adds_keys(request, most_advanced(hands, leader)) {
        return Some(Failure::Before(out_of_memory(1 << 30, leader.leader()?.clone())));
    }
    let number = system.draw(Rare::Refusal)?;
    let mut refusals = match request {
        Request::Get { read, .. }
        | Request::ViewWith { read }
        | Request::ViewOf { read, .. }
        | Request::Scan { read, .. }
            if *read != Read::Local =>
        {
            vec![Refusal::Overloaded { limit: "maxReads" }]
        }
        Request::Write(_) | Request::Batch(_) | Request::Lease { .. } | Request::Lock(_) => vec![
            Refusal::Overloaded { limit: "maxWrites" },
            Refusal::Overloaded { limit: "proposalTimeoutMs" },
            Refusal::LogFull { limit: Limits::default().log_bytes },
            Refusal::DiskFull,
            Refusal::NoRoom { full: vec![leader.leader()?.clone()] },
            Refusal::SessionEnded,
        ],
        _ => return None,
    };
    if let Place::Client(_) = place {
        refusals.push(Refusal::ByNode { why: refusals[0].to_string(), is_temporary: true });
    }
    Some(Failure::Before(refusals.swap_remove(number % refusals.len()).into()))
}

/// Returns the node that has applied most. A follower of three may have answered a write that its
/// leader has not applied yet.
fn most_advanced<'e>(hands: &'e Hands<'_, '_>, leader: &'e Engine) -> &'e Engine {
    let engines = (0..hands.nodes()).filter_map(|node| hands.machines.engine(node));
    let of_this_leader = engines.filter(|engine| engine.leader() == leader.leader());
    of_this_leader.max_by_key(|engine| engine.vitals().applied).unwrap_or(leader)
}

/// Returns `true` if a request writes a key that does not exist, and deletes none.
fn adds_keys(request: &Request, engine: &Engine) -> bool {
    let is_new = |key: &bytes::Bytes| {
        let read = Request::Get { key: key.clone(), read: Read::Local };
        matches!(engine.local_state().answer(&read), Some(Answer::Read(Ok(None))))
    };
    match request {
        Request::Write(Command::Set { key, .. } | Command::CompareAndSet { key, .. }) => {
            is_new(key)
        }
        Request::Batch(batch) => {
            operations(batch).all(|op| !matches!(op.effect, Effect::Delete))
                && operations(batch).any(|op| match op.effect {
                    Effect::Set(..) | Effect::Add { .. } => is_new(&op.key),
                    effect => matches!(effect, Effect::Append(..)),
                })
        }
        _ => false,
    }
}
