//! A test peer: it accepts the nodes under test, and shows the certificate that it is given.

use std::io::{self, ErrorKind, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use diskeyval_core::tls::server_name;
use rustls::{
    AlertDescription, ClientConfig, ClientConnection, Connection, Error, ServerConfig,
    ServerConnection,
};

use super::talk::{Hello, Message};
use crate::conformance::LONG_TIMEOUT;
use crate::processes::lock;

/// How a connection ended for the test peer.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum End {
    /// By an alert of TLS.
    Alert(AlertDescription),
    /// By a goodbye.
    Goodbye(String),
    /// Without a message.
    HungUp,
}

/// A connection between a test peer and a node.
pub(super) struct Conversation {
    pub(super) tls: Connection,
    socket: TcpStream,
    received: Vec<u8>,
    /// The hello of the node.
    pub(super) theirs: Option<Hello>,
    has_said_hello: bool,
}

impl Conversation {
    pub(super) fn dial(address: SocketAddr, config: Arc<ClientConfig>) -> Conversation {
        let tls = ClientConnection::new(config, server_name()).expect("a session");
        Conversation::on(TcpStream::connect(address).expect("it listens"), tls.into())
    }

    pub(super) fn on(socket: TcpStream, tls: Connection) -> Conversation {
        let _ = socket.set_nodelay(true);
        socket.set_read_timeout(Some(Duration::from_millis(20))).expect("a timeout");
        Conversation { tls, socket, received: Vec::new(), theirs: None, has_said_hello: false }
    }

    pub(super) fn send(&mut self, word: &Message) -> Result<(), End> {
        self.tls.writer().write_all(&word.to_frame()).map_err(|_| End::HungUp)?;
        self.flush()
    }

    fn flush(&mut self) -> Result<(), End> {
        while self.tls.wants_write() {
            // Messages that arrived before the other side closed the connection still count.
            if self.tls.write_tls(&mut self.socket).is_err() {
                return Ok(());
            }
        }
        Ok(())
    }

    /// Returns the next message; `None` if nothing came for a moment.
    pub(super) fn next_message(&mut self) -> Result<Option<Message>, End> {
        self.flush()?;
        let mut is_over = false;
        let mut word = Message::take_from(&mut self.received);
        if word.is_none() {
            is_over = !self.receive()?;
            word = Message::take_from(&mut self.received);
        }
        match word {
            Some(Message::Goodbye(reason)) => Err(End::Goodbye(reason)),
            Some(word) => Ok(Some(word)),
            None if is_over => Err(End::HungUp),
            None => Ok(None),
        }
    }

    /// Reads what has arrived, or waits for a moment. Returns whether more may follow.
    fn receive(&mut self) -> Result<bool, End> {
        let is_open = match self.tls.read_tls(&mut self.socket) {
            Ok(length) => length > 0,
            Err(error) if is_moment(&error) => return Ok(true),
            Err(_) => false,
        };
        let processed = self.tls.process_new_packets();
        // An alert has to be sent before the error is handled.
        let _ = self.flush();
        match processed {
            Ok(_) => {}
            Err(Error::AlertReceived(alert)) => return Err(End::Alert(alert)),
            // We offered another protocol on purpose.
            Err(Error::NoApplicationProtocol) => return Err(End::HungUp),
            Err(error) => panic!("a node breaks the rules of TLS: {error}"),
        }
        let mut piece = [0; 4096];
        while let Ok(length @ 1..) = self.tls.reader().read(&mut piece) {
            self.received.extend_from_slice(&piece[..length]);
        }
        Ok(is_open)
    }

    /// Does a complete handshake like a node, until the connection ends or `is_done` returns
    /// `true`.
    pub(super) fn handshake_until(
        &mut self,
        hello: &Hello,
        is_done: impl Fn() -> bool,
    ) -> Option<End> {
        let end = Instant::now() + LONG_TIMEOUT;
        while !is_done() {
            assert!(Instant::now() < end, "nothing comes of it");
            if let Err(end) = self.step(hello) {
                return Some(end);
            }
        }
        None
    }

    /// Does one step of the handshake. Returns the message that arrived, if any.
    pub(super) fn step(&mut self, hello: &Hello) -> Result<Option<Message>, End> {
        let dials = matches!(self.tls, Connection::Client(_));
        if dials && !self.has_said_hello {
            self.has_said_hello = true;
            self.send(&Message::Hello(hello.clone()))?;
        }
        let heard = self.next_message()?;
        match &heard {
            Some(Message::Welcome(theirs)) if dials => {
                self.theirs = Some(theirs.clone());
                self.send(&Message::Confirm)?;
            }
            Some(Message::Hello(theirs)) if !dials => {
                self.theirs = Some(theirs.clone());
                self.send(&Message::Welcome(hello.clone()))?;
            }
            _ => {}
        }
        Ok(heard)
    }
}

fn is_moment(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut | ErrorKind::Interrupted)
}

/// A listener that handles connections from nodes until it is dropped.
pub(super) struct TestListener {
    pub(super) address: SocketAddr,
    over: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

impl TestListener {
    /// Calls `each` for one connection after the other. Its second argument says when to end.
    pub(super) fn new(
        each: impl Fn(TcpStream, &dyn Fn() -> bool) + Send + 'static,
    ) -> TestListener {
        TestListener::at(SocketAddr::from((Ipv4Addr::LOCALHOST, 0)), each)
    }

    /// The same, at a given address.
    pub(super) fn at(
        address: SocketAddr,
        each: impl Fn(TcpStream, &dyn Fn() -> bool) + Send + 'static,
    ) -> TestListener {
        let listener = TcpListener::bind(address).expect("a free address");
        let address = listener.local_addr().expect("bound");
        let over = Arc::new(AtomicBool::new(false));
        let seen = over.clone();
        let thread = thread::spawn(move || {
            for socket in listener.incoming() {
                let is_over = || seen.load(Ordering::Acquire);
                match socket {
                    Ok(socket) if !is_over() => each(socket, &is_over),
                    _ => return,
                }
            }
        });
        TestListener { address, over, thread: Some(thread) }
    }
}

/// Returns a handler that accepts TLS connections, and records how each ended.
pub(super) fn receive(
    config: ServerConfig,
    hello: Hello,
    ends: Arc<Mutex<Vec<End>>>,
) -> impl Fn(TcpStream, &dyn Fn() -> bool) + Send + 'static {
    let config = Arc::new(config);
    move |socket, is_over| {
        let tls = ServerConnection::new(config.clone()).expect("a session");
        let mut conversation = Conversation::on(socket, tls.into());
        if let Some(end) = conversation.handshake_until(&hello, is_over) {
            lock(&ends).push(end);
        }
    }
}

impl Drop for TestListener {
    fn drop(&mut self) {
        self.over.store(true, Ordering::Release);
        let _ = TcpStream::connect(self.address);
        if let Some(thread) = self.thread.take() {
            let panicked = thread.join().is_err();
            assert!(
                !panicked || thread::panicking(),
                "who was dialled did not understand the node"
            );
        }
    }
}
