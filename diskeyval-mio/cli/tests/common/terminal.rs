//! A terminal, from the side of its user.

use std::fs::File;
use std::io::{Read, Write};
use std::process::Command;
use std::sync::mpsc::{self, Receiver};
use std::thread;

use diskeyval_processes::Process;
use rustix::process::{Pid, Signal, kill_process};
use rustix::pty::{OpenptFlags, grantpt, ioctl_tiocgptpeer, openpt, unlockpt};

use super::{PATIENCE, text};

/// Opens a terminal. Returns the user's end of it, and that of programs.
pub(crate) fn terminal() -> (File, File) {
    // It must not become the terminal of this process.
    let flags = OpenptFlags::RDWR | OpenptFlags::NOCTTY;
    let ours = openpt(flags | OpenptFlags::CLOEXEC).expect("a terminal");
    grantpt(&ours).and_then(|()| unlockpt(&ours)).expect("a terminal");
    let theirs = ioctl_tiocgptpeer(&ours, flags | OpenptFlags::CLOEXEC).expect("a terminal");
    (ours.into(), theirs.into())
}

/// What a terminal shows.
pub(crate) struct Screen {
    shown: Receiver<String>,
    /// What was shown, and not removed.
    pub(crate) text: String,
}

impl Screen {
    pub(crate) fn of(terminal: &File) -> Screen {
        let mut terminal = terminal.try_clone().expect("a terminal");
        let (sender, shown) = mpsc::channel();
        thread::spawn(move || {
            let mut chunk = [0; 4096];
            while let Ok(count @ 1..) = terminal.read(&mut chunk) {
                if sender.send(text(&chunk[..count])).is_err() {
                    break;
                }
            }
        });
        Screen { shown, text: String::new() }
    }

    /// Waits until something more is shown. `what` is expected.
    pub(crate) fn read_on(&mut self, what: &str) {
        let more = self.shown.recv_timeout(PATIENCE);
        self.text += &more.unwrap_or_else(|_| panic!("no {what:?} in {:?}", self.text));
    }

    pub(crate) fn wait_for(&mut self, what: &str) {
        while !self.text.contains(what) {
            self.read_on(what);
        }
    }
}

/// An interactive shell in a terminal of its own.
pub(crate) struct Shell {
    _process: Process,
    terminal: File,
    screen: Screen,
    /// A job that has to end with the test.
    pub(crate) job: Option<Pid>,
}

impl Shell {
    /// Only a session that has a terminal has a foreground and a background. Where there is no
    /// `setsid`, there is no shell.
    pub(crate) fn open() -> Option<Shell> {
        let (terminal, theirs) = terminal();
        let end = || theirs.try_clone().expect("a terminal");
        let mut command = Command::new("setsid");
        command
            .args(["--ctty", "sh", "-i"])
            .env_remove("ENV")
            .env("LC_ALL", "C")
            .env("TERM", "xterm")
            .env("PS1", "$ ");
        let process = Process::start(command.stdin(end()).stdout(end()).stderr(end())).ok()?;
        let screen = Screen::of(&terminal);
        Some(Shell { _process: process, terminal, screen, job: None })
    }

    pub(crate) fn types(&mut self, line: &str) {
        self.presses(&format!("{line}\n"));
    }

    /// Waits for a prompt, and types a line.
    pub(crate) fn answers(&mut self, prompt: &str, line: &str) {
        self.screen.wait_for(prompt);
        self.screen.text.clear();
        self.types(line);
    }

    pub(crate) fn presses(&mut self, keys: &str) {
        self.terminal.write_all(keys.as_bytes()).expect("a terminal");
    }

    /// Waits until this is shown, and returns the rest of its line.
    pub(crate) fn shows(&mut self, what: &str) -> String {
        loop {
            let found =
                self.screen.text.split_once(what).and_then(|(_, rest)| rest.split_once('\n'));
            if let Some((line, rest)) = found {
                let line = line.trim_end().to_owned();
                self.screen.text = rest.to_owned();
                return line;
            }
            self.screen.read_on(what);
        }
    }
}

impl Drop for Shell {
    fn drop(&mut self) {
        if let Some(job) = self.job {
            let _ = kill_process(job, Signal::KILL);
        }
    }
}
