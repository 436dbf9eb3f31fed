//! All commands, what each changes, and who may send it.

use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::{Expiry, KeyRange, MemberChange, NodeId, Op, Position};

/// A command for a node. Most have the name of the verb that `diskeyval --help` explains.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs)]
pub enum Command {
    Set {
        key: Bytes,
        value: Bytes,
        ttl: Option<Duration>,
    },
    Get {
        key: Bytes,
        is_local: bool,
    },
    Delete {
        key: Bytes,
    },
    /// Without `old`, the key has to be absent.
    Cas {
        key: Bytes,
        old: Option<Bytes>,
        new: Bytes,
    },
    Add {
        key: Bytes,
        by: i64,
    },
    Batch(Vec<Op>),
    Expire {
        key: Bytes,
        expiry: Expiry,
    },
    Ttl {
        key: Bytes,
    },
    History {
        key: Bytes,
        limit: Option<usize>,
    },

    /// The first [`Page`](super::Page) of a listing.
    Page(Listing),
    /// All pages of a listing, one a line, and all of one revision.
    Pages {
        listing: Listing,
        has_ttls: bool,
    },
    Keys {
        prefix: Bytes,
    },
    Count {
        prefix: Bytes,
    },
    /// The updates after a position, or after now.
    Changes {
        prefix: Bytes,
        after: Option<Position>,
        within: Duration,
    },
    State,
    Queue {
        prefix: Bytes,
        limit: usize,
    },

    DeletePrefix {
        prefix: Bytes,
        saves_copy: bool,
        is_dry_run: bool,
    },
    /// Says where `DeletePrefix` would save its copy.
    LocateCopy {
        prefix: Bytes,
    },
    /// Says after which of these revisions a deletion with a copy has begun.
    LocateBeginning {
        prefix: Bytes,
        earliest: u64,
        until: u64,
    },
    Undo(Undoing),

    Export {
        prefix: Bytes,
        is_local: bool,
    },
    /// Counts the locks and leased keys that the last export has left out.
    Spared,
    Backup,
    /// Lets the node count a backup that the caller has saved.
    Saved,
    Record,

    /// Holds a lock for the connection (`ports/control/caller.rs`).
    Lock {
        name: Bytes,
        wait: Duration,
    },
    Locks,
    /// With a token, only if that is the holder's.
    ForceUnlock {
        name: Bytes,
        token: Option<u64>,
    },

    Health,
    Status,
    Members,
    Leader,
    Peers,
    Metrics,
    Usage {
        prefix: Bytes,
    },
    Clients,
    Largest,
    Slow,

    Snapshot,
    Time {
        resets: bool,
    },
    FinishUpgrade,
    /// Without a node, to the most up-to-date voter.
    Transfer {
        to: Option<NodeId>,
    },
    Change(MemberChange),
    Reload,
    Shutdown,
    Recover,
    Init {
        timeout: Option<Duration>,
    },
    /// The backup follows on the connection.
    InitFrom {
        timeout: Option<Duration>,
        lock_wait: Option<Duration>,
    },

    /// Names the caller for the log, in its own words.
    Introduce {
        name: Bytes,
    },
    /// Asks for the [`Cause`](super::Cause) of the last failure.
    Cause,
}

/// The keys that a listing has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Span {
    /// Those with a prefix.
    Prefix(Bytes),
    /// Those from the first key on, and before the second.
    Between(Bytes, Bytes),
}

impl Span {
    /// Returns the range of these keys.
    pub fn range(&self) -> KeyRange {
        match self.clone() {
            Span::Prefix(prefix) => KeyRange::prefix(prefix),
            Span::Between(from, to) => KeyRange::between(from, to),
        }
    }
}

/// Asks for keys with their values.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listing {
    /// The keys.
    pub span: Span,
    /// The most keys.
    pub limit: Option<usize>,
    /// Values come as hexadecimal digits.
    pub is_hex: bool,
}

/// Asks for earlier values to be written again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Undoing {
    /// The prefix of the keys.
    pub prefix: Bytes,
    /// The revision before the mistake.
    pub after: u64,
    /// The last revision of the mistake.
    pub until: Option<u64>,
    /// Nothing is written.
    pub is_dry_run: bool,
    /// All writes are taken back, and not only deletions.
    pub overwrites: bool,
    /// Keys come back although they may have been deleted again.
    pub is_forced: bool,
}

/// What a caller on another machine needs for a command.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Right {
    /// The command consists of calls of a client, which the node checks one by one.
    OfItsCalls,
    /// The right to read these keys.
    Read(KeyRange),
    /// None: the command concerns only the caller's own last one.
    None,
    /// `--allow-admin`.
    Admin,
    /// The control socket.
    Local,
}

impl Command {
    /// Returns `true` if the command can change the cluster or the node.
    #[deny(clippy::wildcard_enum_match_arm, reason = "each command needs a decision")]
    pub fn has_effect(&self) -> bool {
        use Command::*;
        match self {
            DeletePrefix { is_dry_run, .. } | Undo(Undoing { is_dry_run, .. }) => !is_dry_run,
            Time { resets } => *resets,
            Set { .. }
            | Delete { .. }
            | Cas { .. }
            | Add { .. }
            | Batch(_)
            | Expire { .. }
            | Lock { .. }
            | ForceUnlock { .. }
            | Snapshot
            | FinishUpgrade
            | Transfer { .. }
            | Change(_)
            | Reload
            | Shutdown
            | Recover
            | Init { .. }
            | InitFrom { .. } => true,
            Get { .. }
            | Ttl { .. }
            | History { .. }
            | Page(_)
            | Pages { .. }
            | Keys { .. }
            | Count { .. }
            | Changes { .. }
            | State
            | Queue { .. }
            | LocateCopy { .. }
            | LocateBeginning { .. }
            | Export { .. }
            | Spared
            | Backup
            | Saved
            | Record
            | Locks
            | Health
            | Status
            | Members
            | Leader
            | Peers
            | Metrics
            | Usage { .. }
            | Clients
            | Largest
            | Slow
            | Introduce { .. }
            | Cause => false,
        }
    }

    /// Returns `true` if a client carries the command out by its own calls.
    pub fn is_for_clients(&self) -> bool {
        self.right() == Right::OfItsCalls
    }

    /// Returns `true` if the control socket sends the length of each chunk of the answer before it.
    pub fn is_framed(&self) -> bool {
        use Command::*;
        matches!(self, Pages { .. } | Keys { .. } | Export { .. } | Backup | Record)
    }

    #[deny(clippy::wildcard_enum_match_arm, reason = "each command needs a decision")]
    pub(crate) fn right(&self) -> Right {
        use Command::*;
        match self {
            Ttl { key } => Right::Read(KeyRange::one(key.clone())),
            Export { prefix, .. } => Right::Read(KeyRange::prefix(prefix.clone())),
            Pages { listing, has_ttls: true } => Right::Read(listing.span.range()),
            Spared => Right::None,
            DeletePrefix { saves_copy: true, is_dry_run: false, .. } => Right::Admin,
            Set { .. }
            | Get { .. }
            | Delete { .. }
            | Cas { .. }
            | Add { .. }
            | Batch(_)
            | Expire { .. }
            | Page(_)
            | Pages { .. }
            | Keys { .. }
            | Count { .. }
            | Changes { .. }
            | Queue { .. }
            | DeletePrefix { .. }
            | Locks
            | ForceUnlock { .. }
            | Health
            | Status
            | Members => Right::OfItsCalls,
            History { .. }
            | State
            | LocateCopy { .. }
            | LocateBeginning { .. }
            | Undo(_)
            | Backup
            | Saved
            | Record
            | Leader
            | Peers
            | Metrics
            | Usage { .. }
            | Clients
            | Largest
            | Slow
            | Snapshot
            | Time { .. }
            | FinishUpgrade
            | Transfer { .. }
            | Change(_)
            | Reload
            | Shutdown => Right::Admin,
            Lock { .. } | Recover | Init { .. } | InitFrom { .. } | Introduce { .. } | Cause => {
                Right::Local
            }
        }
    }
}
