//! The goodbyes of 0.2.0. It decides by their sentences, so these never change, whatever the
//! `Display` of a reason says.

use alloc::format;
use alloc::string::{String, ToString};

use crate::types::{CloseReason, Incarnation, Index, NodeId};

/// The sentences without details by which 0.2.0 starts a failover, keeps a link, ends a node, tells
/// denied access from an outage, or chooses a log level.
const SENTENCES: [(CloseReason, &str); 13] = [
    (CloseReason::Stopping, "the node stops"),
    (CloseReason::Replaced, "another connection to the same node is kept"),
    (CloseReason::Superseded, "another life of it was given its seat meanwhile"),
    (
        CloseReason::NotANode,
        "its certificate is that of a client, and this node does not let it in: allow it there \
         (`--allow-client NAME`)",
    ),
    (
        CloseReason::NotServing,
        "the node serves no clients now: it is not admitted, or knows no leader",
    ),
    (
        CloseReason::NoCluster,
        "there is no cluster until an operator brings its volumes back, restores a backup, or runs \
         `diskeyval ctl init` for a new one; the node serves no clients now: it is not admitted, \
         or knows no leader",
    ),
    (CloseReason::Starting, "the node is only just starting"),
    (CloseReason::Removed, "it was removed from this cluster"),
    (
        CloseReason::NotAMember,
        "it is not a member of this cluster: add it first (`add ID=HOST:PORT`, at a member)",
    ),
    (
        CloseReason::Unfounded,
        "neither node belongs to a cluster yet: start the initial members first",
    ),
    (CloseReason::Renewed, "certificates were renewed, and this connection used the former ones"),
    (CloseReason::Silent, "it was silent for too long"),
    (CloseReason::OwnName, "its certificate carries this node's own name"),
];

/// The words before and after the details of the other sentences.
const CLONED: &str = "it is a copy of the process at ";
const WENT_BACK: [&str; 2] = [
    "it has acknowledged the log up to ",
    " and no longer holds it: its storage was put back or lost",
];
const NAME_IN_USE: [&str; 2] = ["its name is in use by a living process (incarnation ", ")"];
const WRONG_PEER: [&str; 2] = ["dialled ", ", but the certificate there is that of "];

/// Returns the goodbye by which 0.2.0 knows a reason.
pub(in crate::transport) fn sentence_of(reason: &CloseReason) -> String {
    match reason {
        CloseReason::Cloned { original } => format!("{CLONED}{original}"),
        CloseReason::WentBack { acknowledged } => WENT_BACK.join(&acknowledged.0.to_string()),
        CloseReason::NameInUse { holder } => NAME_IN_USE.join(&format!("{:032x}", holder.0)),
        CloseReason::WrongPeer { wanted, found } => WRONG_PEER.join(wanted.as_str()) + found,
        _ => match SENTENCES.iter().find(|(known, _)| known == reason) {
            Some((_, sentence)) => (*sentence).into(),
            None => reason.to_string(),
        },
    }
}

/// Returns the reason in a goodbye of 0.2.0. One that decides nothing stays a text.
pub(in crate::transport) fn reason_of(sentence: String) -> CloseReason {
    let plain = SENTENCES.iter().find(|(_, known)| *known == sentence);
    let known = plain.map(|(reason, _)| reason.clone()).or_else(|| with_details(&sentence));
    known.unwrap_or(CloseReason::Other(sentence))
}

fn with_details(sentence: &str) -> Option<CloseReason> {
    if let Some(address) = sentence.strip_prefix(CLONED) {
        return Some(CloseReason::Cloned { original: address.parse().ok()? });
    }
    if let Some(index) = sentence.strip_circumfix(WENT_BACK[0], WENT_BACK[1]) {
        return Some(CloseReason::WentBack { acknowledged: Index(index.parse().ok()?) });
    }
    if let Some(digits) = sentence.strip_circumfix(NAME_IN_USE[0], NAME_IN_USE[1]) {
        let holder = Incarnation(u128::from_str_radix(digits, 16).ok()?);
        return Some(CloseReason::NameInUse { holder });
    }
    let (wanted, found) = sentence.strip_prefix(WRONG_PEER[0])?.split_once(WRONG_PEER[1])?;
    Some(CloseReason::WrongPeer { wanted: NodeId::new(wanted).ok()?, found: found.into() })
}
