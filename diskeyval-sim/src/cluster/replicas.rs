//! Nodes that come and go: the replicas of a run with discovery.
//!
//! A replica is a place for a process, with an address and a volume. A process that finds no id on
//! the volume draws a new one, and is a new node, with the next number. So a replica is one node
//! after the other.

use core::time::Duration;

use diskeyval_core::{Address, Engine, Incarnation, Index, NodeId, Request};
use diskeyval_host::simulation::{Signalled, node_of_superblock};
use diskeyval_proto::inspect::Members;
use diskeyval_proto::internal::{Decision, SmallMap};

use super::crowd::Crowd;
use super::load::Load;
use super::process_runs::Death;
use super::{Due, Node, Time, Undo, Unhashed, World, options};
use crate::env::dns::{BALANCER, Dns, Listing};
use crate::rules::conduct::OLD_PROTOCOL;
use crate::schedule::plan::extra::Scenario;
use crate::schedule::variants::{Discovery, MAX_MEMBERS};
use crate::trace::notes::name;
use crate::workload::program::BUDGET;

/// The replicas, and what they have done.
#[derive(Clone, Default, Hash)]
pub(crate) struct Fleet {
    pub(crate) dns: Dns,
    replicas: Vec<Replica>,
    /// The number of the cluster that new nodes of the first environment belong to. Those of the
    /// second have the next one.
    cluster: usize,
    /// Whether that cluster has committed anything.
    pub(crate) is_founded: bool,
    /// The revision of the empty state with which `init` has last started a cluster.
    pub(super) empty_at: Index,
    /// The option `voters` of new processes.
    pub(crate) voters: usize,
    /// The time from a request to stop until the kill, unless that is the usual one.
    pub(crate) grace: Option<Duration>,
    pub(super) crowd: Unhashed<Crowd>,
    pub(super) is_under_pressure: bool,
    /// When the last bytes arrive that were queued during the shortages.
    pub(super) queues_end_at: Unhashed<Time>,
    /// The highest commit index at the last look, and when a replica last lacked that entry.
    pub(super) lag: Unhashed<(Index, Time)>,
    /// What each replica has decided.
    pub(crate) decisions: Unhashed<Vec<(usize, Decision)>>,
    /// How many connections all nodes have begun.
    pub(crate) dials: Unhashed<u64>,
    /// While this is set: for each node, the most bytes that another one has sent it at once.
    pub(crate) largest_sends: Unhashed<Option<SmallMap<usize, usize>>>,
}

#[derive(Clone, Hash)]
struct Replica {
    /// The node that it is now.
    node: usize,
    environment: Environment,
    zone: Option<usize>,
    is_temporary: bool,
    /// Its processes have the option `bootstrap`.
    bootstraps: bool,
    /// The platform starts its process again if that ends.
    should_run: bool,
    is_deleted: bool,
    /// What the name has given to its process last.
    resolved: Option<Vec<Address>>,
}

/// Replicas that share a name. Those with different secrets cannot connect.
#[derive(Clone, Copy, Default, PartialEq, Eq, Hash)]
pub(crate) struct Environment {
    pub(crate) number: usize,
    pub(crate) secret: usize,
}

/// What a platform does.
impl World<'_> {
    /// Begins a run with discovery.
    pub(super) fn begin_replicas(&mut self, discovery: Discovery) {
        self.narrate(|| "replicas with drawn ids find each other by discovery".into());
        self.set_voters(discovery.voters());
        self.go_on_with(Load::Steady);
        if discovery.scenario == Scenario::Steady {
            for _ in 0..discovery.replicas {
                let replica = self.create_replica(Environment::default(), false);
                self.start_replica(replica);
            }
            self.cue_steps();
        }
    }

    /// Creates a replica with a new address and an empty volume, and does not start it. Its id may
    /// be lower than all drawn ones.
    pub(crate) fn create_replica(&mut self, environment: Environment, has_low_id: bool) -> usize {
        let id = self.draw_id(has_low_id);
        self.create_replica_as(environment, id, None)
    }

    /// Creates a replica of the first environment in a zone, and does not start it.
    pub(crate) fn create_replica_in(&mut self, zone: usize) -> usize {
        let id = self.draw_id(false);
        self.create_replica_as(Environment::default(), id, Some(zone))
    }

    /// If the platform has zones, and none is given, it draws one.
    fn create_replica_as(
        &mut self,
        environment: Environment,
        id: NodeId,
        zone: Option<usize>,
    ) -> usize {
        let zones = self.variants.discovery.map_or_default(|discovery| discovery.zones);
        let zone = zone.or_else(|| (zones > 0).then(|| self.noise.place(zones)));
        let replica = self.fleet.replicas.len();
        let host = self.fleet.dns.add(self.now, environment.number).host.clone();
        let node = self.nodes.len();
        self.fleet.replicas.push(Replica {
            node,
            environment,
            zone,
            is_temporary: self.stops_for_good(),
            bootstraps: self.variants.init().is_none(),
            should_run: false,
            is_deleted: false,
            resolved: None,
        });
        self.add_node_of(replica, id, host);
        replica
    }

    fn draw_id(&mut self, is_low: bool) -> NodeId {
        let drawn = if is_low { 0 } else { 1 + self.noise.below(999) };
        NodeId::new(&format!("{drawn:03}-{}", name(self.nodes.len()))).expect("an id")
    }

    fn options_of(&self, replica: usize, id: &NodeId, host: &str) -> options::Options {
        let own = (
            self.zone_of(replica),
            self.is_temporary(replica) && !self.setting.memory,
            self.fleet.voters,
        );
        options::of_replica(
            &self.setting,
            &self.variants,
            id,
            host,
            own,
            self.fleet.replicas[replica].bootstraps,
        )
    }

    pub(crate) fn set_voters(&mut self, voters: usize) {
        let former = core::mem::replace(&mut self.fleet.voters, voters);
        self.conduct.replicas.expect_voters(if self.fleet.is_founded {
            former.min(voters)
        } else {
            voters
        });
    }

    /// Gives the next process of a replica the present options, and this kind of directory.
    pub(crate) fn configure_replica(&mut self, replica: usize, is_temporary: bool) {
        self.fleet.replicas[replica].is_temporary = is_temporary;
        let node = self.node_of(replica);
        self.nodes[node].settings =
            self.options_of(replica, &self.id(node), &self.host_of(replica)).0;
    }

    /// Takes the option `bootstrap` from the next processes of a replica.
    pub(crate) fn remove_bootstrap(&mut self, replica: usize) {
        self.fleet.replicas[replica].bootstraps = false;
        self.configure_replica(replica, self.is_temporary(replica));
    }

    /// Makes a replica a new node.
    fn add_node_of(&mut self, replica: usize, id: NodeId, host: String) -> usize {
        let options = self.options_of(replica, &id, &host);
        let node = self.add_node(id.clone(), options, host);
        (self.nodes[node].replica, self.fleet.replicas[replica].node) = (Some(replica), node);
        self.press(node);
        let cluster = match self.fleet.replicas[replica].environment.number {
            0 => self.fleet.cluster,
            _ => self.fleet.cluster + 1,
        };
        let now = self.now;
        self.check(|checker| checker.added(now, node, &id, cluster));
        node
    }

    /// Creates a replica with a copy of the volume of another one, and does not start it.
    pub(crate) fn copy_replica(&mut self, original: usize) -> usize {
        let (from, now) = (self.node_of(original), self.now);
        let replica = self.create_replica_as(Environment::default(), self.id(from), None);
        let to = self.node_of(replica);
        self.nodes[to].disk = self.nodes[from].disk.clone();
        self.nodes[to].disk.crash(now, false, &mut self.noise);
        self.nodes[to].disk.heal(now);
        self.say(&[from, to], || {
            format!("the volume of {} is copied for {}", name(from), name(to))
        });
        self.check(|checker| checker.copied(now, from, to));
        replica
    }

    /// Lets a replica that has not started yet speak only the protocol of the release before, as
    /// long as it keeps its id.
    pub(crate) fn downgrade_replica(&mut self, replica: usize) {
        let node = self.node_of(replica);
        self.say(&[node], || format!("{} speaks the protocol of the release before", name(node)));
        self.nodes[node].settings.set_highest_protocol(OLD_PROTOCOL);
    }

    /// Starts the process of a replica, and again whenever it ends.
    pub(crate) fn start_replica(&mut self, replica: usize) {
        self.fleet.replicas[replica].should_run = true;
        self.start(self.node_of(replica));
    }

    /// Asks the process of a replica to stop or to leave, and does not start it again.
    pub(crate) fn stop_replica(&mut self, replica: usize, request: Request) {
        self.fleet.replicas[replica].should_run = false;
        let node = self.node_of(replica);
        if self.is_up(node) && self.signal(node) != Signalled::Program {
            self.ask_to_stop(node, request, Duration::ZERO);
        }
    }

    /// Kills the process of a replica, and does not start it again.
    pub(crate) fn kill_replica(&mut self, replica: usize) {
        self.fleet.replicas[replica].should_run = false;
        self.kill(self.node_of(replica), Death::Process);
    }

    /// Lets the machine of a replica lose its power, so that its peers learn nothing, and does not
    /// start it again.
    pub(crate) fn power_off(&mut self, replica: usize) {
        self.fleet.replicas[replica].should_run = false;
        self.kill(self.node_of(replica), Death::Vanish);
    }

    /// Takes a replica away. A process that the platform has asked to stop may finish.
    pub(crate) fn delete_replica(&mut self, replica: usize) {
        let node = self.node_of(replica);
        if self.fleet.replicas[replica].should_run {
            self.kill_replica(replica);
        }
        if !core::mem::replace(&mut self.fleet.replicas[replica].is_deleted, true) {
            self.say(&[node], || format!("{} is deleted", name(node)));
        }
        self.fleet.dns.delete(self.now, replica);
    }

    /// Gives a replica another address.
    pub(crate) fn move_replica(&mut self, replica: usize, host: String) {
        let node = self.node_of(replica);
        self.say(&[node], || format!("{} moves to {host}", name(node)));
        self.fleet.dns.record(replica).host.clone_from(&host);
        self.nodes[node].host = host;
    }

    /// All replicas have lost their state, so new nodes belong to a new cluster.
    pub(crate) fn expect_new_cluster(&mut self) {
        self.fleet.cluster += 1;
        self.fleet.is_founded = false;
    }

    /// Lets the machine of a node vanish, if the cluster can spare it. Its replica returns on
    /// another one, with an empty volume.
    pub(super) fn reschedule(&mut self, node: usize, lasting: Duration) {
        let Some(replica) =
            self.nodes[node].replica.filter(|_| self.is_up(node) && self.can_lose_state(node))
        else {
            return;
        };
        self.kill(node, Death::Loss);
        let host = self.fleet.dns.new_host();
        self.move_replica(replica, host);
        self.undo_in(lasting, Undo::Restart(node));
    }

    /// Returns the node that starts in the place of this one, or `None` if the platform wants no
    /// process there.
    pub(super) fn node_to_start(&mut self, node: usize) -> Option<usize> {
        let Some(replica) = self.nodes[node].replica else { return Some(node) };
        let Replica { node, should_run, .. } = self.fleet.replicas[replica];
        if !should_run || self.is_up(node) {
            return None;
        }
        let this = &self.nodes[node];
        let stored = this.disk.superblock().and_then(|bytes| node_of_superblock(&bytes));
        let node =
            if this.life == 0 || stored.is_some() { node } else { self.succeed(replica, node) };
        if self
            .variants
            .discovery
            .is_some_and(|discovery| replica >= discovery.replicas.max(discovery.voters()))
        {
            self.give_next_version(node);
        }
        self.fleet.replicas[replica].resolved = None;
        self.schedule(self.now, Due::Resolve { node, life: self.nodes[node].life + 1 });
        Some(node)
    }

    /// Gives the machine of a node, with its faults, to a node with a new id.
    fn succeed(&mut self, replica: usize, former: usize) -> usize {
        let id = self.draw_id(false);
        let node = self.add_node_of(replica, id, self.nodes[former].host.clone());
        let [former_node, next] = self.nodes.get_disjoint_mut([former, node]).expect("two nodes");
        (next.disk, next.clock) =
            (core::mem::take(&mut former_node.disk), former_node.clock.clone());
        self.network.hand_over(former, node);
        if self.nodes[former].has_damaged_disk && self.nodes[node].disk.has_files() {
            self.is_damaged(node, "the id cannot be read");
        }
        self.coverage.count("discovery: a replica returns with a new id");
        node
    }

    /// Lets a process look up the name, as its thread for that does.
    pub(super) fn resolve_name(&mut self, node: usize, life: u32) {
        let (Some(replica), Some(discovery)) = (self.nodes[node].replica, self.variants.discovery)
        else {
            return;
        };
        if !self.is_up(node) || self.nodes[node].life != life {
            return;
        }
        let hosts = self.fleet.dns.resolve(self.now, replica, &mut self.noise);
        let addresses: Vec<Address> = hosts.into_iter().map(options::address_at).collect();
        if self.fleet.replicas[replica].resolved.as_ref() != Some(&addresses)
            && !self.nodes[node].frozen
        {
            self.fleet.replicas[replica].resolved = Some(addresses.clone());
            let trouble = addresses.is_empty().then(|| "the name does not resolve".into());
            self.ask(
                node,
                Request::OwnAddress(Some(options::address_at(&self.nodes[node].host))),
                BUDGET,
            );
            self.ask(node, Request::Discovered { addresses, trouble }, BUDGET);
        }
        self.schedule_in(Duration::from_secs(1) / discovery.haste, Due::Resolve { node, life });
    }

    /// Shows a new list of members in the log of a replica to the rules.
    pub(super) fn see_members_of_replica(&mut self, node: usize) {
        let (Some(members), Some(own)) = (&self.nodes[node].members, self.environment_of(node))
        else {
            return;
        };
        let is_foreign = |id: &NodeId| {
            let other = self.names.iter().position(|name| name == id);
            other.is_some_and(|other| self.environment_of(other) != Some(own))
        };
        let mut checked = self.conduct.replicas.check_members(members, is_foreign);
        // A cluster from a backup begins with one voter.
        let is_empty = self.nodes[node].members_at.index == self.fleet.empty_at;
        if !self.fleet.is_founded && (is_empty || !self.has_leapt(node)) {
            checked = checked.and(self.conduct.replicas.check_founders(members));
        }
        if self.engine(node).is_some_and(Engine::is_leader) {
            self.see_change(&members.clone());
        }
        self.judge(checked);
    }

    /// Notes a decision of a replica, which may be the cue for the steps of the plan.
    pub(super) fn see_decision(&mut self, node: usize, decision: &Decision) {
        if let Some(replica) = self.nodes[node].replica {
            self.fleet.decisions.push((replica, decision.clone()));
            self.count_for_cue();
        }
    }
}

/// What a platform and the faults can know. Nodes with fixed peers are no replicas.
impl World<'_> {
    /// Returns the first replica that has decided to bootstrap a cluster.
    pub(crate) fn founder(&self) -> Option<usize> {
        self.fleet.decisions.iter().find_map(|(replica, decision)| {
            matches!(decision, Decision::Bootstraps(_) | Decision::Restores(_)).then_some(*replica)
        })
    }

    /// Returns the node that a replica is now.
    pub(crate) fn node_of(&self, replica: usize) -> usize {
        self.fleet.replicas[replica].node
    }

    /// Returns a value that changes when the process of a replica is another one.
    pub(crate) fn process_of(&self, replica: usize) -> (usize, u32) {
        (self.node_of(replica), self.nodes[self.node_of(replica)].life)
    }

    /// Returns the node that has the machine of this one now.
    pub(super) fn current(&self, node: usize) -> usize {
        self.nodes[node].replica.map_or(node, |replica| self.node_of(replica))
    }

    pub(crate) fn zone_of(&self, replica: usize) -> Option<usize> {
        self.fleet.replicas[replica].zone
    }

    /// Returns whether a replica that is asked to stop leaves the cluster, since nothing of it
    /// comes back.
    pub(crate) fn stops_for_good(&self) -> bool {
        self.setting.memory || self.variants.discovery.is_some_and(|discovery| discovery.temporary)
    }

    pub(crate) fn is_temporary(&self, replica: usize) -> bool {
        self.fleet.replicas[replica].is_temporary
    }

    pub(crate) fn has_sound_disk(&self, replica: usize) -> bool {
        !self.nodes[self.node_of(replica)].has_damaged_disk
    }

    pub(crate) fn host_of(&self, replica: usize) -> String {
        self.nodes[self.node_of(replica)].host.clone()
    }

    pub(super) fn environment_of(&self, node: usize) -> Option<Environment> {
        Some(self.fleet.replicas[self.nodes[node].replica?].environment)
    }

    /// Returns whether a node is of the first environment, as all nodes with fixed peers are.
    pub(super) fn is_ours(&self, node: usize) -> bool {
        self.environment_of(node).is_none_or(|environment| environment.number == 0)
    }

    /// Returns the replicas of an environment that the platform wants to run.
    pub(crate) fn running(&self, environment: usize) -> Vec<usize> {
        let replicas = self.fleet.replicas.iter().enumerate();
        replicas
            .filter(|(_, it)| it.environment.number == environment && it.should_run)
            .map(|(at, _)| at)
            .collect()
    }

    /// Returns whether a node has a machine: it is neither deleted nor succeeded.
    pub(super) fn is_present(&self, node: usize) -> bool {
        self.nodes[node]
            .replica
            .map(|replica| &self.fleet.replicas[replica])
            .is_none_or(|replica| replica.node == node && (!replica.is_deleted || self.is_up(node)))
    }

    /// Returns the nodes that a plan names by their places: n1 is the first of these.
    pub(crate) fn places(&self) -> Vec<usize> {
        match self.variants.discovery {
            None => (0..self.nodes.len()).collect(),
            Some(_) => {
                let nodes = self.fleet.replicas.iter().map(|replica| replica.node);
                let mut places: Vec<usize> =
                    nodes.filter(|node| self.is_present(*node) && self.is_ours(*node)).collect();
                if places.len() > MAX_MEMBERS {
                    // A plan names at most seven places, and the newest replicas are likely to be
                    // observers.
                    let last = places.len() - 1;
                    (0..3).for_each(|nth| places.swap(2 * nth + 1, last - nth));
                }
                places
            }
        }
    }

    /// Returns the replica that a dial reaches if its host stands for all of them: the name itself,
    /// or a load balancer.
    pub(super) fn any_replica_at(&mut self, host: &str) -> Option<usize> {
        let is_balanced = host == BALANCER && self.fleet.dns.listing == Listing::Balanced;
        let running = self.running(0);
        ((is_balanced || host == options::NAME) && !running.is_empty())
            .then(|| self.fleet.replicas[*self.noise.pick(&running)].node)
    }

    /// Returns the latest members that a replica of the first environment has in its log.
    pub(super) fn latest_members(&self) -> Option<&Members> {
        self.latest_members_among(|_| true)
    }

    fn latest_members_among(&self, is_among: impl Fn(&usize) -> bool) -> Option<&Members> {
        let known = self
            .places()
            .into_iter()
            .filter(is_among)
            .map(|node| &self.nodes[node])
            .filter(|this| this.members.is_some());
        known.max_by_key(|this| (this.members_at.term, this.members_at.index))?.members.as_ref()
    }

    /// Returns whether a voter runs, or is going to, with all that it has stored.
    fn is_intact(
        &self,
        (id, bound): &(NodeId, Option<Incarnation>),
        without: Option<usize>,
    ) -> bool {
        let is_it = |(node, this): (usize, &Node)| {
            let stays = |replica: usize| {
                self.fleet.replicas[replica].should_run && !(self.setting.memory && this.stopping)
            };
            self.names[node] == *id
                && Some(node) != without
                && bound.is_some()
                && this.incarnation == *bound
                && !this.has_damaged_disk
                && self.is_present(node)
                && this.replica.is_some_and(stays)
        };
        self.nodes.iter().enumerate().any(is_it)
    }

    /// Returns whether the latest voters have a majority of intact replicas, also `without` one
    /// node. That holds before any bootstrap.
    pub(crate) fn keeps_majority_of_replicas(&self, without: Option<usize>) -> bool {
        let Some(members) = self.latest_members() else { return !self.fleet.is_founded };
        // Voters stand for election by their own logs, which may lack what a learner has.
        let votes = |node: &usize| {
            Some(*node) != without && members.seats.iter().any(|(id, _)| *id == self.names[*node])
        };
        let all = [Some(members), self.latest_members_among(votes)].into_iter().flatten();
        all.flat_map(|members| [&members.seats, &members.outgoing]).all(|seats| {
            seats.is_empty()
                || seats.iter().filter(|seat| self.is_intact(seat, without)).count()
                    > seats.len() / 2
        })
    }

    /// Returns whether a cluster was bootstrapped, and no replica with any of its data is left.
    pub(crate) fn has_lost_all_data(&self) -> bool {
        self.fleet.is_founded && self.latest_members().is_none()
    }

    /// Counts something that happens during a bootstrap, or while a voter is being replaced.
    pub(super) fn count_during_change(
        &mut self,
        [founding, replacement]: [Option<&'static str>; 2],
    ) {
        if self.variants.discovery.is_none() {
            return;
        }
        let is_replacing = || {
            self.latest_members().is_some_and(|members| {
                !members.outgoing.is_empty()
                    || !members.seats.iter().all(|seat| self.is_intact(seat, None))
            })
        };
        let name =
            if self.fleet.is_founded { replacement.filter(|_| is_replacing()) } else { founding };
        name.into_iter().for_each(|name| self.coverage.count(name));
    }

    /// Returns when the last fault that has begun ends, those of the platform included.
    pub(crate) fn disturbed_until(&self) -> Time {
        *self.disturbed_until
    }
}
