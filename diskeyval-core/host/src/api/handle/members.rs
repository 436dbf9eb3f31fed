//! Calls about the state of a node and its members, and the requests of operators.

use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::{
    Answer, Error, MemberChange, MemberRole, MemberStatus, Metrics, NodeId, Read, Recovery,
    Refusal, Request, Status, StorageFault,
};

use super::{Handle, Pending, answered};
use crate::driver::node_state::NodeState;
use crate::log;

/// The time limit for a change of the members or the leader, or a recovery: a node may have to
/// receive or write a large state.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(60);

/// The time limit for a snapshot: a snapshot in progress has to end first, and the disk serves the
/// log as well.
const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(600);

/// How often a node that ends is asked whether it still runs, and its time to answer.
const END_PROBE_TIMEOUT: Duration = Duration::from_secs(3);

const NOT_SETTLED: &str = "this replica has not reached all voters yet, so a rollout must wait: a \
                           voter that is gone is replaced after `replaceAfterMs`, and `status` \
                           names it";

/// # State
impl Handle {
    /// Returns the state of this node, and what it knows about its peers. A client gets that of its
    /// node.
    pub fn status(&self) -> Pending<Status> {
        self.ask(Request::Status, |answer| match answer {
            Answer::Status(status) => Some(Ok(*status)),
            // How a client refuses it.
            Answer::Snapshot(Err(error)) => Some(Err(error)),
            _ => None,
        })
    }

    /// Returns the peers from the configuration of this node. For the present members, use
    /// [`members`](Handle::members).
    pub fn peers(&self) -> Vec<diskeyval_proto::Peer> {
        self.shared.about.peers.clone()
    }

    /// Returns the counters since the start. Does not wait.
    pub fn metrics(&self) -> Metrics {
        let mut metrics = self.shared.published.read(|state| state.metrics);
        self.shared.inbox.local_reads.add_to(&mut metrics);
        metrics
    }

    /// Returns the leader, if one is known. Does not wait.
    pub fn leader_id(&self) -> Option<NodeId> {
        self.shared.published.read(|state| state.leader.clone())
    }

    /// Returns whether the node is an admitted member and knows of no membership change in
    /// progress, or whether a node serves the client. Does not wait.
    pub fn ready(&self) -> bool {
        self.shared.published.read(|state| state.is_member)
    }

    /// Waits until the node has read its directory.
    pub async fn wait_open(&self) -> Result<(), StorageFault> {
        self.shared.published.wait(NodeState::open_or_end).await
    }

    /// Waits until a leader is known.
    pub async fn wait_leader(&self, timeout: Duration) -> Result<NodeId, Error> {
        match self.within(timeout, self.shared.published.wait(NodeState::leader_or_end)).await {
            Some(known) => known,
            None => Err(Refusal::NoQuorum { why: self.explain_status().await }.into()),
        }
    }

    /// Waits until the node is [ready](Handle::ready).
    pub async fn wait_ready(&self, timeout: Duration) -> Result<(), Error> {
        match self.within(timeout, self.shared.published.wait(NodeState::member_or_end)).await {
            Some(ready) => ready,
            None => Err(Refusal::NotAdmitted { why: self.explain_status().await }.into()),
        }
    }

    /// Waits until a linearizable read is answered. With discovery, the node must also have been a
    /// voter, or linked to all voters.
    pub async fn wait_serving(&self, timeout: Duration) -> Result<(), Error> {
        let handle = self.unmeasured().with_timeout(timeout);
        let end = handle.deadline();
        if self.is_client() {
            // This read needs a quorum, but no permission.
            handle
                .ask(Request::LookUp(Vec::new(), Vec::new(), Read::Lease), answered!(LookedUp))
                .await?;
        } else {
            // Any key serves; the value is not needed.
            handle.get_with(Bytes::new(), Read::Lease).await?;
        }
        let settled = self
            .within(end.since(self.now()), self.shared.published.wait(NodeState::settled_or_end));
        settled
            .await
            .unwrap_or_else(|| Err(Refusal::NotAdmitted { why: NOT_SETTLED.into() }.into()))
    }

    /// Waits until everything is closed.
    pub async fn wait_end(&self) {
        self.shared.published.wait(|state| state.end.as_ref().map(drop)).await;
        if self.is_retired() {
            self.within(super::releases::LIMIT, self.shared.releases.answered()).await;
        }
    }

    /// Waits until everything is closed. Returns `false` instead if the thread of the node is
    /// blocked.
    pub async fn wait_end_unless_blocked(&self) -> bool {
        self.wait_end_or_refusal().await.is_ok()
    }

    pub(crate) async fn wait_end_or_refusal(&self) -> Result<(), Refusal> {
        while self.within(END_PROBE_TIMEOUT, self.wait_end()).await.is_none() {
            let probe =
                self.with_timeout(END_PROBE_TIMEOUT).ask_driver(Request::View, |_| Some(Ok(())));
            if let Err(Error::Refused(why @ Refusal::Blocked { .. })) = probe.await {
                return Err(why);
            }
        }
        Ok(())
    }
}

/// # Members and leadership
impl Handle {
    /// Changes the members. Returns the revision at which the change is in force.
    pub fn change(&self, change: MemberChange) -> Pending<u64> {
        self.with_default_timeout(CHANGE_TIMEOUT)
            .ask(Request::ChangeMembers { change }, answered!(MembersChanged))
    }

    /// Returns the members.
    pub async fn members(&self) -> Result<Vec<MemberStatus>, Error> {
        let status = self.status().await?;
        if self.shared.about.joins && status.cluster_id.is_none() {
            return Ok(Vec::new());
        }
        let mut members = status.members;
        members.retain(|member| member.part != MemberRole::Stranger);
        Ok(members)
    }

    /// Transfers leadership to a node, or to the most up-to-date one.
    pub fn transfer_leadership(&self, to: Option<&NodeId>) -> Pending<()> {
        self.with_default_timeout(CHANGE_TIMEOUT)
            .ask(Request::TransferLeadership { to: to.cloned() }, answered!(Transferred))
    }

    /// Forces a new cluster from this node.
    pub async fn recover_accepting_data_loss(&self) -> Result<Recovery, Error> {
        let recovery = self
            .with_default_timeout(CHANGE_TIMEOUT)
            .ask(Request::Recover, answered!(Recovered))
            .await?;
        let Recovery { node, former, cluster, kept, .. } = &recovery;
        log::warn!(
            target: log::HANDLE, %node,
            "forced the new cluster {cluster} from this node, with all entries up to {kept} of the \
             cluster {former}"
        );
        Ok(recovery)
    }

    /// Writes a snapshot, and returns its revision.
    pub fn snapshot(&self) -> Pending<u64> {
        self.with_default_timeout(SNAPSHOT_TIMEOUT).ask(Request::Snapshot, answered!(Snapshot))
    }
}
