//! Reasons why a node halts.

use alloc::string::String;
use core::fmt;

use super::StorageFault;
use crate::types::Index;

/// Reason why a node halted. It does nothing more until it is restarted.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Fault {
    /// The state of this node differs from that of an agreeing majority.
    Diverged {
        /// Log index at which the states were compared.
        at: Index,
    },
    /// The states of the members differ, and no majority agrees.
    NoAgreement {
        /// Log index at which the states were compared.
        at: Index,
    },
    /// A leader tried to overwrite an entry that this node knows to be committed. A member has lost
    /// acknowledged data, or there is a bug.
    CommittedOverwritten {
        /// Index of the entry.
        at: Index,
    },
    /// A committed entry cannot be decoded.
    Unreadable {
        /// Index of the entry.
        at: Index,
    },
    /// The node's directory cannot be used.
    Storage(StorageFault),
    /// The cluster has admitted another incarnation of this node: a process with the same id has
    /// replaced this one.
    Superseded,
    /// The keys of this node do not match the hash that is updated with every change: the memory of
    /// the machine is faulty, or there is a bug.
    Corrupted {
        /// Index of the last entry that the state reflects.
        at: Index,
    },
    /// The thread of the node has panicked, or can no longer wait for its sockets.
    #[doc(alias = "panic")]
    Crashed {
        /// The text of the panic, or the error of the operating system.
        why: String,
    },
    /// This process is a forked child, and the node belongs to its parent, where it is not
    /// affected.
    Forked,
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Fault::Diverged { at } => {
                write!(
                    f,
                    "the state of this node differs from the majority's at index {at}: restart it \
                     empty"
                )
            }
            Fault::NoAgreement { at } => {
                write!(f, "the states of the members differ at index {at}, and no majority agrees")
            }
            Fault::CommittedOverwritten { at } => {
                write!(
                    f,
                    "the cluster lacks entry {at}, which this node has as committed: a \
                     member was started from an old copy of its directory, so acknowledged writes \
                     may be only here. To save them, copy this directory, run `diskeyval recover` \
                     on the copy, start that without peers, and `export` its keys. Then move this \
                     directory away, and start the node empty"
                )
            }
            Fault::Superseded => f.write_str(
                "another process with this node id was admitted while this one was away: stop the \
                 other process, and start this one with an empty directory; or, if the other is \
                 the one you want, leave this one stopped",
            ),
            Fault::Unreadable { at } => write!(f, "the committed entry {at} cannot be understood"),
            Fault::Corrupted { at } => write!(
                f,
                "the keys at index {at} do not add up to the hash that was kept of them: this \
                 machine's memory has failed, or this is a bug"
            ),
            Fault::Storage(why) => why.fmt(f),
            Fault::Crashed { why } => {
                write!(f, "the node has crashed ({why}): restart it, and report this as a bug")
            }
            Fault::Forked => f.write_str(
                "this process was forked, and has none of the threads of its parent: start nodes \
                 and clients after the fork",
            ),
        }
    }
}
