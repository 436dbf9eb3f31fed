//! Commands with which tools and libraries get to know a server.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec;
use alloc::vec::Vec;

use bytes::Bytes;
use diskeyval_proto::internal::{Usage, ViewExt};
use diskeyval_proto::{KeyRange, MAX_OPERATIONS, View};

use super::REDIS_VERSION;
use super::command::{self, COMMANDS, Command, unknown_subcommand, wrong_number};
use super::common::Common;
use super::glob;
use super::reply::Reply;
use super::session::Session;
use super::space::{RESERVED, locate};
use super::transaction::{Failure, Transaction};

pub(super) fn command(_: &mut Session, _: &mut Common, words: &[Bytes]) -> Result<Reply, Failure> {
    let named: Vec<Option<&Command>> = match words {
        [_] | [_, _] => COMMANDS.iter().map(Some).collect(),
        _ => words[2..].iter().take(MAX_OPERATIONS).map(|name| command::find(name)).collect(),
    };
    match &words.get(1).map_or(b"INFO".to_vec(), |subcommand| subcommand.to_ascii_uppercase())[..] {
        b"COUNT" => Ok(Reply::count(COMMANDS.len())),
        b"LIST" => Ok(Reply::Array(COMMANDS.iter().map(|command| Reply::bulk(command.name)).collect())),
        b"INFO" => Ok(Reply::Array(
            named.into_iter().map(|found| found.map_or(Reply::Null, command::describe)).collect(),
        )),
        b"DOCS" => Ok(Reply::Map(named.into_iter().flatten().map(command::document).collect())),
        _ => Err(unknown_subcommand(words, "COMMAND")),
    }
}

/// Events are always on, so a client may ask for them. Nothing else can be set.
fn set_config(words: &[Bytes]) -> Result<Reply, Failure> {
    let (pairs @ [_, ..], []) = words.as_chunks() else { return Err(wrong_number("config|set")) };
    for [name, value] in pairs {
        if !name.eq_ignore_ascii_case(b"notify-keyspace-events") {
            return Err(
                "ERR CONFIG SET takes only notify-keyspace-events: other options are those of the node"
                    .into(),
            );
        }
        if !value.iter().all(|class| b"Ag$lshzxeKEtmdn".contains(class)) {
            return Err("ERR CONFIG SET failed: an event class is none of Ag$lshzxeKEtmdn".into());
        }
    }
    Ok(Reply::OK)
}

pub(super) fn config(_: &mut Session, common: &mut Common, words: &[Bytes]) -> Result<Reply, Failure> {
    if words[1].eq_ignore_ascii_case(b"SET") {
        return set_config(&words[2..]);
    }
    if !words[1].eq_ignore_ascii_case(b"GET") {
        return Err(unknown_subcommand(words, "CONFIG"));
    }
    if words.len() == 2 {
        return Err(wrong_number("config|get"));
    }
    let quota = common.settings.quota.to_string();
    let settings = [
        ("appendonly", "yes"),
        ("databases", "16"),
        ("maxmemory", &quota),
        ("maxmemory-policy", "noeviction"),
        ("notify-keyspace-events", "KEg$hx"),
        ("save", ""),
    ];
    let fits = |name: &str| {
        words[2..].iter().any(|pattern| glob::matches(&pattern.to_ascii_lowercase(), name.as_bytes()))
    };
    let found = settings.into_iter().filter(|(name, _)| fits(name));
    Ok(Reply::Map(found.map(|(name, value)| (Reply::bulk(name), Reply::bulk(value.to_string()))).collect()))
}

pub(super) fn time(_: &mut Session, common: &mut Common, _: &[Bytes]) -> Result<Reply, Failure> {
    let micros = common.unix_ms % 1000 * 1000;
    Ok(Reply::Array(vec![Reply::bulk((common.unix_ms / 1000).to_string()), Reply::bulk(micros.to_string())]))
}

pub(super) fn role(_: &mut Session, _: &mut Common, _: &[Bytes]) -> Result<Reply, Failure> {
    Ok(Reply::Array(vec![Reply::bulk("master"), Reply::Integer(0), Reply::Array(Vec::new())]))
}

pub(super) fn info(keys: &mut Transaction<'_>, words: &[Bytes]) -> Result<Reply, Failure> {
    let Common { settings, unix_ms, started, clients, requests, .. } = &*keys.common;
    let (node, port) = (&settings.node, settings.port);
    let Usage { bytes, quota, .. } = keys.view.usage();
    let uptime = unix_ms.saturating_sub(*started) / 1000;
    let is_wanted = |name: &str| {
        let names = |word: &Bytes| {
            word.eq_ignore_ascii_case(name.as_bytes())
                || [&b"all"[..], b"default", b"everything"].contains(&&word.to_ascii_lowercase()[..])
        };
        words.len() == 1 || words[1..].iter().any(names)
    };
    let sections: [(&str, String); 8] = [
        (
            "Server",
            format!(
                "redis_version:{REDIS_VERSION}\r\nredis_mode:standalone\r\ndiskeyval_version:{}\r\ndiskeyval_node:{node}\r\ntcp_port:{port}\r\nuptime_in_seconds:{uptime}\r\n",
                env!("CARGO_PKG_VERSION")
            ),
        ),
        ("Clients", format!("connected_clients:{clients}\r\nblocked_clients:0\r\n")),
        ("Memory", format!("used_memory:{bytes}\r\nmaxmemory:{quota}\r\nmaxmemory_policy:noeviction\r\n")),
        ("Persistence", "loading:0\r\n".into()),
        ("Stats", format!("total_commands_processed:{requests}\r\nevicted_keys:0\r\n")),
        ("Replication", "role:master\r\nconnected_slaves:0\r\n".into()),
        ("Cluster", "cluster_enabled:0\r\n".into()),
        // Counting takes time, and health checks do not ask for it.
        ("Keyspace", if is_wanted("Keyspace") { keyspace(keys.view) } else { String::new() }),
    ];
    let wanted = sections.into_iter().filter(|(name, _)| is_wanted(name));
    let texts: Vec<String> = wanted.map(|(name, text)| format!("# {name}\r\n{text}")).collect();
    Ok(Reply::Text(texts.join("\r\n")))
}

/// Returns how many keys each database has, and how many of them expire.
fn keyspace(view: &View) -> String {
    let (mut first, mut counts) = ((view.len(), view.expiring()), BTreeMap::<u8, (usize, usize)>::new());
    for (key, _) in view.range(&KeyRange::prefix(RESERVED)) {
        let expires = usize::from(view.expires_in(key).is_some());
        first = (first.0 - 1, first.1 - expires);
        if let Some((database, _)) = locate(key) {
            let count = counts.entry(database).or_default();
            *count = (count.0 + 1, count.1 + expires);
        }
    }
    counts.insert(0, first);
    let used = counts.into_iter().filter(|(_, (keys, _))| *keys > 0);
    used.map(|(database, (keys, expiring))| {
        format!("db{database}:keys={keys},expires={expiring},avg_ttl=0\r\n")
    })
    .collect()
}
