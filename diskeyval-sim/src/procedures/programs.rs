//! What the programs do.

use core::future::poll_fn;
use core::task::{Context, Poll};
use core::time::Duration;
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use diskeyval_core::host::{Handle, Lock, SimulatedRedis, WatchEvent};
use diskeyval_core::{Error, Refusal};

use super::Book;
use crate::choice::Choices;
use crate::tasks::{Place, Process};

pub(super) type Shared = Rc<RefCell<Book>>;

/// What has to go on once a majority is undisturbed.
pub(super) const ALL: &[&str] = &["lock", "update", "copy", "transaction", "script"];

/// The pause of a program after an error.
pub(super) const PAUSE: Duration = Duration::from_millis(50);

/// How long a process takes part in an election.
const CANDIDATE: Duration = Duration::from_secs(3);

/// How long a holder may take to learn that its key is deleted: several renewals of its lease.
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
    process.spawn(count(handle.clone(), choices(2), book.clone()));
    process.spawn(keep_copy(handle.clone(), place, book.clone()));
    process.spawn(write(handle.clone(), choices(3), book.clone()));
    process.spawn(lose_locks(handle.clone(), place, choices(5), book.clone()));
    // Only nodes have a port for Redis clients.
    if let Place::Node(_) = place {
        process.spawn(transact(handle.clone(), choices(4), book.clone()));
    }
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
        if let Err(Error::Refused(Refusal::NotYet { .. })) = taken {
            // Nobody can have a lock while a member runs the release before.
            book.borrow_mut().complete("lock");
        }
        if let Ok(Some(lock)) = taken {
            let lock = Rc::new(lock);
            book.borrow_mut().acquired(place, &lock);
            lock.lease().wait_lost(span(&mut choices, 400)).await;
            book.borrow_mut().releases(&lock);
            if let Some(lock) = Rc::into_inner(lock)
                && choices.chance(1, 2)
            {
                // Whether it was lost before does not matter.
                let _ = lock.unlock().await;
            }
        }
        handle.sleep(span(&mut choices, 300)).await;
    }
}

/// Takes part in an election for a while, as a loop with `select!` and a tick does.
async fn take_part(handle: &Handle, choices: &mut Choices<'_>) -> Result<Option<Lock>, Error> {
    let (mut campaign, end) = (handle.campaign("one", Duration::from_millis(600)), handle.now() + CANDIDATE);
    while handle.now() < end {
        if let Some(elected) = handle.within(span(choices, 500), campaign.next()).await {
            return elected.transpose();
        }
    }
    Ok(None)
}

/// Takes a lock that no other process wants, and deletes its key. The holder has to learn that, or fail to renew its lease.
async fn lose_locks(handle: Handle, place: Place, mut choices: Choices<'static>, book: Shared) {
    let name = format!("of-{place}");
    loop {
        handle.sleep(span(&mut choices, 3_000)).await;
        let Ok(Some(lock)) = handle.try_lock(name.clone(), Duration::from_millis(600)).await else {
            continue;
        };
        let key = format!("lock/{}/{name}/{:016x}", name.len(), lock.lease().id().0);
        if handle.delete(key).await.is_ok() && !lock.lease().wait_lost(NOTICED_WITHIN).await {
            book.borrow_mut().blame("H7", format!("{place} still holds a lock whose key was deleted"));
        }
    }
}

/// Counts by updates.
async fn count(handle: Handle, mut choices: Choices<'static>, book: Shared) {
    loop {
        let mut next = 0;
        let counted = handle.update("count", |found| {
            next = number(found.unwrap_or_default()) + 1;
            format!("{next} {}", book.borrow_mut().unique())
        });
        if counted.await.is_ok() {
            book.borrow_mut().counted("update", next);
        }
        handle.sleep(span(&mut choices, 500)).await;
    }
}

/// Returns the number at the beginning of a value. What follows makes the value unique, as the rules of the store expect.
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
                WatchEvent::Update(update) => drop(copy.insert(update.key.to_vec(), update.revision)),
                _ => copy.clear(),
            }
            if watcher.is_complete() {
                book.borrow_mut().copied(place, &copy, watcher.position().revision());
            }
        }
    }
}

/// Counts by Redis transactions that read first, and reads both keys that they change.
async fn transact(handle: Handle, mut choices: Choices<'static>, book: Shared) {
    let redis = &RefCell::new(SimulatedRedis::new(handle.clone(), Duration::from_secs(1)));
    (1..=MOVERS).for_each(|client| redis.borrow_mut().connect(client));
    loop {
        move_by_scripts(&handle, redis, &book).await;
        let found = ask(&handle, redis, "WATCH a b\r\nMGET a b\r\n", 2).await;
        if !found.iter().any(|line| line.starts_with('-')) {
            // A text has its length before it, and there is none for a key that does not exist.
            let values: Vec<&String> =
                found.iter().filter(|line| !line.starts_with(['+', '*', '$'])).collect();
            let is_same = matches!(values[..], [a, b] if a == b) || values.is_empty();
            if !is_same {
                let what = format!("two keys that only change together are read as {found:?}");
                book.borrow_mut().blame("H5", what);
            }
            let next = values.first().map_or(0, |found| number(found.as_bytes())) + 1;
            let value = format!("{next}-{}", book.borrow_mut().unique());
            let transaction = format!("MULTI\r\nSET a {value}\r\nSET b {value}\r\nEXEC\r\n");
            let done = ask(&handle, redis, &transaction, 4).await;
            if done.ends_with(&["*2", "+OK", "+OK"].map(String::from)) {
                book.borrow_mut().counted("transaction", next);
            } else if done.iter().any(|line| line.contains("takes no batches")) {
                book.borrow_mut().complete("transaction");
            }
        }
        handle.sleep(span(&mut choices, 500)).await;
    }
}

/// The number of clients of a node that run [`MOVE`] at once.
const MOVERS: u64 = 3;

/// Moves a value to the other of two keys, and returns how often it has moved. If it were lost, a number would come again.
const MOVE: &str = "local from, to = KEYS[1], KEYS[2] \
    if redis.call('exists', to) == 1 then from, to = to, from end \
    local moves = (redis.call('getdel', from) or '0'):match('%d+') + 1 \
    return redis.call('set', to, moves .. '-' .. ARGV[1], 'nx') and moves";

async fn move_by_scripts(handle: &Handle, redis: &RefCell<SimulatedRedis>, book: &Shared) {
    for client in 1..=MOVERS {
        let request = format!("EVAL \"{MOVE}\" 2 left right {}\r\n", book.borrow_mut().unique());
        redis.borrow_mut().receive(client, request.as_bytes());
    }
    for client in 1..=MOVERS {
        let reply = answers(handle, redis, client, 1).await.concat();
        let mut book = book.borrow_mut();
        match reply.split_at(1) {
            (":", moves) => book.counted("script", number(moves.as_bytes())),
            ("-", why) if why.contains("takes no batches") => book.complete("script"),
            ("-", _) => {}
            _ => book.blame("H6", "a value that scripts move between two keys is in both".into()),
        }
    }
}

/// Sends requests, and returns the answers to so many of them.
async fn ask(handle: &Handle, redis: &RefCell<SimulatedRedis>, sent: &str, count: usize) -> Vec<String> {
    redis.borrow_mut().receive(1, sent.as_bytes());
    answers(handle, redis, 1, count).await
}

/// Waits for so many answers to a client.
async fn answers(handle: &Handle, redis: &RefCell<SimulatedRedis>, client: u64, count: usize) -> Vec<String> {
    let mut read = String::new();
    poll_fn(|context: &mut Context<'_>| {
        let mut redis = redis.borrow_mut();
        let clock = handle.now().since(diskeyval_core::Instant::ZERO);
        loop {
            redis.poll(clock, clock, context);
            let more = redis.take(client);
            if more.is_empty() {
                break;
            }
            read.push_str(&String::from_utf8_lossy(&more));
        }
        if replies(&read) >= count { Poll::Ready(()) } else { Poll::Pending }
    })
    .await;
    read.lines().map(String::from).collect()
}

/// Returns the number of complete replies. An array of texts counts as one.
fn replies(read: &str) -> usize {
    let (mut lines, mut count) = (read.split_inclusive("\r\n").filter(|line| line.ends_with("\r\n")), 0);
    while let Some(line) = lines.next() {
        let parts = line.strip_prefix('*').map_or(0, |parts| number(parts.trim_end().as_bytes()));
        for _ in 0..parts {
            match lines.next() {
                Some(part) if part.starts_with('$') && !part.starts_with("$-") => {
                    if lines.next().is_none() {
                        return count;
                    }
                }
                Some(_) => {}
                None => return count,
            }
        }
        count += 1;
    }
    count
}
