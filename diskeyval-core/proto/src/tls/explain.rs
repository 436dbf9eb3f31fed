//! Explanations of TLS errors: which side refuses what, and what to do.

use alloc::format;
use alloc::string::{String, ToString};
use core::fmt;
use core::time::Duration;

use rustls::{
    AlertDescription, CertificateError, Error, InvalidMessage, OtherError, PeerIncompatible,
};
use x509_cert::der::asn1::ObjectIdentifier;
use x509_cert::der::{DateTime, Decode, SliceReader};

use crate::identity::IdentityError;
use crate::types::{CloseReason, DialError};

const ONE_CA: &str = "all members and clients need certificates of one CA, and that CA in `ca`; \
                      or else the same secret";
const CLOCKS: &str = "issue a new one, or set the clocks of both machines right";
const UNSUPPORTED: &str = "it is signed in a way that is not supported";

impl From<&Error> for DialError {
    /// Returns the reason for a dial whose handshake has failed.
    fn from(error: &Error) -> DialError {
        let why = explain(error);
        if is_refusal(error) { DialError::Tls(why) } else { DialError::Handshake(why) }
    }
}

impl From<&Error> for CloseReason {
    /// Returns the reason for an open connection that has failed.
    fn from(error: &Error) -> CloseReason {
        let why = explain(error);
        if is_refusal(error) { CloseReason::Tls(why) } else { CloseReason::Broken(why) }
    }
}

/// Returns `true` if one end does not accept the certificate or the protocol of the other.
fn is_refusal(error: &Error) -> bool {
    use AlertDescription as Alert;
    match error {
        Error::AlertReceived(alert) => matches!(
            alert,
            Alert::UnknownCA
                | Alert::CertificateExpired
                | Alert::CertificateRequired
                | Alert::NoCertificate
                | Alert::DecryptError
                | Alert::UnsupportedCertificate
                | Alert::CertificateUnknown
                | Alert::BadCertificate
                | Alert::CertificateRevoked
                | Alert::AccessDenied
                | Alert::ProtocolVersion
                | Alert::NoApplicationProtocol
        ),
        Error::InvalidCertificate(_)
        | Error::NoCertificatesPresented
        | Error::InvalidMessage(
            InvalidMessage::CertificatePayloadTooLarge | InvalidMessage::HandshakePayloadTooLarge,
        )
        | Error::PeerIncompatible(_)
        | Error::NoApplicationProtocol => true,
        _ => false,
    }
}

/// Explains a TLS error for people: which side refuses what, and what to do. For the engine,
/// convert the error into a [`DialError`] or a [`CloseReason`], which also have its kind.
pub fn explain(error: &Error) -> String {
    match error {
        Error::InvalidCertificate(error) => {
            use CertificateError as E;
            // The error does not say which certificate of the chain it is about.
            let which = match error {
                E::ExpiredContext { .. }
                | E::NotValidYetContext { .. }
                | E::InvalidPurposeContext { .. }
                | E::UnsupportedSignatureAlgorithmContext { .. }
                | E::UnsupportedSignatureAlgorithmForPublicKeyContext { .. } => {
                    ", or an intermediate that came with it"
                }
                _ => "",
            };
            format!(
                "this end refuses the certificate of the other end{which}: {}",
                certificate(error)
            )
        }
        Error::NoCertificatesPresented => {
            format!("this end refuses the other end: {}", IdentityError::NoCertificate)
        }
        Error::AlertReceived(alert) => received(*alert),
        Error::InvalidMessage(
            InvalidMessage::CertificatePayloadTooLarge | InvalidMessage::HandshakePayloadTooLarge,
        ) => "this end refuses the certificates of the other end: they are too large: send only \
              its own and the intermediates that are needed"
            .to_string(),
        Error::InvalidMessage(what) => format!(
            "what came from the other end is not TLS ({what:?}): something else listens at this \
             address, or something that speaks plain text dialled us; nodes speak TLS 1.3 only"
        ),
        Error::PeerIncompatible(
            PeerIncompatible::SupportedVersionsExtensionRequired
            | PeerIncompatible::ServerTlsVersionIsDisabledByOurConfig
            | PeerIncompatible::Tls12NotOffered
            | PeerIncompatible::Tls12NotOfferedOrEnabled,
        ) => "this end refuses the other end, which does not speak TLS 1.3: use a program that \
              does"
            .to_string(),
        Error::PeerIncompatible(what) => format!(
            "this end and the other end have nothing in common to speak TLS by ({what:?}): use \
             programs of about the same age"
        ),
        Error::NoApplicationProtocol => "this end refuses the other end, which speaks TLS but not \
                                         the protocol of diskeyval: is it another program, or a \
                                         wrong port?"
            .to_string(),
        Error::PeerMisbehaved(what) => format!("the other end broke the rules of TLS ({what:?})"),
        Error::DecryptError => "what came from the other end was changed on the way".to_string(),
        Error::FailedToGetCurrentTime => {
            "this machine does not know the time: set its clock right".to_string()
        }
        other => other.to_string(),
    }
}

/// Explains what is wrong with a certificate, and what to do.
pub(super) fn certificate(error: &CertificateError) -> String {
    match error {
        CertificateError::UnknownIssuer => format!("it is signed by no CA in `ca`: {ONE_CA}"),
        CertificateError::BadSignature => format!(
            "a signature is not by the key that it should be by (is there a second CA of the same \
             name? Is a key of the kind RSA shorter than 2048 bits?): {ONE_CA}"
        ),
        CertificateError::ExpiredContext { not_after, .. } => {
            format!("it expired on {}: {CLOCKS}", date(not_after.as_secs()))
        }
        CertificateError::Expired => format!("it expired: {CLOCKS}"),
        CertificateError::NotValidYetContext { not_before, .. } => {
            format!("it becomes valid only on {}: {CLOCKS}", date(not_before.as_secs()))
        }
        CertificateError::NotValidYet => format!("it is not valid yet: {CLOCKS}"),
        CertificateError::InvalidPurpose | CertificateError::InvalidPurposeContext { .. } => {
            format!(
                "it is not made for this use ({error}): a node needs the extended key usages \
                 serverAuth and clientAuth, a client clientAuth (or none may be named at all)"
            )
        }
        CertificateError::BadEncoding => "it cannot be understood: issue a new one".to_string(),
        CertificateError::Revoked => "it is revoked: issue a new one".to_string(),
        CertificateError::UnsupportedSignatureAlgorithmContext {
            signature_algorithm_id, ..
        } => match unsupported_hash(signature_algorithm_id) {
            Some(hash) => {
                format!("{UNSUPPORTED}, with the hash {hash}: have it signed with SHA-256")
            }
            None => {
                format!(
                    "{UNSUPPORTED}: have it signed with SHA-256, by a key of the kind ECDSA P-256"
                )
            }
        },
        CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext { .. } => {
            format!(
                "{UNSUPPORTED}, by a key of another kind: give its issuer a key of the kind ECDSA \
                 P-256"
            )
        }
        CertificateError::Other(OtherError(other)) => {
            if other.is::<IdentityError>() || other.is::<TooMany>() {
                other.to_string()
            } else {
                by_name(&other.to_string())
            }
        }
        other => format!("{other}: issue a new one"),
    }
}

/// Returns the hash of a signature algorithm, if the hash is why that may be refused. `id` begins
/// with the object identifier.
fn unsupported_hash(id: &[u8]) -> Option<&'static str> {
    let oid: ObjectIdentifier = Decode::decode(&mut SliceReader::new(id).ok()?).ok()?;
    Some(match oid.to_string().as_str() {
        "1.2.840.113549.1.1.4" => "MD5",
        "1.2.840.10045.4.1" | "1.2.840.113549.1.1.5" => "SHA-1",
        "1.2.840.10045.4.3.1" | "1.2.840.113549.1.1.14" => "SHA-224",
        "1.2.840.10045.4.3.4" => "SHA-512",
        _ => return None,
    })
}

/// Returns the name of an error that rustls passes on from its certificate parser.
pub(super) fn name_of(error: &CertificateError) -> Option<String> {
    if let CertificateError::Other(OtherError(other)) = error {
        Some(other.to_string())
    } else {
        None
    }
}

/// Error: a peer sent more intermediate certificates than allowed.
#[derive(Debug)]
pub(super) struct TooMany {
    pub(super) found: usize,
    pub(super) most: usize,
}

impl fmt::Display for TooMany {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} certificates come with it, and no more than {} are looked at: send only its own \
             and the intermediates that are needed",
            self.found, self.most
        )
    }
}

impl core::error::Error for TooMany {}

/// Explains an error of the certificate parser that rustls uses. The type of the error belongs to a
/// crate that is not a dependency, so it is identified by its name.
pub(super) fn by_name(name: &str) -> String {
    const ANEW: &str = "issue a new one";
    const ONLY: &str = "send only its own and the intermediates that are needed";
    let (what, remedy) = match name {
        "CaUsedAsEndEntity" => {
            ("it is that of a CA", "issue one that is not (basic constraints, CA:FALSE)")
        }
        "EndEntityUsedAsCa" => (
            "what has signed it is itself no CA's certificate",
            "have it signed by a CA, or by an intermediate",
        ),
        "ExtensionValueInvalid" => ("an extension of it cannot be understood", ANEW),
        "MaximumNameConstraintComparisonsExceeded"
        | "MaximumPathBuildCallsExceeded"
        | "MaximumPathDepthExceeded"
        | "MaximumSignatureChecksExceeded" => {
            ("the path from it to a CA in `ca` is too long, or has loops", ONLY)
        }
        "NameConstraintViolation" => (
            "it has a name that its CA may not give (name constraints)",
            "have it issued by one that may",
        ),
        "PathLenConstraintViolated" => {
            ("there are more CAs in its path than one of them allows (path length)", ONLY)
        }
        "SignatureAlgorithmMismatch" => ("it names two ways of signing", ANEW),
        "UnsupportedCertVersion" => (
            "it is not of X.509 version 3",
            "issue it with extensions (`openssl x509 -req` takes them from a file: `-extfile`)",
        ),
        "UnsupportedCriticalExtension" => {
            ("it has an extension that is critical and not known here", ANEW)
        }
        other => return format!("{other}: {ANEW}"),
    };
    format!("{what}: {remedy}")
}

/// Explains an alert from the peer.
fn received(alert: AlertDescription) -> String {
    match alert {
        AlertDescription::UnknownCA => {
            format!(
                "the other end refuses our certificate, for it does not know the CA that signed \
                 it: {ONE_CA}"
            )
        }
        AlertDescription::CertificateExpired => format!(
            "the other end refuses our certificate, which by its clock has expired or is not \
             valid yet, or an intermediate that comes with it: {CLOCKS}"
        ),
        AlertDescription::CertificateRequired | AlertDescription::NoCertificate => {
            "the other end refuses us, for we presented no certificate: give this end a \
             certificate and a key of the cluster's CA"
                .to_string()
        }
        AlertDescription::DecryptError => format!(
            "the other end refuses our certificate, for a signature is not by the key that it \
             should be by (is there a second CA of the same name? Is a key of the kind RSA \
             shorter than 2048 bits?): {ONE_CA}"
        ),
        AlertDescription::UnsupportedCertificate => {
            "the other end refuses our certificate as not made for this use: a node needs the \
             extended key usages serverAuth and clientAuth, a client clientAuth (or none may be \
             named at all)"
                .to_string()
        }
        AlertDescription::CertificateUnknown => "the other end refuses our certificate: most \
                                                 often it names nobody, or several, or a client \
                                                 where a node is wanted; its log says more"
            .to_string(),
        AlertDescription::BadCertificate
        | AlertDescription::CertificateRevoked
        | AlertDescription::AccessDenied => {
            format!("the other end refuses our certificate ({alert:?}): its log says why")
        }
        AlertDescription::ProtocolVersion => "the other end refuses TLS 1.3, and nothing else is \
                                              spoken here: use a program that speaks it"
            .to_string(),
        AlertDescription::HandshakeFailure | AlertDescription::InsufficientSecurity => format!(
            "the other end finds nothing in common to speak TLS by ({alert:?}): use programs of \
             about the same age"
        ),
        AlertDescription::NoApplicationProtocol => "the other end refuses us, for it speaks \
                                                    another protocol over TLS: is it another \
                                                    program, or a wrong port?"
            .to_string(),
        other => format!("the other end broke TLS off ({other:?}): its log says why"),
    }
}

/// Formats a date and time. A relative time would make each message different, and callers that
/// report each message once would repeat it.
pub(super) fn date(seconds: u64) -> String {
    DateTime::from_unix_duration(Duration::from_secs(seconds))
        .map_or_else(|_| format!("the second {seconds} after 1970"), |date| date.to_string())
}
