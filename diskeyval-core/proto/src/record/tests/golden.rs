//! Files of both formats. If a test here fails, the format has changed: give it a new version.

use core::assert_matches;
use std::boxed::Box;

use super::super::inputs::Record;
use super::*;
use crate::identity::Identity;
use crate::io::{Answer, DiskDone, DiskError, DiskOp, Event, Origin, Read, Request};
use crate::kv::{BackupReader, Scan};
use crate::testkit::id;
use crate::types::{
    Batch, CloseReason, ClusterId, Command, ConnId, DialError, DialId, Expect, Fault, FileName,
    KeyRange, MemberChange, Op, OpId, Outcome, Position, Ticket,
};

/// Returns an input of each kind, and a request of each kind.
fn inputs() -> Vec<Input> {
    let (conn, dial, op, key, read) =
        (ConnId(1), DialId(2), OpId(3), Bytes::from("key"), Read::Lease);
    let hex = include_str!("../../../tests/golden/backup.hex").lines().map(|line| &line[10..49]);
    let digits: Vec<u32> =
        hex.flat_map(str::chars).filter_map(|digit| digit.to_digit(16)).collect();
    let bytes: Vec<u8> = digits
        .chunks(2)
        .map(|pair| u8::try_from(pair[0] * 16 + pair[1]).expect("a byte"))
        .collect();
    let mut backup = BackupReader::default();
    backup.push(&bytes).expect("a backup");
    let requests = [
        Request::Write(Command::set("key", "value")),
        Request::Write(Command::delete("key")),
        Request::Write(Command::compare_and_set("key", Expect::Revision(7), "value")),
        Request::Batch(
            Batch::from([Op::add("n", -5), Op::check("key", Expect::Absent)]).independent(),
        ),
        Request::Batch(Vec::new().into()),
        Request::Lease { handle: 4, ttl: Duration::from_millis(1500) },
        Request::EndLease { handle: 4 },
        Request::Get { key: key.clone(), read: Read::Local },
        Request::View,
        Request::ViewWith { read: Read::Linearizable },
        Request::ViewOf { range: KeyRange::all(), read },
        Request::Scan {
            scan: Box::new(Scan::from(KeyRange::prefix("k")).reversed().count_only().limit(9)),
            read,
        },
        Request::Backup { read },
        Request::Restore { backup: Box::new(backup.finish().expect("a whole one")), above: 8 },
        Request::Watch {
            range: KeyRange::one("key"),
            after: Position::new(Some(ClusterId(5)), 6),
            with_keys: true,
        },
        Request::Status,
        Request::Snapshot,
        Request::TransferLeadership { to: Some(id("n2")) },
        Request::ChangeMembers { change: MemberChange::Promote { node: id("n3") } },
        Request::Recover,
        Request::RenewLinks,
        Request::Stop,
    ];
    let listed = DiskDone::Listed(vec![
        (FileName::Superblock, 1),
        (FileName::Segment(2), 3),
        (FileName::Snapshot(4), 5),
    ]);
    let others = [
        Input::Opened { conn, who: Identity::Node(id("n2")), origin: Origin::Dialled(dial) },
        Input::Opened { conn, who: Identity::Client("web".into()), origin: Origin::Accepted },
        Input::DialFailed { dial, why: DialError::Other("why".into()) },
        Input::Received { conn, bytes: key.clone() },
        Input::Drained { conn, bytes: 300 },
        // The last variants: one that is added before them changes their numbers.
        Input::Closed { conn, why: CloseReason::Broken("why".into()) },
        Input::Disk { op, result: Err(DiskError::Failed("why".into())) },
        Input::Disk { op, result: Ok(DiskDone::Read(key)) },
        Input::Disk { op, result: Ok(listed) },
        Input::Listen { changes: true },
    ];
    let ask = |(ticket, request)| Input::Ask {
        ticket: Ticket(ticket),
        request,
        budget: Duration::from_secs(2),
    };
    let dropped = [Input::Dropped { ticket: Ticket(1) }];
    let usage =
        crate::types::MemoryUsage { resident_bytes: 1, cgroup_bytes: Some(2), available_bytes: 3 };
    let (ttl, link) = (Duration::from_secs(1), crate::types::ChainLink { chain: 2, position: 1 });
    let entry = crate::io::LockEntry {
        handle: 5,
        ttl,
        queue: "q".into(),
        name: "n".into(),
        only_if_free: true,
    };
    let chained = Batch::from(Op::set("k", "v"))
        .with_placeholder(crate::types::Placeholder::Predecessor(link));
    let backup = Box::new(crate::internal::fixtures::empty_backup(crate::types::Term(3)));
    let query = crate::types::RangeQuery {
        range: KeyRange::prefix("f/"),
        reversed: true,
        limit: 3,
        keys_only: false,
    };
    let further = [
        Input::Memory(usage),
        ask((99, Request::LookUp(vec!["k".into()], Vec::new(), read))),
        ask((100, Request::Lock(entry.into()))),
        ask((101, Request::Unlock(5, "k".into(), 6))),
        ask((102, Request::Batch(chained))),
        ask((103, Request::SpareLeases(vec![5, 6]))),
        ask((104, Request::OwnAddress("h:1".parse().ok()))),
        Input::Volume(7),
        Input::Date(ttl),
        Input::Secrets(["s".into()].into()),
        Input::MemoryLimit(8),
        ask((105, Request::Init)),
        ask((106, Request::InitFrom { backup })),
        ask((107, Request::LookUp(Vec::new(), vec![query], Read::AtLeast(9)))),
        ask((
            108,
            Request::Batch(
                [Op::check_count(KeyRange::prefix("f/"), 0..=9), Op::append("f/", "v")].into(),
            ),
        )),
    ];
    others.into_iter().chain((1..).zip(requests).map(ask)).chain(dropped).chain(further).collect()
}

fn recorded_settings() -> Settings {
    let mut settings = settings();
    settings.bootstraps = false;
    settings.discovery = Config::discover("nodes:8050").expect("a name").discovery;
    settings.discovery.iter_mut().for_each(|it| it.stop_grace = Some(Duration::from_secs(60)));
    settings.given_limits = Some(settings.limits.clone());
    settings
}

#[test]
fn a_full_recording_of_the_release_before_is_refused_with_the_remedy() {
    let (_, mut file) = FullRecorder::new(&recorded_settings(), &Seed::from_u64(1));
    file[8..10].copy_from_slice(&(FULL_VERSION - 1).to_le_bytes());
    let why = replayed(&file).expect_err("another version").to_string();
    assert_eq!(
        why,
        "it has version 7, and this program reads version 8: use the program that has written it"
    );
}

#[test]
fn full_recordings_are_written_and_read_as_ever() {
    let (conn, file, bytes) = (ConnId(1), FileName::Segment(1), Bytes::from("bytes"));
    let effects = [
        Effect::Send { conn, bytes: bytes.clone() },
        Effect::Disk { op: OpId(1), what: DiskOp::Write { file, at: 4096, parts: vec![bytes] } },
        Effect::Disk { op: OpId(2), what: DiskOp::Remove { file } },
        Effect::Answer {
            ticket: Ticket(1),
            answer: Answer::Written(Ok(Outcome::Set { revision: 5 })),
        },
        Effect::Event(Event::Admitted),
        Effect::Halt { fault: Fault::Superseded },
    ];
    let (mut recorder, mut present) = FullRecorder::new(&recorded_settings(), &Seed::from_u64(1));
    recorder.turn(
        Instant::from_nanos(1_234_567),
        &inputs(),
        &effects,
        &Engine::open(settings(), Seed::from_u64(1)),
    );
    let turn = recorder.finish();
    pack(&turn, &mut present);
    let file = golden(&format!("recording-{FULL_VERSION}.full"), || present);

    let bytes = plain(Format::Full, &file);
    let (start, mut rest) = postcard::take_from_bytes::<Record<'_>>(&bytes).expect("a record");
    assert_matches!(start, Record::Start(_));
    assert_eq!(rest, turn);
    let recording = open(&file).expect("a recording");
    assert_eq!(format!("{:?}", recording.settings()), format!("{:?}", recorded_settings()));
    let records = core::iter::from_fn(|| {
        let (record, after) = postcard::take_from_bytes::<Record<'_>>(rest).ok()?;
        rest = after;
        Some(record)
    });
    let read: Vec<Input> = records.filter_map(Record::into_input).collect();
    assert_eq!(format!("{read:?}"), format!("{:?}", inputs()));
}

#[test]
fn flight_recordings_of_version_1_are_written_and_read_as_ever() {
    let present = || {
        let (mut recorder, _) = flown(&played(STORY).recording("n2"));
        recorder.begin(Instant::from_nanos(9_000_000_000));
        recorder.ended(Some("a fault".into()));
        taken(&recorder).to_bytes()
    };
    let file = golden(&format!("recording-{FLIGHT_VERSION}.flight"), present);
    let recording = FlightRecording::from_bytes(&file).expect("a recording");
    assert_eq!(plain(Format::Flight, &recording.to_bytes()), plain(Format::Flight, &file));

    // The first note of each kind, and of each kind of message.
    let (mut frame_head, mut text) =
        (Vec::new(), format!("{recording:?} {:?} {:?}\n", recording.taken(), recording.peers()));
    for (at, note) in recording.notes() {
        let (kind, line) = match &note {
            Note::Sent(message) | Note::Received(message) => {
                (message.kind(), format!("{message} {note:?}"))
            }
            Note::Status(note) if note.status.leader.is_none() => continue,
            _ => ("", format!("{note:?}")),
        };
        if !frame_head.contains(&(core::mem::discriminant(&note), kind)) {
            frame_head.push((core::mem::discriminant(&note), kind));
            text += &format!("{at} {line}\n");
        }
    }
    let expected =
        golden(&format!("recording-{FLIGHT_VERSION}.flight.txt"), || text.clone().into_bytes());
    assert_eq!(text, String::from_utf8_lossy(&expected));
}
