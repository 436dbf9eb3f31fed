//! The certificates of the Redis port. Its clients use other TLS libraries, and may have a CA that
//! the node lacks.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;

use super::explain::date;
use super::path::Search;
use super::validity::{CaDates, Parsed, status};
use super::{Policy, own, pem};
use crate::types::CertificateStatus;

/// When the own certificate of the port expires.
#[derive(Clone, Debug)]
pub struct PortDates {
    own: CertificateStatus,
    /// The CA, if it is known and ends first.
    ca: CaDates,
}

impl PortDates {
    /// Returns the status of the chain, and perhaps of its CA. `now` is in seconds since 1970.
    pub fn status(&self, now: u64) -> Vec<CertificateStatus> {
        let days_left = status(String::new(), self.own.not_after, now).days_left;
        [CertificateStatus { days_left, ..self.own.clone() }]
            .into_iter()
            .chain(self.ca.status(now))
            .collect()
    }
}

/// Checks that the first certificate of a chain belongs to the key, and that it and the
/// intermediates that it needs are valid now.
///
/// # Errors
/// The invalid part, `"cert"` or `"key"`, and what is wrong with it.
pub fn check_port(
    node: &Policy,
    chain: Vec<CertificateDer<'static>>,
    key: PrivateKeyDer<'static>,
    now: u64,
) -> Result<(CertifiedKey, PortDates), (&'static str, String)> {
    let (provider, unusable) = (node.server.crypto_provider(), pem::unusable(&key));
    let key = provider.key_provider.load_private_key(key).map_err(|_| ("key", unusable))?;
    let pair = CertifiedKey::new(chain, key);
    own::check_key(&pair)?;
    let first = pair.cert.first().and_then(Parsed::new);
    let first = first.ok_or(("cert", "it cannot be understood: issue a new one".into()))?;
    let (others, algorithms) =
        (Parsed::all(&pair.cert[1..]), provider.signature_verification_algorithms.all);
    let path =
        Search { others: &others, cas: &node.cas, are_all_cas_known: false, algorithms, now }
            .best_path(&first);
    check_dates("the certificate", &first, now).map_err(|why| ("cert", why))?;
    for intermediate in &path.members[1..] {
        check_dates(
            &format!("the intermediate certificate {}", intermediate.subject()),
            intermediate,
            now,
        )
        .map_err(|why| {
            ("cert", format!("{why}. If no client needs it, remove it from the file"))
        })?;
    }
    let end = path.first_to_end();
    let intermediate = (end.der != first.der).then(|| end.subject());
    let own = CertificateStatus { intermediate, ..status(first.subject(), end.not_after(), now) };
    let ca = Vec::from_iter(path.ca.filter(|ca| ca.not_after() < own.not_after).cloned());
    Ok((pair, PortDates { own, ca: CaDates::new(&ca, ca.first()) }))
}

/// Checks that one of the CA certificates for clients is valid now. An expired one may stay beside
/// its successor.
///
/// # Errors
/// What is wrong with the one that ends last.
pub fn check_client_cas(cas: &[CertificateDer<'_>], now: u64) -> Result<CaDates, String> {
    let cas = Parsed::all(cas);
    let best = cas.iter().max_by_key(|ca| (ca.is_valid_at(now), ca.not_after()));
    let best = best.ok_or("it cannot be understood: issue a new one")?;
    check_dates(&format!("the certificate {}", best.subject()), best, now)?;
    Ok(CaDates::new(&cas, Some(best)))
}

fn check_dates(name: &str, certificate: &Parsed, now: u64) -> Result<(), String> {
    let (from, until) = (certificate.not_before(), certificate.not_after());
    if now > until {
        return Err(format!("{name} has expired at {}: renew it, or set the clock", date(until)));
    }
    if now < from {
        return Err(format!("{name} is not valid before {}: wait, or set the clock", date(from)));
    }
    Ok(())
}
