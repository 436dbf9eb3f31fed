//! A server without sockets, for tests and fuzzing.

use alloc::string::ToString;
use alloc::vec::Vec;
use core::time::Duration;

use diskeyval_proto::inspect::state::State;
use diskeyval_proto::{Batch, BatchResult, Incarnation, Instant, NodeId};

use super::common::Settings;
use super::server::{Answer, Ask, Server};
use crate::{ClientId, RequestId};

pub(super) const CLIENT: ClientId = ClientId(7);

/// Any time since 1970.
const NOW: Duration = Duration::from_secs(1_800_000_000);

/// Serves one client, with a cluster of one node that answers at once.
#[derive(Debug)]
pub struct LocalRedis {
    pub(super) server: Server,
    pub(super) store: State,
    session: u64,
    writes: u64,
    /// How many requests the node has got.
    pub(super) asked: usize,
}

impl Default for LocalRedis {
    fn default() -> LocalRedis {
        LocalRedis::new(100, 1000)
    }
}

impl LocalRedis {
    /// With these limits for keys and values.
    pub(super) fn new(max_key: usize, max_value: usize) -> LocalRedis {
        let mut store = State::founded(NodeId::new("n1").expect("a good name"));
        let session = store.open_session(Incarnation(1), 1).expect("it is a member");
        let settings = Settings { max_key, max_value, ..Settings::default() };
        let mut server = Server::new(settings, Duration::from_secs(1), NOW, 1);
        server.set_time(Instant::ZERO, NOW);
        server.connect(CLIENT, "127.0.0.1:1".to_string(), "127.0.0.1:6379".to_string());
        LocalRedis { server, store, session, writes: 0, asked: 0 }
    }

    /// Takes bytes of the client, and returns what it gets.
    pub fn ask(&mut self, sent: &[u8]) -> Vec<u8> {
        self.server.receive(CLIENT, sent);
        self.read()
    }

    /// Carries out what can be, and returns what the client gets.
    pub(super) fn read(&mut self) -> Vec<u8> {
        let mut replies = Vec::new();
        loop {
            self.work();
            let unread = self.server.unread(CLIENT);
            if unread.is_empty() {
                return replies;
            }
            let len = unread.len();
            replies.extend_from_slice(unread);
            self.server.sent(CLIENT, len);
        }
    }

    /// Stops where the thread of a port would sleep.
    pub(super) fn work(&mut self) {
        while self.server.has_work() {
            self.server.work().into_iter().for_each(|(number, ask)| self.answer(number, ask));
        }
    }

    pub(super) fn answer(&mut self, number: RequestId, ask: Ask) {
        self.asked += 1;
        match ask {
            Ask::View(_) => self.server.answered(number, Answer::Viewed(Ok(self.store.view()))),
            Ask::Batch(batch) => {
                let result = self.write(batch);
                self.server.answered(number, Answer::Batched(Ok(result)));
            }
            Ask::Run(job) => self.server.answered(number, Answer::Done(Some(job.run().into()))),
            // Nothing changes meanwhile.
            Ask::Watch(_) => {}
        }
    }

    pub(super) fn write(&mut self, batch: Batch) -> BatchResult {
        self.writes += 1;
        let result = self.store.batch(self.session, self.writes, self.writes, batch);
        result.expect("a batch without a mistake").0
    }
}
