//! Batches: several operations in one log entry.
//!
//! A batch is encoded when it is created, and stays bytes until it is applied. So it takes no more
//! memory than its bytes in the log and on the way there, however many operations it has.

mod append;
mod client;
mod encoding;
mod patch;
mod placeholder;
mod result;

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;
use core::ops::RangeInclusive;
use core::time::Duration;

use bytes::Bytes;

use super::{Expect, Expiry, Found, IntoBytes, KeyRange, LeaseId, Level, is_in_queue};
pub(crate) use append::is_appended;
pub use append::{appended_from, appended_key, prefix_of_appended};
pub(crate) use client::{ClientKey, ClientNumber, ClientWrite};
pub(crate) use encoding::Operations;
pub use patch::{Kept, Patch};
pub use placeholder::ChainLink;
pub(crate) use placeholder::Placeholder;
pub use result::{BatchResult, OpResult};
pub(crate) use result::{WriteResult, pack_value};

/// The largest number of operations in a batch.
pub const MAX_OPERATIONS: usize = 1024;

const REVERSED_RANGE: &str = "has a range that ends before it starts: exchange its bounds";
const EMPTY_BOUNDS: &str = "has bounds that no number fits";

/// Several operations that are applied together, in order, as one log entry. Each one sees the
/// changes of those before it.
///
/// A batch is all or nothing: if one operation does not match, nothing is changed. An
/// [independent](Batch::independent) one leaves out the operations that do not match.
///
/// ```
/// # use diskeyval_proto as diskeyval_core;
/// use diskeyval_core::{Batch, Expect, Op};
///
/// let transfer = Batch::from([
///     Op::check("locked", Expect::Absent),
///     Op::add("account/1", -50).within(0..=i64::MAX),
///     Op::add("account/2", 50),
/// ]);
/// assert_eq!(transfer.len(), 3);
/// ```
#[doc(alias = "transaction")]
#[doc(alias = "txn")]
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Batch {
    operations: Operations,
    /// What is wrong with the batch, whatever the store contains.
    mistake: Option<String>,
}

/// One operation of a [`Batch`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Op {
    pub(crate) key: Bytes,
    pub(crate) action: Action,
    pub(crate) condition: Option<Condition>,
    mistake: Option<&'static str>,
    /// Why the operation takes no expiry, although its action would.
    why_lasting: Option<&'static str>,
}

/// What an operation does to its key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// Only the condition counts.
    Check,
    /// Checks that no key begins with this one.
    CheckNone,
    /// Sets the value.
    Set(Bytes, Expiry),
    /// Deletes the key.
    Delete,
    /// Changes when the key expires.
    Expire(Expiry),
    /// Adds a number to a counter. The sum must lie within these bounds, which are included.
    Add {
        /// The number to add.
        by: i64,
        /// The bounds of the sum.
        within: Option<(i64, i64)>,
        /// The expiry that the key gets if it has none.
        expiry: Expiry,
    },
    /// Concerns a lease, and no key.
    Lease(LeaseAction),
    /// Changes parts of the value. It does not match if the key is absent, or if its value is too
    /// short for the patch.
    Patch(Patch, Expiry),
    /// Checks the number of keys in the range that starts with this one.
    CheckCount {
        /// The first key after the range, if it has an upper bound.
        end: Option<Bytes>,
        /// The bounds of the number, which are included.
        within: (u64, u64),
    },
    /// Sets a new key, whose last digits are filled in when the batch is applied
    /// (`batch/append.rs`).
    Append(Bytes, Expiry),
    /// Reports the key as the batch leaves it.
    Get,
    /// Deletes the keys of the range that starts with this one, but for those of locks.
    DeleteRange {
        /// The first key after the range, if it has an upper bound.
        end: Option<Bytes>,
        /// The length of the prefix, if only the entries of a feed are deleted.
        feed: Option<u32>,
    },
    /// Reports the time of the cluster, and concerns no key.
    Now {
        /// Forgets the dates that were reported before, so that the time may go back.
        resets: bool,
    },
}

/// What an operation does to a lease. Nodes send these for their programs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LeaseAction {
    /// Grants a lease whose id is the revision of the batch.
    Grant(Duration),
    /// Lets it live as long again as it was granted for.
    Renew(LeaseId),
    /// Ends it, and deletes its keys.
    Revoke(LeaseId),
}

impl Action {
    /// Returns `true` if an operation that does not match ends even an independent batch.
    pub(crate) fn is_check(&self) -> bool {
        matches!(self, Action::Check | Action::CheckNone | Action::CheckCount { .. })
    }

    /// Returns `true` for the operations that are carried out even if the batch has no effect.
    pub(crate) fn is_report(&self) -> bool {
        matches!(self, Action::Get | Action::Now { .. })
    }

    /// Returns the expiry that the operation names.
    pub(crate) fn expiry(&self) -> Option<Expiry> {
        match self {
            Action::Set(_, expiry)
            | Action::Patch(_, expiry)
            | Action::Append(_, expiry)
            | Action::Expire(expiry)
            | Action::Add { expiry, .. } => Some(*expiry),
            Action::Check
            | Action::CheckNone
            | Action::CheckCount { .. }
            | Action::Delete
            | Action::DeleteRange { .. }
            | Action::Lease(_)
            | Action::Get
            | Action::Now { .. } => None,
        }
    }
}

/// What a key has to be like.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Condition {
    /// The key is as expected.
    Is(Expect),
    /// The key exists.
    Exists,
    /// The key is absent, and no entry after this revision has deleted it. It also fails if the
    /// state no longer knows that.
    AbsentSince(u64),
}

impl Condition {
    /// Returns whether a key is like this now. Whether it was deleted is not checked.
    pub(crate) fn fits(&self, current: Option<Found<'_>>) -> bool {
        match (self, current) {
            (Condition::Exists, current) => current.is_some(),
            (Condition::AbsentSince(_), current) => current.is_none(),
            (Condition::Is(expect), current) => expect.fits(current),
        }
    }
}

impl Op {
    /// Creates an operation without checking it. The store takes any time to live.
    pub(crate) fn new(key: impl IntoBytes, action: Action) -> Op {
        Op { key: key.into_bytes(), action, condition: None, mistake: None, why_lasting: None }
    }

    /// Checks that a key is as expected, and changes nothing. If it is not, the rest of the batch
    /// is not carried out.
    pub fn check(key: impl IntoBytes, expect: Expect) -> Op {
        Op { condition: Some(Condition::Is(expect)), ..Op::new(key, Action::Check) }
    }

    /// Checks that there is no key with this prefix, and changes nothing. Otherwise the rest of the
    /// batch is not carried out.
    pub fn check_none(prefix: impl IntoBytes) -> Op {
        Op::new(prefix, Action::CheckNone)
    }

    /// Checks that the number of keys in a range lies within bounds, and changes nothing. Otherwise
    /// the rest of the batch is not carried out, and the result is [`OpResult::OutOfRange`] with
    /// the number. The cost does not depend on the size of the range.
    ///
    /// ```
    /// # use diskeyval_proto as diskeyval_core;
    /// use diskeyval_core::{Batch, KeyRange, Op};
    ///
    /// let has_room = Op::check_count(KeyRange::prefix("seats/"), 0..=9);
    /// let at_most_ten = Batch::from([has_room, Op::set("seats/ann", "")]);
    /// ```
    pub fn check_count(range: impl Into<KeyRange>, within: RangeInclusive<u64>) -> Op {
        let range = range.into();
        let mistake = if range.is_reversed() {
            Some(REVERSED_RANGE)
        } else if within.is_empty() {
            Some(EMPTY_BOUNDS)
        } else {
            None
        };
        let range = range.marked();
        let action = Action::CheckCount { end: range.end().cloned(), within: within.into_inner() };
        Op { mistake, ..Op::new(range.start().clone(), action) }
    }

    /// Sets a new key whose name is the prefix and 20 hexadecimal digits: 16 for the revision of
    /// the batch, and 4 that number its appends. So the keys of a prefix sort in the order of their
    /// commits. [`BatchResult::appended`] returns the name, and [`KeyRange::feed`] the range of all
    /// such names.
    ///
    /// It does not match if an entry of the feed would sort at or above the new one, as after an
    /// import into a new cluster.
    #[doc(alias = "versionstamp")]
    #[doc(alias = "sequential")]
    pub fn append(prefix: impl IntoBytes, value: impl IntoBytes) -> Op {
        Op::new(
            appended_key(&prefix.into_bytes(), 0, 0),
            Action::Append(value.into_bytes(), Expiry::Never),
        )
    }

    /// Sets a key to a value. It never expires, unless [`expires`](Op::expires) says so.
    #[doc(alias = "put")]
    pub fn set(key: impl IntoBytes, value: impl IntoBytes) -> Op {
        Op::new(key, Action::Set(value.into_bytes(), Expiry::Never))
    }

    /// Changes when a key expires, and not its value. It matches even if there is no such key.
    #[doc(alias = "persist")]
    pub fn expire(key: impl IntoBytes, expiry: impl Into<Expiry>) -> Op {
        let expiry = expiry.into();
        let op = Op::new(key, Action::Expire(expiry));
        match expiry {
            Expiry::Keep => {
                Op { mistake: Some("expires a key as before, which changes nothing"), ..op }
            }
            _ => op.with_expiry(expiry),
        }
    }

    /// Asks for the value that the operation before it leaves. In the log, it is a check without a
    /// condition.
    pub(crate) fn read_back(key: impl IntoBytes) -> Op {
        Op::new(key, Action::Check)
    }

    pub(crate) fn lease(action: LeaseAction) -> Op {
        Op::new(Bytes::new(), Action::Lease(action))
    }

    /// Returns the level of a log entry with this operation.
    fn level(&self) -> Level {
        match (&self.action, &self.condition) {
            (Action::Get | Action::DeleteRange { .. } | Action::Now { .. }, _) => Level::Five,
            (Action::Add { expiry, .. }, _) if expiry.is_end() => Level::Five,
            _ if self.needs_date() => Level::Five,
            (Action::CheckCount { .. } | Action::Append(..), _) => Level::Four,
            (Action::Patch(..), _) | (_, Some(Condition::AbsentSince(_))) => Level::Three,
            _ => Level::Two,
        }
    }

    /// Returns `true` if the state must know the date to carry out the operation.
    pub(crate) fn needs_date(&self) -> bool {
        matches!(self.action, Action::Now { .. })
            || matches!(self.action.expiry(), Some(Expiry::At(_)))
    }

    /// Returns the lease that the operation names.
    pub(crate) fn named_lease(&self) -> Option<LeaseId> {
        match (&self.action, self.action.expiry()) {
            (Action::Lease(LeaseAction::Renew(lease) | LeaseAction::Revoke(lease)), _) => {
                Some(*lease)
            }
            (_, Some(Expiry::Lease(lease))) => Some(lease),
            _ => None,
        }
    }

    /// Returns the range that the operation counts or deletes.
    pub(crate) fn range(&self) -> Option<KeyRange> {
        let (end, feed) = match &self.action {
            Action::CheckCount { end, .. } => (end, None),
            Action::DeleteRange { end, feed } => (end, *feed),
            _ => return None,
        };
        Some(KeyRange::new(self.key.clone(), end.clone()).of_feed(feed))
    }

    /// Reads a key as the batch leaves it, also if the batch has no effect.
    /// [`BatchResult::got`] returns the value. No later operation may change the key.
    ///
    /// ```
    /// # use diskeyval_proto as diskeyval_core;
    /// use diskeyval_core::{Batch, Expect, Op};
    ///
    /// // A repeated request gets the answer of the first one.
    /// let answer = Op::set("answers/7", "paid").only_if(Expect::Absent);
    /// let once = Batch::from([answer, Op::add("payments", 1), Op::get("answers/7")]);
    /// ```
    pub fn get(key: impl IntoBytes) -> Op {
        Op::new(key, Action::Get)
    }

    /// Reads the time of the cluster, also if the batch has no effect. The result is
    /// [`OpResult::Time`].
    pub fn now() -> Op {
        Op::new(Bytes::new(), Action::Now { resets: false })
    }

    /// Deletes all keys of a range, but for those of locks.
    ///
    /// The ranges of one batch may span 4096 keys with 64 MiB. Beyond that, the operation deletes
    /// nothing, and its result is [`OpResult::OutOfRange`]. `Store::delete_range` has no limit.
    pub fn delete_range(range: impl Into<KeyRange>) -> Op {
        let range = range.into();
        let action =
            Action::DeleteRange { end: range.end().cloned(), feed: range.feed_prefix_len() };
        let mistake = range.is_reversed().then_some(REVERSED_RANGE);
        Op { mistake, ..Op::new(range.start().clone(), action) }
    }

    /// Deletes a key. It matches even if there is no such key.
    pub fn delete(key: impl IntoBytes) -> Op {
        Op::new(key, Action::Delete)
    }

    /// Adds a number to a counter. A counter is a value that is a decimal number between `i64::MIN`
    /// and `i64::MAX`, such as `-5` or `0`; a key that does not exist counts as 0.
    #[doc(alias = "increment")]
    pub fn add(key: impl IntoBytes, by: i64) -> Op {
        Op::new(key, Action::Add { by, within: None, expiry: Expiry::Keep })
    }

    /// Lets the key of a [`set`](Op::set) or an [`append`](Op::append) expire. The counter of an
    /// [`add`](Op::add) gets the expiry only if it has none, so later additions do not prolong it.
    ///
    /// ```
    /// # use diskeyval_proto as diskeyval_core;
    /// use core::time::Duration;
    /// use diskeyval_core::Op;
    ///
    /// let session = Op::set("session/7", "ann").expires(Duration::from_secs(1800));
    /// ```
    #[must_use]
    #[doc(alias = "ttl")]
    pub fn expires(self, expiry: impl Into<Expiry>) -> Op {
        match (&self.action, expiry.into()) {
            (_, expiry) if self.why_lasting.is_some() && expiry.is_end() => {
                Op { mistake: self.why_lasting, ..self }
            }
            (Action::Add { .. }, Expiry::Never) => self.with_expiry(Expiry::Keep),
            (Action::Set(..) | Action::Append(..) | Action::Add { .. }, expiry) => {
                self.with_expiry(expiry)
            }
            _ => {
                let mistake = "has an expiry, and only `set`, `append` and `add` take one";
                Op { mistake: Some(mistake), ..self }
            }
        }
    }

    /// Makes an expiry a mistake, with this text.
    pub(crate) fn lasting(self, why: &'static str) -> Op {
        Op { why_lasting: Some(why), ..self }
    }

    fn with_expiry(mut self, expiry: Expiry) -> Op {
        match expiry.checked() {
            Ok(checked) => match &mut self.action {
                Action::Set(_, expiry)
                | Action::Append(_, expiry)
                | Action::Expire(expiry)
                | Action::Add { expiry, .. } => *expiry = checked,
                _ => {}
            },
            Err(mistake) => self.mistake = Some(mistake),
        }
        self
    }

    /// Carries out the operation only if its key is as expected.
    #[must_use]
    pub fn only_if(self, expect: Expect) -> Op {
        self.with_condition(Condition::Is(expect))
    }

    /// Carries out the operation only if its key exists.
    #[must_use]
    pub fn only_if_exists(self) -> Op {
        self.with_condition(Condition::Exists)
    }

    pub(crate) fn with_condition(mut self, condition: Condition) -> Op {
        if self.condition.replace(condition).is_some() {
            self.mistake = Some("has two conditions: add a `check` for the other one");
        }
        let has_no_single_key = self.range().is_some() || matches!(self.action, Action::Append(..));
        if has_no_single_key || self.action.is_report() {
            self.mistake = Some(
                "has a condition, which `append`, `get`, `now` and operations on ranges do not \
                 take: add a `check`",
            );
        }
        self
    }

    /// Carries out an [`add`](Op::add) only if the sum lies within these bounds.
    #[must_use]
    pub fn within(mut self, bounds: RangeInclusive<i64>) -> Op {
        match &mut self.action {
            Action::Add { .. } if bounds.is_empty() => self.mistake = Some(EMPTY_BOUNDS),
            Action::Add { within, .. } => *within = Some((*bounds.start(), *bounds.end())),
            _ => self.mistake = Some("has bounds, and only `add` takes them"),
        }
        self
    }
}

impl From<Vec<Op>> for Batch {
    fn from(ops: Vec<Op>) -> Batch {
        Batch::of(&ops)
    }
}

impl Batch {
    fn of(ops: &[Op]) -> Batch {
        let count = u32::try_from(ops.len()).unwrap_or(u32::MAX);
        Batch {
            operations: Operations {
                independent: false,
                count,
                level: ops.iter().map(Op::level).fold(Level::Two, Level::max),
                names_queue: ops.iter().any(|op| is_in_queue(&op.key)),
                time: 0,
                client: None,
                bytes: encoding::encode(ops),
            },
            mistake: mistake(ops),
        }
    }
}

impl<const N: usize> From<[Op; N]> for Batch {
    fn from(ops: [Op; N]) -> Batch {
        Batch::of(&ops)
    }
}

impl FromIterator<Op> for Batch {
    fn from_iter<I: IntoIterator<Item = Op>>(ops: I) -> Batch {
        Vec::from_iter(ops).into()
    }
}

impl From<Op> for Batch {
    fn from(op: Op) -> Batch {
        [op].into()
    }
}

/// A batch that was read from a log, as its writer had sent it.
#[cfg(any(test, feature = "inspect"))]
impl From<Operations> for Batch {
    fn from(operations: Operations) -> Batch {
        Batch { operations: Operations { time: 0, client: None, ..operations }, mistake: None }
    }
}

/// Returns what is wrong with these operations, whatever the store contains.
fn mistake(ops: &[Op]) -> Option<String> {
    if ops.is_empty() {
        return Some("the batch has no operation".into());
    }
    if ops.len() > MAX_OPERATIONS {
        return Some(format!(
            "the batch has {} operations, and the limit is {MAX_OPERATIONS}: split it",
            ops.len()
        ));
    }
    // The checks of each key since its last change. They concern the same state of it.
    let mut checks: BTreeMap<&Bytes, &Expect> = BTreeMap::new();
    let mut read: BTreeSet<&Bytes> = BTreeSet::new();
    for (place, op) in ops.iter().enumerate() {
        let nth = place + 1;
        if let Some(mistake) = op.mistake {
            // Calls such as `set_with` send one operation, and their callers know of no batch.
            if ops.len() == 1 {
                return Some(format!("the write {mistake}"));
            }
            return Some(format!("operation {nth} {mistake}"));
        }
        if !read.is_empty() && changes_any(op, &read) {
            return Some(format!(
                "operation {nth} changes a key that an earlier `get` reads, which returns what the \
                 batch leaves: put the `get` last"
            ));
        }
        match (&op.action, &op.condition) {
            (Action::Get, _) => _ = read.insert(&op.key),
            (Action::DeleteRange { .. }, _) => checks.clear(),
            (Action::Check, Some(Condition::Is(expect))) => {
                if checks.insert(&op.key, expect).is_some_and(|other| other.excludes(expect)) {
                    return Some(format!(
                        "operation {nth} contradicts an earlier check of the same key"
                    ));
                }
            }
            _ => _ = checks.remove(&op.key),
        }
    }
    None
}

/// Returns `true` if an operation changes one of these keys by its name.
fn changes_any(op: &Op, keys: &BTreeSet<&Bytes>) -> bool {
    match (&op.action, op.range()) {
        (Action::Lease(_) | Action::Append(..), _) => false,
        (action, _) if action.is_check() || action.is_report() => false,
        (_, Some(range)) => keys.iter().any(|key| range.contains(key)),
        (_, None) => keys.contains(&op.key),
    }
}

impl Batch {
    /// Carries out each operation on its own: those that do not match are left out, and the others
    /// take effect. A [`check`](Op::check) that does not match still ends the batch there.
    #[must_use]
    pub fn independent(mut self) -> Batch {
        self.operations.independent = true;
        self
    }

    /// Returns the number of operations.
    pub fn len(&self) -> usize {
        self.operations.len()
    }

    /// Returns the size of all keys and values in bytes, with a few bytes for each operation.
    pub fn size(&self) -> usize {
        self.operations.bytes.len()
    }

    /// Returns `true` if there is no operation.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    #[cfg(any(test, feature = "inspect"))]
    pub(crate) fn level(&self) -> Level {
        self.operations.level
    }

    pub(crate) fn first_key(&self) -> &[u8] {
        self.operations.first_key()
    }

    /// Returns the encoded operations, or else what is wrong with them.
    pub(crate) fn into_operations(self) -> Result<Operations, String> {
        self.mistake.map_or(Ok(self.operations), Err)
    }

    /// Returns the operations, in order.
    pub(crate) fn operations(&self) -> impl Iterator<Item = Op> + use<> {
        self.operations.iter()
    }

    /// Returns whether each operation is carried out on its own.
    pub fn is_independent(&self) -> bool {
        self.operations.independent
    }
}

/// A batch as a recording has it: whether it is independent, the number and bytes of its
/// operations, and its mistake.
#[cfg(any(test, feature = "record"))]
pub(crate) type BatchParts = (bool, u32, Bytes, Option<String>);

#[cfg(any(test, feature = "record"))]
impl Batch {
    pub(crate) fn parts(&self) -> (bool, u32, &Bytes, &Option<String>) {
        (self.operations.independent, self.operations.count, &self.operations.bytes, &self.mistake)
    }

    pub(crate) fn from_parts((independent, count, bytes, mistake): BatchParts) -> Batch {
        let mut operations = Operations {
            independent,
            count,
            level: Level::Two,
            names_queue: false,
            time: 0,
            client: None,
            bytes,
        };
        operations.level = operations.iter().map(|op| op.level()).fold(Level::Two, Level::max);
        operations.names_queue = operations.iter().any(|op| is_in_queue(&op.key));
        Batch { operations, mistake }
    }
}

/// Says how large the batch is, not what is in it.
impl fmt::Debug for Batch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (len, bytes) = (self.len(), self.operations.bytes.len());
        f.debug_struct("Batch").field("len", &len).field("bytes", &bytes).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn refused(ops: impl Into<Batch>, why: &str) {
        let mistake = ops.into().into_operations().expect_err("it is a mistake");
        assert!(mistake.contains(why), "{mistake}");
    }

    #[test]
    fn mistakes_are_found_before_anything_is_sent() {
        refused([], "no operation");
        refused(
            alloc::vec![Op::delete("k"); MAX_OPERATIONS + 1],
            "1025 operations, and the limit is 1024",
        );
        refused(
            [Op::delete("k"), Op::set("k", "v").within(0..=1)],
            "operation 2 has bounds, and only `add`",
        );
        refused(
            Op::add("k", 1).within(core::ops::RangeInclusive::new(2, 1)),
            "bounds that no number fits",
        );
        refused(Op::set("k", "v").only_if(Expect::Absent).only_if_exists(), "two conditions");
        refused(Op::check("k", Expect::Absent).only_if_exists(), "two conditions");
        refused(
            Op::set("k", "v").expires(Duration::ZERO),
            "the write has a time to live that is not between",
        );
        refused(Op::check_count(KeyRange::between("b", "a"), 0..=1), "ends before it starts");
        refused(
            Op::check_count(KeyRange::all(), RangeInclusive::new(2, 1)),
            "bounds that no number fits",
        );
        refused(Op::check_count(KeyRange::all(), 0..=1).only_if_exists(), "do not take");
        refused(Op::append("feed/", "v").only_if(Expect::Absent), "do not take");
        refused(Op::expire("k", Duration::MAX), "between 10 ms and 10 years");
        refused(Op::expire("k", Expiry::Keep), "changes nothing");
        refused(Op::delete("k").expires(Duration::from_secs(1)), "`append` and `add` take one");
        refused(Op::delete_range("b".."a"), "ends before it starts");
        refused(Op::get("k").only_if_exists(), "do not take");
        refused([Op::get("k"), Op::add("k", 1)], "operation 2 changes a key that an earlier `get`");
        refused([Op::get("k"), Op::delete_range("a".."z")], "put the `get` last");
    }

    #[test]
    fn checks_of_the_same_state_must_not_contradict_each_other() {
        let absent = || Op::check("k", Expect::Absent);
        refused([absent(), Op::check("k", Expect::Revision(7))], "operation 2 contradicts");
        refused(
            [Op::check("k", Expect::Revision(7)), Op::check("k", Expect::Revision(8))],
            "contradicts",
        );
        refused(
            [Op::check("k", Expect::value("a")), Op::check("k", Expect::value("b"))],
            "contradicts",
        );
        for fine in [
            Batch::from([absent(), absent(), Op::check("other", Expect::Revision(7))]),
            Batch::from([absent(), Op::set("k", "v"), Op::check("k", Expect::value("v"))]),
            Batch::from([Op::check("k", Expect::Revision(7)), Op::check("k", Expect::value("a"))]),
        ] {
            assert!(fine.into_operations().is_ok());
        }
    }
}
