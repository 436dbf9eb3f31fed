//! The commands that use the files of their caller, or print more than one line. The command
//! `diskeyval` carries them out.

use std::time::Duration;

use super::Arguments;

/// A command that a node cannot answer with one line. The file `-` is the standard input or output.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs)] // The table says what each does.
pub enum CallerCommand {
    Keys { prefix: Vec<u8> },
    GetRaw { key: Vec<u8> },
    SetFile { key: Vec<u8>, file: String },
    Export { prefix: Vec<u8>, file: String, is_local: bool },
    Import { file: String, flags: ImportFlags },
    ImportBetween { file: String, after: u64, until: u64, is_dry_run: bool, flags: ImportFlags },
    Backup { file: String },
    Record { file: String },
    InitFrom { file: String, lock_wait: Option<Duration> },
}

/// What the user has said about the source of an import. Without it, a source that needs one of
/// these is refused.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ImportFlags {
    /// `\x` is text.
    pub is_literal: bool,
    /// A text with `\x` has the escapes of `get`.
    pub is_escaped: bool,
    /// A part of the source may be lost.
    pub may_be_partial: bool,
    /// The source may be a replica that has lost its master.
    pub may_be_stale: bool,
}

impl ImportFlags {
    pub(super) fn of(given: &Arguments) -> ImportFlags {
        let [is_literal, is_escaped, may_be_partial, may_be_stale] =
            ["--literal", "--escaped", "--partial", "--stale"].map(|flag| given.has(flag));
        ImportFlags { is_literal, is_escaped, may_be_partial, may_be_stale }
    }
}

pub(super) fn import_between(given: &Arguments) -> CallerCommand {
    let [after, until] = [0, 1].map(|place| given.number(place).unwrap_or_default());
    CallerCommand::ImportBetween {
        file: given.file(2),
        after,
        until,
        is_dry_run: given.has("--dry-run"),
        flags: ImportFlags::of(given),
    }
}

pub(super) fn init_from(given: &Arguments) -> CallerCommand {
    CallerCommand::InitFrom { file: given.file(0), lock_wait: None }
}

pub(super) fn init_with_lock_wait(given: &Arguments) -> CallerCommand {
    let lock_wait = given.number(0).map(Duration::from_secs);
    CallerCommand::InitFrom { file: given.file(1), lock_wait }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_may_be_quoted_and_a_file_is_the_rest_of_the_line() {
        let parse = |line: &str| {
            crate::command::Call::parse(line.as_bytes())
                .map(|call| call?.for_caller)
                .map_err(|mistake| mistake.why)
        };
        let flags = ImportFlags::default();
        let init_from =
            |file: &str, lock_wait| CallerCommand::InitFrom { file: file.into(), lock_wait };
        for (line, command) in [
            ("\u{feff}keys a/\r", CallerCommand::Keys { prefix: "a/".into() }),
            (r#"keys """#, CallerCommand::Keys { prefix: Vec::new() }),
            (r#"get --raw "a \\xff""#, CallerCommand::GetRaw { key: b"a \xff".into() }),
            (
                "setfile k my file",
                CallerCommand::SetFile { key: "k".into(), file: "my file".into() },
            ),
            (
                "export a",
                CallerCommand::Export { prefix: "a".into(), file: "-".into(), is_local: false },
            ),
            (
                "import a b --literal",
                CallerCommand::Import {
                    file: "a b".into(),
                    flags: ImportFlags { is_literal: true, ..flags },
                },
            ),
            (
                "import --between 4 7 a b --dry-run",
                CallerCommand::ImportBetween {
                    file: "a b".into(),
                    after: 4,
                    until: 7,
                    is_dry_run: true,
                    flags,
                },
            ),
            ("backup -", CallerCommand::Backup { file: "-".into() }),
            ("init --from my backup", init_from("my backup", None)),
            ("init --lock-wait 0 my backup", init_from("my backup", Some(Duration::ZERO))),
            ("init -", init_from("-", None)),
        ] {
            assert_eq!(parse(line), Ok(Some(command)), "{line}");
        }
        for line in ["get k", "get -- --rawer", "set k v", "", "# keys"] {
            assert_eq!(parse(line), Ok(None), "{line}");
        }
        for line in [
            "keys",
            "keys a b",
            r#"keys "a"b"#,
            "get --raw",
            "setfile k",
            "export",
            "import",
            "init --from",
            "record",
        ] {
            assert!(
                parse(line).is_err_and(|why| why.starts_with("the form of this command is")),
                "{line}"
            );
        }
    }
}
