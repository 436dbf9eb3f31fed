//! Checks that the tutorial shows this code, and that its test fails without the fence.

use std::{cell::RefCell, collections::BTreeSet, rc::Rc, time::Duration};

use diskeyval_sim::Sim;
use diskeyval_sim::testing::{Cluster, Test};
use diskeyval_smol::Node;

#[path = "unfenced.rs"]
mod unfenced;

#[test]
fn the_tutorial_shows_this_code() {
    let page = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/src/tutorial.md");
    let page = std::fs::read_to_string(page).expect("the manual");
    let (_, main) =
        include_str!("main.rs").split_once("mod tests;\n\n").expect("the modules come first");
    for code in [main, include_str!("job.rs"), include_str!("tests.rs")] {
        assert!(page.contains(code), "{code}");
    }
    assert_eq!(include_str!("unfenced.rs"), include_str!("job.rs").replace("lock.check(), ", ""));
}

#[test]
#[should_panic(expected = "was issued twice")]
fn without_the_fence_an_invoice_is_issued_twice() {
    let sim = Sim::builder()
        .nodes(3)
        .time(Duration::from_secs(40))
        .shrink_tries(0)
        .build()
        .expect("valid");
    sim.assert_clean(0..20, || Test::new(issue_invoices));
}

/// Works like the function in `tests.rs`, with the job that lacks the fence.
async fn issue_invoices(cluster: Cluster) {
    let issued = Rc::new(RefCell::new(BTreeSet::new()));
    cluster.supervised().on_each_node(move |node: Node| {
        let issued = issued.clone();
        async move {
            let Ok(_signals) = node.end_on_signals() else { return };
            let record =
                |number| assert!(issued.borrow_mut().insert(number), "{number} was issued twice");
            let _ = unfenced::run(&node, record).await;
        }
    });
    cluster.recovered().await;
}
