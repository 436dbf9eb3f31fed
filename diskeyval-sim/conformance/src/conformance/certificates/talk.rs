//! The few messages of the protocol that a test peer needs, as [the
//! manual](https://docs.rs/diskeyval-core) describes them (`docs/internals/wire-format.md`). The
//! suite deliberately does not use the definitions of the core.

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

/// The oldest version of the protocol that a node speaks.
const VERSION: u16 = 7;

/// The hello of one side of a connection.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Hello {
    pub(super) versions: (u16, u16),
    pub(super) cluster_name: String,
    pub(super) cluster: Option<u128>,
    pub(super) node: String,
    pub(super) incarnation: u128,
    pub(super) boot: u128,
    /// 0 means in memory.
    pub(super) storage: u32,
    pub(super) initial_members: Option<u64>,
    pub(super) seated: Option<u64>,
    /// Index and term.
    pub(super) configuration: (u64, u64),
    pub(super) named: Option<u64>,
    /// `HOST:PORT`.
    pub(super) address: Option<String>,
    pub(super) leader_priority: u8,
    pub(super) damaged: bool,
}

impl Hello {
    /// Returns the hello of a node that was started with these initial members, and has no contact
    /// with any yet.
    pub(super) fn of(node: &str, members: [&str; 2]) -> Hello {
        let mut members = members;
        members.sort_unstable();
        let listed: Vec<u8> =
            members.iter().flat_map(|id| [id.as_bytes(), &[0]].concat()).collect();
        Hello {
            versions: (VERSION, VERSION),
            cluster_name: "diskeyval".into(),
            cluster: None,
            node: node.into(),
            incarnation: 77,
            boot: 78,
            storage: 0,
            initial_members: Some(xxh3_64(&listed)),
            seated: None,
            configuration: (0, 0),
            named: None,
            address: None,
            leader_priority: 0,
            damaged: false,
        }
    }
}

/// A frame, as far as test peers need it.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Message {
    Hello(Hello),
    Welcome(Hello),
    Confirm,
    Goodbye(String),
    Other,
}

impl Message {
    pub(super) fn to_frame(&self) -> Vec<u8> {
        let body = match self {
            Message::Hello(hello) => postcard::to_vec(&(0_u32, hello)),
            Message::Welcome(hello) => postcard::to_vec(&(1_u32, VERSION, hello)),
            Message::Confirm => postcard::to_vec(&2_u32),
            Message::Goodbye(reason) => postcard::to_vec(&(3_u32, reason)),
            Message::Other => postcard::to_vec(&4_u32),
        };
        let body = body.expect("it can be written");
        [&u32::try_from(body.len()).expect("short").to_le_bytes(), &body[..]].concat()
    }

    /// Removes the first complete frame from the received bytes.
    pub(super) fn take_from(received: &mut Vec<u8>) -> Option<Message> {
        let length: [u8; 4] = received.get(..4)?.try_into().ok()?;
        let length = u32::from_le_bytes(length) as usize;
        let body = received.get(4..4 + length)?;
        let word = match postcard::take_from_bytes::<u32>(body) {
            Ok((0, rest)) => postcard::from_bytes(rest).map(Message::Hello),
            Ok((1, rest)) => {
                postcard::from_bytes::<(u16, Hello)>(rest).map(|(_, hello)| Message::Welcome(hello))
            }
            Ok((2, _)) => Ok(Message::Confirm),
            Ok((3, rest)) => postcard::from_bytes(rest).map(Message::Goodbye),
            // A peer that repeats the versions of the node gets a code, fields and a text.
            Ok((12, rest)) => postcard::from_bytes::<(u16, Vec<u8>, String)>(rest)
                .map(|(_, _, text)| Message::Goodbye(text)),
            _ => Ok(Message::Other),
        };
        let word = word.unwrap_or_else(|why| panic!("a node says what nobody understands: {why}"));
        received.drain(..4 + length);
        Some(word)
    }
}
