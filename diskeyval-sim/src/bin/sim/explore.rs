//! `sim explore`: visits all runs of scopes, up to a bound.

use std::path::Path;
use std::process::ExitCode;
use std::time::Instant;

use diskeyval_sim::internal::explore::{Bounds, Counts, End, Scope};

use crate::args::ExploreArgs;
use crate::exit::{Failure, UNDECIDED, say};
use crate::hunt::jobs;
use crate::input::read_text;
use crate::progress::Progress;
use crate::shrink::write_failing;

pub(crate) fn explore(args: &ExploreArgs) -> Result<ExitCode, Failure> {
    let bounds = Bounds {
        moves: args.moves,
        recovering: args.recovering,
        states: args.states.unwrap_or(u64::MAX),
        memory: args.memory.saturating_mul(1 << 20),
        jobs: jobs(args.jobs),
    };
    let mut is_finished = true;
    for (name, scope) in scopes(&args.scopes)? {
        let (started, progress) = (Instant::now(), Progress::new());
        let explored = diskeyval_sim::internal::explore::explore(&scope, &bounds, &|counts| {
            progress.show(|| format!("{name}: {}", describe(counts)));
            true
        });
        progress.clear();
        say(format_args!(
            "{name}: {} in {:.1} s",
            describe(&explored.counts),
            started.elapsed().as_secs_f64()
        ));
        let option = match explored.end {
            End::Finished => continue,
            End::Violated(plan, violation) => {
                let violation = violation.to_string().replace('\n', " ");
                let head = format!("# found in the scope {name}\n# violated: {violation}\n");
                return write_failing(&plan, &head, args.out.as_deref(), "cargo sim replay");
            }
            End::OutOfMemory => "--memory",
            End::OutOfStates | End::Cancelled => "--states",
        };
        say(format_args!("{name} is not finished: raise {option}, or lower --moves"));
        is_finished = false;
    }
    say(if is_finished { "no rule is violated" } else { "no rule is violated so far" });
    Ok(if is_finished { ExitCode::SUCCESS } else { ExitCode::from(UNDECIDED) })
}

fn describe(counts: &Counts) -> String {
    let Counts { moves, runs, merged, states, .. } = counts;
    format!("moves up to {moves}, {runs} runs ({merged} merged with others), {states} states")
}

/// Returns the scopes with these names or in these files; without any, all that are ready-made.
pub(crate) fn scopes(wanted: &[String]) -> Result<Vec<(String, Scope)>, Failure> {
    let all: Vec<String> = Scope::names().map(str::to_owned).collect();
    let help = format!("a scope is a schedule file, or one of {}", all.join(", "));
    let find = |name: &String| {
        if let Some(scope) = Scope::named(name) {
            return Ok((name.clone(), scope));
        }
        let file = Path::new(name);
        let text = read_text(file).map_err(|error| Failure::of_input(file, error, &help))?;
        Ok((
            name.clone(),
            Scope::parse(&text).map_err(|error| Failure::of_input(file, error, &help))?,
        ))
    };
    if wanted.is_empty() { &all } else { wanted }.iter().map(find).collect()
}
