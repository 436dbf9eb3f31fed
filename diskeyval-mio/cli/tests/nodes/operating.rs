//! The everyday commands of an operator, through `ctl` and `client`, against `diskeyval dev`.

use std::fs;
use std::path::Path;
use std::process::Output;

use rustix::process::Signal;
use serde_json::Value;

use crate::common::dev::Dev;
use crate::common::job::Job;
use crate::common::*;

const CALLERS: [&str; 2] = ["ctl", "client"];

fn with_input(dev: &Dev, caller: &str, args: &[&str], input: &[u8]) -> Output {
    run_with_input(&mut dev.command(caller, args), input)
}

fn json(dev: &Dev, caller: &str, command: &str) -> Value {
    serde_json::from_str(&dev.ask(caller, &[command])).expect("JSON")
}

#[test]
fn dev_cleans_up_or_keeps_its_data() {
    for signal in [Signal::INT, Signal::HUP] {
        let mut dev = Dev::start(&[]);
        assert!(Path::new(&dev.dir).is_dir());
        assert_eq!(dev.process.ends_on(signal), Some(0));
        assert!(!Path::new(&dev.dir).exists());
    }
    let kept = Scratch::new();
    let mut dev = Dev::start(&["--data", kept.path()]);
    dev.ask("ctl", &["set", "a", "b"]);
    assert_eq!(dev.process.ends_on(Signal::TERM), Some(0));
    // Other processes have its ports now.
    let _taken = std::net::TcpListener::bind(&dev.address);
    let again = Dev::start(&["--data", kept.path()]);
    assert_ne!(again.address, dev.address);
    assert_eq!(again.ask("client", &["get", "a"]), "value b\n");
    fails(&["dev", "--data", &kept.file("n1")], 2, ["has files that `dev` has not made"]);
}

#[test]
fn any_bytes_go_in_from_a_file_and_come_out_raw() {
    let dev = Dev::start(&[]);
    let largest: Vec<u8> = (0..=255).cycle().take(1 << 20).collect();
    for (caller, value) in CALLERS
        .into_iter()
        .flat_map(|caller| [&largest[..], b"", b"a\\x41\r\n"].map(|value| (caller, value)))
    {
        assert!(with_input(&dev, caller, &["setfile", "a \"key\"", "-"], value).status.success());
        let read = dev.command(caller, &["get", "--raw", "a \"key\""]).output().expect("it runs");
        assert!(read.status.success() && read.stdout == value, "{caller}: {} bytes", value.len());
    }
    let absent = dev.ctl(&["get", "--raw", "nothing"]);
    assert_eq!((absent.status.code(), &absent.stdout[..]), (Some(5), &b""[..]));
    fs::write(dev.scratch.file("large"), [&largest[..], b"!"].concat()).expect("a file");
    dev.fails("ctl", &["setfile", "k", "~/large"], 1, "the limit is 1048576");
    dev.fails("ctl", &["setfile", "k", "missing"], 2, "cannot read missing");
}

#[test]
fn prefixes_of_many_pages_are_listed_exported_imported_and_deleted() {
    let dev = Dev::start(&[]);
    // Long keys, so that a page of them is too large for one batch.
    let key = |number: usize| {
        format!("p/{number:04}{}", if number < 1000 { "x".repeat(3000) } else { String::new() })
    };
    let lines: String = (0..5000)
        .map(|number| format!("{{\"key\":\"{}\",\"valueHex\":\"ff{number:04}\"}}\n", key(number)))
        .collect();
    dev.ask("ctl", &["set", "q", "stays"]);
    for caller in CALLERS {
        assert!(
            text(&with_input(&dev, caller, &["import", "-"], lines.as_bytes()).stdout)
                .ends_with(" 5000\n")
        );
        assert!(dev.ask(caller, &["keys", "p/"]).lines().eq((0..5000).map(key)), "{caller}");
        assert!(dev.ask("ctl", &["export", "p/"]) == lines, "{caller}");
        assert!(dev.ask(caller, &["delete", "--prefix", "p/"]).ends_with(" 5000\n"), "{caller}");
        assert_eq!(dev.ask(caller, &["keys", ""]), "q\n");
    }
}

#[test]
fn an_export_keeps_ttls_and_leaves_out_locks() {
    let dev = Dev::start(&[]);
    dev.ask("ctl", &["setex", "600", "session", "ada"]);
    let _job = Job::of(&mut dev.command("ctl", &[]), "jobs").running();
    let done = dev.ctl(&["export", "", "all.jsonl"]);
    assert_eq!(
        [text(&done.stdout), text(&done.stderr)],
        ["ok 1\n", "1 key is left out: held by a lease or lock\n"]
    );
    assert_eq!(text(&dev.ctl(&["export", "session"]).stderr), "");
    dev.fails("ctl", &["export", "", "all.jsonl"], 1, "exists already");
    assert_eq!(dev.ask("client", &["export", "", "of-client.jsonl"]), "ok 1\n");

    dev.ask("ctl", &["delete", "session"]);
    let exported = fs::read_to_string(dev.scratch.file("all.jsonl")).expect("the export");
    let wrong = with_input(
        &dev,
        "ctl",
        &["import", "-"],
        format!("{exported}{{\"key\":\"b\",\"valeu\":\"hidden\"}}").as_bytes(),
    );
    let error = text(&wrong.stderr);
    assert!(
        wrong.status.code() == Some(2) && error.contains("line 2") && !error.contains("hidden"),
        "{error}"
    );
    assert_eq!(dev.ask("ctl", &["count", "session"]), "count 0\n");
    // As PowerShell saves it.
    let utf16: Vec<u8> = format!("\u{feff}# saved\r\n{exported}")
        .encode_utf16()
        .flat_map(u16::to_le_bytes)
        .collect();
    assert!(with_input(&dev, "ctl", &["import", "-"], &utf16).status.success());
    let ttl: f64 = dev
        .ask("ctl", &["ttl", "session"])
        .trim_start_matches("ttl ")
        .trim()
        .parse()
        .expect("a TTL");
    assert!((1.0..=600.1).contains(&ttl), "{ttl}");
}

#[test]
fn a_forced_unlock_tells_the_holder_and_passes_the_lock_on() {
    let dev = Dev::start(&[]);
    for (holder, breaker) in [("client", "ctl"), ("ctl", "client")] {
        let begin = |caller, command: &[&str]| {
            Node::of(&mut dev.command(caller, &[&["lock", "a job", "60"], command].concat()))
        };
        let mut stuck = begin(holder, &["sh", "-c", "echo $DISKEYVAL_LOCK_TOKEN; exec sleep 600"]);
        let token = stuck.answer();
        let mut next = begin("ctl", &["true"]);
        until("the next process waits", || {
            json(&dev, breaker, "locks")[0]["waiters"][0]["name"] == "n1"
        });
        let queue = &json(&dev, breaker, "locks")[0];
        assert_eq!(
            (&queue["lock"], queue["holder"]["token"].to_string()),
            (&"a job".into(), token.clone())
        );
        assert!(queue["holder"]["ageSeconds"].is_u64(), "{queue}");

        dev.fails(breaker, &["unlock", "--force", "a job", "1"], 1, "the token 1 does not hold");
        assert!(
            dev.ask(breaker, &["unlock", "--force", "a job", &token])
                .starts_with(&format!("ok {token} "))
        );
        assert_eq!((stuck.ended().code(), next.ended().code()), (Some(123), Some(0)));
        dev.fails(breaker, &["unlock", "--force", "a job"], 1, "nobody holds the lock");
    }
}

#[test]
fn health_and_status_follow_the_members() {
    let dev = Dev::start(&[]);
    let at =
        |node: &str, command: &str| dev.ctl(&["--data", &format!("{}/{node}", dev.dir), command]);
    for status in [
        json(&dev, "client", "status"),
        serde_json::from_slice(&at("n2", "status").stdout).expect("JSON"),
    ] {
        let members = status["members"].as_array().expect("members");
        assert!(
            members.len() == 3
                && members.iter().all(|member| member["version"] == env!("CARGO_PKG_VERSION")),
            "{status}"
        );
    }
    let is = |code: i32, word: &str| {
        for caller in CALLERS {
            until(word, || {
                let done = dev.command(caller, &["health"]).output().expect("it runs");
                done.status.code() == Some(code) && text(&done.stdout).starts_with(word)
            });
        }
    };
    is(0, "healthy: ");
    at("n3", "shutdown");
    is(8, "degraded: ");
    at("n2", "shutdown");
    is(1, "unhealthy: ");
}

#[test]
fn typing_mistakes_change_nothing() {
    let dev = Dev::start(&[]);
    dev.ask("ctl", &["set", "visits", "1"]);
    for (args, code, said) in [
        (&["add", "visits"][..], 2, "`add KEY 1` counts"),
        (&["add", "new"], 2, "`add --no-address ID`"),
        (&["add", "other", ""], 2, "BY is invalid"),
        (&["remove", "n33"], 1, "n33 is no member"),
        (&["promote", "n33"], 1, "n33 is no member"),
        (&["transfer", "n33"], 1, "n33"),
        (&["address", "n33=127.0.0.1:1"], 1, "n33 is no member"),
        (&["delete", "--prefix", ""], 2, "would delete every key"),
        (&["delete", "--prefix"], 2, "`delete` lacks KEY"),
        (&["set", "visits"], 2, "`set` lacks VALUE"),
        (&["batch", r#"[{"set":"visits","value":"2","value":"3"}]"#], 2, "given twice"),
        (&["backup", "~nobody/b"], 2, "begins with ~"),
        (&["--data", "a", "--data", "b", "status"], 2, "given twice"),
        (&[""], 2, "no command"),
        (&[], 2, "there is no command"),
    ] {
        dev.fails("ctl", args, code, said);
    }
    assert_eq!(dev.ask("ctl", &["export", ""]), "{\"key\":\"visits\",\"value\":\"1\"}\n");
    assert_eq!(json(&dev, "ctl", "members").as_array().map(Vec::len), Some(3));

    dev.ask("ctl", &["add", "--no-address", "n4"]);
    let done =
        with_input(&dev, "client", &["--keep-going"], b"# first\nget visits\n\nget\nget nothing\n");
    assert_eq!((done.status.code(), text(&done.stdout).lines().count()), (Some(2), 3));
    assert!(
        text(&done.stderr).starts_with("error: line 4: ")
            && text(&done.stderr).lines().count() == 1
    );
    let from_variable = dev
        .command("ctl", &["status"])
        .env("DISKEYVAL_TIMEOUT_MS", "soon")
        .output()
        .expect("it runs");
    assert!(text(&from_variable.stderr).contains("--timeout-ms comes from DISKEYVAL_TIMEOUT_MS"));
}

#[test]
fn changes_at_a_client_reports_the_updates_or_fails() {
    let dev = Dev::start(&[]);
    let now: serde_json::Value =
        serde_json::from_str(&dev.ask("client", &["changes", "k", "now"])).expect("JSON");
    let position = now["position"].as_str().expect("a position");
    assert!(dev.ask("client", &["changes", "k", position]).contains("\"updates\":[]"));
    dev.ask("client", &["set", "k", "new"]);
    for seconds in [&[][..], &["0"], &["1"]] {
        until("its node has the update", || {
            dev.ask("client", &[&["changes", "k", position], seconds].concat()).contains("\"new\"")
        });
    }
    dev.process.signal(Signal::STOP);
    until("the nodes are frozen", || !dev.ctl(&["--timeout-ms", "200", "leader"]).status.success());
    for seconds in ["0", "1"] {
        let done = dev
            .command("client", &["--timeout-ms", "200", "changes", "k", position, seconds])
            .output();
        let done = done.expect("it runs");
        assert!(!done.status.success() && !text(&done.stdout).contains("updates"));
    }
}

#[test]
fn ctl_waits_for_a_slow_command_and_gives_up_on_a_frozen_node() {
    let dev = Dev::start(&[]);
    assert!(
        dev.ask("ctl", &["--timeout-ms", "3000", "changes", "quiet", "now", "5"])
            .contains("\"updates\":[]")
    );
    dev.process.signal(Signal::STOP);
    until("the node is frozen", || !dev.ctl(&["--timeout-ms", "200", "leader"]).status.success());
    dev.fails("ctl", &["--timeout-ms", "200", "status"], 1, "does not answer");
    dev.fails("ctl", &["--timeout-ms", "200", "set", "a", "b"], 6, "is not known");
    dev.fails("ctl", &["--timeout-ms", "200", "backup", "b.dkv"], 1, "does not answer");
    dev.fails("ctl", &["--timeout-ms", "200", "lock", "a", "60", "true"], 125, "does not answer");
    assert!(!Path::new(&dev.scratch.file("b.dkv")).exists());
}

#[test]
fn a_piped_backup_restores_a_named_cluster_into_a_new_volume() {
    let dev = Dev::start(&[]);
    dev.ask("ctl", &["set", "a", "b"]);
    let backup = dev.ctl(&["backup", "-"]);
    assert!(backup.status.success() && text(&backup.stderr).starts_with("ok "));
    let cut =
        with_input(&dev, "backup", &["verify", "-"], &backup.stdout[..backup.stdout.len() - 1]);
    assert_eq!(cut.status.code(), Some(1));

    fs::create_dir_all(dev.scratch.file("volume/lost+found")).expect("a directory");
    let options = ["--from", "-", "--data=~/volume", "--id", "n1", "--cluster", "prod"];
    assert!(with_input(&dev, "restore", &options, &backup.stdout).status.success());
    let mut command =
        dev.command("node", &["--id", "n1", "--data", "volume", "--log-format", "json"]);
    let mut node =
        Node::of(command.env("DISKEYVAL_LISTEN", "127.0.0.1:0").env("DISKEYVAL_CLUSTER", "prod"));
    let logged: Value = serde_json::from_str(&node.error_with("there is a leader")).expect("JSON");
    assert_eq!((&logged["level"], &logged["leader"]), (&"INFO".into(), &"n1".into()));
    until("it serves", || node.ask("get a") == "value b");
    assert!(node.errors_so_far().iter().all(|line| serde_json::from_str::<Value>(line).is_ok()));
}

#[test]
fn the_timeline_tells_a_stop_from_a_crash() {
    let dir = Scratch::with_certs(&NAMES);
    let (ports, data) = (ports(), |which: usize| dir.file(NAMES[which]));
    let begin = |which| start(&dir, ports, which, &["--data", &data(which)]);
    let mut nodes = [0, 1, 2].map(begin);
    let timeline = |files: &[&str]| {
        text(&run([&["timeline", "--html", &dir.file("t.html")], files].concat().iter()).stdout)
    };
    let record = |nodes: &mut [Node; 3], round: &str| {
        until("all is well", || {
            nodes.iter_mut().all(|node| node.ask("health").starts_with("healthy: "))
        });
        let files = [0, 1, 2].map(|which| format!("{}-{round}.flight", data(which)));
        for (which, file) in files.iter().enumerate() {
            assert!(run(&["ctl", "--data", &data(which), "record", file]).status.success());
        }
        files
    };
    record(&mut nodes, "before");
    assert_eq!(nodes[2].ends_on(Signal::TERM), Some(0));
    nodes[2] = begin(2);
    let (stop, [one, two, three]) =
        (format!("{}/n3-stop.flight", data(2)), record(&mut nodes, "stopped"));
    for files in [&[&*one, &two, &three, &stop][..], &[&one, &two, &three], &[&one, &two]] {
        let shown = timeline(files);
        let stops = shown.lines().filter(|line| line.ends_with("  n3 was stopped")).count();
        assert!(stops == 1 && !shown.contains("killed"), "{shown}");
    }
    nodes[2].ends_on(Signal::KILL);
    nodes[2] = begin(2);
    let [one, two, three] = record(&mut nodes, "killed");
    let shown = timeline(&[&one, &two, &three, &stop]);
    assert!(
        shown.contains("n3 was stopped") && shown.contains("n3 was killed or crashed"),
        "{shown}"
    );
    let page = fs::read_to_string(dir.file("t.html")).expect("the page");
    assert!(
        [" data-open=", ">stopped, ", ">killed or crashed, ", ">no recording<"]
            .iter()
            .all(|part| page.contains(part))
    );
}

#[test]
#[cfg(target_os = "linux")]
fn a_terminal_gets_tables_and_progress() {
    use crate::common::terminal::{Screen, terminal};

    let dev = Dev::start(&[]);
    let at_terminal = |args: &[&str], shown: &str| {
        let (ours, theirs) = terminal();
        let mut screen = Screen::of(&ours);
        let mut command = dev.command("ctl", args);
        let _process =
            spawn(command.stdout(theirs.try_clone().expect("a terminal")).stderr(theirs));
        screen.wait_for(shown);
    };
    at_terminal(&["status"], "NODE  ROLE");
    at_terminal(&["backup", "-"], "stdout is a terminal");
    let [port] = ports();
    at_terminal(
        &["reconfigure", "n1", "n2", "n3", &format!("n4=127.0.0.1:{port}")],
        "s n4 is not connected",
    );
}

#[test]
fn completions_have_subcommands_options_and_commands() {
    for shell in ["bash", "zsh"] {
        let script = text(&run(&["completion", shell]).stdout);
        assert!(
            ["timeline", "--secret-file", "setfile"].iter().all(|word| script.contains(word)),
            "{shell}"
        );
    }
}
