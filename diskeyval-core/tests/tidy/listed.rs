//! Finds what the manual has to explain: the commands of scripts, and the options.

use std::collections::BTreeSet;
use std::fs;

/// Returns the first words of the patterns in `run_command`.
pub(crate) fn script_commands(source: &str) -> BTreeSet<String> {
    let arms = source.lines().map(str::trim).filter_map(|line| line.strip_prefix("[\""));
    let commands: BTreeSet<String> = arms
        .filter(|line| line.contains("=>"))
        .filter_map(|line| Some(line.split_once('"')?.0.to_owned()))
        .collect();
    assert!(commands.len() > 10, "the commands were not found: {commands:?}");
    commands
}

/// Returns the options of `Config` and `Limits`, with the names that serde uses.
pub(crate) fn options(source: &str) -> Vec<String> {
    let mut options = Vec::new();
    let mut renamed = None;
    let mut inside = false;
    for line in source.lines() {
        match line {
            "pub struct Config {" | "pub struct Limits {" => inside = true,
            "}" => inside = false,
            _ => {}
        }
        let line = line.trim();
        if let Some((_, rest)) = line.split_once("rename = \"") {
            renamed = rest.split_once('"').map(|(name, _)| name.to_owned());
        }
        if let Some((name, _)) =
            line.strip_prefix("pub ").and_then(|rest| rest.split_once(": ")).filter(|_| inside)
        {
            options.push(renamed.take().unwrap_or_else(|| camel(name)));
        }
    }
    assert!(options.len() > 15, "the options were not found: {options:?}");
    options
}

fn camel(snake: &str) -> String {
    let mut words = snake.split('_');
    let first = words.next().unwrap_or_default().to_owned();
    words.fold(first, |name, word| {
        let mut chars = word.chars();
        let head = chars.next().map(|c| c.to_ascii_uppercase());
        name + &head.into_iter().chain(chars).collect::<String>()
    })
}

#[test]
fn options_and_commands_are_read_from_the_sources() {
    assert_eq!(camel("max_write_bytes"), "maxWriteBytes");
    let read =
        |file| fs::read_to_string(crate::root().join("diskeyval-core/proto/src/types").join(file)).expect(file);
    let config = read("config.rs") + &read("config/limits.rs");
    let options = options(&config);
    assert!(
        options.iter().any(|o| o == "electionTimeoutMs") && options.iter().any(|o| o == "logBytes"),
        "{options:?}"
    );
}
