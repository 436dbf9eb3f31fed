//! The commands that read or write files here, or print more than a line. The node may see other
//! files.

use std::fs::{self, File};
use std::io::{self, ErrorKind, IsTerminal, Read, Write};
use std::path::{Path, PathBuf};

use diskeyval_host::command::{Command, Piece, Reply};
use diskeyval_host::{io_error_text, save_chunks};
use diskeyval_mio::{BackupError, Bytes};

use super::output::{conclude, on_stderr};
use super::{Source, Target, listing};
use crate::exit::Failure;
use crate::progress::{Counter, Progress};
use crate::table::count;
use crate::{log, paths, terminal};

/// No node takes a larger value, whatever its limits are.
pub(super) const LARGEST_VALUE: u64 = 16 << 20;

/// Writes the chunks of an answer to a file.
pub(super) fn save_answer(
    target: &mut dyn Target,
    command: &Command,
    file: &str,
) -> Result<(), Failure> {
    let content = match command {
        Command::Keys { .. } => Content::Keys,
        Command::Export { .. } => Content::Export,
        _ => Content::Binary,
    };
    let (mut first, mut is_empty) = (Some(command), true);
    let next_piece = || {
        let piece = match first.take() {
            Some(command) => target.begin(command)?,
            None => target.next_piece()?,
        };
        is_empty &= !matches!(&piece, Piece::Chunk(chunk) if !chunk.is_empty());
        Ok(match piece {
            Piece::End(answer) => Piece::End(answer.map_err(super::place::with_remedy)),
            Piece::Chunk(keys)
                if content == Content::Keys && terminal::style() == terminal::Style::Json =>
            {
                Piece::Chunk(listing::keys_as_json(&keys).into())
            }
            chunk @ Piece::Chunk(_) => chunk,
        })
    };
    save(next_piece, file, content)?;
    match command {
        // The backup is saved in any case.
        Command::Backup => drop(target.ask(&Command::Saved)),
        Command::Export { .. } if let Ok(Ok(Reply::Sent(keys))) = target.ask(&Command::Spared) => {
            report_spared(Some(keys))
        }
        _ => {}
    }
    if let (true, Command::Keys { prefix } | Command::Export { prefix, .. }) = (is_empty, command) {
        listing::note_pattern(prefix);
    }
    Ok(())
}

/// Says on stderr how many locks and leased keys a command has left alone.
pub(super) fn report_spared(keys: Option<u64>) {
    if let Some(keys @ 1..) = keys {
        log::notice(&format!(
            "{} left out: held by a lease or lock",
            count(keys, "key is", "keys are")
        ));
    }
}

/// What a command reads.
pub(super) enum Input {
    /// A regular file, which can be read twice.
    File(File),
    Stream(Box<dyn Read>),
}

impl Input {
    pub(super) fn into_reader(self) -> Box<dyn Read> {
        match self {
            Input::File(file) => Box::new(file),
            Input::Stream(stream) => stream,
        }
    }
}

pub(super) fn open(file: &str, source: Source) -> Result<Input, Failure> {
    match (file, source) {
        ("-", Source::Arguments) => Ok(Input::Stream(Box::new(io::stdin()))),
        ("-", _) => Err(Failure::input("the commands come from stdin, so `-` cannot: name a file")),
        _ => match File::open(paths::expand(file.as_ref()).map_err(Failure::input)?) {
            Ok(opened) if opened.metadata().is_ok_and(|found| found.is_file()) => {
                Ok(Input::File(opened))
            }
            Ok(opened) => Ok(Input::Stream(Box::new(opened))),
            Err(error) => Err(unreadable(file, &error)),
        },
    }
}

pub(super) fn read_value(file: &str, source: Source) -> Result<Vec<u8>, Failure> {
    let mut value = Vec::new();
    match open(file, source)?
        .into_reader()
        .take(LARGEST_VALUE + 1)
        .read_to_end(&mut value)
        .map_err(|error| unreadable(file, &error))? as u64
    {
        ..=LARGEST_VALUE => Ok(value),
        _ => Err(Failure::input(format!(
            "{file} is larger than any value (16 MiB): store it elsewhere, and its name here"
        ))),
    }
}

pub(crate) fn unreadable(file: &str, error: &io::Error) -> Failure {
    let remedy = if error.kind() == ErrorKind::InvalidData { "" } else { "; check the path" };
    Failure::input(format!("cannot read {file}: {}{remedy}", io_error_text(error)))
}

pub(super) fn unwritable(file: &str, error: &io::Error) -> Failure {
    let file = if file == "-" { "stdout" } else { file };
    Failure::failed(format!(
        "cannot write to {file}, so the output is incomplete: {}",
        io_error_text(error)
    ))
}

pub(super) fn write_part(
    out: &mut dyn Write,
    part: &[u8],
    file: &str,
    is_text: bool,
) -> Result<(), Failure> {
    out.write_all(part).and_then(|()| out.flush()).map_err(|error| match error.kind() {
        // As `head` does when it has enough.
        ErrorKind::BrokenPipe if is_text && is_stdout(file) => Failure::of_command(0),
        _ => unwritable(file, &error),
    })
}

/// Returns `true` if this name of a file stands for stdout.
pub(crate) fn is_stdout(file: &str) -> bool {
    matches!(file, "-" | "/dev/stdout")
}

/// Where the chunks of an answer go.
enum Destination {
    /// It appears once it is complete.
    NewFile(PathBuf),
    /// Stdout, a named pipe or a device.
    Stream(Box<dyn Write>),
}

impl Destination {
    fn of(file: &str, is_text: bool) -> Result<Destination, Failure> {
        if is_stdout(file) {
            return match io::stdout().is_terminal() && !is_text {
                true => Err(Failure::input(
                    "the output is binary, and stdout is a terminal: name a file, or use a pipe",
                )),
                false => Ok(Destination::Stream(Box::new(io::stdout()))),
            };
        }
        let path = paths::expand(Path::new(file)).map_err(Failure::input)?;
        if fs::metadata(&path).is_ok_and(|found| !found.is_file() && !found.is_dir()) {
            let opened = File::options()
                .write(true)
                .open(&path)
                .map_err(|error| unwritable(file, &error))?;
            return Ok(Destination::Stream(Box::new(opened)));
        }
        match fs::symlink_metadata(&path) {
            Ok(_) => {
                Err(BackupError::File { path, source: ErrorKind::AlreadyExists.into() }.into())
            }
            Err(_) => Ok(Destination::NewFile(path)),
        }
    }
}

#[derive(Clone, Copy, PartialEq)]
enum Content {
    Keys,
    Export,
    Binary,
}

/// The last line of an export that has failed. A pipe can hide the exit code, and the lines before
/// are a valid export.
const INCOMPLETE_EXPORT: &[u8] =
    b"incomplete: this export has failed here, and lacks the remaining keys\n";

/// Writes lines that need no node, as `export` does.
pub(crate) fn save_stream(
    lines: impl FnMut() -> Result<Piece, Failure>,
    file: &str,
) -> Result<(), Failure> {
    save(lines, file, Content::Export)
}

/// Writes the chunks of an answer to a file, and prints the line after them.
fn save(
    mut next_piece: impl FnMut() -> Result<Piece, Failure>,
    file: &str,
    content: Content,
) -> Result<(), Failure> {
    let is_text = content != Content::Binary;
    let destination = Destination::of(file, is_text)?;
    let is_file = matches!(destination, Destination::NewFile(_));
    let mut chunks =
        Chunks { next: Some(Ok(next_piece()?)), next_piece, received: Counter::default() };
    // A reader of text may show it at this terminal.
    let progress =
        (is_file || !is_text).then(|| Progress::of_bytes("received", &chunks.received, None));
    let has_failed_at_once = match &chunks.next {
        // Only a list of keys can be empty.
        Some(Ok(Piece::End(answer))) => !is_text || answer.is_err(),
        _ => false,
    };
    let written = match destination {
        _ if has_failed_at_once => Ok(()),
        Destination::NewFile(path) => save_chunks(&mut chunks, path),
        Destination::Stream(mut out) => chunks.try_for_each(|chunk| {
            if chunk.is_err() && content == Content::Export {
                // The failure of the export is the one to report.
                let _ = write_part(&mut out, INCOMPLETE_EXPORT, file, is_text);
            }
            write_part(&mut out, &chunk?, file, is_text)
        }),
    };
    drop(progress);
    // What comes next is the answer to the next command.
    while let Some(Ok(_)) = chunks.next() {}
    written?;
    let Some(Ok(Piece::End(answer))) = chunks.next else { return Ok(()) };
    let would_follow_the_data = is_stdout(file) && terminal::is_stderr_in_stdout();
    match is_file {
        true => conclude(answer, false),
        false if answer.is_ok() && (is_text || would_follow_the_data) => Ok(()),
        false => on_stderr(&answer),
    }
}

/// The chunks of an answer. They end with an error unless they are complete.
struct Chunks<F> {
    next_piece: F,
    /// `None` after an error.
    next: Option<Result<Piece, Failure>>,
    received: Counter,
}

impl<F: FnMut() -> Result<Piece, Failure>> Iterator for Chunks<F> {
    type Item = Result<Bytes, Failure>;

    fn next(&mut self) -> Option<Result<Bytes, Failure>> {
        match self.next.take()? {
            Ok(Piece::Chunk(bytes)) => {
                self.received.add(bytes.len());
                self.next = Some((self.next_piece)());
                Some(Ok(bytes))
            }
            Ok(Piece::End(answer)) => {
                let failure = answer.as_ref().err().map(|failed| Err(Failure::failed(failed)));
                self.next = Some(Ok(Piece::End(answer)));
                failure
            }
            Err(failure) => Some(Err(failure)),
        }
    }
}
