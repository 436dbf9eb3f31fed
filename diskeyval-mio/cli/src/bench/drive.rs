//! The load: a fixed number of operations in flight, through the handle of one node.

use std::collections::VecDeque;
use std::sync::mpsc::{self, Sender};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use bytes::Bytes;
use diskeyval_checker::choice::Choices;
use diskeyval_host::wait;
use diskeyval_mio::{
    Batch, BatchResult, Client, Command, Error, Node, Outcome, Pending, Read, Versioned,
};

use super::{By, Op};

/// The size of a key in bytes.
pub(super) const KEY: u64 = 16;

/// The size of a value, unless a case has another one.
pub const VALUE: u16 = 100;

/// The size of a key and its value in bytes.
pub const PAYLOAD: u64 = KEY + VALUE as u64;

/// The number of writes in flight while the keys are created.
pub(super) const FILLING: usize = 1_000;

/// Writes every key once, with values of the usual size.
pub fn fill(node: &Node, keys: u64) -> Result<(), Error> {
    fill_by(|set| node.submit(set), keys, &value(VALUE))
}

/// Writes every key once.
pub fn fill_by<P: Future<Output = Result<Outcome, Error>>>(
    submit: impl Fn(Command) -> P,
    keys: u64,
    value: &Bytes,
) -> Result<(), Error> {
    let mut pending = VecDeque::new();
    for number in 0..keys {
        if pending.len() == FILLING
            && let Some(oldest) = pending.pop_front()
        {
            wait(oldest)?;
        }
        pending.push_back(submit(set_to(number, value)));
    }
    pending.into_iter().try_for_each(|oldest| wait(oldest).map(drop))
}

/// Returns a value of this size.
pub fn value(size: u16) -> Bytes {
    vec![b'v'; size.into()].into()
}

/// Returns a write of the usual size.
pub fn set(number: u64) -> Command {
    set_to(number, &Bytes::from_static(&[b'v'; VALUE as usize]))
}

pub fn set_to(number: u64, value: &Bytes) -> Command {
    Command::Set { key: key(number), value: value.clone() }
}

pub fn key(number: u64) -> Bytes {
    Bytes::copy_from_slice(format!("key-{number:012}").as_bytes())
}

/// The parts that all kinds of load share.
#[derive(Clone)]
pub struct Load {
    pub to: To,
    pub op: Op,
    /// The number of different keys.
    pub keys: u64,
    pub value: Bytes,
    pub span: Span,
}

/// Where the operations go.
#[derive(Clone)]
pub enum To {
    Node(Node),
    Client(Client),
}

/// Calls the same method of a node or a client.
macro_rules! ask {
    ($to:expr, $name:ident($($given:expr),*)) => {
        match $to {
            To::Node(node) => node.$name($($given),*),
            To::Client(client) => client.$name($($given),*),
        }
    };
}

/// The period that is measured.
#[derive(Clone, Copy)]
pub struct Span {
    pub begin: Instant,
    end: Instant,
}

impl Span {
    /// Returns a period of this length that starts soon.
    pub fn of(length: Duration, soon: Duration) -> Span {
        let begin = Instant::now() + soon;
        Span { begin, end: begin + length }
    }

    pub fn is_over(&self) -> bool {
        Instant::now() >= self.end
    }

    /// Stores the duration of an operation if it ended within the period. Returns `true` if another
    /// one has to start.
    pub fn note(&self, began: Instant, ended: &mut Vec<Ended>) -> bool {
        let at = Instant::now();
        if at >= self.begin && at < self.end {
            ended.push(Ended { at, took: at - began });
        }
        at < self.end
    }
}

/// A completed operation.
#[derive(Clone, Copy)]
pub struct Ended {
    at: Instant,
    took: Duration,
}

/// The operations that ended within the period.
pub struct Counted {
    span: Duration,
    /// The duration of each operation in nanoseconds, sorted.
    took: Vec<u64>,
    longest_gap: Duration,
}

impl Counted {
    pub fn new(counts: Span, mut ended: Vec<Ended>) -> Counted {
        ended.sort_unstable_by_key(|ended| ended.at);
        let (mut last, mut longest_gap) = (counts.begin, Duration::ZERO);
        for at in ended.iter().map(|ended| ended.at).chain([counts.end]) {
            longest_gap = longest_gap.max(at - last);
            last = at;
        }
        let nanos = |ended: Ended| u64::try_from(ended.took.as_nanos()).unwrap_or(u64::MAX);
        let mut took: Vec<u64> = ended.into_iter().map(nanos).collect();
        took.sort_unstable();
        Counted { span: counts.end - counts.begin, took, longest_gap }
    }

    pub fn ops_per_second(&self) -> f64 {
        self.took.len() as f64 / self.span.as_secs_f64()
    }

    /// Returns the duration in microseconds that this share of the operations did not exceed.
    pub fn micros(&self, share: f64) -> Option<f64> {
        percentile(&self.took, share).map(|nanos| nanos as f64 / 1e3)
    }

    /// Returns the longest time without a completed operation, in milliseconds.
    pub fn longest_gap(&self) -> f64 {
        self.longest_gap.as_secs_f64() * 1e3
    }
}

/// Returns the smallest value that this share of all values does not exceed.
#[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss)]
pub fn percentile(ascending: &[u64], share: f64) -> Option<u64> {
    let rank = (share * ascending.len() as f64).ceil() as usize;
    ascending.get(rank.max(1) - 1).copied()
}

/// The writes of a batch.
const TOGETHER: u64 = 100;

/// Returns writes of as many keys, one of which has this number.
pub fn batch(number: u64, keys: u64, value: &Bytes) -> Batch {
    let set =
        |step: u64| diskeyval_mio::Op::set(key((number + step * 7_919) % keys), value.clone());
    (0..TOGETHER).map(set).collect::<Vec<_>>().into()
}

/// An operation in flight.
pub(super) enum Flight {
    Batch(Pending<BatchResult>),
    Put(Pending<Outcome>),
    Get(Pending<Option<Versioned>>),
}

impl Load {
    /// Keeps this number of operations in flight until the end, from other threads than those of
    /// the nodes.
    pub fn run(&self, by: By, in_flight: usize) -> Result<Counted, Error> {
        let ended = match by {
            By::Calls | By::Inline | By::Loop => by_calls(self.clone(), by, in_flight),
            By::Waits => by_waits(self, in_flight),
            By::Threads => by_threads(self, in_flight),
        };
        Ok(Counted::new(self.span, ended?))
    }

    pub(super) fn start(&self, draws: &mut Choices<'static>) -> Flight {
        let number = draws.below(self.keys);
        match self.op {
            Op::Put => Flight::Put(ask!(&self.to, submit(set_to(number, &self.value)))),
            Op::Get => Flight::Get(ask!(&self.to, submit_get(key(number), Read::Linearizable))),
            Op::Lease => Flight::Get(ask!(&self.to, submit_get(key(number), Read::Lease))),
            Op::Batch => {
                Flight::Batch(ask!(&self.to, submit_batch(batch(number, self.keys, &self.value))))
            }
        }
    }
}

impl Flight {
    /// Returns the end of the operation, if it has ended.
    pub(super) fn try_end(&mut self) -> Option<Result<(), Error>> {
        match self {
            Flight::Put(pending) => pending.try_take().map(|end| end.map(drop)),
            Flight::Get(pending) => pending.try_take().map(|end| end.map(drop)),
            Flight::Batch(pending) => pending.try_take().map(|end| end.map(drop)),
        }
    }

    fn wait(self) -> Result<(), Error> {
        match self {
            Flight::Put(pending) => pending.wait().map(drop),
            Flight::Get(pending) => pending.wait().map(drop),
            Flight::Batch(pending) => pending.wait().map(drop),
        }
    }

    fn on_complete(self, by: By, f: impl FnOnce(Result<(), Error>) + Send + 'static) {
        fn call<T: Send + 'static>(
            pending: Pending<T>,
            by: By,
            f: impl FnOnce(Result<(), Error>) + Send + 'static,
        ) {
            match by {
                By::Inline => pending.on_complete_inline(|ended| f(ended.map(drop))),
                _ => pending.on_complete(|ended| f(ended.map(drop))),
            }
        }
        match self {
            Flight::Put(pending) => call(pending, by, f),
            Flight::Get(pending) => call(pending, by, f),
            Flight::Batch(pending) => call(pending, by, f),
        }
    }
}

/// The data that the callbacks share. They run on one thread, so the lock is always free.
struct Tally {
    draws: Choices<'static>,
    ended: Vec<Ended>,
}

/// Starts the next operation in the callback of the last one.
fn by_calls(load: Load, by: By, in_flight: usize) -> Result<Vec<Ended>, Error> {
    let tally = Arc::new(Mutex::new(Tally { draws: Choices::from_seed(1), ended: Vec::new() }));
    let (ended, ends) = mpsc::channel();
    let load = Arc::new(load);
    for _ in 0..in_flight {
        go_on(&load, by, &tally, ended.clone());
    }
    drop(ended);
    // Each loop reports its end. After that, nothing else uses the tally.
    for end in ends {
        end?;
    }
    let mut tally = tally.lock().unwrap_or_else(PoisonError::into_inner);
    Ok(std::mem::take(&mut tally.ended))
}

fn go_on(load: &Arc<Load>, by: By, tally: &Arc<Mutex<Tally>>, ended: Sender<Result<(), Error>>) {
    let began = Instant::now();
    let flight = load.start(&mut tally.lock().unwrap_or_else(PoisonError::into_inner).draws);
    let (load, tally) = (load.clone(), tally.clone());
    flight.on_complete(by, move |end| {
        let next =
            load.span.note(began, &mut tally.lock().unwrap_or_else(PoisonError::into_inner).ended);
        if end.is_ok() && next {
            go_on(&load, by, &tally, ended);
        } else {
            // The receiver may have stopped after another error.
            let _ = ended.send(end);
        }
    });
}

/// One thread waits for the oldest operation and starts the next.
fn by_waits(load: &Load, in_flight: usize) -> Result<Vec<Ended>, Error> {
    let (mut draws, mut ended) = (Choices::from_seed(1), Vec::new());
    let mut flights: VecDeque<(Instant, Flight)> =
        (0..in_flight).map(|_| (Instant::now(), load.start(&mut draws))).collect();
    while let Some((began, flight)) = flights.pop_front() {
        flight.wait()?;
        if load.span.note(began, &mut ended) {
            flights.push_back((Instant::now(), load.start(&mut draws)));
        }
    }
    Ok(ended)
}

/// One thread per operation in flight, with blocking calls.
fn by_threads(load: &Load, in_flight: usize) -> Result<Vec<Ended>, Error> {
    let one = |seed: u64| -> Result<Vec<Ended>, Error> {
        let (mut draws, mut ended) = (Choices::from_seed(seed), Vec::new());
        loop {
            let began = Instant::now();
            load.start(&mut draws).wait()?;
            if !load.span.note(began, &mut ended) {
                return Ok(ended);
            }
        }
    };
    thread::scope(|scope| {
        let threads: Vec<_> = (0..in_flight as u64)
            .map(|number| scope.spawn(move || one(number * 7_919 + 1)))
            .collect();
        let mut all = Vec::new();
        for thread in threads {
            match thread.join() {
                Ok(ended) => all.extend(ended?),
                Err(panic) => std::panic::resume_unwind(panic),
            }
        }
        Ok(all)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_percentile_is_one_of_the_values() {
        let values: Vec<u64> = (1..=100).collect();
        assert_eq!(percentile(&values, 0.5), Some(50));
        assert_eq!(percentile(&values, 0.99), Some(99));
        assert_eq!(percentile(&values[..1], 0.99), Some(1));
        assert_eq!(percentile(&[], 0.5), None);
    }

    #[test]
    fn the_payload_is_what_a_write_carries() {
        let Command::Set { key, value } = set(7) else { panic!("a write") };
        assert_eq!((key.len() + value.len()) as u64, PAYLOAD);
    }
}
