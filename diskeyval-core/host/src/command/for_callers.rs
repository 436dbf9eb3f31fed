//! The commands that use the files of their caller, or print more than one line. The command `diskeyval` carries them out.

use super::Arguments;

/// A command that a node cannot answer with one line. The file `-` is the standard input or output.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs)] // The table says what each does.
pub enum CallerCommand {
    Keys { prefix: Vec<u8> },
    GetRaw { key: Vec<u8> },
    SetFile { key: Vec<u8>, file: String },
    Export { prefix: Vec<u8>, file: String, is_local: bool },
    Import { file: String, is_literal: bool },
    ImportBetween { file: String, after: u64, until: u64, is_dry_run: bool },
    Backup { file: String },
    Record { file: String },
    InitFrom { file: String },
}

pub(super) fn import_between(given: &Arguments) -> CallerCommand {
    let [after, until] = [0, 1].map(|place| given.number(place).unwrap_or_default());
    CallerCommand::ImportBetween { file: given.file(2), after, until, is_dry_run: given.has("--dry-run") }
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
        for (line, command) in [
            ("\u{feff}keys a/\r", CallerCommand::Keys { prefix: "a/".into() }),
            (r#"keys """#, CallerCommand::Keys { prefix: Vec::new() }),
            (r#"get --raw "a \\xff""#, CallerCommand::GetRaw { key: b"a \xff".into() }),
            ("setfile k my file", CallerCommand::SetFile { key: "k".into(), file: "my file".into() }),
            ("export a", CallerCommand::Export { prefix: "a".into(), file: "-".into(), is_local: false }),
            ("import a b --literal", CallerCommand::Import { file: "a b".into(), is_literal: true }),
            (
                "import --between 4 7 a b --dry-run",
                CallerCommand::ImportBetween { file: "a b".into(), after: 4, until: 7, is_dry_run: true },
            ),
            ("backup -", CallerCommand::Backup { file: "-".into() }),
        ] {
            assert_eq!(parse(line), Ok(Some(command)), "{line}");
        }
        for line in ["get k", "get --rawer", "set k v", "", "# keys"] {
            assert_eq!(parse(line), Ok(None), "{line}");
        }
        for line in
            ["keys", "keys a b", r#"keys "a"b"#, "get --raw", "setfile k", "export", "import", "record"]
        {
            assert!(parse(line).is_err_and(|why| why.starts_with("the form of this command is")), "{line}");
        }
    }
}
