//! The state of a node that a program can read without asking the engine, and why the node has
//! ended.

use std::collections::BTreeMap;
use std::time::Duration;

use diskeyval_proto::{Doubt, Error, Fault, Instant, Metrics, NodeId, Refusal, StorageFault};

use crate::clock::TimeSource;

/// The state that a driver publishes after each turn. Each method that changes it returns whether
/// waiters must be woken.
#[derive(Clone, Debug, Default)]
pub struct NodeState {
    /// The leader, if one is known.
    pub leader: Option<NodeId>,
    /// Whether this node leads.
    pub is_leader: bool,
    /// Whether this node is a member and serves requests.
    pub is_member: bool,
    /// The counters of the node.
    pub metrics: Metrics,
    /// Whether this node has read its directory.
    pub is_open: bool,
    /// Why the node has ended, once everything is closed.
    pub end: Option<StopReason>,
    /// This replica has neither been a voter, nor been linked to all voters.
    is_settling: bool,
    /// The time until which each lease of this node is valid, by `clock`.
    leases: BTreeMap<u64, Instant>,
    /// The lease that the last change has ended. Such a change concerns nothing else.
    pub(crate) ended_lease: Option<u64>,
    clock: TimeSource,
}

impl NodeState {
    /// Takes the results of a turn.
    pub(crate) fn update(
        &mut self,
        leader: Option<&NodeId>,
        is_leader: bool,
        is_member: bool,
        metrics: Metrics,
    ) -> bool {
        self.metrics = metrics;
        if self.leader.as_ref() == leader
            && self.is_leader == is_leader
            && self.is_member == is_member
        {
            return false;
        }
        self.leader = leader.cloned();
        self.is_leader = is_leader;
        self.is_member = is_member;
        true
    }

    /// Notes whether a replica has settled.
    pub(crate) fn settle(&mut self, has_settled: bool) -> bool {
        std::mem::replace(&mut self.is_settling, !has_settled) && has_settled
    }

    /// Notes until when a lease is valid; `None` if it has ended.
    pub(crate) fn lease(
        &mut self,
        handle: u64,
        valid_until: Option<Instant>,
        clock: &TimeSource,
    ) -> bool {
        self.clock = clock.clone();
        match valid_until {
            Some(valid_until) => _ = self.leases.insert(handle, valid_until),
            None => _ = self.leases.remove(&handle),
        }
        self.ended_lease = valid_until.is_none().then_some(handle);
        valid_until.is_none()
    }

    /// Returns how long a lease is still valid if it is not renewed; zero if it has ended.
    pub fn lease_left(&self, handle: u64) -> Duration {
        self.leases.get(&handle).map_or_default(|until| until.since(self.clock.now()))
    }

    /// Returns `true` if a lease was granted, and the engine has not reported its end.
    pub(crate) fn keeps_lease(&self, handle: u64) -> bool {
        self.leases.contains_key(&handle)
    }

    /// Marks the directory as read.
    pub fn open(&mut self) -> bool {
        self.is_open = true;
        true
    }

    /// Marks the node as ended: it has no leader any more. Only the first reason is kept.
    pub fn end(&mut self, end: StopReason) -> bool {
        let is_first = self.end.is_none();
        if is_first {
            *self = NodeState { metrics: self.metrics, end: Some(end), ..NodeState::default() };
        }
        is_first
    }

    /// Returns the leader, or why there will be none. `None` means: wait.
    pub fn leader_or_end(&self) -> Option<Result<NodeId, Error>> {
        self.ended().or_else(|| self.leader.clone().map(Ok))
    }

    /// Returns success once this node is a member, or why it will not be. `None` means: wait.
    pub fn member_or_end(&self) -> Option<Result<(), Error>> {
        self.ended().or_else(|| self.is_member.then_some(Ok(())))
    }

    /// Returns success once a rollout may go on, or why it will not. `None` means: wait.
    pub(crate) fn settled_or_end(&self) -> Option<Result<(), Error>> {
        self.ended().or_else(|| (!self.is_settling).then_some(Ok(())))
    }

    /// Returns success once this node has read its directory, or why it cannot. `None` means: wait.
    /// Other errors are reported by the running node.
    pub fn open_or_end(&self) -> Option<Result<(), StorageFault>> {
        match &self.end {
            Some(StopReason::Halted(Fault::Storage(fault))) => Some(Err(fault.clone())),
            Some(_) => Some(Ok(())),
            None => self.is_open.then_some(Ok(())),
        }
    }

    /// Returns the fault that has halted this node.
    pub fn fault(&self) -> Option<Fault> {
        match &self.end {
            Some(StopReason::Halted(fault)) => Some(fault.clone()),
            _ => None,
        }
    }

    fn ended<T>(&self) -> Option<Result<T, Error>> {
        self.end.as_ref().map(|end| Err(end.refusal().into()))
    }
}

/// Why a node takes no more requests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StopReason {
    /// The program stopped the node.
    Stopped,
    /// The node halted because of a fault.
    Halted(Fault),
    /// The program dropped the driver.
    Crashed,
}

impl StopReason {
    /// What a forked child sees of the nodes of its parent.
    #[doc(hidden)]
    pub const FORKED: StopReason = StopReason::Halted(Fault::Forked);

    /// Returns why a node ends whose driver is being dropped on this thread.
    pub(crate) fn of_drop() -> StopReason {
        match std::thread::panicking() {
            true => StopReason::Halted(Fault::Crashed { why: "its thread has panicked".into() }),
            false => StopReason::Crashed,
        }
    }

    /// Returns the error of a request that had no effect.
    pub fn refusal(&self) -> Refusal {
        match self {
            StopReason::Stopped | StopReason::Crashed => Refusal::Stopped,
            StopReason::Halted(fault) => Refusal::Halted(fault.clone()),
        }
    }

    /// Returns the error of a request that may have taken effect.
    pub fn doubt(&self) -> Doubt {
        match self {
            StopReason::Stopped | StopReason::Crashed => Doubt::Stopped,
            StopReason::Halted(fault) => Doubt::Halted(fault.clone()),
        }
    }
}
