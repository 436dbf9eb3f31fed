//! Counts what happened in one run or in many. What never happened was never tested.

use core::fmt;
use std::collections::BTreeMap;

use diskeyval_core::{Answer, Error, Outcome, Refusal};
use diskeyval_proto::inspect::Word;

use crate::schedule::faults::Fault;
use crate::schedule::plan::Rest;

/// The faults that hunts have besides those of [`Fault`].
const FURTHER_FAULTS: [&str; 7] =
    ["load", "burst", "far-link", "pause-holder", "cut-holder", "lose-answer", "reschedule"];

/// The roles of a node, in the order of [`RaftRole`](diskeyval_core::RaftRole).
const ROLES: [&str; 4] = ["follower", "pre-candidate", "candidate", "leader"];

/// Counts of everything that should happen at some time.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Coverage {
    words: Vec<[u64; 4]>,
    roles: [[u64; 4]; 4],
    /// Turns with no input, with one, and with several. A turn is too frequent to look up a name
    /// for it.
    turns: [u64; 3],
    named: BTreeMap<&'static str, u64>,
    pub(crate) calls: super::calls::Calls,
}

/// The names of [`Coverage::turns`].
const TURNS: [&str; 3] = ["turn: no input", "turn: one input", "turn: several inputs"];

/// Everything that is counted by name. Message kinds, roles and faults are counted separately.
const NAMED: &[&str] = &[
    "answer: get, found",
    "answer: get, absent",
    "answer: get, refused",
    "answer: set, ok",
    "answer: delete, found",
    "answer: delete, absent",
    "answer: compare-and-set, ok",
    "answer: compare-and-set, mismatch",
    "answer: write, refused",
    "answer: write, refused because the log is full",
    "answer: write, refused at the quota",
    "answer: write, refused because the queue takes too long",
    "answer: write, unknown",
    "answer: batch, applied",
    "answer: batch, not applied",
    "answer: batch, refused",
    "answer: batch, unknown",
    "answer: lease, granted",
    "answer: lease, refused",
    "client: connected",
    "client: restarted",
    "client: write, ok",
    "client: write, refused",
    "client: write, unknown",
    "client: read, ok",
    "client: read, refused",
    "client: watch",
    "client: lease",
    "client: page",
    "commit: a follower is ahead of its leader",
    "commit: a follower is ahead of its leader, whose members change",
    "connection: broken",
    "crash: no unsynced operations",
    "crash: all unsynced operations lost",
    "crash: some unsynced operations kept",
    "crash: all unsynced operations kept",
    "crash: unsynced operations still in the page cache",
    "corruption: flipped bit",
    "corruption: zeroed sector",
    "corruption: misdirected write",
    "corruption: lost file",
    "corruption: file of another node",
    "corruption: directory restored from an old copy",
    "disk: next segment started",
    "disk: segment removed",
    "disk: snapshot written",
    "disk: snapshot removed",
    "disk: log replaced by a snapshot",
    "disk: node opened with a snapshot",
    "disk: torn end of the log removed",
    "disk: crash before the node was open",
    "disk: seal written",
    "disk: full",
    "disk: operation failed",
    "disk: short read",
    "disk: node halted",
    "disk: corruption found",
    "disk: damaged node reset",
    "disk: interrupted reset of a damaged node continued",
    "dial: connected",
    "discovery: a replica returns with a new id",
    "discovery: the plan is a disaster",
    "discovery: a disaster has taken the majority",
    "discovery: a replica is recovered after a disaster",
    "discovery: a handover takes longer than `handoverMs`",
    "init: two at once",
    "init: a founder is killed",
    "init: ends before the grace period",
    "init: all volumes are lost",
    "init: beside an absent member with data",
    "init: from a backup",
    "returns: an old copy, and the good one in time",
    "returns: the good copy loads for long",
    "returns: an old copy, and the good one halts",
    "returns: an old copy of a sole voter",
    "returns: restored directories",
    "returns: a restore under holders of locks",
    "returns: init after a loss",
    "returns: a restore beside observers",
    "recovery: a directory waits beside its former cluster",
    "during a founding: power cut",
    "during a founding: disk fault",
    "during a founding: clock fault",
    "during a founding: one-way cut",
    "during a founding: a remote client asks",
    "during a founding: a program asks for a lock or lease",
    "during a replacement: power cut",
    "during a replacement: disk fault",
    "during a replacement: clock fault",
    "during a replacement: one-way cut",
    "during a replacement: a remote client asks",
    "during a replacement: a program asks for a lock or lease",
    "during a replacement: a remote client is served",
    "during a replacement: a lock or lease is held",
    "dial: refused",
    "dial: silent",
    "rest: fine",
    "rest: dead",
    "rest: cut off",
    "rest: deaf",
    "rest: mute",
    "rest: flapping",
    "run: stable leader without faults",
    "run: one disk full, others with space",
    "run: a key has expired",
    "run: the state has reached its quota",
    "run: many keys have expired at once",
    "run: a far member has caught up under load",
    "run: a preferred leader has taken over",
    "run: a program with a lease has stopped",
    "run: all nodes have moved",
    "run: many ranges read at the same time",
    "run: a crashed leader was replaced at once",
    "run: a leader has stayed on narrow links",
    "run: a slow leader was replaced",
    "run: all links were equally bad",
    "run: single faults went unnoticed",
    "run: the log has fitted a small volume",
    "run: small changes of a large value have caused a snapshot",
    "read: lease",
    "read: between two turns",
    "ranges: a seat is taken or given up",
    "ranges: the seats are read without a change",
    "ranges: an addition in a transaction",
    "ranges: a chained read of a sum",
    "ranges: an append",
    "ranges: a cursor moves on",
    "ranges: a read of at least a revision",
    "ranges: a count is refused for its end",
    "ranges: a round at a remote client",
    "ranges: a round at an observer",
    "parts: the time is read",
    "parts: a key has ended in an outage",
    "parts: a range is deleted",
    "parts: a permit of a limiter is granted",
    "parts: a permit of a limiter is denied",
    "parts: a job is acknowledged",
    "parts: a job is lost",
    "parts: a job is dead",
    "parts: entries are acknowledged",
    "parts: a tick is acknowledged",
    "parts: a tick was missed",
    "parts: a permit of a semaphore is held",
    "parts: a round at a remote client",
    "parts: a round at an observer",
    "stop: graceful",
    "stream: full",
    "stream: torn",
    "wipe: of an admitted node",
    "wipe: before the node was admitted",
    "wipe: after the node was admitted again",
    "seat: bound to the next incarnation of a node",
    "seat: bound to a node that was damaged",
    "a client uses the node protocol",
    "a non-member sends a hello",
    "a hello names another node than its certificate",
    "a hello names another cluster",
    "a hello comes from a different cluster with the same name",
    "messages arrive before the hello",
    "a frame announces more than the largest length",
    "a frame is malformed",
    "an unauthenticated connection sends single bytes, but no hello",
    "many unauthenticated connections send nothing",
    "another incarnation of a member votes, acknowledges and leads",
    "another incarnation of a member leads without a log",
    "a non-member claims a later configuration and requests everything",
    "a member opens many connections and sends nothing",
    "a non-member claims a later configuration and sends single bytes of a frame",
    "a non-member claims a later configuration and reads nothing",
    "seat: bound to another process, and the former one ended",
    "members: reconfigure",
    "members: add a learner",
    "members: promote",
    "members: remove",
    "members: change of voters in progress",
    "members: with learners",
    "members: only voters",
    "members: changed",
    "members: change refused",
    "members: change unknown",
    "members: a removed node learns of its removal",
    "recovery: of a running node",
    "recovery: of a directory",
    "recovery: of a directory, interrupted",
    "recovery: refused",
    "transfer: requested from the leader",
    "transfer: requested from another node",
    "transfer: completed",
    "transfer: refused",
    "transfer: unknown",
    "upgrade: node started with the release before",
    "upgrade: nodes stay with the release before",
];

macro_rules! with_each_event {
    ($($shortage:literal),*) => {
        [$([
            concat!("pressure: ", $shortage, " meets joiners"),
            concat!("pressure: ", $shortage, " meets a drain"),
            concat!("pressure: ", $shortage, " meets mass expiry"),
            concat!("pressure: ", $shortage, " meets a burst"),
            concat!("pressure: ", $shortage, " meets a fault"),
        ]),*]
    };
}

/// Each shortage with each event.
const MEETINGS: [[&str; 5]; 4] =
    with_each_event!("a slow CPU", "a busy host", "a narrow uplink", "a slow disk");

impl Coverage {
    /// Counts the shortages and events of a run, which are in the order of [`MEETINGS`].
    pub(crate) fn count_meetings(&mut self, shortages: [bool; 4], events: [bool; 5]) {
        for (names, _) in MEETINGS.iter().zip(shortages).filter(|(_, is_short)| *is_short) {
            for (name, _) in names.iter().zip(events).filter(|(_, happens)| *happens) {
                *self.named.entry(name).or_default() += 1;
            }
        }
    }

    pub(crate) fn count(&mut self, name: &'static str) {
        let count = self.named.entry(name).or_default();
        assert!(*count > 0 || NAMED.contains(&name), "{name:?} is not in the table");
        *count += 1;
    }

    /// Returns how many turns the nodes have taken.
    pub(crate) fn turns_taken(&self) -> u64 {
        self.turns.iter().sum()
    }

    pub(crate) fn count_word(&mut self, role: usize, kind: usize) {
        if self.words.is_empty() {
            self.words = vec![[0; 4]; Word::KINDS.len()];
        }
        self.words[kind][role] += 1;
    }

    pub(crate) fn count_role(
        &mut self,
        from: diskeyval_core::RaftRole,
        to: diskeyval_core::RaftRole,
    ) {
        self.roles[from as usize][to as usize] += 1;
    }

    /// Counts a fault by its name in schedules.
    pub(crate) fn count_fault(&mut self, name: &'static str) {
        *self.named.entry(name).or_default() += 1;
    }

    pub(crate) fn count_inputs(&mut self, inputs: usize) {
        self.turns[inputs.min(2)] += 1;
    }

    pub(crate) fn count_crash(&mut self, pending: usize, kept: usize) {
        self.count(match (pending, kept) {
            (0, _) => "crash: no unsynced operations",
            (_, 0) => "crash: all unsynced operations lost",
            (pending, kept) if kept == pending => "crash: all unsynced operations kept",
            _ => "crash: some unsynced operations kept",
        });
    }

    pub(crate) fn count_rest(&mut self, rest: Rest, any: bool) {
        if any {
            self.count(match rest {
                Rest::Fine => "rest: fine",
                Rest::Dead => "rest: dead",
                Rest::CutOff => "rest: cut off",
                Rest::Deaf => "rest: deaf",
                Rest::Mute => "rest: mute",
                Rest::Flapping => "rest: flapping",
            });
        }
    }

    pub(crate) fn count_answer(&mut self, answer: &Answer) {
        self.count(match answer {
            Answer::Read(Ok(Some(_))) => "answer: get, found",
            Answer::Read(Ok(None)) => "answer: get, absent",
            Answer::Read(Err(_)) => "answer: get, refused",
            Answer::Written(Ok(Outcome::Set { .. })) => "answer: set, ok",
            Answer::Written(Ok(Outcome::Deleted { found: true, .. })) => "answer: delete, found",
            Answer::Written(Ok(Outcome::Deleted { found: false, .. })) => "answer: delete, absent",
            Answer::Written(Ok(Outcome::Swapped { .. })) => "answer: compare-and-set, ok",
            Answer::Written(Ok(Outcome::Mismatch { .. })) => "answer: compare-and-set, mismatch",
            Answer::Written(Err(Error::Refused(Refusal::LogFull { .. }))) => {
                "answer: write, refused because the log is full"
            }
            Answer::Written(Err(Error::Refused(Refusal::OutOfMemory { .. }))) => {
                "answer: write, refused at the quota"
            }
            Answer::Written(Err(Error::Refused(Refusal::Overloaded {
                limit: "proposalTimeoutMs",
            }))) => "answer: write, refused because the queue takes too long",
            Answer::Written(Err(Error::Refused(_))) => "answer: write, refused",
            Answer::Written(Err(Error::Unknown(_))) => "answer: write, unknown",
            Answer::Batched(Ok(result)) if result.applied => "answer: batch, applied",
            Answer::Batched(Ok(_)) => "answer: batch, not applied",
            Answer::Batched(Err(Error::Refused(_))) => "answer: batch, refused",
            Answer::Batched(Err(Error::Unknown(_))) => "answer: batch, unknown",
            Answer::Leased(Ok(_)) => "answer: lease, granted",
            Answer::Leased(Err(_)) => "answer: lease, refused",
            Answer::MembersChanged(Ok(_)) => "members: changed",
            Answer::MembersChanged(Err(Error::Refused(_))) => "members: change refused",
            Answer::MembersChanged(Err(Error::Unknown(_))) => "members: change unknown",
            Answer::Transferred(Ok(())) => "transfer: completed",
            Answer::Transferred(Err(Error::Refused(_))) => "transfer: refused",
            Answer::Transferred(Err(Error::Unknown(_))) => "transfer: unknown",
            _ => return,
        });
    }

    /// Counts an answer of a client outside the cluster.
    pub(crate) fn count_client_answer(&mut self, answer: &Answer) {
        self.count(match answer {
            Answer::Batched(Ok(_)) => "client: write, ok",
            Answer::Batched(Err(Error::Refused(_))) => "client: write, refused",
            Answer::Batched(Err(Error::Unknown(_))) => "client: write, unknown",
            Answer::Read(Ok(_)) | Answer::Viewed(Ok(_)) => "client: read, ok",
            Answer::Read(Err(_)) | Answer::Viewed(Err(_)) => "client: read, refused",
            Answer::Watched(Ok(_)) => "client: watch",
            Answer::Leased(Ok(_)) => "client: lease",
            Answer::Scanned(Ok(_)) => "client: page",
            _ => return,
        });
    }

    /// Adds the counts of another run.
    pub fn add(&mut self, other: &Coverage) {
        self.calls.add(&other.calls);
        if !other.words.is_empty() {
            self.words.resize(Word::KINDS.len(), [0; 4]);
            for (mine, its) in self.words.iter_mut().zip(&other.words) {
                mine.iter_mut().zip(its).for_each(|(mine, its)| *mine += its);
            }
        }
        for (mine, its) in self.roles.iter_mut().zip(&other.roles) {
            mine.iter_mut().zip(its).for_each(|(mine, its)| *mine += its);
        }
        self.turns.iter_mut().zip(other.turns).for_each(|(mine, its)| *mine += its);
        for (name, count) in &other.named {
            *self.named.entry(name).or_default() += count;
        }
    }

    /// Returns everything that should happen, with its count.
    pub fn rows(&self) -> Vec<(String, u64)> {
        let mut rows = Vec::new();
        // A minority that stays away has rows of its own, and only programs have a date.
        let is_counted = |fault: &&Fault| !matches!(fault, Fault::StaysAway | Fault::WrongDate);
        let listed = Fault::ALL.iter().filter(is_counted).map(|fault| fault.name());
        for fault in listed.chain(FURTHER_FAULTS) {
            rows.push((format!("fault: {fault}"), self.named.get(fault).copied().unwrap_or(0)));
        }
        for (from, counts) in self.roles.iter().enumerate() {
            for (to, count) in
                counts.iter().enumerate().filter(|(to, _)| !IMPOSSIBLE_TURNS.contains(&(from, *to)))
            {
                rows.push((format!("role: {} to {}", ROLES[from], ROLES[to]), *count));
            }
        }
        for (kind, name) in Word::KINDS.iter().enumerate() {
            for (role, role_name) in ROLES.iter().enumerate() {
                if !IMPOSSIBLE_WORDS.contains(&(*name, *role_name)) {
                    let count = self.words.get(kind).map_or_default(|counts| counts[role]);
                    rows.push((format!("word: {name} reaches a {role_name}"), count));
                }
            }
        }
        rows.extend(TURNS.iter().zip(self.turns).map(|(name, count)| ((*name).to_owned(), count)));
        rows.extend(
            NAMED
                .iter()
                .chain(MEETINGS.as_flattened())
                .map(|name| ((*name).to_owned(), self.named.get(name).copied().unwrap_or(0))),
        );
        rows
    }

    /// Returns what should happen and did not.
    pub fn unhit(&self) -> Vec<String> {
        self.rows().into_iter().filter(|(_, count)| *count == 0).map(|(name, _)| name).collect()
    }
}

/// Changes of role between two turns, as indices into [`ROLES`], that cannot happen or are too rare
/// to be required.
const IMPOSSIBLE_TURNS: &[(usize, usize)] = &[
    // A leader was a candidate before, since its own vote has to be durable first.
    (0, 3),
    (1, 3),
    // A repeated pre-vote shows no change of role.
    (1, 1),
    // A single node that is paused while its vote is being written starts the next election at
    // once. About one seed in a thousand shows this.
    (2, 2),
    // A leader that steps down becomes a follower first, and waits for an election timeout.
    (3, 1),
    (3, 2),
];

/// Messages that do not reach a node in that role, or so rarely that they are not required.
const IMPOSSIBLE_WORDS: &[(&str, &str)] = &[
    // A leader vouches only while both followers answer, so its term rarely ends while the message
    // is on its way.
    ("stored", "pre-candidate"),
    ("stored", "candidate"),
    ("stored", "leader"),
    // A term has only one leader, and a deposed leader has no transfer in progress.
    ("timeout-now", "leader"),
    // This message makes the receiver a candidate. It can already be one at that moment, but that
    // is rare.
    ("timeout-now", "candidate"),
    ("timeout-now", "pre-candidate"),
    // This answers a leader, which would have to become a candidate within one network latency.
    ("conflict", "candidate"),
    // This is sent by a leader. The receiver would have to become a candidate within one network
    // latency of a message that is itself rare.
    ("snapshot", "candidate"),
    // The message would have to wait in a connection until its receiver has caught up from another
    // leader, and leads itself.
    ("snapshot", "leader"),
    // The receiver would have to lose its leadership and become a candidate within one network
    // latency.
    ("transfer", "candidate"),
    // The release before has every level of the log, so no leader refuses a write as too new.
    ("too-new", "follower"),
    // This answers a write. The node that asked would have to stand for election meanwhile.
    ("too-new", "pre-candidate"),
    ("too-new", "candidate"),
    ("too-new", "leader"),
    ("out-of-memory", "pre-candidate"),
    ("out-of-memory", "candidate"),
    ("out-of-memory", "leader"),
    // Only the few runs with a quota send this, on a new link.
    ("limits", "candidate"),
    // Only the leaders of clusters in memory send this, and rarely.
    ("replicated", "pre-candidate"),
    ("replicated", "candidate"),
    ("replicated", "leader"),
    // The node that asked for the transfer would have to stand for election meanwhile.
    ("not-transferred", "candidate"),
    ("not-transferred", "leader"),
    // The same holds for a change of the members, and for its answers.
    ("change-members", "candidate"),
    ("members-changed", "pre-candidate"),
    ("members-changed", "candidate"),
    ("members-changed", "leader"),
    ("members-not-changed", "candidate"),
    ("members-not-changed", "leader"),
    ("members", "candidate"),
    ("removed", "candidate"),
    // A disk stays full for a long time, but a node is a candidate only for one round trip.
    ("room", "pre-candidate"),
    ("room", "candidate"),
    // The former leader would have to become a candidate while a session request is on its way to
    // it.
    ("open-session", "candidate"),
    // No node sends this.
    ("no-successor", "follower"),
    ("no-successor", "pre-candidate"),
    ("no-successor", "candidate"),
    ("no-successor", "leader"),
    // A replica announces its end once on each link, and a node is a candidate only for one round
    // trip.
    ("ending", "candidate"),
    // A damaged node has no role in elections, and a node with a role accepts none of these.
    ("offer", "pre-candidate"),
    ("offer", "candidate"),
    ("offer", "leader"),
    ("received", "follower"),
    ("received", "pre-candidate"),
    ("received", "candidate"),
];

impl fmt::Display for Coverage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.rows().iter().try_for_each(|(name, count)| writeln!(f, "{count:>12}  {name}"))
    }
}
