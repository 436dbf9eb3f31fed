//! The example adapter of the manual, as the suites start it.

#[path = "../../examples/tokio_adapter/adapter.rs"]
mod adapter;

use std::sync::LazyLock;
use std::time::Duration;

use diskeyval_core::host::Handle;
use diskeyval_core::{Answer, Config, Request};
use diskeyval_sim::conformance::api::OnRuntime;
use diskeyval_sim::conformance::{Adapter, Node};
use tokio::runtime::Runtime;

static RUNTIME: LazyLock<Runtime> = LazyLock::new(|| Runtime::new().expect("a runtime"));

pub(crate) struct Tokio;

pub(crate) struct Started(adapter::Node);

impl Adapter for Tokio {
    type Node = Started;

    fn start(&self, config: Config) -> Result<Started, String> {
        RUNTIME
            .block_on(adapter::Node::start(config))
            .map(Started)
            .map_err(|error| error.to_string())
    }

    fn is_of_the_process(&self, thread: &str) -> bool {
        thread.starts_with("tokio-")
    }
}

impl OnRuntime for Tokio {
    type Adapter = adapter::Tokio;

    fn block_on<T>(future: impl Future<Output = T>) -> T {
        RUNTIME.block_on(future)
    }
}

impl Node for Started {
    fn ask(&self, request: Request, budget: Duration) -> Answer {
        RUNTIME.block_on(self.as_ref().with_timeout(budget).answer(request))
    }

    fn stop(&self) {
        RUNTIME.block_on(self.0.end());
    }
}

impl AsRef<Handle> for Started {
    fn as_ref(&self) -> &Handle {
        self.0.as_ref()
    }
}
