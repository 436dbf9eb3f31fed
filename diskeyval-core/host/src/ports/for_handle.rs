//! What the Redis port and the monitor need of a node, for a handle. The monitor calls from threads
//! that may block.

use std::time::Duration;

use diskeyval_proto::internal::{JournalPage, JournalScope};
use diskeyval_proto::{Answer, Error, Metrics, Refusal, Request, Status};

use super::monitor::{self, Observe};
use crate::api::handle::{Handle, Pending, wait, yield_if_due};

/// The time limit of one request for updates.
const WATCH_TIMEOUT: Duration = Duration::from_secs(30);

impl<N: AsRef<Handle>> Observe for N {
    fn ready(&self) -> bool {
        self.as_ref().ready()
    }

    fn wait_serving(&self, timeout: Duration) -> Result<(), Error> {
        wait(self.as_ref().wait_serving(timeout))
    }

    fn metrics(&self) -> Metrics {
        self.as_ref().metrics()
    }

    fn status_within(&self, timeout: Duration) -> Option<Result<Status, Error>> {
        wait(self.as_ref().within(timeout, self.as_ref().status()))
    }
}

/// # Probes and metrics
impl Handle {
    /// Answers a readiness probe, as `/ready` of the monitor does.
    pub async fn readiness(&self) -> Result<(), Error> {
        match self.is_client() {
            true => self.wait_serving(monitor::readiness_timeout(self.ready())).await,
            false => monitor::readiness(self, &self.status().await?).await,
        }
    }

    /// Returns status and counters in the text format of Prometheus. A client has only its own
    /// counters: otherwise all clients of the leader would say that they lead.
    pub async fn prometheus(&self) -> Result<String, Error> {
        if self.is_client() {
            yield_if_due().await;
            let is_running = self.shared().published.read(|state| state.end.is_none());
            return is_running
                .then(|| monitor::prometheus_of_client(self.ready(), &self.metrics()))
                .ok_or(Refusal::Stopped.into());
        }
        Ok(monitor::prometheus(&self.status().await?, &self.metrics()))
    }

    /// Asks the Redis servers of the other nodes, or replies to one.
    pub(crate) fn survey(&self, request: Request) -> Pending<Vec<bytes::Bytes>> {
        let replies = |answer| if let Answer::Surveyed(all) = answer { Some(all) } else { None };
        self.unmeasured().ask(request, replies)
    }

    /// Waits for the next page of the journal, or ends the journal.
    pub(crate) fn journal(&self, scope: Option<JournalScope>) -> Pending<Box<JournalPage>> {
        let page = |answer| if let Answer::Journal(page) = answer { Some(page) } else { None };
        self.with_timeout(WATCH_TIMEOUT).ask(Request::Journal(scope), page)
    }
}
