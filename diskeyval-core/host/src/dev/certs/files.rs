//! Writes certificates to a directory, like `diskeyval certs`.

use std::collections::BTreeMap;
use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use diskeyval_proto::NodeId;
use diskeyval_proto::identity::Identity;

use super::{Authority, CertsError, Issued, client, io_error};
use crate::disk::text_files::read_pem;

/// The result of [`write_new`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Written {
    /// The certificate of the CA, which every node and client needs as `ca`.
    pub ca: PathBuf,
    /// Whether the CA is new. Otherwise it existed and was used.
    pub new_ca: bool,
    /// The new certificates: first the nodes, then the clients, in the given order.
    pub issued: Vec<Files>,
}

/// The files of one certificate.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Files {
    /// The node or client that it identifies.
    pub identity: Identity,
    /// The certificate: `<id>.pem`, or `client-<name>.pem`.
    pub cert: PathBuf,
    /// The private key: `<id>-key.pem`, or `client-<name>-key.pem`.
    pub key: PathBuf,
}

/// Issues certificates into a directory, which is created if necessary. The files of the CA are
/// `ca.pem` and `ca-key.pem`. If they exist, that CA is used, so that a cluster can grow.
///
/// No file is ever overwritten, and none is written before everything was issued. On Unix, only the
/// owner can read a key, from the moment at which its file exists. On other systems, choose a
/// directory that others cannot read.
///
/// # Errors
/// [`CertsError::Exists`] if one of the files exists, [`CertsError::HalfAuthority`] if only one
/// file of the CA exists. Each error says what to do.
pub fn write_new(dir: &Path, nodes: &[NodeId], clients: &[String]) -> Result<Written, CertsError> {
    write(dir, None, nodes, clients, &[])
}

/// Works like [`write_new`], or with a secret like [`write_from_secret`]. The certificates of the
/// nodes also get these DNS names or IP addresses ([`Authority::issue_node_for_hosts`]).
///
/// # Errors
/// As these functions; [`CertsError::BadHost`].
#[cfg(any(feature = "ring", feature = "aws-lc-rs"))]
pub fn write_for_hosts(
    dir: &Path,
    secret: Option<&diskeyval_proto::Secret>,
    nodes: &[NodeId],
    clients: &[String],
    hosts: &[String],
) -> Result<Written, CertsError> {
    write(dir, secret.map(authority_of).transpose()?, nodes, clients, hosts)
}

/// Works like [`write_new`], with the CA of a secret. `ca.pem` gets the CAs of all its lines, and
/// no key of a CA is written.
///
/// # Errors
/// As [`write_new`]; [`CertsError::BadAuthority`] if the secret cannot be used.
#[cfg(any(feature = "ring", feature = "aws-lc-rs"))]
pub fn write_from_secret(
    dir: &Path,
    secret: &diskeyval_proto::Secret,
    nodes: &[NodeId],
    clients: &[String],
) -> Result<Written, CertsError> {
    write_for_hosts(dir, Some(secret), nodes, clients, &[])
}

#[cfg(any(feature = "ring", feature = "aws-lc-rs"))]
fn authority_of(secret: &diskeyval_proto::Secret) -> Result<Authority, CertsError> {
    let derived =
        crate::net::secret::Secrets::read(secret).and_then(|secrets| secrets.authorities());
    let (certs, key) = derived
        .map_err(|error| CertsError::BadAuthority { part: "key", why: error.to_string() })?;
    Authority::from_pem(&certs, &key)
}

fn write(
    dir: &Path,
    given: Option<Authority>,
    nodes: &[NodeId],
    clients: &[String],
    hosts: &[String],
) -> Result<Written, CertsError> {
    let (ca_cert, ca_key) = (dir.join("ca.pem"), dir.join("ca-key.pem"));
    let nodes = nodes.iter().map(|id| (Identity::Node(id.clone()), id.to_string()));
    let clients = clients.iter().map(|name| Ok((client(name)?, format!("client-{name}"))));
    let mut wanted = Vec::new();
    for one in nodes.map(Ok).chain(clients) {
        let (identity, stem) = one?;
        let (cert, key) = (dir.join(format!("{stem}.pem")), dir.join(format!("{stem}-key.pem")));
        wanted.push(Files { identity, cert, key });
    }
    refuse_collisions(&wanted, &ca_cert, &ca_key)?;
    fs::create_dir_all(dir).map_err(|error| io_error("make the directory", dir, error))?;
    if let Some(path) =
        wanted.iter().flat_map(|files| [&files.cert, &files.key]).find(|path| exists(path))
    {
        return Err(CertsError::Exists { path: path.clone() });
    }

    let is_given = given.is_some();
    let (authority, new_ca) = match (given, exists(&ca_cert), exists(&ca_key)) {
        (Some(given), true, _) if read(&ca_cert)? != given.cert_pem() => {
            return Err(CertsError::Exists { path: ca_cert });
        }
        (Some(given), is_there, _) => (given, !is_there),
        (None, true, true) => {
            let authority = Authority::from_pem(&read(&ca_cert)?, &read(&ca_key)?);
            (authority.map_err(|error| in_file(error, &ca_cert, &ca_key))?, false)
        }
        (None, false, false) => (Authority::new("diskeyval CA")?, true),
        (None, true, false) => {
            return Err(CertsError::HalfAuthority { found: ca_cert, missing: ca_key });
        }
        (None, false, true) => {
            return Err(CertsError::HalfAuthority { found: ca_key, missing: ca_cert });
        }
    };
    let issue = |files: &Files| match &files.identity {
        Identity::Node(id) => authority.issue_node_for_hosts(id, hosts),
        Identity::Client(name) => authority.issue_client(name),
    };
    let issued: Vec<Issued> = wanted.iter().map(issue).collect::<Result<_, _>>()?;

    if new_ca && !is_given {
        write_file(&ca_key, &authority.key_pem(), Readers::Owner)?;
    }
    if new_ca {
        write_file(&ca_cert, authority.cert_pem(), Readers::Anyone)?;
    }
    for (files, issued) in wanted.iter().zip(&issued) {
        write_file(&files.key, &issued.key_pem, Readers::Owner)?;
        write_file(&files.cert, &issued.cert_pem, Readers::Anyone)?;
    }
    Ok(Written { ca: ca_cert, new_ca, issued: wanted })
}

/// Refuses names that lead to the same file: a node may be called `ca`, `a-key` or `client-a`.
fn refuse_collisions(wanted: &[Files], ca_cert: &Path, ca_key: &Path) -> Result<(), CertsError> {
    let mut owners =
        BTreeMap::from([(ca_cert, "the CA".to_owned()), (ca_key, "the CA".to_owned())]);
    for files in wanted {
        for path in [&files.cert, &files.key] {
            let owner = files.identity.to_string();
            if let Some(other) = owners.insert(path, owner.clone()) {
                return Err(CertsError::Collision {
                    path: path.clone(),
                    first: other,
                    second: owner,
                });
            }
        }
    }
    Ok(())
}

/// Returns whether a path is in use, even by a broken link.
fn exists(path: &Path) -> bool {
    path.symlink_metadata().is_ok()
}

/// Adds the name of the invalid file.
fn in_file(error: CertsError, cert: &Path, key: &Path) -> CertsError {
    match error {
        CertsError::BadAuthority { part, why } => {
            let path = if part == "key" { key } else { cert };
            CertsError::BadAuthority { part, why: format!("{}: {why}", path.display()) }
        }
        error => error,
    }
}

fn read(path: &Path) -> Result<String, CertsError> {
    read_pem(path).map_err(|error| io_error("read", path, error))
}

#[derive(Clone, Copy, PartialEq)]
enum Readers {
    Owner,
    Anyone,
}

fn write_file(path: &Path, text: &str, readers: Readers) -> Result<(), CertsError> {
    let mut options = OpenOptions::new();
    options.write(true).create_new(true);
    #[cfg(unix)]
    if readers == Readers::Owner {
        // The permissions are set when the file is created. If they were set later, others could
        // read it for a moment.
        std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    }
    #[cfg(not(unix))]
    let _ = readers;
    let mut file = options.open(path).map_err(|error| match error.kind() {
        io::ErrorKind::AlreadyExists => CertsError::Exists { path: path.to_owned() },
        _ => io_error("create", path, error),
    })?;
    file.write_all(text.as_bytes()).and_then(|()| file.sync_all()).map_err(|error| {
        // An incomplete file would prevent the next attempt.
        let _ = fs::remove_file(path);
        io_error("write", path, error)
    })
}
