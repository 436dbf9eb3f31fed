//! Changes of the members: which are requested, and which nodes can be spared meanwhile.
//!
//! A node may lose its state only if all of these hold:
//!
//! 1. If it is an initial member, a majority of those still remembers the cluster. The others could
//!    bootstrap a second one.
//! 2. Each set of voters that was requested, and may still be put in force, keeps a majority.
//! 3. So do the voters in any node's log, and each half of a joint configuration: a leader may use
//!    any of them.
//! 4. It is a learner in no log. It could be promoted before any node notices its loss.

use core::time::Duration;

use diskeyval_core::{Incarnation, Member, MemberChange, NodeId, Request};
use diskeyval_proto::inspect::Members;

use super::process_runs::Death;
use super::{Undo, World, options};
use crate::schedule::plan::Change;
use crate::schedule::plan::Reshape;
use crate::trace::notes::name;

/// The longest that a change may take. It is over when the recovery phase has settled.
const CHANGE_WITHIN: Duration = Duration::from_secs(3);

/// A member, and the incarnation that was admitted under its id.
type Seat = (NodeId, Option<Incarnation>);

/// What an operator asks for.
pub(super) enum Wanted {
    /// These nodes become the voters.
    Voters(Vec<usize>),
    /// A change of one member.
    Of(Change),
}

impl World<'_> {
    /// Returns the address at which others reach a node.
    pub(crate) fn address_of(&self, node: usize) -> String {
        format!("{}:1", self.nodes[node].host)
    }

    /// Returns where each node listens, or the name of all replicas.
    pub(super) fn hosts(&self) -> Vec<String> {
        if self.variants.discovery.is_some() {
            return vec![options::NAME.into()];
        }
        self.nodes.iter().map(|node| node.host.clone()).collect()
    }

    /// Restarts a node on another host.
    pub(crate) fn move_node(&mut self, node: usize) {
        self.kill(node, Death::Process);
        self.nodes[node].host.push_str("-b");
        self.say(&[node], || format!("{} moves to another address", name(node)));
        let (settings, about) =
            options::of_member(&self.setting, &self.variants, node, &self.hosts());
        (self.nodes[node].settings, self.nodes[node].about.0) = (settings, about);
        self.start(node);
    }

    /// Asks a node to change the members, unless the run could not survive that change.
    pub(super) fn reshape(
        &mut self,
        asked: usize,
        other: usize,
        wanted: Wanted,
        with_addresses: bool,
        lasting: Duration,
    ) {
        let Some(reshape) = self.setting.reshape else { return };
        // A node that forced a new cluster would add the members of the old one to it.
        let Some(engine) =
            self.nodes[asked].engine().filter(|_| !self.nodes[asked].forces_new_cluster)
        else {
            return;
        };
        let voters: Vec<NodeId> = engine
            .members()
            .map_or_default(|members| members.seats.into_iter().map(|(id, _)| id).collect());
        let node = self.names[other].clone();
        let member = |node: &NodeId| self.member(node, with_addresses);
        let reconfigure = |wanted: Vec<NodeId>| {
            let wanted = self.filled_up(wanted, reshape.least, other);
            MemberChange::Reconfigure { members: wanted.iter().map(member).collect() }
        };
        let change = match wanted {
            Wanted::Voters(group) => {
                reconfigure(group.iter().map(|node| self.names[*node].clone()).collect())
            }
            Wanted::Of(Change::AddLearner) => MemberChange::AddLearner { member: member(&node) },
            Wanted::Of(Change::Promote) => MemberChange::Promote { node },
            Wanted::Of(Change::Remove)
                if voters.contains(&node) && !reshape.may_remove_voters() =>
            {
                return;
            }
            Wanted::Of(Change::Remove) => MemberChange::Remove { node },
            Wanted::Of(Change::AddVoter) if voters.contains(&node) => reconfigure(voters.clone()),
            Wanted::Of(Change::AddVoter) => {
                reconfigure(voters.iter().cloned().chain([node]).collect())
            }
        };
        let wanted = requested_voters(&change, &voters);
        // A node that has not detected its damage yet would be counted as an ordinary voter.
        if reshape.may_lose_state() && !self.keeps_majority(&wanted, None) {
            return;
        }
        self.asked_for.push((self.now + CHANGE_WITHIN, wanted));
        self.say(&[asked], || format!("{} is asked to {change}", name(asked)));
        self.coverage.count(match &change {
            MemberChange::Reconfigure { .. } => "members: reconfigure",
            MemberChange::AddLearner { .. } => "members: add a learner",
            MemberChange::Promote { .. } => "members: promote",
            _ => "members: remove",
        });
        let timeout = lasting.clamp(CHANGE_WITHIN / 4, CHANGE_WITHIN);
        self.ask(asked, Request::ChangeMembers { change }, timeout);
    }

    /// Returns a member for a request. Without an address, the node connects by itself.
    pub(crate) fn member(&self, id: &NodeId, with_address: bool) -> Member {
        let node = self.nodes_named(id).next().filter(|_| with_address);
        let address = node.map(|node| self.address_of(node).parse().expect("a good address"));
        Member { node: id.clone(), address }
    }

    /// Adds nodes, from the number `first` on, until there are `least` voters.
    fn filled_up(&self, mut voters: Vec<NodeId>, least: usize, first: usize) -> Vec<NodeId> {
        for id in self.names.iter().cycle().skip(first).take(self.names.len()) {
            if voters.len() < least && !voters.contains(id) {
                voters.push(id.clone());
            }
        }
        voters
    }

    /// Returns the nodes that use an id: one, or the first node and its twin.
    fn nodes_named(&self, id: &NodeId) -> impl Iterator<Item = usize> {
        (0..self.names.len()).filter(move |node| self.names[*node] == *id)
    }

    /// Records the members in the log of a node, for when it is down.
    pub(super) fn see_members(&mut self, node: usize) {
        if self.setting.reshape.is_none() && self.variants.discovery.is_none() {
            return;
        }
        if self.has_own_cluster(node) {
            self.nodes[node].members = None;
            return;
        }
        let this = &mut self.nodes[node];
        let Some(engine) = this.engine().filter(|_| this.opened) else { return };
        if engine.members_at() == this.members_at {
            return;
        }
        (this.members_at, this.members, this.incarnation) =
            (engine.members_at(), engine.members(), Some(engine.status().incarnation));
        let Some(members) = &this.members else { return };
        self.coverage.count(match (members.outgoing.is_empty(), members.learners.is_empty()) {
            (false, _) => "members: change of voters in progress",
            (true, false) => "members: with learners",
            (true, true) => "members: only voters",
        });
        self.see_members_of_replica(node);
    }

    /// Another process under this name was admitted. This one ends, and restarts without data.
    pub(super) fn was_superseded(&mut self, node: usize) {
        self.coverage.count("seat: bound to another process, and the former one ended");
        self.kill(node, Death::Wipe);
        self.nodes[node].was_reset = true;
        let lasting = Duration::from_millis(self.noise.between(50, 1_500));
        self.undo_in(lasting, Undo::Restart(node));
    }

    /// Returns the members that the leader has applied, unless a change is in progress. The final
    /// checks look at these nodes.
    pub(crate) fn members_in_the_end(&self) -> Option<Vec<usize>> {
        let (leader, _) = self.leader()?;
        let engine = self.engine(leader)?;
        let members = engine.members().filter(|members| members.outgoing.is_empty())?;
        // A learner that was added without an address may know only one node, which may no longer
        // be a member.
        let learners = members.learners.iter().filter(|(_, bound)| bound.is_some());
        let all = members.seats.iter().chain(learners);
        let nodes = all.filter_map(|seat| self.node_in(seat));
        let belong = nodes.filter(|node| !self.nodes[*node].forces_new_cluster);
        engine.is_ready().then(|| belong.collect())
    }

    /// Returns the node with the incarnation of a seat, or else the first one with its id.
    fn node_in(&self, (id, bound): &Seat) -> Option<usize> {
        let is_bound = |node: &usize| bound.is_some() && *bound == self.nodes[*node].incarnation;
        self.nodes_named(id).find(is_bound).or_else(|| self.nodes_named(id).next())
    }
}

/// # Which nodes can be spared
impl World<'_> {
    /// Returns whether the cluster can do without the state of a node while the members change.
    pub(super) fn can_lose_state_during_changes(&self, node: usize) -> bool {
        let Some(reshape) = self.setting.reshape.filter(|reshape| reshape.may_lose_state()) else {
            return false;
        };
        let known: Vec<&Members> =
            self.nodes.iter().filter_map(|this| this.members.as_ref()).collect();
        let mut requested = self.asked_for.iter().filter(|(until, _)| *until >= self.now);
        !self.could_bootstrap_again_without(node, reshape)
            && !known.is_empty()
            && requested.all(|(_, wanted)| self.keeps_majority(wanted, Some(node)))
            && known.iter().all(|members| self.can_spare(members, node))
    }

    /// Rule 1.
    fn could_bootstrap_again_without(&self, lost: usize, reshape: Reshape) -> bool {
        let founders = self.nodes.len() - reshape.spare;
        let remembering = (0..founders).filter(|node| {
            *node != lost && self.keeps_state(*node) && !self.nodes[*node].was_reset
        });
        lost < founders && !is_majority(remembering.count(), founders)
    }

    /// Rule 2: returns whether requested voters have a majority, even if `lost` loses its state.
    fn keeps_majority(&self, wanted: &[NodeId], lost: Option<usize>) -> bool {
        let will_have_state = |node: usize| {
            Some(node) != lost && (self.nodes[node].is_whole() || self.is_intact_newcomer(node))
        };
        let intact = wanted.iter().filter(|id| self.nodes_named(id).all(will_have_state));
        wanted.is_empty() || is_majority(intact.count(), wanted.len())
    }

    /// Rules 3 and 4, for the members in one log.
    fn can_spare(&self, members: &Members, lost: usize) -> bool {
        let keeps_majority = |seats: &[Seat]| {
            let reliable = seats.iter().filter(|seat| self.is_reliable_without(seat, lost));
            seats.is_empty() || is_majority(reliable.count(), seats.len())
        };
        let is_learner = members.learners.iter().any(|(id, _)| *id == self.names[lost]);
        keeps_majority(&members.seats) && keeps_majority(&members.outgoing) && !is_learner
    }

    /// Returns whether a voter counts for a majority once `lost` has lost its state.
    ///
    /// If two processes use one id, the leader may be about to unbind the seat of the silent one,
    /// and may not know yet that a third node has lost its disk. So such a seat does not count.
    fn is_reliable_without(&self, (id, bound): &Seat, lost: usize) -> bool {
        let mut named = self.nodes_named(id);
        let (Some(node), None) = (named.next(), named.next()) else { return false };
        let is_bound = bound.is_some() && *bound == self.nodes[node].incarnation;
        is_bound && node != lost && self.keeps_state(node)
    }

    /// Returns whether a node is a member with all its state, and is not about to lose it.
    fn keeps_state(&self, node: usize) -> bool {
        let this = &self.nodes[node];
        this.is_whole() && !(self.setting.memory && this.stopping)
    }

    /// Returns whether a node still has to join, and so gets the state before its vote. An initial
    /// member has its vote before it ever starts.
    fn is_intact_newcomer(&self, node: usize) -> bool {
        let this = &self.nodes[node];
        let is_new =
            node >= self.setting.founders() && !this.was_reset && this.incarnation.is_none();
        is_new && !this.has_damaged_disk
    }
}

/// Returns the voters after a change, or none if it adds no voter and replaces none.
fn requested_voters(change: &MemberChange, voters: &[NodeId]) -> Vec<NodeId> {
    match change {
        MemberChange::Reconfigure { members } => {
            members.iter().map(|member| member.node.clone()).collect()
        }
        MemberChange::Promote { node } => {
            voters.iter().filter(|id| *id != node).chain([node]).cloned().collect()
        }
        _ => Vec::new(),
    }
}

fn is_majority(some: usize, all: usize) -> bool {
    some > all / 2
}
