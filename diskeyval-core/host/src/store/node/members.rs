//! Membership: who belongs to the cluster, and changes of that.

use diskeyval_proto::{Address, Error, Member, MemberChange, MemberStatus, NodeId};

use crate::store::Pending;
use crate::store::{Store, kind};

/// # Members
///
/// You can change the members at any node. The leader carries the changes out, one at a time:
/// during another change, a call ends as
/// [`MembershipBusy`](diskeyval_proto::Refusal::MembershipBusy). A change that is already in force
/// changes nothing, so you can repeat a call that ended as [`Error::Unknown`].
///
/// A new voter has to catch up first. A change waits for 60 s, or for `proposal_timeout` if that is
/// longer. For another limit, use [`with_timeout`](Store::with_timeout), or add the node as a
/// learner first.
impl<A> Store<kind::Node<A>> {
    /// Replaces the set of voters. New voters catch up first. The leader and this node may be among
    /// those removed; learners that are not listed stay. A member without an address keeps the one
    /// that is known. Returns the revision at which the change is in force.
    ///
    /// # Errors
    /// - [`Refusal::NotChanged`](diskeyval_proto::Refusal::NotChanged): the members stay as they
    ///   were. Its [`Obstacle`](diskeyval_proto::Obstacle) says why: for example, a new voter
    ///   cannot be reached, or did not catch up in time.
    /// - [`Refusal::MembershipBusy`](diskeyval_proto::Refusal::MembershipBusy): another change is
    ///   in progress.
    /// - [`Refusal::NoQuorum`](diskeyval_proto::Refusal::NoQuorum) or
    ///   [`Refusal::NotAdmitted`](diskeyval_proto::Refusal::NotAdmitted): this node knew no leader
    ///   in time.
    /// - [`Error::Unknown`]: the leader was asked and did not answer in time. The members may still
    ///   change.
    ///
    /// # Cancellation
    /// The change is requested when the future is first polled. Dropping the future later does not
    /// withdraw it.
    #[doc(alias = "setPeers")]
    #[doc(alias = "set_voters")]
    pub async fn reconfigure(
        &self,
        members: impl IntoIterator<Item = Member>,
    ) -> Result<u64, Error> {
        let members = members.into_iter().collect();
        self.handle.change(MemberChange::Reconfigure { members }).await
    }

    /// Adds a node as a learner: it receives all data and serves reads and writes, but does not
    /// vote. Returns the revision at which the change is in force.
    ///
    /// The node need not run yet. Start it with `join` in its configuration. If you give no
    /// address, the other members do not connect to the node: it has to connect to them.
    ///
    /// ```no_run
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), Box<dyn std::error::Error>> {
    /// node.add_learner("n4=10.0.0.4:8050".parse()?).await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// As [`reconfigure`](Store::reconfigure).
    ///
    /// # Cancellation
    /// The change is requested when the future is first polled. Dropping the future later does not
    /// withdraw it.
    #[doc(alias = "member_add")]
    pub async fn add_learner(&self, member: Member) -> Result<u64, Error> {
        self.handle.change(MemberChange::AddLearner { member }).await
    }

    /// Makes a learner a voter, once it has caught up. Returns the revision at which the change is
    /// in force.
    ///
    /// ```no_run
    /// use diskeyval_smol::NodeId;
    ///
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), Box<dyn std::error::Error>> {
    /// // n4 may have to catch up.
    /// let patient = node.with_timeout(std::time::Duration::from_secs(600));
    /// patient.promote(&NodeId::new("n4")?).await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// As [`reconfigure`](Store::reconfigure).
    ///
    /// # Cancellation
    /// The change is requested when the future is first polled. Dropping the future later does not
    /// withdraw it.
    #[doc(alias = "member_promote")]
    pub async fn promote(&self, node: &NodeId) -> Result<u64, Error> {
        self.handle.change(MemberChange::Promote { node: node.clone() }).await
    }

    /// Removes a voter or a learner, which may be the leader or this node, and need not run.
    /// Returns the revision at which the change is in force.
    ///
    /// The removed node reports [`Event::Removed`](diskeyval_proto::Event::Removed) and no longer
    /// serves. Stop it, or add it again with [`add_learner`](Store::add_learner).
    ///
    /// # Errors
    /// As [`reconfigure`](Store::reconfigure).
    ///
    /// # Cancellation
    /// The change is requested when the future is first polled. Dropping the future later does not
    /// withdraw it.
    #[doc(alias = "member_remove")]
    pub async fn remove(&self, node: &NodeId) -> Result<u64, Error> {
        self.handle.change(MemberChange::Remove { node: node.clone() }).await
    }

    /// Removes this node from its cluster, and then stops it as [`end`](Store::end) does. The
    /// cluster has one voter less, unless a learner of a cluster with
    /// [`Discovery`](diskeyval_proto::Discovery) takes the place. The last voter stays a member,
    /// and so does a node that was not removed within 10 s.
    ///
    /// # Cancellation
    /// The node leaves once the future was polled, even if the future is dropped.
    pub async fn leave(&self) {
        self.handle.leave();
        self.end().await;
    }

    /// Sets the address at which the other members connect to a node. Returns the revision at which
    /// the change is in force.
    ///
    /// You need this only for a node that does not know its own address. Other nodes announce the
    /// address on which they listen, or `advertise`, and this takes precedence.
    ///
    /// # Errors
    /// As [`reconfigure`](Store::reconfigure).
    ///
    /// # Cancellation
    /// The change is requested when the future is first polled. Dropping the future later does not
    /// withdraw it.
    #[doc(alias = "member_update")]
    pub async fn update_address(&self, node: &NodeId, address: Address) -> Result<u64, Error> {
        self.handle.change(MemberChange::UpdateAddress { node: node.clone(), address }).await
    }

    /// Requests a membership change at once, before the returned future is polled. The [`Pending`]
    /// returns the revision at which it is in force.
    pub fn submit_change(&self, change: MemberChange) -> Pending<u64> {
        Pending::new(self.handle.change(change), self)
    }

    /// Returns the members as this node knows them: ids, roles, addresses and admitted
    /// incarnations. The list can be out of date, or contain a change that is not committed yet. On
    /// a node that joins a cluster it is empty at first.
    ///
    /// # Errors
    /// [`Error::Refused`] if the node has stopped.
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    #[doc(alias = "member_list")]
    #[doc(alias = "getPeers")]
    pub async fn members(&self) -> Result<Vec<MemberStatus>, Error> {
        self.handle.members().await
    }
}
