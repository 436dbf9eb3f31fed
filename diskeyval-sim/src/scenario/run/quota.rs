//! M2: a cluster at the least quota of its members refuses to grow, and goes on with everything
//! else.

use diskeyval_core::{
    Answer, Command, Doubt, Error, KeyRange, LeaseId, Op, Read, Refusal, Request, Ticket, View,
};
use diskeyval_host::LockPlace;

use super::{Bounds, must, settled};
use crate::cluster::{LOAD_PREFIX, World};
use crate::schedule::plan::Rest;
use crate::trace::notes::name;
use crate::trace::observe::{Rule, Violation};

/// The keys that fill the state have numbers from here on, after those of any load.
const FIRST_KEY: usize = 1 << 20;

/// The size of the first of their values. It is halved at each refusal.
const LARGEST: usize = 16 << 10;

/// The number of deletions at the same time.
const AT_ONCE: usize = 16;

const LEASED: &str = "leased at the quota";
const EXPIRING: &str = "expiring at the quota";

/// The number of the lease, which no client uses.
const HANDLE: u64 = u64::MAX - 7;

/// Deletes the keys of all loads, however full the state is.
pub(super) fn make_room(
    world: &mut World<'_>,
    node: usize,
    bounds: &Bounds,
) -> Result<(), Violation> {
    let view = view(world, node, bounds)?;
    let keys: Vec<_> =
        view.range(&KeyRange::prefix(LOAD_PREFIX)).map(|(key, _)| key.clone()).collect();
    for some in keys.chunks(AT_ONCE) {
        let delete = |key: &_| Request::Write(Command::Delete { key: Clone::clone(key) });
        let tickets: Vec<Ticket> =
            some.iter().map(|key| world.ask(node, delete(key), bounds.request * 2)).collect();
        let is_done = |world: &World<'_>| {
            tickets
                .iter()
                .all(|ticket| matches!(world.own_answer(*ticket), Some(Answer::Written(Ok(_)))))
        };
        must(
            world,
            Rule::M2,
            bounds.request,
            &format!("{} does not delete keys", name(node)),
            is_done,
        )?;
    }
    Ok(())
}

/// Fills the state through any node. Then a job takes a lock and moves a key, a lease is renewed, a
/// key expires, a member is replaced, and keys are deleted.
pub(super) fn work_goes_on_at_the_quota(
    world: &mut World<'_>,
    core: &[usize],
    bounds: &Bounds,
) -> Result<(), Violation> {
    let Some(least) = core.iter().filter_map(|node| world.quota(*node)).min() else {
        return Ok(());
    };
    // A flapping node may take the leadership away, and a full log refuses writes, too.
    if world.setting.rest == Rest::Flapping || world.setting.log_bytes < 1 << 20 {
        return Ok(());
    }
    let node = core[usize::try_from(world.below(core.len() as u64)).unwrap_or(0)];
    let ttl = bounds.request * 2;
    let lease = match answer(world, node, Request::Lease { handle: HANDLE, ttl }, bounds)? {
        Answer::Leased(Ok(lease)) => {
            let ops = vec![
                Op::set(LEASED, world.new_value(0)).expires(lease),
                Op::set(EXPIRING, "").expires(ttl),
            ];
            matches!(
                answer(world, node, Request::Batch(ops.into()), bounds)?,
                Answer::Batched(Ok(_))
            )
            .then_some(lease)
        }
        _ => None,
    };
    fill(world, node, least, bounds)?;
    world.coverage.count("run: the state has reached its quota");
    if let Some(lease) = lease {
        clean_up(world, node, lease, bounds)?;
        world.run(world.now + ttl + bounds.request, |_| false)?;
        let view = view(world, node, bounds)?;
        if view.get(LEASED.as_bytes()).is_none() {
            return Err(Violation::new(
                Rule::M2,
                format!("{} loses its lease at the quota", name(node)),
            ));
        }
        if view.get(EXPIRING.as_bytes()).is_some() {
            return Err(Violation::new(Rule::M2, "a key does not expire at the quota"));
        }
        answer(world, node, Request::EndLease { handle: HANDLE }, bounds)?;
    }
    replace_a_follower(world, core, bounds)?;
    make_room(world, node, bounds)
}

/// Takes a lock, and moves a value to another key, as a job does that makes room.
fn clean_up(
    world: &mut World<'_>,
    node: usize,
    lease: LeaseId,
    bounds: &Bounds,
) -> Result<(), Violation> {
    let mut writes =
        vec![("lock", LockPlace::new(b"cleanup", lease).enter(&world.id(node), false))];
    if let Some((key, found)) =
        view(world, node, bounds)?.range(&KeyRange::prefix(LOAD_PREFIX)).next()
    {
        writes.push((
            "move",
            [Op::delete(key.clone()), Op::set(LOAD_PREFIX, world.new_value(found.value.len()))]
                .into(),
        ));
    }
    for (what, batch) in writes {
        if let Answer::Batched(Err(error)) = answer(world, node, Request::Batch(batch), bounds)? {
            return Err(Violation::new(
                Rule::M2,
                format!("{} answers a {what} at the quota: {error}", name(node)),
            ));
        }
    }
    Ok(())
}

/// Adds keys until the smallest one is refused. None may take the state above the quota.
fn fill(
    world: &mut World<'_>,
    node: usize,
    quota: usize,
    bounds: &Bounds,
) -> Result<(), Violation> {
    let mut size = LARGEST;
    for key in FIRST_KEY.. {
        let set = Command::Set {
            key: format!("{LOAD_PREFIX}{key}").into(),
            value: world.new_value(size),
        };
        let term = |world: &World<'_>| world.vitals(node).map(|vitals| vitals.term);
        let before = term(world);
        match answer(world, node, Request::Write(set), bounds)? {
            // A preferred leader has taken over between two attempts.
            Answer::Written(Err(Error::Unknown(Doubt::RetryRefused { .. })))
                if term(world) != before => {}
            Answer::Written(Ok(_)) => {
                // The checkers compare this number with their model.
                let bytes = world.engine(node).map_or_default(|engine| engine.status().state_bytes);
                if bytes > quota {
                    let what = format!(
                        "a new key takes the state to {bytes} bytes, but a member has a quota of \
                         {quota}"
                    );
                    return Err(Violation::new(Rule::M2, what));
                }
            }
            Answer::Written(Err(Error::Refused(Refusal::OutOfMemory { .. }))) if size == 0 => break,
            Answer::Written(Err(Error::Refused(Refusal::OutOfMemory { .. }))) => size /= 2,
            other => {
                let said = crate::trace::texts::describe_answer(&other);
                return Err(Violation::new(
                    Rule::M2,
                    format!("{} answers a write near the quota: {said}", name(node)),
                ));
            }
        }
    }
    Ok(())
}

/// Lets a follower lose its disk, if the others can spare it. It needs all data, and two changes of
/// the members.
fn replace_a_follower(
    world: &mut World<'_>,
    core: &[usize],
    bounds: &Bounds,
) -> Result<(), Violation> {
    let Some((leader, follower)) = super::leader_and_spare_follower(world, core) else {
        return Ok(());
    };
    world.take_down(follower, true);
    answer(world, leader, Request::Snapshot, bounds)?;
    world.start(follower);
    let otherwise =
        format!("{} has lost its disk at the quota, and is not admitted", name(follower));
    must(world, Rule::M2, super::RECONNECT + bounds.leader, &otherwise, |world| {
        settled(world, core)
    })
}

fn view(world: &mut World<'_>, node: usize, bounds: &Bounds) -> Result<View, Violation> {
    match answer(world, node, Request::ViewWith { read: Read::Linearizable }, bounds)? {
        Answer::Viewed(Ok(view)) => Ok(view),
        other => {
            let said = crate::trace::texts::describe_answer(&other);
            Err(Violation::new(Rule::M2, format!("{} answers a read: {said}", name(node))))
        }
    }
}

fn answer(
    world: &mut World<'_>,
    node: usize,
    request: Request,
    bounds: &Bounds,
) -> Result<Answer, Violation> {
    let ticket = world.ask(node, request, bounds.request * 2);
    let otherwise = format!("{} does not answer", name(node));
    must(world, Rule::V2, bounds.request * 3, &otherwise, |world| {
        world.own_answer(ticket).is_some()
    })?;
    Ok(world.own_answer(ticket).cloned().expect("it was answered"))
}
