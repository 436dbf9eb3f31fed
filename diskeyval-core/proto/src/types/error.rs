//! Errors of requests, of the configuration, of storage and of connections.

mod doubt;
mod fault;
mod hindrance;
mod link;
mod obstacle;

use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;
use core::time::Duration;

use crate::types::{Address, CLUSTER_OF_ALONE, FileName, ID_OF_ALONE, NodeId};
pub use doubt::Doubt;
pub use fault::Fault;
pub use hindrance::Hindrance;
pub use link::{CloseReason, DialError};
pub use obstacle::Obstacle;

/// Error of a request.
///
/// A write ends with its outcome, as `Refused`, or as `Unknown`. A read never ends as `Unknown`: it
/// has no effect that could be uncertain.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Error {
    /// The request has no effect, now or later.
    Refused(Refusal),
    /// The request may have taken effect, or may do so later: a write that a read does not show may
    /// still come. The outcome is final once the same node has acknowledged a later write.
    Unknown(Doubt),
}

impl Error {
    /// Returns `true` if the same call can succeed later and is safe to repeat: the request was
    /// refused for a temporary reason. Returns `false` for [`Error::Unknown`], because the first
    /// call may have taken effect.
    pub fn is_retryable(&self) -> bool {
        matches!(self, Error::Refused(why) if why.is_temporary())
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Error::Refused(why) => write!(f, "refused: {why}"),
            Error::Unknown(why) => write!(f, "unknown: {why}"),
        }
    }
}

impl core::error::Error for Error {}
impl core::error::Error for Refusal {}
impl core::error::Error for Doubt {}
impl core::error::Error for Hindrance {}
impl core::error::Error for Obstacle {}
impl core::error::Error for Fault {}
impl core::error::Error for StorageFault {}
impl core::error::Error for Damage {}
impl core::error::Error for CloseReason {}
impl core::error::Error for DialError {}

impl From<Refusal> for Error {
    fn from(why: Refusal) -> Error {
        Error::Refused(why)
    }
}

/// Reason why a request was refused. It has no effect.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Refusal {
    /// Too many requests are pending. Slow down and try again.
    Overloaded {
        /// Name of the exceeded limit in the configuration (see [`Limits`](crate::Limits)), for
        /// example `maxWrites`. `proposalTimeoutMs`: the writes before this one take too long for
        /// its time limit. `pages at once`: so do the pages of a client's other scans.
        limit: &'static str,
    },
    /// A key, a value or a batch is longer than allowed, or a range has more keys than a
    /// transaction can read.
    TooLarge {
        /// What is too large, for example `key`, `value`, `batch` or `range`.
        what: &'static str,
        /// Its size in bytes. Of a range, the keys that were found until the limit was passed.
        size: usize,
        /// The limit, in the same unit.
        limit: usize,
    },
    /// No majority responded within the time limit.
    NoQuorum {
        /// State of the leader, and the problem with each member.
        why: String,
    },
    /// The log has reached `logBytes`, and had no room within half of the time limit. Only reads
    /// are served.
    LogFull {
        /// The limit in bytes.
        limit: usize,
    },
    /// This node is not an admitted member, so it cannot serve.
    NotAdmitted {
        /// What the node waits for.
        why: String,
    },
    /// The disk of the leader is full, or the leader has too many files open. Only reads are served
    /// until that has passed. [`Status`](crate::Status) shows full disks.
    DiskFull,
    /// The disks of so many followers are full that no write can be committed. Only reads are
    /// served until there is room.
    NoRoom {
        /// Nodes with a full disk.
        full: Vec<NodeId>,
    },
    /// A file of this node is corrupted: the node does not vote, replicate or serve.
    #[doc(alias = "corruption")]
    Damaged(Damage),
    /// The cluster ended the session of this node before the write was applied.
    SessionEnded,
    /// The cluster takes no such write yet. During an upgrade, the first write of a new kind is
    /// refused unless the leader knows that every member understands it. After a restore or a
    /// recovery, locks are refused for a minute; `lock` and `campaign` wait through that.
    #[doc(alias = "upgrade")]
    NotYet {
        /// What is in the way.
        why: String,
    },
    /// An addition or an append cannot take effect on the keys as they are. Nothing of its
    /// transaction was written.
    NotApplied {
        /// The key, what is in the way, and what to do.
        why: String,
    },
    /// A write, a batch or a transaction is invalid, whatever the store contains. That includes
    /// one that would change [the key of a lock](crate::is_lock_key).
    BadBatch {
        /// What is wrong.
        why: String,
    },
    /// A lease, and with it a lock, lives for 10 ms to 10 years if it is not renewed.
    BadTtl {
        /// The time to live that was asked for.
        given: Duration,
    },
    /// The lease has ended: it was revoked, or could not be renewed in time.
    #[doc(alias = "expired")]
    LeaseEnded,
    /// The lease has 4096 keys already, or the cluster has 65,536 leases.
    LeaseFull,
    /// Leadership was not transferred.
    NotTransferred {
        /// Reason.
        why: Hindrance,
    },
    /// Another membership change is in progress.
    MembershipBusy {
        /// The change in progress.
        under_way: String,
    },
    /// The membership was not changed.
    NotChanged {
        /// Reason.
        why: Obstacle,
    },
    /// This node cannot be recovered alone now, or need not be
    /// ([`Request::Recover`](crate::Request::Recover)).
    NothingToRecover {
        /// Reason.
        why: String,
    },
    /// A range of keys ends before it starts.
    ReversedRange,
    /// `init` has started no cluster ([`Request::Init`](crate::Request::Init)).
    NotInitialized {
        /// Reason, and what to do.
        why: String,
    },
    /// The request was refused for a reason without a variant of its own. A node of another release
    /// can also give its clients any reason in this form.
    ByNode {
        /// Reason, in the words of the node.
        why: String,
        /// Whether it can succeed later.
        is_temporary: bool,
    },
    /// This node was stopped.
    Stopped,
    /// This node halted because of a fault.
    Halted(Fault),
    /// A typed value could not be encoded, or not decoded.
    Codec {
        /// Message of the codec.
        why: String,
    },
    /// The write would grow the state above the quota
    /// ([`Limits::state_bytes`](crate::Limits::state_bytes)). Reads, deletions and other writes
    /// that do not grow the state are served.
    #[doc(alias = "quota")]
    #[doc(alias = "OOM")]
    #[non_exhaustive]
    OutOfMemory {
        /// Size of the state in bytes, without the writes in progress.
        used: u64,
        /// The quota in bytes.
        quota: u64,
        /// The member that has this quota, which is the least one.
        member: NodeId,
    },
    /// An update or a transaction did not commit within its time limit, because other writes to its
    /// keys came first.
    #[doc(alias = "conflict")]
    #[non_exhaustive]
    Contended {
        /// How many of its commits did not match.
        attempts: u32,
    },
    /// A transaction of a remote client has read a key or range that the client still has to fetch.
    /// Its function is then called again, so only that function sees this error.
    NotFetched,
    /// The thread of this node has not run until the time limit had passed, for example because the
    /// log of the program blocks.
    Blocked {
        /// What blocks it, and what to do.
        why: &'static str,
    },
    /// The nodes do not allow this client the call: it may not read or write these keys, or every
    /// node refuses its connection ([`Config::clients`](crate::Config::clients)).
    #[doc(alias = "permission")]
    #[doc(alias = "forbidden")]
    #[non_exhaustive]
    AccessDenied {
        /// What is denied, by which node, and what to do.
        why: String,
    },
}

impl Refusal {
    /// Returns `true` if the same call can succeed later.
    pub(crate) fn is_temporary(&self) -> bool {
        match self {
            Refusal::Overloaded { .. }
            | Refusal::NoQuorum { .. }
            | Refusal::NotAdmitted { .. }
            | Refusal::LogFull { .. }
            | Refusal::OutOfMemory { .. }
            | Refusal::DiskFull
            | Refusal::NoRoom { .. }
            | Refusal::SessionEnded
            | Refusal::Contended { .. }
            | Refusal::Blocked { .. }
            | Refusal::NotYet { .. }
            | Refusal::ByNode { is_temporary: true, .. }
            | Refusal::MembershipBusy { .. } => true,
            Refusal::NotChanged { why } => matches!(
                why,
                Obstacle::NotReached { .. }
                    | Obstacle::NotCaughtUp { .. }
                    | Obstacle::NoMajority { .. }
                    | Obstacle::Undone { .. }
            ),
            Refusal::NotTransferred { why } => !matches!(why, Hindrance::NotAMember { .. }),
            _ => false,
        }
    }

    /// Returns `false` if other writes are refused for the same reason.
    pub(crate) fn concerns_one_write(&self) -> bool {
        matches!(self, Refusal::NotYet { .. } | Refusal::OutOfMemory { .. }) || !self.is_temporary()
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Refusal::Overloaded { limit } => {
                write!(f, "overloaded (limit `{limit}`): slow down and try again")
            }
            Refusal::TooLarge { what: "range", limit, .. } => write!(
                f,
                "the range has more than the {limit} keys that a transaction can read: give its \
                 scan a lower `limit`, or call `count` or `delete_range` on the store"
            ),
            Refusal::TooLarge { what: "cost", size, limit } => write!(
                f,
                "the cost of {size} is above the limit of {limit} for a whole window, so it is \
                 never granted"
            ),
            Refusal::TooLarge { what, size, limit } => {
                write!(f, "the {what} has {size} bytes, and the limit is {limit}")
            }
            Refusal::NoQuorum { why } => write!(f, "no quorum: {why}"),
            Refusal::LogFull { limit } => {
                write!(f, "the log holds all the {limit} bytes that `logBytes` allows; reads go on")
            }
            Refusal::NotAdmitted { why } => write!(f, "not admitted: {why}"),
            Refusal::DiskFull => f.write_str(
                "the disk of the leader is full, or the leader has too many files open (its log \
                 says which); reads go on",
            ),
            Refusal::NoRoom { full } => {
                f.write_str(
                    "no majority has room for writes, since the disks of these nodes are full: ",
                )?;
                for (nth, node) in full.iter().enumerate() {
                    write!(f, "{}{node}", if nth > 0 { ", " } else { "" })?;
                }
                f.write_str(" (unless their logs say that too many files are open); reads go on")
            }
            Refusal::Damaged(damage) => {
                write!(f, "this node does not vote, replicate or serve: {damage}")
            }
            Refusal::SessionEnded => f.write_str("the cluster has ended this node's session"),
            Refusal::NotYet { why } => write!(f, "this cluster takes no such request yet: {why}"),
            Refusal::BadBatch { why } | Refusal::NotApplied { why } => f.write_str(why),
            Refusal::BadTtl { given } => {
                write!(
                    f,
                    "a time to live, window or period of {given:?} is not possible: use 10 ms to \
                     10 years"
                )
            }
            Refusal::LeaseEnded => f.write_str("the lease has ended: ask for a new one"),
            Refusal::LeaseFull => f.write_str(
                "the lease has 4096 keys, or the cluster 65,536 leases: end some of them",
            ),
            Refusal::NotTransferred { why } => write!(f, "leadership was not handed over: {why}"),
            Refusal::MembershipBusy { under_way } => {
                write!(
                    f,
                    "another change of the members is under way ({under_way}): wait for its end"
                )
            }
            Refusal::NotChanged { why } => write!(f, "the members were not changed: {why}"),
            Refusal::NothingToRecover { why } => write!(f, "nothing is recovered: {why}"),
            Refusal::ReversedRange => {
                f.write_str("the range ends before it starts: exchange its bounds")
            }
            Refusal::NotInitialized { why } => write!(f, "no cluster was started: {why}"),
            Refusal::ByNode { why, .. } | Refusal::AccessDenied { why } => f.write_str(why),
            Refusal::Stopped => f.write_str("the node was stopped"),
            Refusal::Halted(fault) => write!(f, "the node has halted: {fault}"),
            Refusal::OutOfMemory { used, quota, member } => write!(
                f,
                "out of memory: the write would take the keys ({used} bytes now) above the quota \
                 of {member} (`stateBytes`, {quota} bytes): delete keys, or give {member} more \
                 memory; reads and deletions go on"
            ),
            Refusal::Contended { attempts } => write!(
                f,
                "other writes to the same keys came first until the time was up ({attempts} \
                 conflicts): try again, spread the writes over more keys, or count by `add`"
            ),
            Refusal::NotFetched => f.write_str(
                "the key is not fetched yet: return this error, and the transaction runs again",
            ),
            Refusal::Blocked { why } => write!(f, "the thread of the node is blocked: {why}"),
            Refusal::Codec { why } => write!(f, "the value does not fit its type: {why}"),
        }
    }
}

/// Reason why a node's directory cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum StorageFault {
    /// The directory belongs to another node.
    OtherNode {
        /// Id of this node.
        ours: NodeId,
        /// Id of the node that the directory belongs to.
        theirs: NodeId,
    },
    /// The directory belongs to a cluster with another name.
    OtherCluster {
        /// Configured name of the cluster.
        ours: String,
        /// Name of the cluster that the directory belongs to.
        theirs: String,
    },
    /// The directory was written by a later version.
    Newer {
        /// File with the unknown format.
        file: FileName,
        /// Version of its format.
        format: u16,
    },
    /// A file is corrupted, so acknowledged data may be lost.
    #[doc(alias = "corruption")]
    Damaged(Damage),
    /// The operating system reported an error. It is not known which data has reached the disk.
    Failed {
        /// The failed operation.
        what: String,
        /// The error.
        why: String,
    },
}

/// Corruption of a file.
#[doc(alias = "corruption")]
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Damage {
    /// The file.
    pub file: FileName,
    /// Offset of the corruption in bytes.
    pub at: u64,
    /// What was found there.
    pub what: String,
}

impl fmt::Display for Damage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} is corrupted at byte {}: {}", self.file, self.at, self.what)
    }
}

/// The way from a node that runs alone to a cluster.
const GROW: &str = "To take the keys of a node that runs alone to a cluster, run `diskeyval \
                    backup FILE` at that node, and `diskeyval restore --from FILE --id n1 --data \
                    DIR` into a new directory";

impl fmt::Display for StorageFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            StorageFault::OtherNode { ours, theirs } if theirs.as_str() == ID_OF_ALONE => {
                write!(
                    f,
                    "the directory belongs to node {theirs}, and this is {ours}: give each node \
                     its own. {GROW}"
                )
            }
            StorageFault::OtherCluster { ours, theirs } if theirs == CLUSTER_OF_ALONE => {
                write!(
                    f,
                    "the directory belongs to {theirs}, and this node is of the cluster {ours:?}. \
                     {GROW}"
                )
            }
            StorageFault::OtherNode { ours, theirs } => {
                write!(
                    f,
                    "the directory belongs to node {theirs}, and this is {ours}: give each node \
                     its own"
                )
            }
            StorageFault::OtherCluster { ours, theirs } => {
                write!(
                    f,
                    "the directory belongs to a node of the cluster {theirs:?}, and this one is \
                     of {ours:?}"
                )
            }
            StorageFault::Newer { file, format } => {
                write!(
                    f,
                    "{file} is of format {format}, which this version does not know: use a later \
                     one"
                )
            }
            StorageFault::Damaged(damage) => damage.fmt(f),
            StorageFault::Failed { what, why } => {
                write!(f, "the disk has failed: {what}: {why}; what has reached it is not known")
            }
        }
    }
}

/// Error in a [`Config`](crate::Config).
#[derive(Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum ConfigError {
    /// A node id is not 1 to 63 of `A-Z a-z 0-9 _ . -`, or is the reserved word `client`.
    BadNodeId {
        /// The invalid id, cut to 80 characters.
        given: String,
    },
    /// An address is not `HOST:PORT`, or cannot be used.
    BadAddress {
        /// The invalid address.
        given: String,
        /// What is wrong with it.
        why: &'static str,
    },
    /// The peer list contains this node, at another address than the one at which it listens or
    /// that it advertises.
    PeerIsSelf {
        /// Id of this node.
        id: NodeId,
    },
    /// The peer list contains a node twice.
    DuplicatePeer {
        /// Id of that node.
        id: NodeId,
    },
    /// There are more initial members than allowed.
    TooManyMembers {
        /// Number of members given, with this node.
        given: usize,
        /// Largest number allowed.
        limit: usize,
    },
    /// `maxClockDriftPermille` is not 1 to 500.
    BadDrift {
        /// The invalid value, in per mille.
        given: u32,
    },
    /// A time is out of range, or does not fit another one.
    BadTiming {
        /// Name of the option.
        option: &'static str,
        /// The invalid time.
        given: Duration,
        /// Valid values.
        must: &'static str,
    },
    /// A limit is out of range, or does not fit another one.
    BadLimit {
        /// Name of the limit.
        limit: &'static str,
        /// The invalid value.
        given: usize,
        /// Valid values.
        must: &'static str,
    },
    /// `join` is set, but `peers` is empty.
    NobodyToJoin,
    /// A node has no directory, and neither `temporary` nor `alone` is set.
    NoDirectory,
    /// A client has no node to connect to.
    NoNodes,
    /// A name of a client is not 1 to 63 of `A-Z a-z 0-9 _ . -`, or is the reserved word `client`.
    BadClientName {
        /// The invalid name, cut to 80 characters.
        given: String,
    },
    /// The name of the cluster is empty or too long.
    BadClusterName {
        /// Largest length in bytes.
        limit: usize,
    },
    /// Other machines could connect to the port for Redis clients without a password.
    OpenRedis {
        /// The address.
        address: Address,
    },
    /// A certificate, a private key or a CA certificate is missing or unusable.
    BadTls {
        /// Part of the TLS configuration: `cert`, `key` or `ca`.
        part: &'static str,
        /// What is wrong with it, and what to do.
        why: String,
    },
    /// A name of a client's instance does not have the form of a client's name.
    BadInstance {
        /// The invalid name, cut to 80 characters.
        given: String,
    },
    /// A file with passwords or certificates for Redis clients is missing or unusable.
    BadRedisFile {
        /// The file.
        path: String,
        /// What is wrong with it, and what to do.
        why: String,
    },
    /// The list of [`Config::members`](crate::Config::members) lacks this node.
    #[non_exhaustive]
    NotListed {
        /// Id of this node.
        id: NodeId,
    },
    /// A path is not UTF-8, so no configuration file could name it.
    #[non_exhaustive]
    BadPath {
        /// The path, with replacement characters.
        given: String,
    },
    /// The options of discovery cannot be used.
    #[non_exhaustive]
    BadDiscovery {
        /// What is wrong, and what to do.
        why: &'static str,
    },
    /// The secret cannot be used.
    BadSecret {
        /// What is wrong, and what to do. It quotes nothing of the secret.
        why: String,
    },
    /// A variable of the environment cannot be used.
    BadVariable {
        /// The name of the variable.
        name: String,
        /// What is wrong, and what to do.
        why: String,
    },
    /// The password for Redis clients is empty. Everybody could give it.
    EmptyRedisPassword,
    /// A port for Redis clients is configured, and the program was built without the feature
    /// `redis`.
    NoRedis,
    /// TLS 1.2 is allowed for Redis clients, and the program was built without it.
    NoTls12,
    /// The rule for an administrator has `*` as its name, a prefix, or `read_only`.
    BadAdmin,
    /// `alone` is set beside discovery or peers.
    #[non_exhaustive]
    AloneInCluster {
        /// The option that names a cluster, in all its spellings.
        option: &'static str,
    },
    /// The data would not be in the directory that was meant.
    BadDirectory {
        /// What is wrong, and what to do.
        why: String,
    },
    /// A rule for a client has `=`, and no prefix after it.
    #[non_exhaustive]
    EmptyPrefix {
        /// Name of the client.
        name: String,
    },
}

// A `main` that returns the error prints this form, so it names the remedy, too.
impl fmt::Debug for ConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl fmt::Display for ConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ConfigError::BadNodeId { given } => write!(
                f,
                "{given:?} is no node id: use 1 to 63 of A-Z a-z 0-9 _ . - and not the reserved \
                 word `client`"
            ),
            ConfigError::BadAddress { given, why } => {
                write!(
                    f,
                    "the address {given:?} cannot be used: {why} (HOST:PORT is wanted, \
                     [HOST]:PORT for IPv6)"
                )
            }
            ConfigError::PeerIsSelf { id } => {
                write!(
                    f,
                    "the peer list names {id}, which is this node, at another address than its \
                     own: listen on that port, advertise that address, or list only the others"
                )
            }
            ConfigError::NotListed { id } => {
                write!(
                    f,
                    "the list of members does not name {id}, which is this node: add it, or \
                     correct its id"
                )
            }
            ConfigError::BadPath { given } => {
                write!(f, "the path {given:?} is not UTF-8: use another one")
            }
            ConfigError::DuplicatePeer { id } => write!(f, "the peer list names {id} twice"),
            ConfigError::TooManyMembers { given, limit } => {
                write!(f, "{given} members were given, and a cluster has at most {limit}")
            }
            ConfigError::OpenRedis { address } => write!(
                f,
                "everybody who reaches {address} could read and change all keys: set a password \
                 for Redis clients, or listen on 127.0.0.1"
            ),
            ConfigError::BadDiscovery { why } => write!(f, "`discovery` cannot be used: {why}"),
            ConfigError::BadSecret { why } => write!(f, "the secret cannot be used: {why}"),
            ConfigError::BadVariable { name, why } => {
                write!(f, "the variable {name} cannot be used: {why}")
            }
            ConfigError::EmptyRedisPassword => f.write_str(
                "the password for Redis clients is empty: give one, or remove the option \
                 `password`",
            ),
            ConfigError::AloneInCluster { option } => write!(
                f,
                "`alone` (--alone, DISKEYVAL_ALONE) is set beside {option}, so this node would \
                 share no data and no lock with its cluster: remove `alone` from flags, variables \
                 and file. For development, remove the other option"
            ),
            ConfigError::BadDirectory { why } => f.write_str(why),
            ConfigError::EmptyPrefix { name } => write!(
                f,
                "the prefix in `{name}=` is empty, which would allow all keys: is a variable not \
                 set? To allow all keys, give `{name}`"
            ),
            ConfigError::BadAdmin => f.write_str(
                "an administrator reads and changes all keys: give it its own name, and neither \
                 `*`, a prefix nor `readOnly`",
            ),
            ConfigError::NoRedis => f.write_str(
                "this program has no port for Redis clients: build it with the feature `redis` of \
                 diskeyval, or remove the option `redis` (DISKEYVAL_REDIS)",
            ),
            ConfigError::NoTls12 => f.write_str(
                "this program has no TLS 1.2: build it with the feature `tls12` of diskeyval, or \
                 remove the option `tls12`",
            ),
            ConfigError::BadRedisFile { path, why } => {
                write!(f, "cannot use {path} for Redis clients: {why}")
            }
            ConfigError::NobodyToJoin => f.write_str(
                "a node that joins a cluster needs to know a member of it: list one among the \
                 peers",
            ),
            ConfigError::NoDirectory => f.write_str(
                "this node has no directory, so its data would be lost when it stops: give --data \
                 DIR, DISKEYVAL_DATA or `persistence.dir`, or call `persist`. To keep the data in \
                 memory only, give --temporary, DISKEYVAL_TEMPORARY=true or the option \
                 `temporary`",
            ),
            ConfigError::NoNodes => {
                f.write_str("a client needs the address of a node to connect to")
            }
            ConfigError::BadClientName { given } => write!(
                f,
                "{given:?} is no name of a client: use 1 to 63 of A-Z a-z 0-9 _ . - and not the \
                 reserved word `client`"
            ),
            ConfigError::BadInstance { given } => write!(
                f,
                "{given:?} cannot name an instance of a client: use 1 to 63 of A-Z a-z 0-9 _ . - \
                 and not the reserved word `client`"
            ),
            ConfigError::BadDrift { given } => {
                write!(
                    f,
                    "maxClockDriftPermille is {given}: it must be 1 to 500, or not there at all"
                )
            }
            ConfigError::BadTiming { option, given, must } => {
                write!(f, "`{option}` is {given:?}, and must be {must}")
            }
            ConfigError::BadLimit { limit, given, must } => {
                write!(f, "the limit `{limit}` is {given}, and must be {must}")
            }
            ConfigError::BadClusterName { limit } => {
                write!(f, "the name of a cluster has 1 to {limit} bytes")
            }
            ConfigError::BadTls { part, why } => write!(f, "TLS `{part}`: {why}"),
        }
    }
}

impl core::error::Error for ConfigError {}
