//! The replicas of a stateless service compute jobs in rounds. Each replica is a worker, and one of
//! them is elected as the scheduler.
//!
//! | Key | Value | Written by |
//! |---|---|---|
//! | `app/rounds` | how many rounds each job needs | an operator |
//! | `app/jobs/NAME` | how many rounds the job has had | an operator, with 0; then its worker |
//! | `app/workers/ADDRESS` | nothing | each replica, while it runs |
//! | `app/assigned/NAME` | the address of a worker, and the fencing token | the scheduler |
//! | `app/owner/NAME` | the address of a worker | that worker, during a round |
//! | `app/permits/ID` | the name of the client | the semaphore, during a round |

use std::collections::BTreeMap;
use std::time::Duration;

use diskeyval_smol::{Bytes, Client, Error, Expect, Lock, MirrorView, Op};

/// The prefixes that the nodes have to allow: `--allow-client jobs=PREFIX` for each.
pub(crate) const PREFIXES: [&str; 2] = ["app/", "lock/7/app-"];

/// The lock of the scheduler.
const SCHEDULER: &str = "app-top";

/// So many rounds run at once.
pub(crate) const PERMITS: u64 = 2;

/// The work of a round must end within this time.
pub(crate) const LONGEST_ROUND: Duration = Duration::from_secs(1);

const TTL: Duration = Duration::from_secs(8);
const PAUSE: Duration = Duration::from_millis(300);

/// Runs a replica until the signal. `work` computes one round of a job, and may be asked to repeat
/// a round.
pub(crate) async fn serve(
    client: &Client,
    address: &str,
    signal: impl Future<Output = ()>,
    work: impl AsyncFn(&str, u64),
) -> Result<(), Error> {
    let mut signal = std::pin::pin!(signal);
    // The signal is looked at between two rounds, so that none is cut short.
    let worker = async {
        let mut plan = None;
        loop {
            if plan.is_none() {
                plan = client.mirror("app/").await.ok();
            }
            let next = plan.as_ref().and_then(|plan| Plan::of(&plan.view()).next_round(address));
            let has_worked = match next {
                Some(round) => run_round(client, address, round, &work).await.unwrap_or(false),
                None => false,
            };
            if client
                .within(if has_worked { PAUSE / 10 } else { PAUSE }, &mut signal)
                .await
                .is_some()
            {
                return Ok(());
            }
        }
    };
    tokio::select! {
        biased;
        done = worker => done,
        // All replicas have the same `id()`, so the address tells them apart.
        done = client.register(format!("app/workers/{address}"), "", TTL) => done,
        done = schedule(client) => done,
    }
}

/// Assigns the jobs whenever this replica is elected.
async fn schedule(client: &Client) -> Result<(), Error> {
    let mut campaign = client.campaign(SCHEDULER, TTL);
    while let Some(elected) = campaign.next().await {
        let lock = elected?;
        while !lock.is_lost() {
            // After an error, a new mirror shows whether the last write has had an effect.
            let _ = assign(client, &lock).await;
            lock.wait_lost(PAUSE).await;
        }
    }
    Ok(())
}

async fn assign(client: &Client, lock: &Lock) -> Result<(), Error> {
    let mut mirror = client.mirror("app/").await?;
    while !lock.is_lost() {
        for (job, worker) in Plan::of(&mirror.view()).new_assignments() {
            let assignment =
                Op::set(format!("app/assigned/{job}"), format!("{worker} {}", lock.token()));
            // The fence: this write may arrive after the next scheduler has been elected.
            if !client.batch([lock.check(), assignment]).await?.applied {
                return Ok(());
            }
        }
        client.within(TTL, mirror.changed()).await.transpose()?;
    }
    Ok(())
}

/// Runs a round of a job, unless another worker still has the job. Returns `true` if the round is
/// recorded.
async fn run_round(
    client: &Client,
    address: &str,
    (job, round): (String, u64),
    work: &impl AsyncFn(&str, u64),
) -> Result<bool, Error> {
    let Some(permit) = client.semaphore("app/", PERMITS, TTL).try_acquire().await? else {
        return Ok(false);
    };
    let (progress, owner) = (format!("app/jobs/{job}"), format!("app/owner/{job}"));
    let is_next = || Op::check(progress.clone(), Expect::value(round.to_string()));
    // The claim ends with the permit. The former worker of the job may not know yet that the job
    // has moved.
    let claim = Op::set(owner, address.to_owned()).expires(permit.lease()).only_if(Expect::Absent);
    // An answer may come late, so the time that is left counts, and not the answer.
    if !client.batch([is_next(), claim]).await?.applied
        || permit.lease().remaining() <= LONGEST_ROUND
    {
        return Ok(false);
    }
    work(&job, round).await;
    Ok(client.batch([is_next(), Op::set(progress.clone(), (round + 1).to_string())]).await?.applied)
}

/// The keys of the service at one revision.
#[derive(Default)]
struct Plan {
    rounds: u64,
    /// The finished rounds of each job.
    jobs: BTreeMap<String, u64>,
    workers: Vec<String>,
    assigned: BTreeMap<String, String>,
}

impl Plan {
    fn of(keys: &MirrorView<Bytes>) -> Plan {
        let mut plan = Plan::default();
        for (key, value) in keys.iter() {
            let (key, value) = (
                String::from_utf8_lossy(key),
                String::from_utf8_lossy(value.map_or(&[], |value| value)),
            );
            let first = value.split(' ').next().unwrap_or_default();
            match key.splitn(3, '/').collect::<Vec<_>>()[1..] {
                ["rounds"] => plan.rounds = first.parse().unwrap_or(0),
                ["jobs", job] => _ = plan.jobs.insert(job.into(), first.parse().unwrap_or(0)),
                ["workers", address] => plan.workers.push(address.into()),
                ["assigned", job] => _ = plan.assigned.insert(job.into(), first.into()),
                _ => {}
            }
        }
        plan
    }

    /// Deals the jobs to the workers in turn, and returns those that move.
    fn new_assignments(self) -> Vec<(String, String)> {
        let wanted = self.jobs.into_keys().zip(self.workers.into_iter().cycle());
        wanted.filter(|(job, worker)| self.assigned.get(job) != Some(worker)).collect()
    }

    /// Returns a job of this worker with its next round. The barrier: no job begins a round before
    /// all have finished the last one.
    fn next_round(self, address: &str) -> Option<(String, u64)> {
        let slowest = self.jobs.values().copied().min().filter(|slowest| *slowest < self.rounds)?;
        let is_own = |job: &String| self.assigned.get(job).is_some_and(|worker| worker == address);
        self.jobs.into_iter().find(|(job, round)| *round == slowest && is_own(job))
    }
}
