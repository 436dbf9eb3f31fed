//! Reads a snapshot with all checks of a node, and builds no state.

use alloc::borrow::ToOwned;
use alloc::boxed::Box;
use alloc::vec::Vec;
use core::mem;

use bytes::Bytes;

use super::{Decoder, NotASnapshot};
use crate::kv::expiries::{ExpiriesLoader, KeyExpiry};
use crate::types::{ClusterId, EntryId, KeyRange};

/// Accepts exactly the bytes that a [`Decoder`] accepts. It holds one pair at a time, and the
/// wanted ones until they are taken.
#[derive(Debug)]
pub(crate) struct Skimmer(Decoder);

/// What a whole snapshot has.
pub(crate) struct Skimmed {
    /// The last entry that it includes.
    pub(crate) last: EntryId,
    pub(crate) cluster: ClusterId,
    pub(crate) keys: u64,
}

/// A wanted pair. Its times are replicated times.
#[derive(Clone)]
pub(in crate::kv) struct SkimmedPair {
    pub(in crate::kv) key: Bytes,
    pub(in crate::kv) value: Bytes,
    pub(in crate::kv) expires_at: Option<u64>,
    pub(in crate::kv) has_lease: bool,
    /// The time of the state.
    pub(in crate::kv) time: u64,
}

/// What a skimmer knows of the pairs so far.
#[derive(Clone, Default)]
pub(super) struct Skim {
    wanted: Option<KeyRange>,
    found: Vec<SkimmedPair>,
    keys: u64,
    last_key: Vec<u8>,
}

impl Skimmer {
    /// Creates a skimmer that returns the pairs of a range, or none.
    pub(crate) fn new(wanted: Option<KeyRange>) -> Skimmer {
        Skimmer(Decoder {
            skim: Some(Box::new(Skim { wanted, ..Skim::default() })),
            ..Decoder::default()
        })
    }

    /// Reads the next bytes.
    pub(crate) fn push(&mut self, bytes: &[u8]) -> Result<(), NotASnapshot> {
        self.0.push(bytes)
    }

    /// Works like [`Decoder::read_bytes`].
    pub(in crate::kv) fn read_bytes(&self) -> u64 {
        self.0.read_bytes()
    }

    /// Returns `true` if the snapshot is complete.
    pub(in crate::kv) fn is_done(&self) -> bool {
        self.0.is_done()
    }

    /// Returns the wanted pairs since the last call. Only the end of the snapshot shows whether
    /// they are intact.
    pub(in crate::kv) fn take_pairs(&mut self) -> Vec<SkimmedPair> {
        self.0.skim.as_mut().map_or_default(|skim| mem::take(&mut skim.found))
    }

    /// Returns what the snapshot has, if it is complete.
    pub(crate) fn finish(self) -> Result<Skimmed, NotASnapshot> {
        let keys = self.0.skim.as_ref().map_or(0, |skim| skim.keys);
        self.0.finish().map(|empty| Skimmed {
            last: empty.last,
            cluster: empty.genesis.cluster,
            keys,
        })
    }
}

impl Skim {
    /// Takes the next pair. Returns `false` if it is out of order, or its lease does not exist or
    /// is full.
    pub(super) fn take(
        &mut self,
        key: &[u8],
        value: &[u8],
        expiry: Option<KeyExpiry>,
        expiries: &mut ExpiriesLoader,
    ) -> bool {
        let expires_at = expiry.and_then(|expiry| expiries.skim(key, expiry));
        if expires_at.is_some() != expiry.is_some() || (self.keys > 0 && key <= &self.last_key[..])
        {
            return false;
        }
        self.keys += 1;
        key.clone_into(&mut self.last_key);
        if self.wanted.as_ref().is_some_and(|wanted| wanted.contains(key)) {
            let [key, value] = [key, value].map(Bytes::copy_from_slice);
            let has_lease = matches!(expiry, Some(KeyExpiry::With(_)));
            self.found.push(SkimmedPair {
                key,
                value,
                expires_at,
                has_lease,
                time: expiries.time(),
            });
        }
        true
    }
}
