//! The port for Redis clients. `diskeyval-redis` carries out the requests; this module has the sockets and the thread.

mod credentials;
mod listener;
#[cfg(feature = "inspect")]
mod simulated;
mod stream;

use std::fmt;
use std::future::Future;
use std::net::SocketAddr;
use std::sync::{Arc, LazyLock, Mutex, Weak};
use std::thread::{self, JoinHandle};

use diskeyval_proto::internal::{LimitsExt, RedisExt, millis};
use diskeyval_proto::tls::Policy;
use diskeyval_proto::{
    Batch, BatchResult, Config, ConfigError, Error, Instant, Position, Read, Redis, RedisTls, View, Watched,
};
use diskeyval_redis::{SCRIPT_STACK, Server, Settings};

use crate::driver::clock::since_1970;
use crate::driver::start::listen;
use crate::sync::lock;
use crate::{AcceptErrors, Clock, Handle, Renewal, StartError, resolve};
use credentials::Credentials;
#[cfg(feature = "inspect")]
pub use diskeyval_redis::LocalRedis;
use listener::{Listener, Socket, Wakeup, register};
#[cfg(feature = "inspect")]
pub use simulated::SimulatedRedis;

/// A node that serves Redis clients. The methods correspond to those of an adapter's `Node`.
pub trait ServeRedis {
    /// Returns all keys with the consistency of `read`.
    fn submit_view(&self, read: Read) -> impl Future<Output = Result<View, Error>> + Send + 'static;
    /// Carries out a batch.
    fn submit_batch(&self, batch: Batch)
    -> impl Future<Output = Result<BatchResult, Error>> + Send + 'static;
    /// Waits for updates of all keys after a position.
    fn submit_watch(&self, after: Position) -> impl Future<Output = Result<Watched, Error>> + Send + 'static;
}

/// The port for Redis clients. Dropping it closes the port and all connections.
pub struct RedisPort {
    local_addr: SocketAddr,
    name: String,
    wakeup: Arc<Wakeup>,
    state: Mutex<State>,
    /// The credential files, until [`reload_with`](RedisPort::reload_with) passes them to a handle.
    files: Mutex<Option<RedisFiles>>,
}

/// Where the passwords and certificates of a port come from.
pub(crate) struct RedisFiles {
    redis: Redis,
    /// The certificates of the node, if the port has TLS.
    policy: Option<Policy>,
    wakeup: Weak<Wakeup>,
}

impl RedisFiles {
    /// Returns `true` if the port has a file of passwords or certificates.
    pub(crate) fn has_files(&self) -> bool {
        let Redis { password_file, users_file, tls, .. } = &self.redis;
        password_file.is_some()
            || users_file.is_some()
            || tls.as_ref().is_some_and(|tls| *tls != RedisTls::default())
    }

    /// Reads the files again. May block. Later requests are checked against the new content.
    pub(crate) fn reload(&self) -> Result<(), ConfigError> {
        let credentials = Credentials::read(&self.redis, self.policy.as_ref())?;
        if let Some(wakeup) = self.wakeup.upgrade() {
            wakeup.renew(credentials);
        }
        Ok(())
    }

    /// Switches to the new certificates of the node.
    pub(crate) fn renew(&mut self, policy: &Policy) -> Result<(), ConfigError> {
        let Some(own) = &mut self.policy else { return Ok(()) };
        own.clone_from(policy);
        self.reload()
    }
}

/// Returns the time by which scripts are measured.
fn script_clock() -> Instant {
    static CLOCK: LazyLock<Clock> = LazyLock::new(Clock::new);
    CLOCK.now()
}

enum State {
    Bound { socket: Socket, server: Box<Server>, accept_errors: AcceptErrors },
    Serving(JoinHandle<()>),
    Closed,
}

impl RedisPort {
    /// Listens at the configured address, if there is one. May block while a host name is resolved.
    ///
    /// # Errors
    /// [`StartError::Bind`], and [`ConfigError::OpenRedis`] if other machines could connect without a password.
    pub fn bind(config: &Config) -> Result<Option<RedisPort>, StartError> {
        let Some(redis) = &config.redis else { return Ok(None) };
        let address = &redis.listen;
        let failed = |source| StartError::Bind { address: address.clone(), source };
        let addresses = resolve(address).map_err(failed)?;
        addresses.iter().try_for_each(|address| redis.check_password(address.ip()))?;
        let policy =
            redis.tls.as_ref().map(|_| Renewal::begin(config)).transpose()?.map(|(_, policy)| policy);
        let credentials = Credentials::read(redis, policy.as_ref())?;
        let bound = listen(&addresses).map_err(failed)?;
        let local_addr = bound.local_addr().map_err(failed)?;
        let socket = register(bound).map_err(|source| StartError::io("serve Redis clients", source))?;
        let limits = crate::driver::memory::with_memory(&config.limits).fitted();
        let settings = Settings {
            node: config.node_id.to_string(),
            port: local_addr.port(),
            cluster: config.cluster.clone(),
            advertise: redis.advertise.clone(),
            sentinels: redis.sentinels.clone(),
            users: credentials.users.clone(),
            clock: Some(script_clock),
            read: if redis.lease_reads { Read::Lease } else { Read::Linearizable },
            max_key: limits.max_key,
            max_value: limits.max_value,
            buffer_bytes: Some(limits.buffer_bytes),
            quota: limits.state_bytes.or(limits.default_quotas().map(|[default, ..]| default)).unwrap_or(0),
        };
        let now = since_1970();
        // Cursors are no secrets: any start will do.
        let server = Server::new(settings, config.proposal_timeout, now, millis(now));
        socket.2.renew(credentials);
        let files = RedisFiles { redis: redis.clone(), policy, wakeup: Arc::downgrade(&socket.2) };
        Ok(Some(RedisPort {
            files: Mutex::new(Some(files)),
            local_addr,
            name: format!("dkv-{}-redis", config.node_id),
            wakeup: socket.2.clone(),
            state: Mutex::new(State::Bound {
                socket,
                server: Box::new(server),
                accept_errors: AcceptErrors::of("Redis clients", config.node_id.clone()),
            }),
        }))
    }

    /// Returns the address on which it listens, with the real port.
    pub fn local_addr(&self) -> SocketAddr {
        self.local_addr
    }

    /// Lets the port read its passwords and certificates again whenever this node reads its own.
    pub fn reload_with(&self, node: &Handle) {
        *lock(&node.link().redis) = lock(&self.files).take();
    }

    /// Starts to serve clients. `node` returns `None` once the node has ended.
    ///
    /// # Errors
    /// [`StartError::Io`]: the operating system cannot create a thread.
    pub fn serve<N: ServeRedis>(
        &self,
        node: impl Fn() -> Option<N> + Send + 'static,
    ) -> Result<(), StartError> {
        let mut state = lock(&self.state);
        if let State::Bound { socket, server, accept_errors } = std::mem::replace(&mut *state, State::Closed)
        {
            let listener = Listener::new(socket, *server, accept_errors, node);
            let thread = thread::Builder::new()
                .name(self.name.clone())
                .stack_size(SCRIPT_STACK)
                .spawn(move || listener.run());
            *state = State::Serving(thread.map_err(|source| StartError::io("serve Redis clients", source))?);
        }
        Ok(())
    }

    /// Closes the port and all connections, and returns when they are closed.
    pub fn close(&self) {
        if let Some(thread) = self.stop() {
            // It does not panic, and there would be nothing to do about it.
            let _ = thread.join();
        }
    }

    /// Returns the thread, which is about to end.
    fn stop(&self) -> Option<JoinHandle<()>> {
        let mut state = lock(&self.state);
        let State::Serving(thread) = std::mem::replace(&mut *state, State::Closed) else { return None };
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
