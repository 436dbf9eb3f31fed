//! A server with two clients and a subscriber, and what they observe.

use std::io::{BufRead, BufReader};
use std::net::TcpListener;
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use std::{env, io, thread};

use diskeyval_mio::{Cluster, Config, Redis};

use crate::connection::{Connection, Reply, Request, request};

/// A running `redis-server`.
pub(crate) struct Original {
    process: Child,
    pub(crate) port: u16,
}

impl Original {
    /// Starts the program in `REDIS_SERVER`, or `redis-server`.
    pub(crate) fn start() -> Original {
        let program = env::var("REDIS_SERVER").unwrap_or_else(|_| "redis-server".to_owned());
        // Another process can take the port first.
        for _ in 0..10 {
            let port =
                TcpListener::bind("127.0.0.1:0").and_then(|free| free.local_addr()).expect("a port").port();
            let process = Command::new(&program)
                .args(["--bind", "127.0.0.1", "--port", &port.to_string(), "--save", ""])
                .args(["--notify-keyspace-events", "KEg$hx"])
                .stdout(Stdio::piped())
                .spawn()
                .expect("redis-server 7.0 is installed, or REDIS_SERVER names it");
            let mut original = Original { process, port };
            let mut log = BufReader::new(original.process.stdout.take().expect("a pipe"));
            if (&mut log).lines().map_while(Result::ok).any(|line| line.contains("Ready to accept")) {
                thread::spawn(move || io::copy(&mut log, &mut io::sink()));
                let info = Connection::open(port).ask(&request(&["INFO", "server"]));
                assert!(info.text.contains("redis_version:7.0."), "the replies are those of 7.0: {info:?}");
                return original;
            }
        }
        panic!("{program} does not start");
    }
}

impl Drop for Original {
    fn drop(&mut self) {
        self.process.kill().and_then(|()| self.process.wait()).expect("it can be stopped");
    }
}

/// Starts a cluster of one node, and returns its Redis port too.
pub(crate) fn start_node() -> (Cluster, u16) {
    let with_redis = |mut config: Config| {
        config.redis = Redis::listen("127.0.0.1", 0).ok();
        config
    };
    let cluster = Cluster::dev_with(1, with_redis).expect("a cluster");
    let port =
        cluster.leader(Duration::from_secs(120)).expect("it leads").redis_addr().expect("a port").port();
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
        let [mut first, second, mut subscriber, mut publisher] = [(); 4].map(|()| Connection::open(port));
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
            b"EXEC" => {
                queued.drain(..).zip(&mut reply.items).for_each(|(words, item)| normalize(&words, item))
            }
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
