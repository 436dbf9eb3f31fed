//! Renewal of certificates while a node runs: polling their files, and warnings before they expire.

use std::collections::BTreeMap;
use std::fmt;
use std::io;
use std::mem;
use std::path::Path;
use std::time::Duration;

use diskeyval_proto::identity::Identity;
use diskeyval_proto::internal::describe_expiry;
use diskeyval_proto::tls::Policy;
use diskeyval_proto::{
    CertificateStatus, Certificates, ClientConfig, Config, ConfigError, Error, Event, Secret, Tls,
    TlsFiles,
};
use xxhash_rust::xxh3::Xxh3;

use crate::crypto::{no_tls, policy};
use crate::disk::text_files::{read_pem, shown};
use crate::net::secret::Secrets;

/// A warning is given when fewer days than these are left.
const WARNING_DAYS: [i64; 4] = [0, 1, 7, 30];

/// Beyond this number of warnings, those about certificates that are no longer in use are
/// forgotten.
const MAX_WARNINGS: usize = 1024;

/// How often the file of a secret is read.
const SECRET_INTERVAL: Duration = Duration::from_secs(2);

/// The certificates that a node uses, and the files that it checks for new ones.
#[derive(Debug)]
pub struct Renewal {
    own: Identity,
    files: Option<TlsFiles>,
    /// The file of the secret, if certificates are derived from one.
    secret_file: Option<Secret>,
    /// A hash of the certificates in use.
    hash_in_use: u128,
    /// A hash of the content of the files that was used last.
    found: u128,
    /// The error of the last check of the files, and how many checks in a row had it.
    last_error: Option<(String, u32)>,
}

impl Renewal {
    /// Loads the configured certificates and checks them as peers will do. May block.
    ///
    /// # Errors
    /// [`ConfigError::BadTls`], which names the invalid part and the remedy.
    pub fn begin(config: &Config) -> Result<(Renewal, Policy), ConfigError> {
        let own = Identity::Node(config.node_id.clone());
        Renewal::load(own, config.tls.as_ref(), config.tls_files.as_ref(), config.secret.as_ref())
    }

    /// Loads the certificates of a client, like [`begin`](Renewal::begin).
    pub(crate) fn load_for_client(config: &ClientConfig) -> Result<(Renewal, Policy), ConfigError> {
        let own = Identity::Client(config.name.clone());
        Renewal::load(own, config.tls.as_ref(), config.tls_files.as_ref(), config.secret.as_ref())
    }

    fn load(
        own: Identity,
        tls: Option<&Tls>,
        files: Option<&TlsFiles>,
        secret: Option<&Secret>,
    ) -> Result<(Renewal, Policy), ConfigError> {
        if let Some(secret) = secret {
            let secrets = Secrets::read(secret)?;
            let (policy, found) = (policy(&secrets.issue(&own)?, &own)?, secrets.hash());
            let secret_file = matches!(secret, Secret::File(_)).then(|| secret.clone());
            return Ok((
                Renewal {
                    own,
                    files: None,
                    secret_file,
                    hash_in_use: found,
                    found,
                    last_error: None,
                },
                policy,
            ));
        }
        let tls = match (tls, files) {
            (_, Some(files)) => read(files)?,
            (Some(tls), None) => tls.clone(),
            (None, None) => return Err(no_tls()),
        };
        let policy = policy(&tls, &own).map_err(|error| in_file(error, files))?;
        let files = files.cloned();
        Ok((
            Renewal {
                own,
                files,
                secret_file: None,
                hash_in_use: hash(&tls),
                found: hash(&tls),
                last_error: None,
            },
            policy,
        ))
    }

    /// Returns how often to call [`look`](Renewal::look), or `None` if the node has no certificate
    /// files.
    #[doc(alias = "poll_interval")]
    pub fn look_every(&self) -> Option<Duration> {
        self.files
            .as_ref()
            .map(|files| files.look_every)
            .or(self.secret_file.as_ref().map(|_| SECRET_INTERVAL))
    }

    /// Uses other certificates from now on, and returns the TLS settings for new connections. If
    /// the certificates are invalid, nothing changes.
    ///
    /// # Errors
    /// [`ConfigError::BadTls`], which names the invalid part and the remedy.
    pub fn take(&mut self, tls: &Tls) -> Result<Policy, ConfigError> {
        let policy = policy(tls, &self.own)?;
        self.hash_in_use = hash(tls);
        self.last_error = None;
        Ok(policy)
    }

    /// Reads the certificate files. If their content is not in use yet, uses it and returns the TLS
    /// settings for new connections; otherwise returns `None`. May block.
    ///
    /// # Errors
    /// - [`RenewalError::NoFiles`]: the node has no certificate files.
    /// - [`RenewalError::Bad`]: the files are invalid, perhaps because only some of them have been
    ///   replaced yet. The old certificates stay in use.
    pub fn reload(&mut self) -> Result<Option<Policy>, RenewalError> {
        let hash_in_use = self.hash_in_use;
        self.load_files_if_changed(hash_in_use)
    }

    /// Checks the certificate files, as [`reload`](Renewal::reload) does, but for periodic calls:
    /// uses their content only if it has changed since the last time. May block.
    ///
    /// # Errors
    /// As [`reload`](Renewal::reload), but only if two checks in a row have the same error, because
    /// files are replaced one after the other. The same error is returned once.
    pub fn look(&mut self) -> Result<Option<Policy>, RenewalError> {
        let found = self.load_files_if_changed(self.found);
        let Err(error) = &found else { return found };
        let text = error.to_string();
        match &mut self.last_error {
            Some((last, times)) if *last == text => *times = times.saturating_add(1),
            _ => self.last_error = Some((text, 1)),
        }
        if matches!(self.last_error, Some((_, 2))) { found } else { Ok(None) }
    }

    /// Describes why a restart would fail: the files cannot be used, from the second failed check
    /// to the next good one.
    pub(crate) fn problem(&self) -> Option<String> {
        let (error, _) = self.last_error.as_ref().filter(|(_, times)| *times >= 2)?;
        Some(format!("{error}, but a restart would fail"))
    }

    fn load_files_if_changed(&mut self, known: u128) -> Result<Option<Policy>, RenewalError> {
        if let Some(file) = &self.secret_file {
            let secrets = Secrets::read(file)?;
            let is_new = secrets.hash() != known;
            let policy = if is_new { Some(self.take(&secrets.issue(&self.own)?)?) } else { None };
            (self.found, self.last_error) = (secrets.hash(), None);
            self.hash_in_use = if is_new { self.found } else { self.hash_in_use };
            return Ok(policy);
        }
        let tls = read(self.files.as_ref().ok_or(RenewalError::NoFiles)?)?;
        let is_known = hash(&tls) == known;
        let taken = if is_known { Ok(None) } else { self.take(&tls).map(Some) };
        let policy = taken.map_err(|error| in_file(error, self.files.as_ref()))?;
        self.found = hash(&tls);
        self.last_error = None;
        Ok(policy)
    }
}

fn read(files: &TlsFiles) -> Result<Tls, ConfigError> {
    let part = |part, path: &str| {
        read_pem(Path::new(path)).map_err(|error| {
            let remedy = match error.kind() {
                // The error itself contains the remedy.
                io::ErrorKind::InvalidData => "",
                _ => ": put it there, and let this user read it",
            };
            ConfigError::BadTls {
                part,
                why: format!("cannot read {}: {error}{remedy}", shown(Path::new(path))),
            }
        })
    };
    Ok(Tls {
        cert: part("cert", &files.cert)?,
        key: part("key", &files.key)?,
        ca: part("ca", &files.ca)?,
    })
}

/// Adds the name of the invalid file, if there are files.
fn in_file(error: ConfigError, files: Option<&TlsFiles>) -> ConfigError {
    match (error, files) {
        (ConfigError::BadTls { part, why }, Some(files)) => {
            let path = match part {
                "ca" => &files.ca,
                "key" => &files.key,
                _ => &files.cert,
            };
            ConfigError::BadTls { part, why: format!("{path}: {why}") }
        }
        (error, _) => error,
    }
}

fn hash(tls: &Tls) -> u128 {
    let mut hash = Xxh3::new();
    for part in [&tls.cert, &tls.key, &tls.ca] {
        hash.update(&part.len().to_le_bytes());
        hash.update(part.as_bytes());
    }
    hash.digest128()
}

/// Describes the certificates that have expired while they are in use: the own chain, those of
/// connected nodes, and the own CA.
pub(crate) fn expired(certificates: &Certificates) -> Option<String> {
    let own = describe_expiry(&certificates.own.name, &certificates.own)
        .map(|what| format!("{what}, so new connections and a restart would fail: renew it"));
    // The peers often share the intermediate, and one of them is enough to stop a rollout.
    let peer = certificates.peers.iter().find_map(|peer| describe_expiry(&peer.name, peer));
    let peer = peer.map(|what| format!("{what}, so that node cannot connect again: renew it"));
    let ca =
        certificates.ca.iter().find_map(|ca| describe_expiry(&format!("the CA {}", ca.name), ca));
    let ca = ca.map(|what| {
        format!("{what}, which nodes ignore, but other TLS programs do not: replace it")
    });
    own.or(peer).or(ca)
}

/// Remembers which warnings about expiring certificates were given.
#[derive(Debug, Default)]
pub struct ExpiryWarnings {
    /// By name and expiry of a certificate: the last threshold in days at which a warning was
    /// given.
    warned: BTreeMap<(String, u64), i64>,
}

impl ExpiryWarnings {
    /// Returns the warnings that are due ([`Event::CertExpires`]): for each certificate one when
    /// less than 30 days, 7 days and 1 day are left, and one when it has expired. `clients` are the
    /// connected remote clients.
    pub fn due(
        &mut self,
        certificates: &Certificates,
        clients: &[CertificateStatus],
    ) -> Vec<Event> {
        let nodes = [&certificates.own].into_iter().chain(&certificates.peers).map(|one| ("", one));
        let cas = certificates.ca.iter().map(|one| ("CA ", one));
        self.due_for(nodes.chain(cas).chain(clients.iter().map(|one| ("client ", one))))
    }

    /// Returns the warnings that are due for all certificates in use, each with the words before
    /// its name.
    pub(crate) fn due_for<'c>(
        &mut self,
        certificates: impl Iterator<Item = (&'c str, &'c CertificateStatus)>,
    ) -> Vec<Event> {
        let mut previous = if self.warned.len() > MAX_WARNINGS {
            mem::take(&mut self.warned)
        } else {
            BTreeMap::new()
        };
        let due = |(kind, certificate): (&str, &CertificateStatus)| {
            let CertificateStatus { name, not_after, days_left, intermediate } = certificate;
            let within = WARNING_DAYS.into_iter().find(|days| days_left < days)?;
            let whose = match intermediate {
                Some(subject) => format!("intermediate {subject} of {kind}{name}"),
                None => format!("{kind}{name}"),
            };
            let key = (whose.clone(), *not_after);
            let warned = previous.remove(&key).or(self.warned.insert(key, within));
            let event = Event::CertExpires { whose, days_left: *days_left };
            warned.is_none_or(|warned| within < warned).then_some(event)
        };
        certificates.filter_map(due).collect()
    }
}

/// Why certificates were not renewed. The old ones stay in use.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum RenewalError {
    /// The new certificates are invalid.
    Bad(ConfigError),
    /// The node got its certificates as text, and has no files to read.
    NoFiles,
    /// The node has stopped.
    Ended(Error),
}

impl From<ConfigError> for RenewalError {
    fn from(error: ConfigError) -> RenewalError {
        RenewalError::Bad(error)
    }
}

impl From<Error> for RenewalError {
    fn from(error: Error) -> RenewalError {
        RenewalError::Ended(error)
    }
}

impl fmt::Display for RenewalError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            RenewalError::Bad(error @ ConfigError::BadRedisFile { .. }) => {
                write!(f, "{error}; the former content of this file stays in force")
            }
            RenewalError::Bad(error) => write!(f, "{error}; the former certificates stay in force"),
            RenewalError::NoFiles => f.write_str(
                "this node was given its certificates as text, and has no files to look at: give \
                 it others by `reload_tls`, or start it with `tlsFiles`",
            ),
            RenewalError::Ended(error) => error.fmt(f),
        }
    }
}

impl std::error::Error for RenewalError {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        match self {
            RenewalError::Bad(error) => Some(error),
            RenewalError::Ended(error) => Some(error),
            RenewalError::NoFiles => None,
        }
    }
}

#[cfg(test)]
mod tests {

    use super::*;

    fn one(name: &str, days_left: i64) -> CertificateStatus {
        CertificateStatus { name: name.into(), not_after: 1_000_000, days_left, intermediate: None }
    }

    fn certificates(own: i64, ca: i64, peer: i64) -> Certificates {
        Certificates {
            own: one("n1", own),
            ca: vec![one("CN=ca", ca)],
            peers: vec![one("n2", peer)],
        }
    }

    #[test]
    fn expiry_is_reported_30_7_and_1_days_before_and_at_the_end() {
        let mut expiries = ExpiryWarnings::default();
        let warned: Vec<i64> = (-3..40)
            .rev()
            .flat_map(|days| expiries.due(&certificates(days, 400, 400), &[]))
            .map(|event| match event {
                Event::CertExpires { whose, days_left } if whose == "n1" => days_left,
                other => panic!("{other:?}"),
            })
            .collect();
        assert_eq!(warned, [29, 6, 0, -1]);
        // A certificate that is first seen late gets only the warning that applies now.
        let mut late = ExpiryWarnings::default();
        assert_eq!(late.due(&certificates(400, 400, 3), &[]).len(), 1);
        assert_eq!(late.due(&certificates(400, 400, 3), &[]), []);
    }

    #[test]
    fn each_certificate_is_reported_once_even_if_it_disappears_meanwhile() {
        let mut expiries = ExpiryWarnings::default();
        let soon = certificates(400, 5, 5);
        let warned = |whose: &str| Event::CertExpires { whose: whose.into(), days_left: 5 };
        assert_eq!(expiries.due(&soon, &[]), [warned("n2"), warned("CA CN=ca")]);
        let gone = Certificates { peers: Vec::new(), ..soon.clone() };
        assert_eq!(expiries.due(&gone, &[]), []);
        assert_eq!(expiries.due(&soon, &[]), []);
        let mut other = soon;
        other.peers[0].not_after += 1;
        assert_eq!(expiries.due(&other, &[]), [warned("n2")]);
    }

    #[test]
    fn many_expiring_clients_are_each_reported_once() {
        let clients = Vec::from_iter((0..2 * MAX_WARNINGS).map(|nth| one(&nth.to_string(), 5)));
        let (mut expiries, nodes) = (ExpiryWarnings::default(), certificates(400, 400, 400));
        let counts = [(); 3].map(|()| expiries.due(&nodes, &clients).len());
        assert_eq!(counts, [clients.len(), 0, 0]);
        assert_eq!(expiries.due(&nodes, &clients[..1]), []);
        assert_eq!(expiries.warned.len(), 1);
    }

    #[test]
    fn only_what_has_expired_is_a_problem() {
        assert_eq!(expired(&certificates(0, 0, 0)), None);
        for (certificates, said) in [
            (
                certificates(-1, 0, 0),
                "the certificate of n1 has expired on 1970-01-12T13:46:40Z, so new connections",
            ),
            (certificates(0, -1, 0), "the certificate of the CA CN=ca has expired"),
            (certificates(0, 0, -1), "the certificate of n2 has expired"),
        ] {
            let problem = expired(&certificates).expect("a problem");
            assert!(problem.starts_with(said), "{problem}");
        }
    }

    #[cfg(all(feature = "dev-certs", any(feature = "ring", feature = "aws-lc-rs")))]
    #[test]
    fn certificate_files_are_used_once_complete_and_a_lasting_error_is_reported_once() {
        use std::fs;

        use crate::dev::certs::Authority;
        use diskeyval_proto::testkit::id;

        let dir = tempfile::tempdir().expect("a directory");
        let path = |name: &str| dir.path().join(name).to_str().expect("text").to_string();
        let put = |name: &str, text: &str| fs::write(path(name), text).expect("a file");
        let id = id("n1");
        let authority = Authority::new("ours").expect("a CA");
        let issue = || authority.issue_node(&id).expect("a certificate");
        let (first, second) = (issue(), issue());
        put("ca", authority.cert_pem());
        put("cert", &first.cert_pem);
        put("key", &first.key_pem);
        let config = Config::new("n1").expect("a good name");
        let config = config.tls_files(&path("cert"), &path("key"), &path("ca"));
        let (mut renewal, _) = Renewal::begin(&config).expect("they are good");
        let looks = |renewal: &mut Renewal| renewal.look().map(|found| found.is_some());

        assert_eq!(looks(&mut renewal), Ok(false));
        put("cert", &second.cert_pem);
        assert_eq!(looks(&mut renewal), Ok(false), "the other half may be on its way");
        assert_eq!(renewal.problem(), None);
        let refused = looks(&mut renewal).expect_err("it is not");
        assert!(refused.to_string().contains("does not belong"), "{refused}");
        assert_eq!(looks(&mut renewal), Ok(false), "it was told");
        assert!(renewal.reload().is_err(), "the caller gets the error");
        assert!(renewal.problem().is_some_and(|why| why.contains("does not belong")));
        put("key", &second.key_pem);
        assert_eq!(looks(&mut renewal), Ok(true));
        assert_eq!(renewal.problem(), None);
        assert_eq!(looks(&mut renewal), Ok(false), "it is in force");

        fs::remove_file(path("ca")).expect("it is there");
        assert_eq!(looks(&mut renewal), Ok(false));
        let refused = looks(&mut renewal).expect_err("it is missing");
        assert!(refused.to_string().contains("cannot read"), "{refused}");
        put("ca", authority.cert_pem());
        assert_eq!(looks(&mut renewal), Ok(false), "it is as it was");
        // Certificates that were set in another way stay in use until the files change, or a reload
        // is requested.
        let third = issue();
        let text = |issued: &crate::dev::certs::Issued| Tls {
            cert: issued.cert_pem.clone(),
            key: issued.key_pem.clone(),
            ca: authority.cert_pem().to_string(),
        };
        assert!(renewal.take(&text(&third)).is_ok());
        assert_eq!(looks(&mut renewal), Ok(false));
        assert!(renewal.reload().is_ok_and(|found| found.is_some()));
        assert!(renewal.reload().is_ok_and(|found| found.is_none()));
    }
}
