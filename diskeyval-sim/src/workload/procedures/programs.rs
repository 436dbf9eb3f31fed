//! What the programs do.

use core::future::poll_fn;
use core::pin::Pin;
use core::task::Poll;
use core::time::Duration;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use diskeyval_core::host::{Handle, Lock, WatchEvent};
use diskeyval_core::{Error, Expiry, KeyRange, Op, Read};

use super::Book;
use super::dropping::interrupt;
use crate::schedule::choice::Choices;
use crate::trace::observe::Rule;
use crate::workload::tasks::{Place, Process};

pub(super) type Shared = Rc<RefCell<Book>>;

/// What has to go on once a majority is undisturbed.
pub(super) const ALL: &[&str] = &["lock", "update", "copy"];

/// The pause of a program after an error.
pub(super) const PAUSE: Duration = Duration::from_millis(50);

/// How long a process takes part in an election.
const CANDIDATE: Duration = Duration::from_secs(3);

/// How long a holder may take to learn that its key has changed: several renewals of its lease.
const NOTICED_WITHIN: Duration = Duration::from_secs(2);

/// The number of keys that are copied.
const COPIED: u64 = 4;

pub(super) fn copied_key(key: u64) -> Vec<u8> {
    format!("copied/{key}").into_bytes()
}

/// Starts the programs of a process. `seed` decides their pauses.
pub(super) fn begin(process: &mut Process, place: Place, seed: u64, book: &Shared) {
    let handle = &process.handle.clone();
    let choices = |program: u64| Choices::from_seed(seed.wrapping_add(program));
    process.spawn(take_locks(handle.clone(), place, choices(1), book.clone()));
    process.spawn(count(handle.clone(), place, choices(2), book.clone()));
    process.spawn(keep_copy(handle.clone(), place, book.clone()));
    process.spawn(write(handle.clone(), choices(3), book.clone()));
    process.spawn(lose_locks(handle.clone(), place, choices(5), book.clone()));
    process.spawn(work_unaware(handle.clone(), choices(6)));
    process.spawn(meddle_with_locks(handle.clone(), place, choices(7), book.clone()));
}

/// Returns a pause up to a number of milliseconds.
pub(super) fn span(choices: &mut Choices<'_>, longest: u64) -> Duration {
    Duration::from_millis(choices.between(1, longest))
}

/// Takes a lock again and again, and holds it for a while.
async fn take_locks(handle: Handle, place: Place, mut choices: Choices<'static>, book: Shared) {
    loop {
        let ttl = Duration::from_millis(*choices.pick(&[300, 1_000, 3_000]));
        let taken = match choices.below(4) {
            0 => handle.try_lock("one", ttl).await,
            1 => handle.lock_timeout("one", ttl, span(&mut choices, 2_000)).await,
            2 => handle.lock("one", ttl).await.map(Some),
            _ => take_part(&handle, &mut choices).await,
        };
        if let Ok(Some(lock)) = taken {
            book.borrow_mut().acquired(place, &lock);
            lock.lease().wait_lost(span(&mut choices, 400)).await;
            if choices.chance(1, 2) {
                // Whether it was lost before does not matter.
                let _ = lock.unlock().await;
            }
        }
        handle.sleep(span(&mut choices, 300)).await;
    }
}

/// Works under a lock in long steps, and does not look whether the lock is lost.
async fn work_unaware(handle: Handle, mut choices: Choices<'static>) {
    loop {
        let _lock = handle.lock("long", Duration::from_secs(8)).await;
        handle.sleep(span(&mut choices, 6_000)).await;
    }
}

/// Takes part in an election for a while, as a loop with `select!` and a tick does.
async fn take_part(handle: &Handle, choices: &mut Choices<'_>) -> Result<Option<Lock>, Error> {
    let (mut campaign, end) =
        (handle.campaign("one", Duration::from_millis(600)), handle.now() + CANDIDATE);
    while handle.now() < end {
        if let Some(elected) = handle.within(span(choices, 500), campaign.next()).await {
            return elected.transpose();
        }
    }
    Ok(None)
}

/// Takes a lock that no other process wants, and enters its queue again, which changes its key and
/// leaves its lease. The holder has to learn that, or fail to renew its lease.
async fn lose_locks(handle: Handle, place: Place, mut choices: Choices<'static>, book: Shared) {
    let name = format!("of-{place}");
    loop {
        handle.sleep(span(&mut choices, 3_000)).await;
        let Ok(Some(lock)) = handle.try_lock(name.clone(), Duration::from_millis(600)).await else {
            continue;
        };
        let key = format!("lock/{}/{name}/{:016x}", name.len(), lock.lease().id().0);
        let value = format!("v{}", book.borrow_mut().unique());
        let changed = handle.set_with(key, value, lock.lease()).await;
        if changed.is_ok() && !lock.lease().wait_lost(NOTICED_WITHIN).await {
            book.borrow_mut()
                .blame(Rule::H7, format!("{place} still holds a lock whose key has changed"));
        }
    }
}

/// Tries ordinary writes in the queue of the lock that all processes want.
async fn meddle_with_locks(
    handle: Handle,
    place: Place,
    mut choices: Choices<'static>,
    book: Shared,
) {
    const QUEUE: &str = "lock/3/one/";
    loop {
        handle.sleep(span(&mut choices, 4_000)).await;
        let Ok(queue) = handle.scan(KeyRange::prefix(QUEUE), Read::Local).await else { continue };
        let Some((key, _)) = queue.pairs.into_iter().next() else { continue };
        let value = format!("v{}", book.borrow_mut().unique());
        let (what, error) = match choices.below(6) {
            0 => ("deletes a key", handle.delete(key).await.err()),
            1 => ("deletes a key by a batch", handle.batch(Op::delete(key)).await.err()),
            2 => ("sets a key", handle.set(key, value).await.err()),
            3 => ("persists a key", handle.batch(Op::expire(key, Expiry::Never)).await.err()),
            4 => ("appends a key", handle.append(QUEUE, value).await.err()),
            _ => ("sets a stray key", handle.set(format!("{QUEUE}{value}"), value).await.err()),
        };
        if error.is_none() {
            book.borrow_mut().blame(Rule::H24, format!("{place} {what} in the queue of a lock"));
        }
    }
}

/// Counts by updates, often several at once, so that they travel as a chain. Some are late, some
/// are dropped, and some only look at the number.
async fn count(handle: Handle, place: Place, mut choices: Choices<'static>, book: Shared) {
    loop {
        let at_once = *choices.pick(&[1, 1, 2, 5]);
        let update = |_| {
            let (handle, book, kind) = (&handle, &book, choices.below(8));
            let mut choices = Choices::from_seed(choices.below(u64::MAX));
            Box::pin(async move {
                if choices.chance(1, 3) {
                    handle.sleep(span(&mut choices, 60)).await;
                }
                match kind {
                    0 => {
                        interrupt(handle, &mut choices, count_once(handle, place, book)).await;
                    }
                    1 => {
                        let read = count_reader(place, book);
                        _ = handle
                            .transaction(|keys| {
                                keys.get("count").map(|found| read(found.as_deref()))
                            })
                            .await;
                    }
                    2 | 3 => count_with_id(handle, place, book).await,
                    _ => count_once(handle, place, book).await,
                }
            })
        };
        join((0..at_once).map(update).collect()).await;
        handle.sleep(span(&mut choices, 600)).await;
    }
}

/// Runs futures at the same time.
pub(super) async fn join(mut futures: Vec<Pin<Box<impl Future<Output = ()>>>>) {
    let all = poll_fn(|context| {
        futures.retain_mut(|future| future.as_mut().poll(context).is_pending());
        if futures.is_empty() { Poll::Ready(()) } else { Poll::Pending }
    });
    all.await;
}

/// Returns a function that reads the count in a call that begins now, and checks that it has all
/// updates that are acknowledged.
fn count_reader(place: Place, book: &Shared) -> impl Fn(Option<&[u8]>) -> u64 {
    let acknowledged = book.borrow().highest("update");
    move |found| {
        let seen = number(found.unwrap_or_default());
        if seen < acknowledged {
            let what = format!(
                "a transaction of {place} sees the number {seen}, after {acknowledged} was \
                 acknowledged"
            );
            book.borrow_mut().blame(Rule::H3, what);
        }
        seen
    }
}

async fn count_once(handle: &Handle, place: Place, book: &Shared) {
    let (read, mut next) = (count_reader(place, book), 0);
    let counted = handle.update("count", |found| {
        next = read(found) + 1;
        format!("{next} {}", book.borrow_mut().unique())
    });
    if counted.await.is_ok() {
        book.borrow_mut().counted("update", next);
    }
}

/// Counts by a transaction with a request id, as a sale does.
async fn count_with_id(handle: &Handle, place: Place, book: &Shared) {
    let (read, id) = (count_reader(place, book), format!("request/{}", book.borrow_mut().unique()));
    let counted = handle.transaction(|keys| {
        if keys.get(&id)?.is_some() {
            book.borrow_mut()
                .blame(Rule::H3, format!("a transaction of {place} runs again after its commit"));
        }
        let next = read(keys.get("count")?.as_deref()) + 1;
        ["count", &id]
            .into_iter()
            .for_each(|key| keys.set(key, format!("{next} {}", book.borrow_mut().unique())));
        Ok::<_, Error>(next)
    });
    if let Ok(next) = counted.await {
        book.borrow_mut().counted("update", next);
    }
}

/// Returns the number at the beginning of a value. What follows makes the value unique, as the
/// rules of the store expect.
pub(super) fn number(text: &[u8]) -> u64 {
    let digits = text.iter().take_while(|byte| byte.is_ascii_digit());
    digits.fold(0, |number, digit| number * 10 + u64::from(digit - b'0'))
}

/// Changes the keys that are copied.
async fn write(handle: Handle, mut choices: Choices<'static>, book: Shared) {
    loop {
        let key = choices.below(COPIED);
        let value = format!("v{}", book.borrow_mut().unique());
        if let Ok(commit) = handle.set(copied_key(key), value).await {
            book.borrow_mut().written.entry(key).or_default().push(commit.revision);
        }
        handle.sleep(span(&mut choices, 300)).await;
    }
}

/// Keeps a copy of some keys.
async fn keep_copy(handle: Handle, place: Place, book: Shared) {
    loop {
        let Ok(mut watcher) = handle.watch_prefix("copied/").await else {
            handle.sleep(PAUSE).await;
            continue;
        };
        let mut copy = BTreeMap::new();
        while let Some(event) = watcher.next().await {
            match event {
                WatchEvent::Update(update) => {
                    copy.insert(update.key.to_vec(), update.revision);
                }
                _ => copy.clear(),
            }
            if watcher.is_complete() {
                book.borrow_mut().copied(place, &copy, watcher.position().revision());
            }
        }
    }
}
