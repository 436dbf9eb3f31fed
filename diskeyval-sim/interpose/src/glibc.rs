//! Replaces functions of glibc. The linker prefers these definitions, also for `dlsym`. On a thread
//! that is not simulated, each calls the original.

use std::ffi::{CStr, c_int, c_long, c_uint, c_void};
use std::hint::black_box;
use std::sync::atomic::{AtomicPtr, Ordering};
use std::time::Duration;
use std::{io, mem, ptr};

use libc::{clockid_t, timespec};

use crate::with_sources;

/// Keeps the linker from dropping a function that is only looked up by its name.
pub(crate) fn keep_linked() {
    black_box([clock_gettime as *const (), getrandom as *const (), syscall as *const ()]);
}

/// Returns the function that one of ours replaces. This takes no lock, since locks use `syscall`.
fn original(name: &CStr, cache: &AtomicPtr<c_void>) -> *mut c_void {
    let mut function = cache.load(Ordering::Relaxed);
    if function.is_null() {
        // SAFETY: The name ends with a zero.
        function = unsafe { libc::dlsym(libc::RTLD_NEXT, name.as_ptr()) };
        assert!(!function.is_null(), "the feature `libraries` needs a dynamically linked glibc");
        cache.store(function, Ordering::Relaxed);
    }
    function
}

fn to_timespec(time: Duration) -> timespec {
    let tv_sec = time.as_secs().try_into().unwrap_or(i64::MAX);
    timespec { tv_sec, tv_nsec: time.subsec_nanos().into() }
}

fn to_duration(time: timespec) -> Duration {
    Duration::from_secs(time.tv_sec.try_into().unwrap_or(0))
        .saturating_add(Duration::from_nanos(time.tv_nsec.try_into().unwrap_or(0)))
}

/// Returns `None` for a thread that is not simulated, and for the clocks of processor time.
fn simulated_time(clock: clockid_t) -> Option<Duration> {
    let clocks = with_sources(|sources| sources.read_clocks())?;
    match clock {
        libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE => Some(clocks.date),
        libc::CLOCK_MONOTONIC
        | libc::CLOCK_MONOTONIC_COARSE
        | libc::CLOCK_MONOTONIC_RAW
        | libc::CLOCK_BOOTTIME => Some(clocks.monotonic),
        _ => None,
    }
}

/// # Safety
/// `time` can be written.
unsafe fn real_time(clock: clockid_t, time: *mut timespec) -> c_int {
    type Function = unsafe extern "C" fn(clockid_t, *mut timespec) -> c_int;
    static CACHE: AtomicPtr<c_void> = AtomicPtr::new(ptr::null_mut());
    let function = original(c"clock_gettime", &CACHE);
    // SAFETY: That is the type of the function, and the caller vouches for the pointer.
    unsafe { mem::transmute::<*mut c_void, Function>(function)(clock, time) }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn clock_gettime(clock: clockid_t, time: *mut timespec) -> c_int {
    let Some(simulated) = simulated_time(clock) else {
        // SAFETY: Both functions have the same contract.
        return unsafe { real_time(clock, time) };
    };
    // SAFETY: By that contract, it can be written.
    unsafe { time.write(to_timespec(simulated)) };
    0
}

/// Fills a buffer from the seed. Returns `false` on a thread that is not simulated.
///
/// # Safety
/// So many bytes can be written.
unsafe fn fill(buffer: *mut u8, length: usize) -> bool {
    // A request for no bytes asks whether the call exists, once in each process.
    let Some(bytes) = (length > 0).then(|| with_sources(|it| it.draw(length))).flatten() else {
        return false;
    };
    for (offset, byte) in bytes.enumerate() {
        // SAFETY: There are `length` bytes.
        unsafe { buffer.add(offset).write(byte) };
    }
    true
}

#[unsafe(no_mangle)]
unsafe extern "C" fn getrandom(buffer: *mut c_void, length: usize, flags: c_uint) -> isize {
    let buffer = buffer.expose_provenance() as c_long;
    // SAFETY: The system call has the same contract.
    unsafe {
        syscall(libc::SYS_getrandom, buffer, length as c_long, flags.into(), 0, 0, 0) as isize
    }
}

/// # Safety
/// The arguments suit the system call.
unsafe fn real_syscall(number: c_long, [a, b, c, d, e, f]: [c_long; 6]) -> c_long {
    type Function = unsafe extern "C" fn(c_long, ...) -> c_long;
    static CACHE: AtomicPtr<c_void> = AtomicPtr::new(ptr::null_mut());
    let function = original(c"syscall", &CACHE);
    // SAFETY: That is the type of the function, and the caller vouches for the arguments.
    unsafe { mem::transmute::<*mut c_void, Function>(function)(number, a, b, c, d, e, f) }
}

/// `getrandom` 0.2, and so `rand` 0.8 and `ring`, make the system call themselves.
///
/// The original is variadic, and passes on six words whatever it was given. On Linux, such integers
/// are passed like fixed ones.
#[unsafe(no_mangle)]
unsafe extern "C" fn syscall(
    number: c_long,
    a: c_long,
    b: c_long,
    c: c_long,
    d: c_long,
    e: c_long,
    f: c_long,
) -> c_long {
    // SAFETY: The caller vouches for the arguments, and each function gets those of its call.
    unsafe {
        match number {
            libc::SYS_getrandom
                if fill(ptr::with_exposed_provenance_mut(a as usize), b as usize) =>
            {
                b
            }
            libc::SYS_futex => futex([a, b, c, d, e, f]),
            _ => real_syscall(number, [a, b, c, d, e, f]),
        }
    }
}

/// Lets a wait with a time limit, such as `recv_timeout`, end on a simulated thread. The kernel
/// needs its deadline by the real clock, and the caller then has to find that the time has passed.
///
/// # Safety
/// The arguments suit the system call `futex`.
unsafe fn futex(mut arguments: [c_long; 6]) -> c_long {
    const TIMEOUT: usize = 3;
    let operation = arguments[1] as c_int;
    let command = operation & libc::FUTEX_CMD_MASK;
    let is_timed =
        matches!(command, libc::FUTEX_WAIT | libc::FUTEX_WAIT_BITSET) && arguments[TIMEOUT] != 0;
    let clock = match operation & libc::FUTEX_CLOCK_REALTIME {
        0 => libc::CLOCK_MONOTONIC,
        _ => libc::CLOCK_REALTIME,
    };
    let Some(now) = is_timed.then(|| simulated_time(clock)).flatten() else {
        // SAFETY: They are unchanged.
        return unsafe { real_syscall(libc::SYS_futex, arguments) };
    };

    let timeout = ptr::with_exposed_provenance::<timespec>(arguments[TIMEOUT] as usize);
    // SAFETY: Both commands take a `timespec` there.
    let mut span = to_duration(unsafe { timeout.read() });
    let mut deadline = to_timespec(Duration::ZERO);
    if command == libc::FUTEX_WAIT_BITSET {
        span = span.saturating_sub(now);
        // SAFETY: It is a local variable.
        unsafe { real_time(clock, &raw mut deadline) };
        deadline = to_timespec(to_duration(deadline).saturating_add(span));
        arguments[TIMEOUT] = (&raw const deadline).expose_provenance() as c_long;
    }
    // SAFETY: Only the deadline is new, and it outlives the call.
    let result = unsafe { real_syscall(libc::SYS_futex, arguments) };
    if result < 0 && io::Error::last_os_error().raw_os_error() == Some(libc::ETIMEDOUT) {
        with_sources(|sources| sources.waited += span);
    }
    result
}
