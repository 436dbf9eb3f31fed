//! `timeline`: joins flight recordings, and shows what happened.

use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::time::Duration;

use diskeyval_core::record::BadRecording;
use diskeyval_host::io_error_text;
use diskeyval_mio::FlightRecording;
use diskeyval_proto::internal::SmallSort;
use diskeyval_timeline::Timeline;

use crate::exit::Failure;
use crate::terminal;

/// How many bytes of a recording are read at once.
const CHUNK_BYTES: u64 = 1 << 20;

/// Show what happened, from the flight recordings of one or more nodes
///
/// Prints the faults, the elections and the slowest requests, and draws the messages in an HTML
/// page. The recordings are joined by what the nodes sent each other, so their clocks may differ.
/// `diskeyval record FILE` takes a recording, and a node writes one to its directory when it
/// stops, halts, loses its leader, or takes over a second for a write.
#[derive(Debug, clap::Args)]
#[command(
    verbatim_doc_comment,
    after_help = "\
Examples:
  diskeyval timeline n1.flight n2.flight n3.flight
  diskeyval timeline /var/lib/n1 --at 14:03:27     the recordings in a directory, and that moment \
                  explained"
)]
pub struct TimelineArgs {
    /// Flight recordings, or directories with files that end in .flight
    #[arg(value_name = "FILE", required = true)]
    files: Vec<PathBuf>,

    /// Explain this moment, and draw the messages around it: a second as in the tables, or HH:MM:SS
    /// in UTC [default: the longest time without a leader, or else the longest fault]
    #[arg(long, value_name = "TIME")]
    at: Option<Moment>,

    /// The page; a file of this name is replaced
    #[arg(long, value_name = "FILE", default_value = "timeline.html")]
    html: PathBuf,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Moment {
    FromStart(Duration),
    TimeOfDay(Duration),
}

const DAY: u64 = 24 * 3600;

impl FromStr for Moment {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Moment, &'static str> {
        let seconds = |text: &str| Duration::try_from_secs_f64(text.parse().ok()?).ok();
        let below =
            |text: &str, limit: u64| text.parse::<u64>().ok().filter(|number| *number < limit);
        let moment = || match text.trim_end_matches('Z').split(':').collect::<Vec<_>>()[..] {
            [second] => seconds(second.trim_end_matches('s')).map(Moment::FromStart),
            [hour, minute, second] => {
                let second = seconds(second).filter(|second| second.as_secs() < 60)?;
                Some(Moment::TimeOfDay(
                    Duration::from_secs(below(hour, 24)? * 3600 + below(minute, 60)? * 60) + second,
                ))
            }
            _ => None,
        };
        moment().ok_or(
            "give a second of the timeline, such as 12.5, or a time in UTC, such as 14:03:27",
        )
    }
}

impl Moment {
    /// Returns the time from the start of a timeline. Of several days, the last one counts.
    fn within(self, start: Duration, length: Duration) -> Option<Duration> {
        let at = match self {
            Moment::FromStart(at) => at,
            Moment::TimeOfDay(time) => {
                let end = start + length;
                let midnight = Duration::from_secs(end.as_secs() / DAY * DAY);
                let at = if midnight + time <= end {
                    midnight + time
                } else {
                    (midnight + time).checked_sub(Duration::from_secs(DAY))?
                };
                at.checked_sub(start)?
            }
        };
        Some(at).filter(|at| *at <= length)
    }
}

pub(crate) fn run(args: &TimelineArgs) -> Result<(), Failure> {
    let timeline = read(&args.files)?;
    let outside = || {
        let (start, length) =
            (diskeyval_core::record::utc(timeline.start()), timeline.length().as_secs_f64());
        Failure::input(format!(
            "--at is outside the recordings, which cover {length:.1} s from {start}"
        ))
    };
    let at = args
        .at
        .map(|at| at.within(timeline.start(), timeline.length()).ok_or_else(outside))
        .transpose()?;
    let mut text =
        if terminal::is_pretty() { format!("{timeline:#}") } else { timeline.to_string() };
    if let Some(at) = at {
        text += &format!("\nAt second {:.3}\n{}\n", at.as_secs_f64(), timeline.describe(at));
    }
    // The page is written even if stdout is closed.
    let _ = io::stdout().write_all(text.as_bytes());
    write_page(&timeline, at, &args.html)
}

pub(crate) fn read(paths: &[PathBuf]) -> Result<Timeline, Failure> {
    let read = |path: &PathBuf| with_chunks(path, |chunks| FlightRecording::from_chunks(chunks));
    Ok(Timeline::of(files(paths, "flight")?.iter().map(read).collect::<Result<_, _>>()?))
}

/// Opens a recording, and calls `with` on its bytes.
pub(crate) fn with_chunks<T>(
    path: &Path,
    with: impl FnOnce(&mut dyn Iterator<Item = Vec<u8>>) -> Result<T, BadRecording>,
) -> Result<T, Failure> {
    let (file, mut failure) = (File::open(path).map_err(|error| unreadable(path, &error))?, None);
    let done = with(&mut std::iter::from_fn(|| {
        let mut chunk = Vec::new();
        (&file)
            .take(CHUNK_BYTES)
            .read_to_end(&mut chunk)
            .map_err(|error| failure = Some(error))
            .ok()?;
        Some(chunk).filter(|chunk| !chunk.is_empty())
    }));
    match failure {
        Some(error) => Err(unreadable(path, &error)),
        None => done.map_err(|why| Failure::input(format!("{}: {why}", path.display()))),
    }
}

pub(crate) fn write_page(
    timeline: &Timeline,
    at: Option<Duration>,
    path: &Path,
) -> Result<(), Failure> {
    let shown = path.display();
    let cannot = |error| {
        Failure::failed(format!(
            "cannot write {shown}: {}; name another file with --html",
            io_error_text(&error)
        ))
    };
    if path.extension().is_some_and(|ending| ending == "flight" || ending == "full") {
        return Err(Failure::input(format!(
            "{shown} is the name of a recording: give --html the name of the page"
        )));
    }
    fs::write(path, timeline.page(at)).map_err(cannot)?;
    let _ = writeln!(io::stdout(), "\nThe picture is in {shown}");
    Ok(())
}

/// Returns the files, and those with this ending in the directories.
pub(crate) fn files(paths: &[PathBuf], ending: &str) -> Result<Vec<PathBuf>, Failure> {
    let mut files = Vec::new();
    for path in paths {
        if !path.is_dir() {
            files.push(path.clone());
            continue;
        }
        let entries =
            fs::read_dir(path).and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect());
        let mut found: Vec<PathBuf> = entries.map_err(|error| unreadable(path, &error))?;
        found.retain(|file| file.extension().is_some_and(|other| other == ending));
        if found.is_empty() {
            return Err(Failure::input(format!(
                "{} has no file that ends in .{ending}: name the files",
                path.display()
            )));
        }
        found.small_sort();
        files.append(&mut found);
    }
    Ok(files)
}

fn unreadable(path: &Path, error: &io::Error) -> Failure {
    Failure::input(format!(
        "cannot read {}: {}; check the path, and which user owns it",
        path.display(),
        io_error_text(error)
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_moment_is_a_second_of_the_timeline_or_a_time_of_its_last_day() {
        // From ten seconds before midnight on.
        let (start, length) = (Duration::from_secs(5 * DAY - 10), Duration::from_secs(30));
        let at = |text: &str| {
            text.parse::<Moment>().map(|at| at.within(start, length).map(|at| at.as_millis()))
        };
        for (text, millis) in
            [("12.5", 12_500), ("3s", 3_000), ("23:59:52", 2_000), ("00:00:05.25Z", 15_250)]
        {
            assert_eq!(at(text), Ok(Some(millis)), "{text}");
        }
        for text in ["31", "23:59:49", "00:00:21"] {
            assert_eq!(at(text), Ok(None), "{text}");
        }
        for text in ["", "-1", "NaN", "1e99", "12:30", "24:00:00", "00:00:60"] {
            assert!(at(text).is_err(), "{text}");
        }
    }
}
