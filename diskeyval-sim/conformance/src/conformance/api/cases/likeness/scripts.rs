//! A short script for each call that nodes and clients have. Its result has values and the variants
//! of errors, and no revisions.

use std::fmt::{self, Debug};
use std::thread;
use std::time::{Duration, UNIX_EPOCH};

use diskeyval_core::host::{Added, Holder, Transaction, WatchEvent, wait};
use diskeyval_core::{Command, Error, Expect, Expiry, KeyRange, Op, Read, Scan};

use super::super::super::fixture::{each, until};
use super::super::super::{LONG_TIMEOUT, Parcel, Parcels, Store};

/// The name of all locks.
pub(super) const LOCK: &str = "job";

/// Runs all scripts with keys below a prefix, and returns the name and result of each. The store
/// has ended afterwards.
pub(super) fn run(store: Store<()>, prefix: &'static str) -> Vec<(&'static str, String)> {
    let mut scripts = Scripts { prefix, results: Vec::new() };
    let parcels = store.parcels();
    let one = next(None);
    scripts.run("id", async |_| {
        let members = store.status().await?.members;
        let is_member = members.iter().any(|member| member.node_id == *store.id());
        Ok(Text(if is_member { "of a member" } else { "of no member" }.into()))
    });
    scripts.run("with_timeout", async |key| store.with_timeout(LONG_TIMEOUT).get(key).await);
    scripts.run("set", async |key| {
        store.set(key, "v").await?;
        let refusal = store.set(key, vec![0; 2 << 20]).await.err();
        Ok(Text(format!("ok, then {}", refusal.as_ref().map_or("ok".into(), variant))))
    });
    scripts.run("delete", async |key| {
        store.set(key, "v").await?;
        Ok((store.delete(key).await?.found, store.delete(key).await?.found))
    });
    scripts.run("compare_and_set", async |key| {
        let first = store.compare_and_set(key, Expect::Absent, "v").await?;
        Ok((first.swapped(), store.compare_and_set(key, Expect::Absent, "v").await?.swapped()))
    });
    scripts.run("submit", async |key| {
        store.submit(Command::set(key, "v")).await?;
        store.get(key).await
    });
    scripts.run("batch", async |key| {
        Ok(store.batch([Op::set(key, "v"), Op::delete(key)]).await?.results)
    });
    scripts.run("submit_batch", async |key| Ok(store.submit_batch(Op::add(key, 2)).await?.results));
    scripts.run("add", async |key| {
        store.set(key, "v").await?;
        store.add(key, 2).await
    });
    scripts.run("counter", async |key| {
        Ok((store.counter(key).await?, sum(store.add(key, 2).await?), store.counter(key).await?))
    });
    scripts.run("typed_json", async |key| {
        store.typed_json().set(key, &7).await?;
        store.get(key).await
    });
    scripts.run("compare_and_delete", async |key| {
        store.set(key, "v").await?;
        let other = store.compare_and_delete(key, Expect::value("w")).await?;
        Ok((other.swapped(), store.compare_and_delete(key, Expect::value("v")).await?.swapped()))
    });
    scripts.run("update", async |key| {
        store.set(key, "v").await?;
        store.update(key, |old| [old.unwrap_or_default(), b"!"].concat()).await?;
        store.get(key).await
    });
    scripts.run("try_update", async |key| {
        store.set(key, "v").await?;
        store.try_update(key, |old| Ok(("", old.map(<[u8]>::len)))).await
    });
    scripts.run("transaction", async |key| {
        let mut runs = 0;
        let body = |tx: &mut Transaction| {
            runs += 1;
            tx.get(key).map(|_| tx.set(key, "w"))
        };
        store.transaction(body).await?;
        Ok(Text(format!("{runs} runs: {:?}", store.get(key).await?)))
    });
    scripts.run("append", async |key| {
        let first = store.append(key, "v").await?;
        let body = |tx: &mut Transaction| {
            let count = tx.count(KeyRange::prefix(key))?;
            tx.append(key, count.to_string());
            tx.add(key, 5);
            Ok::<_, Error>(())
        };
        let commit = store.transaction_with_commit(body).await?.1.expect("it has changes");
        let later =
            store.scan(KeyRange::prefix(key).after(first), Read::AtLeast(commit.revision)).await?;
        let pairs = later
            .pairs
            .into_iter()
            .map(|(name, found)| (name == commit.appended(key, 0), found.value));
        Ok((pairs.collect::<Vec<_>>(), store.counter(key).await?))
    });
    scripts.run("mirror", async |key| {
        store.set(key, "v").await?;
        store.mirror(key).await?.get(key)
    });
    scripts.run("holder", async |_| {
        let lock = store.lock(LOCK, LONG_TIMEOUT).await?;
        let holders = [store.holder(LOCK).await?, store.watch_holder(LOCK).await?.current()];
        let is_own =
            |holder: Holder| holder.token == lock.token() && holder.name == store.id().as_str();
        Ok((holders.map(|holder| holder.map(is_own)), lock.unlock().await?))
    });
    scripts.run("set_with", async |key| {
        store.set_with(key, "v", LONG_TIMEOUT).await?;
        store.get(key).await
    });
    scripts.run("expire", async |key| {
        store.set(key, "v").await?;
        Ok((
            store.expire(key, LONG_TIMEOUT).await?,
            store.expire(format!("{key}/none"), LONG_TIMEOUT).await?,
        ))
    });
    scripts.run("get_and_expire", async |key| {
        store.set(key, "v").await?;
        Ok(store.get_and_expire(key, LONG_TIMEOUT).await?.map(|found| found.value))
    });
    scripts.run("with_expiry", async |key| {
        store.with_expiry(LONG_TIMEOUT).set(key, "v").await?;
        store.get(key).await
    });
    scripts
        .run("add_expiring", async |key| store.add_expiring(key, 2, LONG_TIMEOUT).await.map(sum));
    scripts.run("random_id", async |_| Ok(store.random_id() != store.random_id()));
    scripts.run("time_of_day", async |_| Ok(store.time_of_day() > UNIX_EPOCH));
    scripts.run("lease", async |key| {
        let lease = store.lease(LONG_TIMEOUT).await?;
        store.set_with(key, "v", &lease).await?;
        let before = (lease.is_lost(), lease.remaining().is_zero(), store.get(key).await?);
        lease.revoke().await?;
        Ok((before, store.get(key).await?))
    });
    scripts.run("lock", async |key| {
        let lock = store.lock(LOCK, LONG_TIMEOUT).await?;
        let others = [
            store.try_lock(LOCK, LONG_TIMEOUT).await?,
            store.lock_timeout(LOCK, LONG_TIMEOUT, Duration::ZERO).await?,
        ];
        let fenced = store.batch([lock.check(), Op::set(key, "v")]).await?.applied;
        Ok((others.map(|other| other.is_some()), fenced, lock.is_lost(), lock.unlock().await?))
    });
    scripts.run("campaign", async |_| {
        store.campaign(LOCK, LONG_TIMEOUT).next().await.expect("it runs")?.unlock().await
    });
    scripts.run("get", async |key| {
        store.set(key, "v").await?;
        Ok((store.get(key).await?, store.get(format!("{key}/none")).await?))
    });
    scripts.run("get_with", async |key| {
        store.set(key, "v").await?;
        let found =
            async |read| Ok::<_, Error>(store.get_with(key, read).await?.map(|found| found.value));
        Ok((found(Read::Linearizable).await?, found(Read::Lease).await?, found(Read::Local).await?))
    });
    scripts.run("submit_get", async |key| store.submit_get(key, Read::Linearizable).await);
    scripts.run("view", async |key| {
        store.set(key, "v").await?;
        Ok(store.view().await?.get(key.as_bytes()).is_some())
    });
    scripts.run("view_with", async |key| {
        store.set(key, "v").await?;
        Ok(store.view_with(Read::Linearizable).await?.get(key.as_bytes()).is_some())
    });
    scripts.run("scan", async |key| {
        store.set(key, "v").await?;
        store.set(format!("{key}0"), "w").await?;
        let first =
            store.scan(Scan::from(KeyRange::prefix(key)).limit(1), Read::Linearizable).await?;
        let last = store.scan(first.next.expect("another page"), Read::Linearizable).await?;
        Ok((first.pairs[0].1.value.clone(), last.pairs[0].1.value.clone(), last.next.is_some()))
    });
    scripts.run("exists", async |key| {
        store.set(key, "v").await?;
        Ok((store.exists(key).await?, store.exists(format!("{key}/none")).await?))
    });
    scripts.run("count", async |key| {
        store.set(key, "v").await?;
        store.count(KeyRange::prefix(key)).await
    });
    scripts.run("len", async |_| Ok(store.len().await? > 0));
    scripts.run("is_empty", async |_| store.is_empty().await);
    scripts.run("watch", async |key| {
        let mut watchers = [store.watch(KeyRange::one(key)).await?, store.watch_prefix(key).await?];
        store.set(key, "v").await?;
        let events =
            each(&mut watchers, async |watcher| watcher.next_timeout(LONG_TIMEOUT).await).await;
        Ok(events
            .iter()
            .all(|event| matches!(event, Some(WatchEvent::Update(update)) if update.key == key)))
    });
    scripts.run("metrics", async |key| {
        let before = store.metrics().proposals_received;
        store.set(key, "v").await?;
        until("the write is counted", async || store.metrics().proposals_received > before).await;
        Ok(store.metrics().links_up > 0)
    });
    scripts.run("status", async |_| {
        let is_own = store.status().await?.node_id == *store.id();
        Ok(Text(if is_own { "its own" } else { "of another" }.into()))
    });
    scripts.run("readiness", async |_| {
        until("it is ready", async || store.readiness().await.is_ok()).await;
        store.wait_serving(LONG_TIMEOUT).await
    });
    scripts.run("prometheus", async |_| {
        let text = store.prometheus().await?;
        let writes = text.contains("\ndiskeyval_proposals_committed_total ");
        Ok(Text(format!("writes {writes}, role {}", text.contains("\ndiskeyval_leader "))))
    });
    scripts.run("typed set", async |key| {
        parcels.with_expiry(LONG_TIMEOUT).set(key, &one).await?;
        parcels.set_with(key, &one, LONG_TIMEOUT).await?;
        Ok((parcels.exists(key).await?, parcels.get(key).await?, parcels.delete(key).await?.found))
    });
    scripts.run("typed get_with", async |key| {
        store.set(key, "v").await?;
        parcels.get_with(key, Read::Local).await
    });
    scripts.run("typed get_versioned", async |key| {
        parcels.set(key, &one).await?;
        Ok(parcels.get_versioned(key, Read::Lease).await?.map(|found| found.value))
    });
    scripts.run("typed get_and_expire", async |key| {
        parcels.set(key, &one).await?;
        parcels.get_and_expire(key, LONG_TIMEOUT).await
    });
    scripts.run("typed compare_and_set", async |key| {
        let set = parcels.compare_and_set(key, None, &one).await?;
        let stale = parcels.compare_and_set_with(key, Expect::Revision(1), &one).await?;
        Ok([set, stale, parcels.compare_and_delete(key, &one).await?].map(|swap| swap.swapped()))
    });
    scripts.run("typed update", async |key| {
        parcels.update(key, next).await?;
        Ok((
            parcels.try_update(key, |found| Ok::<_, Error>((next(found), 7))).await?,
            parcels.get(key).await?,
        ))
    });
    scripts.run("typed scan", async |key| {
        parcels.set(key, &one).await?;
        Ok(parcels.scan(KeyRange::one(key), Read::Linearizable).await?.pairs.len())
    });
    scripts.run("typed watch", async |key| {
        let mut watchers =
            [parcels.watch(KeyRange::one(key)).await?, parcels.watch_prefix(key).await?];
        parcels.set(key, &one).await?;
        let events =
            each(&mut watchers, async |watcher| watcher.next_timeout(LONG_TIMEOUT).await).await;
        Ok(events.iter().all(|event| matches!(event, Some(WatchEvent::Update(_)))))
    });
    scripts.run("typed transaction", async |key| {
        store.transaction(|tx| parcels.set_in(tx, key, &one)).await?;
        store.transaction(|tx| parcels.set_in_with(tx, key, &one, Expiry::Keep)).await?;
        store.transaction(|tx| parcels.get_in(tx, key)).await
    });
    scripts.run("typed append", async |key| {
        parcels.append(key, &one).await?;
        store.transaction(|tx| parcels.append_in(tx, key, &one)).await?;
        let pairs = store.transaction(|tx| parcels.range_in(tx, KeyRange::prefix(key))).await?;
        Ok(pairs.into_iter().map(|(_, parcel)| parcel).collect::<Vec<_>>())
    });
    scripts.run("typed mirror", async |key| {
        parcels.set(key, &one).await?;
        parcels.mirror(key).await?.get(key)
    });
    scripts.run("typed batch", async |key| {
        let batch = [parcels.set_op(key, &one)?, Op::check(key, parcels.expect_value(&one)?)];
        Ok(store.batch(batch).await?.results)
    });
    scripts.run("reload", async |_| {
        Ok((store.reload_tls("", "", "").await.is_ok(), store.reload().await.is_ok()))
    });
    scripts.run("register", async |key| {
        thread::scope(|scope| {
            let registered = scope.spawn(|| wait(store.register(key, "v", LONG_TIMEOUT)));
            wait(until("the key is registered", async || store.exists(key).await == Ok(true)));
            store.stop();
            registered.join().expect("no panic")
        })
    });
    scripts.run("ended", async |key| {
        assert_eq!(store.ended().await, Ok(()));
        store.get(key).await
    });
    scripts.run("end", async |_| {
        store.end().await;
        store.prometheus().await
    });
    scripts.results
}

struct Scripts {
    prefix: &'static str,
    results: Vec<(&'static str, String)>,
}

impl Scripts {
    /// Runs a script with a key of its own, which is no prefix of another.
    fn run<T: Debug>(
        &mut self,
        name: &'static str,
        script: impl AsyncFnOnce(&str) -> Result<T, Error>,
    ) {
        let result = match wait(script(&format!("{}{name}/", self.prefix))) {
            Ok(value) => format!("{value:?}"),
            Err(error) => variant(&error),
        };
        self.results.push((name, result));
    }
}

/// A result that is shown without quotes.
struct Text(String);

impl Debug for Text {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

fn variant(error: &Error) -> String {
    match error {
        Error::Refused(why) => {
            format!("{why:?}").chars().take_while(char::is_ascii_alphabetic).collect()
        }
        Error::Unknown(_) => "Unknown".into(),
    }
}

fn sum(added: Added) -> Option<i64> {
    if let Added::Value { value, .. } = added { Some(value) } else { None }
}

fn next(found: Option<Parcel>) -> Parcel {
    Parcel { number: found.map_or(0, |found| found.number) + 1, ..Parcel::default() }
}
