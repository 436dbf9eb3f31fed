//! Conversation scripts: commands for a few nodes, and every message that they exchange.
//!
//! A script is a file below `tests/scripts/`: blocks of commands, `---`, and the resulting
//! conversation. `UPDATE=1 cargo test-engine scripts_give` writes the conversations again; check
//! the difference before you keep it. The commands are those of [`run_command`]; `tests/scripts.md`
//! explains them.

mod disk;
mod print;
mod world;

use std::fmt::Write as _;
use std::format;
use std::path::{Path, PathBuf};
use std::string::String;
use std::vec::Vec;

pub(crate) use self::world::World;
use crate::io::Read;
use crate::types::ChainLink;

#[test]
fn scripts_give_the_recorded_conversations() {
    let root =
        engine_folder().join(std::env::var_os("SCRIPTS").unwrap_or_else(|| "tests/scripts".into()));
    let update = std::env::var_os("UPDATE").is_some();
    arm();
    let mut files = Vec::new();
    collect(&root, &mut files);
    assert!(!files.is_empty(), "no scripts below {}", root.display());
    let mut differing = Vec::new();
    for file in files {
        let text = std::fs::read_to_string(&file).expect("a readable script");
        let played = play(&file, &text);
        if played == text {
            continue;
        }
        if update {
            std::fs::write(&file, played).expect("a writable script");
        } else {
            differing.push(format!("{}:\n{}", file.display(), first_difference(&text, &played)));
        }
    }
    assert!(differing.is_empty(), "{}\nUPDATE=1 writes them anew", differing.join("\n"));
}

/// The hashes are compared once in 1,024 entries, which is too much for a file.
#[test]
fn states_are_compared_by_their_hash_and_agree() {
    let mut world = World::default();
    ["cluster 3", "start", "elect n2"].iter().for_each(|line| run_command(&mut world, line));
    for n in 0..1_100 {
        run_command(&mut world, &format!("set n{} k{} v{n}", n % 3 + 1, n % 50));
    }
    run_command(&mut world, "advance 500ms");
    let compared = world.engine("n2").map(|engine| engine.metrics().hashes_compared);
    assert!(compared > Some(0), "no comparison took place");
    let halts: Vec<String> =
        world.take_lines().into_iter().filter(|line| line.contains(" halts: ")).collect();
    assert!(halts.is_empty(), "{halts:?}");
}

/// With the feature `mutants`, `ARMED=no-resync cargo test-engine --features mutants scripts_give`
/// shows which scripts detect that mutant.
fn arm() {
    #[cfg(feature = "mutants")]
    if let Ok(name) = std::env::var("ARMED") {
        crate::mutants::arm(Some(
            crate::mutants::Mutant::from_name(&name).expect("a mutant of this name"),
        ));
    }
}

/// Returns the folder that has `src` and `tests`, also if the package in `unit-tests` has compiled
/// this.
pub(crate) fn engine_folder() -> &'static Path {
    let package = Path::new(env!("CARGO_MANIFEST_DIR"));
    package.parent().filter(|_| package.ends_with("unit-tests")).unwrap_or(package)
}

/// Finds the scripts in a folder, or takes a single script.
fn collect(path: &Path, files: &mut Vec<PathBuf>) {
    if path.is_file() {
        files.extend(
            path.extension()
                .is_some_and(|extension| extension == "txt")
                .then(|| path.to_path_buf()),
        );
        return;
    }
    let mut entries: Vec<PathBuf> = std::fs::read_dir(path)
        .unwrap_or_else(|why| {
            panic!("{}: {why}; SCRIPTS is relative to diskeyval-core/proto", path.display())
        })
        .map(|entry| entry.expect("an entry").path())
        .collect();
    entries.sort();
    entries.iter().for_each(|entry| collect(entry, files));
}

/// Runs a script, and returns its text with the actual conversation.
fn play(file: &Path, text: &str) -> String {
    let mut world = World::default();
    let mut out = String::new();
    for block in text.trim_end().split("\n\n") {
        let commands: Vec<&str> = block.lines().take_while(|line| *line != "---").collect();
        if !out.is_empty() {
            out.push('\n');
        }
        let silent = commands.iter().all(|line| line.starts_with('#'));
        for line in &commands {
            writeln!(out, "{line}").expect("a string takes it");
            if !line.starts_with('#') {
                let ran = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| {
                    run_command(&mut world, line)
                }));
                assert!(ran.is_ok(), "{}: at `{line}`, after:\n{out}", file.display());
            }
        }
        if !silent {
            writeln!(out, "---").expect("a string takes it");
            for line in world.take_lines() {
                writeln!(out, "{line}").expect("a string takes it");
            }
        }
    }
    out
}

/// The commands of the scripts.
pub(crate) fn run_command(world: &mut World, line: &str) {
    let words: Vec<&str> = line.split_whitespace().collect();
    match words.as_slice() {
        // Creates the nodes n1, n2, … without starting them. They know each other.
        ["cluster", size] => world.cluster(size.parse().expect("a number of nodes")),
        ["option", name, value] => world.set_option(name, value),
        // Sets the initial members of one node. Before its start.
        ["members", node, rest @ ..] => world.set_members(node, rest),
        // Sets the leader priority of a node. Before its start.
        ["priority", node, priority] => {
            world.set_priority(node, priority.parse().expect("a priority"))
        }
        // Makes a node run a program that knows no later version of the protocol; `-` is the
        // present one. Before its start.
        ["program", node, highest] => world.set_protocol(node, highest),
        // Creates a node that joins the cluster of these members. Before its start.
        ["joins", node, rest @ ..] => world.joins(node, rest),
        // Sets the port that a node reports and listens on. Before its start.
        ["address", node, port] => world.set_port(node, port.parse().expect("a port")),
        // Creates another process `n3+` with the node id n3. It is memory-only and not started.
        ["twin", node] => world.twin(node),
        ["start", nodes @ ..] => world.each(nodes, World::start),
        // Same as `start`. Nodes on disks keep their data.
        ["restart", nodes @ ..] => world.each(nodes, World::start),
        // The machine fails, and the others give it up at once, as after a long silence.
        ["crash", nodes @ ..] => world.each(nodes, World::crash),
        // Only the process ends, so its connections are reset.
        ["kill", node] => {
            world.reset(node, None);
            world.crash(node);
        }
        ["reset", node, other] => world.reset(node, Some(other)),
        // Stores the data of these nodes on disks. Before their start.
        ["disk", nodes @ ..] => world.each(nodes, World::use_disk),
        // Delays all disk operations of a node until `release-disk`.
        ["hold-disk", nodes @ ..] => world.each(nodes, World::hold_disk),
        ["release-disk", nodes @ ..] => world.each(nodes, World::release_disk),
        // Refuses new files on these disks until `free-disk`.
        ["fill-disk", nodes @ ..] => world.each(nodes, World::fill_disk),
        ["free-disk", nodes @ ..] => world.each(nodes, World::free_disk),
        // Corrupts a byte of a file of a stopped node.
        ["spoil", node, file, at] => world.spoil(node, file, at.parse().expect("a place")),
        // Deletes the disk of a stopped node.
        ["wipe", nodes @ ..] => world.each(nodes, World::wipe),
        ["copy-disk", nodes @ ..] => world.each(nodes, World::copy_disk),
        ["put-back", nodes @ ..] => world.each(nodes, World::put_back),
        // A frozen node runs no turns. Messages to it wait.
        ["freeze", nodes @ ..] => world.each(nodes, World::freeze),
        ["thaw", nodes @ ..] => world.each(nodes, World::thaw),
        // Cuts all links of a node, or one of them. Dials across a cut get no answer.
        ["cut", node] => world.cut(node, None),
        ["cut", node, other] => world.cut(node, Some(other)),
        ["heal"] => world.heal(),
        // Delays the messages from one node to another until `release` or a cut.
        ["hold", from, to] => world.hold(from, to, true),
        ["release", from, to] => world.hold(from, to, false),
        // Refuses an attempt of a write in the name of a leader, as one of the release before can.
        ["too-new", leader, node, seq, attempt] => {
            world.refuse_as_too_new(
                leader,
                node,
                seq.parse().expect("a number"),
                attempt.parse().expect("a number"),
            );
        }
        ["advance", span] => world.advance(parse_span(span)),
        ["run"] => world.run(),
        // Starts all nodes, and freezes all but this one. The next two commands play its peers and
        // its timer.
        ["alone", node] => world.alone(node),
        ["tell", peer, message @ ..] => world.tell(peer, message),
        ["write", node, count] => world.write_at_once(node, count.parse().expect("a number")),
        // Delivers the messages that are in transit, and runs one turn of each node.
        ["step"] => world.step(),
        ["elect", node] => world.elect(node),
        ["set", node, key, value] => world.write(node, world::set(key, value)),
        ["stream", node, count] => world.stream(node, count.parse().expect("a number")),
        ["setbig", node, key, size] => {
            world.write(node, world::set(key, &"x".repeat(size.parse().expect("a size"))));
        }
        ["delete", node, key] => world.write(node, world::delete(key)),
        ["cas", node, key, old, new] => world.write(node, world::compare_and_set(key, old, new)),
        // Sends a batch: `a=1` sets, `a=1~5s` lets it expire, `a=1~#7` gives it the lease 7, `n+5`
        // adds, `-b` deletes, `!c` checks that there is no `c`.
        ["batch", node, operations @ ..] => world.batch(node, operations),
        // Sets so many keys with this time to live, in one turn.
        ["expiring", node, count, ttl] => {
            world.set_expiring(node, count.parse().expect("a number"), parse_span(ttl))
        }
        // Requests a lease, or ends it. The number is that of the program.
        ["lease", node, number, ttl] => {
            world.lease(node, number.parse().expect("a number"), parse_span(ttl));
        }
        ["endlease", node, number] => world.end_lease(node, number.parse().expect("a number")),
        // Enters the queue of the lock `l` with a new lease, or leaves it.
        ["lock", node, number, ttl] => {
            world.lock(node, number.parse().expect("a number"), parse_span(ttl))
        }
        ["unlock", node, number, token] => {
            world.unlock(
                node,
                number.parse().expect("a number"),
                token.parse().expect("a revision"),
            );
        }
        ["spare", node, number] => world.spare(node, number.parse().expect("a number")),
        // Sends an update at a position of a chain. The first one expects its key to be absent.
        ["chain", node, chain, position, key, value] => {
            let (chain, position) =
                (chain.parse().expect("a number"), position.parse().expect("a number"));
            world.chain(node, ChainLink { chain, position }, key, value);
        }
        // Prints how long a key still lives, as a node knows it.
        ["ttl", node, key] => world.ttl(node, key),
        ["get", node, key] => world.get(node, key, Read::Linearizable),
        ["getlease", node, key] => world.get(node, key, Read::Lease),
        ["getlocal", node, key] => world.get(node, key, Read::Local),
        ["getatleast", node, key, revision] => {
            world.get(node, key, Read::AtLeast(revision.parse().expect("a revision")))
        }
        // Requests a snapshot of the current state.
        ["snapshot", node] => world.snapshot(node),
        ["backup", node] => world.backup(node, Read::Linearizable),
        ["backuplocal", node] => world.backup(node, Read::Local),
        // Requests a leadership transfer; `-` means the most up-to-date node.
        ["transfer", node, to] => world.transfer(node, to),
        // Requests a membership change: `reconfigure n1 n2=n2:1`, `add n4`, `promote n4`,
        // `remove n2`.
        ["change", node, what @ ..] => world.change(node, what),
        // Permits a new cluster. Nodes need that after `option bootstrap 0`.
        ["init", node] => world.init(node),
        // Recovers a node alone, as a new cluster.
        ["recover", node] => world.recover(node),
        // Renews the certificates.
        ["renew", nodes @ ..] => world.each(nodes, World::renew),
        ["stop", node] => world.stop(node),
        ["listen", nodes @ ..] => world.each(nodes, World::listen),
        ["status", nodes @ ..] => world.each(nodes, World::status),
        ["standing", nodes @ ..] => world.each(nodes, World::standing),
        // Prints the role and address of each member, as these nodes know them.
        ["membership", nodes @ ..] => world.each(nodes, World::membership),
        // Explains the status of these nodes.
        ["explain", nodes @ ..] => world.explain(nodes),
        // Chooses the messages that are printed: all, or all except for heartbeats, hellos and
        // pings (the default).
        ["show", "all"] => world.show_all(true),
        ["show", "some"] => world.show_all(false),
        other => panic!("no such command: {other:?}"),
    }
}

pub(super) fn parse_span(span: &str) -> core::time::Duration {
    let number = |unit: &str| span.strip_suffix(unit).and_then(|number| number.parse().ok());
    match (number("us"), number("ms"), number("s")) {
        (Some(micros), ..) => core::time::Duration::from_micros(micros),
        (_, Some(millis), _) => core::time::Duration::from_millis(millis),
        (.., Some(seconds)) => core::time::Duration::from_secs(seconds),
        (None, None, None) => panic!("{span} is no span of time"),
    }
}

fn first_difference(old: &str, new: &str) -> String {
    for (number, (old, new)) in old.lines().zip(new.lines()).enumerate() {
        if old != new {
            return format!("  line {}:\n  - {old}\n  + {new}", number + 1);
        }
    }
    format!("  one of the two is longer: {} and {} lines", old.lines().count(), new.lines().count())
}
