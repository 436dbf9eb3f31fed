//! Remote clients that know only the name and the secret, and the history of what they have seen.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Duration;

use diskeyval_mio::{Client, ClientConfig, Error};
use diskeyval_sim::history::{Action, Operation, Outcome, Record};

use super::super::{KEYS, clock};

const PAUSE: Duration = Duration::from_millis(20);

pub(super) struct Load {
    config: ClientConfig,
    is_over: AtomicBool,
    seen: Mutex<Seen>,
}

#[derive(Default)]
struct Seen {
    records: Vec<Record>,
    /// For each client, when it has last succeeded.
    last_success: std::collections::BTreeMap<u64, u64>,
    longest_pause: u64,
}

fn outcome<T, U>(result: &Result<T, Error>, convert: impl FnOnce(&T) -> U) -> Outcome<U> {
    match result {
        Ok(value) => Outcome::Ok(convert(value)),
        Err(Error::Refused(_)) => Outcome::Refused,
        Err(_) => Outcome::Unknown,
    }
}

impl Load {
    pub(super) fn new(config: ClientConfig) -> Load {
        Load { config, is_over: AtomicBool::new(false), seen: Mutex::default() }
    }

    fn seen(&self) -> MutexGuard<'_, Seen> {
        self.seen.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Sets and gets keys in turn until the load is stopped. A client that does not start shows as a pause.
    pub(super) fn run(&self, number: u64) {
        self.seen().last_success.insert(number, clock::now());
        let Ok(client) = Client::connect(self.config.clone()) else { return };
        for nth in (0_u64..).take_while(|_| !self.is_over.load(Ordering::Relaxed)) {
            let (key, call) = (format!("key-{}", (nth * 7 + number) % KEYS), clock::now());
            let (action, revision) = if nth % 3 == 0 {
                let found = client.get(&key);
                let text = |value: &[u8]| String::from_utf8_lossy(value).into_owned();
                (Action::Get { outcome: outcome(&found, |value| value.as_deref().map(text)) }, None)
            } else {
                let value = format!("{number}-{nth}");
                let written = client.set(&key, &value);
                (
                    Action::Set { value, outcome: outcome(&written, |_| ()) },
                    written.ok().map(|commit| commit.revision),
                )
            };
            let (mut seen, now) = (self.seen(), clock::now());
            let operation = Operation { client: number, key, action, call, returned: Some(now), revision };
            if operation.outcome() == Outcome::Ok(()) {
                let pause = now - seen.last_success.insert(number, now).unwrap_or(now);
                seen.longest_pause = seen.longest_pause.max(pause);
            }
            seen.records.push(Record::Operation(operation));
            drop(seen);
            thread::sleep(PAUSE);
        }
    }

    /// Returns the longest time that a client has gone without success since the last call, or is going now.
    pub(super) fn take_longest_pause(&self) -> Duration {
        let mut seen = self.seen();
        let open = seen.last_success.values().map(|at| clock::now() - at).max().unwrap_or(0);
        Duration::from_nanos(std::mem::take(&mut seen.longest_pause).max(open))
    }

    pub(super) fn stop(&self) {
        self.is_over.store(true, Ordering::Relaxed);
    }

    pub(super) fn into_records(self) -> Vec<Record> {
        std::mem::take(&mut self.seen().records)
    }
}
