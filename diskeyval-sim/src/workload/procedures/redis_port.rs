//! The Redis port of a simulated node, and connections to that port.

use core::future::poll_fn;
use core::sync::atomic::{AtomicU64, Ordering};
use core::task::{Poll, Waker};
use core::time::Duration;
use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;

use diskeyval_core::Instant;
use diskeyval_core::host::Handle;
use diskeyval_host::SimulatedRedis;
use diskeyval_proto::internal::SmallMap;

/// The time of day at the start of a process.
const FIRST_DATE: Duration = Duration::from_secs(1_800_000_000);

#[derive(Clone)]
pub(super) struct Port {
    handle: Handle,
    state: Rc<RefCell<State>>,
    /// How many milliseconds pass each time a script reads its clock.
    script_step: Arc<AtomicU64>,
}

struct State {
    server: SimulatedRedis,
    /// The time of day at which the monotonic clock was zero.
    date: Duration,
    inboxes: SmallMap<u64, Inbox>,
    last_client: u64,
    /// Wakes the task that runs the server.
    waker: Option<Waker>,
}

#[derive(Default)]
struct Inbox {
    unread: String,
    is_closed: bool,
    waker: Option<Waker>,
}

impl Port {
    pub(super) fn new(handle: &Handle) -> Port {
        let (script_step, script_time) = (Arc::new(AtomicU64::new(0)), AtomicU64::new(0));
        let step = script_step.clone();
        let clock = move || {
            let millis = script_time.fetch_add(step.load(Ordering::Relaxed), Ordering::Relaxed);
            Instant::ZERO + Duration::from_millis(millis)
        };
        let server = SimulatedRedis::with_script_clock(handle.clone(), FIRST_DATE, clock);
        let state = State {
            server,
            date: FIRST_DATE,
            inboxes: SmallMap::new(),
            last_client: 0,
            waker: None,
        };
        Port { handle: handle.clone(), state: Rc::new(RefCell::new(state)), script_step }
    }

    /// Runs the server for ever.
    pub(super) async fn serve(self) {
        poll_fn(|context| {
            let State { server, date, inboxes, waker, .. } = &mut *self.state.borrow_mut();
            *waker = Some(context.waker().clone());
            let clock = self.handle.now().since(Instant::ZERO);
            let mut has_sent = true;
            while core::mem::take(&mut has_sent) {
                server.poll(clock, *date + clock, context);
                for (client, inbox) in inboxes.iter_mut().filter(|(_, inbox)| !inbox.is_closed) {
                    let bytes = server.take(*client);
                    inbox.unread.push_str(&String::from_utf8_lossy(&bytes));
                    inbox.is_closed = server.take_closed(*client);
                    if inbox.is_closed || !bytes.is_empty() {
                        has_sent = true;
                        inbox.waker.take().into_iter().for_each(Waker::wake);
                    }
                }
            }
            Poll::Pending
        })
        .await
    }

    pub(super) fn connect(&self) -> Connection {
        let state = &mut *self.state.borrow_mut();
        state.last_client += 1;
        state.server.connect(state.last_client);
        state.inboxes.insert(state.last_client, Inbox::default());
        state.waker.take().into_iter().for_each(Waker::wake);
        Connection { state: self.state.clone(), client: state.last_client }
    }

    /// Returns the time of day, as the time since 1970.
    pub(super) fn date(&self) -> Duration {
        self.state.borrow().date + self.handle.now().since(Instant::ZERO)
    }

    /// Sets the time of day back or ahead.
    pub(super) fn step_date(&self, step: Duration, is_ahead: bool) {
        let date = &mut self.state.borrow_mut().date;
        *date = if is_ahead { *date + step } else { *date - step };
    }

    /// Lets so many milliseconds pass each time a script reads its clock, as on a machine that is
    /// overloaded.
    pub(super) fn slow_scripts(&self, millis: u64) {
        self.script_step.store(millis, Ordering::Relaxed);
    }
}

/// A client of a port. Dropping the connection closes it.
pub(super) struct Connection {
    state: Rc<RefCell<State>>,
    client: u64,
}

impl Connection {
    /// Sends requests together.
    pub(super) fn send(&self, requests: &[&str]) {
        let state = &mut *self.state.borrow_mut();
        if !state.inboxes[&self.client].is_closed {
            state.server.receive(self.client, (requests.join("\r\n") + "\r\n").as_bytes());
            state.waker.take().into_iter().for_each(Waker::wake);
        }
    }

    /// Waits for the next reply or message. `None`: the port has closed the connection.
    pub(super) async fn next(&self) -> Option<Reply> {
        poll_fn(|context| {
            let state = &mut *self.state.borrow_mut();
            let inbox = state.inboxes.entry(self.client).or_default();
            let mut rest = inbox.unread.as_str();
            if let Some(reply) = Reply::read(&mut rest) {
                inbox.unread = rest.into();
                return Poll::Ready(Some(reply));
            }
            inbox.waker = Some(context.waker().clone());
            if inbox.is_closed { Poll::Ready(None) } else { Poll::Pending }
        })
        .await
    }

    /// Sends requests together, and returns their replies. `None`: the port has closed the
    /// connection.
    pub(super) async fn ask<const N: usize>(&self, requests: [&str; N]) -> Option<[Reply; N]> {
        self.send(&requests);
        let mut replies = Vec::new();
        for _ in 0..N {
            replies.push(self.next().await?);
        }
        replies.try_into().ok()
    }

    pub(super) fn is_closed(&self) -> bool {
        self.state.borrow().inboxes[&self.client].is_closed
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        let state = &mut *self.state.borrow_mut();
        if state.inboxes.remove(&self.client).is_some_and(|inbox| !inbox.is_closed) {
            state.server.disconnect(self.client);
        }
    }
}

/// A reply in RESP2. No text has a line end.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Reply {
    Text(String),
    Number(i64),
    Error(String),
    Null,
    Array(Vec<Reply>),
}

impl Reply {
    /// Takes a reply from the beginning of a text, if the reply is complete.
    fn read(text: &mut &str) -> Option<Reply> {
        let mut line = || text.split_once("\r\n").map(|(line, rest)| (*text = rest, line).1);
        Some(match line()?.split_at(1) {
            ("$" | "*", "-1") => Reply::Null,
            ("$", _) => Reply::Text(line()?.into()),
            ("*", count) => Reply::Array(
                (0..count.parse().ok()?).map(|_: u32| Reply::read(text)).collect::<Option<_>>()?,
            ),
            (":", number) => Reply::Number(number.parse().ok()?),
            ("-", error) => Reply::Error(error.into()),
            (_, status) => Reply::Text(status.into()),
        })
    }

    pub(super) fn is_error(&self) -> bool {
        matches!(self, Reply::Error(_))
    }
}
