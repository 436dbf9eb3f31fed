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

use args::{Args, BackupCommand, Command};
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
    if let Command::Node(_) | Command::Dev(_) = args.command {
        notices::start_queue().map_err(|error| Failure::failed(format!("cannot start a thread: {error}")))?;
    }
    if let Command::Node(_)
    | Command::Ctl(_)
    | Command::Client(_)
    | Command::Restore(_)
    | Command::Recover(_) = args.command
    {
        config::environment().iter().flat_map(Variables::warnings).for_each(|warning| log::warning(&warning));
    }
    match args.command {
        // These need few files, and a command that they run with a lock would inherit the limit.
        Command::Client(_) | Command::Ctl(_) => {}
        _ => _ = raise_file_limit(),
    }
    match args.command {
        Command::Backup(command) => backup::run(&command),
        Command::Bench(bench) => bench::run(&bench),
        Command::Certs(certs) => certs::run(&certs),
        Command::Client(client) => client::run(&client),
        Command::Ctl(ctl) => ctl::run(&ctl),
        Command::Completion { shell } => args::print_completion(shell),
        Command::Dev(dev) => dev::run(&dev),
        Command::Node(node) => node::run(&node),
        Command::Recover(recover) => recover::run(&recover),
        Command::Replay(replay) => replay::run(&replay),
        Command::Restore(restore) => backup::restore(restore),
        Command::Secret(secret) => secret::run(&secret),
        Command::Timeline(timeline) => timeline::run(&timeline),
        Command::Wal(command) => wal::run(&command),
        Command::Demo(demo) => demo::run(&demo),
        Command::Failover(failover) => demo::failover(&failover),
        Command::DemoNode { at } => demo::node(at),
        #[cfg(unix)]
        Command::DemoService { client, light } => demo::service(client, light),
    }
}

/// Returns `true` if stdout gets a file that a program will read as a whole.
fn prints_a_file(command: &Command) -> bool {
    match command {
        Command::Ctl(ctl) => commands::prints_a_file(&ctl.command),
        Command::Client(client) => commands::prints_a_file(&client.command),
        Command::Backup(BackupCommand::Export { to, .. }) => commands::is_stdout(to),
        Command::Secret(secret) => secret.file().is_none(),
        _ => false,
    }
}
