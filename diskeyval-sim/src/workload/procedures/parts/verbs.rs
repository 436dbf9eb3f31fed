//! The operations of level 5. The model of the store checks their results.

use core::time::Duration;

use diskeyval_core::host::Transaction;
use diskeyval_core::{Error, Expect, KeyRange, Op, Read, Refusal};

use super::Caller;
use crate::trace::observe::Rule;
use crate::workload::ALLOWED;

const FEED: &str = "app/verbs/feed/";
const TTL: Duration = Duration::from_secs(2);

/// Makes the calls whose effect depends on the level, and that must not raise it.
pub(super) async fn of_the_release_before(caller: &mut Caller) -> Result<(), Error> {
    let (store, value) = (&caller.store, caller.unique().to_string());
    match caller.choices.below(5) {
        0 => _ = store.add_expiring("app/verbs/count", 1, TTL).await?,
        1 => _ = store.set("app/verbs/count", value).await?,
        2 => _ = store.set_with(format!("{FEED}00c{value}"), "no entry", TTL).await?,
        3 => {
            let write_if_few = |tx: &mut Transaction| {
                if tx.count(KeyRange::feed(FEED))? < 8 {
                    tx.set("app/verbs/few", value.clone());
                }
                Ok::<_, Error>(())
            };
            store.transaction(write_if_few).await?;
        }
        _ => _ = store.batch(Op::append(FEED, value)).await?,
    }
    Ok(())
}

pub(super) async fn call(caller: &mut Caller) -> Result<(), Error> {
    let (store, value) = (caller.store.clone(), caller.unique().to_string());
    let key = format!("app/verbs/keys/{}", caller.choices.below(3));
    match caller.choices.below(8) {
        0 => _ = store.batch(Op::add("app/verbs/count", 1).expires(TTL)).await?,
        1 => {
            let date = caller.records().time.latest + TTL;
            store.set_with(key, value, date).await?;
        }
        2 => {
            let guard = Op::check("app/verbs/keys/0", Expect::Absent);
            let result =
                store.batch([Op::set(key.clone(), value.clone()), guard, Op::get(key)]).await?;
            // A repeated answer may lack the value.
            let Ok(found) = result.got(2) else { return Ok(()) };
            if found.is_some_and(|found| found.value == value) != result.applied {
                caller.blame(Rule::H31, "gets another value than its batch has left");
            }
        }
        3 => {
            let ranges = [
                KeyRange::feed(FEED),
                KeyRange::prefix("app/verbs/keys/"),
                KeyRange::prefix("lock/"),
            ];
            let range = caller.choices.pick(&ranges).clone();
            caller.maybe_drop(store.delete_range(range)).await?;
            caller.cover("parts: a range is deleted");
        }
        4 => {
            let page = store.scan(KeyRange::feed(FEED), Read::Local).await?;
            if page.pairs.iter().any(|(_, found)| found.value == "no entry") {
                caller.blame(Rule::H31, "finds a key in a feed that is no entry");
            }
        }
        5 if caller.place.node().is_none() => {
            // It would delete nothing.
            let beyond = KeyRange::between(format!("{ALLOWED}~"), "b");
            match store.batch(Op::delete_range(beyond)).await {
                Ok(_) => caller.blame(Rule::H31, "deletes a range that it may write only in part"),
                Err(Error::Refused(Refusal::AccessDenied { .. })) => {}
                Err(error) => return Err(error),
            }
        }
        _ => {
            let before = caller.records().time.latest;
            let body = |tx: &mut Transaction| {
                let now = tx.now()?;
                tx.delete_range(KeyRange::feed(FEED))?;
                tx.expire(key.clone(), now + TTL)?;
                tx.add_expiring("app/verbs/count", 1, TTL);
                Ok::<_, Error>(now)
            };
            if caller.maybe_drop(store.transaction(body)).await?.is_some_and(|now| now < before) {
                caller
                    .blame(Rule::H26, "sees a time in a transaction that was over before its call");
            }
        }
    }
    Ok(())
}
