//! Finds a job that is due and free, by local reads.
//!
//! 1. Only a time that the cluster has answered makes a job due.
//! 2. A worker picks at random among the first free jobs. Their number, the *spread*, doubles after
//!    a lost claim, and shrinks slowly after a won one. So a single worker keeps the order, and
//!    many rarely collide.
//! 3. One look serves all clones that have waited for it. Without rivals, it also serves the calls
//!    of the next moments.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::internal::mutate;
use diskeyval_proto::{Error, KeyRange, Page, Read, Scan, Timestamp};
use futures_lite::future::try_zip;

use super::Queue;
use crate::api::part_keys::date_of;
use crate::parts::id_of;
use crate::parts::reading::Reading;
use crate::parts::waiting::wait_for_change;
use crate::sync::lock;

/// The spread is counted in so many parts of a job.
const UNIT: usize = 1024;
const MAX_SPREAD: usize = 512;

/// How many free jobs a look finds beyond the spread.
const LOOK_AHEAD: usize = 64;

/// For how long a look serves later calls.
const FRESH_FOR: Duration = Duration::from_millis(50);

/// The claim of another clone can fail without a change of the store. Its job is looked for again
/// after this time.
const CLAIM_WAIT: Duration = Duration::from_millis(100);

#[derive(Debug, Default)]
pub(super) struct Search {
    /// The keys and revisions of the jobs that the last look has found free.
    free: VecDeque<(Bytes, u64)>,
    /// The number of looks so far, and when the last one ended.
    looks: (u64, Duration),
    /// The number of claims that it has seen.
    claims: usize,
    /// The jobs that clones are claiming.
    claiming: BTreeSet<Bytes>,
    /// The spread beyond one job, in parts of [`UNIT`].
    extra_spread: usize,
    reading: Option<Reading>,
}

/// A job that no other clone picks until this is dropped.
pub(super) struct Picked<'q> {
    queue: &'q Queue,
    pub(super) key: Bytes,
    pub(super) revision: u64,
    /// Random, and so different for each claim.
    pub(super) mark: u128,
}

impl Drop for Picked<'_> {
    fn drop(&mut self) {
        lock(&self.queue.shared.search).claiming.remove(&self.key);
    }
}

/// What a look has found besides free jobs.
struct Look {
    revision: u64,
    /// The earliest date of a job that is not due.
    next_date: Option<Timestamp>,
    has_skipped: bool,
}

impl Search {
    fn spread(&self) -> usize {
        1 + self.extra_spread / UNIT
    }

    /// Records the answer to a claim.
    pub(super) fn on_claim(&mut self, is_won: bool, reading: Reading) {
        self.reading = Some(reading);
        let spread = UNIT + self.extra_spread;
        let spread = if is_won { spread - spread / 32 } else { spread * 2 };
        self.extra_spread = spread.clamp(UNIT, MAX_SPREAD * UNIT) - UNIT;
        if !is_won {
            self.free.clear();
        }
    }
}

impl Queue {
    /// Waits for a job that seems to be due and free.
    pub(super) async fn pick(&self) -> Result<Picked<'_>, Error> {
        let mut looks = lock(&self.shared.search).looks.0;
        let _turn = self.shared.turns.take().await;
        loop {
            if let Some(picked) = self.pick_from_look(looks) {
                return Ok(picked);
            }
            let look = self.look().await?;
            let (reading, is_empty) = {
                let search = lock(&self.shared.search);
                looks = search.looks.0 - 1;
                (search.reading, search.free.is_empty())
            };
            let until_due = look.next_date.map_or(Duration::MAX, |date| {
                reading.map_or(Duration::ZERO, |reading| reading.wait_for(date, self.store.now()))
            });
            if until_due.is_zero() && (is_empty || reading.is_none()) {
                let reading = Reading::take(&self.store).await?;
                let mut search = lock(&self.shared.search);
                search.reading = Some(reading);
                search.free.clear();
            } else if is_empty {
                let longest = if look.has_skipped { until_due.min(CLAIM_WAIT) } else { until_due };
                let range = KeyRange::between(self.key("claims/", b""), self.key("jobs0", b""));
                wait_for_change(&self.store, range, look.revision, longest).await?;
            }
        }
    }

    /// Picks a job of the last look, unless that is too old for a call that began after so many.
    fn pick_from_look(&self, looks_before: u64) -> Option<Picked<'_>> {
        let mut search = lock(&self.shared.search);
        let (looks, ended_at) = search.looks;
        let is_fresh = search.spread() == 1 && self.store.now() < ended_at + FRESH_FOR;
        let among = search.spread().min(search.free.len());
        if among == 0 || (looks == looks_before && !is_fresh) {
            return None;
        }
        let mark = self.store.random_id();
        let place = usize::try_from(mark % among as u128).unwrap_or_default();
        let (key, revision) = search.free.remove(place)?;
        search.claiming.insert(key.clone());
        Some(Picked { queue: self, key, revision, mark })
    }

    /// Replaces the list of free jobs.
    async fn look(&self) -> Result<Look, Error> {
        // A claim may be answered before the reads are, which then may not have it.
        let (claiming, wanted, page, reading) = {
            let search = lock(&self.shared.search);
            let wanted = search.spread() + LOOK_AHEAD;
            (search.claiming.clone(), wanted, search.claims + wanted, search.reading)
        };
        let time = reading.map(|reading| {
            let time = reading.time;
            mutate!(time, JobIsDueByEstimate => reading.at_least(self.store.now()));
            time
        });
        let dated = KeyRange::prefix(self.key("jobs/at/", b""));
        let undated = KeyRange::feed(self.prefix_of_jobs(None));
        let first_pages = try_zip(self.keys(&dated, page), self.keys(&undated, page));
        let ((claimed, revision), (of_dated, of_undated)) =
            try_zip(self.claimed(), first_pages).await?;
        let revision = revision.min(of_dated.revision).min(of_undated.revision);
        let mut look = Look { revision, next_date: None, has_skipped: false };
        let mut free = VecDeque::new();
        for (range, mut found, has_dates) in [(dated, of_dated, true), (undated, of_undated, false)]
        {
            'pages: loop {
                for (key, job) in &found.pairs {
                    if has_dates {
                        let Some(date) = date_of(&key[range.start().len()..]) else { continue };
                        if time.is_none_or(|time| time < date) {
                            look.next_date = Some(date);
                            break 'pages;
                        }
                    }
                    if claimed.contains(&id_of(key)) {
                        continue;
                    }
                    if claiming.contains(key) {
                        look.has_skipped = true;
                    } else if free.len() < wanted {
                        free.push_back((key.clone(), job.revision));
                    }
                }
                match found.pairs.pop().filter(|_| found.next.is_some() && free.len() < wanted) {
                    Some((last, _)) => found = self.keys(&range.clone().after(last), page).await?,
                    None => break,
                }
            }
        }
        let mut search = lock(&self.shared.search);
        (search.free, search.claims) = (free, claimed.len());
        search.looks = (search.looks.0 + 1, self.store.now());
        Ok(look)
    }

    /// Returns the ids of the jobs that are claimed, and the revision at which they were.
    async fn claimed(&self) -> Result<(BTreeSet<Bytes>, u64), Error> {
        let mut scan = Scan::from(KeyRange::prefix(self.key("claims/", b""))).keys_only();
        let mut ids = BTreeSet::new();
        loop {
            let page = self.store.scan(scan, Read::Local).await?;
            ids.extend(page.pairs.iter().map(|(key, _)| id_of(key)));
            match page.next {
                Some(next) => scan = next,
                None => return Ok((ids, page.revision)),
            }
        }
    }

    async fn keys(&self, range: &KeyRange, limit: usize) -> Result<Page, Error> {
        self.store.scan(Scan::from(range.clone()).keys_only().limit(limit), Read::Local).await
    }
}
