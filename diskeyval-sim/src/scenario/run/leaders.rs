//! V1, V5, V6, V8 and V12: a cluster without faults needs little time and few terms to elect a
//! leader, and keeps it, unless another member is preferred.

use core::time::Duration;

use diskeyval_core::Engine;

use super::{Bounds, everybody, highest_term, must, settled};
use crate::cluster::World;
use crate::schedule::plan::Rest;
use crate::trace::notes::name;
use crate::trace::observe::{Rule, Violation};

/// The number of terms that the core may need until it has settled.
pub(crate) const MOST_TERMS: u64 = 3;

/// How often in a hundred election timeouts a transfer to a preferred member with flapping links
/// may cost the leader its term.
const MOST_FAILED_TRANSFERS: u32 = 2;

/// The election timeouts by which a node that should not lead delays its elections.
pub(super) const MAX_EXTRA_TIMEOUTS: u32 = 4;

/// Checks that there is a leader after one wait, and one more for each term that has had a split
/// vote. V5 limits those.
pub(super) fn one_is_elected(
    world: &mut World<'_>,
    core: &[usize],
    bounds: &Bounds,
) -> Result<(), Violation> {
    let first = world.now + bounds.wait + bounds.founding;
    for _ in 0..MOST_TERMS + 2 {
        // The leap of one restarted voter does not end the wait of another.
        let within = bounds.wait.max(first.since(world.now));
        let term = highest_term(world, core);
        let has_moved =
            |world: &World<'_>| world.leader().is_some() || highest_term(world, core) > term;
        must(world, Rule::V1, within, "the surviving majority holds no election", has_moved)?;
    }
    Ok(())
}

/// Checks how many terms the core has needed. A preferred leader begins one more, and a failed
/// attempt another.
pub(super) fn needed_few_terms(world: &World<'_>, grown: u64) -> Result<(), Violation> {
    let most = if has_preferences(world) { MOST_TERMS + 2 } else { MOST_TERMS };
    if grown <= most {
        return Ok(());
    }
    let what = format!(
        "the surviving majority needed {grown} terms for a stable leader, but the limit is {most}"
    );
    Err(Violation::new(Rule::V5, what))
}

/// Checks that no node without a majority still leads.
pub(super) fn none_leads_alone(world: &World<'_>, core: &[usize]) -> Result<(), Violation> {
    if !matches!(world.setting.rest, Rest::CutOff | Rest::Deaf | Rest::Mute) {
        return Ok(());
    }
    let others = (0..world.setting.nodes)
        .filter(|node| !core.contains(node) && !world.has_own_cluster(*node));
    for node in others {
        if world.engine(node).is_some_and(Engine::is_leader) {
            let what = format!("{} still leads without a majority", name(node));
            return Err(Violation::new(Rule::V6, what));
        }
    }
    Ok(())
}

/// Checks that nodes that were removed, or were never members, do not disturb the leader.
pub(super) fn are_undisturbed(
    world: &mut World<'_>,
    core: &[usize],
    bounds: &Bounds,
) -> Result<(), Violation> {
    if world.leader().is_none() || keeps_leader(world, core, bounds, bounds.election * 10)? {
        return Ok(());
    }
    let what = "non-members have replaced the leader of the members";
    Err(Violation::new(Rule::V8, what))
}

/// Checks that a connected majority keeps its leader, whatever the other nodes do, and that it is
/// the preferred one.
pub(super) fn stay(
    world: &mut World<'_>,
    core: &[usize],
    bounds: &Bounds,
) -> Result<(), Violation> {
    world.coverage.count("run: stable leader without faults");
    let Some((leader, term)) = world.leader().filter(|(node, _)| core.contains(node)) else {
        // A leader whose connections flap may be replaced.
        return Ok(());
    };
    if highest_term(world, &everybody(world)) > highest_term(world, core) {
        // A node that a Byzantine peer has told of a later term makes the others enter it.
        return Ok(());
    }
    if !keeps_leader(world, core, bounds, bounds.election * 50)? {
        let what =
            format!("{} led in term {term} without any fault, but was replaced", name(leader));
        return Err(Violation::new(Rule::V6, what));
    }
    has_preferred_leader(world, core)
}

/// Returns whether the leader stays for this time. A preferred one may take over.
fn keeps_leader(
    world: &mut World<'_>,
    core: &[usize],
    bounds: &Bounds,
    lasting: Duration,
) -> Result<bool, Violation> {
    let (until, mut failed_transfers) = (world.now + lasting, 0);
    let mut moves_for_links = 0;
    loop {
        let leader = world.leader();
        let transfers = |world: &World<'_>| {
            leader.and_then(|(node, _)| Some(world.engine(node)?.metrics().transfers_started))
        };
        let before = transfers(world);
        let has_changed = |world: &World<'_>| world.leader() != leader || !settled(world, core);
        if !world.run(until, has_changed)? {
            return Ok(true);
        }
        // The link of a flapping node can stay silent for so long that it counts as broken. With
        // their pauses, each voter asks for the leadership at most twice in this time.
        if world.setting.rest == Rest::Flapping
            && transfers(world) > before
            && moves_for_links < 2 * world.setting.nodes
        {
            moves_for_links += 1;
            let otherwise = "there is no leader after a transfer";
            must(world, Rule::V1, bounds.leader, otherwise, |world| settled(world, core))?;
            continue;
        }
        if !has_preferences(world) {
            return Ok(false);
        }
        must(world, Rule::V1, bounds.leader, "there is no leader after a transfer", |world| {
            settled(world, core)
        })?;
        let priority =
            |leader: Option<(usize, _)>| leader.map(|(node, _)| world.variants.priority_of(node));
        if priority(world.leader()) <= priority(leader) {
            // A transfer to a preferred member fails if its connections break at that moment.
            let is_preferred =
                |node: usize| Some(world.variants.priority_of(node)) > priority(leader);
            let mut others = (0..world.setting.nodes).filter(|node| !core.contains(node));
            failed_transfers += 1;
            if world.setting.rest != Rest::Flapping
                || !others.any(is_preferred)
                || failed_transfers > MOST_FAILED_TRANSFERS
            {
                return Ok(false);
            }
            continue;
        }
        world.coverage.count("run: a preferred leader has taken over");
    }
}

/// Checks that no voter of the core has a higher priority than the leader.
pub(super) fn has_preferred_leader(world: &World<'_>, core: &[usize]) -> Result<(), Violation> {
    // A preferred member whose connections flap keeps the leader from any transfer.
    let leader = world.leader().filter(|_| world.setting.rest != Rest::Flapping);
    let Some((leader, _)) = leader else { return Ok(()) };
    let Some(members) = world.engine(leader).and_then(Engine::members) else { return Ok(()) };
    let priority = |node: usize| world.variants.priority_of(node);
    let votes = |node: &usize| members.seats.iter().any(|(id, _)| *id == world.id(*node));
    match core.iter().copied().filter(votes).find(|node| priority(*node) > priority(leader)) {
        None => Ok(()),
        Some(other) => {
            let what = format!(
                "{} still leads with priority {}, although {} has {}",
                name(leader),
                priority(leader),
                name(other),
                priority(other)
            );
            Err(Violation::new(Rule::V12, what))
        }
    }
}

pub(super) fn has_preferences(world: &World<'_>) -> bool {
    (0..world.setting.nodes).any(|node| world.variants.priority_of(node) > 0)
}
