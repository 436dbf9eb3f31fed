//! The control socket where the standard library has no Unix sockets: a port on loopback, and a
//! file in place of the socket's.
//!
//! The file has the port and two random tokens, so its permissions decide who can connect. The
//! caller sends the first token. The node answers with the second, since another process may have
//! taken the port of a node that was killed.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::net::secret::new_secret;

/// A connection of the control socket.
#[cfg_attr(unix, expect(unreachable_pub, reason = "there it is only tested"))]
pub type ControlStream = TcpStream;
pub(super) type Listener = TcpListener;

const MARK: &str = "diskeyval-control-1";

/// How long the other side has for its token.
const TOKEN_TIMEOUT: Duration = Duration::from_secs(30);

/// The file of a listening socket.
#[derive(PartialEq)]
pub(super) struct Socket {
    path: PathBuf,
    port: u16,
    of_caller: String,
    of_node: String,
}

impl std::fmt::Debug for Socket {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Socket").field("path", &self.path).finish_non_exhaustive()
    }
}

impl Socket {
    fn read(path: &Path) -> io::Result<Socket> {
        let text = io::read_to_string(File::open(path)?.take(256))?;
        match text.split(' ').collect::<Vec<_>>()[..] {
            [MARK, port, of_caller, of_node] if let Ok(port) = port.parse() => Ok(Socket {
                path: path.into(),
                port,
                of_caller: of_caller.into(),
                of_node: of_node.into(),
            }),
            // A crash can leave the file empty.
            [""] => Err(ErrorKind::ConnectionRefused.into()),
            _ => Err(io::Error::new(
                ErrorKind::AlreadyExists,
                "there is a file at this path that is no socket",
            )),
        }
    }

    /// Checks that the caller could read the file.
    pub(super) fn admit(&self, mut stream: &TcpStream) -> io::Result<()> {
        expect(stream, &self.of_caller)?;
        stream.write_all(self.of_node.as_bytes())
    }

    /// Removes the file, unless it was replaced.
    pub(super) fn remove(&self) {
        if Socket::read(&self.path).is_ok_and(|found| found == *self) {
            // A remaining file is replaced by the next node.
            let _ = fs::remove_file(&self.path);
        }
    }
}

/// Reads a token. The time does not depend on how much of it is right.
fn expect(mut stream: &TcpStream, token: &str) -> io::Result<()> {
    let mut sent = vec![0; token.len()];
    stream.set_nodelay(true)?;
    stream.set_read_timeout(Some(TOKEN_TIMEOUT))?;
    let is_whole = stream.read_exact(&mut sent).is_ok();
    let difference = sent
        .iter()
        .zip(token.bytes())
        .fold(0, |all, (one, other)| std::hint::black_box(all | one ^ other));
    if is_whole && difference == 0 {
        stream.set_read_timeout(None)
    } else {
        Err(ErrorKind::ConnectionRefused.into())
    }
}

/// Listens, and writes the file. Replaces that of a node that has ended, but no other file.
pub(super) fn bind(path: &Path) -> io::Result<(Socket, Listener)> {
    let path = std::path::absolute(path)?;
    match connect(&path) {
        Ok(_) => return Err(io::Error::new(ErrorKind::AddrInUse, "another process listens there")),
        Err(error) if error.kind() == ErrorKind::ConnectionRefused => fs::remove_file(&path)?,
        Err(error) if error.kind() == ErrorKind::NotFound => {}
        Err(error) => return Err(error),
    }
    let (listener, token) =
        (TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?, || new_secret().map_err(io::Error::other));
    let (port, of_caller, of_node) = (listener.local_addr()?.port(), token()?, token()?);
    File::create_new(&path)?
        .write_all(format!("{MARK} {port} {of_caller} {of_node}").as_bytes())?;
    Ok((Socket { path, port, of_caller, of_node }, listener))
}

/// Connects to the control socket at a path.
///
/// # Errors
/// `ConnectionRefused` if its node does not listen there any more; otherwise those of the operating
/// system.
#[cfg_attr(unix, expect(unreachable_pub, reason = "there it is only tested"))]
pub fn connect(path: &Path) -> io::Result<ControlStream> {
    let socket = Socket::read(path)?;
    let mut stream = TcpStream::connect((Ipv4Addr::LOCALHOST, socket.port))?;
    stream.write_all(socket.of_caller.as_bytes())?;
    expect(&stream, &socket.of_node).map(|()| stream)
}

pub(super) fn pair() -> io::Result<(TcpStream, TcpStream)> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let one = TcpStream::connect(listener.local_addr()?)?;
    loop {
        let (other, address) = listener.accept()?;
        if address == one.local_addr()? {
            return Ok((one, other));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_sides_have_to_know_the_file() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("control");
        let (socket, listener) = bind(&path).expect("it is free");
        std::thread::scope(|threads| {
            let callers = threads.spawn(|| [connect(&path).is_ok(), connect(&path).is_ok()]);
            socket.admit(&listener.accept().expect("a caller").0).expect("it has the token");
            let (mut impostor, _) = listener.accept().expect("a caller");
            impostor.write_all(socket.of_caller.as_bytes()).expect("it reads");
            assert_eq!(callers.join().expect("no panic"), [true, false]);
        });
        let (mut stranger, accepted) = pair().expect("a pair");
        stranger.write_all(&[b'0'; 64]).expect("it reads");
        assert!(socket.admit(&accepted).is_err());

        drop(listener);
        let (next, _listener) = bind(&path).expect("nobody listens there");
        socket.remove();
        assert!(path.exists());
        next.remove();
        assert!(!path.exists());
    }
}
