//! Helpers for the connections between nodes and to remote clients. The adapters own these sockets.

pub(crate) mod discovery;
pub(crate) mod file_limit;
pub(crate) mod handshakes;
pub(crate) mod inbound;
pub(crate) mod loopback;
pub(crate) mod renewal;
pub(crate) mod rotation;
pub(crate) mod secret;
pub(crate) mod send;
