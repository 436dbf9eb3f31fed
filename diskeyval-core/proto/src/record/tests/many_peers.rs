//! A node that meets more than 256 others.

use super::*;
use crate::identity::Identity;
use crate::io::Origin;
use crate::testkit::id;
use crate::types::{CloseReason, ConnId};

/// A recorder, and the bytes that each peer sends to it.
struct Recorded {
    recorder: FlightRecorder,
    hello: Bytes,
    /// The number of peers so far, which is also the time in seconds.
    peers: u64,
}

impl Recorded {
    fn new() -> Recorded {
        let settings = Config::new("own").and_then(|config| config.validate()).expect("valid");
        let recorder =
            FlightRecorder::new(&settings, &Seed::from_u64(1), Instant::ZERO).expect("the default");
        let mut first_bytes = FirstBytes(None);
        let file = played(STORY).recording("n2");
        let mut replay = open(&file).expect("a recording");
        while first_bytes.0.is_none() {
            assert_eq!(replay.step_with(&mut first_bytes), Ok(Step::Matches));
        }
        Recorded { recorder, hello: first_bytes.0.expect("the loop has ended"), peers: 0 }
    }

    /// Lets a new peer connect and say hello.
    fn meet(&mut self, stays: bool) {
        self.peers += 1;
        let (conn, who) = (ConnId(self.peers), Identity::Node(id(&format!("p{}", self.peers))));
        self.recorder.begin(Instant::ZERO + Duration::from_secs(self.peers));
        self.recorder.input(&Input::Opened { conn, who, origin: Origin::Accepted });
        self.recorder.input(&Input::Received { conn, bytes: self.hello.clone() });
        if !stays {
            self.recorder.input(&Input::Closed { conn, why: CloseReason::Stopping });
        }
    }
}

/// Keeps the first bytes that a node receives.
struct FirstBytes(Option<Bytes>);

impl Recorder for FirstBytes {
    fn begin(&mut self, _: Instant) {}

    fn input(&mut self, input: &Input) {
        if let Input::Received { bytes, .. } = input {
            self.0.get_or_insert_with(|| bytes.clone());
        }
    }

    fn effect(&mut self, _: &Effect) {}

    fn end(&mut self, _: &Engine) {}
}

/// Returns the seconds at which messages have arrived, after checking that each names its sender.
fn arrivals(recording: &FlightRecording) -> Vec<u64> {
    let recording = FlightRecording::from_bytes(&recording.to_bytes()).expect("a valid file");
    let mut seconds = Vec::new();
    for (at, note) in recording.notes() {
        if let Note::Received(message) = note {
            assert_eq!(
                recording.peers()[usize::from(message.peer)].as_str(),
                format!("p{}", at / 1_000_000)
            );
            seconds.push(at / 1_000_000);
        }
    }
    seconds
}

#[test]
fn a_new_peer_takes_the_number_of_the_oldest_that_is_gone() {
    let mut recorded = Recorded::new();
    recorded.meet(true);
    for _ in 1..256 {
        recorded.meet(false);
    }
    let earlier = taken(&recorded.recorder);
    assert!(arrivals(&earlier).into_iter().eq(1..=256));
    for _ in 256..1000 {
        recorded.meet(false);
        assert_eq!(arrivals(&taken(&recorded.recorder)).last(), Some(&recorded.peers));
    }
    let mut later = taken(&recorded.recorder);
    assert_eq!(
        (later.peers().len(), later.peers()[0].as_str()),
        (256, "p1"),
        "p1 is still connected"
    );
    assert_eq!(later.merge(earlier), Ok(()));
    assert_eq!(arrivals(&later).last(), Some(&1000));
}
