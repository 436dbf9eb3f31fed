//! Limits: sizes, pending requests, the log, and timeouts.

use std::time::{Duration, Instant};

use diskeyval_core::{Command, Config, Doubt, Error, Expect, MemberChange, Read, Refusal};

use super::super::AGES;
use super::super::calls::Node;
use super::super::fixture::{Fixture, NAMES, end_all, id, refused, set, split, until, until_cut_off, value};

pub(super) fn too_large(fixture: &Fixture<'_>) {
    let node = fixture.alone_with(|config| (config.limits.max_key, config.limits.max_value) = (100, 1000));
    let (key, value) = ("k".repeat(100), "v".repeat(1000));
    node.set(key.clone(), value.clone()).expect("both fit");
    let found = node.get(key.clone()).expect("read").expect("there");
    assert_eq!(found, value);
    let (long_key, long_value) = ("k".repeat(101), "v".repeat(1001));
    let over_key = Refusal::TooLarge { what: "key", size: 101, limit: 100 };
    let over_value = Refusal::TooLarge { what: "value", size: 1001, limit: 1000 };
    assert_eq!(refused(node.set(long_key.clone(), "v")), over_key);
    assert_eq!(refused(node.delete(long_key.clone())), over_key);
    assert_eq!(refused(node.compare_and_set(long_key.clone(), Expect::Absent, "v")), over_key);
    assert_eq!(refused(node.submit(Command::Delete { key: long_key.into() }).wait()), over_key);
    assert_eq!(refused(node.set("k", long_value.clone())), over_value);
    assert_eq!(refused(node.compare_and_set("k", Expect::Absent, long_value.clone())), over_value);
    assert_eq!(refused(node.compare_and_set("k", Expect::Value(long_value.into()), "v")), over_value);
    let error = Error::Refused(over_value);
    assert!(!error.is_retryable() && error.to_string().contains("1001"), "{error}");
    assert_eq!(node.view().expect("it runs").len(), 1);
    node.end();
}

pub(super) fn too_much_at_once(fixture: &Fixture<'_>) {
    let nodes = fixture.found_with(&["n1", "n2"], |config| {
        let limits = &mut config.limits;
        (limits.max_key, limits.max_value) = (100, 1000);
        (limits.max_writes, limits.max_reads, limits.max_write_bytes) = (5, 3, 4000);
    });
    // Nothing is committed without the other node.
    nodes[1].end();
    let node = &nodes[0];
    let settled = || drop(node.status().expect("what was asked before is taken"));
    let over = |limit| Refusal::Overloaded { limit };
    let mut writes: Vec<_> = (0..3).map(|_| node.submit(set("k", "v".repeat(1000)))).collect();
    settled();
    assert_eq!(refused(node.submit(set("k", "v".repeat(1000))).wait()), over("maxWriteBytes"));
    writes.extend((0..2).map(|_| node.submit(set("k", "v"))));
    settled();
    assert_eq!(refused(node.submit(set("k", "v")).wait()), over("maxWrites"));
    let mut reads: Vec<_> = (0..3).map(|_| node.submit_get("k", Read::Linearizable)).collect();
    settled();
    let why = refused(node.submit_get("k", Read::Linearizable).wait());
    assert_eq!(why, over("maxReads"));
    assert!(Error::Refused(why).is_retryable());
    // No pending request was dropped because of the refused ones, and a node can always be stopped.
    assert!(writes.iter_mut().all(|write| write.try_take().is_none()));
    assert!(reads.iter_mut().all(|read| read.try_take().is_none()));
    node.end();
    for write in writes {
        assert!(matches!(
            write.wait(),
            Err(Error::Refused(Refusal::Stopped) | Error::Unknown(Doubt::Stopped))
        ));
    }
    for read in reads {
        assert_eq!(refused(read.wait()), Refusal::Stopped);
    }
}

pub(super) fn a_full_log(fixture: &Fixture<'_>) {
    let node = fixture.alone_with(|config| config.limits.log_bytes = 64 << 10);
    let full = Error::Refused(Refusal::LogFull { limit: 64 << 10 });
    // Writes that are sent together enter the log together. Their space is free again once they are
    // committed, and writes wait for that if they have time.
    let errors_within = |budget| {
        let node = node.with_timeout(budget);
        let writes: Vec<_> = (0..500).map(|_| node.submit(set("k", "v".repeat(1000)))).collect();
        writes.into_iter().filter_map(|write| write.wait().err()).collect::<Vec<Error>>()
    };
    assert_eq!(errors_within(Duration::from_secs(600)), []);
    until("more has come at once than the log holds", || {
        errors_within(Duration::from_millis(80)).contains(&full)
    });
    assert!(node.metrics().writes_refused >= 1);
    assert_eq!(value(&node, "k").map(|value| value.len()), Some(1000), "reads go on");
    node.set("k", "w").expect("there is room again");
    assert_eq!(value(&node, "k").as_deref(), Some("w"));
    node.snapshot().expect("one can be asked for");
    node.end();
}

pub(super) fn a_call_uses_its_budget(fixture: &Fixture<'_>) {
    let nodes = fixture.three();
    nodes[0].set("k", "v").expect("committed");
    end_all(&nodes[1..]);
    until_cut_off(&nodes[0]);
    let budget = Duration::from_millis(150);
    let node = nodes[0].with_timeout(budget);
    let waits = |what: &str, call: &dyn Fn(&Node) -> Refusal| {
        let before = Instant::now();
        let why = call(&node);
        assert!(matches!(&why, Refusal::NoQuorum { why } if why.contains("n2")), "{what}: {why:?}");
        assert!(Error::Refused(why).is_retryable());
        assert!(before.elapsed() >= budget, "{what}: the budget was not used");
        assert!(before.elapsed() < AGES, "{what}: it has used that of the configuration");
    };
    waits("set", &|node| refused(node.set("k", "w")));
    waits("delete", &|node| refused(node.delete("k")));
    waits("compare_and_set", &|node| refused(node.compare_and_set("k", Expect::Absent, "w")));
    waits("submit", &|node| refused(node.submit(set("k", "w")).wait()));
    waits("get", &|node| refused(node.get("k")));
    waits("get_with", &|node| refused(node.get_with("k", Read::Lease)));
    waits("submit_get", &|node| refused(node.submit_get("k", Read::Linearizable).wait()));
    waits("typed", &|node| refused(node.typed_get("k")));
    waits("transfer_leadership", &|node| refused(node.transfer_leadership(Some(id("n1")), budget)));
    waits("wait_leader", &|node| refused(node.wait_leader(budget)));
    waits("reconfigure", &|node| refused(node.reconfigure(vec!["n1".parse().expect("a name")])));
    waits("remove", &|node| refused(node.remove(id("n2"))));
    waits("submit_change", &|node| {
        refused(node.submit_change(MemberChange::Remove { node: id("n2") }).wait())
    });
    // A timeout of zero is valid, too.
    assert!(matches!(refused(node.with_timeout(Duration::ZERO).set("k", "w")), Refusal::NoQuorum { .. }));
    // A request that needs no other node is answered at once, with any timeout.
    let node = nodes[0].with_timeout(Duration::MAX);
    assert!(node.get_with("k", Read::Local).expect("it only looks").is_some());
    assert_eq!(node.view().expect("it only looks").len(), 1);
    assert_eq!(node.status().expect("it only looks").leader, None);
    assert_eq!(node.members().expect("it only looks").len(), 3);
    let metrics = node.metrics();
    assert!(metrics.proposal_timeouts >= 4 && metrics.read_barriers_failed >= 3, "{metrics:?}");
    node.end();
}

pub(super) fn what_is_not_known(fixture: &Fixture<'_>) {
    let patient = |config: &mut Config| config.election_timeout = Duration::from_secs(1);
    // A leader notices within an election timeout that the others are gone, and the machine may be slow.
    until("a leader takes writes that it cannot decide", || {
        let (leader, others) = split(fixture.found_with(&NAMES, patient));
        leader.set("k", "v").expect("committed");
        end_all(&others);
        let late = leader.with_timeout(Duration::from_millis(100)).set("k", "w");
        let pending = leader.submit(set("k", "x"));
        let change = leader.submit_change(MemberChange::Remove { node: others[0].id() });
        let read = leader.submit_get("k", Read::Linearizable);
        leader.status().expect("it runs");
        leader.end();
        let (write, change) = (pending.wait(), change.wait());
        assert_eq!(refused(read.wait()), Refusal::Stopped, "a read has no effect that could be in doubt");
        for error in [late.as_ref().err(), write.as_ref().err(), change.as_ref().err()] {
            let error = error.expect("nothing is decided without a majority");
            match error {
                Error::Unknown(_) => assert!(!error.is_retryable()),
                Error::Refused(Refusal::NoQuorum { .. } | Refusal::Stopped) => {}
                Error::Refused(other) => panic!("{other:?}"),
            }
        }
        matches!(late, Err(Error::Unknown(Doubt::Deadline { why })) if why.contains(others[0].id().as_str()))
            && write == Err(Error::Unknown(Doubt::Stopped))
            && change == Err(Error::Unknown(Doubt::Stopped))
    });
}
