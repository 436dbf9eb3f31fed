//! This adapter, as the suites start it.

use std::time::Duration;

use diskeyval_core::host::{Handle, wait};
use diskeyval_core::{Answer, Config, Request};
use diskeyval_mio::Node;
use diskeyval_sim::conformance::{self, Adapter};

pub(crate) struct Mio;

pub(crate) struct Started(pub(crate) Node);

impl Adapter for Mio {
    type Node = Started;

    fn start(&self, config: Config) -> Result<Started, String> {
        // What a node has to say is shown if a case fails. One process may start several.
        let _ = tracing_subscriber::fmt().with_writer(std::io::stderr).with_ansi(false).try_init();
        Node::start(config).map(Started).map_err(|error| error.to_string())
    }
}

impl conformance::Node for Started {
    fn ask(&self, request: Request, budget: Duration) -> Answer {
        let node: &Handle = self.0.as_ref();
        wait(node.with_timeout(budget).answer(request))
    }

    fn stop(&self) {
        self.0.end();
    }
}

impl AsRef<Handle> for Started {
    fn as_ref(&self) -> &Handle {
        self.0.as_ref()
    }
}
