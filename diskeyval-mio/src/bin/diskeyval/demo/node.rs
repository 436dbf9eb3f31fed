//! A node of either adapter, with one interface.

use std::net::TcpListener;

use diskeyval_host::Handle;
use diskeyval_mio::{Config, Fault, Notice, StartError, TooManyWatchers};
use serde::{Deserialize, Serialize};
#[cfg(feature = "smol")]
use smol::block_on;

/// The adapter of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Adapter {
    Mio,
    #[cfg(feature = "smol")]
    Smol,
}

/// A running node.
#[derive(Clone)]
pub(super) enum Node {
    Mio(diskeyval_mio::Node),
    #[cfg(feature = "smol")]
    Smol(diskeyval_smol::Node),
}

/// The events of a node.
pub(super) enum Events {
    Mio(diskeyval_mio::Events),
    #[cfg(feature = "smol")]
    Smol(diskeyval_smol::Events),
}

impl Adapter {
    /// The async nodes of a cluster.
    #[cfg(feature = "smol")]
    pub(super) fn of(node: usize, mixed: bool) -> Adapter {
        if mixed && node % 2 == 1 { Adapter::Smol } else { Adapter::Mio }
    }

    #[cfg(not(feature = "smol"))]
    pub(super) fn of(_node: usize, _mixed: bool) -> Adapter {
        Adapter::Mio
    }

    pub(super) fn name(self) -> &'static str {
        match self {
            Adapter::Mio => "mio",
            #[cfg(feature = "smol")]
            Adapter::Smol => "smol",
        }
    }

    pub(super) fn start_on(self, listener: TcpListener, config: Config) -> Result<Node, StartError> {
        match self {
            Adapter::Mio => diskeyval_mio::Node::start_on(listener, config).map(Node::Mio),
            #[cfg(feature = "smol")]
            Adapter::Smol => block_on(diskeyval_smol::Node::start_on(listener, config)).map(Node::Smol),
        }
    }
}

impl Node {
    /// Returns what the nodes of both adapters have in common.
    pub(super) fn handle(&self) -> &Handle {
        match self {
            Node::Mio(node) => node.as_ref(),
            #[cfg(feature = "smol")]
            Node::Smol(node) => node.as_ref(),
        }
    }

    pub(super) fn fault(&self) -> Option<Fault> {
        match self {
            Node::Mio(node) => node.fault(),
            #[cfg(feature = "smol")]
            Node::Smol(node) => node.fault(),
        }
    }

    pub(super) fn end(&self) {
        match self {
            Node::Mio(node) => node.end(),
            #[cfg(feature = "smol")]
            Node::Smol(node) => block_on(node.end()),
        }
    }

    pub(super) fn events(&self) -> Result<Events, TooManyWatchers> {
        match self {
            Node::Mio(node) => node.events().map(Events::Mio),
            #[cfg(feature = "smol")]
            Node::Smol(node) => node.events().map(Events::Smol),
        }
    }
}

impl Iterator for Events {
    type Item = Notice;

    /// Waits for the next event; `None` after the node has stopped.
    fn next(&mut self) -> Option<Notice> {
        match self {
            Events::Mio(events) => events.next(),
            #[cfg(feature = "smol")]
            Events::Smol(events) => block_on(smol::stream::StreamExt::next(events)),
        }
    }
}
