//! Programs that move money between accounts by transactions, and read the accounts by mirrors and
//! watches.

use core::time::Duration;
use std::collections::{BTreeMap, VecDeque};

use diskeyval_core::host::{Handle, Transaction, WatchEvent};
use diskeyval_core::{Error, Read};

use super::dropping::interrupt;
use super::programs::{PAUSE, Shared, join, number, span};
use crate::schedule::choice::Choices;
use crate::trace::observe::Rule;
use crate::workload::tasks::{Place, Process};

/// What has to go on once a majority is undisturbed.
pub(super) const ALL: &[&str] = &["transfer", "mirror"];

const PREFIX: &str = "account/";
const ACCOUNTS: u64 = 3;

/// What an account has before its first change.
const OPENING_BALANCE: u64 = 100;

/// The age of a mirror in a healthy cluster is below this.
const FRESH: Duration = Duration::from_secs(3);

/// Starts the programs of a process. `seed` decides their pauses.
pub(super) fn begin(process: &mut Process, place: Place, seed: u64, book: &Shared) {
    let handle = &process.handle.clone();
    let choices = |program: u64| Choices::from_seed(seed.wrapping_add(program));
    process.spawn(transfer(handle.clone(), place, choices(10), book.clone()));
    process.spawn(read_mirror(handle.clone(), place, choices(11), book.clone()));
    process.spawn(watch_accounts(handle.clone(), place, book.clone()));
}

fn key(account: u64) -> String {
    format!("{PREFIX}{}", account % ACCOUNTS)
}

fn balance(value: Option<impl AsRef<[u8]>>) -> u64 {
    value.map_or(OPENING_BALANCE, |value| number(value.as_ref()))
}

/// Checks that no money has come or gone.
fn check_sum(book: &Shared, rule: Rule, who: &str, balances: &[u64]) {
    if balances.iter().sum::<u64>() != ACCOUNTS * OPENING_BALANCE {
        book.borrow_mut().blame(
            rule,
            format!("{who} sees the balances {balances:?}, which were never so together"),
        );
    }
}

/// Makes transfers, often several at once, so that they travel as a chain.
async fn transfer(handle: Handle, place: Place, mut choices: Choices<'static>, book: Shared) {
    let who = format!("a transaction of {place}");
    loop {
        let at_once = *choices.pick(&[1, 1, 1, 3]);
        let one = |_| {
            Box::pin(transfer_once(
                &handle,
                &who,
                Choices::from_seed(choices.below(u64::MAX)),
                &book,
            ))
        };
        join((0..at_once).map(one).collect()).await;
        handle.sleep(span(&mut choices, 600)).await;
    }
}

async fn transfer_once(handle: &Handle, who: &str, mut choices: Choices<'static>, book: &Shared) {
    let (from, amount) = (choices.below(ACCOUNTS), choices.between(1, 20));
    let body = |tx: &mut Transaction| {
        let balances = (from..from + ACCOUNTS).map(|account| tx.get(key(account)).map(balance));
        let balances = balances.collect::<Result<Vec<u64>, Error>>()?;
        check_sum(book, Rule::H10, who, &balances);
        let Some(left) = balances[0].checked_sub(amount) else { return Ok(()) };
        for (account, balance) in [(from, left), (from + 1, balances[1] + amount)] {
            tx.set(key(account), format!("{balance} {}", book.borrow_mut().unique()));
        }
        Ok(())
    };
    let result: Option<Result<(), Error>> = match choices.chance(1, 4) {
        true => interrupt(handle, &mut choices, handle.transaction(body)).await,
        false => Some(handle.transaction(body).await),
    };
    if let Some(Ok(())) = result {
        book.borrow_mut().complete("transfer");
    }
    if let Ok(Some(found)) = handle.get_with(key(from), Read::Local).await {
        let book = &mut *book.borrow_mut();
        book.accounts_changed = book.accounts_changed.max(found.revision);
    }
}

async fn read_mirror(handle: Handle, place: Place, mut choices: Choices<'static>, book: Shared) {
    let who = format!("the mirror of {place}");
    loop {
        let Ok(mut mirror) = handle.mirror(PREFIX).await else {
            handle.sleep(PAUSE).await;
            continue;
        };
        // What was committed at earlier times of this process.
        let mut earlier = VecDeque::new();
        while !matches!(
            handle.within(span(&mut choices, 300), mirror.changed()).await,
            Some(Err(_))
        ) {
            let (view, age, now) = (mirror.view(), mirror.age(), handle.now());
            let balances: Vec<u64> = (0..ACCOUNTS)
                .map(|account| balance(view.get(key(account)).ok().flatten()))
                .collect();
            check_sum(&book, Rule::H10, &who, &balances);
            let mut book = book.borrow_mut();
            earlier.push_back((now, book.accounts_changed));
            while let Some((_, revision)) = earlier.pop_front_if(|(at, _)| now.since(*at) > age) {
                if view.revision() < revision && book.has_even_clocks {
                    book.blame(
                        Rule::H11,
                        format!(
                            "{who} is {age:?} old, and lacks the revision {revision}, which is \
                             older"
                        ),
                    );
                }
            }
            if age < FRESH {
                book.complete("mirror");
            }
        }
    }
}

async fn watch_accounts(handle: Handle, place: Place, book: Shared) {
    let who = format!("a complete watch of {place}");
    loop {
        let Ok(mut watcher) = handle.watch_prefix(PREFIX).await else {
            handle.sleep(PAUSE).await;
            continue;
        };
        let mut copy = BTreeMap::new();
        while let Some(event) = watcher.next().await {
            match event {
                WatchEvent::Update(update) => drop(copy.insert(update.key, update.value)),
                _ => copy.clear(),
            }
            if watcher.is_complete() {
                let of = |account| balance(copy.get(key(account).as_bytes()).cloned().flatten());
                check_sum(&book, Rule::H10, &who, &(0..ACCOUNTS).map(of).collect::<Vec<_>>());
            }
        }
    }
}
