//! A lock of a program ends by its holder, however its node, its client or its process ends. Each
//! test runs with both adapters.

use std::io::{self, Write};
use std::process;
use std::time::Duration;
use std::{env, thread};

use diskeyval_mio::{ClientConfig, Config, Error, Refusal};
use rustix::process::{Signal, getpid, kill_process};

use crate::common::{self, PATIENCE, Scratch, until};
use crate::discovery::{replicas, secret};

/// No test waits for so long.
const TTL: Duration = Duration::from_secs(3600);

const CONFIG: &str = "CONFIG_OF_THE_PROGRAM";
const NAME: &str = "NAME_OF_THE_PROGRAM";

fn is_stopped<T>(result: Result<T, Error>) -> bool {
    matches!(result, Err(Error::Refused(Refusal::Stopped)))
}

fn start<const N: usize>(configs: [Config; N]) -> [diskeyval_mio::Node; N] {
    configs.map(|config| diskeyval_mio::Node::start(config).expect("it starts"))
}

fn of_client(config: &Config) -> ClientConfig {
    let mut of_client = ClientConfig::new("app").expect("a name");
    of_client.nodes.clone_from(&config.discovery.as_ref().expect("it has one").names);
    of_client.secret.clone_from(&config.secret);
    of_client.timeout(PATIENCE)
}

/// In the process of a program, returns its name and its configuration.
fn as_program() -> Option<(String, Config)> {
    Some((
        env::var(NAME).ok()?,
        serde_json::from_str(&env::var(CONFIG).ok()?).expect("a configuration"),
    ))
}

/// Starts the present test again, to play a program.
fn program(name: &str, config: &Config) -> common::Node {
    common::Node::of(
        common::this_test()
            .env(NAME, name)
            .env(CONFIG, serde_json::to_string(config).expect("JSON")),
    )
}

fn say_that_it_has_worked() {
    writeln!(io::stderr(), "has worked").expect("the test reads");
}

/// Ends the process without running anything further, as an exit does on some systems.
fn vanish() {
    say_that_it_has_worked();
    kill_process(getpid(), Signal::KILL).expect("it may");
}

/// Returns whether the lock and the leased key that a program has had are still there after its
/// end.
fn leaves_behind(
    mut program: common::Node,
    node: &diskeyval_mio::Node,
    name: &'static str,
) -> [bool; 2] {
    program.error("has worked");
    program.ended();
    let mut found = None;
    until("the cluster answers", || {
        found = node.holder(name).ok().zip(node.get(name).ok());
        found.is_some()
    });
    found.map(|(holder, value)| [holder.is_some(), value.is_some()]).expect("just read")
}

macro_rules! tests {
    ($module:ident, $adapter:ident, $run:expr) => {
        mod $module {
            use $adapter::{Client, Cluster, Lease, Lock, Node, Store};

            use super::*;

            fn cluster() -> Cluster {
                let patient = |mut config: Config| {
                    config.proposal_timeout = PATIENCE;
                    config
                };
                $run(Cluster::dev_with(3, patient)).expect("it starts")
            }

            fn hold<K>(store: &Store<K>, name: &str) -> (Lock, Lease) {
                let store = store.with_timeout(PATIENCE);
                $run(store.wait_serving(PATIENCE)).expect("it serves");
                let lease = $run(store.lease(TTL)).expect("granted");
                $run(store.set_with(name.to_owned(), "here", &lease)).expect("committed");
                ($run(store.lock(name.to_owned(), TTL)).expect("it is free"), lease)
            }

            fn is_held(node: &Node) -> bool {
                $run(node.holder("job")).expect("an answer").is_some()
            }

            #[test]
            fn a_node_that_ends_or_leaves_keeps_the_lock_of_a_holder_that_works_on() {
                for leaves in [false, true] {
                    let cluster = cluster();
                    let (lock, lease) = hold(cluster.node(0), "job");
                    if leaves {
                        $run(cluster.node(0).leave())
                    } else {
                        $run(cluster.node(0).end())
                    }
                    assert!(lock.is_lost() && lease.is_lost());
                    until("the lease ends", || $run(cluster.node(1).get("job")) == Ok(None));
                    assert!(is_held(cluster.node(1)));
                }
            }

            #[test]
            fn a_holder_that_is_told_of_the_end_passes_its_lock_on() {
                let configs = replicas::<4>(&secret()).map(|mut config| {
                    config.discovery.as_mut().expect("it has one").handover = 4 * PATIENCE;
                    config.proposal_timeout = PATIENCE;
                    config
                });
                let [node, other, _third, _successor] =
                    configs.map(|config| $run(Node::start(config)).expect("it starts"));
                let (lock, _lease) = hold(&node, "job");
                node.stop();
                assert!(lock.is_lost() && is_stopped($run(node.try_lock("other", TTL))));
                $run(node.set("last step", "done")).expect("the node serves its holder");
                assert!(is_held(&other));
                drop(lock);
                $run(node.end());
                assert!(!is_held(&other));
            }

            #[test]
            fn a_node_whose_last_handle_is_dropped_keeps_the_lock_of_its_holder() {
                let [first, others @ ..] = replicas::<4>(&secret());
                let (node, [other, ..]) =
                    ($run(Node::start(first)).expect("it starts"), &start(others));
                let (lock, _lease) = hold(&node, "job");
                until("all are members", || other.members().expect("it runs").len() == 4);
                drop(node);
                assert!(lock.is_lost());
                until("the node has ended", || other.members().expect("it runs").len() == 3);
                assert!(other.with_timeout(PATIENCE).holder("job").expect("an answer").is_some());
            }

            #[test]
            fn a_single_node_keeps_a_lock_for_its_next_run_unless_it_was_dropped() {
                for is_dropped in [false, true] {
                    let dir = Scratch::new();
                    let start = || {
                        let config = Config::new("n1").expect("an id").alone().persist(dir.path());
                        $run(Node::start(config)).expect("it starts").with_timeout(PATIENCE)
                    };
                    let node = start();
                    let _kept = Some(hold(&node, "job")).filter(|_| !is_dropped);
                    $run(node.end());
                    assert_eq!(is_held(&start()), !is_dropped);
                }
            }

            #[test]
            fn a_client_ends_beside_its_lock_and_a_later_drop_releases_that() {
                let cluster = cluster();
                let client = $run(cluster.client()).expect("it starts");
                let (lock, _lease) = hold(&client, "job");
                let mut watcher = $run(client.watch_prefix("quiet")).expect("watched");
                thread::scope(|scope| {
                    scope.spawn(|| assert!($run(watcher.next()).is_none()));
                    $run(client.end());
                });
                assert!(
                    lock.is_lost()
                        && is_stopped($run(client.get("job")))
                        && is_stopped($run(client.set("k", "v")))
                );
                until("the lease ends", || $run(cluster.node(1).get("job")) == Ok(None));
                assert!(is_held(cluster.node(1)));
                drop(lock);
                until("the lock is free", || !is_held(cluster.node(1)));
                $run(client.end());
            }

            #[test]
            fn a_client_releases_what_is_dropped_at_the_end_of_main() {
                if let Some((name, config)) = as_program() {
                    let client = $run(Client::connect(of_client(&config))).expect("it starts");
                    let held = hold(&client, &name);
                    match &name[..] {
                        "returns" => drop((held, client)),
                        "ends" => {
                            $run(client.end());
                            drop((held, client));
                        }
                        "keeps its client" => {
                            say_that_it_has_worked();
                            drop(held);
                            process::exit(0);
                        }
                        _ => {}
                    }
                    return vanish();
                }
                let configs = replicas::<3>(&secret());
                let (config, nodes) = (configs[0].clone(), start(configs));
                let leaves = |name| leaves_behind(program(name, &config), &nodes[0], name);
                assert_eq!(leaves("is killed"), [true; 2]);
                assert_eq!(leaves("returns"), [false; 2]);
                assert_eq!(leaves("ends"), [false; 2]);
                if cfg!(target_env = "gnu") {
                    assert_eq!(leaves("keeps its client"), [false; 2]);
                }
            }

            #[test]
            fn a_node_releases_what_is_dropped_at_the_end_of_main() {
                if let Some((name, config)) = as_program() {
                    let node = $run(Node::start(config)).expect("it starts");
                    let held = hold(&node, &name);
                    if name == "node first" {
                        drop((node, held))
                    } else {
                        drop((held, node))
                    }
                    return vanish();
                }
                for name in ["node first", "node last"] {
                    let [first, others @ ..] = replicas::<4>(&secret());
                    let (program, nodes) = (program(name, &first), start(others));
                    assert_eq!(leaves_behind(program, &nodes[0], name), [false; 2], "{name}");
                }
            }

            #[test]
            fn a_drop_in_an_outage_returns() {
                let cluster = cluster();
                let client = $run(cluster.client()).expect("it starts").with_timeout(TTL);
                let held = (
                    $run(client.lock("job", TTL)).expect("it is free"),
                    $run(client.lease(TTL)).expect("granted"),
                );
                $run(cluster.end());
                let dropping = thread::spawn(move || drop((held, client)));
                until("the drop returns", || dropping.is_finished());
                dropping.join().expect("no panic");
            }
        }
    };
}

tests!(blocking, diskeyval_mio, std::convert::identity);
tests!(asynchronous, diskeyval_smol, smol::block_on);
