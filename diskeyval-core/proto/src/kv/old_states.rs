//! Frees states that nobody needs any more, a slice in each turn. Freeing millions of keys at once
//! would take longer than an election timeout.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;
use core::hash::{Hash, Hasher};

use super::Machine;
use super::expiries::ExpiriesToFree;
use super::map::Emptied;

/// The number of leaves that one turn frees.
const LEAVES_PER_SLICE: usize = 512;

/// The keys and expiries that remain to be freed, for each old state.
#[derive(Clone, Default)]
pub(crate) struct OldStates(Vec<(Emptied, ExpiriesToFree)>);

impl OldStates {
    pub(crate) fn push(&mut self, state: Machine) {
        let (keys, expiries) = state.into_keys();
        self.0.push((Emptied::new(keys), Arc::unwrap_or_clone(expiries).into_maps_to_free()));
    }

    #[inline]
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Frees the next slice. The number of slices does not depend on what a view still shares.
    #[cold]
    pub(crate) fn free_slice(&mut self) {
        for _ in 0..LEAVES_PER_SLICE {
            let Some((keys, expiries)) = self.0.last_mut() else { return };
            if keys.free_next_leaf().or_else(|| expiries.free_next_leaf()).is_none() {
                self.0.pop();
            }
        }
    }
}

impl Hash for OldStates {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.0.len().hash(state);
    }
}

impl fmt::Debug for OldStates {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("OldStates").field(&self.0.len()).finish()
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::super::machine::tests::{founded, run};
    use super::*;
    use crate::kv::map::LEAF_WIDTH;
    use crate::types::Command;

    #[test]
    fn a_large_state_is_freed_in_slices_and_a_small_one_at_once() {
        let (mut machine, mut old) = (founded(), OldStates::default());
        old.push(machine.clone());
        old.free_slice();
        assert!(old.is_empty());

        let values: Vec<Bytes> =
            (0..2 * LEAVES_PER_SLICE * LEAF_WIDTH).map(|_| alloc::vec![0; 300].into()).collect();
        for (seq, value) in (1_u64..).zip(&values) {
            run(
                &mut machine,
                seq,
                Command::Set { key: seq.to_be_bytes().to_vec().into(), value: value.clone() },
            );
        }
        old.push(machine);
        let mut freed = 0;
        while !old.is_empty() {
            old.free_slice();
            let before = core::mem::replace(
                &mut freed,
                values.iter().filter(|value| value.is_unique()).count(),
            );
            assert!(freed - before <= LEAVES_PER_SLICE * LEAF_WIDTH);
        }
        assert_eq!(freed, values.len());
    }
}
