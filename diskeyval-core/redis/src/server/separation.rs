//! Keeps the blind writes of one key in different batches, since a batch has one update for each
//! key.
//!
//! The writes of different clients may commit in any order, so their batches are sent side by side.
//! Those of one client must keep their order, so their batches form a chain
//! (`transaction/chain.rs`).
//!
//! A link proves that it has applied by the revision of a key that it has written. Without a view,
//! only a write without a condition is known to leave one. If a link has none, the writes run in
//! transactions, which see what each condition does.

use alloc::vec;
use alloc::vec::Vec;
use core::ops::Range;

use diskeyval_proto::internal::{Action, BuildIdHasher, Condition, OpExt};
use diskeyval_proto::{Batch, Expect, Op};
use hashbrown::HashMap;
use xxhash_rust::xxh3::xxh3_64;

use crate::ClientId;
use crate::transaction::PREDECESSOR;

/// What an operation does to its key. Of several that create a key, or of several that delete it,
/// only the first has an effect.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Creates,
    Deletes,
    Changes,
}

impl Kind {
    fn may_share_with(self, earlier: Kind) -> bool {
        self == earlier && self != Kind::Changes
    }
}

/// The hash of the key of an operation, and its kind. Keys with the same hash are only kept apart
/// needlessly.
type Written = (u64, Kind);

fn written(op: &Op) -> Written {
    let kind = match op.action() {
        Action::Set(..) if op.condition() == Some(&Condition::Is(Expect::Absent)) => Kind::Creates,
        Action::Delete => Kind::Deletes,
        _ => Kind::Changes,
    };
    (xxh3_64(op.key()), kind)
}

/// The keys of the requests in one batch.
#[derive(Default)]
struct Keys(HashMap<u64, Kind, BuildIdHasher>);

impl Keys {
    /// Adds a request, unless it may change a key again.
    fn admit(&mut self, request: &[Written]) -> bool {
        let is_free = request
            .iter()
            .all(|(key, kind)| self.0.get(key).is_none_or(|earlier| kind.may_share_with(*earlier)));
        if is_free {
            self.0.extend(request.iter().copied());
        }
        is_free
    }
}

/// Where requests go.
pub(super) struct Separation {
    /// For each request, the number of its batch.
    pub(super) batch_of: Vec<usize>,
    /// For each batch, whether it has the writes of one client that need a chain.
    pub(super) are_chained: Vec<bool>,
}

/// Assigns requests to batches. Each comes with its client and the number of its operations. All
/// requests of a client stay together.
///
/// Returns `None` if no key repeats.
pub(super) fn separate(
    requests: impl Iterator<Item = (ClientId, usize)>,
    ops: &[Op],
) -> Option<Separation> {
    let (all, mut keys): (Vec<Written>, _) = (ops.iter().map(written).collect(), Keys::default());
    keys.0.reserve(all.len());
    if all.iter().all(|(key, kind)| {
        keys.0.insert(*key, *kind).is_none_or(|earlier| kind.may_share_with(earlier))
    }) {
        return None;
    }
    let mut end = 0;
    let located = requests.enumerate().map(|(place, (client, operations))| {
        end += operations;
        (client, place, end - operations..end)
    });
    let mut requests: Vec<(ClientId, usize, Range<usize>)> = located.collect();
    requests.sort_by_key(|(client, ..)| *client);

    let mut separation = Separation { batch_of: vec![0; requests.len()], are_chained: Vec::new() };
    // The batches that clients share, and for each key the last of them that has it.
    let mut shared = Vec::new();
    let mut last = HashMap::<u64, (usize, Kind), BuildIdHasher>::with_capacity_and_hasher(
        all.len(),
        Default::default(),
    );
    for of_client in requests.chunk_by(|one, next| one.0 == next.0) {
        let writes = || of_client.iter().map(|(.., range)| &all[range.clone()]);
        keys.0.clear();
        let batch = if writes().all(|request| keys.admit(request)) {
            let first_free = |(key, kind): &Written| {
                last.get(key).map_or(0, |(layer, earlier)| {
                    layer + usize::from(!kind.may_share_with(*earlier))
                })
            };
            let layer = writes().flatten().map(first_free).max().unwrap_or(0);
            last.extend(writes().flatten().map(|(key, kind)| (*key, (layer, *kind))));
            if layer == shared.len() {
                shared.push(separation.add_batch(false));
            }
            shared[layer]
        } else {
            separation.add_batch(true)
        };
        of_client.iter().for_each(|(_, place, _)| separation.batch_of[*place] = batch);
    }
    Some(separation)
}

impl Separation {
    fn add_batch(&mut self, is_chained: bool) -> usize {
        self.are_chained.push(is_chained);
        self.are_chained.len() - 1
    }
}

/// Returns the first links of a chain, each with the number of its requests. `requests` has the
/// number of operations of each.
///
/// Each link but the first begins with a check, which fails unless the link before has written a
/// key and nobody else since. Returns `None` if a link with a successor may write no key.
pub(super) fn chain(
    requests: impl Iterator<Item = usize>,
    ops: Vec<Op>,
    max_links: usize,
) -> Option<Vec<(Batch, usize)>> {
    let (mut ops, mut keys) = (ops.into_iter(), Keys::default());
    let mut links: Vec<(Vec<Op>, usize)> = vec![(Vec::new(), 0)];
    for operations in requests {
        let mut request: Vec<Op> = ops.by_ref().take(operations).collect();
        let writes: Vec<Written> = request.iter().map(written).collect();
        if !keys.admit(&writes) {
            let Some((last, _)) = links.last().filter(|_| links.len() < max_links) else { break };
            links.push((vec![check_after(last)?], 0));
            keys.0.clear();
            keys.admit(&writes);
        }
        if let Some((ops, requests)) = links.last_mut() {
            ops.append(&mut request);
            *requests += 1;
        }
    }
    let link = |(ops, requests)| (Batch::from(ops).independent(), requests);
    Some(links.into_iter().map(link).collect())
}

/// Returns the check of a key that a link writes without a condition, if there is one.
fn check_after(link: &[Op]) -> Option<Op> {
    let is_unconditional = |op: &&Op| {
        op.condition().is_none() && matches!(op.action(), Action::Set(..) | Action::Add { .. })
    };
    let op = link.iter().rfind(is_unconditional)?;
    Some(Op::check(op.key().clone(), Expect::Revision(PREDECESSOR)))
}
