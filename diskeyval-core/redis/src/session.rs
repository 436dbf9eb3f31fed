//! What a node knows of a client, and the commands that concern only this.

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;

use bytes::Bytes;
use diskeyval_proto::internal::compact;
use diskeyval_proto::{MAX_OPERATIONS, Read};

use super::command::{self, Command, Run, unknown_subcommand, wrong_number};
use super::common::Common;
use super::reply::{Reply, Version};
use super::request::{Words, integer};
use super::round::OPERATION;
use super::space::{DATABASES, NO_CHANNEL, Space};
use super::transaction::{Failure, Transaction};
use super::users::DEFAULT;
use super::{NOT_AN_INTEGER, REDIS_VERSION, SYNTAX, flush, scripts, sentinel};
use crate::ClientId;

/// The most channels and patterns of a client.
const MOST_CHANNELS: usize = 1024;

#[derive(Clone, Debug, Default)]
pub(super) struct Session {
    pub(super) id: ClientId,
    /// The address of the client, and that to which it has connected.
    pub(super) address: String,
    pub(super) local: String,
    pub(super) space: Space,
    /// Its last command, and when that arrived.
    pub(super) last: (&'static str, u64),
    pub(super) since: u64,
    pub(super) version: Version,
    /// Whether it has given the password, or there is none.
    pub(super) is_authenticated: bool,
    /// The consistency of commands that only read.
    pub(super) read: Read,
    /// The requests since `MULTI`.
    pub(super) queue: Option<Queue>,
    /// The keys of `WATCH`, with their revisions.
    pub(super) watched: Vec<(Bytes, Option<u64>)>,
    pub(super) channels: BTreeSet<Bytes>,
    pub(super) patterns: BTreeSet<Bytes>,
    pub(super) name: Bytes,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Queue {
    pub(super) requests: Vec<Words>,
    pub(super) bytes: usize,
    /// Whether a request was refused.
    pub(super) has_failed: bool,
}

type Outcome = Result<Reply, Failure>;

impl Session {
    pub(super) fn new(id: ClientId, address: String, local: String, common: &Common) -> Session {
        let (since, read, is_authenticated) =
            (common.unix_ms, common.settings.read, common.settings.users.is_empty());
        Session {
            id,
            address,
            local,
            since,
            read,
            is_authenticated,
            last: ("NULL", since),
            ..Session::default()
        }
    }

    /// Removes it from the subscribers.
    pub(super) fn leave(&self, common: &mut Common) {
        for (is_pattern, channels) in [(false, &self.channels), (true, &self.patterns)] {
            channels.iter().for_each(|channel| {
                Arc::make_mut(&mut common.subscribers).remove(is_pattern, channel, self.id)
            });
        }
    }

    /// Returns whether it gets messages.
    pub(super) fn is_subscribed(&self) -> bool {
        !self.channels.is_empty() || !self.patterns.is_empty()
    }

    /// Returns the line of `CLIENT LIST`.
    pub(super) fn describe(&self, now: u64) -> String {
        let Session {
            id: ClientId(id),
            address,
            local,
            last: (last, at),
            name,
            since,
            channels,
            patterns,
            ..
        } = self;
        let (name, age) = (String::from_utf8_lossy(name), now.saturating_sub(*since) / 1000);
        let (subs, patterns) = (channels.len(), patterns.len());
        let multi =
            self.queue.as_ref().map_or(-1, |queue| i64::try_from(queue.requests.len()).unwrap_or(i64::MAX));
        let version = if self.version == Version::Two { 2 } else { 3 };
        let (idle, database) = (now.saturating_sub(*at) / 1000, self.space.database);
        let flags = if self.is_subscribed() {
            'P'
        } else if self.queue.is_some() {
            'x'
        } else {
            'N'
        };
        let user = self.space.user.as_ref().map_or(DEFAULT, |user| &user.name);
        format!(
            "id={id} addr={address} laddr={local} fd={id} name={name} age={age} idle={idle} flags={flags} db={database} sub={subs} psub={patterns} ssub=0 multi={multi} \
             qbuf=0 qbuf-free=0 argv-mem=0 multi-mem=0 obl=0 oll=0 omem=0 tot-mem=0 events=r cmd={last} user={user} redir=-1 resp={version}\n"
        )
    }

    fn set_name(&mut self, name: &[u8]) -> Result<(), Failure> {
        if !name.iter().all(u8::is_ascii_graphic) {
            return Err("ERR Client names cannot contain spaces, newlines or special characters.".into());
        }
        self.name = compact(&[name]);
        Ok(())
    }

    fn log_in(&mut self, common: &Common, user: &[u8], password: &[u8]) -> Result<(), Failure> {
        let users = &common.settings.users;
        let found = users.find(user, password);
        if found.is_none() && !(users.is_empty() && user == DEFAULT.as_bytes()) {
            return Err("WRONGPASS invalid username-password pair or user is disabled.".into());
        }
        self.space.user = found.cloned();
        self.is_authenticated = true;
        Ok(())
    }

    /// Adds channels or patterns. Returns a reply for each.
    pub(super) fn subscribe(&mut self, common: &mut Common, words: &[Bytes]) -> Outcome {
        let is_pattern = words[0].eq_ignore_ascii_case(b"psubscribe");
        if self.channels.len() + self.patterns.len() + words.len() > MOST_CHANNELS {
            return Err(format!("ERR a client can have {MOST_CHANNELS} channels and patterns").into());
        }
        // What arrives by a pattern, or about keys, is filtered. Libraries ask sentinels for channels that begin with a sign.
        let is_open = |channel: &Bytes| {
            is_pattern || [&b"__key"[..], b"+", b"-"].iter().any(|start| channel.starts_with(start))
        };
        if !words[1..].iter().all(|channel| is_open(channel) || self.space.may_read(channel)) {
            return Err(NO_CHANNEL.into());
        }
        let name = if is_pattern { "psubscribe" } else { "subscribe" };
        let mut replies = Vec::new();
        for channel in &words[1..] {
            let channel = compact(&[channel]);
            let channels = if is_pattern { &mut self.patterns } else { &mut self.channels };
            channels.insert(channel.clone());
            Arc::make_mut(&mut common.subscribers).add(is_pattern, channel.clone(), self.id);
            replies.push(self.subscription(name, Reply::Bulk(channel)));
        }
        Ok(Reply::Several(replies))
    }

    fn subscription(&self, name: &'static str, channel: Reply) -> Reply {
        let count = Reply::count(self.channels.len() + self.patterns.len());
        Reply::Push(vec![Reply::bulk(name), channel, count])
    }
}

pub(super) fn auth(session: &mut Session, common: &mut Common, words: &[Bytes]) -> Outcome {
    match words {
        [_, _] if common.settings.users.is_empty() => Err("ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?".into()),
        [_, password] => session.log_in(common, DEFAULT.as_bytes(), password).map(|()| Reply::OK),
        [_, user, password] => session.log_in(common, user, password).map(|()| Reply::OK),
        _ => Err(SYNTAX.into()),
    }
}

pub(super) fn hello(session: &mut Session, common: &mut Common, words: &[Bytes]) -> Outcome {
    let version = match words.get(1) {
        None => session.version,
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
                session.log_in(common, user, password)?;
                rest
            }
            (b"SETNAME", [given, rest @ ..]) => {
                name = Some(given);
                rest
            }
            _ => return Err(format!("ERR Syntax error in HELLO option '{}'", option.escape_ascii()).into()),
        };
    }
    if !session.is_authenticated {
        return Err("NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol version at the same time".into());
    }
    name.map_or(Ok(()), |name| session.set_name(name))?;
    session.version = version;
    let number = if version == Version::Two { 2 } else { 3 };
    let pairs = [
        ("server", Reply::bulk("redis")),
        ("version", Reply::bulk(REDIS_VERSION)),
        ("proto", Reply::Integer(number)),
        ("id", Reply::Integer(i64::try_from(session.id.0).unwrap_or(i64::MAX))),
        ("mode", Reply::bulk("standalone")),
        ("role", Reply::bulk("master")),
        ("modules", Reply::Array(Vec::new())),
    ];
    Ok(Reply::Map(pairs.into_iter().map(|(key, value)| (Reply::bulk(key), value)).collect()))
}

pub(super) fn ping(session: &mut Session, _: &mut Common, words: &[Bytes]) -> Outcome {
    let text = match words {
        [_] => None,
        [_, text] => Some(text.clone()),
        _ => return Err(wrong_number("ping")),
    };
    if session.is_subscribed() && session.version == Version::Two {
        return Ok(Reply::Array(vec![Reply::bulk("pong"), Reply::Bulk(text.unwrap_or_default())]));
    }
    Ok(text.map_or(Reply::Simple("PONG"), Reply::Bulk))
}

pub(super) fn echo(_: &mut Session, _: &mut Common, words: &[Bytes]) -> Outcome {
    Ok(Reply::Bulk(words[1].clone()))
}

pub(super) fn select(session: &mut Session, _: &mut Common, words: &[Bytes]) -> Outcome {
    let database = u8::try_from(integer(&words[1]).ok_or(NOT_AN_INTEGER)?).ok();
    session.space.database =
        database.filter(|database| *database < DATABASES).ok_or("ERR DB index is out of range")?;
    Ok(Reply::OK)
}

pub(super) fn readonly(session: &mut Session, _: &mut Common, _: &[Bytes]) -> Outcome {
    session.read = Read::Local;
    Ok(Reply::OK)
}

pub(super) fn readwrite(session: &mut Session, common: &mut Common, _: &[Bytes]) -> Outcome {
    session.read = common.settings.read;
    Ok(Reply::OK)
}

pub(super) fn reset(session: &mut Session, common: &mut Common, _: &[Bytes]) -> Outcome {
    session.leave(common);
    let fresh = Session::new(session.id, session.address.clone(), session.local.clone(), common);
    *session = Session { since: session.since, ..fresh };
    Ok(Reply::Simple("RESET"))
}

pub(super) fn multi(session: &mut Session, _: &mut Common, _: &[Bytes]) -> Outcome {
    if session.queue.is_some() {
        return Err("ERR MULTI calls can not be nested".into());
    }
    session.queue = Some(Queue::default());
    Ok(Reply::OK)
}

pub(super) fn discard(session: &mut Session, _: &mut Common, _: &[Bytes]) -> Outcome {
    session.queue.take().ok_or("ERR DISCARD without MULTI")?;
    session.watched.clear();
    Ok(Reply::OK)
}

pub(super) fn unwatch(session: &mut Session, _: &mut Common, _: &[Bytes]) -> Outcome {
    session.watched.clear();
    Ok(Reply::OK)
}

impl Session {
    /// Notes the revision of a key, unless it is watched already.
    pub(super) fn watch(&mut self, key: &Bytes, revision: Option<u64>) -> Result<(), Failure> {
        if self.watched.iter().any(|(watched, _)| watched == key) {
            return Ok(());
        }
        if self.watched.len() >= MAX_OPERATIONS {
            return Err(format!("ERR a client can watch {MAX_OPERATIONS} keys").into());
        }
        self.watched.push((compact(&[key]), revision));
        Ok(())
    }
}

pub(super) fn unsubscribe(session: &mut Session, common: &mut Common, words: &[Bytes]) -> Outcome {
    let is_pattern = words[0].eq_ignore_ascii_case(b"punsubscribe");
    let name = if is_pattern { "punsubscribe" } else { "unsubscribe" };
    let of = |session: &Session| if is_pattern { session.patterns.clone() } else { session.channels.clone() };
    let given = if words.len() > 1 { words[1..].to_vec() } else { of(session).into_iter().collect() };
    if given.is_empty() {
        return Ok(session.subscription(name, Reply::Null));
    }
    let mut replies = Vec::new();
    for channel in given {
        if is_pattern { &mut session.patterns } else { &mut session.channels }.remove(&channel);
        Arc::make_mut(&mut common.subscribers).remove(is_pattern, &channel, session.id);
        replies.push(session.subscription(name, Reply::Bulk(channel)));
    }
    Ok(Reply::Several(replies))
}

/// Carries out `CLIENT LIST` with its options.
pub(super) fn list<'s>(all: impl Iterator<Item = &'s Session>, options: &[Bytes], now: u64) -> Outcome {
    let mut all: Vec<&Session> = all.collect();
    match options {
        [] => {}
        [option, kind] if option.eq_ignore_ascii_case(b"type") => match &kind.to_ascii_lowercase()[..] {
            kind @ (b"normal" | b"pubsub") => {
                all.retain(|session| session.is_subscribed() == (kind == b"pubsub"))
            }
            b"master" | b"replica" | b"slave" => all.clear(),
            _ => return Err(format!("ERR Unknown client type '{}'", kind.escape_ascii()).into()),
        },
        [option, ids @ ..] if option.eq_ignore_ascii_case(b"id") && !ids.is_empty() => {
            let ids: BTreeSet<i64> =
                ids.iter().map(|id| integer(id)).collect::<Option<_>>().ok_or("ERR Invalid client ID")?;
            all.retain(|session| ids.contains(&session.id.0.cast_signed()));
        }
        _ => return Err(SYNTAX.into()),
    }
    all.sort_unstable_by_key(|session| session.id);
    Ok(Reply::Text(all.into_iter().map(|session| session.describe(now)).collect()))
}

/// `CLIENT LIST` is answered by the server, which knows the others.
pub(super) fn client(session: &mut Session, common: &mut Common, words: &[Bytes]) -> Outcome {
    match (&words[1].to_ascii_uppercase()[..], &words[2..]) {
        (b"ID", []) => Ok(Reply::Integer(i64::try_from(session.id.0).unwrap_or(i64::MAX))),
        (b"GETNAME", []) if session.name.is_empty() => Ok(Reply::Null),
        (b"GETNAME", []) => Ok(Reply::Bulk(session.name.clone())),
        (b"SETNAME", [name]) => session.set_name(name).map(|()| Reply::OK),
        (b"READS", [how]) => {
            session.read = match &how.to_ascii_uppercase()[..] {
                b"LINEARIZABLE" => Read::Linearizable,
                b"LEASE" => Read::Lease,
                b"LOCAL" => Read::Local,
                _ => return Err("ERR CLIENT READS takes LINEARIZABLE, LEASE or LOCAL".into()),
            };
            Ok(Reply::OK)
        }
        // Clients say which library they are.
        (b"SETINFO", [_, _]) => Ok(Reply::OK),
        (b"INFO", []) => Ok(Reply::Text(session.describe(common.unix_ms))),
        (name @ (b"ID" | b"GETNAME" | b"SETNAME" | b"SETINFO" | b"INFO"), _) => {
            let name = String::from_utf8_lossy(name).to_ascii_lowercase();
            Err(wrong_number(&format!("client|{name}")))
        }
        _ => Err(unknown_subcommand(words, "CLIENT")),
    }
}

impl Session {
    /// Carries out one request on the keys.
    pub(super) fn carry_out(&mut self, words: &[Bytes], keys: &mut Transaction<'_>) -> Reply {
        command::of(words).and_then(|command| self.run(command, words, keys)).unwrap_or_else(Reply::Error)
    }

    pub(super) fn run(&mut self, command: &Command, words: &[Bytes], keys: &mut Transaction<'_>) -> Outcome {
        self.space.check(command, words)?;
        keys.space.clone_from(&self.space);
        let words = &self.space.resolve(command, words)[..];
        match command.run {
            Run::Read(run) | Run::ReadMajority(run) | Run::Update(run) => run(keys, words),
            Run::Write(write) => keys.write(write, words),
            Run::Session(run) => run(self, keys.common, words),
            Run::Watch => words[1..]
                .iter()
                .try_for_each(|key| self.watch(key, keys.view.get(key).map(|found| found.revision)))
                .map(|()| Reply::OK),
            Run::Subscribe => self.subscribe(keys.common, words),
            Run::Script => scripts::eval(self, keys, command.name, words),
            Run::Flush => flush::at_once(keys, words),
            Run::Sentinel => sentinel::serving(self, keys.common, words),
            Run::Exec | Run::Quit => Ok(Reply::OK),
        }
    }

    /// Checks that a client may use a command now.
    pub(super) fn check(&self, command: &Command, words: &[Bytes]) -> Result<(), Failure> {
        let name = command.name;
        if !self.is_authenticated && !["auth", "hello", "quit", "reset"].contains(&name) {
            return Err("NOAUTH Authentication required.".into());
        }
        let is_for_subscribers =
            ["subscribe", "psubscribe", "unsubscribe", "punsubscribe", "ping", "quit", "reset"]
                .contains(&name);
        if self.is_subscribed() && self.version == Version::Two && !is_for_subscribers {
            let name = String::from_utf8_lossy(&words[0]).to_ascii_lowercase();
            return Err(format!("ERR Can't execute '{name}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context").into());
        }
        self.space.check(command, words)
    }

    /// Whether a command is carried out at once although there was a `MULTI`.
    pub(super) fn ends_queue(&self, words: &[Bytes]) -> bool {
        [&b"multi"[..], b"discard", b"reset"].iter().any(|name| words[0].eq_ignore_ascii_case(name))
    }

    /// Keeps a request until `EXEC`. All of them together may take so many bytes.
    pub(super) fn enqueue(&mut self, words: Words, most: usize) -> Result<Reply, Failure> {
        let Some(queue) = &mut self.queue else { return Ok(Reply::OK) };
        let refused = match command::of(&words)?.run {
            Run::Watch => return Err("ERR WATCH inside MULTI is not allowed".into()),
            Run::Subscribe => Some("ERR Command not allowed inside a transaction"),
            _ => None,
        };
        queue.bytes += words.iter().map(|word| word.len() + OPERATION).sum::<usize>();
        let refused = refused.or((queue.bytes > most).then_some("ERR the transaction is too large"));
        if let Some(why) = refused {
            queue.has_failed = true;
            return Err(why.into());
        }
        // A copy: it would hold the memory of everything that has arrived at the same time.
        queue.requests.push(words.iter().map(|word| compact(&[word])).collect());
        Ok(Reply::Simple("QUEUED"))
    }
}
