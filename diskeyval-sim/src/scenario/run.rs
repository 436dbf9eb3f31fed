//! Runs a plan: a fault phase, then a recovery phase in which a majority must make progress.

#[cfg(feature = "simulator")]
mod addresses;
#[cfg(feature = "simulator")]
mod catch_up;
#[cfg(feature = "simulator")]
mod exercises;
#[cfg(feature = "simulator")]
mod expiry;
#[cfg(feature = "simulator")]
mod failover;
#[cfg(feature = "simulator")]
mod init;
mod leaders;
#[cfg(feature = "simulator")]
mod leases;
#[cfg(feature = "simulator")]
mod mass_expiry;
#[cfg(feature = "simulator")]
mod narrow_links;
#[cfg(feature = "simulator")]
mod old_copies;
mod outside;
mod programs;
#[cfg(feature = "simulator")]
mod quota;
#[cfg(feature = "simulator")]
mod ranges;
#[cfg(feature = "simulator")]
mod restores;
#[cfg(feature = "simulator")]
mod returns;
#[cfg(feature = "simulator")]
mod room;
#[cfg(feature = "simulator")]
mod sick_machines;
#[cfg(feature = "simulator")]
mod single_faults;
#[cfg(feature = "simulator")]
mod small_changes;
#[cfg(feature = "simulator")]
mod small_volumes;
#[cfg(feature = "simulator")]
mod workloads;

use core::fmt;
use core::time::Duration;

use diskeyval_checker::history::History;
use diskeyval_core::{Engine, Explanation, NodeId, Request, explain};

use crate::cluster::{DRIFT, State, Watchers, World, limits_of, node_id};
use crate::rules::conduct::longest_wait;
use crate::rules::invariants::Invariants;

use crate::schedule::plan::{Plan, Rest};
use crate::schedule::variants::Variants;
use crate::trace::coverage::Coverage;
use crate::trace::notes::{What, name};
use crate::trace::observe::{Rule, Time, Violation};

use crate::workload::caught;

use crate::workload::program::Program;
#[cfg(feature = "simulator")]
use exercises::{OWN_KEY, go_on, leader_and_spare_follower};
#[cfg(feature = "simulator")]
pub(super) use leaders::MOST_TERMS;
#[cfg(feature = "simulator")]
pub use workloads::{Tell, Wanted, run, run_watched, run_without};
#[cfg(feature = "simulator")]
pub(crate) use workloads::{has_models, run_observed};

/// The result of a run.
#[derive(Debug)]
pub struct Ran {
    /// The rule that was violated, if any.
    pub violation: Option<Violation>,
    /// What happened in the run.
    pub coverage: Coverage,
    /// A hash of the whole run: two runs with the same digest had the same events.
    pub digest: u128,
    /// The length of the run, in simulated time.
    pub simulated: Duration,
    /// The number of requests of the standard clients.
    pub asked: u64,
    /// How many of them have an unknown outcome.
    pub unknown: u64,
    /// The largest number of requests in flight at the same time.
    pub most_in_flight: usize,
    /// The requests and answers of the standard clients, if they were recorded.
    pub history: Option<History>,
}

/// How long a dial or a dead connection of the fault phase may still delay a node: the time after
/// which an engine closes a silent connection, and the longest pause before it dials again.
pub(super) const RECONNECT: Duration = Duration::from_secs(4);

/// How long a bootstrap may take if some members are silent.
const FOUNDING: Duration = Duration::from_secs(11);

/// The longest timeout of a client request.
const LONGEST_BUDGET: Duration = Duration::from_secs(6);

/// Returns the checkers for a plan.
pub(crate) fn invariants(plan: &Plan) -> Invariants {
    let (setting, variants) = (&plan.setting, Variants::of(plan));
    // Replicas are added during the run.
    let (fixed, founders) =
        variants.discovery.map_or((setting.nodes, setting.founders()), |_| (0, 0));
    let names: Vec<NodeId> = (0..fixed).map(|node| node_id(setting.namesake(node))).collect();
    let quotas: Option<Vec<usize>> =
        (0..setting.nodes).map(|node| variants.quota_of(node)).collect();
    let invariants = Invariants::new(&names, founders, limits_of(setting, &variants))
        .with_quota(quotas.and_then(|quotas| quotas.into_iter().max()))
        .with_bounded_turns(variants.applies_later)
        .with_expiry(setting.election_timeout, plan.has_even_clocks())
        .with_dates(plan.has_right_dates());
    match setting.lease && plan.has_even_clocks() {
        true => invariants
            .with_leases(setting.election_timeout * (1000 - DRIFT) / 1000)
            .without_leases_of((0..setting.nodes).filter(|node| !variants.allows_leases(*node))),
        false => invariants,
    }
}

/// Runs a plan with a user's program on top of the store.
pub(crate) fn run_program(plan: &Plan, program: &mut dyn Program, watchers: Watchers<'_>) -> Ran {
    let world: &mut World<'_> = &mut State::new(plan, (program, watchers));
    let result =
        caught::catch(|| go(world)).unwrap_or_else(|what| Err(Violation::new(Rule::Assert, what)));
    if let Err(Violation { rule, what }) = &result {
        world.narrate_last_step();
        world.note(What::Violation { node: None, rule: (*rule).to_owned(), text: what.clone() });
    }
    Ran {
        violation: result.err(),
        coverage: core::mem::take(&mut world.coverage),
        digest: world.digest(),
        simulated: world.now.since(Time(0)),
        asked: 0,
        unknown: 0,
        most_in_flight: 0,
        history: None,
    }
}

fn go(world: &mut World<'_>) -> Result<(), Violation> {
    world.begin();
    finish(world).map_err(|violation| programs::blame(world, violation))
}

/// Runs the rest of the fault phase, and the recovery phase.
pub(crate) fn finish(world: &mut World<'_>) -> Result<(), Violation> {
    if let Some(discovery) = world.variants.discovery {
        return super::platform::run(world, discovery);
    }
    #[cfg(feature = "simulator")]
    if let Some(case) = world.variants.returns {
        return returns::run(world, case);
    }
    #[cfg(feature = "simulator")]
    init::begin(world)?;
    loop {
        let hostile = world.setting.hostile;
        world.run(Time(0) + hostile, |_| false)?;
        // A fault that is aimed at a program may prolong the phase.
        if world.setting.hostile == hostile {
            break;
        }
    }
    if world.setting.doomed || world.setting.ruin {
        return Ok(());
    }
    let unfounded = (0..world.setting.founders()).any(|node| !world.was_member(node));
    let core = world.begin_recovery_phase();
    world.with_program(|program, hands| program.calm(hands));
    let bounds = Bounds::new(world, unfounded);
    // Connections that broke without notice have to time out first.
    let reconnected = world.now + RECONNECT;
    world.run(reconnected, |_| false)?;
    #[cfg(feature = "simulator")]
    init::repeat(world, &core, &bounds)?;
    #[cfg_attr(not(feature = "simulator"), expect(unused_variables))]
    let (core, before) = match world.setting.reshape {
        // A node that a Byzantine peer has told of a later term makes the others enter it.
        None => (core.clone(), highest_term(world, &everybody(world))),
        Some(_) => (the_members(world, &bounds)?, highest_term(world, &core)),
    };
    leaders::one_is_elected(world, &core, &bounds)?;
    must(
        world,
        Rule::V1,
        bounds.leader,
        "the surviving majority has no leader that all of it follows",
        |world| settled(world, &core),
    )?;
    if world.setting.rest == Rest::Fine && world.setting.reshape.is_none() {
        // A node that has lost its disk is admitted again, since a majority has its data and is up.
        must(world, Rule::V4, bounds.leader, "a node is not admitted", World::all_are_admitted)?;
    }
    #[cfg(feature = "simulator")]
    if world.has_quota() {
        quota::make_room(world, core[0], &bounds)?;
    }
    if world.setting.rest == Rest::Flapping {
        world.let_flap(&core);
    }
    #[cfg(feature = "simulator")]
    if !world.variants.is_of_user() && !world.variants.has_ranges() && !world.variants.has_parts() {
        return exercises::run(world, &core, &bounds, before);
    }
    programs::finish(world, &core, &bounds)
}

/// Runs the recovery phase of replicas that have mended their cluster. Observers count as members.
pub(super) fn finish_replicas(world: &mut World<'_>, members: &[usize]) -> Result<(), Violation> {
    let bounds = Bounds::new(world, false);
    world.end_fault_phase();
    world.with_program(|program, hands| program.calm(hands));
    #[cfg(feature = "simulator")]
    if !world.variants.is_of_user() {
        return exercises::run_on_replicas(world, members, &bounds);
    }
    programs::finish(world, members, &bounds)
}

fn await_answers(world: &mut World<'_>, core: &[usize], bounds: &Bounds) -> Result<(), Violation> {
    converge(world, core, bounds)?;
    must(world, Rule::V2, LONGEST_BUDGET, "there is always an unanswered request", |world| {
        world.has_answered(core)
    })
}

/// Returns the members once there is no change in progress. All other nodes are up, too, and must
/// not disturb them.
fn the_members(world: &mut World<'_>, bounds: &Bounds) -> Result<Vec<usize>, Violation> {
    let are_settled = |world: &World<'_>| {
        world.members_in_the_end().is_some_and(|members| settled(world, &members))
    };
    let (within, otherwise) = (bounds.leader + bounds.members, "the membership changes do not end");
    must(world, Rule::V1, within, otherwise, are_settled)?;
    if world.setting.reshape.is_some_and(|reshape| reshape.twin) {
        // In any election, the second process with an id may take the seat of the first. So the
        // members are known only after the election of the preferred leader. V12 checks that it
        // comes.
        let has_preferred_leader = |world: &World<'_>| {
            let is_preferred =
                |members: Vec<usize>| leaders::has_preferred_leader(world, &members).is_ok();
            world.members_in_the_end().is_some_and(is_preferred)
        };
        world.run(world.now + bounds.election * 50, has_preferred_leader)?;
        must(world, Rule::V1, within, otherwise, are_settled)?;
        // A process whose seat was emptied for the other one takes itself for a member until it
        // applies that entry. Then it halts.
        let commit =
            world.leader().and_then(|(leader, _)| world.vitals(leader)).map(|vitals| vitals.commit);
        let know_their_seats = |world: &World<'_>| {
            let has_applied =
                |node: &usize| world.vitals(*node).map(|vitals| vitals.applied) >= commit;
            are_settled(world) && world.members_in_the_end().iter().flatten().all(has_applied)
        };
        must(world, Rule::V1, within, otherwise, know_their_seats)?;
    }
    Ok(world.members_in_the_end().unwrap_or_default())
}

/// Time limits in the recovery phase.
struct Bounds {
    /// Twice the longest election timeout that a node draws.
    election: Duration,
    /// The time for one election.
    wait: Duration,
    /// The time before the first election: for a bootstrap, or for which voters that have restarted
    /// wait for absent ones.
    founding: Duration,
    /// The time until all nodes follow a leader, and are admitted.
    leader: Duration,
    /// The voters change in two steps, and a node that lost contact in the first may have to be
    /// left out again.
    members: Duration,
    request: Duration,
    converged: Duration,
}

impl Bounds {
    fn new(world: &World<'_>, unfounded: bool) -> Bounds {
        let setting = &*world.setting;
        let election = setting.election_timeout * 2;
        let wait = longest_wait(setting.election_timeout, world.is_calm());
        let trip = (setting.delay.1 + setting.disk.1) * 2;
        let is_fresh = |node: usize| {
            world.is_up(node)
                && !world.engine(node).is_some_and(|it| it.found().is_some() && !it.is_fresh())
        };
        let founding = match unfounded {
            true => FOUNDING.max(fresh_wait(setting.election_timeout)),
            false if world.places().into_iter().any(is_fresh) => {
                fresh_wait(setting.election_timeout)
            }
            false => Duration::ZERO,
        };
        // A node outside the core may become leader just after one of its connections broke without
        // notice.
        let reconnect = if setting.rest == Rest::Flapping { RECONNECT } else { Duration::ZERO };
        Bounds {
            election,
            wait: wait + setting.election_timeout * leaders::MAX_EXTRA_TIMEOUTS + trip * 4,
            founding,
            leader: wait * 3 + election * 7 + founding,
            members: election * 20,
            request: election * 2 + trip * 4 + reconnect,
            converged: election * 20,
        }
    }
}

/// Returns how long voters that have restarted wait for an absent one, with the time until they
/// notice the end.
fn fresh_wait(election_timeout: Duration) -> Duration {
    election_timeout * 12
}

/// Runs until a condition holds, which must be within a time limit.
fn must<'w>(
    world: &mut World<'w>,
    rule: Rule,
    within: Duration,
    otherwise: &str,
    goal: impl FnMut(&World<'w>) -> bool,
) -> Result<(), Violation> {
    let until = world.now + within;
    if world.run(until, goal)? {
        return Ok(());
    }
    Err(too_late(world, rule, within, otherwise))
}

/// Returns the violation of a time limit, with the state of all nodes.
fn too_late(world: &World<'_>, rule: Rule, within: Duration, otherwise: &str) -> Violation {
    let stands =
        world.places().into_iter().map(|node| stand(world, node)).collect::<Vec<_>>().join("; ");
    let comes_to = explained(world);
    Violation::new(
        rule,
        format!("{otherwise} within {within:?}: {stands}. The nodes report: {comes_to}"),
    )
}

/// Explains the statuses of all nodes that are up.
fn explained(world: &World<'_>) -> Explanation {
    let living = world.places().into_iter().filter_map(|node| world.engine(node));
    explain(&living.map(Engine::status).collect::<Vec<_>>())
}

/// Describes the state of a node.
fn stand(world: &World<'_>, node: usize) -> String {
    let Some(engine) = world.engine(node) else { return format!("{} is down", name(node)) };
    let vitals = engine.vitals();
    let leader = engine.leader().map_or("nobody", |id| id.as_str());
    let seat = if engine.is_member() { "" } else { ", not admitted" };
    let (role, term, last, commit) = (vitals.role, vitals.term, vitals.last, vitals.commit);
    format!(
        "{} is {role} t{term}, follows {leader}, last {last}, commit {commit}{seat}",
        name(node)
    )
}

fn everybody(world: &World<'_>) -> Vec<usize> {
    (0..world.setting.nodes).collect()
}

fn highest_term(world: &World<'_>, core: &[usize]) -> u64 {
    let together = core.iter().filter(|node| !world.has_own_cluster(**node));
    together.filter_map(|node| world.vitals(*node)).map(|vitals| vitals.term.0).max().unwrap_or(0)
}

/// Returns whether all nodes of the core follow the same leader and are admitted.
fn settled(world: &World<'_>, core: &[usize]) -> bool {
    let Some((leader, term)) = world.leader() else { return false };
    let follows = |node: &usize| {
        let Some(engine) = world.engine(*node) else { return false };
        let same = engine.leader().is_some_and(|id| *id == world.id(leader));
        same && engine.vitals().term == term && engine.is_member()
    };
    core.iter().all(follows)
}

fn converge(world: &mut World<'_>, core: &[usize], bounds: &Bounds) -> Result<(), Violation> {
    let last =
        core.iter().filter_map(|node| world.vitals(*node)).map(|vitals| vitals.last.index).max();
    let within = |world: &mut World<'_>| {
        must(
            world,
            Rule::V3,
            bounds.converged,
            "the surviving majority does not converge",
            |world| converged(world, core),
        )
    };
    let result = within(world);
    let has_followed =
        |node: &usize| world.vitals(*node).is_some_and(|vitals| Some(vitals.applied) >= last);
    if result.is_ok() || !core.iter().all(has_followed) {
        return result;
    }
    // A lease that lives for less than a trip takes is renewed so often that a follower always
    // lacks the last entry.
    for node in world.places() {
        for handle in world.engine(node).map(Engine::leases).unwrap_or_default() {
            world.ask(node, Request::EndLease { handle }, bounds.request);
        }
    }
    within(world)
}

fn converged(world: &World<'_>, core: &[usize]) -> bool {
    let state = |node: &usize| {
        let engine = world.engine(*node)?;
        let vitals = engine.vitals();
        (vitals.applied == vitals.last.index).then(|| (vitals.applied, engine.state_hash()))
    };
    let first = state(&core[0]);
    first.is_some() && core.iter().all(|node| state(node) == first)
}

impl fmt::Display for Ran {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let seconds = self.simulated.as_millis();
        write!(
            f,
            "{}.{:03} simulated seconds, {} requests (at most {} in flight, {} ended as unknown), \
             digest {:032x}",
            seconds / 1000,
            seconds % 1000,
            self.asked,
            self.most_in_flight,
            self.unknown,
            self.digest
        )
    }
}
