//! An async service, tested in the simulator.

use std::{cell::RefCell, collections::BTreeSet, rc::Rc, time::Duration};

use diskeyval_smol::{Added, Node};

/// The service: gives out each invoice number once. The same code runs in production.
async fn next_invoice(node: &Node) -> Option<i64> {
    let Ok(Added::Value { value, .. }) = node.add("invoice", 1).await else { return None };
    Some(value)
}

#[test]
fn no_number_is_given_out_twice() {
    for seed in 0..10 {
        diskeyval_sim::test(seed, |cluster| async move {
            let given = Rc::new(RefCell::new(BTreeSet::new())); // survives crashes
            let of_nodes = given.clone();
            cluster.supervised().on_each_node(move |node: Node| {
                let given = of_nodes.clone();
                async move {
                    loop {
                        if let Some(number) = next_invoice(&node).await {
                            assert!(
                                given.borrow_mut().insert(number),
                                "{number} was given out twice"
                            );
                        }
                        node.sleep(Duration::from_millis(200)).await;
                    }
                }
            });
            cluster.recovered().await;
            let last = given.borrow().last().copied().unwrap_or(0);
            let stored =
                cluster.on_leader(|node: Node| async move { node.counter("invoice").await });
            assert!(stored.await.expect("no more crashes").expect("it serves") >= last);
        });
    }
}
