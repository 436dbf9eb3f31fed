//! The laboratory: all scenarios of the demo, and all benchmarks. `cargo demo` and `cargo lab` run
//! it.
//!
//! It is the command with a larger `demo` and `bench`, so a trial needs only this program. The
//! library of the command has what both share.

mod bench;
mod demo;

use std::process::ExitCode;

use clap::Parser;
use diskeyval::args::{LogLevel, Operation, Output};
use diskeyval::demo::worker;
use diskeyval::exit::Failure;

/// Tests and measures clusters of real processes
#[derive(Debug, Parser)]
#[command(name = "diskeyval-lab", version, max_term_width = 100)]
struct Args {
    #[command(flatten)]
    output: Output,

    #[command(subcommand)]
    command: Subcommand,
}

#[derive(Debug, clap::Subcommand)]
enum Subcommand {
    Demo(demo::ScenarioArgs),
    Failover(demo::FailoverArgs),
    #[command(subcommand)]
    Bench(bench::Bench),
    #[command(flatten)]
    Operation(Operation),
    /// A node of `demo` or `failover`, which start it
    #[command(hide = true)]
    DemoNode,
    /// A replica of `demo --discover --scenario`, which starts it
    #[cfg(unix)]
    #[command(hide = true)]
    DemoService {
        /// The number of its client in the history. Without one, it is idle
        #[arg(long)]
        client: Option<u64>,
        /// Pause longer between operations
        #[arg(long)]
        light: bool,
    },
}

fn main() -> ExitCode {
    diskeyval::main_with(run)
}

fn run(Args { output, command }: Args) -> Result<(), Failure> {
    output.start(match &command {
        // Its clients would report every replica that ends.
        Subcommand::Demo(demo) if demo.discover => LogLevel::Error,
        // It starts and ends clusters all the time.
        Subcommand::Bench(_) => LogLevel::Error,
        Subcommand::Operation(operation) => operation.log_level(),
        _ => LogLevel::Warn,
    });
    if !matches!(command, Subcommand::Operation(_)) {
        diskeyval_mio::raise_file_limit();
    }
    match command {
        Subcommand::Demo(demo) => demo::run(&demo),
        Subcommand::Failover(failover) => demo::failover(&failover),
        Subcommand::Bench(bench) => bench::run(&bench),
        Subcommand::Operation(operation) => diskeyval::operate(operation),
        Subcommand::DemoNode => worker::run::<demo::Equipped>(),
        #[cfg(unix)]
        Subcommand::DemoService { client, light } => demo::service(client, light),
    }
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;

    #[test]
    fn the_arguments_fit_each_other() {
        Args::command().debug_assert();
    }

    #[test]
    fn the_manual_names_every_option() {
        fn check(command: &clap::Command, page: &str) {
            for arg in
                command.get_arguments().filter(|arg| !arg.is_hide_set() && !arg.is_global_set())
            {
                let option = format!("--{}", arg.get_long().expect("an option"));
                let is_named = page.split([' ', '`']).any(|word| word == option);
                assert!(is_named, "tools.md lacks {} {option}", command.get_name());
            }
            for subcommand in
                command.get_subcommands().filter(|subcommand| !subcommand.is_hide_set())
            {
                check(subcommand, page);
            }
        }
        let page = std::fs::read_to_string(concat!(
            env!("CARGO_MANIFEST_DIR"),
            "/../../docs/internals/tools.md"
        ));
        let page = page.expect("the manual");
        for name in ["demo", "failover", "bench"] {
            check(Args::command().find_subcommand(name).expect(name), &page);
        }
    }
}
