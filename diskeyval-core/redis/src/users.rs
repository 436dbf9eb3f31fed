//! Who may connect, and what each user may do.
//!
//! ```text
//! web write=app/ read=flags/ password=old password=new
//! ```

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;
use core::fmt;

/// The user of a client that only gives a password.
pub(super) const DEFAULT: &str = "default";

#[derive(Default)]
pub(super) struct User {
    pub(super) name: String,
    passwords: Vec<String>,
    /// Prefixes of keys and channels, and whether it may write there.
    rights: Vec<(String, bool)>,
}

impl User {
    pub(super) fn may(&self, name: &[u8], writes: bool) -> bool {
        self.rights
            .iter()
            .any(|(prefix, may_write)| name.starts_with(prefix.as_bytes()) && (*may_write || !writes))
    }

    pub(super) fn only_reads(&self) -> bool {
        self.rights.iter().all(|(_, may_write)| !may_write)
    }

    /// Reads a line. An error quotes nothing of it: any word may be a password.
    fn parse(line: &str) -> Result<User, String> {
        let mut words = line.split_whitespace();
        let name =
            words.next().filter(|name| !name.contains('=')).ok_or("begin with the name of the user")?;
        let mut user = User { name: name.to_string(), ..User::default() };
        for (nth, word) in (2..).zip(words) {
            match word.split_once('=').map_or((word, None), |(what, text)| (what, Some(text))) {
                (_, Some("")) => {
                    return Err(format!("word {nth} has nothing after `=`: leave no space there"));
                }
                ("password", Some(password)) => user.passwords.push(password.to_string()),
                (right @ ("read" | "write"), prefix) => {
                    user.rights.push((prefix.unwrap_or_default().to_string(), right == "write"))
                }
                _ => {
                    return Err(format!(
                        "word {nth} is none of `read`, `write`, `read=PREFIX`, `write=PREFIX` and `password=TEXT`"
                    ));
                }
            }
        }
        match (user.passwords.is_empty(), user.rights.is_empty()) {
            (true, _) => Err("the user has no password: add `password=TEXT`".into()),
            (_, true) => Err("the user may do nothing: add `read` or `write`".into()),
            _ => Ok(user),
        }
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
    /// Reads a file of users. It must have one: an empty file would open the port to everybody.
    pub fn parse(text: &str) -> Result<Users, String> {
        let mut users = Users::default();
        for (number, line) in (1..).zip(text.lines().flat_map(|line| line.split('\r')).map(str::trim)) {
            if !line.is_empty() && !line.starts_with('#') {
                User::parse(line)
                    .and_then(|user| users.add(user))
                    .map_err(|why| format!("line {number}: {why}"))?;
            }
        }
        if users.is_empty() {
            Err("it has no user: add a line such as `web write password=TEXT`".into())
        } else {
            Ok(users)
        }
    }

    fn add(&mut self, user: User) -> Result<(), String> {
        let former = self.0.insert(user.name.clone(), Arc::new(user));
        former.map_or(Ok(()), |_| Err("the user is defined twice: give it one line".into()))
    }

    /// Adds the default user, with all rights.
    pub fn add_default(&mut self, password: String) -> Result<(), String> {
        let user =
            User { name: DEFAULT.into(), passwords: vec![password], rights: vec![(String::new(), true)] };
        self.add(user).map_err(|_| {
            "it defines the user `default`, which has a password already: remove one of the two".into()
        })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn get(&self, name: &str) -> Option<&Arc<User>> {
        self.0.get(name)
    }

    /// Returns the user with this name and password.
    pub(super) fn find(&self, name: &[u8], password: &[u8]) -> Option<&Arc<User>> {
        let user = self.get(core::str::from_utf8(name).ok()?)?;
        user.passwords.iter().any(|right| same(right.as_bytes(), password)).then_some(user)
    }
}

/// Compares two secrets in a time that does not depend on where they differ.
fn same(right: &[u8], given: &[u8]) -> bool {
    let differences = right.iter().zip(given).fold(0, |sum, (right, given)| sum | (right ^ given));
    right.len() == given.len() && core::hint::black_box(differences) == 0
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mistake_is_named_and_no_secret_is_quoted() {
        for (text, why) in [
            ("# none\n", "has no user"),
            ("\r\nweb write secret", "line 2: word 3 is none of"),
            ("web write= app/ password=secret", "word 2 has nothing after"),
            ("password=secret write", "begin with the name"),
            ("secret", "no password"),
            ("web password=secret", "may do nothing"),
            ("a read password=secret\ra write password=secret", "line 2: the user is defined twice"),
        ] {
            let error = Users::parse(text).expect_err(text);
            assert!(error.contains(why) && !error.contains("secret"), "{error}");
        }
    }
}
