//! The limits of `ulimit -d` and `ulimit -v`.
//!
//! Unlike a cgroup, they count what is *mapped*, also if it is never touched, and an allocation
//! beyond them aborts the process. So only a part of such a limit is memory for the node.

use std::path::Path;
use std::{env, io};

use diskeyval_proto::Limits;

use super::{field, read};
use crate::error::StartError;

const MIB: u64 = 1 << 20;

/// The threads for which there is room. A node has about 15, and one for each caller of its control
/// socket and its monitor.
const THREADS: u64 = 64;
const STACKS: u64 = THREADS * 2 * MIB;

/// The code of the program, and what its allocator has reserved ahead.
const CODE_AND_SLACK: u64 = 128 * MIB;

/// glibc reserves so many addresses for each thread, even beside another allocator.
const ARENA: u64 = 64 * MIB;
const ARENAS_PER_CORE: u64 = 8;

/// With less memory, the program and its buffers leave nothing to spare.
const MIN_USABLE: u64 = 64 * MIB;

/// A limit that is set. All sizes are in bytes.
#[derive(Clone, Copy, Debug)]
pub(super) struct Ulimit {
    kind: Kind,
    bytes: u64,
    /// The part that may be mapped without being used.
    reserve: u64,
}

#[derive(Clone, Copy, Debug)]
enum Kind {
    Data,
    AddressSpace,
}

/// Lowers a configured `memoryBytes` to what `ulimit` leaves.
///
/// # Errors
/// It leaves too little for a node, or for the configured quota.
pub(crate) fn fit_to_ulimit(limits: &mut Limits) -> Result<(), StartError> {
    Ulimit::all().iter().try_for_each(|ulimit| ulimit.fit(limits))
}

impl Ulimit {
    /// Returns the limits of this process.
    pub(super) fn all() -> Vec<Ulimit> {
        let of = |kind: Kind| Some(Ulimit { kind, bytes: kind.limit()?, reserve: kind.reserve() });
        [Kind::Data, Kind::AddressSpace].into_iter().filter_map(of).collect()
    }

    /// Returns the memory that the limit leaves for a node.
    pub(super) fn usable(&self) -> u64 {
        self.bytes.saturating_sub(self.reserve)
    }

    /// Returns how much more a process with this `/proc/self/status` may map.
    pub(super) fn unmapped(&self, status: &str) -> Option<u64> {
        let name = match self.kind {
            Kind::Data => "VmData:",
            Kind::AddressSpace => "VmSize:",
        };
        Some(self.bytes.saturating_sub(field(status, name)?.saturating_mul(1024)))
    }

    fn fit(&self, limits: &mut Limits) -> Result<(), StartError> {
        let needed = limits.state_bytes.map_or(MIN_USABLE, |quota| MIN_USABLE.max(quota as u64));
        if self.usable() < needed {
            let name = match self.kind {
                Kind::Data => "`ulimit -d` (`LimitDATA` of systemd)",
                Kind::AddressSpace => "`ulimit -v` (`LimitAS` of systemd)",
            };
            let why = format!(
                "{name} is {} MiB, and this node needs {} MiB, since memory counts there even if \
                 it is only reserved: raise that limit, or replace it by that of a cgroup or by \
                 `memoryBytes` (--memory-bytes)",
                self.bytes / MIB,
                self.reserve.saturating_add(needed).div_ceil(MIB)
            );
            return Err(StartError::io("start", io::Error::new(io::ErrorKind::OutOfMemory, why)));
        }
        let usable = usize::try_from(self.usable()).unwrap_or(usize::MAX);
        limits.memory_bytes = limits.memory_bytes.map(|given| given.min(usable));
        Ok(())
    }
}

impl Kind {
    fn limit(self) -> Option<u64> {
        cfg_select! {
            all(unix, not(target_os = "openbsd")) => {
                use rustix::process::{Resource, getrlimit};
                let resource = match self {
                    Kind::Data => Resource::Data,
                    Kind::AddressSpace => Resource::As,
                };
                getrlimit(resource).current
            }
            _ => None,
        }
    }

    fn reserve(self) -> u64 {
        match self {
            Kind::Data => STACKS,
            Kind::AddressSpace if cfg!(target_env = "gnu") => {
                let given = env::var("MALLOC_ARENA_MAX").ok();
                let stat = read(Path::new("/proc/stat"));
                STACKS + CODE_AND_SLACK + further_arenas(given.as_deref(), stat.as_deref()) * ARENA
            }
            Kind::AddressSpace => STACKS + CODE_AND_SLACK,
        }
    }
}

/// Returns how many arenas glibc makes for the threads, by `MALLOC_ARENA_MAX` or else by the cores
/// in `/proc/stat`. It counts those of the machine, and not the share of a cgroup.
fn further_arenas(given: Option<&str>, stat: Option<&str>) -> u64 {
    let is_core = |line: &&str| line.starts_with("cpu") && !line.starts_with("cpu ");
    match given.and_then(|given| given.parse::<u64>().ok()) {
        // The main arena reserves nothing.
        Some(arenas @ 1..) => THREADS.min(arenas - 1),
        _ => stat.map_or(THREADS, |stat| {
            THREADS.min(stat.lines().filter(is_core).count() as u64 * ARENAS_PER_CORE)
        }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DATA: Ulimit = Ulimit { kind: Kind::Data, bytes: 256 * MIB, reserve: STACKS };

    #[test]
    fn no_option_gives_a_node_more_than_the_limit_leaves() {
        let fitted = |memory: Option<usize>, quota: Option<usize>| {
            let mut limits = Limits::default();
            limits.memory_bytes = memory.map(|mebibytes| mebibytes << 20);
            limits.state_bytes = quota.map(|mebibytes| mebibytes << 20);
            DATA.fit(&mut limits).ok().map(|()| limits.memory_bytes.map(|bytes| bytes >> 20))
        };
        assert_eq!(fitted(None, None), Some(None));
        assert_eq!(fitted(Some(100), None), Some(Some(100)));
        assert_eq!(fitted(Some(1000), Some(128)), Some(Some(128)));
        assert_eq!(fitted(None, Some(129)), None);
    }

    #[test]
    fn each_limit_is_compared_with_what_it_counts() {
        let status = "VmSize:\t 204800 kB\nVmRSS:\t 1024 kB\nVmData:\t 102400 kB\n";
        assert_eq!(DATA.unmapped(status), Some(156 * MIB));
        assert_eq!(Ulimit { kind: Kind::AddressSpace, ..DATA }.unmapped(status), Some(56 * MIB));
    }

    #[test]
    fn the_arenas_grow_with_the_cores_unless_a_variable_bounds_them() {
        for (given, cores, arenas) in
            [(None, 2, 16), (None, 96, 64), (Some("1"), 96, 0), (Some("0"), 2, 16)]
        {
            let stat = format!("cpu  1\n{}intr 1\n", "cpu0 1\n".repeat(cores));
            assert_eq!(further_arenas(given, Some(&stat)), arenas);
        }
    }
}
