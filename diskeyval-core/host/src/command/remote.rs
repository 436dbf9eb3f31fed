//! Commands over the link of a client. The question is a line of the control socket, or empty for
//! the next part of the answer. `ports/remote.rs` has the side of the node.
//!
//! ```text
//! part = length of the data (4 bytes, big-endian), data, end?
//! end  = cause (1 byte), the line of the reply or failure
//! ```

use bytes::{Buf, BufMut, Bytes};
use diskeyval_proto::{Error, Refusal, Request};

use super::{Answer, Cause, Command, Failed, Operator, Piece, Reply, Right, Stream};
use crate::api::handle::{answered, wait};

/// The most data in one part.
pub(crate) const PART_BYTES: usize = 1 << 20;

/// Returns the failure of a command that only the machine of a node can give.
pub(crate) fn only_local() -> Failed {
    let why = "this command works only on the machine of a node: give --data there";
    Failed::refused(why).by(Cause::Denied)
}

/// Encodes a part of an answer.
pub(crate) fn part(data: &[u8], end: Option<&Answer>) -> Bytes {
    let mut part = Vec::with_capacity(data.len() + 64);
    part.put_u32(u32::try_from(data.len()).expect("a part is small"));
    part.put_slice(data);
    if let Some(end) = end {
        part.put_u8(end.as_ref().err().map_or_default(|failed| failed.cause) as u8);
        part.put_slice(Reply::line_of(end).as_bytes());
    }
    part.into()
}

fn read_part(command: &Command, mut part: Bytes) -> Option<(Bytes, Option<Answer>)> {
    let length = usize::try_from(part.try_get_u32().ok()?).ok();
    let data = part.split_to(length.filter(|length| *length <= part.len())?);
    let end = part.try_get_u8().ok().map(|cause| {
        Reply::parse(command, &String::from_utf8_lossy(&part), || Some(Cause::of_number(cause)))
    });
    Some((data, end))
}

/// Sends a command from a client to its node, once.
pub(super) fn send(client: &Operator, command: Command) -> Result<Stream, Failed> {
    if command.right() == Right::Local {
        return Err(only_local());
    }
    let (client, mut question, mut end) =
        (client.handle.clone(), Bytes::from(command.line()), None);
    Ok(Stream::new(move |_| {
        while end.is_none() {
            let is_first = !question.is_empty();
            let request = Request::Command(std::mem::take(&mut question));
            let read = match wait(client.ask(request, answered!(Command))) {
                Ok(part) => read_part(&command, part)
                    .ok_or_else(|| Failed::unknown("the answer of the node cannot be read")),
                Err(error @ Error::Refused(Refusal::NotYet { .. })) => {
                    Err(Failed::from(error).by(Cause::Lacking))
                }
                Err(Error::Unknown(doubt)) if !command.has_effect() => Err(Failed::refused(doubt)),
                // The command has begun.
                Err(Error::Refused(why)) if !is_first && command.has_effect() => {
                    Err(Failed::unknown(why))
                }
                Err(error) => Err(error.into()),
            };
            let data;
            (data, end) = read.unwrap_or_else(|failed| (Bytes::new(), Some(Err(failed))));
            if !data.is_empty() {
                return Piece::Chunk(data);
            }
        }
        Piece::End(end.clone().expect("the loop has ended"))
    }))
}
