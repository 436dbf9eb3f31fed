//! Redis clients of each node. Each program repeats one round, which ends early at an error or a
//! closed connection.

use core::time::Duration;
use std::cell::RefCell;
use std::rc::Rc;

use diskeyval_core::host::{Handle, WatchEvent};
use diskeyval_core::{Index, KeyRange, Op, Read, Update};

use super::programs::{Shared, number, span};
use super::redis_port::{Port, Reply};
use crate::schedule::choice::Choices;
use crate::trace::observe::Rule;
use crate::workload::tasks::{Place, Process};

/// What has to go on once a majority is undisturbed.
pub(super) const ALL: &[&str] =
    &["transaction", "script", "watch", "slow script", "expiry", "edit", "hot key", "claim"];

/// Moves a value to the other of two keys, and returns how often it has moved. If it were lost, a
/// number would come again.
const MOVE: &str = "local from, to = KEYS[1], KEYS[2] if redis.call('exists', to) == 1 then from, \
                    to = to, from end local moves = (redis.call('getdel', from) or \
                    '0'):match('%d+') + 1 return redis.call('set', to, moves .. '-' .. ARGV[1], \
                    'nx') and moves";

/// The number of clients of a node that run [`MOVE`] at once.
const MOVERS: usize = 3;

/// So many clients subscribe to one channel, at whichever nodes. The next ones take another.
const CROWD: u64 = 4;

/// A value of this size is changed by patches.
const LARGE: usize = 1100;

/// A node without a leader is looked at so often. After [`LOOKS`] times it has disconnected its
/// clients.
const LOOK_EVERY: Duration = Duration::from_millis(250);
const LOOKS: u32 = 32;

/// Starts the port of a node, and its clients. `seed` decides what they do.
pub(super) fn begin(process: &mut Process, place: Place, seed: u64, book: &Shared) {
    let (handle, port) = (process.handle.clone(), Port::new(&process.handle));
    let client = |program: u64| Client {
        handle: handle.clone(),
        port: port.clone(),
        place,
        choices: Choices::from_seed(seed.wrapping_add(program)),
        book: book.clone(),
    };
    process.spawn(port.clone().serve());
    process.spawn(client(30).count());
    process.spawn(client(31).take_turns());
    process.spawn(client(32).stay_idle());
    let reported = Rc::new(RefCell::new(Reported::default()));
    process.spawn(client(33).watch_hot_keys(reported.clone()));
    process.spawn(client(34).write_hot_keys(reported));
    process.spawn(client(35).join_crowds());
}

/// The prefix of the keys that the clients of all nodes write at once, under the eyes of a watcher.
const HOT: &str = "hot/";

/// What the watcher of the hot keys has reported.
#[derive(Default)]
struct Reported {
    /// The updates since the present round began.
    updates: Vec<Update>,
    /// The revision of the last event, once the watch has begun.
    revision: Option<u64>,
    /// The watcher has missed updates of the present round.
    has_gap: bool,
}

struct Client {
    handle: Handle,
    port: Port,
    place: Place,
    choices: Choices<'static>,
    book: Shared,
}

/// Returns `None` for an error.
fn accept(reply: &Reply) -> Option<&Reply> {
    (!reply.is_error()).then_some(reply)
}

impl Client {
    async fn count(mut self) {
        loop {
            self.move_by_scripts().await;
            self.count_by_transaction().await;
            self.claim().await;
            self.handle.sleep(span(&mut self.choices, 500)).await;
        }
    }

    async fn take_turns(mut self) {
        loop {
            self.watch_absent_key().await;
            self.edit_and_listen().await;
            self.run_slow_script().await;
            self.set_the_clock().await;
            self.handle.sleep(span(&mut self.choices, 1_500)).await;
        }
    }

    fn unique(&self) -> u64 {
        self.book.borrow_mut().unique()
    }

    fn blame(&self, rule: Rule, what: &str) {
        self.book.borrow_mut().blame(rule, format!("at {}, {what}", self.place));
    }

    /// Sends two pipelines with conditions: one for the key that any node has claimed last, and one
    /// that claims a new key.
    async fn claim(&self) -> Option<()> {
        let (client, last) = (self.port.connect(), self.book.borrow().highest("claim"));
        let id = self.unique();
        for (key, condition) in [(last, "XX"), (id, "NX")].into_iter().skip(usize::from(last == 0))
        {
            let set = format!("SET claim/{key} c{} {condition}", self.unique());
            let [set, expires] = client.ask([&set, &format!("EXPIRE claim/{key} 36000")]).await?;
            if *accept(&set)? == Reply::Null || *accept(&expires)? != Reply::Number(1) {
                let what = format!("`SET … {condition}` and `EXPIRE` get {set:?} and {expires:?}");
                self.blame(Rule::H23, &what);
            }
        }
        self.book.borrow_mut().counted("claim", id);
        Some(())
    }

    /// Counts by a transaction that reads first, and reads both keys that such transactions change.
    async fn count_by_transaction(&self) -> Option<()> {
        let client = self.port.connect();
        let [Reply::Text(_), Reply::Array(values)] = client.ask(["WATCH a b", "MGET a b"]).await?
        else {
            return None;
        };
        if values[0] != values[1] {
            self.blame(
                Rule::H5,
                &format!("two keys that only change together are read as {values:?}"),
            );
        }
        let next =
            if let Reply::Text(value) = &values[0] { number(value.as_bytes()) + 1 } else { 1 };
        let value = format!("{next}-{}", self.unique());
        let [.., done] = client
            .ask(["MULTI", &format!("SET a {value}"), &format!("SET b {value}"), "EXEC"])
            .await?;
        if let Reply::Array(_) = accept(&done)? {
            self.book.borrow_mut().counted("transaction", next);
        }
        Some(())
    }

    async fn move_by_scripts(&self) {
        let movers = [(); MOVERS].map(|()| self.port.connect());
        for mover in &movers {
            mover.send(&[&format!("EVAL \"{MOVE}\" 2 left right {}", self.unique())]);
        }
        for mover in &movers {
            match mover.next().await.as_ref().and_then(accept) {
                Some(Reply::Number(moves)) => {
                    self.book.borrow_mut().counted("script", moves.unsigned_abs())
                }
                Some(_) => {
                    self.blame(Rule::H6, "a value that scripts move between two keys is in both")
                }
                None => {}
            }
        }
    }

    /// Watches an absent key, which the program then sets and deletes: before `EXEC`, or at the
    /// same time.
    async fn watch_absent_key(&mut self) -> Option<()> {
        let (client, id) = (self.port.connect(), self.unique());
        let (watched, written) = (format!("absent/{id}"), format!("watcher/{}", self.place));

        let [Reply::Text(_)] = client.ask([&format!("WATCH {watched}")]).await? else {
            return None;
        };
        let come_and_go = || {
            self.handle
                .batch([Op::set(watched.clone(), format!("w{id}")), Op::delete(watched.clone())])
        };
        if self.choices.chance(1, 3) {
            self.handle.set(watched.clone(), format!("w{id}")).await.ok()?;
            self.handle.delete(watched.clone()).await.ok()?;
            let [.., done] = client.ask(["MULTI", &format!("GET {written}"), "EXEC"]).await?;
            if let Reply::Array(_) = accept(&done)? {
                self.blame(Rule::H12, "`EXEC` succeeds after a watched key has come and gone");
            }
        } else {
            let value = format!("w{}", self.unique());
            client.send(&["MULTI", &format!("SET {written} {value}"), "EXEC"]);
            self.handle.sleep(span(&mut self.choices, 20)).await;
            let changed = come_and_go().await;
            let [_, _, done] = [client.next().await?, client.next().await?, client.next().await?];
            if let Reply::Array(_) = accept(&done)? {
                let committed = self.handle.get_with(written, Read::Linearizable).await.ok()??;
                if committed.value == value && changed.ok()?.revision < committed.revision {
                    self.blame(
                        Rule::H12,
                        "a transaction commits after a watched key has come and gone",
                    );
                }
            }
        }
        self.book.borrow_mut().complete("watch");
        Some(())
    }

    /// Changes a large value by several commands of one transaction, while another client listens
    /// to the events of its key.
    async fn edit_and_listen(&self) -> Option<()> {
        let (editor, subscriber, id) = (self.port.connect(), self.port.connect(), self.unique());
        let (key, value) = (format!("edited/{id}"), format!("{id:-<LARGE$}"));
        let [Reply::Array(_)] =
            subscriber.ask([&format!("SUBSCRIBE __keyspace@0__:{key}")]).await?
        else {
            return None;
        };
        let [set] = editor.ask([&format!("SET {key} {value}")]).await?;
        accept(&set)?;
        let edits = [format!("APPEND {key} >"), format!("SETRANGE {key} 0 <")];
        let [.., done] = editor.ask(["MULTI", &edits[0], &edits[1], "EXEC"]).await?;
        let [found] = editor.ask([&format!("GET {key}")]).await?;
        let [deleted] = editor.ask([&format!("DEL {key}")]).await?;
        accept(&done)?;
        if *accept(&found)? != Reply::Text(format!("<{}>", &value[1..])) {
            self.blame(Rule::H17, "a value lacks one of the edits of its transaction");
        }
        accept(&deleted)?;
        let mut events = Vec::new();
        while events.last().is_none_or(|event| event != "del") {
            let Reply::Array(message) = subscriber.next().await? else { return None };
            let Some(Reply::Text(event)) = message.last() else { return None };
            events.push(event.clone());
        }
        if events != ["set", "append", "setrange", "del"] {
            self.blame(Rule::H15, &format!("four commands report the events {events:?}"));
        }
        self.book.borrow_mut().complete("edit");
        Some(())
    }

    /// Runs a script inside of a transaction, at times on a machine that is too slow for the
    /// script.
    async fn run_slow_script(&mut self) -> Option<()> {
        let (client, key) = (self.port.connect(), format!("slow/{}", self.place));
        let (set, script) =
            (format!("SET {key} s{}", self.unique()), "EVAL \"for i = 1, 2000 do end return 1\" 0");
        self.port.slow_scripts(*self.choices.pick(&[0, 1, 500]));
        let replies = client.ask(["MULTI", &set, script, "EXEC"]).await;
        self.port.slow_scripts(0);
        let [.., done] = replies?;
        if matches!(accept(&done)?, Reply::Array(replies) if replies.iter().any(Reply::is_error)) {
            self.blame(Rule::H13, &format!("a slow machine tears a transaction: {done:?}"));
        }
        self.book.borrow_mut().complete("slow script");
        Some(())
    }

    /// Lets a key expire at a date, and then sets the time of day.
    async fn set_the_clock(&mut self) -> Option<()> {
        const TTL: Duration = Duration::from_secs(600);
        const STEP: Duration = Duration::from_secs(3_600);
        let (client, key) = (self.port.connect(), format!("dated/{}", self.place));
        let expire = format!("PEXPIREAT {key} {}", (self.port.date() + TTL).as_millis());
        let (set, ttl) = (format!("SET {key} d{}", self.unique()), format!("TTL {key}"));
        let [set, expires] = client.ask([&set, &expire]).await?;
        accept(&expires).and(accept(&set))?;
        let began = self.handle.now();
        // The date follows the node's clock, which may have jumped before `PEXPIREAT`.
        let [Reply::Number(before @ 300..)] = client.ask([&ttl]).await? else { return None };
        self.port.step_date(STEP, self.choices.chance(1, 2));
        let [Reply::Number(left)] = client.ask([&ttl]).await? else { return None };
        // A faulty clock says nothing about the time that has passed. No fault lasts for an eighth
        // of the time to live.
        let passed = if self.book.borrow().has_even_clocks {
            self.handle.now().since(began) * 2 + Duration::from_secs(3)
        } else {
            TTL / 8
        };
        if left.abs_diff(before) > passed.as_secs() {
            self.blame(
                Rule::H14,
                &format!("a key of {before} s has {left} s left after the clock was set"),
            );
        }
        self.book.borrow_mut().complete("expiry");
        Some(())
    }

    async fn watch_hot_keys(self, reported: Rc<RefCell<Reported>>) {
        loop {
            if let Ok(mut watcher) = self.handle.watch(KeyRange::prefix(HOT)).await {
                reported.borrow_mut().has_gap = true;
                loop {
                    reported.borrow_mut().revision = Some(watcher.position().revision());
                    match watcher.next().await {
                        Some(WatchEvent::Update(update)) => {
                            reported.borrow_mut().updates.push(update)
                        }
                        Some(_) => reported.borrow_mut().has_gap = true,
                        None => break,
                    }
                }
            }
            self.handle.sleep(LOOK_EVERY).await;
        }
    }

    async fn write_hot_keys(mut self, reported: Rc<RefCell<Reported>>) {
        loop {
            self.handle.sleep(span(&mut self.choices, 3_000)).await;
            reported.replace_with(|old| Reported { revision: old.revision, ..Reported::default() });
            self.write_under_watch(&reported).await;
        }
    }

    /// Lets several clients set a few keys at once, some by a pipeline or with conditions, and
    /// compares their replies with the updates of the watcher.
    async fn write_under_watch(&mut self, reported: &RefCell<Reported>) -> Option<()> {
        let (command, mut clients) = (*self.choices.pick(&["SET", "GETSET"]), Vec::new());
        for _ in 0..2 {
            let count = *self.choices.pick(&[1, 1, 2, 5]);
            let values: Vec<String> = (0..count).map(|_| format!("h{}", self.unique())).collect();
            // The key `c` comes and goes, so that each condition both holds and fails.
            let endings: &[&str] = match command == "SET" && self.choices.chance(1, 2) {
                true => &["a @", "a @ NX", "b @ XX", "c @ NX PX 100", "c @ XX PX 100"],
                false => &["a @", "a @", "b @"],
            };
            let request = |value: &String| {
                format!("{command} {HOT}{}", self.choices.pick(endings).replace('@', value))
            };
            let (client, requests): (_, Vec<String>) =
                (self.port.connect(), values.iter().map(request).collect());
            client.send(&requests.iter().map(String::as_str).collect::<Vec<_>>());
            clients.push((client, values, requests));
        }
        let mut replies = Vec::new();
        for (place, (client, values, requests)) in clients.iter().enumerate() {
            for (value, request) in values.iter().zip(requests) {
                let has_condition = request.split(' ').count() > 3;
                replies.push((place, value, has_condition, client.next().await?));
            }
        }
        let end = self
            .handle
            .set(format!("{HOT}end"), format!("h{}", self.unique()))
            .await
            .ok()?
            .revision;
        for _ in 0..LOOKS {
            if reported.borrow().revision >= Some(end) {
                break;
            }
            self.handle.sleep(LOOK_EVERY).await;
        }
        let Reported { updates, revision, has_gap } = &*reported.borrow();
        (*revision >= Some(end)).then_some(())?;
        let mut last = [0; 2];
        for (place, value, has_condition, reply) in replies.into_iter().filter(|_| !has_gap) {
            let sets_it =
                |update: &&Update| update.value.as_ref().is_some_and(|found| found == value);
            match (&reply, &updates.iter().filter(sets_it).collect::<Vec<_>>()[..]) {
                (Reply::Error(why), [] | [_]) if why.starts_with("UNKNOWN") => {}
                (Reply::Error(_), []) => {}
                (Reply::Null, []) if has_condition => {}
                (Reply::Text(_) | Reply::Null, [update])
                    if !has_condition || reply != Reply::Null =>
                {
                    let text = |value: &[u8]| Reply::Text(String::from_utf8_lossy(value).into());
                    let previous =
                        update.previous.as_ref().map_or(Reply::Null, |found| text(&found.value));
                    if update.revision < last[place] || command == "GETSET" && reply != previous {
                        self.blame(
                            Rule::H18,
                            &format!("the update to {value} is out of order: {reply:?}"),
                        );
                    }
                    last[place] = update.revision;
                }
                (_, found) => {
                    self.blame(
                        Rule::H18,
                        &format!(
                            "`{command}` of {value} gets {reply:?}, and has {} updates",
                            found.len()
                        ),
                    );
                }
            }
        }
        self.book.borrow_mut().complete("hot key");
        Some(())
    }

    async fn join_crowds(mut self) {
        loop {
            self.count_crowd().await;
            self.handle.sleep(span(&mut self.choices, 1_000)).await;
        }
    }

    /// Subscribes to a channel, and counts its subscribers. Those of other nodes may be gone or out
    /// of reach, so only the own one is certain.
    async fn count_crowd(&mut self) -> Option<()> {
        let (subscriber, counter) = (self.port.connect(), self.port.connect());
        let crowd = self.book.borrow().subscribers / CROWD;
        self.book.borrow_mut().subscribers += 1;
        accept(&subscriber.ask([&format!("SUBSCRIBE crowd/{crowd}")]).await?[0])?;
        self.handle.sleep(span(&mut self.choices, 1_000)).await;
        let [counted] = counter.ask([&format!("PUBSUB NUMSUB crowd/{crowd}")]).await?;
        let joined = (self.book.borrow().subscribers - crowd * CROWD).min(CROWD);
        // A subscriber that the node has disconnected meanwhile gets no reply.
        subscriber.ask(["UNSUBSCRIBE"]).await?;
        let fits = |count: u64| {
            let channel = Reply::Text(format!("crowd/{crowd}"));
            counted == Reply::Array(vec![channel, Reply::Number(count.cast_signed())])
        };
        if !counted.is_error() && !(1..=joined).any(fits) {
            self.blame(Rule::H25, &format!("1 to {joined} subscribers are counted as {counted:?}"));
        }
        Some(())
    }

    /// Stays connected without a request, and counts how long the node knows no leader.
    async fn stay_idle(self) {
        loop {
            let (client, mut looks) = (self.port.connect(), 0);
            let mut applied = Index::default();
            while !client.is_closed() {
                if looks == LOOKS {
                    self.blame(Rule::H16, "a client stays connected to a node without a majority");
                }
                self.handle.sleep(LOOK_EVERY).await;
                let Ok(status) = self.handle.status().await else { return };
                // A leader between two looks would have committed an entry, or is still known.
                let is_alone = status.leader.is_none() && status.last_applied == applied;
                (looks, applied) = (if is_alone { looks + 1 } else { 0 }, status.last_applied);
            }
        }
    }
}
