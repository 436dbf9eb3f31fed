//! What `diskeyval-host`, `diskeyval-redis` and the simulator need of the engine, and programs do
//! not.
//!
//! `diskeyval-core` does not re-export this module, so anything here can change in any release.
//! Private methods and fields of public types are reached through extension traits: a method with
//! `#[doc(hidden)]` would be public in `diskeyval-core`, too.

mod access;
#[cfg(any(test, feature = "inspect"))]
pub mod fixtures;
mod id_hasher;
mod shared_map;

use alloc::vec::Vec;
use core::net::IpAddr;
use core::time::Duration;

use bytes::Bytes;

pub use self::access::{Access, Change};
pub use self::id_hasher::{BuildIdHasher, IdHasher};
pub use self::shared_map::SharedMap;
use crate::config::{ClientAccess, ClientSettings, Config, Limits, Redis, Settings};
pub use crate::config::{MIN_MEMORY, options, without_cluster};
use crate::engine::Engine;
pub use crate::engine::{HANDOVER_LIMIT, LocalState, Reader};
pub use crate::explain::problems::{Problem, ProblemKind, problems, tolerated_failures};
pub use crate::io::LockEntry;
use crate::io::{Answer, Request};
use crate::kv::View;
pub use crate::kv::{
    BYTES_FOLLOW_BACKUP, BackupPair, BackupPairs, BackupSummary, BackupVerifier, JournalPage,
    JournalScope, Key, MAX_PAIRS, Pairs, PinnedStates, Step, StepKind, Usage, is_lock_key, owned,
    pins_too_much,
};
pub use crate::mutants::{Mutant, mutate};
pub use crate::offline::{Examination, examine};
pub use crate::requests::check_lock_keys;
pub use crate::small::{SmallMap, SmallSet, SmallSort};
pub use crate::store::superblock::{SIZE as SUPERBLOCK_BYTES, node_of_superblock};
pub use crate::store::{ReadFiles, Remark};
#[cfg(any(feature = "ring", feature = "aws-lc-rs"))]
pub use crate::tls::provider;
pub use crate::transport::SERVICE_MESSAGES;
pub use crate::types::{
    Action, Activity, Age, BUCKETS, Begun, Caller, Callers, ChainLink, Condition, Decision, Found,
    Hosts, Kept, LOCK_WAIT, Latencies, Lifetime, Lookup, Lookups, MAX_LOCK_WAIT, Measured,
    PREFETCH_BATCH, Patch, RangeLookup, RangeQuery, StepDown, Stop, TTLS, Tally, appended_from,
    appended_key, compact, counter, is_in_queue, key_in_queue, millis, parse_queue_key,
    prefix_of_appended, revision_ceiling, whole,
};
use crate::types::{
    Address, Batch, BatchResult, Cause, ClusterId, ConfigError, Error, Instant, IntoBytes,
    KeyRange, LeaseAction, LeaseId, Op, Placeholder, Position, Refusal, Status, Update, Versioned,
};

#[cfg(feature = "tls")]
pub use crate::tls::{
    port::{PortDates, check_client_cas, check_port},
    validity::{CaDates, client_certificates, describe_expiry},
};

#[cfg(feature = "tls")]
pub mod pem {
    pub use crate::tls::pem::{certificates, private_key, unusable};
}

/// The number of the highest level that this program knows.
pub const HIGHEST_LEVEL: u16 = crate::types::Level::HIGHEST.number();

#[inline]
pub fn is(mutant: Mutant) -> bool {
    crate::mutants::is(mutant)
}

pub fn contended(attempts: u32) -> Error {
    Refusal::Contended { attempts }.into()
}

#[cfg(feature = "inspect")]
pub fn out_of_memory(quota: u64, member: crate::NodeId) -> Error {
    Refusal::OutOfMemory { used: quota, quota, member }.into()
}

/// Returns `true` if a scan asks for pages as long as they can be.
#[cfg(feature = "inspect")]
pub fn has_no_limit(scan: &crate::Scan) -> bool {
    !scan.count_only && scan.limit >= crate::Scan::from(KeyRange::all()).limit
}

/// Defines a trait, and implements it for one type. In a body, the name of a method means the
/// private method of that type.
macro_rules! extend {
    ($trait:ident for $type:ty {
        $(fn $name:ident$(<$life:lifetime>)?($($inputs:tt)*) $(-> $output:ty)? $body:block)*
    }) => {
        pub trait $trait {
            $(fn $name$(<$life>)?($($inputs)*) $(-> $output)?;)*
        }

        impl $trait for $type {
            $(#[inline] fn $name$(<$life>)?($($inputs)*) $(-> $output)? $body)*
        }
    };
}

extend!(AddressExt for Address {
    fn check(&self) -> Result<(), ConfigError> { self.check() }
});

extend!(AnswerExt for Answer {
    fn read_bytes(&self) -> u64 { self.read_bytes() }
});

extend!(BatchExt for Batch {
    fn operations(&self) -> Vec<Op> { self.operations().collect() }
    fn adding_expiring(key: Bytes, by: i64, ttl: Duration) -> Batch {
        Batch::adding_expiring(key, by, ttl)
    }
    fn linked(self, link: ChainLink) -> Batch {
        self.with_placeholder(Placeholder::Predecessor(link))
    }
});

extend!(BatchResultExt for BatchResult {
    fn value_mut(&mut self) -> &mut Option<Bytes> { &mut self.value }
    fn holds_lock(&self) -> bool { self.holds_lock }
    fn advised_pause(&self) -> core::time::Duration {
        core::time::Duration::from_millis(self.pause_ms.into())
    }
});

extend!(ClientSettingsExt for ClientSettings {
    fn describe_process(&mut self, host: Option<&str>, id: u32) { self.describe_process(host, id) }
});

extend!(ConfigExt for Config {
    fn warnings_mut(&mut self) -> &mut Vec<alloc::string::String> { &mut self.warnings }
    fn likely_mistakes(&self) -> Vec<alloc::string::String> { self.likely_mistakes() }
    fn variables(&self) -> &options::variables::Variables { &self.variables }
    fn needs_existing_directory(&self) -> bool { self.needs_existing_directory() }
    fn check_directory(&self) -> Result<(), ConfigError> { self.check_directory() }
});

extend!(EngineExt for Engine {
    fn prepare_apply(&self) { self.prepare_apply() }
    fn replica_settings(&self) -> Option<&Settings> { self.replica_settings() }
    fn reader(&self) -> Option<Reader> { self.reader() }
    fn watch_steps(&self) -> u64 { self.watch_steps() }
    fn has_settled(&self) -> bool { self.has_settled() }
    fn needs_date(&self) -> bool { self.needs_date() }
    fn is_handing_over(&self) -> bool { self.is_handing_over() }
    fn queued_for_observers(&self) -> usize { self.queued_for_observers() }
    fn touched(&self) -> u64 { self.touched() }
    fn memory_bytes(&self) -> Option<usize> { self.memory_bytes() }
    fn is_memory_configured(&self) -> bool { self.is_memory_configured() }
    fn allow_client(&mut self, access: ClientAccess) { self.allow_client(access) }
    fn local_state(&self) -> LocalState { self.local_state() }
});

#[cfg(feature = "record")]
extend!(FlightRecorderExt for crate::record::FlightRecorder {
    fn note_answers(&mut self) { self.note_answers() }
});

extend!(InstantExt for Instant {
    fn coalesced(self, slack: Duration) -> Instant { self.coalesced(slack) }
});

extend!(KeyRangeExt for KeyRange {
    fn from_key(start: Bytes) -> KeyRange { KeyRange::from_key(start) }
    fn bounds(&self) -> KeyRange { self.clone().of_feed(None) }
    fn marked(self) -> KeyRange { self.marked() }
    fn starting_at(self, key: Bytes) -> KeyRange { self.starting_at(key) }
    fn rest(&self, key: &Bytes, reversed: bool) -> KeyRange { self.rest(key, reversed) }
});

extend!(LimitsExt for Limits {
    fn fitted(&self) -> Limits { self.fitted() }
    fn default_quotas(&self) -> Option<[usize; 3]> { self.default_quotas() }
});

extend!(OpExt for Op {
    fn lasting(self, why: &'static str) -> Op { self.lasting(why) }
    fn new(key: impl IntoBytes, action: Action) -> Self { Op::new(key, action) }
    fn set_with_any_ttl(key: impl IntoBytes, value: Bytes, ttl: Duration) -> Op {
        Op::new(key, Action::Set(value, Duration::from_millis(millis(ttl)).max(TTLS[0]).into()))
    }
    fn read_back(key: impl IntoBytes) -> Op { Op::read_back(key) }
    fn reset_time() -> Op { Op::new(Bytes::new(), Action::Now { resets: true }) }
    fn revoke(lease: LeaseId) -> Op { Op::lease(LeaseAction::Revoke(lease)) }
    fn with_condition(self, condition: Condition) -> Op { self.with_condition(condition) }
    fn key(&self) -> &Bytes { &self.key }
    fn action(&self) -> &Action { &self.action }
    fn condition(&self) -> Option<&Condition> { self.condition.as_ref() }
    fn into_parts(self) -> (Bytes, Action, Option<Condition>) {
        (self.key, self.action, self.condition)
    }
});

extend!(PositionExt for Position {
    fn new(cluster: Option<ClusterId>, revision: u64) -> Self { Position::new(cluster, revision) }
});

extend!(RecovererExt for crate::offline::Recoverer {
    fn at(self, date: Option<Duration>) -> Self { self.at(date) }
});

extend!(RedisExt for Redis {
    fn check_password(&self, address: &Address, ip: IpAddr) -> Result<(), ConfigError> {
        self.check_password(address, ip)
    }
});

extend!(RequestExt for Request {
    fn begin(&self, now: Instant) -> Option<Begun> { self.begin(now) }
    fn write_bytes(&self) -> Option<usize> { self.write_bytes() }
    fn verb(&self) -> Option<&'static str> { self.verb() }
    fn has_effect(&self) -> bool { self.has_effect() }
    fn refused(&self, why: Error) -> Answer { self.refused(why) }
});

extend!(ScanExt for crate::Scan {
    fn is_descending(&self) -> bool { self.reversed }
    fn has_values(&self) -> bool { !self.keys_only }
    fn given_limit(&self) -> Option<usize> { self.has_own_limit.then_some(self.limit) }
    fn own_limit(&self) -> Option<usize> {
        (self.has_own_limit && self.limit <= MAX_PAIRS).then_some(self.limit)
    }
    fn is_first_page_of_pairs(&self) -> bool {
        !self.count_only && self.view().is_none() && self.page_at_node().is_none()
    }
});

extend!(SettingsExt for Settings {
    fn follow_memory_limit(&mut self, given: &Limits) { self.follow_memory_limit(given) }
    fn apply_later(&mut self) { self.applies_later = true }
    fn set_listener(&mut self, bound: core::net::SocketAddr, advertised: Option<crate::Address>) {
        self.listener = Some((bound, advertised))
    }
    fn listener(&self) -> Option<&(core::net::SocketAddr, Option<crate::Address>)> {
        self.listener.as_ref()
    }
    fn discovery(&self) -> Option<&crate::Discovery> { self.discovery.as_ref() }
    fn set_joins(&mut self) { self.joins = true }
    fn set_upgraded(&mut self) { self.is_upgraded = true }
    fn set_simulated_version(&mut self) { self.version = crate::types::ProgramVersion::SIMULATED }
});

extend!(StatusExt for Status {
    fn latencies(&self) -> &Latencies { &self.latencies }
    fn activity(&self) -> &Activity { &self.activity }
    fn activity_mut(&mut self) -> &mut Activity { &mut self.activity }
    fn replicas(&self) -> impl Iterator<Item = &crate::MemberStatus> { self.replicas() }
    fn held_for(&self, token: u64) -> Age { self.revision_ages.of(self.activity.held_since(token)) }
    fn add_trouble(&mut self, trouble: &str) { self.add_trouble(trouble) }
    fn history_after(&self) -> u64 { self.history_after }
    fn callers_mut(&mut self) -> &mut Vec<Caller> { &mut self.callers }
    fn age_of(&self, revision: u64) -> Age { self.revision_ages.of(revision) }
    fn latencies_mut(&mut self) -> &mut Latencies { &mut self.latencies }
});

extend!(UpdateExt for Update {
    fn of_present(key: Bytes, found: Versioned) -> Update {
        Update::new(key, Some(found.value), found.revision, None, Cause::Set)
    }
});

extend!(ViewExt for View {
    fn with_updates(&self, updates: &[Update], position: crate::Position) -> View {
        self.with_updates(updates, position)
    }
    fn prefetch<'k>(&self, keys: impl Iterator<Item = &'k [u8]>) { self.prefetch(keys) }
    fn prefetch_expiries<'k>(&self, keys: impl Iterator<Item = &'k [u8]>) {
        self.prefetch_expiries(keys)
    }
    fn has_lease(&self, key: &[u8]) -> bool { self.has_lease(key) }
    fn grows_by(&self, op: &Op) -> bool { self.grows_by(op) }
    fn is_absent_since(&self, key: &[u8], revision: u64) -> bool {
        self.is_absent_since(key, revision)
    }
    fn knows_deletions_since(&self, revision: u64) -> bool { self.knows_deletions_since(revision) }
    fn has_no_deletions(&self, after: u64, until: u64) -> bool {
        self.has_no_deletions(after, until)
    }
    fn count_deletions(&self, keys: &[&[u8]], since: u64) -> Vec<usize> {
        self.count_deletions(keys, since)
    }
    fn count(&self, range: &KeyRange) -> usize { self.count(range) }
    fn count_expiring(&self, range: &KeyRange) -> usize { self.count_expiring(range) }
    fn nth(&self, range: &KeyRange, place: usize) -> Option<Bytes> { self.nth(range, place) }
    fn find(&self, key: &[u8]) -> Option<Found<'_>> { self.find(key) }
    fn pairs(&self, range: &KeyRange) -> Pairs<'_> { self.pairs(range) }
    fn lifetime_before(&self, update: &Update) -> Lifetime { self.lifetime_before(update) }
    fn bytes_of(&self, key: &[u8], value: &[u8]) -> usize { self.bytes_of(key, value) }
    fn usage(&self) -> Usage { self.usage }
});

/// Returns `true` for a character that logs and listings escape.
pub fn needs_escape(char: char) -> bool {
    crate::text::needs_escape(char)
}

pub use crate::io::RemoteCommand;
