//! Which client has sent a batch.

use core::fmt;

use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::{xxh3_64, xxh3_64_with_seed};

use crate::types::LeaseId;

/// Random number of a client's process. A program that knows it can use the leases of that process.
///
/// If the process is an instance of the client, only the first 6 bytes are random. The next 6 stand
/// for the instance, and the last 4 for the name in the certificate, which a client cannot choose.
/// So a node finds the sessions of former processes.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct ClientKey(pub(crate) u128);

impl ClientKey {
    /// The key of all replicas with discovery. It is not zero: that is the owner of the leases of
    /// other nodes, and a snapshot has the sessions of clients only if a lease has another owner.
    pub(crate) const OBSERVERS: ClientKey = ClientKey(1);

    /// Returns `true` if no remote client may have this key.
    pub(crate) fn is_reserved(self) -> bool {
        self.0 <= ClientKey::OBSERVERS.0
    }

    /// Returns the key of a process that is this instance of a client.
    pub(crate) fn of_instance(random: u128, client: &str, instance: &str) -> ClientKey {
        let mut bytes = random.to_le_bytes();
        let client = xxh3_64(client.as_bytes());
        let instance = xxh3_64_with_seed(instance.as_bytes(), client);
        bytes[6..12].copy_from_slice(&instance.to_le_bytes()[..6]);
        bytes[12..].copy_from_slice(&client.to_le_bytes()[..4]);
        ClientKey(u128::from_le_bytes(bytes))
    }

    /// Returns `true` if this can be the key of an instance of the client with this name.
    pub(crate) fn is_instance_of(self, client: &str) -> bool {
        self.0.to_le_bytes()[12..] == xxh3_64(client.as_bytes()).to_le_bytes()[..4]
    }

    /// Returns `true` if the other key belongs to another process of the same instance.
    pub(crate) fn replaces(self, other: ClientKey) -> bool {
        self != other && self.0.to_le_bytes()[6..] == other.0.to_le_bytes()[6..]
    }
}

/// Hides the number.
impl fmt::Debug for ClientKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ClientKey")
    }
}

/// The client of a batch. It uses no leases but its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct ClientWrite {
    pub(crate) client: ClientKey,
    /// A batch without a number concerns the session itself, and can be repeated.
    pub(crate) number: Option<ClientNumber>,
}

/// The number of a client's write. It is applied once, whatever nodes it was sent to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct ClientNumber {
    /// The session: a lease of the client.
    pub(crate) session: LeaseId,
    pub(crate) seq: u64,
    /// Low-water mark: all writes of the session with lower numbers have ended.
    pub(crate) floor: u64,
}
