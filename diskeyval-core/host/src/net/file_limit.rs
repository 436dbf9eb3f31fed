//! The file descriptors of this process. Files and connections share them. Without any, a node can
//! neither create the next file of its log nor connect to other members, so each kind of connection
//! leaves a reserve for the more important kinds.

use std::io;

/// The kind of an inbound connection. The more important kinds may use more of the file
/// descriptors.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConnectionKind {
    /// A program that uses the keys.
    Program,
    /// A member of the cluster, as far as is known.
    Member,
    /// An operator or a health check. These connections are few, so they cannot starve the others.
    Operator,
}

/// The number of file descriptors reserved for the files of nodes, and again for each more
/// important kind of connection.
#[cfg(unix)]
const RESERVED: u64 = 32;

/// Checks that enough file descriptors are left if this connection stays open.
///
/// # Errors
/// `EMFILE`, as if no file descriptors were left.
#[cfg(unix)]
pub fn check_file_limit(
    connection: &impl std::os::fd::AsFd,
    kind: ConnectionKind,
) -> io::Result<()> {
    use std::os::fd::AsRawFd;

    let Some(limit) = rustix::process::getrlimit(rustix::process::Resource::Nofile).current else {
        return Ok(());
    };
    // The system assigns the lowest free number, so all lower ones are in use, for whatever
    // purpose.
    let used = u64::try_from(connection.as_fd().as_raw_fd()).unwrap_or_default();
    if used < available(limit, kind) { Ok(()) } else { Err(rustix::io::Errno::MFILE.into()) }
}

/// On other systems, sockets are no files.
///
/// # Errors
/// None.
#[cfg(not(unix))]
pub fn check_file_limit<C>(_: &C, _: ConnectionKind) -> io::Result<()> {
    Ok(())
}

/// Returns how many file descriptors may be in use after a connection of this kind was accepted.
#[cfg(unix)]
fn available(limit: u64, kind: ConnectionKind) -> u64 {
    let reserves = match kind {
        ConnectionKind::Operator => 1,
        ConnectionKind::Member => 2,
        ConnectionKind::Program => 3,
    };
    limit - reserves * RESERVED.min(limit / 8)
}

/// Lets this process open as many files as it may: raises the soft limit (`ulimit -n`, often 1024)
/// to the hard one. Returns the limit in force, or `None` if there is none.
///
/// Each connection counts as a file. The command `diskeyval` does this at its start. A node in a
/// program of yours does not, since the limit belongs to the process: call this in `main` if you
/// expect many connections. Programs that use `select` cannot.
#[doc(alias = "ulimit")]
#[doc(alias = "RLIMIT_NOFILE")]
pub fn raise_file_limit() -> Option<u64> {
    #[cfg(unix)]
    {
        use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
        let limit = getrlimit(Resource::Nofile);
        // macOS accepts no more than this, whatever the hard limit says.
        let max = if cfg!(target_vendor = "apple") { Some(10_240) } else { None };
        let current = max.into_iter().chain(limit.maximum).min();
        if limit.current.is_some_and(|now| current.is_none_or(|max| max > now)) {
            // The process can go on with the limit that it has.
            let _ = setrlimit(Resource::Nofile, Rlimit { current, maximum: limit.maximum });
        }
        getrlimit(Resource::Nofile).current
    }
    #[cfg(not(unix))]
    None
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn each_kind_of_connection_leaves_a_reserve_for_the_more_important_ones() {
        for (limit, max) in
            [(1024, [928, 960, 992]), (200, [125, 150, 175]), (8, [5, 6, 7]), (0, [0; 3])]
        {
            let kinds = [ConnectionKind::Program, ConnectionKind::Member, ConnectionKind::Operator];
            assert_eq!(kinds.map(|kind| available(limit, kind)), max, "{limit}");
        }
    }

    #[test]
    fn the_limit_is_raised_to_the_hard_one() {
        let raised = raise_file_limit();
        let limit = rustix::process::getrlimit(rustix::process::Resource::Nofile);
        assert_eq!(raised, limit.current);
        assert!(cfg!(target_vendor = "apple") || limit.current == limit.maximum, "{limit:?}");
    }
}
