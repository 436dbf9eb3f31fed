//! H27: no window grants more than its limit.

use core::time::Duration;
use std::collections::BTreeMap;

use diskeyval_core::Error;
use diskeyval_core::host::parts::Limiter;
use diskeyval_core::host::store::Store;

use super::{Caller, time};
use crate::trace::observe::Rule;

const LIMIT: u64 = 4;
const WINDOW_MS: u64 = 1000;

/// If most dates go back, the time stands still. A counter outlives its window by this much only.
const GRACE: Duration = Duration::from_secs(5);

/// The number of grants that lie in a window for certain, without a share and with one, and the
/// real time at which the first was asked for.
#[derive(Default)]
pub(super) struct Records([BTreeMap<u64, (u64, Duration)>; 2]);

pub(super) fn open(store: &Store<()>) -> [Limiter; 2] {
    let limiter = |prefix| store.limiter(prefix, LIMIT, Duration::from_millis(WINDOW_MS));
    [limiter("app/rate/"), limiter("app/shared-rate/").share(3)]
}

pub(super) async fn call(caller: &mut Caller, limiters: &[Limiter; 2]) -> Result<(), Error> {
    let which = caller.choices.place(2);
    let before = caller.records().time.latest;
    let asked_at = caller.records().now;
    let Some(allowance) = caller.maybe_drop(limiters[which].try_acquire("ann", 1)).await? else {
        return Ok(());
    };
    if !allowance.is_granted() {
        caller.cover("parts: a permit of a limiter is denied");
        return Ok(());
    }
    caller.cover("parts: a permit of a limiter is granted");
    caller.complete("limiter");
    let window = time::read(caller).await?.as_millis() / WINDOW_MS;
    // A share lapses by the local clock, which knows of no step of the cluster's time.
    let has_even_clocks = caller.book.borrow().has_even_clocks;
    let is_bound = which == 0 || (has_even_clocks && caller.records().time.is_steady());
    if before.as_millis() / WINDOW_MS == window && is_bound {
        let now = caller.records().now;
        let (granted, first) = *caller.records().limiter.0[which]
            .entry(window)
            .and_modify(|(granted, first)| {
                (*granted, *first) = (*granted + 1, asked_at.min(*first))
            })
            .or_insert((1, asked_at));
        if granted > LIMIT && now < first + GRACE {
            caller.blame(Rule::H27, &format!("gets one of more than {LIMIT} permits of a window"));
        }
    }
    Ok(())
}
