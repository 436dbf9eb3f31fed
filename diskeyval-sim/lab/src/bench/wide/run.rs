//! Takes the times of one group of cases, at one size.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::Duration;

use diskeyval_host::command::{Command, Conversation, Operator, Piece};
use diskeyval_host::store::Store;
use diskeyval_host::wait;
use rustix::time::{ClockId, clock_gettime};

use super::Outcome;
use super::setups::Target;

/// How many Redis requests are sent before their replies are read.
const PIPELINE: usize = 1000;

pub(super) struct Timed {
    pub(super) name: &'static str,
    pub(super) ms: f64,
    pub(super) wait_ms: f64,
}

impl Timed {
    pub(super) fn least(self, other: Option<Timed>) -> Timed {
        let Some(other) = other else { return self };
        Timed { ms: self.ms.min(other.ms), wait_ms: self.wait_ms.min(other.wait_ms), ..self }
    }
}

pub(super) struct Run {
    pub(super) n: usize,
    target: Target,
    timed: Vec<Timed>,
}

fn millis_of(clock: ClockId) -> f64 {
    Duration::try_from(clock_gettime(clock)).unwrap_or_default().as_secs_f64() * 1e3
}

impl Run {
    pub(super) fn new(target: Target, n: usize) -> Run {
        Run { n, target, timed: Vec::new() }
    }

    pub(super) fn finish(self) -> Vec<Timed> {
        self.timed
    }

    /// Returns the processor time so far, in milliseconds.
    fn used(&self) -> Outcome<f64> {
        let Some(server) = &self.target.server else {
            let of_client =
                self.target.redis.as_ref().map_or(0.0, |_| millis_of(ClockId::ThreadCPUTime));
            return Ok(millis_of(ClockId::ProcessCPUTime) - of_client);
        };
        let of_thread = |task: std::io::Result<fs::DirEntry>| -> Outcome<f64> {
            let stat = fs::read_to_string(task?.path().join("schedstat"))?;
            Ok(stat.split(' ').next().unwrap_or_default().parse::<f64>()? / 1e6)
        };
        fs::read_dir(format!("/proc/{}/task", server.id()))?.map(of_thread).sum()
    }

    /// Times calls, and returns their result.
    pub(super) fn time<T>(
        &mut self,
        name: &'static str,
        calls: impl AsyncFnOnce(&Store<()>) -> Outcome<T>,
    ) -> Outcome<T> {
        let (Target { store, node, .. }, (stop, stopped)) = (&self.target, mpsc::channel::<()>());
        let probe = move || {
            let mut longest = 0.0_f64;
            loop {
                let before = millis_of(ClockId::ProcessCPUTime);
                // Only the time of the answer matters.
                let _ = wait(node.view());
                longest = longest.max(millis_of(ClockId::ProcessCPUTime) - before);
                if stopped.recv_timeout(Duration::from_millis(20)) != Err(RecvTimeoutError::Timeout)
                {
                    return longest;
                }
            }
        };
        let before = self.used()?;
        let (result, wait_ms) = thread::scope(|scope| {
            let (probe, result) = (scope.spawn(probe), wait(calls(store)));
            drop(stop);
            (result, probe.join().unwrap_or(f64::NAN))
        });
        self.timed.push(Timed { name, ms: self.used()? - before, wait_ms });
        result.map_err(|error| format!("{name}: {error}").into())
    }

    /// Times a call for each number below `count`, one after the other.
    pub(super) fn each<T>(
        &mut self,
        name: &'static str,
        count: usize,
        mut call: impl AsyncFnMut(&Store<()>, usize) -> Outcome<T>,
    ) -> Outcome<Vec<T>> {
        self.time(name, async |store| {
            let mut results = Vec::new();
            for number in 0..count {
                results.push(call(store, number).await?);
            }
            Ok(results)
        })
    }

    /// Times a call for each number below N, each on a thread of its own.
    pub(super) fn together(
        &mut self,
        name: &'static str,
        call: impl AsyncFn(&Store<()>) -> Outcome + Sync,
    ) -> Outcome {
        let n = self.n;
        self.time(name, async |store| {
            thread::scope(|scope| {
                let threads = Vec::from_iter((0..n).map(|_| scope.spawn(|| wait(call(store)))));
                threads
                    .into_iter()
                    .try_for_each(|thread| thread.join().map_err(|_| "a caller has panicked")?)
            })
        })
    }

    /// Times a line of the control socket, without the process and that socket. A client leaves out
    /// what its own calls cannot do.
    pub(super) fn command(
        &mut self,
        name: &'static str,
        times: usize,
        line: &str,
        is_refused: bool,
    ) -> Outcome {
        let command = Command::of_line(line.as_bytes())?;
        let is_client = self.target.store.as_ref().is_client();
        let once = async |store: &Store<()>, _| {
            let mut conversation = Conversation::with(Operator::of(store));
            let mut piece = conversation.begin(command.clone(), &|| true);
            while let Piece::Chunk(_) = piece {
                piece = conversation.next_piece();
            }
            match piece {
                Piece::End(end) if end.is_ok() != is_refused => Ok(()),
                other => Err(format!("{other:.200?}").into()),
            }
        };
        if is_client && !command.is_for_clients() {
            return Ok(());
        }
        self.each(name, times, once).map(drop)
    }

    /// Times Redis requests in a pipeline, one for each number below `count`. A text can have
    /// several, one a line.
    pub(super) fn redis(
        &mut self,
        name: &'static str,
        count: usize,
        request: impl Fn(usize) -> String,
    ) -> Outcome {
        let mut socket = self.target.redis.as_ref().ok_or("no Redis port")?.try_clone()?;
        let mut replies = BufReader::new(socket.try_clone()?).lines();
        self.time(name, async |_| {
            for first in (0..count).step_by(PIPELINE) {
                let texts = (first..count.min(first + PIPELINE))
                    .map(&request)
                    .chain(["ECHO the-end".into()]);
                let encoded: String =
                    texts.map(|text| text.lines().map(encode).collect::<String>()).collect();
                socket.write_all(encoded.as_bytes())?;
                loop {
                    match replies.next().ok_or("disconnected")?? {
                        line if line.starts_with('-') => return Err(line.into()),
                        line if line == "the-end" => break,
                        _ => {}
                    }
                }
            }
            Ok(())
        })
    }
}

/// Encodes a request whose words are separated by spaces.
fn encode(request: &str) -> String {
    let words = request.split(' ').map(|word| format!("${}\r\n{word}\r\n", word.len()));
    format!("*{}\r\n{}", request.split(' ').count(), words.collect::<String>())
}
