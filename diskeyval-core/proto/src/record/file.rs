//! The file format of both kinds of recording: a version, and compressed blocks with checksums.
//!
//! ```text
//! file  = magic (8 bytes)  version (u16)  block*
//! block = stored length (u32)  plain length (u32)  XXH3 (u64)  LZ4 block
//! ```

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;

use xxhash_rust::xxh3::xxh3_64_with_seed;

/// The version of flight recordings that this program writes and reads.
pub const FLIGHT_VERSION: u16 = 1;

/// The version of full recordings that this program writes and reads.
pub const FULL_VERSION: u16 = 8;

/// The most plain bytes in a block.
const BLOCK: usize = 1 << 20;

const MAGIC: usize = 8;
const START: usize = MAGIC + 2;
const BLOCK_HEAD: usize = 16;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Format {
    Flight,
    Full,
}

impl Format {
    fn magic(self) -> [u8; MAGIC] {
        match self {
            Format::Flight => *b"dkv-flig",
            Format::Full => *b"dkv-full",
        }
    }

    fn version(self) -> u16 {
        match self {
            Format::Flight => FLIGHT_VERSION,
            Format::Full => FULL_VERSION,
        }
    }

    /// Returns the first bytes of a file.
    pub(super) fn start(self) -> Vec<u8> {
        [&self.magic()[..], &self.version().to_le_bytes()].concat()
    }

    fn check(self, start: &[u8; START]) -> Result<(), BadRecording> {
        let [magic @ .., low, high] = *start;
        let version = u16::from_le_bytes([low, high]);
        let why =
            match [Format::Flight, Format::Full].into_iter().find(|format| format.magic() == magic)
            {
                None => return Err(BadRecording::none()),
                Some(Format::Flight) if self == Format::Full => "it is a flight recording, which \
                                                                 has too little for a replay: use \
                                                                 `diskeyval timeline`"
                    .into(),
                Some(Format::Full) if self == Format::Flight => {
                    "it is a full recording: use `diskeyval replay`".into()
                }
                Some(_) if version == self.version() => return Ok(()),
                Some(_) => format!(
                    "it has version {version}, and this program reads version {}: use the program \
                     that has written it",
                    self.version()
                ),
            };
        Err(BadRecording { why })
    }
}

/// Why a recording cannot be read, and what to do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BadRecording {
    why: String,
}

impl BadRecording {
    fn none() -> BadRecording {
        BadRecording::new(
            "it is no recording: `record FILE` and `node --record DIR` write recordings",
        )
    }

    pub(super) fn new(why: impl Into<String>) -> BadRecording {
        BadRecording { why: why.into() }
    }

    /// The checksums are right, but the content is not.
    pub(super) fn content() -> BadRecording {
        BadRecording::new("its content cannot be decoded: use the program that has written it")
    }
}

impl fmt::Display for BadRecording {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.why)
    }
}

impl core::error::Error for BadRecording {}

/// Compresses the next bytes of a recording, and appends them to the bytes of its file.
pub fn pack(plain: &[u8], file: &mut Vec<u8>) {
    for block in plain.chunks(BLOCK) {
        let stored = lz4_flex::block::compress(block);
        let lengths = stored.len() as u64 | (block.len() as u64) << 32;
        file.extend_from_slice(&lengths.to_le_bytes());
        file.extend_from_slice(&xxh3_64_with_seed(&stored, lengths).to_le_bytes());
        file.extend_from_slice(&stored);
    }
}

/// Takes the bytes of a file in chunks of any size, and returns its blocks.
#[derive(Debug)]
pub(super) struct Unpacker {
    format: Format,
    unread: Vec<u8>,
    /// How many bytes of `unread` have been used, and how many of the file before it.
    used: usize,
    before: u64,
}

impl Unpacker {
    pub(super) fn new(format: Format) -> Unpacker {
        Unpacker { format, unread: Vec::new(), used: 0, before: 0 }
    }

    pub(super) fn push(&mut self, chunk: &[u8]) {
        self.before += self.used as u64;
        self.unread.drain(..core::mem::take(&mut self.used));
        self.unread.extend_from_slice(chunk);
    }

    /// Returns the next block, or `None` if it needs more bytes.
    pub(super) fn next(&mut self) -> Result<Option<Vec<u8>>, BadRecording> {
        if self.position() == 0 {
            let Some(start) = self.unread.first_chunk() else { return Ok(None) };
            self.format.check(start)?;
            self.used = START;
        }
        let at = self.position();
        let damaged =
            || BadRecording::new(format!("it is damaged from byte {at} on: use another copy"));
        let Some((lengths, rest)) = self.unread[self.used..].split_first_chunk() else {
            return Ok(None);
        };
        let Some((checksum, rest)) = rest.split_first_chunk() else { return Ok(None) };
        let lengths = u64::from_le_bytes(*lengths);
        let [stored, plain] = [lengths & u64::from(u32::MAX), lengths >> 32]
            .map(|length| usize::try_from(length).unwrap_or(usize::MAX));
        if plain > BLOCK || stored > lz4_flex::block::get_maximum_output_size(plain) {
            return Err(damaged());
        }
        let Some(bytes) = rest.get(..stored) else { return Ok(None) };
        if xxh3_64_with_seed(bytes, lengths) != u64::from_le_bytes(*checksum) {
            return Err(damaged());
        }
        let block = lz4_flex::block::decompress(bytes, plain).map_err(|_| damaged())?;
        self.used += BLOCK_HEAD + stored;
        Ok(Some(block))
    }

    /// Returns the error for a file that ends too early.
    pub(super) fn too_short(&self) -> BadRecording {
        match self.position() {
            0 => BadRecording::none(),
            at => BadRecording::new(format!(
                "the rest is missing from byte {at} on: use another copy"
            )),
        }
    }

    fn position(&self) -> u64 {
        self.before + self.used as u64
    }
}
