//! Finds the certificates of a file that its first one needs.
//!
//! rustls says whether it accepts a chain, but not by which path, and it needs the CA. This search
//! names the certificate that is at fault, and serves the Redis port, whose CA only its clients may
//! have.

use alloc::vec;
use alloc::vec::Vec;

use rustls::pki_types::SignatureVerificationAlgorithm;
use x509_cert::der::{AnyRef, Decode, Encode, Reader, SliceReader};
use x509_cert::spki::AlgorithmIdentifierOwned;

use super::validity::Parsed;

/// A certificate and its issuers, as far as they are known.
#[derive(Clone)]
pub(super) struct Path<'c> {
    /// The certificate, and then its intermediates. Each is signed by the next.
    pub(super) members: Vec<&'c Parsed>,
    /// The CA that has signed the last member.
    pub(super) ca: Option<&'c Parsed>,
}

impl<'c> Path<'c> {
    /// Returns the member that expires first.
    pub(super) fn first_to_end(&self) -> &'c Parsed {
        self.members
            .iter()
            .min_by_key(|member| member.not_after())
            .expect("a path has its certificate")
    }
}

/// The certificates from which paths are made.
pub(super) struct Search<'c> {
    /// The certificates after the first one of a file. One that has signed itself is a CA.
    pub(super) others: &'c [Parsed],
    pub(super) cas: &'c [Parsed],
    /// Peers trust only `cas`, so a path that ends elsewhere is of no use even if it is valid.
    pub(super) are_all_cas_known: bool,
    pub(super) algorithms: &'c [&'c dyn SignatureVerificationAlgorithm],
    /// In seconds since 1970.
    pub(super) now: u64,
}

impl<'c> Search<'c> {
    /// Returns the best path: one that is valid now, leads to one of `cas`, and lasts long.
    pub(super) fn best_path(&self, certificate: &'c Parsed) -> Path<'c> {
        self.extend(vec![certificate])
    }

    fn extend(&self, members: Vec<&'c Parsed>) -> Path<'c> {
        let last = members[members.len() - 1];
        let is_issuer = |issuer: &&Parsed| self.has_signed(issuer, last);
        let cas = self.cas.iter().chain(self.others.iter().filter(|other| other.is_root()));
        let ended = cas.filter(is_issuer).map(|ca| Path { members: members.clone(), ca: Some(ca) });
        // CAs that have signed each other make a loop.
        let is_new =
            |other: &&Parsed| !other.is_root() && !members.iter().any(|one| one.is_same_ca(other));
        let longer = self.others.iter().filter(is_new).filter(is_issuer);
        let longer = longer.map(|issuer| self.extend([&members[..], &[issuer]].concat()));
        let rank = |path: &Path<'_>| {
            let end =
                path.first_to_end().not_after().min(path.ca.map_or(u64::MAX, Parsed::not_after));
            let is_known =
                path.ca.is_some_and(|ca| self.cas.iter().any(|known| known.is_same_ca(ca)));
            let is_valid = path.members.iter().all(|member| member.is_valid_at(self.now));
            (is_known && self.are_all_cas_known, is_valid, is_known, end)
        };
        let best = ended.chain(longer).max_by_key(rank);
        best.unwrap_or(Path { members, ca: None })
    }

    /// Compares the names, and checks the signature if its kind is supported: Redis clients support
    /// more kinds.
    fn has_signed(&self, issuer: &Parsed, certificate: &Parsed) -> bool {
        let (issuer, signed) = (issuer.x509.tbs_certificate(), &certificate.x509);
        if issuer.subject() != signed.tbs_certificate().issuer() {
            return false;
        }
        let key = issuer.subject_public_key_info();
        let supported = self.algorithms.iter().find(|algorithm| {
            is_algorithm(signed.signature_algorithm(), &algorithm.signature_alg_id())
                && is_algorithm(&key.algorithm, &algorithm.public_key_alg_id())
        });
        supported.zip(signed_part(&certificate.der)).is_none_or(|(algorithm, message)| {
            let (key, signature) =
                (key.subject_public_key.raw_bytes(), signed.signature().raw_bytes());
            algorithm.verify_signature(key, message, signature).is_ok()
        })
    }
}

/// rustls has the identifiers of algorithms without their outer tag and length.
fn is_algorithm(algorithm: &AlgorithmIdentifierOwned, id: &[u8]) -> bool {
    algorithm
        .to_der()
        .is_ok_and(|der| AnyRef::from_der(&der).is_ok_and(|sequence| sequence.value() == id))
}

fn signed_part(certificate: &[u8]) -> Option<&[u8]> {
    SliceReader::new(AnyRef::from_der(certificate).ok()?.value()).ok()?.tlv_bytes().ok()
}
