//! Scenarios: sequences of faults at certain moments, which random faults would hardly ever
//! produce.

use core::time::Duration;

use super::{CLOCKS, Wishes, draw_target};
use crate::schedule::choice::Choices;
use crate::schedule::faults::Fault;
use crate::schedule::plan::{Action, Ask, Request, Setting, Step, Target, What};
use crate::schedule::targets::{Targets, reconfigure, slow_disk, slow_link, transfer};

/// Draws scenarios that the settings allow. Returns whether there are to be no other faults.
pub(super) fn draw(
    choices: &mut Choices<'_>,
    wishes: &Wishes,
    setting: &Setting,
    steps: &mut Vec<Step>,
) -> bool {
    if setting.nodes > 3 && setting.reshape.is_some() && choices.chance(1, 3) {
        draw_half_changes(choices, wishes, setting, steps);
        return choices.chance(2, 3);
    }
    // Some clusters bootstrap undisturbed.
    draw_bootstrap_faults(choices, wishes, setting, steps);
    if setting.reshape.is_some() {
        draw_reshapes(choices, wishes, setting, steps);
    }
    if setting.nodes > 2 && setting.lease && choices.chance(1, 3) {
        draw_late_answers(choices, wishes, setting, steps);
    }
    if setting.nodes > 2 && setting.lease && choices.chance(1, 2) {
        draw_early_votes(choices, wishes, setting, steps);
    }
    if setting.nodes > 2 && !wishes.whole && choices.chance(1, 6) {
        draw_recovery(choices, wishes, setting, steps);
    }
    if setting.nodes > 2 && choices.chance(1, 6) {
        draw_isolated_leaders(choices, wishes, setting, steps);
    }
    if setting.nodes > 2 && setting.compact_every <= 128 << 10 && choices.chance(1, 6) {
        draw_lagging_nodes(choices, wishes, setting, steps);
    }
    false
}

/// Disturbs the bootstrap and the admission of late nodes. Both take only a moment, so random
/// faults would miss them.
fn draw_bootstrap_faults(
    choices: &mut Choices<'_>,
    wishes: &Wishes,
    setting: &Setting,
    steps: &mut Vec<Step>,
) {
    let hostile = setting.hostile;
    let mut act = |at: Duration, fault: Fault, one: Target, other: Target, lasting: Duration| {
        let nodes = Targets { one, other, group: 1 };
        if at < hostile {
            wishes.add(steps, at, nodes.hit_by(fault), lasting);
        }
    };
    for (node, at) in &setting.late {
        for _ in 0..4 {
            // By then, a leader may have connected to it and admitted it in an entry that only the
            // leader has.
            let longest = u64::try_from(setting.delay.1.as_micros()).unwrap_or(u64::MAX);
            let soon = *at + Duration::from_micros(choices.below(12 * longest));
            let lasting = Duration::from_millis(choices.between(100, 1_500));
            let fault = *choices.pick(&[
                Fault::Isolate,
                Fault::Crash,
                Fault::Partition,
                Fault::Freeze,
                Fault::Wipe,
            ]);
            let target = if fault == Fault::Wipe { Target::Node(*node) } else { Target::Leader };
            act(soon, fault, target, target, lasting);
        }
    }
    if choices.chance(1, 8) {
        for _ in 0..30 {
            let at = Duration::from_millis(choices.below(1_500));
            let [one, other] = [(); 2].map(|()| Target::Node(choices.place(setting.nodes)));
            act(at, Fault::CutLink, one, other, Duration::ZERO);
        }
    }
}

/// Isolates one leader after the other, with entries that no other node has and a clock that hides
/// how long that takes, while clients continue. Logs diverge, and a former leader may return stale
/// answers.
fn draw_isolated_leaders(
    choices: &mut Choices<'_>,
    wishes: &Wishes,
    setting: &Setting,
    steps: &mut Vec<Step>,
) {
    let large = choices.chance(1, 2);
    let mut at = Duration::from_millis(choices.between(1_500, 4_000));
    for _ in 0..choices.between(2, 5) {
        let lasting = Duration::from_millis(choices.between(600, 2_500));
        let clock = *choices.pick(&[Fault::ClockStop, Fault::ClockRate, Fault::SlowDisk]);
        // A wrong rate is the slowest.
        let number = if clock == Fault::ClockRate { 0 } else { choices.below(400) };
        for (fault, number) in [(clock, number), (Fault::Isolate, 0)] {
            if wishes.allow(fault) && !(setting.lease && CLOCKS.contains(&fault)) {
                let action = Targets::node(Target::Leader).with_random(fault, number);
                steps.push(action.at(at + Duration::from_micros(choices.below(5_000)), lasting));
            }
        }
        let mut then = at;
        while then < at + lasting {
            for node in 0..setting.nodes {
                let request = match choices.below(4) {
                    0 | 1 if setting.lease => Request::GetLease,
                    0 | 1 => Request::Get,
                    2 if large => Request::SetLarge(choices.place(8_000)),
                    _ => Request::Set,
                };
                let budget = Duration::from_millis(*choices.pick(&[2_000, 500]));
                let ask =
                    Ask { client: node as u64 + 1, node, key: choices.below(2), request, budget };
                steps.push(Step { at: then, what: What::Ask(ask) });
            }
            then += Duration::from_millis(choices.between(20, 200));
        }
        at += lasting / 2 + Duration::from_millis(choices.between(100, 1_500));
    }
}

/// Delays messages to a leader, but not those from it. Then either nothing from the leader arrives
/// any more, or it is asked to hand over. It learns late of the new leader, while clients continue
/// and read by leases.
fn draw_late_answers(
    choices: &mut Choices<'_>,
    wishes: &Wishes,
    setting: &Setting,
    steps: &mut Vec<Step>,
) {
    let timeout = u64::try_from(setting.election_timeout.as_millis()).unwrap_or(u64::MAX);
    let mut at = Duration::from_millis(choices.between(1_500, 4_000));
    for _ in 0..choices.between(2, 5) {
        // With a longer delay, it would not stay the leader.
        let late = choices.between(timeout / 3, timeout * 9 / 10).min(399);
        let lasting = setting.election_timeout * 8;
        let (other, leader) = (Target::Node(choices.place(setting.nodes)), Target::Leader);
        for node in 0..setting.nodes {
            wishes.add(steps, at, slow_link(Target::Node(node), leader, late), lasting);
        }
        at += setting.election_timeout * 2 + Duration::from_micros(choices.below(1_000 * timeout));
        let mute = Action::Mute { node: leader.into() };
        wishes.add(steps, at, if choices.chance(1, 2) { mute } else { transfer(other) }, lasting);
        let over = at + setting.election_timeout * 4;
        while at < over {
            for node in 0..setting.nodes {
                let request = *choices.pick(&[Request::GetLease, Request::GetLease, Request::Set]);
                let budget = Duration::from_millis(500);
                let ask =
                    Ask { client: node as u64 + 1, node, key: choices.below(2), request, budget };
                steps.push(Step { at, what: What::Ask(ask) });
            }
            at += Duration::from_millis(choices.between(5, 40));
        }
        at = over + lasting;
    }
}

/// Makes a node start an election less than an election timeout after other nodes had contact with
/// their leader, which may rely on its lease until then. Either the node is isolated until it is
/// about to start an election, and the leader restarts. Or the leader tells it to start an
/// election, and its messages arrive late.
fn draw_early_votes(
    choices: &mut Choices<'_>,
    wishes: &Wishes,
    setting: &Setting,
    steps: &mut Vec<Step>,
) {
    let timeout = u64::try_from(setting.election_timeout.as_micros()).unwrap_or(u64::MAX);
    let trip = u64::try_from(setting.delay.1.as_micros()).unwrap_or(u64::MAX);
    let mut at = Duration::from_millis(choices.between(1_500, 4_000));
    for _ in 0..choices.between(3, 8) {
        let one = choices.place(setting.nodes);
        let nodes = Targets { group: !(1 << one), ..Targets::node(Target::Node(one)) };
        if choices.chance(1, 2) {
            let lonely = Duration::from_micros(choices.between(timeout / 3, timeout * 3 / 2));
            wishes.add(steps, at, nodes.hit_by(Fault::Isolate), lonely);
            at += lonely;
            let short = Duration::from_micros(choices.between(1_000, 1_000 + timeout / 8));
            wishes.add(steps, at, nodes.hit_by(Fault::PowerCut), short);
        } else {
            let late = Duration::from_micros(choices.between(timeout, timeout * 5 / 2));
            wishes.add(steps, at, nodes.hit_by(Fault::Mute), late);
            let soon = at + Duration::from_micros(choices.below(trip + 1));
            wishes.add(steps, soon, transfer(nodes.one), Duration::from_secs(1));
            at += late;
        }
        at += setting.election_timeout * 4 + Duration::from_millis(choices.below(1_000));
    }
}

/// Isolates a node for so long that it has no leader, and asks it to force a new cluster. It may
/// crash just before or after that is durable. Later the network heals.
fn draw_recovery(
    choices: &mut Choices<'_>,
    wishes: &Wishes,
    setting: &Setting,
    steps: &mut Vec<Step>,
) {
    let trip = u64::try_from((setting.delay.1 + setting.disk.1).as_micros()).unwrap_or(u64::MAX);
    let hostile = u64::try_from(setting.hostile.as_millis()).unwrap_or(u64::MAX);
    let mut at = Duration::from_millis(choices.between(1_500, hostile.max(2_000)));
    let one = draw_target(choices, setting);
    let one = if choices.chance(1, 3) { one } else { Target::Node(choices.place(setting.nodes)) };
    let node = Targets::node(one);
    wishes.add(steps, at, node.hit_by(Fault::Isolate), setting.election_timeout * 6);
    let recover = node.with_random(Fault::Recover, choices.below(2));
    // If it is too early, the request is refused. So it is repeated.
    for _ in 0..3 {
        at += setting.election_timeout + Duration::from_millis(choices.between(0, 400));
        wishes.add(steps, at, recover, Duration::from_millis(choices.between(50, 1_000)));
        if choices.chance(1, 3) {
            let soon = at + Duration::from_micros(choices.below(12 * trip + 1));
            let fault =
                *choices.pick(&[Fault::Crash, Fault::Stop, Fault::FailedWrite, Fault::StalledDisk]);
            let lasting = Duration::from_millis(choices.between(50, 1_000));
            wishes.add(steps, soon, node.hit_by(fault), lasting);
        }
    }
}

/// Disconnects one node after the other for so long that the others compact the entries that it
/// lacks. When it returns, its entries and requests are outdated, and it needs a snapshot. During
/// the transfer, the leader or a connection fails.
fn draw_lagging_nodes(
    choices: &mut Choices<'_>,
    wishes: &Wishes,
    setting: &Setting,
    steps: &mut Vec<Step>,
) {
    let trip = u64::try_from(setting.delay.1.as_micros()).unwrap_or(u64::MAX);

    let mut at = Duration::from_millis(choices.between(1_500, 4_000));
    for _ in 0..choices.between(2, 5) {
        let lasting = Duration::from_millis(choices.between(600, 2_500));
        let away = if choices.chance(1, 2) {
            Target::Leader
        } else {
            Target::Node(choices.place(setting.nodes))
        };
        let node = Targets::node(away);
        wishes.add(steps, at, node.hit_by(Fault::Isolate), lasting);
        // Its disk may be slow, so that newer entries arrive before the older ones are durable.
        if choices.chance(1, 2) {
            let slow = lasting + Duration::from_millis(choices.between(50, 1_500));
            wishes.add(steps, at, node.with_random(Fault::SlowDisk, choices.below(1 << 16)), slow);
        }
        // Requests just before it is disconnected, and after.
        for _ in 0..choices.below(80) {
            let early = Duration::from_micros(choices.below(4 * trip + 1));
            let late = Duration::from_micros(choices.below(8 * trip + 1));
            let node = choices.place(setting.nodes);
            ask(choices, steps, at + late - early.min(at), node, Request::Set);
        }
        // Meanwhile the others continue.
        for _ in 0..choices.between(6, 30) {
            let then = at
                + Duration::from_micros(
                    choices.below(u64::try_from(lasting.as_micros()).unwrap_or(u64::MAX)),
                );
            let node = choices.place(setting.nodes);
            let request = Request::SetLarge(choices.place(30_000));
            ask(choices, steps, then, node, request);
        }
        at += lasting;
        for _ in 0..choices.below(4) {
            let within = *choices.pick(&[30 * trip, 30 * trip, 1_500_000]);
            let soon = at + Duration::from_micros(choices.below(within + 1));
            let lasting = Duration::from_millis(choices.between(50, 1_500));
            let fault = *choices.pick(&[
                Fault::Crash,
                Fault::Isolate,
                Fault::Freeze,
                Fault::Stop,
                Fault::CutLink,
            ]);
            let one = if fault == Fault::CutLink { away } else { Target::Leader };
            wishes.add(steps, soon, Targets::pair(one, Target::Leader).hit_by(fault), lasting);
        }
        at += Duration::from_millis(choices.between(100, 2_500));
    }
}

/// Changes the members again and again, while the leader or an incoming or outgoing member fails.
fn draw_reshapes(
    choices: &mut Choices<'_>,
    wishes: &Wishes,
    setting: &Setting,
    steps: &mut Vec<Step>,
) {
    let trip = u64::try_from((setting.delay.1 + setting.disk.1).as_micros()).unwrap_or(u64::MAX);
    let pause = *choices.pick(&[300, 1_000, 3_000]);
    let trouble = choices.below(4);
    let mut at = Duration::from_millis(choices.between(1_000, 4_000));
    while at < setting.hostile {
        let nodes = Targets {
            one: draw_target(choices, setting),
            other: Target::Node(choices.place(setting.nodes)),
            group: choices.below(1 << setting.nodes),
        };
        let lasting = Duration::from_millis(choices.between(750, 3_000));
        steps.push(nodes.with_random(Fault::Reshape, choices.below(1 << 8)).at(at, lasting));
        // Another node requests another change meanwhile.
        if choices.chance(1, 6) {
            let nodes = Targets { one: Target::Node(choices.place(setting.nodes)), ..nodes };
            let soon = at + Duration::from_micros(choices.below(20 * trip + 1));
            steps.push(nodes.with_random(Fault::Reshape, choices.below(1 << 8)).at(soon, lasting));
        }
        for _ in 0..choices.below(trouble + 1) {
            let fault = *choices.pick(&[
                Fault::Crash,
                Fault::Isolate,
                Fault::Partition,
                Fault::Freeze,
                Fault::CutLink,
                Fault::OneWay,
                Fault::Mute,
                Fault::Stop,
                Fault::Snapshot,
                Fault::Snapshot,
            ]);
            let soon = at + Duration::from_micros(choices.below(24 * trip + 1));
            let one = if choices.chance(2, 3) { Target::Leader } else { nodes.other };
            let group = choices.below(1 << setting.nodes);
            let lasting = Duration::from_millis(choices.between(50, 2_500));
            let nodes = Targets { one, other: Target::Leader, group };
            wishes.add(steps, soon, nodes.hit_by(fault), lasting);
        }
        at += Duration::from_millis(choices.between(50, pause));
    }
}

/// Makes all nodes voters, and then slowly reduces them to a few. A node that was disconnected
/// learns of half of the change by a snapshot. Or the leader is isolated; and when another node
/// leads, or is about to, the few voters and the former leader are separated from the others.
fn draw_half_changes(
    choices: &mut Choices<'_>,
    wishes: &Wishes,
    setting: &Setting,
    steps: &mut Vec<Step>,
) {
    let timeout = u64::try_from(setting.election_timeout.as_micros()).unwrap_or(u64::MAX);
    let (all, leader) = ((1 << setting.nodes) - 1, Target::Leader);
    let of_group = |group| Targets { group, ..Targets::node(leader) };
    let mut act = |at, action, lasting| wishes.add(steps, at, action, lasting);
    let mut at = Duration::from_millis(choices.between(1_000, 4_000));
    while at < setting.hostile {
        act(at, reconfigure(leader, all), Duration::from_secs(3));
        at += setting.election_timeout * 8;
        let late = choices.between(timeout / 32, timeout / 8);
        for (from, to) in all_links(setting) {
            act(at, slow_link(from, to, (late / 1_000).min(399)), setting.election_timeout * 14);
        }
        for node in (0..setting.nodes).map(Target::Node) {
            let slow = choices.below(timeout / 2_000 + 1).min(499);
            act(at, slow_disk(node, slow), setting.election_timeout * 14);
        }
        let few = 1 << choices.place(setting.nodes) | 1 << choices.place(setting.nodes);
        let away = Target::Node(choices.place(setting.nodes));
        let misses_half = choices.chance(1, 3);
        if misses_half {
            act(at, Action::Isolate { node: away.into() }, setting.election_timeout * 4);
        }
        at += Duration::from_micros(choices.below(timeout));
        act(at, reconfigure(leader, few), Duration::from_secs(3));
        at += Duration::from_micros(choices.between(late, 2 * late + timeout / 2));
        if misses_half {
            act(at, of_group(all).hit_by(Fault::Snapshot), Duration::ZERO);
        } else {
            let cut_off = Duration::from_micros(choices.between(timeout, timeout * 5 / 2));
            act(at, Action::Isolate { node: leader.into() }, cut_off);
            at += cut_off;
            act(at, of_group(few).hit_by(Fault::Partition), setting.election_timeout * 5);
        }
        at += setting.election_timeout * 9 + Duration::from_millis(choices.below(1_000));
    }
}

/// Renews the certificates of nodes, one after the other or all at once, whatever other faults
/// there are.
pub(super) fn draw_renewals(
    choices: &mut Choices<'_>,
    wishes: &Wishes,
    setting: &Setting,
    steps: &mut Vec<Step>,
) {
    if setting.nodes < 2 || wishes.faults.is_some() || !choices.chance(1, 12) {
        return;
    }
    let mut at = Duration::from_millis(choices.between(500, 4_000));
    for _ in 0..choices.between(2, 12) {
        let node = Target::Node(choices.place(setting.nodes));
        let all = (1 << setting.nodes) - 1;
        let group = if choices.chance(1, 4) { all } else { 1 << choices.place(setting.nodes) };
        let nodes = Targets { one: node, other: node, group };
        steps.push(nodes.hit_by(Fault::Renew).at(at, Duration::ZERO));
        at += Duration::from_micros(choices.between(100, 3_000_000));
    }
}

/// Runs some nodes with the release before, each for a while: at the start, as before an upgrade,
/// and later, as after one that was given up.
pub(super) fn draw_old_programs(
    choices: &mut Choices<'_>,
    setting: &Setting,
    steps: &mut Vec<Step>,
) {
    let hostile = u64::try_from(setting.hostile.as_millis()).unwrap_or(u64::MAX);
    for node in 0..setting.nodes {
        let mut from = if choices.chance(1, 2) { 0 } else { choices.below(hostile) };
        for _ in 0..choices.between(1, 3) {
            let lasting = Duration::from_millis(choices.between(300, hostile / 2));
            let one = if choices.chance(1, 4) { Target::Leader } else { Target::Node(node) };
            steps.push(
                Action::OldProgram { node: one.into() }.at(Duration::from_millis(from), lasting),
            );
            from += choices.below(hostile);
        }
    }
}

/// Returns each direction between two nodes.
pub(super) fn all_links(setting: &Setting) -> impl Iterator<Item = (Target, Target)> + use<> {
    let nodes = setting.nodes;
    let all = (0..nodes).flat_map(move |from| (0..nodes).map(move |to| (from, to)));
    all.filter(|(from, to)| from != to).map(|(from, to)| (Target::Node(from), Target::Node(to)))
}

fn ask(
    choices: &mut Choices<'_>,
    steps: &mut Vec<Step>,
    at: Duration,
    node: usize,
    request: Request,
) {
    let budget = Duration::from_secs(5);
    let ask = Ask { client: node as u64 + 1, node, key: choices.below(8), request, budget };
    steps.push(Step { at, what: What::Ask(ask) });
}

/// Deletes the disks of a majority. Later the other nodes are down for a while, too. No second
/// cluster may form: every node must remember which nodes it had contact with, and no node is
/// unreachable for as long as a new bootstrap would need.
pub(super) fn draw_lost_majority(
    choices: &mut Choices<'_>,
    wishes: &Wishes,
    setting: &Setting,
    steps: &mut Vec<Step>,
) {
    if !setting.lease && choices.chance(1, 2) {
        return draw_lost_candidate(choices, wishes, setting, steps);
    }
    let mut act = |at: u64, fault: Fault, node: usize, lasting: u64| {
        let [at, lasting] = [at, lasting].map(Duration::from_millis);
        wishes.add(steps, at, Targets::node(Target::Node(node)).hit_by(fault), lasting);
    };
    let first = choices.place(setting.nodes);
    // Or they are down at the same time, for less than a new bootstrap would wait for them.
    let at_once = choices.chance(1, 2);
    let wiped = setting.nodes / 2 + 1;
    let at = choices.between(2_000, 4_000);
    for place in 0..setting.nodes {
        let node = (first + place) % setting.nodes;
        if place < wiped {
            act(at, Fault::Wipe, node, choices.between(10, if at_once { 50 } else { 500 }));
        } else if at_once {
            act(at, Fault::Crash, node, choices.between(400, 700));
        } else {
            act(at + 3_000, Fault::Crash, node, choices.between(1_500, 6_000));
        }
    }
}

/// Deletes the disk of a candidate before it can bootstrap a cluster, while the others are too slow
/// to do so. A node that has voted for it must not vote for its next incarnation in the same term.
fn draw_lost_candidate(
    choices: &mut Choices<'_>,
    wishes: &Wishes,
    setting: &Setting,
    steps: &mut Vec<Step>,
) {
    let timeout = u64::try_from(setting.election_timeout.as_micros()).unwrap_or(u64::MAX);
    let first = choices.place(setting.nodes);
    let mut act =
        |at, action, lasting| wishes.add(steps, Duration::from_micros(at), action, lasting);
    let long = setting.election_timeout * 8;
    let late = choices.between(timeout / 8, timeout / 3);
    for (from, to) in all_links(setting) {
        act(0, slow_link(from, to, (late / 1_000).min(399)), long);
    }
    for node in (0..setting.nodes).filter(|node| *node != first).map(Target::Node) {
        act(timeout / 8, Action::ClockStop { node: node.into() }, long);
    }
    let short = Duration::from_micros(choices.between(100, 20_000));
    act(
        choices.between(timeout, 4 * timeout),
        Action::Wipe { node: Target::Node(first).into() },
        short,
    );
}
