//! Lets a command of many writes wait out the refusals that pass by themselves.

use std::thread;
use std::time::Duration;

use diskeyval_proto::{Batch, BatchResult, Error, Instant, Op, OpResult};

use super::{Awaited, Cause, Failed, FailureKind, Operator};
use crate::clock::Clock;

/// A command gives up after so long without a success.
const PATIENCE: Duration = Duration::from_secs(60);

const PAUSE: Duration = Duration::from_millis(50);

/// Decides whether a step of a long command is repeated. Repeating the step must be harmless.
#[derive(Debug, Default)]
pub struct Retries {
    /// Before that, a cluster without a majority is reported at once.
    has_succeeded: bool,
    failing_since: Option<Instant>,
}

impl Retries {
    /// Notes a step that has succeeded.
    pub fn succeeded(&mut self) {
        *self = Retries { has_succeeded: true, failing_since: None };
    }

    /// Pauses and returns `true` if a step with this failure shall be repeated.
    pub fn wait_after(&mut self, failed: &Failed) -> bool {
        let now = Clock::new().now();
        let is_repeated =
            self.passes(failed) && now.since(*self.failing_since.get_or_insert(now)) < PATIENCE;
        if is_repeated {
            thread::sleep(PAUSE);
        }
        is_repeated
    }

    fn passes(&self, failed: &Failed) -> bool {
        let is_of_election = failed.cause == Cause::Election || failed.kind == FailureKind::Unknown;
        failed.cause == Cause::Load || is_of_election && self.has_succeeded
    }
}

/// The steps of a long command at a node.
pub(super) struct Steps<'c> {
    node: &'c Operator,
    is_caller_waiting: Awaited<'c>,
    retries: Retries,
    /// The most operations of one write.
    pub(super) limit: usize,
    /// Whether a write has taken effect, or may have.
    pub(super) may_have_written: bool,
    /// The steps whose outcome was unknown. Their repetitions may have met their own effects.
    pub(super) unknown: usize,
}

impl<'c> Steps<'c> {
    pub(super) fn new(node: &'c Operator, is_caller_waiting: Awaited<'c>) -> Steps<'c> {
        Steps {
            node,
            is_caller_waiting,
            retries: Retries::default(),
            limit: 1000,
            may_have_written: false,
            unknown: 0,
        }
    }

    pub(super) fn repeat<T>(
        &mut self,
        mut step: impl FnMut() -> Result<T, Error>,
    ) -> Result<T, Error> {
        loop {
            let done = step();
            if let Err(Error::Unknown(_)) = done {
                (self.may_have_written, self.unknown) = (true, self.unknown + 1);
            }
            match done {
                Err(error)
                    if (self.is_caller_waiting)()
                        && self.retries.wait_after(&error.clone().into()) => {}
                done => return done.inspect(|_| self.retries.succeeded()),
            }
        }
    }

    /// Carries out operations, each by itself. Passes on the place and the result of each, and
    /// returns the last revision.
    pub(super) fn write_all(
        &mut self,
        ops: &[Op],
        mut each: impl FnMut(usize, &OpResult),
    ) -> Result<Option<u64>, Error> {
        let (mut count, mut revision) = (0, None);
        while count < ops.len() {
            let done = self.write(&ops[count..])?;
            // A check that fails ends its batch, so the operations after it are sent again. The
            // first is never skipped.
            for result in done.results.iter().take_while(|result| **result != OpResult::Skipped) {
                each(count, result);
                count += 1;
            }
            revision = Some(done.revision);
        }
        Ok(revision)
    }

    /// Carries out as many of the first operations as fit into one write, each by itself. There is
    /// a result for each of those.
    fn write(&mut self, ops: &[Op]) -> Result<BatchResult, Error> {
        loop {
            let (node, first) = (self.node, &ops[..ops.len().min(self.limit)]);
            match self.repeat(|| node.batch(Batch::from(first.to_vec()).independent())) {
                // The limits of the node may allow no batch of this size.
                Err(error @ Error::Refused(_)) if first.len() > 1 && !error.is_retryable() => {
                    self.limit = first.len() / 2
                }
                done => return done.inspect(|_| self.may_have_written = true),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use diskeyval_proto::Refusal;

    use super::*;

    #[test]
    fn load_is_waited_out_and_an_election_only_after_a_success() {
        let passes = |refusal: Refusal| {
            let answer = Failed::from(refusal);
            [false, true]
                .map(|has_succeeded| Retries { has_succeeded, failing_since: None }.passes(&answer))
        };
        assert_eq!(
            [Refusal::LogFull { limit: 1 }, Refusal::Overloaded { limit: "" }].map(passes),
            [[true, true]; 2]
        );
        let why = String::new;
        assert_eq!(
            [
                Refusal::NoQuorum { why: why() },
                Refusal::NotAdmitted { why: why() },
                Refusal::SessionEnded
            ]
            .map(passes),
            [[false, true]; 3]
        );
        assert_eq!([Refusal::DiskFull, Refusal::Stopped].map(passes), [[false, false]; 2]);
    }
}
