//! A model of the Redis port. Its thread waits by the real [`wait_of_port`].

use std::time::Duration;

use shuttle::sync::mpsc::{self, Receiver, Sender, TryRecvError};
use shuttle::thread::JoinHandle;

use crate::driver::PORT_THREAD;
use crate::node::{Node, Revision, wait};
use crate::polls::Polls;
use crate::scheduler::join;
use crate::sync::{Arc, Instant, PortWait};
use crate::threads::wait_of_port;

pub(crate) enum Command {
    /// A write, whose reply the driver sends.
    Write,
    /// A command that keeps the thread of the port until the node has taken a turn.
    Slow,
    /// A command that the port answers after this time, as one that waits for a key.
    Timeout(Duration),
}

/// The connection of one client, which has one command in flight.
pub(crate) struct Port {
    socket: Sender<(Command, Sender<Revision>)>,
    polls: Arc<Polls>,
    thread: JoinHandle<()>,
}

impl Port {
    pub(crate) fn open(node: &Node) -> Port {
        let (socket, commands) = mpsc::channel();
        let thread = node.client(PORT_THREAD, move |node| serve(node, &commands));
        Port { socket, polls: node.0.polls.clone(), thread }
    }

    /// Sends a command, and returns the receiver of its reply.
    pub(crate) fn send(&self, command: Command) -> Receiver<Revision> {
        let (sender, reply) = mpsc::channel();
        self.socket.send((command, sender)).expect("the port is open");
        self.polls.wake_port();
        reply
    }

    pub(crate) fn close(self) {
        drop(self.socket);
        self.polls.wake_port();
        join(self.thread);
    }
}

fn serve(node: &Node, commands: &Receiver<(Command, Sender<Revision>)>) {
    let mut wait_for_events = wait_of_port(node.0.clone());
    let mut port = PortWait {
        polls: node.0.polls.clone(),
        timeout: None,
        connections: 0,
        clients: 0,
        requests: 0,
    };
    let mut waiting: Option<(Instant, Sender<Revision>)> = None;
    loop {
        wait_for_events(&mut port).expect("the polls do not fail");
        (port.clients, port.requests) = (0, 0);
        loop {
            let (command, reply) = match commands.try_recv() {
                Ok(received) => received,
                Err(TryRecvError::Empty) => break,
                Err(TryRecvError::Disconnected) => return,
            };
            port.clients = 1;
            match command {
                Command::Write => {
                    port.requests += 1;
                    node.write_inline(move |written| _ = reply.send(written));
                }
                Command::Slow => _ = reply.send(wait(&node.submit())),
                Command::Timeout(span) => waiting = Some((Instant::now() + span, reply)),
            }
        }
        if let Some((_, reply)) = waiting.take_if(|(at, _)| *at <= Instant::now()) {
            _ = reply.send(Ok(0));
        }
        port.timeout = waiting.as_ref().map(|(at, _)| at.duration_since(Instant::now()));
    }
}
