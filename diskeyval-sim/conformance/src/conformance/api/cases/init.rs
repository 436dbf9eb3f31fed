//! The start of a cluster by an operator.

use std::assert_matches;
use std::time::Duration;

use diskeyval_core::Refusal;

use super::super::LONG_TIMEOUT;
use super::super::fixture::{Fixture, end_all, refused};
use crate::processes::free_address;

pub(super) async fn members_wait_for_init(fixture: &Fixture<'_>) {
    let members = ["n1", "n2", "n3"].map(|name| (name, free_address().port()));
    let start = async |(own, port): (&str, u16)| {
        let mut config = fixture.durable(own).listen("127.0.0.1", port);
        for (name, port) in members.into_iter().filter(|(name, _)| *name != own) {
            config = config.peer(name, "127.0.0.1", port).expect("a good name");
        }
        config.bootstrap = false;
        let node = fixture.start(config);
        node.wait_open().await.expect("it opens");
        node
    };
    let mut nodes = vec![start(members[0]).await, start(members[1]).await];
    let hasty = nodes[0].with_timeout(Duration::from_millis(200));
    assert_matches!(
        refused(hasty.init().await),
        Refusal::NotInitialized { why } if why.contains("n3")
    );
    nodes.push(start(members[2]).await);
    assert_matches!(
        refused(hasty.set("k", "v").await),
        Refusal::NoQuorum { why } if why.contains("node.init()")
    );

    assert_eq!(nodes[1].init().await, Ok(true));
    nodes[1].set("k", "v").await.expect("committed");
    for node in &nodes {
        node.wait_serving(LONG_TIMEOUT).await.expect("it serves");
        assert_eq!((node.init().await, node.exists("k").await), (Ok(false), Ok(true)));
    }
    end_all(&nodes).await;
}
