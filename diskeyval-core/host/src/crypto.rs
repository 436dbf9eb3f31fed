//! What needs the cryptography provider that this program was built with: random numbers, and TLS
//! settings.

use std::io;
use std::sync::Arc;

use diskeyval_proto::identity::Identity;
use diskeyval_proto::tls::Policy;
use diskeyval_proto::{ConfigError, Seed, Tls};
use rustls::crypto::CryptoProvider;

use crate::error::StartError;

/// Returns random bytes from the cryptography provider.
pub(crate) fn seed() -> Result<Seed, StartError> {
    let mut seed = [0; 32];
    match provider() {
        Some(provider) if provider.secure_random.fill(&mut seed).is_ok() => Ok(Seed(seed)),
        _ => {
            let source = io::Error::other("the generator failed, or none was built in");
            Err(StartError::io("draw random numbers", source))
        }
    }
}

pub(crate) fn policy(pem: &Tls, own: &Identity) -> Result<Policy, ConfigError> {
    match provider() {
        Some(provider) => Policy::of(pem, own, Arc::new(provider)),
        None => {
            let why = "this program was built without cryptography: enable the feature `ring` or \
                       `aws-lc-rs`"
                .into();
            Err(ConfigError::BadTls { part: "cert", why })
        }
    }
}

fn provider() -> Option<CryptoProvider> {
    cfg_select! {
        any(feature = "ring", feature = "aws-lc-rs") => Some(diskeyval_proto::internal::provider()),
        _ => None,
    }
}

pub(crate) fn no_tls() -> ConfigError {
    ConfigError::BadTls {
        part: "cert",
        why: "there is none, and nodes speak only mutual TLS: give a secret with \
              `Config::secret_file` (`from_env` reads DISKEYVAL_SECRET_FILE), or set certificate, \
              key and CA with `Config::tls`, or their files with `Config::tls_files` (for a \
              client, `ClientConfig` has the same methods)"
            .into(),
    }
}
