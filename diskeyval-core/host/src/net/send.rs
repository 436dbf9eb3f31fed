//! Writes to a socket whose other end may be closed.

use std::io::{self, IoSlice, Write};

/// Sends several buffers on a socket, as many as it accepts, and returns the number of bytes. If
/// the other end is closed, this returns an error (`BrokenPipe`). It never raises the signal
/// SIGPIPE, which would end a process that does not ignore it.
///
/// Only Rust programs ignore this signal by default. `write` of the standard library suppresses it,
/// but `write_vectored` does not.
///
/// # Errors
/// Those of the operating system. `WouldBlock` if the socket accepts nothing now.
#[cfg(all(unix, not(target_vendor = "apple")))]
pub fn send<S: Write + std::os::fd::AsFd>(
    socket: &mut S,
    pieces: &[IoSlice<'_>],
) -> io::Result<usize> {
    use rustix::net::{SendAncillaryBuffer, SendFlags, sendmsg};
    Ok(sendmsg(socket, pieces, &mut SendAncillaryBuffer::default(), SendFlags::NOSIGNAL)?)
}

/// Sends several buffers on a socket, as many as it accepts, and returns the number of bytes. If
/// the other end is closed, this returns an error and never raises a signal: Windows has none, and
/// Apple's systems disable it when the socket is created (`SO_NOSIGPIPE`).
///
/// # Errors
/// Those of the operating system. `WouldBlock` if the socket accepts nothing now.
#[cfg(not(all(unix, not(target_vendor = "apple"))))]
pub fn send<S: Write>(socket: &mut S, pieces: &[IoSlice<'_>]) -> io::Result<usize> {
    socket.write_vectored(pieces)
}
