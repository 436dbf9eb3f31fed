//! A child process that takes requests, from the side of its parent.

use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, Write};
use std::process::{ChildStdin, ChildStdout, Command, ExitStatus, Stdio};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread;
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::parent::{Line, Request};
use super::{Process, lock};

/// A child process. Dropping this value ends it.
pub struct Child {
    process: Mutex<Process>,
    input: Mutex<ChildStdin>,
    waiting: Arc<Mutex<Waiting>>,
    /// Closed when all output of the process was read.
    end: Mutex<Receiver<!>>,
}

/// Requests without an answer.
#[derive(Default)]
struct Waiting {
    last: u64,
    /// There will be no more answers.
    over: bool,
    answers: BTreeMap<u64, HandOver>,
}

/// Passes an answer to its receiver, if it has the expected type.
type HandOver = Box<dyn FnOnce(Value) -> serde_json::Result<()> + Send>;

impl Child {
    /// Starts a process whose program calls [`requests`](super::requests), which returns `setup`
    /// there. Passes its reports to `heard`, and `None` at the end.
    ///
    /// # Errors
    /// The program cannot be started.
    pub fn start<E: DeserializeOwned + 'static>(
        program: &mut Command,
        setup: &impl Serialize,
        heard: impl FnMut(Option<E>) + Send + 'static,
    ) -> io::Result<Child> {
        let mut process = Process::start(program.stdin(Stdio::piped()).stdout(Stdio::piped()))?;
        let input = process.stdin.take().expect("it is piped");
        let output = process.stdout.take().expect("it is piped");
        let waiting = Arc::new(Mutex::new(Waiting::default()));
        let (reads, end) = mpsc::channel();
        let child = Child {
            process: Mutex::new(process),
            input: Mutex::new(input),
            waiting: waiting.clone(),
            end: Mutex::new(end),
        };
        thread::Builder::new().name("child-output".into()).spawn(move || {
            let _reads = reads;
            read(output, &waiting, heard);
        })?;
        child.write(setup);
        Ok(child)
    }

    /// Sends a request. The returned channel receives the answer. If the process ends before, the
    /// channel is closed without one.
    pub fn ask<A: DeserializeOwned + Send + 'static>(&self, what: &impl Serialize) -> Receiver<A> {
        let (sender, answer) = mpsc::channel();
        let mut waiting = lock(&self.waiting);
        if waiting.over {
            return answer;
        }
        waiting.last += 1;
        let number = waiting.last;
        let hand_over = move |answer| {
            // The receiver may have been dropped.
            let _ = sender.send(serde_json::from_value(answer)?);
            Ok(())
        };
        waiting.answers.insert(number, Box::new(hand_over));
        drop(waiting);
        self.write(&Request { number, what });
        answer
    }

    /// Writes a line. If that fails, the process has ended, and the end of its output shows that.
    fn write(&self, line: &impl Serialize) {
        let mut line = serde_json::to_vec(line).expect("plain data");
        line.push(b'\n');
        let _ = lock(&self.input).write_all(&line);
    }

    /// Returns the process, for signals.
    pub fn process(&self) -> MutexGuard<'_, Process> {
        lock(&self.process)
    }

    /// Kills the process without warning. Returns when it has ended, and `heard` has received all
    /// its reports.
    pub fn kill(&self) {
        self.process().kill();
        let _ended = lock(&self.end).recv();
    }

    /// Waits until the process has ended by itself, and `heard` has received all its reports.
    /// Returns `None` if that takes longer than `limit`.
    pub fn wait(&self, limit: Duration) -> Option<ExitStatus> {
        match lock(&self.end).recv_timeout(limit) {
            Err(RecvTimeoutError::Timeout) => None,
            Err(RecvTimeoutError::Disconnected) => {
                Some(lock(&self.process).wait().expect("a process of ours"))
            }
        }
    }
}

impl Drop for Child {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Reads the output of a process until it ends.
fn read<E: DeserializeOwned>(
    output: ChildStdout,
    waiting: &Mutex<Waiting>,
    mut heard: impl FnMut(Option<E>),
) {
    let mut output = BufReader::with_capacity(64 << 10, output);
    let mut line = Vec::new();
    let mut understood = Ok(());
    // A killed process may leave an incomplete last line.
    while understood.is_ok() && output.read_until(b'\n', &mut line).is_ok() && line.ends_with(b"\n")
    {
        understood = serde_json::from_slice(&line).and_then(|line| match line {
            Line::Event(event) => {
                heard(Some(event));
                Ok(())
            }
            Line::Answer(number, answer) => {
                let hand_over = lock(waiting).answers.remove(&number);
                hand_over.map_or(Ok(()), |hand_over| hand_over(answer))
            }
        });
        if understood.is_ok() {
            line.clear();
        }
    }
    heard(None);
    let mut waiting = lock(waiting);
    waiting.over = true;
    waiting.answers.clear();
    drop(waiting);
    if let Err(error) = understood {
        let line = String::from_utf8_lossy(&line);
        panic!(
            "the standard output of a child is for lines to its parent alone: {error}: {line:.200}"
        );
    }
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    const AGES: Duration = Duration::from_secs(60);

    /// Starts a shell as a child. Returns it with its reports.
    fn shell(script: &str) -> (Child, Receiver<Option<u32>>) {
        let (sender, events) = mpsc::channel();
        let heard = move |event| sender.send(event).expect("the test listens");
        let mut program = Command::new("sh");
        (Child::start(program.args(["-c", script]), &"setup", heard).expect("a shell"), events)
    }

    #[test]
    fn answers_reach_their_requests_and_an_incomplete_line_is_ignored() {
        let (child, events) = shell(
            r#"read setup; read first; read second; read third
            echo '{"Event":7}'; echo '{"Answer":[2,"b"]}'; echo '{"Answer":[1,"a"]}'
            printf '{"Event":8}'"#,
        );
        let [first, second, third] = [(); 3].map(|()| child.ask::<String>(&()));
        assert_eq!(first.recv().as_deref(), Ok("a"));
        assert_eq!(second.recv().as_deref(), Ok("b"));
        assert!(third.recv().is_err(), "it has ended without an answer");
        assert_eq!(events.iter().collect::<Vec<_>>(), [Some(7), None]);
        assert!(child.wait(AGES).is_some_and(|status| status.success()));
        assert!(child.ask::<String>(&()).recv().is_err(), "nobody is there");
    }

    #[test]
    fn kill_returns_after_all_reports_were_received() {
        let (child, events) = shell(r#"echo '{"Event":7}'; read setup; read never"#);
        assert_eq!(events.recv(), Ok(Some(7)));
        assert!(child.wait(Duration::ZERO).is_none(), "it waits for a request");
        child.kill();
        assert_eq!(events.try_iter().collect::<Vec<_>>(), [None]);
        assert!(child.wait(AGES).is_some_and(|status| !status.success()));
    }
}
