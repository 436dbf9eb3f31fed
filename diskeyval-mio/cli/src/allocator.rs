//! The allocator of the command.

#[cfg(target_os = "linux")]
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use std::{io, thread};

use mimalloc::MiMalloc;
use mimalloc::sys::mi_option_allow_thp;
#[cfg(target_os = "linux")]
use nix::sys::prctl::{get_thp_disable, set_thp_disable};

/// That of glibc keeps the memory of deleted keys for ever, and is slower under load.
#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

const INTERVAL: Duration = Duration::from_secs(1);

/// The caller had transparent huge pages, and this process has turned them off.
#[cfg(target_os = "linux")]
static OWES_HUGE_PAGES: AtomicBool = AtomicBool::new(false);

/// Turns transparent huge pages off for this process. They take memory and save no time.
pub(crate) fn avoid_huge_pages() {
    // With this, the allocator neither asks for them, nor returns memory in their units.
    mimalloc::option_set(mi_option_allow_thp, 0);
    #[cfg(target_os = "linux")]
    if get_thp_disable() == Ok(false) {
        OWES_HUGE_PAGES.store(set_thp_disable(true).is_ok(), Ordering::Relaxed);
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

/// Under a `ulimit` of memory, starts this program anew with allocators that map little ahead. Such
/// a limit also counts pages that are never touched.
///
/// No call could do that: mimalloc has mapped up to 1 GiB before `main`. A user's own values of
/// these variables stay.
#[cfg(target_os = "linux")]
pub(crate) fn restart_under_ulimit() -> io::Result<()> {
    use std::env;
    use std::os::unix::process::CommandExt;
    use std::process::Command;

    use rustix::process::{Resource, getrlimit};

    let mut variables = vec![
        ("MIMALLOC_ARENA_RESERVE", "32MiB"),
        ("MIMALLOC_ARENA_EAGER_COMMIT", "0"),
        // glibc would reserve 64 MiB of addresses for each thread.
        ("MALLOC_ARENA_MAX", "1"),
    ];
    variables.retain(|(name, _)| env::var_os(name).is_none());
    let is_set = |resource| getrlimit(resource).current.is_some();
    if variables.is_empty() || !(is_set(Resource::Data) || is_set(Resource::As)) {
        return Ok(());
    }
    let mut args = env::args_os();
    let name = args.next().unwrap_or_default();
    Err(Command::new(env::current_exe()?).arg0(name).args(args).envs(variables).exec())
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
