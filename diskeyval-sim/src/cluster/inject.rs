//! Takes the steps of a plan: finds the nodes that a fault hits, and begins it.

use core::time::Duration;

use diskeyval_core::{Engine, RaftRole, Request};
use diskeyval_host::simulation::Rare;

use super::aims::{Aimed, Hit, Holdup};
use super::load::Load;
use super::members::Wanted;
use super::process_runs::Death;
use super::{Undo, World};
use crate::env::disk::Harm;
use crate::schedule::plan::{Action, Group, Injection, Target, Victim, What};
use crate::trace::notes::name;
use crate::workload::tasks::Place;

/// How long a snapshot may take, and the answer to a request to renew connections.
const SNAPSHOT_WITHIN: Duration = Duration::from_secs(2);

/// The nodes that a fault hits, at the moment when it begins.
struct Struck {
    /// The first and the second node that it names. Without one, this is any node.
    one: usize,
    other: usize,
    group: Vec<usize>,
}

impl Struck {
    fn is_split(&self, from: usize, to: usize) -> bool {
        self.group.contains(&from) != self.group.contains(&to)
    }

    fn is_split_but_for_one(&self, from: usize, to: usize) -> bool {
        from != self.one && to != self.one && self.is_split(from, to)
    }
}

impl World<'_> {
    pub(super) fn take_step(&mut self, step: usize) {
        match self.steps[step].what.clone() {
            _ if self.phase > 0 => {}
            What::Ask(mut ask) => {
                if self.variants.discovery.is_some() {
                    // A client whose replica is down asks another.
                    let places = self.places();
                    let mut nodes = places.iter().cycle().skip(ask.node).take(places.len());
                    let Some(node) = nodes.find(|node| self.is_up(**node)) else { return };
                    ask.node = *node;
                }
                self.with_program(|program, hands| program.planned(hands, &ask));
            }
            What::Fault(injection) => self.inject(injection),
            What::Setting(_) => {}
        }
    }

    fn resolve(&self, Victim { target, fallback }: Victim, places: &[usize]) -> usize {
        let fallback = places[fallback % places.len()];
        match target {
            Target::Node(place) => places[place % places.len()],
            Target::Leader => self.leader().map_or(fallback, |(node, _)| node),
            Target::Candidate => {
                let stands = |node: &usize| {
                    let role = self.vitals(*node).map(|vitals| vitals.role);
                    matches!(role, Some(RaftRole::PreCandidate | RaftRole::Candidate))
                };
                let candidate = places.iter().copied().find(stands);
                candidate.or_else(|| self.leader().map(|(node, _)| node)).unwrap_or(fallback)
            }
            Target::Follower => {
                let Some((leader, _)) = self.leader() else { return fallback };
                let voters =
                    self.engine(leader).and_then(Engine::members).map(|members| members.seats);
                let votes =
                    |node: usize| voters.iter().flatten().any(|(id, _)| *id == self.names[node]);
                places
                    .iter()
                    .copied()
                    .find(|node| *node != leader && votes(*node))
                    .unwrap_or(fallback)
            }
        }
    }

    fn strike(&self, mut action: Action, places: Vec<usize>) -> Struck {
        let group = match action {
            Action::PowerCut { group, .. }
            | Action::Partition { group }
            | Action::OneWay { group }
            | Action::Bridge { group, .. }
            | Action::Snapshot { group }
            | Action::Renew { group }
            | Action::Reconfigure { group, .. } => group,
            _ => Group(0),
        };
        let victims = action.victims_mut();
        let [one, other] =
            [0, 1].map(|nth| victims.get(nth).map_or(places[0], |it| self.resolve(**it, &places)));
        let is_in_group = |(place, _): &(usize, usize)| group.contains(place % self.setting.nodes);
        let group = places.into_iter().enumerate().filter(is_in_group).map(|(_, node)| node);
        Struck { one, other, group: group.collect() }
    }

    fn inject(&mut self, Injection { mut action, lasting }: Injection) {
        let places = self.places();
        let is_of_service = matches!(
            action,
            Action::TerminateClient { .. } | Action::DeployClients {} | Action::LateWrite { .. }
        );
        if places.is_empty() || is_of_service && !self.has_service_clients() {
            return;
        }
        let struck = self.strike(action, places);
        let has_effect = match action {
            Action::Partition { .. } | Action::OneWay { .. } => {
                !self.network.pairs(|from, to| struck.is_split(from, to)).is_empty()
            }
            Action::Bridge { .. } => {
                !self.network.pairs(|from, to| struck.is_split_but_for_one(from, to)).is_empty()
            }
            Action::CutLink { .. }
            | Action::FlappingLink { .. }
            | Action::Hold { .. }
            | Action::SlowLink { .. } => struck.one != struck.other,
            _ => true,
        };
        if has_effect {
            self.coverage.count_fault(action.kind());
        }
        self.count_during_change(during_change(action));
        self.see_fault();
        let is_harmless = matches!(action, Action::Load { .. } | Action::Restart { .. });
        if self.variants.has_callers() && !is_harmless && !action.victims_mut().is_empty() {
            // The program at the leader does not notice a broken link.
            let is_from_leader = self.leader().is_some_and(|(leader, _)| leader == struck.one);
            let is_link = matches!(action, Action::Hold { .. });
            self.conditions.hit.insert(if is_link && is_from_leader {
                struck.other
            } else {
                struck.one
            });
        }
        self.begin_fault(action, &struck, lasting);
    }

    fn begin_fault(&mut self, action: Action, struck: &Struck, lasting: Duration) {
        let Struck { one, other, ref group } = *struck;
        let holder = |by, steps, within| Aimed::Holder { by, steps, within };
        match action {
            Action::Crash { .. } => self.die(one, Death::Crash, lasting),
            Action::Vanish { .. } => self.die(one, Death::Vanish, lasting),
            Action::PowerCut { keeps, later, .. } => {
                for node in group {
                    self.nodes[*node].disk.choose_what_survives(keeps);
                    self.die(*node, Death::PowerCut, lasting + later);
                }
            }
            Action::Wipe { .. } => self.wipe(one, lasting),
            Action::Stop { .. } => self.stop(one, lasting),
            Action::Restart { .. } => self.restart(one, lasting),
            Action::Freeze { .. } => self.freeze(one, lasting),
            Action::Reschedule { .. } => self.reschedule(one, lasting),
            Action::OldProgram { .. } => self.run_old_program(one, lasting),

            Action::Partition { .. } => {
                self.block_for(|from, to| struck.is_split(from, to), lasting)
            }
            Action::OneWay { .. } => {
                self.block_for(|from, to| group.contains(&from) && !group.contains(&to), lasting)
            }
            Action::Mute { .. } => self.block_for(|from, _| from == one, lasting),
            Action::Deaf { .. } => self.block_for(|_, to| to == one, lasting),
            Action::Bridge { .. } => {
                self.block_for(|from, to| struck.is_split_but_for_one(from, to), lasting)
            }
            Action::Isolate { .. } => self.isolate(one, lasting),
            Action::CutLink { .. }
            | Action::FlappingLink { .. }
            | Action::Hold { .. }
            | Action::SlowLink { .. }
                if one == other => {}
            Action::CutLink { .. } => {
                self.narrate(|| {
                    format!("the connection of {} and {} breaks", name(one), name(other))
                });
                self.cut(one, other);
            }
            Action::FlappingLink { .. } => {
                self.narrate(|| {
                    format!("the connection of {} and {} keeps breaking", name(one), name(other))
                });
                (1..=8).for_each(|time| self.undo_in(lasting * time / 8, Undo::Cut(one, other)))
            }
            Action::Hold { .. } => self.block_for(|from, to| (from, to) == (one, other), lasting),
            Action::SlowLink { by, .. } => {
                self.say(&[one, other], || {
                    format!("the link from {} to {} gets slow", name(one), name(other))
                });
                self.network.set_slower(one, other, by);
                self.undo_in(lasting, Undo::LinkSpeed(one, other));
            }
            Action::FarLink { delay, rate, .. } => {
                self.move_away(one, delay, rate);
                self.undo_in(lasting, Undo::FarLink(one));
            }
            Action::Liar { kind, .. } => self.connect_byzantine_peer(one, other, kind as usize),

            Action::SlowDisk { by, .. } => {
                self.say(&[one], || format!("the disk of {} gets slow", name(one)));
                self.nodes[one].disk.set_slower(by);
                self.undo_in(lasting, Undo::DiskSpeed(one));
            }
            Action::StalledDisk { .. } => self.stall_disk(one, lasting),
            Action::FullDisk { .. } => self.fill_disk(one, lasting),
            Action::FailedSync { .. } => self.nodes[one].disk.fail_next_sync(),
            Action::FailedWrite { .. } => self.nodes[one].disk.fail_next_write(),
            Action::FailedRead { short, .. } => self.nodes[one].disk.fail_next_read(short),
            Action::BitFlip { crashes, .. } => self.damage(one, Harm::Flip, lasting, crashes),
            Action::ZeroedSector { crashes, .. } => self.damage(one, Harm::Zero, lasting, crashes),
            Action::MisdirectedWrite { crashes, .. } => {
                self.damage(one, Harm::Misdirect, lasting, crashes)
            }
            Action::LostFile { crashes, .. } => self.damage(one, Harm::Lose, lasting, crashes),
            Action::SwappedFile { crashes, .. } => self.swap_files(one, other, lasting, crashes),
            Action::PutBack { .. } => self.put_back(one, lasting),

            Action::ClockRate { speed, .. } => self.set_clock_rate(one, speed.into(), lasting),
            Action::ClockStop { .. } => self.set_clock_rate(one, 0, lasting),
            Action::ClockStep { by, ahead, .. } => self.step_clock(one, by, ahead),
            Action::WrongDate { seconds, ahead, .. } => {
                self.set_time_of_day(one, i64::from(seconds) * if ahead { 1 } else { -1 }, lasting)
            }

            Action::LostClients { .. } => self.cut_clients(one),
            Action::PausedClient { client } => self.pause_client(client, lasting),
            Action::RestartedClient { client } => self.restart_client(client, lasting),

            Action::Snapshot { .. } => self.ask_all(group, &Request::Snapshot, SNAPSHOT_WITHIN),
            Action::Renew { .. } => self.ask_all(group, &Request::RenewLinks, SNAPSHOT_WITHIN),
            Action::Recover { offline, .. } => {
                self.force_new_cluster(one, lasting, offline && !self.setting.memory)
            }
            Action::Reconfigure { addresses, .. } => {
                self.reshape(one, other, Wanted::Voters(group.clone()), addresses, lasting)
            }
            Action::Reshape { change, addresses, .. } => {
                self.reshape(one, other, Wanted::Of(change), addresses, lasting)
            }
            Action::Transfer { any, .. } => self.request_transfer(one, other, lasting, !any),
            Action::TimeOut { .. } => self.time_out(one),

            Action::Load { rate, size, keys, .. } => {
                self.say(&[one], || {
                    format!("{} gets {rate} writes of {size} bytes a second", name(one))
                });
                let until = self.now + lasting;
                self.go_on_with(Load::Writes { node: one, until, rate, size, keys });
            }
            Action::Burst { keys, .. } => {
                self.go_on_with(Load::Burst { node: one, left: keys, ttl: lasting })
            }

            Action::PauseHolder { steps, within } => {
                self.aim(holder(Holdup::Pause, steps, within), lasting)
            }
            Action::CutHolder { steps, within } => {
                self.aim(holder(Holdup::Cut, steps, within), lasting)
            }
            Action::HangHolder { steps } => {
                self.aim(holder(Holdup::Hang, steps, Duration::from_secs(1)), lasting)
            }
            Action::LoseAnswer { writes } => self.aim(Aimed::Answer { writes }, lasting),
            Action::PauseWriter { kind, calls } => {
                self.aim(Aimed::Writer { kind, hit: Hit::Pause { calls } }, lasting)
            }
            Action::CrashWriter { kind, seen } => {
                self.aim(Aimed::Writer { kind, hit: Hit::Crash { seen } }, lasting)
            }
            Action::SlowTasks { delay } => self.slow_down_tasks(delay, lasting),
            Action::DropRequests {} => self.drop_requests(lasting),
            Action::Terminate { .. } => self.terminate(one, lasting),
            Action::Deploy { .. } => self.deploy(one, lasting),
            Action::Hang { .. } => self.hang(Place::Node(one), lasting),
            Action::TerminateClient { client } => self.terminate_service_client(client),
            Action::DeployClients {} => self.deploy_clients(lasting),
            Action::LateWrite { writes } => self.conditions.late_write = Some((writes, lasting)),
            Action::RefuseCalls {} => self.allow_rare(Rare::Refusal, lasting),
            Action::UnknownWrites {} => self.allow_rare(Rare::Doubt, lasting),
            Action::FullQuota {} => self.allow_rare(Rare::FullQuota, lasting),
            Action::ShortPages {} => self.allow_rare(Rare::ShortPage, lasting),
            Action::LoseEvents {} => self.allow_rare(Rare::LostEvent, lasting),
            Action::Conflicts {} => self.allow_rare(Rare::Conflict, lasting),
        }
    }

    fn allow_rare(&mut self, outcome: Rare, lasting: Duration) {
        let end = self.end_of_fault(lasting);
        self.conditions.rare.insert(outcome, end);
    }
}

/// Returns the names under which a fault is counted during a bootstrap, and during a replacement.
fn during_change(action: Action) -> [Option<&'static str>; 2] {
    match action {
        Action::PowerCut { .. } => {
            ["during a founding: power cut", "during a replacement: power cut"]
        }
        Action::OneWay { .. } | Action::Mute { .. } => {
            ["during a founding: one-way cut", "during a replacement: one-way cut"]
        }
        Action::ClockRate { .. } | Action::ClockStop { .. } | Action::ClockStep { .. } => {
            ["during a founding: clock fault", "during a replacement: clock fault"]
        }
        Action::SlowDisk { .. }
        | Action::StalledDisk { .. }
        | Action::FullDisk { .. }
        | Action::FailedSync { .. }
        | Action::FailedWrite { .. }
        | Action::FailedRead { .. } => {
            ["during a founding: disk fault", "during a replacement: disk fault"]
        }
        _ => return [None; 2],
    }
    .map(Some)
}
