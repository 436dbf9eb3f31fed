//! Compares the leaves of the ordered map with a `BTreeMap`: packed and loose pairs, long prefixes,
//! and frozen copies.

use std::collections::BTreeMap;

use arbitrary::{Result, Unstructured};
use bytes::Bytes;
use diskeyval_core::Versioned;
use diskeyval_proto::internal::fixtures::SmallTree;

/// Changes both until the bytes end.
pub fn run(bytes: &[u8]) {
    let (mut both, mut frozen) = (Both::default(), Both::default());
    let mut chance = Unstructured::new(bytes);
    while !chance.is_empty() && both.step(&mut frozen, &mut chance).is_ok() {}
    both.compare(Bytes::new());
    frozen.compare(Bytes::new());
}

#[derive(Clone, Default)]
struct Both {
    tree: SmallTree,
    model: BTreeMap<Bytes, Versioned>,
}

impl Both {
    fn step(&mut self, frozen: &mut Both, chance: &mut Unstructured<'_>) -> Result<()> {
        let key = match self.model.keys().nth(chance.arbitrary::<u8>()?.into()) {
            Some(present) => present.clone(),
            None => new_key(chance)?,
        };
        match chance.int_in_range(0..=15_u8)? {
            0 => frozen.clone_from(self),
            1 => self.compare(key),
            2 => assert_eq!(self.tree.get(&key).as_ref(), self.model.get(&key)),
            3..=6 => assert_eq!(self.tree.remove(&key), self.model.remove(&key)),
            kind => {
                let (len, byte) = (chance.arbitrary::<u8>()?, chance.arbitrary::<u8>()?);
                let value = (0..len).map(|at| at ^ byte).collect();
                let value = Versioned { value, revision: u64::from_le_bytes([byte; 8]) };
                assert_eq!(self.tree.insert(&key, &value, kind > 8), self.model.insert(key, value));
            }
        }
        Ok(())
    }

    fn compare(&self, from: Bytes) {
        let pairs = self.tree.checked_pairs(&from);
        assert!(
            pairs.eq(self.model.range(from..).map(|(key, value)| (key.clone(), value.clone())))
        );
    }
}

/// Returns a run of zeros, which other keys share, and a few more bytes.
fn new_key(chance: &mut Unstructured<'_>) -> Result<Bytes> {
    let zeros = vec![0; *chance.choose(&[0, 1, 4, 22, 23, 130, 250, 256])?];
    let len = chance.int_in_range(0..=6)?;
    Ok([&zeros, chance.bytes(len)?].concat().into())
}
