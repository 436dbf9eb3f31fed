//! The permissions of files and directories with keys and values: only their owner can read them.
//! Also the error for a file that belongs to another user.

use std::fs::{DirBuilder, File, OpenOptions};
use std::io::{self, ErrorKind};
use std::path::Path;

use crate::error::StartError;

/// Returns the options to create a file that only its owner can use, for reading and writing.
pub(crate) fn file() -> OpenOptions {
    let mut options = File::options();
    options.read(true).write(true);
    // Set at the creation: if it was set later, others could read the file for a moment.
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options
}

/// Creates a directory that only its owner can use.
pub(crate) fn create_dir(path: &Path) -> io::Result<()> {
    #[cfg_attr(not(unix), expect(unused_mut, reason = "other systems have no modes"))]
    let mut builder = DirBuilder::new();
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
    builder.create(path)
}

/// Removes the permissions of other users, which earlier versions granted.
#[cfg(unix)]
pub(crate) fn restrict_to_owner(file: &File) -> io::Result<()> {
    use std::os::unix::fs::PermissionsExt;
    if file.metadata()?.permissions().mode() & 0o077 != 0 {
        // Some file systems have no modes, and only the owner can change them.
        let _ = file.set_permissions(PermissionsExt::from_mode(0o600));
    }
    Ok(())
}

#[cfg(not(unix))]
pub(crate) fn restrict_to_owner(_: &File) -> io::Result<()> {
    Ok(())
}

/// Explains why a directory, or a file in it, cannot be used.
pub(crate) fn cannot_use(dir: &Path, file: Option<&Path>, source: io::Error) -> StartError {
    let is_denied = source.kind() == ErrorKind::PermissionDenied;
    let foreign_owner = is_denied.then(|| foreign_owner(dir, file)).flatten();
    foreign_owner.unwrap_or_else(|| StartError::Directory { path: dir.into(), source })
}

/// Returns the error for a file or directory that belongs to another user than that of this
/// process.
#[cfg(unix)]
fn foreign_owner(dir: &Path, file: Option<&Path>) -> Option<StartError> {
    owner_other_than(rustix::process::geteuid().as_raw(), dir, file)
}

#[cfg(not(unix))]
fn foreign_owner(_: &Path, _: Option<&Path>) -> Option<StartError> {
    None
}

#[cfg(unix)]
fn owner_other_than(user: u32, dir: &Path, file: Option<&Path>) -> Option<StartError> {
    use std::os::unix::fs::MetadataExt;
    // A process that may not enter the directory does not see the owners of its files.
    file.into_iter().chain([dir]).find_map(|path| {
        let owner = std::fs::metadata(path).ok()?.uid();
        (owner != user).then(|| StartError::OtherOwner {
            path: path.into(),
            owner,
            user,
            dir: dir.into(),
        })
    })
}

#[cfg(all(test, unix))]
mod tests {
    use std::os::unix::fs::MetadataExt;

    use super::*;

    #[test]
    fn a_file_of_another_user_is_named_with_its_owner_and_the_remedy() {
        let dir = std::env::temp_dir();
        let file = std::env::current_exe().expect("it runs");
        let owner = file.metadata().expect("a file").uid();
        let error = owner_other_than(owner + 1, &dir, Some(&file))
            .expect("it is of another user")
            .to_string();
        let remedy = format!("chown -R {} {}", owner + 1, dir.display());
        assert!(error.contains(&*file.to_string_lossy()) && error.contains(&remedy), "{error}");
        assert!(owner_other_than(owner, &file, Some(&file)).is_none());
    }
}
