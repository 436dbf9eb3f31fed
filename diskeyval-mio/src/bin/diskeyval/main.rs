//! The command `diskeyval`: creates certificates, runs a node, and demonstrates and measures clusters.

#![forbid(unsafe_code)]

mod args;
mod backup;
mod bench;
mod certs;
mod client;
mod commands;
mod config;
mod ctl;
mod demo;
mod dev;
mod exit;
mod lines;
#[cfg(unix)]
mod locked;
mod log;
mod node;
mod notices;
mod paths;
mod progress;
mod prompt;
mod recover;
mod replay;
mod secret;
mod session;
mod table;
mod terminal;
mod timeline;
mod wal;

use std::process::ExitCode;

use diskeyval_host::options::variables::Variables;
use diskeyval_mio::raise_file_limit;
use mimalloc::MiMalloc;

use args::{Args, BackupCommand, Subcommand};
use exit::Failure;

/// That of glibc keeps the memory of deleted keys for ever, and is slower under load.
#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

fn main() -> ExitCode {
    #[cfg(unix)]
    if let Err(failure) = locked::launch_if_asked() {
        return failure.report();
    }
    let done = Args::read().and_then(run);
    let code = done.map_or_else(|failure| failure.report(), |()| ExitCode::SUCCESS);
    notices::flush();
    code
}

fn run(args: Args) -> Result<(), Failure> {
    log::start(args.log.unwrap_or_else(|| args.command.log_level()), args.log_format);
    terminal::set_pretty(args.pretty);
    // A message in the middle of a backup, an export or a secret would spoil that file.
    if terminal::is_stderr_in_stdout() && prints_a_file(&args.command) {
        log::silence_all_but_errors();
    }
    if let Subcommand::Node(_) | Subcommand::Dev(_) = args.command {
        notices::start_queue().map_err(|error| Failure::failed(format!("cannot start a thread: {error}")))?;
    }
    if let Subcommand::Node(_)
    | Subcommand::Ctl(_)
    | Subcommand::Client(_)
    | Subcommand::Restore(_)
    | Subcommand::Recover(_) = args.command
    {
        config::environment().iter().flat_map(Variables::warnings).for_each(|warning| log::warning(&warning));
    }
    match args.command {
        // These need few files, and a command that they run with a lock would inherit the limit.
        Subcommand::Client(_) | Subcommand::Ctl(_) => {}
        _ => _ = raise_file_limit(),
    }
    match args.command {
        Subcommand::Backup(command) => backup::run(&command),
        Subcommand::Bench(bench) => bench::run(&bench),
        Subcommand::Certs(certs) => certs::run(&certs),
        Subcommand::Client(client) => client::run(&client),
        Subcommand::Ctl(ctl) => ctl::run(&ctl),
        Subcommand::Completion { shell } => args::print_completion(shell),
        Subcommand::Dev(dev) => dev::run(&dev),
        Subcommand::Node(node) => node::run(&node),
        Subcommand::Recover(recover) => recover::run(&recover),
        Subcommand::Replay(replay) => replay::run(&replay),
        Subcommand::Restore(restore) => backup::restore(restore),
        Subcommand::Secret(secret) => secret::run(&secret),
        Subcommand::Timeline(timeline) => timeline::run(&timeline),
        Subcommand::Wal(command) => wal::run(&command),
        Subcommand::Demo(demo) => demo::run(&demo),
        Subcommand::Failover(failover) => demo::failover(&failover),
        Subcommand::DemoNode { at } => demo::node(at),
        #[cfg(unix)]
        Subcommand::DemoService { client, light } => demo::service(client, light),
    }
}

/// Returns `true` if stdout gets a file that a program will read as a whole.
fn prints_a_file(command: &Subcommand) -> bool {
    match command {
        Subcommand::Ctl(ctl) => commands::prints_a_file(&ctl.command),
        Subcommand::Client(client) => commands::prints_a_file(&client.command),
        Subcommand::Backup(BackupCommand::Export { to, .. }) => commands::is_stdout(to),
        Subcommand::Secret(secret) => secret.file().is_none(),
        _ => false,
    }
}
