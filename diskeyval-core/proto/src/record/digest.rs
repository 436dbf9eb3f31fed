//! A hash of the effects of a turn, the same on every machine.

use alloc::format;
use core::fmt::Debug;

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::io::{Answer, DiskOp, Effect, Event, Watched};
use crate::types::Outcome;

/// What the parts of a digest cover.
pub(super) const PARTS: [&str; 4] =
    ["messages", "disk operations", "answers", "events, leases and connections"];

/// One hash for each of [`PARTS`]; 0 if there was no such effect.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Digest(pub(super) [u32; 4]);

struct Hash(u64);

impl Hash {
    fn number(self, number: u64) -> Hash {
        let mixed = (self.0 ^ number).wrapping_add(1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        Hash(mixed ^ mixed >> 32)
    }

    fn bytes(self, bytes: &[u8]) -> Hash {
        Hash(xxh3_64_with_seed(bytes, self.0))
    }

    /// Hashes the debug text of a value. For rare and small effects.
    #[cold]
    fn text(self, value: &dyn Debug) -> Hash {
        self.bytes(format!("{value:?}").as_bytes())
    }

    /// Views, pages and backups count by their revision: they may be large. A status has no
    /// influence on anything.
    fn answer(self, answer: &Answer) -> Hash {
        match answer {
            Answer::Written(Ok(Outcome::Set { revision })) => self.number(*revision),
            Answer::Written(Ok(Outcome::Swapped { revision })) => self.number(*revision).number(0),
            Answer::Written(Ok(Outcome::Deleted { revision, found })) => {
                self.number(*revision).number(1 + u64::from(*found))
            }
            Answer::Written(Ok(Outcome::Mismatch { revision, actual })) => {
                self.number(*revision).number(3).number(*actual)
            }
            Answer::Batched(Ok(result)) => {
                let applied = result.results.iter().filter(|result| result.is_applied()).count();
                self.number(result.revision).number(result.applied.into()).number(applied as u64)
            }
            Answer::Read(Ok(Some(found))) => self.number(found.revision).bytes(&found.value),
            Answer::Read(Ok(None)) | Answer::View(_) | Answer::Scanned(_) | Answer::Status(_) => {
                self
            }
            Answer::Viewed(Ok(view)) | Answer::Watched(Ok(Watched::Gap { view })) => {
                self.number(view.revision()).number(view.len() as u64)
            }
            Answer::Surveyed(Ok(replies)) => self.number(replies.len() as u64),
            Answer::Journal(Ok(page)) => self.number(page.steps.len() as u64),
            Answer::Backup(Ok(backup)) => self.number(backup.revision()),
            Answer::Watched(Ok(Watched::Updates { updates, position })) => {
                self.number(position.revision()).number(updates.len() as u64)
            }
            other => self.text(other),
        }
    }
}

impl Digest {
    pub(super) fn add(&mut self, effect: &Effect) {
        let part = match effect {
            Effect::Send { .. } => 0,
            Effect::Disk { .. } => 1,
            Effect::Answer { .. } => 2,
            _ => 3,
        };
        let hash = Hash(self.0[part].into());
        let hash = match effect {
            Effect::Send { conn, bytes } => hash.number(conn.0).bytes(bytes),
            Effect::Disk { op, what: DiskOp::Write { at, parts, .. } } => {
                parts.iter().fold(hash.number(op.0).number(*at), |hash, part| hash.bytes(part))
            }
            Effect::Disk { op, what: DiskOp::Sync { .. } } => hash.number(op.0),
            Effect::Answer { ticket, answer } => hash.number(ticket.0).answer(answer),
            Effect::Event(Event::Change(change)) => hash.number(change.revision).bytes(&change.key),
            other => hash.text(other),
        };
        let [low @ .., _, _, _, _] = hash.0.to_le_bytes();
        self.0[part] = u32::from_le_bytes(low);
    }
}
