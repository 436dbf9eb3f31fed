//! Asks a node, and prints its reply or its JSON. The caller often shares a container with its
//! node, so a long document is not kept.

use diskeyval_host::command::{Command, Decided, Outcome, Reply};
use diskeyval_mio::Op;
use diskeyval_proto::internal::{Action, OpExt};
use serde_json::Value;
use serde_json::value::RawValue;

use super::output::{conclude, conclude_as};
use super::{Target, listing, pretty, print_data};
use crate::exit::{Answered, Failure};
use crate::progress::Progress;
use crate::terminal::{self, Style};

/// A longer document is printed as it arrives, without a table.
const LONGEST_KEPT: usize = 4 << 20;

pub(super) fn ask(target: &mut dyn Target, command: &Command) -> Result<(), Failure> {
    let is_kept = match command {
        // A person wants the summary, however many keys it lists.
        Command::Undo(_) => terminal::is_pretty(),
        Command::Locks => terminal::style() != Style::Lines,
        _ => false,
    };
    let progress = matches!(command, Command::Change(_)).then(|| catching_up(target));
    let (mut kept, mut is_printing) = (Vec::new(), false);
    let answer = target.stream(command, |chunk| {
        kept.extend_from_slice(chunk);
        is_printing |= kept.len() > LONGEST_KEPT && !is_kept;
        if is_printing { print_data(&std::mem::take(&mut kept)) } else { Ok(()) }
    });
    drop(progress);
    let printed = match (answer?, command) {
        (Ok(Reply::Json), _) if is_printing => print_data(b"\n"),
        (Ok(Reply::Json), _) => print_data(&shown(target, command, kept)),
        // Without a line feed before it, no reader takes the line for whole.
        (Err(failed), _) if is_printing => return Err(Failure::of(&failed)),
        (Ok(reply @ Reply::Found(_, false)), Command::Expire { .. }) => {
            return conclude_as(&reply, Some(Answered::NotSo), true);
        }
        (Ok(Reply::Batch(decided)), Command::Batch(ops)) => {
            let outcome = outcome_of_batch(ops, &decided);
            return conclude_as(&Reply::Batch(decided), outcome, true);
        }
        (answer, _) => {
            match (&answer, command) {
                (Ok(Reply::Count(0)), Command::Count { prefix }) => listing::note_pattern(prefix),
                (Ok(Reply::Found(_, false)), Command::Delete { key }) if key.contains(&b'*') => {
                    crate::log::notice("a key is no pattern: `delete --prefix` deletes many");
                }
                _ => {}
            }
            return conclude(answer, command.has_effect());
        }
    };
    printed
        .map_err(|failure| if command.has_effect() { failure.after_an_effect() } else { failure })
}

fn outcome_of_batch(ops: &[Op], decided: &Decided) -> Option<Answered> {
    let has_failed_check = ops.iter().zip(&decided.results).any(|(op, result)| {
        matches!(op.action(), Action::Check | Action::CheckCount { .. })
            && !matches!(result, Outcome::Ok | Outcome::Skipped)
    });
    (!decided.applied).then_some(if has_failed_check { Answered::NotSo } else { Answered::Refused })
}

/// Returns a document as its reader wants it.
pub(super) fn shown(target: &mut dyn Target, command: &Command, mut json: Vec<u8>) -> Vec<u8> {
    let style = terminal::style();
    let parsed = || serde_json::from_slice::<Value>(&json).unwrap_or_default();
    if style != Style::Json && terminal::is_pretty() {
        // The members do not say which one leads.
        let asked = (*command == Command::Members).then(|| target.json(&Command::Status));
        let status = asked.and_then(|asked| asked.ok()?.ok()).unwrap_or(Value::Null);
        if let Some(text) = pretty::render(command, &parsed(), &status["leader"]) {
            return text.into();
        }
    }
    if style == Style::Data && *command == Command::Leader {
        return parsed()["leader"].as_str().map_or_default(|leader| format!("{leader}\n").into());
    }
    if style != Style::Lines
        && let Ok(items) = serde_json::from_slice::<Vec<&RawValue>>(&json)
    {
        return items.iter().flat_map(|item| [item.get(), "\n"]).collect::<String>().into();
    }
    json.push(b'\n');
    json
}

/// Shows how far new members are while a change of the members waits for them.
fn catching_up(target: &dyn Target) -> Progress {
    let place = target.place().clone();
    Progress::start(move || {
        let members =
            place.open().and_then(|mut other| other.json::<Vec<Value>>(&Command::Members));
        let behind = Vec::from_iter(members.iter().flatten().flatten().filter_map(pretty::lag));
        if behind.is_empty() { "waiting for the change".to_owned() } else { behind.join("; ") }
    })
}
