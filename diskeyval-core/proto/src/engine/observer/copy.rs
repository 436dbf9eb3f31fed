//! The state that an observer serves: a copy of the committed state, which follows the log of a member.

use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::vec::Vec;

use crate::engine::state::State;
use crate::io::{Change, Effect, Event};
use crate::kv::{Applied, Decoder, Machine, Snapshot};
use crate::mutants::{Mutant, is};
use crate::raft::Raft;
use crate::snapshot::freeze;
use crate::types::{CloseReason, ClusterId, Entry, EntryId, Genesis, Index, Limits, Payload};

#[derive(Clone, Debug, Hash)]
pub(in crate::engine) struct Copy {
    pub(in crate::engine) state: State,
    pub(super) cluster: ClusterId,
    /// What a snapshot has besides the state: the genesis, the last entry, and that of the members.
    origin: Option<(Genesis, EntryId, EntryId)>,
    /// The snapshot that is arriving.
    pub(super) incoming: Option<Box<Decoder>>,
}

/// Where the events of the program go, if it listens.
pub(super) type Listener<'e> = Option<&'e mut VecDeque<Effect>>;

impl Copy {
    /// Begins with the state of the node, which has none unless it was a member.
    pub(super) fn new(cluster: ClusterId, own: Option<Snapshot>, limits: &Limits) -> Copy {
        let mut copy = Copy { state: State::new(limits), cluster, origin: None, incoming: None };
        own.into_iter().for_each(|own| copy.replace(own, None));
        copy
    }

    pub(super) fn applied(&self) -> Index {
        self.state.kv.applied()
    }

    pub(in crate::engine) fn freeze(&self) -> Option<Snapshot> {
        let (genesis, last, configuration) = self.origin.clone()?;
        Some(Snapshot { last, genesis, configuration, machine: self.state.kv.clone() })
    }

    /// Applies those of the entries from `first` on that are new.
    pub(super) fn apply(
        &mut self,
        first: Index,
        entries: impl IntoIterator<Item = Entry>,
        mut listener: Listener<'_>,
    ) -> Result<(), CloseReason> {
        let known = self.applied().next().0.checked_sub(first.0).ok_or(CloseReason::OutOfPlace)?;
        let Some((_, last, configuration)) = &mut self.origin else { return Err(CloseReason::OutOfPlace) };
        for Entry { term, payload, .. } in
            entries.into_iter().skip(usize::try_from(known).unwrap_or(usize::MAX))
        {
            // A leader repeats the genesis only before the first state.
            if matches!(payload, Payload::Genesis(_)) {
                return Err(CloseReason::OutOfPlace);
            }
            *last = EntryId { index: last.index.next(), term };
            let updates = match self.state.apply_copied(last.index, payload) {
                Applied::Members => {
                    *configuration = *last;
                    continue;
                }
                Applied::Nothing | Applied::Session { .. } => continue,
                Applied::Write { update, .. } => update.into_iter().chain(Vec::new()),
                Applied::Batch { updates, .. } | Applied::Expired { updates } => {
                    None.into_iter().chain(updates)
                }
            };
            for update in updates {
                listener
                    .iter_mut()
                    .for_each(|events| events.push_back(Effect::Event(Event::Change(Change::from(&update)))));
                self.state.watches.history.push(update);
            }
        }
        Ok(())
    }

    /// Takes the next bytes of a snapshot.
    pub(super) fn receive(
        &mut self,
        bytes: &[u8],
        done: bool,
        listener: Listener<'_>,
    ) -> Result<(), CloseReason> {
        self.incoming.get_or_insert_default().push(bytes).map_err(|_| CloseReason::Malformed)?;
        if let Some(decoder) = self.incoming.take_if(|_| done) {
            let snapshot = decoder.finish().ok().filter(|snapshot| snapshot.genesis.cluster == self.cluster);
            self.replace(snapshot.ok_or(CloseReason::Malformed)?, listener);
        }
        Ok(())
    }

    fn replace(
        &mut self,
        Snapshot { last, genesis, configuration, machine }: Snapshot,
        listener: Listener<'_>,
    ) {
        if last.index <= self.applied() {
            return;
        }
        self.origin = Some((genesis, last, configuration));
        self.state.kv.replace_by(machine);
        self.state.clock.set_to(&self.state.kv);
        if let Some(events) = listener.filter(|_| !is(Mutant::ObserverSkipsResync)) {
            events.push_back(Effect::Event(Event::Resync { revision: last.index.0 }));
        }
    }

    /// Applies what the node itself has applied, once a leader sends it the log.
    pub(super) fn catch_up(&mut self, raft: &Raft, kv: &Machine, mut listener: Listener<'_>) {
        let (after, applied) = (self.applied(), kv.applied());
        if after >= applied {
            return;
        }
        let count = usize::try_from(applied.0 - after.0).unwrap_or(usize::MAX);
        let entries =
            raft.log().entries(after.next()).take(count).map_while(|bytes| Entry::parse(bytes.clone()).ok());
        if after < raft.log().base().index
            || self.apply(after.next(), entries, listener.as_deref_mut()).is_err()
        {
            freeze(raft, kv).into_iter().for_each(|own| self.replace(own, listener.as_deref_mut()));
        }
    }
}
