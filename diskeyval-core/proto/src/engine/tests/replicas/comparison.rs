//! Compares new, removed and admitted replicas with a learner. A new request or field does not
//! compile until it is listed here.

use super::*;
use crate::explain::problems::{ProblemKind, problems};
use crate::io::LockEntry;
use crate::kv::{BackupReader, Scan};
use crate::types::{MemberChange, MemberRole, MemberStatus};

/// What may differ between an observer and a learner.
const MAY_DIFFER: [&str; 4] = ["standing", "linked", "TransferLeadership", "ChangeMembers"];

const LEARNER: usize = 5;

type Facts = Vec<(&'static str, String)>;

/// Lists the fields of a struct. Those after `own` differ between any two nodes.
macro_rules! fields {
    ($value:expr, $type:ident { $($field:ident),*; own $($own:ident),* }) => {{
        let $type { $($field,)* $($own: _),* } = $value;
        [$((stringify!($field), format!("{:?}", $field))),*]
    }};
}

fn facts_of_status(status: &Status, revision: u64) -> Facts {
    let mut facts = Vec::from(fields!(status, Status {
        cluster_id, standing, role, term, leader, last_index, last_term, commit_index, last_applied,
        keys, state_bytes, memory, log_limit, level, state_hash, trouble, keys_incomplete,
        sick_members, certificates, redis_certificates, client_certificates;
        own node_id, incarnation, model_bytes, released_index, log_bytes, members, discovery,
        latencies, revision_ages, history_after, callers, observers, activity
    }));
    for member in status.members.iter().filter(|member| member.part != MemberRole::Stranger) {
        facts.extend(fields!(member, MemberStatus {
            node_id, part, address, seat, linked, trouble, disk_full, quota_bytes, matched, heard,
            version, lag, snapshot_bytes, zone, host_name, machine, secrets, has_lost_entries; own
            round_trip
        }));
    }
    assert!(
        status.model_bytes >= status.state_bytes + status.log_bytes
            && status.history_after < revision
    );
    let discovery =
        status.discovery.as_ref().map(|it| (&it.obstacles, it.voters, &it.other_cluster));
    facts.extend([
        ("problems", format!("{:?}", problems(status))),
        ("discovery", format!("{discovery:?}")),
        ("age", format!("{:?}", core::mem::discriminant(&status.revision_ages.of(revision)))),
    ]);
    facts
}

/// Returns the next request of a list that has each kind.
fn request_after(
    request: &Request,
    answer: Answer,
    after: Position,
) -> Option<(&'static str, Request)> {
    let (read, range, ttl) = (Read::Linearizable, KeyRange::one("k"), BUDGET);
    Some(match request {
        Request::Status => ("Write", Request::Write(Command::set("k", "v"))),
        Request::Write(_) => {
            ("Batch", Request::Batch(Op::set("over the quota", alloc::vec![0; 32_000]).into()))
        }
        Request::Batch(_) => ("Lease", Request::Lease { handle: 1, ttl }),
        Request::Lease { .. } => ("EndLease", Request::EndLease { handle: 1 }),
        Request::EndLease { .. } => {
            let entry = LockEntry {
                handle: 2,
                ttl,
                queue: "lock/1/a/".into(),
                name: "n".into(),
                only_if_free: true,
            };
            ("Lock", Request::Lock(Box::new(entry)))
        }
        Request::Lock(_) => {
            let Answer::Batched(Ok(result)) = answer else { panic!("{answer:?}") };
            (
                "Unlock",
                Request::Unlock(
                    2,
                    format!("lock/1/a/{:016x}", result.revision).into(),
                    result.revision,
                ),
            )
        }
        Request::Unlock(..) => ("Get", Request::Get { key: "k".into(), read }),
        Request::Get { .. } => {
            ("LookUp", Request::LookUp(alloc::vec!["k".into()], alloc::vec![], read))
        }
        Request::LookUp(..) => ("View", Request::View),
        Request::View => ("ViewWith", Request::ViewWith { read }),
        Request::ViewWith { .. } => ("ViewOf", Request::ViewOf { range, read }),
        Request::ViewOf { .. } => {
            ("Scan", Request::Scan { scan: Box::new(Scan::from(range)), read })
        }
        Request::Scan { .. } => ("Backup", Request::Backup { read }),
        Request::Backup { .. } => {
            let (Answer::Backup(Ok(stream)), mut reader) = (answer, BackupReader::default()) else {
                panic!("no backup")
            };
            for piece in stream {
                reader.push(&piece.expect("a piece")).expect("it is valid");
            }
            (
                "Restore",
                Request::Restore {
                    backup: Box::new(reader.finish().expect("it is whole")),
                    above: 0,
                },
            )
        }
        Request::Restore { backup, .. } => {
            ("InitFrom", Request::InitFrom { backup: backup.clone() })
        }
        Request::InitFrom { .. } => ("Init", Request::Init),
        Request::Init => ("Watch", Request::Watch { range, after, with_keys: false }),
        Request::Watch { .. } => ("Journal", Request::Journal(None)),
        Request::Journal(_) => ("Survey", Request::Survey("?".into())),
        Request::Survey(_) => ("ReplyToSurvey", Request::ReplyToSurvey(1, "!".into())),
        Request::ReplyToSurvey(..) => ("Command", Request::Command("status".into())),
        Request::Command(_) => {
            ("ReplyToCommand", Request::ReplyToCommand(crate::ConnId(0), "!".into()))
        }
        Request::ReplyToCommand(..) => ("Snapshot", Request::Snapshot),
        Request::Snapshot => {
            ("TransferLeadership", Request::TransferLeadership { to: Some(id("nobody")) })
        }
        Request::TransferLeadership { .. } => (
            "ChangeMembers",
            Request::ChangeMembers { change: MemberChange::Remove { node: id("nobody") } },
        ),
        Request::ChangeMembers { .. } => ("Recover", Request::Recover),
        Request::Recover => ("RenewLinks", Request::RenewLinks),
        Request::RenewLinks => {
            ("Discovered", Request::Discovered { addresses: Vec::new(), trouble: None })
        }
        Request::Discovered { .. } => ("OwnAddress", Request::OwnAddress(None)),
        Request::OwnAddress(_) => ("SpareLeases", Request::SpareLeases(Vec::new())),
        Request::SpareLeases(_) => ("Leave", Request::Leave),
        Request::Leave => ("Stop", Request::Stop),
        Request::Stop => return None,
    })
}

/// Sends each kind of request, which ends the node. Revisions and sizes differ from call to call,
/// so numbers are left out.
fn facts_of_requests(fleet: &mut Fleet, node: usize) -> Facts {
    let after = Position::new(fleet.engine(0).status().cluster_id, fleet.set(node, "w"));
    let (mut facts, mut request) = (Facts::new(), Request::Status);
    let mut answer = fleet.ask(node, Request::Status);
    while let Some((name, next)) = request_after(&request, answer, after) {
        answer = fleet.ask(node, next.clone());
        request = next;
        facts.push((
            name,
            match &answer {
                Answer::View(view) | Answer::Viewed(Ok(view)) => {
                    format!("{} keys, quota {}", view.len(), view.usage.quota)
                }
                Answer::Backup(result) => result.is_ok().to_string(),
                other => format!("{other:?}").replace(char::is_numeric, ""),
            },
        ));
    }
    facts
}

#[test]
fn new_removed_and_admitted_replicas_answer_as_a_learner_does() {
    let (new, removed, admitted) = (11, 9, 10);
    let mut fleet = Fleet::of(1, true);
    fleet.ask(removed, Request::Stop);
    fleet.kill(removed);
    fleet.until_it_is(admitted, &Standing::Learner);
    fleet.run(removed);
    fleet.start();
    for node in [new, removed] {
        fleet.until_it_is(node, &Standing::Observer);
    }
    fleet.pass(Duration::from_secs(2));
    let revision = fleet.set(0, "v");
    fleet.fill(QUOTA / 30_500);
    fleet.pass(Duration::from_secs(3));
    let kinds = problems(&fleet.engine(new).status()).into_iter().map(|problem| problem.kind);
    assert!(kinds.eq([ProblemKind::QuotaFull]));

    let nodes = [new, removed, admitted, LEARNER];
    let mut all = nodes.map(|node| facts_of_status(&fleet.engine(node).status(), revision));
    for (node, facts) in nodes.iter().zip(&mut all) {
        facts.extend(facts_of_requests(&mut fleet, *node));
    }
    for (node, facts) in nodes.iter().zip(&all) {
        assert_eq!(facts.len(), all[3].len());
        for (fact, of_learner) in facts.iter().zip(&all[3]) {
            assert!(
                fact == of_learner || (*node != admitted && MAY_DIFFER.contains(&fact.0)),
                "n{node}: {fact:?}, not {of_learner:?}"
            );
        }
    }
}
