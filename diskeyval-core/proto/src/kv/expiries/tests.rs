use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec;

use proptest::prelude::*;

use super::*;

const SECOND: u64 = 1000;

fn expire_after(expiries: &mut Expiries, key: &[u8], ttl: u64) {
    let expiry = expiries.expiry_after(ttl);
    expiries.set(key, Some(expiry));
}

fn due(expiries: &mut Expiries, time: u64) -> Vec<Bytes> {
    expiries.advance(time);
    expiries.take_due().0
}

#[test]
fn keys_expire_in_the_order_of_their_times_and_never_early() {
    let mut expiries = Expiries::default();
    expiries.advance(5);
    expire_after(&mut expiries, b"later", 2 * SECOND);
    expire_after(&mut expiries, b"soon", SECOND);
    expire_after(&mut expiries, b"never", SECOND);
    expiries.set(b"never", None);
    assert_eq!(
        (expiries.earliest_time(), expiries.time_left(b"soon", 505)),
        (Some(1006), Some(501))
    );
    assert_eq!(
        (due(&mut expiries, 1005), due(&mut expiries, 1006)),
        (Vec::new(), alloc::vec!["soon".into()])
    );
    assert_eq!(due(&mut expiries, 9000), ["later"]);
    assert_eq!((expiries.earliest_time(), expiries.time_left(b"later", 0)), (None, None));
    assert_eq!(expiries.hash(), 9000 << 64);
}

#[test]
fn a_lease_takes_its_keys_with_it_and_no_others() {
    let mut expiries = Expiries::default();
    assert!(expiries.grant(LeaseId(1), SECOND, 0) && expiries.grant(LeaseId(2), SECOND, 0));
    for (key, lease) in [("a", 1), ("b", 2), ("c", 1)] {
        expiries.set(key.as_bytes(), Some(KeyExpiry::With(LeaseId(lease))));
    }
    expiries.advance(600);
    assert!(expiries.renew(LeaseId(2)) && !expiries.renew(LeaseId(3)));
    assert_eq!(due(&mut expiries, 1001), ["a", "c"]);
    assert_eq!((expiries.has_room(LeaseId(1)), expiries.has_room(LeaseId(2))), (None, Some(true)));
    assert_eq!(expiries.revoke(LeaseId(2)), Some(alloc::vec!["b".into()]));
    assert_eq!(
        (expiries.revoke(LeaseId(2)), expiries.earliest_time(), expiries.hash),
        (None, None, 0)
    );
}

#[test]
fn not_everything_expires_at_once() {
    let mut expiries = Expiries::default();
    for key in 0..MAX_EXPIRED_PER_TICK + 1 {
        expire_after(&mut expiries, &key.to_le_bytes(), SECOND);
    }
    assert_eq!(
        (due(&mut expiries, 2000).len(), expiries.take_due().0.len()),
        (MAX_EXPIRED_PER_TICK, 1)
    );
}

#[test]
fn an_outage_counts_for_an_eighth_of_what_is_left() {
    let mut expiries = Expiries::default();
    assert_eq!(expiries.max_time_jump(), 2_000);
    expire_after(&mut expiries, b"k", 80 * SECOND);
    assert_eq!(expiries.max_time_jump(), 10_000);
    expiries.set(b"k", None);
    expire_after(&mut expiries, b"k", 80_000 * SECOND);
    assert_eq!(expiries.max_time_jump(), 120_000);
}

/// The order of expiry, which is replicated: one sorted set of time, kind and name.
#[derive(Default)]
struct Released {
    keys: BTreeMap<Bytes, KeyExpiry>,
    leases: BTreeMap<u64, u64>,
}

impl Released {
    fn due(&self) -> BTreeSet<(u64, bool, Bytes)> {
        let keys =
            self.keys.iter().filter_map(|(key, expiry)| Some((expiry.time()?, false, key.clone())));
        keys.chain(
            self.leases.iter().map(|(id, expiry)| (*expiry, true, compact(&[&id.to_be_bytes()]))),
        )
        .collect()
    }

    fn take_due(&mut self, now: u64) -> (Vec<Bytes>, Vec<LeaseId>) {
        let (mut keys, mut leases) = (Vec::new(), Vec::new());
        for (_, is_lease, name) in self.due().into_iter().take_while(|(time, ..)| *time <= now) {
            if keys.len() >= MAX_EXPIRED_PER_TICK {
                break;
            } else if is_lease {
                let lease = LeaseId(u64::from_be_bytes(name[..].try_into().expect("an id")));
                keys.extend(
                    self.keys
                        .extract_if(.., |_, expiry| *expiry == KeyExpiry::With(lease))
                        .map(|(key, _)| key),
                );
                self.leases.remove(&lease.0);
                leases.push(lease);
            } else {
                self.keys.remove(&name);
                keys.push(name);
            }
        }
        (keys, leases)
    }
}

#[derive(Clone, Debug)]
enum Step {
    /// So many keys from a number on get a time to live, which grows by a step for each.
    Expire {
        from: u32,
        count: u32,
        ttl: u64,
        step: u64,
    },
    Keep(u32),
    Attach(u32, u64),
    Grant(u64, u64),
    Renew(u64),
    Tick(u64),
    Reload,
}

/// Every 37th key is too long to be packed, or just short enough.
fn key(number: u32) -> Bytes {
    let padding = if number.is_multiple_of(37) { 244 + number as usize % 10 } else { 0 };
    compact(&[&number.wrapping_mul(0x9e37_79b1).to_be_bytes(), &vec![0; padding]])
}

fn step() -> impl Strategy<Value = Step> {
    let (key, lease) = (|| 0..6000_u32, || 1..40_u64);
    let ttl = || prop_oneof![20 => 0..30_u64, 1 => Just(u64::MAX)];
    let count = prop_oneof![30 => 1..60_u32, 1 => 4000..6000_u32];
    prop_oneof![
        6 => (key(), count, ttl(), 0..9_u64)
            .prop_map(|(from, count, ttl, step)| Step::Expire { from, count, ttl, step }),
        2 => key().prop_map(Step::Keep),
        6 => (key(), lease()).prop_map(|(key, lease)| Step::Attach(key, lease)),
        4 => (lease(), ttl()).prop_map(|(lease, ttl)| Step::Grant(lease, ttl)),
        2 => lease().prop_map(Step::Renew),
        3 => prop_oneof![100 => 0..25_u64, 1 => Just(u64::MAX)].prop_map(Step::Tick),
        1 => Just(Step::Reload),
    ]
}

/// Returns what a snapshot brings back.
fn reloaded(expiries: &Expiries) -> Expiries {
    let leases = expiries.leases().into_iter().map(|(id, lease)| (id, Lease { keys: 0, ..lease }));
    let mut loading =
        ExpiriesLoader::new((expiries.time, Dates::default()), leases.collect(), Vec::new());
    assert!(expiries.keys.iter().all(|pair| loading.push(&pair.key().to_bytes(), pair.value())));
    loading.finish()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    #[test]
    fn keys_and_leases_expire_in_the_released_order(
        steps in prop::collection::vec(step(), 0..100),
    ) {
        let (mut expiries, mut released) = (Expiries::default(), Released::default());
        for step in steps {
            let mut set = |expiries: &mut Expiries, number, expiry| {
                let previous = match expiry {
                    Some(expiry) => released.keys.insert(key(number), expiry),
                    None => released.keys.remove(&key(number)),
                };
                assert_eq!(expiries.set(&key(number), expiry), previous);
            };
            match step {
                Step::Expire { from, count, ttl, step } => {
                    for number in from..from + count {
                        let ttl = ttl.saturating_add(u64::from(number) * step % 17);
                        let expiry = expiries.expiry_after(ttl);
                        set(&mut expiries, number, Some(expiry));
                    }
                }
                Step::Keep(number) => set(&mut expiries, number, None),
                Step::Attach(number, lease) if expiries.has_room(LeaseId(lease)).is_some() => {
                    set(&mut expiries, number, Some(KeyExpiry::With(LeaseId(lease))));
                }
                Step::Attach(..) => {}
                Step::Grant(lease, ttl) => {
                    expiries.grant(LeaseId(lease), ttl, 0);
                    released.leases.entry(lease).or_insert(expiries.deadline_after(ttl));
                }
                Step::Renew(lease) => {
                    let ttl = expiries.lease(LeaseId(lease)).map(|lease| lease.ttl);
                    released.leases.extend(ttl.map(|ttl| (lease, expiries.deadline_after(ttl))));
                    let exists = released.leases.contains_key(&lease);
                    prop_assert_eq!(expiries.renew(LeaseId(lease)), exists);
                }
                Step::Tick(passed) => {
                    expiries.advance(expiries.time.saturating_add(passed));
                    prop_assert_eq!(expiries.take_due(), released.take_due(expiries.time));
                    let earliest = released.due().first().map(|(time, ..)| *time);
                    prop_assert_eq!(expiries.earliest_time(), earliest);
                    _ = (expiries.keys.check(), expiries.leases.check());
                    _ = expiries.keys_by_lease.check();
                }
                Step::Reload => {
                    let before = (expiries.hash(), expiries.bytes(), expiries.earliest_time());
                    expiries = reloaded(&expiries);
                    let after = (expiries.hash(), expiries.bytes(), expiries.earliest_time());
                    prop_assert_eq!(after, before);
                }
            }
        }
    }
}
