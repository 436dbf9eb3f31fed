//! Clients that change the same key.

use super::super::common::Settings;
use super::super::server::Server;
use super::*;

#[test]
fn the_clients_of_a_node_commit_together() {
    let mut local = spacious();
    for id in (101..=250).map(ClientId) {
        local.server.connect(id, String::new(), String::new());
        local.server.receive(id, &request("APPEND hot x"));
    }
    local.work();
    assert_eq!(local.asked, 2, "a view and a batch");
    for id in (101..=250).map(ClientId) {
        assert_eq!(local.server.unread(id), format!(":{}\r\n", id.0 - 100).as_bytes());
    }
}

/// The fast node commits several times between each view of the slow one and its commit.
#[test]
fn a_slow_node_gets_its_turn() {
    for line in ["APPEND hot x", "SET hot x"] {
        let mut local = spacious();
        let settings =
            Settings { node: "slow".into(), max_key: 100, max_value: 100_000, ..Settings::default() };
        let mut other = Server::new(settings, Duration::from_secs(1), Duration::ZERO, 1);
        other.connect(CLIENT, String::new(), String::new());
        other.receive(CLIENT, &request("APPEND hot y").repeat(3));
        for clock in 0..400 {
            let is_slow = clock % 10 == 0;
            if is_slow {
                core::mem::swap(&mut local.server, &mut other);
            } else {
                local.server.receive(CLIENT, &request(line));
            }
            local.server.set_time(Instant::ZERO + Duration::from_millis(clock), Duration::from_millis(clock));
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
