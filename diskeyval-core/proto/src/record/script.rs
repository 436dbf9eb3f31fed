//! Turns the end of a full recording into a conversation script (`tests/scripts.md`).
//!
//! The script has the consensus of one node and nothing else. The node is `n1` and the other voters
//! are `n2` and so on; terms and indexes are renumbered; entries are empty, and writes set `k` to
//! `v`. First, messages bring a fresh node to the state before those turns. Then it gets the inputs
//! of the recorded node.
//!
//! With the real state of the node, a script would be long and would contain secrets.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::time::Duration;

use super::rules::voters;
use super::{BadRecording, Recorder, Replay, Step, micros};
use crate::config::MAX_FRAME;
use crate::engine::Engine;
use crate::identity::Identity;
use crate::io::{DiskOp, Effect, Input};
use crate::raft::{DurableMessage, LeaderMessage, Raft, Received};
use crate::transport::{Frame, FrameDecoder};
use crate::types::{ConnId, EntryId, Index, Instant, NodeId, OpId, RaftRole, StorageKind, Term};

/// The command `alone` leaves a node with a log up to this index, in term 1.
pub(crate) const ALONE_UP_TO: u64 = 100;

/// The term that the script gives to the first entry of the recorded log. The term before it is
/// needed for an election.
const FIRST_TERM: u64 = 3;

/// How many committed entries of the recorded log the script has.
const COMMITTED: u64 = 8;

/// The command for a broken link that releases the node.
const LOSE_LEADER: &str = "lose-leader n1";

/// Returns the commands of a script with `turns` turns, up to the turn `last`. `replay` has not
/// begun.
///
/// # Errors
/// The file is damaged, or the node was no voter among others in those turns.
pub fn to_script(mut replay: Replay<'_>, last: u64, turns: u64) -> Result<String, BadRecording> {
    let mut writer = Writer::default();
    let mut broken = None;
    while replay.turns() < last {
        if writer.script.is_none() && replay.turns() >= last.saturating_sub(turns) {
            let silence =
                writer.now.since(writer.last_message_at[usize::from(replay.engine().is_leader())]);
            writer.script = Script::begin(&replay, silence);
        }
        match replay.step_with(&mut writer)? {
            Step::Over { .. } => break,
            Step::Broken(rule) => broken = Some(rule.rule),
            Step::Matches | Step::Differs(_) => {}
        }
    }
    let why = "in its last turns the node was not one of several voters, and a script has only \
               their consensus";
    let mut script = writer.script.ok_or_else(|| BadRecording::new(why))?;
    script.pass_time();
    let about = match broken {
        Some(rule) => format!("# The last turns of a recorded node, which broke rule {rule}."),
        None => "# The last turns of a recorded node.".into(),
    };
    Ok(format!("{about}\n\n{}\n---\n", script.lines.join("\n")))
}

/// Follows the turns of a replay.
#[derive(Default)]
struct Writer {
    conns: BTreeMap<ConnId, (NodeId, FrameDecoder)>,
    syncs: BTreeSet<OpId>,
    now: Instant,
    /// When a leader last sent something, and when a follower did.
    last_message_at: [Instant; 2],
    script: Option<Script>,
}

struct Script {
    lines: Vec<String>,
    /// The other voters.
    peers: Vec<NodeId>,
    /// The recorded entry that follows the log of `alone`.
    base: EntryId,
    /// Time that has passed since the last line.
    passed: Duration,
    /// After the last turn: the last entry, and the number of pre-votes.
    last: EntryId,
    pre_votes: u64,
    /// After the last turn: a broken link has released the node.
    is_released: bool,
    /// The disk is held while the recorded one syncs.
    is_held: bool,
    /// The number of lines before this turn.
    before_turn: usize,
}

impl Script {
    fn begin(replay: &Replay<'_>, silence: Duration) -> Option<Script> {
        let (engine, settings) = (replay.engine(), replay.settings());
        let (raft, _) = engine.consensus().filter(|_| engine.is_member())?;
        let mut peers = voters(raft).into_iter().next()?;
        peers.remove(peers.iter().position(|id| *id == settings.node_id)?);
        let index =
            Index(raft.commit().0.saturating_sub(COMMITTED).max(1)).max(raft.log().base().index);
        let base = EntryId { index, term: raft.log().term(index).filter(|_| !peers.is_empty())? };
        let lines = alloc::vec![
            format!("cluster {}", peers.len() + 1),
            format!("option election_timeout {}", settings.election_timeout.as_millis()),
            format!("option heartbeat {}", settings.heartbeat.as_millis()),
        ];
        let (last, pre_votes) = (raft.log().last(), engine.metrics().pre_votes_started);
        let mut script = Script {
            lines,
            peers,
            base,
            passed: Duration::ZERO,
            last,
            pre_votes,
            is_released: raft.is_released(),
            is_held: false,
            before_turn: 0,
        };
        let has_disk = settings.storage == StorageKind::Disk;
        script.lines.extend(has_disk.then(|| "disk".into()));
        script.push_line("alone n1".into());
        script.set_up(raft, &settings.node_id);
        match raft.role() {
            RaftRole::Follower | RaftRole::Leader => {
                script.passed = silence.min(settings.election_timeout)
            }
            RaftRole::PreCandidate => {
                script.passed = settings.election_timeout;
                script.push_line("time-out n1".into());
            }
            RaftRole::Candidate => {}
        }
        script.pass_time();
        script.lines.extend(script.is_released.then(|| LOSE_LEADER.into()));
        script.push_line("---\n".into());
        Some(script)
    }

    /// Brings the node to the log, term, vote and role of the recorded one.
    fn set_up(&mut self, raft: &Raft, own: &NodeId) {
        let (term, commit, log) = (self.term(raft.term()), self.index(raft.commit()), raft.log());
        let terms =
            (self.base.index.0..=log.last().index.0).filter_map(|index| log.term(Index(index)));
        let (earlier, current): (Vec<u64>, Vec<u64>) =
            terms.map(|of| self.term(of)).partition(|of| *of < term);
        let end = ALONE_UP_TO + earlier.len() as u64;
        let prev = format!("{end}@{}", earlier.last().unwrap_or(&1));
        if let Some(last) = earlier.last() {
            let (commit, entries) = (commit.min(end), entries(&earlier));
            self.push_line(format!(
                "tell n2 append t{last} prev={ALONE_UP_TO}@1 commit={commit} entries={entries}"
            ));
        }
        let leader = raft.leader().and_then(|leader| self.name(leader));
        match raft.vote().map(|vote| (vote == own, self.name(vote))) {
            Some((true, _)) => {
                self.push_line(format!(
                    "tell n2 heartbeat t{} commit={} round=0",
                    term - 1,
                    commit.min(end)
                ));
                self.push_line(format!("tell n2 timeout-now t{}", term - 1));
            }
            Some((_, Some(candidate))) => self.push_line(format!(
                "tell {candidate} vote-request t{term} last={prev} handed over"
            )),
            _ => self.push_line(format!("tell n2 vote t{term} refused")),
        }
        if raft.is_leader() {
            (0..self.peers.len().div_ceil(2)).for_each(|index| {
                self.push_line(format!("tell n{} vote t{term} granted", index + 2))
            });
            self.write(current.len().saturating_sub(1) as u64);
            for (index, peer) in self.peers.clone().iter().enumerate() {
                let matched =
                    raft.progress(peer).map_or(0, |progress| self.index(progress.matched));
                if matched > ALONE_UP_TO {
                    self.push_line(format!(
                        "tell n{} appended t{term} matched={matched}",
                        index + 2
                    ));
                }
            }
        } else if leader.is_some() || !current.is_empty() {
            let (leader, entries) = (leader.as_deref().unwrap_or("n2"), entries(&current));
            self.push_line(format!(
                "tell {leader} append t{term} prev={prev} commit={commit} entries={entries}"
            ));
        }
    }

    fn name(&self, peer: &NodeId) -> Option<String> {
        self.peers.iter().position(|other| other == peer).map(|index| format!("n{}", index + 2))
    }

    fn term(&self, term: Term) -> u64 {
        term.0.saturating_add(FIRST_TERM).saturating_sub(self.base.term.0).max(1)
    }

    fn index(&self, index: Index) -> u64 {
        index.0.saturating_add(ALONE_UP_TO + 1).saturating_sub(self.base.index.0)
    }

    fn entry(&self, entry: EntryId) -> String {
        format!("{}@{}", self.index(entry.index), self.term(entry.term))
    }

    fn pass_time(&mut self) {
        let passed = micros(self.passed);
        self.passed -= Duration::from_micros(passed);
        self.lines.extend((passed > 0).then(|| format!("advance {passed}us")));
    }

    fn push_line(&mut self, line: String) {
        self.pass_time();
        self.lines.push(line);
    }

    fn write(&mut self, count: u64) {
        if count > 0 {
            self.push_line(format!("write n1 {count}"));
        }
    }

    fn push_message(&mut self, peer: &NodeId, message: &Received) {
        let (Some(name), term) = (self.name(peer), self.term(message.term())) else { return };
        let text = match message {
            Received::LeaderMessage(LeaderMessage::Append(append), all) => {
                // The script has no entries before its base.
                let skipped =
                    usize::try_from(self.base.index.0.saturating_sub(append.prev.index.0))
                        .unwrap_or(usize::MAX);
                let prev = self.entry(if skipped > 0 { self.base } else { append.prev });
                let terms: Vec<u64> =
                    all.iter().skip(skipped).map(|entry| self.term(entry.term)).collect();
                format!(
                    "append t{term} prev={prev} commit={} entries={}",
                    self.index(append.commit),
                    entries(&terms)
                )
            }
            Received::LeaderMessage(LeaderMessage::Commit { commit, .. }, _) => {
                format!("commit t{term} {}", self.index(*commit))
            }
            Received::LeaderMessage(LeaderMessage::Stored { index, .. }, _) => {
                format!("stored t{term} {}", self.index(*index))
            }
            Received::LeaderMessage(LeaderMessage::Heartbeat(heartbeat), _) => {
                format!(
                    "heartbeat t{term} commit={} round={}",
                    self.index(heartbeat.commit),
                    heartbeat.round
                )
            }
            Received::LeaderMessage(LeaderMessage::TimeoutNow { .. }, _) => {
                format!("timeout-now t{term}")
            }
            Received::DurableMessage(DurableMessage::VoteRequest(request)) => {
                let (pre, handed) = (
                    if request.pre { "pre-" } else { "" },
                    if request.handed_over { " handed over" } else { "" },
                );
                format!("{pre}vote-request t{term} last={}{handed}", self.entry(request.last))
            }
            Received::DurableMessage(DurableMessage::VoteReply { pre, granted, .. }) => {
                format!(
                    "{}vote t{term} {}",
                    if *pre { "pre-" } else { "" },
                    if *granted { "granted" } else { "refused" }
                )
            }
            Received::DurableMessage(DurableMessage::Appended { matched, .. }) => {
                format!("appended t{term} matched={}", self.index(*matched))
            }
            Received::DurableMessage(DurableMessage::Conflict { probed, hint, .. }) => {
                format!(
                    "conflict t{term} probed={} hint={}",
                    self.index(*probed),
                    self.entry(*hint)
                )
            }
            // The script has no reads, and so no rounds.
            Received::DurableMessage(DurableMessage::Confirmed { .. }) => {
                format!("confirmed t{term} round=0")
            }
            Received::LeaderMessage(
                LeaderMessage::Snapshot(_) | LeaderMessage::Offer { .. },
                _,
            )
            | Received::DurableMessage(DurableMessage::Received { .. }) => {
                return self.push_line(format!(
                    "# Left out: a message of {name} about a snapshot or a reset."
                ));
            }
        };
        self.push_line(format!("tell {name} {text}"));
    }
}

/// Returns the terms of entries as `2*t3,1*t4`, or `-` for none.
fn entries(terms: &[u64]) -> String {
    let runs: Vec<String> =
        terms.chunk_by(u64::eq).map(|run| format!("{}*t{}", run.len(), run[0])).collect();
    if runs.is_empty() { "-".to_string() } else { runs.join(",") }
}

impl Recorder for Writer {
    fn begin(&mut self, now: Instant) {
        let passed = now.since(core::mem::replace(&mut self.now, now));
        if let Some(script) = &mut self.script {
            script.passed += passed;
            script.before_turn = script.lines.len();
        }
    }

    fn input(&mut self, input: &Input) {
        match input {
            Input::Opened { conn, who: Identity::Node(peer), .. } => {
                self.conns.insert(*conn, (peer.clone(), FrameDecoder::new(MAX_FRAME)));
            }
            Input::Closed { conn, .. } => _ = self.conns.remove(conn),
            Input::Received { conn, bytes } => {
                let Some((peer, decoder)) = self.conns.get_mut(conn) else { return };
                decoder.push(bytes.clone());
                while let Ok(Some(body)) = decoder.next() {
                    let Ok(Frame::Raft(message)) = Frame::parse(&body) else { continue };
                    self.last_message_at
                        [usize::from(matches!(message, Received::DurableMessage(_)))] = self.now;
                    self.script.iter_mut().for_each(|script| script.push_message(peer, &message));
                }
            }
            Input::Disk { op, .. } if self.syncs.remove(op) => {
                if let Some(script) = self.script.as_mut().filter(|script| script.is_held) {
                    script.push_line("release-disk n1".into());
                    (script.is_held, script.before_turn) = (false, script.lines.len());
                    script.push_line("run".into());
                }
            }
            _ => {}
        }
    }

    fn effect(&mut self, effect: &Effect) {
        match effect {
            Effect::Disk { op, what: DiskOp::Sync { .. } } => _ = self.syncs.insert(*op),
            Effect::Close { conn, .. } => _ = self.conns.remove(conn),
            _ => {}
        }
    }

    fn end(&mut self, engine: &Engine) {
        let (Some(script), Some((raft, _))) = (&mut self.script, engine.consensus()) else {
            return;
        };
        let (last, pre_votes) = (raft.log().last(), engine.metrics().pre_votes_started);
        if !core::mem::replace(&mut script.is_released, raft.is_released()) && script.is_released {
            script.push_line(LOSE_LEADER.into());
        }
        // A released follower asks for pre-votes by itself.
        if core::mem::replace(&mut script.pre_votes, pre_votes) < pre_votes
            && raft.role() != RaftRole::Follower
        {
            script.push_line("time-out n1".into());
        }
        let before = core::mem::replace(&mut script.last, last);
        if raft.is_leader() {
            // A new leader appends its first entry by itself.
            script.write(
                last.index.0.saturating_sub(before.index.0 + u64::from(before.term != last.term)),
            );
        }
        if !self.syncs.is_empty() && !core::mem::replace(&mut script.is_held, true) {
            let waits = script
                .lines
                .get(script.before_turn)
                .is_some_and(|line| line.starts_with("advance"));
            script.lines.insert(script.before_turn + usize::from(waits), "hold-disk n1".into());
        }
    }
}
