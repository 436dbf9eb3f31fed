//! The program of the README, as real processes with the variables of the README.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Write};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::os::unix::process::ExitStatusExt;
use std::process::{self, Command, Stdio};
use std::sync::mpsc;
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

/// Returns the variables of the README's line with this command. In the process of the program,
/// runs that and does not return.
fn variables_before(command: &str) -> Variables {
    if env::var_os(IS_THE_PROGRAM).is_some() {
        // A write above the limit for the size of files then fails, and does not kill the process.
        signal_hook::flag::register(signal_hook::consts::SIGXFSZ, std::sync::Arc::default())
            .expect("a handler");
        program::run();
        process::exit(0);
    }
    let readme = fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../../README.md"))
        .expect("readable");
    let block = format!("```rust,no_run\n{}```", include_str!("readme/program.rs"));
    assert!(
        readme.contains(&block),
        "the README has another program than tests/nodes/readme/program.rs"
    );
    let line = readme
        .lines()
        .find(|line| line.starts_with("DISKEYVAL_") && line.contains(command))
        .expect(command);
    line.split(' ')
        .map_while(|word| word.split_once('='))
        .map(|(name, value)| (name.into(), value.into()))
        .collect()
}

fn start(variables: &Variables, working_dir: &Scratch) -> common::Node {
    common::Node::of(&mut command(variables, working_dir))
}

fn command(variables: &Variables, working_dir: &Scratch) -> Command {
    let mut command = common::this_test();
    command.env(IS_THE_PROGRAM, "").envs(variables).current_dir(working_dir.path());
    command
}

/// Returns the token in a line of the program, if its write was applied.
fn token_in(line: &str) -> Option<u64> {
    line.rsplit_once("token ")?.1.strip_suffix(": Ok(true)")?.parse().ok()
}

/// Waits until one of the programs has written. Returns its place and its token.
fn next_write<'p>(programs: impl Iterator<Item = &'p common::Node> + Clone) -> (usize, u64) {
    let mut found = None;
    until("a holder writes", || {
        found = programs
            .clone()
            .enumerate()
            .find_map(|(place, it)| Some((place, token_in(&it.try_answer()?)?)));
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
    variables.insert("DISKEYVAL_CONFIG".into(), "node.json".into());
    let (working_dir, mut last) = (Scratch::new(), 0);
    let data = working_dir.file("data");
    for round in 1..=3 {
        let mut program = start(&variables, &working_dir);
        program.error_with("DISKEYVAL_CONFIG has no effect");
        assert!(!has_lock(&data, last), "the lock waits for its time to live");
        let (_, token) = next_write([&program].into_iter());
        assert!(token > last && has_lock(&data, token) && sent(&data) >= round);
        last = token;
        end(&mut program, Signal::INT);
    }
}

#[test]
#[cfg(target_os = "linux")]
fn it_fails_after_a_disk_error_and_not_after_a_shutdown() {
    use rustix::process::{Resource, Rlimit, prlimit};
    let (variables, working_dir) = (variables_before("cargo run"), Scratch::new());
    // The exit of the program races with the answer to `ctl`.
    for _ in 0..10 {
        let mut program = start(&variables, &working_dir);
        next_write([&program].into_iter());
        let output = run(&["ctl", "--data", &working_dir.file("data"), "shutdown"]);
        assert!(output.status.success(), "{}", text(&output.stderr));
        assert_eq!(program.ended().code(), Some(0));
    }

    let mut program = start(&variables, &working_dir);
    next_write([&program].into_iter());
    prlimit(Some(program.pid()), Resource::Fsize, Rlimit { current: Some(0), maximum: Some(0) })
        .expect("a limit");
    program.error_with("the program ends without an error: Refused(Halted(Storage(Failed");
    assert!(!program.ended().success());
}

#[test]
fn it_works_on_while_its_log_fails_or_blocks() {
    let variables = variables_before("cargo run");
    for has_reader in [false, true] {
        let (reader, mut log) = UnixStream::pair().expect("sockets");
        log.set_nonblocking(true).expect("an option");
        while log.write(b"\n").is_ok() {}
        log.set_nonblocking(false).expect("an option");
        let (_reader, working_dir) = (has_reader.then_some(reader), Scratch::new());
        let mut command = command(&variables, &working_dir);
        let mut program = common::spawn(command.stdout(Stdio::piped()).stderr(OwnedFd::from(log)));
        let mut lines =
            BufReader::new(program.stdout.take().expect("piped")).lines().map_while(Result::ok);
        let (found, has_written) = mpsc::channel();
        // The node has logged its election by then.
        thread::spawn(move || found.send(lines.any(|line| token_in(&line).is_some())));
        assert_eq!(has_written.recv_timeout(common::PATIENCE), Ok(true));
    }
}

#[test]
fn its_client_gets_in_by_a_certificate_of_its_own() {
    let readme = include_str!("../../../../README.md");
    let (dir, [port]) = (Scratch::new(), ports());
    let typed = |start: &str, end: char| {
        let line = &readme[readme.find(start).expect(start)..];
        let mut command = common::diskeyval();
        command
            .args(line[..line.find(end).expect("an end")].split(' ').skip(1))
            .current_dir(dir.path());
        command
    };
    fs::write(dir.file("secret"), secret()).expect("written");
    assert!(typed("diskeyval certs --dir", '`').output().expect("it runs").status.success());
    let mut node = common::diskeyval();
    let address = format!("127.0.0.1:{port}");
    node.args([
        "node",
        "--id",
        "n1",
        "--listen",
        &address,
        "--secret-file",
        "secret",
        "--temporary",
        "--allow-client",
        "web",
    ]);
    let _node = common::Node::of(node.current_dir(dir.path()));

    let (_, client) = readme.split_once("ClientConfig::new(\"web\")").expect("a client");
    let (client, _) = client.split_once("```").expect("its end");
    assert!(!client.contains("secret"), "{client}");
    let files: Vec<_> = client
        .split('"')
        .filter(|text| text.ends_with(".pem"))
        .map(|name| dir.file(name))
        .collect();
    let config =
        diskeyval_mio::ClientConfig::new("web").and_then(|config| config.node("127.0.0.1", port));
    let config = config.expect("valid").tls_files(&files[0], &files[1], &files[2]);
    let client = diskeyval_mio::Client::connect(config).expect("usable files");
    client.with_timeout(common::PATIENCE).set("greeting", "hello").expect("it is let in");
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
        assert!(
            (0..3).all(|replica| sent(&volume(replica)) > counted),
            "the counter has gone back"
        );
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
