//! What the laboratory can change in a demo: a [`Scenario`] in the parent, and the [`Equipment`] of
//! each child.

use std::net::TcpListener;
use std::sync::Arc;

use diskeyval_mio::certs::Authority;
use diskeyval_mio::{Config, StartError};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

use super::cluster::{Cluster, Halt};
use super::messages::Setup;
use super::node::Node;
use super::store::{Local, Store};

/// What happens in a demo besides its load and its faults. By default, nothing does.
pub trait Scenario {
    /// Returns the number of nodes that are no members at the start.
    fn newcomers(&self) -> usize {
        0
    }

    /// Changes the setups of the nodes before they start. `authority` has issued their
    /// certificates.
    fn prepare(&self, _setups: &mut [Setup], _authority: &Authority) -> Result<(), String> {
        Ok(())
    }

    /// Notes that the load begins.
    fn begin(&mut self, _cluster: &Cluster) {}

    /// Returns `true` while no fault may begin.
    fn wants_peace(&self) -> bool {
        false
    }

    /// Performs the next step if it is due, and returns its description. `is_peaceful`: there is no
    /// fault.
    fn act(&mut self, _cluster: &mut Cluster, _is_peaceful: bool) -> Result<Option<String>, Halt> {
        Ok(None)
    }

    /// Completes what it has begun, after the last fault.
    fn complete(&mut self, _cluster: &mut Cluster, _tell: &dyn Fn(&str)) -> Result<(), Halt> {
        Ok(())
    }

    /// Returns its part of the report. `leaders` has the leader of each term.
    fn findings(&self, _leaders: &[usize]) -> Findings {
        Findings::default()
    }
}

/// What a scenario adds to the report.
#[derive(Default)]
pub struct Findings {
    /// Rows of the table: a name, a count and a remark.
    pub rows: Vec<(&'static str, usize, String)>,
    /// Fields of the JSON output.
    pub figures: Map<String, Value>,
}

/// How a child runs its node and its clients. It is read from [`Setup::equipment`].
pub trait Equipment: Default + DeserializeOwned {
    /// Starts the node.
    fn start_node(
        &self,
        listener: TcpListener,
        config: Config,
    ) -> Result<Arc<dyn Node>, StartError> {
        Ok(Arc::new(diskeyval_mio::Node::start_on(listener, config)?))
    }

    /// Returns where the client with this place among those of the process reads and writes.
    fn store(&self, node: &Arc<dyn Node>, _place: usize) -> Result<Box<dyn Store>, String> {
        Ok(Box::new(Local(node.clone())))
    }
}

/// The scenario of the command: fixed members on the blocking adapter, whose clients use their own
/// node.
#[derive(Default, Deserialize)]
pub struct Standard;

impl Scenario for Standard {}

impl Equipment for Standard {}
