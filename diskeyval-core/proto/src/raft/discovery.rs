//! What consensus offers to nodes that find each other by discovery.

use alloc::vec::Vec;

use super::{Raft, Role, Transition};
use crate::types::{
    Address, ClusterId, Configuration, Entry, Genesis, Index, Membership, NodeId, Payload, Seat,
};

impl Raft {
    /// Stores a genesis with these voters, in a new term. An ordinary election follows: nodes with
    /// empty logs vote for a candidate that has a genesis, and the leader repeats it in its own
    /// term.
    pub(crate) fn bootstrap(&mut self, voters: Vec<Seat>) {
        assert!(self.common.log.genesis().is_none(), "only a node without a log founds");
        self.transition(Transition::Follow(self.common.term().next(), None));
        let common = &mut self.common;
        debug_assert_eq!(common.log.last().index, Index(0), "the genesis is the first entry");
        let cluster = ClusterId(common.prng.next_u128());
        let genesis =
            Genesis { cluster, storage: common.storage(), members: Membership::of(voters) };
        common.push(Entry::new(common.term(), Payload::Genesis(genesis)));
        common.reset_election_timer();
    }

    /// Returns the members if this node leads and can begin a membership change at once.
    pub(crate) fn members_to_change(&self) -> Option<&Membership> {
        let (Role::Leader(leader), Configuration::Seats(entry, members)) =
            (&self.role, self.configuration())
        else {
            return None;
        };
        let is_settled = entry.index <= self.common.commit()
            && !members.is_joint()
            && !leader.is_changing_members();
        let may_begin =
            leader.accepts_proposals(&self.common) && leader.is_established(&self.common);
        (is_settled && may_begin && self.common.log.has_non_genesis_entry()).then_some(members)
    }

    /// Returns `true` if this node leads, and the admitted process of a member is linked and has
    /// caught up.
    pub(crate) fn is_ready_to_vote(&self, seat: &Seat) -> bool {
        matches!(&self.role, Role::Leader(leader) if leader.is_ready_to_vote(&self.common, seat))
    }

    /// Returns the addresses of all members in the log, including removed members.
    pub(crate) fn addresses_in_log(&self) -> impl Iterator<Item = &Address> {
        let seats = self.common.known.memberships.iter().flat_map(|(_, members)| members.members());
        seats.filter_map(|seat| seat.address.as_ref())
    }

    /// Records a follower's report that it is writing a snapshot to its disk.
    pub(crate) fn record_snapshot_report(&mut self, from: &NodeId) {
        if let Role::Leader(leader) = &mut self.role {
            leader.on_snapshot_report(from);
        }
    }

    /// Stores the address at which a probe has found a member. The leader writes it to the log.
    pub(crate) fn set_probed_address(&mut self, id: &NodeId, address: &Address) {
        if let Role::Leader(leader) = &mut self.role
            && self.common.known.announced.get(id) != Some(address)
        {
            self.common.known.announced.insert(id.clone(), address.clone());
            leader.on_address_changed();
        }
    }
}
