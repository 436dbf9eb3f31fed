use std::future::ready;

use diskeyval_proto::{Error, NodeId, Refusal};
use diskeyval_redis::Settings;
use mio::Events;

use super::*;

/// The thread has woken for an answer, has found the port open, and has not looked for the answer
/// yet.
#[test]
fn closing_wakes_a_thread_that_has_just_woken_for_an_answer() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a free port");
    let Sockets { mut poll, listeners: _listeners, wakeup } =
        Sockets::register(listener, None).expect("descriptors");
    let mut wakes = || {
        let mut events = Events::with_capacity(4);
        poll.poll(&mut events, Some(Duration::ZERO)).expect("it does not wait");
        !events.is_empty()
    };
    wakeup.notify();
    assert!(wakes());
    wakeup.notify();
    assert!(!wakes());
    wakeup.close();
    assert!(wakes());
}

/// Returns a listener whose client has sent a `SET`, the waker of that write, whose answer is
/// ready, and the client.
fn answered_write() -> (Arc<Mutex<Listener>>, Waker, std::net::TcpStream) {
    let bound = std::net::TcpListener::bind("127.0.0.1:0").expect("a free port");
    let client =
        std::net::TcpStream::connect(bound.local_addr().expect("an address")).expect("it listens");
    let Sockets { mut poll, listeners, wakeup } =
        Sockets::register(bound, None).expect("descriptors");
    let settings = Settings { max_key: 64, max_value: 2048, ..Settings::default() };
    let server = Server::new(settings, Duration::from_secs(1), Duration::ZERO, 1);
    let errors = AcceptErrors::of("Redis clients", NodeId::new("n1").expect("an id"));
    let shared = Listener::new(listeners, wakeup.clone(), server, errors);
    poll.poll(&mut Events::with_capacity(1), None).expect("the client has connected");

    let mut listener = lock(&shared);
    listener.accept(0, poll.registry());
    listener.server.receive(ClientId(FIRST_CLIENT), b"SET k v\r\n");
    let mut asks = listener.server.work().into_iter();
    let (request, _) = asks.find(|(_, ask)| matches!(ask, Ask::Batch(_))).expect("a batch");
    listener.pending.push((
        request,
        Box::pin(ready(Answer::Batched(Err(Error::Refused(Refusal::Overloaded {
            limit: "a limit",
        }))))),
    ));
    drop(listener);
    let waker =
        Waker::from(Arc::new(DirectReply { request, listener: Arc::downgrade(&shared), wakeup }));
    (shared, waker, client)
}

#[test]
fn the_thread_that_answers_a_single_write_sends_the_reply() {
    let (listener, waker, mut client) = answered_write();
    waker.wake();
    assert!(lock(&listener).pending.is_empty());
    assert!(lock(&listener).wakeup.take_notification(), "the client may have sent more");
    drop(listener);
    let mut reply = String::new();
    client.read_to_string(&mut reply).expect("the connection ends");
    assert!(reply.starts_with("-TRYAGAIN ") && reply.ends_with("\r\n"), "{reply:?}");
}

#[test]
fn a_busy_listener_is_not_waited_for_and_gets_the_answer() {
    let (listener, waker, _client) = answered_write();
    let mut busy = lock(&listener);
    waker.wake();
    assert_eq!(busy.pending.len(), 1);
    busy.poll_answers();
    assert_eq!(busy.server.take_answered(), [ClientId(FIRST_CLIENT)]);
}

#[test]
fn a_thread_that_ends_before_its_port_is_closed_is_a_problem() {
    let trouble_after = |serve: fn() -> io::Result<()>| {
        let (troubles, mut status) =
            (Troubles::default(), diskeyval_proto::internal::fixtures::node(1));
        report_early_end(&troubles, serve);
        troubles.add_to_status(&mut status);
        status.trouble
    };
    assert_eq!(trouble_after(|| Ok(())), None);
    let failed = trouble_after(|| Err(io::Error::other("no poll")));
    assert_eq!(
        failed.as_deref(),
        Some("Redis clients are not served any more (no poll): restart this node")
    );
    assert!(
        trouble_after(|| panic!("on purpose"))
            .is_some_and(|why| why.contains("has a bug: on purpose"))
    );
}
