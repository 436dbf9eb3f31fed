//! Seats with a limit. They are taken, swapped and given up, and some expire.

use core::time::Duration;

use diskeyval_core::{Error, Expiry, KeyRange, Op};

use super::feed::feed;
use super::tally::TALLY;
use super::{ALLOWED, Caller, Observed};
use crate::schedule::choice::Choices;
use crate::trace::observe::Rule;

const SEATS: &str = "app/seats/";

/// The most seats, and the number of their names.
const LIMIT: u64 = 3;
const NAMES: u64 = 6;

/// Counts the transactions that change the number of seats. A reader that mixes two states sees
/// that the two do not fit.
const CHANGES: &str = "app/seat-changes";

#[derive(Clone, Copy)]
enum Kind {
    /// Counts, and sets a seat without reading it.
    Take,
    /// Also reads the seat and changes nothing else: without the count, this would be a
    /// compare-and-set.
    Renew,
    /// Reads all seats, and exchanges one for another.
    Swap,
    /// Deletes a seat before it counts or reads, so that the deletion hides a stored key.
    Move,
    /// Deletes the first or the last seat.
    Leave,
    /// Changes nothing.
    Look,
}

fn seats() -> KeyRange {
    KeyRange::prefix(SEATS)
}

pub(super) async fn call(caller: &Caller, choices: &mut Choices<'static>) -> Result<(), Error> {
    let [seat, other] = [0; 2].map(|_| format!("{SEATS}{}", choices.below(NAMES)));
    if choices.chance(1, 8) {
        return take_by_batch(caller, seat).await;
    }
    let kind = *choices.pick(&[
        Kind::Take,
        Kind::Take,
        Kind::Renew,
        Kind::Renew,
        Kind::Swap,
        Kind::Move,
        Kind::Leave,
        Kind::Look,
        Kind::Look,
    ]);
    let expiry =
        *choices.pick(&[Expiry::Never, Expiry::Never, Expiry::After(Duration::from_millis(700))]);
    let reversed = choices.chance(1, 2);
    let by_count = choices.chance(1, 2);
    let count = |keys: &mut Observed<'_>| {
        let count = if by_count {
            keys.count(seats())?
        } else {
            keys.range(seats(), reversed, usize::MAX)?.len() as u64
        };
        if count > LIMIT {
            caller.blame(Rule::H19, &format!("sees {count} seats, and the limit is {LIMIT}"));
        }
        Ok::<_, Error>(count)
    };
    let body = |keys: &mut Observed<'_>| {
        match kind {
            Kind::Take | Kind::Move => {
                if matches!(kind, Kind::Move) {
                    keys.delete(other.clone());
                }
                if count(keys)? < LIMIT {
                    keys.set(seat.clone(), caller.unique(), expiry);
                    keys.transaction.add(CHANGES, 1);
                }
            }
            Kind::Renew => {
                let is_taken = keys.get(seat.clone())?.is_some();
                if keys.count(seats())? < LIMIT || is_taken {
                    keys.set(seat.clone(), caller.unique(), Expiry::Keep);
                }
            }
            Kind::Swap => {
                if let Some((first, _)) =
                    keys.range(seats(), reversed, usize::MAX)?.into_iter().next()
                {
                    keys.delete(first);
                    keys.set(seat.clone(), caller.unique(), expiry);
                    count(keys)?;
                }
            }
            Kind::Leave => {
                for (key, _) in keys.range(seats(), reversed, 1)? {
                    keys.delete(key);
                    keys.transaction.add(CHANGES, 1);
                }
            }
            Kind::Look => {
                count(keys)?;
                // These two change all the time, and a client fetches them one after the other.
                keys.count(feed())?;
                keys.get(TALLY)?;
                keys.get(CHANGES)?;
            }
        }
        Ok(())
    };
    match caller.transaction(body).await? {
        Some(_) => caller.complete("seats", "ranges: a seat is taken or given up"),
        None => caller.cover("ranges: the seats are read without a change"),
    }
    Ok(())
}

/// Takes a seat without a read. A remote client also tries to count beyond the keys that it may
/// read.
async fn take_by_batch(caller: &Caller, seat: String) -> Result<(), Error> {
    let take = [Op::check_count(seats(), 0..=LIMIT - 1), Op::set(seat, caller.unique())];
    // The model checks the result.
    _ = caller.handle.batch(take).await?;
    if caller.place.node().is_none() {
        match caller.handle.batch(Op::check_count(KeyRange::between(ALLOWED, "z"), 0..=0)).await {
            Ok(_) => caller.blame(Rule::H21, "counts keys that it may not read"),
            Err(Error::Refused(diskeyval_core::Refusal::AccessDenied { .. })) => {
                caller.cover("ranges: a count is refused for its end")
            }
            Err(_) => {}
        }
    }
    Ok(())
}
