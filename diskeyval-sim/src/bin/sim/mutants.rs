//! `sim mutants`: counts how many mutants of the core are found.

#[cfg(feature = "mutants")]
mod armed;
#[cfg(feature = "mutants")]
mod disk;
#[cfg(feature = "mutants")]
mod exact;
#[cfg(feature = "mutants")]
mod explored;
#[cfg(feature = "mutants")]
mod hints;
#[cfg(feature = "mutants")]
mod search;
#[cfg(feature = "mutants")]
mod time_limit;

#[cfg(not(feature = "mutants"))]
use std::process::ExitCode;

#[cfg(not(feature = "mutants"))]
use crate::args::MutantsArgs;
#[cfg(not(feature = "mutants"))]
use crate::exit::Failure;

/// Builds this command with the feature `mutants`, as `cargo sim` does, and runs it with the same
/// arguments.
#[cfg(not(feature = "mutants"))]
pub(crate) fn mutants(_: &MutantsArgs) -> Result<ExitCode, Failure> {
    use std::process::Command;

    let manifest = concat!(env!("CARGO_MANIFEST_DIR"), "/Cargo.toml");
    if !std::path::Path::new(manifest).exists() {
        return Err(Failure::new(format_args!(
            "mutants are built from the sources, and {manifest} is not there: run this in the \
             repository"
        )));
    }
    let cargo = std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into());
    let status = Command::new(cargo)
        .args(["run", "--profile", "sim", "--manifest-path", manifest, "--bin", "sim"])
        .args(["--features", "mutants", "--"])
        .args(std::env::args_os().skip(1))
        .status()
        .map_err(|error| Failure::new(format_args!("cargo cannot be started: {error}")))?;
    let code = status.code().and_then(|code| u8::try_from(code).ok()).unwrap_or(2);
    Ok(ExitCode::from(code))
}

#[cfg(feature = "mutants")]
pub(crate) use armed::mutants;
