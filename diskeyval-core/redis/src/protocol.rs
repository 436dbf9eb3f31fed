//! The Redis protocol (RESP2 and RESP3): requests from bytes, and replies to bytes.

pub(crate) mod glob;
mod reply;
mod request;
mod unwritten;

use alloc::borrow::Cow;
use alloc::format;
use alloc::string::String;

use bytes::Bytes;

#[cfg(feature = "scripts")]
pub(crate) use reply::Typed;
pub(crate) use reply::{Reply, Version};
pub(crate) use request::{Bounds, Parser, ProtocolError, Words, integer};
pub(crate) use unwritten::{PART, Unwritten};

/// An error reply. Its first word is its code: `ERR`, for example.
pub(crate) type Failure = Cow<'static, str>;

/// The result of a command.
pub(crate) type Outcome = Result<Reply, Failure>;

pub(crate) const WRONG_TYPE: &str =
    "WRONGTYPE Operation against a key holding the wrong kind of value";
pub(crate) const SYNTAX: &str = "ERR syntax error";
pub(crate) const NOT_AN_INTEGER: &str = "ERR value is not an integer or out of range";
pub(crate) const OVERFLOW: &str = "ERR increment or decrement would overflow";

pub(crate) fn wrong_number(name: &str) -> Failure {
    format!("ERR wrong number of arguments for '{name}' command").into()
}

pub(crate) fn unknown_subcommand(words: &[Bytes], command: &str) -> Failure {
    format!("ERR unknown subcommand '{}'. Try {command} HELP.", cut(&words[1], 128)).into()
}

pub(crate) fn unknown_command(words: &[Bytes]) -> Failure {
    let mut start = String::new();
    for word in &words[1..] {
        if start.len() >= 128 {
            break;
        }
        start = format!("{start}'{}' ", cut(word, 128 - start.len()));
    }
    format!("ERR unknown command '{}', with args beginning with: {start}", cut(&words[0], 128))
        .into()
}

/// Returns the start of a text.
fn cut(text: &[u8], most: usize) -> String {
    String::from_utf8_lossy(&text[..text.len().min(most)]).into_owned()
}
