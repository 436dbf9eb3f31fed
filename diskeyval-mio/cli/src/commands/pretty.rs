//! Answers for people. They are made of the JSON that a pipe gets.

use std::cmp::Reverse;

use diskeyval_host::command::{Command, Decided, text};
use diskeyval_proto::internal::HIGHEST_LEVEL;
use diskeyval_proto::internal::SmallSort;
use serde_json::Value;

use crate::table::{age, count, cut_table, size, table};

/// Returns `None` if the answer is best shown as it is.
pub(super) fn render(command: &Command, json: &Value, leader: &Value) -> Option<String> {
    let fields =
        || json.as_object().into_iter().flatten().map(|(name, value)| [name.clone(), cell(value)]);
    let or = |is_empty: bool, instead: &str, table: String| {
        if is_empty { format!("{instead}\n") } else { table }
    };
    let is_empty = items(json).is_empty();
    Some(match command {
        Command::Status => status(json),
        Command::Members => or(
            is_empty,
            "no member is known",
            members(json, &serde_json::json!({"leader": leader})),
        ),
        Command::Leader => format!("{}\n", json["leader"].as_str().unwrap_or("no leader is known")),
        Command::Peers => {
            let row = |one: &Value| {
                [cell(&one["nodeId"]), format!("{}:{}", cell(&one["host"]), one["port"])]
            };
            or(is_empty, "no peers", table(["NODE", "ADDRESS"], items(json).iter().map(row)))
        }
        Command::Queue { .. } => queue(json),
        Command::State => {
            or(fields().count() == 0, "no keys", cut_table(["KEY", "VALUE"], fields()))
        }
        Command::Metrics => table(["METRIC", "COUNT"], fields()),
        Command::Locks => or(is_empty, "no lock is held", locks(json)),
        Command::Slow => {
            let row = |one: &Value| {
                [
                    cell(&one["kind"]),
                    millis(&one["micros"]),
                    age(number(&one["secondsAgo"])),
                    cell(&one["caller"]),
                    cell(&one["command"]),
                    cell(&one["key"]),
                ]
            };
            or(
                is_empty,
                "no request in ten minutes",
                table(
                    ["KIND", "TOOK", "AGE", "CALLER", "COMMAND", "KEY"],
                    items(json).iter().map(row),
                ),
            )
        }
        Command::Largest => {
            let row = |one: &Value| [size(number(&one["bytes"])), cell(&one["key"])];
            or(is_empty, "no keys", table(["SIZE", "KEY"], items(json).iter().map(row)))
        }
        Command::Usage { .. } => or(json["keys"] == 0, "no keys", usage(json)),
        Command::Clients => {
            or(is_empty, "nobody has used this node since its start", clients(json))
        }
        Command::History { .. } => history(json),
        Command::Undo(_) => undo(json),
        _ => return None,
    })
}

fn usage(usage: &Value) -> String {
    let (segments, all) = (items(&usage["segments"]), number(&usage["bytes"]));
    let row = |prefix: String, [keys, bytes]: [u64; 2]| {
        [prefix, keys.to_string(), size(bytes), format!("{} %", bytes * 100 / all.max(1))]
    };
    let rows = segments
        .iter()
        .map(|one| row(cell(&one["prefix"]), ["keys", "bytes"].map(|name| number(&one[name]))));
    let rest = ["keys", "bytes"].map(|name| {
        number(&usage[name]).saturating_sub(segments.iter().map(|one| number(&one[name])).sum())
    });
    table(
        ["PREFIX", "KEYS", "SIZE", "SHARE"],
        rows.chain((rest[0] > 0).then(|| row("(others)".into(), rest))),
    )
}

/// Shows those first that block others, and then those that move the most bytes.
fn clients(callers: &Value) -> String {
    let mut callers: Vec<&Value> = items(callers).iter().collect();
    callers.small_sort_by_key(|one| {
        Reverse((number(&one["blockingMicros"]), number(&one["bytes"]) + number(&one["readBytes"])))
    });
    let row = |one: &Value| {
        let [kind, name, host, reads, writes, refusals, key] =
            ["kind", "name", "host", "reads", "writes", "refusals", "lastKey"]
                .map(|name| cell(&one[name]));
        let blocking = (number(&one["blockingMicros"]) > 0)
            .then(|| format!("{} by {}", millis(&one["blockingMicros"]), cell(&one["command"])));
        let [read, written] =
            ["readBytes", "bytes"].map(|name| one[name].as_u64().map_or_default(size));
        let name = if host.is_empty() { name } else { format!("{name} on {host}") };
        [kind, name, blocking.unwrap_or_default(), reads, read, writes, written, refusals, key]
    };
    table(
        [
            "KIND",
            "CALLER",
            "BLOCKED OTHERS",
            "READS",
            "SIZE",
            "WRITES",
            "SIZE",
            "REFUSED",
            "LAST KEY",
        ],
        callers.into_iter().map(row),
    )
}

fn millis(micros: &Value) -> String {
    format!("{:.1} ms", micros.as_f64().unwrap_or_default() / 1000.0)
}

fn history(history: &Value) -> String {
    let values = items(&history["values"]);
    let row = |one: &Value| {
        [
            cell(&one["revision"]),
            one["ageSeconds"].as_u64().map_or("?".into(), age),
            cell(&one["event"]),
            cell(&one["value"]),
        ]
    };
    let rows = if values.is_empty() {
        "no value\n".into()
    } else {
        cut_table(["REVISION", "AGE", "EVENT", "VALUE"], values.iter().map(row))
    };
    format!(
        "{rows}The history of this node reaches back to revision {}.\n",
        history["reachesBackTo"]
    )
}

fn undo(undone: &Value) -> String {
    let would = if undone["dryRun"] == true { "would be " } else { "" };
    let earlier = format!(
        "left deleted, by earlier batches (with the revision {}, they come back)",
        undone["earlierRevision"]
    );
    let kinds = [
        ("restored", "restored, without a TTL", 3),
        ("restoredWithTtl", "restored, with what is left of the TTL", 3),
        ("deleted", "deleted, being newer", 3),
        ("writtenSince", "left alone, being written since", 100),
        ("expired", "left out, since the TTL is over", 3),
        ("leased", "left alone, being a lock or part of a lease", 3),
        ("deletedBefore", &earlier, 100),
    ];
    let lines = kinds.into_iter().filter(|(name, ..)| !items(&undone[name]).is_empty()).map(
        |(name, what, most)| {
            let keys = items(&undone[name]);
            let more = (keys.len() > most).then(|| format!("and {} more", keys.len() - most));
            let listed: Vec<String> = keys.iter().take(most).map(cell).chain(more).collect();
            format!(
                "{} {would}{what}: {}\n",
                count(keys.len() as u64, "key", "keys"),
                text::one_line(&listed.join(", "))
            )
        },
    );
    let source = "The history is too short, so only the safety copies at this node count. Other \
                  deletions since that revision are not undone.\n";
    Some(lines.collect::<String>())
        .filter(|lines| !lines.is_empty())
        .unwrap_or("nothing to undo\n".into())
        + if undone["fromCopy"] == true { source } else { "" }
}

fn status(status: &Value) -> String {
    let verdict = &status["health"];
    let quotas =
        items(&status["members"]).iter().filter_map(|member| member["quotaBytes"].as_u64());
    let used = match (status["stateBytes"].as_u64(), quotas.min()) {
        (Some(used), Some(quota)) => format!(" in {} of {}", size(used), size(quota)),
        _ => String::new(),
    };
    let level = status.get("level").map_or_default(|level| format!(", level {level}"));
    let incomplete =
        if status["keysIncomplete"] == true { " (incomplete: still loading)" } else { "" };
    let keys = count(number(&status["keys"]), "key", "keys") + incomplete;
    let facts = format!(
        "As {} sees it: {keys}{used}, revision {}{level}.{}{}",
        cell(&status["nodeId"]),
        status["lastApplied"],
        memory(status).unwrap_or_default(),
        round_trips(status).unwrap_or_default()
    );
    let is_upgraded = status["level"].as_u64().is_some_and(|level| level < HIGHEST_LEVEL.into())
        && status["leader"].is_string()
        && status["keysIncomplete"] != true;
    let upgrade = "The cluster can still go back to 0.2.0, so keys do not age through an outage. \
                   Once all nodes run 0.3.0, run `finish-upgrade`.";
    let notes: String = std::iter::once(facts)
        .chain(is_upgraded.then(|| upgrade.into()))
        .chain(secrets(status))
        .map(|line| text::one_line(&line) + "\n")
        .collect();
    format!(
        "{}\n\n{}\n{notes}",
        text::one_line(&cell(verdict)),
        members(&status["members"], status)
    )
}

/// Says whether a step of a rotation has reached every replica.
fn secrets(status: &Value) -> Option<String> {
    let replicas = replicas(&status["members"], status);
    let lists: Vec<&[Value]> = replicas.iter().map(|one| items(&one["secrets"])).collect();
    let first = lists.iter().find(|list| !list.is_empty())?;
    Some(match (lists.iter().filter(|list| list.is_empty()).count(), first) {
        _ if lists.iter().any(|list| !list.is_empty() && list != first) => {
            "Secrets: they differ between the replicas.".into()
        }
        (0, [only]) => format!("Secrets: every replica trusts only {}.", cell(only)),
        (0, [used, ..]) => {
            format!(
                "Secrets: every replica trusts the same {}, and uses {}.",
                first.len(),
                cell(used)
            )
        }
        (unknown, _) => {
            format!("Secrets: unknown at {}.", count(unknown as u64, "replica", "replicas"))
        }
    })
}

/// Returns the leader, the voters, the learners, and then all others.
fn replicas<'v>(members: &'v Value, status: &'v Value) -> Vec<&'v Value> {
    let members = items(members).iter().filter(|one| !is_listed_observer(one, status));
    let mut all: Vec<&Value> = members.chain(items(&status["observers"])).collect();
    all.small_sort_by_key(|one| {
        // So `web-9` comes before `web-10`.
        let host = one["hostName"].as_str().map(|host| (host.len(), host));
        (
            one["nodeId"] != status["leader"],
            one["part"] == "stranger",
            one["part"] == "learner",
            host,
        )
    });
    all
}

fn is_listed_observer(replica: &Value, status: &Value) -> bool {
    items(&status["observers"]).iter().any(|one| one["nodeId"] == replica["nodeId"])
}

fn memory(status: &Value) -> Option<String> {
    let of = |field: &str| status["memory"][field].as_u64().map(size);
    let (resident, model) = (of("residentBytes")?, size(number(&status["modelBytes"])));
    let cgroup = of("cgroupBytes").map_or_default(|used| format!(", cgroup {used}"));
    Some(format!(" Memory: {resident} (model {model}{cgroup})."))
}

fn round_trips(status: &Value) -> Option<String> {
    let describe = |member: &Value| {
        let tenths = member["roundTripUs"].as_u64()?.div_ceil(100);
        Some(format!("{} {}.{} ms", cell(&member["nodeId"]), tenths / 10, tenths % 10))
    };
    let times: Vec<String> =
        replicas(&status["members"], status).into_iter().filter_map(describe).collect();
    (!times.is_empty()).then(|| format!(" Round trips: {}.", times.join(", ")))
}

fn members(members: &Value, status: &Value) -> String {
    let replicas = replicas(members, status);
    let is_rotating = replicas.iter().any(|one| items(&one["secrets"]).len() > 1);
    let row = |member: &Value| {
        let role = match member["part"].as_str() {
            _ if member["nodeId"] == status["leader"] => "leader",
            Some("coming") => "new voter",
            Some("going") => "leaving voter",
            Some("stranger")
                if member["nodeId"] == status["nodeId"]
                    && status["standing"]["is"] == "observer" =>
            {
                "observer"
            }
            Some("stranger") if is_listed_observer(member, status) => "observer",
            Some("stranger") => "no member",
            other => other.unwrap_or_default(),
        };
        let of_leader =
            || Some(status["commitIndex"].as_u64()?.saturating_sub(member["matched"].as_u64()?));
        let lag =
            member["lag"].as_u64().or_else(of_leader).map_or("?".to_owned(), |lag| lag.to_string());
        let version = member.get("version").map_or("?".to_owned(), cell);
        [
            cell(&member["nodeId"]),
            cell(&member["hostName"]),
            cell(&member["zone"]),
            role.to_owned(),
            version,
            lag,
            cell(&member["address"]),
            items(&member["secrets"])
                .iter()
                .filter(|_| is_rotating)
                .map(cell)
                .collect::<Vec<_>>()
                .join(","),
            trouble(member, status),
        ]
    };
    table(
        ["NODE", "HOST", "ZONE", "ROLE", "VERSION", "LAG", "ADDRESS", "SECRETS", "TROUBLE"],
        replicas.into_iter().map(row),
    )
}

fn trouble(member: &Value, status: &Value) -> String {
    // An observer connects to one member, and knows nothing of the others. Other nodes give a
    // reason for each missing link.
    let is_unknown = member["linked"] == false && member["trouble"].is_null();
    let troubles = [
        (member["linked"] == false && !is_unknown).then(|| "not connected".to_owned()),
        member["trouble"].as_str().map(str::to_owned),
        (member["diskFull"] == true).then(|| "disk full, or too many open files".to_owned()),
        member["snapshotBytes"].as_u64().map(|bytes| format!("has {} of a snapshot", size(bytes))),
        status["trouble"]
            .as_str()
            .filter(|_| member["nodeId"] == status["nodeId"])
            .map(str::to_owned),
    ];
    let troubles: Vec<String> = troubles.into_iter().flatten().collect();
    let is_other_observer =
        member["nodeId"] != status["nodeId"] && is_listed_observer(member, status);
    match (troubles.is_empty(), is_unknown || is_other_observer) {
        (true, true) => "?".to_owned(),
        (true, false) => "none".to_owned(),
        (false, _) => troubles.join("; "),
    }
}

fn locks(locks: &Value) -> String {
    let rows = items(locks).iter().flat_map(|lock| {
        let waiters = items(&lock["waiters"]).iter().map(|waiter| ("waits", waiter));
        std::iter::once(("holds", &lock["holder"])).chain(waiters).map(|(state, process)| {
            // Only a holder has the time since its turn came.
            let [seconds, is_more] = if process["heldSeconds"].is_null() {
                ["ageSeconds", "isOlder"]
            } else {
                ["heldSeconds", "isHeldLonger"]
            };
            let over = if process[is_more] == true { "over " } else { "" };
            let age = process[seconds].as_u64().map(|seconds| format!("{over}{}", age(seconds)));
            [
                cell(&lock["lock"]),
                if process["isStrayKey"] == true { "stray key" } else { state }.to_owned(),
                cell(&process["name"]),
                cell(&process["host"]),
                cell(&process["token"]),
                age.unwrap_or_default(),
            ]
        })
    });
    table(["LOCK", "STATE", "PROCESS", "HOST", "TOKEN", "FOR"], rows)
}

fn queue(look: &Value) -> String {
    let row = |job: &Value| {
        let due =
            job["dueAt"].as_u64().map(|due| text::date(diskeyval_mio::Timestamp::from_millis(due)));
        [
            cell(&job["state"]),
            cell(&job["id"]),
            cell(&job["attempts"]),
            due.unwrap_or_default(),
            cell(&job["body"]),
        ]
    };
    let jobs = items(&look["jobs"]);
    let listed = (!jobs.is_empty())
        .then(|| cut_table(["STATE", "ID", "TRIES", "DUE", "BODY"], jobs.iter().map(row)));
    if ["waiting", "claimed", "dead"].iter().all(|state| look[state] == 0) {
        return "no queue with exactly this prefix has a job\n".into();
    }
    format!(
        "{}{} waiting, {} claimed, {} dead\n",
        listed.unwrap_or_default(),
        look["waiting"],
        look["claimed"],
        look["dead"]
    )
}

/// Returns the answer to a batch, without a line feed.
pub(super) fn batch(decided: &Decided) -> String {
    let results = decided.results.iter().map(|result| cell(&result.clone().into()));
    let appended = decided.appended.iter().map(|key| format!("appended {key}"));
    let outcome = if decided.applied { "applied" } else { "not applied" };
    let all = Vec::from_iter(results.chain(appended)).join(", ");
    text::one_line(&format!("{outcome} at revision {}: {all}", decided.revision))
}

/// Says how far a member is, unless it keeps up.
pub(super) fn lag(member: &Value) -> Option<String> {
    let node = member["nodeId"].as_str()?;
    match (member["snapshotBytes"].as_u64(), member["lag"].as_u64()) {
        _ if member["linked"] == false => Some(format!("{node} is not connected")),
        (Some(bytes), _) => Some(format!("{node} has {} of a snapshot", size(bytes))),
        (None, Some(lag @ 1..)) => Some(format!("{node} lacks {}", count(lag, "entry", "entries"))),
        (None, _) => None,
    }
}

fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}

fn number(value: &Value) -> u64 {
    value.as_u64().unwrap_or_default()
}

fn cell(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Null => String::new(),
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn render_status(answer: &[u8]) -> Option<String> {
        render(&Command::Status, &serde_json::from_slice(answer).expect("JSON"), &Value::Null)
    }

    #[test]
    fn a_status_is_a_table() {
        let answer = br#"{"nodeId":"n1","leader":"n1","commitIndex":9,"lastApplied":9,"keys":1,
            "health":"a leader","members":[
            {"nodeId":"n1","part":"voter","address":"a:1","linked":true,"trouble":null,"matched":9},
            {"nodeId":"n2","part":"learner","address":"b:1","linked":false,"trouble":"no answer",
            "matched":4,"roundTripUs":70250}]}"#;
        let expected = "a leader\n\nNODE  ROLE     VERSION  LAG  ADDRESS  TROUBLE\nn1    leader   \
                        ?        0    a:1      none\nn2    learner  ?        5    b:1      not \
                        connected; no answer\n\nAs n1 sees it: 1 key, revision 9. Round trips: n2 \
                        70.3 ms.\n";
        assert_eq!(render_status(answer).as_deref(), Some(expected));
    }

    #[test]
    fn an_observer_does_not_call_members_disconnected() {
        let answer = br#"{"nodeId":"n9","standing":{"is":"observer"},"leader":"n1",
            "lastApplied":9,"keys":1,"health":"degraded: why",
            "problems":[{"kind":"discovery","text":"why"}],"discovery":{"obstacles":["why"]},
            "members":[
            {"nodeId":"n1","part":"voter","address":"a:1","linked":false,"trouble":null},
            {"nodeId":"n2","part":"voter","address":"b:1","linked":true,"trouble":null},
            {"nodeId":"n9","part":"stranger","address":"c:1","linked":true,"trouble":null}]}"#;
        let expected = "degraded: why\n\nNODE  ROLE      VERSION  LAG  ADDRESS  TROUBLE\nn1    \
                        leader    ?        ?    a:1      ?\nn2    voter     ?        ?    b:1      \
                        none\nn9    observer  ?        ?    c:1      none\n\nAs n9 sees it: 1 \
                        key, revision 9.\n";
        assert_eq!(render_status(answer).as_deref(), Some(expected));
    }
}
