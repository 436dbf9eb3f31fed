//! The command `sim`.

mod args;
mod check;
mod costs;
mod exit;
mod explore;
mod hunt;
mod images;
mod input;
mod look;
mod mutants;
mod progress;
mod rot;
mod run;
mod shrink;

use std::process::ExitCode;

use clap::Parser;

use args::{Args, Command};

/// With that of glibc, a hunt spends an eighth of its time in it.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    // Huge pages take memory and save no time.
    mimalloc::option_set(mimalloc::sys::mi_option_allow_thp, 0);
    let ended = match Args::parse().command {
        Command::Run(args) => run::run(&args),
        Command::Replay(args) => run::replay(&args),
        Command::Hunt(args) => hunt::hunt(&args),
        Command::Explore(args) => explore::explore(&args),
        Command::Shrink(args) => shrink::shrink(&args),
        Command::Check(args) => check::check(&args),
        Command::Costs(args) => costs::costs(&args),
        Command::Images(args) => images::images(&args),
        Command::Rot(args) => rot::rot(&args),
        Command::Mutants(args) => mutants::mutants(&args),
    };
    ended.unwrap_or_else(|failure| failure.report())
}
