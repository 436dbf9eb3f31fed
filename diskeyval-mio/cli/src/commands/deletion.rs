//! `delete --prefix`, and whether and how it can be undone. That goes to stderr, since scripts read
//! the answer.

use std::io::{self, IsTerminal};

use diskeyval_host::command::{
    Answer, Cause, Changes, Command, Failed, FailureKind, Listing, Page, Reply, Span,
    prefix_of_locks, text,
};
use diskeyval_mio::Bytes;

use super::files::report_spared;
use super::output::{conclude, report};
use super::{Place, Source, Target, listing};
use crate::args::Program;
use crate::exit::Failure;
use crate::log;
use crate::progress::Progress;
use crate::terminal::for_shell;

struct Deletion {
    prefix: Bytes,
    /// A revision from just before.
    before: u64,
    /// The directory of the safety copy.
    copy: Option<String>,
}

pub(super) fn run(
    target: &mut dyn Target,
    command: &Command,
    source: Source,
) -> Result<(), Failure> {
    let &Command::DeletePrefix { ref prefix, mut saves_copy, is_dry_run } = command else {
        unreachable!("the caller has matched it");
    };
    let page = first_page(target, prefix)?.map_err(|failed| report(&failed))?;
    let (has_keys, mut copy) = (!page.pairs.is_empty(), None);
    let is_remote = matches!(target.place(), Place::Cluster(_));
    if saves_copy && (has_keys || is_remote) {
        match target.ask(&Command::LocateCopy { prefix: prefix.clone() })? {
            Ok(reply) => copy = if let Reply::Directory(path) = reply { Some(path) } else { None },
            Err(failed) => {
                // Only an administrator gets a copy from another machine.
                saves_copy = !matches!(failed.cause, Cause::Denied | Cause::Lacking);
                if has_keys {
                    log::warning(&format!(
                        "this deletion has no safety copy, so it cannot be undone once it exceeds \
                         or leaves the history (`historyBytes`): {}",
                        failed.why
                    ));
                }
            }
        }
    }
    if !has_keys {
        listing::note_pattern(prefix);
    }
    let command = Command::DeletePrefix { prefix: prefix.clone(), saves_copy, is_dry_run };
    if is_dry_run {
        return conclude(target.ask(&command)?, false);
    }
    // Only a terminal gets a bar.
    let all = io::stderr().is_terminal().then(|| count(target, prefix)).flatten().unwrap_or(0);
    // Finding room for the copy takes a while, and what programs delete meanwhile is no part of
    // this deletion.
    let before = first_page(target, prefix)?.unwrap_or(page).revision;
    let deletion = Deletion { prefix: prefix.clone(), before, copy };
    let progress = deletion.show(target.place().clone(), all);
    let answer = target.ask(&command)?;
    drop(progress);
    let concluded = conclude(answer.clone(), true);
    if answer.is_ok() {
        // After the deletion, only locks have keys among their queues.
        report_spared(prefix_of_locks(prefix).and_then(|locks| count(target, locks)));
    }
    deletion.say_how_to_undo(target, &answer, source);
    concluded
}

/// Returns the first key with a prefix, and the present revision.
fn first_page(target: &mut dyn Target, prefix: &Bytes) -> Result<Result<Page, Failed>, Failure> {
    target.json(&Command::Page(Listing {
        span: Span::Prefix(prefix.clone()),
        limit: Some(1),
        is_hex: false,
    }))
}

fn count(target: &mut dyn Target, prefix: &[u8]) -> Option<u64> {
    match target.ask(&Command::Count { prefix: Bytes::copy_from_slice(prefix) }) {
        Ok(Ok(Reply::Count(count))) => Some(count),
        _ => None,
    }
}

impl Deletion {
    /// Shows the way back meanwhile. It stays on the screen if a signal ends this process.
    fn show(&self, place: Place, mut all: u64) -> Progress {
        let prefix = self.prefix.clone();
        let label = format!("the way back: undo {} {}", text::quoted(&prefix), self.before);
        Progress::of_keys(label, move || {
            let left = place.open().ok().and_then(|mut other| count(&mut *other, &prefix));
            all = all.max(left.unwrap_or(0));
            (all - left.unwrap_or(all), Some(all))
        })
    }

    fn say_how_to_undo(self, target: &mut dyn Target, answer: &Answer, source: Source) {
        let until = match answer {
            Ok(Reply::Changed(until, 1..)) => Some(*until),
            Err(failed) if failed.kind == FailureKind::Unknown => {
                first_page(target, &self.prefix).ok().and_then(Result::ok).map(|page| page.revision)
            }
            _ => return,
        };
        let (prefix, mut after) = (self.prefix.clone(), self.before);
        if let Some(directory) = &self.copy {
            // Programs may have deleted keys between our look at the revision and the node's. Those
            // must not come back, and no copy has them.
            let asked = until.map(|until| {
                target.ask(&Command::LocateBeginning { prefix, earliest: after, until })
            });
            if let Some(Ok(Ok(Reply::Revision(began)))) = asked {
                after = began;
            }
            log::notice(&format!(
                "a copy of the keys stays for up to a day in {directory} (--no-copy declines it)"
            ));
        } else if let Ok(Ok(Changes { gap: true, .. })) = target.json(&Command::Changes {
            prefix,
            after: Some(after.into()),
            within: Default::default(),
        }) {
            return log::warning(
                "the deleted keys exceed the history (`historyBytes`), so only a backup can bring \
                 them back",
            );
        }
        let revisions = format!("{after}{}", until.map_or_default(|until| format!(" {until}")));
        let plain = str::from_utf8(&self.prefix)
            .ok()
            .filter(|it| text::one_line(it) == *it && !it.starts_with('-') && *it != "\"\"");
        let word = plain
            .filter(|it| for_shell(it) == *it)
            .map_or_else(|| text::quoted(&self.prefix), String::from);
        let line = format!("undo {word} {revisions}");
        let (at, program) = match target.place().clone() {
            Place::Socket(_, program) if source != Source::Prompt => ("", program),
            Place::Socket(..) | Place::Own(_) => {
                return log::notice(&format!("to undo this: {line}"));
            }
            Place::Cluster(client) if self.copy.is_some() => ("", client.program_for_its_node()),
            Place::Cluster(_) => (", at a node", Program::at_node()),
        };
        let line = match plain {
            Some(prefix) => {
                format!("{} undo {} {revisions}", program.before_verb, for_shell(prefix))
            }
            // Only a line can have any bytes as text.
            None => format!("printf '%s\\n' {} | {}", for_shell(&line), program.for_lines),
        };
        log::notice(&format!("to undo this{at}: {line}"));
    }
}
