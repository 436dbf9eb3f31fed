//! The test that `docs/src/property-tests.md` shows.

use std::time::Duration;

use diskeyval_sim::testing::{Cluster, Test};
use diskeyval_sim::{Sim, check};
use diskeyval_smol::Node;
use proptest::prelude::*;

/// Each node writes values that nobody else writes, and reads the key back.
async fn read_and_write(cluster: Cluster) {
    cluster.on_each_node(|node: Node| async move {
        loop {
            // The history has each outcome, also of a call that fails.
            let _ = node.set("flag", node.random_id().to_string()).await;
            let _ = node.get("flag").await;
            node.sleep(Duration::from_millis(200)).await;
        }
    });
    cluster.recovered().await;
    let report = check(&cluster.history());
    assert!(report.is_clean(), "{report}");
}

fn sim() -> Sim {
    Sim::builder().nodes(3).time(Duration::from_secs(5)).build().expect("valid")
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(8))]

    #[test]
    fn every_history_is_linearizable(plan in sim().plans()) {
        let outcome = sim().run_plan(&plan, &mut Test::new(read_and_write)).expect("a valid plan");
        prop_assert!(outcome.passed(), "{}", outcome);
    }
}
