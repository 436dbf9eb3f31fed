//! Ready-made parts: a rate limit, a queue, a consumer, periodic jobs and a semaphore.
//!
//! They use only what programs can use, so they work alike at nodes, observers and clients, and in
//! simulations. They spawn no tasks.

mod ack;
mod calls;
mod consumer;
mod every;
mod limiter;
mod queue;
mod reading;
mod semaphore;
mod turns;
mod waiting;

use crate::api::part_keys::ID_DIGITS;
use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::{Error, Refusal, TTLS};

pub use consumer::{Consumer, Entries};
pub use every::{Every, Tick};
pub use limiter::{Allowance, Limiter};
pub use queue::{Job, Queue};
pub use semaphore::{Permit, Semaphore};

type Store = crate::store::Store<()>;

/// Returns the key that consists of these pieces.
fn key_of<const N: usize>(pieces: [&[u8]; N]) -> Bytes {
    pieces.concat().into()
}

/// Returns the digits with which the key of an append ends.
fn id_of(key: &Bytes) -> Bytes {
    key.slice(key.len().saturating_sub(ID_DIGITS)..)
}

/// Returns the length of a window or period in milliseconds.
fn checked_millis(given: Duration) -> Result<u64, Error> {
    let millis = u64::try_from(given.as_millis()).ok();
    Ok(millis.filter(|_| (TTLS[0]..=TTLS[1]).contains(&given)).ok_or(Refusal::BadTtl { given })?)
}

/// Returns the number in a value that a part has written.
fn number_in(key: &[u8], value: &[u8]) -> Result<u64, Error> {
    str::from_utf8(value).ok().and_then(|text| text.parse().ok()).ok_or_else(|| foreign_value(key))
}

fn foreign_value(key: &[u8]) -> Error {
    let why = format!(
        "the key \"{}\" holds a value that this part has not written: delete it, or give the part \
         a prefix of its own",
        key.escape_ascii()
    );
    Refusal::Codec { why }.into()
}
