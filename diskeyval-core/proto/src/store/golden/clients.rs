//! The same with writes of clients, and their sessions in the state.

use alloc::boxed::Box;

use super::level_2::{state, written};
use super::*;
use crate::types::{
    Batch, ClientKey, ClientNumber, ClientWrite, LeaseAction, LeaseId, Op, Operations,
};

const SEGMENT: &str = "clients-wal-0000000000000001";
const BACKUP: &str = "clients-backup";

/// The session of the client: the lease that entry 4 grants.
const SESSION: LeaseId = LeaseId(4);

fn of_client(seq: u64, number: Option<u64>, batch: impl Into<Batch>) -> Payload {
    let operations = batch.into().into_operations().expect("no mistake");
    let number = number.map(|seq| ClientNumber { session: SESSION, seq, floor: 1 });
    let client = Some(Box::new(ClientWrite { client: ClientKey(0xc11e), number }));
    let operations = Operations { time: 1000, client, ..operations };
    Payload::Write(Write { session: 3, seq, floor: 1, content: Content::Batch(operations) })
}

fn log() -> [Payload; 7] {
    [
        Payload::Genesis(genesis()),
        Payload::Noop,
        session(),
        of_client(1, None, Op::lease(LeaseAction::Grant(Duration::from_secs(60)))),
        of_client(2, Some(1), Op::add("n", 5)),
        of_client(3, Some(3), Op::set("k", "v").expires(SESSION)),
        // A repetition.
        of_client(4, Some(1), Op::add("n", 5)),
    ]
}

#[test]
fn a_log_with_writes_of_clients_is_still_written_and_read() {
    let mut folder = written(log());
    check_stored(SEGMENT, &folder.files[&FileName::Segment(1)]);

    let (recalled, _) = recall(&mut folder);
    let entries: Vec<Bytes> = log().map(|payload| Entry::new(Term(1), payload).bytes).into();
    assert_eq!(recalled.entries, entries);
}

#[test]
fn a_backup_with_sessions_of_clients_is_still_written_and_read() {
    check_stored(BACKUP, &backup_of(state(log())));
    let mut reader = BackupReader::default();
    reader.push(&undump(&stored(BACKUP))).expect("a part of a backup");
    let backup = reader.finish().expect("a whole backup");
    assert_eq!(backup.view().get(b"n").map(|found| found.value.clone()), Some("5".into()));
    let mut machine = backup.into_snapshot().machine;
    assert_eq!(machine.hash(), state(log()).machine.hash());
    // It still knows the number.
    machine.apply(Index(8), of_client(5, Some(1), Op::add("n", 5)));
    assert_eq!(machine.get(b"n").map(|found| found.revision), Some(5));
}
