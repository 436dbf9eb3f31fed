//! The cases that concern a whole process: signals, and the limit of file descriptors. This program
//! starts again to run their node.

use std::env;
use std::fs::File;
use std::os::unix::process::ExitStatusExt;
use std::process::{Command, ExitCode};
use std::sync::mpsc::{self, Receiver};

use diskeyval_core::Config;
use diskeyval_core::host::{raise_file_limit, wait};
use rustix::process::{Resource, Rlimit, Signal, getrlimit, setrlimit};

use super::cases::{connect, is_closed};
use super::{PATIENCE, Running, Start, replicas, single, until};
use crate::processes::{Child, answer, report, requests};

/// The environment variable that makes this program run a node, with one of the values below.
const ROLE: &str = "DISKEYVAL_DUTY";

/// Run a node that ends on signals.
const REPLICA: &str = "replica";

/// Hold a lock until it is lost.
const HOLDER: &str = "holder";

/// Run a node with few file descriptors, and open files on request.
const SCARCE: &str = "scarce";

const FILE_LIMIT: u64 = 128;

/// Runs a node, if a case has started this process.
pub(super) fn serve_as_child(start: Start<'_>) -> Option<ExitCode> {
    let role = env::var(ROLE).ok()?;
    let (config, requests) = requests::<Config, ()>().expect("a case has started this process");
    if role == SCARCE {
        setrlimit(
            Resource::Nofile,
            Rlimit { current: Some(FILE_LIMIT), ..getrlimit(Resource::Nofile) },
        )
        .expect("a lower limit");
    }
    let running = start(config);
    let _signals = running.handle.end_on_signals().expect("signals can be handled");
    if role == HOLDER {
        let lock = wait(running.handle.lock("job", 10 * PATIENCE)).expect("it is free");
        report(&"started");
        wait(lock.lease().lost());
        report(&"lost");
    } else {
        report(&"started");
    }
    for request in requests {
        let files: Result<Vec<File>, _> = (0..8).map(|_| File::open("/dev/null")).collect();
        answer(request.number, &files.is_ok());
    }
    Some(ExitCode::FAILURE)
}

/// Starts a node in another process, and returns the process with its further reports.
fn spawn(role: &str, config: &Config) -> (Child, Receiver<Option<String>>) {
    let (sender, reports) = mpsc::channel();
    let mut program = Command::new(env::current_exe().expect("this program"));
    let child =
        Child::start(program.env(ROLE, role), config, move |report| drop(sender.send(report)))
            .expect("a process");
    assert_eq!(reports.recv_timeout(PATIENCE), Ok(Some("started".into())));
    (child, reports)
}

fn terminate(child: &Child) {
    child.process().signal(Signal::TERM).expect("the process runs");
    let status = child.wait(PATIENCE).expect("the process ends");
    assert_eq!(status.signal(), Some(Signal::TERM.as_raw()), "{status}");
}

pub(super) fn signal_hands_over(start: Start<'_>) {
    let configs = replicas::<4>();
    let ports = configs.each_ref().map(|config| config.port);
    let [leaving, others @ ..] = configs;
    let (leaving, _) = spawn(REPLICA, &leaving);
    let [stays, _also_stays, _successor] = others.map(start).map(Running::serving);
    until("three vote", || stays.voters() == ports[..3]);
    terminate(&leaving);
    until("the successor has the role", || stays.voters() == ports[1..]);
}

pub(super) fn signal_tells_the_holder(_: Start<'_>) {
    let (holder, reports) = spawn(HOLDER, &single());
    terminate(&holder);
    assert_eq!(reports.recv(), Ok(Some("lost".into())), "the holder has died untold");
}

pub(super) fn descriptors_are_reserved(_: Start<'_>) {
    let mut config = single();
    // Neither of these closes a connection of the flood.
    config.limits.max_strangers = 200;
    config.rpc_timeout = 2 * PATIENCE;
    let (node, _) = spawn(SCARCE, &config);
    raise_file_limit();
    let mut flood: Vec<_> = (0..200).map(|_| connect(config.port)).collect();
    // The oldest give way, so by then the node has accepted nearly all.
    assert!(is_closed(&mut flood[100]), "the node keeps every connection that it can");
    until("files can be opened", || node.ask(&()).recv_timeout(PATIENCE) == Ok(true));
}
