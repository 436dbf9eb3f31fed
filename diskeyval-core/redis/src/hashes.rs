//! Commands for hashes. A hash is one value of the store, so it is deleted, renamed and expired like a string.
//!
//! ```text
//! value = MARK postcard(list of (field, value)), in the order in which the fields were added
//! ```

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::ToString;
use alloc::vec;
use alloc::vec::Vec;

use bytes::Bytes;
use diskeyval_proto::Expiry;

use super::command::wrong_number;
use super::keys::ScanOptions;
use super::reply::Reply;
use super::request::integer;
use super::strings::{OVERFLOW, bulk};
use super::transaction::{Failure, Transaction};
use super::{NOT_AN_INTEGER, WRONG_TYPE, glob};

/// No text begins with these bytes.
const MARK: &[u8] = b"\xff\0redis-hash-1\0";

type Fields = Vec<(Bytes, Bytes)>;
type Outcome = Result<Reply, Failure>;

pub(super) fn is_hash(value: &[u8]) -> bool {
    value.starts_with(MARK)
}

/// Checks that a string would not be taken for a hash.
pub(super) fn check_string(value: &[u8]) -> Result<(), Failure> {
    if is_hash(value) {
        Err("ERR a value cannot begin with the bytes that mark a hash".into())
    } else {
        Ok(())
    }
}

fn load(keys: &mut Transaction<'_>, key: &Bytes) -> Result<Fields, Failure> {
    let Some(stored) = keys.get(key) else { return Ok(Vec::new()) };
    let fields: Vec<(&[u8], &[u8])> =
        stored.strip_prefix(MARK).and_then(|list| postcard::from_bytes(list).ok()).ok_or(WRONG_TYPE)?;
    Ok(fields.into_iter().map(|(field, value)| (stored.slice_ref(field), stored.slice_ref(value))).collect())
}

fn store(keys: &mut Transaction<'_>, key: &Bytes, fields: &Fields) -> Result<(), Failure> {
    if fields.is_empty() {
        keys.delete(key);
        return Ok(());
    }
    let value = postcard::to_extend(fields, MARK.to_vec()).expect("memory is the only limit");
    keys.common.settings.check(key.len(), value.len())?;
    keys.set(key, value.into(), Expiry::Keep);
    Ok(())
}

/// Returns the value of the field that a request names.
fn field(keys: &mut Transaction<'_>, words: &[Bytes]) -> Result<Option<Bytes>, Failure> {
    Ok(load(keys, &words[1])?.into_iter().find(|(field, _)| *field == words[2]).map(|(_, value)| value))
}

/// Sets fields. Returns how many are new.
fn put(keys: &mut Transaction<'_>, key: &Bytes, pairs: &[[Bytes; 2]]) -> Result<usize, Failure> {
    let mut fields = load(keys, key)?;
    let mut given: BTreeMap<&Bytes, &Bytes> = pairs.iter().map(|[field, value]| (field, value)).collect();
    for (field, value) in &mut fields {
        given.remove(field).into_iter().for_each(|given| *value = given.clone());
    }
    let added = given.len();
    fields.extend(pairs.iter().filter_map(|[field, _]| Some((field.clone(), given.remove(field)?.clone()))));
    store(keys, key, &fields).map(|()| added)
}

pub(super) fn set(keys: &mut Transaction<'_>, words: &[Bytes]) -> Outcome {
    let (pairs, []) = words[2..].as_chunks() else { return Err(wrong_number("hset")) };
    put(keys, &words[1], pairs).map(Reply::count)
}

pub(super) fn mset(keys: &mut Transaction<'_>, words: &[Bytes]) -> Outcome {
    let (pairs, []) = words[2..].as_chunks() else { return Err(wrong_number("hmset")) };
    put(keys, &words[1], pairs).map(|_| Reply::OK)
}

pub(super) fn setnx(keys: &mut Transaction<'_>, words: &[Bytes]) -> Outcome {
    if field(keys, words)?.is_some() { Ok(Reply::Integer(0)) } else { set(keys, words) }
}

pub(super) fn incrby(keys: &mut Transaction<'_>, words: &[Bytes]) -> Outcome {
    let by = integer(&words[3]).ok_or(NOT_AN_INTEGER)?;
    let former = field(keys, words)?.map_or(Some(0), |value| integer(&value));
    let sum = former.ok_or("ERR hash value is not an integer")?.checked_add(by).ok_or(OVERFLOW)?;
    put(keys, &words[1], &[[words[2].clone(), sum.to_string().into()]]).map(|_| Reply::Integer(sum))
}

pub(super) fn del(keys: &mut Transaction<'_>, words: &[Bytes]) -> Outcome {
    let (mut fields, named) = (load(keys, &words[1])?, BTreeSet::from_iter(&words[2..]));
    let deleted = fields.extract_if(.., |(field, _)| named.contains(field)).count();
    if deleted > 0 {
        store(keys, &words[1], &fields)?;
    }
    Ok(Reply::count(deleted))
}

pub(super) fn get(keys: &mut Transaction<'_>, words: &[Bytes]) -> Outcome {
    field(keys, words).map(bulk)
}

pub(super) fn exists(keys: &mut Transaction<'_>, words: &[Bytes]) -> Outcome {
    Ok(Reply::flag(field(keys, words)?.is_some()))
}

pub(super) fn mget(keys: &mut Transaction<'_>, words: &[Bytes]) -> Outcome {
    let fields = BTreeMap::from_iter(load(keys, &words[1])?);
    Ok(Reply::Array(words[2..].iter().map(|field| bulk(fields.get(field).cloned())).collect()))
}

pub(super) fn getall(keys: &mut Transaction<'_>, words: &[Bytes]) -> Outcome {
    let fields = load(keys, &words[1])?.into_iter();
    Ok(Reply::Map(fields.map(|(field, value)| (Reply::Bulk(field), Reply::Bulk(value))).collect()))
}

pub(super) fn len(keys: &mut Transaction<'_>, words: &[Bytes]) -> Outcome {
    Ok(Reply::count(load(keys, &words[1])?.len()))
}

pub(super) fn fields(keys: &mut Transaction<'_>, words: &[Bytes]) -> Outcome {
    Ok(Reply::Array(load(keys, &words[1])?.into_iter().map(|(field, _)| Reply::Bulk(field)).collect()))
}

pub(super) fn values(keys: &mut Transaction<'_>, words: &[Bytes]) -> Outcome {
    Ok(Reply::Array(load(keys, &words[1])?.into_iter().map(|(_, value)| Reply::Bulk(value)).collect()))
}

/// Returns all fields at once, as Redis does for a small hash.
pub(super) fn scan(keys: &mut Transaction<'_>, words: &[Bytes]) -> Outcome {
    let options = ScanOptions::parse(&words[2..])?;
    let fitting =
        load(keys, &words[1])?.into_iter().filter(|(field, _)| glob::matches(&options.pattern, field));
    let found = fitting.flat_map(<[Bytes; 2]>::from).map(Reply::Bulk).collect();
    Ok(Reply::Array(vec![Reply::bulk("0"), Reply::Array(found)]))
}
