//! Clients: programs that use a cluster and are no members of it. What they may do, and their own
//! configuration.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::fmt;
use core::str::FromStr;
use core::time::Duration;

use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};

use super::{Address, Secret, Tls, TlsFiles, default};
use crate::types::{ConfigError, KeyRange, NodeId};

/// What a client may do at a node. Without such an entry, it may do nothing.
///
/// The text form is `NAME` or `NAME=PREFIX`. An empty prefix is refused there and in JSON, since an
/// unset variable leaves one.
///
/// ```
/// # use diskeyval_proto as diskeyval_core;
/// use diskeyval_core::{ClientAccess, Config};
///
/// let config = Config::new("node-1")?
///     .allow(ClientAccess::to_write("web")?.prefix("session/"))
///     .allow(ClientAccess::to_read("*")?);
/// # Ok::<(), diskeyval_core::ConfigError>(())
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[serde(expecting = "an object such as {\"name\": \"web\", \"prefix\": \"app/\"}")]
#[non_exhaustive]
pub struct ClientAccess {
    /// Name in the certificate of the client, or `*` for every client that has one of the cluster's
    /// CA.
    pub name: String,
    /// The client uses only keys that begin with this. Default: all keys.
    #[serde(default, skip_serializing_if = "String::is_empty", deserialize_with = "given_prefix")]
    pub prefix: String,
    /// The client changes nothing. Default: false.
    #[serde(default)]
    pub read_only: bool,
    /// The client may use all keys, and administer the node by the command `diskeyval`. Default:
    /// false.
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub admin: bool,
}

impl ClientAccess {
    /// Allows a client to read and write.
    ///
    /// # Errors
    /// [`ConfigError::BadClientName`] if no client can have this name.
    pub fn to_write(name: &str) -> Result<ClientAccess, ConfigError> {
        let access = ClientAccess {
            name: name.to_string(),
            prefix: String::new(),
            read_only: false,
            admin: false,
        };
        access.check().map(|()| access)
    }

    /// Allows a client to read.
    ///
    /// # Errors
    /// [`ConfigError::BadClientName`] if no client can have this name.
    pub fn to_read(name: &str) -> Result<ClientAccess, ConfigError> {
        Ok(ClientAccess { read_only: true, ..ClientAccess::to_write(name)? })
    }

    /// Allows a client to read and write all keys, and to administer the node by the command
    /// `diskeyval`: to take backups, to change the members, and to stop it.
    ///
    /// # Errors
    /// [`ConfigError::BadClientName`] if no client can have this name, and
    /// [`ConfigError::BadAdmin`] for `*`.
    pub fn to_administer(name: &str) -> Result<ClientAccess, ConfigError> {
        let access = ClientAccess { admin: true, ..name.parse()? };
        access.check().map(|()| access)
    }

    /// Allows only keys that begin with this.
    #[must_use]
    pub fn prefix(self, prefix: &str) -> ClientAccess {
        ClientAccess { prefix: prefix.to_string(), ..self }
    }

    pub(super) fn check(&self) -> Result<(), ConfigError> {
        if self.admin && (self.name == "*" || self.read_only || !self.prefix.is_empty()) {
            return Err(ConfigError::BadAdmin);
        }
        if self.name == "*" { Ok(()) } else { check_name(&self.name) }
    }

    /// Returns `true` if all keys of a range have the prefix.
    pub(crate) fn covers(&self, range: &KeyRange) -> bool {
        range.is_within(&KeyRange::prefix(self.prefix.clone()))
    }

    /// Returns `true` if this is about the client with this name.
    pub(crate) fn is_for(&self, client: &str) -> bool {
        self.name == "*" || self.name == client
    }
}

impl FromStr for ClientAccess {
    type Err = ConfigError;

    fn from_str(given: &str) -> Result<ClientAccess, ConfigError> {
        let Some((name, prefix)) = given.split_once('=') else {
            return ClientAccess::to_write(given);
        };
        let access = ClientAccess::to_write(name)?;
        if prefix.is_empty() {
            Err(ConfigError::EmptyPrefix { name: access.name })
        } else {
            Ok(access.prefix(prefix))
        }
    }
}

fn given_prefix<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
    Some(String::deserialize(deserializer)?).filter(|prefix| !prefix.is_empty()).ok_or_else(|| {
        D::Error::custom(
            "the prefix is empty, which would allow all keys: is a variable not set? To allow all \
             keys, leave `prefix` out",
        )
    })
}

impl fmt::Display for ClientAccess {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.prefix[..] {
            "" => f.write_str(&self.name),
            prefix => write!(f, "{}={prefix}", self.name),
        }
    }
}

/// Checks the name of a client. Names of nodes have the same form.
fn check_name(name: &str) -> Result<(), ConfigError> {
    NodeId::new(name)
        .map(drop)
        .map_err(|_| ConfigError::BadClientName { given: name.chars().take(80).collect() })
}

fn check_instance(name: &str) -> Result<(), ConfigError> {
    check_name(name)
        .map_err(|_| ConfigError::BadInstance { given: name.chars().take(80).collect() })
}

/// Configuration of a client: a program that uses a cluster and is no member of it. Serde reads the
/// names `name`, `nodes` (each `HOST:PORT`), `tls`, `tlsFiles`, `timeoutMs` and `instance`, and
/// refuses unknown options.
///
/// ```
/// # use diskeyval_proto as diskeyval_core;
/// use diskeyval_core::ClientConfig;
///
/// let config = ClientConfig::new("web")?
///     .node("10.0.0.1", 8050)?
///     .node("10.0.0.2", 8050)?
///     .tls_files("web.pem", "web-key.pem", "ca.pem");
/// # Ok::<(), diskeyval_core::ConfigError>(())
/// ```
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[serde(expecting = "an object with options")]
#[non_exhaustive]
pub struct ClientConfig {
    /// Name of the client, as in its certificate.
    pub name: String,
    /// Addresses of nodes. One is enough: the client learns the others.
    pub nodes: Vec<Address>,
    /// Certificate, private key and CA certificates as PEM text. This or `tls_files` is needed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls: Option<Tls>,
    /// Files with certificate, private key and CA certificates. They are read again when they
    /// change.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls_files: Option<TlsFiles>,
    /// The secret of the cluster, in place of `tls` or `tls_files`. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret: Option<Secret>,
    /// Time limit of a read or write. Default: 2 s.
    #[serde(rename = "timeoutMs", with = "super::millis", default = "default::proposal_timeout")]
    pub timeout: Duration,
    /// Name of this process among those that use the same certificate, for example `worker-1`.
    /// Default: none.
    ///
    /// The first write of a process ends the session of the former one with the same certificate
    /// and instance, so nothing that the former one has sent takes effect later. **Two processes
    /// must not use an instance at the same time**: each would end the session of the other.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub instance: Option<String>,
    /// The client never moves to another member. That is for commands about one node.
    #[doc(hidden)]
    #[serde(skip)]
    pub has_only_given_nodes: bool,
}

impl ClientConfig {
    /// Creates a configuration without nodes and certificates.
    ///
    /// # Errors
    /// [`ConfigError::BadClientName`] if no client can have this name.
    pub fn new(name: &str) -> Result<ClientConfig, ConfigError> {
        check_name(name)?;
        Ok(ClientConfig {
            name: name.to_string(),
            nodes: Vec::new(),
            tls: None,
            tls_files: None,
            secret: None,
            timeout: default::proposal_timeout(),
            instance: None,
            has_only_given_nodes: false,
        })
    }

    /// Adds a node to connect to.
    ///
    /// # Errors
    /// [`ConfigError::BadAddress`].
    pub fn node(mut self, host: &str, port: u16) -> Result<ClientConfig, ConfigError> {
        self.nodes.push(Address::new(host, port)?);
        Ok(self)
    }

    /// Sets certificate, private key and CA certificates, each as PEM text.
    #[must_use]
    pub fn tls(mut self, cert: &str, key: &str, ca: &str) -> ClientConfig {
        self.tls = Some(Tls { cert: cert.to_string(), key: key.to_string(), ca: ca.to_string() });
        self
    }

    /// Sets the files of certificate, private key and CA certificates.
    #[must_use]
    pub fn tls_files(mut self, cert: &str, key: &str, ca: &str) -> ClientConfig {
        self.tls_files = Some(TlsFiles::at(cert, key, ca));
        self
    }

    /// Sets the time limit of a read or write.
    #[must_use]
    pub fn timeout(self, timeout: Duration) -> ClientConfig {
        ClientConfig { timeout, ..self }
    }

    /// Names this process among those that use the same certificate. The next process with this
    /// name replaces it.
    ///
    /// # Errors
    /// [`ConfigError::BadInstance`] if the name does not have the form of a client's name.
    pub fn instance(mut self, name: &str) -> Result<ClientConfig, ConfigError> {
        check_instance(name)?;
        self.instance = Some(name.to_string());
        Ok(self)
    }

    /// Checks the configuration, without any network or disk access.
    ///
    /// # Errors
    /// The first problem found.
    pub fn validate(&self) -> Result<ClientSettings, ConfigError> {
        check_name(&self.name)?;
        self.instance.as_deref().map_or(Ok(()), check_instance)?;
        if self.nodes.is_empty() {
            return Err(ConfigError::NoNodes);
        }
        for node in &self.nodes {
            node.check()?;
            if node.port() == 0 {
                return Err(ConfigError::BadAddress {
                    given: node.to_string(),
                    why: "nobody can dial port 0",
                });
            }
        }
        if self.tls.is_some() && self.tls_files.is_some() {
            let why = "it is given both as text (`tls`) and as a file (`tls_files`): give one of \
                       them"
                .into();
            return Err(ConfigError::BadTls { part: "cert", why });
        }
        super::secret::check_alone(
            self.secret.as_ref(),
            self.tls.is_some() || self.tls_files.is_some(),
        )?;
        let session_ttl = Duration::from_secs(60);
        Ok(ClientSettings {
            name: NodeId::new(&self.name)?,
            instance: self.instance.clone(),
            process: None,
            has_only_given_nodes: self.has_only_given_nodes,
            timeout: self.timeout,
            nodes: self.nodes.clone(),
            session_ttl,
        })
    }
}

/// A valid configuration of a client, as its engine takes it. Created by
/// [`ClientConfig::validate`].
#[derive(Clone, Debug)]
pub struct ClientSettings {
    pub(crate) name: NodeId,
    pub(crate) instance: Option<String>,
    /// What `locks` shows of the process.
    pub(crate) process: Option<String>,
    pub(crate) nodes: Vec<Address>,
    /// How long the cluster remembers the writes of a client from which nothing is heard.
    pub(crate) session_ttl: Duration,
    pub(crate) has_only_given_nodes: bool,
    pub(crate) timeout: Duration,
}

impl ClientSettings {
    /// Lets nodes know this process by its instance, or else by its host and process id.
    pub(crate) fn describe_process(&mut self, host: Option<&str>, id: u32) {
        let host: String = host.unwrap_or_default().chars().take(48).collect();
        let process = self.instance.clone().unwrap_or_else(|| format!("{host}.pid-{id}"));
        self.process = Some(process.trim_start_matches('.').chars().take(63).collect());
    }

    /// Returns the name. Names of clients have the form of node ids.
    pub fn name(&self) -> &NodeId {
        &self.name
    }

    /// Changes how long the cluster remembers the writes of a client from which nothing is heard,
    /// for tests.
    #[cfg(any(test, feature = "inspect"))]
    pub fn set_session_ttl(&mut self, ttl: Duration) {
        self.session_ttl = ttl;
    }
}

#[cfg(test)]
mod tests {
    use core::assert_matches;

    use super::*;

    #[test]
    fn access_is_read_and_written_in_the_same_form() {
        for good in ["web", "web=session/", "*", "*=a=b"] {
            assert_eq!(
                good.parse::<ClientAccess>().map(|access| access.to_string()).as_deref(),
                Ok(good)
            );
        }
        for bad in ["", "=a", "a b", "we*", "client"] {
            assert_matches!(
                bad.parse::<ClientAccess>(),
                Err(ConfigError::BadClientName { .. }),
                "{bad}"
            );
        }
    }

    #[test]
    fn a_configuration_is_read_from_json() {
        let json = r#"{"name":"web","nodes":["a:1","[::1]:2"],"timeoutMs":500}"#;
        let config: ClientConfig = serde_json::from_str(json).expect("a configuration");
        assert_eq!((config.nodes.len(), config.timeout), (2, Duration::from_millis(500)));
        assert_eq!(serde_json::to_string(&config).expect("JSON"), json);
        assert!(
            serde_json::from_str::<ClientConfig>(r#"{"name":"web","nodes":[],"timeout":5}"#)
                .is_err()
        );
    }

    #[test]
    fn a_client_needs_a_node_that_can_be_dialled() {
        let client = || ClientConfig::new("web").expect("a good name");
        assert_matches!(client().validate(), Err(ConfigError::NoNodes));
        let nobody = client().node("localhost", 0).expect("an address");
        assert_matches!(nobody.validate(), Err(ConfigError::BadAddress { .. }));
        let mut client = client().node("localhost", 8050).expect("an address");
        assert!(client.validate().is_ok());
        client.instance = Some("worker 1".into());
        assert_matches!(client.validate(), Err(ConfigError::BadInstance { .. }));
        assert!(client.instance("worker-1").is_ok_and(|client| client.validate().is_ok()));
    }
}
