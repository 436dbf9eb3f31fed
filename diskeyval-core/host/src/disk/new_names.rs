//! Refuses to create a data directory whose name a shell should have processed.

use std::io::ErrorKind;
use std::path::Path;

use diskeyval_proto::ConfigError;

/// What the name of a new directory may have, besides letters and digits. Any other character is a
/// sign of text that a shell would have processed: a variable, a quotation, a comment or `~`.
const PLAIN_SIGNS: &str = " ._-+@:,=";

/// Checks that the parts of a path that would be created have plain names.
pub(crate) fn check_new_names(dir: &str) -> Result<(), ConfigError> {
    let missing = Path::new(dir).ancestors().take_while(|part| is_missing(part));
    let mut chars = missing.filter_map(|part| part.file_name()?.to_str()).flat_map(str::chars);
    let Some(odd) = chars.find(|char| !char.is_alphanumeric() && !PLAIN_SIGNS.contains(*char))
    else {
        return Ok(());
    };
    let why = format!(
        "the directory {dir:?} (--data, DISKEYVAL_DATA, `persistence.dir`) does not exist, and is \
         not created, since its name has {odd:?}: write the plain, full path, without variables, \
         quotation marks or comments. If this name is meant, create the directory first"
    );
    Err(ConfigError::BadDirectory { why })
}

/// Returns `false` after any other error, too. Opening the directory then reports that one.
pub(crate) fn is_missing(path: &Path) -> bool {
    path.symlink_metadata().is_err_and(|error| error.kind() == ErrorKind::NotFound)
}
