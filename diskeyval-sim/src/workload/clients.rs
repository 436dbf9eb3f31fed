//! The standard clients: they send the requests of the plan, with unique values, and record the
//! answers.

use core::hash::{Hash, Hasher};
use core::time::Duration;
use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;
use diskeyval_checker::history::{self, Action, Operation, Record};
use diskeyval_core::{
    Answer, Batch, Change, Command, Error, Event, Expect, KeyRange, LeaseId, Op, Outcome, Position,
    Read, Request, Scan, Ticket, Versioned, Watched,
};

use crate::schedule::plan::{self, Ask, BATCHED_KEYS};
use crate::schedule::variants::Variants;
use crate::trace::notes::name;
use crate::trace::observe::Time;
use crate::workload::program::{BUDGET, Hands, Program};
use diskeyval_proto::internal::SmallMap;

/// The clients, and what each has seen.
#[derive(Clone, Default)]
pub(crate) struct Clients {
    values: u64,
    /// The last value that each client has seen of each key.
    seen: SmallMap<(u64, u64), Versioned>,
    /// Where the watches of each client continue, for each range.
    positions: SmallMap<(u64, String), Position>,
    pending: BTreeMap<Ticket, Pending>,
    /// The leases of each node, by the numbers that they were requested with.
    leases: SmallMap<(usize, u64), LeaseId>,
    /// Scans of each client with a next page that it has not read yet.
    scans: SmallMap<u64, VecDeque<Scan>>,
    /// How many times each node was started.
    lives: Vec<u32>,
    /// How many times each node has skipped events in its current process run.
    resyncs: Vec<u32>,
    /// The nodes do not report changes, as if no program watched for them.
    wants_no_events: bool,
    /// All requests and answers, if they are recorded.
    pub(crate) history: Option<Vec<Record>>,
    pub(crate) most_in_flight: usize,
    pub(crate) asked: u64,
    pub(crate) unknown: u64,
}

#[derive(Clone, Hash)]
struct Pending {
    client: u64,
    key: u64,
    node: usize,
    call: u64,
    request: Request,
    /// What the client had seen of the key when it sent the request.
    seen: Option<Versioned>,
}

fn key(key: u64) -> Bytes {
    match key.checked_sub(BATCHED_KEYS) {
        Some(key) => Bytes::from(format!("b{key}")),
        None => Bytes::from(format!("k{key}")),
    }
}

/// Returns the same request, with a key of the batches if it is one.
fn with_key_of_batches(ask: &Ask) -> Ask {
    let is_batch = matches!(
        ask.request,
        plan::Request::Batch
            | plan::Request::Append
            | plan::Request::AppendAndGet
            | plan::Request::Add
            | plan::Request::SetExpiring
    );
    let key = if is_batch && ask.key < BATCHED_KEYS { ask.key + BATCHED_KEYS } else { ask.key };
    Ask { key, ..*ask }
}

/// Returns one of a few times to live: some end within a run, and some outlive an election.
fn ttl(number: u64) -> Duration {
    Duration::from_millis([50, 300, 1_000, 3_000, 10_000][usize::try_from(number % 5).unwrap_or(0)])
}

/// Returns the counter with this number.
fn counter(key: u64) -> Bytes {
    Bytes::from(format!("b-count{key}"))
}

/// What decides their later requests. The rest only records the run.
impl Hash for Clients {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (self.values, &self.seen, &self.positions, &self.pending, &self.leases, &self.scans)
            .hash(state);
    }
}

impl Clients {
    pub(crate) fn new(variants: &Variants) -> Clients {
        Clients { wants_no_events: !variants.wants_events, ..Clients::default() }
    }

    fn value(&mut self, size: usize) -> Bytes {
        self.values += 1;
        let mut value = format!("v{}", self.values).into_bytes();
        value.resize(value.len().max(size), b'.');
        value.into()
    }

    /// Returns a batch with a key and its neighbours. One client in two expects what it has last
    /// seen.
    fn batch(&mut self, ask: &Ask) -> Batch {
        let next = |steps: u64| BATCHED_KEYS + (ask.key + steps) % 3;
        let expect = |this: &Clients, key: u64| match this.seen.get(&(ask.client, key)) {
            Some(seen) if ask.client.is_multiple_of(2) => Expect::Value(seen.value.clone()),
            Some(seen) => Expect::Revision(seen.revision),
            None => Expect::Absent,
        };
        let set = Op::set(key(ask.key), self.value(0));
        let set =
            if self.values.is_multiple_of(3) { set.only_if(expect(self, ask.key)) } else { set };
        let other = Op::set(key(next(1)), self.value(0));
        let ops = match self.values % 5 {
            0 => vec![set, other],
            1 => vec![set, Op::delete(key(next(1))), Op::add(counter(0), 1), other],
            2 => {
                vec![Op::check(key(next(2)), expect(self, next(2))), set, Op::delete(key(next(2)))]
            }
            3 => vec![set, Op::add(counter(1), -1).within(-5..=5), other.only_if_exists()],
            _ => vec![Op::add(counter(0), 2), set, Op::add(key(ask.key), 1)],
        };
        let batch = Batch::from(ops);
        if self.values.is_multiple_of(4) { batch.independent() } else { batch }
    }

    fn request(&mut self, ask: &Ask) -> Request {
        let key = key(ask.key);
        let seen = self.seen.get(&(ask.client, ask.key)).cloned();
        let command = match ask.request {
            plan::Request::Get => return Request::Get { key, read: Read::Linearizable },
            plan::Request::GetLease => return Request::Get { key, read: Read::Lease },
            plan::Request::GetLocal => return Request::Get { key, read: Read::Local },
            plan::Request::Scan if ask.key < plan::PAGES => {
                return Request::ViewWith { read: Read::Linearizable };
            }
            plan::Request::Scan => {
                self.values += 1;
                if let Some(next) = self.scans.get_mut(&ask.client).and_then(VecDeque::pop_front) {
                    return Request::Scan { scan: Box::new(next), read: Read::Linearizable };
                }
                // Each scan has an end of its own, but all have the same keys.
                let range = KeyRange::between("b", format!("c{}", self.values));
                let limit = usize::try_from(1 + self.values % 2).unwrap_or(1);
                let scan = Box::new(Scan::from(range).limit(limit));
                return Request::Scan { scan, read: Read::Linearizable };
            }
            plan::Request::Backup => return Request::Backup { read: Read::Local },
            plan::Request::Watch | plan::Request::WatchAll => {
                let range = match ask.request {
                    plan::Request::Watch => KeyRange::one(key),
                    _ => KeyRange::prefix(key.slice(..1)),
                };
                let position = self.positions.get(&(ask.client, format!("{range:?}")));
                let after = position.copied().unwrap_or_else(|| 0.into());
                return Request::Watch { range, after, with_keys: true };
            }
            plan::Request::Add => return Request::Batch(Op::add(counter(ask.key % 2), 1).into()),
            plan::Request::Append => return Request::Batch(Op::append(key, self.value(0)).into()),
            plan::Request::AppendAndGet => {
                return Request::Batch(
                    [Op::append(key.clone(), self.value(0)), Op::get(key)].into(),
                );
            }
            plan::Request::Batch => return Request::Batch(self.batch(ask)),
            plan::Request::SetExpiring => {
                let set = Op::set(key, self.value(0));
                let lease = self.leases.iter().find(|((node, _), _)| *node == ask.node);
                return Request::Batch(match lease.filter(|_| self.values.is_multiple_of(2)) {
                    Some((_, lease)) => set.expires(*lease).into(),
                    None => set.expires(ttl(self.values)).into(),
                });
            }
            plan::Request::Lease => {
                self.values += 1;
                return Request::Lease { handle: self.values, ttl: ttl(self.values) };
            }
            plan::Request::EndLease => {
                let lease = self.leases.keys().find(|(node, _)| *node == ask.node);
                return Request::EndLease { handle: lease.map_or_default(|(_, handle)| *handle) };
            }
            plan::Request::Set => Command::Set { key, value: self.value(0) },
            plan::Request::SetLarge(size) => Command::Set { key, value: self.value(size) },
            plan::Request::Delete => Command::Delete { key },
            plan::Request::Create => {
                Command::CompareAndSet { key, expect: Expect::Absent, value: self.value(0) }
            }
            plan::Request::Swap => {
                let expect = seen.map_or(Expect::Absent, |seen| Expect::Value(seen.value));
                Command::CompareAndSet { key, expect, value: self.value(0) }
            }
            plan::Request::SwapRevision => {
                let expect = seen.map_or(Expect::Absent, |seen| Expect::Revision(seen.revision));
                Command::CompareAndSet { key, expect, value: self.value(0) }
            }
        };
        Request::Write(command)
    }

    fn record(&mut self, pending: &Pending, returned: Option<u64>, answer: Option<&Answer>) {
        let Some(history) = self.history.as_mut().filter(|_| pending.key < BATCHED_KEYS) else {
            return;
        };
        let text = |bytes: &Bytes| String::from_utf8_lossy(bytes).into_owned();
        let write = |ok: fn(&Outcome) -> bool| match answer {
            Some(Answer::Written(Ok(outcome))) => history::Outcome::Ok(ok(outcome)),
            Some(Answer::Written(Err(Error::Refused(_)))) => history::Outcome::Refused,
            _ => history::Outcome::Unknown,
        };
        let mut revision = match answer {
            Some(Answer::Written(Ok(outcome))) => Some(outcome.revision()),
            _ => None,
        };
        let action = match &pending.request {
            Request::Write(Command::Set { value, .. }) => Action::Set {
                value: text(value),
                outcome: match write(|_| true) {
                    history::Outcome::Ok(_) => history::Outcome::Ok(()),
                    history::Outcome::Refused => history::Outcome::Refused,
                    history::Outcome::Unknown => history::Outcome::Unknown,
                },
            },
            Request::Write(Command::Delete { .. }) => Action::Delete {
                outcome: write(|outcome| matches!(outcome, Outcome::Deleted { found: true, .. })),
            },
            Request::Write(Command::CompareAndSet { expect, value, .. }) => {
                let expect = match expect {
                    Expect::Absent => None,
                    Expect::Value(value) => Some(text(value)),
                    // A history names values only. The value that was seen identifies its revision.
                    Expect::Revision(_) => pending.seen.as_ref().map(|seen| text(&seen.value)),
                };
                let outcome = write(|outcome| matches!(outcome, Outcome::Swapped { .. }));
                Action::CompareAndSet { expect, value: Some(text(value)), outcome }
            }
            Request::Get { read: Read::Linearizable | Read::Lease, .. } => Action::Get {
                outcome: match answer {
                    Some(Answer::Read(Ok(found))) => {
                        revision = found.as_ref().map(|found| found.revision);
                        history::Outcome::Ok(found.as_ref().map(|found| text(&found.value)))
                    }
                    Some(_) => history::Outcome::Refused,
                    None => history::Outcome::Unknown,
                },
            },
            _ => return,
        };
        let operation = Operation {
            client: pending.client,
            key: format!("k{}", pending.key),
            action,
            call: pending.call,
            returned,
            revision,
        };
        history.push(Record::Operation(operation));
    }

    fn learn(&mut self, pending: &Pending, answer: &Answer) {
        let at = (pending.client, pending.key);
        let written = |value: &Bytes, revision| Versioned { value: value.clone(), revision };
        match (&pending.request, answer) {
            (_, Answer::Read(Ok(Some(found)))) => {
                self.seen.insert(at, found.clone());
            }
            (Request::Watch { range, .. }, Answer::Watched(Ok(watched))) => {
                let position = match watched {
                    Watched::Updates { position, .. } => *position,
                    Watched::Gap { view } => view.position(),
                };
                self.positions.insert((pending.client, format!("{range:?}")), position);
            }
            (Request::Lease { handle, .. }, Answer::Leased(Ok(lease))) => {
                self.leases.insert((pending.node, *handle), *lease);
            }
            (_, Answer::Read(Ok(None)) | Answer::Written(Ok(Outcome::Deleted { .. }))) => {
                self.seen.remove(&at);
            }
            (
                Request::Write(Command::Set { value, .. } | Command::CompareAndSet { value, .. }),
                Answer::Written(Ok(Outcome::Set { revision } | Outcome::Swapped { revision })),
            ) => {
                self.seen.insert(at, written(value, *revision));
            }
            _ => {}
        }
    }

    /// Ends the history. Requests without an answer have an unknown outcome.
    pub(crate) fn close(&mut self) {
        for (_, pending) in core::mem::take(&mut self.pending) {
            self.record(&pending, None, None);
        }
    }
}

impl Clients {
    /// Sends a request of a client outside the cluster. Its leases are its own, as if it were a
    /// node.
    fn planned_outside(&mut self, hands: &mut Hands<'_, '_>, ask: &Ask) {
        let node = holder(ask.client);
        let key = if ask.key < BATCHED_KEYS { ask.key + BATCHED_KEYS } else { ask.key };
        let ask = &Ask { node, key, ..*ask };
        let request = as_batch(self.request(ask));
        if let Request::EndLease { handle } = &request {
            self.leases.remove(&(node, *handle));
        }
        if let Some(ticket) = hands.ask_client(ask.client, request.clone(), ask.budget) {
            self.note_request(ask, ticket, request, hands.now);
        }
    }

    /// Asks for the next page of a scan: at once, or at the next request for pages.
    fn read_on(&mut self, hands: &mut Hands<'_, '_>, pending: &Pending, next: Scan) {
        let Pending { client, node, .. } = *pending;
        if pending.call.is_multiple_of(2) {
            return self.scans.entry(client).or_default().push_back(next);
        }
        let request = Request::Scan { scan: Box::new(next), read: Read::Linearizable };
        let ask =
            Ask { client, node, key: plan::PAGES, request: plan::Request::Scan, budget: BUDGET };
        let ticket = match client >= plan::OUTSIDE {
            true => hands.ask_client(client, request.clone(), BUDGET),
            false => hands.ask(client, node, request.clone(), BUDGET),
        };
        if let Some(ticket) = ticket {
            self.note_request(&ask, ticket, request, hands.now);
        }
    }

    fn note_request(&mut self, ask: &Ask, ticket: Ticket, request: Request, now: Time) {
        let Ask { client, key, node, .. } = *ask;
        let seen = self.seen.get(&(client, key)).cloned();
        self.pending.insert(ticket, Pending { client, key, node, call: now.0, request, seen });
        self.asked += 1;
        self.most_in_flight = self.most_in_flight.max(self.pending.len());
    }
}

/// Returns the number under which a client outside the cluster has its leases and requests, as if
/// it were a node.
fn holder(client: u64) -> usize {
    usize::try_from(client).unwrap_or(usize::MAX)
}

/// Returns the same request, with a batch instead of a command. A client outside the cluster sends
/// no others.
fn as_batch(request: Request) -> Request {
    let op = match request {
        Request::Write(Command::Set { key, value }) => Op::set(key, value),
        Request::Write(Command::Delete { key }) => Op::delete(key),
        Request::Write(Command::CompareAndSet { key, expect, value }) => {
            Op::set(key, value).only_if(expect)
        }
        other => return other,
    };
    Request::Batch(op.into())
}

impl Program for Clients {
    fn listens(&self) -> bool {
        !self.wants_no_events
    }

    fn planned(&mut self, hands: &mut Hands<'_, '_>, ask: &Ask) {
        if ask.client >= plan::OUTSIDE {
            return self.planned_outside(hands, ask);
        }
        // A client whose node is down asks another.
        let nodes = hands.nodes();
        let Some(node) = (0..nodes).map(|n| (ask.node + n) % nodes).find(|node| hands.is_up(*node))
        else {
            return;
        };
        let ask = &Ask { node, ..with_key_of_batches(ask) };
        let request = self.request(ask);
        if let Request::EndLease { handle } = &request {
            self.leases.remove(&(node, *handle));
        }
        if let Some(ticket) = hands.ask(ask.client, node, request.clone(), ask.budget) {
            self.note_request(ask, ticket, request, hands.now);
        }
    }

    fn client_answered(&mut self, hands: &mut Hands<'_, '_>, ticket: Ticket, answer: &Answer) {
        self.answered(hands, 0, ticket, answer);
    }

    fn answered(&mut self, hands: &mut Hands<'_, '_>, _: usize, ticket: Ticket, answer: &Answer) {
        let Some(pending) = self.pending.remove(&ticket) else { return };
        if matches!(
            answer,
            Answer::Written(Err(Error::Unknown(_))) | Answer::Batched(Err(Error::Unknown(_)))
        ) {
            self.unknown += 1;
        }
        self.record(&pending, Some(hands.now.0), Some(answer));
        self.learn(&pending, answer);
        if let Answer::Scanned(Ok(page)) = answer
            && let Some(next) = &page.next
        {
            self.read_on(hands, &pending, next.clone());
        }
    }

    fn client_down(&mut self, hands: &mut Hands<'_, '_>, client: u64) {
        self.scans.remove(&client);
        self.down(hands, holder(client));
    }

    fn event(&mut self, hands: &mut Hands<'_, '_>, node: usize, event: &Event) {
        if let (Event::Resync { .. }, Some(resyncs)) = (event, self.resyncs.get_mut(node)) {
            // There may be a gap, so the later events are another stream.
            *resyncs += 1;
        }
        let (Some(history), Event::Change(change)) = (&mut self.history, event) else { return };
        let text = |bytes: &Bytes| String::from_utf8_lossy(bytes).into_owned();
        let Change { key, value, revision } = change;
        if !key.starts_with(b"k") {
            // The run itself has written this key, or a batch.
            return;
        }
        let life = self.lives.get(node).copied().unwrap_or(0);
        history.push(Record::Event(history::Event {
            node: match self.resyncs.get(node).copied().unwrap_or(0) {
                0 => format!("{}#{life}", name(node)),
                resyncs => format!("{}#{life}.{resyncs}", name(node)),
            },
            key: text(key),
            value: value.as_ref().map(text),
            revision: *revision,
            at: hands.now.0,
        }));
    }

    fn up(&mut self, hands: &mut Hands<'_, '_>, node: usize) {
        self.lives.resize(hands.nodes(), 0);
        self.lives[node] += 1;
        self.resyncs.resize(hands.nodes(), 0);
        self.resyncs[node] = 0;
    }

    fn down(&mut self, _: &mut Hands<'_, '_>, node: usize) {
        self.leases.retain(|(other, _), _| *other != node);
        let lost: Vec<Ticket> = self
            .pending
            .iter()
            .filter(|(_, pending)| pending.node == node)
            .map(|(ticket, _)| *ticket)
            .collect();
        for ticket in lost {
            if let Some(pending) = self.pending.remove(&ticket) {
                self.unknown += 1;
                self.record(&pending, None, None);
            }
        }
    }
}
