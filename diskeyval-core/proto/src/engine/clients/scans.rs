//! The next pages of clients' scans: each is the state that the scan reads, and the rest of its
//! range.
//!
//! A client that reads a range to its end asks for the next page at once. Many pages are never
//! asked for, since a program often needs only the first keys of a range, but no client says so.
//! These rules decide what is kept, for each client separately:
//!
//! 1. A page is kept for [`MAX_AGE`], or for [`MIN_AGE`] if the client has [`MANY_PAGES`].
//! 2. There are never more than [`MAX_PAGES`]. The oldest of the scans that were not continued
//!    makes room.
//! 3. A scan that was continued is not dropped for a new one, which has to wait. Otherwise, scans
//!    that are read at the same time could drop each other for ever.
//!
//! A page keeps its state alive. If the states of all clients together can keep more memory than is
//! allowed, the pages of the oldest state are dropped. One state alone is always allowed.

use alloc::collections::btree_map::Entry;
use alloc::collections::{BTreeMap, BTreeSet};
use core::time::Duration;

use crate::kv::{Machine, PinnedStates, Scan, Usage, pins_too_much};
use crate::mutants::mutate;
use crate::types::{ConnId, Instant};

/// How long a page is kept at most.
const MAX_AGE: Duration = Duration::from_secs(30);

/// From this age on, any page can be dropped to make room. A client that continues its scan, and
/// has a node that serves it, asks sooner.
const MIN_AGE: Duration = Duration::from_secs(2);

/// From this number of pages of one client on, each new page drops old ones.
const MANY_PAGES: usize = 64;
/// The largest number of pages of one client.
const MAX_PAGES: usize = 1024;

/// The next pages that clients can ask for.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct KeptScans {
    /// All pages by their numbers, so the oldest is the first.
    pages: BTreeMap<u64, KeptPage>,
    /// The pages of each client, in the order in which they are dropped.
    of_clients: BTreeMap<ConnId, BTreeSet<(ScanStage, u64)>>,
    /// The number of the newest page.
    last_number: u64,
    /// The states that pages read, by their revision.
    states: BTreeMap<u64, PinnedState>,
    /// The sum of the sizes of `states`.
    state_bytes: usize,
}

/// A state that pages keep in memory.
#[derive(Clone, Debug, Hash)]
struct PinnedState {
    usage: Usage,
    /// The numbers of the pages that read it.
    pages: BTreeSet<u64>,
}

/// The next page of a scan.
#[derive(Clone, Debug, Hash)]
struct KeptPage {
    conn: ConnId,
    stage: ScanStage,
    /// When the page was kept.
    since: Instant,
    scan: Scan,
}

/// How far a client has read a scan. Pages of the first stage are dropped first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum ScanStage {
    /// The client has the first page.
    Begun,
    /// The client has asked for more than the first page.
    Continued,
}

/// Too many scans of a client are being read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct NoRoom;

impl KeptScans {
    pub(super) fn is_empty(&self) -> bool {
        self.pages.is_empty()
    }

    /// Removes and returns a page that was kept for this client, if it is still there. The
    /// following page replaces it in the same turn.
    pub(super) fn take(&mut self, conn: ConnId, number: u64) -> Option<Scan> {
        if self.pages.get(&number)?.conn != conn {
            return None;
        }
        self.remove(number).map(|kept| kept.scan)
    }

    /// Keeps a page for a client, and returns its number. There is always room for a scan that is
    /// [`Continued`](ScanStage::Continued).
    pub(super) fn keep(
        &mut self,
        conn: ConnId,
        stage: ScanStage,
        scan: Scan,
        now: Instant,
    ) -> Result<u64, NoRoom> {
        while let Some((count, stage_to_drop, number)) = self.next_to_drop(conn) {
            let is_old =
                self.pages.get(&number).is_none_or(|kept| now.since(kept.since) >= MIN_AGE);
            let needs_room = count >= MAX_PAGES || (count >= MANY_PAGES && is_old);
            mutate!(needs_room, NewScanDropsTheOldest => true);
            if !needs_room {
                break;
            }
            let may_drop = stage_to_drop == ScanStage::Begun || is_old;
            mutate!(may_drop, NewScanDropsTheOldest => true);
            if !may_drop {
                return Err(NoRoom);
            }
            self.remove(number);
        }
        self.last_number += 1;
        if let Some(view) = scan.view() {
            let pinned = self.states.entry(view.revision()).or_insert_with(|| {
                self.state_bytes += view.usage.bytes;
                PinnedState { usage: view.usage, pages: BTreeSet::new() }
            });
            pinned.pages.insert(self.last_number);
        }
        self.pages.insert(self.last_number, KeptPage { conn, stage, since: now, scan });
        self.of_clients.entry(conn).or_default().insert((stage, self.last_number));
        Ok(self.last_number)
    }

    /// Drops the pages whose time is over.
    pub(super) fn expire(&mut self, now: Instant) {
        while let Some((number, kept)) = self.pages.first_key_value()
            && now.since(kept.since) >= MAX_AGE
        {
            let number = *number;
            self.remove(number);
        }
    }

    /// Drops the pages of the oldest states while the states can keep more than `max_bytes` bytes
    /// alive besides the present one.
    pub(super) fn limit_memory(&mut self, kv: &Machine, max_bytes: usize) {
        // There can be thousands, and this runs in each turn. So they count together.
        while let Some((_, oldest)) = self.states.first_key_value()
            && let all = (PinnedStates { oldest: oldest.usage, bytes: self.state_bytes })
            && pins_too_much(&[all], kv.usage(), max_bytes)
        {
            for number in oldest.pages.clone() {
                self.remove(number);
            }
        }
    }

    /// Drops the pages of a client that has left.
    pub(super) fn end_connection(&mut self, conn: ConnId) {
        for (_, number) in self.of_clients.remove(&conn).into_iter().flatten() {
            self.remove(number);
        }
    }

    /// Returns how many pages a client has, and the stage and number of the page that is dropped
    /// next.
    fn next_to_drop(&self, conn: ConnId) -> Option<(usize, ScanStage, u64)> {
        let client_pages = self.of_clients.get(&conn)?;
        client_pages.first().map(|(stage, number)| (client_pages.len(), *stage, *number))
    }

    fn remove(&mut self, number: u64) -> Option<KeptPage> {
        let kept = self.pages.remove(&number)?;
        if let Some(view) = kept.scan.view()
            && let Entry::Occupied(mut pinned) = self.states.entry(view.revision())
        {
            pinned.get_mut().pages.remove(&number);
            if pinned.get().pages.is_empty() {
                self.state_bytes -= pinned.remove().usage.bytes;
            }
        }
        if let Some(client_pages) = self.of_clients.get_mut(&kept.conn) {
            client_pages.remove(&(kept.stage, number));
            if client_pages.is_empty() {
                self.of_clients.remove(&kept.conn);
            }
        }
        Some(kept)
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use super::*;
    use crate::types::KeyRange;

    const WEB: ConnId = ConnId(1);

    fn at(millis: u64) -> Instant {
        Instant::ZERO + Duration::from_millis(millis)
    }

    fn keep(
        scans: &mut KeptScans,
        conn: ConnId,
        stage: ScanStage,
        now: Instant,
    ) -> Result<u64, NoRoom> {
        scans.keep(conn, stage, KeyRange::all().into(), now)
    }

    fn begin(scans: &mut KeptScans, now: Instant) -> u64 {
        keep(scans, WEB, ScanStage::Begun, now).expect("there is room")
    }

    #[test]
    fn a_page_is_taken_once_and_by_its_client_alone() {
        let mut scans = KeptScans::default();
        let number = begin(&mut scans, at(0));
        assert!(scans.take(ConnId(2), number).is_none());
        assert!(scans.take(WEB, number).is_some() && scans.take(WEB, number).is_none());
        assert!(scans.pages.is_empty() && scans.of_clients.is_empty());
    }

    #[test]
    fn pages_are_dropped_after_their_time_and_with_their_client() {
        let mut scans = KeptScans::default();
        begin(&mut scans, at(0));
        let second = begin(&mut scans, at(1));
        scans.expire(at(29_999));
        assert_eq!(scans.pages.len(), 2);
        scans.expire(at(30_000));
        assert!(scans.pages.keys().eq([&second]));
        scans.end_connection(WEB);
        assert!(scans.pages.is_empty() && scans.of_clients.is_empty());
    }

    #[test]
    fn a_scan_that_is_read_on_is_not_dropped_for_a_new_one() {
        let mut scans = KeptScans::default();
        let begun: Vec<u64> = (0..=MAX_PAGES).map(|_| begin(&mut scans, at(0))).collect();
        assert!(scans.take(WEB, begun[0]).is_none(), "it has made room for the last one");
        let mut continued = Vec::new();
        for number in &begun[1..] {
            assert!(scans.take(WEB, *number).is_some());
            continued
                .push(keep(&mut scans, WEB, ScanStage::Continued, at(1)).expect("there is room"));
        }
        assert_eq!(keep(&mut scans, WEB, ScanStage::Begun, at(1)), Err(NoRoom));
        assert!(
            keep(&mut scans, ConnId(2), ScanStage::Begun, at(1)).is_ok(),
            "others have room of their own"
        );
        // All are read in one turn, and new ones begin before the pages that follow are kept.
        assert!(continued.iter().all(|number| scans.take(WEB, *number).is_some()));
        for _ in 0..MAX_PAGES {
            begin(&mut scans, at(2));
        }
        assert!(
            continued.iter().all(|_| keep(&mut scans, WEB, ScanStage::Continued, at(2)).is_ok())
        );
        assert_eq!(scans.of_clients[&WEB].len(), MAX_PAGES);
    }

    #[test]
    fn a_client_keeps_few_pages_that_it_does_not_want() {
        let mut scans = KeptScans::default();
        for nth in 0..3000 {
            begin(&mut scans, at(10 * nth));
        }
        assert_eq!(scans.pages.len(), 200, "those of the last two seconds");
        begin(&mut scans, at(40_000));
        assert_eq!(scans.pages.len(), MANY_PAGES);
    }
}
