//! `cjson.encode` and `cjson.decode`.

mod decode;

use alloc::format;
use alloc::string::ToString;
use alloc::vec::Vec;

use mlua::{Error, Lua, LuaString, Result, Table, Value};

use super::meter::{Meter, metered};
use super::values::MAX_DEPTH;
pub(super) use decode::decode;

pub(super) fn encode(lua: &Lua, value: Value) -> Result<LuaString> {
    metered(lua, |meter| {
        let mut text = Vec::new();
        write(meter, value, 0, &mut text)?;
        meter.string(&text)
    })
}

fn cannot(what: &str) -> Error {
    Error::runtime(format!("Cannot serialise {what}"))
}

fn write(meter: &mut Meter<'_>, value: Value, depth: usize, to: &mut Vec<u8>) -> Result<()> {
    meter.spend_copying(4, 24)?;
    match value {
        Value::Nil | Value::LightUserData(_) => to.extend(b"null"),
        Value::Boolean(truth) => to.extend(if truth { "true" } else { "false" }.bytes()),
        Value::Number(number) if !number.is_finite() => {
            return Err(cannot("number: must not be NaN or Inf"));
        }
        // Lua prints 14 digits.
        Value::Integer(number) if number.unsigned_abs().checked_ilog10() < Some(14) => {
            to.extend_from_slice(number.to_string().as_bytes());
        }
        Value::Integer(_) | Value::Number(_) => {
            to.extend_from_slice(&meter.lua.unpack::<LuaString>(value)?.as_bytes())
        }
        Value::String(text) => quote(meter, &text.as_bytes(), to)?,
        Value::Table(_) if depth == MAX_DEPTH => return Err(cannot("table: excessive nesting")),
        Value::Table(table) => write_table(meter, &table, depth + 1, to)?,
        other => return Err(cannot(&format!("{}: type not supported", other.type_name()))),
    }
    Ok(())
}

/// Writes an array if all keys are positive integers, and otherwise an object.
fn write_table(meter: &mut Meter<'_>, table: &Table, depth: usize, to: &mut Vec<u8>) -> Result<()> {
    let (mut count, mut last, mut is_written) = (0, Some(0), false);
    to.push(b'{');
    table.for_each(|key: Value, value: Value| {
        count += 1;
        last = last.zip(key.as_usize().filter(|key| *key > 0)).map(|(last, key)| key.max(last));
        // Most objects show by their first key what they are, and need no second pass.
        is_written |= count == 1 && last.is_none();
        if is_written { write_field(meter, key, value, depth, to) } else { meter.spend(1) }
    })?;
    let end = match last {
        Some(last) if last > 10 && last > 2 * count => {
            return Err(cannot("table: excessively sparse array"));
        }
        Some(last @ 1..) => {
            to.pop();
            to.push(b'[');
            (1..=last).try_for_each(|key| {
                write(meter, table.raw_get(key)?, depth, to).map(|()| to.push(b','))
            })?;
            b']'
        }
        _ if is_written => b'}',
        _ => {
            table.for_each(|key, value| write_field(meter, key, value, depth, to)).map(|()| b'}')?
        }
    };
    to.pop_if(|last| *last == b',');
    to.push(end);
    Ok(())
}

fn write_field(
    meter: &mut Meter<'_>,
    key: Value,
    value: Value,
    depth: usize,
    to: &mut Vec<u8>,
) -> Result<()> {
    let key = meter
        .lua
        .coerce_string(key)?
        .ok_or_else(|| cannot("table: a key must be a number or string"))?;
    quote(meter, &key.as_bytes(), to)?;
    to.push(b':');
    write(meter, value, depth, to).map(|()| to.push(b','))
}

/// Strings of Lua are bytes, which need not be UTF-8.
fn quote(meter: &mut Meter<'_>, mut text: &[u8], to: &mut Vec<u8>) -> Result<()> {
    meter.spend_copying(text.len() / 2, 6 * text.len())?;
    to.push(b'"');
    while let Some(at) =
        text.iter().position(|byte| matches!(byte, b'"' | b'\\' | b'/') || byte.is_ascii_control())
    {
        to.extend_from_slice(&text[..at]);
        match b"\"\\/\x08\x0c\n\r\t".iter().position(|special| *special == text[at]) {
            Some(place) => to.extend([b'\\', b"\"\\/bfnrt"[place]]),
            None => to.extend(format!("\\u{:04x}", text[at]).bytes()),
        }
        text = &text[at + 1..];
    }
    to.extend_from_slice(text);
    to.push(b'"');
    Ok(())
}
