//! The help of the commands, made of their rows.

use diskeyval_proto::Error;

use super::row::{Group, Row};
use super::syntax::no_command;
use super::table::TABLE;
use super::{Arguments, Awaited, Operate, Response, error_reply};

const WIDTH: usize = 100;

/// The width of the column of forms.
const FORMS: usize = 35;

const HEADINGS: [(Group, &str); 6] = [
    (Group::Node, "The node and its cluster"),
    (Group::Keys, "One key"),
    (Group::Prefixes, "Many keys"),
    (Group::Locks, "Locks"),
    (Group::Moving, "Backups and other stores"),
    (Group::Members, "Fixed members"),
];

/// Returns each command with its arguments, its purpose and its answer.
pub fn all_commands() -> impl Iterator<Item = [&'static str; 3]> {
    TABLE.iter().map(|row| [row.form, row.does, row.answers])
}

/// Returns the commands in groups: all of them, or those of a remote client.
pub fn list_commands(is_client: bool) -> String {
    let line = |Row { form, does, .. }: &Row| match form.len() <= FORMS {
        true => format!("  {form:FORMS$} {does}\n"),
        false => format!("  {form}\n  {:FORMS$} {does}\n", ""),
    };
    let groups = HEADINGS.iter().filter_map(|(group, heading)| {
        let lines: String = TABLE
            .iter()
            .filter(|row| row.group == *group && (row.is_for_clients() || !is_client))
            .map(line)
            .collect();
        (!lines.is_empty()).then(|| format!("{heading}:\n{lines}\n"))
    });
    groups.collect::<String>()
        + "What fails answers `refused: WHY` (no effect), or `unknown: WHY` (perhaps an effect, or \
           later).\n"
}

/// Returns the answer to `help` for a program.
pub fn list_in_one_line() -> String {
    let form = |[form, _, answers]: [&str; 3]| {
        if answers.is_empty() { form.to_owned() } else { format!("{form} -> {answers}") }
    };
    let forms: Vec<_> = all_commands().map(form).collect();
    format!(
        "commands: {}; else refused: WHY, unknown: WHY (writes, transfer, changes of members) or \
         error: WHY",
        forms.join("; ")
    )
}

/// Explains all forms of one command.
///
/// # Errors
/// There is no such command.
pub fn describe_command(name: &[u8]) -> Result<String, String> {
    let describe = |row: &Row| {
        let answer =
            if row.answers.is_empty() { String::new() } else { format!("answer: {}", row.answers) };
        let callers =
            if row.is_for_clients() { "" } else { "not for remote clients: use `diskeyval ctl`" };
        let parts =
            [row.does].into_iter().chain(row.notes.split("; ")).chain([&answer[..], callers]);
        format!(
            "{}\n{}",
            row.form,
            parts.filter(|part| !part.is_empty()).map(indented).collect::<String>()
        )
    };
    let forms: Vec<String> =
        TABLE.iter().filter(|row| row.name().as_bytes() == name).map(describe).collect();
    if forms.is_empty() { Err(no_command(name)) } else { Ok(forms.join("\n")) }
}

pub(super) fn in_one_line(
    _: &dyn Operate,
    given: &Arguments,
    _: Awaited<'_>,
) -> Result<Response, Error> {
    let joined = |help: String| {
        help.trim_end().replace("\n    ", " ").replace("\n  ", "; ").replace("\n\n", ". ")
    };
    Ok(describe_command(&given.bytes(0)).map_or_else(|why| error_reply(&why), joined).into())
}

/// Indents a text, and breaks it between words.
fn indented(text: &str) -> String {
    let mut lines = vec![" ".to_owned()];
    for word in text.split(' ') {
        match lines.last_mut() {
            Some(line) if line.len() + word.len() < WIDTH => *line += &format!(" {word}"),
            _ => lines.push(format!("    {word}")),
        }
    }
    lines.join("\n") + "\n"
}
