//! Values of a Rust type: their encodings, and pages of scans and updates of watches with them.

mod codec;
mod readable;

use std::any::type_name;

use bytes::Bytes;
use diskeyval_proto::text::escape;
use diskeyval_proto::{Cause, Error, Page, Refusal, Scan, Update, Versioned};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::api::results::{decode, encode};
pub(crate) use codec::Codec;

/// How values of a Rust type are stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Encoding {
    /// Compact, without the names of fields.
    Postcard,
    /// With the names of fields, so that a type can gain and lose some.
    Json,
}

impl Encoding {
    /// Serializes a value.
    ///
    /// # Errors
    /// [`Refusal::Codec`] if the value cannot be serialized, or could not be read again.
    pub fn encode<T: Serialize>(self, value: &T) -> Result<Bytes, Error> {
        let refuse = |why: String| Error::from(Refusal::Codec { why });
        let bytes = match self {
            Encoding::Postcard => encode(value)?,
            Encoding::Json => {
                serde_json::to_vec(value).map_err(|error| refuse(error.to_string()))?.into()
            }
        };
        readable::check(self, value).map_err(|why| refuse(why.into()))?;
        Ok(bytes)
    }

    /// Serializes a value, and makes sure that a decoder takes it.
    pub(crate) fn encode_for<T: Serialize>(
        self,
        decode: Decoder<T>,
        value: &T,
    ) -> Result<Bytes, Error> {
        let stored = Versioned { value: self.encode(value)?, revision: 0 };
        if decode(b"", &stored).is_ok() {
            return Ok(stored.value);
        }
        let remedy = match self {
            Encoding::Postcard => {
                "use `typed_json` for types with `untagged`, `tag` or `serde_json::Value`"
            }
            Encoding::Json => "give each field that is skipped `#[serde(default)]`",
        };
        Err(Refusal::Codec {
            why: format!("this {} could not be read again: {remedy}", type_name::<T>()),
        }
        .into())
    }

    /// Deserializes the value of a key, and keeps its revision.
    ///
    /// # Errors
    /// [`Refusal::Codec`] if the value is not a `T`. The error names the key and the type, and
    /// never contains the value.
    pub fn decode<T: DeserializeOwned>(
        self,
        key: &[u8],
        found: &Versioned,
    ) -> Result<Versioned<T>, Error> {
        let value = match self {
            Encoding::Postcard => decode(&found.value).map_err(|error| match error {
                Error::Refused(Refusal::Codec { why }) => why,
                other => other.to_string(),
            }),
            Encoding::Json => {
                serde_json::from_slice(&found.value).map_err(|error| without_value(&error))
            }
        };
        let value = value.map_err(|why| wrong_type(key, type_name::<T>(), &why))?;
        Ok(Versioned { value, revision: found.revision })
    }

    /// Deserializes the values of a page.
    pub fn page<T: DeserializeOwned>(self, page: Page) -> TypedPage<T> {
        let decoded = page.pairs.into_iter().map(|(key, found)| {
            let value = self.decode(&key, &found);
            (key, value)
        });
        TypedPage {
            revision: page.revision,
            pairs: decoded.collect(),
            count: page.count,
            next: page.next,
        }
    }

    /// Returns the function that deserializes the values of an update.
    pub fn of_updates<T: DeserializeOwned>(self) -> fn(Update) -> TypedUpdate<T> {
        match self {
            Encoding::Postcard => |update| Encoding::Postcard.update(update),
            Encoding::Json => |update| Encoding::Json.update(update),
        }
    }

    /// Returns the function that deserializes the value of a key.
    pub(crate) fn decoder<T: DeserializeOwned>(self) -> Decoder<T> {
        match self {
            Encoding::Postcard => |key, found| Ok(Encoding::Postcard.decode(key, found)?.value),
            Encoding::Json => |key, found| Ok(Encoding::Json.decode(key, found)?.value),
        }
    }

    fn update<T: DeserializeOwned>(self, update: Update) -> TypedUpdate<T> {
        let Update { key, value, revision, previous, cause, .. } = update;
        let decode = |found: Versioned| self.decode::<T>(&key, &found);
        let value = value.map(|value| decode(Versioned { value, revision })).transpose();
        let previous = previous.map(decode).transpose();
        let value = value.map(|found| found.map(|found| found.value));
        TypedUpdate { value, previous, key, revision, cause }
    }
}

/// Deserializes the value of a key.
pub(crate) type Decoder<T> = fn(&[u8], &Versioned) -> Result<T, Error>;

pub(crate) fn wrong_type(key: &[u8], wanted: &str, why: &str) -> Error {
    let why = format!(
        "the key \"{}\" holds no {wanted} ({why}): read it as the type that it was written as",
        escape(key)
    );
    Refusal::Codec { why }.into()
}

/// Describes an error in JSON. The message of serde_json may quote the value.
fn without_value(error: &serde_json::Error) -> String {
    match error.to_string() {
        why if why.starts_with("missing field") => {
            format!("{why}; give a new field `#[serde(default)]`")
        }
        _ if error.is_data() => {
            format!("another type at line {} column {}", error.line(), error.column())
        }
        _ => "it is no JSON".into(),
    }
}

/// One page of a typed scan. It has the same keys, revision and size as a [`Page`].
///
/// If a value is not a `T`, its place has a [`Refusal::Codec`](diskeyval_proto::Refusal::Codec)
/// that names the key. The other pairs are not affected.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct TypedPage<T> {
    /// Revision of the state that the page was read from.
    pub revision: u64,
    /// Keys with their values, in the order of the scan.
    pub pairs: Vec<(Bytes, Result<Versioned<T>, Error>)>,
    /// Number of pairs, or with [`Scan::count_only`] the number of keys in the whole range.
    pub count: u64,
    /// The scan of the next page, or `None` if this is the last one.
    pub next: Option<Scan>,
}

impl<T: DeserializeOwned> From<Page> for TypedPage<T> {
    fn from(page: Page) -> TypedPage<T> {
        Encoding::Postcard.page(page)
    }
}

/// An [`Update`] with values of a Rust type.
///
/// If a value is not a `T`, its place has a [`Refusal::Codec`](diskeyval_proto::Refusal::Codec)
/// that names the key. The watch continues.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct TypedUpdate<T> {
    /// The key.
    pub key: Bytes,
    /// The new value, or `None` if the key was deleted.
    pub value: Result<Option<T>, Error>,
    /// Revision of the update.
    pub revision: u64,
    /// The value before, with its revision, or `None` if the key did not exist.
    pub previous: Result<Option<Versioned<T>>, Error>,
    /// What has caused the update.
    pub cause: Cause,
}

impl<T: DeserializeOwned> From<Update> for TypedUpdate<T> {
    fn from(update: Update) -> TypedUpdate<T> {
        Encoding::Postcard.update(update)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use diskeyval_proto::KeyRange;
    use diskeyval_proto::internal::fixtures::{deletion, view_of};

    fn found(value: &impl serde::Serialize, revision: u64) -> Versioned {
        Versioned { value: encode(value).expect("it can be written"), revision }
    }

    #[test]
    fn a_value_of_another_type_is_an_error_in_its_place() {
        let mut map = std::collections::BTreeMap::new();
        map.insert("a".into(), found(&"one", 1));
        map.insert("b".into(), found(&7_u8, 2));
        map.insert("c".into(), found(&"three", 3));
        let page = view_of(map, 3.into()).scan(&Scan::from(KeyRange::all()).limit(3));
        let page: TypedPage<String> = page.into();
        assert_eq!((page.revision, page.count, page.next.is_none()), (3, 3, true));
        let [(_, first), (key, second), (_, third)] = &page.pairs[..] else { panic!("{page:?}") };
        assert_eq!(first, &Ok(Versioned { value: "one".to_string(), revision: 1 }));
        assert_eq!(third, &Ok(Versioned { value: "three".to_string(), revision: 3 }));
        let why = second.as_ref().expect_err("a number").to_string();
        assert!(&key[..] == b"b" && why.contains("the key \"b\""), "{why}");
    }

    #[test]
    fn json_outlives_a_new_field_and_its_errors_quote_no_value() {
        #[derive(Debug, Serialize, serde::Deserialize)]
        struct Old {
            user: u8,
        }
        #[derive(Serialize, serde::Deserialize)]
        struct New {
            #[serde(default)]
            visits: u8,
            user: u8,
        }

        let json = Encoding::Json;
        let stored =
            |value: Result<Bytes, Error>| Versioned { value: value.expect("JSON"), revision: 1 };
        let (old, new) = (
            stored(json.encode(&Old { user: 7 })),
            stored(json.encode(&New { visits: 1, user: 8 })),
        );
        assert_eq!(json.decode::<New>(b"k", &old).map(|found| found.value.user), Ok(7));
        assert_eq!(json.decode::<Old>(b"k", &new).map(|found| found.value.user), Ok(8));
        for (value, why) in
            [(r#"{"user":"secret"}"#, "column 16"), ("{}", "`user`"), ("secret", "no JSON")]
        {
            let error =
                json.decode::<Old>(b"k", &stored(Ok(value.into()))).expect_err(value).to_string();
            assert!(error.contains(why) && !error.contains("secret"), "{error}");
        }
    }

    #[test]
    fn each_value_of_an_update_is_decoded_by_itself() {
        let mut update = deletion("k", 5);
        (update.value, update.previous) = (Some(found(&"new", 5).value), Some(found(&7_u8, 4)));
        update.cause = Cause::Set;
        let typed: TypedUpdate<String> = update.clone().into();
        assert_eq!((&typed.key[..], typed.revision), (&b"k"[..], 5));
        assert_eq!(typed.value, Ok(Some("new".to_string())));
        assert!(typed.previous.expect_err("a number").to_string().contains("the key \"k\""));
        update.value = None;
        let deleted: TypedUpdate<u8> = update.into();
        assert_eq!(
            (deleted.value, deleted.previous),
            (Ok(None), Ok(Some(Versioned { value: 7, revision: 4 })))
        );
    }
}
