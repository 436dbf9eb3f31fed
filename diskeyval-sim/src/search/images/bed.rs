//! Fixtures for the corruption tests: the directories of three idle nodes, and everything that they
//! have acknowledged.

use bytes::Bytes;
use diskeyval_core::{Answer, DiskOp, Engine, FileName, Incarnation, Request};

use super::directory::Directory;
use super::ledger::{Agreed, Image};
use super::record::Recorder;
use super::trio::{NODES, Trio, Witness};
use crate::workload::caught::catch;

/// An idle cluster.
#[derive(Clone, Debug)]
pub struct Bed {
    /// How the first node ended.
    pub name: &'static str,
    /// The files of each node.
    pub(super) files: [Vec<(FileName, Vec<u8>)>; NODES],
    /// The last segment that the first node has named, if it holds data.
    pub(super) last_named: Option<FileName>,
    /// What the first node has acknowledged.
    pub(super) promised: Image,
    pub(super) agreed: Agreed,
    pub(super) incarnation: Option<Incarnation>,
    /// All keys, and their values.
    pub(super) keys: Vec<(Bytes, Bytes)>,
}

/// The number of a key whose value does not count: it is written while a node dies, and afterwards.
pub(super) const WRITTEN_LATER: u64 = 7;

/// Ignores everything.
pub(super) struct Nobody;

impl Witness for Nobody {
    fn op(&mut self, _: usize, _: &DiskOp) {}
    fn turn(&mut self, _: usize, _: &Engine) {}
}

/// How the first node ended.
#[derive(Clone, Copy, PartialEq, Eq)]
enum End {
    Stopped,
    Killed,
    /// Killed when it had named the next segment, which is still empty.
    KilledBetweenSegments,
}

/// Creates all fixtures. An error says why one could not be made, which happens only with mutants.
pub fn beds() -> Result<Vec<Bed>, String> {
    let all = [
        ("stopped", End::Stopped),
        ("killed", End::Killed),
        ("killed between two segments", End::KilledBetweenSegments),
    ];
    catch(|| all.map(|(name, end)| bed(name, end)).into())
}

fn bed(name: &'static str, end: End) -> Bed {
    let mut trio = Trio::new(Recorder::new(), 0);
    (0..NODES).for_each(|node| trio.start(node));
    trio.settle();
    trio.have_lead(0);
    for n in 0..70 {
        trio.write(
            usize::try_from(n % 3).expect("small"),
            n,
            200 + 31 * usize::try_from(n).expect("small"),
        );
    }
    // Votes, a restart, a snapshot, and entries after it.
    trio.have_lead(1);
    trio.die(0);
    trio.run(100);
    trio.start(0);
    trio.settle();
    for n in 0..12 {
        trio.write(1, 80 + n, 900);
    }
    trio.have_lead(0);
    trio.write(0, 95, 300);
    trio.settle();
    // Every node writes a seal.
    trio.run(1_500);
    let keys = trio.keys(1);
    match end {
        End::Stopped => trio.stop(0),
        End::Killed => trio.die(0),
        End::KilledBetweenSegments => trio.die_between_segments(),
    }
    trio.run(2_500);
    let files = [0, 1, 2].map(|node| trio.nodes[node].directory.contents());
    let holds_data = |(file, bytes): &&(FileName, Vec<u8>)| {
        matches!(file, FileName::Segment(_)) && bytes.iter().any(|byte| *byte != 0)
    };
    let last_written = files[0].iter().filter(holds_data).map(|(file, _)| *file).max();
    let last_named = last_written.filter(|_| end != End::KilledBetweenSegments);
    let (recording, durable) = trio.witness.end();
    let is_idle = durable + 1 == recording.images.len();
    assert_eq!(is_idle, end != End::KilledBetweenSegments, "only then a write is on its way");
    Bed {
        name,
        files,
        last_named,
        promised: recording.images[durable].clone(),
        agreed: recording.agreed,
        incarnation: recording.incarnation,
        keys,
    }
}

impl Bed {
    /// Returns the directory of a node.
    pub(super) fn directory(&self, node: usize) -> Directory {
        Directory::holding(self.files[node].iter().cloned())
    }

    /// Returns the content of a file of a node.
    pub(super) fn content(&self, node: usize, file: FileName) -> Option<&[u8]> {
        let found = self.files[node].iter().find(|(name, _)| *name == file);
        found.map(|(_, bytes)| bytes.as_slice())
    }

    /// Returns the size of all files of the first node, and how much of that is in blocks that are
    /// not zero.
    pub fn bytes(&self) -> (usize, usize) {
        let blocks = self.files[0].iter().flat_map(|(_, bytes)| bytes.chunks(4096));
        blocks.fold((0, 0), |(all, used), block| {
            let holds = block.iter().any(|byte| *byte != 0);
            (all + block.len(), used + if holds { block.len() } else { 0 })
        })
    }
}

impl Trio<Recorder> {
    /// Writes until the first node has named the next segment, and kills it before it writes there.
    fn die_between_segments(&mut self) {
        let slots = |trio: &Trio<Recorder>| -> Vec<Vec<u8>> {
            let superblock = trio.nodes[0].directory.content(FileName::Superblock);
            superblock.unwrap_or_default().chunks(4096).map(<[u8]>::to_vec).collect()
        };
        // So the last flush of the full segment holds an acknowledged write, and not only a seal.
        self.write(0, WRITTEN_LATER, 900);
        let before = slots(self);
        let names_next =
            |trio: &Trio<Recorder>| slots(trio).iter().zip(&before).all(|(now, then)| now != then);
        while !names_next(self) {
            let write = self.set(0, WRITTEN_LATER, 900);
            self.until("it goes on", 3_000, |trio| {
                trio.nodes[0].answers.contains_key(&write) || names_next(trio)
            });
        }
        self.die(0);
    }
}

impl<W: Witness> Trio<W> {
    /// Returns all keys and values of a node.
    pub(super) fn keys(&mut self, node: usize) -> Vec<(Bytes, Bytes)> {
        let ticket = self.ask(node, Request::View);
        self.run(2);
        match self.nodes[node].answers.remove(&ticket) {
            Some(Answer::View(view)) => {
                view.iter().map(|(key, versioned)| (key.clone(), versioned.value.clone())).collect()
            }
            other => panic!("a view comes to {other:?}"),
        }
    }
}
