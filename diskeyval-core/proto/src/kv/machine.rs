//! The replicated state: keys, sessions and members. Only applied entries change it.

mod batch;
mod ranges;
mod relocate;
mod reports;

use alloc::sync::Arc;
use alloc::vec::Vec;

use bytes::Bytes;
use xxhash_rust::xxh3::{xxh3_64_with_seed, xxh3_128, xxh3_128_with_seed};

use crate::kv::answers::Verdict;
use crate::kv::clients::Clients;
use crate::kv::deletions::Deletions;
use crate::kv::expiries::KeyExpiry;
use crate::kv::map::{Map, is_small};
use crate::kv::pairs::PreviousValue;
use crate::kv::sessions::Sessions;
use crate::kv::{Expiries, Growth, Usage, View, growth, lock_keys};
use crate::mutants::{Mutant, is, mutate};
use crate::types::{
    Cause, ClusterId, Command, Content, Expect, Found, Index, LeaseId, Level, Membership, Op,
    Outcome, Owner, PREFETCH_BATCH, Payload, Position, PreviousEnd, SessionId, Update, Versioned,
    Write, WriteResult, compact, state_bytes,
};

/// States are compared at every multiple of this index.
pub(crate) const CHECKPOINT_EVERY: u64 = 1024;

/// The replicated state, as one node has it.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Machine {
    /// The index of the last applied entry.
    applied: Index,
    /// The highest level (feature version of the log) of an applied entry.
    level: Level,
    /// All keys with their values and revisions.
    map: Map,
    /// The sum of the hashes of all keys with their values and revisions.
    map_hash: u128,
    /// The bytes that all keys and values count for the quota, without their expiry.
    pair_bytes: usize,
    /// The bytes that the keys of locks count for the quota, with their expiry.
    lock_bytes: usize,
    /// The number of pairs that are too large to be packed.
    large_pairs: usize,
    /// The bytes that changes have replaced in this process, besides the leaves of `map`. Not
    /// replicated.
    replaced: u64,
    /// The bytes of all keys and values that changes have written, replaced or deleted in this
    /// process.
    touched: u64,
    /// When keys and leases expire. Shared, so that a view is small.
    expiries: Arc<Expiries>,
    /// The latest deletions.
    deletions: Deletions,
    /// The results of the writes of nodes, by which a repeated write is recognized.
    sessions: Sessions,
    /// The results of the writes of remote clients, for the same purpose.
    clients: Clients,
    /// The id of the cluster. The genesis entry sets it.
    cluster: Option<ClusterId>,
    members: Option<Members>,
}

/// The members, and the hash of their encoding.
#[derive(Clone, Debug, Hash)]
struct Members {
    members: Membership,
    hash: u128,
}

impl From<Membership> for Members {
    fn from(members: Membership) -> Members {
        let hash = postcard::to_vec(&members).map_or(0, |bytes| xxh3_128(&bytes));
        Members { members, hash }
    }
}

/// The hash of the state at an index.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct Checkpoint {
    pub(crate) at: Index,
    pub(crate) hash: u128,
}

/// The result of applying an entry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Applied {
    /// No request waits for this entry.
    Nothing,
    /// The cluster was bootstrapped, or its members changed.
    Members,
    /// The session with this id is open. `None`: the owner's incarnation is not an admitted member.
    Session { owner: Owner, id: Option<SessionId> },
    /// A write of one key has an outcome.
    Write { session: SessionId, seq: u64, decision: Decision, update: Option<Update> },
    /// A batch has an outcome. There is an update for each key that it has changed.
    Batch { session: SessionId, seq: u64, decision: Decision, updates: Vec<Update> },
    /// These keys have expired.
    Expired { updates: Vec<Update> },
}

/// The outcome of a write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Decision {
    /// It took effect now, with this result.
    First(WriteResult),
    /// It is a repetition. This is the result of its first application.
    Repeated(WriteResult),
    /// Its owner had declared it as ended before, so it has no effect.
    Stale,
    /// Its session is not open, so it has no effect.
    NoSession,
}

impl Machine {
    /// Applies the next entry.
    pub(crate) fn apply(&mut self, at: Index, payload: Payload) -> Applied {
        let mut buffer = PreviousValue::default();
        let mut applied = self.apply_with(at, payload, &mut buffer);
        if let Applied::Write { update: Some(update), .. } = &mut applied {
            buffer.move_into(update);
        }
        applied
    }

    /// Works like [`apply`](Self::apply), but may leave the previous value of an [`Applied::Write`]
    /// in `buffer`, which must be empty.
    pub(crate) fn apply_with(
        &mut self,
        at: Index,
        payload: Payload,
        buffer: &mut PreviousValue,
    ) -> Applied {
        assert_eq!(at, self.applied.next(), "entries are applied one after the other");
        self.applied = at;
        if payload.level() > self.level {
            let reaches_three = self.level < Level::Three && payload.level() >= Level::Three;
            mutate!(reaches_three, JumpSkipsLevelThree => payload.level() == Level::Three);
            if reaches_three {
                self.deletions.begin_replicating(at.0);
            }
            self.level = payload.level();
        }
        self.advance_time(&payload);
        match payload {
            Payload::Noop => Applied::Nothing,
            Payload::Date(date) => {
                self.expiries_mut().set_date(date);
                Applied::Nothing
            }
            Payload::Genesis(genesis) => {
                self.cluster = Some(genesis.cluster);
                self.members = Some(genesis.members.into());
                Applied::Members
            }
            Payload::Members(members) => {
                self.sessions.end_of_non_members(|node| members.member(node).is_some());
                self.members = Some(members.into());
                Applied::Members
            }
            Payload::OpenSession(owner) => {
                let is_admitted = self
                    .members()
                    .is_some_and(|members| members.admits(&owner.node, owner.incarnation));
                let id = is_admitted.then(|| self.sessions.open(at.0, owner.clone()));
                Applied::Session { owner, id }
            }
            Payload::Write(write) => self.write(at, write, buffer),
            Payload::Tick(_) => {
                let (due, leases) = self.expiries_mut().take_due();
                for lease in leases {
                    self.clients.end(lease);
                }
                let mut updates = Vec::with_capacity(due.len());
                for keys in due.chunks(PREFETCH_BATCH) {
                    self.map.prefetch(keys.iter().map(|key| &key[..]));
                    updates.extend(keys.iter().filter_map(|key| {
                        self.remove(key.clone(), at.0, Cause::Expired, PreviousEnd::PAST)
                    }));
                }
                for update in &updates {
                    self.deletions.push(at.0, &update.key);
                }
                Applied::Expired { updates }
            }
        }
    }

    /// Advances the time of the state to the timestamp of an entry, if it has a later one.
    #[inline(always)]
    fn advance_time(&mut self, payload: &Payload) {
        if let Some(time) = payload.time()
            && time > self.expiries.time()
            // The former calendar must not see the later time.
            && !matches!(payload, Payload::Date(_))
        {
            if matches!(payload, Payload::Write(_)) && is(Mutant::DeadlineFromFormerTime) {
                return;
            }
            self.expiries_mut().advance(time);
        }
    }

    /// Loads the keys of the next entries into the CPU cache ([`Map::prefetch`]). Returns the
    /// maximum number of entries that one call covers.
    pub(crate) fn prefetch<'p>(&self, payloads: impl Iterator<Item = &'p Payload>) -> usize {
        self.map.prefetch(payloads.take(PREFETCH_BATCH).filter_map(only_key));
        PREFETCH_BATCH
    }

    /// Loads the key of one entry into the CPU cache.
    pub(crate) fn prefetch_one(&self, payload: &Payload) {
        if let Some(key) = only_key(payload) {
            self.map.prefetch_one(key);
        }
    }

    /// Applies a write, unless its session refuses it or has applied it before.
    fn write(&mut self, at: Index, write: Write, buffer: &mut PreviousValue) -> Applied {
        let Write { session, seq, floor, content } = write;
        let verdict = self.sessions.check_repeat(session, seq, floor);
        let command = match content {
            Content::Command(command) => command,
            Content::Batch(operations) => {
                return self.write_batch(at.0, (session, seq), verdict, operations, buffer);
            }
        };
        // The usual case returns here, which saves copies of the update.
        if matches!(verdict, Verdict::New) {
            let (outcome, update) = self.execute(at.0, command, buffer);
            self.sessions.record(session, seq, WriteResult::Command(outcome));
            return Applied::Write {
                session,
                seq,
                decision: Decision::First(WriteResult::Command(outcome)),
                update,
            };
        }
        let decision = decision(verdict, || unreachable!("the write is not new"));
        if let Decision::Repeated(WriteResult::Command(outcome)) = decision
            && is(Mutant::RepeatedWriteEmits)
        {
            let update = repeated_update(command, outcome.revision());
            return Applied::Write { session, seq, decision, update };
        }
        Applied::Write { session, seq, decision, update: None }
    }

    /// Executes a new command. Returns its outcome, and the update if it has changed its key.
    #[inline(always)]
    fn execute(
        &mut self,
        revision: u64,
        command: Command,
        buffer: &mut PreviousValue,
    ) -> (Outcome, Option<Update>) {
        match command {
            Command::Set { key, value } => {
                let previous_end = self.clear_expiry(&key).into();
                (
                    Outcome::Set { revision },
                    Some(self.put(
                        key,
                        Versioned { value, revision },
                        Cause::Set,
                        previous_end,
                        Some(buffer),
                    )),
                )
            }
            Command::Delete { key } => {
                let update = self.delete(key, revision);
                let found = update.is_some();
                if let Some(update) = &update {
                    self.deletions.push(revision, &update.key);
                }
                if found && is(Mutant::DeleteEmitsNothing) {
                    return (Outcome::Deleted { revision, found }, None);
                }
                (Outcome::Deleted { revision, found }, update)
            }
            Command::CompareAndSet { key, expect, value } => {
                let current = self.map.find(&key);
                if !expect.fits(current) {
                    let actual = current.map_or(0, |current| current.revision);
                    return (Outcome::Mismatch { revision, actual }, None);
                }
                let (key, value) = match expect {
                    Expect::Value(_) => copy_pair(&key, &value),
                    Expect::Absent | Expect::Revision(_) => (key, value),
                };
                let previous_end = self.clear_expiry(&key).into();
                (
                    Outcome::Swapped { revision },
                    Some(self.put(
                        key,
                        Versioned { value, revision },
                        Cause::Set,
                        previous_end,
                        Some(buffer),
                    )),
                )
            }
        }
    }

    /// Sets the value of a key, and does not change when it expires.
    #[inline(always)]
    fn put(
        &mut self,
        key: Bytes,
        new: Versioned,
        cause: Cause,
        previous_end: PreviousEnd,
        buffer: Option<&mut PreviousValue>,
    ) -> Update {
        let revision = new.revision;
        self.map_hash = self.map_hash.wrapping_add(pair_hash(&key, &new.value, revision));
        let bytes = state_bytes::of_pair(key.len(), new.value.len());
        self.pair_bytes += bytes;
        self.large_pairs += usize::from(!is_small(key.len(), new.value.len()));
        if super::is_lock_key(&key) {
            self.lock_bytes += lock_keys::bytes_of(&key, new.value.len());
        }
        self.touched += bytes as u64;
        let (previous, buffer) = match buffer {
            Some(buffer) => (self.map.set_with(&key, &new, buffer), Some(&*buffer)),
            None => (self.map.set(&key, &new), None),
        };
        if let Some(previous) = &previous {
            self.subtract_from_totals(
                &key,
                buffer.map_or(&previous.value, |buffer| buffer.of(previous)),
                previous.revision,
            );
        }
        Update { key, value: Some(new.value), revision, previous, cause, previous_end }
    }

    /// Subtracts a pair that has left the map from the hash and the byte counts.
    #[inline(always)]
    fn subtract_from_totals(&mut self, key: &[u8], value: &[u8], revision: u64) {
        let bytes = state_bytes::of_pair(key.len(), value.len());
        self.map_hash = self.map_hash.wrapping_sub(pair_hash(key, value, revision));
        self.pair_bytes -= bytes;
        if !is_small(key.len(), value.len()) {
            self.large_pairs -= 1;
            self.replaced += bytes as u64;
        }
        if super::is_lock_key(key) {
            self.lock_bytes -= lock_keys::bytes_of(key, value.len());
        }
        self.touched += bytes as u64;
    }

    /// Deletes a key, if it exists.
    fn delete(&mut self, key: Bytes, revision: u64) -> Option<Update> {
        let previous_end = self.clear_expiry(&key).into();
        self.remove(key, revision, Cause::Deleted, previous_end)
    }

    /// Deletes a key whose expiry was already removed.
    fn remove(
        &mut self,
        key: Bytes,
        revision: u64,
        cause: Cause,
        previous_end: PreviousEnd,
    ) -> Option<Update> {
        let previous = self.map.remove(&key)?;
        self.subtract_from_totals(&key, &previous.value, previous.revision);
        Some(Update { key, value: None, revision, previous: Some(previous), cause, previous_end })
    }

    pub(crate) fn get(&self, key: &[u8]) -> Option<Found<'_>> {
        self.map.find(key)
    }

    /// Returns the keys, without a copy.
    pub(crate) fn shared_keys(&self) -> Map {
        self.map.clone()
    }

    /// Returns the highest level of an applied entry.
    pub(crate) fn level(&self) -> Level {
        self.level
    }

    /// Returns the index of the last applied entry.
    pub(crate) fn applied(&self) -> Index {
        self.applied
    }

    /// Returns the number of keys.
    pub(crate) fn keys(&self) -> usize {
        self.map.len()
    }

    /// Returns the bytes that count for the quota.
    pub(crate) fn bytes(&self) -> usize {
        self.pair_bytes + self.expiries.bytes()
    }

    /// Estimates the memory that the keys really take. The quota counts packed pairs as if they
    /// were loose.
    pub(crate) fn memory_bytes(&self) -> usize {
        let packed = self.keys() - self.large_pairs + self.expiries.len();
        self.bytes() - packed * state_bytes::SAVED_BY_PACKING
    }

    /// Estimates the size of a snapshot of this state.
    pub(crate) fn snapshot_bytes(&self) -> u64 {
        state_bytes::of_snapshot(self.keys(), self.pair_bytes, self.expiries.bytes())
    }

    /// Returns the part of [`bytes`](Self::bytes) that locks take.
    pub(crate) fn lock_bytes(&self) -> usize {
        self.lock_bytes
    }

    /// Returns the part of [`bytes`](Self::bytes) that keys and values take, without their expiry.
    pub(crate) fn pair_bytes(&self) -> usize {
        self.pair_bytes
    }

    /// Returns `true` if a write frees at least as much of this state as it adds.
    pub(crate) fn is_balanced(&self, content: &Content) -> bool {
        let Content::Batch(operations) = content else { return false };
        growth::is_balanced(operations, &self.map, &self.expiries)
    }

    /// Returns by how much a write would grow this state at most.
    pub(crate) fn growth(&self, content: &Content) -> Growth {
        let of_op = |op: Op| Growth::of_op(&op, &self.map, &self.expiries);
        match content {
            Content::Command(command) => of_op(command.clone().operation()),
            // No stored key has this revision in its name, so each append counts as a new key.
            Content::Batch(operations) => {
                operations.iter_at(u64::MAX).map(of_op).fold(Growth::default(), Growth::plus)
            }
        }
    }

    /// Returns the memory of this state, as a view of it has it.
    pub(crate) fn usage(&self) -> Usage {
        Usage { bytes: self.bytes(), replaced: self.replaced(), ..Usage::default() }
    }

    /// Returns the memory that changes have replaced in this process. A view keeps no more alive
    /// than was added since it was taken.
    fn replaced(&self) -> u64 {
        self.replaced + self.map.max_copied_bytes()
    }

    /// Returns the work of applying so far, in bytes. A small entry can change large values.
    pub(crate) fn touched(&self) -> u64 {
        self.touched
    }

    /// Replaces the whole state by the state of a snapshot. Returns the previous state.
    pub(crate) fn replace_by(&mut self, next: Machine) -> Machine {
        let next = Machine {
            replaced: self.replaced() + self.bytes() as u64,
            touched: self.touched,
            ..next
        };
        core::mem::replace(self, next)
    }

    /// Returns the bytes of the results that are kept for a client's session.
    pub(crate) fn result_bytes_of(&self, session: LeaseId) -> usize {
        self.clients.bytes_of(session)
    }

    /// Returns `true` if no write of a client's session with a number below `seq` can take effect.
    pub(crate) fn refuses_numbers_below(&self, session: LeaseId, seq: u64) -> bool {
        self.expiries.owner(session).is_none() || self.clients.floor_of(session) >= seq
    }

    /// Returns the bytes of the results that are kept for all clients. The time grows with the
    /// number of sessions.
    pub(crate) fn client_result_bytes(&self) -> usize {
        self.clients.bytes()
    }

    /// Returns the cluster to which the state belongs, once it was bootstrapped.
    pub(crate) fn cluster(&self) -> Option<ClusterId> {
        self.cluster
    }

    /// Returns the members as of the last applied entry. Consensus uses the latest ones in the log
    /// instead.
    pub(crate) fn members(&self) -> Option<&Membership> {
        self.members.as_ref().map(|known| &known.members)
    }

    pub(crate) fn sessions(&self) -> &Sessions {
        &self.sessions
    }

    pub(super) fn clients(&self) -> &Clients {
        &self.clients
    }

    pub(super) fn deletions(&self) -> &Deletions {
        &self.deletions
    }

    pub(crate) fn expiries(&self) -> &Arc<Expiries> {
        &self.expiries
    }

    /// Returns the expiries for a change. Clones them first if a view shares them.
    fn expiries_mut(&mut self) -> &mut Expiries {
        Arc::make_mut(&mut self.expiries)
    }

    /// Removes the expiry of a key that is set or deleted, and returns it.
    fn clear_expiry(&mut self, key: &[u8]) -> Option<KeyExpiry> {
        if self.expiries.is_empty() { None } else { self.expiries_mut().set(key, None) }
    }

    pub(super) fn map(&self) -> &Map {
        &self.map
    }

    /// Returns all keys and when they expire, and drops the rest of the state.
    pub(super) fn into_keys(self) -> (Map, Arc<Expiries>) {
        (self.map, self.expiries)
    }

    /// Returns the hash of all keys, which is updated with every change.
    pub(super) fn map_hash(&self) -> u128 {
        self.map_hash
    }

    /// Creates the state that a snapshot contains.
    pub(super) fn restored(
        (applied, level): (Index, Level),
        (map, map_hash, pair_bytes, large_pairs): (Map, u128, usize, usize),
        (expiries, deletions): (Arc<Expiries>, Deletions),
        (sessions, clients): (Sessions, Clients),
        cluster: ClusterId,
        members: Membership,
    ) -> Machine {
        let cluster = Some(cluster);
        let members = Some(members.into());
        Machine {
            applied,
            level,
            lock_bytes: lock_keys::bytes_in(&map),
            map,
            map_hash,
            pair_bytes,
            large_pairs,
            replaced: 0,
            touched: 0,
            expiries,
            deletions,
            sessions,
            clients,
            cluster,
            members,
        }
    }

    /// Returns the same keys and sessions as the state of another cluster at a later index.
    pub(crate) fn recovered(self, at: Index, cluster: ClusterId, members: Membership) -> Machine {
        Machine { applied: at, cluster: Some(cluster), members: Some(members.into()), ..self }
    }

    /// Gives each lease with the key of a lock its whole time to live, from `time` on.
    pub(super) fn renew_locks(&mut self, time: u64) {
        if is(Mutant::RestoredLocksAge) {
            return;
        }
        for key in super::lock_keys::keys_in(&self.map) {
            if let Some(KeyExpiry::With(lease)) = self.expiries.get(&key) {
                Arc::make_mut(&mut self.expiries).renew_from(lease, time);
            }
        }
    }

    /// Begins a pause of locks, or sets the time that is left of one.
    pub(super) fn pause_locks(&mut self, millis: u64) {
        if millis > 0 || self.expiries.lock_pause_ends_at().is_some() {
            self.level = self.level.max(Level::Two);
            Arc::make_mut(&mut self.expiries).pause_locks(millis);
        }
    }

    /// Drops all sessions. Only a mutant calls this.
    pub(super) fn forget_sessions(&mut self) {
        self.sessions = Sessions::default();
        self.clients = Clients::default();
    }

    /// Returns all keys, at the time of the state.
    pub(crate) fn view(&self) -> View {
        self.view_at(self.expiries.time())
    }

    /// Returns all keys at a later time.
    pub(crate) fn view_at(&self, time: u64) -> View {
        let position = Position::new(self.cluster, self.applied.0);
        let usage = self.usage();
        let map = self.map.clone();
        let expiries = self.expiries.clone();
        let deletions = self.deletions.clone();
        let level = self.level;
        View { map, position, expiries, deletions, time, level, usage, lent: Default::default() }
    }

    /// Returns the hash of the whole state.
    pub(crate) fn hash(&self) -> u128 {
        let mut sum = self
            .map_hash
            .wrapping_add(self.sessions.hash())
            .wrapping_add(u128::from(self.applied.0));
        sum = sum.wrapping_add(self.expiries.hash()).wrapping_add(self.clients.hash());
        sum = sum.wrapping_add(self.cluster.map_or(0, |cluster| cluster.0));
        sum.wrapping_add(self.members.as_ref().map_or(0, |members| members.hash))
    }

    /// Returns the hash of the whole state if states are compared at this index.
    #[inline(always)]
    pub(crate) fn checkpoint(&mut self) -> Option<Checkpoint> {
        let due = self.applied.0 > 0 && self.applied.0.is_multiple_of(CHECKPOINT_EVERY);
        if !due {
            return None;
        }
        self.sessions.sum_up();
        self.clients.sum_up();
        Some(Checkpoint { at: self.applied, hash: self.hash() })
    }
}

/// Returns the key of a write that has exactly one.
#[inline]
fn only_key(payload: &Payload) -> Option<&[u8]> {
    match payload {
        Payload::Write(Write { content: Content::Command(command), .. }) => Some(command.key()),
        Payload::Write(Write { content: Content::Batch(operations), .. }) => operations.only_key(),
        _ => None,
    }
}

/// Turns the verdict of a session into a decision. Calls `execute` if the write is new.
fn decision(verdict: Verdict, execute: impl FnOnce() -> WriteResult) -> Decision {
    match verdict {
        Verdict::New => Decision::First(execute()),
        Verdict::Applied(result) => Decision::Repeated(result),
        Verdict::Stale => Decision::Stale,
        Verdict::NoSession | Verdict::TooFar => Decision::NoSession,
    }
}

/// Copies a key and its value into one new allocation. As slices of their log entry, they would
/// keep the whole entry alive, with an expected value or other operations.
fn copy_pair(key: &[u8], value: &[u8]) -> (Bytes, Bytes) {
    let mut key = compact(&[key, value]);
    let value = key.split_off(key.len() - value.len());
    (key, value)
}

/// Returns the update of a command that is reported again. Only a mutant calls this.
fn repeated_update(command: Command, revision: u64) -> Option<Update> {
    let update = |key, value, cause| Update::new(key, value, revision, None, cause);
    match command {
        Command::Set { key, value } => Some(update(key, Some(value), Cause::Set)),
        Command::Delete { key } => Some(update(key, None, Cause::Deleted)),
        Command::CompareAndSet { .. } => None,
    }
}

/// Returns what a pair adds to the hash of the state.
pub(super) fn pair_hash(key: &[u8], value: &[u8], revision: u64) -> u128 {
    xxh3_128_with_seed(value, xxh3_64_with_seed(key, revision))
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::types::{Entry, Genesis, Incarnation, NodeId, Seat, StorageKind, Term};

    pub(super) fn bytes(text: &'static str) -> Bytes {
        Bytes::from_static(text.as_bytes())
    }

    pub(in crate::kv) fn founded() -> Machine {
        let id = NodeId::new("n1").expect("a good name");
        let mut machine = Machine::default();
        let members = Membership::of(alloc::vec![Seat {
            id: id.clone(),
            bound: Some(Incarnation(1)),
            address: None
        }]);
        let genesis = Genesis { cluster: ClusterId(9), storage: StorageKind::Memory, members };
        assert_eq!(machine.apply(Index(1), Payload::Genesis(genesis)), Applied::Members);
        let owner = Owner { node: id, incarnation: Incarnation(1), boot: 1 };
        let opened = machine.apply(Index(2), Payload::OpenSession(owner.clone()));
        assert_eq!(opened, Applied::Session { owner, id: Some(2) });
        machine
    }

    pub(in crate::kv) fn run(
        machine: &mut Machine,
        seq: u64,
        content: impl Into<Content>,
    ) -> (Decision, Vec<Update>) {
        let payload = Payload::Write(Write { session: 2, seq, floor: 1, content: content.into() });
        match machine.apply(machine.applied().next(), payload) {
            Applied::Write { decision, update, .. } => (decision, update.into_iter().collect()),
            Applied::Batch { decision, updates, .. } => (decision, updates),
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn each_command_has_its_effect() {
        let mut machine = founded();
        let swap =
            |expect, value| Command::CompareAndSet { key: bytes("k"), expect, value: bytes(value) };
        let mut step = |seq, command| match run(&mut machine, seq, command) {
            (Decision::First(WriteResult::Command(outcome)), updates) => {
                (outcome, updates.into_iter().next().map(|update| update.value))
            }
            other => panic!("{other:?}"),
        };
        assert_eq!(
            step(1, swap(Expect::Value(bytes("x")), "a")),
            (Outcome::Mismatch { revision: 3, actual: 0 }, None)
        );
        assert_eq!(
            step(2, swap(Expect::Absent, "a")),
            (Outcome::Swapped { revision: 4 }, Some(Some(bytes("a"))))
        );
        assert_eq!(
            step(3, swap(Expect::Absent, "b")),
            (Outcome::Mismatch { revision: 5, actual: 4 }, None)
        );
        assert_eq!(
            step(4, swap(Expect::Revision(4), "b")),
            (Outcome::Swapped { revision: 6 }, Some(Some(bytes("b"))))
        );
        assert_eq!(
            step(5, swap(Expect::Value(bytes("b")), "c")),
            (Outcome::Swapped { revision: 7 }, Some(Some(bytes("c"))))
        );
        assert_eq!(
            step(6, Command::Delete { key: bytes("k") }),
            (Outcome::Deleted { revision: 8, found: true }, Some(None))
        );
        assert_eq!(
            step(7, Command::Delete { key: bytes("k") }),
            (Outcome::Deleted { revision: 9, found: false }, None)
        );
        let set = Command::Set { key: bytes("k"), value: bytes("d") };
        assert_eq!(step(8, set), (Outcome::Set { revision: 10 }, Some(Some(bytes("d")))));
        assert_eq!(
            machine.get(b"k").map(Found::to_versioned),
            Some(Versioned { value: bytes("d"), revision: 10 })
        );
    }

    /// The memory of an expected value is released: otherwise a program that replaces values by
    /// compare-and-set would keep all previous values.
    #[test]
    fn the_memory_of_an_expected_value_is_released() {
        let mut machine = founded();
        run(&mut machine, 1, Command::Set { key: bytes("k"), value: bytes("long") });
        let swap = Command::CompareAndSet {
            key: bytes("k"),
            expect: Expect::Value(bytes("long")),
            value: bytes("new"),
        };
        let entry = Entry::new(
            Term(1),
            Payload::Write(Write { session: 2, seq: 2, floor: 1, content: swap.into() }),
        );
        let applied = machine.apply(machine.applied().next(), entry.payload);
        let Applied::Write { update: Some(Update { key, value: Some(value), .. }), .. } = applied
        else {
            panic!("{applied:?}")
        };
        for part in [key, value] {
            assert!(!entry.bytes.as_ptr_range().contains(&part.as_ptr()));
        }
    }

    /// A repeated write returns the first result, and changes nothing.
    #[test]
    fn a_repeated_write_changes_nothing_and_reports_no_event() {
        let mut machine = founded();
        let set = |value| Command::Set { key: bytes("k"), value: bytes(value) };
        run(&mut machine, 1, set("first"));
        run(&mut machine, 2, set("second"));
        let first = WriteResult::Command(Outcome::Set { revision: 3 });
        assert_eq!(run(&mut machine, 1, set("first")), (Decision::Repeated(first), Vec::new()));
        assert_eq!(machine.get(b"k").map(Found::to_bytes), Some(bytes("second")));
    }

    /// Members of different releases must count alike.
    #[test]
    fn packing_lowers_the_memory_and_not_the_count() {
        let mut machine = founded();
        let mut set = |seq, len| {
            run(
                &mut machine,
                seq,
                Command::Set { key: bytes("k"), value: alloc::vec![0; len].into() },
            );
            (machine.bytes(), machine.memory_bytes())
        };
        assert_eq!([set(1, 254), set(2, 255), set(3, 254)], [(455, 279), (456, 456), (455, 279)]);
    }

    /// Keys are arbitrary bytes, without any reserved names.
    #[test]
    fn keys_are_arbitrary_bytes() {
        let mut machine = founded();
        for key in ["toString", "__proto__", "constructor", "", "\0"] {
            assert!(machine.get(key.as_bytes()).is_none());
        }
        run(&mut machine, 1, Command::Set { key: bytes("__proto__"), value: bytes("v") });
        assert_eq!(machine.keys(), 1);
    }

    #[test]
    fn only_an_admitted_incarnation_opens_a_session() {
        let mut machine = founded();
        let stranger = Owner {
            node: NodeId::new("n1").expect("a good name"),
            incarnation: Incarnation(2),
            boot: 1,
        };
        let refused = machine.apply(Index(3), Payload::OpenSession(stranger.clone()));
        assert_eq!(refused, Applied::Session { owner: stranger, id: None });
    }

    #[test]
    fn the_hash_does_not_depend_on_the_order_of_writes() {
        let (mut left, mut right) = (founded(), founded());
        let set = |key, value| Command::Set { key: bytes(key), value: bytes(value) };
        run(&mut left, 1, set("a", "1"));
        run(&mut left, 2, Command::Delete { key: bytes("a") });
        run(&mut right, 1, set("b", "1"));
        run(&mut right, 2, Command::Delete { key: bytes("b") });
        assert_eq!(left.map_hash, right.map_hash);
        run(&mut left, 3, set("a", "1"));
        run(&mut right, 3, set("a", "2"));
        assert_ne!(left.map_hash, right.map_hash);
    }

    #[test]
    fn states_are_compared_only_at_fixed_indexes() {
        let mut machine = founded();
        let mut found = alloc::vec::Vec::new();
        while machine.applied().0 < 2 * CHECKPOINT_EVERY + 5 {
            machine.apply(machine.applied().next(), Payload::Noop);
            found.extend(machine.checkpoint().map(|checkpoint| checkpoint.at.0));
        }
        assert_eq!(found, [CHECKPOINT_EVERY, 2 * CHECKPOINT_EVERY]);
    }
}
