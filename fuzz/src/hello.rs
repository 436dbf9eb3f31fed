//! The handshake of a connection, in both directions, with a node before and after the bootstrap.

use core::time::Duration;

use arbitrary::{Result, Unstructured};
use bytes::Bytes;
use diskeyval_core::identity::Identity;
use diskeyval_core::{
    CloseReason, Config, ConnId, Effect, Engine, Fault, Input, Instant, NodeId, Origin, Seed,
};
use diskeyval_proto::inspect::decode::{Format, Frames};

use crate::write::{self, Scene};

/// A peer connects, or is dialled, and sends some form of hello, and then more.
pub fn run(bytes: &[u8]) {
    let _ = meet(&mut Unstructured::new(bytes));
}

fn meet(chance: &mut Unstructured<'_>) -> Result<()> {
    let alone = chance.arbitrary()?;
    let mut engine = engine(alone);
    let mut now = Instant::ZERO;
    let dials = turn(&mut engine, now, None);
    let status = engine.status();
    let scene = Scene {
        term: 1,
        last: (2, 1),
        commit: 2,
        cluster: status.cluster_id.unwrap_or_default().0,
        names: ["n1", "n2", "n3"].map(str::to_owned).to_vec(),
    };
    let dial = dials.iter().find_map(|effect| match effect {
        Effect::Dial { dial, .. } => Some(*dial),
        _ => None,
    });
    let origin = match dial.filter(|_| chance.arbitrary().unwrap_or_default()) {
        Some(dial) => Origin::Dialled(dial),
        None => Origin::Accepted,
    };
    let who = match chance.int_in_range(0..=5u8)? {
        0 => Identity::client("n2").expect("a good name"),
        1 => Identity::Node(NodeId::new("stranger").expect("a good name")),
        other => Identity::Node(NodeId::new(&format!("n{}", other % 3 + 1)).expect("a good name")),
    };
    // A single-node cluster has a leader, which ignores such claims.
    let may_lie = !alone && matches!(&who, Identity::Node(_));
    let conn = ConnId(1);
    let mut heard = Frames::up_to(1 << 20);
    let mut closed = false;
    turn_of(
        &mut engine,
        now,
        Input::Opened { conn, who, origin },
        &mut heard,
        &mut closed,
        may_lie,
    );
    for _ in 0..4 {
        let frame = write::framed(&write::frame(&scene, chance)?);
        now = now + Duration::from_millis(u64::from(chance.arbitrary::<u8>()?));
        let received = Input::Received { conn, bytes: Bytes::from(frame) };
        turn_of(&mut engine, now, received, &mut heard, &mut closed, may_lie);
    }
    // If the handshake is not complete by then, the connection is closed, and the node is not
    // affected.
    now = now + Duration::from_secs(60);
    let why = CloseReason::Broken("closed".into());
    turn_of(&mut engine, now, Input::Closed { conn, why }, &mut heard, &mut closed, may_lie);
    assert_eq!(engine.burden().strangers, 0, "nobody is there any more");
    Ok(())
}

fn engine(alone: bool) -> Engine {
    let mut config = Config::new("n1").expect("a good name").bootstrap();
    if !alone {
        for (at, peer) in ["n2", "n3"].into_iter().enumerate() {
            config =
                config.peer(peer, peer, 1 + u16::try_from(at).unwrap_or(0)).expect("a good name");
        }
    }
    Engine::open(config.validate().expect("a good configuration"), Seed::from_u64(1))
}

fn turn(engine: &mut Engine, now: Instant, input: Option<Input>) -> Vec<Effect> {
    let mut turn = engine.turn(now);
    input.into_iter().for_each(|input| turn.input(input));
    turn.end().collect()
}

/// Takes a turn. All messages of the node must be valid, and none may follow the end of a
/// connection.
fn turn_of(
    engine: &mut Engine,
    now: Instant,
    input: Input,
    heard: &mut Frames,
    closed: &mut bool,
    may_lie: bool,
) {
    for effect in turn(engine, now, Some(input)) {
        match effect {
            Effect::Send { bytes, .. } => {
                assert!(!*closed, "it speaks on what it has closed");
                heard.push(bytes);
                while let Some(frame) = heard.next_frame().expect("its frames are not too large") {
                    assert!(
                        Format::Frame.decode(&frame).is_some(),
                        "nobody understands {frame:x?}"
                    );
                }
            }
            Effect::Close { .. } => *closed = true,
            // Members trust each other, and a node without a leader accepts messages from one that
            // claims to know newer members (SECURITY.md). Such a peer can send a wrong state hash
            // or commit index.
            Effect::Halt {
                fault:
                    Fault::NoAgreement { .. }
                    | Fault::Diverged { .. }
                    | Fault::CommittedOverwritten { .. },
            } if may_lie => {}
            Effect::Halt { fault } => panic!("a hello has halted it: {fault}"),
            _ => {}
        }
    }
}
