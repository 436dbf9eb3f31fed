//! Remote callers of one part, for `diskeyval-sim/lab/scripts/parts.py`.
//!
//! `parts_load ADDRESS SECRET_FILE PART WAITING SECONDS` prints the operations in a second. `PART`
//! is `limiter`, `shares`, `queue`, `delayed` or `consumer`. `WAITING` is the number of subjects,
//! jobs or entries.

#![expect(clippy::print_stdout, reason = "a script reads the answer")]

use std::cell::Cell;
use std::time::{Duration, Instant};

use diskeyval_smol::{Client, ClientConfig, Error, Op};
use smol::LocalExecutor;

const CALLERS: u64 = 24;
const HOUR: Duration = Duration::from_secs(3600);

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let arguments = Vec::from_iter(std::env::args().skip(1));
    let [address, secret, part, waiting, seconds] = &arguments[..] else {
        return Err("the arguments are ADDRESS SECRET_FILE PART WAITING SECONDS".into());
    };
    let (host, port) = address.split_once(':').ok_or("an address is HOST:PORT")?;
    let config = ClientConfig::new("web")?.secret_file(secret).node(host, port.parse()?)?;
    let (waiting, time) = (waiting.parse()?, Duration::from_secs(seconds.parse()?));
    let rate = smol::block_on(async {
        let client = Client::connect(config).await?.with_timeout(HOUR);
        let prefix = format!("{:x}/", client.random_id() >> 96);
        let rate = measure(&client, &prefix, part, waiting, time).await?;
        client.delete_range(diskeyval_smol::KeyRange::prefix(prefix)).await?;
        Ok::<_, Box<dyn std::error::Error>>(rate)
    })?;
    println!("{rate:.0}");
    Ok(())
}

async fn measure(
    client: &Client,
    prefix: &str,
    part: &str,
    waiting: u64,
    time: Duration,
) -> Result<f64, Error> {
    let fill = async |op: &dyn Fn(u64) -> Op, count: u64| {
        for first in (0..count).step_by(1000) {
            _ = client.batch(Vec::from_iter((first..count.min(first + 1000)).map(op))).await?;
        }
        Ok::<_, Error>(())
    };
    let (prefix, body) = (prefix.to_owned(), vec![b'x'; 100]);
    if let "limiter" | "shares" = part {
        let share = if part == "shares" { 20 } else { 1 };
        let limiter = client.limiter(prefix, 1_000_000_000, 1000 * HOUR).share(share);
        let turn = Cell::new(0_u64);
        let ask = async || {
            // The factor is prime, so all subjects take turns, and in no sorted order.
            let subject = turn.replace(turn.get() + 1) * 7919 % waiting;
            assert!(limiter.try_acquire(subject.to_string(), 1).await?.is_granted());
            Ok(1)
        };
        rate(CALLERS, || turn.get() >= waiting, &ask).await?;
        return rate(CALLERS, after(time), ask).await;
    }
    if part == "consumer" {
        let append = |_| Op::append(prefix.clone(), body.clone());
        fill(&append, waiting).await?;
        let consumer = client.consumer(prefix.clone(), "reader").await?.trimming();
        let consumer = smol::lock::Mutex::new(consumer);
        // Each entry is replaced, so that as many wait.
        return rate(1, after(time), async || {
            let entries = consumer.lock().await.next().await?;
            let count = entries.pairs().len() as u64;
            Ok(if entries.ack((0..count).map(append)).await? { count } else { 0 })
        })
        .await;
    }
    let queue = client.queue(prefix);
    let push = |_| queue.push_op(body.clone());
    if part == "delayed" {
        let later = queue.at(client.cluster_time().await? + HOUR);
        fill(&|_| later.push_op(body.clone()), waiting).await?;
    }
    fill(&push, if part == "delayed" { 1000 } else { waiting }).await?;
    rate(CALLERS, after(time), async || Ok(queue.next().await?.ack([push(0)]).await?.into())).await
}

fn after(time: Duration) -> impl Fn() -> bool {
    let end = Instant::now() + time;
    move || Instant::now() >= end
}

/// Lets callers repeat a call, which returns the number of its operations.
async fn rate(
    callers: u64,
    has_ended: impl Fn() -> bool,
    call: impl AsyncFn() -> Result<u64, Error>,
) -> Result<f64, Error> {
    let (began, done) = (Instant::now(), Cell::new(0));
    let caller = async || {
        while !has_ended() {
            let count = call().await?;
            done.update(|done| done + count);
        }
        Ok::<_, Error>(())
    };
    let executor = LocalExecutor::new();
    for task in Vec::from_iter((0..callers).map(|_| executor.spawn(caller()))) {
        executor.run(task).await?;
    }
    Ok(done.get() as f64 / began.elapsed().as_secs_f64())
}
