//! Prints a reply for its reader, and returns its exit code.
//!
//! | Style | Stdout | A failure |
//! |---|---|---|
//! | lines: `ctl`, `client` | the line of the reply | a line of stdout, too |
//! | data, into a pipe | only a value or a number; nothing after a write | stderr |
//! | data, at a terminal | the same, and the line of a write | stderr |
//! | JSON | one object | stderr |

use std::io::{self, ErrorKind, IsTerminal, Write};

use diskeyval_host::command::{Answer, Failed, Health, Reply, text};
use serde_json::json;

use super::files;
use crate::exit::{Answered, Failure};
use crate::terminal::{self, Style};
use crate::verbs::Mistake;

/// Prints a mistake in the place of the answer, unless that may be taken for data.
pub(crate) fn reject(mistake: Mistake) -> Failure {
    let failed = Failed::invalid(mistake.why);
    if mistake.prints_data { Failure::of(&failed) } else { report(&failed) }
}

/// Prints a failure in the place of the answer, if each command has a line.
pub(super) fn report(failed: &Failed) -> Failure {
    if terminal::style() != Style::Lines {
        return Failure::of(failed);
    }
    print(format!("{failed}\n").as_bytes());
    Failure::of(failed).printed()
}

/// Prints an answer, and returns its exit code.
pub(super) fn conclude(answer: Answer, has_effect: bool) -> Result<(), Failure> {
    let reply = answer.map_err(|failed| report(&failed))?;
    let outcome = match &reply {
        Reply::Absent | Reply::Mismatch(_) => Some(Answered::NotSo),
        Reply::Health(Health::Degraded, _) => Some(Answered::Degraded),
        Reply::Health(Health::Unhealthy, _) => Some(Answered::Refused),
        _ => None,
    };
    conclude_as(&reply, outcome, has_effect)
}

/// Prints a reply. `outcome` is given unless it is a success.
pub(super) fn conclude_as(
    reply: &Reply,
    outcome: Option<Answered>,
    has_effect: bool,
) -> Result<(), Failure> {
    let printed = print_data(&shown(reply));
    match outcome {
        Some(outcome) => {
            if terminal::style() != Style::Lines && io::stderr().is_terminal() {
                explanation(reply).into_iter().for_each(|why| crate::log::notice(&why));
            }
            Err(Failure::answered(outcome, reply))
        }
        // The exit code of a refusal would deny the effect.
        None if has_effect => printed.map_err(Failure::after_an_effect),
        None => printed,
    }
}

/// Says to a person why there is no data.
fn explanation(reply: &Reply) -> Option<String> {
    Some(match reply {
        Reply::Absent | Reply::Found(_, false) | Reply::Mismatch(None) => {
            "there is no such key".into()
        }
        Reply::Mismatch(Some(revision)) => {
            format!("nothing was changed: the key exists, with the revision {revision}")
        }
        _ => return None,
    })
}

fn shown(reply: &Reply) -> Vec<u8> {
    let line = match (terminal::style(), reply) {
        (Style::Json, _) => as_json(reply).map(|json| text::json(&json)),
        (_, Reply::Batch(decided)) if terminal::is_pretty() => Some(super::pretty::batch(decided)),
        (Style::Lines, _) => Some(reply.to_string()),
        (Style::Data, Reply::Value(value)) if terminal::is_pretty() => Some(for_terminal(value)),
        (Style::Data, Reply::Value(value)) => return value.to_vec(),
        (Style::Data, Reply::Count(count)) => Some(count.to_string()),
        (Style::Data, Reply::Sum(_, sum)) => Some(sum.to_string()),
        (Style::Data, Reply::Ttl(left)) => Some(left.map_or("none".into(), text::seconds)),
        (Style::Data, Reply::Time(time)) => Some(text::date(*time)),
        (Style::Data, Reply::Health(..) | Reply::Batch(_)) => Some(reply.to_string()),
        (Style::Data, Reply::Absent | Reply::Mismatch(_)) => None,
        (Style::Data, _) => terminal::is_pretty().then(|| reply.to_string()),
    };
    line.map_or_default(|line| (line + "\n").into())
}

/// Keeps the lines of a text, and escapes what a terminal would act on.
fn for_terminal(value: &[u8]) -> String {
    match str::from_utf8(value) {
        Ok(lines) => {
            Vec::from_iter(lines.trim_suffix('\n').split('\n').map(text::one_line)).join("\n")
        }
        Err(_) => text::escape(value),
    }
}

pub(super) fn as_json(reply: &Reply) -> Option<serde_json::Value> {
    Some(match reply {
        Reply::Absent | Reply::Json | Reply::Cause(_) => return None,
        Reply::Done | Reply::Bye => json!({}),
        Reply::Exists => json!({"exists": true}),
        Reply::Revision(revision) => json!({"revision": revision}),
        Reply::Found(revision, found) => json!({"revision": revision, "found": found}),
        Reply::Sum(revision, sum) => json!({"revision": revision, "value": sum}),
        Reply::Changed(revision, count) => json!({"revision": revision, "count": count}),
        Reply::Sent(count) | Reply::Count(count) => json!({"count": count}),
        Reply::Token(token) => json!({"token": token}),
        Reply::Unlocked(token, holder) => json!({"token": token, "holder": holder}),
        Reply::Time(time) => json!({"millis": time, "date": text::date(*time)}),
        Reply::Level(level) => json!({"level": level}),
        Reply::Directory(path) => json!({"directory": path}),
        Reply::Value(value) => match str::from_utf8(value) {
            Ok(value) if !text::has_escape(value) => json!({"value": value}),
            _ => json!({"valueHex": hex::encode(value)}),
        },
        Reply::Mismatch(actual) => json!({"applied": false, "actualRevision": actual}),
        Reply::Ttl(left) => json!({"seconds": left.map(|left| left.as_secs_f64())}),
        Reply::Health(health, why) => json!({"health": health.to_string(), "why": why}),
        Reply::Batch(decided) => json!(decided),
    })
}

/// Prints a value and nothing else. Every other answer goes to stderr.
pub(super) fn raw(answer: Answer) -> Result<(), Failure> {
    let Ok(Reply::Value(value)) = answer else { return on_stderr(&answer) };
    let mut out = io::stdout();
    let end: &[u8] = if out.is_terminal() && !value.ends_with(b"\n") { b"\n" } else { b"" };
    let printed = out.write_all(&[&value, end].concat()).and_then(|()| out.flush());
    printed.map_err(|error| files::unwritable("-", &error))
}

/// Reports an answer that must not be taken for data.
pub(super) fn on_stderr(answer: &Answer) -> Result<(), Failure> {
    let is_printed = terminal::style() == Style::Lines;
    if is_printed {
        // Stderr may be closed.
        let _ = writeln!(io::stderr(), "{}", Reply::line_of(answer));
    }
    match answer {
        Ok(reply @ Reply::Absent) => Err(Failure::answered(Answered::NotSo, reply)),
        Ok(_) => Ok(()),
        Err(failed) if is_printed => Err(Failure::of(failed).printed()),
        Err(failed) => Err(Failure::of(failed)),
    }
}

/// Prints what the exit code says as well.
pub(crate) fn print(answer: &[u8]) {
    let _ = print_data(answer);
}

/// Prints what the caller has asked for. A reader that has had enough, as `head`, is no failure.
pub(crate) fn print_data(data: &[u8]) -> Result<(), Failure> {
    match io::stdout().write_all(data).and_then(|()| io::stdout().flush()) {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => Err(files::unwritable("-", &error)),
        _ => Ok(()),
    }
}

/// Prints a part of a long output. Without a reader, the command ends in success.
pub(crate) fn print_part(part: &[u8]) -> Result<(), Failure> {
    files::write_part(&mut io::stdout(), part, "-", true)
}
