//! Finds the longest valid beginning of a damaged log.
//!
//! Each flush names the flush before it. Damage cuts the log into *runs* of complete flushes:
//!
//! ```text
//! flushes     1   2  ###  4   5  |  6   7  ###  9       ###: damaged, |: next segment
//! runs       [  A  ]     [  B  ]   [  C  ]     [D]
//! entries     1..20       31..50    51..70      81..90
//! snapshot    1..........34
//!
//! A   begins within the snapshot                    kept at first
//! B   follows no kept flush, but begins within it   kept, in place of A
//! C   follows flush 5                               kept: the log ends at entry 70
//! D   does neither                                  left out, and reported
//! ```
//!
//! An opening checks a log from its end, since nothing that was acknowledged may be missing. Here,
//! something is known to be missing. So this begins at the start: each run has to follow a kept
//! flush, or to begin within the part that the snapshot includes. Then there is no gap.

use alloc::format;
use alloc::vec::Vec;

use super::{damage_at, highest_index};
use crate::store::format::{BLOCK, Salt, Written};
use crate::store::superblock::Named;
use crate::store::verdict::{Flush, Scanned, Stop, read_flush};
use crate::types::{Damage, Entry, EntryId, FileName, Incarnation, Index};

/// The valid part of a damaged log.
#[derive(Debug, Default, Hash)]
pub(super) struct Prefix {
    /// The flushes that are kept.
    pub(super) flushes: Vec<Flush>,
    /// The end of the log before them.
    pub(super) begins_after: Index,
    /// The damage for which other flushes are left out.
    pub(super) damages: Vec<Damage>,
    /// The highest index in those.
    pub(super) lost: Index,
}

impl Prefix {
    /// Selects the valid flushes from all runs, which are in order. The snapshot includes
    /// everything up to `base`, and `oldest` is the first segment that the superblock names.
    pub(super) fn select(runs: Vec<Scanned>, base: EntryId, oldest: Option<Named>) -> Prefix {
        let mut prefix = Prefix::default();
        for Scanned { named, mut flushes, stop } in runs {
            let file = FileName::Segment(named.number);
            if let Some(first) = flushes.first() {
                let begins_log = first.header.at == 0 && oldest == Some(named);
                let is_predecessor = |kept: &Flush| kept.header.number == first.header.previous;
                if let Some(predecessor) = prefix.flushes.iter().rposition(is_predecessor) {
                    // The writer has gone on from the predecessor, so it had given up any flushes
                    // after that.
                    prefix.flushes.truncate(predecessor + 1);
                } else if let Some((skipped, end)) = find_beginning(&flushes, base, begins_log) {
                    // The snapshot bridges the gap, so nothing before this run is needed or lost.
                    flushes.drain(..skipped);
                    prefix.flushes.clear();
                    prefix.begins_after = end;
                    prefix.lost = Index(0);
                } else {
                    prefix.leave_out(file, first, highest_index(&flushes));
                    continue;
                }
                prefix.flushes.extend(flushes);
            }
            // Without a later flush, a torn one is only the ordinary end of a crashed log.
            if let Stop::Torn { at, what, later: Some(later) } = stop {
                let what = format!("{what}, and a later flush at byte {later}");
                prefix.damages.push(damage_at(file, at, what));
            }
        }
        prefix
    }

    /// Records the loss of a run that begins with `first`, and has entries up to `up_to`.
    fn leave_out(&mut self, file: FileName, first: &Flush, up_to: Index) {
        self.lost = self.lost.max(up_to);
        // Only the first damage in a file is reported.
        let is_reported = self.damages.last().is_some_and(|last| last.file == file);
        if up_to > Index(0) && !is_reported {
            let previous = first.header.previous;
            let what = format!(
                "entries up to {up_to} stand from here on, after the flush {previous}, which \
                 cannot be read"
            );
            self.damages.push(damage_at(file, first.header.at, what));
        }
    }
}

/// Finds the first flush of a run that continues the snapshot without a gap. Returns its position,
/// and the end of the log before it. `begins_log` says that the run opens the oldest segment.
fn find_beginning(run: &[Flush], base: EntryId, begins_log: bool) -> Option<(usize, Index)> {
    // If a snapshot has replaced the log in the middle of the run, only the rest fits.
    (0..run.len()).find_map(|skipped| {
        let end = end_within_snapshot(&run[skipped..], base, begins_log && skipped == 0)?;
        Some((skipped, end))
    })
}

/// Returns the end of the log before some flushes, if the snapshot includes everything up to there.
fn end_within_snapshot(flushes: &[Flush], base: EntryId, begins_log: bool) -> Option<Index> {
    let mut has_begun_at_base = false;
    for record in flushes.iter().flat_map(|flush| &flush.records) {
        // Each record shows the index that the log continues after. If that is the last index of
        // the snapshot, the log may have had an entry of another term there. Some records rule
        // that out.
        let (after, follows_base) = match record {
            // An opening accepts the oldest segment on the same grounds.
            Written::Head(head) => (head.log_end, begins_log),
            // The leader of a term has only one log.
            Written::Entry { index, bytes } => {
                let after = Index(index.0.checked_sub(1)?);
                (after, Entry::parse(bytes.clone()).is_ok_and(|entry| entry.term == base.term))
            }
            Written::Truncate { after } => (*after, false),
            Written::Base { last } => (last.index, *last == base),
            Written::Ballot { .. } | Written::Seal => continue,
        };
        // Without a snapshot, there is no earlier entry that could differ.
        let follows_base = follows_base || base == EntryId::default();
        if after < base.index || (after == base.index && follows_base) {
            return Some(if has_begun_at_base { base.index } else { after });
        }
        // A head or a truncation at the base leaves the question open for the next record.
        let is_open =
            after == base.index && matches!(record, Written::Head(_) | Written::Truncate { .. });
        if !is_open {
            return None;
        }
        has_begun_at_base = true;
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
    while let Some(rest) = usize::try_from(at).ok().and_then(|at| bytes.get(at..))
        && !rest.is_empty()
    {
        let Ok(flush) = read_flush(named.number, rest, at, salt, incarnation) else {
            // Each flush begins at a block.
            at += BLOCK;
            continue;
        };
        at = flush.header.end();
        let is_predecessor = |last: &Flush| last.header.number == flush.header.previous;
        match runs.last_mut() {
            Some(run) if run.flushes.last().is_some_and(is_predecessor) => run.flushes.push(flush),
            _ => {
                runs.push(Scanned { named, flushes: alloc::vec![flush], stop: Stop::Blank { at } });
            }
        }
    }
    runs
}
