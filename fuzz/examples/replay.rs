//! Runs a target on files, without a fuzzer: `cargo run --release -p diskeyval-fuzz --example
//! replay -- engine FILE-OR-FOLDER …`

use std::path::{Path, PathBuf};
use std::{env, fs, io};

use diskeyval_fuzz::{TARGETS, corpus};

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let mut args = env::args().skip(1);
    let name = args.next().unwrap_or_default();
    let Some((_, run)) = TARGETS.iter().find(|(target, _)| *target == name) else {
        let names: Vec<&str> = TARGETS.iter().map(|(target, _)| *target).collect();
        return Err(format!("no target is called {name:?}; there are {}", names.join(", ")).into());
    };
    corpus::unpack(&name);
    for path in args {
        for file in files(Path::new(&path)).map_err(|why| format!("{path}: {why}"))? {
            run(&fs::read(file)?);
        }
    }
    Ok(())
}

/// Returns the file itself, or all files of a folder.
fn files(path: &Path) -> io::Result<Vec<PathBuf>> {
    if path.is_file() {
        return Ok(vec![path.to_owned()]);
    }
    fs::read_dir(path)?.map(|entry| Ok(entry?.path())).collect()
}
