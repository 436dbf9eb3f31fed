//! Decodes every kind of message and entry. What is decoded must be printable, and must survive
//! encoding and decoding.

use arbitrary::Unstructured;
use bytes::Bytes;
use diskeyval_proto::inspect::decode::Format;
use diskeyval_proto::inspect::{Ear, Said};

use crate::seeds::scene;
use crate::write;

/// The first byte chooses between raw bytes and messages that are encoded from them.
pub fn run(bytes: &[u8]) {
    let Some((&how, rest)) = bytes.split_first() else { return };
    match how % 4 {
        0 => read(rest),
        1 => {
            for format in [Format::Entry, Format::Batch, Format::Records, Format::Slot] {
                again(format, Bytes::copy_from_slice(rest));
            }
        }
        2 => {
            if let Ok(body) = write::frame(&scene(), &mut Unstructured::new(rest)) {
                read(&body);
            }
        }
        _ => {
            if let Ok(entry) = write::entry(&scene(), &mut Unstructured::new(rest)) {
                again(Format::Entry, entry.clone().into());
                if let Some(said) = Said::parse(entry.into()) {
                    assert_eq!(said.to_string().lines().count(), 1, "{said}");
                }
            }
        }
    }
}

/// Decodes a frame, as part of a stream and by itself.
fn read(body: &[u8]) {
    let mut ear = Ear::default();
    ear.push(write::framed(body).into());
    let word = ear.next_word();
    assert_eq!(word.is_some(), again(Format::Frame, Bytes::copy_from_slice(body)));
    if let Some(word) = word {
        assert_eq!(word.to_string().lines().count(), 1, "{word}");
        let _ = (word.kind(), word.claim(), word.is_routine());
    }
}

/// Decodes a value, encodes it, and decodes it again. Returns whether it is valid.
pub(crate) fn again(format: Format, bytes: Bytes) -> bool {
    let Some(value) = format.decode(&bytes) else { return false };
    let written = value.encode();
    let same = format.decode(&written).expect("what was written is read");
    assert_eq!(
        format!("{same:?}"),
        format!("{value:?}"),
        "{format:?} of {bytes:x?} as {written:x?}"
    );
    assert_eq!(same.encode(), written);
    true
}
