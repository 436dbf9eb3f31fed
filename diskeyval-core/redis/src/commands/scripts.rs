//! `EVAL` and `SCRIPT`. A script runs on one node, in a transaction. Only its changes are
//! replicated.
//!
//! A script first runs between the requests of other clients, within narrow limits. If it exceeds
//! them, its request has had no effect, and begins again on another thread. There, a script that
//! takes too many steps or too much memory fails, as it would on every machine. If the time is over
//! instead, the whole request fails with `TRYAGAIN`.

mod bits;
mod budget;
mod integers;
mod json;
mod meter;
mod numbers;
mod pattern;
mod sandbox;
mod searches;
mod shebang;
mod values;

use alloc::format;
use alloc::string::{String, ToString};

use bytes::Bytes;
use diskeyval_proto::internal::compact;

use super::admission::Caller;
use super::call::{Call, Interrupt};
use super::shared::{CacheUpdate, Shared};
use super::table::{self, Command, Run};
use crate::protocol::{
    Failure, NOT_AN_INTEGER, Outcome, Reply, integer, unknown_subcommand, wrong_number,
};
use budget::{Budget, Exceeded, Limits};
use sandbox::{Commands, Sandbox, ScriptOutcome};
use shebang::Source;

/// The longest script in bytes. Other clients wait while it is compiled.
const MAX_SOURCE: usize = 64 << 10;

/// The Lua interpreter of a thread. It is made for the first script.
#[derive(Debug, Default)]
pub(super) struct Interpreter(Option<Sandbox>);

impl Interpreter {
    fn take(&mut self) -> Result<Sandbox, Failure> {
        let kept = self.0.take().filter(|sandbox| !sandbox.is_large());
        kept.map_or_else(Sandbox::new, Ok)
            .map_err(|error| format!("ERR Lua does not start: {error}").into())
    }
}

fn sha1(bytes: &[u8]) -> String {
    sha1_smol::Sha1::from(bytes).digest().to_string()
}

fn as_sha(word: &[u8]) -> String {
    String::from_utf8_lossy(word).to_ascii_lowercase()
}

/// Compiles a script and remembers it. Returns its SHA-1.
fn load(shared: &mut Shared, caller: &Caller, text: &[u8]) -> Result<String, Failure> {
    if text.len() > MAX_SOURCE {
        return Err(
            format!("ERR a script can have {MAX_SOURCE} bytes: pass data as arguments").into()
        );
    }
    let sha = sha1(text);
    if shared.scripts.get(&sha).is_none() {
        let (source, sandbox) = (Source::parse(text)?, shared.interpreter.take()?);
        shared.interpreter.0.insert(sandbox).compile(&sha, source.body)?;
        shared.update_cache(caller.id, CacheUpdate::Script(sha.clone(), compact(&[text])));
    }
    Ok(sha)
}

pub(super) fn script(shared: &mut Shared, caller: &mut Caller, words: &[Bytes]) -> Outcome {
    let is_mode =
        |word: &Bytes| word.eq_ignore_ascii_case(b"sync") || word.eq_ignore_ascii_case(b"async");
    match (&words[1].to_ascii_lowercase()[..], &words[2..]) {
        (b"load", [source]) => load(shared, caller, source).map(Reply::bulk),
        (b"exists", shas @ [_, ..]) => Ok(Reply::Array(
            shas.iter()
                .map(|sha| Reply::flag(shared.scripts.get(&as_sha(sha)).is_some()))
                .collect(),
        )),
        (b"flush", mode @ ([] | [_])) if mode.iter().all(is_mode) => {
            caller.check_admin("script|flush")?;
            shared.update_cache(caller.id, CacheUpdate::FlushScripts);
            Ok(Reply::OK)
        }
        (b"flush", _) => Err("ERR SCRIPT FLUSH only support SYNC|ASYNC option".into()),
        (name @ (b"load" | b"exists"), _) => {
            Err(wrong_number(&format!("script|{}", name.escape_ascii())))
        }
        _ => Err(unknown_subcommand(words, "SCRIPT")),
    }
}

/// Carries out the command `name`: `eval`, `evalsha`, or one of them with `_ro`.
pub(super) fn eval(call: &mut Call<'_>, name: &str, words: &[Bytes]) -> Outcome {
    let count = usize::try_from(integer(&words[2]).ok_or(NOT_AN_INTEGER)?)
        .map_err(|_| "ERR Number of keys can't be negative")?;
    let arguments = words[3..]
        .split_at_checked(count)
        .ok_or("ERR Number of keys can't be greater than number of args")?;
    let sha = if name.starts_with("evalsha") {
        as_sha(&words[1])
    } else {
        load(call.shared, &call.caller, &words[1])?
    };
    let text = call
        .shared
        .scripts
        .get(&sha)
        .ok_or("NOSCRIPT No matching script. Please use EVAL.")?
        .clone();
    let (source, is_read_only) = (Source::parse(&text)?, name.ends_with("_ro"));
    if is_read_only && source.may_write == Some(true) {
        return Err("ERR Can not execute a script with write flag using *_ro command.".into());
    }
    let mut sandbox = call.shared.interpreter.take()?;
    let function = sandbox.compile(&sha, source.body)?;
    let has_thread = call.shared.updates_of_job.is_some();
    let limits = if has_thread { Limits::LONG } else { Limits::SHORT };
    let clock = call.shared.settings.clock.clone();
    // All scripts of a request share its time.
    let deadline = clock
        .map(|clock| (*call.script_start.get_or_insert_with(|| clock.now()) + limits.time, clock));
    let (budget, seed) = (Budget::new(limits, deadline), call.shared.draw());

    let (savepoint, database) = (call.keys.begin_script(), call.caller.keyspace.database);
    let may_write = !is_read_only && source.may_write != Some(false);
    let mut commands = ScriptCommands {
        listings: call.keys.listings,
        call,
        may_write,
        has_written: false,
        fatal: None,
    };
    let end = sandbox.run(&function, arguments, (budget, seed), &mut commands);
    let outcome = match (commands.fatal, end) {
        (Some(why), _) => Err(why),
        (_, ScriptOutcome::Returned(reply)) => Ok(reply),
        (_, ScriptOutcome::Failed(why)) => Err(format!("{why} script: {sha}").into()),
        (_, ScriptOutcome::Exceeded(limit)) => {
            call.interrupt = match limit {
                _ if !has_thread => Some(Interrupt::NeedsThread),
                Exceeded::Time => Some(Interrupt::OutOfTime),
                Exceeded::Steps(_) | Exceeded::Memory(_) => None,
            };
            Err(format!("ERR the script was ended without any effect: it takes more than {limit}")
                .into())
        }
    };
    call.keys.end_script(&savepoint, outcome.is_err());
    (call.caller.keyspace.database, call.shared.interpreter.0) = (database, Some(sandbox));
    outcome
}

/// Carries out the commands of one run of a script.
struct ScriptCommands<'c, 't> {
    call: &'c mut Call<'t>,
    may_write: bool,
    has_written: bool,
    /// How often the request had listed keys before the script.
    listings: usize,
    /// An error that the script cannot catch.
    fatal: Option<Failure>,
}

fn command_of(words: &[Bytes]) -> Result<&'static Command, Failure> {
    let name =
        words.first().ok_or("ERR Please specify at least one argument for this redis lib call")?;
    let name_start = name[..name.len().min(32)].escape_ascii();
    table::find(name)
        .ok_or_else(|| format!("ERR Unknown Redis command called from script: {name_start}"))?;
    table::of(words)
        .map_err(|_| "ERR Wrong number of args calling Redis command from script".into())
}

impl Commands for ScriptCommands<'_, '_> {
    fn call(&mut self, words: &[Bytes]) -> Outcome {
        self.fatal.clone().map_or(Ok(()), Err)?;
        let command = command_of(words)?;
        if matches!(command.run, Run::Script | Run::Server(_))
            || matches!(command.name, "script" | "config")
        {
            return Err("ERR This Redis command is not allowed from script".into());
        }
        if command.writes() && !self.may_write {
            return Err("ERR Write commands are not allowed from read-only scripts.".into());
        }
        self.has_written |= command.writes();
        let reply = self.call.run(command, words).map(|reply| match reply {
            // Lua prints a number with 14 digits, and revisions have 16 after a restore. Successive
            // fencing tokens would be equal.
            Reply::Integer(revision) if command.name == "revision" => {
                Reply::bulk(format!("{revision}"))
            }
            reply => reply,
        });
        if self.has_written && self.call.keys.listings > self.listings {
            self.fatal = Some(
                "ERR a script that writes cannot use KEYS, SCAN, DBSIZE, RANDOMKEY or FLUSHDB: \
                 find the keys first, and pass them to it"
                    .into(),
            );
        } else if self.has_written {
            self.fatal = self.call.keys.check_memory().err();
        }
        self.fatal.clone().map_or(reply, Err)
    }

    fn is_allowed(&self, words: &[Bytes]) -> Outcome {
        let refusal =
            self.call.caller.admit(command_of(words)?, words, self.call.keys.limits).err();
        Ok(Reply::flag(refusal.is_none_or(|why| !why.starts_with("NOPERM"))))
    }
}
