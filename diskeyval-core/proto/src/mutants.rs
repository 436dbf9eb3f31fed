//! Deliberate bugs with names. They measure the tests: a test that is worth something detects some
//! of these mutants.
//!
//! Each one is a bug that similar systems had, or a variant of one. At most one mutant is active,
//! for the whole process. Each mutant is a statement of its own, so a reader can skip it: deleting
//! that statement leaves the correct code. The statement has one of two forms:
//!
//! - `mutate!(value, Name => wrong)` replaces the value that the correct rule has just computed.
//! - `if … && is(Mutant::Name) { … }` does something wrong, or leaves early. `is` comes after all
//!   other conditions, so that a hit means that the mutant has made a difference.
//!
//! Without the feature `mutants`, `is` is a constant and the compiler removes the wrong code.

#[cfg(feature = "mutants")]
use core::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

/// Each line has the variant, the name, the group of the fault, and a description.
macro_rules! mutants {
    ($($variant:ident, $name:literal, $group:literal, $what:literal;)*) => {
        /// A deliberate bug.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Mutant {
            $(#[doc = $what] $variant,)*
        }

        /// All mutants.
        #[cfg(feature = "mutants")]
        pub const ALL: &[Mutant] = &[$(Mutant::$variant,)*];

        #[cfg(feature = "mutants")]
        impl Mutant {
            /// Returns the name, in kebab case.
            pub fn name(self) -> &'static str {
                match self { $(Mutant::$variant => $name,)* }
            }

            /// Returns the group: mutants with the same number are variants of one fault.
            pub fn ledger(self) -> &'static str {
                match self { $(Mutant::$variant => $group,)* }
            }

            /// Returns a description of the wrong behaviour, as one sentence.
            pub fn what(self) -> &'static str {
                match self { $(Mutant::$variant => $what,)* }
            }

            /// Returns the mutant with this name.
            pub fn from_name(name: &str) -> Option<Mutant> {
                ALL.iter().copied().find(|mutant| mutant.name() == name)
            }
        }
    };
}

mutants! {
    // Term, vote and elections. Missing durability only matters to nodes that restart from a disk.
    VoteBeforeDurable, "vote-before-durable", "1", "A node sends its vote before it is durable.";
    OwnVoteBeforeDurable, "own-vote-before-durable", "1", "A candidate counts its own vote before it is durable.";
    VoteNotStored, "vote-not-stored", "2a", "The term is stored without the vote.";
    TermNotStored, "term-not-stored", "2b", "A term without a vote is not stored.";
    BallotNotRecalled, "ballot-not-recalled", "2", "A restarted node does not read its term and vote.";
    StepDownForgetsVote, "step-down-forgets-vote", "3", "A node that finds a leader in its own term forgets its vote.";
    VotesTwice, "votes-twice", "4a", "A node votes for every candidate of a term.";
    VotesInPastTerm, "votes-in-past-term", "4a", "A vote request of an earlier term is granted.";
    CountsGrantsOfOtherTerms, "counts-grants-of-other-terms", "4b", "A vote of another term counts.";
    CountsGrantTwice, "counts-grant-twice", "4c", "A repeated vote counts twice.";
    IndexBeforeTerm, "index-before-term", "5a", "The longer log counts as more complete, whatever its last term is.";
    ComponentWise, "component-wise", "5b", "A log counts as complete only if both its last term and its length are at least as high.";
    VotesForAnyLog, "votes-for-any-log", "5", "A candidate gets votes even if its log is incomplete.";
    PreVoteIsVote, "pre-vote-is-vote", "7", "A request for a pre-vote changes the term and gets a real vote.";
    PreGrantsCountAsVotes, "pre-grants-count-as-votes", "7", "A pre-vote counts as a vote.";
    IgnoresHigherTermInReply, "ignores-higher-term-in-reply", "8", "A higher term in a reply is ignored.";
    NoCheckQuorum, "no-check-quorum", "9", "A leader without contact to a majority does not step down.";
    LearnersKeepQuorum, "learners-keep-quorum", "9", "Contact with learners keeps a leader in office.";
    NoJitter, "no-jitter", "10", "All nodes have the same election timeout.";
    NoPreVote, "no-pre-vote", "10", "A node without a leader starts an election without a pre-vote.";
    LeaderIsNotSticky, "leader-is-not-sticky", "10", "A leader votes for other candidates.";
    FollowersAreNotSticky, "followers-are-not-sticky", "10", "A follower with a living leader votes for other candidates.";
    HalfIsMajority, "half-is-majority", "18a", "Half of an even number of members counts as a majority.";
    VotesForAnotherLife, "votes-for-another-life", "39", "A vote also counts for the next incarnation of the candidate.";
    AnotherLifeCounts, "another-life-counts", "39", "A member counts by its node id, even after it has lost its data.";
    JointAsksOneHalf, "joint-asks-one-half", "33", "During a change of voters, the incoming half decides alone.";
    EmptySeatCounts, "empty-seat-counts", "36a", "A node that waits for an empty seat counts as a voter.";

    // Bootstrap and admission. Most of these need members that lose their data while a seat is
    // empty or being filled.
    FoundsWithoutAsking, "founds-without-asking", "71", "A node bootstraps a cluster without waiting for the other initial members.";
    VotesByNameUnasked, "votes-by-name-unasked", "71", "A node votes and starts elections before it may take part in a bootstrap.";
    EmptyVoterAbstains, "empty-voter-abstains", "71", "An admitted node whose log is still empty votes for nobody.";
    ForgetsWhoIsFounded, "forgets-who-is-founded", "71", "A node forgets that an absent peer belongs to a cluster.";
    FillsSeatBeforeOwnCommit, "fills-seat-before-own-commit", "31", "A leader admits a node before an entry of its own term is committed.";
    FillsSeatOnUncommitted, "fills-seat-on-uncommitted", "34", "A leader admits a node while the last membership change is not committed.";
    SeatSwappedAtOnce, "seat-swapped-at-once", "39", "A seat passes from one incarnation to the next in one step.";
    MatchOutlivesLife, "match-outlives-life", "39", "The acknowledgements of a member also count for its next incarnation.";
    ConfigurationOutlivesEntry, "configuration-outlives-entry", "37", "A configuration stays in force after its entry was truncated.";
    SpeaksBeforeIncarnation, "speaks-before-incarnation", "39", "A node announces its incarnation before that is durable.";
    ClusterIdUnchecked, "cluster-id-unchecked", "76", "A node of another cluster is accepted.";
    ClusterNameUnchecked, "cluster-name-unchecked", "76", "A node with another cluster name is accepted.";

    // Membership changes.
    MembersAtApply, "members-at-apply", "32", "A configuration is in force only once its entry is committed.";
    LearnerCounts, "learner-counts", "36a", "A learner counts towards the majority that commits an entry.";
    LearnerCampaigns, "learner-campaigns", "6", "A learner starts elections.";
    PromotesUnready, "promotes-unready", "36c", "A node becomes a voter before it has caught up.";
    JointLeftEarly, "joint-left-early", "34b", "The second step of a change of voters does not wait until the first is committed.";
    JointNeverLeft, "joint-never-left", "34b", "A change of voters that a former leader has started is not completed.";
    JointNotInSnapshot, "joint-not-in-snapshot", "34a", "A snapshot does not contain a change of voters in progress.";
    ReturnsTooLate, "returns-too-late", "34", "A leader undoes a change of voters that a former leader has started.";
    RemovedLeaderCounts, "removed-leader-counts", "38a", "A removed leader counts itself.";
    LeavesBeforeCommit, "leaves-before-commit", "38b", "A removed leader steps down before its removal is committed.";
    RemovedIsWelcome, "removed-is-welcome", "10", "A removed node is still accepted.";
    LatestMembersAloneHear, "latest-members-alone-hear", "39", "Only members of the last configuration in the log are accepted as senders, though that entry may be truncated.";
    AppliedMembersAreStrangers, "applied-members-are-strangers", "38", "A member of the last applied configuration is refused as removed if a later entry in the log leaves it out.";
    AppliedMembersRank, "applied-members-rank", "39", "The applied members decide which of two incarnations is linked, not those in the log.";
    VoteOutlivesLink, "vote-outlives-link", "4a", "A vote that waits for the disk is sent to a process that has replaced the candidate.";
    AnotherLifeLeads, "another-life-leads", "39", "Another process with the node id of the leader is accepted as leader.";
    QuietProcessIsDead, "quiet-process-is-dead", "39", "A follower gives the link of another to a second process with its node id between two pings.";
    HeedsOldGoodbye, "heeds-old-goodbye", "39", "A node that was admitted again ends since a peer had not heard of that.";
    NameIsHeldForEver, "name-is-held-for-ever", "39", "Of two processes with one node id, the one in an old log stays linked even without a leader.";
    GuestGoesWithNamesake, "guest-goes-with-namesake", "76", "A provisional peer is dropped when another connection with its node id closes.";
    GuestsAreServed, "guests-are-served", "76", "Requests of a provisional peer are served.";
    RecoveredKeepsCluster, "recovered-keeps-cluster", "35", "A node that recovers alone keeps the cluster id.";
    RecoveredKeepsRevisions, "recovered-keeps-revisions", "35", "A node that recovers alone reuses revisions.";
    RecoveredStepsDown, "recovered-steps-down", "35", "A node that recovers alone becomes leader and steps down in the same turn.";
    RecoveredLosesTail, "recovered-loses-tail", "35", "A node that recovers alone drops its uncommitted entries.";

    // Replication.
    AckBeforeDurable, "ack-before-durable", "69", "Entries are acknowledged before they are durable.";
    CommitsOlderTerms, "commits-older-terms", "11", "An entry of an earlier term is committed by counting replicas (figure 8).";
    CountsOwnVolatile, "counts-own-volatile", "12", "A leader counts its own entries before they are durable.";
    TruncatesOnOverlap, "truncates-on-overlap", "13", "An append that overlaps the log truncates it even without a conflict.";
    KeepsWhatConflicts, "keeps-what-conflicts", "14", "A conflicting entry is kept and acknowledged.";
    HeartbeatCommitUnclamped, "heartbeat-commit-unclamped", "15", "A heartbeat has a commit index that the follower's log may not reach.";
    CommitNoticeUnclamped, "commit-notice-unclamped", "15", "A commit message has an index that the follower's log may not reach.";
    SpareFollowerStarves, "spare-follower-starves", "15", "A follower that commits do not need gets no entries while writes go on.";
    PostponedCommitForgotten, "postponed-commit-forgotten", "15", "A postponed commit message is never sent.";
    NackAdvancesMatch, "nack-advances-match", "17a", "The hint of a rejected append counts as acknowledgement.";
    AckOutlivesTerm, "ack-outlives-term", "17b", "Entries of a former leader are acknowledged to the new one.";
    CommitsWithOneTooFew, "commits-with-one-too-few", "18c", "An entry is committed with one voter less than a majority.";
    ConflictIsIgnored, "conflict-is-ignored", "19", "A leader ignores that an append was rejected.";
    AnySyncReleasesAll, "any-sync-releases-all", "20a", "A completed sync makes later writes count as durable, too.";
    TruncationNotStored, "truncation-not-stored", "66", "A truncation of the log is not stored.";
    ApplySkips, "apply-skips", "21a", "Of many entries that are committed at once, only the last two take effect.";
    UncommittedBytesLeak, "uncommitted-bytes-leak", "21b", "Of entries that are committed at once, only the last one lowers the count of uncommitted bytes.";
    InFlightBytesLeak, "in-flight-bytes-leak", "21c", "Acknowledged entries still count towards the window of a follower.";
    AppendWindowIgnored, "append-window-ignored", "80d", "Entries are sent without a window.";
    NoOpeningEntry, "no-opening-entry", "24", "A leader starts without an entry of its own term.";
    PreferenceIgnored, "preference-ignored", "41", "A leader never makes room for a member with a higher priority.";
    HandOverForever, "hand-over-forever", "41", "A leadership transfer has no timeout.";

    // Followers of three that commit by themselves.
    VouchesVolatile, "vouches-volatile", "12", "A leader vouches for entries before they are durable.";
    VouchesBeforeOwnCommit, "vouches-before-own-commit", "11", "A leader vouches before an entry of its own term is committed.";
    VouchesAmongFive, "vouches-among-five", "18c", "A leader vouches although it and one follower are no majority.";
    VouchesToNonVoter, "vouches-to-non-voter", "36a", "A leader vouches to a learner.";
    VouchesDespiteLeases, "vouches-despite-leases", "28", "A leader vouches although it answers reads by a lease.";
    RepeatsToNewVoter, "repeats-to-new-voter", "33", "A leader repeats what it has vouched for during a change of members.";
    FollowerCountsVolatile, "follower-counts-volatile", "69", "A follower commits vouched entries before they are durable in its own log.";
    StoredOutlivesTerm, "stored-outlives-term", "17b", "A follower commits by what the leader of an earlier term has vouched for.";
    OwnAckOutlivesTerm, "own-ack-outlives-term", "17b", "A follower commits by what it has acknowledged in an earlier term.";
    OldAckCounts, "old-ack-counts", "17b", "A follower commits by an acknowledgement that becomes durable after its term has ended.";
    RoundIgnoresVouched, "round-ignores-vouched", "24", "The read index of a round lacks what a follower may have committed.";
    QuestionIgnoresVouched, "question-ignores-vouched", "24b", "The read index that a follower gets at once lacks what the other may have committed.";
    RelinkForgetsVouched, "relink-forgets-vouched", "24", "A leader forgets what it has vouched for when a link comes up.";
    ChangeForgetsVouched, "change-forgets-vouched", "24", "A leader forgets what it has vouched for when the members change.";
    ResetIgnoresVouched, "reset-ignores-vouched", "71", "A damaged node may reset its storage though only it and the leader may hold a vouched entry.";
    GrantedReadIsKept, "granted-read-is-kept", "26", "A read keeps waiting for an index that the next leader lacks.";

    // Snapshots.
    ReleasedIsTermZero, "released-is-term-zero", "16", "A compacted entry counts as one of term zero.";
    InstallKeepsLog, "install-keeps-log", "42", "An installed snapshot leaves later log entries in place, even if they conflict.";
    CandidateOutlivesSnapshot, "candidate-outlives-snapshot", "6", "A candidate that installs a snapshot continues its election, though it may be no voter any more.";
    TurnsOutliveSnapshot, "turns-outlive-snapshot", "6", "A released follower that installs a snapshot goes on asking for pre-votes, though it may be no voter any more.";
    AckNeedsLeaderAtOnce, "ack-needs-leader-at-once", "51", "A snapshot that was installed without a leader is never acknowledged.";
    OlderSnapshotTaken, "older-snapshot-taken", "43", "A snapshot that is older than the state is installed.";
    MembersNotInSnapshot, "members-not-in-snapshot", "46", "An installed snapshot restores the members of the genesis.";
    SessionsNotInSnapshot, "sessions-not-in-snapshot", "48", "A snapshot does not contain the sessions.";
    ChunksMixed, "chunks-mixed", "49", "Chunks of different snapshots are joined.";
    AbsorbedWritesForgotten, "absorbed-writes-forgotten", "51", "Pending writes whose entries are in an installed snapshot are not answered.";
    NoResync, "no-resync", "73", "There is no `Resync` event when a snapshot replaces the state.";

    // Reads.
    NoReadRound, "no-read-round", "23", "A leader answers reads without confirming that it still leads.";
    ReadBeforeOwnCommit, "read-before-own-commit", "24", "A leader answers reads before an entry of its own term is committed.";
    OldRoundConfirms, "old-round-confirms", "25", "The confirmation of the former round also confirms the current one.";
    JoinsRoundUnderWay, "joins-round-under-way", "25", "A read uses a round that started before the read.";
    QuestionOfLaterTermCounts, "question-of-later-term-counts", "23b", "A follower also asks leaders of earlier terms for a read index, and they take the question as a confirmation.";
    LearnersQuestionCounts, "learners-question-counts", "23c", "A leader takes the question of a learner as the confirmation of a voter.";
    QuestionBeforeOwnCommit, "question-before-own-commit", "24b", "A leader answers a follower's read at once, before an entry of its own term is committed.";
    ReadsWithOneTooFew, "reads-with-one-too-few", "18b", "A round is confirmed by one voter less than a majority.";
    ReadBeforeApplied, "read-before-applied", "26", "A read is answered before its index is applied.";
    ReadsForgotten, "reads-forgotten", "26", "Reads that were sent to a former leader are lost.";
    LeaseFromAnswers, "lease-from-answers", "27", "A lease starts with the answers to a round, not when the round is sent.";
    LeaseWithoutEnd, "lease-without-end", "28", "A lease never ends.";
    LeaseSurvivesTransfer, "lease-survives-transfer", "29", "A lease stays valid after `TimeoutNow` was sent.";
    PromiseLostByRestart, "promise-lost-by-restart", "30", "A restarted node votes at once, though it may have had contact with a leader.";
    PromiseLostWithEmptyLog, "promise-lost-with-empty-log", "30", "A restarted node votes at once if it has stored a term, but no entry yet.";
    TermEndsPromise, "term-ends-promise", "30", "A node that learns of a later term votes at once, though it had contact with a leader.";
    ReaderOutlivesLease, "reader-outlives-lease", "28", "A thread of the program reads by a lease that has ended since the last turn.";
    ReleasedDespitePromise, "released-despite-promise", "30", "A follower votes at once when the link to its leader breaks, though a lease may rely on it.";
    NeverReleased, "never-released", "F1", "A follower waits for its election timer although its leader has crashed.";
    PauseOutlivesElection, "pause-outlives-election", "F1", "A write that a new leader has rejected waits for a whole heartbeat.";
    AnyAnswerToAnyQuestion, "any-answer-to-any-question", "57", "Waiting reads accept any read index from any node.";

    // Sessions and pending requests.
    NoDedupe, "no-dedupe", "52", "A repeated write is applied again.";
    OpeningNotIdempotent, "opening-not-idempotent", "56", "A repeated request for a session opens a second one.";
    EndedSessionKept, "ended-session-kept", "56", "A node that was removed and added again continues with its ended session.";
    AbsorbedOpeningForgotten, "absorbed-opening-forgotten", "51", "A node does not request its session again after a snapshot has replaced the entry that opened it.";
    InDoubtForgotten, "in-doubt-forgotten", "58a", "A write is refused though an earlier attempt may be in a log.";
    RefusedRetryWaits, "refused-retry-waits", "58a", "A write whose retry was refused stays pending, until no other gets a number.";
    TimeoutIsRefused, "timeout-is-refused", "58a", "An expired write is refused though it may be in a log.";
    FloorTooHigh, "floor-too-high", "55", "A write marks earlier writes as complete that are still pending.";
    EndedWriteTakesEffect, "ended-write-takes-effect", "58b", "A write that has ended as unknown takes effect after a later one was acknowledged.";
    DroppedWriteOvertakes, "dropped-write-overtakes", "58b", "A write that the program has dropped takes effect after a later one was acknowledged.";
    ReleaseIsGivenUp, "release-is-given-up", "T2", "A lease that could not be ended during an outage is left to its time to live.";
    EndedNumberEndsSession, "ended-number-ends-session", "C1", "A client gives up its session since a late copy of a write that it has ended had no effect.";
    LeasesOutliveAStop, "leases-outlive-a-stop", "T2", "A node or client that stops leaves its leases to their time to live.";
    FollowersKeepNoAnswers, "followers-keep-no-answers", "59", "Followers drop the results of writes that the leader keeps.";
    PendingBytesLeak, "pending-bytes-leak", "21b", "A failed write still counts towards the pending bytes.";
    PendingUnbounded, "pending-unbounded", "80d", "The number of pending writes has no limit.";
    UncommittedUnbounded, "uncommitted-unbounded", "80d", "The uncommitted part of the log has no limit.";
    DiskQueueUnbounded, "disk-queue-unbounded", "80d", "The entries that wait for the disk of a leader have no limit.";
    LongLogIsLeft, "long-log-is-left", "80d", "A long log does not trigger a snapshot.";
    ReleasedEntriesStay, "released-entries-stay", "80e", "Released log entries stay in memory until 1024 of them are released.";
    LogReleasedUnderCatchUp, "log-released-under-catch-up", "80e", "A leader releases the log that a follower needs after its snapshot.";
    FarFollowerNeverCounts, "far-follower-never-counts", "80e", "Under steady writes, a follower with a long round trip never counts as caught up.";
    QuotaIgnored, "quota-ignored", "80e", "A leader appends writes that take the state above the quota.";
    LogUnbounded, "log-unbounded", "80d", "The log has no limit.";

    // The disk.
    WriteIsDurable, "write-is-durable", "12", "A write counts as durable before it is synced.";
    OneSlotNamed, "one-slot-named", "2c", "Only one slot of the superblock names a file.";
    OneSlotTrusted, "one-slot-trusted", "62", "Only the first slot of the superblock is read.";
    DamageStartsAnew, "damage-starts-anew", "71", "A node with an unreadable superblock resets its storage.";
    HoleIsCut, "hole-is-cut", "61", "A gap in the middle of the log counts as its end.";
    NeverSeals, "never-seals", "62", "An idle log is not sealed.";
    BallotLostWithSegment, "ballot-lost-with-segment", "68", "A new segment does not start with the current term and vote.";
    SharesSector, "shares-sector", "61", "A flush starts in the sector in which the last one ends.";
    FailedSyncRetried, "failed-sync-retried", "64", "A failed sync is repeated, and the lost data counts as durable.";
    LastFlushNotRepeated, "last-flush-not-repeated", "64", "Data from the page cache counts as durable before it is written again.";
    SegmentGivenUpEarly, "segment-given-up-early", "47", "A segment is deleted before a snapshot covers it.";
    SnapshotNotSynced, "snapshot-not-synced", "50", "The superblock names a snapshot before it is durable.";
    PlaceUnchecked, "place-unchecked", "67", "A flush is accepted at any position.";
    BodyUnchecked, "body-unchecked", "63", "The checksum of a flush is not verified.";
    FloorIgnored, "floor-ignored", "62", "The end of the log in the superblock is ignored.";
    NeverScrubs, "never-scrubs", "63", "Files are not verified while a node runs.";
    RewritesShortenedLog, "rewrites-shortened-log", "63", "A corrupted log is rewritten from memory, although entries were released from there.";
    EntryNotDurable, "entry-not-durable", "65", "The name of a new file is not durable. The disk worker contains this mutant.";
    StallUnnoticed, "stall-unnoticed", "70", "A leader with a stalled disk does not step down.";
    FullUnnoticed, "full-unnoticed", "70", "Writes are accepted although the disk is full.";
    FullLeaderStays, "full-leader-stays", "70", "A leader with a full disk does not transfer leadership, though others have room.";
    FullDiskIsTriedAtOnce, "full-disk-is-tried-at-once", "70", "A snapshot without room on the disk is repeated without a pause.";
    BeginsAnewUnasked, "begins-anew-unasked", "71", "A damaged node resets its storage without permission.";
    DamagedIsNotIntroduced, "damaged-is-not-introduced", "71", "A damaged node does not get the member list.";
    OffersWithoutMajority, "offers-without-majority", "71", "A damaged node may reset its storage though no majority without it has all entries.";

    // Events.
    AppliesBeforeCommit, "applies-before-commit", "75", "A leader applies and reports entries that are not committed.";
    RepeatedWriteEmits, "repeated-write-emits", "74", "A repeated write is reported again.";
    DeleteEmitsNothing, "delete-emits-nothing", "74", "A deletion is not reported.";
    EventsMerged, "events-merged", "74", "Of several changes in a row, only the first is reported.";
    HistoryForgetsSilently, "history-forgets-silently", "74", "A watch that begins before the oldest known update gets no gap.";
    HistoryOutlivesInstall, "history-outlives-install", "74", "After an installed snapshot, watches continue without a gap.";
    PositionWithoutCluster, "position-without-cluster", "74", "A watch takes a position of another cluster for one of its own.";
    QuietWatchFallsBehind, "quiet-watch-falls-behind", "74", "A watch without updates reports a gap once the history has moved on.";

    // Batches, and the gate for them.
    BatchHalfDone, "batch-half-done", "B1", "A batch of which one operation does not match keeps the changes of the others.";
    UpgradeWithoutLearner, "upgrade-without-learner", "U1", "A leader appends entries that a learner with an older program does not understand.";
    UpgradeBesideLeavingMember, "upgrade-beside-leaving-member", "U1", "A leader sends a new kind of entry to an older program that is being removed.";
    AnswersTheLatest, "answers-the-latest", "C1", "A repeated write of a client returns the result of its latest one.";
    OldNumberIsNew, "old-number-is-new", "C1", "A late copy of a client's write is applied, although the client has declared its number as ended.";
    UnknownSessionIsServed, "unknown-session-is-served", "C1", "A write of a client takes effect although its session has ended.";
    DoubtMovesSession, "doubt-moves-session", "C1", "A client repeats writes of a session that has ended in its next one.";
    FormerInstanceKeepsItsSession, "former-instance-keeps-its-session", "C1", "A late write of a client's former process takes effect, although the next process with the same instance has a session.";
    LeasesChangeCluster, "leases-change-cluster", "C1", "A client keeps its leases when it comes to another cluster.";
    ClientFollowsAnyCluster, "client-follows-any-cluster", "C2", "A client follows a cluster that is older than its own.";
    MembersAreSentOnce, "members-are-sent-once", "C2", "A client learns the members only when it connects.";
    SeenIgnored, "seen-ignored", "C2", "A node answers a client from a state that is older than what the client has seen.";
    PageOfAnotherConnection, "page-of-another-connection", "C2", "A client asks a node for the next page of a scan by the number that another node has given it.";
    NewScanDropsTheOldest, "new-scan-drops-the-oldest", "C2", "A node keeps the next page of one scan for each client, and drops it for a new scan.";
    GapEndsTheWatch, "gap-ends-the-watch", "W1", "A client's watch ends with an error if the keys after a gap take longer than the rest of the request.";
    TicksUnasked, "ticks-unasked", "U2", "A leader writes the time to its log though no key expires.";
    OldPeersElect, "old-peers-elect", "U3", "A candidate whose log has entries of a new level counts the votes of older programs.";
    RecordBeforeFormat, "record-before-format", "U1", "An entry of a new level is written before the directory has its new format.";

    // Keys that expire, and leases.
    RollbackKeepsExpiry, "rollback-keeps-expiry", "B1", "A batch that has no effect changes when keys expire.";
    DeadlineFromFormerTime, "deadline-from-former-time", "T1", "The time to live of a key is counted from the last entry before its own.";
    RenewalIgnored, "renewal-ignored", "T1", "A lease ends though it was renewed.";
    SleepAges, "sleep-ages", "T1", "A jump of a leader's clock lets keys expire.";
    OutageAges, "outage-ages", "T1", "The time without a leader counts in full.";
    OneTickAtATime, "one-tick-at-a-time", "T2", "A leader lets 4096 keys expire in each round, however many are due.";
    NoTickWhenIdle, "no-tick-when-idle", "T2", "Keys expire only when something is written.";
    LeaseForgetsKey, "lease-forgets-key", "T2", "One key of a lease stays when the lease ends.";
    NewLeaderBeginsAtZero, "new-leader-begins-at-zero", "T3", "A new leader counts the time from its own election.";
    CountsFromStampToStamp, "counts-from-stamp-to-stamp", "T3", "A leader loses the time that each of its entries takes to be applied.";
    TimeNotInSnapshot, "time-not-in-snapshot", "T3", "A node that installs a snapshot begins at time zero.";

    // Links. Most of these need a Byzantine peer, too many connections, or a peer that does not
    // read.
    BelievesHello, "believes-hello", "78", "The node id comes from the hello, not from the certificate.";
    LeaderHearsGuests, "leader-hears-guests", "78", "A leader accepts messages from a non-member that claims to know newer members.";
    HeardBeforeHello, "heard-before-hello", "78", "Messages are accepted before the handshake is complete.";
    ReplacedLinkIsHeard, "replaced-link-is-heard", "80f", "Messages from a replaced link are still delivered.";
    SilentLinkIsKept, "silent-link-is-kept", "80f", "A silent link has no timeout.";
    TrickleKeepsStranger, "trickle-keeps-stranger", "80a", "A handshake with a byte now and then never times out.";
    StrangersUnbounded, "strangers-unbounded", "80a", "The number of connections without a completed handshake has no limit.";
    TrickleKeepsLink, "trickle-keeps-link", "80a", "A link with a byte of a frame now and then never times out.";
    OneIsACrowd, "one-is-a-crowd", "80a", "The number of connections from one node has no limit.";
    StuckLinkIsKept, "stuck-link-is-kept", "80f", "A link without progress in sending is kept until its queue is full.";
    RenewedLinkIsKept, "renewed-link-is-kept", "80f", "A link from before a certificate renewal is kept though no new one replaces it.";
    FrameUnbounded, "frame-unbounded", "80b", "The size of a frame has no limit.";
    MalformedAppend, "malformed-append", "80c", "An append that no honest leader sends is accepted.";
    NeverBacksOff, "never-backs-off", "80d", "An unreachable peer is dialled without increasing pauses.";

    // Programs that use the store.
    LossUnnoticed, "loss-unnoticed", "90a", "A process takes a lock though its lease was lost meanwhile.";
    QueueIsIgnored, "queue-is-ignored", "90b", "A process takes a lock though others are before it in the queue.";
    AloneWithoutCount, "alone-without-count", "90b", "A node reports that a new key is alone in the queue of a lock without counting.";
    DeletedLockIsKept, "deleted-lock-is-kept", "90h", "The holder of a lock does not notice that its key was deleted.";
    BareDeleteOfLockPasses, "bare-delete-of-lock-passes", "90q", "An ordinary write deletes the key of a held lock.";
    LinkFollowsAnyWriter, "link-follows-any-writer", "90l", "A leader lets a chained update follow one of another process.";
    FirstReadIsLocal, "first-read-is-local", "90m", "The function of a transaction first sees the state of its own node, however old.";
    LinkJoinsOlderChain, "link-joins-older-chain", "90m", "A transaction joins a chain that began before a write that it must see.";
    ChainForgetsEarlierLinks, "chain-forgets-earlier-links", "90o", "A chained transaction sees the changes of its predecessor, but not those of earlier links.";
    StopReleasesHeldLocks, "stop-releases-held-locks", "90p", "A node that ends at a signal releases the locks that its program still holds.";
    EndReleasesHeldLocks, "end-releases-held-locks", "90p", "`end()` releases the locks under which other tasks still work.";
    UnknownEntryStays, "unknown-entry-stays", "90n", "A process that does not learn in time whether it has entered the queue of a lock leaves its key there.";
    UpdateOverwrites, "update-overwrites", "90c", "An update or transaction replaces what others have written since it has read the keys.";
    GapKeepsCopy, "gap-keeps-copy", "90d", "A watch with the present keys does not report them again after a gap.";
    DroppedLockIsKept, "dropped-lock-is-kept", "90i", "A call that is dropped while it waits for a lock keeps its lease.";
    CompleteWithinBatch, "complete-within-batch", "90d", "A watch counts as complete after a part of a batch.";
    MirrorIgnoresGap, "mirror-ignores-gap", "90d", "A mirror keeps its keys after a gap.";
    MirrorIsFreshAtOnce, "mirror-is-fresh-at-once", "90j", "A mirror counts as fresh since its node has answered, which may be cut off.";
    TransactionMixesStates, "transaction-mixes-states", "90k", "A transaction of a client reads each key at another revision.";
    CountIsNotChecked, "count-is-not-checked", "R1", "A commit does not check the number of keys in the ranges that were read.";
    RangeRevisionsAreNotChecked, "range-revisions-are-not-checked", "R1", "A commit checks only the number of keys in a range that was read.";
    HiddenKeyIsNotChecked, "hidden-key-is-not-checked", "R1", "A commit does not check the keys of a range that its own changes hide.";
    RangeOfAnotherState, "range-of-another-state", "R1", "A transaction of a client reads a range and a key at different revisions.";
    PredictedSumIsTrusted, "predicted-sum-is-trusted", "R2", "A chained transaction relies on the sum that it expects of its predecessor's addition.";
    RetryNamesOwnRevision, "retry-names-own-revision", "R3", "The retry of a client's append is answered with its own revision, and so with another key.";
    AppendsShareNumber, "appends-share-number", "R3", "All appends of a batch get the number 0.";
    CountEndIsUnauthorized, "count-end-is-unauthorized", "R4", "A client may count any range that starts with a key that it may read.";
    AtLeastIsLocal, "at-least-is-local", "R5", "A read of at least a revision is served before that revision is applied.";
    JumpSkipsLevelThree, "jump-skips-level-three", "R6", "A state that goes from level 2 to level 4 lacks what level 3 has added.";
    ScriptChecksNothing, "script-checks-nothing", "90f", "What a Redis script has read is not checked when it commits.";
    RedisCommitsApart, "redis-commits-apart", "90g", "Redis requests that have used the changes of others are answered although those are not committed.";
    AbsentSinceIgnoresDeletions, "absent-since-ignores-deletions", "H12", "A commit does not check whether a watched key has come and gone.";
    DeletionsNotInSnapshot, "deletions-not-in-snapshot", "H12", "A node forgets the latest deletions when it loads a snapshot.";
    WatchMissesDeletions, "watch-misses-deletions", "H12", "`EXEC` does not see that a watched key has come and gone.";
    TimeLimitIsScriptError, "time-limit-is-script-error", "H13", "A transaction goes on after one of its scripts has run out of time.";
    TtlByTimeOfDay, "ttl-by-time-of-day", "H14", "The time that a key has left is calculated by the time of day.";
    RedisEventsMerged, "redis-events-merged", "H15", "Of the commands that share a batch, only the last for each key reports its event.";
    ClientsStayWithoutMajority, "clients-stay-without-majority", "H16", "Redis clients stay connected to a node that has no majority.";
    RedisMergesWrites, "redis-merges-writes", "H18", "Blind writes of Redis clients to one key share a batch, and so an update.";
    RedisTrustsLocalView, "redis-trusts-local-view", "H23", "Pipelined writes without an effect are answered from a view that nothing has confirmed.";
    RedisMergesCommits, "redis-merges-commits", "H18", "Redis transactions that change one key share a batch, and so an update.";
    PatchKeepsChangedBytes, "patch-keeps-changed-bytes", "H17", "A patch of several edits has only the last one.";
    FoundsBesideSilence, "founds-beside-silence", "A1", "A replica founds a cluster although a listed address does not answer.";
    FoundsWithoutGrace, "founds-without-grace", "A1", "A replica founds a cluster as soon as all listed addresses are blank.";
    FoundsWithTooFew, "founds-with-too-few", "A1", "A replica bootstraps a cluster with fewer replicas than there shall be voters.";
    ForgetsMetCluster, "forgets-met-cluster", "A1", "A replica forgets that it has met a cluster when the name lists other addresses.";
    FoundsWithoutInit, "founds-without-init", "I1", "A replica founds a cluster although no operator asks for one.";
    BootstrapsWithoutInit, "bootstraps-without-init", "I1", "Fixed members bootstrap although no operator asks for a cluster.";
    InitOutlivesItsCall, "init-outlives-its-call", "I1", "A node goes on permitting a new cluster after its `init` has ended.";
    LeavesAbsentMemberOut, "leaves-absent-member-out", "I2", "Fixed members bootstrap after a grace period without one that may have the data.";
    RestoresUnannounced, "restores-unannounced", "I2", "A replica that starts a cluster from a backup still answers as blank.";
    RestoresAtOnce, "restores-at-once", "I2", "A replica starts a cluster from a backup before the others know of that.";
    ProbedAddressUnused, "probed-address-unused", "A3", "A member is dialled only at the address that the log has.";
    SilentLearnerStays, "silent-learner-stays", "A3", "A learner that is silent is never removed.";
    AbsentLearnerStays, "absent-learner-stays", "A2", "A learner that has never joined keeps its place while a replica waits.";
    ReleasesBeforeProbes, "releases-before-probes", "A2", "A lasting voter stops with its vote although a replica could succeed it.";
    LinkedStrangerIsNotProbed, "linked-stranger-is-not-probed", "A3", "A removed replica that still has a link is not probed, and so never admitted again.";
    AdmitsOtherCluster, "admits-other-cluster", "A4", "The leader adds a replica of another cluster as a learner.";
    SilenceShrinks, "silence-shrinks", "A5", "A silent voter is removed without a successor.";
    PromotesCopy, "promotes-copy", "A4", "An id that two processes have is admitted and promoted.";
    EndsWithoutHandover, "ends-without-handover", "A2", "A replica stops without handing its role over.";
    ReadyBeforeRepair, "ready-before-repair", "A2", "A new learner is ready although a voter is missing.";
    EarlyRemoval, "early-removal", "A2", "A temporary voter that ends is removed at once, without a successor.";
    LastHolderGivesUp, "last-holder-gives-up", "A6", "A temporary voter takes its data away while a successor is linked.";
    LastHolderWaitsForNobody, "last-holder-waits-for-nobody", "A6", "A temporary voter stays although no successor is linked.";
    GraceIgnored, "grace-ignored", "A5", "A voter is overdue after half of `handoverMs`, although it has time and its successor advances.";
    AwaitedVoterIsOverdue, "awaited-voter-is-overdue", "A5", "A temporary voter is overdue after half of `handoverMs`, although it has time and a successor.";
    NewVoterIsNoSuccessor, "new-voter-is-no-successor", "A6", "The last temporary voters give up while the change to their successors is not committed.";
    GraceNeverEnds, "grace-never-ends", "A6", "A voter whose successor advances is not overdue before it is killed.";
    AllowanceForEachFollower, "allowance-for-each-follower", "V19", "A turn sends chunks of a state to every follower that needs them.";
    WindowIsOneChunk, "window-is-one-chunk", "V13", "A leader bounds its turns by waiting for the answer to each chunk.";
    NoPatience, "no-patience", "V20", "A node that keeps standing still waits for the election timeout alone.";
    FalseAlarmIsForgotten, "false-alarm-is-forgotten", "A3", "A leader steps down at each stall of a voter that its quorum needs.";
    PatientWithoutDelays, "patient-without-delays", "V1", "A node waits for as long as it may, although it has never stood still.";
    EachCopyFreezes, "each-copy-freezes", "M4", "Each receiver of a copy gets a frozen state of its own.";
    NewcomerRestartsCopies, "newcomer-restarts-copies", "V22", "Each receiver gets a new frozen state, and all others begin again with that.";
    CopyDeposesLeader, "copy-deposes-leader", "V17", "A leader yields because its copy for a new member fills its uplink.";
    DelaysOfACopyAreUrgent, "delays-of-a-copy-are-urgent", "V17", "A leader yields because its copies make round trips longer than an election timeout.";
    FormerLeaderOutrunsItsVotes, "former-leader-outruns-its-votes", "V20", "A former leader whose copy fills its uplink gives up each term before its votes arrive.";
    CopyTeachesNoPatience, "copy-teaches-no-patience", "V20", "Each leader is lost because its copy delays its heartbeats.";
    EverySilenceIsADelay, "every-silence-is-a-delay", "V1", "A node learns patience from the silence of a leader that sends no copy.";
    WaitForASnapshotIsForgotten, "wait-for-a-snapshot-is-forgotten", "V20", "A node learns nothing from records that its snapshot has delayed.";
    LearnerBreaksOffItsCopy, "learner-breaks-off-its-copy", "A5", "A learner closes its link to a leader that its own copy makes slow.";
    StuckCopyExcuses, "stuck-copy-excuses", "V16", "A slow leader stays while it has a learner that takes no bytes.";
    OutrunCopyExcuses, "outrun-copy-excuses", "V16", "A narrow leader stays for a copy, although writes fill its uplink.";
    PatientWithAYieldingLeader, "patient-with-a-yielding-leader", "V16", "Patient followers let a leader that has yielded be elected again.";
    FixedDeadline, "fixed-deadline", "A2", "A voter gives up after `handoverMs`, although a successor is catching up.";
    SurplusVoterStays, "surplus-voter-stays", "A2", "A voter stops with its vote although `voters` was lowered.";
    TemporaryKeepsVote, "temporary-keeps-vote", "A6", "A lasting replica ranks no higher than a temporary one.";
    OwnAddressUnreported, "own-address-unreported", "A3", "A replica that the name does not list keeps its address to itself.";
    DialsStoredAddresses, "dials-stored-addresses", "A4", "A clone with a name of its own dials the members in its log.";
    LinksToClones, "links-to-clones", "A4", "A member links to an unlisted process without looking for a listed one of that id.";
    ListsFormerProcess, "lists-former-process", "A3", "An address that is listed again stands for the process that was there before.";
    SlowLeaderStays, "slow-leader-stays", "V16", "A leader stays although a majority complains.";
    MinorityDeposesLeader, "minority-deposes-leader", "V17", "A leader yields to fewer complaints than a majority.";
    EqualLeaderYields, "equal-leader-yields", "V17", "A voter complains without comparing its leader with the other voters.";
    PreferredLeaderYields, "preferred-leader-yields", "V17", "A leader with a higher priority yields although no call fails.";
    ComplaintsNeverBackOff, "complaints-never-back-off", "V17", "Voters complain as soon after a change of leader as before.";
    SlowFollowerWaits, "slow-follower-waits", "V11", "A follower learns of a commit only after its own acknowledgement.";
    LogOutgrowsVolume, "log-outgrows-volume", "V18", "No snapshot is due before the disk is full.";
    SpareTakesRoom, "spare-takes-room", "V18", "The preallocated segment takes the room of a snapshot.";
    SnapshotWithoutGain, "snapshot-without-gain", "V18", "On a small volume, a snapshot is due although it releases no segment.";
    ChunksAreRepeated, "chunks-are-repeated", "F2", "A leader sends chunks of a snapshot again that are still on their way.";
    UnstoredFeed, "unstored-feed", "A7", "An observer keeps the entries of its member only in memory.";
    FastestGetsTheVote, "fastest-gets-the-vote", "A6", "The best successor is passed over because it lags for a moment.";
    NewestGetsTheVote, "newest-gets-the-vote", "A6", "A learner that has just started is promoted before one that has run for long.";
    SuccessorIgnoresZones, "successor-ignores-zones", "A6", "A successor is chosen without regard to the zones of the other voters.";
    VotesStayInOneZone, "votes-stay-in-one-zone", "A6", "No vote moves to a zone that has fewer.";
    VotesFlap, "votes-flap", "A6", "A vote moves to another zone although that does not improve the spread.";
    NoPlaceForZones, "no-place-for-zones", "A6", "The learners of some zones take all places.";
    FullVoterStays, "full-voter-stays", "A6", "A voter with a full disk keeps its vote.";
    RejectedLogIsElected, "rejected-log-is-elected", "70", "Voters with room take turns as leader, with writes that the full majority rejects.";
    BurstTakesReserve, "burst-takes-reserve", "70", "A follower with a full disk accepts a burst of writes that leaves no room for its vote.";
    HungVoterStays, "hung-voter-stays", "A6", "A voter that answers and stores nothing keeps its vote.";
    PassesVotesAtOnce, "passes-votes-at-once", "A2", "Replicas that stop together pass their votes to each other.";
    NeededVoterGivesUp, "needed-voter-gives-up", "A2", "A voter stops before its time is over although the majority needs it.";
    TemporaryStaysMember, "temporary-stays-member", "A2", "A replica with a temporary directory stays a voter when it ends.";
    ForgetsOmittedAddress, "forgets-omitted-address", "A1", "An address no longer counts once an answer of the name omits it.";
    IgnoresReportedAddresses, "ignores-reported-addresses", "A1", "A founder counts only the addresses that the name gives it.";
    DirectoryForgetsCluster, "directory-forgets-cluster", "A1", "After a restart, a replica with a directory no longer knows that it has met a cluster.";
    WaitsForVanishedCluster, "waits-for-vanished-cluster", "A3", "Empty memory-only replicas wait for ever for a cluster that they have met once.";
    UnlistedLeaderAdmits, "unlisted-leader-admits", "A4", "A leader that the name does not list admits the replicas of another cluster.";
    JoinsUnlistedCluster, "joins-unlisted-cluster", "A4", "A replica links to a node that the name does not list, while the listed ones are another cluster.";
    EverybodyProbesAll, "everybody-probes-all", "A3", "Every replica probes every address once a second.";
    AdmittedObserverRepeats, "admitted-observer-repeats", "A7", "An observer that is admitted sends its writes again, as if they had not been sent through a member.";
    ObserverReadsLocally, "observer-reads-locally", "A7", "An observer answers a linearizable read from its own state, without asking its member.";
    ObserverReadyBeforeRepair, "observer-ready-before-repair", "A7", "A new observer is ready although a voter is missing.";
    AnswerOvertakesEntries, "answer-overtakes-entries", "A7", "An observer passes an answer on before it has applied the entries before that answer.";
    ObserverKeepsItsTerm, "observer-keeps-its-term", "A7", "An observer stores entries of a term that it has not entered.";
    ObserverGetsLogAgain, "observer-gets-log-again", "A7", "A leader sends an observer that it admits all entries of its term, or a snapshot.";
    RestartedObserverForgetsLog, "restarted-observer-forgets-log", "A7", "An observer that restarts asks for all that follows its snapshot.";
    LeaseNeedsItsPlace, "lease-needs-its-place", "A7", "A member that goes on as an observer cannot renew its leases.";
    LaggingMemberKeepsObservers, "lagging-member-keeps-observers", "A7", "A member that cannot follow its leader does not send its observers away.";
    SearchNeverSlows, "search-never-slows", "A7", "Replicas probe and dial as often in a long outage as at its beginning.";
    NobodyObserves, "nobody-observes", "A7", "A replica for which there is no place serves nothing.";
    RemovedFounderWaits, "removed-founder-waits", "A7", "A first voter that was replaced before it saw the founding succeed does not observe a full cluster.";
    RedisChecksNothing, "redis-checks-nothing", "90e", "A Redis transaction does not check what it has read.";
    ReleaseOvertakes, "release-overtakes", "58b", "The release of a lock passes the earlier writes of its holder.";
    DroppedWritesSwap, "dropped-writes-swap", "58b", "A dropped write can take effect after a later one that was dropped, too.";
    LateVoterCompetes, "late-voter-competes", "F1", "A voter that has refused a pre-vote just before its release asks for its own at once.";
    GivesWayForAHeartbeat, "gives-way-for-a-heartbeat", "F1", "A voter that has granted a pre-vote asks for its own again before a round trip is over.";
    TrafficIsNoContact, "traffic-is-no-contact", "F2", "Only whole messages of consensus count as contact between a leader and a follower.";
    TurnUnbounded, "turn-unbounded", "80e", "A turn applies all committed entries, however many bytes they touch.";
    ReplayUnbounded, "replay-unbounded", "80e", "Small entries that change large values make no snapshot due.";
    NoReserve, "no-reserve", "80e", "A full store refuses locks, and batches that free as much as they add.";

    // Stops and failovers.
    PatienceWithoutLimit, "patience-without-limit", "V1", "A node waits for three times its longest delay, however long that is.";
    PatienceNeverHalves, "patience-never-halves", "V1", "A node stays patient long after its last delay.";
    CrashedLeaderIsWaitedFor, "crashed-leader-is-waited-for", "V1", "Patient followers wait for a leader with lease reads whose links have closed.";
    SoleVoterStepsDown, "sole-voter-steps-down", "V6", "The only voter steps down for a stalled disk.";
    PatienceKeepsClients, "patience-keeps-clients", "C7", "A node that is cut off keeps its waiting clients until its patience is over.";
    CutOffLeaderKeepsClients, "cut-off-leader-keeps-clients", "C7", "A leader that is cut off keeps its waiting clients until it steps down.";
    CrowdStays, "crowd-stays", "C7", "A node that is cut off keeps its waiting clients if they are many.";
    StallSendsClientsAway, "stall-sends-clients-away", "C7", "A node takes its own pause for the silence of its cluster, and disconnects its clients.";
    EndingNodeRefusesClients, "ending-node-refuses-clients", "C7", "A node that hands over serves no remote clients.";
    StallsSlowTtls, "stalls-slow-ttls", "T2", "A turn of a patient leader counts for the default election timeout at most.";
    NewcomerReplaysLog, "newcomer-replays-log", "V22", "A new receiver gets the frozen state of a slow one, however long the log after it is.";
    SilentSuccessorIsNone, "silent-successor-is-none", "A5", "A temporary voter gives up on a paused successor before its deadline.";
    SilentSuccessorCountsForEver, "silent-successor-counts-for-ever", "V2", "A temporary voter waits for a dead successor after its deadline.";
    CrashedSuccessorCounts, "crashed-successor-counts", "A3", "A temporary voter waits for a successor whose port refuses connections.";
    SilentSuccessorIsRemoved, "silent-successor-is-removed", "A6", "A leader removes a paused learner while temporary voters end.";
    MinorityWaitsForHalf, "minority-waits-for-half", "A6", "Temporary voters that a majority needs wait for half of a long handover.";
    MajorityHurries, "majority-hurries", "A5", "A temporary voter is overdue after 5 s, although a majority stays.";
    LastVotersAreOverdue, "last-voters-are-overdue", "A5", "The last temporary voters are overdue before their deadline, so one successor replaces all.";
    RetryRepeatsEntries, "retry-repeats-entries", "V22", "A follower with a slow disk is sent the same entries in each election timeout.";
    SlowDiskEndsStream, "slow-disk-ends-stream", "C7", "A follower with a slow disk gets no new entries until it has stored the old ones.";
    UnstoredTermKeepsClients, "unstored-term-keeps-clients", "C7", "A former leader whose disk hangs keeps its clients, since it hears its successor.";
    StarvedFollowerKeepsClients, "starved-follower-keeps-clients", "C7", "A follower that gets no more entries keeps its clients, since it hears the leader.";
    ClientNeverDoubts, "client-never-doubts", "C7", "A client stays at a silent node until it closes the connection.";
    DoubtCloses, "doubt-closes", "C7", "A client that doubts its node closes the connection before it has another.";
    StalledLeaderOnlyStepsDown, "stalled-leader-only-steps-down", "C8", "A leader whose disk hangs leaves the others to their election timeout.";
    HoldsIsNotSent, "holds-is-not-sent", "C8", "A follower whose disk hangs gets no entries from a new leader.";
    HoldsRaisesMatched, "holds-raises-matched", "S10", "A leader counts entries that a follower has only in memory.";
    HoldsHasNoBound, "holds-has-no-bound", "V7", "A follower whose disk hangs takes entries without end.";
    SilentLinkWins, "silent-link-wins", "C8", "A dial beside a silent link loses against that link.";
    OneDialBeside, "one-dial-beside", "C8", "A dial beside a silent link waits until TCP tries again.";
    UnreachableNeedsNoEcho, "unreachable-needs-no-echo", "V17", "A member that cannot receive moves the leader.";
    UnreachableIsPreferred, "unreachable-is-preferred", "V17", "Its priority brings back a leader that a member cannot reach.";
    SilentVoterIsNoSuccessor, "silent-voter-is-no-successor", "A6", "The last temporary voters give up on a successor that was promoted just before it paused.";
    SilentSuccessorHoldsTheMajority, "silent-successor-holds-the-majority", "A6", "Temporary voters that a majority needs wait for a silent successor, although the grace may be cut short.";
    FirstSuccessorIsTheRest, "first-successor-is-the-rest", "A5", "The last temporary voters give up on paused successors once the first has a vote.";
    AbsentVoterEnds, "absent-voter-ends", "A6", "Temporary voters take a voter that is away for one that ends, and then wait for silent successors.";
    AbsentRestEndsTheSilence, "absent-rest-ends-the-silence", "A6", "Temporary voters that a majority needs begin their wait again when the rest returns.";
    ReturnedVoterStillEnds, "returned-voter-still-ends", "A6", "Temporary voters wait for silent successors as if all voters ended, although one has started again.";
    LaggingRestIsNoSuccessor, "lagging-rest-is-no-successor", "A6", "Temporary voters that a majority needs stop with their votes while the voter that stays has not caught up.";

    // The date.
    LeaderTrustsItsDate, "leader-trusts-its-date", "T1", "A leader takes its own date for the right one.";
    DateHasNoDoubt, "date-has-no-doubt", "T1", "Keys age by a time for which the calendar has only lagged.";
    StampBeforeAgeing, "stamp-before-ageing", "T1", "A leader stamps batches before it has checked the calendar.";
    LeasesAge, "leases-age", "T1", "Leases age by an outage, as keys do.";
    DateHasNoFloor, "date-has-no-floor", "H26", "The time of the cluster goes back with its calendar.";
    OldDatesAreKept, "old-dates-are-kept", "T1", "A leader counts on from the dates of the voters, although its clock has jumped.";
    ReadsDoNotWaitForAgeing, "reads-do-not-wait-for-ageing", "H26", "A new leader serves keys that have ended in an outage.";

    // The operations of level 5.
    AdditionProlongs, "addition-prolongs", "B1", "An addition with an expiry prolongs a counter that has one.";
    GetBeforeRollback, "get-before-rollback", "B1", "A `get` reports changes that its batch undoes.";
    RangeTakesLocks, "range-takes-locks", "B1", "A range deletion deletes the keys of locks.";
    CountOfFeedHasOtherKeys, "count-of-feed-has-other-keys", "H31", "A count in a batch has all keys between the entries of a feed.";
    FeedHasOtherKeys, "feed-has-other-keys", "B1", "A feed has all keys between its entries.";
    RangeEndIsUnauthorized, "range-end-is-unauthorized", "H31", "A client may delete a range if it may write the first key.";
    NewGuardAtLevelFour, "new-guard-at-level-four", "B1", "An append passes over other keys before the state has level 5.";
    CounterRaisesLevel, "counter-raises-level", "U2", "`add_expiring` raises an upgraded cluster to level 5.";

    // The parts.
    ShareOutlivesItsWindow, "share-outlives-its-window", "H27", "A limiter spends spare permits after the end of their window.";
    TrimmingIgnoresNewName, "trimming-ignores-new-name", "H29", "A consumer trims entries although another one was created meanwhile.";
    AckIsUnfenced, "ack-is-unfenced", "H29", "An acknowledgement has its effects even if another has the work.";
    LeaseReusedAfterUnknown, "lease-reused-after-unknown", "H28", "A queue keeps the lease of a claim whose outcome is unknown.";
    WaitMissesChanges, "wait-misses-changes", "H28", "A part waits for changes from now on, and not from its last look.";
    JobIsDueByEstimate, "job-is-due-by-estimate", "H28", "A job is due by the clock of its worker.";

    // Data that comes back from the past.
    FreshVotesAtOnce, "fresh-votes-at-once", "O1", "A restarted voter votes before it has heard the other voters.";
    FreshIgnoresNewerLog, "fresh-ignores-newer-log", "O1", "A restarted voter elects a candidate, although another voter has shown a newer log.";
    FreshWaitsFromItsStart, "fresh-waits-from-its-start", "O1", "A restarted voter counts its wait from its own start, and not from the majority.";
    NoTermLeap, "no-term-leap", "O2", "A restarted voter that has not heard all others votes in the next term.";
    CommitNotStored, "commit-not-stored", "O2", "A restarted node drops entries that it knew to be committed.";
    LateVoterGetsNoTime, "late-voter-gets-no-time", "O1", "The wait of a restarted voter ends although a voter has just connected.";
    FreshWaitsForEver, "fresh-waits-for-ever", "O3", "A restarted voter waits for a dead one without a limit.";
    SoleVoterDoesNotLook, "sole-voter-does-not-look", "O7", "A restarted sole voter serves beside later members.";
    SoleVoterDoesNotLeap, "sole-voter-does-not-leap", "O7", "A restarted sole voter leads a term that later members have used.";
    SoleVoterStaysLeader, "sole-voter-stays-leader", "O7", "A sole voter ignores the leader of later members.";
    RivalIsForgotten, "rival-is-forgotten", "O4", "A restored node serves once the other cluster has an outage.";
    ObserversAreRivals, "observers-are-rivals", "O4", "A restored node waits for the observers of the former cluster.";
    NoLockPause, "no-lock-pause", "O5", "A restored cluster grants locks at once.";
    RestoredLocksAge, "restored-locks-age", "O5", "The locks in a backup expire by its age.";
    InitIgnoresTheDate, "init-ignores-the-date", "O6", "Each `init` begins at the same revision.";
    InitHasNoTag, "init-has-no-tag", "O6", "Clients take an empty cluster for the successor of a lost one.";
    QuestionZeroIsAnswered, "question-zero-is-answered", "O6", "An empty cluster tells a client of the release before its high revision.";
}

#[cfg(feature = "mutants")]
static ARMED: AtomicUsize = AtomicUsize::new(NONE);
#[cfg(feature = "mutants")]
static HITS: AtomicU64 = AtomicU64::new(0);
#[cfg(feature = "mutants")]
const NONE: usize = usize::MAX;

/// Activates a mutant, or none, for all engines of the process, and resets the counter.
#[cfg(feature = "mutants")]
pub fn arm(mutant: Option<Mutant>) {
    ARMED.store(mutant.map_or(NONE, |mutant| mutant as usize), Ordering::SeqCst);
    HITS.store(0, Ordering::SeqCst);
}

/// Returns how often the active mutant has acted.
#[cfg(feature = "mutants")]
pub fn hits() -> u64 {
    HITS.load(Ordering::SeqCst)
}

/// Returns `true` if the mutant is active, and counts that as a hit. So the call has to be the last
/// condition.
#[cfg(feature = "mutants")]
#[inline]
pub(crate) fn is(mutant: Mutant) -> bool {
    let armed = is_armed(mutant);
    if armed {
        HITS.fetch_add(1, Ordering::Relaxed);
    }
    armed
}

/// Replaces a value if one of the mutants is active. It is on a line of its own after the correct
/// rule.
#[doc(hidden)]
#[macro_export]
macro_rules! mutate {
    ($value:ident, $($mutant:ident => $wrong:expr),+) => {
        $(let $value =
            $crate::mutants::mutated($value, $crate::mutants::Mutant::$mutant, || $wrong);)+
    };
}
pub use mutate;

/// Returns the correct value, or the wrong one if the mutant is active. It is a hit only if the two
/// differ.
#[inline]
pub fn mutated<T: PartialEq>(right: T, mutant: Mutant, wrong: impl FnOnce() -> T) -> T {
    if !is_armed(mutant) {
        return right;
    }
    let wrong = wrong();
    if wrong != right && is(mutant) { wrong } else { right }
}

/// The same as `is`, for the few mutants outside the core.
#[cfg(feature = "mutants")]
pub fn acts(mutant: Mutant) -> bool {
    is(mutant)
}

/// Returns `true` if the mutant is active, without counting a hit.
#[cfg(feature = "mutants")]
#[inline]
pub(crate) fn is_armed(mutant: Mutant) -> bool {
    ARMED.load(Ordering::Relaxed) == mutant as usize
}

#[cfg(not(feature = "mutants"))]
#[inline]
pub(crate) const fn is(_: Mutant) -> bool {
    false
}

#[cfg(not(feature = "mutants"))]
#[inline]
pub(crate) const fn is_armed(_: Mutant) -> bool {
    false
}

/// Returns `true` if each append may carry only one entry. Some mutants cause no harm as long as
/// the first entry of a leader is in the same batch as the entries before it.
#[inline]
pub(crate) fn want_small_batches() -> bool {
    is_armed(Mutant::CommitsOlderTerms) || is_armed(Mutant::TruncatesOnOverlap)
}

#[cfg(not(feature = "mutants"))]
const _: () = assert!(!is(Mutant::NoDedupe), "without the feature no code goes wrong");
#[cfg(not(feature = "mutants"))]
const _: () = assert!(!is(Mutant::EntryNotDurable), "nor does a driver of the core");
#[cfg(not(feature = "mutants"))]
const _: () = assert!(!is_armed(Mutant::NoDedupe), "and no way is cleared");
