//! The shared secret that takes the place of certificate files.

use alloc::string::{String, ToString};
use core::fmt;

use serde::{Deserialize, Serialize};

use super::{ClientConfig, Config};
use crate::types::ConfigError;

/// Where a node or client finds the secrets of its cluster: 64 hexadecimal digits on each line. The
/// first secret issues the certificate of the process, and all are trusted.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub enum Secret {
    /// The path of a file. Adapters read it again when it changes.
    File(String),
    /// The secrets themselves.
    Text(String),
}

impl fmt::Debug for Secret {
    /// Never shows a secret.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if matches!(self, Secret::File(_)) { "File(..)" } else { "Text(..)" })
    }
}

/// Refuses a secret beside certificates.
pub(super) fn check_alone(
    secret: Option<&Secret>,
    has_certificates: bool,
) -> Result<(), ConfigError> {
    if secret.is_some() && has_certificates {
        let why =
            "it takes the place of certificates: remove either the secret, or `tls` and `tlsFiles`";
        return Err(ConfigError::BadSecret { why: why.into() });
    }
    Ok(())
}

impl Config {
    /// Derives all certificates from the secret in this file, which `diskeyval secret` makes.
    #[must_use]
    pub fn secret_file(self, path: &str) -> Config {
        Config { secret: Some(Secret::File(path.to_string())), ..self }
    }

    /// Works like [`secret_file`](Config::secret_file), with the content of that file.
    #[must_use]
    pub fn secret(self, text: &str) -> Config {
        Config { secret: Some(Secret::Text(text.to_string())), ..self }
    }
}

impl ClientConfig {
    /// Derives the certificate of this client from the secret of the cluster in this file. Any
    /// holder of the secret can act as any client, and as a node.
    #[must_use]
    pub fn secret_file(self, path: &str) -> ClientConfig {
        ClientConfig { secret: Some(Secret::File(path.to_string())), ..self }
    }

    /// Works like [`secret_file`](ClientConfig::secret_file), with the content of that file.
    #[must_use]
    pub fn secret(self, text: &str) -> ClientConfig {
        ClientConfig { secret: Some(Secret::Text(text.to_string())), ..self }
    }
}
