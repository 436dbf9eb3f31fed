use super::*;
use crate::internal::fixtures::{DATE, backup, bytes_of, expiring, read, state};
use crate::io::{Answer, Effect, Input, Read, Request};
use crate::script::{World, run_command};
use crate::types::{Batch, Instant, Op, Ticket};

const SECOND: Duration = Duration::from_secs(1);

/// Returns the keys, each with the whole seconds that it has to live. The state must survive being
/// stored.
fn ttls(backup: Backup) -> Vec<(String, Option<u64>)> {
    let view = self::backup(backup.into_snapshot(), None).view();
    let ttl_of = |key: &Bytes| {
        (String::from_utf8_lossy(key).into(), view.expires_in(key).map(|left| left.as_secs()))
    };
    view.iter().map(|(key, _)| ttl_of(key)).collect()
}

fn listed(keys: &[(&str, u64)]) -> Vec<(String, Option<u64>)> {
    keys.iter()
        .map(|(key, left)| ((*key).into(), Some(*left)))
        .chain([("stays".into(), None)])
        .collect()
}

#[test]
fn a_backup_is_read_in_chunks_of_any_size() {
    for date in [None, Some(DATE)] {
        let bytes = bytes_of(BackupStream::new(expiring()), date);
        for size in 1..=HEADER + 2 {
            let mut reader = BackupReader::default();
            bytes.chunks(size).for_each(|chunk| reader.push(chunk).expect("a part of a backup"));
            let backup = reader.finish().expect("a backup");
            let found = (backup.revision(), backup.cluster(), backup.view().len(), backup.date());
            assert_eq!(found, (4, ClusterId(7), 4, date));
        }
    }
}

fn verify(bytes: &[u8], size: usize) -> Result<BackupSummary, BadBackup> {
    let mut verifier = BackupVerifier::default();
    bytes.chunks(size).try_for_each(|chunk| verifier.push(chunk))?;
    verifier.finish()
}

#[test]
fn the_verifier_agrees_with_the_reader() {
    let summary = |backup: Backup| BackupSummary {
        cluster: backup.cluster(),
        revision: backup.revision(),
        keys: backup.view().len() as u64,
        date: backup.date(),
    };
    for (snapshot, date) in [(state([]), None), (expiring(), None), (expiring(), Some(DATE))] {
        let whole = bytes_of(BackupStream::new(snapshot), date);
        assert!((1..=whole.len()).all(|size| verify(&whole, size).is_ok()));
        let longer = [&whole[..], &[0]].concat();
        for cut in 0..=longer.len() {
            assert_eq!(verify(&longer[..cut], 7), read(&longer[..cut]).map(summary), "{cut}");
        }
        for (offset, bit) in
            (0..whole.len()).flat_map(|offset| (0..8).map(move |bit| (offset, bit)))
        {
            let mut changed = whole.clone();
            changed[offset] ^= 1 << bit;
            assert!(verify(&changed, 7).is_err(), "{offset}");
        }
    }
}

/// Returns the pairs with a prefix at a time of day, and how many have expired.
fn pairs(bytes: &[u8], prefix: &str, now: Duration) -> Result<(Vec<BackupPair>, usize), BadBackup> {
    let (mut reader, mut pairs) =
        (BackupPairs::new(KeyRange::prefix(prefix.as_bytes()), now), Vec::new());
    for chunk in bytes.chunks(7) {
        pairs.extend(reader.push(chunk)?);
    }
    Ok((pairs, reader.finish()?))
}

#[test]
fn streamed_pairs_are_those_of_the_whole_backup() {
    let times = [0, 9_000, 9_001, 9_002, 49_000, 49_001, 200_000]
        .map(|after| DATE + Duration::from_millis(after));
    for (snapshot, date) in [(state([]), Some(DATE)), (expiring(), None), (expiring(), Some(DATE))]
    {
        let bytes = bytes_of(BackupStream::new(snapshot).frozen_at(1_000), date);
        let whole = read(&bytes).expect("a backup");
        for now in times.into_iter().chain([DATE - SECOND]) {
            for prefix in ["", "10", "leased", "none"] {
                let of = |view: View| -> Vec<BackupPair> {
                    let wanted = view.iter().filter(|(key, _)| key.starts_with(prefix.as_bytes()));
                    let pair = |(key, found): (&Bytes, &crate::Versioned)| BackupPair {
                        key: key.clone(),
                        value: found.value.clone(),
                        ttl: view.expires_in(key),
                        has_lease: view.has_lease(key),
                    };
                    wanted.map(pair).collect()
                };
                let alive = of(whole.clone().as_of(now).view());
                let expired = of(whole.view()).len() - alive.len();
                assert_eq!(
                    pairs(&bytes, prefix, now),
                    Ok((alive, expired)),
                    "{prefix:?} at {now:?}"
                );
            }
        }
    }
}

/// With a right checksum, only the order, the leases and the hash of the state show the change.
#[test]
fn streaming_refuses_what_the_reader_refuses() {
    let whole = bytes_of(BackupStream::new(expiring()), None);
    let content = &whole[..whole.len() - size_of::<u128>()];
    for (offset, bit) in (0..content.len()).flat_map(|offset| [1, 4, 64].map(|bit| (offset, bit))) {
        let mut changed = content.to_vec();
        changed[offset] ^= bit;
        changed.extend(xxhash_rust::xxh3::xxh3_128(&changed).to_le_bytes());
        assert_eq!(pairs(&changed, "stays", DATE).err(), read(&changed).err(), "{offset}");
        assert_eq!(
            pairs(&whole[..offset], "", DATE).err(),
            read(&whole[..offset]).err(),
            "{offset}"
        );
    }
}

#[test]
fn the_error_names_the_byte() {
    for date in [None, Some(DATE)] {
        let whole = bytes_of(BackupStream::new(state([])), date);
        let of = |bytes: &[u8]| read(bytes).expect_err("it is no backup");
        assert_eq!(of(b"hello, world").at, 0);
        assert_eq!(of(&[]).at, 0);
        let cut = of(&whole[..whole.len() - 1]);
        assert_eq!((cut.at, cut.why.contains("missing")), (whole.len() as u64 - 16, true), "{cut}");
        let mut longer = whole.clone();
        longer.push(0);
        assert_eq!(
            of(&longer),
            BadBackup { at: whole.len() as u64, why: BYTES_FOLLOW_BACKUP.into() }
        );
        let mut changed = whole.clone();
        changed[whole.len() - 1] ^= 1;
        changed.push(0);
        assert!(of(&changed).why.contains("checksum"));
        // The error may come later: some bytes are only known to be wrong by the checksum at the
        // end.
        for at in 0..whole.len() {
            let mut wrong = whole.clone();
            wrong[at] ^= 1;
            assert!(read(&wrong).is_err() && read(&whole[..at]).is_err(), "byte {at}");
        }
    }
}

#[test]
fn the_time_since_the_date_counts_for_keys_and_leases() {
    let after = |seconds| backup(expiring(), Some(DATE)).as_of(DATE + seconds * SECOND);
    assert_eq!(ttls(after(9)), listed(&[("10 s", 1), ("100 s", 91), ("leased", 41)]));
    assert_eq!(ttls(after(11)), listed(&[("100 s", 89), ("leased", 39)]));
    assert_eq!(ttls(after(51)), listed(&[("100 s", 49)]));
    assert_eq!(ttls(after(11).as_of(DATE + 51 * SECOND)), ttls(after(51)), "no time counts twice");
    assert_eq!(
        (after(51).revision(), after(51).view().revision(), after(51).date()),
        (4, 4, Some(DATE))
    );
    assert_eq!(ttls(after(0).as_of(Duration::MAX)), listed(&[]));
}

#[test]
fn the_time_since_the_last_entry_counts_too() {
    let stream = BackupStream::new(expiring()).frozen_at(30_000);
    let backup = read(&bytes_of(stream, Some(DATE))).expect("a backup");
    assert_eq!(backup.view().expires_in(b"100 s").map(|left| left.as_secs()), Some(70));
    assert_eq!(ttls(backup.as_of(DATE + SECOND)), listed(&[("100 s", 69), ("leased", 19)]));
}

/// An idle leader appends an entry with the time only once a minute.
#[test]
fn every_node_freezes_its_backup_at_the_present_time() {
    let mut world = World::default();
    for command in ["cluster 3", "start", "elect n2", "batch n1 k=v~3600s", "advance 5s"] {
        run_command(&mut world, command);
    }
    for node in ["n1", "n2"] {
        let mut engine = world.engine(node).expect("it runs").clone();
        let mut turn = engine.turn(Instant::ZERO);
        turn.input(Input::Ask {
            ticket: Ticket(u64::MAX),
            request: Request::Backup { read: Read::Local },
            budget: SECOND,
        });
        let stream = turn.end().find_map(|effect| match effect {
            Effect::Answer { answer: Answer::Backup(stream), .. } => stream.ok(),
            _ => None,
        });
        let backup = read(&bytes_of(stream.expect("a backup"), Some(DATE))).expect("a backup");
        let left = backup.view().expires_in(b"k").expect("it expires");
        assert!((3594 * SECOND..3596 * SECOND).contains(&left), "{node}: {left:?}");
    }
}

#[test]
fn no_time_counts_before_the_date_or_without_one() {
    let unchanged = listed(&[("10 s", 10), ("100 s", 100), ("leased", 50)]);
    for date in [None, Some(DATE + 3600 * SECOND), Some(Duration::MAX)] {
        assert_eq!(ttls(backup(expiring(), date).as_of(DATE)), unchanged, "{date:?}");
    }
}

#[test]
fn more_keys_expire_than_one_entry_removes() {
    let batch = |batch: u32| {
        let set = |key: u32| Op::set(format!("{batch}/{key}"), "").expires(SECOND);
        Batch::from((0..1000).map(set).collect::<Vec<_>>())
    };
    let backup = backup(state((0..5).map(batch)), Some(DATE));
    assert_eq!((backup.view().len(), backup.as_of(DATE + 2 * SECOND).view().len()), (5000, 0));
}

/// Otherwise a restored cluster could not go back to a version that knows only level 1.
#[test]
fn a_state_of_level_1_keeps_its_level() {
    let later = backup(state([]), Some(DATE)).as_of(DATE + SECOND).into_snapshot();
    assert_eq!(
        (later.machine.level(), later.machine.hash()),
        (Level::One, state([]).machine.hash())
    );
}
