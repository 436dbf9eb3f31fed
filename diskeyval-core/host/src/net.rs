//! The connections between nodes and to remote clients. This module decides about them, and the
//! adapters own their sockets.

pub(crate) mod connections;
pub(crate) mod discovery;
pub(crate) mod file_limit;
mod handshakes;
pub(crate) mod inbound;
pub(crate) mod io;
pub(crate) mod loopback;
pub(crate) mod renewal;
pub(crate) mod rotation;
pub(crate) mod secret;
pub(crate) mod send;
pub(crate) mod sockets;
