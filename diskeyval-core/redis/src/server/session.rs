//! What a client has chosen on its connection: its user, its protocol, its `MULTI` block and its
//! subscriptions.

use alloc::boxed::Box;
use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;
use diskeyval_proto::internal::{ViewExt, compact};
use diskeyval_proto::{MAX_OPERATIONS, Read, View};

use super::BUFFERS_FULL;
use super::connection::SHARE;
use crate::commands::{
    Block, Caller, Command, Multi, Run, ServerCommand, Settings, Shared, Subscription, queued_size,
};
use crate::protocol::{Failure, Outcome, Reply, SYNTAX, Version, integer, unknown_command};
use crate::transaction::{Keyspace, Limits, WatchedKey};
use crate::users::{DEFAULT, Users};
use crate::{ClientId, REDIS_VERSION};

/// The commands of the sentinel port.
const OF_SENTINEL: [&str; 15] = [
    "auth",
    "client",
    "command",
    "echo",
    "hello",
    "info",
    "ping",
    "psubscribe",
    "punsubscribe",
    "quit",
    "reset",
    "role",
    "sentinel",
    "subscribe",
    "unsubscribe",
];

/// The longest name of a client, in bytes.
const MAX_NAME: usize = 4 << 10;

/// A `MULTI` block can be so many times as large as a commit. It repeats keys and commands, and a
/// commit does not.
const COMMITS_PER_BLOCK: usize = 4;

/// The steps of the commands of a block that run after its commit. No other thread can take those.
const MAX_SERVER_STEPS: usize = 100_000_000;

/// The two ends of a connection.
#[derive(Clone, Debug, Default)]
pub struct Endpoints {
    /// The address of the client.
    pub client: String,
    /// The address to which the client has connected.
    pub local: String,
    /// Whether that is the sentinel port.
    pub is_sentinel: bool,
}

#[derive(Debug, Default)]
pub(super) struct Session {
    pub(super) caller: Caller,
    pub(super) endpoints: Endpoints,
    /// The name by which the client has asked for this server, under TLS.
    pub(super) server_name: Option<String>,
    /// When the client has connected, in milliseconds since 1970.
    pub(super) since: u64,
    /// The last command, and when that arrived.
    pub(super) last: (&'static str, u64),
    pub(super) name: Bytes,
    pub(super) version: Version,
    /// Whether the client has given a password, or needs none.
    pub(super) is_authenticated: bool,
    /// The consistency of commands that only read.
    pub(super) read: Read,
    /// The commands since `MULTI`.
    pub(super) queued: Option<Queued>,
    watches: Watches,
    pub(super) subscriptions: BTreeSet<Subscription>,
    /// How many of them are patterns.
    pub(super) patterns: usize,
    /// Their memory.
    pub(super) subscription_bytes: usize,
}

#[derive(Debug, Default)]
pub(super) struct Queued {
    pub(super) commands: Block<Vec<u8>>,
    server_steps: usize,
    /// Whether a command was refused.
    has_failed: bool,
}

#[derive(Debug, Default)]
struct Watches {
    /// They are sorted.
    keys: Vec<WatchedKey>,
    bytes: usize,
    /// The reply to the next `EXEC`, if a `WATCH` was refused. Programs do not expect that, and
    /// would go on without their guard.
    refusal: Option<Reply>,
}

impl Session {
    pub(super) fn new(id: ClientId, endpoints: Endpoints, shared: &Shared) -> Session {
        Session {
            caller: Caller { id, keyspace: Keyspace::default(), surveys: Vec::new() },
            endpoints,
            since: shared.unix_ms,
            last: ("NULL", shared.unix_ms),
            is_authenticated: shared.settings.users.is_empty(),
            read: shared.settings.read,
            ..Session::default()
        }
    }

    pub(super) fn user_name(&self) -> &str {
        self.caller.keyspace.user.as_ref().map_or(DEFAULT, |user| &user.name)
    }

    pub(super) fn is_subscribed(&self) -> bool {
        !self.subscriptions.is_empty()
    }

    /// Returns `true` if the client can only subscribe and unsubscribe, as in version 2 of the
    /// protocol.
    pub(super) fn only_listens(&self) -> bool {
        self.is_subscribed() && self.version == Version::Two
    }

    /// Checks that the client may use a command now.
    pub(super) fn check(
        &self,
        command: &Command,
        words: &[Bytes],
        limits: Limits,
    ) -> Result<(), Failure> {
        let name = command.name;
        if self.endpoints.is_sentinel && !OF_SENTINEL.contains(&name) {
            return Err(unknown_command(words));
        }
        if !self.is_authenticated && !["auth", "hello", "quit", "reset"].contains(&name) {
            return Err("NOAUTH Authentication required.".into());
        }
        if self.only_listens()
            && !name.ends_with("subscribe")
            && !["ping", "quit", "reset"].contains(&name)
        {
            return Err(format!(
                "ERR Can't execute '{name}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT \
                 / RESET are allowed in this context"
            )
            .into());
        }
        self.caller.admit(command, words, limits)
    }

    pub(super) fn set_name(&mut self, name: &[u8]) -> Result<(), Failure> {
        if name.len() > MAX_NAME {
            let len = name.len();
            return Err(format!(
                "ERR the client name has {len} bytes, and the limit is {MAX_NAME}: choose a \
                 shorter one"
            )
            .into());
        }
        if !name.iter().all(u8::is_ascii_graphic) {
            return Err(
                "ERR Client names cannot contain spaces, newlines or special characters.".into()
            );
        }
        self.name = compact(&[name]);
        Ok(())
    }

    fn log_in(&mut self, users: &Users, user: &[u8], password: &[u8]) -> Result<(), Failure> {
        let found = users.find(user, password);
        if found.is_none() && !(users.is_empty() && user == DEFAULT.as_bytes()) {
            return Err("WRONGPASS invalid username-password pair or user is disabled.".into());
        }
        (self.caller.keyspace.user, self.is_authenticated) = (found.cloned(), true);
        Ok(())
    }

    pub(super) fn auth(&mut self, users: &Users, words: &[Bytes]) -> Outcome {
        match words {
            [_, _] if users.is_empty() => Err("ERR AUTH <password> called without any password \
                                               configured for the default user. Are you sure \
                                               your configuration is correct?"
                .into()),
            [_, password] => self.log_in(users, DEFAULT.as_bytes(), password).map(|()| Reply::OK),
            [_, user, password] => self.log_in(users, user, password).map(|()| Reply::OK),
            _ => Err(SYNTAX.into()),
        }
    }

    pub(super) fn hello(&mut self, users: &Users, words: &[Bytes]) -> Outcome {
        let version = match words.get(1) {
            None => self.version,
            Some(text) => match integer(text) {
                Some(2) => Version::Two,
                Some(3) => Version::Three,
                Some(_) => return Err("NOPROTO unsupported protocol version".into()),
                None => return Err("ERR Protocol version is not an integer or out of range".into()),
            },
        };
        let mut name = None;
        let mut options = words.get(2..).unwrap_or_default();
        while let [option, rest @ ..] = options {
            options = match (&option.to_ascii_uppercase()[..], rest) {
                (b"AUTH", [user, password, rest @ ..]) => {
                    self.log_in(users, user, password)?;
                    rest
                }
                (b"SETNAME", [given, rest @ ..]) => {
                    name = Some(given);
                    rest
                }
                _ => {
                    return Err(format!(
                        "ERR Syntax error in HELLO option '{}'",
                        option.escape_ascii()
                    )
                    .into());
                }
            };
        }
        if !self.is_authenticated {
            return Err("NOAUTH HELLO must be called with the client already authenticated, \
                        otherwise the HELLO <proto> AUTH <user> <pass> option can be used to \
                        authenticate the client and select the RESP protocol version at the \
                        same time"
                .into());
        }
        name.map_or(Ok(()), |name| self.set_name(name))?;
        self.version = version;
        let number = if version == Version::Two { 2 } else { 3 };
        let pairs = [
            ("server", Reply::bulk("redis")),
            ("version", Reply::bulk(REDIS_VERSION)),
            ("proto", Reply::Integer(number)),
            ("id", Reply::Integer(i64::try_from(self.caller.id.0).unwrap_or(i64::MAX))),
            (
                "mode",
                Reply::bulk(if self.endpoints.is_sentinel { "sentinel" } else { "standalone" }),
            ),
            ("role", Reply::bulk("master")),
            ("modules", Reply::Array(Vec::new())),
        ];
        Ok(Reply::Map(pairs.into_iter().map(|(key, value)| (Reply::bulk(key), value)).collect()))
    }

    /// Notes the keys of a `WATCH` as a view has them. A key that is watched already stays as it
    /// was. The watched keys may take `room` more bytes.
    pub(super) fn watch(
        &mut self,
        names: &[Bytes],
        view: &View,
        limits: Limits,
        room: usize,
    ) -> Outcome {
        let Watches { keys, bytes, .. } = &mut self.watches;
        let max_bytes = SHARE.max(bytes.saturating_add(room));
        for key in names.iter().map(|name| self.caller.keyspace.stored(name)) {
            let Err(place) = keys.binary_search_by(|watched| watched.key.cmp(&key)) else {
                continue;
            };
            let existed = view.find(&key).is_some();
            if key.len() > limits.max_key && !existed {
                // No client can set this key.
                continue;
            }
            if keys.len() == MAX_OPERATIONS {
                return Err(format!("ERR a client can watch {MAX_OPERATIONS} keys").into());
            }
            let size = key.len() + size_of::<WatchedKey>();
            if *bytes + size > max_bytes {
                return Err(BUFFERS_FULL.into());
            }
            *bytes += size;
            keys.insert(
                place,
                WatchedKey { since: view.revision(), existed, key: compact(&[&key]) },
            );
        }
        Ok(Reply::OK)
    }

    pub(super) fn unwatch(&mut self) -> Reply {
        self.watches = Watches::default();
        Reply::OK
    }

    /// Notes that a request was refused. The `MULTI` block that it belongs to, or that a `WATCH`
    /// was to guard, fails.
    pub(super) fn note_refusal(&mut self, command: Option<&Command>, why: &str) {
        if let Some(queued) = &mut self.queued {
            queued.has_failed = true;
        } else if command
            .is_some_and(|command| matches!(command.run, Run::Server(ServerCommand::Watch)))
            && self.is_authenticated
        {
            // After a null reply, programs try again.
            self.watches.refusal = Some(match why.starts_with("TRYAGAIN") {
                true => Reply::NullArray,
                false => Reply::Error(
                    "EXECABORT Transaction discarded because its WATCH was refused.".into(),
                ),
            });
        }
    }

    pub(super) fn multi(&mut self) -> Outcome {
        if self.queued.is_some() {
            return Err("ERR MULTI calls can not be nested".into());
        }
        self.queued = Some(Queued::default());
        Ok(Reply::OK)
    }

    pub(super) fn discard(&mut self) -> Outcome {
        self.queued.take().ok_or("ERR DISCARD without MULTI")?;
        Ok(self.unwatch())
    }

    /// Ends the `MULTI` block. Returns what has to be carried out, or else the reply.
    pub(super) fn exec(&mut self) -> Result<Box<Multi>, Reply> {
        let queued = self.queued.take().ok_or(Reply::Error("ERR EXEC without MULTI".into()))?;
        match core::mem::take(&mut self.watches) {
            _ if queued.has_failed => Err(Reply::Error(
                "EXECABORT Transaction discarded because of previous errors.".into(),
            )),
            Watches { refusal: Some(reply), .. } => Err(reply),
            Watches { keys, .. } => {
                Ok(Box::new(Multi { commands: queued.commands.finish(), watched: keys }))
            }
        }
    }

    /// Returns the memory of the watched keys and of the open `MULTI` block.
    pub(super) fn transaction_bytes(&self) -> usize {
        self.watches.bytes + self.queued.as_ref().map_or(0, |queued| queued.commands.size())
    }

    /// Keeps a command until `EXEC`. It takes `server_steps` after the commit.
    pub(super) fn enqueue(
        &mut self,
        words: &[Bytes],
        server_steps: usize,
        settings: &Settings,
    ) -> Outcome {
        let queued = self.queued.get_or_insert_default();
        let by_values = COMMITS_PER_BLOCK * settings.limits().max_batch();
        let (most, limit) =
            (by_values, "about 8 times `maxValue`").min((settings.buffer_bytes(), "`bufferBytes`"));
        if queued.commands.size() + queued_size(words) > most {
            return Err(format!(
                "ERR the commands of the transaction have more than {most} bytes ({limit}): split \
                 it, or send a pipeline without MULTI"
            )
            .into());
        }
        if queued.server_steps.saturating_add(server_steps) > MAX_SERVER_STEPS {
            return Err("ERR CLIENT and other commands about connections would take more than \
                        100 ms of the transaction: send them outside MULTI"
                .into());
        }
        queued.server_steps += server_steps;
        queued.commands.push(words);
        Ok(Reply::Simple("QUEUED"))
    }
}
