//! `sim shrink`: shrinks a plan that fails.

use std::fs;
use std::process::ExitCode;

use diskeyval_sim::internal::draw::plan_of;
use diskeyval_sim::plan::Plan;

use crate::args::{ShrinkArgs, list_faults};
use crate::exit::{Failure, VIOLATED, say};
use crate::progress::Progress;
use crate::run::read_plan;

pub(crate) fn shrink(args: &ShrinkArgs) -> Result<ExitCode, Failure> {
    let Some(wishes) = args.wishes.wishes()? else {
        list_faults();
        return Ok(ExitCode::SUCCESS);
    };
    let plan = match (&args.file, args.seed) {
        (Some(file), _) => read_plan(file)?,
        (None, seed) => plan_of(seed.unwrap_or_default(), &wishes),
    };
    shrink_plan(&plan, args.tries, args.out.as_deref(), "cargo sim replay")
}

/// Shrinks a plan and writes the result. `replay`, followed by the name of the file, runs it again.
pub(crate) fn shrink_plan(
    plan: &Plan,
    tries: u64,
    out: Option<&std::path::Path>,
    replay: &str,
) -> Result<ExitCode, Failure> {
    let progress = Progress::new();
    let shrunk = diskeyval_sim::internal::shrink::shrink(plan, &[], &mut |tried| {
        progress.show(|| format!("shrinking: {tried} of at most {tries} tries"));
        tried < tries
    });
    progress.clear();
    let Some(shrunk) = shrunk else {
        return Err(Failure::new(
            "this run violates no rule, so there is nothing to shrink: use the seed or schedule \
             that failed, with the same options",
        ));
    };
    let head = format!(
        "# {} of {} actions are left after {} tries\n# violated: {}\n",
        shrunk.plan.steps.len(),
        plan.steps.len(),
        shrunk.tried,
        shrunk.violation
    );
    write_failing(&shrunk.plan, &head, out, replay)
}

/// Writes a plan that fails to a file, or prints it. `head` is a comment for its top.
pub(crate) fn write_failing(
    plan: &Plan,
    head: &str,
    out: Option<&std::path::Path>,
    replay: &str,
) -> Result<ExitCode, Failure> {
    let text = with_comment(plan, head);
    match out {
        None => say(text.trim_end()),
        Some(file) => {
            if let Err(error) = fs::write(file, &text) {
                // The search may have taken long, so the result is printed instead.
                say(text.trim_end());
                return Err(Failure::of_file(file, error));
            }
            say(head.trim_end());
            say(format_args!("replay: {replay} {}", file.display()));
        }
    }
    Ok(ExitCode::from(VIOLATED))
}

/// Returns the text of a plan, with a comment after its first line.
pub(crate) fn with_comment(plan: &Plan, head: &str) -> String {
    let text = plan.to_string();
    let (first, rest) = text.split_once('\n').unwrap_or((&text, ""));
    // The message of a panic may have several lines.
    let comment = |line: &str| format!("# {}\n", line.trim_start_matches("# "));
    format!("{first}\n{}{rest}", head.lines().map(comment).collect::<String>())
}
