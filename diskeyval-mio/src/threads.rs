//! The threads of a node, and which of them runs the driver.
//!
//! The io thread owns the driver, and the events thread runs the callbacks. Each answer for a
//! callback would wake the events thread, and the next request the io thread. So while callbacks
//! are short and frequent, the events thread borrows the driver, and takes turns between callbacks.
//! It puts the driver down before each callback: if one is slow or blocks, the io thread takes the
//! driver back. On Linux, the thread of the Redis port borrows the driver, too
//! (`threads/redis.rs`).

#[cfg_attr(not(all(target_os = "linux", feature = "redis")), path = "threads/no_redis_loan.rs")]
mod redis;

use std::time::Duration;

use diskeyval_host::StopReason;

use crate::driver::{Driving, Shared};
use crate::loan::{Loan, PATIENCE};
use crate::notifier::Run;
use crate::sync::Instant;
pub(crate) use redis::wait_of_port;

/// What a loan saves for a run of callbacks: two switches between threads.
const SAVED_PER_RUN: Duration = Duration::from_micros(50);

/// What a loan saves for each answer, whose memory stays with one processor.
const SAVED_PER_ANSWER: Duration = Duration::from_micros(4);

/// The driver, with the reason why the node has ended, once it has.
struct Running {
    driving: Driving,
    end: Option<StopReason>,
}

/// The loans of the driver. The io thread grants one at a time.
#[derive(Default)]
pub(crate) struct Loans {
    callbacks: Loan<Box<Running>>,
    port: redis::PortLoan,
}

/// The main loop of the io thread: runs the node until it ends.
pub(crate) fn run_node(driving: Driving) {
    let shared = driving.shared();
    let mut running = Box::new(Running { driving, end: None });
    loop {
        if let Some(end) = running.end.take() {
            return running.driving.finish(end);
        }
        if shared.loans.callbacks.take_request() {
            running = shared.loans.callbacks.lend(running, || shared.hub.interrupt());
        }
        if running.end.is_none() {
            running = shared.loans.port.lend_on_request(running);
        }
        if running.end.is_none() {
            running.end = running.driving.step(running.driving.max_wait());
        }
    }
}

/// The main loop of the events thread.
pub(crate) fn run_callbacks(shared: &Shared) {
    let (hub, loan) = (&shared.hub, &shared.loans.callbacks);
    let mut balance = Balance::default();
    hub.serve(|run| {
        let pays = balance.add(&run);
        let Some(mut running) = loan.pick_up() else {
            if pays {
                loan.request();
            }
            return;
        };
        if !pays {
            return loan.give_back(running);
        }
        let waker = running.driving.waker();
        // One turn at least, so that no stream of callbacks starves the node.
        let mut may_wait = hub.may_poll(&waker);
        loop {
            let span = if may_wait { running.driving.max_wait() } else { Some(Duration::ZERO) };
            running.end = running.driving.step(span);
            if running.end.is_some() {
                return loan.give_back(running);
            }
            may_wait = hub.may_poll(&waker);
            if !may_wait || loan.is_recalled() {
                return loan.put_down(running);
            }
        }
    });
}

/// Whether recent callbacks took less time than a loan saves. Longer ones are better run beside the
/// driver.
#[derive(Default)]
struct Balance {
    /// The time that was saved, less the time of the callbacks, plus [`Balance::EVEN`].
    shifted: Duration,
    last_answer: Option<Instant>,
}

impl Balance {
    /// The largest credit and debt. After a callback that has blocked, later ones make up for its
    /// delay before the next loan.
    const EVEN: Duration = PATIENCE;

    /// Adds a run of callbacks. Returns `true` if a loan pays.
    fn add(&mut self, run: &Run) -> bool {
        let is_frequent =
            self.last_answer.is_some_and(|at| run.began.duration_since(at) < PATIENCE);
        if run.answers > 0 {
            self.shifted += SAVED_PER_RUN + SAVED_PER_ANSWER.saturating_mul(run.answers);
            self.last_answer = Some(run.began + run.took);
        }
        let most = if is_frequent { 2 * Self::EVEN } else { Self::EVEN };
        self.shifted = self.shifted.saturating_sub(run.took).min(most);
        self.shifted > Self::EVEN
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns whether a loan pays after each of 100 runs. Times are in microseconds.
    fn verdicts(balance: &mut Balance, answers: u32, took: u64, pause: u64) -> Vec<bool> {
        let mut at = balance.last_answer.unwrap_or_else(Instant::now);
        let mut run = || {
            let (began, took) = (at + Duration::from_micros(pause), Duration::from_micros(took));
            at = began + took;
            balance.add(&Run { began, took, answers })
        };
        (0..100).map(|_| run()).collect()
    }

    #[test]
    fn a_loan_pays_only_for_short_and_frequent_callbacks_of_answers() {
        let pays = |answers, took, pause| {
            verdicts(&mut Balance::default(), answers, took, pause).contains(&true)
        };
        assert!(pays(1, 5, 100));
        assert!(pays(100, 200, 100));
        assert!(!pays(1, 200, 100), "slow");
        assert!(!pays(1, 5, 3000), "rare");
        assert!(!pays(0, 5, 100), "only events");
    }

    #[test]
    fn a_callback_that_blocks_ends_loans_until_its_delay_is_made_up() {
        let mut balance = Balance::default();
        assert_eq!(verdicts(&mut balance, 1, 4, 100).last(), Some(&true));
        let began = balance.last_answer.expect("there were answers");
        assert!(!balance.add(&Run { began, took: Duration::from_secs(60), answers: 1 }));
        assert_eq!(verdicts(&mut balance, 1, 4, 100).iter().position(|pays| *pays), Some(40));
    }
}
