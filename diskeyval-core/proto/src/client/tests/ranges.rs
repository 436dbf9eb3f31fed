//! Counts, appends, and reads of at least a revision.

use core::assert_matches;

use super::*;
use crate::types::RangeQuery;

fn look_up(range: KeyRange) -> Request {
    Request::LookUp(
        Vec::new(),
        alloc::vec![RangeQuery { range, reversed: false, limit: 5, keys_only: false }],
        Read::Linearizable,
    )
}

#[test]
fn a_check_needs_the_right_to_read_all_of_its_keys_and_an_append_its_bare_prefix() {
    let access = |given: &str| given.parse::<ClientAccess>().expect("good");
    let mut reader = access("web=plans/");
    reader.read_only = true;
    let mut cluster = Cluster::new("web", &[access("web=jobs/"), access("web=feed/0"), reader]);
    let count = |range| Op::check_count(range, 0..=9);
    let allowed = [
        count(KeyRange::prefix("plans/")),
        Op::check("plans/1", Expect::Absent),
        Op::check_none("plans/"),
        Op::append("jobs/", "a"),
    ];
    assert_eq!(cluster.batch(allowed).expect("it may").last(), Some(&OpResult::Set));
    let beyond = KeyRange::between("jobs/", "k");
    for op in [
        count(beyond.clone()),
        Op::check_none("plans"),
        Op::append("plans/", ""),
        Op::append("feed/", ""),
        Op::read_back("plans/1"),
    ] {
        let error = cluster.batch(op).expect_err("it may not");
        assert!(error.to_string().contains("may not") && !error.is_retryable(), "{error}");
    }
    assert_matches!(cluster.answer(look_up(beyond)), Answer::LookedUp(Err(_)));
    let Answer::LookedUp(Ok(found)) = cluster.answer(look_up(KeyRange::prefix("jobs/"))) else {
        panic!("no range")
    };
    assert_eq!((found.ranges[0].count, found.ranges[0].pairs.len()), (1, 1));
}

#[test]
fn a_node_of_the_release_before_takes_the_first_append_and_reads_ranges() {
    let mut cluster = web();
    cluster.is_old[2] = true;
    cluster.restart(2, 20);
    cluster.run(Duration::from_secs(5));
    for is_at_old_node in [true, false] {
        cluster.connect_to(|node| (node == 2) == is_at_old_node);
        cluster.batch(Op::append("feed/", "a")).expect("n3 understands it");
        assert_matches!(cluster.answer(look_up(KeyRange::all())), Answer::LookedUp(Ok(_)));
    }
    assert!((0..3).all(|node| cluster.status(node).level == 4));
}

#[test]
fn a_read_of_at_least_a_revision_is_local_once_the_node_has_that() {
    let mut cluster = web();
    cluster.batch(Op::set("k", "v")).expect("a write");
    let node = cluster.link().expect("a connection").1;
    let applied = cluster.status(node).last_applied.0;
    let barriers = |cluster: &Cluster| {
        cluster.world.nodes[node]
            .engine
            .as_ref()
            .expect("it runs")
            .metrics()
            .read_barriers_requested
    };
    // A revision that does not exist neither hangs, nor slows the next read.
    for (revision, round_trips) in [(applied, 0), (u64::MAX, 1), (applied, 0)] {
        let before = barriers(&cluster);
        let answer =
            cluster.answer(Request::Get { key: "k".into(), read: Read::AtLeast(revision) });
        assert_matches!(answer, Answer::Read(Ok(Some(_))));
        assert_eq!(barriers(&cluster) - before, round_trips);
    }
}

#[test]
fn a_read_beyond_the_largest_frame_is_refused_and_keeps_the_connection() {
    let mut cluster = web();
    let get = |len| Request::Get { key: alloc::vec![b'k'; len].into(), read: Read::Linearizable };
    let scan = |len| {
        let scan = Box::new(KeyRange::prefix(alloc::vec![b'k'; len]).into());
        Request::Scan { scan, read: Read::Linearizable }
    };
    assert_matches!(cluster.answer(get(4096)), Answer::Read(Ok(_)));
    assert_matches!(cluster.answer(scan(4096)), Answer::Scanned(Ok(_)));
    let connections = cluster.client.uplink.connections;
    let is_too_large = |error| matches!(error, Error::Refused(Refusal::TooLarge { .. }));
    let Answer::Read(Err(error)) = cluster.answer(get(3 << 20)) else { panic!("it is refused") };
    assert!(is_too_large(error));
    let Answer::Scanned(Err(error)) = cluster.answer(scan(3 << 20)) else {
        panic!("it is refused")
    };
    assert!(is_too_large(error));
    assert_eq!(cluster.client.uplink.connections, connections);
}
