//! The log of the library: one line per event on stderr, without colours.

use std::io;

use tracing_subscriber::filter::LevelFilter;

use crate::args::LogLevel;
use diskeyval_host::command::text;

use crate::terminal;

/// Starts to write events from `level` up.
pub(crate) fn start(level: LogLevel) {
    let level = match level {
        LogLevel::Off => LevelFilter::OFF,
        LogLevel::Error => LevelFilter::ERROR,
        LogLevel::Warn => LevelFilter::WARN,
        LogLevel::Info => LevelFilter::INFO,
        LogLevel::Debug => LevelFilter::DEBUG,
        LogLevel::Trace => LevelFilter::TRACE,
    };
    tracing_subscriber::fmt().with_max_level(level).with_target(false).with_writer(|| Lines).init();
}

/// Receives one whole line with each write of the subscriber.
struct Lines;

impl io::Write for Lines {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let line = String::from_utf8_lossy(bytes);
        // The line may contain text from an unknown peer.
        terminal::notice(&format!("{}\n", text::one_line(line.trim_end_matches('\n'))));
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
