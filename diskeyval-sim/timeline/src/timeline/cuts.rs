//! Finds faults of the network: messages that were lost or late, and links that were down, while
//! both nodes ran.

use diskeyval_core::NodeId;
use diskeyval_core::record::Note;
use diskeyval_proto::internal::{SmallMap, SmallSet, SmallSort};

use super::incidents::{Cause, Incident, covers_most};
use super::join::{Delivery, Joined, Passage};
use super::micros;

/// A sign of a fault between two nodes.
#[derive(Clone, Copy, Debug)]
struct Sign {
    from: i64,
    to: i64,
    /// Sender and receiver of a message, or both ends of a link.
    nodes: [usize; 2],
    is_link: bool,
}

/// `known` are the faults of single nodes, which explain some silence.
pub(super) fn find(joined: &Joined, known: &[Incident]) -> Vec<Incident> {
    let timeout = joined.election_timeout;
    let is_explained = |sign: &Sign| {
        let mut of_ends = known.iter().filter(|incident| {
            sign.nodes.iter().any(|node| joined.names[*node] == incident.nodes[0])
        });
        of_ends.any(|incident| {
            let begins_within =
                (micros(incident.from) - timeout..=micros(incident.to)).contains(&sign.from);
            match incident.cause.is_stall() {
                true => covers_most(incident, sign.from, sign.to) || sign.is_link && begins_within,
                false => incident.cause.is_down() && begins_within,
            }
        })
    };
    let mut signs: Vec<Sign> =
        late_messages(joined).into_iter().chain(links_down(joined)).collect();
    let is_long = |sign: &Sign| {
        sign.nodes.iter().all(|node| joined.passed_for(*node, sign.from, sign.to) >= timeout / 2)
    };
    signs.retain(|sign| is_long(sign) && !is_explained(sign));
    signs.small_sort_by_key(|sign| sign.from);

    // Signs at the same time are one fault.
    let mut groups: Vec<(i64, Vec<Sign>)> = Vec::new();
    for sign in signs {
        match groups.last_mut() {
            Some((until, group)) if sign.from <= *until => {
                *until = sign.to.max(*until);
                group.push(sign);
            }
            _ => groups.push((sign.to, vec![sign])),
        }
    }
    let mut found = Vec::new();
    for (_, mut group) in groups {
        // The node with the most signs is the one that was cut off. Signs without it are another
        // fault.
        while let Some(node) = most_affected(&group) {
            let of_node: Vec<Sign> =
                group.extract_if(.., |sign| sign.nodes.contains(&node)).collect();
            found.extend(describe(joined, node, &of_node));
        }
    }
    found
}

fn late_messages(joined: &Joined) -> Vec<Sign> {
    // When the next message in each direction arrived.
    let mut next: SmallMap<[usize; 2], i64> = SmallMap::new();
    let mut signs = Vec::new();
    for Passage { from, to, message, sent, fate } in joined.passages.iter().rev() {
        let nodes = [*from, *to];
        let until = match fate {
            Delivery::Arrived(at) => {
                next.insert(nodes, *at);
                *at
            }
            // Of two connections at once, one is closed.
            Delivery::Missing(_)
                if ["hello", "welcome", "confirm", "goodbye"].contains(&message.kind()) =>
            {
                continue;
            }
            Delivery::Missing(until) => next.get(&nodes).map_or(*until, |next| *next.min(until)),
            Delivery::Unknown => continue,
        };
        if until - sent >= joined.election_timeout / 2 {
            signs.push(Sign { from: *sent, to: until, nodes, is_link: false });
        }
    }
    signs
}

fn links_down(joined: &Joined) -> Vec<Sign> {
    let mut signs = Vec::new();
    for run in &joined.runs {
        let mut down: SmallMap<usize, i64> = SmallMap::new();
        let mut up = SmallSet::new();
        let mut sign =
            |peer, from, to| signs.push(Sign { from, to, nodes: [run.node, peer], is_link: true });
        for (at, note) in &run.notes {
            let linked: Vec<&NodeId> = match note {
                Note::LinkUp(peer) => vec![peer],
                // The connection that went down may have been a second one, beside the link.
                Note::Status(note) => note
                    .status
                    .members
                    .iter()
                    .filter(|member| member.linked)
                    .map(|member| &member.node_id)
                    .collect(),
                Note::LinkDown(peer, _) => {
                    // A connection that is refused at the start was no link.
                    let lost = joined.node(peer).filter(|peer| up.contains(peer));
                    lost.into_iter().for_each(|peer| _ = down.entry(peer).or_insert(*at));
                    continue;
                }
                _ => continue,
            };
            for peer in linked.into_iter().filter_map(|peer| joined.node(peer)) {
                up.insert(peer);
                down.remove(&peer).into_iter().for_each(|since| sign(peer, since, *at));
            }
        }
        down.into_iter().for_each(|(peer, since)| sign(peer, since, run.to));
    }
    signs
}

/// Returns the node that has signs with the most others; of two, the one whose messages were
/// missed.
fn most_affected(signs: &[Sign]) -> Option<usize> {
    let pairs: SmallSet<[usize; 2]> =
        signs.iter().flat_map(|sign| [sign.nodes, [sign.nodes[1], sign.nodes[0]]]).collect();
    let others = |node: usize| pairs.iter().filter(|pair| pair[0] == node).count();
    let missed =
        |node: usize| signs.iter().filter(|sign| !sign.is_link && sign.nodes[0] == node).count();
    let nodes: SmallSet<usize> = pairs.iter().map(|pair| pair[0]).collect();
    nodes.into_iter().max_by_key(|node| (others(*node), missed(*node)))
}

fn describe(joined: &Joined, node: usize, signs: &[Sign]) -> Option<Incident> {
    let (from, to) =
        (signs.iter().map(|sign| sign.from).min()?, signs.iter().map(|sign| sign.to).max()?);
    let is_single_loss = matches!(signs, [Sign { is_link: false, .. }]);
    if is_single_loss || to - from < joined.election_timeout {
        return None;
    }
    let others: SmallSet<usize> =
        signs.iter().flat_map(|sign| sign.nodes).filter(|other| *other != node).collect();
    // A direction works if no message of it was missed, and one passed well within the time in
    // which others were.
    let missed = || signs.iter().filter(|sign| !sign.is_link);
    let margin = joined.election_timeout / 8;
    let within =
        missed().map(|sign| sign.from + margin).min().zip(missed().map(|sign| sign.from).max());
    let works = |end: usize| {
        let passed = |passage: &Passage| {
            let nodes = [passage.from, passage.to];
            let is_within =
                |at| within.is_some_and(|(first, last)| first <= passage.sent && at <= last);
            nodes[end] == node
                && others.contains(&nodes[1 - end])
                && matches!(passage.fate, Delivery::Arrived(at) if is_within(at))
        };
        missed().all(|sign| sign.nodes[end] != node) && joined.passages.iter().any(passed)
    };
    let cause = match (works(0), works(1)) {
        (true, false) => Cause::Deaf,
        (false, true) => Cause::Unheard,
        _ => Cause::Cut,
    };
    let nodes = [node].into_iter().chain(others).map(|node| joined.names[node].clone());
    Some(Incident::new(from, to, cause, nodes.collect()))
}
