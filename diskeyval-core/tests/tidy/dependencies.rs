//! The dependency map: which crates each crate may depend on, and which modules each module of the
//! engine, the host and the simulator may name.

use std::collections::BTreeSet;
use std::fs;
use std::process::Command;

use crate::code::{found, is_word, strangers};
use crate::{ENGINE, report, root, sources};

/// For each package: all its dependencies for programs, and the reason. Tests may use others.
const MAY_DEPEND_ON: &[(&str, &[&str], &str)] = &[
    (
        "diskeyval-core/proto",
        &[
            "bytes",
            "lz4_flex",
            "once_cell",
            "postcard",
            "rustls",
            "serde",
            "serde_json",
            "x509-cert",
            "xxhash-rust",
        ],
        "the engine has no sockets, files or threads",
    ),
    (
        "diskeyval-core/redis",
        &[
            "bytes",
            "diskeyval-proto",
            "hashbrown",
            "mlua",
            "postcard",
            "rustc_apfloat",
            "serde",
            "sha1_smol",
            "tracing",
            "xxhash-rust",
        ],
        "the Redis server has no sockets, files or threads",
    ),
    ("diskeyval-core", &["diskeyval-host", "diskeyval-proto"], "the facade only re-exports"),
    (
        "diskeyval-sim/checker",
        &["serde", "serde_json"],
        "it judges the histories of any store, so an edit of the engine leaves it alone",
    ),
    ("diskeyval-sim/interpose", &["libc"], "it has the only unsafe code, so it stays small"),
    (
        "diskeyval-sim/processes",
        &["diskeyval-core", "rustix", "serde", "serde_json"],
        "the installed command contains the launcher, and the tests of every adapter use it",
    ),
    (
        "diskeyval-sim/timeline",
        &["diskeyval-core", "diskeyval-proto", "html-escape", "serde", "serde_json"],
        "the installed command contains the timeline, but no simulator",
    ),
];

/// For each package: crates that it must not depend on, with any feature.
const MUST_NOT_DEPEND_ON: &[(&str, &[&str], &str)] = &[
    ("diskeyval-core/host", &["smol", "tokio"], "both adapters use this crate"),
    (
        "diskeyval-sim/conformance",
        &["diskeyval-mio", "diskeyval-sim", "diskeyval-smol"],
        "the suite simulates nothing, and serves any adapter",
    ),
    (
        "diskeyval-mio",
        &["clap", "diskeyval-sim", "diskeyval-smol", "smol", "tokio"],
        "it is an adapter, and no more",
    ),
    (
        "diskeyval-mio/cli",
        &["diskeyval-conformance", "diskeyval-sim", "diskeyval-smol", "smol", "tokio"],
        "operators install no laboratory",
    ),
    (
        "diskeyval-sim/lab",
        &["diskeyval-conformance", "diskeyval-sim"],
        "`cargo demo` is the first build of a visitor",
    ),
    ("diskeyval-smol", &["diskeyval-mio", "mio", "tokio"], "its sockets are those of smol"),
];

/// Crates that only the Redis port needs.
const OF_THE_REDIS_PORT: &[&str] = &["diskeyval-redis", "hashbrown", "rustc_apfloat"];

/// Crates that only the command, the simulator or Lua scripts need.
const NOT_FOR_PROGRAMS: &[&str] = &[
    "clap",
    "diskeyval-sim",
    "mimalloc",
    "mlua",
    "nix",
    "rustyline",
    "tokio",
    "tracing-subscriber",
];

/// For each file or folder in `diskeyval-core/proto/src`: the modules of the engine that it may
/// use, and the reason. Tests may use everything. Parts that are not listed here are in
/// [`MAY_NAME_ALL`].
const MAY_NAME: &[(&str, &[&str], &str)] = &[
    ("mutants.rs", &[], "every part may use it, so it depends on none"),
    ("small.rs", &[], "containers of anything"),
    ("small/", &[], "containers of anything"),
    ("prng.rs", &[], "a generator, nothing else"),
    ("bounded.rs", &[], "lists of anything"),
    ("text.rs", &[], "bytes, and how they look"),
    ("types.rs", &[], "only re-exports"),
    ("types/", &["bounded"], "plain data without behaviour"),
    ("config.rs", &["types"], "options and their checks: it reads no state"),
    ("config/", &["types"], "the same"),
    ("identity.rs", &["types"], "a pure function of a certificate"),
    ("explain.rs", &["types"], "a pure function of the statuses of nodes"),
    ("explain/", &["types"], "a pure function of the statuses of nodes"),
    ("tls.rs", &["config", "identity", "types"], "policy; sessions and sockets are the adapter's"),
    ("tls/", &["identity", "types"], "descriptions of errors, and dates"),
    (
        "kv/",
        &["bounded", "io", "types"],
        "no peers, connections, time or randomness: the state must be the same on every node",
    ),
    ("io.rs", &["identity", "kv", "types"], "the contract"),
    ("io/", &["kv", "types"], "the same"),
    ("turn.rs", &["io"], "how any engine is used"),
    (
        "store/",
        &["bounded", "config", "io", "text", "types"],
        "it stores records without interpreting them",
    ),
    (
        "raft/",
        &["config", "kv", "prng", "store", "types"],
        "no bytes on the wire, no sockets, no requests of the program",
    ),
    (
        "transport.rs",
        &["config", "fleet", "identity", "io", "prng", "raft", "types"],
        "no log, no votes, no keys: from raft/ it names the messages that it carries, no more",
    ),
    (
        "transport/",
        &["bounded", "config", "fleet", "identity", "io", "raft", "types"],
        "no log, no votes, no keys: from raft/ it names the messages that it carries, no more",
    ),
    ("fleet.rs", &[], "only its modules"),
    ("fleet/", &["bounded", "types"], "facts in, steps out: no links, no log and no engine"),
    ("bootstrap.rs", &["config", "transport", "types"], "decides by the contacts of the transport"),
    (
        "requests.rs",
        &["config", "io", "kv", "transport", "types"],
        "the requests of the program, independent of consensus",
    ),
    (
        "requests/",
        &["config", "io", "kv", "raft", "text", "transport", "types"],
        "pending reads and leader requests: from raft/ it uses only the reasons for refusals",
    ),
    (
        "snapshot.rs",
        &["config", "io", "kv", "raft", "requests", "types"],
        "the state on its way to disks and nodes; no links, and no bytes on the wire",
    ),
    (
        "snapshot/",
        &["config", "io", "kv", "raft", "requests", "types"],
        "the state on its way to disks and nodes; no links, and no bytes on the wire",
    ),
    (
        "client.rs",
        &["config", "io", "kv", "prng", "requests", "transport", "turn", "types"],
        "a program that is no member: no log, no votes and no disk",
    ),
    (
        "client/",
        &["config", "identity", "io", "kv", "prng", "requests", "transport", "types"],
        "a program that is no member: no log, no votes and no disk",
    ),
    ("offline.rs", &["io", "kv", "store", "types"], "examines a directory without a node"),
    (
        "offline/",
        &["config", "io", "kv", "prng", "store", "types"],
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
        &["config", "engine", "identity", "io", "kv", "prng", "raft", "transport", "types"],
        "it reads inputs, effects and messages, and no part of the engine knows of it",
    ),
    (
        "internal.rs",
        &[
            "config",
            "engine",
            "explain",
            "fleet",
            "io",
            "kv",
            "offline",
            "record",
            "requests",
            "store",
            "text",
            "tls",
            "transport",
            "types",
        ],
        "what the host and the Redis server need",
    ),
    ("internal/", &["inspect", "kv", "testkit", "types"], "the same"),
    ("lib.rs", &["offline"], "the public API, in which `offline` is called `storage`"),
];

/// These may use everything: the engine connects all parts, and `inspect` reads all of them.
const MAY_NAME_ALL: &[&str] = &["engine", "inspect"];

/// The parts of `engine/`. Each may name only those before it.
const ENGINE_ORDER: &[&str] =
    &["disk", "own", "clients", "state", "parts", "peers", "observer", "autopilot"];

/// The part that names `Engine`, and so all others.
const WIRING: &str = "wiring";

/// The folders of `raft/` with the additions to the dissertation. Each addition owns its state,
/// takes facts and returns a decision, so a reader sees what it can touch.
const RAFT_ADDITIONS: &[&str] = &["latency", "liveness", "repair"];

/// The modules of `raft/` that an addition may name besides its own folder. They hold only data.
const RAFT_FACTS: &[&str] = &["log", "message", "peers", "progress", "requester", "settings"];

/// With these, an addition would reach into a node, or change the progress of a follower.
const RAFT_INTERNALS: &[&str] = &[
    "Raft",
    "Role",
    "Leader",
    "Follower",
    "Candidate",
    "Common",
    "impl Progress",
    "mut Progress",
    "super::super",
];

/// The largest number of files with an `impl Leader`. A new rule belongs into an addition.
const MAX_LEADER_FILES: usize = 12;

/// Everything may use these: the mutants, which have no code outside the tests of the simulator,
/// and plain containers.
pub(crate) const ALL_MAY_NAME: &[&str] = &["mutants", "small"];

const HOST: &str = "diskeyval-core/host/src/";

/// The files and folders of the host. Each may name only those before it.
const HOST_ORDER: &[&str] = &[
    "log",
    "sync",
    "threads",
    "blocking",
    "fork",
    "error",
    "takeover",
    "clock",
    "crypto",
    "troubles",
    "disk",
    "net",
    "driver",
    "api",
    "command",
    "ports",
    "adapter",
    "store",
    "parts",
    "dev",
    "simulation",
];

/// For each adapter: the names that its library takes from `diskeyval-host`, although
/// `diskeyval_core::host` does not export them. They serve the calls of programs, or speed. A duty
/// of a node belongs into `host::adapter`, where every adapter gets it.
const PRIVATE_NAMES: &[(&str, &[&str])] = &[
    (
        "diskeyval-mio/src/",
        &[
            "Backlog",
            "BuildIdHasher",
            "DevCluster",
            "Directory",
            "DiskBackend",
            "Fence",
            "Files",
            "ForkGuard",
            "NodeShared",
            "PortWait",
            "abandon",
            "assemble",
            "deliver_through",
            "fit_backlog",
            "hooks",
            "leader_among",
            "log_guarded",
            "panic_message",
            "serve_ports",
            "without_waiting",
        ],
    ),
    (
        "diskeyval-smol/src/",
        &[
            "DevCluster",
            "Directory",
            "DiskBackend",
            "Files",
            "ForkGuard",
            "PortWait",
            "assemble",
            "hooks",
            "leader_among",
            "serve_ports",
            "unblock",
            "wake_task",
        ],
    ),
];

/// With these, an adapter would start or drive a node in a second way.
const PARTS_OF_THE_DRIVER: &[&str] = &[
    "Turns",
    "PreparedNode",
    "PreparedClient",
    "Engine",
    "Recorders",
    "NodeInfo",
    "Connections",
    "DiskWorker",
    "DiskThread",
    "Renewal",
    "Loopback",
];

const SIM: &str = "diskeyval-sim/src/";

/// The folders of the simulator. Each may name only those before it.
const SIM_ORDER: &[&str] =
    &["schedule", "trace", "env", "rules", "workload", "cluster", "scenario", "search", "api"];

/// The rest of its library and its command, which may name all folders.
const SIM_REST: &[&str] = &["bin/", "lib.rs"];

#[test]
fn crates_follow_the_dependency_map() {
    let of = |package: &str| {
        dependencies(&fs::read_to_string(root().join(package).join("Cargo.toml")).expect(package))
    };
    for (package, allowed, why) in MAY_DEPEND_ON {
        let found: BTreeSet<String> = of(package).into_iter().map(|(name, _)| name).collect();
        assert_eq!(
            found,
            allowed.iter().map(|name| (*name).to_owned()).collect(),
            "{package}: {why}"
        );
    }
    for (package, forbidden, why) in MUST_NOT_DEPEND_ON {
        for (name, _) in of(package) {
            assert!(!forbidden.contains(&name.as_str()), "{package} depends on {name}: {why}");
        }
    }
}

/// Returns the crates that a program builds for an adapter. Only Cargo knows what all features add
/// up to.
fn built_for(adapter: &str, options: &[&str]) -> BTreeSet<String> {
    let output = Command::new(env!("CARGO"))
        .args([
            "tree",
            "--frozen",
            "--edges",
            "normal,build",
            "--prefix",
            "none",
            "--package",
            adapter,
        ])
        .args(options)
        .current_dir(root())
        .output()
        .expect("cargo runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let lines = String::from_utf8_lossy(&output.stdout);
    lines.lines().filter_map(|line| line.split(' ').next()).map(str::to_owned).collect()
}

#[test]
fn a_program_builds_only_what_its_features_need() {
    for (adapter, other_runtime) in [("diskeyval-mio", "smol"), ("diskeyval-smol", "mio")] {
        let by_default = built_for(adapter, &[]);
        for name in OF_THE_REDIS_PORT {
            assert!(
                by_default.contains(*name),
                "{adapter} has the Redis port by default, and so {name}"
            );
        }
        for name in NOT_FOR_PROGRAMS {
            assert!(!by_default.contains(*name), "{adapter} builds {name}");
        }
        let without_redis =
            built_for(adapter, &["--no-default-features", "--features", "dev-certs,ring"]);
        for name in OF_THE_REDIS_PORT.iter().chain([&other_runtime]) {
            assert!(
                !without_redis.contains(*name),
                "{adapter} builds {name} without the feature `redis`"
            );
        }
    }
}

/// Returns a feature and all that it enables, as the manifest names them.
fn enabled_by<'m>(manifest: &'m str, feature: &'m str) -> Vec<&'m str> {
    let rest = manifest.split_once(&format!("\n{feature} = ["));
    let list = rest.and_then(|(_, rest)| Some(rest.split_once(']')?.0));
    let direct = list.into_iter().flat_map(|list| list.split('"').skip(1).step_by(2));
    direct.flat_map(|other| enabled_by(manifest, other)).chain([feature]).collect()
}

#[test]
fn tests_of_programs_build_no_command_allocator_or_lua() {
    let manifest = fs::read_to_string(root().join("diskeyval-sim/Cargo.toml")).expect("a manifest");
    let heavy = |feature| {
        let is_heavy =
            |name: &&str| ["clap", "mimalloc", "/scripts"].iter().any(|end| name.ends_with(end));
        enabled_by(&manifest, feature).into_iter().filter(is_heavy).count()
    };
    assert_eq!(
        ["default", "testing", "tokio", "proptest", "arbitrary"].map(heavy),
        [3, 0, 0, 0, 0]
    );
}

#[test]
fn the_modules_of_the_engine_follow_the_dependency_map() {
    let mut broken = Vec::new();
    for (part, may_name, why) in MAY_NAME {
        for (path, code) in sources(&[&format!("{ENGINE}{part}")]) {
            for name in strangers(code, may_name, part) {
                broken.push(format!("{path} names `crate::{name}`: {why}"));
            }
        }
    }
    let is_listed = |path: &str| {
        let parts = MAY_NAME.iter().map(|(part, ..)| part).chain(MAY_NAME_ALL);
        path.strip_prefix(ENGINE)
            .is_some_and(|rest| parts.clone().any(|part| rest.starts_with(part)))
    };
    for (path, _) in sources(&[ENGINE]) {
        if !is_listed(path) {
            broken.push(format!("{path} is not on the map: give it a line in MAY_NAME"));
        }
    }
    report(&broken);
}

#[test]
fn the_parts_of_the_engine_keep_their_order() {
    let folder = format!("{ENGINE}engine/");
    let check = |(path, code): &(String, String)| {
        let upward = upward_names(&path[folder.len()..], code).into_iter();
        upward
            .map(|name| format!("{path} names `{name}`, against ENGINE_ORDER"))
            .collect::<Vec<String>>()
    };
    let files = sources(&[&folder]);
    assert!(files.len() > 20, "the files were not found");
    report(&files.into_iter().flat_map(check).collect::<Vec<String>>());
}

/// Returns what a file of `engine/` names without permission. For a part that is not in the order,
/// that is the part itself.
fn upward_names(path: &str, code: &str) -> Vec<String> {
    let part = path.split(['/', '.']).next().unwrap_or_default();
    let allowed = match ENGINE_ORDER.iter().position(|one| *one == part) {
        Some(place) => &ENGINE_ORDER[..=place],
        None if part == WIRING => return Vec::new(),
        None => return vec![part.to_owned()],
    };
    // This many steps lead from the file to `engine.rs`.
    let relative = "super::".repeat(path.split('/').count());
    let named = code.split("crate::engine::").skip(1).chain(code.split(&relative).skip(1));
    let names = named.map(|rest| rest.chars().take_while(|c| is_word(*c)).collect::<String>());
    names.filter(|name| !allowed.contains(&name.as_str())).collect()
}

#[test]
fn a_later_part_is_found_by_any_path() {
    let code =
        "use crate::engine::own::Own;\nuse crate::engine::parts::Parts;\nuse super::Engine;\n";
    assert_eq!(upward_names("state.rs", code), ["parts", "Engine"]);
    assert_eq!(upward_names("state/quota.rs", code), ["parts"]);
    assert_eq!(upward_names("state/quota.rs", "use super::super::{peers, own};"), [""]);
    assert_eq!(upward_names("new.rs", ""), ["new"]);
    assert!(upward_names("wiring/asking.rs", code).is_empty());
}

#[test]
fn the_additions_to_raft_only_take_facts() {
    let mut broken = Vec::new();
    for folder in RAFT_ADDITIONS {
        for (path, code) in sources(&[&format!("{ENGINE}raft/{folder}")]) {
            let names = internals_of_raft(code).into_iter();
            broken.extend(names.map(|name| format!("{path} names `{name}`: pass facts instead")));
        }
    }
    report(&broken);
}

/// Returns what the code of an addition names of `raft/` without permission.
fn internals_of_raft(code: &str) -> Vec<&str> {
    // A list in braces has no name here, and so is not permitted.
    let modules = code.split("crate::raft::").skip(1);
    let modules = modules.filter_map(|rest| rest.split(|c| !is_word(c)).next());
    let words = found(code, RAFT_INTERNALS).into_iter().map(|(_, word)| word);
    modules.filter(|name| !RAFT_FACTS.contains(name)).chain(words).collect()
}

#[test]
fn an_addition_that_reaches_into_raft_is_found() {
    assert_eq!(internals_of_raft("impl Leader {}\nimpl Raft {}"), ["Leader", "Raft"]);
    assert_eq!(internals_of_raft("fn hold(common: &mut Common) {}"), ["Common"]);
    assert_eq!(internals_of_raft("fn hold(progress: &'f mut Progress) {}"), ["mut Progress"]);
    assert_eq!(internals_of_raft("use crate::raft::common::*;"), ["common"]);
    assert_eq!(internals_of_raft("use crate::raft::{log, leader};"), [""]);
    assert_eq!(internals_of_raft("use super::super::leader;"), ["super::super"]);
    let facts = "use crate::raft::message::LeaderMessage;\nfn hold(progress: &Progress) {}";
    assert!(internals_of_raft(facts).is_empty());
}

#[test]
fn few_files_implement_the_leader() {
    let files = sources(&[&format!("{ENGINE}raft/")]);
    let files: Vec<_> = files.into_iter().filter(|(_, code)| implements_leader(code)).collect();
    let paths: Vec<_> = files.iter().map(|(path, _)| path).collect();
    assert!((1..=MAX_LEADER_FILES).contains(&paths.len()), "`impl Leader` is in {paths:#?}");
}

fn implements_leader(code: &str) -> bool {
    let mut heads = code.lines().filter(|line| line.trim_start().starts_with("impl"));
    heads.any(|head| !found(head, &["Leader"]).is_empty())
}

#[test]
fn each_form_of_an_impl_of_the_leader_counts() {
    for code in ["impl Leader {", "    impl super::Leader {", "impl Tick for Leader {"] {
        assert!(implements_leader(code), "{code}");
    }
    assert!(!implements_leader("impl LeaderMessage {\n    fn send(leader: &Leader) {}\n}"));
}

#[test]
fn the_folders_of_the_host_keep_their_order() {
    let mut broken = Vec::new();
    for (path, code) in sources(&[HOST]) {
        let part = path[HOST.len()..].split(['/', '.']).next().unwrap_or_default();
        let Some(place) = HOST_ORDER.iter().position(|one| *one == part) else {
            broken.extend((part != "lib").then(|| format!("{path} is in no folder of HOST_ORDER")));
            continue;
        };
        // A name from the top of the crate would hide its folder, and so is in no list.
        let to_top = "super::".repeat(path[HOST.len()..].split('/').count());
        for rest in code.split("crate::").skip(1).chain(code.split(&to_top).skip(1)) {
            let name: String = rest.chars().take_while(|c| is_word(*c)).collect();
            if !HOST_ORDER[..=place].contains(&name.as_str()) {
                broken.push(format!(
                    "{path} names `crate::{name}`, which is no folder before `{part}`"
                ));
            }
        }
    }
    report(&broken);
}

#[test]
fn the_adapters_get_no_duty_from_private_names() {
    let words =
        |text: &str| text.split(|c| !is_word(c)).map(str::to_owned).collect::<BTreeSet<String>>();
    let facade: String = sources(&["diskeyval-core/src/host.rs"])
        .into_iter()
        .map(|(_, code)| code.as_str())
        .collect();
    let exported = words(&facade);
    for (folder, allowed) in PRIVATE_NAMES {
        let mut private = BTreeSet::new();
        for (path, code) in
            sources(&[folder]).into_iter().filter(|(path, _)| !path.contains("/bin/"))
        {
            for rest in code.split("diskeyval_host::").skip(1) {
                let names: String =
                    rest.chars().take_while(|c| is_word(*c) || ":{".contains(*c)).collect();
                let names = if names.contains('{') {
                    rest.split(';').next().unwrap_or_default()
                } else {
                    &names
                };
                private.extend(words(names).into_iter().filter(|name| !exported.contains(name)));
            }
            assert_eq!(found(code, PARTS_OF_THE_DRIVER), [], "{path}: use `host::adapter`");
        }
        assert_eq!(private, allowed.iter().map(|name| (*name).to_owned()).collect(), "{folder}");
    }
}

#[test]
fn the_folders_of_the_simulator_keep_their_order() {
    let mut broken = Vec::new();
    for (place, folder) in SIM_ORDER.iter().enumerate() {
        for (path, code) in sources(&[&format!("{SIM}{folder}")]) {
            for name in strangers(code, &SIM_ORDER[..place], folder) {
                broken.push(format!(
                    "{path} names `crate::{name}`, which is no folder before `{folder}`"
                ));
            }
            // The types at the top of the crate are those of `api` and of the checker.
            if *folder != "api"
                && code.split("crate::").skip(1).any(|rest| rest.starts_with(char::is_uppercase))
            {
                broken.push(format!("{path} names a type by its path at the top: name its folder"));
            }
        }
    }
    for (path, _) in sources(&[SIM]) {
        if !SIM_ORDER.iter().chain(SIM_REST).any(|part| path[SIM.len()..].starts_with(part)) {
            broken.push(format!("{path} is in no folder of SIM_ORDER"));
        }
    }
    report(&broken);
}

/// A rule has a name such as `S1`. The world only shows what happens to the checkers in `rules/`.
#[test]
fn the_simulated_world_names_no_rule() {
    let is_rule = |word: &&str| {
        let number = word.strip_prefix(|c: char| c.is_ascii_uppercase());
        number.is_some_and(|number| number.len() <= 2 && number.parse::<u8>().is_ok())
    };
    let mut broken = Vec::new();
    for (path, _) in sources(&[&format!("{SIM}env"), &format!("{SIM}cluster")]) {
        let text = fs::read_to_string(root().join(path)).expect(path);
        let rules = text.split(|c: char| !c.is_alphanumeric()).filter(is_rule);
        broken.extend(rules.map(|rule| format!("{path} names the rule {rule}")));
    }
    report(&broken);
}

/// Returns the dependencies in a manifest, without those of tests, and whether each is optional.
fn dependencies(manifest: &str) -> Vec<(String, bool)> {
    let mut found = Vec::new();
    let mut is_within = false;
    for line in manifest.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        if line.starts_with('[') {
            assert!(!line.contains("dependencies."), "write each dependency as one line: {line}");
            is_within = line.ends_with("dependencies]") && !line.ends_with("dev-dependencies]");
        } else if is_within {
            let name = line.split(['.', ' ']).next().unwrap_or_default();
            found.push((name.to_owned(), line.contains("optional = true")));
        }
    }
    found
}

#[test]
fn dependencies_are_read_from_all_their_sections() {
    let manifest = "[features]\nx = []\n[dependencies]\n# why\na.workspace = true\nb = { optional \
                    = true }\n[dev-dependencies]\nc = \"1\"\n[target.'cfg(unix)'.dependencies]\nd \
                    = \"1\"\n";
    let expected = [("a", false), ("b", true), ("d", false)]
        .map(|(name, is_optional)| (name.to_owned(), is_optional));
    assert_eq!(dependencies(manifest), expected);
}
