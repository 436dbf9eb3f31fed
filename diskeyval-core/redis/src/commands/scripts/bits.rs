//! The library `bit`: operations on the lowest 32 bits of numbers.
#![expect(clippy::disallowed_types, reason = "the numbers of Lua are floats")]

use alloc::format;
use alloc::string::String;

use mlua::{Lua, Result, Table, Variadic};

use super::budget::charge;

/// Returns the lowest 32 bits of the nearest integer. The sum has them at the end of its mantissa.
fn bits(number: f64) -> u32 {
    let [a, b, c, d, ..] = (number + 6_755_399_441_055_744.0).to_bits().to_le_bytes();
    u32::from_le_bytes([a, b, c, d])
}

/// Returns so many hexadecimal digits, in upper case if the count is negative.
fn tohex(_: &Lua, (number, count): (f64, Option<f64>)) -> Result<String> {
    let count = count.map_or(8, |count| bits(count).cast_signed());
    let digits =
        if count < 0 { format!("{:08X}", bits(number)) } else { format!("{:08x}", bits(number)) };
    Ok(digits[8 - count.unsigned_abs().min(8) as usize..].into())
}

pub(super) fn library(lua: &Lua) -> Result<Table> {
    type Binary = (&'static str, fn(u32, u32) -> u32);
    type Unary = (&'static str, fn(u32) -> u32);
    let unary: [Unary; 3] = [("tobit", |x| x), ("bnot", |x| !x), ("bswap", u32::swap_bytes)];
    let folds: [Binary; 3] =
        [("band", |x, y| x & y), ("bor", |x, y| x | y), ("bxor", |x, y| x ^ y)];
    let shifts: [Binary; 5] = [
        ("lshift", u32::wrapping_shl),
        ("rshift", u32::wrapping_shr),
        ("arshift", |x, by| x.cast_signed().wrapping_shr(by).cast_unsigned()),
        ("rol", u32::rotate_left),
        ("ror", u32::rotate_right),
    ];
    let library = lua.create_table()?;
    for (name, apply) in unary {
        library
            .set(name, lua.create_function(move |_, x: f64| Ok(apply(bits(x)).cast_signed()))?)?;
    }
    for (name, apply) in folds {
        let fold = move |lua: &Lua, (first, rest): (f64, Variadic<f64>)| {
            charge(lua, rest.len(), 0)
                .map(|()| rest.iter().copied().map(bits).fold(bits(first), apply).cast_signed())
        };
        library.set(name, lua.create_function(fold)?)?;
    }
    for (name, apply) in shifts {
        library.set(
            name,
            lua.create_function(move |_, (x, by): (f64, f64)| {
                Ok(apply(bits(x), bits(by)).cast_signed())
            })?,
        )?;
    }
    library.set("tohex", lua.create_function(tohex)?)?;
    Ok(library)
}
