//! The name by which replicas find each other. It has a record for each replica, and may be stale,
//! partial or wrong.

use core::time::Duration;

use crate::schedule::choice::Choices;
use crate::trace::time::Time;

/// A host that leads to another replica each time.
pub(crate) const BALANCER: &str = "10.0.0.0";

/// What the name resolves to.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) enum Listing {
    #[default]
    Complete,
    /// The name does not resolve.
    Failing,
    OnlyReady,
    /// Each answer lacks some replicas.
    Partial,
    /// The replicas from this one on do not see the earlier ones.
    LaterOnesFrom(usize),
    /// Each replica keeps an answer for so long. Their caches expire at different times.
    Cached(Duration),
    /// Only the [`BALANCER`].
    Balanced,
}

/// The record of a replica.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Record {
    pub(crate) host: String,
    /// Each environment has a name of its own.
    pub(crate) environment: usize,
    /// The names of all environments list it.
    pub(crate) is_shared: bool,
    pub(crate) is_listed: bool,
    /// Its last probe has succeeded.
    pub(crate) is_ready: bool,
    /// The answers at this replica have only these records.
    pub(crate) sees: Option<Vec<usize>>,
    created_at: Time,
    deleted_at: Option<Time>,
}

#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Dns {
    pub(crate) listing: Listing,
    /// How long the name takes to list a new replica, and to drop a deleted one.
    pub(crate) lag: Duration,
    records: Vec<Record>,
    hosts: u32,
}

impl Dns {
    /// Returns a host that no replica has had.
    pub(crate) fn new_host(&mut self) -> String {
        self.hosts += 1;
        format!("10.0.{}.{}", self.hosts >> 8, self.hosts & 255)
    }

    /// Adds the record of the next replica, with a new host.
    pub(crate) fn add(&mut self, now: Time, environment: usize) -> &Record {
        let host = self.new_host();
        let (is_shared, is_listed, is_ready) = (false, true, false);
        self.records.push(Record {
            host,
            environment,
            is_shared,
            is_listed,
            is_ready,
            sees: None,
            created_at: now,
            deleted_at: None,
        });
        &self.records[self.records.len() - 1]
    }

    pub(crate) fn record(&mut self, replica: usize) -> &mut Record {
        &mut self.records[replica]
    }

    pub(crate) fn delete(&mut self, now: Time, replica: usize) {
        self.records[replica].deleted_at.get_or_insert(now);
    }

    /// Returns how old an answer can be.
    pub(crate) fn longest_lag(&self) -> Duration {
        match self.listing {
            Listing::Cached(ttl) => self.lag + ttl,
            _ => self.lag,
        }
    }

    /// Returns how old the answer at a replica is.
    fn lag_at(&self, now: Time, asker: usize) -> Duration {
        let Listing::Cached(ttl) = self.listing else { return self.lag };
        let shifted = now.since(Time(0)) + Duration::from_millis(7_919 * asker as u64);
        let age = u64::try_from(shifted.as_micros() % ttl.as_micros()).expect("short");
        self.lag + Duration::from_micros(age)
    }

    /// Returns the hosts that the name resolves to at a replica.
    pub(crate) fn resolve(&self, now: Time, asker: usize, noise: &mut Choices<'_>) -> Vec<&str> {
        if self.listing == Listing::Balanced {
            return vec![BALANCER];
        }
        let (lag, sees) = (self.lag_at(now, asker), self.records[asker].sees.as_ref());
        let is_shown = |(at, record): &(usize, &Record)| {
            let exists =
                now >= record.created_at + lag && record.deleted_at.is_none_or(|at| now < at + lag);
            let is_ours = record.environment == self.records[asker].environment || record.is_shared;
            exists
                && is_ours
                && record.is_listed
                && sees.is_none_or(|sees| sees.contains(at))
                && match self.listing {
                    Listing::Complete | Listing::Cached(_) => true,
                    Listing::OnlyReady => record.is_ready,
                    Listing::Partial => noise.chance(2, 3),
                    Listing::LaterOnesFrom(first) => asker < first || *at >= first,
                    Listing::Failing | Listing::Balanced => false,
                }
        };
        self.records
            .iter()
            .enumerate()
            .filter(is_shown)
            .map(|(_, record)| record.host.as_str())
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_lists_its_environment_after_its_lag() {
        let (second, noise) = (Duration::from_secs(1), &mut Choices::from_seed(0));
        let mut dns = Dns { lag: second, ..Dns::default() };
        for environment in [0, 0, 1] {
            dns.add(Time(0), environment);
        }
        assert_eq!(dns.resolve(Time(0), 0, noise), [""; 0]);
        dns.delete(Time(0) + second, 1);
        assert_eq!(dns.resolve(Time(0) + second, 0, noise), ["10.0.0.1", "10.0.0.2"]);
        assert_eq!(dns.resolve(Time(0) + second * 2, 0, noise), ["10.0.0.1"]);
        dns.record(2).is_shared = true;
        assert_eq!(dns.resolve(Time(0) + second * 2, 0, noise), ["10.0.0.1", "10.0.0.3"]);
    }

    #[test]
    fn a_cached_answer_stays_until_it_expires() {
        let (second, noise) = (Duration::from_secs(1), &mut Choices::from_seed(0));
        let mut dns = Dns { listing: Listing::Cached(second * 30), ..Dns::default() };
        dns.add(Time(0), 0);
        dns.add(Time(0) + second, 0);
        dns.delete(Time(0) + second, 0);
        assert_eq!(dns.resolve(Time(0) + second * 29, 0, noise), ["10.0.0.1"]);
        assert_eq!(dns.resolve(Time(0) + second * 29, 1, noise), ["10.0.0.2"]);
        assert_eq!(dns.resolve(Time(0) + second * 30, 0, noise), ["10.0.0.2"]);
    }
}
