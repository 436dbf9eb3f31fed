//! Replies, in both versions of the protocol.

use alloc::borrow::Cow;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt::Write;

use bytes::{BufMut, Bytes, BytesMut};

/// The version of the protocol that a client has chosen with `HELLO`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Version {
    #[default]
    Two,
    Three,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Reply {
    /// A word such as `OK`.
    Simple(&'static str),
    /// A reply of a type that only scripts return.
    #[cfg(feature = "scripts")]
    Typed(Typed),
    /// The whole text, with the word that it begins with: `ERR`, for example.
    Error(Cow<'static, str>),
    Integer(i64),
    Bulk(Bytes),
    /// Text for people.
    Text(String),
    Null,
    /// Instead of an array. Only version 2 tells it from the other one.
    NullArray,
    Array(Vec<Reply>),
    Set(Vec<Reply>),
    Map(Vec<(Reply, Reply)>),
    /// A message that no request has asked for.
    Push(Vec<Reply>),
    /// One reply after the other.
    Several(Vec<Reply>),
}

/// Version 2 has a string or an integer in place of the last four.
#[cfg(feature = "scripts")]
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Typed {
    Status(Bytes),
    Boolean(bool),
    /// A number, as text.
    Double(Bytes),
    BigNumber(Bytes),
    /// A text with its format.
    Verbatim([u8; 3], Bytes),
}

#[cfg(feature = "scripts")]
impl Typed {
    fn text(&self) -> &[u8] {
        match self {
            Typed::Boolean(true) => b"t",
            Typed::Boolean(false) => b"f",
            Typed::Status(text)
            | Typed::Double(text)
            | Typed::BigNumber(text)
            | Typed::Verbatim(_, text) => text,
        }
    }

    fn write(&self, version: Version, to: &mut BytesMut) {
        match (self, version) {
            (Typed::Status(text), _) => line(to, b'+', text),
            (Typed::Boolean(truth), Version::Two) => head(to, b':', u8::from(*truth)),
            (_, Version::Two) => bulk(to, self.text()),
            (Typed::Boolean(_), _) => line(to, b'#', self.text()),
            (Typed::Double(text), _) => line(to, b',', text),
            (Typed::BigNumber(text), _) => line(to, b'(', text),
            (Typed::Verbatim(format, text), _) => verbatim(to, format, text),
        }
    }
}

impl Reply {
    pub(crate) const OK: Reply = Reply::Simple("OK");

    pub(crate) fn bulk(text: impl Into<Bytes>) -> Reply {
        Reply::Bulk(text.into())
    }

    /// Returns a value, or the null reply for none.
    pub(crate) fn optional(value: Option<Bytes>) -> Reply {
        value.map_or(Reply::Null, Reply::Bulk)
    }

    /// Returns 1 or 0.
    pub(crate) fn flag(flag: bool) -> Reply {
        Reply::Integer(flag.into())
    }

    /// Returns a count.
    pub(crate) fn count(count: usize) -> Reply {
        Reply::Integer(i64::try_from(count).unwrap_or(i64::MAX))
    }

    /// Returns about how many bytes it takes.
    pub(crate) fn size(&self) -> usize {
        let size = match self {
            Reply::Error(text) => text.len(),
            Reply::Bulk(bytes) => bytes.len(),
            #[cfg(feature = "scripts")]
            Reply::Typed(typed) => typed.text().len(),
            Reply::Text(text) => text.len(),
            Reply::Array(items)
            | Reply::Set(items)
            | Reply::Push(items)
            | Reply::Several(items) => {
                items.iter().fold(0_usize, |sum, item| sum.saturating_add(item.size()))
            }
            Reply::Map(pairs) => pairs.iter().map(|(key, value)| key.size() + value.size()).sum(),
            Reply::Simple(_) | Reply::Integer(_) | Reply::Null | Reply::NullArray => 0,
        };
        size.saturating_add(16)
    }

    /// Returns the number of its own items, if it is a list.
    pub(crate) fn items(&self) -> usize {
        match self {
            Reply::Array(items) => items.len(),
            Reply::Map(pairs) => 2 * pairs.len(),
            _ => 0,
        }
    }

    /// Copies its strings, since each may hold the memory of a whole value.
    pub(crate) fn detach(&mut self) {
        match self {
            Reply::Bulk(bytes) => *bytes = Bytes::copy_from_slice(bytes),
            Reply::Array(items) => items.iter_mut().for_each(Reply::detach),
            Reply::Map(pairs) => {
                pairs.iter_mut().flat_map(|(key, value)| [key, value]).for_each(Reply::detach)
            }
            _ => {}
        }
    }

    /// Appends the bytes of the reply.
    pub(crate) fn write(&self, version: Version, to: &mut BytesMut) {
        let is_three = version == Version::Three;
        match self {
            Reply::Simple(word) => line(to, b'+', word.as_bytes()),
            #[cfg(feature = "scripts")]
            Reply::Typed(typed) => typed.write(version, to),
            Reply::Error(text) => line(to, b'-', text.as_bytes()),
            Reply::Integer(number) => head(to, b':', *number),
            Reply::Bulk(bytes) => bulk(to, bytes),
            Reply::Text(text) if is_three => verbatim(to, b"txt", text.as_bytes()),
            Reply::Text(text) => bulk(to, text.as_bytes()),
            Reply::Null | Reply::NullArray if is_three => to.extend_from_slice(b"_\r\n"),
            Reply::Null => to.extend_from_slice(b"$-1\r\n"),
            Reply::NullArray => to.extend_from_slice(b"*-1\r\n"),
            Reply::Array(items) => list(to, b'*', items, version),
            Reply::Set(items) => list(to, if is_three { b'~' } else { b'*' }, items, version),
            Reply::Push(items) => list(to, if is_three { b'>' } else { b'*' }, items, version),
            Reply::Several(items) => items.iter().for_each(|item| item.write(version, to)),
            Reply::Map(pairs) => {
                let (kind, each) = if is_three { (b'%', 1) } else { (b'*', 2) };
                head(to, kind, pairs.len() * each);
                for (key, value) in pairs {
                    key.write(version, to);
                    value.write(version, to);
                }
            }
        }
    }
}

fn bulk(to: &mut BytesMut, bytes: &[u8]) {
    head(to, b'$', bytes.len());
    to.extend_from_slice(bytes);
    to.extend_from_slice(b"\r\n");
}

fn verbatim(to: &mut BytesMut, format: &[u8; 3], text: &[u8]) {
    head(to, b'=', text.len() + 4);
    [format, &b":"[..], text, b"\r\n"].iter().for_each(|part| to.extend_from_slice(part));
}

fn list(to: &mut BytesMut, kind: u8, items: &[Reply], version: Version) {
    head(to, kind, items.len());
    items.iter().for_each(|item| item.write(version, to));
}

pub(super) fn head(to: &mut BytesMut, kind: u8, number: impl core::fmt::Display) {
    to.put_u8(kind);
    // Writing to memory does not fail.
    let _ = write!(to, "{number}\r\n");
}

/// Writes a line. Line ends in the text would end the reply.
fn line(to: &mut BytesMut, kind: u8, text: &[u8]) {
    to.put_u8(kind);
    to.extend(text.iter().map(|byte| if matches!(byte, b'\r' | b'\n') { b' ' } else { *byte }));
    to.extend_from_slice(b"\r\n");
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use super::*;

    #[test]
    fn each_version_has_its_own_nulls_maps_and_texts() {
        let written = |reply: &Reply, version| {
            let mut bytes = BytesMut::new();
            reply.write(version, &mut bytes);
            String::from_utf8(bytes.into()).expect("text")
        };
        let map = Reply::Map(vec![(Reply::bulk("a"), Reply::Integer(-1))]);
        let list = Reply::Array(vec![
            Reply::Null,
            Reply::NullArray,
            Reply::Text("hi".into()),
            Reply::OK,
            map,
        ]);
        let two = "*5\r\n$-1\r\n*-1\r\n$2\r\nhi\r\n+OK\r\n*2\r\n$1\r\na\r\n:-1\r\n";
        let three = "*5\r\n_\r\n_\r\n=6\r\ntxt:hi\r\n+OK\r\n%1\r\n$1\r\na\r\n:-1\r\n";
        assert_eq!(
            (written(&list, Version::Two), written(&list, Version::Three)),
            (two.into(), three.into())
        );
        assert!(list.size() >= two.len());
        assert_eq!(written(&Reply::Error("ERR a\r\nb".into()), Version::Two), "-ERR a  b\r\n");
    }
}
