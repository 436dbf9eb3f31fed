//! The benchmarks. `load` is that of the command, also with the async adapter. `ranges` measures
//! scans, and what watches and backups cost writes. `storage` measures the cost of durable nodes,
//! and `flood` that of too many connections. `wide` finds calls that grow faster than their input.

#[cfg(unix)]
mod flood;
mod on_smol;
mod ranges;
mod storage;
mod taken;
#[cfg(target_os = "linux")]
mod wide;

use diskeyval::bench::{LoadArgs, Rival, run_load};
use diskeyval::exit::Failure;

const ON_SMOL: Rival = ("diskeyval-smol", on_smol::measure);

/// Run benchmarks on this machine
#[derive(Debug, clap::Subcommand)]
pub(crate) enum Bench {
    Load {
        #[command(flatten)]
        args: LoadArgs,

        /// Also measure the async adapter `diskeyval-smol`, in alternation, and compare. Each of
        /// its nodes has its own thread, and each operation in flight is a task
        #[arg(long, conflicts_with = "client")]
        smol: bool,
    },
    Ranges(ranges::RangesArgs),
    Storage(storage::StorageArgs),
    #[cfg(target_os = "linux")]
    Wide(wide::WideArgs),
    #[cfg(unix)]
    Flood(flood::FloodArgs),
    /// The process that `flood` starts
    #[cfg(unix)]
    #[command(hide = true)]
    Flooder,
}

pub(crate) fn run(bench: &Bench) -> Result<(), Failure> {
    match bench {
        Bench::Load { args, smol } => run_load(args, smol.then_some(ON_SMOL)),
        Bench::Ranges(ranges) => ranges::run(ranges),
        Bench::Storage(storage) => storage::run(storage),
        #[cfg(target_os = "linux")]
        Bench::Wide(wide) => wide::run(wide),
        #[cfg(unix)]
        Bench::Flood(flood) => flood::run(flood),
        #[cfg(unix)]
        Bench::Flooder => flood::flooder(),
    }
}
