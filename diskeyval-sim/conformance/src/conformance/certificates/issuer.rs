//! Certificate authorities, and the certificates and TLS configurations of the test peers.

use std::sync::Arc;

use diskeyval_core::tls::Policy;
use diskeyval_core::{NodeId, Tls};
use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DistinguishedName, DnType,
    ExtendedKeyUsagePurpose, IsCa, KeyPair, KeyUsagePurpose, PublicKeyData, SanType,
    SignatureAlgorithm,
};
use rustls::client::ResolvesClientCert;
use rustls::crypto::ring::sign::any_supported_type;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::{CertifiedKey, SigningKey, SingleCertAndKey};
use rustls::{ClientConfig, ServerConfig, SignatureScheme};

use super::der::ByHand;

/// The peer that the nodes dial.
pub(super) const PEER: &str = "node-1";

const ALPN: &[u8] = b"diskeyval/1";

const OPENSSL_CA: &str = include_str!("openssl/ca.pem");
const OPENSSL_KEY: &str = include_str!("openssl/leaf.key.pem");

/// Two authorities must not have the same name.
const OURS: &str = "the authority of the suite";

pub(super) type Ca = CertifiedIssuer<'static, KeyPair>;

/// The credentials of a test peer: its certificate, followed by others, and its key.
#[derive(Clone)]
pub(super) struct Credentials {
    pub(super) chain: Vec<CertificateDer<'static>>,
    pub(super) key: Arc<dyn SigningKey>,
}

impl Credentials {
    pub(super) fn with(mut self, more: &[&CertificateDer<'static>]) -> Credentials {
        self.chain.extend(more.iter().map(|certificate| (*certificate).clone()));
        self
    }

    /// Changes the bytes of its own certificate.
    pub(super) fn but(mut self, change: impl FnOnce(&mut Vec<u8>)) -> Credentials {
        let mut der = self.chain[0].to_vec();
        change(&mut der);
        self.chain[0] = der.into();
        self
    }

    fn shown(&self) -> Arc<SingleCertAndKey> {
        // This does not check that key and certificate match.
        Arc::new(CertifiedKey::new(self.chain.clone(), self.key.clone()).into())
    }
}

/// Shows no certificate.
#[derive(Debug)]
struct Nothing;

impl ResolvesClientCert for Nothing {
    fn resolve(&self, _: &[&[u8]], _: &[SignatureScheme]) -> Option<Arc<CertifiedKey>> {
        None
    }

    fn has_certs(&self) -> bool {
        false
    }
}

/// The authorities of a run.
pub(super) struct Issuer {
    pub(super) ours: Ca,
    /// An authority that no node trusts.
    pub(super) others: Ca,
    /// The same, with the name of the trusted one.
    pub(super) namesake: Ca,
    /// Accepts the certificates of the nodes under test.
    policy: Policy,
}

impl Issuer {
    pub(super) fn new() -> Issuer {
        let ours = root(OURS);
        let id = NodeId::new(PEER).expect("a good name");
        let policy = Policy::from_pem(&node(&ours, PEER), &id).expect("good certificates");
        Issuer { ours, others: root("another authority"), namesake: root(OURS), policy }
    }

    /// Returns the configuration of a peer that dials, with these credentials or none.
    pub(super) fn client(&self, credentials: Option<&Credentials>) -> ClientConfig {
        let mut config = ClientConfig::clone(&self.policy.client_config());
        config.client_auth_cert_resolver = match credentials {
            Some(credentials) => credentials.shown(),
            None => Arc::new(Nothing),
        };
        config.alpn_protocols = vec![ALPN.to_vec()];
        config
    }

    /// Returns the configuration of a peer that is dialled.
    pub(super) fn server(&self, credentials: &Credentials) -> ServerConfig {
        let mut config = ServerConfig::clone(&self.policy.server_config());
        config.cert_resolver = credentials.shown();
        config.alpn_protocols = vec![ALPN.to_vec()];
        config
    }

    /// Returns the credentials of a node under test.
    pub(super) fn node(&self, id: &str) -> Tls {
        node(&self.ours, id)
    }

    /// Returns a valid certificate of [`PEER`], with some changes.
    pub(super) fn leaf(&self, change: impl FnOnce(&mut CertificateParams)) -> Credentials {
        by(&self.ours, change)
    }

    /// Returns one with these subject alternative names, and this CN.
    pub(super) fn named(&self, sans: &[SanType], cn: Option<&str>) -> Credentials {
        self.leaf(|params| *params = params_of(sans, cn))
    }

    /// Returns one with only this URI.
    pub(super) fn by_uri(&self, uri: &str) -> Credentials {
        self.named(&[SanType::URI(uri.try_into().expect("ASCII"))], None)
    }

    /// Returns one with this DNS name, and a CN that names the peer, which nodes must ignore.
    pub(super) fn by_dns(&self, name: &str) -> Credentials {
        self.named(&[dns(name)], Some(PEER))
    }

    /// Returns one with this subject and these extensions, byte by byte.
    pub(super) fn by_hand(&self, subject: Vec<Vec<u8>>, extensions: Vec<Vec<u8>>) -> Credentials {
        self.sign(&ByHand::new(subject, extensions))
    }

    pub(super) fn sign(&self, certificate: &ByHand) -> Credentials {
        let key = new_key();
        let der = certificate.issue(OURS, self.ours.key(), &key);
        Credentials { chain: vec![der.into()], key: secret(&key) }
    }

    /// Returns one for a key of which only the public half is known.
    pub(super) fn for_key(
        &self,
        public: &impl PublicKeyData,
        secret: Arc<dyn SigningKey>,
    ) -> Credentials {
        let certificate = params_of(&[our_uri(PEER)], None).signed_by(public, &self.ours);
        Credentials { chain: vec![certificate.expect("a certificate").der().clone()], key: secret }
    }

    pub(super) fn of_kind(&self, kind: &'static SignatureAlgorithm) -> Credentials {
        let key = KeyPair::generate_for(kind).expect("a key");
        self.for_key(&key, secret(&key))
    }

    /// Returns a chain of intermediate authorities, the one directly below the root first.
    pub(super) fn row(&self, length: usize) -> Vec<Ca> {
        let mut row: Vec<Ca> = Vec::new();
        for number in 0..length {
            let above = row.last().unwrap_or(&self.ours);
            let below = intermediate(&format!("intermediate {number}"), above, |_| {});
            row.push(below);
        }
        row
    }
}

/// Returns the credentials of a node, which also trusts the certificates that openssl has issued.
fn node(ca: &Ca, id: &str) -> Tls {
    let key = new_key();
    let certificate = params_of(&[our_uri(id)], None).signed_by(&key, ca).expect("a certificate");
    Tls { cert: certificate.pem(), key: key.serialize_pem(), ca: [&ca.pem(), OPENSSL_CA].concat() }
}

/// Returns a certificate that `openssl` has issued. The script that made it is in the same folder.
pub(super) fn of_openssl(pem: &str) -> Credentials {
    let key = KeyPair::from_pem(OPENSSL_KEY).expect("a key");
    let certificate = CertificateDer::from_pem_slice(pem.as_bytes()).expect("a certificate");
    Credentials { chain: vec![certificate], key: secret(&key) }
}

/// Returns a valid certificate of [`PEER`] by an authority, with some changes.
pub(super) fn by(ca: &Ca, change: impl FnOnce(&mut CertificateParams)) -> Credentials {
    let mut params = params_of(&[our_uri(PEER)], None);
    change(&mut params);
    let key = new_key();
    let certificate = params.signed_by(&key, ca).expect("a certificate");
    Credentials { chain: vec![certificate.der().clone()], key: secret(&key) }
}

/// Returns a self-signed certificate.
pub(super) fn by_itself() -> Credentials {
    let key = new_key();
    let certificate = params_of(&[our_uri(PEER)], None).self_signed(&key).expect("a certificate");
    Credentials { chain: vec![certificate.der().clone()], key: secret(&key) }
}

fn root(name: &str) -> Ca {
    CertifiedIssuer::self_signed(authority(name), new_key()).expect("an authority")
}

pub(super) fn intermediate(
    name: &str,
    above: &Ca,
    change: impl FnOnce(&mut CertificateParams),
) -> Ca {
    let mut params = authority(name);
    change(&mut params);
    CertifiedIssuer::signed_by(params, new_key(), above).expect("an authority")
}

/// Returns a certificate for an existing authority, signed by another one, so that there are
/// several paths, and loops.
pub(super) fn certified_again(of: &Ca, name: &str, by: &Ca) -> CertificateDer<'static> {
    authority(name).signed_by(of.key(), by).expect("a certificate").der().clone()
}

pub(super) fn authority(name: &str) -> CertificateParams {
    let mut params = params_of(&[], Some(name));
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
    params.extended_key_usages.clear();
    params
}

fn params_of(sans: &[SanType], cn: Option<&str>) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.distinguished_name = DistinguishedName::new();
    if let Some(cn) = cn {
        params.distinguished_name.push(DnType::CommonName, cn);
    }
    params.subject_alt_names = sans.to_vec();
    params.extended_key_usages =
        vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
    params
}

pub(super) fn our_uri(id: &str) -> SanType {
    SanType::URI(format!("spiffe://diskeyval/{id}").try_into().expect("ASCII"))
}

pub(super) fn dns(name: &str) -> SanType {
    SanType::DnsName(name.try_into().expect("ASCII"))
}

/// Names the kind, since the certificates that are made by hand state it.
pub(super) fn new_key() -> KeyPair {
    KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).expect("a key")
}

pub(super) fn secret(key: &KeyPair) -> Arc<dyn SigningKey> {
    any_supported_type(&PrivateKeyDer::try_from(key.serialize_der()).expect("PKCS#8"))
        .expect("a key")
}
