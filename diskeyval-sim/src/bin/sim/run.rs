//! `sim run` and `sim replay`: run one plan.

use std::path::Path;
use std::process::ExitCode;

use diskeyval_sim::internal::draw::kinds::Seed;
use diskeyval_sim::internal::draw::plan_of;
use diskeyval_sim::plan::Plan;

use crate::args::{ReplayArgs, RunArgs, list_faults};
use crate::exit::{Failure, say};
use crate::input::read_text;
use crate::look::look;

pub(crate) fn run(args: &RunArgs) -> Result<ExitCode, Failure> {
    let Some(wishes) = args.wishes.wishes()? else {
        list_faults();
        return Ok(ExitCode::SUCCESS);
    };
    let plan = plan_of(args.seed, &wishes);
    if args.plan {
        say(plan.to_string().trim_end());
        return Ok(ExitCode::SUCCESS);
    }
    let command = format!("cargo sim run --seed {}{}", Seed(args.seed), args.wishes.typed());
    look(&plan, args.seed, &command, &args.look)
}

pub(crate) fn replay(args: &ReplayArgs) -> Result<ExitCode, Failure> {
    let plan = read_plan(&args.file)?;
    look(
        &plan,
        plan.setting.noise,
        &format!("cargo sim replay {}", args.file.display()),
        &args.look,
    )
}

/// Help for a file that is no schedule.
const FORM: &str = "`sim run --seed 0 --plan` prints a schedule";

/// Reads a schedule file.
pub(crate) fn read_plan(file: &Path) -> Result<Plan, Failure> {
    let text = read_text(file).map_err(|error| Failure::of_input(file, error, FORM))?;
    Plan::parse(&text).map_err(|error| Failure::of_input(file, error, FORM))
}
