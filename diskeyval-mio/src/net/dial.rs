//! Outbound connections: resolves the name, and tries one address after the other.

use std::collections::VecDeque;
use std::io::ErrorKind;
use std::net::SocketAddr;
use std::time::Duration;

use diskeyval_core::{Address, DialError, DialId, Input, Instant, NodeId, Origin};
use diskeyval_host::dial_error;
use mio::net::TcpStream;
use mio::{Interest, Token};
use tracing::debug;

use super::names::Lookup;
use super::{Net, Socket};
use crate::tls;

/// A dial that has no connected socket yet.
pub(super) struct Dialling {
    dial: DialId,
    address: Address,
    /// The end of the time for the whole dial.
    until: Instant,
    /// The addresses that were not tried yet, once the name is resolved.
    untried: VecDeque<SocketAddr>,
    trying: Option<(TcpStream, SocketAddr)>,
    /// The operating system has reported an event for the current attempt.
    pub(super) stirred: bool,
    /// The result of the failed addresses.
    failure: Option<DialError>,
    /// The end of the time for the current step.
    deadline: Instant,
}

impl Net {
    /// Starts to connect to a peer.
    pub(crate) fn dial(
        &mut self,
        dial: DialId,
        peer: NodeId,
        address: Address,
        within: Duration,
        now: Instant,
    ) {
        debug!(node = %self.node, %peer, %address, "dialling");
        let id = self.next_id();
        let mut dialling = Dialling {
            dial,
            address,
            until: now + within,
            untried: VecDeque::new(),
            trying: None,
            stirred: false,
            failure: None,
            deadline: now + within,
        };
        let looked_up = self.names.look_up(&dialling.address);
        if let Ok(Lookup::Known(address)) = looked_up {
            self.loopback.dials(&[address]);
            dialling.untried.push_back(address);
        }
        self.deadlines.insert((dialling.deadline, id));
        self.dials.insert(id, dialling);
        match looked_up {
            Ok(Lookup::Known(_)) => self.try_next(id, now),
            Ok(Lookup::Later) => {}
            Err(error) => self.give_up(id, DialError::Unresolved(error.to_string())),
        }
    }

    /// Continues the dials whose name was resolved or whose attempt has an event.
    pub(super) fn go_on_dialling(&mut self) {
        if self.dials.is_empty() {
            let _ = self.names.answers();
            return;
        }
        for answer in self.names.answers() {
            self.loopback.dials(answer.found.as_deref().unwrap_or_default());
            let waiting = |dial: &Dialling| dial.trying.is_none() && dial.address == answer.address;
            let ids: Vec<_> =
                self.dials.iter().filter(|(_, dial)| waiting(dial)).map(|(id, _)| *id).collect();
            for id in ids {
                match (&answer.found, self.dials.get_mut(&id)) {
                    (Ok(found), Some(dialling)) => {
                        dialling.untried = found.iter().copied().collect();
                        // It gets its deadline when this turn has read the clock.
                        self.undated.push(id);
                    }
                    (Err(error), _) => self.give_up(id, DialError::Unresolved(error.to_string())),
                    (Ok(_), None) => {}
                }
            }
        }
        let stirred: Vec<_> = self.dials.iter().filter(|(_, dial)| dial.stirred).map(|(id, _)| *id).collect();
        for id in stirred {
            self.check(id);
        }
    }

    /// Checks the result of an attempt after an event.
    fn check(&mut self, id: usize) {
        let Some(dialling) = self.dials.get_mut(&id) else { return };
        dialling.stirred = false;
        let Some((stream, address)) = &dialling.trying else { return };
        let failure = match (stream.take_error(), stream.peer_addr()) {
            (Ok(Some(error)) | Err(error), _) => error,
            (Ok(None), Ok(_)) => return self.connected(id),
            // A spurious event: the attempt is still in progress.
            (Ok(None), Err(error)) if error.kind() == ErrorKind::NotConnected => return,
            (Ok(None), Err(error)) => error,
        };
        let why = dial_error(address, &failure);
        dialling.failed(why);
        self.drop_attempt(id);
        self.undated.push(id);
    }

    /// Tries the next address.
    pub(super) fn try_next(&mut self, id: usize, now: Instant) {
        let Some(dialling) = self.dials.get_mut(&id) else { return };
        if dialling.trying.is_some() {
            return;
        }
        while let Some((address, share)) =
            self.rotation.next(&mut dialling.untried, dialling.until.since(now))
        {
            let attempt = TcpStream::connect(address).and_then(|mut stream| {
                let interest = Interest::READABLE | Interest::WRITABLE;
                self.poll.registry().register(&mut stream, Token(id), interest)?;
                Ok(stream)
            });
            match attempt {
                Ok(stream) => {
                    dialling.trying = Some((stream, address));
                    self.deadlines.remove(&(dialling.deadline, id));
                    dialling.deadline = now + share;
                    self.deadlines.insert((dialling.deadline, id));
                    return;
                }
                Err(error) => dialling.failed(dial_error(&address, &error)),
            }
        }
        let why = dialling.failure.take().unwrap_or(DialError::Silent);
        self.give_up(id, why);
    }

    /// Handles the timeout of the current step.
    pub(super) fn dial_is_overdue(&mut self, id: usize, now: Instant) {
        let Some(dialling) = self.dials.get_mut(&id) else { return };
        if dialling.trying.is_none() && dialling.untried.is_empty() && dialling.failure.is_none() {
            let why = format!("the resolver has not found {} in time", dialling.address.host());
            return self.give_up(id, DialError::Unresolved(why));
        }
        dialling.failure = Some(DialError::Silent);
        self.drop_attempt(id);
        self.try_next(id, now);
    }

    /// The TCP connection is established. The TLS handshake follows.
    fn connected(&mut self, id: usize) {
        let Some(dialling) = self.dials.get_mut(&id) else { return };
        let Some((stream, remote)) = dialling.trying.take() else { return };
        // Without this, small frames would wait for the acknowledgement of earlier ones.
        let _ = stream.set_nodelay(true);
        let session = match self.tls.dial() {
            Ok(session) => session,
            Err(error) => return self.give_up(id, DialError::Tls(tls::explain(&error))),
        };
        self.deadlines.remove(&(dialling.deadline, id));
        let origin = Origin::Dialled(dialling.dial);
        self.dials.remove(&id);
        // The poll already watches the socket with this token.
        self.sockets.insert(id, Socket::new(stream, session, origin, remote));
        self.enqueue(id);
        self.dirty.push(id);
        self.undated.push(id);
    }

    fn drop_attempt(&mut self, id: usize) {
        if let Some((mut stream, _)) = self.dials.get_mut(&id).and_then(|dialling| dialling.trying.take()) {
            let _ = self.poll.registry().deregister(&mut stream);
        }
    }

    fn give_up(&mut self, id: usize, why: DialError) {
        self.drop_attempt(id);
        if let Some(dialling) = self.dials.remove(&id) {
            self.deadlines.remove(&(dialling.deadline, id));
            self.inputs.push(Input::DialFailed { dial: dialling.dial, why });
        }
    }
}

impl Dialling {
    /// Stores the result of one address. No answer takes precedence over a refusal: the peer may be cut off
    /// at that address, so it may still be running.
    fn failed(&mut self, why: DialError) {
        if self.failure != Some(DialError::Silent) {
            self.failure = Some(why);
        }
    }
}
