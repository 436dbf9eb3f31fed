//! Where the time of requests and of disk operations goes. Times are in microseconds.

use alloc::collections::VecDeque;

use super::{DiskNote, DiskWork, RequestKind, Requests, Verdict};
use crate::io::{Answer, DiskOp, Request};
use crate::types::{Error, OpId};

/// The disk operations that are under way. They end in their order.
#[derive(Clone, Debug, Default)]
pub(super) struct DiskClock {
    under_way: VecDeque<(OpId, DiskWork, u64, u64)>,
    /// For how long there was one, up to `since`.
    busy: u64,
    since: u64,
    /// When the latest finished fsyncs began, and `busy` at their end.
    syncs: VecDeque<(u64, u64)>,
}

/// How many fsyncs are remembered. A request that has seen more has not waited for the disk.
const SYNCS: usize = 64;

impl DiskClock {
    fn busy_at(&self, now: u64) -> u64 {
        self.busy + if self.under_way.is_empty() { 0 } else { now.saturating_sub(self.since) }
    }

    pub(super) fn begin(&mut self, op: OpId, what: &DiskOp, now: u64) {
        let (work, size) = match what {
            DiskOp::List => (DiskWork::List, 0),
            DiskOp::Create { size, .. } => (DiskWork::Create, *size),
            DiskOp::Write { parts, .. } => {
                (DiskWork::Write, parts.iter().map(|part| part.len() as u64).sum())
            }
            DiskOp::Sync { .. } => (DiskWork::Sync, 0),
            DiskOp::Read { len, .. } => (DiskWork::Read, *len as u64),
            DiskOp::Remove { .. } => (DiskWork::Remove, 0),
            DiskOp::SetAside { .. } => (DiskWork::SetAside, 0),
        };
        (self.busy, self.since) = (self.busy_at(now), now);
        self.under_way.push_back((op, work, size, now));
    }

    pub(super) fn end(&mut self, op: OpId, is_ok: bool, now: u64) -> Option<DiskNote> {
        (self.busy, self.since) = (self.busy_at(now), now);
        let place = self.under_way.iter().position(|(other, ..)| *other == op)?;
        let (_, work, size, began) = self.under_way.remove(place)?;
        if work == DiskWork::Sync {
            if self.syncs.len() == SYNCS {
                self.syncs.pop_front();
            }
            self.syncs.push_back((began, self.busy));
        }
        Some(DiskNote {
            work,
            size,
            took: now - began,
            verdict: if is_ok { Verdict::Ok } else { Verdict::Refused },
        })
    }

    /// Returns the operation that all others wait for.
    pub(super) fn waiting(&self, now: u64) -> Option<DiskNote> {
        let &(_, work, size, began) = self.under_way.front()?;
        Some(DiskNote { work, size, took: now.saturating_sub(began), verdict: Verdict::Waiting })
    }

    /// Returns for how long a write has waited for this disk.
    fn share_of(&self, begun: &Begun, verdict: Verdict, now: u64) -> u64 {
        let first = self.syncs.partition_point(|(began, _)| *began < begun.at);
        match self.syncs.get(first) {
            Some(_) if first == 0 && self.syncs.len() == SYNCS => 0,
            Some((_, busy)) => busy.saturating_sub(begun.disk_busy),
            // The disks of the others were quicker.
            None if verdict == Verdict::Ok => 0,
            None => self.busy_at(now).saturating_sub(begun.disk_busy),
        }
    }
}

/// The beginning of requests.
#[derive(Clone, Copy, Debug)]
pub(super) struct Begun {
    kind: RequestKind,
    size: u32,
    at: u64,
    queued: u64,
    disk_busy: u64,
}

impl Begun {
    pub(super) fn of_client(size: usize, disk: &DiskClock, now: u64) -> Begun {
        let size = u32::try_from(size).unwrap_or(u32::MAX);
        Begun { kind: RequestKind::ClientWrite, size, at: now, queued: 0, disk_busy: disk.busy_at(now) }
    }

    /// Returns `true` if one note can stand for both.
    pub(super) fn is_like(&self, other: &Begun) -> bool {
        (self.kind, self.at) == (other.kind, other.at)
    }

    pub(super) fn end(&self, count: u32, verdict: Verdict, disk: &DiskClock, now: u64) -> Requests {
        let Begun { kind, size, at, queued, .. } = *self;
        let took = now.saturating_sub(at);
        let disk = if kind == RequestKind::Read { 0 } else { disk.share_of(self, verdict, now).min(took) };
        Requests { kind, count, verdict, key: [0; 4], size, queued, disk, majority: took - disk }
    }
}

/// The reads and writes of the program that have no answer yet. Tickets ascend.
#[derive(Clone, Debug, Default)]
pub(super) struct Open {
    groups: VecDeque<Group>,
}

/// Requests of one kind and turn with consecutive tickets.
#[derive(Clone, Debug)]
struct Group {
    first: u64,
    last: u64,
    open: u32,
    begun: Begun,
}

impl Open {
    #[inline]
    pub(super) fn ask(&mut self, ticket: u64, request: &Request, queued: u64, disk: &DiskClock, now: u64) {
        let kind = match request {
            Request::Write(_) | Request::Batch(_) => RequestKind::Write,
            Request::Get { .. }
            | Request::Scan { .. }
            | Request::ViewOf { .. }
            | Request::ViewWith { .. } => RequestKind::Read,
            _ => return,
        };
        match self.groups.back_mut() {
            Some(group) if ticket <= group.last => {}
            Some(group) if (group.last + 1, group.begun.kind, group.begun.at) == (ticket, kind, now) => {
                group.last = ticket;
                group.open += 1;
            }
            _ => {
                let size = match request {
                    Request::Write(command) => command.payload(),
                    Request::Batch(batch) => batch.size(),
                    Request::Get { key, .. } => key.len(),
                    _ => 0,
                };
                let begun = Begun { kind, queued, ..Begun::of_client(size, disk, now) };
                self.groups.push_back(Group { first: ticket, last: ticket, open: 1, begun });
            }
        }
    }

    /// Returns the beginning of a request that is answered.
    #[inline]
    pub(super) fn answered(&mut self, ticket: u64) -> Option<Begun> {
        let is_oldest = ticket <= self.groups.front()?.last;
        let place = if is_oldest { 0 } else { self.groups.partition_point(|group| group.last < ticket) };
        let group = self.groups.get_mut(place).filter(|group| group.first <= ticket)?;
        let begun = group.begun;
        group.open -= 1;
        if group.open == 0 {
            self.groups.remove(place);
        }
        Some(begun)
    }

    /// Returns the requests that have waited longest.
    pub(super) fn waiting(&self, disk: &DiskClock, now: u64) -> Option<Requests> {
        self.groups.front().map(|group| group.begun.end(group.open, Verdict::Waiting, disk, now))
    }
}

#[inline]
pub(super) fn verdict(answer: &Answer) -> Verdict {
    match answer {
        Answer::Written(Err(error))
        | Answer::Batched(Err(error))
        | Answer::Read(Err(error))
        | Answer::Viewed(Err(error))
        | Answer::Scanned(Err(error)) => {
            if matches!(error, Error::Unknown(_)) {
                Verdict::Unknown
            } else {
                Verdict::Refused
            }
        }
        _ => Verdict::Ok,
    }
}
