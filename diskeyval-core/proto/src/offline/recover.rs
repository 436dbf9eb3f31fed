//! Turns the directory of a node whose cluster has lost its quorum for good into that of a new
//! cluster.
//!
//! ```text
//! read and verify everything -> report what was found -> the caller accepts the loss
//!     -> write the new state -> quarantine the former files -> open the result once, like a node
//! ```
//!
//! 1. Nothing is written before the loss is accepted.
//! 2. If it is interrupted at any operation, the directory has either the former state or the new
//!    one, which the node then completes. See `store/salvage.rs`.
//! 3. The new state has another incarnation and belongs to another cluster, so the members of the
//!    former one do not count it.
//!
//! Quarantine comes after the new state, or a crash would leave nothing. A copy of the directory
//! would not do, since two directories cannot be swapped atomically everywhere.

use alloc::boxed::Box;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::fmt;

use crate::io::{DiskDone, DiskError, DiskOp, Recovery};
use crate::kv::{Decoder, Encoder, Machine, Snapshot};
use crate::prng::{Prng, Seed};
use crate::store::{NextIncarnation, Opening, Replay, Salvage, Unverified, Verified};
use crate::types::{
    Beginning, ClusterId, Damage, EntryId, Genesis, Incarnation, LOCK_WAIT, Membership, NodeId,
    OpId, Payload, StorageFault, Term,
};

/// The size of the segments that this module creates. The node uses its configured size later.
const SEGMENT_BYTES: u64 = 64 << 10;

/// Why a directory cannot be recovered.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum NoRecovery {
    /// There is nothing to recover, or no need to. Nothing was changed.
    Nothing {
        /// The reason.
        why: String,
        /// The damage that was found.
        left_out: Vec<Damage>,
    },
    /// The disk has no space for the new state. Nothing was changed.
    Full,
    /// The directory cannot be read or written.
    Storage(StorageFault),
}

impl fmt::Display for NoRecovery {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            NoRecovery::Nothing { why, left_out } => {
                write!(f, "nothing is recovered: {why}")?;
                left_out.iter().try_for_each(|damage| write!(f, "; {damage}"))
            }
            NoRecovery::Full => f.write_str(
                "there is no room for the state that the node is to go on from, or too many files \
                 are open, and nothing was changed: make room, or raise `ulimit -n`",
            ),
            NoRecovery::Storage(fault) => fault.fmt(f),
        }
    }
}

impl core::error::Error for NoRecovery {}

impl From<StorageFault> for NoRecovery {
    fn from(fault: StorageFault) -> NoRecovery {
        NoRecovery::Storage(fault)
    }
}

impl From<Unverified> for NoRecovery {
    fn from(unverified: Unverified) -> NoRecovery {
        match unverified {
            Unverified::Empty => {
                nothing("there is no file of a node in this directory: check the path", Vec::new())
            }
            Unverified::GivenUp => nothing(
                "this storage was given up before: start its node, which goes on with that, or \
                 says what is wrong with it",
                Vec::new(),
            ),
            Unverified::Full => NoRecovery::Full,
            Unverified::Storage(fault) => fault.into(),
        }
    }
}

fn nothing(why: &str, left_out: Vec<Damage>) -> NoRecovery {
    NoRecovery::Nothing { why: why.into(), left_out }
}

/// Recovers a directory without doing any I/O itself: it returns disk operations, and receives
/// their results.
#[derive(Clone, Debug, Hash)]
pub struct Recoverer {
    next: NextIncarnation,
    stage: Stage,
    report: Option<Recovery>,
    /// The number of quarantined files, and the number in their new names.
    aside: Option<(usize, u64)>,
    date: Option<core::time::Duration>,
}

#[derive(Clone, Debug, Hash)]
enum Stage {
    Reads(Box<Salvage>, Decoder),
    /// Everything was read, and nothing is written yet.
    Waits(Box<Salvage>, Box<Snapshot>),
    Writes(Box<Salvage>, Box<Encoder>),
    /// The new files are read again.
    Opens(Box<Opening>, Decoder),
    Done,
}

impl Recoverer {
    /// Begins to read a directory. `seed` determines the id of the new cluster and the new
    /// incarnation of the node.
    pub fn new(seed: Seed) -> Recoverer {
        Recoverer::numbered_from(0, &mut Prng::new(seed))
    }

    /// The same, with operation numbers from `first_op` on.
    pub(crate) fn numbered_from(first_op: u64, prng: &mut Prng) -> Recoverer {
        let next = NextIncarnation {
            incarnation: Incarnation::new(prng.next_u128(), crate::types::Level::HIGHEST),
            cluster: ClusterId(prng.next_u128()),
            salt: prng.next_u64(),
        };
        let stage = Stage::Reads(Box::new(Salvage::new(first_op)), Decoder::default());
        Recoverer { next, stage, report: None, aside: None, date: None }
    }

    /// Sets the time since 1970, from which the first revision follows.
    pub(crate) fn at(self, date: Option<core::time::Duration>) -> Recoverer {
        Recoverer { date, ..self }
    }

    /// Returns the next operations on the directory. Carry them out in order.
    pub fn take_ops(&mut self) -> Vec<(OpId, DiskOp)> {
        match &mut self.stage {
            Stage::Reads(salvage, _) | Stage::Waits(salvage, _) | Stage::Writes(salvage, _) => {
                salvage.take_ops()
            }
            Stage::Opens(opening, _) => opening.take_ops(),
            Stage::Done => Vec::new(),
        }
    }

    /// Receives the result of an operation.
    ///
    /// # Errors
    /// Why the recovery cannot succeed.
    pub fn done(
        &mut self,
        op: OpId,
        result: Result<DiskDone, DiskError>,
    ) -> Result<(), NoRecovery> {
        match &mut self.stage {
            Stage::Reads(salvage, decoder) => {
                salvage.done(op, result)?;
                for piece in salvage.take_pieces() {
                    if let Err(why) = decoder.push(&piece) {
                        salvage.snapshot_is_wrong(0, &why.to_string());
                    }
                }
                if salvage.has_read() { self.find_recoverable() } else { Ok(()) }
            }
            // An operation that was requested before reading could end.
            Stage::Waits(salvage, _) => Ok(salvage.done(op, result)?),
            Stage::Done => Ok(()),
            Stage::Writes(salvage, _) => {
                salvage.done(op, result)?;
                self.write_more()
            }
            Stage::Opens(opening, decoder) => {
                opening.done(op, result)?;
                for piece in opening.take_pieces() {
                    decoder
                        .push(&piece)
                        .map_err(|why| opening.snapshot_is_wrong(&why.to_string()))?;
                }
                if let Some(completed_reset) = opening.take_completed_reset() {
                    self.aside = Some((completed_reset.set_aside, completed_reset.under));
                }
                self.finish()
            }
        }
    }

    /// Returns what the new cluster would start with, once everything was read.
    pub fn found(&self) -> Option<&Recovery> {
        self.report.as_ref()
    }

    /// Returns the number of quarantined files, and the number in their new names. `None` before
    /// the recovery is complete.
    pub fn set_aside(&self) -> Option<(usize, u64)> {
        self.aside.filter(|_| matches!(self.stage, Stage::Done))
    }

    /// Writes the new state. **Data that is in no file, or in a damaged one, is lost from now on**,
    /// and the other nodes belong to another cluster. Call this after [`found`](Recoverer::found)
    /// has returned a report.
    pub fn accept_data_loss(&mut self) {
        self.stage = match core::mem::replace(&mut self.stage, Stage::Done) {
            Stage::Waits(mut salvage, snapshot) => {
                salvage.begin(snapshot.last, self.next);
                Stage::Writes(salvage, Box::new(Encoder::new(*snapshot)))
            }
            other => other,
        };
    }

    /// Finds out what can be recovered from the files that were read.
    fn find_recoverable(&mut self) -> Result<(), NoRecovery> {
        let Stage::Reads(mut salvage, decoder) = core::mem::replace(&mut self.stage, Stage::Done)
        else {
            return Ok(());
        };
        let snapshot = salvage.snapshot_end().and_then(|end| match decoder.finish() {
            Ok(snapshot) if snapshot.last == end => Some(snapshot),
            Ok(snapshot) => {
                salvage.snapshot_is_wrong(0, &alloc::format!("a state up to {}", snapshot.last));
                None
            }
            Err(why) => {
                salvage.snapshot_is_wrong(0, &why.to_string());
                None
            }
        });
        let Some(verified) = salvage.verified() else { return Ok(()) };
        let node = verified.node.clone();
        let (committed, seen, term) = (verified.base.index, verified.seen, verified.term);
        let (held, left_out) = all_that_is_held(&salvage, verified, snapshot);
        let Some(mut held) = held else {
            return Err(nothing(
                "this directory holds nothing of any cluster that can be relied on",
                left_out,
            ));
        };
        if left_out.is_empty()
            && held.machine.members().is_some_and(|members| is_alone(&node, members))
        {
            return Err(nothing("this node is the only voter already", left_out));
        }
        let (former, EntryId { index: kept, term: kept_term }) = (held.genesis.cluster, held.last);
        held.last.term = held.last.term.max(term);
        if held.last.term > Term::MAX_VALID {
            return Err(nothing("its log has come to the last term that there is", left_out));
        }
        let (cluster, date) = (self.next.cluster, self.date);
        let beginning = Beginning { cluster, date, lock_wait: LOCK_WAIT };
        let Some(next) = held.alone(&node, self.next.incarnation, beginning) else {
            return Err(nothing("its log has come to the last revision that there is", left_out));
        };
        self.report = Some(Recovery {
            node,
            former,
            cluster: self.next.cluster,
            committed,
            kept,
            kept_term,
            revision: next.last.index.0,
            left_out,
            seen: seen.max(kept),
        });
        self.stage = Stage::Waits(salvage, Box::new(next));
        Ok(())
    }

    fn write_more(&mut self) -> Result<(), NoRecovery> {
        let Stage::Writes(salvage, encoder) = &mut self.stage else { return Ok(()) };
        let room = salvage.room();
        if room > 0 && encoder.is_done() {
            salvage.end();
        } else if room > 0 {
            let piece = encoder.next(room);
            let why = "its keys do not add up to the hash that was kept of them";
            let piece = piece.map_err(|_| nothing(why, Vec::new()))?;
            salvage.push(piece);
        }
        if salvage.is_done()
            && let Stage::Writes(salvage, _) = core::mem::replace(&mut self.stage, Stage::Done)
            && let Some(opening) = salvage.into_opening(SEGMENT_BYTES)
        {
            self.stage = Stage::Opens(Box::new(opening), Decoder::default());
        }
        Ok(())
    }

    /// Completes the recovery: a node can start from the directory once its first flush is durable.
    /// If the disk has no space for that flush, the node waits for it when it starts.
    fn finish(&mut self) -> Result<(), NoRecovery> {
        let Stage::Opens(opening, decoder) = &mut self.stage else { return Ok(()) };
        if opening.is_open() || opening.waits_for_room() {
            let read = core::mem::take(decoder).finish();
            read.map_err(|why| opening.snapshot_is_wrong(&why.to_string()))?;
            self.stage = Stage::Done;
        }
        Ok(())
    }
}

/// Returns whether this node is the only voter. A learner of another node is not.
fn is_alone(node: &NodeId, members: &Membership) -> bool {
    matches!(&members.seats[..], [seat] if seat.id == *node) && !members.is_joint()
}

/// Returns the state after all entries that were verified; `None` if that includes no bootstrap of
/// a cluster.
fn all_that_is_held(
    salvage: &Salvage,
    verified: Verified,
    snapshot: Option<Snapshot>,
) -> (Option<Snapshot>, Vec<Damage>) {
    let Verified { entries, mut left_out, .. } = verified;
    let mut is_bootstrapped = snapshot.is_some();
    let (mut last, mut genesis, mut machine): (EntryId, Option<Genesis>, Machine) = match snapshot {
        Some(snapshot) => (snapshot.last, Some(snapshot.genesis), snapshot.machine),
        None => Default::default(),
    };
    for entry in Replay::new(entries, last.term, genesis.as_ref().map(|genesis| genesis.cluster)) {
        let at = last.index.next();
        let entry = match entry {
            Ok(entry) => entry,
            Err(what) => {
                left_out.push(salvage.entry_is_wrong(at, what));
                break;
            }
        };
        match &entry.payload {
            Payload::Genesis(first) => _ = genesis.get_or_insert_with(|| first.clone()),
            _ => is_bootstrapped = true,
        }
        last = EntryId { index: at, term: entry.term };
        machine.apply(at, entry.payload);
    }
    let held = genesis.filter(|_| is_bootstrapped).map(|genesis| {
        // It no longer matters which entry set the members.
        Snapshot { last, genesis, configuration: last, machine }
    });
    (held, left_out)
}

#[cfg(test)]
mod tests;
