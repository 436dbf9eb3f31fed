//! Integers of 64 bits for `string.format` and `tonumber`. Lua 5.1 uses a `long` of C there, which
//! has 32 bits on Windows.
//!
//! Lua's option `LUA_USELONGLONG` does not cover `tonumber`, and a library cannot set it for the
//! programs that depend on it.
#![expect(
    clippy::disallowed_types,
    reason = "the numbers of Lua are floats, and only the results of a script are replicated"
)]

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use mlua::{Lua, LuaString, Result, Value, Variadic};

use super::budget::charge;

/// Lua's own functions still check the arguments.
const WRAPPERS: &str = "
    local format_integers, parse = ...
    local format, tonumber, floor = string.format, tonumber, math.floor
    function string.format(...) return format(format_integers(...)) end
    function _G.tonumber(...)
      local number, text, base = tonumber(...), ...
      if number and base and floor(base) ~= 10 then return parse(text, floor(base)) end
      return number
    end";

const FLAGS: &[u8] = b"-+ #0";

/// Replaces both functions.
pub(super) fn widen(lua: &Lua) -> Result<()> {
    let parse = |_: &Lua, (text, base): (LuaString, u32)| Ok(parse(&text.as_bytes(), base) as f64);
    let natives = (lua.create_function(format_integers)?, lua.create_function(parse)?);
    lua.load(WRAPPERS).set_name("=library").call(natives)
}

/// Returns the arguments of `string.format` with each integer as its text, and `%s` in its place in
/// the template.
fn format_integers(lua: &Lua, mut arguments: Variadic<Value>) -> Result<Variadic<Value>> {
    let Some((Value::String(template), values)) = arguments.split_first_mut() else {
        return Ok(arguments);
    };
    let given = template.as_bytes().to_vec();
    charge(lua, given.len() / 16 + values.len(), 0)?;
    let (mut rest, mut changed, mut values) = (&given[..], Vec::new(), values.iter_mut());
    while let Some(at) = rest.iter().position(|byte| *byte == b'%') {
        changed.extend_from_slice(&rest[..=at]);
        rest = &rest[at + 1..];
        let Some((conversion, after)) = Conversion::read(rest) else { break };
        let mut text = &rest[..rest.len() - after.len()];
        if text != b"%"
            && let Some(value) = values.next()
            && b"diouxX".contains(&conversion.letter)
            && let Some(number) = lua.coerce_number(value.clone())?
        {
            *value = Value::String(lua.create_string(conversion.print(number))?);
            text = b"s";
        }
        changed.extend_from_slice(text);
        rest = after;
    }
    changed.extend_from_slice(rest);
    *template = lua.create_string(changed)?;
    Ok(arguments)
}

/// What follows a `%` in a template.
struct Conversion<'t> {
    flags: &'t [u8],
    width: usize,
    precision: Option<usize>,
    letter: u8,
}

impl Conversion<'_> {
    /// Reads as many flags and digits as Lua allows, and a letter. Also returns the rest of the
    /// text.
    fn read(text: &[u8]) -> Option<(Conversion<'_>, &[u8])> {
        fn number(text: &[u8]) -> (usize, &[u8]) {
            let (digits, rest) =
                text.split_at(text.iter().take(2).take_while(|byte| byte.is_ascii_digit()).count());
            (digits.iter().fold(0, |sum, digit| sum * 10 + usize::from(digit - b'0')), rest)
        }
        let (flags, rest) =
            text.split_at(text.iter().take_while(|byte| FLAGS.contains(byte)).count());
        let (width, rest) = number(rest);
        let (precision, after) = rest.strip_prefix(b".").map(number).unzip();
        let (&letter, rest) = after.unwrap_or(rest).split_first()?;
        (flags.len() <= FLAGS.len())
            .then_some((Conversion { flags, width, precision, letter }, rest))
    }

    /// Prints the whole part of a number, as `printf` does.
    #[expect(clippy::cast_possible_truncation, reason = "Lua drops the fraction, too")]
    fn print(&self, number: f64) -> String {
        let has = |flag: u8| self.flags.contains(&flag);
        let signed = number as i64;
        let unsigned = if signed < 0 { signed.cast_unsigned() } else { number as u64 };
        let digits = match self.letter {
            _ if unsigned == 0 => String::new(),
            b'o' => format!("{unsigned:o}"),
            b'u' => format!("{unsigned}"),
            b'x' => format!("{unsigned:x}"),
            b'X' => format!("{unsigned:X}"),
            _ => format!("{}", signed.unsigned_abs()),
        };
        let digits = format!("{digits:0>0$}", self.precision.unwrap_or(1));
        let prefix = match self.letter {
            b'd' | b'i' if signed < 0 => "-",
            b'd' | b'i' if has(b'+') => "+",
            b'd' | b'i' if has(b' ') => " ",
            b'o' if has(b'#') && !digits.starts_with('0') => "0",
            b'x' if has(b'#') && unsigned != 0 => "0x",
            b'X' if has(b'#') && unsigned != 0 => "0X",
            _ => "",
        };
        let padding =
            |fill: &str| fill.repeat(self.width.saturating_sub(prefix.len() + digits.len()));
        if has(b'-') {
            [prefix, &digits, &padding(" ")].concat()
        } else if has(b'0') && self.precision.is_none() {
            [prefix, &padding("0"), &digits].concat()
        } else {
            [&padding(" "), prefix, &digits].concat()
        }
    }
}

/// Reads a number that Lua has found valid in this base, as `strtoull` does.
fn parse(text: &[u8], base: u32) -> u64 {
    let mut text = text.iter().take_while(|byte| **byte != 0);
    // Spaces, the sign and the `x` of `0x` are no digits.
    let mut digits = text.clone().filter_map(|byte| char::from(*byte).to_digit(base.clamp(2, 36)));
    match digits
        .try_fold(0_u64, |sum, digit| sum.checked_mul(base.into())?.checked_add(digit.into()))
    {
        Some(number) if text.any(|byte| *byte == b'-') => number.wrapping_neg(),
        Some(number) => number,
        None => u64::MAX,
    }
}

/// The reference is Lua itself, on a system with a `long` of 64 bits. Processors differ in how they
/// cast negative numbers.
#[cfg(all(test, target_os = "linux", target_arch = "x86_64"))]
mod tests {
    use mlua::IntoLuaMulti;
    use proptest::prelude::*;

    use super::*;

    /// Returns the result of a script without and with the replacements; `None` if it fails.
    fn results(script: &str, arguments: impl IntoLuaMulti + Copy) -> [Option<String>; 2] {
        let widened = Lua::new();
        widen(&widened).expect("it loads");
        [Lua::new(), widened].map(|lua| lua.load(script).call(arguments).ok())
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(1000))]

        #[test]
        fn integers_are_formatted_as_in_c(
            template in
                "(a?(%%)?%[-+ #0]{0,4}[0-9]{0,2}(\\.[0-9]{0,2})?[diouxXf]){1,2}|%[-0-9.%ds]{0,8}",
            number in prop_oneof![-2.0..2.0, -1e13..1e13, -9e18..9e18],
        ) {
            let [expected, found] =
                results("return string.format(...)", (template.as_str(), number, "1798400000123"));
            prop_assert_eq!(found, expected);
        }

        #[test]
        fn integers_are_read_as_in_c(
            text in " ?[-+]?(0x)?[0-9a-fA-F]{0,18} ?",
            base in prop_oneof![Just(16), 0..38],
        ) {
            let [expected, found] = results("return ('%.0f'):format(tonumber(...) or \
                -1)", (text.as_str(), base));
            prop_assert_eq!(found, expected);
        }
    }
}
