//! Levels: which kinds of log entries a program understands.

use super::Incarnation;

/// The remedy in a refusal that names a node with an older program.
pub(crate) const FINISH_UPGRADE: &str = "upgrade all nodes, and try again";

/// The newest kind of entry that a log or a state has seen. Programs know all levels up to their
/// own.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Level {
    /// The entries that every program understands.
    #[default]
    One,
    /// Batches as well.
    Two,
    /// Also patches of values, and the condition that a key has been absent since a revision.
    Three,
    /// Also checks of the number of keys in a range, and appends. Only a program that asks for one
    /// of them raises a cluster to it.
    Four,
    /// Also dates, reads and range deletions in batches, additions with an expiry, and appends
    /// beside other keys. A new cluster begins with it; any other is raised by a call that needs
    /// it.
    Five,
}

impl Level {
    /// The level of this program.
    pub(crate) const HIGHEST: Level = Level::Five;

    /// The highest level that every supported protocol version has.
    pub(crate) const SHARED: Level = Level::Four;

    /// Returns the highest level that the programs of a protocol version understand.
    pub(crate) fn of_protocol(version: u16) -> Level {
        if Level::HIGHEST.protocol() <= version { Level::HIGHEST } else { Level::SHARED }
    }

    /// Returns the number that people see.
    pub(crate) const fn number(self) -> u16 {
        match self {
            Level::One => 1,
            Level::Two => 2,
            Level::Three => 3,
            Level::Four => 4,
            Level::Five => 5,
        }
    }

    /// Returns the first supported protocol version whose programs understand this level.
    pub(crate) fn protocol(self) -> u16 {
        match self {
            Level::One | Level::Two | Level::Three | Level::Four => 7,
            Level::Five => 8,
        }
    }

    /// Returns the first supported version of the messages of clients and observers whose programs
    /// understand this level.
    pub(crate) fn client_version(self) -> u16 {
        match self {
            Level::One | Level::Two | Level::Three | Level::Four => 8,
            Level::Five => 9,
        }
    }

    /// Returns the format of a directory that has entries or a state of this level.
    pub(crate) fn disk_format(self) -> u16 {
        self.number()
    }
}

/// The last six bytes of an incarnation are these four, and the level of the program that has drawn
/// it. Older programs draw all bytes at random, and never look into them.
const MARK: u32 = u32::from_be_bytes(*b"dkvL");

impl Incarnation {
    /// Returns a random incarnation that names the level of its program. The membership has the
    /// incarnations of all members, so it tells every later leader what a member understands, even
    /// if that member is down.
    pub(crate) fn new(random: u128, level: Level) -> Incarnation {
        Incarnation(random >> 48 << 48 | u128::from(MARK) << 16 | u128::from(level.number()))
    }

    /// Returns `true` if a program that understands this level has drawn the incarnation.
    pub(crate) fn was_created_by_release_with(self, level: Level) -> bool {
        let [.., m0, m1, m2, m3, l0, l1] = self.0.to_be_bytes();
        u32::from_be_bytes([m0, m1, m2, m3]) == MARK
            && u16::from_be_bytes([l0, l1]) >= level.number()
    }
}
