//! What a client can make a node hold is bounded by bytes.

use alloc::format;
use core::assert_matches;

use super::*;

const KIB: usize = 1 << 10;

fn cluster(limits: Limits) -> Cluster {
    Cluster::with_limits("web", &[ClientAccess::to_write("web").expect("a good name")], limits)
}

fn small_buffers() -> Cluster {
    cluster(Limits { buffer_bytes: 64 * KIB, ..Limits::default() })
}

fn value(len: usize) -> Vec<u8> {
    alloc::vec![7; len]
}

#[test]
fn a_client_gets_the_refusal_for_the_quota_and_can_delete() {
    let mut cluster = cluster(Limits { state_bytes: Some(4 * KIB), ..Limits::default() });
    cluster.batch(Op::set("a", value(3800))).expect("it fits");
    let refused = cluster.batch(Op::set("b", "1"));
    assert_matches!(
        refused,
        Err(Error::Refused(Refusal::OutOfMemory { used: 4001, quota: 4096, .. }))
    );
    // A new process needs a session first.
    cluster.cut();
    cluster.client = ClientEngine::open(settings("web"), Seed::from_u64(10));
    assert_eq!(cluster.batch(Op::delete("a")), Ok([OpResult::Deleted { found: true }].into()));
    assert_eq!(cluster.batch(Op::set("b", "1")), Ok([OpResult::Set].into()));
}

#[test]
fn large_answers_wait_at_the_client_and_all_arrive() {
    let mut cluster = small_buffers();
    cluster.batch(Op::set("k", value(600 * KIB))).expect("it is written");
    let scan = || Request::Scan { scan: Box::new(KeyRange::all().into()), read: Read::Local };
    let tickets: Vec<Ticket> = (0..12).map(|_| cluster.ask(scan())).collect();
    let (_, node) = cluster.link().expect("it is connected");
    let mut most = 0;
    while tickets.iter().any(|ticket| !cluster.answers.contains_key(ticket)) {
        cluster.step();
        most = most
            .max(cluster.world.nodes[node].engine.as_ref().expect("it runs").unread_by_clients());
    }
    assert!((600 * KIB..2048 * KIB).contains(&most), "{most} bytes have waited");
    assert!(tickets.iter().all(|ticket| matches!(cluster.answers[ticket], Answer::Scanned(Ok(_)))));
}

#[test]
fn scans_of_many_states_keep_only_the_latest_ones() {
    let mut cluster = small_buffers();
    let next_page = |cluster: &mut Cluster| {
        let keys: Vec<Op> = (0..4).map(|key| Op::set(format!("k{key}"), value(20 * KIB))).collect();
        cluster.batch(keys).expect("they are written");
        cluster
            .page(Scan::from(KeyRange::all()).limit(1))
            .expect("a page")
            .next
            .expect("there is more")
    };
    let oldest = next_page(&mut cluster);
    let latest = next_page(&mut cluster);
    (0..4).for_each(|key| _ = cluster.batch(Op::set(format!("k{key}"), "")));
    assert!(
        cluster.page(oldest).is_err_and(|error| error.to_string().contains("begin the scan again"))
    );
    assert!(cluster.page(latest).is_ok_and(|page| page.pairs[0].1.value.len() == 20 * KIB));
}

#[test]
fn a_client_with_many_large_batches_goes_on_within_the_room_for_results() {
    let mut cluster = small_buffers();
    let batch = || {
        Request::Batch(
            (0..1000).map(|key| Op::delete(format!("k{key}"))).collect::<Vec<_>>().into(),
        )
    };
    cluster.batch(Op::delete("k")).expect("it has a session");
    // Each batch is sent before the one before is answered, so its result stays.
    cluster.delay_to_client = Duration::from_millis(400);
    let (mut tickets, mut most) = (Vec::new(), 0);
    for _ in 0..12 {
        tickets.push(cluster.ask(batch()));
        cluster.run(Duration::from_millis(30));
        most = most
            .max(cluster.world.nodes[0].engine.as_ref().expect("it runs").client_result_bytes());
    }
    assert!((64 * KIB..100 * KIB).contains(&most), "{most} bytes of results");
    for ticket in tickets {
        assert_matches!(cluster.answer_to(ticket), Answer::Batched(Ok(_)));
    }
}

#[test]
fn the_deletion_of_many_large_values_is_a_gap_for_a_watch() {
    let mut cluster =
        cluster(Limits { buffer_bytes: 64 * KIB, max_value: 100 * KIB, ..Limits::default() });
    let keys = || (0..20).map(|key| format!("k{key}"));
    keys().for_each(|key| _ = cluster.batch(Op::set(key, value(100 * KIB))));
    let range = KeyRange::one("none");
    let Answer::Viewed(Ok(view)) =
        cluster.answer(Request::ViewOf { range, read: Read::Linearizable })
    else {
        panic!("no view")
    };
    let watch = cluster.ask(Request::Watch {
        range: KeyRange::all(),
        after: view.position(),
        with_keys: false,
    });
    cluster.batch(keys().map(Op::delete).collect::<Vec<_>>()).expect("they are deleted");
    assert_matches!(cluster.answer_to(watch), Answer::Watched(Ok(Watched::Gap { .. })));
}

#[test]
fn watches_have_a_limit_of_their_own_and_hold_up_no_other_request() {
    let mut cluster = cluster(Limits::default());
    let Answer::Viewed(Ok(view)) = cluster.answer(Request::ViewWith { read: Read::Linearizable })
    else {
        panic!("no view")
    };
    let watch = |key| Request::Watch {
        range: KeyRange::one(format!("{key}")),
        after: view.position(),
        with_keys: false,
    };
    let watches: Vec<Ticket> = (0..16_390).map(|key| cluster.ask(watch(key))).collect();
    cluster.run(Duration::from_millis(200));
    cluster.batch(Op::set("16389", "v")).expect("it is written");
    assert_matches!(
        cluster.answer(Request::Get { key: "0".into(), read: Read::Local }),
        Answer::Read(Ok(None))
    );
    assert!(cluster.answers.is_empty(), "that watch is beyond the limit");
    cluster.batch(Op::set("16383", "v")).expect("it is written");
    let answer = cluster.answer_to(watches[16_383]);
    assert_matches!(
        answer,
        Answer::Watched(Ok(Watched::Updates { updates, .. })) if updates.len() == 1
    );
}
