//! `init` at replicas, which have a grace period of a second here.

use core::assert_matches;

use super::*;
use crate::kv::{Backup, BackupReader};
use crate::types::Doubt;

const LONG: Duration = Duration::from_secs(3);

fn waiting(count: usize, has_disks: bool) -> Fleet {
    let mut fleet = Fleet { needs_init: true, has_disks, ..Fleet::default() };
    (0..count).for_each(|_| fleet.start());
    fleet.pass(LONG);
    fleet
}

/// Returns a backup in which `k` is `saved`, and the revision of a later write.
fn backup() -> (Box<Backup>, u64) {
    // With the seeds of the next cluster, its nodes would find their own sessions in the backup.
    let mut fleet = Fleet { starts: 100, ..Fleet::default() };
    (0..3).for_each(|_| fleet.start());
    fleet.await_one_cluster();
    fleet.set(0, "saved");
    let Answer::Backup(Ok(stream)) = fleet.ask(0, Request::Backup { read: Read::Linearizable })
    else {
        panic!("no backup")
    };
    let mut reader = BackupReader::default();
    stream.for_each(|chunk| reader.push(&chunk.expect("a chunk")).expect("it is valid"));
    (Box::new(reader.finish().expect("it is whole")), fleet.set(0, "lost"))
}

impl Fleet {
    fn init(&mut self, node: usize) -> Result<bool, Error> {
        match self.ask(node, Request::Init) {
            Answer::Initialized(result) => result,
            other => panic!("{other:?}"),
        }
    }

    fn has_no_cluster(&self) -> bool {
        self.running().all(|node| self.engine(node).raft.log().genesis().is_none())
    }

    fn await_one_cluster(&mut self) {
        self.until(|fleet| fleet.running().all(|node| fleet.engine(node).is_ready()));
        let cluster = self.engine(0).status().cluster_id;
        assert!(self.running().all(|node| self.engine(node).status().cluster_id == cluster));
    }
}

#[track_caller]
fn assert_refused(answer: Answer, says: &str) {
    let (Answer::Initialized(Err(error)) | Answer::Recovered(Err(error))) = &answer else {
        panic!("{answer:?}")
    };
    assert_matches!(
        error,
        Error::Refused(Refusal::NotInitialized { why }) if why.contains(says),
        "{error}"
    );
}

#[test]
fn replicas_wait_and_name_init_and_one_call_at_any_of_them_founds_without_another_grace() {
    for asked in 0..4 {
        let mut fleet = waiting(4, asked % 2 == 0);
        assert!(fleet.has_no_cluster());
        for node in 0..4 {
            let standing = fleet.engine(node).status().standing;
            assert_matches!(&standing, Standing::Founding(why) if why.contains("diskeyval init"));
        }
        let began = fleet.world.now;
        let ticket = fleet.world.ask(asked, Request::Init, BUDGET);
        fleet.until(|fleet| !fleet.has_no_cluster());
        assert!(fleet.world.now.since(began) < Duration::from_millis(500));
        assert_matches!(fleet.answer(ticket), Answer::Initialized(Ok(true)));
        fleet.await_one_cluster();
    }
}

#[test]
fn init_beside_a_cluster_changes_nothing_also_at_a_new_replica() {
    let mut fleet = waiting(3, true);
    assert_eq!(fleet.init(1), Ok(true));
    fleet.set(0, "kept");
    fleet.start();
    assert_eq!([3, 0, 1].map(|node| fleet.init(node)), [Ok(false), Ok(false), Ok(false)]);
    assert_refused(fleet.ask(2, Request::InitFrom { backup: backup().0 }), "there is a cluster");
    fleet.await_one_cluster();
    assert_eq!(fleet.get(3, "k", Read::Linearizable), Some("kept".into()));
}

#[test]
fn init_names_what_it_has_waited_for_and_leaves_no_permission() {
    let mut fleet = waiting(2, false);
    assert_refused(fleet.ask(1, Request::Init), "a new cluster takes 3 replicas");
    fleet.start();
    fleet.frozen = Some(2);
    assert_refused(fleet.ask(1, Request::Init), "h2:1 may belong to a cluster");
    assert_refused(
        fleet.ask(1, Request::InitFrom { backup: backup().0 }),
        "h2:1 may belong to a cluster",
    );
    fleet.frozen = None;
    fleet.pass(LONG * 4);
    assert!(fleet.has_no_cluster());
    assert_eq!(fleet.init(1), Ok(true));
}

#[test]
fn a_dropped_init_permits_nothing_any_more() {
    let mut fleet = waiting(2, false);
    fleet.start();
    let ticket = fleet.world.ask(2, Request::Init, BUDGET);
    fleet.pass(Duration::from_millis(500));
    fleet.world.nodes[2].inbox.push(Input::Dropped { ticket });
    assert_matches!(
        fleet.answer(ticket),
        Answer::Initialized(Err(Error::Unknown(Doubt::Deadline { .. })))
    );
    fleet.pass(LONG);
    assert!(fleet.has_no_cluster());
}

#[test]
fn a_backup_at_any_replica_gives_its_keys_and_higher_revisions() {
    let (backup, last) = backup();
    for asked in 0..3 {
        let mut fleet = waiting(3, asked > 0);
        let answer = fleet.ask(asked, Request::InitFrom { backup: backup.clone() });
        assert_matches!(answer, Answer::Recovered(Ok(_)));
        fleet.await_one_cluster();
        assert_eq!(fleet.get((asked + 1) % 3, "k", Read::Linearizable), Some("saved".into()));
        assert!(fleet.set(0, "new") > last);
    }
}

#[test]
fn of_calls_at_once_the_backup_at_the_lower_id_wins() {
    let (mut fleet, (backup, _)) = (waiting(4, true), backup());
    let restores = [3, 2]
        .map(|node| fleet.world.ask(node, Request::InitFrom { backup: backup.clone() }, BUDGET));
    let plain = fleet.world.ask(0, Request::Init, BUDGET);
    assert_refused(fleet.answer(restores[0]), "n02 is starting the cluster from a backup");
    assert_matches!(fleet.answer(restores[1]), Answer::Recovered(Ok(_)));
    assert_matches!(fleet.answer(plain), Answer::Initialized(Ok(false)));
    fleet.await_one_cluster();
    assert_eq!(fleet.get(0, "k", Read::Linearizable), Some("saved".into()));
}

#[test]
fn an_init_that_has_seen_a_restore_founds_nothing_when_that_replica_vanishes() {
    let mut fleet = waiting(4, true);
    fleet.world.ask(3, Request::InitFrom { backup: backup().0 }, BUDGET);
    let plain = fleet.world.ask(0, Request::Init, BUDGET * 4);
    fleet.until(|fleet| fleet.engine(3).recovery.is_under_way());
    fleet.kill(3);
    assert_refused(fleet.answer(plain), "n03 is starting the cluster from a backup");
    assert!(fleet.has_no_cluster());
}

#[test]
fn an_init_reports_its_cluster_although_a_backup_has_come_too_late() {
    let (mut fleet, (backup, _)) = (waiting(3, true), backup());
    let plain = fleet.world.ask(2, Request::Init, BUDGET);
    fleet.until(|fleet| !fleet.has_no_cluster());
    assert_refused(fleet.ask(2, Request::InitFrom { backup }), "there is a cluster");
    assert_matches!(fleet.answer(plain), Answer::Initialized(Ok(true)));
}
