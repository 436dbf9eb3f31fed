//! Passes the requests of the server on to a node.

use std::collections::BTreeMap;
use std::future::Future;
use std::pin::Pin;

use diskeyval_proto::{Error, Part, Read, Status};
use diskeyval_redis::{Answer, Ask};

use crate::api::handle::Handle;

pub(super) type Pending = Pin<Box<dyn Future<Output = Answer> + Send>>;

/// Sends a request to a node.
pub(super) fn send(node: &Handle, ask: Ask) -> Pending {
    match ask {
        // A node that is still loading serves the keys that it has.
        Ask::View(Read::Local) => answer(node.unmeasured().view_so_far(), Answer::Viewed),
        Ask::View(read) => answer(node.unmeasured().view_with(read), Answer::Viewed),
        Ask::Batch(batch) => answer(node.unmeasured().batch(batch), Answer::Batched),
        Ask::Run(job) => Box::pin(async { Answer::Ran(Some(Box::new(job.run()))) }),
        Ask::Members => answer(node.status(), |status| Answer::Members(status.map(links))),
        Ask::Journal(scope) => answer(node.journal(scope), Answer::Journal),
    }
}

fn answer<T>(
    result: impl Future<Output = Result<T, Error>> + Send + 'static,
    answer: impl FnOnce(Result<T, Error>) -> Answer + Send + 'static,
) -> Pending {
    Box::pin(async { answer(result.await) })
}

/// Returns the other members, and whether the node is connected to each.
fn links(Status { node_id, members, .. }: Status) -> BTreeMap<diskeyval_proto::NodeId, bool> {
    let others =
        members.into_iter().filter(|member| member.node_id != node_id && member.part != Part::Stranger);
    others.map(|member| (member.node_id, member.linked)).collect()
}
