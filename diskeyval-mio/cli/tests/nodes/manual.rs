//! The manual explains every option, counter and error that a user can meet. All names come from
//! the code.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use diskeyval_mio::{Config, Metrics};
use serde_json::{Value, json};

use crate::common::{run, text, until};

// ---- The tests ----------------------------------------------------------------------------------

#[test]
fn every_option_of_the_configuration_is_in_a_table() {
    let options = |broken: Value| {
        let refused =
            serde_json::from_value::<Config>(broken).expect_err("an unknown option").to_string();
        let (_, expected) = refused.split_once("expected ").unwrap_or_else(|| panic!("{refused}"));
        let names: Vec<_> = expected.split('`').skip(1).step_by(2).map(str::to_owned).collect();
        assert!(names.len() > 1, "{refused}");
        names
    };
    let unknown = || json!({"no such option": 0});
    let page = read("configuration.md");
    let mut missing = Vec::new();
    for names in [
        options(unknown()),
        options(json!({"nodeId": "a", "persistence": unknown()})),
        options(json!({"nodeId": "a", "limits": unknown()})),
    ] {
        missing.extend(names.into_iter().filter(|name| !page.contains(&format!("\n| `{name}` |"))));
    }
    // The parts of these are explained in the row of the option.
    for (option, inner) in
        [("peers", json!([unknown()])), ("tls", unknown()), ("tlsFiles", unknown())]
    {
        let names = options(json!({"nodeId": "a", option: inner}));
        missing.extend(names.into_iter().filter(|name| !has_word(&page, name)));
    }
    assert_eq!(missing, [""; 0], "options that configuration.md does not explain");
}

#[test]
fn every_option_has_a_name_in_rust_that_exists() {
    let engine = root().join("diskeyval-core/proto/src");
    let mut files = sources(&engine.join("config"));
    files.push(engine.join("config.rs"));
    let code: String =
        files.iter().map(|file| fs::read_to_string(file).expect("a source")).collect();
    let pages = read("configuration.md") + &read("discovery.md");
    let tables: Vec<&str> =
        pages.split("\n\n").filter(|part| part.contains(" | In Rust | ")).collect();
    assert_eq!(tables.len(), 4, "options, limits, queues and discovery");
    for row in tables.into_iter().flat_map(|table| rows(table).skip(1)) {
        let names: Vec<String> = quoted(row.split('|').nth(3).expect("a third column")).collect();
        let exists = |name: &String| match name.strip_suffix("()") {
            Some(method) => code.contains(&format!("pub fn {method}(")),
            None => code.contains(&format!("pub {name}: ")),
        };
        assert!(!names.is_empty() && names.iter().all(exists), "{row}");
    }
}

#[test]
fn every_cargo_feature_of_the_adapters_is_in_the_table_and_no_other() {
    let page = read("configuration.md");
    let section = sections(&page).into_iter().find(|part| part.starts_with("## Cargo features"));
    let listed: BTreeSet<String> =
        rows(section.expect("## Cargo features")).flat_map(|row| quoted(first_cell(row))).collect();
    for adapter in ["diskeyval-mio", "diskeyval-smol"] {
        let manifest =
            fs::read_to_string(root().join(adapter).join("Cargo.toml")).expect("a manifest");
        let lines = manifest.lines().skip_while(|line| *line != "[features]");
        let features =
            lines.take_while(|line| !line.is_empty()).filter_map(|line| line.split_once(" = ["));
        let features = features.map(|(name, _)| name.to_owned()).filter(|name| name != "default");
        assert_eq!(features.collect::<BTreeSet<_>>(), listed, "{adapter}");
    }
}

#[test]
fn every_metric_is_in_the_table_and_no_other() {
    let metrics = serde_json::to_value(Metrics::default()).expect("counters");
    let exist: BTreeSet<String> = metrics.as_object().expect("an object").keys().cloned().collect();
    let page = read("metrics.md");
    let section = sections(&page)
        .into_iter()
        .find(|part| part.starts_with("## Metrics"))
        .expect("## Metrics");
    let explained: BTreeSet<String> =
        rows(section).flat_map(|row| quoted(first_cell(row))).collect();
    assert_eq!(explained, exist, "the table of metrics in metrics.md, and the metrics of a node");
}

#[test]
fn alerts_use_metrics_that_exist_and_the_manual_names_the_gauges() {
    let cluster = diskeyval_mio::Cluster::dev(2).expect("a cluster");
    let node = cluster.leader(std::time::Duration::from_secs(60)).expect("a leader");
    until("the node has chosen its quota", || node.status().expect("it runs").quota().is_some());
    let metrics = diskeyval_mio::openmetrics(&node.status().expect("it runs"), &node.metrics());
    let names = |text: &str| -> BTreeSet<String> {
        let words = text.split(|c: char| !c.is_alphanumeric() && c != '_');
        words.filter_map(|word| word.strip_prefix("diskeyval_")).map(str::to_owned).collect()
    };
    let used = names(&read("../deploy/alerts.yaml"));
    assert!(used.len() > 15 && used.is_subset(&names(&metrics)), "{:?}", &used - &names(&metrics));
    let gauges =
        metrics.lines().filter(|line| line.starts_with("# TYPE") && !line.ends_with("counter"));
    for name in gauges.flat_map(names) {
        assert!(read("metrics.md").contains(&format!("`{name}`")), "{name}");
    }
}

#[test]
fn every_alert_is_in_the_table_and_no_other() {
    let (rules, page) = (read("../deploy/alerts.yaml"), read("operations.md"));
    let shipped: Vec<&str> =
        rules.lines().filter_map(|line| line.trim().strip_prefix("- alert: ")).collect();
    let section =
        sections(&page).into_iter().find(|part| part.starts_with("## Alerts")).expect("## Alerts");
    assert_eq!(rows(section).flat_map(|row| quoted(first_cell(row))).collect::<Vec<_>>(), shipped);
}

#[test]
fn every_kind_of_problem_is_in_the_table_and_no_other() {
    let cluster = diskeyval_mio::Cluster::dev(1).expect("a cluster");
    let node = cluster.leader(std::time::Duration::from_secs(60)).expect("a leader");
    let metrics = diskeyval_mio::openmetrics(&node.status().expect("it runs"), &node.metrics());
    let kinds = metrics
        .lines()
        .filter_map(|line| line.strip_prefix("diskeyval_problems{kind=\"")?.split('"').next());
    let page = read("operations.md");
    let section = sections(&page)
        .into_iter()
        .find(|part| part.starts_with("## Problems"))
        .expect("## Problems");
    assert_eq!(
        rows(section).flat_map(|row| quoted(first_cell(row))).collect::<Vec<_>>(),
        kinds.collect::<Vec<_>>()
    );
}

#[test]
fn the_manual_has_its_code_in_the_text() {
    let manual = pages().concat();
    assert!(!manual.contains("{{#include"), "the host of a repository shows no included file");
}

#[test]
fn every_error_has_a_row_that_says_what_to_do() {
    let page = read("errors.md");
    let mut missing = Vec::new();
    for (error, variant) in errors() {
        let is_explained = rows(&page).any(|row| {
            quoted(first_cell(row)).any(|name| name == error)
                && quoted(row).skip(1).any(|name| name == variant)
        });
        if !is_explained {
            missing.push(format!("{error}::{variant}"));
        }
    }
    assert_eq!(missing, [""; 0], "errors without a row that begins with their type, in errors.md");
}

/// People search the manual for a part of what they were told.
#[test]
fn messages_that_the_manual_explains_are_those_of_the_code() {
    let texts = texts();
    let mut outdated = Vec::new();
    let mut seen = 0;
    for page in ["troubleshooting.md", "membership.md", "errors.md"].map(read) {
        for message in
            rows(&page).flat_map(|row| quoted(first_cell(row))).filter(|it| it.contains(' '))
        {
            seen += 1;
            // Names of nodes, numbers and the like stand for others.
            let is_example = |word: &str| {
                word.contains(|c: char| c.is_ascii_digit() || c == '…') || word == "WHY"
            };
            let words: Vec<&str> = message.split(' ').collect();
            let parts = words.split(|word| is_example(word)).map(|part| part.join(" "));
            if !parts.into_iter().all(|part| texts.contains(&part)) {
                outdated.push(message);
            }
        }
    }
    assert!(seen > 30, "only {seen} messages were found");
    assert_eq!(outdated, [""; 0], "messages that no source has");
}

#[test]
fn every_option_of_the_command_is_explained_where_its_subcommand_is() {
    let pages = pages();
    let parts: Vec<&str> = pages.iter().flat_map(|page| sections(page)).collect();
    let mut missing = Vec::new();
    let subcommands = subcommands();
    let ctl = subcommands.iter().find(|one| one.name == "ctl").expect("ctl");
    for Subcommand { name, options } in &subcommands {
        // Those that all verbs have are explained once.
        let is_verb = name != "ctl" && options.contains("--control") && options.contains("--node");
        let options = if is_verb { &(options - &ctl.options) } else { options };
        let about: Vec<_> = parts.iter().filter(|part| has_word(part, name)).collect();
        for option in
            options.iter().filter(|option| !about.iter().any(|part| has_word(part, option)))
        {
            missing.push(format!("{name} {option}"));
        }
    }
    assert_eq!(missing, [""; 0], "options that no section explains which names their subcommand");
}

#[test]
fn commands_in_the_manual_have_options_that_exist() {
    let subcommands = subcommands();
    let mut wrong = Vec::new();
    let mut seen = 0;
    for line in pages().iter().flat_map(|page| page.lines()) {
        // Before a comment.
        let line = line.split(" #").next().unwrap_or_default();
        let Some((_, given)) = line.split_once("diskeyval ").filter(|_| !line.contains('|')) else {
            continue;
        };
        let is_of = |subcommand: &&Subcommand| {
            !subcommand.name.is_empty()
                && (given.to_owned() + " ").starts_with(&format!("{} ", subcommand.name))
        };
        if let Some(subcommand) =
            subcommands.iter().filter(is_of).max_by_key(|found| found.name.len())
        {
            seen += 1;
            // A program that runs with a lock has options of its own.
            let options = given
                .split([' ', '`', ';'])
                .take_while(|word| !word.starts_with("./") && *word != "--")
                .filter(|word| word.starts_with("--"))
                .map(|word| word.split_once('=').map_or(word, |(option, _)| option));
            // All subcommands have the options of the first, and some commands for a node have
            // options, too.
            let is_known = |option: &str| {
                [subcommand, &subcommands[0]].iter().any(|one| one.options.contains(option))
                    || ["ctl", "client"].contains(&&subcommand.name[..])
                        && subcommands.iter().any(|one| one.options.contains(option))
            };
            let unknown = options.filter(|option| !is_known(option));
            wrong.extend(unknown.map(|option| format!("{option} in {line:?}")));
        }
    }
    assert!(seen > 20, "only {seen} commands were found");
    assert_eq!(wrong, [""; 0], "options that the command does not have");
}

// ---- What there is ------------------------------------------------------------------------------

/// A subcommand, as `bench load`; that without a name has the options that all of them take.
struct Subcommand {
    name: String,
    options: BTreeSet<String>,
}

/// All subcommands that help lists, with the options that are their own.
fn subcommands() -> Vec<Subcommand> {
    fn walk(path: &[&str], found: &mut Vec<Subcommand>) {
        let done = run(path.iter().chain(&["--help"]));
        assert!(done.status.success(), "{path:?}: {}", text(&done.stderr));
        let help = text(&done.stdout);
        // `-h, --help`, or `--data <DIR>`. A description is indented further.
        let options =
            help.lines().filter(|line| line.starts_with("  -") || line.starts_with("      --"));
        let mut options: BTreeSet<String> = options
            .flat_map(|line| line.split([' ', '[']).find(|word| word.starts_with("--")))
            .map(str::to_owned)
            .collect();
        if let Some(shared) = found.first() {
            options.retain(|option| !shared.options.contains(option));
        }
        found.push(Subcommand { name: path.join(" "), options });
        // Their verbs are those of the top level.
        if matches!(path, ["ctl" | "client"]) {
            return;
        }
        for line in help
            .lines()
            .skip_while(|line| *line != "Commands:")
            .skip(1)
            .take_while(|line| !line.is_empty())
        {
            // What a long description goes on with is indented further.
            let name = line.strip_prefix("  ").filter(|rest| !rest.starts_with(' '));
            if let Some(name) =
                name.and_then(|rest| rest.split(' ').next()).filter(|name| *name != "help")
            {
                walk(&[path, &[name]].concat(), found);
            }
        }
    }
    let mut found = Vec::new();
    walk(&[], &mut found);
    let options: usize = found.iter().map(|subcommand| subcommand.options.len()).sum();
    assert!(
        found.len() > 10 && options > 50,
        "only {options} options of {} subcommands were found",
        found.len()
    );
    found
}

/// Types and variants of all errors that an adapter returns or reports, from the sources of the
/// core.
fn errors() -> Vec<(String, String)> {
    let (types, host) =
        (root().join("diskeyval-core/proto/src/types"), root().join("diskeyval-core/host/src"));
    let mut files = vec![types.join("error.rs")];
    files.extend([types.join("error"), host].iter().flat_map(|folder| sources(folder)));
    let mut found = Vec::new();
    for file in files {
        let source = fs::read_to_string(&file).expect("a source");
        for (_, rest) in
            source.match_indices("\npub enum ").map(|(at, what)| source.split_at(at + what.len()))
        {
            let (name, rest) = rest.split_once(" {\n").expect("a body");
            // Beside errors, `host` has other things.
            if !file.starts_with(&types) && !source.contains(&format!("Error for {name} ")) {
                continue;
            }
            let lines = rest.lines().take_while(|line| *line != "}");
            let variants = lines
                .filter_map(|line| line.strip_prefix("    "))
                .filter(|line| line.starts_with(char::is_uppercase));
            found.extend(variants.map(|line| {
                let end = line.find(|c: char| !c.is_alphanumeric()).unwrap_or(line.len());
                (name.to_owned(), line[..end].to_owned())
            }));
        }
    }
    let known =
        |error: &str, variant: &str| found.contains(&(error.to_owned(), variant.to_owned()));
    assert!(
        known("Refusal", "NoQuorum")
            && known("StartError", "Bind")
            && known("DialError", "Refused"),
        "{found:?}"
    );
    found
}

/// The sources of what nodes and the command say, with each text on one line, and without comments.
fn texts() -> String {
    let folders = [
        "diskeyval-core/proto/src",
        "diskeyval-core/host/src",
        "diskeyval-core/redis/src",
        "diskeyval-mio/src",
        "diskeyval-mio/cli/src",
    ];
    let mut found = String::new();
    for path in folders.iter().flat_map(|folder| sources(&root().join(folder))) {
        let source = fs::read_to_string(path).expect("a source");
        for line in source.lines().map(str::trim_start).filter(|line| !line.starts_with("//")) {
            match line.strip_suffix('\\') {
                Some(continued) => found += continued,
                None => found += &format!("{line}\n"),
            }
        }
    }
    found
}

/// Returns the files below a folder, without those of tests.
fn sources(folder: &Path) -> Vec<PathBuf> {
    let entries =
        fs::read_dir(folder).expect("a folder").map(|entry| entry.expect("an entry").path());
    let files = entries.flat_map(|path| if path.is_dir() { sources(&path) } else { vec![path] });
    files.filter(|path| !path.ends_with("tests.rs")).collect()
}

// ---- What the manual says -----------------------------------------------------------------------

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

fn read(page: &str) -> String {
    fs::read_to_string(root().join("docs/src").join(page)).expect(page)
}

/// Returns the pages of both books.
fn pages() -> Vec<String> {
    let books =
        ["docs/src", "docs/internals"].map(|book| fs::read_dir(root().join(book)).expect(book));
    let entries = books.into_iter().flatten().map(|entry| entry.expect("an entry").path());
    let pages = entries.filter(|path| path.extension().is_some_and(|ending| ending == "md"));
    pages.map(|path| fs::read_to_string(path).expect("a page")).collect()
}

/// A page, cut before each of its headings.
fn sections(page: &str) -> Vec<&str> {
    let starts = page.match_indices("\n## ").map(|(at, _)| at + 1).chain([page.len()]);
    let mut from = 0;
    starts.map(|to| &page[std::mem::replace(&mut from, to)..to]).collect()
}

/// The rows of its tables.
fn rows(text: &str) -> impl Iterator<Item = &str> {
    text.lines().filter(|line| line.starts_with("| "))
}

fn first_cell(row: &str) -> &str {
    row.split('|').nth(1).unwrap_or_default().trim()
}

/// What stands between backticks.
fn quoted(text: &str) -> impl Iterator<Item = String> {
    text.split('`').skip(1).step_by(2).map(str::to_owned)
}

/// Whether a text has this word, and not only as a part of a longer one.
fn has_word(text: &str, word: &str) -> bool {
    let is_part = |c: char| c.is_alphanumeric() || c == '-';
    text.match_indices(word).any(|(at, _)| {
        !text[..at].ends_with(is_part) && !text[at + word.len()..].starts_with(is_part)
    })
}

#[test]
fn words_and_sections_are_told_apart() {
    assert!(has_word("use `--data DIR`", "--data") && has_word("wal dump", "wal"));
    assert!(
        !has_word("--data-dir", "--data")
            && !has_word("a ---data", "--data")
            && !has_word("walk", "wal")
    );
    assert_eq!(sections("a\n## b\nc\n## d"), ["a\n", "## b\nc\n", "## d"]);
    assert_eq!(first_cell("| `a` | `b` |"), "`a`");
}
