//! Bytes that share one allocation with their reference count.

use alloc::vec::Vec;
use core::hint::black_box;

use bytes::Bytes;

/// Copies the parts, one after the other, to one new allocation.
///
/// [`Bytes::copy_from_slice`] needs a second allocation once the bytes are shared, and each clone
/// and drop reads the reference count there. Entries live long and are shared by the log and the
/// map, so that memory is rarely in a cache.
pub fn compact(parts: &[&[u8]]) -> Bytes {
    let len = parts.iter().map(|part| part.len()).sum();
    match SIZES.get(size_class(len)) {
        Some(copy) => copy(parts, len),
        None => Bytes::from(parts.concat()),
    }
}

/// Returns the position in [`SIZES`] of the smallest size that holds `len` bytes.
fn size_class(len: usize) -> usize {
    match len {
        ..=256 => len.saturating_sub(1) / 8,
        257..=512 => 32 + (len - 257) / 32,
        _ => 40 + (len - 513) / 64,
    }
}

/// Prepares the allocator for many small allocations of this total size.
///
/// In glibc, the heap of a thread grows by one page at a time, each with a system call. Those calls
/// took 15 % of the time of a restart. A large allocation grows the heap at once, and it stays
/// large when that is freed.
pub(crate) fn make_room(bytes: usize) {
    if bytes >= WORTH_IT {
        drop(black_box(Vec::<u8>::with_capacity(bytes)));
    }
}

/// For less, it would save only a few calls.
const WORTH_IT: usize = 128 << 10;

type Copy = fn(&[&[u8]], usize) -> Bytes;

/// With the reference count, these sizes fill the blocks of common allocators. Between them, at
/// most an eighth of a longer one is unused.
#[rustfmt::skip]
const SIZES: [Copy; 48] = [
    copy::<8>, copy::<16>, copy::<24>, copy::<32>, copy::<40>, copy::<48>,
    copy::<56>, copy::<64>, copy::<72>, copy::<80>, copy::<88>, copy::<96>,
    copy::<104>, copy::<112>, copy::<120>, copy::<128>, copy::<136>, copy::<144>,
    copy::<152>, copy::<160>, copy::<168>, copy::<176>, copy::<184>, copy::<192>,
    copy::<200>, copy::<208>, copy::<216>, copy::<224>, copy::<232>, copy::<240>,
    copy::<248>, copy::<256>, copy::<288>, copy::<320>, copy::<352>, copy::<384>,
    copy::<416>, copy::<448>, copy::<480>, copy::<512>, copy::<576>, copy::<640>,
    copy::<704>, copy::<768>, copy::<832>, copy::<896>, copy::<960>, copy::<1024>,
];

fn copy<const N: usize>(parts: &[&[u8]], len: usize) -> Bytes {
    let mut room = [0; N];
    let mut rest = &mut room[..len];
    for part in parts {
        let (start, end) = rest.split_at_mut(part.len());
        start.copy_from_slice(part);
        rest = end;
    }
    let mut bytes = Bytes::from_owner(room);
    bytes.truncate(len);
    bytes
}

/// How many byte strings are touched at once: about as many as a processor can wait for.
pub const PREFETCH_BATCH: usize = 16;

/// Reads the first byte of each. What is about to be freed one after the other is then already in
/// the cache, with its reference count, and the processor has waited for all of it at the same
/// time.
pub(crate) fn prefetch<'b>(bytes: impl Iterator<Item = &'b Bytes>) {
    black_box(bytes.fold(0, |sum, bytes| sum ^ bytes.first().unwrap_or(&0)));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_length_is_copied_whole() {
        let data: alloc::vec::Vec<u8> = (0..1100_u16).map(|at| at.to_le_bytes()[0]).collect();
        for len in 0..data.len() {
            let (left, right) = data[..len].split_at(len / 3);
            assert_eq!(compact(&[left, &[], right]), data[..len]);
        }
    }
}
