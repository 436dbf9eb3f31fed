//! Commands for keys, whatever their values are.

use alloc::string::ToString;
use alloc::vec;
use alloc::vec::Vec;

use bytes::Bytes;
use diskeyval_proto::Op;
use diskeyval_proto::internal::compact;

use super::admission::Caller;
use super::call::Call;
use super::expiry::expiry_of;
use super::hash_encoding::is_hash;
use super::shared::{CacheUpdate, Shared};
use super::writes::{ReplyFrom, WritePlan};
use crate::protocol::{Failure, NOT_AN_INTEGER, Outcome, Reply, SYNTAX, glob, integer};
use crate::transaction::{DATABASES, Event, locate};

/// A cursor is less than this, so that clients which know only floating-point numbers can pass it on.
const CURSORS: u64 = 1 << 53;

pub(super) fn del(words: &[Bytes], _: &mut Shared, ops: &mut Vec<Op>) -> Result<WritePlan, Failure> {
    ops.extend(words[1..].iter().map(|key| Op::delete(key.clone())));
    Ok(WritePlan::Blind(ReplyFrom::Found))
}

pub(super) fn exists(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    Ok(Reply::count(words[1..].iter().filter(|key| call.keys.get(key).is_some()).count()))
}

pub(super) fn kind(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    Ok(Reply::Simple(call.keys.get(&words[1]).map_or("none", |value| kind_of(&value))))
}

fn kind_of(value: &[u8]) -> &'static str {
    if is_hash(value) { "hash" } else { "string" }
}

/// Returns the revision of the last change of a key. It serves as a fencing token.
pub(super) fn revision(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    Ok(call.keys.revision(&words[1])?.map_or(Reply::Null, |revision| Reply::Integer(revision.cast_signed())))
}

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

pub(super) fn all(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    let (pattern, prefix) = (&words[1], glob::prefix(&words[1]));
    let (room, mut size, mut replies) = (call.room(), 0, Vec::new());
    let names = call.keys.list(&call.caller.keyspace, &prefix, None).map(|(name, _)| name);
    for reply in names.filter(|name| glob::matches(pattern, name)).map(Reply::Bulk) {
        // The rest is only counted: the error says whether the reply can fit later.
        size += reply.size();
        replies.extend((size <= room).then_some(reply));
    }
    call.check_reply_size(size).map(|()| Reply::Array(replies))
}

pub(super) fn randomkey(call: &mut Call<'_>, _: &[Bytes]) -> Outcome {
    let random = usize::try_from(call.shared.draw() >> 32).unwrap_or(0);
    Ok(Reply::optional(call.keys.random_name(&call.caller.keyspace, random)))
}

pub(super) fn rename(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    let (from, to) = (&words[1], &words[2]);
    let (value, expiry) = (call.keys.get(from).ok_or("ERR no such key")?, expiry_of(call, from));
    if from != to {
        call.keys.delete(from, Event::RenameFrom);
        call.keys.set(to, value, expiry, Event::RenameTo);
    }
    Ok(Reply::OK)
}

pub(super) fn renamenx(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    call.keys.get(&words[1]).ok_or("ERR no such key")?;
    let is_free = call.keys.get(&words[2]).is_none();
    if is_free {
        rename(call, words)?;
    }
    Ok(Reply::flag(is_free))
}

pub(super) fn copy(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    let (from, mut to, mut replaces) = (&words[1], words[2].clone(), false);
    let mut options = &words[3..];
    while let [option, rest @ ..] = options {
        options = match (&option.to_ascii_uppercase()[..], rest) {
            (b"REPLACE", rest) => {
                replaces = true;
                rest
            }
            (b"DB", [number, rest @ ..]) => {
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
    call.keys.limits.check(to.len(), 0)?;
    call.protect_lock(&to)?;
    let value = call.keys.get(from).filter(|_| replaces || call.keys.get(&to).is_none());
    let (is_copied, expiry) = (value.is_some(), expiry_of(call, from));
    value.into_iter().for_each(|value| call.keys.set(&to, value, expiry, Event::CopyTo));
    Ok(Reply::flag(is_copied))
}

const NO_CURSOR: &str = "ERR invalid cursor";

/// The cursor of `SCAN` or `HSCAN`, and what follows it.
pub(super) struct ScanOptions {
    pub(super) cursor: u64,
    pub(super) pattern: Bytes,
    pub(super) count: usize,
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

pub(super) fn scan(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    let ScanOptions { cursor, pattern, count, kind } = ScanOptions::parse(&words[1..])?;
    let after =
        (cursor != 0).then(|| call.shared.cursors.get(&cursor).cloned().ok_or(NO_CURSOR)).transpose()?;
    let prefix = glob::prefix(&pattern);
    // `COUNT` is a hint. A page that is too large for the buffers ends earlier.
    let (most, mut size) = (call.room() / 2, 0);
    let found = call.keys.list(&call.caller.keyspace, &prefix, after).take(count);
    let found = found.take_while(|(name, _)| {
        let before = size;
        size += name.len() + size_of::<Reply>();
        before <= most
    });
    let found: Vec<(Bytes, &str)> = found.map(|(name, value)| (name, kind_of(value))).collect();
    let next = match found.last().filter(|_| found.len() == count || size > most) {
        Some((last, _)) => {
            let next = 1 + call.shared.draw() % (CURSORS - 1);
            call.shared.update_cache(call.caller.id, CacheUpdate::Cursor(next, compact(&[last])));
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
