//! Reads that the threads of a program answer themselves, between two turns of the engine.
//!
//! A driver takes a [`Reader`] after a turn, before it passes on any answer or event, and withdraws
//! the reader before the next turn. So a reader always has the present state, and its lease ends
//! before the node sends `TimeoutNow` or a vote. Nothing shares the keys during a turn, so writes
//! copy nothing.

use crate::engine::Engine;
use crate::engine::own::Phase;
use crate::io::{Answer, Read, Request};
use crate::kv::{Keys, View};
use crate::mutants::mutate;
use crate::requests::check_part;
use crate::types::{Error, Index, Instant, Refusal, Versioned};

/// The keys of a node, valid until its next turn.
#[derive(Clone, Debug)]
pub struct Reader {
    /// A handle on the keys of the engine. It copies none.
    keys: Keys,
    /// The revision of these keys.
    revision: u64,
    /// The limit of a key, in bytes.
    max_key: usize,
    /// No other node can lead before this time.
    lease_until: Option<Instant>,
}

impl Reader {
    /// Returns the value of a key, or `None` if only the engine can answer. `now` reads the clock
    /// of the engine.
    #[inline]
    pub fn get(
        &self,
        key: &[u8],
        read: Read,
        now: impl FnOnce() -> Instant,
    ) -> Option<Option<Versioned>> {
        let is_allowed = match read {
            Read::Local => true,
            Read::AtLeast(revision) => revision <= self.revision,
            Read::Lease => {
                let has_lease = self.lease_until.is_some_and(|until| now() < until);
                mutate!(has_lease, ReaderOutlivesLease => self.lease_until.is_some());
                has_lease
            }
            Read::Linearizable => false,
        };
        if !is_allowed || key.len() > self.max_key {
            return None;
        }
        Some(self.keys.get(key).map(|pair| pair.value()))
    }
}

/// The whole state of a node after a turn. Unlike a [`Reader`], it answers every local read, in
/// every phase.
#[derive(Clone, Debug)]
pub struct LocalState {
    view: View,
    /// The limit of a key, in bytes.
    max_key: usize,
    /// An error if the phase of the node refuses reads.
    refusal: Result<(), Error>,
}

impl LocalState {
    /// Returns what the engine would answer, or a refusal where it would wait, or `None` if the
    /// request is no local read.
    pub fn answer(&self, request: &Request) -> Option<Answer> {
        let view = self.refusal.clone().map(|()| &self.view);
        let complete = || match self.view.usage.is_incomplete {
            true => {
                Err(Refusal::NoQuorum { why: "an inline callback cannot wait for one".into() }
                    .into())
            }
            false => Ok(()),
        };
        Some(match request {
            Request::View => Answer::View(self.view.clone()),
            Request::ViewOf { read: Read::Local, .. } => Answer::Viewed(view.cloned()),
            Request::ViewWith { read: Read::Local } => {
                Answer::Viewed(view.and_then(|view| complete().map(|()| view.clone())))
            }
            Request::Get { key, read: Read::Local } => Answer::Read(view.and_then(|view| {
                check_part("key", key.len(), self.max_key)?;
                view.find(key).map_or_else(
                    || complete().map(|()| None),
                    |found| Ok(Some(found.to_versioned())),
                )
            })),
            _ => return None,
        })
    }
}

impl Engine {
    /// Returns `true` if the program gets the state of this node: it is admitted, or an observer
    /// with a state.
    #[inline]
    pub(in crate::engine) fn serves_its_state(&self) -> bool {
        self.admission.admitted || (self.observer.is_active() && self.state.kv.applied() > Index(0))
    }

    /// Returns `true` until this process has applied what it had stored, or has got the keys for
    /// the first time.
    pub(in crate::engine) fn is_loading(&self) -> bool {
        !self.serves_its_state() || self.state.kv.applied() < self.raft.last_restored()
    }

    /// Returns the keys as they are.
    pub(in crate::engine) fn local_view(&self) -> View {
        let mut view = self.state.view();
        view.usage.is_incomplete = self.is_loading();
        view
    }

    /// Returns the state from which a driver can answer local reads.
    pub(crate) fn local_state(&self) -> LocalState {
        let refusal = self.check_request(&Request::ViewWith { read: Read::Local }, false);
        LocalState { view: self.local_view(), max_key: self.settings.limits.max_key, refusal }
    }

    /// Returns the keys, unless this node is still loading them or would refuse a read.
    pub(crate) fn reader(&self) -> Option<Reader> {
        if !matches!(self.phase, Phase::Serving) || self.is_loading() {
            return None;
        }
        let has_applied_all = self.state.kv.applied() >= self.raft.commit()
            && !self.state.dates.holds_reads(self.now, &self.raft);
        Some(Reader {
            keys: self.state.kv.shared_keys(),
            revision: self.state.kv.applied().0,
            max_key: self.settings.limits.max_key,
            lease_until: if has_applied_all { self.raft.lease_until() } else { None },
        })
    }
}
