//! A node of any adapter, with one interface.

use diskeyval_host::Handle;
use diskeyval_mio::{Fault, Notice, TooManyWatchers};

/// The events of a node. The next one is waited for; they end after the node has stopped.
pub type Events = Box<dyn Iterator<Item = Notice> + Send>;

/// A running node.
pub trait Node: Send + Sync {
    /// Returns what the nodes of all adapters have in common.
    fn handle(&self) -> &Handle;

    /// Subscribes to its events.
    fn subscribe(&self) -> Result<Events, TooManyWatchers>;

    /// Stops it, and waits for that. Returns the fault if it had halted before.
    fn finish(&self) -> Option<Fault>;
}

impl Node for diskeyval_mio::Node {
    fn handle(&self) -> &Handle {
        self.as_ref()
    }

    fn subscribe(&self) -> Result<Events, TooManyWatchers> {
        Ok(Box::new(self.events()?))
    }

    fn finish(&self) -> Option<Fault> {
        let fault = self.fault();
        self.end();
        fault
    }
}
