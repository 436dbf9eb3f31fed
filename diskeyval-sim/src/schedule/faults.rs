//! The kinds of faults.

use core::fmt;
use core::str::FromStr;

macro_rules! faults {
    ($($name:ident = $text:literal: $what:literal,)*) => {
        /// A kind of fault.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        #[non_exhaustive]
        pub enum Fault {
            $(#[doc = $what] $name,)*
        }

        impl Fault {
            /// All kinds.
            pub const ALL: &'static [Fault] = &[$(Fault::$name,)*];

            /// Returns its name, which commands and schedule files use.
            pub fn name(self) -> &'static str {
                match self { $(Fault::$name => $text,)* }
            }

            pub(crate) fn named(name: &str) -> Option<Fault> {
                match name { $($text => Some(Fault::$name),)* _ => None }
            }

            /// Returns a sentence that says what happens.
            pub fn what(self) -> &'static str {
                match self { $(Fault::$name => $what,)* }
            }
        }
    };
}

faults! {
    Crash = "crash": "A process crashes and restarts. Its disk has all completed operations, and possibly more.",
    PowerCut = "power-cut": "Several nodes lose their power at the same time, and restart.",
    Vanish = "vanish": "A machine vanishes: its peers are not notified that the connections are gone.",
    Wipe = "wipe": "A node crashes and loses its disk: it returns with another incarnation (never more nodes than a quorum can spare).",
    Stop = "stop": "A node stops gracefully, and restarts.",
    Freeze = "freeze": "A process is paused: it takes no turns, and messages to it wait.",
    Partition = "partition": "The nodes are split into two groups; messages between them wait until that ends.",
    OneWay = "one-way": "From some nodes nothing reaches the others; the other direction works.",
    Mute = "mute": "One node receives messages, but its own reach no other node.",
    Bridge = "bridge": "Two groups are disconnected from each other, but both are connected to one node.",
    Isolate = "isolate": "One node is disconnected from all others.",
    CutLink = "cut-link": "The connections between two nodes break, and messages in transit are lost.",
    FlappingLink = "flapping-link": "The connections between two nodes break again and again.",
    SlowLink = "slow-link": "A connection gets slow, in one direction.",
    SlowDisk = "slow-disk": "A disk gets slow.",
    StalledDisk = "stalled-disk": "A disk completes nothing for a while.",
    FullDisk = "full-disk": "A disk has no space for new files for a while.",
    FailedSync = "failed-sync": "The next sync of a disk fails: any part of the written data is lost, but reads return it until the machine restarts.",
    FailedWrite = "failed-write": "The next write of a disk fails, or the next creation, removal or renaming of a file.",
    FailedRead = "failed-read": "The next read of a disk fails, or returns too few bytes.",
    BitFlip = "bit-flip": "A bit on a disk is flipped (only of a node that can be spared).",
    ZeroedSector = "zeroed-sector": "A sector of a disk is filled with zeros (likewise).",
    MisdirectedWrite = "misdirected-write": "A write to one sector goes to another one (likewise).",
    LostFile = "lost-file": "A file is deleted (likewise).",
    SwappedFile = "swapped-file": "A file is replaced by that of another node (likewise).",
    PutBack = "put-back": "A directory is restored from an old copy: its node loses what it has promised (only in runs with `ruin`).",
    ClockRate = "clock-rate": "A clock runs at half to double speed.",
    ClockStep = "clock-step": "A clock jumps, forward or back, by up to an hour.",
    ClockStop = "clock-stop": "A clock stops.",
    Liar = "liar": "A Byzantine peer connects, with the certificate of a node or a client, and sends what no correct node sends.",
    Reshape = "reshape": "A node is asked to change the members: to add, promote or remove one, or to replace all voters (only in runs with changing members).",
    Snapshot = "snapshot": "Nodes are asked to write a snapshot.",
    Recover = "recover": "A new cluster is forced from a node that can be spared, as if the quorum were lost for good: while the node runs, or by its directory.",
    Transfer = "transfer": "The leader, or another node, is asked to transfer leadership to a certain node, or to the most up-to-date one.",
    OldProgram = "old-program": "A node is restarted with the program of the release before, and later with the present one.",
    LostClients = "lost-clients": "A node loses its connections to clients outside the cluster.",
    PausedClient = "paused-client": "A client outside the cluster is paused, perhaps for longer than its session lives, or its process is replaced by the next one.",
    Renew = "renew": "The certificates of nodes are renewed: each replaces its connections, while the former ones stay in use.",
    WrongDate = "wrong-date": "The date of a machine is off by up to 56 hours, while its monotonic clock is right. Only programs notice.",
    StaysAway = "stays-away": "A minority of the nodes starts late, or stays down or cut off after the other faults have ended.",
}

impl Fault {
    /// The faults that do nothing in a run with discovery. They need an operator, or name the
    /// members of a configuration.
    #[cfg(feature = "testing")]
    pub(crate) const NEED_FIXED_PEERS: &'static [Fault] = &[
        Fault::SwappedFile,
        Fault::PutBack,
        Fault::Liar,
        Fault::Reshape,
        Fault::Recover,
        Fault::OldProgram,
    ];
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// There is no fault of this name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NoSuchFault(pub String);

impl fmt::Display for NoSuchFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "there is no fault {:?}; the names are: all, none", self.0)?;
        Fault::ALL.iter().try_for_each(|fault| write!(f, ", {fault}"))
    }
}

impl std::error::Error for NoSuchFault {}

impl FromStr for Fault {
    type Err = NoSuchFault;

    fn from_str(name: &str) -> Result<Fault, NoSuchFault> {
        Fault::named(name).ok_or_else(|| NoSuchFault(name.to_owned()))
    }
}

/// Parses a list of names with commas between them, `all` or `none`.
///
/// # Errors
/// [`NoSuchFault`] if a name is unknown.
pub fn parse_list(list: &str) -> Result<Vec<Fault>, NoSuchFault> {
    match list {
        "all" => Ok(Fault::ALL.to_vec()),
        "none" => Ok(Vec::new()),
        names => names.split(',').map(|name| name.trim().parse()).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_are_names_or_all_or_none() {
        assert_eq!(parse_list("all").map(|all| all.len()), Ok(Fault::ALL.len()));
        assert_eq!(parse_list("none"), Ok(Vec::new()));
        assert_eq!(parse_list("crash, liar"), Ok(vec![Fault::Crash, Fault::Liar]));
        assert_eq!(parse_list("crahs"), Err(NoSuchFault("crahs".into())));
    }
}
