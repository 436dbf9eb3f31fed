//! `replay`: runs the engine on full recordings.

use std::fs;
use std::io::{self, Write};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::time::Instant;

use diskeyval_core::record::{BadRecording, Replay, Step, to_script};
use diskeyval_host::{io_error_text, panic_message};

use crate::exit::Failure;
use crate::timeline::{files, with_chunks};

/// Run the engine again on the full recording of a node
///
/// Gives it the recorded inputs turn by turn, compares its effects with the recorded ones, and
/// checks the rules that hold for a single node. Use the program that has written the recording:
/// another version may act differently. `diskeyval node --record DIR` writes full recordings.
#[derive(Debug, clap::Args)]
#[command(
    verbatim_doc_comment,
    after_help = "\
Examples:
  diskeyval replay recordings                            every recording in this directory
  diskeyval replay n1.full --to-script vote.txt          its last turns, without keys and values

Exit codes:
  0  every turn matches, and no rule is broken
  1  a turn differs, breaks a rule, or panics
  2  a file is no full recording, or is damaged"
)]
pub struct ReplayArgs {
    /// Full recordings, or directories with files that end in .full
    #[arg(value_name = "FILE", required = true)]
    files: Vec<PathBuf>,

    /// Write the turns up to the first fault, or up to the end, to this new file as a conversation
    /// script
    #[arg(long, value_name = "FILE")]
    to_script: Option<PathBuf>,

    /// The number of turns in that script
    #[arg(
        long,
        value_name = "N",
        default_value_t = 30,
        requires = "to_script",
        value_parser = clap::value_parser!(u64).range(1..)
    )]
    turns: u64,
}

pub(crate) fn run(args: &ReplayArgs) -> Result<(), Failure> {
    let files = files(&args.files, "full")?;
    let Some(script) = &args.to_script else { return replay_all(&files, &mut io::stdout()) };
    let [file] = &files[..] else {
        return Err(Failure::input("--to-script takes one recording: name its file"));
    };
    if fs::symlink_metadata(script).is_ok() {
        return Err(Failure::input(format!(
            "{} exists already: choose another name",
            script.display()
        )));
    }
    let ended = replay(file, &mut io::stdout())?;
    // A turn that panics cannot be written down: the script ends before it.
    let last = ended.turns - u64::from(ended.has_panicked);
    let text = with_replay(file, |replay| to_script(replay, last, args.turns))?;
    fs::write(script, text).map_err(|error| {
        Failure::failed(format!("cannot write {}: {}", script.display(), io_error_text(&error)))
    })?;
    let _ = writeln!(io::stdout(), "the script is in {}", script.display());
    verdict(usize::from(!ended.matches), 1)
}

/// Replays recordings, and prints a line for each.
pub(crate) fn replay_all(files: &[PathBuf], out: &mut impl Write) -> Result<(), Failure> {
    let mut failed = 0;
    for file in files {
        failed += usize::from(!replay(file, out)?.matches);
    }
    verdict(failed, files.len())
}

fn verdict(failed: usize, all: usize) -> Result<(), Failure> {
    if failed == 0 {
        Ok(())
    } else {
        Err(Failure::failed(format!(
            "the replay of {failed} of {all} recordings has found a fault"
        )))
    }
}

/// How a replay has ended.
struct Ended {
    turns: u64,
    matches: bool,
    has_panicked: bool,
}

fn replay(file: &Path, out: &mut impl Write) -> Result<Ended, Failure> {
    let began = Instant::now();
    with_replay(file, |mut replay| {
        let last = catch_unwind(AssertUnwindSafe(|| {
            loop {
                match replay.step() {
                    Ok(Step::Matches) => {}
                    last => return last,
                }
            }
        }));
        let (turns, time) = (replay.turns(), replay.recorded_time().as_secs_f64());
        let at = format!("turn {turns}, {time:.6} s after the start,");
        let ended = Ended {
            turns,
            matches: matches!(last, Ok(Ok(Step::Over { .. }))),
            has_panicked: last.is_err(),
        };
        let mut line = match last {
            Ok(Err(why)) => return Err(why),
            Err(panic) => format!("{at} panics: {}", panic_message(&*panic)),
            Ok(Ok(Step::Broken(broken))) => format!("{at} breaks {broken}"),
            Ok(Ok(Step::Differs(parts))) => {
                format!("{at} differs in its {}", parts.join(", and in its "))
            }
            Ok(Ok(over)) => {
                let end = if over == (Step::Over { is_complete: true }) {
                    ""
                } else {
                    "; the recording ends before the node did"
                };
                format!(
                    "all {turns} turns of {time:.1} s match (replayed in {:.2} s){end}",
                    began.elapsed().as_secs_f64()
                )
            }
        };
        if !ended.matches && replay.program() != env!("CARGO_PKG_VERSION") {
            line += &format!("; version {:?} has written it: use that", replay.program());
        }
        // The exit code is right even if stdout is closed.
        let _ = writeln!(out, "{}: {}: {line}", file.display(), replay.settings().node_id());
        Ok(ended)
    })
}

/// Opens a recording, and calls `with`.
fn with_replay<T>(
    path: &Path,
    with: impl FnOnce(Replay<'_>) -> Result<T, BadRecording>,
) -> Result<T, Failure> {
    with_chunks(path, |chunks| Replay::open(chunks).and_then(with))
}
