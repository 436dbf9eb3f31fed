//! H27: the valid permits of a semaphore stay within its limit.

use core::time::Duration;
use std::rc::{Rc, Weak};

use diskeyval_core::Error;

use super::Caller;
use crate::trace::observe::Rule;

const LIMIT: usize = 2;

/// For each permit that was given, the real time until which it is valid while it is held.
#[derive(Default)]
pub(super) struct Records(Vec<Weak<Duration>>);

pub(super) async fn call(caller: &mut Caller) -> Result<(), Error> {
    let semaphore = caller.store.semaphore("app/exports/", LIMIT as u64, Duration::from_secs(2));
    let permit = match caller.choices.chance(1, 4) {
        true => caller.maybe_drop(semaphore.try_acquire()).await?.flatten(),
        false => caller.maybe_drop(semaphore.acquire()).await?,
    };
    let Some(permit) = permit else { return Ok(()) };
    let now = caller.records().now;
    // The clock of this process may be a tenth slower than the real time.
    let valid_until = Rc::new(now + permit.lease().remaining() * 9 / 10);
    let valid = {
        let permits = &mut caller.records().semaphore.0;
        permits.push(Rc::downgrade(&valid_until));
        permits.retain(|permit| permit.upgrade().is_some_and(|until| *until > now));
        permits.len()
    };
    let has_even_clocks = caller.book.borrow().has_even_clocks;
    if valid > LIMIT && has_even_clocks {
        caller.blame(Rule::H27, &format!("has one of {valid} valid permits of {LIMIT}"));
    }
    caller.cover("parts: a permit of a semaphore is held");
    caller.complete("semaphore");
    caller.pause(700).await;
    Ok(())
}
