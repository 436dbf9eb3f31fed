//! The driver of a simulated node or client.

use std::collections::BTreeMap;
use std::hash::{Hash, Hasher};
use std::mem;
use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::internal::RequestExt;
use diskeyval_proto::tls::Policy;
use diskeyval_proto::{
    Address, Answer, CertificateStatus, Certificates, CloseReason, ConnId, DialId, DiskOp, Effect,
    Error, Event, Input, Instant, Limits, Metrics, NodeId, OpId, Request, Ticket,
};

use super::Context;
use crate::api::handle::{NodeInfo, NodeShared, Promise};
use crate::driver::inbox::{Inbox, InboxMessage};
use crate::driver::node_state::{NodeState, StopReason};
use crate::driver::turns::{Adapter, Answered, Driven, Turns, Witness};

/// Runs an engine as an adapter does. It can be copied and hashed as long as no task uses its
/// handle.
pub struct Driver {
    turns: Turns<Promise>,
    context: Context,
    /// What the context was made of.
    options: std::sync::Arc<(NodeInfo, Limits, Duration)>,
    /// The requests that have no answer yet.
    waiting: BTreeMap<Ticket, Request>,
    has_ended: bool,
}

/// What became of a request.
pub enum Asked {
    /// It waits for the next turn.
    Queued,
    /// The handle has answered it, or refused it.
    Answered(Box<Answer>),
}

/// The results of a turn. The simulator empties the lists, and reuses them.
#[derive(Clone, Default)]
pub struct Output {
    /// Dials, messages, disconnects and disk operations, as they were flushed.
    pub effects: Vec<Effect>,
    /// What the program has got.
    pub answers: Vec<(Ticket, Answer)>,
    /// The same.
    pub events: Vec<Event>,
    /// Until when leases are valid, as far as that has changed.
    pub leases: Vec<(u64, Option<Instant>)>,
    /// All inputs and effects of the engine, if this is `Some`.
    pub tape: Option<(Vec<Input>, Vec<Effect>)>,
    /// Why the node has ended in this turn.
    pub end: Option<StopReason>,
}

impl Driver {
    /// Wraps an engine. The reads and writes of its handle take `budget` at most.
    pub fn new(
        engine: impl Into<Driven>,
        about: NodeInfo,
        limits: &Limits,
        election_timeout: Duration,
        budget: Duration,
    ) -> Driver {
        let context = Context::new(about.clone(), limits, budget);
        let turns = Turns::new(about.id.clone(), engine, about.has_disk, election_timeout);
        Driver {
            turns: turns.simulated(context.clock()),
            context,
            options: (about, limits.clone(), budget).into(),
            waiting: BTreeMap::new(),
            has_ended: false,
        }
    }

    /// Returns the engine.
    pub fn engine(&self) -> &Driven {
        self.turns.engine()
    }

    /// Returns the engine, for a fault that changes it.
    pub fn engine_mut(&mut self) -> &mut Driven {
        self.turns.engine_mut()
    }

    /// Sets the date of the machine for the next turn. Without this, its monotonic clock stands for
    /// the date.
    pub fn set_date(&mut self, since_1970: Duration) {
        self.turns.set_date(since_1970);
    }

    /// Returns what tasks in this process use.
    pub fn context(&self) -> &Context {
        &self.context
    }

    /// Returns `true` if the node has stopped or halted.
    pub fn has_ended(&self) -> bool {
        self.has_ended
    }

    /// Returns `true` if every request has its answer.
    pub fn has_answered(&self) -> bool {
        self.waiting.is_empty()
    }

    /// Returns `true` if the inbox has a message.
    pub fn has_messages(&self) -> bool {
        self.shared().inbox.edit(|messages| !messages.is_empty())
    }

    /// Returns when the next turn is due if nothing arrives.
    pub fn next_turn(&self) -> Option<Instant> {
        (!self.has_ended).then(|| self.turns.next_turn(None))
    }

    /// Sends a request. Unless it `may_read_locally`, it is like that of a thread which finds the
    /// driver in a turn.
    pub fn ask(
        &mut self,
        ticket: Ticket,
        request: &Request,
        budget: Duration,
        may_read_locally: bool,
    ) -> Asked {
        let handle = self.context.handle().with_timeout(budget);
        let send = if may_read_locally {
            crate::api::handle::Handle::ask
        } else {
            crate::api::handle::Handle::ask_driver
        };
        let mut pending = send(&handle, request.clone(), |answer| Some(Ok(answer)));
        if let Some(answer) = pending.try_take() {
            self.context.local_reads();
            return Asked::Answered(Box::new(answer.unwrap_or_else(|why| request.refused(why))));
        }
        self.shared().inbox.edit(|messages| {
            if let Some(InboxMessage::Request { reply, .. }) = messages.last_mut() {
                *reply = Promise::detached(Some(ticket));
            }
        });
        self.expect(ticket, request);
        Asked::Queued
    }

    /// Reports the answer to a [call](Context::new_calls) of a task, too.
    pub fn expect(&mut self, ticket: Ticket, request: &Request) {
        self.waiting.insert(ticket, request.clone());
    }

    /// Takes a turn with these inputs, at the time of the context.
    ///
    /// # Panics
    /// If the node has ended.
    pub fn turn(&mut self, inputs: &mut Vec<Input>, output: &mut Output) {
        assert!(!self.has_ended, "a node that has ended takes no turn");
        let Output { effects, answers, events, leases, tape, end } = output;
        let (shared, waiting) = (&**self.context.handle().shared(), &mut self.waiting);
        let mut adapter = Buffers {
            context: &self.context,
            shared,
            inputs,
            flushed: effects.len(),
            effects,
            waiting,
            answers,
            events,
        };
        *end = self.turns.observed_turn(&mut adapter, &mut Tape { leases, tape });
        if let Some(end) = end {
            self.has_ended = true;
            self.turns.finish(&mut adapter, end);
            shared.end(end);
        }
        let flushed = adapter.flushed;
        effects.truncate(flushed);
    }

    fn shared(&self) -> &NodeShared {
        self.context.handle().shared()
    }
}

impl Hash for Turns<Promise> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.hash_with(state, Promise::ticket);
    }
}

impl Clone for Driver {
    fn clone(&self) -> Driver {
        let (about, limits, budget) = &*self.options;
        let context = Context::new(about.clone(), limits, *budget);
        let (shared, copy) = (self.shared(), context.handle().shared());
        let copy_of = |message: &InboxMessage<Promise>| match message {
            InboxMessage::Request { request, budget, reply } => InboxMessage::Request {
                request: request.clone(),
                budget: *budget,
                reply: reply.copy(),
            },
            InboxMessage::Listen { changes } => InboxMessage::Listen { changes: *changes },
            InboxMessage::Retire => InboxMessage::Retire,
            InboxMessage::Certificates { .. } | InboxMessage::Tell { .. } => {
                unreachable!("there is no TLS")
            }
        };
        shared
            .inbox
            .edit(|messages| messages.iter().for_each(|message| copy.inbox.push(copy_of(message))));
        copy.inbox.local_reads.copy_from(&shared.inbox.local_reads);
        let state = shared.published.read(NodeState::clone);
        state.end.iter().for_each(|end| copy.inbox.end(end));
        copy.published.change(|copy| {
            *copy = state;
            false
        });
        Driver {
            turns: self.turns.copy(context.clock(), Promise::copy),
            context,
            options: self.options.clone(),
            waiting: self.waiting.clone(),
            has_ended: self.has_ended,
        }
    }
}

impl Hash for Driver {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (&self.turns, &self.waiting, self.has_ended, self.shared().inbox.local_reads.is_used())
            .hash(state);
        self.shared().inbox.edit(|messages| {
            for message in messages {
                mem::discriminant(message).hash(state);
                if let InboxMessage::Request { budget, reply, .. } = message {
                    (budget, reply.ticket()).hash(state);
                }
            }
        });
    }
}

/// The adapter during a turn.
struct Buffers<'t> {
    context: &'t Context,
    shared: &'t NodeShared,
    inputs: &'t mut Vec<Input>,
    effects: &'t mut Vec<Effect>,
    /// How many of the effects have left.
    flushed: usize,
    waiting: &'t mut BTreeMap<Ticket, Request>,
    answers: &'t mut Vec<(Ticket, Answer)>,
    events: &'t mut Vec<Event>,
}

impl Adapter for Buffers<'_> {
    type Reply = Promise;

    fn inbox(&self) -> &Inbox<Promise> {
        &self.shared.inbox
    }

    fn inputs(&mut self) -> &mut Vec<Input> {
        self.inputs
    }

    fn dial(&mut self, dial: DialId, peer: NodeId, address: Address, within: Duration, _: Instant) {
        self.effects.push(Effect::Dial { dial, peer, address, within });
    }

    fn send(&mut self, conn: ConnId, bytes: Bytes) {
        self.effects.push(Effect::Send { conn, bytes });
    }

    fn close(&mut self, conn: ConnId, why: &CloseReason) {
        self.effects.push(Effect::Close { conn, why: why.clone() });
    }

    fn disk(&mut self, op: OpId, what: DiskOp) {
        self.effects.push(Effect::Disk { op, what });
    }

    fn flush(&mut self) {
        self.flushed = self.effects.len();
    }

    fn renew(&mut self, _: &Policy) {
        unreachable!("there is no TLS");
    }

    fn certificates(&self) -> Certificates {
        let own = CertificateStatus {
            name: "simulated".into(),
            not_after: u64::from(u32::MAX),
            days_left: 3650,
            intermediate: None,
        };
        Certificates { own, ca: Vec::new(), peers: Vec::new() }
    }

    fn loopback(&self) -> Option<&crate::net::loopback::Loopback> {
        None
    }

    fn add_to(&self, _: &mut Metrics) {}

    fn publish(&self, change: impl FnOnce(&mut NodeState) -> bool) {
        self.shared.published.change(change);
    }

    fn deliver(&mut self, events: &[Event], answers: &mut Vec<Answered<Promise>>) {
        self.events.extend_from_slice(events);
        self.shared.subscribers.publish(events);
        for (promise, mut answer) in answers.drain(..) {
            if !promise.is_detached()
                && let Some(doubt) =
                    promise.ticket().and_then(|ticket| self.context.system().doubts.remove(&ticket))
            {
                answer = Err(Error::Unknown(doubt));
            }
            let asked = promise.ticket().and_then(|ticket| self.waiting.remove_entry(&ticket));
            if !promise.is_detached() {
                self.context.deliver((promise, answer.clone()));
            }
            if let Some((ticket, request)) = asked {
                self.answers.push((ticket, answer.unwrap_or_else(|why| request.refused(why))));
            }
        }
    }
}

/// What the simulator needs to know of the engine itself.
struct Tape<'t> {
    leases: &'t mut Vec<(u64, Option<Instant>)>,
    tape: &'t mut Option<(Vec<Input>, Vec<Effect>)>,
}

impl Witness for Tape<'_> {
    fn input(&mut self, input: &Input) {
        self.tape.iter_mut().for_each(|(inputs, _)| inputs.push(input.clone()));
    }

    fn effect(&mut self, effect: &Effect) {
        if let Effect::Lease { handle, valid_until } = effect {
            self.leases.push((*handle, *valid_until));
        }
        self.tape.iter_mut().for_each(|(_, effects)| effects.push(effect.clone()));
    }
}
