//! The callers of a cluster, and the history of what they have seen.
//!
//! Remote clients know only the name and the secret. Callers inside of replicas send [`Note`]s.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use std::{fmt, mem, thread};

use diskeyval::demo::{KEYS, clock};
use diskeyval_checker::history::{Action, Operation, Outcome, Record};
use diskeyval_checker::lines;
use diskeyval_mio::{Client, ClientConfig, Error, Store};
use diskeyval_proto::internal::SmallSort;
use serde::{Deserialize, Serialize};

use super::platform::FIRST;

const PAUSE: Duration = Duration::from_millis(20);

/// The prefix of keys that are written once, so that no later write hides their loss.
const ONCE: &str = "once/";

/// All who want the lock count as this one caller: it pauses while nobody gets the lock.
const CONTENDERS: u64 = u64::MAX;

/// The client that reads back the keys that were written once.
const LAST_READER: u64 = u64::MAX - 1;

/// A line from a replica.
#[derive(Serialize, Deserialize)]
pub(super) enum Note {
    /// The node with this id serves.
    Ready(String),
    /// A line of the history: an operation begins or ends.
    Operation(String),
    Held(Hold),
}

/// A time in which a replica was sure to have the lock.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Hold {
    pub(super) token: u64,
    pub(super) from: u64,
    pub(super) until: u64,
}

/// A time in which a caller had no success.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Pause {
    pub(super) span: Duration,
    caller: u64,
}

impl Pause {
    fn of(caller: u64, from: u64, until: u64) -> Pause {
        Pause { span: Duration::from_nanos(until.saturating_sub(from)), caller }
    }
}

impl fmt::Display for Pause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ms", self.span.as_millis())?;
        match self.caller {
            _ if self.span.is_zero() => Ok(()),
            CONTENDERS => f.write_str(" (the lock)"),
            caller if caller < FIRST.into() => f.write_str(" (a remote client)"),
            caller => write!(f, " (replica {})", caller - u64::from(FIRST) + 1),
        }
    }
}

#[derive(Default)]
pub(super) struct Load {
    /// The callers pause longer, so that the load can run for hours beside other work.
    pub(super) is_light: bool,
    is_over: AtomicBool,
    seen: Mutex<Seen>,
}

#[derive(Default)]
struct Seen {
    records: Vec<Record>,
    /// The open operation of each replica.
    begun: BTreeMap<u64, Operation>,
    holds: Vec<Hold>,
    /// The acknowledged keys with the prefix [`ONCE`] that have yet to be read back.
    new_keys: Vec<String>,
    keys_read_back: usize,
    /// The node of each replica that has become ready.
    ids: BTreeMap<u64, String>,
    /// The replicas that got a signal. They may wait.
    retired: BTreeSet<u64>,
    /// For each caller, when it has last succeeded.
    last_success: BTreeMap<u64, u64>,
    longest_pause: Pause,
}

impl Seen {
    fn succeeded(&mut self, caller: u64, at: u64) {
        if !self.retired.contains(&caller) {
            let last = self.last_success.entry(caller).or_insert(at);
            self.longest_pause = self.longest_pause.max(Pause::of(caller, *last, at));
            *last = at.max(*last);
        }
    }

    fn add(&mut self, operation: Operation) {
        let Some(returned) = operation.returned else {
            if !self.last_success.contains_key(&operation.client) {
                self.succeeded(operation.client, operation.call);
            }
            self.begun.insert(operation.client, operation);
            return;
        };
        self.begun.remove(&operation.client);
        if operation.outcome() == Outcome::Ok(()) {
            self.succeeded(operation.client, returned);
            self.new_keys.extend(operation.key.starts_with(ONCE).then(|| operation.key.clone()));
        }
        self.records.push(Record::Operation(operation));
    }
}

fn outcome<T, U>(result: &Result<T, Error>, convert: impl FnOnce(&T) -> U) -> Outcome<U> {
    match result {
        Ok(value) => Outcome::Ok(convert(value)),
        Err(Error::Refused(_)) => Outcome::Refused,
        Err(_) => Outcome::Unknown,
    }
}

fn get_of(client: u64, key: String) -> Operation {
    let action = Action::Get { outcome: Outcome::Unknown };
    Operation { client, key, action, call: clock::now(), returned: None, revision: None }
}

/// Returns an operation of a client that begins now: in turn a get, a set of a shared key, and a
/// set of a new key.
pub(super) fn begin(client: u64, nth: u64) -> Operation {
    let (shared, value) = (format!("key-{}", (nth * 7 + client) % KEYS), format!("{client}-{nth}"));
    let key = match nth % 9 {
        0 | 3 | 6 => return get_of(client, shared),
        1 => format!("{ONCE}{value}"),
        _ => shared,
    };
    Operation { action: Action::Set { value, outcome: Outcome::Unknown }, ..get_of(client, key) }
}

/// Performs an operation, and returns it with its result.
pub(super) fn perform<K>(store: &Store<K>, mut operation: Operation) -> Operation {
    if let Action::Set { value, outcome: result } = &mut operation.action {
        let written = store.set(&operation.key, &*value);
        (*result, operation.revision) =
            (outcome(&written, |_| ()), written.ok().map(|commit| commit.revision));
    } else {
        let text = |value: &[u8]| String::from_utf8_lossy(value).into_owned();
        operation.action = Action::Get {
            outcome: outcome(&store.get(&operation.key), |value| value.as_deref().map(text)),
        };
    }
    Operation { returned: Some(clock::now()), ..operation }
}

/// Returns the pause of a caller after each operation.
pub(super) fn pause(usual: Duration, is_light: bool) -> Duration {
    if is_light { 8 * usual } else { usual }
}

impl Load {
    pub(super) fn new(is_light: bool) -> Load {
        Load { is_light, ..Load::default() }
    }

    fn seen(&self) -> MutexGuard<'_, Seen> {
        self.seen.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Runs a remote client until the load is stopped. A client that does not start shows as a
    /// pause.
    pub(super) fn run(&self, config: ClientConfig, number: u64) {
        self.seen().succeeded(number, clock::now());
        let Ok(client) = Client::connect(config) else { return };
        for nth in (0_u64..).take_while(|_| !self.is_over.load(Ordering::Relaxed)) {
            let operation = perform(&client, begin(number, nth));
            self.seen().add(operation);
            thread::sleep(pause(PAUSE, self.is_light));
        }
    }

    /// Takes a line from a replica. A killed process may leave an incomplete one.
    pub(super) fn note(&self, replica: u64, line: &str) {
        let mut seen = self.seen();
        match serde_json::from_str(line) {
            Ok(Note::Ready(id)) => _ = seen.ids.insert(replica, id),
            Ok(Note::Operation(line)) => {
                if let Ok(Record::Operation(operation)) = lines::parse_line(line.as_bytes()) {
                    seen.add(operation);
                }
            }
            Ok(Note::Held(hold)) => {
                seen.succeeded(CONTENDERS, hold.from);
                seen.holds.push(hold);
            }
            Err(_) => {}
        }
    }

    /// Returns the id of the node of a replica, once that is ready.
    pub(super) fn id_of(&self, replica: u64) -> Option<String> {
        self.seen().ids.get(&replica).cloned()
    }

    /// Stops counting the pauses of a replica.
    pub(super) fn retire(&self, replica: u64) {
        let mut seen = self.seen();
        seen.succeeded(replica, clock::now());
        seen.last_success.remove(&replica);
        seen.retired.insert(replica);
    }

    /// Returns the longest time that a caller has gone without success since the last call, or is
    /// going now.
    pub(super) fn take_longest_pause(&self) -> Pause {
        let mut seen = self.seen();
        let open = seen
            .last_success
            .iter()
            .map(|(caller, at)| Pause::of(*caller, *at, clock::now()))
            .max();
        mem::take(&mut seen.longest_pause).max(open.unwrap_or_default())
    }

    pub(super) fn stop(&self) {
        self.is_over.store(true, Ordering::Relaxed);
    }

    /// Returns the new keys whose writes were acknowledged since the last call.
    pub(super) fn take_new_keys(&self) -> Vec<String> {
        mem::take(&mut self.seen().new_keys)
    }

    /// Reads keys that were written once. Returns how many this and all earlier calls have read.
    pub(super) fn read_back(&self, client: &Client, keys: &[String]) -> Result<usize, String> {
        for key in keys {
            let read = perform(client, get_of(LAST_READER, key.clone()));
            if !matches!(read.action, Action::Get { outcome: Outcome::Ok(Some(_)) }) {
                return Err(format!("an acknowledged write cannot be read: {read}"));
            }
            self.seen().records.push(Record::Operation(read));
        }
        let mut seen = self.seen();
        seen.keys_read_back += keys.len();
        Ok(seen.keys_read_back)
    }

    /// Checks that the lock had one holder at a time, with growing tokens. Returns how often it was
    /// held.
    pub(super) fn check_lock(&self) -> Result<usize, String> {
        let holds = &mut self.seen().holds;
        holds.small_sort_by_key(|hold| hold.from);
        match holds
            .windows(2)
            .find(|pair| pair[1].from < pair[0].until || pair[1].token <= pair[0].token)
        {
            Some(pair) => Err(format!("the lock was not exclusive: {pair:?}")),
            None if holds.is_empty() => Err("nobody has got the lock".into()),
            None => Ok(holds.len()),
        }
    }

    /// Returns the history. Call it when all callers have ended: the results of open operations are
    /// unknown.
    pub(super) fn take_records(&self) -> Vec<Record> {
        let mut seen = self.seen();
        let open = mem::take(&mut seen.begun).into_values().map(Record::Operation);
        mem::take(&mut seen.records).into_iter().chain(open).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_holders_at_once_and_a_token_that_falls_are_found() {
        let checked = |holds: &[(u64, u64, u64)]| {
            let load = Load::default();
            for &(token, from, until) in holds {
                load.note(
                    1,
                    &serde_json::to_string(&Note::Held(Hold { token, from, until })).expect("JSON"),
                );
            }
            load.check_lock().ok()
        };
        assert_eq!(checked(&[(2, 20, 30), (1, 10, 20)]), Some(2));
        assert_eq!(checked(&[(1, 10, 21), (2, 20, 30)]), None);
        assert_eq!(checked(&[(2, 10, 20), (1, 20, 30)]), None);
        assert_eq!(checked(&[]), None);
    }
}
