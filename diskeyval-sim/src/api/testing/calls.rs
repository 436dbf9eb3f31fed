//! Records the calls of a test's processes as a history.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use diskeyval_checker::history::{Action, Operation, Outcome, Record};
use diskeyval_core::{
    Answer, Batch, Command, Error, Expect, Expiry, Outcome as Written, Read, Request, Ticket,
};
use diskeyval_proto::inspect::operation::{self, Effect, Needs, operations};
use diskeyval_proto::text::escape;

use crate::History;
use crate::trace::observe::Time;
use crate::workload::tasks::{CallLog, Place};

#[derive(Default)]
pub(super) struct Calls {
    /// Their outcomes are unknown until they are answered.
    operations: BTreeMap<Ticket, Operation>,
    /// The keys with a change that a history cannot express.
    left_out: BTreeSet<String>,
    /// The prefixes of appends, whose keys it cannot name.
    appended: BTreeSet<String>,
}

impl Calls {
    pub(super) fn history(&self) -> History {
        self.operations
            .values()
            .filter(|op| !self.left_out.contains(&op.key))
            .filter(|op| !self.appended.iter().any(|prefix| op.key.starts_with(prefix)))
            .cloned()
            .map(Record::Operation)
            .collect()
    }
}

fn text(bytes: &[u8]) -> String {
    escape(bytes).to_string()
}

fn swap(expect: &Expect, value: Option<&Bytes>) -> Option<Action> {
    let expect = match expect {
        Expect::Absent => None,
        Expect::Value(value) => Some(text(value)),
        Expect::Revision(_) => return None,
    };
    Some(Action::CompareAndSet {
        expect,
        value: value.map(|value| text(value)),
        outcome: Outcome::Unknown,
    })
}

/// Returns the keys that a request reads alone or changes, each with its action if a history has
/// one.
fn actions(request: &Request) -> Vec<(Bytes, Option<Action>)> {
    let (key, action) = match request {
        // It promises no more than its revision.
        Request::Get { read: Read::AtLeast(_), .. } => return Vec::new(),
        Request::Get { key, .. } => (key, Some(Action::Get { outcome: Outcome::Unknown })),
        Request::Write(Command::Set { key, value }) => {
            (key, Some(Action::Set { value: text(value), outcome: Outcome::Unknown }))
        }
        Request::Write(Command::Delete { key }) => {
            (key, Some(Action::Delete { outcome: Outcome::Unknown }))
        }
        Request::Write(Command::CompareAndSet { key, expect, value }) => {
            (key, swap(expect, Some(value)))
        }
        Request::Batch(batch) => return actions_of_batch(batch),
        _ => return Vec::new(),
    };
    vec![(key.clone(), action)]
}

fn actions_of_batch(batch: &Batch) -> Vec<(Bytes, Option<Action>)> {
    let changes = operations(batch).filter(|op| !op.effect.is_check());
    let action = |op: operation::Operation| match (batch.len(), &op.effect, &op.needs) {
        (1, Effect::Set(value, Expiry::Keep | Expiry::Never), Needs::Like(expect)) => {
            (op.key.clone(), swap(expect, Some(value)))
        }
        (1, Effect::Delete, Needs::Like(expect @ Expect::Value(_))) => {
            (op.key.clone(), swap(expect, None))
        }
        _ => (op.key, None),
    };
    changes.map(action).collect()
}

fn outcome<T, U>(result: &Result<T, Error>, convert: impl FnOnce(&T) -> U) -> Outcome<U> {
    match result {
        Ok(result) => Outcome::Ok(convert(result)),
        Err(Error::Refused(_)) => Outcome::Refused,
        Err(Error::Unknown(_)) => Outcome::Unknown,
    }
}

impl CallLog for Calls {
    fn asked(&mut self, at: Time, place: Place, ticket: Ticket, request: &Request) {
        let client = place.number();
        if let Request::Batch(batch) = request {
            let appends = operations(batch).filter(|op| matches!(op.effect, Effect::Append(..)));
            self.appended.extend(appends.map(|op| text(&op.key)));
        }
        for (key, action) in actions(request) {
            let key = text(&key);
            match action {
                Some(action) => {
                    let operation = Operation {
                        client,
                        key,
                        action,
                        call: at.0,
                        returned: None,
                        revision: None,
                    };
                    self.operations.insert(ticket, operation);
                }
                None => _ = self.left_out.insert(key),
            }
        }
    }

    fn answered(&mut self, at: Time, ticket: Ticket, answer: &Answer) {
        let Some(operation) = self.operations.get_mut(&ticket) else { return };
        operation.returned = Some(at.0);
        operation.revision = match answer {
            Answer::Read(Ok(found)) => found.as_ref().map(|found| found.revision),
            Answer::Written(Ok(written)) => Some(written.revision()),
            Answer::Batched(Ok(result)) => Some(result.revision),
            _ => None,
        };
        match (&mut operation.action, answer) {
            (Action::Get { outcome: read }, Answer::Read(result)) => {
                *read = outcome(result, |found| found.as_ref().map(|found| text(&found.value)));
            }
            (Action::Set { outcome: set, .. }, Answer::Written(result)) => {
                *set = outcome(result, |_| ())
            }
            (
                Action::Delete { outcome: changed }
                | Action::CompareAndSet { outcome: changed, .. },
                Answer::Written(result),
            ) => {
                *changed = outcome(result, |written| {
                    matches!(
                        written,
                        Written::Swapped { .. } | Written::Deleted { found: true, .. }
                    )
                });
            }
            (Action::CompareAndSet { outcome: changed, .. }, Answer::Batched(result)) => {
                *changed = outcome(result, |result| result.applied);
            }
            _ => {}
        }
    }
}
