#![doc = include_str!("../README.md")]
// Lua and the log link std, but this crate cannot name its sockets, files, threads or clocks.
#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;
#[cfg(test)]
extern crate std;

mod claims;
mod client;
mod command;
mod common;
mod expiry;
mod flush;
mod glob;
mod groups;
mod hashes;
mod ids;
mod keys;
#[cfg(any(test, feature = "inspect"))]
mod local;
mod messages;
mod portion;
mod refusal;
mod reply;
mod request;
mod round;
#[cfg_attr(not(feature = "scripts"), path = "no_scripts.rs")]
mod scripts;
mod sentinel;
mod server;
mod session;
mod space;
mod strings;
#[cfg(test)]
mod tests;
mod tools;
mod transaction;
mod users;

pub use common::{Clock, Settings};
pub use ids::{ClientId, RequestId};
#[cfg(any(test, feature = "inspect"))]
pub use local::LocalRedis;
pub use portion::{Done, Job};
pub use server::{Answer, Ask, Server};
pub use users::Users;

/// The target of all log events. Programs filter by this path, which the server has in `diskeyval-core`.
const LOG: &str = "diskeyval_core::host::redis";

/// The version of Redis whose commands and errors these are.
const REDIS_VERSION: &str = "7.0.15";

/// The stack of a thread that runs scripts. Lua nests up to 200 calls of its library, some with large buffers.
pub const SCRIPT_STACK: usize = 8 << 20;

const WRONG_TYPE: &str = "WRONGTYPE Operation against a key holding the wrong kind of value";
const SYNTAX: &str = "ERR syntax error";
const NOT_AN_INTEGER: &str = "ERR value is not an integer or out of range";
