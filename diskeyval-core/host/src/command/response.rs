//! The answer to a command: one line, which can be longer than the state. So a list is formatted
//! item by item while it is written.

use std::cell::{Cell, RefCell};
use std::fmt::{self, Display, Formatter};
use std::io::{self, BufWriter, ErrorKind, Write};

use super::{CUT_OFF, Piece, Stream};

/// The answer to `shutdown`, and to `quit` at a node itself.
pub const BYE: &str = "bye";

/// An answer of one line.
pub struct Response(Box<Format>);

type Format = dyn Fn(&mut Formatter<'_>) -> Result<Ending, fmt::Error>;

#[derive(Clone, Copy, PartialEq)]
enum Ending {
    Whole,
    CutOff,
}

impl Response {
    /// Creates an answer that a function formats.
    pub(super) fn lazy(format: impl Fn(&mut Formatter<'_>) -> fmt::Result + 'static) -> Response {
        Response(Box::new(move |f| format(f).map(|()| Ending::Whole)))
    }

    /// Creates a JSON object from its members, each of which follows a comma. It can be written
    /// once.
    pub(super) fn object(members: Stream<'static>) -> Response {
        let members = RefCell::new(members);
        Response(Box::new(move |f| {
            f.write_str("{")?;
            let mut comma = 1;
            loop {
                match members.borrow_mut().next_piece() {
                    Piece::Chunk(text) => {
                        f.write_str(&String::from_utf8_lossy(&text[std::mem::take(&mut comma)..]))?
                    }
                    Piece::Answer(line) if line == CUT_OFF => {
                        return write!(f, " {line}").map(|()| Ending::CutOff);
                    }
                    Piece::Answer(_) => return f.write_str("}").map(|()| Ending::Whole),
                }
            }
        }))
    }

    /// Writes the line with its line feed.
    ///
    /// # Errors
    /// Those of the output, and [`ErrorKind::OutOfMemory`] if the node has cut the reader off. The
    /// line then ends with [`CUT_OFF`], and has no line feed, so that no caller takes it for whole.
    pub fn write_to(&self, output: impl Write) -> io::Result<()> {
        let mut output = BufWriter::with_capacity(64 << 10, output);
        let ending = Cell::new(Ending::Whole);
        write!(output, "{}", fmt::from_fn(|f| self.0(f).map(|found| ending.set(found))))?;
        if ending.get() == Ending::CutOff {
            return output.flush().and(Err(io::Error::new(ErrorKind::OutOfMemory, CUT_OFF)));
        }
        writeln!(output)?;
        output.flush()
    }
}

impl From<String> for Response {
    fn from(line: String) -> Response {
        Response::lazy(move |f| f.write_str(&line))
    }
}

impl Display for Response {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        self.0(f).map(drop)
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
