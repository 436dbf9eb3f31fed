//! Finds the values that a format writes without an error, and cannot read again.

use std::cell::Cell;
use std::fmt::Error;

use serde::ser::{self, Serialize, Serializer};

use super::Encoding;

/// serde_json reads no deeper.
const JSON_DEPTH: usize = 127;

/// Returns the reason if a value cannot be read again.
pub(super) fn check(encoding: Encoding, value: &impl Serialize) -> Result<(), &'static str> {
    let found = Cell::new(None);
    // Errors of the value itself are for the real serializer to report.
    _ = value.serialize(Walk { is_json: encoding == Encoding::Json, depth: 0, found: &found });
    found.get().map_or(Ok(()), Err)
}

/// A serializer without output.
#[derive(Clone, Copy)]
struct Walk<'w> {
    is_json: bool,
    depth: usize,
    found: &'w Cell<Option<&'static str>>,
}

impl Walk<'_> {
    fn refuse_if(self, is_unreadable: bool, why: &'static str) -> Result<(), Error> {
        if is_unreadable {
            self.found.set(Some(why));
            return Err(Error);
        }
        Ok(())
    }

    fn enter(self, levels: usize) -> Result<Self, Error> {
        let depth = self.depth + levels;
        self.refuse_if(
            self.is_json && depth > JSON_DEPTH,
            "JSON is read only 127 levels deep: store a flatter type",
        )?;
        Ok(Walk { depth, ..self })
    }
}

macro_rules! readable {
    ($($method:ident($($argument:ty),*))*) => {
        $(fn $method(self, $(_: $argument),*) -> Result<(), Error> { Ok(()) })*
    };
}

macro_rules! nested {
    ($($kind:ident: $method:ident($($argument:ty),*) $levels:literal)*) => {
        $(type $kind = Self;
        fn $method(self, $(_: $argument),*) -> Result<Self, Error> { self.enter($levels) })*
    };
}

type Name = &'static str;

impl Serializer for Walk<'_> {
    type Ok = ();
    type Error = Error;

    readable! {
        serialize_i8(i8) serialize_i16(i16) serialize_i32(i32) serialize_i64(i64)
        serialize_i128(i128)
        serialize_u8(u8) serialize_u16(u16) serialize_u32(u32) serialize_u64(u64)
        serialize_u128(u128)
        serialize_bool(bool) serialize_char(char) serialize_str(&str) serialize_bytes(&[u8])
        serialize_none() serialize_unit() serialize_unit_struct(Name)
        serialize_unit_variant(Name, u32, Name)
    }

    nested! {
        SerializeSeq: serialize_seq(Option<usize>) 1
        SerializeTuple: serialize_tuple(usize) 1
        SerializeTupleStruct: serialize_tuple_struct(Name, usize) 1
        SerializeTupleVariant: serialize_tuple_variant(Name, u32, Name, usize) 2
        SerializeMap: serialize_map(Option<usize>) 1
        SerializeStruct: serialize_struct(Name, usize) 1
        SerializeStructVariant: serialize_struct_variant(Name, u32, Name, usize) 2
    }

    fn serialize_f32(self, value: f32) -> Result<(), Error> {
        self.serialize_f64(value.into())
    }

    fn serialize_f64(self, value: f64) -> Result<(), Error> {
        self.refuse_if(
            self.is_json && !value.is_finite(),
            "JSON has no NaN or infinity: store `None` in its place",
        )
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Result<(), Error> {
        value.serialize(self)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(
        self,
        _: Name,
        value: &T,
    ) -> Result<(), Error> {
        value.serialize(self)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: Name,
        _: u32,
        _: Name,
        value: &T,
    ) -> Result<(), Error> {
        value.serialize(self.enter(1)?)
    }

    fn is_human_readable(&self) -> bool {
        self.is_json
    }
}

macro_rules! parts {
    ($($kind:ident: $($method:ident($($name:ty)?)),+ $(=> $skip:ident)?;)*) => {
        $(impl ser::$kind for Walk<'_> {
            type Ok = ();
            type Error = Error;

            $(fn $method<T: Serialize + ?Sized>(
                &mut self,
                $(_: $name,)?
                part: &T,
            ) -> Result<(), Error> {
                part.serialize(*self)
            })+

            $(fn $skip(&mut self, _: Name) -> Result<(), Error> {
                self.refuse_if(
                    !self.is_json,
                    "postcard cannot skip a field: remove `skip_serializing_if`, or use \
                     `typed_json`",
                )
            })?

            readable! { end() }
        })*
    };
}

parts! {
    SerializeSeq: serialize_element();
    SerializeTuple: serialize_element();
    SerializeTupleStruct: serialize_field();
    SerializeTupleVariant: serialize_field();
    SerializeMap: serialize_key(), serialize_value();
    SerializeStruct: serialize_field(Name) => skip_field;
    SerializeStructVariant: serialize_field(Name) => skip_field;
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn each_format_refuses_what_it_cannot_read() {
        #[derive(serde::Serialize)]
        struct Show {
            #[serde(skip_serializing_if = "Vec::is_empty")]
            ratings: Vec<Option<f32>>,
        }
        for (ratings, expected) in [
            (vec![None, Some(4.5)], [true, true]),
            (vec![Some(f32::NAN)], [false, true]),
            (vec![Some(f32::NEG_INFINITY)], [false, true]),
            (vec![], [true, false]),
        ] {
            let show = Show { ratings };
            assert_eq!(
                [Encoding::Json, Encoding::Postcard].map(|it| it.encode(&show).is_ok()),
                expected
            );
        }
    }

    #[test]
    fn json_is_written_as_deep_as_it_is_read() {
        for depth in JSON_DEPTH - 1..JSON_DEPTH + 3 {
            let value = (0..depth).fold(json!(0), |inner, _| json!([inner]));
            let is_read = serde_json::from_str::<Value>(&value.to_string()).is_ok();
            assert_eq!(check(Encoding::Json, &value).is_ok(), is_read, "{depth}");
        }
    }
}
