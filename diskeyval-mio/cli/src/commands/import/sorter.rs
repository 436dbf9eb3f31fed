//! Sorts the pairs of a source by their keys, in bounded memory: sorted runs go to a temporary
//! file, and are merged.
//!
//! Without room for that file, the rest stays in memory. Passing it on early would let an earlier
//! line for a key win, since the import's own write takes the key out of the range.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::fs::File;
use std::io::{self, BufRead, BufReader, BufWriter, Read, Seek, SeekFrom, Write};
use std::ops::Range;

use diskeyval_host::io_error_text;

use super::temporary::Temporary;
use super::{Item, MIB, Pair, Sink};
use crate::exit::Failure;

/// The memory of the pairs of one run.
const RUN_BYTES: usize = 16 * MIB;

/// The memory of a pair beside its bytes, with the room to sort it.
const OVERHEAD: usize = 2 * size_of::<Pair>();

pub(super) struct Sorter {
    create: fn() -> io::Result<Temporary>,
    /// The pairs that are in no run yet, and their memory.
    pairs: Vec<Pair>,
    bytes: usize,
    file: Option<Temporary>,
    /// The place of each run in the file.
    runs: Vec<Range<u64>>,
    /// Whether a run could not be saved.
    is_out_of_room: bool,
    warn: fn(&str),
}

impl Sorter {
    pub(super) fn new(create: fn() -> io::Result<Temporary>, warn: fn(&str)) -> Sorter {
        Sorter {
            create,
            pairs: Vec::new(),
            bytes: 0,
            file: None,
            runs: Vec::new(),
            is_out_of_room: false,
            warn,
        }
    }

    /// Passes on the pairs of a source in order, and of those with the same key only the last.
    /// Other items pass at once.
    pub(super) fn sort(
        mut self,
        source: impl FnOnce(Sink<'_>) -> Result<(), Failure>,
        sink: Sink<'_>,
    ) -> Result<(), Failure> {
        source(&mut |item| match item {
            Item::Pair(pair) if !pair.is_too_large() => {
                self.bytes += OVERHEAD + pair.key.capacity() + pair.value.capacity();
                self.pairs.push(pair);
                if self.bytes >= RUN_BYTES {
                    self.save_run();
                }
                Ok(())
            }
            other => sink(other),
        })?;
        if !self.runs.is_empty() {
            self.save_run();
        }
        self.drain(sink)
    }

    fn sort_pairs(&mut self) {
        // The sort is stable, and `dedup` keeps the first.
        self.pairs.reverse();
        self.pairs.sort_by(|one, other| one.key.cmp(&other.key));
        self.pairs.dedup_by(|one, other| one.key == other.key);
    }

    /// Moves the pairs to the file, if it has room.
    fn save_run(&mut self) {
        if self.is_out_of_room {
            return;
        }
        self.sort_pairs();
        match self.write_run() {
            Ok(()) => (self.pairs, self.bytes) = (Vec::new(), 0),
            Err(error) => {
                self.is_out_of_room = true;
                (self.warn)(&format!(
                    "the keys cannot be sorted in TMPDIR: {}; so they are held in memory",
                    io_error_text(&error)
                ));
            }
        }
    }

    fn write_run(&mut self) -> io::Result<()> {
        let file = match &mut self.file {
            Some(file) => file,
            None => self.file.insert((self.create)()?),
        };
        let start = file.length;
        let mut run = BufWriter::with_capacity(64 << 10, file);
        for Pair { key, value, seconds } in &self.pairs {
            for field in [key, value] {
                run.write_all(&field.len().to_ne_bytes())?;
                run.write_all(field)?;
            }
            run.write_all(&seconds.unwrap_or(f64::NAN).to_ne_bytes())?;
        }
        run.flush()?;
        self.runs.push(start..run.get_ref().length);
        Ok(())
    }

    /// Passes on all runs, and then the pairs that are in none.
    fn drain(&mut self, sink: Sink<'_>) -> Result<(), Failure> {
        self.sort_pairs();
        if let Some(Temporary { file, .. }) = self.file.take() {
            let mut merge = Merge::of(&file, self.runs.drain(..)).map_err(lost)?;
            while let Some(pair) = merge.next().map_err(lost)? {
                // The pairs in memory come from later lines.
                if self.pairs.binary_search_by(|later| later.key.cmp(&pair.key)).is_err() {
                    sink(Item::Pair(pair))?;
                }
            }
        }
        self.pairs.drain(..).try_for_each(|pair| sink(Item::Pair(pair)))
    }
}

fn lost(error: io::Error) -> Failure {
    Failure::failed(format!(
        "cannot read the sorted keys in TMPDIR: {}; check its disk",
        io_error_text(&error)
    ))
}

/// Reads all runs at once. Of each, only the next key is in memory, since values can be large.
struct Merge<'f> {
    runs: Vec<BufReader<Run<'f>>>,
    /// Each key with the number of its run.
    keys: BinaryHeap<Reverse<(Vec<u8>, usize)>>,
}

impl Merge<'_> {
    fn of(file: &File, runs: impl Iterator<Item = Range<u64>>) -> io::Result<Merge<'_>> {
        let runs = runs.map(|unread| BufReader::new(Run { file, unread })).collect();
        let mut merge = Merge { runs, keys: BinaryHeap::new() };
        (0..merge.runs.len()).try_for_each(|number| merge.read_key(number))?;
        Ok(merge)
    }

    fn read_key(&mut self, number: usize) -> io::Result<()> {
        let run = &mut self.runs[number];
        if !run.fill_buf()?.is_empty() {
            self.keys.push(Reverse((read_field(run)?, number)));
        }
        Ok(())
    }

    fn next(&mut self) -> io::Result<Option<Pair>> {
        while let Some(Reverse((key, number))) = self.keys.pop() {
            let run = &mut self.runs[number];
            let (value, seconds) = (read_field(run)?, f64::from_ne_bytes(read_array(run)?));
            self.read_key(number)?;
            // Otherwise a later run has the key, too.
            if self.keys.peek().is_none_or(|Reverse((next, _))| *next != key) {
                return Ok(Some(Pair {
                    key,
                    value,
                    seconds: (!seconds.is_nan()).then_some(seconds),
                }));
            }
        }
        Ok(None)
    }
}

fn read_array<const N: usize>(run: &mut impl Read) -> io::Result<[u8; N]> {
    let mut bytes = [0; N];
    run.read_exact(&mut bytes).map(|()| bytes)
}

fn read_field(run: &mut impl Read) -> io::Result<Vec<u8>> {
    let mut field = vec![0; usize::from_ne_bytes(read_array(run)?)];
    run.read_exact(&mut field).map(|()| field)
}

struct Run<'f> {
    file: &'f File,
    unread: Range<u64>,
}

impl Read for Run<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.file.seek(SeekFrom::Start(self.unread.start))?;
        let read = self.file.take(self.unread.end - self.unread.start).read(buffer)?;
        self.unread.start += read as u64;
        Ok(read)
    }
}
