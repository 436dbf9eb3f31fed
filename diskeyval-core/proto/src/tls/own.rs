//! Checks of this node's own certificate, with errors more precise than those of a peer.

use alloc::format;
use alloc::string::String;
use alloc::vec;

use rustls::pki_types::CertificateDer;
use rustls::sign::CertifiedKey;
use rustls::{Error, InconsistentKeys};

use super::{explain, validity};

/// Invalid part of the TLS configuration, and what is wrong with it.
type Wrong = (&'static str, String);

/// Checks that the first certificate can be parsed and belongs to the private key.
pub(super) fn check_key(key: &CertifiedKey) -> Result<(), Wrong> {
    let error = match key.keys_match() {
        // Some providers do not reveal the public key, so it cannot be compared.
        Ok(()) | Err(Error::InconsistentKeys(InconsistentKeys::Unknown)) => return Ok(()),
        Err(error) => error,
    };
    let belongs = |one: &CertificateDer<'static>| {
        CertifiedKey::new(vec![one.clone()], key.key.clone()).keys_match().is_ok()
    };
    if let Some(place) = key.cert.iter().position(belongs) {
        let place = place + 1;
        return Err((
            "cert",
            format!(
                "its certificates stand in the wrong order: the one that belongs to the key is number {place}: put it \
                 first, and the intermediates after it"
            ),
        ));
    }
    if let Some(first) = key.cert.first() {
        check_kind(first)?;
    }
    Err(match &error {
        Error::InvalidCertificate(error) => ("cert", explain::certificate(error)),
        _ => (
            "key",
            "it does not belong to the certificate in `cert`: give the key that was made with it".into(),
        ),
    })
}

/// Refuses the certificate of a CA, a common mistake. Check this before the name in the certificate.
pub(super) fn check_kind(certificate: &CertificateDer<'_>) -> Result<(), Wrong> {
    if validity::is_ca(certificate) {
        return Err(("cert", explain::by_name("CaUsedAsEndEntity")));
    }
    Ok(())
}

/// Explains a missing link to a CA, and names the issuer whose certificate may be missing.
pub(super) fn unknown_issuer(chain: &[CertificateDer<'_>]) -> String {
    let issuer = chain.last().map(validity::issuer).unwrap_or_default();
    let error = explain::certificate(&rustls::CertificateError::UnknownIssuer);
    format!("{error}; if {issuer} is an intermediate, add its certificate after this one")
}
