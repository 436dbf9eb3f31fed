//! `sim rot`: corrupts every byte of a node's files in turn, and checks what the node and its
//! cluster do.

use std::process::ExitCode;
use std::time::Instant;

use diskeyval_sim::internal::images::rot::{Bed, Tally, Wanted, beds, rot as rot_all};

use crate::args::RotArgs;
use crate::exit::{Failure, VIOLATED, say};
use crate::hunt::{in_parts, jobs};

pub(crate) fn rot(args: &RotArgs) -> Result<ExitCode, Failure> {
    let started = Instant::now();
    let beds = beds().map_err(Failure::new)?;
    let jobs = if args.which.only.is_some() { 1 } else { jobs(args.which.jobs) };
    for bed in &beds {
        let (all, used) = bed.bytes();
        say(format_args!("{}: {all} bytes, {used} of them in used blocks", bed.name));
    }
    let wanted = Wanted {
        all_bits: args.bits,
        cluster: args.cluster,
        running: args.running,
        every: args.which.every,
        only: args.which.only,
        enough: args.which.failures,
        ..default_wanted()
    };
    let tally = rot_on_all_cores(&beds, jobs, &wanted);
    if args.which.only.is_none() {
        say("| corruption | result | cases |\n|---|---|---|");
        for ((what, end), count) in &tally.kinds {
            say(format_args!("| {what} | {end} | {count} |"));
        }
        say("");
    }
    say(format_args!(
        "{} of {} cases in {:.1} s on {jobs} threads, {} of them in a whole cluster; digest \
         {:032x}",
        tally.judged,
        tally.cases,
        started.elapsed().as_secs_f64(),
        tally.clusters,
        tally.digest,
    ));
    let same = format!(
        "{}{}",
        if args.bits { " --bits" } else { "" },
        match args.running {
            RotArgs::RUNNING => String::new(),
            other => format!(" --running {other}"),
        }
    );
    for failed in &tally.failed {
        say(format_args!("case {}: {}", failed.case, failed.how));
        say(format_args!("  {}", failed.what));
        say(format_args!("replay: cargo sim rot{same} --only {}", failed.case));
    }
    Ok(if tally.failed.is_empty() { ExitCode::SUCCESS } else { ExitCode::from(VIOLATED) })
}

/// The default options.
pub(crate) fn default_wanted() -> Wanted {
    Wanted {
        all_bits: false,
        cluster: RotArgs::CLUSTER,
        running: RotArgs::RUNNING,
        every: 1,
        part: (0, 1),
        only: None,
        enough: 1,
    }
}

/// Checks the cases on several threads.
fn rot_on_all_cores(beds: &[Bed], jobs: usize, wanted: &Wanted) -> Tally {
    let mut tally = Tally::default();
    let parts = in_parts(jobs, |part| rot_all(beds, &Wanted { part, ..*wanted }));
    parts.into_iter().for_each(|part| tally.add(part));
    tally.failed.truncate(wanted.enough);
    tally
}
