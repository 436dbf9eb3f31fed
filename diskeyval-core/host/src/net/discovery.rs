//! What discovery needs of the machine: an id for the node, and the addresses that its names have.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use std::{fs, io};

use diskeyval_proto::internal::SmallSort;
use diskeyval_proto::internal::node_of_superblock;
use diskeyval_proto::{Address, Config, Discovery, FileName, NodeId, Request};

use crate::crypto::seed;
use crate::error::{StartError, io_error_text};
use crate::net::sockets::resolve;
use crate::sync::lock;
use crate::threads::spawn_thread;

const RESOLVE_INTERVAL: Duration = Duration::from_secs(1);

/// Gives a node with discovery its id, unless it has one: that in its directory, or a new one. May
/// block.
///
/// The engine stores the id before it accepts a connection.
///
/// # Errors
/// The machine has no random numbers.
pub fn choose_id(config: &mut Config) -> Result<(), StartError> {
    if config.discovery.is_some() && config.node_id.as_str() == Discovery::DRAWN_ID {
        config.node_id = match stored_id(config) {
            Some(id) => id,
            None => NodeId::new(&format!("n-{}", hex::encode(&seed()?.0[..6])))?,
        };
    }
    Ok(())
}

/// Returns the id in the directory of a node. May block.
pub(crate) fn stored_id(config: &Config) -> Option<NodeId> {
    let path = Path::new(&config.persistence.as_ref()?.dir).join(FileName::Superblock.to_string());
    // If the file is there and cannot be read, opening the directory reports that.
    node_of_superblock(&fs::read(path).ok()?)
}

/// Resolves the names of a node with discovery every second, until it is dropped.
///
/// Nobody waits for its thread: the resolver of the system can block for a long time.
#[derive(Debug)]
pub(crate) struct Resolver {
    changes: Arc<Changes>,
    /// Dropping this ends the thread.
    _running: Sender<()>,
}

/// The latest answers, if the engine does not have them yet.
#[derive(Debug, Default)]
struct Changes {
    requests: Mutex<Option<[Request; 2]>>,
    /// Spares each turn the lock.
    are_new: AtomicBool,
}

impl Resolver {
    /// Starts the thread of a node that listens at `own`. `wake` is called when the answers have
    /// changed.
    pub(crate) fn start(
        node: &NodeId,
        names: Vec<Address>,
        own: SocketAddr,
        advertised: Option<Address>,
        wake: Arc<dyn Fn() + Send + Sync>,
    ) -> io::Result<Resolver> {
        let (changes, (_running, stopped)) = (Arc::<Changes>::default(), channel());
        let resolver = Resolver { changes: changes.clone(), _running };
        let follow = move || {
            let mut known = None;
            loop {
                let found = resolve_all(&names, own, resolve, source_towards);
                if known.as_ref() != Some(&found) {
                    let (addresses, trouble) = known.insert(found).clone();
                    let own = own_address(&addresses, advertised.as_ref(), own, source_towards);
                    *lock(&changes.requests) = Some([
                        Request::OwnAddress(own),
                        Request::Discovered { addresses, trouble },
                    ]);
                    changes.are_new.store(true, Ordering::Release);
                    wake();
                }
                if stopped.recv_timeout(RESOLVE_INTERVAL) != Err(RecvTimeoutError::Timeout) {
                    return;
                }
            }
        };
        spawn_thread(&format!("dkv-{node}-dns"), follow).map(|_| resolver)
    }

    /// Returns the requests that tell the engine of new answers, once.
    #[inline]
    pub(crate) fn take(&self) -> Option<[Request; 2]> {
        let Changes { requests, are_new } = &*self.changes;
        (are_new.load(Ordering::Relaxed) && are_new.swap(false, Ordering::Acquire))
            .then(|| lock(requests).take())?
    }
}

/// Returns the addresses of the replicas, and why some may be missing. This node listens at `own`.
fn resolve_all(
    names: &[Address],
    own: SocketAddr,
    resolve: impl Fn(&Address) -> io::Result<Vec<SocketAddr>>,
    source_towards: impl Fn(&SocketAddr) -> Option<IpAddr>,
) -> (Vec<Address>, Option<String>) {
    let (mut found, mut trouble) = (Vec::new(), None);
    for name in names {
        match resolve(name) {
            Ok(answers) => {
                found.extend(of_routed_family(
                    of_own_family(without_loopback(answers), own),
                    &source_towards,
                ));
            }
            Err(error) => {
                let (host, error) = (name.host(), io_error_text(&error));
                trouble = Some(format!(
                    "the name {host} does not resolve ({error}): it must list every replica, also \
                     those that are not ready"
                ));
            }
        }
    }
    // On Debian and Ubuntu, the name of a machine is 127.0.1.1 on that machine. The other replicas
    // must not get that address.
    let is_own_alias = |address: &SocketAddr| {
        is_loopback(address) && address.port() == own.port() && !is_loopback(&own)
    };
    let has_remote = found.iter().any(|address| !is_loopback(address));
    if found.iter().any(is_own_alias) && (has_remote || trouble.is_some()) {
        found.retain(|address| !is_own_alias(address));
        let reached_at = match own.ip().is_unspecified() {
            true => found.iter().filter(|address| !is_loopback(address)).find_map(&source_towards),
            false => Some(own.ip()),
        };
        found.extend(reached_at.map(|ip| SocketAddr::new(ip, own.port())));
    }
    let mut addresses: Vec<_> = found.iter().filter_map(address_of).collect();
    addresses.small_sort();
    addresses.dedup();
    (addresses, trouble)
}

/// Returns the address at which the listed replicas reach this one. Replicas on other machines get
/// no loopback address.
fn own_address(
    listed: &[Address],
    advertised: Option<&Address>,
    own: SocketAddr,
    source_towards: impl Fn(&SocketAddr) -> Option<IpAddr>,
) -> Option<Address> {
    let listed = without_loopback(
        listed.iter().filter_map(|address| address.to_string().parse().ok()).collect(),
    );
    let ip = if own.ip().is_unspecified() {
        listed.iter().find_map(source_towards)
    } else {
        Some(own.ip())
    };
    let address = advertised.cloned().or_else(|| address_of(&SocketAddr::new(ip?, own.port())))?;
    let is_local = address.host() == "localhost"
        || address.to_string().parse().is_ok_and(|at| is_loopback(&at));
    (!is_local || listed.first().is_some_and(is_loopback)).then_some(address)
}

fn is_loopback(address: &SocketAddr) -> bool {
    address.ip().to_canonical().is_loopback()
}

/// Keeps the answers that pass a test, or all if none does.
fn prefer(mut answers: Vec<SocketAddr>, passes: impl Fn(&SocketAddr) -> bool) -> Vec<SocketAddr> {
    if answers.iter().any(&passes) {
        answers.retain(passes);
    }
    answers
}

/// Removes loopback addresses from the answers for one name, unless it has no others.
pub(crate) fn without_loopback(answers: Vec<SocketAddr>) -> Vec<SocketAddr> {
    prefer(answers, |address| !is_loopback(address))
}

/// Of a name with both families, keeps the one on which this node listens. The other replicas
/// listen in the same way, so their addresses of the other family would look like replicas that are
/// down.
fn of_own_family(answers: Vec<SocketAddr>, own: SocketAddr) -> Vec<SocketAddr> {
    prefer(answers, |address| own.ip() == Ipv6Addr::UNSPECIFIED || is_v4(address) == is_v4(&own))
}

/// Of a name with both families, drops the one in which this machine has no route to any address,
/// as when IPv6 is off. A single address without a route stays, since it may be a member.
fn of_routed_family(
    answers: Vec<SocketAddr>,
    source_towards: impl Fn(&SocketAddr) -> Option<IpAddr>,
) -> Vec<SocketAddr> {
    if answers.iter().all(is_v4) || !answers.iter().any(is_v4) {
        return answers;
    }
    let is_routed = |v4| {
        answers.iter().any(|address| is_v4(address) == v4 && source_towards(address).is_some())
    };
    let (has_v4, has_v6) = (is_routed(true), is_routed(false));
    prefer(answers, |address| if is_v4(address) { has_v4 } else { has_v6 })
}

fn is_v4(address: &SocketAddr) -> bool {
    address.ip().to_canonical().is_ipv4()
}

/// Returns the address from which this machine reaches another one. Sends nothing.
fn source_towards(other: &SocketAddr) -> Option<IpAddr> {
    let any: IpAddr =
        if other.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
    let socket = UdpSocket::bind((any, 0)).ok()?;
    socket.connect(other).and_then(|()| socket.local_addr()).ok().map(|address| address.ip())
}

fn address_of(found: &SocketAddr) -> Option<Address> {
    let host = match found {
        SocketAddr::V6(found) if found.scope_id() != 0 => {
            format!("{}%{}", found.ip(), found.scope_id())
        }
        _ => found.ip().to_canonical().to_string(),
    };
    Address::new(&host, found.port()).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the hosts that a node finds. `answers` has the addresses of each name, with `|`
    /// between the names.
    fn found(listens: &str, answers: &str) -> String {
        found_without(listens, answers, "")
    }

    /// The same, on a machine that has no route to some hosts.
    fn found_without(listens: &str, answers: &str, unrouted: &str) -> String {
        let answers: Vec<&str> = answers.split('|').collect();
        let names: Vec<_> = (0..answers.len())
            .map(|nth| Address::new(&format!("h{nth}"), 1).expect("a name"))
            .collect();
        let at = |host: &str| SocketAddr::new(host.parse().expect(host), 1);
        let resolve = |name: &Address| match answers
            [names.iter().position(|one| one == name).expect("a name")]
        {
            "" => Err(io::ErrorKind::NotFound.into()),
            hosts => Ok(hosts.split(' ').map(at).collect()),
        };
        let is_routed = |to: &SocketAddr| unrouted.split_whitespace().all(|host| at(host) != *to);
        let source = |to: &SocketAddr| "10.0.0.9".parse().ok().filter(|_| is_routed(to));
        let (addresses, trouble) = resolve_all(&names, at(listens), resolve, source);
        let hosts = addresses.iter().map(Address::host);
        hosts.chain(trouble.map(|_| "trouble")).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn loopback_is_never_listed_beside_other_machines() {
        assert_eq!(found("::", "127.0.1.1 10.0.0.1 ::1 10.0.0.2"), "10.0.0.1 10.0.0.2");
        assert_eq!(found("::", "127.0.1.1|10.0.0.2|10.0.0.3"), "10.0.0.2 10.0.0.3 10.0.0.9");
        assert_eq!(found("10.0.0.1", "127.0.1.1|10.0.0.2"), "10.0.0.1 10.0.0.2");
        assert_eq!(found("::", "127.0.1.1|"), "trouble");
        assert_eq!(found("::", "127.0.0.1"), "127.0.0.1");
        assert_eq!(found("127.0.0.2", "127.0.0.2 127.0.0.3|"), "127.0.0.2 127.0.0.3 trouble");
    }

    #[test]
    fn a_node_that_listens_on_one_family_ignores_the_other_one_of_the_same_name() {
        let both = "10.0.0.1 fd00::1 10.0.0.2 fd00::2";
        assert_eq!(found("::", both), "10.0.0.1 10.0.0.2 fd00::1 fd00::2");
        assert_eq!(found("0.0.0.0", both), "10.0.0.1 10.0.0.2");
        assert_eq!(found("fd00::1", both), "fd00::1 fd00::2");
        assert_eq!(found("::1", "127.0.0.1 ::1"), "::1");
        assert_eq!(found("0.0.0.0", "10.0.0.1|fd00::2"), "10.0.0.1 fd00::2");
    }

    #[test]
    fn a_family_without_any_route_is_ignored_but_no_single_address() {
        let (both, all) =
            ("10.0.0.1 fd00::1 10.0.0.2 fd00::2", "10.0.0.1 10.0.0.2 fd00::1 fd00::2");
        assert_eq!(found_without("::", both, "fd00::1 fd00::2"), "10.0.0.1 10.0.0.2");
        assert_eq!(found_without("::", both, "10.0.0.1 10.0.0.2"), "fd00::1 fd00::2");
        assert_eq!(found_without("::", both, "fd00::1 fd00::2 10.0.0.2"), "10.0.0.1 10.0.0.2");
        assert_eq!(found_without("::", both, "fd00::2"), all);
        assert_eq!(found_without("::", both, both), all);
        // A host that has only the other family may have the data.
        assert_eq!(found_without("::", "10.0.0.1|fd00::2", "fd00::2"), "10.0.0.1 fd00::2");
    }

    #[test]
    fn several_names_are_united_and_one_that_fails_is_reported() {
        assert_eq!(
            found("::", "10.0.0.2 10.0.0.1||10.0.0.2 ::ffff:10.0.0.3"),
            "10.0.0.1 10.0.0.2 10.0.0.3 trouble"
        );
    }

    #[test]
    fn a_replica_reports_an_address_that_the_listed_ones_can_reach() {
        for (listed, advertised, listens, reported) in [
            ("10.0.0.1:1", "", "[::]:2", "10.0.0.9:2"),
            ("10.0.0.1:1", "", "10.0.0.5:2", "10.0.0.5:2"),
            ("10.0.0.1:1", "outer:3", "[::]:2", "outer:3"),
            ("127.0.0.1:1", "", "127.0.0.2:2", "127.0.0.2:2"),
            ("127.0.0.1:1 10.0.0.1:1", "", "127.0.0.2:2", ""),
            ("10.0.0.1:1", "localhost:3", "[::]:2", ""),
        ] {
            let listed: Vec<Address> =
                listed.split(' ').map(|one| one.parse().expect(one)).collect();
            let own = own_address(
                &listed,
                advertised.parse().ok().as_ref(),
                listens.parse().expect(listens),
                |_| "10.0.0.9".parse().ok(),
            );
            assert_eq!(own, reported.parse().ok(), "{listed:?}, {advertised}, {listens}");
        }
    }

    #[test]
    fn the_source_address_is_that_of_the_route() {
        let listener = UdpSocket::bind("127.0.0.1:0").expect("a free port");
        assert_eq!(
            source_towards(&listener.local_addr().expect("an address")),
            Some(Ipv4Addr::LOCALHOST.into())
        );
    }
}
