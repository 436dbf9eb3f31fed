//! Address to listen on or to dial.

use alloc::string::{String, ToString};
use core::fmt;
use core::net::Ipv6Addr;
use core::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::types::ConfigError;

/// Host and port. The text form is `HOST:PORT`, with brackets around an IPv6 address.
///
/// ```
/// # use diskeyval_proto as diskeyval_core;
/// use diskeyval_core::Address;
///
/// let address: Address = "[::1]:8050".parse()?;
/// assert_eq!((address.host(), address.port()), ("::1", 8050));
/// # Ok::<(), diskeyval_core::ConfigError>(())
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Address {
    host: String,
    port: u16,
}

impl Address {
    /// Creates an address from a host (IPv6 without brackets) and a port.
    ///
    /// # Errors
    /// [`ConfigError::BadAddress`] if the host is empty, longer than 253 bytes, or has a character
    /// that is not allowed.
    pub fn new(host: &str, port: u16) -> Result<Address, ConfigError> {
        let bad =
            |why| Err(ConfigError::BadAddress { given: host.chars().take(80).collect(), why });
        let host_chars =
            |b: u8| b.is_ascii_alphanumeric() || matches!(b, b'.' | b'-' | b'_' | b':' | b'%');
        if host.is_empty() {
            return bad("the host is empty");
        }
        if host.len() > 253 {
            return bad("the host is longer than 253 bytes");
        }
        if !host.bytes().all(host_chars) {
            return bad(
                not_plain(host).unwrap_or("the host holds a character that no host name holds")
            );
        }
        Ok(Address { host: host.to_string(), port })
    }

    /// Returns `true` if others can dial this address: it is neither a wildcard, nor port 0, nor a
    /// bare link-local one.
    pub(crate) fn can_be_dialled(&self) -> bool {
        self.port != 0 && !matches!(self.host.as_str(), "0.0.0.0" | "::") && !self.lacks_interface()
    }

    /// Checks that an address from the configuration can be used. Parsing does not check this:
    /// messages and files may hold unusable addresses and must remain readable.
    ///
    /// # Errors
    /// [`ConfigError::BadAddress`] if nobody can listen on the address or dial it.
    pub(crate) fn check(&self) -> Result<(), ConfigError> {
        let bad = |why| Err(ConfigError::BadAddress { given: self.to_string(), why });
        if self.lacks_interface() {
            return bad("it is a link-local address without its network interface: add the name \
                        of that, as in [fe80::1%eth0]:8050");
        }
        let ip = self.host.split('%').next().unwrap_or_default();
        if self.host.contains(':') && ip.parse::<Ipv6Addr>().is_err() {
            return bad("the host is neither a name nor an IP address: write host and port \
                        apart, each once");
        }
        Ok(())
    }

    /// Returns `true` for a link-local IPv6 address without its interface. Such an address exists
    /// on every interface, so the operating system does not know which one is meant.
    fn lacks_interface(&self) -> bool {
        self.host.parse::<Ipv6Addr>().is_ok_and(|ip| ip.is_unicast_link_local())
    }

    /// Returns the host; an IPv6 address has no brackets.
    pub fn host(&self) -> &str {
        &self.host
    }

    /// Returns the port.
    pub fn port(&self) -> u16 {
        self.port
    }
}

impl FromStr for Address {
    type Err = ConfigError;

    fn from_str(given: &str) -> Result<Address, ConfigError> {
        let bad = |why| ConfigError::BadAddress { given: given.chars().take(80).collect(), why };
        if let Some(why) = not_plain(given) {
            return Err(bad(why));
        }
        let (host, port) = match given.rsplit_once(':') {
            Some((host, port)) if !port.is_empty() && !port.ends_with(']') => (host, port),
            _ => return Err(bad(NO_PORT)),
        };
        let host = match host.strip_prefix('[') {
            Some(rest) => rest.strip_suffix(']').ok_or_else(|| bad("the bracket is not closed"))?,
            None if host.contains(':') => {
                return Err(bad(
                    "an IPv6 address stands in brackets, and the port after them: write [::1]:8050",
                ));
            }
            None => host,
        };
        let port = port.parse().map_err(|_| bad("the port is no number from 0 to 65535"))?;
        Address::new(host, port)
    }
}

const NO_PORT: &str = "there is no port: write one after the host, as in localhost:8050";

/// Explains why the text is more than a host and a port, if it is.
fn not_plain(given: &str) -> Option<&'static str> {
    if given.contains("://") {
        Some("it is a URL: leave out the scheme before the host, and the path after the port")
    } else if given.contains('/') {
        Some("it has a path: leave out the `/` and what follows")
    } else if given.contains(',') {
        Some("it is a list: one address is wanted here")
    } else {
        None
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.host.contains(':') {
            write!(f, "[{}]:{}", self.host, self.port)
        } else {
            write!(f, "{}:{}", self.host, self.port)
        }
    }
}

impl Serialize for Address {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Address {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Address, D::Error> {
        let given = String::deserialize(deserializer)?;
        given.parse().map_err(serde::de::Error::custom)
    }
}

impl fmt::Debug for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::format;

    #[test]
    fn addresses_are_read_and_written_in_the_same_form() {
        for good in ["localhost:1", "10.0.0.1:8050", "[::1]:8050", "a.b-c_d:0"] {
            let address: Address = good.parse().expect(good);
            assert_eq!(format!("{address}"), good);
        }
        for bad in ["", "localhost", ":1", "::1:8050", "[::1:8050", "host:65536", "a b:1", "host:"]
        {
            assert!(bad.parse::<Address>().is_err(), "{bad:?} was taken");
        }
    }

    #[test]
    fn an_invalid_address_is_refused_with_the_reason() {
        for (bad, said) in [
            ("https://127.0.0.1:8052", "it is a URL"),
            ("tcp://db1", "it is a URL"),
            ("db1:8052/", "it has a path"),
            ("db1:8052,db2:8052", "it is a list"),
            ("db1", "there is no port"),
            ("db1:", "there is no port"),
            ("[::1]", "there is no port"),
            ("::1", "stands in brackets"),
            ("2001:db8::1:8052", "stands in brackets"),
            ("db1:http", "no number from 0 to 65535"),
            ("d b1", "there is no port"),
        ] {
            let error = bad.parse::<Address>().expect_err(bad).to_string();
            assert!(error.contains(said) && error.contains(bad), "{bad}: {error}");
        }
        // `host` is an option of its own, with the same check.
        let error = Address::new("https://db1", 1).expect_err("a URL").to_string();
        assert!(error.contains("it is a URL"), "{error}");
    }

    /// Members of earlier versions may have announced one. Their messages must remain readable.
    #[test]
    fn an_unusable_address_can_be_parsed_but_is_refused() {
        for (useless, said) in [
            ("[fe80::1]:8050", "[fe80::1%eth0]:8050"),
            ("[febf::1]:8050", "link-local"),
            ("[127.0.0.1:8050]:8050", "apart"),
        ] {
            let address: Address = useless.parse().expect(useless);
            let error = address.check().expect_err(useless).to_string();
            assert!(error.contains(said) && error.contains(useless), "{useless}: {error}");
        }
        for good in
            ["[fe80::1%eth0]:8050", "[fe80::1%2]:8050", "[::1]:8050", "[2001:db8::1]:1", "fe80:1"]
        {
            assert_eq!(good.parse::<Address>().expect(good).check(), Ok(()), "{good}");
        }
    }
}
