//! Corrupts a node's files: each byte in turn is changed, sectors are zeroed or swapped, files are
//! truncated, deleted, or replaced by another node's. A node must find everything that it has
//! acknowledged, or name the damaged file. It must never accept a shorter log or an older vote.

use core::ops::ControlFlow;
use std::collections::BTreeMap;

use diskeyval_core::{Event, Fault, FileName, Settings, StorageFault};
use diskeyval_proto::internal::SmallSort;
use xxhash_rust::xxh3::xxh3_128;

pub use super::bed::{Bed, beds};
use super::bed::{Nobody, WRITTEN_LATER};
use super::directory::Directory;
use super::open::{Outcome, open};
use super::trio::{self, NODES, Trio};
use crate::env::disk::file::SECTOR;
use crate::workload::caught::catch;

/// The options.
#[derive(Clone, Copy, Debug)]
pub struct Wanted {
    /// Flip all eight bits of each byte, not one.
    pub all_bits: bool,
    /// Every n-th case is tried in a whole cluster, too; 0 for none.
    pub cluster: u64,
    /// Every n-th byte is corrupted while the node runs, and every n-th on all nodes; 0 for none.
    pub running: u64,
    /// Only every n-th case is checked, and each lost or exchanged file.
    pub every: u64,
    /// Which part of these cases is checked, and the number of parts.
    pub part: (u64, u64),
    /// Only this case is checked.
    pub only: Option<u64>,
    /// The number of failures that are printed.
    pub enough: usize,
}

/// The damage to the files.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Harm {
    Flip {
        file: FileName,
        at: usize,
        bits: u8,
    },
    /// A sector is filled with zeros.
    Zero {
        file: FileName,
        at: usize,
    },
    /// Two sectors are swapped.
    Swap {
        file: FileName,
        one: usize,
        other: usize,
    },
    /// The file is truncated here.
    Cut {
        file: FileName,
        len: usize,
    },
    Lose {
        file: FileName,
    },
    /// The file is replaced by that of another node.
    Foreign {
        file: FileName,
        of: usize,
    },
    /// The same byte is changed on all nodes.
    Everywhere {
        file: FileName,
        at: usize,
        bits: u8,
    },
    /// The byte is changed while the node runs.
    Running {
        file: FileName,
        at: usize,
        bits: u8,
    },
}

/// The results.
#[derive(Clone, Debug, Default)]
pub struct Tally {
    /// The number of cases.
    pub cases: u64,
    /// The number of cases that were checked.
    pub judged: u64,
    /// How many of them ran in a whole cluster.
    pub clusters: u64,
    /// The number of cases of each kind: the damage, and the result.
    pub kinds: BTreeMap<(&'static str, &'static str), u64>,
    /// The cases that failed, in order.
    pub failed: Vec<Failed>,
    /// A hash of all results.
    pub digest: u128,
}

/// A case with a result that is not allowed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failed {
    /// The number of the case.
    pub case: u64,
    /// The damage.
    pub how: String,
    /// The result.
    pub what: String,
}

impl Tally {
    /// Adds the results of another part.
    pub fn add(&mut self, other: Tally) {
        self.cases = self.cases.max(other.cases);
        self.judged += other.judged;
        self.clusters += other.clusters;
        for (kind, count) in other.kinds {
            *self.kinds.entry(kind).or_default() += count;
        }
        self.failed.extend(other.failed);
        self.failed.small_sort_by_key(|failed| failed.case);
        self.digest = self.digest.wrapping_add(other.digest);
    }
}

/// Tries all selected cases.
pub fn rot(beds: &[Bed], wanted: &Wanted) -> Tally {
    let mut tally = Tally::default();
    let settings = trio::settings(0);
    for bed in beds {
        let whole = bed.directory(0);
        let flow = each_harm(bed, wanted, &mut |harm| {
            let case = tally.cases;
            tally.cases += 1;
            let is_wanted = match wanted.only {
                Some(only) => case == only,
                None => {
                    let is_rare = matches!(harm, Harm::Lose { .. } | Harm::Foreign { .. });
                    (is_rare || case % wanted.every == 0)
                        && case / wanted.every % wanted.part.1 == wanted.part.0
                }
            };
            if is_wanted {
                judge(bed, &settings, &whole, wanted, case, harm, &mut tally);
            }
            let is_over = tally.failed.len() >= wanted.enough || wanted.only == Some(case);
            if is_over { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        });
        if flow.is_break() {
            break;
        }
    }
    tally
}

fn judge(
    bed: &Bed,
    settings: &Settings,
    whole: &Directory,
    wanted: &Wanted,
    case: u64,
    harm: Harm,
    tally: &mut Tally,
) {
    tally.judged += 1;
    let mut clusters = 0;
    let result = catch(|| {
        match harm {
            Harm::Everywhere { .. } | Harm::Running { .. } => {
                clusters += 1;
                return in_cluster(bed, harm);
            }
            _ => {}
        }
        let end = alone(bed, settings, harm.done_to(bed, whole), harm, case)?;
        if wanted.only.is_some()
            || (wanted.cluster > 0 && case.is_multiple_of(wanted.every * wanted.cluster))
        {
            clusters += 1;
            in_cluster(bed, harm)?;
        }
        Ok(end)
    });
    tally.clusters += clusters;
    let result = result.unwrap_or_else(|panic| Err(format!("it panics: {panic}")));
    let mut bytes = case.to_le_bytes().to_vec();
    bytes.extend_from_slice(result.as_ref().map_or("failed", |end| *end).as_bytes());
    tally.digest = tally.digest.wrapping_add(xxh3_128(&bytes));
    match result {
        Ok(end) => *tally.kinds.entry((harm.kind(), end)).or_default() += 1,
        Err(what) => tally.failed.push(Failed { case, how: format!("{}: {harm}", bed.name), what }),
    }
}

const ALL_THERE: &str = "everything is there";
const DAMAGED: &str = "said to be damaged";
const TAKEN_IN: &str = "said to be damaged, and taken in again";
const TYPED: &str = "refused by name";

/// Starts a node on its files, without peers.
fn alone(
    bed: &Bed,
    settings: &Settings,
    mut directory: Directory,
    harm: Harm,
    seed: u64,
) -> Result<&'static str, String> {
    let found = match open(settings, seed, &mut directory, |_, _, _| {}) {
        Outcome::Open(found) => found,
        Outcome::Damaged(damage) if harm.leaves_a_slot() => {
            return Err(format!("D2: the other slot of the superblock is not enough: {damage}"));
        }
        Outcome::Damaged(damage) if harm.is_named_by(damage.file, bed) => return Ok(DAMAGED),
        Outcome::Damaged(damage) => return Err(format!("D2: another file is named: {damage}")),
        // Another node's superblock is not damaged, but names its owner.
        Outcome::Halted(Fault::Storage(StorageFault::OtherNode { .. })) if harm.is_foreign() => {
            return Ok(TYPED);
        }
        Outcome::Halted(fault) => return Err(format!("D2: it halts: {fault}")),
        Outcome::Stuck => return Err("D2: it never opens".into()),
    };
    if bed.incarnation != Some(found.incarnation) {
        return Err(format!("D2: it is another now: {}", found.incarnation));
    }
    found
        .judge(core::slice::from_ref(&bed.promised), &bed.agreed)
        .map_err(|what| format!("D2, {what}"))?;
    match open(settings, seed + 1, &mut directory, |_, _, _| {}) {
        Outcome::Open(again) if again == found => Ok(ALL_THERE),
        other => Err(format!("D2: the second time it comes to {other:?}")),
    }
}

/// Starts a whole cluster. If only the first node is damaged, the others have all data and admit it
/// again.
fn in_cluster(bed: &Bed, harm: Harm) -> Result<&'static str, String> {
    let mut trio = Trio::new(Nobody, 1_000);
    for node in 0..NODES {
        let whole = bed.directory(node);
        let is_hit = matches!(harm, Harm::Everywhere { .. })
            || (node == 0 && !matches!(harm, Harm::Running { .. }));
        trio.nodes[node].directory = if is_hit { harm.done_to(bed, &whole) } else { whole };
        trio.start(node);
    }
    trio.run(60);
    if let Harm::Running { file, at, bits } = harm {
        return while_it_runs(&mut trio, bed, file, at, bits);
    }
    trio.run(400);
    if (0..NODES).filter(|node| trio.nodes[*node].was_damaged()).count() == 1 {
        // The others are a majority with all data, so the damaged node resets automatically.
        for _ in 0..10_000 {
            if trio.nodes.iter().all(|node| !node.is_out()) {
                break;
            }
            trio.step();
        }
    }
    let is_out: Vec<bool> = trio.nodes.iter().map(|node| node.is_out()).collect();
    for (place, node) in trio.nodes.iter().enumerate() {
        let told = node.events.iter().find_map(|event| match event {
            Event::Damaged(damage) if !harm.is_named_by(damage.file, bed) => {
                Some(damage.to_string())
            }
            _ => None,
        });
        if let Some(told) = told {
            return Err(format!("D2: n{} names another file: {told}", place + 1));
        }
    }
    if is_out.iter().filter(|is_out| **is_out).count() > 1 {
        // No node serves, which is correct: too much is lost to know what was acknowledged.
        return if matches!(harm, Harm::Everywhere { .. }) {
            Ok(DAMAGED)
        } else {
            Err("D2: others are damaged".into())
        };
    }
    check_keys(&mut trio, bed)?;
    if is_out.contains(&true) {
        let is_halted = trio.nodes.iter().any(|node| node.halted.is_some());
        return if is_halted {
            Ok(TYPED)
        } else {
            Err("D2: a damaged node is not taken in again".into())
        };
    }
    Ok(if trio.nodes.iter().any(|node| node.has_reset()) { TAKEN_IN } else { ALL_THERE })
}

/// Checks that all nodes that take part have everything that was acknowledged, and that they make
/// progress.
fn check_keys(trio: &mut Trio<Nobody>, bed: &Bed) -> Result<(), String> {
    let up = |trio: &Trio<Nobody>, node: usize| !trio.nodes[node].is_out();
    let serves = |trio: &Trio<Nobody>| {
        let all = (0..NODES).filter(|node| up(trio, *node));
        (0..NODES).any(|node| trio.leads(node)) && all.clone().all(|node| trio.is_member(node))
    };
    for _ in 0..10_000 {
        if serves(trio) {
            break;
        }
        trio.step();
    }
    if !serves(trio) {
        return Err("D2: those that are whole do not go on".into());
    }
    trio.write(1, WRITTEN_LATER, 10);
    trio.run(300);
    let key = format!("key-{WRITTEN_LATER:02}").into_bytes();
    for node in (0..NODES).filter(|node| up(trio, *node)).collect::<Vec<_>>() {
        let keys = trio.keys(node);
        let others = |keys: &[(bytes::Bytes, bytes::Bytes)]| {
            keys.iter().filter(|(name, _)| name != &key[..]).cloned().collect::<Vec<_>>()
        };
        if others(&keys) != others(&bed.keys) || keys.len() != bed.keys.len() {
            return Err(format!("E4: n{} has not all that was acknowledged", node + 1));
        }
    }
    Ok(())
}

/// Corrupts a byte while the node runs. The node detects that, and rewrites the data.
fn while_it_runs(
    trio: &mut Trio<Nobody>,
    bed: &Bed,
    file: FileName,
    at: usize,
    bits: u8,
) -> Result<&'static str, String> {
    check_keys(trio, bed)?;
    if !trio.nodes[0].directory.flip(file, at, bits) {
        return Ok("the file is not there any more");
    }
    trio.run(40_000);
    let told =
        trio.nodes[0].events.iter().filter(|event| matches!(event, Event::Rotten(_))).count();
    // The superblock is repaired in place.
    let to_quarantine = if file == FileName::Superblock { 0 } else { told };
    if to_quarantine != trio.nodes[0].directory.set_aside() {
        let quarantined = trio.nodes[0].directory.set_aside();
        return Err(format!(
            "D2: {told} corruptions were reported, and {quarantined} files were quarantined"
        ));
    }
    if let Some(fault) = &trio.nodes[0].halted {
        return Err(format!("D2: it halts: {fault}"));
    }
    // The files are intact now: the next start finds everything.
    trio.kill(0);
    trio.start(0);
    trio.run(60);
    if trio.nodes[0].is_out() {
        return Err("D2: the next life is damaged".into());
    }
    check_keys(trio, bed)?;
    Ok(if to_quarantine > 0 { "healed, and set aside" } else { "written over, or never read" })
}

/// Calls a function for every kind of damage.
fn each_harm(
    bed: &Bed,
    wanted: &Wanted,
    take: &mut dyn FnMut(Harm) -> ControlFlow<()>,
) -> ControlFlow<()> {
    let mut nth = 0u64;
    for (file, bytes) in &bed.files[0] {
        let file = *file;
        for (block, content) in bytes.chunks(4096).enumerate() {
            // In a block that was never written, one byte of each sector represents all others.
            let step = if content.iter().all(|byte| *byte == 0) { SECTOR } else { 1 };
            for at in (0..content.len()).step_by(step).map(|at| block * 4096 + at) {
                for bit in 0..if wanted.all_bits { 8 } else { 1 } {
                    take(Harm::Flip { file, at, bits: 1 << ((at + bit) % 8) })?;
                }
                nth += 1;
                let bits = 1 << (nth % 8);
                if wanted.running > 0 && nth.is_multiple_of(wanted.running) {
                    take(Harm::Running { file, at, bits })?;
                }
                if wanted.running > 0 && nth % wanted.running == 1 {
                    take(Harm::Everywhere { file, at, bits })?;
                }
            }
        }
        let used: Vec<usize> = (0..bytes.len())
            .step_by(SECTOR)
            .filter(|at| bytes[*at..].iter().take(SECTOR).any(|byte| *byte != 0))
            .collect();
        for (place, at) in used.iter().enumerate() {
            take(Harm::Zero { file, at: *at })?;
            for far in [1, 3, 8, 17] {
                let other = used[(place + far) % used.len()];
                take(Harm::Swap { file, one: *at, other })?;
            }
        }
        for boundary in (0..=bytes.len()).step_by(4096).chain([bytes.len()]) {
            for len in [boundary.saturating_sub(1), boundary, boundary + 1] {
                if len < bytes.len() {
                    take(Harm::Cut { file, len })?;
                }
            }
        }
        take(Harm::Lose { file })?;
        for of in 1..NODES {
            let harm = Harm::Foreign { file, of };
            // To lose all data since the last segment was named is like a sync that lies.
            let is_detectable = bed.last_named != Some(file) || !harm.empties(bed);
            if bed.content(of, file).is_some() && is_detectable {
                take(harm)?;
            }
        }
    }
    ControlFlow::Continue(())
}

impl Harm {
    fn file(self) -> FileName {
        match self {
            Harm::Flip { file, .. }
            | Harm::Zero { file, .. }
            | Harm::Swap { file, .. }
            | Harm::Cut { file, .. }
            | Harm::Lose { file }
            | Harm::Foreign { file, .. }
            | Harm::Everywhere { file, .. }
            | Harm::Running { file, .. } => file,
        }
    }

    /// Returns whether a report of damage to this file is correct.
    fn is_named_by(self, file: FileName, bed: &Bed) -> bool {
        // Without the content of a segment, the log ends in the one before.
        file == self.file() || (self.empties(bed) && matches!(file, FileName::Segment(_)))
    }

    /// Returns whether only one slot of the superblock is damaged.
    fn leaves_a_slot(self) -> bool {
        matches!(
            self,
            Harm::Flip { file: FileName::Superblock, .. }
                | Harm::Zero { file: FileName::Superblock, .. }
        )
    }

    /// Returns whether the file is replaced by one that was never written to.
    fn empties(self, bed: &Bed) -> bool {
        let Harm::Foreign { file, of } = self else { return false };
        bed.content(of, file).is_some_and(|content| content.iter().all(|byte| *byte == 0))
    }

    fn is_foreign(self) -> bool {
        matches!(self, Harm::Foreign { file: FileName::Superblock, .. })
    }

    fn kind(self) -> &'static str {
        match self {
            Harm::Flip { .. } => "a byte is another",
            Harm::Zero { .. } => "a sector of zeros",
            Harm::Swap { .. } => "two sectors swapped",
            Harm::Cut { .. } => "a file that ends too early",
            Harm::Lose { .. } => "a file is lost",
            Harm::Foreign { .. } => "a file of another node",
            Harm::Everywhere { .. } => "the same byte on all nodes",
            Harm::Running { .. } => "a byte while the node runs",
        }
    }

    fn done_to(self, bed: &Bed, whole: &Directory) -> Directory {
        let mut directory = whole.clone();
        match self {
            Harm::Flip { file, at, bits }
            | Harm::Everywhere { file, at, bits }
            | Harm::Running { file, at, bits } => {
                directory.flip(file, at, bits);
            }
            Harm::Lose { file } => directory.replace(file, None),
            Harm::Foreign { file, of } => {
                directory.replace(file, bed.content(of, file).map(<[u8]>::to_vec))
            }
            Harm::Zero { file, at } => directory.damage(file, at, &[0; SECTOR]),
            Harm::Swap { file, one, other } => {
                let bytes = directory.content(file).unwrap_or_default();
                let sector = |at: usize| &bytes[at..bytes.len().min(at + SECTOR)];
                directory.damage(file, one, sector(other));
                directory.damage(file, other, sector(one));
            }
            Harm::Cut { file, len } => {
                let mut bytes = directory.content(file).unwrap_or_default();
                bytes.truncate(len);
                directory.replace(file, Some(bytes));
            }
        }
        directory
    }
}

impl core::fmt::Display for Harm {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        let file = self.file();
        match *self {
            Harm::Flip { at, bits, .. } => write!(f, "byte {at} of {file} is another ({bits:02x})"),
            Harm::Zero { at, .. } => write!(f, "the sector at {at} of {file} holds zeros"),
            Harm::Swap { one, other, .. } => {
                write!(f, "the sectors at {one} and {other} of {file} are swapped")
            }
            Harm::Cut { len, .. } => write!(f, "{file} ends at {len}"),
            Harm::Lose { .. } => write!(f, "{file} is lost"),
            Harm::Foreign { of, .. } => write!(f, "{file} is that of n{}", of + 1),
            Harm::Everywhere { at, bits, .. } => {
                write!(f, "byte {at} of {file} is another on all nodes ({bits:02x})")
            }
            Harm::Running { at, bits, .. } => {
                write!(f, "byte {at} of {file} is another while n1 runs ({bits:02x})")
            }
        }
    }
}
