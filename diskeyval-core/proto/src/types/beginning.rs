//! What a cluster that begins with a snapshot takes from outside: its id, the date, and the pause
//! of its locks.

use core::time::Duration;

use super::{ClusterId, EntryId, Index, Term, first_revision, millis};
use crate::mutants::mutate;

/// For how long a restored or recovered cluster grants no lock, by default.
pub const LOCK_WAIT: Duration = Duration::from_secs(60);

/// The longest pause that the command takes. A longer one is a slip, which nothing could undo.
pub const MAX_LOCK_WAIT: Duration = Duration::from_hours(24);

/// How a new cluster begins.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Beginning {
    pub(crate) cluster: ClusterId,
    /// The time since 1970, if it is known.
    pub(crate) date: Option<Duration>,
    /// The length of the pause of locks.
    pub(crate) lock_wait: Duration,
}

impl Beginning {
    /// Returns the first revision after a state that ends at `last`, if there is a higher one.
    pub(crate) fn revision_above(&self, last: u64) -> Option<u64> {
        first_revision(last, self.date)
    }

    /// Returns where the log of an empty cluster begins, if there is a revision for the date.
    pub(crate) fn first_entry(&self) -> Option<EntryId> {
        let index = Some(Index(self.revision_above(0)?)).filter(|it| *it <= Index::MAX_VALID)?;
        mutate!(index, InitIgnoresTheDate => Index(1 << 40));
        Some(EntryId { index, term: Term(1) })
    }

    pub(crate) fn pause_millis(&self) -> u64 {
        millis(self.lock_wait)
    }
}
