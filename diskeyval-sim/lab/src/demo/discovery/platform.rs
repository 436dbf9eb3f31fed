//! Runs replicas as a container platform does: each at an address of its own, and all under one
//! name.
//!
//! The name is in a hosts file that only the processes of this demo see, in a mount namespace of
//! their own.

use std::env;
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Write};
use std::net::{Ipv4Addr, TcpListener};
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use diskeyval::demo::interrupt::Interrupt;
use diskeyval::exit::Failure;
use diskeyval_host::{CONTROL_SOCKET, connect};
use diskeyval_mio::{ClientConfig, MemberRole};
use diskeyval_processes::Process;
use rustix::process::Signal;
use serde_json::Value;
use tempfile::{NamedTempFile, TempDir};

use super::load::Load;

const HOST: &str = "replicas.test";

pub(super) const ZONES: [&str; 3] = ["a", "b", "c"];

/// This variable is set inside the namespace.
const IN_NAMESPACE: &str = "DISKEYVAL_DEMO_IN_NAMESPACE";

/// The hosts file always has this size, so that one write replaces it.
const HOSTS_BYTES: usize = 4096;

/// The number of the first replica. Remote clients have lower ones.
pub(super) const FIRST: u32 = 1000;

pub(super) const PATIENCE: Duration = Duration::from_secs(60);

pub(super) const INTERRUPTED: &str = "the demo was interrupted";

const NO_NAMESPACE: &str = "--discover needs Linux, the programs `unshare` and `mount`, and the \
                            right to make a user namespace";

/// Replaces this process by the same command in a new mount namespace.
pub(super) fn run_in_namespace(has_own_network: bool) -> Result<(), Failure> {
    let program = env::current_exe().map_err(Failure::failed)?;
    let mut unshare = Command::new("unshare");
    unshare.args(["--user", "--map-root-user", "--mount"]).args(has_own_network.then_some("--net"));
    unshare.arg(program).args(env::args_os().skip(1));
    // Without `RESOLV_MULTI`, glibc may return only the first address in a hosts file.
    let error = unshare.env(IN_NAMESPACE, "1").env("RESOLV_MULTI", "on").exec();
    Err(Failure::failed(format!("{NO_NAMESPACE}: {error}")))
}

/// Inside the namespace, puts a file of this process in the place of `/etc/hosts`, and returns it.
pub(super) fn hosts_file(has_own_network: bool) -> Result<Option<NamedTempFile>, String> {
    if env::var_os(IN_NAMESPACE).is_none() {
        return Ok(None);
    }
    let succeeds = |command: &mut Command| command.status().is_ok_and(|status| status.success());
    if has_own_network && !succeeds(Command::new("ip").args(["link", "set", "lo", "up"])) {
        return Err("--scenario and --seed need the program `ip` (iproute2) in the PATH".into());
    }
    let hosts = NamedTempFile::new().map_err(failed)?;
    let is_mounted =
        succeeds(Command::new("mount").arg("--bind").arg(hosts.path()).arg("/etc/hosts"));
    if is_mounted { Ok(Some(hosts)) } else { Err(NO_NAMESPACE.into()) }
}

/// What the replicas run.
pub(super) enum Program {
    /// `diskeyval node`, with a directory that can move.
    Node,
    /// The program in `service.rs`, with a zone.
    Service { load: Arc<Load>, is_idle: bool },
}

pub(super) struct Replica {
    /// Gives its address, and the number of its client in the history.
    pub(super) number: u32,
    pub(super) zone: &'static str,
    /// Its directory goes with it.
    pub(super) is_temporary: bool,
    /// Its working directory.
    pub(super) home: PathBuf,
    pub(super) process: Process,
    /// Reads its output.
    reader: Option<JoinHandle<()>>,
}

fn address(number: u32) -> Ipv4Addr {
    Ipv4Addr::from_bits(Ipv4Addr::LOCALHOST.to_bits() + number)
}

impl Replica {
    pub(super) fn signal(&self, signal: Signal) -> Result<(), String> {
        self.process.signal(signal).map_err(failed)
    }

    /// Sends a command to the control socket, and returns the first line of the answer.
    fn ask(&self, command: &str) -> Option<String> {
        let mut stream = connect(&self.home.join("data").join(CONTROL_SOCKET)).ok()?;
        stream
            .set_read_timeout(Some(PATIENCE))
            .and_then(|()| writeln!(stream, "{command}"))
            .ok()?;
        BufReader::new(stream).lines().next()?.ok()
    }

    pub(super) fn status(&self) -> Option<Value> {
        serde_json::from_str(&self.ask("status")?).ok()
    }

    pub(super) fn take_snapshot(&self) -> Result<(), String> {
        match self.ask("snapshot") {
            Some(answer) if answer.starts_with("ok") => Ok(()),
            answer => {
                Err(format!("a replica has taken no snapshot: {}", answer.unwrap_or_default()))
            }
        }
    }
}

impl Drop for Replica {
    fn drop(&mut self) {
        // The reader ends with the process.
        self.process.kill();
        let _ = self.reader.take().map(JoinHandle::join);
    }
}

pub(super) struct Platform {
    /// The oldest first.
    pub(super) replicas: Vec<Replica>,
    /// Replicas that have got a signal, each with the time of that. The name still lists them.
    pub(super) leaving: Vec<(Replica, Instant)>,
    program: Program,
    next: u32,
    port: u16,
    hosts: File,
    dir: TempDir,
    interrupt: Interrupt,
}

pub(super) fn failed(error: impl ToString) -> String {
    error.to_string()
}

impl Platform {
    pub(super) fn new(
        program: Program,
        hosts: &File,
        interrupt: Interrupt,
    ) -> io::Result<Platform> {
        let (dir, hosts) = (TempDir::new()?, hosts.try_clone()?);
        let mut secret = File::options()
            .write(true)
            .create_new(true)
            .mode(0o600)
            .open(dir.path().join("secret"))?;
        secret.write_all(diskeyval_host::new_secret().map_err(io::Error::other)?.as_bytes())?;
        let port = TcpListener::bind("127.0.0.1:0")?.local_addr()?.port();
        Ok(Platform {
            replicas: Vec::new(),
            leaving: Vec::new(),
            program,
            next: FIRST,
            port,
            hosts,
            dir,
            interrupt,
        })
    }

    pub(super) fn name(&self) -> String {
        format!("{HOST}:{}", self.port)
    }

    pub(super) fn client(&self) -> ClientConfig {
        let config = ClientConfig::new("demo")
            .and_then(|config| config.node(HOST, self.port))
            .expect("valid names");
        config.secret_file(&self.dir.path().join("secret").to_string_lossy())
    }

    /// Returns what all replicas have logged.
    pub(super) fn log(&self) -> String {
        fs::read_to_string(self.dir.path().join("log")).unwrap_or_default()
    }

    fn command(
        &self,
        number: u32,
        zone: &str,
        is_temporary: bool,
        home: &Path,
    ) -> io::Result<Command> {
        let mut command = Command::new(env::current_exe()?);
        // Variables of the user must not lead a replica to a real cluster or directory.
        for (name, _) in
            env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("DISKEYVAL_"))
        {
            command.env_remove(name);
        }
        command
            .env("DISKEYVAL_DISCOVER", self.name())
            .env("DISKEYVAL_BOOTSTRAP", "true")
            .env("DISKEYVAL_SECRET_FILE", self.dir.path().join("secret"));
        // All share one machine, so none can listen on all addresses.
        command
            .env("DISKEYVAL_LISTEN", format!("{}:{}", address(number), self.port))
            .env("DISKEYVAL_ALLOW_CLIENT", "demo");
        match &self.program {
            Program::Node => command.args(["node", "--data", "data"]).stdout(Stdio::null()),
            Program::Service { is_idle, load } => {
                command
                    .env("DISKEYVAL_DATA", "data")
                    .env("DISKEYVAL_TEMPORARY", is_temporary.to_string())
                    .env("DISKEYVAL_ZONE", zone)
                    .stdout(Stdio::piped());
                if load.is_light {
                    // By default, both grow for hours, and would hide a leak from the soak.
                    command
                        .env("DISKEYVAL_FLIGHT_BYTES", "256Ki")
                        .env("DISKEYVAL_HISTORY_BYTES", "256Ki");
                    // So would the part of the log that a snapshot leaves, which is a quarter of
                    // this.
                    command.env("DISKEYVAL_COMPACT_EVERY", "1Mi");
                }
                command
                    .args(["--log", "info", "demo-service"])
                    .args(load.is_light.then_some("--light"))
                    .args((!is_idle).then(|| format!("--client={number}")))
            }
        };
        let log = File::options().create(true).append(true).open(self.dir.path().join("log"))?;
        command.current_dir(home).process_group(0).stdin(Stdio::null()).stderr(log);
        Ok(command)
    }

    /// Starts a replica at a new address in the emptiest zone, with this working directory or an
    /// empty one.
    pub(super) fn start(&mut self, home: Option<PathBuf>) -> Result<(), String> {
        self.start_with(home, matches!(self.program, Program::Service { .. }))
    }

    pub(super) fn start_with(
        &mut self,
        home: Option<PathBuf>,
        is_temporary: bool,
    ) -> Result<(), String> {
        let number = self.next;
        self.next += 1;
        let in_zone =
            |zone: &&str| self.replicas.iter().filter(|replica| replica.zone == *zone).count();
        let zone = ZONES.into_iter().min_by_key(in_zone).unwrap_or_default();
        let home = home.unwrap_or_else(|| self.dir.path().join(number.to_string()));
        fs::create_dir_all(&home).map_err(failed)?;
        let mut process = self
            .command(number, zone, is_temporary, &home)
            .and_then(|mut command| Process::start(&mut command))
            .map_err(failed)?;
        let reader = match (&self.program, process.stdout.take()) {
            (Program::Service { load, .. }, Some(output)) => {
                let (load, lines) =
                    (load.clone(), BufReader::new(output).lines().map_while(Result::ok));
                Some(thread::spawn(move || lines.for_each(|line| load.note(number.into(), &line))))
            }
            _ => None,
        };
        self.replicas.push(Replica { number, zone, is_temporary, home, process, reader });
        self.publish()
    }

    pub(super) fn publish(&self) -> Result<(), String> {
        let listed = self.leaving.iter().map(|(replica, _)| replica).chain(&self.replicas);
        let lines: String =
            listed.map(|replica| format!("{} {HOST}\n", address(replica.number))).collect();
        self.hosts.write_all_at(format!("{lines:<HOSTS_BYTES$}").as_bytes(), 0).map_err(failed)
    }

    /// Sends SIGTERM to the oldest replicas, waits for their end, and returns their working
    /// directories.
    fn end(&mut self, count: usize) -> Result<Vec<PathBuf>, String> {
        let mut ending: Vec<Replica> = self.replicas.drain(..count).collect();
        self.publish()?;
        ending.iter().try_for_each(|replica| replica.signal(Signal::TERM))?;
        let wait = |replica: &mut Replica| match replica.process.wait().map_err(failed)? {
            status if status.success() => Ok(replica.home.clone()),
            status => Err(format!("a replica has ended with {status}")),
        };
        ending.iter_mut().map(wait).collect()
    }

    pub(super) fn scale_to(&mut self, count: usize) -> Result<(), String> {
        self.end(self.replicas.len().saturating_sub(count))?;
        (self.replicas.len()..count).try_for_each(|_| self.start(None))?;
        self.wait_until_mended()
    }

    pub(super) fn move_all(&mut self) -> Result<(), String> {
        self.end(self.replicas.len())?.into_iter().try_for_each(|home| self.start(Some(home)))?;
        self.wait_until_mended()
    }

    /// Kills the oldest replica in a role.
    pub(super) fn kill_one(&mut self, role: MemberRole) -> Result<(), String> {
        let role = serde_json::to_value(role).map_err(failed)?;
        let has_role = |status: Value| {
            members(&status).any(|one| one["nodeId"] == status["nodeId"] && one["part"] == role)
        };
        let place = self.replicas.iter().position(|replica| replica.status().is_some_and(has_role));
        self.replicas.remove(place.ok_or("no replica has that role")?);
        self.publish()
    }

    /// Waits until each replica has a leader, and a link to each member, and the members are the
    /// replicas.
    pub(super) fn wait_until_mended(&mut self) -> Result<(), String> {
        let is_mended = |status: Value| {
            let is_linked =
                |member: &&Value| member["linked"] == true && member["seat"].is_string();
            let count = self.replicas.len();
            status["leader"].is_string()
                && (members(&status).count(), members(&status).filter(is_linked).count())
                    == (count, count)
                && members(&status).filter(|member| member["part"] == "voter").count() == 3
        };
        let end = Instant::now() + PATIENCE;
        while !self.replicas.iter().all(|replica| replica.status().is_some_and(is_mended)) {
            if Instant::now() > end {
                let log = self.log();
                return Err(format!(
                    "the cluster has not mended within {PATIENCE:?}. The replicas have \
                     logged:\n{log}"
                ));
            }
            self.pause(Duration::from_millis(250))?;
        }
        Ok(())
    }

    pub(super) fn pause(&self, span: Duration) -> Result<(), String> {
        let end = Instant::now() + span;
        while Instant::now() < end {
            if self.interrupt.take() {
                return Err(INTERRUPTED.into());
            }
            thread::sleep(Duration::from_millis(50));
        }
        Ok(())
    }
}

pub(super) fn members(status: &Value) -> impl Iterator<Item = &Value> {
    status["members"].as_array().into_iter().flatten()
}
