//! Requests over real sockets to a node that is only a status, and what it shows.

mod text;

use diskeyval_proto::internal::fixtures::node;
use diskeyval_proto::testkit::id;
use diskeyval_proto::{CertificateStatus, Certificates, Index, RaftRole, Refusal};

use super::http::Target;
use super::*;

#[derive(Clone)]
struct Fake {
    /// The error of its reads.
    refusal: Option<Error>,
    status: Option<Result<Status, Error>>,
}

impl Observe for Fake {
    /// A membership change is in progress, in which a node serves as well.
    fn ready(&self) -> bool {
        false
    }

    fn wait_serving(&self, _: Duration) -> Result<(), Error> {
        self.refusal.clone().map_or(Ok(()), Err)
    }

    fn metrics(&self) -> Metrics {
        metrics()
    }

    fn status_within(&self, _: Duration) -> Option<Result<Status, Error>> {
        self.status.clone()
    }
}

fn metrics() -> Metrics {
    let mut metrics = Metrics::default();
    metrics.elections_started = 7;
    metrics
}

/// Returns the status of a leader of two.
fn status() -> Status {
    let mut status = node(1);
    (status.node_id, status.leader, status.level) = (id("n1"), Some(id("n1")), 1);
    [status.last_index, status.commit_index, status.last_applied] = [Index(2100); 3];
    status.members.truncate(2);
    for (member, (name, matched)) in status.members.iter_mut().zip([("n1", 2100), ("n2", 100)]) {
        (member.node_id, member.matched) = (id(name), Some(Index(matched)));
    }
    status
}

fn serve(node: Option<Fake>) -> Monitor {
    let mut config = Config::new("n1").expect("a good name");
    config.monitor = "127.0.0.1:0".parse().ok();
    let mut monitor = Monitor::bind(&config).expect("a free port").expect("configured");
    // A busy machine must not be taken for a slow client.
    monitor.io_timeout = Duration::from_secs(3600);
    monitor.serve(move || node.clone()).expect("a thread");
    monitor
}

fn good() -> Monitor {
    serve(Some(Fake { refusal: None, status: Some(Ok(status())) }))
}

fn send(monitor: &Monitor, request: &[u8]) -> TcpStream {
    let mut stream = TcpStream::connect(monitor.local_addr()).expect("it listens");
    // It may have been refused already.
    let _ = stream.write_all(request);
    stream
}

fn received(mut stream: &TcpStream) -> String {
    let mut answer = String::new();
    stream.read_to_string(&mut answer).expect("text");
    answer
}

/// Sends a request and closes that direction. Returns the answer.
fn ask(monitor: &Monitor, request: &[u8]) -> String {
    let stream = send(monitor, request);
    let _ = stream.shutdown(Shutdown::Write);
    received(&stream)
}

#[test]
fn every_request_is_answered_or_refused_with_a_reason() {
    let monitor = good();
    let long = [b"GET / HTTP/1.1\r\nX: ".as_slice(), &[b'a'; http::MAX_BYTES]].concat();
    let table: &[(&[u8], &str, &str)] = &[
        (b"GET / HTTP/1.1\r\n\r\n", "200 OK", "n1 leads"),
        (b"GET /?a=b HTTP/1.1\r\nHost: n1\r\n\r\n", "200 OK", "n1 leads"),
        (b"GET /live HTTP/1.0\n\n", "200 OK", "\r\n\r\nlive\n"),
        (b"GET /ready HTTP/1.1\r\n\r\nand more", "200 OK", "\r\n\r\nready\n"),
        (b"GET http://n1:9/ready HTTP/1.1\r\n\r\n", "200 OK", "\r\n\r\nready\n"),
        (b"GET http://n1 HTTP/1.1\r\n\r\n", "200 OK", "n1 leads"),
        (b"GET /metrics HTTP/1.1\r\n\r\n", "200 OK", "text/plain; version=0.0.4;"),
        (
            b"GET /metrics HTTP/1.1\r\nHost: n1\r\naccept: text/plain, \
              Application/OpenMetrics-Text;version=1.0.0\r\n\r\n",
            "200 OK",
            "application/openmetrics-text; version=1.0.0;",
        ),
        (b"GET /nowhere HTTP/1.1\r\n\r\n", "404 Not Found", "/metrics"),
        (b"GET  HTTP/1.1\r\n\r\n", "400 Bad Request", "HTTP/1.1"),
        (
            b"POST /ready HTTP/1.1\r\nContent-Length: 2\r\n\r\nhi",
            "405 Method Not Allowed",
            "\r\nAllow: GET, HEAD\r\n",
        ),
        (b"PRI * HTTP/2.0\r\n\r\n", "400 Bad Request", "HTTP version"),
        (b"GET /\r\n\r\n", "400 Bad Request", "speaks HTTP/1.1"),
        (b"GET / FTP/1.1\r\n\r\n", "400 Bad Request", "HTTP version"),
        (b"GET / HTTP/1.1\r\nHost: n1\r\n", "400 Bad Request", "empty line"),
        (b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03", "400 Bad Request", "HTTPS"),
        (b"\r\n\r\n", "400 Bad Request", "empty line"),
        (b"GET /\xff\x00 HTTP/1.1\r\n\xff\r\n\r\n", "400 Bad Request", "speaks HTTP/1.1"),
        (&long, "431 Request Header Fields", "8192 bytes"),
    ];
    for (request, status, text) in table {
        let answer = ask(&monitor, request);
        let request = String::from_utf8_lossy(&request[..request.len().min(80)]);
        assert!(answer.starts_with(&format!("HTTP/1.1 {status}")), "{request}: {answer}");
        assert!(answer.contains(text), "{request}: {answer}");
        let (head, body) = answer.split_once("\r\n\r\n").expect("a head");
        assert!(head.contains(&format!("Content-Length: {}\r\n", body.len())), "{request}: {head}");
    }
    assert_eq!(ask(&monitor, b""), "", "a browser may open a connection and not use it");
}

#[test]
fn a_head_request_gets_the_head_of_the_same_answer() {
    let monitor = good();
    for path in ["/", "/metrics", "/ready", "/live", "/nowhere"] {
        let get = ask(&monitor, format!("GET {path} HTTP/1.1\r\n\r\n").as_bytes());
        let head = ask(&monitor, format!("HEAD {path} HTTP/1.1\r\n\r\n").as_bytes());
        assert_eq!(Some(head.as_str()), get.split_inclusive("\r\n\r\n").next(), "{path}");
    }
}

#[test]
fn a_node_that_does_not_answer_or_serve_is_reported() {
    let stopped = Error::Refused(Refusal::Stopped);
    let alone = Error::Refused(Refusal::NoQuorum { why: "n2 is missing".into() });
    let fake = |refusal, status| Some(Fake { refusal, status });
    for (node, live, ready, why) in [
        (fake(None, Some(Ok(status()))), "200", "200", "ready"),
        (fake(Some(alone), Some(Ok(status()))), "200", "503", "n2 is missing"),
        (fake(None, Some(Err(stopped.clone()))), "503", "503", &*stopped.to_string()),
        (fake(None, None), "503", "503", "within 10 s"),
        (None, "503", "503", "has ended"),
    ] {
        let monitor = serve(node);
        let said = |path| ask(&monitor, format!("GET {path} HTTP/1.1\r\n\r\n").as_bytes());
        assert!(said("/live").starts_with(&format!("HTTP/1.1 {live} ")), "{why}");
        let answer = said("/ready");
        assert!(
            answer.starts_with(&format!("HTTP/1.1 {ready} ")) && answer.contains(why),
            "{answer}"
        );
        for path in ["/", "/metrics"] {
            assert!(said(path).starts_with(&format!("HTTP/1.1 {live} ")), "{path}: {why}");
        }
    }
}

#[test]
fn slow_clients_delay_nobody_and_keep_nobody_out() {
    let half = b"GET /live HTTP/1.1\r\n";
    let monitor = good();
    let slow: Vec<TcpStream> = (1..MAX_CONNECTIONS).map(|_| send(&monitor, half)).collect();
    assert!(ask(&monitor, b"GET /live HTTP/1.1\r\n\r\n").ends_with("live\n"));
    for mut stream in slow {
        stream.write_all(b"\r\n").expect("it is still open");
        assert!(received(&stream).ends_with("live\n"));
    }

    let monitor = good();
    let slow: Vec<TcpStream> = (0..MAX_CONNECTIONS).map(|_| send(&monitor, half)).collect();
    assert!(ask(&monitor, b"GET /live HTTP/1.1\r\n\r\n").ends_with("live\n"));
    assert_eq!(received(&slow[0]), "", "the oldest has made room");
}

#[test]
fn a_half_sent_request_is_refused_at_its_deadline() {
    struct Late<'b>(&'b [u8]);
    impl Read for Late<'_> {
        fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
            // One byte at a time, and then none until the deadline.
            let (byte, rest) = self.0.split_at_checked(1).ok_or(ErrorKind::WouldBlock)?;
            self.0 = rest;
            buffer[..1].copy_from_slice(byte);
            Ok(1)
        }
    }
    let refusal =
        http::read(&mut Late(b"GET / HTTP/1.1\r\nHost: n1\r\n")).expect_err("it is half a request");
    assert_eq!(refusal.status, "408 Request Timeout");
    assert!(http::read(&mut Late(b"")).is_ok_and(|request| request.is_none()));
    for whole in ["GET / HTTP/1.1\r\nHost: n1\r\n\r\n", "GET / HTTP/1.1\nHost: n1\n\n"] {
        let request = http::read(&mut Late(whole.as_bytes())).expect("valid").expect("a request");
        assert_eq!(request, Request { target: Some(Target::Home), is_head: false });
    }
    // The deadline holds for all of a request, however its bytes arrive.
    let (listener, mut byte) = (TcpListener::bind("127.0.0.1:0").expect("a free port"), [0]);
    let client = TcpStream::connect(listener.local_addr().expect("bound")).expect("it listens");
    let late = DeadlineStream::new(&client, Duration::ZERO)
        .read(&mut byte)
        .expect_err("the time has passed");
    assert_eq!(late.kind(), ErrorKind::TimedOut);
}

#[test]
fn the_port_is_free_after_the_end() {
    for address in ["127.0.0.1:0", "0.0.0.0:0"] {
        let mut config = Config::new("n1").expect("a good name");
        config.monitor = address.parse().ok();
        let monitor = Monitor::bind(&config).expect("a free port").expect("configured");
        config.monitor = monitor.local_addr().to_string().parse().ok();
        let taken = Monitor::bind(&config).expect_err("it is taken").to_string();
        assert!(taken.contains("another port"), "{taken}");
        monitor.serve(|| None::<Fake>).expect("a thread");
        monitor.close();
        monitor.close();
        Monitor::bind(&config).expect("it is free");
    }
    let none = Monitor::bind(&Config::new("n1").expect("a good name"));
    assert!(none.expect("nothing to do").is_none(), "it is off by default");
}

/// Returns a status with names and errors that are not what they seem.
fn hostile() -> Status {
    let mut status = status();
    let evil = "</main><script>alert(\"1\")</script>\n'{content}\\";
    status.members[1].linked = false;
    status.members[1].trouble = Some(evil.to_owned());
    status.members[1].address = evil.to_owned();
    status.trouble = Some(evil.to_owned());
    let certificate = |name: &str, not_after, days_left| CertificateStatus {
        name: name.into(),
        not_after,
        days_left,
        intermediate: None,
    };
    status.certificates = Some(Certificates {
        own: certificate("n1", 3_000_000_000, 1234),
        ca: vec![certificate(evil, 2_000_000_000, 0), certificate(evil, 1_000_000_000, -1)],
        peers: vec![certificate("n2", 2_000_000_000, 29)],
    });
    status
}

#[test]
fn names_and_errors_stay_text_on_the_page() {
    let plain = page::page(&status(), &Metrics::default());
    let page = page::page(&hostile(), &Metrics::default());
    for tag in ["<script", "</script", "<main", "</main"] {
        assert_eq!(page.matches(tag).count(), plain.matches(tag).count(), "{tag}");
    }
    assert!(
        !plain.contains("{title}")
            && !plain.contains("{content}")
            && !plain.contains("{certificates}")
    );
    assert!(page.contains("&lt;/main&gt;&lt;script&gt;alert(&quot;1&quot;)&lt;/script&gt;"));
    for part in ["1,234 days", "last day", "expired", "29 days", "2,000 entries", "not connected"] {
        assert!(page.contains(part), "{part}");
    }
    assert!(page::failure("<b>").contains("&lt;b&gt;"));
}

#[test]
fn the_page_reports_problems_and_not_the_usual_lag_under_load() {
    let said = |status: &Status| page::page(status, &Metrics::default());
    let mut status = status();
    status.last_index = Index(2101);
    let page = said(&status);
    assert!(page.contains("n1 leads") && page.contains("nothing is wrong"), "{page}");
    status.members[1].linked = false;
    status.members[1].trouble = Some("connection refused".into());
    assert!(
        !said(&status).contains("nothing is wrong") && said(&status).contains("connection refused")
    );
    (status.leader, status.role) = (None, RaftRole::Follower);
    let page = said(&status);
    assert!(page.contains("No leader") && page.contains("1 of 2 members within reach"), "{page}");
}

#[test]
fn the_page_and_the_gauges_have_the_verdict_and_the_tolerance() {
    let shown = |status: &Status, parts: &[&str]| {
        let all =
            page::page(status, &Metrics::default()) + &openmetrics(status, &Metrics::default());
        parts.iter().for_each(|part| assert!(all.contains(part), "{part}: {all}"));
        all
    };
    let mut status = diskeyval_proto::internal::fixtures::node(2);
    status.members[0].quota_bytes = Some(1000);
    shown(
        &status,
        &[
            ">healthy</h1>",
            "tolerates 1 failure",
            "{kind=\"quota_full\"} 0\n",
            "_tolerated_failures 1\n",
        ],
    );
    (status.state_bytes, status.members[2].linked) = (990, false);
    shown(
        &status,
        &[
            ">degraded</h1>",
            "tolerates no failure",
            "value=990 max=1000",
            "_tolerated_failures 0\n",
        ],
    );
    shown(&status, &["{kind=\"quota_full\"} 1\n", "{kind=\"member_down\"} 1\n"]);

    (status.state_bytes, status.standing) = (0, diskeyval_proto::Standing::Observer);
    let all = shown(&status, &[">healthy</h1>", "an observer", "diskeyval_observer 1\n"]);
    for part in ["tolerate", ">not connected", "member_linked{member=\"node-3\"}"] {
        assert!(!all.contains(part), "{part}: {all}");
    }
}

#[test]
fn the_page_leaves_out_certificates_that_do_not_expire() {
    let own = CertificateStatus {
        name: "n1".into(),
        not_after: u64::MAX,
        days_left: 2_912_080,
        intermediate: None,
    };
    let mut status = status();
    status.certificates = Some(Certificates { ca: vec![own.clone()], own, peers: Vec::new() });
    assert!(!page::page(&status, &Metrics::default()).contains("<h2>Certificates"));
}
