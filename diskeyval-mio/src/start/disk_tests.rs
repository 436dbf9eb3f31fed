//! The disk thread of the host, with simulated files and a real poll.

use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender};
use std::time::Duration;

use diskeyval_core::{DiskDone, DiskError, DiskOp, FileName, Input, NodeId, OpId};
use diskeyval_host::{DiskBackend, DiskReport, DiskThread};
use diskeyval_sim::conformance::disk::{self, Disk as _, Scripted};
use mio::{Events, Poll, Token, Waker};

/// A time that is never reached.
const AGES: Duration = Duration::from_secs(60);

struct Mio {
    disk: DiskThread,
    poll: Poll,
}

impl Mio {
    /// Returns `true` if the driver is woken within `span`.
    fn woken(&mut self, span: Duration) -> bool {
        let mut events = Events::with_capacity(1);
        self.poll.poll(&mut events, Some(span)).expect("poll");
        !events.is_empty()
    }

    fn taken(&self) -> Vec<DiskReport> {
        let mut inputs = Vec::new();
        self.disk.take(&mut inputs);
        let report = |input| match input {
            Input::Disk { op, result } => (op, result),
            other => panic!("{other:?}"),
        };
        inputs.into_iter().map(report).collect()
    }
}

impl disk::Disk for Mio {
    fn start(node: NodeId, performer: impl DiskBackend) -> Mio {
        let poll = Poll::new().expect("a poll");
        let waker = Waker::new(poll.registry(), Token(0)).expect("a waker");
        let wake = Arc::new(move || waker.wake().expect("woken"));
        Mio { disk: DiskThread::start(&node, performer, wake).expect("a thread"), poll }
    }

    fn order(&mut self, batch: Vec<(OpId, DiskOp)>) {
        for (op, what) in batch {
            self.disk.order(op, what);
        }
        self.disk.send();
    }

    fn turn(&mut self) -> Vec<DiskReport> {
        if self.disk.may_wait() {
            self.woken(Duration::from_millis(1));
        }
        self.taken()
    }

    fn finish(mut self, span: Duration) -> Option<Vec<DiskReport>> {
        self.disk.finish(span).then(|| self.taken())
    }
}

diskeyval_sim::disk_tests!(Mio);

const SEGMENT: FileName = FileName::Segment(1);

const DONE: Result<DiskDone, DiskError> = Ok(DiskDone::Done);

fn write() -> DiskOp {
    DiskOp::Write { file: SEGMENT, at: 0, parts: Vec::new() }
}

fn sync() -> DiskOp {
    DiskOp::Sync { file: SEGMENT }
}

fn scripted() -> (Mio, Receiver<DiskOp>, Sender<Result<DiskDone, DiskError>>) {
    let (performer, begun, results) = Scripted::new();
    let mio = Mio::start(NodeId::new("n1").expect("a good name"), performer);
    (mio, begun, results)
}

#[test]
fn a_write_and_its_sync_wake_the_driver_once() {
    let (mut mio, begun, results) = scripted();
    assert!(mio.disk.may_wait());
    mio.order(vec![
        (OpId(1), write()),
        (OpId(2), write()),
        (OpId(3), sync()),
        (OpId(4), DiskOp::List),
    ]);
    results.send(DONE).expect("heard");
    results.send(Err(DiskError::Full)).expect("heard");
    for _ in 0..3 {
        begun.recv_timeout(AGES).expect("an operation begins");
    }
    assert!(mio.taken().is_empty(), "nothing is told before the sync");
    assert!(mio.disk.may_wait() && !mio.woken(Duration::ZERO));
    results.send(DONE).expect("heard");
    assert!(mio.woken(AGES));
    assert_eq!(mio.taken(), [(OpId(1), DONE), (OpId(2), Err(DiskError::Full)), (OpId(3), DONE)]);
    assert!(mio.disk.may_wait());
    assert_eq!(begun.recv_timeout(AGES), Ok(DiskOp::List));
    results.send(DONE).expect("heard");
    assert!(mio.woken(AGES));
    assert!(!mio.disk.may_wait(), "something is waiting");
    assert_eq!(mio.taken(), [(OpId(4), DONE)]);
}

#[test]
fn a_driver_that_is_awake_is_not_woken() {
    let (mut mio, begun, results) = scripted();
    mio.order(vec![(OpId(1), sync())]);
    begun.recv_timeout(AGES).expect("an operation begins");
    results.send(DONE).expect("heard");
    mio.order(vec![(OpId(2), sync())]);
    begun.recv_timeout(AGES).expect("an operation begins");
    // The first one has been reported by now.
    assert!(!mio.woken(Duration::ZERO));
    assert_eq!(mio.taken(), [(OpId(1), DONE)]);
}
