//! The start of a cluster by an operator.

use std::time::Duration;

use diskeyval_core::Refusal;

use super::super::AGES;
use super::super::fixture::{Fixture, end_all, refused};
use crate::processes::free_address;

pub(super) fn members_wait_for_init(fixture: &Fixture<'_>) {
    let members = ["n1", "n2", "n3"].map(|name| (name, free_address().port()));
    let start = |(own, port): (&str, u16)| {
        let mut config = fixture.durable(own).listen("127.0.0.1", port);
        for (name, port) in members.into_iter().filter(|(name, _)| *name != own) {
            config = config.peer(name, "127.0.0.1", port).expect("a good name");
        }
        config.bootstrap = false;
        let node = fixture.start(config);
        node.wait_open().expect("it opens");
        node
    };
    let mut nodes = Vec::from([members[0], members[1]].map(start));
    let hasty = nodes[0].with_timeout(Duration::from_millis(200));
    assert!(matches!(refused(hasty.init()), Refusal::NotInitialized { why } if why.contains("n3")));
    nodes.push(start(members[2]));
    assert!(matches!(refused(hasty.set("k", "v")), Refusal::NoQuorum { why } if why.contains("node.init()")));

    assert_eq!(nodes[1].init(), Ok(true));
    nodes[1].set("k", "v").expect("committed");
    for node in &nodes {
        node.wait_serving(AGES).expect("it serves");
        assert_eq!((node.init(), node.exists("k")), (Ok(false), Ok(true)));
    }
    end_all(&nodes);
}
