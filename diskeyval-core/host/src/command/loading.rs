//! Local reads at a node that is still loading its keys. It serves the keys that it has, but takes no missing one for absent.

use bytes::Bytes;
use diskeyval_proto::internal::ViewExt;
use diskeyval_proto::{Error, Read, Refusal, Versioned, View};

use super::Operate;

/// Returns a local view if it is complete. Otherwise waits for a majority, which tells the node what is committed.
pub(super) fn completed(node: &dyn Operate, local: View) -> Result<View, Error> {
    if !local.usage().is_incomplete {
        return Ok(local);
    }
    node.view_with(Read::Linearizable).map_err(|error| match error {
        Error::Refused(Refusal::NoQuorum { why }) => {
            let why = format!(
                "the keys of this node are incomplete until it has had a leader, or is recovered; {why}"
            );
            Refusal::NoQuorum { why }.into()
        }
        error => error,
    })
}

/// Returns all keys of a node, however stale they are.
pub(super) fn local_view(node: &dyn Operate) -> Result<View, Error> {
    completed(node, node.view()?)
}

pub(super) fn get_local(node: &dyn Operate, key: Bytes) -> Result<Option<Versioned>, Error> {
    match node.get_with(key.clone(), Read::Local)? {
        // The node of a client waits by itself.
        None if !node.is_client() => Ok(local_view(node)?.find(&key).map(|found| found.to_versioned())),
        found => Ok(found),
    }
}
