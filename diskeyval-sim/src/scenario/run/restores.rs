//! O4 to O6: an operator restores a backup, or starts again with `init`.

use core::time::Duration;

use diskeyval_core::{Answer, Engine, Op, OpResult, Request};
use diskeyval_proto::internal::LockEntry;

use super::returns::{ALL, AMPLE, SECOND, has, init, pause, set};
use super::{Bounds, must};
use crate::cluster::World;
use crate::schedule::choice::Choices;
use crate::trace::notes::name;
use crate::trace::observe::{Rule, Violation};

/// The date of a backup.
const DATE: Duration = Duration::from_secs(1_800_000_000);
/// The longest time to live of a lock that is safe although the backup lacks it.
const MINUTE: Duration = Duration::from_secs(60);

fn leads(world: &World<'_>, node: usize) -> bool {
    world.engine(node).is_some_and(Engine::is_leader)
}

/// O4: of restored directories and a living cluster, at most one serves, and the remedy works.
pub(super) fn one_cluster_serves(
    world: &mut World<'_>,
    choices: &mut Choices<'_>,
) -> Result<(), Violation> {
    set(world, 0, "saved", "yes")?;
    let backup = world.back_up(Rule::O4, 0, DATE)?;
    let (first, is_lost) = (choices.place(3), choices.chance(1, 2));
    let count = if is_lost { 1 + choices.place(3) } else { 1 };
    let restored: Vec<usize> = (0..count).map(|nth| (first + nth) % 3).collect();
    if is_lost {
        world.lose_all_volumes(&ALL);
    }
    for node in &restored {
        world.take_down(*node, true);
        world.start(*node);
        world.restore(Rule::O4, *node, backup.clone())?;
    }
    for nth in 0..3 {
        world.start((first + nth) % 3);
        pause(world, *choices.pick(&[Duration::ZERO, SECOND / 2, SECOND * 3]))?;
    }
    let serve = |world: &World<'_>| restored.iter().filter(|node| leads(world, **node)).count();
    let are_too_many = |world: &World<'_>| serve(world) > usize::from(is_lost);
    let others = [(first + 1) % 3, (first + 2) % 3];
    world.run(world.now + SECOND * 5, are_too_many)?;
    // An outage of the others must release nothing.
    others.into_iter().for_each(|node| world.take_down(node, false));
    if world.run(world.now + AMPLE, are_too_many)? {
        return Err(Violation::new(Rule::O4, "a restored node serves beside another cluster"));
    }
    for node in others {
        world.start(node);
        world.take_down(node, true);
        world.start(node);
    }
    must(world, Rule::O4, AMPLE, "the only restored node does not serve", |it| leads(it, first))?;
    if has(world, first, "saved")? != Some(true) {
        return Err(Violation::new(
            Rule::O4,
            format!("{} lacks the keys of the backup", name(first)),
        ));
    }
    world.coverage.count("returns: restored directories");
    Ok(())
}

/// Takes a lock if it is free. The queue is that of a name of one letter.
fn try_lock(world: &mut World<'_>, letter: u8, ttl: Duration) -> Result<bool, Violation> {
    let queue = format!("lock/1/{}/", char::from(letter)).into();
    let (handle, name) = (u64::from(letter) << 40 | world.now.0 >> 24, "holder".into());
    let entry = LockEntry { handle, ttl, queue, name, only_if_free: true };
    let answer = world.call(0, Request::Lock(Box::new(entry)), SECOND)?;
    Ok(matches!(answer, Some(Answer::Batched(Ok(it))) if it.results.last() == Some(&OpResult::Set)))
}

/// O5: a restored cluster gives away no lock that the backup has, nor one with a time to live of up
/// to a minute. Keys serve at once, and locks afterwards.
pub(super) fn no_lock_is_given_away(
    world: &mut World<'_>,
    choices: &mut Choices<'_>,
) -> Result<(), Violation> {
    let whole = |span: Duration| Duration::from_secs(span.as_secs());
    let known = whole(choices.span((SECOND * 3, MINUTE * 2)));
    let unknown = whole(choices.span((SECOND * 3, MINUTE)));
    let has_known = try_lock(world, b'k', known)?;
    let backup = world.back_up(Rule::O4, 0, DATE)?;
    if !has_known || !try_lock(world, b'u', unknown)? {
        return Err(Violation::new(Rule::O5, "a cluster that `init` has started grants no lock"));
    }
    // The holders have renewed their locks until now, however old the backup is.
    let (stopped_at, age) = (world.now, *choices.pick(&[Duration::ZERO, MINUTE, MINUTE * 600]));
    world.lose_all_volumes(&ALL);
    world.start(0);
    world.restore(Rule::O4, 0, backup.as_of(DATE + age))?;
    ALL.into_iter().for_each(|node| world.start(node));
    set(world, 0, "key", "at once")?;
    let restart_at = world.now + choices.span((Duration::ZERO, MINUTE * 2));
    let (mut locks, mut is_restarted) = (vec![(b'k', known), (b'u', unknown)], false);
    while !locks.is_empty() {
        if world.now >= restart_at && !core::mem::replace(&mut is_restarted, true) {
            world.take_down(0, false);
            world.start(0);
        }
        for (letter, ttl) in locks.clone() {
            let is_taken = try_lock(world, letter, ttl)?;
            let passed = world.now.since(stopped_at);
            // A clock may be a twentieth too fast or too slow where there are leases.
            let ttl = if world.setting.lease { ttl * 19 / 20 } else { ttl };
            if is_taken && passed < ttl {
                let what = format!("a lock of {ttl:?} is given away after {passed:?}");
                return Err(Violation::new(Rule::O5, what));
            }
            if passed > ttl.max(MINUTE) * 9 / 8 + AMPLE {
                return Err(Violation::new(
                    Rule::O5,
                    format!("no lock is granted after {passed:?}"),
                ));
            }
            locks.retain(|(other, _)| !is_taken || *other != letter);
        }
        pause(world, SECOND * 2)?;
    }
    world.coverage.count("returns: a restore under holders of locks");
    Ok(())
}

/// O6: after a loss of all volumes and `init`, revisions are higher than before, and no client of
/// either release takes the empty cluster for its own.
pub(super) fn tokens_rise_and_nobody_follows(
    world: &mut World<'_>,
    choices: &mut Choices<'_>,
) -> Result<(), Violation> {
    if let Some(client) = write_by_clients(world)?.into_iter().position(|is_served| !is_served) {
        return Err(Violation::new(Rule::C3, format!("client {client} is not served")));
    }
    let last = set(world, 0, "token", "old")?;
    world.lose_all_volumes(&ALL);
    pause(world, choices.span((SECOND / 10, SECOND * 3)))?;
    ALL.into_iter().for_each(|node| world.start(node));
    init(world, choices)?;
    let first = set(world, 0, "token", "new")?;
    if first <= last {
        return Err(Violation::new(Rule::O6, format!("the revision {first} follows {last}")));
    }
    if let Some(client) = write_by_clients(world)?.into_iter().position(|is_served| is_served) {
        return Err(Violation::new(Rule::O6, format!("client {client} follows an empty cluster")));
    }
    world.coverage.count("returns: init after a loss");
    Ok(())
}

/// Lets each client write, and returns whether it has succeeded.
fn write_by_clients(world: &mut World<'_>) -> Result<Vec<bool>, Violation> {
    let mut served = Vec::new();
    for client in world.client_numbers() {
        let mut is_served = false;
        // The first write may only learn that the session is gone.
        for _ in 0..2 {
            let request = Request::Batch(Op::set("client", client.to_string()).into());
            let ticket = world.ask_client_now(client, request, SECOND * 5);
            world.run(world.now + AMPLE, |world| world.own_answer(ticket).is_some())?;
            is_served |= matches!(world.own_answer(ticket), Some(Answer::Batched(Ok(_))));
        }
        served.push(is_served);
    }
    Ok(served)
}

/// Lets the nodes with recovered directories serve. They do so only where the former cluster is out
/// of reach at their start.
pub(super) fn hide_recovered_directories(
    world: &mut World<'_>,
    alone: &[usize],
    bounds: &Bounds,
) -> Result<(), Violation> {
    for node in alone.iter().copied() {
        if world.engine(node).is_some_and(Engine::looks_around) {
            world.coverage.count("recovery: a directory waits beside its former cluster");
            world.take_down(node, false);
            world.isolate(node, AMPLE);
            world.start(node);
            must(world, Rule::O4, AMPLE, "a recovered node waits for silent addresses", |world| {
                leads(world, node)
            })?;
            pause(world, bounds.request)?;
        }
    }
    Ok(())
}
