//! The ports of a node beside that for its peers.

use std::mem;
use std::net::SocketAddr;

use crate::fork::ForkGuard;
use crate::ports::control::Control;
use crate::ports::monitor::Monitor;
use crate::ports::redis::RedisPort;

/// The control socket, the monitor and the Redis port of a node, as far as they are configured.
/// Each has threads of its own. Dropping this closes them, and waits only for the answers to
/// commands in progress, for a second at most.
#[derive(Debug, Default)]
pub struct Ports {
    pub(super) control: Option<Control>,
    pub(super) monitor: Option<Monitor>,
    pub(super) redis: Option<RedisPort>,
    pub(super) process: ForkGuard,
}

impl Drop for Ports {
    fn drop(&mut self) {
        // The parent still serves them, and needs the file of its control socket.
        if self.process.has_forked() {
            mem::forget((self.control.take(), self.monitor.take(), self.redis.take()));
        }
    }
}

impl Ports {
    /// Closes the ports, and blocks until their last answers are sent and their addresses are free.
    /// Call this after the node has ended.
    pub fn close(&self) {
        if self.process.has_forked() {
            return;
        }
        self.control.iter().for_each(Control::close);
        self.monitor.iter().for_each(Monitor::close);
        self.redis.iter().for_each(RedisPort::close);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.control.is_none() && self.monitor.is_none() && self.redis.is_none()
    }

    /// Returns the address of the monitor, with its real port.
    pub fn monitor_addr(&self) -> Option<SocketAddr> {
        self.monitor.as_ref().map(Monitor::local_addr)
    }

    /// Returns the address for Redis clients, with its real port.
    pub fn redis_addr(&self) -> Option<SocketAddr> {
        self.redis.as_ref().map(RedisPort::local_addr)
    }

    /// Returns the address of the sentinel port, with its real port.
    pub fn redis_sentinel_addr(&self) -> Option<SocketAddr> {
        self.redis.as_ref()?.sentinel_addr()
    }
}
