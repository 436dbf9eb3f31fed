//! Measures the memory of the process and of its cgroup. Only Linux has these files.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use diskeyval_proto::{Instant, MemoryUsage};

use super::{Ulimit, field, limit_in, machine_memory, read, tightest_cgroup};

/// The time between two measurements. They cause no turn of their own.
const INTERVAL: Duration = Duration::from_millis(250);

/// A search for the tightest cgroup reads several files, so only one in this many measurements
/// begins with one.
const MEASUREMENTS_PER_SEARCH: u8 = 4;

static IS_DEDICATED: AtomicBool = AtomicBool::new(false);

/// Declares that this process runs one node and nothing else. Then `memoryBytes` is a limit of the
/// process, and not only a share.
pub fn dedicate_process() {
    IS_DEDICATED.store(true, Ordering::Relaxed);
}

#[derive(Debug)]
pub(crate) struct MemoryGauge {
    next_at: Instant,
    /// The measurements until the cgroups are searched again.
    until_search: u8,
    machine_bytes: u64,
    /// The least of the memory of the machine and what `ulimit` leaves.
    fixed_limit: u64,
    ulimits: Vec<Ulimit>,
    /// The configured `memoryBytes`, if the process runs nothing but the node.
    own_limit: Option<u64>,
    /// The file with the tightest limit of a cgroup. A platform may set or change limits while the
    /// process runs.
    cgroup: Option<PathBuf>,
    /// The limit of the process that the last search has found.
    found_limit: Option<u64>,
    /// The limit of the process that the engine knows.
    reported_limit: Option<u64>,
}

impl MemoryGauge {
    /// Returns a gauge for a node with this `memoryBytes`, if the system tells its memory.
    /// `is_configured`: the user has set it.
    pub(crate) fn new(memory_bytes: usize, is_configured: bool) -> Option<MemoryGauge> {
        let machine_bytes = machine_memory(read)?;
        let is_own_limit = is_configured && IS_DEDICATED.load(Ordering::Relaxed);
        let ulimits = Ulimit::all();
        Some(MemoryGauge {
            fixed_limit: ulimits.iter().map(Ulimit::usable).fold(machine_bytes, u64::min),
            ulimits,
            own_limit: is_own_limit.then_some(memory_bytes as u64),
            ..MemoryGauge::of_machine(machine_bytes)
        })
    }

    fn of_machine(machine_bytes: u64) -> MemoryGauge {
        MemoryGauge {
            next_at: Instant::ZERO,
            until_search: 0,
            machine_bytes,
            fixed_limit: machine_bytes,
            ulimits: Vec::new(),
            own_limit: None,
            cgroup: None,
            found_limit: None,
            reported_limit: None,
        }
    }

    /// Returns a measurement if one is due, after the limit of the process if that is new.
    #[inline]
    pub(crate) fn poll(&mut self, now: Instant) -> Option<(Option<usize>, MemoryUsage)> {
        if now < self.next_at {
            return None;
        }
        self.next_at = now + INTERVAL;
        self.measure(read)
    }

    #[cold]
    fn measure(
        &mut self,
        read: impl Fn(&Path) -> Option<String>,
    ) -> Option<(Option<usize>, MemoryUsage)> {
        let status = read(Path::new("/proc/self/status"))?;
        let resident =
            field(&status, "RssAnon:").or_else(|| field(&status, "VmRSS:"))?.saturating_mul(1024);
        let new_limit = if self.until_search == 0 { self.search_cgroups(&read) } else { None };
        self.until_search -= 1;
        let cgroup = self.cgroup.as_deref().and_then(|file| cgroup_usage(file, &read));
        let in_cgroup = cgroup.map_or(u64::MAX, |(used, limit)| limit.saturating_sub(used));
        let max_resident = self.own_limit.map_or(self.fixed_limit, |own| own.min(self.fixed_limit));
        let size = |bytes: u64| usize::try_from(bytes).unwrap_or(usize::MAX);
        let mut usage = MemoryUsage::default();
        usage.resident_bytes = size(resident);
        usage.cgroup_bytes = cgroup.map(|(used, _)| size(used));
        // The program around a node may map more than the reserve of a `ulimit`.
        let unmapped = self.ulimits.iter().filter_map(|ulimit| ulimit.unmapped(&status));
        let unused = max_resident.saturating_sub(resident).min(in_cgroup);
        usage.available_bytes = size(unmapped.fold(unused, u64::min));
        Some((new_limit.map(size), usage))
    }

    /// Finds the tightest cgroup, and returns the limit of the process if that has changed.
    fn search_cgroups(&mut self, read: impl Fn(&Path) -> Option<String>) -> Option<u64> {
        self.until_search = MEASUREMENTS_PER_SEARCH;
        let tightest = tightest_cgroup(read).filter(|(limit, _)| *limit < self.machine_bytes);
        let found =
            tightest.as_ref().map_or(self.fixed_limit, |(limit, _)| self.fixed_limit.min(*limit));
        self.cgroup = tightest.map(|(_, file)| file);
        // A file that cannot be read for a moment looks like no limit. So a higher limit has to be
        // found twice.
        let limit = self.found_limit.replace(found).map_or(found, |previous| previous.min(found));
        (self.reported_limit.replace(limit) != Some(limit)).then_some(limit)
    }
}

/// Returns what a cgroup uses and the kernel cannot reclaim, and the limit of the cgroup.
fn cgroup_usage(limit: &Path, read: impl Fn(&Path) -> Option<String>) -> Option<(u64, u64)> {
    let (used, caches) = match limit.ends_with("memory.limit_in_bytes") {
        true => ("memory.usage_in_bytes", &["total_active_file ", "total_inactive_file "][..]),
        false => ("memory.current", &["active_file ", "inactive_file ", "slab_reclaimable "][..]),
    };
    let number = |file: &Path| read(file)?.trim().parse::<u64>().ok();
    let (used, stat) =
        (number(&limit.with_file_name(used))?, read(&limit.with_file_name("memory.stat"))?);
    Some((
        caches.iter().filter_map(|name| field(&stat, name)).fold(used, u64::saturating_sub),
        limit_in(limit, &read)?,
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_nearest_limit_counts_and_the_file_cache_does_not() {
        let files = [
            ("/proc/self/status", "VmRSS:\t 9 kB\nRssAnon:\t 2 kB\n"),
            ("/1/memory.limit_in_bytes", "9000\n"),
            ("/1/memory.usage_in_bytes", "8000\n"),
            ("/1/memory.stat", "active_file 1\ntotal_inactive_file 3000\ntotal_active_file 1000\n"),
            ("/2/memory.max", "9000\n"),
            ("/2/memory.current", "8000\n"),
            ("/2/memory.stat", "inactive_file 3000\nactive_file 900\nslab_reclaimable 100\n"),
        ];
        let measure = |limit, cgroup: Option<&str>| {
            let cgroup = cgroup.map(PathBuf::from);
            let mut gauge =
                MemoryGauge { cgroup, until_search: 1, ..MemoryGauge::of_machine(limit) };
            let usage = gauge.measure(|path| {
                files.iter().find(|(name, _)| path == *name).map(|(_, text)| (*text).to_owned())
            });
            usage
                .map(|(_, usage)| (usage.resident_bytes, usage.cgroup_bytes, usage.available_bytes))
        };
        for cgroup in ["/1/memory.limit_in_bytes", "/2/memory.max"] {
            assert_eq!(measure(1 << 20, Some(cgroup)), Some((2048, Some(4000), 5000)));
            assert_eq!(measure(3048, Some(cgroup)), Some((2048, Some(4000), 1000)));
        }
        assert_eq!(measure(1000, None), Some((2048, None, 0)));
    }

    #[test]
    fn a_lower_limit_counts_at_once_and_a_higher_one_when_it_is_found_twice() {
        let mut gauge = MemoryGauge::of_machine(9000);
        let mut reported = |limit: Option<&str>| -> Vec<usize> {
            let read = |path: &Path| match path.to_str()? {
                "/proc/self/status" => Some("RssAnon: 1 kB".into()),
                "/proc/self/cgroup" => Some("0::/".into()),
                _ => limit.filter(|_| path.ends_with("memory.max")).map(String::from),
            };
            (0..MEASUREMENTS_PER_SEARCH).filter_map(|_| gauge.measure(read)?.0).collect()
        };
        let steps: [(Option<&str>, &[usize]); 9] = [
            (Some("max"), &[9000]),
            (Some("5000"), &[5000]),
            (Some("4000"), &[4000]),
            (None, &[]),
            (Some("4000"), &[]),
            (Some("6000"), &[]),
            (Some("6000"), &[6000]),
            (Some("max"), &[]),
            (Some("max"), &[9000]),
        ];
        for (limit, expected) in steps {
            assert_eq!(reported(limit), expected, "{limit:?}");
        }
    }
}
