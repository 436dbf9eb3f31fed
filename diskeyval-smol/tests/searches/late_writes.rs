//! The write of a replica can arrive after its lock has passed on.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use diskeyval_sim::Sim;
use diskeyval_sim::builder::Hunted;
use diskeyval_sim::testing::{Cluster, Test};
use diskeyval_smol::{Client, ClientAccess, KeyRange, Node, Op, WatchEvent};

const S: Duration = Duration::from_secs(1);

/// The holder writes its token, but only while its lock has more time left than a write may take.
async fn replica(client: Client, is_fenced: bool) {
    let mut campaign = client.campaign("top", 5 * S);
    while let Some(Ok(lock)) = campaign.next().await {
        while lock.lease().remaining() > 2 * S {
            let fence = is_fenced.then(|| lock.check());
            let _ = client
                .batch(Vec::from_iter(
                    fence.into_iter().chain([Op::set("app/token", lock.token().to_string())]),
                ))
                .await;
            client.sleep(S / 2).await;
        }
    }
}

async fn check_tokens(node: Node, tokens: Rc<RefCell<BTreeMap<u64, u64>>>) {
    let Ok(mut watcher) = node.with_timeout(60 * S).watch(KeyRange::one("app/token")).await else {
        return;
    };
    while let Some(event) = watcher.next().await {
        let WatchEvent::Update(update) = event else { continue };
        let token =
            String::from_utf8_lossy(&update.value.expect("a value")).parse().expect("a token");
        tokens.borrow_mut().insert(update.revision, token);
        assert!(tokens.borrow().values().is_sorted(), "a former holder has written `app/token`");
    }
}

fn hunt(seeds: u64, is_fenced: bool) -> Hunted {
    let test = move |cluster: Cluster| async move {
        let access = ["app/", "lock/3/top/"]
            .map(|prefix| ClientAccess::to_write("web").expect("a name").prefix(prefix));
        let (service, tokens) =
            (move |client| replica(client, is_fenced), Rc::<RefCell<_>>::default());
        cluster.supervised().roll_out_clients(access, 2, service, service);
        cluster.on_each_node(move |node| check_tokens(node, tokens.clone()));
        cluster.recovered().await;
    };
    Sim::builder()
        .build()
        .expect("possible")
        .hunt(0..seeds, || Test::new(test))
        .expect("there are seeds")
}

#[test]
fn default_settings_find_an_unfenced_write() {
    let failure = hunt(50, false).failure.expect("it is found").to_string();
    assert!(failure.contains("a former holder has written"), "{failure}");
}

#[test]
fn its_fenced_twin_is_never_blamed() {
    let hunted = hunt(200, true);
    assert!(hunted.failure.is_none(), "{hunted}");
}
