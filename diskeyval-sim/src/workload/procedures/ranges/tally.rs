//! A tally that transactions add to without reading it, while others in the same chains read it.

use diskeyval_core::{Error, Expiry};

use super::{Caller, Observed};
use crate::schedule::choice::Choices;
use crate::trace::observe::Rule;
use crate::workload::procedures::programs::number;

pub(super) const TALLY: &str = "app/tally";

pub(super) async fn call(caller: &Caller, choices: &mut Choices<'static>) -> Result<(), Error> {
    let acknowledged = caller.book.borrow().ranges.added;
    // Transactions of one process that update this key form a chain.
    let own_key = format!("app/turn/{}", caller.place);
    let is_chained = choices.chance(3, 4);
    let reads = choices.chance(1, 3);
    let adds = !reads || choices.chance(1, 2);
    let body = |keys: &mut Observed<'_>| {
        if is_chained {
            keys.get(own_key.clone())?;
            keys.set(own_key.clone(), caller.unique(), Expiry::Never);
        }
        let mut tally = None;
        if reads {
            let seen = number(&keys.get(TALLY)?.unwrap_or_default());
            if seen < acknowledged {
                caller.blame(
                    Rule::H20,
                    &format!(
                        "sees the tally {seen}, after {acknowledged} additions were acknowledged"
                    ),
                );
            }
            tally = Some(seen);
        }
        if adds {
            keys.transaction.add(TALLY, 1);
            keys.sighting
                .changes
                .extend(tally.map(|seen| (TALLY.into(), Some((seen + 1).to_string().into()))));
        }
        Ok(())
    };
    caller.transaction(body).await?;
    if adds {
        caller.book.borrow_mut().ranges.added += 1;
        caller.complete("tally", "ranges: an addition in a transaction");
    }
    if reads && is_chained {
        caller.cover("ranges: a chained read of a sum");
    }
    Ok(())
}
