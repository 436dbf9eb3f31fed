//! Types that can be keys and values.

use alloc::borrow::Cow;
use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use bytes::{Bytes, BytesMut};

/// Bytes or text that can be a key or a value. Owned data is moved, borrowed data is copied.
///
/// A reference to any type with `AsRef<[u8]>` qualifies. Implement this trait for types that you
/// want to pass by value.
#[diagnostic::on_unimplemented(
    message = "`{Self}` cannot be a key or a value",
    note = "convert it first: `let key: Bytes = key.into();`; a generic function takes `impl \
            IntoBytes`"
)]
pub trait IntoBytes {
    /// Converts it to [`Bytes`].
    fn into_bytes(self) -> Bytes;
}

impl<T: AsRef<[u8]> + ?Sized> IntoBytes for &T {
    fn into_bytes(self) -> Bytes {
        Bytes::copy_from_slice(self.as_ref())
    }
}

impl<const N: usize> IntoBytes for [u8; N] {
    fn into_bytes(self) -> Bytes {
        Bytes::copy_from_slice(&self)
    }
}

/// Implements the trait for types that convert to `Bytes` without a copy.
macro_rules! moved {
    ($($owned:ty)*) => {$(
        impl IntoBytes for $owned {
            fn into_bytes(self) -> Bytes {
                self.into()
            }
        }
    )*};
}

moved!(Bytes BytesMut Vec<u8> Box<[u8]> String);

impl IntoBytes for Box<str> {
    fn into_bytes(self) -> Bytes {
        String::from(self).into()
    }
}

impl IntoBytes for Cow<'_, str> {
    fn into_bytes(self) -> Bytes {
        self.into_owned().into()
    }
}

impl IntoBytes for Cow<'_, [u8]> {
    fn into_bytes(self) -> Bytes {
        self.into_owned().into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::string::ToString;
    use alloc::vec;

    fn taken(data: impl IntoBytes) -> Bytes {
        data.into_bytes()
    }

    #[test]
    fn owned_and_borrowed_text_and_bytes_are_accepted() {
        let (text, bytes) = ("key".to_string(), vec![1_u8, 2]);
        let borrowed: &str = &text;
        for given in [
            taken("key"),
            taken(borrowed),
            taken(&text),
            taken(text.clone()),
            taken(text.clone().into_boxed_str()),
            taken(Cow::Borrowed(borrowed)),
            taken(b"key"),
            taken(*b"key"),
        ] {
            assert_eq!(given, "key");
        }
        for given in [
            taken(&bytes),
            taken(&bytes[..]),
            taken(bytes.clone().into_boxed_slice()),
            taken(Cow::Borrowed(&bytes[..])),
            taken(BytesMut::from(&bytes[..])),
            taken(bytes.clone()),
            taken(258_u16.to_be_bytes()),
        ] {
            assert_eq!(given, [1_u8, 2][..]);
        }
    }

    #[test]
    fn owned_data_is_not_copied() {
        let given = vec![0_u8; 64];
        let at = given.as_ptr();
        assert_eq!(taken(given).as_ptr(), at);
    }
}
