//! The processes of a command: its own, and all that it has started, except daemons with a session
//! of their own. A session that `su -c` has started is no daemon.
//!
//! A command stays in the process group of its caller. Otherwise it would lose the terminal, or
//! take it from the rest of a pipeline and from the calling script. So its processes are found by
//! their parents, in `/proc`. Without that, only its own one is known.

use std::collections::{BTreeMap, BTreeSet};
use std::{fs, mem};

use rustix::io::Errno;
use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, getpid, getppid, kill_process, waitid};

use crate::log;

/// The signals that ask a command to end.
pub(super) const ENDING: [Signal; 4] = [Signal::HUP, Signal::INT, Signal::QUIT, Signal::TERM];

/// How often to look for processes that were started while a signal was sent.
const ROUNDS: usize = 8;

/// Programs that pass the dispositions of signals on unchanged.
const SHELLS: [&str; 8] = ["sh", "ash", "bash", "dash", "ksh", "mksh", "zsh", "busybox"];

/// Programs that wait for a command, but run it in a session of its own, to keep it from the
/// terminal.
const USER_SWITCHES: [&[u8]; 2] = [b"su", b"runuser"];

/// A process, as `/proc` shows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Process {
    pub(super) id: i32,
    parent: i32,
    pub(super) group: i32,
    pub(super) session: i32,
    /// Its parent has not collected it yet.
    has_ended: bool,
    /// Its name is one of [`USER_SWITCHES`].
    switches_user: bool,
    /// Sets of signals, with the lowest bit for signal 1.
    ignored: u64,
    caught: u64,
}

impl Process {
    fn read(id: i32) -> Option<Process> {
        Process::parse(id, &fs::read(format!("/proc/{id}/stat")).ok()?)
    }

    fn parse(id: i32, stat: &[u8]) -> Option<Process> {
        // The name comes before, in parentheses, and may have any bytes.
        let name_start = stat.iter().position(|byte| *byte == b'(')? + 1;
        let name_end = stat.iter().rposition(|byte| *byte == b')')?;
        let fields = str::from_utf8(&stat[name_end + 1..]).ok()?;
        let fields: Vec<&str> = fields.split_ascii_whitespace().collect();
        // The numbers are those of proc_pid_stat(5).
        let field = |number: usize| fields.get(number - 3).copied();
        Some(Process {
            id,
            parent: field(4)?.parse().ok()?,
            group: field(5)?.parse().ok()?,
            session: field(6)?.parse().ok()?,
            has_ended: matches!(field(3)?, "Z" | "X") && field(20)? == "1",
            switches_user: USER_SWITCHES.contains(&stat.get(name_start..name_end)?),
            ignored: field(33)?.parse().ok()?,
            caught: field(34)?.parse().ok()?,
        })
    }

    pub(super) fn ignores(&self, signal: Signal) -> bool {
        self.ignored & bit(signal) != 0
    }
}

fn bit(signal: Signal) -> u64 {
    1 << (signal.as_raw() - 1)
}

/// Finds the processes of the command that this process starts.
pub(super) struct Descendants {
    /// Children from before this program was executed, such as the `tee` in `> >(tee log)`.
    inherited: BTreeSet<i32>,
    /// The sessions that `su` or `runuser` has started for the command. They are remembered,
    /// because a signal ends that program first, and its orphans then look like daemons.
    switched_sessions: BTreeSet<i32>,
    /// The user knows that a process cannot be signalled.
    has_warned: bool,
}

impl Descendants {
    /// Makes this process the parent of the orphans among its descendants. Call this before the
    /// command is started.
    pub(super) fn adopt() -> Descendants {
        // If this fails, orphans are not found.
        #[cfg(target_os = "linux")]
        let _ = rustix::process::set_child_subreaper(Some(getpid()));
        let any = WaitIdOptions::EXITED | WaitIdOptions::NOHANG | WaitIdOptions::NOWAIT;
        let children = waitid(WaitId::All, any).ok().and_then(|_| by_parent().remove(&own_id()));
        let inherited = children.into_iter().flatten().map(|child| child.id).collect();
        Descendants { inherited, switched_sessions: BTreeSet::new(), has_warned: false }
    }

    /// Returns the running processes of a command, each after its parent.
    pub(super) fn of(&mut self, command: Pid) -> Vec<Process> {
        let sessions =
            [Process::read(own_id()).map(|own| own.session), Some(Pid::as_raw(Some(command)))];
        let mut children = by_parent();
        let mut found = children.remove(&own_id()).unwrap_or_default();
        found.retain(|child| !self.inherited.contains(&child.id));
        let mut next = 0;
        let belongs = |process: &Process, switched: &BTreeSet<i32>| {
            sessions.contains(&Some(process.session)) || switched.contains(&process.session)
        };
        while let Some(&parent) = found.get(next) {
            let its_children = children.remove(&parent.id).unwrap_or_default();
            if parent.switches_user && belongs(&parent, &self.switched_sessions) {
                let leaders = its_children.iter().filter(|child| child.session == child.id);
                self.switched_sessions.extend(leaders.map(|leader| leader.session));
            }
            found.extend(its_children);
            next += 1;
        }
        found.retain(|process| !process.has_ended && belongs(process, &self.switched_sessions));
        found
    }

    /// Returns the sessions that `su` or `runuser` has started.
    pub(super) fn switched_sessions(&mut self, command: Pid) -> BTreeSet<i32> {
        self.of(command);
        self.switched_sessions.clone()
    }

    /// Sends a signal to those processes of a command that are wanted, once to each. `running` is
    /// the command's own process, unless that has ended.
    pub(super) fn signal(
        &mut self,
        command: Pid,
        mut running: Option<Pid>,
        signal: Signal,
        is_wanted: impl Fn(&Process) -> bool,
    ) {
        let mut seen = BTreeMap::<i32, Process>::new();
        for round in 0..ROUNDS {
            let mut has_sent = false;
            for process in self.of(command) {
                // What a handler of the signal starts, for example to clean up, is left alone.
                let is_of_handler = round > 0
                    && seen
                        .get(&process.parent)
                        .is_some_and(|parent| parent.caught & bit(signal) != 0);
                let caught = if is_of_handler { u64::MAX } else { process.caught };
                running.take_if(|running| Pid::as_raw(Some(*running)) == process.id);
                if seen.contains_key(&process.id) {
                    continue;
                }
                seen.insert(process.id, Process { caught, ..process });
                if is_wanted(&process) && !is_of_handler {
                    self.send(Pid::from_raw(process.id), signal);
                    has_sent = true;
                }
            }
            if !has_sent {
                break;
            }
        }
        // It was not found in `/proc`.
        self.send(running, signal);
    }

    fn send(&mut self, process: Option<Pid>, signal: Signal) {
        let Some(process) = process else { return };
        // Otherwise the process has ended just now.
        let is_forbidden = kill_process(process, signal) == Err(Errno::PERM);
        if is_forbidden && ENDING.contains(&signal) && !mem::replace(&mut self.has_warned, true) {
            log::warning(&format!(
                "this user is not permitted to signal the process {} of the command, so it may \
                 run on",
                process.as_raw_nonzero()
            ));
        }
    }
}

/// Returns `true` if this process is known to have been started with SIGPIPE ignored. A Rust
/// program has lost that disposition before `main`, so only a shell that has started it can tell.
pub(super) fn parent_passes_on_ignored_sigpipe() -> bool {
    let parent = Pid::as_raw(getppid());
    let is_shell = || {
        let program = fs::read_link(format!("/proc/{parent}/exe")).unwrap_or_default();
        SHELLS.iter().any(|shell| program.ends_with(shell))
    };
    Process::read(parent).is_some_and(|parent| parent.ignores(Signal::PIPE)) && is_shell()
}

fn own_id() -> i32 {
    getpid().as_raw_nonzero().get()
}

/// Returns all processes by the ids of their parents.
fn by_parent() -> BTreeMap<i32, Vec<Process>> {
    let mut children = BTreeMap::<i32, Vec<Process>>::new();
    // The ids in the `/proc` of another namespace mean other processes here.
    if !fs::read_link("/proc/self")
        .is_ok_and(|own| own.as_os_str() == own_id().to_string().as_str())
    {
        return children;
    }
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    for process in
        entries.filter_map(|entry| Process::read(entry.file_name().to_str()?.parse().ok()?))
    {
        children.entry(process.parent).or_default().push(process);
    }
    children
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_may_have_any_name_and_runs_until_its_last_thread_has_ended() {
        let stat = |state: &str, threads: u32| {
            let zeros = |count| "0 ".repeat(count);
            let fields = format!("{state} 5 6 7 {}{threads} {}4096 2 0\n", zeros(13), zeros(12));
            Process::parse(9, &[b"9 (a) Z \xff) ", fields.as_bytes()].concat())
        };
        let process = Process {
            id: 9,
            parent: 5,
            group: 6,
            session: 7,
            has_ended: false,
            switches_user: false,
            ignored: 4096,
            caught: 2,
        };
        let ended = Process { has_ended: true, ..process };
        assert_eq!([stat("S", 1), stat("Z", 2), stat("Z", 1)], [process, process, ended].map(Some));
        assert!(process.ignores(Signal::PIPE) && !process.ignores(Signal::INT));
    }
}
