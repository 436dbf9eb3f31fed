//! Describes requests, answers and events for the trace.

use diskeyval_core::{Answer, Command, Event, Expect, Outcome, Read, Request, Watched};

fn text(bytes: &[u8]) -> String {
    if bytes.len() > 60 {
        format!("<{} bytes>", bytes.len())
    } else {
        diskeyval_proto::text::escape(bytes)
    }
}

/// Describes a request.
pub(crate) fn describe_request(request: &Request) -> String {
    match request {
        Request::Write(Command::Set { key, value }) => {
            format!("set {} = {}", text(key), text(value))
        }
        Request::Write(Command::Delete { key }) => format!("delete {}", text(key)),
        Request::Write(Command::CompareAndSet { key, expect, value }) => {
            let expect = match expect {
                Expect::Absent => "absent".into(),
                Expect::Value(value) => text(value),
                Expect::Revision(revision) => format!("revision {revision}"),
            };
            format!("swap {} from {expect} to {}", text(key), text(value))
        }
        Request::Batch(batch) => format!("batch of {} operations", batch.len()),
        Request::Lease { handle, ttl } => format!("lease {handle} for {ttl:?}"),
        Request::EndLease { handle } => format!("end lease {handle}"),
        Request::Lock(entry) => {
            format!(
                "enter {} with lease {} for {:?}",
                entry.queue.escape_ascii(),
                entry.handle,
                entry.ttl
            )
        }
        Request::SpareLeases(handles) => format!("end all leases but {handles:?}"),
        Request::Unlock(handle, key, _) => {
            format!("leave {} and end lease {handle}", key.escape_ascii())
        }
        Request::Get { key, read: Read::Lease } => format!("get {} by lease", text(key)),
        Request::Get { key, read: Read::Local } => format!("get {} locally", text(key)),
        Request::Get { key, .. } => format!("get {}", text(key)),
        Request::TransferLeadership { to: Some(to) } => format!("transfer leadership to {to}"),
        Request::TransferLeadership { to: None } => "transfer leadership to any node".into(),
        Request::Stop => "stop".into(),
        Request::View => "view".into(),
        Request::ViewWith { .. } => "scan".into(),
        Request::Scan { scan, .. } => {
            format!("page up to {}", scan.range().end().map_or("the end".into(), |end| text(end)))
        }
        Request::Backup { .. } => "backup".into(),
        Request::Watch { range, after, .. } => {
            format!("watch {} after {after}", text(range.start()))
        }
        Request::Status => "status".into(),
        Request::RenewLinks => "replace connections".into(),
        other => format!("{other:?}"),
    }
}

/// Describes an answer.
pub(crate) fn describe_answer(answer: &Answer) -> String {
    match answer {
        Answer::Written(Ok(Outcome::Set { revision } | Outcome::Swapped { revision })) => {
            format!("ok, revision {revision}")
        }
        Answer::Written(Ok(Outcome::Deleted { revision, found })) => {
            format!("ok, revision {revision}, found: {found}")
        }
        Answer::Written(Ok(Outcome::Mismatch { actual, .. })) => {
            format!("no match, revision {actual}")
        }
        Answer::Batched(Ok(result)) => {
            format!("revision {}: {:?}", result.revision, result.results)
        }
        Answer::Batched(Err(error)) => error.to_string(),
        Answer::Leased(Ok(lease)) => format!("lease {lease}"),
        Answer::LeaseEnded(Ok(())) => "the lease has ended".into(),
        Answer::Leased(Err(error)) | Answer::LeaseEnded(Err(error)) => error.to_string(),
        Answer::Read(Ok(Some(found))) => {
            format!("{} of revision {}", text(&found.value), found.revision)
        }
        Answer::Read(Ok(None)) => "absent".into(),
        Answer::Written(Err(error))
        | Answer::Read(Err(error))
        | Answer::Transferred(Err(error)) => error.to_string(),
        Answer::Transferred(Ok(())) => "leadership transferred".into(),
        Answer::Watched(Ok(Watched::Updates { updates, position })) => {
            format!("{} updates up to {position}", updates.len())
        }
        Answer::Watched(Ok(Watched::Gap { view })) => format!("a gap up to {}", view.position()),
        Answer::LeasesSpared(are_contested) => {
            if *are_contested { "spared" } else { "spared, uncontested" }.into()
        }
        Answer::LookedUp(Ok(found)) => {
            format!("{} keys at revision {}", found.keys.len(), found.revision)
        }
        Answer::Viewed(Ok(view)) => format!("{} keys at revision {}", view.len(), view.revision()),
        Answer::Scanned(Ok(page)) => {
            format!("{} keys of a page at revision {}", page.pairs.len(), page.revision)
        }
        Answer::Watched(Err(error))
        | Answer::Viewed(Err(error))
        | Answer::LookedUp(Err(error))
        | Answer::Scanned(Err(error))
        | Answer::Backup(Err(error)) => error.to_string(),
        Answer::Backup(Ok(backup)) => format!("a backup of revision {}", backup.revision()),
        Answer::Stopped => "stopped".into(),
        Answer::Initialized(Ok(is_new)) => {
            if *is_new { "a new cluster" } else { "a cluster exists" }.into()
        }
        Answer::Initialized(Err(error)) => error.to_string(),
        _ => "…".into(),
    }
}

/// Describes an event, if it is of interest.
pub(crate) fn describe_event(event: &Event) -> Option<String> {
    match event {
        Event::Decision { what, .. } => Some(what.clone()),
        Event::Obstacle { why, .. } => Some(format!("is held up: {why}")),
        Event::Change(change) => {
            let value = change.value.as_ref().map_or("gone".into(), |value| text(value));
            Some(format!("sees {} = {value} (revision {})", text(&change.key), change.revision))
        }
        Event::Leader { leader: Some(leader), term } => Some(format!("follows {leader} t{term}")),
        Event::Leader { leader: None, term } => Some(format!("follows nobody t{term}")),
        Event::LinkUp { peer } => Some(format!("is connected to {peer}")),
        Event::LinkDown { peer, why } => Some(format!("has lost the connection to {peer}: {why}")),
        Event::Unreachable { peer, why } => Some(format!("cannot connect to {peer}: {why}")),
        Event::DiskFull { node, is_full: true } => {
            Some(format!("learns that the disk of {node} is full"))
        }
        Event::DiskFull { node, is_full: false } => {
            Some(format!("learns that the disk of {node} has space again"))
        }
        Event::PeerDamaged { peer } => Some(format!("learns that {peer} has a corrupted file")),
        Event::BegunAnew { set_aside, .. } => {
            Some(format!("resets, with {set_aside} quarantined files"))
        }
        Event::Removed => Some("learns that it was removed".into()),
        Event::Admitted => Some("is admitted".into()),
        Event::NotAdmitted { why } => Some(format!("is not admitted: {why}")),
        _ => None,
    }
}
