//! The writes that become a batch: those with a condition, several keys, or a value that is shorter
//! as hexadecimal digits.

use diskeyval_host::command::{Answer, Command, Decided, Failed, Outcome, Reply, as_text};
use diskeyval_mio::{Bytes, Expect, Expiry, Op};

use super::output::conclude;
use super::{Source, Target, files};
use crate::exit::Failure;
use crate::verbs::Content;

pub(super) fn set(
    target: &mut dyn Target,
    key: &Bytes,
    value: &Content,
    (expiry, expect): (Expiry, Option<Expect>),
    source: Source,
) -> Result<(), Failure> {
    let (key, value) = match value {
        Content::Given(value) => (key.clone(), value.clone()),
        Content::File(file) => (key.clone(), files::read_value(file, source)?.into()),
    };
    let is_plain = expect.is_none() && as_text(&value).is_some();
    let answer = match expiry {
        Expiry::Never if is_plain => target.ask(&Command::Set { key, value, ttl: None })?,
        Expiry::After(ttl) if is_plain => {
            target.ask(&Command::Set { key, value, ttl: Some(ttl) })?
        }
        _ => {
            let check = expect.map(|expect| Op::check(key.clone(), expect));
            let ops = check.into_iter().chain([Op::set(key, value).expires(expiry)]);
            write(target, ops.collect(), |done| Reply::Revision(done.revision))?
        }
    };
    conclude(answer, true)
}

pub(super) fn cas_by_batch(
    target: &mut dyn Target,
    key: &Bytes,
    old: &Option<Bytes>,
    new: &Bytes,
) -> Result<(), Failure> {
    let expect = old.clone().map_or(Expect::Absent, Expect::value);
    set(target, key, &Content::Given(new.clone()), (Expiry::Never, Some(expect)), Source::Arguments)
}

pub(super) fn delete(
    target: &mut dyn Target,
    keys: &[Bytes],
    if_revision: Option<u64>,
) -> Result<(), Failure> {
    let check = if_revision.map(|revision| Op::check(keys[0].clone(), Expect::Revision(revision)));
    let ops = check.into_iter().chain(keys.iter().cloned().map(Op::delete));
    let answer = write(target, ops.collect(), |done| {
        let found = done.results.iter().filter(|result| **result == Outcome::Found(true)).count();
        match keys {
            [_] => Reply::Found(done.revision, found > 0),
            _ => Reply::Changed(done.revision, found as u64),
        }
    })?;
    conclude(answer, true)
}

/// Sends a batch in which only the first operation can fail.
fn write(
    target: &mut dyn Target,
    ops: Vec<Op>,
    reply: impl FnOnce(&Decided) -> Reply,
) -> Result<Answer, Failure> {
    Ok(decide(target, ops)?.map(|done| match done.results.first() {
        Some(Outcome::Mismatch(actual)) => Reply::Mismatch(*actual),
        _ => reply(&done),
    }))
}

/// Sends a batch, and returns its results.
pub(super) fn decide(
    target: &mut dyn Target,
    ops: Vec<Op>,
) -> Result<Result<Decided, Failed>, Failure> {
    Ok(target.ask(&Command::Batch(ops))?.and_then(|reply| match reply {
        Reply::Batch(decided) => Ok(decided),
        _ => Err(Failed::unknown("the answer of the node is not that of a batch")),
    }))
}
