//! A server with two clients and a subscriber, and what they observe.

use std::env;
use std::process::{Command, Stdio};
use std::sync::mpsc::Receiver;
use std::time::Duration;

use diskeyval_mio::{Cluster, Config, Redis};
use diskeyval_processes::{Process, free_address, lines};

use crate::connection::{Connection, Reply, Request, request};

/// A running `redis-server`.
pub(crate) struct Original {
    _process: Process,
    /// The pipe of its log is read for as long as this lives.
    _log: Receiver<String>,
    pub(crate) port: u16,
}

impl Original {
    /// Starts the program in `REDIS_SERVER`, or `redis-server`.
    pub(crate) fn start() -> Original {
        let program = env::var("REDIS_SERVER").unwrap_or_else(|_| "redis-server".to_owned());
        let port = free_address().port();
        let mut command = Command::new(&program);
        command.args(["--bind", "127.0.0.1", "--port", &port.to_string(), "--save", ""]);
        command.args(["--notify-keyspace-events", "KEg$hx"]).stdout(Stdio::piped());
        let mut process = Process::start(&mut command)
            .expect("redis-server 7.0 is installed, or REDIS_SERVER names it");
        let log = lines(process.stdout.take().expect("a pipe"));
        assert!(
            log.iter().any(|line| line.contains("Ready to accept")),
            "{program} does not start"
        );
        let info = Connection::open(port).ask(&request(&["INFO", "server"]));
        assert!(info.text.contains("redis_version:7.0."), "the replies are those of 7.0: {info:?}");
        Original { _process: process, _log: log, port }
    }
}

/// Starts a cluster of one node, and returns its Redis port too.
pub(crate) fn start_node() -> (Cluster, u16) {
    let with_redis = |mut config: Config| {
        config.redis = Redis::listen("127.0.0.1", 0).ok();
        config
    };
    let cluster = Cluster::dev_with(1, with_redis).expect("a cluster");
    let port = cluster
        .leader(Duration::from_secs(120))
        .expect("it leads")
        .redis_addr()
        .expect("a port")
        .port();
    (cluster, port)
}

/// What the clients have observed of one request.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Observed {
    pub(crate) reply: Reply,
    /// The channel and the text of each message that the request has caused.
    pub(crate) messages: Vec<(String, String)>,
}

pub(crate) struct Clients {
    connections: [Connection; 2],
    /// The requests that each connection has queued after `MULTI`.
    queued: [Vec<Request>; 2],
    subscriber: Connection,
    publisher: Connection,
}

impl Clients {
    /// Deletes all keys, and connects.
    pub(crate) fn connect(port: u16, protocol: &str) -> Clients {
        let [mut first, second, mut subscriber, mut publisher] =
            [(); 4].map(|()| Connection::open(port));
        assert_eq!(publisher.ask(&request(&["FLUSHALL"])).text, "OK");
        first.ask(&request(&["HELLO", protocol]));
        subscriber.ask(&request(&["PSUBSCRIBE", "*"]));
        Clients { connections: [first, second], queued: Default::default(), subscriber, publisher }
    }

    pub(crate) fn observe(&mut self, client: usize, words: &Request) -> Observed {
        let mut reply = self.connections[client].ask(words);
        let queued = &mut self.queued[client];
        match &words[0][..] {
            _ if reply.text == "QUEUED" => queued.push(words.clone()),
            b"EXEC" => queued
                .drain(..)
                .zip(&mut reply.items)
                .for_each(|(words, item)| normalize(&words, item)),
            b"DISCARD" => queued.clear(),
            _ => normalize(words, &mut reply),
        }
        // Messages keep their order, so this one follows all that the request has caused.
        self.publisher.ask(&request(&["PUBLISH", "end", ""]));
        let messages = std::iter::repeat_with(|| self.subscriber.read())
            .map(|message| (message.items[2].text.clone(), message.items[3].text.clone()))
            .take_while(|(channel, _)| channel != "\"end\"")
            .collect();
        Observed { reply, messages }
    }
}

/// Takes from a reply what Redis does not promise: orders, and the time that has passed.
fn normalize(words: &Request, reply: &mut Reply) {
    let mut round = |unit: i64| {
        if let Ok(time @ 0..) = reply.text.parse::<i64>() {
            reply.text = ((time + unit / 2) / unit).to_string();
        }
    };
    match &words[0][..] {
        b"TTL" => round(1_000),
        b"PTTL" => round(1_000_000),
        b"KEYS" | b"HKEYS" | b"HVALS" => reply.items.sort(),
        b"HGETALL" => sort_pairs(&mut reply.items),
        b"HSCAN" if reply.items.len() == 2 => sort_pairs(&mut reply.items[1].items),
        b"SCAN" if reply.items.len() == 2 => reply.items[1].items.sort(),
        _ => {}
    }
}

fn sort_pairs(items: &mut Vec<Reply>) {
    let mut pairs: Vec<&[Reply]> = items.chunks(2).collect();
    pairs.sort();
    *items = pairs.concat();
}
