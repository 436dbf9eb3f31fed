//! `usage`: which prefixes take the quota. It walks a view on the thread of its caller, in constant
//! memory, so the node never waits.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use diskeyval_proto::internal::ViewExt;
use diskeyval_proto::{KeyRange, View};
use serde_json::{Value, json};

use super::text;

/// How many segments are shown.
const SHOWN: usize = 30;

/// A segment ends after one of the first bytes. In a key without any of them, it ends after one of
/// the second.
const SEPARATORS: [&[u8]; 2] = [b"/:", b"-_.|#"];

/// The keys that share a segment.
#[derive(Default, PartialEq, Eq, PartialOrd, Ord)]
struct Segment {
    bytes: usize,
    keys: usize,
    prefix: Reverse<Vec<u8>>,
}

pub(super) fn of(view: &View, prefix: &[u8]) -> Value {
    let (mut largest, mut keys, mut bytes) = (BinaryHeap::new(), 0, 0);
    let mut rank = |segment| {
        largest.push(Reverse(segment));
        if largest.len() > SHOWN {
            largest.pop();
        }
    };
    // For each set of separators, and for keys without any. Within each, the keys of a segment
    // follow each other.
    let mut open = <[Segment; 3]>::default();
    let mut buffer = Vec::new();
    for (key, found) in view.pairs(&KeyRange::prefix(prefix)) {
        let key = key.join(&mut buffer);
        // As in etcd, keys may begin with a separator.
        let start = (prefix.len() + 1).min(key.len());
        let end = |set: usize| {
            Some((
                set,
                start + key[start..].iter().position(|byte| SEPARATORS[set].contains(byte))? + 1,
            ))
        };
        let (set, end) = end(0).or_else(|| end(1)).unwrap_or((2, key.len()));
        if open[set].prefix.0 != key[..end] {
            rank(std::mem::replace(
                &mut open[set],
                Segment { prefix: Reverse(key[..end].to_vec()), ..Segment::default() },
            ));
        }
        let size = view.bytes_of(key, found.value);
        (open[set].keys, open[set].bytes) = (open[set].keys + 1, open[set].bytes + size);
        (keys, bytes) = (keys + 1, bytes + size);
    }
    open.into_iter().for_each(rank);
    let row = |Reverse(one): Reverse<Segment>| {
        (one.keys > 0).then(
            || json!({"prefix": text::name(&one.prefix.0), "keys": one.keys, "bytes": one.bytes}),
        )
    };
    let segments: Value = largest.into_sorted_vec().into_iter().filter_map(row).collect();
    json!({"keys": keys, "bytes": bytes, "segments": segments})
}

#[cfg(test)]
mod tests {
    use diskeyval_proto::Versioned;
    use diskeyval_proto::internal::fixtures::view_of;

    use super::*;

    fn segments(keys: impl IntoIterator<Item = String>, prefix: &str) -> Vec<String> {
        let pairs =
            keys.into_iter().map(|key| (key.into(), Versioned { value: "".into(), revision: 1 }));
        let usage = of(
            &view_of(pairs.collect::<std::collections::BTreeMap<_, _>>(), 1.into()),
            prefix.as_bytes(),
        );
        let rows = usage["segments"].as_array().expect("a list").iter();
        rows.map(|row| format!("{} {}", row["prefix"].as_str().expect("a text"), row["keys"]))
            .collect()
    }

    #[test]
    fn keys_are_grouped_by_their_next_segment() {
        let keys =
            ["", "/etc/a", "/etc/b", "a-1", "a-1/x", "a-2", "a-3", "b:c:1", "b:c:2", "b:d", "b:e"]
                .map(String::from);
        assert_eq!(segments(keys.clone(), ""), ["b: 4", "a- 3", "/etc/ 2", "a-1/ 1", " 1"]);
        assert_eq!(segments(keys, "b:"), ["b:c: 2", "b:d 1", "b:e 1"]);
    }

    #[test]
    fn the_largest_segment_is_found_among_many() {
        let found =
            segments((0..1000).map(|number| format!("{number}/a")).chain(["500/b".into()]), "");
        assert_eq!((found.len(), &found[0][..]), (SHOWN, "500/ 2"));
    }
}
