//! Checks of this node's own certificate, with errors more precise than those of a peer.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec;
use alloc::vec::Vec;
use core::mem::discriminant;

use rustls::pki_types::CertificateDer;
use rustls::sign::CertifiedKey;
use rustls::{CertificateError, Error, InconsistentKeys};
use x509_cert::ext::pkix::name::GeneralName;
use x509_cert::ext::pkix::{NameConstraints, SubjectAltName};

use super::explain;
use super::path::Path;
use super::validity::Parsed;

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
                "its certificates stand in the wrong order: the one that belongs to the key is \
                 number {place}: put it first, and the intermediates after it"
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
            "it does not belong to the certificate: give the key that was made with it".into(),
        ),
    })
}

/// Refuses the certificate of a CA, a common mistake. Check this before the name in the
/// certificate.
pub(super) fn check_kind(certificate: &CertificateDer<'_>) -> Result<(), Wrong> {
    if Parsed::new(certificate).is_some_and(|parsed| parsed.is_ca()) {
        return Err(("cert", explain::by_name("CaUsedAsEndEntity")));
    }
    Ok(())
}

/// Explains why peers would refuse a chain, and names the certificate that is at fault.
///
/// `verify` checks the certificate with some intermediates: against one given issuer, or else
/// against the trusted CAs.
pub(super) fn explain_refusal(
    error: Error,
    path: &Path<'_>,
    verify: impl Fn(&[CertificateDer<'static>], Option<&Parsed>) -> Result<(), Error>,
) -> String {
    use CertificateError::{ExpiredContext, NotValidYetContext, UnknownIssuer};

    let intermediates: Vec<_> = path.members[1..].iter().map(|member| member.der.clone()).collect();
    // rustls ranks a wrong date above all else, even that of an intermediate that is not needed.
    let error = match error {
        Error::InvalidCertificate(ExpiredContext { .. } | NotValidYetContext { .. }) => {
            verify(&intermediates, None).err().unwrap_or(error)
        }
        error => error,
    };
    let Error::InvalidCertificate(error) = error else { return error.to_string() };
    let why = explain::certificate(&error);
    if error == UnknownIssuer {
        let issuer = path.members[intermediates.len()].issuer();
        return format!(
            "{why}; if {issuer} is an intermediate, add its certificate after this one"
        );
    }
    match explain::name_of(&error).as_deref() {
        Some("NameConstraintViolation") => return unsupported_constraint(path).unwrap_or(why),
        // These concern a certificate together with its issuers.
        Some("EndEntityUsedAsCa" | "PathLenConstraintViolated") => return why,
        _ if matches!(&error, CertificateError::Other(other) if other.0.is::<explain::TooMany>()) =>
        {
            return why;
        }
        _ => {}
    }
    // The certificate at fault is the first whose issuer cannot stand in for the CA.
    let is_sound =
        |place: &usize| verify(&intermediates[..*place], Some(path.members[place + 1])).is_ok();
    match (0..intermediates.len()).take_while(is_sound).count() {
        0 => why,
        place => {
            format!(
                "its intermediate certificate {} is at fault: {why}",
                path.members[place].subject()
            )
        }
    }
}

/// Names a kind of name constraint that rustls does not evaluate, and for which it refuses every
/// name of that kind.
fn unsupported_constraint(path: &Path<'_>) -> Option<String> {
    let own = path.members[0].x509.tbs_certificate();
    let names = own.get_extension::<SubjectAltName>().ok().flatten().map(|(_, names)| names.0);
    let names =
        [names.unwrap_or_default(), vec![GeneralName::DirectoryName(own.subject().clone())]]
            .concat();
    path.members[1..].iter().chain(&path.ca).find_map(|issuer| {
        let (_, constraints) =
            issuer.x509.tbs_certificate().get_extension::<NameConstraints>().ok()??;
        let subtrees = constraints
            .permitted_subtrees
            .into_iter()
            .chain(constraints.excluded_subtrees)
            .flatten();
        let mut met = subtrees
            .filter(|tree| names.iter().any(|name| discriminant(name) == discriminant(&tree.base)));
        let kind = met.find_map(|tree| match tree.base {
            GeneralName::DnsName(_) | GeneralName::IpAddress(_) => None,
            GeneralName::UniformResourceIdentifier(_) => Some("URIs"),
            GeneralName::DirectoryName(_) => Some("directory names"),
            GeneralName::Rfc822Name(_) => Some("e-mail addresses"),
            _ => Some("other names"),
        })?;
        Some(format!(
            "its issuer {} has name constraints on {kind}, which are not supported: use an issuer \
             that constrains only DNS names and IP addresses",
            issuer.subject()
        ))
    })
}
