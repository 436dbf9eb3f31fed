use std::string::{String, ToString};
use std::vec::Vec;
use std::{format, fs, vec};

use core::time::Duration;

use bytes::{Bytes, BytesMut};

use super::file::{Format, Unpacker};
use super::*;
use crate::config::{Config, Settings};
use crate::prng::Seed;
use crate::script::{World, engine_folder, run_command};
use crate::transport::{ClientMessage, Failure, write_client};
use crate::types::BatchResult;

mod golden;
mod many_peers;
#[cfg(feature = "mutants")]
mod mutants;

/// Runs the commands of a script.
fn played(commands: &str) -> World {
    let mut world = World::default();
    let lines = commands
        .lines()
        .map(str::trim)
        .filter(|line| !line.is_empty() && !line.starts_with(['#', '-']));
    lines.for_each(|line| run_command(&mut world, line));
    world
}

/// The leader n2 takes a write, waits for its disk, and is cut off. Another node takes over.
const STORY: &str = "cluster 3
    disk
    start
    elect n2
    set n2 secret-key secret-value
    batch n1 secret-key=secret-value
    get n3 secret-key
    hold-disk n2 n3
    set n2 secret-key secret-value
    advance 1200ms
    release-disk n2 n3
    advance 100ms
    cut n2
    advance 3s
    heal
    advance 1s";

fn open(file: &[u8]) -> Result<Replay<'_>, BadRecording> {
    Replay::open(file.chunks(1000).map(<[u8]>::to_vec))
}

/// Returns the first step that does not match, and its turn.
fn replayed(file: &[u8]) -> Result<(Step, u64), BadRecording> {
    let mut replay = open(file)?;
    loop {
        match replay.step()? {
            Step::Matches => {}
            last => return Ok((last, replay.turns())),
        }
    }
}

/// Returns the flight recorder of a recorded node, and its alarms with their milliseconds.
fn flown(file: &[u8]) -> (FlightRecorder, Vec<(Alarm, u128)>) {
    let mut replay = open(file).expect("a recording");
    let mut recorder = FlightRecorder::new(replay.settings(), &Seed::from_u64(1), Instant::ZERO)
        .expect("the default");
    let mut alarms = Vec::new();
    while replay.step_with(&mut recorder) == Ok(Step::Matches) {
        alarms
            .extend(recorder.take_alarm().map(|alarm| (alarm, replay.recorded_time().as_millis())));
    }
    (recorder, alarms)
}

fn taken(recorder: &FlightRecorder) -> FlightRecording {
    recorder.recording("a test", Instant::ZERO, Duration::from_secs(1_800_000_000))
}

fn plain(format: Format, file: &[u8]) -> Vec<u8> {
    let mut unpacker = Unpacker::new(format);
    unpacker.push(file);
    core::iter::from_fn(|| unpacker.next().expect("blocks")).flatten().collect()
}

fn packed(format: Format, plain: &[u8]) -> Vec<u8> {
    let mut file = format.start();
    pack(plain, &mut file);
    file
}

fn find(bytes: &[u8], text: &str) -> Option<usize> {
    bytes.windows(text.len()).position(|window| window == text.as_bytes())
}

fn settings() -> Settings {
    Config::new("n1").and_then(|config| config.validate()).expect("the defaults")
}

#[test]
fn the_replay_of_each_node_matches_to_its_last_turn() {
    let mut world = played(STORY);
    for node in ["n1", "n2", "n3"] {
        let (last, turns) = replayed(&world.recording(node)).expect("a recording");
        assert_eq!(last, Step::Over { is_complete: true });
        assert!(turns > 50, "{turns}");
    }
}

#[test]
fn a_replay_says_in_which_turn_and_in_what_it_differs() {
    let file = played(STORY).recording("n2");
    let mut bytes = plain(Format::Full, &file);
    let value = find(&bytes, "secret-value").expect("a full recording has it");
    bytes[value] ^= 1;
    let (last, turn) = replayed(&packed(Format::Full, &bytes)).expect("a recording");
    assert_eq!(last, Step::Differs(vec!["messages", "disk operations"]));
    // The turns before that write are whole.
    let before = replayed(&packed(Format::Full, &bytes[..value])).expect("a recording");
    assert_eq!(before, (Step::Over { is_complete: false }, turn - 1));
}

#[test]
fn a_flight_recording_has_no_key_and_no_value() {
    let mut world = played(STORY);
    for node in ["n1", "n2", "n3"] {
        let recording = taken(&flown(&world.recording(node)).0);
        assert!(recording.notes().iter().any(|(_, note)| matches!(note, Note::Requests(_))));
        assert_eq!(find(&plain(Format::Flight, &recording.to_bytes()), "secret"), None);
    }
}

/// If the recordings of all nodes are the same for other keys and values, then they confirm no
/// guess.
#[test]
fn flight_recordings_are_the_same_for_other_keys_and_values() {
    let story = format!(
        "{STORY}
        batch n1 secret-pin=secret-1234~2s
        cas n3 secret-key secret-value secret-other
        cas n3 secret-key secret-value secret-other
        advance 4s
        crash n2
        delete n1 secret-key
        set n3 secret-key secret-value
        snapshot n1
        snapshot n3
        wipe n2
        start n2
        advance 2s
        getlocal n2 secret-key"
    );
    // The hash of the state takes 18 or 19 bytes in a snapshot, by chance. Any hash in a recording
    // would make all of them differ.
    let all = ["secret", "hidden", "masked", "veiled", "covert"].map(|word| {
        let mut world = played(&story.replace("secret", word));
        ["n1", "n2", "n3"].map(|node| taken(&flown(&world.recording(node)).0).to_bytes())
    });
    assert!(all.iter().collect::<alloc::collections::BTreeSet<_>>().len() < all.len());
}

#[test]
fn alarms_come_for_a_slow_write_and_a_lost_leader_and_a_halt() {
    let mut world = played(STORY);
    let (mut recorder, alarms) = flown(&world.recording("n2"));
    let [(Alarm::SlowWrite, written), (Alarm::NoLeader, lonely)] = alarms[..] else {
        panic!("{alarms:?}")
    };
    // It leads for up to an election timeout after the cut.
    assert!((1_600..2_600).contains(&(lonely - written)), "{alarms:?}");
    // The others soon have another leader.
    assert_eq!(flown(&world.recording("n3")).1, []);
    recorder.ended(Some("a fault".into()));
    assert_eq!(recorder.take_alarm(), Some(Alarm::Halted));
}

#[test]
fn what_still_waits_is_in_a_recording() {
    let mut world =
        played("cluster 3\ndisk\nstart\nelect n2\nhold-disk\nset n2 k v\nadvance 200ms");
    let notes = taken(&flown(&world.recording("n2")).0).notes();
    let [.., (_, Note::Requests(write)), (_, Note::Disk(disk))] = &notes[..] else {
        panic!("{notes:?}")
    };
    assert_eq!(
        (write.verdict, write.majority, disk.verdict),
        (Verdict::Waiting, 0, Verdict::Waiting)
    );
    assert!(write.disk >= 150_000 && write.disk == disk.took, "{write:?} {disk:?}");
}

#[test]
fn recordings_of_one_run_add_up_and_those_of_two_do_not() {
    let mut settings = settings();
    settings.limits.flight_bytes = 64 << 10;
    let (mut recorder, other) = [1, 2]
        .map(|seed| {
            FlightRecorder::new(&settings, &Seed::from_u64(seed), Instant::ZERO)
                .expect("it has memory")
        })
        .into();
    let mut parts = Vec::new();
    for turn in 1..=30_000 {
        let (op, result) = (crate::OpId(turn), Ok(crate::DiskDone::Done));
        recorder.begin(Instant::from_nanos(turn * 1_000_000));
        recorder.effect(&Effect::Disk { op, what: crate::DiskOp::List });
        recorder.input(&Input::Disk { op, result });
        parts.extend([3_000, 6_000, 30_000].contains(&turn).then(|| taken(&recorder)));
    }
    let mut all = parts.pop().expect("three");
    let [(latest, _)] = all.detailed()[..] else { panic!("{:?}", all.detailed()) };
    parts.into_iter().for_each(|part| all.merge(part).expect("the same run"));
    assert_eq!(all.detailed(), [(0, 6_000_000), (latest, 30_000_000)]);
    assert_eq!(all.notes().len() as u64, 6_000 + 30_001 - latest / 1_000);
    assert!(all.merge(taken(&other)).is_err());
}

#[test]
fn a_damaged_file_is_refused_and_a_full_recording_may_be_cut_anywhere() {
    let full = played("cluster 1\nstart\nset n1 k v").recording("n1");
    let flight = taken(&flown(&full).0).to_bytes();
    let flipped = |file: &[u8], at: usize| [&file[..at], &[file[at] ^ 8], &file[at + 1..]].concat();
    for at in 0..flight.len() {
        assert!(FlightRecording::from_bytes(&flight[..at]).is_err(), "{at}");
        assert!(FlightRecording::from_bytes(&flipped(&flight, at)).is_err(), "{at}");
    }
    for at in 0..full.len() {
        for file in [&full[..at], &flipped(&full, at)] {
            assert!(
                matches!(replayed(file), Err(_) | Ok((Step::Over { is_complete: false }, 0))),
                "{at}"
            );
        }
    }
    let why = |file: &[u8]| {
        FlightRecording::from_bytes(file).expect_err("no flight recording").to_string()
    };
    assert!(why(&full).contains("use `diskeyval replay`"));
    assert!(why(&flipped(&flight, 8)).contains("version 9"));
    assert!(why(&flipped(&flight, 40)).contains("damaged from byte 10 on"));
    assert!(why(b"").contains("no recording"));
    assert!(
        replayed(&flight).is_err_and(|why| why.to_string().contains("use `diskeyval timeline`"))
    );
}

#[test]
fn an_endless_file_is_no_flight_recording() {
    let flight = taken(&flown(&played("cluster 1\nstart").recording("n1")).0).to_bytes();
    assert_eq!(
        FlightRecording::from_chunks(flight.chunks(3)),
        FlightRecording::from_bytes(&flight)
    );
    let why = |start: &[u8], repeated: &[u8]| {
        let chunks = [start].into_iter().chain(core::iter::repeat(repeated));
        FlightRecording::read_within(1 << 20, chunks).expect_err("no end").to_string()
    };
    let (start, blocks) = flight.split_at(Format::Flight.start().len());
    assert!(why(b"", &[0]).contains("no recording"));
    assert!(why(&flight, &[0]).contains(&format!("damaged from byte {} on", flight.len())));
    assert!(why(start, blocks).contains("over 1 MiB"));
}

#[test]
fn the_writes_of_a_remote_client_are_recorded() {
    let frame = |message| {
        let mut bytes = BytesMut::new();
        write_client(&mut bytes, message);
        bytes.freeze()
    };
    let mut recorder =
        FlightRecorder::new(&settings(), &Seed::from_u64(1), Instant::ZERO).expect("the default");
    let (conn, who) = (crate::ConnId(1), crate::identity::Identity::Client("web".into()));
    recorder.input(&Input::Opened { conn, who, origin: crate::Origin::Accepted });
    let result = BatchResult::new(1, true, Vec::new());
    let answers = [
        ClientMessage::Written { seq: 1, attempt: 0, result: Ok(result.clone()) },
        ClientMessage::ReadBack { seq: 2, attempt: 0, result, value: Bytes::from(vec![0; 1000]) },
        ClientMessage::Written { seq: 3, attempt: 0, result: Err(Failure::Unknown) },
        ClientMessage::Written {
            seq: 4,
            attempt: 0,
            // The recorder sees only the beginning of such a long reason.
            result: Err(Failure::Refused(crate::Refusal::BadBatch { why: "w".repeat(1000) })),
        },
    ];
    for _ in &answers {
        let bytes = frame(ClientMessage::Write { attempt: 0, within: 1, entry: Bytes::new() });
        recorder.input(&Input::Received { conn, bytes });
    }
    recorder.begin(Instant::from_nanos(7_000));
    answers
        .into_iter()
        .for_each(|answer| recorder.effect(&Effect::Send { conn, bytes: frame(answer) }));
    recorder.end(&Engine::open(settings(), Seed::from_u64(1)));
    let of_client = |(_, note)| match note {
        Note::Requests(done) if done.kind == RequestKind::ClientWrite => {
            Some((done.count, done.verdict, done.took()))
        }
        _ => None,
    };
    let found: Vec<_> = taken(&recorder).notes().into_iter().filter_map(of_client).collect();
    assert_eq!(found, [(2, Verdict::Ok, 7), (1, Verdict::Unknown, 7), (1, Verdict::Refused, 7)]);
}

/// Returns a golden file. One that is missing is written: that of a new version. None is ever
/// replaced.
fn golden(name: &str, present: impl FnOnce() -> Vec<u8>) -> Vec<u8> {
    let path = engine_folder().join("tests/golden").join(name);
    if std::env::var_os("UPDATE").is_some() && !path.exists() {
        fs::write(&path, present()).expect("a writable folder");
    }
    fs::read(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}
