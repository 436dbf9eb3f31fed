//! Describes the content of files, for people who examine a directory.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use super::format::{Header, Written};
use super::superblock::{Mark, Names, NoSlot};
use super::verdict::{Flush, Stop};
use crate::text::escape;
use crate::types::FileName;
use crate::types::{Command, Content, Entry, Payload};

pub(super) fn slots(slots: &[Result<Names, NoSlot>; 2]) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for (place, slot) in slots.iter().enumerate() {
        match slot {
            Ok(names) => lines.push(format!("slot {place}: generation {}", names.generation)),
            Err(NoSlot::Blank) => lines.push(format!("slot {place}: blank")),
            Err(NoSlot::Newer(format)) => lines.push(format!("slot {place}: of format {format}")),
            Err(NoSlot::Bad) => lines.push(format!("slot {place}: cannot be read")),
        }
    }
    if let Some(names) = slots.iter().flatten().max_by_key(|names| names.generation) {
        let cluster = names.cluster.map_or("not bootstrapped yet".into(), |id| id.to_string());
        lines.push(format!("node {}, incarnation {}", names.node, names.incarnation));
        lines.push(format!("cluster {:?}, {cluster}", names.cluster_name));
        let segments: Vec<String> = names
            .segments
            .iter()
            .map(|named| FileName::Segment(named.number).to_string())
            .collect();
        lines.push(format!(
            "log: {}",
            if segments.is_empty() { "none".into() } else { segments.join(", ") }
        ));
        match names.mark {
            Mark::None => {}
            Mark::Void if names.snapshot.is_some() => lines.push(
                "recovered: all other files are to be quarantined, and the node starts alone from \
                 the snapshot"
                    .into(),
            ),
            Mark::Void => lines.push(
                "reset: all other files are to be quarantined, and the node starts empty".into(),
            ),
            Mark::Anew => {
                lines.push("reset after corruption: the former files were quarantined".into())
            }
        }
        lines.push(match names.snapshot {
            Some(named) => {
                format!("snapshot: {}, up to {}", FileName::Snapshot(named.number), named.last)
            }
            None => "snapshot: none".into(),
        });
    }
    lines
}

pub(super) fn flush(Flush { header, records }: Flush) -> impl Iterator<Item = String> {
    let Header { at, number, previous, body_len, .. } = header;
    let first = format!("byte {at}: flush {number} after {previous}, {body_len} bytes");
    core::iter::once(first)
        .chain(records.into_iter().map(|written| format!("  {}", record(&written))))
}

pub(super) fn stop(stop: &Stop) -> String {
    match stop {
        Stop::Blank { at } => format!("byte {at}: zeros from here on"),
        Stop::Torn { at, what, later: None } => format!("byte {at}: {what}"),
        Stop::Torn { at, what, later: Some(later) } => {
            format!("byte {at}: {what}; a later flush stands at byte {later}")
        }
    }
}

fn record(written: &Written) -> String {
    match written {
        Written::Head(head) => format!(
            "segment of {}, incarnation {}, generation {}, after entry {}",
            head.node, head.incarnation, head.generation, head.log_end
        ),
        Written::Ballot { term, vote: None } => format!("term {term}"),
        Written::Ballot { term, vote: Some(vote) } => format!("term {term}, vote for {vote}"),
        Written::Entry { index, bytes } => match Entry::parse(bytes.clone()) {
            Ok(entry) => format!("entry {index}@{}: {}", entry.term, payload(&entry.payload)),
            Err(_) => format!("entry {index}: {} bytes that cannot be understood", bytes.len()),
        },
        Written::Truncate { after } => format!("the entries after {after} are discarded"),
        Written::Seal => "seal: nothing follows".into(),
        Written::Base { last } => format!("the log continues after the snapshot up to {last}"),
    }
}

/// Omits values, which may be long or confidential.
fn payload(payload: &Payload) -> String {
    match payload {
        Payload::Genesis(genesis) => format!("genesis of cluster {}", genesis.cluster),
        Payload::Noop => "the first of its term".into(),
        Payload::Members(members) => format!("{} members", members.seats.len()),
        Payload::OpenSession(owner) => format!("a session of {}", owner.node),
        Payload::Tick(time) => format!("the time is {time} ms"),
        Payload::Date(date) => format!(
            "the time is {} ms, which is {} ms since 1970, and keys age by {} ms",
            date.time,
            date.calendar.date_at(date.time),
            date.aged
        ),
        Payload::Write(write) => {
            let number = format!("write {}.{}", write.session, write.seq);
            let (verb, key, value) = match &write.content {
                Content::Command(Command::Set { key, value }) => ("set", key, value.len()),
                Content::Command(Command::Delete { key }) => ("delete", key, 0),
                Content::Command(Command::CompareAndSet { key, value, .. }) => {
                    ("compare-and-set", key, value.len())
                }
                Content::Batch(operations) => {
                    return format!("{number}: a batch of {} operations", operations.len());
                }
            };
            format!("{number}: {verb} \"{}\", {value} bytes", escape(key))
        }
    }
}
