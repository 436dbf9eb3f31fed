//! A short script for each method. Its result has values and the variants of errors, and no revisions.

use std::thread;
use std::time::Duration;

use bytes::Bytes;
use diskeyval_core::host::{Added, Swap, Transaction, WatchEvent};
use diskeyval_core::{Batch, Error, Expect, Expiry, KeyRange, Op, Read, Scan, Tls, View};

use super::super::super::AGES;
use super::super::super::calls::{
    Body, Change, Client, Node, Parcel, ParcelChange, TryChange, TryParcelChange,
};
use super::super::super::fixture::{set, until};
use super::Method;

/// The name of all locks.
pub(super) const LOCK: &str = "job";

/// What a script gets besides its store.
pub(super) struct Given {
    /// The beginning of its keys.
    pub(super) prefix: &'static str,
}

fn show(result: impl std::fmt::Debug) -> String {
    format!("{result:?}")
}

fn variant(error: &Error) -> String {
    match error {
        Error::Refused(why) => show(why).chars().take_while(char::is_ascii_alphabetic).collect(),
        Error::Unknown(_) => "Unknown".into(),
    }
}

fn is_swapped(swap: Swap) -> bool {
    matches!(swap, Swap::Swapped { .. })
}

fn sum(added: Added) -> Option<i64> {
    if let Added::Value { value, .. } = added { Some(value) } else { None }
}

fn parcel(number: u32) -> Parcel {
    Parcel { number, ..Parcel::default() }
}

fn next(found: Option<Parcel>) -> Parcel {
    parcel(found.map_or(0, |found| found.number) + 1)
}

fn with_ttl(view: &View, key: &[u8]) -> String {
    format!(
        "{}, {} a TTL",
        view.get(key).is_some(),
        if view.expires_in(key).is_some() { "with" } else { "without" }
    )
}

/// Defines the function that runs the script of a method. It returns `None` for a method that only nodes have.
macro_rules! scripts {
    ($name:ident, $store:ty) => {
        pub(super) fn $name(method: Method, store: &$store, given: &Given) -> Option<String> {
            let key = Bytes::from(format!("{}{method:?}/1", given.prefix));
            let (k, prefix) = (|| key.clone(), key.slice(..key.len() - 1));
            let value = || store.get(k()).map(show);
            let typed = || store.typed_get(k()).map(show);
            let put = || store.set(k(), "v");
            let put_typed = || store.typed_set(k(), parcel(1));
            let script = || -> Result<Option<String>, Error> {
                Ok(Some(match method {
                    Method::id => {
                        let is_member = store.status()?.members.iter().any(|one| one.node_id == store.id());
                        format!("of {} member", if is_member { "a" } else { "no" })
                    }
                    Method::with_timeout => show(store.with_timeout(AGES).get(k())?),
                    Method::set => {
                        put()?;
                        let refusal = store.set(k(), vec![0; 2 << 20]).err();
                        format!("ok, then {}", refusal.as_ref().map_or("ok".into(), variant))
                    }
                    Method::delete => show((put().is_ok(), store.delete(k())?.found, store.delete(k())?.found)),
                    Method::compare_and_set => {
                        let swap = || store.compare_and_set(k(), Expect::Absent, "v").map(is_swapped);
                        show((swap()?, swap()?))
                    }
                    Method::submit => store.submit(set(String::from_utf8_lossy(&key), "v")).wait().and_then(|_| value())?,
                    Method::batch => show(store.batch([Op::set(k(), "v"), Op::delete(k())])?.results),
                    Method::submit_batch => show(store.submit_batch(Batch::from(Op::add(k(), 2))).wait()?.results),
                    Method::add => show((sum(store.add(k(), 2)?), put().is_ok(), sum(store.add(k(), 2)?))),
                    Method::counter => show((store.counter(k())?, sum(store.add(k(), 2)?), store.counter(k())?)),
                    Method::typed_json => store.typed_json(k(), 7).and_then(|_| value())?,
                    Method::compare_and_delete => {
                        put()?;
                        let swap = |value| store.compare_and_delete(k(), Expect::value(value)).map(is_swapped);
                        show((swap("w")?, swap("v")?))
                    }
                    Method::update => {
                        let change = |old: Option<&[u8]>| [old.unwrap_or_default(), b"!"].concat().into();
                        put().and_then(|_| store.update(k(), Box::new(change) as Change)).and_then(|_| value())?
                    }
                    Method::try_update => {
                        let change = |old: Option<&[u8]>| Ok((Bytes::new(), old.map_or(0, <[u8]>::len)));
                        show(put().and_then(|_| store.try_update(k(), Box::new(change) as TryChange))?)
                    }
                    Method::transaction => {
                        let (key, mut runs) = (k(), 0_usize);
                        let body = move |tx: &mut Transaction| {
                            runs += 1;
                            tx.get(key.clone()).map(|_| tx.set(key.clone(), "w")).map(|()| runs)
                        };
                        format!("{} runs: {}", store.transaction(Box::new(body) as Body)?, value()?)
                    }
                    Method::mirror => show(put().and_then(|_| store.mirror(prefix.clone()))?.get(k())?),
                    Method::holder | Method::watch_holder => {
                        let lock = store.lock(LOCK, AGES)?;
                        let holders = [store.holder(LOCK)?, store.watch_holder(LOCK)?.current()];
                        let is_own = holders.map(|one| one.map(|one| one.token == lock.token() && one.name == store.id().as_str()));
                        show((is_own, lock.unlock()?))
                    }
                    Method::set_with => store.set_with(k(), "v", AGES).and_then(|_| value())?,
                    Method::expire => show((store.expire(k(), AGES)?, put().is_ok(), store.expire(k(), AGES)?)),
                    Method::get_and_expire => {
                        show(put().and_then(|_| store.get_and_expire(k(), AGES))?.map(|found| found.value))
                    }
                    Method::with_expiry => store.with_expiry(AGES).set(k(), "v").and_then(|_| value())?,
                    Method::add_expiring => show(sum(store.add_expiring(k(), 2, AGES)?)),
                    Method::register => thread::scope(|scope| {
                        let registered = scope.spawn(|| store.register(k(), "v", AGES));
                        until("the key is registered", || store.exists(k()).is_ok_and(|exists| exists));
                        store.stop();
                        show(registered.join().expect("no panic"))
                    }),
                    Method::ended => show(store.ended()),
                    Method::random_id => show(store.random_id() != store.random_id()),
                    Method::time_of_day => show(store.time_of_day() > std::time::UNIX_EPOCH),
                    Method::lease => {
                        let lease = store.lease(AGES)?;
                        store.set_with(k(), "v", lease.id())?;
                        show((lease.is_lost(), lease.remaining().is_zero(), value()?, lease.revoke()?, value()?))
                    }
                    Method::lock | Method::lock_timeout | Method::try_lock => {
                        let lock = store.lock(LOCK, AGES)?;
                        let others = [store.try_lock(LOCK, AGES)?, store.lock_timeout(LOCK, AGES, Duration::ZERO)?];
                        let fenced = store.batch([lock.check(), Op::set(k(), "v")])?.applied;
                        show((others.map(|other| other.is_some()), fenced, lock.is_lost(), lock.unlock()?))
                    }
                    Method::campaign => show(store.campaign(LOCK, AGES)().transpose()?.map(|lock| lock.unlock())),
                    Method::get => show((value()?, put().is_ok(), value()?)),
                    Method::get_with => {
                        put()?;
                        let found = |read| store.get_with(k(), read).map(|found| found.map(|found| found.value));
                        show((found(Read::Linearizable)?, found(Read::Lease)?, found(Read::Local)?))
                    }
                    Method::submit_get => show(store.submit_get(k(), Read::Linearizable).wait()?),
                    Method::view => with_ttl(&store.set_with(k(), "v", AGES).and_then(|_| store.view())?, &key),
                    Method::view_with => {
                        store.set_with(k(), "v", AGES)?;
                        with_ttl(&store.view_with(Read::Linearizable)?, &key)
                    }
                    Method::scan => {
                        put().and_then(|_| store.set([&key[..], b"0"].concat(), "w"))?;
                        let first = store.scan(Scan::from(KeyRange::prefix(prefix.clone())).limit(1), Read::Linearizable)?;
                        let last = first.next.map(|next| store.scan(next, Read::Linearizable)).transpose()?;
                        show((&first.pairs[0].1.value, last.map(|last| (last.pairs[0].1.value.clone(), last.next.is_some()))))
                    }
                    Method::exists => show((store.exists(k())?, put().is_ok(), store.exists(k())?)),
                    Method::count => show(put().and_then(|_| store.count(KeyRange::prefix(prefix.clone())))?),
                    Method::len => show(store.len()? > 0),
                    Method::is_empty => show(store.is_empty()?),
                    Method::watch | Method::watch_prefix => {
                        let mut watchers = [store.watch(KeyRange::one(k()))?, store.watch_prefix(prefix.clone())?];
                        put()?;
                        let is_it = |event| matches!(event, WatchEvent::Update(diskeyval_core::Update { key, .. }) if key == k());
                        show(watchers.each_mut().map(|watcher| watcher.next_timeout(AGES).map(is_it)))
                    }
                    Method::metrics => {
                        let before = store.metrics().proposals_received;
                        put()?;
                        until("the write is counted", || store.metrics().proposals_received > before);
                        show(store.metrics().links_up > 0)
                    }
                    Method::status => if store.status()?.node_id == store.id() { "its own" } else { "of another" }.into(),
                    Method::readiness => {
                        until("it is ready", || store.readiness().is_ok());
                        "ready".into()
                    }
                    Method::prometheus => {
                        let text = store.prometheus()?;
                        let [writes, role] = ["\ndiskeyval_proposals_committed_total ", "\ndiskeyval_leader "];
                        format!("writes {}, role {}", text.contains(writes), text.contains(role))
                    }
                    Method::typed_set | Method::typed_get => put_typed().and_then(|_| typed())?,
                    Method::typed_set_with => store.typed_set_with(k(), parcel(1), AGES).and_then(|_| typed())?,
                    Method::typed_get_with => put().and_then(|_| store.typed_get_with(k(), Read::Local)).map(show)?,
                    Method::typed_get_versioned => {
                        show(put_typed().and_then(|_| store.typed_get_versioned(k(), Read::Lease))?.map(|found| found.value))
                    }
                    Method::typed_swap => show(is_swapped(store.typed_swap(k(), None, parcel(1))?)),
                    Method::typed_swap_with => show(is_swapped(store.typed_swap_with(k(), Expect::Revision(1), parcel(1))?)),
                    Method::typed_compare_and_delete => {
                        show(is_swapped(put_typed().and_then(|_| store.typed_compare_and_delete(k(), parcel(1)))?))
                    }
                    Method::typed_update => store.typed_update(k(), Box::new(next) as ParcelChange).and_then(|_| typed())?,
                    Method::typed_delete => show(put_typed().and_then(|_| store.typed_delete(k()))?.found),
                    Method::typed_exists => show(put_typed().and_then(|_| store.typed_exists(k()))?),
                    Method::typed_scan => {
                        let page = put_typed().and_then(|_| store.typed_scan(KeyRange::one(k()), Read::Linearizable))?;
                        show(page.pairs.len())
                    }
                    Method::typed_watch | Method::typed_watch_prefix => {
                        let mut watchers = [store.typed_watch(KeyRange::one(k()))?, store.typed_watch_prefix(prefix.clone())?];
                        put_typed()?;
                        show(watchers.each_mut().map(|watcher| matches!(watcher.next_timeout(AGES), Some(WatchEvent::Update(_)))))
                    }
                    Method::typed_try_update => {
                        show(store.typed_try_update(k(), Box::new(|found| Ok((next(found), 7_u32))) as TryParcelChange)?)
                    }
                    Method::typed_get_and_expire => show(put_typed().and_then(|_| store.typed_get_and_expire(k(), AGES))?),
                    Method::typed_get_in => show(put_typed().and_then(|_| store.typed_get_in(k()))?),
                    Method::typed_set_in => store.typed_set_in(k(), parcel(1)).and_then(|()| typed())?,
                    Method::typed_set_in_with => store.typed_set_in_with(k(), parcel(1), Expiry::Keep).and_then(|()| typed())?,
                    Method::typed_with_expiry => store.typed_with_expiry(k(), parcel(1), AGES).and_then(|_| typed())?,
                    Method::typed_mirror => show(put_typed().and_then(|_| store.typed_mirror(prefix.clone()))?.get(k())?),
                    Method::typed_set_op | Method::typed_expect_value => {
                        let (set, expect) = (store.typed_set_op(k(), parcel(1))?, store.typed_expect_value(parcel(1))?);
                        show(store.batch([set, Op::check(k(), expect)])?.results)
                    }
                    Method::wait_serving => show(store.wait_serving(AGES)?),
                    Method::reload_tls => {
                        show(store.reload_tls(Tls { cert: String::new(), key: String::new(), ca: String::new() }).is_ok())
                    }
                    Method::reload => show(store.reload().is_ok()),
                    Method::stop => show((store.stop(), store.ended(), value()?)),
                    Method::end => show((store.end(), store.prometheus()?)),

                    // Only a node has the state of the cluster, its files and its ports.
                    Method::backup
                    | Method::record
                    | Method::snapshot
                    | Method::events
                    | Method::events_without_changes
                    | Method::local_addr
                    | Method::monitor_addr
                    | Method::redis_addr
                    | Method::redis_sentinel_addr
                    | Method::fault
                    | Method::wait_open
                    // A client is no member. It has `is_connected` and `wait_serving`, and finds the members in `status`.
                    | Method::peers
                    | Method::is_leader
                    | Method::leader_id
                    | Method::ready
                    | Method::wait_leader
                    | Method::wait_ready
                    | Method::members
                    // No rule lets a client change the members.
                    | Method::leave
                    | Method::init
                    | Method::init_from
                    | Method::transfer_leadership
                    | Method::reconfigure
                    | Method::add_learner
                    | Method::promote
                    | Method::remove
                    | Method::update_address
                    | Method::submit_change
                    | Method::recover => return Ok(None),
                }))
            };
            script().unwrap_or_else(|error| Some(variant(&error)))
        }
    };
}

scripts!(at_node, Node);
scripts!(at_client, Client);
