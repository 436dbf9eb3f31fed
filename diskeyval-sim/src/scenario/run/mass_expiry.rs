//! T5: what is due expires within a few round trips, also if masses of other keys are due before
//! it.

use core::time::Duration;

use diskeyval_core::{Answer, Op, Read, Request, Ticket};

use super::{Bounds, must, settled};
use crate::cluster::{KEYS_OF_A_BATCH, World};
use crate::schedule::plan::KEYS_OF_A_TICK;
use crate::schedule::plan::Rest;
use crate::trace::notes::name;
use crate::trace::observe::{Rule, Violation};
use crate::workload::program::BUDGET;

/// The key that is due last, like a lock whose holder has gone.
const LOCK: &str = "lock";

/// The lock is due so much later than the other keys. Times of entries are rounded.
const LATER: Duration = Duration::from_millis(3);

/// The longest time for which a leader collects what is due.
const PAUSE: Duration = Duration::from_millis(10);

/// Lets many keys expire at the same time, and a lock just after them. Long round trips make each
/// commit count.
pub(super) fn a_lock_does_not_wait_for_other_keys(
    world: &mut World<'_>,
    core: &[usize],
    bounds: &Bounds,
    keys: u32,
) -> Result<(), Violation> {
    let setting = &world.setting;
    // Nothing expires while the log is full, and clocks with leases differ in their rates.
    let is_simple =
        setting.log_bytes >= 1 << 24 && !setting.lease && setting.rest != Rest::Flapping;
    let leads = world
        .leader()
        .filter(|(leader, _)| is_simple && core.contains(leader) && settled(world, core));
    let Some((leader, _)) = leads else { return Ok(()) };
    // A flush may wait for the one before, and for a part of a snapshot.
    let near = setting.delay.1 * 2 + setting.disk.1 * 8;
    let delay = setting.election_timeout / 6;
    // The first batch of a cluster takes longer.
    let first = world.write_short_lived(leader, 1, PAUSE);
    if !is_applied(world, first, bounds)? {
        return Ok(());
    }
    let batches = keys.div_ceil(KEYS_OF_A_BATCH);
    let due = world.now + (near + PAUSE) * (batches + 1) + delay * 2;
    for batch in 0..batches {
        let count = (keys - batch * KEYS_OF_A_BATCH).min(KEYS_OF_A_BATCH);
        let write = world.write_short_lived(leader, count, due.since(world.now));
        if !is_applied(world, write, bounds)? {
            return Ok(());
        }
    }
    let lock = Op::set(LOCK, world.new_value(0)).expires(due.since(world.now) + LATER);
    let lock = world.ask(leader, Request::Batch(lock.into()), BUDGET);
    if !is_applied(world, lock, bounds)? || world.now >= due {
        return Ok(());
    }
    world.move_away(leader, delay, u32::MAX);
    // A round may be under way when the lock is due.
    let within = (delay * 2 + near + PAUSE) * (1 + rounds_for(keys + 1)) + LATER;
    world.run(due + within, |_| false)?;
    let read = world.ask(leader, Request::Get { key: LOCK.into(), read: Read::Local }, BUDGET);
    must(world, Rule::V2, bounds.request, "a read is not answered", |world| {
        world.own_answer(read).is_some()
    })?;
    world.move_back(leader);
    if world.leader() != leads {
        return Ok(());
    }
    if matches!(world.own_answer(read), Some(Answer::Read(Ok(Some(_))))) {
        let what = format!(
            "{} still has a key {within:?} after its time, with {keys} due before it",
            name(leader)
        );
        return Err(Violation::new(Rule::T5, what));
    }
    world.coverage.count("run: many keys have expired at once");
    Ok(())
}

/// Returns how many rounds a leader may take for so many keys. Each has twice the ticks of the one
/// before, and eight at most.
fn rounds_for(keys: u32) -> u32 {
    match keys.div_ceil(KEYS_OF_A_TICK) {
        ticks @ ..=7 => ticks.ilog2() + 1,
        ticks => 3 + (ticks - 7).div_ceil(8),
    }
}

/// Waits for the answer to a batch. Returns `false` if it is refused, as it is at a quota.
fn is_applied(world: &mut World<'_>, batch: Ticket, bounds: &Bounds) -> Result<bool, Violation> {
    must(world, Rule::V2, bounds.request, "a batch is not answered", |world| {
        world.own_answer(batch).is_some()
    })?;
    Ok(matches!(world.own_answer(batch), Some(Answer::Batched(Ok(_)))))
}
