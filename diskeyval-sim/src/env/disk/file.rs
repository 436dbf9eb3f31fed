//! A file on a simulated disk: the medium, and the cache of what is not durable yet.

use core::hash::{Hash, Hasher};
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use xxhash_rust::xxh3::xxh3_128;

use crate::schedule::choice::Choices;

/// What a disk writes atomically, unless a fault tears even that.
pub(crate) const SECTOR: usize = 512;

/// The unit in which memory is allocated.
const BLOCK: usize = 4096;

const ZEROS: [u8; BLOCK] = [0; BLOCK];

/// Sparse bytes: blocks of zeros take no memory, and copies share their blocks.
#[derive(Clone, Debug, Default, Hash)]
struct Image {
    blocks: BTreeMap<u64, Arc<Block>>,
}

#[derive(Clone, Debug)]
struct Block {
    bytes: [u8; BLOCK],
    /// The hash of the bytes. The explorer asks for it again and again.
    digest: OnceLock<u128>,
}

impl Hash for Block {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.digest.get_or_init(|| xxh3_128(&self.bytes)).hash(state);
    }
}

/// Returns the block of an offset, and the offset in that block.
fn place_of(at: u64) -> (u64, usize) {
    (at / BLOCK as u64, usize::try_from(at % BLOCK as u64).expect("below a block"))
}

impl Image {
    fn write(&mut self, mut at: u64, mut bytes: &[u8]) {
        while !bytes.is_empty() {
            let (block, place) = place_of(at);
            let (now, later) = bytes.split_at(bytes.len().min(BLOCK - place));
            let block = match self.blocks.entry(block) {
                Entry::Occupied(block) => Some(block.into_mut()),
                Entry::Vacant(_) if *now == ZEROS[..now.len()] => None,
                Entry::Vacant(free) => {
                    Some(free.insert(Arc::new(Block { bytes: ZEROS, digest: OnceLock::new() })))
                }
            };
            if let Some(block) = block.map(Arc::make_mut) {
                block.bytes[place..place + now.len()].copy_from_slice(now);
                block.digest.take();
            }
            at += now.len() as u64;
            bytes = later;
        }
    }

    fn read(&self, at: u64, len: usize) -> Vec<u8> {
        let mut bytes = vec![0; len];
        let end = at + len as u64;
        for (block, data) in self.blocks.range(at / BLOCK as u64..end.div_ceil(BLOCK as u64)) {
            let from = block * BLOCK as u64;
            copy_common(from, &data.bytes, at, &mut bytes);
        }
        bytes
    }
}

/// How much of the unsynced data survives a crash, drawn anew for each crash.
#[derive(Clone, Copy, Debug, Hash)]
pub(super) enum Luck {
    /// Nothing.
    None,
    /// Everything.
    All,
    /// This many sectors, in the order in which they were written.
    First(usize),
    /// All but this many: later writes survive, and earlier ones do not.
    Last(usize),
    /// Each sector with a probability of this many in eight.
    Each(u64),
}

impl Luck {
    pub(super) fn draw(chance: &mut Choices<'_>, sectors: usize) -> Luck {
        match chance.below(6) {
            0 => Luck::None,
            1 => Luck::All,
            2 => Luck::First(chance.place(sectors + 1)),
            3 => Luck::Last(chance.place(sectors + 1)),
            4 => Luck::Each(4),
            _ => Luck::Each(7),
        }
    }

    /// Returns whether the next sector survives.
    fn keeps(&mut self, chance: &mut Choices<'_>) -> bool {
        match self {
            Luck::None => false,
            Luck::All => true,
            Luck::First(left) => {
                let keeps = *left > 0;
                *left = left.saturating_sub(1);
                keeps
            }
            Luck::Last(left) => {
                let keeps = *left == 0;
                *left = left.saturating_sub(1);
                keeps
            }
            Luck::Each(eighths) => chance.chance(*eighths, 8),
        }
    }
}

/// A file.
#[derive(Clone, Debug, Hash)]
pub(crate) struct File {
    /// Whether the directory entry is durable.
    pub(crate) is_entered: bool,
    /// The current size.
    size: u64,
    /// The size at the last sync.
    durable_size: u64,
    medium: Image,
    /// The writes since the last sync, in order.
    pending: Vec<(u64, Bytes)>,
    /// What reads return, if that differs from the medium with the pending writes: after a failed
    /// sync.
    cache: Option<Image>,
}

impl File {
    /// Creates a file of zeros.
    pub(crate) fn new(size: u64) -> File {
        let (medium, pending) = (Image::default(), Vec::new());
        File { is_entered: true, size, durable_size: size, medium, pending, cache: None }
    }

    pub(crate) fn size(&self) -> u64 {
        self.size
    }

    /// Writes to the cache. A write beyond the end makes the file longer.
    pub(crate) fn write(&mut self, mut at: u64, parts: &[Bytes]) {
        for part in parts {
            if let Some(cache) = &mut self.cache {
                cache.write(at, part);
            }
            self.pending.push((at, part.clone()));
            at += part.len() as u64;
        }
        self.size = self.size.max(at);
    }

    /// Writes everything to the medium. Returns the range that was written, if any.
    pub(crate) fn sync(&mut self) -> Option<(u64, u64)> {
        let mut extent: Option<(u64, u64)> = None;
        self.durable_size = self.size;
        for (at, bytes) in self.pending.drain(..) {
            self.medium.write(at, &bytes);
            let end = at + bytes.len() as u64;
            extent = Some(extent.map_or((at, end), |(from, to)| (from.min(at), to.max(end))));
        }
        extent
    }

    /// Fails a sync: only a part of the pending data ever reaches the medium, but reads return all
    /// of it until the machine restarts.
    pub(super) fn fail_sync(&mut self, mut luck: Luck, chance: &mut Choices<'_>) {
        if self.cache.is_none() {
            let mut cache = self.medium.clone();
            self.pending.iter().for_each(|(at, bytes)| cache.write(*at, bytes));
            self.cache = Some(cache);
        }
        self.survive(&mut luck, chance);
    }

    /// Reads from the cache; fewer bytes than asked at the end of the file.
    pub(crate) fn read(&self, at: u64, len: usize) -> Vec<u8> {
        let len = usize::try_from(self.size.saturating_sub(at)).unwrap_or(usize::MAX).min(len);
        if let Some(cache) = &self.cache {
            return cache.read(at, len);
        }
        let mut bytes = self.medium.read(at, len);
        for (from, written) in &self.pending {
            copy_common(*from, written, at, &mut bytes);
        }
        bytes
    }

    /// Returns the number of sectors that were written and not synced.
    pub(super) fn pending(&self) -> usize {
        self.pending.iter().map(|(at, bytes)| sectors(*at, bytes.len()).count()).sum()
    }

    /// Applies a power loss: some unsynced sectors survive, and the cache is gone. Returns how many
    /// survived.
    pub(super) fn lose_power(&mut self, luck: &mut Luck, chance: &mut Choices<'_>) -> usize {
        self.cache = None;
        let kept = self.survive(luck, chance);
        self.size = self.durable_size;
        kept
    }

    fn survive(&mut self, luck: &mut Luck, chance: &mut Choices<'_>) -> usize {
        let mut kept = 0;
        for (at, bytes) in core::mem::take(&mut self.pending) {
            for (from, to) in sectors(at, bytes.len()) {
                if !luck.keeps(chance) {
                    continue;
                }
                kept += 1;
                let (mut from, mut to) = (from, to);
                if chance.chance(1, 32) {
                    let middle = from + chance.place(to - from);
                    if chance.chance(1, 2) { to = middle } else { from = middle }
                }
                self.survives(at + from as u64, &bytes[from..to]);
            }
        }
        kept
    }

    fn survives(&mut self, at: u64, bytes: &[u8]) {
        self.medium.write(at, bytes);
        self.durable_size = self.durable_size.max(at + bytes.len() as u64);
    }

    // Every possible power loss, one by one.

    pub(crate) fn is_synced(&self) -> bool {
        self.pending.is_empty() && self.is_entered
    }

    /// Returns the parts of sectors that a power loss may remove, in the order of writing. The last
    /// one is empty if the size may be lost, too. Omits those that change nothing.
    pub(crate) fn unsynced(&self) -> impl Iterator<Item = (u64, Bytes)> {
        let parts = self.pending.iter().flat_map(|(at, bytes)| {
            sectors(*at, bytes.len())
                .map(move |(from, to)| (at + from as u64, bytes.slice(from..to)))
        });
        let changes = |(at, part): &(u64, Bytes)| {
            at + part.len() as u64 > self.durable_size
                || self.medium.read(*at, part.len()) != **part
        };
        parts
            .filter(changes)
            .chain((self.size > self.durable_size).then_some((self.size, Bytes::new())))
    }

    /// Applies a power loss that only these parts survive.
    pub(crate) fn lose_all_but<'p>(&mut self, parts: impl Iterator<Item = (u64, &'p [u8])>) {
        self.pending.clear();
        parts.for_each(|(at, part)| self.survives(at, part));
        self.size = self.durable_size;
    }

    /// Returns what a power loss leaves if no unsynced data survives.
    pub(crate) fn durable(&self) -> Vec<u8> {
        self.medium.read(0, usize::try_from(self.durable_size).expect("a small file"))
    }

    // Damage to the medium.

    /// Changes bytes on the medium, but not in the cache.
    pub(crate) fn damage(&mut self, at: u64, bytes: &[u8]) {
        let fits =
            usize::try_from(self.size.saturating_sub(at)).unwrap_or(usize::MAX).min(bytes.len());
        self.medium.write(at, &bytes[..fits]);
    }

    /// Returns what the medium holds.
    pub(crate) fn on_medium(&self, at: u64, len: usize) -> Vec<u8> {
        self.medium.read(at, len)
    }

    /// Returns the offsets of the blocks that were written to, in order.
    pub(super) fn used(&self) -> Vec<u64> {
        self.medium.blocks.keys().map(|block| block * BLOCK as u64).collect()
    }
}

/// Copies the part of `data`, which begins at an offset, that `into` covers from its own.
fn copy_common(data_at: u64, data: &[u8], into_at: u64, into: &mut [u8]) {
    let first = data_at.max(into_at);
    let end = (data_at + data.len() as u64).min(into_at + into.len() as u64);
    if first < end {
        let place = |at: u64| usize::try_from(at).expect("within what was read");
        into[place(first - into_at)..place(end - into_at)]
            .copy_from_slice(&data[place(first - data_at)..place(end - data_at)]);
    }
}

/// Splits a write at the boundaries of sectors. Offsets count from its beginning.
fn sectors(at: u64, len: usize) -> impl Iterator<Item = (usize, usize)> {
    let into = usize::try_from(at % SECTOR as u64).expect("below a sector");
    let mut next = 0;
    core::iter::from_fn(move || {
        let from = next;
        next = len.min(from + SECTOR - (into + from) % SECTOR);
        (from < len).then_some((from, next))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn bytes(byte: u8, len: usize) -> Vec<Bytes> {
        vec![Bytes::from(vec![byte; len])]
    }

    /// Returns the possible contents of the file after a power loss, for every outcome that can be
    /// drawn.
    fn after_power_loss(file: &File) -> std::collections::BTreeSet<Vec<u8>> {
        let mut found = std::collections::BTreeSet::new();
        for seed in 0..400 {
            let (mut file, mut chance) = (file.clone(), Choices::from_seed(seed));
            let mut luck = Luck::draw(&mut chance, file.pending());
            file.lose_power(&mut luck, &mut chance);
            assert_eq!(file.pending(), 0);
            let size = usize::try_from(file.size()).expect("small");
            let sectors = file.read(0, size);
            let sectors = sectors.chunks(SECTOR).map(|sector| {
                let whole = sector.iter().all(|byte| *byte == sector[0]);
                if whole { sector[0] } else { b'?' }
            });
            found.insert(sectors.collect());
        }
        found
    }

    #[test]
    fn unsynced_data_is_readable_and_any_sector_may_survive() {
        let mut file = File::new(4 * SECTOR as u64);
        file.write(0, &bytes(b'a', SECTOR));
        assert_eq!(file.sync(), Some((0, SECTOR as u64)));
        file.write(0, &bytes(b'b', 2 * SECTOR));
        file.write(SECTOR as u64, &bytes(b'c', 2 * SECTOR));
        assert_eq!(file.pending(), 4);
        assert_eq!(file.read(SECTOR as u64 - 1, 3), b"bcc");
        let found = after_power_loss(&file);
        for old in *b"ab" {
            for middle in [0, b'b', b'c'] {
                for new in [0, b'c'] {
                    assert!(
                        found.contains([old, middle, new, 0].as_slice()),
                        "{old} {middle} {new}"
                    );
                }
            }
        }
        assert!(found.iter().any(|sectors| sectors.contains(&b'?')), "a sector may be torn");
        assert!(found.iter().all(|sectors| sectors[3] == 0));
        file.sync();
        let found = after_power_loss(&file);
        assert_eq!(found.into_iter().collect::<Vec<_>>(), [[b'b', b'c', b'c', 0]]);
    }

    #[test]
    fn after_a_failed_sync_reads_return_data_that_a_power_loss_removes() {
        let mut file = File::new(4096);
        file.write(0, &bytes(b'a', SECTOR));
        file.sync();
        file.write(0, &bytes(b'b', SECTOR));
        file.fail_sync(Luck::None, &mut Choices::from_seed(0));
        file.write(SECTOR as u64, &bytes(b'c', SECTOR));
        assert_eq!(file.read(SECTOR as u64 - 1, 2), b"bc");
        assert_eq!(file.sync(), Some((SECTOR as u64, 2 * SECTOR as u64)));
        assert_eq!(file.read(SECTOR as u64 - 1, 2), b"bc", "the cache knows nothing of it");
        file.lose_power(&mut Luck::All, &mut Choices::from_seed(0));
        assert_eq!(file.read(SECTOR as u64 - 1, 2), b"ac");
    }

    #[test]
    fn a_file_has_an_end_and_zeros_take_no_room() {
        let mut file = File::new(1 << 40);
        file.write(1 << 39, &bytes(0, 1 << 16));
        file.sync();
        assert!(file.used().is_empty());
        assert_eq!(file.read((1 << 40) - 2, 10), [0, 0]);
        file.write((1 << 40) - 2, &bytes(b'x', 10));
        assert_eq!(file.read((1 << 40) - 2, 100), b"xxxxxxxxxx");
        file.lose_power(&mut Luck::None, &mut Choices::from_seed(0));
        assert_eq!(file.size(), 1 << 40, "how long it is has to be synced, too");
        file.write((1 << 40) - 2, &bytes(b'x', 10));
        file.sync();
        file.lose_power(&mut Luck::None, &mut Choices::from_seed(0));
        assert_eq!(file.size(), (1 << 40) + 8);
        assert_eq!(file.read(1 << 50, 10), b"");
    }

    #[test]
    fn writes_are_split_at_sector_boundaries() {
        assert_eq!(sectors(0, 1024).collect::<Vec<_>>(), [(0, 512), (512, 1024)]);
        assert_eq!(sectors(510, 515).collect::<Vec<_>>(), [(0, 2), (2, 514), (514, 515)]);
        assert_eq!(sectors(7, 0).count(), 0);
    }
}
