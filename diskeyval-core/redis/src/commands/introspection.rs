//! Commands with which tools and libraries get to know a server.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec;
use alloc::vec::Vec;

use bytes::Bytes;
use diskeyval_proto::MAX_OPERATIONS;
use diskeyval_proto::internal::{Usage, ViewExt};

use super::admission::Caller;
use super::call::Call;
use super::effort::WORD;
use super::shared::Shared;
use super::table::{self, COMMANDS, Command};
use crate::REDIS_VERSION;
use crate::protocol::{Outcome, Reply, glob, unknown_subcommand, wrong_number};
use crate::transaction::DATABASES;

pub(super) fn ping(_: &mut Shared, _: &mut Caller, words: &[Bytes]) -> Outcome {
    match words {
        [_] => Ok(Reply::Simple("PONG")),
        [_, text] => Ok(Reply::Bulk(text.clone())),
        _ => Err(wrong_number("ping")),
    }
}

pub(super) fn echo(_: &mut Shared, _: &mut Caller, words: &[Bytes]) -> Outcome {
    Ok(Reply::Bulk(words[1].clone()))
}

pub(super) fn command(_: &mut Shared, _: &mut Caller, words: &[Bytes]) -> Outcome {
    let named: Vec<Option<&Command>> = match words {
        [_] | [_, _] => COMMANDS.iter().map(Some).collect(),
        _ => words[2..].iter().take(MAX_OPERATIONS).map(|name| table::find(name)).collect(),
    };
    match &words.get(1).map_or(b"INFO".to_vec(), |subcommand| subcommand.to_ascii_uppercase())[..] {
        b"COUNT" => Ok(Reply::count(COMMANDS.len())),
        b"LIST" => {
            Ok(Reply::Array(COMMANDS.iter().map(|command| Reply::bulk(command.name)).collect()))
        }
        b"INFO" => Ok(Reply::Array(
            named.into_iter().map(|found| found.map_or(Reply::Null, table::describe)).collect(),
        )),
        b"DOCS" => Ok(Reply::Map(named.into_iter().flatten().map(table::document).collect())),
        _ => Err(unknown_subcommand(words, "COMMAND")),
    }
}

/// Events are always on, so a client may ask for them. Nothing else can be set.
fn set_config(words: &[Bytes]) -> Outcome {
    let (pairs @ [_, ..], []) = words.as_chunks() else { return Err(wrong_number("config|set")) };
    for [name, value] in pairs {
        if !name.eq_ignore_ascii_case(b"notify-keyspace-events") {
            return Err("ERR CONFIG SET takes only notify-keyspace-events: other options are \
                        those of the node"
                .into());
        }
        if !value.iter().all(|class| b"Ag$lshzxeKEtmdn".contains(class)) {
            return Err("ERR CONFIG SET failed: an event class is none of Ag$lshzxeKEtmdn".into());
        }
    }
    Ok(Reply::OK)
}

pub(super) fn config(shared: &mut Shared, _: &mut Caller, words: &[Bytes]) -> Outcome {
    if words[1].eq_ignore_ascii_case(b"SET") {
        return set_config(&words[2..]);
    }
    if !words[1].eq_ignore_ascii_case(b"GET") {
        return Err(unknown_subcommand(words, "CONFIG"));
    }
    if words.len() == 2 {
        return Err(wrong_number("config|get"));
    }
    let quota = shared.settings.quota.to_string();
    let settings = [
        ("appendonly", "yes"),
        ("databases", "16"),
        ("maxmemory", &quota),
        ("maxmemory-policy", "noeviction"),
        ("notify-keyspace-events", "KEg$hx"),
        ("save", ""),
    ];
    let mut fits = settings.map(|_| false);
    for pattern in &words[2..] {
        glob::check(pattern)?;
        shared.effort.charge(WORD + pattern.len())?;
        let pattern = pattern.to_ascii_lowercase();
        for (fits, (name, _)) in fits.iter_mut().zip(settings) {
            *fits |= shared.effort.matches(&pattern, name.as_bytes())?;
        }
    }
    let found = settings.into_iter().zip(fits).filter(|(_, fits)| *fits);
    Ok(Reply::Map(
        found
            .map(|((name, value), _)| (Reply::bulk(name), Reply::bulk(value.to_string())))
            .collect(),
    ))
}

pub(super) fn time(shared: &mut Shared, _: &mut Caller, _: &[Bytes]) -> Outcome {
    let micros = shared.unix_ms % 1000 * 1000;
    Ok(Reply::Array(vec![
        Reply::bulk((shared.unix_ms / 1000).to_string()),
        Reply::bulk(micros.to_string()),
    ]))
}

pub(super) fn info(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    let Usage { bytes, quota, .. } = call.keys.view.usage();
    let requests = call.shared.requests;
    let sections = [
        (
            "Memory",
            format!("used_memory:{bytes}\r\nmaxmemory:{quota}\r\nmaxmemory_policy:noeviction\r\n"),
        ),
        ("Persistence", "loading:0\r\n".into()),
        ("Stats", format!("total_commands_processed:{requests}\r\nevicted_keys:0\r\n")),
        ("Replication", "role:master\r\nconnected_slaves:0\r\n".into()),
        ("Cluster", "cluster_enabled:0\r\n".into()),
        ("Keyspace", keyspace(call)),
    ];
    Ok(info_text(call.shared, "standalone", &sections, words))
}

/// Returns the reply to `INFO` at the sentinel port.
pub(crate) fn sentinel_info(shared: &Shared, words: &[Bytes]) -> Reply {
    info_text(
        shared,
        "sentinel",
        &[("Sentinel", "sentinel_masters:1\r\nsentinel_tilt:0\r\n".into())],
        words,
    )
}

/// Returns the sections that the words ask for: of those that every port has, and of further ones.
fn info_text(shared: &Shared, mode: &str, further: &[(&str, String)], words: &[Bytes]) -> Reply {
    let Shared { settings, unix_ms, started, clients, .. } = shared;
    let (node, port, uptime) =
        (&settings.node, settings.port, unix_ms.saturating_sub(*started) / 1000);
    let version = env!("CARGO_PKG_VERSION");
    let first = [
        (
            "Server",
            format!(
                "redis_version:{REDIS_VERSION}\r\nredis_mode:{mode}\r\ndiskeyval_version:\
                 {version}\r\ndiskeyval_node:{node}\r\ntcp_port:{port}\r\nuptime_in_seconds:\
                 {uptime}\r\n"
            ),
        ),
        ("Clients", format!("connected_clients:{clients}\r\nblocked_clients:0\r\n")),
    ];
    let is_wanted = |name: &str| {
        let names = |word: &Bytes| {
            [name, "all", "default", "everything"]
                .iter()
                .any(|name| word.eq_ignore_ascii_case(name.as_bytes()))
        };
        words.len() == 1 || words[1..].iter().any(names)
    };
    let wanted = first.iter().chain(further).filter(|(name, _)| is_wanted(name));
    let texts: Vec<String> = wanted.map(|(name, text)| format!("# {name}\r\n{text}")).collect();
    Reply::Text(texts.join("\r\n"))
}

/// Returns how many keys the user sees in each database, and how many of them expire.
fn keyspace(call: &Call<'_>) -> String {
    let view = call.keys.view;
    let line = |database| {
        let ranges = call.caller.keyspace.in_database(database).ranges(b"", false);
        let keys = Some(ranges.iter().map(|range| view.count(range)).sum::<usize>())
            .filter(|keys| *keys > 0)?;
        let expiring: usize = ranges.iter().map(|range| view.count_expiring(range)).sum();
        Some(format!("db{database}:keys={keys},expires={expiring},avg_ttl=0\r\n"))
    };
    (0..DATABASES).filter_map(line).collect()
}
