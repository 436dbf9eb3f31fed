//! What nodes have promised, they keep: real processes and real files, killed, torn and filled up.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::BufReader;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::{env, mem, thread};

use diskeyval_checker::lines;
use diskeyval_checker::report::check;
use rustix::process::Signal;

use crate::common::*;

/// Three nodes with a directory each, `data-n1` and so on.
struct Three {
    dir: Scratch,
    ports: [u16; 3],
    more: Vec<&'static str>,
}

impl Three {
    fn new(more: &[&'static str]) -> Three {
        Three { dir: Scratch::with_certs(&NAMES), ports: ports(), more: more.to_vec() }
    }

    fn data(&self, which: usize) -> String {
        self.dir.file(&format!("data-{}", NAMES[which]))
    }

    fn start(&self, which: usize) -> Node {
        let data = self.data(which);
        let more: Vec<&str> = [&["--data", &data], &self.more[..]].concat();
        start(&self.dir, self.ports, which, &more)
    }

    /// All of them, admitted.
    fn start_all(&self) -> [Node; 3] {
        let mut nodes = [0, 1, 2].map(|which| self.start(which));
        nodes.iter_mut().for_each(Node::is_seated);
        nodes
    }
}

/// Reads until there is an answer; what comes before there is a leader is refused.
fn value(node: &mut Node, key: &str) -> String {
    let mut answer = String::new();
    until("a read is answered", || {
        answer = node.ask(format!("get {key}"));
        !answer.starts_with("refused: ")
    });
    answer
}

fn kill_all(nodes: [Node; 3]) {
    for node in &nodes {
        node.signal(Signal::KILL);
    }
    // Each is waited for.
    drop(nodes);
}

// ---- Restarts -----------------------------------------------------------------------------------

#[test]
fn w3_what_was_acknowledged_survives_that_all_are_killed_at_once() {
    let three = Three::new(&[]);
    let mut nodes = three.start_all();
    for number in 0..30 {
        nodes[number % 3].set(&format!("k{number}"), &format!("v{number}"));
    }
    kill_all(nodes);
    let mut nodes = three.start_all();
    for number in 0..30 {
        assert_eq!(
            value(&mut nodes[(number + 1) % 3], &format!("k{number}")),
            format!("value v{number}")
        );
    }
    nodes[0].set("after", "1");
}

/// For as many seconds as `DISKEYVAL_KILL_SECONDS` says.
#[test]
fn w3_nodes_that_are_killed_under_load_lose_no_acknowledged_write() {
    let seconds = env::var("DISKEYVAL_KILL_SECONDS").unwrap_or_else(|_| "12".to_owned());
    let dir = Scratch::new();
    let (data, file) = (dir.file("data"), dir.file("history.jsonl"));
    let args = ["demo", "--seconds", &seconds, "--data", &data, "--history", &file];
    let rhythm = ["--disturb-every", "2", "--disturb-for", "300"];
    let done = run(args.iter().chain(&rhythm));
    let (told, errors) = (text(&done.stdout), text(&done.stderr));
    assert!(done.status.success(), "{told}\n{errors}");
    assert!(
        errors.contains("  the leader node-") && errors.contains("all nodes are killed"),
        "{errors}"
    );
    let history =
        lines::read(BufReader::new(File::open(&file).expect("a history"))).expect("understood");
    let report = check(&history);
    assert!(report.is_clean() && report.undecided.is_empty(), "{report}");
    assert!(report.unknown > 0 || report.operations > 0, "{report}");
}

// ---- Watches ------------------------------------------------------------------------------------

/// Follows the changes of `k/` by `diskeyval ctl`, at whatever node answers, from one stored
/// position to the next.
struct Follower {
    position: String,
    /// Revision and value of each update, in the order in which they came.
    seen: Vec<(u64, String)>,
    gaps: usize,
}

impl Follower {
    fn from(position: &str) -> Follower {
        Follower { position: position.to_owned(), seen: Vec::new(), gaps: 0 }
    }

    /// Asks once. Returns `false` if the node does not answer, as one that was killed.
    fn ask(&mut self, data: &str) -> bool {
        let done = run(&["ctl", "--data", data, "changes", "k/", &self.position, "60"]);
        let Ok(told) = serde_json::from_slice::<serde_json::Value>(&done.stdout) else {
            return false;
        };
        self.position = told["position"].as_str().expect("a position").to_owned();
        self.gaps += usize::from(told["gap"] == true);
        for update in told["updates"].as_array().into_iter().flatten() {
            let value = update["value"].as_str().expect("nothing was deleted");
            self.seen.push((update["revision"].as_u64().expect("a revision"), value.to_owned()));
        }
        true
    }

    fn has_seen(&self, value: &str) -> bool {
        self.seen.last().is_some_and(|(_, last)| last == value)
    }
}

/// Writes with a value of its own each time, so every update can be told from the others.
#[derive(Default)]
struct Writer {
    written: usize,
    /// By revision.
    acknowledged: BTreeMap<u64, String>,
    unknown: Vec<String>,
}

impl Writer {
    fn write(&mut self, node: &mut Node, times: usize) {
        let wanted = self.acknowledged.len() + times;
        until("writes are committed", || {
            let value = format!("v{}", self.written);
            let answer = node.ask(format!("set k/{} {value}", self.written % 7));
            self.written += 1;
            match answer.split_once(' ') {
                Some(("ok", revision)) => {
                    self.acknowledged.insert(revision.parse().expect("a revision"), value);
                }
                Some(("unknown:", _)) => self.unknown.push(value),
                _ => assert!(answer.starts_with("refused: "), "{answer}"),
            }
            self.acknowledged.len() == wanted
        });
    }
}

#[test]
fn a_watcher_sees_each_change_once_through_kills_of_all_nodes() {
    let three = Three::new(&[]);
    let mut nodes = three.start_all();
    let position =
        nodes[0].json("changes k/ now 0")["position"].as_str().expect("a position").to_owned();
    let places = [0, 1, 2].map(|which| three.data(which));
    let follower = thread::spawn(move || {
        let mut follower = Follower::from(&position);
        let mut asked = 0;
        // Whether a node answers or not, the next one is asked for what follows.
        while !follower.has_seen("the end") {
            follower.ask(&places[asked % 3]);
            asked += 1;
        }
        follower
    });

    let mut writer = Writer::default();
    for which in 0..3 {
        let other = (which + 1) % 3;
        writer.write(&mut nodes[which], 5);
        nodes[which].ends_on(Signal::KILL);
        writer.write(&mut nodes[other], 5);
        nodes[which] = three.start(which);
        until("it is back", || nodes[which].is_member());
        writer.write(&mut nodes[which], 5);
    }
    kill_all(nodes);
    let mut nodes = three.start_all();
    writer.write(&mut nodes[0], 5);
    nodes[1].set("k/end", "the end");
    until("the last write is seen", || follower.is_finished());

    let Follower { mut seen, gaps, .. } = follower.join().expect("no panic");
    assert_eq!(gaps, 0, "every node has the whole log");
    assert!(seen.is_sorted_by(|one, next| one.0 < next.0), "once and in order: {seen:?}");
    seen.retain(|(_, value)| value != "the end" && !writer.unknown.contains(value));
    let acknowledged: Vec<_> = writer.acknowledged.into_iter().collect();
    assert_eq!(seen, acknowledged);
}

#[test]
fn a_watcher_is_told_once_that_changes_are_gone() {
    let dir = Scratch::with_certs(&["n1"]);
    let data = dir.file("data");
    let start = || Node::start(&dir, "n1", 0, &[], &["--data", &data]);
    let mut node = start();
    node.set("k/1", "old");
    let position = node.json("changes k/ 0 0")["position"].as_str().expect("a position").to_owned();
    node.set("k/1", "gone");
    // The log is not needed any more, and the history of updates is read from it.
    assert!(node.ask("snapshot").starts_with("ok "));
    node.ends_on(Signal::KILL);
    let mut node = start();
    until("it serves", || node.is_member());
    let mut follower = Follower::from(&position);
    assert!(follower.ask(&data));
    assert_eq!((follower.gaps, follower.seen.len()), (1, 0), "{:?}", follower.seen);
    node.set("k/1", "new");
    until("the last write is seen", || follower.ask(&data) && follower.has_seen("new"));
    assert_eq!((follower.gaps, follower.seen.len()), (1, 1), "{:?}", follower.seen);
}

// ---- Files --------------------------------------------------------------------------------------

const BLOCK: usize = 4096;

/// The segment that was written to last.
pub(crate) fn last_segment(data: &str) -> PathBuf {
    let mut segments: Vec<_> = fs::read_dir(data)
        .expect("a directory")
        .map(|entry| entry.expect("an entry").path())
        .filter(|path| {
            path.file_name().is_some_and(|name| name.to_string_lossy().starts_with("wal-"))
        })
        .filter(|path| end_of_writing(path) > 0)
        .collect();
    segments.sort();
    segments.pop().expect("a segment")
}

/// Where the next flush would begin: after the last block that holds anything.
fn end_of_writing(path: &Path) -> usize {
    let bytes = fs::read(path).expect("a file");
    bytes.iter().rposition(|byte| *byte != 0).map_or(0, |last| (last / BLOCK + 1) * BLOCK)
}

/// Changes the first byte of the records of a flush in the middle of a segment, and returns the
/// name of the file. A later byte could be padding, which no checksum covers.
pub(crate) fn spoil_in_the_middle(path: &Path) -> String {
    const HEADER: usize = 80;
    let bytes = fs::read(path).expect("a file");
    let mut blocks = bytes.chunks(BLOCK).take(end_of_writing(path) / 2 / BLOCK + 1);
    let at =
        blocks.rposition(|block| block.starts_with(b"dkvflush")).expect("a flush") * BLOCK + HEADER;
    let file = File::options().write(true).open(path).expect("a file");
    file.write_all_at(&[!bytes[at]], at as u64).expect("written");
    path.file_name().expect("a file").to_str().expect("text").to_owned()
}

/// Anything after the last sync may be lost or changed when the power fails.
#[test]
fn w4_a_torn_tail_makes_no_node_forget() {
    const HALF_A_HEADER: usize = 40;
    let three = Three::new(&[]);
    let mut nodes = three.start_all();
    for number in 0..20 {
        nodes[number % 3].set(&format!("k{number}"), &format!("v{number}"));
    }
    kill_all(nodes);

    // One has garbage there, one a half of a header of a flush, one a single bit. A whole header
    // would be damage: a crash moves none to where it does not belong.
    let paths = [0, 1, 2].map(|which| last_segment(&three.data(which)));
    let files =
        paths.each_ref().map(|path| File::options().write(true).open(path).expect("a file"));
    let ends = paths.each_ref().map(|path| end_of_writing(path));
    let garbage: Vec<u8> = (1..=251_u8).cycle().take(3 * BLOCK + 100).collect();
    files[0].write_all_at(&garbage, ends[0] as u64).expect("written");
    let whole = fs::read(&paths[1]).expect("a file");
    files[1]
        .write_all_at(&whole[ends[1] - BLOCK..][..HALF_A_HEADER], ends[1] as u64)
        .expect("written");
    files[2].write_all_at(&[1], (ends[2] + BLOCK / 2) as u64).expect("written");

    let mut nodes = three.start_all();
    for number in 0..20 {
        for node in &mut nodes {
            assert_eq!(value(node, &format!("k{number}")), format!("value v{number}"));
        }
    }
    nodes[1].set("after", "1");
    kill_all(nodes);
    // And what was cut off stays cut off.
    let mut nodes = three.start_all();
    assert_eq!(value(&mut nodes[2], "after"), "value 1");
}

/// What `wal` finds in a directory, and with which exit code.
fn looked_into(command: &str, data: &str, code: i32) -> String {
    let done = run(&["wal", command, data]);
    assert_eq!(done.status.code(), Some(code), "{}\n{}", text(&done.stdout), text(&done.stderr));
    text(&done.stdout)
}

/// What was promised and is not there any more is said, and not passed over.
#[test]
fn w4_a_damaged_file_keeps_its_node_out_and_is_named() {
    let dir = Scratch::with_certs(&["solo"]);
    let data = dir.file("data");
    let mut node = Node::start(&dir, "solo", 0, &[], &["--data", &data]);
    for number in 0..20 {
        node.set(&format!("k{number}"), &"v".repeat(1000));
    }
    let told = looked_into("dump", &data, 0);
    assert!(told.contains("a node is at work") && told.contains("slot 0: generation"), "{told}");
    node.quits();
    let told = looked_into("verify", &data, 0);
    assert!(told.contains("sound") && !told.contains("at work"), "{told}");
    assert!(told.contains("node solo, incarnation"), "whose it is: {told}");
    let path = last_segment(&data);
    let name = spoil_in_the_middle(&path);
    let told = looked_into("verify", &data, 1);
    assert!(told.contains(&name) && !told.contains("sound"), "{told}");

    let mut node = Node::start(&dir, "solo", 0, &[], &["--data", &data]);
    let standing = node.json("status")["standing"].clone();
    assert_eq!(standing["is"], "damaged", "{standing}");
    assert!(standing["why"].as_str().is_some_and(|why| why.contains(&name)), "{standing}");
    node.refuses("set k v", &name);
    assert!(node.ask("get k1").starts_with("refused: "));
    node.quits();
    assert!(path.exists(), "it keeps its files");
}

/// Files of a directory that were set aside, by name.
fn set_aside(data: &str) -> Vec<String> {
    let entries = fs::read_dir(data).expect("a directory");
    let names =
        entries.map(|entry| entry.expect("an entry").file_name().into_string().expect("text"));
    let mut names: Vec<String> = names.filter(|name| name.starts_with("aside-")).collect();
    names.sort();
    names
}

/// With a majority beside it, a damaged node is no loss, and nobody has to do anything.
#[test]
fn a_damaged_node_of_three_is_in_its_seat_again_by_itself_and_its_files_are_still_there() {
    let three = Three::new(&[]);
    let mut nodes = three.start_all();
    for number in 0..20 {
        nodes[0].set(&format!("k{number}"), &format!("v{number}"));
    }
    let value_there = |node: &mut Node| node.ask("getlocal k19") == "value v19";
    until("the third node has all of it", || value_there(&mut nodes[2]));
    let before = nodes[2].json("status")["incarnation"].clone();
    assert_eq!(nodes[2].ask("quit"), "bye");
    let [mut one, other, mut third] = nodes;
    third.ended();
    one.set("meanwhile", "1");

    let data = three.data(2);
    let path = last_segment(&data);
    let name = spoil_in_the_middle(&path);
    let damaged = fs::read(&path).expect("a file");
    assert!(looked_into("verify", &data, 1).contains(&name));
    assert_eq!(set_aside(&data), [] as [String; 0]);

    let mut third = three.start(2);
    until("it is admitted again", || third.is_member());
    let after = third.json("status")["incarnation"].clone();
    assert_ne!(before, after, "a new incarnation");
    // Not a byte of what it held is gone.
    let aside = set_aside(&data);
    let old = aside.iter().find(|aside| aside.ends_with(&name)).expect("the damaged file");
    assert_eq!(fs::read(Path::new(&data).join(old)).expect("a file"), damaged);
    for number in 0..20 {
        assert_eq!(value(&mut third, &format!("k{number}")), format!("value v{number}"));
    }
    assert_eq!(value(&mut third, "meanwhile"), "value 1");

    // It counts again: it and the first node go on without the other, and it is who it has become.
    drop(other);
    third.set("afterwards", "1");
    drop(third);
    assert!(looked_into("verify", &data, 0).contains("reset after corruption"));
    let mut third = three.start(2);
    until("it is back", || third.is_member());
    assert_eq!(third.json("status")["incarnation"], after);
    assert_eq!(value(&mut third, "afterwards"), "value 1");
    assert_eq!(set_aside(&data), aside);
}

// ---- A quorum that is lost for good -------------------------------------------------------------

/// All files of a directory but the lock and the control socket, with what they hold.
fn contents(data: &str) -> BTreeMap<String, Vec<u8>> {
    let entries = fs::read_dir(data).expect("a directory").map(|entry| entry.expect("an entry"));
    let named = entries.map(|entry| (entry.file_name().into_string().expect("text"), entry.path()));
    let files = named.filter(|(name, _)| name != "lock" && name != "control.sock");
    files.map(|(name, path)| (name, fs::read(path).expect("a file"))).collect()
}

/// What `recover` tells, and with which exit code.
fn recovered(data: &str, more: &[&str], code: i32) -> String {
    let done = run([&["recover", "--data", data], more].concat().iter());
    let told = format!("{}{}", text(&done.stdout), text(&done.stderr));
    assert_eq!(done.status.code(), Some(code), "{told}");
    told
}

#[test]
fn one_survivor_of_three_serves_again_and_the_lost_two_do_not_disturb_it() {
    let three = Three::new(&[]);
    let mut nodes = three.start_all();
    for number in 0..20 {
        nodes[0].set(&format!("k{number}"), &format!("v{number}"));
    }
    until("the third node has all of it", || nodes[2].ask("getlocal k19") == "value v19");
    let former = nodes[2].json("status")["clusterId"].clone();
    let data = three.data(2);
    fails(&["recover", "--data", &data], 1, ["in use"]);
    kill_all(nodes);

    // Who only asks is told, and nothing is changed.
    let before = contents(&data);
    let told = recovered(&data, &[], 4);
    assert!(told.contains("node n3") && told.contains(former.as_str().expect("an id")), "{told}");
    assert!(
        told.contains("lost: any write that the other nodes")
            && told.contains("--accept-data-loss"),
        "{told}"
    );
    assert_eq!(contents(&data), before);
    let told = recovered(&data, &["--accept-data-loss"], 0);
    assert!(told.contains("n3 is the only member") && told.contains("quarantined"), "{told}");
    assert!(looked_into("verify", &data, 0).contains("sound"));
    let after = contents(&data);
    for (name, bytes) in before.iter().filter(|(name, _)| *name != "superblock") {
        let aside =
            after.iter().find(|(aside, _)| aside.starts_with("aside-") && aside.ends_with(name));
        assert_eq!(aside.map(|(_, bytes)| bytes), Some(bytes), "{name} is not removed");
    }

    let mut survivor = three.start(2);
    until("it serves", || survivor.is_member());
    for number in 0..20 {
        assert_eq!(value(&mut survivor, &format!("k{number}")), format!("value v{number}"));
    }
    survivor.set("alone", "1");
    let cluster = survivor.json("status")["clusterId"].clone();
    assert_ne!(cluster, former);

    // The two come back with what they have, and are a quorum of the former cluster.
    let mut lost = [three.start(0), three.start(1)];
    until("the two serve each other", || lost[0].ask("set theirs 1").starts_with("ok "));
    for node in &mut lost {
        until("it says who is refused, and why", || {
            let status = node.json("status");
            let members = status["members"].as_array().expect("members").iter();
            let mut of_it = members.filter(|member| member["nodeId"] == "n3");
            of_it.any(|member| member["trouble"].to_string().contains("separate clusters"))
        });
        assert_eq!(node.json("status")["clusterId"], former);
        assert_eq!(value(node, "alone"), "absent");
    }
    survivor.set("alone", "2");
    assert_eq!(value(&mut survivor, "theirs"), "absent");
    assert_eq!(survivor.leader().as_deref(), Some("n3"));
    assert_eq!(survivor.json("status")["clusterId"], cluster);

    // Wiped, one of them is taken in as anybody else.
    drop(lost);
    fs::remove_dir_all(three.data(0)).expect("nobody is at work there");
    let mut taken_in = three.start(0);
    let announced = survivor.ask(format!("add n1=127.0.0.1:{}", three.ports[0]));
    assert!(announced.starts_with("ok "), "{announced}");
    let promoted = survivor.ask("promote n1");
    assert!(promoted.starts_with("ok "), "{promoted}");
    until("it is admitted", || taken_in.is_member());
    assert_eq!(value(&mut taken_in, "alone"), "value 2");
    assert_eq!(value(&mut taken_in, "k0"), "value v0");
}

#[test]
fn a_damaged_survivor_goes_on_from_what_can_be_verified_and_says_what_cannot() {
    let three = Three::new(&[]);
    let mut nodes = three.start_all();
    for number in 0..40 {
        nodes[0].set(&format!("k{number}"), &"v".repeat(1000));
    }
    until("the third node has all of it", || nodes[2].ask("getlocal k39").starts_with("value "));
    kill_all(nodes);
    let data = three.data(2);
    let path = last_segment(&data);
    let name = spoil_in_the_middle(&path);
    let damaged = fs::read(&path).expect("a file");
    assert!(looked_into("verify", &data, 1).contains(&name));
    let told = recovered(&data, &[], 4);
    assert!(told.contains(&format!("left out: {name} from byte")), "{told}");
    assert!(told.contains("lost: entries up to"), "{told}");
    recovered(&data, &["--accept-data-loss"], 0);
    let aside = set_aside(&data)
        .into_iter()
        .find(|aside| aside.ends_with(&name))
        .expect("the damaged file");
    assert_eq!(fs::read(Path::new(&data).join(aside)).expect("a file"), damaged);

    let mut survivor = three.start(2);
    until("it serves", || survivor.is_member());
    let found: Vec<bool> = (0..40)
        .map(|number| value(&mut survivor, &format!("k{number}")).starts_with("value "))
        .collect();
    let kept = found.iter().take_while(|found| **found).count();
    assert!(kept > 0 && kept < 40, "{kept}");
    assert!(
        found[kept..].iter().all(|found| !found),
        "up to some entry, and nothing after it: {found:?}"
    );
    survivor.set("k39", "again");
    // It was done, and needs to be done no more.
    drop(survivor);
    assert!(recovered(&data, &["--accept-data-loss"], 1).contains("only voter already"));
}

/// Nobody can take it in again, so somebody has to decide.
#[test]
fn a_damaged_cluster_of_one_goes_on_while_it_runs_when_it_is_told_to() {
    let dir = Scratch::with_certs(&["solo"]);
    let data = dir.file("data");
    let mut node = Node::start(&dir, "solo", 0, &[], &["--data", &data]);
    for number in 0..20 {
        node.set(&format!("k{number}"), &"v".repeat(1000));
    }
    drop(node);
    let name = spoil_in_the_middle(&last_segment(&data));
    let mut node = Node::start(&dir, "solo", 0, &[], &["--data", &data]);
    assert_eq!(node.json("status")["standing"]["is"], "damaged");
    let answer = node.ask("recover --accept-data-loss");
    assert!(answer.starts_with("ok "), "{answer}");
    until("it serves", || node.is_member());
    assert!(value(&mut node, "k0").starts_with("value "));
    assert_eq!(value(&mut node, "k19"), "absent");
    node.set("k19", "again");
    assert!(set_aside(&data).iter().any(|aside| aside.ends_with(&name)));
    drop(node);
    let mut node = Node::start(&dir, "solo", 0, &[], &["--data", &data]);
    assert_eq!(value(&mut node, "k19"), "value again");
}

#[test]
fn what_is_no_directory_of_a_node_is_not_recovered() {
    let dir = Scratch::new();
    let nowhere = dir.file("nowhere");
    fails(&["recover", "--data", &nowhere], 2, [nowhere.as_str()]);
    assert!(!Path::new(&nowhere).exists());
    fails(&["recover", "--data", dir.path()], 1, ["no file of a node", "check the path"]);
}

// ---- Directories --------------------------------------------------------------------------------

#[test]
fn the_directory_of_another_node_is_refused_by_both_names() {
    let dir = Scratch::with_certs(&["mine", "yours"]);
    let data = dir.file("data");
    let mut node = Node::start(&dir, "yours", 0, &[], &["--data", &data]);
    node.set("k", "v");
    let more = ["--certs", dir.path(), "--data", &data];
    let other = [&["node", "--id", "mine", "--listen", "127.0.0.1:0"][..], &more].concat();
    fails(&other, 1, ["in use", data.as_str()]);
    drop(node);
    fails(&other, 2, ["mine", "yours", "its own"]);
    let renamed =
        [&["node", "--id", "yours", "--listen", "127.0.0.1:0", "--cluster", "x"][..], &more]
            .concat();
    fails(&renamed, 2, ["\"x\"", "\"diskeyval\""]);

    // The refused node has released the directory.
    let mut node = Node::start(&dir, "yours", 0, &[], &["--data", &data]);
    assert_eq!(value(&mut node, "k"), "value v");
}

// ---- A full disk --------------------------------------------------------------------------------

#[test]
fn a_full_disk_refuses_writes_and_nothing_else_until_there_is_room() {
    let three = Three::new(&[]);
    let mounts: Vec<_> =
        (0..3).filter_map(|which| Mounted::new(three.data(which), "80m")).collect();
    if mounts.len() < 3 {
        return;
    }
    let mut nodes = three.start_all();
    nodes[0].set("before", "1");
    // A follower with one segment less than the others would fall behind, and serve only local
    // reads.
    for which in 0..3 {
        until("two segments and the reserve are allocated", || {
            let files = fs::read_dir(three.data(which)).expect("a directory");
            files.filter_map(|file| Some(file.ok()?.metadata().ok()?.len())).sum::<u64>()
                >= 40 << 20
        });
    }
    let fillers: Vec<_> = mounts.iter().map(Mounted::fill).collect();
    let large = "x".repeat(256 << 10);
    let mut written = 0;
    until("a write is refused for want of room", || {
        let answer = nodes[written % 3].ask(format!("set large-{} {large}", written % 7));
        written += 1;
        let for_room = answer.contains("disk") && answer.contains("full");
        // The leader may have appended a write just before its followers have reported their full
        // disks.
        let is_in_doubt = answer.starts_with("unknown: ");
        assert!(
            answer.starts_with("ok ")
                || (answer.starts_with("refused: ") || is_in_doubt) && for_room,
            "{answer}"
        );
        for_room && !is_in_doubt
    });
    for node in &mut nodes {
        assert_eq!(value(node, "before"), "value 1");
    }
    // A node whose disk is full can follow a new leader: its first entry has its room.
    let leader = leader_of(&mut nodes);
    let which = NAMES.iter().position(|name| *name == leader).expect("a member");
    nodes[which].ends_on(Signal::KILL);
    let other = (which + 1) % 3;
    until("another leads", || nodes[other].leader().is_some_and(|now| now != leader));
    assert_eq!(value(&mut nodes[other], "before"), "value 1");
    drop(mem::replace(&mut nodes[which], three.start(which)));
    assert_eq!(value(&mut nodes[which], "before"), "value 1");
    for filler in fillers {
        fs::remove_file(filler).expect("ours");
    }
    nodes[0].set("after", "2");
    for node in &mut nodes {
        assert_eq!(value(node, "after"), "value 2");
    }
    drop(nodes);
}

// ---- Removed files ------------------------------------------------------------------------------

/// The scrub of a small store rests for a minute after its first pass, and the node has to notice a
/// removal meanwhile.
#[test]
fn files_that_are_removed_under_an_idle_node_come_back() {
    let dir = Scratch::new();
    let data = dir.file("data");
    let start = || Node::of(diskeyval().args(["node", "--alone", "--data", &data]));
    let mut node = start();
    node.is_seated();
    node.set("before", "1");
    let files = || {
        let names = fs::read_dir(&data)
            .expect("a directory")
            .map(|entry| entry.expect("an entry").file_name());
        names
            .filter(|name| name == "superblock" || name.as_encoded_bytes().starts_with(b"wal-"))
            .collect::<BTreeSet<_>>()
    };
    // Each removal is noticed at another read, and a pass has two. So the later ones fall into the
    // rest.
    for round in 0..4 {
        let before = files();
        if round % 2 == 0 {
            before.iter().for_each(|name| {
                fs::remove_file(Path::new(&data).join(name)).expect("it is there")
            });
        } else {
            fs::remove_dir_all(&data)
                .and_then(|()| fs::create_dir(&data))
                .expect("a new directory");
        }
        until("the files are back", || files().is_superset(&before));
    }
    node.set("after", "2");
    node.signal(Signal::KILL);
    drop(node);
    let mut node = start();
    assert_eq!([value(&mut node, "before"), value(&mut node, "after")], ["value 1", "value 2"]);
}
