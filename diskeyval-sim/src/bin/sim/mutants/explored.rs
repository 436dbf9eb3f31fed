//! Looks for mutants with the explorer.

use std::process::ExitCode;
use std::time::{Duration, Instant};

use diskeyval_proto::mutants::{Mutant, arm};
use diskeyval_sim::internal::explore::{Bounds, End, Scope, explore};
use diskeyval_sim::observe::Violation;
use diskeyval_sim::plan::Plan;
use diskeyval_sim::run::{Wanted, run};

use crate::args::MutantsArgs;
use crate::exit::{Failure, VIOLATED, say};
use crate::explore::scopes;
use crate::hunt::jobs;
use crate::shrink::write_failing;

/// One line for each mutant that a ready-made scope finds: its name, the scope, the moves that it
/// takes, and the rule.
const EXPLORED: &str = include_str!("explored.txt");

/// The time for one mutant.
const PATIENCE: Duration = Duration::from_secs(60);

/// How a mutant was found.
struct Killed<'s> {
    scope: &'s str,
    moves: u32,
    plan: Plan,
    violation: Violation,
}

/// Explores the scopes with each mutant. Prints lines in the format of the recorded file.
pub(super) fn kill_all(
    chosen: &[Mutant],
    names: &[String],
    args: &MutantsArgs,
) -> Result<ExitCode, Failure> {
    let all = scopes(names)?;
    let (mut killed, mut tried) = (0, 0);
    for mutant in chosen {
        let name = mutant.name();
        let (scopes, moves) = match (args.recorded, recorded(name)) {
            (false, _) => (all.iter().collect(), args.moves),
            (true, Some((scope, moves))) => {
                (all.iter().filter(|(name, _)| name == scope).collect::<Vec<_>>(), moves)
            }
            (true, None) => continue,
        };
        tried += 1;
        let started = Instant::now();
        let Some(Killed { scope, moves, plan, violation }) =
            kill(*mutant, &scopes, moves, jobs(args.jobs))
        else {
            say(format_args!("{name:<34} SURVIVES"));
            continue;
        };
        killed += 1;
        let seconds = started.elapsed().as_secs_f64();
        say(format_args!("{name:<34} {scope:<14} {moves} {:<6} ({seconds:.1} s)", violation.rule));
        if let Some(file) = &args.shrink {
            let replay = format!("cargo sim mutants --only {name} --file");
            let head = format!("# violated: {}\n", violation.to_string().replace('\n', " "));
            return write_failing(&plan, &head, Some(file), &replay);
        }
    }
    say(format_args!("killed {killed}/{tried}"));
    Ok(if killed == tried && tried > 0 { ExitCode::SUCCESS } else { ExitCode::from(VIOLATED) })
}

/// Returns the scope that is recorded for a mutant, and the number of moves.
fn recorded(name: &str) -> Option<(&'static str, u32)> {
    let mut lines = EXPLORED.lines().map(str::split_whitespace);
    let mut words = lines.find_map(|mut words| (words.next() == Some(name)).then_some(words))?;
    Some((words.next()?, words.next()?.parse().ok()?))
}

/// Tries all scopes without a move, then all with one, and so on.
fn kill<'s>(
    mutant: Mutant,
    scopes: &[&'s (String, Scope)],
    most: u32,
    jobs: usize,
) -> Option<Killed<'s>> {
    let started = Instant::now();
    let mut searches = (0..=most).flat_map(|moves| scopes.iter().map(move |scope| (moves, *scope)));
    let killed = searches.find_map(|(moves, (name, scope))| {
        arm(Some(mutant));
        let bounds = Bounds { moves, jobs, ..Bounds::default() };
        let End::Violated(plan, _) = explore(scope, &bounds, &|_| started.elapsed() < PATIENCE).end
        else {
            return None;
        };
        // The schedule has to show it, too, and has to pass without the mutant.
        let violation = run(&plan, Wanted::default()).violation?;
        arm(None);
        let is_sound = run(&plan, Wanted::default()).violation.is_none();
        is_sound.then(|| Killed { scope: name, moves, plan: *plan, violation })
    });
    arm(None);
    killed
}
