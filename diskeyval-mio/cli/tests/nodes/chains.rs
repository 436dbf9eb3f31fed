//! Intermediate certificates that expire, in the metrics, the log and `health` of real nodes.

use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::{Duration, SystemTime};

use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair, SanType,
    date_time_ymd,
};

use crate::common::{Node, Scratch, diskeyval, fails, ports, until};

type Ca = CertifiedIssuer<'static, KeyPair>;

const DAY: u64 = 86_400;

fn now() -> u64 {
    SystemTime::UNIX_EPOCH.elapsed().expect("it is after 1970").as_secs()
}

/// A directory with `ca.pem`.
struct Pki {
    dir: Scratch,
    root: Ca,
}

fn authority(name: &str) -> (CertificateParams, KeyPair) {
    let mut params = CertificateParams::default();
    params.distinguished_name.push(DnType::CommonName, name);
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    (params, KeyPair::generate().expect("a key"))
}

impl Pki {
    fn new() -> Pki {
        let ((params, key), dir) = (authority("root"), Scratch::new());
        let root = CertifiedIssuer::self_signed(params, key).expect("a CA");
        fs::write(dir.file("ca.pem"), root.pem()).expect("a file");
        Pki { dir, root }
    }

    fn intermediate(&self, name: &str, end: u64) -> Ca {
        let (mut params, key) = authority(name);
        params.not_after = date_time_ymd(1970, 1, 1) + Duration::from_secs(end);
        CertifiedIssuer::signed_by(params, key, &self.root).expect("a CA")
    }

    /// Writes a key and a certificate, with an expired intermediate that it does not need, and with
    /// its issuer.
    fn issue(&self, name: &str, issuer: &Ca) {
        let (mut params, key) = (CertificateParams::default(), KeyPair::generate().expect("a key"));
        params.subject_alt_names =
            vec![SanType::URI(format!("spiffe://diskeyval/{name}").try_into().expect("ASCII"))];
        let own = params.signed_by(&key, issuer).expect("a certificate").pem();
        let (file, spare) =
            (self.dir.file(&name.replace('/', "-")), self.intermediate("spare", now() - DAY));
        fs::write(format!("{file}.pem"), [own, spare.pem(), issuer.pem()].concat())
            .expect("a file");
        fs::write(format!("{file}-key.pem"), key.serialize_pem()).expect("a file");
    }

    fn redis_options(&self, port: u16) -> [String; 6] {
        let (cert, key) = (self.dir.file("port.pem"), self.dir.file("port-key.pem"));
        ["--redis", &format!("127.0.0.1:{port}"), "--redis-cert", &cert, "--redis-key", &key]
            .map(String::from)
    }
}

/// Returns the kinds of certificates for which the shipped alert fires.
fn expiring(monitor: u16) -> Vec<String> {
    let (mut stream, mut page) =
        (TcpStream::connect(("127.0.0.1", monitor)).expect("it listens"), String::new());
    stream.write_all(b"GET /metrics HTTP/1.0\r\n\r\n").expect("it is connected");
    stream.read_to_string(&mut page).expect("a page");
    let kind = |line: &str| {
        let (kind, _) = line
            .strip_prefix("diskeyval_certificate_expiry_timestamp_seconds{kind=\"")?
            .split_once('"')?;
        let end: u64 = line.rsplit_once(' ')?.1.parse().expect("a time");
        (end < now() + 30 * DAY).then(|| kind.to_owned())
    };
    page.lines().filter_map(kind).collect()
}

#[test]
fn an_expiring_intermediate_is_in_the_metrics_and_the_log_until_it_is_renewed() {
    let (pki, [one, two, monitor, redis]) = (Pki::new(), ports());
    let issuing = pki.intermediate("issuing", now() + 5 * DAY);
    for name in ["n1", "n2", "client/web", "port"] {
        pki.issue(name, &issuing);
    }
    let (address, redis) = (format!("127.0.0.1:{monitor}"), pki.redis_options(redis));
    let options = [
        &redis.each_ref().map(String::as_str)[..],
        &["--monitor", &address, "--allow-client", "web"],
    ];
    let mut n1 = Node::start(&pki.dir, "n1", one, &[("n2", two)], &options.concat());
    let mut n2 = Node::start(&pki.dir, "n2", two, &[("n1", one)], &[]);
    n1.set("k", "v");
    let mut command = diskeyval();
    command.args([
        "client",
        "--connect",
        &format!("127.0.0.1:{one}"),
        "--certs",
        pki.dir.path(),
        "watch",
        "k",
    ]);
    let client = Node::of(&mut command);
    client.error_with("intermediate CN=issuing of client/web");
    n1.error_with("intermediate CN=issuing of client web");
    n2.error_with("intermediate CN=issuing of n1");
    assert_eq!(expiring(monitor), ["client", "own", "peer", "redis"]);
    until("nothing has expired yet", || n1.ask("health").starts_with("healthy"));

    drop(client);
    let renewed = pki.intermediate("issuing", now() + 400 * DAY);
    for name in ["n1", "n2", "port"] {
        pki.issue(name, &renewed);
    }
    assert_eq!([n1.ask("reload"), n2.ask("reload")], ["ok"; 2]);
    until("the alert ends", || expiring(monitor).is_empty());
}

#[test]
fn an_expired_intermediate_degrades_its_node_the_peers_and_the_redis_port() {
    let (pki, [one, two, redis]) = (Pki::new(), ports());
    let lasting = pki.intermediate("lasting", now() + 400 * DAY);
    let issue = |issuer| ["n1", "port"].map(|name| pki.issue(name, issuer));
    issue(&lasting);
    pki.issue("n2", &lasting);
    let redis = pki.redis_options(redis);
    let redis = redis.each_ref().map(String::as_str);
    let mut n1 = Node::start(&pki.dir, "n1", one, &[("n2", two)], &redis);
    let mut n2 = Node::start(&pki.dir, "n2", two, &[("n1", one)], &[]);
    until("the spare intermediate is no problem", || n1.ask("health").starts_with("healthy"));

    let short = pki.intermediate("short", now() + 10);
    issue(&short);
    assert_eq!(n1.ask("reload"), "ok");
    let expired = "the intermediate certificate CN=short of n1 has expired";
    until("the node says so", || {
        let health = n1.ask("health");
        health.starts_with("degraded")
            && health.contains(expired)
            && health.contains("clients of the Redis port")
    });
    assert!(n2.ask("health").contains(expired));
    n1.error_with(expired);
    let start =
        ["node", "--listen", "127.0.0.1:0", "--certs", pki.dir.path(), "--temporary", "--id"];
    fails(&[&start[..], &["n1"]].concat(), 2, ["intermediate certificate CN=short", "expired"]);
    let port = [&start[..], &["n2", "--redis", "127.0.0.1:0"], &redis[2..]].concat();
    fails(&port, 2, ["port.pem", "intermediate certificate CN=short has expired"]);

    issue(&lasting);
    assert_eq!(n1.ask("reload"), "ok");
    until("all is well", || {
        [&mut n1, &mut n2].into_iter().all(|node| node.ask("health").starts_with("healthy"))
    });
}
