#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod allocator;
#[doc(hidden)]
pub mod args;
mod backup;
#[doc(hidden)]
pub mod bench;
mod callers;
mod certs;
mod client;
mod commands;
mod config;
mod ctl;
#[doc(hidden)]
pub mod demo;
mod dev;
#[doc(hidden)]
pub mod exit;
mod lines;
#[cfg(unix)]
mod locked;
mod log;
mod node;
mod notices;
mod paths;
mod peek;
mod progress;
mod prompt;
mod recover;
mod redirect;
mod replay;
mod secret;
mod session;
mod table;
mod terminal;
mod timeline;
mod verbs;
mod wal;

use std::process::ExitCode;

use diskeyval_host::options::variables::Variables;
use diskeyval_mio::raise_file_limit;

use args::{Args, BackupCommand, LogLevel, Operation, Subcommand};
use exit::Failure;

/// Runs the command with the arguments of this process.
#[doc(hidden)]
pub fn main() -> ExitCode {
    main_with(run)
}

/// Reads the arguments of this process, passes them to `run`, and returns the exit code.
#[doc(hidden)]
pub fn main_with<A: clap::Parser>(run: fn(A) -> Result<(), Failure>) -> ExitCode {
    allocator::avoid_huge_pages();
    #[cfg(unix)]
    if let Err(failure) = locked::launch_if_asked() {
        return failure.report();
    }
    let done = match args::read_call(std::env::args_os().skip(1).collect()) {
        Some(call) => call.and_then(|call| callers::run(&call)),
        None => args::read().and_then(run),
    };
    let code = done.map_or_else(|failure| failure.report(), |()| ExitCode::SUCCESS);
    notices::flush();
    code
}

fn run(Args { output, command }: Args) -> Result<(), Failure> {
    output.start(match &command {
        Subcommand::Operation(operation) => operation.log_level(),
        // It starts and ends clusters all the time, which is worth no word.
        Subcommand::Bench(_) => LogLevel::Error,
        Subcommand::Demo(_) | Subcommand::DemoNode => LogLevel::Warn,
    });
    if !matches!(command, Subcommand::Operation(_)) {
        raise_file_limit();
    }
    match command {
        Subcommand::Operation(operation) => operate(operation),
        Subcommand::Bench(bench) => bench::run(&bench),
        Subcommand::Demo(demo) => demo::run(&demo, &mut demo::Standard),
        Subcommand::DemoNode => demo::worker::run::<demo::Standard>(),
    }
}

/// Runs a subcommand for operators.
#[doc(hidden)]
pub fn operate(command: Operation) -> Result<(), Failure> {
    fit_allocator();
    // A message in the middle of a backup, an export or a secret would spoil that file.
    if terminal::is_stderr_in_stdout() && prints_a_file(&command) {
        log::silence_all_but_errors();
    }
    if let Operation::Node(_) | Operation::Dev(_) = command {
        notices::start_queue()
            .and_then(|()| allocator::return_free_pages())
            .map_err(|error| Failure::failed(format!("cannot start a thread: {error}")))?;
    }
    // The other subcommands only warn: a probe shares its environment with a running node.
    if let Operation::Node(_) = command {
        config::environment()?.check_names().map_err(Failure::input)?;
    }
    if let Operation::Node(_) | Operation::Restore(_) | Operation::Recover(_) = command {
        config::environment()
            .iter()
            .flat_map(Variables::warnings)
            .for_each(|warning| log::warning(&warning));
    }
    raise_file_limit();
    match command {
        Operation::Backup(command) => backup::run(&command),
        Operation::Certs(certs) => certs::run(&certs),

        Operation::Completion { shell } => args::print_completion(shell),
        Operation::Dev(dev) => dev::run(&dev),
        Operation::Node(node) => node::run(&node),
        Operation::Recover(recover) => recover::run(&recover),
        Operation::Replay(replay) => replay::run(&replay),
        Operation::Restore(restore) => backup::restore(restore),
        Operation::Secret(secret) => secret::run(&secret),
        Operation::Timeline(timeline) => timeline::run(&timeline),
        Operation::Wal(command) => wal::run(&command),
    }
}

/// Starts this process again if the allocator needs other settings.
fn fit_allocator() {
    #[cfg(target_os = "linux")]
    if let Err(error) = allocator::restart_under_ulimit() {
        log::warning(&format!("cannot start again to fit the allocator to `ulimit`: {error}"));
    }
}

/// Returns `true` if stdout gets a file that a program will read as a whole.
fn prints_a_file(command: &Operation) -> bool {
    match command {
        Operation::Backup(BackupCommand::Export { to, .. }) => commands::is_stdout(to),
        Operation::Secret(secret) => secret.file().is_none(),
        _ => false,
    }
}
