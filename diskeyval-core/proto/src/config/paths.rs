//! Options that are given as paths. The configuration keeps them as text.

// Only for the type `Path`: the engine opens no file.
extern crate std;

use std::path::Path;

use super::{ClientConfig, Config};
use crate::types::ConfigError;

fn text(path: &impl AsRef<Path>) -> Result<&str, ConfigError> {
    let path = path.as_ref();
    path.to_str().ok_or_else(|| ConfigError::BadPath { given: path.to_string_lossy().into_owned() })
}

/// Each of these fails with [`ConfigError::BadPath`] if a path is not UTF-8.
impl Config {
    /// As [`persist`](Config::persist), with a path.
    ///
    /// ```
    /// # use diskeyval_proto as diskeyval_core;
    /// let dir = std::path::Path::new("data").join("node-1");
    /// let config = diskeyval_core::Config::new("node-1")?.persist_at(dir)?;
    /// assert!(config.persistence.is_some());
    /// # Ok::<(), diskeyval_core::ConfigError>(())
    /// ```
    pub fn persist_at(self, dir: impl AsRef<Path>) -> Result<Config, ConfigError> {
        Ok(self.persist(text(&dir)?))
    }

    /// As [`secret_file`](Config::secret_file), with a path.
    pub fn secret_file_at(self, path: impl AsRef<Path>) -> Result<Config, ConfigError> {
        Ok(self.secret_file(text(&path)?))
    }

    /// As [`control`](Config::control()), with a path.
    pub fn control_at(self, path: impl AsRef<Path>) -> Result<Config, ConfigError> {
        Ok(self.control(text(&path)?))
    }

    /// As [`record`](Config::record()), with a path.
    pub fn record_at(self, dir: impl AsRef<Path>) -> Result<Config, ConfigError> {
        Ok(self.record(text(&dir)?))
    }

    /// As [`tls_files`](Config::tls_files()), with paths.
    pub fn tls_files_at(
        self,
        cert: impl AsRef<Path>,
        key: impl AsRef<Path>,
        ca: impl AsRef<Path>,
    ) -> Result<Config, ConfigError> {
        Ok(self.tls_files(text(&cert)?, text(&key)?, text(&ca)?))
    }
}

impl ClientConfig {
    /// As [`tls_files`](ClientConfig::tls_files()), with paths.
    ///
    /// # Errors
    /// [`ConfigError::BadPath`] if a path is not UTF-8.
    pub fn tls_files_at(
        self,
        cert: impl AsRef<Path>,
        key: impl AsRef<Path>,
        ca: impl AsRef<Path>,
    ) -> Result<ClientConfig, ConfigError> {
        Ok(self.tls_files(text(&cert)?, text(&key)?, text(&ca)?))
    }
}
