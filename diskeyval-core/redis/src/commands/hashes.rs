//! Commands for hashes.

use alloc::string::ToString;
use alloc::vec;
use alloc::vec::Vec;

use bytes::Bytes;

use super::call::Call;
use super::floats::Float;
use super::hash_encoding::Hash;
use super::keys::ScanOptions;
use crate::protocol::{Failure, NOT_AN_INTEGER, OVERFLOW, Outcome, Reply, integer, wrong_number};
use crate::transaction::Event;

/// Returns the hash that a request names.
fn load(call: &mut Call<'_>, words: &[Bytes]) -> Result<Hash, Failure> {
    Hash::parse(call.keys.get(&words[1]))
}

/// Sets fields of the hash that a request names. Returns how many are new.
fn put(
    call: &mut Call<'_>,
    words: &[Bytes],
    pairs: &[[Bytes; 2]],
    event: Event,
) -> Result<usize, Failure> {
    let (hash, limits) = (load(call, words)?, call.keys.limits);
    let changes: Vec<_> = pairs.iter().map(|[field, value]| (field, Some(value))).collect();
    let (former_len, (edited, len)) = (hash.len, hash.edit(&changes, limits.max_value));
    limits.check(0, edited.len())?;
    call.keys.edit(&words[1], edited, event);
    Ok(len.saturating_sub(former_len))
}

pub(super) fn set(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    let (pairs, []) = words[2..].as_chunks() else { return Err(wrong_number("hset")) };
    put(call, words, pairs, Event::HSet).map(Reply::count)
}

pub(super) fn mset(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    let (pairs, []) = words[2..].as_chunks() else { return Err(wrong_number("hmset")) };
    put(call, words, pairs, Event::HSet).map(|_| Reply::OK)
}

pub(super) fn setnx(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    if load(call, words)?.get(&words[2]).is_some() {
        Ok(Reply::Integer(0))
    } else {
        set(call, words)
    }
}

pub(super) fn incrby(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    let by = integer(&words[3]).ok_or(NOT_AN_INTEGER)?;
    let former = load(call, words)?.get(&words[2]).map_or(Some(0), |value| integer(&value));
    let sum = former.ok_or("ERR hash value is not an integer")?.checked_add(by).ok_or(OVERFLOW)?;
    put(call, words, &[[words[2].clone(), sum.to_string().into()]], Event::HIncrBy)
        .map(|_| Reply::Integer(sum))
}

pub(super) fn incrbyfloat(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    let by = Float::parse(&words[3])?;
    if by.is_infinite() {
        return Err("ERR value is NaN or Infinity".into());
    }
    let former =
        load(call, words)?.get(&words[2]).map_or(Ok(Float::ZERO), |value| Float::parse(&value));
    let sum = former.map_err(|_| "ERR hash value is not a float")?.plus(by)?;
    put(call, words, &[[words[2].clone(), sum.clone()]], Event::HIncrByFloat)
        .map(|_| Reply::Bulk(sum))
}

pub(super) fn del(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    let (hash, key) = (load(call, words)?, &words[1]);
    let changes: Vec<_> = words[2..]
        .iter()
        .filter(|field| hash.get(field).is_some())
        .map(|field| (field, None))
        .collect();
    if changes.is_empty() {
        return Ok(Reply::Integer(0));
    }
    let (former_len, (edited, len)) = (hash.len, hash.edit(&changes, call.keys.limits.max_value));
    call.keys.edit(key, edited, Event::HDel);
    if len == 0 {
        call.keys.delete(key, Event::Del);
    }
    Ok(Reply::count(former_len.saturating_sub(len)))
}

pub(super) fn get(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    Ok(Reply::optional(load(call, words)?.get(&words[2])))
}

pub(super) fn exists(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    Ok(Reply::flag(load(call, words)?.get(&words[2]).is_some()))
}

pub(super) fn mget(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    let hash = load(call, words)?;
    Ok(Reply::Array(words[2..].iter().map(|field| Reply::optional(hash.get(field))).collect()))
}

pub(super) fn getall(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    Ok(Reply::Map(
        load(call, words)?
            .pairs()
            .map(|(field, value)| (Reply::Bulk(field), Reply::Bulk(value)))
            .collect(),
    ))
}

pub(super) fn len(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    Ok(Reply::count(load(call, words)?.len))
}

pub(super) fn fields(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    Ok(Reply::Array(load(call, words)?.pairs().map(|(field, _)| Reply::Bulk(field)).collect()))
}

pub(super) fn values(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    Ok(Reply::Array(load(call, words)?.pairs().map(|(_, value)| Reply::Bulk(value)).collect()))
}

pub(super) fn scan(call: &mut Call<'_>, words: &[Bytes]) -> Outcome {
    let options = ScanOptions::parse(&words[2..])?;
    let (pairs, next) = load(call, words)?.scan(options.cursor, options.count);
    let mut found = Vec::new();
    for (field, value) in pairs {
        call.shared.effort.charge(super::effort::ITEM)?;
        if call.shared.effort.matches(&options.pattern, &field)? {
            found.extend([field, value].map(Reply::Bulk));
        }
    }
    Ok(Reply::Array(vec![Reply::bulk(next.to_string()), Reply::Array(found)]))
}
