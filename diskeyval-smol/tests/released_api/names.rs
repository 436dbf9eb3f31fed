// Written by diskeyval-core/tests/released_api/generate.py.

use diskeyval_smol as api;
const _: () = { use api::Added as _; };
const _: () = { use api::Address as _; };
const _: () = { use api::AnyStore as _; };
const _: () = { use api::Backup as _; };
const _: () = { use api::BackupError as _; };
const _: () = { use api::BackupStream as _; };
const _: () = { use api::BadBackup as _; };
const _: () = { use api::BadPosition as _; };
const _: () = { use api::Batch as _; };
const _: () = { use api::BatchResult as _; };
const _: () = { use api::Bytes as _; };
const _: () = {
    use api::Campaign as _;
    async fn _1(a: &mut api::Campaign) { let _: Option<Result<api::Lock, diskeyval_core::Error>> = <api::Campaign>::next(a).await; }
    fn _traits() where api::Campaign: Send + Sync + Unpin + futures_lite::Stream + std::fmt::Debug {}
};
const _: () = { use api::Cause as _; };
const _: () = { use api::CertificateStatus as _; };
const _: () = { use api::Certificates as _; };
const _: () = { use api::Change as _; };
const _: () = { use api::Client as _; };
const _: () = { use api::ClientAccess as _; };
const _: () = { use api::ClientConfig as _; };
const _: () = { use api::CloseReason as _; };
#[cfg(feature = "dev-certs")]
const _: () = {
    use api::Cluster as _;
    async fn _1(a: usize) { let _: Result<api::Cluster, diskeyval_core::host::ClusterError> = <api::Cluster>::dev(a).await; }
    async fn _2(a: usize, b: impl Fn(diskeyval_core::Config) -> diskeyval_core::Config) { let _: Result<api::Cluster, diskeyval_core::host::ClusterError> = <api::Cluster>::dev_with(a, b).await; }
    fn _3(a: &api::Cluster, b: usize) { let _: &api::Node = <api::Cluster>::node(a, b); }
    fn _4(a: &api::Cluster) { let _: &[api::Node] = <api::Cluster>::nodes(a); }
    async fn _5(a: &api::Cluster) { let _: Result<api::Client, diskeyval_core::host::ClusterError> = <api::Cluster>::client(a).await; }
    async fn _6(a: &api::Cluster, b: std::time::Duration) { let _: Result<&api::Node, diskeyval_core::Error> = <api::Cluster>::leader(a, b).await; }
    async fn _7(a: &api::Cluster) { let _: () = <api::Cluster>::end(a).await; }
    fn _traits() where api::Cluster: Send + Sync + Unpin + std::fmt::Debug {}
};
#[cfg(feature = "dev-certs")]
const _: () = { use api::ClusterError as _; };
const _: () = { use api::Command as _; };
const _: () = { use api::Commit as _; };
const _: () = { use api::Config as _; };
const _: () = { use api::ConfigError as _; };
const _: () = { use api::Damage as _; };
const _: () = { use api::Deleted as _; };
const _: () = { use api::DialError as _; };
const _: () = { use api::Discovery as _; };
const _: () = { use api::DiscoveryStatus as _; };
const _: () = { use api::Doubt as _; };
const _: () = {
    use api::Driver as _;
    fn _traits() where api::Driver: Future + Send + Unpin + std::fmt::Debug {}
};
const _: () = { use api::Error as _; };
const _: () = { use api::Event as _; };
const _: () = {
    use api::Events as _;
    async fn _1(a: &mut api::Events) { let _: Option<diskeyval_core::host::Notice> = <api::Events>::next(a).await; }
    async fn _2(a: &mut api::Events, b: std::time::Duration) { let _: Option<diskeyval_core::host::Notice> = <api::Events>::next_timeout(a, b).await; }
    fn _3(a: &mut api::Events) { let _: Option<diskeyval_core::host::Notice> = <api::Events>::try_next(a); }
    fn _4(a: &api::Events) { let _: bool = <api::Events>::is_over(a); }
    fn _traits() where api::Events: Send + Sync + Unpin + futures_lite::Stream + std::fmt::Debug {}
};
const _: () = { use api::Expect as _; };
const _: () = { use api::Expiry as _; };
const _: () = { use api::Explanation as _; };
const _: () = { use api::Fault as _; };
const _: () = { use api::FileName as _; };
const _: () = { use api::Finding as _; };
const _: () = { use api::FlightRecording as _; };
const _: () = { use api::Hindrance as _; };
const _: () = { use api::Holder as _; };
const _: () = {
    use api::HolderWatcher as _;
    fn _1(a: &api::HolderWatcher) { let _: Option<diskeyval_core::host::Holder> = <api::HolderWatcher>::current(a); }
    async fn _2(a: &mut api::HolderWatcher) { let _: Result<Option<diskeyval_core::host::Holder>, diskeyval_core::Error> = <api::HolderWatcher>::changed(a).await; }
    fn _traits() where api::HolderWatcher: Clone + Send + Sync + Unpin + std::fmt::Debug {}
};
const _: () = { use api::IntoBytes as _; };
const _: () = { use api::KeyRange as _; };
const _: () = {
    use api::Lease as _;
    fn _1(a: &api::Lease) { let _: diskeyval_core::LeaseId = <api::Lease>::id(a); }
    fn _2(a: &api::Lease) { let _: std::time::Duration = <api::Lease>::remaining(a); }
    fn _3(a: &api::Lease) { let _: bool = <api::Lease>::is_lost(a); }
    async fn _4(a: &api::Lease, b: std::time::Duration) { let _: bool = <api::Lease>::wait_lost(a, b).await; }
    async fn _5(a: &api::Lease) { let _: () = <api::Lease>::lost(a).await; }
    async fn _6(a: api::Lease) { let _: Result<(), diskeyval_core::Error> = <api::Lease>::revoke(a).await; }
    fn _7(a: &api::Lease) { let _: diskeyval_core::Expiry = a.into(); }
    fn _traits() where api::Lease: Send + Sync + Unpin + std::fmt::Debug {}
};
const _: () = { use api::LeaseId as _; };
const _: () = { use api::Limits as _; };
const _: () = {
    use api::Lock as _;
    fn _1(a: &api::Lock) { let _: u64 = <api::Lock>::token(a); }
    fn _2(a: &api::Lock) { let _: diskeyval_core::Op = <api::Lock>::check(a); }
    fn _3(a: &api::Lock, b: &mut diskeyval_core::host::Transaction) { let _: Result<(), diskeyval_core::Error> = <api::Lock>::check_in(a, b); }
    fn _4(a: &api::Lock) { let _: &api::Lease = <api::Lock>::lease(a); }
    fn _5(a: &api::Lock) { let _: bool = <api::Lock>::is_lost(a); }
    async fn _6(a: &api::Lock, b: std::time::Duration) { let _: bool = <api::Lock>::wait_lost(a, b).await; }
    async fn _7(a: &api::Lock) { let _: () = <api::Lock>::lost(a).await; }
    async fn _8(a: api::Lock) { let _: Result<(), diskeyval_core::Error> = <api::Lock>::unlock(a).await; }
    fn _traits() where api::Lock: Send + Sync + Unpin + std::fmt::Debug {}
};
const _: () = { use api::Member as _; };
const _: () = { use api::MemberChange as _; };
const _: () = { use api::MemberStatus as _; };
const _: () = { use api::MemoryUsage as _; };
const _: () = { use api::Metrics as _; };
const _: () = {
    use api::Mirror as _;
    fn _1<T>(a: &api::Mirror<T>, b: impl AsRef<[u8]>) where T: Clone { let _: Result<Option<T>, diskeyval_core::Error> = <api::Mirror<T>>::get(a, b); }
    fn _2<T>(a: &api::Mirror<T>) { let _: diskeyval_core::host::MirrorView<T> = <api::Mirror<T>>::view(a); }
    fn _3<T>(a: &api::Mirror<T>) { let _: std::time::Duration = <api::Mirror<T>>::age(a); }
    async fn _4<T>(a: &mut api::Mirror<T>) { let _: Result<diskeyval_core::host::MirrorView<T>, diskeyval_core::Error> = <api::Mirror<T>>::changed(a).await; }
};
const _: () = { use api::MirrorView as _; };
const _: () = { use api::Node as _; };
const _: () = { use api::NodeId as _; };
const _: () = { use api::Notice as _; };
const _: () = { use api::Obstacle as _; };
const _: () = { use api::Op as _; };
const _: () = { use api::OpResult as _; };
const _: () = { use api::Outcome as _; };
const _: () = { use api::Page as _; };
const _: () = { use api::Part as _; };
const _: () = { use api::Peer as _; };
const _: () = {
    use api::Pending as _;
    fn _1<T>(a: &mut api::Pending<T>) { let _: Option<Result<T, diskeyval_core::Error>> = <api::Pending<T>>::try_take(a); }
    async fn _2<T>(a: &mut api::Pending<T>, b: std::time::Duration) { let _: Option<Result<T, diskeyval_core::Error>> = <api::Pending<T>>::wait_timeout(a, b).await; }
};
const _: () = { use api::Persistence as _; };
const _: () = { use api::Position as _; };
const _: () = { use api::Read as _; };
const _: () = { use api::RecoverError as _; };
const _: () = {
    use api::Recoverable as _;
    async fn _1(a: impl AsRef<std::path::Path>) { let _: Result<api::Recoverable, diskeyval_core::host::RecoverError> = <api::Recoverable>::open(a).await; }
    fn _2(a: &api::Recoverable) { let _: &diskeyval_core::Recovery = <api::Recoverable>::report(a); }
    async fn _3(a: api::Recoverable) { let _: Result<diskeyval_core::host::Recovered, diskeyval_core::host::RecoverError> = <api::Recoverable>::accept_data_loss(a).await; }
    fn _traits() where api::Recoverable: Send + Sync + Unpin + std::fmt::Debug {}
};
const _: () = { use api::Recovered as _; };
const _: () = { use api::Recovery as _; };
const _: () = { use api::Redis as _; };
const _: () = { use api::RedisTls as _; };
const _: () = { use api::Refusal as _; };
const _: () = { use api::RenewalError as _; };
const _: () = { use api::RoleName as _; };
const _: () = { use api::Scan as _; };
const _: () = { use api::Secret as _; };
const _: () = {
    use api::SignalGuard as _;
    fn _1(a: &api::SignalGuard) { let _ = <api::SignalGuard>::wait(a); }
    fn _traits() where api::SignalGuard: Send + Sync + Unpin + std::fmt::Debug {}
};
const _: () = { use api::Standing as _; };
const _: () = { use api::StartError as _; };
const _: () = { use api::Status as _; };
const _: () = { use api::StorageFault as _; };
const _: () = {
    use api::Store as _;
    async fn _1(a: diskeyval_core::Config) { let _: Result<api::Node, diskeyval_core::host::StartError> = <api::Store<api::kind::Node>>::start(a).await; }
    async fn _2(a: diskeyval_core::ClientConfig) { let _: Result<api::Client, diskeyval_core::host::StartError> = <api::Store<api::kind::Client>>::connect(a).await; }
    fn _3(a: &api::Store<api::kind::Client>) { let _: bool = <api::Store<api::kind::Client>>::is_connected(a); }
    async fn _4<K>(a: &api::Store<K>, b: impl diskeyval_core::IntoBytes, c: impl diskeyval_core::IntoBytes) { let _: Result<diskeyval_core::host::Commit, diskeyval_core::Error> = <api::Store<K>>::set(a, b, c).await; }
    async fn _5<K>(a: &api::Store<K>, b: impl diskeyval_core::IntoBytes) { let _: Result<Option<bytes::Bytes>, diskeyval_core::Error> = <api::Store<K>>::get(a, b).await; }
    async fn _6<K>(a: &api::Store<K>, b: impl diskeyval_core::IntoBytes) { let _: Result<diskeyval_core::host::Deleted, diskeyval_core::Error> = <api::Store<K>>::delete(a, b).await; }
    async fn _7<K>(a: &api::Store<K>, b: impl diskeyval_core::IntoBytes, c: diskeyval_core::Expect, d: impl diskeyval_core::IntoBytes) { let _: Result<diskeyval_core::host::Swap, diskeyval_core::Error> = <api::Store<K>>::compare_and_set(a, b, c, d).await; }
    async fn _8<K>(a: &api::Store<K>, b: impl diskeyval_core::IntoBytes, c: diskeyval_core::Read) { let _: Result<Option<diskeyval_core::Versioned>, diskeyval_core::Error> = <api::Store<K>>::get_with(a, b, c).await; }
    fn _9<K, T>(a: &api::Store<K>) { let _: api::Typed<'static, T> = <api::Store<K>>::typed_json::<T>(a); }
    fn _10<K, T>(a: &api::Store<K>) { let _: api::Typed<'static, T> = <api::Store<K>>::typed::<T>(a); }
    async fn _11<K>(a: &api::Store<K>, b: impl diskeyval_core::IntoBytes, c: std::time::Duration) { let _: Result<api::Lock, diskeyval_core::Error> = <api::Store<K>>::lock(a, b, c).await; }
    async fn _12<K>(a: &api::Store<K>, b: impl diskeyval_core::IntoBytes, c: std::time::Duration) { let _: Result<Option<api::Lock>, diskeyval_core::Error> = <api::Store<K>>::try_lock(a, b, c).await; }
    async fn _13<K>(a: &api::Store<K>, b: impl diskeyval_core::IntoBytes, c: std::time::Duration, d: std::time::Duration) { let _: Result<Option<api::Lock>, diskeyval_core::Error> = <api::Store<K>>::lock_timeout(a, b, c, d).await; }
    fn _14<K>(a: &api::Store<K>, b: impl diskeyval_core::IntoBytes, c: std::time::Duration) { let _: api::Campaign = <api::Store<K>>::campaign(a, b, c); }
    async fn _15<K>(a: &api::Store<K>, b: impl diskeyval_core::IntoBytes) { let _: Result<Option<diskeyval_core::host::Holder>, diskeyval_core::Error> = <api::Store<K>>::holder(a, b).await; }
    async fn _16<K>(a: &api::Store<K>, b: impl diskeyval_core::IntoBytes) { let _: Result<api::HolderWatcher, diskeyval_core::Error> = <api::Store<K>>::watch_holder(a, b).await; }
    async fn _17<K>(a: &api::Store<K>, b: impl diskeyval_core::IntoBytes, c: impl diskeyval_core::IntoBytes, d: impl Into<diskeyval_core::Expiry>) { let _: Result<diskeyval_core::host::Commit, diskeyval_core::Error> = <api::Store<K>>::set_with(a, b, c, d).await; }
    fn _18<K>(a: &api::Store<K>, b: impl Into<diskeyval_core::Expiry>) { let _: api::Store<K> = <api::Store<K>>::with_expiry(a, b); }
    async fn _19<K>(a: &api::Store<K>, b: impl diskeyval_core::IntoBytes, c: i64, d: std::time::Duration) { let _: Result<diskeyval_core::host::Added, diskeyval_core::Error> = <api::Store<K>>::add_expiring(a, b, c, d).await; }
    async fn _20<K>(a: &api::Store<K>, b: impl diskeyval_core::IntoBytes, c: impl Into<diskeyval_core::Expiry>) { let _: Result<bool, diskeyval_core::Error> = <api::Store<K>>::expire(a, b, c).await; }
    async fn _21<K>(a: &api::Store<K>, b: impl diskeyval_core::IntoBytes, c: impl Into<diskeyval_core::Expiry>) { let _: Result<Option<diskeyval_core::Versioned>, diskeyval_core::Error> = <api::Store<K>>::get_and_expire(a, b, c).await; }
    async fn _22<K>(a: &api::Store<K>, b: std::time::Duration) { let _: Result<api::Lease, diskeyval_core::Error> = <api::Store<K>>::lease(a, b).await; }
    async fn _23<K>(a: &api::Store<K>, b: impl Into<diskeyval_core::Batch>) { let _: Result<diskeyval_core::BatchResult, diskeyval_core::Error> = <api::Store<K>>::batch(a, b).await; }
    fn _24<K>(a: &api::Store<K>, b: impl Into<diskeyval_core::Batch>) { let _: api::Pending<diskeyval_core::BatchResult> = <api::Store<K>>::submit_batch(a, b); }
    async fn _25<K>(a: &api::Store<K>, b: impl diskeyval_core::IntoBytes, c: i64) { let _: Result<diskeyval_core::host::Added, diskeyval_core::Error> = <api::Store<K>>::add(a, b, c).await; }
    async fn _26<K>(a: &api::Store<K>, b: impl diskeyval_core::IntoBytes) { let _: Result<i64, diskeyval_core::Error> = <api::Store<K>>::counter(a, b).await; }
    async fn _27<K>(a: &api::Store<K>, b: impl diskeyval_core::IntoBytes, c: diskeyval_core::Expect) { let _: Result<diskeyval_core::host::Swap, diskeyval_core::Error> = <api::Store<K>>::compare_and_delete(a, b, c).await; }
    async fn _28<K, T, E: From<diskeyval_core::Error>>(a: &api::Store<K>, b: impl FnMut(&mut diskeyval_core::host::Transaction) -> Result<T, E>) { let _: Result<T, E> = <api::Store<K>>::transaction::<T, E>(a, b).await; }
    async fn _29<K, V: diskeyval_core::IntoBytes, T, E: From<diskeyval_core::Error>>(a: &api::Store<K>, b: impl diskeyval_core::IntoBytes, c: impl FnMut(Option<&[u8]>) -> Result<(V, T), E>) { let _: Result<T, E> = <api::Store<K>>::try_update::<V, T, E>(a, b, c).await; }
    async fn _30<K, V: diskeyval_core::IntoBytes>(a: &api::Store<K>, b: impl diskeyval_core::IntoBytes, c: impl FnMut(Option<&[u8]>) -> V) { let _: Result<diskeyval_core::host::Commit, diskeyval_core::Error> = <api::Store<K>>::update::<V>(a, b, c).await; }
    async fn _31<K>(a: &api::Store<K>, b: diskeyval_core::Read) { let _: Result<diskeyval_core::View, diskeyval_core::Error> = <api::Store<K>>::view_with(a, b).await; }
    async fn _32<K>(a: &api::Store<K>, b: impl Into<diskeyval_core::Scan>, c: diskeyval_core::Read) { let _: Result<diskeyval_core::Page, diskeyval_core::Error> = <api::Store<K>>::scan(a, b, c).await; }
    async fn _33<K>(a: &api::Store<K>, b: impl diskeyval_core::IntoBytes) { let _: Result<bool, diskeyval_core::Error> = <api::Store<K>>::exists(a, b).await; }
    async fn _34<K>(a: &api::Store<K>, b: diskeyval_core::KeyRange) { let _: Result<u64, diskeyval_core::Error> = <api::Store<K>>::count(a, b).await; }
    async fn _35<K>(a: &api::Store<K>) { let _: Result<usize, diskeyval_core::Error> = <api::Store<K>>::len(a).await; }
    async fn _36<K>(a: &api::Store<K>) { let _: Result<bool, diskeyval_core::Error> = <api::Store<K>>::is_empty(a).await; }
    async fn _37<K>(a: &api::Store<K>, b: impl Into<diskeyval_core::host::Watch>) { let _: Result<api::Watcher, diskeyval_core::Error> = <api::Store<K>>::watch(a, b).await; }
    async fn _38<K>(a: &api::Store<K>, b: impl diskeyval_core::IntoBytes) { let _: Result<api::Watcher, diskeyval_core::Error> = <api::Store<K>>::watch_prefix(a, b).await; }
    async fn _39<K>(a: &api::Store<K>, b: impl diskeyval_core::IntoBytes) { let _: Result<api::Mirror, diskeyval_core::Error> = <api::Store<K>>::mirror(a, b).await; }
    async fn _40<K>(a: &api::Store<K>, b: &diskeyval_core::Backup) { let _: Result<usize, diskeyval_core::Error> = <api::Store<K>>::load(a, b).await; }
    async fn _41<K>(a: &api::Store<K>, b: impl diskeyval_core::IntoBytes, c: impl diskeyval_core::IntoBytes, d: std::time::Duration) { let _: Result<(), diskeyval_core::Error> = <api::Store<K>>::register(a, b, c, d).await; }
    async fn _42<K>(a: &api::Store<K>) { let _: Result<(), diskeyval_core::Fault> = <api::Store<K>>::ended(a).await; }
    fn _43<K>(a: &api::Store<K>) { let _: std::time::SystemTime = <api::Store<K>>::time_of_day(a); }
    fn _44<K>(a: &api::Store<K>) { let _: u128 = <api::Store<K>>::random_id(a); }
    async fn _45<K>(a: &api::Store<K>) { let _: Result<(), diskeyval_core::Error> = <api::Store<K>>::readiness(a).await; }
    async fn _46<K>(a: &api::Store<K>) { let _: Result<String, diskeyval_core::Error> = <api::Store<K>>::prometheus(a).await; }
    fn _47<K>(a: &api::Store<K>) { let _: diskeyval_core::Metrics = <api::Store<K>>::metrics(a); }
    async fn _48<K>(a: &api::Store<K>) { let _: Result<diskeyval_core::Status, diskeyval_core::Error> = <api::Store<K>>::status(a).await; }
    async fn _49(a: impl Into<diskeyval_core::host::StoreConfig>) { let _: Result<api::AnyStore, diskeyval_core::host::StartError> = <api::Store<api::kind::Any>>::open(a).await; }
    fn _50(a: &api::Store<api::kind::Any>) { let _: Option<api::Node> = <api::Store<api::kind::Any>>::node(a); }
    async fn _51<K>(a: &api::Store<K>, b: &str, c: &str, d: &str) { let _: Result<(), diskeyval_core::host::RenewalError> = <api::Store<K>>::reload_tls(a, b, c, d).await; }
    async fn _52<K>(a: &api::Store<K>) { let _: Result<(), diskeyval_core::host::RenewalError> = <api::Store<K>>::reload(a).await; }
    async fn _53<K>(a: &api::Store<K>, b: std::time::Duration) { let _: Result<(), diskeyval_core::Error> = <api::Store<K>>::wait_serving(a, b).await; }
    async fn _54<K>(a: &api::Store<K>) { let _: () = <api::Store<K>>::end(a).await; }
    fn _55<K>(a: &api::Store<K>) { let _: () = <api::Store<K>>::stop(a); }
    fn _56<K>(a: &api::Store<K>, b: std::time::Duration) { let _: api::Store<K> = <api::Store<K>>::with_timeout(a, b); }
    fn _57<K>(a: &api::Store<K>) { let _: std::time::Duration = <api::Store<K>>::now(a); }
    async fn _58<K>(a: &api::Store<K>, b: std::time::Duration) { let _: () = <api::Store<K>>::sleep(a, b).await; }
    async fn _59<K, T>(a: &api::Store<K>, b: std::time::Duration, c: impl Future<Output = T>) { let _: Option<T> = <api::Store<K>>::within::<T>(a, b, c).await; }
    fn _60<K>(a: &api::Store<K>) { let _: &diskeyval_core::NodeId = <api::Store<K>>::id(a); }
    fn _61<K>(a: &api::Store<K>, b: diskeyval_core::Command) { let _: api::Pending<diskeyval_core::Outcome> = <api::Store<K>>::submit(a, b); }
    fn _62<K>(a: &api::Store<K>, b: impl diskeyval_core::IntoBytes, c: diskeyval_core::Read) { let _: api::Pending<Option<diskeyval_core::Versioned>> = <api::Store<K>>::submit_get(a, b, c); }
    async fn _63<K>(a: &api::Store<K>) { let _: Result<diskeyval_core::View, diskeyval_core::Error> = <api::Store<K>>::view(a).await; }
    fn _64<K>(a: &api::Store<K>) { let _: Result<api::SignalGuard, diskeyval_core::host::StartError> = <api::Store<K>>::end_on_signals(a); }
    fn _65(a: &api::Store<api::kind::Node>) { let _: std::net::SocketAddr = <api::Store<api::kind::Node>>::local_addr(a); }
    fn _66(a: &api::Store<api::kind::Node>) { let _: Option<std::net::SocketAddr> = <api::Store<api::kind::Node>>::monitor_addr(a); }
    fn _67(a: &api::Store<api::kind::Node>) { let _: Option<std::net::SocketAddr> = <api::Store<api::kind::Node>>::redis_addr(a); }
    fn _68(a: &api::Store<api::kind::Node>) { let _: Option<std::net::SocketAddr> = <api::Store<api::kind::Node>>::redis_sentinel_addr(a); }
    fn _69(a: &api::Store<api::kind::Node>) { let _: Vec<diskeyval_core::Peer> = <api::Store<api::kind::Node>>::peers(a); }
    fn _70(a: &api::Store<api::kind::Node>) { let _: bool = <api::Store<api::kind::Node>>::is_leader(a); }
    fn _71(a: &api::Store<api::kind::Node>) { let _: Option<diskeyval_core::NodeId> = <api::Store<api::kind::Node>>::leader_id(a); }
    fn _72(a: &api::Store<api::kind::Node>) { let _: bool = <api::Store<api::kind::Node>>::ready(a); }
    fn _73(a: &api::Store<api::kind::Node>) { let _: Option<diskeyval_core::Fault> = <api::Store<api::kind::Node>>::fault(a); }
    async fn _74(a: &api::Store<api::kind::Node>) { let _: Result<(), diskeyval_core::StorageFault> = <api::Store<api::kind::Node>>::wait_open(a).await; }
    async fn _75(a: &api::Store<api::kind::Node>, b: std::time::Duration) { let _: Result<diskeyval_core::NodeId, diskeyval_core::Error> = <api::Store<api::kind::Node>>::wait_leader(a, b).await; }
    async fn _76(a: &api::Store<api::kind::Node>, b: std::time::Duration) { let _: Result<(), diskeyval_core::Error> = <api::Store<api::kind::Node>>::wait_ready(a, b).await; }
    async fn _77(a: &api::Store<api::kind::Node>, b: impl IntoIterator<Item = diskeyval_core::Member>) { let _: Result<u64, diskeyval_core::Error> = <api::Store<api::kind::Node>>::reconfigure(a, b).await; }
    async fn _78(a: &api::Store<api::kind::Node>, b: diskeyval_core::Member) { let _: Result<u64, diskeyval_core::Error> = <api::Store<api::kind::Node>>::add_learner(a, b).await; }
    async fn _79(a: &api::Store<api::kind::Node>, b: &diskeyval_core::NodeId) { let _: Result<u64, diskeyval_core::Error> = <api::Store<api::kind::Node>>::promote(a, b).await; }
    async fn _80(a: &api::Store<api::kind::Node>, b: &diskeyval_core::NodeId) { let _: Result<u64, diskeyval_core::Error> = <api::Store<api::kind::Node>>::remove(a, b).await; }
    async fn _81(a: &api::Store<api::kind::Node>) { let _: () = <api::Store<api::kind::Node>>::leave(a).await; }
    async fn _82(a: &api::Store<api::kind::Node>, b: &diskeyval_core::NodeId, c: diskeyval_core::Address) { let _: Result<u64, diskeyval_core::Error> = <api::Store<api::kind::Node>>::update_address(a, b, c).await; }
    fn _83(a: &api::Store<api::kind::Node>, b: diskeyval_core::MemberChange) { let _: api::Pending<u64> = <api::Store<api::kind::Node>>::submit_change(a, b); }
    async fn _84(a: &api::Store<api::kind::Node>) { let _: Result<Vec<diskeyval_core::MemberStatus>, diskeyval_core::Error> = <api::Store<api::kind::Node>>::members(a).await; }
    async fn _85(a: &api::Store<api::kind::Node>, b: std::time::Duration) { let _: Result<diskeyval_core::Recovery, diskeyval_core::Error> = <api::Store<api::kind::Node>>::recover_accepting_data_loss(a, b).await; }
    async fn _86(a: std::net::TcpListener, b: diskeyval_core::Config) { let _: Result<api::Node, diskeyval_core::host::StartError> = <api::Store<api::kind::Node>>::start_on(a, b).await; }
    async fn _87(a: diskeyval_core::Config) { let _: Result<(api::Node, api::Driver), diskeyval_core::host::StartError> = <api::Store<api::kind::Node>>::with_driver(a).await; }
    async fn _88(a: std::net::TcpListener, b: diskeyval_core::Config) { let _: Result<(api::Node, api::Driver), diskeyval_core::host::StartError> = <api::Store<api::kind::Node>>::with_driver_on(a, b).await; }
    async fn _89(a: &api::Store<api::kind::Node>) { let _: Result<u64, diskeyval_core::Error> = <api::Store<api::kind::Node>>::snapshot(a).await; }
    fn _90(a: &api::Store<api::kind::Node>) { let _: Option<diskeyval_core::record::FlightRecording> = <api::Store<api::kind::Node>>::record(a); }
    async fn _91(a: &api::Store<api::kind::Node>, b: diskeyval_core::Read) { let _: Result<diskeyval_core::BackupStream, diskeyval_core::Error> = <api::Store<api::kind::Node>>::backup(a, b).await; }
    fn _92(a: &api::Store<api::kind::Node>) { let _: Result<api::Events, diskeyval_core::host::TooManyWatchers> = <api::Store<api::kind::Node>>::events(a); }
    fn _93(a: &api::Store<api::kind::Node>) { let _: Result<api::Events, diskeyval_core::host::TooManyWatchers> = <api::Store<api::kind::Node>>::events_without_changes(a); }
    async fn _94(a: &api::Store<api::kind::Node>, b: Option<&diskeyval_core::NodeId>, c: std::time::Duration) { let _: Result<(), diskeyval_core::Error> = <api::Store<api::kind::Node>>::transfer_leadership(a, b, c).await; }
};
const _: () = { use api::StoreConfig as _; };
const _: () = { use api::Swap as _; };
const _: () = { use api::Term as _; };
const _: () = { use api::Tls as _; };
const _: () = { use api::TlsFiles as _; };
const _: () = { use api::TooManyWatchers as _; };
const _: () = { use api::Transaction as _; };
const _: () = {
    use api::Typed as _;
    fn _1<T>(a: &api::Typed<'_, T>, b: impl Into<diskeyval_core::Expiry>) { let _: api::Typed<'_, T> = <api::Typed<'_, T>>::with_expiry(a, b); }
    async fn _2<T>(a: &api::Typed<'_, T>, b: impl diskeyval_core::IntoBytes) { let _: Result<diskeyval_core::host::Deleted, diskeyval_core::Error> = <api::Typed<'_, T>>::delete(a, b).await; }
    async fn _3<T>(a: &api::Typed<'_, T>, b: impl diskeyval_core::IntoBytes) { let _: Result<bool, diskeyval_core::Error> = <api::Typed<'_, T>>::exists(a, b).await; }
    fn _4<T: serde::Serialize>(a: &api::Typed<'_, T>, b: impl diskeyval_core::IntoBytes, c: &T) { let _: Result<diskeyval_core::Op, diskeyval_core::Error> = <api::Typed<'_, T>>::set_op(a, b, c); }
    fn _5<T: serde::Serialize>(a: &api::Typed<'_, T>, b: &mut diskeyval_core::host::Transaction, c: impl diskeyval_core::IntoBytes, d: &T) { let _: Result<(), diskeyval_core::Error> = <api::Typed<'_, T>>::set_in(a, b, c, d); }
    fn _6<T: serde::Serialize>(a: &api::Typed<'_, T>, b: &mut diskeyval_core::host::Transaction, c: impl diskeyval_core::IntoBytes, d: &T, e: impl Into<diskeyval_core::Expiry>) { let _: Result<(), diskeyval_core::Error> = <api::Typed<'_, T>>::set_in_with(a, b, c, d, e); }
    fn _7<T: serde::Serialize>(a: &api::Typed<'_, T>, b: &T) { let _: Result<diskeyval_core::Expect, diskeyval_core::Error> = <api::Typed<'_, T>>::expect_value(a, b); }
    async fn _8<T: serde::Serialize>(a: &api::Typed<'_, T>, b: impl diskeyval_core::IntoBytes, c: &T) { let _: Result<diskeyval_core::host::Swap, diskeyval_core::Error> = <api::Typed<'_, T>>::compare_and_delete(a, b, c).await; }
    async fn _9<T: serde::Serialize>(a: &api::Typed<'_, T>, b: impl diskeyval_core::IntoBytes, c: &T) { let _: Result<diskeyval_core::host::Commit, diskeyval_core::Error> = <api::Typed<'_, T>>::set(a, b, c).await; }
    async fn _10<T: serde::Serialize>(a: &api::Typed<'_, T>, b: impl diskeyval_core::IntoBytes, c: &T, d: impl Into<diskeyval_core::Expiry>) { let _: Result<diskeyval_core::host::Commit, diskeyval_core::Error> = <api::Typed<'_, T>>::set_with(a, b, c, d).await; }
    async fn _11<T: serde::Serialize>(a: &api::Typed<'_, T>, b: impl diskeyval_core::IntoBytes, c: Option<&T>, d: &T) { let _: Result<diskeyval_core::host::Swap, diskeyval_core::Error> = <api::Typed<'_, T>>::compare_and_set(a, b, c, d).await; }
    async fn _12<T: serde::Serialize>(a: &api::Typed<'_, T>, b: impl diskeyval_core::IntoBytes, c: diskeyval_core::Expect, d: &T) { let _: Result<diskeyval_core::host::Swap, diskeyval_core::Error> = <api::Typed<'_, T>>::compare_and_set_with(a, b, c, d).await; }
    async fn _13<T: serde::Serialize + serde::de::DeserializeOwned>(a: &api::Typed<'_, T>, b: impl diskeyval_core::IntoBytes, c: impl FnMut(Option<T>) -> T) { let _: Result<diskeyval_core::host::Commit, diskeyval_core::Error> = <api::Typed<'_, T>>::update(a, b, c).await; }
    async fn _14<T: serde::Serialize + serde::de::DeserializeOwned, R, E: From<diskeyval_core::Error>>(a: &api::Typed<'_, T>, b: impl diskeyval_core::IntoBytes, c: impl FnMut(Option<T>) -> Result<(T, R), E>) { let _: Result<R, E> = <api::Typed<'_, T>>::try_update::<R, E>(a, b, c).await; }
    async fn _15<T: serde::de::DeserializeOwned + Send + Sync + 'static>(a: &api::Typed<'_, T>, b: impl diskeyval_core::IntoBytes) { let _: Result<api::Mirror<T>, diskeyval_core::Error> = <api::Typed<'_, T>>::mirror(a, b).await; }
    fn _16<T: serde::de::DeserializeOwned>(a: &api::Typed<'_, T>, b: &mut diskeyval_core::host::Transaction, c: impl diskeyval_core::IntoBytes) { let _: Result<Option<T>, diskeyval_core::Error> = <api::Typed<'_, T>>::get_in(a, b, c); }
    async fn _17<T: serde::de::DeserializeOwned>(a: &api::Typed<'_, T>, b: impl diskeyval_core::IntoBytes, c: impl Into<diskeyval_core::Expiry>) { let _: Result<Option<T>, diskeyval_core::Error> = <api::Typed<'_, T>>::get_and_expire(a, b, c).await; }
    async fn _18<T: serde::de::DeserializeOwned>(a: &api::Typed<'_, T>, b: impl diskeyval_core::IntoBytes) { let _: Result<Option<T>, diskeyval_core::Error> = <api::Typed<'_, T>>::get(a, b).await; }
    async fn _19<T: serde::de::DeserializeOwned>(a: &api::Typed<'_, T>, b: impl diskeyval_core::IntoBytes, c: diskeyval_core::Read) { let _: Result<Option<T>, diskeyval_core::Error> = <api::Typed<'_, T>>::get_with(a, b, c).await; }
    async fn _20<T: serde::de::DeserializeOwned>(a: &api::Typed<'_, T>, b: impl diskeyval_core::IntoBytes, c: diskeyval_core::Read) { let _: Result<Option<diskeyval_core::Versioned<T>>, diskeyval_core::Error> = <api::Typed<'_, T>>::get_versioned(a, b, c).await; }
    async fn _21<T: serde::de::DeserializeOwned>(a: &api::Typed<'_, T>, b: impl Into<diskeyval_core::Scan>, c: diskeyval_core::Read) { let _: Result<diskeyval_core::host::TypedPage<T>, diskeyval_core::Error> = <api::Typed<'_, T>>::scan(a, b, c).await; }
    async fn _22<T: serde::de::DeserializeOwned>(a: &api::Typed<'_, T>, b: impl Into<diskeyval_core::host::Watch>) { let _: Result<api::Watcher<diskeyval_core::host::TypedUpdate<T>>, diskeyval_core::Error> = <api::Typed<'_, T>>::watch(a, b).await; }
    async fn _23<T: serde::de::DeserializeOwned>(a: &api::Typed<'_, T>, b: impl diskeyval_core::IntoBytes) { let _: Result<api::Watcher<diskeyval_core::host::TypedUpdate<T>>, diskeyval_core::Error> = <api::Typed<'_, T>>::watch_prefix(a, b).await; }
};
const _: () = { use api::TypedPage as _; };
const _: () = { use api::TypedUpdate as _; };
const _: () = { use api::Update as _; };
const _: () = { use api::Versioned as _; };
const _: () = { use api::View as _; };
const _: () = { use api::Watch as _; };
const _: () = { use api::WatchEvent as _; };
const _: () = {
    use api::Watcher as _;
    async fn _1<U: From<diskeyval_core::Update>>(a: &mut api::Watcher<U>) { let _: Option<diskeyval_core::host::WatchEvent<U>> = <api::Watcher<U>>::next(a).await; }
    async fn _2<U: From<diskeyval_core::Update>>(a: &mut api::Watcher<U>, b: std::time::Duration) { let _: Option<diskeyval_core::host::WatchEvent<U>> = <api::Watcher<U>>::next_timeout(a, b).await; }
    fn _3<U: From<diskeyval_core::Update>>(a: &mut api::Watcher<U>) { let _: Option<diskeyval_core::host::WatchEvent<U>> = <api::Watcher<U>>::try_next(a); }
    fn _4<U: From<diskeyval_core::Update>>(a: &api::Watcher<U>) { let _: diskeyval_core::Position = <api::Watcher<U>>::position(a); }
    fn _5<U: From<diskeyval_core::Update>>(a: &api::Watcher<U>) { let _: bool = <api::Watcher<U>>::is_complete(a); }
    fn _6<U: From<diskeyval_core::Update>>(a: &api::Watcher<U>) { let _: bool = <api::Watcher<U>>::is_over(a); }
    fn _7<U: From<diskeyval_core::Update>>(a: &api::Watcher<U>) { let _: Option<&diskeyval_core::Error> = <api::Watcher<U>>::end(a); }
};
#[cfg(feature = "dev-certs")]
const _: () = { use api::certs as _; };
const _: () = { use api::explain as _; };
const _: () = { use api::kind as _; };
const _: () = {
    use api::kind::Any as _;
    fn _shape(a: &api::kind::Any) { match a {
        _ => {}
    } }
    fn _traits() where api::kind::Any: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::kind::Client as _;
    fn _traits() where api::kind::Client: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::kind::Node as _;
    fn _traits() where api::kind::Node: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = { use api::openmetrics as _; };
const _: () = { use api::raise_file_limit as _; };
const _: () = { use api::read_backup as _; };
const _: () = { use api::restore as _; };
const _: () = { use api::restore_named as _; };
const _: () = { use api::save_backup as _; };
const _: () = { use api::storage as _; };
