//! Each request gives one update for each key that it changes, and a busy key still costs no round
//! trip for each.

use diskeyval_proto::{Batch, BatchResult, Doubt, Error, Expiry, Read};
use proptest::prelude::*;

use super::*;

/// Sends the pipelines of several clients at once. `commit` decides each batch. Returns the replies
/// of each client.
fn run_by(
    local: &mut LocalRedis,
    pipelines: &[Vec<String>],
    mut commit: impl FnMut(&mut LocalRedis, Batch) -> Result<BatchResult, Error>,
) -> Vec<String> {
    let ids: Vec<ClientId> =
        (100..).take(pipelines.len()).map(|number| connect(local, number)).collect();
    for (id, lines) in ids.iter().zip(pipelines) {
        lines.iter().for_each(|line| local.server.receive(*id, &request(line)));
    }
    (local.asked, local.updates) = (0, Vec::new());
    while local.server.has_work() {
        local
            .server
            .work()
            .into_iter()
            .for_each(|(number, ask)| local.answer_by(number, ask, &mut commit));
    }
    let replies = ids
        .iter()
        .map(|id| String::from_utf8_lossy(local.server.unread(*id)).into_owned())
        .collect();
    ids.into_iter().for_each(|id| local.server.disconnect(id));
    replies
}

fn run(local: &mut LocalRedis, pipelines: &[Vec<String>]) -> Vec<String> {
    run_by(local, pipelines, |local, batch| Ok(local.write(batch)))
}

fn lines(lines: &[&str]) -> Vec<String> {
    lines.iter().map(ToString::to_string).collect()
}

/// Returns the updates of the clients' keys.
fn updates(local: &LocalRedis) -> Vec<String> {
    let of_clients = local.updates.iter().filter(|update| !update.key.starts_with(b"__redis__/"));
    let text = |update: &diskeyval_proto::Update| {
        format!(
            "{}={}",
            update.key.escape_ascii(),
            update.value.as_deref().unwrap_or(b"-").escape_ascii()
        )
    };
    of_clients.map(text).collect()
}

#[test]
fn a_busy_key_has_an_update_for_each_request_and_few_round_trips() {
    let limiter = "EVAL \"local n = redis.call('incr', 'n') if n == 1 then redis.call('expire', \
                   'n', 9) end return {n, redis.call('pttl', 'n')}\" 0";
    let mut requests = vec![
        lines(&["SET n 1"]),
        lines(&["INCR n"]),
        lines(&["EXPIRE k 9"]),
        lines(&["HINCRBY n f 1"]),
    ];
    requests.extend(cfg!(feature = "scripts").then(|| lines(&[limiter])));
    for request in &requests {
        for (clients, depth, most_asked) in [(64, 1, 64), (1, 200, 2), (8, 25, 8), (1, 1000, 8)] {
            let mut local = spacious();
            run(&mut local, &vec![vec![request[0].clone(); depth]; clients]);
            assert_eq!(local.updates.len(), clients * depth, "{request:?}");
            assert!(local.asked <= most_asked, "{request:?}, {clients} × {depth}: {}", local.asked);
        }
    }
    let mut local = spacious();
    run(&mut local, &vec![lines(&["MULTI", "INCR n", "INCR n", "EXPIRE n 9", "EXEC"]); 64]);
    assert_eq!(
        (updates(&local), local.asked),
        ((1..=64).map(|nth| format!("n={}", 2 * nth)).collect(), 2)
    );
}

#[test]
fn a_key_that_is_set_and_deleted_has_two_updates_unless_one_request_does_both() {
    for (set, delete) in [("SET n 1", "DEL n"), ("GETSET n 1", "GETDEL n")] {
        for pipelines in [vec![lines(&[set, delete])], vec![lines(&[set]), lines(&[delete])]] {
            let mut local = spacious();
            run(&mut local, &pipelines);
            assert_eq!(updates(&local), ["n=1", "n=-"]);
        }
        let mut local = spacious();
        run(&mut local, &[lines(&["MULTI", set, delete, "EXEC"])]);
        assert!(local.updates.is_empty());
    }
}

#[test]
fn writes_that_cannot_merge_share_a_batch() {
    for (line, asked) in [("SET k# v", 1), ("SET lock # NX", 1), ("DEL k", 1), ("HSET h# f v", 2)] {
        let mut local = spacious();
        run(&mut local, &[(0..100).map(|nth| line.replace('#', &nth.to_string())).collect()]);
        assert!(
            local.updates.iter().all(|update| update.revision == local.store.view().revision()),
            "{line}"
        );
        assert_eq!(local.asked, asked, "{line}");
    }
}

#[test]
fn only_the_pipelined_edits_of_one_large_value_merge() {
    for (len, pipelines, count) in [
        (64 << 10, vec![lines(&["APPEND k a", "SETRANGE k 0 b", "APPEND k c"])], 1),
        ((64 << 10) - 2, vec![lines(&["APPEND k a", "SETRANGE k 0 b"])], 2),
        (64 << 10, vec![lines(&["APPEND k a"]), lines(&["APPEND k b"])], 2),
        (64 << 10, vec![lines(&["APPEND k a", "EXPIRE k 9", "APPEND k b", "DEL k"])], 4),
    ] {
        let mut local = spacious();
        ask(&mut local, &set("k", len));
        run(&mut local, &pipelines);
        assert_eq!(local.updates.len(), count, "{pipelines:?}");
    }
}

#[test]
fn a_crowd_on_one_key_stays_within_the_writes_of_the_node() {
    for line in ["INCR n", "HINCRBY n f 1"] {
        let mut local = spacious();
        let ids: Vec<ClientId> = (100..5100).map(|number| connect(&mut local, number)).collect();
        ids.iter().for_each(|id| local.server.receive(*id, &request(line)));
        while local.server.has_work() {
            let (asks, before) = (local.server.work(), local.store.view().revision());
            asks.into_iter().for_each(|(number, ask)| local.answer(number, ask));
            assert!(local.store.view().revision() - before <= 1024);
        }
        for (nth, id) in (1..).zip(ids) {
            assert_eq!(local.server.unread(id), format!(":{nth}\r\n").as_bytes());
        }
    }
}

/// Another writer changes only the time to live of `a`, between the first link and the third.
#[test]
fn a_link_does_not_miss_a_new_time_to_live() {
    let (mut local, mut batches) = (spacious(), 0);
    let pipeline = lines(&["GETSET a 1", "GETSET b 1", "GETSET b 2", "GETSET b 3", "TTL a"]);
    let replies = run_by(&mut local, &[pipeline], |local, batch| {
        batches += 1;
        if batches == 2 {
            _ = local.write(Op::expire("a", Expiry::After(Duration::from_secs(9))).into());
        }
        Ok(local.write(batch))
    });
    assert!(replies[0].ends_with(":9\r\n"), "{replies:?}");
}

#[test]
fn a_pipeline_keeps_its_order_whatever_becomes_of_one_link() {
    let refused = || Error::from(Refusal::DiskFull);
    for command in ["INCR n", "APPEND n 1"] {
        for (error, is_applied, reply, count) in [
            (Refusal::Overloaded { limit: "maxWrites" }.into(), false, ":2", 4),
            (refused(), false, "-TRYAGAIN", 0),
            (Error::Unknown(Doubt::Stopped), true, "-UNKNOWN", 4),
            (Error::Unknown(Doubt::Stopped), false, "-UNKNOWN", 0),
        ] {
            let (mut local, mut batches) = (spacious(), 0);
            let replies = run_by(&mut local, &[lines(&[command; 4])], |local, batch| {
                batches += 1;
                let result = (batches != 2 || is_applied).then(|| local.write(batch));
                result.filter(|_| batches != 2).ok_or_else(|| error.clone())
            });
            let replies: Vec<&str> = replies[0].lines().collect();
            assert!(replies.len() == 4 && replies[1].starts_with(reply), "{replies:?}");
            let numbers: Vec<usize> =
                replies.iter().filter_map(|line| line.strip_prefix(':')?.parse().ok()).collect();
            assert!(numbers.is_sorted_by(|one, next| one < next), "{replies:?}");
            assert_eq!(local.updates.len(), count.max(numbers.len()), "{replies:?}");
        }
    }
}

/// Returns how often the server has waited for its node, while it has answered one pipeline.
fn round_trips(local: &mut LocalRedis, pipeline: &[String]) -> (usize, String) {
    pipeline.iter().for_each(|line| local.server.receive(CLIENT, &request(line)));
    let mut trips = 0;
    while local.server.has_work() {
        let asks = local.server.work();
        let is_local = |ask: &Ask| matches!(ask, Ask::View(Read::Local));
        trips += usize::from(!asks.iter().all(|(_, ask)| is_local(ask)));
        asks.into_iter().for_each(|(number, ask)| local.answer(number, ask));
    }
    (trips, String::from_utf8_lossy(&local.read()).into_owned())
}

#[test]
fn the_round_trips_of_a_pipeline_do_not_depend_on_its_conditions() {
    let for_each_key = |forms: &[&str], keys: usize| -> Vec<String> {
        let of_key = |nth| forms.iter().map(move |form| form.replace('@', &format!("k{nth}")));
        (0..keys).flat_map(of_key).collect()
    };
    let pipelines: [(&[&str], usize); 12] = [
        (&["SETNX @ 1", "EXPIRE @ 9"], 1),
        (&["SET @ 1 XX", "EXPIRE @ 9"], 1),
        (&["SET @ 1", "EXPIRE @ 9"], 1),
        (&["EXPIRE @ 9", "SET @ 1 NX"], 1),
        (&["EXPIRE @ 9", "DEL @"], 1),
        (&["SET k0 1 XX"], 1),
        (&["INCR @", "EXPIRE @ 9"], 2),
        (&["DEL @", "SETNX @ 1", "EXPIRE @ 9"], 2),
        (&["DEL @", "SET @ 1", "EXPIRE @ 9"], 2),
        (&["SETNX @ 1", "EXPIRE @ 9", "GET @"], 2),
        (&["HSET @ f 1", "EXPIRE @ 9"], 2),
        (&["DEL @", "HSET @ f 1", "EXPIRE @ 9"], 3),
    ];
    for (forms, for_one_key) in pipelines {
        for before in ["DEL @", "SET @ 1", "SET @ text", "HSET @ f 0"] {
            let prepared = |keys| {
                let mut local = spacious();
                run(&mut local, &[for_each_key(&[before], keys)]);
                local.updates.clear();
                local
            };
            // The last needs more links than one chain has.
            for (keys, most) in [(1, for_one_key), (8, 5), (300, 16)] {
                let (mut together, pipeline) = (prepared(keys), for_each_key(forms, keys));
                let (trips, replies) = round_trips(&mut together, &pipeline);
                assert!(trips <= most, "{forms:?} after {before}, {keys} keys: {trips}");
                if keys == 8 {
                    let mut apart = prepared(keys);
                    let expected: String =
                        pipeline.iter().map(|line| ask(&mut apart, &request(line))).collect();
                    assert_eq!(replies, expected, "{forms:?} after {before}");
                    assert_eq!(together.updates.len(), apart.updates.len(), "{forms:?}, {before}");
                }
            }
        }
    }
}

#[test]
fn a_counter_with_its_time_to_live_needs_no_view() {
    let mut local = spacious();
    let (trips, _) = round_trips(&mut local, &lines(&["INCR n", "EXPIRE n 9"]));
    assert_eq!((trips, local.asked), (1, 1));
}

#[test]
fn writes_without_an_effect_do_not_trust_a_stale_view() {
    let mut local = spacious();
    let stale = local.store.view();
    _ = local.write(Op::set("n", "1").into());
    local.server.receive(CLIENT, b"SET n 2 XX\r\nEXPIRE n 9\r\n");
    let [(number, Ask::View(Read::Local))] = local.server.work()[..] else { panic!("no view") };
    local.server.answered(number, Answer::Viewed(Ok(stale)));
    assert_eq!(local.read(), b"+OK\r\n:1\r\n");
}

#[test]
fn requests_that_have_ended_get_their_replies_before_the_rest() {
    let mut local = spacious();
    local.server.receive(CLIENT, &b"SET n 1\r\n".repeat(1000));
    step(&mut local);
    assert_eq!(local.server.unread(CLIENT), b"+OK\r\n".repeat(256));
    assert_eq!(local.read(), b"+OK\r\n".repeat(1000));
}

#[test]
fn the_rest_of_a_chain_waits_for_the_writes_of_others() {
    let mut local = spacious();
    let pipeline = |nth| vec![format!("SET k{nth} 1"); 1000];
    let mut pipelines: Vec<Vec<String>> = (0..20).map(pipeline).collect();
    pipelines.push(lines(&["SET last 1"]));
    run(&mut local, &pipelines);
    let place = local.updates.iter().position(|update| update.key == "last");
    assert!(place.is_some_and(|place| place <= 20 * 256), "{place:?}");
}

const COMMANDS: [&str; 14] = [
    "SET @ #",
    "SET @ # NX",
    "SET @ # XX EX 50",
    "INCR @",
    "DEL @",
    "MSET @ # a #",
    "EXPIRE @ 70",
    "PERSIST @",
    "GETSET @ #",
    "APPEND @ #",
    "GETDEL @",
    "COPY @ b REPLACE",
    "GET @",
    "TTL @",
];

proptest! {
    /// Another writer touches keys between the batches, and leaves them as they are. The first
    /// seven commands are blind, and some pipelines have no others.
    #[test]
    fn a_pipeline_does_what_its_requests_do_one_by_one(
        kinds in prop::sample::select(vec![7, COMMANDS.len()]),
        drawn in prop::collection::vec(
            (0..COMMANDS.len(), prop::sample::select(&["a", "b", "c"][..])),
            1..40,
        ),
        disturbed in prop::collection::vec(
            prop::option::weighted(0.2, prop::sample::select(&["a", "b", "c"][..])),
            20,
        ),
    ) {
        let line = |(nth, (command, key)): (usize, &(usize, &str))| {
            COMMANDS[command % kinds].replace('@', key).replace('#', &(nth % 10).to_string())
        };
        let pipeline: Vec<String> = drawn.iter().enumerate().map(line).collect();
        let (mut apart, mut together) =
            (LocalRedis::new(100, 100_000), LocalRedis::new(100, 100_000));
        let expected: String =
            pipeline.iter().map(|line| ask(&mut apart, &request(line))).collect();
        let mut disturbed = disturbed.into_iter();
        let replies = run_by(&mut together, &[pipeline], |local, batch| {
            if let Some(key) = disturbed.next().flatten()
                && let Some(found) =
                    local.store.view().find(key.as_bytes()).map(|found| found.to_bytes())
            {
                _ = local.write(Op::set(key, found).expires(Expiry::Keep).into());
                local.updates.pop();
            }
            Ok(local.write(batch))
        });
        prop_assert_eq!(&replies[0], &expected);
        let by_key = |local| {
            let mut all = updates(local);
            all.sort_by_key(|update| update.as_bytes()[0]);
            all
        };
        prop_assert_eq!(by_key(&together), by_key(&apart));
    }
}
