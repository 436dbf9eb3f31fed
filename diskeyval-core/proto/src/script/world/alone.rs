//! One node whose peers are played by the script.

use std::format;
use std::vec::Vec;

use core::time::Duration;

use bytes::BytesMut;

use super::World;
use crate::io::{Input, Request};
use crate::raft::{Append, DurableMessage, Heartbeat, LeaderMessage, Outgoing, VoteRequest};
use crate::transport::wire::write_raft;
use crate::types::{Entry, EntryId, Index, Payload, Term};

/// The command `alone` leaves a node with a log up to this index, in term 1.
const ALONE_UP_TO: u64 = 100;

impl World {
    /// Starts all nodes, lets `name` follow another one up to a fixed entry, and freezes the
    /// others. Its election timer is as late as it can be, and its links never time out.
    pub(crate) fn alone(&mut self, name: &str) {
        let others: Vec<_> = self.nodes.keys().filter(|other| *other != name).cloned().collect();
        let seen = self.lines.len();
        self.options.push(("rpc_timeout".into(), 3_600_000));
        for (other, node) in &mut self.nodes {
            node.jitter = Some(if *other == others[0] { 0 } else { 1000 });
        }
        self.alone = Some(name.into());
        self.each(&[], World::start);
        self.elect(&others[0]);
        self.advance(Duration::from_millis(100));
        others.iter().for_each(|other| self.freeze(other));
        let last = self.engine(name).expect("it runs").vitals().last;
        let (prev, commit) = (format!("prev={last}"), format!("commit={ALONE_UP_TO}"));
        self.tell(
            &others[0],
            &[
                "append",
                "t1",
                &prev,
                &commit,
                &format!("entries={}*t1", ALONE_UP_TO - last.index.0),
            ],
        );
        self.lines.truncate(seen);
    }

    /// Gives the node that is alone a message of a peer, written as in a conversation.
    pub(crate) fn tell(&mut self, peer: &str, words: &[&str]) {
        let name = self.alone.clone().expect("a node is alone");
        let engine = self.engine(&name).expect("it runs");
        let (log, configuration) =
            (engine.status().cluster_id.expect("a cluster"), engine.members_at());
        let number = |text: &str| text.trim_start_matches('t').parse::<u64>().expect("a number");
        let field = |key: &str| {
            words.iter().find_map(|word| word.strip_prefix(key)?.strip_prefix('=')).expect(key)
        };
        let index = |key: &str| Index(number(field(key)));
        let entry = |key: &str| {
            let (index, term) = field(key).split_once('@').expect("INDEX@TERM");
            EntryId::new(number(index), number(term))
        };
        let (kind, term) = (words[0], Term(number(words[1])));
        let (pre, mut entries) = (kind.starts_with("pre-"), Vec::new());
        let message = match kind.trim_start_matches("pre-") {
            "append" => {
                for (count, term) in
                    field("entries").split(',').filter_map(|run| run.split_once('*'))
                {
                    let bytes = Entry::new(Term(number(term)), Payload::Noop).bytes;
                    entries.extend((0..number(count)).map(|_| bytes.clone()));
                }
                let append = Append {
                    term,
                    log,
                    configuration,
                    prev: entry("prev"),
                    commit: index("commit"),
                };
                Outgoing::LeaderMessage(LeaderMessage::Append(append), entries.len())
            }
            "commit" => Outgoing::LeaderMessage(
                LeaderMessage::Commit { term, commit: Index(number(words[2])) },
                0,
            ),
            "stored" => Outgoing::LeaderMessage(
                LeaderMessage::Stored { term, index: Index(number(words[2])) },
                0,
            ),
            "heartbeat" => {
                let (commit, round) = (index("commit"), index("round").0);
                let heartbeat = Heartbeat {
                    term,
                    configuration,
                    commit,
                    round,
                    compare_at: Index(0),
                    verdict: None,
                };
                Outgoing::LeaderMessage(LeaderMessage::Heartbeat(heartbeat), 0)
            }
            "timeout-now" => Outgoing::LeaderMessage(LeaderMessage::TimeoutNow { term }, 0),
            "vote-request" => {
                let (last, handed_over) = (entry("last"), words.contains(&"handed"));
                Outgoing::DurableMessage(DurableMessage::VoteRequest(VoteRequest {
                    term,
                    pre,
                    last,
                    handed_over,
                    configuration,
                }))
            }
            "vote" => Outgoing::DurableMessage(DurableMessage::VoteReply {
                term,
                pre,
                granted: words[2] == "granted",
            }),
            "appended" => Outgoing::DurableMessage(DurableMessage::Appended {
                term,
                matched: index("matched"),
            }),
            "conflict" => Outgoing::DurableMessage(DurableMessage::Conflict {
                term,
                probed: index("probed"),
                hint: entry("hint"),
            }),
            "confirmed" => Outgoing::DurableMessage(DurableMessage::Confirmed {
                term,
                round: index("round").0,
                compared: None,
            }),
            other => panic!("no such message: {other}"),
        };
        let Some((conn, _)) = self.conns(&name).into_iter().find(|(_, to)| to == peer) else {
            return self.say(format!("{peer} has no link to {name}"));
        };
        let mut bytes = BytesMut::new();
        write_raft(&mut bytes, message, entries.iter());
        self.process(&name).inbox.push(Input::Received { conn, bytes: bytes.freeze() });
        self.exchange();
    }

    /// Writes so often in one turn.
    pub(crate) fn write_at_once(&mut self, name: &str, count: usize) {
        let at = self.node(name).at;
        for _ in 0..count {
            self.engines.ask(at, Request::Write(super::set("k", "v")), super::requests::BUDGET);
        }
        self.exchange();
    }

    /// Returns the full recording of the latest process run of a node.
    pub(crate) fn recording(&mut self, name: &str) -> Vec<u8> {
        let (recorder, mut file) = self.node(name).recorder.clone().expect("it has started");
        crate::record::pack(&recorder.finish(), &mut file);
        file
    }
}
