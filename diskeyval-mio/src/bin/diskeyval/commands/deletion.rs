//! Prints the line that undoes a `delete --prefix`. It goes to stderr, since scripts read the answer.

use diskeyval_host::command::Call;
use serde_json::Value;

use super::{Source, Target};
use crate::exit::Failure;
use crate::log;

pub(super) struct Deletion<'p> {
    prefix: &'p [u8],
    /// A revision from just before.
    before: String,
}

/// Returns `None` if the cluster does not serve, which the deletion is going to say.
pub(super) fn begin<'p>(target: &mut impl Target, prefix: &'p [u8]) -> Result<Option<Deletion<'p>>, Failure> {
    let page = serde_json::from_slice::<Value>(&target.request(&Call::of("scan", &[prefix, b"1"])?)?);
    Ok(page.ok().map(|page| Deletion { prefix, before: page["revision"].to_string() }))
}

impl Deletion<'_> {
    pub(super) fn say_how_to_undo(self, target: &mut impl Target, answer: &[u8], source: Source) {
        let mut arguments = vec![self.prefix, self.before.as_bytes()];
        let changes = Call::of("changes", &arguments);
        match answer.trim_ascii_end().split(|byte| *byte == b' ').collect::<Vec<_>>()[..] {
            [b"ok", until, count] if count != b"0" => arguments.push(until),
            [b"unknown:", ..] => {}
            _ => return,
        }
        let changes =
            changes.ok().and_then(|call| serde_json::from_slice::<Value>(&target.request(&call).ok()?).ok());
        if changes.is_some_and(|changes| changes["gap"] == true) {
            return log::warning(
                "the deleted keys exceed the history (`historyBytes`), so only a backup can bring them back",
            );
        }
        let Ok(undo) = Call::of("undo", &arguments) else { return };
        let line = undo.typed_line();
        log::notice(&match source == Source::Prompt && !target.is_client() {
            true => format!("to undo this: {line}"),
            false => format!("to undo this: diskeyval ctl {}{}", target.options(), for_shell(&line, " ")),
        });
    }
}

/// Puts a text in the quotation marks of a shell, unless it has only plain characters and these.
pub(crate) fn for_shell(text: &str, plain: &str) -> String {
    match text.chars().all(|char| char.is_alphanumeric() || "/:._-".contains(char) || plain.contains(char)) {
        true => text.into(),
        false => format!("'{}'", text.replace('\'', r"'\''")),
    }
}
