//! A consumer of a feed.
//!
//! 1. Its cursor, `FEED cursors/NAME`, has the digits of the last entry that was acknowledged. An
//!    acknowledgement checks only the cursor, so no producer can make it fail.
//! 2. Cursors only advance, so a stale read of them lets a consumer trim too little, never too
//!    much.
//! 3. A new name also rewrites the key `FEED cursors`, whose revision each deletion checks.

use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::internal::{Mutant, is};
use diskeyval_proto::{Error, Expect, Expiry, KeyRange, Op, Read, Refusal, Scan, Versioned};

use super::ack::{commit, fence_in};
use super::waiting::{wait_for_change, wait_out};
use super::{ID_DIGITS, Store, foreign_value, id_of, key_of};
use crate::api::handle::Transaction;

/// The most entries that a consumer gets at once, and that one write trims.
const MAX_ENTRIES: usize = 100;

/// The cursor of a new name. It is as long as any other, so it never grows.
const BEGINNING: &[u8] = &[b'0'; ID_DIGITS];

/// A named reader of a feed, whose position is in the store
/// ([`Store::consumer`](crate::store::Store::consumer)).
///
/// Several processes may use one name. They then get the same entries, and only one acknowledgement
/// succeeds.
#[derive(Clone, Debug)]
pub struct Consumer {
    store: Store,
    feed: Bytes,
    cursor: Bytes,
    trims: bool,
}

/// The next entries of a feed. Unless they are acknowledged, they return.
#[must_use = "the entries return unless they are acknowledged"]
#[derive(Debug)]
pub struct Entries {
    consumer: Consumer,
    /// The revision of the cursor.
    revision: u64,
    pairs: Vec<(Bytes, Bytes)>,
    others: Option<Others>,
}

/// How far the other consumers are.
#[derive(Debug)]
struct Others {
    /// The revision of the key that each new name rewrites.
    names: Option<u64>,
    /// The last entry that all have passed, if there are any.
    passed: Option<Bytes>,
    /// One of their cursors is from a cluster with higher revisions. It has passed only entries of
    /// that cluster.
    has_imported: bool,
}

impl Consumer {
    pub(crate) async fn open(store: Store, feed: Bytes, name: Bytes) -> Result<Consumer, Error> {
        let cursor = key_of([&feed, b"cursors/", &name]);
        let consumer = Consumer { store, feed, cursor, trims: false };
        while let Err(error) = consumer.create().await {
            wait_out(&consumer.store, error).await?;
        }
        Ok(consumer)
    }

    async fn create(&self) -> Result<(), Error> {
        if !self.store.exists(self.cursor.clone()).await? {
            let cursor = Op::set(self.cursor.clone(), BEGINNING).only_if(Expect::Absent);
            _ = self.store.batch([cursor, Op::set(self.names(), "")]).await?;
        }
        Ok(())
    }

    /// Lets this consumer delete the entries that all consumers of the feed have acknowledged.
    /// Create all names first: a later one misses what was deleted.
    #[must_use]
    pub fn trimming(self) -> Consumer {
        Consumer { trims: true, ..self }
    }

    /// Waits for entries after the last acknowledged one, and returns up to 100. It waits out
    /// outages.
    ///
    /// # Errors
    /// As [`Queue::next`](super::Queue::next), and [`Refusal::NotApplied`] if the name was removed.
    ///
    /// # Cancellation
    /// Dropping the future loses no entry.
    pub async fn next(&mut self) -> Result<Entries, Error> {
        loop {
            match self.look_and_wait().await {
                Ok(Some(entries)) => return Ok(entries),
                Ok(None) => {}
                Err(error) => wait_out(&self.store, error).await?,
            }
        }
    }

    /// Removes the name, so that no entry is kept for it any more.
    ///
    /// # Errors
    /// As [`Store::delete`](crate::store::Store::delete).
    ///
    /// # Cancellation
    /// The name may be removed.
    pub async fn remove(self) -> Result<(), Error> {
        self.store.delete(self.cursor).await.map(drop)
    }

    fn names(&self) -> Bytes {
        key_of([&self.feed, b"cursors"])
    }

    fn entries(&self) -> KeyRange {
        KeyRange::feed(self.feed.clone())
    }

    /// Returns the entries up to the one with these digits.
    fn entries_through(&self, digits: &[u8]) -> KeyRange {
        self.entries().before(key_of([&self.feed, digits, b"\0"]))
    }

    async fn look_and_wait(&self) -> Result<Option<Entries>, Error> {
        let own = self.store.scan(KeyRange::one(self.cursor.clone()), Read::Local).await?;
        let Some((_, cursor)) = own.pairs.first() else {
            let why = format!(
                "the consumer \"{}\" was removed: create it anew, and it begins with the oldest \
                 entry",
                self.cursor.escape_ascii()
            );
            return Err(Refusal::NotApplied { why }.into());
        };
        let named = named_revision(&cursor.value).ok_or_else(|| foreign_value(&self.cursor))?;
        let is_imported = named > cursor.revision;
        let others = if self.trims { Some(self.others().await?) } else { None };
        let has_trimmed = match &others {
            Some(others) => self.trim(&cursor.value, is_imported, others).await?,
            None => false,
        };
        let mut pairs =
            if is_imported { self.skipped_entries(&cursor.value).await? } else { Vec::new() };
        if pairs.is_empty() {
            let unread = self.entries().after(key_of([&self.feed, &cursor.value]));
            pairs = self.first_entries(Scan::from(unread).limit(MAX_ENTRIES)).await?;
        }
        if !pairs.is_empty() {
            let pairs = pairs.into_iter().map(|(key, found)| (key, found.value)).collect();
            return Ok(Some(Entries {
                consumer: self.clone(),
                revision: cursor.revision,
                pairs,
                others,
            }));
        }
        if !has_trimmed {
            // Entries can be trimmed when another cursor moves.
            let with_cursors = || {
                KeyRange::between(self.entries().start().clone(), key_of([&self.feed, b"cursors0"]))
            };
            let range = if self.trims { with_cursors() } else { self.entries() };
            wait_for_change(&self.store, range, own.revision, Duration::MAX).await?;
        }
        Ok(None)
    }

    /// Returns the first page that has an entry. One from a node of 0.2.0 may have none.
    async fn first_entries(&self, mut scan: Scan) -> Result<Vec<(Bytes, Versioned)>, Error> {
        loop {
            let page = self.store.scan(scan, Read::Local).await?;
            match page.next {
                Some(next) if page.pairs.is_empty() => scan = next,
                _ => return Ok(page.pairs),
            }
        }
    }

    /// Returns the entries that this cluster has appended below a cursor which was imported from a
    /// cluster with higher revisions.
    async fn skipped_entries(&self, cursor: &[u8]) -> Result<Vec<(Bytes, Versioned)>, Error> {
        let mut below = self.store.scan_stream(self.entries_through(cursor), Read::Local);
        let mut skipped = Vec::new();
        while skipped.len() < MAX_ENTRIES
            && let Some((key, found)) = below.next().await.transpose()?
        {
            if named_revision(&id_of(&key)) == Some(found.revision) {
                skipped.push((key, found));
            }
        }
        Ok(skipped)
    }

    async fn others(&self) -> Result<Others, Error> {
        let names = self.store.get_with(self.names(), Read::Local).await?;
        let cursors = KeyRange::prefix(key_of([&self.feed, b"cursors/"]));
        let mut cursors = self.store.scan_stream(cursors, Read::Local);
        let (mut passed, mut has_imported): (Option<Bytes>, bool) = (None, false);
        while let Some((key, Versioned { value, revision })) = cursors.next().await.transpose()? {
            if key != self.cursor {
                let named = named_revision(&value);
                has_imported |= named.is_some_and(|named| named > revision);
                let digits = if named.is_some() { value } else { BEGINNING.into() };
                passed = passed.into_iter().chain([digits]).min();
            }
        }
        Ok(Others { names: names.map(|names| names.revision), passed, has_imported })
    }

    /// Deletes entries that this consumer has passed before the others did. Returns `true` if there
    /// were any.
    async fn trim(&self, cursor: &[u8], is_imported: bool, others: &Others) -> Result<bool, Error> {
        let passed = others.passed.as_deref().map_or(cursor, |passed| passed.min(cursor));
        let scan = Scan::from(self.entries_through(passed)).keys_only().limit(2 * MAX_ENTRIES);
        let mut left = self.first_entries(scan).await?;
        if is_imported || others.has_imported {
            left.retain(|(key, found)| named_revision(&id_of(key)) > Some(found.revision));
        }
        if left.is_empty() {
            return Ok(false);
        }
        let deletions = left.into_iter().map(|(key, _)| Op::delete(key));
        let batch = Vec::from_iter(self.check_names(others).into_iter().chain(deletions));
        self.store.batch(batch).await.map(|_| true)
    }

    fn check_names(&self, others: &Others) -> Option<Op> {
        let expect = others.names.map_or(Expect::Absent, Expect::Revision);
        (!is(Mutant::TrimmingIgnoresNewName)).then(|| Op::check(self.names(), expect))
    }
}

/// Returns the revision that the digits of an entry name.
fn named_revision(digits: &[u8]) -> Option<u64> {
    let digits = str::from_utf8(digits).ok().filter(|digits| digits.len() == ID_DIGITS)?;
    u64::try_from(u128::from_str_radix(digits, 16).ok()? >> 16).ok()
}

impl Entries {
    /// Returns the keys and values of the entries, in order. There is at least one.
    pub fn pairs(&self) -> &[(Bytes, Bytes)] {
        &self.pairs
    }

    /// Moves the cursor past these entries, with these effects in the same write, as
    /// [`Job::ack`](super::Job::ack) does. A write has 1024 operations, of which a trimming
    /// consumer needs up to 103, and any other 2.
    ///
    /// # Errors
    /// As [`Job::ack`](super::Job::ack).
    ///
    /// # Cancellation
    /// The entries are acknowledged with their effects, or return.
    pub async fn ack(self, effects: impl IntoIterator<Item = Op>) -> Result<bool, Error> {
        let (consumer, effects) = (&self.consumer, Vec::from_iter(effects));
        let mut fence = vec![Op::check(consumer.cursor.clone(), Expect::Revision(self.revision))];
        let mut changes = vec![Op::set(consumer.cursor.clone(), self.last())];
        if let Some(others) = &self.others {
            fence.extend(consumer.check_names(others));
            changes.extend(self.passed_by(others).map(Op::delete));
        }
        let mut failed = commit(&consumer.store, &fence, &effects, &changes).await?;
        if failed == Some(1) {
            // There is a new name, which needs the entries.
            failed = commit(&consumer.store, &fence[..1], &effects, &changes[..1]).await?;
        }
        Ok(failed.is_none())
    }

    /// Moves the cursor past these entries with the commit of a transaction.
    ///
    /// # Errors
    /// As [`Job::ack_in`](super::Job::ack_in).
    pub fn ack_in(&self, transaction: &mut Transaction) -> Result<(), Error> {
        let consumer = &self.consumer;
        // A client fetches both keys in one round trip.
        let names = self.others.as_ref().map(|_| transaction.revision(consumer.names()));
        fence_in(transaction, &consumer.cursor, self.revision)?;
        transaction.set_with(consumer.cursor.clone(), self.last(), Expiry::Never);
        if let Some(others) = &self.others
            && names.transpose()? == Some(others.names)
        {
            self.passed_by(others).for_each(|key| transaction.delete(key));
        }
        Ok(())
    }

    fn last(&self) -> Bytes {
        self.pairs.last().map(|(key, _)| id_of(key)).unwrap_or_default()
    }

    /// Returns the keys of those entries that all other consumers have passed.
    fn passed_by(&self, others: &Others) -> impl Iterator<Item = Bytes> {
        let keys = self.pairs.iter().map(|(key, _)| key.clone());
        let is_passed = |key: &Bytes| others.passed.as_ref().is_none_or(|last| id_of(key) <= last);
        keys.filter(move |key| !others.has_imported && is_passed(key))
    }
}
