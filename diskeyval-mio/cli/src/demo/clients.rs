//! The clients of one process: threads that read and write, and record their results.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use bytes::Bytes;
use diskeyval_checker::choice::Choices;
use diskeyval_checker::history::{Action, Operation, Outcome, Record};
use diskeyval_checker::lines;
use diskeyval_mio::Error;
use diskeyval_processes::report;

use super::clock;
use super::messages::{Message, Work};
use super::node::Node;
use super::scenario::Equipment;
use super::store::Store;

/// The running clients.
pub(super) struct Crew {
    stop: Arc<AtomicBool>,
    threads: Vec<JoinHandle<()>>,
}

impl Crew {
    /// Starts the clients. They run until they are stopped or the node is removed.
    pub(super) fn start(
        node: &Arc<dyn Node>,
        equipment: &impl Equipment,
        work: &Work,
        removed: &Arc<AtomicBool>,
    ) -> Result<Crew, String> {
        let mut crew = Crew { stop: Arc::new(AtomicBool::new(false)), threads: Vec::new() };
        for &number in &work.clients {
            let client = Client::new(number, equipment.store(node, crew.threads.len())?);
            let stop = crew.stop.clone();
            let removed = removed.clone();
            let work = work.clone();
            let thread = thread::Builder::new().name(format!("client-{number}"));
            let thread = thread.spawn(move || client.work(&work, &[&stop, &removed]));
            crew.threads.push(thread.map_err(|error| error.to_string())?);
        }
        Ok(crew)
    }

    /// Stops the clients after their current operations.
    pub(super) fn stop(self) -> Result<(), String> {
        self.stop.store(true, Ordering::Relaxed);
        let mut threads = self.threads.into_iter();
        threads.try_for_each(|thread| thread.join()).map_err(|_| "a client thread panicked".into())
    }
}

/// One client with one operation at a time.
pub(super) struct Client {
    number: u64,
    store: Box<dyn Store>,
    /// The number of values that it has created. Each value is unique.
    values: u64,
}

impl Client {
    pub(super) fn new(number: u64, store: Box<dyn Store>) -> Client {
        Client { number, store, values: 0 }
    }

    fn work(mut self, work: &Work, ends: &[&AtomicBool]) {
        // The seeds of different clients are far apart.
        let mut dice =
            Choices::from_seed(work.seed ^ self.number.wrapping_mul(0xd6e8_feb8_6659_fd93));
        while !ends.iter().any(|end| end.load(Ordering::Relaxed)) {
            let key = format!("key-{}", dice.below(work.keys.max(1)));
            let chosen = if work.only_writes { 99 } else { dice.below(100) };
            match chosen {
                0..40 => {
                    self.get(&key);
                }
                40..50 => self.delete(&key),
                // The expected value is mostly the present one. Otherwise hardly any operation
                // would match.
                50..65 => {
                    if let Some(found) = self.get(&key) {
                        self.compare_and_set(&key, found);
                    }
                }
                65..67 => self.compare_and_set(&key, None),
                _ => {
                    let value = self.new_value();
                    self.set(&key, value);
                }
            }
            let (from, to) = work.pause;
            let pause = dice.between(from, to);
            thread::sleep(Duration::from_micros(pause));
        }
    }

    fn new_value(&mut self) -> String {
        self.values += 1;
        format!("{}-{}", self.number, self.values)
    }

    /// Writes a new value. Returns `true` on success.
    pub(super) fn set(&mut self, key: &str, value: String) -> bool {
        let action = |outcome| Action::Set { value: value.clone(), outcome };
        self.carry_out(key, action, |store| store.set(key, &value)).is_some()
    }

    /// Returns the value (inner `None`: absent), if there was an answer.
    fn get(&mut self, key: &str) -> Option<Option<String>> {
        self.carry_out(key, |outcome| Action::Get { outcome }, |store| store.get(key))
    }

    fn delete(&mut self, key: &str) {
        self.carry_out(key, |outcome| Action::Delete { outcome }, |store| store.delete(key));
    }

    fn compare_and_set(&mut self, key: &str, expect: Option<String>) {
        let value = self.new_value();
        let action = |outcome| Action::CompareAndSet {
            expect: expect.clone(),
            value: Some(value.clone()),
            outcome,
        };
        self.carry_out(key, action, |store| store.compare_and_set(key, expect.as_deref(), &value));
    }

    /// Carries out an operation, and records it with its outcome. Returns the answer.
    fn carry_out<T: Clone>(
        &mut self,
        key: &str,
        action: impl Fn(Outcome<T>) -> Action,
        ask: impl FnOnce(&mut dyn Store) -> Result<(T, Option<u64>), Error>,
    ) -> Option<T> {
        let begun = action(Outcome::Unknown);
        let is_read = matches!(begun, Action::Get { .. });
        if !is_read {
            // A write may take effect even if this process is killed.
            self.record(key, begun, clock::now(), None, None);
        }
        let call = clock::now();
        let answer = ask(&mut *self.store);
        let returned = clock::now();
        let (outcome, revision) = match &answer {
            Ok((answer, revision)) => (Outcome::Ok(answer.clone()), *revision),
            // A read has no effect, so a failed one is not in doubt.
            Err(Error::Unknown(_)) if !is_read => (Outcome::Unknown, None),
            Err(_) => (Outcome::Refused, None),
        };
        self.record(key, action(outcome), call, Some(returned), revision);
        answer.ok().map(|(answer, _)| answer)
    }

    fn record(
        &self,
        key: &str,
        action: Action,
        call: u64,
        returned: Option<u64>,
        revision: Option<u64>,
    ) {
        let key = key.to_owned();
        tell(&Record::Operation(Operation {
            client: self.number,
            key,
            action,
            call,
            returned,
            revision,
        }));
    }
}

/// Sends a record of the history to the parent.
pub(super) fn tell(record: &Record) {
    report(&Message::Wrote(lines::to_line(record)));
}

/// Returns a key or value as text. The demo only writes text.
pub(super) fn text(bytes: &Bytes) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}
