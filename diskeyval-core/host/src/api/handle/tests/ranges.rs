//! Transactions that read ranges, add and append. Each case runs at a node, and as a remote client
//! that fetches what it reads.

use std::assert_matches;

use bytes::Bytes;
use diskeyval_proto::{Batch, Error, IntoBytes, Op, Refusal, Scan};

use super::*;
use crate::Transaction;

type Body = fn(&mut Transaction) -> Result<(), Error>;

fn seats() -> KeyRange {
    KeyRange::prefix("s/")
}

/// Calls `case` for a node and for a client. The store has the keys `s/2`, `s/4` and `s/6`, the
/// counter `n` at 5, and `text`.
fn at_both(case: impl Fn(&mut World, Handle)) {
    for is_client in [false, true] {
        let mut world = World::new(|_| ());
        // The requests of the first process come first in each turn.
        world.process();
        let pairs = [("s/2", "b"), ("s/4", "d"), ("s/6", "f"), ("n", "5"), ("text", "x")];
        write(&mut world, pairs.map(|(key, value)| Op::set(key, value)));
        let handle = world.process_as(is_client);
        case(&mut world, handle);
    }
}

fn write(world: &mut World, batch: impl Into<Batch>) {
    let pending = world.processes[0].batch(batch);
    assert!(world.run_alone(pending).expect("a write").applied);
}

fn value(world: &mut World, key: impl IntoBytes) -> Option<Bytes> {
    let pending = world.processes[0].get(key);
    world.run_alone(pending).expect("a read")
}

fn keys(pairs: Vec<(Bytes, Bytes)>) -> Vec<Bytes> {
    pairs.into_iter().map(|(key, _)| key).collect()
}

/// Checks whether a write between the function of a transaction and its commit lets the function
/// run again.
#[track_caller]
fn conflicts<const N: usize>(body: Body, rival: [Op; N], expected: bool) {
    let caller = core::panic::Location::caller();
    at_both(|world, handle| {
        let other = world.processes[0].clone();
        let mut sent = None;
        let mut runs = 0;
        let transaction = handle.transaction(|tx| {
            body(tx)?;
            tx.set("done", "");
            runs += 1;
            sent.get_or_insert_with(|| other.batch(rival.clone()));
            Ok::<_, Error>(())
        });
        world.run_alone(transaction).expect("a commit");
        assert_eq!(runs > 1, expected, "{caller}, client: {}", handle.is_client());
    });
}

#[test]
fn a_count_conflicts_only_with_another_number_of_keys() {
    let count: Body = |tx| tx.count(seats()).map(drop);
    conflicts(count, [Op::set("s/3", "")], true);
    conflicts(count, [Op::add("s/3", 1)], true);
    conflicts(count, [Op::delete("s/4")], true);
    conflicts(
        count,
        [Op::set("s/4", "new"), Op::set("s0", "at the end bound"), Op::set("s", "")],
        false,
    );
    conflicts(count, [Op::delete("s/4"), Op::set("s/5", "")], false);
    let hiding: Body = |tx| {
        tx.delete("s/4");
        tx.count(seats()).map(drop)
    };
    conflicts(hiding, [Op::delete("s/4"), Op::set("s/5", "")], true);
}

#[test]
fn a_range_conflicts_with_every_change_up_to_its_limit() {
    let all: Body = |tx| tx.range(seats()).map(drop);
    conflicts(all, [Op::set("s/7", "")], true);
    conflicts(all, [Op::set("s/4", "new")], true);
    conflicts(all, [Op::delete("s/4"), Op::set("s/5", "")], true);
    conflicts(all, [Op::set("s0", "at the end bound")], false);
    let head: Body = |tx| tx.range(Scan::from(seats()).limit(2)).map(drop);
    conflicts(head, [Op::set("s/3", "")], true);
    conflicts(head, [Op::set("s/4\0", ""), Op::delete("s/6")], false);
    let tail: Body = |tx| tx.range(Scan::from(seats()).reversed().limit(1)).map(drop);
    conflicts(tail, [Op::set("s/7", "")], true);
    conflicts(tail, [Op::set("s/5", "")], false);
    let hiding: Body = |tx| {
        tx.delete("s/4");
        tx.range(seats()).map(drop)
    };
    conflicts(hiding, [Op::delete("s/4"), Op::set("s/5", "")], true);
}

#[test]
fn additions_and_appends_conflict_only_if_they_are_read() {
    let blind: Body = |tx| {
        tx.add("n", 1);
        tx.append("feed/", "");
        Ok(())
    };
    conflicts(blind, [Op::add("n", 1), Op::append("feed/", "")], false);
    let reading: Body = |tx| {
        tx.add("n", 1);
        tx.get("n").map(drop)
    };
    conflicts(reading, [Op::add("n", 1)], true);
}

#[test]
fn ranges_and_counts_show_the_own_changes() {
    at_both(|world, handle| {
        let transaction = handle.transaction(|tx| {
            tx.delete("s/2");
            tx.delete("s/3");
            tx.set("s/4", "own");
            tx.set("s/5", "e");
            tx.add("s/7", 2);
            assert_eq!(tx.count(seats())?, 4);
            let pairs = [("s/4", "own"), ("s/5", "e"), ("s/6", "f"), ("s/7", "2")];
            assert_eq!(tx.range(seats())?, pairs.map(|(key, value)| (key.into(), value.into())));
            assert_eq!(keys(tx.range(Scan::from(seats()).limit(1))?), ["s/4"]);
            assert_eq!(
                keys(tx.range(Scan::from(seats().before("s/7")).reversed().limit(2))?),
                ["s/6", "s/5"]
            );
            assert_eq!(
                tx.range(Scan::from(seats().after("s/6")).keys_only())?,
                [("s/7".into(), Bytes::new())]
            );
            Ok::<_, Error>(())
        });
        world.run_alone(transaction).expect("a commit");
        assert_eq!(value(world, "s/7"), Some("2".into()));
    });
}

#[test]
fn sums_follow_the_order_of_the_calls() {
    at_both(|world, handle| {
        let transaction = handle.transaction_with_commit(|tx| {
            tx.add("n", 2);
            tx.add("n", 3);
            tx.add("text", 1);
            tx.set("text", "7");
            tx.add("text", 1);
            tx.add("gone", 1);
            tx.delete("gone");
            tx.append("a/", "first");
            tx.append("b/", "second");
            Ok::<_, Error>(())
        });
        let commit = world.run_alone(transaction).expect("it commits").1.expect("it has changes");
        let found = [
            "n".into(),
            "text".into(),
            "gone".into(),
            commit.appended("a/", 0),
            commit.appended("b/", 1),
        ];
        let expected = [Some("10"), Some("8"), None, Some("first"), Some("second")];
        assert_eq!(
            found.map(|key| value(world, key)),
            expected.map(|value| value.map(Bytes::from))
        );
        let reading = handle.transaction_with_commit(|tx| tx.count(seats()));
        assert_eq!(world.run_alone(reading), Ok((3, None)));
    });
}

#[test]
#[expect(clippy::unit_arg, reason = "each case stays on its line")]
fn what_cannot_work_is_refused_with_its_cause_and_writes_nothing() {
    let cases: [(Body, &str); 10] = [
        (|tx| Ok(tx.add("text", 1)), "\"text\" holds no decimal number"),
        (|tx| tx.get("text").map(|_| tx.add("text", 1)), "\"text\" holds no decimal number"),
        (|tx| Ok(tx.add("n", i64::MAX)), "would leave the range"),
        (|tx| Ok(tx.append("old/", "")), "imported from another cluster"),
        (|tx| tx.count(KeyRange::between("b", "a")).map(drop), "ends before it starts"),
        (|tx| tx.range(Scan::from(seats()).count_only()).map(drop), "use `count`"),
        (
            |tx| {
                tx.append("s/", "");
                tx.count(seats()).map(drop)
            },
            "read first, then append",
        ),
        (|tx| tx.range(KeyRange::prefix("many/")).map(drop), "more than the 1000 keys"),
        (
            |tx| tx.range(Scan::from(KeyRange::prefix("many/")).limit(1001)).map(drop),
            "more than the 1000 keys",
        ),
        (
            |tx| Ok((0..1024).for_each(|key| tx.delete(format!("k{key}")))),
            "has 1025 operations, and the limit is 1024",
        ),
    ];
    at_both(|world, handle| {
        write(world, Op::set("old/00000000ffffffff0000", ""));
        write(
            world,
            (0..1001).map(|key| Op::set(format!("many/{key:04}"), "")).collect::<Vec<_>>(),
        );
        for (body, cause) in cases {
            // Nothing is written even if the function ignores the error.
            let transaction = handle.transaction(|tx| {
                tx.set("done", "");
                body(tx).or(Ok::<_, Error>(()))
            });
            let error = world.run_alone(transaction).expect_err(cause);
            assert!(error.to_string().contains(cause) && !error.is_retryable(), "{error}");
        }
        assert_eq!(value(world, "done"), None);
        let alone = world.run_alone(handle.append("old/", ""));
        assert_matches!(alone, Err(Error::Refused(Refusal::NotApplied { .. })));
        let most = handle.transaction(|tx| tx.range(KeyRange::prefix("many/").after("many/0000")));
        assert_eq!(world.run_alone(most).map(|pairs| pairs.len()), Ok(1000));
        let page =
            handle.transaction(|tx| tx.range(Scan::from(KeyRange::prefix("many/")).limit(1000)));
        assert_eq!(world.run_alone(page).map(|pairs| pairs.len()), Ok(1000));
    });
}

#[test]
fn other_keys_with_the_prefix_of_a_feed_never_reach_its_cursor() {
    at_both(|world, handle| {
        write(world, Op::set("feed/cursor", ""));
        let mut cursor = Bytes::new();
        for _ in 0..2 {
            let appended = world.run_alone(handle.append("feed/", "")).expect("a key");
            write(world, Op::append("feed/red/", ""));
            let unread =
                handle.transaction(|tx| tx.range(KeyRange::feed("feed/").after(cursor.clone())));
            assert_eq!(world.run_alone(unread).map(keys), Ok(vec![appended.clone()]));
            cursor = appended;
        }
    });
}

#[test]
fn a_client_fetches_the_values_that_one_answer_has_no_room_for() {
    at_both(|world, handle| {
        for key in ["s/2", "s/4", "s/6"] {
            write(world, Op::set(key, vec![7; 600 << 10]));
        }
        let pairs = world.run_alone(handle.transaction(|tx| tx.range(seats()))).expect("a range");
        assert!(pairs.iter().map(|(_, value)| value.len()).eq([600 << 10; 3]));
    });
}

/// Runs 256 transactions at once. Returns how many have returned `true`, and the number of entries.
fn crowd(
    world: &mut World,
    handle: &Handle,
    body: fn(&mut Transaction, usize) -> Result<bool, Error>,
) -> (usize, u64) {
    let before = world.engine.metrics().commits_applied;
    let begin = |caller| {
        let handle = handle.clone();
        world.spawn(async move { handle.transaction(|tx| body(tx, caller)).await })
    };
    let calls: Vec<_> = (0..256).map(begin).collect();
    while calls.iter().any(|call| call.borrow().is_none()) {
        world.advance(Duration::from_millis(1));
    }
    let successes =
        calls.iter().filter(|call| call.take().expect("it has ended").expect("no error")).count();
    (successes, world.engine.metrics().commits_applied - before)
}

#[test]
fn the_callers_of_one_process_take_seats_and_add_without_a_conflict() {
    at_both(|world, handle| {
        let take_seat = |tx: &mut Transaction, caller| {
            let is_free = tx.count(seats())? < 13;
            if is_free {
                tx.set(format!("s/caller-{caller}"), "");
                tx.add("n", 1);
            }
            Ok(is_free)
        };
        assert_eq!(crowd(world, &handle, take_seat), (10, 10));
        let add = |tx: &mut Transaction, _| {
            tx.add("n", 1);
            Ok(true)
        };
        assert_eq!(crowd(world, &handle, add), (256, 256));
        assert_eq!(value(world, "n"), Some("271".into()));
    });
}

#[test]
fn a_transaction_that_cannot_commit_compares_no_ranges_with_its_appends() {
    at_both(|world, handle| {
        for (appends, fits) in [(1023, true), (1025, false)] {
            let mut has_counted = false;
            let body = |transaction: &mut Transaction| {
                (0..appends).for_each(|_| transaction.append("f/", "v"));
                // The same count again is no further operation.
                has_counted = transaction.count(seats()).and(transaction.count(seats())).is_ok();
                Ok::<_, Error>(())
            };
            let is_committed = world.run_alone(handle.transaction(body)).is_ok();
            assert_eq!((has_counted, is_committed), (fits, fits));
        }
    });
}
