//! `sim images`: checks every crash of one run.

use std::process::ExitCode;
use std::time::Instant;

use diskeyval_sim::internal::images::{Recording, Tally, Wanted, enumerate, record};

use crate::args::ImagesArgs;
use crate::exit::{Failure, VIOLATED, say};
use crate::hunt::{in_parts, jobs};

pub(crate) fn images(args: &ImagesArgs) -> Result<ExitCode, Failure> {
    let started = Instant::now();
    let recording = record().map_err(Failure::new)?;
    let jobs = if args.which.only.is_some() { 1 } else { jobs(args.which.jobs) };
    let tally =
        on_all_cores(&recording, jobs, args.which.every, args.which.only, args.which.failures);
    if args.which.only.is_none() {
        say("| event in the recorded run | count |\n|---|---|");
        for (what, times) in &recording.came_about {
            say(format_args!("| {what} | {times} |"));
        }
        say("\n| interrupted operation | result on the disk | crash states |\n|---|---|---|");
        for ((op, how), count) in &tally.kinds {
            say(format_args!("| {op} | {how} | {count} |"));
        }
        say("");
    }
    let [durable, later] = tally.found;
    say(format_args!(
        "{} of {} images in {:.1} s on {jobs} threads, and {} more of interrupted starts",
        tally.judged,
        tally.images,
        started.elapsed().as_secs_f64(),
        tally.cut_short,
    ));
    say(format_args!(
        "{durable} nodes found exactly the durable state, {later} found later records as well, {} \
         reported the corrupted file; digest {:032x}",
        tally.rotten, tally.digest
    ));
    for failed in &tally.failed {
        failed.story.iter().for_each(say);
        say(format_args!("image {}: {}", failed.image, failed.how));
        say(format_args!("  {}", failed.what));
        say(format_args!("replay: cargo sim images --only {}", failed.image));
    }
    Ok(if tally.failed.is_empty() { ExitCode::SUCCESS } else { ExitCode::from(VIOLATED) })
}

/// Checks the images on several threads.
fn on_all_cores(
    recording: &Recording,
    jobs: usize,
    every: u64,
    only: Option<u64>,
    enough: usize,
) -> Tally {
    let mut tally = Tally::default();
    let parts = in_parts(jobs, |part| enumerate(recording, Wanted { every, part, only, enough }));
    parts.into_iter().for_each(|part| tally.add(part));
    tally.failed.truncate(enough);
    tally
}
