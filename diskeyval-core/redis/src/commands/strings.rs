//! Commands for strings and counters.

use alloc::vec;
use alloc::vec::Vec;

use bytes::Bytes;
use diskeyval_proto::internal::{Action, OpExt};
use diskeyval_proto::{Expect, Expiry, Op};

use super::call::Call;
use super::expiry::{NewExpiry, Unit, positive_end, set_expiry};
use super::floats::Float;
use super::hash_encoding::{check_edit, is_hash};
use super::shared::Shared;
use super::writes::{self, ReplyFrom, WritePlan};
use crate::protocol::{
    Failure, NOT_AN_INTEGER, Outcome, Reply, SYNTAX, WRONG_TYPE, integer, wrong_number,
};
use crate::transaction::{Edit, Edited, Event};

/// Returns the value of a key that has to be a string.
fn string(call: &mut Call<'_>, key: &Bytes) -> Result<Option<Bytes>, Failure> {
    call.keys
        .get(key)
        .map(|value| if is_hash(&value) { Err(WRONG_TYPE.into()) } else { Ok(value) })
        .transpose()
}

pub(super) fn get(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    Ok(Reply::optional(string(call, &words[1])?))
}

pub(super) fn mget(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    Ok(Reply::Array(
        words[1..]
            .iter()
            .map(|key| Reply::optional(string(call, key).unwrap_or_default()))
            .collect(),
    ))
}

/// A condition on the value of a string.
#[derive(Clone, Copy, Debug)]
enum Comparison<'w> {
    /// `IFEQ`, which an absent key fails.
    Equal(&'w Bytes),
    /// `IFNE`, which an absent key meets.
    Different(&'w Bytes),
}

impl<'w> Comparison<'w> {
    /// Reads an option in upper case, with the word after it. Returns `None` if it is no
    /// comparison.
    fn parse(option: &[u8], value: &'w Bytes) -> Result<Option<Comparison<'w>>, Failure> {
        match option {
            b"IFEQ" => Ok(Some(Comparison::Equal(value))),
            b"IFNE" => Ok(Some(Comparison::Different(value))),
            b"IFDEQ" | b"IFDNE" => Err("ERR digests are not supported: compare the value itself, \
                                        with IFEQ or IFNE"
                .into()),
            _ => Ok(None),
        }
    }

    fn holds(self, present: Option<&Bytes>) -> bool {
        match self {
            Comparison::Equal(value) => present == Some(value),
            Comparison::Different(value) => present != Some(value),
        }
    }
}

/// The options of `SET`.
#[derive(Clone, Copy, Debug, Default)]
struct Options<'w> {
    /// Whether the key must exist, or must not.
    exists: Option<bool>,
    /// It excludes `exists`.
    comparison: Option<Comparison<'w>>,
    returns: bool,
    keeps_time: bool,
    end: Option<NewExpiry>,
    /// Whether the time is one since 1970.
    is_absolute: bool,
}

impl<'w> Options<'w> {
    fn parse(mut words: &'w [Bytes], shared: &Shared) -> Result<Options<'w>, Failure> {
        let mut options = Options::default();
        while let [option, rest @ ..] = words {
            words = rest;
            let has_time = options.keeps_time || options.end.is_some();
            match &option.to_ascii_uppercase()[..] {
                b"NX" if options.exists != Some(true) => options.exists = Some(false),
                b"XX" if options.exists != Some(false) => options.exists = Some(true),
                b"GET" => options.returns = true,
                b"KEEPTTL" if options.end.is_none() => options.keeps_time = true,
                other => {
                    let (argument, rest) = words.split_first().ok_or(SYNTAX)?;
                    words = rest;
                    if options.comparison.is_none()
                        && let Some(comparison) = Comparison::parse(other, argument)?
                    {
                        options.comparison = Some(comparison);
                        continue;
                    }
                    let unit = Unit::of_option(other).filter(|_| !has_time).ok_or(SYNTAX)?;
                    options.end = Some(positive_end(argument, unit, shared, b"set")?);
                    options.is_absolute = unit.is_absolute;
                }
            }
        }
        if options.comparison.is_some() && options.exists.is_some() {
            return Err(SYNTAX.into());
        }
        Ok(options)
    }

    /// Returns when the key expires. `None`: at once.
    fn expiry(&self) -> NewExpiry {
        if self.keeps_time { Some(Expiry::Keep) } else { self.end.unwrap_or(Some(Expiry::Never)) }
    }
}

fn set_after_reading(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    let options = Options::parse(&words[3..], call.shared)?;
    let key = &words[1];
    let former = match options.returns || options.comparison.is_some() {
        true => string(call, key)?,
        false => options.exists.and_then(|_| call.keys.get(key)),
    };
    let is_done = options.exists.is_none_or(|exists| exists == former.is_some())
        && options.comparison.is_none_or(|comparison| comparison.holds(former.as_ref()));
    if is_done {
        match options.expiry() {
            Some(expiry) => writes::set(&mut call.keys, key, words[2].clone(), expiry),
            None => _ = call.keys.delete(key, Event::Del),
        }
    }
    Ok(match (options.returns, is_done) {
        (true, _) => Reply::optional(former),
        (false, true) => Reply::OK,
        (false, false) => Reply::Null,
    })
}

pub(super) fn set(
    words: &[Bytes],
    shared: &mut Shared,
    ops: &mut Vec<Op>,
) -> Result<WritePlan, Failure> {
    let (key, value) = (&words[1], &words[2]);
    if words.len() == 3 {
        ops.push(Op::set(key.clone(), value.clone()));
        return Ok(WritePlan::Blind(ReplyFrom::Ok));
    }
    let options = Options::parse(&words[3..], shared)?;
    // Only a transaction remembers a date for `EXPIRETIME`, and tells a hash from another value.
    let is_blind = !options.returns && !options.is_absolute && options.comparison.is_none();
    let Some(expiry) = options.expiry().filter(|_| is_blind) else {
        return Ok(WritePlan::AfterReading(set_after_reading));
    };
    let set = Op::new(key.clone(), Action::Set(value.clone(), expiry));
    ops.push(match options.exists {
        None => set,
        Some(true) => set.only_if_exists(),
        Some(false) => set.only_if(Expect::Absent),
    });
    Ok(WritePlan::Blind(ReplyFrom::OkOrNull))
}

pub(super) fn setnx(
    words: &[Bytes],
    _: &mut Shared,
    ops: &mut Vec<Op>,
) -> Result<WritePlan, Failure> {
    ops.push(Op::set(words[1].clone(), words[2].clone()).only_if(Expect::Absent));
    Ok(WritePlan::Blind(ReplyFrom::Found))
}

pub(super) fn getset(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    let former = string(call, &words[1])?;
    call.keys.set(&words[1], words[2].clone(), Expiry::Never, Event::Set);
    Ok(Reply::optional(former))
}

pub(super) fn getdel(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    let former = string(call, &words[1])?;
    call.keys.delete(&words[1], Event::Del);
    Ok(Reply::optional(former))
}

pub(super) fn delifeq(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    let is_equal = string(call, &words[1])?.as_ref() == Some(&words[2]);
    Ok(Reply::flag(is_equal && call.keys.delete(&words[1], Event::Del)))
}

pub(super) fn delex(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    let key = &words[1];
    let (option, value) = match &words[2..] {
        [] => return Ok(Reply::flag(call.keys.delete(key, Event::Del))),
        [option, value] => (option, value),
        _ => return Err(wrong_number("delex")),
    };
    // Redis looks at the key before it reads the condition, and has errors of its own here.
    let Some(present) = call.keys.get(key) else { return Ok(Reply::flag(false)) };
    if is_hash(&present) {
        return Err("ERR Key should be of string type if conditions are specified".into());
    }
    let comparison = Comparison::parse(&option.to_ascii_uppercase(), value)?
        .ok_or("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE")?;
    Ok(Reply::flag(comparison.holds(Some(&present)) && call.keys.delete(key, Event::Del)))
}

pub(super) fn getex(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    let unit = match &words[2..] {
        [] => return get(call, words),
        [option] if option.eq_ignore_ascii_case(b"PERSIST") => None,
        [option, _] => Some(Unit::of_option(option).ok_or(SYNTAX)?),
        _ => return Err(SYNTAX.into()),
    };
    let key = &words[1];
    let Some(value) = string(call, key)? else { return Ok(Reply::Null) };
    let end = match unit {
        Some(unit) => positive_end(&words[3], unit, call.shared, b"getex")?,
        None if call.keys.expires_in(key).is_none() => return Ok(Reply::Bulk(value)),
        None => Some(Expiry::Never),
    };
    set_expiry(call, key, end);
    Ok(Reply::Bulk(value))
}

/// Returns the pairs of keys and values. There must be a value for each key.
fn pairs<'w>(
    words: &'w [Bytes],
    name: &str,
) -> Result<impl Iterator<Item = (&'w Bytes, &'w Bytes)> + use<'w>, Failure> {
    let (pairs, rest) = words[1..].as_chunks::<2>();
    match rest {
        [] => Ok(pairs.iter().map(|[key, value]| (key, value))),
        _ => Err(wrong_number(name)),
    }
}

pub(super) fn mset(
    words: &[Bytes],
    _: &mut Shared,
    ops: &mut Vec<Op>,
) -> Result<WritePlan, Failure> {
    ops.extend(pairs(words, "mset")?.map(|(key, value)| Op::set(key.clone(), value.clone())));
    Ok(WritePlan::Blind(ReplyFrom::Ok))
}

pub(super) fn msetnx(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    let mut are_new = true;
    for (key, _) in pairs(words, "msetnx")? {
        are_new &= call.keys.get(key).is_none();
    }
    if are_new {
        pairs(words, "msetnx")?
            .for_each(|(key, value)| call.keys.set(key, value.clone(), Expiry::Never, Event::Set));
    }
    Ok(Reply::flag(are_new))
}

pub(super) fn append(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    let former = string(call, &words[1])?.unwrap_or_default();
    overwrite(call, &words[1], (former.len(), &words[2]), former, Event::Append)
}

pub(super) fn strlen(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    Ok(Reply::count(string(call, &words[1])?.map_or(0, |value| value.len())))
}

/// Writes bytes at an offset of a string, after zeros if the string is shorter. Returns the new
/// length.
fn overwrite(
    call: &mut Call<'_>,
    key: &Bytes,
    (offset, part): (usize, &[u8]),
    former: Bytes,
    event: Event,
) -> Outcome {
    let end = offset.saturating_add(part.len());
    if end > call.keys.limits.max_value {
        return Err("ERR string exceeds maximum allowed size (maxValue)".into());
    }
    let mut edit = Edit::new(2, end - offset.min(former.len()));
    edit.keep(0..offset.min(former.len()));
    edit.insert(&vec![0; offset.saturating_sub(former.len())]);
    edit.insert(part);
    edit.keep(end..former.len());
    check_edit(&edit, &former)?;
    drop(former);
    let len = edit.len();
    call.keys.edit(key, Edited::Partly(edit), event);
    Ok(Reply::count(len))
}

/// Returns a place in a value of this length. Negative numbers count from its end.
fn place(number: i64, len: usize) -> i64 {
    if number < 0 { number.saturating_add(i64::try_from(len).unwrap_or(i64::MAX)) } else { number }
}

pub(super) fn getrange(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    let from = integer(&words[2]).ok_or(NOT_AN_INTEGER)?;
    let to = integer(&words[3]).ok_or(NOT_AN_INTEGER)?;
    let value = string(call, &words[1])?.unwrap_or_default();
    if to < from && from < 0 {
        return Ok(Reply::bulk(""));
    }
    let from = usize::try_from(place(from, value.len())).unwrap_or(0);
    let end = usize::try_from(place(to, value.len()).max(0).saturating_add(1))
        .unwrap_or(0)
        .min(value.len());
    Ok(Reply::Bulk(if from < end { value.slice(from..end) } else { Bytes::new() }))
}

pub(super) fn setrange(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    let offset = integer(&words[2]).ok_or(NOT_AN_INTEGER)?;
    let offset = usize::try_from(offset).map_err(|_| "ERR offset is out of range")?;
    let (former, part) = (string(call, &words[1])?.unwrap_or_default(), &words[3]);
    if part.is_empty() {
        return Ok(Reply::count(former.len()));
    }
    overwrite(call, &words[1], (offset, part), former, Event::SetRange)
}

/// Carries out `INCR`, `INCRBY`, `DECR` and `DECRBY`.
pub(super) fn add(
    words: &[Bytes],
    _: &mut Shared,
    ops: &mut Vec<Op>,
) -> Result<WritePlan, Failure> {
    let mut by = words.get(2).map_or(Some(1), |text| integer(text)).ok_or(NOT_AN_INTEGER)?;
    if matches!(words[0][0], b'd' | b'D') {
        by = by.checked_neg().ok_or("ERR decrement would overflow")?;
    }
    ops.push(Op::add(words[1].clone(), by));
    Ok(WritePlan::Blind(ReplyFrom::Counter(words[1].clone())))
}

pub(super) fn incrbyfloat(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    let former = string(call, &words[1])?.map_or(Ok(Float::ZERO), |value| Float::parse(&value))?;
    let sum = former.plus(Float::parse(&words[2])?)?;
    call.keys.limits.check(0, sum.len())?;
    call.keys.set(&words[1], sum.clone(), Expiry::Keep, Event::IncrByFloat);
    Ok(Reply::Bulk(sum))
}
