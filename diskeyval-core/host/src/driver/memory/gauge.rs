//! Measures the memory of the process and of its cgroup. Only Linux has these files.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use diskeyval_proto::{Instant, MemoryUsage};

use super::{field, limit_in, machine_memory, read, resource_limit, tightest_cgroup};

/// The time between two measurements. They cause no turn of their own.
const INTERVAL: Duration = Duration::from_millis(250);

static IS_DEDICATED: AtomicBool = AtomicBool::new(false);

/// Declares that this process runs one node and nothing else. Then `memoryBytes` is a limit of the process, and not only a share.
pub fn dedicate_process() {
    IS_DEDICATED.store(true, Ordering::Relaxed);
}

#[derive(Debug)]
pub(crate) struct MemoryGauge {
    next_at: Instant,
    /// The most that may be resident.
    limit: u64,
    /// The file with the limit of the cgroup. A platform may change that limit while the process runs.
    cgroup: Option<PathBuf>,
}

impl MemoryGauge {
    /// Returns a gauge for a node with this `memoryBytes`, if the system tells its memory.
    pub(crate) fn new(memory_bytes: usize) -> Option<MemoryGauge> {
        let machine = machine_memory(read)?;
        let own = IS_DEDICATED.load(Ordering::Relaxed).then_some(memory_bytes as u64);
        Some(MemoryGauge {
            next_at: Instant::ZERO,
            limit: own.into_iter().chain(resource_limit()).fold(machine, u64::min),
            cgroup: tightest_cgroup(read).filter(|(limit, _)| *limit < machine).map(|(_, file)| file),
        })
    }

    /// Returns a measurement if one is due.
    #[inline]
    pub(crate) fn poll(&mut self, now: Instant) -> Option<MemoryUsage> {
        if now < self.next_at {
            return None;
        }
        self.next_at = now + INTERVAL;
        self.measure(read)
    }

    #[cold]
    fn measure(&self, read: impl Fn(&Path) -> Option<String>) -> Option<MemoryUsage> {
        let status = read(Path::new("/proc/self/status"))?;
        let resident = field(&status, "RssAnon:").or_else(|| field(&status, "VmRSS:"))?.saturating_mul(1024);
        let cgroup = self.cgroup.as_deref().and_then(|file| cgroup_usage(file, &read));
        let in_cgroup = cgroup.map_or(u64::MAX, |(used, limit)| limit.saturating_sub(used));
        let size = |bytes: u64| usize::try_from(bytes).unwrap_or(usize::MAX);
        let mut usage = MemoryUsage::default();
        usage.resident_bytes = size(resident);
        usage.cgroup_bytes = cgroup.map(|(used, _)| size(used));
        usage.available_bytes = size(self.limit.saturating_sub(resident).min(in_cgroup));
        Some(usage)
    }
}

/// Returns what a cgroup uses and the kernel cannot reclaim, and the limit of the cgroup.
fn cgroup_usage(limit: &Path, read: impl Fn(&Path) -> Option<String>) -> Option<(u64, u64)> {
    let (used, caches) = match limit.ends_with("memory.limit_in_bytes") {
        true => ("memory.usage_in_bytes", &["total_active_file ", "total_inactive_file "][..]),
        false => ("memory.current", &["active_file ", "inactive_file ", "slab_reclaimable "][..]),
    };
    let number = |file: &Path| read(file)?.trim().parse::<u64>().ok();
    let (used, stat) = (number(&limit.with_file_name(used))?, read(&limit.with_file_name("memory.stat"))?);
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
            let gauge = MemoryGauge { next_at: Instant::ZERO, limit, cgroup: cgroup.map(PathBuf::from) };
            let usage = gauge.measure(|path| {
                files.iter().find(|(name, _)| path == *name).map(|(_, text)| (*text).to_owned())
            });
            usage.map(|usage| (usage.resident_bytes, usage.cgroup_bytes, usage.available_bytes))
        };
        for cgroup in ["/1/memory.limit_in_bytes", "/2/memory.max"] {
            assert_eq!(measure(1 << 20, Some(cgroup)), Some((2048, Some(4000), 5000)));
            assert_eq!(measure(3048, Some(cgroup)), Some((2048, Some(4000), 1000)));
        }
        assert_eq!(measure(1000, None), Some((2048, None, 0)));
    }
}
