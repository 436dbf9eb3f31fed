//! `demo --discover`: identical replicas are scaled, replaced, killed and moved under load, and
//! nobody types a command.

mod fleet;
mod load;
mod platform;
mod service;

use std::fs::File;
use std::io::{self, Write};
use std::time::Duration;
use std::{fmt, thread};

use diskeyval::demo::interrupt::Interrupt;
use diskeyval::demo::report::verdict;
use diskeyval::demo::write_history;
use diskeyval::exit::Failure;
use diskeyval_checker::history::History;
use diskeyval_checker::report::check;
use diskeyval_mio::MemberRole;

use super::ScenarioArgs;
pub(super) use fleet::Scenario;
use load::Load;
use platform::{Platform, Program};
pub(crate) use service::run as service;

/// The longest time that a client may go without an answer while replicas end in order.
const MAX_PAUSE: Duration = Duration::from_secs(2);

/// The time between the losses of two voters.
const BETWEEN_LOSSES: Duration = Duration::from_secs(60);

type Step = fn(&mut Platform) -> Result<(), String>;

/// Each step with its name, and whether replicas only end in order.
const STEPS: [(&str, Step, bool); 5] = [
    ("3 replicas become 9", |platform| platform.scale_to(9), true),
    ("the 6 oldest end at once, the voters among them", |platform| platform.scale_to(3), true),
    ("each is replaced by one with a new address and an empty directory", replace_all, true),
    ("of 5 replicas, two voters are killed for good, a minute apart", lose_two_voters, false),
    ("all restart at new addresses", Platform::move_all, false),
];

fn replace_all(platform: &mut Platform) -> Result<(), String> {
    (0..3).try_for_each(|_| platform.scale_to(4).and_then(|()| platform.scale_to(3)))
}

fn lose_two_voters(platform: &mut Platform) -> Result<(), String> {
    platform.scale_to(5)?;
    platform.kill_one(MemberRole::Voter)?;
    platform.pause(BETWEEN_LOSSES)?;
    platform.kill_one(MemberRole::Voter)?;
    platform.wait_until_mended()
}

/// Prints a line. The demo goes on if nobody reads it.
fn say(line: fmt::Arguments<'_>) {
    let _ = writeln!(io::stdout(), "{line}");
}

pub(super) fn run(args: &ScenarioArgs) -> Result<(), Failure> {
    let has_own_network = !args.scenario.is_empty() || args.seed.is_some();
    let Some(hosts) = platform::hosts_file(has_own_network).map_err(Failure::failed)? else {
        return platform::run_in_namespace(has_own_network);
    };
    let result = play(args, hosts.as_file());
    say(format_args!("{}", verdict(result.is_ok())));
    result
}

/// Runs the scenarios, or else the steps. `hosts` is the file in which the replicas look up their
/// name.
fn play(args: &ScenarioArgs, hosts: &File) -> Result<(), Failure> {
    let interrupt = Interrupt::watch().map_err(Failure::failed)?;
    if let Some(seed) = args.seed {
        let span = Duration::from_secs(60) * args.minutes.into();
        return fleet::run_drawn(seed, span, args.soak, hosts, &interrupt).map_err(Failure::failed);
    }
    if !args.scenario.is_empty() {
        return fleet::run(&args.scenario, hosts, &interrupt).map_err(Failure::failed);
    }
    let cannot_write = |error| Failure::failed(format!("cannot write the history: {error}"));
    let file = args.demo.history.as_ref().map(File::create).transpose().map_err(cannot_write)?;
    let mut platform = Platform::new(Program::Node, hosts, interrupt).map_err(Failure::failed)?;
    say(format_args!(
        "Each replica runs: diskeyval node --discover {} --secret-file secret --data DIR \
         --bootstrap",
        platform.name()
    ));
    platform.scale_to(3).map_err(Failure::failed)?;
    let (load, config) = (Load::default(), platform.client());
    let played = thread::scope(|scope| {
        (0..args.demo.clients).for_each(|client| {
            drop(scope.spawn({
                let (load, config) = (&load, config.clone());
                move || load.run(config, client.into())
            }))
        });
        let played = STEPS.into_iter().try_for_each(|(name, step, is_orderly)| {
            say(format_args!("{name}"));
            step(&mut platform)?;
            platform.pause(MAX_PAUSE)?;
            let pause = load.take_longest_pause();
            say(format_args!("    longest pause of a client: {pause}"));
            if is_orderly && pause.span > MAX_PAUSE {
                Err(format!("a client has waited for more than {MAX_PAUSE:?}"))
            } else {
                Ok(())
            }
        });
        load.stop();
        played
    });
    let records = load.take_records();
    file.map_or(Ok(()), |file| write_history(file, &records)).map_err(cannot_write)?;
    let report = check(&records.into_iter().collect::<History>());
    say(format_args!("{report}"));
    played.map_err(Failure::failed)?;
    if report.is_clean() { Ok(()) } else { Err(Failure::failed("the history has a violation")) }
}
