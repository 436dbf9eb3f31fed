//! Checks the sources of the whole repository: which modules a part may depend on, and which words it may
//! contain.
//!
//! The rules are data. [`MAY_NAME`] is the dependency map of `ARCHITECTURE.md`, which must match it;
//! [`ABSENT`] and [`LONG_FILES`] are the other rules. If a rule has to change, change it here, with the
//! reason, in the same commit. Each check is itself tested with small invalid inputs.

/// These modules are in a folder, since a file next to this one would be a separate test.
mod tidy {
    pub(crate) mod code;
    pub(crate) mod figures;
    pub(crate) mod listed;
    pub(crate) mod texts;
    pub(crate) mod wire;
}

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use tidy::code::{code, found, length, strangers, test_modules};
use tidy::figures::fields;
use tidy::listed::{options, script_commands};
use tidy::texts::{headings, leftover, links};
use tidy::wire;

/// For each file or folder in `diskeyval-core/proto/src`: the modules of the core that it may use, and the reason.
/// Tests may use everything. Parts that are not listed here are in [`MAY_NAME_ALL`].
const MAY_NAME: &[(&str, &[&str], &str)] = &[
    ("mutants.rs", &[], "every part may use it, so it depends on none"),
    ("prng.rs", &[], "a generator, nothing else"),
    ("bounded.rs", &[], "lists of anything"),
    ("text.rs", &[], "bytes, and how they look"),
    ("types.rs", &[], "only re-exports"),
    ("types/", &["bounded"], "plain data without behaviour"),
    ("identity.rs", &["types"], "a pure function of a certificate"),
    ("explain.rs", &["types"], "a pure function of the statuses of nodes"),
    ("explain/", &["types"], "a pure function of the statuses of nodes"),
    ("tls.rs", &["identity", "types"], "policy; sessions and sockets are the adapter's"),
    ("tls/", &["identity", "types"], "descriptions of errors, and dates"),
    (
        "kv/",
        &["bounded", "io", "types"],
        "no peers, connections, time or randomness: the state must be the same on every node",
    ),
    ("io.rs", &["identity", "kv", "types"], "the contract, on one page"),
    ("turn.rs", &["io"], "how any engine is used"),
    ("store/", &["bounded", "io", "text", "types"], "it stores records without interpreting them"),
    (
        "raft/",
        &["kv", "prng", "store", "types"],
        "no bytes on the wire, no sockets, no requests of the program",
    ),
    (
        "transport.rs",
        &["identity", "io", "prng", "raft", "types"],
        "no log, no votes, no keys: from raft/ it names the messages that it carries, no more",
    ),
    (
        "transport/",
        &["bounded", "identity", "io", "raft", "types"],
        "no log, no votes, no keys: from raft/ it names the messages that it carries, no more",
    ),
    ("bootstrap.rs", &["transport", "types"], "decides by the contacts of the transport"),
    (
        "requests.rs",
        &["io", "kv", "transport", "types"],
        "the requests of the program, independent of consensus",
    ),
    (
        "requests/",
        &["io", "kv", "raft", "transport", "types"],
        "pending reads and leader requests: from raft/ it uses only the reasons for refusals",
    ),
    (
        "snapshot.rs",
        &["io", "kv", "raft", "requests", "types"],
        "the state on its way to disks and nodes; no links, and no bytes on the wire",
    ),
    (
        "snapshot/",
        &["io", "kv", "raft", "requests", "types"],
        "the state on its way to disks and nodes; no links, and no bytes on the wire",
    ),
    (
        "client.rs",
        &["identity", "io", "kv", "prng", "requests", "transport", "turn", "types"],
        "a program that is no member: no log, no votes and no disk",
    ),
    (
        "client/",
        &["io", "kv", "prng", "requests", "transport", "types"],
        "a program that is no member: no log, no votes and no disk",
    ),
    ("storage.rs", &["io", "kv", "store", "types"], "examines a directory without a node"),
    (
        "storage/",
        &["io", "kv", "prng", "store", "types"],
        "recovers the directory of one node: no peers, no time",
    ),
    ("testkit.rs", &[], "only re-exports"),
    (
        "testkit/",
        &["engine", "identity", "io", "types"],
        "it replaces an adapter, and uses what adapters use",
    ),
    ("record.rs", &["engine", "io", "types"], "recorders see what a driver sees"),
    (
        "record/",
        &["engine", "identity", "io", "kv", "prng", "raft", "transport", "types"],
        "it reads inputs, effects and messages, and no part of the engine knows of it",
    ),
    ("host.rs", &[], "only re-exports"),
    (
        "host/",
        &[
            "client", "engine", "explain", "identity", "inspect", "io", "kv", "prng", "record", "storage",
            "text", "tls", "turn", "types",
        ],
        "the turns of an engine, a clock, files, certificates and commands, for adapters; `inspect` for fuzzing",
    ),
    ("lib.rs", &[], "the public API"),
];

/// These may use everything: the engine connects all parts, and `inspect` reads all of them.
const MAY_NAME_ALL: &[&str] = &["engine", "inspect"];

/// Everything may use these. Outside the tests of the simulator, they contain no code.
const ALL_MAY_NAME: &[&str] = &["mutants"];

/// Words that must not occur in the code of some files. Comments, strings and tests are ignored.
struct Absent {
    /// Paths from the root of the repository; a `/` at the end means a folder.
    within: &'static [&'static str],
    /// Exceptions; a `/` at the end means a folder.
    but: &'static [&'static str],
    /// Whole words, or parts of code with other characters.
    words: &'static [&'static str],
    why: &'static str,
}

const ALL: &[&str] =
    &["diskeyval-core/proto/src/", "diskeyval-mio/src/", "diskeyval-sim/src/", "diskeyval-smol/src/", "fuzz/src/"];
const CORE: &[&str] = &["diskeyval-core/proto/src/"];
/// The code that adapters share: the only part of the core that uses the operating system.
const HOST: &[&str] = &["diskeyval-core/host/src/", "diskeyval-core/host/src/lib.rs"];
/// The same, and the file that declares it.
const HOST_AND_ROOT: &[&str] =
    &["diskeyval-core/host/src/", "diskeyval-core/host/src/lib.rs", "diskeyval-core/proto/src/lib.rs"];
const CONNECTIONS: &str = "diskeyval-core/host/src/connections.rs";
const MONITOR: &str = "diskeyval-core/host/src/monitor.rs";
const REDIS: &str = "diskeyval-core/redis/src/lib.rs";
const REDIS_SOCKETS: &str = "diskeyval-core/host/src/redis/listener.rs";
const REDIS_STREAM: &str = "diskeyval-core/host/src/redis/stream.rs";
const INBOX: &str = "diskeyval-core/host/src/inbox.rs";
const HANDLE: &str = "diskeyval-core/host/src/handle.rs";
/// A simulated clock is set while others read it.
const CLOCK: &str = "diskeyval-core/host/src/clock.rs";
const HANDLE_PARTS: &str = "diskeyval-core/host/src/handle/";
const RESTORE: &str = "diskeyval-core/host/src/restore.rs";
const RECORDERS: &str = "diskeyval-core/host/src/recorders.rs";
const TURNS: &str = "diskeyval-core/host/src/turns.rs";
const ADAPTERS: &[&str] = &["diskeyval-mio/src/", "diskeyval-smol/src/"];
const RAFT: &[&str] = &["diskeyval-core/proto/src/raft/"];
const SIM: &[&str] = &["diskeyval-sim/src/"];
const CORE_AND_SIM: &[&str] = &["diskeyval-core/proto/src/", "diskeyval-sim/src/"];
/// The command of the simulator, which measures, prints and reads files, but does not influence a run.
const SIM_COMMAND: &str = "diskeyval-sim/src/bin/";
/// The conformance suite for adapters, which simulates nothing: it uses processes, sockets, files and a
/// clock.
const SUITE: &str = "diskeyval-sim/src/conformance.rs";
const SUITE_PARTS: &str = "diskeyval-sim/src/conformance/";
/// Clusters of real processes, for the conformance suite and the demo.
const PROCESSES: &str = "diskeyval-sim/src/processes/";

const ABSENT: &[Absent] = &[
    Absent {
        within: CORE,
        but: HOST_AND_ROOT,
        words: &["std"],
        why: "no clock, file, socket, thread, path or environment in the core (rustls links std, for `tls`; `host` does)",
    },
    Absent {
        within: CORE,
        but: HOST_AND_ROOT,
        words: &["host::"],
        why: "the machine is for adapters: nothing in the core knows that there is one",
    },
    Absent {
        within: HOST,
        // A node that is restored has no connections and no program, so it needs no adapter.
        but: &[TURNS, RECORDERS, RESTORE],
        words: &["Engine", "Effect", "Input"],
        why: "one place drives the engine and reads its clock, for all adapters",
    },
    Absent {
        within: HOST,
        // Both adapters serve the control socket and the monitor on threads of their own. Every thread can add requests to
        // the inbox. Procedures of a handle are async functions, which each adapter waits for in its way.
        but: &[
            CONNECTIONS,
            MONITOR,
            REDIS,
            REDIS_SOCKETS,
            REDIS_STREAM,
            INBOX,
            RECORDERS,
            HANDLE,
            HANDLE_PARTS,
            "diskeyval-core/host/src/cluster.rs",
        ],
        words: &["TcpStream", "Mutex", "Condvar", "async"],
        why: "adapters own sockets and TLS sessions, and decide how to wait",
    },
    Absent {
        within: CORE_AND_SIM,
        // These use hash tables with a fixed hasher, whose order means nothing.
        but: &["diskeyval-sim/src/linear/search.rs", "diskeyval-core/host/src/turns.rs"],
        words: &["HashMap", "HashSet", "hashbrown", "RandomState", "DefaultHasher"],
        why: "an order that differs from run to run would make replicas, or replays, differ",
    },
    Absent {
        within: CORE_AND_SIM,
        but: &[SIM_COMMAND],
        words: &["f32", "f64"],
        why: "floats are not the same on every machine",
    },
    Absent {
        within: CORE,
        // The active mutant is stored for the whole process, and only with the feature. An inbox, a monitor and a handle belong
        // to one node.
        but: &[
            "diskeyval-core/proto/src/mutants.rs",
            CONNECTIONS,
            MONITOR,
            REDIS,
            REDIS_SOCKETS,
            INBOX,
            RECORDERS,
            CLOCK,
            HANDLE,
            HANDLE_PARTS,
        ],
        words: &["static mut", "thread_local", "OnceLock", "LazyLock", "AtomicU64", "AtomicUsize", "Mutex"],
        why: "two engines in one process share nothing",
    },
    Absent {
        within: &[
            "diskeyval-core/proto/src/engine.rs",
            "diskeyval-core/proto/src/engine/",
            "diskeyval-core/proto/src/client.rs",
        ],
        but: &[],
        words: &[
            "Answer::Written(Err",
            "Answer::Batched(Err",
            "Answer::Leased(Err",
            "Answer::LeaseEnded(Err",
            "Answer::Read(Err",
            "Answer::Viewed(Err",
            "Answer::Scanned(Err",
            "Answer::Backup(Err",
            "Answer::Snapshot(Err",
            "Answer::Transferred(Err",
            "Answer::MembersChanged(Err",
        ],
        why: "`Request::refused` in io.rs is the only list of how requests are refused",
    },
    Absent { within: ALL, but: &[], words: &["unsafe"], why: "none is needed" },
    Absent {
        within: ALL,
        but: &[],
        words: &[".unwrap()"],
        why: "`expect` documents the assumption; a peer must never cause a panic",
    },
    Absent {
        within: RAFT,
        but: &[],
        words: &["postcard", "Frame", "FrameDecoder", "Hello", "Service", "ConnId", "DialId", "Ticket"],
        why: "raft/ does not depend on bytes, connections or requests",
    },
    Absent {
        within: RAFT,
        but: &[],
        words: &["Machine", "Command", "Expect", "Outcome", "Versioned", "View", "Map", "Sessions"],
        why: "raft/ orders entries, and does not interpret writes",
    },
    Absent {
        within: RAFT,
        but: &["diskeyval-core/proto/src/raft/common.rs"],
        words: &["store", "Store", "Gate", "Receipt", "Promised", "Durable"],
        why: "only the two functions in common.rs send messages that have to wait for the disk",
    },
    Absent {
        within: &["diskeyval-core/proto/src/kv/"],
        // Programs use views and backups, which change no replicated state.
        but: &["diskeyval-core/proto/src/kv/view.rs", "diskeyval-core/proto/src/kv/backup.rs"],
        words: &[
            "Config",
            "Settings",
            "Limits",
            "Instant",
            "Duration",
            "Prng",
            "Transport",
            "Identity",
            "Term",
        ],
        why: "only applied entries change the state",
    },
    Absent {
        within: &["diskeyval-core/proto/src/transport/", "diskeyval-core/proto/src/transport.rs"],
        but: &[],
        words: &["raft::Raft", "Role", "Log", "Leader", "Candidate", "Common", "Machine", "Command"],
        why: "the transport delivers messages, and does not depend on their meaning",
    },
    Absent {
        within: CORE,
        // A client has one connection, and nothing to make durable. The last two are on the other side: they carry out the
        // effects of an engine.
        but: &[
            "diskeyval-core/proto/src/client.rs",
            "diskeyval-core/proto/src/client/connection.rs",
            "diskeyval-core/proto/src/client/nodes.rs",
            "diskeyval-core/proto/src/transport.rs",
            "diskeyval-core/proto/src/transport/clients.rs",
            "diskeyval-core/proto/src/transport/timers.rs",
            "diskeyval-core/proto/src/record/",
            "diskeyval-core/proto/src/testkit/world.rs",
            TURNS,
        ],
        words: &["Effect::Send", "Effect::Dial", "Effect::Close"],
        why: "every message is sent by the transport, and so passes the gate",
    },
    Absent {
        within: CORE,
        but: &["diskeyval-core/proto/src/store/mod.rs"],
        words: &[".synced()"],
        why: "only the store decides what is durable",
    },
    Absent {
        within: ADAPTERS,
        but: &[],
        words: &[
            "Ballot",
            "Vote",
            "vote",
            "quorum",
            "Quorum",
            "Heartbeat",
            "Directive",
            "Pledge",
            "Genesis",
            "Membership",
            "Incarnation",
            "SessionId",
            "EntryId",
            "Index",
            "Hello",
            "Frame",
            "FrameDecoder",
            "back_off",
            "backoff",
            "retry",
        ],
        why: "an adapter transfers bytes: no framing, no retries, and nothing about leaders except the published status",
    },
    Absent {
        within: ADAPTERS,
        but: &["diskeyval-mio/src/driver.rs", "diskeyval-smol/src/driver.rs"],
        words: &[".turn("],
        why: "one thread or task owns the engine",
    },
    Absent {
        within: ADAPTERS,
        but: &[],
        words: &["turn.input", "Effect"],
        why: "`host` gives the engine its inputs and performs its effects, for all adapters alike",
    },
    Absent {
        within: &["diskeyval-smol/src/"],
        but: &[],
        words: &["diskeyval_mio", "mio", "tokio", "thread", "block_on"],
        why: "adapters depend only on the core; this one is asynchronous, and moves blocking calls to other threads",
    },
    Absent {
        within: &["diskeyval-mio/src/"],
        but: &["diskeyval-mio/src/bin/"],
        words: &["diskeyval_smol", "smol", "async"],
        why: "adapters depend only on the core, and this one uses blocking threads",
    },
    Absent {
        within: &["fuzz/src/"],
        but: &["fuzz/src/command.rs"],
        words: &["diskeyval_mio", "diskeyval_smol"],
        why: "only the command parser of the adapters is fuzzed",
    },
    Absent {
        within: &["diskeyval-sim/src/conformance/"],
        // The connections of an adapter are tested without an engine, so the tests have to check its inputs.
        but: &["diskeyval-sim/src/conformance/sockets.rs", "diskeyval-sim/src/conformance/sockets/"],
        words: &["Engine", "Effect", "Input", "inspect", "invariants"],
        why: "the suite uses nodes like a program, so that every adapter can pass it",
    },
    Absent {
        within: SIM,
        but: &[SIM_COMMAND, SUITE, SUITE_PARTS, PROCESSES],
        words: &["std::process", "std::env", "std::fs", "std::net", "stdin", "stdout", "stderr"],
        why: "the library has no access to the operating system",
    },
    Absent {
        within: SIM,
        but: &[SIM_COMMAND, SUITE, SUITE_PARTS, PROCESSES],
        words: &["std::time", "SystemTime", "elapsed"],
        why: "a run uses only simulated time; `core::time` has durations",
    },
    Absent {
        within: SIM,
        // A hunt and a search run each run on one thread, and combine the results in any order. Functions of an adapter can
        // be sent to other threads, so what they share in a simulation is as if they were.
        but: &[
            SIM_COMMAND,
            "diskeyval-sim/src/hunt.rs",
            "diskeyval-sim/src/explore/search.rs",
            "diskeyval-sim/src/tasks.rs",
            SUITE,
            SUITE_PARTS,
            PROCESSES,
        ],
        words: &["std::thread", "mpsc", "Mutex", "RwLock", "Condvar"],
        why: "one thread with one event queue, since several would race",
    },
];

/// The largest number of lines of a file, with comments and blank lines, but without `#[cfg(test)]` items.
const MAX_LINES: usize = 700;

/// Exceptions, with their own limits.
const LONG_FILES: &[(&str, usize, &str)] = &[];

/// These figures of the core only fall: a change that lowers one also lowers its limit.
const ENGINE_FILES: usize = 4;
const MOST_FIELDS: usize = 20;

/// These types may have more fields.
const LARGE_TYPES: &[(&str, &str)] = &[
    ("Config", "each option is a field, for programs that set it"),
    ("Status", "each figure is a field, for programs that read it"),
    ("StoredStatus", "serde needs each field of `Status`"),
];

// ---- The tests -----------------------------------------------------------------------------------------

#[test]
fn the_core_follows_its_dependency_map() {
    let root = root();
    let map = fs::read_to_string(root.join("ARCHITECTURE.md")).expect("ARCHITECTURE.md");
    let mut broken = Vec::new();
    for (part, may_name, why) in MAY_NAME {
        let line = map_line(part, may_name);
        if !map.contains(&line) {
            broken.push(format!("ARCHITECTURE.md lacks the line `{line}`"));
        }
        for (path, code) in sources(&[&format!("diskeyval-core/proto/src/{part}")]) {
            for name in strangers(code, may_name, part) {
                broken.push(format!("{path} names `crate::{name}`: {why}"));
            }
        }
    }
    let listed = |path: &str| {
        let parts = MAY_NAME.iter().map(|(part, ..)| part).chain(MAY_NAME_ALL);
        path.strip_prefix(CORE[0]).is_some_and(|rest| parts.clone().any(|part| rest.starts_with(part)))
    };
    for (path, _) in sources(CORE) {
        if !listed(path) {
            broken.push(format!("{path} is not on the map: give it a line in MAY_NAME"));
        }
    }
    report(&broken);
}

#[test]
fn forbidden_words_are_absent() {
    let root = root();
    let mut broken = Vec::new();
    for rule in ABSENT {
        for let_off in rule.but {
            assert!(root.join(let_off).exists(), "{let_off} is let off, and does not exist");
        }
        for (path, code) in sources(rule.within) {
            if !rule.but.iter().any(|let_off| path == let_off || is_within(path, let_off)) {
                for (line, word) in found(code, rule.words) {
                    broken.push(format!("{path}:{line}: `{word}`: {}", rule.why));
                }
            }
        }
    }
    report(&broken);
}

#[test]
fn no_file_is_too_long() {
    let root = root();
    let mut broken = Vec::new();
    for (path, code) in sources(ALL) {
        let limit =
            LONG_FILES.iter().find(|(long, ..)| long == path).map_or(MAX_LINES, |(_, limit, _)| *limit);
        let lines = length(code);
        if lines > limit {
            broken.push(format!("{path} has {lines} lines without its tests, and the limit is {limit}"));
        }
    }
    for (path, ..) in LONG_FILES {
        let code = code(&fs::read_to_string(root.join(path)).expect(path));
        if length(&code) <= MAX_LINES {
            broken.push(format!("{path} needs no exception any more"));
        }
    }
    report(&broken);
}

#[test]
fn the_core_does_not_become_harder_to_read() {
    let core = sources(CORE);
    let of_engine = core.iter().filter(|(_, code)| !found(code, &["impl Engine"]).is_empty()).count();
    let types = core.iter().flat_map(|(_, code)| fields(code));
    let types = types.filter(|(name, _)| !LARGE_TYPES.iter().any(|(large, _)| large == name));
    let (most, largest) = types.map(|(name, count)| (count, name)).max().expect("there are types");
    let figures = [
        ("files with `impl Engine`".to_owned(), of_engine, ENGINE_FILES),
        (format!("fields of the largest type, `{largest}`"), most, MOST_FIELDS),
    ];
    let broken = figures.into_iter().filter(|(_, figure, limit)| figure != limit);
    let broken: Vec<String> =
        broken.map(|(what, figure, limit)| format!("{what}: {figure}, and the limit is {limit}")).collect();
    report(&broken);
}

#[test]
fn every_relative_link_leads_somewhere() {
    let root = root();
    let mut broken = Vec::new();
    for path in files(&root, &["md"]) {
        let text = fs::read_to_string(root.join(&path)).expect("readable");
        let folder = root.join(&path).parent().map(Path::to_path_buf).unwrap_or_default();
        for target in links(&text) {
            let (file, anchor) =
                target.split_once('#').map_or((target.as_str(), None), |(f, a)| (f, Some(a)));
            let file = if file.is_empty() { root.join(&path) } else { folder.join(file) };
            if !file.exists() {
                broken.push(format!("{path}: `{target}` leads nowhere"));
            } else if let Some(anchor) = anchor.filter(|_| file.extension().is_some_and(|e| e == "md")) {
                let headings = headings(&fs::read_to_string(&file).expect("readable"));
                if !headings.contains(anchor) {
                    broken.push(format!("{path}: `{target}` names no heading"));
                }
            }
        }
    }
    report(&broken);
}

/// The page of a package shows only its README, and a published package contains neither the other packages
/// nor the manual.
#[test]
fn the_readme_of_a_package_links_to_no_file_and_no_item() {
    let root = root();
    let mut broken = Vec::new();
    for path in files(&root, &["md"]).iter().filter(|path| path.starts_with("diskeyval-")) {
        let text = fs::read_to_string(root.join(path)).expect("readable");
        broken.extend(
            links(&text).iter().map(|target| format!("{path}: `{target}` is not in the package page")),
        );
        // rustdoc treats this as a link to an item, but other programs show the brackets.
        broken.extend(text.lines().filter(|line| line.contains("[`")).map(|line| format!("{path}: {line}")));
    }
    report(&broken);
}

#[test]
fn no_markers_or_trailing_spaces_are_left() {
    let root = root();
    let mut broken = Vec::new();
    for path in files(&root, &["rs", "md", "toml", "txt", "yml", "run"]) {
        let text = fs::read_to_string(root.join(&path)).expect("readable");
        for (number, line) in text.lines().enumerate() {
            if let Some(what) = leftover(line) {
                broken.push(format!("{path}:{}: {what}", number + 1));
            }
        }
    }
    report(&broken);
}

/// Some files exist twice, for people and for programs.
#[test]
fn copied_files_and_lists_are_identical() {
    let root = root();
    let read = |path: &str| fs::read_to_string(root.join(path)).expect(path);
    for package in ["diskeyval-core", "diskeyval-mio", "diskeyval-sim", "diskeyval-smol"] {
        assert_eq!(read("LICENSE"), read(&format!("{package}/LICENSE")), "a package carries the licence");
    }
    for path in files(&root.join("diskeyval-core/proto/tests/golden"), &["hex"]) {
        let (original, copy) = (format!("diskeyval-core/proto/tests/golden/{path}"), format!("fuzz/golden/{path}"));
        assert_eq!(read(&original), read(&copy), "a package has no files of another: copy {original}");
    }
    let commands = read("diskeyval-core/proto/src/script.rs");
    let chapter = read("diskeyval-core/proto/tests/scripts.md");
    for command in script_commands(&commands) {
        assert!(
            chapter.contains(&format!("`{command}")),
            "diskeyval-core/proto/tests/scripts.md does not explain `{command}`"
        );
    }
    let config =
        read("diskeyval-core/proto/src/types/config.rs") + &read("diskeyval-core/proto/src/types/config/limits.rs");
    let chapter = read("docs/src/configuration.md");
    for option in options(&config) {
        assert!(chapter.contains(&format!("| `{option}` |")), "docs/src/configuration.md lacks `{option}`");
    }
    let (readme, chapter) = (read("README.md"), read("docs/src/benchmarks.md"));
    let is_rate = |line: &&str| ["| Writes, ", "| Reads, "].iter().any(|start| line.starts_with(start));
    let rates: Vec<&str> = readme.lines().filter(is_rate).collect();
    assert_eq!(rates.len(), 3, "the README has the rates of writes and reads");
    assert!(rates.iter().all(|rate| chapter.contains(rate)), "docs/src/benchmarks.md has other rates");
}

/// The table of names in certificates is in the code, and row by row above the tests.
#[test]
fn the_code_and_the_tests_have_the_same_table_of_names() {
    let root = root();
    let rows = |path: &str| -> Vec<String> {
        let text = fs::read_to_string(root.join(path)).expect(path);
        let rows =
            text.lines().map(|line| line.trim_start_matches("/// ")).filter(|line| line.starts_with("| "));
        let rows = rows.skip_while(|row| row.contains("It names"));
        rows.map(str::to_owned).collect()
    };
    let table = rows("diskeyval-core/proto/src/identity.rs");
    assert!(table.len() > 10, "the table was not found: {table:?}");
    assert_eq!(
        rows("diskeyval-core/proto/src/identity/tests.rs"),
        table,
        "each row stands above the test that shows it"
    );
}

/// The manual lists what each certificate allows. Each row is also above a test or in a script that shows it.
#[test]
fn every_permission_in_the_manual_has_a_test() {
    let root = root();
    let guide = fs::read_to_string(root.join("docs/src/certificates.md")).expect("the manual");
    let rows = guide.lines().skip_while(|line| !line.starts_with("| By its certificate")).skip(2);
    let rows: BTreeSet<&str> = rows.take_while(|line| !line.is_empty()).collect();
    assert!(rows.len() > 5, "the table was not found: {rows:?}");
    let shown: Vec<String> = files(&root.join("diskeyval-core"), &["rs", "txt"])
        .iter()
        .map(|path| fs::read_to_string(root.join("diskeyval-core").join(path)).expect("readable"))
        .collect();
    let shown = shown.iter().flat_map(|text| text.lines());
    let shown = shown.filter_map(|line| line.strip_prefix("/// ").or(line.strip_prefix("# ")));
    let who = ["| a node |", "| a client |", "| nobody, or several |"];
    let shown: BTreeSet<&str> = shown.filter(|row| who.iter().any(|who| row.starts_with(who))).collect();
    assert_eq!(shown, rows, "what tests and scripts show, and what the manual says");
}

#[test]
fn no_message_names_its_sender() {
    // Other types may have the same names, so the files with messages are searched first.
    for (files, expected) in [
        (&["transport/wire.rs", "raft/message.rs"], wire::IN_MESSAGES),
        (&["types/entry.rs", "types/membership.rs"], wire::IN_ENTRIES),
    ] {
        let is_wire = |path: &str| files.iter().any(|file| path.ends_with(file));
        let (first, rest): (Vec<_>, Vec<_>) = sources(CORE).into_iter().partition(|(path, _)| is_wire(path));
        let (names, senders) =
            wire::names_on_the_wire(first.iter().chain(&rest).map(|(_, code)| code.as_str()));
        let expected: BTreeSet<String> = expected.iter().map(|(name, _)| (*name).to_owned()).collect();
        assert_eq!(
            names, expected,
            "names on the wire; diskeyval-core/tests/tidy/wire.rs says what each is for"
        );
        assert!(senders.is_empty(), "a receiver knows who speaks by the certificate: {senders:?}");
    }
}

// ---- Reading the sources -------------------------------------------------------------------------------

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

fn report(broken: &[String]) {
    assert!(
        broken.is_empty(),
        "\n{}\n(the rules stand in diskeyval-core/tests/tidy.rs)\n",
        broken.join("\n")
    );
}

fn is_within(path: &str, folder: &str) -> bool {
    folder.ends_with('/') && path.starts_with(folder)
}

/// Returns the line of a part in the map of ARCHITECTURE.md.
fn map_line(part: &str, may_name: &[&str]) -> String {
    let names: Vec<String> = may_name.iter().map(|name| format!("`{name}`")).collect();
    let names = if names.is_empty() { "nothing".to_owned() } else { names.join(", ") };
    format!("| `{part}` | {names} |")
}

/// Returns the paths, from `root`, of all files with one of these extensions, or with such a name.
fn files(root: &Path, endings: &[&str]) -> Vec<String> {
    fn walk(root: &Path, folder: &Path, endings: &[&str], found: &mut Vec<String>) {
        let mut entries: Vec<PathBuf> =
            fs::read_dir(folder).expect("a folder").map(|entry| entry.expect("an entry").path()).collect();
        entries.sort();
        for path in entries {
            let name = path.file_name().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
            if path.is_dir() {
                if !name.starts_with("target") && !matches!(name.as_str(), ".git" | "book") {
                    walk(root, &path, endings, found);
                }
            } else if name.rsplit('.').next().is_some_and(|ending| endings.contains(&ending)) {
                let path = path.strip_prefix(root).expect("below the top");
                found.push(path.to_string_lossy().replace('\\', "/"));
            }
        }
    }
    let mut found = Vec::new();
    walk(root, root, endings, &mut found);
    assert!(!found.is_empty(), "nothing to check below {}", root.display());
    found
}

/// All sources, without comments, strings and tests.
static SOURCES: LazyLock<Vec<(String, String)>> = LazyLock::new(|| {
    let root = root();
    let all: Vec<(String, String)> = files(&root, &["rs"])
        .into_iter()
        .filter(|path| ALL.iter().any(|package| path.starts_with(package)))
        .map(|path| (path.clone(), fs::read_to_string(root.join(path)).expect("readable")))
        .collect();
    let tests: Vec<String> = all.iter().flat_map(|(path, text)| test_modules(path, text)).collect();
    let is_test = |path: &str| {
        let module = path.trim_end_matches(".rs");
        tests.iter().any(|test| module == test || module.starts_with(&format!("{test}/")))
    };
    all.into_iter().filter(|(path, _)| !is_test(path)).map(|(path, text)| (path, code(&text))).collect()
});

/// Returns the sources within some paths.
fn sources(within: &[&str]) -> Vec<&'static (String, String)> {
    let found: Vec<_> =
        SOURCES.iter().filter(|(path, _)| within.iter().any(|part| path.starts_with(part))).collect();
    assert!(!found.is_empty(), "a rule about {within:?} is about nothing");
    found
}

// ---- Tests of the checks --------------------------------------------------------------------------------

#[test]
fn exceptions_match_only_their_own_paths() {
    assert!(is_within("a/bin/sim/run.rs", "a/bin/"));
    assert!(!is_within("a/bin.rs", "a/bin/") && !is_within("a/run.rs.bak", "a/run.rs"));
}
