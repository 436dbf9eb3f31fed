//! Finds the longest valid beginning of a damaged log.
//!
//! An opening checks a log from its end, since nothing that was acknowledged may be missing. Here,
//! something is known to be missing. So this begins at the start: each run of flushes has to follow
//! a known flush, or to begin within the part that the snapshot includes. Then there is no gap.
//!
//! If a run begins exactly at the end of the snapshot, it is unknown which entry it followed. But
//! if its first entry has the term of the snapshot, it fits, since the leader of a term has only
//! one log. For the oldest segment, an opening accepts it, too.

use alloc::format;
use alloc::vec::Vec;

use super::{highest, of};
use crate::store::format::{BLOCK, Salt, Written};
use crate::store::superblock::Named;
use crate::store::verdict::{Flush, Scanned, Stop, read_flush};
use crate::types::{Damage, Entry, EntryId, FileName, Incarnation, Index};

/// The valid part of a damaged log.
#[derive(Debug, Default, Hash)]
pub(super) struct Prefix {
    /// The valid flushes.
    pub(super) flushes: Vec<Flush>,
    /// The end of the log before them.
    pub(super) begins_after: Index,
    /// The damage that excludes the others.
    pub(super) damages: Vec<Damage>,
    /// The highest index in the others.
    pub(super) lost: Index,
}

/// Selects the valid flushes from all runs, which are in order. The snapshot includes everything up
/// to `base`.
pub(super) fn prefix(runs: Vec<Scanned>, base: EntryId, oldest: Option<Named>) -> Prefix {
    let mut prefix = Prefix::default();
    for mut run in runs {
        let file = FileName::Segment(run.named.number);
        if let Some(first) = run.flushes.first() {
            let (previous, at) = (first.header.previous, first.header.at);
            let chain = &mut prefix.flushes;
            let is_oldest = at == 0 && oldest == Some(run.named);
            // If a snapshot has replaced the log, the run begins after that record.
            let begins = (0..run.flushes.len()).find_map(|from| {
                Some((from, begins_within(&run.flushes[from..], base, is_oldest && from == 0)?))
            });
            match (chain.iter().rposition(|flush| flush.header.number == previous), begins) {
                // Flushes after the one that a later run follows are ignored.
                (Some(place), _) => chain.truncate(place + 1),
                (None, Some((from, end))) => {
                    run.flushes.drain(..from);
                    chain.clear();
                    (prefix.begins_after, prefix.lost) = (end, Index(0));
                }
                (None, None) => {
                    let up_to = highest(&run.flushes);
                    prefix.lost = prefix.lost.max(up_to);
                    // Only the first damage in a file is reported.
                    let is_told = prefix.damages.last().is_some_and(|last| last.file == file);
                    if up_to > Index(0) && !is_told {
                        let what = format!(
                            "entries up to {up_to} stand from here on, after the flush \
                             {previous}, which cannot be read"
                        );
                        prefix.damages.push(of(file, at, what));
                    }
                    continue;
                }
            }
            chain.extend(run.flushes);
        }
        if let Stop::Torn { at, what, later: Some(later) } = run.stop {
            prefix.damages.push(of(file, at, format!("{what}, and a later flush at byte {later}")));
        }
    }
    prefix
}

/// Returns the end of the log before some flushes, if the snapshot includes everything up to there.
fn begins_within(flushes: &[Flush], base: EntryId, is_oldest: bool) -> Option<Index> {
    let mut at_its_end = false;
    for record in flushes.iter().flat_map(|flush| &flush.records) {
        let (after, shows_it) = match record {
            Written::Head(head) => (head.log_end, is_oldest),
            Written::Entry { index, bytes } => {
                let is_of_its_term = |entry: Entry| entry.term == base.term;
                (
                    Index(index.0.checked_sub(1)?),
                    Entry::parse(bytes.clone()).is_ok_and(is_of_its_term),
                )
            }
            // The removed entries came after this index.
            Written::Truncate { after } => (*after, false),
            Written::Base { last } => (last.index, *last == base),
            Written::Ballot { .. } | Written::Seal => continue,
        };
        if after < base.index || (after == base.index && (shows_it || base == EntryId::default())) {
            return Some(if at_its_end { base.index } else { after });
        }
        // These records do not show which entry came before, but a later one may.
        at_its_end =
            after == base.index && !matches!(record, Written::Entry { .. } | Written::Base { .. });
        if !at_its_end {
            return None;
        }
    }
    None
}

/// Returns the runs of complete flushes in a segment, from an offset after damage.
pub(super) fn runs_from(
    named: Named,
    bytes: &[u8],
    from: u64,
    salt: Salt,
    incarnation: Incarnation,
) -> Vec<Scanned> {
    let mut runs: Vec<Scanned> = Vec::new();
    let mut at = from;
    while let Some(rest) =
        usize::try_from(at).ok().and_then(|at| bytes.get(at..)).filter(|r| !r.is_empty())
    {
        let Ok(flush) = read_flush(named.number, rest, at, salt, incarnation) else {
            at += BLOCK;
            continue;
        };
        at = flush.header.end();
        let last = runs.last_mut().and_then(|run| Some((run.flushes.last()?.header.number, run)));
        match last {
            Some((last, run)) if last == flush.header.previous => run.flushes.push(flush),
            _ => {
                runs.push(Scanned { named, flushes: alloc::vec![flush], stop: Stop::Blank { at } });
            }
        }
    }
    runs
}
