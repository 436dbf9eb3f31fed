//! Small programs with one bug each, which a hunt has to find and to explain.

use std::panic::catch_unwind;
use std::time::Duration;

use diskeyval_sim::Sim;
use diskeyval_sim::testing::{Cluster, Test};
use diskeyval_smol::{KeyRange, Node, Op, Read};

const S: Duration = Duration::from_secs(1);

/// Each holder stores its token. A later revision never has a lower one.
#[test]
fn a_former_holder_cannot_change_the_store() {
    let test = |checks: bool| {
        Test::new(move |cluster| async move {
            let tokens =
                std::rc::Rc::new(std::cell::RefCell::new(std::collections::BTreeMap::new()));
            cluster.on_each_node(move |node: Node| {
                let tokens = tokens.clone();
                async move {
                    let mut campaign = node.campaign("job", S * 3);
                    while let Some(Ok(lock)) = campaign.next().await {
                        node.sleep(S / 5).await;
                        let ops =
                            checks.then(|| lock.check()).into_iter().chain([Op::set("work", "")]);
                        let written =
                            node.batch(ops.collect::<Vec<_>>()).await.ok().filter(|it| it.applied);
                        tokens.borrow_mut().extend(written.map(|it| (it.revision, lock.token())));
                        assert!(
                            tokens.borrow().values().is_sorted(),
                            "a former holder has written"
                        );
                    }
                }
            });
            cluster.recovered().await;
        })
    };
    let sim = Sim::builder().nodes(3).time(S * 8).build().expect("possible");
    let failure =
        sim.hunt(0..100, || test(false)).expect("seeds").failure.expect("it has no check");
    assert!(failure.to_string().contains("a former holder"), "{failure}");
    sim.assert_clean(0..failure.seed + 3, || test(true));
}

#[test]
fn a_failure_names_only_the_fault_that_it_needs() {
    async fn reads_one_page(cluster: Cluster) {
        cluster.on_each_node(|node: Node| async move {
            while node.batch([Op::set("shard/a", ""), Op::set("shard/b", "")]).await.is_err() {
                node.sleep(S).await;
            }
            loop {
                if let Ok(page) = node.scan(KeyRange::prefix("shard/"), Read::Linearizable).await {
                    assert_eq!(page.pairs.len(), 2, "a shard is missing");
                }
                node.sleep(S / 2).await;
            }
        });
        cluster.recovered().await;
    }
    let panic = catch_unwind(|| {
        Sim::builder().build().expect("possible").assert_clean(0..50, || Test::new(reads_one_page))
    });
    let story = panic.expect_err("it has a bug").downcast::<String>().expect("a message");
    assert!(
        story.contains("The failure needs `short-pages`.")
            && story.contains("got a part of its scan from `shard/`"),
        "{story}"
    );
}
