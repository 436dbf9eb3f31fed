//! The three ports that both adapters share: for Redis clients, for monitoring, and for operators.
//! Each has its own sockets and threads.

pub(crate) mod connections;
pub(crate) mod control;
mod for_handle;
pub(crate) mod monitor;
#[cfg_attr(not(feature = "redis"), path = "ports/no_redis.rs")]
pub(crate) mod redis;
pub(crate) mod remote;

/// The name of the control socket in the directory of a node.
pub const CONTROL_SOCKET: &str = "control.sock";
