//! Keys that are copied from another Redis server, in the form in which this one stores them.

use bytes::Bytes;

use crate::commands::{encode_hash, is_hash};
use crate::transaction::{DATABASES, Keyspace, RESERVED};

/// Returns the key of the store for a name in a database.
///
/// # Errors
/// Why no client could read that key.
pub fn key(database: u64, name: &Bytes) -> Result<Bytes, &'static str> {
    match u8::try_from(database) {
        _ if name.starts_with(RESERVED.as_bytes()) => {
            Err("keys that begin with __redis__/ are reserved")
        }
        Ok(database @ ..DATABASES) => Ok(Keyspace { database, user: None }.stored(name)),
        _ => Err("there are only the databases 0 to 15"),
    }
}

/// Returns the value for a string.
///
/// # Errors
/// Why no client could read that string.
pub fn string(value: Bytes) -> Result<Bytes, &'static str> {
    if is_hash(&value) {
        Err("the value begins with the bytes that mark a hash")
    } else {
        Ok(value)
    }
}

/// Returns the value for a hash with these fields and their values.
pub fn hash(fields: &[[Bytes; 2]]) -> Bytes {
    encode_hash(fields)
}
