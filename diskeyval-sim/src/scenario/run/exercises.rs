//! The store's own checks after the recovery. A run with the program of a user has none of them.

use diskeyval_core::{Answer, Command, Outcome, RaftRole, Read, Request};

use super::{
    Bounds, addresses, await_answers, catch_up, converge, expiry, explained, failover,
    highest_term, init, leaders, leases, mass_expiry, must, narrow_links, outside, programs, quota,
    ranges, restores, room, settled, sick_machines, single_faults, small_changes, small_volumes,
};
use crate::cluster::World;
use crate::schedule::plan::extra::ExtraSetting;
use crate::trace::notes::name;
use crate::trace::observe::{Rule, Violation};

/// The key that the run itself writes and reads in the end.
pub(super) const OWN_KEY: &str = "last";

/// Runs them on fixed members. `before` is the highest term before the recovery.
pub(super) fn run(
    world: &mut World<'_>,
    core: &[usize],
    bounds: &Bounds,
    mut before: u64,
) -> Result<(), Violation> {
    go_on(world, core, bounds)?;
    expiry::keys_are_soon_gone(world, core, bounds)?;
    room::go_on_beside_a_full_disk(world, core, bounds)?;
    if outside::clients_go_on(world, core, bounds)? {
        ranges::end_together(world, bounds)?;
        if addresses::all_nodes_move(world, core, bounds)? {
            // Each restart of a leader has begun another term.
            before = highest_term(world, core);
        }
    }
    let alone = world.own_clusters();
    restores::hide_recovered_directories(world, &alone, bounds)?;
    must(
        world,
        Rule::V1,
        bounds.leader,
        "a node that forced a new cluster does not become its leader",
        |world| {
            alone.iter().all(|node| {
                world.vitals(*node).is_some_and(|vitals| vitals.role == RaftRole::Leader)
            })
        },
    )?;
    go_on(world, &alone, bounds)?;
    end_program(world, core, bounds)?;
    // A node that is no member in the end may have been in a later term.
    let grown = world.elections_between(before, highest_term(world, core));
    leaders::needed_few_terms(world, grown)?;
    leaders::none_leads_alone(world, core)?;
    if world.setting.reshape.is_some() && core.len() < world.setting.nodes {
        leaders::are_undisturbed(world, core, bounds)?;
    }
    one_connection(world, core)?;
    if world.setting.steady {
        leaders::stay(world, core, bounds)?;
    }
    work_under_load(world, core, bounds)?;
    leases::end_with_a_node(world, core, bounds)?;
    failover::a_crashed_leader_is_replaced_at_once(world, core, bounds)?;
    // The node that answered last may know of its write before the others do.
    converge(world, core, bounds)?;
    world.finish(core)?;
    init::lose_volumes(world, core)
}

pub(super) fn run_on_replicas(
    world: &mut World<'_>,
    members: &[usize],
    bounds: &Bounds,
) -> Result<(), Violation> {
    go_on(world, members, bounds)?;
    end_program(world, members, bounds)?;
    converge(world, members, bounds)?;
    world.finish(members)
}

/// Waits until the program is done, and all its requests are answered.
fn end_program(world: &mut World<'_>, core: &[usize], bounds: &Bounds) -> Result<(), Violation> {
    programs::wait_until_done(world)?;
    leases::end_with_clients(world, core, bounds)?;
    await_answers(world, core, bounds)
}

/// Runs the steps under load that the settings ask for.
pub(super) fn work_under_load(
    world: &mut World<'_>,
    core: &[usize],
    bounds: &Bounds,
) -> Result<(), Violation> {
    for setting in world.variants.extras.clone() {
        match setting {
            ExtraSetting::CatchUp { bytes, delay, rate, empty } => {
                let member = catch_up::Member { bytes, delay, rate, empty };
                catch_up::a_far_member_catches_up(world, core, bounds, member)?;
            }
            ExtraSetting::MassExpiry { keys } => {
                mass_expiry::a_lock_does_not_wait_for_other_keys(world, core, bounds, keys)?;
            }
            ExtraSetting::NarrowLinks { rate } => {
                narrow_links::the_leader_stays(world, core, bounds, rate)?
            }
            ExtraSetting::SmallChanges { writes } => {
                small_changes::make_a_snapshot_due(world, core, bounds, writes)?
            }
            ExtraSetting::SickMachine { leads, delay, rate, starved } => {
                sick_machines::one_is_sick(
                    world,
                    core,
                    bounds,
                    leads,
                    sick_machines::Sickness { delay, rate, starved },
                )?;
            }
            ExtraSetting::BadLinks { delay, rate, seconds } => {
                sick_machines::all_links_are_bad(world, core, delay, rate, seconds)?
            }
            ExtraSetting::BadRoute { delay } => {
                sick_machines::one_route_is_bad(world, core, delay)?
            }
            ExtraSetting::SmallVolumes { keys, tenths } => {
                small_volumes::writes_go_on(world, core, bounds, keys, tenths)?
            }
            ExtraSetting::SingleFaults {} => single_faults::go_unnoticed(world, core)?,
            ExtraSetting::Quota { .. }
            | ExtraSetting::Retransmits {}
            | ExtraSetting::DefaultLimits {}
            | ExtraSetting::Callers {}
            | ExtraSetting::Ranges { .. }
            | ExtraSetting::Parts { .. }
            | ExtraSetting::Patience { .. }
            | ExtraSetting::NoLease { .. }
            | ExtraSetting::Discovery { .. }
            | ExtraSetting::Platform { .. }
            | ExtraSetting::SlowCpu { .. }
            | ExtraSetting::BusyHost { .. }
            | ExtraSetting::Uplink { .. }
            | ExtraSetting::DiskRate { .. }
            | ExtraSetting::Rush { .. }
            | ExtraSetting::Drain { .. }
            | ExtraSetting::Grace { .. }
            | ExtraSetting::Init { .. }
            | ExtraSetting::Returns { .. }
            | ExtraSetting::RoundTrip { .. }
            | ExtraSetting::HungDisk { .. }
            | ExtraSetting::Crowd { .. } => {}
        }
    }
    quota::work_goes_on_at_the_quota(world, core, bounds)
}

/// Returns the leader, and a follower whose data the others can spare, if all nodes are members.
pub(super) fn leader_and_spare_follower(
    world: &World<'_>,
    core: &[usize],
) -> Option<(usize, usize)> {
    let setting = &world.setting;
    let is_simple = setting.reshape.is_none() && core.len() == setting.nodes;
    let (leader, _) = world.leader().filter(|_| is_simple && settled(world, core))?;
    let follower = core.iter().find(|node| **node != leader && world.can_lose_state(**node))?;
    Some((leader, *follower))
}

/// Checks that every node of the core accepts new writes, several at once, and reads the last one
/// back.
pub(super) fn go_on(
    world: &mut World<'_>,
    core: &[usize],
    bounds: &Bounds,
) -> Result<(), Violation> {
    for node in core {
        let write = |nth: usize| {
            let (key, value) =
                (OWN_KEY.into(), format!("{nth} last words to {}", name(*node)).into());
            Request::Write(Command::Set { key, value })
        };
        let read = Request::Get { key: OWN_KEY.into(), read: Read::Linearizable };
        let writes = [1, 2, 3].map(|nth| world.ask(*node, write(nth), bounds.request * 2));
        let taken =
            |world: &World<'_>| writes.iter().all(|write| world.own_answer(*write).is_some());
        let otherwise = format!("{} has not accepted new writes", name(*node));
        must(world, Rule::V2, bounds.request, &otherwise, taken)?;
        let read = world.ask(*node, read, bounds.request * 2);
        let otherwise = format!("{} has not answered a new read", name(*node));
        must(world, Rule::V2, bounds.request, &otherwise, |world| {
            world.own_answer(read).is_some()
        })?;
        for ticket in writes.into_iter().chain([read]) {
            let served = matches!(
                world.own_answer(ticket),
                Some(Answer::Written(Ok(Outcome::Set { .. })) | Answer::Read(Ok(_)))
            );
            if !served {
                let said = world.own_answer(ticket).map(crate::trace::texts::describe_answer);
                let comes_to = explained(world);
                let what = format!(
                    "{} should serve, but answers {said:?}. The nodes report: {comes_to}",
                    name(*node)
                );
                return Err(Violation::new(Rule::V2, what));
            }
        }
    }
    Ok(())
}

/// Checks that only one connection remains between two nodes.
fn one_connection(world: &World<'_>, core: &[usize]) -> Result<(), Violation> {
    for one in core {
        for other in core.iter().filter(|other| *other < one) {
            let connections = world.connections(*one, *other);
            if connections > 1 {
                let what = format!(
                    "there are {connections} connections between {} and {}",
                    name(*other),
                    name(*one)
                );
                return Err(Violation::new(Rule::L1, what));
            }
        }
    }
    Ok(())
}
