//! Runs one plan, and writes the requested files.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::path::Path;
use std::process::ExitCode;
use std::time::Instant;

use diskeyval_sim::internal::notes::Note;
use diskeyval_sim::internal::picture::{Title, Verdict, draw};
use diskeyval_sim::lines;
use diskeyval_sim::plan::Plan;
use diskeyval_sim::run::{Ran, Wanted, run};

use crate::args::LookArgs;
use crate::exit::{Failure, VIOLATED, say};

/// Runs a plan. `command` is the command that runs it again.
pub(crate) fn look(
    plan: &Plan,
    seed: u64,
    command: &str,
    args: &LookArgs,
) -> Result<ExitCode, Failure> {
    let started = Instant::now();
    let ran = observe(plan, seed, command, args)?;
    say(faults(plan, &ran));
    match &ran.violation {
        None => say("verdict: passed\n"),
        Some(violation) => say(format_args!("verdict: failed, {} is violated\n", violation.rule)),
    }
    say(settings(plan).join("\n"));
    // The speed goes to stderr, since the rest of the output is the same each time.
    let speed = ran.simulated.as_secs_f64() / started.elapsed().as_secs_f64();
    let _ = writeln!(
        io::stderr(),
        "{speed:.0} simulated seconds per real second, including all checks and reports"
    );
    say(&ran);
    Ok(tell(&ran, command))
}

/// Returns a line with the faults that have happened, and with those of the plan that have not.
fn faults(plan: &Plan, ran: &Ran) -> String {
    let mut unclaimed: BTreeMap<String, u64> = ran.coverage.rows().into_iter().collect();
    let (mut happened, mut omitted) = (BTreeMap::<String, usize>::new(), BTreeMap::new());
    for step in &plan.steps {
        let Some(action) = step.action() else { continue };
        // A variant, such as `hold`, is counted with its fault. A fault that has no row has no
        // condition either.
        let (name, row) = (action.name(), action.kind());
        let has_happened = unclaimed
            .get_mut(&format!("fault: {row}"))
            .is_none_or(|count| std::mem::replace(count, count.saturating_sub(1)) > 0);
        *if has_happened { &mut happened } else { &mut omitted }.entry(name.into()).or_default() +=
            1;
    }
    let mut text = format!(
        "faults: {}",
        if happened.is_empty() { "none".into() } else { by_frequency(happened) }
    );
    // A violation ends the run before its later faults.
    if !omitted.is_empty() && ran.violation.is_none() {
        text += &format!(
            "; without effect: {} (after the end of `hostile`, or with no two nodes to separate)",
            by_frequency(omitted)
        );
    }
    text
}

fn by_frequency(counts: BTreeMap<String, usize>) -> String {
    let mut counts: Vec<_> = counts.into_iter().collect();
    counts.sort_by_key(|(_, count)| Reverse(*count));
    counts.iter().map(|(name, count)| format!("{count} {name}")).collect::<Vec<_>>().join(", ")
}

/// Returns the lines of a schedule that are settings.
fn settings(plan: &Plan) -> Vec<String> {
    plan.to_string()
        .lines()
        .skip(1)
        .filter(|line| !line.starts_with("at "))
        .map(ToOwned::to_owned)
        .collect()
}

/// Prints the violation, and how to reproduce it.
pub(crate) fn tell(ran: &Ran, command: &str) -> ExitCode {
    match &ran.violation {
        None => {
            say("no rule is violated");
            ExitCode::SUCCESS
        }
        Some(violation) => {
            say(format_args!("violated: {violation}"));
            say(format_args!("replay: {command}"));
            ExitCode::from(VIOLATED)
        }
    }
}

/// Runs a plan, and writes the requested files.
pub(crate) fn observe(
    plan: &Plan,
    seed: u64,
    command: &str,
    args: &LookArgs,
) -> Result<Ran, Failure> {
    if args.history.is_some() && (plan.parts() || plan.forgets()) {
        return Err(Failure::new(
            "--history is not possible with this plan, so nothing was run: a new cluster is \
             forced, or a directory is restored from an old copy, so the answers are not those of \
             one cluster. Leave out --history, or use another seed",
        ));
    }
    differ([args.trace.as_deref(), args.history.as_deref(), args.html.as_deref()])?;
    let mut trace = args.trace.as_deref().map(create).transpose()?;
    let mut html = args.html.as_deref().map(create).transpose()?;
    let mut history = args.history.as_deref().map(create).transpose()?;
    let mut notes: Vec<Note> = Vec::new();
    let mut failed = None;
    let keep = html.is_some();
    let tell = |note: Note| {
        if let Some((file, out)) = &mut trace
            && let Err(failure) = written(file, writeln!(out, "{note}"))
        {
            failed.get_or_insert(failure);
        }
        if keep {
            notes.push(note);
        }
    };
    let watched = args.trace.is_some() || keep;
    let wanted = Wanted { notes: watched.then(|| Box::new(tell) as _), history: true };
    let ran = run(plan, wanted);
    // If one file cannot be written, the others still are.
    let mut failures = Vec::new();
    match (failed, &mut trace) {
        (None, Some((file, out))) => failures.extend(written(file, out.flush()).err()),
        (failed, _) => failures.extend(failed),
    }
    if let Some((file, out)) = &mut html {
        let verdict = ran.violation.as_ref();
        let title = Title {
            command: command.to_owned(),
            seed,
            settings: settings(plan),
            verdict: verdict
                .map_or(Verdict::Passed, |violation| Verdict::Failed(violation.to_string())),
        };
        let page = draw(&title, plan.setting.nodes, &notes);
        failures
            .extend(written(file, out.write_all(page.as_bytes()).and_then(|()| out.flush())).err());
    }
    if let (Some((file, out)), Some(recorded)) = (&mut history, &ran.history) {
        let mut lines = recorded.records().map(|record| lines::to_line(&record));
        let all = lines.try_for_each(|line| writeln!(out, "{line}")).and_then(|()| out.flush());
        failures.extend(written(file, all).err());
    }
    Failure::of_all(failures).map_or(Ok(ran), Err)
}

/// Checks that no file is named twice.
fn differ(files: [Option<&Path>; 3]) -> Result<(), Failure> {
    let mut seen = Vec::new();
    for file in files.into_iter().flatten() {
        let place = std::path::absolute(file).map_err(|error| Failure::of_file(file, error))?;
        // Standard output and devices can take several outputs.
        let is_device =
            file == Path::new("-") || place.metadata().is_ok_and(|found| !found.is_file());
        if !is_device && seen.contains(&place) {
            return Err(Failure::of_file(
                file,
                "it is named twice: give each of --trace, --history and --html its own file",
            ));
        }
        seen.push(place);
    }
    Ok(())
}

/// A reader that closes the pipe early is no error, as with [`say`].
fn written(file: &Path, result: io::Result<()>) -> Result<(), Failure> {
    match result {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        result => result.map_err(|error| Failure::of_file(file, error)),
    }
}

type Out<'f> = (&'f Path, BufWriter<Box<dyn Write>>);

fn create(file: &Path) -> Result<Out<'_>, Failure> {
    let out: Box<dyn Write> = if file == Path::new("-") {
        Box::new(io::stdout())
    } else {
        Box::new(File::create(file).map_err(|error| Failure::of_file(file, error))?)
    };
    Ok((file, BufWriter::new(out)))
}
