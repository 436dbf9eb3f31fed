//! Answers, events and status as text on one line.

use std::format;
use std::string::{String, ToString};
use std::vec::Vec;

use bytes::Bytes;

use crate::io::{Answer, Event, Recovery, Watched};
use crate::types::{Outcome, Status};

fn text(bytes: &Bytes) -> String {
    if bytes.len() > 100 {
        return format!("<{} bytes>", bytes.len());
    }
    String::from_utf8_lossy(bytes).into_owned()
}

pub(super) fn answer(answer: &Answer) -> String {
    match answer {
        Answer::Written(Ok(outcome)) => match outcome {
            Outcome::Set { revision } | Outcome::Swapped { revision } => format!("ok {revision}"),
            Outcome::Deleted { revision, found } => format!("ok {revision} found={found}"),
            Outcome::Mismatch { actual, .. } => format!("mismatch: revision {actual}"),
        },
        Answer::Batched(Ok(result)) => {
            let applied = if result.applied { "ok" } else { "not applied" };
            match result.results.len() {
                ..=16 => format!("{applied} {}: {:?}", result.revision, result.results),
                many => format!("{applied} {}: {many} results", result.revision),
            }
        }
        Answer::Leased(Ok(lease)) => format!("lease {lease}"),
        Answer::LeaseEnded(Ok(())) => "lease ended".into(),
        Answer::Read(Ok(Some(found))) => {
            format!("value {} of revision {}", text(&found.value), found.revision)
        }
        Answer::Read(Ok(None)) => "absent".into(),
        Answer::Written(Err(error))
        | Answer::Batched(Err(error))
        | Answer::Leased(Err(error))
        | Answer::LeaseEnded(Err(error))
        | Answer::Read(Err(error))
        | Answer::Scanned(Err(error))
        | Answer::Viewed(Err(error))
        | Answer::Backup(Err(error))
        | Answer::Journal(Err(error))
        | Answer::Surveyed(Err(error))
        | Answer::Command(Err(error))
        | Answer::LookedUp(Err(error))
        | Answer::Watched(Err(error)) => error.to_string(),
        Answer::LeasesSpared(are_contested) => {
            if *are_contested { "spared" } else { "spared, uncontested" }.into()
        }
        Answer::LookedUp(Ok(found)) => format!("{} keys", found.keys.len()),
        Answer::Command(Ok(reply)) => format!("{} bytes", reply.len()),
        Answer::Surveyed(Ok(replies)) => format!("{} replies", replies.len()),
        Answer::Journal(Ok(page)) => format!("{} steps", page.steps.len()),
        Answer::Viewed(Ok(view)) => format!("{} keys at revision {}", view.len(), view.revision()),
        Answer::Scanned(Ok(page)) => {
            format!("{} pairs at revision {}", page.pairs.len(), page.revision)
        }
        Answer::Backup(Ok(backup)) => format!("a backup of revision {}", backup.revision()),
        Answer::Watched(Ok(Watched::Updates { updates, position })) => {
            format!("{} updates up to {position}", updates.len())
        }
        Answer::Watched(Ok(Watched::Gap { view })) => format!("a gap up to {}", view.position()),
        Answer::View(_) | Answer::Status(_) => "shown elsewhere".into(),
        Answer::Snapshot(Ok(revision)) => format!("snapshot of {revision}"),
        Answer::Snapshot(Err(error)) => error.to_string(),
        Answer::Transferred(Ok(())) => "transferred".into(),
        Answer::Transferred(Err(error)) => error.to_string(),
        Answer::MembersChanged(Ok(revision)) => format!("members changed by {revision}"),
        Answer::MembersChanged(Err(error)) => error.to_string(),
        Answer::Recovered(Ok(found)) => {
            let Recovery { committed, kept, revision, seen, .. } = found;
            let told =
                format!("recovered up to {kept} (committed {committed}), goes on at {revision}");
            let left_out = found.left_out.iter().map(|damage| format!("; {damage}"));
            let told = left_out.fold(told, |told, damage| told + &damage);
            if seen > kept { format!("{told}; entries up to {seen} are lost") } else { told }
        }
        Answer::Recovered(Err(error)) => error.to_string(),
        Answer::Discovered => "discovered".into(),
        Answer::Initialized(Ok(is_new)) => {
            if *is_new { "initialized" } else { "a cluster exists" }.into()
        }
        Answer::Initialized(Err(error)) => error.to_string(),
        Answer::LinksRenewed => "links renewed".into(),
        Answer::Stopped => "stopped".into(),
    }
}

pub(super) fn event(event: &Event) -> Option<String> {
    match event {
        Event::Change(change) => {
            let value = change
                .value
                .as_ref()
                .map_or_else(|| "deleted".into(), |value| format!("= {}", text(value)));
            Some(format!("change {} {value} (revision {})", text(&change.key), change.revision))
        }
        Event::Leader { leader: Some(leader), term } => Some(format!("follows {leader} t{term}")),
        Event::Leader { leader: None, term } => Some(format!("follows nobody t{term}")),
        Event::Resync { revision } => Some(format!("resyncs at revision {revision}")),
        Event::Rotten(damage) => Some(format!("repairs: {damage}")),
        Event::Damaged(damage) => Some(format!("is damaged: {damage}")),
        Event::DiskFull { node, is_full: true } => {
            Some(format!("learns that the disk of {node} is full"))
        }
        Event::DiskFull { node, is_full: false } => {
            Some(format!("learns that the disk of {node} has room again"))
        }
        Event::PeerDamaged { peer } => Some(format!("links to {peer}, which has damaged files")),
        Event::BegunAnew { set_aside, under } => Some(format!(
            "resets its storage, with {set_aside} files quarantined under {under:016x}"
        )),
        Event::QuotaRaised { used, default, quota } => {
            Some(format!("has {used} bytes, and raises its quota from {default} to {quota}"))
        }
        Event::Decision { what, .. } => Some(what.clone()),
        Event::Obstacle { why } => Some(format!("is hindered: {why}")),
        Event::Removed => Some("is removed".into()),
        Event::Admitted => Some("is admitted".into()),
        Event::NotAdmitted { why } => Some(format!("is not admitted: {why}")),
        Event::LinkDown { peer, why } => Some(format!("lost {peer}: {why}")),
        Event::LinkUp { .. }
        | Event::Unreachable { .. }
        | Event::CertsRenewed
        | Event::CertsRefused { .. }
        | Event::CertExpires { .. } => None,
    }
}

pub(super) fn status(status: &Status) -> String {
    let leader = status.leader.as_ref().map_or("-".into(), ToString::to_string);
    let mut line = format!(
        "{} {} t{} leader={leader} last={}@{} commit={} applied={} keys={}",
        status.node_id,
        status.role,
        status.term,
        status.last_index,
        status.last_term,
        status.commit_index,
        status.last_applied,
        status.keys
    );
    if status.released_index.0 > 0 {
        line += &format!(" released={}", status.released_index);
    }
    let matched: Vec<String> = status
        .members
        .iter()
        .filter(|member| member.node_id != status.node_id)
        .filter_map(|member| member.matched.map(|matched| format!("{}:{matched}", member.node_id)))
        .collect();
    if !matched.is_empty() {
        line += &format!(" matched={}", matched.join(","));
    }
    line
}
