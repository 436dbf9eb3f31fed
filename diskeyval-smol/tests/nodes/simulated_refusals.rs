//! A node and a remote client get the same variant for the refusals that the conformance suite
//! cannot provoke on real machines.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use diskeyval_smol::{AnyStore, Error, Refusal};

use crate::service_calls::run;

/// Repeats a write at each node and at a client, until it is refused in this way. n1 leads.
fn both_meet(faults: &str, is_wanted: fn(&Refusal) -> bool) {
    let met = Rc::new(RefCell::new(Vec::new()));
    let of_test = met.clone();
    let lines = format!("hostile 12s\nat 1s transfer leader for 1s to n1 any no\n{faults}");
    let outcome = run(&lines, |cluster| async move {
        let call = move |store: AnyStore| {
            let met = of_test.clone();
            async move {
                store.sleep(Duration::from_secs(3)).await;
                loop {
                    match store.set("large", vec![0; 32_000]).await {
                        Err(Error::Refused(why)) if is_wanted(&why) => break,
                        _ => store.sleep(Duration::from_millis(20)).await,
                    }
                }
                met.borrow_mut().push(store.id().to_string());
            }
        };
        cluster.on_new_client(call.clone());
        cluster.on_each_node(call);
        cluster.recovered().await;
    });
    assert!(outcome.passed(), "{outcome}");
    let met = met.take();
    let of_nodes = met.iter().filter(|id| ["n1", "n2", "n3"].contains(&id.as_str())).count();
    assert!(0 < of_nodes && of_nodes < met.len(), "{met:?}");
}

#[test]
fn the_disk_of_the_leader_is_full() {
    let all = "at 2s full-disk n1 for 10s\nat 2s full-disk n2 for 10s\nat 2s full-disk n3 for 10s";
    both_meet(all, |why| *why == Refusal::DiskFull);
}

#[test]
fn the_disks_of_the_followers_are_full() {
    let followers = "at 2s full-disk n2 for 10s\nat 2s full-disk n3 for 10s";
    both_meet(followers, |why| matches!(why, Refusal::NoRoom { .. }));
}
