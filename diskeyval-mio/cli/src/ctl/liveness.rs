//! Tells a node that works on a slow command from one that is frozen: only the first answers
//! `status` on another connection.

use std::io::{self, BufRead, BufReader, ErrorKind, Read, Write};
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, Receiver};
use std::time::Duration;

use diskeyval_host::spawn_thread;
use diskeyval_host::{ControlStream, connect};

/// The patience is divided into so many reads. Counting them ignores a time in which this process
/// was stopped.
const STEPS: u32 = 10;

/// Connects to a node. That blocks once many callers wait for a frozen one.
pub(super) fn connect_within(socket: &Path, patience: Duration) -> io::Result<ControlStream> {
    let ((sender, connected), socket) = (mpsc::channel(), socket.to_owned());
    let connecting = spawn_thread("connect", move || _ = sender.send(connect(&socket)))?;
    let stream = connected.recv_timeout(patience).map_err(|_| ErrorKind::TimedOut)??;
    // The thread must not get a signal that is meant for a command with a lock.
    let _ = connecting.join();
    stream.set_write_timeout(Some(patience))?;
    Ok(stream)
}

/// Sends one command on a connection of its own, and returns the answer. A connection that stayed
/// open would be closed for other callers, or keep them out.
pub(super) fn ask_once(socket: &Path, command: &str) -> io::Result<Vec<u8>> {
    let mut stream = connect(socket)?;
    // A node that refuses the connection has sent the reason, which is an answer, too.
    let _ = stream.write_all(format!("{command}\n").as_bytes());
    let mut answer = Vec::new();
    BufReader::new(stream).read_until(b'\n', &mut answer).map(|_| answer)
}

pub(super) fn is_timeout(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut)
}

/// What a node sends. A read fails with [`ErrorKind::TimedOut`] if the node shows no sign of life
/// for too long.
pub(super) struct Answers {
    pub(super) stream: ControlStream,
    socket: PathBuf,
    /// For so long the next answer is meant to wait.
    pub(super) expected_silence: Duration,
    /// `None` if the caller sets the timeouts of the stream.
    patience: Option<Duration>,
    /// What the node has sent with a lock, for the command to inherit.
    #[cfg(unix)]
    pub(super) descriptor: Option<std::os::fd::OwnedFd>,
}

impl Answers {
    pub(super) fn new(stream: ControlStream, socket: PathBuf, patience: Duration) -> Answers {
        Answers {
            stream,
            socket,
            expected_silence: Duration::ZERO,
            patience: Some(patience),
            #[cfg(unix)]
            descriptor: None,
        }
    }

    /// From now on, reads are those of the stream.
    #[cfg(unix)]
    pub(super) fn leave_timeouts_to_caller(&mut self) {
        self.patience = None;
    }

    #[cfg(unix)]
    fn receive(&mut self, into: &mut [u8]) -> io::Result<usize> {
        use rustix::net::{RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, recvmsg};

        let mut space = [std::mem::MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
        let mut ancillary = RecvAncillaryBuffer::new(&mut space);
        let received = recvmsg(
            &self.stream,
            &mut [io::IoSliceMut::new(into)],
            &mut ancillary,
            RecvFlags::empty(),
        )?;
        if let Some(RecvAncillaryMessage::ScmRights(mut descriptors)) = ancillary.drain().next() {
            self.descriptor = descriptors.next();
        }
        Ok(received.bytes)
    }

    #[cfg(not(unix))]
    fn receive(&mut self, into: &mut [u8]) -> io::Result<usize> {
        self.stream.read(into)
    }
}

impl Read for Answers {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let Some(patience) = self.patience else { return self.stream.read(into) };
        let (mut silent, mut probe) = (0, None::<Receiver<()>>);
        while silent < STEPS {
            // Some systems refuse this once the node has closed the connection. The read does not
            // wait then.
            let _ = self.stream.set_read_timeout(Some(
                patience / STEPS + std::mem::take(&mut self.expected_silence),
            ));
            match self.receive(into) {
                Err(error) if is_timeout(&error) => silent += 1,
                read => return read,
            }
            match &probe {
                Some(answered) if answered.try_recv().is_ok() => (silent, probe) = (0, None),
                Some(_) => {}
                None => probe = Some(start_probe(self.socket.clone())?),
            }
        }
        Err(ErrorKind::TimedOut.into())
    }
}

/// Asks for the status on a thread. An error counts as an answer: a node that stops closes its
/// socket first.
fn start_probe(socket: PathBuf) -> io::Result<Receiver<()>> {
    let (sender, answered) = mpsc::channel();
    spawn_thread("probe", move || {
        let _ = ask_once(&socket, "status");
        _ = sender.send(());
    })?;
    Ok(answered)
}
