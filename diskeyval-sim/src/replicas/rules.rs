//! The rules of these runs, and the client that writes all the time.

use core::time::Duration;
use std::collections::{BTreeMap, BTreeSet};

use diskeyval_core::{
    Answer, ClusterId, Command, Error, Index, NodeId, Part, Read, Request, RoleName, Standing, Status, Term,
    Ticket, View,
};

use super::world::{SECOND, World};
use crate::trace::observe::Violation;

/// The defaults of the replicas.
pub(super) const VOTERS: usize = 3;
const MAX_MEMBERS: usize = VOTERS + 7;

/// The longest time between two acknowledged writes while replicas end in order.
const MAX_PAUSE: Duration = Duration::from_secs(2);

/// What an observer of all processes has seen.
#[derive(Default)]
pub(super) struct Book {
    /// The cluster of each environment.
    pub(super) clusters: BTreeMap<usize, ClusterId>,
    /// The keys of the acknowledged writes of the first environment.
    pub(super) acknowledged: Vec<u64>,
    /// What each replica has decided.
    pub(super) decisions: Vec<(usize, String)>,
    /// While replicas only end in order: the time of the last acknowledged write.
    pub(super) last_write: Option<Duration>,
    /// Replicas have been asked to leave, so the cluster may have fewer voters.
    pub(super) may_shrink: bool,
    /// The id of a directory that was copied.
    pub(super) copied: Option<NodeId>,
    pub(super) writes: u64,
    pub(super) unknown: u64,
    leaders: BTreeMap<(ClusterId, Term), NodeId>,
    hashes: BTreeMap<(ClusterId, Index), u128>,
    view: Option<View>,
    violation: Option<Violation>,
}

impl Book {
    pub(super) fn blame(&mut self, rule: &'static str, what: String) {
        self.violation.get_or_insert(Violation { rule, what });
    }

    pub(super) fn verdict(&self) -> Result<(), Violation> {
        self.violation.clone().map_or(Ok(()), Err)
    }
}

fn members(status: &Status, is_wanted: impl Fn(Part) -> bool) -> BTreeSet<&NodeId> {
    status.members.iter().filter(|member| is_wanted(member.part)).map(|member| &member.node_id).collect()
}

impl World<'_> {
    pub(super) fn write_and_look(&mut self) {
        let ready: Vec<usize> =
            self.running(0).into_iter().filter(|replica| self.is_ready(*replica)).collect();
        if let Some(process) =
            (!ready.is_empty()).then(|| self.replicas[*self.choices.pick(&ready)].process).flatten()
        {
            let key = self.number();
            self.book.writes += 1;
            self.ask(process, Ticket(key), Request::Write(Command::set(key.to_string(), "v")));
        }
        if self.book.last_write.is_some_and(|at| self.now - at > MAX_PAUSE) {
            self.book
                .blame("A2", "no write is acknowledged for 2 s, although replicas only end in order".into());
        }
        for process in 0..self.processes.len() {
            // A status takes long, and followers only repeat what leaders have done.
            if self.processes[process]
                .engine
                .as_ref()
                .is_some_and(|engine| engine.is_leader() || self.book.writes % 8 == 1)
            {
                self.look_at(process);
            }
        }
    }

    pub(super) fn answered(&mut self, ticket: Ticket, answer: Answer) {
        match answer {
            Answer::Written(Ok(_)) => {
                self.book.acknowledged.push(ticket.0);
                self.book.last_write = self.book.last_write.and(Some(self.now));
            }
            Answer::Written(Err(Error::Unknown(_))) => self.book.unknown += 1,
            Answer::Viewed(Ok(view)) => self.book.view = Some(view),
            _ => {}
        }
    }

    /// Checks the rules that hold at any time.
    pub(super) fn look_at(&mut self, process: usize) {
        let Some(status) = self.processes[process].engine.as_ref().map(|engine| engine.status()) else {
            return;
        };
        let Some(cluster) = status.cluster_id else { return };
        let (id, environment) = (&status.node_id, self.replicas[self.processes[process].replica].environment);
        let book = &mut self.book;
        if *book.clusters.entry(environment).or_insert(cluster) != cluster {
            book.blame("A1", format!("{id} belongs to a second cluster"));
        }
        if *book.hashes.entry((cluster, status.last_applied)).or_insert(status.state_hash)
            != status.state_hash
        {
            book.blame("A6", format!("{id} has another state after entry {}", status.last_applied));
        }
        // A node that has stopped has forgotten its peers.
        if status.role != RoleName::Leader
            || status.standing == Standing::Stopping && status.members.len() == 1
        {
            return;
        }
        if book.leaders.entry((cluster, status.term)).or_insert(id.clone()) != id {
            book.blame("A6", format!("{id} is a second leader of term {}", status.term));
        }
        let voters = members(&status, |part| matches!(part, Part::Voter | Part::Coming));
        if voters.len() < VOTERS && !book.may_shrink {
            book.blame("A5", format!("the voters are {voters:?}, although nobody has left"));
        }
        if book.copied.as_ref().is_some_and(|copied| voters.contains(copied)) {
            book.blame("A4", "an id that two processes have is promoted".into());
        }
        let all = members(&status, |part| part != Part::Stranger);
        let mut foreign =
            self.processes.iter().filter(|other| self.replicas[other.replica].environment != environment);
        if let Some(other) = foreign.find(|other| all.contains(&other.id)) {
            book.blame("A4", format!("{} of another environment is a member", other.id));
        }
    }

    pub(super) fn leader(&self, environment: usize) -> Option<usize> {
        let leads = |replica: &usize| self.engine(*replica).is_some_and(|engine| engine.is_leader());
        self.running(environment).into_iter().find(leads)
    }

    /// Returns the running replicas of the first environment that its leader has in a role.
    pub(super) fn in_role(&self, role: Part) -> Vec<usize> {
        let Some(status) = self.leader(0).and_then(|leader| Some(self.engine(leader)?.status())) else {
            return Vec::new();
        };
        let ids = members(&status, |part| part == role);
        self.running(0).into_iter().filter(|replica| ids.contains(self.id_of(*replica))).collect()
    }

    pub(super) fn id_of(&self, replica: usize) -> &NodeId {
        &self.processes[self.replicas[replica].process.expect("it runs")].id
    }

    /// Returns `true` if the members are the running replicas, as many as fit, and as many of them vote as can.
    fn is_mended(&self, environment: usize) -> bool {
        let Some(status) = self.leader(environment).and_then(|leader| Some(self.engine(leader)?.status()))
        else {
            return false;
        };
        let (running, all) = (self.running(environment), members(&status, |part| part != Part::Stranger));
        let is_served = |replica: &&usize| {
            all.contains(self.id_of(**replica)) && (self.is_ready(**replica) || running.len() < VOTERS)
        };
        all.len() == running.len().min(MAX_MEMBERS)
            && running.iter().filter(is_served).count() == all.len()
            && members(&status, |part| part == Part::Voter).len() == running.len().min(VOTERS)
    }

    /// Says what all replicas see.
    pub(super) fn stuck(&self, what: &str) -> Violation {
        let describe = |engine: &diskeyval_core::Engine| {
            let status = engine.status();
            let members: Vec<String> =
                status.members.iter().map(|one| format!("{} {:?}", one.node_id, one.part)).collect();
            let obstacles = status.discovery.map(|discovery| discovery.obstacles);
            format!(
                "\n  {}: {:?}, {:?}, knows {members:?}, {obstacles:?}",
                status.node_id, status.role, status.standing
            )
        };
        let all: String =
            self.processes.iter().filter_map(|process| process.engine.as_deref()).map(describe).collect();
        Violation { rule: "A3", what: format!("in vain: {what}{all}") }
    }

    /// Waits until the cluster of an environment is founded and mended.
    pub(super) fn mend(&mut self, environment: usize) -> Result<(), Violation> {
        let end = self.now + self.options.patience() * 4 + self.listing_lag + SECOND * 15;
        while !self.is_mended(environment) {
            if self.now >= end {
                return Err(self.stuck("the members are the replicas that run"));
            }
            self.run_for(SECOND / 4)?;
        }
        Ok(())
    }

    /// Checks that the cluster mends, has every acknowledged write, and then stays as it is for some time.
    pub(super) fn finish(&mut self, calm: Duration) -> Result<(), Violation> {
        self.book.last_write = None;
        let disturbed = self
            .replicas
            .iter()
            .map(|replica| replica.cut_until)
            .chain(self.processes.iter().map(|one| one.frozen_until));
        let until = disturbed.fold(self.now, Duration::max);
        // Connections that have broken meanwhile take their time.
        self.run_for((until + SECOND * 5).saturating_sub(self.now))?;
        self.mend(0)?;
        let (decided, acknowledged) = (self.book.decisions.len(), self.book.acknowledged.clone());
        self.book.view = None;
        for _ in 0..5 {
            if let Some(process) = self.leader(0).and_then(|leader| self.replicas[leader].process) {
                self.ask(process, Ticket(1), Request::ViewWith { read: Read::Linearizable });
            }
            if self.run_until(SECOND * 2, |world| world.book.view.is_some())? {
                break;
            }
        }
        let view = self.book.view.take().ok_or_else(|| self.stuck("a read is answered"))?;
        if let Some(key) = acknowledged.iter().find(|key| view.get(key.to_string().as_bytes()).is_none()) {
            return Err(Violation {
                rule: "A2",
                what: format!("the acknowledged write of the key {key} is lost"),
            });
        }
        self.run_for(calm)?;
        match self.book.decisions.get(decided) {
            Some((_, what)) => {
                Err(Violation { rule: "A4", what: format!("nothing has happened, and the leader {what}") })
            }
            None => Ok(()),
        }
    }
}
