//! The work and the memory of an import are bounded.

use std::fs;
use std::io::{self, Write};
use std::net::Shutdown;
use std::os::unix::net::{UnixListener, UnixStream};
use std::process::Stdio;
use std::thread;

use diskeyval_mio::Op;

use super::Store;
use crate::common::{output_of, run, run_with_input, spawn, text, with_memory_cap};

#[test]
fn a_document_in_the_place_of_a_string_is_not_built() {
    let store = Store::start();
    let document = format!("[{}]", vec![r#"{"":1}"#; 100_000].join(","));
    for (command, input, said) in [
        (&["import", "-"][..], r#"{"key":"k","value":DOCUMENT}"#, "`value` has to be a text"),
        (&["import", "-"], r#"{"kvs":[{"key":"YQ==","lease":DOCUMENT}]}"#, "it has a lease"),
        (&[], r#"batch [{"set":"k\n","value":DOCUMENT}]"#, "`value` takes a text"),
    ] {
        let mut ctl = with_memory_cap(48);
        ctl.args(["ctl", "--control", &store.dir.file("control")]).args(command);
        let done =
            run_with_input(&mut ctl, (input.replace("DOCUMENT", &document) + "\n").as_bytes());
        assert!(
            text(&done.stderr).contains(said) && store.content().is_empty(),
            "{input}: {done:?}"
        );
    }
}

#[test]
fn a_wrong_pipe_is_refused_before_its_end() {
    let store = Store::start();
    let mut ctl = with_memory_cap(48);
    ctl.args(["ctl", "--control", &store.dir.file("control"), "import", "-"]);
    let mut ctl = spawn(ctl.stdin(Stdio::piped()).stderr(Stdio::piped()));
    let (mut pipe, block) =
        (ctl.stdin.take().expect("piped"), "INSERT INTO users VALUES (1);\n".repeat(1000));
    assert!((0..100).any(|_| pipe.write_all(block.as_bytes()).is_err()));
    assert!(text(&output_of(ctl).stderr).contains("line 1"));
}

/// Runs `import --between` for keys with these numbers. Returns how many bytes the node has
/// answered.
fn bytes_to_compare(store: &Store, numbers: impl Iterator<Item = usize>) -> u64 {
    bytes_for_lines(
        store,
        numbers.map(|number| format!("{{\"key\":\"{number:04}\",\"value\":\"same\"}}\n")),
    )
}

fn bytes_for_lines(store: &Store, lines: impl Iterator<Item = String>) -> u64 {
    let [file, relay, control] = ["file", "relay", "control"].map(|name| store.dir.file(name));
    fs::write(&file, String::from_iter(lines)).expect("a file");
    let listener = UnixListener::bind(&relay).expect("a socket");
    let answered = thread::spawn(move || {
        let (caller, node) = (listener.accept()?.0, UnixStream::connect(control)?);
        thread::scope(|scope| {
            scope.spawn(|| (io::copy(&mut &caller, &mut &node), node.shutdown(Shutdown::Write)));
            io::copy(&mut &node, &mut &caller)
        })
    });
    let done = run(&[
        "ctl",
        "--control",
        &relay,
        "--timeout-ms",
        "120s",
        "import",
        "--between",
        "0",
        "1000",
        &file,
    ]);
    assert!(text(&done.stdout).ends_with(" 0\n") && done.stderr.is_empty(), "{done:?}");
    fs::remove_file(relay).expect("a socket");
    answered.join().expect("no panic").expect("a connection")
}

#[test]
fn import_between_reads_few_other_keys_in_any_order() {
    let store = Store::start();
    for start in (0..4000).step_by(1000) {
        let sets = (start..start + 1000).map(|number| Op::set(format!("{number:04}"), "same"));
        _ = store.node.batch(Vec::from_iter(sets)).expect("a write");
    }
    let sorted = bytes_to_compare(&store, 0..4000);
    assert_eq!(bytes_to_compare(&store, (0..4000).map(|number| number * 1237 % 4000)), sorted);
    assert!(bytes_to_compare(&store, (0..4000).step_by(40)) < sorted / 3);
}

#[test]
fn import_between_compares_binary_values_as_digits_and_text_as_it_is() {
    let store = Store::start();
    // The last key of a batch is read by itself.
    for (byte, bytes_each) in [(0xff, 2), (0, 2), (b'a', 1)] {
        let sets = (0..3).map(|number| Op::set(number.to_string(), vec![byte; 10_000]));
        _ = store.node.batch(Vec::from_iter(sets)).expect("a write");
        let digits = format!("{byte:02x}").repeat(10_000);
        let lines =
            (0..3).map(|number| format!("{{\"key\":\"{number}\",\"valueHex\":\"{digits}\"}}\n"));
        assert_eq!(bytes_for_lines(&store, lines) / 30_000, bytes_each);
    }
}

#[test]
fn an_endless_command_is_refused_before_its_end() {
    let store = Store::start();
    let mut ctl = with_memory_cap(512);
    ctl.args(["ctl", "--control", &store.dir.file("control")]);
    let mut ctl = spawn(ctl.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()));
    let (mut pipe, mebibyte) = (ctl.stdin.take().expect("piped"), "a".repeat(1 << 20));
    pipe.write_all(b"set before 1\nset endless ").expect("it reads");
    assert!((0..66).any(|_| pipe.write_all(mebibyte.as_bytes()).is_err()));
    let done = output_of(ctl);
    assert!(
        done.status.code() == Some(2) && text(&done.stderr).contains("longer than"),
        "{done:?}"
    );
    assert!(store.content().keys().eq(["before"]));
}

#[test]
fn a_deletion_takes_large_values_in_several_steps() {
    let store = Store::start();
    for (keys, steps) in [(64, 1), (65, 2)] {
        let set =
            |key: usize| store.node.set(format!("k/{key}"), vec![0; 1 << 20]).expect("a write");
        let last = (0..keys).map(|key| set(key).revision).max().expect("a key");
        assert_eq!(
            store.ctl(&["delete", "--prefix", "k/"])[0],
            format!("ok {} {keys}\n", last + steps)
        );
    }
}
