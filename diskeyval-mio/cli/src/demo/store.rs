//! Where a client of the demo reads and writes.

use std::sync::Arc;

use diskeyval_host::{Handle, wait};
use diskeyval_mio::{Error, Expect, Read, Swap};

use super::clients::text;
use super::node::Node;

/// The result of an operation, and its revision if the store tells it.
pub type Answer<T> = Result<(T, Option<u64>), Error>;

/// The operations of a client.
pub trait Store: Send {
    /// Sets a key.
    fn set(&mut self, key: &str, value: &str) -> Answer<()>;

    /// Returns the value of a key, by a linearizable read.
    fn get(&mut self, key: &str) -> Answer<Option<String>>;

    /// Deletes a key, and returns whether it existed.
    fn delete(&mut self, key: &str) -> Answer<bool>;

    /// Sets the key if it has this value, or none. Returns whether it did.
    fn compare_and_set(&mut self, key: &str, expect: Option<&str>, value: &str) -> Answer<bool>;
}

/// The node in the process of the client.
pub(super) struct Local(pub(super) Arc<dyn Node>);

impl AsRef<Handle> for Local {
    fn as_ref(&self) -> &Handle {
        self.0.handle()
    }
}

/// A node, or a remote client.
impl<T: AsRef<Handle> + Send> Store for T {
    fn set(&mut self, key: &str, value: &str) -> Answer<()> {
        let commit = wait(T::as_ref(self).set(key, value))?;
        Ok(((), Some(commit.revision)))
    }

    fn get(&mut self, key: &str) -> Answer<Option<String>> {
        let found = wait(T::as_ref(self).get_with(key, Read::Linearizable))?;
        Ok((found.as_ref().map(|found| text(&found.value)), found.map(|found| found.revision)))
    }

    fn delete(&mut self, key: &str) -> Answer<bool> {
        let deleted = wait(T::as_ref(self).delete(key))?;
        Ok((deleted.found, Some(deleted.revision)))
    }

    fn compare_and_set(&mut self, key: &str, expect: Option<&str>, value: &str) -> Answer<bool> {
        let expected =
            expect.map_or(Expect::Absent, |value| Expect::Value(value.to_owned().into()));
        Ok(match wait(T::as_ref(self).compare_and_set(key, expected, value))? {
            Swap::Swapped { revision } => (true, Some(revision)),
            Swap::Mismatch { revision, .. } => (false, Some(revision)),
        })
    }
}
