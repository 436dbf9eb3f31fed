//! `wal`: describes the files in the directory of a node, and changes nothing.

mod describe;
mod folder;

use std::io::{self, Write};

use crate::args::{WalArgs, WalCommand};
use crate::exit::Failure;
use describe::Description;
use diskeyval_mio::FileName;
use folder::Folder;

/// Takes the place of a fault that a second reading has not confirmed.
const KEEPS_CHANGING: &str = "a running node keeps changing these files, so there is no verdict: try again while it writes less, or stop it";

pub(crate) fn run(command: &WalCommand) -> Result<(), Failure> {
    let (WalCommand::Dump(WalArgs { dir }) | WalCommand::Verify(WalArgs { dir })) = command;
    let read = || {
        let folder = Folder::read(dir)?;
        let description = describe::describe(&folder.files);
        Ok((folder, description))
    };
    let (folder, description) = read_until_certain(read).map_err(Failure::input)?;
    let in_full = matches!(command, WalCommand::Dump(_));
    match print(&folder, &description, in_full, &mut io::stdout().lock()) {
        // Stdout was closed on purpose.
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => {}
        told => {
            told.map_err(|error| Failure::failed(format!("cannot write the report to stdout: {error}")))?
        }
    }
    match description.fault {
        None => Ok(()),
        Some(fault) => Err(Failure::failed(fault)),
    }
}

/// Reads a directory. Beside a running node, files of different moments can look corrupted. So a fault counts only if a second reading
/// finds it too, while the superblock stays the same.
fn read_until_certain(
    mut read: impl FnMut() -> Result<(Folder, Description), String>,
) -> Result<(Folder, Description), String> {
    let (folder, first) = read()?;
    if !folder.is_held || first.fault.is_none() {
        return Ok((folder, first));
    }
    // The files can be large.
    drop(folder);
    let (folder, mut second) = read()?;
    if second.fault.is_some() && (second.fault != first.fault || folder.has_changed) {
        second.fault = Some(KEEPS_CHANGING.into());
    }
    Ok((folder, second))
}

fn print(folder: &Folder, description: &Description, in_full: bool, out: &mut impl Write) -> io::Result<()> {
    if folder.is_held {
        writeln!(out, "a node is at work in this directory: what follows may be a moment old")?;
    }
    for (file, bytes) in &folder.files {
        writeln!(out, "{file}: {} bytes", bytes.len())?;
        // The superblock names the node and the files that count.
        let in_full = in_full || *file == FileName::Superblock;
        let lines = description.lines.iter().filter(|(of, _)| in_full && of == file);
        for (_, line) in lines {
            writeln!(out, "  {line}")?;
        }
    }
    if folder.aside > 0 {
        writeln!(out, "{} quarantined files (`aside-…`): not read", folder.aside)?;
    }
    match &description.fault {
        None => writeln!(out, "sound: a node goes on from this")?,
        Some(fault) => writeln!(out, "{fault}")?,
    }
    out.flush()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the verdict on these readings: the fault of each, and whether the superblock has changed meanwhile.
    fn verdict(is_held: bool, readings: &[(Option<&str>, bool)]) -> Option<String> {
        let mut readings = readings.iter();
        let read = || {
            let (fault, has_changed) = *readings.next().ok_or("one reading too many")?;
            let folder = Folder { files: Vec::new(), aside: 0, is_held, has_changed };
            Ok((folder, Description { lines: Vec::new(), fault: fault.map(String::from) }))
        };
        read_until_certain(read).expect("enough readings").1.fault
    }

    #[test]
    fn beside_a_running_node_only_a_fault_that_stays_is_reported() {
        let (sound, fault, other) = ((None, true), (Some("a"), false), (Some("b"), false));
        assert_eq!(verdict(true, &[sound]), None);
        assert_eq!(verdict(true, &[fault, sound]), None);
        assert_eq!(verdict(true, &[fault, other]).as_deref(), Some(KEEPS_CHANGING));
        assert_eq!(verdict(true, &[fault, (Some("a"), true)]).as_deref(), Some(KEEPS_CHANGING));
        assert_eq!(verdict(true, &[fault, fault]).as_deref(), Some("a"));
        assert_eq!(verdict(false, &[fault]).as_deref(), Some("a"));
    }
}
