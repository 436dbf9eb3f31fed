//! Calls that return an error where they cannot know the right answer, in both adapters.

use std::assert_matches;
use std::collections::{BTreeMap, HashMap, HashSet};
use std::time::Duration;

use diskeyval_host::dev_cluster;
use diskeyval_mio::{Doubt, Error, Expect, KeyRange, Op, Read, Refusal};

use crate::common::{PATIENCE, Scratch};

const HOUR: Duration = Duration::from_secs(3600);

type Outcome = Result<(), Box<dyn std::error::Error>>;

fn is_codec<T>(result: Result<T, Error>) -> bool {
    matches!(result, Err(Error::Refused(Refusal::Codec { .. })))
}

fn pairs() -> impl Iterator<Item = (String, u32)> {
    (0..12).map(|number| (format!("user{number}"), number))
}

macro_rules! tests {
    ($name:ident, $adapter:ident, $wait:path) => {
        mod $name {
            use $adapter::{Cluster, Node};

            use super::*;

            fn cluster() -> Cluster {
                let cluster = Cluster::dev_with(1, |mut config| {
                    config.proposal_timeout = PATIENCE;
                    config
                });
                $wait(cluster).expect("a cluster")
            }

            #[test]
            fn local_reads_wait_only_until_the_keys_are_loaded() -> Outcome {
                let scratch = Scratch::new();
                let members = dev_cluster(2, |config| {
                    let dir = scratch.file(config.node_id.as_str());
                    config.persist(&dir)
                })?;
                let start = |number: usize| {
                    let (listener, config) = &members[number];
                    let node =
                        Node::start_on(listener.try_clone().expect("a socket"), config.clone());
                    $wait(node).expect("it starts").with_timeout(PATIENCE)
                };
                let first = [0, 1].map(start);
                $wait(first[0].set("blocked/eve", "yes"))?;
                first.iter().for_each(|node| $wait(node.end()));

                let node = start(0);
                let soon = node.with_timeout(Duration::from_millis(50));
                let errors = [
                    $wait(soon.view()).err(),
                    $wait(soon.view_with(Read::Local)).err(),
                    $wait(soon.scan(KeyRange::all(), Read::Local)).err(),
                    $wait(soon.get_with("blocked/eve", Read::Local)).err(),
                    // By now, the thread of the caller would answer.
                    $wait(soon.get_with("blocked/eve", Read::Local)).err(),
                ];
                for error in errors {
                    let error = error.expect("no answer without the key");
                    assert!(
                        error.is_retryable() && error.to_string().contains("incomplete"),
                        "{error}"
                    );
                }
                assert!($wait(soon.backup(Read::Local)).is_err());

                let mut waiting = node.submit_get("blocked/eve", Read::Local);
                let other = start(1);
                assert!($wait(waiting.wait_timeout(PATIENCE)).expect("an answer")?.is_some());
                $wait(other.end());
                assert!($wait(soon.get("blocked/eve")).is_err(), "there is no majority");
                assert_eq!(
                    ($wait(node.view())?.len(), $wait(node.get_with("none", Read::Local))?),
                    (1, None)
                );
                $wait(node.end());
                Ok(())
            }

            #[test]
            fn only_a_node_has_a_view_since_only_it_knows_ttls() -> Outcome {
                let cluster = cluster();
                let client = $wait(cluster.client())?.with_timeout(PATIENCE);
                $wait(client.set_with("session", "ada", HOUR))?;
                for view in [$wait(client.view()), $wait(client.view_with(Read::Linearizable))] {
                    let error = view.expect_err("it would say that no key expires");
                    assert!(
                        !error.is_retryable() && error.to_string().contains("`scan`"),
                        "{error}"
                    );
                }
                assert_eq!($wait(client.scan(KeyRange::all(), Read::Local))?.count, 1);
                assert!($wait(cluster.node(0).view())?.expires_in(b"session").is_some());
                Ok(())
            }

            #[test]
            fn a_value_without_a_fixed_order_is_refused_and_never_looks_changed() -> Outcome {
                let cluster = cluster();
                let node = cluster.node(0);
                let (set, map) =
                    (|| pairs().collect::<HashSet<_>>(), || pairs().collect::<HashMap<_, _>>());
                // Each handle is new, and has read nothing.
                $wait(node.typed_json().set("k", &set()))?;
                assert!(is_codec($wait(node.typed_json().compare_and_set(
                    "k",
                    Some(&set()),
                    &set()
                ))));
                assert!(is_codec($wait(node.typed_json().compare_and_delete("k", &set()))));
                $wait(node.typed_postcard().set("k", &map()))?;
                assert!(is_codec($wait(node.typed_postcard().compare_and_set(
                    "k",
                    Some(&map()),
                    &map()
                ))));
                assert!(is_codec(node.typed_json().expect_value(&map())));

                assert!(
                    !$wait(
                        node.typed_postcard()
                            .compare_and_delete("k", &HashMap::<String, u32>::new())
                    )?
                    .swapped()
                );
                $wait(node.typed_json().set("k", &map()))?;
                assert!(
                    $wait(node.typed_json().compare_and_set("k", Some(&map()), &map()))?.swapped()
                );
                let (sorted, lists) =
                    (pairs().collect::<BTreeMap<_, _>>(), node.typed_json::<Vec<u8>>());
                $wait(node.typed_json().set("k", &sorted))?;
                assert!(
                    $wait(node.batch(Op::check("k", node.typed_json().expect_value(&sorted)?)))?
                        .applied
                );
                $wait(lists.set("k", &vec![1, 2]))?;
                assert!(!$wait(lists.compare_and_set("k", Some(&vec![2, 1]), &vec![]))?.swapped());
                Ok(())
            }

            #[test]
            fn a_refused_get_and_expire_leaves_the_ttl() -> Outcome {
                let cluster = cluster();
                let (node, client) =
                    (cluster.node(0), $wait(cluster.client())?.with_timeout(PATIENCE));
                let expires = || $wait(node.view()).map(|view| view.expires_in(b"k").is_some());
                for numbers in [node.typed_json::<u64>(), client.typed_json()] {
                    assert_eq!($wait(numbers.get_and_expire("none", HOUR)), Ok(None));
                    $wait(node.set("k", "of another version"))?;
                    assert!(is_codec($wait(numbers.get_and_expire("k", HOUR))) && !expires()?);
                    $wait(node.set("k", "7"))?;
                    assert_eq!(
                        ($wait(numbers.get_and_expire("k", HOUR))?, expires()?),
                        (Some(7), true)
                    );
                }
                Ok(())
            }

            #[test]
            fn a_value_that_becomes_unreadable_during_get_and_expire_is_no_refusal() -> Outcome {
                use std::cell::Cell;
                thread_local!(static NODE: Cell<Option<Node>> = const { Cell::new(None) });
                /// Overwrites its key while it is first read.
                #[derive(Debug, serde::Deserialize)]
                #[serde(from = "u64")]
                struct Overwritten;
                impl From<u64> for Overwritten {
                    fn from(_: u64) -> Overwritten {
                        let node = NODE.take().expect("only one value is a number");
                        diskeyval_host::wait(node.as_ref().set("k", "text")).expect("written");
                        Overwritten
                    }
                }
                let cluster = cluster();
                $wait(cluster.node(0).set("k", "7"))?;
                NODE.set(Some(cluster.node(0).clone()));
                let found =
                    $wait(cluster.node(0).typed_json::<Overwritten>().get_and_expire("k", HOUR));
                assert_matches!(found, Err(Error::Unknown(Doubt::NoResult { .. })));
                Ok(())
            }

            #[test]
            fn deleting_a_prefix_takes_no_lock_from_its_holder() -> Outcome {
                let cluster = cluster();
                let node = cluster.node(0);
                $wait(node.set("locked:ada", "yes"))?;
                $wait(node.set("lock/orders", "mine"))?;
                let held = $wait(node.lock("invoices", HOUR))?;
                let page = $wait(node.scan(KeyRange::prefix("lock"), Read::Linearizable))?;
                let keys = || page.pairs.iter().map(|(key, _)| key.clone());
                let refused = $wait(node.batch(Vec::from_iter(keys().map(Op::delete))));
                assert_matches!(refused, Err(Error::Refused(Refusal::BadBatch { .. })));
                assert_eq!($wait(node.count(KeyRange::all()))?, 3);

                let others = keys().filter(|key| !$adapter::is_lock_key(key));
                assert!($wait(node.batch(Vec::from_iter(others.map(Op::delete))))?.applied);
                assert_eq!($wait(node.count(KeyRange::all()))?, 1);
                assert!($wait(node.try_lock("invoices", HOUR))?.is_none());
                Ok($wait(held.unlock())?)
            }

            #[test]
            fn copying_all_keys_makes_no_lock_without_a_holder() -> Outcome {
                let (old, new) = (cluster(), cluster());
                $wait(old.node(0).set("k", "v"))?;
                let _held = $wait(old.node(0).lock("invoices", HOUR))?;
                let page = $wait(old.node(0).scan(KeyRange::all(), Read::Linearizable))?;
                let copy = page.pairs.into_iter().map(|(key, found)| {
                    $wait(new.node(0).set(key, found.value)).is_ok()
                });
                assert_eq!(Vec::from_iter(copy), [true, false]);
                assert!($wait(new.node(0).try_lock("invoices", HOUR))?.is_some());
                Ok(())
            }

            #[test]
            #[deny(unfulfilled_lint_expectations)]
            #[expect(
                unused_must_use,
                reason = "this file compiles only while the first batch gets its warning"
            )]
            fn a_batch_that_did_not_apply_cannot_be_dropped_in_silence() -> Outcome {
                let cluster = cluster();
                let sign_up = || {
                    $wait(cluster.node(0).batch(Op::set("name/ada", "7").only_if(Expect::Absent)))
                };
                sign_up()?;
                assert!(!sign_up()?.applied);
                Ok(())
            }
        }
    };
}

tests!(with_mio, diskeyval_mio, std::convert::identity);
tests!(with_smol, diskeyval_smol, smol::block_on);
