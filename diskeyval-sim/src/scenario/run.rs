//! Runs a plan: a fault phase, then a recovery phase in which a majority must make progress.

mod addresses;
mod catch_up;
mod expiry;
mod failover;
mod init;
mod leaders;
mod leases;
mod mass_expiry;
mod narrow_links;
mod old_copies;
mod outside;
mod programs;
mod quota;
mod ranges;
mod restores;
mod returns;
mod room;
mod sick_machines;
mod small_changes;
mod small_volumes;

use core::fmt;
use core::time::Duration;

use diskeyval_checker::history::History;
use diskeyval_core::{
    Answer, Command, Engine, Explanation, NodeId, Outcome, RaftRole, Read, Request, explain,
};

use crate::cluster::{DRIFT, State, Watchers, World, limits_of, node_id};
use crate::rules::conduct::longest_wait;
use crate::rules::invariants::Invariants;
use crate::schedule::plan::extra::ExtraSetting;
use crate::schedule::plan::{Plan, Rest};
use crate::schedule::steps::Variants;
use crate::trace::coverage::Coverage;
use crate::trace::notes::{Note, What, name};
use crate::trace::observe::{Checker, Time, Violation};
use crate::workload::callers::Callers;
use crate::workload::caught;
use crate::workload::clients::Clients;
use crate::workload::procedures::Procedures;
use crate::workload::program::Program;
pub(super) use leaders::MOST_TERMS;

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

/// Receives every event.
pub type Tell<'w> = Box<dyn FnMut(Note) + 'w>;

/// What a run returns in addition to its result.
#[derive(Default)]
pub struct Wanted<'w> {
    /// Receives every event.
    pub notes: Option<Tell<'w>>,
    /// Whether to record the history, and to check it separately.
    pub history: bool,
}

/// The key that the run itself writes and reads in the end.
const OWN_KEY: &str = "last";

/// How long a dial or a dead connection of the fault phase may still delay a node: the time after
/// which an engine closes a silent connection, and the longest pause before it dials again.
pub(super) const RECONNECT: Duration = Duration::from_secs(4);

/// How long a bootstrap may take if some members are silent.
const FOUNDING: Duration = Duration::from_secs(11);

/// The longest timeout of a client request.
const LONGEST_BUDGET: Duration = Duration::from_secs(6);

/// Runs a plan with the standard clients, and checks all rules.
pub fn run(plan: &Plan, wanted: Wanted<'_>) -> Ran {
    run_without(plan, wanted, &[])
}

/// Runs a plan with the standard clients, and ignores violations of these rules.
pub fn run_without(plan: &Plan, wanted: Wanted<'_>, off: &[&str]) -> Ran {
    let mut invariants = invariants(plan).without(off);
    // With two clusters, the history would mix their answers; the checkers distinguish them.
    let (checkers, history) = match has_models(plan) {
        true => (vec![&mut invariants as &mut dyn Checker], wanted.history && !plan.parts()),
        false => (Vec::new(), false),
    };
    let mut ran = run_watched(plan, checkers, Wanted { history, ..wanted });
    ran.violation = ran.violation.filter(|violation| !off.contains(&violation.rule));
    ran
}

/// Returns `true` if the reference models can follow a plan. A node that may lose what it has
/// promised keeps none of their rules, and they do not know the keys of a backup.
pub(crate) fn has_models(plan: &Plan) -> bool {
    let variants = Variants::of(plan);
    !plan.forgets() && variants.init() != Some(true) && variants.returns.is_none()
}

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
        .with_expiry(setting.election_timeout, plan.has_even_clocks());
    match setting.lease && plan.has_even_clocks() {
        true => invariants
            .with_leases(setting.election_timeout * (1000 - DRIFT) / 1000)
            .without_leases_of((0..setting.nodes).filter(|node| !variants.allows_leases(*node))),
        false => invariants,
    }
}

/// Runs a plan with the standard clients, or with the programs that it says, observed by
/// `checkers`.
pub fn run_watched<'w>(plan: &Plan, checkers: Vec<&'w mut dyn Checker>, wanted: Wanted<'w>) -> Ran {
    run_observed(plan, Watchers::new(checkers, wanted.notes), wanted.history)
}

pub(crate) fn run_observed(plan: &Plan, watchers: Watchers<'_>, with_history: bool) -> Ran {
    if Variants::of(plan).has_callers() {
        return run_program(plan, &mut Callers::default(), watchers);
    }
    if plan.setting.has_programs() {
        return run_program(plan, &mut Procedures::new(plan), watchers);
    }
    let mut clients = Clients::new(&Variants::of(plan));
    clients.history = with_history.then(Vec::new);
    let mut ran = run_program(plan, &mut clients, watchers);
    clients.close();
    ran.asked = clients.asked;
    ran.unknown = clients.unknown;
    ran.most_in_flight = clients.most_in_flight;
    ran.history = clients.history.map(History::from_iter);
    if let (None, Some(history)) = (&ran.violation, &ran.history) {
        let report = diskeyval_checker::report::check(history);
        let found = report.violations().next().map(|found| {
            format!("the history is not linearizable, or has another violation: {found}")
        });
        let undecided = report.undecided.first();
        let undecided =
            undecided.map(|key| format!("the check of the history gave up on the key {key:?}"));
        ran.violation = found.or(undecided).map(|what| Violation { rule: "E1", what });
    }
    ran
}

/// Runs a plan with a user's program on top of the store.
pub(crate) fn run_program(plan: &Plan, program: &mut dyn Program, watchers: Watchers<'_>) -> Ran {
    let world: &mut World<'_> = &mut State::new(plan, (program, watchers));
    let result =
        caught::catch(|| go(world)).unwrap_or_else(|what| Err(Violation { rule: "assert", what }));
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
    if let Some(case) = world.variants.returns {
        return returns::run(world, case);
    }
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
    init::repeat(world, &core, &bounds)?;
    let (core, before) = match world.setting.reshape {
        // A node that a Byzantine peer has told of a later term makes the others enter it.
        None => (core.clone(), highest_term(world, &everybody(world))),
        Some(_) => (the_members(world, &bounds)?, highest_term(world, &core)),
    };
    leaders::one_is_elected(world, &core, &bounds)?;
    must(
        world,
        "V1",
        bounds.leader,
        "the surviving majority has no leader that all of it follows",
        |world| settled(world, &core),
    )?;
    if world.setting.rest == Rest::Fine && world.setting.reshape.is_none() {
        // A node that has lost its disk is admitted again, since a majority has its data and is up.
        must(world, "V4", bounds.leader, "a node is not admitted", World::all_are_admitted)?;
    }
    if world.has_quota() {
        quota::make_room(world, core[0], &bounds)?;
    }
    if world.setting.rest == Rest::Flapping {
        world.let_flap(&core);
    }
    if world.variants.is_of_user() || world.variants.has_ranges() {
        return programs::finish(world, &core, &bounds);
    }
    go_on(world, &core, &bounds)?;
    expiry::keys_are_soon_gone(world, &core, &bounds)?;
    room::go_on_beside_a_full_disk(world, &core, &bounds)?;
    let mut before = before;
    if outside::clients_go_on(world, &core, &bounds)? {
        ranges::end_together(world, &bounds)?;
        if addresses::all_nodes_move(world, &core, &bounds)? {
            // Each restart of a leader has begun another term.
            before = highest_term(world, &core);
        }
    }
    let alone = world.own_clusters();
    restores::hide_recovered_directories(world, &alone, &bounds)?;
    must(
        world,
        "V1",
        bounds.leader,
        "a node that forced a new cluster does not become its leader",
        |world| {
            alone.iter().all(|node| {
                world.vitals(*node).is_some_and(|vitals| vitals.role == RaftRole::Leader)
            })
        },
    )?;
    go_on(world, &alone, &bounds)?;
    end_program(world, &core, &bounds)?;
    // A node that is no member in the end may have been in a later term.
    let grown = world.elections_between(before, highest_term(world, &core));
    leaders::needed_few_terms(world, grown)?;
    leaders::none_leads_alone(world, &core)?;
    if world.setting.reshape.is_some() && core.len() < world.setting.nodes {
        leaders::are_undisturbed(world, &core, &bounds)?;
    }
    one_connection(world, &core)?;
    if world.setting.steady {
        leaders::stay(world, &core, &bounds)?;
    }
    work_under_load(world, &core, &bounds)?;
    leases::end_with_a_node(world, &core, &bounds)?;
    failover::a_crashed_leader_is_replaced_at_once(world, &core, &bounds)?;
    // The node that answered last may know of its write before the others do.
    converge(world, &core, &bounds)?;
    world.finish(&core)?;
    init::lose_volumes(world, &core)
}

/// Runs the recovery phase of replicas that have mended their cluster. Observers count as members.
pub(super) fn finish_replicas(world: &mut World<'_>, members: &[usize]) -> Result<(), Violation> {
    let bounds = Bounds::new(world, false);
    world.end_fault_phase();
    world.with_program(|program, hands| program.calm(hands));
    if world.variants.is_of_user() {
        return programs::finish(world, members, &bounds);
    }
    go_on(world, members, &bounds)?;
    end_program(world, members, &bounds)?;
    converge(world, members, &bounds)?;
    world.finish(members)
}

/// Waits until the program is done, and all its requests are answered.
fn end_program(world: &mut World<'_>, core: &[usize], bounds: &Bounds) -> Result<(), Violation> {
    programs::wait_until_done(world)?;
    leases::end_with_clients(world, core, bounds)?;
    await_answers(world, core, bounds)
}

fn await_answers(world: &mut World<'_>, core: &[usize], bounds: &Bounds) -> Result<(), Violation> {
    converge(world, core, bounds)?;
    must(world, "V2", LONGEST_BUDGET, "there is always an unanswered request", |world| {
        world.has_answered(core)
    })
}

/// Runs the steps under load that the settings ask for.
fn work_under_load(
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
            ExtraSetting::Quota { .. }
            | ExtraSetting::DefaultLimits {}
            | ExtraSetting::Callers {}
            | ExtraSetting::Ranges { .. }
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
fn leader_and_spare_follower(world: &World<'_>, core: &[usize]) -> Option<(usize, usize)> {
    let setting = &world.setting;
    let is_simple = setting.reshape.is_none() && core.len() == setting.nodes;
    let (leader, _) = world.leader().filter(|_| is_simple && settled(world, core))?;
    let follower = core.iter().find(|node| **node != leader && world.can_lose_state(**node))?;
    Some((leader, *follower))
}

/// Returns the members once there is no change in progress. All other nodes are up, too, and must
/// not disturb them.
fn the_members(world: &mut World<'_>, bounds: &Bounds) -> Result<Vec<usize>, Violation> {
    let are_settled = |world: &World<'_>| {
        world.members_in_the_end().is_some_and(|members| settled(world, &members))
    };
    let (within, otherwise) = (bounds.leader + bounds.members, "the membership changes do not end");
    must(world, "V1", within, otherwise, are_settled)?;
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
        must(world, "V1", within, otherwise, are_settled)?;
        // A process whose seat was emptied for the other one takes itself for a member until it
        // applies that entry. Then it halts.
        let commit =
            world.leader().and_then(|(leader, _)| world.vitals(leader)).map(|vitals| vitals.commit);
        let know_their_seats = |world: &World<'_>| {
            let has_applied =
                |node: &usize| world.vitals(*node).map(|vitals| vitals.applied) >= commit;
            are_settled(world) && world.members_in_the_end().iter().flatten().all(has_applied)
        };
        must(world, "V1", within, otherwise, know_their_seats)?;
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
    rule: &'static str,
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
fn too_late(world: &World<'_>, rule: &'static str, within: Duration, otherwise: &str) -> Violation {
    let stands =
        world.places().into_iter().map(|node| stand(world, node)).collect::<Vec<_>>().join("; ");
    let comes_to = explained(world);
    Violation {
        rule,
        what: format!("{otherwise} within {within:?}: {stands}. The nodes report: {comes_to}"),
    }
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
        must(world, "V3", bounds.converged, "the surviving majority does not converge", |world| {
            converged(world, core)
        })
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

/// Checks that every node of the core accepts new writes, several at once, and reads the last one
/// back.
fn go_on(world: &mut World<'_>, core: &[usize], bounds: &Bounds) -> Result<(), Violation> {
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
        must(world, "V2", bounds.request, &otherwise, taken)?;
        let read = world.ask(*node, read, bounds.request * 2);
        let otherwise = format!("{} has not answered a new read", name(*node));
        must(world, "V2", bounds.request, &otherwise, |world| world.own_answer(read).is_some())?;
        for ticket in writes.into_iter().chain([read]) {
            let served = matches!(
                world.own_answer(ticket),
                Some(Answer::Written(Ok(Outcome::Set { .. })) | Answer::Read(Ok(_)))
            );
            if !served {
                let said = world.own_answer(ticket).map(crate::workload::clients::tell);
                let comes_to = explained(world);
                let what = format!(
                    "{} should serve, but answers {said:?}. The nodes report: {comes_to}",
                    name(*node)
                );
                return Err(Violation { rule: "V2", what });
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
                return Err(Violation { rule: "L1", what });
            }
        }
    }
    Ok(())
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
