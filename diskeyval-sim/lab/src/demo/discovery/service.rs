//! A service with the lines of the README. It writes, reads, contends for a lock, and prints what
//! it sees.

use std::error::Error;
use std::io::{self, Write};
use std::thread;
use std::time::Duration;

use diskeyval::demo::clock;
use diskeyval::exit::Failure;
use diskeyval_checker::history::{Operation, Record};
use diskeyval_checker::lines;
use diskeyval_mio::{Config, Node};
use diskeyval_processes::end_with_parent;

use super::load::{Hold, Note, begin, pause, perform};

/// The pause after each operation.
const PAUSE: Duration = Duration::from_millis(100);

/// Longer than any orderly change may pause a caller, so a lock that an ending replica does not
/// release is noticed.
const LOCK_TTL: Duration = Duration::from_secs(5);
const HOLD: Duration = Duration::from_millis(20);

/// Runs until a signal. `client` is the number of its operations in the history; without one, it is
/// idle.
pub(crate) fn run(client: Option<u64>, is_light: bool) -> Result<(), Failure> {
    end_with_parent().map_err(Failure::failed)?;
    serve(client, pause(PAUSE, is_light)).map_err(Failure::failed)
}

fn serve(client: Option<u64>, pause: Duration) -> Result<(), Box<dyn Error>> {
    let node = Node::start(Config::from_env()?.persist_by_default("data"))?;
    let _signals = node.end_on_signals()?;
    node.wait_serving(Duration::from_secs(60))?;

    print(&Note::Ready(node.id().to_string()));
    if let Some(client) = client {
        let (writer, contender) = (node.clone(), node.clone());
        thread::spawn(move || write_and_read(&writer, client, pause));
        thread::spawn(move || contend(&contender, pause));
    }
    loop {
        thread::park();
    }
}

fn write_and_read(node: &Node, client: u64, pause: Duration) {
    let print = |operation: &Operation| {
        print(&Note::Operation(lines::to_line(&Record::Operation(operation.clone()))))
    };
    for nth in 0..u64::MAX {
        let operation = begin(client, nth);
        print(&operation);
        print(&perform(node, operation));
        thread::sleep(pause);
    }
}

fn contend(node: &Node, pause: Duration) {
    loop {
        if let Ok(lock) = node.lock("lock", LOCK_TTL) {
            let from = clock::now();
            thread::sleep(HOLD);
            let until = clock::now();
            if !lock.is_lost() {
                print(&Note::Held(Hold { token: lock.token(), from, until }));
            }
        }
        thread::sleep(pause);
    }
}

fn print(note: &Note) {
    // This fails only if the parent has ended, and then this process ends, too.
    let _ = writeln!(io::stdout(), "{}", serde_json::to_string(note).expect("plain data"));
}
