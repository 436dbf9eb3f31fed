//! Converts between replies and values of Lua, as Redis does.

use alloc::string::{String, ToString};
use alloc::vec::Vec;

use bytes::Bytes;
use mlua::{Error, IntoLua, Lua, Result, Table, Value};

use super::budget::charge;
use super::numbers;
use crate::protocol::{Reply, Typed, Version};

/// How deeply tables can be nested in a reply or in JSON.
pub(super) const MAX_DEPTH: usize = 100;

/// What a value takes outside of Lua besides its text, in bytes.
pub(super) const VALUE: usize = 64;

/// Returns a string or a number as an argument of a command, or `None` for other values.
pub(super) fn word(lua: &Lua, value: &Value) -> Result<Option<Bytes>> {
    let word = match value {
        Value::String(text) => Bytes::copy_from_slice(&text.as_bytes()),
        Value::Integer(number) if number.unsigned_abs() < 1 << 30 => number.to_string().into(),
        Value::Integer(_) | Value::Number(_) => numbers::text(lua.convert(value)?).into(),
        _ => return Ok(None),
    };
    charge(lua, 10, VALUE + word.len()).map(|()| Some(word))
}

pub(super) fn list(
    lua: &Lua,
    items: impl IntoIterator<Item = Reply>,
    version: Version,
) -> Result<Value> {
    let places = (1..).map(Reply::Integer);
    table(lua, places.zip(items).map(|(place, item)| (place, Some(item))), version)
}

/// Returns a table of keys with their values. A key without a value gets `true`.
fn table(
    lua: &Lua,
    pairs: impl Iterator<Item = (Reply, Option<Reply>)>,
    version: Version,
) -> Result<Value> {
    let table = lua.create_table()?;
    for (key, value) in pairs {
        charge(lua, 1, 0)?;
        let value = value.map_or(Ok(Value::Boolean(true)), |value| to_lua(lua, value, version))?;
        table.raw_set(to_lua(lua, key, version)?, value)?;
    }
    Ok(Value::Table(table))
}

/// Returns a table with one field, which names the type of a reply.
fn tagged(lua: &Lua, tag: &str, value: impl IntoLua) -> Result<Value> {
    lua.create_table_from([(tag, value)]).map(Value::Table)
}

/// Returns the reply to a command, in the version of the protocol that the script has chosen.
pub(super) fn to_lua(lua: &Lua, reply: Reply, version: Version) -> Result<Value> {
    match (reply, version) {
        (Reply::Simple(word), _) => tagged(lua, "ok", word),
        (Reply::Error(why), _) => tagged(lua, "err", &*why),
        (Reply::Integer(number), _) => lua.pack(number),
        (Reply::Bulk(text), _) => lua.create_string(text).map(Value::String),
        (Reply::Typed(_), _) => Err(Error::runtime("only scripts return such a reply")),
        (Reply::Text(text), Version::Two) => lua.pack(text),
        (Reply::Text(text), Version::Three) => tagged(
            lua,
            "verbatim_string",
            lua.create_table_from([("format", "txt"), ("string", &text)])?,
        ),
        (Reply::Null | Reply::NullArray, Version::Two) => Ok(Value::Boolean(false)),
        (Reply::Null | Reply::NullArray, Version::Three) => Ok(Value::Nil),
        (Reply::Set(items), Version::Three) => {
            tagged(lua, "set", table(lua, items.into_iter().map(|item| (item, None)), version)?)
        }
        (
            Reply::Array(items) | Reply::Set(items) | Reply::Push(items) | Reply::Several(items),
            _,
        ) => list(lua, items, version),
        (Reply::Map(pairs), Version::Two) => {
            list(lua, pairs.into_iter().flat_map(<[Reply; 2]>::from), version)
        }
        (Reply::Map(pairs), Version::Three) => tagged(
            lua,
            "map",
            table(lua, pairs.into_iter().map(|(key, value)| (key, Some(value))), version)?,
        ),
    }
}

/// Returns the reply that a script means by a value.
pub(super) fn reply(lua: &Lua, value: &Value, version: Version, depth: usize) -> Result<Reply> {
    charge(lua, 1, VALUE)?;
    Ok(match value {
        Value::Boolean(truth) if version == Version::Three => Reply::Typed(Typed::Boolean(*truth)),
        Value::Boolean(true) => Reply::Integer(1),
        Value::Integer(_) => Reply::Integer(lua.convert(value)?),
        #[expect(clippy::cast_possible_truncation, reason = "Redis drops the fraction, too")]
        Value::Number(number) => Reply::Integer(*number as i64),
        Value::Table(_) if depth == MAX_DEPTH => {
            return Err(Error::runtime("the reply is nested too deeply"));
        }
        Value::Table(table) => {
            table_reply(lua, table, &|value| reply(lua, &value, version, depth + 1))?
        }
        other => Reply::optional(word(lua, other)?),
    })
}

/// Returns the reply that a field of a table names, or else an array. `inner` converts the values
/// in the table.
fn table_reply(lua: &Lua, table: &Table, inner: &dyn Fn(Value) -> Result<Reply>) -> Result<Reply> {
    let text = |table: &Table, field: &str| match table.raw_get(field)? {
        text @ Value::String(_) => word(lua, &text),
        _ => Ok(None),
    };
    if let Some(why) = text(table, "err")? {
        return Ok(Reply::Error(String::from_utf8_lossy(&why).into_owned().into()));
    }
    if let Some(status) = text(table, "ok")? {
        return Ok(Reply::Typed(Typed::Status(status)));
    }
    if let number @ (Value::Integer(_) | Value::Number(_)) = table.raw_get("double")? {
        return Ok(Reply::Typed(Typed::Double(word(lua, &number)?.unwrap_or_default())));
    }
    if let Some(digits) = text(table, "big_number")? {
        return Ok(Reply::Typed(Typed::BigNumber(digits)));
    }
    if let Value::Table(verbatim) = table.raw_get("verbatim_string")?
        && let (Some(format), Some(text)) = (text(&verbatim, "format")?, text(&verbatim, "string")?)
    {
        let format = core::array::from_fn(|place| format.get(place).copied().unwrap_or(b' '));
        return Ok(Reply::Typed(Typed::Verbatim(format, text)));
    }
    if let Value::Table(map) = table.raw_get("map")? {
        let pair = |pair: Result<(Value, Value)>| {
            pair.and_then(|(key, value)| Ok((inner(key)?, inner(value)?)))
        };
        return map.pairs().map(pair).collect::<Result<_>>().map(Reply::Map);
    }
    if let Value::Table(set) = table.raw_get("set")? {
        return set
            .pairs::<Value, Value>()
            .map(|pair| inner(pair?.0))
            .collect::<Result<_>>()
            .map(Reply::Set);
    }
    table.sequence_values().map(|item| inner(item?)).collect::<Result<Vec<_>>>().map(Reply::Array)
}
