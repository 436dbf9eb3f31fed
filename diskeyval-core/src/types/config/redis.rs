//! The port for Redis clients.

use alloc::string::{String, ToString};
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
    /// Password that clients must give. Without one, only this machine can connect. It is sent as plain text.
    #[serde(default, deserialize_with = "secret", skip_serializing_if = "Option::is_none")]
    pub password: Option<String>,
    /// Whether clients [read by lease](crate::Read::Lease) unless they ask for something else.
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub lease_reads: bool,
}

impl Redis {
    /// Listens at this address, without a password.
    ///
    /// # Errors
    /// [`ConfigError::BadAddress`](crate::ConfigError::BadAddress).
    pub fn listen(host: &str, port: u16) -> Result<Redis, ConfigError> {
        Ok(Redis { listen: Address::new(host, port)?, password: None, lease_reads: false })
    }

    /// Serves only clients that give this password.
    #[must_use]
    pub fn password(self, password: &str) -> Redis {
        Redis { password: Some(password.to_string()), ..self }
    }

    /// Checks what can be known without looking up a name: whether the address can be used, and whether it needs a password.
    pub(super) fn check(&self) -> Result<(), ConfigError> {
        self.listen.check()?;
        let ip = self.listen.host().split('%').next().unwrap_or_default();
        ip.parse().map_or(Ok(()), |ip| self.check_password(ip))
    }

    /// Checks that other machines cannot connect to one of the addresses that it listens on without a password.
    pub(crate) fn check_password(&self, ip: IpAddr) -> Result<(), ConfigError> {
        if self.password.is_none() && !ip.to_canonical().is_loopback() {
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
