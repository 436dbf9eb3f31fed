//! The thread that runs the nodes and clients of a process, unless the program spawns their drivers
//! itself.
//!
//! A thread in `smol::block_on` waits for sockets itself, which saves a hop between threads for
//! each message. But as long as there is such a thread, that of smol's reactor wakes up to eleven
//! times after each event. So this thread waits in that way only under load.

use std::future::{pending, poll_fn};
use std::sync::{LazyLock, OnceLock};
use std::task::Poll;
use std::time::{Duration, Instant};
use std::{env, io, thread};

use diskeyval_host::{ForkGuard, StartError};
use smol::Executor;

use crate::driver::Driver;

/// So many wake-ups within the window are load.
const BUSY: u32 = 64;
const WINDOW: Duration = Duration::from_millis(100);

static EXECUTOR: Executor<'static> = Executor::new();

/// The process that has started the first node or client.
static FIRST: OnceLock<ForkGuard> = OnceLock::new();

/// Returns `true` in a forked child of a process that has used this adapter. It lacks the threads
/// of smol, which cannot be started again, and shares the reactor's descriptors with its parent.
pub(crate) fn is_forked() -> bool {
    FIRST.get_or_init(ForkGuard::default).has_forked()
}

/// Checks that this process can run a node or client.
pub(crate) fn check_process() -> Result<(), StartError> {
    let why = "this process was forked after its parent had used diskeyval-smol, whose threads it \
               lacks: fork before the first start, or use diskeyval-mio";
    if is_forked() { Err(StartError::io("drive the node", io::Error::other(why))) } else { Ok(()) }
}

/// Completes at a time, without the reactor. If the process can start no thread, it completes at
/// once.
pub(crate) async fn sleep_in_child(until: Instant) {
    let (sleeping, awake) = smol::channel::bounded::<()>(1);
    _ = thread::Builder::new().spawn(move || {
        thread::sleep(until.saturating_duration_since(Instant::now()));
        drop(sleeping);
    });
    _ = awake.recv().await;
}

/// Runs a driver to its end. With `SMOL_THREADS`, the program has chosen smol's global executor.
pub(crate) fn spawn(driver: Driver) -> Result<(), StartError> {
    check_threads()?;
    static HAS_THREAD: LazyLock<bool> = LazyLock::new(|| {
        env::var_os("SMOL_THREADS").is_none()
            && thread::Builder::new().name("dkv-smol".into()).spawn(run).is_ok()
    });
    if *HAS_THREAD { EXECUTOR.spawn(driver) } else { smol::spawn(driver) }.detach();
    Ok(())
}

/// Checks that the executor of smol has a thread: without one, a node would never run.
fn check_threads() -> Result<(), StartError> {
    let threads = env::var("SMOL_THREADS").ok().and_then(|threads| threads.parse::<i32>().ok());
    if threads.is_none_or(|threads| threads > 0) {
        return Ok(());
    }
    let why = "the variable SMOL_THREADS gives smol's executor no thread: unset it, set it to 1 \
               or more, or have another executor poll the driver (`Node::with_driver`)";
    Err(StartError::io("drive the node", io::Error::other(why)))
}

fn run() {
    let mut tasks = std::pin::pin!(EXECUTOR.run(pending::<()>()));
    let mut load = Load { since: Instant::now(), wakeups: 0, is_busy: false };
    loop {
        let was_busy = load.is_busy;
        let until_change = poll_fn(|context| match load.note_wakeup(Instant::now()) == was_busy {
            true => tasks.as_mut().poll(context),
            false => Poll::Ready(()),
        });
        if was_busy {
            smol::block_on(until_change)
        } else {
            futures_lite::future::block_on(until_change)
        }
    }
}

struct Load {
    since: Instant,
    wakeups: u32,
    is_busy: bool,
}

impl Load {
    /// Returns `true` under load.
    fn note_wakeup(&mut self, now: Instant) -> bool {
        self.wakeups += 1;
        let is_within = now - self.since < WINDOW;
        if self.wakeups == BUSY || !is_within {
            *self = Load { since: now, wakeups: 0, is_busy: is_within };
        }
        self.is_busy
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn heartbeats_are_no_load_and_a_stream_of_writes_is() {
        let mut now = Instant::now();
        let mut load = Load { since: now, wakeups: 0, is_busy: false };
        let mut busy_of_1000 = |micros| {
            let wakeups = (0..1000).filter(|_| {
                now += Duration::from_micros(micros);
                load.note_wakeup(now)
            });
            wakeups.count()
        };
        assert!(busy_of_1000(5000) == 0 && busy_of_1000(500) > 900 && busy_of_1000(5000) < 50);
    }
}
