//! `CLIENT`: commands about the own connection, and about the others of this node.

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;
use diskeyval_proto::Read;
use diskeyval_proto::internal::SmallSort;

use super::Server;
use super::session::Session;
use crate::ClientId;
use crate::protocol::{
    Failure, Outcome, Reply, SYNTAX, Version, integer, unknown_subcommand, wrong_number,
};
use crate::users::DEFAULT;

/// The steps of any command about connections, and those of listing or filtering one connection.
const SERVER_COMMAND: usize = 10_000;
const LISTED: usize = 1000;
const FILTERED: usize = 50;

/// The most filters of `CLIENT KILL`. There are six kinds.
const MAX_FILTERS: usize = 64;

/// Returns about how many steps a command of the server takes, beside so many clients.
pub(super) fn steps_of(words: &[Bytes], clients: usize) -> usize {
    let is = |name: &[u8]| {
        words[0].eq_ignore_ascii_case(b"client") && words[1].eq_ignore_ascii_case(name)
    };
    let each = match words.len() {
        _ if is(b"list") => LISTED,
        len if is(b"kill") => FILTERED * MAX_FILTERS.min(len / 2),
        _ => 0,
    };
    SERVER_COMMAND + words.len() * LISTED + clients * each
}

impl Server {
    pub(super) fn client_command(&mut self, id: ClientId, words: &[Bytes]) -> Outcome {
        let Some(connection) = self.connections.get_mut(&id) else { return Ok(Reply::Null) };
        let session = &mut connection.session;
        match (&words[1].to_ascii_lowercase()[..], &words[2..]) {
            (b"id", []) => Ok(Reply::Integer(id.0.cast_signed())),
            (b"getname", []) => {
                Ok(Reply::optional(Some(session.name.clone()).filter(|name| !name.is_empty())))
            }
            (b"setname", [name]) => session.set_name(name).map(|()| Reply::OK),
            (b"reads", [how]) => {
                session.read = match &how.to_ascii_uppercase()[..] {
                    b"LINEARIZABLE" => Read::Linearizable,
                    b"LEASE" => Read::Lease,
                    b"LOCAL" => Read::Local,
                    _ => return Err("ERR CLIENT READS takes LINEARIZABLE, LEASE or LOCAL".into()),
                };
                Ok(Reply::OK)
            }
            // Clients say which library they are.
            (b"setinfo", [_, _]) => Ok(Reply::OK),
            (b"info", []) => Ok(Reply::Text(describe(session, self.shared.unix_ms))),
            (b"list", options) => self.list(id, options),
            (b"kill", filters @ [_, ..]) => {
                session.caller.check_admin("client|kill")?;
                self.kill(id, filters)
            }
            (
                name
                @ (b"id" | b"getname" | b"setname" | b"setinfo" | b"info" | b"reads" | b"kill"),
                _,
            ) => Err(wrong_number(&format!("client|{}", name.escape_ascii()))),
            _ => Err(unknown_subcommand(words, "CLIENT")),
        }
    }

    /// Returns the open connections, in any order.
    fn sessions(&self) -> Vec<&Session> {
        let open = self.connections.values().filter(|connection| !connection.is_closing);
        open.map(|connection| &connection.session).collect()
    }

    /// Carries out `CLIENT LIST`. A user that may not write everything sees only its own
    /// connections.
    fn list(&self, id: ClientId, options: &[Bytes]) -> Outcome {
        let (mut sessions, own) = (self.sessions(), &self.connections[&id].session);
        sessions.retain(|session| {
            own.caller.keyspace.may_write_everything() || session.user_name() == own.user_name()
        });
        match options {
            [] => {}
            [option, kind] if option.eq_ignore_ascii_case(b"type") => {
                retain_type(&mut sessions, kind)?
            }
            [option, ids @ ..] if option.eq_ignore_ascii_case(b"id") && !ids.is_empty() => {
                let ids: BTreeSet<i64> = ids
                    .iter()
                    .map(|id| integer(id))
                    .collect::<Option<_>>()
                    .ok_or("ERR Invalid client ID")?;
                sessions.retain(|session| ids.contains(&session.caller.id.0.cast_signed()));
            }
            _ => return Err(SYNTAX.into()),
        }
        sessions.small_sort_by_key(|session| session.caller.id);
        Ok(Reply::Text(
            sessions.into_iter().map(|session| describe(session, self.shared.unix_ms)).collect(),
        ))
    }

    /// Carries out `CLIENT KILL`, with an address or with filters.
    fn kill(&mut self, id: ClientId, filters: &[Bytes]) -> Outcome {
        let mut sessions = self.sessions();
        let reply = match filters.as_chunks() {
            ([], [address]) => {
                sessions.retain(|session| session.endpoints.client == *address);
                sessions.first().map(|_| Reply::OK).ok_or("ERR No such client")?
            }
            (filters, []) if filters.len() > MAX_FILTERS => {
                return Err(format!("ERR CLIENT KILL takes at most {MAX_FILTERS} filters").into());
            }
            (filters, []) => {
                let mut skips_caller = true;
                for [filter, value] in filters {
                    match (&filter.to_ascii_lowercase()[..], &value.to_ascii_lowercase()[..]) {
                        (b"skipme", choice @ (b"yes" | b"no")) => skips_caller = choice == b"yes",
                        (filter, _) => self.retain_matching(&mut sessions, filter, value)?,
                    }
                }
                sessions.retain(|session| !skips_caller || session.caller.id != id);
                Reply::count(sessions.len())
            }
            _ => return Err(SYNTAX.into()),
        };
        sessions.small_sort_by_key(|session| session.caller.id);
        for killed in sessions.into_iter().map(|session| session.caller.id).collect::<Vec<_>>() {
            match self.connections.get_mut(&killed) {
                Some(connection) if killed == id => connection.has_to_leave = true,
                _ => self.abort(killed),
            }
        }
        Ok(reply)
    }

    fn retain_matching(
        &self,
        sessions: &mut Vec<&Session>,
        filter: &[u8],
        value: &Bytes,
    ) -> Result<(), Failure> {
        match filter {
            b"id" => {
                let id = integer(value)
                    .filter(|id| *id > 0)
                    .ok_or("ERR client-id should be greater than 0")?;
                sessions.retain(|session| session.caller.id.0.cast_signed() == id);
            }
            b"addr" => sessions.retain(|session| session.endpoints.client == *value),
            b"laddr" => sessions.retain(|session| session.endpoints.local == *value),
            b"type" => retain_type(sessions, value)?,
            b"user" => {
                let name = String::from_utf8_lossy(value);
                if name != DEFAULT && self.shared.settings.users.get(&name).is_none() {
                    return Err(format!("ERR No such user '{name:.128}'").into());
                }
                sessions.retain(|session| session.user_name() == name);
            }
            _ => return Err(SYNTAX.into()),
        }
        Ok(())
    }
}

fn retain_type(sessions: &mut Vec<&Session>, kind: &[u8]) -> Result<(), Failure> {
    match &kind.to_ascii_lowercase()[..] {
        kind @ (b"normal" | b"pubsub") => {
            sessions.retain(|session| session.is_subscribed() == (kind == b"pubsub"))
        }
        b"master" | b"replica" | b"slave" => sessions.clear(),
        _ => return Err(format!("ERR Unknown client type '{}'", kind.escape_ascii()).into()),
    }
    Ok(())
}

/// Returns the line of a connection in `CLIENT LIST`.
fn describe(session: &Session, now: u64) -> String {
    let (ClientId(id), address, local) =
        (session.caller.id, &session.endpoints.client, &session.endpoints.local);
    let (name, user, (last, at)) =
        (String::from_utf8_lossy(&session.name), session.user_name(), session.last);
    let (age, idle) = (now.saturating_sub(session.since) / 1000, now.saturating_sub(at) / 1000);
    let patterns = session.patterns;
    let (channels, database) =
        (session.subscriptions.len() - patterns, session.caller.keyspace.database);
    let multi = session.queued.as_ref().map_or(-1, |queued| queued.commands.len().cast_signed());
    let version = if session.version == Version::Two { 2 } else { 3 };
    let flags = match multi {
        _ if session.is_subscribed() => 'P',
        0.. => 'x',
        _ => 'N',
    };
    format!(
        "id={id} addr={address} laddr={local} fd={id} name={name} age={age} idle={idle} \
         flags={flags} db={database} sub={channels} psub={patterns} ssub=0 multi={multi} qbuf=0 \
         qbuf-free=0 argv-mem=0 multi-mem=0 obl=0 oll=0 omem=0 tot-mem=0 events=r cmd={last} \
         user={user} redir=-1 resp={version}\n"
    )
}
