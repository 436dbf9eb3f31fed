//! Draws a plan: first the settings, with their own mixture of faults, then the faults and requests
//! with their times.
//!
//! Each run has few kinds of faults, with its own rates and parameters. If all runs had the same
//! mixture, they would all find the same errors.

#[cfg(feature = "simulator")]
mod budget;
#[cfg(feature = "simulator")]
mod init;
#[cfg(feature = "simulator")]
pub mod kinds;
#[cfg(feature = "simulator")]
mod load;
mod moments;
#[cfg(feature = "simulator")]
mod parts;
pub(crate) mod programs;
#[cfg(feature = "simulator")]
mod ranges;
mod replicas;
#[cfg(feature = "simulator")]
mod returns;
mod scenarios;
#[cfg(feature = "simulator")]
mod stops;

use core::ops::Range;
use core::time::Duration;

use diskeyval_proto::internal::SmallSort;

use crate::schedule::choice::Choices;
use crate::schedule::faults::Fault;
use crate::schedule::plan::BATCHED_KEYS;
use crate::schedule::plan::{
    Action, Ask, OUTSIDE, Plan, Request, Reshape, Rest, Setting, Step, Target, What,
};
use crate::schedule::targets::Targets;

/// The first seed of the runs under load: with large values, far links, and masses of keys. They
/// end at twice this number.
pub const FIRST_UNDER_LOAD: u64 = 1 << 61;

/// The same for the runs with the programs with locks.
pub(crate) const FIRST_WITH_PROGRAMS: u64 = 1 << 62;

/// The seeds of the runs with discovery.
pub const WITH_DISCOVERY: Range<u64> = 1 << 63..(1 << 63) + (1 << 61);

/// The seeds of the runs under pressure.
pub(crate) const UNDER_PRESSURE: Range<u64> = WITH_DISCOVERY.end..WITH_DISCOVERY.end + (1 << 60);

/// The seeds of the runs with stops and failovers.
pub(crate) const WITH_STOPS: Range<u64> = UNDER_PRESSURE.end..UNDER_PRESSURE.end + (1 << 60);

/// The seeds of the runs in which an operator starts the cluster.
pub(crate) const WITH_INIT: Range<u64> = WITH_STOPS.end..WITH_STOPS.end + (1 << 60);

/// The seeds of the runs whose programs count, add and append.
pub const WITH_RANGES: Range<u64> = WITH_INIT.end..WITH_INIT.end + (1 << 60);

/// The seeds of the runs in which data comes back from the past.
pub(crate) const WITH_RETURNS: Range<u64> = WITH_RANGES.end..WITH_RANGES.end + (1 << 60);

/// The seeds of the runs whose programs use the ready-made parts.
pub(crate) const WITH_PARTS: Range<u64> = WITH_RETURNS.end..u64::MAX;

/// From this number on, two of three seeds of each kind have a new cluster. The lower ones have an
/// upgraded one: recorded cases name them.
#[cfg(feature = "simulator")]
const FIRST_NEW: u64 = 1_000_000;

/// Options that are not drawn.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Wishes {
    /// The number of nodes, 1 to 7.
    pub nodes: Option<usize>,
    /// The length of the fault phase.
    pub hostile: Option<Duration>,
    /// The kinds of faults. If this is set, the plan has all of them; if it is `None`, some are
    /// drawn.
    pub faults: Option<Vec<Fault>>,
    /// Never force a new cluster from one node. That breaks guarantees which programs rely on.
    pub whole: bool,
}

impl Wishes {
    /// Returns `true` unless the kinds of faults are given, and lack this one.
    fn allow(&self, fault: Fault) -> bool {
        self.faults.as_ref().is_none_or(|faults| faults.contains(&fault))
    }

    /// Adds a fault to the steps, if its kind is allowed.
    fn add(&self, steps: &mut Vec<Step>, at: Duration, action: Action, lasting: Duration) {
        if action.fault().is_none_or(|fault| self.allow(fault)) {
            steps.push(action.at(at, lasting));
        }
    }
}

/// Draws the plan of a seed, and keeps it cheap. `wishes` must be possible: 1 to 7 nodes.
#[cfg(feature = "simulator")]
pub fn plan_of(seed: u64, wishes: &Wishes) -> Plan {
    let mut plan = of_its_kind(seed, wishes);
    let is_drawn = seed % (1 << 60) >= FIRST_NEW || WITH_PARTS.contains(&seed);
    plan.setting.habits.is_new =
        is_drawn && !(plan.setting.noise / 210).is_multiple_of(3) && !plan.has(Fault::OldProgram);
    if seed % (1 << 60) >= FIRST_NEW && !(plan.setting.noise / 630).is_multiple_of(4) {
        plan.steps.push(super::plan::ExtraSetting::Retransmits {}.step());
    }
    complete(plan)
}

/// Sets what follows from the rest of a plan that was drawn.
fn complete(mut plan: Plan) -> Plan {
    plan.setting.draw_noise(plan.setting.noise);
    plan.simplify_fallbacks();
    plan
}

#[cfg(feature = "simulator")]
fn of_its_kind(seed: u64, wishes: &Wishes) -> Plan {
    if WITH_DISCOVERY.contains(&seed) {
        return replicas_of(seed, wishes);
    }
    let mut choices = Choices::from_seed(seed);
    if UNDER_PRESSURE.contains(&seed) {
        return replicas::draw_pressure(&mut choices, wishes);
    }
    if WITH_INIT.contains(&seed) {
        return init::draw(&mut choices, wishes);
    }
    if WITH_RANGES.contains(&seed) {
        return ranges::draw(&mut choices, wishes);
    }
    if WITH_PARTS.contains(&seed) {
        return parts::draw(&mut choices, wishes);
    }
    if WITH_RETURNS.contains(&seed) {
        return returns::draw(&mut choices, wishes);
    }
    if WITH_STOPS.contains(&seed) {
        let mut plan = stops::draw(&mut choices, wishes);
        budget::limit_leases(&mut plan);
        return plan;
    }
    let begins_at = |first: u64| (first..2 * first).contains(&seed);
    let mut plan = if begins_at(FIRST_WITH_PROGRAMS) {
        programs::with_programs(
            draw(&mut choices, &Wishes { whole: true, ..wishes.clone() }),
            wishes,
        )
    } else if begins_at(FIRST_UNDER_LOAD) {
        load::draw(&mut choices, wishes)
    } else {
        draw(&mut choices, wishes)
    };
    budget::limit_leases(&mut plan);
    if wishes.hostile.is_none() {
        budget::shorten(&mut plan);
    }
    plan
}

/// Draws a plan with discovery from any seed.
#[cfg(feature = "simulator")]
fn replicas_of(seed: u64, wishes: &Wishes) -> Plan {
    let mut plan = replicas::draw(&mut Choices::from_seed(seed), wishes);
    budget::limit_leases(&mut plan);
    plan
}

/// Draws a plan. `wishes` must be possible: 1 to 7 nodes.
pub fn draw(choices: &mut Choices<'_>, wishes: &Wishes) -> Plan {
    let setting = draw_setting(choices, wishes);
    complete(draw_steps(choices, wishes, setting, Vec::new()))
}

/// Draws the faults and requests of a plan, in addition to `steps`.
fn draw_steps(
    choices: &mut Choices<'_>,
    wishes: &Wishes,
    setting: Setting,
    mut steps: Vec<Step>,
) -> Plan {
    draw_asks(choices, &setting, &mut steps);
    draw_faults(choices, wishes, &setting, &mut steps);
    scenarios::draw_renewals(choices, wishes, &setting, &mut steps);
    draw_watches(choices, &setting, &mut steps);
    draw_batches(choices, wishes, &setting, &mut steps);
    draw_expiry(choices, &setting, &mut steps);
    draw_outside_clients(choices, wishes, &setting, &mut steps);
    moments::draw(wishes, &setting, &mut steps);
    steps.retain(|step| step.at < setting.hostile);
    steps.small_sort_by_key(|step| step.at);
    Plan { setting, steps }
}

fn draw_setting(choices: &mut Choices<'_>, wishes: &Wishes) -> Setting {
    let noise = choices.below(1 << 32);
    let nodes =
        wishes.nodes.unwrap_or_else(|| *choices.pick(&[3, 3, 3, 5, 5, 5, 5, 4, 4, 2, 1, 6, 7]));
    let plain = Setting::plain(nodes);
    let hostile = wishes.hostile.unwrap_or_else(|| Duration::from_secs(choices.between(5, 40)));
    let quorum = nodes / 2 + 1;
    let size =
        if choices.chance(1, 2) { quorum } else { quorum + choices.place(nodes - quorum + 1) };
    let mut core: Vec<usize> = (0..nodes).collect();
    while core.len() > size {
        let gone = choices.place(core.len());
        core.remove(gone);
    }
    let rest = *choices.pick(Rest::ALL);
    let steady = choices.chance(1, 5);
    let election_timeout = Duration::from_millis(*choices.pick(&[300, 300, 300, 300, 150, 1000]));
    let heartbeat = election_timeout / *choices.pick(&[6, 6, 6, 10, 3]);
    // Without faults, the longest round trip is well below an election timeout.
    let longest = *choices.pick(&[500, 2_000, 5_000, 20_000]);
    let delay =
        (Duration::from_micros(choices.between(20, longest / 2)), Duration::from_micros(longest));
    let torn = *choices.pick(&[0, 0, 5, 100]);
    let slowest = *choices.pick(&[1, 100, 1_000, 10_000]);
    let disk = (Duration::from_micros(slowest / 10), Duration::from_micros(slowest));
    let buffer = *choices.pick(&[1 << 20, 1 << 20, 64 << 10]);
    let log_bytes =
        *choices.pick(&[1 << 30, 1 << 30, 1 << 30, 1 << 30, 1 << 30, 1 << 30, 1 << 30, 200_000]);
    let wipes = wishes.allow(Fault::Wipe);
    let doomed = wipes && nodes > 2 && choices.chance(1, 20);
    let ruins = wishes
        .faults
        .as_ref()
        .is_none_or(|faults| faults.iter().any(|fault| DAMAGE.contains(fault)));
    let ruin = ruins && !doomed && choices.chance(1, 20);
    let clocks = wishes
        .faults
        .as_ref()
        .is_some_and(|faults| faults.iter().any(|fault| CLOCKS.contains(fault)));
    let lease = !clocks && choices.chance(1, 6);
    let memory = nodes > 2 && !doomed && !ruin && choices.chance(1, 8);
    let reshapes = wishes.allow(Fault::Reshape);
    let may_reshape = reshapes && nodes > 1 && !doomed && !ruin;
    let reshape =
        (may_reshape && choices.chance(1, 4)).then(|| draw_reshape(choices, nodes, memory));
    // Flushes have at least 4 KiB, so the smallest threshold is soon reached.
    let compact_every =
        *choices.pick(&[64 << 10, 64 << 10, 64 << 10, 128 << 10, 256 << 10, 1 << 20]);
    // A majority can bootstrap the cluster. The others are admitted later.
    let mut late = Vec::new();
    if nodes > 2 && !doomed && choices.chance(1, 4) {
        for node in 0..choices.between(1, (nodes as u64 - 1) / 2) {
            let node = (usize::try_from(node).expect("small") + choices.place(nodes)) % nodes;
            late.push((node, Duration::from_millis(choices.between(500, 8_000))));
        }
        late.sort_unstable();
        late.dedup_by_key(|(node, _)| *node);
    }
    // These were drawn in any case, so that the other choices of a seed stay the same.
    let (core, rest, late) = match wishes.allow(Fault::StaysAway) {
        true => (core, rest, late),
        false => (plain.core.clone(), Rest::Fine, Vec::new()),
    };
    Setting {
        noise,
        hostile,
        core,
        rest,
        steady,
        election_timeout,
        heartbeat,
        delay,
        torn,
        disk,
        buffer,
        log_bytes,
        compact_every,
        late,
        doomed,
        ruin,
        memory,
        lease,
        reshape,
        ..plain
    }
}

/// Draws how the members change. If nodes may lose their state, a cluster needs at least three
/// voters to do without one.
fn draw_reshape(choices: &mut Choices<'_>, nodes: usize, memory: bool) -> Reshape {
    // The voters may not learn in time that a node has lost its state if another process uses its
    // name.
    let twin = nodes > 3 && !memory && choices.chance(1, 3);
    let all = nodes - usize::from(twin);
    let most = if memory { all - 3 } else { all - 1 - usize::from(twin) };
    let spare = choices.place(most + 1);
    let can_spare = all - spare >= 3;
    let least = if memory || can_spare && choices.chance(2, 3) { 3 } else { 1 };
    Reshape { spare, least, twin }
}

/// Draws client requests. They come in bursts, about twenty a second.
fn draw_asks(choices: &mut Choices<'_>, setting: &Setting, steps: &mut Vec<Step>) {
    let keys = *choices.pick(&[1, 2, 4, 8]);
    let clients = choices.between(2, 8);
    let largest = *choices.pick(&[0, 0, 3_000, 30_000]);
    // Sometimes all clients ask the same node.
    let crowd = *choices.pick(&[0, 0, 30, 80]);
    let reads_of_ten = choices.between(1, 7);
    let mut at = Duration::ZERO;
    while at < setting.hostile {
        let crowded = crowd > 0 && choices.chance(1, 10);
        let burst = if crowded { choices.between(10, crowd) } else { choices.between(1, 8) };
        let same = choices.place(setting.nodes);
        for _ in 0..burst {
            let request = if choices.below(10) < reads_of_ten {
                let fresh = if setting.lease { Request::GetLease } else { Request::Get };
                *choices.pick(&[Request::Get, fresh, fresh, Request::GetLocal])
            } else {
                draw_write(choices, largest)
            };
            let ask = Ask {
                client: choices.below(clients) + 1,
                node: if crowded { same } else { choices.place(setting.nodes) },
                key: choices.below(keys),
                request,
                budget: Duration::from_millis(*choices.pick(&[2_000, 2_000, 500, 5_000])),
            };
            let later = Duration::from_micros(choices.below(3_000));
            steps.push(Step { at: at + later, what: What::Ask(ask) });
        }
        at += Duration::from_millis(choices.between(5, 100 * burst));
    }
}

/// Draws requests about several keys, in half of all runs.
fn draw_watches(choices: &mut Choices<'_>, setting: &Setting, steps: &mut Vec<Step>) {
    if choices.chance(1, 2) {
        return;
    }
    let scans = choices.chance(1, 2);
    let mut at = Duration::ZERO;
    while at < setting.hostile {
        let request = match choices.below(8) {
            0 if scans => Request::Scan,
            1 if scans => Request::Backup,
            2..=4 => Request::Watch,
            _ => Request::WatchAll,
        };
        let ask = Ask {
            client: choices.below(3) + 1,
            node: choices.place(setting.nodes),
            key: choices.below(2),
            request,
            budget: Duration::from_millis(*choices.pick(&[100, 1_000, 5_000])),
        };
        steps.push(Step { at, what: What::Ask(ask) });
        at += Duration::from_millis(choices.between(5, 1_000));
    }
}

/// Draws batches and other requests about the same keys, in a quarter of all runs. In some of them,
/// nodes run the release before, which does not know batches.
fn draw_batches(
    choices: &mut Choices<'_>,
    wishes: &Wishes,
    setting: &Setting,
    steps: &mut Vec<Step>,
) {
    if !choices.chance(1, 4) {
        return;
    }
    if wishes.faults.is_none() && !setting.memory && !setting.doomed && choices.chance(1, 2) {
        scenarios::draw_old_programs(choices, setting, steps);
    }
    draw_requests(choices, setting, steps, [20, 100, 400], |drawn| match drawn {
        0..=5 => Request::Batch,
        6 | 7 => Request::Add,
        8 => Request::Get,
        9 => Request::WatchAll,
        10 => Request::SwapRevision,
        _ => Request::Set,
    });
}

/// Draws requests for the keys of batches, with one of these longest pauses in milliseconds.
/// `request` gets a number below 12.
fn draw_requests(
    choices: &mut Choices<'_>,
    setting: &Setting,
    steps: &mut Vec<Step>,
    pauses: [u64; 3],
    request: impl Fn(u64) -> Request,
) {
    let pause = *choices.pick(&pauses);
    let mut at = Duration::ZERO;
    while at < setting.hostile {
        let request = request(choices.below(12));
        let ask = Ask {
            client: choices.below(3) + 1,
            node: choices.place(setting.nodes),
            key: BATCHED_KEYS + choices.below(3),
            request,
            budget: Duration::from_millis(*choices.pick(&[2_000, 500, 5_000])),
        };
        steps.push(Step { at, what: What::Ask(ask) });
        at += Duration::from_millis(choices.between(1, pause));
    }
}

/// Draws keys that expire, and leases, in a fifth of all runs. Other requests are about the same
/// keys.
fn draw_expiry(choices: &mut Choices<'_>, setting: &Setting, steps: &mut Vec<Step>) {
    if !choices.chance(1, 5) {
        return;
    }
    draw_requests(choices, setting, steps, [50, 200, 800], |drawn| match drawn {
        0..=4 => Request::SetExpiring,
        5 | 6 => Request::Lease,
        7 => Request::EndLease,
        8 => Request::Batch,
        9 => Request::WatchAll,
        10 => Request::Get,
        _ => Request::Set,
    });
}

/// Draws clients outside the cluster, in a quarter of all runs. They lose their nodes and their
/// sessions.
fn draw_outside_clients(
    choices: &mut Choices<'_>,
    wishes: &Wishes,
    setting: &Setting,
    steps: &mut Vec<Step>,
) {
    let forces = |step: &Step| step.fault() == Some(Fault::Recover);
    if setting.doomed || setting.ruin || steps.iter().any(forces) || !choices.chance(1, 4) {
        return;
    }
    let (clients, first) = (choices.between(1, 3), steps.len());
    draw_requests(choices, setting, steps, [50, 200, 800], |drawn| match drawn {
        0..=3 => Request::Batch,
        4 => Request::Add,
        5 => Request::SetExpiring,
        6 => Request::Lease,
        7 => Request::Get,
        8 | 9 => Request::GetLocal,
        10 => Request::WatchAll,
        _ => Request::Scan,
    });
    for step in &mut steps[first..] {
        if let What::Ask(ask) = &mut step.what {
            ask.client = OUTSIDE + (ask.client - 1) % clients;
        }
    }
    if wishes.faults.is_some() {
        return;
    }
    let pause = *choices.pick(&[300, 1_000, 5_000]);
    let mut at = Duration::ZERO;
    while at < setting.hostile {
        let nodes = Targets::node(draw_target(choices, setting));
        let fault = *choices.pick(&[Fault::LostClients, Fault::LostClients, Fault::PausedClient]);
        let lasting = Duration::from_millis(*choices.pick(&[20, 500, 4_000]));
        steps.push(nodes.with_random(fault, choices.below(1 << 16)).at(at, lasting));
        at += Duration::from_millis(choices.between(10, pause));
    }
}

fn draw_write(choices: &mut Choices<'_>, largest: usize) -> Request {
    match choices.below(10) {
        0..=3 => Request::Set,
        4 => Request::Delete,
        5 => Request::Create,
        6 => Request::Swap,
        7..=9 if largest > 0 && choices.chance(1, 2) => Request::SetLarge(choices.place(largest)),
        7 | 8 => Request::SwapRevision,
        _ => Request::Set,
    }
}

fn draw_faults(
    choices: &mut Choices<'_>,
    wishes: &Wishes,
    setting: &Setting,
    steps: &mut Vec<Step>,
) {
    if setting.doomed {
        return scenarios::draw_lost_majority(choices, wishes, setting, steps);
    }
    let armed: Vec<Fault> = match &wishes.faults {
        Some(faults) => {
            let may_be = |fault: &Fault| match fault {
                Fault::PutBack => setting.ruin,
                Fault::Reshape => setting.reshape.is_some(),
                fault if DRAWN_ELSEWHERE.contains(fault) => false,
                fault if STOPPING.contains(fault) => setting.reshape.is_none(),
                _ => true,
            };
            faults.iter().copied().filter(may_be).collect()
        }
        None => draw_fault_kinds(choices, setting),
    };
    if armed.is_empty() {
        return;
    }
    let pause = *choices.pick(&[200, 600, 2_000]);
    let longest = *choices.pick(&[100, 500, 2_000, 6_000]);
    if scenarios::draw(choices, wishes, setting, steps) {
        return;
    }
    let begin = if choices.chance(1, 2) { Duration::from_secs(2) } else { Duration::ZERO };
    let mut at = begin;
    loop {
        at += Duration::from_micros(choices.between(10_000, 2_000 * pause));
        if at >= setting.hostile {
            return;
        }
        let first = draw_fault(choices, &armed, setting, longest);
        steps.push(first.at(at));
        // A single fault is the easiest to survive, so others may hit the same node at the same
        // time.
        while choices.chance(1, 3) {
            let more = draw_fault(choices, &armed, setting, longest);
            steps.push(DrawnFault { nodes: first.nodes, ..more }.at(at));
        }
    }
}

/// Faults that are settings of a plan, or that only programs notice.
const DRAWN_ELSEWHERE: &[Fault] = &[Fault::StaysAway, Fault::WrongDate];

/// Faults that a disk does not report. A cluster that is busy with damage finds nothing else, so
/// few runs have them.
const DAMAGE: &[Fault] = &[
    Fault::BitFlip,
    Fault::ZeroedSector,
    Fault::MisdirectedWrite,
    Fault::LostFile,
    Fault::SwappedFile,
    Fault::PutBack,
];

/// Faults after which a node may stop until an operator acts: it finds the superblock of another
/// one, for example. While the members change, all of them are needed.
const STOPPING: &[Fault] = &[Fault::FailedRead, Fault::SwappedFile];

/// Faults that break the assumptions of leases.
const CLOCKS: &[Fault] = &[Fault::ClockRate, Fault::ClockStep, Fault::ClockStop];

/// Faults that a disk reports.
const FAILURES: &[Fault] =
    &[Fault::FullDisk, Fault::FailedSync, Fault::FailedWrite, Fault::FailedRead];

fn draw_fault_kinds(choices: &mut Choices<'_>, setting: &Setting) -> Vec<Fault> {
    let (fails, is_damaged) = (choices.chance(1, 3), setting.ruin || choices.chance(1, 3));
    let may_be = |fault: &Fault| match fault {
        Fault::PutBack => setting.ruin,
        fault if DRAWN_ELSEWHERE.contains(fault) => false,
        fault if CLOCKS.contains(fault) => !setting.lease,
        fault if STOPPING.contains(fault) && setting.reshape.is_some() => false,
        Fault::Reshape | Fault::Recover | Fault::Renew | Fault::OldProgram => false,
        // Few runs have clients outside the cluster.
        Fault::LostClients | Fault::PausedClient => false,
        Fault::Wipe => setting.reshape.is_none_or(Reshape::may_lose_state),
        fault if DAMAGE.contains(fault) => {
            is_damaged && setting.reshape.is_none_or(Reshape::may_lose_state)
        }
        fault => fails || !FAILURES.contains(fault),
    };
    Fault::ALL.iter().copied().filter(may_be).filter(|_| choices.chance(1, 3)).collect()
}

/// The choices that each random fault takes.
#[derive(Clone, Copy)]
struct DrawnFault {
    fault: Fault,
    nodes: Targets,
    lasting: Duration,
    /// It decides the other parameters.
    number: u64,
}

impl DrawnFault {
    fn at(self, at: Duration) -> Step {
        self.nodes.with_random(self.fault, self.number).at(at, self.lasting)
    }
}

fn draw_fault(
    choices: &mut Choices<'_>,
    armed: &[Fault],
    setting: &Setting,
    longest: u64,
) -> DrawnFault {
    DrawnFault {
        fault: *choices.pick(armed),
        nodes: Targets {
            one: draw_target(choices, setting),
            other: draw_target(choices, setting),
            group: choices.below(1 << setting.nodes),
        },
        lasting: Duration::from_micros(choices.between(1_000, 1_000 * longest)),
        number: choices.below(1 << 16),
    }
}

/// Draws a node: often a leader or a candidate, where most errors are.
fn draw_target(choices: &mut Choices<'_>, setting: &Setting) -> Target {
    match choices.below(5) {
        0..=2 => Target::Node(choices.place(setting.nodes)),
        3 => Target::Leader,
        _ => Target::Candidate,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_plan_is_possible_and_in_order() {
        for seed in 0..300 {
            for draw in [draw, load::draw, replicas::draw, stops::draw] {
                let plan = draw(&mut Choices::from_seed(seed), &Wishes::default());
                assert_eq!(plan.check(), Ok(()), "seed {seed}");
                assert!(plan.steps.is_sorted_by_key(|step| step.at));
                assert!(plan.steps.iter().all(|step| step.at < plan.setting.hostile));
            }
        }
    }

    #[test]
    fn fixed_options_are_respected() {
        let wishes = Wishes {
            nodes: Some(3),
            hostile: Some(Duration::from_secs(7)),
            faults: Some(vec![Fault::Crash]),
            whole: false,
        };
        for seed in 0..50 {
            let plan = draw(&mut Choices::from_seed(seed), &wishes);
            assert_eq!((plan.setting.nodes, plan.setting.hostile), (3, Duration::from_secs(7)));
            let other = |step: &&Step| match &step.what {
                What::Ask(_) => false,
                _ => step.fault() != Some(Fault::Crash),
            };
            assert_eq!(plan.steps.iter().find(other), None);
            let Setting { rest, late, core, .. } = plan.setting;
            assert_eq!((rest, late.len(), core.len()), (Rest::Fine, 0, 3), "nobody stays away");
        }
    }

    #[test]
    fn any_bytes_draw_a_plan() {
        for length in 0..200usize {
            let bytes: Vec<u8> =
                (0..length).map(|at| u8::try_from(at * 37 % 251).expect("small")).collect();
            let plan = draw(
                &mut Choices::from_bytes(&bytes),
                &Wishes { hostile: Some(Duration::from_secs(1)), ..Wishes::default() },
            );
            assert_eq!(plan.setting.check(), Ok(()));
        }
    }
}
