//! The numbers of `INCRBYFLOAT`: 80 bits, as Redis has them on x86-64. They are calculated in
//! software, so all machines agree.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;
use rustc_apfloat::Float as _;
use rustc_apfloat::ieee::X87DoubleExtended;
use rustc_apfloat::{Round, Status};

use crate::protocol::Failure;

/// The longest text of a number, as in Redis.
const MAX_TEXT: usize = 5 * 1024;

/// A sum is printed with at most so many decimal places.
const PLACES: u32 = 17;

#[derive(Clone, Copy)]
pub(super) struct Float(X87DoubleExtended);

impl Float {
    pub(super) const ZERO: Float = Float(X87DoubleExtended::ZERO);

    /// Reads a decimal number or an infinity.
    pub(super) fn parse(text: &[u8]) -> Result<Float, Failure> {
        let parsed = || {
            let text = core::str::from_utf8(text)
                .ok()
                .filter(|text| text.len() < MAX_TEXT)?
                .to_ascii_lowercase();
            let unsigned = text.trim_prefix(['+', '-']);
            if matches!(unsigned, "inf" | "infinity") {
                return Some(X87DoubleExtended::INFINITY);
            }
            is_decimal(unsigned).then_some(())?;
            let found = X87DoubleExtended::from_str_r(&text, Round::NearestTiesToEven).ok()?;
            let is_out_of_range = found.status.contains(Status::OVERFLOW)
                || found.status.contains(Status::UNDERFLOW) && found.value.is_zero();
            (!is_out_of_range).then_some(found.value)
        };
        parsed().map(Float).ok_or("ERR value is not a valid float".into())
    }

    pub(super) fn is_infinite(self) -> bool {
        self.0.is_infinite()
    }

    /// Returns the sum as text: without an exponent, and without zeros at the end of its fraction.
    pub(super) fn plus(self, other: Float) -> Result<Bytes, Failure> {
        let sum = (self.0 + other.0).value;
        if !sum.is_finite() {
            return Err("ERR increment would produce NaN or Infinity".into());
        }
        // The sum is `mantissa` * 2 ^ (`exponent` - `BIAS`).
        const BIAS: u128 = 16383 + 63;
        let (mantissa, exponent) =
            (sum.to_bits() & u128::from(u64::MAX), sum.to_bits() >> 64 & 0x7fff);
        let digits = match BIAS.checked_sub(exponent) {
            None | Some(0) => doubled(mantissa, exponent - BIAS),
            Some(halvings) => halved(mantissa, halvings),
        };
        Ok(if sum.is_negative() && digits != "0" { format!("-{digits}") } else { digits }.into())
    }
}

/// Returns `true` for digits with at most one point, and perhaps an exponent of a few digits.
fn is_decimal(text: &str) -> bool {
    let are_digits =
        |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    let (number, exponent) = text.split_once('e').unwrap_or((text, "0"));
    let exponent = exponent.trim_prefix(['+', '-']);
    are_digits(&number.replacen('.', "", 1)) && are_digits(exponent) && exponent.len() <= 6
}

/// Prints a number that is halved so often, rounded to the nearest even last place.
fn halved(number: u128, times: u128) -> String {
    let (one, times) = (10_u128.pow(PLACES), times.min(127));
    let (scaled, half) = (number * one, 1 << (times - 1));
    let (whole, rest) = (scaled >> times, scaled & (2 * half - 1));
    let rounded = whole + u128::from(rest > half || rest == half && whole % 2 == 1);
    let text = format!("{}.{:0>places$}", rounded / one, rounded % one, places = PLACES as usize);
    text.trim_end_matches('0').trim_end_matches('.').into()
}

/// Prints a number that is doubled so often.
fn doubled(number: u128, mut times: u128) -> String {
    const BASE: u128 = 10_u128.pow(19);
    // The lowest digits first.
    let mut parts: Vec<u128> = [number % BASE, number / BASE].into();
    while times > 0 {
        let (step, mut carry) = (times.min(60), 0);
        for part in &mut parts {
            let shifted = (*part << step) + carry;
            (*part, carry) = (shifted % BASE, shifted / BASE);
        }
        parts.extend((carry > 0).then_some(carry));
        times -= step;
    }
    let text: String = parts.iter().rev().map(|part| format!("{part:019}")).collect();
    text.trim_start_matches('0').into()
}
