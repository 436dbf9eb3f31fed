//! A `debug` span for each request, from its call to its answer. It has no key and no value.

use diskeyval_proto::internal::RequestExt;
use diskeyval_proto::{Answer, Error, Outcome, Request};
use tracing::field::Empty;
use tracing::level_filters::LevelFilter;
use tracing::{Level, Span};

use crate::log::{self, log_guarded};

/// The span of a request. It is small and empty unless a subscriber wants it.
#[derive(Default)]
pub(super) struct CallSpan(Option<Box<Span>>);

impl CallSpan {
    #[inline]
    pub(super) fn of(request: &Request) -> CallSpan {
        if LevelFilter::current() >= Level::DEBUG {
            CallSpan::open(request)
        } else {
            CallSpan(None)
        }
    }

    #[cold]
    fn open(request: &Request) -> CallSpan {
        let mut span = None;
        if let Some(verb) = request.verb() {
            log_guarded(|| {
                let open = tracing::debug_span!(
                    target: log::HANDLE, "diskeyval", verb, outcome = Empty, revision = Empty
                );
                span = Some(Box::new(open));
            });
        }
        CallSpan(span)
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
            log_guarded(move || _ = span.record("outcome", outcome).record("revision", revision));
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
