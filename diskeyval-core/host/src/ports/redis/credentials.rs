//! Reads the passwords and certificates of the port from their files.

use std::path::Path;
use std::sync::Arc;

use diskeyval_proto::internal::pem;
use diskeyval_proto::tls::Policy;
use diskeyval_proto::{ConfigError, Redis, RedisTls};
use diskeyval_redis::Users;
use rustls::server::{ResolvesServerCert, WebPkiClientVerifier};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::version::TLS13;
use rustls::{RootCertStore, ServerConfig};

use crate::disk::text_files::shown;
use crate::{log, read_pem, read_text};

pub(super) struct Credentials {
    pub(super) users: Users,
    pub(super) tls: Option<Arc<ServerConfig>>,
}

/// Reads a file, and names it in an error.
fn from_file<T>(
    path: &str,
    read: fn(&Path) -> std::io::Result<String>,
    parse: impl FnOnce(&str) -> Result<T, String>,
) -> Result<T, ConfigError> {
    let parsed = read(Path::new(path)).map_err(|error| error.to_string()).and_then(|text| parse(&text));
    parsed.map_err(|why| bad(path, why))
}

fn bad(path: &str, why: String) -> ConfigError {
    ConfigError::BadRedisFile { path: shown(Path::new(path)), why }
}

impl Credentials {
    /// May block. A port with TLS needs the certificates of the `node`.
    pub(super) fn read(redis: &Redis, node: Option<&Policy>) -> Result<Credentials, ConfigError> {
        let file = redis.users_file.as_deref();
        let mut users = file.map_or(Ok(Users::default()), |path| from_file(path, read_text, Users::parse))?;
        let password =
            redis.password_file.as_deref().map(|path| from_file(path, read_text, password)).transpose()?;
        if let Some(password) = password.or_else(|| redis.password.clone()) {
            users.add_default(password).map_err(|why| bad(file.unwrap_or_default(), why))?;
        }
        let tls = redis
            .tls
            .as_ref()
            .map(|tls| server(tls, &node.expect("the caller has read them").server_config()));
        Ok(Credentials { users, tls: tls.transpose()? })
    }
}

/// Returns the only line of a file.
fn password(text: &str) -> Result<String, String> {
    let (password, rest) = text.split_once(['\r', '\n']).unwrap_or((text, ""));
    if password.is_empty() {
        return Err("the first line is empty: write the password into it".into());
    }
    if !rest.trim().is_empty() {
        return Err("the file has several lines: the password is one".into());
    }
    if password.ends_with(char::is_whitespace) {
        tracing::warn!(target: log::REDIS, "the password for Redis clients ends with a space, which clients must send");
    }
    Ok(password.into())
}

fn server(tls: &RedisTls, node: &ServerConfig) -> Result<Arc<ServerConfig>, ConfigError> {
    let provider = node.crypto_provider();
    let certificate: Arc<dyn ResolvesServerCert> = match (&tls.cert, &tls.key) {
        (None, None) => node.cert_resolver.clone(),
        (Some(cert), Some(key)) => {
            let chain =
                from_file(cert, read_pem, pem::certificates)?.into_iter().map(|(_, one)| one).collect();
            let pair = CertifiedKey::from_der(chain, from_file(key, read_pem, pem::private_key)?, provider);
            Arc::new(SingleCertAndKey::from(
                pair.map_err(|error| bad(key, format!("it is no usable key of {cert}: {error}")))?,
            ))
        }
        (Some(one), None) | (None, Some(one)) => {
            return Err(bad(one, "give both a certificate and its key".into()));
        }
    };
    let verifier = |text: &str| {
        let mut roots = RootCertStore::empty();
        for (line, ca) in pem::certificates(text)? {
            roots.add(ca).map_err(|error| format!("line {line}: {error}"))?;
        }
        WebPkiClientVerifier::builder_with_provider(roots.into(), provider.clone())
            .build()
            .map_err(|error| error.to_string())
    };
    let verifier = tls.client_ca.as_deref().map(|path| from_file(path, read_pem, verifier)).transpose()?;
    let builder = ServerConfig::builder_with_provider(provider.clone()).with_protocol_versions(&[&TLS13]);
    let mut server = builder
        .expect("the node speaks this version")
        .with_client_cert_verifier(verifier.unwrap_or_else(WebPkiClientVerifier::no_client_auth))
        .with_cert_resolver(certificate);
    // Each connection is checked against the present certificates.
    server.send_tls13_tickets = 0;
    Ok(Arc::new(server))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_password_is_the_first_line_and_the_only_one() {
        for text in ["secret", "secret\n", "secret\r\n", "secret\r", "secret\n  \n\n"] {
            assert_eq!(password(text).as_deref(), Ok("secret"), "{text:?}");
        }
        assert_eq!(password("two words ").as_deref(), Ok("two words "));
        assert!(password("").is_err_and(|why| why.contains("is empty")));
        assert!(
            password("secret\nother")
                .is_err_and(|why| why.contains("several lines") && !why.contains("secret"))
        );
    }
}
