//! The cases of `bench wide`. Those of a group follow each other, on the same nodes.

use std::collections::VecDeque;
use std::time::Duration;

use diskeyval_host::store::{Pending, Store};
use diskeyval_host::{Watch, WatchEvent, Watcher};
use diskeyval_mio::{Bytes, Command, Error, KeyRange, Op, Read, Scan, Transaction};

use super::Outcome;
use super::run::Run;

pub(super) struct Group {
    pub(super) name: &'static str,
    pub(super) n: usize,
    pub(super) is_for_redis: bool,
    pub(super) cases: fn(&mut Run) -> Outcome,
}

const fn of_api(name: &'static str, n: usize, cases: fn(&mut Run) -> Outcome) -> Group {
    Group { name, n, is_for_redis: false, cases }
}

pub(super) static GROUPS: &[Group] = &[
    of_api("ascending-keys", 3000, |run| keys(run, |number| key(number).into(), 100)),
    of_api("binary-keys", 3000, |run| {
        keys(run, |number| [&b"k/"[..], &scatter(number).to_be_bytes()].concat(), 7)
    }),
    of_api("long-keys", 500, |run| {
        keys(run, |number| format!("k/{:/>900}", scatter(number)).into(), 30)
    }),
    of_api("large-values", 7, |run| keys(run, |number| key(999 - number).into(), 300_000)),
    of_api("counters", 2000, counters),
    of_api("transactions", 50, transactions),
    of_api("locks", 70, locks),
    of_api("watches", 70, watches),
    of_api("refusals", 20_000, refusals),
    Group { is_for_redis: true, ..of_api("redis-keys", 5000, redis_keys) },
    Group { is_for_redis: true, ..of_api("redis-values", 700, redis_values) },
];

const HOUR: Duration = Duration::from_secs(3600);

/// The number of calls in flight.
const WINDOW: usize = 64;

fn key(number: usize) -> String {
    format!("k/{number:07}")
}

/// Returns different numbers for different numbers, in no order.
fn scatter(number: usize) -> u64 {
    (number as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15)
}

/// Makes a call for each number below `count`, several at once.
async fn pipeline<T>(count: usize, call: impl Fn(usize) -> Pending<T>) -> Outcome {
    let mut pending = VecDeque::new();
    for number in 0..count + WINDOW {
        pending.extend((number < count).then(|| call(number)));
        if let Some(oldest) = pending.pop_front_if(|_| number >= WINDOW) {
            oldest.await?;
        }
    }
    Ok(())
}

async fn read_pages(store: &Store<()>, scan: Scan) -> Outcome {
    let mut next = Some(scan);
    while let Some(scan) = next {
        next = store.scan(scan, Read::Linearizable).await?.next;
    }
    Ok(())
}

async fn receive(watcher: &mut Watcher, updates: usize) -> Outcome {
    for _ in 0..updates {
        let Some(WatchEvent::Update(_)) = watcher.next().await else {
            return Err("an update is missing".into());
        };
    }
    Ok(())
}

fn set_each(transaction: &mut Transaction, count: usize) -> Result<(), Error> {
    (0..count).for_each(|number| transaction.set(key(number), "1"));
    Ok(())
}

fn keys(run: &mut Run, key: fn(usize) -> Vec<u8>, value_len: usize) -> Outcome {
    let (n, all, value) = (run.n, || KeyRange::prefix("k/"), Bytes::from(vec![b'v'; value_len]));
    run.time("set each", async |store| {
        pipeline(n, |i| store.submit(Command::set(key(i), value.clone()))).await
    })?;
    run.time("get each", async |store| {
        pipeline(n, |i| store.submit_get(key(i), Read::Linearizable)).await
    })?;
    run.time("expire each", async |store| {
        pipeline(n, |i| store.submit_batch(Op::expire(key(i), HOUR))).await
    })?;
    run.time("scan", async |store| read_pages(store, all().into()).await)?;
    run.time("scan backwards, by 50", async |store| {
        read_pages(store, Scan::from(all()).reversed().limit(50)).await
    })?;
    run.each("100 count", 100, async |store, _| Ok(store.count(all()).await?))?;
    run.time("watch with the present keys", async |store| {
        receive(&mut store.watch_prefix("k/").await?, n).await
    })?;
    run.time("mirror", async |store| Ok(store.mirror("k/").await.map(drop)?))?;
    run.command("command: keys", 1, "attached keys k/", false)?;
    run.command("command: export", 1, "attached export k/", false)?;
    run.command("command: state", 1, "state", false)?;
    run.command("command: usage", 1, "usage", false)?;
    run.command("command: backup", 1, "attached backup -", false)?;
    run.command("command: delete --prefix", 1, "delete --prefix k/ --no-copy", false)
}

fn counters(run: &mut Run) -> Outcome {
    let n = run.n;
    run.time("add to one key", async |store| {
        pipeline(n, |_| store.submit_batch(Op::add("n", 1))).await
    })?;
    run.time("add to each key", async |store| {
        pipeline(n, |i| store.submit_batch(Op::add(key(i), 1))).await
    })?;
    run.time("append to one feed", async |store| {
        pipeline(n, |_| store.submit_batch(Op::append("f/", "v"))).await
    })?;
    run.time("append to each feed", async |store| {
        pipeline(n, |i| store.submit_batch(Op::append(key(i), "v"))).await
    })?;
    let within_limit =
        |i| [Op::check_count(KeyRange::prefix("s/"), 0..=n as u64), Op::set(format!("s/{i}"), "")];
    run.time("set within a count", async |store| {
        pipeline(n, |i| store.submit_batch(within_limit(i))).await
    })?;
    run.each("N / 10 pops from the feed", n / 10, async |store, _| {
        let first =
            store.scan(Scan::from(KeyRange::prefix("f/")).limit(1), Read::Linearizable).await?;
        Ok(store.delete(first.pairs.first().ok_or("the feed is empty")?.0.clone()).await?)
    })?;
    run.command("command: 10 history", 10, "history n", false)?;
    run.command("command: largest", 1, "largest", false)
}

fn transactions(run: &mut Run) -> Outcome {
    let (n, all) = (run.n, || KeyRange::prefix("k/"));
    let mut times = |name, times, body: &dyn Fn(&mut Transaction) -> Result<(), Error>| {
        run.each(name, times, async |store, _| Ok(store.transaction(body).await?)).map(drop)
    };
    times("20 with N set", 20, &|tx| set_each(tx, n))?;
    times("20 with N add and append", 20, &|tx| {
        for i in 0..n {
            tx.add(key(i), 1);
            tx.append("f/", "v");
        }
        Ok(())
    })?;
    times("20 with a range of N", 20, &|tx| tx.range(all()).map(|_| tx.set("sum", "1")))?;
    times("5 with N get, each awaited", 5, &|tx| {
        (0..n).try_for_each(|i| tx.get(key(i)).map(drop))
    })?;
    times("5 with 20 N get, all at once", 5, &|tx| {
        Vec::from_iter((0..20 * n).map(|i| tx.get(key(i))))
            .into_iter()
            .try_for_each(|found| found.map(drop))
    })?;
    times("5 with 2 N count, all at once", 5, &|tx| {
        let counts = Vec::from_iter((0..2 * n).map(|i| tx.count(KeyRange::prefix(key(i)))));
        counts.into_iter().try_for_each(|count| count.map(drop))
    })?;
    run.together("N threads, 5 updates of one key", async |store| {
        for _ in 0..5 {
            store.update("hot", |old| old.unwrap_or(b"v").to_vec()).await?;
        }
        Ok(())
    })?;
    run.time("batch: N expire of one value of 1 MB", async |store| {
        store.set("large", vec![0; 1_000_000]).await?;
        Ok(store.batch(vec![Op::expire("large", HOUR); n]).await.map(drop)?)
    })
}

fn locks(run: &mut Run) -> Outcome {
    let n = run.n;
    run.each("lock and unlock", n, async |store, _| {
        Ok(store.lock("one", HOUR).await?.unlock().await?)
    })?;
    run.together("N threads wait for one lock", async |store| {
        Ok(store.lock("one", HOUR).await?.unlock().await?)
    })?;
    let mut held =
        run.each("take 3 N locks", 3 * n, async |store, i| Ok(store.lock(key(i), HOUR).await?))?;
    run.each("300 set beside them", 300, async |store, _| Ok(store.set("k", "v").await?))?;
    run.each("holder of N", n, async |store, i| Ok(store.holder(key(i)).await?))?;
    run.command("command: 10 locks", 10, "locks", false)?;
    run.command("command: 10 status", 10, "status", false)?;
    run.each("unlock them", 3 * n, async |_, _| Ok(held.pop().ok_or("no lock")?.unlock().await?))?;
    run.time("5 N keys of one lease, and its end", async |store| {
        let lease = store.lease(HOUR).await?;
        pipeline(5 * n, |i| store.submit_batch(Op::set(format!("l/{i}"), "v").expires(lease.id())))
            .await?;
        Ok(lease.revoke().await?)
    })
}

fn watches(run: &mut Run) -> Outcome {
    let n = run.n;
    let write = async |store: &Store<()>, count, key: fn(usize) -> String| {
        pipeline(count, |i| store.submit(Command::set(key(i), "v"))).await
    };
    let waiting = async |store: &Store<()>, watch: Watch| -> Outcome<Watcher> {
        let mut watcher = store.watch(watch).await?;
        // This sends its request.
        watcher.try_next();
        Ok(watcher)
    };
    let mut each = run.each("watch N keys", n, async |store, i| {
        waiting(store, KeyRange::one(key(i)).into()).await
    })?;
    let position = each[0].position();
    run.time("3000 set beside them", async |store| {
        write(store, 3000, |i| format!("other/{i}")).await
    })?;
    run.each("set and receive each", n, async |store, i| {
        store.set(key(i), "v").await?;
        receive(&mut each[i], 1).await
    })?;
    let mut same = run.each("watch one prefix N times", n, async |store, _| {
        waiting(store, KeyRange::prefix("b/").into()).await
    })?;
    run.time("a batch of 100, received by all", async |store| {
        let _ =
            store.batch(Vec::from_iter((0..100).map(|i| Op::set(format!("b/{i}"), "v")))).await?;
        for watcher in &mut same {
            receive(watcher, 100).await?;
        }
        Ok(())
    })?;
    run.each("N watches resume from before all that", n, async |store, i| {
        receive(&mut store.watch(Watch::from(KeyRange::one(key(i))).after(position)).await?, 1)
            .await
    })?;
    let mirrors =
        run.each("mirror N keys", n, async |store, i| Ok(store.mirror(key(i)).await?))?;
    run.time("3000 set beside them", async |store| {
        write(store, 3000, |i| format!("other/{i}")).await
    })?;
    drop((each, same, mirrors));
    run.time("20 N set with a mirror and a watch", async |store| {
        let (mut mirror, mut watcher) =
            (store.mirror("m/").await?, store.watch_prefix("m/").await?);
        write(store, 20 * n, |i| format!("m/{i}")).await?;
        while mirror.view().len() < 20 * n {
            mirror.changed().await?;
        }
        receive(&mut watcher, 20 * n).await
    })
}

fn refusals(run: &mut Run) -> Outcome {
    fn refused<T>(result: Result<T, Error>) -> Outcome {
        if let Err(Error::Refused(_)) = result { Ok(()) } else { Err("it was not refused".into()) }
    }
    let (n, long) = (run.n, Bytes::from(vec![b'k'; 300 * run.n]));
    run.time("set with a value of 300 N bytes", async |store| {
        refused(store.set("k", long.clone()).await)
    })?;
    run.time("get with such a key", async |store| refused(store.get(long.clone()).await))?;
    run.time("add with such a key", async |store| refused(store.add(long.clone(), 1).await))?;
    run.time("lock with such a name", async |store| refused(store.lock(long.clone(), HOUR).await))?;
    run.time("batch of N", async |store| refused(store.batch(vec![Op::delete("k"); n]).await))?;
    run.time("transaction with N set", async |store| {
        refused(store.transaction(|tx| set_each(tx, n)).await)
    })?;
    run.time("transaction with N / 10 count and append", async |store| {
        let body = |tx: &mut Transaction| {
            for i in 0..n / 10 {
                let _ = tx.count(KeyRange::prefix(key(i)));
                tx.append("f/", "v");
            }
            Ok(())
        };
        refused(store.transaction(body).await)
    })?;
    let names: String = (0..n).map(|i| format!(" n{i}")).collect();
    run.command("command: reconfigure with N names", 1, &format!("reconfigure{names}"), true)
}

fn redis_keys(run: &mut Run) -> Outcome {
    let (n, key) = (run.n, |number| format!("user:{}", scatter(number)));
    let ten_keys = |i: usize| Vec::from_iter((10 * i..10 * i + 10).map(key)).join(" ");
    run.redis("SET", n, |i| format!("SET {} {i:0100}", key(i)))?;
    run.redis("GET", n, |i| format!("GET {}", key(i)))?;
    run.redis("MGET of 10", n / 10, |i| format!("MGET {}", ten_keys(i)))?;
    run.redis("EXPIRE", n, |i| format!("EXPIRE {} {}", key(i), 1000 + i % 977))?;
    run.redis("TTL", n, |i| format!("TTL {}", key(i)))?;
    run.redis("GETEX", n, |i| format!("GETEX {} EX 5000", key(i)))?;
    run.redis("PERSIST", n, |i| format!("PERSIST {}", key(i)))?;
    run.redis("3 KEYS", 3, |_| "KEYS user:*7".into())?;
    run.redis("RENAME", n, |i| format!("RENAME {} {}", key(i), key(n + i)))?;
    run.redis("DEL", n, |i| format!("DEL {}", key(n + i)))?;
    run.redis("INCR of 50 keys", n, |i| format!("INCR {}", key(i % 50)))?;
    run.redis("MULTI with INCR and EXPIRE", n / 5, |i| {
        format!("MULTI\nINCR {0}\nEXPIRE {0} 60\nEXEC", key(i))
    })?;
    run.redis("EVAL with GET", n / 5, |i| {
        format!("EVAL return(redis.call('GET',KEYS[1])) 1 {}", key(i))
    })?;
    run.redis("FLUSHALL", 1, |_| "FLUSHALL SYNC".into())
}

fn redis_values(run: &mut Run) -> Outcome {
    let n = run.n;
    run.redis("HSET of N fields", n, |i| format!("HSET h {} {i}", scatter(i)))?;
    run.redis("HGET of each", n, |i| format!("HGET h {}", scatter(i)))?;
    run.redis("HINCRBY of each", n, |i| format!("HINCRBY h {} 1", scatter(i)))?;
    run.redis("10 HGETALL", 10, |_| "HGETALL h".into())?;
    run.redis("HDEL of each", n, |i| format!("HDEL h {}", scatter(i)))?;
    run.redis("APPEND of 50 bytes", n, |i| format!("APPEND log {i:050}"))?;
    run.redis("SETRANGE in that value", n, |i| {
        format!("SETRANGE log {} y", scatter(i) % (50 * n as u64))
    })?;
    run.redis("10 MULTI of N / 10 SET and DBSIZE", 10, |_| {
        format!(
            "MULTI\n{}EXEC",
            String::from_iter((0..n / 10).map(|i| format!("SET {} v\nDBSIZE\n", key(i))))
        )
    })?;
    run.redis("10 EVAL with gsub of 10 N bytes", 10, |_| {
        format!("EVAL return#ARGV[1]:gsub('%a+','b') 0 {}", "some,word,".repeat(n))
    })?;
    run.redis("10 EVAL with cjson of N objects", 10, |_| {
        format!(
            "EVAL return#cjson.encode(cjson.decode(ARGV[1])) 0 [{}0]",
            r#"{"id":7,"name":"user"},"#.repeat(n)
        )
    })
}
