//! Finds the control socket of a node on this machine.

use std::fs;
use std::path::{Path, PathBuf};

use diskeyval_host::CONTROL_SOCKET;

use super::liveness::connect_within;
use super::{PATIENCE, Socket};
use crate::args::Options;
use crate::exit::Failure;

/// The directory of the image, and that above those of the package. `./data` is not among them: a
/// write must not depend on the working directory.
const USUAL: (&str, &str) = ("/data", "/var/lib/diskeyval");

impl Socket {
    /// Returns the socket that the options name, or else that of the only node in a usual place.
    pub(crate) fn of(options: &Options, may_search: bool) -> Result<Socket, Failure> {
        let of_directory = |dir: PathBuf| (dir.join(CONTROL_SOCKET), dir);
        let (path, named) = match (&options.control, &options.data) {
            (Some(path), _) => (path.clone(), path.clone()),
            (None, Some(dir)) => of_directory(dir.clone()),
            (None, None) if may_search => {
                of_directory(only_running(USUAL.0.as_ref(), USUAL.1.as_ref())?)
            }
            (None, None) => return Err(no_node()),
        };
        Ok(Socket { path, named, timeout: options.timeout() })
    }

    /// Returns the socket in the directory of a node.
    pub(crate) fn in_directory(dir: &Path) -> Socket {
        Socket { path: dir.join(CONTROL_SOCKET), named: dir.into(), timeout: None }
    }
}

fn no_node() -> Failure {
    Failure::input(
        "there is no node: give its directory as --data, or an address as --connect (for `lock`, \
         before the program)",
    )
}

/// Returns the only one among a directory and those in another in which a node runs.
fn only_running(one: &Path, parent: &Path) -> Result<PathBuf, Failure> {
    let below = fs::read_dir(parent).into_iter().flatten().flatten().map(|entry| entry.path());
    // A node that hangs, or belongs to another user, counts: it may be the one that is meant.
    let may_run = |dir: &PathBuf| match connect_within(&dir.join(CONTROL_SOCKET), PATIENCE) {
        Ok(_) => true,
        Err(error) => matches!(
            error.kind(),
            std::io::ErrorKind::TimedOut | std::io::ErrorKind::PermissionDenied
        ),
    };
    let mut running = Vec::from_iter([one.to_owned()].into_iter().chain(below).filter(may_run));
    running.sort();
    match &running[..] {
        [] => Err(no_node()),
        [only] => Ok(only.clone()),
        _ => {
            let all = Vec::from_iter(running.iter().map(|dir| dir.display().to_string()));
            Err(Failure::input(format!(
                "several nodes run here: give one as --data: {}",
                all.join(", ")
            )))
        }
    }
}

#[cfg(all(test, unix))]
mod tests {
    use std::os::unix::net::UnixListener;

    use super::*;

    #[test]
    fn only_one_running_node_is_found() {
        let root = tempfile::tempdir().expect("a directory");
        let [one, parent] = ["data", "lib"].map(|name| root.path().join(name));
        let start = |dir: PathBuf| {
            fs::create_dir_all(&dir).expect("a directory");
            UnixListener::bind(dir.join(CONTROL_SOCKET)).expect("a socket")
        };
        assert!(only_running(&one, &parent).is_err());
        drop(start(parent.join("ended")));
        let _first = start(parent.join("n1"));
        assert_eq!(only_running(&one, &parent).ok(), Some(parent.join("n1")));
        let _second = start(one.clone());
        assert!(only_running(&one, &parent).is_err());
    }
}
