//! Values for the tests of the three crates. Outside this crate, they cannot be built field by
//! field.

use alloc::vec;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;

use crate::inspect::state::State;
use crate::kv::map::{Map, Pair, Slot, is_small};
use crate::kv::{
    Backup, BackupReader, BackupStream, BadBackup, Journal, JournalPage, JournalScope, Machine,
    Snapshot, View,
};
use crate::testkit::id;
use crate::types::{
    Batch, BatchResult, Cause, ClusterId, Content, EntryId, Genesis, Incarnation, Index,
    LeaseAction, LeaseId, MemberRole, MemberStatus, Membership, NodeId, Op, OpResult, Owner,
    Payload, Position, RaftRole, Refusal, Seat, Standing, Status, StorageKind, Term, Update,
    Versioned, Write,
};

/// Begins, changes or ends the journal of a state.
pub fn set_journal(state: &mut State, scope: Option<JournalScope>) {
    let (former, applied) = (state.journal.take(), Index(state.applied()));
    state.journal = scope.map(|scope| {
        let mut journal = former.unwrap_or_else(|| Journal::new(scope.clone(), applied, 1 << 20));
        journal.scope = scope;
        journal
    });
}

/// Removes and returns the steps in the journal of a state, if there are any.
pub fn take_journal(state: &mut State) -> Option<JournalPage> {
    state.journal.as_mut()?.take()
}

const SECOND: Duration = Duration::from_secs(1);

/// The date of the backups of these tests.
pub const DATE: Duration = Duration::from_secs(1_800_000_000);

/// Returns the state after these batches, all at time 0. The first one has the revision 3.
pub(crate) fn state(batches: impl IntoIterator<Item = Batch>) -> Snapshot {
    let node = NodeId::new("n1").expect("a name");
    let members =
        Membership::of(vec![Seat { id: node.clone(), bound: Some(Incarnation(1)), address: None }]);
    let genesis = Genesis { cluster: ClusterId(7), storage: StorageKind::Disk, members };
    let mut machine = Machine::default();
    machine.apply(Index(1), Payload::Genesis(genesis.clone()));
    machine.apply(
        Index(2),
        Payload::OpenSession(Owner { node, incarnation: Incarnation(1), boot: 1 }),
    );
    for (seq, batch) in (1..).zip(batches) {
        let content = Content::Batch(batch.into_operations().expect("a good batch"));
        machine.apply(
            machine.applied().next(),
            Payload::Write(Write { session: 2, seq, floor: seq, content }),
        );
    }
    let last = EntryId { index: machine.applied(), term: Term(1) };
    Snapshot { last, genesis, configuration: EntryId { index: Index(1), term: Term(1) }, machine }
}

/// Returns a state with a key that stays, keys that live 10 s and 100 s, and a key with a lease of
/// 50 s.
pub(crate) fn expiring() -> Snapshot {
    let keys = [
        Op::set("stays", "v"),
        Op::set("10 s", "v").expires(10 * SECOND),
        Op::set("100 s", "v").expires(100 * SECOND),
        Op::set("leased", "v").expires(LeaseId(3)),
    ];
    state([Op::lease(LeaseAction::Grant(50 * SECOND)).into(), keys.into()])
}

pub(crate) fn bytes_of(mut stream: BackupStream, date: Option<Duration>) -> Vec<u8> {
    date.into_iter().for_each(|date| stream.set_date(date));
    stream.flat_map(|piece| piece.expect("memory is good")).collect()
}

pub(crate) fn read(bytes: &[u8]) -> Result<Backup, BadBackup> {
    let mut reader = BackupReader::default();
    reader.push(bytes)?;
    reader.finish()
}

/// Writes a backup, and reads it again.
pub(crate) fn backup(state: Snapshot, date: Option<Duration>) -> Backup {
    read(&bytes_of(BackupStream::new(state), date)).expect("a backup")
}

/// Returns the keys after these batches.
pub fn view_after(batches: impl IntoIterator<Item = Batch>) -> View {
    state(batches).machine.view()
}

/// Returns a backup of a key that stays, keys that live 10 s and 100 s, and a key with a lease of
/// 50 s.
pub fn expiring_backup(date: Option<Duration>) -> Backup {
    backup(expiring(), date)
}

/// Returns a backup without keys, whose last entry has this term.
pub fn empty_backup(term: Term) -> Backup {
    let mut state = state([]);
    state.last.term = term;
    backup(state, None)
}

/// Returns a view of these keys.
pub fn view_of(pairs: impl IntoIterator<Item = (Bytes, Versioned)>, position: Position) -> View {
    View::of(pairs, position)
}

/// Returns the update that deletes a key.
pub fn deletion(key: &'static str, revision: u64) -> Update {
    Update::new(key.into(), None, revision, None, Cause::Deleted)
}

/// Returns the operations of a batch, and panics if a node would refuse the batch.
pub fn operations(batch: Batch) -> Vec<Op> {
    batch.into_operations().expect("a good batch").iter().collect()
}

/// Returns the update of a change, without its previous value.
pub fn update_of(change: crate::Change) -> Update {
    let cause = if change.value.is_some() { Cause::Set } else { Cause::Deleted };
    Update::new(change.key, change.value, change.revision, None, cause)
}

/// Returns a link of a chain as a leader appends it after the entry with this revision.
pub fn with_predecessor(link: Batch, revision: u64) -> Batch {
    let mut operations = link.into_operations().expect("a good batch");
    operations.fill_in_predecessor(Index(revision));
    let link = Batch::from(operations.iter().collect::<Vec<Op>>());
    if operations.independent { link.independent() } else { link }
}

/// Returns the result of a batch that was applied.
pub fn applied(revision: u64, results: Vec<OpResult>) -> BatchResult {
    BatchResult::new(revision, true, results)
}

/// Returns a refusal for the quota.
pub fn out_of_memory() -> Refusal {
    Refusal::OutOfMemory { used: 1, quota: 1, member: id("n1") }
}

pub(crate) const NAMES: [&str; 3] = ["node-1", "node-2", "node-3"];

pub(crate) fn life(number: u128) -> Incarnation {
    Incarnation(number << 96)
}

/// Returns the status of one of three admitted nodes, from 1 to 3. The first leads in term 7, and
/// nothing is wrong.
pub fn node(number: usize) -> Status {
    let leads = number == 1;
    let member = |(seat, name): (u128, &&str)| MemberStatus {
        part: MemberRole::Voter,
        node_id: id(name),
        address: "127.0.0.1:1".into(),
        seat: Some(life(seat)),
        linked: true,
        trouble: None,
        disk_full: false,
        has_lost_entries: false,
        quota_bytes: None,
        version: None,
        lag: None,
        snapshot_bytes: None,
        zone: None,
        host_name: None,
        secrets: Vec::new(),
        machine: None,
        matched: leads.then_some(Index(100)),
        heard: None,
        round_trip: None,
    };
    Status {
        node_id: id(NAMES[number - 1]),
        incarnation: life(number as u128),
        cluster_id: Some(ClusterId(5)),
        standing: Standing::Member,
        role: if leads { RaftRole::Leader } else { RaftRole::Follower },
        term: Term(7),
        leader: Some(id("node-1")),
        last_index: Index(100),
        last_term: Term(7),
        commit_index: Index(100),
        last_applied: Index(100),
        keys: 3,
        state_bytes: 0,
        model_bytes: 0,
        memory: None,
        log_limit: 0,
        released_index: Index(0),
        log_bytes: 1000,
        state_hash: 9,
        members: (1..).zip(&NAMES).map(member).collect(),
        trouble: None,
        level: 2,
        certificates: None,
        redis_certificates: alloc::vec::Vec::new(),
        client_certificates: alloc::vec::Vec::new(),
        discovery: None,
        latencies: Default::default(),
        history_after: 0,
        keys_incomplete: false,
        sick_members: Vec::new(),
        callers: Vec::new(),
        revision_ages: Default::default(),
        observers: Vec::new(),
        activity: Default::default(),
    }
}

/// The map of the state machine with the smallest nodes, for the fuzzer.
#[derive(Clone, Default)]
pub struct SmallTree(Map<Versioned, 8, 8>);

impl SmallTree {
    /// Gives a key a value, and returns the one that it had. Only a small pair is ever packed.
    pub fn insert(&mut self, key: &Bytes, value: &Versioned, packs: bool) -> Option<Versioned> {
        match packs && is_small(key.len(), value.value.len()) {
            true => {
                self.0.insert(key, Slot::Packed { number: value.revision, bytes: &value.value })
            }
            false => self.0.insert(key, Slot::Loose { key, value }),
        }
    }

    /// Removes a key, and returns the value that it had.
    pub fn remove(&mut self, key: &[u8]) -> Option<Versioned> {
        self.0.remove(key)
    }

    /// Returns the value of a key.
    pub fn get(&self, key: &[u8]) -> Option<Versioned> {
        self.0.get(key).map(Pair::value)
    }

    /// Checks all invariants, and returns the pairs from a key on.
    pub fn checked_pairs(&self, from: &[u8]) -> impl Iterator<Item = (Bytes, Versioned)> + use<'_> {
        self.0.check();
        self.0.range(from, None).map(Pair::to_owned)
    }
}
