//! How a typed handle writes and compares its values.
//!
//! Writes take types that are only `Serialize`, and reads types that are only `Deserialize`. So a
//! handle learns the deserializer with its first read or comparison.

use std::any::type_name;
use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use diskeyval_proto::{Error, Expect, Expiry, IntoBytes, Op, Read, Refusal, Versioned};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::value::RawValue;

use super::{Decoder, Encoding};
use crate::api::handle::{Handle, Transaction, after_effect};
use crate::api::results::Swap;

/// So many copies show whether the encoding of a value varies. Those of a hashed set of two all
/// agree once in 32,768 times, which costs one needless mismatch.
const COPIES: usize = 16;

/// The encoding of a typed handle and its clones.
pub(crate) struct Codec<T> {
    encoding: Encoding,
    decoder: Arc<OnceLock<Decoder<T>>>,
}

impl<T> Clone for Codec<T> {
    fn clone(&self) -> Codec<T> {
        Codec { encoding: self.encoding, decoder: self.decoder.clone() }
    }
}

impl<T> From<Encoding> for Codec<T> {
    fn from(encoding: Encoding) -> Codec<T> {
        Codec { encoding, decoder: Arc::default() }
    }
}

impl<T: DeserializeOwned> Codec<T> {
    /// Returns the encoding for a call that reads.
    pub(crate) fn reading(&self) -> Encoding {
        self.decoder.get_or_init(|| self.encoding.decoder());
        self.encoding
    }

    /// Returns the value of a key, and changes when the key expires. A value that is no `T` is
    /// refused, and keeps its expiry.
    pub(crate) async fn get_and_expire(
        &self,
        handle: &Handle,
        key: Bytes,
        expiry: Expiry,
    ) -> Result<Option<T>, Error> {
        let (encoding, end) = (self.reading(), handle.deadline());
        let check = |found: Option<Versioned>| {
            found.map_or(Ok(()), |found| encoding.decode::<T>(&key, &found).map(drop))
        };
        // A condition on the value would cost a quorum for each call, and concurrent calls would
        // conflict. A local read costs none.
        if check(handle.until(end).get_with(key.clone(), Read::Local).await?).is_err() {
            check(handle.until(end).get_with(key.clone(), Read::Linearizable).await?)?;
        }
        let found = handle.until(end).get_and_expire(key.clone(), expiry).await?;
        found
            .map(|found| Ok(encoding.decode(&key, &found).map_err(after_effect)?.value))
            .transpose()
    }
}

impl<T: Serialize + DeserializeOwned> Codec<T> {
    /// Returns the condition of a [`swap`](Codec::swap) that a key has this value.
    pub(crate) fn expect_in_swap(&self, value: &T) -> Result<Expect, Error> {
        self.reading();
        self.encode(value).map(Expect::Value)
    }

    /// Returns the condition of a batch that a key has this value. A batch compares bytes.
    pub(crate) fn expect_in_batch(&self, value: &T) -> Result<Expect, Error> {
        self.reading();
        let expected = self.encode(value)?;
        self.check_comparable(&expected, |one, other| one == other)?;
        Ok(Expect::Value(expected))
    }
}

impl<T: Serialize> Codec<T> {
    /// Serializes a value that is to be stored.
    pub(crate) fn encode(&self, value: &T) -> Result<Bytes, Error> {
        match self.decoder.get() {
            Some(decoder) => self.encoding.encode_for(*decoder, value),
            None => self.encoding.encode(value),
        }
    }

    /// Returns the operation that sets a key, with the expiry of the handle.
    pub(crate) fn set_op(
        &self,
        handle: &Handle,
        key: impl IntoBytes,
        value: &T,
    ) -> Result<Op, Error> {
        Ok(Op::set(key, self.encode(value)?).expires(handle.expiry.unwrap_or(Expiry::Never)))
    }

    /// Sets a key in a transaction, with the expiry of the handle, or else with that of the
    /// transaction.
    pub(crate) fn set_in(
        &self,
        handle: &Handle,
        transaction: &mut Transaction,
        key: impl IntoBytes,
        value: &T,
    ) -> Result<(), Error> {
        let value = self.encode(value)?;
        match handle.expiry {
            Some(expiry) => transaction.set_with(key, value, expiry),
            None => transaction.set(key, value),
        }
        Ok(())
    }

    /// Appends a key in a transaction, with the same expiry as [`set_in`](Codec::set_in).
    pub(crate) fn append_in(
        &self,
        handle: &Handle,
        transaction: &mut Transaction,
        prefix: impl IntoBytes,
        value: &T,
    ) -> Result<(), Error> {
        let value = self.encode(value)?;
        match handle.expiry {
            Some(expiry) => transaction.append_with(prefix, value, expiry),
            None => transaction.append(prefix, value),
        }
        Ok(())
    }

    /// Sets a key, or deletes it, if it is as expected. A value also matches if it is the same once
    /// it was read as a `T`.
    pub(crate) async fn swap(
        &self,
        handle: &Handle,
        key: Bytes,
        expect: Expect,
        value: Option<Bytes>,
    ) -> Result<Swap, Error> {
        let (end, mut condition) = (handle.deadline(), expect.clone());
        loop {
            let swap = match value.clone() {
                Some(value) => {
                    handle.until(end).compare_and_set(key.clone(), condition, value).await?
                }
                None => handle.until(end).compare_and_delete(key.clone(), condition).await?,
            };
            let (Swap::Mismatch { revision, actual: Some(_) }, Expect::Value(expected)) =
                (swap, &expect)
            else {
                return Ok(swap);
            };
            // A local read has the write that has just been answered.
            match handle.until(end).get_with(key.clone(), Read::Local).await? {
                Some(found) if self.is_same(&self.rewritten(&found.value), expected) => {
                    condition = Expect::Value(found.value)
                }
                found => {
                    // Another order has the same length.
                    if found
                        .as_ref()
                        .is_some_and(|found| self.rewritten(&found.value).len() == expected.len())
                    {
                        self.check_comparable(expected, |one, other| self.is_same(one, other))?;
                    }
                    let actual = found.map(|found| found.revision);
                    return Ok(Swap::Mismatch {
                        revision: revision.max(actual.unwrap_or(0)),
                        actual,
                    });
                }
            }
        }
    }

    /// Returns a value as it is written once it was read as a `T`, or else as it is.
    fn rewritten(&self, value: &Bytes) -> Bytes {
        let stored = Versioned { value: value.clone(), revision: 0 };
        let rewritten = self
            .decoder
            .get()
            .and_then(|decode| self.encoding.encode(&decode(b"", &stored).ok()?).ok());
        rewritten.unwrap_or(stored.value)
    }

    fn is_same(&self, one: &[u8], other: &[u8]) -> bool {
        one == other || self.encoding == Encoding::Json && is_same_json(one, other)
    }

    /// Refuses a value whose copies differ in their encoding: it would look changed for ever.
    fn check_comparable(
        &self,
        value: &Bytes,
        is_same: impl Fn(&[u8], &[u8]) -> bool,
    ) -> Result<(), Error> {
        let first = self.rewritten(value);
        if (1..COPIES).all(|_| is_same(&first, &self.rewritten(value))) {
            return Ok(());
        }
        let why = format!(
            "equal values of {} have different encodings, so they cannot be compared: use \
             `update` or `Expect::Revision`, or a `BTreeSet` or `BTreeMap` in place of a hashed \
             one",
            type_name::<T>()
        );
        Err(Refusal::Codec { why }.into())
    }
}

/// Compares JSON, whatever the order of its fields. Numbers are compared as text, so none is
/// rounded.
fn is_same_json(one: &[u8], other: &[u8]) -> bool {
    if one == other || one.len() != other.len() {
        return one == other;
    }
    let are_same = |(one, other): (&RawValue, &RawValue)| {
        is_same_json(one.get().as_bytes(), other.get().as_bytes())
    };
    if let [Ok(one), Ok(other)] =
        [one, other].map(serde_json::from_slice::<BTreeMap<String, &RawValue>>)
    {
        return one.keys().eq(other.keys())
            && one.into_values().zip(other.into_values()).all(are_same);
    }
    let [Ok(one), Ok(other)] = [one, other].map(serde_json::from_slice::<Vec<&RawValue>>) else {
        return false;
    };
    one.len() == other.len() && one.into_iter().zip(other).all(are_same)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_order_of_fields_may_differ() {
        assert!(is_same_json(br#"[{"a":1,"b":{"c":2,"d":3}}]"#, br#"[{"b":{"d":3,"c":2},"a":1}]"#));
        assert!(!is_same_json(br#"{"a":1,"b":2}"#, br#"{"b":1,"a":2}"#));
        assert!(!is_same_json(b"[1,2]", b"[2,1]"));
        assert!(!is_same_json(b"[100000000000000000000001]", b"[100000000000000000000002]"));
    }
}
