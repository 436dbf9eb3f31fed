//! The reference model: the true state of a whole cluster, kept outside the nodes.
//!
//! It expresses Raft as sets of facts: which votes are durable, who leads which term, what was
//! proposed, what every disk holds, what is committed. Each step of a node must be a legal step
//! here; otherwise a rule is violated. The input is plain data (records, numbers, claims). A node's
//! own bookkeeping is used only where nothing else shows the fact.
//!
//! Order of reading: disks are here, elections in `elections.rs`, the entries of leaders in
//! `entries.rs`, memberships in `seats.rs`, commits in `commits.rs` and `shared_commits.rs`,
//! messages in `words.rs`, new clusters from one node in `recoveries.rs`.

mod commits;
mod elections;
mod entries;
mod recoveries;
mod replicas;
mod resets;
mod seats;
mod shared_commits;
#[cfg(test)]
mod tests;
mod words;

use std::collections::{BTreeMap, VecDeque};

use diskeyval_core::{EntryId, Incarnation, Index, NodeId, RaftRole, Term};
use diskeyval_proto::Record;
use diskeyval_proto::inspect::Vitals;

use super::findings::Findings;
use super::tree::{EMPTY, Place, Tree};
use crate::trace::notes::name;
use crate::trace::observe::{Rule, incarnation};
use elections::Leadership;
pub(crate) use entries::Follows;
pub(crate) use recoveries::LEAP;

/// The true state of a cluster.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Facts {
    names: Vec<NodeId>,
    /// The number of initial members, which are the first nodes. With discovery it is 0: a genesis
    /// names its voters.
    founders: usize,
    pub(crate) tree: Tree,
    nodes: Vec<Node>,
    /// Every incarnation that ever existed. The storage of a lost disk keeps its last durable
    /// state.
    storages: Vec<Storage>,
    /// Durable votes: for which node a storage has voted in a term.
    votes: BTreeMap<(usize, u64), usize>,
    /// To which incarnation of a candidate a storage has granted its vote in a term.
    granted: BTreeMap<(usize, u64), usize>,
    /// The leaders of each term. There are two only after a bootstrap that failed; see
    /// `elections.rs`.
    leaderships: BTreeMap<u64, Vec<Leadership>>,
    /// The committed entries, and the term in which each was committed. The first is the entry
    /// after the origin.
    committed: Vec<(Place, u64)>,
    /// The index after which the log of this cluster begins.
    origin: u64,
    /// The genesis entry of the cluster. There is only one.
    founded: Option<Place>,
    /// Entries about members that were proposed in this turn. They are checked at its end.
    proposed: Vec<Place>,
    /// The configuration of the node at the beginning of its turn.
    configuration_before: Place,
    /// The hash of the state at each index after the origin where a node was observed.
    hashes: Vec<Option<u128>>,
    pub(crate) comparisons: Comparisons,
}

/// Counts of checks that are worthless if they never happen.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Comparisons {
    /// Comparisons of the state hashes of different nodes, or process runs, at one index.
    pub hashes: u64,
    /// Elections whose votes were counted.
    pub elections: u64,
    /// Advances of a leader's commit index whose replicas were counted.
    pub commits: u64,
    /// Checked promises in messages.
    pub promises: u64,
    /// Checked match indexes of leaders.
    pub beliefs: u64,
    /// Conflicts that truncated a log.
    pub conflicts: u64,
    /// Restarts that found data on the disk.
    pub recoveries: u64,
    /// Answers to writes.
    pub writes: u64,
    /// Answers to reads.
    pub reads: u64,
    /// Reported changes.
    pub events: u64,
    /// Reports that changes were skipped.
    pub resyncs: u64,
    /// Updates that watches have returned.
    pub updates: u64,
    /// Gaps that watches have returned.
    pub gaps: u64,
    /// Views and backups of all keys.
    pub views: u64,
}

/// They decide nothing, so checkers that differ only in them have the same hash.
impl core::hash::Hash for Comparisons {
    fn hash<H: core::hash::Hasher>(&self, _: &mut H) {}
}

/// What a disk holds, or will hold once all pending writes are done.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Image {
    /// Whether the incarnation is recorded.
    is_named: bool,
    term: u64,
    vote: Option<usize>,
    /// The log, identified by its last entry.
    last: Place,
}

const NOTHING: Image = Image { is_named: false, term: 0, vote: None, last: EMPTY };

/// A vote for a name that no node has.
const NOBODY: usize = usize::MAX;

#[derive(Clone, Debug, Hash)]
struct Storage {
    node: usize,
    incarnation: Incarnation,
    durable: Image,
    /// The log at the end of each former term, to check messages of that term that arrive late.
    left: BTreeMap<u64, Place>,
}

#[derive(Clone, Debug, Hash)]
struct Node {
    /// It has opened, and runs.
    up: bool,
    storage: Option<usize>,
    /// Its disk was damaged.
    is_damaged: bool,
    /// A leader has given it permission to reset, and it has not opened since.
    may_reset: bool,
    /// The state in its memory, as far as it was given to the disk.
    now: Image,
    /// The log at the beginning of the current term.
    entered: Place,
    /// What the disk will hold after each pending record.
    pending: VecDeque<(u64, Image)>,
    vitals: Vitals,
    /// The entry whose members it uses, and the one whose members it has to use.
    goes_by: (EntryId, Place),
    /// The last entry that was found in its damaged files, to start a new cluster with.
    recovers_from: EntryId,
    /// The last match indexes of its followers, in the order in which it reports them.
    beliefs: Vec<(Incarnation, u64)>,
}

const UNBORN: Vitals = Vitals {
    role: RaftRole::Follower,
    term: Term(0),
    last: EntryId { index: Index(0), term: Term(0) },
    commit: Index(0),
    applied: Index(0),
    hands_over: false,
};

impl Node {
    fn unborn() -> Node {
        Node {
            up: false,
            storage: None,
            is_damaged: false,
            may_reset: false,
            now: NOTHING,
            entered: EMPTY,
            pending: VecDeque::new(),
            vitals: UNBORN,
            goes_by: (EntryId::default(), EMPTY),
            recovers_from: EntryId::default(),
            beliefs: Vec::new(),
        }
    }
}

impl Facts {
    /// Creates the model. The first `founders` names are the initial members.
    pub(crate) fn new(names: &[NodeId], founders: usize) -> Facts {
        Facts {
            names: names.to_vec(),
            founders,
            tree: Tree::default(),
            nodes: vec![Node::unborn(); names.len()],
            storages: Vec::new(),
            votes: BTreeMap::new(),
            granted: BTreeMap::new(),
            leaderships: BTreeMap::new(),
            committed: Vec::new(),
            origin: 0,
            founded: None,
            proposed: Vec::new(),
            configuration_before: EMPTY,
            hashes: Vec::new(),
            comparisons: Comparisons::default(),
        }
    }

    /// Returns the commit index.
    pub(crate) fn committed_up_to(&self) -> u64 {
        self.origin + self.committed.len() as u64
    }

    /// Returns the committed entry at an index.
    pub(crate) fn committed_entry(&self, index: u64) -> Option<Place> {
        let place = usize::try_from(index.checked_sub(self.origin + 1)?).ok()?;
        self.committed.get(place).map(|(place, _)| *place)
    }

    /// Returns the state of a node after its last turn in this process run.
    pub(crate) fn vitals(&self, node: usize) -> Vitals {
        self.nodes[node].vitals
    }

    fn node_of(&self, name: &NodeId) -> Option<usize> {
        self.names.iter().position(|known| known == name)
    }

    /// Returns the number of the node whose name this node uses.
    fn namesake(&self, at: usize) -> usize {
        self.node_of(&self.names[at]).unwrap_or(at)
    }

    fn storage_of(&self, incarnation: Incarnation) -> Option<usize> {
        self.storages.iter().position(|storage| storage.incarnation == incarnation)
    }

    // Process runs.

    /// Records that a node has opened with what was on its disk.
    pub(crate) fn started(&mut self, at: usize, kept: &[Record], findings: &mut Findings) {
        self.nodes[at].up = true;
        self.nodes[at].may_reset = false;
        self.nodes[at].beliefs.clear();
        self.nodes[at].now = NOTHING;
        match incarnation(kept) {
            Some(incarnation) => self.check_recovery(at, incarnation, kept, findings),
            None => {
                findings
                    .broken(Rule::S15, || format!("{} is open without an incarnation", name(at)));
            }
        }
        let node = &mut self.nodes[at];
        node.pending.clear();
        node.entered = node.now.last;
        // A process run begins with the recorded term, and with nothing known to be committed.
        node.vitals = Vitals { term: Term(node.now.term), ..UNBORN };
        node.goes_by = (EntryId::default(), EMPTY);
    }

    /// Checks that a restart finds everything that was durable, possibly followed by the beginning
    /// of what was being written. That part then counts as durable, since the node relies on it.
    fn check_recovery(
        &mut self,
        at: usize,
        incarnation: Incarnation,
        kept: &[Record],
        findings: &mut Findings,
    ) {
        // Damage has to be detected, or must have no effect: everything that was promised is still
        // there.
        let is_damaged = self.nodes[at].is_damaged;
        let rule = |rule: Rule| if is_damaged { Rule::D2 } else { rule };
        let storage = match self.nodes[at].storage {
            Some(storage) => {
                self.comparisons.recoveries += 1;
                storage
            }
            None => match self.named(at, incarnation, findings) {
                Some(storage) => storage,
                None => return,
            },
        };
        if self.storages[storage].incarnation != incarnation {
            return findings.broken(rule(Rule::S15), || {
                format!("{} finds the disk of another incarnation", name(at))
            });
        }
        let found = self.found(at, kept, rule(Rule::S15), findings);
        self.nodes[at].now = found;
        let durable = self.storages[storage].durable;
        if found == durable {
            return;
        }
        let pending = &self.nodes[at].pending;
        if let Some(place) = pending.iter().position(|(_, image)| *image == found) {
            let images: Vec<Image> =
                pending.iter().take(place + 1).map(|(_, image)| *image).collect();
            images.into_iter().for_each(|image| self.make_durable(at, image, findings));
            return;
        }
        if let Some(image) = self.replaced(at, durable, found, kept) {
            self.make_durable(at, image, findings);
            return self.make_durable(at, found, findings);
        }
        let pending = &self.nodes[at].pending;
        let mut known = core::iter::once(&durable).chain(pending.iter().map(|(_, image)| image));
        if known.all(|image| (image.term, image.vote) != (found.term, found.vote)) {
            findings.broken(rule(Rule::S3), || {
                format!(
                    "{} finds term {} on its disk with a vote for {}, and had made durable term \
                     {} with a vote for {}",
                    name(at),
                    found.term,
                    voted(found.vote),
                    durable.term,
                    voted(durable.vote)
                )
            });
        }
        findings.broken(rule(Rule::S15), || {
            let (found, durable) = (self.tree.index(found.last), self.tree.index(durable.last));
            let (node, more) = (name(at), self.nodes[at].pending.len());
            format!(
                "{node} finds a log up to {found}; another, up to {durable}, was durable, and \
                 none of {more} that were to be is it"
            )
        });
    }

    /// Handles a crash after a leader's snapshot became durable in place of the log, but before the
    /// node could report that. Returns the former state of the log if the snapshot was found.
    fn replaced(&self, at: usize, durable: Image, found: Image, kept: &[Record]) -> Option<Image> {
        let base = kept.iter().find_map(|record| match record {
            Record::Base { last } => self.committed_at(*last),
            _ => None,
        })?;
        let pending = self.nodes[at].pending.iter().map(|(_, image)| *image);
        let mut known = core::iter::once(durable).chain(pending);
        let fits = |image: &Image| {
            // A node that starts a cluster after `init` takes the term of its first state.
            let founds =
                image.term == 0 && found.vote.is_none() && self.tree.index(base) == self.origin + 1;
            ((image.term, image.vote) == (found.term, found.vote) || founds)
                && !self.tree.holds(image.last, base)
        };
        known.find(fits).filter(|_| found.last == base)
    }

    /// Returns the state that the records found at a restart describe.
    fn found(&mut self, at: usize, kept: &[Record], rule: Rule, findings: &mut Findings) -> Image {
        let mut found = Image { is_named: true, ..NOTHING };
        for record in kept {
            match record {
                Record::Incarnation(_) => {}
                Record::Ballot { term, vote } => {
                    found.term = term.0;
                    found.vote = vote.as_ref().map(|vote| self.node_of(vote).unwrap_or(NOBODY));
                }
                Record::Entry { bytes, .. } => match self.tree.find(found.last, bytes) {
                    Some(place) => found.last = place,
                    None => findings.broken(rule, || {
                        let last = self.tree.index(found.last);
                        format!("{} finds an entry after {last} that no node has written", name(at))
                    }),
                },
                Record::Truncate { behind } => {
                    found.last = self.tree.at(found.last, behind.0).unwrap_or(found.last);
                }
                Record::Base { last } => found.last = self.based(at, *last, findings),
            }
        }
        found
    }

    /// Records that the disk of a node was damaged.
    pub(crate) fn damaged(&mut self, at: usize) {
        self.nodes[at].is_damaged = true;
    }

    /// Records that everything up to this record is durable.
    pub(crate) fn stored(&mut self, at: usize, up_to: u64, findings: &mut Findings) {
        while let Some((_, image)) =
            self.nodes[at].pending.pop_front_if(|(number, _)| *number <= up_to)
        {
            self.make_durable(at, image, findings);
        }
    }

    fn make_durable(&mut self, at: usize, image: Image, findings: &mut Findings) {
        let Some(storage) = self.nodes[at].storage else { return };
        let durable = &mut self.storages[storage].durable;
        let former = core::mem::replace(durable, image);
        if image.term > former.term {
            self.storages[storage].left.insert(former.term, former.last);
        }
        if let Some(vote) = image.vote {
            let first = *self.votes.entry((storage, image.term)).or_insert(vote);
            if first != vote {
                findings.broken(Rule::S2, || {
                    let (node, term) = (name(at), image.term);
                    format!(
                        "{node} has voted for both {} and {} in term {term}",
                        voted(Some(first)),
                        voted(Some(vote))
                    )
                });
            }
        }
    }

    /// Records a crash. With `wiped`, the disk is lost, but its last durable state still counts for
    /// what it had promised. Whether pending writes were done is known only after the node has
    /// opened again.
    pub(crate) fn crashed(&mut self, at: usize, wiped: bool) {
        let node = &mut self.nodes[at];
        node.up = false;
        if wiped {
            node.storage = None;
            node.is_damaged = false;
            node.pending.clear();
        }
        node.now = node.storage.map_or(NOTHING, |storage| self.storages[storage].durable);
    }

    /// Returns whether a node has opened, and runs.
    pub(crate) fn is_up(&self, at: usize) -> bool {
        self.nodes[at].up
    }

    // Records.

    /// Prepares for the records of a turn.
    pub(crate) fn begin_turn(&mut self, at: usize) {
        self.configuration_before = self.tree.entry(self.nodes[at].now.last).configuration;
        self.proposed.clear();
    }

    /// Handles a new record of a node; `next` is the one after it in the same turn.
    pub(crate) fn recorded(
        &mut self,
        at: usize,
        number: u64,
        record: &Record,
        next: Option<&Record>,
        findings: &mut Findings,
    ) {
        match record {
            // The process that has drawn the incarnation records it again.
            Record::Incarnation(incarnation) => {
                let own = self.nodes[at].storage.map(|storage| self.storages[storage].incarnation);
                if own != Some(*incarnation) {
                    findings.broken(Rule::S2, || {
                        format!(
                            "{} records the incarnation {incarnation}, but has another one",
                            name(at)
                        )
                    });
                }
            }
            Record::Ballot { term, vote } => self.balloted(at, term.0, vote.as_ref(), findings),
            Record::Entry { index, bytes } => self.appended(at, index.0, bytes, findings),
            Record::Truncate { behind } => {
                let next = match next {
                    Some(Record::Entry { index, bytes }) if index.0 == behind.0 + 1 => {
                        Follows::Entry(bytes)
                    }
                    _ => Follows::Nothing,
                };
                self.truncated(at, behind.0, next, findings);
            }
            Record::Base { last } => self.nodes[at].now.last = self.based(at, *last, findings),
        }
        let node = &mut self.nodes[at];
        node.pending.push_back((number, node.now));
    }

    /// Returns an entry if it is committed.
    pub(crate) fn committed_at(&self, last: EntryId) -> Option<Place> {
        let place = self.committed_entry(last.index.0)?;
        (self.tree.entry(place).term == last.term.0).then_some(place)
    }

    /// Handles a snapshot that replaces all entries up to this one, which must be committed.
    fn based(&self, at: usize, last: EntryId, findings: &mut Findings) -> Place {
        match self.committed_at(last) {
            Some(place) => place,
            None => {
                findings.broken(Rule::S13, || {
                    format!(
                        "{} replaces its log by a snapshot up to {last}, which is not committed",
                        name(at)
                    )
                });
                self.nodes[at].now.last
            }
        }
    }

    /// Creates a storage.
    fn named(
        &mut self,
        at: usize,
        incarnation: Incarnation,
        findings: &mut Findings,
    ) -> Option<usize> {
        if self.storage_of(incarnation).is_some() {
            findings.broken(Rule::S2, || {
                format!(
                    "{} chooses the incarnation {incarnation}, which is already in use",
                    name(at)
                )
            });
            return None;
        }
        let storage = self.storages.len();
        self.nodes[at].storage = Some(storage);
        let durable = Image { is_named: true, ..NOTHING };
        self.storages.push(Storage { node: at, incarnation, durable, left: BTreeMap::new() });
        Some(storage)
    }

    fn balloted(&mut self, at: usize, term: u64, vote: Option<&NodeId>, findings: &mut Findings) {
        let vote = vote.map(|vote| self.node_of(vote).unwrap_or(NOBODY));
        let now = self.nodes[at].now;
        if term < now.term {
            findings.broken(Rule::S3, || {
                format!("{} returns from term {} to term {term}", name(at), now.term)
            });
        }
        if term == now.term && now.vote.is_some() && vote != now.vote {
            findings.broken(Rule::S2, || {
                let (node, former, later) = (name(at), voted(now.vote), voted(vote));
                format!("{node} changes its vote in term {term} from {former} to {later}")
            });
        }
        if term > now.term {
            self.nodes[at].entered = now.last;
        }
        self.nodes[at].now = Image { term, vote, ..now };
    }

    // The end of a turn.

    /// Checks the state of a node after a turn.
    pub(crate) fn stands(&mut self, at: usize, vitals: Vitals, findings: &mut Findings) {
        let (now, before) = (self.nodes[at].now, self.nodes[at].vitals);
        if vitals != before {
            self.check_steps(at, &before, &vitals, findings);
        }
        let last = self.tree.entry(now.last);
        if (vitals.term.0, vitals.last.index.0, vitals.last.term.0)
            != (now.term, last.index, last.term)
        {
            findings.broken(Rule::S4, || {
                format!(
                    "{} is in term {} with a log up to {}, but has recorded term {} and a log up \
                     to {}@{}",
                    name(at),
                    vitals.term,
                    vitals.last,
                    now.term,
                    last.index,
                    last.term
                )
            });
        }
        if vitals.role == RaftRole::Leader && vitals.term.0 == now.term {
            self.leads(at, findings);
        }
        if vitals.commit > before.commit {
            self.commits(at, &vitals, findings);
        }
        self.nodes[at].vitals = vitals;
        if !self.proposed.is_empty() {
            self.check_proposed(at, vitals.commit.0, findings);
        }
    }

    /// Checks that a node has the vote in memory that it has recorded.
    pub(crate) fn has_voted(&self, at: usize, vote: Option<&NodeId>, findings: &mut Findings) {
        let (vote, now) =
            (vote.map(|vote| self.node_of(vote).unwrap_or(NOBODY)), self.nodes[at].now);
        if vote != now.vote {
            findings.broken(Rule::S4, || {
                let (node, term, vote, recorded) =
                    (name(at), now.term, voted(vote), voted(now.vote));
                format!(
                    "{node} votes for {vote} in term {term}, but has recorded a vote for \
                     {recorded}"
                )
            });
        }
    }

    fn check_steps(&self, at: usize, before: &Vitals, vitals: &Vitals, findings: &mut Findings) {
        let steps = [
            ("term", before.term.0, vitals.term.0),
            ("commit index", before.commit.0, vitals.commit.0),
            ("applied index", before.applied.0, vitals.applied.0),
        ];
        for (what, from, to) in steps {
            if to < from {
                findings.broken(Rule::S3, || {
                    format!("the {what} of {} decreases from {from} to {to}", name(at))
                });
            }
        }
        if vitals.applied > vitals.commit || vitals.commit > vitals.last.index {
            findings.broken(Rule::S13, || {
                let Vitals { applied, commit, last, .. } = vitals;
                format!(
                    "{} has applied {applied} and committed {commit}, but its log ends at {last}",
                    name(at)
                )
            });
        }
    }

    /// Checks the hash of a node's state at the index up to which it has applied the log.
    pub(crate) fn applied(&mut self, at: usize, index: u64, hash: u128, findings: &mut Findings) {
        let distance = index.saturating_sub(self.origin);
        let place = usize::try_from(distance).expect("no run has so many entries");
        if self.hashes.len() <= place {
            self.hashes.resize(place + 1, None);
        }
        match &mut self.hashes[place] {
            Some(known) => {
                self.comparisons.hashes += 1;
                if *known != hash {
                    findings.broken(Rule::S11, || {
                        format!(
                            "the state of {} after entry {index} differs from that of another node",
                            name(at)
                        )
                    });
                }
            }
            unknown => *unknown = Some(hash),
        }
    }

    /// Ends the run. All members that have applied anything must have been compared by then, except
    /// for a node that was removed: it may have been there for a moment only.
    pub(crate) fn finished(&self, findings: &mut Findings) {
        let has_applied =
            |at: &usize| self.nodes[*at].vitals.applied > Index(0) && self.is_seated(*at);
        let applied = (0..self.nodes.len()).filter(has_applied).count();
        if applied > 1 && self.comparisons.hashes == 0 {
            findings.broken(Rule::S11, || "no states of two nodes were compared".into());
        }
    }

    /// Returns whether this incarnation of the node is an admitted member by the committed log, and
    /// so must have everything.
    pub(crate) fn is_seated(&self, at: usize) -> bool {
        let Some(storage) = self.nodes[at].storage else { return false };
        let Some((last, _)) = self.committed.last() else { return false };
        let incarnation = self.storages[storage].incarnation;
        self.members(self.tree.entry(*last).configuration).is_some_and(|members| {
            members.all().any(|(id, bound)| *id == self.names[at] && *bound == Some(incarnation))
        })
    }
}

/// Describes a vote.
fn voted(vote: Option<usize>) -> String {
    match vote {
        None => "nobody".into(),
        Some(NOBODY) => "an unknown node".into(),
        Some(node) => name(node),
    }
}
