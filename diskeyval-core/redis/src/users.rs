//! Who may connect, and what each user may do.
//!
//! ```text
//! web write=app/ read=flags/ password=old password=new
//! ```

mod file;

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;
use core::fmt;

/// The user of a client that only gives a password.
pub(crate) const DEFAULT: &str = "default";

#[derive(Default)]
pub(crate) struct User {
    pub(crate) name: String,
    passwords: Vec<String>,
    /// Prefixes of keys and channels, and whether it may write there.
    rights: Vec<(String, bool)>,
}

impl User {
    pub(crate) fn may(&self, name: &[u8], writes: bool) -> bool {
        self.rights.iter().any(|(prefix, may_write)| {
            name.starts_with(prefix.as_bytes()) && (*may_write || !writes)
        })
    }

    pub(crate) fn only_reads(&self) -> bool {
        self.rights.iter().all(|(_, may_write)| !may_write)
    }

    /// Returns the prefixes that the user may read, or write, sorted. None begins with another.
    pub(crate) fn prefixes(&self, writes: bool) -> Vec<&[u8]> {
        let allowed = self.rights.iter().filter(|(_, may_write)| *may_write || !writes);
        let mut prefixes: Vec<&[u8]> = allowed.map(|(prefix, _)| prefix.as_bytes()).collect();
        prefixes.sort_unstable();
        prefixes.dedup_by(|later, earlier| later.starts_with(earlier));
        prefixes
    }
}

impl fmt::Debug for User {
    /// Omits the passwords.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("User").field("name", &self.name).finish_non_exhaustive()
    }
}

/// All users. If there are none, clients need no password.
#[derive(Clone, Debug, Default)]
pub struct Users(BTreeMap<String, Arc<User>>);

impl Users {
    fn add(&mut self, user: User) -> Result<(), String> {
        let former = self.0.insert(user.name.clone(), Arc::new(user));
        former.map_or(Ok(()), |_| Err("the user is defined twice: give it one line".into()))
    }

    /// Adds the default user, with all rights.
    pub fn add_default(&mut self, password: String) -> Result<(), String> {
        let user = User {
            name: DEFAULT.into(),
            passwords: vec![password],
            rights: vec![(String::new(), true)],
        };
        self.add(user).map_err(|_| {
            "it defines the user `default`, which has a password already: remove one of the two"
                .into()
        })
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn get(&self, name: &str) -> Option<&Arc<User>> {
        self.0.get(name)
    }

    /// Returns the user with this name and password.
    pub(crate) fn find(&self, name: &[u8], password: &[u8]) -> Option<&Arc<User>> {
        let user = self.get(core::str::from_utf8(name).ok()?)?;
        user.passwords.iter().any(|right| same(right.as_bytes(), password)).then_some(user)
    }
}

/// Compares two secrets in a time that does not depend on where they differ.
fn same(right: &[u8], given: &[u8]) -> bool {
    let differences = right.iter().zip(given).fold(0, |sum, (right, given)| sum | (right ^ given));
    right.len() == given.len() && core::hint::black_box(differences) == 0
}
