use alloc::format;

use proptest::prelude::*;

use super::*;

fn edited(hash: &Hash, changes: &[(Bytes, Option<Bytes>)]) -> Hash {
    let changes: Vec<_> = changes.iter().map(|(field, value)| (field, value.as_ref())).collect();
    let (edited, len) = hash.clone().edit(&changes, usize::MAX);
    let hash = Hash::parse(Some(edited.into_value(&hash.stored))).expect("a hash");
    assert_eq!(hash.len, len);
    hash
}

fn numbered(count: usize) -> Vec<(Bytes, Bytes)> {
    (0..count).map(|number| (format!("f{number}").into(), format!("v{number}").into())).collect()
}

/// Returns a hash as the first releases wrote it.
fn released(pairs: &[(Bytes, Bytes)]) -> Hash {
    Hash::parse(Some([MARK, &encoded(&pairs)].concat().into())).expect("a hash")
}

/// Reads a hash as the first releases did.
fn as_released(hash: &Hash) -> BTreeMap<Bytes, Bytes> {
    postcard::from_bytes::<Vec<(Bytes, Bytes)>>(&hash.stored[MARK.len()..])
        .expect("pairs")
        .into_iter()
        .collect()
}

#[test]
fn a_released_hash_is_read_and_gets_an_index_with_its_next_write() {
    let former = released(&numbered(1000));
    assert_eq!((former.bits, former.get(b"f999")), (None, Some("v999".into())));
    let hash = edited(&former, &[("f0".into(), Some("v0".into()))]);
    assert_eq!((hash.bits, as_released(&hash)), (Some(7), as_released(&former)));
}

/// Stored hashes have these bytes.
#[test]
fn the_index_keeps_its_encoding() {
    let hash = edited(&released(&numbered(129)), &[]);
    assert_eq!((hash.stored.len(), xxh3_64(&hash.stored)), (1223, 2_820_441_036_395_708_230));
}

#[test]
fn a_hash_without_room_for_an_index_can_still_be_changed() {
    let former = released(&numbered(1000));
    let (edited, len) = former.clone().edit(&[(&"f1".into(), None)], former.stored.len());
    assert!(len == 999 && edited.len() < former.stored.len());
}

#[test]
fn a_value_that_ends_like_an_index_is_a_value() {
    let value = Bytes::from([&3_u32.to_le_bytes()[..], &[0], TAG].concat());
    assert_eq!(released(&[("f".into(), value.clone())]).get(b"f"), Some(value));
}

proptest! {
    #[test]
    fn a_hash_is_a_map(
        rounds in prop::collection::vec(
            (0..900_usize, 0..400_usize, prop::option::weighted(0.6, 0..200_usize)),
            1..12,
        ),
        count in 1..50_usize,
    ) {
        let (mut hash, mut model) = (Hash::parse(None).expect("a hash"), BTreeMap::new());
        for (first, fields, len) in rounds {
            let change = |number: usize| {
                (
                    Bytes::from(format!("f{number}")),
                    len.map(|len| Bytes::from(vec![7; (len + number) % 200])),
                )
            };
            let changes: Vec<_> = (first..first + fields).map(change).collect();
            hash = edited(&hash, &changes);
            for (field, value) in changes {
                prop_assert_eq!(hash.get(&field), value.clone());
                match value {
                    Some(value) => model.insert(field, value),
                    None => model.remove(&field),
                };
            }
            prop_assert!(
                as_released(&hash) == model
                    && hash.len == model.len()
                    && (hash.len <= SMALL || hash.bits.is_some())
            );
        }
        let (mut scanned, mut cursor) = hash.scan(0, count);
        while cursor != 0 {
            let (pairs, next) = hash.scan(cursor, count);
            (scanned, cursor) = ([scanned, pairs].concat(), next);
        }
        prop_assert!(scanned.len() == model.len() && BTreeMap::from_iter(scanned) == model);
    }

    /// Programs can write any bytes.
    #[test]
    fn a_corrupted_hash_causes_no_panic(
        damage in prop::collection::vec((any::<prop::sample::Index>(), any::<u8>()), 1..60),
    ) {
        let mut value = edited(&released(&numbered(140)), &[]).stored.to_vec();
        damage
            .into_iter()
            .for_each(|(place, byte)| *place.get_mut(&mut value[MARK.len()..]) = byte);
        if let Ok(hash) = Hash::parse(Some(value.into())) {
            let pairs = numbered(200);
            let changes: Vec<_> = pairs
                .iter()
                .map(|(field, value)| (field, (field.len() != 3).then_some(value)))
                .collect();
            let (edited, _) = hash.clone().edit(&changes, usize::MAX);
            prop_assert!(
                is_hash(&edited.into_value(&hash.stored))
                    && hash.scan(77, 1000).0.len() <= hash.stored.len()
            );
        }
    }
}
