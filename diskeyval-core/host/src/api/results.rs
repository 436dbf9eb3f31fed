//! The results of calls of a node, and the serialization of typed values.

use bytes::Bytes;
use diskeyval_proto::internal::appended_key;
use diskeyval_proto::{BatchResult, Error, IntoBytes, OpResult, Outcome, Refusal};
use postcard::{DecodeError, DeserializerError, SerializerError};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// The result of a committed write.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Commit {
    /// The revision of the write: its index in the log, and a fencing token.
    pub revision: u64,
}

impl Commit {
    /// Returns the key of an append with this prefix. `nth` counts all appends of the write,
    /// from 0.
    pub fn appended(&self, prefix: impl IntoBytes, nth: u16) -> Bytes {
        appended_key(&prefix.into_bytes(), self.revision, nth)
    }
}

/// The result of a committed removal of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Deleted {
    /// The revision of the write: its index in the log, and a fencing token.
    pub revision: u64,
    /// Whether the key existed.
    pub found: bool,
}

/// The result of a compare-and-set. A mismatch is a result, not an error.
#[doc(alias = "compare_and_set")]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[must_use = "the value may not have been as expected"]
pub enum Swap {
    /// The key was as expected, and has the new value.
    Swapped {
        /// The revision of the write: its index in the log, and a fencing token.
        revision: u64,
    },
    /// The key was not as expected, and nothing was changed.
    Mismatch {
        /// The log index at which the key was compared.
        revision: u64,
        /// The revision of the key at that index, or `None` if there was no such key.
        actual: Option<u64>,
    },
}

impl Swap {
    /// Returns `true` if the key was as expected, and has the new value.
    pub fn swapped(&self) -> bool {
        matches!(self, Swap::Swapped { .. })
    }
}

/// The result of an addition to a counter. A counter that cannot take it is a result, not an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
#[must_use = "the key may not be a counter"]
pub enum Added {
    /// The counter has a new value.
    Value {
        /// The revision of the write: its index in the log, and a fencing token.
        revision: u64,
        /// The sum.
        value: i64,
    },
    /// The value of the key is no number that a counter can have. Nothing was changed.
    NotANumber,
    /// The sum would be larger or smaller than a counter can be. Nothing was changed.
    OutOfRange {
        /// The value of the counter, which stays.
        value: i64,
    },
}

impl Added {
    /// Returns the sum, or `None` if nothing was changed.
    pub fn value(&self) -> Option<i64> {
        if let Added::Value { value, .. } = self { Some(*value) } else { None }
    }
}

impl From<BatchResult> for Added {
    fn from(result: BatchResult) -> Added {
        match result.results.first() {
            Some(&OpResult::Value(value)) => Added::Value { revision: result.revision, value },
            Some(&OpResult::OutOfRange { value }) => Added::OutOfRange { value },
            _ => Added::NotANumber,
        }
    }
}

/// The result of a batch with one operation that has a condition.
impl From<BatchResult> for Swap {
    fn from(result: BatchResult) -> Swap {
        let revision = result.revision;
        match result.results.first() {
            Some(&OpResult::Mismatch { actual }) => Swap::Mismatch { revision, actual },
            _ => Swap::Swapped { revision },
        }
    }
}

/// The result of a batch with one operation that can need a lease.
impl TryFrom<BatchResult> for Commit {
    type Error = Error;

    fn try_from(result: BatchResult) -> Result<Commit, Error> {
        match result.results.first() {
            Some(OpResult::NoSuchLease) => Err(Refusal::LeaseEnded.into()),
            Some(OpResult::LeaseFull) => Err(Refusal::LeaseFull.into()),
            _ => Ok(Commit { revision: result.revision }),
        }
    }
}

impl From<Outcome> for Commit {
    fn from(outcome: Outcome) -> Commit {
        Commit { revision: outcome.revision() }
    }
}

impl From<Outcome> for Deleted {
    fn from(outcome: Outcome) -> Deleted {
        Deleted {
            revision: outcome.revision(),
            found: matches!(outcome, Outcome::Deleted { found: true, .. }),
        }
    }
}

impl From<Outcome> for Swap {
    fn from(outcome: Outcome) -> Swap {
        match outcome {
            Outcome::Mismatch { revision, actual } => {
                Swap::Mismatch { revision, actual: (actual != 0).then_some(actual) }
            }
            other => Swap::Swapped { revision: other.revision() },
        }
    }
}

/// Serializes a value with postcard.
///
/// # Errors
/// [`Refusal::Codec`] if the value cannot be serialized.
#[doc(alias = "serialize")]
pub fn encode<T: Serialize>(value: &T) -> Result<Bytes, Error> {
    postcard::to_vec(value).map(Bytes::from).map_err(|error| match error {
        SerializerError::SeqLengthUnknown => {
            codec("postcard needs the length of each list and map beforehand")
        }
        _ => codec("its `Serialize` has failed"),
    })
}

/// Deserializes a value that [`encode`] has written.
///
/// # Errors
/// [`Refusal::Codec`] if the bytes are not exactly one `T`.
#[doc(alias = "deserialize")]
pub fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, Error> {
    match postcard::take_from_bytes(bytes).map_err(|error| codec(in_words(&error)))? {
        (value, []) => Ok(value),
        // Most likely a value of another type that begins in the same way.
        (_, rest) => Err(codec(&format!("{} bytes are left over", rest.len()))),
    }
}

fn codec(why: &str) -> Error {
    Refusal::Codec { why: why.into() }.into()
}

/// Describes why bytes are not a value. The messages of postcard are only the names of its
/// variants, and quote the value if any crate of the program turns on its feature `custom-errors`.
fn in_words<P, F>(error: &DeserializerError<P, F>) -> &'static str {
    match error {
        DeserializerError::Decode(DecodeError::Pop(_)) => "the bytes end too early",
        DeserializerError::UnsupportedDeserAny
        | DeserializerError::UnsupportedDeserIdent
        | DeserializerError::UnsupportedDeserIgnoredAny => {
            "the type needs the names or kinds of its fields, which postcard does not store"
        }
        _ => "the bytes are not valid for this type",
    }
}

#[cfg(test)]
mod tests {
    use diskeyval_proto::Versioned;

    use super::*;
    use crate::api::typed::Encoding;

    #[test]
    fn encoded_values_are_decoded() {
        let value = (7u32, "seven".to_string(), Some(vec![1u8, 2]));
        let bytes = encode(&value).expect("it can be written");
        assert_eq!(decode::<(u32, String, Option<Vec<u8>>)>(&bytes), Ok(value));
    }

    #[test]
    fn missing_and_extra_bytes_are_an_error() {
        let bytes = encode(&(1u8, 2u8)).expect("it can be written");
        assert_eq!(decode::<u8>(&bytes), Err(codec("1 bytes are left over")));
        assert_eq!(decode::<(u8, u8, u8)>(&bytes), Err(codec("the bytes end too early")));
    }

    #[test]
    fn a_value_of_another_type_is_reported_by_its_key_and_never_quoted() {
        let found = Versioned { value: encode(&"secret").expect("it can be written"), revision: 7 };
        let read = Encoding::Postcard.decode::<String>(b"k", &found);
        assert_eq!(read, Ok(Versioned { value: "secret".to_string(), revision: 7 }));
        for refused in [
            Encoding::Postcard.decode::<bool>(b"users/\xff", &found).map(drop),
            Encoding::Postcard.decode::<(String, u8)>(b"users/\xff", &found).map(drop),
            Encoding::Postcard.decode::<u8>(b"users/\xff", &found).map(drop),
        ] {
            let text = refused.expect_err("another type").to_string();
            assert!(text.contains(r#"the key "users/\xff" holds no "#), "{text}");
            assert!(!text.contains("secret"), "{text}");
        }
        let text =
            Encoding::Postcard.decode::<u8>(b"k", &found).expect_err("another type").to_string();
        assert!(text.contains("holds no u8 ("), "{text}");
    }
}
