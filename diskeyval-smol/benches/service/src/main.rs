//! One replica of a service: a store, and callers that use it. `compare.py` starts three, and sends
//! each a line of JSON for each [`Order`].

#[cfg(feature = "etcd")]
mod etcd;
#[cfg(feature = "hiqlite")]
mod hiqlite;
mod ours;
mod relay;

use std::sync::Arc;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};
use serde_json::json;

type Result<T = ()> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

const VALUE: &[u8] = &[b'v'; 100];
/// The key and the lock that all callers share.
const HOT: &str = "hot";

/// The only argument of the program.
#[derive(Deserialize)]
struct Setup {
    kind: String,
    /// 0, 1 or 2.
    replica: u16,
    /// The first of three ports between nodes. hiqlite and etcd use the next three, too.
    port: u16,
    /// Where peers are dialled: on 127.0.0.1, or at the relay.
    host: String,
    delay_ms: f64,
    durable: bool,
    /// The leader may answer reads by its lease.
    #[serde(default)]
    lease_reads: bool,
    dir: String,
    secret: String,
}

impl Setup {
    fn address(&self, nth: u16) -> String {
        format!("{}:{}", self.host, self.port + nth)
    }
}

#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Op {
    Set,
    Get,
    LeaseGet,
    /// Takes and releases a lock that nobody else wants.
    Lock,
    /// The same, but does not wait for the release.
    LockDrop,
    HotLock,
    /// Increments the shared counter by a function of the program.
    HotUpdate,
    /// Increments the shared counter by an operation of the store.
    HotAdd,
    /// Reads and increments two counters that nobody else uses.
    Transaction,
}

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Order {
    Status,
    /// Each caller repeats the operations, one at a time.
    Run {
        ops: Vec<Op>,
        callers: Vec<usize>,
        seconds: f64,
    },
    /// Apart from `Run`, so that printing does not count as processor time.
    Results,
}

#[derive(Serialize)]
struct Status {
    leads: bool,
    entries: Option<u64>,
    fsyncs: Option<u64>,
}

#[derive(Default, Serialize)]
struct Results {
    micros: Vec<u128>,
    errors: Vec<String>,
}

trait Store: Send + Sync + 'static {
    /// Each caller needs a thread.
    const BLOCKS: bool = false;
    fn call(&self, op: Op, caller: usize, key: String) -> impl Future<Output = Result> + Send;
    async fn status(&self) -> Result<Status>;
}

fn incremented(value: Option<&[u8]>) -> String {
    let number = value.and_then(|value| str::from_utf8(value).ok()?.parse::<u64>().ok());
    (number.unwrap_or(0) + 1).to_string()
}

fn pair(key: &str) -> [String; 2] {
    [format!("a/{key}"), format!("b/{key}")]
}

async fn call_until(store: Arc<impl Store>, ops: Vec<Op>, caller: usize, end: Instant) -> Results {
    let mut results = Results::default();
    for nth in (caller..).take_while(|_| Instant::now() < end) {
        let (key, began) = (format!("key/{caller:06}/{:05}", nth % 16), Instant::now());
        match store.call(ops[nth % ops.len()], caller, key).await {
            Ok(()) => results.micros.push(began.elapsed().as_micros()),
            Err(error) => results.errors.push(error.to_string()),
        }
    }
    results
}

async fn run<S: Store>(
    store: &Arc<S>,
    ops: &[Op],
    callers: &[usize],
    end: Instant,
) -> Vec<Results> {
    let mut tasks = tokio::task::JoinSet::new();
    for caller in callers {
        let calls = call_until(store.clone(), ops.to_vec(), *caller, end);
        match S::BLOCKS {
            true => tasks.spawn_blocking(|| tokio::runtime::Handle::current().block_on(calls)),
            false => tasks.spawn(calls),
        };
    }
    tasks.join_all().await
}

async fn serve(store: impl Store) -> Result {
    let (store, mut results) = (Arc::new(store), Vec::new());
    // This blocks the main thread, which is no worker of tokio.
    for line in std::io::stdin().lines() {
        let answer = match serde_json::from_str(&line?)? {
            Order::Status => json!(store.status().await?),
            Order::Results => json!(results),
            Order::Run { ops, callers, seconds } => {
                let began = Instant::now();
                results =
                    run(&store, &ops, &callers, began + Duration::from_secs_f64(seconds)).await;
                json!(began.elapsed().as_secs_f64())
            }
        };
        println!("{answer}");
    }
    Ok(())
}

#[tokio::main]
async fn main() -> Result {
    let setup: Setup =
        serde_json::from_str(&std::env::args().nth(1).ok_or("compare.py starts this program")?)?;
    match setup.kind.as_str() {
        "relay" => relay::run(&setup),
        "tokio" => serve(ours::on_smol(&setup).await?).await,
        "tokio-driver" => serve(ours::on_tokio(&setup).await?).await,
        "blocking" => serve(ours::on_mio(&setup)?).await,
        #[cfg(feature = "hiqlite")]
        "hiqlite" | "hiqlite-lazy" => serve(hiqlite::start(&setup).await?).await,
        #[cfg(feature = "etcd")]
        "etcd" => serve(etcd::connect(&setup).await?).await,
        other => Err(format!("this build has no contender {other}").into()),
    }
}
