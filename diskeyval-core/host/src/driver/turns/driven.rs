//! One type for the engine of a node and the engine of a client.

use diskeyval_proto::internal::EngineExt;
use diskeyval_proto::{ClientEngine, Engine, Instant, Metrics, Turn};

use crate::driver::node_state::NodeState;

/// The engine that a driver runs.
#[derive(Debug)]
pub enum Driven {
    /// The engine of a node.
    Node(Box<Engine>),
    /// The engine of a client.
    Client(Box<ClientEngine>),
}

impl Driven {
    pub(super) fn turn(&mut self, now: Instant) -> Turn<'_> {
        match self {
            Driven::Node(engine) => engine.turn(now),
            Driven::Client(engine) => engine.turn(now),
        }
    }

    pub(super) fn as_node(&self) -> Option<&Engine> {
        if let Driven::Node(engine) = self { Some(engine) } else { None }
    }

    pub(super) fn deadline(&self) -> Option<Instant> {
        let deadline = match self {
            Driven::Node(engine) => engine.deadline(),
            Driven::Client(engine) => engine.deadline(),
        };
        deadline.map(|deadline| deadline.at)
    }

    pub(super) fn metrics(&self) -> Metrics {
        match self {
            Driven::Node(engine) => engine.metrics(),
            Driven::Client(engine) => engine.metrics(),
        }
    }

    pub(super) fn update(&self, state: &mut NodeState, metrics: Metrics) -> bool {
        match self {
            Driven::Node(engine) => {
                state.update(engine.leader(), engine.is_leader(), engine.is_ready(), metrics)
                    | state.settle(engine.has_settled())
            }
            Driven::Client(engine) => state.update(None, false, engine.is_connected(), metrics),
        }
    }
}

impl From<Engine> for Driven {
    fn from(engine: Engine) -> Driven {
        Driven::Node(Box::new(engine))
    }
}

impl From<ClientEngine> for Driven {
    fn from(engine: ClientEngine) -> Driven {
        Driven::Client(Box::new(engine))
    }
}
