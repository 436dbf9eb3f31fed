//! The configurations in the log, and the role of this node in the one that is in force.
//!
//! A configuration is in force as soon as its entry is in the log, committed or not (dissertation,
//! 4.1).

use alloc::vec::Vec;

use crate::config::Settings;
use crate::mutants::mutate;
use crate::raft::common::Common;
use crate::small::{SmallMap, SmallSort};
use crate::types::{Address, Configuration, EntryId, Index, Membership, NodeId, Seat};

/// The members of the cluster, according to the log and the options, and their addresses.
#[derive(Clone, Debug, Hash)]
pub(super) struct KnownMembers {
    /// All configurations in the log, and the last one before its start. The last one is in force,
    /// committed or not.
    pub(super) memberships: Vec<(EntryId, Membership)>,
    /// The initial members from the options; this node is one of them unless it uses discovery.
    /// They count as long as the log is empty.
    initial: Vec<NodeId>,
    /// The addresses of the other initial members, from the options.
    pub(super) listed: Vec<(NodeId, Address)>,
    /// The addresses that the members report themselves, including this node.
    pub(super) announced: SmallMap<NodeId, Address>,
    /// The engine sets it.
    pub(super) by_name: ByName,
    /// Cached, because each turn needs it.
    own_role: OwnRole,
}

/// The candidates that a node votes for while their logs and its own are empty.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum ByName {
    Nobody,
    /// Only the initial member with the lowest id, and never itself. After `init`, that member
    /// starts the cluster without an election, unless it has the option `bootstrap`.
    LowestId,
    Anybody,
}

/// The role of this node in the configuration that is in force. [`Common::update_voter_status`]
/// updates it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct OwnRole {
    is_voter: bool,
    /// This node alone is a majority.
    is_alone: bool,
}

impl KnownMembers {
    pub(super) fn new(settings: &Settings) -> KnownMembers {
        let mut initial: Vec<NodeId> = settings.peers.iter().map(|(id, _)| id.clone()).collect();
        // With discovery, nobody votes by name.
        if settings.discovery.is_none() {
            initial.push(settings.node_id.clone());
        }
        initial.small_sort();
        KnownMembers {
            memberships: Vec::new(),
            initial,
            listed: settings.peers.clone(),
            announced: settings
                .announced
                .iter()
                .map(|address| (settings.node_id.clone(), address.clone()))
                .collect(),
            by_name: ByName::Nobody,
            own_role: OwnRole::default(),
        }
    }

    /// Returns `true` for the first of the initial members.
    pub(super) fn has_lowest_id(&self, id: &NodeId) -> bool {
        self.initial.first() == Some(id)
    }
}

impl Common {
    /// Returns the entry of the configuration that is in force at an index.
    pub(super) fn configuration_at(&self, index: Index) -> Option<EntryId> {
        self.known.memberships.iter().map(|(entry, _)| *entry).rfind(|entry| entry.index <= index)
    }

    /// Returns `true` if the log holds a membership entry at or after an index.
    pub(super) fn has_members_from(&self, index: Index) -> bool {
        self.known.memberships.last().is_some_and(|(entry, _)| entry.index >= index)
    }

    /// Updates the cached role. Call this after each change of the configurations or of the own
    /// incarnation.
    pub(super) fn update_voter_status(&mut self) {
        self.known.own_role = self.compute_own_role();
    }

    fn compute_own_role(&self) -> OwnRole {
        let configuration = self.configuration();
        OwnRole {
            is_voter: configuration.is_admitted_voter(&self.id, self.incarnation()),
            is_alone: configuration.is_majority(|id| *id == self.id),
        }
    }

    /// Returns `true` if this node alone is a majority.
    pub(super) fn is_alone(&self) -> bool {
        self.own_role().is_alone
    }

    fn own_role(&self) -> OwnRole {
        debug_assert_eq!(
            self.known.own_role,
            self.compute_own_role(),
            "the members have changed unnoticed"
        );
        self.known.own_role
    }

    /// Returns `true` if this node is admitted as a voter, by the configuration in force.
    pub(super) fn is_voter(&self) -> bool {
        self.own_role().is_voter
    }

    /// Returns the configuration in force: the last one in the log, committed or not.
    pub(super) fn configuration(&self) -> Configuration<'_> {
        match self.known.memberships.last() {
            Some((entry, members)) => Configuration::Seats(*entry, members),
            None => Configuration::ByName(&self.known.initial),
        }
    }

    /// Returns the latest configuration that is known to be committed, and all later ones, since a
    /// leader may truncate any uncommitted configuration.
    pub(super) fn possible_configurations(&self) -> impl Iterator<Item = Configuration<'_>> {
        let is_committed = |(entry, _): &(EntryId, Membership)| entry.index <= self.commit();
        let committed_position = self.known.memberships.iter().rposition(is_committed).unwrap_or(0);
        mutate!(committed_position, LatestMembersAloneHear => {
            self.known.memberships.len().saturating_sub(1)
        });
        let by_name =
            self.known.memberships.is_empty().then_some(Configuration::ByName(&self.known.initial));
        let seats = self.known.memberships[committed_position..].iter();
        seats.map(|(entry, members)| Configuration::Seats(*entry, members)).chain(by_name)
    }

    /// Drops the priority, address and version of each node that is neither linked nor a possible
    /// member. With discovery, each new replica has a new id.
    pub(super) fn forget_former_members(&mut self) {
        let possible: Vec<Configuration<'_>> = self.possible_configurations().collect();
        let is_former = |id: &&NodeId| {
            **id != self.id
                && !self.peers.links.contains_key(*id)
                && !possible.iter().any(|members| members.has_member(id))
        };
        let known = self.peers.versions.keys().chain(self.known.announced.keys());
        let former: Vec<NodeId> = known.filter(is_former).cloned().collect();
        for id in &former {
            self.preference.priorities.remove(id);
            self.known.announced.remove(id);
            self.peers.versions.remove(id);
        }
    }

    /// Returns the initial members as voters. This node and those that are linked now are admitted.
    pub(super) fn first_voters(&self) -> Vec<Seat> {
        let seat = |id: &NodeId| {
            let bound = if *id == self.id {
                Some(self.incarnation())
            } else {
                self.peers.links.get(id).copied()
            };
            let listed = self.known.listed.iter().find(|(listed, _)| listed == id);
            let address = self.known.announced.get(id).or(listed.map(|(_, address)| address));
            Seat { id: id.clone(), bound, address: address.cloned() }
        };
        self.known.initial.iter().map(seat).collect()
    }

    /// Returns the configuration whose votes elect a leader.
    pub(super) fn electorate(&self) -> Configuration<'_> {
        let electorate = self.configuration();
        mutate!(electorate, MembersAtApply => {
            let committed = self.commit().max(Index(1));
            let applied =
                self.known.memberships.iter().rfind(|(entry, _)| entry.index <= committed);
            applied.map_or(electorate, |(entry, members)| Configuration::Seats(*entry, members))
        });
        electorate
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::script::{World, run_command};

    #[test]
    fn a_node_forgets_former_members_but_not_a_member_that_is_down() {
        let mut world = World::default();
        let commands = [
            "cluster 5",
            "start",
            "advance 2s",
            "crash n4 n5",
            "advance 2s",
            "change n1 remove n5",
            "advance 1s",
        ];
        for command in commands {
            run_command(&mut world, command);
        }
        for node in ["n1", "n2"] {
            let common = &world
                .engine(node)
                .and_then(|engine| engine.consensus())
                .expect("it runs")
                .0
                .common;
            let knows = |name| {
                let id = &crate::testkit::id(name);
                let Common { peers, known, preference, .. } = common;
                [
                    peers.versions.contains_key(id),
                    known.announced.contains_key(id),
                    preference.priorities.contains_key(id),
                ]
            };
            assert_eq!((knows("n4"), knows("n5")), ([true; 3], [false; 3]), "{node}");
        }
    }
}
