//! TLS configuration for adapters. They own sockets and sessions, and take the settings of both
//! from here.
//!
//! * TLS 1.3 only, with certificates on both sides.
//! * A certificate must be signed by a CA in `ca`. Host names are not checked: [`of_certificate`]
//!   reads the identity from the certificate, and the engine compares it with the node that it
//!   dialled.
//! * A server needs the certificate of a node. A client can also have that of a client.
//! * Sessions are never resumed, there is no early data, and no key log: every connection is
//!   checked against the present certificates.
//! * To renew certificates, create a new [`Policy`], use it for new connections, close the
//!   connections that it refuses ([`Policy::check_peer`]), and have the engine reconnect the others
//!   ([`Request::RenewLinks`]).
//!
//! A TLS 1.3 client finishes its handshake *before* the server has checked its certificate. A
//! refusal may therefore appear as an error of the first read. Pass read errors to [`explain`],
//! too.
//!
//! [`Request::RenewLinks`]: crate::Request::RenewLinks

use alloc::format;
use alloc::string::{String, ToString};
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;
use core::net::{IpAddr, Ipv4Addr};
use core::time::Duration;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::{ClientConfig, Resumption, verify_server_cert_signed_by_trust_anchor};
use rustls::crypto::{CryptoProvider, WebPkiSupportedAlgorithms, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::server::{
    NoServerSessionStorage, ParsedCertificate, ServerConfig, WebPkiClientVerifier,
};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use rustls::version::TLS13;
use rustls::{
    CertificateError, CommonState, DigitallySignedStruct, DistinguishedName, Error, NoKeyLog,
    OtherError, PeerIncompatible, RootCertStore, SignatureScheme,
};

use crate::config::Tls;
use crate::identity::{Identity, IdentityError, of_certificate};
use crate::small::SmallMap;
use crate::types::{Certificates, ConfigError, NodeId};

mod explain;
mod own;
mod path;
pub(crate) mod pem;
pub(crate) mod port;
#[cfg(all(test, any(feature = "ring", feature = "aws-lc-rs")))]
mod tests;
pub(crate) mod validity;

use explain::TooMany;
pub use explain::explain;
use path::Search;
pub use validity::ChainEnd;
use validity::{CaDates, Parsed};

/// ALPN protocol name, required on both sides, so that clients of other protocols are refused with
/// a clear error. It does not change with the version of the protocol, which the hello messages
/// negotiate.
pub const ALPN: &[u8] = b"diskeyval/1";

/// Largest number of intermediate certificates that a peer may send. The cost of finding a path to
/// a CA multiplies with each, and anybody who can connect can cause it.
pub const MAX_INTERMEDIATES: usize = 4;

/// Returns the server name to dial with. TLS requires one, but it is neither sent nor checked. It
/// is the same for all nodes, because a node id need not be a DNS name.
pub fn server_name() -> ServerName<'static> {
    ServerName::from(IpAddr::V4(Ipv4Addr::UNSPECIFIED))
}

/// Returns the identity of the peer of a session, after the handshake. Call it before you report
/// [`Input::Opened`](crate::Input::Opened) to the engine.
///
/// It also checks [`ALPN`]: TLS refuses a peer that offers only other protocols, but not one that
/// offers none.
///
/// # Errors
/// [`Error::NoApplicationProtocol`] if [`ALPN`] was not negotiated; otherwise an error of
/// [`of_certificate`] inside an error of rustls. [`explain`] turns both into text.
pub fn peer_identity(session: &CommonState) -> Result<Identity, Error> {
    if session.alpn_protocol() != Some(ALPN) {
        return Err(Error::NoApplicationProtocol);
    }
    match session.peer_certificates() {
        Some([certificate, ..]) => of_certificate(certificate).map_err(refused),
        // Cannot happen: this policy requires certificates.
        _ => Err(Error::NoCertificatesPresented),
    }
}

/// TLS settings of a node or client. Created once from PEM text, it provides the configuration of
/// every connection.
#[derive(Clone)]
pub struct Policy {
    own: Identity,
    server: Arc<ServerConfig>,
    client: Arc<ClientConfig>,
    dialler: Arc<VerifyClient>,
    listener: Arc<AcceptNodes>,
    own_end: ChainEnd,
    cas: Arc<[Parsed]>,
    ca_dates: CaDates,
}

impl fmt::Debug for Policy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Policy").field("own", &self.own).finish_non_exhaustive()
    }
}

impl Policy {
    /// Creates a policy from certificate, private key and CA certificates, after the checks that
    /// peers will make: the parts match each other, and the certificate names this node, is signed
    /// by a CA in `ca`, is valid now, and is allowed for servers and clients.
    ///
    /// Uses the cryptography of the feature `aws-lc-rs` if it is enabled, otherwise that of `ring`.
    /// The default provider of the process is neither used nor changed.
    ///
    /// # Errors
    /// [`ConfigError::BadTls`], which names the invalid part and says what to do.
    #[cfg(any(feature = "ring", feature = "aws-lc-rs"))]
    pub fn from_pem(tls: &Tls, own: &NodeId) -> Result<Policy, ConfigError> {
        Policy::from_pem_with_provider(tls, own, Arc::new(provider()))
    }

    /// Works like `from_pem`, with a cryptography provider of your choice. Without the features
    /// `ring` and `aws-lc-rs`, this is the only constructor.
    ///
    /// # Errors
    /// [`ConfigError::BadTls`], which names the invalid part and says what to do.
    pub fn from_pem_with_provider(
        tls: &Tls,
        own: &NodeId,
        provider: Arc<CryptoProvider>,
    ) -> Result<Policy, ConfigError> {
        Policy::of(tls, &Identity::Node(own.clone()), provider)
    }

    /// Works like `from_pem_with_provider`, for a node or a client. A client can only dial.
    ///
    /// # Errors
    /// [`ConfigError::BadTls`], which names the invalid part and says what to do.
    pub fn of(
        tls: &Tls,
        own: &Identity,
        provider: Arc<CryptoProvider>,
    ) -> Result<Policy, ConfigError> {
        let material = Material::from_pem(tls, provider)?;
        material.check_name(own)?;
        material.check_chain(own)?;
        material.policy(own)
    }

    /// Returns the configuration for inbound connections.
    pub fn server_config(&self) -> Arc<ServerConfig> {
        self.server.clone()
    }

    /// Returns the configuration for dialled connections. Use [`server_name`] with it.
    pub fn client_config(&self) -> Arc<ClientConfig> {
        self.client.clone()
    }

    /// Checks whether this policy accepts the certificates of an open connection
    /// (`peer_certificates` of its session). After a change of certificates, check all open
    /// connections and close those that are refused. `dialled` says whether this node dialled the
    /// connection.
    ///
    /// # Errors
    /// The error that a handshake would have given. [`explain`] turns it into text.
    pub fn check_peer(
        &self,
        certificates: Option<&[CertificateDer<'_>]>,
        dialled: bool,
    ) -> Result<(), Error> {
        let (certificate, intermediates) =
            certificates.and_then(<[_]>::split_first).ok_or(Error::NoCertificatesPresented)?;
        let now = UnixTime::now();
        if dialled {
            self.listener
                .verify_server_cert(certificate, intermediates, &server_name(), &[], now)
                .map(drop)
        } else {
            self.dialler.verify_client_cert(certificate, intermediates, now).map(drop)
        }
    }

    /// Returns when the certificates of a peer expire, which this policy has just accepted. Uses
    /// the wall clock.
    pub fn end_of(&self, who: Identity, certificates: &[CertificateDer<'_>]) -> Option<ChainEnd> {
        self.dialler.end_of(who, certificates, UnixTime::now().as_secs())
    }

    /// Returns the expiry dates of this node's chain, of the CA certificates, and of the chains of
    /// connected nodes. `shown` has the [`end_of`](Policy::end_of) each open session. Uses the wall
    /// clock.
    pub fn status<'c>(&self, shown: impl IntoIterator<Item = &'c ChainEnd>) -> Certificates {
        self.status_at(UnixTime::now().as_secs(), shown)
    }

    fn status_at<'c>(
        &self,
        now: u64,
        shown: impl IntoIterator<Item = &'c ChainEnd>,
    ) -> Certificates {
        let mut peers: SmallMap<&NodeId, &ChainEnd> = SmallMap::new();
        for end in shown {
            if let Identity::Node(id) = &end.who {
                // A node can have two connections while one replaces the other. The later expiry
                // date counts.
                let known = peers.entry(id).or_insert(end);
                if end.not_after > known.not_after {
                    *known = end;
                }
            }
        }
        Certificates {
            own: self.own_end.status(self.own.to_string(), now),
            ca: self.ca_dates.status(now),
            peers: peers.into_iter().map(|(id, end)| end.status(id.to_string(), now)).collect(),
        }
    }
}

/// Returns the cryptography that was built in.
#[cfg(any(feature = "ring", feature = "aws-lc-rs"))]
pub fn provider() -> CryptoProvider {
    #[cfg(feature = "aws-lc-rs")]
    let mut provider = rustls::crypto::aws_lc_rs::default_provider();
    #[cfg(not(feature = "aws-lc-rs"))]
    #[allow(
        deprecated,
        reason = "later versions of rustls warn that ring has no post-quantum algorithms"
    )]
    let mut provider = rustls::crypto::ring::default_provider();
    // A server of rustls chooses P-384 whenever both ends have it, whatever their order. A
    // handshake then takes several times as long, and nodes with little processor time do not
    // recover from a crowd of clients that reconnect. TLS 1.3 requires P-256 of every peer.
    provider.kx_groups.retain(|group| group.name() != rustls::NamedGroup::secp384r1);
    provider
}

/// Parsed PEM text. The parts match each other.
struct Material {
    key: Arc<CertifiedKey>,
    roots: Arc<RootCertStore>,
    cas: Vec<Parsed>,
    provider: Arc<CryptoProvider>,
}

impl Material {
    fn from_pem(tls: &Tls, provider: Arc<CryptoProvider>) -> Result<Material, ConfigError> {
        let chain = pem::certificates(&tls.cert).map_err(|why| bad("cert", why))?;
        let key = pem::private_key(&tls.key).map_err(|why| bad("key", why))?;
        let mut roots = RootCertStore::empty();
        let mut cas = Vec::new();
        for (line, certificate) in pem::certificates(&tls.ca).map_err(|why| bad("ca", why))? {
            cas.extend(Parsed::new(&certificate));
            roots.add(certificate).map_err(|error| {
                let what = match &error {
                    Error::InvalidCertificate(error) => explain::certificate(error),
                    error => error.to_string(),
                };
                bad("ca", format!("line {line}: the certificate cannot be used as a CA: {what}"))
            })?;
        }
        let refusal = pem::unusable(&key);
        let key = provider.key_provider.load_private_key(key).map_err(|_| bad("key", refusal))?;
        let key =
            CertifiedKey::new(chain.into_iter().map(|(_, certificate)| certificate).collect(), key);
        own::check_key(&key).map_err(|(part, why)| bad(part, why))?;
        Ok(Material { key: Arc::new(key), roots: Arc::new(roots), cas, provider })
    }

    fn own_certificate(
        &self,
    ) -> Result<(&CertificateDer<'static>, &[CertificateDer<'static>]), ConfigError> {
        self.key.cert.split_first().ok_or_else(|| bad("cert", "it holds no certificate".into()))
    }

    fn check_name(&self, own: &Identity) -> Result<(), ConfigError> {
        let (certificate, _) = self.own_certificate()?;
        own::check_kind(certificate).map_err(|(part, why)| bad(part, why))?;
        let found = match own {
            Identity::Node(_) => node(certificate).map(Identity::Node),
            Identity::Client(_) => of_certificate(certificate),
        };
        let found = found.map_err(|error| bad("cert", error.to_string()))?;
        if found == *own {
            return Ok(());
        }
        let remedy = match own {
            Identity::Node(own) => format!(
                "this node is {own} (`nodeId`): give the certificate of {own}, or call this node \
                 {found}"
            ),
            Identity::Client(client) => {
                format!("this client is {client}: give one with the URI SAN `{}`", own.uri())
            }
        };
        Err(bad("cert", format!("it is the certificate of {found}, and {remedy}")))
    }

    /// Checks whether a peer with the same CA certificates would accept our certificate.
    fn check_chain(&self, own: &Identity) -> Result<(), ConfigError> {
        let (certificate, intermediates) = self.own_certificate()?;
        let Err(error) = self.verify(own, intermediates, None) else { return Ok(()) };
        let first = Parsed::new(certificate).ok_or_else(|| bad("cert", error.to_string()))?;
        let (others, now) = (Parsed::all(intermediates), UnixTime::now().as_secs());
        let algorithms = self.provider.signature_verification_algorithms.all;
        let path =
            Search { others: &others, cas: &self.cas, are_all_cas_known: true, algorithms, now }
                .best_path(&first);
        let verify =
            |intermediates: &[_], issuer: Option<&_>| self.verify(own, intermediates, issuer);
        Err(bad("cert", own::explain_refusal(error, &path, verify)))
    }

    /// Verifies our certificate for each of its uses: against one issuer, or else against the
    /// trusted CAs.
    fn verify(
        &self,
        own: &Identity,
        intermediates: &[CertificateDer<'static>],
        issuer: Option<&Parsed>,
    ) -> Result<(), Error> {
        few(intermediates)?;
        let (certificate, now) = (self.key.end_entity_cert()?, UnixTime::now());
        let mut roots = self.roots.clone();
        if let Some(issuer) = issuer {
            let mut only = RootCertStore::empty();
            only.add(issuer.der.clone())?;
            roots = Arc::new(only);
        }
        if matches!(own, Identity::Node(_)) {
            let parsed = ParsedCertificate::try_from(certificate)?;
            let algorithms = self.provider.signature_verification_algorithms.all;
            verify_server_cert_signed_by_trust_anchor(
                &parsed,
                &roots,
                intermediates,
                now,
                algorithms,
            )?;
        }
        let verifier =
            WebPkiClientVerifier::builder_with_provider(roots, self.provider.clone()).build();
        let verifier = verifier.map_err(|error| Error::General(error.to_string()))?;
        verifier.verify_client_cert(certificate, intermediates, now).map(drop)
    }

    /// Returns the CA that ends last, of those that accept our certificate.
    fn own_ca(&self, own: &Identity) -> Option<&Parsed> {
        let intermediates = self.key.cert.get(1..)?;
        let accepts =
            |ca: &&Parsed| self.cas.len() == 1 || self.verify(own, intermediates, Some(ca)).is_ok();
        self.cas.iter().filter(accepts).max_by_key(|ca| ca.not_after())
    }

    fn client_verifier(&self) -> Result<Arc<dyn ClientCertVerifier>, ConfigError> {
        WebPkiClientVerifier::builder_with_provider(self.roots.clone(), self.provider.clone())
            .build()
            .map_err(|error| bad("ca", error.to_string()))
    }

    fn policy(self, own: &Identity) -> Result<Policy, ConfigError> {
        let unusable = |error: Error| {
            bad("key", format!("the cryptography at hand cannot do TLS 1.3: {error}"))
        };
        let resolver = Arc::new(SingleCertAndKey::from(self.key.clone()));
        let dialler = Arc::new(VerifyClient { chain: self.client_verifier()? });
        let own_end = dialler.end_of(own.clone(), &self.key.cert, UnixTime::now().as_secs());
        let own_end = own_end
            .ok_or_else(|| bad("cert", explain::certificate(&CertificateError::BadEncoding)))?;
        let ca_dates = CaDates::new(&self.cas, self.own_ca(own));

        let mut server = ServerConfig::builder_with_provider(self.provider.clone())
            .with_protocol_versions(&[&TLS13])
            .map_err(unusable)?
            .with_client_cert_verifier(dialler.clone())
            .with_cert_resolver(resolver.clone());
        server.alpn_protocols = [ALPN.to_vec()].into();
        server.key_log = Arc::new(NoKeyLog);
        // No session resumption and no early data.
        server.session_storage = Arc::new(NoServerSessionStorage {});
        server.send_tls13_tickets = 0;
        server.max_tls13_tickets = 0;
        server.max_early_data_size = 0;
        server.send_half_rtt_data = false;

        let algorithms = self.provider.signature_verification_algorithms;
        let listener = Arc::new(AcceptNodes { roots: self.roots, algorithms });
        let mut client = ClientConfig::builder_with_provider(self.provider)
            .with_protocol_versions(&[&TLS13])
            .map_err(unusable)?
            .dangerous() // The interface for custom verifiers has this name.
            .with_custom_certificate_verifier(listener.clone())
            .with_client_cert_resolver(resolver);
        client.alpn_protocols = [ALPN.to_vec()].into();
        client.key_log = Arc::new(NoKeyLog);
        client.resumption = Resumption::disabled();
        client.enable_early_data = false;
        client.enable_sni = false;

        Ok(Policy {
            own: own.clone(),
            server: Arc::new(server),
            client: Arc::new(client),
            dialler,
            listener,
            own_end,
            cas: self.cas.into(),
            ca_dates,
        })
    }
}

/// Check of a client's certificate by the server: a path to a trusted CA, and a name.
#[derive(Debug)]
struct VerifyClient {
    chain: Arc<dyn ClientCertVerifier>,
}

impl VerifyClient {
    fn end_of(&self, who: Identity, chain: &[CertificateDer<'_>], now: u64) -> Option<ChainEnd> {
        let (certificate, intermediates) = chain.split_first()?;
        ChainEnd::find(who, chain, now, |seconds| {
            let time = UnixTime::since_unix_epoch(Duration::from_secs(seconds));
            self.chain.verify_client_cert(certificate, intermediates, time).is_ok()
        })
    }
}

impl ClientCertVerifier for VerifyClient {
    fn offer_client_auth(&self) -> bool {
        true
    }

    fn client_auth_mandatory(&self) -> bool {
        true
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        self.chain.root_hint_subjects()
    }

    fn verify_client_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        few(intermediates)?;
        let verified = self.chain.verify_client_cert(end_entity, intermediates, now)?;
        of_certificate(end_entity).map_err(refused)?;
        Ok(verified)
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Err(PeerIncompatible::SupportedVersionsExtensionRequired.into())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.chain.verify_tls13_signature(message, cert, dss)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.chain.supported_verify_schemes()
    }
}

/// Check of a server's certificate by the client: a path to a trusted CA, and the name of a node.
/// The engine checks whether it is the node that was dialled.
#[derive(Debug)]
struct AcceptNodes {
    roots: Arc<RootCertStore>,
    algorithms: WebPkiSupportedAlgorithms,
}

impl ServerCertVerifier for AcceptNodes {
    fn verify_server_cert(
        &self,
        end_entity: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _ocsp_response: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        few(intermediates)?;
        let parsed = ParsedCertificate::try_from(end_entity)?;
        let algorithms = self.algorithms.all;
        verify_server_cert_signed_by_trust_anchor(
            &parsed,
            &self.roots,
            intermediates,
            now,
            algorithms,
        )?;
        node(end_entity).map_err(refused)?;
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Err(PeerIncompatible::ServerTlsVersionIsDisabledByOurConfig.into())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        dss: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, cert, dss, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

fn few(intermediates: &[CertificateDer<'_>]) -> Result<(), Error> {
    let found = intermediates.len();
    let most = MAX_INTERMEDIATES;
    if found > most { Err(other(TooMany { found, most })) } else { Ok(()) }
}

fn node(certificate: &CertificateDer<'_>) -> Result<NodeId, IdentityError> {
    match of_certificate(certificate)? {
        Identity::Node(id) => Ok(id),
        Identity::Client(client) => Err(IdentityError::NotANode { client }),
    }
}

/// Wraps an identity error in an error of rustls. [`explain`] unwraps it. The peer receives the
/// alert `certificate_unknown`.
fn refused(error: IdentityError) -> Error {
    other(error)
}

fn other(error: impl core::error::Error + Send + Sync + 'static) -> Error {
    CertificateError::Other(OtherError(Arc::new(error))).into()
}

fn bad(part: &'static str, why: String) -> ConfigError {
    ConfigError::BadTls { part, why }
}
