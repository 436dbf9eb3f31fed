//! The table of all commands.

use alloc::vec;
use alloc::vec::Vec;

use bytes::Bytes;

use super::admission::Caller;
use super::call::Call;
use super::shared::Shared;
use super::writes::Write;
use super::{expiry, hashes, introspection, keys, publish, pubsub, scripts, strings};
use crate::protocol::{Failure, Outcome, Reply, unknown_command, wrong_number};

/// Carries out a command in a transaction.
pub(crate) type OnKeys = fn(&mut Call<'_>, &[Bytes]) -> Outcome;

/// What a command needs, and the function that carries it out.
#[derive(Clone, Copy)]
pub(crate) enum Run {
    /// Only reads, with the consistency of the connection.
    Read(OnKeys),
    /// Only reads, and always what a majority has confirmed, so that it fails without one.
    Info(OnKeys),
    /// Writes, mostly without a read.
    Write(Write),
    /// Reads, and then writes.
    Update(OnKeys),
    /// Needs no keys.
    Local(fn(&mut Shared, &mut Caller, &[Bytes]) -> Outcome),
    Script,
    /// Deletes all keys.
    Flush,
    /// Concerns connections, so the server carries it out. In a `MULTI` block, that happens after
    /// the commit.
    Server(ServerCommand),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ServerCommand {
    Auth,
    Client,
    Discard,
    Exec,
    Hello,
    Multi,
    Quit,
    ReadOnly,
    ReadWrite,
    Reset,
    Role,
    Sentinel,
    Subscribe,
    Unsubscribe,
    Unwatch,
    Watch,
}

pub(crate) struct Command {
    /// In lower case.
    pub(crate) name: &'static str,
    /// The number of words, with the name. If it is negative, there can be more.
    arity: i64,
    /// Which words are keys: the first one, the last one, and every how many.
    keys: [i64; 3],
    pub(crate) run: Run,
}

impl Command {
    /// Returns which words of a request with so many are keys.
    pub(crate) fn keys(&self, words: usize) -> impl Iterator<Item = usize> + use<> {
        let [first, last, step] =
            self.keys.map(|place| usize::try_from(place).unwrap_or(words - 1));
        (first.max(1)..last + 1).step_by(step.max(1))
    }

    /// Returns whether the command changes keys, or publishes.
    pub(crate) fn writes(&self) -> bool {
        matches!(self.run, Run::Write(_) | Run::Update(_) | Run::Flush)
    }

    /// Returns whether the command changes the key at this place of its words.
    pub(crate) fn writes_key(&self, place: usize) -> bool {
        self.writes() && !(place == 1 && self.name == "copy")
    }

    /// Returns whether the command changes keys only by deleting them.
    pub(crate) fn only_deletes(&self) -> bool {
        matches!(self.name, "del" | "delex" | "delifeq" | "getdel" | "unlink")
    }

    /// Returns whether the command concerns only the keys that its words name.
    pub(crate) fn names_keys(&self) -> bool {
        self.keys != NONE
    }
}

const fn command(name: &'static str, arity: i64, keys: [i64; 3], run: Run) -> Command {
    Command { name, arity, keys, run }
}

const ONE: [i64; 3] = [1, 1, 1];
const ALL: [i64; 3] = [1, -1, 1];
const NONE: [i64; 3] = [0, 0, 0];

/// In the order of their names.
pub(crate) static COMMANDS: &[Command] = &[
    command("append", 3, ONE, Run::Update(strings::append)),
    command("auth", -2, NONE, Run::Server(ServerCommand::Auth)),
    command("client", -2, NONE, Run::Server(ServerCommand::Client)),
    command("command", -1, NONE, Run::Local(introspection::command)),
    command("config", -2, NONE, Run::Local(introspection::config)),
    command("copy", -3, [1, 2, 1], Run::Update(keys::copy)),
    command("dbsize", 1, NONE, Run::Read(keys::dbsize)),
    command("decr", 2, ONE, Run::Write(strings::add)),
    command("decrby", 3, ONE, Run::Write(strings::add)),
    command("del", -2, ALL, Run::Write(keys::del)),
    command("delex", -2, ONE, Run::Update(strings::delex)),
    command("delifeq", 3, ONE, Run::Update(strings::delifeq)),
    command("discard", 1, NONE, Run::Server(ServerCommand::Discard)),
    command("echo", 2, NONE, Run::Local(introspection::echo)),
    command("eval", -3, NONE, Run::Script),
    command("eval_ro", -3, NONE, Run::Script),
    command("evalsha", -3, NONE, Run::Script),
    command("evalsha_ro", -3, NONE, Run::Script),
    command("exec", 1, NONE, Run::Server(ServerCommand::Exec)),
    command("exists", -2, ALL, Run::Read(keys::exists)),
    command("expire", -3, ONE, Run::Write(expiry::expire)),
    command("expireat", -3, ONE, Run::Write(expiry::expire)),
    command("expiretime", 2, ONE, Run::Read(expiry::expiretime)),
    command("flushall", -1, NONE, Run::Flush),
    command("flushdb", -1, NONE, Run::Flush),
    command("get", 2, ONE, Run::Read(strings::get)),
    command("getdel", 2, ONE, Run::Update(strings::getdel)),
    command("getex", -2, ONE, Run::Update(strings::getex)),
    command("getrange", 4, ONE, Run::Read(strings::getrange)),
    command("getset", 3, ONE, Run::Update(strings::getset)),
    command("hdel", -3, ONE, Run::Update(hashes::del)),
    command("hello", -1, NONE, Run::Server(ServerCommand::Hello)),
    command("hexists", 3, ONE, Run::Read(hashes::exists)),
    command("hget", 3, ONE, Run::Read(hashes::get)),
    command("hgetall", 2, ONE, Run::Read(hashes::getall)),
    command("hincrby", 4, ONE, Run::Update(hashes::incrby)),
    command("hincrbyfloat", 4, ONE, Run::Update(hashes::incrbyfloat)),
    command("hkeys", 2, ONE, Run::Read(hashes::fields)),
    command("hlen", 2, ONE, Run::Read(hashes::len)),
    command("hmget", -3, ONE, Run::Read(hashes::mget)),
    command("hmset", -4, ONE, Run::Update(hashes::mset)),
    command("hscan", -3, ONE, Run::Read(hashes::scan)),
    command("hset", -4, ONE, Run::Update(hashes::set)),
    command("hsetnx", 4, ONE, Run::Update(hashes::setnx)),
    command("hvals", 2, ONE, Run::Read(hashes::values)),
    command("incr", 2, ONE, Run::Write(strings::add)),
    command("incrby", 3, ONE, Run::Write(strings::add)),
    command("incrbyfloat", 3, ONE, Run::Update(strings::incrbyfloat)),
    command("info", -1, NONE, Run::Info(introspection::info)),
    command("keys", 2, NONE, Run::Read(keys::keys)),
    command("mget", -2, ALL, Run::Read(strings::mget)),
    command("mset", -3, [1, -1, 2], Run::Write(strings::mset)),
    command("msetnx", -3, [1, -1, 2], Run::Update(strings::msetnx)),
    command("multi", 1, NONE, Run::Server(ServerCommand::Multi)),
    command("persist", 2, ONE, Run::Update(expiry::persist)),
    command("pexpire", -3, ONE, Run::Write(expiry::expire)),
    command("pexpireat", -3, ONE, Run::Write(expiry::expire)),
    command("pexpiretime", 2, ONE, Run::Read(expiry::expiretime)),
    command("ping", -1, NONE, Run::Local(introspection::ping)),
    command("psetex", 4, ONE, Run::Write(expiry::setex)),
    command("psubscribe", -2, NONE, Run::Server(ServerCommand::Subscribe)),
    command("pttl", 2, ONE, Run::Read(expiry::ttl)),
    command("publish", 3, NONE, Run::Write(publish::publish)),
    command("pubsub", -2, NONE, Run::Local(pubsub::pubsub)),
    command("punsubscribe", -1, NONE, Run::Server(ServerCommand::Unsubscribe)),
    command("quit", -1, NONE, Run::Server(ServerCommand::Quit)),
    command("randomkey", 1, NONE, Run::Read(keys::randomkey)),
    command("readonly", 1, NONE, Run::Server(ServerCommand::ReadOnly)),
    command("readwrite", 1, NONE, Run::Server(ServerCommand::ReadWrite)),
    command("rename", 3, [1, 2, 1], Run::Update(keys::rename)),
    command("renamenx", 3, [1, 2, 1], Run::Update(keys::renamenx)),
    command("reset", 1, NONE, Run::Server(ServerCommand::Reset)),
    command("revision", 2, ONE, Run::Read(keys::revision)),
    command("role", 1, NONE, Run::Server(ServerCommand::Role)),
    command("scan", -2, NONE, Run::Read(keys::scan)),
    command("script", -2, NONE, Run::Local(scripts::script)),
    command("select", 2, NONE, Run::Local(keys::select)),
    command("sentinel", -2, NONE, Run::Server(ServerCommand::Sentinel)),
    command("set", -3, ONE, Run::Write(strings::set)),
    command("setex", 4, ONE, Run::Write(expiry::setex)),
    command("setnx", 3, ONE, Run::Write(strings::setnx)),
    command("setrange", 4, ONE, Run::Update(strings::setrange)),
    command("strlen", 2, ONE, Run::Read(strings::strlen)),
    command("subscribe", -2, NONE, Run::Server(ServerCommand::Subscribe)),
    command("time", 1, NONE, Run::Local(introspection::time)),
    command("touch", -2, ALL, Run::Read(keys::exists)),
    command("ttl", 2, ONE, Run::Read(expiry::ttl)),
    command("type", 2, ONE, Run::Read(keys::r#type)),
    command("unlink", -2, ALL, Run::Write(keys::del)),
    command("unsubscribe", -1, NONE, Run::Server(ServerCommand::Unsubscribe)),
    command("unwatch", 1, NONE, Run::Server(ServerCommand::Unwatch)),
    command("watch", -2, ALL, Run::Server(ServerCommand::Watch)),
];

/// Returns the command with a name in any case.
pub(crate) fn find(name: &[u8]) -> Option<&'static Command> {
    let small = |byte: &u8| byte.to_ascii_lowercase();
    let order = |command: &Command| command.name.bytes().cmp(name.iter().map(small));
    COMMANDS.binary_search_by(order).ok().map(|place| &COMMANDS[place])
}

/// Finds the command of a request, and checks the number of its words.
pub(crate) fn of(words: &[Bytes]) -> Result<&'static Command, Failure> {
    let command = find(&words[0]).ok_or_else(|| unknown_command(words))?;
    let given = i64::try_from(words.len()).unwrap_or(i64::MAX);
    let fits = if command.arity < 0 { given >= -command.arity } else { given == command.arity };
    if fits { Ok(command) } else { Err(wrong_number(command.name)) }
}

/// Describes a command: name, number of words, flags, keys, and empty lists that few clients read.
pub(crate) fn describe(command: &Command) -> Reply {
    let flag = match command.run {
        Run::Read(_) | Run::Info(_) => Some("readonly"),
        Run::Write(_) | Run::Update(_) | Run::Flush => Some("write"),
        _ => None,
    };
    let mut parts = vec![
        Reply::bulk(command.name),
        Reply::Integer(command.arity),
        Reply::Set(flag.into_iter().map(Reply::Simple).collect()),
    ];
    parts.extend(command.keys.map(Reply::Integer));
    parts.extend([
        Reply::Set(Vec::new()),
        Reply::Array(Vec::new()),
        Reply::Array(Vec::new()),
        Reply::Array(Vec::new()),
    ]);
    Reply::Array(parts)
}

/// Describes a command as `COMMAND DOCS` does. The help texts of Redis are not here.
pub(crate) fn document(command: &Command) -> (Reply, Reply) {
    let (group, summary) = match command.run {
        Run::Read(_) | Run::Server(ServerCommand::Watch) => ("generic", "Reads keys"),
        Run::Write(_) if !command.names_keys() => {
            ("pubsub", "Sends a message to subscribers at all nodes")
        }
        Run::Write(_) | Run::Update(_) | Run::Flush => {
            ("generic", "Changes keys on a majority of the nodes")
        }
        Run::Info(_) | Run::Server(ServerCommand::Sentinel) => {
            ("server", "Describes this node if it reaches a majority")
        }
        Run::Server(ServerCommand::Subscribe) => ("pubsub", "Subscribes to messages"),
        Run::Server(ServerCommand::Exec) => {
            ("transactions", "Carries out the queued commands atomically")
        }
        Run::Local(_) | Run::Server(_) => ("connection", "Is answered by this node alone"),
        Run::Script => ("scripting", "Runs a Lua script atomically"),
    };
    let pairs = [("summary", summary), ("since", "1.0.0"), ("group", group)];
    (
        Reply::bulk(command.name),
        Reply::Map(pairs.map(|(key, text)| (Reply::bulk(key), Reply::bulk(text))).into()),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_is_found() {
        assert!(COMMANDS.is_sorted_by(|one, next| one.name < next.name));
        for command in COMMANDS {
            assert_eq!(
                find(command.name.to_ascii_uppercase().as_bytes()).map(|found| found.name),
                Some(command.name)
            );
        }
        assert!(find(b"").is_none() && find(b"gett").is_none());
    }

    #[test]
    fn errors_are_those_of_redis() {
        let refused = |words: &[&'static str]| {
            let words: Vec<Bytes> =
                words.iter().map(|word| Bytes::from_static(word.as_bytes())).collect();
            of(&words).map(|command| command.name).expect_err("refused")
        };
        assert_eq!(
            refused(&["lpush", "a", "1"]),
            "ERR unknown command 'lpush', with args beginning with: 'a' '1' "
        );
        assert_eq!(refused(&["GET"]), "ERR wrong number of arguments for 'get' command");
        assert_eq!(refused(&["set", "k"]), "ERR wrong number of arguments for 'set' command");
    }
}
