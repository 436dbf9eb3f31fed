//! Programs that drop their futures at drawn points.

use core::future::{Future, poll_fn};
use core::pin::pin;
use core::task::Poll;
use core::time::Duration;

use diskeyval_core::host::{Handle, Pending};
use diskeyval_core::{BatchResult, Op, Read};

use super::programs::{Shared, span};
use crate::schedule::choice::Choices;
use crate::trace::observe::Rule;
use crate::workload::tasks::{Place, Process};

/// What has to go on once a majority is undisturbed.
pub(super) const ALL: &[&str] = &["dropped write", "dropped lock"];

/// The time to live of a lock that is dropped. Its release must not wait for that.
const TTL: Duration = Duration::from_secs(15);

/// A process that has written so often, with a pause before each write, has had enough contact to
/// release a lock.
const CONTACTS: u32 = 4;
const CONTACT_PAUSE: Duration = Duration::from_millis(600);

/// Starts the programs of a process. `seed` decides where they drop their futures.
pub(super) fn begin(process: &mut Process, place: Place, seed: u64, book: &Shared) {
    let handle = &process.handle.clone();
    let choices = |program: u64| Choices::from_seed(seed.wrapping_add(program));
    process.spawn(drop_writes(handle.clone(), place, choices(20), book.clone()));
    process.spawn(drop_locks(handle.clone(), place, choices(21), book.clone()));
    process.spawn(cancel_holders(handle.clone(), place, choices(22), book.clone()));
}

/// Runs a future, and drops it at one of its first await points or after a while. Returns its
/// result if it has ended before.
pub(super) async fn interrupt<T>(
    handle: &Handle,
    choices: &mut Choices<'_>,
    future: impl Future<Output = T>,
) -> Option<T> {
    let (mut polls, mut future) = (choices.between(1, 6), pin!(future));
    let counted = poll_fn(|context| {
        polls -= 1;
        match future.as_mut().poll(context) {
            Poll::Pending if polls == 0 => Poll::Ready(None),
            polled => polled.map(Some),
        }
    });
    let longest = *choices.pick(&[5, 50, 500]);
    handle.within(span(choices, longest), counted).await.flatten()
}

/// Drops a write, and writes the same key again. The second value has to stay.
async fn drop_writes(handle: Handle, place: Place, mut choices: Choices<'static>, book: Shared) {
    let key = format!("own/{}", book.borrow_mut().unique());
    loop {
        let [old, new] = [(); 2].map(|()| format!("v{}", book.borrow_mut().unique()));
        let kind = choices.below(3);
        let write = async {
            match kind {
                0 => handle.set(&key, &old).await.map(drop),
                1 => handle.batch([Op::set(&key, &old)]).await.map(drop),
                _ => handle
                    .update(&key, |_| format!("v{}", book.borrow_mut().unique()))
                    .await
                    .map(drop),
            }
        };
        interrupt(&handle, &mut choices, write).await;
        let is_written = handle.set(&key, &new).await.is_ok();
        handle.sleep(span(&mut choices, 300)).await;
        if is_written && let Ok(found) = handle.get(&key).await {
            if found.as_deref() != Some(new.as_bytes()) {
                book.borrow_mut().blame(
                    Rule::H8,
                    format!(
                        "{place} has dropped a write, which then replaces its later one, {new}"
                    ),
                );
            }
            book.borrow_mut().complete("dropped write");
        }
    }
}

/// Drops a call that takes a lock, or the lock. Once the process has contact, nobody may hold that
/// lock.
async fn drop_locks(handle: Handle, place: Place, mut choices: Choices<'static>, book: Shared) {
    loop {
        let name = format!("d{}", book.borrow_mut().unique());
        let taken = interrupt(&handle, &mut choices, handle.lock(&name, TTL)).await;
        if let Some(Ok(lock)) = taken {
            handle.sleep(span(&mut choices, 1_000)).await;
            if choices.chance(1, 2) {
                interrupt(&handle, &mut choices, lock.unlock()).await;
            }
        }
        let mut contacts = 0;
        while contacts < CONTACTS {
            handle.sleep(CONTACT_PAUSE).await;
            let value = format!("v{}", book.borrow_mut().unique());
            contacts = match handle.batch([Op::set("contact", value)]).await {
                Ok(_) => contacts + 1,
                Err(_) => 0,
            };
        }
        match handle.holder(&name).await {
            Ok(Some(_)) => book.borrow_mut().blame(
                Rule::H9,
                format!("{place} has dropped the lock {name}, and still holds it"),
            ),
            Ok(None) => book.borrow_mut().complete("dropped lock"),
            Err(_) => {}
        }
    }
}

/// Sends batches that fill the send window, and change nothing.
fn long_queue(handle: &Handle, choices: &mut Choices<'_>) -> Vec<Pending<BatchResult>> {
    (0..*choices.pick(&[0, 0, 2, 4])).map(|_| handle.batch(vec![Op::delete("none"); 100])).collect()
}

/// Drops several writes and then their lock, after a long queue. The writes have to take effect in
/// order and under the lock, or never.
async fn cancel_holders(handle: Handle, place: Place, mut choices: Choices<'static>, book: Shared) {
    const TTL: Duration = Duration::from_secs(3);
    while !book.borrow().is_calm {
        handle.sleep(span(&mut choices, 2_500)).await;
        let name = format!("c{}", book.borrow_mut().unique());
        let Ok(Some(lock)) = handle.try_lock(&name, TTL).await else { continue };
        let value = || format!("v{}", book.borrow_mut().unique());
        let ([late, keys @ ..], others) =
            ([0, 1, 2, 3].map(|nth| format!("{name}/{nth}")), long_queue(&handle, &mut choices));
        for key in &keys {
            // A new leader takes plain writes sooner than batches.
            let write = if choices.chance(1, 2) {
                handle.set(key, value())
            } else {
                handle.set_with(key, value(), TTL)
            };
            if choices.chance(1, 3) {
                interrupt(&handle, &mut choices, write).await;
            }
        }
        drop(handle.batch([
            Op::check_none(format!("lock/{}/{name}/", name.len())),
            Op::set(&late, value()),
        ]));
        let expires_at = handle.now() + lock.lease().remaining();
        drop(lock);
        for other in others {
            _ = other.await;
        }
        _ = handle.set("contact", value()).await;

        let mut revisions = Vec::new();
        for read in keys.map(|key| handle.get_with(key, Read::Local)) {
            revisions.extend(read.await.ok().flatten().map(|found| found.revision));
        }
        if !revisions.is_sorted() {
            book.borrow_mut().blame(
                Rule::H8,
                format!("{place} has dropped writes, which get the revisions {revisions:?}"),
            );
        }
        let is_late = matches!(handle.get_with(late, Read::Local).await, Ok(Some(_)));
        if is_late && handle.now() < expires_at && book.borrow().has_even_clocks {
            book.borrow_mut().blame(
                Rule::H8,
                format!(
                    "{place} has dropped a write, which takes effect after its release of {name}"
                ),
            );
        }
    }
}
