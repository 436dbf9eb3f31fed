//! The file descriptor by which the processes of a command keep its lock, even if their `ctl` is
//! killed.
//!
//! It is the reading end of a pipe, so it carries no commands, and a command of another user gains
//! no rights by it. The node has the writing end, which reports an error once the last process has
//! closed the other.

use std::io::{self, Write};
use std::time::Duration;

use super::ControlStream;

/// The end that the node keeps.
pub(super) struct JobDescriptor {
    #[cfg(unix)]
    writer: Option<io::PipeWriter>,
}

#[cfg(unix)]
impl JobDescriptor {
    /// Sends a line, and the descriptor with it. A caller that does not ask for descriptors gets
    /// only the line.
    pub(super) fn send(mut stream: &ControlStream, line: &[u8]) -> io::Result<JobDescriptor> {
        use std::mem::MaybeUninit;
        use std::os::fd::AsFd;

        use rustix::net::{SendAncillaryBuffer, SendAncillaryMessage, SendFlags, sendmsg};

        let (reader, writer) = io::pipe()?;
        let descriptors = [reader.as_fd()];
        let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
        let mut ancillary = SendAncillaryBuffer::new(&mut space);
        ancillary.push(SendAncillaryMessage::ScmRights(&descriptors));
        let flags = cfg_select! {
            target_os = "linux" => SendFlags::NOSIGNAL,
            _ => SendFlags::empty(),
        };
        let sent = rustix::io::retry_on_intr(|| {
            sendmsg(stream, &[io::IoSlice::new(line)], &mut ancillary, flags)
        });
        // A sandbox may forbid passing descriptors. The time to live then has to do.
        stream.write_all(&line[sent.unwrap_or(0)..])?;
        Ok(JobDescriptor { writer: sent.is_ok().then_some(writer) })
    }

    /// Waits until no process has the descriptor, for `span` at most. Returns whether that is so.
    pub(super) fn wait_closed(&self, span: Duration) -> bool {
        self.writer.as_ref().is_none_or(|writer| super::wait(&[writer], Some(span)).is_some())
    }
}

/// Only Unix runs commands with locks.
#[cfg(not(unix))]
impl JobDescriptor {
    pub(super) fn send(mut stream: &ControlStream, line: &[u8]) -> io::Result<JobDescriptor> {
        stream.write_all(line).map(|()| JobDescriptor {})
    }

    pub(super) fn wait_closed(&self, _: Duration) -> bool {
        true
    }
}
