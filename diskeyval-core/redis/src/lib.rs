#![doc = include_str!("../README.md")]
// Lua and the log link std, but this crate cannot name its sockets, files, threads or clocks.
#![no_std]
#![forbid(unsafe_code)]

extern crate alloc;
#[cfg(test)]
extern crate std;

mod commands;
pub mod copied;
mod ids;
#[cfg(any(test, feature = "inspect"))]
mod local;
mod log;
mod protocol;
mod server;
#[cfg(test)]
mod tests;
mod transaction;
mod users;

pub use commands::{Clock, Settings};
pub use ids::{ClientId, RequestId};
#[cfg(any(test, feature = "inspect"))]
pub use local::LocalRedis;
pub use server::{Answer, Ask, Endpoints, Job, JobResult, Server};
pub use users::Users;

/// The version of Redis whose commands and errors these are.
const REDIS_VERSION: &str = "7.0.15";

/// The stack of a thread that runs scripts. Lua nests up to 200 calls of its library, some with
/// large buffers.
pub const SCRIPT_STACK: usize = 8 << 20;
