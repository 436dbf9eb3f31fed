//! Certificates that are derived from a shared secret.
//!
//! HKDF-SHA256 of a secret is the Ed25519 key of a CA, so all who have the secret have the same CA.
//! Each process issues itself a certificate with a new P-256 key. Neither expires: the secret could
//! issue others at any time.
//!
//! The name of the cluster is no part of the derivation. Clients would need it, and a wrong name
//! would become a TLS error.

use std::fmt;
use std::path::Path;

use diskeyval_proto::identity::Identity;
use diskeyval_proto::{ConfigError, Secret, Tls};
use xxhash_rust::xxh3::xxh3_128;

use crate::crypto::seed;
use crate::disk::text_files::{read_text, shown};
use crate::error::StartError;

const DIGITS: usize = 64;

/// A rotation needs two. Each costs a check in every handshake.
const MAX_SECRETS: usize = 4;

/// A new secret in place of a damaged one would lock the node out of its cluster.
const REMEDY: &str = "copy the secret from another replica; for a new cluster, `diskeyval secret \
                      NEW_FILE` makes one";

/// Returns a new secret for a cluster: 64 hexadecimal digits.
///
/// # Errors
/// The machine has no random numbers.
pub fn new_secret() -> Result<String, StartError> {
    Ok(hex::encode(seed()?.0))
}

/// Returns a warning if every user can read this file with a secret.
pub fn readable_secret_warning(file: &std::fs::Metadata, name: &str) -> Option<String> {
    let is_readable = cfg_select! {
        unix => std::os::unix::fs::MetadataExt::mode(file) & 0o004 != 0,
        _ => false,
    };
    (file.is_file() && is_readable).then(|| {
        format!(
            "every user of this machine can read the secret, and so act as a node: `chmod o-r \
             {name}`"
        )
    })
}

/// The name of the CA of a secret, before its fingerprint.
const CA_NAME: &str = "diskeyval secret ";

/// Returns the fingerprints of the trusted secrets. Each is the beginning of a public key.
pub(crate) fn fingerprints(certificates: &diskeyval_proto::Certificates) -> Vec<String> {
    let mut all: Vec<String> = certificates
        .ca
        .iter()
        .filter_map(|ca| Some(ca.name.split_once(CA_NAME)?.1.get(..8)?.into()))
        .collect();
    all.dedup();
    all.truncate(MAX_SECRETS);
    all
}

fn bad(why: impl fmt::Display) -> ConfigError {
    ConfigError::BadSecret { why: why.to_string() }
}

/// The secrets of a cluster. The first one issues certificates, and all are trusted.
pub(crate) struct Secrets(Vec<[u8; DIGITS / 2]>);

impl Secrets {
    /// May block.
    pub(crate) fn read(secret: &Secret) -> Result<Secrets, ConfigError> {
        match secret {
            Secret::Text(text) => Secrets::parse(text).map_err(bad),
            Secret::File(path)
                if path.bytes().filter(u8::is_ascii_hexdigit).count() >= DIGITS / 2
                    && !path.contains(['/', '\\'])
                    && !Path::new(path).exists() =>
            {
                Err(bad("a secret was given in place of the name of its file: write it to a file"))
            }
            Secret::File(path) => {
                let (text, path) = (read_text(Path::new(path)), shown(Path::new(path)));
                let text = text
                    .map_err(|error| bad(format_args!("cannot read {path}: {error}; {REMEDY}")))?;
                Secrets::parse(&text).map_err(|why| bad(format_args!("{path}: {why}")))
            }
            _ => Err(bad("this program does not know its kind")),
        }
    }

    fn parse(text: &str) -> Result<Secrets, String> {
        let mut secrets = Vec::new();
        for (number, line) in (1..).zip(text.trim_start_matches('\u{feff}').lines()) {
            let words = line.split('#').take(1).flat_map(|line| line.split([',', ' ', '\t', '\r']));
            for word in words.flat_map(split_glued) {
                secrets.push(decode(word).map_err(|why| format!("line {number} {why}; {REMEDY}"))?);
            }
        }
        match secrets.len() {
            0 => Err(format!("it is empty; {REMEDY}")),
            1..=MAX_SECRETS => Ok(Secrets(secrets)),
            _ => Err(format!(
                "there are more than {MAX_SECRETS} secrets: remove those that no replica uses"
            )),
        }
    }

    /// Returns a number that changes with the secrets.
    pub(crate) fn hash(&self) -> u128 {
        xxh3_128(self.0.as_flattened())
    }

    /// Issues a certificate with a new key.
    #[cfg(any(feature = "ring", feature = "aws-lc-rs"))]
    pub(crate) fn issue(&self, own: &Identity) -> Result<Tls, ConfigError> {
        let (cert, key) = derived::issue(&self.0[0], own).map_err(bad)?;
        Ok(Tls { cert, key, ca: self.authorities()?.0 })
    }

    #[cfg(not(any(feature = "ring", feature = "aws-lc-rs")))]
    pub(crate) fn issue(&self, _: &Identity) -> Result<Tls, ConfigError> {
        Err(bad(
            "this program was built without cryptography: enable the feature `ring` or `aws-lc-rs`",
        ))
    }

    /// Returns the certificates of all CAs, and the key of the first one, as PEM text.
    #[cfg(any(feature = "ring", feature = "aws-lc-rs"))]
    pub(crate) fn authorities(&self) -> Result<(String, String), ConfigError> {
        let all: Vec<_> =
            self.0.iter().map(derived::authority).collect::<Result<_, _>>().map_err(bad)?;
        Ok((all.iter().map(|ca| ca.pem()).collect(), all[0].key().serialize_pem()))
    }
}

/// Returns the secrets in a word. Appending to a file without a final newline puts two on one line.
fn split_glued(mut word: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        let first;
        (first, word) = word.split_at_checked(DIGITS).unwrap_or((word, ""));
        (!first.is_empty()).then_some(first)
    })
}

/// Refuses what a person has made up. Any client that can connect sees a certificate, and can test
/// guesses against it.
fn decode(word: &str) -> Result<[u8; DIGITS / 2], &'static str> {
    let digits: Option<Vec<u8>> =
        word.chars().map(|digit| u8::try_from(digit.to_digit(16)?).ok()).collect();
    let digits = digits
        .filter(|digits| digits.len() == DIGITS)
        .ok_or("does not have 64 hexadecimal digits")?;
    let steps: Vec<u8> = digits.windows(2).map(|pair| pair[1].wrapping_sub(pair[0]) % 16).collect();
    let has_few_digits = (0..16).filter(|digit| digits.contains(digit)).count() < 9;
    // Random digits have about 4 of these repetitions, and 30 or more in less than one of a billion
    // secrets.
    let repeats = |list: &[u8], period: usize| {
        list.iter().zip(&list[period..]).filter(|(one, other)| one == other).count() >= 30
    };
    if has_few_digits
        || (1..=DIGITS / 2).any(|period| repeats(&digits, period) || repeats(&steps, period))
    {
        return Err("has a pattern, so it can be guessed");
    }
    Ok(std::array::from_fn(|place| digits[2 * place] << 4 | digits[2 * place + 1]))
}

#[cfg(any(feature = "ring", feature = "aws-lc-rs"))]
mod derived {
    use diskeyval_proto::identity::Identity;
    use diskeyval_proto::internal::provider;
    use rcgen::{
        BasicConstraints, CertificateParams, CertifiedIssuer, DistinguishedName, DnType, Error,
        ExtendedKeyUsagePurpose, IsCa, KeyPair, KeyUsagePurpose, PKCS_ECDSA_P256_SHA256,
        PKCS_ED25519, SanType, date_time_ymd,
    };
    use rustls::CipherSuite;
    use rustls::pki_types::DnsName;

    /// What precedes the seed of an Ed25519 key in PKCS#8.
    const PKCS8_ED25519: [u8; 16] =
        [0x30, 0x2e, 2, 1, 0, 0x30, 5, 6, 3, 0x2b, 0x65, 0x70, 4, 0x22, 4, 0x20];

    /// Changing these would give every cluster another CA.
    const SALT: &[u8] = b"diskeyval";
    const INFO: &[u8] = b"certificate authority 1";

    fn params(common_name: &str) -> CertificateParams {
        let mut params = CertificateParams::default();
        params.distinguished_name = DistinguishedName::new();
        params.distinguished_name.push(DnType::CommonName, common_name);
        (params.not_before, params.not_after) =
            (date_time_ymd(1970, 1, 1), date_time_ymd(9999, 12, 31));
        params
    }

    pub(super) fn authority(secret: &[u8; 32]) -> Result<CertifiedIssuer<'static, KeyPair>, Error> {
        let suite = provider()
            .cipher_suites
            .into_iter()
            .find(|suite| suite.suite() == CipherSuite::TLS13_AES_128_GCM_SHA256);
        let hkdf =
            suite.and_then(|suite| suite.tls13()).ok_or(Error::RingUnspecified)?.hkdf_provider;
        let mut seed = [0; 32];
        hkdf.extract_from_secret(Some(SALT), secret)
            .expand_slice(&[INFO], &mut seed)
            .map_err(|_| Error::RingUnspecified)?;
        let key = KeyPair::from_pkcs8_der_and_sign_algo(
            &[&PKCS8_ED25519[..], &seed].concat().into(),
            &PKCS_ED25519,
        )?;
        // With equal names, a certificate of another secret would be reported as a forgery.
        let mut params =
            params(&format!("{}{}", super::CA_NAME, hex::encode(&key.public_key_raw()[..4])));
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        CertifiedIssuer::self_signed(params, key)
    }

    /// Returns a certificate and its key, as PEM text.
    pub(super) fn issue(secret: &[u8; 32], own: &Identity) -> Result<(String, String), Error> {
        let mut params =
            params(if let Identity::Node(id) = own { id.as_str() } else { "diskeyval client" });
        params.subject_alt_names = vec![SanType::URI(own.uri().try_into()?)];
        params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        if let Identity::Node(id) = own {
            params.extended_key_usages.push(ExtendedKeyUsagePurpose::ServerAuth);
            if DnsName::try_from(id.as_str()).is_ok() && !id.as_str().ends_with('.') {
                params.subject_alt_names.push(SanType::DnsName(id.as_str().try_into()?));
            }
        }
        params.is_ca = IsCa::ExplicitNoCa;
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.use_authority_key_identifier_extension = true;
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?;
        Ok((params.signed_by(&key, &*authority(secret)?)?.pem(), key.serialize_pem()))
    }
}

#[cfg(all(test, any(feature = "ring", feature = "aws-lc-rs")))]
mod tests {
    use super::*;

    const SECRET: &str = "9f3c51e07ab2d4486c0d17f5be92a3c8d1047e6b5fa83920c7e4b61d08f5a273";

    /// The key was calculated with another implementation of HKDF and Ed25519.
    #[test]
    fn a_secret_keeps_its_authority() {
        let authority = derived::authority(&decode(SECRET).expect("a secret")).expect("a CA");
        assert_eq!(
            hex::encode(authority.key().public_key_raw()),
            "548074c3f0a93607e8431c43e570ad24bd994545c359b73a97c9bc02d42042cd"
        );
        let subject = b"diskeyval secret 548074c3";
        assert!(authority.der().windows(subject.len()).any(|bytes| bytes == subject));
    }

    #[test]
    fn the_usual_forms_of_a_file_give_the_same_secret() {
        let hash = |text: &str| Secrets::parse(text).expect("a secret").hash();
        for text in [
            format!("{SECRET}\n"),
            format!("\u{feff}{SECRET}\r\n\r\n"),
            format!("# old\n {} ", SECRET.to_uppercase()),
        ] {
            assert_eq!(hash(&text), hash(SECRET));
        }
        let other = new_secret().expect("random numbers");
        assert_eq!(hash(&format!("{SECRET}{other}\n")), hash(&format!("{SECRET}\n{other}\n")));
    }

    #[test]
    fn what_people_make_up_is_refused_and_not_quoted() {
        let counting: String = (0..32).map(|byte| format!("{byte:02x}")).collect();
        let patterns = [
            "0".repeat(64),
            "deadbeef".repeat(8),
            "0123456789abcdef".repeat(4),
            SECRET[..32].repeat(2),
            counting,
        ];
        for text in patterns.into_iter().chain([
            "hunter2hunter2".into(),
            SECRET[1..].into(),
            format!("{SECRET}\n").repeat(5),
        ]) {
            let error = Secrets::parse(&text).map(drop).expect_err(&text);
            assert!(!error.contains(&text[..8]), "{error}");
        }
        assert!(Secrets::parse(" \n").is_err());
        assert!((0..1000).all(|_| decode(&new_secret().expect("random numbers")).is_ok()));
    }
}
