//! Redis clients.

use std::assert_matches;
use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::thread;
use std::time::Duration;

use diskeyval_core::host::StartError;
use diskeyval_core::{ConfigError, Expiry, Redis};

use super::super::fixture::{Fixture, NAMES, end_all, value};
use super::super::{LONG_TIMEOUT, Node};

/// A connection to the port of a node.
struct Client(TcpStream);

impl Client {
    fn of(node: &Node) -> Client {
        let stream =
            TcpStream::connect(node.redis_addr().expect("configured")).expect("it listens");
        stream.set_read_timeout(Some(LONG_TIMEOUT)).expect("a timeout");
        Client(stream)
    }

    fn send(&mut self, requests: &str) {
        self.0.write_all(requests.as_bytes()).expect("it reads");
    }

    /// Reads exactly this.
    #[track_caller]
    fn expect(&mut self, replies: &str) {
        let mut found = vec![0; replies.len()];
        self.0.read_exact(&mut found).expect("as many bytes");
        assert_eq!(String::from_utf8_lossy(&found), replies);
    }

    #[track_caller]
    fn ask(&mut self, request: &str, reply: &str) {
        self.send(&format!("{request}\r\n"));
        self.expect(reply);
    }

    fn skip_lines(&mut self, mut lines: usize) {
        while lines > 0 {
            let mut byte = [0];
            self.0.read_exact(&mut byte).expect("a reply");
            lines -= usize::from(byte == *b"\n");
        }
    }

    /// Reads until the node closes the connection.
    fn rest(&mut self) -> String {
        let mut rest = String::new();
        self.0.read_to_string(&mut rest).expect("text, and its end");
        rest
    }
}

pub(super) async fn clients(fixture: &Fixture<'_>) {
    let mut redis = Redis::listen("127.0.0.1", 0).expect("an address");
    redis.sentinel = Some(redis.listen.clone());
    let nodes = fixture.found_with(&NAMES, |config| config.redis = Some(redis.clone())).await;
    let [mut one, mut two, mut three] = [&nodes[0], &nodes[1], &nodes[2]].map(Client::of);
    one.ask("SET k v", "+OK\r\n");
    two.ask("GET k", "$1\r\nv\r\n");
    assert_eq!(value(&nodes[2], "k").await.as_deref(), Some("v"));

    // Requests that are sent at once are carried out in their order.
    one.send(
        "SET a 1\r\nINCR a\r\nGET a\r\nAPPEND a x\r\nPING\r\nINCR a\r\nMGET a none\r\nDEL a k\r\n",
    );
    one.expect(
        "+OK\r\n:2\r\n$1\r\n2\r\n:2\r\n+PONG\r\n-ERR value is not an integer or out of range\r\n",
    );
    one.expect("*2\r\n$2\r\n2x\r\n$-1\r\n:2\r\n");

    // A transaction has no effect if a key has changed since it was watched, at whatever node.
    one.ask("WATCH k", "+OK\r\n");
    two.ask("SET k 1", "+OK\r\n");
    one.send("MULTI\r\nSET k 2\r\nEXEC\r\n");
    one.expect("+OK\r\n+QUEUED\r\n*-1\r\n");
    one.send("MULTI\r\nINCR k\r\nGET k\r\nEXEC\r\n");
    one.expect("+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:2\r\n$1\r\n2\r\n");

    // Who was slower writes again on top of the others.
    thread::scope(|scope| {
        for client in [&mut one, &mut two, &mut three] {
            scope.spawn(|| {
                for _ in 0..20 {
                    client.send("INCR n\r\nAPPEND s x\r\n");
                    client.skip_lines(2);
                }
            });
        }
    });
    one.ask("GET n", "$2\r\n60\r\n");
    two.ask("STRLEN s", ":60\r\n");

    // Messages about keys that other clients have changed.
    three.ask(
        "SUBSCRIBE __keyevent@0__:set",
        "*3\r\n$9\r\nsubscribe\r\n$18\r\n__keyevent@0__:set\r\n:1\r\n",
    );
    nodes[0].set("told", "x").await.expect("committed");
    three.expect("*3\r\n$7\r\nmessage\r\n$18\r\n__keyevent@0__:set\r\n$4\r\ntold\r\n");
    two.ask("PSUBSCRIBE *:expired", "*3\r\n$10\r\npsubscribe\r\n$9\r\n*:expired\r\n:1\r\n");
    nodes[0]
        .set_with("gone", "x", Expiry::After(Duration::from_millis(20)))
        .await
        .expect("committed");
    two.expect(
        "*4\r\n$8\r\npmessage\r\n$9\r\n*:expired\r\n$22\r\n__keyevent@0__:expired\r\n$4\r\ngone\r\
         \n",
    );

    // A message reaches the subscribers of other nodes.
    let mut three = Client::of(&nodes[2]);
    three.ask("SUBSCRIBE news", "*3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n");
    one.ask("PUBLISH news a\r\nPUBLISH news b", ":0\r\n:0\r\n");
    for text in ["a", "b"] {
        three.expect(&format!("*3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$1\r\n{text}\r\n"));
    }

    // `PUBSUB` counts them, but `PUBLISH` only those of its own node.
    one.ask("PUBSUB NUMSUB news none", "*4\r\n$4\r\nnews\r\n:1\r\n$4\r\nnone\r\n:0\r\n");
    one.ask("PUBSUB CHANNELS n*\r\nPUBSUB NUMPAT", "*1\r\n$4\r\nnews\r\n:1\r\n");

    let address = nodes[0].redis_addr().expect("configured");
    let sentinel_address = nodes[0].redis_sentinel_addr().expect("configured");
    let mut sentinel = Client(TcpStream::connect(sentinel_address).expect("it listens"));
    let port = address.port().to_string();
    sentinel.ask(
        "SENTINEL get-master-addr-by-name mymaster",
        &format!("*2\r\n$9\r\n127.0.0.1\r\n${}\r\n{port}\r\n", port.len()),
    );

    end_all(&nodes).await;
    assert_eq!(one.rest(), "");
    TcpListener::bind(address).expect("it is free");
}

pub(super) async fn passwords(fixture: &Fixture<'_>) {
    let mut config = fixture.config("n1");
    config.redis = Redis::listen("0.0.0.0", 0).ok();
    let refusal = fixture.refusal(config.clone());
    assert_matches!(refusal, StartError::Config(ConfigError::OpenRedis { .. }));
    config.redis = config.redis.map(|redis| redis.password("open-sesame"));
    assert!(!format!("{config:?}").contains("sesame"));
    let node = fixture.alone(config).await;
    let mut client = Client::of(&node);
    client.ask("GET k", "-NOAUTH Authentication required.\r\n");
    client.ask("AUTH wrong", "-WRONGPASS invalid username-password pair or user is disabled.\r\n");
    // A client without the password gets no memory.
    client.ask("*1\r\n$100000", "-ERR Protocol error: unauthenticated bulk length\r\n");
    assert_eq!(client.rest(), "");
    let mut client = Client::of(&node);
    client.ask("AUTH open-sesame", "+OK\r\n");
    client.ask("SET k v", "+OK\r\n");
    // A page in a browser can make it send this.
    let mut browser = Client::of(&node);
    browser.send("POST / HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\nSET k other\r\n");
    assert_eq!(browser.rest(), "");
    client.ask("GET k", "$1\r\nv\r\n");
    node.end().await;
}
