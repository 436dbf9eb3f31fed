//! The example adapter of the manual, as the suites start it.

#[path = "../../examples/tokio_adapter/adapter.rs"]
#[expect(dead_code, reason = "the example itself starts a remote client")]
mod adapter;

use std::sync::LazyLock;
use std::time::Duration;

use diskeyval_core::host::Handle;
use diskeyval_core::{Answer, Config, Request};
use diskeyval_sim::conformance::{Adapter, Node};
use tokio::runtime::Runtime;

pub(crate) use self::adapter::Store;

static RUNTIME: LazyLock<Runtime> = LazyLock::new(|| Runtime::new().expect("a runtime"));

pub(crate) struct Tokio;

impl Adapter for Tokio {
    type Node = Store;

    fn start(&self, config: Config) -> Result<Store, String> {
        RUNTIME.block_on(Store::start(config)).map_err(|error| error.to_string())
    }

    fn is_of_the_process(&self, thread: &str) -> bool {
        thread.starts_with("tokio-")
    }
}

impl Node for Store {
    fn ask(&self, request: Request, budget: Duration) -> Answer {
        RUNTIME.block_on(self.handle.with_timeout(budget).answer(request))
    }

    fn stop(&self) {
        RUNTIME.block_on(self.end());
    }
}

impl AsRef<Handle> for Store {
    fn as_ref(&self) -> &Handle {
        &self.handle
    }
}
