//! Rules of the design that neither the compiler, nor a manifest, nor clippy can check: words that
//! some files must not contain.

use crate::code::found;
use crate::{ALL, ENGINE, HOST, REDIS, report, root, sources};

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

const RAFT: &[&str] = &["diskeyval-core/proto/src/raft/"];
/// Without the conformance suite, which simulates nothing: it uses processes, sockets, files and a
/// clock.
const SIM: &[&str] =
    &["diskeyval-sim/checker/src/", "diskeyval-sim/src/", "diskeyval-sim/timeline/src/"];
const SIM_AND_SUITE: &[&str] = &["diskeyval-sim/"];
/// It measures real clusters.
const LAB: &str = "diskeyval-sim/lab/";
/// The command of the simulator, which measures, prints and reads files, but does not influence a
/// run.
const SIM_COMMAND: &str = "diskeyval-sim/src/bin/";

const ABSENT: &[Absent] = &[
    Absent {
        within: ALL,
        but: &[ENGINE],
        words: &["debug_assert", "debug_assert_eq", "debug_assert_ne", "debug_assertions"],
        why: "tests have debug assertions only in the engine (see Cargo.toml): use `assert!`",
    },
    Absent {
        within: &[ENGINE, REDIS],
        // They name the type `Path`, and read the variables of the process for a configuration.
        but: &[
            "diskeyval-core/proto/src/config/paths.rs",
            "diskeyval-core/proto/src/config/options/variables.rs",
            // It converts to `SystemTime` and `io::Error`, with the same feature.
            "diskeyval-core/proto/src/types/with_std.rs",
            // It catches the panics of a subscriber.
            "diskeyval-core/redis/src/log.rs",
        ],
        words: &["extern crate std"],
        why: "without std, the compiler keeps sockets, files, threads and clocks out",
    },
    Absent {
        within: &[ENGINE],
        but: &[
            // The active mutant is stored for the whole process, and only with the feature.
            "diskeyval-core/proto/src/mutants.rs",
            // A node of one engine's tree keeps a count, and views read it on other threads.
            "diskeyval-core/proto/src/kv/map/counts.rs",
        ],
        words: &["AtomicBool", "AtomicU64", "AtomicUsize"],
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
        why: "`Request::refused` in io/request.rs is the only list of how requests are refused",
    },
    Absent {
        within: RAFT,
        but: &[],
        words: &[
            "postcard",
            "Frame",
            "FrameDecoder",
            "Hello",
            "Service",
            "ConnId",
            "DialId",
            "Ticket",
        ],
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
        words: &[
            "raft::Raft",
            "Role",
            "Log",
            "Leader",
            "Candidate",
            "Common",
            "Machine",
            "Command",
        ],
        why: "the transport delivers messages, and does not depend on their meaning",
    },
    Absent {
        within: &[ENGINE],
        // A client has one connection, and nothing to make durable. The last two only read the
        // effects of an engine.
        but: &[
            "diskeyval-core/proto/src/client/uplink.rs",
            "diskeyval-core/proto/src/client/connection.rs",
            "diskeyval-core/proto/src/client/nodes.rs",
            "diskeyval-core/proto/src/transport.rs",
            "diskeyval-core/proto/src/transport/clients.rs",
            "diskeyval-core/proto/src/transport/probes.rs",
            "diskeyval-core/proto/src/transport/timers.rs",
            "diskeyval-core/proto/src/record/",
            "diskeyval-core/proto/src/testkit/world.rs",
        ],
        words: &["Effect::Send", "Effect::Dial", "Effect::Close"],
        why: "every message is sent by the transport, and so passes the gate",
    },
    Absent {
        within: &[ENGINE],
        but: &["diskeyval-core/proto/src/store/mod.rs"],
        words: &[".synced()"],
        why: "only the store decides what is durable",
    },
    Absent {
        within: &[
            "diskeyval-core/host/src/driver/inbox.rs",
            "diskeyval-core/host/src/driver/local_reads.rs",
            "diskeyval-mio/src/loan.rs",
            "diskeyval-mio/src/notifier.rs",
            "diskeyval-mio/src/threads.rs",
            "diskeyval-mio/src/threads/",
        ],
        but: &[],
        words: &["std::sync", "std::thread", "std::time::Instant", "std::time::{"],
        why: "the test `threads` schedules only what comes from `crate::sync`",
    },
    Absent {
        within: &[HOST, REDIS],
        but: &["diskeyval-core/host/src/log.rs", "diskeyval-core/redis/src/log.rs"],
        words: &[
            "use tracing",
            "tracing::debug!",
            "tracing::info!",
            "tracing::warn!",
            "tracing::error!",
        ],
        why: "the macros of `log.rs` survive a subscriber that panics",
    },
    Absent {
        within: &["diskeyval-mio/src/", "diskeyval-smol/src/"],
        but: &[],
        words: &["Request", ".ask("],
        why: "each call is written once, in `host/src/store`: an adapter exports it, or blocks on \
              it",
    },
    Absent {
        within: &["diskeyval-smol/src/"],
        but: &["diskeyval-smol/src/executor.rs"],
        words: &["thread", "block_on"],
        why: "this adapter never blocks its executor",
    },
    Absent {
        within: SIM_AND_SUITE,
        // This uses hash tables with a fixed hasher, whose order means nothing.
        // The other one tests that their order repeats.
        but: &["diskeyval-sim/checker/src/linear/search.rs", "diskeyval-sim/interpose/tests/"],
        words: &["HashMap", "HashSet", "RandomState", "DefaultHasher"],
        why: "an order that differs from run to run would make replays differ",
    },
    Absent {
        within: SIM_AND_SUITE,
        but: &[SIM_COMMAND, LAB],
        words: &["f32", "f64"],
        why: "floats are not the same on every machine",
    },
    Absent {
        within: SIM,
        but: &[SIM_COMMAND, "diskeyval-sim/src/api/builder/progress.rs"],
        words: &["std::process", "std::env", "std::fs", "std::net", "stdin", "stdout", "stderr"],
        why: "the library has no access to the operating system",
    },
    Absent {
        within: SIM,
        but: &[SIM_COMMAND],
        words: &["std::time", "SystemTime", "elapsed"],
        why: "a run uses only simulated time; `core::time` has durations",
    },
    Absent {
        within: SIM,
        // A hunt and a search run each run on one thread, and combine the results in any order.
        but: &[
            SIM_COMMAND,
            "diskeyval-sim/src/search/hunt.rs",
            "diskeyval-sim/src/search/explore/search.rs",
            // Its thread runs only while that of the simulator waits.
            "diskeyval-sim/src/workload/tasks/blocking.rs",
        ],
        words: &["std::thread", "mpsc", "Mutex", "RwLock", "Condvar"],
        why: "one thread with one event queue, since several would race",
    },
    Absent {
        within: &["diskeyval-mio/cli/src/demo/", "diskeyval-mio/cli/src/bench/", "diskeyval-sim/"],
        but: &["diskeyval-sim/processes/src/process.rs"],
        words: &[".spawn()", "kill_process"],
        why: "`Process` of diskeyval-processes starts and signals processes, and leaves none \
              behind",
    },
];

#[test]
fn forbidden_words_are_absent() {
    let root = root();
    let mut broken = Vec::new();
    for rule in ABSENT {
        for exception in rule.but {
            assert!(
                root.join(exception).exists(),
                "{exception} is an exception, and does not exist"
            );
        }
        for (path, code) in sources(rule.within) {
            if !rule.but.iter().any(|exception| path == exception || is_within(path, exception)) {
                for (line, word) in found(code, rule.words) {
                    broken.push(format!("{path}:{line}: `{word}`: {}", rule.why));
                }
            }
        }
    }
    report(&broken);
}

/// Without a target, an event would have the name of its crate, and the filters of programs would
/// miss it.
#[test]
fn log_events_keep_their_released_targets() {
    let mut broken = Vec::new();
    for (path, code) in sources(&[HOST, REDIS]) {
        for call in ["debug!(", "info!(", "warn!(", "error!(", "trace!("] {
            let without = code
                .match_indices(call)
                .filter(|(at, _)| !code[at + call.len()..].trim_start().starts_with("target:"));
            broken
                .extend(without.map(|(at, _)| {
                    format!("{path}:{}: add `target:`", code[..at].lines().count())
                }));
        }
    }
    report(&broken);
}

fn is_within(path: &str, folder: &str) -> bool {
    folder.ends_with('/') && path.starts_with(folder)
}

#[test]
fn exceptions_match_only_their_own_paths() {
    assert!(is_within("a/bin/sim/run.rs", "a/bin/"));
    assert!(!is_within("a/bin.rs", "a/bin/") && !is_within("a/run.rs.bak", "a/run.rs"));
}

#[test]
fn each_forbidden_word_can_be_found() {
    for rule in ABSENT {
        for word in rule.words {
            assert_eq!(
                found(&format!("a {word} b"), rule.words).first().map(|hit| hit.0),
                Some(1),
                "{word}"
            );
        }
    }
}
