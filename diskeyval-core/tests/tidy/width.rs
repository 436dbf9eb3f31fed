//! Code, comments and prose are at most 100 columns wide. rustfmt leaves comments, strings and
//! macros as they are, and other languages have no formatter here.
//!
//! These cannot be broken, and are exempt:
//!
//! - a row of a table, in Markdown, in a comment, or in one of the `TABLES`;
//! - a line that is too wide only by an address;
//! - recorded output: a `console` or `output` block of Markdown, and a line that is a JSON object.
//!   Tests type the commands of `console` blocks line by line.

use std::fs;

use crate::{files_where, has_ending, report, root};

const WIDTH: usize = 100;

/// The extensions or names of sources. Other files have data.
const SOURCES: &[&str] = &[
    "Dockerfile",
    "c",
    "css",
    "html",
    "js",
    "lua",
    "md",
    "php",
    "py",
    "rs",
    "service",
    "sh",
    "timer",
    "toml",
    "yaml",
    "yml",
];

/// All its files are sources, and most have no extension.
const CI: &str = ".ci/";

/// Conversation scripts, which are recorded output except for their comments.
const SCRIPTS: &str = "diskeyval-core/proto/tests/scripts/";

/// Files that consist of a table in Rust. Its rows are the indented lines with a string.
const TABLES: &[&str] = &[
    "diskeyval-core/proto/src/config/options/table.rs",
    "diskeyval-core/proto/src/mutants.rs",
    "diskeyval-sim/src/schedule/faults.rs",
];

#[test]
fn no_line_is_wider_than_100_columns() {
    let root = root();
    for table in TABLES {
        assert!(root.join(table).exists(), "{table} is an exception, and does not exist");
    }
    let mut broken = Vec::new();
    for path in files_where(&root, is_source) {
        let text = fs::read_to_string(root.join(&path)).expect(&path);
        for number in wide_lines(&path, &text) {
            broken.push(format!("{path}:{number}: wrap this line at {WIDTH} columns"));
        }
    }
    report(&broken);
}

fn is_source(path: &str) -> bool {
    has_ending(path, SOURCES) || path.starts_with(CI) || path.starts_with(SCRIPTS)
}

/// Returns the numbers of the lines that are too wide, and not exempt.
fn wide_lines(path: &str, text: &str) -> Vec<usize> {
    let mut is_in_output = false;
    let mut found = Vec::new();
    for (number, line) in (1..).zip(text.lines()) {
        if let Some(language) = line.trim_start().strip_prefix("```") {
            is_in_output = path.ends_with(".md") && matches!(language, "console" | "output");
        }
        let is_recorded = is_in_output
            || is_json_object(line)
            || path.starts_with(SCRIPTS) && !line.starts_with('#');
        if width_without_addresses(line) > WIDTH && !is_recorded && !is_row(path, line) {
            found.push(number);
        }
    }
    found
}

fn is_row(path: &str, line: &str) -> bool {
    let text = line.trim_start_matches([' ', '/', '!', '#']);
    let is_indented_code = line.starts_with(' ') && !line.trim_start().starts_with("//");
    text.starts_with("| ") && text.ends_with(" |")
        || TABLES.contains(&path) && is_indented_code && line.contains('"')
}

/// A test has it as a raw string.
fn is_json_object(line: &str) -> bool {
    let line = line.trim_start();
    let line = line.strip_circumfix("r#\"", "\"#,").unwrap_or(line);
    line.starts_with("{\"") && line.ends_with('}')
}

/// Counts the characters, except those of a URL and of the target of a link.
fn width_without_addresses(line: &str) -> usize {
    let address = |word: &str| match word.split_once("](") {
        Some((_, rest)) => rest.split_once(')').map_or(0, |(target, _)| target.chars().count()),
        None if word.contains("https://") => word.chars().count(),
        None => 0,
    };
    line.chars().count() - line.split(' ').map(address).sum::<usize>()
}

/// Returns `line` with its `…` widened, so that it has so many columns.
fn widened(line: &str, columns: usize) -> String {
    line.replace('…', &"ü".repeat(columns + 1 - line.chars().count()))
}

#[test]
fn a_line_of_101_columns_is_found_and_one_of_100_is_not() {
    let script = format!("{SCRIPTS}a.txt");
    for (path, line) in [
        ("a.rs", "let … = 1;"),
        ("a.rs", "    /// …"),
        ("a.md", "…"),
        ("a.py", "# …"),
        ("docs/Dockerfile", "RUN …"),
        (".ci/new", "echo …"),
        (&script, "# …"),
        // These resemble an exemption.
        ("a.rs", "    | Pattern(…) => 1,"),
        ("a.rs", "    Name, \"…\";"),
        ("a.rs", "    call(r#\"{\"a\":…}\"#);"),
        ("a.md", "$ …"),
        (TABLES[0], "    // \"…\""),
        (TABLES[0], "    let … = 1;"),
        (TABLES[0], "const A: &str = \"…\";"),
    ] {
        let text = [WIDTH, WIDTH + 1].map(|columns| widened(line, columns)).join("\n");
        assert!(is_source(path), "{path}");
        assert_eq!(wide_lines(path, &text), [2], "{path}: {line}");
    }
}

#[test]
fn tables_addresses_and_recorded_output_are_exempt() {
    let script = format!("{SCRIPTS}a.txt");
    for (path, line) in [
        ("a.md", "| a | … |"),
        ("a.rs", "    /// | a | … |"),
        (TABLES[0], "    Name, \"…\";"),
        ("a.md", "See [this](….md), too."),
        ("a.rs", "// <https://…>"),
        ("a.md", "{\"a\":…}"),
        ("a.rs", "    r#\"{\"a\":…}\"#,"),
        (&script, "n1 -> n2 …"),
    ] {
        assert_eq!(wide_lines(path, &widened(line, 2 * WIDTH)), [0; 0], "{path}: {line}");
    }
}

#[test]
fn an_exemption_ends_with_its_address_or_its_block() {
    let wide = widened("…", WIDTH + 1);
    assert_eq!(wide_lines("a.md", &format!("[{wide}](a.md)\n{wide} https://a.org")), [1, 2]);
    let page =
        format!("```console\n{wide}\n```\n{wide}\n```sh\n{wide}\n```\n```output\n{wide}\n```");
    assert_eq!(wide_lines("a.md", &page), [4, 6]);
}
