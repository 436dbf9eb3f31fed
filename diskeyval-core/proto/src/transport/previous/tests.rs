//! The bytes and sentences here are those of 0.2.0. They never change.

use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;

use super::*;
use crate::testkit::id;
use crate::transport::coded::tests::close_reasons;
use crate::transport::sent_status::tests::full_status;
use crate::transport::{Failure, Frame, frame};
use crate::types::{CloseReason, Refusal};

fn body(write: impl FnOnce(&mut BytesMut)) -> Bytes {
    let mut out = BytesMut::new();
    write(&mut out);
    out.freeze().slice(frame::LENGTH..)
}

fn goodbye(sentence: &str) -> Bytes {
    postcard::to_vec(&(3_u8, sentence)).expect("memory").into()
}

/// Returns what a client with a log of 9 bytes makes of a message.
fn arrived(body: &[u8]) -> ClientMessage {
    match Frame::parse(&Bytes::copy_from_slice(body)) {
        Ok(Frame::Client(ClientMessage::PreviousOutOfMemory(message))) => message.into_written(),
        Ok(Frame::Client(ClientMessage::PreviousRejected(message))) => message.into_written(9),
        Ok(Frame::Client(message)) => message,
        other => panic!("{other:?}"),
    }
}

#[test]
fn each_sentence_that_decides_is_sent_and_understood() {
    let sentences = [
        "dialled a, but the certificate there is that of b",
        "its certificate is that of a client, and this node does not let it in: allow it there \
         (`--allow-client NAME`)",
        "the node serves no clients now: it is not admitted, or knows no leader",
        "its certificate carries this node's own name",
        "it is not a member of this cluster: add it first (`add ID=HOST:PORT`, at a member)",
        "neither node belongs to a cluster yet: start the initial members first",
        "its name is in use by a living process (incarnation 000000000000000000000000000000ab)",
        "another life of it was given its seat meanwhile",
        "it was removed from this cluster",
        "another connection to the same node is kept",
        "certificates were renewed, and this connection used the former ones",
        "it has acknowledged the log up to 7 and no longer holds it: its storage was put back or \
         lost",
        "it was silent for too long",
        "the node is only just starting",
        "the node stops",
        "there is no cluster until an operator brings its volumes back, restores a backup, or runs \
         `diskeyval ctl init` for a new one; the node serves no clients now: it is not admitted, \
         or knows no leader",
        "it is a copy of the process at h:1",
    ];
    let mut typed = Vec::new();
    for reason in close_reasons() {
        let sent = body(|out| wire::write_goodbye(out, &reason, Release::Previous));
        let Ok(Frame::Goodbye { reason: arrived }) = Frame::parse(&sent) else { panic!() };
        if arrived == reason {
            typed.push(sent);
        } else {
            assert_eq!(arrived, CloseReason::Other(alloc::format!("{reason}")));
        }
    }
    assert_eq!(typed, sentences.map(goodbye));
}

#[test]
fn a_sentence_with_wrong_details_stays_a_text() {
    for sentence in ["it is a copy of the process at ", "dialled a", "the node stops soon"] {
        assert_eq!(reason_of(sentence.into()), CloseReason::Other(sentence.into()));
    }
}

#[test]
fn failures_are_sent_and_understood_as_text() {
    let by_node = |is_temporary| Refusal::ByNode { why: "w".into(), is_temporary };
    let overloaded = b"\x017overloaded (limit `maxWrites`): slow down and try again";
    for (failure, bytes) in [
        (Failure::Unknown, &[0][..]),
        (Failure::Unable(by_node(true)), &[1, 1, b'w']),
        (Failure::Unable(Refusal::Overloaded { limit: "maxWrites" }), overloaded),
        (Failure::Refused(by_node(false)), &[2, 1, b'w', 0]),
        (Failure::Refused(by_node(true)), &[2, 1, b'w', 1]),
    ] {
        let failure = || failure.clone();
        for (message, before) in [
            (ClientMessage::Session(Err(failure())), &[9, 6, 1][..]),
            (
                ClientMessage::Written { seq: 3, attempt: 4, result: Err(failure()) },
                &[9, 7, 3, 4, 1],
            ),
            (
                ClientMessage::Answer { question: 3, applied: 4, answer: Err(failure()) },
                &[9, 8, 3, 4, 1],
            ),
        ] {
            let expected = [before, bytes].concat();
            assert_eq!(body(|out| write_client(out, message.clone(), false)), expected);
            assert_eq!(arrived(&expected), message);
        }
    }
}

#[test]
fn some_refusals_of_writes_have_messages_of_their_own() {
    let written =
        |why| ClientMessage::Written { seq: 1, attempt: 2, result: Err(Failure::Refused(why)) };
    let out_of_memory = Refusal::OutOfMemory { used: 3, quota: 4, member: id("n") };
    for (refusal, bytes, is_for_clients) in [
        (out_of_memory, &[9, 11, 1, 2, 3, 4, 1, b'n'][..], true),
        (Refusal::NotYet { why: "w".into() }, &[9, 16, 1, 2, 1, 1, b'w'], true),
        (Refusal::DiskFull, &[9, 16, 1, 2, 0, 4], false),
        (Refusal::LogFull { limit: 9 }, &[9, 16, 1, 2, 0, 2], false),
    ] {
        let sent =
            |is_observer| body(|out| write_client(out, written(refusal.clone()), is_observer));
        assert_eq!(sent(true), bytes);
        assert_eq!(arrived(bytes), written(refusal.clone()));
        let as_text = Refusal::ByNode { why: alloc::format!("{refusal}"), is_temporary: true };
        let at_client = if is_for_clients { refusal.clone() } else { as_text };
        assert_eq!(arrived(&sent(false)), written(at_client));
    }
}

#[test]
fn denied_access_is_a_lasting_refusal() {
    let denied = Failure::Refused(Refusal::AccessDenied { why: "w".into() });
    let sent = body(|out| write_client(out, ClientMessage::Session(Err(denied)), false));
    assert_eq!(sent[..], [9, 6, 1, 2, 1, b'w', 0]);
}

#[test]
fn a_status_is_sent_and_understood_in_three_parts() {
    let answer = Ok(ClientReply::of_status(full_status()));
    let message = ClientMessage::Answer { question: 1, applied: 2, answer };
    let sent = body(|out| write_client(out, message, true));
    let hex: String = sent.iter().map(|byte| alloc::format!("{byte:02x}")).collect();
    let expected = "\
        090801020007c00301030000010168010173000001016f01016801017a000001017301010506030001017a00\
        0101016101016401016f03010163000001010000066e6f64652d318080808080808080808080808020010505\
        030701066e6f64652d31640764640300e80702ffffffffffffffffffffffffffffffffffff0303066e6f6465\
        2d31000b3132372e302e302e313a31018080808080808080808080808020010000016400066e6f64652d3200\
        0b3132372e302e302e313a310180808080808080808080808080400101ac01697473206469726563746f7279\
        2077617320726573746f7265642066726f6d20616e206f6c64657220636f70792c206f7220686173206c6f73\
        74207772697465732c20736f20697420646f6573206e6f7420636f756e7420696e2074686973207465726d3a\
        2073746f702069742c206d6f766520697473206469726563746f727920617761792c20616e64207374617274\
        20697420616761696e207769746820616e20656d707479206f6e650101640100d00f066e6f64652d33000b31\
        32372e302e302e313a3101808080808080808080808080806001000001640001017400000300000000010101\
        05302e332e3001030104000000000000";
    assert_eq!(hex, expected);
    let ClientMessage::Answer { answer: Ok(reply), .. } = arrived(&sent) else { panic!() };
    assert_eq!(reply.status(), Some(full_status()));
}
