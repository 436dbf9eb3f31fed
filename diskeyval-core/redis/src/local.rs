//! A server without sockets, for tests and fuzzing.

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::time::Duration;

use diskeyval_proto::inspect::state::State;
use diskeyval_proto::internal::fixtures::{set_journal, take_journal, update_of, with_predecessor};
use diskeyval_proto::{Batch, BatchResult, Error, Incarnation, Instant, NodeId, Update, Watched};

use crate::{Answer, Ask, ClientId, Endpoints, RequestId, Server, Settings};

pub(crate) const CLIENT: ClientId = ClientId(7);

/// Any time since 1970.
const NOW: Duration = Duration::from_secs(1_800_000_000);

/// Serves one client, with a cluster of one node that answers at once.
#[derive(Debug)]
pub struct LocalRedis {
    pub(crate) server: Server,
    pub(crate) store: State,
    session: u64,
    writes: u64,
    /// The request that waits for the journal.
    pub(crate) journal: Option<RequestId>,
    /// How many requests the node has got.
    pub(crate) asked: usize,
    /// The updates of all batches so far.
    pub(crate) updates: Vec<Update>,
}

impl Default for LocalRedis {
    fn default() -> LocalRedis {
        LocalRedis::new(100, 1000)
    }
}

impl LocalRedis {
    /// With these limits for keys and values.
    pub(crate) fn new(max_key: usize, max_value: usize) -> LocalRedis {
        let mut store = State::founded(NodeId::new("n1").expect("a good name"));
        let session = store.open_session(Incarnation(1), 1).expect("it is a member");
        let settings = Settings { max_key, max_value, ..Settings::default() };
        let mut server = Server::new(settings, Duration::from_secs(1), NOW, 1);
        server.set_time(Instant::ZERO, NOW);
        server.connect(
            CLIENT,
            Endpoints {
                client: "127.0.0.1:1".into(),
                local: "127.0.0.1:6379".into(),
                is_sentinel: false,
            },
        );
        LocalRedis {
            server,
            store,
            session,
            writes: 0,
            journal: None,
            asked: 0,
            updates: Vec::new(),
        }
    }

    /// Takes bytes of the client, and returns what it gets.
    pub fn ask(&mut self, sent: &[u8]) -> Vec<u8> {
        self.server.receive(CLIENT, sent);
        self.read()
    }

    /// Carries out what can be, and returns what the client gets.
    pub(crate) fn read(&mut self) -> Vec<u8> {
        self.read_as(CLIENT)
    }

    pub(crate) fn read_as(&mut self, client: ClientId) -> Vec<u8> {
        let mut replies = Vec::new();
        loop {
            self.work();
            let unread = self.server.unread(client);
            if unread.is_empty() {
                return replies;
            }
            let len = unread.len();
            replies.extend_from_slice(unread);
            self.server.sent(client, len);
        }
    }

    /// Stops where the thread of a port would sleep.
    pub(crate) fn work(&mut self) {
        while self.server.has_work() {
            self.server.work().into_iter().for_each(|(number, ask)| self.answer(number, ask));
        }
    }

    pub(crate) fn answer(&mut self, number: RequestId, ask: Ask) {
        self.answer_by(number, ask, |local, batch| Ok(local.write(batch)));
    }

    /// Answers a request. `commit` decides each batch, after the revision of its predecessor was
    /// filled in as a leader does.
    pub(crate) fn answer_by(
        &mut self,
        number: RequestId,
        ask: Ask,
        mut commit: impl FnMut(&mut LocalRedis, Batch) -> Result<BatchResult, Error>,
    ) {
        self.asked += 1;
        match ask {
            Ask::View(_) => self.server.answered(number, Answer::Viewed(Ok(self.store.view()))),
            Ask::Batch(batch) => {
                let result = commit(self, batch);
                self.server.answered(number, Answer::Batched(result));
            }
            Ask::Chain(links) => {
                let (mut results, mut predecessor) = (Vec::new(), 0);
                for link in links {
                    let before = self.store.applied();
                    results.push(commit(self, with_predecessor(link, predecessor)));
                    predecessor =
                        if self.store.applied() > before { self.store.applied() } else { 0 };
                }
                self.server.answered(number, Answer::Chained(results));
            }
            Ask::Updates(after) => {
                let updates =
                    self.updates.iter().filter(|update| update.revision > after.revision());
                let (updates, position) =
                    (updates.cloned().collect(), self.store.view().position());
                self.server
                    .answered(number, Answer::Updates(Ok(Watched::Updates { updates, position })));
            }
            Ask::Run(job) => self.server.answered(number, Answer::Ran(Some(job.run().into()))),
            Ask::Members => self.server.answered(number, Answer::Members(Ok(BTreeMap::new()))),
            Ask::Survey(_) | Ask::ReplyToSurvey(..) => {
                self.server.answered(number, Answer::Surveyed(Ok(Vec::new())));
            }
            Ask::Journal(scope) => {
                let ended =
                    self.journal.take().into_iter().chain(scope.is_none().then_some(number));
                ended.for_each(|request| {
                    self.server.answered(request, Answer::Journal(Ok(Box::default())))
                });
                self.journal = scope.is_some().then_some(number);
                set_journal(&mut self.store, scope);
                self.answer_journal();
            }
        }
    }

    fn answer_journal(&mut self) {
        if let Some(request) = self.journal
            && let Some(page) = take_journal(&mut self.store)
        {
            self.journal = None;
            self.server.answered(request, Answer::Journal(Ok(Box::new(page))));
        }
    }

    pub(crate) fn write(&mut self, batch: Batch) -> BatchResult {
        self.writes += 1;
        let result = self.store.batch(self.session, self.writes, self.writes, batch);
        self.answer_journal();
        let (result, updates) = result.expect("a batch without a mistake");
        self.updates.extend(updates.into_iter().map(update_of));
        result
    }
}
