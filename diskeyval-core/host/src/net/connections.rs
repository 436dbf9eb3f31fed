//! The table of all connections to nodes and remote clients. It turns the reports of an adapter
//! into inputs of the engine, and decides when a connection has to end. It has no socket.
//!
//! ```text
//! admission.rs: accepted ─────────────────┐
//!                                         ├─▶ handshake ─▶ open ─▶ closing ─▶ removed
//! dials.rs: resolving ─▶ connecting ──────┘
//! ```

mod admission;
mod dials;

use std::collections::{BTreeSet, HashMap};
use std::io::{self, ErrorKind};
use std::mem;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use diskeyval_proto::identity::Identity;
use diskeyval_proto::internal::{BuildIdHasher, client_certificates};
use diskeyval_proto::tls::{ChainEnd, Policy};
use diskeyval_proto::{
    CertificateStatus, Certificates, CloseReason, ConnId, DialError, Input, Instant, Limits,
    Metrics, NodeId, Origin,
};

use self::admission::Admission;
use self::dials::{Dial, Lookup};
use super::io::{Happened, Io, Peer, Report};
use super::loopback::Loopback;
use super::rotation::Rotation;
use crate::clock::since_1970;
use crate::log::{self, debug};

/// The time that a closing connection has to deliver its remaining bytes.
const CLOSING: Duration = Duration::from_secs(1);

/// The connections of one node or client.
pub struct Connections {
    node: NodeId,
    policy: Policy,
    handshake_timeout: Duration,
    /// Whether peers can connect to the address on which this node listens.
    pub(crate) loopback: Loopback,
    admission: Admission,
    rotation: Rotation,
    lookups: Vec<Lookup>,
    /// Ends the wait of the adapter.
    wake: Arc<dyn Fn() + Send + Sync>,
    last_id: ConnId,
    table: HashMap<ConnId, Connection, BuildIdHasher>,
    deadlines: BTreeSet<(Instant, ConnId)>,
    /// The time of the present turn.
    now: Instant,
    reports: Vec<Report>,
    /// How many peers did not close in time, since [`close_all`](Connections::close_all).
    pub(crate) cut_off: usize,
    /// The inputs for the engine, in order.
    pub inputs: Vec<Input>,
}

struct Connection {
    origin: Origin,
    /// `None` while a name is resolved. Until then, the adapter does not know the connection.
    remote: Option<SocketAddr>,
    stage: Stage,
    /// When the present stage has to be over.
    deadline: Option<Instant>,
}

enum Stage {
    /// A name is resolved, or one of its addresses is tried.
    Dialling(Box<Dial>),
    Handshake {
        has_begun: bool,
        /// Why the file descriptors suffice only for a member. The certificate tells whether this
        /// is one.
        refusal_of_clients: Option<String>,
    },
    /// The engine knows the connection. The end of the peer's chain is kept, since finding it can
    /// take checks of signatures.
    Open(Box<(Peer, Option<ChainEnd>)>),
    Closing,
}

impl Connections {
    /// Creates the table of a node, or of a client, which has no listener.
    pub fn new(
        node: NodeId,
        is_client: bool,
        policy: Policy,
        handshake_timeout: Duration,
        limits: &Limits,
        wake: Arc<dyn Fn() + Send + Sync>,
    ) -> Connections {
        Connections {
            admission: Admission::new(&node, limits),
            node,
            policy,
            handshake_timeout,
            loopback: Loopback::default(),
            rotation: Rotation::new(is_client),
            lookups: Vec::new(),
            wake,
            last_id: ConnId(0),
            table: HashMap::default(),
            deadlines: BTreeSet::new(),
            now: Instant::ZERO,
            reports: Vec::new(),
            cut_off: 0,
            inputs: Vec::new(),
        }
    }

    /// Takes the reports of the adapter. The clock is read afterwards, so that no input is newer
    /// than the time of its turn.
    pub fn collect(&mut self, io: &mut dyn Io) {
        io.collect(&mut self.reports);
    }

    /// Handles the collected reports, the waiting connections, and the deadlines.
    pub fn advance(&mut self, io: &mut dyn Io, now: Instant) {
        self.now = now;
        let mut reports = mem::take(&mut self.reports);
        for report in reports.drain(..) {
            self.handle(io, report);
        }
        self.reports = reports;
        if !self.lookups.is_empty() {
            self.use_lookups(io);
        }
        while let Some(&(at, conn)) = self.deadlines.first()
            && at <= now
        {
            self.time_out(io, conn);
        }
        self.accept(io);
    }

    /// Returns when [`advance`](Connections::advance) has to be called, even without a report.
    pub fn deadline(&self) -> Option<Instant> {
        if !self.inputs.is_empty() {
            return Some(Instant::ZERO);
        }
        self.deadlines.first().map(|(at, _)| *at).into_iter().chain(self.admission.resumes_at).min()
    }

    /// Closes a connection after its queued bytes, and tells the engine nothing more of it.
    pub fn close(&mut self, io: &mut dyn Io, conn: ConnId, why: &CloseReason) {
        if let Some(Connection { stage: Stage::Open(_), remote, .. }) = self.table.get(&conn) {
            debug!(
                target: log::CONNECTIONS, node = %self.node, %conn, ?remote, %why,
                "closing a connection"
            );
            io.close(conn);
            self.enter(conn, Stage::Closing, Some(CLOSING));
        }
    }

    /// Uses new certificates from now on. Ends the handshakes with the old ones, and the
    /// connections of peers that are no longer trusted.
    pub fn renew(&mut self, io: &mut dyn Io, policy: &Policy) {
        self.policy = policy.clone();
        for conn in self.ids() {
            let Some(Connection { origin, remote, stage, .. }) = self.table.get_mut(&conn) else {
                continue;
            };
            match stage {
                Stage::Dialling(_) | Stage::Handshake { .. } if remote.is_some() => {
                    self.give_up(
                        io,
                        conn,
                        DialError::Other("certificates were renewed during the handshake".into()),
                    );
                }
                Stage::Open(open) => {
                    let (Peer { who, certificates }, end) = &mut **open;
                    *end = policy.end_of(who.clone(), certificates);
                    if let Err(error) =
                        policy.check_peer(Some(certificates), *origin != Origin::Accepted)
                    {
                        let why = CloseReason::from(&error);
                        self.close(io, conn, &why);
                        self.inputs.push(Input::Closed { conn, why });
                    }
                }
                Stage::Dialling(_) | Stage::Handshake { .. } | Stage::Closing => {}
            }
        }
    }

    /// Closes the listener, and begins to close all connections. Each is removed within a second.
    pub fn close_all(&mut self, io: &mut dyn Io, now: Instant) {
        self.now = now;
        self.cut_off = 0;
        io.close_listener();
        for conn in self.ids() {
            match self.table[&conn].stage {
                Stage::Dialling(_) | Stage::Handshake { .. } => drop(self.remove(io, conn)),
                Stage::Open(_) => self.close(io, conn, &CloseReason::Stopping),
                Stage::Closing => {}
            }
        }
        self.inputs.clear();
    }

    /// Returns the number of connections, from the first packet to the last.
    pub fn count(&self) -> usize {
        self.table.len()
    }

    /// Returns the number of connections that have a deadline.
    pub fn timers(&self) -> usize {
        self.deadlines.len()
    }

    /// Adds the counters of inbound connections.
    pub fn add_to(&self, metrics: &mut Metrics) {
        self.admission.counters.add_to(metrics);
    }

    pub(crate) fn certificates(&self) -> Certificates {
        self.policy.status(self.chain_ends())
    }

    pub(crate) fn client_certificates(&self) -> Vec<CertificateStatus> {
        client_certificates(self.chain_ends(), since_1970().as_secs())
    }

    fn chain_ends(&self) -> impl Iterator<Item = &ChainEnd> {
        self.table.values().filter_map(|connection| match &connection.stage {
            Stage::Open(open) => open.1.as_ref(),
            _ => None,
        })
    }

    #[inline]
    fn handle(&mut self, io: &mut dyn Io, Report { conn, what }: Report) {
        let Some(connection) = self.table.get_mut(&conn) else { return };
        match (what, &mut connection.stage) {
            (Happened::Received(bytes), Stage::Open(_)) => {
                self.inputs.push(Input::Received { conn, bytes })
            }
            (Happened::Drained(bytes), Stage::Open(_)) => {
                self.inputs.push(Input::Drained { conn, bytes })
            }
            (Happened::Handshaking, Stage::Handshake { has_begun, .. }) => *has_begun = true,
            (Happened::Handshaking, Stage::Dialling(_)) => {
                let stage = Stage::Handshake { has_begun: true, refusal_of_clients: None };
                self.enter(conn, stage, Some(self.handshake_timeout));
            }
            (Happened::Secured(peer), Stage::Dialling(_) | Stage::Handshake { .. }) => {
                self.open(io, conn, *peer)
            }
            (Happened::Ended(result), _) => self.end(io, conn, result),
            (Happened::Gone, _) => {
                self.end(io, conn, Err(ErrorKind::UnexpectedEof.into()));
                self.remove(io, conn);
            }
            _ => {}
        }
    }

    /// Passes a connection to the engine, if its certificate names someone for whom there is room.
    #[cold]
    fn open(&mut self, io: &mut dyn Io, conn: ConnId, peer: Result<Peer, rustls::Error>) {
        let Connection { origin, remote, stage, .. } = &self.table[&conn];
        let refusal = match (peer, stage) {
            (Err(error), _) => DialError::from(&error),
            (
                Ok(Peer { who: Identity::Client(_), .. }),
                Stage::Handshake { refusal_of_clients: Some(why), .. },
            ) => DialError::Other(why.clone()),
            (Ok(peer), _) => {
                let (who, end) =
                    (peer.who.clone(), self.policy.end_of(peer.who.clone(), &peer.certificates));
                debug!(
                    target: log::CONNECTIONS, node = %self.node, %conn, ?remote, %who,
                    "a connection is open"
                );
                self.inputs.push(Input::Opened { conn, who, origin: *origin });
                self.admission.handshakes.end(conn);
                return self.enter(conn, Stage::Open(Box::new((peer, end))), None);
            }
        };
        self.refuse(conn, refusal);
        io.close(conn);
        self.enter(conn, Stage::Closing, Some(CLOSING));
    }

    /// Handles a connection that the peer or an error has ended.
    #[cold]
    fn end(&mut self, io: &mut dyn Io, conn: ConnId, result: io::Result<()>) {
        let error = result.err();
        let tls_error =
            error.as_ref().and_then(|error| error.get_ref()?.downcast_ref::<rustls::Error>());
        let socket_error = error.as_ref().filter(|error| error.kind() != ErrorKind::UnexpectedEof);
        match &self.table[&conn].stage {
            Stage::Dialling(_) => {
                return self.attempt_has_failed(
                    io,
                    conn,
                    &error.unwrap_or(ErrorKind::UnexpectedEof.into()),
                );
            }
            // Load balancers check a port in this way, so it is no refusal.
            Stage::Handshake { has_begun: false, .. } if tls_error.is_none() => {}
            Stage::Handshake { .. } => {
                let why = match (tls_error, socket_error) {
                    (Some(error), _) => DialError::from(error),
                    (None, Some(error)) => DialError::Interrupted(format!(
                        "the connection broke during the handshake: {error}"
                    )),
                    (None, None) => {
                        DialError::Interrupted("the other end hung up during the handshake".into())
                    }
                };
                self.refuse(conn, why);
            }
            Stage::Open(_) => {
                let why = match (tls_error, socket_error) {
                    (Some(error), _) => CloseReason::from(error),
                    (None, Some(error)) => CloseReason::Broken(error.to_string()),
                    (None, None) if error.is_some() => {
                        CloseReason::Broken("the other end is gone without a word".into())
                    }
                    (None, None) => CloseReason::Broken("the other end closed it".into()),
                };
                self.inputs.push(Input::Closed { conn, why });
            }
            Stage::Closing => return,
        }
        self.enter(conn, Stage::Closing, Some(CLOSING));
    }

    /// Reports a failed handshake: to the engine that has dialled, or to the log.
    fn refuse(&mut self, conn: ConnId, why: DialError) {
        let connection = &self.table[&conn];
        match (connection.origin, connection.remote) {
            (Origin::Dialled(dial), _) => self.inputs.push(Input::DialFailed { dial, why }),
            (Origin::Accepted, Some(remote)) => self.admission.counters.refused(remote.ip(), why),
            (Origin::Accepted, None) => {}
        }
    }

    #[cold]
    fn time_out(&mut self, io: &mut dyn Io, conn: ConnId) {
        let connection = &self.table[&conn];
        match (&connection.stage, connection.origin, connection.remote) {
            (Stage::Dialling(_), ..) => self.dial_is_overdue(io, conn),
            (Stage::Handshake { .. }, Origin::Accepted, Some(remote)) => {
                self.admission.counters.late(remote);
                self.remove(io, conn);
            }
            (Stage::Handshake { .. }, ..) => self.give_up(io, conn, DialError::Silent),
            (Stage::Open(_) | Stage::Closing, ..) => {
                self.cut_off += 1;
                self.remove(io, conn);
            }
        }
    }

    /// Removes a connection that is not open yet. If the engine has dialled it, the engine learns
    /// why.
    fn give_up(&mut self, io: &mut dyn Io, conn: ConnId, why: DialError) {
        if let Some(Connection { origin: Origin::Dialled(dial), .. }) = self.remove(io, conn) {
            self.inputs.push(Input::DialFailed { dial, why });
        }
    }

    fn insert(
        &mut self,
        origin: Origin,
        remote: Option<SocketAddr>,
        stage: Stage,
        timeout: Duration,
    ) -> ConnId {
        self.last_id.0 += 1;
        let (conn, deadline) = (self.last_id, self.now + timeout);
        self.table.insert(conn, Connection { origin, remote, stage, deadline: Some(deadline) });
        self.deadlines.insert((deadline, conn));
        conn
    }

    /// Changes the stage of a connection, and with it the deadline.
    fn enter(&mut self, conn: ConnId, stage: Stage, timeout: Option<Duration>) {
        let Some(connection) = self.table.get_mut(&conn) else { return };
        connection.stage = stage;
        if let Some(previous) =
            mem::replace(&mut connection.deadline, timeout.map(|timeout| self.now + timeout))
        {
            self.deadlines.remove(&(previous, conn));
        }
        self.deadlines.extend(connection.deadline.map(|deadline| (deadline, conn)));
    }

    fn remove(&mut self, io: &mut dyn Io, conn: ConnId) -> Option<Connection> {
        let connection = self.table.remove(&conn)?;
        self.admission.handshakes.end(conn);
        if let Some(deadline) = connection.deadline {
            self.deadlines.remove(&(deadline, conn));
        }
        if connection.remote.is_some() {
            io.remove(conn);
        }
        Some(connection)
    }

    /// Returns all connections, the oldest first.
    fn ids(&self) -> BTreeSet<ConnId> {
        self.table.keys().copied().collect()
    }
}

impl std::fmt::Debug for Connections {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Connections")
            .field("node", &self.node)
            .field("count", &self.count())
            .finish_non_exhaustive()
    }
}
