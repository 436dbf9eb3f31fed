//! Shows how far new members are while a change of the members waits for them.

use std::path::Path;

use serde_json::Value;

use super::liveness::ask_once;
use crate::progress::Progress;
use crate::table::{count, size};

pub(super) fn show(socket: &Path) -> Progress {
    let socket = socket.to_owned();
    Progress::start(move || {
        let members = ask_once(&socket, "members")
            .ok()
            .and_then(|answer| serde_json::from_slice::<Vec<Value>>(&answer).ok());
        let behind: Vec<String> = members.iter().flatten().filter_map(describe).collect();
        if behind.is_empty() { "waiting for the change".to_owned() } else { behind.join("; ") }
    })
}

/// Returns `None` for a member that keeps up.
fn describe(member: &Value) -> Option<String> {
    let node = member["nodeId"].as_str()?;
    match (member["snapshotBytes"].as_u64(), member["lag"].as_u64()) {
        _ if member["linked"] == false => Some(format!("{node} is not connected")),
        (Some(bytes), _) => Some(format!("{node} has {} of a snapshot", size(bytes))),
        (None, Some(lag @ 1..)) => Some(format!("{node} lacks {}", count(lag, "entry", "entries"))),
        (None, _) => None,
    }
}
