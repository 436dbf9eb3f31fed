//! Keyspace events, and how they reach the subscribers of all nodes.
//!
//! A blind write is one operation, which shows its events. A commit has one operation for each key,
//! whatever commands have changed the key. So its batch begins with a *note*: checks without a
//! condition, whose keys together list the events. Every release applies such checks without any
//! effect.
//!
//! ```text
//! note = 0x01 postcard(place of an operation after the note, number of its event)*
//! ```

use alloc::vec::Vec;

use bytes::Bytes;
use diskeyval_proto::internal::{Step, StepKind};

/// The first byte of a note.
const VERSION: u8 = 1;

macro_rules! events {
    ($($variant:ident $name:literal,)*) => {
        /// What a command has done to a key. Notes have the number of an event, so new ones go to
        /// the end.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub(crate) enum Event { $($variant,)* }

        impl Event {
            const ALL: &[Event] = &[$(Event::$variant,)*];

            /// Returns the name in Redis.
            pub(crate) fn name(self) -> &'static str {
                match self { $(Event::$variant => $name,)* }
            }
        }
    };
}

events! {
    Set "set",
    Del "del",
    Expire "expire",
    Persist "persist",
    Expired "expired",
    IncrBy "incrby",
    IncrByFloat "incrbyfloat",
    Append "append",
    SetRange "setrange",
    RenameFrom "rename_from",
    RenameTo "rename_to",
    CopyTo "copy_to",
    HSet "hset",
    HDel "hdel",
    HIncrBy "hincrby",
    HIncrByFloat "hincrbyfloat",
}

/// Returns the most bytes of a note of so many events.
pub(super) fn max_note_len(events: usize) -> usize {
    1 + 3 * events
}

/// Returns the note of events, each with the place of its operation.
pub(super) fn note(events: impl Iterator<Item = (usize, Event)>) -> Bytes {
    let write = |note, (place, event)| {
        postcard::serialize_with_flavor(&(place, event as u8), note)
            .expect("memory is the only limit")
    };
    events.fold(alloc::vec![VERSION], write).into()
}

/// Returns the events of one log entry in their order, each with the step that has its key.
pub(crate) fn events_of(steps: &[Step], is_hash: fn(&[u8]) -> bool) -> Vec<(&Step, Event)> {
    let (note, steps) =
        steps.split_at(steps.iter().take_while(|step| step.kind == StepKind::Note).count());
    let note: Vec<u8> = note.iter().flat_map(|step| &step.key).copied().collect();
    let mut events = Vec::new();
    if let [VERSION, rest @ ..] = &note[..] {
        let mut rest = rest;
        while let Ok(((place, number), after)) = postcard::take_from_bytes::<(usize, u8)>(rest) {
            events.extend(steps.get(place).zip(Event::ALL.get(usize::from(number)).copied()));
            rest = after;
        }
        return events;
    }
    for step in steps {
        let event = match step.kind {
            StepKind::Note | StepKind::Nothing => continue,
            StepKind::Set { .. } if is_hash(&step.value) => Event::HSet,
            StepKind::Set { .. } => Event::Set,
            StepKind::Incremented => Event::IncrBy,
            StepKind::Expiry { expires: true } => Event::Expire,
            StepKind::Expiry { expires: false } => Event::Persist,
            StepKind::Deleted => Event::Del,
            StepKind::Expired => Event::Expired,
        };
        events.push((step, event));
        if step.kind == (StepKind::Set { expires: true }) {
            events.push((step, Event::Expire));
        }
    }
    events
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Logs have these bytes.
    #[test]
    fn a_note_keeps_its_encoding() {
        let events = [(0, Event::Set), (1023, Event::HIncrByFloat)];
        assert_eq!(note(events.into_iter())[..], [1, 0, 0, 0xff, 0x07, 15]);
    }
}
