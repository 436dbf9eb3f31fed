//! `cjson.encode` and `cjson.decode`.

mod decode;

use alloc::format;
use alloc::vec::Vec;

use mlua::{Error, Lua, LuaString, Result, Table, Value};

use super::budget::charge;
use super::values::MAX_DEPTH;
pub(super) use decode::decode;

pub(super) fn encode(lua: &Lua, value: Value) -> Result<LuaString> {
    let mut text = Vec::new();
    write(lua, value, 0, &mut text)?;
    lua.create_string(text)
}

fn cannot(what: &str) -> Error {
    Error::runtime(format!("Cannot serialise {what}"))
}

fn write(lua: &Lua, value: Value, depth: usize, to: &mut Vec<u8>) -> Result<()> {
    charge(lua, 4, 24)?;
    match value {
        Value::Nil | Value::LightUserData(_) => to.extend(b"null"),
        Value::Boolean(truth) => to.extend(if truth { "true" } else { "false" }.bytes()),
        Value::Number(number) if !number.is_finite() => return Err(cannot("number: must not be NaN or Inf")),
        Value::Integer(_) | Value::Number(_) => to.extend(lua.unpack::<LuaString>(value)?.as_bytes().iter()),
        Value::String(text) => quote(lua, &text.as_bytes(), to)?,
        Value::Table(_) if depth == MAX_DEPTH => return Err(cannot("table: excessive nesting")),
        Value::Table(table) => write_table(lua, &table, depth + 1, to)?,
        other => return Err(cannot(&format!("{}: type not supported", other.type_name()))),
    }
    Ok(())
}

/// Writes an array if all keys are positive integers, and otherwise an object.
fn write_table(lua: &Lua, table: &Table, depth: usize, to: &mut Vec<u8>) -> Result<()> {
    let (mut count, mut last) = (0, Some(0));
    table.for_each(|key: Value, _: Value| {
        count += 1;
        last = last.zip(key.as_usize().filter(|key| *key > 0)).map(|(last, key)| key.max(last));
        charge(lua, 1, 0)
    })?;
    let end = match last {
        Some(last) if last > 10 && last > 2 * count => return Err(cannot("table: excessively sparse array")),
        Some(last @ 1..) => {
            to.push(b'[');
            (1..=last)
                .try_for_each(|key| write(lua, table.raw_get(key)?, depth, to).map(|()| to.push(b',')))?;
            b']'
        }
        _ => {
            to.push(b'{');
            table.for_each(|key: Value, value: Value| {
                let key = lua
                    .coerce_string(key)?
                    .ok_or_else(|| cannot("table: a key must be a number or string"))?;
                quote(lua, &key.as_bytes(), to)?;
                to.push(b':');
                write(lua, value, depth, to).map(|()| to.push(b','))
            })?;
            b'}'
        }
    };
    to.pop_if(|last| *last == b',');
    to.push(end);
    Ok(())
}

/// Strings of Lua are bytes, which need not be UTF-8.
fn quote(lua: &Lua, text: &[u8], to: &mut Vec<u8>) -> Result<()> {
    charge(lua, text.len() / 2, 6 * text.len())?;
    to.push(b'"');
    for byte in text {
        match b"\"\\/\x08\x0c\n\r\t".iter().position(|special| special == byte) {
            Some(place) => to.extend([b'\\', b"\"\\/bfnrt"[place]]),
            None if byte.is_ascii_control() => to.extend(format!("\\u{byte:04x}").bytes()),
            None => to.push(*byte),
        }
    }
    to.push(b'"');
    Ok(())
}
