//! The header of a backup, which has its date.
//!
//! ```text
//! header   = magic version date time checksum
//! magic    = "dkv-snap"
//! version  = u16, little endian like all below: 1001
//! date     = u64, milliseconds since 1970 (UTC)
//! time     = u64, the time by which keys expire, at that date
//! checksum = 64 bits of XXH3 of everything before
//! ```
//!
//! The magic is that of a snapshot, and versions from 1001 on are reserved for backups. So an older
//! program reports a version that it does not know, and not a damaged file.

use alloc::vec::Vec;

use bytes::{Buf, BufMut, Bytes};
use xxhash_rust::xxh3::xxh3_64;

const MAGIC: &[u8; 8] = b"dkv-snap";
const VERSION: u16 = 1001;

/// The number of bytes before the date.
const PREFIX: usize = MAGIC.len() + 2;

/// The size of the header in bytes.
pub(super) const HEADER: usize = PREFIX + 3 * 8;

/// The moment of a backup by two clocks, both in milliseconds.
#[derive(Clone, Copy, Debug, Hash)]
pub(super) struct Date {
    /// The time of day.
    pub(super) since_1970: u64,
    /// The time by which keys expire.
    pub(super) time: u64,
}

impl Date {
    /// Returns the time by which keys expire, at a time of day. A clock that was set back prolongs
    /// nothing.
    pub(super) fn time_at(self, since_1970: u64) -> u64 {
        self.time.saturating_add(since_1970.saturating_sub(self.since_1970))
    }

    pub(super) fn encode(self) -> Bytes {
        let mut header = Vec::with_capacity(HEADER);
        header.put_slice(MAGIC);
        header.put_u16_le(VERSION);
        header.put_u64_le(self.since_1970);
        header.put_u64_le(self.time);
        header.put_u64_le(xxh3_64(&header));
        header.into()
    }

    /// Returns `true` if a header can begin with these bytes.
    pub(super) fn may_begin(bytes: &[u8]) -> bool {
        MAGIC
            .iter()
            .copied()
            .chain(VERSION.to_le_bytes())
            .zip(bytes)
            .all(|(wanted, byte)| wanted == *byte)
    }

    /// Decodes a header. Returns `None` if its checksum does not match.
    pub(super) fn decode(header: &[u8; HEADER]) -> Option<Date> {
        let mut numbers = &header[PREFIX..];
        let date = Date { since_1970: numbers.get_u64_le(), time: numbers.get_u64_le() };
        (date.encode() == header[..]).then_some(date)
    }
}
