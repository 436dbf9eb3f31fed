//! TLS configuration of a node, as PEM text or as file names.

use alloc::string::{String, ToString};
use core::fmt;
use core::time::Duration;

use serde::de::value::{MapAccessDeserializer, SeqAccessDeserializer};
use serde::de::{Deserializer, Error, MapAccess, SeqAccess, Unexpected, Visitor};
use serde::{Deserialize, Serialize};

use super::{default, millis};

/// Certificate, private key and CA certificates, each as PEM text.
#[derive(Clone, Serialize)]
pub struct Tls {
    /// Certificate of this node, followed by its intermediates, if any.
    pub cert: String,
    /// Private key of this node (PKCS#8, SEC1 or PKCS#1).
    pub key: String,
    /// CA certificates that this node trusts.
    pub ca: String,
}

impl<'de> Deserialize<'de> for Tls {
    /// Works like a derived implementation, except for the error about a string in place of the
    /// object: the derived one would quote the string, which may be a private key.
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Tls, D::Error> {
        #[derive(Deserialize)]
        #[serde(deny_unknown_fields, expecting = "an object with the texts `cert`, `key` and `ca`")]
        struct Parts {
            cert: String,
            key: String,
            ca: String,
        }

        struct Reader;

        impl<'de> Visitor<'de> for Reader {
            type Value = Parts;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("an object with the texts `cert`, `key` and `ca`")
            }

            fn visit_str<E: Error>(self, _: &str) -> Result<Parts, E> {
                Err(E::invalid_type(Unexpected::Other("a text"), &self))
            }

            fn visit_map<A: MapAccess<'de>>(self, map: A) -> Result<Parts, A::Error> {
                Parts::deserialize(MapAccessDeserializer::new(map))
            }

            fn visit_seq<A: SeqAccess<'de>>(self, seq: A) -> Result<Parts, A::Error> {
                Parts::deserialize(SeqAccessDeserializer::new(seq))
            }
        }

        let Parts { cert, key, ca } =
            from.deserialize_struct("Tls", &["cert", "key", "ca"], Reader)?;
        Ok(Tls { cert, key, ca })
    }
}

impl fmt::Debug for Tls {
    /// Omits the private key.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Tls")
            .field("cert", &self.cert.len())
            .field("ca", &self.ca.len())
            .finish_non_exhaustive()
    }
}

/// Names of PEM files with certificate, private key and CA certificates. Adapters check them every
/// `look_every`, and on request. If new files are invalid or do not match each other, the old
/// certificates stay in use.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[serde(expecting = "an object such as {\"cert\": FILE, \"key\": FILE, \"ca\": FILE}")]
#[non_exhaustive]
pub struct TlsFiles {
    /// File with the certificate of this node, followed by its intermediates, if any.
    pub cert: String,
    /// File with the private key of this node (PKCS#8, SEC1 or PKCS#1). It can be the same file as
    /// `cert`.
    pub key: String,
    /// File with the CA certificates that this node trusts.
    pub ca: String,
    /// Interval at which the files are checked for changes. Default: 10 s.
    #[serde(rename = "lookEveryMs", with = "millis", default = "default::look_every")]
    pub look_every: Duration,
}

impl TlsFiles {
    /// Uses these files and checks them at the default interval.
    pub fn at(cert: &str, key: &str, ca: &str) -> TlsFiles {
        let (cert, key, ca) = (cert.to_string(), key.to_string(), ca.to_string());
        TlsFiles { cert, key, ca, look_every: default::look_every() }
    }
}
