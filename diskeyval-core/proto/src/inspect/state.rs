//! The replicated state without consensus. Entries are applied one after the other, as if they were
//! committed.

use alloc::vec::Vec;

use bytes::Bytes;

use crate::io::Change;
use crate::kv::{Applied, Decision, Decoder, Encoder, Journal, Machine, Snapshot, View};
use crate::types::{
    Batch, BatchResult, ClusterId, Command, Content, EntryId, Genesis, Incarnation, Index,
    Membership, NodeId, Outcome, Owner, Payload, Seat, StorageKind, Term, Write, WriteResult,
};

/// The state of a single-node cluster.
#[derive(Clone, Debug)]
pub struct State {
    machine: Machine,
    genesis: Genesis,
    member: NodeId,
    pub(crate) journal: Option<Journal>,
}

/// The result of a write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Decided {
    /// The write took effect, with this outcome and change.
    First(Outcome, Option<Change>),
    /// The write had taken effect before, with this outcome.
    Repeated(Outcome),
    /// The write was already complete for its owner.
    Stale,
    /// The session does not exist any more, or never did, or the number is too far ahead.
    NoSession,
}

impl State {
    /// Returns the state of a new cluster with this node.
    pub fn founded(member: NodeId) -> State {
        State::founded_by(ClusterId(1), &[(member, Incarnation(1))])
    }

    /// Returns the state of a new cluster with these members. The first one opens sessions.
    ///
    /// # Panics
    /// If there are no members.
    pub fn founded_by(cluster: ClusterId, incarnations: &[(NodeId, Incarnation)]) -> State {
        let seat = |(id, incarnation): &(NodeId, Incarnation)| Seat {
            id: id.clone(),
            bound: Some(*incarnation),
            address: None,
        };
        let members = Membership::of(incarnations.iter().map(seat).collect());
        let genesis = Genesis { cluster, storage: StorageKind::Memory, members };
        let member = incarnations[0].0.clone();
        let mut machine = Machine::default();
        machine.apply(Index(1), Payload::Genesis(genesis.clone()));
        State { machine, genesis, member, journal: None }
    }

    /// Applies an entry that changes nothing.
    pub fn pass(&mut self) {
        self.machine.apply(self.machine.applied().next(), Payload::Noop);
    }

    /// Opens a session for the first member. Returns `None` for an incarnation that is no member.
    pub fn open_session(&mut self, incarnation: Incarnation, boot: u128) -> Option<u64> {
        let owner = Owner { node: self.member.clone(), incarnation, boot };
        match self.machine.apply(self.machine.applied().next(), Payload::OpenSession(owner)) {
            Applied::Session { id, .. } => id,
            _ => None,
        }
    }

    /// Applies a write. The sequence number makes it take effect once. All writes below `floor` are
    /// complete.
    pub fn write(&mut self, session: u64, seq: u64, floor: u64, command: Command) -> Decided {
        let write = Payload::Write(Write { session, seq, floor, content: command.into() });
        match self.machine.apply(self.machine.applied().next(), write) {
            Applied::Write {
                decision: Decision::First(WriteResult::Command(outcome)),
                update,
                ..
            } => Decided::First(outcome, update.as_ref().map(Change::from)),
            Applied::Write {
                decision: Decision::Repeated(WriteResult::Command(outcome)), ..
            } => Decided::Repeated(outcome),
            Applied::Write { decision: Decision::Stale, .. } => Decided::Stale,
            // Also a number that a batch had before.
            _ => Decided::NoSession,
        }
    }

    /// Applies a batch, as [`State::write`] applies a command. Returns its result, and the changes
    /// if it took effect now. `None`: it has no effect, and its result is not known.
    pub fn batch(
        &mut self,
        session: u64,
        seq: u64,
        floor: u64,
        batch: Batch,
    ) -> Option<(BatchResult, Vec<Change>)> {
        let (index, operations) = (self.machine.applied().next(), batch.into_operations().ok()?);
        let content = Content::Batch(operations.clone());
        let applied =
            self.machine.apply(index, Payload::Write(Write { session, seq, floor, content }));
        self.journal
            .iter_mut()
            .for_each(|journal| journal.record(index, Some(&operations), &applied));
        let (decision, updates) = match applied {
            Applied::Batch { decision, updates, .. } => (decision, updates),
            Applied::Write { decision, update, .. } => (decision, update.into_iter().collect()),
            _ => return None,
        };
        let (Decision::First(result) | Decision::Repeated(result)) = decision else { return None };
        Some((result.into_batch().ok()?, updates.iter().map(Change::from).collect()))
    }

    /// Returns the last applied index.
    pub fn applied(&self) -> u64 {
        self.machine.applied().0
    }

    /// Returns all keys.
    pub fn view(&self) -> View {
        self.machine.view()
    }

    /// Returns the hash of the state.
    pub fn hash(&self) -> u128 {
        self.machine.hash()
    }

    /// Returns a snapshot, encoded in parts of this size. `None` if the stored hash does not match
    /// the keys.
    pub fn snapshot(&self, piece: usize) -> Option<Bytes> {
        let last = EntryId { index: self.machine.applied(), term: Term(1) };
        let configuration = EntryId { index: Index(1), term: Term(1) };
        let (genesis, machine) = (self.genesis.clone(), self.machine.clone());
        let mut encoder = Encoder::new(Snapshot { last, genesis, configuration, machine });
        let mut bytes = alloc::vec::Vec::new();
        while !encoder.is_done() {
            bytes.extend_from_slice(&encoder.next(piece.max(1)).ok()?);
        }
        Some(bytes.into())
    }

    /// Returns the state from the pieces of a snapshot.
    pub fn restored<'p>(&self, pieces: impl IntoIterator<Item = &'p [u8]>) -> Option<State> {
        let mut decoder = Decoder::default();
        for piece in pieces {
            decoder.push(piece).ok()?;
        }
        let snapshot = decoder.finish().ok()?;
        Some(State {
            machine: snapshot.machine,
            genesis: snapshot.genesis,
            member: self.member.clone(),
            journal: None,
        })
    }
}
