//! Parses the lines of the control socket.

use std::io::BufReader;

use diskeyval_host::command::Command;
use diskeyval_host::command::line::{Line, read_line};
use diskeyval_host::command::text;
use diskeyval_host::options::values::peer;

/// The largest line length in this target.
const LONGEST: usize = 200;

/// The first byte chooses how the input is split; then all lines are parsed.
pub fn run(bytes: &[u8]) {
    let Some((&buffer, input)) = bytes.split_first() else { return };
    let mut reader = BufReader::with_capacity(usize::from(buffer).max(1), input);
    let mut lines = Vec::new();
    loop {
        match read_line(&mut reader, LONGEST).expect("memory can be read") {
            Line::End => break,
            Line::TooLong => lines.push(None),
            Line::Whole(line) => lines.push(Some(line)),
        }
    }
    let mut expected: Vec<&[u8]> = input.split(|byte| *byte == b'\n').collect();
    // There is no line after the last line feed.
    expected.pop_if(|last| last.is_empty());
    let expected: Vec<Option<Vec<u8>>> =
        expected.into_iter().map(|line| (line.len() <= LONGEST).then(|| line.to_vec())).collect();
    assert_eq!(lines, expected);
    lines.iter().flatten().for_each(|line| understand(line));
}

fn understand(line: &[u8]) {
    match Command::of_line(line) {
        Ok(command) => is_one_line(&command.line().replace(|char| char >= '\u{7f}', "")),
        Err(failed) => is_one_line(&failed.to_string()),
    }
    is_one_line(&text::escape(line));
    let name = text::name(line);
    assert_eq!(text::named(&name).as_deref(), Some(line), "a name has its bytes, and no others");
    is_one_line(&text::json_line(format!("{name:?}")));
    if let Ok(given) = str::from_utf8(line) {
        match peer(given) {
            Ok(peer) => assert!(given.starts_with(peer.node_id.as_str())),
            Err(why) => is_one_line(&text::one_line(&why.to_string())),
        }
    }
}

fn is_one_line(shown: &str) {
    assert!(
        !shown.contains(|c: char| c.is_control() || matches!(c, '\u{2028}' | '\u{2029}')),
        "{shown:?}"
    );
}
