//! The commands: what each one does to a transaction. [`table`] lists them.

mod admission;
mod block;
mod cache;
mod call;
mod dates;
pub(crate) mod effort;
mod expiry;
mod floats;
mod flush;
mod hash_encoding;
mod hashes;
mod introspection;
mod keys;
mod publish;
mod pubsub;
#[cfg_attr(not(feature = "scripts"), path = "commands/no_scripts.rs")]
mod scripts;
mod shared;
mod strings;
mod subscribers;
pub(crate) mod table;
mod writes;

pub(crate) use admission::{Caller, NO_CHANNEL};
pub(crate) use block::{Block, Multi, queued_size};
pub(crate) use call::{Call, Postponed, SMALL_REPLY};
pub(crate) use flush::Flush;
pub(crate) use hash_encoding::{encode_hash, is_hash};
pub(crate) use introspection::sentinel_info;
pub(crate) use publish::{MESSAGES, Message};
pub(crate) use pubsub::{Survey, Topic};
pub(crate) use shared::{CacheUpdate, Shared};
pub use shared::{Clock, Settings};
pub(crate) use subscribers::{Subscribers, Subscription};
pub(crate) use table::{Command, Run, ServerCommand};
pub(crate) use writes::{BlindWrite, ReplyFrom, Write, WritePlan};
