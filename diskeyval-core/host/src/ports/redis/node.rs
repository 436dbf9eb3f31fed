//! Passes the requests of the server on to a node.

use std::collections::BTreeMap;
use std::future::Future;
use std::pin::Pin;
use std::time::Duration;

use diskeyval_proto::internal::{BatchExt, ChainLink};
use diskeyval_proto::{Batch, Error, KeyRange, MemberRole, Read, Request, Status};
use diskeyval_redis::{Answer, Ask, RequestId};

use crate::api::handle::Handle;

pub(super) type Pending = Pin<Box<dyn Future<Output = Answer> + Send>>;

/// A chain has this number plus that of its request. The chains of the program's transactions count
/// from 1.
const FIRST_CHAIN: u64 = 1 << 55;

/// Sends a request to a node.
pub(super) fn send(node: &Handle, request: RequestId, ask: Ask) -> Pending {
    match ask {
        // A node that is still loading serves the keys that it has.
        Ask::View(Read::Local) => answer(node.unmeasured().view_so_far(), Answer::Viewed),
        Ask::View(read) => answer(node.unmeasured().view_with(read), Answer::Viewed),
        Ask::Batch(batch) => answer(node.unmeasured().batch(batch), Answer::Batched),
        Ask::Chain(links) => {
            send_chain(&node.unmeasured(), FIRST_CHAIN + u64::from(request), links)
        }
        Ask::Updates(after) => answer(
            node.with_timeout(Duration::ZERO).watched(KeyRange::all(), after),
            Answer::Updates,
        ),
        Ask::Run(job) => Box::pin(async { Answer::Ran(Some(Box::new(job.run()))) }),
        Ask::Members => answer(node.status(), |status| Answer::Members(status.map(links))),
        Ask::Survey(question) => answer(node.survey(Request::Survey(question)), Answer::Surveyed),
        Ask::ReplyToSurvey(number, reply) => {
            answer(node.survey(Request::ReplyToSurvey(number, reply)), Answer::Surveyed)
        }
        Ask::Journal(scope) => answer(node.journal(scope), Answer::Journal),
    }
}

fn send_chain(node: &Handle, chain: u64, links: Vec<Batch>) -> Pending {
    let send =
        |(position, link): (u8, Batch)| node.batch(link.linked(ChainLink { chain, position }));
    let sent: Vec<_> = (0..=u8::MAX).zip(links).map(send).collect();
    Box::pin(async {
        let mut results = Vec::with_capacity(sent.len());
        for link in sent {
            results.push(link.await);
        }
        Answer::Chained(results)
    })
}

fn answer<T>(
    result: impl Future<Output = Result<T, Error>> + Send + 'static,
    answer: impl FnOnce(Result<T, Error>) -> Answer + Send + 'static,
) -> Pending {
    Box::pin(async { answer(result.await) })
}

/// Returns the other members, and whether the node is connected to each.
fn links(Status { node_id, members, .. }: Status) -> BTreeMap<diskeyval_proto::NodeId, bool> {
    let others = members
        .into_iter()
        .filter(|member| member.node_id != node_id && member.part != MemberRole::Stranger);
    others.map(|member| (member.node_id, member.linked)).collect()
}
