//! Unix sockets with paths of any length, which only their owner can use.

use std::fs::{self, Permissions};
use std::io::{self, ErrorKind};
use std::os::fd::OwnedFd;
use std::os::unix::fs::{FileTypeExt, MetadataExt, PermissionsExt};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};

use rustix::io::{Errno, FdFlags, fcntl_setfd};
use rustix::net::{AddressFamily, SocketAddrUnix, SocketType, bind as bind_socket, listen, socket};

/// A connection of the control socket.
pub type ControlStream = UnixStream;
pub(super) type Listener = UnixListener;

pub(super) fn pair() -> io::Result<(UnixStream, UnixStream)> {
    UnixStream::pair()
}

/// The file of a listening socket.
#[derive(Debug)]
pub(super) struct Socket {
    path: PathBuf,
    /// Its device and inode number. Another process may use the path when this one has stopped
    /// listening.
    file: (u64, u64),
}

impl Socket {
    /// The permissions of the file have admitted the caller already.
    pub(super) fn admit(&self, _: &UnixStream) -> io::Result<()> {
        Ok(())
    }

    /// Removes the file, unless it was replaced.
    pub(super) fn remove(&self) {
        if fs::symlink_metadata(&self.path)
            .is_ok_and(|found| (found.dev(), found.ino()) == self.file)
        {
            // A remaining file is replaced by the next node.
            let _ = fs::remove_file(&self.path);
        }
    }
}

/// Listens at a path. Replaces a socket without a listener, but no other file.
pub(super) fn bind(path: &Path) -> io::Result<(Socket, UnixListener)> {
    // The file has to be found at the end even if the working directory has changed.
    let path = std::path::absolute(path)?;
    let socket = stream_socket()?;
    let address = SocketPath::new(&path)?;
    match bind_socket(&socket, &address.given) {
        Err(Errno::ADDRINUSE) => {
            remove_stale(&path)?;
            bind_socket(&socket, &address.given)?;
        }
        bound => bound?,
    }
    // No client can connect before the socket listens.
    fs::set_permissions(&path, Permissions::from_mode(0o600))?;
    listen(&socket, 16)?;
    let found = fs::symlink_metadata(&path)?;
    Ok((Socket { path, file: (found.dev(), found.ino()) }, UnixListener::from(socket)))
}

/// Connects to the control socket at a path.
///
/// # Errors
/// `ConnectionRefused` if no process listens there any more; otherwise those of the operating
/// system.
pub fn connect(path: &Path) -> io::Result<UnixStream> {
    let socket = stream_socket()?;
    rustix::net::connect(&socket, &SocketPath::new(path)?.given)?;
    Ok(UnixStream::from(socket))
}

fn stream_socket() -> io::Result<OwnedFd> {
    let socket = socket(AddressFamily::UNIX, SocketType::STREAM, None)?;
    fcntl_setfd(&socket, FdFlags::CLOEXEC)?;
    Ok(socket)
}

/// Removes the socket of a process that was killed.
fn remove_stale(path: &Path) -> io::Result<()> {
    if !fs::symlink_metadata(path)?.file_type().is_socket() {
        return Err(io::Error::new(
            ErrorKind::AlreadyExists,
            "there is a file at this path that is no socket",
        ));
    }
    match connect(path) {
        Ok(_) => Err(io::Error::new(ErrorKind::AddrInUse, "another process listens there")),
        Err(error) if error.kind() == ErrorKind::ConnectionRefused => fs::remove_file(path),
        Err(error) => Err(error),
    }
}

/// A path as a socket address, which has space for only about 100 bytes.
struct SocketPath {
    given: SocketAddrUnix,
    /// A longer path is replaced by one through an open descriptor of its directory.
    #[cfg(target_os = "linux")]
    _directory: Option<fs::File>,
}

impl SocketPath {
    #[cfg(target_os = "linux")]
    fn new(path: &Path) -> io::Result<SocketPath> {
        use std::os::fd::AsRawFd;

        match (SocketAddrUnix::new(path), path.parent(), path.file_name()) {
            (Err(Errno::NAMETOOLONG), Some(parent), Some(name)) => {
                let directory = fs::File::open(parent)?;
                let short = format!("/proc/self/fd/{}", directory.as_raw_fd());
                let given = SocketAddrUnix::new(Path::new(&short).join(name))?;
                Ok(SocketPath { given, _directory: Some(directory) })
            }
            (given, ..) => Ok(SocketPath { given: given?, _directory: None }),
        }
    }

    #[cfg(not(target_os = "linux"))]
    fn new(path: &Path) -> io::Result<SocketPath> {
        Ok(SocketPath { given: SocketAddrUnix::new(path)? })
    }
}
