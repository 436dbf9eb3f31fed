//! The allocator of the command.

#[cfg(target_os = "linux")]
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use std::{io, thread};

use mimalloc::MiMalloc;
use mimalloc::sys::{mi_option_allow_thp, mi_option_arena_eager_commit, mi_option_arena_reserve};
#[cfg(target_os = "linux")]
use nix::sys::prctl::{get_thp_disable, set_thp_disable};

/// That of glibc keeps the memory of deleted keys for ever, and is slower under load.
#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

const INTERVAL: Duration = Duration::from_secs(1);

/// How much the allocator maps at a time under `ulimit`. That is its minimum, and its default is
/// 1 GiB.
const SMALL_ARENA_KIB: std::ffi::c_long = 32 << 10;

/// The caller of this process had transparent huge pages, and [`configure`] has turned them off.
#[cfg(target_os = "linux")]
static OWES_HUGE_PAGES: AtomicBool = AtomicBool::new(false);

/// Sets up the memory of this process. Call it before the first allocation, which maps an arena.
pub(crate) fn configure() {
    // Huge pages take memory and save no time. The option stops the allocator from asking for them,
    // but a kernel can be set to give them unasked.
    mimalloc::option_set(mi_option_allow_thp, 0);
    #[cfg(target_os = "linux")]
    if get_thp_disable() == Ok(false) {
        OWES_HUGE_PAGES.store(set_thp_disable(true).is_ok(), Ordering::Relaxed);
    }
    // `ulimit` also counts pages that are mapped and never touched.
    if has_ulimit() {
        mimalloc::option_set(mi_option_arena_eager_commit, 0);
        mimalloc::option_set(mi_option_arena_reserve, SMALL_ARENA_KIB);
    }
}

fn has_ulimit() -> bool {
    cfg_select! {
        target_os = "linux" => {
            use rustix::process::{Resource, getrlimit};
            [Resource::Data, Resource::As].into_iter().any(|of| getrlimit(of).current.is_some())
        }
        _ => false,
    }
}

/// Restores the caller's setting of huge pages, which Linux passes on through `fork` and `exec`.
#[cfg(unix)]
pub(crate) fn restore_huge_pages() -> io::Result<()> {
    #[cfg(target_os = "linux")]
    if OWES_HUGE_PAGES.load(Ordering::Relaxed) {
        set_thp_disable(false)?;
    }
    Ok(())
}

/// Starts a thread that returns pages to the system once they have been free for some seconds.
///
/// By itself, mimalloc does that only after thousands of further allocations. An idle node would
/// keep the memory of deleted keys, and a node that refuses writes for lack of memory is nearly
/// idle.
pub(crate) fn return_free_pages() -> io::Result<()> {
    let collect = || {
        loop {
            thread::sleep(INTERVAL);
            mimalloc::collect(false);
        }
    };
    thread::Builder::new().name("allocator".into()).spawn(collect).map(drop)
}
