//! A job queue with leases: a worker on each node takes jobs, does them, and records that in the
//! store.
//!
//! Each job is one key. It is absent at first, then `taken by n2`, then `done by n2`. A worker
//! takes a job by a compare-and-set, whose revision is its **fencing token**: the worker owns the
//! job as long as the key has this revision. If the worker crashes, another one takes the job after
//! it has seen the same revision several times.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use diskeyval_sim::observe::Violation;
use diskeyval_sim::program::{
    Answer, Change, Event, Expect, Hands, Outcome, Program, Ticket, Versioned,
};

/// The number of jobs. A new one arrives every half second.
const JOBS: u64 = 20;
const EVERY_NANOS: u64 = 500_000_000;

/// How long a job takes.
const WORK: Duration = Duration::from_millis(200);

/// How often an idle worker checks a job, and how many times it has to see the same owner before it
/// takes the job over. It counts checks and does not measure time, since clocks may jump.
const LOOK: Duration = Duration::from_millis(50);
const LOOKS: u32 = 10;

/// How a worker records that a job is done. This is the only difference between the program with
/// the bug and the correct one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Completion {
    /// By a plain set. This is the bug: another worker may own the job by now.
    Careless,
    /// By a compare-and-set that expects the fencing token. It has no effect if another worker owns
    /// the job by now.
    Fenced,
}

/// The workers, and the state of the jobs outside the cluster.
pub(crate) struct JobQueue {
    completion: Completion,
    /// The memory of each worker, which is lost when its node crashes.
    workers: BTreeMap<usize, Worker>,
    /// The revision at which each job was first done, and its value then. This is outside the
    /// cluster, so it survives crashes.
    done: BTreeMap<String, (u64, String)>,
    /// The first violation that was found.
    wrong: Option<Violation>,
}

#[derive(Default)]
struct Worker {
    doing: Doing,
    job: u64,
    /// The ticket of its last request.
    asked: Option<Ticket>,
    /// Jobs that it has seen as done.
    done: BTreeSet<u64>,
    /// Jobs that it has seen as taken, with the revision, and how many times it has seen that.
    taken: BTreeMap<u64, (u64, u32)>,
}

/// The current activity of a worker.
#[derive(Clone, Copy, Default)]
enum Doing {
    #[default]
    Nothing,
    Looking,
    Taking,
    /// It owns the job, with this fencing token.
    Working(u64),
    Completing,
}

/// The timers of a worker.
const TAG_LOOK: u64 = 0;
const TAG_WORKED: u64 = 1;

impl Program for JobQueue {
    fn up(&mut self, hands: &mut Hands<'_, '_>, node: usize) {
        self.workers.insert(node, Worker::default());
        hands.wake_node_in(node, LOOK, TAG_LOOK);
    }

    fn down(&mut self, _: &mut Hands<'_, '_>, node: usize) {
        self.workers.remove(&node);
    }

    fn wake_node(&mut self, hands: &mut Hands<'_, '_>, node: usize, tag: u64) {
        let Some(worker) = self.workers.get_mut(&node) else { return };
        if tag == TAG_WORKED {
            return worker.complete(hands, node, self.completion);
        }
        hands.wake_node_in(node, LOOK, TAG_LOOK);
        if let Doing::Nothing = worker.doing {
            worker.look(hands, node);
        }
    }

    fn answered(
        &mut self,
        hands: &mut Hands<'_, '_>,
        node: usize,
        ticket: Ticket,
        answer: &Answer,
    ) {
        let Some(worker) = self.workers.get_mut(&node) else { return };
        if worker.asked != Some(ticket) {
            return;
        }
        match (worker.doing, answer) {
            (Doing::Looking, Answer::Read(Ok(found))) => {
                worker.take(hands, node, found.as_ref());
                // A restarted node does not report its former changes again, so a job may be seen
                // as done only by a read.
                if let Some(found) = found.as_ref().filter(|found| found.value.starts_with(b"done"))
                {
                    let value = String::from_utf8_lossy(&found.value).into_owned();
                    self.done.entry(key(worker.job)).or_insert((found.revision, value));
                }
            }
            (Doing::Taking, Answer::Written(Ok(Outcome::Swapped { revision }))) => {
                hands.say(node, || format!("works on job {}, token {revision}", worker.job));
                hands.wake_node_in(node, WORK, TAG_WORKED);
                worker.doing = Doing::Working(*revision);
            }
            // The request was refused, another worker was faster, or the outcome is unknown: the
            // next check shows that.
            _ => worker.doing = Doing::Nothing,
        }
    }

    /// Every node reports every change in order, except for those from before its restart. A job
    /// that is done must not change again, or it was done twice.
    fn event(&mut self, _: &mut Hands<'_, '_>, _: usize, event: &Event) {
        let Event::Change(Change { key, value: Some(value), revision }) = event else { return };
        let [job, now] = [key, value].map(|bytes| String::from_utf8_lossy(bytes).into_owned());
        match self.done.get(&job) {
            Some((before, was)) if revision > before => {
                let what = format!(
                    "{job} was {was} at revision {before}, and {now} at revision {revision}"
                );
                self.wrong.get_or_insert(Violation::new("DONE-ONCE", what));
            }
            None if now.starts_with("done") => drop(self.done.insert(job, (*revision, now))),
            _ => {}
        }
    }

    fn check(&self) -> Result<(), Violation> {
        self.wrong.clone().map_or(Ok(()), Err)
    }

    /// In the end all jobs are done, whichever workers have crashed.
    fn done(&self) -> bool {
        self.done.len() as u64 == JOBS
    }
}

impl Worker {
    /// Checks one of the jobs that have arrived and are not done, as far as the worker knows.
    fn look(&mut self, hands: &mut Hands<'_, '_>, node: usize) {
        let come = JOBS.min(hands.now.0 / EVERY_NANOS);
        let open: Vec<u64> = (0..come).filter(|job| !self.done.contains(job)).collect();
        if open.is_empty() {
            return;
        }
        self.job = *hands.choices().pick(&open);
        self.asked = hands.get(node, key(self.job));
        self.doing = Doing::Looking;
    }

    /// Takes a job that is free, or whose owner seems to have crashed.
    fn take(&mut self, hands: &mut Hands<'_, '_>, node: usize, found: Option<&Versioned>) {
        self.doing = Doing::Nothing;
        let expect = match found {
            None => Expect::Absent,
            Some(found) if found.value.starts_with(b"done") => {
                self.done.insert(self.job);
                return;
            }
            Some(found) => {
                let (revision, looks) = self.taken.entry(self.job).or_default();
                *looks = if *revision == found.revision { *looks + 1 } else { 1 };
                *revision = found.revision;
                if *looks < LOOKS {
                    return;
                }
                Expect::Revision(found.revision)
            }
        };
        self.asked =
            hands.compare_and_set(node, key(self.job), expect, format!("taken by n{}", node + 1));
        self.doing = Doing::Taking;
    }

    /// Records that the job is done.
    fn complete(&mut self, hands: &mut Hands<'_, '_>, node: usize, completion: Completion) {
        let Doing::Working(token) = self.doing else { return };
        let (key, value) = (key(self.job), format!("done by n{}", node + 1));
        self.asked = match completion {
            Completion::Careless => hands.set(node, key, value),
            Completion::Fenced => hands.compare_and_set(node, key, Expect::Revision(token), value),
        };
        self.doing = Doing::Completing;
    }
}

impl JobQueue {
    /// Creates a queue without any finished jobs.
    pub(crate) fn new(completion: Completion) -> JobQueue {
        JobQueue { completion, workers: BTreeMap::new(), done: BTreeMap::new(), wrong: None }
    }
}

fn key(job: u64) -> String {
    format!("job {job}")
}
