//! Requests on their way from the threads of a program to the driver of its node.

use std::fmt;
use std::mem;
use std::time::Duration;

use diskeyval_proto::tls::Policy;
use diskeyval_proto::{
    CertificateStatus, ConfigError, Event, Instant, Limits, Metrics, Refusal, Request, Ticket,
};

use crate::clock::Clock;
use crate::driver::dropped_writes::DroppedWrites;
use crate::driver::local_reads::LocalReads;
use crate::driver::node_state::StopReason;
use crate::fork::PerProcess;
use crate::net::renewal::RenewalError;
use crate::sync::{Arc, Mutex, MutexGuard, OnceLock};
use crate::troubles::Troubles;

/// A message to the driver.
#[derive(Debug)]
pub enum InboxMessage<R> {
    /// A request for the engine.
    Request {
        /// The request.
        request: Request,
        /// The time limit of the request.
        budget: Duration,
        /// Receives the answer.
        reply: R,
    },
    /// The program begins or ceases to listen for changes of keys.
    Listen {
        /// Whether the program listens.
        changes: bool,
    },
    /// Use these certificates from now on. A request to reconnect follows.
    Certificates {
        /// Certificates and rules for TLS.
        policy: Box<Policy>,
    },
    /// Report an event that does not come from the engine.
    Tell {
        /// The event.
        event: Event,
    },
    /// The client has ended for its program: refuse the reads and watches that wait.
    Retire,
}

/// Receives the answer to a request.
pub trait Requester {
    /// Marks the request as passed to the engine: if its answer is lost, the outcome is unknown.
    fn doubtful(&mut self);

    /// Refuses the request, on the thread that made it.
    fn refuse(self, why: Refusal);

    /// Returns `false` if a port measures the request itself, or if its wait is deliberate.
    fn is_measured(&self) -> bool {
        true
    }

    /// Asks a write to report its ticket if the program drops it. Returns `true` instead if that
    /// has happened already.
    fn report_drop(&mut self, ticket: Ticket, to: &DroppedWrites) -> bool {
        let _ = (ticket, to);
        false
    }
}

/// The files with the passwords and certificates of the Redis port.
pub(crate) trait PortFiles: Send + Sync {
    /// Reads the files again, and may block. Returns `false` if the port has none.
    fn reload(&self) -> Result<bool, ConfigError>;

    /// Switches to the new certificates of the node.
    fn renew(&self, node: &Policy);

    /// Describes the files that cannot be used.
    fn problem(&self) -> Option<String>;

    fn certificates(&self) -> Vec<CertificateStatus>;
}

/// Requests since the last turn. The driver takes all of them at once.
pub struct Inbox<R> {
    state: PerProcess<State<R>>,
    wake: Arc<dyn Fn() + Send + Sync>,
    /// How long a node with discovery may wait for a successor when it ends.
    pub(crate) handover: OnceLock<Duration>,
    /// The files of the port for Redis clients. The handle reloads them, and the driver reports
    /// their dates.
    pub(crate) redis_files: OnceLock<Arc<dyn PortFiles>>,
    /// The latencies of Redis clients, and the number of their connections.
    pub(crate) redis_load: Arc<Mutex<(diskeyval_proto::internal::Latencies, usize)>>,
    /// What other threads have counted, and what they have found wrong with the node.
    pub(crate) troubles: Arc<Troubles>,
    /// The reads that need no message.
    pub(crate) local_reads: LocalReads,
}

struct State<R> {
    messages: Vec<InboxMessage<R>>,
    /// Requests that were refused, and are sent again after a pause.
    postponed: Vec<InboxMessage<R>>,
    admission: Admission,
    /// Number of subscribers.
    listeners: usize,
    stopping: bool,
    /// Only the ends of leases are admitted, and the request to stop.
    is_retired: bool,
    /// Whether the driver may be waiting. Only then does a request cost the system call that wakes
    /// it.
    asleep: bool,
    end: Option<StopReason>,
    /// How many leases were requested.
    leases: u64,
    backups: u64,
    /// The clock of the flight recorder, and the time at which the first of `messages` arrived.
    clock: Option<Clock>,
    first_at: Option<Instant>,
}

impl<R: Requester> Inbox<R> {
    /// Creates an empty inbox. `wake` ends the driver's wait.
    pub fn new(limits: &Limits, wake: impl Fn() + Send + Sync + 'static) -> Inbox<R> {
        let state = |end| State {
            messages: Vec::new(),
            postponed: Vec::new(),
            admission: Admission::new(limits),
            listeners: 0,
            stopping: false,
            is_retired: false,
            asleep: false,
            end,
            leases: 0,
            backups: 0,
            clock: None,
            first_at: None,
        };
        Inbox {
            redis_files: OnceLock::new(),
            redis_load: Arc::default(),
            troubles: Arc::default(),
            local_reads: LocalReads::default(),
            state: PerProcess::new(state(None), state(Some(StopReason::FORKED))),
            wake: Arc::new(wake),
            handover: OnceLock::new(),
        }
    }

    /// Adds a request, or refuses it at once.
    pub fn ask(&self, request: Request, budget: Duration, reply: R) {
        self.push(InboxMessage::Request { request, budget, reply });
    }

    /// Returns a number for a new lease.
    pub fn next_lease(&self) -> u64 {
        let mut state = self.lock();
        state.leases += 1;
        state.leases
    }

    /// Asks the engine to stop, unless it was asked before.
    pub fn stop(&self, reply: impl FnOnce() -> R) {
        self.stop_by(Request::Stop, reply);
    }

    pub(crate) fn stop_by(&self, request: Request, reply: impl FnOnce() -> R) {
        if !mem::replace(&mut self.lock().stopping, true) {
            self.ask(request, Duration::from_secs(3600), reply());
        }
    }

    /// Whether the engine was asked to stop.
    pub fn is_stopping(&self) -> bool {
        self.lock().stopping
    }

    /// Refuses all requests but the ends of leases from now on.
    pub(crate) fn retire(&self) {
        self.lock().is_retired = true;
        self.push(InboxMessage::Retire);
    }

    pub(crate) fn is_retired(&self) -> bool {
        self.lock().is_retired
    }

    /// Adds a message. A request is refused at once if the node has ended or too many wait.
    pub fn push(&self, ask: InboxMessage<R>) {
        let mut state = self.lock();
        let admitted = match (&state.end, &ask) {
            (Some(end), _) => Err(end.refusal()),
            (None, InboxMessage::Request { request, .. })
                if state.is_retired
                    && !matches!(
                        request,
                        Request::EndLease { .. } | Request::Unlock(..) | Request::Stop
                    ) =>
            {
                Err(Refusal::Stopped)
            }
            (None, InboxMessage::Request { request, .. }) => state.admission.admit(request),
            (None, _) => Ok(()),
        };
        match (admitted, ask) {
            (Ok(()), ask) => self.put(state, ask),
            (Err(why), InboxMessage::Request { reply, .. }) => {
                drop(state);
                reply.refuse(why);
            }
            (Err(_), _) => {}
        }
    }

    /// Removes the requests that fulfil a condition before the driver has taken them, and returns
    /// their receivers.
    pub(crate) fn withdraw(&self, is_withdrawn: impl Fn(&Request, &R) -> bool) -> Vec<R> {
        let (mut state, mut withdrawn) = (self.lock(), Vec::new());
        state.admission.end();
        for message in mem::take(&mut state.messages) {
            match message {
                InboxMessage::Request { request, reply, .. } if is_withdrawn(&request, &reply) => {
                    withdrawn.push(reply)
                }
                message => {
                    if let InboxMessage::Request { request, .. } = &message {
                        // It was admitted among more.
                        _ = state.admission.admit(request);
                    }
                    state.messages.push(message);
                }
            }
        }
        withdrawn
    }

    /// Keeps a request until the driver has paused. Only the driver calls this, while it delivers
    /// answers.
    pub(crate) fn postpone(&self, ask: InboxMessage<R>) {
        let mut state = self.lock();
        if state.end.is_none() {
            return state.postponed.push(ask);
        }
        drop(state);
        self.push(ask);
    }

    /// Returns `true` if requests wait for [`resume`](Inbox::resume).
    pub(crate) fn has_postponed(&self) -> bool {
        !self.lock().postponed.is_empty()
    }

    /// Adds the requests that were postponed.
    pub(crate) fn resume(&self) {
        let postponed = mem::take(&mut self.lock().postponed);
        postponed.into_iter().for_each(|ask| self.push(ask));
    }

    /// Adds or removes a subscriber. The engine creates change events while there is one.
    pub fn listen(&self, more: bool) {
        let mut state = self.lock();
        let before = state.listeners;
        state.listeners = if more { before + 1 } else { before.saturating_sub(1) };
        // Pushed under the lock: the last message to the engine must match the count.
        if (before == 0) != (state.listeners == 0) && state.end.is_none() {
            self.put(state, InboxMessage::Listen { changes: more });
        }
    }

    /// Reports certificates that cannot be used.
    pub fn refuse_certificates(&self, error: &RenewalError) {
        if let RenewalError::Bad(why) = error {
            self.push(InboxMessage::Tell { event: Event::CertsRefused { why: format!("{why}") } });
        }
    }

    /// Returns the function that ends the driver's wait, for threads that have something else for
    /// it than a message.
    pub(crate) fn waker(&self) -> Arc<dyn Fn() + Send + Sync> {
        self.wake.clone()
    }

    /// Marks the driver as waiting. Returns false if a request is there already: then it must not
    /// wait.
    pub fn may_wait(&self) -> bool {
        let mut state = self.lock();
        state.asleep = state.messages.is_empty();
        state.asleep
    }

    /// Marks the driver as awake, without a turn. It must call [`may_wait`](Inbox::may_wait) before
    /// its next wait.
    pub fn end_wait(&self) {
        self.lock().asleep = false;
    }

    /// Records the arrival time of messages from now on.
    pub(crate) fn set_clock(&self, clock: Clock) {
        self.lock().clock = Some(clock);
    }

    /// Takes all messages, and returns the arrival time of the first. `buffer` must be empty; its
    /// memory is reused.
    pub(crate) fn take(&self, buffer: &mut Vec<InboxMessage<R>>) -> Option<Instant> {
        let mut state = self.lock();
        state.asleep = false;
        state.admission.end();
        mem::swap(&mut state.messages, buffer);
        state.first_at.take()
    }

    /// Shows the messages to the simulator.
    #[cfg(feature = "inspect")]
    pub(crate) fn edit<T>(&self, edit: impl FnOnce(&mut Vec<InboxMessage<R>>) -> T) -> T {
        edit(&mut self.lock().messages)
    }

    pub(crate) fn count_backup(&self) {
        self.lock().backups += 1;
    }

    /// Adds the refused requests and the backups to the counters.
    pub(crate) fn add_to(&self, metrics: &mut Metrics) {
        let state = self.lock();
        state.admission.add_to(metrics);
        metrics.backups_taken = state.backups;
    }

    /// Refuses all requests, present and future: the node has ended.
    pub fn end(&self, end: &StopReason) {
        for ask in self.close(end.clone()) {
            if let InboxMessage::Request { reply, .. } = ask {
                reply.refuse(end.refusal());
            }
        }
    }

    /// Refuses future requests, and returns the present ones. Only the first reason is kept.
    pub(crate) fn close(&self, end: StopReason) -> Vec<InboxMessage<R>> {
        self.local_reads.withdraw();
        let mut state = self.lock();
        state.end.get_or_insert(end);
        let mut messages = mem::take(&mut state.messages);
        messages.append(&mut state.postponed);
        messages
    }

    fn put(&self, mut state: MutexGuard<'_, State<R>>, ask: InboxMessage<R>) {
        if state.messages.is_empty() {
            state.first_at = state.clock.as_ref().map(Clock::now);
        }
        state.messages.push(ask);
        let asleep = mem::take(&mut state.asleep);
        drop(state);
        if asleep {
            (self.wake)();
        }
    }

    fn lock(&self) -> MutexGuard<'_, State<R>> {
        self.state.lock()
    }
}

impl<R> fmt::Debug for Inbox<R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Inbox").finish_non_exhaustive()
    }
}

/// Counts the requests that wait for the next turn.
#[derive(Debug)]
pub struct Admission {
    requests: usize,
    bytes: usize,
    max_requests: usize,
    max_bytes: usize,
    writes_refused: u64,
    reads_refused: u64,
}

impl Admission {
    /// Allows as much as the engine accepts in one turn: it would refuse more.
    pub fn new(limits: &Limits) -> Admission {
        Admission {
            requests: 0,
            bytes: 0,
            max_requests: limits.max_writes.saturating_add(limits.max_reads),
            max_bytes: limits.max_write_bytes,
            writes_refused: 0,
            reads_refused: 0,
        }
    }

    /// Admits a request. Only writes and reads are refused: stopping, for example, is always
    /// possible.
    ///
    /// # Errors
    /// [`Refusal::Overloaded`]: too much waits already.
    pub fn admit(&mut self, request: &Request) -> Result<(), Refusal> {
        let (size, count, refused) = match request {
            Request::Write(command) => (command.payload(), "maxWrites", &mut self.writes_refused),
            Request::Batch(batch) => (batch.size(), "maxWrites", &mut self.writes_refused),
            Request::Get { key, .. } => (key.len(), "maxReads", &mut self.reads_refused),
            _ => return Ok(()),
        };
        // One request always fits, so that the engine can say that it is too large.
        let is_too_much = self.bytes > 0 && size > 0 && self.bytes + size > self.max_bytes;
        if self.requests >= self.max_requests || is_too_much {
            *refused += 1;
            let limit = if self.requests >= self.max_requests { count } else { "maxWriteBytes" };
            return Err(Refusal::Overloaded { limit });
        }
        self.requests += 1;
        self.bytes += size;
        Ok(())
    }

    /// Resets the counts, after the engine has taken all requests.
    pub fn end(&mut self) {
        (self.requests, self.bytes) = (0, 0);
    }

    /// Adds the refused requests to the counters.
    pub fn add_to(&self, metrics: &mut Metrics) {
        metrics.writes_refused += self.writes_refused;
        metrics.read_barriers_failed += self.reads_refused;
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};
    use std::sync::mpsc::{self, Receiver, Sender, TryRecvError};

    use super::*;
    use diskeyval_proto::{Command, Read};

    /// Receives the reason of a refusal.
    struct Caller(Sender<Refusal>);

    impl Requester for Caller {
        fn doubtful(&mut self) {}

        fn refuse(self, why: Refusal) {
            self.0.send(why).expect("the test listens");
        }
    }

    fn inbox(limits: &Limits) -> (Inbox<Caller>, Arc<AtomicUsize>) {
        let woken = Arc::new(AtomicUsize::new(0));
        let count = woken.clone();
        let wake = move || {
            count.fetch_add(1, Ordering::Relaxed);
        };
        (Inbox::new(limits, wake), woken)
    }

    fn ask(inbox: &Inbox<Caller>, request: Request) -> Receiver<Refusal> {
        let (caller, refused) = mpsc::channel();
        inbox.ask(request, Duration::ZERO, Caller(caller));
        refused
    }

    fn write(inbox: &Inbox<Caller>, value: usize) -> Receiver<Refusal> {
        ask(inbox, Request::Write(Command::Set { key: "k".into(), value: vec![0; value].into() }))
    }

    fn taken(inbox: &Inbox<Caller>) -> Vec<InboxMessage<Caller>> {
        let mut messages = Vec::new();
        inbox.take(&mut messages);
        messages
    }

    #[test]
    fn the_driver_is_woken_once_and_only_if_it_sleeps() {
        let (inbox, woken) = inbox(&Limits::default());
        let woken = || woken.swap(0, Ordering::Relaxed);
        let _one = write(&inbox, 1);
        assert_eq!(woken(), 0, "it is awake, and looks before it sleeps");
        assert!(!inbox.may_wait(), "something is waiting");
        assert_eq!(taken(&inbox).len(), 1);
        assert!(inbox.may_wait());
        let _two = write(&inbox, 1);
        let _three = write(&inbox, 1);
        assert_eq!(woken(), 1, "once is enough");
    }

    #[test]
    fn what_waits_is_bounded_and_the_rest_is_refused() {
        let mut limits = Limits::default();
        (limits.max_writes, limits.max_reads, limits.max_write_bytes) = (1, 2, 1000);
        let (inbox, _) = inbox(&limits);
        let first = write(&inbox, 2000);
        assert_eq!(
            first.try_recv(),
            Err(TryRecvError::Empty),
            "a first one is the engine's to judge"
        );
        let overloaded = |limit| Ok(Refusal::Overloaded { limit });
        assert_eq!(write(&inbox, 1).try_recv(), overloaded("maxWriteBytes"));
        let read = || ask(&inbox, Request::Get { key: bytes::Bytes::new(), read: Read::Local });
        let _reads = [read(), read()];
        assert_eq!(write(&inbox, 0).try_recv(), overloaded("maxWrites"));
        let stop = ask(&inbox, Request::Stop);
        assert_eq!(stop.try_recv(), Err(TryRecvError::Empty), "to stop is always possible");
    }

    #[test]
    fn after_the_end_everything_is_refused() {
        let (inbox, _) = inbox(&Limits::default());
        let waiting = write(&inbox, 1);
        inbox.end(&StopReason::Stopped);
        assert_eq!(waiting.try_recv(), Ok(Refusal::Stopped));
        assert_eq!(write(&inbox, 1).try_recv(), Ok(Refusal::Stopped));
    }

    #[test]
    fn changes_are_reported_while_there_is_a_subscriber() {
        let (inbox, _) = inbox(&Limits::default());
        for more in [true, true, false, false, true] {
            inbox.listen(more);
        }
        let sent = taken(&inbox)
            .into_iter()
            .map(|ask| matches!(ask, InboxMessage::Listen { changes: true }));
        assert!(sent.eq([true, false, true]));
    }
}
