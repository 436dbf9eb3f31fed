//! Where a client of the demo reads and writes: its own node, or other nodes from outside.

use std::net::SocketAddr;

use diskeyval_host::{Handle, wait};
use diskeyval_mio::{ClientConfig, Error, Expect, Read, Swap, Tls};
use serde::{Deserialize, Serialize};

use super::clients::text;
use super::node::Node;
use super::redis::Redis;

/// The name in the certificate of the clients that connect to other nodes.
pub(super) const OUTSIDE: &str = "demo";

/// How clients connect to other nodes.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Outside {
    /// The nodes that they may use.
    pub(super) nodes: Vec<SocketAddr>,
    /// The ports of these nodes for Redis clients.
    pub(super) redis: Vec<SocketAddr>,
    pub(super) tls: Tls,
}

pub(super) enum Store {
    Node(Node),
    Client(diskeyval_mio::Client),
    Redis(Redis),
}

/// The result of an operation, and its revision if the store tells it.
type Answer<T> = Result<(T, Option<u64>), Error>;

impl Store {
    /// Connects to other nodes, every other time as a Redis client.
    pub(super) fn outside(outside: &Outside, number: usize) -> Result<Store, String> {
        if number % 2 == 1 {
            return Ok(Store::Redis(Redis::new(outside.redis.clone(), number / 2)));
        }
        let mut config = ClientConfig::new(OUTSIDE).map_err(|error| error.to_string())?;
        for node in &outside.nodes {
            config = config.node(&node.ip().to_string(), node.port()).map_err(|error| error.to_string())?;
        }
        config.tls = Some(outside.tls.clone());
        diskeyval_mio::Client::connect(config).map(Store::Client).map_err(|error| error.to_string())
    }

    /// Returns the handle to a node or a client, or else the Redis client.
    fn handle(&mut self) -> Result<&Handle, &mut Redis> {
        match self {
            Store::Node(node) => Ok(node.handle()),
            Store::Client(client) => Ok((*client).as_ref()),
            Store::Redis(redis) => Err(redis),
        }
    }

    pub(super) fn set(&mut self, key: &str, value: &str) -> Answer<()> {
        match self.handle() {
            Ok(handle) => wait(handle.set(key, value)).map(|commit| ((), Some(commit.revision))),
            Err(redis) => redis.set(key, value).map(|done| (done, None)),
        }
    }

    pub(super) fn get(&mut self, key: &str) -> Answer<Option<String>> {
        match self.handle() {
            Ok(handle) => {
                let found = wait(handle.get_with(key, Read::Linearizable))?;
                Ok((found.as_ref().map(|found| text(&found.value)), found.map(|found| found.revision)))
            }
            Err(redis) => redis.get(key).map(|found| (found, None)),
        }
    }

    /// Returns whether the key existed.
    pub(super) fn delete(&mut self, key: &str) -> Answer<bool> {
        match self.handle() {
            Ok(handle) => wait(handle.delete(key)).map(|deleted| (deleted.found, Some(deleted.revision))),
            Err(redis) => redis.delete(key).map(|found| (found, None)),
        }
    }

    /// Sets the key if it has this value, or none. Returns whether it did.
    pub(super) fn compare_and_set(&mut self, key: &str, expect: Option<&str>, value: &str) -> Answer<bool> {
        let expected = expect.map_or(Expect::Absent, |value| Expect::Value(value.to_owned().into()));
        match self.handle() {
            Ok(handle) => wait(handle.compare_and_set(key, expected, value)).map(|swap| match swap {
                Swap::Swapped { revision } => (true, Some(revision)),
                Swap::Mismatch { revision, .. } => (false, Some(revision)),
            }),
            Err(redis) => redis.compare_and_set(key, expect, value).map(|swapped| (swapped, None)),
        }
    }
}
