//! The process of a node: starts a node of the adapter, and handles requests from standard input.

use std::process::{self, ExitCode};
use std::sync::{Condvar, Mutex};
use std::time::{Duration, Instant};
use std::{env, thread};

use diskeyval_core::{Answer, Config, Standing};

use super::leftovers::left;
use super::words::{Ask, Reply};
use super::{Adapter, LONG_TIMEOUT, Node};
use crate::processes::{Request, answer, lock, report, requests};

/// The environment variable that makes a program run a node, with one of the values below.
pub(super) const PART: &str = "DISKEYVAL_CONFORMANCE";

/// Run a node that handles requests.
pub(super) const SERVE: &str = "serve";

/// Start and stop a node several times, and report what was not released.
pub(super) const CYCLE: &str = "cycle";

/// The number of starts for [`CYCLE`].
const CYCLES: usize = 5;

/// Returns what this process has to do if it runs a node.
pub(super) fn part() -> Option<String> {
    env::var(PART).ok()
}

pub(super) fn serve(adapter: &impl Adapter, part: &str) -> ExitCode {
    match run(adapter, part) {
        Ok(()) => ExitCode::SUCCESS,
        Err(why) => {
            report(&Err::<(), _>(why));
            ExitCode::FAILURE
        }
    }
}

fn run(adapter: &impl Adapter, part: &str) -> Result<(), String> {
    let (config, requests) = requests::<Config, (Duration, Ask)>()?;
    if part == CYCLE {
        cycle(adapter, &config)?;
        report(&Ok::<(), String>(()));
        return Ok(());
    }
    let node = adapter.start(config)?;
    report(&Ok::<(), String>(()));
    let open = Open::default();
    thread::scope(|scope| {
        for request in requests {
            let (node, open) = (&node, &open);
            open.one_more();
            scope.spawn(move || respond(node, request, open));
        }
        unreachable!("requests end with the process alone")
    })
}

fn respond(node: &impl Node, request: Request<(Duration, Ask)>, open: &Open) {
    let Request { number, what: (budget, ask) } = request;
    let stops = matches!(ask, Ask::Stop);
    let told = match ask.request() {
        _ if stops => {
            node.stop();
            // All earlier requests have an answer by now, or get one now: a node that has ended
            // must not leave any request waiting.
            open.wait_for_the_others();
            Reply::Stopped
        }
        Some(request) => node.ask(request, budget).into(),
        None => Reply::Strange("this cannot be asked".into()),
    };
    answer(number, &told);
    if stops {
        process::exit(0)
    }
    open.one_less();
}

/// The number of requests that are being answered.
#[derive(Default)]
struct Open {
    count: Mutex<usize>,
    changed: Condvar,
}

impl Open {
    fn one_more(&self) {
        *lock(&self.count) += 1;
    }

    fn one_less(&self) {
        *lock(&self.count) -= 1;
        self.changed.notify_all();
    }

    /// Waits until no other request is being answered. If that never happens, the suite notices
    /// that this answer is missing.
    fn wait_for_the_others(&self) {
        let count = lock(&self.count);
        let _last = self.changed.wait_while(count, |count| *count > 1);
    }
}

/// Starts and stops a single-node cluster several times. The error says what went wrong.
fn cycle(adapter: &impl Adapter, config: &Config) -> Result<(), String> {
    let left = || left(&|thread| adapter.is_of_the_process(thread));
    let mut first = None;
    for _ in 0..CYCLES {
        let node = adapter.start(config.clone())?;
        poll("the node serves", || {
            match node.ask(diskeyval_core::Request::Status, LONG_TIMEOUT) {
                Answer::Status(status) => status.standing == Standing::Member,
                _ => false,
            }
        })?;
        node.stop();
        drop(node);
        // What belongs to the process, and not to a node, exists after the first start.
        let first = *first.get_or_insert_with(&left);
        let is_back = || {
            let now = left();
            now.0 <= first.0 && now.1 <= first.1
        };
        poll("threads and descriptors are given back", is_back)
            .map_err(|why| format!("{why}: {:?} are left of {first:?}", left()))?;
    }
    Ok(())
}

fn poll(what: &str, mut holds: impl FnMut() -> bool) -> Result<(), String> {
    let end = Instant::now() + LONG_TIMEOUT;
    while !holds() {
        if Instant::now() > end {
            return Err(format!("in vain: {what}"));
        }
        thread::sleep(Duration::from_millis(10));
    }
    Ok(())
}
