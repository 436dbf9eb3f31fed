//! What goes to stderr, one line each: events of the library, notices of a node, warnings and
//! errors.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};

use diskeyval_host::command::text;
use tracing_subscriber::filter::LevelFilter;
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::time::{FormatTime, SystemTime};

use crate::args::{LogFormat, LogLevel};
use crate::notices;

static IS_SILENCED: AtomicBool = AtomicBool::new(false);
static IS_ONLY_ERRORS: AtomicBool = AtomicBool::new(false);
static IS_JSON: AtomicBool = AtomicBool::new(false);

/// Starts to write events from `level` up.
pub(crate) fn start(level: LogLevel, format: LogFormat) {
    let level = match level {
        LogLevel::Off => LevelFilter::OFF,
        LogLevel::Error => LevelFilter::ERROR,
        LogLevel::Warn => LevelFilter::WARN,
        LogLevel::Info => LevelFilter::INFO,
        LogLevel::Debug => LevelFilter::DEBUG,
        LogLevel::Trace => LevelFilter::TRACE,
    };
    IS_JSON.store(format == LogFormat::Json, Ordering::Relaxed);
    let events =
        tracing_subscriber::fmt().with_max_level(level).with_target(false).with_writer(|| Lines);
    match format {
        LogFormat::Text => events.init(),
        LogFormat::Json => events.json().flatten_event(true).init(),
    }
}

/// Drops all further events.
pub(crate) fn silence_events() {
    IS_SILENCED.store(true, Ordering::Relaxed);
}

/// Drops all further lines but the errors of the command, which also have an exit code.
pub(crate) fn silence_all_but_errors() {
    silence_events();
    IS_ONLY_ERRORS.store(true, Ordering::Relaxed);
}

/// Writes a line that no level hides, such as `ready HOST:PORT`.
pub(crate) fn notice(message: &str) {
    if !IS_ONLY_ERRORS.load(Ordering::Relaxed) {
        write("INFO", "", message);
    }
}

pub(crate) fn warning(message: &str) {
    if !IS_ONLY_ERRORS.load(Ordering::Relaxed) {
        write("WARN", "warning: ", message);
    }
}

pub(crate) fn error(message: &str) {
    write("ERROR", "error: ", message);
}

/// Returns the line that stands for lines which nobody has read in time.
pub(crate) fn dropped_lines(count: u64) -> String {
    format(
        "WARN",
        "warning: ",
        &format!("{count} lines of this log were dropped, because stderr was not read"),
    ) + "\n"
}

fn write(level: &str, prefix: &str, message: &str) {
    write_line(&format(level, prefix, message));
}

fn format(level: &str, prefix: &str, message: &str) -> String {
    if !IS_JSON.load(Ordering::Relaxed) {
        return format!("{prefix}{message}");
    }
    let mut timestamp = String::new();
    // Writing to a string cannot fail.
    let _ = SystemTime.format_time(&mut Writer::new(&mut timestamp));
    let message = serde_json::Value::from(message);
    format!(r#"{{"timestamp":"{timestamp}","level":"{level}","message":{message}}}"#)
}

/// The line may contain text from an unknown peer.
fn write_line(line: &str) {
    let line = if IS_JSON.load(Ordering::Relaxed) {
        text::json_line(line.to_owned())
    } else {
        text::one_line(line)
    };
    notices::print(&format!("{line}\n"));
}

/// Receives one whole line with each write of the subscriber.
struct Lines;

impl io::Write for Lines {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if !IS_SILENCED.load(Ordering::Relaxed) {
            write_line(String::from_utf8_lossy(bytes).trim_end_matches('\n'));
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
