//! Prepares everything that a node needs, before it runs.

use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener};

use diskeyval_proto::identity::{Identity, of_certificate};
use diskeyval_proto::internal::{AddressExt, ClientSettingsExt, ConfigExt, SettingsExt, pem};
use diskeyval_proto::tls::Policy;
use diskeyval_proto::{ClientConfig, ClientSettings, Config, Secret, Seed, Settings};

use crate::crypto::seed;
use crate::disk::directory::Directory;
use crate::driver::memory::{fit_to_ulimit, with_memory};
use crate::error::StartError;
use crate::log::{self, info, warn};
use crate::net::discovery::{choose_id, without_loopback};
use crate::net::renewal::Renewal;
use crate::net::rotation::with_repeated_names;
use crate::net::secret::readable_secret_warning;
use crate::net::sockets::{bind_first, resolve};

/// The number of connections that may wait to be accepted, if the operating system allows that many
/// (`somaxconn`, 4096 on Linux). The standard library requests 128, which a flood of connections
/// fills between two turns of a node. TCP then delays all others for seconds, including those of
/// members.
#[cfg(unix)]
const PEER_BACKLOG: i32 = 4096;

/// Everything that a node needs to run. The configuration was checked, and the directory is locked.
#[derive(Debug)]
pub struct PreparedNode {
    /// The checked configuration.
    pub settings: Settings,
    /// The TLS settings.
    pub policy: Policy,
    /// The certificates in use, and where to find new ones.
    pub renewal: Renewal,
    /// The seed of all random numbers of the engine.
    pub seed: Seed,
    /// The listening address.
    pub local_addr: SocketAddr,
    /// The directory, if the node stores its data on disk.
    pub directory: Option<Directory>,
}

/// Everything that a client needs to run. The configuration was checked.
#[derive(Debug)]
pub struct PreparedClient {
    /// The checked configuration.
    pub settings: ClientSettings,
    /// The TLS settings.
    pub policy: Policy,
    /// The certificates in use, and where to find new ones.
    pub renewal: Renewal,
    /// The seed of all random numbers of the engine.
    pub seed: Seed,
}

/// Checks everything that can be wrong with the configuration of a client. May block.
///
/// # Errors
/// The configuration is invalid.
pub fn prepare_client(config: &ClientConfig) -> Result<PreparedClient, StartError> {
    let mut repeated = config.clone();
    repeated.nodes = with_repeated_names(&config.nodes);
    let mut settings = repeated.validate()?;
    settings.describe_process(host_name().as_deref(), std::process::id());
    let (renewal, policy) = Renewal::load_for_client(config)?;
    Ok(PreparedClient { settings, policy, renewal, seed: seed()? })
}

/// Returns the name of the client that a certificate (PEM) names.
///
/// # Errors
/// What is wrong with the certificate.
pub fn client_name(cert: &str) -> Result<String, String> {
    let certificates = pem::certificates(cert)?;
    let (_, own) = certificates.first().ok_or("it holds no certificate")?;
    match of_certificate(own) {
        Ok(Identity::Client(name)) => Ok(name),
        Ok(Identity::Node(node)) => Err(format!(
            "it is the certificate of the node {node}: a client has one of its own (`diskeyval \
             certs --client NAME`)"
        )),
        Err(error) => Err(error.to_string()),
    }
}

/// Binds the configured address. May block while a host name is resolved.
///
/// # Errors
/// The configuration is invalid, or the address cannot be used.
pub fn bind(config: &Config) -> Result<TcpListener, StartError> {
    let settings = config.validate()?;
    let address = settings.own_address();
    address.check()?;
    let found = resolve(address)
        .map(|found| if config.discovery.is_some() { without_loopback(found) } else { found });
    let mut bound = found.and_then(|addresses| bind_first(&addresses));
    // Discovery listens on all addresses by default, and not every machine has IPv6.
    if config.discovery.is_some()
        && address.host() == "::"
        && bound.as_ref().is_err_and(|error| error.kind() != io::ErrorKind::AddrInUse)
    {
        bound = bind_first(&[(Ipv4Addr::UNSPECIFIED, address.port()).into()]);
    }
    bound.map_err(|source| StartError::Bind { address: address.clone(), source })
}

/// Checks everything that can be wrong, and locks the directory. Writes the real port and address
/// of the listener, and the memory of the process, to the configuration, and extends the queue of
/// the listener. May block.
///
/// # Errors
/// The configuration is invalid, or the directory cannot be used.
pub fn prepare(listener: &TcpListener, config: &mut Config) -> Result<PreparedNode, StartError> {
    // The listener works already. If its queue cannot be extended, it stays as it was.
    #[cfg(unix)]
    let _ = rustix::net::listen(listener, PEER_BACKLOG);
    let local_addr = listener
        .local_addr()
        .map_err(|source| StartError::io("ask for the address of a socket", source))?;
    super::directories::check(config)?;
    super::overrides::check_switches(&config.variables().given(), config)?;
    for name in super::overrides::overridden_variables(config) {
        let remedy = if name == "DISKEYVAL_DATA" {
            "call `persist_by_default` in place of `persist`"
        } else {
            "remove one of the two"
        };
        config
            .warnings_mut()
            .push(format!("{name} has no effect, since the program sets another value: {remedy}"));
    }
    config.check_directory()?;
    if config.alone {
        super::alone::isolate(config, local_addr)?;
    }
    config.port = local_addr.port();
    // A host name stays: other machines may know the name, but not the address.
    if config.host.parse::<IpAddr>().is_ok() {
        config.host = local_addr.ip().to_string();
    }
    choose_id(config)?;
    for warning in std::mem::take(config.warnings_mut()).into_iter().chain(config.likely_mistakes())
    {
        warn!(target: log::START, node = %config.node_id, "{warning}");
    }
    if let Some(discovery) = &mut config.discovery {
        discovery.host_name = discovery.host_name.take().or_else(host_name);
    }
    fit_to_ulimit(&mut config.limits)?;
    let given_limits = config.limits.clone();
    config.limits = with_memory(&given_limits);
    let mut settings = config.validate()?;
    settings.follow_memory_limit(&given_limits);
    settings.apply_later();
    settings.set_listener(local_addr, config.advertise.clone());
    let (renewal, policy) = Renewal::begin(config)?;
    let seed = seed()?;
    // This is last, since it creates a directory, and everything before can fail without a trace.
    let directory =
        config.persistence.as_ref().map(|kept| Directory::open(&kept.dir)).transpose()?;
    log_start(config);
    Ok(PreparedNode { settings, policy, renewal, seed, local_addr, directory })
}

/// Logs what a wrong option would otherwise hide until it is too late.
fn log_start(config: &Config) {
    let node = &config.node_id;
    match &config.persistence {
        Some(kept) => {
            let dir = std::path::absolute(&kept.dir).unwrap_or_else(|_| kept.dir.clone().into());
            info!(target: log::START, %node, "this node keeps its data in {}", dir.display());
        }
        None => {
            info!(
                target: log::START, %node,
                "this node has no directory: its data is in memory only, and lost when it stops"
            )
        }
    }
    if let Some(Secret::File(file)) = &config.secret
        && let Some(warning) =
            std::fs::metadata(file).ok().and_then(|found| readable_secret_warning(&found, file))
    {
        warn!(target: log::START, %node, "{warning}");
    }
}

/// Returns the name of this machine, as far as it has the form of a zone.
fn host_name() -> Option<String> {
    #[cfg(unix)]
    let name = rustix::system::uname().nodename().to_string_lossy().into_owned();
    #[cfg(not(unix))]
    let name = std::env::var("COMPUTERNAME").ok()?;
    let name: String = name
        .chars()
        .filter(|char| char.is_ascii_alphanumeric() || "._-".contains(*char))
        .take(63)
        .collect();
    (!name.is_empty()).then_some(name)
}

#[cfg(test)]
mod link_local {
    use diskeyval_proto::{ConfigError, DialError};

    use super::*;
    use crate::net::sockets::dial_error;

    #[test]
    fn a_link_local_address_without_interface_is_refused_for_listening_and_dialling() {
        let config = Config::new("n1").expect("a name").listen("fe80::1", 0);
        let refused = bind(&config).expect_err("it has no interface");
        assert!(
            matches!(&refused, StartError::Config(ConfigError::BadAddress { .. })),
            "{refused:?}"
        );
        assert!(refused.to_string().contains("[fe80::1%eth0]"), "{refused}");
        // The addresses of members that others have added were not checked here.
        let invalid = io::Error::from(io::ErrorKind::InvalidInput);
        let why = dial_error(&"[fe80::1]:8051".parse().expect("an address"), &invalid).to_string();
        assert!(why.contains("[fe80::1%eth0]:8051"), "{why}");
        let other = dial_error(&"[fe80::1%2]:8051".parse().expect("an address"), &invalid);
        assert_eq!(other, DialError::Other(invalid.to_string()));
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use std::fs;
    use std::net::TcpStream;
    use std::time::Duration;

    use super::*;
    use crate::net::sockets::{KEEPALIVE, listen};

    /// Opens so many connections that nobody accepts, if the system allows as many.
    fn fill_backlog(at: SocketAddr, most: usize) -> Vec<TcpStream> {
        crate::net::file_limit::raise_file_limit();
        let allowed = fs::read_to_string("/proc/sys/net/core/somaxconn").expect("Linux says so");
        let fill_backlog = allowed.trim().parse().map_or(128, |allowed: usize| allowed.min(most));
        let connect = |nth| {
            let stream = TcpStream::connect_timeout(&at, Duration::from_secs(5));
            stream.unwrap_or_else(|error| panic!("{nth}: {error}"))
        };
        (0..fill_backlog).map(connect).collect()
    }

    #[test]
    fn hundreds_of_programs_can_connect_at_once_and_are_asked_whether_they_are_there() {
        use rustix::net::sockopt;
        let listener = listen(&["127.0.0.1:0".parse().expect("an address")]).expect("a free port");
        let _waiting = fill_backlog(listener.local_addr().expect("an address"), 511);
        let (accepted, _) = listener.accept().expect("they wait");
        assert!(sockopt::socket_keepalive(&accepted).expect("a socket"));
        assert_eq!(sockopt::tcp_keepidle(&accepted).expect("a socket"), KEEPALIVE);
    }

    #[test]
    fn a_listener_on_all_addresses_takes_ipv4_and_its_port_is_not_shared() {
        let listener =
            bind(&Config::discover("app:1").expect("a name").listen("::", 0)).expect("a free port");
        let port = listener.local_addr().expect("an address").port();
        TcpStream::connect((Ipv4Addr::LOCALHOST, port)).expect("it listens there");
        let again = bind(&Config::discover("app:1").expect("a name").listen("::", port));
        assert!(matches!(again, Err(StartError::Bind { .. })), "{again:?}");
    }

    #[test]
    fn the_queue_of_the_listener_is_extended() {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let at = listener.local_addr().expect("an address");
        // This fails because there is no certificate, which does not matter here.
        assert!(
            prepare(
                &listener,
                &mut Config::new("n1").expect("a name").listen("127.0.0.1", at.port()).temporary()
            )
            .is_err()
        );
        assert!(!fill_backlog(at, 512).is_empty());
    }
}
