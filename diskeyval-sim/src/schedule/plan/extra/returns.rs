//! The cases of runs in which data comes back from the past.

use super::parameter::Parameter;

/// What comes back, and when.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Hash)]
pub enum Return {
    /// One voter starts from an old copy, and the only voter with the latest writes is in time.
    OldCopy,
    /// That voter returns after the others have elected a leader.
    LateVoter,
    /// A backup is restored at one or several members.
    Restore,
    /// A backup is restored while locks are held.
    Locks,
    /// All volumes are lost, and an operator calls `init` while clients run.
    Loss,
    /// A backup is restored while observers of the former cluster run.
    Observers,
    /// A voter starts from a copy of the time when it was the only one.
    SoleVoter,
}

impl Return {
    /// All cases, with their names in schedules.
    pub(crate) const ALL: [(Return, &'static str); 7] = [
        (Return::OldCopy, "old-copy"),
        (Return::LateVoter, "late-voter"),
        (Return::Restore, "restore"),
        (Return::Locks, "locks"),
        (Return::Loss, "loss"),
        (Return::Observers, "observers"),
        (Return::SoleVoter, "sole-voter"),
    ];
}

impl Parameter for Return {
    fn parse(word: &str) -> Result<Return, String> {
        let found = Return::ALL.iter().find(|(_, name)| *name == word);
        let names = || Return::ALL.map(|(_, name)| name).join(", ");
        found.map(|(case, _)| *case).ok_or_else(|| format!("{word:?} is no case: say {}", names()))
    }

    fn text(self) -> String {
        Return::ALL[self as usize].1.into()
    }
}
