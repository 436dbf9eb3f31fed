//! A command that a remote client has sent, with the rights of that client.

use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;

use bytes::Bytes;

use crate::types::KeyRange;

/// What a remote client asks of the driver.
#[derive(Clone, Hash)]
pub struct RemoteCommand {
    /// The name in the certificate of the client.
    pub client: String,
    pub(crate) is_of_admin: bool,
    /// The keys that each rule of the client lets it read.
    pub(crate) readable: Vec<KeyRange>,
    /// What the client has sent.
    pub request: Bytes,
}

impl RemoteCommand {
    /// Returns `true` if the client may administer this node.
    pub fn is_of_admin(&self) -> bool {
        self.is_of_admin
    }

    /// Returns `true` if the client may read all keys of a range.
    pub fn may_read(&self, range: &KeyRange) -> bool {
        self.readable.iter().any(|readable| range.is_within(readable))
    }
}

/// Leaves out the request, which may have keys and values.
impl fmt::Debug for RemoteCommand {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RemoteCommand").field("client", &self.client).finish_non_exhaustive()
    }
}
