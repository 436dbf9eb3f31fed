//! Single-node recovery, for a cluster that has lost its quorum for good: one survivor continues as
//! the only voter of a new cluster.
//!
//! 1. It keeps its state and its whole log, committed or not, because any of these entries may have
//!    been acknowledged.
//! 2. The result is a snapshot of a new cluster, and it is installed like one from a leader: it
//!    replaces state and log once it is durable. After a crash or on a full disk, everything is as
//!    before.
//! 3. Its revision is far above any that the previous cluster can have assigned, so no revision is
//!    reused.
//! 4. Meanwhile the node has no links. Afterwards it refuses the nodes of the previous cluster.
//!
//! A backup, and the empty state after `init`, are installed in the same way.

use alloc::boxed::Box;
use alloc::string::ToString;
use alloc::vec::Vec;
use core::time::Duration;

use xxhash_rust::xxh3::xxh3_128;

use crate::client::Uplink;
use crate::engine::Engine;
use crate::engine::own::{Own, Phase};
use crate::engine::parts::parts;
use crate::io::{Answer, DiskDone, DiskError, Recovery as Report, Request};
use crate::kv::{Backup, Machine, Snapshot};
use crate::mutants::{Mutant, is};
use crate::offline::{NoRecovery, Recoverer};
use crate::raft::Raft;
use crate::requests::PendingRequests;
use crate::store::Opening;
use crate::types::{
    Asker, Beginning, CloseReason, ClusterId, Deadline, Doubt, Entry, EntryId, Error, Fault, Index,
    Instant, LOCK_WAIT, OpId, Refusal, Seat, StorageFault, StorageKind, Term, Timer,
};

/// The recovery in progress, if any.
#[derive(Clone, Debug, Default, Hash)]
pub(in crate::engine) struct Recovery {
    /// Set from the request until the recovered state has replaced the log, or the recovery has
    /// failed.
    under_way: Option<UnderWay>,
    /// Turns the files of a damaged node into the storage of its new cluster.
    pub(in crate::engine) recoverer: Option<Box<Recoverer>>,
    /// The last [`Input::Date`](crate::Input::Date).
    pub(in crate::engine) date: Option<Duration>,
    /// The cluster that this process has started after `init`, for the simulator.
    #[cfg(any(test, feature = "inspect"))]
    pub(in crate::engine) founded: Option<(EntryId, crate::types::Genesis)>,
}

#[derive(Clone, Debug, Hash)]
struct UnderWay {
    /// `None` once the request has been answered with a timeout. Calls of `init` wait elsewhere.
    asker: Option<Asker>,
    /// When the request times out.
    deadline: Instant,
    goal: Goal,
}

/// The state that is being installed.
#[derive(Clone, Debug, Hash)]
enum Goal {
    /// The files of a damaged node are still being read.
    Unknown,
    /// It has the keys of a former cluster.
    Recovered(Report),
    /// It is empty, and at this revision.
    Empty(Index),
}

impl Recovery {
    pub(in crate::engine) fn is_under_way(&self) -> bool {
        self.under_way.is_some()
    }

    /// Returns `true` while the empty state after `init` is being installed.
    pub(in crate::engine) fn is_founding(&self) -> bool {
        matches!(self.under_way, Some(UnderWay { goal: Goal::Empty(_), .. }))
    }

    fn begin(&mut self, asker: Asker, deadline: Instant, goal: Goal) {
        self.under_way = Some(UnderWay { asker: Some(asker), deadline, goal });
    }

    /// Handles a completed disk operation of a damaged node. Returns `true` once its directory is
    /// that of the new cluster.
    pub(in crate::engine) fn disk_done(
        &mut self,
        op: OpId,
        result: Result<DiskDone, DiskError>,
    ) -> Result<bool, NoRecovery> {
        // This operation was started before the damage was found.
        let Some(recoverer) = &mut self.recoverer else { return Ok(false) };
        if let Err(why) = recoverer.done(op, result) {
            self.recoverer = None;
            return Err(why);
        }
        if let Some(under_way) = &mut self.under_way
            && matches!(under_way.goal, Goal::Unknown)
        {
            under_way.goal = recoverer.found().cloned().map_or(Goal::Unknown, Goal::Recovered);
            recoverer.accept_data_loss();
        }
        let is_done = recoverer.set_aside().is_some();
        if is_done {
            self.recoverer = None;
        }
        Ok(is_done)
    }

    /// Answers the request once the state has replaced the log. Returns `true` if the recovery has
    /// ended with this call.
    #[cold]
    pub(in crate::engine) fn finish(
        &mut self,
        applied: Index,
        requests: &mut PendingRequests,
    ) -> bool {
        let is_done = |under_way: &mut UnderWay| match &under_way.goal {
            Goal::Unknown => false,
            Goal::Recovered(report) => report.revision <= applied.0,
            Goal::Empty(revision) => *revision <= applied,
        };
        let Some(UnderWay { asker, goal, .. }) = self.under_way.take_if(is_done) else {
            return false;
        };
        if let (Some(asker), Goal::Recovered(report)) = (asker, goal) {
            requests.answer(asker, Answer::Recovered(Ok(report)));
        }
        true
    }

    /// Ends the recovery with an error. Returns `false` if there was none.
    pub(in crate::engine) fn close(
        &mut self,
        why: impl Into<Error>,
        requests: &mut PendingRequests,
    ) -> bool {
        let Some(under_way) = self.under_way.take() else { return false };
        if let Some(asker) = under_way.asker {
            requests.answer(asker, Answer::Recovered(Err(why.into())));
        }
        true
    }

    pub(in crate::engine) fn deadline(&self) -> Option<Deadline> {
        let under_way = self.under_way.as_ref().filter(|under_way| under_way.asker.is_some())?;
        Some(Deadline { at: under_way.deadline, why: Timer::Request })
    }

    /// Answers the request with a timeout. The recovery itself continues.
    pub(in crate::engine) fn expire(&mut self, now: Instant, requests: &mut PendingRequests) {
        if let Some(under_way) = &mut self.under_way
            && now >= under_way.deadline
            && let Some(asker) = under_way.asker.take()
        {
            let why = "what was recovered is still being written".into();
            requests.answer(asker, Answer::Recovered(Err(Error::Unknown(Doubt::Deadline { why }))));
        }
    }
}

impl Engine {
    /// Starts a recovery: from the files if they are damaged, and otherwise from the state and the
    /// log in memory.
    pub(in crate::engine) fn recover(&mut self, asker: Asker, deadline: Instant) {
        if let Phase::Damaged(_, next_incarnation) = &mut self.phase {
            if self.recovery.recoverer.is_some() {
                let refusal = nothing_to_recover("it is being done already");
                return self.requests.refuse(asker, &Request::Recover, refusal);
            }
            let recoverer = Recoverer::numbered_from(self.disk.next_op, &mut next_incarnation.prng)
                .at(self.recovery.date);
            self.recovery.recoverer = Some(Box::new(recoverer));
            self.recovery.begin(asker, deadline, Goal::Unknown);
            self.observer.abandon_feed(parts!(self));
            return self.transport.close_all(&CloseReason::Starting);
        }
        let recovered = check_may_recover(self).and_then(|()| {
            snapshot_of_whole_log(&self.own, &self.raft, &self.state.kv, self.recovery.date)
        });
        let (snapshot, report) = match recovered {
            Ok(recovered) => recovered,
            Err(refusal) => return self.requests.refuse(asker, &Request::Recover, refusal),
        };
        self.observer.abandon_feed(parts!(self));
        self.transport.close_all(&CloseReason::Starting);
        self.deliver_all();
        // These requests were for the previous cluster.
        let why =
            "this node was recovered alone, and the request was for its former cluster".into();
        self.admin.close(&Refusal::NoQuorum { why }, &mut self.requests);
        self.recovery.begin(asker, deadline, Goal::Recovered(report));
        self.install(snapshot);
    }

    /// Starts a new single-node cluster with the keys of a backup. Only a new node can do that.
    pub(in crate::engine) fn restore(
        &mut self,
        asker: Asker,
        backup: Backup,
        above: u64,
        deadline: Instant,
    ) {
        let is_new = !self.phase.is_opening()
            && !self.raft.is_bootstrapped()
            && !self.recovery.is_under_way()
            && !self.snapshots.is_installing();
        let restored = if is_new {
            snapshot_of_backup(
                &self.own,
                &self.raft,
                self.settings.storage,
                backup,
                above,
                self.recovery.date,
            )
        } else {
            Err(nothing_to_recover(
                "a backup is restored by a new node, and this one is starting, or has data",
            ))
        };
        match restored {
            Ok((snapshot, report)) => {
                self.observer.abandon_feed(parts!(self));
                // The command `restore` only writes the directory, whose node looks around first.
                self.raft.hold_elections(self.settings.joins);
                // No other cluster may admit this node while it writes the backup.
                self.transport.close_all(&CloseReason::Starting);
                self.deliver_all();
                self.recovery.begin(asker, deadline, Goal::Recovered(report));
                self.install(snapshot);
            }
            Err(refusal) => self.requests.answer(asker, Answer::Recovered(Err(refusal.into()))),
        }
    }

    /// Starts an empty cluster with these voters, which an operator has permitted. The others get
    /// the state once they have elected this node.
    #[cold]
    pub(super) fn found_empty_cluster(&mut self, voters: Vec<Seat>) {
        let cluster = next_cluster(&self.own, &self.raft).tagged();
        let beginning = Beginning { cluster, date: self.recovery.date, lock_wait: Duration::ZERO };
        let empty = Snapshot::empty(self.settings.storage, voters, beginning);
        let Some(snapshot) = empty else { return };
        #[cfg(any(test, feature = "inspect"))]
        {
            self.recovery.founded = Some((snapshot.last, snapshot.genesis.clone()));
        }
        self.transport.close_all(&CloseReason::Starting);
        self.deliver_all();
        let goal = Goal::Empty(snapshot.last.index);
        self.recovery.under_way = Some(UnderWay { asker: None, deadline: self.now, goal });
        self.install(snapshot);
    }

    /// Handles a completed disk operation of a damaged node.
    pub(in crate::engine) fn disk_done_while_damaged(
        &mut self,
        op: OpId,
        result: Result<DiskDone, DiskError>,
    ) {
        self.disk.times.done(op, self.now);
        match self.recovery.disk_done(op, result) {
            Ok(false) => {}
            Ok(true) => self.restart_damaged(Opening::resumed),
            Err(NoRecovery::Storage(fault @ StorageFault::Failed { .. })) => {
                self.halt(Fault::Storage(fault))
            }
            Err(why) => {
                self.recovery.close(refusal_for_damaged_files(why), &mut self.requests);
                self.transport.set_ready(self.own.incarnation);
            }
        }
    }

    /// Finishes a recovery before the election timer runs. Otherwise the node would become leader
    /// and step down in the same turn.
    #[inline]
    pub(in crate::engine) fn finish_recovery_before_election(&mut self) {
        if is(Mutant::RecoveredStepsDown) {
            return;
        }
        self.finish_recovery();
    }

    /// Links to other nodes again once the recovered state has replaced the log.
    #[inline]
    pub(in crate::engine) fn finish_recovery(&mut self) {
        if self.recovery.is_under_way()
            && self.recovery.finish(self.state.kv.applied(), &mut self.requests)
        {
            self.transport.set_ready(self.own.incarnation);
            self.raft.begin_new_cluster();
        }
    }

    /// Ends a recovery that has no room on the disk. The node is unchanged and links to the others
    /// again. It does not retry by itself: once there is room, the others may be back, and then
    /// recovering alone would be wrong.
    pub(in crate::engine) fn cancel_recovery_without_room(&mut self) {
        let was_under_way = self
            .recovery
            .close(nothing_to_recover(&NoRecovery::Full.to_string()), &mut self.requests);
        if was_under_way {
            self.snapshots.cancel_install();
            self.transport.set_ready(self.own.incarnation);
        }
    }
}

/// Returns a new cluster id. It is unique, because it depends on the random boot id and the end of
/// the log.
fn next_cluster(own: &Own, raft: &Raft) -> ClusterId {
    let last = u128::from(raft.log().last().index.0);
    let inputs = [own.boot, own.incarnation.0, last].map(u128::to_le_bytes);
    ClusterId(xxh3_128(inputs.as_flattened()))
}

/// Returns the state after all log entries, as snapshot of a single-node cluster.
fn snapshot_of_whole_log(
    own: &Own,
    raft: &Raft,
    kv: &Machine,
    date: Option<Duration>,
) -> Result<(Snapshot, Report), Refusal> {
    let cluster = next_cluster(own, raft);
    let unreadable = |at: Index| Refusal::Halted(Fault::Unreadable { at });
    let previous = raft.log().genesis().cloned().ok_or(Refusal::Stopped)?;
    let mut machine = kv.clone();
    for bytes in raft.log().entries(machine.applied().next()).cloned() {
        if is(Mutant::RecoveredLosesTail) {
            break;
        }
        let at = machine.applied().next();
        let entry = Entry::parse(bytes).map_err(|_| unreadable(at))?;
        machine.apply(at, entry.payload);
    }
    let kept = raft.log().last();
    let last = EntryId { term: raft.term(), ..kept };
    // The entry of the membership does not matter any more.
    let held = Snapshot { last, genesis: previous.clone(), configuration: last, machine };
    let next =
        held.alone(&own.id, own.incarnation, Beginning { cluster, date, lock_wait: LOCK_WAIT });
    // Only a faulty leader can have sent such an index.
    let next = next
        .ok_or_else(|| nothing_to_recover("its log has come to the last revision that there is"))?;
    let report = Report {
        node: own.id.clone(),
        former: previous.cluster,
        cluster,
        committed: raft.commit(),
        kept: kept.index,
        kept_term: kept.term,
        revision: next.last.index.0,
        left_out: Vec::new(),
        seen: kept.index,
    };
    Ok((next, report))
}

/// Returns the state of a backup, as snapshot of a single-node cluster.
fn snapshot_of_backup(
    own: &Own,
    raft: &Raft,
    storage: StorageKind,
    backup: Backup,
    above: u64,
    date: Option<Duration>,
) -> Result<(Snapshot, Report), Refusal> {
    let cluster = next_cluster(own, raft);
    let beginning = Beginning { cluster, date, lock_wait: backup.lock_wait() };
    let mut held = backup.into_snapshot();
    let previous = held.genesis.cluster;
    let EntryId { index: kept, term: kept_term } = held.last;
    held.genesis.storage = storage;
    // The revisions of the new cluster start above this one.
    held.last.index = kept.max(Index(above.saturating_sub(1)));
    // The new cluster begins with its first term, however many the previous one has had.
    held.last.term = Term(1);
    let next = held
        .alone(&own.id, own.incarnation, beginning)
        .filter(|next| next.last.index <= Index::MAX_VALID);
    let next = next.ok_or_else(|| {
        nothing_to_recover("there are no revisions left above those of the backup")
    })?;
    let report = Report {
        node: own.id.clone(),
        former: previous,
        cluster,
        committed: kept,
        kept,
        kept_term,
        revision: next.last.index.0,
        left_out: Vec::new(),
        seen: kept,
    };
    Ok((next, report))
}

/// Returns an error if a node without damaged files cannot recover alone, or does not have to.
fn check_may_recover(engine: &Engine) -> Result<(), Refusal> {
    let raft = &engine.raft;
    if engine.phase.is_opening() {
        return Err(nothing_to_recover("it still reads what it has kept"));
    }
    if engine.recovery.is_under_way() {
        return Err(nothing_to_recover("it is being done already"));
    }
    if !raft.is_bootstrapped() {
        return Err(nothing_to_recover("this node holds nothing of any cluster"));
    }
    if raft.configuration().is_majority(|id| *id == engine.own.id) {
        return Err(nothing_to_recover("this node is the only voter already"));
    }
    if let Some(leader) = engine.leader() {
        return Err(nothing_to_recover(&alloc::format!("{leader} leads, so there is a quorum")));
    }
    if engine.snapshots.is_installing() {
        return Err(nothing_to_recover(
            "a state that a leader has sent is not kept yet; try again",
        ));
    }
    if let Some(member) = engine.observer.uplink().and_then(Uplink::node) {
        return Err(nothing_to_recover(&alloc::format!(
            "{member} serves this replica, so it has just had a leader"
        )));
    }
    Ok(())
}

/// Returns the refusal for damaged files from which nothing can be recovered.
fn refusal_for_damaged_files(why: NoRecovery) -> Refusal {
    match why {
        full_or_unverified @ (NoRecovery::Full | NoRecovery::Storage(_)) => {
            nothing_to_recover(&full_or_unverified.to_string())
        }
        NoRecovery::Nothing { why, left_out } => {
            let damages = left_out.iter().map(|damage| alloc::format!("; {damage}"));
            nothing_to_recover(&damages.fold(why, |why, damage| why + &damage))
        }
    }
}

fn nothing_to_recover(why: &str) -> Refusal {
    Refusal::NothingToRecover { why: why.to_string() }
}
