//! The policy for handshakes that the adapters of this project share. It is no part of
//! `socket_tests!`, since adapters that were written against earlier releases have policies of
//! their own.

use std::io::Read;

use super::Connections;
use super::rig::{Ca, LONG_TIMEOUT, Raw, Rig, connect, until};

pub fn handshakes_that_have_begun_come_first<C: Connections>() {
    let ca = Ca::new();
    let mut rig = Rig::<C>::with(&ca, "a", LONG_TIMEOUT, 2);
    let begin = |rig: &mut Rig<C>| {
        let mut raw = Raw::connect(&ca, rig.port);
        raw.session.write_tls(&mut raw.tcp).expect("small enough to be taken");
        until([rig], "its hello is answered", |[_]| raw.tcp.peek(&mut [0]).is_ok());
        raw
    };
    let mut oldest = begin(&mut rig);
    let mut silent = connect(rig.port);
    until([&mut rig], "both are accepted", |[rig]| rig.net.strangers() == 2);
    let _stalled = begin(&mut rig);
    until([&mut rig], "the silent one is cut off", |[_]| {
        matches!(silent.read(&mut [0; 10]), Ok(0))
    });
    oldest.shake_hands(&mut rig);
    until([&mut rig], "the oldest is open", |[rig]| rig.opened().is_some());

    // Handshakes that stall after their hello keep no member out.
    let _also_stalled = begin(&mut rig);
    let mut member = Rig::<C>::new(&ca, "b");
    member.dial("127.0.0.1", rig.port, LONG_TIMEOUT);
    until([&mut member, &mut rig], "the member has a link", |[member, _]| {
        member.opened().is_some()
    });
    assert!(rig.net.strangers() <= 2);
}
