//! Ranges that take more than one page, and watches that read them.

#![cfg(feature = "long-tests")]

use core::assert_matches;

use bytes::Bytes;

use super::*;
use crate::types::{Lookup, Versioned};

fn keys(page: &crate::kv::Page) -> Vec<&[u8]> {
    page.pairs.iter().map(|(key, _)| &key[..]).collect()
}

fn is_to_begin_again<T>(result: Result<T, Error>) -> bool {
    matches!(result, Err(error) if error.to_string().contains("begin the scan again"))
}

#[test]
fn the_next_page_is_never_of_another_scan() {
    let mut cluster = web();
    cluster.fill("a", 15);
    cluster.fill("b", 15);
    let node = cluster.connect_to(|_| true);
    let next = cluster
        .page(KeyRange::prefix("a").into())
        .expect("the first page")
        .next
        .expect("there is more");
    let second = cluster.page(next).expect("the second page");
    assert_eq!(
        (second.pairs.len(), &keys(&second)[0][..1], second.next.is_none()),
        (500, &b"a"[..], true)
    );
    let next = cluster
        .page(KeyRange::prefix("a").into())
        .expect("the first page")
        .next
        .expect("there is more");
    cluster.connect_to(|other| other != node);
    // Nodes number the pages from 1 on, so this one has a page with the same number soon.
    for _ in 0..3 {
        let other = cluster.page(KeyRange::prefix("b").into()).expect("the first page");
        assert!(other.next.is_some());
    }
    assert!(is_to_begin_again(cluster.page(next)));
}

#[test]
fn the_next_page_is_never_of_another_client() {
    let mut cluster = web();
    cluster.fill("a", 15);
    let next = cluster
        .page(KeyRange::prefix("a").into())
        .expect("the first page")
        .next
        .expect("there is more");
    assert!(is_to_begin_again(next.check()), "a node cannot continue it");
    cluster.replace_client(10);
    cluster.page(KeyRange::prefix("a").into()).expect("the first page");
    assert!(is_to_begin_again(cluster.page(next)));
}

#[test]
fn a_page_of_a_node_is_continued_by_a_client() {
    let mut cluster = web();
    let keys =
        ["a", "b", "c"].map(|key| (key.into(), Versioned { value: "v".into(), revision: 1 }));
    let first = crate::kv::View::of(keys, 7.into()).scan(&Scan::from(KeyRange::all()).limit(2));
    let second = cluster.page(first.next.expect("there is more")).expect("it needs no node");
    assert_eq!((second.revision, second.pairs.len()), (7, 1));
}

#[test]
fn a_count_begins_again_on_another_connection() {
    let mut cluster = web();
    cluster.fill("a", 700);
    cluster.fill("b", 1);
    cluster.delay_to_client = Duration::from_millis(50);
    for steps in [12, 22, 32] {
        let count = Request::Scan {
            scan: Box::new(Scan::from(KeyRange::prefix("a")).count_only()),
            read: Read::Linearizable,
        };
        let node = cluster.connect_to(|_| true);
        let count = cluster.ask(count);
        (0..steps).for_each(|_| cluster.step());
        cluster.connect_to(|other| other != node);
        // Another scan has the number that the next part had at the first node.
        cluster.ask(Request::ViewOf { range: KeyRange::prefix("b"), read: Read::Local });
        let Answer::Scanned(Ok(page)) = cluster.answer_to(count) else { panic!() };
        assert_eq!(page.count, 70_000);
    }
}

#[test]
fn reads_of_several_pages_end_however_many_there_are() {
    let mut cluster = web();
    cluster.fill("a", 30);
    for reads in [64, 200] {
        let range = KeyRange::prefix("a");
        let tickets: Vec<Ticket> = (0..reads)
            .map(|_| cluster.ask(Request::ViewOf { range: range.clone(), read: Read::Local }))
            .collect();
        for ticket in tickets {
            let answer = cluster.answer_to(ticket);
            assert_matches!(&answer, Answer::Viewed(Ok(view)) if view.len() == 3000);
        }
    }
}

#[test]
fn small_scans_do_not_keep_a_range_from_being_read() {
    let mut cluster = web();
    cluster.fill("a", 60);
    cluster.delay_to_client = Duration::from_millis(50);
    let view = cluster.ask(Request::ViewOf { range: KeyRange::prefix("a"), read: Read::Local });
    // 1600 in a second.
    while !cluster.answers.contains_key(&view) {
        for _ in 0..8 {
            let scan = Box::new(Scan::from(KeyRange::prefix("a")).limit(10));
            cluster.ask(Request::Scan { scan, read: Read::Local });
        }
        cluster.step();
    }
    let answer = cluster.answer_to(view);
    assert_matches!(&answer, Answer::Viewed(Ok(view)) if view.len() == 6000);
}

/// Begins a watch, lets the history lose updates, and asks for more.
fn watch_with_a_gap(cluster: &mut Cluster) -> Request {
    let range = KeyRange::prefix("a");
    let view = Request::ViewOf { range: range.clone(), read: Read::Linearizable };
    let Answer::Viewed(Ok(view)) = cluster.answer(view) else { panic!() };
    cluster.fill("a", 60);
    Request::Watch { range, after: view.position(), with_keys: true }
}

#[test]
fn the_keys_after_a_gap_may_take_longer_than_the_request() {
    let mut cluster = web();
    let watch = watch_with_a_gap(&mut cluster);
    // Six pages take longer than the five seconds of the request.
    cluster.delay_to_client = Duration::from_secs(1);
    let answer = cluster.answer(watch);
    assert_matches!(&answer, Answer::Watched(Ok(Watched::Gap { view })) if view.len() == 6000);
}

#[test]
fn a_watch_survives_that_no_node_is_there_after_a_gap() {
    let mut cluster = web();
    let watch = watch_with_a_gap(&mut cluster);
    cluster.delay_to_client = Duration::from_millis(100);
    let ticket = cluster.ask(watch.clone());
    cluster.run(Duration::from_millis(250));
    cluster.is_unreachable = true;
    cluster.cut();
    cluster.run(Duration::from_secs(20));
    let Request::Watch { after, .. } = &watch else { panic!() };
    let answer = cluster.answer_to(ticket);
    assert_matches!(
        &answer,
        Answer::Watched(Ok(Watched::Updates { updates, position }))
            if updates.is_empty() && position == after,
        "it has seen nothing"
    );
    cluster.is_unreachable = false;
    let answer = cluster.answer(watch);
    assert_matches!(&answer, Answer::Watched(Ok(Watched::Gap { view })) if view.len() == 6000);
}

#[test]
fn several_keys_are_of_one_state_and_a_message_has_a_limit() {
    let mut cluster = web();
    for key in ["a", "b"] {
        cluster.batch(Op::set(key, alloc::vec![0; 1 << 20])).expect("a write");
    }
    let mut look_up = |keys: Vec<Bytes>| match cluster.answer(Request::LookUp(
        keys,
        Vec::new(),
        Read::Linearizable,
    )) {
        Answer::LookedUp(Ok(found)) => found.keys,
        other => panic!("{other:?}"),
    };
    let found = look_up(["a", "b", "c"].map(Bytes::from).into());
    assert_matches!(found[..], [Lookup::Found(_), Lookup::LeftOut, Lookup::Absent]);
    assert_eq!(look_up(alloc::vec!["c".into(); 20_000]).len(), 16_384);
    assert_eq!(look_up(alloc::vec![alloc::vec![0; 4093].into(); 300]).len(), 256);
}

/// Begins so many scans of three pages at once, and reads each to its end. `meanwhile` runs before
/// each step. Returns the errors.
fn scan_at_once(
    cluster: &mut Cluster,
    scans: usize,
    mut meanwhile: impl FnMut(&mut Cluster),
) -> Vec<Error> {
    let ask = |cluster: &mut Cluster, scan| {
        cluster.ask(Request::Scan { scan: Box::new(scan), read: Read::Linearizable })
    };
    (0..scans)
        .for_each(|_| _ = ask(cluster, Scan::from(KeyRange::between("a0000", "a0003")).limit(1)));
    let (mut left, mut errors) = (scans, Vec::new());
    while left > 0 {
        meanwhile(cluster);
        cluster.step();
        for answer in mem::take(&mut cluster.answers).into_values() {
            let Answer::Scanned(page) = answer else { panic!("{answer:?}") };
            match page.map(|page| page.next) {
                Ok(Some(next)) => _ = ask(cluster, next),
                ended => (left, _) = (left - 1, errors.extend(ended.err())),
            }
        }
    }
    errors
}

fn filled() -> (Cluster, usize) {
    let mut cluster = web();
    cluster.fill("a", 1);
    let node = cluster.connect_to(|_| true);
    (cluster, node)
}

#[test]
fn a_client_keeps_to_the_pages_that_its_node_takes_at_once() {
    assert_eq!(scan_at_once(&mut filled().0, 1000, |_| ()), []);
}

#[test]
fn pages_that_wait_for_others_too_long_are_an_overload_and_hold_up_no_other_read() {
    let ((mut cluster, _), mut has_read) = (filled(), false);
    cluster.delay_to_client = Duration::from_millis(50);
    let errors = scan_at_once(&mut cluster, 2000, |cluster| {
        if !mem::replace(&mut has_read, true) {
            assert!(cluster.get("a0000").is_some());
        }
    });
    assert!((1..2000).contains(&errors.len()), "{} errors", errors.len());
    assert!(
        errors.iter().all(|error| matches!(error, Error::Refused(Refusal::Overloaded { .. }))),
        "{errors:?}"
    );
}

#[test]
fn pages_that_meet_an_outage_find_no_quorum() {
    let ((mut cluster, node), mut steps) = (filled(), 0);
    let errors = scan_at_once(&mut cluster, 1000, |cluster| {
        steps += 1;
        (cluster.frozen, cluster.is_unreachable) = ((steps > 10).then_some(node), steps > 10);
    });
    assert!(
        !errors.is_empty()
            && errors.iter().all(|error| matches!(error, Error::Refused(Refusal::NoQuorum { .. })))
    );
}
