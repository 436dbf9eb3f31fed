//! How much memory this process may use, and how much it uses.

mod gauge;
mod ulimit;

use std::fs;
use std::path::{Path, PathBuf};

use diskeyval_proto::Limits;
use diskeyval_proto::internal::MIN_MEMORY;

pub(crate) use gauge::MemoryGauge;
pub use gauge::dedicate_process;
use ulimit::Ulimit;
pub(crate) use ulimit::fit_to_ulimit;

fn read(path: &Path) -> Option<String> {
    fs::read_to_string(path).ok()
}

/// Returns the limits with the memory of this process, unless they name another amount.
pub(crate) fn with_memory(limits: &Limits) -> Limits {
    let mut limits = limits.clone();
    limits.memory_bytes = limits.memory_bytes.or_else(process_limit);
    limits
}

/// Returns the least of the limits of cgroups, what `ulimit` leaves, and the memory of the
/// machine, as far as they are known.
fn process_limit() -> Option<usize> {
    // The crate `sysinfo` misses limits of cgroups.
    let of_system = cgroup_limit(read).into_iter().chain(machine_memory(read));
    let least = of_system.chain(Ulimit::all().iter().map(Ulimit::usable)).min()?;
    Some(usize::try_from(least).unwrap_or(usize::MAX).max(MIN_MEMORY))
}

fn machine_memory(read: impl Fn(&Path) -> Option<String>) -> Option<u64> {
    field(&read(Path::new("/proc/meminfo"))?, "MemTotal:")?.checked_mul(1024)
}

/// Returns the number in the line that begins with a name.
fn field(text: &str, name: &str) -> Option<u64> {
    text.lines().find_map(|line| line.strip_prefix(name))?.split_whitespace().next()?.parse().ok()
}

fn cgroup_limit(read: impl Fn(&Path) -> Option<String>) -> Option<u64> {
    tightest_cgroup(read).map(|(limit, _)| limit)
}

/// Returns the least limit of the cgroup of this process and of the groups above it, in version 1
/// or 2, with its file.
///
/// A container may see the path of its group on the host, but has that group mounted as the root.
fn tightest_cgroup(read: impl Fn(&Path) -> Option<String>) -> Option<(u64, PathBuf)> {
    let mut limits: Vec<(u64, PathBuf)> = Vec::new();
    for line in read(Path::new("/proc/self/cgroup"))?.lines() {
        let Some((controllers, group)) =
            line.split_once(':').and_then(|(_, rest)| rest.split_once(':'))
        else {
            continue;
        };
        let (root, names) = match controllers {
            "" => ("/sys/fs/cgroup", &["memory.max", "memory.high"][..]),
            _ if controllers.split(',').any(|name| name == "memory") => {
                ("/sys/fs/cgroup/memory", &["memory.limit_in_bytes"][..])
            }
            _ => continue,
        };
        let groups = Path::new(group.trim_start_matches('/')).ancestors();
        let files = groups
            .flat_map(|group| names.iter().map(move |name| Path::new(root).join(group).join(name)));
        // The innermost group shows the limits of all above it. For each `memory.stat`, old kernels
        // walk all groups below.
        let mut is_innermost = true;
        for file in files {
            let limit =
                if is_innermost { limit_in(&file, &read) } else { own_limit_in(&file, &read) };
            is_innermost &= limit.is_none();
            limits.extend(limit.map(|limit| (limit, file)));
        }
    }
    // Of groups with the same limit, the outer one counts the most usage.
    limits.into_iter().min_by_key(|(limit, file)| (*limit, file.components().count()))
}

/// Returns the number in a file of a cgroup. Without a limit, the file has `max`, or a huge number.
fn own_limit_in(file: &Path, read: impl Fn(&Path) -> Option<String>) -> Option<u64> {
    read(file)?.trim().parse().ok()
}

/// Returns the limit in a file of a cgroup. Version 1 also shows the limit of the groups above,
/// which a container cannot see.
fn limit_in(file: &Path, read: impl Fn(&Path) -> Option<String>) -> Option<u64> {
    let own = own_limit_in(file, &read)?;
    let stat = file
        .ends_with("memory.limit_in_bytes")
        .then(|| read(&file.with_file_name("memory.stat")))
        .flatten();
    Some(
        stat.and_then(|stat| field(&stat, "hierarchical_memory_limit "))
            .map_or(own, |above| own.min(above)),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn files(all: &[(&str, &str)]) -> impl Fn(&Path) -> Option<String> {
        |path| all.iter().find(|(name, _)| Path::new(name) == path).map(|(_, text)| (*text).into())
    }

    #[test]
    fn the_least_limit_of_a_cgroup_and_its_parents_counts() {
        let service = [
            ("/proc/self/cgroup", "0::/system.slice/app.service\n"),
            ("/sys/fs/cgroup/system.slice/app.service/memory.max", "max\n"),
            ("/sys/fs/cgroup/system.slice/app.service/memory.high", "3000\n"),
            ("/sys/fs/cgroup/system.slice/memory.max", "2000\n"),
        ];
        assert_eq!(cgroup_limit(files(&service)), Some(2000));
        assert_eq!(cgroup_limit(files(&service[..3])), Some(3000));
        assert_eq!(cgroup_limit(files(&service[..2])), None);
    }

    #[test]
    fn a_container_has_its_cgroup_at_the_root() {
        let second =
            [("/proc/self/cgroup", "0::/\n"), ("/sys/fs/cgroup/memory.max", "1073741824\n")];
        assert_eq!(cgroup_limit(files(&second)), Some(1 << 30));
        let first = [
            ("/proc/self/cgroup", "5:cpu,cpuacct:/docker/ab\n4:memory:/docker/ab\n"),
            ("/sys/fs/cgroup/memory/memory.limit_in_bytes", "536870912\n"),
        ];
        assert_eq!(cgroup_limit(files(&first)), Some(512 << 20));
        let task = ("/sys/fs/cgroup/memory/memory.stat", "rss 5\nhierarchical_memory_limit 4096\n");
        assert_eq!(cgroup_limit(files(&[first[0], first[1], task])), Some(4096));
    }

    #[test]
    fn only_the_statistics_of_the_innermost_cgroup_are_read() {
        let nested = files(&[
            ("/proc/self/cgroup", "4:memory:/pods/app\n"),
            ("/sys/fs/cgroup/memory/pods/app/memory.limit_in_bytes", "9000\n"),
            ("/sys/fs/cgroup/memory/pods/app/memory.stat", "hierarchical_memory_limit 4096\n"),
            ("/sys/fs/cgroup/memory/pods/memory.limit_in_bytes", "4096\n"),
            ("/sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n"),
        ]);
        let read = |path: &Path| {
            assert!(
                !path.ends_with("memory.stat") || path.ends_with("app/memory.stat"),
                "{path:?}"
            );
            nested(path)
        };
        assert_eq!(
            tightest_cgroup(read),
            Some((4096, "/sys/fs/cgroup/memory/pods/memory.limit_in_bytes".into()))
        );
    }

    #[test]
    fn the_memory_of_the_machine_is_read_in_kibibytes() {
        let info = [("/proc/meminfo", "MemTotal:        2048 kB\nMemFree:  1 kB\n")];
        assert_eq!(machine_memory(files(&info)), Some(2 << 20));
        assert_eq!(machine_memory(files(&[])), None);
    }
}
