//! The typed values of the cases.

use diskeyval_core::host::store::{Store, Typed};
use serde::ser::Error as _;
use serde::{Deserialize, Serialize, Serializer};

/// A value of a program's own type, which may fail to serialize.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Parcel {
    pub(super) number: u32,
    pub(super) word: String,
    /// Whether serialization fails.
    #[serde(serialize_with = "fail_if_broken")]
    pub(super) is_broken: bool,
}

fn fail_if_broken<S: Serializer>(is_broken: &bool, serializer: S) -> Result<S::Ok, S::Error> {
    if *is_broken {
        Err(S::Error::custom("it is broken"))
    } else {
        serializer.serialize_bool(false)
    }
}

/// Saves the cases from naming the type at each call.
pub(super) trait Parcels {
    fn parcels(&self) -> Typed<'static, Parcel>;
}

impl<K> Parcels for Store<K> {
    fn parcels(&self) -> Typed<'static, Parcel> {
        self.typed_postcard()
    }
}
