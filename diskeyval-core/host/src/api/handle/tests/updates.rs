//! Updates and transactions that wait for one key.

use diskeyval_proto::{Error, Refusal};

use super::*;

fn number(found: Option<&[u8]>) -> usize {
    found.map_or_default(|found| String::from_utf8_lossy(found).trim().parse().expect("a number"))
}

/// Begins an update that adds 1, and returns the sum. `pad` gives the length of the value, or
/// refuses.
fn count(
    world: &mut World,
    handle: &Handle,
    pad: fn(usize) -> Result<usize, Error>,
) -> Output<Result<usize, Error>> {
    let handle = handle.clone();
    let change = move |found: Option<&[u8]>| {
        let next = number(found) + 1;
        Ok((format!("{next}{}", " ".repeat(pad(next)?)), next))
    };
    world.spawn(async move { handle.try_update("n", change).await })
}

/// Runs updates to their end. Returns their results, the turns of the engine that have added
/// entries, and the entries.
fn finish(
    world: &mut World,
    updates: Vec<Output<Result<usize, Error>>>,
) -> (Vec<Result<usize, Error>>, usize, u64) {
    let applied = |world: &World| world.engine.metrics().commits_applied;
    let (first, mut turns) = (applied(world), 0);
    while updates.iter().any(|update| update.borrow().is_none()) {
        while world.poll() {}
        let before = applied(world);
        if !world.turn() && updates.iter().any(|update| update.borrow().is_none()) {
            // A pause.
            world.time.fetch_add(1_000_000, Ordering::Relaxed);
            world.tasks.iter().for_each(|task| task.is_woken.clone().wake());
        }
        turns += usize::from(applied(world) > before);
    }
    (updates.iter().filter_map(|update| update.take()).collect(), turns, applied(world) - first)
}

fn all_in_order(updates: usize) -> Vec<Result<usize, Error>> {
    (1..=updates).map(Ok).collect()
}

#[test]
fn updates_travel_together_in_chains_of_bounded_length_and_size() {
    let [small, large]: [fn(usize) -> _; 2] = [|_| Ok(0), |_| Ok(100_000)];
    for (updates, pad, chains) in [(64, small, 1), (640, small, 3), (12, large, 4)] {
        let mut world = World::new(|_| ());
        let handle = world.process();
        let begun = (0..updates).map(|_| count(&mut world, &handle, pad)).collect();
        assert_eq!(finish(&mut world, begun), (all_in_order(updates), chains, updates as u64));
    }
}

#[test]
fn a_late_update_sends_nothing_that_the_first_of_its_process_has_outdated() {
    for is_client in [false, true] {
        let mut world = World::new(|_| ());
        let handle = world.process_as(is_client);
        let [late, first] = [(); 2].map(|()| count(&mut world, &handle, |_| Ok(0)));
        while world.poll() {}
        world.turn();
        // Both have read that the key is absent.
        let slow = world.tasks.remove(0);
        assert_eq!(finish(&mut world, vec![first]), (vec![Ok(1)], 1, 1));
        world.tasks.push(slow);
        assert_eq!(finish(&mut world, vec![late]), (vec![Ok(2)], 1, 1));
    }
}

#[test]
fn no_error_comes_from_a_value_that_is_never_stored() {
    let mut world = World::new(|limits| limits.max_value = 100);
    let (handle, other) = (world.process(), world.process());
    let not_two = |next| if next == 2 { Err(Refusal::Stopped.into()) } else { Ok(0) };
    let three_is_large = |next| Ok(if next == 3 { 1000 } else { 0 });
    for (pads, expected) in [
        ([(|_| Ok(0)) as fn(usize) -> _, not_two, |_| Ok(0)], [11, 12, 13]),
        ([|_| Ok(0), |_| Ok(0), three_is_large], [11, 12, 13]),
    ] {
        world.run(other.delete("n")).expect("written");
        let begun = pads.map(|pad| count(&mut world, &handle, pad)).into();
        // All have read that the key is absent. Their chain comes after this write.
        world.poll();
        world.turn();
        world.run_alone(other.set("n", "10")).expect("written");
        let mut results: Vec<usize> =
            finish(&mut world, begun).0.into_iter().map(|it| it.expect("no error")).collect();
        results.sort_unstable();
        assert_eq!(results, expected);
    }
}

#[test]
fn a_dropped_update_holds_up_no_other() {
    for polls in 0..4 {
        let mut world = World::new(|_| ());
        let handle = world.process();
        let mut begun: Vec<_> = (0..3).map(|_| count(&mut world, &handle, |_| Ok(0))).collect();
        world.poll();
        world.turn();
        world.tasks.reverse();
        (0..polls).for_each(|_| _ = world.poll());
        drop((world.tasks.remove(1), begun.remove(1)));
        let results = finish(&mut world, begun).0;
        assert!(results.iter().all(Result::is_ok) && results[0] != results[1], "{results:?}");
        assert_eq!(world.now(), Instant::ZERO);
    }
}

/// Begins a sale with a request id, under a lock. It returns its number, which it also keeps under
/// that id.
fn sell(
    world: &mut World,
    handle: &Handle,
    lock: &Rc<Lock>,
    id: usize,
) -> Output<Result<usize, Error>> {
    let (handle, lock, id) = (handle.clone(), lock.clone(), format!("request/{id}"));
    let body = move |keys: &mut Transaction| {
        lock.check_in(keys)?;
        if let Some(done) = keys.get(&id)? {
            return Ok(number(Some(&done)));
        }
        let next = number(keys.get("n")?.as_deref()) + 1;
        ["n", &id, &format!("order/{next}")]
            .into_iter()
            .for_each(|key| keys.set(key, next.to_string()));
        Ok(next)
    };
    world.spawn(async move { handle.transaction(body).await })
}

fn shop(is_client: bool) -> (World, Handle, Rc<Lock>) {
    let mut world = World::new(|_| ());
    let handle = world.process_as(is_client);
    let lock = world.run_alone(handle.lock("shop", Duration::from_secs(3600))).expect("it is free");
    (world, handle, Rc::new(lock))
}

#[test]
fn sales_with_request_ids_and_a_lock_travel_together() {
    // The first sale of a client has not fetched the ids of the others.
    for (is_client, chains) in [(false, 1), (true, 2)] {
        let (mut world, handle, lock) = shop(is_client);
        let begun = (0..64).map(|id| sell(&mut world, &handle, &lock, id)).collect();
        assert_eq!(finish(&mut world, begun), (all_in_order(64), chains, 64));
    }
}

#[test]
fn updates_and_sales_share_a_chain() {
    let (mut world, handle, lock) = shop(false);
    let both = |id| [count(&mut world, &handle, |_| Ok(0)), sell(&mut world, &handle, &lock, id)];
    let begun = (0..32).flat_map(both).collect();
    assert_eq!(finish(&mut world, begun), (all_in_order(64), 1, 64));
}

#[test]
fn a_repeated_request_gets_only_a_result_that_is_committed() {
    let (mut world, handle, lock) = shop(false);
    let begun = [1, 1, 2, 1].map(|id| sell(&mut world, &handle, &lock, id)).into();
    world.poll();
    world.turn();
    // The first chain fails.
    world.run_alone(handle.set("n", "10")).expect("written");
    assert_eq!(finish(&mut world, begun).0, [11, 11, 12, 11].map(Ok));
}

#[test]
fn no_function_sees_a_chain_that_lacks_an_acknowledged_write() {
    for is_client in [false, true] {
        let (mut world, handle, _lock) = shop(is_client);
        let first = count(&mut world, &handle, |_| Ok(0));
        world.poll();
        world.turn();
        world.poll();
        // Its commit is sent, and its task is slow to notice the result.
        let slow = world.tasks.remove(0);
        world.run_alone(handle.set("n", "10")).expect("written");
        let second =
            count(&mut world, &handle, |next| Ok(next.checked_sub(11).expect("it sees the write")));
        world.settle();
        world.tasks.push(slow);
        assert_eq!(finish(&mut world, vec![first, second]).0, [Ok(1), Ok(11)]);
    }
}

#[test]
fn refusals_do_not_repeat_a_whole_chain_for_each_link() {
    let mut world = World::new(|limits| limits.max_value = 100);
    let handle = world.process();
    let begun = (0..200).map(|_| count(&mut world, &handle, |_| Ok(101))).collect();
    assert!(finish(&mut world, begun).0.iter().all(Result::is_err));
    assert!(world.cost.requests <= 5 * 200, "{:?}", world.cost);
}

/// Begins updates, and takes their tasks away when the first has sent its commit and the others
/// have queued, or all have sent theirs.
fn stall(
    world: &mut World,
    handle: &Handle,
    updates: usize,
) -> (Vec<Output<Result<usize, Error>>>, Vec<Task>) {
    let begun = (0..updates).map(|_| count(world, handle, |_| Ok(0))).collect();
    world.poll();
    world.turn();
    world.poll();
    (begun, std::mem::take(&mut world.tasks))
}

#[test]
fn updates_that_are_not_polled_delay_the_others_once_and_lose_nothing() {
    for (is_client, stalled) in [(false, 1), (true, 1), (false, 4), (true, 4)] {
        let (mut world, handle, lock) = shop(is_client);
        let (first, tasks) = stall(&mut world, &handle, stalled);
        let mut sums = Vec::new();
        for id in 0..4 {
            let update = count(&mut world, &handle, |_| Ok(0));
            sums.extend(finish(&mut world, vec![update]).0);
            let sale = sell(&mut world, &handle, &lock, id);
            sums.extend(finish(&mut world, vec![sale]).0);
        }
        assert!(world.now() < Instant::ZERO + BUDGET / 2, "{:?}", world.now());
        world.tasks.extend(tasks);
        sums.extend(finish(&mut world, first).0);
        sums.sort_by_key(|sum| sum.clone().ok());
        assert_eq!(sums, all_in_order(8 + stalled));
    }
}

#[test]
fn an_overtaken_update_runs_again_if_its_state_is_outdated() {
    let mut world = World::new(|_| ());
    let handle = world.process();
    let [first, second] = [(); 2].map(|()| count(&mut world, &handle, |_| Ok(0)));
    world.poll();
    world.turn();
    // Both have read that the key is absent, so their commits fail.
    world.run_alone(handle.set("n", "10")).expect("written");
    world.poll();
    let stalled = std::mem::take(&mut world.tasks);
    let later = count(&mut world, &handle, |_| Ok(0));
    assert_eq!(finish(&mut world, vec![later]).0, [Ok(11)]);
    world.tasks.extend(stalled);
    assert_eq!(finish(&mut world, vec![first, second]).0, [Ok(12), Ok(13)]);
}

#[test]
fn an_update_that_is_only_slow_keeps_its_place() {
    let mut world = World::new(|_| ());
    let handle = world.process();
    let (mut begun, tasks) = stall(&mut world, &handle, 1);
    world.run_alone(handle.set("n", "10")).expect("written");
    begun.push(count(&mut world, &handle, |_| Ok(0)));
    world.settle();
    world.advance(BUDGET / 5);
    assert!(begun[1].borrow().is_none(), "it waits for its turn");
    world.tasks.extend(tasks);
    assert_eq!(finish(&mut world, begun).0, [Ok(1), Ok(11)]);
}
