//! Requests to nodes, and output of their state.

use std::format;
use std::string::{String, ToString};
use std::vec::Vec;

use core::time::Duration;

use super::World;
use crate::engine::Engine;
use crate::io::{Input, LockEntry, Read, Request};
use crate::script::{parse_span, print};
use crate::types::{
    Batch, ChainLink, Command, Expect, Expiry, KeyRange, LeaseId, MAX_OPERATIONS, MemberChange,
    MemberStatus, NodeId, Op, Placeholder, key_in_queue,
};

/// The timeout of all requests in scripts.
pub(super) const BUDGET: Duration = Duration::from_secs(2);

pub(crate) fn set(key: &str, value: &str) -> Command {
    Command::Set { key: key.to_string().into(), value: value.to_string().into() }
}

pub(crate) fn delete(key: &str) -> Command {
    Command::Delete { key: key.to_string().into() }
}

pub(crate) fn compare_and_set(key: &str, old: &str, new: &str) -> Command {
    let expect = if old == "-" { Expect::Absent } else { Expect::Value(old.to_string().into()) };
    Command::CompareAndSet { key: key.to_string().into(), expect, value: new.to_string().into() }
}

/// Returns an operation of a batch: `k=v` sets, `k=v~5s` lets the key expire, `k=v~#7` gives it a
/// lease, `n+5` adds, `-k` deletes, and `!k` checks that there is no such key.
pub(crate) fn operation(text: &str) -> Op {
    let (first, rest) = text.split_at(1);
    match (first, text.split_once('='), text.split_once('+')) {
        ("-", ..) => Op::delete(rest),
        ("!", ..) => Op::check(rest, Expect::Absent),
        (">", Some((prefix, value)), _) => Op::append(&prefix[1..], value),
        (_, None, None) if let Some((prefix, limit)) = text.split_once('<') => {
            let limit: u64 = limit.parse().expect("a number");
            Op::check_count(KeyRange::prefix(prefix), 0..=limit - 1)
        }
        (_, Some((key, value)), _) => match value.split_once('~') {
            None => Op::set(key, value),
            Some((value, end)) => Op::set(key, value).expires(match end.strip_prefix('#') {
                Some(lease) => Expiry::Lease(LeaseId(lease.parse().expect("a number"))),
                None => parse_span(end).into(),
            }),
        },
        (_, _, Some((key, by))) => Op::add(key, by.parse().expect("a number")),
        _ => panic!("no such operation: {text}"),
    }
}

/// The queue of the lock `l`.
const QUEUE: &str = "lock/1/l/";

impl World {
    /// Sends a request to a node, and runs all nodes until nothing more happens.
    fn ask(&mut self, name: &str, request: Request) {
        let at = self.node(name).at;
        self.engines.ask(at, request, BUDGET);
        self.run();
    }

    pub(crate) fn set_expiring(&mut self, name: &str, count: usize, ttl: Duration) {
        let at = self.node(name).at;
        let ops: Vec<Op> =
            (0..count).map(|key| Op::set(format!("e{key}"), "").expires(ttl)).collect();
        for batch in ops.chunks(MAX_OPERATIONS) {
            self.engines.ask(at, Request::Batch(batch.to_vec().into()), BUDGET);
        }
        self.run();
    }

    pub(crate) fn write(&mut self, name: &str, command: Command) {
        self.ask(name, Request::Write(command));
    }

    /// Writes again and again, without letting time pass.
    pub(crate) fn stream(&mut self, name: &str, count: usize) {
        let at = self.node(name).at;
        for _ in 0..count {
            self.engines.ask(at, Request::Write(set("k", "v")), BUDGET);
            self.exchange();
        }
    }

    pub(crate) fn batch(&mut self, name: &str, operations: &[&str]) {
        let operations: Vec<Op> = operations.iter().map(|text| operation(text)).collect();
        self.ask(name, Request::Batch(operations.into()));
    }

    pub(crate) fn lease(&mut self, name: &str, handle: u64, ttl: Duration) {
        self.ask(name, Request::Lease { handle, ttl });
    }

    pub(crate) fn end_lease(&mut self, name: &str, handle: u64) {
        self.ask(name, Request::EndLease { handle });
    }

    pub(crate) fn lock(&mut self, name: &str, handle: u64, ttl: Duration) {
        let (queue, own) = (QUEUE.into(), name.to_string().into());
        self.ask(
            name,
            Request::Lock(LockEntry { handle, ttl, queue, name: own, only_if_free: false }.into()),
        );
    }

    pub(crate) fn unlock(&mut self, name: &str, handle: u64, token: u64) {
        self.ask(
            name,
            Request::Unlock(handle, key_in_queue(QUEUE.as_bytes(), LeaseId(token)), token),
        );
    }

    pub(crate) fn spare(&mut self, name: &str, handle: u64) {
        self.ask(name, Request::SpareLeases([handle].into()));
    }

    pub(crate) fn chain(&mut self, name: &str, link: ChainLink, key: &str, value: &str) {
        let expect = if link.position == 0 { Expect::Absent } else { Expect::Revision(0) };
        let batch = Batch::from(Op::set(key, value).only_if(expect));
        self.ask(name, Request::Batch(batch.with_placeholder(Placeholder::Predecessor(link))));
    }

    pub(crate) fn ttl(&mut self, name: &str, key: &str) {
        self.ask(name, Request::View);
        let left = self.view.take().and_then(|view| view.expires_in(key.as_bytes()));
        self.say(left.map_or_else(
            || format!("{name} knows no end of {key}"),
            |left| format!("{name} lets {key} live for {left:?}"),
        ));
    }

    pub(crate) fn get(&mut self, name: &str, key: &str, read: Read) {
        self.ask(name, Request::Get { key: key.to_string().into(), read });
    }

    pub(crate) fn snapshot(&mut self, name: &str) {
        self.ask(name, Request::Snapshot);
    }

    pub(crate) fn backup(&mut self, name: &str, read: Read) {
        self.ask(name, Request::Backup { read });
    }

    pub(crate) fn transfer(&mut self, name: &str, to: &str) {
        let to = (to != "-").then(|| NodeId::new(to).expect("a good name"));
        self.ask(name, Request::TransferLeadership { to });
    }

    pub(crate) fn change(&mut self, name: &str, what: &[&str]) {
        let member = |text: &&str| text.parse().expect("a member");
        let node = |text: &&str| NodeId::new(text).expect("a good name");
        let change = match what {
            ["reconfigure", members @ ..] => {
                MemberChange::Reconfigure { members: members.iter().map(member).collect() }
            }
            ["add", new] => MemberChange::AddLearner { member: member(new) },
            ["promote", who] => MemberChange::Promote { node: node(who) },
            ["remove", who] => MemberChange::Remove { node: node(who) },
            ["address", who, at] => MemberChange::UpdateAddress {
                node: node(who),
                address: at.parse().expect("an address"),
            },
            other => panic!("no such change: {other:?}"),
        };
        self.ask(name, Request::ChangeMembers { change });
    }

    pub(crate) fn init(&mut self, name: &str) {
        self.ask(name, Request::Init);
    }

    pub(crate) fn recover(&mut self, name: &str) {
        self.ask(name, Request::Recover);
    }

    pub(crate) fn renew(&mut self, name: &str) {
        self.ask(name, Request::RenewLinks);
    }

    pub(crate) fn stop(&mut self, name: &str) {
        self.ask(name, Request::Stop);
    }

    pub(crate) fn listen(&mut self, name: &str) {
        self.process(name).inbox.push(Input::Listen { changes: true });
    }

    pub(crate) fn status(&mut self, name: &str) {
        let line = match self.engine(name) {
            Some(engine) => print::status(&engine.status()),
            None => format!("{name} is down"),
        };
        self.say(line);
    }

    pub(crate) fn membership(&mut self, name: &str) {
        let status = self.engine(name).expect("a node that runs").status();
        let member = |member: &MemberStatus| {
            let seat = if member.seat.is_some() { "" } else { ", empty" };
            format!("{}={} ({}{seat})", member.node_id, member.address, member.part)
        };
        let members: Vec<String> = status.members.iter().map(member).collect();
        self.say(format!("{name} knows {}", members.join(" ")));
    }

    pub(crate) fn standing(&mut self, name: &str) {
        let line = match self.engine(name) {
            Some(engine) => format!("{name} {:?}", engine.status().standing),
            None => format!("{name} is down"),
        };
        self.say(line);
    }

    pub(crate) fn explain(&mut self, nodes: &[&str]) {
        let mut statuses = Vec::new();
        self.each(nodes, |world, name| statuses.extend(world.engine(name).map(Engine::status)));
        self.say(crate::explain::explain(&statuses).to_string());
    }
}
