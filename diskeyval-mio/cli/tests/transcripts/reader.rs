//! Types the `console` blocks of a page into a shell, and compares the output.
//!
//! Revisions, terms, ports, times and sizes may differ from those on the page; `…` stands for any
//! text.

use std::collections::VecDeque;
use std::env;
use std::path::Path;
use std::process::Command;
use std::time::Instant;

use crate::common::{Node, PATIENCE};

/// Follows the output of each command.
const END: &str = "-- end of output --";

/// Returns each command with its output.
pub(crate) fn steps(page: &str) -> VecDeque<(String, Vec<String>)> {
    let mut steps: VecDeque<(String, Vec<String>)> = VecDeque::new();
    let blocks =
        page.split("```console\n").skip(1).map(|rest| rest.split_once("```").expect("an end").0);
    for line in blocks.flat_map(|block| block.trim_end().lines()) {
        match line.trim_start().strip_prefix("$ ") {
            Some(command) => steps.push_back((command.to_owned(), Vec::new())),
            None => steps.back_mut().expect("a command first").1.push(line.to_owned()),
        }
    }
    steps
}

/// Types the commands of a text into a shell.
pub(crate) struct Reader {
    title: String,
    shell: Node,
    steps: VecDeque<(String, Vec<String>)>,
    /// The output of `diskeyval dev`, which runs already.
    pub(crate) welcome: Vec<String>,
}

impl Reader {
    pub(crate) fn new(title: &str, text: &str, shell: &mut Command) -> Reader {
        let programs = Path::new(env!("CARGO_BIN_EXE_diskeyval")).parent().expect("a directory");
        let path = format!("{}:{}", programs.display(), env::var("PATH").expect("a path"));
        let shell = Node::of(shell.env("PATH", path).env("DISKEYVAL_PRETTY", "always"));
        Reader { title: title.into(), shell, steps: steps(text), welcome: Vec::new() }
    }

    /// Puts the reader's own numbers into the remaining commands.
    pub(crate) fn replace(&mut self, printed: &str, own: &str) {
        self.steps.iter_mut().for_each(|(command, _)| *command = command.replace(printed, own));
    }

    /// Runs the remaining commands, of which there is at least one.
    pub(crate) fn follow_all(&mut self) {
        (0..self.steps.len().max(1)).for_each(|_| self.follow());
    }

    /// Runs the next command.
    pub(crate) fn follow(&mut self) {
        let (command, expected) = self.steps.pop_front().expect("another command");
        // These only look, and what they show takes a moment to come about.
        let is_repeated = [" status", " health", "diskeyval locks", "/../n2\""]
            .iter()
            .any(|part| command.contains(part))
            && !command.contains("--wait");
        let end = Instant::now() + PATIENCE;
        let output = loop {
            let output = if command == "diskeyval dev" {
                self.welcome.clone()
            } else {
                output_of(&mut self.shell, &command)
            };
            if output.len() == expected.len()
                && output.iter().zip(&expected).all(|(line, expected)| matches(line, expected))
            {
                break output;
            }
            assert!(
                is_repeated && Instant::now() < end,
                "{}: `{command}` prints:\n{}",
                self.title,
                output.join("\n")
            );
        };
        // A command that the output suggests is copied from the screen, with its numbers.
        let Some((next, _)) = self.steps.front_mut() else { return };
        let suggested = |(line, expected): (&String, &String)| {
            Some(line.strip_prefix(expected.strip_suffix(&**next)?)?.to_owned())
        };
        if let Some(copied) = output.iter().zip(&expected).find_map(suggested) {
            *next = copied;
        }
    }
}

fn output_of(shell: &mut Node, command: &str) -> Vec<String> {
    let mut lines = vec![shell.ask(format!("{{ {command}\n}} 2>&1 </dev/null; echo '{END}'"))];
    while lines.last().is_some_and(|line| line != END) {
        lines.push(shell.answer());
    }
    lines.pop();
    lines
}

fn matches(line: &str, expected: &str) -> bool {
    // Only on Linux does a node know the size of its memory, and so have a quota by default.
    let portable = |line: String| {
        if cfg!(target_os = "linux") { line } else { line.replace(" in 0 unit of 0 unit", ",") }
    };
    let [line, expected] = [line, expected].map(generalized).map(portable);
    match expected.split_once('…') {
        Some((start, end)) => line.starts_with(start) && line.ends_with(end),
        None => line == expected,
    }
}

/// Returns a line without what differs from run to run, and with single spaces.
fn generalized(line: &str) -> String {
    let words: Vec<&str> = line.split_whitespace().collect();
    let word = |(place, word): (usize, &&str)| {
        let bare = word.trim_end_matches([',', ':', ';']);
        let is_exact = matches!(words[0], "value" | "count" | "exit" | "error:")
            || words.len() == 1 && word.parse::<i64>().is_ok()
            || (words[0], place) == ("ok", 2) && !bare.starts_with("n-")
            || bare.starts_with("web-")
            || bare.starts_with("0.1.")
            || matches!(bare, "n1" | "n2" | "n3" | "n4")
            || words.get(place + 1).is_some_and(|next| next.starts_with("key"));
        match word.split_once("diskeyval-dev-") {
            Some((_, name)) => name.trim_start_matches(char::is_alphanumeric).to_owned(),
            None if is_exact => (*word).to_owned(),
            None if matches!(bare, "bytes" | "KiB" | "MiB" | "GiB") => "unit".to_owned(),
            None if bare.len() == 32 && bare.bytes().all(|byte| byte.is_ascii_hexdigit()) => {
                "id".to_owned()
            }
            None if words[0] == "Secrets:" && place + 1 == words.len() => "fingerprint".to_owned(),
            None if bare.len() == 14 && bare.starts_with("n-") => "node".to_owned(),
            None => {
                let is_number = |char: char| char.is_ascii_digit() || char == '.';
                let mut chars: Vec<char> =
                    word.chars().map(|char| if is_number(char) { '0' } else { char }).collect();
                chars.dedup_by(|one, other| (*one, *other) == ('0', '0'));
                chars.into_iter().collect()
            }
        }
    };
    words.iter().enumerate().map(word).collect::<Vec<_>>().join(" ")
}

#[test]
fn only_what_differs_between_runs_is_ignored() {
    assert!(
        matches("ok 17 2", "ok 7 2")
            && matches("a  (any text); b", "a (…); b")
            && matches("ttl 3599.1", "ttl 3600")
    );
    for (line, expected) in [
        ("ok 7 3", "ok 7 2"),
        ("count 1", "count 2"),
        ("1", "2"),
        ("n2 leads", "n1 leads"),
        ("x 0.1.4", "x 0.1.3"),
        ("ok", "no"),
    ] {
        assert!(!matches(line, expected), "{line}");
    }
}
