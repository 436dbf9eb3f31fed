//! A Lua interpreter in which scripts reach nothing but their commands, and leave nothing for the
//! next one. `sandbox.lua` has what they see.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use bytes::Bytes;
use mlua::chunk::ChunkMode;
use mlua::{
    Error, Function, HookTriggers, Lua, LuaOptions, LuaString, StdLib, Table, Value, Variadic,
    VmState,
};

use super::budget::{Budget, Exceeded, charge};
use super::numbers::{self, Random};
use super::{bits, integers, json, searches, sha1, values};
use crate::REDIS_VERSION;
use crate::log::log;
use crate::protocol::{Failure, Outcome, Reply, Version};

/// After so many instructions, the budget is checked. A single one can copy all the memory that a
/// script has.
const CHECK_EVERY: u16 = 100;

/// What a line in the log costs.
const LOG_STEPS: usize = 10_000;

/// With more compiled scripts or more memory, a new interpreter takes over.
const MAX_COMPILED: usize = 1000;
const MAX_KEPT_BYTES: usize = 8 << 20;

#[derive(Debug)]
pub(super) struct Sandbox {
    lua: Lua,
    /// The globals of scripts, and the function that runs one.
    globals: Table,
    run: Function,
    compiled: BTreeMap<String, Function>,
}

pub(super) enum ScriptOutcome {
    Returned(Reply),
    Failed(String),
    Exceeded(Exceeded),
}

/// The commands of the server, as a script calls them.
pub(super) trait Commands {
    fn call(&mut self, words: &[Bytes]) -> Outcome;
    /// Returns 1 if the user may send a command, and otherwise 0.
    fn is_allowed(&self, words: &[Bytes]) -> Outcome;
}

/// Returns the text of an error. A lack of memory exhausts the budget.
fn describe(lua: &Lua, error: &Error) -> String {
    match error {
        Error::CallbackError { cause, .. } => describe(lua, cause),
        Error::MemoryError(_) => {
            charge(lua, 0, usize::MAX).err().iter().map(Error::to_string).collect()
        }
        Error::RuntimeError(text) | Error::SyntaxError { message: text, .. } => {
            text.lines().take(1).collect()
        }
        other => other.to_string(),
    }
}

/// Returns the functions that `sandbox.lua` builds on.
fn natives(lua: &Lua) -> mlua::Result<Table> {
    let natives = lua.create_table()?;
    natives.set("charge", lua.create_function(|lua, steps: usize| charge(lua, steps, 0))?)?;
    let caught = |lua: &Lua, error: Value| {
        let error = match error {
            Value::Error(error) => Value::String(lua.create_string(describe(lua, &error))?),
            error => error,
        };
        let lacks_memory = error.as_string().is_some_and(|text| *text == "not enough memory");
        charge(lua, 1, if lacks_memory { usize::MAX } else { 0 }).map(|()| error)
    };
    natives.set("caught", lua.create_function(caught)?)?;
    let sha1hex = |lua: &Lua, text: LuaString| {
        charge(lua, text.as_bytes().len() / 4, 0).map(|()| sha1(&text.as_bytes()))
    };
    natives.set("sha1hex", lua.create_function(sha1hex)?)?;
    let log = |lua: &Lua, (level, text): (i64, LuaString)| {
        let text = text.as_bytes();
        let text = text[..text.len().min(1000)].escape_ascii();
        charge(lua, LOG_STEPS, 0).map(|()| match level {
            ..=1 => log!(debug, "a Redis script says: {text}"),
            2 => log!(info, "a Redis script says: {text}"),
            _ => log!(warn, "a Redis script says: {text}"),
        })
    };
    natives.set("log", lua.create_function(log)?)?;
    natives.set("find", lua.create_function(searches::find)?)?;
    natives.set("match", lua.create_function(searches::capture)?)?;
    natives.set("next_matches", lua.create_function(searches::next_matches)?)?;
    natives.set("replace", lua.create_function(searches::replace)?)?;
    natives.set("encode", lua.create_function(json::encode)?)?;
    natives.set("decode", lua.create_function(json::decode)?)?;
    natives.set("seed", lua.create_function(numbers::seed)?)?;
    natives.set("draw", lua.create_function(numbers::draw)?)?;
    natives.set("bit", bits::library(lua)?)?;
    natives.set("version", REDIS_VERSION)?;
    natives.set("null", Value::NULL)?;
    Ok(natives)
}

impl Sandbox {
    pub(super) fn new() -> mlua::Result<Sandbox> {
        let lua =
            Lua::new_with(StdLib::TABLE | StdLib::STRING | StdLib::MATH, LuaOptions::default())?;
        if size_of::<core::ffi::c_long>() < size_of::<i64>() {
            integers::widen(&lua)?;
        }
        let (globals, run) =
            lua.load(include_str!("sandbox.lua")).set_name("=library").call(natives(&lua)?)?;
        let often = HookTriggers::new().every_nth_instruction(CHECK_EVERY.into());
        lua.set_global_hook(often, |lua, _| {
            charge(lua, CHECK_EVERY.into(), 0).map(|()| VmState::Continue)
        })?;
        Ok(Sandbox { lua, globals, run, compiled: BTreeMap::new() })
    }

    pub(super) fn is_large(&self) -> bool {
        self.compiled.len() > MAX_COMPILED || self.lua.used_memory() > MAX_KEPT_BYTES
    }

    pub(super) fn compile(&mut self, sha: &str, source: &[u8]) -> Result<Function, Failure> {
        if let Some(function) = self.compiled.get(sha) {
            return Ok(function.clone());
        }
        // The space keeps Lua from taking it for bytecode, which it does not verify.
        let chunk = self
            .lua
            .load([b" ", source].concat())
            .set_name("@user_script")
            .set_mode(ChunkMode::Text);
        // The parser of Lua 5.1 holds strings that the collector does not know of.
        self.lua.gc_stop();
        let compiled = chunk.set_environment(self.globals.clone()).into_function();
        self.lua.gc_restart();
        let function = compiled.map_err(|error| {
            format!("ERR Error compiling script (new function): {}", describe(&self.lua, &error))
        })?;
        self.compiled.insert(sha.into(), function.clone());
        Ok(function)
    }

    /// Runs a script with its `KEYS` and `ARGV`, its budget, and the seed of its random numbers.
    pub(super) fn run(
        &self,
        script: &Function,
        (keys, arguments): (&[Bytes], &[Bytes]),
        (budget, seed): (Budget, u64),
        commands: &mut impl Commands,
    ) -> ScriptOutcome {
        let (lua, max_bytes) = (&self.lua, budget.max_bytes());
        lua.set_app_data(budget);
        lua.set_app_data(Random::seeded(seed));
        let version = |number: u8| if number == 3 { Version::Three } else { Version::Two };
        // Without a version of the protocol, the script only asks whether it may send the command.
        let command = |lua: &Lua, (protocol, words): (Option<u8>, Variadic<Value>)| {
            let words: Option<Vec<Bytes>> =
                words.iter().map(|word| values::word(lua, word)).collect::<mlua::Result<_>>()?;
            let outcome = match (words, protocol) {
                (None, _) => {
                    Err("ERR Lua redis lib command arguments must be strings or integers".into())
                }
                (Some(words), None) => commands.is_allowed(&words),
                (Some(words), Some(_)) => commands.call(&words),
            };
            values::to_lua(
                lua,
                outcome.unwrap_or_else(Reply::Error),
                version(protocol.unwrap_or(2)),
            )
        };
        let list = |words: &[Bytes]| {
            values::list(lua, words.iter().cloned().map(Reply::Bulk), Version::Two)
        };
        let end = lua.scope(|scope| {
            let command = scope.create_function_mut(command)?;
            lua.set_memory_limit(lua.used_memory() + max_bytes)?;
            let ended = list(keys)
                .and_then(|keys| self.run.call((script, command, keys, list(arguments)?)));
            lua.set_memory_limit(0)?;
            match ended? {
                (Some(protocol), value) => {
                    values::reply(lua, &value, version(protocol), 0).map(ScriptOutcome::Returned)
                }
                (None, Value::String(why)) => Ok(ScriptOutcome::Failed(why.to_string_lossy())),
                (None, _) => Err(Error::runtime("the script has failed")),
            }
        });
        let end = end.unwrap_or_else(|error| {
            ScriptOutcome::Failed(format!("ERR {}", describe(lua, &error)))
        });
        lua.remove_app_data::<Budget>()
            .and_then(|budget| budget.exceeded)
            .map_or(end, ScriptOutcome::Exceeded)
    }
}
