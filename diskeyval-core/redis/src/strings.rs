//! Commands for values and counters.

use alloc::vec::Vec;

use bytes::Bytes;
use diskeyval_proto::internal::{Action, OpExt};
use diskeyval_proto::{Expect, Expiry, Op};

use super::command::Way;
use super::common::Common;
use super::expiry::{NewExpiry, Unit, positive_end};
use super::hashes::{check_string, is_hash};
use super::reply::Reply;
use super::request::integer;
use super::round::Shape;
use super::transaction::{Failure, Transaction};
use super::{NOT_AN_INTEGER, SYNTAX, WRONG_TYPE};

pub(super) const OVERFLOW: &str = "ERR increment or decrement would overflow";

/// Returns the value of a key that has to be a string.
fn string(keys: &mut Transaction<'_>, key: &Bytes) -> Result<Option<Bytes>, Failure> {
    keys.get(key).map(|value| if is_hash(&value) { Err(WRONG_TYPE.into()) } else { Ok(value) }).transpose()
}

pub(super) fn bulk(value: Option<Bytes>) -> Reply {
    value.map_or(Reply::Null, Reply::Bulk)
}

pub(super) fn get(keys: &mut Transaction<'_>, words: &[Bytes]) -> Result<Reply, Failure> {
    Ok(bulk(string(keys, &words[1])?))
}

pub(super) fn mget(keys: &mut Transaction<'_>, words: &[Bytes]) -> Result<Reply, Failure> {
    Ok(Reply::Array(words[1..].iter().map(|key| bulk(string(keys, key).unwrap_or_default())).collect()))
}

/// The options of `SET`.
#[derive(Clone, Copy, Debug, Default)]
struct Options {
    /// Whether the key must exist, or must not.
    exists: Option<bool>,
    returns: bool,
    keeps_time: bool,
    end: Option<NewExpiry>,
    /// Whether the time is one since 1970.
    is_absolute: bool,
}

impl Options {
    fn parse(mut words: &[Bytes], common: &Common) -> Result<Options, Failure> {
        let mut options = Options::default();
        while let [option, rest @ ..] = words {
            words = rest;
            let has_time = options.keeps_time || options.end.is_some();
            match &option.to_ascii_uppercase()[..] {
                b"NX" if options.exists.is_none() => options.exists = Some(false),
                b"XX" if options.exists.is_none() => options.exists = Some(true),
                b"GET" => options.returns = true,
                b"KEEPTTL" if !has_time => options.keeps_time = true,
                other => {
                    let unit = Unit::of_option(other).filter(|_| !has_time).ok_or(SYNTAX)?;
                    let (time, rest) = words.split_first().ok_or(SYNTAX)?;
                    options.end = Some(positive_end(time, unit, common, b"set")?);
                    options.is_absolute = unit.is_absolute;
                    words = rest;
                }
            }
        }
        Ok(options)
    }

    /// Returns when the key expires. `None`: at once.
    fn expiry(&self) -> NewExpiry {
        if self.keeps_time { Some(Expiry::Keep) } else { self.end.unwrap_or(Some(Expiry::Never)) }
    }
}

fn set_after_reading(keys: &mut Transaction<'_>, words: &[Bytes]) -> Result<Reply, Failure> {
    let options = Options::parse(&words[3..], keys.common)?;
    let key = &words[1];
    let former =
        if options.returns { string(keys, key)? } else { options.exists.and_then(|_| keys.get(key)) };
    let is_done = options.exists.is_none_or(|exists| exists == former.is_some());
    if is_done {
        match options.expiry() {
            Some(expiry) => keys.set(key, words[2].clone(), expiry),
            None => _ = keys.delete(key),
        }
    }
    Ok(match (options.returns, is_done) {
        (true, _) => bulk(former),
        (false, true) => Reply::OK,
        (false, false) => Reply::Null,
    })
}

pub(super) fn set(words: &[Bytes], common: &mut Common, ops: &mut Vec<Op>) -> Result<Way, Failure> {
    let (key, value) = (&words[1], &words[2]);
    if words.len() == 3 {
        ops.push(Op::set(key.clone(), value.clone()));
        return Ok(Way::Directly(Shape::Ok));
    }
    let options = Options::parse(&words[3..], common)?;
    // A time since 1970 is remembered, and only the other way does that.
    let goes_directly = !options.returns && !options.is_absolute;
    let Some(expiry) = options.expiry().filter(|_| goes_directly) else {
        return Ok(Way::AfterReading(set_after_reading));
    };
    let set = Op::new(key.clone(), Action::Set(value.clone(), expiry));
    ops.push(match options.exists {
        None => set,
        Some(true) => set.only_if_exists(),
        Some(false) => set.only_if(Expect::Absent),
    });
    Ok(Way::Directly(Shape::OkOrNull))
}

pub(super) fn setnx(words: &[Bytes], _: &mut Common, ops: &mut Vec<Op>) -> Result<Way, Failure> {
    ops.push(Op::set(words[1].clone(), words[2].clone()).only_if(Expect::Absent));
    Ok(Way::Directly(Shape::Found))
}

pub(super) fn getset(keys: &mut Transaction<'_>, words: &[Bytes]) -> Result<Reply, Failure> {
    let former = string(keys, &words[1])?;
    keys.set(&words[1], words[2].clone(), Expiry::Never);
    Ok(bulk(former))
}

pub(super) fn getdel(keys: &mut Transaction<'_>, words: &[Bytes]) -> Result<Reply, Failure> {
    let former = string(keys, &words[1])?;
    keys.delete(&words[1]);
    Ok(bulk(former))
}

pub(super) fn getex(keys: &mut Transaction<'_>, words: &[Bytes]) -> Result<Reply, Failure> {
    let unit = match &words[2..] {
        [] => return get(keys, words),
        [option] if option.eq_ignore_ascii_case(b"PERSIST") => None,
        [option, _] => Some(Unit::of_option(option).ok_or(SYNTAX)?),
        _ => return Err(SYNTAX.into()),
    };
    let key = &words[1];
    let Some(value) = string(keys, key)? else { return Ok(Reply::Null) };
    let end = match unit {
        Some(unit) => positive_end(&words[3], unit, keys.common, b"getex")?,
        None if keys.expires_in(key).is_none() => return Ok(Reply::Bulk(value)),
        None => Some(Expiry::Never),
    };
    match end {
        Some(expiry) => keys.set(key, value.clone(), expiry),
        None => _ = keys.delete(key),
    }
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
        _ => Err(super::command::wrong_number(name)),
    }
}

pub(super) fn mset(words: &[Bytes], _: &mut Common, ops: &mut Vec<Op>) -> Result<Way, Failure> {
    ops.extend(pairs(words, "mset")?.map(|(key, value)| Op::set(key.clone(), value.clone())));
    Ok(Way::Directly(Shape::Ok))
}

pub(super) fn msetnx(keys: &mut Transaction<'_>, words: &[Bytes]) -> Result<Reply, Failure> {
    let mut are_new = true;
    for (key, _) in pairs(words, "msetnx")? {
        are_new &= keys.get(key).is_none();
    }
    if are_new {
        pairs(words, "msetnx")?.for_each(|(key, value)| keys.set(key, value.clone(), Expiry::Never));
    }
    Ok(Reply::flag(are_new))
}

pub(super) fn append(keys: &mut Transaction<'_>, words: &[Bytes]) -> Result<Reply, Failure> {
    let value = [&string(keys, &words[1])?.unwrap_or_default()[..], &words[2]].concat();
    replace(keys, &words[1], value)
}

pub(super) fn strlen(keys: &mut Transaction<'_>, words: &[Bytes]) -> Result<Reply, Failure> {
    Ok(Reply::count(string(keys, &words[1])?.map_or(0, |value| value.len())))
}

/// Gives a key another value that expires as before. Returns its length.
fn replace(keys: &mut Transaction<'_>, key: &Bytes, value: Vec<u8>) -> Result<Reply, Failure> {
    check_length(keys, value.len())?;
    check_string(&value)?;
    let len = value.len();
    keys.set(key, value.into(), Expiry::Keep);
    Ok(Reply::count(len))
}

fn check_length(keys: &Transaction<'_>, len: usize) -> Result<(), Failure> {
    let fits = len <= keys.common.settings.max_value;
    fits.then_some(()).ok_or_else(|| "ERR string exceeds maximum allowed size (maxValue)".into())
}

/// Returns a place in a value of this length. Negative numbers count from its end.
fn place(number: i64, len: usize) -> i64 {
    if number < 0 { number.saturating_add(i64::try_from(len).unwrap_or(i64::MAX)) } else { number }
}

pub(super) fn getrange(keys: &mut Transaction<'_>, words: &[Bytes]) -> Result<Reply, Failure> {
    let from = integer(&words[2]).ok_or(NOT_AN_INTEGER)?;
    let to = integer(&words[3]).ok_or(NOT_AN_INTEGER)?;
    let value = string(keys, &words[1])?.unwrap_or_default();
    if to < from && from < 0 {
        return Ok(Reply::bulk(""));
    }
    let from = usize::try_from(place(from, value.len())).unwrap_or(0);
    let end = usize::try_from(place(to, value.len()).max(0).saturating_add(1)).unwrap_or(0).min(value.len());
    Ok(Reply::Bulk(if from < end { value.slice(from..end) } else { Bytes::new() }))
}

pub(super) fn setrange(keys: &mut Transaction<'_>, words: &[Bytes]) -> Result<Reply, Failure> {
    let offset = integer(&words[2]).ok_or(NOT_AN_INTEGER)?;
    let offset = usize::try_from(offset).map_err(|_| "ERR offset is out of range")?;
    let (former, part) = (string(keys, &words[1])?.unwrap_or_default(), &words[3]);
    if part.is_empty() {
        return Ok(Reply::count(former.len()));
    }
    let end = offset.saturating_add(part.len());
    check_length(keys, end)?;
    let mut value = former.to_vec();
    value.resize(value.len().max(end), 0);
    value[offset..end].copy_from_slice(part);
    replace(keys, &words[1], value)
}

/// Carries out `INCR`, `INCRBY`, `DECR` and `DECRBY`.
pub(super) fn add(words: &[Bytes], _: &mut Common, ops: &mut Vec<Op>) -> Result<Way, Failure> {
    let mut by = words.get(2).map_or(Some(1), |text| integer(text)).ok_or(NOT_AN_INTEGER)?;
    if matches!(words[0][0], b'd' | b'D') {
        by = by.checked_neg().ok_or("ERR decrement would overflow")?;
    }
    ops.push(Op::add(words[1].clone(), by));
    Ok(Way::Directly(Shape::Sum(words[1].clone())))
}

/// Returns the reply to a counter that has refused an addition.
pub(super) fn not_added(is_number: bool) -> Reply {
    Reply::Error(if is_number { OVERFLOW } else { NOT_AN_INTEGER }.into())
}
