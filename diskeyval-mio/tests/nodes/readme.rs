//! The program of the README, as real processes with the variables of the README.

use std::collections::BTreeMap;
use std::os::unix::process::ExitStatusExt;
use std::process::{self, Command};
use std::{env, fs, thread};

use rustix::process::Signal;

use crate::common::{self, Scratch, ports, run, text, until};
use crate::discovery::secret;

#[allow(clippy::print_stdout, reason = "the README prints")]
mod program {
    include!("readme/program.rs");

    pub(super) fn run() {
        main().expect("the program ends without an error");
    }
}

const IS_THE_PROGRAM: &str = "IS_THE_PROGRAM_OF_THE_README";

type Variables = BTreeMap<String, String>;

/// Returns the variables of the README's line with this command. In the process of the program, runs that and does not return.
fn variables_before(command: &str) -> Variables {
    if env::var_os(IS_THE_PROGRAM).is_some() {
        program::run();
        process::exit(0);
    }
    let readme = fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../README.md")).expect("readable");
    let block = format!("```rust,no_run\n{}```", include_str!("readme/program.rs"));
    assert!(readme.contains(&block), "the README has another program than tests/nodes/readme/program.rs");
    let line =
        readme.lines().find(|line| line.starts_with("DISKEYVAL_") && line.contains(command)).expect(command);
    line.split(' ')
        .map_while(|word| word.split_once('='))
        .map(|(name, value)| (name.into(), value.into()))
        .collect()
}

fn start(variables: &Variables, working_dir: &Scratch) -> common::Node {
    let mut command = Command::new(env::current_exe().expect("this program"));
    command.args(["--exact", thread::current().name().expect("the test"), "--nocapture"]);
    common::Node::of(command.env(IS_THE_PROGRAM, "").envs(variables).current_dir(working_dir.path()))
}

/// Returns the token in a line of the program, if its write was applied.
fn token_in(line: &str) -> Option<u64> {
    line.rsplit_once("token ")?.1.strip_suffix(": Ok(true)")?.parse().ok()
}

/// Waits until one of the programs has written. Returns its place and its token.
fn next_write<'p>(programs: impl Iterator<Item = &'p common::Node> + Clone) -> (usize, u64) {
    let mut found = None;
    until("a holder writes", || {
        found =
            programs.clone().enumerate().find_map(|(place, it)| Some((place, token_in(&it.try_answer()?)?)));
        found.is_some()
    });
    found.expect("just looked")
}

fn ctl(dir: &str, command: &[&str]) -> String {
    let mut answer = String::new();
    until("the node answers", || {
        let output = run(["ctl", "--data", dir].iter().chain(command));
        answer = text(&output.stdout);
        output.status.success()
    });
    answer
}

fn sent(dir: &str) -> usize {
    ctl(dir, &["get", "sent"]).trim().trim_start_matches("value ").parse().expect("a number")
}

fn has_lock(dir: &str, token: u64) -> bool {
    ctl(dir, &["locks"]).contains(&format!("\"token\":{token}"))
}

fn end(program: &mut common::Node, signal: Signal) {
    program.signal(signal);
    assert_eq!(program.ended().signal(), Some(signal.as_raw()));
}

#[test]
fn alone_it_keeps_its_counter_and_shows_warnings() {
    let mut variables = variables_before("cargo run");
    variables.insert("DISKEYVAL_DATADIR".into(), "mistyped".into());
    let (working_dir, mut last) = (Scratch::new(), 0);
    let data = working_dir.file("data");
    for round in 1..=3 {
        let mut program = start(&variables, &working_dir);
        program.error_with("did you mean DISKEYVAL_DATA?");
        assert!(!has_lock(&data, last), "the lock waits for its time to live");
        let (_, token) = next_write([&program].into_iter());
        assert!(token > last && has_lock(&data, token) && sent(&data) >= round);
        last = token;
        end(&mut program, Signal::INT);
    }
}

#[test]
fn three_replicas_are_replaced_one_by_one() {
    let of_readme = variables_before("./app");
    let (volumes, secret) = (Scratch::new(), secret());
    let addresses = ports::<3>().map(|port| format!("127.0.0.1:{port}"));
    let volume = |replica: usize| volumes.file(&(replica % 3).to_string());
    let container = |replica: usize| {
        let (working_dir, mut variables) = (Scratch::new(), of_readme.clone());
        fs::write(working_dir.file(&variables["DISKEYVAL_SECRET_FILE"]), &secret).expect("written");
        *variables.get_mut("DISKEYVAL_DISCOVER").expect("a name") = addresses.join(",");
        *variables.get_mut("DISKEYVAL_DATA").expect("a volume") = volume(replica);
        // The replicas share one machine.
        variables.insert("DISKEYVAL_LISTEN".into(), addresses[replica].clone());
        (start(&variables, &working_dir), working_dir)
    };
    let mut replicas = [0, 1, 2].map(container);
    assert_eq!(ctl(&volume(0), &["init"]), "ok\n");
    let (mut is_replaced, mut last, mut counted) = ([false; 3], 0, 0);
    // Each replica is replaced while it holds the lock.
    loop {
        let (holder, token) = next_write(replicas.iter().map(|(program, _)| program));
        assert!(token > last && has_lock(&volume(holder), token));
        assert!((0..3).all(|replica| sent(&volume(replica)) > counted), "the counter has gone back");
        if is_replaced == [true; 3] {
            break;
        }
        end(&mut replicas[holder].0, Signal::TERM);
        assert!(!has_lock(&volume(holder + 1), token), "the lock waits for its time to live");
        assert!(!replicas[holder].1.0.join("data").exists(), "the data is not on the volume");
        (replicas[holder], is_replaced[holder]) = (container(holder), true);
        (last, counted) = (token, counted + 1);
    }
}
