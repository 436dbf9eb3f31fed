//! Checks the sources and documents of the whole repository.
//!
//! The rules are data, in `dependencies.rs`, `width.rs` and `words.rs`. If a rule has to change,
//! change it with its reason in the same commit.

mod code;
mod dependencies;
mod texts;
mod width;
mod wire;
mod words;

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use code::{code, test_modules};
use texts::{headings, leftover, links, script_commands};

const ENGINE: &str = "diskeyval-core/proto/src/";
const REDIS: &str = "diskeyval-core/redis/src/";
const HOST: &str = "diskeyval-core/host/src/";
const ALL: &[&str] = &[
    ENGINE,
    REDIS,
    HOST,
    "diskeyval-core/src/",
    "diskeyval-mio/cli/src/",
    "diskeyval-mio/src/",
    "diskeyval-sim/checker/src/",
    "diskeyval-sim/conformance/src/",
    "diskeyval-sim/interpose/src/",
    "diskeyval-sim/lab/src/",
    "diskeyval-sim/processes/src/",
    "diskeyval-sim/src/",
    "diskeyval-sim/timeline/src/",
    "diskeyval-smol/src/",
    "fuzz/src/",
];

#[test]
fn every_relative_link_leads_somewhere() {
    let root = root();
    let mut broken = Vec::new();
    for path in files(&root, &["md"]) {
        let text = fs::read_to_string(root.join(&path)).expect("readable");
        let folder = root.join(&path).parent().map_or_default(Path::to_path_buf);
        for target in links(&text) {
            let (file, anchor) =
                target.split_once('#').map_or((target.as_str(), None), |(f, a)| (f, Some(a)));
            let file = if file.is_empty() { root.join(&path) } else { folder.join(file) };
            if !file.exists() {
                broken.push(format!("{path}: `{target}` leads nowhere"));
            } else if let Some(anchor) =
                anchor.filter(|_| file.extension().is_some_and(|e| e == "md"))
            {
                let headings = headings(&fs::read_to_string(&file).expect("readable"));
                if !headings.contains(anchor) {
                    broken.push(format!("{path}: `{target}` names no heading"));
                }
            }
        }
    }
    report(&broken);
}

/// Users need the book for contributors for no task.
#[test]
fn the_manual_does_not_link_to_the_internals() {
    let manual = root().join("docs/src");
    let mut broken = Vec::new();
    for page in files(&manual, &["md"]) {
        let targets = links(&fs::read_to_string(manual.join(&page)).expect("readable"));
        let inward = targets.into_iter().filter(|target| target.contains("internals/"));
        broken.extend(
            inward.map(|target| format!("{page}: say in the manual what users need of `{target}`")),
        );
    }
    report(&broken);
}

/// The page of a package shows only its README, and a published package contains neither the other
/// packages nor the manual.
#[test]
fn the_readme_of_a_package_links_to_no_file_and_no_item() {
    let root = root();
    let mut broken = Vec::new();
    for path in files(&root, &["md"])
        .iter()
        .filter(|path| path.starts_with("diskeyval-") && path.ends_with("/README.md"))
    {
        let text = fs::read_to_string(root.join(path)).expect("readable");
        broken.extend(
            links(&text)
                .iter()
                .map(|target| format!("{path}: `{target}` is not in the package page")),
        );
        // rustdoc treats this as a link to an item, but other programs show the brackets.
        broken.extend(
            text.lines().filter(|line| line.contains("[`")).map(|line| format!("{path}: {line}")),
        );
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
    for package in [
        "diskeyval-core",
        "diskeyval-core/host",
        "diskeyval-core/proto",
        "diskeyval-core/redis",
        "diskeyval-mio",
        "diskeyval-mio/cli",
        "diskeyval-sim",
        "diskeyval-sim/checker",
        "diskeyval-sim/conformance",
        "diskeyval-sim/interpose",
        "diskeyval-sim/processes",
        "diskeyval-sim/timeline",
        "diskeyval-smol",
    ] {
        assert_eq!(
            read("LICENSE"),
            read(&format!("{package}/LICENSE")),
            "a package carries the licence"
        );
    }
    let commands = read("diskeyval-core/proto/src/script.rs");
    let chapter = read("diskeyval-core/proto/tests/scripts.md");
    for command in script_commands(&commands) {
        assert!(
            chapter.contains(&format!("`{command}")),
            "diskeyval-core/proto/tests/scripts.md does not explain `{command}`"
        );
    }
    let (readme, chapter) = (read("README.md"), read("docs/src/benchmarks.md"));
    let rows: Vec<&str> =
        readme.lines().filter(|line| line.starts_with("| ") && line.contains(" caller")).collect();
    assert_eq!(rows.len(), 6, "the README has the rates of a service");
    for row in rows {
        let has_rates = |line: &str| {
            row.split('|').skip(2).all(|rate| line.split('|').any(|cell| cell == rate))
        };
        assert!(
            chapter.lines().any(has_rates),
            "docs/src/benchmarks.md has other rates than {row}"
        );
    }
}

/// The table of names in certificates is in the code, and row by row above the tests.
#[test]
fn the_code_and_the_tests_have_the_same_table_of_names() {
    let root = root();
    let rows = |path: &str| -> Vec<String> {
        let text = fs::read_to_string(root.join(path)).expect(path);
        let rows = text
            .lines()
            .map(|line| line.trim_start_matches("/// "))
            .filter(|line| line.starts_with("| "));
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

/// The manual lists what each certificate allows. Each row is also above a test or in a script that
/// shows it.
#[test]
fn every_permission_in_the_manual_has_a_test() {
    let root = root();
    let guide = fs::read_to_string(root.join("docs/internals/connections.md")).expect("the manual");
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
    let shown: BTreeSet<&str> =
        shown.filter(|row| who.iter().any(|who| row.starts_with(who))).collect();
    assert_eq!(shown, rows, "what tests and scripts show, and what the manual says");
}

#[test]
fn no_message_names_its_sender() {
    // Other types may have the same names, so the files with messages are searched first.
    for (files, expected) in [
        (&["transport/wire.rs", "transport/service.rs", "raft/message.rs"][..], wire::IN_MESSAGES),
        (&["types/entry.rs", "types/membership.rs"], wire::IN_ENTRIES),
    ] {
        let is_wire = |path: &str| files.iter().any(|file| path.ends_with(file));
        let (first, rest): (Vec<_>, Vec<_>) =
            sources(&[ENGINE]).into_iter().partition(|(path, _)| is_wire(path));
        let (names, senders) =
            wire::names_on_the_wire(first.iter().chain(&rest).map(|(_, code)| code.as_str()));
        let expected: BTreeSet<String> =
            expected.iter().map(|(name, _)| (*name).to_owned()).collect();
        assert_eq!(
            names, expected,
            "names on the wire; diskeyval-core/tests/tidy/wire.rs says what each is for"
        );
        assert!(senders.is_empty(), "a receiver knows who speaks by the certificate: {senders:?}");
    }
}

// ---- Reading the sources ------------------------------------------------------------------------

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

fn report(broken: &[String]) {
    assert!(
        broken.is_empty(),
        "\n{}\n(the rules stand in diskeyval-core/tests/tidy/)\n",
        broken.join("\n")
    );
}

/// Returns the paths, from `root`, of all files with one of these extensions, or with such a name.
fn files(root: &Path, endings: &[&str]) -> Vec<String> {
    files_where(root, |path| has_ending(path, endings))
}

fn has_ending(path: &str, endings: &[&str]) -> bool {
    path.rsplit(['.', '/']).next().is_some_and(|ending| endings.contains(&ending))
}

/// Returns the paths, from `root`, that are wanted. It leaves out what builds have made.
fn files_where(root: &Path, is_wanted: impl Fn(&str) -> bool) -> Vec<String> {
    fn walk(root: &Path, folder: &Path, found: &mut Vec<String>) {
        let mut entries: Vec<PathBuf> = fs::read_dir(folder)
            .expect("a folder")
            .map(|entry| entry.expect("an entry").path())
            .collect();
        entries.sort();
        for path in entries {
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            if !path.is_dir() {
                let path = path.strip_prefix(root).expect("below the top");
                found.push(path.to_string_lossy().replace('\\', "/"));
            } else if !name.starts_with("target")
                && !matches!(&*name, ".git" | "book" | "internals-book")
            {
                walk(root, &path, found);
            }
        }
    }
    let mut found = Vec::new();
    walk(root, root, &mut found);
    found.retain(|path| is_wanted(path));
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
    all.into_iter()
        .filter(|(path, _)| !is_test(path))
        .map(|(path, text)| (path, code(&text)))
        .collect()
});

/// Returns the sources within some paths.
fn sources(within: &[&str]) -> Vec<&'static (String, String)> {
    let found: Vec<_> = SOURCES
        .iter()
        .filter(|(path, _)| within.iter().any(|part| path.starts_with(part)))
        .collect();
    assert!(!found.is_empty(), "a rule about {within:?} is about nothing");
    found
}
