//! Checks that no message names its sender. The receiver knows the sender from the certificate, and
//! might trust a wrong name in the message instead.

use std::collections::BTreeSet;

use super::code::is_word;

/// All names in messages, and the purpose of each. A new one has to be added here.
pub(crate) const IN_MESSAGES: &[(&str, &str)] = &[
    ("Address.host", "where a member is"),
    ("Describe", "only shown in the status, beside the id from the certificate"),
    ("Coded.text", "for people"),
    ("DateRequest.wrong", "the voters whose dates are wrong: only shown by `health`"),
    (
        "Unreachable.voters",
        "the voters that the sender cannot reach: they only lose the leadership",
    ),
    ("PreviousGoodbye", "why the sender closes the connection"),
    ("Hello.address", "where the sender is: a hint for dialling"),
    ("Hello.cluster_name", "which cluster is meant"),
    ("Hello.incarnation", "which life of the node that the certificate names"),
    ("Probe.cluster_name", "which cluster is meant"),
    ("Probe.incarnation", "which life of the node that the certificate names"),
    ("Hello.node", "compared with the certificate before anything else, and then forgotten"),
    ("HostName", "only shown in the status, beside the id from the certificate"),
    ("Introduction.zone", "the failure domain of the node that the certificate names"),
    (
        "LedBy.id",
        "who leads, as the member of an observer knows: for the program, and never for a decision",
    ),
    ("Placement.machine", "the machine of the node that the certificate names"),
    ("NotYet", "for people"),
    ("ProbeDetails.addresses", "where other replicas may be: hints for probes"),
    ("Lagging", "why leadership was not handed over, or the members not changed: who lags"),
    ("Lags.lags", "the members that have not caught up, for people"),
    ("Member.node", "a member, in what is asked or told of the members"),
    ("Member.address", "where it is"),
    ("OutOfMemory.member", "whose quota has refused a write, for people"),
    ("Promote.node", "whom to promote"),
    ("Remove.node", "whom to remove"),
    ("Reply.node", "whose Redis server has replied, so that it counts once"),
    ("Done.too_old", "which node could not be asked, for people"),
    ("Seatless", "the same: who has no seat"),
    ("Stranger", "the same: who is no member"),
    ("Told", "the same: who was told to stand for election"),
    ("TooNew.why", "for people"),
    ("Transfer.to", "who is to lead"),
    ("NotReconfigured.detail", "for people"),
    ("UnderWay", "the same: to whom it is being handed over already"),
    ("Unlinked", "the same: to whom there is no link"),
    ("UpdateAddress.node", "whose address it is"),
    ("UpdateAddress.address", "where it is"),
];

/// The same for log entries. A leader sends them, but they describe what was agreed, not the
/// sender.
pub(crate) const IN_ENTRIES: &[(&str, &str)] = &[
    ("Address.host", "where a member is"),
    ("Membership.learners", "members: who learns"),
    ("Membership.outgoing", "members: who goes"),
    ("Membership.seats", "members: who votes"),
    ("OpenSession.incarnation", "which life of it"),
    ("OpenSession.node", "who is to have a session: the leader has it of the link that asked"),
    ("Seat.address", "where it is"),
    ("Seat.bound", "which life of it"),
    ("Seat.id", "a member"),
];

/// Types that can identify a node.
const WHO: &[&str] =
    &["NodeId", "Incarnation", "Identity", "String", "Address", "ConnId", "Seat", "Box", "str"];

/// Names of fields that messages must not have.
const SENDERS: &[&str] = &[
    "from",
    "sender",
    "source",
    "origin",
    "me",
    "who",
    "whom",
    "author",
    "node_id",
    "peer",
    "candidate",
    "leader",
    "voter",
];

/// Follows the type definitions from `Head` on. `sources` have no comments, and the first one with
/// a definition counts. Returns the fields that can identify a node, as `Type.field`,
/// `Variant.field` or `Variant`, and all that have the name of a sender.
pub(crate) fn names_on_the_wire<'s>(
    sources: impl Iterator<Item = &'s str> + Clone,
) -> (BTreeSet<String>, Vec<String>) {
    let (mut names, mut senders) = (BTreeSet::new(), Vec::new());
    let (mut open, mut known) = (vec!["Head".to_owned()], BTreeSet::new());
    while let Some(of) = open.pop() {
        // These are only shown to people.
        let is_shown = [
            "NodeStatus",
            "StatusSupplement",
            "ReplicaDetails",
            "Description",
            "Roster",
            "Refusal",
        ]
        .contains(&&*of);
        if !known.insert(of.clone()) || of == "NodeId" || is_shown {
            continue;
        }
        let Some(body) = definition(&of, sources.clone()) else { continue };
        let mut owner = of.clone();
        let mut field = String::new();
        let words = tokens(&body);
        for (at, word) in words.iter().enumerate() {
            let next = words.get(at + 1).map(String::as_str);
            match next {
                // A variant of an enum.
                Some("{" | "(" | ",")
                    if word.starts_with(char::is_uppercase)
                        && (at == 0 || matches!(words[at - 1].as_str(), "," | "}" | "]")) =>
                {
                    (owner, field) = (word.clone(), String::new());
                    continue;
                }
                Some(":") => {
                    field = word.clone();
                    if SENDERS.contains(&word.as_str()) {
                        senders.push(format!("{owner}.{field}"));
                    }
                    continue;
                }
                _ => {}
            }
            if word.starts_with(char::is_uppercase) {
                open.push(word.clone());
            }
            if WHO.contains(&word.as_str()) {
                names.insert([&owner, ".", &field].concat().trim_end_matches('.').to_owned());
            }
        }
    }
    (names, senders)
}

/// Returns the text between the braces of a type definition.
fn definition<'s>(name: &str, mut sources: impl Iterator<Item = &'s str>) -> Option<String> {
    sources.find_map(|source| {
        let heads =
            [format!("enum {name} {{"), format!("struct {name} {{"), format!("struct {name}(")];
        let (at, head) = heads.iter().find_map(|head| Some((source.find(head.as_str())?, head)))?;
        let body = &source[at + head.len()..];
        let mut depth = 1;
        let end = body.find(|c: char| {
            match c {
                '{' | '(' => depth += 1,
                '}' | ')' => depth -= 1,
                _ => {}
            }
            depth == 0
        });
        Some(body[..end?].to_owned())
    })
}

/// Splits code into words and punctuation, without attributes and visibility.
fn tokens(body: &str) -> Vec<String> {
    let mut found: Vec<String> = Vec::new();
    for c in body.chars() {
        match found.last_mut() {
            Some(last) if is_word(c) && last.chars().all(is_word) && !last.is_empty() => {
                last.push(c)
            }
            _ if c.is_whitespace() => found.push(String::new()),
            _ => found.push(c.to_string()),
        }
    }
    found.retain(|word| !word.is_empty() && word != "pub");
    // `(crate)` and `#[…]`.
    let mut kept: Vec<String> = Vec::new();
    let mut words = found.into_iter().peekable();
    while let Some(word) = words.next() {
        if word == "#" {
            let mut depth = 0;
            for inner in words.by_ref() {
                match inner.as_str() {
                    "[" => depth += 1,
                    "]" => depth -= 1,
                    _ => {}
                }
                if depth == 0 {
                    break;
                }
            }
        } else if word == "(" && words.peek().is_some_and(|next| next == "crate" || next == "super")
        {
            words.by_ref().take_while(|inner| inner != ")").for_each(drop);
        } else {
            kept.push(word);
        }
    }
    kept
}

#[test]
fn a_new_name_in_a_message_is_found() {
    let find = |vote: &str| {
        let source =
            format!("enum Head {{ Vote {{ {vote} }}, Other(T0), }} struct NodeId(String);");
        names_on_the_wire([source.as_str()].into_iter())
    };
    assert_eq!(find("term: Term"), (BTreeSet::new(), Vec::new()));
    assert_eq!(find("pub(crate) voter: u64").1, ["Vote.voter"]);
    let named = find("term: Term, #[serde(default)] by: Option<NodeId>").0;
    assert_eq!(named, BTreeSet::from(["Vote.by".to_owned()]));
}
