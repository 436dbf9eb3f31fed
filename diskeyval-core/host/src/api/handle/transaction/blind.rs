//! Additions and appends: changes that read nothing, and so do not conflict with each other.

use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::internal::{Action, OpExt, counter, prefix_of_appended, whole};
use diskeyval_proto::text::escape;
use diskeyval_proto::{Error, Expiry, IntoBytes, Op, OpResult, Refusal};

use super::Transaction;
use crate::api::handle::Handle;
use crate::api::results::Commit;

impl Transaction {
    /// Adds a number to a counter, as [`Op::add`] does. This conflicts with no other write, unless
    /// the transaction also reads the key.
    ///
    /// The transaction ends with [`Refusal::NotApplied`] if the value is no counter, or the sum is
    /// out of the range of `i64`.
    #[doc(alias = "increment")]
    pub fn add(&mut self, key: impl IntoBytes, by: i64) {
        let key = key.into_bytes();
        if let Some(access) = self.footprint.accesses.get(&key) {
            if access.change.is_none() && !self.state.has(&key) {
                // A client has only listed the key. This run does not count.
                return self.missing.keys.push(key);
            }
            // The transaction ends with that error.
            _ = self.add_to_value(key, by);
            return;
        }
        let sum = self.footprint.sums.entry(key.clone()).or_default();
        match sum.checked_add(by) {
            Some(total) => *sum = total,
            None => self.mistake = Some(out_of_range(&key)),
        }
    }

    /// Adds a number to a counter, as [`add`](Transaction::add) does. If the counter has no expiry,
    /// it expires after `ttl`. A later `set` or `delete` of the key undoes that.
    pub fn add_expiring(&mut self, key: impl IntoBytes, by: i64, ttl: Duration) {
        let key = key.into_bytes();
        self.add(key.clone(), by);
        match whole(ttl) {
            Some(ttl) => _ = self.footprint.counter_ttls.entry(key).or_insert(ttl),
            None => self.mistake = Some(Refusal::BadTtl { given: ttl }),
        }
    }

    /// Sets a new key that sorts after all keys that were appended with this prefix before, as
    /// [`Op::append`] does. This conflicts with no other write. `transaction_with_commit` returns
    /// the [`Commit`] that [names](Commit::appended) the key.
    pub fn append(&mut self, prefix: impl IntoBytes, value: impl IntoBytes) {
        self.append_with(prefix, value, self.expiry.unwrap_or_default());
    }

    /// Appends a key that expires.
    pub fn append_with(
        &mut self,
        prefix: impl IntoBytes,
        value: impl IntoBytes,
        expiry: impl Into<Expiry>,
    ) {
        self.footprint.appends.push((prefix.into_bytes(), value.into_bytes(), expiry.into()));
    }

    /// Turns the additions to a key into a read and a set, because the key is about to be read. The
    /// state must have the key.
    pub(super) fn settle_sum(&mut self, key: &Bytes) -> Result<(), Error> {
        match self.footprint.sums.remove(key) {
            Some(by) => self.add_to_value(key.clone(), by),
            None => Ok(()),
        }
    }

    fn add_to_value(&mut self, key: Bytes, by: i64) -> Result<(), Error> {
        let value =
            self.footprint.accesses.entry(key.clone()).or_default().get(|| self.state.get(&key));
        let sum = sum_of(&key, value.as_deref(), by).map_err(|refusal| self.fail(refusal))?;
        let ttl = self.footprint.counter_ttls.remove_entry(&key);
        self.set_with(key, sum.to_string(), self.expiry.unwrap_or(Expiry::Keep));
        self.footprint.counter_ttls.extend(ttl);
        Ok(())
    }
}

/// # Appends
impl Handle {
    /// Sets a new key that sorts after all keys that were appended with this prefix before. Returns
    /// the key.
    pub async fn append(
        &self,
        prefix: impl IntoBytes,
        value: impl IntoBytes,
    ) -> Result<Bytes, Error> {
        let prefix = prefix.into_bytes();
        let result = self
            .batch(Op::append(prefix.clone(), value).expires(self.expiry.unwrap_or_default()))
            .await?;
        if let [OpResult::Mismatch { .. }] = result.results[..] {
            return Err(key_in_the_way(&prefix).into());
        }
        Ok(Commit::try_from(result)?.appended(prefix, 0))
    }
}

/// Returns the value of a counter after an addition.
pub(super) fn sum_of(key: &[u8], value: Option<&[u8]>, by: i64) -> Result<i64, Refusal> {
    let number = value.map_or(Some(0), counter).ok_or_else(|| not_a_number(key))?;
    number.checked_add(by).ok_or_else(|| out_of_range(key))
}

/// Returns the refusal for an addition or an append that had this result.
pub(super) fn refusal_of(op: &Op, result: OpResult) -> Refusal {
    match (op.action(), result) {
        (Action::Append(..), _) => key_in_the_way(prefix_of_appended(op.key())),
        (_, OpResult::NotANumber) => not_a_number(op.key()),
        _ => out_of_range(op.key()),
    }
}

fn not_a_number(key: &[u8]) -> Refusal {
    let why = format!(
        "the key \"{}\" holds no decimal number to add to: set or delete it first",
        escape(key)
    );
    Refusal::NotApplied { why }
}

fn out_of_range(key: &[u8]) -> Refusal {
    let why = format!(
        "the counter \"{}\" would leave the range of `i64`: add less, or set it anew",
        escape(key)
    );
    Refusal::NotApplied { why }
}

/// Returns the refusal of an append that did not match.
pub(crate) fn key_in_the_way(prefix: &[u8]) -> Refusal {
    let why = format!(
        "a key with the prefix \"{}\" sorts after the one that would be appended, so a cursor \
         would miss the new key: if it is an entry that was imported from another cluster, \
         consume and delete those entries, or append with another prefix; if it is no entry, \
         delete it, or run `finish-upgrade`",
        escape(prefix)
    );
    Refusal::NotApplied { why }
}
