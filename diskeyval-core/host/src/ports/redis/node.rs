//! Passes the requests of the server on to a node.

use std::collections::BTreeMap;
use std::future::{Future, ready};
use std::pin::Pin;
use std::sync::{Arc, Mutex};

use diskeyval_proto::internal::{JournalPage, JournalScope, Step, StepKind};
use diskeyval_proto::{Cause, Error, Part, Position, Read, Status, Update, Watched};
use diskeyval_redis::{Answer, Ask};

use super::ServeRedis;
use crate::sync::lock;

pub(super) type Pending = Pin<Box<dyn Future<Output = Answer> + Send>>;

/// Sends requests to a node.
#[derive(Default)]
pub(super) struct Requests {
    /// For a node without a handle: up to where its watches have reported, once they have begun.
    position: Arc<Mutex<Option<Position>>>,
}

impl Requests {
    pub(super) fn send(&self, node: &impl ServeRedis, ask: Ask) -> Pending {
        match (ask, node.redis_handle()) {
            (Ask::View(read), _) => answer(node.submit_view(read), Answer::Viewed),
            (Ask::Batch(batch), _) => answer(node.submit_batch(batch), Answer::Batched),
            (Ask::Run(job), _) => Box::pin(async { Answer::Ran(Some(Box::new(job.run()))) }),
            (Ask::Members, Some(handle)) => {
                answer(handle.status(), |status| Answer::Members(status.map(links)))
            }
            (Ask::Members, None) => Box::pin(ready(Answer::Members(Ok(BTreeMap::new())))),
            (Ask::Journal(scope), Some(handle)) => answer(handle.journal(scope), Answer::Journal),
            (Ask::Journal(scope), None) => self.watch(node, scope),
        }
    }

    /// Makes the next page of a journal from a watch of all keys. A view gives the first position.
    fn watch(&self, node: &impl ServeRedis, scope: Option<JournalScope>) -> Pending {
        let (position, after) = (self.position.clone(), *lock(&self.position));
        let Some(after) = after.filter(|_| scope.is_some()) else {
            return answer(node.submit_view(Read::Local), move |view| {
                *lock(&position) = view.as_ref().ok().filter(|_| scope.is_some()).map(|view| view.position());
                Answer::Journal(view.map(|_| Box::default()))
            });
        };
        answer(node.submit_watch(after), move |watched| {
            Answer::Journal(watched.map(|watched| Box::new(page(watched, &mut lock(&position)))))
        })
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

/// Returns what a watch has found after a position, and advances that. Two watches can be in flight.
fn page(watched: Watched, position: &mut Option<Position>) -> JournalPage {
    let seen = position.map_or(u64::MAX, |position| position.revision());
    let (updates, lost, reached) = match watched {
        Watched::Updates { updates, position } => (updates, 0, position),
        Watched::Gap { view } => (Vec::new(), view.revision(), view.position()),
    };
    if reached.revision() >= seen {
        *position = Some(reached);
    }
    let steps = updates.into_iter().filter(|update| update.revision > seen).map(step).collect();
    JournalPage { steps, messages_lost_up_to: lost, others_lost_up_to: lost }
}

fn step(Update { key, value, revision, cause, .. }: Update) -> Step {
    let kind = match cause {
        Cause::Added => StepKind::Incremented,
        Cause::Expiry => StepKind::Expiry { expires: true },
        Cause::Deleted => StepKind::Deleted,
        Cause::Expired => StepKind::Expired,
        _ => StepKind::Set { expires: false },
    };
    Step { revision, key, value: value.unwrap_or_default(), kind }
}
