//! Gives the suite `api` the async stores that this adapter blocks on.

use std::net::TcpListener;
use std::time::Duration;

use diskeyval_mio::{AnyStore, Client, ClientConfig, Config, Node, StartError, StoreConfig};
use diskeyval_sim::conformance::Adapter;
use diskeyval_sim::conformance::api::{self, Drive, Product};

use crate::adapter::Mio;

impl Product for Mio {
    fn is_of_the_process(&self, thread: &str) -> bool {
        Adapter::is_of_the_process(self, thread)
    }

    fn start(
        &self,
        listener: Option<TcpListener>,
        config: Config,
    ) -> Result<api::Node, StartError> {
        match listener {
            Some(listener) => Node::start_on(listener, config).map(Into::into),
            None => Node::start(config).map(Into::into),
        }
    }

    fn with_driver(
        &self,
        listener: Option<TcpListener>,
        config: Config,
    ) -> Result<(api::Node, Drive), StartError> {
        let (node, mut driver) = match listener {
            Some(listener) => Node::with_driver_on(listener, config)?,
            None => Node::with_driver(config)?,
        };
        Ok((
            node.into(),
            Box::new(move || while driver.turn_within(Duration::MAX).is_continue() {}),
        ))
    }

    fn connect(&self, config: ClientConfig) -> Result<api::Client, StartError> {
        Client::connect(config).map(Into::into)
    }

    fn open(&self, config: StoreConfig) -> Result<Option<api::Node>, StartError> {
        Ok(AnyStore::open(config)?.node().map(Into::into))
    }
}
