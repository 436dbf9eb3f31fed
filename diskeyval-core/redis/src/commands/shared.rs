//! What the commands of all clients of a node share.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::fmt;

use bytes::Bytes;
use diskeyval_proto::{Address, Instant, Read};

use super::cache::Cache;
use super::dates::Dates;
use super::effort::Effort;
use super::scripts::Interpreter;
use super::subscribers::Subscribers;
use crate::ClientId;
use crate::transaction::Limits;
use crate::users::Users;

/// Reads a monotonic clock.
#[derive(Clone)]
pub struct Clock(pub Arc<dyn Fn() -> Instant + Send + Sync>);

impl Clock {
    pub(crate) fn now(&self) -> Instant {
        self.0()
    }
}

impl fmt::Debug for Clock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Clock")
    }
}

/// The settings of a server.
#[derive(Clone, Debug, Default)]
pub struct Settings {
    /// The id of the node.
    pub node: String,
    /// The port on which the server listens.
    pub port: u16,
    /// The address on which the server listens, unless that is every address of the machine.
    pub host: Option<String>,
    /// The name of the cluster, which sentinel clients ask for.
    pub cluster: String,
    /// The address of this port for clients.
    pub advertise: Option<Address>,
    /// The addresses of the sentinels of all nodes.
    pub sentinels: Vec<Address>,
    /// The users who may connect.
    pub users: Users,
    /// Measures the time of scripts and long requests. Without a clock, only their steps count.
    pub clock: Option<Clock>,
    /// How a new connection reads.
    pub read: Read,
    /// The longest key, in bytes.
    pub max_key: usize,
    /// The longest value, in bytes.
    pub max_value: usize,
    /// The limit `bufferBytes`. `None`: the default.
    pub buffer_bytes: Option<usize>,
    /// The limit `maxWrites`. `None`: the default.
    pub max_writes: Option<usize>,
    /// The quota of the cluster in the latest view, or that of this node before the first view; 0
    /// if there is none.
    pub quota: usize,
}

impl Settings {
    pub(crate) fn limits(&self) -> Limits {
        Limits { max_key: self.max_key, max_value: self.max_value }
    }

    /// Returns how many batches of blind writes may be in flight, and how many later links of
    /// commits. The node has other writers, too.
    pub(crate) fn max_batches(&self) -> usize {
        self.max_writes.unwrap_or_else(|| diskeyval_proto::Limits::default().max_writes).div_ceil(4)
    }

    /// Returns the most bytes that all clients together may have sent or not read yet. Beyond that,
    /// each gets only a small share.
    pub(crate) fn buffer_bytes(&self) -> usize {
        self.buffer_bytes.unwrap_or_else(|| diskeyval_proto::Limits::default().buffer_bytes)
    }
}

/// The settings, the time, and what commands keep for a later one.
#[derive(Debug, Default)]
pub(crate) struct Shared {
    pub(crate) settings: Settings,
    /// Milliseconds since 1970, by the clock of this machine.
    pub(crate) unix_ms: u64,
    /// When the node began to serve clients, in milliseconds since 1970.
    pub(crate) started: u64,
    pub(crate) clients: usize,
    /// The number of requests so far.
    pub(crate) requests: usize,
    /// The number of messages that were published so far.
    pub(crate) published: u64,
    /// A request was refused for `bufferBytes`, and the server has not reacted yet.
    pub(crate) has_lacked_room: bool,
    pub(crate) effort: Effort,
    /// The state of the random numbers.
    random: u64,
    pub(crate) subscribers: Arc<Subscribers>,
    /// Where each `SCAN` goes on. Its cursor is a number, as in Redis, and stands for the last key
    /// that was returned.
    pub(super) cursors: Arc<Cache<u64, Bytes>>,
    /// The scripts that this node knows, by their SHA-1.
    pub(super) scripts: Arc<Cache<String, Bytes>>,
    pub(super) expiry_dates: Arc<Dates>,
    pub(super) interpreter: Interpreter,
    /// In the copy for the thread of a long request: the updates of its caches, which the server
    /// repeats.
    pub(crate) updates_of_job: Option<Vec<CacheUpdate>>,
}

/// A change of the cursors or the scripts of a node.
#[derive(Clone, Debug)]
#[cfg_attr(not(feature = "scripts"), expect(dead_code, reason = "there are no scripts to keep"))]
pub(crate) enum CacheUpdate {
    Cursor(u64, Bytes),
    Script(String, Bytes),
    FlushScripts,
}

impl Shared {
    pub(crate) fn new(settings: Settings, unix_ms: u64, random: u64) -> Shared {
        let effort = Effort::new(settings.clock.clone(), false);
        let expiry_dates = Arc::new(Dates::new(random));
        Shared {
            settings,
            effort,
            unix_ms,
            started: unix_ms,
            random,
            expiry_dates,
            ..Shared::default()
        }
    }

    /// Returns what a long request needs on another thread.
    pub(crate) fn for_job(&mut self) -> Shared {
        Shared {
            random: self.draw(),
            settings: self.settings.clone(),
            effort: Effort::new(self.settings.clock.clone(), true),
            subscribers: self.subscribers.clone(),
            cursors: self.cursors.clone(),
            scripts: self.scripts.clone(),
            expiry_dates: self.expiry_dates.clone(),
            interpreter: Interpreter::default(),
            updates_of_job: Some(Vec::new()),
            ..*self
        }
    }

    pub(crate) fn update_cache(&mut self, client: ClientId, update: CacheUpdate) {
        self.updates_of_job.iter_mut().for_each(|updates| updates.push(update.clone()));
        match update {
            CacheUpdate::Cursor(cursor, key) => {
                Arc::make_mut(&mut self.cursors).put(client, cursor, key.clone(), key.len());
            }
            CacheUpdate::Script(sha, source) => {
                Arc::make_mut(&mut self.scripts).put(client, sha, source.clone(), source.len());
            }
            CacheUpdate::FlushScripts => (self.scripts, self.interpreter) = Default::default(),
        }
    }

    /// Remembers the date at which a key of this revision expires, for `EXPIRETIME`.
    pub(crate) fn remember_expiry_date(&mut self, key: &[u8], revision: u64, date: u64) {
        Arc::make_mut(&mut self.expiry_dates).put(key, revision, date);
    }

    /// Keeps the cursors and scripts of a closed connection for other connections.
    pub(crate) fn disown(&mut self, client: ClientId) {
        if self.cursors.has_entries_of(client) {
            Arc::make_mut(&mut self.cursors).disown(client);
        }
        if self.scripts.has_entries_of(client) {
            Arc::make_mut(&mut self.scripts).disown(client);
        }
    }

    /// Returns the next random number (splitmix64).
    pub(crate) fn draw(&mut self) -> u64 {
        self.random = self.random.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.random ^ (self.random >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }
}
