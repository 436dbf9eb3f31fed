//! A limit and a feed on real processes, whose leaders are killed.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Barrier, Mutex};
use std::thread;

use diskeyval_mio::{Bytes, Client, ClientConfig, Error, KeyRange, Op, Read, Scan};
use rustix::process::Signal;

use crate::common::*;

const CALLERS: usize = 256;
const SEATS: u64 = 10;

/// Three durable nodes, and a client that begins at each.
struct Cluster {
    dir: Scratch,
    ports: [u16; 3],
    nodes: Vec<Node>,
}

impl Cluster {
    fn new() -> Cluster {
        let dir = Scratch::with_certs(&[&NAMES[..], &["--client", "web"]].concat());
        let mut cluster = Cluster { dir, ports: ports(), nodes: Vec::new() };
        cluster.nodes = (0..3).map(|which| cluster.start(which)).collect();
        cluster.nodes.iter_mut().for_each(Node::is_seated);
        cluster
    }

    fn start(&self, which: usize) -> Node {
        start(
            &self.dir,
            self.ports,
            which,
            &["--data", &self.dir.file(NAMES[which]), "--allow-client", "web"],
        )
    }

    fn client(&self, which: usize) -> Client {
        let [cert, key, ca] =
            ["client-web.pem", "client-web-key.pem", "ca.pem"].map(|name| self.dir.file(name));
        let config = ClientConfig::new("web")
            .and_then(|config| config.node("127.0.0.1", self.ports[which]))
            .expect("a name");
        let client = Client::connect(config.tls_files(&cert, &key, &ca).timeout(PATIENCE))
            .expect("it starts");
        client.wait_serving(PATIENCE).expect("it is served");
        client
    }

    fn leader(&mut self) -> usize {
        let leader = leader_of(&mut self.nodes);
        NAMES.iter().position(|name| *name == leader).expect("a member")
    }

    /// Starts a node again that was killed.
    fn restart(&mut self, which: usize) {
        self.nodes[which].ended();
        self.nodes[which] = self.start(which);
        self.nodes[which].is_seated();
    }
}

/// Tries for a seat: every fourth caller by a batch, the others by a transaction. `counted` is
/// called between count and commit.
fn take_seat(
    client: &Client,
    prefix: &str,
    caller: usize,
    counted: impl Fn(),
) -> Result<bool, Error> {
    let seats = KeyRange::prefix(prefix);
    let seat = format!("{prefix}{caller}");
    if caller.is_multiple_of(4) {
        return Ok(client
            .batch([Op::check_count(seats, 0..=SEATS - 1), Op::set(seat, "")])?
            .applied);
    }
    client.transaction(|tx| {
        let is_free = tx.count(seats.clone())? < SEATS;
        counted();
        if is_free {
            tx.set(seat.clone(), "");
        }
        Ok(is_free)
    })
}

#[test]
fn many_callers_get_ten_seats_even_if_the_leader_is_killed() {
    let mut cluster = Cluster::new();
    let clients = [0, 1, 2].map(|which| cluster.client(which));
    for (prefix, kills) in [("calm/", false), ("failover/", true)] {
        let leader = cluster.leader();
        let victim = Mutex::new(kills.then_some(&mut cluster.nodes[leader]));
        let kill = || {
            if let Some(node) = victim.lock().expect("no panic").take() {
                node.signal(Signal::KILL);
            }
        };
        let barrier = Barrier::new(CALLERS);
        let call = |caller: usize| {
            barrier.wait();
            take_seat(&clients[caller % 3], prefix, caller, kill)
        };
        let results: Vec<Result<bool, Error>> = thread::scope(|scope| {
            let threads: Vec<_> =
                (0..CALLERS).map(|caller| scope.spawn(move || call(caller))).collect();
            threads.into_iter().map(|thread| thread.join().expect("no panic")).collect()
        });
        let stored =
            clients[0].scan(KeyRange::prefix(prefix), Read::Linearizable).expect("a page").pairs;
        assert_eq!(stored.len() as u64, SEATS);
        for (caller, result) in results.iter().enumerate() {
            let has_seat = stored.iter().any(|(key, _)| *key == format!("{prefix}{caller}"));
            match result {
                Ok(is_seated) => assert_eq!(*is_seated, has_seat, "{caller}"),
                Err(Error::Refused(why)) => assert!(kills && !has_seat, "{caller}: {why}"),
                Err(Error::Unknown(why)) => assert!(kills, "{caller}: {why}"),
            }
        }
    }
}

/// What a cursor has read so far.
#[derive(Default)]
struct Cursor(Vec<(Bytes, Bytes)>);

impl Cursor {
    /// Reads the next few keys. Returns `false` at the end of the feed.
    fn advance(&mut self, client: &Client, read: Read) -> bool {
        let last = self.0.last().map_or_default(|(key, _)| key.clone());
        let Ok(page) = client.scan(Scan::from(KeyRange::feed("feed/").after(last)).limit(7), read)
        else {
            return true;
        };
        self.0.extend(page.pairs.into_iter().map(|(key, found)| (key, found.value)));
        page.count > 0
    }
}

#[test]
fn a_cursor_reads_each_append_once_through_failovers_and_a_restore() {
    let mut cluster = Cluster::new();
    let clients = [0, 1, 2].map(|which| cluster.client(which));
    let attempts = AtomicUsize::new(0);
    let is_over = AtomicBool::new(false);
    let append = |client: &Client| {
        let value = Bytes::from(attempts.fetch_add(1, Ordering::Relaxed).to_string());
        Some((client.append("feed/", value.clone()).ok()?, value))
    };
    let append_until_over = |client: &Client| {
        let mut acknowledged = Vec::new();
        while !is_over.load(Ordering::Relaxed) {
            acknowledged.extend(append(client));
        }
        assert!(acknowledged.is_sorted(), "the keys of one caller are in the order of its calls");
        acknowledged
    };
    let mut cursor = Cursor::default();
    let mut acknowledged: Vec<(Bytes, Bytes)> = thread::scope(|scope| {
        let appenders = clients.each_ref().map(|client| scope.spawn(|| append_until_over(client)));
        // If this thread panics, the appenders have to end, too.
        let failovers = scope.spawn(|| {
            for client in &clients[..2] {
                let leader = cluster.leader();
                cluster.nodes[leader].signal(Signal::KILL);
                let wanted = attempts.load(Ordering::Relaxed) + 30;
                until("the cursor has appends of the next leader", || {
                    while cursor.advance(client, Read::Local) && cursor.0.len() < wanted {}
                    cursor.0.len() >= wanted
                });
                cluster.restart(leader);
            }
        });
        let ended = failovers.join();
        is_over.store(true, Ordering::Relaxed);
        ended.expect("no panic");
        appenders.into_iter().flat_map(|appender| appender.join().expect("no panic")).collect()
    });

    // The cursor has not reached the end of the backup.
    acknowledged.push(append(&clients[0]).expect("an append"));
    let [backup, restored] = ["backup.dkv", "restored"].map(|name| cluster.dir.file(name));
    until("a backup is made", || {
        cluster.nodes[0].ask(format!("backup {backup}")).starts_with("ok ")
    });
    drop(clients);
    cluster.nodes.clear();
    assert!(
        run(&["restore", "--from", &backup, "--data", &restored, "--id", "n1"]).status.success()
    );
    let _node = Node::start(
        &cluster.dir,
        "n1",
        cluster.ports[0],
        &[],
        &["--data", &restored, "--allow-client", "web"],
    );
    let client = cluster.client(0);
    let last = append(&client).expect("an append");
    acknowledged.push(last.clone());
    until("the cursor is at the end", || {
        !(0..100).all(|_| cursor.advance(&client, Read::Linearizable))
    });

    let Cursor(read) = cursor;
    assert!(read.is_sorted() && read.last() == Some(&last));
    assert_eq!(
        read.iter().map(|(_, value)| value).collect::<BTreeSet<_>>().len(),
        read.len(),
        "no value twice"
    );
    assert!(acknowledged.iter().all(|pair| read.binary_search(pair).is_ok()), "none is missed");
}
