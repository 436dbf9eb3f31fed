//! Carries out the commands of this process at a running node.

use std::io::{self, IsTerminal};

use diskeyval_host::command::Command;
use diskeyval_host::options::variables::Variables;

use crate::args::{Call, Caller, LogLevel};
use crate::commands::{self, Place, Source};
use crate::exit::Failure;
use crate::prompt::{self, Owner};
use crate::verbs::Action;
use crate::{client, config, ctl, lines, log, terminal};

pub(crate) fn run(call: &Call) -> Result<(), Failure> {
    call.options.output.start(LogLevel::Warn);
    let runs_a_job = matches!(call.action, Some(Action::Run(_)));
    // A job would inherit the variables.
    if !runs_a_job {
        crate::fit_allocator();
    }
    // A message in the middle of a backup or an export would spoil that file.
    if terminal::is_stderr_in_stdout() && call.action.as_ref().is_some_and(Action::prints_a_file) {
        log::silence_all_but_errors();
    }
    // A probe shares its environment with a running node, so this only warns.
    config::environment().iter().flat_map(Variables::warnings).for_each(|it| log::warning(&it));
    let without_lock = |failure: Failure| if runs_a_job { failure.without_lock() } else { failure };
    if !call.is_remote {
        let socket = ctl::Socket::of(&call.options, call.caller == Caller::Short);
        let place = Place::Socket(socket.map_err(without_lock)?, call.program.clone());
        return run_at(&place, call);
    }
    if call.options.member_id.is_none() && call.action == Some(Action::Ask(Command::Shutdown)) {
        return Err(Failure::input(commands::SHUTDOWN_NEEDS_NODE));
    }
    let client = client::Remote::connect(&call.options, &call.program).map_err(without_lock)?;
    let done = run_at(&Place::Cluster(Box::new(client.clone())), call);
    client.end();
    done
}

fn run_at(place: &Place, call: &Call) -> Result<(), Failure> {
    match &call.action {
        Some(Action::Run(job)) => run_job(place, job),
        Some(action @ (Action::Ask(Command::Init { .. }) | Action::InitFrom { .. }))
            if let Place::Socket(socket, _) = place =>
        {
            if matches!(action, Action::Ask(_)) {
                ctl::check_input_of_init()?;
            }
            socket.await_start();
            commands::run_at(place, action, Source::Arguments)
        }
        Some(action) => commands::run_at(place, action, Source::Arguments),
        None if io::stdin().is_terminal() => prompt::talk(Owner::Caller, &place.name()?, place),
        None => lines::run_stdin(&mut *place.open()?, call.keeps_going),
    }
}

#[cfg(unix)]
fn run_job(place: &Place, job: &crate::verbs::Job) -> Result<(), Failure> {
    use diskeyval_host::command::{Operator, hold};

    let node: &Operator = match place {
        Place::Socket(socket, _) => return socket.run_with_lock(job),
        Place::Cluster(client) => &client.operator,
        Place::Own(node) => node,
    };
    let lock = hold(node, &job.name, job.wait, &|| true).map_err(Failure::of_lock)?;
    job.run(lock.token(), Box::new(lock))
}

#[cfg(not(unix))]
fn run_job(_: &Place, _: &crate::verbs::Job) -> Result<(), Failure> {
    Err(Failure::input("only Unix runs a program with a lock").without_lock())
}
