//! Any program as a child process.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::ops::{Deref, DerefMut};
use std::process::{Child, Command, ExitStatus, Output, Stdio};
use std::sync::mpsc::{self, Receiver};
use std::thread;
use std::time::{Duration, Instant};

#[cfg(unix)]
use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, kill_process, waitid};

use crate::layout::STARTING;
use crate::lock;

/// The interval between looks at a process that is to end. The standard library cannot wait with a
/// limit.
const LOOK: Duration = Duration::from_millis(5);

/// A child process. Dropping this value kills it, so a test that fails leaves no process.
pub struct Process(Child);

impl Process {
    /// Starts a program with the streams that the command names.
    pub fn start(command: &mut Command) -> io::Result<Process> {
        let _starting = lock(&STARTING);
        command.spawn().map(Process)
    }

    /// Starts a program with pipes for its three streams.
    pub fn start_piped(command: &mut Command) -> io::Result<Process> {
        Process::start(command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()))
    }

    /// Returns its id, for system calls.
    #[cfg(unix)]
    pub fn pid(&self) -> Pid {
        Pid::from_child(&self.0)
    }

    /// Sends a signal. After SIGSTOP, it returns when the process is suspended.
    #[cfg(unix)]
    pub fn signal(&self, signal: Signal) -> io::Result<()> {
        kill_process(self.pid(), signal)?;
        if signal == Signal::STOP {
            // Until one thread has taken the signal, the others still serve.
            let options = WaitIdOptions::STOPPED | WaitIdOptions::EXITED | WaitIdOptions::NOWAIT;
            rustix::io::retry_on_intr(|| waitid(WaitId::Pid(self.pid()), options))?;
        }
        Ok(())
    }

    /// Suspends or resumes the process. Only Unix can do that.
    pub fn set_frozen(&self, is_frozen: bool) -> io::Result<()> {
        #[cfg(unix)]
        return self.signal(if is_frozen { Signal::STOP } else { Signal::CONT });
        #[cfg(not(unix))]
        {
            let _ = is_frozen;
            Err(io::ErrorKind::Unsupported.into())
        }
    }

    /// Kills the process without warning, and returns when it has ended.
    pub fn kill(&mut self) {
        // It may have ended already.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }

    /// Waits until the process ends by itself. Returns `None` if that takes longer than `limit`.
    pub fn wait_for(&mut self, limit: Duration) -> Option<ExitStatus> {
        let began = Instant::now();
        loop {
            let status = self.0.try_wait().expect("a process of ours");
            if status.is_some() || began.elapsed() >= limit {
                return status;
            }
            thread::sleep(LOOK);
        }
    }

    /// Writes `input` to its stdin and closes that, reads its other pipes to their ends, and waits
    /// for the process. Returns `None`, and kills it, if that takes longer than `limit`.
    pub fn finish(mut self, input: &[u8], limit: Duration) -> Option<Output> {
        let began = Instant::now();
        let left = || limit.saturating_sub(began.elapsed());
        // Each pipe has a thread, since the process may block on any of them.
        let stdout = read_all(self.0.stdout.take());
        let stderr = read_all(self.0.stderr.take());
        if let Some(mut stdin) = self.0.stdin.take() {
            let input = input.to_vec();
            // A process may end without reading all of it.
            thread::spawn(move || stdin.write_all(&input));
        }
        let stdout = stdout.recv_timeout(left()).ok()?;
        let stderr = stderr.recv_timeout(left()).ok()?;
        Some(Output { status: self.wait_for(left())?, stdout, stderr })
    }
}

impl Deref for Process {
    type Target = Child;

    fn deref(&self) -> &Child {
        &self.0
    }
}

impl DerefMut for Process {
    fn deref_mut(&mut self) -> &mut Child {
        &mut self.0
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Returns the lines of a pipe as they come. A thread reads them, so the writer never blocks.
pub fn lines(pipe: impl Read + Send + 'static) -> Receiver<String> {
    let (sender, receiver) = mpsc::channel();
    let lines = BufReader::new(pipe).lines();
    thread::spawn(move || lines.map_while(Result::ok).try_for_each(|line| sender.send(line)));
    receiver
}

fn read_all(pipe: Option<impl Read + Send + 'static>) -> Receiver<Vec<u8>> {
    let (sender, receiver) = mpsc::channel();
    thread::spawn(move || {
        let mut bytes = Vec::new();
        if let Some(mut pipe) = pipe {
            // After an error, the caller gets what came before it.
            let _ = pipe.read_to_end(&mut bytes);
        }
        sender.send(bytes)
    });
    receiver
}

/// Ends this process together with its parent, even while its threads are frozen. The signal
/// depends on the thread that started the process, which is the main thread. If the parent has
/// ended before, the end of the orders shows that.
pub fn end_with_parent() -> io::Result<()> {
    cfg_select! {
        any(target_os = "linux", target_os = "android", target_os = "freebsd") => {
            Ok(rustix::process::set_parent_process_death_signal(Some(Signal::KILL))?)
        }
        // The kernel has no such signal. A frozen process ends after it continues.
        _ => Ok(()),
    }
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    const AGES: Duration = Duration::from_secs(60);

    fn shell(script: &str) -> Process {
        Process::start_piped(Command::new("sh").args(["-c", script])).expect("a shell")
    }

    #[test]
    fn more_than_a_pipe_holds_passes_in_all_directions() {
        let input = vec![b'x'; 1 << 20];
        let done = shell("head -c 200000 /dev/zero >&2; cat; exit 3")
            .finish(&input, AGES)
            .expect("it ends");
        assert_eq!((done.status.code(), done.stderr.len()), (Some(3), 200_000));
        assert!(done.stdout == input);
    }

    #[test]
    fn a_process_that_does_not_end_in_time_is_killed() {
        let process = shell("read never");
        let pid = process.pid();
        process.set_frozen(true).expect("it runs");
        assert!(process.finish(b"", Duration::ZERO).is_none());
        assert!(rustix::process::test_kill_process(pid).is_err());
    }
}
