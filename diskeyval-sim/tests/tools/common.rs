//! Runs the command `sim`.

use std::fs;
use std::path::PathBuf;
use std::process::{Command, Output};
use std::time::Duration;

use diskeyval_processes::Process;

/// Runs the command.
pub(crate) fn sim(arguments: &[&str], input: &str) -> Output {
    let process = Process::start_piped(Command::new(env!("CARGO_BIN_EXE_sim")).args(arguments));
    process.expect("starts").finish(input.as_bytes(), Duration::MAX).expect("ends")
}

pub(crate) fn told(bytes: &[u8]) -> String {
    String::from_utf8(bytes.to_vec()).expect("text")
}

/// Returns what the command prints. It must end with this exit code.
#[track_caller]
pub(crate) fn prints(code: i32, arguments: &[&str]) -> String {
    let output = sim(arguments, "");
    let (printed, complaint) = (told(&output.stdout), told(&output.stderr));
    assert_eq!(output.status.code(), Some(code), "{arguments:?}: {printed}{complaint}");
    printed
}

/// Returns the error of a command that refuses its input: it must be on stderr, with the exit code
/// for that.
#[track_caller]
pub(crate) fn refuses(arguments: &[&str]) -> String {
    let output = sim(arguments, "");
    let complaint = told(&output.stderr);
    assert_eq!(output.status.code(), Some(2), "{arguments:?}: {}{complaint}", told(&output.stdout));
    assert!(complaint.starts_with("error: "), "{complaint}");
    assert!(!complaint.contains("panicked"), "{complaint}");
    complaint
}

/// Returns the path of a file for one test, which needs a unique name.
pub(crate) fn scratch(name: &str) -> PathBuf {
    let folder = PathBuf::from(env!("CARGO_TARGET_TMPDIR"));
    fs::create_dir_all(&folder).expect("a folder for tests");
    folder.join(name)
}

/// Returns the word after another one in a text.
pub(crate) fn word_after<'t>(text: &'t str, word: &str) -> &'t str {
    let (_, rest) = text.split_once(word).unwrap_or_else(|| panic!("no {word:?} in {text}"));
    rest.split_whitespace().next().expect("a word")
}
