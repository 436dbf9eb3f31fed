//! What 0.2.0 says on the control socket: the lines of its `ctl`, and the refusals of its nodes.
//!
//! That `ctl` sends a JSON list only if a plain line would be misread. A plain line has the name,
//! the flag that selects a form, the arguments, and the other flags, with one space between them.
//! The last argument of some commands is the rest of the line.

use bytes::Bytes;

use super::wire::Words;
use super::{Cause, Failed, FailureKind, text};

/// A command whose lines are more than plain words.
struct Form {
    /// The name, with the flag that selects this form.
    head: &'static str,
    /// The flags that may end the line.
    flags: &'static [&'static str],
    /// A key that begins with a quotation mark is a JSON string, even without `quoted`.
    has_strings: bool,
    /// The number of arguments before the one that is the rest of the line.
    before_rest: Option<usize>,
    /// The places of the keys among the arguments.
    keys: &'static [usize],
    /// `""` as the first argument is the empty prefix.
    has_prefix: bool,
}

const PLAIN: Form = Form {
    head: "",
    flags: &[],
    has_strings: false,
    before_rest: None,
    keys: &[0],
    has_prefix: false,
};
const WITH_STRINGS: Form = Form { has_strings: true, ..PLAIN };
const WITH_PREFIX: Form = Form { has_prefix: true, ..PLAIN };

const FORMS: &[Form] = &[
    Form { head: "set", before_rest: Some(1), ..PLAIN },
    Form { head: "setex", before_rest: Some(2), keys: &[1], ..PLAIN },
    Form { head: "cas", before_rest: Some(2), ..PLAIN },
    Form { head: "scan", flags: &["--hex"], ..WITH_PREFIX },
    Form { head: "range", flags: &["--hex"], keys: &[0, 1], ..PLAIN },
    Form { head: "count", ..WITH_PREFIX },
    Form { head: "changes", ..WITH_PREFIX },
    Form { head: "delete --prefix", flags: &["--dry-run", "--no-copy"], ..WITH_STRINGS },
    Form { head: "undo", flags: &["--dry-run", "--overwrite", "--force"], ..WITH_STRINGS },
    Form { head: "unlock --force", ..WITH_STRINGS },
    Form { head: "history", ..WITH_STRINGS },
    Form { head: "usage", ..WITH_STRINGS },
    Form { head: "keys", ..WITH_STRINGS },
    Form { head: "export", flags: &["--local"], ..WITH_STRINGS },
    Form { head: "recover --accept-data-loss", ..PLAIN },
    Form { head: "reconfigure", before_rest: Some(0), ..PLAIN },
    Form { head: "backup", before_rest: Some(0), ..PLAIN },
];

/// Takes a plain line apart. Returns `None` if a JSON string in it is invalid.
pub(super) fn words(line: &[u8]) -> Option<Words> {
    let (is_quoted, mut line) = (line.starts_with(b"quoted "), line.trim_prefix(b"quoted "));
    let has_head = |form: &&Form| {
        line.strip_prefix(form.head.as_bytes()).is_some_and(|rest| matches!(rest, [] | [b' ', ..]))
    };
    let form = FORMS.iter().find(has_head).unwrap_or(&PLAIN);
    let mut flags = Vec::from_iter(form.head.split(' ').skip(1).map(String::from));
    let head_words = 1 + flags.len();
    while let Some((flag, before)) = form
        .flags
        .iter()
        .find_map(|flag| Some((flag, line.strip_suffix(flag.as_bytes())?.strip_suffix(b" ")?)))
    {
        flags.push(flag.to_string());
        line = before;
    }
    let mut parts = line.splitn(head_words + 1, |byte| *byte == b' ');
    let name = String::from_utf8_lossy(parts.next()?).into_owned();
    let (mut rest, mut arguments) = (parts.nth(head_words - 1), Vec::new());
    while let Some(line) = rest {
        let (place, argument): (usize, Bytes);
        place = arguments.len();
        let is_string = form.keys.contains(&place)
            && line.starts_with(b"\"")
            && (is_quoted || form.has_strings);
        (argument, rest) = if form.before_rest == Some(place) {
            (Bytes::copy_from_slice(line), None)
        } else if is_string {
            let (key, length) = text::first_string(line)?;
            (key.into(), line.get(length + 1..))
        } else {
            let mut parts = line.splitn(2, |byte| *byte == b' ');
            let word = parts.next().filter(|word| !(form.has_prefix && *word == br#""""#));
            (Bytes::copy_from_slice(word.unwrap_or_default()), parts.next())
        };
        arguments.push(argument);
    }
    Some(Words { name, flags, arguments })
}

/// Returns the cause of a failure by its words.
pub(super) fn cause_of(failed: &Failed) -> Cause {
    let begins = |starts: &[&str]| starts.iter().any(|start| failed.why.starts_with(start));
    let has = |part: &str| failed.why.contains(part);
    match failed.kind {
        FailureKind::Invalid if begins(&["the line is longer"]) => Cause::TooLarge,
        FailureKind::Invalid if begins(&["\"", "the form of", "operation ", "SECONDS is"]) => {
            Cause::Lacking
        }
        FailureKind::Invalid | FailureKind::Unknown => Cause::Other,
        FailureKind::Refused if begins(&["overloaded", "the log holds"]) => Cause::Load,
        FailureKind::Refused if begins(&["no quorum", "not admitted", "the cluster has ended"]) => {
            Cause::Election
        }
        FailureKind::Refused if begins(&["another process holds the lock"]) => Cause::LockBusy,
        FailureKind::Refused if begins(&["the lock \""]) && has("was lost") => Cause::LockLost,
        FailureKind::Refused if has("bytes, and the limit is") => Cause::TooLarge,
        FailureKind::Refused => Cause::Other,
    }
}

#[cfg(test)]
mod tests {
    use crate::command::Command;

    #[test]
    fn a_plain_line_is_the_same_command_as_its_list() {
        for (plain, list) in [
            (r#"set "k  a "b" --c "#, r#"["set","--","\"k"," a \"b\" --c "]"#),
            ("set k ", r#"["set","--","k",""]"#),
            (r#"quoted setex 1.5 "a \\xff" "v""#, r#"["setex","--","1.5","a \\xff","\"v\""]"#),
            (r#"quoted cas "" "a" b c"#, r#"["cas","--","","\"a\"","b c"]"#),
            (r#"get """#, r#"["get","--","\"\""]"#),
            ("get --", r#"["get","--","--"]"#),
            ("delete --dry-run", r#"["delete","--","--dry-run"]"#),
            (r#"scan "" 5 --hex"#, r#"["scan","--hex","--","","5"]"#),
            (r#"quoted range "a b" "c""#, r#"["range","--","a b","c"]"#),
            (
                r#"delete --prefix "a b" --dry-run --no-copy"#,
                r#"["delete","--prefix","--no-copy","--dry-run","--","a b"]"#,
            ),
            (r#"undo "" 7 9 --force"#, r#"["undo","--force","--","","7","9"]"#),
            ("unlock --force k 7", r#"["unlock","--force","--","k","7"]"#),
            ("reconfigure a b=h:1", r#"["reconfigure","--","a b=h:1"]"#),
            ("recover --accept-data-loss", r#"["recover","--accept-data-loss"]"#),
            ("attached backup my file", r#"attached ["backup","--","-"]"#),
            (r#"attached export "" --local"#, r#"attached ["export","--local","--",""]"#),
            ("attached timed lock k 60", r#"attached timed ["lock","--","k","60"]"#),
            ("status", r#"["status"]"#),
        ] {
            let command = Command::of_line(list.as_bytes()).expect(list);
            assert_eq!(Command::of_line(plain.as_bytes()), Ok(command), "{plain}");
        }
    }
}
