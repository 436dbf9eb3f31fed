//! `sim costs`: prints what ordinary faults cost the callers of a cluster.

use std::process::ExitCode;

use diskeyval_sim::internal::costs::{SEEDS, rows, table};

use crate::args::CostsArgs;
use crate::exit::{Failure, VIOLATED, say};

pub(crate) fn costs(args: &CostsArgs) -> Result<ExitCode, Failure> {
    let seeds = args.seeds.as_ref().map_or(SEEDS, |seeds| seeds.0.clone());
    let rows: Vec<_> =
        rows().into_iter().filter(|row| row.to_string().contains(&args.only)).collect();
    let Some(first) = rows.first() else {
        return Err(Failure::new(format!(
            "no row contains {:?}; `sim costs` prints all rows",
            args.only
        )));
    };
    if args.plan {
        say(first.plan(seeds.start));
        return Ok(ExitCode::SUCCESS);
    }
    let (text, code) = match table(&rows, seeds) {
        Ok(table) => (table, ExitCode::SUCCESS),
        Err(violation) => (violation, ExitCode::from(VIOLATED)),
    };
    say(text.trim_end());
    Ok(code)
}
