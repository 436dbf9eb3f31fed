//! `sim mutants --renew`: searches again for the mutants that their recorded lines do not find, and rewrites those lines.

use std::fs;
use std::path::Path;
use std::process::ExitCode;

use diskeyval_core::mutants::Mutant;
use diskeyval_sim::hunt::Quarry;

use super::armed::{is_killed_by, kill, quarry, what_finds};
use super::disk::{self, By};
use crate::args::MutantsArgs;
use crate::exit::{Failure, VIOLATED, say};
use crate::hunt::jobs;

const FILE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/src/bin/sim/mutants/recorded.txt");

/// Writes the file after each mutant, so that an interrupted search loses nothing.
pub(super) fn renew(chosen: &[Mutant], args: &MutantsArgs) -> Result<ExitCode, Failure> {
    let file = Path::new(FILE);
    let mut text = fs::read_to_string(file).map_err(|error| Failure::of_file(file, error))?;
    let (mut renewed, mut surviving) = (0, 0);
    for mutant in chosen {
        let recorded = what_finds(&text, *mutant);
        if is_up_to_date(*mutant, recorded, args)? {
            continue;
        }
        let Some(line) = search(*mutant, recorded, args) else {
            say(format_args!("{:<30} SURVIVES: its line stays as it is", mutant.name()));
            surviving += 1;
            continue;
        };
        say(&line);
        text = with_line(&text, mutant.name(), &line);
        fs::write(file, &text).map_err(|error| Failure::of_file(file, error))?;
        renewed += 1;
    }
    say(format_args!("of {} mutants, {renewed} have a new line, and {surviving} survive", chosen.len()));
    Ok(if surviving == 0 { ExitCode::SUCCESS } else { ExitCode::from(VIOLATED) })
}

fn is_up_to_date(mutant: Mutant, recorded: Option<&str>, args: &MutantsArgs) -> Result<bool, Failure> {
    let Some(recorded) = recorded else { return Ok(false) };
    if let Some((by, number)) = By::parse(recorded) {
        return Ok(disk::kill(mutant, by, Some(number), 1).killed.is_some());
    }
    if let Some(name) = recorded.strip_prefix("file:") {
        return is_killed_by(mutant, name);
    }
    let Ok(seed) = recorded.parse::<u64>() else { return Ok(recorded == "open") };
    let alone = Quarry { seeds: seed..seed + 1, searched: 1, ..quarry(args, Vec::new()) };
    Ok(kill(mutant, &alone).0.is_some())
}

/// Searches on all threads: in crash states or corruption if these found the mutant before, and otherwise in seeds.
fn search(mutant: Mutant, recorded: Option<&str>, args: &MutantsArgs) -> Option<String> {
    match recorded.and_then(By::parse) {
        Some((by, _)) => {
            let (number, rule) = disk::kill(mutant, by, None, jobs(args.jobs)).killed?;
            Some(format!("{:<30} {by}:{number} {rule}", mutant.name()))
        }
        None => Some(kill(mutant, &quarry(args, Vec::new())).0?.line(mutant)),
    }
}

/// Replaces the line of a mutant, or adds it at the end.
fn with_line(text: &str, name: &str, line: &str) -> String {
    let mut lines: Vec<&str> = text.lines().collect();
    match lines.iter_mut().find(|line| line.split_whitespace().next() == Some(name)) {
        Some(former) => *former = line,
        None => lines.push(line),
    }
    lines.join("\n") + "\n"
}
