//! Converts between replies and values of Lua, as Redis does.

use alloc::string::ToString;
use alloc::vec::Vec;

use bytes::Bytes;
use mlua::{Error, Lua, Result, Value};

use super::super::reply::Reply;
use super::budget::charge;

/// How deeply tables can be nested in a reply or in JSON.
pub(super) const DEEPEST: usize = 100;

/// What a value takes outside of Lua besides its text, in bytes.
pub(super) const VALUE: usize = 64;

/// Returns an argument of a command, or `None` if it can be none.
pub(super) fn word(lua: &Lua, value: &Value) -> Result<Option<Bytes>> {
    let word = match value {
        Value::String(text) => Bytes::copy_from_slice(&text.as_bytes()),
        Value::Integer(number) => number.to_string().into(),
        Value::Number(number) => number.to_string().into(),
        _ => return Ok(None),
    };
    charge(lua, 10, VALUE + word.len()).map(|()| Some(word))
}

pub(super) fn list(lua: &Lua, items: impl IntoIterator<Item = Reply>) -> Result<Value> {
    let list = lua.create_table()?;
    for item in items {
        charge(lua, 1, 0)?;
        list.raw_push(to_lua(lua, item)?)?;
    }
    Ok(Value::Table(list))
}

/// Returns the reply to a command, as version 2 of the protocol has it.
pub(super) fn to_lua(lua: &Lua, reply: Reply) -> Result<Value> {
    let field =
        |name: &str, text: &[u8]| lua.create_table_from([(name, lua.create_string(text)?)]).map(Value::Table);
    match reply {
        Reply::Simple(word) => field("ok", word.as_bytes()),
        Reply::Status(word) => field("ok", &word),
        Reply::Error(why) => field("err", why.as_bytes()),
        Reply::Integer(number) => lua.pack(number),
        Reply::Bulk(text) => lua.create_string(text).map(Value::String),
        Reply::Text(text) => lua.pack(text),
        Reply::Null | Reply::NullArray => Ok(Value::Boolean(false)),
        Reply::Array(items) | Reply::Set(items) | Reply::Push(items) | Reply::Several(items) => {
            list(lua, items)
        }
        Reply::Map(pairs) => list(lua, pairs.into_iter().flat_map(<[Reply; 2]>::from)),
    }
}

/// Returns the reply that a script means by a value.
pub(super) fn reply(lua: &Lua, value: &Value, depth: usize) -> Result<Reply> {
    charge(lua, 1, VALUE)?;
    let text = |value: Value| if value.is_string() { word(lua, &value) } else { Ok(None) };
    Ok(match value {
        Value::Boolean(true) => Reply::Integer(1),
        Value::Integer(_) => Reply::Integer(lua.convert(value)?),
        #[expect(clippy::cast_possible_truncation, reason = "Redis drops the fraction, too")]
        Value::Number(number) => Reply::Integer(*number as i64),
        Value::Table(_) if depth == DEEPEST => return Err(Error::runtime("the reply is nested too deeply")),
        Value::Table(table) => match (text(table.raw_get("err")?)?, text(table.raw_get("ok")?)?) {
            (Some(why), _) => Reply::Error(alloc::string::String::from_utf8_lossy(&why).into_owned().into()),
            (_, Some(word)) => Reply::Status(word),
            _ => Reply::Array(
                table
                    .sequence_values()
                    .map(|item| reply(lua, &item?, depth + 1))
                    .collect::<Result<Vec<_>>>()?,
            ),
        },
        other => word(lua, other)?.map_or(Reply::Null, Reply::Bulk),
    })
}
