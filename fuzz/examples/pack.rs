//! Replaces the archive of a target with the inputs in a folder:
//! `cargo run -p diskeyval-fuzz --example pack -- engine FOLDER`

use std::io::Write;
use std::path::Path;
use std::{env, io};

use diskeyval_fuzz::corpus;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let args: Vec<String> = env::args().skip(1).collect();
    let [target, folder] = &args[..] else { return Err("usage: pack TARGET FOLDER".into()) };
    let count = corpus::pack(target, Path::new(folder))
        .map_err(|why| format!("cannot pack {folder} for {target}: {why}"))?;
    Ok(writeln!(io::stdout(), "{target}: {count} inputs are packed")?)
}
