//! Levels: which kinds of log entries a program understands.

/// The newest kind of entry that a log or a state has seen. Programs know all levels up to their own.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Level {
    /// The entries that every program understands.
    #[default]
    One,
    /// Batches as well.
    Two,
}

impl Level {
    /// Returns the number that people see.
    pub(crate) fn number(self) -> u16 {
        match self {
            Level::One => 1,
            Level::Two => 2,
        }
    }

    /// Returns the first protocol version whose programs understand this level.
    pub(crate) fn protocol(self) -> u16 {
        match self {
            Level::One => 1,
            Level::Two => 3,
        }
    }

    /// Returns the format of a directory that has entries or a state of this level.
    pub(crate) fn disk_format(self) -> u16 {
        self.number()
    }
}
