//! The stored inputs of the targets.
//!
//! An input with a name is a file in `corpus/TARGET`. The inputs that the fuzzer generates for the
//! targets in [`PACKED`] are too many for that: they are in the archive `packed/TARGET.bin`, and
//! are unpacked beside the named ones. An archive is a sequence of inputs, each after its length as
//! a little-endian `u32`.

use std::collections::BTreeMap;
use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

/// The targets that have an archive. `.gitignore` lists them, too.
pub const PACKED: &[&str] = &["engine", "recovery", "simulator"];

/// Unpacks the archive of a target, if it has one, and returns the folder with all its inputs.
/// Other files in the folder stay. Several processes may do this at once.
///
/// # Panics
///
/// If the archive cannot be read or is truncated, or the folder cannot be written.
pub fn unpack(target: &str) -> PathBuf {
    let (archive, folder) = (archive_of(target), folder_of(target));
    if PACKED.contains(&target) {
        extract(&archive, &folder).unwrap_or_else(|why| {
            panic!("cannot unpack {} into {}: {why}", archive.display(), folder.display())
        });
    }
    folder
}

/// Replaces the archive of a target with the files in `from`, and returns how many it holds. Leaves
/// out the inputs that have a name in the target's folder, and removes the generated ones from
/// there.
pub fn pack(target: &str, from: &Path) -> io::Result<usize> {
    if !PACKED.contains(&target) {
        return Err(io::Error::other(format!(
            "only these targets have an archive: {}",
            PACKED.join(", ")
        )));
    }
    replace(&archive_of(target), &folder_of(target), from)
}

fn archive_of(target: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("packed").join(format!("{target}.bin"))
}

fn folder_of(target: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("corpus").join(target)
}

/// Returns the name that libFuzzer gives to an input, so that it is never stored twice.
fn generated_name(input: &[u8]) -> String {
    sha1_smol::Sha1::from(input).digest().to_string()
}

fn extract(archive: &Path, folder: &Path) -> io::Result<()> {
    let truncated = || io::Error::other("the archive is truncated; restore it with git");
    let bytes = fs::read(archive)?;
    let mut rest = &bytes[..];
    fs::create_dir_all(folder)?;
    while !rest.is_empty() {
        let (length, after) = rest.split_first_chunk().ok_or_else(truncated)?;
        let input;
        (input, rest) =
            after.split_at_checked(u32::from_le_bytes(*length) as usize).ok_or_else(truncated)?;
        let file = folder.join(generated_name(input));
        if !fs::metadata(&file).is_ok_and(|found| found.len() == input.len() as u64) {
            // Not truncated, since another process may have written the same bytes and be reading
            // them.
            OpenOptions::new()
                .write(true)
                .create(true)
                .truncate(false)
                .open(file)?
                .write_all(input)?;
        }
    }
    Ok(())
}

fn replace(archive: &Path, folder: &Path, from: &Path) -> io::Result<usize> {
    // Sorted, so that the same inputs make the same archive.
    let mut inputs = BTreeMap::new();
    for entry in fs::read_dir(from)? {
        let input = fs::read(entry?.path())?;
        inputs.insert(generated_name(&input), input);
    }
    let mut unpacked = Vec::new();
    for entry in fs::read_dir(folder)? {
        let file = entry?.path();
        let name = generated_name(&fs::read(&file)?);
        if file.ends_with(&name) {
            unpacked.push(file);
        } else {
            inputs.remove(&name);
        }
    }
    if inputs.is_empty() {
        return Err(io::Error::other("there are no generated inputs; the archive is unchanged"));
    }
    let mut bytes = Vec::new();
    for input in inputs.values() {
        bytes.extend(u32::try_from(input.len()).map_err(io::Error::other)?.to_le_bytes());
        bytes.extend(input);
    }
    fs::write(archive, bytes)?;
    unpacked.into_iter().try_for_each(fs::remove_file)?;
    Ok(inputs.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn contents(folder: &Path) -> io::Result<Vec<Vec<u8>>> {
        let mut all = fs::read_dir(folder)?
            .map(|entry| fs::read(entry?.path()))
            .collect::<io::Result<Vec<_>>>()?;
        all.sort();
        Ok(all)
    }

    #[test]
    fn packing_replaces_generated_inputs_and_keeps_named_ones() -> io::Result<()> {
        let (folder, from, packed) =
            (tempfile::tempdir()?, tempfile::tempdir()?, tempfile::tempdir()?);
        let (folder, from, archive) = (folder.path(), from.path(), packed.path().join("archive"));
        fs::write(folder.join("found-a-bug"), b"named")?;
        fs::write(folder.join(generated_name(b"old")), b"old")?;
        assert!(
            replace(&archive, folder, from).is_err(),
            "an empty folder must not empty the archive"
        );

        for input in [&b""[..], b"named", b"new"] {
            fs::write(from.join(generated_name(input)), input)?;
        }
        assert_eq!(replace(&archive, folder, from)?, 2);
        assert_eq!(contents(folder)?, [b"named"]);

        // An earlier process was killed while it wrote this file.
        fs::write(folder.join(generated_name(b"new")), b"n")?;
        extract(&archive, folder)?;
        assert_eq!(contents(folder)?, [&b""[..], b"named", b"new"]);

        let whole = fs::read(&archive)?;
        fs::write(&archive, &whole[..whole.len() - 1])?;
        assert!(extract(&archive, folder).is_err());
        Ok(())
    }
}
