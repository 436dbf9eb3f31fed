//! Stands in for `redis.rs` in a program without the feature `redis`. Its types have no values, so
//! the rest of the host needs no conditions, and the compiler removes what would use a port.

use std::io;
use std::net::SocketAddr;

use diskeyval_proto::{Config, ConfigError};

use crate::api::handle::Handle;
use crate::error::StartError;

/// The port for Redis clients, which this program cannot have.
#[derive(Debug)]
pub(crate) enum RedisPort {}

impl RedisPort {
    /// Refuses a configured port: a node that ignored it would look healthy while no client can
    /// connect.
    pub(crate) fn bind(config: &Config) -> Result<Option<RedisPort>, StartError> {
        if config.redis.is_some() {
            return Err(ConfigError::NoRedis.into());
        }
        Ok(None)
    }

    pub(crate) fn sentinel_addr(&self) -> Option<SocketAddr> {
        match *self {}
    }

    pub(crate) fn local_addr(&self) -> SocketAddr {
        match *self {}
    }

    pub(crate) fn reload_with(&self, _: &Handle) {
        match *self {}
    }

    pub(crate) fn serve(
        &self,
        _: Handle,
        _: impl FnMut(&mut PortWait) -> io::Result<()>,
    ) -> Result<(), StartError> {
        match *self {}
    }

    pub(crate) fn close(&self) {
        match *self {}
    }
}

/// What the thread of a Redis port waits for.
pub enum PortWait {}

impl PortWait {
    /// Waits for events.
    pub fn block(&mut self) -> io::Result<()> {
        match *self {}
    }
}
