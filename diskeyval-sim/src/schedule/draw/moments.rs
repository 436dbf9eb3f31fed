//! Scenarios for errors that need several things within a few milliseconds.
//!
//! Few runs have one. They are drawn from a random stream of their own, so that the other runs stay
//! the same when a scenario changes.

mod failovers;
mod shared_commits;

use core::time::Duration;

use super::Wishes;
use super::scenarios::all_links;
use crate::schedule::choice::Choices;
use crate::schedule::faults::Fault;
use crate::schedule::plan::BATCHED_KEYS;
use crate::schedule::plan::{
    Action, Ask, Change, OUTSIDE, PAGES, Request, Setting, Step, Target, What,
};
use crate::schedule::targets::{Targets, reconfigure, slow_link, transfer};

/// Separates this stream from the others that begin with the same number.
const STREAM: u64 = 0x6d_6f_6d_65_6e_74;

/// Draws at most one scenario, and perhaps one about failovers and one about shared commits, if the
/// settings allow it.
pub(super) fn draw(wishes: &Wishes, setting: &Setting, steps: &mut Vec<Step>) {
    if wishes.faults.is_some() || setting.nodes < 3 {
        return;
    }
    let forces = |step: &Step| step.fault() == Some(Fault::Recover);
    let may_be_replaced = setting.doomed || setting.ruin || steps.iter().any(forces);
    let choices = Choices::from_seed(setting.noise ^ STREAM);
    let mut script = Script { choices, setting, steps };
    let reshape = setting.reshape.filter(|_| !setting.memory);
    match script.choices.below(24) {
        0..=7 if may_be_replaced => script.keep_leases_of_clients(),
        _ if setting.doomed || setting.ruin => {}
        0..=15 if setting.lease && setting.nodes == 3 && setting.late.is_empty() => {
            script.restart_a_voter_without_a_log()
        }
        0..=2 if reshape.is_some_and(|reshape| reshape.spare > 0) => script.add_an_older_learner(),
        0..=11
            if reshape.is_some()
                && setting.founders() > 3
                && setting.compact_every <= 256 << 10 =>
        {
            script.hold_half_a_change()
        }
        3..=15 if reshape.is_some_and(|reshape| reshape.least == 1) && setting.founders() > 2 => {
            script.inherit_half_a_change()
        }
        5 if setting.reshape.is_none() && !setting.memory => script.damage_logs(),
        6 | 7 if setting.reshape.is_none() && !setting.memory => script.replace_candidates(),
        16..=19 if setting.lease => script.hand_over_too_late(),
        8..=19 if script.trip() < Duration::from_millis(2) => script.write_without_pause(),
        3 | 4 if setting.founders() >= 5 => script.read_during_a_late_round(),
        20 => script.let_leadership_return(),
        21 => script.read_pages(),
        22 => script.restart_clients(),
        23 => script.freeze_nodes_of_clients(),
        _ => {}
    }
    if !may_be_replaced {
        script.disturb_failovers();
        script.disturb_shared_commits();
    }
}

/// What happens, and when.
struct Script<'d> {
    choices: Choices<'static>,
    setting: &'d Setting,
    steps: &'d mut Vec<Step>,
}

fn micros(span: Duration) -> u64 {
    u64::try_from(span.as_micros()).unwrap_or(u64::MAX)
}

impl Script<'_> {
    fn act(&mut self, at: Duration, action: Action, lasting: Duration) {
        self.steps.push(action.at(at, lasting));
    }

    /// Adds a fault that has no parameters but its nodes.
    fn fault(&mut self, at: Duration, fault: Fault, one: Target, other: Target, lasting: Duration) {
        // A bridge disconnects the other node from all but the first.
        let group = match if fault == Fault::Bridge { other } else { one } {
            Target::Node(node) => 1 << node,
            Target::Leader | Target::Candidate | Target::Follower => 0,
        };
        self.act(at, Targets { one, other, group }.hit_by(fault), lasting);
    }

    fn ask(&mut self, at: Duration, client: u64, node: usize, request: Request, budget: Duration) {
        let key = if client < OUTSIDE { 0 } else { BATCHED_KEYS } + self.choices.below(2);
        self.ask_for(at, client, node, key, request, budget);
    }

    fn ask_for(
        &mut self,
        at: Duration,
        client: u64,
        node: usize,
        key: u64,
        request: Request,
        budget: Duration,
    ) {
        self.steps.push(Step { at, what: What::Ask(Ask { client, node, key, request, budget }) });
    }

    /// Draws a time between two others.
    fn span(&mut self, from: Duration, to: Duration) -> Duration {
        Duration::from_micros(self.choices.between(micros(from), micros(to)))
    }

    /// Returns the longest time from a request to its acknowledgement by another node.
    fn trip(&self) -> Duration {
        (self.setting.delay.1 + self.setting.disk.1) * 2
    }

    /// While the cluster bootstraps, the disk of a voter stalls after its vote is durable. It
    /// confirms rounds of the leader, and restarts without any entry. Another node, which has lost
    /// the leader, asks for its vote.
    fn restart_a_voter_without_a_log(&mut self) {
        let timeout = self.setting.election_timeout;
        let voter = self.choices.place(self.setting.nodes);
        let other = (voter + 1 + self.choices.place(self.setting.nodes - 1)) % self.setting.nodes;
        let (one, other) = (Target::Node(voter), Target::Node(other));
        // All messages are late, so there is time between its vote and the first entry.
        let stalled = self.span(timeout * 13 / 8, timeout * 15 / 8);
        for (from, to) in all_links(self.setting) {
            self.act(Duration::ZERO, slow_link(from, to, micros(timeout) / 8_000), stalled);
        }
        let restarted = stalled + self.span(timeout * 3 / 2, timeout * 4);
        self.fault(stalled, Fault::StalledDisk, one, one, restarted - stalled);
        let lonely = self.span(timeout / 2, timeout * 3 / 2);
        self.fault(restarted - lonely, Fault::Bridge, one, other, timeout * 12);
        self.fault(restarted, Fault::Isolate, Target::Leader, Target::Leader, timeout * 8);
        self.fault(
            restarted + Duration::from_micros(100),
            Fault::PowerCut,
            one,
            one,
            Duration::from_millis(1),
        );
    }

    /// A node with the release before becomes a learner, and then the first batches come.
    fn add_an_older_learner(&mut self) {
        let (learner, second) = (Target::Node(self.setting.founders()), Duration::from_secs(1));
        let added = self.span(second, second * 2);
        self.fault(Duration::ZERO, Fault::OldProgram, learner, learner, added + second * 3);
        let (node, member, change) = (Target::Leader.or(8), learner.into(), Change::AddLearner);
        self.act(added, Action::Reshape { node, change, member, addresses: true }, second * 2);
        for _ in 0..self.choices.between(1, 6) {
            let (at, node) = (
                added + self.span(Duration::ZERO, second * 2),
                self.choices.place(self.setting.nodes),
            );
            self.ask_for(at, 1, node, BATCHED_KEYS, Request::Batch, second);
        }
    }

    /// Removes all faults up to this time.
    fn keep_peace(&mut self, until: Duration) {
        self.steps.retain(|step| matches!(step.what, What::Ask(_)) || step.at > until);
    }

    /// Asks a node to make these the voters.
    fn reconfigure(&mut self, at: Duration, asked: Target, group: u64) {
        self.act(at, reconfigure(asked, group), Duration::from_secs(3));
    }

    /// A voter is removed while another one is down. The disks stall between the two steps of the
    /// change, the leader writes a snapshot, and the node that was down gets that.
    fn hold_half_a_change(&mut self) {
        let (timeout, founders) = (self.setting.election_timeout, self.setting.founders());
        let first = self.choices.place(founders);
        let [leader, away, removed] = [0, 1, 2].map(|nth| (first + nth) % founders);
        let (late, [to, down]) = (timeout / 6 + self.trip(), [leader, away].map(Target::Node));
        let at = timeout * 3 + self.span(Duration::from_millis(500), Duration::from_secs(1));
        let begun = at + self.trip() * 4 + timeout;
        self.keep_peace(begun + timeout * 5);
        self.act(at, transfer(to), Duration::from_secs(1));
        // All messages are late, so there is time between the steps.
        for (from, to) in all_links(self.setting) {
            self.act(begun, slow_link(from, to, micros(late) / 1_000), timeout * 5);
        }
        self.fault(begun - timeout, Fault::PowerCut, down, down, timeout + late * 4);
        // More than a snapshot leaves of the log.
        for _ in 0..3 {
            self.ask(begun - timeout, 1, leader, Request::SetLarge(25_000), Duration::from_secs(2));
        }
        self.reconfigure(begun + late / 8, to, ((1 << founders) - 1) & !(1 << removed));
        for node in (0..founders).filter(|node| ![leader, away].contains(node)).map(Target::Node) {
            self.fault(begun + late * 11 / 4, Fault::StalledDisk, node, node, timeout * 8);
        }
        self.fault(begun + late * 15 / 4, Fault::Snapshot, to, to, Duration::ZERO);
    }

    /// A leader begins to make one node the only voter, and crashes. The messages of that node take
    /// longer than an election timeout: it helps to elect the next leader, which then loses it
    /// before it acknowledges anything.
    fn inherit_half_a_change(&mut self) {
        let (timeout, only) =
            (self.setting.election_timeout, self.choices.place(self.setting.founders()));
        let at = timeout * 3 + self.span(Duration::from_millis(500), Duration::from_secs(1));
        self.keep_peace(at + timeout * 10);
        let late = micros(self.span(timeout * 33 / 32, timeout * 9 / 8)) / 1_000;
        for other in (0..self.setting.nodes).filter(|node| *node != only).map(Target::Node) {
            self.act(at, slow_link(Target::Node(only), other, late), timeout * 15);
        }
        self.reconfigure(at, Target::Leader, 1 << only);
        self.fault(
            at + self.trip(),
            Fault::Crash,
            Target::Leader,
            Target::Leader,
            Duration::from_millis(1),
        );
    }

    /// Leadership is transferred to a node whose vote requests are delayed. They arrive with those
    /// of its next election, for which there is no transfer, just after the voters have confirmed a
    /// round of the leader.
    fn hand_over_too_late(&mut self) {
        let (timeout, second) = (self.setting.election_timeout, Duration::from_secs(1));
        let mut at = timeout * 3 + self.span(second / 2, second);
        while at < self.setting.hostile {
            let (place, held) = (
                self.choices.place(self.setting.nodes),
                self.span(timeout * 17 / 8, timeout * 5 / 2),
            );
            let next = Target::Node(place);
            self.fault(at, Fault::Mute, next, next, held);
            self.act(at + Duration::from_millis(1), transfer(next), second);
            self.ask(
                at + held - timeout / 4,
                1,
                (place + 1) % self.setting.nodes,
                Request::Get,
                second,
            );
            at += timeout * 8;
        }
    }

    /// The confirmations of a round are late, and meanwhile another node takes over and commits a
    /// write. A follower that has not heard of that node yet asks the former leader for a read
    /// index.
    fn read_during_a_late_round(&mut self) {
        let (timeout, founders) = (self.setting.election_timeout, self.setting.founders());
        let (trip, second) = (self.trip(), Duration::from_secs(1));
        let mut at = timeout * 3 + self.span(second / 2, second);
        while at < self.setting.hostile {
            let first = self.choices.place(founders);
            let [leader, next, reader] = [0, 1, 2].map(|nth| (first + nth) % founders);
            let [former, later] = [leader, next].map(Target::Node);
            self.act(at, transfer(former), second);
            at += trip * 4 + timeout;
            let late = self.span(timeout / 4, timeout / 2).min(Duration::from_millis(190));
            for voter in
                (0..founders).filter(|node| ![leader, reader].contains(node)).map(Target::Node)
            {
                self.act(at, slow_link(voter, former, micros(late) / 1_000), timeout);
            }
            self.act(at, slow_link(later, Target::Node(reader), micros(late) / 500), timeout);
            self.ask_for(at + Duration::from_micros(10), 1, leader, 0, Request::Get, second);
            self.act(at + trip / 2, transfer(later), second);
            self.ask_for(at + trip, 2, next, 0, Request::Set, second);
            self.ask_for(at + late.saturating_sub(trip / 2), 3, reader, 0, Request::Get, second);
            at += timeout * 6;
        }
    }

    /// A sector of a log that has grown for a while is lost, and its node restarts before it has
    /// noticed that.
    fn damage_logs(&mut self) {
        let mut at = self.span(Duration::from_secs(2), Duration::from_secs(4));
        while at < self.setting.hostile {
            let (node, odd) = (
                Target::Node(self.choices.place(self.setting.nodes)),
                self.choices.below(1 << 16) | 1,
            );
            let damage = Targets::node(node).with_random(Fault::ZeroedSector, odd);
            self.act(at, damage, Duration::from_millis(1));
            at += self.span(Duration::from_secs(1), Duration::from_secs(2));
        }
    }

    /// A candidate loses its disk while the votes for it wait for theirs. Its next process connects
    /// before they are sent.
    fn replace_candidates(&mut self) {
        let (trip, timeout) = (self.trip(), self.setting.election_timeout);
        let mut at = self.span(Duration::from_secs(2), Duration::from_secs(3));
        while at < self.setting.hostile {
            let (place, stall) = (
                self.choices.place(self.setting.nodes),
                trip * 8 + self.span(timeout / 2, timeout * 2),
            );
            for voter in (0..self.setting.nodes).filter(|node| *node != place).map(Target::Node) {
                self.fault(at, Fault::StalledDisk, voter, voter, stall);
            }
            let candidate = Target::Node(place);
            self.act(at, transfer(candidate), Duration::from_secs(1));
            let wiped = at + self.span(trip / 2, trip * 3);
            self.fault(wiped, Fault::Wipe, candidate, candidate, Duration::from_millis(1));
            at += stall + timeout * 6;
        }
    }

    /// Sends writes that reach the leader only after their time is over. Meanwhile another node
    /// leads for a moment, and takes a later write. Then the former leader leads again.
    fn let_leadership_return(&mut self) {
        let trip = self.trip();
        let mut at = self.span(Duration::from_secs(2), Duration::from_secs(4));
        while at < self.setting.hostile {
            let asked = self.choices.place(self.setting.nodes);
            let leader =
                (asked + 1 + self.choices.place(self.setting.nodes - 1)) % self.setting.nodes;
            let [one, to] = [asked, leader].map(Target::Node);
            let others: Vec<usize> =
                (0..self.setting.nodes).filter(|node| ![asked, leader].contains(node)).collect();
            let next = Target::Node(*self.choices.pick(&others));
            let client = asked as u64 + 1;
            let (short, long) =
                (Duration::from_millis(self.choices.between(5, 80)), Duration::from_secs(2));
            let second = Duration::from_secs(1);
            self.act(at, transfer(to), second);
            if self.choices.chance(1, 2) {
                // It is renewed again and again.
                self.ask(at, client, asked, Request::Lease, long);
            }
            at += trip * 4 + Duration::from_millis(100);
            let late = self.choices.between(150, 399);
            self.act(at, slow_link(one, to, late), long);
            for _ in 0..self.choices.between(1, 4) {
                let soon = at + self.span(Duration::ZERO, short);
                self.ask(soon, client, asked, Request::Set, short);
            }
            let over = at + short * 2;
            self.act(over, transfer(next), second);
            for _ in 0..self.choices.between(1, 4) {
                let soon = over + self.span(Duration::ZERO, trip * 3);
                self.ask(soon, client, asked, Request::Set, long);
            }
            let back = over + self.span(trip, trip * 4);
            self.act(back, transfer(to), second);
            at = over + long + self.span(Duration::from_millis(100), second);
        }
    }

    /// Writes follow each other so closely that the leader paces its followers, and meanwhile a
    /// fault begins.
    fn write_without_pause(&mut self) {
        let faults = self.steps.iter().filter(|step| !matches!(step.what, What::Ask(_)));
        let times: Vec<Duration> =
            faults.map(|step| step.at).chain([self.setting.hostile / 2]).collect();
        for _ in 0..6 {
            let mut at = self.choices.pick(&times).saturating_sub(Duration::from_millis(12));
            let node = self.choices.place(self.setting.nodes);
            for client in (1..=8).cycle().take(32) {
                self.ask(at, client, node, Request::Set, Duration::from_secs(2));
                at += self.span(Duration::from_micros(100), Duration::from_millis(1));
            }
            let reader = self.choices.place(self.setting.nodes);
            self.ask(at, 1, reader, Request::Get, Duration::from_secs(2));
        }
    }

    /// Lets clients have leases while a second cluster may come to exist, and lose their nodes
    /// again and again.
    fn keep_leases_of_clients(&mut self) {
        let mut at = self.span(Duration::from_secs(1), Duration::from_secs(2));
        while at < self.setting.hostile {
            let client = OUTSIDE + self.choices.below(2);
            let lease = [Request::Lease, Request::Lease, Request::SetExpiring];
            let others =
                [Request::Set, Request::Get, Request::GetLocal, Request::WatchAll, Request::Scan];
            let request = *if self.choices.chance(1, 2) {
                self.choices.pick(&lease)
            } else {
                self.choices.pick(&others)
            };
            self.ask(at, client, 0, request, Duration::from_secs(2));
            if self.choices.chance(1, 4) {
                let node = Target::Node(self.choices.place(self.setting.nodes));
                self.fault(at, Fault::LostClients, node, node, Duration::ZERO);
            }
            at += self.span(Duration::from_millis(5), Duration::from_millis(200));
        }
    }

    /// Reads the same keys page by page, many times at once, while clients lose their nodes.
    fn read_pages(&mut self) {
        let mut at = self.span(Duration::from_millis(1_500), Duration::from_secs(4));
        while at < self.setting.hostile {
            let burst = *self.choices.pick(&[3, 10, 90]);
            for _ in 0..burst {
                let soon = at + self.span(Duration::ZERO, self.trip());
                let client = OUTSIDE + self.choices.below(2);
                let key = PAGES + self.choices.below(2);
                self.ask_for(soon, client, 0, key, Request::Scan, Duration::from_secs(2));
            }
            for _ in 0..self.choices.between(1, 8) {
                let soon = at + self.span(Duration::ZERO, self.trip() * 8);
                self.ask(soon, OUTSIDE, 0, Request::Batch, Duration::from_secs(2));
            }
            for node in (0..self.setting.nodes).map(Target::Node) {
                let soon = at + self.span(Duration::ZERO, self.trip() * 8);
                self.fault(soon, Fault::LostClients, node, node, Duration::ZERO);
            }
            at += self.span(Duration::from_millis(100), Duration::from_secs(2));
        }
    }

    /// Ends the processes of clients while their last writes are late on their way from one node to
    /// another. The next process writes the same keys by another node.
    fn restart_clients(&mut self) {
        let mut at = self.span(Duration::from_millis(1_500), Duration::from_secs(4));
        while at < self.setting.hostile {
            let node = self.choices.place(self.setting.nodes);
            let late = self.choices.between(50, 399);
            for other in (0..self.setting.nodes).filter(|other| *other != node).map(Target::Node) {
                self.act(
                    at,
                    slow_link(Target::Node(node), other, late),
                    Duration::from_millis(500),
                );
            }
            let clients = self.choices.between(1, 3);
            for client in 0..clients {
                for _ in 0..self.choices.between(1, 4) {
                    let soon = at + self.span(Duration::ZERO, Duration::from_millis(20));
                    self.ask(soon, OUTSIDE + client, 0, Request::Set, Duration::from_secs(2));
                }
                let over = at + self.span(self.setting.delay.1, Duration::from_millis(60));
                let short = Duration::from_millis(self.choices.between(1, 20));
                self.act(over, Action::RestartedClient { client }, short);
                for _ in 0..self.choices.between(1, 6) {
                    let soon = over + self.span(Duration::ZERO, Duration::from_millis(late));
                    self.ask(soon, OUTSIDE + client, 0, Request::Set, Duration::from_secs(2));
                }
            }
            at += self.span(Duration::from_millis(500), Duration::from_millis(1_500));
        }
    }

    /// Freezes nodes while clients send writes with little time, so that a node gets them when the
    /// clients have given them up. Then leadership changes, and many later writes follow.
    fn freeze_nodes_of_clients(&mut self) {
        let trip = self.trip();
        let mut at = self.span(Duration::from_millis(1_500), Duration::from_secs(4));
        while at < self.setting.hostile {
            let node = Target::Node(self.choices.place(self.setting.nodes));
            let frozen =
                self.span(self.setting.election_timeout / 4, self.setting.election_timeout * 3 / 4);
            self.fault(at, Fault::Freeze, node, node, frozen);
            for client in [OUTSIDE, OUTSIDE + 1] {
                for _ in 0..self.choices.between(1, 4) {
                    let early = self.span(Duration::ZERO, trip * 2);
                    self.ask(at + early, client, 0, Request::Set, frozen);
                }
            }
            let thawed = at + frozen;
            let change = thawed + self.span(Duration::ZERO, trip * 2);
            self.act(
                change.saturating_sub(trip),
                Action::Transfer { node: Target::Leader.into(), to: node.into(), any: true },
                Duration::from_secs(1),
            );
            for client in [OUTSIDE, OUTSIDE + 1] {
                for _ in 0..self.choices.between(5, 40) {
                    let soon =
                        thawed + self.span(Duration::ZERO, trip * 4 + Duration::from_millis(50));
                    self.ask(soon, client, 0, Request::Set, Duration::from_secs(5));
                }
            }
            at = thawed + self.span(Duration::from_millis(300), Duration::from_millis(1_500));
        }
    }
}
