//! Nodes whose driver is dropped while their disk is busy.

use std::pin::pin;
use std::sync::mpsc::{Receiver, Sender, channel};

use diskeyval_core::{DiskDone, DiskError, DiskOp, FileName};
use diskeyval_host::dev_cluster;
use futures_lite::future::{block_on, poll_once};

use super::*;

/// A disk with room for the superblock, but for no segment. It notifies the test of each refusal.
/// Dropping it releases the directory first.
struct Full {
    beneath: Files,
    refused: Sender<()>,
}

impl DiskBackend for Full {
    fn perform(&mut self, what: DiskOp) -> Result<DiskDone, DiskError> {
        match what {
            DiskOp::Create { file: FileName::Segment(_), size: 1.. } => {
                self.refused.send(()).expect("the test listens");
                Err(DiskError::Full)
            }
            what => self.beneath.perform(what),
        }
    }
}

#[test]
fn a_start_that_waits_for_room_ends_when_it_is_dropped() {
    let (listener, config, dir, _scratch) = persistent();
    let (sender, refused) = channel();
    let on = |directory| Full { beneath: Files::new(directory), refused: sender };
    let (started, driver) =
        block_on(start_with(Some(listener), config, on)).expect("it can be made");
    Smol::spawn(driver).expect("it has a thread");
    let start = smol::spawn(async move { started.wait_open().await });
    refused.recv().expect("it asks for room");
    assert!(block_on(start.cancel()).is_none(), "it has not started");
    // The node retries until it is stopped.
    while refused.recv().is_ok() {}
    drop(Directory::open(&dir).expect("it is free"));
}

/// A disk whose operations wait until the test drops the sender.
struct Slow {
    beneath: Files,
    begun: Sender<()>,
    go_on: Receiver<()>,
}

impl DiskBackend for Slow {
    fn perform(&mut self, what: DiskOp) -> Result<DiskDone, DiskError> {
        self.begun.send(()).expect("the test listens");
        let _ = self.go_on.recv();
        self.beneath.perform(what)
    }
}

#[test]
fn a_node_has_not_ended_while_a_disk_operation_uses_its_directory() {
    let (listener, config, dir, _scratch) = persistent();
    let ((begun, has_begun), (hold, go_on)) = (channel(), channel());
    let on = |directory| Slow { beneath: Files::new(directory), begun, go_on };
    let (started, driver) =
        block_on(start_with(Some(listener), config, on)).expect("it can be made");
    let driven = smol::spawn(driver);
    has_begun.recv().expect("it reads its files");
    block_on(driven.cancel());
    let mut ended = pin!(started.end());
    assert!(block_on(poll_once(&mut ended)).is_none(), "the directory is in use");
    drop(hold);
    block_on(ended);
    drop(Directory::open(&dir).expect("it is free"));
}

/// Returns a node that keeps its data in a new directory.
fn persistent() -> (TcpListener, Config, String, tempfile::TempDir) {
    let scratch = tempfile::tempdir().expect("a directory");
    let dir = scratch.path().to_str().expect("text").to_owned();
    let (listener, config) =
        dev_cluster(1, |config| config.persist(&dir)).expect("a free port").remove(0);
    (listener, config, dir, scratch)
}
