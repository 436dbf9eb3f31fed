//! A failure names its cause, in the words of the program.

use std::time::Duration;

use diskeyval_sim::Sim;
use diskeyval_sim::testing::Test;
use diskeyval_smol::Node;

use crate::service_calls::run;

const S: Duration = Duration::from_secs(1);

#[test]
fn two_locks_are_a_deadlock_only_in_opposite_orders() {
    for second_order in [["till", "hall"], ["hall", "till"]] {
        let outcome = run("hostile 1s", |cluster| async move {
            cluster.recovered().await;
            cluster.on_each_node(move |node: Node| async move {
                let [first, second] = match node.id().as_str() {
                    "n1" => ["hall", "till"],
                    "n2" => second_order,
                    _ => {
                        return drop(
                            node.watch_prefix("orders/").await.expect("it serves").next().await,
                        );
                    }
                };
                let _first = node.lock(first, S * 10).await;
                node.sleep(S).await;
                let _second = node.lock(second, S * 10).await;
                std::future::pending().await
            });
            cluster.sleep(S * 8).await;
            panic!("nothing was sold");
        });
        let story = outcome.to_string();
        for part in [
            "n1 holds the lock `hall` and waits for the lock `till`",
            "n2 holds the lock `till` and waits",
            "deadlock",
        ] {
            assert_eq!(story.contains(part), second_order[0] == "till", "{story}");
        }
        assert!(
            story.contains("holds the lock `hall` since")
                && story.contains("n3 waits for a change of `orders/`"),
            "{story}"
        );
    }
}

#[test]
fn the_store_has_only_the_keys_of_the_program() {
    for has_discovery in [false, true] {
        Sim::builder().discovery(has_discovery).build().expect("possible").assert_clean(
            0..2,
            || {
                Test::new(|cluster| async move {
                    cluster.on_new_client(|_: diskeyval_smol::Client| async {});
                    cluster.recovered().await;
                    assert_eq!(
                        cluster.on_leader(|node: Node| async move { node.len().await }).await,
                        Some(Ok(0))
                    );
                })
            },
        );
    }
}
