//! The cost of locks, their order, and how their holders learn of a loss.

use std::assert_matches;
use std::collections::VecDeque;

use bytes::Bytes;
use diskeyval_proto::internal::{OpExt, parse_queue_key};
use diskeyval_proto::{Batch, Damage, Error, Expiry, FileName, LeaseId, Op, Read, Refusal};

use super::*;
use crate::api::lock_queue::{LockPlace, QueuePosition};

const TTL: Duration = Duration::from_secs(3600);

/// More keys than have a request of their own.
const MANY: usize = 300;

type Waiter = Output<Result<Lock, Error>>;

fn queue_up(world: &mut World, handle: &Handle, name: &str) -> Waiter {
    let (handle, name) = (handle.clone(), name.to_string());
    world.spawn(async move { handle.lock(name, TTL).await })
}

fn take(world: &mut World, handle: &Handle, name: &str) -> Lock {
    let waiter = queue_up(world, handle, name);
    world.settle();
    waiter.take().expect("the lock is free").expect("no error")
}

fn key_of(name: &str, lock: &Lock) -> Bytes {
    LockPlace::new(name.as_bytes(), lock.lease().id()).key().clone()
}

fn lease_in(key: &[u8]) -> LeaseId {
    parse_queue_key(key).and_then(|(_, lease)| lease).expect("the key of a lock")
}

/// Returns the write of `unlock --force`. The holder would not renew its lease during a test, so it
/// can only learn of the loss by its key.
fn forced_release(key: Bytes) -> Batch {
    [Op::revoke(lease_in(&key)), Op::delete(key)].into()
}

/// Returns the only write that changes a key in a queue and leaves its lease.
fn second_entry(key: Bytes) -> Batch {
    Op::set(key.clone(), "other").expires(lease_in(&key)).into()
}

/// Returns the cost of 20 handovers, after each of which the former holder queues again. The
/// waiters have entered all at once.
fn cost_of_handovers(waiters: usize, processes: usize) -> Cost {
    let mut world = World::new(|_| ());
    let handles: Vec<Handle> = (0..processes).map(|_| world.process()).collect();
    let handles = handles.iter().cycle().take(waiters + 1);
    let mut queue: VecDeque<_> =
        handles.map(|handle| (handle, queue_up(&mut world, handle, "l"))).collect();
    world.settle();
    world.cost = Cost::default();
    (0..30).for_each(|_| world.advance(Duration::from_secs(1)));
    assert_eq!(world.cost.requests, 0, "waiting takes no requests");
    world.cost = Cost::default();
    for _ in 0..20 {
        let (handle, first) = queue.pop_front().expect("a holder");
        let lock = first.take().expect("the first one has the lock").expect("no error");
        assert!(queue.iter().all(|(_, waiter)| waiter.borrow().is_none()), "the others wait");
        world.run(lock.unlock()).expect("it was held");
        queue.push_back((handle, queue_up(&mut world, handle, "l")));
        world.settle();
    }
    world.cost
}

#[test]
fn a_handover_costs_the_same_with_700_waiters_as_with_20() {
    // Enough to fill the first range that a waiter reads.
    let few = cost_of_handovers(20, 21);
    for many in [cost_of_handovers(700, 701), cost_of_handovers(700, 1)] {
        let pairs = [(many.requests, few.requests), (many.keys, few.keys), (many.polls, few.polls)];
        assert!(pairs.iter().all(|(many, few)| *many <= few + few / 4), "{many:?} and {few:?}");
    }
}

#[test]
fn a_free_lock_takes_three_requests_with_its_release() {
    let mut world = World::new(|_| ());
    let handle = world.process_as(false);
    let lock = take(&mut world, &handle, "l");
    assert_eq!(world.cost.requests, 2, "the entry, and the watch of its key");
    world.run(lock.unlock()).expect("it was held");
    assert_eq!((world.cost.requests, world.open.len()), (3, 0));
    assert_eq!(world.run_alone(handle.len()), Ok(0));
}

#[test]
fn a_free_lock_goes_to_one_of_those_that_enter_in_the_same_turn() {
    let mut world = World::new(|_| ());
    let handle = world.process_as(false);
    let [first, second] = [(); 2].map(|()| queue_up(&mut world, &handle, "l"));
    world.settle();
    assert!(second.borrow().is_none());
    drop(first.take().expect("its turn").expect("no error"));
    world.settle();
    assert!(second.take().is_some_and(|lock| lock.is_ok()));
}

#[test]
fn a_free_lock_is_not_taken_with_a_lease_that_has_run_out_since_the_answer() {
    let mut world = World::new(|_| ());
    let (handle, other) = (world.process_as(false), world.process_as(false));
    let paused = queue_up(&mut world, &handle, "l");
    world.poll();
    world.turn();
    // Neither the task nor its node runs meanwhile.
    world.time.store((world.now() + TTL).as_nanos(), Ordering::Relaxed);
    world.poll();
    assert!(paused.borrow().is_none());
    world.settle();
    assert!(paused.take().expect("it has queued again").is_ok_and(|lock| !lock.lease().is_lost()));
    world.settle();
    assert_eq!(world.run_alone(other.len()), Ok(0));
}

#[test]
fn a_release_that_is_refused_before_it_reaches_the_node_still_ends_the_lease() {
    let mut world = World::new(|_| ());
    let handle = world.process_as(false);
    let lock = take(&mut world, &handle, "l");
    let unlocked = world.spawn(lock.unlock());
    world.poll();
    let (_, _, promise) = handle.shared.take_requests().pop().expect("the release");
    promise.answer(Err(Refusal::Overloaded { limit: "maxWrites" }.into()));
    world.settle();
    assert!(unlocked.take().is_some_and(|result| result.is_err()));
    assert_eq!(world.run_alone(handle.len()), Ok(0));
}

#[test]
fn a_client_searches_a_queue_without_predecessors_in_one_trip() {
    let mut world = World::new(|_| ());
    let client = world.process();
    // Leaves room for other leases below the first range of the search.
    (0..40).for_each(|_| _ = world.run_alone(client.set("k", "v")));
    // A later entry in the same turn keeps the node from telling the first that it is alone, as a
    // client is never told.
    let [first, _second] = [(); 2].map(|()| queue_up(&mut world, &client, "l"));
    for _write_and_search in 0..2 {
        world.poll();
        world.turn();
    }
    world.poll();
    assert!(first.take().is_some_and(|lock| lock.is_ok()));
}

/// A process in a queue.
#[allow(clippy::large_enum_variant, reason = "a test has few")]
enum Queued {
    /// It was granted its lease earlier, enters by a second write, and looks at the whole queue.
    Earlier(Lease, LockPlace),
    Present(Waiter),
}

#[test]
fn processes_get_a_lock_in_the_order_of_their_entries_and_not_of_their_leases() {
    let mut world = World::new(|_| ());
    let (earlier, present) = (world.process(), world.process());
    let mut early: Vec<Lease> =
        (0..40).map(|_| world.run_alone(earlier.lease(TTL)).expect("granted")).collect();
    let enter = |world: &mut World, lease: Lease| {
        let place = LockPlace::new(b"l", lease.id());
        _ = world.run_alone(earlier.batch(place.enter(earlier.id(), false))).expect("entered");
        Queued::Earlier(lease, place)
    };
    let mut queue = VecDeque::new();
    for round in 0..20 {
        // This one has its lease. Before it enters, or after it, come one with a later lease, and
        // two with much earlier ones.
        let waiter = queue_up(&mut world, &present, "l");
        world.poll();
        world.turn();
        let late = world.run_alone(earlier.lease(TTL)).expect("granted");
        let mut overtaking = [late, early.remove(0), early.pop().expect("enough")];
        overtaking.rotate_left(round % 3);
        let place = queue.len();
        queue.extend(overtaking.map(|lease| enter(&mut world, lease)));
        queue.insert(place, Queued::Present(waiter));
        world.settle();
    }
    while !queue.is_empty() {
        world.settle();
        let view = world.run_alone(earlier.view_so_far()).expect("read");
        let holds = |queued: &Queued| match queued {
            Queued::Earlier(_, place) => matches!(place.look(&view), Ok(QueuePosition::Holds(_))),
            Queued::Present(waiter) => waiter.borrow().as_ref().is_some_and(Result::is_ok),
        };
        assert!(holds(&queue[0]) && !queue.iter().skip(1).any(holds), "{} are left", queue.len());
        // Some leave before their turn, so that the next one has to find its predecessor again.
        let leaves = (1..queue.len()).find(|place| matches!(queue[*place], Queued::Earlier(..)));
        match queue.remove(leaves.filter(|_| queue.len() % 3 != 0).unwrap_or(0)) {
            Some(Queued::Earlier(lease, _)) => drop(lease),
            Some(Queued::Present(waiter)) => drop(waiter.take()),
            None => {}
        }
    }
}

#[test]
fn a_lock_is_lost_with_any_change_of_its_key() {
    let changes = [forced_release, second_entry];
    for other_locks in [0, MANY] {
        let mut world = World::new(|_| ());
        let (holder, other) = (world.process(), world.process());
        let kept: Vec<Lock> =
            (0..other_locks).map(|n| take(&mut world, &holder, &format!("{n}"))).collect();
        assert!(world.open.len() < MANY, "the locks share requests");
        for change in changes {
            let tried = world
                .run_alone(holder.try_lock("tried", TTL))
                .expect("no error")
                .expect("it is free");
            for (name, lock) in [("tried", tried), ("l", take(&mut world, &holder, "l"))] {
                let key = key_of(name, &lock);
                let (lease, _) = lock.into_parts();
                let watching = world.spawn(async move { (lease.wait_lost(TTL).await, lease) });
                world.settle();
                _ = world.run(other.batch(change(key))).expect("written");
                let (is_lost, lease) = watching.take().expect("the holder was woken");
                assert!(is_lost && lease.is_lost() && lease.remaining().is_zero());
                let next = world.run_alone(other.try_lock(name, TTL)).expect("no error");
                assert!(next.is_some(), "the key blocks nobody");
                assert_eq!(world.run(lease.revoke()), Err(Refusal::LeaseEnded.into()));
                drop(next);
            }
        }
        assert!(!kept.iter().any(|lock| lock.lease().is_lost()));
        drop(kept);
        world.settle();
        assert_eq!(world.open.len(), 0, "no request outlives its lock");
    }
}

#[test]
fn an_ordinary_write_leaves_a_lock_with_its_holder() {
    let mut world = World::new(|_| ());
    let (holder, other) = (world.process(), world.process());
    let lock = take(&mut world, &holder, "l");
    let key = key_of("l", &lock);
    for op in [
        Op::delete(key.clone()),
        Op::set(key.clone(), "other"),
        Op::set(key.clone(), "other").expires(Expiry::Keep),
        Op::expire(key, Expiry::Never),
    ] {
        assert_matches!(world.run(other.batch(op)), Err(Error::Refused(Refusal::BadBatch { .. })));
    }
    assert_eq!(world.run(lock.unlock()), Ok(()));
}

#[test]
fn a_refused_transaction_does_not_fail_the_others_of_its_chain() {
    let mut world = World::new(|_| ());
    let handle = world.process_as(false);
    let counted = ["a", "lock/1/l/1", "b", "lock/1/l/2", "c"].map(|key| {
        let handle = handle.clone();
        world.spawn(async move {
            let count = |tx: &mut Transaction| {
                let before = tx.get("count")?.unwrap_or_default();
                tx.set("count", [&before[..], b"+"].concat());
                tx.set(key, "v");
                Ok::<_, Error>(())
            };
            handle.transaction(count).await
        })
    });
    (0..10).for_each(|_| world.advance(Duration::from_millis(100)));
    let is_refused = |result: Result<(), Error>| match result {
        Err(Error::Refused(Refusal::BadBatch { .. })) => true,
        result => result.map(|()| false).expect("committed"),
    };
    let refused = counted.map(|output| is_refused(output.take().expect("it has ended")));
    assert_eq!(refused, [false, true, false, true, false]);
    assert_eq!(world.run_alone(handle.get("count")), Ok(Some("+++".into())));
}

#[test]
fn a_deletion_is_noticed_if_the_history_has_lost_it() {
    for other_locks in [0, MANY] {
        let mut world = World::new(|limits| limits.history_bytes = 1000);
        let (holder, other) = (world.process(), world.process());
        let kept: Vec<Lock> =
            (0..other_locks).map(|n| take(&mut world, &holder, &format!("{n}"))).collect();
        let lock = take(&mut world, &holder, "l");
        drop((
            other.batch(forced_release(key_of("l", &lock))),
            other.set("large", [0; 2000].to_vec()),
        ));
        world.settle();
        assert!(lock.lease().is_lost() && !kept.iter().any(|lock| lock.lease().is_lost()));
    }
}

#[test]
fn a_deletion_is_noticed_that_comes_before_the_watch() {
    for other_locks in [0, MANY] {
        let mut world = World::new(|_| ());
        let (holder, other) = (world.process(), world.process());
        let _kept: Vec<Lock> =
            (0..other_locks).map(|n| take(&mut world, &holder, &format!("{n}"))).collect();
        let taking = world.spawn(async move { holder.try_lock("l", TTL).await });
        world.poll();
        world.turn();
        let queue =
            world.run_alone(other.scan(KeyRange::prefix("lock/1/l/"), Read::Local)).expect("read");
        _ = world
            .run_alone(other.batch(forced_release(queue.pairs[0].0.clone())))
            .expect("written");
        world.settle();
        let lock =
            taking.take().expect("it does not wait").expect("no error").expect("it was free");
        assert!(lock.lease().is_lost());
    }
}

#[test]
fn a_release_reports_a_change_that_no_watch_has_seen() {
    let mut world = World::new(|limits| limits.max_reads = 1);
    let (holder, other) = (world.process(), world.process());
    let _with_the_only_watch = take(&mut world, &holder, "first");
    let lock = take(&mut world, &holder, "l");
    _ = world.run(other.batch(second_entry(key_of("l", &lock)))).expect("written");
    assert!(!lock.lease().is_lost(), "the next request is postponed");
    assert_eq!(world.run(lock.unlock()), Err(Refusal::LeaseEnded.into()));
}

#[test]
fn a_waiter_whose_key_is_deleted_queues_again() {
    let mut world = World::new(|_| ());
    let handle = world.process();
    let first = take(&mut world, &handle, "l");
    let [second, third] = [(); 2].map(|()| queue_up(&mut world, &handle, "l"));
    world.settle();
    let queue = world.run_alone(handle.scan(KeyRange::all(), Read::Local)).expect("read");
    _ = world.run(handle.batch(forced_release(queue.pairs[1].0.clone()))).expect("written");
    assert_eq!(world.run_alone(handle.len()), Ok(3));
    assert!(second.borrow().is_none() && third.borrow().is_none());
    world.run(first.unlock()).expect("it was held");
    assert!(second.borrow().is_none());
    world.run(third.take().expect("its turn").expect("no error").unlock()).expect("it was held");
    assert!(second.take().is_some_and(|lock| lock.is_ok()));
}

#[test]
fn callers_that_give_up_leave_one_request_for_a_while() {
    let mut world = World::new(|_| ());
    let (holder, other) = (world.process(), world.process());
    let _lock = take(&mut world, &holder, "l");
    for _ in 0..100 {
        queue_up(&mut world, &other, "l");
        world.settle();
        world.tasks.clear();
        world.settle();
    }
    assert_eq!((world.open.len(), world.run_alone(other.len())), (2, Ok(1)));
    world.advance(Duration::from_secs(61));
    assert_eq!(world.open.len(), 1, "only the holder watches");
    assert_eq!(Arc::strong_count(&other.shared), 2, "only the test and its world have the link");
}

#[test]
fn a_campaign_ends_after_an_error_that_cannot_pass() {
    let mut world = World::new(|_| ());
    let handle = world.process();
    let long_name = "l".repeat(Limits::default().max_key);
    for (name, ttl) in [("l", Duration::from_millis(5)), (&long_name, TTL)] {
        let mut campaign = handle.campaign(name, ttl);
        assert_matches!(world.run_alone(campaign.next()), Some(Err(Error::Refused(_))));
        assert_matches!(world.run_alone(campaign.next()), None);
    }
}

#[test]
fn a_campaign_pauses_and_goes_on_after_an_error_that_can_pass() {
    let damage = Damage { file: FileName::Superblock, at: 0, what: String::new() };
    for refusal in [None, Some(Refusal::LeaseFull), Some(Refusal::Damaged(damage))] {
        let mut world = World::new(|limits| limits.state_bytes = Some(16 << 10));
        let (handle, other) = (world.process(), world.process());
        // Without a refusal of the test, other locks use up the quota.
        let names = (0..).take_while(|_| refusal.is_none()).map(|number| format!("{number}"));
        let locks: Vec<Lock> =
            names.map_while(|name| world.run_alone(other.lock(name, TTL)).ok()).collect();
        let mut campaign = handle.campaign("a name that needs more room", TTL);
        let first = world.spawn(async move { (campaign.next().await, campaign) });
        let mut attempts = 0;
        while first.borrow().is_none() {
            world.poll();
            if let Some(refusal) = &refusal {
                for (request, _, promise) in handle.shared.take_requests() {
                    promise.answer(Ok(request.refused(refusal.clone().into())));
                }
            }
            attempts += 1;
            assert!(attempts < 1000, "the error is reported");
            world.time.fetch_add(10_000_000, Ordering::Relaxed);
            world.tasks.iter().for_each(|task| task.is_woken.clone().wake());
            world.turn();
        }
        assert!(world.now() >= Instant::ZERO + BUDGET, "it does not spin");
        let (error, mut campaign) = first.take().expect("it has ended");
        match (error, refusal) {
            (Some(Err(Error::Refused(why))), Some(refusal)) => assert_eq!(why, refusal),
            (error, _) => {
                assert_matches!(error, Some(Err(Error::Refused(Refusal::OutOfMemory { .. }))));
            }
        }
        drop(locks);
        world.settle();
        assert_matches!(world.run(async move { campaign.next().await }), Some(Ok(_)));
    }
}
