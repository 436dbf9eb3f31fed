//! Clients that change the same key.

use super::*;

#[test]
fn the_clients_of_a_node_commit_together() {
    let mut local = spacious();
    for id in (101..=250).map(ClientId) {
        local.server.connect(id, Endpoints::default());
        local.server.receive(id, &request("APPEND hot x"));
    }
    local.work();
    assert_eq!(local.asked, 2, "a view and a chain");
    for id in (101..=250).map(ClientId) {
        assert_eq!(local.server.unread(id), format!(":{}\r\n", id.0 - 100).as_bytes());
    }
}

/// The fast node commits several times between each view of the slow one and its commit.
#[test]
fn a_slow_node_gets_its_turn() {
    for line in ["APPEND hot x", "SET hot x"] {
        let mut local = spacious();
        let settings = Settings {
            node: "slow".into(),
            max_key: 100,
            max_value: 100_000,
            ..Settings::default()
        };
        let mut other = Server::new(settings, Duration::from_secs(1), Duration::ZERO, 1);
        other.connect(CLIENT, Endpoints::default());
        other.receive(CLIENT, &request("APPEND hot y").repeat(3));
        for clock in 0..400 {
            let is_slow = clock % 10 == 0;
            if is_slow {
                core::mem::swap(&mut local.server, &mut other);
            } else {
                local.server.receive(CLIENT, &request(line));
            }
            local.server.set_time(
                Instant::ZERO + Duration::from_millis(clock),
                Duration::from_millis(clock),
            );
            local.server.work().into_iter().for_each(|(number, ask)| local.answer(number, ask));
            if is_slow {
                core::mem::swap(&mut local.server, &mut other);
            }
        }
        let fast_replies = local.read();
        let successes = |replies: &[u8]| replies.iter().filter(|byte| b":+".contains(byte)).count();
        assert_eq!((successes(other.unread(CLIENT)), successes(&fast_replies)), (3, 360), "{line}");
    }
}

/// Runs a server whose node answers linearizable views and batches after 100 ms. Each client sends
/// its next request some milliseconds after a reply. Returns the longest time for a reply that each
/// client has seen.
fn far_away(local: &mut LocalRedis, lines: &[&str]) -> Vec<u64> {
    let ids: Vec<ClientId> =
        (100..).take(lines.len()).map(|number| connect(local, number)).collect();
    let (mut sent_at, mut longest) =
        (Vec::from_iter((0..).step_by(13).take(ids.len())), vec![0; ids.len()]);
    let mut in_flight = alloc::collections::VecDeque::<(u64, RequestId, Ask)>::new();
    for now in 0..3000 {
        set_clock(local, now);
        for (place, id) in ids.iter().enumerate() {
            let reply = local.server.unread(*id).to_vec();
            if !reply.is_empty() {
                assert!(!reply.starts_with(b"-"), "{}", reply.escape_ascii());
                local.server.sent(*id, reply.len());
                sent_at[place] = now + 7;
            }
            if sent_at[place] == now {
                local.server.receive(*id, &request(lines[place]));
            }
            longest[place] = longest[place].max(now.saturating_sub(sent_at[place]));
        }
        while let Some((_, number, ask)) = in_flight.pop_front_if(|(due, ..)| *due <= now) {
            local.answer(number, ask);
        }
        while local.server.has_work() {
            for (number, ask) in local.server.work() {
                match ask {
                    Ask::View(Read::Local) => local.answer(number, ask),
                    ask => in_flight.push_back((now + 100, number, ask)),
                }
            }
        }
    }
    longest
}

#[test]
fn concurrent_clients_wait_as_long_as_a_single_one() {
    for (command, round_trips) in [("SET k# v", 1), ("GET k#", 1), ("HSET k# f v", 2)] {
        let lines: Vec<String> =
            (0..8).map(|number| command.replace('#', &number.to_string())).collect();
        let longest =
            far_away(&mut spacious(), &lines.iter().map(String::as_str).collect::<Vec<_>>());
        assert!(
            longest.iter().all(|millis| *millis <= 100 * round_trips + 2),
            "{command}: {longest:?}"
        );
    }
}

/// Commits of `a` and `b` are in flight all the time, and never end together.
#[test]
fn a_request_with_several_busy_keys_does_not_starve() {
    let mut local = spacious();
    let lines = [
        "GETSET a 1",
        "GETSET a 2",
        "GETSET a 3",
        "GETSET b 1",
        "GETSET b 2",
        "GETSET b 3",
        "COPY a b REPLACE",
    ];
    let longest = far_away(&mut local, &lines);
    assert!(longest.iter().all(|millis| *millis < 700), "{longest:?}");
}

#[cfg(feature = "scripts")]
#[test]
fn scripts_that_list_keys_or_take_long_do_not_starve() {
    let listing = "EVAL_RO \"return redis.call('get', redis.call('keys', 'a*')[1] or 'a')\" 0";
    let long = "EVAL \"for i = 1, 1e5 do end return redis.call('getset', 'a', 9)\" 0";
    let longest =
        far_away(&mut spacious(), &["GETSET a 1", "GETSET a 2", "SET a 3", listing, long]);
    assert!(longest[3] < 250 && longest.iter().all(|millis| *millis < 1000), "{longest:?}");
}
