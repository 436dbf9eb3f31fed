//! Recognizes the messages of remote clients without decoding them.

use serde::Deserialize;

/// The tag of `Frame::Client` on the wire.
const CLIENT_FRAME: u8 = 9;

/// The variant of a [`ClientMessage`](super::ClientMessage). The first bytes of a frame show it,
/// however large the message is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
pub(crate) enum ClientTag {
    Hello,
    OpenSession,
    EndSession,
    Write,
    Ask,
    Welcome,
    Session,
    Written,
    Answer,
    Members,
    ReadBack,
    PreviousOutOfMemory,
    Observe,
    Entries,
    State,
    LedBy,
    PreviousRejected,
    Describe,
    Survey,
    Contact,
}

impl ClientTag {
    /// Returns the variant of the message whose frame begins so, or `None` if it is a message
    /// between nodes.
    pub(crate) fn of_head(head: &[u8]) -> Option<ClientTag> {
        let (frame, tag): (u8, ClientTag) = postcard::from_bytes(head).ok()?;
        (frame == CLIENT_FRAME).then_some(tag)
    }
}

/// How a write of a client has ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WrittenTag {
    Ok,
    Unknown,
    Refused,
}

impl WrittenTag {
    /// Returns the result in the first bytes of a `Written`, however long its reason is.
    pub(crate) fn of_head(head: &[u8]) -> Option<WrittenTag> {
        let (_tags, _seq, _attempt, result): ([u8; 2], u64, u32, Result<(), u8>) =
            postcard::from_bytes(head).ok()?;
        Some(match result {
            Ok(()) => WrittenTag::Ok,
            Err(0) => WrittenTag::Unknown,
            Err(_) => WrittenTag::Refused,
        })
    }
}

#[cfg(test)]
mod tests {
    use alloc::string::ToString;

    use super::super::ClientMessage;
    use super::*;

    /// The error for an unknown variant lists all variants, in their order.
    #[test]
    fn each_message_of_a_client_has_its_tag() {
        let messages =
            serde_json::from_str::<ClientMessage>("\"?\"").expect_err("no variant").to_string();
        let tags = serde_json::from_str::<ClientTag>("\"?\"").expect_err("no variant").to_string();
        assert!(tags.contains("`ReadBack`"), "{tags}");
        assert_eq!(tags, messages);
    }
}
