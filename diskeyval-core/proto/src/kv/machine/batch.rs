//! Carries out the operations of a batch.

use alloc::collections::BTreeMap;
use alloc::string::ToString;
use alloc::vec::Vec;

use bytes::Bytes;

use super::{Applied, Decision, Machine, copy_pair, decision};
use crate::kv::answers::Verdict;
use crate::kv::expiries::KeyExpiry;
use crate::kv::pairs::PreviousValue;
use crate::kv::view::count_range;
use crate::mutants::{Mutant, is, mutate};
use crate::types::{
    Action, BatchResult, Cause, ClientWrite, Condition, Content, Expect, Expiry, KeyRange,
    LeaseAction, LeaseId, Level, Op, OpResult, Operations, PREFETCH_BATCH, PreviousEnd, SessionId,
    Update, Versioned, WriteResult, compact, counter, millis,
};

/// The size of the longest value that is stored again for each change of its expiry within one
/// batch.
const MAX_REWRITTEN_BYTES: usize = 16 << 10;

/// Returns a copy of a key, with a value that is no part of the batch. A long value is not copied:
/// a batch can name a thousand.
fn copy_unless_long(key: &[u8], value: Bytes) -> (Bytes, Bytes) {
    if value.len() <= 1024 { copy_pair(key, &value) } else { (compact(&[key]), value) }
}

/// What a batch has changed so far, in order.
#[derive(Default)]
pub(super) struct Changes {
    updates: Vec<Update>,
    /// For each update, the expiry that its key had before.
    previous_expiries: Vec<Option<KeyExpiry>>,
    /// Whether any update is a deletion.
    has_deleted: bool,
    /// Keys that were deleted on condition that they are absent. This is how a transaction reports
    /// a key that it has set and then deleted.
    transient: Vec<Bytes>,
    /// Whether a key may have changed more than once.
    has_repeated: bool,
    /// The id (`ClientKey`) of the remote client that has sent the batch. `None` if a node's
    /// program has.
    client: Option<u128>,
    /// The leases that were revoked.
    revoked_leases: Vec<LeaseId>,
    /// The keys that the deleted ranges have spanned, and their bytes.
    pub(super) spanned: (usize, usize),
}

impl Changes {
    /// Adds an update, with the expiry that its key had before.
    pub(super) fn record(&mut self, update: Update, previous_expiry: Option<KeyExpiry>) {
        let has_changed = |previous: &Versioned| previous.revision == update.revision;
        self.has_repeated |= update.previous.as_ref().map_or(self.has_deleted, has_changed);
        self.has_deleted |= update.value.is_none();
        self.updates.push(update);
        self.previous_expiries.push(previous_expiry);
    }

    /// Merges the updates into one for each changed key, in the order of the first changes. A key
    /// that was created and deleted again has none.
    fn into_updates(self) -> Vec<Update> {
        if !self.has_repeated {
            return self.updates;
        }
        let mut updates: Vec<Update> = Vec::with_capacity(self.updates.len());
        let mut positions = BTreeMap::<Bytes, usize>::new();
        for update in self.updates {
            match positions.get(&update.key) {
                // Only the value before the batch stays. The key of the first change shares the
                // memory of its value.
                Some(position) => {
                    let first = &mut updates[*position];
                    *first = Update {
                        previous: first.previous.take(),
                        previous_end: first.previous_end,
                        ..update
                    };
                }
                None => {
                    positions.insert(update.key.clone(), updates.len());
                    updates.push(update);
                }
            }
        }
        updates.retain(|update| update.value.is_some() || update.previous.is_some());
        updates
    }
}

impl Machine {
    /// Applies a batch, unless its session refuses it or has applied it before.
    pub(super) fn write_batch(
        &mut self,
        revision: u64,
        (session, seq): (SessionId, u64),
        verdict: Verdict,
        operations: Operations,
        buffer: &mut PreviousValue,
    ) -> Applied {
        let mut update = None;
        let mut updates = Vec::new();
        let decision =
            decision(verdict, || {
                let result = self.execute_once(revision, operations.client.as_deref(), |machine| {
                    match operations
                        .plain_set(revision, |key| machine.revision_in_the_way(key).is_none())
                    {
                        Some(set) => {
                            (_, update) = machine.execute(revision, set, buffer);
                            WriteResult::OneSet(revision)
                        }
                        None => {
                            let (result, changed) = machine.execute_batch(revision, &operations);
                            updates = changed;
                            result.into()
                        }
                    }
                });
                self.sessions.record(session, seq, result.clone());
                result
            });
        if update.is_some() {
            return Applied::Write { session, seq, decision, update };
        }
        let content = Content::Batch(operations);
        let decision = match decision {
            Decision::First(result) => Decision::First(self.for_sender(&content, result)),
            Decision::Repeated(result) => Decision::Repeated(self.for_sender(&content, result)),
            other => other,
        };
        Applied::Batch { session, seq, decision, updates }
    }

    /// Calls `execute`, unless a client has already sent this batch through another node: then
    /// nothing changes, and the first result is returned. If the session of the client has ended,
    /// the result lists no operations.
    fn execute_once(
        &mut self,
        revision: u64,
        client: Option<&ClientWrite>,
        execute: impl FnOnce(&mut Machine) -> WriteResult,
    ) -> WriteResult {
        let Some(ClientWrite { client, number: Some(number) }) = client else {
            return execute(self);
        };
        let is_open = self.expiries.owner(number.session) == Some(client.0);
        mutate!(is_open, UnknownSessionIsServed => true);
        let verdict = if is_open { self.clients.check_repeat(*number) } else { Verdict::NoSession };
        match verdict {
            Verdict::New => {
                let result = execute(self);
                self.clients.record(*number, result.clone());
                result
            }
            Verdict::Applied(WriteResult::Command(_))
            | Verdict::Stale
            | Verdict::NoSession
            | Verdict::TooFar => BatchResult::new(revision, false, Vec::new()).into(),
            Verdict::Applied(WriteResult::OneSet(_)) if is(Mutant::RetryNamesOwnRevision) => {
                WriteResult::OneSet(revision)
            }
            Verdict::Applied(first) => first,
        }
    }

    /// Carries out a batch. Returns its result, and an update for each key that it has changed.
    fn execute_batch(
        &mut self,
        revision: u64,
        operations: &Operations,
    ) -> (BatchResult, Vec<Update>) {
        let totals_before = (self.map_hash, self.pair_bytes, self.large_pairs, self.lock_bytes);
        let client = operations.client.as_ref().map(|write| write.client.0);
        let mut changes = Changes {
            updates: Vec::with_capacity(operations.len()),
            previous_expiries: Vec::with_capacity(operations.len()),
            client,
            ..Changes::default()
        };
        let mut results = Vec::with_capacity(operations.len());
        let mut skips_rest = false;
        let ops: Vec<Op> = operations.iter_at(revision).collect();
        // Cloning the expiries makes the next changes slower. Nodes write several operations for
        // leases only in batches that are never undone.
        let may_undo = ops.len() > 1 && !operations.independent;
        let has_lease = may_undo && ops.iter().any(|op| matches!(op.action, Action::Lease(_)));
        let expiries_before = has_lease.then(|| self.expiries.clone());
        for ops in ops.chunks(PREFETCH_BATCH) {
            self.map.prefetch(ops.iter().map(|op| &op.key[..]));
            self.expiries.prefetch(ops.iter().map(|op| &op.key[..]));
            for op in ops {
                let result = if skips_rest && !op.action.is_report() {
                    OpResult::Skipped
                } else {
                    self.execute_op(revision, op, &mut changes)
                };
                skips_rest |=
                    !result.is_applied() && (op.action.is_check() || !operations.independent);
                results.push(result);
            }
        }
        let applied = results.iter().all(OpResult::is_applied);
        let has_reports = operations.level >= Level::Five;
        let reports_early = has_reports && !applied && is(Mutant::GetBeforeRollback);
        if reports_early {
            self.fill_in_reports(&ops, &mut results);
        }
        let must_undo = !applied && !operations.independent;
        mutate!(must_undo, BatchHalfDone => false);
        if must_undo {
            self.undo(&changes);
            if let Some(expiries) = expiries_before {
                self.expiries = expiries;
            }
            (self.map_hash, self.pair_bytes, self.large_pairs, self.lock_bytes) = totals_before;
            changes = Changes::default();
            for result in &mut results {
                if result.is_applied()
                    && !matches!(result, OpResult::Found { .. } | OpResult::Time(_))
                {
                    *result = OpResult::Skipped;
                }
            }
        }
        if has_reports && !reports_early {
            self.fill_in_reports(&ops, &mut results);
        }
        if changes.has_deleted || !changes.transient.is_empty() {
            for update in changes.updates.iter().filter(|update| update.value.is_none()) {
                self.deletions.push(revision, &update.key);
            }
            for key in &changes.transient {
                self.deletions.push(revision, key);
            }
        }
        for lease in core::mem::take(&mut changes.revoked_leases) {
            self.clients.end(lease);
        }
        (BatchResult::new(revision, applied, results), changes.into_updates())
    }

    /// Executes one operation, and adds what it changes to `changes`.
    fn execute_op(&mut self, revision: u64, op: &Op, changes: &mut Changes) -> OpResult {
        let Op { key, action, condition, .. } = op;
        let is_plain = condition.is_none()
            && matches!(action, Action::Set(..) | Action::Delete | Action::Append(..));
        let current = if is_plain { None } else { self.map.find(key) };
        let mismatch = || OpResult::Mismatch { actual: current.map(|current| current.revision) };
        if let Some(condition) = condition
            && !condition.fits(current)
        {
            return mismatch();
        }
        if let Some(Condition::AbsentSince(since)) = condition {
            let has_stayed_absent = self.deletions.excludes_on_all_nodes(key, *since);
            mutate!(has_stayed_absent, AbsentSinceIgnoresDeletions => true);
            if !has_stayed_absent {
                return mismatch();
            }
        }
        let (value, expiry, result, cause) = match action {
            // A report gets its result at the end of the batch.
            Action::Check | Action::Get | Action::Now { .. } => return OpResult::Matched,
            Action::DeleteRange { end, feed } => {
                let range = KeyRange::new(key.clone(), end.clone()).of_feed(*feed);
                return self.delete_range(revision, &range, changes);
            }
            Action::CheckNone => {
                let first = self.first_revision_with_prefix(key);
                return first.map_or(OpResult::Matched, |_| OpResult::Mismatch { actual: first });
            }
            Action::CheckCount { end, within: (least, most) } => {
                let range = KeyRange::new(key.clone(), end.clone());
                let count = count_range(&self.map, self.level, &range) as u64;
                if (*least..=*most).contains(&count) {
                    return OpResult::Matched;
                }
                return OpResult::OutOfRange { value: count.cast_signed() };
            }
            Action::Append(value, expiry) => {
                if let Some(revision) = self.revision_in_the_way(key) {
                    return OpResult::Mismatch { actual: Some(revision) };
                }
                (value.clone(), *expiry, OpResult::Set, Cause::Set)
            }
            Action::Lease(action) => return self.execute_lease(revision, *action, changes),
            Action::Delete => {
                let previous_expiry = self.expiries.get(key);
                let update = self.delete(compact(&[key]), revision);
                let found = update.is_some();
                if let Some(Condition::Is(Expect::Absent) | Condition::AbsentSince(_)) = condition {
                    changes.transient.push(key.clone());
                }
                if let Some(update) = update {
                    changes.record(update, previous_expiry);
                }
                return OpResult::Deleted { found };
            }
            Action::Set(value, expiry) => (value.clone(), *expiry, OpResult::Set, Cause::Set),
            Action::Patch(patch, expiry) => {
                match current.and_then(|current| patch.apply(current.value)) {
                    Some(value) => (value.into(), *expiry, OpResult::Set, Cause::Set),
                    None => return mismatch(),
                }
            }
            Action::Expire(expiry) => match current {
                Some(current) => {
                    (current.to_bytes(), *expiry, OpResult::Expires { found: true }, Cause::Expiry)
                }
                None => return OpResult::Expires { found: false },
            },
            Action::Add { by, within, expiry } => {
                let Some(value) = current.map_or(Some(0), |current| counter(current.value)) else {
                    return OpResult::NotANumber;
                };
                let (min, max) = within.unwrap_or((i64::MIN, i64::MAX));
                let sum = value.checked_add(*by).filter(|sum| (min..=max).contains(sum));
                let Some(sum) = sum else { return OpResult::OutOfRange { value } };
                let keeps = !expiry.is_end() || self.expiries.get(key).is_some();
                mutate!(keeps, AdditionProlongs => !expiry.is_end());
                let expiry = if keeps { Expiry::Keep } else { *expiry };
                (sum.to_string().into(), expiry, OpResult::Value(sum), Cause::Added)
            }
        };
        // The pair stays as this batch has written it. Otherwise a few kilobytes of operations
        // would hash gigabytes.
        let is_rewrite = value.len() > MAX_REWRITTEN_BYTES
            && cause == Cause::Expiry
            && current.is_some_and(|current| current.revision == revision);
        let previous_expiry = match self.set_expiry(key, expiry, changes.client) {
            Ok(previous) => previous,
            Err(why) => return why,
        };
        // A copy: the memory of the batch would be held as long as one of its keys.
        let (key, value) = if matches!(action, Action::Set(..) | Action::Append(..)) {
            copy_pair(key, &value)
        } else {
            copy_unless_long(key, value)
        };
        let (new, previous_end) = (Versioned { value, revision }, previous_expiry.into());
        let update = if is_rewrite {
            Update {
                key,
                value: Some(new.value.clone()),
                revision,
                previous: Some(new),
                cause,
                previous_end,
            }
        } else {
            self.put(key, new, cause, previous_end, None)
        };
        changes.record(update, previous_expiry);
        result
    }

    /// Returns `true` if a lease exists, and the sender may use it: a client only its own leases, a
    /// node (`None`) all.
    fn may_use(&self, lease: LeaseId, client: Option<u128>) -> bool {
        self.expiries.owner(lease).is_some_and(|owner| client.is_none_or(|client| client == owner))
    }

    /// Sets when a key expires. Returns the previous expiry, or the result of an operation whose
    /// lease refuses the key.
    fn set_expiry(
        &mut self,
        key: &[u8],
        expiry: Expiry,
        client: Option<u128>,
    ) -> Result<Option<KeyExpiry>, OpResult> {
        let key_expiry = match expiry {
            Expiry::Keep => return Ok(self.expiries.get(key)),
            Expiry::Never => return Ok(self.clear_expiry(key)),
            Expiry::After(ttl) => self.expiries.expiry_after(millis(ttl)),
            Expiry::At(date) => self.expiries.expiry_at(date),
            Expiry::Lease(lease) if !self.may_use(lease, client) => {
                return Err(OpResult::NoSuchLease);
            }
            Expiry::Lease(lease) => {
                let has_room = self.expiries.has_room(lease).ok_or(OpResult::NoSuchLease)?;
                if !has_room && self.expiries.get(key) != Some(KeyExpiry::With(lease)) {
                    return Err(OpResult::LeaseFull);
                }
                KeyExpiry::With(lease)
            }
        };
        Ok(self.expiries_mut().set(key, Some(key_expiry)))
    }

    /// Grants, renews or revokes a lease. The id of a new lease is the revision of its batch.
    fn execute_lease(
        &mut self,
        revision: u64,
        action: LeaseAction,
        changes: &mut Changes,
    ) -> OpResult {
        let owner = changes.client.unwrap_or_default();
        match action {
            LeaseAction::Grant(ttl)
                if self.expiries_mut().grant(LeaseId(revision), millis(ttl), owner) =>
            {
                OpResult::Matched
            }
            LeaseAction::Grant(_) => OpResult::LeaseFull,
            LeaseAction::Renew(lease) if !self.may_use(lease, changes.client) => {
                OpResult::NoSuchLease
            }
            LeaseAction::Revoke(lease) if !self.may_use(lease, changes.client) => {
                OpResult::Deleted { found: false }
            }
            LeaseAction::Renew(lease) if self.expiries_mut().renew(lease) => OpResult::Matched,
            LeaseAction::Renew(_) => OpResult::NoSuchLease,
            LeaseAction::Revoke(lease) => {
                let keys = self.expiries_mut().revoke(lease);
                let found = keys.is_some();
                changes.revoked_leases.push(lease);
                for key in keys.into_iter().flatten() {
                    if let Some(update) = self.delete(key, revision) {
                        changes.record(
                            Update { previous_end: PreviousEnd::WITH_LEASE, ..update },
                            None,
                        );
                    }
                }
                OpResult::Deleted { found }
            }
        }
    }

    /// Restores the previous value and expiry of each changed key.
    fn undo(&mut self, changes: &Changes) {
        for (Update { key, previous, .. }, previous_expiry) in
            changes.updates.iter().zip(&changes.previous_expiries).rev()
        {
            let has_other_expiry = self.expiries.get(key) != *previous_expiry;
            mutate!(has_other_expiry, RollbackKeepsExpiry => false);
            if has_other_expiry {
                self.expiries_mut().set(key, *previous_expiry);
            }
            match previous {
                Some(previous) => {
                    // Otherwise the key would hold the memory of the value that is given up.
                    let (key, value) = copy_unless_long(key, previous.value.clone());
                    self.map.set(&key, &Versioned { value, revision: previous.revision });
                }
                None => _ = self.map.remove(key),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::{bytes, founded, run};
    use super::*;
    use crate::kv::{CLIENT_WINDOW, Decision};
    use crate::types::{Batch, ClientKey, ClientNumber, Command, Kept, Outcome, Patch};

    fn carried_out(
        machine: &mut Machine,
        seq: u64,
        batch: impl Into<Batch>,
    ) -> (BatchResult, Vec<Update>) {
        let operations = batch.into().into_operations().expect("no mistake");
        match run(machine, seq, Content::Batch(operations)) {
            (Decision::First(result), updates) => (result.into_batch().expect("a batch"), updates),
            other => panic!("{other:?}"),
        }
    }

    fn keys(machine: &Machine) -> Vec<(&'static str, &'static str, u64)> {
        let text =
            |bytes: &[u8]| &*alloc::string::String::from_utf8(bytes.to_vec()).expect("text").leak();
        let pairs = machine.map().iter().map(|pair| pair.to_owned());
        pairs.map(|(key, found)| (text(&key), text(&found.value), found.revision)).collect()
    }

    #[test]
    fn a_long_value_is_hashed_once_however_often_a_batch_changes_its_expiry() {
        let after = |ops: Vec<Op>| {
            let mut machine = founded();
            _ = carried_out(&mut machine, 1, Op::set("k", alloc::vec![7; 100_000]));
            let updates = carried_out(&mut machine, 2, ops).1;
            (
                machine.touched(),
                (machine.map_hash(), machine.bytes(), machine.expiries().get(b"k"), updates),
            )
        };
        let expire = |seconds| Op::expire("k", core::time::Duration::from_secs(seconds));
        assert!(after((1..=1000).map(expire).collect()) == after([expire(1000)].into()));
        let failing = [expire(1), expire(2), Op::check("k", Expect::Absent)];
        assert!(after(failing.clone().into()).1 == after(failing[2..].into()).1, "all is undone");
    }

    #[test]
    fn operations_see_those_before_them_and_share_a_revision() {
        let mut machine = founded();
        assert_eq!(machine.level(), Level::One);
        let (result, updates) = carried_out(
            &mut machine,
            1,
            [
                Op::check("a", Expect::Absent),
                Op::set("a", "1"),
                Op::add("a", 4).within(0..=5),
                Op::delete("b"),
                Op::set("gone", "x"),
                Op::delete("gone").only_if(Expect::value("x")),
            ],
        );
        let expected = [
            OpResult::Matched,
            OpResult::Set,
            OpResult::Value(5),
            OpResult::Deleted { found: false },
            OpResult::Set,
            OpResult::Deleted { found: true },
        ];
        assert_eq!(
            (result.revision, result.applied, &result.results[..]),
            (3, true, &expected[..])
        );
        assert_eq!(keys(&machine), [("a", "5", 3)]);
        let (key, value, cause) = (bytes("a"), Some(bytes("5")), Cause::Added);
        let update = Update::new(key, value, 3, None, cause);
        assert_eq!(updates, [update], "one update for each key that is another one now");
        assert_eq!(machine.level(), Level::Two);
    }

    #[test]
    fn a_batch_that_does_not_match_changes_nothing() {
        let mut machine = founded();
        run(&mut machine, 1, Command::Set { key: bytes("a"), value: bytes("1") });
        let before = (machine.map_hash, machine.map().len());
        let (result, updates) = carried_out(
            &mut machine,
            2,
            [
                Op::set("a", "2"),
                Op::delete("a"),
                Op::set("b", "2"),
                Op::set("c", "2").only_if_exists(),
                Op::set("d", "2"),
            ],
        );
        let skipped = OpResult::Skipped;
        assert_eq!(
            result.results,
            [skipped, skipped, skipped, OpResult::Mismatch { actual: None }, skipped]
        );
        assert!(!result.applied && updates.is_empty());
        assert_eq!((machine.map_hash, machine.map().len()), before);
        assert_eq!(keys(&machine), [("a", "1", 3)]);
    }

    #[test]
    fn an_independent_batch_leaves_out_what_does_not_match() {
        let mut machine = founded();
        let ops = [
            Op::set("a", "1").only_if(Expect::Revision(9)),
            Op::set("b", "1"),
            Op::check("b", Expect::Absent),
            Op::set("c", "1"),
        ];
        let (result, updates) = carried_out(&mut machine, 1, Batch::from(ops).independent());
        let missing = OpResult::Mismatch { actual: None };
        let present = OpResult::Mismatch { actual: Some(3) };
        assert_eq!(result.results, [missing, OpResult::Set, present, OpResult::Skipped]);
        assert_eq!((result.applied, updates.len()), (false, 1));
        assert_eq!(keys(&machine), [("b", "1", 3)]);
    }

    #[test]
    fn a_counter_is_a_plain_decimal_number() {
        for (text, number) in [("0", 0), ("-5", -5), ("9223372036854775807", i64::MAX)] {
            assert_eq!(counter(text.as_bytes()), Some(number));
        }
        for text in
            ["", "-", "-0", "00", "007", "+1", " 1", "1 ", "1.0", "x", "9223372036854775808"]
        {
            assert_eq!(counter(text.as_bytes()), None, "{text:?}");
        }
        let mut machine = founded();
        run(&mut machine, 1, Command::Set { key: bytes("text"), value: bytes("x") });
        let max = Op::add("n", i64::MAX);
        assert_eq!(carried_out(&mut machine, 2, max).0.results, [OpResult::Value(i64::MAX)]);
        let more =
            Batch::from([Op::add("n", 1), Op::add("text", 1), Op::add("n", -1).within(0..=9)]);
        let refused = OpResult::OutOfRange { value: i64::MAX };
        assert_eq!(
            carried_out(&mut machine, 3, more.independent()).0.results,
            [refused, OpResult::NotANumber, refused]
        );
    }

    #[test]
    fn a_batch_that_has_no_effect_changes_no_expiry() {
        let mut machine = founded();
        let ttl = core::time::Duration::from_secs(5);
        _ = carried_out(
            &mut machine,
            1,
            [Op::set("a", "1").expires(ttl), Op::set("b", "1").expires(ttl)],
        );
        let before = machine.expiries().hash();
        let ops =
            [Op::set("a", "2"), Op::expire("b", Expiry::Never), Op::check("c", Expect::value("x"))];
        let (result, updates) = carried_out(&mut machine, 2, ops);
        assert!(!result.applied && updates.is_empty());
        assert_eq!(machine.expiries().hash(), before);
        let (result, _) = carried_out(&mut machine, 3, [Op::add("a", 1), Op::set("b", "2")]);
        assert!(result.applied);
        let view = machine.view();
        assert!(view.expires_in(b"a").is_some(), "an addition lets the key expire as before");
        assert_eq!(view.expires_in(b"b"), None);
    }

    #[test]
    fn a_prefix_is_free_if_no_key_begins_with_it() {
        let mut machine = founded();
        let free = |machine: &mut Machine, seq| {
            carried_out(machine, seq, Op::check_none("a/")).0.results[0]
        };
        run(&mut machine, 1, Command::Set { key: bytes("a"), value: bytes("1") });
        assert_eq!(free(&mut machine, 2), OpResult::Matched);
        run(&mut machine, 3, Command::Set { key: bytes("a/b"), value: bytes("1") });
        assert_eq!(free(&mut machine, 4), OpResult::Mismatch { actual: Some(5) });
    }

    #[test]
    fn a_count_sees_the_operations_before_it_and_not_the_end_of_its_range() {
        let mut machine = founded();
        let count = |within| Op::check_count(KeyRange::between("b", "d"), within);
        let ops =
            [Op::set("a", ""), Op::set("b", ""), Op::set("c", ""), Op::set("d", ""), count(2..=2)];
        assert!(carried_out(&mut machine, 1, ops).0.applied);
        for (seq, within) in [(2, 0..=1), (3, 3..=u64::MAX)] {
            let batch = Batch::from([count(within), Op::delete("a")]).independent();
            let results = carried_out(&mut machine, seq, batch).0.results;
            assert_eq!(results, [OpResult::OutOfRange { value: 2 }, OpResult::Skipped]);
        }
        assert!(machine.level() == Level::Four && machine.deletions.are_replicated());
    }

    #[test]
    fn appends_are_named_by_their_commit_and_never_sort_before_a_stored_one() {
        let mut machine = founded();
        let ops = || [Op::append("f/", "a"), Op::set("f/cursor", ""), Op::append("f/", "b")];
        let growth = machine
            .growth(&Content::Batch(Batch::from(ops()).into_operations().expect("no mistake")));
        let (result, _) = carried_out(&mut machine, 1, ops());
        let names = ["f/00000000000000030000", "f/00000000000000030001"];
        assert_eq!(keys(&machine), [(names[0], "a", 3), (names[1], "b", 3), ("f/cursor", "", 3)]);
        assert_eq!((result.appended("f/", 1), growth.pairs), (bytes(names[1]), machine.bytes()));

        _ = carried_out(&mut machine, 2, Op::set("f/00000000000000060000", "imported"));
        let in_the_way = OpResult::Mismatch { actual: Some(4) };
        let results =
            [3, 4, 5].map(|seq| carried_out(&mut machine, seq, Op::append("f/", "c")).0.results[0]);
        assert_eq!(results, [in_the_way, in_the_way, OpResult::Set]);
    }

    /// It never has the revision of a batch without effect.
    #[test]
    fn a_refused_batch_names_a_revision_that_the_key_has() {
        let mut machine = founded();
        run(&mut machine, 1, Command::Set { key: bytes("old"), value: bytes("1") });
        let mut found = |seq, ops: [Op; 2]| carried_out(&mut machine, seq, ops).0.results[1];
        let check = |key: &'static str| Op::check(key, Expect::Absent);
        assert_eq!(
            found(2, [Op::set("old", "2"), check("old")]),
            OpResult::Mismatch { actual: Some(3) }
        );
        assert_eq!(
            found(3, [Op::set("new", "2"), check("new")]),
            OpResult::Mismatch { actual: None }
        );
        assert_eq!(
            found(4, [Op::set("o", "2"), Op::check_none("o")]),
            OpResult::Mismatch { actual: Some(3) }
        );
    }

    /// Otherwise one small value would hold the memory of a whole batch.
    #[test]
    fn kept_data_does_not_hold_the_memory_of_the_batch() {
        let mut machine = founded();
        run(&mut machine, 1, Command::Set { key: bytes("old"), value: bytes("1") });
        let operations = Batch::from([
            Op::set("k", [b'v'; 300].to_vec()),
            Op::set("old", "2"),
            Op::check("k", Expect::Absent),
        ]);
        let operations = operations.independent().into_operations().expect("no mistake");
        let memory = operations.bytes.as_ptr_range();
        run(&mut machine, 2, Content::Batch(operations.clone()));
        run(
            &mut machine,
            3,
            Content::Batch(Operations { independent: false, ..operations.clone() }),
        );
        for (key, found) in machine.map().iter().map(|pair| pair.to_owned()) {
            assert!(!memory.contains(&key.as_ptr()) && !memory.contains(&found.value.as_ptr()));
        }
    }

    #[test]
    fn a_repeated_batch_returns_the_first_result_and_changes_nothing() {
        let mut machine = founded();
        let operations = || Batch::from(Op::add("n", 1)).into_operations().expect("no mistake");
        let (first, _) = run(&mut machine, 1, Content::Batch(operations()));
        let Decision::First(result) = first else { panic!("{first:?}") };
        let repeated = run(&mut machine, 1, Content::Batch(operations()));
        assert_eq!(repeated, (Decision::Repeated(result), Vec::new()));
        assert_eq!(keys(&machine), [("n", "1", 3)]);
        let (set, _) = run(&mut machine, 2, Command::Set { key: bytes("k"), value: bytes("v") });
        assert_eq!(set, Decision::First(WriteResult::Command(Outcome::Set { revision: 5 })));
    }

    #[test]
    fn a_patch_changes_a_value_that_is_long_enough() {
        let mut machine = founded();
        let patch = Patch::new(b"abc+", &[Kept { from: 0, to: 0, len: 3 }]);
        let append = || Op::new("k", Action::Patch(patch.clone(), Expiry::Keep));
        assert_eq!(
            carried_out(&mut machine, 1, append()).0.results,
            [OpResult::Mismatch { actual: None }]
        );
        _ = carried_out(&mut machine, 2, Op::set("k", "ab"));
        assert_eq!(
            carried_out(&mut machine, 3, append()).0.results,
            [OpResult::Mismatch { actual: Some(4) }]
        );
        _ = carried_out(&mut machine, 4, [Op::set("k", "abc"), append()]);
        assert_eq!(
            (keys(&machine), machine.level()),
            (alloc::vec![("k", "abc+", 6)], Level::Three)
        );
    }

    #[test]
    fn a_key_that_came_and_went_has_not_been_absent() {
        let mut machine = founded();
        let mut seq = 0;
        let mut run = |batch: Batch| {
            seq += 1;
            carried_out(&mut machine, seq, batch).0
        };
        let absent =
            |since| Batch::from(Op::read_back("k").with_condition(Condition::AbsentSince(since)));
        assert!(!run(absent(2)).applied, "not all nodes know the deletions before level 3");
        let changes: [Batch; 2] = [
            [Op::set("k", "v"), Op::delete("k")].into(),
            Op::delete("k").only_if(Expect::Absent).into(),
        ];
        for change in changes {
            let before = run([Op::delete("k"), Op::set("other", "v"), Op::delete("other")].into())
                .revision
                - 1;
            assert!(run(absent(before)).applied);
            let changed = run(change).revision;
            assert_eq!([before, changed].map(|since| run(absent(since)).applied), [false, true]);
        }
    }

    const KEY: ClientKey = ClientKey(7);

    /// Applies a batch of a client, which a node has sent as a write of its own.
    fn of_client(
        machine: &mut Machine,
        seq: u64,
        client: ClientKey,
        number: Option<(u64, u64, u64)>,
        batch: impl Into<Batch>,
    ) -> (BatchResult, usize) {
        let number = number.map(|(session, seq, floor)| ClientNumber {
            session: LeaseId(session),
            seq,
            floor,
        });
        let operations = batch.into().into_operations().expect("no mistake");
        let operations =
            Operations { client: Some(ClientWrite { client, number }.into()), ..operations };
        match run(machine, seq, Content::Batch(operations)) {
            (Decision::First(result), updates) => {
                (result.into_batch().expect("a batch"), updates.len())
            }
            other => panic!("{other:?}"),
        }
    }

    fn grant(seconds: u64) -> Op {
        Op::lease(LeaseAction::Grant(core::time::Duration::from_secs(seconds)))
    }

    #[test]
    fn a_write_of_a_client_is_applied_once_whatever_nodes_have_sent_it() {
        let mut machine = founded();
        let session = of_client(&mut machine, 1, KEY, None, grant(60)).0.revision;
        let mut add = |seq, number, floor| {
            let (result, updates) =
                of_client(&mut machine, seq, KEY, Some((session, number, floor)), Op::add("n", 1));
            (result.results, updates)
        };
        assert_eq!(add(2, 1, 1), (alloc::vec![OpResult::Value(1)], 1));
        assert_eq!(add(3, 2, 1), (alloc::vec![OpResult::Value(2)], 1));
        assert_eq!(add(4, 1, 1), (alloc::vec![OpResult::Value(1)], 0), "the first result again");
        assert_eq!(add(5, 3, 3), (alloc::vec![OpResult::Value(3)], 1));
        assert_eq!(add(6, 2, 1), (Vec::new(), 0), "the client has declared it as ended");
        assert_eq!(add(7, 3 + CLIENT_WINDOW, 3), (Vec::new(), 0), "too far ahead");
    }

    #[test]
    fn a_client_uses_only_its_own_sessions_and_leases() {
        let mut machine = founded();
        let session = of_client(&mut machine, 1, KEY, None, grant(60)).0.revision;
        let lease =
            LeaseId(of_client(&mut machine, 2, KEY, Some((session, 1, 1)), grant(9)).0.revision);
        let other = ClientKey(8);
        let stolen = of_client(&mut machine, 3, other, Some((session, 2, 1)), Op::set("a", "1"));
        assert_eq!((stolen.0.results, stolen.1), (Vec::new(), 0));
        let ops = [
            Op::lease(LeaseAction::Renew(lease)),
            Op::lease(LeaseAction::Revoke(lease)),
            Op::set("a", "1").expires(lease),
        ];
        let refused =
            [OpResult::NoSuchLease, OpResult::Deleted { found: false }, OpResult::NoSuchLease];
        let batch = Batch::from(ops.clone()).independent();
        assert_eq!(of_client(&mut machine, 4, other, None, batch).0.results, refused);
        let allowed = [OpResult::Matched, OpResult::Set, OpResult::Deleted { found: true }];
        let [renew, revoke, set] = ops;
        assert_eq!(of_client(&mut machine, 5, KEY, None, [renew, set, revoke]).0.results, allowed);
    }

    #[test]
    fn the_writes_of_a_client_are_forgotten_with_its_session_and_no_earlier() {
        let mut machine = founded();
        let without = machine.clients().hash();
        let session = of_client(&mut machine, 1, KEY, None, grant(60)).0.revision;
        let number = |seq| Some((session, seq, 1));
        _ = of_client(&mut machine, 2, KEY, number(1), Op::add("n", 1));
        let revoke = || Op::lease(LeaseAction::Revoke(LeaseId(session)));
        // It ends the session, and then fails, so the session goes on.
        let failing = [revoke(), Op::check("n", Expect::Absent)];
        assert!(!of_client(&mut machine, 3, KEY, None, failing).0.applied);
        assert_eq!(
            of_client(&mut machine, 4, KEY, number(1), Op::add("n", 1)).1,
            0,
            "a repetition"
        );
        _ = of_client(&mut machine, 5, KEY, None, revoke());
        assert_eq!(machine.clients().hash(), without);
        assert_eq!(of_client(&mut machine, 6, KEY, number(2), Op::add("n", 1)).0.results, []);
        assert_eq!(machine.clients().hash(), without);
    }
}
