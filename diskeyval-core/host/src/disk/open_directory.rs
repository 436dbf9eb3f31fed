//! A directory that was opened once. On Unix its files are reached through that descriptor, so a
//! later mount or rename at its path cannot redirect an operation. Other systems use paths, and do
//! not let a directory with open files be renamed.

#[cfg(unix)]
mod by_descriptor;
#[cfg(any(test, not(unix)))]
mod by_path;

use std::time::Duration;

#[cfg(unix)]
pub(crate) use by_descriptor::OpenDirectory;
#[cfg(not(unix))]
pub(crate) use by_path::OpenDirectory;

/// How to open a file. Only its owner can use a new file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Access {
    Read,
    /// For reading and writing. The file must exist.
    Write,
    /// For writing at its end. The file must exist.
    Append,
    /// For reading and writing. A missing file is created.
    WriteOrCreate,
    /// The same, and a file that exists is emptied.
    Replace,
    /// For reading and writing. The file must not exist.
    CreateNew,
}

/// What a directory knows of one of its entries.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Entry {
    pub(crate) is_file: bool,
    pub(crate) size: u64,
    /// The time of the last write, since 1970.
    pub(crate) written_at: Option<Duration>,
}

#[cfg(test)]
mod tests {
    use std::io::{self, ErrorKind, Write};

    use super::*;
    use crate::clock::since_1970;

    macro_rules! test_of {
        ($name:ident, $kind:ty) => {
            #[test]
            fn $name() -> io::Result<()> {
                let scratch = tempfile::tempdir()?;
                let directory = <$kind>::open(scratch.path())?;
                let error = |name, access| {
                    directory.file(name, access).map(drop).map_err(|error| error.kind())
                };
                for access in [Access::Read, Access::Write, Access::Append] {
                    assert_eq!(error("a", access), Err(ErrorKind::NotFound));
                }
                directory.file("a", Access::CreateNew)?.write_all(b"12")?;
                assert_eq!(error("a", Access::CreateNew), Err(ErrorKind::AlreadyExists));
                directory.file("a", Access::Append)?.write_all(b"3")?;
                assert_eq!(io::read_to_string(directory.file("a", Access::WriteOrCreate)?)?, "123");

                (0..2).try_for_each(|_| directory.create_subdirectory("below"))?;
                directory.rename("a", "below/b")?;
                assert_eq!(directory.names()?, ["below"]);
                assert_eq!(directory.subdirectory("below")?.names()?, ["b"]);
                let Entry { is_file, size, written_at } =
                    directory.entry("below/b")?.expect("it is there");
                assert!(
                    is_file
                        && size == 3
                        && written_at.is_some_and(|at| at.abs_diff(since_1970()).as_secs() < 3600)
                );
                assert!(directory.entry("below")?.is_some_and(|entry| !entry.is_file));
                assert_eq!(directory.file("below/b", Access::Replace)?.metadata()?.len(), 0);

                directory.remove("below/b")?;
                directory.sync()?;
                directory.check_writable()?;
                assert!(directory.entry("below/b")?.is_none() && directory.free_bytes() != Some(0));
                assert!(directory.is_at_its_path() && directory.path() == scratch.path());
                directory.replace_by(<$kind>::open(scratch.path())?);
                assert_eq!(directory.names()?, ["below"]);
                directory.try_lock().map(drop)
            }
        };
    }

    #[cfg(unix)]
    test_of!(files_are_reached_by_a_descriptor, by_descriptor::OpenDirectory);
    test_of!(files_are_reached_by_paths, by_path::OpenDirectory);
}
