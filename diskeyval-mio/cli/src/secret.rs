//! `secret`: makes a secret for a cluster.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};

use diskeyval_host::{io_error_text, new_secret, readable_secret_warning};

use crate::exit::Failure;
use crate::{log, redirect};

/// Make a secret for a cluster
#[derive(Debug, clap::Args)]
pub struct SecretArgs {
    /// A new file, which only its owner can read [default: stdout]
    file: Option<PathBuf>,

    /// Add the secret to FILE, for a rotation
    #[arg(long, requires = "file")]
    append: bool,
}

impl SecretArgs {
    /// Returns the file for the secret, or `None` for stdout.
    pub(crate) fn file(&self) -> Option<&Path> {
        self.file.as_deref().filter(|path| *path != "-")
    }
}

pub(crate) fn run(args: &SecretArgs) -> Result<(), Failure> {
    let secret = new_secret().map_err(Failure::failed)?;
    let Some(path) = args.file() else {
        redirect::before_secret()?;
        let written = line_for("/dev/stdout".as_ref(), "FILE", &secret)
            .and_then(|line| io::stdout().write_all(line.as_bytes()));
        return written.map_err(|error| {
            Failure::failed(format!("cannot print the secret: {}", io_error_text(&error)))
        });
    };
    let (mut options, name) = (File::options(), path.display().to_string());
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    let written = options.append(true).create_new(!args.append).open(path).and_then(|mut file| {
        file.write_all(line_for(path, &name, &secret)?.as_bytes())?;
        file.sync_all()
    });
    written.map_err(|error| match error.kind() {
        ErrorKind::AlreadyExists => Failure::failed(format!(
            "{name} exists, and a cluster may need it: choose another name, or add a secret with \
             --append"
        )),
        _ => Failure::failed(format!("cannot write {name}: {}", io_error_text(&error))),
    })
}

/// Returns what to append to a file so that the secret has a line of its own. Warns if all can read
/// the file.
fn line_for(path: &Path, name: &str, secret: &str) -> io::Result<String> {
    let file = fs::metadata(path).ok().filter(fs::Metadata::is_file);
    file.iter()
        .filter_map(|file| readable_secret_warning(file, name))
        .for_each(|warning| log::warning(&warning));
    match file.filter(|file| file.len() > 0).map(|_| fs::read(path).unwrap_or_default()) {
        Some(text) if text.contains(&0) => {
            Err(io::Error::other("the file is UTF-16, or no text: save it as UTF-8 first"))
        }
        Some(text) if !text.ends_with(b"\n") => Ok(format!("\n{secret}\n")),
        _ => Ok(format!("{secret}\n")),
    }
}
