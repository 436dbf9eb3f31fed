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
/// use diskeyval_core::{Config, Redis};
///
/// let mut config = Config::new("node-1")?;
/// config.redis = Some(Redis::listen("127.0.0.1", 6379)?);
/// # Ok::<(), diskeyval_core::ConfigError>(())
/// ```
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[non_exhaustive]
pub struct Redis {
    /// Address to listen on. Port 0 takes a free one.
    pub listen: Address,
    /// Password that clients must give. Without passwords or client certificates, only this machine can connect.
    #[serde(default, deserialize_with = "secret", skip_serializing_if = "Option::is_none")]
    pub password: Option<String>,
    /// Whether clients [read by lease](crate::Read::Lease) unless they ask for something else.
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub lease_reads: bool,
    /// A file whose only line takes the place of `password`. The node reads it again at `reload`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password_file: Option<String>,
    /// A file with a line for each user, such as `web write=app/ read=flags/ password=old password=new`. The node reads it again at
    /// `reload`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub users_file: Option<String>,
    /// Encrypts all connections. Without it, passwords and data travel as plain text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub tls: Option<RedisTls>,
    /// The address that the node gives as a sentinel. By default, it is the one to which the client has connected.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub advertise: Option<Address>,
    /// The Redis ports of the other nodes, for libraries that ask a sentinel for the others.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub sentinels: Vec<Address>,
}

/// TLS 1.3 at the port for Redis clients. By default, it shows the certificate of the node and asks for none. The node reads the
/// files again at `reload`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
#[non_exhaustive]
pub struct RedisTls {
    /// PEM file with another certificate, followed by its intermediates.
    pub cert: Option<String>,
    /// PEM file with its private key.
    pub key: Option<String>,
    /// PEM file with CA certificates. Each client must show a certificate of one of them.
    pub client_ca: Option<String>,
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
        })
    }

    /// Serves only clients that give this password.
    #[must_use]
    pub fn password(self, password: &str) -> Redis {
        Redis { password: Some(password.to_string()), ..self }
    }

    /// Checks what can be known without looking up a name: whether the address can be used, and whether it needs a password.
    pub(super) fn check(&self) -> Result<(), ConfigError> {
        [&self.listen]
            .into_iter()
            .chain(&self.advertise)
            .chain(&self.sentinels)
            .try_for_each(Address::check)?;
        let ip = self.listen.host().split('%').next().unwrap_or_default();
        ip.parse().map_or(Ok(()), |ip| self.check_password(ip))
    }

    /// Checks that other machines cannot connect to one of the addresses that it listens on without a password.
    pub(crate) fn check_password(&self, ip: IpAddr) -> Result<(), ConfigError> {
        let client_ca = self.tls.as_ref().and_then(|tls| tls.client_ca.as_ref());
        let guards =
            [self.password.as_ref(), self.password_file.as_ref(), self.users_file.as_ref(), client_ca];
        if guards == [None; 4] && !ip.to_canonical().is_loopback() {
            return Err(ConfigError::OpenRedis { address: self.listen.clone() });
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
    Option::deserialize(from).map_err(|_| D::Error::custom("the password is no text: put it in quotes"))
}
