//! O1 to O3 and O7: a voter starts from an old copy of its directory.

use core::time::Duration;

use diskeyval_core::{Engine, MemberChange, NodeId, Request, Standing};

use super::returns::{ALL, AMPLE, SECOND, await_leader, has, pause, set};
use super::{fresh_wait, highest_term, must};
use crate::cluster::World;
use crate::schedule::choice::Choices;
use crate::trace::notes::name;
use crate::trace::observe::{Rule, Violation};

/// The key of the write that only one voter keeps.
const KEY: &str = "order";

struct Voters {
    /// It has the write.
    good: usize,
    /// It has acknowledged the write, and then gets an old copy.
    copy: usize,
    /// It was down.
    lagging: usize,
}

/// Leaves the write at one voter. Only that one still runs.
fn prepare(world: &mut World<'_>, choices: &mut Choices<'_>) -> Result<Voters, Violation> {
    let (good, step) = (choices.place(3), 1 + choices.place(2));
    let (copy, lagging) = ((good + step) % 3, (good + 2 * step) % 3);
    let is_copied_early = choices.chance(1, 2);
    world.copy_directory(copy);
    for _ in 0..choices.below(4) {
        set(world, good, "before", "yes")?;
    }
    pause(world, choices.span((SECOND / 10, SECOND)))?;
    if !is_copied_early {
        world.copy_directory(copy);
    }
    world.take_down(lagging, false);
    let has_leader = |world: &World<'_>| world.leader().is_some_and(|(node, _)| node != lagging);
    must(world, Rule::V1, AMPLE, "two voters elect no leader", has_leader)?;
    // The copy may forget a term, too.
    if choices.chance(1, 2) {
        world.call(good, Request::TransferLeadership { to: None }, AMPLE)?;
    }
    for _ in 0..choices.between(1, 3) {
        set(world, good, KEY, "paid")?;
    }
    if choices.chance(1, 4) {
        world.call(good, Request::Snapshot, AMPLE)?;
    }
    // A node stores its commit index once in each election timeout.
    let timeout = world.setting.election_timeout;
    pause(world, timeout * 2)?;
    world.take_down(copy, false);
    world.return_to_copy(copy);
    Ok(Voters { good, copy, lagging })
}

/// O1: no write is lost if the good copy is linked before the others have waited for it in vain.
/// O3: the cluster then serves within three election timeouts.
pub(super) fn good_copy_is_in_time(
    world: &mut World<'_>,
    choices: &mut Choices<'_>,
) -> Result<(), Violation> {
    let Voters { good, copy, lagging } = prepare(world, choices)?;
    world.take_down(good, false);
    let timeout = world.setting.election_timeout;
    let (briefly, long) = ((Duration::ZERO, timeout * 9), (SECOND * 4, SECOND * 20));
    let last = match choices.below(4) {
        0 => {
            // Whichever starts first, it may be much earlier.
            let first = choices.place(3);
            world.start(first);
            pause(world, choices.span(long))?;
            world.start((first + 1) % 3);
            pause(world, choices.span(briefly))?;
            (first + 2) % 3
        }
        1 => {
            let apart = choices.span(long);
            world.isolate(lagging, apart);
            [copy, lagging].into_iter().for_each(|node| world.start(node));
            pause(world, apart + choices.span(briefly))?;
            good
        }
        2 => {
            world.coverage.count("returns: the good copy loads for long");
            ALL.into_iter().for_each(|node| world.start(node));
            world.stall_disk(good, choices.span(long));
            good
        }
        _ => {
            [copy, lagging].into_iter().for_each(|node| world.start(node));
            // At once, or in the last moment.
            pause(world, timeout * *choices.pick(&[0, 9]) + timeout / 2)?;
            good
        }
    };
    world.start(last);
    let is_open =
        |node: usize, world: &World<'_>| world.engine(node).and_then(Engine::found).is_some();
    must(world, Rule::V1, AMPLE * 2, "a node does not open", |world| is_open(last, world))?;
    let is_linked =
        |world: &World<'_>| ALL.iter().all(|node| world.connections(*node, (node + 1) % 3) > 0);
    must(world, Rule::V1, AMPLE, "the nodes do not connect", is_linked)?;
    await_election(world, &ALL, timeout * 3)?;
    for node in ALL {
        if has(world, node, KEY)? != Some(true) {
            return Err(Violation::new(
                Rule::O1,
                format!("{} lacks an acknowledged write", name(node)),
            ));
        }
    }
    world.coverage.count("returns: an old copy, and the good one in time");
    Ok(())
}

/// O3: without the good copy, the others serve after their wait. O2: it halts when it returns, and
/// never answers with its own keys.
pub(super) fn good_copy_is_late(
    world: &mut World<'_>,
    choices: &mut Choices<'_>,
) -> Result<(), Violation> {
    let Voters { good, copy, lagging } = prepare(world, choices)?;
    let is_restarted = choices.chance(3, 4);
    match is_restarted {
        true => world.take_down(good, false),
        false => world.isolate(good, AMPLE),
    }
    let returns_at = world.now + AMPLE;
    [copy, lagging].into_iter().for_each(|node| world.start(node));
    let timeout = world.setting.election_timeout;
    must(world, Rule::V1, AMPLE, "two nodes do not connect", |it| {
        it.connections(copy, lagging) > 0
    })?;
    await_election(world, &[copy, lagging], fresh_wait(timeout) + timeout * 3)?;
    for _ in 0..choices.below(12) {
        set(world, copy, "after", "yes")?;
    }
    world.run(returns_at, |_| false)?;
    world.start(good);
    let has_halted = |world: &World<'_>| {
        world.engine(good).is_some_and(|it| matches!(it.status().standing, Standing::Halted(_)))
    };
    if let Some(found) = has(world, good, KEY)? {
        let what = format!("{} serves with another log, and the key is there: {found}", name(good));
        return Err(Violation::new(Rule::O2, what));
    }
    must(world, Rule::O2, AMPLE, "the node with the lost write does not halt", has_halted)?;
    world.coverage.count("returns: an old copy, and the good one halts");
    set(world, lagging, "after", "yes").map(drop)
}

/// O7: the copy is from the time when its node was the only voter, so it needs no vote. It does not
/// serve beside the later members. If they were down, nodes that serve agree after their return.
pub(super) fn copy_is_of_a_sole_voter(
    world: &mut World<'_>,
    choices: &mut Choices<'_>,
) -> Result<(), Violation> {
    let id = |node: usize| NodeId::new(name(node).as_str()).expect("a valid name");
    let backup = world.back_up(Rule::O7, 0, Duration::ZERO)?;
    world.lose_all_volumes(&ALL);
    world.start(0);
    world.restore(Rule::O7, 0, backup)?;
    world.copy_directory(0);
    world.start(0);
    set(world, 0, "before", "yes")?;
    if choices.chance(2, 3) {
        // The cluster grows in the next term, which the copy would take, too.
        world.take_down(0, false);
        world.copy_directory(0);
        world.start(0);
        set(world, 0, "before", "yes")?;
    }
    ALL.into_iter().for_each(|node| world.start(node));
    let members = Vec::from_iter(ALL.map(|node| world.member(&id(node), true)));
    world.call(
        0,
        Request::ChangeMembers { change: MemberChange::Reconfigure { members } },
        AMPLE,
    )?;
    await_leader(world, &ALL, Rule::O7, AMPLE)?;
    set(world, 0, KEY, "paid")?;
    let timeout = world.setting.election_timeout;
    pause(world, timeout * 2)?;

    let are_others_late = choices.chance(1, 2);
    let are_others_restarted = are_others_late || choices.chance(1, 2);
    world.take_down(0, false);
    world.return_to_copy(0);
    if are_others_restarted {
        [1, 2].into_iter().for_each(|node| world.take_down(node, false));
    }
    world.start(0);
    if are_others_late {
        let restarts = choices.chance(1, 2);
        // Its log may end after the snapshot of the others, so that they compare entries.
        for _ in 0..=choices.below(12) {
            set(world, 0, "after", "yes")?;
        }
        if restarts {
            world.take_down(0, false);
        }
    }
    ALL.into_iter().for_each(|node| world.start(node));
    if are_others_late {
        pause(world, AMPLE * 2)?;
        for key in [KEY, "after"] {
            let mut found = Vec::new();
            for node in ALL {
                found.extend(has(world, node, key)?);
            }
            if found.contains(&true) == found.contains(&false) {
                let what = format!("the nodes that serve have {key}: {found:?}");
                return Err(Violation::new(Rule::O7, what));
            }
        }
    } else {
        if has(world, 0, KEY)? == Some(false) {
            return Err(Violation::new(Rule::O7, "an old copy serves beside the later members"));
        }
        await_leader(world, &ALL, Rule::O7, AMPLE)?;
        // It is a voter like the others again.
        let to = Some(id(0));
        world.call(0, Request::TransferLeadership { to }, AMPLE)?;
        let leads = |world: &World<'_>| world.engine(0).is_some_and(Engine::is_leader);
        must(world, Rule::O7, AMPLE, "the node of the old copy cannot lead", leads)?;
    }
    world.coverage.count("returns: an old copy of a sole voter");
    Ok(())
}

/// Waits for a leader, which must come within a limit unless votes are split.
fn await_election(
    world: &mut World<'_>,
    nodes: &[usize],
    limit: Duration,
) -> Result<(), Violation> {
    let (began, term) = (world.now, highest_term(world, nodes));
    let leads = |world: &World<'_>| {
        nodes.iter().any(|node| world.engine(*node).is_some_and(Engine::is_leader))
    };
    must(world, Rule::O3, AMPLE, "there is no leader", leads)?;
    let splits = world.elections_between(term, highest_term(world, nodes)).saturating_sub(1);
    let trips = (world.setting.delay.1 + world.setting.disk.1) * 20;
    let per_split = world.setting.election_timeout * 2;
    let (took, limit) =
        (world.now.since(began), limit + trips + per_split * u32::try_from(splits).unwrap_or(0));
    if took > limit {
        return Err(Violation::new(
            Rule::O3,
            format!("an election takes {took:?}, and not {limit:?}"),
        ));
    }
    await_leader(world, nodes, Rule::O1, AMPLE)
}
