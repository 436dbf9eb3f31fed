//! Tells a whole command from one that was cut off.

use std::io::{self, BufRead};

use super::line::Line;

/// Reads a line, without its end. If it is longer than `longest`, it is skipped.
///
/// A caller that dies in the middle of a line ends the input, too. So a last line without a line feed counts only if its caller waits
/// for the answer.
///
/// # Errors
/// Those of the reader.
pub fn read_command(
    input: &mut dyn BufRead,
    longest: usize,
    is_caller_waiting: &dyn Fn() -> bool,
) -> io::Result<Line> {
    let mut line = Vec::new();
    let mut too_long = false;
    let mut begun = false;
    loop {
        let chunk = match input.fill_buf() {
            Ok(chunk) => chunk,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
            Err(error) => return Err(error),
        };
        let end = chunk.iter().position(|byte| *byte == b'\n');
        let part = &chunk[..end.unwrap_or(chunk.len())];
        let over = chunk.is_empty();
        begun |= !over;
        if line.len() + part.len() > longest {
            too_long = true;
            line = Vec::new();
        } else if !too_long {
            line.extend_from_slice(part);
        }
        let used = part.len() + usize::from(end.is_some());
        input.consume(used);
        if end.is_some() || over {
            return Ok(match (begun && (!over || is_caller_waiting()), too_long) {
                (false, _) => Line::End,
                (true, true) => Line::TooLong,
                (true, false) => Line::Whole(line),
            });
        }
    }
}
