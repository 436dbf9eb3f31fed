//! When certificates and their chains expire.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use rustls::pki_types::CertificateDer;
use x509_cert::Certificate;
use x509_cert::der::Decode;
use x509_cert::ext::pkix::BasicConstraints;

use super::explain::date;
use crate::identity::Identity;
use crate::small::SmallSort;
use crate::types::CertificateStatus;

const DAY: i64 = 86_400;

/// When the certificates of a node or client stop being accepted: at the end of the earliest one
/// that is needed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChainEnd {
    pub(super) who: Identity,
    /// In seconds since 1970.
    pub(super) not_after: u64,
    /// The subject of the intermediate that ends then.
    pub(super) intermediate: Option<String>,
}

impl ChainEnd {
    /// Finds the end of a chain. `is_accepted` says whether it has a path to a CA at a time, in
    /// seconds since 1970.
    ///
    /// An intermediate is needed if the chain is refused once it has expired. So spare, renewed and
    /// cross-signed ones count as they do in a handshake, in any order.
    pub(super) fn find(
        who: Identity,
        chain: &[CertificateDer<'_>],
        now: u64,
        is_accepted: impl Fn(u64) -> bool,
    ) -> Option<ChainEnd> {
        let (own, others) = chain.split_first()?;
        let (not_after, others) = (Parsed::new(own)?.not_after(), Parsed::all(others));
        let mut ends: Vec<u64> = others.iter().map(Parsed::not_after).collect();
        ends.retain(|end| (now..not_after).contains(end));
        ends.small_sort();
        let Some(end) = ends.into_iter().find(|end| !is_accepted(end + 1)) else {
            return Some(ChainEnd { who, not_after, intermediate: None });
        };
        let intermediate =
            others.iter().find(|other| other.not_after() == end).map(Parsed::subject);
        Some(ChainEnd { who, not_after: end, intermediate })
    }

    pub(super) fn status(&self, name: String, now: u64) -> CertificateStatus {
        CertificateStatus {
            intermediate: self.intermediate.clone(),
            ..status(name, self.not_after, now)
        }
    }
}

/// Returns the earliest end for each name of a client. `now` is in seconds since 1970.
pub fn client_certificates<'c>(
    shown: impl IntoIterator<Item = &'c ChainEnd>,
    now: u64,
) -> Vec<CertificateStatus> {
    let mut earliest = alloc::collections::BTreeMap::new();
    for end in shown {
        if let Identity::Client(name) = &end.who {
            // The replicas of a service share a name, and each may have a certificate of its own.
            let known = earliest.entry(name).or_insert(end);
            if end.not_after < known.not_after {
                *known = end;
            }
        }
    }
    earliest.into_iter().map(|(name, end)| end.status(name.clone(), now)).collect()
}

/// The subjects and expiry dates of trusted CA certificates.
#[derive(Clone, Debug, Default)]
pub struct CaDates(Vec<(String, u64, bool)>);

impl CaDates {
    /// Leaves out a certificate that stands beside its renewal.
    pub(super) fn new(cas: &[Parsed], needed: Option<&Parsed>) -> CaDates {
        let is_renewed = |ca: &Parsed| {
            cas.iter().any(|other| other.is_same_ca(ca) && other.not_after() > ca.not_after())
        };
        let is_needed = |ca: &Parsed| needed.is_some_and(|needed| needed.is_same_ca(ca));
        let cas = cas.iter().filter(|ca| !is_renewed(ca));
        CaDates(cas.map(|ca| (ca.subject(), ca.not_after(), is_needed(ca))).collect())
    }

    /// Returns their status, without those that have expired and are not needed.
    pub fn status(&self, now: u64) -> Vec<CertificateStatus> {
        let shown =
            self.0.iter().filter(|(_, not_after, is_needed)| *is_needed || now <= *not_after);
        shown.map(|(name, not_after, _)| status(name.clone(), *not_after, now)).collect()
    }
}

/// Says which certificate has expired and when, if one has. `whose` names the owner of the chain.
pub fn describe_expiry(whose: &str, certificate: &CertificateStatus) -> Option<String> {
    let which = match &certificate.intermediate {
        Some(subject) => format!("the intermediate certificate {subject} of {whose}"),
        None => format!("the certificate of {whose}"),
    };
    (certificate.days_left < 0)
        .then(|| format!("{which} has expired on {}", date(certificate.not_after)))
}

/// Returns the status of a certificate at a time, in seconds since 1970.
pub(super) fn status(name: String, not_after: u64, now: u64) -> CertificateStatus {
    let seconds = |time| i64::try_from(time).unwrap_or(i64::MAX);
    let days_left = seconds(not_after).saturating_sub(seconds(now)).div_euclid(DAY);
    CertificateStatus { name, not_after, days_left, intermediate: None }
}

/// A certificate, as bytes and as fields.
#[derive(Clone, Debug)]
pub(super) struct Parsed {
    pub(super) der: CertificateDer<'static>,
    pub(super) x509: Certificate,
}

impl Parsed {
    pub(super) fn new(der: &CertificateDer<'_>) -> Option<Parsed> {
        Some(Parsed { x509: Certificate::from_der(der).ok()?, der: der.clone().into_owned() })
    }

    /// Returns those that can be parsed.
    pub(super) fn all(certificates: &[CertificateDer<'_>]) -> Vec<Parsed> {
        certificates.iter().filter_map(Parsed::new).collect()
    }

    pub(super) fn subject(&self) -> String {
        self.x509.tbs_certificate().subject().to_string()
    }

    pub(super) fn issuer(&self) -> String {
        self.x509.tbs_certificate().issuer().to_string()
    }

    pub(super) fn not_before(&self) -> u64 {
        self.x509.tbs_certificate().validity().not_before.to_unix_duration().as_secs()
    }

    pub(super) fn not_after(&self) -> u64 {
        self.x509.tbs_certificate().validity().not_after.to_unix_duration().as_secs()
    }

    pub(super) fn is_valid_at(&self, now: u64) -> bool {
        (self.not_before()..=self.not_after()).contains(&now)
    }

    /// Returns `true` for the certificate of a CA, which a node cannot use as its own.
    pub(super) fn is_ca(&self) -> bool {
        let constraints = self.x509.tbs_certificate().get_extension::<BasicConstraints>();
        matches!(constraints, Ok(Some((_, constraints))) if constraints.ca)
    }

    /// Returns `true` if it is its own issuer.
    pub(super) fn is_root(&self) -> bool {
        self.x509.tbs_certificate().subject() == self.x509.tbs_certificate().issuer()
    }

    /// Returns `true` if both have the same subject and key, so that each can stand for the other.
    pub(super) fn is_same_ca(&self, other: &Parsed) -> bool {
        let (one, other) = (self.x509.tbs_certificate(), other.x509.tbs_certificate());
        one.subject() == other.subject()
            && one.subject_public_key_info() == other.subject_public_key_info()
    }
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
