//! The commands that use the files of their caller, or print more than one line. The command `diskeyval` carries them out.

use super::request::Request;
use super::words::Words;

/// A command that a node cannot answer with one line. The file `-` is the standard input or output.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs)] // [`CALLER_COMMANDS`] says what each does.
pub enum CallerCommand {
    Keys { prefix: Vec<u8> },
    GetRaw { key: Vec<u8> },
    SetFile { key: Vec<u8>, file: String },
    Export { prefix: Vec<u8>, file: String },
    Import { file: String },
    Backup { file: String },
    Record { file: String },
}

/// Each with its arguments, its purpose and its answer. `backup` is among the requests.
pub(super) const CALLER_COMMANDS: [[&str; 3]; 6] = [
    ["keys PREFIX", "all keys with this prefix (\"\": all)", "one key a line"],
    ["get --raw K", "reads K", "only the bytes of its value"],
    ["setfile K FILE", "gives K the content of FILE (-: stdin)", "ok REVISION"],
    ["export PREFIX [FILE]", "keys with their values and TTLs, to a new file or stdout", "ok COUNT"],
    ["import FILE", "sets the keys of an export (-: stdin)", "ok REVISION COUNT"],
    ["record FILE", "writes the flight recording to a new file", "ok BYTES"],
];

impl CallerCommand {
    /// Parses a line. Returns `None` for every other command.
    ///
    /// # Errors
    /// What is wrong with the line.
    pub fn parse(line: &[u8]) -> Result<Option<CallerCommand>, String> {
        let mut words = Words::of(line);
        let (command, place) = match words.word().unwrap_or_default() {
            b"keys" => (words.key().map(|prefix| CallerCommand::Keys { prefix }), 0),
            b"get" if words.take("--raw") => (words.key().map(|key| CallerCommand::GetRaw { key }), 1),
            b"setfile" => {
                (words.key().zip(words.file()).map(|(key, file)| CallerCommand::SetFile { key, file }), 2)
            }
            b"export" => {
                let prefix = words.key();
                let file = if words.is_empty() { Some("-".to_owned()) } else { words.file() };
                (prefix.zip(file).map(|(prefix, file)| CallerCommand::Export { prefix, file }), 3)
            }
            b"import" => (words.file().map(|file| CallerCommand::Import { file }), 4),
            b"record" => (words.file().map(|file| CallerCommand::Record { file }), 5),
            b"backup" => match Request::parse(line) {
                Ok(Some(Request::Backup { file })) => return Ok(Some(CallerCommand::Backup { file })),
                _ => return Ok(None),
            },
            _ => return Ok(None),
        };
        let all = if matches!(place, 0 | 3) { "; `\"\"` stands for all keys" } else { "" };
        words.finish(command, CALLER_COMMANDS[place][0]).map_err(|why| why + all)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_may_be_quoted_and_a_file_is_the_rest_of_the_line() {
        let parse = |line: &str| CallerCommand::parse(line.as_bytes());
        for (line, command) in [
            ("\u{feff}keys a/\r", CallerCommand::Keys { prefix: "a/".into() }),
            (r#"keys """#, CallerCommand::Keys { prefix: Vec::new() }),
            (r#"get --raw "a \\xff""#, CallerCommand::GetRaw { key: b"a \xff".into() }),
            ("setfile k my file", CallerCommand::SetFile { key: "k".into(), file: "my file".into() }),
            ("export a", CallerCommand::Export { prefix: "a".into(), file: "-".into() }),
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
