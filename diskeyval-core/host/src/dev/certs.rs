//! Certificates for a cluster, issued by a CA of your own without openssl.
//!
//! The holder of the CA's key can impersonate any node. Only issuing certificates needs this key:
//! keep it away from the machines of the nodes.
//!
//! ```no_run
//! use std::path::Path;
//!
//! use diskeyval_core::NodeId;
//! use diskeyval_core::host::certs;
//!
//! let nodes = [NodeId::new("node-1")?, NodeId::new("node-2")?, NodeId::new("node-3")?];
//! certs::write_new(Path::new("certs"), &nodes, &[])?;
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod files;

use std::fmt;
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use diskeyval_proto::NodeId;
use diskeyval_proto::identity::Identity;
use diskeyval_proto::internal::pem;
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, DnValue,
    ExtendedKeyUsagePurpose, IsCa, Issuer, KeyIdMethod, KeyPair, KeyUsagePurpose,
    PKCS_ECDSA_P256_SHA256, SanType, date_time_ymd,
};
use rustls::pki_types::{CertificateDer, DnsName};
use x509_cert::Certificate;
use x509_cert::der::{Decode, Tag, Tagged};
use x509_cert::ext::pkix::{BasicConstraints as FoundConstraints, SubjectKeyIdentifier};
use x509_cert::name::Name;

pub use self::files::{Files, Written, write_new};
#[cfg(any(feature = "ring", feature = "aws-lc-rs"))]
pub use self::files::{write_for_hosts, write_from_secret};

const DAY: Duration = Duration::from_secs(24 * 3600);
/// Certificates are valid from this long ago, so that machines with a slow clock accept them at
/// once.
const SKEW: Duration = DAY;
const CA_VALIDITY: Duration = DAY.saturating_mul(3650);
const LEAF_VALIDITY: Duration = DAY.saturating_mul(730);
/// X.509 has room for 64 characters.
const MAX_CA_NAME: usize = 64;

/// A certificate authority (CA), which issues the certificates of a cluster. New keys are ECDSA
/// P-256.
#[doc(alias = "CA")]
pub struct Authority {
    issuer: Issuer<'static, KeyPair>,
    cert_pem: String,
    subject: Name,
    /// Whether certificates can refer to the CA's key by its identifier.
    has_key_id: bool,
    /// When the CA expires, since 1970. No certificate is valid for longer.
    not_after: Duration,
}

impl fmt::Debug for Authority {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Authority")
            .field("subject", &self.subject.to_string())
            .finish_non_exhaustive()
    }
}

/// A new certificate and its private key.
#[derive(Clone)]
pub struct Issued {
    /// The certificate, as PEM text.
    pub cert_pem: String,
    /// Its private key (PKCS#8), as PEM text.
    pub key_pem: String,
}

impl fmt::Debug for Issued {
    /// Never shows the key.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Issued").field("cert_pem", &self.cert_pem).finish_non_exhaustive()
    }
}

impl Authority {
    /// Creates a CA with a new key, valid for ten years. Its subject is `name` and the end of its
    /// public key, so that two CAs never have the same one. If that is too long, the end of `name`
    /// is left out.
    ///
    /// # Errors
    /// The name is empty or longer than 64 characters, the machine has no random numbers, or its
    /// clock is wrong.
    pub fn new(name: &str) -> Result<Authority, CertsError> {
        if name.trim().is_empty() || name.chars().count() > MAX_CA_NAME {
            return Err(CertsError::BadName { of: "a CA", given: name.chars().take(80).collect() });
        }
        let key = new_key()?;
        let mut params = CertificateParams::default();
        params.distinguished_name = DistinguishedName::new();
        params.distinguished_name.push(DnType::CommonName, unique_name(name, &key));
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        let now = now()?;
        set_validity(&mut params, now.saturating_sub(SKEW), now + CA_VALIDITY);
        let certificate = params.self_signed(&key).map_err(crypto)?;
        Authority::from_parts(certificate.der(), certificate.pem(), key)
    }

    /// Loads an existing CA from its certificate and its key (PKCS#8), each as PEM text.
    ///
    /// # Errors
    /// [`CertsError::BadAuthority`]: one of the two cannot be read, they do not belong together, or
    /// the certificate is not that of a CA or has expired.
    pub fn from_pem(cert: &str, key: &str) -> Result<Authority, CertsError> {
        let certificates = pem::certificates(cert).map_err(|why| bad_authority("cert", why))?;
        let key = pem::private_key(key).map_err(|why| bad_authority("key", why))?;
        let key = KeyPair::try_from(&key).map_err(|_| bad_authority("key", pem::unusable(&key)))?;
        let [(_, certificate), ..] = &certificates[..] else {
            return Err(bad_authority("cert", "it holds no certificate".to_owned()));
        };
        Authority::from_parts(certificate, cert.to_owned(), key)
    }

    fn from_parts(
        der: &CertificateDer<'_>,
        cert_pem: String,
        key: KeyPair,
    ) -> Result<Authority, CertsError> {
        let unreadable = |_| bad_authority("cert", "it cannot be understood".to_owned());
        let certificate = Certificate::from_der(der).map_err(unreadable)?;
        let certificate = certificate.tbs_certificate();
        match certificate.get_extension::<FoundConstraints>().map_err(unreadable)? {
            Some((_, constraints)) if constraints.ca => {}
            _ => return Err(bad_authority("cert", "it is not that of a CA".to_owned())),
        }
        let public = certificate.subject_public_key_info().subject_public_key.raw_bytes();
        if public != key.public_key_raw() {
            return Err(bad_authority(
                "key",
                "it does not belong to the CA's certificate".to_owned(),
            ));
        }
        let not_after = certificate.validity().not_after.to_unix_duration();
        if not_after <= now()? {
            let why = "it has expired: make a new CA, and give every node the old and the new one \
                       as `ca` while certificates are replaced";
            return Err(bad_authority("cert", why.to_owned()));
        }
        let key_id = certificate.get_extension::<SubjectKeyIdentifier>().map_err(unreadable)?;
        let mut params = CertificateParams::default();
        params.distinguished_name = copy_subject(certificate.subject())?;
        let has_key_id = key_id.is_some();
        if let Some((_, id)) = key_id {
            params.key_identifier_method = KeyIdMethod::PreSpecified(id.0.as_bytes().to_vec());
        }
        Ok(Authority {
            issuer: Issuer::new(params, key),
            cert_pem,
            subject: certificate.subject().clone(),
            has_key_id,
            not_after,
        })
    }

    /// Returns the certificate as PEM text. Every node and client needs it as its `ca`.
    pub fn cert_pem(&self) -> &str {
        &self.cert_pem
    }

    /// Returns the private key (PKCS#8) as PEM text. Keep it secret.
    pub fn key_pem(&self) -> String {
        self.issuer.key().serialize_pem()
    }

    /// Issues a certificate with a new key for a node. It is valid for two years, but no longer
    /// than the CA, and from one day ago, because clocks differ. Both ends of a connection can use
    /// it.
    ///
    /// The URI `spiffe://diskeyval/<id>` identifies the node. For other programs, the certificate
    /// also has the id as its CN, and as a DNS name if possible.
    ///
    /// # Errors
    /// The machine has no random numbers, or its clock is wrong; or the subject of a CA that was
    /// made elsewhere has an unsupported form.
    pub fn issue_node(&self, id: &NodeId) -> Result<Issued, CertsError> {
        self.issue_node_for_hosts(id, &[])
    }

    /// Works like [`issue_node`](Authority::issue_node), and adds DNS names or IP addresses. Redis
    /// clients compare those with the host that they connect to; nodes do not.
    ///
    /// # Errors
    /// [`CertsError::BadHost`]; otherwise as [`issue_node`](Authority::issue_node).
    pub fn issue_node_for_hosts(
        &self,
        id: &NodeId,
        hosts: &[String],
    ) -> Result<Issued, CertsError> {
        let mut params = CertificateParams::default();
        params.distinguished_name = DistinguishedName::new();
        params.distinguished_name.push(DnType::OrganizationName, "diskeyval");
        params.distinguished_name.push(DnType::CommonName, id.as_str());
        params.subject_alt_names = vec![uri(&Identity::Node(id.clone()))?];
        if !id.as_str().ends_with('.') && DnsName::try_from(id.as_str()).is_ok() {
            params
                .subject_alt_names
                .push(SanType::DnsName(id.as_str().try_into().map_err(crypto)?));
        }
        for host in hosts {
            params.subject_alt_names.push(host_name(host)?);
        }
        params.extended_key_usages =
            vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        self.issue(params)
    }

    /// Issues a certificate with a new key for a client that is not a node. Only the URI
    /// `spiffe://diskeyval/client/<name>` identifies the client: there is no CN that could be taken
    /// for that of a node.
    ///
    /// # Errors
    /// [`CertsError::BadName`] if the name is not 1 to 63 of `A-Z a-z 0-9 _ . -`; otherwise as
    /// [`issue_node`](Authority::issue_node).
    pub fn issue_client(&self, name: &str) -> Result<Issued, CertsError> {
        let identity = client(name)?;
        let mut params = CertificateParams::default();
        params.distinguished_name = DistinguishedName::new();
        params.distinguished_name.push(DnType::OrganizationName, "diskeyval client");
        params.distinguished_name.push(DnType::OrganizationalUnitName, name);
        params.subject_alt_names = vec![uri(&identity)?];
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        self.issue(params)
    }

    fn issue(&self, mut params: CertificateParams) -> Result<Issued, CertsError> {
        params.is_ca = IsCa::ExplicitNoCa;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.use_authority_key_identifier_extension = self.has_key_id;
        let now = now()?;
        set_validity(
            &mut params,
            now.saturating_sub(SKEW),
            self.not_after.min(now + LEAF_VALIDITY),
        );
        let key = new_key()?;
        let certificate = params.signed_by(&key, &self.issuer).map_err(crypto)?;
        // Chains are built by the name of the issuer, which must match byte for byte.
        let issued = Certificate::from_der(certificate.der())
            .map_err(|error| crypto_text(error.to_string()))?;
        if *issued.tbs_certificate().issuer() != self.subject {
            return Err(unsupported_subject());
        }
        Ok(Issued { cert_pem: certificate.pem(), key_pem: key.serialize_pem() })
    }
}

/// Copies the subject of a CA, for the issuer field of its certificates.
fn copy_subject(name: &Name) -> Result<DistinguishedName, CertsError> {
    let mut copy = DistinguishedName::new();
    for part in name.iter() {
        let kind: Vec<u64> = part.oid.arcs().map(u64::from).collect();
        let text = std::str::from_utf8(part.value.value()).map_err(|_| unsupported_subject())?;
        let value = match part.value.tag() {
            Tag::Utf8String => DnValue::Utf8String(text.to_owned()),
            Tag::PrintableString => {
                DnValue::PrintableString(text.try_into().map_err(|_| unsupported_subject())?)
            }
            Tag::Ia5String => {
                DnValue::Ia5String(text.try_into().map_err(|_| unsupported_subject())?)
            }
            _ => return Err(unsupported_subject()),
        };
        copy.push(DnType::from_oid(&kind), value);
    }
    Ok(copy)
}

fn unsupported_subject() -> CertsError {
    let why = "its name is of a form that cannot be repeated in what it issues: issue with the \
               program that made it, or make a new CA";
    bad_authority("cert", why.to_owned())
}

fn client(name: &str) -> Result<Identity, CertsError> {
    Identity::client(name).ok_or_else(|| CertsError::BadName {
        of: "a client",
        given: name.chars().take(80).collect(),
    })
}

fn host_name(host: &str) -> Result<SanType, CertsError> {
    if let Ok(address) = host.trim_start_matches('[').trim_end_matches(']').parse() {
        return Ok(SanType::IpAddress(address));
    }
    let name = host.trim_suffix('.');
    match DnsName::try_from(name.trim_prefix("*.")) {
        Ok(_) => Ok(SanType::DnsName(name.try_into().map_err(crypto)?)),
        Err(_) => Err(CertsError::BadHost { given: host.chars().take(80).collect() }),
    }
}

fn uri(identity: &Identity) -> Result<SanType, CertsError> {
    Ok(SanType::URI(identity.uri().try_into().map_err(crypto)?))
}

/// Returns a name that no other CA has. With equal names, a certificate of the other CA would be
/// reported as a forgery instead of as unknown.
fn unique_name(name: &str, key: &KeyPair) -> String {
    let tail = hex::encode(Vec::from_iter(key.public_key_raw().iter().rev().take(4).copied()));
    let name: String = name.chars().take(MAX_CA_NAME - 1 - tail.len()).collect();
    format!("{name} {tail}")
}

fn new_key() -> Result<KeyPair, CertsError> {
    KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256).map_err(crypto)
}

/// Returns the time since 1970, in whole seconds.
#[expect(clippy::disallowed_methods, reason = "certificates are about the wall clock")]
fn now() -> Result<Duration, CertsError> {
    /// The year 9500: certificates cannot express a year after 9999.
    const END: u64 = 237_600_000_000;
    match std::time::SystemTime::now().duration_since(UNIX_EPOCH) {
        Ok(now) if now.as_secs() < END => Ok(Duration::from_secs(now.as_secs())),
        _ => Err(CertsError::Clock),
    }
}

/// Sets the period of validity. Both times are since 1970.
fn set_validity(params: &mut CertificateParams, from: Duration, to: Duration) {
    let epoch = date_time_ymd(1970, 1, 1);
    params.not_before = epoch + from;
    params.not_after = epoch + to;
}

/// Why no certificate was issued.
#[derive(Debug)]
#[non_exhaustive]
pub enum CertsError {
    /// The name of a CA or client is invalid.
    BadName {
        /// `a CA` or `a client`.
        of: &'static str,
        /// The name, cut to 80 characters.
        given: String,
    },
    /// A host is neither a DNS name nor an IP address.
    #[non_exhaustive]
    BadHost {
        /// The host, cut to 80 characters.
        given: String,
    },
    /// The CA cannot be used.
    BadAuthority {
        /// The invalid part: `cert` or `key`.
        part: &'static str,
        /// What is wrong with it.
        why: String,
    },
    /// Only one of the two files of the CA exists.
    HalfAuthority {
        /// The file that exists.
        found: PathBuf,
        /// The file that is missing.
        missing: PathBuf,
    },
    /// A file exists already. Existing files are never overwritten.
    Exists {
        /// The file.
        path: PathBuf,
    },
    /// Two certificates would be written to the same file.
    Collision {
        /// The file.
        path: PathBuf,
        /// The first certificate.
        first: String,
        /// The second certificate.
        second: String,
    },
    /// A file operation failed.
    Io {
        /// The operation.
        what: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// The error of the operating system.
        error: io::Error,
    },
    /// The clock of this machine is before 1970 or after 9500.
    Clock,
    /// The cryptography failed, most likely because there are no random numbers.
    Crypto {
        /// The error of the cryptography.
        why: String,
    },
}

fn bad_authority(part: &'static str, why: String) -> CertsError {
    CertsError::BadAuthority { part, why }
}

fn io_error(what: &'static str, path: &Path, error: io::Error) -> CertsError {
    CertsError::Io { what, path: path.to_owned(), error }
}

fn crypto(error: rcgen::Error) -> CertsError {
    crypto_text(error.to_string())
}

fn crypto_text(why: String) -> CertsError {
    CertsError::Crypto { why }
}

impl fmt::Display for CertsError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            CertsError::BadName { of: "a CA", given } => {
                write!(f, "{given:?} is no name for a CA: use 1 to {MAX_CA_NAME} characters")
            }
            CertsError::BadName { of, given } => {
                write!(f, "{given:?} is no name for {of}: use 1 to 63 of A-Z a-z 0-9 _ . -")
            }
            CertsError::BadHost { given } => {
                write!(f, "{given:?} is no host: give a DNS name or an IP address, without a port")
            }
            CertsError::BadAuthority { part, why } => write!(f, "the {part} of the CA: {why}"),
            CertsError::HalfAuthority { found, missing } => write!(
                f,
                "{} is there, but {} is not: put the missing file there, or use a directory \
                 without either",
                found.display(),
                missing.display()
            ),
            CertsError::Exists { path } => write!(
                f,
                "{} is there, and nothing is overwritten: move it away if a new one is wanted, or \
                 use another directory",
                path.display()
            ),
            CertsError::Collision { path, first, second } => write!(
                f,
                "{first} and {second} would both be written to {}: give each name once, and issue \
                 these two into different directories",
                path.display()
            ),
            CertsError::Io { what, path, error } => {
                write!(f, "cannot {what} {}: {error}", path.display())
            }
            CertsError::Clock => {
                f.write_str("the clock of this machine is before 1970 or after 9500: set it right")
            }
            CertsError::Crypto { why } => {
                write!(f, "the cryptography of this machine fails: {why}")
            }
        }
    }
}

impl std::error::Error for CertsError {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        match self {
            CertsError::Io { error, .. } => Some(error),
            _ => None,
        }
    }
}

#[cfg(all(test, any(feature = "ring", feature = "aws-lc-rs")))]
mod tests;
