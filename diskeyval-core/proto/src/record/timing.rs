//! Measures how long requests and disk operations take, and what the requests wait for.

use alloc::collections::VecDeque;

use super::{DiskNote, DiskWork, Micros, RequestKind, Requests, Verdict};
use crate::io::{Answer, DiskOp, Request};
use crate::types::{Error, OpId, Ticket};

/// A disk operation that has not ended.
#[derive(Clone, Copy, Debug)]
struct DiskStart {
    op: OpId,
    work: DiskWork,
    size: u64,
    began: Micros,
}

/// Measures disk operations. They end in the order in which they began.
#[derive(Clone, Debug, Default)]
pub(super) struct DiskTimer {
    in_flight: VecDeque<DiskStart>,
    /// The time with an operation in flight, up to `since`.
    busy: Micros,
    since: Micros,
    /// When the latest finished fsyncs began, and `busy` at their end.
    syncs: VecDeque<(Micros, Micros)>,
}

/// How many fsyncs are remembered. A request that has seen more has not waited for the disk.
const MAX_SYNCS: usize = 64;

impl DiskTimer {
    fn busy_at(&self, now: Micros) -> Micros {
        self.busy + if self.in_flight.is_empty() { 0 } else { now.saturating_sub(self.since) }
    }

    pub(super) fn begin(&mut self, op: OpId, what: &DiskOp, now: Micros) {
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
        self.in_flight.push_back(DiskStart { op, work, size, began: now });
    }

    pub(super) fn end(&mut self, op: OpId, is_ok: bool, now: Micros) -> Option<DiskNote> {
        (self.busy, self.since) = (self.busy_at(now), now);
        let index = self.in_flight.iter().position(|start| start.op == op)?;
        let DiskStart { work, size, began, .. } = self.in_flight.remove(index)?;
        if work == DiskWork::Sync {
            if self.syncs.len() == MAX_SYNCS {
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
    pub(super) fn waiting(&self, now: Micros) -> Option<DiskNote> {
        let &DiskStart { work, size, began, .. } = self.in_flight.front()?;
        Some(DiskNote { work, size, took: now.saturating_sub(began), verdict: Verdict::Waiting })
    }

    /// Returns for how long a write has waited for this disk.
    fn wait_of(&self, start: &RequestStart, verdict: Verdict, now: Micros) -> Micros {
        let first = self.syncs.partition_point(|(began, _)| *began < start.at);
        match self.syncs.get(first) {
            Some(_) if first == 0 && self.syncs.len() == MAX_SYNCS => 0,
            Some((_, busy)) => busy.saturating_sub(start.disk_busy),
            // The disks of other members were faster.
            None if verdict == Verdict::Ok => 0,
            None => self.busy_at(now).saturating_sub(start.disk_busy),
        }
    }
}

/// The state at the beginning of one request, or of a group of requests.
#[derive(Clone, Copy, Debug)]
pub(super) struct RequestStart {
    kind: RequestKind,
    size: u32,
    at: Micros,
    queued: Micros,
    disk_busy: Micros,
}

impl RequestStart {
    pub(super) fn of_client(size: usize, disk: &DiskTimer, now: Micros) -> RequestStart {
        let size = u32::try_from(size).unwrap_or(u32::MAX);
        RequestStart {
            kind: RequestKind::ClientWrite,
            size,
            at: now,
            queued: 0,
            disk_busy: disk.busy_at(now),
        }
    }

    /// Returns `true` if one note can stand for both.
    pub(super) fn is_same_group(&self, other: &RequestStart) -> bool {
        (self.kind, self.at) == (other.kind, other.at)
    }

    pub(super) fn end(
        &self,
        count: u32,
        verdict: Verdict,
        disk: &DiskTimer,
        now: Micros,
    ) -> Requests {
        let RequestStart { kind, size, at, queued, .. } = *self;
        let took = now.saturating_sub(at);
        let disk =
            if kind == RequestKind::Read { 0 } else { disk.wait_of(self, verdict, now).min(took) };
        Requests { kind, count, verdict, key: [0; 4], size, queued, disk, majority: took - disk }
    }
}

/// The reads and writes of the program that have no answer yet. Tickets ascend.
#[derive(Clone, Debug, Default)]
pub(super) struct PendingRequests {
    groups: VecDeque<Group>,
}

/// Requests of one kind and turn with consecutive tickets.
#[derive(Clone, Debug)]
struct Group {
    first: u64,
    last: u64,
    open: u32,
    start: RequestStart,
}

impl PendingRequests {
    #[inline]
    pub(super) fn ask(
        &mut self,
        Ticket(ticket): Ticket,
        request: &Request,
        queued: Micros,
        disk: &DiskTimer,
        now: Micros,
    ) {
        let kind = match request {
            Request::Write(_) | Request::Batch(_) => RequestKind::Write,
            Request::Get { .. }
            | Request::Scan { .. }
            | Request::ViewOf { .. }
            | Request::LookUp(..)
            | Request::ViewWith { .. } => RequestKind::Read,
            _ => return,
        };
        match self.groups.back_mut() {
            Some(group) if ticket <= group.last => {}
            Some(group)
                if (group.last + 1, group.start.kind, group.start.at) == (ticket, kind, now) =>
            {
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
                let start =
                    RequestStart { kind, queued, ..RequestStart::of_client(size, disk, now) };
                self.groups.push_back(Group { first: ticket, last: ticket, open: 1, start });
            }
        }
    }

    /// Returns the beginning of a request that is answered.
    #[inline]
    pub(super) fn answered(&mut self, Ticket(ticket): Ticket) -> Option<RequestStart> {
        let is_oldest = ticket <= self.groups.front()?.last;
        let index =
            if is_oldest { 0 } else { self.groups.partition_point(|group| group.last < ticket) };
        let group = self.groups.get_mut(index).filter(|group| group.first <= ticket)?;
        let start = group.start;
        group.open -= 1;
        if group.open == 0 {
            self.groups.remove(index);
        }
        Some(start)
    }

    /// Returns the requests that have waited longest.
    pub(super) fn waiting(&self, disk: &DiskTimer, now: Micros) -> Option<Requests> {
        self.groups.front().map(|group| group.start.end(group.open, Verdict::Waiting, disk, now))
    }
}

#[inline]
pub(super) fn verdict(answer: &Answer) -> Verdict {
    match answer {
        Answer::Written(Err(error))
        | Answer::Batched(Err(error))
        | Answer::Read(Err(error))
        | Answer::Viewed(Err(error))
        | Answer::LookedUp(Err(error))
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
