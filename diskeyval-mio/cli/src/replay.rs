//! `replay`: runs the engine on full recordings.

use std::io::{self, Write};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::time::Instant;

use diskeyval_core::record::{BadRecording, Replay, Step};
use diskeyval_host::panic_message;

use crate::exit::Failure;
use crate::timeline::{files, with_chunks};

/// Run the engine again on the full recording of a node
///
/// Gives it the recorded inputs turn by turn, and compares its effects with the recorded ones. Use
/// the program that has written the recording: another version may act differently.
/// `diskeyval node --record DIR` writes full recordings.
#[derive(Debug, clap::Args)]
#[command(
    verbatim_doc_comment,
    after_help = "\
Examples:
  diskeyval replay recordings    every recording in this directory

Exit codes:
  0  every turn matches
  1  a turn differs or panics
  2  a file is no full recording, or is damaged"
)]
pub struct ReplayArgs {
    /// Full recordings, or directories with files that end in .full
    #[arg(value_name = "FILE", required = true)]
    files: Vec<PathBuf>,
}

pub(crate) fn run(args: &ReplayArgs) -> Result<(), Failure> {
    replay_all(&files(&args.files, "full")?, &mut io::stdout())
}

/// Replays recordings, and prints a line for each.
pub(crate) fn replay_all(files: &[PathBuf], out: &mut impl Write) -> Result<(), Failure> {
    let mut failed = 0;
    for file in files {
        failed += usize::from(!replay(file, out)?);
    }
    if failed == 0 {
        return Ok(());
    }
    let all = files.len();
    Err(Failure::failed(format!("the replay of {failed} of {all} recordings has found a fault")))
}

/// Replays a recording. Returns `true` if all its turns match.
fn replay(file: &Path, out: &mut impl Write) -> Result<bool, Failure> {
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
        let matches = matches!(last, Ok(Ok(Step::Over { .. })));
        let mut line = match last {
            Ok(Err(why)) => return Err(why),
            Err(panic) => format!("{at} panics: {}", panic_message(&*panic)),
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
        if !matches && replay.program() != env!("CARGO_PKG_VERSION") {
            line += &format!("; version {:?} has written it: use that", replay.program());
        }
        // The exit code is right even if stdout is closed.
        let _ = writeln!(out, "{}: {}: {line}", file.display(), replay.settings().node_id());
        Ok(matches)
    })
}

/// Opens a recording, and calls `with`.
fn with_replay<T>(
    path: &Path,
    with: impl FnOnce(Replay<'_>) -> Result<T, BadRecording>,
) -> Result<T, Failure> {
    with_chunks(path, |chunks| Replay::open(chunks).and_then(with))
}
