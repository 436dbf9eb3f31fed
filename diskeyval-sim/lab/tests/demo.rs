//! `demo` and `failover`, as their users run them: whole clusters of processes, with faults, and a
//! check of the history.
#![cfg(unix)]

use std::fs::File;
use std::io::{BufRead, BufReader};
use std::process::{Command, Output};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use diskeyval_checker::lines;
use diskeyval_checker::report::check;
use diskeyval_processes::Process;
use rustix::process::Signal;
#[cfg(target_os = "linux")]
use rustix::process::{Pid, kill_process};
use serde_json::Value;

/// How long anything may take on a busy machine. No test waits for it to pass.
const AGES: Duration = Duration::from_secs(120);

/// Several clusters at once would be a test of the machine.
fn alone() -> MutexGuard<'static, ()> {
    static ONE_AT_A_TIME: Mutex<()> = Mutex::new(());
    ONE_AT_A_TIME.lock().unwrap_or_else(PoisonError::into_inner)
}

fn start(args: &[&str]) -> Process {
    Process::start_piped(Command::new(env!("CARGO_BIN_EXE_diskeyval-lab")).args(args))
        .expect("a process")
}

/// What a command said, and with which code it ended.
struct Done {
    code: Option<i32>,
    stdout: String,
    stderr: String,
}

impl Done {
    fn has_succeeded(&self) {
        assert_eq!(self.code, Some(0), "{}\n{}", self.stdout, self.stderr);
    }

    /// The figures in the last line.
    fn figures(&self) -> Value {
        let last =
            self.stdout.lines().last().unwrap_or_else(|| panic!("no report: {}", self.stderr));
        serde_json::from_str(last)
            .unwrap_or_else(|error| panic!("{error}: {}\n{}", self.stdout, self.stderr))
    }

    /// The same, where the history keeps all guarantees.
    fn clean_figures(&self) -> Value {
        let figures = self.figures();
        for name in ["lost", "duplicated", "stale", "other_violations"] {
            assert_eq!(figures[name].as_u64(), Some(0), "{name}: {figures}");
        }
        figures
    }
}

/// Waits for the end of a process, but not for ever.
fn finish(process: Process) -> Done {
    let Output { status, stdout, stderr } = process.finish(b"", AGES).expect("it ends");
    let text = |bytes| String::from_utf8(bytes).expect("text");
    Done { code: status.code(), stdout: text(stdout), stderr: text(stderr) }
}

/// The next line that has this in it.
fn line_with(words: &str, stderr: &mut impl BufRead) -> String {
    let mut line = String::new();
    while !line.contains(words) {
        line.clear();
        assert_ne!(stderr.read_line(&mut line).expect("text"), 0, "it ended too early");
    }
    line
}

#[test]
fn a_demo_loses_its_leader_and_nothing_else() {
    let _alone = alone();
    let file = std::env::temp_dir().join(format!("diskeyval-demo-{}.jsonl", std::process::id()));
    let path = file.to_str().expect("text");
    let done = finish(start(&["demo", "--memory", "--seconds", "6", "--json", "--history", path]));
    let history = lines::read(BufReader::new(File::open(&file).expect("a history")));
    std::fs::remove_file(&file).expect("removed");
    done.has_succeeded();

    let announced = done.stderr.lines().next().unwrap_or_default();
    for words in ["3 node processes", "6 s of load", "Then the check: no write lost"] {
        assert!(announced.contains(words), "{words}: {}", done.stderr);
    }

    let figures = done.clean_figures();
    let figure = |name: &str| figures[name].as_f64().unwrap_or_else(|| panic!("{name}: {figures}"));
    assert_eq!(figures["undecided"], 0, "{figures}");
    for name in ["writes", "reads", "longest_pause_ms", "leader_changes", "disturbances"] {
        assert!(figure(name) > 0.0, "{name}: {figures}");
    }
    assert!(figure("elections") >= 2.0, "{figures}");
    let frozen = |line: &str| line.contains("the leader node-") && line.contains("is frozen");
    assert!(done.stderr.lines().any(frozen), "{}", done.stderr);

    let report = check(&history.expect("a history that is understood"));
    assert!(report.is_clean() && report.undecided.is_empty(), "{report}");
    assert_eq!(report.nodes, 3, "every node reported");
    assert_eq!(report.operations as f64, figure("operations"));
}

#[test]
fn a_recorded_demo_lists_each_fault_with_its_pause_and_ends_with_its_verdict() {
    let _alone = alone();
    let dir = tempfile::tempdir().expect("a directory");
    let path = dir.path().to_str().expect("text");
    let mut process = start(&["demo", "--seconds", "600", "--clients", "3", "--record", path]);
    let mut stderr = BufReader::new(process.stderr.take().expect("piped"));
    line_with("all nodes are back", &mut stderr);
    process.stderr = Some(stderr.into_inner());
    process.signal(Signal::INT).expect("signalled");
    let done = finish(process);
    done.has_succeeded();
    let lines: Vec<&str> = done.stdout.lines().collect();
    let faults: Vec<_> =
        lines.iter().filter_map(|line| line.strip_prefix("at ")?.split_once(" ms   ")).collect();
    let [(_, leader), (_, all), ..] = faults[..] else { panic!("{}", done.stdout) };
    assert!(
        leader.starts_with("the leader node-") && all.starts_with("all nodes are killed"),
        "{}",
        done.stdout
    );
    // Three nodes have had seven processes.
    assert!(!done.stdout.contains("7 nodes"), "{}", done.stdout);
    assert!(lines.last().is_some_and(|line| line.starts_with("PASSED: ")), "{}", done.stdout);
}

#[cfg(target_os = "linux")]
#[test]
fn a_demo_whose_node_ends_unexpectedly_ends_with_that_verdict() {
    let _alone = alone();
    let mut process = start(&["demo", "--memory", "--seconds", "600", "--disturb-every", "0"]);
    let mut stderr = BufReader::new(process.stderr.take().expect("piped"));
    line_with(" leads", &mut stderr);
    process.stderr = Some(stderr.into_inner());
    kill_process(children_of(process.id())[0], Signal::KILL).expect("killed");
    let done = finish(process);
    assert_eq!(done.code, Some(1), "{}", done.stderr);
    assert!(
        done.stdout.lines().last().is_some_and(|line| line.starts_with("FAILED: ")),
        "{}",
        done.stdout
    );
}

#[test]
fn an_interrupt_ends_a_demo_early_with_a_report() {
    let _alone = alone();
    let mut process = start(&["demo", "--seconds", "600", "--json"]);
    let mut stderr = BufReader::new(process.stderr.take().expect("piped"));
    line_with("the leader node-", &mut stderr);
    process.stderr = Some(stderr.into_inner());
    process.signal(Signal::INT).expect("signalled");
    let done = finish(process);
    done.has_succeeded();
    let figures = done.figures();
    assert!(figures["writes"].as_u64() > Some(0), "{figures}");
    assert!(figures["seconds"].as_f64() < Some(600.0), "{figures}");
}

/// Even a process that is suspended when its parent is killed.
#[cfg(target_os = "linux")]
#[test]
fn children_end_with_their_parent() {
    let _alone = alone();
    let mut process = start(&["demo", "--memory", "--seconds", "600"]);
    let mut stderr = BufReader::new(process.stderr.take().expect("piped"));
    line_with("is frozen", &mut stderr);
    let children = children_of(process.id());
    assert_eq!(children.len(), 3, "{children:?}");
    process.kill();
    let end = std::time::Instant::now() + AGES;
    // They are nobody's children now, so their end can only be looked for.
    while let Some(pid) = children.iter().find(|pid| is_alive(**pid)) {
        assert!(std::time::Instant::now() < end, "{pid:?} is still there");
        std::thread::yield_now();
    }
}

/// Writes went on without a pause of note, where the npm package stopped for nine seconds.
#[cfg(target_os = "linux")]
#[test]
fn a_frozen_follower_does_not_slow_the_writes_of_others() {
    let _alone = alone();
    let mut process = start(&["demo", "--seconds", "6", "--disturb-every", "0", "--json"]);
    let mut stderr = BufReader::new(process.stderr.take().expect("piped"));
    let leads = line_with(" leads", &mut stderr);
    // Started in the order of their names.
    let follower = (0..3).find(|number| !leads.contains(&format!("node-{} leads", number + 1)));
    let follower = children_of(process.id())[follower.expect("one that does not lead")];
    kill_process(follower, Signal::STOP).expect("frozen");
    line_with("stopping the clients", &mut stderr);
    kill_process(follower, Signal::CONT).expect("let go on");
    process.stderr = Some(stderr.into_inner());
    let done = finish(process);
    done.has_succeeded();
    let figures = done.figures();
    assert!(figures["longest_pause_ms"].as_f64() < Some(2_000.0), "{figures}");
}

/// A process that has ended, and for which nobody has waited yet, does not count.
#[cfg(target_os = "linux")]
fn is_alive(pid: Pid) -> bool {
    if rustix::process::test_kill_process(pid).is_err() {
        return false;
    }
    let stat =
        std::fs::read_to_string(format!("/proc/{}/stat", pid.as_raw_nonzero())).unwrap_or_default();
    stat.rsplit(')')
        .next()
        .is_some_and(|rest| !rest.trim_start().starts_with(['Z', 'X']) && !rest.is_empty())
}

#[cfg(target_os = "linux")]
fn children_of(parent: u32) -> Vec<Pid> {
    let file = format!("/proc/{parent}/task/{parent}/children");
    let text = std::fs::read_to_string(file).expect("a list of children");
    text.split_whitespace().filter_map(|pid| Pid::from_raw(pid.parse().ok()?)).collect()
}

#[test]
fn a_killed_leader_is_replaced_in_time_and_nothing_is_lost() {
    let _alone = alone();
    let done = finish(start(&["failover", "--rounds", "1", "--json"]));
    let figures = done.clean_figures();
    assert_eq!(figures["rounds"].as_u64(), Some(1), "{figures}");
    assert!(figures["median_ms"].as_f64() > Some(0.0), "{figures}");
    // Whether the aim is met is up to the machine, but the exit code has to say the same as the
    // figures.
    let expected = if figures["within_limits"] == true { 0 } else { 1 };
    assert_eq!(done.code, Some(expected), "{figures}\n{}", done.stderr);
}

/// Each node in turn forgets everything, is taken in again, and nothing that was acknowledged is
/// lost.
#[cfg(unix)]
#[test]
fn a_rolling_restart_in_memory_loses_nothing() {
    let _alone = alone();
    let kills = ["--kills", "--disturb-every", "1", "--disturb-for", "200"];
    let done =
        finish(start(&[&["demo", "--json", "--seconds", "8", "--memory"], &kills[..]].concat()));
    done.has_succeeded();
    let figures = done.clean_figures();
    assert!(figures["disturbances"].as_u64() > Some(1), "{figures}\n{}", done.stderr);
}

/// From three to five and back, the leader among those who go, while others are killed.
#[test]
fn members_come_and_go_under_load_and_nothing_is_lost() {
    let _alone = alone();
    let faults = ["--reshape", "--disturb-every", "2", "--disturb-for", "400"];
    let done = finish(start(&[&["demo", "--json", "--seconds", "15"], &faults[..]].concat()));
    done.has_succeeded();
    let figures = done.clean_figures();
    for (name, least) in [
        ("grown_and_shrunk", 1),
        ("member_changes", 6),
        ("leaders_removed", 1),
        ("disturbances", 2),
    ] {
        assert!(figures[name].as_u64() >= Some(least), "{name}: {figures}\n{}", done.stderr);
    }
    assert_eq!(figures["undecided"], 0, "{figures}");
    assert!(
        done.stderr.contains("know of their removal and started no elections"),
        "{}",
        done.stderr
    );
}

/// Nodes announce where they listen, and could be met there. Who is cut off must be met nowhere.
#[test]
fn a_leader_that_is_cut_off_is_replaced() {
    let _alone = alone();
    let mut process = start(&["demo", "--memory", "--seconds", "600", "--disturb-every", "1"]);
    let mut stderr = BufReader::new(process.stderr.take().expect("piped"));
    let cut_off = line_with("is cut off", &mut stderr);
    let name = cut_off.split_whitespace().find(|word| word.starts_with("node-")).expect("a name");
    let next = line_with("node-", &mut stderr);
    assert!(
        next.contains(" leads in term") && !next.contains(name.trim_end_matches(',')),
        "{cut_off}{next}"
    );
}

#[test]
fn what_cannot_be_is_refused_before_anything_starts() {
    for (args, code, word) in [
        (&["demo", "--nodes", "2"][..], 2, "--nodes"),
        (&["demo", "--disturb-every", "often"], 2, "--disturb-every"),
        (&["demo", "--seconds", "0"], 2, "--seconds"),
        (&["failover", "--rounds", "none"], 2, "--rounds"),
        (&["demo", "--memory", "--data", "x"], 2, "--data"),
        (&["demo", "--memory", "--reshape"], 2, "--reshape"),
        (&["demo", "--nodes", "6", "--reshape"], 2, "--nodes"),
        (&["demo", "--history", "/no/such/directory/file"], 1, "/no/such/directory/file"),
        (&["demo", "--data", env!("CARGO_MANIFEST_DIR")], 1, "is not empty"),
    ] {
        let done = finish(start(args));
        assert_eq!(done.code, Some(code), "{args:?}: {}", done.stderr);
        assert!(done.stderr.contains(word) && done.stdout.is_empty(), "{args:?}: {}", done.stderr);
    }
}
