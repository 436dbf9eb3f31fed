//! Why a node did not start.

use std::fmt;
use std::io;
use std::path::PathBuf;

use diskeyval_proto::{Address, ConfigError, StorageFault};

/// Why a node did not start.
#[non_exhaustive]
pub enum StartError {
    /// The configuration is invalid.
    Config(ConfigError),
    /// The node cannot listen on its address.
    Bind {
        /// The address.
        address: Address,
        /// The error of the operating system.
        source: io::Error,
    },
    /// The directory of the node cannot be created or opened.
    Directory {
        /// The directory.
        path: PathBuf,
        /// The error of the operating system.
        source: io::Error,
    },
    /// Another user owns the directory or a file in it, and this process may not use that. This
    /// happens if a command such as `recover` was run by root.
    OtherOwner {
        /// The directory or file.
        path: PathBuf,
        /// The id of the user who owns it.
        owner: u32,
        /// The id of the user who runs this process.
        user: u32,
        /// The directory of the node.
        dir: PathBuf,
    },
    /// Another running node uses the directory.
    DirectoryInUse {
        /// The directory.
        path: PathBuf,
        /// The id of its process, if known.
        holder: Option<u32>,
    },
    /// A restore into the directory was interrupted, so its files are incomplete.
    HalfRestored {
        /// The directory.
        path: PathBuf,
    },
    /// The control socket cannot be created.
    Control {
        /// The path of the socket.
        path: PathBuf,
        /// The error of the operating system.
        source: io::Error,
    },
    /// The files in the directory belong to another node or cluster, or cannot be read.
    Storage(StorageFault),
    /// Another operation of the operating system failed.
    Io {
        /// What the node tried to do.
        what: &'static str,
        /// The error of the operating system.
        source: io::Error,
    },
}

impl StartError {
    /// Returns [`StartError::Io`] for a failed operation. `what` continues the text "cannot …", for
    /// example `start a thread`.
    pub fn io(what: &'static str, source: io::Error) -> StartError {
        StartError::Io { what, source }
    }
}

/// What to do when this process has too many files open.
pub(super) const RAISE_LIMIT: &str =
    "raise the limit of this process (`ulimit -n`, or `LimitNOFILE` of systemd)";

/// Returns which limit to raise, if the error is that too many files are open. Sockets count, too,
/// so a flood of connections can cause it.
#[cfg(unix)]
pub(super) fn too_many_open(error: &io::Error) -> Option<&'static str> {
    use rustix::io::Errno;
    match Errno::from_io_error(error) {
        Some(Errno::MFILE) => Some(RAISE_LIMIT),
        Some(Errno::NFILE) => {
            Some("raise the limit of this machine (`sysctl fs.file-max` on Linux)")
        }
        _ => None,
    }
}

#[cfg(not(unix))]
pub(super) fn too_many_open(_: &io::Error) -> Option<&'static str> {
    None
}

/// Returns the text of an error of the operating system. If too many files are open, it says which
/// limit to raise.
pub fn io_error_text(error: &io::Error) -> String {
    match too_many_open(error) {
        Some(remedy) => format!("{error}: {remedy}"),
        None => error.to_string(),
    }
}

// A `main` that returns the error prints this form, so it names the remedy, too.
impl fmt::Debug for StartError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl fmt::Display for StartError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            StartError::Config(error) => error.fmt(f),
            StartError::Bind { address, source } => {
                let remedy = match source.kind() {
                    _ if let Some(remedy) = too_many_open(source) => remedy,
                    io::ErrorKind::AddrInUse => {
                        "another process listens there: end it, or choose another port (0 takes \
                         any that is free)"
                    }
                    io::ErrorKind::AddrNotAvailable => {
                        "this machine has no such address: choose one of its own, or 0.0.0.0 or :: \
                         for all of them"
                    }
                    io::ErrorKind::PermissionDenied => {
                        "this process may not use that port: choose one above 1023"
                    }
                    _ => "check host and port",
                };
                write!(f, "cannot listen on {address}: {source}; {remedy}")
            }
            StartError::Directory { path, source } => {
                let remedy = match source.kind() {
                    _ if let Some(remedy) = too_many_open(source) => remedy,
                    io::ErrorKind::NotADirectory | io::ErrorKind::AlreadyExists => {
                        "there is something else in its place: choose another directory"
                    }
                    io::ErrorKind::PermissionDenied => {
                        "let this user write there, or choose another directory"
                    }
                    io::ErrorKind::ReadOnlyFilesystem => {
                        "it must be possible to write there: choose another directory"
                    }
                    io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => "make room there",
                    io::ErrorKind::Unsupported => {
                        "choose a directory on a local file system, such as ext4, XFS or APFS"
                    }
                    _ => "check the path",
                };
                write!(f, "the directory {} cannot be used: {source}; {remedy}", path.display())
            }
            StartError::OtherOwner { path, owner, user, dir } => {
                let (path, dir) = (path.display(), dir.display());
                let name = if *owner == 0 { "root".into() } else { format!("user {owner}") };
                write!(
                    f,
                    "{path} belongs to {name}, and this process, of user {user}, may not use it: \
                     give it to that user (`sudo chown -R {user} {dir}`)"
                )
            }
            StartError::DirectoryInUse { path, holder } => {
                write!(f, "the directory {} is in use", path.display())?;
                if let Some(holder) = holder {
                    write!(f, " by process {holder}")?;
                }
                f.write_str(": end that node, or give each its own directory")
            }
            StartError::HalfRestored { path } => {
                let path = path.display();
                write!(
                    f,
                    "a restore into {path} was interrupted: delete that directory and restore \
                     again"
                )
            }
            StartError::Control { path, source } => {
                let remedy = match source.kind() {
                    _ if let Some(remedy) = too_many_open(source) => remedy,
                    io::ErrorKind::NotFound => "make the directory that it is to be in",
                    io::ErrorKind::AddrInUse => "give each node a path of its own",
                    io::ErrorKind::InvalidFilename => "choose a path of less than 100 bytes",
                    io::ErrorKind::Unsupported => {
                        "this system has no Unix sockets: start the node without it"
                    }
                    _ => "choose another path",
                };
                write!(f, "cannot open the control socket {}: {source}; {remedy}", path.display())
            }
            StartError::Storage(fault) => fault.fmt(f),
            StartError::Io { what, source } => {
                write!(f, "cannot {what}: {}", io_error_text(source))
            }
        }
    }
}

impl std::error::Error for StartError {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        match self {
            StartError::Config(error) => Some(error),
            StartError::Bind { source, .. }
            | StartError::Directory { source, .. }
            | StartError::Control { source, .. }
            | StartError::Io { source, .. } => Some(source),
            StartError::OtherOwner { .. }
            | StartError::DirectoryInUse { .. }
            | StartError::HalfRestored { .. }
            | StartError::Storage(_) => None,
        }
    }
}

impl From<ConfigError> for StartError {
    fn from(error: ConfigError) -> StartError {
        StartError::Config(error)
    }
}

impl From<StorageFault> for StartError {
    fn from(fault: StorageFault) -> StartError {
        StartError::Storage(fault)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_that_cannot_listen_says_where_why_and_what_to_do() {
        let address = Address::new("::1", 8050).expect("a good address");
        let in_use =
            StartError::Bind { address: address.clone(), source: io::ErrorKind::AddrInUse.into() };
        let text = in_use.to_string();
        assert!(text.contains("[::1]:8050") && text.contains("another port"), "{text}");
        let elsewhere =
            StartError::Bind { address, source: io::ErrorKind::AddrNotAvailable.into() };
        assert!(elsewhere.to_string().contains("no such address"), "{elsewhere}");
    }

    #[cfg(unix)]
    #[test]
    fn errors_for_too_many_open_files_contain_the_remedy() {
        let source = || rustix::io::Errno::MFILE.into();
        let address = Address::new("::1", 8050).expect("a good address");
        for error in [
            StartError::Bind { address, source: source() },
            StartError::Directory { path: "data".into(), source: source() },
            StartError::Io { what: "start a thread", source: source() },
        ] {
            assert!(error.to_string().contains("`ulimit -n`"), "{error}");
        }
    }
}
