//! Changes of the members, with the checks that keep a typing mistake from succeeding.

use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::internal::StatusExt;
use diskeyval_proto::{Error, MAX_MEMBERS, MemberChange, MemberRole, NodeId, Read, Refusal};

use super::{Answer, Failed, Operator, Reply};

/// The time limit: a new member may have to receive a large snapshot.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(60);

/// Replaces the name of a host by the id of its only replica. An id has precedence.
pub(super) fn resolve(node: &Operator, name: &mut NodeId) -> Result<(), Error> {
    let status = node.status()?;
    let there = status.replicas().filter(|one| one.host_name.as_deref() == Some(name.as_str()));
    match &there.map(|one| &one.node_id).collect::<Vec<_>>()[..] {
        _ if status.replicas().any(|one| one.node_id == *name) => {}
        [] => {}
        [id] => name.clone_from(id),
        several => {
            let ids: Vec<&str> = several.iter().map(|id| id.as_str()).collect();
            let why =
                format!("the host {name} has several replicas: name one of {}", ids.join(", "));
            return Err(Refusal::ByNode { why, is_temporary: false }.into());
        }
    }
    Ok(())
}

pub(super) fn change(
    node: &Operator,
    mut change: MemberChange,
    is_caller_waiting: super::Awaited<'_>,
) -> Answer {
    match &mut change {
        MemberChange::Promote { node: name }
        | MemberChange::Remove { node: name }
        | MemberChange::UpdateAddress { node: name, .. } => resolve(node, name)?,
        // Each name costs the node a status, and it refuses so many anyway.
        MemberChange::Reconfigure { members } if members.len() <= MAX_MEMBERS => {
            members
                .iter_mut()
                .filter(|one| one.address.is_none())
                .try_for_each(|one| resolve(node, &mut one.node))?;
        }
        _ => {}
    }
    if let MemberChange::Remove { node: id } = &change
        && let Some(why) = check_removal(node, id)
    {
        return Err(Failed::refused(why));
    }
    // If the caller leaves, the change goes on.
    let changed = node.handle.with_timeout(CHANGE_TIMEOUT).change(change);
    Ok(Reply::Revision(node.wait_while(changed, is_caller_waiting)?))
}

/// The library takes the removal of a stranger for done, which would hide a wrong name.
fn check_removal(node: &Operator, id: &NodeId) -> Option<String> {
    // After this read the node knows every member that was added before. Without a majority, the
    // change says what is wrong.
    node.get_with(Bytes::new(), Read::Linearizable).ok()?;
    let mut members = node.status().ok()?.members;
    members.retain(|member| member.part != MemberRole::Stranger);
    let names: Vec<&str> = members.iter().map(|member| member.node_id.as_str()).collect();
    (!names.contains(&id.as_str())).then(|| {
        format!("{id} is no member, or was removed before: the members are {}", names.join(", "))
    })
}
