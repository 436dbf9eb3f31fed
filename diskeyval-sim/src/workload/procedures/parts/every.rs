//! H30: acknowledged and missed ticks add up, and none comes early.

use core::time::Duration;

use diskeyval_core::host::Transaction;
use diskeyval_core::host::parts::Every;
use diskeyval_core::host::store::Store;
use diskeyval_core::{Error, Op, Versioned};

use super::{Caller, time};
use crate::trace::observe::Rule;

const KEY: &str = "app/every";
const TICKS: &str = "app/ticks";
const PERIOD_MS: u64 = 1500;

pub(super) fn open(store: &Store<()>) -> Every {
    store.every(KEY, Duration::from_millis(PERIOD_MS))
}

pub(super) async fn work(caller: &mut Caller, every: &mut Every) -> Result<(), Error> {
    let Some(tick) = caller.maybe_drop(every.next()).await? else { return Ok(()) };
    if time::read(caller).await? < tick.due() {
        caller.blame(Rule::H30, "gets a tick before its date");
    }
    if tick.missed() > 0 {
        caller.cover("parts: a tick was missed");
    }
    caller.pause(200).await;
    let (store, ticks) = (caller.store.clone(), 1 + tick.missed().cast_signed());
    match caller.choices.below(6) {
        0 => return Ok(()),
        1 => {
            let body = |tx: &mut Transaction| tick.ack_in(tx).map(|()| tx.add(TICKS, ticks));
            caller.maybe_drop(store.transaction(body)).await?;
            drop(tick);
        }
        _ => _ = caller.maybe_drop(tick.ack([Op::add(TICKS, ticks)])).await?,
    }
    let both = store.batch([Op::get(KEY), Op::get(TICKS)]).await?;
    let number = |found: Option<Versioned>| {
        found.map_or(0, |found| {
            String::from_utf8_lossy(&found.value).parse::<i64>().expect("a number")
        })
    };
    let first = number(both.got(0)?) / PERIOD_MS.cast_signed() - number(both.got(1)?);
    if *caller.records().first_tick.get_or_insert(first) != first {
        caller.blame(Rule::H30, "finds that the ticks do not add up to the periods");
    }
    caller.cover("parts: a tick is acknowledged");
    caller.complete("every");
    Ok(())
}
