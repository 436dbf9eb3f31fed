//! Plain data that all parts share: names, ids, addresses, errors, log entries and status.

mod activity;
mod address;
mod batch;
mod beginning;
mod calendar;
mod callers;
mod command;
mod compact;
mod decision;
pub(crate) mod entry;
pub(crate) mod error;
mod expiry;
mod file_name;
mod found;
mod id;
mod into_bytes;
mod key_range;
mod latency;
mod level;
pub(crate) mod lock_key;
mod lookup;
pub(crate) mod membership;
mod memory;
mod revision_ages;
mod revisions;
mod roster;
pub(crate) mod state_bytes;
pub(crate) mod status;
mod stored_status;
mod time;
mod timestamp;
mod update;
mod version;
#[cfg(feature = "paths")]
mod with_std;

pub use activity::Activity;
pub use address::Address;
#[cfg(any(test, feature = "record"))]
pub(crate) use batch::BatchParts;
pub(crate) use batch::is_appended;
pub use batch::{
    Action, Batch, BatchResult, ChainLink, Condition, Kept, MAX_OPERATIONS, Op, OpResult, Patch,
    appended_from, appended_key, prefix_of_appended,
};
pub(crate) use batch::{
    ClientKey, ClientNumber, ClientWrite, LeaseAction, Operations, Placeholder, WriteResult,
    pack_value,
};
pub(crate) use beginning::Beginning;
pub use beginning::{LOCK_WAIT, MAX_LOCK_WAIT};
pub(crate) use calendar::{Calendar, Date};
pub use callers::{Caller, Callers, Tally};
pub use command::{Command, Expect, Outcome, Versioned, counter};
pub use compact::{PREFETCH_BATCH, compact};
pub(crate) use compact::{make_room, prefetch};
pub(crate) use decision::SlowRoundTrip;
pub use decision::{Decision, StepDown, Stop};
pub(crate) use entry::{Content, Entry, Genesis, Owner, Payload, SessionId, StorageKind, Write};
pub use error::{
    CloseReason, ConfigError, Damage, DialError, Doubt, Error, Fault, Hindrance, Obstacle, Refusal,
    StorageFault,
};
pub use expiry::{Expiry, TTLS, millis, whole};
pub use file_name::FileName;
pub use found::Found;
pub(crate) use id::{Asker, CLUSTER_OF_ALONE, ID_OF_ALONE};
pub use id::{
    ClusterId, ConnId, DialId, EntryId, Incarnation, Index, LeaseId, NodeId, OpId, Term, Ticket,
};
pub use into_bytes::IntoBytes;
pub use key_range::KeyRange;
pub use latency::{BUCKETS, Begun, Latencies, Measured};
pub(crate) use latency::{SlowDisks, slow_disk_remedy};
pub(crate) use level::{FINISH_UPGRADE, Level};
pub use lock_key::{is_in_queue, is_lock_key, key_in_queue, parse_queue_key};
pub use lookup::{Lookup, Lookups, RangeLookup, RangeQuery};
pub(crate) use membership::{Configuration, MAX_KNOWN, MAX_LEARNERS, Membership, Seat, VoterSet};
pub use membership::{MAX_MEMBERS, Member, MemberChange};
pub use memory::MemoryUsage;
pub use revision_ages::Age;
pub(crate) use revision_ages::RevisionAges;
pub use revisions::revision_ceiling;
pub(crate) use revisions::{first_revision, is_leap, is_successor};
pub use roster::Hosts;
pub(crate) use roster::{Description, Roster, is_machine, is_zone};
pub use status::{
    CertificateStatus, Certificates, DiscoveryStatus, MemberRole, MemberStatus, Metrics, RaftRole,
    Standing, Status,
};
pub(crate) use stored_status::{StoredPart, StoredRole, StoredStanding, StoredStatus};
pub(crate) use time::earlier;
pub use time::{Deadline, Instant, Timer};
pub use timestamp::Timestamp;
pub(crate) use update::PreviousEnd;
pub use update::{BadPosition, Cause, Lifetime, Position, Update};
pub(crate) use version::ProgramVersion;
