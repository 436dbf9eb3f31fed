//! The one frozen state that all snapshot transfers of a node share, to followers and observers
//! alike. A frozen state is a clone of the state machine. It keeps the values alive that were
//! replaced since, so one for each receiver would multiply the memory.
//!
//! 1. While a transfer runs, the log after its state stays (`catch_up.rs`), and each new receiver
//!    gets that state, too.
//! 2. Once that log is gone, or is larger than the state, running transfers may finish. But the
//!    next receiver gets a new state, and all others begin again with it. So a slow receiver
//!    neither holds up nor taxes a quick one.
//!
//! Beginning again starves nobody. A transfer that is unfinished after a state's worth of writes is
//! slower than the writes, and a new state costs it fewer bytes than that log.

use super::freeze;
use crate::config::Settings;
use crate::kv::{Machine, OldStates, Snapshot};
use crate::mutants::mutate;
use crate::raft::Raft;
use crate::types::{EntryId, Index};

#[derive(Clone, Debug, Hash)]
pub(crate) struct Frozen {
    /// The bytes that can be in flight to a receiver. A log of this size is cheap, however small
    /// the state is.
    window_bytes: usize,
    /// The state for new receivers. `None` without transfers, and once the log after it is gone.
    state: Option<Snapshot>,
    /// The last entry of the state that was frozen last. It stays when that state is dropped.
    last: EntryId,
    /// Writes have filled the log, so that the entries after a frozen state were released. Cleared
    /// when no transfer is left.
    pub(super) has_lost_log: bool,
    /// Earlier states that are being freed.
    pub(super) old_states: OldStates,
}

impl Frozen {
    pub(super) fn new(settings: &Settings) -> Frozen {
        Frozen {
            window_bytes: settings.limits.append_window,
            state: None,
            last: EntryId::default(),
            has_lost_log: false,
            old_states: OldStates::default(),
        }
    }

    /// Returns the state for a new receiver; `None` before the first ordinary entry.
    pub(crate) fn share(&mut self, raft: &Raft, kv: &Machine) -> Option<Snapshot> {
        self.drop_if_log_is_gone(raft);
        if self.is_log_too_costly(raft, kv) {
            self.drop_state();
        }
        let needs_new_state = self.state.is_none();
        mutate!(needs_new_state, EachCopyFreezes => true, NewcomerRestartsCopies => true);
        if needs_new_state {
            self.state = freeze(raft, kv);
            self.last = self.state.as_ref()?.last;
        }
        self.state.clone()
    }

    /// Returns `true` if the entries that a new state would save a receiver are larger than the
    /// state.
    fn is_log_too_costly(&self, raft: &Raft, kv: &Machine) -> bool {
        let Some(last) = self.needs_log_after() else { return false };
        let saved_bytes = raft.log().bytes_between(last, kv.applied());
        let is_too_costly = saved_bytes > kv.bytes().max(self.window_bytes);
        mutate!(is_too_costly, NewcomerReplaysLog => false);
        is_too_costly
    }

    /// Returns `true` if the transfer of the state that ends with `last` has to begin again.
    pub(crate) fn is_outdated(&self, last: EntryId) -> bool {
        let is_outdated = last != self.last;
        mutate!(is_outdated, EachCopyFreezes => false);
        is_outdated
    }

    /// Returns the entry after which the log is needed.
    #[inline]
    pub(super) fn needs_log_after(&self) -> Option<Index> {
        self.state.as_ref().map(|state| state.last.index)
    }

    /// Drops the state once it is of no use to a new receiver, or no receiver is left.
    /// `has_transfers` counts those to observers, too.
    #[inline]
    pub(super) fn drop_if_unusable(&mut self, raft: &Raft, has_transfers: bool) {
        if has_transfers {
            self.drop_if_log_is_gone(raft);
        } else if self.state.is_some() || self.has_lost_log {
            self.drop_state();
            self.has_lost_log = false;
        }
    }

    /// Ends all transfers, since a snapshot has replaced the state of the node. `replaced` is the
    /// previous state.
    pub(super) fn reset(&mut self, replaced: Machine) {
        self.drop_state();
        self.old_states.push(replaced);
        self.last = EntryId::default();
        self.has_lost_log = false;
    }

    fn drop_if_log_is_gone(&mut self, raft: &Raft) {
        if self.needs_log_after().is_some_and(|last| last < raft.log().base().index) {
            self.drop_state();
            self.has_lost_log = true;
        }
    }

    fn drop_state(&mut self) {
        if let Some(state) = self.state.take() {
            self.old_states.push(state.machine);
        }
    }
}
