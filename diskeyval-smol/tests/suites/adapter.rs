//! This adapter, as the suites start it. They send requests from threads of its own, which block on
//! each answer.

use std::time::Duration;

use diskeyval_core::host::{Handle, wait};
use diskeyval_core::{Answer, Config, Request};
use diskeyval_sim::conformance::{self, Adapter};
use diskeyval_smol::Node;
use smol::block_on;

pub(crate) struct Smol;

pub(crate) struct Started(Node);

impl Adapter for Smol {
    type Node = Started;

    fn start(&self, config: Config) -> Result<Started, String> {
        block_on(Node::start(config)).map(Started).map_err(|error| error.to_string())
    }

    /// The pool of `unblock`, which keeps as many threads as were ever busy at once.
    fn is_of_the_process(&self, thread: &str) -> bool {
        thread.starts_with("blocking-")
    }
}

impl conformance::api::OnRuntime for Smol {
    type Adapter = diskeyval_smol::kind::Smol;

    fn block_on<T>(future: impl Future<Output = T>) -> T {
        block_on(future)
    }
}

impl conformance::Node for Started {
    fn ask(&self, request: Request, budget: Duration) -> Answer {
        let node: &Handle = self.0.as_ref();
        wait(node.with_timeout(budget).answer(request))
    }

    fn stop(&self) {
        block_on(self.0.end());
    }
}

impl AsRef<Handle> for Started {
    fn as_ref(&self) -> &Handle {
        self.0.as_ref()
    }
}
