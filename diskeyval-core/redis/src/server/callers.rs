//! Tells operators what each client has done.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::cmp::Reverse;

use bytes::Bytes;
use diskeyval_proto::internal::{Caller, SmallSort};

use super::Server;
use super::connection::{Connection, Request};
use super::session::Session;
use crate::commands::{Run, table};
use crate::log::log;

/// The most open connections that are listed.
const MAX_LISTED: usize = 256;

const KIND: &str = "redis";

impl Connection {
    /// Counts a command that writes. `key` is the place of its first key.
    #[inline]
    pub(super) fn count_write(&mut self, words: &[Bytes], key: usize) {
        self.tally.note_write(
            words.get(key).map_or(&[], |key| key),
            words[1..].iter().map(Bytes::len).sum(),
        );
    }

    /// Counts the writes in a request that was part of a commit.
    pub(super) fn count_committed(&mut self, request: &Request, is_refused: bool) {
        let mut count = |words: &[Bytes]| {
            match table::of(words).map(|command| command.run) {
                Ok(Run::Write(_) | Run::Update(_)) => self.count_write(words, 1),
                // Without keys, an argument would be taken for one.
                Ok(Run::Script) => self.count_write(
                    words,
                    if words.get(2).is_some_and(|keys| keys == "0") { usize::MAX } else { 3 },
                ),
                _ => return,
            }
            self.tally.refusals += u64::from(is_refused);
        };
        match request {
            Request::Command(words) => count(words),
            Request::Multi(multi) => multi.commands.iter().for_each(|words| count(&words)),
            // It was counted as it arrived.
            Request::Blind(_) => self.tally.refusals += u64::from(is_refused),
            Request::Refused(_) | Request::Invalid(_) => {}
        }
    }
}

impl Session {
    /// Returns the user, the address, and the name that the client has given itself.
    pub(super) fn describe(&self) -> String {
        self.describe_at(&self.endpoints.client)
    }

    fn describe_at(&self, address: &str) -> String {
        format!("{}@{address} {:.64}", self.user_name(), String::from_utf8_lossy(&self.name))
            .trim_end()
            .into()
    }
}

/// Logs who has flushed between two revisions.
pub(super) fn log_flush(node: &str, caller: &str, before: u64, until: Option<u64>) {
    let until = until.map(|until| format!(" {until}")).unwrap_or_default();
    log!(
        info,
        %node,
        "the Redis client {caller} has flushed keys: `undo \"\" {before}{until}` brings them \
         back while the history has them"
    );
}

impl Server {
    /// Keeps the tally of a closed connection, together with those of the same user, host and name.
    pub(super) fn keep_tally(&mut self, closed: &Connection) {
        if !closed.tally.is_empty() {
            let address = &closed.session.endpoints.client;
            let host = address.rsplit_once(':').map_or(&address[..], |(host, _)| host);
            self.former_callers
                .update(&closed.session.describe_at(host), |tally| tally.add(&closed.tally));
        }
    }

    /// Returns the heaviest clients.
    pub fn callers(&self) -> Vec<Caller> {
        let mut open: Vec<&Connection> =
            self.connections.values().filter(|one| !one.tally.is_empty()).collect();
        open.small_sort_by_key(|one| (Reverse(one.tally.weight()), one.session.caller.id));
        let listed = |one: &Connection| Caller {
            kind: KIND,
            name: one.session.describe(),
            tally: one.tally,
        };
        open.into_iter()
            .take(MAX_LISTED)
            .map(listed)
            .chain(self.former_callers.list(KIND))
            .collect()
    }
}
