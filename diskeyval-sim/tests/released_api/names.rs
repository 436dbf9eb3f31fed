// Written by diskeyval-core/tests/released_api/generate.py.

use diskeyval_sim as api;
const _: () = {
    use api::History as _;
    fn _1() { let _: api::History = <api::History>::new(); }
    fn _2(a: &mut api::History, b: api::history::Record) { let _: () = <api::History>::push(a, b); }
    fn _3(a: &api::History) { let _: &[api::history::Numbered<api::history::Operation>] = <api::History>::operations(a); }
    fn _4(a: &api::History) { let _: &[api::history::Numbered<api::history::Event>] = <api::History>::events(a); }
    fn _5(a: &api::History) { let _ = <api::History>::records(a); }
    fn _traits() where api::History: Clone + Default + Eq + FromIterator<api::history::Record> + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::Report as _;
    fn _shape(a: &api::Report) { match a {
        api::Report { operations, ok, failed, unknown, keys, events, nodes, lost, duplicated, stale, others, undecided, .. } => { let _: &usize = operations; let _: &usize = ok; let _: &usize = failed; let _: &usize = unknown; let _: &usize = keys; let _: &usize = events; let _: &usize = nodes; let _: &Vec<api::report::Violation> = lost; let _: &Vec<api::report::Violation> = duplicated; let _: &Vec<api::report::Violation> = stale; let _: &Vec<api::report::Violation> = others; let _: &Vec<String> = undecided; }
    } }
    fn _2(a: &api::Report) { let _: bool = <api::Report>::is_clean(a); }
    fn _3(a: &api::Report) { let _ = <api::Report>::violations(a); }
    fn _traits() where api::Report: Clone + Default + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "proptest")]
const _: () = { fn _0(a: &api::Sim) { let _: api::strategies::Plans = <api::Sim>::plans(a); } };
#[cfg(feature = "testing")]
const _: () = {
    use api::Sim as _;
    fn _1() { let _: api::builder::Builder = <api::Sim>::builder(); }
    fn _2(a: &api::Sim, b: &mut dyn api::program::Program) { let _: api::builder::Outcome = <api::Sim>::run(a, b); }
    fn _3(a: &api::Sim, b: u64, c: &mut dyn api::program::Program) { let _: api::builder::Outcome = <api::Sim>::run_seed(a, b, c); }
    fn _4(a: &api::Sim, b: u64) { let _: api::plan::Plan = <api::Sim>::plan(a, b); }
    fn _5(a: &api::Sim, b: &[u8]) { let _: api::plan::Plan = <api::Sim>::plan_of_bytes(a, b); }
    fn _6(a: &api::Sim, b: &api::plan::Plan, c: &mut dyn api::program::Program) { let _: Result<api::builder::Outcome, api::builder::Impossible> = <api::Sim>::run_plan(a, b, c); }
    fn _7(a: &api::Sim, b: &api::plan::Plan, c: &mut dyn api::program::Program, d: Vec<&mut dyn api::observe::Checker>) { let _: Result<api::builder::Outcome, api::builder::Impossible> = <api::Sim>::run_watched(a, b, c, d); }
    fn _8<P: api::program::Program>(a: &api::Sim, b: std::ops::Range<u64>, c: impl FnMut() -> P) { let _: Result<api::builder::Hunted, api::builder::Impossible> = <api::Sim>::hunt::<P>(a, b, c); }
    fn _9<P: api::program::Program>(a: &api::Sim, b: u64, c: impl FnMut() -> P) { let _: Option<String> = <api::Sim>::difference::<P>(a, b, c); }
    fn _10<P: api::program::Program>(a: &api::Sim, b: &api::plan::Plan, c: impl FnMut() -> P) { let _: Option<api::shrink::Shrunk> = <api::Sim>::shrink::<P>(a, b, c); }
    fn _11<P: api::program::Program>(a: &api::Sim, b: std::ops::Range<u64>, c: impl FnMut() -> P) { let _: () = <api::Sim>::assert_clean::<P>(a, b, c); }
    fn _traits() where api::Sim: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "conformance")]
const _: () = { use api::api_methods as _; };
#[cfg(feature = "testing")]
const _: () = { use api::builder as _; };
#[cfg(feature = "testing")]
const _: () = {
    use api::builder::Builder as _;
    fn _1(a: api::builder::Builder, b: usize) { let _: api::builder::Builder = <api::builder::Builder>::nodes(a, b); }
    fn _2(a: api::builder::Builder, b: bool) { let _: api::builder::Builder = <api::builder::Builder>::discovery(a, b); }
    fn _3(a: api::builder::Builder, b: impl IntoIterator<Item = api::faults::Fault>) { let _: api::builder::Builder = <api::builder::Builder>::faults(a, b); }
    fn _4(a: api::builder::Builder, b: std::time::Duration) { let _: api::builder::Builder = <api::builder::Builder>::time(a, b); }
    fn _5(a: api::builder::Builder, b: std::time::Duration) { let _: api::builder::Builder = <api::builder::Builder>::longest_fault(a, b); }
    fn _6(a: api::builder::Builder, b: bool) { let _: api::builder::Builder = <api::builder::Builder>::full_quota(a, b); }
    fn _7(a: api::builder::Builder, b: std::time::Duration) { let _: api::builder::Builder = <api::builder::Builder>::patience(a, b); }
    fn _8(a: api::builder::Builder, b: u64) { let _: api::builder::Builder = <api::builder::Builder>::seed(a, b); }
    fn _9(a: api::builder::Builder, b: impl IntoIterator<Item = &'static str>) { let _: api::builder::Builder = <api::builder::Builder>::without(a, b); }
    fn _10(a: api::builder::Builder, b: bool) { let _: api::builder::Builder = <api::builder::Builder>::planned_asks(a, b); }
    fn _11(a: api::builder::Builder, b: bool) { let _: api::builder::Builder = <api::builder::Builder>::trace(a, b); }
    fn _12(a: api::builder::Builder, b: u64) { let _: api::builder::Builder = <api::builder::Builder>::shrink_tries(a, b); }
    fn _13(a: api::builder::Builder) { let _: Result<api::Sim, api::builder::Impossible> = <api::builder::Builder>::build(a); }
    fn _14(a: api::builder::Builder, b: &mut dyn api::program::Program) { let _: Result<api::builder::Outcome, api::builder::Impossible> = <api::builder::Builder>::run(a, b); }
    fn _traits() where api::builder::Builder: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::builder::Calls as _;
    fn _shape(a: &api::builder::Calls) { match a {
        api::builder::Calls { accepted, refused, unknown, unfinished_runs, .. } => { let _: &u64 = accepted; let _: &u64 = refused; let _: &u64 = unknown; let _: &u64 = unfinished_runs; }
    } }
    fn _traits() where api::builder::Calls: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::builder::Hunted as _;
    fn _shape(a: &api::builder::Hunted) { match a {
        api::builder::Hunted { seeds, simulated, coverage, failure } => { let _: &u64 = seeds; let _: &std::time::Duration = simulated; let _: &api::coverage::Coverage = coverage; let _: &Option<api::builder::Outcome> = failure; }
    } }
    fn _2(a: &api::builder::Hunted) { let _: &api::builder::Calls = <api::builder::Hunted>::calls(a); }
    fn _traits() where api::builder::Hunted: Clone + Default + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::builder::Impossible as _;
    fn _shape(a: &api::builder::Impossible) { match a {
        api::builder::Impossible::Nodes { 0: _0 } => { let _: &usize = _0; }
        api::builder::Impossible::Time { 0: _0 } => { let _: &std::time::Duration = _0; }
        api::builder::Impossible::Seeds { 0: _0 } => { let _: &std::ops::Range<u64> = _0; }
        api::builder::Impossible::Plan { 0: _0 } => { let _: &String = _0; }
        _ => {}
    } }
    fn _traits() where api::builder::Impossible: Clone + Eq + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::builder::Outcome as _;
    fn _shape(a: &api::builder::Outcome) { match a {
        api::builder::Outcome { seed, plan, violation, simulated, digest, coverage, notes } => { let _: &u64 = seed; let _: &api::plan::Plan = plan; let _: &Option<api::observe::Violation> = violation; let _: &std::time::Duration = simulated; let _: &u128 = digest; let _: &api::coverage::Coverage = coverage; let _: &Vec<api::notes::Note> = notes; }
    } }
    fn _2(a: &api::builder::Outcome) { let _: &api::builder::Calls = <api::builder::Outcome>::calls(a); }
    fn _3(a: &api::builder::Outcome) { let _: bool = <api::builder::Outcome>::passed(a); }
    fn _4(a: &api::builder::Outcome) { let _: String = <api::builder::Outcome>::trace(a); }
    fn _5(a: &api::builder::Outcome, b: &str) { let _: Option<String> = <api::builder::Outcome>::html(a, b); }
    fn _traits() where api::builder::Outcome: Clone + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = { use api::builder::Sim as _; };
const _: () = {
    use api::check as _;
    fn _1(a: &api::History) { let _: api::Report = api::check(a); }
};
#[cfg(feature = "processes")]
const _: () = { use api::choice as _; };
#[cfg(feature = "processes")]
const _: () = {
    use api::choice::Choices as _;
    fn _1(a: u64) { let _: api::choice::Choices<'static> = <api::choice::Choices<'static>>::from_seed(a); }
    fn _2<'c>(a: &'c [u8]) { let _: api::choice::Choices<'c> = <api::choice::Choices<'c>>::from_bytes(a); }
    fn _3<'c>(a: &mut api::choice::Choices<'c>, b: u64) { let _: u64 = <api::choice::Choices<'c>>::below(a, b); }
    fn _4<'c>(a: &mut api::choice::Choices<'c>, b: u64, c: u64) { let _: u64 = <api::choice::Choices<'c>>::between(a, b, c); }
    fn _5<'c>(a: &mut api::choice::Choices<'c>, b: usize) { let _: usize = <api::choice::Choices<'c>>::place(a, b); }
    fn _6<'c>(a: &mut api::choice::Choices<'c>, b: u64, c: u64) { let _: bool = <api::choice::Choices<'c>>::chance(a, b, c); }
    fn _7<'c, 'l, T>(a: &mut api::choice::Choices<'c>, b: &'l [T]) { let _: &'l T = <api::choice::Choices<'c>>::pick::<T>(a, b); }
};
#[cfg(feature = "processes")]
const _: () = {
    use api::choice::for_all as _;
    fn _1(a: impl FnMut(&mut api::choice::Choices<'static>)) { let _: u64 = api::choice::for_all(a); }
};
#[cfg(feature = "conformance")]
const _: () = { use api::conformance as _; };
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::Adapter as _;
    fn _1<S: api::conformance::Adapter>(a: &S, b: &[diskeyval_core::NodeId]) { let _: Result<Vec<diskeyval_core::Tls>, String> = <S as api::conformance::Adapter>::certificates(a, b); }
    fn _2<S: api::conformance::Adapter>(a: &S, b: diskeyval_core::Config) { let _: Result<S::Node, String> = <S as api::conformance::Adapter>::start(a, b); }
    fn _3<S: api::conformance::Adapter>(a: &S, b: &str) { let _: bool = <S as api::conformance::Adapter>::is_of_the_process(a, b); }
    struct Own<S>(S); impl<S: api::conformance::Adapter> api::conformance::Adapter for Own<S> where Own<S>: Sync {
        type Node = S::Node;
        fn start(self: &Self, config: diskeyval_core::Config) -> Result<Self::Node, String> { unreachable!() }
    }
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::Node as _;
    fn _1<S: api::conformance::Node>(a: &S, b: diskeyval_core::Request, c: std::time::Duration) { let _: diskeyval_core::Answer = <S as api::conformance::Node>::ask(a, b, c); }
    fn _2<S: api::conformance::Node>(a: &S) { let _: () = <S as api::conformance::Node>::stop(a); }
    struct Own<S>(S); impl<S: api::conformance::Node> api::conformance::Node for Own<S> where Own<S>: Send + Sync {
        fn ask(self: &Self, request: diskeyval_core::Request, budget: std::time::Duration) -> diskeyval_core::Answer { unreachable!() }
        fn stop(self: &Self) -> () { unreachable!() }
    }
};
#[cfg(feature = "conformance")]
const _: () = { use api::conformance::api as _; };
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::api::ALONE as _;
    const _: &[(&str, &str, &str)] = api::conformance::api::ALONE;
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::api::Another as _;
    fn _1<S: api::conformance::api::Another>(a: &S) { let _: api::conformance::api::Node = <S as api::conformance::api::Another>::another(a); }
    struct Own<S>(S); impl<S: api::conformance::api::Another> api::conformance::api::Another for Own<S> {
        fn another(self: &Self) -> api::conformance::api::Node { unreachable!() }
    }
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::api::Awaited as _;
    fn _1<T, S: api::conformance::api::Awaited<T>>(a: Box<S>) { let _: Result<T, diskeyval_core::Error> = <S as api::conformance::api::Awaited<T>>::wait(a); }
    fn _2<T, S: api::conformance::api::Awaited<T>>(a: &mut S, b: std::time::Duration) { let _: Option<Result<T, diskeyval_core::Error>> = <S as api::conformance::api::Awaited<T>>::wait_timeout(a, b); }
    fn _3<T, S: api::conformance::api::Awaited<T>>(a: &mut S) { let _: Option<Result<T, diskeyval_core::Error>> = <S as api::conformance::api::Awaited<T>>::try_take(a); }
    struct Own<S>(S); impl<T, S: api::conformance::api::Awaited<T>> api::conformance::api::Awaited<T> for Own<S> where Own<S>: Send {
    }
};
#[cfg(feature = "conformance")]
const _: () = { use api::conformance::api::Body as _; };
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::api::Calls as _;
    fn _1<S: api::conformance::api::Calls>(a: &S, b: diskeyval_core::Read) { let _: Result<diskeyval_core::BackupStream, diskeyval_core::Error> = <S as api::conformance::api::Calls>::backup(a, b); }
    fn _2<S: api::conformance::api::Calls>(a: &S) { let _: Option<diskeyval_core::record::FlightRecording> = <S as api::conformance::api::Calls>::record(a); }
    fn _3<S: api::conformance::api::Calls>(a: &S) { let _: Result<u64, diskeyval_core::Error> = <S as api::conformance::api::Calls>::snapshot(a); }
    fn _4<S: api::conformance::api::Calls>(a: &S) { let _: Result<api::conformance::api::Events, diskeyval_core::host::TooManyWatchers> = <S as api::conformance::api::Calls>::events(a); }
    fn _5<S: api::conformance::api::Calls>(a: &S) { let _: Result<api::conformance::api::Events, diskeyval_core::host::TooManyWatchers> = <S as api::conformance::api::Calls>::events_without_changes(a); }
    fn _6<S: api::conformance::api::Calls>(a: &S) { let _: std::net::SocketAddr = <S as api::conformance::api::Calls>::local_addr(a); }
    fn _7<S: api::conformance::api::Calls>(a: &S) { let _: Option<std::net::SocketAddr> = <S as api::conformance::api::Calls>::monitor_addr(a); }
    fn _8<S: api::conformance::api::Calls>(a: &S) { let _: Option<std::net::SocketAddr> = <S as api::conformance::api::Calls>::redis_addr(a); }
    fn _9<S: api::conformance::api::Calls>(a: &S) { let _: Option<std::net::SocketAddr> = <S as api::conformance::api::Calls>::redis_sentinel_addr(a); }
    fn _10<S: api::conformance::api::Calls>(a: &S) { let _: () = <S as api::conformance::api::Calls>::leave(a); }
    fn _11<S: api::conformance::api::Calls>(a: &S) { let _: Vec<diskeyval_core::Peer> = <S as api::conformance::api::Calls>::peers(a); }
    fn _12<S: api::conformance::api::Calls>(a: &S) { let _: bool = <S as api::conformance::api::Calls>::is_leader(a); }
    fn _13<S: api::conformance::api::Calls>(a: &S) { let _: Option<diskeyval_core::NodeId> = <S as api::conformance::api::Calls>::leader_id(a); }
    fn _14<S: api::conformance::api::Calls>(a: &S) { let _: bool = <S as api::conformance::api::Calls>::ready(a); }
    fn _15<S: api::conformance::api::Calls>(a: &S) { let _: Option<diskeyval_core::Fault> = <S as api::conformance::api::Calls>::fault(a); }
    fn _16<S: api::conformance::api::Calls>(a: &S, b: std::time::Duration) { let _: Result<diskeyval_core::NodeId, diskeyval_core::Error> = <S as api::conformance::api::Calls>::wait_leader(a, b); }
    fn _17<S: api::conformance::api::Calls>(a: &S, b: std::time::Duration) { let _: Result<(), diskeyval_core::Error> = <S as api::conformance::api::Calls>::wait_ready(a, b); }
    fn _18<S: api::conformance::api::Calls>(a: &S) { let _: Result<(), diskeyval_core::StorageFault> = <S as api::conformance::api::Calls>::wait_open(a); }
    fn _19<S: api::conformance::api::Calls>(a: &S, b: Option<diskeyval_core::NodeId>, c: std::time::Duration) { let _: Result<(), diskeyval_core::Error> = <S as api::conformance::api::Calls>::transfer_leadership(a, b, c); }
    fn _20<S: api::conformance::api::Calls>(a: &S, b: Vec<diskeyval_core::Member>) { let _: Result<u64, diskeyval_core::Error> = <S as api::conformance::api::Calls>::reconfigure(a, b); }
    fn _21<S: api::conformance::api::Calls>(a: &S, b: diskeyval_core::Member) { let _: Result<u64, diskeyval_core::Error> = <S as api::conformance::api::Calls>::add_learner(a, b); }
    fn _22<S: api::conformance::api::Calls>(a: &S, b: diskeyval_core::NodeId) { let _: Result<u64, diskeyval_core::Error> = <S as api::conformance::api::Calls>::promote(a, b); }
    fn _23<S: api::conformance::api::Calls>(a: &S, b: diskeyval_core::NodeId) { let _: Result<u64, diskeyval_core::Error> = <S as api::conformance::api::Calls>::remove(a, b); }
    fn _24<S: api::conformance::api::Calls>(a: &S, b: diskeyval_core::NodeId, c: diskeyval_core::Address) { let _: Result<u64, diskeyval_core::Error> = <S as api::conformance::api::Calls>::update_address(a, b, c); }
    fn _25<S: api::conformance::api::Calls>(a: &S, b: diskeyval_core::MemberChange) { let _: api::conformance::api::Pending<u64> = <S as api::conformance::api::Calls>::submit_change(a, b); }
    fn _26<S: api::conformance::api::Calls>(a: &S) { let _: Result<Vec<diskeyval_core::MemberStatus>, diskeyval_core::Error> = <S as api::conformance::api::Calls>::members(a); }
    fn _27<S: api::conformance::api::Calls>(a: &S, b: std::time::Duration) { let _: Result<diskeyval_core::Recovery, diskeyval_core::Error> = <S as api::conformance::api::Calls>::recover(a, b); }
    fn _28<S: api::conformance::api::Calls>(a: &S) { let _: diskeyval_core::NodeId = <S as api::conformance::api::Calls>::id(a); }
    fn _29<S: api::conformance::api::Calls>(a: &S, b: std::time::Duration) { let _: api::conformance::api::Node = <S as api::conformance::api::Calls>::with_timeout(a, b); }
    fn _30<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes, c: bytes::Bytes) { let _: Result<diskeyval_core::host::Commit, diskeyval_core::Error> = <S as api::conformance::api::Calls>::set(a, b, c); }
    fn _31<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes) { let _: Result<diskeyval_core::host::Deleted, diskeyval_core::Error> = <S as api::conformance::api::Calls>::delete(a, b); }
    fn _32<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes, c: diskeyval_core::Expect, d: bytes::Bytes) { let _: Result<diskeyval_core::host::Swap, diskeyval_core::Error> = <S as api::conformance::api::Calls>::compare_and_set(a, b, c, d); }
    fn _33<S: api::conformance::api::Calls>(a: &S, b: diskeyval_core::Command) { let _: api::conformance::api::Pending<diskeyval_core::Outcome> = <S as api::conformance::api::Calls>::submit(a, b); }
    fn _34<S: api::conformance::api::Calls>(a: &S, b: diskeyval_core::Batch) { let _: Result<diskeyval_core::BatchResult, diskeyval_core::Error> = <S as api::conformance::api::Calls>::batch(a, b); }
    fn _35<S: api::conformance::api::Calls>(a: &S, b: diskeyval_core::Batch) { let _: api::conformance::api::Pending<diskeyval_core::BatchResult> = <S as api::conformance::api::Calls>::submit_batch(a, b); }
    fn _36<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes, c: i64) { let _: Result<diskeyval_core::host::Added, diskeyval_core::Error> = <S as api::conformance::api::Calls>::add(a, b, c); }
    fn _37<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes) { let _: Result<i64, diskeyval_core::Error> = <S as api::conformance::api::Calls>::counter(a, b); }
    fn _38<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes, c: i64) { let _: Result<diskeyval_core::host::Commit, diskeyval_core::Error> = <S as api::conformance::api::Calls>::typed_json(a, b, c); }
    fn _39<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes, c: diskeyval_core::Expect) { let _: Result<diskeyval_core::host::Swap, diskeyval_core::Error> = <S as api::conformance::api::Calls>::compare_and_delete(a, b, c); }
    fn _40<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes, c: api::conformance::api::Change) { let _: Result<diskeyval_core::host::Commit, diskeyval_core::Error> = <S as api::conformance::api::Calls>::update(a, b, c); }
    fn _41<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes, c: api::conformance::api::TryChange) { let _: Result<usize, diskeyval_core::Error> = <S as api::conformance::api::Calls>::try_update(a, b, c); }
    fn _42<S: api::conformance::api::Calls>(a: &S, b: api::conformance::api::Body) { let _: Result<usize, diskeyval_core::Error> = <S as api::conformance::api::Calls>::transaction(a, b); }
    fn _43<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes) { let _: Result<api::conformance::api::Mirror<bytes::Bytes>, diskeyval_core::Error> = <S as api::conformance::api::Calls>::mirror(a, b); }
    fn _44<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes) { let _: Result<Option<diskeyval_core::host::Holder>, diskeyval_core::Error> = <S as api::conformance::api::Calls>::holder(a, b); }
    fn _45<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes) { let _: Result<api::conformance::api::HolderWatcher, diskeyval_core::Error> = <S as api::conformance::api::Calls>::watch_holder(a, b); }
    fn _46<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes, c: bytes::Bytes, d: diskeyval_core::Expiry) { let _: Result<diskeyval_core::host::Commit, diskeyval_core::Error> = <S as api::conformance::api::Calls>::set_with(a, b, c, d); }
    fn _47<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes, c: diskeyval_core::Expiry) { let _: Result<bool, diskeyval_core::Error> = <S as api::conformance::api::Calls>::expire(a, b, c); }
    fn _48<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes, c: diskeyval_core::Expiry) { let _: Result<Option<diskeyval_core::Versioned>, diskeyval_core::Error> = <S as api::conformance::api::Calls>::get_and_expire(a, b, c); }
    fn _49<S: api::conformance::api::Calls>(a: &S, b: diskeyval_core::Expiry) { let _: api::conformance::api::Node = <S as api::conformance::api::Calls>::with_expiry(a, b); }
    fn _50<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes, c: i64, d: std::time::Duration) { let _: Result<diskeyval_core::host::Added, diskeyval_core::Error> = <S as api::conformance::api::Calls>::add_expiring(a, b, c, d); }
    fn _51<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes, c: bytes::Bytes, d: std::time::Duration) { let _: Result<(), diskeyval_core::Error> = <S as api::conformance::api::Calls>::register(a, b, c, d); }
    fn _52<S: api::conformance::api::Calls>(a: &S) { let _: Result<(), diskeyval_core::Fault> = <S as api::conformance::api::Calls>::ended(a); }
    fn _53<S: api::conformance::api::Calls>(a: &S) { let _: u128 = <S as api::conformance::api::Calls>::random_id(a); }
    fn _54<S: api::conformance::api::Calls>(a: &S) { let _: std::time::SystemTime = <S as api::conformance::api::Calls>::time_of_day(a); }
    fn _55<S: api::conformance::api::Calls>(a: &S, b: std::time::Duration) { let _: Result<api::conformance::api::Lease, diskeyval_core::Error> = <S as api::conformance::api::Calls>::lease(a, b); }
    fn _56<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes, c: std::time::Duration) { let _: Result<api::conformance::api::Lock, diskeyval_core::Error> = <S as api::conformance::api::Calls>::lock(a, b, c); }
    fn _57<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes, c: std::time::Duration, d: std::time::Duration) { let _: Result<Option<api::conformance::api::Lock>, diskeyval_core::Error> = <S as api::conformance::api::Calls>::lock_timeout(a, b, c, d); }
    fn _58<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes, c: std::time::Duration) { let _: Result<Option<api::conformance::api::Lock>, diskeyval_core::Error> = <S as api::conformance::api::Calls>::try_lock(a, b, c); }
    fn _59<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes, c: std::time::Duration) { let _: api::conformance::api::Campaign = <S as api::conformance::api::Calls>::campaign(a, b, c); }
    fn _60<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes) { let _: Result<Option<bytes::Bytes>, diskeyval_core::Error> = <S as api::conformance::api::Calls>::get(a, b); }
    fn _61<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes, c: diskeyval_core::Read) { let _: Result<Option<diskeyval_core::Versioned>, diskeyval_core::Error> = <S as api::conformance::api::Calls>::get_with(a, b, c); }
    fn _62<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes, c: diskeyval_core::Read) { let _: api::conformance::api::Pending<Option<diskeyval_core::Versioned>> = <S as api::conformance::api::Calls>::submit_get(a, b, c); }
    fn _63<S: api::conformance::api::Calls>(a: &S) { let _: Result<diskeyval_core::View, diskeyval_core::Error> = <S as api::conformance::api::Calls>::view(a); }
    fn _64<S: api::conformance::api::Calls>(a: &S, b: diskeyval_core::Read) { let _: Result<diskeyval_core::View, diskeyval_core::Error> = <S as api::conformance::api::Calls>::view_with(a, b); }
    fn _65<S: api::conformance::api::Calls>(a: &S, b: diskeyval_core::Scan, c: diskeyval_core::Read) { let _: Result<diskeyval_core::Page, diskeyval_core::Error> = <S as api::conformance::api::Calls>::scan(a, b, c); }
    fn _66<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes) { let _: Result<bool, diskeyval_core::Error> = <S as api::conformance::api::Calls>::exists(a, b); }
    fn _67<S: api::conformance::api::Calls>(a: &S, b: diskeyval_core::KeyRange) { let _: Result<u64, diskeyval_core::Error> = <S as api::conformance::api::Calls>::count(a, b); }
    fn _68<S: api::conformance::api::Calls>(a: &S) { let _: Result<usize, diskeyval_core::Error> = <S as api::conformance::api::Calls>::len(a); }
    fn _69<S: api::conformance::api::Calls>(a: &S) { let _: Result<bool, diskeyval_core::Error> = <S as api::conformance::api::Calls>::is_empty(a); }
    fn _70<S: api::conformance::api::Calls>(a: &S, b: diskeyval_core::host::Watch) { let _: Result<api::conformance::api::Watcher, diskeyval_core::Error> = <S as api::conformance::api::Calls>::watch(a, b); }
    fn _71<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes) { let _: Result<api::conformance::api::Watcher, diskeyval_core::Error> = <S as api::conformance::api::Calls>::watch_prefix(a, b); }
    fn _72<S: api::conformance::api::Calls>(a: &S, b: diskeyval_core::Backup) { let _: Result<usize, diskeyval_core::Error> = <S as api::conformance::api::Calls>::load(a, b); }
    fn _73<S: api::conformance::api::Calls>(a: &S) { let _: diskeyval_core::Metrics = <S as api::conformance::api::Calls>::metrics(a); }
    fn _74<S: api::conformance::api::Calls>(a: &S) { let _: Result<diskeyval_core::Status, diskeyval_core::Error> = <S as api::conformance::api::Calls>::status(a); }
    fn _75<S: api::conformance::api::Calls>(a: &S) { let _: Result<(), diskeyval_core::Error> = <S as api::conformance::api::Calls>::readiness(a); }
    fn _76<S: api::conformance::api::Calls>(a: &S) { let _: Result<String, diskeyval_core::Error> = <S as api::conformance::api::Calls>::prometheus(a); }
    fn _77<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes, c: api::conformance::api::Parcel) { let _: Result<diskeyval_core::host::Commit, diskeyval_core::Error> = <S as api::conformance::api::Calls>::typed_set(a, b, c); }
    fn _78<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes, c: api::conformance::api::Parcel, d: diskeyval_core::Expiry) { let _: Result<diskeyval_core::host::Commit, diskeyval_core::Error> = <S as api::conformance::api::Calls>::typed_set_with(a, b, c, d); }
    fn _79<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes) { let _: Result<Option<api::conformance::api::Parcel>, diskeyval_core::Error> = <S as api::conformance::api::Calls>::typed_get(a, b); }
    fn _80<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes, c: diskeyval_core::Read) { let _: Result<Option<api::conformance::api::Parcel>, diskeyval_core::Error> = <S as api::conformance::api::Calls>::typed_get_with(a, b, c); }
    fn _81<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes, c: diskeyval_core::Read) { let _: Result<Option<diskeyval_core::Versioned<api::conformance::api::Parcel>>, diskeyval_core::Error> = <S as api::conformance::api::Calls>::typed_get_versioned(a, b, c); }
    fn _82<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes, c: Option<api::conformance::api::Parcel>, d: api::conformance::api::Parcel) { let _: Result<diskeyval_core::host::Swap, diskeyval_core::Error> = <S as api::conformance::api::Calls>::typed_swap(a, b, c, d); }
    fn _83<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes, c: diskeyval_core::Expect, d: api::conformance::api::Parcel) { let _: Result<diskeyval_core::host::Swap, diskeyval_core::Error> = <S as api::conformance::api::Calls>::typed_swap_with(a, b, c, d); }
    fn _84<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes, c: api::conformance::api::Parcel) { let _: Result<diskeyval_core::host::Swap, diskeyval_core::Error> = <S as api::conformance::api::Calls>::typed_compare_and_delete(a, b, c); }
    fn _85<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes, c: api::conformance::api::ParcelChange) { let _: Result<diskeyval_core::host::Commit, diskeyval_core::Error> = <S as api::conformance::api::Calls>::typed_update(a, b, c); }
    fn _86<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes) { let _: Result<diskeyval_core::host::Deleted, diskeyval_core::Error> = <S as api::conformance::api::Calls>::typed_delete(a, b); }
    fn _87<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes) { let _: Result<bool, diskeyval_core::Error> = <S as api::conformance::api::Calls>::typed_exists(a, b); }
    fn _88<S: api::conformance::api::Calls>(a: &S, b: diskeyval_core::Scan, c: diskeyval_core::Read) { let _: Result<diskeyval_core::host::TypedPage<api::conformance::api::Parcel>, diskeyval_core::Error> = <S as api::conformance::api::Calls>::typed_scan(a, b, c); }
    fn _89<S: api::conformance::api::Calls>(a: &S, b: diskeyval_core::host::Watch) { let _: Result<api::conformance::api::Watcher<diskeyval_core::host::TypedUpdate<api::conformance::api::Parcel>>, diskeyval_core::Error> = <S as api::conformance::api::Calls>::typed_watch(a, b); }
    fn _90<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes) { let _: Result<api::conformance::api::Watcher<diskeyval_core::host::TypedUpdate<api::conformance::api::Parcel>>, diskeyval_core::Error> = <S as api::conformance::api::Calls>::typed_watch_prefix(a, b); }
    fn _91<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes, c: api::conformance::api::TryParcelChange) { let _: Result<u32, diskeyval_core::Error> = <S as api::conformance::api::Calls>::typed_try_update(a, b, c); }
    fn _92<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes, c: diskeyval_core::Expiry) { let _: Result<Option<api::conformance::api::Parcel>, diskeyval_core::Error> = <S as api::conformance::api::Calls>::typed_get_and_expire(a, b, c); }
    fn _93<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes) { let _: Result<Option<api::conformance::api::Parcel>, diskeyval_core::Error> = <S as api::conformance::api::Calls>::typed_get_in(a, b); }
    fn _94<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes, c: api::conformance::api::Parcel) { let _: Result<(), diskeyval_core::Error> = <S as api::conformance::api::Calls>::typed_set_in(a, b, c); }
    fn _95<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes, c: api::conformance::api::Parcel, d: diskeyval_core::Expiry) { let _: Result<(), diskeyval_core::Error> = <S as api::conformance::api::Calls>::typed_set_in_with(a, b, c, d); }
    fn _96<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes, c: api::conformance::api::Parcel, d: diskeyval_core::Expiry) { let _: Result<diskeyval_core::host::Commit, diskeyval_core::Error> = <S as api::conformance::api::Calls>::typed_with_expiry(a, b, c, d); }
    fn _97<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes) { let _: Result<api::conformance::api::Mirror<api::conformance::api::Parcel>, diskeyval_core::Error> = <S as api::conformance::api::Calls>::typed_mirror(a, b); }
    fn _98<S: api::conformance::api::Calls>(a: &S, b: bytes::Bytes, c: api::conformance::api::Parcel) { let _: Result<diskeyval_core::Op, diskeyval_core::Error> = <S as api::conformance::api::Calls>::typed_set_op(a, b, c); }
    fn _99<S: api::conformance::api::Calls>(a: &S, b: api::conformance::api::Parcel) { let _: Result<diskeyval_core::Expect, diskeyval_core::Error> = <S as api::conformance::api::Calls>::typed_expect_value(a, b); }
    fn _100<S: api::conformance::api::Calls>(a: &S, b: std::time::Duration) { let _: Result<(), diskeyval_core::Error> = <S as api::conformance::api::Calls>::wait_serving(a, b); }
    fn _101<S: api::conformance::api::Calls>(a: &S, b: diskeyval_core::Tls) { let _: Result<(), diskeyval_core::host::RenewalError> = <S as api::conformance::api::Calls>::reload_tls(a, b); }
    fn _102<S: api::conformance::api::Calls>(a: &S) { let _: Result<(), diskeyval_core::host::RenewalError> = <S as api::conformance::api::Calls>::reload(a); }
    fn _103<S: api::conformance::api::Calls>(a: &S) { let _: () = <S as api::conformance::api::Calls>::end(a); }
    fn _104<S: api::conformance::api::Calls>(a: &S) { let _: () = <S as api::conformance::api::Calls>::stop(a); }
    struct Own<S>(S); impl<S: api::conformance::api::Calls> api::conformance::api::Calls for Own<S> where Own<S>: Send + Sync + api::conformance::api::Another + 'static {
    }
};
#[cfg(feature = "conformance")]
const _: () = { use api::conformance::api::Campaign as _; };
#[cfg(feature = "conformance")]
const _: () = { use api::conformance::api::Change as _; };
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::api::Client as _;
    fn _1(a: impl api::conformance::api::ClientCalls + 'static) { let _: api::conformance::api::Client = <api::conformance::api::Client>::new(a); }
    fn _traits() where api::conformance::api::Client: Send + Sync + Unpin {}
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::api::ClientCalls as _;
    fn _1<S: api::conformance::api::ClientCalls>(a: &S) { let _: bool = <S as api::conformance::api::ClientCalls>::is_connected(a); }
    fn _2<S: api::conformance::api::ClientCalls>(a: &S) { let _: diskeyval_core::NodeId = <S as api::conformance::api::ClientCalls>::id(a); }
    fn _3<S: api::conformance::api::ClientCalls>(a: &S, b: std::time::Duration) { let _: api::conformance::api::Client = <S as api::conformance::api::ClientCalls>::with_timeout(a, b); }
    fn _4<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes, c: bytes::Bytes) { let _: Result<diskeyval_core::host::Commit, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::set(a, b, c); }
    fn _5<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes) { let _: Result<diskeyval_core::host::Deleted, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::delete(a, b); }
    fn _6<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes, c: diskeyval_core::Expect, d: bytes::Bytes) { let _: Result<diskeyval_core::host::Swap, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::compare_and_set(a, b, c, d); }
    fn _7<S: api::conformance::api::ClientCalls>(a: &S, b: diskeyval_core::Command) { let _: api::conformance::api::Pending<diskeyval_core::Outcome> = <S as api::conformance::api::ClientCalls>::submit(a, b); }
    fn _8<S: api::conformance::api::ClientCalls>(a: &S, b: diskeyval_core::Batch) { let _: Result<diskeyval_core::BatchResult, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::batch(a, b); }
    fn _9<S: api::conformance::api::ClientCalls>(a: &S, b: diskeyval_core::Batch) { let _: api::conformance::api::Pending<diskeyval_core::BatchResult> = <S as api::conformance::api::ClientCalls>::submit_batch(a, b); }
    fn _10<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes, c: i64) { let _: Result<diskeyval_core::host::Added, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::add(a, b, c); }
    fn _11<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes) { let _: Result<i64, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::counter(a, b); }
    fn _12<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes, c: i64) { let _: Result<diskeyval_core::host::Commit, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::typed_json(a, b, c); }
    fn _13<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes, c: diskeyval_core::Expect) { let _: Result<diskeyval_core::host::Swap, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::compare_and_delete(a, b, c); }
    fn _14<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes, c: api::conformance::api::Change) { let _: Result<diskeyval_core::host::Commit, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::update(a, b, c); }
    fn _15<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes, c: api::conformance::api::TryChange) { let _: Result<usize, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::try_update(a, b, c); }
    fn _16<S: api::conformance::api::ClientCalls>(a: &S, b: api::conformance::api::Body) { let _: Result<usize, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::transaction(a, b); }
    fn _17<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes) { let _: Result<api::conformance::api::Mirror<bytes::Bytes>, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::mirror(a, b); }
    fn _18<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes) { let _: Result<Option<diskeyval_core::host::Holder>, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::holder(a, b); }
    fn _19<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes) { let _: Result<api::conformance::api::HolderWatcher, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::watch_holder(a, b); }
    fn _20<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes, c: bytes::Bytes, d: diskeyval_core::Expiry) { let _: Result<diskeyval_core::host::Commit, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::set_with(a, b, c, d); }
    fn _21<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes, c: diskeyval_core::Expiry) { let _: Result<bool, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::expire(a, b, c); }
    fn _22<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes, c: diskeyval_core::Expiry) { let _: Result<Option<diskeyval_core::Versioned>, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::get_and_expire(a, b, c); }
    fn _23<S: api::conformance::api::ClientCalls>(a: &S, b: diskeyval_core::Expiry) { let _: api::conformance::api::Client = <S as api::conformance::api::ClientCalls>::with_expiry(a, b); }
    fn _24<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes, c: i64, d: std::time::Duration) { let _: Result<diskeyval_core::host::Added, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::add_expiring(a, b, c, d); }
    fn _25<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes, c: bytes::Bytes, d: std::time::Duration) { let _: Result<(), diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::register(a, b, c, d); }
    fn _26<S: api::conformance::api::ClientCalls>(a: &S) { let _: Result<(), diskeyval_core::Fault> = <S as api::conformance::api::ClientCalls>::ended(a); }
    fn _27<S: api::conformance::api::ClientCalls>(a: &S) { let _: u128 = <S as api::conformance::api::ClientCalls>::random_id(a); }
    fn _28<S: api::conformance::api::ClientCalls>(a: &S) { let _: std::time::SystemTime = <S as api::conformance::api::ClientCalls>::time_of_day(a); }
    fn _29<S: api::conformance::api::ClientCalls>(a: &S, b: std::time::Duration) { let _: Result<api::conformance::api::Lease, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::lease(a, b); }
    fn _30<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes, c: std::time::Duration) { let _: Result<api::conformance::api::Lock, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::lock(a, b, c); }
    fn _31<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes, c: std::time::Duration, d: std::time::Duration) { let _: Result<Option<api::conformance::api::Lock>, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::lock_timeout(a, b, c, d); }
    fn _32<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes, c: std::time::Duration) { let _: Result<Option<api::conformance::api::Lock>, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::try_lock(a, b, c); }
    fn _33<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes, c: std::time::Duration) { let _: api::conformance::api::Campaign = <S as api::conformance::api::ClientCalls>::campaign(a, b, c); }
    fn _34<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes) { let _: Result<Option<bytes::Bytes>, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::get(a, b); }
    fn _35<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes, c: diskeyval_core::Read) { let _: Result<Option<diskeyval_core::Versioned>, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::get_with(a, b, c); }
    fn _36<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes, c: diskeyval_core::Read) { let _: api::conformance::api::Pending<Option<diskeyval_core::Versioned>> = <S as api::conformance::api::ClientCalls>::submit_get(a, b, c); }
    fn _37<S: api::conformance::api::ClientCalls>(a: &S) { let _: Result<diskeyval_core::View, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::view(a); }
    fn _38<S: api::conformance::api::ClientCalls>(a: &S, b: diskeyval_core::Read) { let _: Result<diskeyval_core::View, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::view_with(a, b); }
    fn _39<S: api::conformance::api::ClientCalls>(a: &S, b: diskeyval_core::Scan, c: diskeyval_core::Read) { let _: Result<diskeyval_core::Page, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::scan(a, b, c); }
    fn _40<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes) { let _: Result<bool, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::exists(a, b); }
    fn _41<S: api::conformance::api::ClientCalls>(a: &S, b: diskeyval_core::KeyRange) { let _: Result<u64, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::count(a, b); }
    fn _42<S: api::conformance::api::ClientCalls>(a: &S) { let _: Result<usize, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::len(a); }
    fn _43<S: api::conformance::api::ClientCalls>(a: &S) { let _: Result<bool, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::is_empty(a); }
    fn _44<S: api::conformance::api::ClientCalls>(a: &S, b: diskeyval_core::host::Watch) { let _: Result<api::conformance::api::Watcher, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::watch(a, b); }
    fn _45<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes) { let _: Result<api::conformance::api::Watcher, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::watch_prefix(a, b); }
    fn _46<S: api::conformance::api::ClientCalls>(a: &S, b: diskeyval_core::Backup) { let _: Result<usize, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::load(a, b); }
    fn _47<S: api::conformance::api::ClientCalls>(a: &S) { let _: diskeyval_core::Metrics = <S as api::conformance::api::ClientCalls>::metrics(a); }
    fn _48<S: api::conformance::api::ClientCalls>(a: &S) { let _: Result<diskeyval_core::Status, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::status(a); }
    fn _49<S: api::conformance::api::ClientCalls>(a: &S) { let _: Result<(), diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::readiness(a); }
    fn _50<S: api::conformance::api::ClientCalls>(a: &S) { let _: Result<String, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::prometheus(a); }
    fn _51<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes, c: api::conformance::api::Parcel) { let _: Result<diskeyval_core::host::Commit, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::typed_set(a, b, c); }
    fn _52<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes, c: api::conformance::api::Parcel, d: diskeyval_core::Expiry) { let _: Result<diskeyval_core::host::Commit, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::typed_set_with(a, b, c, d); }
    fn _53<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes) { let _: Result<Option<api::conformance::api::Parcel>, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::typed_get(a, b); }
    fn _54<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes, c: diskeyval_core::Read) { let _: Result<Option<api::conformance::api::Parcel>, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::typed_get_with(a, b, c); }
    fn _55<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes, c: diskeyval_core::Read) { let _: Result<Option<diskeyval_core::Versioned<api::conformance::api::Parcel>>, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::typed_get_versioned(a, b, c); }
    fn _56<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes, c: Option<api::conformance::api::Parcel>, d: api::conformance::api::Parcel) { let _: Result<diskeyval_core::host::Swap, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::typed_swap(a, b, c, d); }
    fn _57<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes, c: diskeyval_core::Expect, d: api::conformance::api::Parcel) { let _: Result<diskeyval_core::host::Swap, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::typed_swap_with(a, b, c, d); }
    fn _58<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes, c: api::conformance::api::Parcel) { let _: Result<diskeyval_core::host::Swap, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::typed_compare_and_delete(a, b, c); }
    fn _59<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes, c: api::conformance::api::ParcelChange) { let _: Result<diskeyval_core::host::Commit, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::typed_update(a, b, c); }
    fn _60<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes) { let _: Result<diskeyval_core::host::Deleted, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::typed_delete(a, b); }
    fn _61<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes) { let _: Result<bool, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::typed_exists(a, b); }
    fn _62<S: api::conformance::api::ClientCalls>(a: &S, b: diskeyval_core::Scan, c: diskeyval_core::Read) { let _: Result<diskeyval_core::host::TypedPage<api::conformance::api::Parcel>, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::typed_scan(a, b, c); }
    fn _63<S: api::conformance::api::ClientCalls>(a: &S, b: diskeyval_core::host::Watch) { let _: Result<api::conformance::api::Watcher<diskeyval_core::host::TypedUpdate<api::conformance::api::Parcel>>, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::typed_watch(a, b); }
    fn _64<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes) { let _: Result<api::conformance::api::Watcher<diskeyval_core::host::TypedUpdate<api::conformance::api::Parcel>>, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::typed_watch_prefix(a, b); }
    fn _65<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes, c: api::conformance::api::TryParcelChange) { let _: Result<u32, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::typed_try_update(a, b, c); }
    fn _66<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes, c: diskeyval_core::Expiry) { let _: Result<Option<api::conformance::api::Parcel>, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::typed_get_and_expire(a, b, c); }
    fn _67<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes) { let _: Result<Option<api::conformance::api::Parcel>, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::typed_get_in(a, b); }
    fn _68<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes, c: api::conformance::api::Parcel) { let _: Result<(), diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::typed_set_in(a, b, c); }
    fn _69<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes, c: api::conformance::api::Parcel, d: diskeyval_core::Expiry) { let _: Result<(), diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::typed_set_in_with(a, b, c, d); }
    fn _70<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes, c: api::conformance::api::Parcel, d: diskeyval_core::Expiry) { let _: Result<diskeyval_core::host::Commit, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::typed_with_expiry(a, b, c, d); }
    fn _71<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes) { let _: Result<api::conformance::api::Mirror<api::conformance::api::Parcel>, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::typed_mirror(a, b); }
    fn _72<S: api::conformance::api::ClientCalls>(a: &S, b: bytes::Bytes, c: api::conformance::api::Parcel) { let _: Result<diskeyval_core::Op, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::typed_set_op(a, b, c); }
    fn _73<S: api::conformance::api::ClientCalls>(a: &S, b: api::conformance::api::Parcel) { let _: Result<diskeyval_core::Expect, diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::typed_expect_value(a, b); }
    fn _74<S: api::conformance::api::ClientCalls>(a: &S, b: std::time::Duration) { let _: Result<(), diskeyval_core::Error> = <S as api::conformance::api::ClientCalls>::wait_serving(a, b); }
    fn _75<S: api::conformance::api::ClientCalls>(a: &S, b: diskeyval_core::Tls) { let _: Result<(), diskeyval_core::host::RenewalError> = <S as api::conformance::api::ClientCalls>::reload_tls(a, b); }
    fn _76<S: api::conformance::api::ClientCalls>(a: &S) { let _: Result<(), diskeyval_core::host::RenewalError> = <S as api::conformance::api::ClientCalls>::reload(a); }
    fn _77<S: api::conformance::api::ClientCalls>(a: &S) { let _: () = <S as api::conformance::api::ClientCalls>::end(a); }
    fn _78<S: api::conformance::api::ClientCalls>(a: &S) { let _: () = <S as api::conformance::api::ClientCalls>::stop(a); }
    struct Own<S>(S); impl<S: api::conformance::api::ClientCalls> api::conformance::api::ClientCalls for Own<S> where Own<S>: Send + Sync + 'static {
    }
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::api::Cluster as _;
    fn _1(a: impl api::conformance::api::Group + 'static) { let _: api::conformance::api::Cluster = <api::conformance::api::Cluster>::new(a); }
    fn _traits() where api::conformance::api::Cluster: Send + Sync + Unpin {}
};
#[cfg(feature = "conformance")]
const _: () = { use api::conformance::api::Drive as _; };
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::api::Events as _;
    fn _1(a: impl api::conformance::api::Told + 'static) { let _: api::conformance::api::Events = <api::conformance::api::Events>::new(a); }
    fn _traits() where api::conformance::api::Events: Iterator + Send + Unpin {}
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::api::Group as _;
    fn _1<S: api::conformance::api::Group>(a: &S, b: usize) { let _: api::conformance::api::Node = <S as api::conformance::api::Group>::node(a, b); }
    fn _2<S: api::conformance::api::Group>(a: &S) { let _: Vec<api::conformance::api::Node> = <S as api::conformance::api::Group>::nodes(a); }
    fn _3<S: api::conformance::api::Group>(a: &S) { let _: Result<api::conformance::api::Client, diskeyval_core::host::ClusterError> = <S as api::conformance::api::Group>::client(a); }
    fn _4<S: api::conformance::api::Group>(a: &S, b: std::time::Duration) { let _: Result<api::conformance::api::Node, diskeyval_core::Error> = <S as api::conformance::api::Group>::leader(a, b); }
    fn _5<S: api::conformance::api::Group>(a: &S) { let _: () = <S as api::conformance::api::Group>::end(a); }
    struct Own<S>(S); impl<S: api::conformance::api::Group> api::conformance::api::Group for Own<S> where Own<S>: Send + Sync + 'static {
    }
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::api::HolderWatcher as _;
    fn _1(a: impl api::conformance::api::HolderWatcherCalls + 'static) { let _: api::conformance::api::HolderWatcher = <api::conformance::api::HolderWatcher>::new(a); }
    fn _traits() where api::conformance::api::HolderWatcher: Send + Unpin {}
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::api::HolderWatcherCalls as _;
    fn _1<S: api::conformance::api::HolderWatcherCalls>(a: &S) { let _: Option<diskeyval_core::host::Holder> = <S as api::conformance::api::HolderWatcherCalls>::current(a); }
    fn _2<S: api::conformance::api::HolderWatcherCalls>(a: &mut S) { let _: Result<Option<diskeyval_core::host::Holder>, diskeyval_core::Error> = <S as api::conformance::api::HolderWatcherCalls>::changed(a); }
    struct Own<S>(S); impl<S: api::conformance::api::HolderWatcherCalls> api::conformance::api::HolderWatcherCalls for Own<S> where Own<S>: Send {
    }
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::api::Lease as _;
    fn _1(a: impl api::conformance::api::Leased + 'static) { let _: api::conformance::api::Lease = <api::conformance::api::Lease>::new(a); }
    fn _traits() where api::conformance::api::Lease: Send + Unpin {}
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::api::Leased as _;
    fn _1<S: api::conformance::api::Leased>(a: &S) { let _: diskeyval_core::LeaseId = <S as api::conformance::api::Leased>::id(a); }
    fn _2<S: api::conformance::api::Leased>(a: &S) { let _: std::time::Duration = <S as api::conformance::api::Leased>::remaining(a); }
    fn _3<S: api::conformance::api::Leased>(a: &S) { let _: bool = <S as api::conformance::api::Leased>::is_lost(a); }
    fn _4<S: api::conformance::api::Leased>(a: &S, b: std::time::Duration) { let _: bool = <S as api::conformance::api::Leased>::wait_lost(a, b); }
    fn _5<S: api::conformance::api::Leased>(a: &S) { let _: () = <S as api::conformance::api::Leased>::lost(a); }
    fn _6<S: api::conformance::api::Leased>(a: Box<S>) { let _: Result<(), diskeyval_core::Error> = <S as api::conformance::api::Leased>::revoke(a); }
    struct Own<S>(S); impl<S: api::conformance::api::Leased> api::conformance::api::Leased for Own<S> where Own<S>: Send {
    }
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::api::Lock as _;
    fn _1(a: impl api::conformance::api::Locked + 'static) { let _: api::conformance::api::Lock = <api::conformance::api::Lock>::new(a); }
    fn _traits() where api::conformance::api::Lock: Send + Unpin {}
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::api::Locked as _;
    fn _1<S: api::conformance::api::Locked>(a: &S) { let _: u64 = <S as api::conformance::api::Locked>::token(a); }
    fn _2<S: api::conformance::api::Locked>(a: &S) { let _: diskeyval_core::Op = <S as api::conformance::api::Locked>::check(a); }
    fn _3<S: api::conformance::api::Locked>(a: Box<S>) { let _: api::conformance::api::Body = <S as api::conformance::api::Locked>::check_in(a); }
    fn _4<S: api::conformance::api::Locked>(a: &S) { let _: diskeyval_core::LeaseId = <S as api::conformance::api::Locked>::lease(a); }
    fn _5<S: api::conformance::api::Locked>(a: &S) { let _: bool = <S as api::conformance::api::Locked>::is_lost(a); }
    fn _6<S: api::conformance::api::Locked>(a: &S, b: std::time::Duration) { let _: bool = <S as api::conformance::api::Locked>::wait_lost(a, b); }
    fn _7<S: api::conformance::api::Locked>(a: &S) { let _: () = <S as api::conformance::api::Locked>::lost(a); }
    fn _8<S: api::conformance::api::Locked>(a: Box<S>) { let _: Result<(), diskeyval_core::Error> = <S as api::conformance::api::Locked>::unlock(a); }
    struct Own<S>(S); impl<S: api::conformance::api::Locked> api::conformance::api::Locked for Own<S> where Own<S>: Send {
    }
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::api::Lost as _;
    fn _1<S: api::conformance::api::Lost>(a: &S) { let _: diskeyval_core::Recovery = <S as api::conformance::api::Lost>::report(a); }
    fn _2<S: api::conformance::api::Lost>(a: Box<S>) { let _: Result<diskeyval_core::host::Recovered, diskeyval_core::host::RecoverError> = <S as api::conformance::api::Lost>::accept_data_loss(a); }
    struct Own<S>(S); impl<S: api::conformance::api::Lost> api::conformance::api::Lost for Own<S> {
    }
};
#[cfg(feature = "conformance")]
const _: () = { use api::conformance::api::METHODS as _; };
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::api::Mirror as _;
    fn _1<T>(a: impl api::conformance::api::MirrorCalls<T> + 'static) { let _: api::conformance::api::Mirror<T> = <api::conformance::api::Mirror<T>>::new(a); }
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::api::MirrorCalls as _;
    fn _1<T, S: api::conformance::api::MirrorCalls<T>>(a: &S, b: bytes::Bytes) { let _: Result<Option<T>, diskeyval_core::Error> = <S as api::conformance::api::MirrorCalls<T>>::get(a, b); }
    fn _2<T, S: api::conformance::api::MirrorCalls<T>>(a: &S) { let _: diskeyval_core::host::MirrorView<T> = <S as api::conformance::api::MirrorCalls<T>>::view(a); }
    fn _3<T, S: api::conformance::api::MirrorCalls<T>>(a: &S) { let _: std::time::Duration = <S as api::conformance::api::MirrorCalls<T>>::age(a); }
    fn _4<T, S: api::conformance::api::MirrorCalls<T>>(a: &mut S) { let _: Result<diskeyval_core::host::MirrorView<T>, diskeyval_core::Error> = <S as api::conformance::api::MirrorCalls<T>>::changed(a); }
    struct Own<S>(S); impl<T, S: api::conformance::api::MirrorCalls<T>> api::conformance::api::MirrorCalls<T> for Own<S> where Own<S>: Send {
    }
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::api::Node as _;
    fn _1(a: impl api::conformance::api::Calls + 'static) { let _: api::conformance::api::Node = <api::conformance::api::Node>::new(a); }
    fn _traits() where api::conformance::api::Node: Clone + Send + Sync + Unpin {}
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::api::Parcel as _;
    fn _shape(a: &api::conformance::api::Parcel) { match a {
        api::conformance::api::Parcel { number, word, is_broken } => { let _: &u32 = number; let _: &String = word; let _: &bool = is_broken; }
    } }
    fn _traits() where api::conformance::api::Parcel: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + serde::Deserialize<'static> + serde::Serialize + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "conformance")]
const _: () = { use api::conformance::api::ParcelChange as _; };
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::api::Pending as _;
    fn _1<T>(a: impl api::conformance::api::Awaited<T> + 'static) { let _: api::conformance::api::Pending<T> = <api::conformance::api::Pending<T>>::new(a); }
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::api::Product as _;
    fn _1<S: api::conformance::api::Product>(a: &S) { let _: &'static str = <S as api::conformance::api::Product>::name(a); }
    fn _2<S: api::conformance::api::Product>(a: &S) { let _: Vec<std::path::PathBuf> = <S as api::conformance::api::Product>::sources(a); }
    fn _3<S: api::conformance::api::Product>(a: &S, b: &[diskeyval_core::NodeId]) { let _: Result<Vec<diskeyval_core::Tls>, String> = <S as api::conformance::api::Product>::certificates(a, b); }
    fn _4<S: api::conformance::api::Product>(a: &S, b: &str) { let _: bool = <S as api::conformance::api::Product>::is_of_the_process(a, b); }
    fn _5<S: api::conformance::api::Product>(a: &S, b: diskeyval_core::Config) { let _: Result<api::conformance::api::Node, diskeyval_core::host::StartError> = <S as api::conformance::api::Product>::start(a, b); }
    fn _6<S: api::conformance::api::Product>(a: &S, b: std::net::TcpListener, c: diskeyval_core::Config) { let _: Result<api::conformance::api::Node, diskeyval_core::host::StartError> = <S as api::conformance::api::Product>::start_on(a, b, c); }
    fn _7<S: api::conformance::api::Product>(a: &S, b: diskeyval_core::Config) { let _: Result<(api::conformance::api::Node, api::conformance::api::Drive), diskeyval_core::host::StartError> = <S as api::conformance::api::Product>::with_driver(a, b); }
    fn _8<S: api::conformance::api::Product>(a: &S, b: std::net::TcpListener, c: diskeyval_core::Config) { let _: Result<(api::conformance::api::Node, api::conformance::api::Drive), diskeyval_core::host::StartError> = <S as api::conformance::api::Product>::with_driver_on(a, b, c); }
    fn _9<S: api::conformance::api::Product>(a: &S, b: diskeyval_core::ClientConfig) { let _: Result<api::conformance::api::Client, diskeyval_core::host::StartError> = <S as api::conformance::api::Product>::connect(a, b); }
    fn _10<S: api::conformance::api::Product>(a: &S, b: diskeyval_core::host::StoreConfig) { let _: Result<Option<api::conformance::api::Node>, diskeyval_core::host::StartError> = <S as api::conformance::api::Product>::open(a, b); }
    fn _11<S: api::conformance::api::Product>(a: &S, b: usize) { let _: Result<api::conformance::api::Cluster, String> = <S as api::conformance::api::Product>::dev(a, b); }
    fn _12<S: api::conformance::api::Product>(a: &S, b: usize, c: &dyn Fn(diskeyval_core::Config) -> diskeyval_core::Config) { let _: Result<api::conformance::api::Cluster, String> = <S as api::conformance::api::Product>::dev_with(a, b, c); }
    fn _13<S: api::conformance::api::Product>(a: &S, b: &std::path::Path) { let _: Result<api::conformance::api::Recoverable, diskeyval_core::host::RecoverError> = <S as api::conformance::api::Product>::recoverable(a, b); }
    struct Own<S>(S); impl<S: api::conformance::api::Product> api::conformance::api::Product for Own<S> where Own<S>: Sync {
        fn name(self: &Self) -> &'static str { unreachable!() }
        fn sources(self: &Self) -> Vec<std::path::PathBuf> { unreachable!() }
        fn is_of_the_process(self: &Self, thread: &str) -> bool { unreachable!() }
        fn start(self: &Self, config: diskeyval_core::Config) -> Result<api::conformance::api::Node, diskeyval_core::host::StartError> { unreachable!() }
        fn start_on(self: &Self, listener: std::net::TcpListener, config: diskeyval_core::Config) -> Result<api::conformance::api::Node, diskeyval_core::host::StartError> { unreachable!() }
        fn with_driver(self: &Self, config: diskeyval_core::Config) -> Result<(api::conformance::api::Node, api::conformance::api::Drive), diskeyval_core::host::StartError> { unreachable!() }
        fn with_driver_on(self: &Self, listener: std::net::TcpListener, config: diskeyval_core::Config) -> Result<(api::conformance::api::Node, api::conformance::api::Drive), diskeyval_core::host::StartError> { unreachable!() }
        fn dev(self: &Self, nodes: usize) -> Result<api::conformance::api::Cluster, String> { unreachable!() }
        fn dev_with(self: &Self, nodes: usize, adjust: &dyn Fn(diskeyval_core::Config) -> diskeyval_core::Config) -> Result<api::conformance::api::Cluster, String> { unreachable!() }
        fn recoverable(self: &Self, dir: &std::path::Path) -> Result<api::conformance::api::Recoverable, diskeyval_core::host::RecoverError> { unreachable!() }
    }
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::api::Recoverable as _;
    fn _1(a: impl api::conformance::api::Lost + 'static) { let _: api::conformance::api::Recoverable = <api::conformance::api::Recoverable>::new(a); }
    fn _traits() where api::conformance::api::Recoverable: Unpin {}
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::api::Told as _;
    fn _1<S: api::conformance::api::Told>(a: &mut S) { let _: Option<diskeyval_core::host::Notice> = <S as api::conformance::api::Told>::next(a); }
    fn _2<S: api::conformance::api::Told>(a: &mut S, b: std::time::Duration) { let _: Option<diskeyval_core::host::Notice> = <S as api::conformance::api::Told>::next_timeout(a, b); }
    fn _3<S: api::conformance::api::Told>(a: &mut S) { let _: Option<diskeyval_core::host::Notice> = <S as api::conformance::api::Told>::try_next(a); }
    fn _4<S: api::conformance::api::Told>(a: &S) { let _: bool = <S as api::conformance::api::Told>::is_over(a); }
    struct Own<S>(S); impl<S: api::conformance::api::Told> api::conformance::api::Told for Own<S> where Own<S>: Send {
    }
};
#[cfg(feature = "conformance")]
const _: () = { use api::conformance::api::TryChange as _; };
#[cfg(feature = "conformance")]
const _: () = { use api::conformance::api::TryParcelChange as _; };
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::api::Watcher as _;
    fn _1<U>(a: impl api::conformance::api::Watching<U> + 'static) { let _: api::conformance::api::Watcher<U> = <api::conformance::api::Watcher<U>>::new(a); }
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::api::Watching as _;
    fn _1<U, S: api::conformance::api::Watching<U>>(a: &mut S) { let _: Option<diskeyval_core::host::WatchEvent<U>> = <S as api::conformance::api::Watching<U>>::next(a); }
    fn _2<U, S: api::conformance::api::Watching<U>>(a: &mut S, b: std::time::Duration) { let _: Option<diskeyval_core::host::WatchEvent<U>> = <S as api::conformance::api::Watching<U>>::next_timeout(a, b); }
    fn _3<U, S: api::conformance::api::Watching<U>>(a: &mut S) { let _: Option<diskeyval_core::host::WatchEvent<U>> = <S as api::conformance::api::Watching<U>>::try_next(a); }
    fn _4<U, S: api::conformance::api::Watching<U>>(a: &S) { let _: diskeyval_core::Position = <S as api::conformance::api::Watching<U>>::position(a); }
    fn _5<U, S: api::conformance::api::Watching<U>>(a: &S) { let _: bool = <S as api::conformance::api::Watching<U>>::is_over(a); }
    fn _6<U, S: api::conformance::api::Watching<U>>(a: &S) { let _: bool = <S as api::conformance::api::Watching<U>>::is_complete(a); }
    fn _7<U, S: api::conformance::api::Watching<U>>(a: &S) { let _: Option<diskeyval_core::Error> = <S as api::conformance::api::Watching<U>>::end(a); }
    struct Own<S>(S); impl<U, S: api::conformance::api::Watching<U>> api::conformance::api::Watching<U> for Own<S> where Own<S>: Send {
    }
};
#[cfg(all(feature = "conformance", unix))]
const _: () = {
    use api::conformance::api::break_connections as _;
    fn _1(a: &impl api::conformance::api::Product) { let _: () = api::conformance::api::break_connections(a); }
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::api::main as _;
    fn _1(a: &impl api::conformance::api::Product) { let _: std::process::ExitCode = api::conformance::api::main(a); }
};
#[cfg(feature = "conformance")]
const _: () = { use api::conformance::certificates as _; };
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::certificates::Log as _;
    fn _shape(a: &api::conformance::certificates::Log) { match a {
        api::conformance::certificates::Log::Tracing {} => {}
        api::conformance::certificates::Log::Nowhere {} => {}
    } }
    fn _traits() where api::conformance::certificates::Log: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::certificates::main as _;
    fn _1<A: api::conformance::Adapter>(a: &A, b: api::conformance::certificates::Log) where A::Node: 'static { let _: std::process::ExitCode = api::conformance::certificates::main::<A>(a, b); }
};
#[cfg(feature = "conformance")]
const _: () = { use api::conformance::disk as _; };
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::disk::Disk as _;
    fn _1<S: api::conformance::disk::Disk>(a: diskeyval_core::NodeId, b: impl diskeyval_core::host::Perform) { let _: S = <S as api::conformance::disk::Disk>::start(a, b); }
    fn _2<S: api::conformance::disk::Disk>(a: &mut S, b: Vec<(diskeyval_core::OpId, diskeyval_core::DiskOp)>) { let _: () = <S as api::conformance::disk::Disk>::order(a, b); }
    fn _3<S: api::conformance::disk::Disk>(a: &mut S) { let _: Vec<diskeyval_core::host::DiskReport> = <S as api::conformance::disk::Disk>::turn(a); }
    fn _4<S: api::conformance::disk::Disk>(a: S, b: std::time::Duration) { let _: Option<Vec<diskeyval_core::host::DiskReport>> = <S as api::conformance::disk::Disk>::finish(a, b); }
    struct Own<S>(S); impl<S: api::conformance::disk::Disk> api::conformance::disk::Disk for Own<S> where Own<S>: Sized {
        fn start(node: diskeyval_core::NodeId, performer: impl diskeyval_core::host::Perform) -> Self { unreachable!() }
        fn order(self: &mut Self, batch: Vec<(diskeyval_core::OpId, diskeyval_core::DiskOp)>) -> () { unreachable!() }
        fn turn(self: &mut Self) -> Vec<diskeyval_core::host::DiskReport> { unreachable!() }
        fn finish(self: Self, span: std::time::Duration) -> Option<Vec<diskeyval_core::host::DiskReport>> { unreachable!() }
    }
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::disk::Scripted as _;
    fn _1() { let _: (api::conformance::disk::Scripted, std::sync::mpsc::Receiver<diskeyval_core::DiskOp>, std::sync::mpsc::Sender<Result<diskeyval_core::DiskDone, diskeyval_core::DiskError>>) = <api::conformance::disk::Scripted>::new(); }
    fn _traits() where api::conformance::disk::Scripted: Send + Unpin + diskeyval_core::host::Perform + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "conformance")]
const _: () = { use api::conformance::disk::cases as _; };
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::disk::cases::a_disk_that_hangs_does_not_block_the_end as _;
    fn _1<D: api::conformance::disk::Disk>() { let _: () = api::conformance::disk::cases::a_disk_that_hangs_does_not_block_the_end::<D>(); }
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::disk::cases::a_panic_fails_only_one_operation as _;
    fn _1<D: api::conformance::disk::Disk>() { let _: () = api::conformance::disk::cases::a_panic_fails_only_one_operation::<D>(); }
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::disk::cases::operations_are_reported_in_order_and_a_write_with_its_sync as _;
    fn _1<D: api::conformance::disk::Disk>() { let _: () = api::conformance::disk::cases::operations_are_reported_in_order_and_a_write_with_its_sync::<D>(); }
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::disk::cases::queued_operations_are_finished_before_the_end as _;
    fn _1<D: api::conformance::disk::Disk>() { let _: () = api::conformance::disk::cases::queued_operations_are_finished_before_the_end::<D>(); }
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::main as _;
    fn _1(a: &impl api::conformance::Adapter) { let _: std::process::ExitCode = api::conformance::main(a); }
};
#[cfg(feature = "conformance")]
const _: () = { use api::conformance::sockets as _; };
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::sockets::Connections as _;
    fn _1<S: api::conformance::sockets::Connections>(a: std::net::TcpListener, b: diskeyval_core::NodeId, c: &diskeyval_core::tls::Policy, d: std::time::Duration, e: &diskeyval_core::Limits) { let _: S = <S as api::conformance::sockets::Connections>::new(a, b, c, d, e); }
    fn _2<S: api::conformance::sockets::Connections>(a: &mut S) { let _: Vec<diskeyval_core::Input> = <S as api::conformance::sockets::Connections>::turn(a); }
    fn _3<S: api::conformance::sockets::Connections>(a: &mut S, b: diskeyval_core::DialId, c: diskeyval_core::NodeId, d: diskeyval_core::Address, e: std::time::Duration) { let _: () = <S as api::conformance::sockets::Connections>::dial(a, b, c, d, e); }
    fn _4<S: api::conformance::sockets::Connections>(a: &mut S, b: diskeyval_core::ConnId, c: bytes::Bytes) { let _: () = <S as api::conformance::sockets::Connections>::send(a, b, c); }
    fn _5<S: api::conformance::sockets::Connections>(a: &mut S, b: diskeyval_core::ConnId, c: &diskeyval_core::CloseReason) { let _: () = <S as api::conformance::sockets::Connections>::close(a, b, c); }
    fn _6<S: api::conformance::sockets::Connections>(a: &mut S, b: &diskeyval_core::tls::Policy) { let _: () = <S as api::conformance::sockets::Connections>::renew(a, b); }
    fn _7<S: api::conformance::sockets::Connections>(a: &mut S) { let _: () = <S as api::conformance::sockets::Connections>::shut_down(a); }
    fn _8<S: api::conformance::sockets::Connections>(a: &S) { let _: diskeyval_core::Metrics = <S as api::conformance::sockets::Connections>::metrics(a); }
    fn _9<S: api::conformance::sockets::Connections>(a: &S) { let _: usize = <S as api::conformance::sockets::Connections>::count(a); }
    fn _10<S: api::conformance::sockets::Connections>(a: &S) { let _: usize = <S as api::conformance::sockets::Connections>::strangers(a); }
    fn _11<S: api::conformance::sockets::Connections>(a: &S) { let _: usize = <S as api::conformance::sockets::Connections>::timers(a); }
    struct Own<S>(S); impl<S: api::conformance::sockets::Connections> api::conformance::sockets::Connections for Own<S> where Own<S>: Sized + Send + 'static {
        fn new(listener: std::net::TcpListener, node: diskeyval_core::NodeId, policy: &diskeyval_core::tls::Policy, handshake: std::time::Duration, limits: &diskeyval_core::Limits) -> Self { unreachable!() }
        fn turn(self: &mut Self) -> Vec<diskeyval_core::Input> { unreachable!() }
        fn dial(self: &mut Self, dial: diskeyval_core::DialId, peer: diskeyval_core::NodeId, address: diskeyval_core::Address, within: std::time::Duration) -> () { unreachable!() }
        fn send(self: &mut Self, to: diskeyval_core::ConnId, bytes: bytes::Bytes) -> () { unreachable!() }
        fn close(self: &mut Self, which: diskeyval_core::ConnId, why: &diskeyval_core::CloseReason) -> () { unreachable!() }
        fn renew(self: &mut Self, policy: &diskeyval_core::tls::Policy) -> () { unreachable!() }
        fn shut_down(self: &mut Self) -> () { unreachable!() }
        fn metrics(self: &Self) -> diskeyval_core::Metrics { unreachable!() }
        fn count(self: &Self) -> usize { unreachable!() }
        fn strangers(self: &Self) -> usize { unreachable!() }
    }
};
#[cfg(feature = "conformance")]
const _: () = { use api::conformance::sockets::cases as _; };
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::sockets::cases::a_closing_connection_makes_room_for_a_new_one as _;
    fn _1<C: api::conformance::sockets::Connections>() { let _: () = api::conformance::sockets::cases::a_closing_connection_makes_room_for_a_new_one::<C>(); }
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::sockets::cases::a_connection_above_the_total_limit_is_refused as _;
    fn _1<C: api::conformance::sockets::Connections>() { let _: () = api::conformance::sockets::cases::a_connection_above_the_total_limit_is_refused::<C>(); }
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::sockets::cases::a_failed_dial_reports_refusal_timeout_or_unknown_name as _;
    fn _1<C: api::conformance::sockets::Connections>() { let _: () = api::conformance::sockets::cases::a_failed_dial_reports_refusal_timeout_or_unknown_name::<C>(); }
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::sockets::cases::a_name_is_resolved_and_all_its_addresses_are_tried as _;
    fn _1<C: api::conformance::sockets::Connections>() { let _: () = api::conformance::sockets::cases::a_name_is_resolved_and_all_its_addresses_are_tried::<C>(); }
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::sockets::cases::a_peer_that_vanishes_without_closing_is_noticed as _;
    fn _1<C: api::conformance::sockets::Connections>() { let _: () = api::conformance::sockets::cases::a_peer_that_vanishes_without_closing_is_noticed::<C>(); }
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::sockets::cases::a_silent_unauthenticated_connection_times_out as _;
    fn _1<C: api::conformance::sockets::Connections>() { let _: () = api::conformance::sockets::cases::a_silent_unauthenticated_connection_times_out::<C>(); }
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::sockets::cases::a_slow_reader_gets_only_what_sockets_buffer_and_later_everything as _;
    fn _1<C: api::conformance::sockets::Connections>() { let _: () = api::conformance::sockets::cases::a_slow_reader_gets_only_what_sockets_buffer_and_later_everything::<C>(); }
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::sockets::cases::a_stream_that_arrives_byte_by_byte_is_read as _;
    fn _1<C: api::conformance::sockets::Connections>() { let _: () = api::conformance::sockets::cases::a_stream_that_arrives_byte_by_byte_is_read::<C>(); }
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::sockets::cases::all_connections_are_accepted_even_if_one_turn_is_not_enough as _;
    fn _1<C: api::conformance::sockets::Connections>() { let _: () = api::conformance::sockets::cases::all_connections_are_accepted_even_if_one_turn_is_not_enough::<C>(); }
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::sockets::cases::bytes_are_transferred_in_both_directions_and_counted as _;
    fn _1<C: api::conformance::sockets::Connections>() { let _: () = api::conformance::sockets::cases::bytes_are_transferred_in_both_directions_and_counted::<C>(); }
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::sockets::cases::closing_delivers_pending_data_and_a_goodbye as _;
    fn _1<C: api::conformance::sockets::Connections>() { let _: () = api::conformance::sockets::cases::closing_delivers_pending_data_and_a_goodbye::<C>(); }
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::sockets::cases::closing_does_not_wait_forever_for_a_peer_that_does_not_read as _;
    fn _1<C: api::conformance::sockets::Connections>() { let _: () = api::conformance::sockets::cases::closing_does_not_wait_forever_for_a_peer_that_does_not_read::<C>(); }
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::sockets::cases::data_left_after_a_turn_is_read_without_another_readiness_event as _;
    fn _1<C: api::conformance::sockets::Connections>() { let _: () = api::conformance::sockets::cases::data_left_after_a_turn_is_read_without_another_readiness_event::<C>(); }
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::sockets::cases::invalid_connections_are_closed_without_affecting_others as _;
    fn _1<C: api::conformance::sockets::Connections>() { let _: () = api::conformance::sockets::cases::invalid_connections_are_closed_without_affecting_others::<C>(); }
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::sockets::cases::ipv6_works as _;
    fn _1<C: api::conformance::sockets::Connections>() { let _: () = api::conformance::sockets::cases::ipv6_works::<C>(); }
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::sockets::cases::renewing_certificates_aborts_handshakes_in_progress as _;
    fn _1<C: api::conformance::sockets::Connections>() { let _: () = api::conformance::sockets::cases::renewing_certificates_aborts_handshakes_in_progress::<C>(); }
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::sockets::cases::shutting_down_closes_all_connections_gracefully as _;
    fn _1<C: api::conformance::sockets::Connections>() { let _: () = api::conformance::sockets::cases::shutting_down_closes_all_connections_gracefully::<C>(); }
};
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::sockets::cases::the_oldest_unauthenticated_connection_is_closed_if_there_are_too_many as _;
    fn _1<C: api::conformance::sockets::Connections>() { let _: () = api::conformance::sockets::cases::the_oldest_unauthenticated_connection_is_closed_if_there_are_too_many::<C>(); }
};
#[cfg(feature = "conformance")]
const _: () = { use api::conformance::sockets::handshakes as _; };
#[cfg(feature = "conformance")]
const _: () = {
    use api::conformance::sockets::handshakes::handshakes_that_have_begun_come_first as _;
    fn _1<C: api::conformance::sockets::Connections>() { let _: () = api::conformance::sockets::handshakes::handshakes_that_have_begun_come_first::<C>(); }
};
#[cfg(feature = "testing")]
const _: () = { use api::coverage as _; };
#[cfg(feature = "testing")]
const _: () = {
    use api::coverage::Coverage as _;
    fn _1(a: &mut api::coverage::Coverage, b: &api::coverage::Coverage) { let _: () = <api::coverage::Coverage>::add(a, b); }
    fn _2(a: &api::coverage::Coverage) { let _: Vec<(String, u64)> = <api::coverage::Coverage>::rows(a); }
    fn _3(a: &api::coverage::Coverage) { let _: Vec<String> = <api::coverage::Coverage>::unhit(a); }
    fn _traits() where api::coverage::Coverage: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "conformance")]
const _: () = { use api::disk_tests as _; };
#[cfg(feature = "testing")]
const _: () = { use api::draw as _; };
#[cfg(feature = "testing")]
const _: () = {
    use api::draw::FIRST_UNDER_LOAD as _;
    const _: u64 = api::draw::FIRST_UNDER_LOAD;
};
#[cfg(feature = "testing")]
const _: () = {
    use api::draw::Wishes as _;
    fn _shape(a: &api::draw::Wishes) { match a {
        api::draw::Wishes { nodes, hostile, faults, whole } => { let _: &Option<usize> = nodes; let _: &Option<std::time::Duration> = hostile; let _: &Option<Vec<api::faults::Fault>> = faults; let _: &bool = whole; }
    } }
    fn _traits() where api::draw::Wishes: Clone + Default + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::draw::draw as _;
    fn _1(a: &mut api::choice::Choices<'_>, b: &api::draw::Wishes) { let _: api::plan::Plan = api::draw::draw(a, b); }
};
#[cfg(feature = "testing")]
const _: () = {
    use api::draw::plan_of as _;
    fn _1(a: u64, b: &api::draw::Wishes) { let _: api::plan::Plan = api::draw::plan_of(a, b); }
};
#[cfg(feature = "testing")]
const _: () = { use api::explore as _; };
#[cfg(feature = "testing")]
const _: () = {
    use api::explore::Bounds as _;
    fn _shape(a: &api::explore::Bounds) { match a {
        api::explore::Bounds { moves, recovering, states, memory, jobs } => { let _: &u32 = moves; let _: &u32 = recovering; let _: &u64 = states; let _: &u64 = memory; let _: &usize = jobs; }
    } }
    fn _traits() where api::explore::Bounds: Clone + Default + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::explore::Counts as _;
    fn _shape(a: &api::explore::Counts) { match a {
        api::explore::Counts { moves, runs, merged, states, .. } => { let _: &u32 = moves; let _: &u64 = runs; let _: &u64 = merged; let _: &u64 = states; }
    } }
    fn _traits() where api::explore::Counts: Clone + Copy + Default + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::explore::End as _;
    fn _shape(a: &api::explore::End) { match a {
        api::explore::End::Finished {} => {}
        api::explore::End::Violated { 0: _0, 1: _1 } => { let _: &Box<api::plan::Plan> = _0; let _: &api::observe::Violation = _1; }
        api::explore::End::OutOfStates {} => {}
        api::explore::End::OutOfMemory {} => {}
        api::explore::End::Cancelled {} => {}
    } }
    fn _traits() where api::explore::End: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::explore::Explored as _;
    fn _shape(a: &api::explore::Explored) { match a {
        api::explore::Explored { end, counts, .. } => { let _: &api::explore::End = end; let _: &api::explore::Counts = counts; }
    } }
    fn _traits() where api::explore::Explored: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::explore::Move as _;
    fn _shape(a: &api::explore::Move) { match a {
        api::explore::Move::Delay {} => {}
        api::explore::Move::Hold {} => {}
        api::explore::Move::Cut {} => {}
        api::explore::Move::Isolate {} => {}
        api::explore::Move::Stall {} => {}
        api::explore::Move::Freeze {} => {}
        api::explore::Move::TimeOut {} => {}
        api::explore::Move::Crash {} => {}
        api::explore::Move::Wipe {} => {}
        api::explore::Move::Client {} => {}
        _ => {}
    } }
    fn _2() { let _: &'static [api::explore::Move] = <api::explore::Move>::ALL; }
    fn _traits() where api::explore::Move: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::explore::Scope as _;
    fn _1(a: api::plan::Plan, b: std::ops::Range<std::time::Duration>) { let _: Result<api::explore::Scope, String> = <api::explore::Scope>::new(a, b); }
    fn _2(a: &str) { let _: Result<api::explore::Scope, String> = <api::explore::Scope>::parse(a); }
    fn _3() { let _ = <api::explore::Scope>::names(); }
    fn _4(a: &str) { let _: Option<api::explore::Scope> = <api::explore::Scope>::named(a); }
    fn _5(a: api::explore::Scope, b: impl IntoIterator<Item = api::explore::Move>) { let _: api::explore::Scope = <api::explore::Scope>::with_moves(a, b); }
    fn _traits() where api::explore::Scope: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::explore::explore as _;
    fn _1(a: &api::explore::Scope, b: &api::explore::Bounds, c: &(dyn Fn(&api::explore::Counts) -> bool + Sync)) { let _: api::explore::Explored = api::explore::explore(a, b, c); }
};
#[cfg(feature = "testing")]
const _: () = { use api::faults as _; };
#[cfg(feature = "testing")]
const _: () = {
    use api::faults::Fault as _;
    fn _shape(a: &api::faults::Fault) { match a {
        api::faults::Fault::Crash {} => {}
        api::faults::Fault::PowerCut {} => {}
        api::faults::Fault::Vanish {} => {}
        api::faults::Fault::Wipe {} => {}
        api::faults::Fault::Stop {} => {}
        api::faults::Fault::Freeze {} => {}
        api::faults::Fault::Partition {} => {}
        api::faults::Fault::OneWay {} => {}
        api::faults::Fault::Mute {} => {}
        api::faults::Fault::Bridge {} => {}
        api::faults::Fault::Isolate {} => {}
        api::faults::Fault::CutLink {} => {}
        api::faults::Fault::FlappingLink {} => {}
        api::faults::Fault::SlowLink {} => {}
        api::faults::Fault::SlowDisk {} => {}
        api::faults::Fault::StalledDisk {} => {}
        api::faults::Fault::FullDisk {} => {}
        api::faults::Fault::FailedSync {} => {}
        api::faults::Fault::FailedWrite {} => {}
        api::faults::Fault::FailedRead {} => {}
        api::faults::Fault::BitFlip {} => {}
        api::faults::Fault::ZeroedSector {} => {}
        api::faults::Fault::MisdirectedWrite {} => {}
        api::faults::Fault::LostFile {} => {}
        api::faults::Fault::SwappedFile {} => {}
        api::faults::Fault::PutBack {} => {}
        api::faults::Fault::ClockRate {} => {}
        api::faults::Fault::ClockStep {} => {}
        api::faults::Fault::ClockStop {} => {}
        api::faults::Fault::Liar {} => {}
        api::faults::Fault::Reshape {} => {}
        api::faults::Fault::Snapshot {} => {}
        api::faults::Fault::Recover {} => {}
        api::faults::Fault::Transfer {} => {}
        api::faults::Fault::OldProgram {} => {}
        api::faults::Fault::LostClients {} => {}
        api::faults::Fault::PausedClient {} => {}
        api::faults::Fault::Renew {} => {}
    } }
    fn _2() { let _: &'static [api::faults::Fault] = <api::faults::Fault>::ALL; }
    fn _3(a: api::faults::Fault) { let _: &'static str = <api::faults::Fault>::name(a); }
    fn _4(a: api::faults::Fault) { let _: &'static str = <api::faults::Fault>::what(a); }
    fn _traits() where api::faults::Fault: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe + std::str::FromStr {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::faults::NoSuchFault as _;
    fn _shape(a: &api::faults::NoSuchFault) { match a {
        api::faults::NoSuchFault { 0: _0 } => { let _: &String = _0; }
    } }
    fn _traits() where api::faults::NoSuchFault: Clone + Eq + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::faults::parse_list as _;
    fn _1(a: &str) { let _: Result<Vec<api::faults::Fault>, api::faults::NoSuchFault> = api::faults::parse_list(a); }
};
const _: () = { use api::history as _; };
const _: () = {
    use api::history::Action as _;
    fn _shape(a: &api::history::Action) { match a {
        api::history::Action::Set { value, outcome } => { let _: &String = value; let _: &api::history::Outcome<()> = outcome; }
        api::history::Action::Get { outcome } => { let _: &api::history::Outcome<Option<String>> = outcome; }
        api::history::Action::Delete { outcome } => { let _: &api::history::Outcome<bool> = outcome; }
        api::history::Action::CompareAndSet { expect, value, outcome } => { let _: &Option<String> = expect; let _: &Option<String> = value; let _: &api::history::Outcome<bool> = outcome; }
    } }
    fn _traits() where api::history::Action: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::history::Event as _;
    fn _shape(a: &api::history::Event) { match a {
        api::history::Event { node, key, value, revision, at } => { let _: &String = node; let _: &String = key; let _: &Option<String> = value; let _: &u64 = revision; let _: &u64 = at; }
    } }
    fn _traits() where api::history::Event: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = { use api::history::History as _; };
const _: () = {
    use api::history::Numbered as _;
    fn _shape<T>(a: &api::history::Numbered<T>) { match a {
        api::history::Numbered { line, record } => { let _: &u64 = line; let _: &T = record; }
    } }
};
const _: () = {
    use api::history::Operation as _;
    fn _shape(a: &api::history::Operation) { match a {
        api::history::Operation { client, key, action, call, returned, revision } => { let _: &u64 = client; let _: &String = key; let _: &api::history::Action = action; let _: &u64 = call; let _: &Option<u64> = returned; let _: &Option<u64> = revision; }
    } }
    fn _2(a: &api::history::Operation) { let _: api::history::Outcome<()> = <api::history::Operation>::outcome(a); }
    fn _traits() where api::history::Operation: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::history::Outcome as _;
    fn _shape<T>(a: &api::history::Outcome<T>) { match a {
        api::history::Outcome::Ok { 0: _0 } => { let _: &T = _0; }
        api::history::Outcome::Refused {} => {}
        api::history::Outcome::Unknown {} => {}
    } }
};
const _: () = {
    use api::history::Record as _;
    fn _shape(a: &api::history::Record) { match a {
        api::history::Record::Operation { 0: _0 } => { let _: &api::history::Operation = _0; }
        api::history::Record::Event { 0: _0 } => { let _: &api::history::Event = _0; }
    } }
    fn _traits() where api::history::Record: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = { use api::hunt as _; };
#[cfg(feature = "testing")]
const _: () = {
    use api::hunt::Bag as _;
    fn _shape(a: &api::hunt::Bag) { match a {
        api::hunt::Bag { seeds, failed, coverage, simulated, asked, unknown, concurrent, digest } => { let _: &u64 = seeds; let _: &Vec<(u64, api::observe::Violation)> = failed; let _: &api::coverage::Coverage = coverage; let _: &std::time::Duration = simulated; let _: &u64 = asked; let _: &u64 = unknown; let _: &u64 = concurrent; let _: &u128 = digest; }
    } }
    fn _traits() where api::hunt::Bag: Clone + Default + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::hunt::Quarry as _;
    fn _shape(a: &api::hunt::Quarry) { match a {
        api::hunt::Quarry { seeds, wishes, jobs, enough, searched, off } => { let _: &std::ops::Range<u64> = seeds; let _: &api::draw::Wishes = wishes; let _: &usize = jobs; let _: &usize = enough; let _: &u64 = searched; let _: &Vec<&'static str> = off; }
    } }
    fn _traits() where api::hunt::Quarry: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::hunt::hunt as _;
    fn _1(a: &api::hunt::Quarry, b: &(dyn Fn(&api::hunt::Bag) -> bool + Sync)) { let _: api::hunt::Bag = api::hunt::hunt(a, b); }
};
#[cfg(feature = "testing")]
const _: () = {
    use api::hunt::run_seed as _;
    fn _1(a: u64, b: &api::draw::Wishes, c: api::run::Wanted<'_>, d: &[&str]) { let _: api::run::Ran = api::hunt::run_seed(a, b, c, d); }
};
#[cfg(feature = "testing")]
const _: () = { use api::images as _; };
#[cfg(feature = "testing")]
const _: () = {
    use api::images::Failed as _;
    fn _shape(a: &api::images::Failed) { match a {
        api::images::Failed { image, how, what, story } => { let _: &u64 = image; let _: &String = how; let _: &String = what; let _: &Vec<String> = story; }
    } }
    fn _traits() where api::images::Failed: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::images::Recording as _;
    fn _shape(a: &api::images::Recording) { match a {
        api::images::Recording { came_about, .. } => { let _: &Vec<(&'static str, u64)> = came_about; }
    } }
    fn _traits() where api::images::Recording: Clone + Default + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::images::Tally as _;
    fn _shape(a: &api::images::Tally) { match a {
        api::images::Tally { images, judged, cut_short, kinds, found, rotten, failed, digest } => { let _: &u64 = images; let _: &u64 = judged; let _: &u64 = cut_short; let _: &std::collections::BTreeMap<(&'static str, &'static str), u64> = kinds; let _: &[u64; 2] = found; let _: &u64 = rotten; let _: &Vec<api::images::Failed> = failed; let _: &u128 = digest; }
    } }
    fn _2(a: &mut api::images::Tally, b: api::images::Tally) { let _: () = <api::images::Tally>::add(a, b); }
    fn _traits() where api::images::Tally: Clone + Default + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::images::Wanted as _;
    fn _shape(a: &api::images::Wanted) { match a {
        api::images::Wanted { every, part, only, enough } => { let _: &u64 = every; let _: &(u64, u64) = part; let _: &Option<u64> = only; let _: &usize = enough; }
    } }
    fn _traits() where api::images::Wanted: Clone + Copy + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::images::enumerate as _;
    fn _1(a: &api::images::Recording, b: api::images::Wanted) { let _: api::images::Tally = api::images::enumerate(a, b); }
};
#[cfg(feature = "testing")]
const _: () = {
    use api::images::record as _;
    fn _1() { let _: Result<api::images::Recording, String> = api::images::record(); }
};
#[cfg(feature = "testing")]
const _: () = { use api::images::rot as _; };
#[cfg(feature = "testing")]
const _: () = {
    use api::images::rot::Bed as _;
    fn _shape(a: &api::images::rot::Bed) { match a {
        api::images::rot::Bed { name, .. } => { let _: &&'static str = name; }
    } }
    fn _2(a: &api::images::rot::Bed) { let _: (usize, usize) = <api::images::rot::Bed>::bytes(a); }
    fn _traits() where api::images::rot::Bed: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::images::rot::Failed as _;
    fn _shape(a: &api::images::rot::Failed) { match a {
        api::images::rot::Failed { case, how, what } => { let _: &u64 = case; let _: &String = how; let _: &String = what; }
    } }
    fn _traits() where api::images::rot::Failed: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::images::rot::Tally as _;
    fn _shape(a: &api::images::rot::Tally) { match a {
        api::images::rot::Tally { cases, judged, clusters, kinds, failed, digest } => { let _: &u64 = cases; let _: &u64 = judged; let _: &u64 = clusters; let _: &std::collections::BTreeMap<(&'static str, &'static str), u64> = kinds; let _: &Vec<api::images::rot::Failed> = failed; let _: &u128 = digest; }
    } }
    fn _2(a: &mut api::images::rot::Tally, b: api::images::rot::Tally) { let _: () = <api::images::rot::Tally>::add(a, b); }
    fn _traits() where api::images::rot::Tally: Clone + Default + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::images::rot::Wanted as _;
    fn _shape(a: &api::images::rot::Wanted) { match a {
        api::images::rot::Wanted { all_bits, cluster, running, every, part, only, enough } => { let _: &bool = all_bits; let _: &u64 = cluster; let _: &u64 = running; let _: &u64 = every; let _: &(u64, u64) = part; let _: &Option<u64> = only; let _: &usize = enough; }
    } }
    fn _traits() where api::images::rot::Wanted: Clone + Copy + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::images::rot::beds as _;
    fn _1() { let _: Result<Vec<api::images::rot::Bed>, String> = api::images::rot::beds(); }
};
#[cfg(feature = "testing")]
const _: () = {
    use api::images::rot::rot as _;
    fn _1(a: &[api::images::rot::Bed], b: &api::images::rot::Wanted) { let _: api::images::rot::Tally = api::images::rot::rot(a, b); }
};
#[cfg(feature = "testing")]
const _: () = { use api::invariants as _; };
#[cfg(feature = "testing")]
const _: () = {
    use api::invariants::Comparisons as _;
    fn _shape(a: &api::invariants::Comparisons) { match a {
        api::invariants::Comparisons { hashes, elections, commits, promises, beliefs, conflicts, recoveries, writes, reads, events, resyncs, updates, gaps, views } => { let _: &u64 = hashes; let _: &u64 = elections; let _: &u64 = commits; let _: &u64 = promises; let _: &u64 = beliefs; let _: &u64 = conflicts; let _: &u64 = recoveries; let _: &u64 = writes; let _: &u64 = reads; let _: &u64 = events; let _: &u64 = resyncs; let _: &u64 = updates; let _: &u64 = gaps; let _: &u64 = views; }
    } }
    fn _traits() where api::invariants::Comparisons: Clone + Copy + Default + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::invariants::Invariants as _;
    fn _1(a: &[diskeyval_core::NodeId], b: usize, c: diskeyval_core::Limits) { let _: api::invariants::Invariants = <api::invariants::Invariants>::new(a, b, c); }
    fn _2(a: api::invariants::Invariants, b: std::time::Duration) { let _: api::invariants::Invariants = <api::invariants::Invariants>::with_leases(a, b); }
    fn _3(a: api::invariants::Invariants, b: std::time::Duration, c: bool) { let _: api::invariants::Invariants = <api::invariants::Invariants>::with_expiry(a, b, c); }
    fn _4(a: api::invariants::Invariants, b: &[&str]) { let _: api::invariants::Invariants = <api::invariants::Invariants>::without(a, b); }
    fn _5(a: &api::invariants::Invariants) { let _: u64 = <api::invariants::Invariants>::committed(a); }
    fn _6(a: &api::invariants::Invariants) { let _: api::invariants::Comparisons = <api::invariants::Invariants>::comparisons(a); }
    fn _traits() where api::invariants::Invariants: Clone + Send + Sync + Unpin + api::observe::Checker + std::fmt::Debug + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::invariants::RULES as _;
    const _: &[(&str, &str)] = api::invariants::RULES;
};
const _: () = { use api::linear as _; };
const _: () = {
    use api::linear::Budget as _;
    fn _shape(a: &api::linear::Budget) { match a {
        api::linear::Budget { steps } => { let _: &u64 = steps; }
    } }
    fn _traits() where api::linear::Budget: Clone + Copy + Default + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::linear::Verdict as _;
    fn _shape(a: &api::linear::Verdict) { match a {
        api::linear::Verdict::Linearizable {} => {}
        api::linear::Verdict::Violated { 0: _0 } => { let _: &api::linear::Window = _0; }
        api::linear::Verdict::Undecided {} => {}
    } }
    fn _traits() where api::linear::Verdict: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::linear::Window as _;
    fn _shape(a: &api::linear::Window) { match a {
        api::linear::Window { operations, culprit, explained } => { let _: &Vec<usize> = operations; let _: &usize = culprit; let _: &usize = explained; }
    } }
    fn _traits() where api::linear::Window: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::linear::check as _;
    fn _1<'h>(a: impl IntoIterator<Item = &'h api::history::Operation>, b: api::linear::Budget) { let _: api::linear::Verdict = api::linear::check(a, b); }
};
const _: () = { use api::lines as _; };
const _: () = {
    use api::lines::MAX_LINE as _;
    const _: usize = api::lines::MAX_LINE;
};
const _: () = {
    use api::lines::ReadError as _;
    fn _shape(a: &api::lines::ReadError) { match a {
        api::lines::ReadError::Malformed { line, why, beginning } => { let _: &u64 = line; let _: &String = why; let _: &String = beginning; }
        api::lines::ReadError::Io { line, source } => { let _: &u64 = line; let _: &std::io::Error = source; }
        _ => {}
    } }
    fn _traits() where api::lines::ReadError: Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display {}
};
const _: () = {
    use api::lines::parse_line as _;
    fn _1(a: &[u8]) { let _: Result<api::history::Record, String> = api::lines::parse_line(a); }
};
const _: () = {
    use api::lines::read as _;
    fn _1(a: impl std::io::BufRead) { let _: Result<api::History, api::lines::ReadError> = api::lines::read(a); }
};
const _: () = {
    use api::lines::to_line as _;
    fn _1(a: &api::history::Record) { let _: String = api::lines::to_line(a); }
};
#[cfg(feature = "timeline")]
const _: () = { use api::notes as _; };
#[cfg(feature = "testing")]
const _: () = { fn _shape(a: &api::notes::Note) { match a {
        api::notes::Note { at, what } => { let _: &api::observe::Time = at; let _: &api::notes::What = what; }
    } } };
#[cfg(feature = "timeline")]
const _: () = {
    use api::notes::Note as _;
    fn _shape(a: &api::notes::Note) { match a {
        api::notes::Note { at, what } => { let _: &_ = at; let _: &api::notes::What = what; }
    } }
    fn _traits() where api::notes::Note: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "timeline")]
const _: () = {
    use api::notes::What as _;
    fn _shape(a: &api::notes::What) { match a {
        api::notes::What::Start { node, life } => { let _: &usize = node; let _: &u32 = life; }
        api::notes::What::Crash { node, wiped } => { let _: &usize = node; let _: &bool = wiped; }
        api::notes::What::Freeze { node } => { let _: &usize = node; }
        api::notes::What::Thaw { node } => { let _: &usize = node; }
        api::notes::What::Block { from, to } => { let _: &usize = from; let _: &usize = to; }
        api::notes::What::Unblock { from, to } => { let _: &usize = from; let _: &usize = to; }
        api::notes::What::Cut { one, other } => { let _: &usize = one; let _: &usize = other; }
        api::notes::What::Disturb { nodes, text } => { let _: &Vec<usize> = nodes; let _: &String = text; }
        api::notes::What::Role { node, role, term } => { let _: &usize = node; let _: &diskeyval_core::RoleName = role; let _: &diskeyval_core::Term = term; }
        api::notes::What::Send { word, from, to, kind, routine, text } => { let _: &u64 = word; let _: &usize = from; let _: &usize = to; let _: &&'static str = kind; let _: &bool = routine; let _: &String = text; }
        api::notes::What::Arrive { word } => { let _: &u64 = word; }
        api::notes::What::Lose { word } => { let _: &u64 = word; }
        api::notes::What::Disk { node, text } => { let _: &usize = node; let _: &String = text; }
        api::notes::What::Store { node, record, text } => { let _: &usize = node; let _: &u64 = record; let _: &String = text; }
        api::notes::What::Durable { node, record } => { let _: &usize = node; let _: &u64 = record; }
        api::notes::What::Commit { node, index } => { let _: &usize = node; let _: &u64 = index; }
        api::notes::What::Ask { client, ticket, node, text } => { let _: &u64 = client; let _: &u64 = ticket; let _: &usize = node; let _: &String = text; }
        api::notes::What::Answer { ticket, node, text } => { let _: &u64 = ticket; let _: &usize = node; let _: &String = text; }
        api::notes::What::Client { client, text } => { let _: &u64 = client; let _: &String = text; }
        api::notes::What::Event { node, text } => { let _: &usize = node; let _: &String = text; }
        api::notes::What::Halt { node, text } => { let _: &usize = node; let _: &String = text; }
        api::notes::What::Phase { text } => { let _: &String = text; }
        api::notes::What::Violation { node, rule, text } => { let _: &Option<usize> = node; let _: &String = rule; let _: &String = text; }
    } }
    fn _traits() where api::notes::What: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "timeline")]
const _: () = {
    use api::notes::name as _;
    fn _1(a: usize) { let _: String = api::notes::name(a); }
};
#[cfg(feature = "testing")]
const _: () = { use api::observe as _; };
#[cfg(feature = "testing")]
const _: () = {
    use api::observe::Checker as _;
    fn _1<S: api::observe::Checker>(a: &mut S, b: api::observe::Time, c: usize, d: &diskeyval_core::NodeId, e: usize) { let _: Result<(), api::observe::Violation> = <S as api::observe::Checker>::added(a, b, c, d, e); }
    fn _2<S: api::observe::Checker>(a: &mut S, b: api::observe::Time, c: usize, d: usize) { let _: Result<(), api::observe::Violation> = <S as api::observe::Checker>::copied(a, b, c, d); }
    fn _3<S: api::observe::Checker>(a: &mut S, b: api::observe::Time, c: usize, d: &[diskeyval_core::Record]) { let _: Result<(), api::observe::Violation> = <S as api::observe::Checker>::started(a, b, c, d); }
    fn _4<S: api::observe::Checker>(a: &mut S, b: &api::observe::Turn<'_>) { let _: Result<(), api::observe::Violation> = <S as api::observe::Checker>::turn(a, b); }
    fn _5<S: api::observe::Checker>(a: &mut S, b: api::observe::Time, c: usize, d: u64) { let _: Result<(), api::observe::Violation> = <S as api::observe::Checker>::stored(a, b, c, d); }
    fn _6<S: api::observe::Checker>(a: &mut S, b: api::observe::Time, c: usize, d: bool) { let _: Result<(), api::observe::Violation> = <S as api::observe::Checker>::crashed(a, b, c, d); }
    fn _7<S: api::observe::Checker>(a: &mut S, b: api::observe::Time, c: usize, d: api::observe::Wrong) { let _: Result<(), api::observe::Violation> = <S as api::observe::Checker>::harmed(a, b, c, d); }
    fn _8<S: api::observe::Checker>(a: &mut S, b: api::observe::Time, c: usize) { let _: Result<(), api::observe::Violation> = <S as api::observe::Checker>::recovered(a, b, c); }
    fn _9<S: api::observe::Checker>(a: &mut S, b: api::observe::Time, c: usize, d: diskeyval_core::EntryId) { let _: Result<(), api::observe::Violation> = <S as api::observe::Checker>::recovers_from(a, b, c, d); }
    fn _10<S: api::observe::Checker>(a: &mut S, b: api::observe::Time, c: usize, d: diskeyval_core::Ticket, e: &diskeyval_core::Request) { let _: Result<(), api::observe::Violation> = <S as api::observe::Checker>::asked(a, b, c, d, e); }
    fn _11<S: api::observe::Checker>(a: &mut S, b: api::observe::Time, c: &dyn Fn() -> String) { let _: () = <S as api::observe::Checker>::disturbed(a, b, c); }
    fn _12<S: api::observe::Checker>(a: &mut S, b: api::observe::Time, c: usize, d: diskeyval_core::Ticket) { let _: Result<(), api::observe::Violation> = <S as api::observe::Checker>::dropped(a, b, c, d); }
    fn _13<S: api::observe::Checker>(a: &mut S, b: api::observe::Time, c: usize, d: &bytes::Bytes, e: diskeyval_core::Read, f: Option<&diskeyval_core::Versioned>) { let _: Result<(), api::observe::Violation> = <S as api::observe::Checker>::read_between_turns(a, b, c, d, e, f); }
    fn _14<S: api::observe::Checker>(a: &mut S, b: api::observe::Time, c: u64, d: diskeyval_core::Ticket, e: &diskeyval_core::Request) { let _: Result<(), api::observe::Violation> = <S as api::observe::Checker>::client_asked(a, b, c, d, e); }
    fn _15<S: api::observe::Checker>(a: &mut S, b: api::observe::Time, c: u64, d: diskeyval_core::Ticket, e: &diskeyval_core::Answer) { let _: Result<(), api::observe::Violation> = <S as api::observe::Checker>::client_answered(a, b, c, d, e); }
    fn _16<S: api::observe::Checker>(a: &mut S, b: api::observe::Time, c: usize, d: u64) { let _: Result<(), api::observe::Violation> = <S as api::observe::Checker>::client_welcomed(a, b, c, d); }
    fn _17<S: api::observe::Checker>(a: &mut S, b: &api::observe::ClientTurn<'_>) { let _: Result<(), api::observe::Violation> = <S as api::observe::Checker>::client_turn(a, b); }
    fn _18<S: api::observe::Checker>(a: &mut S, b: api::observe::Time, c: u64) { let _: Result<(), api::observe::Violation> = <S as api::observe::Checker>::client_ended(a, b, c); }
    fn _19<S: api::observe::Checker>(a: &mut S, b: api::observe::Time, c: &[(usize, &diskeyval_core::Engine)]) { let _: Result<(), api::observe::Violation> = <S as api::observe::Checker>::finished(a, b, c); }
    struct Own<S>(S); impl<S: api::observe::Checker> api::observe::Checker for Own<S> {
    }
};
#[cfg(feature = "testing")]
const _: () = {
    use api::observe::ClientTurn as _;
    fn _shape<'w>(a: &api::observe::ClientTurn<'w>) { match a {
        api::observe::ClientTurn { at, client, clock, connected, lost_session, leases } => { let _: &api::observe::Time = at; let _: &u64 = client; let _: &diskeyval_core::Instant = clock; let _: &Option<usize> = connected; let _: &Option<diskeyval_core::LeaseId> = lost_session; let _: &&'w [(u64, Option<diskeyval_core::Instant>)] = leases; }
    } }
};
#[cfg(feature = "testing")]
const _: () = {
    use api::observe::Time as _;
    fn _shape(a: &api::observe::Time) { match a {
        api::observe::Time { 0: _0 } => { let _: &u64 = _0; }
    } }
    fn _2(a: api::observe::Time, b: api::observe::Time) { let _: std::time::Duration = <api::observe::Time>::since(a, b); }
    fn _traits() where api::observe::Time: Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::ops::Add<std::time::Duration> + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::observe::Turn as _;
    fn _shape<'w>(a: &api::observe::Turn<'w>) { match a {
        api::observe::Turn { at, node, clock, engine, vitals, records, recorded, words, answers, events, leases, halted } => { let _: &api::observe::Time = at; let _: &usize = node; let _: &diskeyval_core::Instant = clock; let _: &&'w diskeyval_core::Engine = engine; let _: &diskeyval_core::inspect::Vitals = vitals; let _: &&'w [diskeyval_core::Record] = records; let _: &u64 = recorded; let _: &&'w [(usize, diskeyval_core::inspect::Word)] = words; let _: &&'w [(diskeyval_core::Ticket, diskeyval_core::Answer)] = answers; let _: &&'w [diskeyval_core::Event] = events; let _: &&'w [(u64, Option<diskeyval_core::Instant>)] = leases; let _: &Option<&'w diskeyval_core::Fault> = halted; }
    } }
};
#[cfg(feature = "testing")]
const _: () = {
    use api::observe::Violation as _;
    fn _shape(a: &api::observe::Violation) { match a {
        api::observe::Violation { rule, what } => { let _: &&'static str = rule; let _: &String = what; }
    } }
    fn _2(a: &'static str, b: impl Into<String>) { let _: api::observe::Violation = <api::observe::Violation>::new(a, b); }
    fn _traits() where api::observe::Violation: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::observe::Wrong as _;
    fn _shape(a: &api::observe::Wrong) { match a {
        api::observe::Wrong::Failed {} => {}
        api::observe::Wrong::Full {} => {}
        api::observe::Wrong::Damaged {} => {}
    } }
    fn _traits() where api::observe::Wrong: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "timeline")]
const _: () = { use api::picture as _; };
#[cfg(feature = "timeline")]
const _: () = {
    use api::picture::Title as _;
    fn _shape(a: &api::picture::Title) { match a {
        api::picture::Title { command, seed, settings, verdict } => { let _: &String = command; let _: &u64 = seed; let _: &Vec<String> = settings; let _: &api::picture::Verdict = verdict; }
    } }
    fn _traits() where api::picture::Title: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "timeline")]
const _: () = {
    use api::picture::Verdict as _;
    fn _shape(a: &api::picture::Verdict) { match a {
        api::picture::Verdict::Passed {} => {}
        api::picture::Verdict::Failed { 0: _0 } => { let _: &String = _0; }
    } }
    fn _traits() where api::picture::Verdict: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "timeline")]
const _: () = {
    use api::picture::draw as _;
    fn _1(a: &api::picture::Title, b: usize, c: &[api::notes::Note]) { let _: String = api::picture::draw(a, b, c); }
};
#[cfg(feature = "testing")]
const _: () = { use api::plan as _; };
#[cfg(feature = "testing")]
const _: () = {
    use api::plan::Ask as _;
    fn _shape(a: &api::plan::Ask) { match a {
        api::plan::Ask { client, node, key, request, budget } => { let _: &u64 = client; let _: &usize = node; let _: &u64 = key; let _: &api::plan::Request = request; let _: &std::time::Duration = budget; }
    } }
    fn _traits() where api::plan::Ask: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::plan::Deed as _;
    fn _shape(a: &api::plan::Deed) { match a {
        api::plan::Deed { at, what } => { let _: &std::time::Duration = at; let _: &api::plan::What = what; }
    } }
    fn _traits() where api::plan::Deed: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::plan::Disturbance as _;
    fn _shape(a: &api::plan::Disturbance) { match a {
        api::plan::Disturbance { fault, nodes, lasting, strength } => { let _: &api::faults::Fault = fault; let _: &api::plan::Targets = nodes; let _: &std::time::Duration = lasting; let _: &u64 = strength; }
    } }
    fn _traits() where api::plan::Disturbance: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::plan::ENDS_PROCESS as _;
    const _: u64 = api::plan::ENDS_PROCESS;
};
#[cfg(feature = "testing")]
const _: () = {
    use api::plan::EXACT as _;
    const _: u64 = api::plan::EXACT;
};
#[cfg(feature = "testing")]
const _: () = {
    use api::plan::HOLDS as _;
    const _: u64 = api::plan::HOLDS;
};
#[cfg(feature = "testing")]
const _: () = {
    use api::plan::OUTSIDE as _;
    const _: u64 = api::plan::OUTSIDE;
};
#[cfg(feature = "testing")]
const _: () = {
    use api::plan::PAGES as _;
    const _: u64 = api::plan::PAGES;
};
#[cfg(feature = "proptest")]
const _: () = { fn _traits() where api::plan::Plan: Clone + Eq + PartialEq + Send + Sync + Unpin + proptest::arbitrary::Arbitrary + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe {} };
#[cfg(feature = "testing")]
const _: () = {
    use api::plan::Plan as _;
    fn _shape(a: &api::plan::Plan) { match a {
        api::plan::Plan { setting, deeds } => { let _: &api::plan::Setting = setting; let _: &Vec<api::plan::Deed> = deeds; }
    } }
    fn _2(a: &str) { let _: Result<api::plan::Plan, api::plan::text::Misread> = <api::plan::Plan>::parse(a); }
    fn _3(a: &api::plan::Plan) { let _: Result<(), String> = <api::plan::Plan>::check(a); }
    fn _4(a: &api::plan::Plan) { let _: bool = <api::plan::Plan>::forgets(a); }
    fn _5(a: &api::plan::Plan) { let _: bool = <api::plan::Plan>::parts(a); }
    fn _traits() where api::plan::Plan: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::plan::Request as _;
    fn _shape(a: &api::plan::Request) { match a {
        api::plan::Request::Get {} => {}
        api::plan::Request::GetLease {} => {}
        api::plan::Request::GetLocal {} => {}
        api::plan::Request::Scan {} => {}
        api::plan::Request::Backup {} => {}
        api::plan::Request::Watch {} => {}
        api::plan::Request::WatchAll {} => {}
        api::plan::Request::Set {} => {}
        api::plan::Request::SetLarge { 0: _0 } => { let _: &usize = _0; }
        api::plan::Request::Delete {} => {}
        api::plan::Request::Create {} => {}
        api::plan::Request::Swap {} => {}
        api::plan::Request::SwapRevision {} => {}
        api::plan::Request::Add {} => {}
        api::plan::Request::Batch {} => {}
        api::plan::Request::SetExpiring {} => {}
        api::plan::Request::Lease {} => {}
        api::plan::Request::EndLease {} => {}
    } }
    fn _traits() where api::plan::Request: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::plan::Reshape as _;
    fn _shape(a: &api::plan::Reshape) { match a {
        api::plan::Reshape { spare, least, twin } => { let _: &usize = spare; let _: &usize = least; let _: &bool = twin; }
    } }
    fn _traits() where api::plan::Reshape: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::plan::Rest as _;
    fn _shape(a: &api::plan::Rest) { match a {
        api::plan::Rest::Fine {} => {}
        api::plan::Rest::Dead {} => {}
        api::plan::Rest::CutOff {} => {}
        api::plan::Rest::Deaf {} => {}
        api::plan::Rest::Mute {} => {}
        api::plan::Rest::Flapping {} => {}
    } }
    fn _2() { let _: &'static [api::plan::Rest] = <api::plan::Rest>::ALL; }
    fn _traits() where api::plan::Rest: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::plan::Setting as _;
    fn _shape(a: &api::plan::Setting) { match a {
        api::plan::Setting { noise, nodes, hostile, core, rest, steady, election_timeout, heartbeat, delay, torn, disk, buffer, log_bytes, lease, memory, reshape, compact_every, late, doomed, ruin } => { let _: &u64 = noise; let _: &usize = nodes; let _: &std::time::Duration = hostile; let _: &Vec<usize> = core; let _: &api::plan::Rest = rest; let _: &bool = steady; let _: &std::time::Duration = election_timeout; let _: &std::time::Duration = heartbeat; let _: &(std::time::Duration, std::time::Duration) = delay; let _: &u64 = torn; let _: &(std::time::Duration, std::time::Duration) = disk; let _: &usize = buffer; let _: &usize = log_bytes; let _: &bool = lease; let _: &bool = memory; let _: &Option<api::plan::Reshape> = reshape; let _: &u64 = compact_every; let _: &Vec<(usize, std::time::Duration)> = late; let _: &bool = doomed; let _: &bool = ruin; }
    } }
    fn _2(a: usize) { let _: api::plan::Setting = <api::plan::Setting>::plain(a); }
    fn _3(a: &api::plan::Setting) { let _: Result<(), String> = <api::plan::Setting>::check(a); }
    fn _4(a: &api::plan::Setting) { let _: bool = <api::plan::Setting>::is_exact(a); }
    fn _5(a: &api::plan::Setting) { let _: usize = <api::plan::Setting>::founders(a); }
    fn _6(a: &api::plan::Setting, b: usize) { let _: usize = <api::plan::Setting>::namesake(a, b); }
    fn _traits() where api::plan::Setting: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::plan::TIMES_OUT as _;
    const _: u64 = api::plan::TIMES_OUT;
};
#[cfg(feature = "testing")]
const _: () = {
    use api::plan::Target as _;
    fn _shape(a: &api::plan::Target) { match a {
        api::plan::Target::Node { 0: _0 } => { let _: &usize = _0; }
        api::plan::Target::Leader {} => {}
        api::plan::Target::Candidate {} => {}
    } }
    fn _traits() where api::plan::Target: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::plan::Targets as _;
    fn _shape(a: &api::plan::Targets) { match a {
        api::plan::Targets { one, other, group } => { let _: &api::plan::Target = one; let _: &api::plan::Target = other; let _: &u64 = group; }
    } }
    fn _traits() where api::plan::Targets: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::plan::What as _;
    fn _shape(a: &api::plan::What) { match a {
        api::plan::What::Ask { 0: _0 } => { let _: &api::plan::Ask = _0; }
        api::plan::What::Disturb { 0: _0 } => { let _: &api::plan::Disturbance = _0; }
    } }
    fn _traits() where api::plan::What: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = { use api::plan::text as _; };
#[cfg(feature = "testing")]
const _: () = {
    use api::plan::text::Misread as _;
    fn _shape(a: &api::plan::text::Misread) { match a {
        api::plan::text::Misread { line, why } => { let _: &usize = line; let _: &String = why; }
    } }
    fn _traits() where api::plan::text::Misread: Clone + Eq + PartialEq + Send + Sync + Unpin + std::error::Error + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::plan::text::parse_span as _;
    fn _1(a: &str) { let _: Result<std::time::Duration, String> = api::plan::text::parse_span(a); }
};
#[cfg(feature = "testing")]
const _: () = {
    use api::plan::text::write as _;
    fn _1(a: &api::plan::Plan) { let _: String = api::plan::text::write(a); }
};
#[cfg(feature = "testing")]
const _: () = {
    use api::plan::text::write_span as _;
    fn _1(a: std::time::Duration) { let _: String = api::plan::text::write_span(a); }
};
#[cfg(feature = "testing")]
const _: () = { use api::procedures as _; };
#[cfg(feature = "testing")]
const _: () = {
    use api::procedures::FIRST as _;
    const _: u64 = api::procedures::FIRST;
};
#[cfg(feature = "processes")]
const _: () = { use api::processes as _; };
#[cfg(feature = "processes")]
const _: () = {
    use api::processes::Child as _;
    fn _1<E: serde::de::DeserializeOwned + 'static>(a: &mut std::process::Command, b: &impl serde::Serialize, c: impl FnMut(Option<E>) + Send + 'static) { let _: std::io::Result<api::processes::Child> = <api::processes::Child>::start::<E>(a, b, c); }
    fn _2<A: serde::de::DeserializeOwned + Send + 'static>(a: &api::processes::Child, b: &impl serde::Serialize) { let _: std::sync::mpsc::Receiver<A> = <api::processes::Child>::ask::<A>(a, b); }
    fn _3(a: &api::processes::Child) { let _: u32 = <api::processes::Child>::id(a); }
    fn _4(a: &api::processes::Child) { let _: () = <api::processes::Child>::kill(a); }
    fn _5(a: &api::processes::Child, b: std::time::Duration) { let _: Option<std::process::ExitStatus> = <api::processes::Child>::wait(a, b); }
    fn _traits() where api::processes::Child: Send + Sync + Unpin + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "processes")]
const _: () = {
    use api::processes::Layout as _;
    fn _shape(a: &api::processes::Layout) { match a {
        api::processes::Layout { addresses, proxies, configs } => { let _: &Vec<std::net::SocketAddr> = addresses; let _: &api::processes::Proxies = proxies; let _: &Vec<diskeyval_core::Config> = configs; }
    } }
    fn _2(a: &[diskeyval_core::NodeId], b: Vec<diskeyval_core::Tls>, c: bool) { let _: std::io::Result<api::processes::Layout> = <api::processes::Layout>::new(a, b, c); }
    fn _traits() where api::processes::Layout: Send + Sync + Unpin + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "processes")]
const _: () = {
    use api::processes::Passage as _;
    fn _shape(a: &api::processes::Passage) { match a {
        api::processes::Passage::Open {} => {}
        api::processes::Passage::Torn {} => {}
        api::processes::Passage::Brittle {} => {}
        api::processes::Passage::Held {} => {}
        api::processes::Passage::Severed {} => {}
    } }
    fn _traits() where api::processes::Passage: Clone + Copy + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "processes")]
const _: () = {
    use api::processes::Proxies as _;
    fn _1(a: &[std::net::SocketAddr]) { let _: std::io::Result<api::processes::Proxies> = <api::processes::Proxies>::new(a); }
    fn _2(a: &api::processes::Proxies, b: usize, c: usize) { let _: Option<std::net::SocketAddr> = <api::processes::Proxies>::address(a, b, c); }
    fn _3(a: &api::processes::Proxies, b: usize, c: usize, d: std::net::SocketAddr) { let _: () = <api::processes::Proxies>::lead(a, b, c, d); }
    fn _4(a: &api::processes::Proxies, b: usize, c: api::processes::Passage) { let _: () = <api::processes::Proxies>::set(a, b, c); }
    fn _5(a: &api::processes::Proxies, b: api::processes::Passage) { let _: () = <api::processes::Proxies>::set_all(a, b); }
    fn _6(a: &api::processes::Proxies) { let _: u64 = <api::processes::Proxies>::connections(a); }
    fn _7(a: &api::processes::Proxies) { let _: () = <api::processes::Proxies>::cut_all(a); }
    fn _traits() where api::processes::Proxies: Send + Sync + Unpin + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "processes")]
const _: () = {
    use api::processes::Request as _;
    fn _shape<R>(a: &api::processes::Request<R>) { match a {
        api::processes::Request { number, what } => { let _: &u64 = number; let _: &R = what; }
    } }
};
#[cfg(feature = "processes")]
const _: () = {
    use api::processes::answer as _;
    fn _1(a: u64, b: &impl serde::Serialize) { let _: () = api::processes::answer(a, b); }
};
#[cfg(feature = "processes")]
const _: () = {
    use api::processes::free_address as _;
    fn _1() { let _: std::net::SocketAddr = api::processes::free_address(); }
};
#[cfg(feature = "processes")]
const _: () = {
    use api::processes::release as _;
    fn _1(a: std::net::TcpListener) { let _: () = api::processes::release(a); }
};
#[cfg(feature = "processes")]
const _: () = {
    use api::processes::report as _;
    fn _1(a: &impl serde::Serialize) { let _: () = api::processes::report(a); }
};
#[cfg(feature = "processes")]
const _: () = {
    use api::processes::requests as _;
    fn _1<S, R>() where S: serde::de::DeserializeOwned, R: serde::de::DeserializeOwned + Send + 'static { let _: Result<(S, std::sync::mpsc::Receiver<api::processes::Request<R>>), String> = api::processes::requests::<S, R>(); }
};
#[cfg(feature = "testing")]
const _: () = { use api::program as _; };
#[cfg(feature = "testing")]
const _: () = { use api::program::Answer as _; };
#[cfg(feature = "testing")]
const _: () = {
    use api::program::BUDGET as _;
    const _: std::time::Duration = api::program::BUDGET;
};
#[cfg(feature = "testing")]
const _: () = { use api::program::Change as _; };
#[cfg(feature = "testing")]
const _: () = { use api::program::Command as _; };
#[cfg(feature = "testing")]
const _: () = { use api::program::Doubt as _; };
#[cfg(feature = "testing")]
const _: () = { use api::program::Error as _; };
#[cfg(feature = "testing")]
const _: () = { use api::program::Event as _; };
#[cfg(feature = "testing")]
const _: () = { use api::program::Expect as _; };
#[cfg(feature = "testing")]
const _: () = {
    use api::program::Hands as _;
    fn _shape<'h, 'c>(a: &api::program::Hands<'h, 'c>) { match a {
        api::program::Hands { now, .. } => { let _: &api::observe::Time = now; }
    } }
    fn _2(a: &mut api::program::Hands<'_, '_>, b: usize, c: impl AsRef<[u8]>) { let _: Option<diskeyval_core::Ticket> = <api::program::Hands<'_, '_>>::get(a, b, c); }
    fn _3(a: &mut api::program::Hands<'_, '_>, b: usize, c: impl AsRef<[u8]>) { let _: Option<diskeyval_core::Ticket> = <api::program::Hands<'_, '_>>::get_local(a, b, c); }
    fn _4(a: &mut api::program::Hands<'_, '_>, b: usize, c: impl AsRef<[u8]>, d: impl AsRef<[u8]>) { let _: Option<diskeyval_core::Ticket> = <api::program::Hands<'_, '_>>::set(a, b, c, d); }
    fn _5(a: &mut api::program::Hands<'_, '_>, b: usize, c: impl AsRef<[u8]>, d: diskeyval_core::Expect, e: impl AsRef<[u8]>) { let _: Option<diskeyval_core::Ticket> = <api::program::Hands<'_, '_>>::compare_and_set(a, b, c, d, e); }
    fn _6(a: &mut api::program::Hands<'_, '_>, b: usize, c: impl AsRef<[u8]>) { let _: Option<diskeyval_core::Ticket> = <api::program::Hands<'_, '_>>::delete(a, b, c); }
    fn _7(a: &mut api::program::Hands<'_, '_>, b: u64, c: usize, d: diskeyval_core::Request, e: std::time::Duration) { let _: Option<diskeyval_core::Ticket> = <api::program::Hands<'_, '_>>::ask(a, b, c, d, e); }
    fn _8<'c>(a: &mut api::program::Hands<'_, 'c>, b: std::time::Duration, c: u64) { let _: () = <api::program::Hands<'_, 'c>>::wake_in(a, b, c); }
    fn _9<'c>(a: &mut api::program::Hands<'_, 'c>, b: usize, c: std::time::Duration, d: u64) { let _: () = <api::program::Hands<'_, 'c>>::wake_node_in(a, b, c, d); }
    fn _10<'c>(a: &api::program::Hands<'_, 'c>, b: usize) { let _: bool = <api::program::Hands<'_, 'c>>::is_up(a, b); }
    fn _11<'c>(a: &api::program::Hands<'_, 'c>) { let _: usize = <api::program::Hands<'_, 'c>>::nodes(a); }
    fn _12<'c>(a: &api::program::Hands<'_, 'c>) { let _: Option<usize> = <api::program::Hands<'_, 'c>>::leader(a); }
    fn _13<'c>(a: &api::program::Hands<'_, 'c>, b: usize) { let _: std::time::Duration = <api::program::Hands<'_, 'c>>::clock(a, b); }
    fn _14<'c>(a: &mut api::program::Hands<'_, 'c>, b: usize, c: impl FnOnce() -> String) { let _: () = <api::program::Hands<'_, 'c>>::say(a, b, c); }
    fn _15<'c>(a: &mut api::program::Hands<'_, 'c>) { let _: &mut api::choice::Choices<'c> = <api::program::Hands<'_, 'c>>::choices(a); }
};
#[cfg(feature = "testing")]
const _: () = { use api::program::Outcome as _; };
#[cfg(feature = "testing")]
const _: () = {
    use api::program::Program as _;
    fn _1<S: api::program::Program>(a: &mut S, b: &mut api::program::Hands<'_, '_>) { let _: () = <S as api::program::Program>::begin(a, b); }
    fn _2<S: api::program::Program>(a: &mut S, b: &mut api::program::Hands<'_, '_>, c: u64) { let _: () = <S as api::program::Program>::wake(a, b, c); }
    fn _3<S: api::program::Program>(a: &mut S, b: &mut api::program::Hands<'_, '_>, c: usize, d: u64) { let _: () = <S as api::program::Program>::wake_node(a, b, c, d); }
    fn _4<S: api::program::Program>(a: &mut S, b: &mut api::program::Hands<'_, '_>, c: &api::plan::Ask) { let _: () = <S as api::program::Program>::planned(a, b, c); }
    fn _5<S: api::program::Program>(a: &mut S, b: &mut api::program::Hands<'_, '_>, c: usize, d: diskeyval_core::Ticket, e: &diskeyval_core::Answer) { let _: () = <S as api::program::Program>::answered(a, b, c, d, e); }
    fn _6<S: api::program::Program>(a: &mut S, b: &mut api::program::Hands<'_, '_>, c: diskeyval_core::Ticket, d: &diskeyval_core::Answer) { let _: () = <S as api::program::Program>::client_answered(a, b, c, d); }
    fn _7<S: api::program::Program>(a: &mut S, b: &mut api::program::Hands<'_, '_>, c: u64, d: u64, e: Option<std::time::Duration>) { let _: () = <S as api::program::Program>::client_lease(a, b, c, d, e); }
    fn _8<S: api::program::Program>(a: &mut S, b: &mut api::program::Hands<'_, '_>, c: u64) { let _: () = <S as api::program::Program>::client_down(a, b, c); }
    fn _9<S: api::program::Program>(a: &mut S, b: &mut api::program::Hands<'_, '_>, c: usize, d: u64, e: Option<std::time::Duration>) { let _: () = <S as api::program::Program>::lease(a, b, c, d, e); }
    fn _10<S: api::program::Program>(a: &mut S, b: &mut api::program::Hands<'_, '_>, c: usize, d: &diskeyval_core::Event) { let _: () = <S as api::program::Program>::event(a, b, c, d); }
    fn _11<S: api::program::Program>(a: &mut S, b: &mut api::program::Hands<'_, '_>, c: usize) { let _: () = <S as api::program::Program>::up(a, b, c); }
    fn _12<S: api::program::Program>(a: &mut S, b: &mut api::program::Hands<'_, '_>, c: usize) { let _: () = <S as api::program::Program>::down(a, b, c); }
    fn _13<S: api::program::Program>(a: &mut S, b: &mut api::program::Hands<'_, '_>) { let _: () = <S as api::program::Program>::calm(a, b); }
    fn _14<S: api::program::Program>(a: &mut S, b: &mut api::program::Hands<'_, '_>) { let _: () = <S as api::program::Program>::recovered(a, b); }
    fn _15<S: api::program::Program>(a: &S) { let _: bool = <S as api::program::Program>::listens(a); }
    fn _16<S: api::program::Program>(a: &S) { let _: Result<(), api::observe::Violation> = <S as api::program::Program>::check(a); }
    fn _17<S: api::program::Program>(a: &S) { let _: bool = <S as api::program::Program>::done(a); }
    fn _18<S: api::program::Program>(a: &S) { let _: Option<String> = <S as api::program::Program>::waits_for(a); }
    fn _19<S: api::program::Program>(a: &mut S) { let _: Result<(), api::observe::Violation> = <S as api::program::Program>::finish(a); }
    fn _20<S: api::program::Program>(a: &S) { let _: bool = <S as api::program::Program>::works_with_discovery(a); }
    fn _21<S: api::program::Program>(a: &mut S) { let _: Result<(), api::observe::Violation> = <S as api::program::Program>::after_run(a); }
    struct Own<S>(S); impl<S: api::program::Program> api::program::Program for Own<S> {
    }
};
#[cfg(feature = "testing")]
const _: () = { use api::program::Read as _; };
#[cfg(feature = "testing")]
const _: () = { use api::program::Refusal as _; };
#[cfg(feature = "testing")]
const _: () = { use api::program::Request as _; };
#[cfg(feature = "testing")]
const _: () = { use api::program::Ticket as _; };
#[cfg(feature = "testing")]
const _: () = { use api::program::Versioned as _; };
#[cfg(feature = "testing")]
const _: () = { use api::recordings as _; };
#[cfg(feature = "testing")]
const _: () = {
    use api::recordings::Recorded as _;
    fn _shape(a: &api::recordings::Recorded) { match a {
        api::recordings::Recorded { flight, full, .. } => { let _: &diskeyval_core::record::FlightRecording = flight; let _: &Vec<u8> = full; }
    } }
    fn _traits() where api::recordings::Recorded: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::recordings::record as _;
    fn _1(a: &api::plan::Plan) { let _: (api::run::Ran, Vec<api::recordings::Recorded>) = api::recordings::record(a); }
};
#[cfg(feature = "testing")]
const _: () = { use api::replicas as _; };
#[cfg(feature = "testing")]
const _: () = {
    use api::replicas::FIRST as _;
    const _: u64 = api::replicas::FIRST;
};
#[cfg(feature = "testing")]
const _: () = {
    use api::replicas::SCOPES as _;
    const _: [&str; 2] = api::replicas::SCOPES;
};
#[cfg(feature = "testing")]
const _: () = {
    use api::replicas::SEEDS as _;
    const _: std::ops::Range<u64> = api::replicas::SEEDS;
};
#[cfg(feature = "testing")]
const _: () = { use api::replicas::Trace as _; };
#[cfg(feature = "testing")]
const _: () = {
    use api::replicas::explore as _;
    fn _1(a: &str, b: u32, c: usize) { let _: Result<u64, api::observe::Violation> = api::replicas::explore(a, b, c); }
};
#[cfg(feature = "testing")]
const _: () = {
    use api::replicas::run as _;
    fn _1(a: u64, b: api::replicas::Trace<'_>) { let _: api::run::Ran = api::replicas::run(a, b); }
};
const _: () = { use api::report as _; };
const _: () = {
    use api::report::Evidence as _;
    fn _shape(a: &api::report::Evidence) { match a {
        api::report::Evidence { line, record, is_culprit, .. } => { let _: &u64 = line; let _: &api::history::Record = record; let _: &bool = is_culprit; }
    } }
    fn _traits() where api::report::Evidence: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = { use api::report::Report as _; };
const _: () = {
    use api::report::Rule as _;
    fn _shape(a: &api::report::Rule) { match a {
        api::report::Rule::PhantomRead {} => {}
        api::report::Rule::EarlyRead {} => {}
        api::report::Rule::RefusedSeen {} => {}
        api::report::Rule::StaleRead {} => {}
        api::report::Rule::RevisionOrder {} => {}
        api::report::Rule::RevisionMismatch {} => {}
        api::report::Rule::NotLinearizable {} => {}
        api::report::Rule::DuplicatedWrite {} => {}
        api::report::Rule::LostWrite {} => {}
        api::report::Rule::EventOrder {} => {}
        api::report::Rule::EventDisagreement {} => {}
        api::report::Rule::PhantomEvent {} => {}
        api::report::Rule::MissedEvent {} => {}
        _ => {}
    } }
    fn _traits() where api::report::Rule: Clone + Copy + Eq + Ord + PartialEq + PartialOrd + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::hash::Hash + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = {
    use api::report::Violation as _;
    fn _shape(a: &api::report::Violation) { match a {
        api::report::Violation { rule, key, detail, evidence, .. } => { let _: &api::report::Rule = rule; let _: &String = key; let _: &String = detail; let _: &Vec<api::report::Evidence> = evidence; }
    } }
    fn _traits() where api::report::Violation: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
const _: () = { use api::report::check as _; };
const _: () = {
    use api::report::check_within as _;
    fn _1(a: &api::History, b: api::linear::Budget) { let _: api::Report = api::report::check_within(a, b); }
};
#[cfg(feature = "testing")]
const _: () = { use api::run as _; };
#[cfg(feature = "testing")]
const _: () = {
    use api::run::Ran as _;
    fn _shape(a: &api::run::Ran) { match a {
        api::run::Ran { violation, coverage, digest, simulated, asked, unknown, most_in_flight, history } => { let _: &Option<api::observe::Violation> = violation; let _: &api::coverage::Coverage = coverage; let _: &u128 = digest; let _: &std::time::Duration = simulated; let _: &u64 = asked; let _: &u64 = unknown; let _: &usize = most_in_flight; let _: &Option<api::History> = history; }
    } }
    fn _traits() where api::run::Ran: Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = { use api::run::Tell as _; };
#[cfg(feature = "testing")]
const _: () = {
    use api::run::Wanted as _;
    fn _shape<'w>(a: &api::run::Wanted<'w>) { match a {
        api::run::Wanted { notes, history } => { let _: &Option<api::run::Tell<'w>> = notes; let _: &bool = history; }
    } }
};
#[cfg(feature = "testing")]
const _: () = {
    use api::run::run as _;
    fn _1(a: &api::plan::Plan, b: api::run::Wanted<'_>) { let _: api::run::Ran = api::run::run(a, b); }
};
#[cfg(feature = "testing")]
const _: () = {
    use api::run::run_watched as _;
    fn _1<'w>(a: &api::plan::Plan, b: Vec<&'w mut dyn api::observe::Checker>, c: api::run::Wanted<'w>) { let _: api::run::Ran = api::run::run_watched(a, b, c); }
};
#[cfg(feature = "testing")]
const _: () = {
    use api::run::run_without as _;
    fn _1(a: &api::plan::Plan, b: api::run::Wanted<'_>, c: &[&str]) { let _: api::run::Ran = api::run::run_without(a, b, c); }
};
#[cfg(feature = "testing")]
const _: () = { use api::shrink as _; };
#[cfg(feature = "testing")]
const _: () = {
    use api::shrink::Shrunk as _;
    fn _shape(a: &api::shrink::Shrunk) { match a {
        api::shrink::Shrunk { plan, violation, tried } => { let _: &api::plan::Plan = plan; let _: &api::observe::Violation = violation; let _: &u64 = tried; }
    } }
    fn _traits() where api::shrink::Shrunk: Clone + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::shrink::shrink as _;
    fn _1(a: &api::plan::Plan, b: &[&str], c: &mut dyn FnMut(u64) -> bool) { let _: Option<api::shrink::Shrunk> = api::shrink::shrink(a, b, c); }
};
#[cfg(feature = "testing")]
const _: () = {
    use api::shrink::shrink_by as _;
    fn _1(a: &api::plan::Plan, b: &mut dyn FnMut(&api::plan::Plan) -> api::run::Ran, c: &mut dyn FnMut(u64) -> bool) { let _: Option<api::shrink::Shrunk> = api::shrink::shrink_by(a, b, c); }
};
#[cfg(feature = "conformance")]
const _: () = { use api::socket_tests as _; };
#[cfg(feature = "proptest")]
const _: () = { use api::strategies as _; };
#[cfg(feature = "proptest")]
const _: () = {
    use api::strategies::Deeds as _;
    fn _traits() where api::strategies::Deeds: Clone + Send + Sync + Unpin + proptest::strategy::Strategy + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "proptest")]
const _: () = {
    use api::strategies::DeedsTree as _;
    fn _traits() where api::strategies::DeedsTree: Clone + Send + Sync + Unpin + proptest::strategy::ValueTree + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "proptest")]
const _: () = {
    use api::strategies::PlanTree as _;
    fn _traits() where api::strategies::PlanTree: Clone + Send + Sync + Unpin + proptest::strategy::ValueTree + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "proptest")]
const _: () = {
    use api::strategies::Plans as _;
    fn _traits() where api::strategies::Plans: Clone + Default + Send + Sync + Unpin + proptest::strategy::Strategy + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "proptest")]
const _: () = {
    use api::strategies::deeds as _;
    fn _1(a: &api::plan::Setting) { let _: api::strategies::Deeds = api::strategies::deeds(a); }
};
#[cfg(feature = "proptest")]
const _: () = {
    use api::strategies::plans as _;
    fn _1() { let _: api::strategies::Plans = api::strategies::plans(); }
};
#[cfg(feature = "proptest")]
const _: () = {
    use api::strategies::plans_with as _;
    fn _1(a: api::draw::Wishes) { let _: api::strategies::Plans = api::strategies::plans_with(a); }
};
#[cfg(feature = "testing")]
const _: () = {
    use api::test as _;
    fn _1<F: Future<Output = ()> + 'static>(a: u64, b: impl Fn(api::testing::Cluster) -> F) { let _: () = api::test::<F>(a, b); }
};
#[cfg(feature = "testing")]
const _: () = { use api::testing as _; };
#[cfg(feature = "testing")]
const _: () = {
    use api::testing::Cluster as _;
    fn _1(a: &api::testing::Cluster) { let _: api::testing::Cluster = <api::testing::Cluster>::supervised(a); }
    fn _2<N: From<diskeyval_core::host::Handle>, F: Future<Output = ()> + 'static>(a: &api::testing::Cluster, b: impl Fn(N) -> F + 'static) { let _: () = <api::testing::Cluster>::on_each_node::<N, F>(a, b); }
    fn _3<N: From<diskeyval_core::host::Handle>, F: Future<Output = ()> + 'static, G: Future<Output = ()> + 'static>(a: &api::testing::Cluster, b: impl Fn(N) -> F + 'static, c: impl Fn(N) -> G + 'static) { let _: () = <api::testing::Cluster>::roll_out::<N, F, G>(a, b, c); }
    async fn _4<T>(a: &api::testing::Cluster, b: impl Future<Output = T>) { let _: Option<T> = <api::testing::Cluster>::request::<T>(a, b).await; }
    fn _5<C: From<diskeyval_core::host::Handle>, F: Future<Output = ()> + 'static>(a: &api::testing::Cluster, b: impl Fn(C) -> F + 'static) { let _: () = <api::testing::Cluster>::on_new_client::<C, F>(a, b); }
    fn _6<C: From<diskeyval_core::host::Handle>, F: Future<Output = ()> + 'static, G: Future<Output = ()> + 'static>(a: &api::testing::Cluster, b: impl IntoIterator<Item = diskeyval_core::ClientAccess>, c: usize, d: impl Fn(C) -> F + 'static, e: impl Fn(C) -> G + 'static) { let _: () = <api::testing::Cluster>::roll_out_clients::<C, F, G>(a, b, c, d, e); }
    async fn _7<N: From<diskeyval_core::host::Handle>, F: Future<Output: 'static> + 'static>(a: &api::testing::Cluster, b: impl FnOnce(N) -> F + 'static) { let _: Option<F::Output> = <api::testing::Cluster>::on_leader::<N, F>(a, b).await; }
    fn _8<T: 'static>(a: &api::testing::Cluster, b: impl Future<Output = T> + 'static) { let _: api::testing::JoinHandle<T> = <api::testing::Cluster>::spawn::<T>(a, b); }
    async fn _9(a: &api::testing::Cluster) { let _: () = <api::testing::Cluster>::recovered(a).await; }
    fn _10(a: &api::testing::Cluster) { let _: std::time::Duration = <api::testing::Cluster>::now(a); }
    async fn _11(a: &api::testing::Cluster, b: std::time::Duration) { let _: () = <api::testing::Cluster>::sleep(a, b).await; }
    fn _12(a: &api::testing::Cluster) { let _: api::History = <api::testing::Cluster>::history(a); }
    fn _traits() where api::testing::Cluster: Clone + Unpin {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::testing::JoinHandle as _;
    fn _1<T>(a: &api::testing::JoinHandle<T>) { let _: bool = <api::testing::JoinHandle<T>>::is_finished(a); }
};
#[cfg(feature = "testing")]
const _: () = {
    use api::testing::Test as _;
    fn _1<F: Future<Output = ()> + 'static>(a: impl FnOnce(api::testing::Cluster) -> F) { let _: api::testing::Test = <api::testing::Test>::new::<F>(a); }
    fn _traits() where api::testing::Test: Unpin + api::program::Program {}
};
#[cfg(feature = "testing")]
const _: () = {
    use api::testing::has_crashed as _;
    fn _1() { let _: bool = api::testing::has_crashed(); }
};
#[cfg(feature = "testing")]
const _: () = { use api::testing::test as _; };
#[cfg(feature = "conformance")]
const _: () = { use api::tests_of as _; };
#[cfg(feature = "timeline")]
const _: () = { use api::timeline as _; };
#[cfg(feature = "timeline")]
const _: () = {
    use api::timeline::Cause as _;
    fn _shape(a: &api::timeline::Cause) { match a {
        api::timeline::Cause::Killed {} => {}
        api::timeline::Cause::Stopped {} => {}
        api::timeline::Cause::Halted { 0: _0 } => { let _: &String = _0; }
        api::timeline::Cause::Paused {} => {}
        api::timeline::Cause::Busy {} => {}
        api::timeline::Cause::SlowDisk { 0: _0 } => { let _: &std::time::Duration = _0; }
        api::timeline::Cause::Cut {} => {}
        api::timeline::Cause::Unheard {} => {}
        api::timeline::Cause::Deaf {} => {}
        _ => {}
    } }
    fn _2(a: &api::timeline::Cause) { let _: bool = <api::timeline::Cause>::is_down(a); }
    fn _3(a: &api::timeline::Cause) { let _: bool = <api::timeline::Cause>::is_of_network(a); }
    fn _traits() where api::timeline::Cause: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "timeline")]
const _: () = {
    use api::timeline::Election as _;
    fn _shape(a: &api::timeline::Election) { match a {
        api::timeline::Election { at, term, leader, is_handed_over, after, .. } => { let _: &std::time::Duration = at; let _: &diskeyval_core::Term = term; let _: &diskeyval_core::NodeId = leader; let _: &bool = is_handed_over; let _: &Option<usize> = after; }
    } }
    fn _traits() where api::timeline::Election: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "timeline")]
const _: () = {
    use api::timeline::Incident as _;
    fn _shape(a: &api::timeline::Incident) { match a {
        api::timeline::Incident { from, to, cause, nodes, lag, .. } => { let _: &std::time::Duration = from; let _: &std::time::Duration = to; let _: &api::timeline::Cause = cause; let _: &Vec<diskeyval_core::NodeId> = nodes; let _: &u64 = lag; }
    } }
    fn _2(a: &api::timeline::Incident) { let _: std::time::Duration = <api::timeline::Incident>::lasted(a); }
    fn _3(a: &api::timeline::Incident) { let _: String = <api::timeline::Incident>::headline(a); }
    fn _traits() where api::timeline::Incident: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "timeline")]
const _: () = {
    use api::timeline::Slow as _;
    fn _shape(a: &api::timeline::Slow) { match a {
        api::timeline::Slow { at, node, requests, during, .. } => { let _: &std::time::Duration = at; let _: &diskeyval_core::NodeId = node; let _: &diskeyval_core::record::Requests = requests; let _: &Option<usize> = during; }
    } }
    fn _traits() where api::timeline::Slow: Clone + Eq + PartialEq + Send + Sync + Unpin + std::fmt::Debug + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
#[cfg(feature = "timeline")]
const _: () = {
    use api::timeline::Timeline as _;
    fn _1(a: &api::timeline::Timeline, b: Option<std::time::Duration>) { let _: String = <api::timeline::Timeline>::page(a, b); }
    fn _2(a: Vec<diskeyval_core::record::FlightRecording>) { let _: api::timeline::Timeline = <api::timeline::Timeline>::of(a); }
    fn _3(a: &api::timeline::Timeline) { let _: &[api::timeline::Incident] = <api::timeline::Timeline>::incidents(a); }
    fn _4(a: &api::timeline::Timeline) { let _: &[api::timeline::Election] = <api::timeline::Timeline>::elections(a); }
    fn _5(a: &api::timeline::Timeline) { let _: &[api::timeline::Slow] = <api::timeline::Timeline>::slowest(a); }
    fn _6(a: &api::timeline::Timeline) { let _: std::time::Duration = <api::timeline::Timeline>::length(a); }
    fn _7(a: &api::timeline::Timeline) { let _: std::time::Duration = <api::timeline::Timeline>::start(a); }
    fn _8(a: &api::timeline::Timeline, b: std::time::Duration) { let _: String = <api::timeline::Timeline>::describe(a, b); }
    fn _9(a: &api::timeline::Timeline, b: std::time::Duration) { let _: diskeyval_core::Explanation = <api::timeline::Timeline>::explain(a, b); }
    fn _traits() where api::timeline::Timeline: Send + Sync + Unpin + std::fmt::Debug + std::fmt::Display + std::panic::RefUnwindSafe + std::panic::UnwindSafe {}
};
