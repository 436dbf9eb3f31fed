//! Searches for one mutant after the other, and reports what finds it.

use std::borrow::Cow;
use std::process::ExitCode;
use std::time::Instant;

use diskeyval_proto::mutants::{ALL, Mutant, arm, hits};
use diskeyval_sim::internal::draw::kinds::Seed;
use diskeyval_sim::internal::draw::{FIRST_UNDER_LOAD, Wishes, plan_of};

use super::disk::By;
use super::hints::{Case, Hints, kept_plan};
use super::search::{Killed, Search, SearchResult, Space};
use crate::args::MutantsArgs;
use crate::exit::{Failure, VIOLATED, say};
use crate::hunt::jobs;
use crate::look::{observe, tell};
use crate::run::read_plan;
use crate::shrink::shrink_plan;

pub(crate) fn mutants(args: &MutantsArgs) -> Result<ExitCode, Failure> {
    let chosen = match args.only.as_deref() {
        Some("help") => {
            for mutant in ALL {
                say(format_args!(
                    "{:<30} {:>4}  {}",
                    mutant.name(),
                    mutant.ledger(),
                    mutant.what()
                ));
            }
            return Ok(ExitCode::SUCCESS);
        }
        Some(names) => names.split(',').map(find).collect::<Result<Vec<_>, _>>()?,
        None => ALL.to_vec(),
    };
    if let Some(scopes) = &args.explore {
        return super::explored::kill_all(&chosen, scopes, args);
    }
    if args.renew {
        return kill_all(&chosen, args);
    }
    let look = args.look.trace.is_some()
        || args.look.html.is_some()
        || args.look.history.is_some()
        || args.seed.is_some()
        || args.file.is_some()
        || args.shrink.is_some();
    match chosen.as_slice() {
        [mutant] if look => look_at(*mutant, args),
        [_, _, ..] if look => {
            Err(Failure::new("only one mutant can be looked at: name it with --only"))
        }
        chosen if args.table => table(chosen, args),
        chosen => kill_all(chosen, args),
    }
}

fn find(name: &str) -> Result<Mutant, Failure> {
    let unknown =
        || Failure::new(format_args!("there is no mutant {name:?}; --only help lists them"));
    Mutant::from_name(name.trim()).ok_or_else(unknown)
}

fn search(mutant: Mutant, args: &MutantsArgs) -> Search {
    Search { mutant, jobs: jobs(args.jobs), off: Vec::new(), search_for: args.search_for }
}

/// Searches for each mutant, and prints lines in the format of the hints.
fn kill_all(chosen: &[Mutant], args: &MutantsArgs) -> Result<ExitCode, Failure> {
    let started = Instant::now();
    let mut hints =
        (args.recorded || args.renew).then(|| Hints::read(args.hints.as_deref())).transpose()?;
    let (mut seeds, mut stale, mut surviving) = (Vec::new(), Vec::new(), Vec::new());
    for &mutant in chosen {
        let name = mutant.name();
        let hint = hints.as_ref().map_or(Ok(None), |hints| hints.of(mutant))?;
        let spaces = match args.by.as_deref() {
            Some("rot") => vec![Space::Disk(By::Rot)],
            Some(_) => vec![Space::Disk(By::Images)],
            None if hints.is_some() => Space::around(hint.as_ref(), &args.seeds),
            None => vec![Space::Seeds(args.seeds.range())],
        };
        let search = search(mutant, args);
        let killed = match search.through(spaces)? {
            SearchResult::Killed(killed) => killed,
            SearchResult::Survives(hits) => {
                match hits {
                    0 => say(format_args!("{name:<30} SURVIVES: it never came to act")),
                    _ => say(format_args!("{name:<30} SURVIVES, although {hits} times wrong")),
                }
                surviving.push(name);
                continue;
            }
        };
        say(line(mutant, &killed));
        match (&mut hints, &killed.case) {
            (Some(hints), case) if hint.as_ref() != Some(case) => {
                let former = hint.map_or("missing".into(), |hint| hint.to_string());
                let mut report = format!("stale hint of {name}: {former}; found by {case}");
                if args.renew {
                    report += &renew(hints, &search, &killed)?;
                }
                stale.push(report);
            }
            (None, Case::Seed(seed)) => seeds.push(seeds_until(*seed, args)),
            _ => {}
        }
    }
    seeds.sort_unstable();
    if let (Some(median), Some(worst)) = (seeds.get(seeds.len() / 2), seeds.last()) {
        let seconds = started.elapsed().as_secs_f64();
        say(format_args!("seeds to kill: median {median}, worst {worst}; {seconds:.0} s in all"));
    }
    stale.iter().for_each(say);
    if !stale.is_empty() {
        let remedy =
            if args.renew { "rewritten" } else { "--renew rewrites them, which saves the search" };
        say(format_args!("stale hints: {}; {remedy}", stale.len()));
    }
    if !surviving.is_empty() {
        say(format_args!("surviving: {}", surviving.join(",")));
    }
    say(format_args!("killed {}/{}", chosen.len() - surviving.len(), chosen.len()));
    Ok(if surviving.is_empty() { ExitCode::SUCCESS } else { ExitCode::from(VIOLATED) })
}

fn line(mutant: Mutant, Killed { case, rule, hits }: &Killed) -> String {
    format!("{:<30} {case:>6} {rule:<7} ({hits} times wrong)", mutant.name())
}

/// Rewrites a hint, as an exact schedule if one is found. Returns the end of the report.
fn renew(hints: &mut Hints, search: &Search, killed: &Killed) -> Result<String, Failure> {
    let mutant = search.mutant;
    // An interruption of the next step must not lose this case.
    hints.renew(mutant, line(mutant, killed))?;
    let Some(plan) = search.exact_plan(&killed.case)? else {
        return Ok("; no exact schedule was found, so this hint can go stale again".into());
    };
    let case = hints.store_plan(mutant, &plan)?;
    let (rule, hits) = search.armed(|| search.violated(&case));
    let exact = Killed { case, rule: rule?.expect("a plan is the same run each time"), hits };
    hints.renew(mutant, line(mutant, &exact))?;
    Ok(format!("; now the exact {}", exact.case))
}

/// Returns how many seeds a search has taken. A further run of another kind belongs to its standard
/// seed.
fn seeds_until(seed: u64, args: &MutantsArgs) -> u64 {
    (seed - args.seeds.range().start) % FIRST_UNDER_LOAD + 1
}

/// Prints for each mutant which rule finds it first, how fast, and whether another rule finds it
/// without that one.
fn table(chosen: &[Mutant], args: &MutantsArgs) -> Result<ExitCode, Failure> {
    say("| mutant | group | killed by | seeds | without that rule, by | seeds |");
    say("|---|---|---|---|---|---|");
    for &mutant in chosen {
        let mut search = search(mutant, args);
        let mut cells = [const { None }; 2];
        for cell in &mut cells {
            let result = search.through(vec![Space::Seeds(args.seeds.range())])?;
            let SearchResult::Killed(Killed {
                case: Case::Seed(seed),
                rule: Cow::Borrowed(rule),
                ..
            }) = result
            else {
                break;
            };
            *cell = Some(format!("{rule} | {}", seeds_until(seed, args)));
            search.off.push(rule);
        }
        let [first, second] = cells.map(|cell| cell.unwrap_or_else(|| "nothing | ".into()));
        say(format_args!("| `{}` | {} | {first} | {second} |", mutant.name(), mutant.ledger()));
    }
    Ok(ExitCode::SUCCESS)
}

/// Shows the run that finds one mutant.
fn look_at(mutant: Mutant, args: &MutantsArgs) -> Result<ExitCode, Failure> {
    let only = format!("cargo sim mutants --only {}", mutant.name());
    let (plan, command) = match &args.file {
        Some(file) => (read_plan(file)?, format!("{only} --file {}", file.display())),
        None => match killing_run(mutant, args)? {
            Case::Seed(seed) => {
                (plan_of(seed, &Wishes::default()), format!("{only} --seed {}", Seed(seed)))
            }
            Case::Schedule { name, noise } => {
                (kept_plan(&name, noise)?, format!("{only} --trace -"))
            }
            Case::Disk(..) => unreachable!("only seeds and schedules were searched"),
        },
    };
    arm(Some(mutant));
    if let Some(file) = &args.shrink {
        return shrink_plan(&plan, 3000, Some(file), &format!("{only} --file"));
    }
    say(format_args!("{}: {}", mutant.name(), mutant.what()));
    let ran = observe(&plan, plan.setting.noise, &command, &args.look)?;
    say(&ran);
    say(format_args!("{} times wrong", hits()));
    Ok(tell(&ran, &command))
}

/// Returns the seed that was asked for, or a seed or a schedule that finds the mutant.
fn killing_run(mutant: Mutant, args: &MutantsArgs) -> Result<Case, Failure> {
    if let Some(seed) = args.seed {
        return Ok(Case::Seed(seed));
    }
    let hint = Hints::read(args.hints.as_deref())?.of(mutant)?;
    let mut spaces = Space::around(hint.as_ref(), &args.seeds);
    // Crash states and corruption have no trace.
    spaces.retain(|space| !matches!(space, Space::Disk(_) | Space::One(Case::Disk(..))));
    match search(mutant, args).through(spaces)? {
        SearchResult::Killed(killed) => Ok(killed.case),
        SearchResult::Survives(_) => Err(Failure::new(format_args!(
            "no seed finds {}: try more with --seeds",
            mutant.name()
        ))),
    }
}
