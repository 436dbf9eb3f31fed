//! A model of the driver, around the engine of a single node. It calls the inbox, the local reads
//! and the notifier in the order of `host/src/driver/turns.rs` and `host/src/adapter/driver.rs`.

use std::io;
use std::time::Duration;

use diskeyval_core::{Answer, Config, Effect, Engine, Error, Input, Instant, Refusal, Seed};
use diskeyval_host::{EngineExt, StopReason, Tickets};
// The inbox names these modules of the host.
pub(crate) use diskeyval_host as dropped_writes;
pub(crate) use diskeyval_host as node_state;
use shuttle::thread;

use crate::host::inbox::{Inbox, InboxMessage, Requester};
pub(crate) use crate::host::local_reads;
use crate::notifier::Hub;
use crate::polls::Polls;
use crate::scheduler::{one_in, reach};
use crate::sync::{Arc, AtomicBool, Ordering, Waker};
use crate::threads::Loans;

pub(crate) const IO_THREAD: &str = "io";
pub(crate) const EVENTS_THREAD: &str = "events";
pub(crate) const PORT_THREAD: &str = "port";

pub(crate) const EVENTS_DRIVE: &str = "the events thread drives";
pub(crate) const EVENTS_END: &str = "the node ends on the events thread";
pub(crate) const PORT_DRIVES: &str = "the thread of the port drives";
pub(crate) const PORT_ENDS: &str = "the node ends on the thread of the port";

pub(crate) struct Shared {
    pub(crate) inbox: Inbox<Reply>,
    pub(crate) hub: Hub,
    pub(crate) loans: Loans,
    pub(crate) polls: Arc<Polls>,
    /// The next wait of the driver fails.
    pub(crate) is_broken: AtomicBool,
}

/// Takes the answer to a request, on the thread that gives it.
pub(crate) struct Reply(pub(crate) Box<dyn FnOnce(Result<Answer, Error>) + Send>);

impl Requester for Reply {
    fn doubtful(&mut self) {}

    fn refuse(self, why: Refusal) {
        self.0(Err(why.into()));
    }
}

pub(crate) struct Driving {
    engine: Engine,
    tickets: Tickets<Reply>,
    shared: Arc<Shared>,
    has_ended: bool,
}

impl Driving {
    pub(crate) fn new(shared: Arc<Shared>) -> Driving {
        let settings =
            Config::new("n1").and_then(|config| config.validate()).expect("a good configuration");
        let mut engine = Engine::open(settings, Seed::from_u64(1));
        engine.turn(Instant::ZERO).end().for_each(drop);
        Driving { engine, tickets: Tickets::default(), shared, has_ended: false }
    }

    pub(crate) fn shared(&self) -> Arc<Shared> {
        self.shared.clone()
    }

    pub(crate) fn waker(&self) -> Arc<Waker> {
        Arc::new(Waker(self.shared.polls.clone()))
    }

    pub(crate) fn max_wait(&self) -> Option<Duration> {
        (!self.shared.inbox.may_wait()).then_some(Duration::ZERO)
    }

    pub(crate) fn watch_poll(&mut self, polls: &Polls) -> io::Result<()> {
        if one_in(50) {
            return Err(io::Error::other("no descriptor is left"));
        }
        polls.watch_port(true);
        Ok(())
    }

    pub(crate) fn unwatch_poll(&mut self) {
        self.shared.polls.watch_port(false);
    }

    pub(crate) fn step(&mut self, span: Option<Duration>) -> Option<StopReason> {
        assert!(!self.has_ended, "the driver runs after its end");
        let thread = thread::current();
        let is_port = thread.name() == Some(PORT_THREAD);
        assert_eq!(
            self.shared.polls.is_port_watched(),
            is_port,
            "the port is watched while its thread drives"
        );
        let end = self.wait_and_turn(span);
        self.has_ended = end.is_some();
        match thread.name() {
            Some(EVENTS_THREAD) => reach(if self.has_ended { EVENTS_END } else { EVENTS_DRIVE }),
            Some(PORT_THREAD) => reach(if self.has_ended { PORT_ENDS } else { PORT_DRIVES }),
            _ => {}
        }
        end
    }

    fn wait_and_turn(&mut self, span: Option<Duration>) -> Option<StopReason> {
        let Shared { inbox, hub, polls, is_broken, .. } = &*self.shared;
        let woke_for_port = polls.wait(span);
        if is_broken.load(Ordering::SeqCst) {
            return Some(StopReason::Crashed);
        }
        if span != Some(Duration::ZERO) && woke_for_port {
            inbox.end_wait();
            return None;
        }
        let mut messages = Vec::new();
        inbox.take(&mut messages);
        inbox.local_reads.withdraw();
        let mut turn = self.engine.turn(Instant::ZERO);
        for message in messages {
            turn.input(match message {
                InboxMessage::Request { request, budget, reply } => {
                    Input::Ask { ticket: self.tickets.issue(reply), request, budget }
                }
                InboxMessage::Listen { changes } => Input::Listen { changes },
                InboxMessage::Certificates { .. }
                | InboxMessage::Tell { .. }
                | InboxMessage::Retire => {
                    unreachable!("none is sent")
                }
            });
        }
        let (mut events, mut answers, mut end) = (Vec::new(), Vec::new(), None);
        for effect in turn.end() {
            match effect {
                Effect::Answer { ticket, answer } => {
                    if matches!(answer, Answer::Stopped) {
                        end = Some(StopReason::Stopped);
                    }
                    answers.push((
                        self.tickets.redeem(ticket).expect("a ticket is answered once"),
                        answer,
                    ));
                }
                Effect::Event(event) => events.push(event),
                other => unreachable!("a single node without a disk has the effect {other:?}"),
            }
        }
        inbox.local_reads.publish(|| self.engine.reader());
        if !events.is_empty() || !answers.is_empty() {
            let _delivering = inbox.local_reads.begin_delivery(self.engine.local_state());
            hub.publish(&events, || {
                answers.into_iter().for_each(|(reply, answer)| reply.0(Ok(answer)))
            });
        }
        end
    }

    pub(crate) fn finish(mut self, end: StopReason) {
        let Shared { inbox, hub, .. } = &*self.shared;
        assert_eq!(
            self.tickets.all().count(),
            0,
            "a single node answers in the turn of the request"
        );
        hub.publish(&[], || inbox.end(&end));
        hub.close();
    }
}
