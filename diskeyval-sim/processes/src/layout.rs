//! The addresses of a cluster's nodes before they run.

use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpListener, UdpSocket};
use std::ops::Range;
use std::process;
use std::sync::Mutex;

use diskeyval_core::{Address, Config, NodeId, Peer, Tls};

use super::{Proxies, lock};

/// No process listens at this address. Peers also dial the address that a node announces, and a
/// real one would bypass the proxies.
const NOWHERE: (&str, u16) = ("127.0.0.1", 1);

/// The addresses of a cluster's nodes before they run.
pub struct Layout {
    /// The listening address of each node.
    pub addresses: Vec<SocketAddr>,
    /// The proxies between the nodes. Empty if there are none.
    pub proxies: Proxies,
    /// The configuration of each node. It is memory-only until it is given a directory.
    pub configs: Vec<Config>,
}

impl Layout {
    /// Assigns an address to each node, and gives it the addresses of all others: those of proxies
    /// if `is_proxied`.
    ///
    /// # Errors
    /// The proxies cannot be started.
    pub fn new(nodes: &[NodeId], tls: Vec<Tls>, is_proxied: bool) -> io::Result<Layout> {
        let addresses: Vec<_> = nodes.iter().map(|_| free_address()).collect();
        let proxies = Proxies::new(if is_proxied { &addresses } else { &[] })?;
        let mut configs = Vec::new();
        for (own, (node, tls)) in nodes.iter().zip(tls).enumerate() {
            let mut config = Config::new(node.as_str()).expect("the name of a node");
            config = config.listen("127.0.0.1", addresses[own].port()).bootstrap().temporary();
            config.tls = Some(tls);
            if is_proxied {
                config.advertise = Address::new(NOWHERE.0, NOWHERE.1).ok();
            }
            for other in (0..nodes.len()).filter(|other| *other != own) {
                let address = proxies.address(own, other).unwrap_or(addresses[other]);
                let (node_id, host) = (nodes[other].clone(), address.ip().to_string());
                config.peers.push(Peer { node_id, host, port: address.port() });
            }
            configs.push(config);
        }
        Ok(Layout { addresses, proxies, configs })
    }
}

/// Held while a process is started. Until the new process executes its program, it has copies of
/// all sockets of this one, so a socket that is closed meanwhile stays in use.
pub(super) static STARTING: Mutex<()> = Mutex::new(());

/// Closes a listener, so that its address is free.
pub fn release(listener: TcpListener) {
    let _none = lock(&STARTING);
    drop(listener);
}

/// The ports that are given out. Systems use none of them for outgoing connections (from 32768 or
/// 49152). Otherwise a connection could take a port before its node starts, or while the node is
/// down.
const PORTS: Range<u16> = 10_000..30_000;

/// The number of ports that a process reserves at once.
const BLOCK: u16 = 100;

/// Ports that no other process takes from [`free_address`] while this value lives.
struct Block {
    unused: Range<u16>,
    /// Bound to the first port. The system lets only one process do that, and UDP is in the way of
    /// no node.
    _reservation: UdpSocket,
}

impl Block {
    /// Reserves the first block that is not reserved, searching from the block with this number on.
    fn reserve(first: u32) -> Option<Block> {
        let starts = PORTS.step_by(BLOCK.into());
        starts.clone().cycle().skip(first as usize % starts.len()).take(starts.len()).find_map(
            |start| {
                let reservation = UdpSocket::bind((Ipv4Addr::LOCALHOST, start)).ok()?;
                Some(Block { unused: start..start + BLOCK, _reservation: reservation })
            },
        )
    }
}

/// The blocks of this process.
static BLOCKS: Mutex<Vec<Block>> = Mutex::new(Vec::new());

/// Returns the number of file descriptors that reserve ports. They stay open until the process
/// ends.
pub fn reservations() -> usize {
    lock(&BLOCKS).len()
}

/// Returns a free address that neither this process nor another has got from this function.
///
/// # Panics
/// If all ports from 10,000 to 30,000 are in use or reserved.
pub fn free_address() -> SocketAddr {
    let mut blocks = lock(&BLOCKS);
    loop {
        let Some(port) = blocks.last_mut().and_then(|block| block.unused.next()) else {
            blocks.push(
                Block::reserve(process::id()).expect("a free port between 10,000 and 30,000"),
            );
            continue;
        };
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        if let Ok(listener) = TcpListener::bind(address) {
            release(listener);
            return address;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_searches_from_the_same_block_get_different_ports() {
        let [one, other] = [7, 7].map(|first| Block::reserve(first).expect("a block"));
        assert!(one.unused.clone().all(|port| !other.unused.contains(&port)));
    }
}
