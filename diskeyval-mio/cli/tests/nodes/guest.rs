//! A node in the process of a program: how its end is reported, and what the program's log and
//! forks do to it. For both adapters.

use std::assert_matches;
use std::io::{self, Read as _, Write};
use std::net::TcpStream;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::SeqCst};
use std::sync::{Arc, RwLock};
use std::time::Duration;
use std::{env, thread};

use bytes::Bytes;
use diskeyval_mio::{
    Config, Error, Fault, KeyRange, Read, Redis, Refusal, StorageFault, WatchEvent,
};
use fork::Fork;
use rustix::process::{Resource, Rlimit, setrlimit};
use signal_hook::consts::{SIGTERM, SIGXFSZ};

use crate::common::{PATIENCE, Scratch, run, text, until};

const TTL: Duration = Duration::from_secs(3600);

type Outcome = Result<(), Box<dyn std::error::Error>>;

/// Runs the calling test in a process of its own.
fn in_own_process(test: impl FnOnce() -> Outcome) {
    const MARK: &str = "TEST_HAS_ITS_OWN_PROCESS";
    if env::var_os(MARK).is_some() {
        return test().expect("no error");
    }
    let output = crate::common::this_test().env(MARK, "").output().expect("it runs");
    assert!(
        text(&output.stdout).contains("1 passed"),
        "{}{}",
        text(&output.stdout),
        text(&output.stderr)
    );
}

/// Runs a part of a test in a forked child.
fn in_child(test: impl FnOnce() -> Outcome) {
    let Fork::Parent(child) = fork::fork().expect("a child") else {
        thread::spawn(|| {
            thread::sleep(PATIENCE);
            signal_hook::low_level::exit(2);
        });
        let has_failed = catch_unwind(AssertUnwindSafe(|| test().expect("no error"))).is_err();
        signal_hook::low_level::exit(has_failed.into());
    };
    assert_eq!(
        fork::waitpid(child).expect("it ends"),
        0,
        "the child has failed (256), or hangs (512)"
    );
}

fn patient(mut config: Config) -> Config {
    config.proposal_timeout = PATIENCE;
    config
}

fn halted<T>(result: Result<T, Error>) -> Option<Fault> {
    if let Err(Error::Refused(Refusal::Halted(fault))) = result { Some(fault) } else { None }
}

/// Returns a key that panics where it is dropped: in the engine, once that has looked it up.
fn key_that_panics() -> Bytes {
    struct Key;
    impl AsRef<[u8]> for Key {
        fn as_ref(&self) -> &[u8] {
            b"k"
        }
    }
    impl Drop for Key {
        fn drop(&mut self) {
            panic!("in the engine");
        }
    }
    Bytes::from_owner(Key)
}

/// The log of a program. It blocks while a test holds `OPEN`.
struct Log;

static OPEN: RwLock<()> = RwLock::new(());
static PANICS: AtomicBool = AtomicBool::new(false);
static LINES_BEGUN: AtomicUsize = AtomicUsize::new(0);

impl Write for Log {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        LINES_BEGUN.fetch_add(1, SeqCst);
        drop(OPEN.read());
        assert!(!PANICS.load(SeqCst), "the log fails");
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

macro_rules! tests {
    ($name:ident, $adapter:ident, $wait:path) => {
        mod $name {
            use $adapter::{Cluster, Node};

            use super::*;

            /// Ends a node beside a campaign and a registration. Checks that all report the same,
            /// and returns that.
            fn fault_after(node: &Node, end: impl FnOnce()) -> Option<Fault> {
                let mut campaign = node.campaign("job", TTL);
                let held = $wait(node.lock("job", TTL)).expect("it is free");
                let (elected, registered) = thread::scope(|scope| {
                    let elected = scope.spawn(|| $wait(campaign.next()));
                    let registered = scope.spawn(|| $wait(node.register("replica", "a", TTL)));
                    until("both have their keys", || $wait(node.len()) == Ok(3));
                    end();
                    (elected.join().expect("no panic"), registered.join().expect("no panic"))
                });
                let fault = $wait(node.ended()).err();
                let error = fault.clone().map(|fault| Error::Refused(Refusal::Halted(fault)));
                assert_eq!((node.fault(), registered.err()), (fault.clone(), error.clone()));
                assert_eq!(elected.map(|elected| elected.expect_err("the lock is held")), error);
                assert!($wait(campaign.next()).is_none(), "a loop that ignores errors has to end");
                assert!(held.is_lost());
                fault
            }

            #[test]
            fn a_panic_of_the_engine_is_an_error_of_ended_campaign_and_register() {
                let cluster = $wait(Cluster::dev_with(1, patient)).expect("a cluster");
                let node = cluster.node(0);
                let fault = fault_after(node, || {
                    assert!(halted($wait(node.get(key_that_panics()))).is_some())
                });
                assert_matches!(
                    &fault,
                    Some(Fault::Crashed { why }) if why.contains("in the engine")
                );
            }

            #[test]
            fn so_is_a_disk_error() {
                in_own_process(|| {
                    let dir = Scratch::new();
                    let cluster =
                        $wait(Cluster::dev_with(1, |config| patient(config).persist(dir.path())))?;
                    signal_hook::flag::register(SIGXFSZ, Arc::default())?;
                    let fault = fault_after(cluster.node(0), || {
                        setrlimit(Resource::Fsize, Rlimit { current: Some(0), maximum: None })
                            .expect("a limit");
                        assert!($wait(cluster.node(0).set("k", "v")).is_err());
                    });
                    assert_matches!(fault, Some(Fault::Storage(StorageFault::Failed { .. })));
                    Ok(())
                });
            }

            #[test]
            fn an_orderly_end_is_none() {
                let cluster = $wait(Cluster::dev_with(1, patient)).expect("a cluster");
                assert_eq!(fault_after(cluster.node(0), || $wait(cluster.node(0).end())), None);
            }

            #[test]
            fn nodes_and_their_ports_outlive_a_log_that_panics() {
                in_own_process(|| {
                    PANICS.store(true, SeqCst);
                    tracing_subscriber::fmt()
                        .with_max_level(tracing::Level::TRACE)
                        .with_writer(|| Log)
                        .init();
                    let with_port = |mut config: Config| {
                        config.redis = Some(Redis::listen("127.0.0.1", 0).expect("an address"));
                        patient(config)
                    };
                    let cluster = $wait(Cluster::dev_with(3, with_port))?;
                    $wait(cluster.node(0).set("k", "v"))?;
                    until("another node leads", || {
                        $wait(cluster.node(0).transfer_leadership(None, PATIENCE)).is_ok()
                    });
                    let mut redis =
                        TcpStream::connect(cluster.node(0).redis_addr().expect("a port"))?;
                    let (mut replies, before) = ([0; 12], LINES_BEGUN.load(SeqCst));
                    redis.write_all(b"FLUSHALL\r\nPING\r\n")?;
                    redis.read_exact(&mut replies)?;
                    assert!(
                        &replies == b"+OK\r\n+PONG\r\n"
                            && before > 0
                            && LINES_BEGUN.load(SeqCst) > before
                    );
                    for node in cluster.nodes() {
                        $wait(node.set("k", "v"))?;
                    }
                    $wait(cluster.end());
                    assert!(cluster.nodes().iter().all(|node| node.fault().is_none()));
                    Ok(())
                });
            }

            #[test]
            fn calls_end_with_the_cause_while_the_log_blocks_and_work_afterwards() {
                in_own_process(|| {
                    tracing_subscriber::fmt().with_writer(|| Log).init();
                    let cluster = $wait(Cluster::dev_with(2, patient))?;
                    let (node, other) = (cluster.node(0), cluster.node(1));
                    $wait(node.set("k", "old"))?;
                    let mut watcher = $wait(node.watch(KeyRange::one("k")))?;
                    assert!($wait(watcher.next_timeout(Duration::ZERO)).is_none());

                    let blocking = OPEN.write();
                    let soon = node.with_timeout(Duration::from_millis(100));
                    // Both nodes log the election.
                    _ = $wait(node.transfer_leadership(None, Duration::from_secs(1)));
                    for node in [node, other] {
                        let soon = node.with_timeout(Duration::from_millis(100));
                        until("it is blocked", || {
                            matches!(
                                $wait(soon.get("k")),
                                Err(Error::Refused(Refusal::Blocked { .. }))
                            )
                        });
                    }
                    let mut patient = node.submit_get("k", Read::Linearizable);
                    let error = $wait(soon.set("k", "refused")).expect_err("nothing runs");
                    assert!(
                        error.is_retryable() && error.to_string().contains("`tracing` subscriber"),
                        "{error}"
                    );
                    assert!(patient.try_take().is_none(), "its time is not up");
                    drop(blocking);

                    assert!($wait(patient.wait_timeout(PATIENCE)).expect("an answer")?.is_some());
                    $wait(node.set("k", "new"))?;
                    let event = $wait(watcher.next_timeout(PATIENCE));
                    assert_matches!(
                        event,
                        Some(WatchEvent::Update(update)) if update.value == Some("new".into())
                    );

                    let blocking = OPEN.write();
                    until("another node leads", || {
                        _ = $wait(node.transfer_leadership(None, Duration::from_secs(1)));
                        matches!($wait(soon.get("k")), Err(Error::Refused(Refusal::Blocked { .. })))
                    });
                    let operator = diskeyval_host::command::Operator::of(node);
                    let error = crate::common::answer_of(operator, "shutdown", true);
                    assert!(error.contains("`tracing` subscriber"), "{error}");
                    $wait(node.end());
                    drop(blocking);
                    Ok($wait(node.ended())?)
                });
            }

            #[test]
            fn a_forked_child_gets_errors_and_leaves_the_node_of_its_parent_alone() {
                in_own_process(|| {
                    let dir = Scratch::new();
                    let socket = dir.file("control.sock");
                    let cluster =
                        $wait(Cluster::dev_with(1, |config| patient(config).control(&socket)))?;
                    let (node, client) =
                        (cluster.node(0), $wait(cluster.client())?.with_timeout(PATIENCE));
                    let mut lock = Some($wait(node.lock("job", TTL))?);
                    let (mut watcher, mut mirror) =
                        ($wait(node.watch(KeyRange::one("k")))?, $wait(node.mirror("k"))?);
                    let mut events = node.events()?;
                    assert!($wait(watcher.next_timeout(Duration::ZERO)).is_none());
                    // From now on, the thread of the caller answers such reads.
                    $wait(node.get_with("k", Read::Local))?;
                    let mut owned = Some(cluster);
                    in_child(|| {
                        let cluster = owned.take().expect("not dropped");
                        let node = cluster.node(0);
                        let faults = [
                            halted($wait(client.get("k"))),
                            halted($wait(node.set("k", "v"))),
                            halted($wait(node.get_with("k", Read::Local))),
                            halted($wait(node.wait_leader(TTL))),
                            halted($wait(node.lock("job", TTL))),
                            halted($wait(node.campaign("job", TTL).next()).expect("an error")),
                            halted($wait(mirror.changed())),
                            $wait(node.ended()).err(),
                        ];
                        assert_eq!(faults, [const { Some(Fault::Forked) }; 8]);
                        assert!($wait(watcher.next()).is_none() && $wait(events.next()).is_none());
                        assert!(lock.take().expect("held").is_lost());
                        $wait(cluster.end());
                        Ok(())
                    });
                    assert!(run(&["ctl", "--data", dir.path(), "set", "k", "v"]).status.success());
                    assert!($wait(watcher.next_timeout(PATIENCE)).is_some());
                    assert!(
                        $wait(client.try_lock("job", TTL))?.is_none()
                            && !lock.expect("held").is_lost()
                    );
                    Ok(())
                });
            }
        }
    };
}

tests!(with_mio, diskeyval_mio, std::convert::identity);
tests!(with_smol, diskeyval_smol, smol::block_on);

#[test]
fn a_child_starts_new_nodes_with_mio_and_gets_its_signals() {
    in_own_process(|| {
        let cluster = diskeyval_mio::Cluster::dev_with(1, patient)?;
        let _signals = cluster.node(0).end_on_signals()?;
        cluster.node(0).set("k", "parent")?;
        in_child(|| {
            let own = diskeyval_mio::Cluster::dev_with(1, patient)?;
            assert_eq!(own.node(0).get("k")?, None);
            let signals = own.node(0).as_ref().end_on_signals()?;
            let signalled = signals.wait();
            signal_hook::low_level::raise(SIGTERM)?;
            diskeyval_host::wait(signalled);
            own.end();
            Ok(())
        });
        Ok(cluster.node(0).set("k", "still there").map(drop)?)
    });
}

#[test]
fn a_child_starts_nodes_with_smol_only_if_its_parent_has_not() {
    let start = || smol::block_on(diskeyval_smol::Cluster::dev_with(1, patient));
    in_own_process(|| {
        in_child(|| Ok(smol::block_on(start()?.node(0).set("k", "v")).map(drop)?));
        let cluster = start()?;
        smol::block_on(cluster.end());
        in_child(|| {
            let errors = [start().err(), smol::block_on(cluster.client()).err()];
            assert!(errors.iter().all(|error| {
                error.as_ref().is_some_and(|error| error.to_string().contains("forked"))
            }));
            smol::block_on(cluster.node(0).sleep(Duration::from_millis(1)));
            Ok(())
        });
        Ok(())
    });
}
