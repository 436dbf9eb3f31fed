//! A `debug` span for each request, from its call to its answer. It has no key and no value.

use diskeyval_proto::internal::RequestExt;
use diskeyval_proto::{Answer, Error, Outcome, Request};

use crate::log::GuardedSpan;

/// The span of a request. It is small and empty unless a subscriber wants it.
#[derive(Default)]
pub(super) struct CallSpan(Option<Box<GuardedSpan>>);

impl CallSpan {
    #[inline]
    pub(super) fn of(request: &Request) -> CallSpan {
        if GuardedSpan::may_be_wanted() { CallSpan::open(request) } else { CallSpan(None) }
    }

    #[cold]
    fn open(request: &Request) -> CallSpan {
        CallSpan(request.verb().map(GuardedSpan::open).map(Box::new))
    }

    /// Records the answer, and closes the span.
    #[inline]
    pub(super) fn close(&mut self, answer: &Result<Answer, Error>) {
        if let Some(span) = self.0.take() {
            let (outcome, revision) = match answer.as_ref().map_err(Clone::clone).and_then(summary)
            {
                Ok(summary) => summary,
                Err(Error::Refused(_)) => ("refused", None),
                Err(Error::Unknown(_)) => ("unknown", None),
            };
            span.record(outcome, revision);
        }
    }
}

/// Returns the outcome of an answer, and its revision if it has one.
#[cold]
fn summary(answer: &Answer) -> Result<(&'static str, Option<u64>), Error> {
    fn of<T>(result: &Result<T, Error>) -> Result<&T, Error> {
        result.as_ref().map_err(Clone::clone)
    }
    let revision = match answer {
        Answer::Written(result) => match of(result)? {
            Outcome::Mismatch { revision, .. } => return Ok(("mismatch", Some(*revision))),
            outcome => Some(outcome.revision()),
        },
        Answer::Batched(result) => match of(result)? {
            batch if !batch.applied => return Ok(("mismatch", Some(batch.revision))),
            batch => Some(batch.revision),
        },
        Answer::Read(result) => of(result)?.as_ref().map(|found| found.revision),
        Answer::LookedUp(result) => Some(of(result)?.revision),
        Answer::Scanned(result) => Some(of(result)?.revision),
        Answer::Viewed(result) => Some(of(result)?.revision()),
        Answer::Leased(result) => Some(of(result)?.0),
        Answer::LeaseEnded(result) => of(result).map(|()| None)?,
        _ => None,
    };
    Ok(("ok", revision))
}
