//! Read access for the simulator and its checkers, and the choice of timeouts for its explorer.

use crate::config::Settings;
use crate::engine::Engine;
use crate::inspect::{Belief, Burden, Members, Notice, Vitals, seats};
use crate::prng::{Prng, Seed};
use crate::requests::Route;
use crate::store::Record;
use crate::types::{Configuration, EntryId, Instant};

impl Engine {
    /// Returns how long this node waits for a silent peer or disk.
    pub fn patience(&self) -> core::time::Duration {
        self.raft.patience()
    }

    /// Opens a node that draws no times: each lies at the same point of its range, in per mille.
    pub fn open_with_fixed_jitter(settings: Settings, seed: Seed, per_mille: u16) -> Engine {
        let mut prng = Prng::new(seed);
        prng.fix(per_mille);
        Engine::open_with(settings, prng)
    }

    /// Returns `true` if the election timer of such a node is not due at `now`, but would be with
    /// less jitter.
    pub fn may_time_out(&self, now: Instant) -> bool {
        self.has_begun && !self.phase.is_opening() && self.raft.may_time_out(now)
    }

    /// Makes the election timer due, if it [may be](Engine::may_time_out).
    pub fn time_out(&mut self, now: Instant) {
        if self.may_time_out(now) {
            self.raft.time_out(now);
        }
    }

    /// Returns what a damaged node starts its new cluster with, while it writes that.
    pub fn salvaged(&self) -> Option<&crate::io::Recovery> {
        self.recovery.recoverer.as_ref()?.found()
    }

    /// Returns role, term and log positions.
    pub fn vitals(&self) -> Vitals {
        let raft = &self.raft;
        Vitals {
            role: raft.role(),
            term: raft.term(),
            last: raft.log().last(),
            commit: raft.commit(),
            applied: self.state.kv.applied(),
            hands_over: raft.is_transferring_leadership() && !self.is_over(),
        }
    }

    /// Returns the node that it has voted for in its term.
    pub fn vote(&self) -> Option<&crate::NodeId> {
        self.raft.vote()
    }

    /// Returns `true` if the node has restarted, and has not caught up with a leader since.
    pub fn is_fresh(&self) -> bool {
        self.raft.is_fresh()
    }

    /// Returns `true` while a restored or recovered directory looks for other clusters.
    pub fn looks_around(&self) -> bool {
        self.transport.lookout().is_some()
    }

    /// Returns the first entry of the cluster that this process has started after `init`, with its
    /// id and its voters.
    pub fn founded(&self) -> Option<(EntryId, crate::inspect::What)> {
        let (last, genesis) = self.recovery.founded.as_ref()?;
        let seats = seats(&genesis.members.seats);
        Some((*last, crate::inspect::What::Genesis { cluster: genesis.cluster, seats }))
    }

    /// Returns the highest level of an entry in the log.
    pub fn level(&self) -> u16 {
        self.raft.log().level().number()
    }

    /// Returns `true` while the directory is being read.
    #[cfg(test)]
    pub(crate) fn is_opening(&self) -> bool {
        self.phase.is_opening() || !self.has_begun
    }

    /// Returns the members in force; `None` before the bootstrap.
    pub fn members(&self) -> Option<Members> {
        match self.raft.configuration() {
            Configuration::ByName(_) => None,
            Configuration::Seats(_, members) => Some(Members {
                seats: seats(&members.seats),
                outgoing: seats(&members.outgoing),
                learners: seats(&members.learners),
            }),
        }
    }

    /// Returns the entry of these members.
    pub fn members_at(&self) -> EntryId {
        self.raft.configuration().entry()
    }

    /// Returns `true` if the status warns that the volume is too small for the data.
    pub fn warns_of_small_volume(&self) -> bool {
        self.raft.store().volume_trouble().is_some_and(|it| self.status().trouble == Some(it))
    }

    /// Returns the hash of the replicated state at [`Vitals::applied`].
    pub fn state_hash(&self) -> u128 {
        self.state.kv.hash()
    }

    /// Returns the last applied entry and the hash of the state, if this node serves as an
    /// observer.
    pub fn served_copy(&self) -> Option<(crate::Index, u128)> {
        self.observer.uplink().map(|_| (self.state.kv.applied(), self.state.kv.hash()))
    }

    /// Returns the records that the last turn has written, and the number of the last one. The
    /// numbers start at 1 for each opening. The first record is the incarnation, which is written
    /// only at the first start.
    pub fn journal(&self) -> (&[Record], u64) {
        let store = self.raft.store();
        (store.journal(), store.journal_numbers().0)
    }

    /// Returns the number of the last durable record; zero while the storage is being read.
    pub fn journal_durable(&self) -> u64 {
        self.raft.store().journal_numbers().1
    }

    /// Returns the records that the last opening has found, all of them durable; `None` while they
    /// are being read.
    pub fn found(&self) -> Option<&[Record]> {
        self.disk.records_at_open.as_deref()
    }

    /// Returns the replication state of the followers, if this node leads.
    pub fn beliefs(&self) -> impl Iterator<Item = Belief<'_>> {
        self.raft.followers().map(|(peer, progress)| Belief {
            peer,
            incarnation: progress.incarnation,
            matched: progress.matched,
            next: progress.next(),
            before_last_append: progress.before_last_append(),
        })
    }

    /// Returns what this node has reported to its linked followers about the commit index, if it
    /// leads and has not stopped.
    pub fn told(&self) -> impl Iterator<Item = Notice<'_>> {
        let told = self.raft.sent_commits().filter(|_| !self.is_over());
        told.map(|(peer, commit, known)| Notice { peer, commit, known })
    }

    /// Returns the followers of this leader that could take more entries: the last one that each
    /// was sent, and the last of the log.
    pub fn sent(&self) -> impl Iterator<Item = (&crate::NodeId, crate::Index, crate::Index)> {
        let sent = self.raft.followers_with_open_window().filter(|_| !self.is_over());
        sent.map(|(peer, sent)| (peer, sent, self.raft.log().last().index))
    }

    /// Returns the leader of the present term, if requests go there, and the highest index that a
    /// read waits for.
    pub fn awaited_by_reads(&self) -> Option<(&crate::NodeId, crate::Index)> {
        let index = self.requests.highest_read_index()?;
        let (leader, term) = match self.requests.route()? {
            Route::Here(term) => (&self.own.id, term),
            Route::There(leader, term) => (leader, term),
        };
        let is_current = self.raft.leader() == Some(leader) && self.raft.term() == *term;
        (is_current && self.observer.uplink().is_none()).then_some((leader, index))
    }

    /// Returns the handles of the leases that the node renews.
    pub fn leases(&self) -> alloc::vec::Vec<u64> {
        self.requests.leases()
    }

    /// Returns what the node holds in memory.
    pub fn burden(&self) -> Burden {
        let links = self.transport.burden();
        let (writes, write_bytes, reads) = self.requests.burden();
        let log = self.raft.log();
        Burden {
            log: log.bytes(),
            uncommitted: log.untaken_bytes(),
            writes,
            write_bytes,
            reads,
            disk_full: self.raft.store().is_full(),
            unsent: links.unsent,
            unread: links.unread,
            strangers: links.strangers,
            by_one: links.by_one,
            stuck: links.stuck,
            outdated: links.outdated,
        }
    }
}
