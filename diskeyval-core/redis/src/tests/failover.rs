//! Nodes without a majority, and sentinels.

use alloc::collections::BTreeMap;

use diskeyval_proto::{NodeId, Refusal};

use super::*;

/// Goes on to a second. Without a majority, linearizable views get no answer. `n2` is the only
/// other member.
pub(super) fn at_second(local: &mut LocalRedis, second: u64, has_majority: bool, is_linked: bool) {
    set_clock(local, 1000 * second);
    while local.server.has_work() {
        for (number, ask) in local.server.work() {
            let members = BTreeMap::from([(NodeId::new("n2").expect("a name"), is_linked)]);
            match ask {
                Ask::View(Read::Linearizable) if !has_majority => {}
                Ask::Members => local.server.answered(number, Answer::Members(Ok(members))),
                ask => local.answer(number, ask),
            }
        }
    }
}

#[test]
fn an_idle_client_is_disconnected_after_five_seconds_without_a_majority() {
    let mut local = LocalRedis::default();
    (0..=3).for_each(|second| at_second(&mut local, second, true, true));
    (4..=8).for_each(|second| at_second(&mut local, second, false, true));
    assert!(!local.server.has_ended(CLIENT));
    at_second(&mut local, 9, false, true);
    assert!(local.server.has_ended(CLIENT));
    let later = connect(&mut local, 8);
    assert_eq!(
        ask_as(&mut local, later, &["SENTINEL get-master-addr-by-name mymaster"]),
        "*-1\r\n"
    );
}

#[test]
fn a_node_that_hands_over_ends_its_checks_with_its_clients() {
    let mut local = LocalRedis::default();
    at_second(&mut local, 0, true, true);
    set_clock(&mut local, 1000);
    for (number, _) in local.server.work() {
        local.server.answered(number, Answer::Viewed(Err(Refusal::Stopped.into())));
    }
    local.server.disconnect(CLIENT);
    set_clock(&mut local, 2000);
    assert!(local.server.work().is_empty(), "five failed checks would report a lost majority");
}

#[test]
fn a_pause_of_the_node_does_not_count() {
    let mut local = LocalRedis::default();
    for (second, has_majority) in [(0, true), (1, false), (60, false), (61, true), (62, false)] {
        at_second(&mut local, second, has_majority, true);
    }
    assert!(!local.server.has_ended(CLIENT));
}

#[test]
fn a_sentinel_with_a_majority_announces_each_failure_once() {
    let mut local = LocalRedis::default();
    expect(
        &mut local,
        &[("SENTINEL get-master-addr-by-name shop", "*2"), ("SUBSCRIBE +switch-master", "*3")],
    );
    let mut heard = |seconds: core::ops::Range<u64>, has_majority, is_linked| {
        seconds.for_each(|second| at_second(&mut local, second, has_majority, is_linked));
        String::from_utf8_lossy(&local.read())
            .matches("\r\nshop 127.0.0.1 6379 127.0.0.1 6379\r\n")
            .count()
    };
    assert_eq!(heard(0..3, true, true), 0);
    assert_eq!(heard(3..6, false, false), 0);
    assert_eq!(heard(6..12, true, false), 1);
    assert_eq!(heard(12..14, true, true), 0);
    assert_eq!(heard(14..17, true, false), 1);
}

#[test]
fn the_sentinel_port_names_the_redis_port_as_the_client_has_named_the_node() {
    let settings = Settings { port: 6379, max_key: 100, max_value: 1000, ..Settings::default() };
    let mut local = LocalRedis::default();
    local.server = Server::new(settings, Duration::from_secs(1), Duration::ZERO, 1);
    local.server.connect(
        CLIENT,
        Endpoints {
            client: "10.0.0.9:1".into(),
            local: "10.0.0.1:26379".into(),
            is_sentinel: true,
        },
    );
    let master = "SENTINEL get-master-addr-by-name mymaster";
    expect(
        &mut local,
        &[
            ("ROLE", "*2\r\n$8\r\nsentinel"),
            ("GET k", "-ERR unknown command"),
            (master, "*2\r\n$8\r\n10.0.0.1\r\n$4\r\n6379"),
        ],
    );
    assert!(ask(&mut local, &request("INFO server")).contains("redis_mode:sentinel"));
    local.server.set_server_name(CLIENT, "n1.example".into());
    expect(&mut local, &[(master, "*2\r\n$10\r\nn1.example\r\n$4\r\n6379")]);
}
