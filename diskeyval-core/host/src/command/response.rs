//! The answer to a command: one line, which can be longer than the state. So a list is formatted item by item while it is written.

use std::fmt::{self, Display, Formatter};
use std::io::{self, BufWriter, Write};

/// The answer to `quit`.
pub const BYE: &str = "bye";

/// An answer of one line.
pub struct Response(Box<dyn Display>);

impl Response {
    /// Creates an answer that a function formats.
    pub(super) fn lazy(format: impl Fn(&mut Formatter<'_>) -> fmt::Result + 'static) -> Response {
        Response(Box::new(fmt::from_fn(format)))
    }

    /// Writes the line with its line feed.
    ///
    /// # Errors
    /// Those of the output.
    pub fn write_to(&self, output: impl Write) -> io::Result<()> {
        let mut output = BufWriter::with_capacity(64 << 10, output);
        writeln!(output, "{self}")?;
        output.flush()
    }
}

impl From<String> for Response {
    fn from(line: String) -> Response {
        Response(Box::new(line))
    }
}

impl Display for Response {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// Writes items between two brackets, with commas between them.
pub(super) fn write_list(
    f: &mut Formatter<'_>,
    [open, close]: [&str; 2],
    items: impl Iterator<Item = impl Display>,
) -> fmt::Result {
    f.write_str(open)?;
    for (place, item) in items.enumerate() {
        write!(f, "{}{item}", if place == 0 { "" } else { "," })?;
    }
    f.write_str(close)
}
