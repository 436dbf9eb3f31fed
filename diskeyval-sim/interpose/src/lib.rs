#![doc = include_str!("../README.md")]

#[cfg(all(target_os = "linux", target_env = "gnu", target_pointer_width = "64"))]
mod glibc;

use std::cell::RefCell;
use std::panic::resume_unwind;
use std::thread;
use std::time::Duration;

/// No less than the main thread of a program has.
const STACK_BYTES: usize = 8 << 20;

/// Requests for random bytes up to this length are counted separately.
const LENGTHS: usize = 128;

/// The clocks stand still while a task runs. After so many reads, the task waits for them, so each
/// further read takes [`READ_TIME`].
const FREE_READS: u32 = 100_000;
const READ_TIME: Duration = Duration::from_micros(1);

thread_local! {
    // It has no destructor and no lazy start, since allocators read clocks, too.
    static SOURCES: RefCell<Option<Sources>> = const { RefCell::new(None) };
}

/// What the clocks of a simulated process show.
#[derive(Clone, Copy, Default)]
pub struct Clocks {
    /// The time of `Instant`.
    pub monotonic: Duration,
    /// The time of `SystemTime`, from 1970.
    pub date: Duration,
}

/// The time and the randomness of a simulated thread.
pub struct Sources {
    seed: u64,
    /// The number of requests, by their length. Some libraries draw a key once for the whole
    /// process, and so only in the first run. That must not shift the numbers of the others.
    requests: [u64; LENGTHS + 1],
    clocks: Clocks,
    /// Since the clocks were set.
    reads: u32,
    /// How long the thread has waited for its clocks.
    waited: Duration,
}

#[cfg_attr(
    not(all(target_os = "linux", target_env = "gnu", target_pointer_width = "64")),
    allow(dead_code, reason = "libraries keep the real sources there")
)]
impl Sources {
    fn new(seed: u64, clocks: Clocks) -> Sources {
        Sources { seed, requests: [0; LENGTHS + 1], clocks, reads: 0, waited: Duration::ZERO }
    }

    fn read_clocks(&mut self) -> Clocks {
        self.reads = self.reads.saturating_add(1);
        if self.reads > FREE_READS {
            self.waited += READ_TIME;
        }
        let Clocks { monotonic, date } = self.clocks;
        Clocks { monotonic: monotonic + self.waited, date: date + self.waited }
    }

    /// Returns the result of the next request for so many random bytes.
    fn draw(&mut self, length: usize) -> impl Iterator<Item = u8> + use<> {
        let class = length.min(LENGTHS);
        self.requests[class] += 1;
        let request = mix(mix(self.seed, class as u64), self.requests[class]);
        (0..).flat_map(move |word| mix(request, word).to_le_bytes()).take(length)
    }
}

/// Returns the `nth` number of SplitMix64 with this seed.
fn mix(seed: u64, nth: u64) -> u64 {
    let state = seed.wrapping_add(nth.wrapping_add(1).wrapping_mul(0x9e37_79b9_7f4a_7c15));
    let state = (state ^ state >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let state = (state ^ state >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
    state ^ state >> 31
}

/// Returns `None` on a thread that is not simulated, and in a signal handler that has interrupted
/// another such call.
fn with_sources<T>(call: impl FnOnce(&mut Sources) -> T) -> Option<T> {
    SOURCES.with(|sources| sources.try_borrow_mut().ok()?.as_mut().map(call))
}

/// Calls a function on a new thread with this seed, and waits for it. The thread is new because
/// `rand` and `HashMap` keep state for each thread.
///
/// The function need not be `Send`, since only one of the two threads runs at a time. It must not
/// capture or return what belongs to one thread, such as the guard of a mutex that it would drop.
///
/// # Panics
/// If the function panics, or no thread can be started.
pub fn on_fresh_thread<T>(seed: u64, call: impl FnOnce() -> T) -> T {
    struct Lent<T>(T);

    // SAFETY: The caller waits from before the new thread starts until it has ended, with all its
    // thread-local destructors. The start and the join order all accesses, so `Rc` and `Cell` see
    // no race. Values that are bound to a thread are excluded above.
    unsafe impl<T> Send for Lent<T> {}

    impl<T> Lent<T> {
        /// A closure that calls a method captures the whole value, and not just its field.
        fn take(self) -> T {
            self.0
        }
    }

    #[cfg(all(target_os = "linux", target_env = "gnu", target_pointer_width = "64"))]
    glibc::keep_linked();
    let (call, caller) = (Lent(call), thread::current());
    // Panics and snapshot tests name the test by its thread.
    let name = caller.name().unwrap_or("simulation");
    let builder = thread::Builder::new().name(name.into()).stack_size(STACK_BYTES);
    thread::scope(|scope| {
        let run = move || {
            adopt(Some(Sources::new(seed, Clocks::default())));
            let result = call.take()();
            adopt(None);
            Lent(result)
        };
        let thread = builder.spawn_scoped(scope, run).expect("the system can start a thread");
        thread.join().unwrap_or_else(|panic| resume_unwind(panic)).take()
    })
}

/// Sets the clocks of this thread, if it is simulated. Returns the former ones.
pub fn set_clocks(clocks: Clocks) -> Clocks {
    let set = |sources: &mut Sources| {
        sources.reads = 0;
        std::mem::replace(&mut sources.clocks, clocks)
    };
    with_sources(set).unwrap_or(clocks)
}

/// Returns the sources for a thread that works in the place of this one.
pub fn fork() -> Option<Sources> {
    with_sources(|sources| {
        // No library gets numbers for a request of no bytes.
        sources.requests[0] += 1;
        Sources::new(mix(!sources.seed, sources.requests[0]), sources.read_clocks())
    })
}

/// Replaces the sources of this thread, and returns the former ones. `None` are the real ones.
pub fn adopt(sources: Option<Sources>) -> Option<Sources> {
    SOURCES.replace(sources)
}
