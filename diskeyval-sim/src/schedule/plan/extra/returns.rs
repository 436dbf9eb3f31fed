//! The cases of runs in which data comes back from the past.

use crate::schedule::plan::kinds::words;

words! {
    /// What comes back, and when.
    enum Return {
        /// One voter starts from an old copy, and the only voter with the latest writes is in time.
        OldCopy = "old-copy",
        /// That voter returns after the others have elected a leader.
        LateVoter = "late-voter",
        /// A backup is restored at one or several members.
        Restore = "restore",
        /// A backup is restored while locks are held.
        Locks = "locks",
        /// All volumes are lost, and an operator calls `init` while clients run.
        Loss = "loss",
        /// A backup is restored while observers of the former cluster run.
        Observers = "observers",
        /// A voter starts from a copy of the time when it was the only one.
        SoleVoter = "sole-voter",
    }
}
