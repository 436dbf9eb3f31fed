//! `wal`: describes the files in the directory of a node, and changes nothing.

mod folder;

use std::io::{self, BufWriter, Write};
use std::path::Path;

use diskeyval_mio::{FileName, StorageFault};
use diskeyval_proto::internal::{Examination, ReadFiles, Remark, examine};

use crate::args::{WalArgs, WalCommand};
use crate::exit::Failure;
use crate::redirect;
use folder::Folder;

/// Takes the place of a fault that a second reading has not confirmed.
const KEEPS_CHANGING: &str = "a running node keeps changing these files, so there is no verdict: \
                              try again while it writes less, or stop it";

/// What one reading of a directory has found.
struct Reading {
    folder: Folder,
    remarks: Vec<(FileName, Remark)>,
    /// The reason why a node could not start from these files.
    fault: Option<String>,
    /// The superblock has changed during the reading.
    has_changed: bool,
}

/// Why a report is incomplete.
enum Unfinished {
    Read(StorageFault),
    Write(io::Error),
}

impl From<io::Error> for Unfinished {
    fn from(error: io::Error) -> Unfinished {
        Unfinished::Write(error)
    }
}

pub(crate) fn run(command: &WalCommand) -> Result<(), Failure> {
    let (WalCommand::Dump(WalArgs { dir }) | WalCommand::Verify(WalArgs { dir })) = command;
    let reading = read_until_certain(|| read(dir)).map_err(Failure::input)?;
    let in_full = matches!(command, WalCommand::Dump(_));
    if in_full {
        redirect::before_data();
    }
    match print(&reading, in_full, &mut BufWriter::new(io::stdout().lock())) {
        Err(Unfinished::Read(fault)) => return Err(Failure::input(unreadable(dir, &fault))),
        Err(Unfinished::Write(error)) if error.kind() != io::ErrorKind::BrokenPipe => {
            return Err(Failure::failed(format!("cannot write the report to stdout: {error}")));
        }
        // Stdout may be closed on purpose.
        Ok(()) | Err(Unfinished::Write(_)) => {}
    }
    match reading.fault {
        None => Ok(()),
        Some(fault) => Err(Failure::failed(fault)),
    }
}

fn read(dir: &Path) -> Result<Reading, String> {
    let folder = Folder::open(dir)?;
    let Examination { remarks, fault } = examine(&folder);
    if let Some(fault @ StorageFault::Failed { .. }) = &fault {
        return Err(unreadable(dir, fault));
    }
    let has_changed = folder.has_changed();
    Ok(Reading { folder, remarks, fault: fault.map(|fault| fault.to_string()), has_changed })
}

fn unreadable(dir: &Path, fault: &StorageFault) -> String {
    match fault {
        StorageFault::Failed { what, why } => {
            format!("cannot read {}: {what} has failed: {why}", dir.display())
        }
        fault => {
            format!("{} has changed while it was printed, so try again: {fault}", dir.display())
        }
    }
}

/// Reads a directory. Beside a running node, files of different moments can look corrupted. So a
/// fault counts only if a second reading finds it too, while the superblock stays the same.
fn read_until_certain(
    mut read: impl FnMut() -> Result<Reading, String>,
) -> Result<Reading, String> {
    let first = read()?;
    if !first.folder.is_held || first.fault.is_none() {
        return Ok(first);
    }
    // Deleted files keep their room on the disk while they are open.
    drop(first.folder);
    let mut second = read()?;
    if second.fault.is_some() && (second.fault != first.fault || second.has_changed) {
        second.fault = Some(KEEPS_CHANGING.into());
    }
    Ok(second)
}

fn print(reading: &Reading, in_full: bool, out: &mut impl Write) -> Result<(), Unfinished> {
    let Reading { folder, remarks, fault, .. } = reading;
    if folder.is_held {
        writeln!(out, "a node is at work in this directory: what follows may be a moment old")?;
    }
    for (file, size) in folder.list() {
        writeln!(out, "{file}: {size} bytes")?;
        // The superblock names the node and the files that count.
        let in_full = in_full || file == FileName::Superblock;
        let remarks = remarks.iter().filter(|(of, _)| in_full && *of == file);
        for line in remarks.flat_map(|(_, remark)| remark.lines(folder)) {
            writeln!(out, "  {}", line.map_err(Unfinished::Read)?)?;
        }
    }
    if folder.aside > 0 {
        writeln!(out, "{} quarantined files (`aside-…`): not read", folder.aside)?;
    }
    writeln!(out, "{}", fault.as_deref().unwrap_or("sound: a node goes on from this"))?;
    Ok(out.flush()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the verdict on these readings: the fault of each, and whether the superblock has
    /// changed meanwhile.
    fn verdict(is_held: bool, readings: &[(Option<&str>, bool)]) -> Option<String> {
        let mut readings = readings.iter();
        let read = || {
            let (fault, has_changed) = *readings.next().ok_or("one reading too many")?;
            let mut folder = Folder::default();
            folder.is_held = is_held;
            Ok(Reading { folder, remarks: Vec::new(), fault: fault.map(String::from), has_changed })
        };
        read_until_certain(read).expect("enough readings").fault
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
