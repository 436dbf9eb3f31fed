// Written by diskeyval-core/tests/released_api/generate.py.

use diskeyval_core as api;
const _: () = {
    use api::Address as _;
    fn _1(a: &str, b: u16) { let _: Result<api::Address, api::ConfigError> = <api::Address>::new(a, b); }
    fn _2(a: &api::Address) { let _: &str = <api::Address>::host(a); }
    fn _3(a: &api::Address) { let _: u16 = <api::Address>::port(a); }
    fn _traits() where api::Address: Clone + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe + std::str::FromStr {}
};
const _: () = {
    use api::Answer as _;
    fn _shape(a: &api::Answer) { match a {
        api::Answer::Written { 0: _0 } => { let _: &Result<api::Outcome, api::Error> = _0; }
        api::Answer::Batched { 0: _0 } => { let _: &Result<api::BatchResult, api::Error> = _0; }
        api::Answer::Leased { 0: _0 } => { let _: &Result<api::LeaseId, api::Error> = _0; }
        api::Answer::LeaseEnded { 0: _0 } => { let _: &Result<(), api::Error> = _0; }
        api::Answer::Read { 0: _0 } => { let _: &Result<Option<api::Versioned>, api::Error> = _0; }
        api::Answer::View { 0: _0 } => { let _: &api::View = _0; }
        api::Answer::Viewed { 0: _0 } => { let _: &Result<api::View, api::Error> = _0; }
        api::Answer::Scanned { 0: _0 } => { let _: &Result<Box<api::Page>, api::Error> = _0; }
        api::Answer::Backup { 0: _0 } => { let _: &Result<api::BackupStream, api::Error> = _0; }
        api::Answer::Watched { 0: _0 } => { let _: &Result<api::Watched, api::Error> = _0; }
        api::Answer::Status { 0: _0 } => { let _: &Box<api::Status> = _0; }
        api::Answer::Snapshot { 0: _0 } => { let _: &Result<u64, api::Error> = _0; }
        api::Answer::Transferred { 0: _0 } => { let _: &Result<(), api::Error> = _0; }
        api::Answer::MembersChanged { 0: _0 } => { let _: &Result<u64, api::Error> = _0; }
        api::Answer::Recovered { 0: _0 } => { let _: &Result<api::Recovery, api::Error> = _0; }
        api::Answer::LinksRenewed {} => {}
        api::Answer::Stopped {} => {}
        api::Answer::Journal { 0: _0 } => { let _: &Result<Box<_>, api::Error> = _0; }
        api::Answer::Discovered {} => {}
        api::Answer::LookedUp { 0: _0 } => { let _: &Result<_, api::Error> = _0; }
        api::Answer::LeasesSpared { 0: _0 } => { let _: &bool = _0; }
        _ => {}
    } }
    fn _traits() where api::Answer: Clone + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Backup as _;
    fn _1(a: &api::Backup) { let _: api::View = <api::Backup>::view(a); }
    fn _2(a: &api::Backup) { let _: Option<std::time::Duration> = <api::Backup>::date(a); }
    fn _3(a: api::Backup, b: std::time::Duration) { let _: api::Backup = <api::Backup>::as_of(a, b); }
    fn _4(a: &api::Backup) { let _: u64 = <api::Backup>::revision(a); }
    fn _5(a: &api::Backup) { let _: api::ClusterId = <api::Backup>::cluster(a); }
    fn _6(a: &api::Backup) { let _: api::Position = <api::Backup>::position(a); }
    fn _traits() where api::Backup: Clone + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::BackupReader as _;
    fn _1(a: &mut api::BackupReader, b: &[u8]) { let _: Result<(), api::BadBackup> = <api::BackupReader>::push(a, b); }
    fn _2(a: api::BackupReader) { let _: Result<api::Backup, api::BadBackup> = <api::BackupReader>::finish(a); }
    fn _traits() where api::BackupReader: Clone + Default + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::BackupStream as _;
    fn _1(a: &mut api::BackupStream, b: std::time::Duration) { let _: () = <api::BackupStream>::set_date(a, b); }
    fn _2(a: &api::BackupStream) { let _: u64 = <api::BackupStream>::revision(a); }
    fn _traits() where api::BackupStream: Clone + Iterator + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::BadBackup as _;
    fn _shape(a: &api::BadBackup) { match a {
        api::BadBackup { at, why } => { let _: &u64 = at; let _: &String = why; }
    } }
    fn _traits() where api::BadBackup: Clone + Eq + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::BadPosition as _;
    fn _traits() where api::BadPosition: Clone + Eq + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Batch as _;
    fn _1(a: api::Batch) { let _: api::Batch = <api::Batch>::independent(a); }
    fn _2(a: &api::Batch) { let _: usize = <api::Batch>::len(a); }
    fn _3(a: &api::Batch) { let _: usize = <api::Batch>::size(a); }
    fn _4(a: &api::Batch) { let _: bool = <api::Batch>::is_empty(a); }
    fn _5(a: &api::Batch) { let _: bool = <api::Batch>::is_independent(a); }
    fn _traits() where api::Batch: Clone + Eq + From<Vec<api::Op>> + From<api::Op> + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::BatchResult as _;
    fn _shape(a: &api::BatchResult) { match a {
        api::BatchResult { revision, applied, results, .. } => { let _: &u64 = revision; let _: &bool = applied; let _: &Vec<api::OpResult> = results; }
    } }
    fn _traits() where api::BatchResult: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Cause as _;
    fn _shape(a: &api::Cause) { match a {
        api::Cause::Set {} => {}
        api::Cause::Added {} => {}
        api::Cause::Expiry {} => {}
        api::Cause::Deleted {} => {}
        api::Cause::Expired {} => {}
        _ => {}
    } }
    fn _traits() where api::Cause: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::CertificateStatus as _;
    fn _shape(a: &api::CertificateStatus) { match a {
        api::CertificateStatus { name, not_after, days_left } => { let _: &String = name; let _: &u64 = not_after; let _: &i64 = days_left; }
    } }
    fn _traits() where api::CertificateStatus: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::Serialize + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Certificates as _;
    fn _shape(a: &api::Certificates) { match a {
        api::Certificates { own, ca, peers } => { let _: &api::CertificateStatus = own; let _: &Vec<api::CertificateStatus> = ca; let _: &Vec<api::CertificateStatus> = peers; }
    } }
    fn _traits() where api::Certificates: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::Serialize + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Change as _;
    fn _shape(a: &api::Change) { match a {
        api::Change { key, value, revision } => { let _: &bytes::Bytes = key; let _: &Option<bytes::Bytes> = value; let _: &u64 = revision; }
    } }
    fn _traits() where api::Change: Clone + Eq + From<&'static api::Update> + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::ClientAccess as _;
    fn _shape(a: &api::ClientAccess) { match a {
        api::ClientAccess { name, prefix, read_only, .. } => { let _: &String = name; let _: &String = prefix; let _: &bool = read_only; }
    } }
    fn _2(a: &str) { let _: Result<api::ClientAccess, api::ConfigError> = <api::ClientAccess>::to_write(a); }
    fn _3(a: &str) { let _: Result<api::ClientAccess, api::ConfigError> = <api::ClientAccess>::to_read(a); }
    fn _4(a: api::ClientAccess, b: &str) { let _: api::ClientAccess = <api::ClientAccess>::prefix(a, b); }
    fn _traits() where api::ClientAccess: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe + std::str::FromStr {}
};
const _: () = {
    use api::ClientConfig as _;
    fn _shape(a: &api::ClientConfig) { match a {
        api::ClientConfig { name, nodes, tls, tls_files, tls_from, timeout, instance, .. } => { let _: &String = name; let _: &Vec<api::Address> = nodes; let _: &Option<api::Tls> = tls; let _: &Option<api::TlsFiles> = tls_files; let _: &Option<api::Secret> = tls_from; let _: &std::time::Duration = timeout; let _: &Option<String> = instance; }
    } }
    fn _2(a: &str) { let _: Result<api::ClientConfig, api::ConfigError> = <api::ClientConfig>::new(a); }
    fn _3(a: api::ClientConfig, b: &str, c: u16) { let _: Result<api::ClientConfig, api::ConfigError> = <api::ClientConfig>::node(a, b, c); }
    fn _4(a: api::ClientConfig, b: &str, c: &str, d: &str) { let _: api::ClientConfig = <api::ClientConfig>::tls(a, b, c, d); }
    fn _5(a: api::ClientConfig, b: &str, c: &str, d: &str) { let _: api::ClientConfig = <api::ClientConfig>::tls_files(a, b, c, d); }
    fn _6(a: api::ClientConfig, b: std::time::Duration) { let _: api::ClientConfig = <api::ClientConfig>::timeout(a, b); }
    fn _7(a: api::ClientConfig, b: &str) { let _: Result<api::ClientConfig, api::ConfigError> = <api::ClientConfig>::instance(a, b); }
    fn _8(a: &api::ClientConfig) { let _: Result<api::ClientSettings, api::ConfigError> = <api::ClientConfig>::validate(a); }
    fn _9(a: api::ClientConfig, b: &str) { let _: api::ClientConfig = <api::ClientConfig>::secret_file(a, b); }
    fn _10(a: api::ClientConfig, b: &str) { let _: api::ClientConfig = <api::ClientConfig>::secret(a, b); }
    fn _traits() where api::ClientConfig: Clone + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    fn _0() { let _: Result<api::ClientConfig, api::ConfigError> = <api::ClientConfig>::from_env(); }
    fn _1(a: api::ClientConfig, b: impl AsRef<std::path::Path>, c: impl AsRef<std::path::Path>, d: impl AsRef<std::path::Path>) { let _: Result<api::ClientConfig, api::ConfigError> = <api::ClientConfig>::tls_files_at(a, b, c, d); }
};
const _: () = {
    use api::ClientEngine as _;
    fn _1(a: api::ClientSettings, b: api::Seed) { let _: api::ClientEngine = <api::ClientEngine>::open(a, b); }
    fn _2(a: &mut api::ClientEngine, b: api::Instant) { let _: api::Turn<'_> = <api::ClientEngine>::turn(a, b); }
    fn _3(a: &api::ClientEngine) { let _: Option<api::Deadline> = <api::ClientEngine>::deadline(a); }
    fn _4(a: &api::ClientEngine) { let _: bool = <api::ClientEngine>::is_connected(a); }
    fn _5(a: &api::ClientEngine) { let _: api::Metrics = <api::ClientEngine>::metrics(a); }
    fn _traits() where api::ClientEngine: Clone + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "inspect")]
const _: () = {
    fn _0(a: &api::ClientEngine) { let _: Option<api::LeaseId> = <api::ClientEngine>::session(a); }
    fn _1(a: &mut api::ClientEngine, b: u16) { let _: () = <api::ClientEngine>::fix_jitter(a, b); }
};
const _: () = {
    use api::ClientSettings as _;
    fn _1(a: &api::ClientSettings) { let _: &api::NodeId = <api::ClientSettings>::name(a); }
    fn _traits() where api::ClientSettings: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "inspect")]
const _: () = { fn _0(a: &mut api::ClientSettings, b: std::time::Duration) { let _: () = <api::ClientSettings>::set_session_ttl(a, b); } };
const _: () = {
    use api::CloseReason as _;
    fn _shape(a: &api::CloseReason) { match a {
        api::CloseReason::WrongPeer { wanted, found } => { let _: &api::NodeId = wanted; let _: &String = found; }
        api::CloseReason::HelloMismatch { claimed } => { let _: &api::NodeId = claimed; }
        api::CloseReason::NotANode {} => {}
        api::CloseReason::NotServing {} => {}
        api::CloseReason::NoInstances {} => {}
        api::CloseReason::ManyClients { limit } => { let _: &usize = limit; }
        api::CloseReason::OwnName {} => {}
        api::CloseReason::NotAMember {} => {}
        api::CloseReason::ClusterName { theirs } => { let _: &String = theirs; }
        api::CloseReason::OtherCluster { theirs, ours } => { let _: &api::ClusterId = theirs; let _: &api::ClusterId = ours; }
        api::CloseReason::MembersDisagree {} => {}
        api::CloseReason::Unfounded {} => {}
        api::CloseReason::OtherStorage { on_disk } => { let _: &bool = on_disk; }
        api::CloseReason::NameInUse { holder } => { let _: &api::Incarnation = holder; }
        api::CloseReason::Version { theirs } => { let _: &(u16, u16) = theirs; }
        api::CloseReason::Superseded {} => {}
        api::CloseReason::Removed {} => {}
        api::CloseReason::Replaced {} => {}
        api::CloseReason::Renewed {} => {}
        api::CloseReason::FrameTooLarge { size, limit } => { let _: &usize = size; let _: &usize = limit; }
        api::CloseReason::Malformed {} => {}
        api::CloseReason::OutOfPlace {} => {}
        api::CloseReason::Crowded { limit } => { let _: &usize = limit; }
        api::CloseReason::CrowdedByOne { limit } => { let _: &usize = limit; }
        api::CloseReason::WentBack { acknowledged } => { let _: &api::Index = acknowledged; }
        api::CloseReason::Silent {} => {}
        api::CloseReason::NotReading {} => {}
        api::CloseReason::Starting {} => {}
        api::CloseReason::Stopping {} => {}
        api::CloseReason::Goodbye { 0: _0 } => { let _: &String = _0; }
        api::CloseReason::Broken { 0: _0 } => { let _: &String = _0; }
        _ => {}
    } }
    fn _traits() where api::CloseReason: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::error::Error + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::ClusterId as _;
    fn _shape(a: &api::ClusterId) { match a {
        api::ClusterId { 0: _0 } => { let _: &u128 = _0; }
    } }
    fn _traits() where api::ClusterId: Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Command as _;
    fn _shape(a: &api::Command) { match a {
        api::Command::Set { key, value } => { let _: &bytes::Bytes = key; let _: &bytes::Bytes = value; }
        api::Command::Delete { key } => { let _: &bytes::Bytes = key; }
        api::Command::CompareAndSet { key, expect, value } => { let _: &bytes::Bytes = key; let _: &api::Expect = expect; let _: &bytes::Bytes = value; }
        _ => {}
    } }
    fn _2(a: impl api::IntoBytes, b: impl api::IntoBytes) { let _: api::Command = <api::Command>::set(a, b); }
    fn _3(a: impl api::IntoBytes) { let _: api::Command = <api::Command>::delete(a); }
    fn _4(a: impl api::IntoBytes, b: api::Expect, c: impl api::IntoBytes) { let _: api::Command = <api::Command>::compare_and_set(a, b, c); }
    fn _5(a: &api::Command) { let _: &bytes::Bytes = <api::Command>::key(a); }
    fn _6(a: &api::Command) { let _: usize = <api::Command>::payload(a); }
    fn _traits() where api::Command: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Config as _;
    fn _shape(a: &api::Config) { match a {
        api::Config { node_id, host, port, advertise, join, peers, discovery, alone, tls_from, tls, tls_files, cluster, election_timeout, heartbeat, max_clock_drift, proposal_timeout, rpc_timeout, founding_grace, leader_priority, persistence, control, monitor, redis, clients, hold_level, record, limits, .. } => { let _: &api::NodeId = node_id; let _: &String = host; let _: &u16 = port; let _: &Option<api::Address> = advertise; let _: &bool = join; let _: &Vec<api::Peer> = peers; let _: &Option<api::Discovery> = discovery; let _: &bool = alone; let _: &Option<api::Secret> = tls_from; let _: &Option<api::Tls> = tls; let _: &Option<api::TlsFiles> = tls_files; let _: &String = cluster; let _: &std::time::Duration = election_timeout; let _: &std::time::Duration = heartbeat; let _: &Option<u32> = max_clock_drift; let _: &std::time::Duration = proposal_timeout; let _: &std::time::Duration = rpc_timeout; let _: &std::time::Duration = founding_grace; let _: &u8 = leader_priority; let _: &Option<api::Persistence> = persistence; let _: &Option<String> = control; let _: &Option<api::Address> = monitor; let _: &Option<api::Redis> = redis; let _: &Vec<api::ClientAccess> = clients; let _: &bool = hold_level; let _: &Option<String> = record; let _: &api::Limits = limits; }
    } }
    fn _2(a: api::Config) { let _: api::Config = <api::Config>::alone(a); }
    fn _3(a: &str) { let _: Result<api::Config, api::ConfigError> = <api::Config>::discover(a); }
    fn _4(a: api::Config, b: &str) { let _: api::Config = <api::Config>::zone(a, b); }
    fn _5(a: api::Config) { let _: api::Config = <api::Config>::temporary(a); }
    fn _6(a: api::Config, b: impl IntoIterator<Item = (impl AsRef<str>, impl AsRef<str>)>) { let _: Result<api::Config, api::ConfigError> = <api::Config>::members(a, b); }
    fn _7(a: impl IntoIterator<Item = (impl AsRef<str>, impl AsRef<str>)>) { let _: Result<api::Config, api::ConfigError> = <api::Config>::from_variables(a); }
    fn _8(a: api::Config, b: &str) { let _: api::Config = <api::Config>::secret_file(a, b); }
    fn _9(a: api::Config, b: &str) { let _: api::Config = <api::Config>::secret(a, b); }
    fn _10(a: &str) { let _: Result<api::Config, api::ConfigError> = <api::Config>::new(a); }
    fn _11(a: api::Config, b: &str) { let _: api::Config = <api::Config>::persist(a, b); }
    fn _12(a: api::Config, b: &str) { let _: api::Config = <api::Config>::persist_by_default(a, b); }
    fn _13(a: api::Config, b: &str) { let _: api::Config = <api::Config>::control(a, b); }
    fn _14(a: api::Config, b: &str) { let _: api::Config = <api::Config>::record(a, b); }
    fn _15(a: api::Config) { let _: api::Config = <api::Config>::join(a); }
    fn _16(a: api::Config, b: &str, c: u16) { let _: api::Config = <api::Config>::listen(a, b, c); }
    fn _17(a: api::Config, b: &str, c: &str, d: u16) { let _: Result<api::Config, api::ConfigError> = <api::Config>::peer(a, b, c, d); }
    fn _18(a: api::Config, b: &str, c: &str, d: &str) { let _: api::Config = <api::Config>::tls(a, b, c, d); }
    fn _19(a: api::Config, b: &str, c: &str, d: &str) { let _: api::Config = <api::Config>::tls_files(a, b, c, d); }
    fn _20(a: api::Config, b: api::ClientAccess) { let _: api::Config = <api::Config>::allow(a, b); }
    fn _21(a: &api::Config) { let _: Result<api::Settings, api::ConfigError> = <api::Config>::validate(a); }
    fn _traits() where api::Config: Clone + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    fn _0() { let _: Result<api::Config, api::ConfigError> = <api::Config>::from_env(); }
    fn _1(a: api::Config, b: impl AsRef<std::path::Path>) { let _: Result<api::Config, api::ConfigError> = <api::Config>::persist_at(a, b); }
    fn _2(a: api::Config, b: impl AsRef<std::path::Path>) { let _: Result<api::Config, api::ConfigError> = <api::Config>::secret_file_at(a, b); }
    fn _3(a: api::Config, b: impl AsRef<std::path::Path>) { let _: Result<api::Config, api::ConfigError> = <api::Config>::control_at(a, b); }
    fn _4(a: api::Config, b: impl AsRef<std::path::Path>) { let _: Result<api::Config, api::ConfigError> = <api::Config>::record_at(a, b); }
    fn _5(a: api::Config, b: impl AsRef<std::path::Path>, c: impl AsRef<std::path::Path>, d: impl AsRef<std::path::Path>) { let _: Result<api::Config, api::ConfigError> = <api::Config>::tls_files_at(a, b, c, d); }
};
const _: () = {
    use api::ConfigError as _;
    fn _shape(a: &api::ConfigError) { match a {
        api::ConfigError::BadNodeId { given } => { let _: &String = given; }
        api::ConfigError::BadAddress { given, why } => { let _: &String = given; let _: &&'static str = why; }
        api::ConfigError::PeerIsSelf { id } => { let _: &api::NodeId = id; }
        api::ConfigError::DuplicatePeer { id } => { let _: &api::NodeId = id; }
        api::ConfigError::TooManyMembers { given, limit } => { let _: &usize = given; let _: &usize = limit; }
        api::ConfigError::BadDrift { given } => { let _: &u32 = given; }
        api::ConfigError::BadTiming { option, given, must } => { let _: &&'static str = option; let _: &std::time::Duration = given; let _: &&'static str = must; }
        api::ConfigError::BadLimit { limit, given, must } => { let _: &&'static str = limit; let _: &usize = given; let _: &&'static str = must; }
        api::ConfigError::NobodyToJoin {} => {}
        api::ConfigError::NoNodes {} => {}
        api::ConfigError::BadClientName { given } => { let _: &String = given; }
        api::ConfigError::BadClusterName { limit } => { let _: &usize = limit; }
        api::ConfigError::OpenRedis { address } => { let _: &api::Address = address; }
        api::ConfigError::BadTls { part, why } => { let _: &&'static str = part; let _: &String = why; }
        api::ConfigError::BadInstance { given } => { let _: &String = given; }
        api::ConfigError::BadRedisFile { path, why } => { let _: &String = path; let _: &String = why; }
        api::ConfigError::NotListed { id, .. } => { let _: &api::NodeId = id; }
        api::ConfigError::BadPath { given, .. } => { let _: &String = given; }
        api::ConfigError::BadDiscovery { why, .. } => { let _: &&'static str = why; }
        api::ConfigError::BadSecret { why } => { let _: &String = why; }
        api::ConfigError::BadVariable { name, why } => { let _: &String = name; let _: &String = why; }
        api::ConfigError::EmptyRedisPassword {} => {}
        api::ConfigError::NoTls12 {} => {}
        _ => {}
    } }
    fn _traits() where api::ConfigError: Clone + Eq + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::ConnId as _;
    fn _shape(a: &api::ConnId) { match a {
        api::ConnId { 0: _0 } => { let _: &u64 = _0; }
    } }
    fn _traits() where api::ConnId: Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Damage as _;
    fn _shape(a: &api::Damage) { match a {
        api::Damage { file, at, what } => { let _: &api::FileName = file; let _: &u64 = at; let _: &String = what; }
    } }
    fn _traits() where api::Damage: Clone + Eq + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Deadline as _;
    fn _shape(a: &api::Deadline) { match a {
        api::Deadline { at, why } => { let _: &api::Instant = at; let _: &api::Timer = why; }
    } }
    fn _traits() where api::Deadline: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::DialError as _;
    fn _shape(a: &api::DialError) { match a {
        api::DialError::Refused {} => {}
        api::DialError::Silent {} => {}
        api::DialError::Unresolved { 0: _0 } => { let _: &String = _0; }
        api::DialError::Tls { 0: _0 } => { let _: &String = _0; }
        api::DialError::Other { 0: _0 } => { let _: &String = _0; }
        _ => {}
    } }
    fn _traits() where api::DialError: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::error::Error + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::DialId as _;
    fn _shape(a: &api::DialId) { match a {
        api::DialId { 0: _0 } => { let _: &u64 = _0; }
    } }
    fn _traits() where api::DialId: Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Discovery as _;
    fn _shape(a: &api::Discovery) { match a {
        api::Discovery { names, voters, replace_after, zone, host_name, machine, temporary, handover, stop_grace, .. } => { let _: &Vec<api::Address> = names; let _: &usize = voters; let _: &std::time::Duration = replace_after; let _: &Option<String> = zone; let _: &Option<String> = host_name; let _: &Option<String> = machine; let _: &bool = temporary; let _: &std::time::Duration = handover; let _: &Option<std::time::Duration> = stop_grace; }
    } }
    fn _2() { let _: &'static str = <api::Discovery>::DRAWN_ID; }
    fn _3(a: &str) { let _: Result<api::Discovery, api::ConfigError> = <api::Discovery>::at(a); }
    fn _traits() where api::Discovery: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::DiscoveryStatus as _;
    fn _shape(a: &api::DiscoveryStatus) { match a {
        api::DiscoveryStatus { addresses, decisions, obstacles, voters, other_cluster, .. } => { let _: &Vec<String> = addresses; let _: &Vec<String> = decisions; let _: &Vec<String> = obstacles; let _: &usize = voters; let _: &Option<String> = other_cluster; }
    } }
    fn _traits() where api::DiscoveryStatus: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::Serialize + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::DiskDone as _;
    fn _shape(a: &api::DiskDone) { match a {
        api::DiskDone::Done {} => {}
        api::DiskDone::Listed { 0: _0 } => { let _: &Vec<(api::FileName, u64)> = _0; }
        api::DiskDone::Read { 0: _0 } => { let _: &bytes::Bytes = _0; }
    } }
    fn _traits() where api::DiskDone: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::DiskError as _;
    fn _shape(a: &api::DiskError) { match a {
        api::DiskError::Full {} => {}
        api::DiskError::TooManyOpen {} => {}
        api::DiskError::Missing {} => {}
        api::DiskError::Failed { 0: _0 } => { let _: &String = _0; }
        _ => {}
    } }
    fn _traits() where api::DiskError: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::error::Error + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::DiskOp as _;
    fn _shape(a: &api::DiskOp) { match a {
        api::DiskOp::List {} => {}
        api::DiskOp::Create { file, size } => { let _: &api::FileName = file; let _: &u64 = size; }
        api::DiskOp::Write { file, at, parts } => { let _: &api::FileName = file; let _: &u64 = at; let _: &Vec<bytes::Bytes> = parts; }
        api::DiskOp::Sync { file } => { let _: &api::FileName = file; }
        api::DiskOp::Read { file, at, len } => { let _: &api::FileName = file; let _: &u64 = at; let _: &usize = len; }
        api::DiskOp::Remove { file } => { let _: &api::FileName = file; }
        api::DiskOp::SetAside { file, under } => { let _: &api::FileName = file; let _: &u64 = under; }
    } }
    fn _traits() where api::DiskOp: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Doubt as _;
    fn _shape(a: &api::Doubt) { match a {
        api::Doubt::Deadline { why } => { let _: &String = why; }
        api::Doubt::Stopped {} => {}
        api::Doubt::Halted { 0: _0 } => { let _: &api::Fault = _0; }
        api::Doubt::SessionEnded {} => {}
        api::Doubt::RetryRefused { why } => { let _: &String = why; }
        api::Doubt::GoesOnAlone {} => {}
        api::Doubt::MayStillLead { node } => { let _: &api::NodeId = node; }
        _ => {}
    } }
    fn _traits() where api::Doubt: Clone + Eq + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Effect as _;
    fn _shape(a: &api::Effect) { match a {
        api::Effect::Dial { dial, peer, address, within } => { let _: &api::DialId = dial; let _: &api::NodeId = peer; let _: &api::Address = address; let _: &std::time::Duration = within; }
        api::Effect::Send { conn, bytes } => { let _: &api::ConnId = conn; let _: &bytes::Bytes = bytes; }
        api::Effect::Close { conn, why } => { let _: &api::ConnId = conn; let _: &api::CloseReason = why; }
        api::Effect::Disk { op, what } => { let _: &api::OpId = op; let _: &api::DiskOp = what; }
        api::Effect::Answer { ticket, answer } => { let _: &api::Ticket = ticket; let _: &api::Answer = answer; }
        api::Effect::Lease { handle, valid_until } => { let _: &u64 = handle; let _: &Option<api::Instant> = valid_until; }
        api::Effect::Event { 0: _0 } => { let _: &api::Event = _0; }
        api::Effect::Halt { fault } => { let _: &api::Fault = fault; }
        _ => {}
    } }
    fn _traits() where api::Effect: Clone + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = { use api::Effects as _; };
const _: () = {
    use api::Engine as _;
    fn _1(a: api::Settings, b: api::Seed) { let _: api::Engine = <api::Engine>::open(a, b); }
    fn _2(a: &mut api::Engine, b: api::Instant) { let _: api::Turn<'_> = <api::Engine>::turn(a, b); }
    fn _3(a: &api::Engine) { let _: Option<api::Deadline> = <api::Engine>::deadline(a); }
    fn _4(a: &api::Engine) { let _: Option<&api::NodeId> = <api::Engine>::leader(a); }
    fn _5(a: &api::Engine) { let _: bool = <api::Engine>::is_leader(a); }
    fn _6(a: &api::Engine) { let _: bool = <api::Engine>::is_member(a); }
    fn _7(a: &api::Engine) { let _: bool = <api::Engine>::is_ready(a); }
    fn _8(a: &api::Engine) { let _: api::Status = <api::Engine>::status(a); }
    fn _9(a: &api::Engine) { let _: api::Metrics = <api::Engine>::metrics(a); }
    fn _traits() where api::Engine: Clone + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "inspect")]
const _: () = {
    fn _0(a: api::Settings, b: api::Seed, c: u16) { let _: api::Engine = <api::Engine>::open_with_fixed_jitter(a, b, c); }
    fn _1(a: &api::Engine, b: api::Instant) { let _: bool = <api::Engine>::may_time_out(a, b); }
    fn _2(a: &mut api::Engine, b: api::Instant) { let _: () = <api::Engine>::time_out(a, b); }
    fn _3(a: &api::Engine) { let _: Option<&api::Recovery> = <api::Engine>::salvaged(a); }
    fn _4(a: &api::Engine) { let _: api::inspect::Vitals = <api::Engine>::vitals(a); }
    fn _5(a: &api::Engine) { let _: Option<&api::NodeId> = <api::Engine>::vote(a); }
    fn _6(a: &api::Engine) { let _: u16 = <api::Engine>::level(a); }
    fn _7(a: &api::Engine) { let _: Option<api::inspect::Members> = <api::Engine>::members(a); }
    fn _8(a: &api::Engine) { let _: api::EntryId = <api::Engine>::members_at(a); }
    fn _9(a: &api::Engine) { let _: u128 = <api::Engine>::state_hash(a); }
    fn _10(a: &api::Engine) { let _: Option<(api::Index, u128)> = <api::Engine>::served_copy(a); }
    fn _11(a: &api::Engine) { let _: (&[api::Record], u64) = <api::Engine>::journal(a); }
    fn _12(a: &api::Engine) { let _: u64 = <api::Engine>::journal_durable(a); }
    fn _13(a: &api::Engine) { let _: Option<&[api::Record]> = <api::Engine>::found(a); }
    fn _14(a: &api::Engine) { let _ = <api::Engine>::beliefs(a); }
    fn _15(a: &api::Engine) { let _ = <api::Engine>::told(a); }
    fn _16(a: &api::Engine) { let _ = <api::Engine>::sent(a); }
    fn _17(a: &api::Engine) { let _: Vec<u64> = <api::Engine>::leases(a); }
    fn _18(a: &api::Engine) { let _: api::inspect::Burden = <api::Engine>::burden(a); }
};
const _: () = {
    use api::EntryId as _;
    fn _shape(a: &api::EntryId) { match a {
        api::EntryId { index, term } => { let _: &api::Index = index; let _: &api::Term = term; }
    } }
    fn _traits() where api::EntryId: Clone + Copy + Default + Eq + PartialEq + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Error as _;
    fn _shape(a: &api::Error) { match a {
        api::Error::Refused { 0: _0 } => { let _: &api::Refusal = _0; }
        api::Error::Unknown { 0: _0 } => { let _: &api::Doubt = _0; }
    } }
    fn _2(a: &api::Error) { let _: bool = <api::Error>::is_retryable(a); }
    fn _traits() where api::Error: Clone + Eq + From<api::Refusal> + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Event as _;
    fn _shape(a: &api::Event) { match a {
        api::Event::Change { 0: _0 } => { let _: &api::Change = _0; }
        api::Event::Leader { leader, term } => { let _: &Option<api::NodeId> = leader; let _: &api::Term = term; }
        api::Event::LinkUp { peer } => { let _: &api::NodeId = peer; }
        api::Event::LinkDown { peer, why } => { let _: &api::identity::Identity = peer; let _: &api::CloseReason = why; }
        api::Event::Unreachable { peer, why } => { let _: &api::NodeId = peer; let _: &api::DialError = why; }
        api::Event::Resync { revision } => { let _: &u64 = revision; }
        api::Event::Rotten { 0: _0 } => { let _: &api::Damage = _0; }
        api::Event::Damaged { 0: _0 } => { let _: &api::Damage = _0; }
        api::Event::PeerDamaged { peer } => { let _: &api::NodeId = peer; }
        api::Event::DiskFull { node, is_full } => { let _: &api::NodeId = node; let _: &bool = is_full; }
        api::Event::BegunAnew { set_aside, under } => { let _: &usize = set_aside; let _: &u64 = under; }
        api::Event::CertsRenewed {} => {}
        api::Event::CertsRefused { why } => { let _: &String = why; }
        api::Event::CertExpires { whose, days_left } => { let _: &String = whose; let _: &i64 = days_left; }
        api::Event::Admitted {} => {}
        api::Event::Removed {} => {}
        api::Event::NotAdmitted { why } => { let _: &String = why; }
        api::Event::QuotaRaised { used, default, quota, .. } => { let _: &usize = used; let _: &usize = default; let _: &usize = quota; }
        api::Event::Decision { what, .. } => { let _: &String = what; }
        api::Event::Obstacle { why, .. } => { let _: &String = why; }
        _ => {}
    } }
    fn _traits() where api::Event: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Expect as _;
    fn _shape(a: &api::Expect) { match a {
        api::Expect::Absent {} => {}
        api::Expect::Value { 0: _0 } => { let _: &bytes::Bytes = _0; }
        api::Expect::Revision { 0: _0 } => { let _: &u64 = _0; }
    } }
    fn _2(a: impl api::IntoBytes) { let _: api::Expect = <api::Expect>::value(a); }
    fn _traits() where api::Expect: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Expiry as _;
    fn _shape(a: &api::Expiry) { match a {
        api::Expiry::Never {} => {}
        api::Expiry::Keep {} => {}
        api::Expiry::After { 0: _0 } => { let _: &std::time::Duration = _0; }
        api::Expiry::Lease { 0: _0 } => { let _: &api::LeaseId = _0; }
        _ => {}
    } }
    fn _traits() where api::Expiry: Clone + Copy + Default + Eq + From<api::LeaseId> + From<std::time::Duration> + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Explanation as _;
    fn _shape(a: &api::Explanation) { match a {
        api::Explanation { findings, .. } => { let _: &Vec<api::Finding> = findings; }
    } }
    fn _traits() where api::Explanation: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Fault as _;
    fn _shape(a: &api::Fault) { match a {
        api::Fault::Diverged { at } => { let _: &api::Index = at; }
        api::Fault::NoAgreement { at } => { let _: &api::Index = at; }
        api::Fault::CommittedOverwritten { at } => { let _: &api::Index = at; }
        api::Fault::Unreadable { at } => { let _: &api::Index = at; }
        api::Fault::Storage { 0: _0 } => { let _: &api::StorageFault = _0; }
        api::Fault::Superseded {} => {}
        api::Fault::Corrupted { at } => { let _: &api::Index = at; }
        _ => {}
    } }
    fn _traits() where api::Fault: Clone + Eq + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::FileName as _;
    fn _shape(a: &api::FileName) { match a {
        api::FileName::Superblock {} => {}
        api::FileName::Segment { 0: _0 } => { let _: &u64 = _0; }
        api::FileName::Snapshot { 0: _0 } => { let _: &u64 = _0; }
    } }
    fn _2(a: &str) { let _: Option<api::FileName> = <api::FileName>::parse(a); }
    fn _traits() where api::FileName: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Finding as _;
    fn _shape(a: &api::Finding) { match a {
        api::Finding::NothingKnown {} => {}
        api::Finding::Apart { clusters } => { let _: &Vec<(api::ClusterId, Vec<api::NodeId>)> = clusters; }
        api::Finding::SameName { node, incarnations } => { let _: &api::NodeId = node; let _: &Vec<api::Incarnation> = incarnations; }
        api::Finding::TwoLeaders { term, leaders } => { let _: &api::Term = term; let _: &Vec<api::NodeId> = leaders; }
        api::Finding::Diverged { at, states } => { let _: &api::Index = at; let _: &Vec<Vec<api::NodeId>> = states; }
        api::Finding::Led { leader, term } => { let _: &api::NodeId = leader; let _: &api::Term = term; }
        api::Finding::NoLeader {} => {}
        api::Finding::Fine { says } => { let _: &Vec<api::NodeId> = says; }
        api::Finding::Overtaken { node, term, latest } => { let _: &api::NodeId = node; let _: &api::Term = term; let _: &api::Term = latest; }
        api::Finding::FollowsFormer { node, leader, term } => { let _: &api::NodeId = node; let _: &api::NodeId = leader; let _: &api::Term = term; }
        api::Finding::Leaderless { nodes } => { let _: &Vec<api::NodeId> = nodes; }
        api::Finding::Reach { node, reached, members, needed, absent } => { let _: &api::NodeId = node; let _: &usize = reached; let _: &usize = members; let _: &usize = needed; let _: &Vec<(api::NodeId, String)> = absent; }
        api::Finding::NoMajority { up, members, needed, could_return } => { let _: &usize = up; let _: &usize = members; let _: &usize = needed; let _: &Vec<api::NodeId> = could_return; }
        api::Finding::Split { up, members, most } => { let _: &usize = up; let _: &usize = members; let _: &usize = most; }
        api::Finding::Electable { nodes } => { let _: &Vec<api::NodeId> = nodes; }
        api::Finding::Stand { nodes, role, term } => { let _: &Vec<api::NodeId> = nodes; let _: &api::RoleName = role; let _: &api::Term = term; }
        api::Finding::Unheard { node, by } => { let _: &api::NodeId = node; let _: &Vec<(api::NodeId, String, Option<std::time::Duration>)> = by; }
        api::Finding::OneWay { deaf, unheard, trouble } => { let _: &api::NodeId = deaf; let _: &api::NodeId = unheard; let _: &String = trouble; }
        api::Finding::Silent { leader, node, span } => { let _: &api::NodeId = leader; let _: &api::NodeId = node; let _: &std::time::Duration = span; }
        api::Finding::Standing { node, standing } => { let _: &api::NodeId = node; let _: &api::Standing = standing; }
        api::Finding::Trouble { node, trouble } => { let _: &api::NodeId = node; let _: &String = trouble; }
        api::Finding::AnotherLife { node, incarnation, seat } => { let _: &api::NodeId = node; let _: &api::Incarnation = incarnation; let _: &api::Incarnation = seat; }
        api::Finding::PutBack { node } => { let _: &api::NodeId = node; }
        api::Finding::FullDisk { node } => { let _: &api::NodeId = node; }
        api::Finding::EmptySeat { node } => { let _: &api::NodeId = node; }
        api::Finding::Stranger { node } => { let _: &api::NodeId = node; }
        api::Finding::Lags { node, last, committed } => { let _: &api::NodeId = node; let _: &api::Index = last; let _: &api::Index = committed; }
        api::Finding::Applies { node, applied, committed } => { let _: &api::NodeId = node; let _: &api::Index = applied; let _: &api::Index = committed; }
        api::Finding::Uncommitted { leader, committed, last } => { let _: &api::NodeId = leader; let _: &api::Index = committed; let _: &api::Index = last; }
        api::Finding::SlowVoters { node, voters, took, election_timeout, .. } => { let _: &api::NodeId = node; let _: &Vec<api::NodeId> = voters; let _: &std::time::Duration = took; let _: &std::time::Duration = election_timeout; }
        api::Finding::NearQuota { node, used, quota, .. } => { let _: &api::NodeId = node; let _: &usize = used; let _: &usize = quota; }
        api::Finding::OtherCluster { node, why, .. } => { let _: &api::NodeId = node; let _: &String = why; }
        api::Finding::TooFewVoters { voters, wanted, .. } => { let _: &usize = voters; let _: &usize = wanted; }
        api::Finding::MajorityInZone { zone, nodes, voters, .. } => { let _: &String = zone; let _: &Vec<api::NodeId> = nodes; let _: &usize = voters; }
        api::Finding::DiscoveryObstacle { node, why, .. } => { let _: &api::NodeId = node; let _: &String = why; }
        _ => {}
    } }
    fn _traits() where api::Finding: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Hindrance as _;
    fn _shape(a: &api::Hindrance) { match a {
        api::Hindrance::NotAMember { node } => { let _: &api::NodeId = node; }
        api::Hindrance::NotInItsSeat { node } => { let _: &api::NodeId = node; }
        api::Hindrance::NotLinked { leader, node } => { let _: &api::NodeId = leader; let _: &api::NodeId = node; }
        api::Hindrance::NotCaughtUp { leader, node } => { let _: &api::NodeId = leader; let _: &api::NodeId = node; }
        api::Hindrance::UnderWay { to } => { let _: &Option<api::NodeId> = to; }
        api::Hindrance::NobodyElse { leader } => { let _: &api::NodeId = leader; }
        _ => {}
    } }
    fn _traits() where api::Hindrance: Clone + Eq + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Incarnation as _;
    fn _shape(a: &api::Incarnation) { match a {
        api::Incarnation { 0: _0 } => { let _: &u128 = _0; }
    } }
    fn _traits() where api::Incarnation: Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Index as _;
    fn _shape(a: &api::Index) { match a {
        api::Index { 0: _0 } => { let _: &u64 = _0; }
    } }
    fn _traits() where api::Index: Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Input as _;
    fn _shape(a: &api::Input) { match a {
        api::Input::Opened { conn, who, origin } => { let _: &api::ConnId = conn; let _: &api::identity::Identity = who; let _: &api::Origin = origin; }
        api::Input::DialFailed { dial, why } => { let _: &api::DialId = dial; let _: &api::DialError = why; }
        api::Input::Received { conn, bytes } => { let _: &api::ConnId = conn; let _: &bytes::Bytes = bytes; }
        api::Input::Drained { conn, bytes } => { let _: &api::ConnId = conn; let _: &usize = bytes; }
        api::Input::Closed { conn, why } => { let _: &api::ConnId = conn; let _: &api::CloseReason = why; }
        api::Input::Ask { ticket, request, budget } => { let _: &api::Ticket = ticket; let _: &api::Request = request; let _: &std::time::Duration = budget; }
        api::Input::Disk { op, result } => { let _: &api::OpId = op; let _: &Result<api::DiskDone, api::DiskError> = result; }
        api::Input::Listen { changes } => { let _: &bool = changes; }
        api::Input::Dropped { ticket } => { let _: &api::Ticket = ticket; }
        api::Input::Memory { 0: _0 } => { let _: &api::MemoryUsage = _0; }
        api::Input::Volume { 0: _0 } => { let _: &u64 = _0; }
        api::Input::Date { 0: _0 } => { let _: &std::time::Duration = _0; }
        api::Input::Secrets { 0: _0 } => { let _: &Vec<String> = _0; }
        _ => {}
    } }
    fn _traits() where api::Input: Clone + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Instant as _;
    fn _1() { let _: api::Instant = <api::Instant>::ZERO; }
    fn _2(a: u64) { let _: api::Instant = <api::Instant>::from_nanos(a); }
    fn _3(a: api::Instant) { let _: u64 = <api::Instant>::as_nanos(a); }
    fn _4(a: api::Instant, b: api::Instant) { let _: std::time::Duration = <api::Instant>::since(a, b); }
    fn _traits() where api::Instant: Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::ops::Add<std::time::Duration> + std::ops::Sub<std::time::Duration> + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::IntoBytes as _;
    fn _1<S: api::IntoBytes>(a: S) { let _: bytes::Bytes = <S as api::IntoBytes>::into_bytes(a); }
    struct Own<S>(S); impl<S: api::IntoBytes> api::IntoBytes for Own<S> {
        fn into_bytes(self: Self) -> bytes::Bytes { unreachable!() }
    }
};
const _: () = {
    use api::KeyRange as _;
    fn _1() { let _: api::KeyRange = <api::KeyRange>::all(); }
    fn _2(a: impl api::IntoBytes) { let _: api::KeyRange = <api::KeyRange>::one(a); }
    fn _3(a: impl api::IntoBytes) { let _: api::KeyRange = <api::KeyRange>::prefix(a); }
    fn _4(a: impl api::IntoBytes, b: impl api::IntoBytes) { let _: api::KeyRange = <api::KeyRange>::between(a, b); }
    fn _5(a: &api::KeyRange) { let _: &bytes::Bytes = <api::KeyRange>::start(a); }
    fn _6(a: &api::KeyRange) { let _: Option<&bytes::Bytes> = <api::KeyRange>::end(a); }
    fn _7(a: &api::KeyRange, b: &[u8]) { let _: bool = <api::KeyRange>::contains(a, b); }
    fn _8(a: &api::KeyRange) { let _: bool = <api::KeyRange>::is_reversed(a); }
    fn _traits() where api::KeyRange: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::LeaseId as _;
    fn _shape(a: &api::LeaseId) { match a {
        api::LeaseId { 0: _0 } => { let _: &u64 = _0; }
    } }
    fn _traits() where api::LeaseId: Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Limits as _;
    fn _shape(a: &api::Limits) { match a {
        api::Limits { max_key, max_value, max_writes, max_write_bytes, max_reads, max_uncommitted, log_bytes, append_window, send_buffer, max_strangers, max_connections, max_per_identity, max_watchers, history_bytes, max_clients, flight_bytes, memory_bytes, state_bytes, buffer_bytes, max_operations, .. } => { let _: &usize = max_key; let _: &usize = max_value; let _: &usize = max_writes; let _: &usize = max_write_bytes; let _: &usize = max_reads; let _: &usize = max_uncommitted; let _: &usize = log_bytes; let _: &usize = append_window; let _: &usize = send_buffer; let _: &usize = max_strangers; let _: &usize = max_connections; let _: &usize = max_per_identity; let _: &usize = max_watchers; let _: &usize = history_bytes; let _: &usize = max_clients; let _: &usize = flight_bytes; let _: &Option<usize> = memory_bytes; let _: &Option<usize> = state_bytes; let _: &usize = buffer_bytes; let _: &usize = max_operations; }
    } }
    fn _traits() where api::Limits: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::MAX_CLUSTER_NAME as _;
    const _: usize = api::MAX_CLUSTER_NAME;
};
const _: () = {
    use api::MAX_MEMBERS as _;
    const _: usize = api::MAX_MEMBERS;
};
const _: () = {
    use api::MAX_OPERATIONS as _;
    const _: usize = api::MAX_OPERATIONS;
};
const _: () = {
    use api::Member as _;
    fn _shape(a: &api::Member) { match a {
        api::Member { node, address } => { let _: &api::NodeId = node; let _: &Option<api::Address> = address; }
    } }
    fn _traits() where api::Member: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe + std::str::FromStr {}
};
const _: () = {
    use api::MemberChange as _;
    fn _shape(a: &api::MemberChange) { match a {
        api::MemberChange::Reconfigure { members } => { let _: &Vec<api::Member> = members; }
        api::MemberChange::AddLearner { member } => { let _: &api::Member = member; }
        api::MemberChange::Promote { node } => { let _: &api::NodeId = node; }
        api::MemberChange::Remove { node } => { let _: &api::NodeId = node; }
        api::MemberChange::UpdateAddress { node, address } => { let _: &api::NodeId = node; let _: &api::Address = address; }
        _ => {}
    } }
    fn _traits() where api::MemberChange: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::MemberStatus as _;
    fn _shape(a: &api::MemberStatus) { match a {
        api::MemberStatus { node_id, part, address, seat, linked, trouble, disk_full, quota_bytes, matched, heard, version, lag, snapshot_bytes, zone, host_name, machine, secrets, .. } => { let _: &api::NodeId = node_id; let _: &api::Part = part; let _: &String = address; let _: &Option<api::Incarnation> = seat; let _: &bool = linked; let _: &Option<String> = trouble; let _: &bool = disk_full; let _: &Option<usize> = quota_bytes; let _: &Option<api::Index> = matched; let _: &Option<std::time::Duration> = heard; let _: &Option<String> = version; let _: &Option<u64> = lag; let _: &Option<u64> = snapshot_bytes; let _: &Option<String> = zone; let _: &Option<String> = host_name; let _: &Option<String> = machine; let _: &Vec<String> = secrets; }
    } }
    fn _traits() where api::MemberStatus: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::Serialize + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::MemoryUsage as _;
    fn _shape(a: &api::MemoryUsage) { match a {
        api::MemoryUsage { resident_bytes, cgroup_bytes, available_bytes, .. } => { let _: &usize = resident_bytes; let _: &Option<usize> = cgroup_bytes; let _: &usize = available_bytes; }
    } }
    fn _traits() where api::MemoryUsage: Clone + Copy + Default + Eq + PartialEq + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Metrics as _;
    fn _shape(a: &api::Metrics) { match a {
        api::Metrics { elections_started, leaderships_won, request_vote_sent, request_vote_failed, append_entries_sent, append_entries_failed, append_entries_retries, proposals_received, proposal_timeouts, proposals_committed, read_barriers_requested, read_barriers_failed, commits_applied, persistence_saves, persistence_save_failures, persistence_loads, persistence_load_failures, persistence_bytes_written, pre_votes_started, quorum_lost, transfers_started, read_rounds, lease_reads, writes_refused, writes_unknown, write_retries, duplicates_skipped, links_up, links_down, links_refused, links_crowded, links_silent, links_not_reading, connections_accepted, connections_turned_away, handshakes_cut, handshakes_late, handshakes_refused, watchers_refused, dials_failed, hashes_compared, snapshots_taken, snapshots_installed, snapshot_pieces_sent, backups_taken, .. } => { let _: &u64 = elections_started; let _: &u64 = leaderships_won; let _: &u64 = request_vote_sent; let _: &u64 = request_vote_failed; let _: &u64 = append_entries_sent; let _: &u64 = append_entries_failed; let _: &u64 = append_entries_retries; let _: &u64 = proposals_received; let _: &u64 = proposal_timeouts; let _: &u64 = proposals_committed; let _: &u64 = read_barriers_requested; let _: &u64 = read_barriers_failed; let _: &u64 = commits_applied; let _: &u64 = persistence_saves; let _: &u64 = persistence_save_failures; let _: &u64 = persistence_loads; let _: &u64 = persistence_load_failures; let _: &u64 = persistence_bytes_written; let _: &u64 = pre_votes_started; let _: &u64 = quorum_lost; let _: &u64 = transfers_started; let _: &u64 = read_rounds; let _: &u64 = lease_reads; let _: &u64 = writes_refused; let _: &u64 = writes_unknown; let _: &u64 = write_retries; let _: &u64 = duplicates_skipped; let _: &u64 = links_up; let _: &u64 = links_down; let _: &u64 = links_refused; let _: &u64 = links_crowded; let _: &u64 = links_silent; let _: &u64 = links_not_reading; let _: &u64 = connections_accepted; let _: &u64 = connections_turned_away; let _: &u64 = handshakes_cut; let _: &u64 = handshakes_late; let _: &u64 = handshakes_refused; let _: &u64 = watchers_refused; let _: &u64 = dials_failed; let _: &u64 = hashes_compared; let _: &u64 = snapshots_taken; let _: &u64 = snapshots_installed; let _: &u64 = snapshot_pieces_sent; let _: &u64 = backups_taken; }
    } }
    fn _2(a: &api::Metrics) { let _ = <api::Metrics>::counters(a); }
    fn _traits() where api::Metrics: Clone + Copy + Default + Eq + PartialEq + Send + Sync + Unpin + serde::Serialize + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::NodeId as _;
    fn _1() { let _: usize = <api::NodeId>::MAX_LEN; }
    fn _2(a: &str) { let _: Result<api::NodeId, api::ConfigError> = <api::NodeId>::new(a); }
    fn _3(a: &api::NodeId) { let _: &str = <api::NodeId>::as_str(a); }
    fn _traits() where api::NodeId: Clone + Eq + Ord + PartialEq + PartialOrd + Send + Sync + TryFrom<&'static str> + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe + std::str::FromStr {}
};
const _: () = {
    use api::Obstacle as _;
    fn _shape(a: &api::Obstacle) { match a {
        api::Obstacle::NobodyLeft {} => {}
        api::Obstacle::NamedTwice { node } => { let _: &api::NodeId = node; }
        api::Obstacle::TooMany { limit } => { let _: &usize = limit; }
        api::Obstacle::NotAMember { node } => { let _: &api::NodeId = node; }
        api::Obstacle::NotReached { leader, node, why } => { let _: &api::NodeId = leader; let _: &api::NodeId = node; let _: &String = why; }
        api::Obstacle::NotCaughtUp { leader, node } => { let _: &api::NodeId = leader; let _: &api::NodeId = node; }
        api::Obstacle::NoMajority { leader } => { let _: &api::NodeId = leader; }
        api::Obstacle::Undone { leader } => { let _: &api::NodeId = leader; }
        _ => {}
    } }
    fn _traits() where api::Obstacle: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::error::Error + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Op as _;
    fn _1(a: impl api::IntoBytes, b: api::Expect) { let _: api::Op = <api::Op>::check(a, b); }
    fn _2(a: impl api::IntoBytes) { let _: api::Op = <api::Op>::check_none(a); }
    fn _3(a: impl api::IntoBytes, b: impl api::IntoBytes) { let _: api::Op = <api::Op>::set(a, b); }
    fn _4(a: impl api::IntoBytes, b: impl Into<api::Expiry>) { let _: api::Op = <api::Op>::expire(a, b); }
    fn _5(a: impl api::IntoBytes) { let _: api::Op = <api::Op>::delete(a); }
    fn _6(a: impl api::IntoBytes, b: i64) { let _: api::Op = <api::Op>::add(a, b); }
    fn _7(a: api::Op, b: impl Into<api::Expiry>) { let _: api::Op = <api::Op>::expires(a, b); }
    fn _8(a: api::Op, b: api::Expect) { let _: api::Op = <api::Op>::only_if(a, b); }
    fn _9(a: api::Op) { let _: api::Op = <api::Op>::only_if_exists(a); }
    fn _10(a: api::Op, b: std::ops::RangeInclusive<i64>) { let _: api::Op = <api::Op>::within(a, b); }
    fn _traits() where api::Op: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::OpId as _;
    fn _shape(a: &api::OpId) { match a {
        api::OpId { 0: _0 } => { let _: &u64 = _0; }
    } }
    fn _traits() where api::OpId: Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::OpResult as _;
    fn _shape(a: &api::OpResult) { match a {
        api::OpResult::Matched {} => {}
        api::OpResult::Set {} => {}
        api::OpResult::Deleted { found } => { let _: &bool = found; }
        api::OpResult::Value { 0: _0 } => { let _: &i64 = _0; }
        api::OpResult::Mismatch { actual } => { let _: &Option<u64> = actual; }
        api::OpResult::NotANumber {} => {}
        api::OpResult::OutOfRange { value } => { let _: &i64 = value; }
        api::OpResult::Expires { found } => { let _: &bool = found; }
        api::OpResult::NoSuchLease {} => {}
        api::OpResult::LeaseFull {} => {}
        api::OpResult::Skipped {} => {}
        _ => {}
    } }
    fn _2(a: &api::OpResult) { let _: bool = <api::OpResult>::is_applied(a); }
    fn _traits() where api::OpResult: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Origin as _;
    fn _shape(a: &api::Origin) { match a {
        api::Origin::Accepted {} => {}
        api::Origin::Dialled { 0: _0 } => { let _: &api::DialId = _0; }
    } }
    fn _traits() where api::Origin: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Outcome as _;
    fn _shape(a: &api::Outcome) { match a {
        api::Outcome::Set { revision } => { let _: &u64 = revision; }
        api::Outcome::Deleted { revision, found } => { let _: &u64 = revision; let _: &bool = found; }
        api::Outcome::Swapped { revision } => { let _: &u64 = revision; }
        api::Outcome::Mismatch { revision, actual } => { let _: &u64 = revision; let _: &u64 = actual; }
        _ => {}
    } }
    fn _2(a: &api::Outcome) { let _: u64 = <api::Outcome>::revision(a); }
    fn _traits() where api::Outcome: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Page as _;
    fn _shape(a: &api::Page) { match a {
        api::Page { revision, pairs, count, next, .. } => { let _: &u64 = revision; let _: &Vec<(bytes::Bytes, api::Versioned)> = pairs; let _: &u64 = count; let _: &Option<api::Scan> = next; }
    } }
    fn _traits() where api::Page: Clone + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Part as _;
    fn _shape(a: &api::Part) { match a {
        api::Part::Voter {} => {}
        api::Part::Coming {} => {}
        api::Part::Going {} => {}
        api::Part::Learner {} => {}
        api::Part::Stranger {} => {}
        _ => {}
    } }
    fn _2(a: api::Part) { let _: bool = <api::Part>::votes(a); }
    fn _traits() where api::Part: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + serde::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Peer as _;
    fn _shape(a: &api::Peer) { match a {
        api::Peer { node_id, host, port } => { let _: &api::NodeId = node_id; let _: &String = host; let _: &u16 = port; }
    } }
    fn _traits() where api::Peer: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Persistence as _;
    fn _shape(a: &api::Persistence) { match a {
        api::Persistence { dir, compact_every, .. } => { let _: &String = dir; let _: &u64 = compact_every; }
    } }
    fn _2(a: &str) { let _: api::Persistence = <api::Persistence>::in_dir(a); }
    fn _traits() where api::Persistence: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Position as _;
    fn _1(a: &api::Position) { let _: u64 = <api::Position>::revision(a); }
    fn _2(a: &api::Position) { let _: Option<api::ClusterId> = <api::Position>::cluster(a); }
    fn _traits() where api::Position: Clone + Copy + Eq + From<u64> + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe + std::str::FromStr {}
};
const _: () = {
    use api::Read as _;
    fn _shape(a: &api::Read) { match a {
        api::Read::Linearizable {} => {}
        api::Read::Lease {} => {}
        api::Read::Local {} => {}
        _ => {}
    } }
    fn _traits() where api::Read: Clone + Copy + Default + Eq + PartialEq + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Record as _;
    fn _shape(a: &api::Record) { match a {
        api::Record::Incarnation { 0: _0 } => { let _: &api::Incarnation = _0; }
        api::Record::Ballot { term, vote } => { let _: &api::Term = term; let _: &Option<api::NodeId> = vote; }
        api::Record::Entry { index, bytes } => { let _: &api::Index = index; let _: &bytes::Bytes = bytes; }
        api::Record::Truncate { behind } => { let _: &api::Index = behind; }
        api::Record::Base { last } => { let _: &api::EntryId = last; }
    } }
    fn _traits() where api::Record: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Recovery as _;
    fn _shape(a: &api::Recovery) { match a {
        api::Recovery { node, former, cluster, committed, kept, kept_term, revision, left_out, seen, .. } => { let _: &api::NodeId = node; let _: &api::ClusterId = former; let _: &api::ClusterId = cluster; let _: &api::Index = committed; let _: &api::Index = kept; let _: &api::Term = kept_term; let _: &u64 = revision; let _: &Vec<api::Damage> = left_out; let _: &api::Index = seen; }
    } }
    fn _traits() where api::Recovery: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Redis as _;
    fn _shape(a: &api::Redis) { match a {
        api::Redis { listen, password, lease_reads, password_file, users_file, tls, advertise, sentinels, sentinel, .. } => { let _: &api::Address = listen; let _: &Option<String> = password; let _: &bool = lease_reads; let _: &Option<String> = password_file; let _: &Option<String> = users_file; let _: &Option<api::RedisTls> = tls; let _: &Option<api::Address> = advertise; let _: &Vec<api::Address> = sentinels; let _: &Option<api::Address> = sentinel; }
    } }
    fn _2(a: &str, b: u16) { let _: Result<api::Redis, api::ConfigError> = <api::Redis>::listen(a, b); }
    fn _3(a: api::Redis, b: &str) { let _: api::Redis = <api::Redis>::password(a, b); }
    fn _traits() where api::Redis: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::RedisTls as _;
    fn _shape(a: &api::RedisTls) { match a {
        api::RedisTls { cert, key, client_ca, tls12, .. } => { let _: &Option<String> = cert; let _: &Option<String> = key; let _: &Option<String> = client_ca; let _: &bool = tls12; }
    } }
    fn _traits() where api::RedisTls: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Refusal as _;
    fn _shape(a: &api::Refusal) { match a {
        api::Refusal::Overloaded { limit } => { let _: &&'static str = limit; }
        api::Refusal::TooLarge { what, size, limit } => { let _: &&'static str = what; let _: &usize = size; let _: &usize = limit; }
        api::Refusal::NoQuorum { why } => { let _: &String = why; }
        api::Refusal::LogFull { limit } => { let _: &usize = limit; }
        api::Refusal::NotAdmitted { why } => { let _: &String = why; }
        api::Refusal::DiskFull {} => {}
        api::Refusal::NoRoom { full } => { let _: &Vec<api::NodeId> = full; }
        api::Refusal::Damaged { 0: _0 } => { let _: &api::Damage = _0; }
        api::Refusal::SessionEnded {} => {}
        api::Refusal::NotYet { why } => { let _: &String = why; }
        api::Refusal::BadBatch { why } => { let _: &String = why; }
        api::Refusal::BadTtl { given } => { let _: &std::time::Duration = given; }
        api::Refusal::LeaseEnded {} => {}
        api::Refusal::LeaseFull {} => {}
        api::Refusal::NotTransferred { why } => { let _: &api::Hindrance = why; }
        api::Refusal::MembershipBusy { under_way } => { let _: &String = under_way; }
        api::Refusal::NotChanged { why } => { let _: &api::Obstacle = why; }
        api::Refusal::NothingToRecover { why } => { let _: &String = why; }
        api::Refusal::ReversedRange {} => {}
        api::Refusal::NotEmpty { keys } => { let _: &usize = keys; }
        api::Refusal::ByNode { why, is_temporary } => { let _: &String = why; let _: &bool = is_temporary; }
        api::Refusal::Stopped {} => {}
        api::Refusal::Halted { 0: _0 } => { let _: &api::Fault = _0; }
        api::Refusal::Codec { why } => { let _: &String = why; }
        api::Refusal::OutOfMemory { used, quota, member, .. } => { let _: &u64 = used; let _: &u64 = quota; let _: &api::NodeId = member; }
        api::Refusal::Contended { attempts, .. } => { let _: &u32 = attempts; }
        api::Refusal::NotFetched {} => {}
        _ => {}
    } }
    fn _traits() where api::Refusal: Clone + Eq + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Request as _;
    fn _shape(a: &api::Request) { match a {
        api::Request::Write { 0: _0 } => { let _: &api::Command = _0; }
        api::Request::Batch { 0: _0 } => { let _: &api::Batch = _0; }
        api::Request::Lease { handle, ttl } => { let _: &u64 = handle; let _: &std::time::Duration = ttl; }
        api::Request::EndLease { handle } => { let _: &u64 = handle; }
        api::Request::Get { key, read } => { let _: &bytes::Bytes = key; let _: &api::Read = read; }
        api::Request::View {} => {}
        api::Request::ViewWith { read } => { let _: &api::Read = read; }
        api::Request::ViewOf { range, read } => { let _: &api::KeyRange = range; let _: &api::Read = read; }
        api::Request::Scan { scan, read } => { let _: &Box<api::Scan> = scan; let _: &api::Read = read; }
        api::Request::Backup { read } => { let _: &api::Read = read; }
        api::Request::Restore { backup, above } => { let _: &Box<api::Backup> = backup; let _: &u64 = above; }
        api::Request::Watch { range, after, with_keys } => { let _: &api::KeyRange = range; let _: &api::Position = after; let _: &bool = with_keys; }
        api::Request::Status {} => {}
        api::Request::Snapshot {} => {}
        api::Request::TransferLeadership { to } => { let _: &Option<api::NodeId> = to; }
        api::Request::ChangeMembers { change } => { let _: &api::MemberChange = change; }
        api::Request::Recover {} => {}
        api::Request::RenewLinks {} => {}
        api::Request::Stop {} => {}
        api::Request::Journal { 0: _0 } => { let _: &Option<_> = _0; }
        api::Request::Leave {} => {}
        api::Request::Discovered { addresses, trouble } => { let _: &Vec<api::Address> = addresses; let _: &Option<String> = trouble; }
        api::Request::LookUp { 0: _0, 1: _1 } => { let _: &Vec<bytes::Bytes> = _0; let _: &api::Read = _1; }
        api::Request::Lock { 0: _0 } => { let _: &Box<_> = _0; }
        api::Request::Unlock { 0: _0, 1: _1, 2: _2 } => { let _: &u64 = _0; let _: &bytes::Bytes = _1; let _: &u64 = _2; }
        api::Request::SpareLeases { 0: _0 } => { let _: &Vec<u64> = _0; }
        api::Request::OwnAddress { 0: _0 } => { let _: &Option<api::Address> = _0; }
        _ => {}
    } }
    fn _traits() where api::Request: Clone + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::RoleName as _;
    fn _shape(a: &api::RoleName) { match a {
        api::RoleName::Follower {} => {}
        api::RoleName::PreCandidate {} => {}
        api::RoleName::Candidate {} => {}
        api::RoleName::Leader {} => {}
    } }
    fn _traits() where api::RoleName: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + serde::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Scan as _;
    fn _1(a: api::Scan) { let _: api::Scan = <api::Scan>::reversed(a); }
    fn _2(a: api::Scan, b: usize) { let _: api::Scan = <api::Scan>::limit(a, b); }
    fn _3(a: api::Scan) { let _: api::Scan = <api::Scan>::keys_only(a); }
    fn _4(a: api::Scan) { let _: api::Scan = <api::Scan>::count_only(a); }
    fn _5(a: &api::Scan) { let _: &api::KeyRange = <api::Scan>::range(a); }
    fn _6(a: &api::Scan) { let _: Option<&api::View> = <api::Scan>::view(a); }
    fn _7(a: &api::Scan) { let _: Result<(), api::Error> = <api::Scan>::check(a); }
    fn _traits() where api::Scan: Clone + From<api::KeyRange> + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Secret as _;
    fn _shape(a: &api::Secret) { match a {
        api::Secret::File { 0: _0 } => { let _: &String = _0; }
        api::Secret::Text { 0: _0 } => { let _: &String = _0; }
        _ => {}
    } }
    fn _traits() where api::Secret: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Seed as _;
    fn _shape(a: &api::Seed) { match a {
        api::Seed { 0: _0 } => { let _: &[u8; 32] = _0; }
    } }
    fn _2(a: u64) { let _: api::Seed = <api::Seed>::from_u64(a); }
    fn _traits() where api::Seed: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Settings as _;
    fn _1(a: &api::Settings) { let _: &api::NodeId = <api::Settings>::node_id(a); }
    fn _2(a: &api::Settings) { let _: &api::Address = <api::Settings>::own_address(a); }
    fn _3(a: &api::Settings) { let _: std::time::Duration = <api::Settings>::rpc_timeout(a); }
    fn _4(a: &api::Settings) { let _: &api::Limits = <api::Settings>::limits(a); }
    fn _traits() where api::Settings: Clone + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "inspect")]
const _: () = { fn _0(a: &mut api::Settings, b: u16) { let _: () = <api::Settings>::set_highest_protocol(a, b); } };
const _: () = {
    use api::Standing as _;
    fn _shape(a: &api::Standing) { match a {
        api::Standing::Opening {} => {}
        api::Standing::Damaged { 0: _0 } => { let _: &String = _0; }
        api::Standing::Founding { 0: _0 } => { let _: &String = _0; }
        api::Standing::Waiting { 0: _0 } => { let _: &String = _0; }
        api::Standing::Removed { 0: _0 } => { let _: &String = _0; }
        api::Standing::Member {} => {}
        api::Standing::Learner {} => {}
        api::Standing::Stopping {} => {}
        api::Standing::Halted { 0: _0 } => { let _: &String = _0; }
        api::Standing::Observer {} => {}
        _ => {}
    } }
    fn _traits() where api::Standing: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::Serialize + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Status as _;
    fn _shape(a: &api::Status) { match a {
        api::Status { node_id, incarnation, cluster_id, standing, role, term, leader, last_index, last_term, commit_index, last_applied, keys, keys_incomplete, state_bytes, model_bytes, memory, released_index, log_bytes, log_limit, level, state_hash, members, observers, trouble, certificates, redis_certificates, discovery, .. } => { let _: &api::NodeId = node_id; let _: &api::Incarnation = incarnation; let _: &Option<api::ClusterId> = cluster_id; let _: &api::Standing = standing; let _: &api::RoleName = role; let _: &api::Term = term; let _: &Option<api::NodeId> = leader; let _: &api::Index = last_index; let _: &api::Term = last_term; let _: &api::Index = commit_index; let _: &api::Index = last_applied; let _: &usize = keys; let _: &bool = keys_incomplete; let _: &usize = state_bytes; let _: &usize = model_bytes; let _: &Option<api::MemoryUsage> = memory; let _: &api::Index = released_index; let _: &usize = log_bytes; let _: &usize = log_limit; let _: &u16 = level; let _: &u128 = state_hash; let _: &Vec<api::MemberStatus> = members; let _: &Vec<api::MemberStatus> = observers; let _: &Option<String> = trouble; let _: &Option<api::Certificates> = certificates; let _: &Vec<api::CertificateStatus> = redis_certificates; let _: &Option<api::DiscoveryStatus> = discovery; }
    } }
    fn _2(a: &api::Status) { let _: Option<(usize, &api::NodeId)> = <api::Status>::quota(a); }
    fn _traits() where api::Status: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::Serialize + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::StorageFault as _;
    fn _shape(a: &api::StorageFault) { match a {
        api::StorageFault::OtherNode { ours, theirs } => { let _: &api::NodeId = ours; let _: &api::NodeId = theirs; }
        api::StorageFault::OtherCluster { ours, theirs } => { let _: &String = ours; let _: &String = theirs; }
        api::StorageFault::Newer { file, format } => { let _: &api::FileName = file; let _: &u16 = format; }
        api::StorageFault::Damaged { 0: _0 } => { let _: &api::Damage = _0; }
        api::StorageFault::Failed { what, why } => { let _: &String = what; let _: &String = why; }
        _ => {}
    } }
    fn _traits() where api::StorageFault: Clone + Eq + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Term as _;
    fn _shape(a: &api::Term) { match a {
        api::Term { 0: _0 } => { let _: &u64 = _0; }
    } }
    fn _traits() where api::Term: Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Ticket as _;
    fn _shape(a: &api::Ticket) { match a {
        api::Ticket { 0: _0 } => { let _: &u64 = _0; }
    } }
    fn _traits() where api::Ticket: Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Timer as _;
    fn _shape(a: &api::Timer) { match a {
        api::Timer::Election {} => {}
        api::Timer::Heartbeat {} => {}
        api::Timer::Commit {} => {}
        api::Timer::CheckQuorum {} => {}
        api::Timer::Transfer {} => {}
        api::Timer::Dial {} => {}
        api::Timer::Link {} => {}
        api::Timer::Request {} => {}
        api::Timer::Disk {} => {}
        api::Timer::Snapshot {} => {}
        api::Timer::Expiry {} => {}
        _ => {}
    } }
    fn _traits() where api::Timer: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Tls as _;
    fn _shape(a: &api::Tls) { match a {
        api::Tls { cert, key, ca } => { let _: &String = cert; let _: &String = key; let _: &String = ca; }
    } }
    fn _traits() where api::Tls: Clone + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::TlsFiles as _;
    fn _shape(a: &api::TlsFiles) { match a {
        api::TlsFiles { cert, key, ca, look_every, .. } => { let _: &String = cert; let _: &String = key; let _: &String = ca; let _: &std::time::Duration = look_every; }
    } }
    fn _2(a: &str, b: &str, c: &str) { let _: api::TlsFiles = <api::TlsFiles>::at(a, b, c); }
    fn _traits() where api::TlsFiles: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Turn as _;
    fn _1<'e>(a: &mut api::Turn<'e>, b: api::Input) { let _: () = <api::Turn<'e>>::input(a, b); }
    fn _2<'e>(a: api::Turn<'e>) { let _: api::Effects<'e> = <api::Turn<'e>>::end(a); }
};
const _: () = {
    use api::Update as _;
    fn _shape(a: &api::Update) { match a {
        api::Update { key, value, revision, previous, cause, .. } => { let _: &bytes::Bytes = key; let _: &Option<bytes::Bytes> = value; let _: &u64 = revision; let _: &Option<api::Versioned> = previous; let _: &api::Cause = cause; }
    } }
    fn _2(a: &api::Update) { let _: api::Change = a.into(); }
    fn _traits() where api::Update: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Versioned as _;
    fn _shape<T>(a: &api::Versioned<T>) { match a {
        api::Versioned { value, revision } => { let _: &T = value; let _: &u64 = revision; }
    } }
};
const _: () = {
    use api::View as _;
    fn _1(a: &api::View, b: &api::Scan) { let _: api::Page = <api::View>::scan(a, b); }
    fn _2(a: &api::View) { let _: u64 = <api::View>::revision(a); }
    fn _3(a: &api::View) { let _: api::Position = <api::View>::position(a); }
    fn _4(a: &api::View) { let _: usize = <api::View>::len(a); }
    fn _5(a: &api::View) { let _: bool = <api::View>::is_empty(a); }
    fn _6(a: &api::View, b: &[u8]) { let _: Option<&api::Versioned> = <api::View>::get(a, b); }
    fn _7(a: &api::View, b: &[u8]) { let _: Option<std::time::Duration> = <api::View>::expires_in(a, b); }
    fn _8(a: &api::View, b: &api::KeyRange) { let _ = <api::View>::range(a, b); }
    fn _9(a: &api::View) { let _ = <api::View>::iter(a); }
    fn _traits() where api::View: Clone + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Watched as _;
    fn _shape(a: &api::Watched) { match a {
        api::Watched::Updates { updates, position } => { let _: &Vec<api::Update> = updates; let _: &api::Position = position; }
        api::Watched::Gap { view } => { let _: &api::View = view; }
    } }
    fn _traits() where api::Watched: Clone + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::explain as _;
    fn _1(a: &[api::Status]) { let _: api::Explanation = api::explain(a); }
};
const _: () = { use api::gate as _; };
const _: () = {
    use api::gate::Durable as _;
    fn _1(a: &api::gate::Durable, b: &api::gate::Receipt) { let _: bool = <api::gate::Durable>::covers(a, b); }
    fn _traits() where api::gate::Durable: Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::gate::Gate as _;
    fn _1<T>(a: &mut api::gate::Gate<T>, b: api::gate::Promised<T>) { let _: () = <api::gate::Gate<T>>::hold(a, b); }
    fn _2<T>(a: &mut api::gate::Gate<T>, b: &api::gate::Durable) { let _: Vec<T> = <api::gate::Gate<T>>::release(a, b); }
    fn _3<T>(a: &mut api::gate::Gate<T>, b: &api::gate::Durable) { let _: Option<T> = <api::gate::Gate<T>>::release_next(a, b); }
    fn _4<T>(a: &api::gate::Gate<T>) { let _: bool = <api::gate::Gate<T>>::is_empty(a); }
};
const _: () = {
    use api::gate::Ledger as _;
    fn _1(a: &mut api::gate::Ledger) { let _: api::gate::Receipt = <api::gate::Ledger>::record(a); }
    fn _2(a: &api::gate::Ledger) { let _: api::gate::Receipt = <api::gate::Ledger>::opened(a); }
    fn _3(a: &api::gate::Ledger) { let _: u64 = <api::gate::Ledger>::last(a); }
    fn _4(a: &api::gate::Ledger, b: u64) { let _: api::gate::Durable = <api::gate::Ledger>::synced(a, b); }
    fn _traits() where api::gate::Ledger: Clone + Default + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = { use api::gate::Promised as _; };
const _: () = {
    use api::gate::Receipt as _;
    fn _1<T>(a: &api::gate::Receipt, b: T) { let _: api::gate::Promised<T> = <api::gate::Receipt>::promise::<T>(a, b); }
    fn _2(a: &api::gate::Receipt, b: &api::gate::Receipt) { let _: api::gate::Receipt = <api::gate::Receipt>::and(a, b); }
    fn _traits() where api::gate::Receipt: Clone + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = { use api::host as _; };
#[cfg(feature = "host")]
const _: () = {
    use api::host::About as _;
    fn _shape(a: &api::host::About) { match a {
        api::host::About { id, is_client, joins, peers, has_disk } => { let _: &api::NodeId = id; let _: &bool = is_client; let _: &bool = joins; let _: &Vec<api::Peer> = peers; let _: &bool = has_disk; }
    } }
    fn _2(a: &api::Config) { let _: api::host::About = <api::host::About>::node(a); }
    fn _3(a: api::NodeId) { let _: api::host::About = <api::host::About>::client(a); }
    fn _traits() where api::host::About: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Adapter as _;
    fn _1<S: api::host::Adapter>(a: &S) { let _: &api::host::Inbox<S::Reply> = <S as api::host::Adapter>::inbox(a); }
    fn _2<S: api::host::Adapter>(a: &mut S) { let _: &mut Vec<api::Input> = <S as api::host::Adapter>::inputs(a); }
    fn _3<S: api::host::Adapter>(a: &mut S, b: api::Instant) { let _: () = <S as api::host::Adapter>::expire(a, b); }
    fn _4<S: api::host::Adapter>(a: &mut S, b: api::DialId, c: api::NodeId, d: api::Address, e: std::time::Duration, f: api::Instant) { let _: () = <S as api::host::Adapter>::dial(a, b, c, d, e, f); }
    fn _5<S: api::host::Adapter>(a: &mut S, b: api::ConnId, c: bytes::Bytes) { let _: () = <S as api::host::Adapter>::send(a, b, c); }
    fn _6<S: api::host::Adapter>(a: &mut S, b: api::ConnId, c: &api::CloseReason) { let _: () = <S as api::host::Adapter>::close(a, b, c); }
    fn _7<S: api::host::Adapter>(a: &mut S, b: api::OpId, c: api::DiskOp) { let _: () = <S as api::host::Adapter>::disk(a, b, c); }
    fn _8<S: api::host::Adapter>(a: &mut S) { let _: () = <S as api::host::Adapter>::flush(a); }
    fn _9<S: api::host::Adapter>(a: &mut S, b: &api::tls::Policy) { let _: () = <S as api::host::Adapter>::renew(a, b); }
    fn _10<S: api::host::Adapter>(a: &S) { let _: api::Certificates = <S as api::host::Adapter>::certificates(a); }
    fn _11<S: api::host::Adapter>(a: &S) { let _: Option<&api::host::Loopback> = <S as api::host::Adapter>::loopback(a); }
    fn _12<S: api::host::Adapter>(a: &S, b: &mut api::Metrics) { let _: () = <S as api::host::Adapter>::add_to(a, b); }
    fn _13<S: api::host::Adapter>(a: &S, b: impl FnOnce(&mut api::host::News) -> bool) { let _: () = <S as api::host::Adapter>::publish(a, b); }
    fn _14<S: api::host::Adapter>(a: &mut S, b: &[api::Event], c: &mut Vec<api::host::Answered<S::Reply>>) { let _: () = <S as api::host::Adapter>::deliver(a, b, c); }
    struct Own<S>(S); impl<S: api::host::Adapter> api::host::Adapter for Own<S> {
        type Reply = S::Reply;
        fn inbox(self: &Self) -> &api::host::Inbox<Self::Reply> { unreachable!() }
        fn inputs(self: &mut Self) -> &mut Vec<api::Input> { unreachable!() }
        fn dial(self: &mut Self, dial: api::DialId, peer: api::NodeId, address: api::Address, within: std::time::Duration, now: api::Instant) -> () { unreachable!() }
        fn send(self: &mut Self, to: api::ConnId, bytes: bytes::Bytes) -> () { unreachable!() }
        fn close(self: &mut Self, which: api::ConnId, why: &api::CloseReason) -> () { unreachable!() }
        fn disk(self: &mut Self, op: api::OpId, what: api::DiskOp) -> () { unreachable!() }
        fn flush(self: &mut Self) -> () { unreachable!() }
        fn renew(self: &mut Self, policy: &api::tls::Policy) -> () { unreachable!() }
        fn certificates(self: &Self) -> api::Certificates { unreachable!() }
        fn loopback(self: &Self) -> Option<&api::host::Loopback> { unreachable!() }
        fn add_to(self: &Self, metrics: &mut api::Metrics) -> () { unreachable!() }
        fn publish(self: &Self, change: impl FnOnce(&mut api::host::News) -> bool) -> () { unreachable!() }
        fn deliver(self: &mut Self, events: &[api::Event], answers: &mut Vec<api::host::Answered<Self::Reply>>) -> () { unreachable!() }
    }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Added as _;
    fn _shape(a: &api::host::Added) { match a {
        api::host::Added::Value { revision, value } => { let _: &u64 = revision; let _: &i64 = value; }
        api::host::Added::NotANumber {} => {}
        api::host::Added::OutOfRange { value } => { let _: &i64 = value; }
        _ => {}
    } }
    fn _2(a: &api::host::Added) { let _: Option<i64> = <api::host::Added>::value(a); }
    fn _traits() where api::host::Added: Clone + Copy + Eq + From<api::BatchResult> + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = { use api::host::Answered as _; };
#[cfg(feature = "host")]
const _: () = {
    use api::host::Ask as _;
    fn _shape<R>(a: &api::host::Ask<R>) { match a {
        api::host::Ask::Request { request, budget, reply } => { let _: &api::Request = request; let _: &std::time::Duration = budget; let _: &R = reply; }
        api::host::Ask::Listen { changes } => { let _: &bool = changes; }
        api::host::Ask::Certificates { policy } => { let _: &Box<api::tls::Policy> = policy; }
        api::host::Ask::Tell { event } => { let _: &api::Event = event; }
    } }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Backlog as _;
    fn _1() { let _: api::host::Backlog = <api::host::Backlog>::without_changes(); }
    fn _2(a: &mut api::host::Backlog, b: &[api::Event]) { let _: bool = <api::host::Backlog>::extend(a, b); }
    fn _3(a: &mut api::host::Backlog, b: &api::Event) { let _: () = <api::host::Backlog>::push(a, b); }
    fn _4(a: &mut api::host::Backlog) { let _: Option<api::host::Notice> = <api::host::Backlog>::pop(a); }
    fn _5(a: &api::host::Backlog) { let _: bool = <api::host::Backlog>::is_empty(a); }
    fn _traits() where api::host::Backlog: Default + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::BackupError as _;
    fn _shape(a: &api::host::BackupError) { match a {
        api::host::BackupError::File { path, source } => { let _: &std::path::PathBuf = path; let _: &std::io::Error = source; }
        api::host::BackupError::Damaged { path, source } => { let _: &std::path::PathBuf = path; let _: &api::BadBackup = source; }
        api::host::BackupError::Memory { 0: _0 } => { let _: &api::Fault = _0; }
        api::host::BackupError::Directory { 0: _0 } => { let _: &api::host::StartError = _0; }
        api::host::BackupError::NotEmpty { path } => { let _: &std::path::PathBuf = path; }
        api::host::BackupError::Refused { 0: _0 } => { let _: &api::Error = _0; }
        _ => {}
    } }
    fn _traits() where api::host::BackupError: From<api::Error> + From<api::host::StartError> + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Blocking as _;
    fn _shape(a: &api::host::Blocking) { match a {
        api::host::Blocking {} => {}
    } }
    fn _traits() where api::host::Blocking: Clone + Copy + Default + Send + Sync + Unpin + api::host::Runtime + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Campaign as _;
    async fn _1(a: &mut api::host::Campaign) { let _: Option<Result<api::host::Lock, api::Error>> = <api::host::Campaign>::next(a).await; }
    fn _2(a: &mut api::host::Campaign, b: &mut std::task::Context<'_>) { let _: std::task::Poll<Option<Result<api::host::Lock, api::Error>>> = <api::host::Campaign>::poll_next(a, b); }
    fn _traits() where api::host::Campaign: Send + Sync + Unpin + std::fmt::Debug {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::ClientGround as _;
    fn _shape(a: &api::host::ClientGround) { match a {
        api::host::ClientGround { settings, policy, renewal, seed } => { let _: &api::ClientSettings = settings; let _: &api::tls::Policy = policy; let _: &api::host::Renewal = renewal; let _: &api::Seed = seed; }
    } }
    fn _traits() where api::host::ClientGround: Send + Sync + Unpin + std::fmt::Debug {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Clock as _;
    fn _1() { let _: api::host::Clock = <api::host::Clock>::new(); }
    fn _2(a: &api::host::Clock) { let _: api::Instant = <api::host::Clock>::now(a); }
    fn _3(a: &api::host::Clock, b: api::Instant) { let _: std::time::Duration = <api::host::Clock>::until(a, b); }
    fn _traits() where api::host::Clock: Clone + Default + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "dev-certs")]
const _: () = {
    use api::host::ClusterError as _;
    fn _shape(a: &api::host::ClusterError) { match a {
        api::host::ClusterError::Certs { 0: _0 } => { let _: &api::host::certs::CertsError = _0; }
        api::host::ClusterError::Io { 0: _0 } => { let _: &std::io::Error = _0; }
        api::host::ClusterError::Start { 0: _0 } => { let _: &api::host::StartError = _0; }
        api::host::ClusterError::NoNodes {} => {}
        _ => {}
    } }
    fn _traits() where api::host::ClusterError: From<api::ConfigError> + From<api::host::StartError> + From<api::host::certs::CertsError> + From<std::io::Error> + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Commit as _;
    fn _shape(a: &api::host::Commit) { match a {
        api::host::Commit { revision } => { let _: &u64 = revision; }
    } }
    fn _traits() where api::host::Commit: Clone + Copy + Eq + From<api::Outcome> + PartialEq + Send + Sync + TryFrom<api::BatchResult> + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Control as _;
    fn _1(a: &api::Config) { let _: Result<Option<api::host::Control>, api::host::StartError> = <api::host::Control>::bind(a); }
    fn _2<N: api::host::command::Operate>(a: &api::host::Control, b: impl Fn() -> Option<N> + Send + Sync + 'static) { let _: Result<(), api::host::StartError> = <api::host::Control>::serve::<N>(a, b); }
    fn _3(a: &api::host::Control) { let _: () = <api::host::Control>::close(a); }
    fn _traits() where api::host::Control: Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Deleted as _;
    fn _shape(a: &api::host::Deleted) { match a {
        api::host::Deleted { revision, found } => { let _: &u64 = revision; let _: &bool = found; }
    } }
    fn _traits() where api::host::Deleted: Clone + Copy + Eq + From<api::Outcome> + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Directory as _;
    fn _1(a: &str) { let _: Result<api::host::Directory, api::host::StartError> = <api::host::Directory>::open(a); }
    fn _traits() where api::host::Directory: Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = { use api::host::DiskBackend as _; };
#[cfg(feature = "host")]
const _: () = { use api::host::DiskReport as _; };
#[cfg(feature = "host")]
const _: () = { use api::host::DiskWorker as _; };
#[cfg(feature = "host")]
const _: () = {
    use api::host::Driven as _;
    fn _shape(a: &api::host::Driven) { match a {
        api::host::Driven::Node { 0: _0 } => { let _: &Box<api::Engine> = _0; }
        api::host::Driven::Client { 0: _0 } => { let _: &Box<api::ClientEngine> = _0; }
    } }
    fn _traits() where api::host::Driven: From<api::ClientEngine> + From<api::Engine> + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Encoding as _;
    fn _shape(a: &api::host::Encoding) { match a {
        api::host::Encoding::Postcard {} => {}
        api::host::Encoding::Json {} => {}
        _ => {}
    } }
    fn _2<T: serde::de::DeserializeOwned>(a: api::host::Encoding, b: &mut api::host::Transaction, c: impl api::IntoBytes) { let _: Result<Option<T>, api::Error> = <api::host::Encoding>::get_in::<T>(a, b, c); }
    fn _3<T: serde::Serialize>(a: api::host::Encoding, b: &T) { let _: Result<bytes::Bytes, api::Error> = <api::host::Encoding>::encode::<T>(a, b); }
    fn _4<T: serde::de::DeserializeOwned>(a: api::host::Encoding, b: &[u8], c: &api::Versioned) { let _: Result<api::Versioned<T>, api::Error> = <api::host::Encoding>::decode::<T>(a, b, c); }
    fn _5<T: serde::de::DeserializeOwned>(a: api::host::Encoding, b: api::Page) { let _: api::host::TypedPage<T> = <api::host::Encoding>::page::<T>(a, b); }
    fn _6<T: serde::de::DeserializeOwned>(a: api::host::Encoding) { let _: fn(api::Update) -> api::host::TypedUpdate<T> = <api::host::Encoding>::of_updates::<T>(a); }
    fn _traits() where api::host::Encoding: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::End as _;
    fn _shape(a: &api::host::End) { match a {
        api::host::End::Stopped {} => {}
        api::host::End::Halted { 0: _0 } => { let _: &api::Fault = _0; }
        api::host::End::Crashed {} => {}
    } }
    fn _2(a: &api::host::End) { let _: api::Refusal = <api::host::End>::refusal(a); }
    fn _3(a: &api::host::End) { let _: api::Doubt = <api::host::End>::doubt(a); }
    fn _traits() where api::host::End: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Expiries as _;
    fn _1(a: &mut api::host::Expiries, b: &api::Certificates) { let _: Vec<api::Event> = <api::host::Expiries>::due(a, b); }
    fn _traits() where api::host::Expiries: Default + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Feed as _;
    fn _1(a: api::host::Watch, b: api::View) { let _: api::host::Feed = <api::host::Feed>::new(a, b); }
    fn _2(a: &api::host::Feed) { let _: bool = <api::host::Feed>::is_complete(a); }
    fn _3(a: &api::host::Feed) { let _: api::Position = <api::host::Feed>::position(a); }
    fn _4(a: &api::host::Feed) { let _: api::Request = <api::host::Feed>::request(a); }
    fn _5(a: &mut api::host::Feed, b: Result<api::Watched, api::Error>) { let _: bool = <api::host::Feed>::answered(a, b); }
    fn _6(a: &api::host::Feed) { let _: Option<&api::Error> = <api::host::Feed>::end(a); }
    fn _7(a: &mut api::host::Feed, b: api::Watched) { let _: () = <api::host::Feed>::receive(a, b); }
    fn _8(a: &mut api::host::Feed) { let _: Option<api::host::WatchEvent> = <api::host::Feed>::next_event(a); }
    fn _traits() where api::host::Feed: Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Files as _;
    fn _1(a: api::host::Directory) { let _: api::host::Files = <api::host::Files>::new(a); }
    fn _traits() where api::host::Files: Send + Sync + Unpin + api::host::Perform + std::fmt::Debug {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Flight as _;
    fn _traits() where api::host::Flight: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Ground as _;
    fn _shape(a: &api::host::Ground) { match a {
        api::host::Ground { settings, policy, renewal, seed, local_addr, directory } => { let _: &api::Settings = settings; let _: &api::tls::Policy = policy; let _: &api::host::Renewal = renewal; let _: &api::Seed = seed; let _: &std::net::SocketAddr = local_addr; let _: &Option<api::host::Directory> = directory; }
    } }
    fn _traits() where api::host::Ground: Send + Sync + Unpin + std::fmt::Debug {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Handle as _;
    fn _1(a: &api::host::Handle, b: &api::Tls) { let _: Result<api::host::Pending<()>, api::host::RenewalError> = <api::host::Handle>::reload_tls(a, b); }
    fn _2(a: &api::host::Handle) { let _: Result<Option<api::host::Pending<()>>, api::host::RenewalError> = <api::host::Handle>::reload(a); }
    async fn _3(a: &api::host::Handle, b: impl api::IntoBytes) { let _: Result<Option<api::host::Holder>, api::Error> = <api::host::Handle>::holder(a, b).await; }
    async fn _4(a: &api::host::Handle, b: impl api::IntoBytes) { let _: Result<api::host::HolderWatcher, api::Error> = <api::host::Handle>::watch_holder(a, b).await; }
    fn _5(a: &api::host::Handle, b: api::Command) { let _: api::host::Pending<api::Outcome> = <api::host::Handle>::submit(a, b); }
    fn _6(a: &api::host::Handle, b: impl api::IntoBytes, c: impl api::IntoBytes) { let _: api::host::Pending<api::host::Commit> = <api::host::Handle>::set(a, b, c); }
    fn _7(a: &api::host::Handle, b: impl api::IntoBytes) { let _: api::host::Pending<api::host::Deleted> = <api::host::Handle>::delete(a, b); }
    fn _8(a: &api::host::Handle, b: impl Into<api::Batch>) { let _: api::host::Pending<api::BatchResult> = <api::host::Handle>::batch(a, b); }
    fn _9(a: &api::host::Handle, b: impl api::IntoBytes, c: i64) { let _: api::host::Pending<api::host::Added> = <api::host::Handle>::add(a, b, c); }
    fn _10(a: &api::host::Handle, b: impl api::IntoBytes, c: i64, d: std::time::Duration) { let _: api::host::Pending<api::host::Added> = <api::host::Handle>::add_expiring(a, b, c, d); }
    async fn _11(a: &api::host::Handle, b: impl api::IntoBytes) { let _: Result<i64, api::Error> = <api::host::Handle>::counter(a, b).await; }
    fn _12(a: &api::host::Handle, b: impl api::IntoBytes, c: impl api::IntoBytes, d: impl Into<api::Expiry>) { let _: api::host::Pending<api::host::Commit> = <api::host::Handle>::set_with(a, b, c, d); }
    fn _13(a: &api::host::Handle, b: impl api::IntoBytes, c: impl Into<api::Expiry>) { let _: api::host::Pending<bool> = <api::host::Handle>::expire(a, b, c); }
    fn _14(a: &api::host::Handle, b: impl api::IntoBytes, c: api::Expect) { let _: api::host::Pending<api::host::Swap> = <api::host::Handle>::compare_and_delete(a, b, c); }
    async fn _15(a: &api::host::Handle, b: impl api::IntoBytes, c: api::Expect, d: impl api::IntoBytes) { let _: Result<api::host::Swap, api::Error> = <api::host::Handle>::compare_and_set(a, b, c, d).await; }
    fn _16(a: &api::host::Handle, b: impl api::IntoBytes) { let _: api::host::Pending<Option<bytes::Bytes>> = <api::host::Handle>::get(a, b); }
    fn _17(a: &api::host::Handle, b: impl api::IntoBytes, c: api::Read) { let _: api::host::Pending<Option<api::Versioned>> = <api::host::Handle>::get_with(a, b, c); }
    async fn _18(a: &api::host::Handle, b: impl api::IntoBytes, c: impl Into<api::Expiry>) { let _: Result<Option<api::Versioned>, api::Error> = <api::host::Handle>::get_and_expire(a, b, c).await; }
    fn _19(a: &api::host::Handle, b: impl api::IntoBytes) { let _: api::host::Pending<bool> = <api::host::Handle>::exists(a, b); }
    async fn _20(a: &api::host::Handle, b: std::time::Duration) { let _: Result<api::host::Lease, api::Error> = <api::host::Handle>::lease(a, b).await; }
    async fn _21(a: &api::host::Handle, b: impl api::IntoBytes, c: std::time::Duration) { let _: Result<api::host::Lock, api::Error> = <api::host::Handle>::lock(a, b, c).await; }
    async fn _22(a: &api::host::Handle, b: impl api::IntoBytes, c: std::time::Duration, d: std::time::Duration) { let _: Result<Option<api::host::Lock>, api::Error> = <api::host::Handle>::lock_timeout(a, b, c, d).await; }
    async fn _23(a: &api::host::Handle, b: impl api::IntoBytes, c: std::time::Duration) { let _: Result<Option<api::host::Lock>, api::Error> = <api::host::Handle>::try_lock(a, b, c).await; }
    async fn _24(a: &api::host::Handle, b: &[u8], c: std::time::Duration, d: Option<api::Instant>, e: api::host::command::Awaited<'_>) { let _: Result<Option<api::host::Lock>, api::Error> = <api::host::Handle>::wait_for_lock(a, b, c, d, e).await; }
    fn _25(a: &api::host::Handle, b: impl api::IntoBytes, c: std::time::Duration) { let _: api::host::Campaign = <api::host::Handle>::campaign(a, b, c); }
    fn _26(a: &api::host::Handle) { let _: api::host::Pending<api::Status> = <api::host::Handle>::status(a); }
    fn _27(a: &api::host::Handle) { let _: api::Metrics = <api::host::Handle>::metrics(a); }
    fn _28(a: &api::host::Handle) { let _: Option<api::NodeId> = <api::host::Handle>::leader_id(a); }
    fn _29(a: &api::host::Handle) { let _: bool = <api::host::Handle>::ready(a); }
    async fn _30(a: &api::host::Handle) { let _: Result<(), api::StorageFault> = <api::host::Handle>::wait_open(a).await; }
    async fn _31(a: &api::host::Handle, b: std::time::Duration) { let _: Result<api::NodeId, api::Error> = <api::host::Handle>::wait_leader(a, b).await; }
    async fn _32(a: &api::host::Handle, b: std::time::Duration) { let _: Result<(), api::Error> = <api::host::Handle>::wait_ready(a, b).await; }
    async fn _33(a: &api::host::Handle, b: std::time::Duration) { let _: Result<(), api::Error> = <api::host::Handle>::wait_serving(a, b).await; }
    async fn _34(a: &api::host::Handle) { let _: () = <api::host::Handle>::wait_end(a).await; }
    fn _35(a: &api::host::Handle, b: api::MemberChange) { let _: api::host::Pending<u64> = <api::host::Handle>::change(a, b); }
    async fn _36(a: &api::host::Handle) { let _: Result<Vec<api::MemberStatus>, api::Error> = <api::host::Handle>::members(a).await; }
    fn _37(a: &api::host::Handle, b: Option<&api::NodeId>) { let _: api::host::Pending<()> = <api::host::Handle>::transfer_leadership(a, b); }
    async fn _38(a: &api::host::Handle) { let _: Result<api::Recovery, api::Error> = <api::host::Handle>::recover_accepting_data_loss(a).await; }
    fn _39(a: &api::host::Handle) { let _: api::host::Pending<u64> = <api::host::Handle>::snapshot(a); }
    async fn _40(a: &api::host::Handle, b: impl api::IntoBytes) { let _: Result<api::host::Mirror<bytes::Bytes>, api::Error> = <api::host::Handle>::mirror(a, b).await; }
    async fn _41<T: serde::de::DeserializeOwned + Send + Sync + 'static>(a: &api::host::Handle, b: impl api::IntoBytes, c: api::host::Encoding) { let _: Result<api::host::Mirror<T>, api::Error> = <api::host::Handle>::mirror_typed::<T>(a, b, c).await; }
    fn _42(a: &api::host::Handle) { let _: api::host::Pending<api::View> = <api::host::Handle>::view(a); }
    fn _43(a: &api::host::Handle, b: api::Read) { let _: api::host::Pending<api::View> = <api::host::Handle>::view_with(a, b); }
    async fn _44(a: &api::host::Handle, b: impl Into<api::Scan>, c: api::Read) { let _: Result<api::Page, api::Error> = <api::host::Handle>::scan(a, b, c).await; }
    async fn _45(a: &api::host::Handle, b: api::KeyRange) { let _: Result<u64, api::Error> = <api::host::Handle>::count(a, b).await; }
    async fn _46(a: &api::host::Handle) { let _: Result<usize, api::Error> = <api::host::Handle>::len(a).await; }
    async fn _47(a: &api::host::Handle) { let _: Result<bool, api::Error> = <api::host::Handle>::is_empty(a).await; }
    async fn _48(a: &api::host::Handle, b: impl Into<api::host::Watch>) { let _: Result<api::host::Watcher, api::Error> = <api::host::Handle>::watch(a, b).await; }
    async fn _49(a: &api::host::Handle, b: impl api::IntoBytes) { let _: Result<api::host::Watcher, api::Error> = <api::host::Handle>::watch_prefix(a, b).await; }
    fn _50(a: &api::host::Handle, b: api::KeyRange, c: api::Position) { let _: api::host::Pending<api::Watched> = <api::host::Handle>::watched(a, b, c); }
    fn _51(a: &api::host::Handle, b: api::Read) { let _: api::host::Pending<api::BackupStream> = <api::host::Handle>::backup(a, b); }
    async fn _52(a: &api::host::Handle, b: &api::Backup) { let _: Result<usize, api::Error> = <api::host::Handle>::load(a, b).await; }
    async fn _53(a: &api::host::Handle, b: impl api::IntoBytes, c: impl api::IntoBytes, d: std::time::Duration) { let _: Result<(), api::Error> = <api::host::Handle>::register(a, b, c, d).await; }
    async fn _54(a: &api::host::Handle) { let _: Result<(), api::Fault> = <api::host::Handle>::ended(a).await; }
    async fn _55(a: &api::host::Handle) { let _: Result<(), api::Error> = <api::host::Handle>::readiness(a).await; }
    async fn _56(a: &api::host::Handle) { let _: Result<String, api::Error> = <api::host::Handle>::prometheus(a).await; }
    fn _57(a: &api::host::Handle) { let _: std::time::SystemTime = <api::host::Handle>::time_of_day(a); }
    fn _58(a: &api::host::Handle) { let _: u128 = <api::host::Handle>::random_id(a); }
    fn _59(a: &api::host::Handle, b: Option<api::host::Backlog>) { let _: Result<api::host::Subscription, api::host::TooManyWatchers> = <api::host::Handle>::subscribe(a, b); }
    async fn _60<T, E: From<api::Error>>(a: &api::host::Handle, b: impl FnMut(&mut api::host::Transaction) -> Result<T, E>) { let _: Result<T, E> = <api::host::Handle>::transaction::<T, E>(a, b).await; }
    async fn _61<V: api::IntoBytes, T, E: From<api::Error>>(a: &api::host::Handle, b: impl api::IntoBytes, c: impl FnMut(Option<&[u8]>) -> Result<(V, T), E>) { let _: Result<T, E> = <api::host::Handle>::try_update::<V, T, E>(a, b, c).await; }
    async fn _62<V: serde::Serialize + serde::de::DeserializeOwned, T, E: From<api::Error>>(a: &api::host::Handle, b: impl api::IntoBytes, c: api::host::Encoding, d: impl FnMut(Option<V>) -> Result<(V, T), E>) { let _: Result<T, E> = <api::host::Handle>::try_update_typed::<V, T, E>(a, b, c, d).await; }
    async fn _63<V: api::IntoBytes>(a: &api::host::Handle, b: impl api::IntoBytes, c: impl FnMut(Option<&[u8]>) -> V) { let _: Result<api::host::Commit, api::Error> = <api::host::Handle>::update::<V>(a, b, c).await; }
    async fn _64<T: serde::Serialize + serde::de::DeserializeOwned>(a: &api::host::Handle, b: impl api::IntoBytes, c: api::host::Encoding, d: impl FnMut(Option<T>) -> T) { let _: Result<api::host::Commit, api::Error> = <api::host::Handle>::update_typed::<T>(a, b, c, d).await; }
    fn _65(a: std::sync::Arc<api::host::Link>, b: std::time::Duration) { let _: api::host::Handle = <api::host::Handle>::new(a, b); }
    fn _66(a: &api::host::Handle) { let _: Option<api::record::FlightRecording> = <api::host::Handle>::record(a); }
    fn _67(a: &api::host::Handle, b: std::time::Duration) { let _: api::host::Handle = <api::host::Handle>::with_timeout(a, b); }
    fn _68(a: &api::host::Handle, b: impl Into<api::Expiry>) { let _: api::host::Handle = <api::host::Handle>::with_expiry(a, b); }
    fn _69(a: &api::host::Handle) { let _: &std::sync::Arc<api::host::Link> = <api::host::Handle>::link(a); }
    fn _70(a: &api::host::Handle) { let _: &api::NodeId = <api::host::Handle>::id(a); }
    fn _71<T>(a: &api::host::Handle, b: api::Request, c: api::host::ReadAnswer<T>) { let _: api::host::Pending<T> = <api::host::Handle>::ask::<T>(a, b, c); }
    async fn _72(a: &api::host::Handle, b: api::Request) { let _: api::Answer = <api::host::Handle>::answer(a, b).await; }
    fn _73(a: &api::host::Handle) { let _: api::Instant = <api::host::Handle>::now(a); }
    fn _74(a: &api::host::Handle, b: std::time::Duration) { let _: api::host::Sleep = <api::host::Handle>::sleep(a, b); }
    async fn _75<T>(a: &api::host::Handle, b: std::time::Duration, c: impl Future<Output = T>) { let _: Option<T> = <api::host::Handle>::within::<T>(a, b, c).await; }
    fn _76(a: &api::host::Handle) { let _: bool = <api::host::Handle>::is_client(a); }
    fn _traits() where api::host::Handle: AsRef<api::host::Handle> + Clone + Send + Sync + Unpin + std::fmt::Debug {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Holder as _;
    fn _shape(a: &api::host::Holder) { match a {
        api::host::Holder { name, token, .. } => { let _: &String = name; let _: &u64 = token; }
    } }
    fn _traits() where api::host::Holder: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::HolderWatcher as _;
    fn _1(a: &api::host::HolderWatcher) { let _: Option<api::host::Holder> = <api::host::HolderWatcher>::current(a); }
    async fn _2(a: &mut api::host::HolderWatcher) { let _: Result<Option<api::host::Holder>, api::Error> = <api::host::HolderWatcher>::changed(a).await; }
    fn _traits() where api::host::HolderWatcher: Clone + Send + Sync + Unpin + std::fmt::Debug {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Inbox as _;
    fn _1<R: api::host::Requester>(a: &api::Limits, b: impl Fn() + Send + Sync + 'static) { let _: api::host::Inbox<R> = <api::host::Inbox<R>>::new(a, b); }
    fn _2<R: api::host::Requester>(a: &api::host::Inbox<R>, b: api::Request, c: std::time::Duration, d: R) { let _: () = <api::host::Inbox<R>>::ask(a, b, c, d); }
    fn _3<R: api::host::Requester>(a: &api::host::Inbox<R>) { let _: u64 = <api::host::Inbox<R>>::next_lease(a); }
    fn _4<R: api::host::Requester>(a: &api::host::Inbox<R>, b: impl FnOnce() -> R) { let _: () = <api::host::Inbox<R>>::stop(a, b); }
    fn _5<R: api::host::Requester>(a: &api::host::Inbox<R>) { let _: bool = <api::host::Inbox<R>>::is_stopping(a); }
    fn _6<R: api::host::Requester>(a: &api::host::Inbox<R>, b: api::host::Ask<R>) { let _: () = <api::host::Inbox<R>>::push(a, b); }
    fn _7<R: api::host::Requester>(a: &api::host::Inbox<R>, b: bool) { let _: () = <api::host::Inbox<R>>::listen(a, b); }
    fn _8<R: api::host::Requester>(a: &api::host::Inbox<R>, b: &api::host::RenewalError) { let _: () = <api::host::Inbox<R>>::refuse_certificates(a, b); }
    fn _9<R: api::host::Requester>(a: &api::host::Inbox<R>) { let _: bool = <api::host::Inbox<R>>::may_wait(a); }
    fn _10<R: api::host::Requester>(a: &api::host::Inbox<R>) { let _: () = <api::host::Inbox<R>>::end_wait(a); }
    fn _11<R: api::host::Requester>(a: &api::host::Inbox<R>, b: &api::host::End) { let _: () = <api::host::Inbox<R>>::end(a, b); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Jammed as _;
    fn _1(a: api::NodeId) { let _: api::host::Jammed = <api::host::Jammed>::new(a); }
    fn _2(a: &mut api::host::Jammed, b: &std::io::Error) { let _: () = <api::host::Jammed>::tell(a, b); }
    fn _traits() where api::host::Jammed: Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Journal as _;
    fn _1(a: api::NodeId) { let _: api::host::Journal = <api::host::Journal>::new(a); }
    fn _2(a: &mut api::host::Journal, b: &api::Event) { let _: () = <api::host::Journal>::note(a, b); }
    fn _traits() where api::host::Journal: Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Lease as _;
    fn _1(a: &api::host::Lease) { let _: api::LeaseId = <api::host::Lease>::id(a); }
    fn _2(a: &api::host::Lease) { let _: std::time::Duration = <api::host::Lease>::remaining(a); }
    fn _3(a: &api::host::Lease) { let _: bool = <api::host::Lease>::is_lost(a); }
    async fn _4(a: &api::host::Lease, b: std::time::Duration) { let _: bool = <api::host::Lease>::wait_lost(a, b).await; }
    async fn _5(a: &api::host::Lease) { let _: () = <api::host::Lease>::lost(a).await; }
    async fn _6(a: api::host::Lease) { let _: Result<(), api::Error> = <api::host::Lease>::revoke(a).await; }
    fn _7(a: &api::host::Lease) { let _: api::Expiry = a.into(); }
    fn _traits() where api::host::Lease: Send + Sync + Unpin + std::fmt::Debug {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Link as _;
    fn _shape(a: &api::host::Link) { match a {
        api::host::Link { inbox, published, subscribers, .. } => { let _: &api::host::Inbox<api::host::Promise> = inbox; let _: &api::host::Published = published; let _: &api::host::Subscribers = subscribers; }
    } }
    fn _2(a: &api::host::Link) { let _: Option<std::time::Duration> = <api::host::Link>::look_every(a); }
    fn _3(a: &api::host::Link, b: std::time::Duration) { let _: () = <api::host::Link>::look_at_files(a, b); }
    fn _4(a: api::host::About, b: &api::Limits, c: Option<api::host::Renewal>, d: impl api::host::Runtime + 'static, e: impl Fn() + Send + Sync + 'static) { let _: api::host::Link = <api::host::Link>::new(a, b, c, d, e); }
    fn _5(a: api::host::Link, b: Option<api::host::Flight>) { let _: api::host::Link = <api::host::Link>::with_flight(a, b); }
    fn _6(a: &api::host::Link) { let _: () = <api::host::Link>::stop(a); }
    fn _7(a: &api::host::Link) { let _: () = <api::host::Link>::leave(a); }
    fn _8(a: &api::host::Link) { let _: Vec<(api::Request, std::time::Duration, api::host::Promise)> = <api::host::Link>::take_requests(a); }
    fn _9(a: &api::host::Link, b: u64, c: Option<api::Instant>) { let _: () = <api::host::Link>::lease(a, b, c); }
    fn _10(a: &api::host::Link, b: &api::host::End) { let _: () = <api::host::Link>::end(a, b); }
    fn _traits() where api::host::Link: Send + Sync + Unpin + std::fmt::Debug {}
};
#[cfg(all(feature = "host", feature = "inspect"))]
const _: () = {
    use api::host::LocalRedis as _;
    fn _1(a: &mut api::host::LocalRedis, b: &[u8]) { let _: Vec<u8> = <api::host::LocalRedis>::ask(a, b); }
    fn _traits() where api::host::LocalRedis: Default + Send + Sync + Unpin + std::fmt::Debug {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Lock as _;
    fn _1(a: api::host::Lock) { let _: (api::host::Lease, u64) = <api::host::Lock>::into_parts(a); }
    fn _2(a: &api::host::Lock) { let _: u64 = <api::host::Lock>::token(a); }
    fn _3(a: &api::host::Lock) { let _: api::Op = <api::host::Lock>::check(a); }
    fn _4(a: &api::host::Lock, b: &mut api::host::Transaction) { let _: Result<(), api::Error> = <api::host::Lock>::check_in(a, b); }
    fn _5(a: &api::host::Lock) { let _: &api::host::Lease = <api::host::Lock>::lease(a); }
    async fn _6(a: api::host::Lock) { let _: Result<(), api::Error> = <api::host::Lock>::unlock(a).await; }
    fn _traits() where api::host::Lock: Send + Sync + Unpin + api::host::command::Held + std::fmt::Debug {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::LockPlace as _;
    fn _1(a: &[u8], b: api::LeaseId) { let _: api::host::LockPlace = <api::host::LockPlace>::new(a, b); }
    fn _2(a: &api::host::LockPlace, b: &api::NodeId, c: bool) { let _: api::Batch = <api::host::LockPlace>::enter(a, b, c); }
    fn _3(a: &[api::OpResult]) { let _: Result<bool, api::Error> = <api::host::LockPlace>::has_entered(a); }
    fn _4(a: &api::host::LockPlace) { let _: api::Request = <api::host::LockPlace>::request(a); }
    fn _5(a: &api::host::LockPlace, b: &api::View) { let _: Result<api::host::Turn, api::Error> = <api::host::LockPlace>::look(a, b); }
    fn _traits() where api::host::LockPlace: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Loopback as _;
    fn _1(a: &api::Config, b: std::net::SocketAddr) { let _: api::host::Loopback = <api::host::Loopback>::new(a, b); }
    fn _2(a: &api::host::Loopback, b: &[std::net::SocketAddr]) { let _: () = <api::host::Loopback>::dials(a, b); }
    fn _3(a: &api::host::Loopback, b: &mut api::Answer) { let _: () = <api::host::Loopback>::add_to(a, b); }
    fn _traits() where api::host::Loopback: Default + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Mirror as _;
    fn _1<T>(a: &api::host::Mirror<T>) { let _: api::host::MirrorView<T> = <api::host::Mirror<T>>::view(a); }
    fn _2<T>(a: &api::host::Mirror<T>) { let _: std::time::Duration = <api::host::Mirror<T>>::age(a); }
    async fn _3<T>(a: &mut api::host::Mirror<T>) { let _: Result<api::host::MirrorView<T>, api::Error> = <api::host::Mirror<T>>::changed(a).await; }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::MirrorView as _;
    fn _1<T>(a: &api::host::MirrorView<T>) { let _: u64 = <api::host::MirrorView<T>>::revision(a); }
    fn _2<T>(a: &api::host::MirrorView<T>, b: impl AsRef<[u8]>) { let _: Result<Option<&T>, api::Error> = <api::host::MirrorView<T>>::get(a, b); }
    fn _3<T>(a: &api::host::MirrorView<T>) { let _ = <api::host::MirrorView<T>>::iter(a); }
    fn _4<T>(a: &api::host::MirrorView<T>) { let _: usize = <api::host::MirrorView<T>>::len(a); }
    fn _5<T>(a: &api::host::MirrorView<T>) { let _: bool = <api::host::MirrorView<T>>::is_empty(a); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Monitor as _;
    fn _1(a: &api::Config) { let _: Result<Option<api::host::Monitor>, api::host::StartError> = <api::host::Monitor>::bind(a); }
    fn _2(a: &api::host::Monitor) { let _: std::net::SocketAddr = <api::host::Monitor>::local_addr(a); }
    fn _3<N: api::host::Observe>(a: &api::host::Monitor, b: impl Fn() -> Option<N> + Send + Sync + 'static) { let _: Result<(), api::host::StartError> = <api::host::Monitor>::serve::<N>(a, b); }
    fn _4(a: &api::host::Monitor) { let _: () = <api::host::Monitor>::close(a); }
    fn _traits() where api::host::Monitor: Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::News as _;
    fn _shape(a: &api::host::News) { match a {
        api::host::News { leader, is_leader, is_member, metrics, is_open, end, .. } => { let _: &Option<api::NodeId> = leader; let _: &bool = is_leader; let _: &bool = is_member; let _: &api::Metrics = metrics; let _: &bool = is_open; let _: &Option<api::host::End> = end; }
    } }
    fn _2(a: &api::host::News, b: u64) { let _: std::time::Duration = <api::host::News>::lease_left(a, b); }
    fn _3(a: &mut api::host::News) { let _: bool = <api::host::News>::open(a); }
    fn _4(a: &mut api::host::News, b: api::host::End) { let _: bool = <api::host::News>::end(a, b); }
    fn _5(a: &api::host::News) { let _: Option<Result<api::NodeId, api::Error>> = <api::host::News>::leader_or_end(a); }
    fn _6(a: &api::host::News) { let _: Option<Result<(), api::Error>> = <api::host::News>::member_or_end(a); }
    fn _7(a: &api::host::News) { let _: Option<Result<(), api::StorageFault>> = <api::host::News>::open_or_end(a); }
    fn _8(a: &api::host::News) { let _: Option<api::Fault> = <api::host::News>::fault(a); }
    fn _traits() where api::host::News: Clone + Default + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = { use api::host::NodeInfo as _; };
#[cfg(feature = "host")]
const _: () = { use api::host::NodeState as _; };
#[cfg(feature = "host")]
const _: () = {
    use api::host::Notice as _;
    fn _shape(a: &api::host::Notice) { match a {
        api::host::Notice::Event { 0: _0 } => { let _: &api::Event = _0; }
        api::host::Notice::Lagged { missed } => { let _: &u64 = missed; }
        api::host::Notice::Resync { revision } => { let _: &u64 = revision; }
        api::host::Notice::Damaged { 0: _0 } => { let _: &api::Damage = _0; }
        _ => {}
    } }
    fn _2(a: &api::host::Notice) { let _: Option<&api::Event> = <api::host::Notice>::event(a); }
    fn _3(a: &api::host::Notice) { let _: Option<&api::Change> = <api::host::Notice>::change(a); }
    fn _traits() where api::host::Notice: Clone + Eq + From<api::Event> + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Observe as _;
    fn _1<S: api::host::Observe>(a: &S) { let _: bool = <S as api::host::Observe>::ready(a); }
    fn _2<S: api::host::Observe>(a: &S, b: std::time::Duration) { let _: Result<(), api::Error> = <S as api::host::Observe>::wait_serving(a, b); }
    fn _3<S: api::host::Observe>(a: &S) { let _: api::Metrics = <S as api::host::Observe>::metrics(a); }
    fn _4<S: api::host::Observe>(a: &S, b: std::time::Duration) { let _: Option<Result<api::Status, api::Error>> = <S as api::host::Observe>::status_within(a, b); }
    struct Own<S>(S); impl<S: api::host::Observe> api::host::Observe for Own<S> {
        fn ready(self: &Self) -> bool { unreachable!() }
        fn metrics(self: &Self) -> api::Metrics { unreachable!() }
        fn status_within(self: &Self, timeout: std::time::Duration) -> Option<Result<api::Status, api::Error>> { unreachable!() }
    }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Pending as _;
    fn _1<T>(a: &mut api::host::Pending<T>) { let _: Option<Result<T, api::Error>> = <api::host::Pending<T>>::try_take(a); }
    fn _2<T>(a: &mut api::host::Pending<T>, b: &mut std::task::Context<'_>) { let _: std::task::Poll<Result<T, api::Error>> = <api::host::Pending<T>>::poll_answer(a, b); }
    fn _3<T>(a: &api::host::Pending<T>) { let _: () = <api::host::Pending<T>>::check_not_taken(a); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Perform as _;
    fn _1<S: api::host::Perform>(a: &mut S, b: api::DiskOp) { let _: Result<api::DiskDone, api::DiskError> = <S as api::host::Perform>::perform(a, b); }
    struct Own<S>(S); impl<S: api::host::Perform> api::host::Perform for Own<S> where Own<S>: Send + 'static {
        fn perform(self: &mut Self, what: api::DiskOp) -> Result<api::DiskDone, api::DiskError> { unreachable!() }
    }
};
#[cfg(feature = "host")]
const _: () = { use api::host::PreparedClient as _; };
#[cfg(feature = "host")]
const _: () = { use api::host::PreparedNode as _; };
#[cfg(feature = "host")]
const _: () = {
    use api::host::Promise as _;
    fn _1<T>(a: api::host::ReadAnswer<T>) { let _: (api::host::Promise, api::host::Pending<T>) = <api::host::Promise>::new::<T>(a); }
    fn _2(a: api::host::Promise, b: Result<api::Answer, api::Error>) { let _: () = <api::host::Promise>::keep(a, b); }
    fn _traits() where api::host::Promise: Send + Sync + Unpin + api::host::Requester + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Published as _;
    fn _1(a: &api::host::Published, b: impl FnOnce(&mut api::host::News) -> bool) { let _: () = <api::host::Published>::change(a, b); }
    fn _2<T>(a: &api::host::Published, b: impl FnOnce(&api::host::News) -> T) { let _: T = <api::host::Published>::read::<T>(a, b); }
    async fn _3<T>(a: &api::host::Published, b: impl Fn(&api::host::News) -> Option<T>) { let _: T = <api::host::Published>::wait::<T>(a, b).await; }
    fn _traits() where api::host::Published: Default + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = { use api::host::ReadAnswer as _; };
#[cfg(feature = "host")]
const _: () = {
    use api::host::Recorders as _;
    fn _1(a: &api::Config, b: &api::Settings, c: &api::Seed) { let _: Result<api::host::Recorders, api::host::StartError> = <api::host::Recorders>::open(a, b, c); }
    fn _traits() where api::host::Recorders: Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::RecoverError as _;
    fn _shape(a: &api::host::RecoverError) { match a {
        api::host::RecoverError::Directory { 0: _0 } => { let _: &api::host::StartError = _0; }
        api::host::RecoverError::Recovery { 0: _0 } => { let _: &api::storage::NoRecovery = _0; }
        _ => {}
    } }
    fn _traits() where api::host::RecoverError: From<api::host::StartError> + From<api::storage::NoRecovery> + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Recoverable as _;
    fn _1(a: impl AsRef<std::path::Path>) { let _: Result<api::host::Recoverable, api::host::RecoverError> = <api::host::Recoverable>::open(a); }
    fn _2(a: &api::host::Recoverable) { let _: &api::Recovery = <api::host::Recoverable>::report(a); }
    fn _3(a: api::host::Recoverable) { let _: Result<api::host::Recovered, api::host::RecoverError> = <api::host::Recoverable>::accept_data_loss(a); }
    fn _traits() where api::host::Recoverable: Send + Sync + Unpin + std::fmt::Debug {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Recovered as _;
    fn _shape(a: &api::host::Recovered) { match a {
        api::host::Recovered { report, set_aside, prefix, .. } => { let _: &api::Recovery = report; let _: &usize = set_aside; let _: &String = prefix; }
    } }
    fn _traits() where api::host::Recovered: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::RedisPort as _;
    fn _1(a: &api::Config) { let _: Result<Option<api::host::RedisPort>, api::host::StartError> = <api::host::RedisPort>::bind(a); }
    fn _2(a: &api::host::RedisPort) { let _: Option<std::net::SocketAddr> = <api::host::RedisPort>::sentinel_addr(a); }
    fn _3(a: &api::host::RedisPort) { let _: std::net::SocketAddr = <api::host::RedisPort>::local_addr(a); }
    fn _4(a: &api::host::RedisPort, b: &api::host::Handle) { let _: () = <api::host::RedisPort>::reload_with(a, b); }
    fn _5<N: api::host::ServeRedis>(a: &api::host::RedisPort, b: impl Fn() -> Option<N> + Send + 'static) { let _: Result<(), api::host::StartError> = <api::host::RedisPort>::serve::<N>(a, b); }
    // `<api::host::RedisPort>::serve_with` takes a type that programs cannot name.
    fn _7(a: &api::host::RedisPort) { let _: () = <api::host::RedisPort>::close(a); }
    fn _traits() where api::host::RedisPort: Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Renewal as _;
    fn _1(a: &api::Config) { let _: Result<(api::host::Renewal, api::tls::Policy), api::ConfigError> = <api::host::Renewal>::begin(a); }
    fn _2(a: &api::host::Renewal) { let _: Option<std::time::Duration> = <api::host::Renewal>::look_every(a); }
    fn _3(a: &mut api::host::Renewal, b: &api::Tls) { let _: Result<api::tls::Policy, api::ConfigError> = <api::host::Renewal>::take(a, b); }
    fn _4(a: &mut api::host::Renewal) { let _: Result<Option<api::tls::Policy>, api::host::RenewalError> = <api::host::Renewal>::reload(a); }
    fn _5(a: &mut api::host::Renewal) { let _: Result<Option<api::tls::Policy>, api::host::RenewalError> = <api::host::Renewal>::look(a); }
    fn _traits() where api::host::Renewal: Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::RenewalError as _;
    fn _shape(a: &api::host::RenewalError) { match a {
        api::host::RenewalError::Bad { 0: _0 } => { let _: &api::ConfigError = _0; }
        api::host::RenewalError::NoFiles {} => {}
        api::host::RenewalError::Ended { 0: _0 } => { let _: &api::Error = _0; }
        _ => {}
    } }
    fn _traits() where api::host::RenewalError: Clone + Eq + From<api::ConfigError> + From<api::Error> + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Requester as _;
    fn _1<S: api::host::Requester>(a: &mut S) { let _: () = <S as api::host::Requester>::doubtful(a); }
    fn _2<S: api::host::Requester>(a: S, b: api::Refusal) { let _: () = <S as api::host::Requester>::refuse(a, b); }
    fn _3<S: api::host::Requester>(a: &S) { let _: bool = <S as api::host::Requester>::is_measured(a); }
    // `<S as api::host::Requester>::report_drop` takes a type that programs cannot name.
    struct Own<S>(S); impl<S: api::host::Requester> api::host::Requester for Own<S> {
        fn doubtful(self: &mut Self) -> () { unreachable!() }
        fn refuse(self: Self, why: api::Refusal) -> () { unreachable!() }
    }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Runtime as _;
    fn _1<S: api::host::Runtime>(a: &S, b: std::time::Duration) { let _: api::host::Sleep = <S as api::host::Runtime>::sleep(a, b); }
    fn _2<S: api::host::Runtime>(a: &S) { let _: api::host::TimeSource = <S as api::host::Runtime>::clock(a); }
    struct Own<S>(S); impl<S: api::host::Runtime> api::host::Runtime for Own<S> where Own<S>: Send + Sync {
        fn sleep(self: &Self, span: std::time::Duration) -> api::host::Sleep { unreachable!() }
    }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::ServeRedis as _;
    fn _1<S: api::host::ServeRedis>(a: &S, b: api::Read) { let _ = <S as api::host::ServeRedis>::submit_view(a, b); }
    fn _2<S: api::host::ServeRedis>(a: &S, b: api::Batch) { let _ = <S as api::host::ServeRedis>::submit_batch(a, b); }
    fn _3<S: api::host::ServeRedis>(a: &S, b: api::Position) { let _ = <S as api::host::ServeRedis>::submit_watch(a, b); }
    fn _4<S: api::host::ServeRedis>(a: &S) { let _: Option<&api::host::Handle> = <S as api::host::ServeRedis>::redis_handle(a); }
    struct Own<S>(S); impl<S: api::host::ServeRedis> api::host::ServeRedis for Own<S> {
        fn submit_view(self: &Self, read: api::Read) -> impl Future<Output = Result<api::View, api::Error>> + Send + 'static { self.0.submit_view(read) }
        fn submit_batch(self: &Self, batch: api::Batch) -> impl Future<Output = Result<api::BatchResult, api::Error>> + Send + 'static { self.0.submit_batch(batch) }
        fn submit_watch(self: &Self, after: api::Position) -> impl Future<Output = Result<api::Watched, api::Error>> + Send + 'static { self.0.submit_watch(after) }
    }
};
#[cfg(all(feature = "host", feature = "inspect"))]
const _: () = {
    use api::host::SimulatedRedis as _;
    fn _1(a: api::host::Handle, b: std::time::Duration) { let _: api::host::SimulatedRedis = <api::host::SimulatedRedis>::new(a, b); }
    fn _2(a: api::host::Handle, b: std::time::Duration, c: impl Fn() -> api::Instant + Send + Sync + 'static) { let _: api::host::SimulatedRedis = <api::host::SimulatedRedis>::with_script_clock(a, b, c); }
    fn _3(a: &mut api::host::SimulatedRedis, b: u64) { let _: () = <api::host::SimulatedRedis>::connect(a, b); }
    fn _4(a: &mut api::host::SimulatedRedis, b: u64) { let _: bool = <api::host::SimulatedRedis>::take_closed(a, b); }
    fn _5(a: &mut api::host::SimulatedRedis, b: u64) { let _: () = <api::host::SimulatedRedis>::disconnect(a, b); }
    fn _6(a: &mut api::host::SimulatedRedis, b: u64, c: &[u8]) { let _: () = <api::host::SimulatedRedis>::receive(a, b, c); }
    fn _7(a: &mut api::host::SimulatedRedis, b: std::time::Duration, c: std::time::Duration, d: &mut std::task::Context<'_>) { let _: () = <api::host::SimulatedRedis>::poll(a, b, c, d); }
    fn _8(a: &mut api::host::SimulatedRedis, b: u64) { let _: Vec<u8> = <api::host::SimulatedRedis>::take(a, b); }
    fn _traits() where api::host::SimulatedRedis: Send + Unpin + std::fmt::Debug {}
};
#[cfg(feature = "host")]
const _: () = { use api::host::Sleep as _; };
#[cfg(feature = "host")]
const _: () = {
    use api::host::StartError as _;
    fn _shape(a: &api::host::StartError) { match a {
        api::host::StartError::Config { 0: _0 } => { let _: &api::ConfigError = _0; }
        api::host::StartError::Bind { address, source } => { let _: &api::Address = address; let _: &std::io::Error = source; }
        api::host::StartError::Directory { path, source } => { let _: &std::path::PathBuf = path; let _: &std::io::Error = source; }
        api::host::StartError::OtherOwner { path, owner, user, dir } => { let _: &std::path::PathBuf = path; let _: &u32 = owner; let _: &u32 = user; let _: &std::path::PathBuf = dir; }
        api::host::StartError::DirectoryInUse { path, holder } => { let _: &std::path::PathBuf = path; let _: &Option<u32> = holder; }
        api::host::StartError::HalfRestored { path } => { let _: &std::path::PathBuf = path; }
        api::host::StartError::Control { path, source } => { let _: &std::path::PathBuf = path; let _: &std::io::Error = source; }
        api::host::StartError::Storage { 0: _0 } => { let _: &api::StorageFault = _0; }
        api::host::StartError::Io { what, source } => { let _: &&'static str = what; let _: &std::io::Error = source; }
        _ => {}
    } }
    fn _2(a: &'static str, b: std::io::Error) { let _: api::host::StartError = <api::host::StartError>::io(a, b); }
    fn _traits() where api::host::StartError: From<api::ConfigError> + From<api::StorageFault> + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display {}
};
#[cfg(feature = "host")]
const _: () = { use api::host::StopReason as _; };
#[cfg(feature = "host")]
const _: () = {
    use api::host::StoreConfig as _;
    fn _shape(a: &api::host::StoreConfig) { match a {
        api::host::StoreConfig::Node { 0: _0 } => { let _: &api::Config = _0; }
        api::host::StoreConfig::Client { 0: _0 } => { let _: &api::ClientConfig = _0; }
        _ => {}
    } }
    fn _traits() where api::host::StoreConfig: Clone + From<api::ClientConfig> + From<api::Config> + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Subscribers as _;
    fn _1(a: &api::host::Subscribers, b: &mut api::Metrics) { let _: () = <api::host::Subscribers>::add_to(a, b); }
    fn _2(a: &api::host::Subscribers, b: &[api::Event]) { let _: () = <api::host::Subscribers>::publish(a, b); }
    fn _traits() where api::host::Subscribers: Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Subscription as _;
    fn _1(a: &api::host::Subscription, b: &std::task::Context<'_>) { let _: std::task::Poll<Option<api::host::Notice>> = <api::host::Subscription>::poll(a, b); }
    fn _2(a: &api::host::Subscription) { let _: Option<api::host::Notice> = <api::host::Subscription>::try_next(a); }
    fn _3(a: &api::host::Subscription) { let _: bool = <api::host::Subscription>::is_over(a); }
    fn _traits() where api::host::Subscription: Send + Sync + Unpin + std::fmt::Debug {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Swap as _;
    fn _shape(a: &api::host::Swap) { match a {
        api::host::Swap::Swapped { revision } => { let _: &u64 = revision; }
        api::host::Swap::Mismatch { revision, actual } => { let _: &u64 = revision; let _: &Option<u64> = actual; }
    } }
    fn _2(a: &api::host::Swap) { let _: bool = <api::host::Swap>::swapped(a); }
    fn _traits() where api::host::Swap: Clone + Copy + Eq + From<api::BatchResult> + From<api::Outcome> + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Tickets as _;
    fn _1<R>() { let _: api::Ticket = <api::host::Tickets<R>>::OWN; }
    fn _2<R>(a: &mut api::host::Tickets<R>, b: R) { let _: api::Ticket = <api::host::Tickets<R>>::issue(a, b); }
    fn _3<R>(a: &mut api::host::Tickets<R>, b: api::Ticket) { let _: Option<R> = <api::host::Tickets<R>>::redeem(a, b); }
    fn _4<R>(a: &mut api::host::Tickets<R>) { let _ = <api::host::Tickets<R>>::all(a); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::TimeSource as _;
    fn _shape(a: &api::host::TimeSource) { match a {
        api::host::TimeSource::System { 0: _0 } => { let _: &api::host::Clock = _0; }
        api::host::TimeSource::Simulated { 0: _0 } => { let _: &std::sync::Arc<std::sync::atomic::AtomicU64> = _0; }
    } }
    fn _2(a: &api::host::TimeSource) { let _: api::Instant = <api::host::TimeSource>::now(a); }
    fn _traits() where api::host::TimeSource: Clone + Default + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::TooManyWatchers as _;
    fn _shape(a: &api::host::TooManyWatchers) { match a {
        api::host::TooManyWatchers { limit } => { let _: &usize = limit; }
    } }
    fn _traits() where api::host::TooManyWatchers: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Transaction as _;
    fn _1(a: &mut api::host::Transaction, b: impl api::IntoBytes) { let _: Result<Option<bytes::Bytes>, api::Error> = <api::host::Transaction>::get(a, b); }
    fn _2(a: &mut api::host::Transaction, b: impl api::IntoBytes, c: impl api::IntoBytes) { let _: () = <api::host::Transaction>::set(a, b, c); }
    fn _3(a: &mut api::host::Transaction, b: impl api::IntoBytes, c: impl api::IntoBytes, d: impl Into<api::Expiry>) { let _: () = <api::host::Transaction>::set_with(a, b, c, d); }
    fn _4(a: &mut api::host::Transaction, b: impl api::IntoBytes) { let _: () = <api::host::Transaction>::delete(a, b); }
    fn _traits() where api::host::Transaction: Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Turn as _;
    fn _shape(a: &api::host::Turn) { match a {
        api::host::Turn::Holds { 0: _0 } => { let _: &u64 = _0; }
        api::host::Turn::WaitsFor { 0: _0 } => { let _: &bytes::Bytes = _0; }
    } }
    fn _traits() where api::host::Turn: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Turns as _;
    fn _1<R: api::host::Requester>(a: api::NodeId, b: impl Into<api::host::Driven>, c: bool, d: std::time::Duration) { let _: api::host::Turns<R> = <api::host::Turns<R>>::new(a, b, c, d); }
    fn _2<R: api::host::Requester>(a: api::host::Turns<R>, b: api::host::Recorders) { let _: api::host::Turns<R> = <api::host::Turns<R>>::recorded_by(a, b); }
    // `<api::host::Turns<R>>::on_volume` takes a type that programs cannot name.
    fn _4<R: api::host::Requester>(a: &api::host::Turns<R>) { let _: Option<api::host::Flight> = <api::host::Turns<R>>::flight(a); }
    fn _5<R: api::host::Requester>(a: &api::host::Turns<R>) { let _: &api::host::Clock = <api::host::Turns<R>>::clock(a); }
    fn _6<R: api::host::Requester>(a: &api::host::Turns<R>, b: Option<api::Instant>) { let _: std::time::Duration = <api::host::Turns<R>>::max_wait(a, b); }
    fn _7<R: api::host::Requester>(a: &mut api::host::Turns<R>, b: &mut impl api::host::Adapter<Reply = R>) { let _: Option<api::host::End> = <api::host::Turns<R>>::turn(a, b); }
    fn _8<R: api::host::Requester>(a: &mut api::host::Turns<R>, b: &mut impl api::host::Adapter<Reply = R>, c: &api::host::End) { let _: () = <api::host::Turns<R>>::finish(a, b, c); }
    fn _9<R: api::host::Requester>(a: &mut api::host::Turns<R>, b: &api::host::End) { let _: api::host::Unwritten = <api::host::Turns<R>>::finish_recordings(a, b); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::TypedPage as _;
    fn _shape<T>(a: &api::host::TypedPage<T>) { match a {
        api::host::TypedPage { revision, pairs, count, next, .. } => { let _: &u64 = revision; let _: &Vec<(bytes::Bytes, Result<api::Versioned<T>, api::Error>)> = pairs; let _: &u64 = count; let _: &Option<api::Scan> = next; }
    } }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::TypedUpdate as _;
    fn _shape<T>(a: &api::host::TypedUpdate<T>) { match a {
        api::host::TypedUpdate { key, value, revision, previous, cause, .. } => { let _: &bytes::Bytes = key; let _: &Result<Option<T>, api::Error> = value; let _: &u64 = revision; let _: &Result<Option<api::Versioned<T>>, api::Error> = previous; let _: &api::Cause = cause; }
    } }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Unwritten as _;
    fn _1(a: &api::host::Unwritten) { let _: bool = <api::host::Unwritten>::is_written(a); }
    fn _2(a: api::host::Unwritten) { let _: () = <api::host::Unwritten>::wait(a); }
    fn _traits() where api::host::Unwritten: Send + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Visitor as _;
    fn _shape(a: &api::host::Visitor) { match a {
        api::host::Visitor::Program {} => {}
        api::host::Visitor::Member {} => {}
        api::host::Visitor::Operator {} => {}
    } }
    fn _traits() where api::host::Visitor: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Visitors as _;
    fn _1(a: api::NodeId, b: &api::Limits) { let _: api::host::Visitors = <api::host::Visitors>::new(a, b); }
    fn _2(a: &api::host::Visitors) { let _: usize = <api::host::Visitors>::max_strangers(a); }
    fn _3(a: &api::host::Visitors) { let _: usize = <api::host::Visitors>::max_connections(a); }
    fn _4(a: &mut api::host::Visitors, b: std::net::SocketAddr, c: usize) { let _: bool = <api::host::Visitors>::lets_in(a, b, c); }
    fn _5(a: &mut api::host::Visitors, b: std::net::SocketAddr, c: &std::io::Error) { let _: () = <api::host::Visitors>::lacks_files(a, b, c); }
    fn _6(a: &mut api::host::Visitors, b: std::net::SocketAddr, c: std::net::SocketAddr) { let _: () = <api::host::Visitors>::cut(a, b, c); }
    fn _7(a: &mut api::host::Visitors, b: std::net::SocketAddr) { let _: () = <api::host::Visitors>::late(a, b); }
    fn _8(a: &mut api::host::Visitors, b: std::net::IpAddr, c: String) { let _: () = <api::host::Visitors>::refused(a, b, c); }
    fn _9(a: &api::host::Visitors, b: &mut api::Metrics) { let _: () = <api::host::Visitors>::add_to(a, b); }
    fn _traits() where api::host::Visitors: Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Waiting as _;
    fn _1(a: &api::Limits) { let _: api::host::Waiting = <api::host::Waiting>::new(a); }
    fn _2(a: &mut api::host::Waiting, b: &api::Request) { let _: Result<(), api::Refusal> = <api::host::Waiting>::admit(a, b); }
    fn _3(a: &mut api::host::Waiting) { let _: () = <api::host::Waiting>::end(a); }
    fn _4(a: &api::host::Waiting, b: &mut api::Metrics) { let _: () = <api::host::Waiting>::add_to(a, b); }
    fn _traits() where api::host::Waiting: Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Watch as _;
    fn _1(a: api::host::Watch, b: impl Into<api::Position>) { let _: api::host::Watch = <api::host::Watch>::after(a, b); }
    fn _2(a: api::host::Watch) { let _: api::host::Watch = <api::host::Watch>::with_present(a); }
    fn _3(a: &api::host::Watch) { let _: &api::KeyRange = <api::host::Watch>::range(a); }
    fn _4(a: &api::host::Watch) { let _: api::Request = <api::host::Watch>::first_request(a); }
    fn _traits() where api::host::Watch: Clone + From<api::KeyRange> + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::WatchEvent as _;
    fn _shape<U>(a: &api::host::WatchEvent<U>) { match a {
        api::host::WatchEvent::Update { 0: _0 } => { let _: &U = _0; }
        api::host::WatchEvent::Gap { to } => { let _: &api::Position = to; }
        _ => {}
    } }
    fn _2<U: From<api::Update>>(a: api::host::WatchEvent) { let _: api::host::WatchEvent<U> = <api::host::WatchEvent>::convert::<U>(a); }
    fn _3<U>(a: api::host::WatchEvent, b: impl FnOnce(api::Update) -> U) { let _: api::host::WatchEvent<U> = <api::host::WatchEvent>::map::<U>(a, b); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Watcher as _;
    fn _1(a: &api::host::Watcher) { let _: api::Position = <api::host::Watcher>::position(a); }
    fn _2(a: &api::host::Watcher) { let _: bool = <api::host::Watcher>::is_complete(a); }
    fn _3(a: &api::host::Watcher) { let _: Option<&api::Error> = <api::host::Watcher>::end(a); }
    async fn _4(a: &mut api::host::Watcher) { let _: Option<api::host::WatchEvent> = <api::host::Watcher>::next(a).await; }
    async fn _5(a: &mut api::host::Watcher, b: std::time::Duration) { let _: Option<api::host::WatchEvent> = <api::host::Watcher>::next_timeout(a, b).await; }
    fn _6(a: &mut api::host::Watcher, b: &mut std::task::Context<'_>) { let _: std::task::Poll<Option<api::host::WatchEvent>> = <api::host::Watcher>::poll_next(a, b); }
    fn _traits() where api::host::Watcher: Send + Sync + Unpin + std::fmt::Debug {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::Worker as _;
    fn _1<P: api::host::Perform>(a: api::NodeId, b: P) { let _: api::host::Worker<P> = <api::host::Worker<P>>::new(a, b); }
    fn _2<P: api::host::Perform>(a: &mut api::host::Worker<P>, b: Vec<(api::OpId, api::DiskOp)>, c: impl FnMut(&mut Vec<api::host::DiskReport>)) { let _: () = <api::host::Worker<P>>::work(a, b, c); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::belongs_to as _;
    fn _1(a: &api::DiskOp, b: &api::DiskOp) { let _: bool = api::host::belongs_to(a, b); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::bind as _;
    fn _1(a: &api::Config) { let _: Result<std::net::TcpListener, api::host::StartError> = api::host::bind(a); }
};
#[cfg(feature = "dev-certs")]
const _: () = { use api::host::certs as _; };
#[cfg(feature = "dev-certs")]
const _: () = {
    use api::host::certs::Authority as _;
    fn _1(a: &str) { let _: Result<api::host::certs::Authority, api::host::certs::CertsError> = <api::host::certs::Authority>::new(a); }
    fn _2(a: &str, b: &str) { let _: Result<api::host::certs::Authority, api::host::certs::CertsError> = <api::host::certs::Authority>::from_pem(a, b); }
    fn _3(a: &api::host::certs::Authority) { let _: &str = <api::host::certs::Authority>::cert_pem(a); }
    fn _4(a: &api::host::certs::Authority) { let _: String = <api::host::certs::Authority>::key_pem(a); }
    fn _5(a: &api::host::certs::Authority, b: &api::NodeId) { let _: Result<api::host::certs::Issued, api::host::certs::CertsError> = <api::host::certs::Authority>::issue_node(a, b); }
    fn _6(a: &api::host::certs::Authority, b: &api::NodeId, c: &[String]) { let _: Result<api::host::certs::Issued, api::host::certs::CertsError> = <api::host::certs::Authority>::issue_node_for_hosts(a, b, c); }
    fn _7(a: &api::host::certs::Authority, b: &str) { let _: Result<api::host::certs::Issued, api::host::certs::CertsError> = <api::host::certs::Authority>::issue_client(a, b); }
    fn _traits() where api::host::certs::Authority: Send + Sync + Unpin + std::fmt::Debug {}
};
#[cfg(feature = "dev-certs")]
const _: () = {
    use api::host::certs::CertsError as _;
    fn _shape(a: &api::host::certs::CertsError) { match a {
        api::host::certs::CertsError::BadName { of, given } => { let _: &&'static str = of; let _: &String = given; }
        api::host::certs::CertsError::BadHost { given, .. } => { let _: &String = given; }
        api::host::certs::CertsError::BadAuthority { part, why } => { let _: &&'static str = part; let _: &String = why; }
        api::host::certs::CertsError::HalfAuthority { found, missing } => { let _: &std::path::PathBuf = found; let _: &std::path::PathBuf = missing; }
        api::host::certs::CertsError::Exists { path } => { let _: &std::path::PathBuf = path; }
        api::host::certs::CertsError::Collision { path, first, second } => { let _: &std::path::PathBuf = path; let _: &String = first; let _: &String = second; }
        api::host::certs::CertsError::Io { what, path, error } => { let _: &&'static str = what; let _: &std::path::PathBuf = path; let _: &std::io::Error = error; }
        api::host::certs::CertsError::Clock {} => {}
        api::host::certs::CertsError::Crypto { why } => { let _: &String = why; }
        _ => {}
    } }
    fn _traits() where api::host::certs::CertsError: Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display {}
};
#[cfg(feature = "dev-certs")]
const _: () = {
    use api::host::certs::Files as _;
    fn _shape(a: &api::host::certs::Files) { match a {
        api::host::certs::Files { identity, cert, key, .. } => { let _: &api::identity::Identity = identity; let _: &std::path::PathBuf = cert; let _: &std::path::PathBuf = key; }
    } }
    fn _traits() where api::host::certs::Files: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "dev-certs")]
const _: () = {
    use api::host::certs::Issued as _;
    fn _shape(a: &api::host::certs::Issued) { match a {
        api::host::certs::Issued { cert_pem, key_pem } => { let _: &String = cert_pem; let _: &String = key_pem; }
    } }
    fn _traits() where api::host::certs::Issued: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "dev-certs")]
const _: () = {
    use api::host::certs::Written as _;
    fn _shape(a: &api::host::certs::Written) { match a {
        api::host::certs::Written { ca, new_ca, issued, .. } => { let _: &std::path::PathBuf = ca; let _: &bool = new_ca; let _: &Vec<api::host::certs::Files> = issued; }
    } }
    fn _traits() where api::host::certs::Written: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "dev-certs")]
const _: () = {
    use api::host::certs::write_new as _;
    fn _1(a: &std::path::Path, b: &[api::NodeId], c: &[String]) { let _: Result<api::host::certs::Written, api::host::certs::CertsError> = api::host::certs::write_new(a, b, c); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::client_name as _;
    fn _1(a: &str) { let _: Result<String, String> = api::host::client_name(a); }
};
#[cfg(feature = "host")]
const _: () = { use api::host::command as _; };
#[cfg(feature = "host")]
const _: () = { use api::host::command::Awaited as _; };
#[cfg(feature = "host")]
const _: () = {
    use api::host::command::BYE as _;
    const _: &str = api::host::command::BYE;
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::command::COMMAND_GRACE as _;
    const _: std::time::Duration = api::host::command::COMMAND_GRACE;
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::command::COMMAND_LOCK_TTL as _;
    const _: std::time::Duration = api::host::command::COMMAND_LOCK_TTL;
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::command::Command as _;
    fn _shape(a: &api::host::command::Command) { match a {
        api::host::command::Command::Request { 0: _0 } => { let _: &api::host::command::request::Request = _0; }
        api::host::command::Command::Slow {} => {}
        api::host::command::Command::Largest {} => {}
        api::host::command::Command::Health {} => {}
        api::host::command::Command::Locks {} => {}
        api::host::command::Command::ForceUnlock { name, token, .. } => { let _: &Vec<u8> = name; let _: &Option<u64> = token; }
        api::host::command::Command::DeletePrefix { prefix, saves_copy, .. } => { let _: &Vec<u8> = prefix; let _: &bool = saves_copy; }
        api::host::command::Command::Further { 0: _0 } => { let _: &_ = _0; }
        _ => {}
    } }
    fn _2(a: &[u8]) { let _: Result<Option<api::host::command::Command>, String> = <api::host::command::Command>::parse(a); }
    fn _3(a: api::host::command::Command, b: &impl api::host::command::Operate) { let _: String = <api::host::command::Command>::answer(a, b); }
    fn _traits() where api::host::command::Command: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::command::Held as _;
    fn _1<S: api::host::command::Held>(a: &S) { let _: u64 = <S as api::host::command::Held>::token(a); }
    fn _2<S: api::host::command::Held>(a: &S) { let _: bool = <S as api::host::command::Held>::is_ending(a); }
    fn _3<S: api::host::command::Held>(a: &S) { let _: Option<std::time::Duration> = <S as api::host::command::Held>::remaining(a); }
    fn _4<S: api::host::command::Held>(a: Box<S>) { let _: Result<(), api::Error> = <S as api::host::command::Held>::unlock(a); }
    struct Own<S>(S); impl<S: api::host::command::Held> api::host::command::Held for Own<S> where Own<S>: Send {
        fn token(self: &Self) -> u64 { unreachable!() }
        fn is_ending(self: &Self) -> bool { unreachable!() }
        fn unlock(self: Box<Self>) -> Result<(), api::Error> { unreachable!() }
    }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::command::Operate as _;
    fn _1<S: api::host::command::Operate>(a: &S) { let _: &api::NodeId = <S as api::host::command::Operate>::id(a); }
    fn _2<S: api::host::command::Operate>(a: &S) { let _: bool = <S as api::host::command::Operate>::is_client(a); }
    fn _3<S: api::host::command::Operate>(a: &S, b: api::Command) { let _: Result<api::Outcome, api::Error> = <S as api::host::command::Operate>::submit(a, b); }
    fn _4<S: api::host::command::Operate>(a: &S, b: api::Batch) { let _: Result<api::BatchResult, api::Error> = <S as api::host::command::Operate>::batch(a, b); }
    fn _5<S: api::host::command::Operate>(a: &S, b: &[u8], c: std::time::Duration) { let _: Result<Option<u64>, api::Error> = <S as api::host::command::Operate>::lock(a, b, c); }
    fn _6<S: api::host::command::Operate>(a: &S, b: &[u8], c: std::time::Duration, d: api::host::command::Awaited<'_>) { let _: Result<Option<u64>, api::Error> = <S as api::host::command::Operate>::lock_while(a, b, c, d); }
    fn _7<S: api::host::command::Operate>(a: &S, b: &[u8], c: std::time::Duration, d: std::time::Duration, e: api::host::command::Awaited<'_>) { let _: Result<Option<Box<dyn api::host::command::Held>>, api::Error> = <S as api::host::command::Operate>::hold(a, b, c, d, e); }
    fn _8<S: api::host::command::Operate>(a: &S, b: &[u8]) { let _: Result<Option<u64>, api::Error> = <S as api::host::command::Operate>::unlock(a, b); }
    fn _9<S: api::host::command::Operate>(a: &S, b: bytes::Bytes, c: api::Read) { let _: Result<Option<api::Versioned>, api::Error> = <S as api::host::command::Operate>::get_with(a, b, c); }
    fn _10<S: api::host::command::Operate>(a: &S) { let _: Result<api::View, api::Error> = <S as api::host::command::Operate>::view(a); }
    fn _11<S: api::host::command::Operate>(a: &S, b: api::Read) { let _: Result<api::View, api::Error> = <S as api::host::command::Operate>::view_with(a, b); }
    fn _12<S: api::host::command::Operate>(a: &S, b: api::Scan) { let _: Result<api::Page, api::Error> = <S as api::host::command::Operate>::scan(a, b); }
    fn _13<S: api::host::command::Operate>(a: &S, b: &api::KeyRange) { let _: Result<api::Position, api::Error> = <S as api::host::command::Operate>::position(a, b); }
    fn _14<S: api::host::command::Operate>(a: &S, b: api::KeyRange, c: api::Position, d: std::time::Duration) { let _: Result<api::Watched, api::Error> = <S as api::host::command::Operate>::watched(a, b, c, d); }
    fn _15<S: api::host::command::Operate>(a: &S) { let _: Result<api::BackupStream, api::Error> = <S as api::host::command::Operate>::backup(a); }
    fn _16<S: api::host::command::Operate>(a: &S) { let _: () = <S as api::host::command::Operate>::note_backup(a); }
    fn _17<S: api::host::command::Operate>(a: &S) { let _: Option<api::record::FlightRecording> = <S as api::host::command::Operate>::record(a); }
    fn _18<S: api::host::command::Operate>(a: &S) { let _: Vec<api::Peer> = <S as api::host::command::Operate>::peers(a); }
    fn _19<S: api::host::command::Operate>(a: &S) { let _: Result<Vec<api::MemberStatus>, api::Error> = <S as api::host::command::Operate>::members(a); }
    fn _20<S: api::host::command::Operate>(a: &S) { let _: Option<api::NodeId> = <S as api::host::command::Operate>::leader_id(a); }
    fn _21<S: api::host::command::Operate>(a: &S) { let _: Result<api::Status, api::Error> = <S as api::host::command::Operate>::status(a); }
    fn _22<S: api::host::command::Operate>(a: &S) { let _: api::Metrics = <S as api::host::command::Operate>::metrics(a); }
    fn _23<S: api::host::command::Operate>(a: &S) { let _: Result<u64, api::Error> = <S as api::host::command::Operate>::snapshot(a); }
    fn _24<S: api::host::command::Operate>(a: &S, b: api::host::command::Awaited<'_>) { let _: Result<u64, api::Error> = <S as api::host::command::Operate>::snapshot_while(a, b); }
    fn _25<S: api::host::command::Operate>(a: &S, b: Option<&api::NodeId>, c: std::time::Duration) { let _: Result<(), api::Error> = <S as api::host::command::Operate>::transfer_leadership(a, b, c); }
    fn _26<S: api::host::command::Operate>(a: &S, b: api::MemberChange, c: std::time::Duration) { let _: Result<u64, api::Error> = <S as api::host::command::Operate>::submit_change(a, b, c); }
    fn _27<S: api::host::command::Operate>(a: &S, b: api::MemberChange, c: std::time::Duration, d: api::host::command::Awaited<'_>) { let _: Result<u64, api::Error> = <S as api::host::command::Operate>::submit_change_while(a, b, c, d); }
    fn _28<S: api::host::command::Operate>(a: &S, b: std::time::Duration) { let _: Result<u64, api::Error> = <S as api::host::command::Operate>::recover_accepting_data_loss(a, b); }
    fn _29<S: api::host::command::Operate>(a: &S) { let _: Result<(), api::host::RenewalError> = <S as api::host::command::Operate>::reload(a); }
    fn _30<S: api::host::command::Operate>(a: &S) { let _: bool = <S as api::host::command::Operate>::ready(a); }
    fn _31<S: api::host::command::Operate>(a: &S, b: std::time::Duration) { let _: Result<(), api::Error> = <S as api::host::command::Operate>::wait_ready(a, b); }
    fn _32<S: api::host::command::Operate>(a: &S) { let _: bool = <S as api::host::command::Operate>::is_stopping(a); }
    fn _33<S: api::host::command::Operate>(a: &S) { let _: () = <S as api::host::command::Operate>::quit(a); }
    struct Own<S>(S); impl<S: api::host::command::Operate> api::host::command::Operate for Own<S> {
        fn id(self: &Self) -> &api::NodeId { unreachable!() }
        fn submit(self: &Self, command: api::Command) -> Result<api::Outcome, api::Error> { unreachable!() }
        fn get_with(self: &Self, key: bytes::Bytes, read: api::Read) -> Result<Option<api::Versioned>, api::Error> { unreachable!() }
        fn view(self: &Self) -> Result<api::View, api::Error> { unreachable!() }
        fn view_with(self: &Self, read: api::Read) -> Result<api::View, api::Error> { unreachable!() }
        fn watched(self: &Self, range: api::KeyRange, after: api::Position, timeout: std::time::Duration) -> Result<api::Watched, api::Error> { unreachable!() }
        fn backup(self: &Self) -> Result<api::BackupStream, api::Error> { unreachable!() }
        fn peers(self: &Self) -> Vec<api::Peer> { unreachable!() }
        fn members(self: &Self) -> Result<Vec<api::MemberStatus>, api::Error> { unreachable!() }
        fn leader_id(self: &Self) -> Option<api::NodeId> { unreachable!() }
        fn status(self: &Self) -> Result<api::Status, api::Error> { unreachable!() }
        fn metrics(self: &Self) -> api::Metrics { unreachable!() }
        fn snapshot(self: &Self) -> Result<u64, api::Error> { unreachable!() }
        fn transfer_leadership(self: &Self, to: Option<&api::NodeId>, timeout: std::time::Duration) -> Result<(), api::Error> { unreachable!() }
        fn submit_change(self: &Self, change: api::MemberChange, timeout: std::time::Duration) -> Result<u64, api::Error> { unreachable!() }
        fn recover_accepting_data_loss(self: &Self, timeout: std::time::Duration) -> Result<u64, api::Error> { unreachable!() }
        fn reload(self: &Self) -> Result<(), api::host::RenewalError> { unreachable!() }
        fn ready(self: &Self) -> bool { unreachable!() }
        fn wait_ready(self: &Self, timeout: std::time::Duration) -> Result<(), api::Error> { unreachable!() }
        fn is_stopping(self: &Self) -> bool { unreachable!() }
        fn quit(self: &Self) -> () { unreachable!() }
    }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::command::Reply as _;
    fn _shape(a: &api::host::command::Reply) { match a {
        api::host::command::Reply::None {} => {}
        api::host::command::Reply::Answer { 0: _0 } => { let _: &String = _0; }
        api::host::command::Reply::Quit {} => {}
        api::host::command::Reply::End {} => {}
    } }
    fn _traits() where api::host::command::Reply: Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::command::all_commands as _;
    fn _1() { let _ = api::host::command::all_commands(); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::command::answer as _;
    fn _1(a: &impl api::host::command::Operate, b: api::host::command::request::Request) { let _: String = api::host::command::answer(a, b); }
};
#[cfg(feature = "host")]
const _: () = { use api::host::command::line as _; };
#[cfg(feature = "host")]
const _: () = {
    use api::host::command::line::Line as _;
    fn _shape(a: &api::host::command::line::Line) { match a {
        api::host::command::line::Line::Whole { 0: _0 } => { let _: &Vec<u8> = _0; }
        api::host::command::line::Line::TooLong {} => {}
        api::host::command::line::Line::End {} => {}
    } }
    fn _traits() where api::host::command::line::Line: Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::command::line::read_line as _;
    fn _1(a: &mut impl std::io::BufRead, b: usize) { let _: std::io::Result<api::host::command::line::Line> = api::host::command::line::read_line(a, b); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::command::longest as _;
    fn _1(a: &api::Limits) { let _: usize = api::host::command::longest(a); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::command::lost as _;
    fn _1(a: &[u8]) { let _: String = api::host::command::lost(a); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::command::mistake as _;
    fn _1(a: &str) { let _: String = api::host::command::mistake(a); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::command::not_for_clients as _;
    fn _1() { let _: api::Error = api::host::command::not_for_clients(); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::command::not_free as _;
    fn _1(a: &[u8]) { let _: String = api::host::command::not_free(a); }
};
#[cfg(feature = "host")]
const _: () = { use api::host::command::peer as _; };
#[cfg(feature = "host")]
const _: () = {
    use api::host::command::peer::peer as _;
    fn _1(a: &str) { let _: Result<api::Peer, api::ConfigError> = api::host::command::peer::peer(a); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::command::reply as _;
    fn _1(a: &impl api::host::command::Operate, b: &api::host::command::line::Line, c: usize) { let _: api::host::command::Reply = api::host::command::reply(a, b, c); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::command::report as _;
    fn _1(a: &impl api::host::command::Operate, b: &[u8]) { let _: Option<String> = api::host::command::report(a, b); }
};
#[cfg(feature = "host")]
const _: () = { use api::host::command::request as _; };
#[cfg(feature = "host")]
const _: () = {
    use api::host::command::request::COMMANDS as _;
    const _: [[&str; 3]; 36] = api::host::command::request::COMMANDS;
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::command::request::Request as _;
    fn _shape(a: &api::host::command::request::Request) { match a {
        api::host::command::request::Request::Set { key, value } => { let _: &Vec<u8> = key; let _: &Vec<u8> = value; }
        api::host::command::request::Request::Get { key } => { let _: &Vec<u8> = key; }
        api::host::command::request::Request::GetLocal { key } => { let _: &Vec<u8> = key; }
        api::host::command::request::Request::Delete { key } => { let _: &Vec<u8> = key; }
        api::host::command::request::Request::Cas { key, old, new } => { let _: &Vec<u8> = key; let _: &Option<Vec<u8>> = old; let _: &Vec<u8> = new; }
        api::host::command::request::Request::Scan { range, limit } => { let _: &api::KeyRange = range; let _: &Option<usize> = limit; }
        api::host::command::request::Request::Count { range } => { let _: &api::KeyRange = range; }
        api::host::command::request::Request::Changes { range, after, within } => { let _: &api::KeyRange = range; let _: &Option<api::Position> = after; let _: &std::time::Duration = within; }
        api::host::command::request::Request::Watch { range } => { let _: &api::KeyRange = range; }
        api::host::command::request::Request::Backup { file } => { let _: &String = file; }
        api::host::command::request::Request::State {} => {}
        api::host::command::request::Request::Peers {} => {}
        api::host::command::request::Request::Members {} => {}
        api::host::command::request::Request::Leader {} => {}
        api::host::command::request::Request::Status {} => {}
        api::host::command::request::Request::Metrics {} => {}
        api::host::command::request::Request::Snapshot {} => {}
        api::host::command::request::Request::Transfer { to } => { let _: &Option<api::NodeId> = to; }
        api::host::command::request::Request::Change { 0: _0 } => { let _: &api::MemberChange = _0; }
        api::host::command::request::Request::Add { key, by } => { let _: &Vec<u8> = key; let _: &i64 = by; }
        api::host::command::request::Request::Batch { 0: _0 } => { let _: &api::Batch = _0; }
        api::host::command::request::Request::SetExpiring { key, value, ttl } => { let _: &Vec<u8> = key; let _: &Vec<u8> = value; let _: &std::time::Duration = ttl; }
        api::host::command::request::Request::Expire { key, expiry } => { let _: &Vec<u8> = key; let _: &api::Expiry = expiry; }
        api::host::command::request::Request::Ttl { key } => { let _: &Vec<u8> = key; }
        api::host::command::request::Request::Lock { name, ttl } => { let _: &Vec<u8> = name; let _: &std::time::Duration = ttl; }
        api::host::command::request::Request::Unlock { name } => { let _: &Vec<u8> = name; }
        api::host::command::request::Request::Recover {} => {}
        api::host::command::request::Request::Reload {} => {}
        api::host::command::request::Request::Help {} => {}
        api::host::command::request::Request::Quit {} => {}
    } }
    fn _2(a: &[u8]) { let _: Result<Option<api::host::command::request::Request>, String> = <api::host::command::request::Request>::parse(a); }
    fn _traits() where api::host::command::request::Request: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::command::serve as _;
    fn _1<N: api::host::command::Operate>(a: impl Fn() -> Option<N>, b: usize, c: &mut impl std::io::BufRead, d: &mut impl std::io::Write) { let _: std::io::Result<()> = api::host::command::serve::<N>(a, b, c, d); }
};
#[cfg(feature = "host")]
const _: () = { use api::host::command::text as _; };
#[cfg(feature = "host")]
const _: () = { use api::host::command::text::escape as _; };
#[cfg(feature = "host")]
const _: () = {
    use api::host::command::text::json_line as _;
    fn _1(a: String) { let _: String = api::host::command::text::json_line(a); }
};
#[cfg(feature = "host")]
const _: () = { use api::host::command::text::name as _; };
#[cfg(feature = "host")]
const _: () = { use api::host::command::text::named as _; };
#[cfg(feature = "host")]
const _: () = { use api::host::command::text::one_line as _; };
#[cfg(feature = "host")]
const _: () = { use api::host::command::text::unescape as _; };
#[cfg(feature = "host")]
const _: () = {
    use api::host::command::update_line as _;
    fn _1(a: &api::Update) { let _: String = api::host::command::update_line(a); }
};
#[cfg(all(feature = "host", unix))]
const _: () = {
    use api::host::connect as _;
    fn _1(a: &std::path::Path) { let _: std::io::Result<std::os::unix::net::UnixStream> = api::host::connect(a); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::decode as _;
    fn _1<T: serde::de::DeserializeOwned>(a: &[u8]) { let _: Result<T, api::Error> = api::host::decode::<T>(a); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::decode_found as _;
    fn _1<T: serde::de::DeserializeOwned>(a: &[u8], b: &api::Versioned) { let _: Result<api::Versioned<T>, api::Error> = api::host::decode_found::<T>(a, b); }
};
#[cfg(feature = "dev-certs")]
const _: () = {
    use api::host::dev_cluster as _;
    fn _1(a: usize, b: impl Fn(api::Config) -> api::Config) { let _: Result<Vec<(std::net::TcpListener, api::Config)>, api::host::ClusterError> = api::host::dev_cluster(a, b); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::dial_error as _;
    fn _1(a: &std::net::SocketAddr, b: &std::io::Error) { let _: api::DialError = api::host::dial_error(a, b); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::encode as _;
    fn _1<T: serde::Serialize>(a: &T) { let _: Result<bytes::Bytes, api::Error> = api::host::encode::<T>(a); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::in_words as _;
    fn _1(a: &std::io::Error) { let _: String = api::host::in_words(a); }
};
#[cfg(feature = "dev-certs")]
const _: () = {
    use api::host::leader_among as _;
    async fn _1<N>(a: &[N], b: fn(&N) -> &api::host::Handle, c: std::time::Duration) { let _: Result<&N, api::Error> = api::host::leader_among::<N>(a, b, c).await; }
};
#[cfg(feature = "host")]
const _: () = { use api::host::leaves_enough as _; };
#[cfg(all(feature = "host", unix))]
const _: () = { fn _0(a: &impl std::os::fd::AsFd, b: api::host::Visitor) { let _: std::io::Result<()> = api::host::leaves_enough(a, b); } };
#[cfg(feature = "host")]
const _: () = {
    use api::host::look_alike as _;
    fn _1(a: char) { let _: Option<&'static str> = api::host::look_alike(a); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::openmetrics as _;
    fn _1(a: &api::Status, b: &api::Metrics) { let _: String = api::host::openmetrics(a, b); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::prepare as _;
    fn _1(a: &std::net::TcpListener, b: &mut api::Config) { let _: Result<api::host::Ground, api::host::StartError> = api::host::prepare(a, b); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::prepare_client as _;
    fn _1(a: &api::ClientConfig) { let _: Result<api::host::ClientGround, api::host::StartError> = api::host::prepare_client(a); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::raise_file_limit as _;
    fn _1() { let _: Option<u64> = api::host::raise_file_limit(); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::read_backup as _;
    fn _1(a: impl AsRef<std::path::Path>) { let _: Result<api::Backup, api::host::BackupError> = api::host::read_backup(a); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::read_pem as _;
    fn _1(a: &std::path::Path) { let _: std::io::Result<String> = api::host::read_pem(a); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::read_text as _;
    fn _1(a: &std::path::Path) { let _: std::io::Result<String> = api::host::read_text(a); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::resolve as _;
    fn _1(a: &api::Address) { let _: std::io::Result<Vec<std::net::SocketAddr>> = api::host::resolve(a); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::restore as _;
    fn _1(a: api::Backup, b: impl AsRef<std::path::Path>, c: api::NodeId, d: u64) { let _: Result<api::Recovery, api::host::BackupError> = api::host::restore(a, b, c, d); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::restore_named as _;
    fn _1(a: api::Backup, b: impl AsRef<std::path::Path>, c: api::NodeId, d: u64, e: &str) { let _: Result<api::Recovery, api::host::BackupError> = api::host::restore_named(a, b, c, d, e); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::save_backup as _;
    fn _1(a: api::BackupStream, b: impl AsRef<std::path::Path>) { let _: Result<u64, api::host::BackupError> = api::host::save_backup(a, b); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::save_chunks as _;
    fn _1<E: From<api::host::BackupError>>(a: impl Iterator<Item = Result<bytes::Bytes, E>>, b: impl AsRef<std::path::Path>) { let _: Result<(), E> = api::host::save_chunks::<E>(a, b); }
};
#[cfg(feature = "host")]
const _: () = { use api::host::send as _; };
#[cfg(all(feature = "host", unix))]
const _: () = { fn _0<S: std::io::Write + std::os::fd::AsFd>(a: &mut S, b: &[std::io::IoSlice<'_>]) { let _: std::io::Result<usize> = api::host::send::<S>(a, b); } };
#[cfg(feature = "host")]
const _: () = {
    use api::host::text_of as _;
    fn _1(a: &(dyn std::any::Any + Send)) { let _: &str = api::host::text_of(a); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::verb as _;
    fn _1(a: &api::DiskOp) { let _: String = api::host::verb(a); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::wait as _;
    fn _1<T>(a: impl Future<Output = T>) { let _: T = api::host::wait::<T>(a); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::wake as _;
    fn _1(a: std::task::Waker) { let _: () = api::host::wake(a); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::host::within as _;
    async fn _1<T>(a: &dyn api::host::Runtime, b: std::time::Duration, c: impl Future<Output = T>) { let _: Option<T> = api::host::within::<T>(a, b, c).await; }
};
const _: () = { use api::identity as _; };
const _: () = {
    use api::identity::Identity as _;
    fn _shape(a: &api::identity::Identity) { match a {
        api::identity::Identity::Node { 0: _0 } => { let _: &api::NodeId = _0; }
        api::identity::Identity::Client { 0: _0 } => { let _: &String = _0; }
    } }
    fn _2(a: &str) { let _: Option<api::identity::Identity> = <api::identity::Identity>::client(a); }
    fn _3(a: &api::identity::Identity) { let _: String = <api::identity::Identity>::uri(a); }
    fn _traits() where api::identity::Identity: Clone + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::identity::IdentityError as _;
    fn _shape(a: &api::identity::IdentityError) { match a {
        api::identity::IdentityError::NoCertificate {} => {}
        api::identity::IdentityError::TooLarge { size, limit } => { let _: &usize = size; let _: &usize = limit; }
        api::identity::IdentityError::Unreadable { what } => { let _: &&'static str = what; }
        api::identity::IdentityError::Nameless { alternatives } => { let _: &bool = alternatives; }
        api::identity::IdentityError::Ambiguous { place, first, second, more } => { let _: &&'static str = place; let _: &String = first; let _: &String = second; let _: &usize = more; }
        api::identity::IdentityError::NotAName { place, found } => { let _: &&'static str = place; let _: &String = found; }
        api::identity::IdentityError::NotANode { client } => { let _: &String = client; }
        _ => {}
    } }
    fn _traits() where api::identity::IdentityError: Clone + Eq + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::identity::MAX_CERTIFICATE as _;
    const _: usize = api::identity::MAX_CERTIFICATE;
};
const _: () = {
    use api::identity::URI_PREFIX as _;
    const _: &str = api::identity::URI_PREFIX;
};
const _: () = {
    use api::identity::of_certificate as _;
    fn _1(a: &[u8]) { let _: Result<api::identity::Identity, api::identity::IdentityError> = api::identity::of_certificate(a); }
};
#[cfg(feature = "inspect")]
const _: () = { use api::inspect as _; };
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::Belief as _;
    fn _shape<'e>(a: &api::inspect::Belief<'e>) { match a {
        api::inspect::Belief { peer, incarnation, matched, next, before_last_append } => { let _: &&'e api::NodeId = peer; let _: &api::Incarnation = incarnation; let _: &api::Index = matched; let _: &api::Index = next; let _: &usize = before_last_append; }
    } }
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::Burden as _;
    fn _shape(a: &api::inspect::Burden) { match a {
        api::inspect::Burden { log, uncommitted, unsent, unread, strangers, by_one, stuck, outdated, writes, write_bytes, reads, disk_full } => { let _: &usize = log; let _: &usize = uncommitted; let _: &usize = unsent; let _: &usize = unread; let _: &usize = strangers; let _: &usize = by_one; let _: &usize = stuck; let _: &usize = outdated; let _: &usize = writes; let _: &usize = write_bytes; let _: &usize = reads; let _: &bool = disk_full; }
    } }
    fn _traits() where api::inspect::Burden: Clone + Copy + Default + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::Claim as _;
    fn _shape(a: &api::inspect::Claim) { match a {
        api::inspect::Claim::VoteRequest { term, pre, last, handed_over } => { let _: &api::Term = term; let _: &bool = pre; let _: &api::EntryId = last; let _: &bool = handed_over; }
        api::inspect::Claim::VoteReply { term, pre, granted } => { let _: &api::Term = term; let _: &bool = pre; let _: &bool = granted; }
        api::inspect::Claim::Append { term, prev, entries, commit } => { let _: &api::Term = term; let _: &api::EntryId = prev; let _: &u64 = entries; let _: &api::Index = commit; }
        api::inspect::Claim::Commit { term, commit } => { let _: &api::Term = term; let _: &api::Index = commit; }
        api::inspect::Claim::Heartbeat { term, commit, round } => { let _: &api::Term = term; let _: &api::Index = commit; let _: &u64 = round; }
        api::inspect::Claim::TimeoutNow { term } => { let _: &api::Term = term; }
        api::inspect::Claim::Appended { term, matched } => { let _: &api::Term = term; let _: &api::Index = matched; }
        api::inspect::Claim::Conflict { term, probed } => { let _: &api::Term = term; let _: &api::Index = probed; }
        api::inspect::Claim::Confirmed { term, round } => { let _: &api::Term = term; let _: &u64 = round; }
        api::inspect::Claim::Write { seq, attempt } => { let _: &u64 = seq; let _: &u32 = attempt; }
        api::inspect::Claim::Refused { seq, attempt } => { let _: &u64 = seq; let _: &u32 = attempt; }
        api::inspect::Claim::Read { question } => { let _: &u64 = question; }
        api::inspect::Claim::ReadAt { question, index } => { let _: &u64 = question; let _: &api::Index = index; }
        api::inspect::Claim::Snapshot { term, last, offset, done } => { let _: &api::Term = term; let _: &api::EntryId = last; let _: &u64 = offset; let _: &bool = done; }
        api::inspect::Claim::Offer { term } => { let _: &api::Term = term; }
        api::inspect::Claim::Received { term, last, offset } => { let _: &api::Term = term; let _: &api::EntryId = last; let _: &u64 = offset; }
        api::inspect::Claim::Other {} => {}
    } }
    fn _traits() where api::inspect::Claim: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::Ear as _;
    fn _1(a: &mut api::inspect::Ear, b: bytes::Bytes) { let _: () = <api::inspect::Ear>::push(a, b); }
    fn _2(a: &mut api::inspect::Ear) { let _: Option<api::inspect::Word> = <api::inspect::Ear>::next_word(a); }
    fn _traits() where api::inspect::Ear: Clone + Default + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::Members as _;
    fn _shape(a: &api::inspect::Members) { match a {
        api::inspect::Members { seats, outgoing, learners } => { let _: &api::inspect::Seats = seats; let _: &api::inspect::Seats = outgoing; let _: &api::inspect::Seats = learners; }
    } }
    fn _traits() where api::inspect::Members: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::OfClient as _;
    fn _shape(a: &api::inspect::OfClient) { match a {
        api::inspect::OfClient { key, number } => { let _: &u128 = key; let _: &Option<(api::LeaseId, u64, u64)> = number; }
    } }
    fn _traits() where api::inspect::OfClient: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::Said as _;
    fn _shape(a: &api::inspect::Said) { match a {
        api::inspect::Said { term, what } => { let _: &api::Term = term; let _: &api::inspect::What = what; }
    } }
    fn _2(a: bytes::Bytes) { let _: Option<api::inspect::Said> = <api::inspect::Said>::parse(a); }
    fn _traits() where api::inspect::Said: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "inspect")]
const _: () = { use api::inspect::Seats as _; };
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::Told as _;
    fn _shape<'e>(a: &api::inspect::Told<'e>) { match a {
        api::inspect::Told { peer, commit, known } => { let _: &&'e api::NodeId = peer; let _: &api::Index = commit; let _: &api::Index = known; }
    } }
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::Vitals as _;
    fn _shape(a: &api::inspect::Vitals) { match a {
        api::inspect::Vitals { role, term, last, commit, applied, hands_over } => { let _: &api::RoleName = role; let _: &api::Term = term; let _: &api::EntryId = last; let _: &api::Index = commit; let _: &api::Index = applied; let _: &bool = hands_over; }
    } }
    fn _traits() where api::inspect::Vitals: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::What as _;
    fn _shape(a: &api::inspect::What) { match a {
        api::inspect::What::Genesis { cluster, seats } => { let _: &api::ClusterId = cluster; let _: &api::inspect::Seats = seats; }
        api::inspect::What::Noop {} => {}
        api::inspect::What::Members { seats, outgoing, learners } => { let _: &api::inspect::Seats = seats; let _: &api::inspect::Seats = outgoing; let _: &api::inspect::Seats = learners; }
        api::inspect::What::OpenSession { node, incarnation, boot } => { let _: &api::NodeId = node; let _: &api::Incarnation = incarnation; let _: &u128 = boot; }
        api::inspect::What::Write { session, seq, floor, command } => { let _: &u64 = session; let _: &u64 = seq; let _: &u64 = floor; let _: &api::Command = command; }
        api::inspect::What::Batch { session, seq, floor, time, client, batch } => { let _: &u64 = session; let _: &u64 = seq; let _: &u64 = floor; let _: &u64 = time; let _: &Option<api::inspect::OfClient> = client; let _: &api::Batch = batch; }
        api::inspect::What::Tick { 0: _0 } => { let _: &u64 = _0; }
    } }
    fn _traits() where api::inspect::What: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::Word as _;
    fn _1() { let _: &'static [&'static str] = <api::inspect::Word>::KINDS; }
    fn _2(a: &api::inspect::Word) { let _: &'static str = <api::inspect::Word>::kind(a); }
    fn _3(a: &api::inspect::Word) { let _: usize = <api::inspect::Word>::index(a); }
    fn _4(a: &api::inspect::Word) { let _: bool = <api::inspect::Word>::is_routine(a); }
    fn _5(a: &api::inspect::Word) { let _: bool = <api::inspect::Word>::welcomes_client(a); }
    fn _6(a: &api::inspect::Word) { let _: api::inspect::Claim = <api::inspect::Word>::claim(a); }
    fn _traits() where api::inspect::Word: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "inspect")]
const _: () = { use api::inspect::decode as _; };
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::decode::Decoded as _;
    fn _1(a: &api::inspect::decode::Decoded) { let _: bytes::Bytes = <api::inspect::decode::Decoded>::encode(a); }
    fn _traits() where api::inspect::decode::Decoded: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::decode::Format as _;
    fn _shape(a: &api::inspect::decode::Format) { match a {
        api::inspect::decode::Format::Frame {} => {}
        api::inspect::decode::Format::Entry {} => {}
        api::inspect::decode::Format::Batch {} => {}
        api::inspect::decode::Format::Slot {} => {}
        api::inspect::decode::Format::Records {} => {}
        api::inspect::decode::Format::State {} => {}
    } }
    fn _2() { let _: [api::inspect::decode::Format; 6] = <api::inspect::decode::Format>::ALL; }
    fn _3(a: api::inspect::decode::Format, b: &bytes::Bytes) { let _: Option<api::inspect::decode::Decoded> = <api::inspect::decode::Format>::decode(a, b); }
    fn _traits() where api::inspect::decode::Format: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::decode::Frames as _;
    fn _1(a: usize) { let _: api::inspect::decode::Frames = <api::inspect::decode::Frames>::up_to(a); }
    fn _2(a: &mut api::inspect::decode::Frames, b: bytes::Bytes) { let _: () = <api::inspect::decode::Frames>::push(a, b); }
    fn _3(a: &mut api::inspect::decode::Frames) { let _: Result<Option<bytes::Bytes>, usize> = <api::inspect::decode::Frames>::next_frame(a); }
    fn _4(a: &api::inspect::decode::Frames) { let _: usize = <api::inspect::decode::Frames>::unread(a); }
    fn _traits() where api::inspect::decode::Frames: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::decode::StateReader as _;
    fn _1(a: api::inspect::decode::StateReader, b: &[u8]) { let _: Option<api::inspect::decode::StateReader> = <api::inspect::decode::StateReader>::push(a, b); }
    fn _2(a: api::inspect::decode::StateReader) { let _: Option<api::inspect::decode::Decoded> = <api::inspect::decode::StateReader>::finish(a); }
    fn _traits() where api::inspect::decode::StateReader: Clone + Default + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "inspect")]
const _: () = { use api::inspect::forge as _; };
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::forge::Mask as _;
    fn _shape(a: &api::inspect::forge::Mask) { match a {
        api::inspect::forge::Mask { node, cluster_name, cluster, incarnation, on_disk, initial_members, is_damaged, configuration, leader_priority } => { let _: &api::NodeId = node; let _: &String = cluster_name; let _: &Option<api::ClusterId> = cluster; let _: &api::Incarnation = incarnation; let _: &bool = on_disk; let _: &Option<u64> = initial_members; let _: &bool = is_damaged; let _: &api::EntryId = configuration; let _: &u8 = leader_priority; }
    } }
    fn _traits() where api::inspect::forge::Mask: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::forge::append as _;
    fn _1(a: api::Term, b: api::ClusterId, c: api::EntryId, d: api::Term) { let _: bytes::Bytes = api::inspect::forge::append(a, b, c, d); }
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::forge::appended as _;
    fn _1(a: api::Term, b: api::Index) { let _: bytes::Bytes = api::inspect::forge::appended(a, b); }
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::forge::bomb as _;
    fn _1(a: u32) { let _: bytes::Bytes = api::inspect::forge::bomb(a); }
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::forge::change as _;
    fn _1(a: u64, b: api::MemberChange) { let _: bytes::Bytes = api::inspect::forge::change(a, b); }
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::forge::claim as _;
    fn _1(a: api::Term, b: api::EntryId) { let _: bytes::Bytes = api::inspect::forge::claim(a, b); }
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::forge::confirm as _;
    fn _1() { let _: bytes::Bytes = api::inspect::forge::confirm(); }
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::forge::confirmed as _;
    fn _1(a: api::Term, b: u64) { let _: bytes::Bytes = api::inspect::forge::confirmed(a, b); }
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::forge::conflict as _;
    fn _1(a: api::Term, b: api::Index, c: api::EntryId) { let _: bytes::Bytes = api::inspect::forge::conflict(a, b, c); }
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::forge::goodbye as _;
    fn _1(a: &str) { let _: bytes::Bytes = api::inspect::forge::goodbye(a); }
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::forge::heartbeat as _;
    fn _1(a: api::Term, b: u64) { let _: bytes::Bytes = api::inspect::forge::heartbeat(a, b); }
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::forge::hello as _;
    fn _1(a: &api::inspect::forge::Mask) { let _: bytes::Bytes = api::inspect::forge::hello(a); }
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::forge::initial_members as _;
    fn _1(a: &api::Settings) { let _: Option<u64> = api::inspect::forge::initial_members(a); }
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::forge::malformed_append as _;
    fn _1(a: api::Term, b: api::ClusterId, c: api::EntryId, d: api::EntryId) { let _: bytes::Bytes = api::inspect::forge::malformed_append(a, b, c, d); }
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::forge::noise as _;
    fn _1(a: u64) { let _: bytes::Bytes = api::inspect::forge::noise(a); }
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::forge::offer as _;
    fn _1(a: api::Term) { let _: bytes::Bytes = api::inspect::forge::offer(a); }
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::forge::open_session as _;
    fn _1() { let _: bytes::Bytes = api::inspect::forge::open_session(); }
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::forge::piece as _;
    fn _1(a: api::Term, b: api::ClusterId, c: api::EntryId, d: u64, e: bool, f: bytes::Bytes) { let _: bytes::Bytes = api::inspect::forge::piece(a, b, c, d, e, f); }
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::forge::ping as _;
    fn _1() { let _: bytes::Bytes = api::inspect::forge::ping(); }
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::forge::read as _;
    fn _1(a: u64) { let _: bytes::Bytes = api::inspect::forge::read(a); }
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::forge::read_at as _;
    fn _1(a: u64, b: api::Index) { let _: bytes::Bytes = api::inspect::forge::read_at(a, b); }
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::forge::received as _;
    fn _1(a: api::Term, b: u64, c: api::EntryId, d: u64) { let _: bytes::Bytes = api::inspect::forge::received(a, b, c, d); }
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::forge::refused as _;
    fn _1(a: u64, b: u32) { let _: bytes::Bytes = api::inspect::forge::refused(a, b); }
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::forge::transfer as _;
    fn _1(a: u64, b: Option<api::NodeId>) { let _: bytes::Bytes = api::inspect::forge::transfer(a, b); }
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::forge::vote as _;
    fn _1(a: api::Term, b: bool) { let _: bytes::Bytes = api::inspect::forge::vote(a, b); }
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::forge::vote_request as _;
    fn _1(a: api::Term, b: api::EntryId) { let _: bytes::Bytes = api::inspect::forge::vote_request(a, b); }
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::forge::write as _;
    fn _1(a: u64, b: &api::Command) { let _: bytes::Bytes = api::inspect::forge::write(a, b); }
};
#[cfg(feature = "inspect")]
const _: () = { use api::inspect::operation as _; };
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::operation::Effect as _;
    fn _shape(a: &api::inspect::operation::Effect) { match a {
        api::inspect::operation::Effect::Check {} => {}
        api::inspect::operation::Effect::CheckNone {} => {}
        api::inspect::operation::Effect::Set { 0: _0, 1: _1 } => { let _: &bytes::Bytes = _0; let _: &api::Expiry = _1; }
        api::inspect::operation::Effect::Expire { 0: _0 } => { let _: &api::Expiry = _0; }
        api::inspect::operation::Effect::Delete {} => {}
        api::inspect::operation::Effect::Grant { 0: _0 } => { let _: &std::time::Duration = _0; }
        api::inspect::operation::Effect::Renew { 0: _0 } => { let _: &api::LeaseId = _0; }
        api::inspect::operation::Effect::Revoke { 0: _0 } => { let _: &api::LeaseId = _0; }
        api::inspect::operation::Effect::Add { by, within } => { let _: &i64 = by; let _: &(i64, i64) = within; }
    } }
    fn _traits() where api::inspect::operation::Effect: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::operation::LevelThree as _;
    fn _shape(a: &api::inspect::operation::LevelThree) { match a {
        api::inspect::operation::LevelThree { patch, absent_since, .. } => { let _: &Option<Vec<(usize, usize, bytes::Bytes)>> = patch; let _: &Option<u64> = absent_since; }
    } }
    fn _traits() where api::inspect::operation::LevelThree: Clone + Default + Eq + PartialEq + std::fmt::Debug {}
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::operation::Needs as _;
    fn _shape(a: &api::inspect::operation::Needs) { match a {
        api::inspect::operation::Needs::Nothing {} => {}
        api::inspect::operation::Needs::Existence {} => {}
        api::inspect::operation::Needs::Like { 0: _0 } => { let _: &api::Expect = _0; }
    } }
    fn _traits() where api::inspect::operation::Needs: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::operation::Operation as _;
    fn _shape(a: &api::inspect::operation::Operation) { match a {
        api::inspect::operation::Operation { key, effect, needs } => { let _: &bytes::Bytes = key; let _: &api::inspect::operation::Effect = effect; let _: &api::inspect::operation::Needs = needs; }
    } }
    fn _traits() where api::inspect::operation::Operation: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::operation::has_predecessor as _;
    fn _1(a: &api::Batch) { let _: bool = api::inspect::operation::has_predecessor(a); }
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::operation::level_three as _;
    fn _1(a: &api::Batch) { let _ = api::inspect::operation::level_three(a); }
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::operation::operations as _;
    fn _1(a: &api::Batch) { let _ = api::inspect::operation::operations(a); }
};
#[cfg(feature = "inspect")]
const _: () = { use api::inspect::state as _; };
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::state::Decided as _;
    fn _shape(a: &api::inspect::state::Decided) { match a {
        api::inspect::state::Decided::First { 0: _0, 1: _1 } => { let _: &api::Outcome = _0; let _: &Option<api::Change> = _1; }
        api::inspect::state::Decided::Repeated { 0: _0 } => { let _: &api::Outcome = _0; }
        api::inspect::state::Decided::Stale {} => {}
        api::inspect::state::Decided::NoSession {} => {}
    } }
    fn _traits() where api::inspect::state::Decided: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::inspect::state::State as _;
    fn _1(a: api::NodeId) { let _: api::inspect::state::State = <api::inspect::state::State>::founded(a); }
    fn _2(a: api::ClusterId, b: &[(api::NodeId, api::Incarnation)]) { let _: api::inspect::state::State = <api::inspect::state::State>::founded_by(a, b); }
    fn _3(a: &mut api::inspect::state::State) { let _: () = <api::inspect::state::State>::pass(a); }
    fn _4(a: &mut api::inspect::state::State, b: api::Incarnation, c: u128) { let _: Option<u64> = <api::inspect::state::State>::open_session(a, b, c); }
    fn _5(a: &mut api::inspect::state::State, b: u64, c: u64, d: u64, e: api::Command) { let _: api::inspect::state::Decided = <api::inspect::state::State>::write(a, b, c, d, e); }
    fn _6(a: &mut api::inspect::state::State, b: u64, c: u64, d: u64, e: api::Batch) { let _: Option<(api::BatchResult, Vec<api::Change>)> = <api::inspect::state::State>::batch(a, b, c, d, e); }
    fn _7(a: &api::inspect::state::State) { let _: u64 = <api::inspect::state::State>::applied(a); }
    fn _8(a: &api::inspect::state::State) { let _: api::View = <api::inspect::state::State>::view(a); }
    fn _9(a: &api::inspect::state::State) { let _: u128 = <api::inspect::state::State>::hash(a); }
    fn _10(a: &api::inspect::state::State, b: usize) { let _: Option<bytes::Bytes> = <api::inspect::state::State>::snapshot(a, b); }
    fn _11<'p>(a: &api::inspect::state::State, b: impl IntoIterator<Item = &'p [u8]>) { let _: Option<api::inspect::state::State> = <api::inspect::state::State>::restored(a, b); }
    fn _traits() where api::inspect::state::State: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = { use api::record as _; };
#[cfg(feature = "host")]
const _: () = {
    use api::record::Alarm as _;
    fn _shape(a: &api::record::Alarm) { match a {
        api::record::Alarm::Halted {} => {}
        api::record::Alarm::NoLeader {} => {}
        api::record::Alarm::SlowWrite {} => {}
        _ => {}
    } }
    fn _traits() where api::record::Alarm: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::record::BadRecording as _;
    fn _traits() where api::record::BadRecording: Clone + Eq + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::record::Broken as _;
    fn _shape(a: &api::record::Broken) { match a {
        api::record::Broken { rule, what, .. } => { let _: &&'static str = rule; let _: &String = what; }
    } }
    fn _traits() where api::record::Broken: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::record::DiskNote as _;
    fn _shape(a: &api::record::DiskNote) { match a {
        api::record::DiskNote { work, size, took, verdict, .. } => { let _: &api::record::DiskWork = work; let _: &u64 = size; let _: &u64 = took; let _: &api::record::Verdict = verdict; }
    } }
    fn _traits() where api::record::DiskNote: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::record::DiskWork as _;
    fn _shape(a: &api::record::DiskWork) { match a {
        api::record::DiskWork::List {} => {}
        api::record::DiskWork::Create {} => {}
        api::record::DiskWork::Write {} => {}
        api::record::DiskWork::Sync {} => {}
        api::record::DiskWork::Read {} => {}
        api::record::DiskWork::Remove {} => {}
        api::record::DiskWork::SetAside {} => {}
        _ => {}
    } }
    fn _traits() where api::record::DiskWork: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::record::FLIGHT_VERSION as _;
    const _: u16 = api::record::FLIGHT_VERSION;
};
#[cfg(feature = "host")]
const _: () = {
    use api::record::FULL_VERSION as _;
    const _: u16 = api::record::FULL_VERSION;
};
#[cfg(feature = "host")]
const _: () = {
    use api::record::FlightRecorder as _;
    fn _1(a: &api::Settings, b: &api::Seed, c: api::Instant) { let _: Option<api::record::FlightRecorder> = <api::record::FlightRecorder>::new(a, b, c); }
    fn _2(a: &api::record::FlightRecorder) { let _: api::Instant = <api::record::FlightRecorder>::deadline(a); }
    fn _3(a: &mut api::record::FlightRecorder, b: std::time::Duration) { let _: () = <api::record::FlightRecorder>::queued(a, b); }
    fn _4(a: &mut api::record::FlightRecorder, b: std::time::Duration) { let _: () = <api::record::FlightRecorder>::worked(a, b); }
    fn _5(a: &mut api::record::FlightRecorder, b: Option<String>) { let _: () = <api::record::FlightRecorder>::ended(a, b); }
    fn _6(a: &mut api::record::FlightRecorder) { let _: Option<api::record::Alarm> = <api::record::FlightRecorder>::take_alarm(a); }
    fn _7(a: &api::record::FlightRecorder, b: &str, c: api::Instant, d: std::time::Duration) { let _: api::record::FlightRecording = <api::record::FlightRecorder>::recording(a, b, c, d); }
    fn _traits() where api::record::FlightRecorder: Clone + Send + Sync + Unpin + api::record::Recorder + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::record::FlightRecording as _;
    fn _1(a: &api::record::FlightRecording) { let _: Vec<u8> = <api::record::FlightRecording>::to_bytes(a); }
    fn _2(a: &[u8]) { let _: Result<api::record::FlightRecording, api::record::BadRecording> = <api::record::FlightRecording>::from_bytes(a); }
    fn _3(a: &api::record::FlightRecording) { let _: &api::record::Run = <api::record::FlightRecording>::run(a); }
    fn _4(a: &api::record::FlightRecording) { let _: &str = <api::record::FlightRecording>::why(a); }
    fn _5(a: &api::record::FlightRecording) { let _: (u64, u64) = <api::record::FlightRecording>::taken(a); }
    fn _6(a: &api::record::FlightRecording) { let _: &[api::NodeId] = <api::record::FlightRecording>::peers(a); }
    fn _7(a: &api::record::FlightRecording) { let _ = <api::record::FlightRecording>::hosts(a); }
    fn _8(a: &mut api::record::FlightRecording, b: api::record::FlightRecording) { let _: Result<(), api::record::FlightRecording> = <api::record::FlightRecording>::merge(a, b); }
    fn _9(a: &api::record::FlightRecording) { let _: Vec<(u64, api::record::Note)> = <api::record::FlightRecording>::notes(a); }
    fn _10(a: &api::record::FlightRecording) { let _: Vec<(u64, u64)> = <api::record::FlightRecording>::detailed(a); }
    fn _traits() where api::record::FlightRecording: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::record::FullRecorder as _;
    fn _1(a: &api::Settings, b: &api::Seed) { let _: (api::record::FullRecorder, Vec<u8>) = <api::record::FullRecorder>::new(a, b); }
    fn _2(a: &api::record::FullRecorder) { let _: usize = <api::record::FullRecorder>::size(a); }
    fn _3(a: &mut api::record::FullRecorder) { let _: Vec<u8> = <api::record::FullRecorder>::take(a); }
    fn _4(a: api::record::FullRecorder) { let _: Vec<u8> = <api::record::FullRecorder>::finish(a); }
    fn _traits() where api::record::FullRecorder: Clone + Send + Sync + Unpin + api::record::Recorder + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::record::Message as _;
    fn _shape(a: &api::record::Message) { match a {
        api::record::Message { peer, id, term, size, .. } => { let _: &u8 = peer; let _: &[u8; 4] = id; let _: &u64 = term; let _: &u32 = size; }
    } }
    fn _2(a: &api::record::Message) { let _: &'static str = <api::record::Message>::kind(a); }
    fn _3(a: &api::record::Message) { let _: bool = <api::record::Message>::is_routine(a); }
    fn _traits() where api::record::Message: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::record::Note as _;
    fn _shape(a: &api::record::Note) { match a {
        api::record::Note::Received { 0: _0 } => { let _: &api::record::Message = _0; }
        api::record::Note::Sent { 0: _0 } => { let _: &api::record::Message = _0; }
        api::record::Note::Commit { 0: _0 } => { let _: &u64 = _0; }
        api::record::Note::Requests { 0: _0 } => { let _: &api::record::Requests = _0; }
        api::record::Note::Disk { 0: _0 } => { let _: &api::record::DiskNote = _0; }
        api::record::Note::Role { role, term, leader } => { let _: &api::RoleName = role; let _: &api::Term = term; let _: &Option<api::NodeId> = leader; }
        api::record::Note::LinkUp { 0: _0 } => { let _: &api::NodeId = _0; }
        api::record::Note::LinkDown { 0: _0, 1: _1 } => { let _: &api::NodeId = _0; let _: &String = _1; }
        api::record::Note::Event { 0: _0 } => { let _: &String = _0; }
        api::record::Note::Stalled { 0: _0 } => { let _: &u64 = _0; }
        api::record::Note::Status { 0: _0 } => { let _: &Box<api::record::StatusNote> = _0; }
        api::record::Note::Ended { 0: _0 } => { let _: &Option<String> = _0; }
        _ => {}
    } }
    fn _traits() where api::record::Note: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::record::RULES as _;
    const _: &[(&str, &str)] = api::record::RULES;
};
#[cfg(feature = "host")]
const _: () = {
    use api::record::Recorder as _;
    fn _1<S: api::record::Recorder>(a: &mut S, b: api::Instant) { let _: () = <S as api::record::Recorder>::begin(a, b); }
    fn _2<S: api::record::Recorder>(a: &mut S, b: &api::Input) { let _: () = <S as api::record::Recorder>::input(a, b); }
    fn _3<S: api::record::Recorder>(a: &mut S, b: &api::Effect) { let _: () = <S as api::record::Recorder>::effect(a, b); }
    fn _4<S: api::record::Recorder>(a: &mut S, b: &api::Engine) { let _: () = <S as api::record::Recorder>::end(a, b); }
    fn _5<S: api::record::Recorder>(a: &mut S, b: api::Instant, c: &[api::Input], d: &[api::Effect], e: &api::Engine) { let _: () = <S as api::record::Recorder>::turn(a, b, c, d, e); }
    struct Own<S>(S); impl<S: api::record::Recorder> api::record::Recorder for Own<S> {
        fn begin(self: &mut Self, now: api::Instant) -> () { unreachable!() }
        fn input(self: &mut Self, input: &api::Input) -> () { unreachable!() }
        fn effect(self: &mut Self, effect: &api::Effect) -> () { unreachable!() }
        fn end(self: &mut Self, engine: &api::Engine) -> () { unreachable!() }
    }
};
#[cfg(feature = "host")]
const _: () = {
    use api::record::Replay as _;
    fn _1<'f>(a: impl Iterator<Item = Vec<u8>> + 'f) { let _: Result<api::record::Replay<'f>, api::record::BadRecording> = <api::record::Replay<'f>>::open(a); }
    fn _2<'f>(a: &mut api::record::Replay<'f>) { let _: Result<api::record::Step, api::record::BadRecording> = <api::record::Replay<'f>>::step(a); }
    fn _3<'f>(a: &api::record::Replay<'f>) { let _: u64 = <api::record::Replay<'f>>::turns(a); }
    fn _4<'f>(a: &api::record::Replay<'f>) { let _: std::time::Duration = <api::record::Replay<'f>>::recorded_time(a); }
    fn _5<'f>(a: &api::record::Replay<'f>) { let _: &str = <api::record::Replay<'f>>::program(a); }
    fn _6<'f>(a: &api::record::Replay<'f>) { let _: &api::Settings = <api::record::Replay<'f>>::settings(a); }
    fn _7<'f>(a: &api::record::Replay<'f>) { let _: &api::Engine = <api::record::Replay<'f>>::engine(a); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::record::RequestKind as _;
    fn _shape(a: &api::record::RequestKind) { match a {
        api::record::RequestKind::Write {} => {}
        api::record::RequestKind::Read {} => {}
        api::record::RequestKind::ClientWrite {} => {}
        _ => {}
    } }
    fn _traits() where api::record::RequestKind: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::record::Requests as _;
    fn _shape(a: &api::record::Requests) { match a {
        api::record::Requests { kind, count, verdict, key, size, queued, disk, majority, .. } => { let _: &api::record::RequestKind = kind; let _: &u32 = count; let _: &api::record::Verdict = verdict; let _: &[u8; 4] = key; let _: &u32 = size; let _: &u64 = queued; let _: &u64 = disk; let _: &u64 = majority; }
    } }
    fn _2(a: &api::record::Requests) { let _: u64 = <api::record::Requests>::took(a); }
    fn _traits() where api::record::Requests: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::record::Run as _;
    fn _shape(a: &api::record::Run) { match a {
        api::record::Run { node, id, program, started, election_timeout, heartbeat, .. } => { let _: &api::NodeId = node; let _: &u64 = id; let _: &String = program; let _: &u64 = started; let _: &u64 = election_timeout; let _: &u64 = heartbeat; }
    } }
    fn _traits() where api::record::Run: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::record::StatusNote as _;
    fn _shape(a: &api::record::StatusNote) { match a {
        api::record::StatusNote { status, period, busy, .. } => { let _: &api::Status = status; let _: &u64 = period; let _: &u64 = busy; }
    } }
    fn _traits() where api::record::StatusNote: Clone + Eq + PartialEq + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::record::Step as _;
    fn _shape(a: &api::record::Step) { match a {
        api::record::Step::Matches {} => {}
        api::record::Step::Broken { 0: _0 } => { let _: &api::record::Broken = _0; }
        api::record::Step::Differs { 0: _0 } => { let _: &Vec<&'static str> = _0; }
        api::record::Step::Over { is_complete } => { let _: &bool = is_complete; }
        _ => {}
    } }
    fn _traits() where api::record::Step: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::record::Verdict as _;
    fn _shape(a: &api::record::Verdict) { match a {
        api::record::Verdict::Ok {} => {}
        api::record::Verdict::Refused {} => {}
        api::record::Verdict::Unknown {} => {}
        api::record::Verdict::Waiting {} => {}
        _ => {}
    } }
    fn _traits() where api::record::Verdict: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "host")]
const _: () = {
    use api::record::pack as _;
    fn _1(a: &[u8], b: &mut Vec<u8>) { let _: () = api::record::pack(a, b); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::record::to_script as _;
    fn _1(a: api::record::Replay<'_>, b: u64, c: u64) { let _: Result<String, api::record::BadRecording> = api::record::to_script(a, b, c); }
};
#[cfg(feature = "host")]
const _: () = {
    use api::record::utc as _;
    fn _1(a: std::time::Duration) { let _: String = api::record::utc(a); }
};
const _: () = { use api::storage as _; };
const _: () = {
    use api::storage::Description as _;
    fn _shape(a: &api::storage::Description) { match a {
        api::storage::Description { lines, fault } => { let _: &Vec<(api::FileName, String)> = lines; let _: &Option<api::StorageFault> = fault; }
    } }
    fn _2(a: &api::storage::Description) { let _: Option<&api::Damage> = <api::storage::Description>::damage(a); }
    fn _traits() where api::storage::Description: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::storage::NoRecovery as _;
    fn _shape(a: &api::storage::NoRecovery) { match a {
        api::storage::NoRecovery::Nothing { why, left_out } => { let _: &String = why; let _: &Vec<api::Damage> = left_out; }
        api::storage::NoRecovery::Full {} => {}
        api::storage::NoRecovery::Storage { 0: _0 } => { let _: &api::StorageFault = _0; }
        _ => {}
    } }
    fn _traits() where api::storage::NoRecovery: Clone + Eq + From<api::StorageFault> + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::storage::Recoverer as _;
    fn _1(a: api::Seed) { let _: api::storage::Recoverer = <api::storage::Recoverer>::new(a); }
    fn _2(a: &mut api::storage::Recoverer) { let _: Vec<(api::OpId, api::DiskOp)> = <api::storage::Recoverer>::take_ops(a); }
    fn _3(a: &mut api::storage::Recoverer, b: api::OpId, c: Result<api::DiskDone, api::DiskError>) { let _: Result<(), api::storage::NoRecovery> = <api::storage::Recoverer>::done(a, b, c); }
    fn _4(a: &api::storage::Recoverer) { let _: Option<&api::Recovery> = <api::storage::Recoverer>::found(a); }
    fn _5(a: &api::storage::Recoverer) { let _: Option<(usize, u64)> = <api::storage::Recoverer>::set_aside(a); }
    fn _6(a: &mut api::storage::Recoverer) { let _: () = <api::storage::Recoverer>::accept_data_loss(a); }
    fn _traits() where api::storage::Recoverer: Clone + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::storage::describe as _;
    fn _1(a: &[(api::FileName, bytes::Bytes)]) { let _: api::storage::Description = api::storage::describe(a); }
};
#[cfg(feature = "inspect")]
const _: () = { use api::testkit as _; };
#[cfg(feature = "inspect")]
const _: () = {
    use api::testkit::Directory as _;
    fn _shape(a: &api::testkit::Directory) { match a {
        api::testkit::Directory { files, aside } => { let _: &std::collections::BTreeMap<api::FileName, Vec<u8>> = files; let _: &Vec<(api::FileName, Vec<u8>)> = aside; }
    } }
    fn _2(a: &mut api::testkit::Directory, b: &api::DiskOp) { let _: Result<api::DiskDone, api::DiskError> = <api::testkit::Directory>::perform(a, b); }
    fn _traits() where api::testkit::Directory: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::testkit::Node as _;
    fn _shape(a: &api::testkit::Node) { match a {
        api::testkit::Node { id, engine, inbox } => { let _: &api::NodeId = id; let _: &Option<api::Engine> = engine; let _: &Vec<api::Input> = inbox; }
    } }
    fn _2(a: api::NodeId) { let _: api::testkit::Node = <api::testkit::Node>::new(a); }
    fn _traits() where api::testkit::Node: Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::testkit::World as _;
    fn _shape(a: &api::testkit::World) { match a {
        api::testkit::World { now, nodes, .. } => { let _: &api::Instant = now; let _: &Vec<api::testkit::Node> = nodes; }
    } }
    fn _2(a: &mut api::testkit::World, b: usize) { let _: Vec<api::Effect> = <api::testkit::World>::turn(a, b); }
    fn _3(a: &mut api::testkit::World, b: usize, c: api::Effect) { let _: Option<api::Effect> = <api::testkit::World>::perform(a, b, c); }
    fn _4(a: &mut api::testkit::World, b: usize, c: api::DialId, d: usize) { let _: () = <api::testkit::World>::dial(a, b, c, d); }
    fn _5(a: &mut api::testkit::World, b: api::ConnId, c: bytes::Bytes) { let _: () = <api::testkit::World>::send(a, b, c); }
    fn _6(a: &api::testkit::World, b: usize) { let _: Vec<(api::ConnId, usize)> = <api::testkit::World>::conns(a, b); }
    fn _7(a: &mut api::testkit::World, b: api::ConnId) { let _: Option<bytes::Bytes> = <api::testkit::World>::deliver(a, b); }
    fn _8(a: &mut api::testkit::World) { let _: () = <api::testkit::World>::deliver_all(a); }
    fn _9(a: &mut api::testkit::World, b: api::ConnId, c: &str) { let _: [std::collections::VecDeque<bytes::Bytes>; 2] = <api::testkit::World>::close(a, b, c); }
    fn _10(a: &mut api::testkit::World, b: api::ConnId, c: &str) { let _: [std::collections::VecDeque<bytes::Bytes>; 2] = <api::testkit::World>::cut(a, b, c); }
    fn _11(a: &mut api::testkit::World, b: api::ConnId, c: &api::CloseReason) { let _: [std::collections::VecDeque<bytes::Bytes>; 2] = <api::testkit::World>::cut_as(a, b, c); }
    fn _12(a: &mut api::testkit::World, b: usize, c: api::Request, d: std::time::Duration) { let _: api::Ticket = <api::testkit::World>::ask(a, b, c, d); }
    fn _traits() where api::testkit::World: Default + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "inspect")]
const _: () = {
    use api::testkit::id as _;
    fn _1(a: &str) { let _: api::NodeId = api::testkit::id(a); }
};
const _: () = { use api::text as _; };
const _: () = {
    use api::text::breaks_line as _;
    fn _1(a: char) { let _: bool = api::text::breaks_line(a); }
};
const _: () = {
    use api::text::escape as _;
    fn _1(a: &[u8]) { let _: String = api::text::escape(a); }
};
const _: () = {
    use api::text::name as _;
    fn _1(a: &[u8]) { let _: std::borrow::Cow<'_, str> = api::text::name(a); }
};
const _: () = {
    use api::text::named as _;
    fn _1(a: &str) { let _: Option<Vec<u8>> = api::text::named(a); }
};
const _: () = {
    use api::text::one_line as _;
    fn _1(a: &str) { let _: String = api::text::one_line(a); }
};
const _: () = {
    use api::text::unescape as _;
    fn _1(a: &str) { let _: Option<Vec<u8>> = api::text::unescape(a); }
};
#[cfg(feature = "tls")]
const _: () = { use api::tls as _; };
#[cfg(feature = "tls")]
const _: () = {
    use api::tls::ALPN as _;
    const _: &[u8] = api::tls::ALPN;
};
#[cfg(feature = "tls")]
const _: () = {
    use api::tls::MAX_INTERMEDIATES as _;
    const _: usize = api::tls::MAX_INTERMEDIATES;
};
#[cfg(feature = "ring")]
const _: () = { fn _0(a: &api::Tls, b: &api::NodeId) { let _: Result<api::tls::Policy, api::ConfigError> = <api::tls::Policy>::from_pem(a, b); } };
#[cfg(feature = "tls")]
const _: () = {
    use api::tls::Policy as _;
    fn _1(a: &api::Tls, b: &api::NodeId, c: std::sync::Arc<rustls::crypto::CryptoProvider>) { let _: Result<api::tls::Policy, api::ConfigError> = <api::tls::Policy>::from_pem_with_provider(a, b, c); }
    fn _2(a: &api::Tls, b: &api::identity::Identity, c: std::sync::Arc<rustls::crypto::CryptoProvider>) { let _: Result<api::tls::Policy, api::ConfigError> = <api::tls::Policy>::of(a, b, c); }
    fn _3(a: &api::tls::Policy) { let _: std::sync::Arc<rustls::ServerConfig> = <api::tls::Policy>::server_config(a); }
    fn _4(a: &api::tls::Policy) { let _: std::sync::Arc<rustls::ClientConfig> = <api::tls::Policy>::client_config(a); }
    fn _5(a: &api::tls::Policy, b: Option<&[rustls::pki_types::CertificateDer<'_>]>, c: bool) { let _: Result<(), rustls::Error> = <api::tls::Policy>::check_peer(a, b, c); }
    fn _6<'c>(a: &api::tls::Policy, b: impl IntoIterator<Item = Option<&'c [rustls::pki_types::CertificateDer<'c>]>>) { let _: api::Certificates = <api::tls::Policy>::status(a, b); }
    fn _traits() where api::tls::Policy: Clone + Send + Sync + Unpin + std::fmt::Debug {}
};
#[cfg(feature = "tls")]
const _: () = {
    use api::tls::explain as _;
    fn _1(a: &rustls::Error) { let _: String = api::tls::explain(a); }
};
#[cfg(feature = "tls")]
const _: () = {
    use api::tls::peer_identity as _;
    fn _1(a: &rustls::CommonState) { let _: Result<api::identity::Identity, rustls::Error> = api::tls::peer_identity(a); }
};
#[cfg(feature = "ring")]
const _: () = {
    use api::tls::provider as _;
    fn _1() { let _: rustls::crypto::CryptoProvider = api::tls::provider(); }
};
#[cfg(feature = "tls")]
const _: () = {
    use api::tls::server_name as _;
    fn _1() { let _: rustls::pki_types::ServerName<'static> = api::tls::server_name(); }
};
