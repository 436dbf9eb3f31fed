//! What discovery needs of the machine: an id for the node, and the addresses that its names have.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use std::{fs, thread};

use diskeyval_proto::internal::node_of_superblock;
use diskeyval_proto::{Address, Config, Discovery, FileName, NodeId, Request};

use super::secret::hex;
use crate::driver::start::seed;
use crate::{Handle, Link, StartError, io_error_text, resolve, wait};

const RESOLVE_INTERVAL: Duration = Duration::from_secs(1);

/// Gives a node with discovery its id, unless it has one: that in its directory, or a new one. May block.
///
/// The engine stores the id before it accepts a connection.
///
/// # Errors
/// The machine has no random numbers.
pub fn choose_id(config: &mut Config) -> Result<(), StartError> {
    if config.discovery.is_some() && config.node_id.as_str() == Discovery::DRAWN_ID {
        config.node_id = match stored_id(config) {
            Some(id) => id,
            None => NodeId::new(&format!("n-{}", hex(&seed()?.0[..6])))?,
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

/// Resolves the names of a node with discovery every second, until the node ends.
///
/// Nobody waits for the thread: a resolver can block for a long time.
///
/// # Errors
/// The thread cannot be started.
pub fn discover(config: &Config, link: &Arc<Link>) -> Result<(), StartError> {
    let Some(Discovery { names, handover, .. }) = config.discovery.clone() else { return Ok(()) };
    link.handover.get_or_init(|| handover);
    let handle = Handle::new(link.clone(), RESOLVE_INTERVAL);
    let thread = thread::Builder::new().name(format!("dkv-{}-dns", handle.id()));
    let follow = move || {
        let mut known = None;
        loop {
            let found = resolve_all(&names);
            if known.as_ref() != Some(&found) {
                let (addresses, trouble) = known.insert(found).clone();
                drop(handle.ask(Request::Discovered { addresses, trouble }, |_| Some(Ok(()))));
            }
            if wait(handle.within(RESOLVE_INTERVAL, handle.wait_end())).is_some() {
                return;
            }
        }
    };
    thread.spawn(follow).map(drop).map_err(|source| StartError::io("start a thread", source))
}

fn resolve_all(names: &[Address]) -> (Vec<Address>, Option<String>) {
    let (mut addresses, mut trouble) = (Vec::new(), None);
    for name in names {
        match resolve(name) {
            Ok(found) => addresses.extend(found.iter().filter_map(address_of)),
            Err(error) => {
                let (host, error) = (name.host(), io_error_text(&error));
                trouble = Some(format!(
                    "the name {host} does not resolve ({error}): it must list every replica, also those that are not ready"
                ));
            }
        }
    }
    addresses.sort();
    addresses.dedup();
    (addresses, trouble)
}

fn address_of(found: &SocketAddr) -> Option<Address> {
    let host = match found {
        SocketAddr::V6(found) if found.scope_id() != 0 => format!("{}%{}", found.ip(), found.scope_id()),
        _ => found.ip().to_canonical().to_string(),
    };
    Address::new(&host, found.port()).ok()
}
