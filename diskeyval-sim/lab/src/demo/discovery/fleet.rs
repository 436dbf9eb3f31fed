//! `demo --discover --scenario`: a platform scales, replaces and loses the replicas of a service.
//! Each scenario has a new cluster.

mod drawn;

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::Write;
use std::os::unix::process::ExitStatusExt;
use std::path::PathBuf;
use std::str::FromStr;
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use diskeyval::demo::interrupt::Interrupt;
use diskeyval_checker::history::History;
use diskeyval_checker::report::check;
use diskeyval_mio::Client;
use rustix::process::Signal;

use super::load::Load;
use super::platform::{INTERRUPTED, PATIENCE, Platform, Program, Replica, ZONES, failed, members};
use super::{MAX_PAUSE, say};

const VOTERS: usize = 3;

/// The hosts file has room for so many replicas, and for those of a rollout.
const MAX_SIZE: usize = 80;

/// At most so many replicas start together before there is a cluster.
const MAX_FIRST_REPLICAS: usize = 10;

/// The time from SIGTERM to the end of a replica that the manual asks for.
const GRACE: Duration = Duration::from_secs(15);

/// How long idle replicas calm down, and then how long they are measured.
const IDLE: Duration = Duration::from_secs(20);

/// Fifty idle replicas may use this much of a core together: 1 % each, as the manual promises.
const MAX_IDLE_CORES: f64 = 0.5;

/// Fifty idle replicas may send so many TCP segments a second. A count does not vary with the
/// machine, so this limit can be tight.
const MAX_IDLE_SEGMENTS: f64 = 1_500.0;

/// The unit of processor time in `/proc`.
const TICKS_PER_SECOND: f64 = 100.0;

type Play = fn(&mut Fleet, usize) -> Result<(), String>;

const SCENARIOS: [(&str, Play); 5] =
    [("scale", scale), ("rollout", rollout), ("kill", kill), ("zones", zones), ("idle", idle)];

/// What happens to a fleet, and its number of replicas.
#[derive(Clone, Copy, Debug)]
pub(in super::super) struct Scenario {
    name: &'static str,
    play: Play,
    size: usize,
}

impl FromStr for Scenario {
    type Err = String;

    fn from_str(text: &str) -> Result<Scenario, String> {
        let (name, size) = text.split_once(':').unwrap_or((text, ""));
        let known = SCENARIOS.into_iter().find(|(known, _)| *known == name);
        let size = size.parse().ok().filter(|size| (VOTERS..=MAX_SIZE).contains(size));
        known.zip(size).map(|((name, play), size)| Scenario { name, play, size }).ok_or_else(|| {
            let names = SCENARIOS.map(|(name, _)| name).join(", ");
            format!("give one of {names}, a colon, and {VOTERS} to {MAX_SIZE} replicas")
        })
    }
}

/// What a step must not cause.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Forbidden {
    Nothing,
    Warnings,
    Pauses,
    PausesAndWarnings,
}

fn scale(fleet: &mut Fleet, size: usize) -> Result<(), String> {
    fleet.begin(VOTERS)?;
    fleet.step(
        &format!("{VOTERS} replicas become {size}"),
        Forbidden::PausesAndWarnings,
        |fleet| fleet.grow_to(size),
    )?;
    fleet.step(&format!("the {} oldest end at once", size - VOTERS), Forbidden::Pauses, |fleet| {
        (VOTERS..size).try_for_each(|_| fleet.signal(0, Signal::TERM))
    })
}

/// Replaces all replicas as a Deployment of Kubernetes does by default.
fn rollout(fleet: &mut Fleet, size: usize) -> Result<(), String> {
    fleet.begin(size)?;
    let (surge, unavailable) = (size.div_ceil(4), size / 4);
    let name = format!("a rollout with {surge} more and {unavailable} unavailable");
    fleet.step(&name, Forbidden::PausesAndWarnings, |fleet| {
        let (mut old, mut new) = (size, 0);
        while old > 0 {
            while new < size && old + new < size + surge {
                fleet.platform.start(None)?;
                new += 1;
            }
            fleet
                .wait_until("a new replica is ready", |fleet| fleet.ready() > size - unavailable)?;
            while old > 0 && fleet.ready() > size - unavailable {
                fleet.signal(0, Signal::TERM)?;
                old -= 1;
            }
        }
        (new..size).try_for_each(|_| fleet.platform.start(None))
    })
}

fn kill(fleet: &mut Fleet, size: usize) -> Result<(), String> {
    fleet.begin(size)?;
    fleet.step(
        "whenever a new replica is ready, the oldest one is killed",
        Forbidden::Nothing,
        |fleet| {
            (0..size).try_for_each(|_| {
                fleet.grow_to(size + 1).and_then(|()| fleet.signal(0, Signal::KILL))
            })
        },
    )
}

/// The replicas of a lost zone are frozen, so they refuse no connection. The name lists them until
/// their replacements are ready.
fn zones(fleet: &mut Fleet, size: usize) -> Result<(), String> {
    fleet.begin(size)?;
    for zone in ZONES {
        let is_spread =
            |fleet: &Fleet| fleet.zones_of_voters().is_some_and(|zones| zones.len() == ZONES.len());
        fleet.step("the votes spread over the zones", Forbidden::Pauses, |fleet| {
            fleet.wait_until("each zone has a voter", is_spread)
        })?;
        fleet.step(
            &format!("zone {zone} is lost, and comes back empty"),
            Forbidden::Nothing,
            |fleet| {
                while let Some(place) =
                    fleet.platform.replicas.iter().position(|replica| replica.zone == zone)
                {
                    fleet.signal(place, Signal::STOP)?;
                }
                if fleet.platform.replicas.len() >= VOTERS {
                    fleet.wait_until("the other zones have all votes", |fleet| {
                        fleet.zones_of_voters().is_some()
                    })?;
                }
                fleet.grow_to(size)?;
                fleet
                    .platform
                    .leaving
                    .iter()
                    .try_for_each(|(replica, _)| replica.signal(Signal::KILL))
            },
        )?;
    }
    Ok(())
}

fn idle(fleet: &mut Fleet, size: usize) -> Result<(), String> {
    fleet.begin(size)?;
    fleet.step("all are idle", Forbidden::Warnings, |fleet| {
        fleet.platform.pause(IDLE)?;
        let counters = |fleet: &Fleet| {
            let ticks: Option<f64> = fleet.platform.replicas.iter().map(ticks_of).sum();
            Some([ticks?, tcp_counter("OutSegs")?, tcp_counter("ActiveOpens")?])
        };
        let (before, began) = (counters(fleet), Instant::now());
        fleet.platform.pause(IDLE)?;
        let (before, after) =
            before.zip(counters(fleet)).ok_or("the counters in /proc cannot be read")?;
        let seconds = began.elapsed().as_secs_f64();
        let [ticks, segments, connections] =
            [0, 1, 2].map(|place| (after[place] - before[place]) / seconds);
        let (cores, rate) = (ticks / TICKS_PER_SECOND, connections / size as f64);
        say(format_args!(
            "    {cores:.3} cores together; {rate:.2} new connections a second for each replica"
        ));
        say(format_args!("    {segments:.0} TCP segments a second together"));
        let scale = (size as f64 / 50.0).max(1.0);
        let limits = [
            (cores, MAX_IDLE_CORES * scale, "use too much processor time"),
            (segments, MAX_IDLE_SEGMENTS * scale, "send too many TCP segments"),
            (rate, 1.0, "open too many connections"),
        ];
        for (measured, limit, fault) in limits {
            if measured > limit {
                fleet.failures.push(format!("idle replicas {fault}; the limit is {limit:.2}"));
            }
        }
        Ok(())
    })
}

/// Returns the processor time of a replica.
fn ticks_of(replica: &Replica) -> Option<f64> {
    let stat = fs::read_to_string(format!("/proc/{}/stat", replica.process.id())).ok()?;
    // `utime` and `stime` are the 12th and 13th fields after the name.
    stat.rsplit_once(") ")?
        .1
        .split(' ')
        .skip(11)
        .take(2)
        .map(|ticks| ticks.parse::<f64>().ok())
        .sum()
}

/// Returns a TCP counter of this network namespace.
fn tcp_counter(wanted: &str) -> Option<f64> {
    let counters = fs::read_to_string("/proc/self/net/snmp").ok()?;
    let mut tcp =
        counters.lines().filter(|line| line.starts_with("Tcp:")).map(|line| line.split(' '));
    tcp.next()?.zip(tcp.next()?).find(|(name, _)| *name == wanted)?.1.parse().ok()
}

struct Fleet {
    platform: Platform,
    load: Arc<Load>,
    is_idle: bool,
    /// The remote client, once the cluster serves.
    remote: Option<thread::JoinHandle<()>>,
    /// The longest time from SIGTERM to the end of a replica.
    grace: Duration,
    /// So many of the oldest replicas run throughout: drawn events spare them.
    permanent: usize,
    /// The working directories that outlive their replicas.
    kept: Vec<PathBuf>,
    /// How many lines of the log were checked.
    checked_lines: usize,
    /// What was wrong, and has not ended the scenario.
    failures: Vec<String>,
}

impl Fleet {
    fn begin(&mut self, size: usize) -> Result<(), String> {
        self.step(&format!("{size} replicas start"), Forbidden::Warnings, |fleet| {
            fleet.grow_to(size.min(MAX_FIRST_REPLICAS))?;
            fleet.grow_to(size)
        })?;
        let (load, config) = (self.load.clone(), self.platform.client());
        self.remote = (!self.is_idle).then(|| thread::spawn(move || load.run(config, 0)));
        Ok(())
    }

    /// Plays a step, waits until the cluster has mended, and checks the pauses and the log.
    fn step(
        &mut self,
        name: &str,
        forbidden: Forbidden,
        play: impl FnOnce(&mut Fleet) -> Result<(), String>,
    ) -> Result<(), String> {
        say(format_args!("  {name}"));
        let began = Instant::now();
        play(self)?;
        self.wait_until("all replicas are ready, and three of them vote", |fleet| {
            let Platform { replicas, leaving, .. } = &fleet.platform;
            leaving.is_empty()
                && fleet.ready() == replicas.len()
                && fleet.zones_of_voters().is_some()
        })?;
        let took = began.elapsed().as_secs_f64();
        self.platform.pause(MAX_PAUSE)?;
        // A pause that has begun in this step must not count for the next one.
        let mut pause = self.load.take_longest_pause();
        self.wait_until("all callers succeed", |fleet| {
            let latest = fleet.load.take_longest_pause();
            pause = pause.max(latest);
            latest.span < MAX_PAUSE
        })?;
        let log = self.platform.log();
        let is_warning =
            |line: &&str| [" WARN ", " ERROR ", "error: "].iter().any(|level| line.contains(level));
        let warnings: Vec<&str> = log.lines().skip(self.checked_lines).filter(is_warning).collect();
        self.checked_lines = log.lines().count();
        say(format_args!(
            "    {took:.1} s; longest pause of a caller: {pause}; warnings: {}",
            warnings.len()
        ));
        if pause.span > MAX_PAUSE
            && matches!(forbidden, Forbidden::Pauses | Forbidden::PausesAndWarnings)
        {
            self.failures.push(format!("{name}: a caller has waited for more than {MAX_PAUSE:?}"));
        }
        if let (Some(first), Forbidden::Warnings | Forbidden::PausesAndWarnings) =
            (warnings.first(), forbidden)
        {
            self.failures.push(format!("{name}: there are warnings, first {first}"));
        }
        Ok(())
    }

    fn grow_to(&mut self, size: usize) -> Result<(), String> {
        (self.platform.replicas.len()..size).try_for_each(|_| self.platform.start(None))?;
        self.wait_until("all replicas are ready", |fleet| fleet.ready() == size)
    }

    fn id_of(&self, replica: &Replica) -> Option<String> {
        self.load.id_of(replica.number.into())
    }

    /// Returns the number of replicas that are ready.
    fn ready(&self) -> usize {
        self.platform.replicas.iter().filter_map(|replica| self.id_of(replica)).count()
    }

    fn zones_of_voters(&self) -> Option<BTreeSet<&'static str>> {
        Some(self.voters()?.into_iter().map(|voter| voter.zone).collect())
    }

    /// Returns the voters, if all of these run, and the leader has links to them.
    fn voters(&self) -> Option<Vec<&Replica>> {
        let replicas = &self.platform.replicas;
        let leader = replicas
            .iter()
            .filter_map(Replica::status)
            .find(|status| status["leader"] == status["nodeId"])?;
        let votes = |member: &&serde_json::Value| {
            ["voter", "coming", "going"].iter().any(|part| member["part"] == *part)
        };
        let replica_of = |member: &serde_json::Value| {
            let is_it =
                |replica: &&Replica| self.id_of(replica).is_some_and(|id| member["nodeId"] == id);
            replicas.iter().find(is_it).filter(|_| member["linked"] == true)
        };
        let voters: Vec<_> =
            members(&leader).filter(votes).map(replica_of).collect::<Option<_>>()?;
        (voters.len() == VOTERS).then_some(voters)
    }

    /// Sends a signal to a replica. It no longer counts as running.
    fn signal(&mut self, place: usize, signal: Signal) -> Result<(), String> {
        let replica = self.platform.replicas.remove(place);
        self.load.retire(replica.number.into());
        replica.signal(signal)?;
        self.platform.leaving.push((replica, Instant::now()));
        Ok(())
    }

    /// Takes the replicas that have ended off the name, and deletes their directories.
    fn reap(&mut self) -> Result<(), String> {
        for replica in &mut self.platform.replicas {
            if let Some(status) = replica.process.try_wait().map_err(failed)? {
                return Err(format!("a replica has ended by itself, with {status}"));
            }
        }
        let (mut ended, failures) = (Vec::new(), &mut self.failures);
        self.platform.leaving.retain_mut(|(replica, since)| {
            let Ok(Some(status)) = replica.process.try_wait() else { return true };
            let is_in_order =
                status.signal() == Some(Signal::TERM.as_raw()) && since.elapsed() <= self.grace;
            if !is_in_order && status.signal() != Some(Signal::KILL.as_raw()) {
                failures.push(format!(
                    "a replica has ended {:?} after its signal, with {status}",
                    since.elapsed()
                ));
            }
            ended.push(replica.home.clone());
            false
        });
        if !ended.is_empty() {
            self.platform.publish()?;
        }
        ended
            .iter()
            .filter(|home| !self.kept.contains(home))
            .try_for_each(fs::remove_dir_all)
            .map_err(failed)
    }

    fn wait_until(
        &mut self,
        what: &str,
        mut holds: impl FnMut(&Fleet) -> bool,
    ) -> Result<(), String> {
        let (patience, began) = (2 * PATIENCE, Instant::now());
        loop {
            self.reap()?;
            if holds(self) {
                return Ok(());
            }
            if began.elapsed() > patience {
                return Err(format!("not within {patience:?}: {what}"));
            }
            self.platform.pause(Duration::from_millis(100))?;
        }
    }

    /// Checks that no write is lost, ends all callers, and checks what they have seen.
    fn check(&mut self, has_played: bool) {
        self.load.stop();
        let _ = self.remote.take().map(thread::JoinHandle::join);
        let client = || Client::connect(self.platform.client().timeout(PATIENCE)).map_err(failed);
        let written =
            has_played.then(|| self.load.read_back(&client()?, &self.load.take_new_keys()));
        self.platform.replicas.clear();
        self.platform.leaving.clear();
        let report = check(&self.load.take_records().into_iter().collect::<History>());
        say(format_args!("  {}", report.to_string().trim_end().replace('\n', "\n  ")));
        self.failures.extend((!report.is_clean()).then(|| "the history has a violation".into()));
        let written = written.map(|read| {
            read.map(|count| format!("all {count} keys that were written once were read back"))
        });
        let held = self
            .load
            .check_lock()
            .map(|count| format!("the lock was held {count} times, by one replica at a time"));
        for result in written.into_iter().chain([held]) {
            match result {
                Ok(line) => say(format_args!("  {line}")),
                Err(why) => self.failures.push(why),
            }
        }
    }

    /// Saves the log of all replicas, and returns the path.
    fn keep_log(&self) -> Result<String, String> {
        let file = tempfile::Builder::new()
            .prefix("diskeyval-fleet-")
            .suffix(".log")
            .tempfile()
            .map_err(failed)?;
        let (mut file, path) = file.keep().map_err(failed)?;
        file.write_all(self.platform.log().as_bytes()).map_err(failed)?;
        Ok(path.display().to_string())
    }
}

/// Plays with a new cluster, and checks it. Returns whether all was right.
fn passes(
    play: impl FnOnce(&mut Fleet) -> Result<(), String>,
    load: Load,
    is_idle: bool,
    hosts: &File,
    interrupt: &Interrupt,
) -> Result<bool, String> {
    let load = Arc::new(load);
    let program = Program::Service { load: load.clone(), is_idle };
    let platform = Platform::new(program, hosts, interrupt.clone()).map_err(failed)?;
    let (kept, failures) = Default::default();
    let mut fleet = Fleet {
        platform,
        load,
        is_idle,
        remote: None,
        grace: GRACE,
        permanent: 0,
        kept,
        checked_lines: 0,
        failures,
    };
    let played = play(&mut fleet);
    if played.as_ref().is_err_and(|why| why == INTERRUPTED) {
        return Err(INTERRUPTED.into());
    }
    if !is_idle {
        fleet.check(played.is_ok());
    }
    fleet.failures.extend(played.err());
    if !fleet.failures.is_empty() {
        fleet.failures.iter().for_each(|why| say(format_args!("  FAILED: {why}")));
        say(format_args!("  the log of the replicas is in {}", fleet.keep_log()?));
    }
    Ok(fleet.failures.is_empty())
}

/// Plays the events of a seed for some time.
pub(super) fn run_drawn(
    seed: u64,
    span: Duration,
    is_soak: bool,
    hosts: &File,
    interrupt: &Interrupt,
) -> Result<(), String> {
    let has_passed = passes(
        |fleet| drawn::play(fleet, seed, span, is_soak),
        Load::new(is_soak),
        false,
        hosts,
        interrupt,
    )?;
    if has_passed { Ok(()) } else { Err(format!("the events of the seed {seed} have failed")) }
}

/// Plays all scenarios, also after one has failed.
pub(super) fn run(
    scenarios: &[Scenario],
    hosts: &File,
    interrupt: &Interrupt,
) -> Result<(), String> {
    let mut have_failed = Vec::new();
    for Scenario { name, play, size } in scenarios {
        say(format_args!("{name}:{size}"));
        if !passes(|fleet| play(fleet, *size), Load::default(), *name == "idle", hosts, interrupt)?
        {
            have_failed.push(format!("{name}:{size}"));
        }
    }
    if have_failed.is_empty() {
        Ok(())
    } else {
        Err(format!("scenarios have failed: {}", have_failed.join(", ")))
    }
}
