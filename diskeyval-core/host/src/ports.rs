//! The three ports that both adapters share: for Redis clients, for monitoring, and for operators. Each has its own sockets and threads.

pub(crate) mod connections;
#[cfg(unix)]
pub(crate) mod control;
#[cfg(not(unix))]
#[path = "ports/no_control.rs"]
pub(crate) mod control;
pub(crate) mod monitor;
pub(crate) mod redis;

/// The name of the control socket in the directory of a node.
pub const CONTROL_SOCKET: &str = "control.sock";
