//! Runs replicas as a container platform does: each at an address of its own, and all under one name.
//!
//! The name is in a hosts file that only the processes of this demo see, in a mount namespace of their own.

use std::fs::{self, File};
use std::net::TcpListener;
use std::os::unix::fs::FileExt;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};
use std::{env, io, thread};

use diskeyval_mio::{ClientConfig, Part};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use tempfile::{NamedTempFile, TempDir};

use super::super::interrupt::Interrupt;
use crate::exit::Failure;

const HOST: &str = "replicas.test";

/// This variable is set inside the namespace.
const IN_NAMESPACE: &str = "DISKEYVAL_DEMO_IN_NAMESPACE";

/// The hosts file always has this size, so that one write replaces it.
const HOSTS_BYTES: usize = 1024;

const PATIENCE: Duration = Duration::from_secs(60);

const NO_NAMESPACE: &str =
    "--discover needs Linux, the programs `unshare` and `mount`, and the right to make a user namespace";

/// Replaces this process by the same command in a new mount namespace.
pub(super) fn run_in_namespace() -> Result<(), Failure> {
    let program = env::current_exe().map_err(Failure::failed)?;
    let mut unshare = Command::new("unshare");
    unshare.args(["--user", "--map-root-user", "--mount"]).arg(program).args(env::args_os().skip(1));
    // Without `RESOLV_MULTI`, glibc may return only the first address in a hosts file.
    let error = unshare.env(IN_NAMESPACE, "1").env("RESOLV_MULTI", "on").exec();
    Err(Failure::failed(format!("{NO_NAMESPACE}: {error}")))
}

/// Inside the namespace, puts a file of this process in the place of `/etc/hosts`, and returns it.
pub(super) fn hosts_file() -> Result<Option<NamedTempFile>, String> {
    if env::var_os(IN_NAMESPACE).is_none() {
        return Ok(None);
    }
    let hosts = NamedTempFile::new().map_err(|error| error.to_string())?;
    let mounted = Command::new("mount").arg("--bind").arg(hosts.path()).arg("/etc/hosts").status();
    if mounted.is_ok_and(|status| status.success()) { Ok(Some(hosts)) } else { Err(NO_NAMESPACE.into()) }
}

struct Replica {
    /// The last part of its address.
    host: u8,
    data: PathBuf,
    process: Child,
}

impl Drop for Replica {
    fn drop(&mut self) {
        // It may have ended already.
        let _ = self.process.kill().and_then(|()| self.process.wait());
    }
}

pub(super) struct Platform {
    /// The oldest first.
    replicas: Vec<Replica>,
    last_host: u8,
    port: u16,
    hosts: NamedTempFile,
    dir: TempDir,
    interrupt: Interrupt,
}

fn failed(error: impl ToString) -> String {
    error.to_string()
}

impl Platform {
    pub(super) fn new(hosts: NamedTempFile, interrupt: Interrupt) -> io::Result<Platform> {
        let dir = TempDir::new()?;
        fs::write(dir.path().join("secret"), diskeyval_host::new_secret().map_err(io::Error::other)?)?;
        let port = TcpListener::bind("127.0.0.1:0")?.local_addr()?.port();
        Ok(Platform { replicas: Vec::new(), last_host: 1, port, hosts, dir, interrupt })
    }

    pub(super) fn name(&self) -> String {
        format!("{HOST}:{}", self.port)
    }

    pub(super) fn client(&self) -> ClientConfig {
        let config =
            ClientConfig::new("demo").and_then(|config| config.node(HOST, self.port)).expect("valid names");
        config.secret_file(&self.dir.path().join("secret").to_string_lossy())
    }

    fn diskeyval(&self) -> Result<Command, String> {
        let mut command = Command::new(env::current_exe().map_err(failed)?);
        command.current_dir(&self.dir).stdin(Stdio::null());
        Ok(command)
    }

    /// Starts a replica at a new address, with this directory or an empty one.
    fn start(&mut self, data: Option<PathBuf>) -> Result<(), String> {
        self.last_host += 1;
        let host = self.last_host;
        let data = data.unwrap_or_else(|| self.dir.path().join(host.to_string()));
        let log =
            File::options().create(true).append(true).open(self.dir.path().join("log")).map_err(failed)?;
        let mut node = self.diskeyval()?;
        node.args([
            "node",
            "--discover",
            &self.name(),
            "--secret-file",
            "secret",
            "--allow-client",
            "demo",
            "--data",
        ])
        .arg(&data);
        // All share one machine, so none can listen on all addresses.
        node.args(["--listen", &format!("127.0.0.{host}:{}", self.port)]);
        let process = node.process_group(0).stdout(Stdio::null()).stderr(log).spawn().map_err(failed)?;
        self.replicas.push(Replica { host, data, process });
        self.publish()
    }

    fn publish(&self) -> Result<(), String> {
        let lines: String =
            self.replicas.iter().map(|replica| format!("127.0.0.{} {HOST}\n", replica.host)).collect();
        self.hosts.as_file().write_all_at(format!("{lines:<HOSTS_BYTES$}").as_bytes(), 0).map_err(failed)
    }

    /// Sends SIGTERM to the oldest replicas, waits for their end, and returns their directories.
    fn end(&mut self, count: usize) -> Result<Vec<PathBuf>, String> {
        let mut ending: Vec<Replica> = self.replicas.drain(..count).collect();
        self.publish()?;
        ending
            .iter()
            .try_for_each(|replica| kill_process(Pid::from_child(&replica.process), Signal::TERM))
            .map_err(failed)?;
        let wait = |replica: &mut Replica| match replica.process.wait().map_err(failed)? {
            status if status.success() => Ok(replica.data.clone()),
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
        self.end(self.replicas.len())?.into_iter().try_for_each(|data| self.start(Some(data)))?;
        self.wait_until_mended()
    }

    /// Kills the oldest replica in a role.
    pub(super) fn kill_one(&mut self, role: Part) -> Result<(), String> {
        let role = serde_json::to_value(role).map_err(failed)?;
        let has_role = |status: Value| {
            members(&status).any(|one| one["nodeId"] == status["nodeId"] && one["part"] == role)
        };
        let place = self.replicas.iter().position(|replica| self.status(replica).is_some_and(has_role));
        self.replicas.remove(place.ok_or("no replica has that role")?);
        self.publish()
    }

    fn status(&self, replica: &Replica) -> Option<Value> {
        let output =
            self.diskeyval().ok()?.args(["ctl", "--data"]).arg(&replica.data).arg("status").output().ok()?;
        serde_json::from_slice(&output.stdout).ok()
    }

    /// Waits until each replica has a leader, and a link to each member, and the members are the replicas.
    pub(super) fn wait_until_mended(&mut self) -> Result<(), String> {
        let is_mended = |status: Value| {
            let is_linked = |member: &&Value| member["linked"] == true && member["seat"].is_string();
            let count = self.replicas.len();
            status["leader"].is_string()
                && (members(&status).count(), members(&status).filter(is_linked).count()) == (count, count)
                && members(&status).filter(|member| member["part"] == "voter").count() == 3
        };
        let end = Instant::now() + PATIENCE;
        while !self.replicas.iter().all(|replica| self.status(replica).is_some_and(is_mended)) {
            if Instant::now() > end {
                let log = fs::read_to_string(self.dir.path().join("log")).unwrap_or_default();
                return Err(format!(
                    "the cluster has not mended within {PATIENCE:?}. The replicas have logged:\n{log}"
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
                return Err("the demo was interrupted".into());
            }
            thread::sleep(Duration::from_millis(50));
        }
        Ok(())
    }
}

fn members(status: &Value) -> impl Iterator<Item = &Value> {
    status["members"].as_array().into_iter().flatten()
}
