//! The tickets of a driver cannot be mistaken for the requests of clients.

use core::time::Duration;

use crate::config::Config;
use crate::engine::Engine;
use crate::io::{Effect, Input, Request};
use crate::types::{Command, Instant, Ticket};

#[test]
fn a_driver_may_use_any_ticket() {
    let settings =
        Config::new("n1").and_then(|config| config.validate()).expect("a good configuration");
    let mut engine = Engine::open(settings, crate::prng::Seed::from_u64(1));
    let tickets = [0, 1, (1 << 63) + 1, u64::MAX].map(Ticket);
    let mut turn = engine.turn(Instant::ZERO);
    for ticket in tickets {
        let request = Request::Write(Command::set("k", "v"));
        turn.input(Input::Ask { ticket, request, budget: Duration::from_secs(1) });
    }
    let answered =
        |effect| if let Effect::Answer { ticket, .. } = effect { Some(ticket) } else { None };
    assert!(turn.end().filter_map(answered).eq(tickets));
}
