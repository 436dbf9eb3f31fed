//! Outbound connections: resolves the name, and tries one address after the other. Each attempt is
//! a connection of its own.

use std::collections::VecDeque;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use diskeyval_proto::{Address, ConnId, DialError, DialId, Input, Instant, NodeId, Origin};

use super::{Connection, Connections, Stage};
use crate::log::{self, debug};
use crate::net::io::Io;
use crate::net::sockets::{dial_error, resolve};
use crate::threads::spawn_thread;

/// A dial that has no established connection yet.
pub(super) struct Dial {
    id: DialId,
    address: Address,
    /// The end of the time for all addresses.
    until: Instant,
    untried: VecDeque<SocketAddr>,
    /// The result of the addresses that have failed.
    failure: Option<DialError>,
}

/// A name that a thread resolves, since the resolver of the operating system may block for half a
/// minute. A dial that times out and is repeated waits for the same answer, or the number of
/// threads would grow.
pub(super) struct Lookup {
    address: Address,
    answer: Arc<OnceLock<io::Result<Vec<SocketAddr>>>>,
}

impl Connections {
    /// Starts to connect to a peer.
    pub fn dial(
        &mut self,
        io: &mut dyn Io,
        id: DialId,
        peer: &NodeId,
        address: Address,
        within: Duration,
    ) {
        debug!(target: log::CONNECTIONS, node = %self.node, %peer, %address, "dialling");
        let dial = Box::new(Dial {
            id,
            address,
            until: self.now + within,
            untried: VecDeque::new(),
            failure: None,
        });
        if let Ok(ip) = dial.address.host().parse::<IpAddr>() {
            let found = [SocketAddr::new(ip, dial.address.port())];
            return self.try_addresses(io, dial, &found);
        }
        match self.look_up(&dial.address) {
            Ok(()) => drop(self.insert(Origin::Dialled(id), None, Stage::Dialling(dial), within)),
            Err(error) => self.inputs.push(Input::DialFailed {
                dial: id,
                why: DialError::Unresolved(error.to_string()),
            }),
        }
    }

    fn look_up(&mut self, address: &Address) -> io::Result<()> {
        if self.lookups.iter().all(|lookup| lookup.address != *address) {
            let lookup = Lookup { address: address.clone(), answer: Arc::default() };
            let (address, answer, wake) =
                (address.clone(), lookup.answer.clone(), self.wake.clone());
            spawn_thread(&format!("dkv-{}-dns", self.node), move || {
                answer.get_or_init(|| resolve(&address));
                wake();
            })?;
            self.lookups.push(lookup);
        }
        Ok(())
    }

    /// Continues the dials whose name was resolved.
    #[cold]
    pub(super) fn use_lookups(&mut self, io: &mut dyn Io) {
        let answered: Vec<Lookup> =
            self.lookups.extract_if(.., |lookup| lookup.answer.get().is_some()).collect();
        for Lookup { address, answer } in answered {
            let waits = |connection: &Connection| {
                connection.remote.is_none()
                    && matches!(&connection.stage, Stage::Dialling(dial) if dial.address == address)
            };
            let waiting: Vec<ConnId> =
                self.ids().into_iter().filter(|conn| waits(&self.table[conn])).collect();
            for conn in waiting {
                match answer.wait() {
                    Ok(found) => {
                        let dial = self.take_dial(io, conn);
                        self.try_addresses(io, dial, found);
                    }
                    Err(error) => self.give_up(io, conn, DialError::Unresolved(error.to_string())),
                }
            }
        }
    }

    pub(super) fn attempt_has_failed(&mut self, io: &mut dyn Io, conn: ConnId, error: &io::Error) {
        let why = self.table[&conn].remote.map(|remote| dial_error(&remote, error));
        let mut dial = self.take_dial(io, conn);
        // No answer takes precedence over a refusal: the peer may be cut off at that address, so it
        // may still be running.
        if dial.failure != Some(DialError::Silent) {
            dial.failure = why;
        }
        self.try_next(io, dial);
    }

    pub(super) fn dial_is_overdue(&mut self, io: &mut dyn Io, conn: ConnId) {
        let is_resolved = self.table[&conn].remote.is_some();
        let mut dial = self.take_dial(io, conn);
        dial.failure = Some(if is_resolved {
            DialError::Silent
        } else {
            DialError::Unresolved(format!(
                "the resolver has not found {} in time",
                dial.address.host()
            ))
        });
        self.try_next(io, dial);
    }

    fn try_addresses(&mut self, io: &mut dyn Io, mut dial: Box<Dial>, found: &[SocketAddr]) {
        self.loopback.dials(found);
        dial.untried.extend(found);
        self.try_next(io, dial);
    }

    fn try_next(&mut self, io: &mut dyn Io, mut dial: Box<Dial>) {
        match self.rotation.next(&mut dial.untried, dial.until.since(self.now)) {
            Some((remote, share)) => {
                let conn = self.insert(
                    Origin::Dialled(dial.id),
                    Some(remote),
                    Stage::Dialling(dial),
                    share,
                );
                io.connect(conn, remote, &self.policy);
            }
            None => self.inputs.push(Input::DialFailed {
                dial: dial.id,
                why: dial.failure.unwrap_or(DialError::Silent),
            }),
        }
    }

    /// Removes a connection that is being dialled, and returns its dial.
    fn take_dial(&mut self, io: &mut dyn Io, conn: ConnId) -> Box<Dial> {
        match self.remove(io, conn) {
            Some(Connection { stage: Stage::Dialling(dial), .. }) => dial,
            _ => unreachable!("the caller has checked the stage"),
        }
    }
}
