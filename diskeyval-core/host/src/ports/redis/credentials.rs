//! The passwords and certificates of the port. Each file is watched, and one that cannot be used
//! does not hold back the others.

use std::io;
use std::path::Path;
use std::sync::Arc;

use diskeyval_proto::internal::{CaDates, PortDates, check_client_cas, check_port, pem};
use diskeyval_proto::tls::Policy;
use diskeyval_proto::{CertificateStatus, ConfigError, Redis, RedisTls};
use diskeyval_redis::Users;
use rustls::crypto::CryptoProvider;
use rustls::server::danger::ClientCertVerifier;
use rustls::server::{NoServerSessionStorage, ResolvesServerCert, WebPkiClientVerifier};
use rustls::sign::SingleCertAndKey;
use rustls::version::TLS13;
use rustls::{RootCertStore, ServerConfig, SupportedProtocolVersion};

use crate::clock::since_1970;
use crate::disk::text_files::{read_pem, read_text, shown};
use crate::log;

/// What the port uses for its clients.
pub(super) struct Credentials {
    pub(super) users: Users,
    pub(super) tls: Option<Arc<ServerConfig>>,
    /// Verifies the certificates of clients. It is the same allocation for as long as the file of
    /// their CA has the same content.
    pub(super) client_ca: Option<Arc<dyn ClientCertVerifier>>,
}

/// The content of the files of a port, or why they cannot be read. `None`: there is no such option.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Texts {
    users: Option<Text>,
    password: Option<Text>,
    cert: Option<Text>,
    key: Option<Text>,
    client_ca: Option<Text>,
}

#[derive(Clone, PartialEq, Eq)]
struct Text {
    path: String,
    content: Result<String, String>,
}

impl Text {
    /// Parses the content. An error names the file.
    fn parse<T>(&self, parse: impl FnOnce(&str) -> Result<T, String>) -> Result<T, ConfigError> {
        self.content.as_deref().map_err(String::clone).and_then(parse).map_err(|why| self.bad(why))
    }

    fn bad(&self, why: String) -> ConfigError {
        ConfigError::BadRedisFile { path: shown(Path::new(&self.path)), why }
    }
}

impl Texts {
    /// Reads the files. May block.
    pub(super) fn read(redis: &Redis) -> Texts {
        let read = |path: &Option<String>, read: fn(&Path) -> io::Result<String>| {
            path.clone().map(|path| Text {
                content: read(Path::new(&path)).map_err(|error| error.to_string()),
                path,
            })
        };
        let tls = redis.tls.clone().unwrap_or_default();
        Texts {
            users: read(&redis.users_file, read_text),
            password: read(&redis.password_file, read_text),
            cert: read(&tls.cert, read_pem),
            key: read(&tls.key, read_pem),
            client_ca: read(&tls.client_ca, read_pem),
        }
    }

    pub(super) fn has_files(&self) -> bool {
        [&self.users, &self.password, &self.cert, &self.key, &self.client_ca]
            .iter()
            .any(|text| text.is_some())
    }
}

/// The last usable content of each file.
pub(super) struct Loaded {
    users: Users,
    password: Option<String>,
    tls: Option<Tls>,
}

struct Tls {
    /// That of the node.
    node: Policy,
    versions: Vec<&'static SupportedProtocolVersion>,
    certificate: Option<OwnCertificate>,
    client_ca: Option<ClientCa>,
}

/// The CA certificates for clients.
struct ClientCa {
    pem: String,
    verifier: Arc<dyn ClientCertVerifier>,
    dates: CaDates,
}

impl Loaded {
    /// Begins without the content of any file. A port with TLS needs the certificates of the
    /// `node`.
    pub(super) fn new(redis: &Redis, node: Option<&Policy>) -> Result<Loaded, ConfigError> {
        let tls = redis.tls.as_ref().zip(node).map(|(tls, node)| {
            Ok(Tls {
                node: node.clone(),
                versions: versions(tls)?,
                certificate: None,
                client_ca: None,
            })
        });
        Ok(Loaded {
            users: Users::default(),
            password: redis.password.clone(),
            tls: tls.transpose()?,
        })
    }

    /// Takes the content of each file that can be used. Returns the errors of the others.
    pub(super) fn update(&mut self, texts: &Texts) -> Vec<ConfigError> {
        let mut results = Vec::new();
        if let Some(text) = &texts.password {
            results.push(text.parse(password).map(|password| self.password = Some(password)));
        }
        if let Some(text) = &texts.users {
            let users = text.parse(|text| {
                Users::parse(text).and_then(|users| self.with_password(&users).map(|_| users))
            });
            results.push(users.map(|users| self.users = users));
        }
        if let Some(tls) = &mut self.tls {
            let provider = &tls.node.server_config().crypto_provider().clone();
            results.push(
                certificate(texts, &tls.node).map(|certificate| tls.certificate = certificate),
            );
            if let Some(text) = &texts.client_ca {
                let parsed = text.parse(|text| client_ca(text, provider));
                results.push(parsed.map(|ca| tls.set_client_ca(ca)));
            }
        }
        results.into_iter().filter_map(Result::err).collect()
    }

    fn with_password(&self, users: &Users) -> Result<Users, String> {
        let mut users = users.clone();
        self.password.clone().map_or(Ok(()), |password| users.add_default(password)).map(|()| users)
    }

    /// Switches to the new certificates of the node.
    pub(super) fn renew(&mut self, node: &Policy) {
        self.tls.iter_mut().for_each(|tls| tls.node = node.clone());
    }

    pub(super) fn credentials(&self) -> Credentials {
        let users = self
            .with_password(&self.users)
            .expect("only users without `default` are taken beside a password");
        let client_ca =
            self.tls.as_ref().and_then(|tls| tls.client_ca.as_ref()).map(|ca| ca.verifier.clone());
        Credentials { users, tls: self.tls.as_ref().map(Tls::server), client_ca }
    }

    /// Returns the expiry dates of the certificates that are not those of the node.
    pub(super) fn certificates(&self) -> Vec<CertificateStatus> {
        let Some(tls) = &self.tls else { return Vec::new() };
        let now = since_1970().as_secs();
        let own = tls.certificate.iter().flat_map(|(_, dates)| dates.status(now));
        own.chain(tls.client_ca.iter().flat_map(|ca| ca.dates.status(now))).collect()
    }
}

/// Returns the only line of a file.
fn password(text: &str) -> Result<String, String> {
    let (password, rest) = text.split_once(['\r', '\n']).unwrap_or((text, ""));
    if password.trim().is_empty() {
        return Err("the first line is empty: write the password into it".into());
    }
    if !rest.trim().is_empty() {
        return Err("the file has several lines: the password is one".into());
    }
    if password != password.trim() {
        log::warn!(
            target: log::REDIS,
            "the password for Redis clients begins or ends with a space, which clients must send"
        );
    }
    Ok(password.into())
}

fn versions(tls: &RedisTls) -> Result<Vec<&'static SupportedProtocolVersion>, ConfigError> {
    match tls.tls12 {
        false => Ok(vec![&TLS13]),
        #[cfg(feature = "tls12")]
        true => Ok(vec![&TLS13, &rustls::version::TLS12]),
        #[cfg(not(feature = "tls12"))]
        true => Err(ConfigError::NoTls12),
    }
}

type OwnCertificate = (Arc<dyn ResolvesServerCert>, PortDates);

/// Returns the own certificate of the port, if it has one.
fn certificate(texts: &Texts, node: &Policy) -> Result<Option<OwnCertificate>, ConfigError> {
    let (cert, key) = match (&texts.cert, &texts.key) {
        (None, None) => return Ok(None),
        (Some(cert), Some(key)) => (cert, key),
        (Some(one), None) | (None, Some(one)) => {
            return Err(one.bad("give both a certificate and its key".into()));
        }
    };
    let chain: Vec<_> = cert.parse(pem::certificates)?.into_iter().map(|(_, one)| one).collect();
    let (pair, dates) =
        check_port(node, chain, key.parse(pem::private_key)?, since_1970().as_secs()).map_err(
            |(part, why)| match part {
                "key" => key.bad(format!("it is no usable key of {}: {why}", cert.path)),
                _ => cert.bad(why),
            },
        )?;
    Ok(Some((Arc::new(SingleCertAndKey::from(pair)), dates)))
}

/// Reads the CA certificates for clients.
fn client_ca(text: &str, provider: &Arc<CryptoProvider>) -> Result<ClientCa, String> {
    let (mut roots, mut cas) = (RootCertStore::empty(), Vec::new());
    for (line, ca) in pem::certificates(text)? {
        roots.add(ca.clone()).map_err(|error| format!("line {line}: {error}"))?;
        cas.push(ca);
    }
    let dates = check_client_cas(&cas, since_1970().as_secs())?;
    let verifier =
        WebPkiClientVerifier::builder_with_provider(roots.into(), provider.clone()).build();
    let verifier = verifier.map_err(|error| error.to_string())?;
    Ok(ClientCa { pem: text.into(), verifier, dates })
}

impl Tls {
    fn set_client_ca(&mut self, mut ca: ClientCa) {
        if let Some(previous) = self.client_ca.take().filter(|previous| previous.pem == ca.pem) {
            ca.verifier = previous.verifier;
        }
        self.client_ca = Some(ca);
    }

    fn server(&self) -> Arc<ServerConfig> {
        let node = self.node.server_config();
        let certificate = self.certificate.as_ref().map_or(&node.cert_resolver, |(own, _)| own);
        let verifier = self
            .client_ca
            .as_ref()
            .map_or_else(WebPkiClientVerifier::no_client_auth, |ca| ca.verifier.clone());
        let mut server = ServerConfig::builder_with_provider(node.crypto_provider().clone())
            .with_protocol_versions(&self.versions)
            .expect("the node speaks TLS 1.3")
            .with_client_cert_verifier(verifier)
            .with_cert_resolver(certificate.clone());
        // No session is resumed: each connection is checked against the present certificates.
        (server.send_tls13_tickets, server.session_storage) =
            (0, Arc::new(NoServerSessionStorage {}));
        Arc::new(server)
    }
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
