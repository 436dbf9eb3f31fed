//! The directories of the nodes in a run.

use std::fs;
use std::path::{Path, PathBuf};

use tempfile::TempDir;

use super::cluster::name;

/// A directory with one subdirectory for each node.
pub struct Keep {
    root: PathBuf,
    /// Deletes it at the end.
    _temporary: Option<TempDir>,
}

impl Keep {
    /// Creates the directory for the options; `None` for memory-only nodes.
    pub fn chosen(memory: bool, dir: Option<&Path>) -> Result<Option<Keep>, String> {
        match dir {
            Some(dir) => Keep::at(dir).map(Some),
            None if memory => Ok(None),
            None => Keep::temporary().map(Some),
        }
    }

    /// Uses a directory that is missing or empty.
    pub fn at(dir: &Path) -> Result<Keep, String> {
        let cannot = |error| format!("cannot use the directory {}: {error}", dir.display());
        fs::create_dir_all(dir).map_err(cannot)?;
        // The nodes would find existing data, for which there is no history.
        if fs::read_dir(dir).map_err(cannot)?.next().is_some() {
            return Err(format!(
                "the directory {} is not empty: choose an empty or missing one",
                dir.display()
            ));
        }
        Ok(Keep { root: dir.to_owned(), _temporary: None })
    }

    /// Returns its path.
    pub(super) fn root(&self) -> Result<&str, String> {
        self.root.to_str().ok_or_else(|| {
            format!("the name of the directory {} has to be UTF-8", self.root.display())
        })
    }

    fn temporary() -> Result<Keep, String> {
        let dir = TempDir::with_prefix("diskeyval-demo-")
            .map_err(|error| format!("cannot create a temporary directory: {error}"))?;
        Ok(Keep { root: dir.path().to_owned(), _temporary: Some(dir) })
    }

    /// Returns the directory of a node.
    pub fn of(&self, number: usize) -> Result<String, String> {
        let path = self.root.join(name(number));
        path.to_str().map(str::to_owned).ok_or_else(|| {
            format!("the path {} is not valid UTF-8: choose another directory", path.display())
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_temporary_is_gone_at_the_end_and_what_was_given_stays() {
        let keep = Keep::temporary().expect("a directory");
        let root = keep.root.clone();
        fs::create_dir(keep.of(0).expect("text")).expect("a directory");
        let given = root.join("given");
        let kept = Keep::chosen(false, Some(&given)).expect("made").expect("kept");
        fs::create_dir(kept.of(0).expect("text")).expect("a directory");
        drop(kept);
        assert!(given.join("node-1").is_dir());
        assert!(Keep::chosen(false, Some(&given)).is_err_and(|why| why.contains("not empty")));
        assert!(Keep::chosen(true, None).expect("nothing to be made").is_none());
        drop(keep);
        assert!(!root.exists());
    }
}
