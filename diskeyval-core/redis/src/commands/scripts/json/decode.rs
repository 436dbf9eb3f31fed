//! `cjson.decode`. Unlike a parser of standard JSON, it takes strings of any bytes, and reads
//! numbers as `tonumber` does.

use alloc::format;
use alloc::vec::Vec;

use mlua::{Error, Lua, LuaString, Result, Value};

use super::super::meter::{Meter, PORTION, metered};
use super::super::values::MAX_DEPTH;

/// The most bytes that Lua takes for an item of an array, and for a field of an object.
const ITEM: usize = 16;
const FIELD: usize = 40;

pub(in super::super) fn decode(lua: &Lua, text: LuaString) -> Result<Value> {
    let text = &text.as_bytes()[..];
    metered(lua, |meter| {
        meter.spend_copying(text.len() / 2, text.len())?;
        let mut reader = Reader { meter, text, at: 0 };
        let value = reader.value(0)?;
        reader.skip_space();
        if reader.at < text.len() { Err(reader.expected("the end")) } else { Ok(value) }
    })
}

struct Reader<'r, 'l> {
    meter: &'r mut Meter<'l>,
    text: &'r [u8],
    at: usize,
}

impl<'r> Reader<'r, '_> {
    fn expected(&self, what: &str) -> Error {
        Error::runtime(format!(
            "Expected {what} but found invalid token at character {}",
            self.at + 1
        ))
    }

    fn take_while(&mut self, is_taken: impl Fn(&u8) -> bool) -> &'r [u8] {
        let start = self.at;
        self.at += self.text[start..].iter().take_while(|byte| is_taken(byte)).count();
        &self.text[start..self.at]
    }

    fn skip_space(&mut self) {
        self.take_while(|byte| matches!(byte, b' ' | b'\t' | b'\r' | b'\n'));
    }

    /// Takes these bytes if they come next.
    fn take<const LEN: usize>(&mut self, bytes: &[u8; LEN]) -> bool {
        let is_next = self.text[self.at..].first_chunk() == Some(bytes);
        self.at += if is_next { LEN } else { 0 };
        is_next
    }

    fn take_after_space(&mut self, sign: u8) -> bool {
        self.skip_space();
        self.take(&[sign])
    }

    fn value(&mut self, depth: usize) -> Result<Value> {
        self.meter.spend(4)?;
        self.skip_space();
        if self.take(b"\"") {
            self.string()
        } else if self.take(b"[") {
            self.table(b']', depth)
        } else if self.take(b"{") {
            self.table(b'}', depth)
        } else {
            self.word()
        }
    }

    /// Reads `true`, `false`, `null` or a number.
    fn word(&mut self) -> Result<Value> {
        let start = self.at;
        let value = match self
            .take_while(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'+' | b'-' | b'.'))
        {
            b"true" => Some(Value::Boolean(true)),
            b"false" => Some(Value::Boolean(false)),
            b"null" => Some(Value::NULL),
            [] | [b'.', ..] => None,
            word => match core::str::from_utf8(word).ok().and_then(|word| word.parse().ok()) {
                Some(decimal) => Some(Value::Number(decimal)),
                None => self
                    .meter
                    .lua
                    .coerce_number(Value::String(self.meter.string(word)?))?
                    .map(Value::Number),
            },
        };
        value.ok_or_else(|| {
            self.at = start;
            self.expected("value")
        })
    }

    /// Reads the rest of an array or an object, up to its closing sign.
    fn table(&mut self, end: u8, depth: usize) -> Result<Value> {
        if depth == MAX_DEPTH {
            return Err(Error::runtime(format!(
                "Found too many nested data structures at character {}",
                self.at
            )));
        }
        let (table, mut count) = (self.meter.lua.create_table()?, 0_usize);
        if self.take_after_space(end) {
            return Ok(Value::Table(table));
        }
        loop {
            if count >= PORTION && count.is_power_of_two() {
                // Lua doubles a full table. The former fields of an object stay until they are
                // moved.
                self.meter.check_room(count * if end == b']' { ITEM } else { 2 * FIELD })?;
            }
            count += 1;
            if end == b']' {
                table.raw_seti(count, self.value(depth + 1)?)?;
            } else {
                let key = if self.take_after_space(b'"') {
                    self.string()?
                } else {
                    return Err(self.expected("object key string"));
                };
                if !self.take_after_space(b':') {
                    return Err(self.expected("colon"));
                }
                table.raw_set(key, self.value(depth + 1)?)?;
            }
            if self.take_after_space(end) {
                return Ok(Value::Table(table));
            }
            if !self.take(b",") {
                return Err(self.expected("comma or the end of the table"));
            }
        }
    }

    /// Reads the rest of a string, after its first quote.
    fn string(&mut self) -> Result<Value> {
        let mut string = Vec::new();
        loop {
            let plain = self.take_while(|byte| !matches!(byte, b'"' | b'\\' | 0));
            let has_ended = self.take(b"\"");
            if has_ended && string.is_empty() {
                return self.meter.string(plain).map(Value::String);
            }
            string.extend_from_slice(plain);
            if has_ended {
                return self.meter.string(&string).map(Value::String);
            }
            let escaped =
                self.escape().ok_or_else(|| self.expected("an escape or the end of the string"))?;
            string.extend_from_slice(escaped.encode_utf8(&mut [0; 4]).as_bytes());
        }
    }

    fn escape(&mut self) -> Option<char> {
        let Some(first) = self.code_unit() else {
            let mut short = b"\"\\/bfnrt".iter().zip("\"\\/\x08\x0c\n\r\t".chars());
            return short.find(|(sign, _)| self.take(&[b'\\', **sign])).map(|(_, escaped)| escaped);
        };
        let second = if (0xd800..0xdc00).contains(&first) { self.code_unit() } else { None };
        char::decode_utf16([first].into_iter().chain(second)).next()?.ok()
    }

    /// Takes `\u` and four hexadecimal digits, if they come next.
    fn code_unit(&mut self) -> Option<u16> {
        let digits = self.text[self.at..]
            .strip_prefix(b"\\u")?
            .get(..4)
            .filter(|digits| digits.iter().all(u8::is_ascii_hexdigit))?;
        self.at += 6;
        u16::from_str_radix(core::str::from_utf8(digits).ok()?, 16).ok()
    }
}
