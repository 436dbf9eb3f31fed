//! The port for Redis clients. `diskeyval-redis` carries out the requests; this module has the
//! sockets and the thread.

mod credentials;
mod files;
mod listener;
mod node;
#[cfg(feature = "inspect")]
mod simulated;
mod stream;
mod wait;
mod wakeup;

use std::fmt;
use std::net::SocketAddr;
use std::sync::mpsc::{Sender, channel};
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};

use diskeyval_proto::internal::{LimitsExt, RedisExt, millis};
use diskeyval_proto::{Address, Config, Read, Redis};
use diskeyval_redis::{SCRIPT_STACK, Server, Settings};

use crate::api::handle::Handle;
use crate::clock::{Clock, since_1970};
use crate::error::StartError;
use crate::net::inbound::AcceptErrors;
use crate::net::renewal::Renewal;
use crate::net::sockets::{listen, resolve};
use crate::sync::lock;
use crate::threads::spawn_thread;
#[cfg(feature = "inspect")]
pub use diskeyval_redis::LocalRedis;
use files::RedisFiles;
use listener::Sockets;
#[cfg(feature = "inspect")]
pub use simulated::SimulatedRedis;
pub use wait::PortWait;
use wakeup::Wakeup;

/// The port for Redis clients. Dropping it closes the port and all connections.
pub(crate) struct RedisPort {
    local_addr: SocketAddr,
    sentinel_addr: Option<SocketAddr>,
    name: String,
    wakeup: Arc<Wakeup>,
    files: Arc<RedisFiles>,
    state: Mutex<State>,
}

enum State {
    Bound {
        sockets: Sockets,
        server: Box<Server>,
        accept_errors: AcceptErrors,
    },
    /// The thread of the clients. The one that watches the files ends when the sender is dropped.
    Serving(JoinHandle<()>, Sender<()>),
    Closed,
}

/// Listens at an address of the port. Returns the real address, too.
fn bind(
    redis: &Redis,
    address: &Address,
) -> Result<(std::net::TcpListener, SocketAddr), StartError> {
    let failed = |source| StartError::Bind { address: address.clone(), source };
    let resolved = resolve(address).map_err(failed)?;
    resolved.iter().try_for_each(|one| redis.check_password(address, one.ip()))?;
    let bound = listen(&resolved).map_err(failed)?;
    bound.local_addr().map(|local_addr| (bound, local_addr)).map_err(failed)
}

fn cannot_serve(source: std::io::Error) -> StartError {
    StartError::io("serve Redis clients", source)
}

impl RedisPort {
    /// Listens at the configured address, if there is one. May block while a host name is resolved.
    ///
    /// # Errors
    /// [`StartError::Bind`], and
    /// [`ConfigError::OpenRedis`](diskeyval_proto::ConfigError::OpenRedis) if other machines could
    /// connect without a password.
    pub(crate) fn bind(config: &Config) -> Result<Option<RedisPort>, StartError> {
        let Some(redis) = &config.redis else { return Ok(None) };
        let (bound, local_addr) = bind(redis, &redis.listen)?;
        let (sentinel, sentinel_addr) =
            redis.sentinel.as_ref().map(|address| bind(redis, address)).transpose()?.unzip();
        let sockets = Sockets::register(bound, sentinel).map_err(cannot_serve)?;
        let policy = redis
            .tls
            .as_ref()
            .map(|_| Renewal::begin(config))
            .transpose()?
            .map(|(_, policy)| policy);
        let files = RedisFiles::open(redis, policy.as_ref(), Arc::downgrade(&sockets.wakeup))?;
        let (limits, clock) =
            (crate::driver::memory::with_memory(&config.limits).fitted(), Clock::new());
        let settings = Settings {
            node: config.node_id.to_string(),
            port: local_addr.port(),
            host: (!local_addr.ip().is_unspecified()).then(|| local_addr.ip().to_string()),
            cluster: config.cluster.clone(),
            advertise: redis.advertise.clone(),
            sentinels: redis.sentinels.clone(),
            users: files.users(),
            clock: Some(diskeyval_redis::Clock(Arc::new(move || clock.now()))),
            read: if redis.lease_reads { Read::Lease } else { Read::Linearizable },
            max_key: limits.max_key,
            max_value: limits.max_value,
            buffer_bytes: Some(limits.buffer_bytes),
            max_writes: Some(limits.max_writes),
            quota: limits
                .state_bytes
                .or(limits.default_quotas().map(|[default, ..]| default))
                .unwrap_or(0),
        };
        let now = since_1970();
        // Cursors are no secrets: any start will do.
        let server = Box::new(Server::new(settings, config.proposal_timeout, now, millis(now)));
        let accept_errors = AcceptErrors::of("Redis clients", config.node_id.clone());
        Ok(Some(RedisPort {
            local_addr,
            sentinel_addr,
            name: format!("dkv-{}-redis", config.node_id),
            wakeup: sockets.wakeup.clone(),
            files: Arc::new(files),
            state: Mutex::new(State::Bound { sockets, server, accept_errors }),
        }))
    }

    /// Returns the address of the sentinel port, with the real port, if there is one.
    pub(crate) fn sentinel_addr(&self) -> Option<SocketAddr> {
        self.sentinel_addr
    }

    /// Returns the address on which it listens, with the real port.
    pub(crate) fn local_addr(&self) -> SocketAddr {
        self.local_addr
    }

    /// Lets the port read its passwords and certificates again whenever this node reads its own.
    pub(crate) fn reload_with(&self, node: &Handle) {
        node.shared().inbox.redis_files.get_or_init(|| self.files.clone());
    }

    /// Starts to serve the clients of a node. Between two turns the thread calls `wait`, which
    /// polls for the events of the next turn.
    ///
    /// # Errors
    /// [`StartError::Io`]: the operating system cannot create a thread.
    pub(crate) fn serve(
        &self,
        node: Handle,
        wait: impl FnMut(&mut PortWait) -> std::io::Result<()> + Send + 'static,
    ) -> Result<(), StartError> {
        let mut state = lock(&self.state);
        if let State::Bound { sockets, server, accept_errors } =
            std::mem::replace(&mut *state, State::Closed)
        {
            let ((stop, stopped), files) = (channel(), self.files.clone());
            if files.has_files() {
                let name = format!("{}-files", self.name);
                spawn_thread(&name, move || files.watch(&stopped)).map_err(cannot_serve)?;
            }
            let serve = move || listener::serve(sockets, *server, accept_errors, &node, wait);
            let thread = thread::Builder::new().name(self.name.clone()).stack_size(SCRIPT_STACK);
            *state = State::Serving(thread.spawn(serve).map_err(cannot_serve)?, stop);
        }
        Ok(())
    }

    /// Closes the port and all connections, and returns when they are closed.
    pub(crate) fn close(&self) {
        if let Some(thread) = self.stop() {
            // It does not panic, and there would be nothing to do about it.
            let _ = thread.join();
        }
    }

    /// Returns the thread, which is about to end.
    fn stop(&self) -> Option<JoinHandle<()>> {
        let mut state = lock(&self.state);
        let State::Serving(thread, _stop) = std::mem::replace(&mut *state, State::Closed) else {
            return None;
        };
        self.wakeup.close();
        Some(thread)
    }
}

impl Drop for RedisPort {
    fn drop(&mut self) {
        self.stop();
    }
}

impl fmt::Debug for RedisPort {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RedisPort").field("local_addr", &self.local_addr).finish_non_exhaustive()
    }
}
