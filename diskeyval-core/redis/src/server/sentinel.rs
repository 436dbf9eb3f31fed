//! Each node is a sentinel that names itself as the master while it reaches a majority. Libraries
//! that are given all nodes as sentinels then go on with another node when theirs fails.
//!
//! Some libraries ask again only after a message on `+switch-master`. So when another member fails,
//! a node announces itself there.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec;
use alloc::vec::Vec;

use bytes::Bytes;
use diskeyval_proto::{Address, NodeId};

use super::Server;
use super::session::Session;
use crate::ClientId;
use crate::commands::{Message, Settings};
use crate::protocol::{Failure, Outcome, Reply, unknown_subcommand};

pub(super) const SWITCH_MASTER: &str = "+switch-master";

/// The name that the examples of libraries have. It is listed beside that of the cluster.
const USUAL_NAME: &str = "mymaster";

/// So many other names are remembered, of at most so many bytes.
const MAX_NAMES: usize = 16;
const MAX_NAME: usize = 128;

#[derive(Debug, Default)]
pub(super) struct Sentinel {
    /// Other names of the master that clients have asked for. They wait for a message with that
    /// name.
    asked_names: BTreeSet<String>,
    /// The clients that may have subscribed to [`SWITCH_MASTER`].
    pub(super) listeners: BTreeSet<ClientId>,
    /// The other members, and whether this node was connected to each at the last check.
    members: BTreeMap<NodeId, bool>,
    has_failure_to_announce: bool,
}

/// Returns the address of the Redis port, by the host name or address that a client has used.
fn own_address(session: &Session, settings: &Settings) -> Option<Address> {
    if let Some(advertised) = &settings.advertise {
        return Some(advertised.clone());
    }
    let local: Address = session.endpoints.local.parse().ok()?;
    let (host, port) = match session.endpoints.is_sentinel {
        true => (settings.host.as_deref().unwrap_or(local.host()), settings.port),
        false => (local.host(), local.port()),
    };
    Address::new(session.server_name.as_deref().unwrap_or(host), port).ok()
}

/// Returns the reply to `SENTINEL` of a node without a majority.
pub(super) fn without_majority(words: &[Bytes], why: Failure) -> Reply {
    match &words[1].to_ascii_lowercase()[..] {
        b"get-master-addr-by-name" => Reply::NullArray,
        b"masters" => Reply::Array(Vec::new()),
        _ => Reply::Error(why),
    }
}

impl Sentinel {
    fn names<'n>(&'n self, settings: &'n Settings) -> BTreeSet<&'n str> {
        self.asked_names.iter().map(String::as_str).chain([&settings.cluster, USUAL_NAME]).collect()
    }

    pub(super) fn role(&self, session: &Session, settings: &Settings) -> Reply {
        Reply::Array(match session.endpoints.is_sentinel {
            true => {
                let names =
                    self.names(settings).into_iter().map(|name| Reply::bulk(name.to_string()));
                vec![Reply::bulk("sentinel"), Reply::Array(names.collect())]
            }
            false => vec![Reply::bulk("master"), Reply::Integer(0), Reply::Array(Vec::new())],
        })
    }

    /// Carries out `SENTINEL`, after a majority has confirmed a view.
    pub(super) fn command(
        &mut self,
        session: &Session,
        settings: &Settings,
        words: &[Bytes],
    ) -> Outcome {
        let own = own_address(session, settings)
            .ok_or("ERR this node does not know its address: set `advertise` for its Redis port")?;
        let is_own =
            |address: &Address| *address == own || address.to_string() == session.endpoints.local;
        let others: Vec<&Address> =
            settings.sentinels.iter().filter(|address| !is_own(address)).collect();
        let describe = |name: &[u8], address: &Address, role: &'static str| {
            let pairs: [(&str, Bytes); 8] = [
                ("name", Bytes::copy_from_slice(name)),
                ("ip", address.host().to_string().into()),
                ("port", address.port().to_string().into()),
                ("runid", address.to_string().into()),
                ("flags", role.into()),
                ("role-reported", role.into()),
                ("num-slaves", "0".into()),
                ("num-other-sentinels", others.len().to_string().into()),
            ];
            Reply::Map(pairs.map(|(key, value)| (Reply::bulk(key), Reply::Bulk(value))).into())
        };
        if let Some(name) = words
            .get(2)
            .filter(|name| name.len() <= MAX_NAME && name.iter().all(u8::is_ascii_graphic))
            && self.asked_names.len() < MAX_NAMES
        {
            self.asked_names.insert(String::from_utf8_lossy(name).into());
        }
        Ok(match (&words[1].to_ascii_lowercase()[..], &words[2..]) {
            (b"get-master-addr-by-name", [_]) => Reply::Array(vec![
                Reply::bulk(own.host().to_string()),
                Reply::bulk(own.port().to_string()),
            ]),
            (b"master", [name]) => describe(name, &own, "master"),
            (b"masters", []) => Reply::Array(
                self.names(settings)
                    .into_iter()
                    .map(|name| describe(name.as_bytes(), &own, "master"))
                    .collect(),
            ),
            (b"sentinels", [_]) => Reply::Array(
                others
                    .iter()
                    .map(|other| describe(other.to_string().as_bytes(), other, "sentinel"))
                    .collect(),
            ),
            (b"replicas" | b"slaves", [_]) => Reply::Array(Vec::new()),
            _ => return Err(unknown_subcommand(words, "SENTINEL")),
        })
    }

    pub(super) fn has_listeners(&self) -> bool {
        !self.listeners.is_empty()
    }

    /// Notes whether a member has lost its connection or was removed since the last check.
    pub(super) fn compare(&mut self, members: BTreeMap<NodeId, bool>) {
        let has_failed = members
            .iter()
            .any(|(id, is_linked)| !is_linked && self.members.get(id) != Some(&false));
        let was_removed =
            self.members.iter().any(|(id, was_linked)| *was_linked && !members.contains_key(id));
        self.has_failure_to_announce |= has_failed || was_removed;
        self.members = members;
    }

    /// This node has no majority, so it is the one that has failed.
    pub(super) fn forget_failures(&mut self) {
        self.has_failure_to_announce = false;
    }
}

impl Server {
    /// Names this node as the new master if another member has failed. A majority has just
    /// confirmed a view.
    pub(super) fn announce_failures(&mut self) {
        if !core::mem::take(&mut self.sentinel.has_failure_to_announce) {
            return;
        }
        let settings = &self.shared.settings;
        for id in &self.sentinel.listeners {
            let Some(connection) =
                self.connections.get_mut(id).filter(|connection| !connection.is_closing)
            else {
                continue;
            };
            let Some(own) = own_address(&connection.session, settings) else { continue };
            let subscriptions = connection
                .session
                .subscriptions
                .iter()
                .filter(|one| one.matches(SWITCH_MASTER.as_bytes()));
            let mut replies = Vec::new();
            for subscription in subscriptions {
                for name in self.sentinel.names(settings) {
                    // The former master is not known: each client has its own.
                    let text = format!("{name} {0} {1} {0} {1}", own.host(), own.port()).into();
                    let message =
                        Message { channel: SWITCH_MASTER.into(), text, subject: Bytes::new() };
                    replies
                        .push(message.reply(subscription.is_pattern.then_some(&subscription.name)));
                }
            }
            connection.push(&Reply::Several(replies));
            self.answered.push(*id);
        }
    }
}
