//! Clients that hold memory, while others need it.

use super::*;

const HOLDER: ClientId = ClientId(8);

/// Returns a server with buffers of 1 MiB, and a key `k` of 100 kB.
fn small_server() -> LocalRedis {
    let mut local = LocalRedis::new(100, 500_000);
    let settings = Settings {
        max_key: 100,
        max_value: 500_000,
        buffer_bytes: Some(1 << 20),
        ..Settings::default()
    };
    local.server = Server::new(settings, Duration::from_secs(1), Duration::ZERO, 1);
    local.server.connect(CLIENT, Endpoints::default());
    connect(&mut local, HOLDER.0);
    assert!(is_served(&mut local, &set("k", 100_000)));
    local
}

/// Encodes a request that is too long for one line.
fn long_request(words: &[&str]) -> Vec<u8> {
    let encoded: String =
        words.iter().map(|word| format!("${}\r\n{word}\r\n", word.len())).collect();
    format!("*{}\r\n{encoded}", words.len()).into_bytes()
}

/// Lets the holder subscribe, and leave so many messages of 100 kB unread.
fn leave_unread(local: &mut LocalRedis, messages: usize) {
    ask_as(local, HOLDER, &["SUBSCRIBE news"]);
    for _ in 0..messages {
        assert_eq!(ask(local, &long_request(&["PUBLISH", "news", &"m".repeat(100_000)])), ":1\r\n");
    }
}

/// Sends a request in pieces, as a socket would. Returns `false` if it is refused.
fn is_served(local: &mut LocalRedis, request: &[u8]) -> bool {
    for piece in request.chunks(32 << 10) {
        local.server.receive(CLIENT, piece);
        local.work();
    }
    let is_refused = local.read().starts_with(b"-TRYAGAIN");
    // The next turns try the sockets of silent clients, and then close them.
    (0..2).for_each(|_| step(local));
    !is_refused
}

#[test]
fn a_subscriber_that_does_not_read_is_disconnected_once_others_are_refused() {
    // With ten messages, the subscriber is just below the limit.
    for large in [set("large", 300_000), request("GET k")] {
        let mut local = small_server();
        leave_unread(&mut local, 10);
        set_clock(&mut local, 29_000);
        assert!(!is_served(&mut local, &large));
        set_clock(&mut local, 3_600_000);
        expect(&mut local, &[("SET small 1", "+OK")]);
        assert!(!local.server.has_ended(HOLDER), "nobody was refused after its 30 s");
        assert!(!is_served(&mut local, &large));
        assert!(local.server.has_ended(HOLDER));
        assert!(is_served(&mut local, &large));
    }
}

#[test]
fn a_slow_reader_that_reads_stays_connected() {
    let mut local = small_server();
    leave_unread(&mut local, 10);
    for round in 1..10 {
        set_clock(&mut local, round * 20_000);
        assert!(!is_served(&mut local, &set("large", 300_000)));
        local.server.sent(HOLDER, 1);
        local.work();
    }
    assert!(!local.server.has_ended(HOLDER));
}

#[test]
fn a_slow_reader_stays_although_its_socket_has_not_reported_room() {
    let mut local = small_server();
    leave_unread(&mut local, 10);
    set_clock(&mut local, 60_000);
    local.server.take_answered();
    let large = set("large", 300_000);
    let is_tried = large.chunks(32 << 10).any(|piece| {
        local.server.receive(CLIENT, piece);
        step(&mut local);
        local.server.take_answered().contains(&HOLDER)
    });
    assert!(is_tried && !local.server.has_ended(HOLDER));
    local.server.sent(HOLDER, 1);
    step(&mut local);
    assert!(!local.server.has_ended(HOLDER));
}

#[test]
fn a_client_that_stops_in_the_middle_of_a_request_is_disconnected_but_not_a_slow_sender() {
    for is_sending in [false, true] {
        let mut local = small_server();
        let value = "v".repeat(490_000);
        let large = long_request(&["MSET", "a", &value, "b", &value]);
        local.server.receive(HOLDER, &large[..970_000]);
        local.work();
        for (round, byte) in (1..4).zip(&large[970_000..]) {
            set_clock(&mut local, round * 20_000);
            if is_sending {
                local.server.receive(HOLDER, &[*byte]);
            }
            assert!(!is_served(&mut local, &request("GET k")) || local.server.has_ended(HOLDER));
        }
        assert_eq!(local.server.has_ended(HOLDER), !is_sending);
    }
}
