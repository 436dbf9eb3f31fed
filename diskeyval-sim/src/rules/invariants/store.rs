//! A reference model of the store: the state that a log of committed entries produces. It is
//! written from these rules, as simply as possible and independently of the core:
//!
//! 1. Entries are applied in order, each once.
//! 2. An entry opens a session if it names an incarnation that is an admitted member. The id of the
//!    session is the index of that entry. The same boot gets the same session; the next boot of a
//!    node ends the former session.
//! 3. A write takes effect if its session is open, and its number was not applied before and is not
//!    below the low-water mark of the session. A repeated write returns the first outcome. Each
//!    write raises the low-water mark to the one that it names.
//! 4. The operations of a batch are carried out in order. If one does not match, none has an
//!    effect, unless the batch is independent. A check that does not match ends any batch. All
//!    changed keys get the revision of the batch.
//! 5. A batch of a client also has a number in the client's session. It takes effect once, whatever
//!    nodes it was sent to.
//! 6. Batches and ticks have a time. A key can expire at a time, or with its lease; a tick deletes
//!    what is due, up to 4096 keys and the other keys of the last lease. Any other write of a key
//!    lets it stay, except an addition.
//! 7. An operation can patch a value, or demand that its key is absent and was not deleted after a
//!    revision. That revision must not lie before the first entry with such an operation, or with a
//!    count or an append.
//! 8. A check can count the keys of a range. An append sets the key that its prefix, the revision
//!    and its number among the appends of the batch make, unless a key lies at or after that one
//!    and has the same first digit. From level 5 on, only an entry of the feed counts, among the
//!    first 64 such keys.
//! 9. A date sets the calendar, and may let time pass for keys but not for leases. The time of the
//!    cluster is the latest date that any calendar has shown. It and a `get` are read when a batch
//!    has ended. A range deletion deletes each key of its range that belongs to no lock.

mod batch;
mod clients;
mod expiry;
mod identity;
mod sightings;
mod sizes;

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use diskeyval_core::{
    Batch, BatchResult, Change, Command, Expect, Incarnation, NodeId, OpResult, Outcome, Versioned,
};
use diskeyval_proto::inspect::operation::level_of;
use diskeyval_proto::inspect::{OfClient, What};

pub(crate) use expiry::Expired;
pub(crate) use identity::WriteId;
pub(crate) use sizes::Sizes;

/// The largest difference between the number of a write and the low-water mark of its session.
const WINDOW: u64 = 1 << 20;

#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct StoreModel {
    applied: u64,
    /// All members, including learners.
    seats: Vec<(NodeId, Option<Incarnation>)>,
    sessions: BTreeMap<u64, Session>,
    /// The history of every key: revisions, with values or their absence.
    keys: BTreeMap<Bytes, Vec<(u64, Option<Bytes>)>>,
    /// The outcomes of writes, by index.
    decisions: BTreeMap<u64, Decision>,
    changes: Vec<Change>,
    /// The revision of the last deletion of each key.
    deleted_at: BTreeMap<Bytes, u64>,
    /// The first entry with an operation of level 3.
    level_three_at: Option<u64>,
    has_level_five: bool,
    sizes: Sizes,
    expiries: expiry::Expiries,
    /// What has expired with the last entry, and what is wrong with its time.
    expired: Vec<Expired>,
    wrong_time: Option<String>,
    /// The write of the last entry, if its session had declared that write as ended.
    ended: Option<WriteId>,
}

#[derive(Clone, Debug, Hash)]
struct Session {
    node: NodeId,
    incarnation: Incarnation,
    boot: u128,
    floor: u64,
    /// The numbers of the writes that were applied.
    applied: BTreeSet<u64>,
}

/// A write of a client.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Sent {
    Command(Command),
    Batch { batch: Batch, id: Option<WriteId> },
}

/// The result of a write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum WriteResult {
    Command(Outcome),
    Batch(BatchResult),
}

impl WriteResult {
    pub(crate) fn revision(&self) -> u64 {
        match self {
            WriteResult::Command(outcome) => outcome.revision(),
            WriteResult::Batch(result) => result.revision,
        }
    }

    fn matches(&self, model: &Outcome) -> bool {
        matches!(self, WriteResult::Command(outcome) if outcome == model)
    }
}

/// The outcome of a write that was applied for the first time.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Decision {
    /// The owner of its session.
    pub(crate) owner: NodeId,
    /// That node has passed it on for a client or an observer.
    pub(crate) is_of_client: bool,
    pub(crate) sent: Sent,
    pub(crate) outcome: Decided,
    /// Whether a client got this outcome.
    pub(crate) is_answered: bool,
}

impl StoreModel {
    /// Applies the next entry. Returns the write that took effect, if any.
    pub(crate) fn apply(&mut self, what: &What) -> Option<WriteId> {
        self.applied += 1;
        self.ended = None;
        self.sizes.begin_entry();
        self.expired.clear();
        self.wrong_time = None;
        let decision = match what {
            What::Noop => None,
            What::Genesis { seats, .. } => {
                self.seats.clone_from(seats);
                None
            }
            What::Members { seats, outgoing, learners } => {
                self.seats = [&seats[..], outgoing, learners].concat();
                self.sessions
                    .retain(|_, session| self.seats.iter().any(|(node, _)| *node == session.node));
                None
            }
            What::OpenSession { node, incarnation, boot } => {
                self.open(node, *incarnation, *boot);
                None
            }
            What::Write { session, seq, floor, command } => {
                self.write(*session, *seq, *floor, None, || Sent::Command(command.clone()))
            }
            What::Tick(time) => {
                self.advance(*time);
                self.expire();
                None
            }
            What::Date { time, aged, epoch, .. } => {
                self.reach_level(5);
                self.wrong_time = self.expiries.set_date(*time, *aged, *epoch);
                None
            }
            What::Batch { session, seq, floor, time, client, batch } => {
                self.advance(*time);
                self.reach_level(level_of(batch));
                self.write(*session, *seq, *floor, *client, || Sent::batch(batch))
            }
        };
        let took =
            decision.as_ref().filter(|decision| decision.outcome.has_set_its_value(&decision.sent));
        let took = took.and_then(|decision| id_of(&decision.sent));
        self.decisions.extend(decision.map(|decision| (self.applied, decision)));
        took
    }

    fn reach_level(&mut self, level: u16) {
        if level >= 3 {
            self.level_three_at.get_or_insert(self.applied);
        }
        self.has_level_five |= level >= 5;
    }

    /// Returns what has expired with the last entry, by its own time.
    pub(crate) fn expired(&self) -> &[Expired] {
        &self.expired
    }

    /// Returns the write of an entry.
    pub(crate) fn write_at(&self, index: u64) -> Option<WriteId> {
        id_of(&self.decisions.get(&index)?.sent)
    }

    /// Returns what is wrong with the time of the last entry.
    pub(crate) fn wrong_time(&self) -> Option<&str> {
        self.wrong_time.as_deref()
    }

    /// Continues with this state as a new cluster of one node, at another revision.
    pub(crate) fn continue_as_new_cluster(
        &mut self,
        revision: u64,
        alone: (NodeId, Option<Incarnation>),
    ) {
        self.applied = revision;
        self.seats = vec![alone];
        self.expiries.protect_locks();
    }

    /// Continues without entries up to this revision, where the log of a new cluster begins.
    pub(crate) fn begin_after(&mut self, revision: u64) {
        self.applied = revision;
    }

    /// Returns the write of the last entry, if that had no effect because its session had declared
    /// the write as ended.
    pub(crate) fn ended(&self) -> Option<&WriteId> {
        self.ended.as_ref()
    }

    fn open(&mut self, node: &NodeId, incarnation: Incarnation, boot: u128) {
        if !self.seats.iter().any(|(id, bound)| id == node && *bound == Some(incarnation)) {
            return;
        }
        let same_boot =
            |session: &Session| session.incarnation == incarnation && session.boot == boot;
        if self.sessions.values().any(|session| session.node == *node && same_boot(session)) {
            return;
        }
        self.sessions.retain(|_, session| session.node != *node);
        let (node, applied) = (node.clone(), BTreeSet::new());
        self.sessions.insert(self.applied, Session { node, incarnation, boot, floor: 1, applied });
    }

    fn write(
        &mut self,
        session: u64,
        seq: u64,
        floor: u64,
        client: Option<OfClient>,
        sent: impl FnOnce() -> Sent,
    ) -> Option<Decision> {
        let session_of = self.sessions.get_mut(&session)?;
        session_of.floor = session_of.floor.max(floor);
        session_of.applied = session_of.applied.split_off(&session_of.floor);
        let is_new = !session_of.applied.contains(&seq);
        let sent = sent();
        // A client may still wait for a write that its node has given up.
        if seq < session_of.floor && client.is_none() {
            self.ended = id_of(&sent);
        }
        if seq < session_of.floor || seq - session_of.floor >= WINDOW || !is_new {
            return None;
        }
        session_of.applied.insert(seq);
        let owner = session_of.node.clone();
        let outcome = match &sent {
            Sent::Command(command) => Decided::Command(self.execute(command)),
            Sent::Batch { batch, .. } => Decided::Batch(self.execute_once(client, batch)?),
        };
        Some(Decision {
            owner,
            is_of_client: client.as_ref().is_some_and(|client| client.number.is_some()),
            sent,
            outcome,
            is_answered: false,
        })
    }

    fn execute(&mut self, command: &Command) -> Outcome {
        let revision = self.applied;
        let current = self.now(command.key());
        match command {
            Command::Set { key, value } => {
                self.expiries.forget(key);
                self.change(key, Some(value.clone()));
                Outcome::Set { revision }
            }
            Command::Delete { key } => {
                let found = current.is_some();
                if found {
                    self.expiries.forget(key);
                    self.change(key, None);
                }
                Outcome::Deleted { revision, found }
            }
            Command::CompareAndSet { key, expect, value } => {
                let is_as_expected = match expect {
                    Expect::Absent => current.is_none(),
                    Expect::Value(expected) => {
                        current.as_ref().is_some_and(|(_, value)| value == expected)
                    }
                    Expect::Revision(expected) => {
                        current.as_ref().is_some_and(|(at, _)| at == expected)
                    }
                };
                if !is_as_expected {
                    return Outcome::Mismatch {
                        revision,
                        actual: current.map_or_default(|(at, _)| at),
                    };
                }
                self.expiries.forget(key);
                self.change(key, Some(value.clone()));
                Outcome::Swapped { revision }
            }
            // New commands have to be added here before the simulator uses them.
            other => unreachable!("an unknown command: {other:?}"),
        }
    }

    fn now(&self, key: &Bytes) -> Option<(u64, Bytes)> {
        let (revision, value) = self.keys.get(key)?.last()?;
        Some((*revision, value.clone()?))
    }

    fn change(&mut self, key: &Bytes, value: Option<Bytes>) {
        let revision = self.applied;
        let versions = self.keys.entry(key.clone()).or_default();
        let former = versions.last().and_then(|(_, value)| value.as_ref());
        self.sizes.change(key.len(), former.map(Bytes::len), value.as_ref().map(Bytes::len));
        versions.push((revision, value.clone()));
        self.deleted_at.extend(value.is_none().then(|| (key.clone(), revision)));
        self.changes.push(Change { key: key.clone(), value, revision });
    }

    /// Returns the size of the state as it counts for a quota.
    pub(crate) fn bytes_for_quota(&self) -> usize {
        self.sizes.for_quota(self.expiries.keys().map(Bytes::len))
    }

    pub(crate) fn sizes(&self) -> Sizes {
        self.sizes
    }

    /// Returns the number of entries that were applied.
    pub(crate) fn applied(&self) -> u64 {
        self.applied
    }

    /// Returns the index, after `from` and up to `to`, at which a write was applied.
    /// The result of a write of an observer comes from its member, so that does not count.
    pub(crate) fn decided_at(&self, id: &WriteId, from: u64, to: u64) -> Option<u64> {
        let mut between = self.decisions.range(from + 1..=to.max(from + 1));
        let is_it = |(index, decision): &(&u64, &Decision)| {
            **index <= to && !decision.is_of_client && id_of(&decision.sent).as_ref() == Some(id)
        };
        between.find(is_it).map(|(index, _)| *index)
    }

    /// Returns the outcome of the write that was first applied at an index.
    pub(crate) fn decision(&mut self, index: u64) -> Option<&mut Decision> {
        self.decisions.get_mut(&index)
    }

    /// Returns every change, in order.
    pub(crate) fn changes(&self) -> &[Change] {
        &self.changes
    }

    /// Returns the number of keys at an index.
    pub(crate) fn keys_at(&self, index: u64) -> usize {
        let exists = |versions: &&Vec<(u64, Option<Bytes>)>| {
            let next = versions.partition_point(|(revision, _)| *revision <= index);
            next > 0 && versions[next - 1].1.is_some()
        };
        self.keys.values().filter(exists).count()
    }

    /// Returns some keys at an index, in order.
    pub(crate) fn found_all(
        &self,
        index: u64,
        which: impl Fn(&Bytes) -> bool,
    ) -> impl Iterator<Item = (&Bytes, Versioned)> {
        let wanted = self.keys.iter().filter(move |(key, _)| which(key));
        wanted.filter_map(move |(key, versions)| {
            let next = versions.partition_point(|(revision, _)| *revision <= index);
            let (revision, value) = versions.get(next.checked_sub(1)?)?;
            Some((key, Versioned { value: value.clone()?, revision: *revision }))
        })
    }

    /// Returns the lowest index within bounds at which a key has the state that was found.
    pub(crate) fn found_at(
        &self,
        key: &Bytes,
        found: Option<&Versioned>,
        from: u64,
        to: u64,
    ) -> Option<u64> {
        let versions = self.keys.get(key).map_or(&[][..], Vec::as_slice);
        let (at, until) = match found {
            Some(found) => {
                let place = versions.partition_point(|(revision, _)| *revision < found.revision);
                let (revision, value) = versions.get(place)?;
                if *revision != found.revision || value.as_ref() != Some(&found.value) {
                    return None;
                }
                (
                    from.max(*revision),
                    versions.get(place + 1).map_or(u64::MAX, |(revision, _)| *revision),
                )
            }
            None => {
                let next = versions.partition_point(|(revision, _)| *revision <= from);
                let is_absent = next.checked_sub(1).is_none_or(|last| versions[last].1.is_none());
                let later = || versions[next..].iter().find(|(_, value)| value.is_none());
                (if is_absent { from } else { later()?.0 }, u64::MAX)
            }
        };
        (at < until && at <= to).then_some(at)
    }
}

/// The result of a write, according to the model.
#[derive(Clone, Debug, Hash)]
pub(crate) enum Decided {
    Command(Outcome),
    /// The result of each operation.
    Batch(Vec<OpResult>),
}

impl Decided {
    /// Returns whether this is what a client was told about the write in an entry.
    pub(crate) fn is(&self, answered: &WriteResult, index: u64) -> bool {
        match self {
            Decided::Command(outcome) => answered.matches(outcome),
            Decided::Batch(results) => matches!(answered, WriteResult::Batch(result) if
                result.revision == index
                    && batch::fits(results, result)
                    && result.applied == results.iter().all(OpResult::is_applied)),
        }
    }

    /// Returns whether the write has set its first value.
    fn has_set_its_value(&self, sent: &Sent) -> bool {
        match self {
            Decided::Command(outcome) => {
                matches!(outcome, Outcome::Set { .. } | Outcome::Swapped { .. })
            }
            Decided::Batch(results) => batch::has_set_its_value(sent, results),
        }
    }
}

pub(crate) fn id_of(sent: &Sent) -> Option<WriteId> {
    match sent {
        Sent::Command(command) => WriteId::of_command(command),
        Sent::Batch { id, .. } => id.clone(),
    }
}

/// Returns whether a client was told that its write has not set its first value.
pub(crate) fn is_without_effect(sent: &Sent, answered: &WriteResult) -> bool {
    match answered {
        WriteResult::Command(outcome) => matches!(outcome, Outcome::Mismatch { .. }),
        WriteResult::Batch(result) => !batch::has_set_its_value(sent, &result.results),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn bytes(text: &'static str) -> Bytes {
        Bytes::from_static(text.as_bytes())
    }

    fn set(key: &'static str, value: &'static str) -> Command {
        Command::Set { key: bytes(key), value: bytes(value) }
    }

    /// Returns a store in which `n1` has opened the session 2.
    pub(super) fn store() -> StoreModel {
        let mut store = StoreModel::default();
        let n1 = NodeId::new("n1").expect("a good name");
        let seats = vec![(n1.clone(), Some(Incarnation(1)))];
        store.apply(&What::Genesis { cluster: diskeyval_core::ClusterId(1), seats });
        store.apply(&What::OpenSession { node: n1, incarnation: Incarnation(1), boot: 1 });
        store
    }

    fn write(store: &mut StoreModel, seq: u64, floor: u64, command: Command) -> Option<Outcome> {
        store.apply(&What::Write { session: 2, seq, floor, command });
        let at = store.applied();
        store.decision(at).map(|decision| match &decision.outcome {
            Decided::Command(outcome) => *outcome,
            Decided::Batch(results) => panic!("it was no batch: {results:?}"),
        })
    }

    #[test]
    fn a_write_takes_effect_once_and_not_below_the_low_water_mark() {
        let mut store = store();
        assert_eq!(write(&mut store, 1, 1, set("k", "a")), Some(Outcome::Set { revision: 3 }));
        assert_eq!(write(&mut store, 1, 1, set("k", "a")), None, "a copy");
        assert_eq!(write(&mut store, 5, 5, set("k", "b")), Some(Outcome::Set { revision: 5 }));
        assert_eq!(write(&mut store, 4, 1, set("k", "c")), None, "it had ended");
        assert_eq!(write(&mut store, 5 + WINDOW, 5, set("k", "d")), None, "too far ahead");
        assert_eq!(store.changes().len(), 2);
    }

    #[test]
    fn only_an_admitted_node_opens_a_session_and_its_next_boot_ends_it() {
        let mut store = store();
        let open = |node: &str, incarnation, boot| {
            let node = NodeId::new(node).expect("a good name");
            What::OpenSession { node, incarnation: Incarnation(incarnation), boot }
        };
        store.apply(&open("n1", 7, 1));
        store.apply(&open("n2", 1, 1));
        assert_eq!(store.sessions.len(), 1, "neither is in a seat");
        store.apply(&open("n1", 1, 1));
        assert!(
            write(&mut store, 1, 1, set("k", "a")).is_some(),
            "asked for again, it is the same"
        );
        store.apply(&open("n1", 1, 2));
        assert_eq!(write(&mut store, 2, 1, set("k", "b")), None, "the session has ended");
    }

    #[test]
    fn a_value_is_found_at_its_index() {
        let mut store = store();
        write(&mut store, 1, 1, set("k", "a"));
        write(&mut store, 2, 1, Command::Delete { key: bytes("k") });
        write(&mut store, 3, 1, set("k", "b"));
        let found = |revision, value| Some(Versioned { value: bytes(value), revision });
        let at = |found: Option<Versioned>, from, to| {
            store.found_at(&bytes("k"), found.as_ref(), from, to)
        };
        assert_eq!(at(None, 0, 9), Some(0));
        assert_eq!(at(found(3, "a"), 0, 9), Some(3));
        assert_eq!(at(found(3, "a"), 4, 9), None, "it was deleted by then");
        assert_eq!(at(None, 3, 9), Some(4));
        assert_eq!(at(None, 3, 3), None, "not deleted yet");
        assert_eq!(at(None, 5, 9), None, "set again");
        assert_eq!(at(found(5, "b"), 7, 9), Some(7));
        assert_eq!(at(found(5, "x"), 0, 9), None, "nobody wrote that");
    }
}
