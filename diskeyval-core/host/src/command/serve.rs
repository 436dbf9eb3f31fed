//! Answers commands line by line, in order.

use std::io::{self, Write};
use std::ops::ControlFlow;

use diskeyval_proto::Limits;

use super::answer::answer;
use super::kinds::Command;
use super::line::Line;
use super::operate::{Awaited, Operate, error_reply};
use super::response::{BYE, Response};
use super::syntax::Origin;

/// The reply to a line.
#[derive(Debug, PartialEq, Eq)]
pub enum Reply {
    /// A blank line has no reply.
    None,
    /// An answer of one line.
    Answer(String),
    /// The node has to stop. The caller answers with [`BYE`] afterwards.
    Quit,
    /// The input has ended.
    End,
}

/// Carries out the command of a user, in a line that was read with this limit.
///
/// # Errors
/// The reply to a line that is invalid, or asks the node nothing.
pub fn respond(
    node: &dyn Operate,
    line: &Line,
    longest: usize,
    is_caller_waiting: Awaited<'_>,
) -> Result<Response, Reply> {
    respond_to(Origin::User, node, line, longest, is_caller_waiting)
}

fn respond_to(
    origin: Origin,
    node: &dyn Operate,
    line: &Line,
    longest: usize,
    is_caller_waiting: Awaited<'_>,
) -> Result<Response, Reply> {
    Err(match line {
        Line::End => Reply::End,
        Line::TooLong => {
            Reply::Answer(error_reply(&format!("the line is longer than {longest} bytes")))
        }
        Line::Whole(line) => match Command::parse_from(line, origin) {
            Ok(None) => Reply::None,
            Ok(Some(Command::Shutdown)) => Reply::Quit,
            Ok(Some(command)) => return Ok(answer(node, command, is_caller_waiting)),
            Err(why) => Reply::Answer(error_reply(&why)),
        },
    })
}

/// Answers one line of `ctl`, which may disconnect. Breaks after `shutdown` and at the end of the
/// input.
pub(crate) fn answer_line(
    node: &dyn Operate,
    line: &Line,
    longest: usize,
    output: &mut impl Write,
    is_caller_waiting: Awaited<'_>,
) -> io::Result<ControlFlow<()>> {
    match respond_to(Origin::Ctl, node, line, longest, is_caller_waiting) {
        Ok(response) => response.write_to(output)?,
        Err(Reply::None) => {}
        Err(Reply::Answer(answer)) => writeln!(output, "{answer}")?,
        Err(Reply::Quit) => {
            match node.quit() {
                Ok(()) => writeln!(output, "{BYE}")?,
                Err(error) => super::operate::failed(error).write_to(output)?,
            }
            return Ok(ControlFlow::Break(()));
        }
        Err(Reply::End) => return Ok(ControlFlow::Break(())),
    }
    Ok(ControlFlow::Continue(()))
}

/// Returns the length of the longest valid line: a `cas` with the largest values, or a `batch` with
/// one in hexadecimal, and the largest key with each byte escaped.
pub fn max_line_len(limits: &Limits) -> usize {
    limits
        .max_value
        .saturating_mul(2)
        .saturating_add(limits.max_key.saturating_mul(6))
        .saturating_add(128)
}
