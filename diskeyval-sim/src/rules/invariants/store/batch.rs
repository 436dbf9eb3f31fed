//! Batches in the model of the store.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use diskeyval_core::{Batch, BatchResult, Expect, Expiry, OpResult, Timestamp, is_lock_key};
use diskeyval_proto::inspect::operation::{
    Effect, LevelThree, Needs, Operation, has_predecessor, level_three, operations,
};

use super::expiry::Expiries;
use super::{Sent, StoreModel, WriteId};

/// A key with its revision and value; `None` if there is no such key.
type State = Option<(u64, Bytes)>;

impl Sent {
    pub(crate) fn batch(batch: &Batch) -> Sent {
        Sent::Batch { batch: batch.clone(), id: WriteId::of_batch(batch) }
    }

    /// Returns `true` if the write of an entry is this one. In a chained transaction, the leader
    /// fills in each revision 0.
    pub(crate) fn is_logged_as(&self, logged: &Sent) -> bool {
        let (Sent::Batch { batch: sent, .. }, Sent::Batch { batch: logged, .. }) = (self, logged)
        else {
            return self == logged;
        };
        let is_same = |(op, logged): (Operation, Operation)| match (&op.needs, &logged.needs) {
            (Needs::Like(Expect::Revision(0)), Needs::Like(Expect::Revision(_)))
                if has_predecessor(sent) =>
            {
                op == Operation { needs: Needs::Like(Expect::Revision(0)), ..logged }
            }
            _ => match (&op.effect, &logged.effect) {
                // The leader gives the addition of `add_expiring` its expiry.
                (&Effect::Add { by, within, expiry: Expiry::Keep }, Effect::Add { .. })
                    if sent.is_independent() =>
                {
                    matches!(logged.effect, Effect::Add { by: added, within: bounds, .. }
                        if (added, bounds) == (by, within))
                        && op.key == logged.key
                }
                _ => op == logged,
            },
        };
        sent.is_independent() == logged.is_independent()
            && operations(sent).zip(operations(logged)).all(is_same)
            && level_three(sent).eq(level_three(logged))
    }
}

/// Returns for each operation the value that it sets, unless by a patch.
fn values(batch: &Batch) -> impl Iterator<Item = Option<Bytes>> {
    operations(batch).zip(level_three(batch)).map(|(op, more)| match op.effect {
        Effect::Set(value, _) | Effect::Append(value, _) if more.patch.is_none() => Some(value),
        _ => None,
    })
}

/// Returns the value that a patch makes, or `None` if the former value is too short.
fn patched(mut former: &[u8], steps: &[(usize, usize, Bytes)]) -> Option<Bytes> {
    let mut value = Vec::new();
    for (skip, keep, inserted) in steps {
        value.extend([former.get(*skip..skip + keep)?, inserted].concat());
        former = &former[skip + keep..];
    }
    Some(value.into())
}

/// Returns whether a batch with these results has set its first value.
pub(super) fn has_set_its_value(sent: &Sent, results: &[OpResult]) -> bool {
    let Sent::Batch { batch, .. } = sent else { return false };
    let first = values(batch).position(|value| value.is_some());
    first.is_some_and(|first| results.get(first) == Some(&OpResult::Set))
}

/// Returns whether a node may give this result. No key has the revision of a batch without effect,
/// so a node names another one where the model has found that.
pub(super) fn fits(results: &[OpResult], told: &BatchResult) -> bool {
    let is_report =
        |result: &OpResult| matches!(result, OpResult::Found { .. } | OpResult::Time(_));
    let has_effect = results.iter().any(|result| result.is_applied() && !is_report(result));
    let never = OpResult::Mismatch { actual: Some(told.revision) };
    let is_same = |(found, told): (&OpResult, &OpResult)| match *found == never && !has_effect {
        true => matches!(told, OpResult::Mismatch { .. }) && *told != never,
        false => found == told,
    };
    results.len() == told.results.len() && results.iter().zip(&told.results).all(is_same)
}

/// The changes of a batch, which take effect together.
#[derive(Default)]
struct Changes {
    /// The client that has sent the batch, if it was one.
    client: Option<u128>,
    /// The keys that would change, in the order of their first changes.
    keys: Vec<Bytes>,
    next: BTreeMap<Bytes, State>,
    /// The keys that were deleted, even if they were set again, or deleted on condition that they
    /// are absent.
    deleted: Vec<Bytes>,
    /// What the deleted ranges have taken of their limits.
    spanned_keys: usize,
    deleted_bytes: usize,
}

impl Changes {
    fn note(&mut self, key: Bytes, state: State) {
        if !self.next.contains_key(&key) {
            self.keys.push(key.clone());
        }
        self.deleted.extend(state.is_none().then(|| key.clone()));
        self.next.insert(key, state);
    }
}

impl StoreModel {
    /// Carries out a batch, of a client if it was one. Returns the result of each operation.
    pub(super) fn execute_batch(&mut self, batch: &Batch, client: Option<u128>) -> Vec<OpResult> {
        let mut results = self.execute_changes(batch, client);
        for (op, result) in operations(batch).zip(&mut results) {
            match op.effect {
                Effect::Get => {
                    *result = OpResult::Found { revision: self.now(&op.key).map(|(at, _)| at) }
                }
                Effect::Now { resets } => {
                    if resets {
                        self.expiries.reset_date();
                    }
                    *result = OpResult::Time(Timestamp::from_millis(self.expiries.date()));
                }
                _ => {}
            }
        }
        results
    }

    fn execute_changes(&mut self, batch: &Batch, client: Option<u128>) -> Vec<OpResult> {
        let mut results = Vec::new();
        let mut changes = Changes { client, ..Changes::default() };
        let mut expiries = self.expiries.clone();
        let mut is_over = false;
        let mut appends = 0;
        for (mut op, more) in operations(batch).zip(level_three(batch)) {
            if let Effect::Append(..) = op.effect {
                op.key = [&op.key, format!("{:016x}{appends:04x}", self.applied).as_bytes()]
                    .concat()
                    .into();
                appends += 1;
            }
            if is_over {
                results.push(OpResult::Skipped);
                continue;
            }
            let is_check = op.effect.is_check();
            let result = self.execute_op(op, more, &mut changes, &mut expiries);
            is_over = !result.is_applied() && (is_check || !batch.is_independent());
            results.push(result);
        }
        if !batch.is_independent() && results.iter().any(|result| !result.is_applied()) {
            let skip =
                |result: OpResult| if result.is_applied() { OpResult::Skipped } else { result };
            return results.into_iter().map(skip).collect();
        }
        self.expiries = expiries;
        self.deleted_at.extend(changes.deleted.into_iter().map(|key| (key, self.applied)));
        for key in changes.keys {
            let after = changes.next.remove(&key).flatten().map(|(_, value)| value);
            if after.is_some() || self.now(&key).is_some() {
                self.change(&key, after);
            }
        }
        results
    }

    /// Returns whether all nodes know that no entry after a revision has deleted a key. No run has
    /// more deletions than they keep.
    fn has_no_deletion_after(&self, key: &Bytes, since: u64) -> bool {
        self.level_three_at.is_some_and(|first| first <= since)
            && self.deleted_at.get(key).is_none_or(|at| *at <= since)
    }

    /// Returns a key as the operations of a batch have left it so far.
    fn state_of(&self, changes: &Changes, key: &Bytes) -> State {
        changes.next.get(key).cloned().unwrap_or_else(|| self.now(key))
    }

    /// Returns those of the chosen keys that exist, in order, with their revisions.
    fn existing(&self, changes: &Changes, is_chosen: impl Fn(&Bytes) -> bool) -> Vec<(Bytes, u64)> {
        let keys: BTreeSet<&Bytes> =
            self.keys.keys().chain(changes.next.keys()).filter(|key| is_chosen(key)).collect();
        keys.into_iter()
            .filter_map(|key| Some((key.clone(), self.state_of(changes, key)?.0)))
            .collect()
    }

    fn execute_op(
        &self,
        op: Operation,
        more: LevelThree,
        changes: &mut Changes,
        expiries: &mut Expiries,
    ) -> OpResult {
        let Operation { key, mut effect, needs } = op;
        let state = self.state_of(changes, &key);
        let expiry = match &effect {
            Effect::Grant(ttl) => return expiries.grant(self.applied, *ttl, changes.client),
            Effect::Renew(lease) => return expiries.renew(*lease, changes.client),
            Effect::Revoke(lease) => {
                let keys = expiries.revoke(*lease, changes.client);
                let found = keys.is_some();
                keys.into_iter().flatten().for_each(|key| changes.note(key, None));
                return OpResult::Deleted { found };
            }
            Effect::CheckNone => {
                let actual = self
                    .existing(changes, |other| other.starts_with(&key))
                    .first()
                    .map(|(_, at)| *at);
                return actual.map_or(OpResult::Matched, |_| OpResult::Mismatch { actual });
            }
            Effect::CheckCount { end, within: (least, most), feed } => {
                let feed = feed.filter(|_| self.has_level_five);
                let is_inside = |other: &Bytes| {
                    key <= *other
                        && end.as_ref().is_none_or(|end| other < end)
                        && feed.is_none_or(|prefix_len| is_entry(other, prefix_len as usize))
                };
                let count = self.existing(changes, is_inside).len() as u64;
                if count < *least || count > *most {
                    return OpResult::OutOfRange { value: count.cast_signed() };
                }
                return OpResult::Matched;
            }
            Effect::Append(_, expiry) => {
                let through_first_digit = &key[..key.len() - 19];
                let later = self.existing(changes, |other| {
                    key <= *other && other.starts_with(through_first_digit)
                });
                let is_in_the_way = |(other, _): &&(Bytes, u64)| {
                    !self.has_level_five || is_entry(other, key.len() - 20)
                };
                if let Some((_, revision)) = later.iter().take(64).find(is_in_the_way) {
                    return OpResult::Mismatch { actual: Some(*revision) };
                }
                *expiry
            }
            Effect::Set(_, expiry) | Effect::Expire(expiry) => *expiry,
            Effect::Get | Effect::Now { .. } => return OpResult::Matched,
            Effect::DeleteRange { end, feed } => {
                let mut deleted = self.existing(changes, |other| {
                    key <= *other && end.as_ref().is_none_or(|end| other < end)
                });
                let too_many =
                    OpResult::OutOfRange { value: deleted.len().try_into().expect("few") };
                if changes.spanned_keys + deleted.len() > 4096 {
                    return too_many;
                }
                changes.spanned_keys += deleted.len();
                deleted.retain(|(other, _)| {
                    feed.is_none_or(|prefix_len| is_entry(other, prefix_len as usize))
                        && !is_lock_key(other)
                });
                let size = |(key, _): &(Bytes, u64)| {
                    key.len() + self.state_of(changes, key).map_or(0, |(_, value)| value.len())
                };
                let bytes = changes.deleted_bytes + deleted.iter().map(size).sum::<usize>();
                if bytes > 64 << 20 {
                    return too_many;
                }
                changes.deleted_bytes = bytes;
                let keys = u32::try_from(deleted.len()).expect("few keys");
                for (key, _) in deleted {
                    expiries.forget(&key);
                    changes.note(key, None);
                }
                return OpResult::DeletedRange { keys };
            }
            Effect::Add { expiry, .. } if !expiries.has(&key) => *expiry,
            Effect::Add { .. } | Effect::Delete | Effect::Check => Expiry::Keep,
        };
        let mismatch = OpResult::Mismatch { actual: state.as_ref().map(|(revision, _)| *revision) };
        if more.absent_since.is_some_and(|since| !self.has_no_deletion_after(&key, since)) {
            return mismatch;
        }
        if let (Some(steps), Effect::Set(value, _)) = (&more.patch, &mut effect) {
            let Some(new) = state.as_ref().and_then(|(_, former)| patched(former, steps)) else {
                return mismatch;
            };
            *value = new;
        }
        let came_and_went =
            effect == Effect::Delete && needs == Needs::Like(Expect::Absent) && state.is_none();
        changes.deleted.extend(came_and_went.then(|| key.clone()));
        let (result, after) = carry_out(self.applied, &state, effect, &needs);
        if let Some(after) = after {
            match &after {
                Some(_) if !expiries.set(&key, expiry, self.applied, changes.client) => {
                    return OpResult::NoSuchLease;
                }
                Some(_) => {}
                None => expiries.forget(&key),
            }
            changes.note(key, after);
        }
        result
    }
}

/// Returns `true` if a key is an entry of a feed whose prefix has this length.
fn is_entry(key: &[u8], prefix_len: usize) -> bool {
    let digits = &key[prefix_len..];
    digits.len() == 20
        && digits.starts_with(b"00")
        && digits.iter().all(|digit| b"0123456789abcdef".contains(digit))
}

/// Returns the result of an operation, and the state of the key if it changes.
fn carry_out(
    revision: u64,
    state: &State,
    effect: Effect,
    needs: &Needs,
) -> (OpResult, Option<State>) {
    let actual = state.as_ref().map(|(revision, _)| *revision);
    let fits = match needs {
        Needs::Nothing => true,
        Needs::Existence => state.is_some(),
        Needs::Like(Expect::Absent) => state.is_none(),
        Needs::Like(Expect::Revision(expected)) => actual == Some(*expected),
        Needs::Like(Expect::Value(expected)) => {
            state.as_ref().is_some_and(|(_, value)| value == expected)
        }
    };
    if !fits {
        return (OpResult::Mismatch { actual }, None);
    }
    match effect {
        Effect::Check
        | Effect::CheckNone
        | Effect::CheckCount { .. }
        | Effect::Grant(_)
        | Effect::Renew(_)
        | Effect::Get
        | Effect::DeleteRange { .. }
        | Effect::Now { .. }
        | Effect::Revoke(_) => (OpResult::Matched, None),
        Effect::Set(value, _) | Effect::Append(value, _) => {
            (OpResult::Set, Some(Some((revision, value))))
        }
        Effect::Expire(_) => {
            let after = state.as_ref().map(|(_, value)| Some((revision, value.clone())));
            (OpResult::Expires { found: after.is_some() }, after)
        }
        Effect::Delete if state.is_none() => (OpResult::Deleted { found: false }, None),
        Effect::Delete => (OpResult::Deleted { found: true }, Some(None)),
        Effect::Add { by, within: (least, most), .. } => {
            let text = state.as_ref().map_or(Ok("0"), |(_, value)| core::str::from_utf8(value));
            let number = text.ok().and_then(|text| Some((text, text.parse::<i64>().ok()?)));
            let Some((_, value)) = number.filter(|(text, value)| value.to_string() == *text) else {
                return (OpResult::NotANumber, None);
            };
            let sum = i128::from(value) + i128::from(by);
            match i64::try_from(sum).ok().filter(|sum| (least..=most).contains(sum)) {
                Some(sum) => (OpResult::Value(sum), Some(Some((revision, sum.to_string().into())))),
                None => (OpResult::OutOfRange { value }, None),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use core::time::Duration;

    use diskeyval_core::{Incarnation, KeyRange, NodeId, Op};
    use diskeyval_proto::inspect::What;
    use diskeyval_proto::inspect::state;
    use proptest::prelude::*;

    use super::super::{Decided, tests::store};
    use super::*;

    fn op() -> impl Strategy<Value = Op> {
        let key = || prop::sample::select(vec!["a", "ab", "b", "n", "a00000000000000070000"]);
        let value = || prop::sample::select(vec!["", "1", "-7", "x"]);
        let expiry = prop_oneof![
            Just(Expiry::Never),
            Just(Expiry::Keep),
            (1..9u64).prop_map(|seconds| Expiry::After(Duration::from_secs(seconds))),
        ];
        let expect = prop_oneof![
            Just(Expect::Absent),
            value().prop_map(Expect::value),
            (3..20u64).prop_map(Expect::Revision),
        ];
        let change = prop_oneof![
            (key(), value()).prop_map(|(key, value)| Op::set(key, value)),
            (key(), value(), expiry.clone())
                .prop_map(|(key, value, expiry)| Op::set(key, value).expires(expiry)),
            (key(), expiry).prop_map(|(key, expiry)| Op::expire(key, expiry)),
            key().prop_map(Op::delete),
            (key(), -9..9i64).prop_map(|(key, by)| Op::add(key, by).within(-20..=20)),
        ];
        let check = (key(), expect.clone()).prop_map(|(key, expect)| Op::check(key, expect));
        prop_oneof![
            8 => change.clone(),
            1 => (change.clone(), expect).prop_map(|(op, expect)| op.only_if(expect)),
            1 => change.prop_map(Op::only_if_exists),
            1 => check,
            1 => key().prop_map(Op::check_none),
            1 => (key(), 0..3u64).prop_map(|(key, least)| {
                Op::check_count(KeyRange::all().before(key), least..=least + 2)
            }),
            2 => (key(), value()).prop_map(|(prefix, value)| Op::append(prefix, value)),
        ]
    }

    proptest! {
        #[test]
        fn the_state_of_a_node_is_that_of_the_model(
            batches in prop::collection::vec(
                (prop::collection::vec(op(), 1..8), any::<bool>()),
                1..12,
            ),
        ) {
            let mut model = store();
            let mut node = state::State::founded(NodeId::new("n1").expect("a good name"));
            prop_assert_eq!(node.open_session(Incarnation(1), 1), Some(2));
            for (seq, (ops, is_independent)) in (1..).zip(batches) {
                let batch = Batch::from(ops);
                let batch = if is_independent { batch.independent() } else { batch };
                // Some contradict themselves, and are refused.
                let Some((result, changes)) = node.batch(2, seq, seq, batch.clone()) else {
                    continue;
                };
                let before = model.changes().len();
                let what =
                    What::Batch { session: 2, seq, floor: seq, time: 0, client: None, batch };
                model.apply(&what);
                let decision = model.decision(result.revision).map(|it| it.outcome.clone());
                let is_right =
                    matches!(decision, Some(Decided::Batch(results)) if fits(&results, &result));
                prop_assert!(is_right);
                prop_assert_eq!(&model.changes()[before..], &changes[..]);
                let view = node.view();
                prop_assert_eq!(view.len(), model.keys_at(result.revision));
                for (key, found) in view.iter() {
                    prop_assert_eq!(model.now(key), Some((found.revision, found.value.clone())));
                    prop_assert_eq!(model.expiries.end_of(key), view.expires_in(key));
                }
            }
        }
    }
}
