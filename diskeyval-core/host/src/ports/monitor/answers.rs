//! What the monitor answers.

use std::time::Duration;

use diskeyval_proto::{Error, Metrics, Status};

use super::http::{self, Answer, Target};
use super::{Observe, openmetrics, page};

/// The time limit for the status of the node.
const STATUS_TIMEOUT: Duration = Duration::from_secs(10);

/// The time limit for the read of `/ready`.
const READ_TIMEOUT: Duration = Duration::from_secs(1);

/// The same for a replica that has been ready. It does not turn unready because the leader, or the
/// member that serves it, has died.
const FAILOVER_TIMEOUT: Duration = Duration::from_secs(5);

/// The methods of [`Observe`] as futures, so that the simulator can wait for them, too.
pub(crate) trait Monitored {
    async fn wait_serving(&self, timeout: Duration) -> Result<(), Error>;
    async fn status_within(&self, timeout: Duration) -> Option<Result<Status, Error>>;
    fn metrics(&self) -> Metrics;
    fn ready(&self) -> bool;
}

/// A node whose futures block the thread of their connection.
pub(super) struct Blocking<N>(pub(super) N);

impl<N: Observe> Monitored for Blocking<N> {
    async fn wait_serving(&self, timeout: Duration) -> Result<(), Error> {
        self.0.wait_serving(timeout)
    }

    async fn status_within(&self, timeout: Duration) -> Option<Result<Status, Error>> {
        self.0.status_within(timeout)
    }

    fn metrics(&self) -> Metrics {
        self.0.metrics()
    }

    fn ready(&self) -> bool {
        self.0.ready()
    }
}

impl Monitored for crate::api::handle::Handle {
    async fn wait_serving(&self, timeout: Duration) -> Result<(), Error> {
        self.wait_serving(timeout).await
    }

    async fn status_within(&self, timeout: Duration) -> Option<Result<Status, Error>> {
        self.within(timeout, self.status()).await
    }

    fn metrics(&self) -> Metrics {
        self.metrics()
    }

    fn ready(&self) -> bool {
        self.ready()
    }
}

/// Answers `/ready` for the simulator.
#[cfg(feature = "inspect")]
pub(crate) async fn ready(node: &crate::api::handle::Handle) -> Result<(), String> {
    let answer = respond(Target::Ready, Some(node)).await;
    if answer.status == http::OK { Ok(()) } else { Err(answer.body) }
}

/// Returns whether a node is ready for traffic, and a rollout may go on.
pub(crate) async fn readiness(node: &impl Monitored, status: &Status) -> Result<(), Error> {
    node.wait_serving(readiness_timeout(status.discovery.is_some() && node.ready())).await
}

/// Returns how long a probe waits for its read.
pub(crate) fn readiness_timeout(was_ready: bool) -> Duration {
    if was_ready { FAILOVER_TIMEOUT } else { READ_TIMEOUT }
}

pub(super) async fn respond(target: Target, node: Option<&impl Monitored>) -> Answer {
    let known = match node {
        None => Err("the node has ended".into()),
        Some(node) => match node.status_within(STATUS_TIMEOUT).await {
            Some(Ok(status)) => Ok((node, status)),
            Some(Err(error)) => Err(error.to_string()),
            None => Err(format!("the node did not answer within {} s", STATUS_TIMEOUT.as_secs())),
        },
    };
    match (target, known) {
        (Target::Home, Ok((node, status))) => {
            Answer::page(http::OK, page::page(&status, &node.metrics()))
        }
        (Target::Home, Err(why)) => Answer::page(http::UNAVAILABLE, page::failure(&why)),
        (Target::Metrics(format), Ok((node, status))) => {
            Answer::metrics(format, openmetrics::text(&status, &node.metrics(), format))
        }
        (Target::Ready, Ok((node, status))) => match readiness(node, &status).await {
            Ok(()) => Answer::ok("ready"),
            Err(error) => Answer::unavailable(&error.to_string()),
        },
        (Target::Live, Ok(_)) => Answer::ok("live"),
        (_, Err(why)) => Answer::unavailable(&why),
    }
}
