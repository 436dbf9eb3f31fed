//! Hints: for each mutant, the case that found it last.

use core::fmt;
use std::fs;
use std::path::{self, Path, PathBuf};

use diskeyval_proto::mutants::Mutant;
use diskeyval_sim::internal::draw::kinds::Seed;
use diskeyval_sim::plan::Plan;

use super::disk::By;
use crate::exit::Failure;
use crate::input::read_text;
use crate::run::read_plan;
use crate::shrink::with_comment;

const RECORDED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/src/bin/sim/mutants/recorded.txt");
const SCHEDULES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/schedules");

/// One run that may find a mutant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Case {
    /// Written `12`, or with its kind of run: `discovery:12`.
    Seed(u64),
    /// A kept schedule: `file:NAME`, or `file:NAME@12` with another noise than its own.
    /// `file:./NAME` lies beside the hints.
    Schedule { name: String, noise: Option<u64> },
    /// Written `image:12` or `rot:12`.
    Disk(By, u64),
}

/// A file with one line for each mutant: its name, a [`Case`], and remarks.
pub(super) struct Hints {
    file: PathBuf,
    /// The absolute path of the file's folder, with a final slash. A hint writes it as `./`.
    folder: String,
    lines: Vec<String>,
}

impl Hints {
    /// Reads this file, or `recorded.txt`.
    pub(super) fn read(file: Option<&Path>) -> Result<Hints, Failure> {
        let file = file.unwrap_or(Path::new(RECORDED));
        let text = read_text(file).map_err(|error| Failure::of_file(file, error))?;
        let absolute = path::absolute(file).map_err(|error| Failure::of_file(file, error))?;
        let folder = format!("{}/", absolute.parent().unwrap_or(&absolute).display());
        Ok(Hints { file: file.into(), folder, lines: text.lines().map(Into::into).collect() })
    }

    /// Returns the hint of a mutant, if it has a line.
    pub(super) fn of(&self, mutant: Mutant) -> Result<Option<Case>, Failure> {
        let Some(place) = self.place(mutant) else { return Ok(None) };
        let word = self.lines[place].split_whitespace().nth(1).unwrap_or_default();
        Case::parse(&word.replace("file:./", &format!("file:{}", self.folder)))
            .map(Some)
            .ok_or_else(|| {
                let why = format!("line {}: {word:?} is no hint", place + 1);
                Failure::of_input(
                    &self.file,
                    why,
                    "use a seed, image:N, rot:N, file:NAME or file:NAME@NOISE",
                )
            })
    }

    /// Replaces or adds the line of a mutant. Writes the file at once, so that an interrupted
    /// search loses nothing.
    pub(super) fn renew(&mut self, mutant: Mutant, line: String) -> Result<(), Failure> {
        let line = line.replace(&format!("file:{}", self.folder), "file:./");
        match self.place(mutant) {
            Some(place) => self.lines[place] = line,
            None => self.lines.push(line),
        }
        fs::write(&self.file, self.lines.join("\n") + "\n")
            .map_err(|error| Failure::of_file(&self.file, error))
    }

    /// Stores a plan that finds a mutant, and returns its case.
    pub(super) fn store_plan(&self, mutant: Mutant, plan: &Plan) -> Result<Case, Failure> {
        let mut name = format!("mutant-{}.schedule", mutant.name());
        if self.file != Path::new(RECORDED) {
            name.insert_str(0, &self.folder);
        }
        let file = Path::new(SCHEDULES).join(&name);
        let text = with_comment(
            plan,
            &format!("The hint of the mutant `{}`: {}", mutant.name(), mutant.what()),
        );
        fs::write(&file, text).map_err(|error| Failure::of_file(&file, error))?;
        Ok(Case::Schedule { name, noise: None })
    }

    fn place(&self, mutant: Mutant) -> Option<usize> {
        self.lines.iter().position(|line| line.split_whitespace().next() == Some(mutant.name()))
    }
}

/// Reads a kept schedule, and replaces its noise if one is given.
pub(super) fn kept_plan(name: &str, noise: Option<u64>) -> Result<Plan, Failure> {
    let mut plan = read_plan(&Path::new(SCHEDULES).join(name))?;
    noise.into_iter().for_each(|noise| plan.setting.draw_noise(noise));
    Ok(plan)
}

impl Case {
    fn parse(word: &str) -> Option<Case> {
        match word.split_once(':') {
            Some(("image", number)) => Some(Case::Disk(By::Images, number.parse().ok()?)),
            Some(("rot", number)) => Some(Case::Disk(By::Rot, number.parse().ok()?)),
            Some(("file", rest)) => Some(match rest.split_once('@') {
                Some((name, noise)) => {
                    Case::Schedule { name: name.into(), noise: Some(noise.parse().ok()?) }
                }
                None => Case::Schedule { name: rest.into(), noise: None },
            }),
            _ => word.parse().ok().map(|Seed(seed)| Case::Seed(seed)),
        }
    }
}

impl fmt::Display for Case {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&match self {
            Case::Seed(seed) => Seed(*seed).to_string(),
            Case::Schedule { name, noise: None } => format!("file:{name}"),
            Case::Schedule { name, noise: Some(noise) } => format!("file:{name}@{noise}"),
            Case::Disk(By::Images, number) => format!("image:{number}"),
            Case::Disk(By::Rot, number) => format!("rot:{number}"),
        })
    }
}
