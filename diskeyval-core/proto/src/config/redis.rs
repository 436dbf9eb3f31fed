//! The port for Redis clients.

use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::fmt;
use core::net::IpAddr;

use serde::de::{Deserializer, Error};
use serde::{Deserialize, Serialize};

use super::Address;
use crate::types::ConfigError;

/// The port at which a node serves Redis clients, as a server of its own would.
///
/// ```
/// # use diskeyval_proto as diskeyval_core;
/// use diskeyval_core::{Config, Redis};
///
/// let mut config = Config::new("node-1")?;
/// config.redis = Some(Redis::listen("127.0.0.1", 6379)?);
/// # Ok::<(), diskeyval_core::ConfigError>(())
/// ```
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[serde(expecting = "an object such as {\"listen\": \"127.0.0.1:6379\"}")]
#[non_exhaustive]
pub struct Redis {
    /// Address to listen on. Port 0 takes a free one.
    pub listen: Address,
    /// Password that clients must give. Without passwords or client certificates, only this machine
    /// can connect.
    #[serde(default, deserialize_with = "secret", skip_serializing_if = "Option::is_none")]
    pub password: Option<String>,
    /// Whether clients [read by lease](crate::Read::Lease) unless they ask for something else.
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub lease_reads: bool,
    /// A file whose only line takes the place of `password`. The node watches the file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password_file: Option<String>,
    /// A file with a line for each user, such as
    /// `web write=app/ read=flags/ password=old password=new`. The node watches the file.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub users_file: Option<String>,
    /// Encrypts all connections. Without it, passwords and data travel as plain text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls: Option<RedisTls>,
    /// The address that the node gives as a sentinel. By default, it is the one to which the client
    /// has connected.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub advertise: Option<Address>,
    /// The sentinels of all nodes, for libraries that ask a sentinel for the others: the Redis
    /// ports, or else the sentinel ports.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub sentinels: Vec<Address>,
    /// Address of a second port that is only a sentinel, also by `ROLE` and `INFO`. Some libraries
    /// demand that. It has the same passwords and TLS settings.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sentinel: Option<Address>,
}

/// TLS at the port for Redis clients. By default, it is TLS 1.3, shows the certificate of the node
/// and asks for none. The node watches the files.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
#[serde(
    expecting = "an object: {} for the certificate of the node, or {\"cert\": FILE, \"key\": FILE}"
)]
#[non_exhaustive]
pub struct RedisTls {
    /// PEM file with another certificate, followed by its intermediates.
    pub cert: Option<String>,
    /// PEM file with its private key.
    pub key: Option<String>,
    /// PEM file with CA certificates. Each client must show a certificate of one of them.
    pub client_ca: Option<String>,
    /// Whether clients may use TLS 1.2, too. This needs the feature `tls12` of the adapter. Nodes
    /// use TLS 1.3 among themselves.
    #[serde(skip_serializing_if = "core::ops::Not::not")]
    pub tls12: bool,
}

impl Redis {
    /// Listens at this address, without a password.
    ///
    /// # Errors
    /// [`ConfigError::BadAddress`](crate::ConfigError::BadAddress).
    pub fn listen(host: &str, port: u16) -> Result<Redis, ConfigError> {
        Ok(Redis {
            listen: Address::new(host, port)?,
            password: None,
            lease_reads: false,
            password_file: None,
            users_file: None,
            tls: None,
            advertise: None,
            sentinels: Vec::new(),
            sentinel: None,
        })
    }

    /// Serves only clients that give this password.
    #[must_use]
    pub fn password(self, password: &str) -> Redis {
        Redis { password: Some(password.to_string()), ..self }
    }

    /// Checks what can be known without looking up a name: whether the addresses can be used, and
    /// whether they need a password.
    pub(super) fn check(&self) -> Result<(), ConfigError> {
        [&self.listen]
            .into_iter()
            .chain(&self.sentinel)
            .chain(&self.advertise)
            .chain(&self.sentinels)
            .try_for_each(Address::check)?;
        if self.password.as_ref().is_some_and(|password| password.trim().is_empty()) {
            return Err(ConfigError::EmptyRedisPassword);
        }
        [&self.listen].into_iter().chain(&self.sentinel).try_for_each(|address| {
            let ip = address.host().split('%').next().unwrap_or_default();
            ip.parse().map_or(Ok(()), |ip| self.check_password(address, ip))
        })
    }

    /// Checks that other machines cannot connect to one of the addresses that it listens on without
    /// a password.
    pub(crate) fn check_password(&self, address: &Address, ip: IpAddr) -> Result<(), ConfigError> {
        let client_ca = self.tls.as_ref().and_then(|tls| tls.client_ca.as_ref());
        let guards = [
            self.password.as_ref(),
            self.password_file.as_ref(),
            self.users_file.as_ref(),
            client_ca,
        ];
        if guards == [None; 4] && !ip.to_canonical().is_loopback() {
            return Err(ConfigError::OpenRedis { address: address.clone() });
        }
        Ok(())
    }
}

impl fmt::Debug for Redis {
    /// Omits the password.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Redis").field("listen", &self.listen).finish_non_exhaustive()
    }
}

/// Reads a password. The derived error would quote what is there instead of a text.
fn secret<'de, D: Deserializer<'de>>(from: D) -> Result<Option<String>, D::Error> {
    Option::deserialize(from)
        .map_err(|_| D::Error::custom("the password is no text: put it in quotes"))
}
