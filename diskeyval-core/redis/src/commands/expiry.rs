//! Commands that concern when keys expire.
//!
//! How long a key still lives is decided by the clock of the store alone. The time of day only
//! converts dates, when a command gives or asks for one.

use alloc::format;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use diskeyval_proto::internal::{Action, Mutant, OpExt, is, millis};
use diskeyval_proto::{Expiry, Op};

use super::call::Call;
use super::shared::Shared;
use super::writes::{ReplyFrom, WritePlan};
use crate::protocol::{Failure, NOT_AN_INTEGER, Outcome, Reply, SYNTAX, integer};
use crate::transaction::Event;

/// A shorter time is rounded up: a key never expires early.
const MIN_TTL: Duration = Duration::from_millis(10);

/// How a command gives a time.
#[derive(Clone, Copy, Debug)]
pub(super) struct Unit {
    millis: i64,
    /// Since 1970, and not from now on.
    pub(super) is_absolute: bool,
}

impl Unit {
    /// Returns the unit that the name of a command or option stands for: `P` at its beginning means
    /// milliseconds, and `AT` at its end a time since 1970.
    fn of(name: &[u8]) -> Unit {
        let is_in_millis = matches!(name.first(), Some(b'p' | b'P'));
        let is_absolute = name.last_chunk::<2>().is_some_and(|end| end.eq_ignore_ascii_case(b"at"));
        Unit { millis: if is_in_millis { 1 } else { 1000 }, is_absolute }
    }

    /// Returns the unit that an option of `SET` and `GETEX` names.
    pub(super) fn of_option(option: &[u8]) -> Option<Unit> {
        let is_one = [&b"EX"[..], b"PX", b"EXAT", b"PXAT"]
            .iter()
            .any(|name| option.eq_ignore_ascii_case(name));
        is_one.then(|| Unit::of(option))
    }
}

/// Returns the expiry of a key that lives so long.
fn after(left: Duration) -> Expiry {
    Expiry::After(left.max(MIN_TTL))
}

/// When a key expires. `None`: at once.
pub(super) type NewExpiry = Option<Expiry>;

/// Returns the expiry of a key that lives as long as this one.
pub(super) fn expiry_of(call: &mut Call<'_>, key: &Bytes) -> Expiry {
    call.keys.expires_in(key).map_or(Expiry::Never, after)
}

/// Lets a key expire at another time, or at once. Returns `false` if the key is absent.
pub(super) fn set_expiry(call: &mut Call<'_>, key: &Bytes, end: NewExpiry) -> bool {
    match end {
        Some(expiry) => call.keys.expire(key, expiry),
        None => call.keys.delete(key, Event::Del),
    }
}

/// Returns the date at which a key expires, in milliseconds since 1970, if a client of this node
/// has set it.
fn remembered_date(call: &Call<'_>, key: &Bytes) -> Option<u64> {
    call.shared.expiry_dates.get(key, call.keys.committed_revision(key)?)
}

fn invalid(command: &[u8]) -> Failure {
    let command = command.to_ascii_lowercase();
    format!("ERR invalid expire time in '{}' command", command.escape_ascii()).into()
}

/// Reads a time.
pub(super) fn end(
    text: &[u8],
    unit: Unit,
    shared: &Shared,
    command: &[u8],
) -> Result<NewExpiry, Failure> {
    let invalid = || invalid(command);
    let given =
        integer(text).ok_or(NOT_AN_INTEGER)?.checked_mul(unit.millis).ok_or_else(invalid)?;
    let now = if unit.is_absolute { shared.unix_ms } else { 0 };
    let Ok(left) = u64::try_from(i128::from(given) - i128::from(now)) else { return Ok(None) };
    if left == 0 {
        return Ok(None);
    }
    i64::try_from(left.saturating_add(shared.unix_ms)).map_err(|_| invalid())?;
    Ok(Some(after(Duration::from_millis(left))))
}

/// Reads a time that must be greater than zero.
pub(super) fn positive_end(
    text: &[u8],
    unit: Unit,
    shared: &Shared,
    command: &[u8],
) -> Result<NewExpiry, Failure> {
    match integer(text) {
        Some(..=0) => Err(invalid(command)),
        _ => end(text, unit, shared, command),
    }
}

pub(super) fn setex(
    words: &[Bytes],
    shared: &mut Shared,
    ops: &mut Vec<Op>,
) -> Result<WritePlan, Failure> {
    let name = &words[0];
    let expiry = positive_end(&words[2], Unit::of(name), shared, name)?.ok_or(SYNTAX)?;
    ops.push(Op::new(words[1].clone(), Action::Set(words[3].clone(), expiry)));
    Ok(WritePlan::Blind(ReplyFrom::Ok))
}

pub(super) fn expire(
    words: &[Bytes],
    shared: &mut Shared,
    ops: &mut Vec<Op>,
) -> Result<WritePlan, Failure> {
    let unit = Unit::of(&words[0]);
    let [name, key, time] = words else { return Ok(WritePlan::AfterReading(expire_if)) };
    // Only a transaction remembers a date for `EXPIRETIME`.
    if unit.is_absolute {
        return Ok(WritePlan::AfterReading(expire_if));
    }
    ops.push(match end(time, unit, shared, name)? {
        Some(expiry) => Op::new(key.clone(), Action::Expire(expiry)),
        None => Op::delete(key.clone()),
    });
    Ok(WritePlan::Blind(ReplyFrom::Found))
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
            return Err(
                "ERR NX and XX, GT or LT options at the same time are not compatible".into()
            );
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
fn expire_if(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    let conditions = Conditions::parse(&words[3..])?;
    let end = end(&words[2], Unit::of(&words[0]), call.shared, &words[0])?;
    let key = &words[1];
    if words.len() == 3 {
        return Ok(Reply::flag(set_expiry(call, key, end)));
    }
    if call.keys.get(key).is_none() {
        return Ok(Reply::Integer(0));
    }
    let after = if let Some(Expiry::After(ttl)) = end { ttl } else { Duration::ZERO };
    // The same date again is neither later nor earlier, although the two clocks differ a little.
    let is_same_date =
        remembered_date(call, key) == Some(call.shared.unix_ms.saturating_add(millis(after)));
    let before = if is_same_date && Unit::of(&words[0]).is_absolute {
        Some(after)
    } else {
        call.keys.expires_in(key)
    };
    let is_allowed = conditions.allow(before, after);
    if is_allowed {
        set_expiry(call, key, end);
    }
    Ok(Reply::flag(is_allowed))
}

pub(super) fn persist(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    let key = &words[1];
    let expires = call.keys.get(key).is_some() && call.keys.expires_in(key).is_some();
    Ok(Reply::flag(expires && call.keys.expire(key, Expiry::Never)))
}

pub(super) fn ttl(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    Ok(time_of(call, words, |call, left| {
        if let Some(date) = remembered_date(call, &words[1])
            && is(Mutant::TtlByTimeOfDay)
        {
            return date.saturating_sub(call.shared.unix_ms);
        }
        left
    }))
}

pub(super) fn expiretime(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    let date = |call: &Call<'_>, left| {
        remembered_date(call, &words[1]).unwrap_or(call.shared.unix_ms.saturating_add(left))
    };
    Ok(time_of(call, words, date))
}

/// Replies with a time of a key, in the unit of the command. `time` gets the milliseconds that the
/// key has left.
fn time_of(
    call: &mut Call<'_>,
    words: &[Bytes],
    time: impl FnOnce(&Call<'_>, u64) -> u64,
) -> Reply {
    const NO_EXPIRY: i64 = -1;
    const NO_KEY: i64 = -2;
    let unit = Unit::of(&words[0]).millis;
    Reply::Integer(match (call.keys.get(&words[1]), call.keys.expires_in(&words[1])) {
        (None, _) => NO_KEY,
        (_, None) => NO_EXPIRY,
        (_, Some(left)) => {
            i64::try_from(time(call, millis(left))).unwrap_or(i64::MAX).saturating_add(unit / 2)
                / unit
        }
    })
}
