//! The thread of the Redis port borrows the driver while requests come one at a time, and often.
//!
//! The thread then waits in the poll of the driver, which also watches the poll of the port. It
//! puts the driver down before each turn of the port: if a command is slow, the io thread takes the
//! driver back.

use std::io;
use std::task::Waker;
use std::time::Duration;

use super::Running;
use crate::driver::Shared;
use crate::loan::{Loan, PATIENCE};
use crate::sync::{Arc, Instant, OnceLock, PortWait};

/// The loan to the thread of the port.
#[derive(Default)]
pub(super) struct PortLoan {
    loan: Loan<Box<Running>>,
    /// Wakes that thread. It is set before the first request.
    waker: OnceLock<Waker>,
}

impl PortLoan {
    /// Lends the driver if the port has asked for it, and blocks until the loan is over.
    pub(super) fn lend_on_request(&self, running: Box<Running>) -> Box<Running> {
        let Some(waker) = self.waker.get().filter(|_| self.loan.take_request()) else {
            return running;
        };
        let mut running = self.loan.lend(running, || waker.wake_by_ref());
        running.driving.unwatch_poll();
        running
    }
}

/// Returns the function with which the thread of the port waits.
pub(crate) fn wait_of_port(shared: Arc<Shared>) -> impl FnMut(&mut PortWait) -> io::Result<()> {
    let mut traffic = Traffic::default();
    move |wait| {
        let PortLoan { loan, waker } = &shared.loans.port;
        let is_frequent = traffic.add(wait.clients, wait.requests, Instant::now());
        match loan.pick_up() {
            // Without a further descriptor, the two threads work as they do without a loan.
            Some(mut running) => {
                if traffic.is_single() && running.driving.watch_poll(wait.registry()).is_ok() {
                    return drive(running, loan, wait);
                }
                loan.give_back(running);
            }
            None if traffic.is_single()
                && is_frequent
                && traffic.pay_for_loan(wait.connections) =>
            {
                waker.get_or_init(|| wait.waker());
                loan.request();
            }
            None => {}
        }
        wait.block()
    }
}

/// Runs the node until the wait of the port is over, or the loan.
fn drive(
    mut running: Box<Running>,
    loan: &Loan<Box<Running>>,
    wait: &mut PortWait,
) -> io::Result<()> {
    let mut left = if wait.has_more() { Some(Duration::ZERO) } else { wait.timeout };
    let deadline = left.map(|left| Instant::now() + left);
    loop {
        // One step at least, so that no stream of requests starves the node.
        let span = running.driving.max_wait().into_iter().chain(left).min();
        running.end = running.driving.step(span);
        let has_events = wait.take_events();
        if running.end.is_some() {
            loan.give_back(running);
            return has_events.map(drop);
        }
        left = deadline.map(|deadline| deadline.saturating_duration_since(Instant::now()));
        if !matches!(has_events, Ok(false)) || left == Some(Duration::ZERO) || loan.is_recalled() {
            loan.put_down(running);
            return has_events.map(drop);
        }
    }
}

/// How requests arrive. Many at once keep two threads busy, and share the switches between them.
#[derive(Default)]
struct Traffic {
    /// How many requests in a row came alone.
    singles: u32,
    /// How many came alone since the last loan was asked for.
    since_loan: usize,
    last_request: Option<Instant>,
}

impl Traffic {
    /// Busy clients rarely send so many requests in a row one by one.
    const SINGLES: u32 = 8;

    /// A request pays for so many connections of a loan.
    const CONNECTIONS: usize = 8;

    /// Adds a turn. Returns `true` if it had a request, so soon after the last that a loan would
    /// have lasted.
    fn add(&mut self, clients: usize, requests: usize, now: Instant) -> bool {
        self.singles = match (clients, requests) {
            (0 | 1, 0) => return false,
            (0 | 1, 1) => self.singles.saturating_add(1),
            _ => 0,
        };
        self.since_loan = self.since_loan.saturating_add(usize::from(self.singles > 0));
        self.last_request.replace(now).is_some_and(|last| now.duration_since(last) < PATIENCE)
    }

    /// Returns `true`, once, if enough requests have come for another loan. When one begins, the
    /// kernel visits each connection of the port.
    fn pay_for_loan(&mut self, connections: usize) -> bool {
        let is_paid = self.since_loan >= connections / Self::CONNECTIONS;
        if is_paid {
            self.since_loan = 0;
        }
        is_paid
    }

    fn is_single(&self) -> bool {
        self.singles >= Self::SINGLES
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_run_of_single_requests_is_worth_a_loan() {
        let (mut traffic, now) = (Traffic::default(), Instant::now());
        for (clients, requests) in [(2, 0), (2, 1), (1, 2)] {
            traffic.add(clients, requests, now);
            for _ in 0..Traffic::SINGLES {
                assert!(!traffic.is_single());
                traffic.add(1, 1, now);
                // The turn after a reply.
                traffic.add(0, 0, now);
            }
            assert!(traffic.is_single());
        }
    }

    #[test]
    fn loans_begin_less_often_beside_many_connections() {
        for (connections, expected) in [(1, 1000), (4000, 2)] {
            let (mut traffic, now) = (Traffic::default(), Instant::now());
            let loans = (0..1000).filter(|_| {
                traffic.add(1, 1, now);
                traffic.pay_for_loan(connections)
            });
            assert_eq!(loans.count(), expected);
        }
    }

    #[test]
    fn a_request_is_frequent_if_a_loan_would_have_lasted_since_the_last() {
        let (mut traffic, now) = (Traffic::default(), Instant::now());
        assert!(!traffic.add(1, 1, now));
        assert!(traffic.add(1, 1, now + PATIENCE / 2));
        assert!(!traffic.add(1, 0, now + PATIENCE), "no request");
        assert!(!traffic.add(1, 1, now + PATIENCE * 2));
    }
}
