//! Keys that expire and leases, in the model of the store.

use core::time::Duration;
use std::collections::BTreeMap;

use bytes::Bytes;
use diskeyval_core::{Expiry, LeaseId, OpResult};
use diskeyval_proto::internal::{SmallSort, is_lock_key};

use super::StoreModel;
use super::clients::Written;
use crate::schedule::plan::KEYS_OF_A_TICK;

/// When keys and leases end. Times are in milliseconds, by the clocks of the leaders.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Expiries {
    time: u64,
    keys: BTreeMap<Bytes, End>,
    leases: BTreeMap<LeaseId, Lease>,
    /// The date less the time, once there is a calendar.
    epoch: Option<i64>,
    /// The latest date of an earlier calendar.
    floor: u64,
    /// Nothing has expired at some moment since the last tick, so the leader may know of no end.
    was_idle: bool,
}

#[derive(Clone, Debug, Hash)]
enum End {
    /// At this time. The entry with this index has asked for so much.
    At {
        time: u64,
        index: u64,
        ttl: Duration,
        has_aged: bool,
    },
    With(LeaseId),
}

#[derive(Clone, Debug, Hash)]
pub(super) struct Lease {
    ttl: u64,
    ends_at: u64,
    /// The client that has it, or 0 for a node.
    owner: u128,
    /// What the client has written in it.
    pub(super) written: Written,
}

/// A key that has expired: the entry that has set its time to live, and how long it should have
/// lived.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Expired {
    pub(crate) key: Bytes,
    pub(crate) index: u64,
    pub(crate) ttl: Duration,
    /// Some of that time has passed by the calendar.
    pub(crate) has_aged: bool,
}

fn millis(span: Duration) -> u64 {
    u64::try_from(span.as_millis()).expect("a short time")
}

impl Expiries {
    /// Returns the time of an entry if it goes back, or if it is much later than the last one.
    fn advance(&mut self, time: u64) -> Option<String> {
        let ends = self.keys.values().filter_map(|end| match end {
            End::At { time, .. } => Some(*time),
            End::With(_) => None,
        });
        let first = ends.chain(self.leases.values().map(|lease| lease.ends_at)).min();
        let left = first.map_or_default(|first| first.saturating_sub(self.time));
        self.was_idle |= first.is_none();
        let is_free = self.was_idle && self.epoch.is_some();
        let most = if is_free { u64::MAX } else { self.time + (left / 8).clamp(2_000, 120_000) };
        let former = self.time;
        self.time = former.max(time);
        (time < former || time > most).then(|| format!("the time goes from {former} to {time} ms"))
    }

    /// Returns the time of the cluster.
    pub(super) fn date(&self) -> u64 {
        self.epoch.map_or(0, |epoch| self.time.saturating_add_signed(epoch)).max(self.floor)
    }

    pub(super) fn reset_date(&mut self) {
        self.floor = 0;
    }

    /// Sets the calendar. Returns what is wrong with the time that the leader has counted.
    pub(super) fn set_date(&mut self, time: u64, aged: u64, epoch: i64) -> Option<String> {
        self.floor = self.date();
        let wrong = self.advance(time - aged);
        (self.time, self.epoch) = (self.time + aged, Some(epoch));
        self.leases.values_mut().for_each(|lease| lease.ends_at += aged);
        for end in self.keys.values_mut() {
            if let End::At { has_aged, .. } = end {
                *has_aged |= aged > 0;
            }
        }
        wrong
    }

    pub(super) fn has(&self, key: &Bytes) -> bool {
        self.keys.contains_key(key)
    }

    /// Returns when a key expires that has no lease.
    #[cfg(test)]
    pub(super) fn end_of(&self, key: &Bytes) -> Option<Duration> {
        match self.keys.get(key)? {
            End::At { time, .. } => Some(Duration::from_millis(*time)),
            End::With(_) => None,
        }
    }

    /// Returns the keys that expire.
    pub(super) fn keys(&self) -> impl Iterator<Item = &Bytes> {
        self.keys.keys()
    }

    pub(super) fn forget(&mut self, key: &Bytes) {
        self.keys.remove(key);
    }

    /// Returns a lease if it exists, and this client may use it.
    pub(super) fn lease(&mut self, lease: LeaseId, client: Option<u128>) -> Option<&mut Lease> {
        self.leases
            .get_mut(&lease)
            .filter(|lease| client.is_none_or(|client| client == lease.owner))
    }

    /// Sets when a key expires. Returns `false` if there is no such lease.
    pub(super) fn set(
        &mut self,
        key: &Bytes,
        expiry: Expiry,
        index: u64,
        client: Option<u128>,
    ) -> bool {
        let end = match expiry {
            Expiry::Keep => return true,
            Expiry::Lease(lease) if self.lease(lease, client).is_some() => End::With(lease),
            Expiry::Lease(_) => return false,
            Expiry::After(ttl) => {
                End::At { time: self.time + millis(ttl) + 1, index, ttl, has_aged: false }
            }
            Expiry::At(date) => {
                let time = date.as_millis().saturating_sub_signed(self.epoch.unwrap_or_default());
                End::At { time: time.max(self.time), index, ttl: Duration::ZERO, has_aged: false }
            }
            _ => {
                self.forget(key);
                return true;
            }
        };
        self.keys.insert(key.clone(), end);
        true
    }

    pub(super) fn grant(&mut self, revision: u64, ttl: Duration, client: Option<u128>) -> OpResult {
        let (ttl, owner) = (millis(ttl), client.unwrap_or_default());
        let lease = Lease { ttl, ends_at: self.time + ttl + 1, owner, written: Written::default() };
        self.leases.insert(LeaseId(revision), lease);
        OpResult::Matched
    }

    /// Gives each lock its whole time to live, and begins the minute without new locks.
    pub(super) fn protect_locks(&mut self) {
        for (key, end) in self.keys.clone() {
            if let (End::With(lease), true) = (end, is_lock_key(&key)) {
                self.renew(lease, None);
            }
        }
        self.grant(1, Duration::from_secs(60), None);
    }

    pub(super) fn renew(&mut self, lease: LeaseId, client: Option<u128>) -> OpResult {
        let time = self.time;
        match self.lease(lease, client) {
            Some(lease) => {
                lease.ends_at = time + lease.ttl + 1;
                OpResult::Matched
            }
            None => OpResult::NoSuchLease,
        }
    }

    /// Ends a lease. Returns its keys, in order.
    pub(super) fn revoke(&mut self, lease: LeaseId, client: Option<u128>) -> Option<Vec<Bytes>> {
        self.lease(lease, client)?;
        self.leases.remove(&lease);
        let of_it =
            self.keys.extract_if(.., |_, end| matches!(end, End::With(other) if *other == lease));
        Some(of_it.map(|(key, _)| key).collect())
    }
}

impl StoreModel {
    /// Returns whether a lease has not ended.
    pub(crate) fn has_lease(&self, lease: LeaseId) -> bool {
        self.expiries.leases.contains_key(&lease)
    }

    /// Goes on to the time of an entry.
    pub(super) fn advance(&mut self, time: u64) {
        self.wrong_time = self.expiries.advance(time);
    }

    /// Deletes what is due: the earliest first, and of the same time keys before leases.
    pub(super) fn expire(&mut self) {
        let now = self.expiries.time;
        self.expiries.was_idle = false;
        let mut due: Vec<(u64, bool, Result<Expired, LeaseId>)> = Vec::new();
        for (key, end) in &self.expiries.keys {
            if let End::At { time, index, ttl, has_aged } = end
                && *time <= now
            {
                let (key, index) = (key.clone(), *index);
                due.push((
                    *time,
                    false,
                    Ok(Expired { key, index, ttl: *ttl, has_aged: *has_aged }),
                ));
            }
        }
        let leases = self.expiries.leases.iter().filter(|(_, lease)| lease.ends_at <= now);
        due.extend(leases.map(|(id, lease)| (lease.ends_at, true, Err(*id))));
        due.small_sort_by_key(|(time, is_lease, _)| (*time, *is_lease));
        let most = self.changes.len() + KEYS_OF_A_TICK as usize;
        for (_, _, what) in due {
            if self.changes.len() >= most {
                break;
            }
            match what {
                Ok(expired) => {
                    self.expiries.forget(&expired.key);
                    self.change(&expired.key, None);
                    self.expired.push(expired);
                }
                Err(lease) => {
                    for key in self.expiries.revoke(lease, None).unwrap_or_default() {
                        self.change(&key, None);
                    }
                }
            }
        }
    }
}
