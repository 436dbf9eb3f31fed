//! Files of former versions, stored in `tests/golden/`. They must stay readable, and must still be
//! written in the same way.
//!
//! Each is stored as the output of `xxd`, without lines of zeros except for the last one, so that
//! changes can be reviewed and `xxd -r` restores the file. `UPDATE=1 cargo test-engine golden`
//! writes them again. No released version may need that, since old files have to stay readable.

mod clients;
mod level_2;
mod level_3;
mod level_4;
mod level_5;

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec;
use alloc::vec::Vec;
use core::time::Duration;
use std::fs;
use std::path::PathBuf;

use bytes::Bytes;

use super::folder::Folder;
use super::opening::{Opening, Origin, Recalled};
use super::{Record, Storage, snapshot, superblock};
use crate::io::DiskOp;
use crate::kv::{BackupReader, BackupStream, Decoder, Encoder, Machine, Snapshot};
use crate::offline;
use crate::script::engine_folder;
use crate::testkit::id;
use crate::types::FileName;
use crate::types::{
    ClusterId, Command, Content, Entry, EntryId, Genesis, Incarnation, Index, Membership, Owner,
    Payload, Seat, StorageKind, Term, Write,
};

const OWN: Incarnation = Incarnation(0x1111_2222_3333_4444_5555_6666_7777_8888);

/// The stored files.
const KEPT: [FileName; 3] = [FileName::Superblock, FileName::Segment(1), FileName::Snapshot(4)];

fn origin() -> Origin {
    Origin { salt: 0x5a17, ..Origin::of("node-1", OWN) }
}

fn genesis() -> Genesis {
    let seat = |name, bound| Seat { id: id(name), bound, address: None };
    let seats = vec![
        seat("node-1", Some(OWN)),
        seat("node-2", Some(Incarnation(0x2222))),
        seat("node-3", None),
    ];
    Genesis { cluster: ClusterId(0xc1), storage: StorageKind::Disk, members: Membership::of(seats) }
}

fn session() -> Payload {
    Payload::OpenSession(Owner { node: id("node-1"), incarnation: OWN, boot: 7 })
}

fn write(seq: u64, key: &'static [u8], value: &'static [u8]) -> Payload {
    let (key, value) = (Bytes::from_static(key), Bytes::from_static(value));
    Payload::Write(Write { session: 3, seq, floor: 1, content: Command::Set { key, value }.into() })
}

/// The snapshot that a leader sends: the state after entry 5.
fn leaders_state() -> Snapshot {
    let mut machine = Machine::default();
    let log = [
        Payload::Genesis(genesis()),
        Payload::Noop,
        session(),
        write(1, b"greeting", b"hello"),
        write(2, b"lock", b"node-1"),
    ];
    for (index, payload) in (1..).zip(log) {
        machine.apply(Index(index), payload);
    }
    Snapshot {
        last: EntryId::new(5, 2),
        genesis: genesis(),
        configuration: EntryId::new(1, 1),
        machine,
    }
}

fn entry(index: u64, term: u64, payload: Payload) -> Record {
    Record::Entry { index: Index(index), bytes: Entry::new(Term(term), payload).bytes }
}

fn ballot(term: u64, vote: Option<&str>) -> Record {
    Record::Ballot { term: Term(term), vote: vote.map(id) }
}

/// Returns the files of a node that has written every kind of record: four flushes in one segment,
/// and one snapshot.
fn written() -> Folder {
    let mut folder = Folder::default();
    let mut store = folder.open(origin(), Duration::MAX);
    // It leads in term 1, and loses its last entry to the leader of term 2.
    let first = [
        ballot(1, Some("node-1")),
        entry(1, 1, Payload::Genesis(genesis())),
        entry(2, 1, Payload::Noop),
        entry(3, 1, session()),
        Record::Truncate { behind: Index(2) },
        ballot(2, None),
        entry(3, 2, session()),
    ];
    for record in first {
        let _ = store.record(|| record);
    }
    store.set_cluster(genesis().cluster);
    folder.settle(&mut store);
    // It lags behind, and receives a snapshot.
    let mut encoder = Encoder::new(leaders_state());
    store.begin_snapshot(encoder.last());
    folder.settle(&mut store);
    while !encoder.is_done() {
        store.push_snapshot(encoder.next(200).expect("nothing is wrong with it"));
        folder.settle(&mut store);
    }
    store.end_snapshot();
    folder.settle(&mut store);
    assert_eq!(store.durable_snapshot(), EntryId::new(5, 2));
    for record in
        [Record::Base { last: EntryId::new(5, 2) }, entry(6, 2, write(3, b"lock", b"node-2"))]
    {
        let _ = store.record(|| record);
    }
    folder.settle(&mut store);
    store.seal();
    folder.settle(&mut store);
    assert!(store.is_sealed());
    folder
}

/// Opens the directory as a start does. Returns what was found, and the decoder of the snapshot.
fn recall(folder: &mut Folder) -> (Recalled, Decoder) {
    let mut opening = Opening::new(Origin { incarnation: Incarnation(0), salt: 0, ..origin() });
    let mut store = Storage::new(StorageKind::Disk, Duration::MAX);
    let mut decoder = Decoder::default();
    loop {
        if let Some(recalled) = store.open(&mut opening) {
            return (recalled, decoder);
        }
        for (op, what) in opening.take_ops() {
            opening.done(op, folder.perform(&what)).expect("it is sound");
            for piece in opening.take_pieces() {
                decoder.push(&piece).expect("a part of a state");
            }
        }
    }
}

/// Returns the superblock of that node after it found damage and began to reset: both slots are
/// void.
fn given_up() -> Vec<u8> {
    let mut folder = written();
    let next = Incarnation(0x9999_aaaa_bbbb_cccc_dddd_eeee_ffff_0000);
    let mut opening = Opening::reset(Origin { incarnation: next, salt: 0x6b28, ..origin() }, 0);
    loop {
        for (op, what) in opening.take_ops() {
            if matches!(what, DiskOp::SetAside { .. }) {
                return folder.files[&FileName::Superblock].clone();
            }
            opening.done(op, folder.perform(&what)).expect("nothing is in the way");
        }
    }
}

/// Returns the text of a stored file.
fn stored(name: &str) -> String {
    fs::read_to_string(path_of(name)).expect("UPDATE=1 writes it")
}

/// Checks that a file is still written as it is stored.
fn check_stored(name: &str, bytes: &[u8]) {
    let lines = dump(bytes).join("\n") + "\n";
    if std::env::var_os("UPDATE").is_some() {
        fs::write(path_of(name), &lines).expect("a folder that can be written to");
    }
    assert_eq!(stored(name), lines, "{name}");
    assert_eq!(undump(&lines), bytes, "{name}");
}

const VOID: &str = "superblock-void";
const BACKUP: &str = "backup";
const DATED_BACKUP: &str = "dated-backup";

/// A node that finds such a superblock continues as the incarnation in it, whatever other files
/// there are.
#[test]
fn the_stored_void_superblock_is_still_written_and_read() {
    check_stored(VOID, &given_up());
    let mut folder = written();
    folder.files.insert(FileName::Superblock, undump(&stored(VOID)));
    let (recalled, _) = recall(&mut folder);
    let next = Incarnation(0x9999_aaaa_bbbb_cccc_dddd_eeee_ffff_0000);
    assert_eq!((recalled.incarnation, recalled.term, recalled.is_reset), (next, Term(0), true));
    assert!(recalled.entries.is_empty() && folder.aside.len() > 2);
}

/// The state of a cluster of one node, with one key.
fn small_state() -> Snapshot {
    let seat = Seat { id: id("n1"), bound: Some(Incarnation(0x11)), address: None };
    let members = Membership::of(vec![seat]);
    let genesis = Genesis { cluster: ClusterId(0xc1), storage: StorageKind::Disk, members };
    let mut machine = Machine::default();
    let log = [
        Payload::Genesis(genesis.clone()),
        Payload::Noop,
        Payload::OpenSession(Owner { node: id("n1"), incarnation: Incarnation(0x11), boot: 7 }),
        write(1, b"k", b"v"),
    ];
    for (index, payload) in (1..).zip(log) {
        machine.apply(Index(index), payload);
    }
    Snapshot { last: EntryId::new(4, 1), genesis, configuration: EntryId::new(1, 1), machine }
}

fn backup_of(state: Snapshot) -> Vec<u8> {
    BackupStream::new(state).flat_map(|piece| piece.expect("memory is good")).collect()
}

#[test]
fn the_stored_backup_is_still_written_and_read() {
    check_stored(BACKUP, &backup_of(small_state()));
    let bytes = undump(&stored(BACKUP));
    let mut reader = BackupReader::default();
    reader.push(&bytes).expect("a part of a backup");
    let backup = reader.finish().expect("a whole backup");
    assert_eq!((backup.cluster(), backup.revision()), (ClusterId(0xc1), 4));
    let view = backup.view();
    let found = view.get(b"k").expect("its key");
    assert_eq!((view.len(), &found.value[..], found.revision), (1, &b"v"[..], 4));
    assert_eq!(backup_of(backup.into_snapshot()), bytes, "nothing of it is lost");
}

#[test]
fn the_stored_backup_with_a_date_is_still_written_and_read() {
    let date = core::time::Duration::from_secs(1_800_000_000);
    let mut stream = BackupStream::new(small_state()).frozen_at(5000);
    stream.set_date(date);
    check_stored(
        DATED_BACKUP,
        &stream.flat_map(|piece| piece.expect("memory is good")).collect::<Vec<u8>>(),
    );
    let mut reader = BackupReader::default();
    reader.push(&undump(&stored(DATED_BACKUP))).expect("a part of a backup");
    let backup = reader.finish().expect("a whole backup");
    assert_eq!(backup.date(), Some(date));
    assert_eq!(backup_of(backup.into_snapshot()), undump(&stored(BACKUP)));
}

fn path_of(name: &str) -> PathBuf {
    engine_folder().join(format!("tests/golden/{name}.hex"))
}

/// Formats bytes like `xxd`, 16 in a line. Omits lines of zeros, except for the last line of the
/// file.
fn dump(bytes: &[u8]) -> Vec<String> {
    let is_blank = |line: &[u8]| line.iter().all(|byte| *byte == 0);
    let count = bytes.chunks(16).len();
    let kept =
        bytes.chunks(16).enumerate().filter(|(nth, line)| !is_blank(line) || nth + 1 == count);
    let line = |(nth, line): (usize, &[u8])| {
        let hex: Vec<String> = line
            .chunks(2)
            .map(|pair| pair.iter().map(|byte| format!("{byte:02x}")).collect())
            .collect();
        let text = line.iter().map(|byte| match byte {
            0x20..=0x7e => char::from(*byte),
            _ => '.',
        });
        // Lines in text files must not end with a space.
        let text: String = text.collect();
        format!("{:08x}: {:<39}  {}", nth * 16, hex.join(" "), text.trim_end())
    };
    kept.map(line).collect()
}

/// Parses the place at the beginning of a line.
fn undumped_place(place: &str) -> Option<usize> {
    usize::from_str_radix(place, 16).ok().filter(|_| place.len() == 8)
}

fn undump(text: &str) -> Vec<u8> {
    let mut bytes = Vec::new();
    for line in text.lines() {
        let (place, rest) = line.split_once(": ").expect("a place");
        let (hex, _) = rest.split_once("  ").expect("a text");
        bytes.resize(undumped_place(place).expect("a number of 8 digits"), 0);
        let hex: Vec<char> = hex.chars().filter(|digit| *digit != ' ').collect();
        bytes.extend(
            hex.chunks(2).map(|pair| {
                u8::from_str_radix(&pair.iter().collect::<String>(), 16).expect("a byte")
            }),
        );
    }
    bytes
}

fn kept(file: FileName) -> String {
    stored(&file.to_string())
}

#[test]
fn stored_files_are_still_written_in_the_same_way() {
    let folder = written();
    for file in KEPT {
        check_stored(&file.to_string(), &folder.files[&file]);
    }
}

#[test]
fn stored_files_are_readable() {
    let mut folder = Folder::default();
    for file in KEPT {
        folder.files.insert(file, undump(&kept(file)));
    }
    let given: Vec<(FileName, Bytes)> =
        folder.files.iter().map(|(file, bytes)| (*file, bytes.clone().into())).collect();
    assert_eq!(offline::describe(&given).fault, None);

    let (recalled, decoder) = recall(&mut folder);
    let last = Entry::new(Term(2), write(3, b"lock", b"node-2"));
    let expected = Recalled {
        committed: EntryId::default(),
        incarnation: OWN,
        term: Term(2),
        vote: None,
        base: EntryId::new(5, 2),
        entries: vec![last.bytes],
        is_new: false,
        is_reset: false,
    };
    assert_eq!(recalled, expected);
    let state = decoder.finish().expect("a whole state");
    assert_eq!(state.last, EntryId::new(5, 2));
    assert_eq!(state.machine.hash(), leaders_state().machine.hash());
}

fn guide() -> String {
    fs::read_to_string(engine_folder().join("../../docs/internals/storage-format.md"))
        .expect("a chapter")
}

/// Checks the examples in `docs/internals/storage-format.md`.
#[test]
fn the_encoding_matches_the_manual() {
    let written: BTreeSet<String> = KEPT
        .iter()
        .map(|file| kept(*file))
        .chain(
            [VOID, DATED_BACKUP, level_2::SUPERBLOCK, level_2::SEGMENT, level_2::BACKUP]
                .map(stored),
        )
        .chain([level_3::SUPERBLOCK, level_3::SEGMENT, level_3::BACKUP].map(stored))
        .chain([level_4::SUPERBLOCK, level_4::SEGMENT, level_4::BACKUP].map(stored))
        .chain([level_5::SUPERBLOCK, level_5::SEGMENT, level_5::BACKUP].map(stored))
        .flat_map(|text| text.lines().map(ToString::to_string).collect::<Vec<_>>())
        .collect();
    let is_dump = |line: &&str| {
        line.split_once(": ").is_some_and(|(place, _)| undumped_place(place).is_some())
    };
    let guide = guide();
    let shown: Vec<&str> = guide.lines().filter(is_dump).collect();
    assert!(shown.len() > 20, "a slot, a flush and a chunk are shown");
    for line in shown {
        assert!(written.contains(line), "this is not what is written:\n{line}");
    }
}

/// Checks the tables in `docs/internals/storage-format.md`: each begins at 0, has no gaps, and has
/// the same length as in the code.
#[test]
fn the_tables_of_the_manual_match_the_format() {
    let guide = guide();
    for (heading, len) in [
        ("## A flush", super::format::HEADER),
        ("## The superblock", superblock::HEADER),
        ("## Snapshot files", snapshot::HEADER),
    ] {
        let (_, section) = guide.split_once(&format!("\n{heading}\n")).expect(heading);
        let section = section.split("\n## ").next().unwrap_or_default();
        let mut end = 0;
        for line in section.lines() {
            let cells: Vec<&str> = line.split('|').map(str::trim).collect();
            let Some(at) = cells.get(1).and_then(|cell| cell.parse::<usize>().ok()) else {
                continue;
            };
            assert_eq!(at, end, "{heading}: {line}");
            // The body follows the header, which contains its length.
            let Ok(bytes) = cells[2].parse::<usize>() else { break };
            end += bytes;
        }
        assert_eq!(end, len, "{heading}");
    }
    // Where the tables have a value, the files have one.
    let (slots, log, state) =
        (undump(&kept(KEPT[0])), undump(&kept(KEPT[1])), undump(&kept(KEPT[2])));
    let number = |bytes: &[u8], at: usize, len: usize| {
        bytes[at..at + len].iter().rev().fold(0_u128, |sum, byte| sum << 8 | u128::from(*byte))
    };
    assert_eq!((&slots[..8], number(&slots, 8, 2)), (&b"dkvsuper"[..], 1));
    assert_eq!(slots[16..4088], slots[4096 + 16..8184], "both slots say the same");
    assert_ne!(slots[4088..4096], slots[8184..], "each with a checksum of its own");
    let second = 4096;
    assert_eq!((&log[second..second + 8], number(&log, second + 8, 2)), (&b"dkvflush"[..], 1));
    assert_eq!(number(&log, second + 12, 4), 7, "records");
    assert_eq!(number(&log, second + 16, 8), 1 << 32 | 2, "its number");
    assert_eq!(number(&log, second + 24, 8), 1 << 32 | 1, "the one before it");
    assert_eq!(number(&log, second + 32, 8), 4096, "its place");
    assert_eq!(number(&log, second + 48, 16), OWN.0);
    assert_eq!(
        (&state[..8], number(&state, 8, 2), number(&state, 10, 1)),
        (&b"dkvsnaps"[..], 1, 0)
    );
    assert_eq!(
        (number(&state, 16, 8), number(&state, 24, 8)),
        (4, 0),
        "the number of the file, and the place"
    );
}
