//! Changes of the members: which are requested, and which nodes can be spared meanwhile.
//!
//! The members that any log contains may be the ones that a leader uses. A node can be spared if,
//! without it, each of these sets (and each half of a joint configuration) has a majority that has
//! lost no state. The same holds for the sets of voters that were requested and may still be put in
//! force.

use core::time::Duration;

use diskeyval_core::{Incarnation, Member, MemberChange, NodeId, Request};
use diskeyval_proto::inspect::Members;

use super::process_runs::Death;
use super::{Node, Undo, World, options};
use crate::schedule::steps::Change;
use crate::trace::notes::name;

/// The longest that a change may take. It is over when the recovery phase has settled.
const CHANGE_WITHIN: Duration = Duration::from_secs(3);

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

    /// Asks a node to change the members.
    pub(super) fn reshape(
        &mut self,
        asked: usize,
        other: usize,
        group: &[usize],
        lasting: Duration,
        (change, with_addresses): (Change, bool),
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
            .map_or(Vec::new(), |members| members.seats.into_iter().map(|(id, _)| id).collect());
        let node = self.names[other].clone();
        // The request may omit the address: the node then connects by itself.
        let address = |node: &NodeId| {
            let place = self.names.iter().position(|name| name == node)?;
            with_addresses.then(|| self.address_of(place).parse().expect("a good address"))
        };
        let member = |node: &NodeId| Member { node: node.clone(), address: address(node) };
        let reconfigure = |mut wanted: Vec<NodeId>| {
            // The remaining voters have to be able to do without one.
            for node in self.names.iter().cycle().skip(other).take(2 * self.names.len()) {
                if wanted.len() < reshape.least && !wanted.contains(node) {
                    wanted.push(node.clone());
                }
            }
            MemberChange::Reconfigure { members: wanted.iter().map(member).collect() }
        };
        let change = match change {
            Change::ToGroup => {
                reconfigure(group.iter().map(|node| self.names[*node].clone()).collect())
            }
            Change::AddLearner => MemberChange::AddLearner { member: member(&node) },
            Change::Promote => MemberChange::Promote { node },
            Change::Remove => MemberChange::Remove { node },
            Change::AddVoter if voters.contains(&node) => reconfigure(voters.clone()),
            Change::AddVoter => reconfigure(voters.iter().cloned().chain([node]).collect()),
        };
        if let MemberChange::Remove { node } = &change
            && reshape.least > 1
            && voters.contains(node)
        {
            return;
        }
        let wanted: Vec<NodeId> = match &change {
            MemberChange::Reconfigure { members } => {
                members.iter().map(|member| member.node.clone()).collect()
            }
            MemberChange::Promote { node } => {
                voters.iter().filter(|id| *id != node).chain([node]).cloned().collect()
            }
            _ => Vec::new(),
        };
        // A node that has not detected its damage yet would be counted as an ordinary voter.
        if reshape.least > 2 && !self.keeps_majority(&wanted, None) {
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
        self.ask(
            asked,
            Request::ChangeMembers { change },
            lasting.max(CHANGE_WITHIN / 4).min(CHANGE_WITHIN),
        );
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

    /// Returns whether the requested voters still have a majority if `node` loses its state, too.
    fn keeps_majority(&self, wanted: &[NodeId], node: Option<usize>) -> bool {
        let is_lost = |other: usize, this: &Node| {
            // A new node gets the state before its vote. An initial member has its vote before it
            // ever starts.
            let is_new =
                other >= self.setting.founders() && !this.was_reset && this.incarnation.is_none();
            let is_fresh = is_new && !this.has_damaged_disk;
            node == Some(other) || !(this.is_whole() || is_fresh)
        };
        let is_whole = |id: &&NodeId| {
            let mut lives =
                self.nodes.iter().enumerate().filter(|(other, _)| self.names[*other] == **id);
            !lives.any(|(other, this)| is_lost(other, this))
        };
        wanted.is_empty() || wanted.iter().filter(is_whole).count() > wanted.len() / 2
    }

    /// Returns whether the cluster can do without the state of a node while the members change.
    pub(super) fn can_lose_state_during_changes(&self, node: usize) -> bool {
        let Some(reshape) = self.setting.reshape.filter(|reshape| reshape.least > 2) else {
            return false;
        };
        let knows = |other: usize| {
            let this = &self.nodes[other];
            other != node && this.is_whole() && !(self.setting.memory && this.stopping)
        };
        // Initial members that have lost their state could bootstrap a second cluster. They must
        // not be a majority.
        let founders = self.nodes.len() - reshape.spare;
        let remember =
            (0..founders).filter(|other| knows(*other) && !self.nodes[*other].was_reset).count();
        if node < founders && remember <= founders / 2 {
            return false;
        }
        // If two processes use one name, the leader may be about to unbind the member slot of the
        // silent one, and may not know yet that a third node has lost its disk. Until the slot is
        // bound again, all other voters of three are needed.
        let is_shared =
            |name: &NodeId| self.names.iter().filter(|other| *other == name).count() > 1;
        let is_bound = |(id, bound): &(NodeId, Option<Incarnation>)| {
            let is_it = |other: &usize| {
                self.names[*other] == *id && *bound == self.nodes[*other].incarnation
            };
            let life = (0..self.nodes.len()).find(is_it);
            bound.is_some() && !is_shared(id) && life.is_some_and(knows)
        };
        let can_spare = |seats: &[(NodeId, Option<Incarnation>)]| {
            seats.is_empty() || seats.iter().filter(|seat| is_bound(seat)).count() > seats.len() / 2
        };
        let known: Vec<&Members> =
            self.nodes.iter().filter_map(|this| this.members.as_ref()).collect();
        // A learner that is gone may be promoted to voter before any node notices.
        let learns =
            |members: &&Members| members.learners.iter().any(|(id, _)| *id == self.names[node]);
        let mut asked_for = self.asked_for.iter().filter(|(until, _)| *until >= self.now);
        !known.is_empty()
            && asked_for.all(|(_, wanted)| self.keeps_majority(wanted, Some(node)))
            && !known.iter().any(learns)
            && known.iter().all(|members| can_spare(&members.seats) && can_spare(&members.outgoing))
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
        let is_it = |place: &usize, (id, bound): &(NodeId, Option<Incarnation>)| {
            self.names[*place] == *id
                && (bound.is_none() || *bound == self.nodes[*place].incarnation)
        };
        let any = |seat| (0..self.nodes.len()).find(|place| is_it(place, seat));
        let places = all.filter_map(|seat| {
            any(seat).or_else(|| self.names.iter().position(|name| *name == seat.0))
        });
        let belong = places.filter(|place| !self.nodes[*place].forces_new_cluster);
        engine.is_ready().then(|| belong.collect())
    }
}
