//! The requests with which libraries that the tests cannot run find a master, connect to it, and
//! learn of a failure.

use super::failover::at_second;
use super::*;

const ADDRESS: &str = "*2\r\n$9\r\n127.0.0.1\r\n$4\r\n6379\r\n";

/// Returns a node whose one client is at the sentinel port.
fn at_sentinel_port() -> LocalRedis {
    let settings = Settings { port: 6379, max_key: 100, max_value: 1000, ..Settings::default() };
    let mut local = LocalRedis::default();
    local.server = Server::new(settings, Duration::from_secs(1), Duration::ZERO, 1);
    let endpoints = Endpoints {
        client: "127.0.0.1:1".into(),
        local: "127.0.0.1:26379".into(),
        is_sentinel: true,
    };
    local.server.connect(CLIENT, endpoints);
    local
}

/// Lets another member fail, and checks that the subscriber is given this node. Libraries read the
/// words 0, 3 and 4.
fn expect_switch(local: &mut LocalRedis, kind: &str) {
    (0..4).for_each(|second| at_second(local, second, true, second < 2));
    let heard = String::from_utf8(local.read()).expect("text");
    assert!(
        heard.contains(&format!("\r\n{kind}\r\n")) && heard.contains("\r\n+switch-master\r\n"),
        "{heard}"
    );
    let words: Vec<&str> =
        heard.lines().find(|line| line.starts_with("shop ")).expect(&heard).split(' ').collect();
    assert_eq!(words[3..], ["127.0.0.1", "6379"]);
}

#[test]
fn jedis() {
    let greeting =
        [("CLIENT SETINFO LIB-NAME jedis", "+OK"), ("CLIENT SETINFO LIB-VER 7.5.3", "+OK")];
    for mut sentinel in [LocalRedis::default(), at_sentinel_port()] {
        expect(&mut sentinel, &greeting);
        expect(
            &mut sentinel,
            &[
                ("SENTINEL get-master-addr-by-name shop", ADDRESS),
                ("SUBSCRIBE +switch-master", "*3"),
            ],
        );
        expect_switch(&mut sentinel, "message");
    }
    let mut master = LocalRedis::default();
    expect(&mut master, &[("HELLO 3", "%"), ("CLIENT SETNAME shop", "+OK")]);
    expect(&mut master, &greeting);
    expect(&mut master, &[("SELECT 1", "+OK"), ("PING", "+PONG")]);
}

#[test]
fn lettuce() {
    let greeting = [
        ("HELLO 3", "%"),
        ("CLIENT SETINFO lib-name Lettuce", "+OK"),
        ("CLIENT SETINFO lib-ver 7.0.0", "+OK"),
        ("PING", "+PONG"),
    ];
    for mut sentinel in [LocalRedis::default(), at_sentinel_port()] {
        expect(&mut sentinel, &greeting);
        expect(
            &mut sentinel,
            &[("SENTINEL get-master-addr-by-name shop", ADDRESS), ("SENTINEL replicas shop", "*0")],
        );
        let master = ask(&mut sentinel, &request("SENTINEL master shop"));
        for field in
            ["flags\r\n$6\r\nmaster\r\n", "ip\r\n$9\r\n127.0.0.1\r\n", "port\r\n$4\r\n6379\r\n"]
        {
            assert!(master.contains(field), "{master}");
        }
        expect(&mut sentinel, &[("PSUBSCRIBE *", ">3")]);
        expect_switch(&mut sentinel, "pmessage");
    }
}

/// It sends the same greeting to every server, and goes on after the errors of some requests.
#[test]
fn stack_exchange_redis() {
    let greeting = [
        ("CLIENT SETNAME host(SE.Redis-v2.9)", "+OK"),
        ("CLIENT SETINFO lib-name SE.Redis", "+OK"),
        ("CLIENT SETINFO lib-ver 2.9.0", "+OK"),
        ("CLIENT ID", ":"),
    ];
    let mut sentinel = at_sentinel_port();
    expect(&mut sentinel, &greeting);
    assert!(ask(&mut sentinel, &request("INFO server")).contains("\r\nredis_mode:sentinel\r\n"));
    expect(
        &mut sentinel,
        &[
            ("SENTINEL MASTERS", "*"),
            ("PING", "+PONG"),
            ("SENTINEL get-master-addr-by-name shop", ADDRESS),
            ("SENTINEL replicas shop", "*0"),
            ("SENTINEL sentinels shop", "*0"),
            ("SUBSCRIBE +sentinel", "*3"),
            ("SUBSCRIBE +switch-master", "*3"),
        ],
    );
    expect_switch(&mut sentinel, "message");

    let mut master = LocalRedis::default();
    expect(&mut master, &greeting);
    assert!(ask(&mut master, &request("INFO replication")).contains("\r\nrole:master\r\n"));
    assert!(ask(&mut master, &request("INFO server")).contains("\r\nredis_mode:standalone\r\n"));
    expect(
        &mut master,
        &[
            ("CONFIG GET timeout", "*0"),
            ("CONFIG GET replica-read-only", "*0"),
            ("CONFIG GET databases", "*2\r\n$9\r\ndatabases\r\n$2\r\n16"),
            ("CLUSTER NODES", "-ERR"),
            ("GET __Booksleeve_TieBreak", "$-1"),
            ("ECHO tracer", "$6\r\ntracer"),
            ("ROLE", "*3\r\n$6\r\nmaster"),
            ("SUBSCRIBE __Booksleeve_MasterChanged", "*3"),
        ],
    );
}
