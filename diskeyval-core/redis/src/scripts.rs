//! `EVAL` and `SCRIPT`. A script runs on one node, on a view. Only its changes are replicated, on condition that what it has read
//! is still the same.
//!
//! A script first runs between the requests of other clients, within narrow limits. If it exceeds them, it has had no effect, and
//! begins again on another thread.

mod budget;
mod json;
mod pattern;
mod sandbox;
mod values;

use alloc::format;
use alloc::string::{String, ToString};
use alloc::sync::Arc;

use bytes::Bytes;
use diskeyval_proto::internal::compact;

use super::command::{self, Run, unknown_subcommand, wrong_number};
use super::common::{Common, Latest};
use super::reply::Reply;
use super::request::integer;
use super::session::Session;
use super::transaction::{Failure, Transaction};
use super::{NOT_AN_INTEGER, SYNTAX};
use budget::Limits;
use sandbox::{Sandbox, ScriptOutcome};

/// The longest script in bytes. Others wait while it is compiled.
const MOST_SOURCE: usize = 64 << 10;

#[derive(Debug, Default)]
pub(super) struct Scripts {
    /// The scripts that this node knows, by their SHA-1.
    sources: Arc<Latest<String, Bytes>>,
    /// It is made for the first script.
    sandbox: Option<Sandbox>,
    /// Whether they run on a thread of their own.
    are_long: bool,
}

fn sha1(bytes: &[u8]) -> String {
    sha1_smol::Sha1::from(bytes).digest().to_string()
}

impl Scripts {
    pub(super) fn for_job(&self) -> Scripts {
        Scripts { sources: self.sources.clone(), sandbox: None, are_long: true }
    }

    fn take_sandbox(&mut self) -> Result<Sandbox, Failure> {
        let kept = self.sandbox.take().filter(|sandbox| !sandbox.is_large());
        kept.map_or_else(Sandbox::new, Ok).map_err(|error| format!("ERR Lua does not start: {error}").into())
    }

    /// Compiles a script and remembers it. Returns its SHA-1.
    fn load(&mut self, source: &[u8]) -> Result<String, Failure> {
        if source.len() > MOST_SOURCE {
            return Err(format!("ERR a script can have {MOST_SOURCE} bytes: pass data as arguments").into());
        }
        let sha = sha1(source);
        if self.sources.get(&sha).is_none() {
            let sandbox = self.take_sandbox()?;
            self.sandbox.insert(sandbox).compile(&sha, source)?;
            Arc::make_mut(&mut self.sources).put(sha.clone(), compact(&[source]), source.len());
        }
        Ok(sha)
    }
}

fn as_sha(word: &[u8]) -> String {
    String::from_utf8_lossy(word).to_ascii_lowercase()
}

pub(super) fn script(_: &mut Session, common: &mut Common, words: &[Bytes]) -> Result<Reply, Failure> {
    let scripts = &mut common.scripts;
    match (&words[1].to_ascii_lowercase()[..], &words[2..]) {
        (b"load", [source]) => scripts.load(source).map(Reply::bulk),
        (b"exists", shas @ [_, ..]) => Ok(Reply::Array(
            shas.iter().map(|sha| Reply::flag(scripts.sources.get(&as_sha(sha)).is_some())).collect(),
        )),
        (b"flush", [how]) if !how.eq_ignore_ascii_case(b"sync") && !how.eq_ignore_ascii_case(b"async") => {
            Err(SYNTAX.into())
        }
        (b"flush", [] | [_]) => {
            (scripts.sources, scripts.sandbox) = Default::default();
            Ok(Reply::OK)
        }
        (name @ (b"load" | b"exists" | b"flush"), _) => {
            Err(wrong_number(&format!("script|{}", name.escape_ascii())))
        }
        _ => Err(unknown_subcommand(words, "SCRIPT")),
    }
}

/// Carries out the command `name`: `eval`, `evalsha`, or one of them with `_ro`.
pub(super) fn eval(
    session: &mut Session,
    keys: &mut Transaction<'_>,
    name: &str,
    words: &[Bytes],
) -> Result<Reply, Failure> {
    let count = usize::try_from(integer(&words[2]).ok_or(NOT_AN_INTEGER)?)
        .map_err(|_| "ERR Number of keys can't be negative")?;
    let arguments = words[3..]
        .split_at_checked(count)
        .ok_or("ERR Number of keys can't be greater than number of args")?;
    let scripts = &mut keys.common.scripts;
    let sha = if name.starts_with("evalsha") { as_sha(&words[1]) } else { scripts.load(&words[1])? };
    let source = scripts.sources.get(&sha).ok_or("NOSCRIPT No matching script. Please use EVAL.")?.clone();
    let (mut sandbox, is_long) = (scripts.take_sandbox()?, scripts.are_long);
    let limits = if is_long { Limits::LONG } else { Limits::SHORT };
    let (clock, seed) = (keys.common.settings.clock, keys.common.draw());
    let database = session.space.database;
    let result = keys.all_or_nothing(|keys| {
        let function = sandbox.compile(&sha, &source)?;
        let mut calls = Calls {
            may_write: !name.ends_with("_ro"),
            has_written: false,
            listings: keys.listings,
            fatal: None,
        };
        let end = sandbox
            .run(&function, arguments, (limits, clock, seed), |words| calls.call(session, keys, words));
        match (calls.fatal, end) {
            (Some(why), _) => Err(why.into()),
            (_, ScriptOutcome::Returned(reply)) => Ok(reply),
            (_, ScriptOutcome::Failed(why)) => Err(format!("{why} script: {sha}").into()),
            (_, ScriptOutcome::Exceeded(limit)) => {
                keys.is_long |= !is_long;
                Err(format!("ERR the script was ended without any effect: it takes more than {limit}").into())
            }
        }
    });
    session.space.database = database;
    keys.common.scripts.sandbox = Some(sandbox);
    result
}

/// The commands of one run.
struct Calls {
    may_write: bool,
    has_written: bool,
    /// How often the request had looked at all keys before the script.
    listings: usize,
    /// An error that the script cannot catch.
    fatal: Option<&'static str>,
}

impl Calls {
    fn call(
        &mut self,
        session: &mut Session,
        keys: &mut Transaction<'_>,
        words: &[Bytes],
    ) -> Result<Reply, Failure> {
        self.fatal.map_or(Ok(()), Err)?;
        let name = words.first().ok_or("ERR Please specify at least one argument for this redis lib call")?;
        command::find(name).ok_or_else(|| {
            format!(
                "ERR Unknown Redis command called from script: {}",
                name[..name.len().min(32)].escape_ascii()
            )
        })?;
        let command =
            command::of(words).map_err(|_| "ERR Wrong number of args calling Redis command from script")?;
        if !(matches!(command.run, Run::Read(_))
            || command.writes()
            || ["echo", "ping", "select", "time"].contains(&command.name))
        {
            return Err("ERR This Redis command is not allowed from script".into());
        }
        if command.writes() && !self.may_write {
            return Err("ERR Write commands are not allowed from read-only scripts.".into());
        }
        self.has_written |= command.writes();
        let reply = session.run(command, words, keys);
        if self.has_written && keys.listings > self.listings {
            self.fatal = Some(
                "ERR a script that writes cannot use KEYS, SCAN, DBSIZE, RANDOMKEY or FLUSHDB: find the keys first, and pass them to it",
            );
        } else if self.has_written && keys.bytes() > 2 * keys.common.settings.max_batch() {
            self.fatal =
                Some("ERR the keys and changes of the script take too many bytes: change less at once");
        }
        self.fatal.map_or(reply, |why| Err(why.into()))
    }
}
