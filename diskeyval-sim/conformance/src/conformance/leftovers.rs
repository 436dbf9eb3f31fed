//! Finds resources that a node has not released.

use std::fs;

use crate::processes::reservations;

/// Returns how many threads and file descriptors of this process may belong to a node, if the
/// operating system provides that.
pub(super) fn left(is_of_the_process: &dyn Fn(&str) -> bool) -> (usize, usize) {
    // Under Wine, `/proc/self` is Wine's server, which has descriptors for each thread of each
    // program.
    if cfg!(windows) {
        return (0, 0);
    }
    let entries = |path| fs::read_dir(path).into_iter().flatten().flatten();
    let name = |task: fs::DirEntry| fs::read_to_string(task.path().join("comm")).ok();
    let threads = entries("/proc/self/task").filter_map(name);
    let descriptors = entries("/proc/self/fd").count().saturating_sub(reservations());
    (threads.filter(|name| !is_of_the_process(name.trim_end())).count(), descriptors)
}
