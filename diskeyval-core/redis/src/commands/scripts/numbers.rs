//! The numbers of scripts: how they are printed, and the random ones.
#![expect(
    clippy::disallowed_types,
    reason = "the numbers of Lua are floats, and only the results of a script are replicated"
)]

use alloc::format;
use alloc::string::String;

use mlua::{Lua, Result};

/// Prints a number with 17 significant digits, as `%.17g` does in C.
pub(super) fn text(number: f64) -> String {
    let scientific = format!("{number:.16e}");
    let Some((mantissa, Ok(exponent))) =
        scientific.split_once('e').map(|(mantissa, exponent)| (mantissa, exponent.parse::<i32>()))
    else {
        return scientific.to_ascii_lowercase();
    };
    let trimmed = |digits: &str| String::from(digits.trim_end_matches('0').trim_end_matches('.'));
    match usize::try_from(16 - exponent) {
        Ok(0) => format!("{number:.0}"),
        Ok(places) if exponent >= -4 => trimmed(&format!("{number:.places$}")),
        _ => format!("{}e{exponent:+03}", trimmed(mantissa)),
    }
}

/// The state of `lrand48` of POSIX, which Redis uses, too. Each run of a script has its own.
pub(super) struct Random(u64);

impl Random {
    pub(super) fn seeded(seed: u64) -> Random {
        Random((seed & 0xffff_ffff) << 16 | 0x330e)
    }
}

pub(super) fn seed(lua: &Lua, seed: f64) -> Result<()> {
    #[expect(clippy::cast_possible_truncation, reason = "Lua drops the fraction, too")]
    lua.set_app_data(Random::seeded((seed as i64).cast_unsigned()));
    Ok(())
}

/// Returns a number from 0 to below 1.
pub(super) fn draw(lua: &Lua, (): ()) -> Result<f64> {
    const MAX: u64 = (1 << 31) - 1;
    let Some(mut random) = lua.app_data_mut::<Random>() else { return Ok(0.0) };
    random.0 = random.0.wrapping_mul(0x0005_deec_e66d).wrapping_add(0xb) & ((1 << 48) - 1);
    Ok(((random.0 >> 17) % MAX) as f64 / MAX as f64)
}

#[cfg(test)]
mod tests {
    use mlua::Function;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn a_number_is_printed_as_in_c(
            number in prop_oneof![
                any::<f64>(), -1e-3..1e-3, -1e18..1e18, (0..99_u8).prop_map(f64::from)
            ],
        ) {
            let lua = Lua::new();
            let format: Function = lua.load("return string.format").eval().expect("it is there");
            prop_assert_eq!(
                text(number),
                format.call::<String>(("%.17g", number)).expect("a text")
            );
        }
    }
}
