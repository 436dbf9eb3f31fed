//! Subject, issuer and expiry date of certificates.

use alloc::format;
use alloc::string::{String, ToString};

use rustls::pki_types::CertificateDer;
use x509_cert::Certificate;
use x509_cert::der::Decode;
use x509_cert::ext::pkix::BasicConstraints;

use crate::identity::{Identity, of_certificate};
use crate::types::CertificateStatus;

const DAY: i64 = 86_400;

/// Returns the expiry time in seconds since 1970, or `None` if the certificate cannot be parsed. One that has
/// passed a handshake always can.
pub(super) fn not_after(certificate: &CertificateDer<'_>) -> Option<u64> {
    let parsed = Certificate::from_der(certificate).ok()?;
    Some(parsed.tbs_certificate().validity().not_after.to_unix_duration().as_secs())
}

/// Returns the subject.
pub(super) fn subject(certificate: &CertificateDer<'_>) -> String {
    Certificate::from_der(certificate)
        .map_or_else(|_| "(unreadable)".into(), |parsed| parsed.tbs_certificate().subject().to_string())
}

/// Returns the issuer.
pub(super) fn issuer(certificate: &CertificateDer<'_>) -> String {
    Certificate::from_der(certificate)
        .map_or_else(|_| "(unreadable)".into(), |parsed| parsed.tbs_certificate().issuer().to_string())
}

/// Returns `true` for the certificate of a CA, which a node cannot use as its own.
pub(super) fn is_ca(certificate: &CertificateDer<'_>) -> bool {
    let constraints = |parsed: Certificate| parsed.tbs_certificate().get_extension::<BasicConstraints>();
    matches!(Certificate::from_der(certificate).map(constraints), Ok(Ok(Some((_, constraints)))) if constraints.ca)
}

/// Checks that a certificate is valid at a time, in seconds since 1970. Returns its subject and its expiry date.
pub fn check_dates(certificate: &CertificateDer<'_>, now: u64) -> Result<(String, u64), String> {
    let parsed =
        Certificate::from_der(certificate).map_err(|error| format!("it is no certificate: {error}"))?;
    let validity = parsed.tbs_certificate().validity();
    let (from, until) = (validity.not_before, validity.not_after);
    if now > until.to_unix_duration().as_secs() {
        return Err(format!("the certificate has expired at {until}: renew it, or set the clock"));
    }
    if now < from.to_unix_duration().as_secs() {
        return Err(format!("the certificate is not valid before {from}: wait, or set the clock"));
    }
    Ok((subject(certificate), until.to_unix_duration().as_secs()))
}

/// Returns the earliest expiry date for each name of a client. `shown` has the `peer_certificates` of each open session, and `now` is in
/// seconds since 1970.
pub fn client_certificates<'c>(
    shown: impl IntoIterator<Item = Option<&'c [CertificateDer<'c>]>>,
    now: u64,
) -> alloc::vec::Vec<CertificateStatus> {
    let mut earliest = alloc::collections::BTreeMap::new();
    for certificate in shown.into_iter().filter_map(|chain| chain?.first()) {
        if let Ok(Identity::Client(name)) = of_certificate(certificate)
            && let Some(end) = not_after(certificate)
        {
            // The replicas of a service share a name, and each may have a certificate of its own.
            let known = earliest.entry(name).or_insert(end);
            *known = end.min(*known);
        }
    }
    earliest.into_iter().map(|(name, not_after)| status(name, not_after, now)).collect()
}

/// Returns the status of a certificate at a time, in seconds since 1970.
pub fn status(name: String, not_after: u64, now: u64) -> CertificateStatus {
    let seconds = |time| i64::try_from(time).unwrap_or(i64::MAX);
    let days_left = seconds(not_after).saturating_sub(seconds(now)).div_euclid(DAY);
    CertificateStatus { name, not_after, days_left }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn days_are_rounded_down_before_and_after_the_expiry() {
        let left = |not_after, now| status("n1".into(), not_after, now).days_left;
        let end = 20_000 * 86_400;
        assert_eq!(left(end, end - 30 * 86_400), 30);
        assert_eq!(left(end, end - 30 * 86_400 + 1), 29);
        assert_eq!(left(end, end), 0);
        assert_eq!(left(end, end + 1), -1);
        assert_eq!(left(end, end + 86_400), -1);
        assert_eq!(left(u64::MAX, 0), i64::MAX / 86_400);
    }
}
