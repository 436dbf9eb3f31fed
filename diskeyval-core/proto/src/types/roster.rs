//! What replicas tell each other for the sake of people. No decision depends on it.
//!
//! A host name travels beside the id and not in it, because a directory keeps its id when it moves
//! to another host.

use alloc::collections::BTreeMap;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use super::{MemberRole, MemberStatus, NodeId, Status};
use crate::bounded::bounded;

const MAX_SECRETS: usize = 4;
const MAX_OBSERVERS: usize = 256;

/// The longest name of a zone, in bytes.
const MAX_ZONE: usize = 63;

/// Returns `true` if a text can be the name of a zone.
pub(crate) fn is_zone(name: &str) -> bool {
    name.len() <= MAX_ZONE && is_machine(name)
}

/// Returns `true` if a text can be the name of a machine. It may be as long as a DNS name.
pub(crate) fn is_machine(name: &str) -> bool {
    (1..=253).contains(&name.len())
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte))
}

/// A replica in its own words.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Description {
    pub(crate) host_name: Option<String>,
    pub(crate) zone: Option<String>,
    pub(crate) version: Option<String>,
    pub(crate) address: String,
    #[serde(deserialize_with = "bounded::<MAX_SECRETS, _, _>")]
    pub(crate) secrets: Vec<String>,
}

impl Description {
    pub(crate) fn of(replica: &MemberStatus) -> Description {
        let MemberStatus { host_name, zone, version, address, secrets, .. } = replica.clone();
        Description { host_name, zone, version, address, secrets }
    }

    /// Returns `true` if all texts are short, and can be shown as they are.
    pub(crate) fn is_valid(&self) -> bool {
        let mut names =
            [&self.host_name, &self.zone, &self.version].into_iter().flatten().chain(&self.secrets);
        names.all(|name| is_zone(name))
            && self.address.len() <= 300
            && self.address.bytes().all(|byte| byte.is_ascii_graphic())
    }

    pub(crate) fn into_observer(self, node_id: NodeId) -> MemberStatus {
        let Description { host_name, zone, version, address, secrets } = self;
        MemberStatus {
            node_id,
            part: MemberRole::Stranger,
            address,
            seat: None,
            linked: true,
            trouble: None,
            disk_full: false,
            has_lost_entries: false,
            quota_bytes: None,
            matched: None,
            heard: None,
            round_trip: None,
            version,
            lag: None,
            snapshot_bytes: None,
            zone,
            host_name,
            machine: None,
            secrets,
        }
    }
}

/// The secrets of a member, and the observers that it serves.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Roster {
    #[serde(deserialize_with = "bounded::<MAX_SECRETS, _, _>")]
    pub(crate) secrets: Vec<String>,
    #[serde(deserialize_with = "bounded::<MAX_OBSERVERS, _, _>")]
    pub(crate) observers: Vec<(NodeId, Description)>,
}

impl Roster {
    pub(crate) fn is_valid(&self) -> bool {
        self.secrets.iter().all(|secret| is_zone(secret))
            && self.observers.iter().all(|(_, one)| one.is_valid())
    }
}

/// The host names of replicas, by their ids.
#[derive(Clone, Debug, Default)]
pub struct Hosts(pub BTreeMap<String, String>);

impl Hosts {
    /// Returns the hosts that a node knows, except those that are named as their replicas.
    pub fn of(status: &Status) -> Hosts {
        let all = status.members.iter().chain(&status.observers);
        let named = all.filter_map(|one| Some((one.node_id.to_string(), one.host_name.clone()?)));
        Hosts(named.filter(|(id, host)| id != host).collect())
    }

    /// Returns the host of a replica.
    pub fn get(&self, id: &str) -> Option<&str> {
        self.0.get(id).map(String::as_str)
    }

    /// Writes `ID on HOST` where a text first names a replica. Addresses, paths, and commands in
    /// backticks stay as they are.
    ///
    /// An id such as `a` or `1` may also be a word or a number of the text, so its host follows the
    /// text.
    pub fn add_to(&self, text: &str) -> String {
        let ends_word = |char: char| !char.is_ascii_alphanumeric() && !"_-.:/".contains(char);
        let (mut written, mut named, mut is_quoted) = (String::new(), Vec::new(), false);
        let mut after_text = Vec::new();
        for part in text.split_inclusive(ends_word) {
            let word = part.trim_end_matches(ends_word).trim_end_matches(['.', ':']);
            let end = &part[word.len()..];
            written += word;
            if let Some(host) = self.get(word).filter(|_| !is_quoted && !named.contains(&word)) {
                if word != text && is_word_or_number(word) {
                    after_text.push(["node ", word, " is on ", host].concat());
                } else {
                    written.extend([" on ", host]);
                }
                named.push(word);
            }
            written += end;
            is_quoted ^= end.ends_with('`');
        }
        if !after_text.is_empty() {
            written.extend([" (", &after_text.join(", "), ")"]);
        }
        written
    }
}

/// Returns `true` if an id has only letters, or none.
fn is_word_or_number(id: &str) -> bool {
    id.bytes().all(|byte| byte.is_ascii_alphabetic())
        || !id.bytes().any(|byte| byte.is_ascii_alphabetic())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hosts(ids: [&str; 2]) -> Hosts {
        Hosts([(ids[0].into(), "web".into()), (ids[1].into(), "db".into())].into())
    }

    #[test]
    fn a_host_is_named_once_and_never_within_a_command_or_another_word() {
        let hosts = hosts(["n-1", "n.2"]);
        assert_eq!(
            hosts.add_to("`remove n-1`: n-10, n-1. n-1"),
            "`remove n-1`: n-10, n-1 on web. n-1"
        );
        assert_eq!(
            hosts.add_to("`a n-1 b` (n-1: refused; n.2)"),
            "`a n-1 b` (n-1 on web: refused; n.2 on db)"
        );
    }

    #[test]
    fn an_address_or_a_path_is_no_id() {
        let text = "127.0.0.1:7000, 1.5 s, n1.shop.svc:7000, n1:7000, [fd00::n1]:1, /data/n1/wal";
        assert_eq!(hosts(["1", "n1"]).add_to(text), text);
    }

    #[test]
    fn an_id_that_may_be_a_word_or_a_number_gets_its_host_after_the_text() {
        assert_eq!(
            hosts(["1", "3"]).add_to("1 of 3 members within reach of 1"),
            "1 of 3 members within reach of 1 (node 1 is on web, node 3 is on db)"
        );
        assert_eq!(
            hosts(["a", "n2"]).add_to("a majority needs n2"),
            "a majority needs n2 on db (node a is on web)"
        );
        assert_eq!(hosts(["a", "2"]).add_to("a"), "a on web");
    }
}
