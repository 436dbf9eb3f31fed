//! Loads backups into a cluster that is only a function, with a simulated clock.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll, Waker};

use diskeyval_proto::internal::fixtures::{DATE, applied, expiring_backup, operations, view_after};
use diskeyval_proto::internal::{Action, BackupExt, OpExt};
use diskeyval_proto::testkit::id;
use diskeyval_proto::{Answer, Expiry, Limits, Op, OpResult, Outcome, Request};

use super::*;
use crate::api::handle::{Link, NodeInfo, Runtime, Sleep};
use crate::clock::TimeSource;

const SECOND: Duration = Duration::from_secs(1);
const OVERLOADED: Error = Error::Refused(Refusal::Overloaded { limit: "maxWrites" });

/// A pause advances the clock, and ends at once.
struct Simulated(Arc<AtomicU64>);

impl Runtime for Simulated {
    fn sleep(&self, span: Duration) -> Sleep {
        self.0.fetch_add(u64::try_from(span.as_nanos()).expect("a short pause"), Ordering::Relaxed);
        Box::pin(async {})
    }

    fn clock(&self) -> TimeSource {
        TimeSource::Simulated(self.0.clone())
    }
}

/// What the cluster sees of a write.
struct Seen {
    /// How many writes of its round came before it.
    place: usize,
    now: Duration,
}

/// Returns the result of a load, and the keys that were written with the whole seconds of their times to live.
fn load(
    view: View,
    mut refuses: impl FnMut(Seen) -> Option<Error>,
) -> (Result<usize, Error>, BTreeMap<Bytes, Option<u64>>) {
    let clock = Arc::new(AtomicU64::new(0));
    let link =
        Link::new(NodeInfo::client(id("loader")), &Limits::default(), None, Simulated(clock.clone()), || ());
    let handle = Handle::new(Arc::new(link), 2 * SECOND);
    let (mut loading, mut keys) = (pin!(write_keys(&handle, view)), BTreeMap::new());
    loop {
        if let Poll::Ready(result) = loading.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
            return (result, keys);
        }
        for (place, (request, _, promise)) in handle.link().take_requests().into_iter().enumerate() {
            let now = Duration::from_nanos(clock.load(Ordering::Relaxed));
            promise.keep(refuses(Seen { place, now }).map_or_else(|| Ok(write(request, &mut keys)), Err));
        }
    }
}

fn write(request: Request, keys: &mut BTreeMap<Bytes, Option<u64>>) -> Answer {
    match request {
        Request::Write(command) => {
            keys.insert(command.key().clone(), None);
            Answer::Written(Ok(Outcome::Set { revision: 1 }))
        }
        Request::Batch(batch) => {
            let (key, action, _) = operations(batch).remove(0).into_parts();
            let Action::Set(_, Expiry::After(ttl)) = action else { panic!("{action:?}") };
            keys.insert(key, Some(ttl.as_secs()));
            Answer::Batched(Ok(applied(1, vec![OpResult::Set])))
        }
        other => panic!("{other:?}"),
    }
}

fn plain(count: usize, size: usize) -> View {
    let value = Bytes::from(vec![0; size]);
    view_after((0..count).map(|key| Op::set(format!("k{key}"), value.clone()).into()))
}

fn lives<const N: usize>(
    keys: [(&'static str, Option<u64>); N],
) -> (Result<usize, Error>, BTreeMap<Bytes, Option<u64>>) {
    (Ok(N), keys.map(|(key, left)| (key.into(), left)).into())
}

#[test]
fn keys_keep_what_is_left_of_their_time_and_those_of_leases_are_left_out() {
    let loaded = |date, seconds| load(expiring_backup(date).view_at(DATE + seconds * SECOND), |_| None);
    assert_eq!(loaded(Some(DATE), 4), lives([("10 s", Some(6)), ("100 s", Some(96)), ("stays", None)]));
    assert_eq!(loaded(Some(DATE), 10), lives([("100 s", Some(90)), ("stays", None)]));
    for date in [None, Some(DATE + 60 * SECOND)] {
        assert_eq!(loaded(date, 20), lives([("10 s", Some(10)), ("100 s", Some(100)), ("stays", None)]));
    }
}

#[test]
fn the_longest_time_to_live_is_loaded() {
    let view = view_after([Op::set("k", "v").expires(TTLS[1]).into()]);
    assert_eq!(load(view, |_| None), lives([("k", Some(TTLS[1].as_secs()))]));
}

#[test]
fn the_time_of_the_load_counts() {
    let loaded = load(expiring_backup(None).view(), |write| (write.now < 20 * SECOND).then_some(OVERLOADED));
    assert_eq!(loaded, lives([("100 s", Some(80)), ("stays", None)]));
}

#[test]
fn a_round_is_bounded_by_count_and_by_bytes() {
    for (count, size, most) in [(1500, 1, MAX_WRITES), (5, 1 << 20, 2), (2, 3 << 20, 1)] {
        let mut largest = 0;
        let (result, _) = load(plain(count, size), |write| {
            largest = largest.max(write.place + 1);
            None
        });
        assert_eq!((result, largest), (Ok(count), most));
    }
}

#[test]
fn a_cluster_that_takes_few_writes_at_once_gets_all_keys() {
    for error in [OVERLOADED, Error::Unknown(Doubt::Deadline { why: "slow".into() })] {
        let mut writes = 0;
        let (result, keys) = load(plain(300, 1), |write| {
            writes += 1;
            (write.place >= 7).then(|| error.clone())
        });
        assert_eq!((result, keys.len()), (Ok(300), 300));
        assert!(writes < 700, "{writes} writes: the rounds do not become smaller");
    }
}

#[test]
fn other_refusals_and_lasting_overload_end_the_load() {
    let quorum = Refusal::NoQuorum { why: "no leader is known".into() };
    let by_node = Refusal::ByNode { why: "no room".into(), is_temporary: true };
    for (error, ends_at) in [
        (Refusal::DiskFull.into(), Duration::ZERO),
        (by_node.into(), Duration::ZERO),
        (quorum.into(), RETRY_PAUSE),
        (OVERLOADED, OVERLOAD_TIMEOUT),
    ] {
        let mut last = Duration::MAX;
        let (result, _) = load(plain(3, 1), |write| {
            last = write.now;
            Some(Error::clone(&error))
        });
        assert_eq!((result, last), (Err(error), ends_at));
    }
}
