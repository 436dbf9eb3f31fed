use std::{cell::RefCell, collections::BTreeSet, rc::Rc, time::Duration};

use diskeyval_sim::Sim;
use diskeyval_sim::testing::{Cluster, Test};
use diskeyval_smol::Node;

#[test]
fn no_invoice_is_issued_twice() {
    let sim = Sim::builder().nodes(3).time(Duration::from_secs(40)).build().expect("valid");
    sim.assert_clean(0..20, || Test::new(issue_invoices));
}

async fn issue_invoices(cluster: Cluster) {
    // The outside world, which survives crashes.
    let issued = Rc::new(RefCell::new(BTreeSet::new()));
    let of_replicas = issued.clone();
    cluster.supervised().on_each_node(move |node: Node| {
        let issued = of_replicas.clone();
        async move {
            let Ok(_signals) = node.end_on_signals() else { return };
            let record =
                |number| assert!(issued.borrow_mut().insert(number), "{number} was issued twice");
            // After an error the process exits, and the simulator starts it again.
            let _ = super::job::run(&node, record).await;
        }
    });

    cluster.recovered().await;
    let before = issued.borrow().len();
    cluster.sleep(Duration::from_secs(25)).await;
    assert!(issued.borrow().len() > before, "the job goes on after the faults");
}
