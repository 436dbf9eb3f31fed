//! Commands that concern when keys expire.

use alloc::format;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use diskeyval_proto::internal::{Action, OpExt, millis};
use diskeyval_proto::{Expiry, Op};

use super::command::Way;
use super::common::Common;
use super::reply::Reply;
use super::request::integer;
use super::round::Shape;
use super::transaction::{Failure, Transaction};
use super::{NOT_AN_INTEGER, SYNTAX};

/// A shorter time is rounded up: a key never expires early.
const LEAST: Duration = Duration::from_millis(10);

/// How a command gives a time.
#[derive(Clone, Copy, Debug)]
pub(super) struct Unit {
    millis: i64,
    /// Since 1970, and not from now on.
    pub(super) is_absolute: bool,
}

impl Unit {
    /// Returns the unit that the name of a command or option stands for: `P` at its beginning means milliseconds, and `AT` at
    /// its end a time since 1970.
    fn of(name: &[u8]) -> Unit {
        let is_in_millis = matches!(name.first(), Some(b'p' | b'P'));
        let is_absolute = name.last_chunk::<2>().is_some_and(|end| end.eq_ignore_ascii_case(b"at"));
        Unit { millis: if is_in_millis { 1 } else { 1000 }, is_absolute }
    }

    /// Returns the unit that an option of `SET` and `GETEX` names.
    pub(super) fn of_option(option: &[u8]) -> Option<Unit> {
        let is_one =
            [&b"EX"[..], b"PX", b"EXAT", b"PXAT"].iter().any(|name| option.eq_ignore_ascii_case(name));
        is_one.then(|| Unit::of(option))
    }
}

/// Returns the expiry of a key that lives so long.
pub(super) fn after(left: Duration) -> Expiry {
    Expiry::After(left.max(LEAST))
}

/// When a key expires. `None`: at once.
pub(super) type NewExpiry = Option<Expiry>;

fn invalid(command: &[u8]) -> Failure {
    let command = command.to_ascii_lowercase();
    format!("ERR invalid expire time in '{}' command", command.escape_ascii()).into()
}

/// Reads a time.
pub(super) fn end(text: &[u8], unit: Unit, common: &Common, command: &[u8]) -> Result<NewExpiry, Failure> {
    let invalid = || invalid(command);
    let given = integer(text).ok_or(NOT_AN_INTEGER)?.checked_mul(unit.millis).ok_or_else(invalid)?;
    let now = if unit.is_absolute { common.unix_ms } else { 0 };
    let Ok(left) = u64::try_from(i128::from(given) - i128::from(now)) else { return Ok(None) };
    if left == 0 {
        return Ok(None);
    }
    i64::try_from(left.saturating_add(common.unix_ms)).map_err(|_| invalid())?;
    Ok(Some(after(Duration::from_millis(left))))
}

/// Reads a time that must be greater than zero.
pub(super) fn positive_end(
    text: &[u8],
    unit: Unit,
    common: &Common,
    command: &[u8],
) -> Result<NewExpiry, Failure> {
    match integer(text) {
        Some(..=0) => Err(invalid(command)),
        _ => end(text, unit, common, command),
    }
}

pub(super) fn setex(words: &[Bytes], common: &mut Common, ops: &mut Vec<Op>) -> Result<Way, Failure> {
    let name = &words[0];
    let expiry = positive_end(&words[2], Unit::of(name), common, name)?.ok_or(SYNTAX)?;
    ops.push(Op::new(words[1].clone(), Action::Set(words[3].clone(), expiry)));
    Ok(Way::Directly(Shape::Ok))
}

pub(super) fn expire(words: &[Bytes], common: &mut Common, ops: &mut Vec<Op>) -> Result<Way, Failure> {
    let unit = Unit::of(&words[0]);
    let [name, key, time] = words else { return Ok(Way::AfterReading(expire_if)) };
    // A time since 1970 is remembered, and only the other way does that.
    if unit.is_absolute {
        return Ok(Way::AfterReading(expire_if));
    }
    ops.push(match end(time, unit, common, name)? {
        Some(expiry) => Op::new(key.clone(), Action::Expire(expiry)),
        None => Op::delete(key.clone()),
    });
    Ok(Way::Directly(Shape::Found))
}

/// Conditions for a new time, compared with the present one.
#[derive(Clone, Copy, Debug, Default)]
struct Conditions {
    no_time: bool,
    a_time: bool,
    later: bool,
    earlier: bool,
}

impl Conditions {
    fn parse(options: &[Bytes]) -> Result<Conditions, Failure> {
        let mut conditions = Conditions::default();
        for option in options {
            match &option.to_ascii_lowercase()[..] {
                b"nx" => conditions.no_time = true,
                b"xx" => conditions.a_time = true,
                b"gt" => conditions.later = true,
                b"lt" => conditions.earlier = true,
                _ => return Err(format!("ERR Unsupported option {}", option.escape_ascii()).into()),
            }
        }
        let Conditions { no_time, a_time, later, earlier } = conditions;
        if no_time && (a_time || later || earlier) {
            return Err("ERR NX and XX, GT or LT options at the same time are not compatible".into());
        }
        if later && earlier {
            return Err("ERR GT and LT options at the same time are not compatible".into());
        }
        Ok(conditions)
    }

    /// Returns whether a key that lives for `before` may live for `after`.
    fn allow(self, before: Option<Duration>, after: Duration) -> bool {
        // A key without a time lives for ever.
        let is_later = before.is_some_and(|before| after > before);
        let is_earlier = before.is_none_or(|before| after < before);
        (before.is_none() || !self.no_time)
            && (before.is_some() || !self.a_time)
            && (is_later || !self.later)
            && (is_earlier || !self.earlier)
    }
}

/// Carries out `EXPIRE` with its options.
fn expire_if(keys: &mut Transaction<'_>, words: &[Bytes]) -> Result<Reply, Failure> {
    let conditions = Conditions::parse(&words[3..])?;
    let end = end(&words[2], Unit::of(&words[0]), keys.common, &words[0])?;
    let key = &words[1];
    let Some(value) = keys.get(key) else { return Ok(Reply::Integer(0)) };
    let after = if let Some(Expiry::After(ttl)) = end { ttl } else { Duration::ZERO };
    if !conditions.allow(keys.expires_in(key), after) {
        return Ok(Reply::Integer(0));
    }
    match end {
        Some(expiry) => keys.set(key, value, expiry),
        None => _ = keys.delete(key),
    }
    Ok(Reply::Integer(1))
}

pub(super) fn persist(keys: &mut Transaction<'_>, words: &[Bytes]) -> Result<Reply, Failure> {
    let (key, value) = (&words[1], keys.get(&words[1]));
    match value.filter(|_| keys.expires_in(key).is_some()) {
        Some(value) => {
            keys.set(key, value, Expiry::Never);
            Ok(Reply::Integer(1))
        }
        None => Ok(Reply::Integer(0)),
    }
}

/// The answer for a key that does not expire, and for one that does not exist.
const NO_TIME: i64 = -1;
const NO_KEY: i64 = -2;

/// Returns how long a key still lives in milliseconds, or one of the two numbers above.
fn left(keys: &mut Transaction<'_>, key: &Bytes) -> i64 {
    match (keys.get(key), keys.expires_in(key)) {
        (None, _) => NO_KEY,
        (_, None) => NO_TIME,
        (_, Some(left)) => i64::try_from(millis(left)).unwrap_or(i64::MAX),
    }
}

pub(super) fn ttl(keys: &mut Transaction<'_>, words: &[Bytes]) -> Result<Reply, Failure> {
    Ok(in_unit(left(keys, &words[1]), words))
}

/// The same in the time since 1970.
pub(super) fn expiretime(keys: &mut Transaction<'_>, words: &[Bytes]) -> Result<Reply, Failure> {
    let left = left(keys, &words[1]);
    let now = i64::try_from(keys.common.unix_ms).unwrap_or(i64::MAX);
    Ok(in_unit(if left < 0 { left } else { left.saturating_add(now) }, words))
}

fn in_unit(millis: i64, words: &[Bytes]) -> Reply {
    let unit = Unit::of(&words[0]).millis;
    Reply::Integer(if millis < 0 { millis } else { millis.saturating_add(unit / 2) / unit })
}
