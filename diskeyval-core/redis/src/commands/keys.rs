//! Commands for keys, whatever their values are. Each function is named after its command.

use alloc::string::ToString;
use alloc::vec;
use alloc::vec::Vec;

use bytes::Bytes;
use diskeyval_proto::Op;
use diskeyval_proto::internal::{ViewExt, compact};

use super::admission::Caller;
use super::call::{Call, check_change};
use super::effort::ITEM;
use super::expiry::expiry_of;
use super::hash_encoding::is_hash;
use super::shared::{CacheUpdate, Shared};
use super::writes::{ReplyFrom, WritePlan};
use crate::protocol::{Failure, NOT_AN_INTEGER, Outcome, Reply, SYNTAX, glob, integer};
use crate::transaction::{DATABASES, Event, locate};

/// A cursor is less than this, so that clients which know only floating-point numbers can pass it
/// on.
const CURSORS: u64 = 1 << 53;

const NO_CURSOR: &str = "ERR invalid cursor";
const NO_KEY: &str = "ERR no such key";

pub(super) fn del(
    words: &[Bytes],
    _: &mut Shared,
    ops: &mut Vec<Op>,
) -> Result<WritePlan, Failure> {
    // Nothing is read first: the result of the commit says which keys existed.
    ops.extend(words[1..].iter().map(|key| Op::delete(key.clone())));
    Ok(WritePlan::Blind(ReplyFrom::Found))
}

pub(super) fn exists(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    Ok(Reply::count(words[1..].iter().filter(|key| call.keys.get(key).is_some()).count()))
}

pub(super) fn r#type(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    Ok(Reply::Simple(call.keys.get(&words[1]).map_or("none", |value| kind_of(&value))))
}

fn kind_of(value: &[u8]) -> &'static str {
    if is_hash(value) { "hash" } else { "string" }
}

/// Returns the revision of the last change of a key. It serves as a fencing token.
pub(super) fn revision(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    Ok(call
        .keys
        .revision(&words[1])?
        .map_or(Reply::Null, |revision| Reply::Integer(revision.cast_signed())))
}

/// Parses the number of a database.
fn database(number: &[u8]) -> Result<u8, Failure> {
    let database = u8::try_from(integer(number).ok_or(NOT_AN_INTEGER)?).ok();
    database.filter(|database| *database < DATABASES).ok_or("ERR DB index is out of range".into())
}

pub(super) fn select(_: &mut Shared, caller: &mut Caller, words: &[Bytes]) -> Outcome {
    caller.keyspace.database = database(&words[1])?;
    Ok(Reply::OK)
}

pub(super) fn dbsize(call: &mut Call<'_>, _: &[Bytes]) -> Outcome {
    Ok(Reply::count(call.keys.count(&call.caller.keyspace)))
}

pub(super) fn keys(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    let pattern = &words[1];
    glob::check(pattern)?;
    // Keys are ordered, so only those that begin with the literal start of the pattern are read.
    let prefix = glob::prefix(pattern);
    let ranges = call.caller.keyspace.ranges(&prefix, false);
    let count: usize = ranges.iter().map(|range| call.keys.view.count(range)).sum();
    call.shared.effort.foresee(count.saturating_mul(2 * ITEM))?;
    let room = call.room();
    let mut size = 0;
    let mut replies = Vec::new();
    for (name, _) in call.keys.list(&call.caller.keyspace, &prefix, None) {
        call.shared.effort.charge(ITEM)?;
        if !call.shared.effort.matches(pattern, &name)? {
            continue;
        }
        let reply = Reply::Bulk(name);
        size += reply.size();
        // The rest is only counted: the error says whether the reply can fit later.
        if size <= room {
            replies.push(reply);
        }
    }
    call.check_reply_size(size)?;
    Ok(Reply::Array(replies))
}

pub(super) fn randomkey(call: &mut Call<'_>, _: &[Bytes]) -> Outcome {
    let random = usize::try_from(call.shared.draw() >> 32).unwrap_or(0);
    Ok(Reply::optional(call.keys.random_name(&call.caller.keyspace, random)))
}

pub(super) fn rename(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    let from = &words[1];
    let to = &words[2];
    let value = call.keys.get(from).ok_or(NO_KEY)?;
    let expiry = expiry_of(call, from);
    // As in Redis, a key that keeps its name is not written, and causes no event.
    if from != to {
        call.keys.delete(from, Event::RenameFrom);
        call.keys.set(to, value, expiry, Event::RenameTo);
    }
    Ok(Reply::OK)
}

pub(super) fn renamenx(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    // A missing source is an error even if the new name is taken.
    call.keys.get(&words[1]).ok_or(NO_KEY)?;
    let is_free = call.keys.get(&words[2]).is_none();
    if is_free {
        rename(call, words)?;
    }
    Ok(Reply::flag(is_free))
}

pub(super) fn copy(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    let from = &words[1];
    let mut to = words[2].clone();
    let mut replaces = false;
    let mut options = &words[3..];
    while let [option, rest @ ..] = options {
        options = match (&option.to_ascii_uppercase()[..], rest) {
            (b"REPLACE", rest) => {
                replaces = true;
                rest
            }
            (b"DB", [number, rest @ ..]) => {
                // The database is a part of the stored key, and `to` still has that of the caller.
                let name = to.slice_ref(locate(&to).map_or(&to, |(_, name)| name));
                to = call.caller.keyspace.in_database(database(number)?).stored(&name);
                rest
            }
            _ => return Err(SYNTAX.into()),
        };
    }
    if *from == to {
        return Err("ERR source and destination objects are the same".into());
    }
    // The checks before the command have seen the key as it was before `DB` changed it.
    call.keys.limits.check(to.len(), 0)?;
    check_change(&to, || false)?;
    let expiry = expiry_of(call, from);
    let Some(value) = call.keys.get(from) else { return Ok(Reply::flag(false)) };
    if !replaces && call.keys.get(&to).is_some() {
        return Ok(Reply::flag(false));
    }
    call.keys.set(&to, value, expiry, Event::CopyTo);
    Ok(Reply::flag(true))
}

/// The cursor of `SCAN` or `HSCAN`, and what follows it.
pub(super) struct ScanOptions {
    pub(super) cursor: u64,
    pub(super) pattern: Bytes,
    pub(super) count: usize,
    kind: Option<Bytes>,
}

impl ScanOptions {
    pub(super) fn parse(words: &[Bytes]) -> Result<ScanOptions, Failure> {
        let cursor = core::str::from_utf8(&words[0])
            .ok()
            .and_then(|text| text.parse().ok())
            .ok_or(NO_CURSOR)?;
        let (pairs, []) = words[1..].as_chunks::<2>() else { return Err(SYNTAX.into()) };
        let mut options =
            ScanOptions { cursor, pattern: Bytes::from_static(b"*"), count: 10, kind: None };
        for [option, value] in pairs {
            match &option.to_ascii_uppercase()[..] {
                b"MATCH" => options.pattern = value.clone(),
                b"TYPE" => options.kind = Some(value.clone()),
                b"COUNT" => {
                    let given = integer(value).ok_or(NOT_AN_INTEGER)?;
                    options.count =
                        usize::try_from(given).ok().filter(|count| *count > 0).ok_or(SYNTAX)?;
                }
                _ => return Err(SYNTAX.into()),
            }
        }
        glob::check(&options.pattern)?;
        Ok(options)
    }
}

/// Returns a page of keys. A cursor of Redis is a number, so this node remembers the key at which
/// each ends.
pub(super) fn scan(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    let ScanOptions { cursor, pattern, count, kind } = ScanOptions::parse(&words[1..])?;
    let after = match cursor {
        0 => None,
        _ => Some(call.shared.cursors.get(&cursor).cloned().ok_or(NO_CURSOR)?),
    };

    // `COUNT` is a hint. A page that is too large for the buffers ends earlier, but has at least
    // one key.
    let prefix = glob::prefix(&pattern);
    let max_size = call.room() / 2;
    let mut size = 0;
    let mut page = Vec::new();
    let mut is_full = false;
    for (name, value) in call.keys.list(&call.caller.keyspace, &prefix, after) {
        call.shared.effort.charge(2 * ITEM)?;
        size += name.len() + size_of::<Reply>();
        page.push((name, kind_of(value)));
        is_full = page.len() == count || size > max_size;
        if is_full {
            break;
        }
    }

    // The cursor 0 ends the scan, so it is never drawn.
    let mut next = 0;
    if is_full && let Some((last, _)) = page.last() {
        next = 1 + call.shared.draw() % (CURSORS - 1);
        call.shared.update_cache(call.caller.id, CacheUpdate::Cursor(next, compact(&[last])));
    }

    // As in Redis, the filters apply to the finished page. So a rare pattern cannot make one call
    // read all keys.
    let mut names = Vec::new();
    for (name, its_kind) in page {
        let is_of_kind =
            kind.as_ref().is_none_or(|kind| kind.eq_ignore_ascii_case(its_kind.as_bytes()));
        if is_of_kind && call.shared.effort.matches(&pattern, &name)? {
            names.push(Reply::Bulk(name));
        }
    }
    Ok(Reply::Array(vec![Reply::bulk(next.to_string()), Reply::Array(names)]))
}
