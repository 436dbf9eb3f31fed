//! The platform of a run with discovery: it starts, stops and moves replicas, probes them, and
//! expects that they mend their cluster.
//!
//! Without faults, each wait has a time limit from its beginning. Once a fault has hit, the limit
//! counts from the end of all faults.
//!
//! A scenario is code, and no list of times, because a platform reacts to readiness. The faults and
//! requests around it still shrink.

mod aftermath;
#[cfg(feature = "simulator")]
mod clones;
#[cfg(feature = "simulator")]
mod endings;
#[cfg(feature = "simulator")]
mod events;
#[cfg(feature = "simulator")]
mod failovers;
#[cfg(feature = "simulator")]
mod fleets;
#[cfg(feature = "simulator")]
mod graces;
#[cfg(feature = "simulator")]
mod init;
#[cfg(feature = "simulator")]
mod mishaps;
#[cfg(feature = "simulator")]
mod names;
#[cfg(feature = "simulator")]
mod pressure;
mod rollout;
#[cfg(feature = "simulator")]
mod scenarios;
#[cfg(feature = "simulator")]
mod slow_copies;
#[cfg(feature = "simulator")]
mod votes;

use core::time::Duration;

use diskeyval_core::host::Handle;
use diskeyval_core::{Engine, MemberRole, NodeId, Request, Status};
use diskeyval_host::simulation;
use diskeyval_proto::internal::SmallSet;

use super::run::{RECONNECT, finish_replicas};
use crate::cluster::{Environment, World};
use crate::env::dns::Listing;
use crate::schedule::choice::Choices;
use crate::schedule::plan::extra::Scenario;
use crate::schedule::variants::{Discovery, MAX_MEMBERS, VOTERS};
use crate::trace::notes::name;
use crate::trace::observe::{Rule, Time, Violation};

const MS: Duration = Duration::from_millis(1);
const SECOND: Duration = Duration::from_secs(1);

/// How long the platform waits for the answer to a probe, and the time limit of a program's
/// `wait_serving`.
const PROBE_TIMEOUT: Duration = Duration::from_secs(2);
const SERVING_TIMEOUT: Duration = Duration::from_secs(1);

/// Why a scenario ends early.
enum Stop {
    Violated(Violation),
    /// The plan is a disaster, and has taken a majority for good.
    Disaster,
}

impl From<Violation> for Stop {
    fn from(violation: Violation) -> Stop {
        Stop::Violated(violation)
    }
}

type Checked<T = ()> = Result<T, Stop>;

struct Platform<'p, 'w> {
    world: &'p mut World<'w>,
    discovery: Discovery,
    /// The choices of the scenario. They do not shift when a plan loses a fault.
    choices: Choices<'static>,
    /// Readiness is a program's `wait_serving`, and not `/ready`.
    asks_program: bool,
    /// The option `voters` before it was changed.
    former_voters: usize,
}

/// Runs the scenario of a plan to its end.
pub(super) fn run(world: &mut World<'_>, discovery: Discovery) -> Result<(), Violation> {
    let mut choices = Choices::from_seed(!world.setting.seed());
    let mut platform = Platform {
        asks_program: choices.chance(1, 2),
        former_voters: 0,
        world,
        discovery,
        choices,
    };
    if platform.world.variants.is_disaster {
        platform.world.coverage.count("discovery: the plan is a disaster");
    }
    // Most clusters survive their disaster, so few runs would try `recover`. The aftermath then
    // takes the majority itself. Other scenarios may leave names by which new replicas do not find
    // the old ones.
    let variants = &platform.world.variants;
    let loses_majority =
        variants.is_disaster && discovery.scenario == Scenario::Events && !variants.is_of_user();
    let scenario = cfg_select! { feature = "simulator" => scenarios::run, _ => rollout::run };
    let result = match scenario(&mut platform).and_then(|()| platform.finish()) {
        Err(Stop::Disaster) => aftermath::run(&mut platform),
        Ok(()) if loses_majority => aftermath::run(&mut platform),
        result => result,
    };
    match result {
        Ok(()) | Err(Stop::Disaster) => Ok(()),
        Err(Stop::Violated(Violation { rule, what })) => {
            Err(Violation::new(rule, format!("{}: {what}", discovery.scenario.name())))
        }
    }
}

fn members(status: &Status, is_wanted: impl Fn(MemberRole) -> bool) -> SmallSet<&NodeId> {
    status
        .members
        .iter()
        .filter(|member| is_wanted(member.part))
        .map(|member| &member.node_id)
        .collect()
}

/// Replicas.
impl Platform<'_, '_> {
    /// Returns the number of replicas in the plan, or `least` if the scenario needs more.
    fn replicas(&self, least: usize) -> usize {
        self.discovery.replicas.max(least)
    }

    fn count(&mut self, from: usize, to: usize) -> usize {
        from + self.choices.place(to - from + 1)
    }

    fn shuffled(&mut self, mut replicas: Vec<usize>) -> Vec<usize> {
        for last in (1..replicas.len()).rev() {
            replicas.swap(last, self.choices.place(last + 1));
        }
        replicas
    }

    /// Runs for longer than a bootstrap takes. Meanwhile the platform probes the replicas, if the
    /// name depends on that.
    fn outlast(&mut self) -> Checked {
        let end = self.world.now + self.discovery.patience() * 2;
        while self.world.now < end {
            if self.world.fleet.dns.listing == Listing::OnlyReady {
                self.count_ready(&self.world.running(0))?;
            }
            self.run_for(SECOND.min(end.since(self.world.now.min(end))))?;
        }
        Ok(())
    }

    /// Creates a replica of the first environment, and does not start it.
    fn create(&mut self) -> usize {
        self.world.create_replica(Environment::default(), false)
    }

    /// Creates and starts replicas.
    fn add(&mut self, count: usize) -> Vec<usize> {
        let replicas: Vec<usize> = (0..count).map(|_| self.create()).collect();
        self.start_all(&replicas);
        replicas
    }

    /// Starts replicas, and waits until they are a cluster.
    fn found(&mut self, count: usize) -> Checked<Vec<usize>> {
        let replicas = self.add(count);
        self.mend(0)?;
        self.run_for(SECOND).map(|()| replicas)
    }

    fn cut(&mut self, replica: usize, span: Duration) {
        self.world.isolate(self.world.node_of(replica), span);
    }

    fn freeze(&mut self, replica: usize, span: Duration) {
        self.world.freeze(self.world.node_of(replica), span);
    }

    fn set_listed(&mut self, replicas: &[usize], is_listed: bool) {
        replicas
            .iter()
            .for_each(|replica| self.world.fleet.dns.record(*replica).is_listed = is_listed);
    }

    /// Ends replicas at about the same time, and waits until their processes have exited.
    fn end_all(&mut self, replicas: &[usize], request: &Request) -> Checked {
        let apart = *self.choices.pick(&[Duration::ZERO, MS * 30, MS * 300]);
        for replica in replicas {
            self.world.stop_replica(*replica, request.clone());
            self.pause(apart)?;
        }
        self.await_exits(replicas)
    }

    /// Waits until the processes of replicas that were asked to end have exited.
    fn await_exits(&mut self, replicas: &[usize]) -> Checked {
        let (began, limit) = (self.world.now, self.world.variants.grace().handover + SECOND);
        // Beside a dead learner, a temporary voter waits until its deadline, and then for a
        // handover.
        let is_settled = |platform: &mut Self| {
            let may_go_on = |replica: usize| {
                platform.world.may_prolong_handover(platform.world.node_of(replica))
            };
            Ok(replicas.iter().all(|replica| {
                platform.engine(*replica).is_none()
                    || may_go_on(*replica) && platform.is_late(began, limit)
            }))
        };
        self.wait(limit, MS * 10, "replicas end within their handover", is_settled)?;
        let deadline = self.world.variants.grace().deadline();
        self.wait(deadline, MS * 10, "replicas end after their deadline", |it| {
            Ok(it.have_exited(replicas))
        })
    }

    fn have_exited(&self, replicas: &[usize]) -> bool {
        replicas.iter().all(|replica| self.engine(*replica).is_none())
    }

    fn delete_all(&mut self, replicas: &[usize]) {
        replicas.iter().for_each(|replica| self.world.delete_replica(*replica));
    }

    fn start_all(&mut self, replicas: &[usize]) {
        replicas.iter().for_each(|replica| self.world.start_replica(*replica));
    }

    fn engine(&self, replica: usize) -> Option<&Engine> {
        self.world.engine(self.world.node_of(replica))
    }

    fn id_of(&self, replica: usize) -> NodeId {
        self.world.id(self.world.node_of(replica))
    }

    fn leader(&self, environment: usize) -> Option<usize> {
        let term = |replica: usize| {
            Some((self.engine(replica).filter(|it| it.is_leader())?.vitals().term, replica))
        };
        self.world
            .running(environment)
            .into_iter()
            .filter_map(term)
            .max()
            .map(|(_, replica)| replica)
    }

    fn status_of_leader(&self, environment: usize) -> Option<Status> {
        Some(self.engine(self.leader(environment)?)?.status())
    }

    /// Returns the running replicas of the first environment that its leader has in a role.
    fn in_role(&self, role: MemberRole) -> Vec<usize> {
        let Some(status) = self.status_of_leader(0) else { return Vec::new() };
        let ids = members(&status, |part| part == role);
        self.world
            .running(0)
            .into_iter()
            .filter(|replica| ids.contains(&self.id_of(*replica)))
            .collect()
    }

    /// Probes replicas, and returns how many are ready.
    fn count_ready(&mut self, replicas: &[usize]) -> Checked<usize> {
        let nodes: Vec<usize> =
            replicas.iter().map(|replica| self.world.node_of(*replica)).collect();
        let asks_program = self.asks_program;
        let answers = self.world.probe(&nodes, PROBE_TIMEOUT, |node: Handle| async move {
            match asks_program {
                true => node.wait_serving(SERVING_TIMEOUT).await.is_ok(),
                false => simulation::ready(&node).await.is_ok(),
            }
        })?;
        for (replica, answer) in replicas.iter().zip(&answers) {
            self.world.fleet.dns.record(*replica).is_ready = *answer == Some(true);
        }
        Ok(answers.into_iter().filter(|answer| *answer == Some(true)).count())
    }
}

/// Time.
impl Platform<'_, '_> {
    fn run_for(&mut self, span: Duration) -> Checked {
        let end = self.world.now + span;
        loop {
            // Blank replicas may then found an empty cluster, which takes them at least a second.
            if self.world.has_lost_all_data() {
                return Err(match self.world.variants.is_disaster {
                    true => Stop::Disaster,
                    false => Violation::new(Rule::A6, "no replica that has data is left").into(),
                });
            }
            self.world.run(end.min(self.world.now + SECOND / 2), |_| false)?;
            if self.world.now >= end {
                return Ok(());
            }
        }
    }

    /// Returns a time of at most `longest`.
    fn span(&mut self, longest: Duration) -> Duration {
        self.choices.span((Duration::ZERO, longest))
    }

    fn pause(&mut self, longest: Duration) -> Checked {
        let span = self.span(longest);
        self.run_for(span)
    }

    /// Returns whether a time limit is over that has begun at a time.
    fn is_late(&self, began: Time, limit: Duration) -> bool {
        let began = match self.world.faults_ended_at() {
            // Connections that broke without notice have to time out first.
            Some(at) => began.max(at + RECONNECT),
            None if self.world.has_had_faults() => return false,
            None => began,
        };
        self.world.now >= began + limit
    }

    /// Looks `every` so often whether a condition holds, which must be within a time limit.
    fn wait(
        &mut self,
        limit: Duration,
        every: Duration,
        what: &str,
        holds: impl FnMut(&mut Self) -> Checked<bool>,
    ) -> Checked {
        self.wait_by(Rule::A3, limit, every, what, holds)
    }

    /// Waits for a condition that another rule than A3 promises.
    fn wait_by(
        &mut self,
        rule: Rule,
        limit: Duration,
        every: Duration,
        what: &str,
        mut holds: impl FnMut(&mut Self) -> Checked<bool>,
    ) -> Checked {
        let began = self.world.now;
        while !holds(self)? {
            if self.is_late(began, limit) {
                return Err(self.stuck_by(rule, what));
            }
            self.run_for(every)?;
        }
        Ok(())
    }

    /// Waits until these replicas are ready. An answer that comes after the time limit does not
    /// count.
    fn await_ready(&mut self, replicas: &[usize], limit: Duration, what: &str) -> Checked {
        let began = self.world.now;
        self.wait(limit, MS * 50, what, |platform| {
            Ok(platform.count_ready(replicas)? == replicas.len() && !platform.is_late(began, limit))
        })
    }

    /// From now on, writes must not pause, unless there are faults.
    fn expect_no_pause(&mut self) {
        let from = (!self.world.has_had_faults()).then_some(self.world.now);
        self.world.conduct.replicas.expect_writes_from(from);
    }
}

/// Progress.
impl Platform<'_, '_> {
    /// Returns the members if they are the running replicas, as many as fit, and as many of them
    /// vote as can.
    fn mended_members(&self, environment: usize) -> Option<Vec<usize>> {
        let (status, running) =
            (self.status_of_leader(environment)?, self.world.running(environment));
        let all = members(&status, |part| part != MemberRole::Stranger);
        let inside: Vec<usize> =
            running.iter().copied().filter(|replica| all.contains(&self.id_of(*replica))).collect();
        // A running voter keeps its vote when `voters` is lowered.
        let wanted = self.world.fleet.voters;
        let voters = running.len().min(wanted)..=wanted.max(self.former_voters);
        let count = members(&status, |part| part == MemberRole::Voter).len();
        let is_mended = all.len() >= running.len().min(count + MAX_MEMBERS - VOTERS)
            && inside.len() == all.len()
            && voters.contains(&count);
        is_mended.then_some(inside)
    }

    /// Waits until the cluster of an environment is bootstrapped and mended, and all replicas are
    /// ready.
    fn mend(&mut self, environment: usize) -> Checked {
        let limit =
            self.discovery.patience() * 4 + self.world.fleet.dns.longest_lag() + SECOND * 15;
        self.wait(limit, SECOND / 4, "the members are the replicas that run", |platform| {
            let all = platform.world.running(environment);
            if platform.mended_members(environment).is_none() {
                return Ok(false);
            }
            Ok(all.len() < platform.world.fleet.voters || platform.count_ready(&all)? == all.len())
        })
    }

    fn stuck(&self, what: &str) -> Stop {
        self.stuck_by(Rule::A3, what)
    }

    /// Says what all replicas see. The rule is A6 if the majority is lost.
    fn stuck_by(&self, rule: Rule, what: &str) -> Stop {
        let keeps_majority = self.world.keeps_majority_of_replicas(None);
        if self.world.variants.is_disaster && !keeps_majority {
            return Stop::Disaster;
        }
        let describe = |node: usize| {
            let status = self.world.engine(node)?.status();
            let members: Vec<String> = status
                .members
                .iter()
                .map(|one| format!("{} {:?}", one.node_id, one.part))
                .collect();
            let (role, standing, obstacles) =
                (status.role, status.standing, status.discovery.map(|it| it.obstacles));
            Some(format!(
                "{}: {role:?}, {standing:?}, knows {members:?}, {obstacles:?}",
                name(node)
            ))
        };
        let all: Vec<String> = self.world.places().into_iter().filter_map(describe).collect();
        Violation::new(
            if keeps_majority { rule } else { Rule::A6 },
            format!("in vain: {what}. {}", all.join("; ")),
        )
        .into()
    }

    /// Checks that the cluster mends after the faults.
    fn finish(&mut self) -> Checked {
        self.world.conduct.replicas.expect_writes_from(None);
        self.world.begin_steps();
        while !self.world.steps_are_over() {
            self.run_for(SECOND / 10)?;
        }
        // Connections that have broken meanwhile take their time.
        self.run_for(
            self.world.now.max(self.world.disturbed_until()).since(self.world.now) + SECOND * 5,
        )?;
        self.mend(0)?;
        #[cfg(feature = "simulator")]
        if !self.world.variants.is_of_user() {
            self.stay_healthy()?;
        }
        let nodes: Vec<usize> =
            self.world.running(0).into_iter().map(|replica| self.world.node_of(replica)).collect();
        Ok(finish_replicas(self.world, &nodes)?)
    }

    /// Checks that the cluster is healthy, and then stays as it is for some time.
    #[cfg(feature = "simulator")]
    fn stay_healthy(&mut self) -> Checked {
        self.await_spread()?;
        let decided = self.world.fleet.decisions.len();
        self.wait(SECOND * 10, SECOND / 4, "`health` says that the cluster serves", |platform| {
            let Some(leader) = platform.leader(0).map(|leader| platform.world.node_of(leader))
            else {
                return Ok(false);
            };
            let health = |node: Handle| async move { simulation::health(&node).await };
            let verdict = platform.world.probe(&[leader], PROBE_TIMEOUT, health)?.pop().flatten();
            Ok(verdict.is_some_and(|verdict| !verdict.starts_with("unhealthy")))
        })?;
        self.stay_idle(self.discovery.patience() + SECOND * 2)?;
        if let Some((_, what)) = self.world.fleet.decisions.get(decided) {
            return Err(Violation::new(
                Rule::A4,
                format!("nothing has happened, and the leader {what}"),
            )
            .into());
        }
        self.mended_members(0).map(drop).ok_or_else(|| self.stuck("the cluster stays mended"))
    }
}
