//! Says whether and how a `delete --prefix` can be undone. That goes to stderr, since scripts read
//! the answer.

use diskeyval_host::command::{Call, prefix_of_locks};
use serde_json::Value;

use super::files::report_spared;
use super::{Source, Target};
use crate::exit::Failure;
use crate::log;
use crate::progress::Progress;
use crate::terminal::for_shell;

pub(super) struct Deletion {
    prefix: Vec<u8>,
    /// A revision from just before.
    before: String,
    /// The directory of the safety copy.
    copy: Option<String>,
}

/// Warns if a deletion will have no copy. Returns `None` for other commands, and if the cluster
/// does not serve, which the deletion is going to say.
pub(super) fn begin(target: &mut dyn Target, call: &Call) -> Result<Option<Deletion>, Failure> {
    let prefix = if call.given.row.form.starts_with("delete --prefix") {
        call.given.bytes(0)
    } else {
        return Ok(None);
    };
    let Some(page) = first_page(target, &prefix)? else { return Ok(None) };
    let mut copy = None;
    if !call.given.has("--no-copy") && !page["pairs"][0].is_null() {
        let answer = target.locate_copy(&prefix)?;
        copy = answer.strip_prefix("ok ").map(String::from);
        if copy.is_none() {
            let why = answer.trim_prefix("refused: ");
            log::warning(&format!(
                "this deletion has no safety copy, so it cannot be undone once it exceeds or \
                 leaves the history (`historyBytes`): {why}"
            ));
        }
    }
    // Finding room for the copy takes a while, and what programs delete meanwhile is no part of
    // this deletion.
    let page = first_page(target, &prefix)?.unwrap_or(page);
    Ok((!call.given.has("--dry-run")).then(|| Deletion {
        prefix,
        before: page["revision"].to_string(),
        copy,
    }))
}

/// Returns the first key with a prefix, and the present revision; `None` if the cluster does not
/// serve.
fn first_page(target: &mut dyn Target, prefix: &[u8]) -> Result<Option<Value>, Failure> {
    Ok(serde_json::from_slice(&target.request(&Call::of("scan", &[prefix, b"1"])?)?).ok())
}

impl Deletion {
    /// Shows the way back meanwhile. It stays on the screen if a signal ends this process.
    pub(super) fn show(&self) -> Option<Progress> {
        let line = Call::of("undo", &[&self.prefix, self.before.as_bytes()]).ok()?.typed_line();
        Some(Progress::start(move || format!("deleting; the way back: {line}")))
    }

    /// Says what the deletion has left alone, and how to undo it.
    pub(super) fn report(self, target: &mut dyn Target, answer: &[u8], source: Source) {
        if answer.starts_with(b"ok ") {
            report_spared(self.count_locks(target));
        }
        self.say_how_to_undo(target, answer, source);
    }

    /// After the deletion, only locks have keys among their queues.
    fn count_locks(&self, target: &mut dyn Target) -> Option<u64> {
        let answer =
            target.request(&Call::of("count", &[prefix_of_locks(&self.prefix)?]).ok()?).ok()?;
        str::from_utf8(answer.trim_ascii_end()).ok()?.strip_prefix("count ")?.parse().ok()
    }

    /// Programs may have deleted keys between our look at the revision and the node's. Those must
    /// not come back, and no copy has them.
    fn exact_beginning(&self, target: &mut dyn Target, until: &[u8]) -> Option<String> {
        self.copy.as_ref()?;
        let (earliest, until) =
            (self.before.parse().ok()?, str::from_utf8(until).ok()?.parse().ok()?);
        let answer = target.locate_beginning(&self.prefix, earliest, until)?;
        answer.trim_end().strip_prefix("ok ").map(String::from)
    }

    fn say_how_to_undo(self, target: &mut dyn Target, answer: &[u8], source: Source) {
        let now;
        let mut arguments = vec![&self.prefix[..], self.before.as_bytes()];
        let changes = Call::of("changes", &arguments).ok().filter(|_| self.copy.is_none());
        match answer.trim_ascii_end().split(|byte| *byte == b' ').collect::<Vec<_>>()[..] {
            [b"ok", until, count] if count != b"0" => arguments.push(until),
            [b"unknown:", ..] => {
                now = first_page(target, &self.prefix)
                    .ok()
                    .flatten()
                    .map(|page| page["revision"].to_string());
                arguments.extend(now.as_ref().map(String::as_bytes));
            }
            _ => return,
        }
        let began = arguments.get(2).and_then(|until| self.exact_beginning(target, until));
        if let Some(began) = &began {
            arguments[1] = began.as_bytes();
        }
        let changes = changes
            .and_then(|call| serde_json::from_slice::<Value>(&target.request(&call).ok()?).ok());
        if changes.is_some_and(|changes| changes["gap"] == true) {
            return log::warning(
                "the deleted keys exceed the history (`historyBytes`), so only a backup can bring \
                 them back",
            );
        }
        if let Some(directory) = &self.copy {
            log::notice(&format!(
                "a copy of the keys stays for up to a day in {directory} (--no-copy declines it)"
            ));
        }
        let Ok(undo) = Call::of("undo", &arguments) else { return };
        let line = undo.typed_line();
        // A line with quotation marks of its own is one argument.
        let is_plain = line.split(' ').all(|word| for_shell(word) == word);
        let words = if is_plain { line.clone() } else { for_shell(&line) };
        log::notice(&match source == Source::Prompt && !target.is_client() {
            true => format!("to undo this: {line}"),
            false => format!("to undo this: diskeyval ctl {}{words}", target.options()),
        });
    }
}
