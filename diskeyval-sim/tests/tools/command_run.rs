//! Tests the subcommands that run plans: `sim run`, `replay`, `hunt` and `shrink`.

use std::fs;
use std::path::{Path, PathBuf};

use diskeyval_sim::plan::Plan;

use crate::common;
use crate::common::{prints, refuses, scratch, word_after};
use crate::repeats::repeats;

/// A seed with options that make it fast.
const SHORT: [&str; 5] = ["run", "--seed", "7", "--time", "2s"];

/// A cluster that can have no leader: its messages take longer than an election timeout.
const HOPELESS: &str = "diskeyval schedule 2\nnodes 3\nhostile 2s\ndelay 2s 2s\nat 300ms client 1 \
                        asks n1 set k0 within 2s\nat 500ms crash n2 for 100ms\n";

fn path(file: &Path) -> &str {
    file.to_str().expect("a plain path")
}

fn file(name: &str, text: &str) -> PathBuf {
    let file = scratch(name);
    fs::write(&file, text).expect("it is written");
    file
}

#[test]
fn a_run_that_passes_prints_its_settings_and_its_digest() {
    let printed = prints(0, &SHORT);
    assert!(printed.starts_with("faults: "), "{printed}");
    assert_eq!(printed.lines().nth(1), Some("verdict: passed"), "{printed}");
    for word in ["noise ", "nodes ", "hostile 2s", "core n", "rest ", "delay ", "disk "] {
        assert!(printed.lines().any(|line| line.starts_with(word)), "no {word:?}: {printed}");
    }
    assert_eq!(word_after(&printed, "digest ").len(), 32);
    assert!(printed.ends_with("no rule is violated\n"), "{printed}");
}

#[test]
fn fixed_options_are_respected() {
    let wished = [
        "run",
        "--seed",
        "1",
        "--nodes",
        "4",
        "--time",
        "1.5s",
        "--faults",
        "crash, wipe",
        "--plan",
    ];
    let plan = Plan::parse(&prints(0, &wished)).expect("a schedule");
    assert_eq!((plan.setting.nodes, plan.setting.hostile.as_millis()), (4, 1500));
    let faults =
        |plan: &Plan| plan.to_string().lines().filter(|line| line.contains(" for ")).count();
    let of = |names: &str| {
        prints(0, &["run", "--seed", "1", "--time", "60s", "--faults", names, "--plan"])
    };
    assert_eq!(faults(&Plan::parse(&of("none")).expect("a schedule")), 0);
    assert!(faults(&Plan::parse(&of("all")).expect("a schedule")) > 0);
}

#[test]
fn a_printed_plan_replays_the_same_run() {
    for seed in ["7", "8", "9"] {
        let typed = ["run", "--seed", seed, "--time", "2s"];
        let schedule =
            file(&format!("{seed}.schedule"), &prints(0, &[&typed[..], &["--plan"]].concat()));
        assert_eq!(prints(0, &["replay", path(&schedule)]), prints(0, &typed));
    }
}

#[test]
fn the_requested_files_are_written() {
    let [trace, history, html] = ["run.trace", "run.jsonl", "run.html"].map(scratch);
    let wanted = ["--trace", path(&trace), "--history", path(&history), "--html", path(&html)];
    let printed = prints(0, &[&SHORT[..], &wanted].concat());
    assert_eq!(printed, prints(0, &SHORT), "looking on changes nothing");

    let trace = fs::read_to_string(trace).expect("a trace");
    assert!(
        trace.lines().next().is_some_and(|line| line.ends_with("    starts (run 1)")),
        "{trace:.200}"
    );
    assert!(trace.contains("==    the recovery phase begins"));

    let report = prints(0, &["check", path(&history)]);
    assert!(report.contains("every answer has an explanation"), "{report}");
    let operations: u64 =
        report.split(' ').next().and_then(|word| word.parse().ok()).expect("a number");
    assert!(operations > 10, "{report}");

    let page = fs::read_to_string(html).expect("a page");
    assert!(
        page.starts_with("<!doctype html>") || page.starts_with("<!DOCTYPE html>"),
        "{page:.100}"
    );
    assert!(page.contains("--seed 7") && page.trim_end().ends_with("</html>"));

    let shown = prints(0, &[&SHORT[..], &["--trace", "-"]].concat());
    assert!(shown.contains(&trace), "on standard output it is the same trace");
}

#[test]
fn a_file_that_cannot_be_written_is_an_error() {
    for option in ["--trace", "--history", "--html"] {
        for place in ["no/such/folder/file", "."] {
            let complaint = refuses(&[&SHORT[..], &[option, place]].concat());
            assert!(complaint.contains(&format!("{place}: ")), "{complaint}");
        }
        if Path::new("/dev/full").exists() {
            let complaint = refuses(&[&SHORT[..], &[option, "/dev/full"]].concat());
            assert!(complaint.contains("/dev/full: "), "{complaint}");
        }
    }
}

#[test]
fn a_file_that_cannot_be_written_does_not_affect_the_others() {
    let complaint = refuses(&[&SHORT[..], &["--html", "./one", "--history", "one"]].concat());
    assert!(complaint.contains("one: it is named twice"), "{complaint}");
    assert!(!Path::new("one").exists());
    if Path::new("/dev/full").exists() {
        let history = scratch("beside.jsonl");
        let complaint =
            refuses(&[&SHORT[..], &["--html", "/dev/full", "--history", path(&history)]].concat());
        assert!(complaint.contains("/dev/full: "), "{complaint}");
        assert!(prints(0, &["check", path(&history)]).contains("every answer has an explanation"));
    }
}

/// The answers to clients come from two clusters, so they are no history of one store.
#[test]
fn no_history_is_written_if_a_new_cluster_is_forced() {
    let file = scratch("none.jsonl");
    let schedule = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/schedules/goes-on-alone.schedule");
    let complaint = refuses(&["replay", schedule, "--history", path(&file)]);
    assert!(complaint.contains("a new cluster is forced"), "{complaint}");
    assert!(!file.exists());
}

#[test]
fn a_faulty_line_is_quoted_as_short_text() {
    let line = format!("\x1b[2J{}\x07", "ä".repeat(50_000));
    let schedule = file("escapes.schedule", &format!("diskeyval schedule 2\n{line}"));
    let history = file("escapes.jsonl", r#"{"\u001b[2J":1}"#);
    for arguments in [["replay", path(&schedule)], ["check", path(&history)]] {
        let complaint = refuses(&arguments);
        assert!(complaint.contains("\\x1b[2J") && complaint.len() < 3000, "{complaint}");
        assert!(!complaint.trim_end().contains(char::is_control), "{complaint:?}");
    }
    assert!(refuses(&["replay", path(&schedule)]).contains("is not understood"));
}

#[test]
#[cfg(unix)]
fn an_endless_file_is_refused_with_the_limit() {
    for command in ["replay", "explore"] {
        assert!(refuses(&[command, "/dev/zero"]).contains("limit of 64 MiB"), "{command}");
    }
    assert!(refuses(&["check", "/dev/zero"]).contains("line 1: longer than"));
}

#[test]
fn an_invalid_schedule_is_refused_with_a_remedy() {
    assert!(
        refuses(&["replay", "no/such.schedule"])
            .contains("`sim run --seed 0 --plan` prints a schedule")
    );
    for (name, lines, remedy) in [
        ("empty", "", "nothing in it"),
        ("other", "hello", "line 1: a schedule begins with the line `diskeyval schedule 2`"),
        ("word", "$\nnodes 3\ncluster 3", "line 3: `cluster 3` is not understood"),
        ("torn", "$\nnodes 3\nat 1s crash n1", "line 3: the form of this fault is `crash n1 for"),
        ("fault", "$\nat 1s crahs n1 for 1s", "line 2: there is no fault \"crahs\""),
        (
            "verb",
            "$\nat 1s client 1 asks n1 got k0 within 2s",
            "line 2: nobody can ask \"got\": say get, ",
        ),
        ("span", "$\nhostile 3", "say 2s, 1.5s, 300ms, 20us, 5m or 1h"),
        ("negative", "$\ntorn -1", "is no number that fits here"),
        ("rest", "$\nrest well", "say fine, dead"),
        ("none", "$\nnodes 0", "take 1 to 7"),
        ("many", "$\nnodes 8", "take 1 to 7"),
        ("minority", "$\nnodes 5\ncore n1 n2", "a core of 2 is no majority of 5: name 3 at least"),
        ("nobody", "$\nnodes 3\ncore", "name 2 at least"),
        ("twice", "$\nnodes 3\ncore n1 n1 n2", "each once"),
        ("stranger", "$\nnodes 3\ncore n1 n2 n9", "some of the 3 nodes"),
        ("upside-down", "$\ndelay 2s 1s", "the shorter first"),
        ("beat", "$\nheartbeat 200ms", "at most a third of the election timeout"),
        ("eternity", "$\nhostile 90000s", "at most a day"),
        ("elsewhere", "$\nnodes 3\nat 1s crash n4 for 1s", "say n1 to n3"),
    ] {
        let schedule =
            file(&format!("bad-{name}.schedule"), &lines.replace('$', "diskeyval schedule 2"));
        for command in [&["replay"][..], &["shrink", "--file"]] {
            let complaint = refuses(&[command, &[path(&schedule)]].concat());
            assert!(complaint.contains(remedy), "{name}: {complaint}");
            assert!(complaint.contains(path(&schedule)), "{name}: {complaint}");
        }
    }
}

#[test]
fn a_failing_run_exits_with_1_and_prints_how_to_repeat_it() {
    let schedule = file("hopeless.schedule", HOPELESS);
    let printed = prints(1, &["replay", path(&schedule)]);
    assert!(
        printed.contains("violated: V1: the surviving majority holds no election within"),
        "{printed}"
    );
    assert!(printed.starts_with("faults: 1 crash\nverdict: failed, V1 is violated\n"), "{printed}");
    assert!(printed.contains(". The nodes report: no leader: "), "{printed}");
    assert!(
        printed.ends_with(&format!("replay: cargo sim replay {}\n", path(&schedule))),
        "{printed}"
    );
}

#[test]
fn a_shrunk_schedule_violates_the_same_rule() {
    let (large, small) = (file("large.schedule", HOPELESS), scratch("small.schedule"));
    let printed =
        prints(1, &["shrink", "--file", path(&large), "--out", path(&small), "--tries", "100"]);
    assert!(printed.contains("# 0 of 2 actions are left"), "{printed}");
    assert!(
        printed.ends_with(&format!("replay: cargo sim replay {}\n", path(&small))),
        "{printed}"
    );
    let shrunk = fs::read_to_string(&small).expect("it was written");
    assert!(shrunk.contains("# violated: V1: "), "{shrunk}");
    assert!(prints(1, &["replay", path(&small)]).contains("violated: V1: "));
    // Without a file, the schedule is printed. It is also printed if the file cannot be written,
    // since it may have taken long to find.
    assert_eq!(prints(1, &["shrink", "--file", path(&large), "--tries", "100"]), shrunk);
    let lost = common::sim(
        &["shrink", "--file", path(&large), "--tries", "100", "--out", "no/such/folder/x"],
        "",
    );
    assert_eq!((lost.status.code(), common::told(&lost.stdout)), (Some(2), shrunk));
}

#[test]
fn a_plan_that_passes_is_not_shrunk() {
    let complaint = refuses(&["shrink", "--seed", "7", "--time", "2s"]);
    assert!(
        complaint.contains("this run violates no rule, so there is nothing to shrink"),
        "{complaint}"
    );
}

#[test]
fn a_hunt_prints_its_coverage_and_a_summary() {
    let seeds = repeats("1..6", "4..9");
    let printed = prints(0, &["hunt", "--seeds", seeds, "--time", "2s", "--jobs", "2"]);
    for row in [
        "fault: crash",
        "role: candidate to leader",
        "word: append reaches a follower",
        "dial: connected",
    ] {
        let line = printed.lines().find(|line| line.ends_with(&format!("  {row}")));
        let count = line
            .and_then(|line| line.trim_start().split(' ').next())
            .and_then(|word| word.parse().ok());
        assert!(
            count.is_some_and(|count: u64| row == "fault: crash" || count > 0),
            "{row}: {printed}"
        );
    }
    for word in [
        "\n5 seeds in ",
        " simulated hours",
        " simulated seconds per second and thread",
        " requests, ",
        "digest of all runs ",
    ] {
        assert!(printed.contains(word), "no {word:?}: {printed}");
    }
    assert!(printed.ends_with("no rule is violated\n"), "{printed}");
    let digest = word_after(&printed, "digest of all runs ");
    let alone = prints(0, &["hunt", "--seeds", seeds, "--time", "2s", "--jobs", "1"]);
    assert_eq!(word_after(&alone, "digest of all runs "), digest, "threads change nothing");
}

#[test]
fn an_event_that_no_seed_reaches_fails_a_hunt_only_on_request() {
    let printed = prints(0, &["hunt", "--seeds", "1..2"]);
    assert!(
        printed.contains("never reached: ") && printed.ends_with("no rule is violated\n"),
        "{printed}"
    );
    let printed = prints(1, &["hunt", "--seeds", "1..2", "--require-coverage"]);
    assert!(printed.contains("never reached: "), "{printed}");
}

#[test]
fn a_kind_of_run_stands_for_its_seeds() {
    let plan = |seed: &str| prints(0, &["run", "--seed", seed, "--plan"]);
    assert_eq!(plan("discovery:7"), plan("9223372036854775815"));
    let hunted = prints(
        0,
        &["hunt", "--seeds", "load:3..", "--time", "1s", "--jobs", "1", "--time-limit", "1ms"],
    );
    assert!(hunted.contains(" seeds: load:3.."), "{hunted}");
}
