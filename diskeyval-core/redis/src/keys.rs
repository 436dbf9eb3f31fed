//! Commands for keys, whatever their values are.

use alloc::string::ToString;
use alloc::vec;
use alloc::vec::Vec;

use bytes::Bytes;
use diskeyval_proto::internal::compact;
use diskeyval_proto::{Expiry, Op};

use super::command::Way;
use super::common::Common;
use super::expiry::after;
use super::hashes::is_hash;
use super::reply::Reply;
use super::request::integer;
use super::round::Shape;
use super::transaction::{Failure, Transaction};
use super::{NOT_AN_INTEGER, SYNTAX, glob};

/// A cursor is less than this, so that clients which know only floating-point numbers can pass it on.
const CURSORS: u64 = 1 << 53;

pub(super) fn del(words: &[Bytes], _: &mut Common, ops: &mut Vec<Op>) -> Result<Way, Failure> {
    ops.extend(words[1..].iter().map(|key| Op::delete(key.clone())));
    Ok(Way::Directly(Shape::Found))
}

pub(super) fn exists(keys: &mut Transaction<'_>, words: &[Bytes]) -> Result<Reply, Failure> {
    Ok(Reply::count(words[1..].iter().filter(|key| keys.get(key).is_some()).count()))
}

pub(super) fn kind(keys: &mut Transaction<'_>, words: &[Bytes]) -> Result<Reply, Failure> {
    Ok(Reply::Simple(keys.get(&words[1]).map_or("none", |value| kind_of(&value))))
}

fn kind_of(value: &[u8]) -> &'static str {
    if is_hash(value) { "hash" } else { "string" }
}

pub(super) fn dbsize(keys: &mut Transaction<'_>, _: &[Bytes]) -> Result<Reply, Failure> {
    Ok(Reply::count(keys.len()))
}

pub(super) fn all(keys: &mut Transaction<'_>, words: &[Bytes]) -> Result<Reply, Failure> {
    let pattern = &words[1];
    let names = keys.list(&glob::prefix(pattern), None).map(|(name, _)| name);
    Ok(Reply::Array(names.filter(|name| glob::matches(pattern, name)).map(Reply::Bulk).collect()))
}

pub(super) fn randomkey(keys: &mut Transaction<'_>, _: &[Bytes]) -> Result<Reply, Failure> {
    let Some(len) = u64::try_from(keys.len()).ok().filter(|len| *len > 0) else {
        return Ok(Reply::Null);
    };
    let place = usize::try_from(keys.common.draw() % len).unwrap_or(0);
    Ok(keys.list(&Bytes::new(), None).nth(place).map_or(Reply::Null, |(name, _)| Reply::Bulk(name)))
}

pub(super) fn rename(keys: &mut Transaction<'_>, words: &[Bytes]) -> Result<Reply, Failure> {
    let (from, to) = (&words[1], &words[2]);
    let value = keys.get(from).ok_or("ERR no such key")?;
    let expiry = keys.expires_in(from).map_or(Expiry::Never, after);
    if from != to {
        keys.delete(from);
        keys.set(to, value, expiry);
    }
    Ok(Reply::OK)
}

pub(super) fn renamenx(keys: &mut Transaction<'_>, words: &[Bytes]) -> Result<Reply, Failure> {
    keys.get(&words[1]).ok_or("ERR no such key")?;
    let is_free = keys.get(&words[2]).is_none();
    if is_free {
        rename(keys, words)?;
    }
    Ok(Reply::flag(is_free))
}

const NO_CURSOR: &str = "ERR invalid cursor";

/// The cursor of `SCAN` or `HSCAN`, and what follows it.
pub(super) struct ScanOptions {
    cursor: u64,
    pub(super) pattern: Bytes,
    count: usize,
    kind: Option<Bytes>,
}

impl ScanOptions {
    pub(super) fn parse(words: &[Bytes]) -> Result<ScanOptions, Failure> {
        let cursor =
            core::str::from_utf8(&words[0]).ok().and_then(|text| text.parse().ok()).ok_or(NO_CURSOR)?;
        let (pairs, []) = words[1..].as_chunks::<2>() else { return Err(SYNTAX.into()) };
        let mut options = ScanOptions { cursor, pattern: Bytes::from_static(b"*"), count: 10, kind: None };
        for [option, value] in pairs {
            match &option.to_ascii_uppercase()[..] {
                b"MATCH" => options.pattern = value.clone(),
                b"TYPE" => options.kind = Some(value.clone()),
                b"COUNT" => {
                    let given = integer(value).ok_or(NOT_AN_INTEGER)?;
                    options.count = usize::try_from(given).ok().filter(|count| *count > 0).ok_or(SYNTAX)?;
                }
                _ => return Err(SYNTAX.into()),
            }
        }
        Ok(options)
    }
}

pub(super) fn scan(keys: &mut Transaction<'_>, words: &[Bytes]) -> Result<Reply, Failure> {
    let ScanOptions { cursor, pattern, count, kind } = ScanOptions::parse(&words[1..])?;
    let after =
        (cursor != 0).then(|| keys.common.cursors.get(&cursor).cloned().ok_or(NO_CURSOR)).transpose()?;
    let found = keys.list(&glob::prefix(&pattern), after).take(count);
    let found: Vec<(Bytes, &str)> = found.map(|(name, value)| (name, kind_of(value))).collect();
    let next = match found.last().filter(|_| found.len() == count) {
        Some((last, _)) => {
            let next = 1 + keys.common.draw() % (CURSORS - 1);
            keys.common.cursors.put(next, compact(&[last]), last.len());
            next
        }
        None => 0,
    };
    let is_wanted =
        |found: &str| kind.as_ref().is_none_or(|kind| kind.eq_ignore_ascii_case(found.as_bytes()));
    let fitting = found.into_iter().filter(|(name, kind)| is_wanted(kind) && glob::matches(&pattern, name));
    let fitting = fitting.map(|(name, _)| Reply::Bulk(name)).collect();
    Ok(Reply::Array(vec![Reply::bulk(next.to_string()), Reply::Array(fitting)]))
}
