//! The calls of `init`, by which an operator permits a new cluster. The rules of `bootstrap.rs` and
//! `fleet/founding.rs` start it.
//!
//! A call first waits until its own node has found all others empty. Only then does that node tell
//! them. So a call that has told nobody has had no effect, and any cluster that it meets was there
//! without it.

use alloc::boxed::Box;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use crate::bootstrap::BootstrapStatus;
use crate::engine::Engine;
use crate::engine::autopilot::KNEW_A_CLUSTER;
use crate::engine::own::Phase;
use crate::engine::parts::parts;
use crate::engine::wiring::standing::{refusal, standing};
use crate::fleet::init::Intent;
use crate::io::Answer;
use crate::kv::Backup;
use crate::mutants::{Mutant, is};
use crate::requests::PendingRequests;
use crate::transport::{PeerState, Service, Transport};
use crate::types::{Asker, Decision, Doubt, Error, Instant, NodeId, Refusal, Standing, is_leap};

/// The most calls that wait at one node.
const MAX_CALLS: usize = 16;

const JOINS: &str = "this node is set to `join` (--no-founding, --join or DISKEYVAL_JOIN), and so \
                     waits for an existing cluster. For a new one, remove that option from all \
                     nodes, and restart them. Only a rollback to 0.1 still needs --no-founding";

const EXISTS: &str = "there is a cluster already, and a backup needs nodes without data. If that \
                      cluster serves, add the keys with `diskeyval backup export` and `import`. \
                      If its majority is lost for good, use `recover` at a survivor, or stop all \
                      replicas, move their directories away, and repeat this";

const FIXED_MEMBERS: &str = "only replicas with discovery start from a backup in this way. For \
                             fixed members, create the directory of one with `diskeyval restore`";

/// The calls that are pending at this node, and those that fixed members have reported.
#[derive(Clone, Debug, Default, Hash)]
pub(in crate::engine) struct Inits {
    calls: Vec<Call>,
    /// What this node tells the others.
    intent: Intent,
    /// The linked members that permit a bootstrap.
    permitted_by: Vec<NodeId>,
    /// This fixed member has reported that it waits for `init`.
    pub(super) is_need_reported: bool,
}

#[derive(Clone, Debug, Hash)]
struct Call {
    asker: Asker,
    began: Instant,
    deadline: Instant,
    backup: Option<Box<Backup>>,
    /// It has permitted an empty cluster, which may therefore start even after the call has ended.
    has_permitted: bool,
    /// It permits nothing any more, since this replica starts a cluster from a backup. That may be
    /// lost from sight as the only member, and an empty cluster must not take its place.
    yields_to: Option<NodeId>,
}

impl Call {
    fn fail(self, why: impl Into<Error>, requests: &mut PendingRequests) {
        let answer = match self.backup {
            Some(_) => Answer::Recovered(Err(why.into())),
            None => Answer::Initialized(Err(why.into())),
        };
        requests.answer(self.asker, answer);
    }

    fn refuse(self, why: impl Into<String>, requests: &mut PendingRequests) {
        self.fail(Refusal::NotInitialized { why: why.into() }, requests);
    }
}

impl Inits {
    #[inline]
    pub(in crate::engine) fn deadline(&self) -> Option<Instant> {
        self.calls.iter().map(|call| call.deadline).min()
    }

    /// Returns `true` if a call is pending at this fixed member, or a linked one permits a
    /// bootstrap.
    pub(super) fn is_asked_anywhere(&self) -> bool {
        !self.calls.is_empty() || self.intent == Intent::Bootstrap || !self.permitted_by.is_empty()
    }

    /// Ends the call of a program that no longer waits, as if its time were over.
    pub(in crate::engine) fn withdraw(&mut self, asker: Asker, now: Instant) {
        self.calls
            .iter_mut()
            .filter(|call| call.asker == asker)
            .for_each(|call| call.deadline = now);
    }

    pub(super) fn link_up(&self, peer: &NodeId, transport: &mut Transport) {
        if self.intent == Intent::Bootstrap && transport.discovery().is_none() {
            transport.send_service(peer, Service::Init(self.intent), &[]);
        }
    }

    pub(super) fn link_down(&mut self, peer: &NodeId) {
        self.permitted_by.retain(|id| id != peer);
    }

    pub(super) fn close(
        &mut self,
        refusal: &Refusal,
        doubt: &Doubt,
        requests: &mut PendingRequests,
    ) {
        for call in self.calls.drain(..) {
            let why = if call.has_permitted {
                Error::Unknown(doubt.clone())
            } else {
                refusal.clone().into()
            };
            call.fail(why, requests);
        }
    }
}

impl Engine {
    /// Takes a call of `init`.
    pub(super) fn init(&mut self, asker: Asker, backup: Option<Box<Backup>>, deadline: Instant) {
        let has_backup = backup.is_some();
        let call = Call {
            asker,
            began: self.now,
            deadline,
            backup,
            has_permitted: false,
            yields_to: None,
        };
        if has_backup && self.autopilot.discovery.is_none() {
            call.refuse(FIXED_MEMBERS, &mut self.requests);
        } else if has_backup && self.is_restoring() {
            call.refuse(
                "this replica is starting the cluster from another backup",
                &mut self.requests,
            );
        } else if self.inits.calls.len() == MAX_CALLS {
            call.refuse(
                format!("{MAX_CALLS} calls of `init` wait here already, and one is enough"),
                &mut self.requests,
            );
        } else {
            self.inits.calls.push(call);
        }
    }

    /// Returns `true` if this node has looked for a cluster in vain, and starts none by itself.
    pub(super) fn waits_for_init(&self) -> bool {
        match self.transport.discovery() {
            Some(replicas) => {
                replicas.init.is_needed && self.transport.is_blank() && replicas.has_searched()
            }
            None => self.inits.is_need_reported && self.raft.log().genesis().is_none(),
        }
    }

    /// Records whether a fixed member permits a bootstrap.
    pub(super) fn on_peer_intent(&mut self, from: &NodeId, intent: Intent) {
        self.inits.link_down(from);
        if intent == Intent::Bootstrap && !self.transport.is_provisional(from) {
            self.inits.permitted_by.push(from.clone());
        }
        // A request for a vote may follow in this turn.
        self.check_bootstrap();
    }

    /// Answers the calls that have ended, and lets the others act.
    #[inline]
    pub(in crate::engine) fn check_inits(&mut self) {
        if !self.inits.calls.is_empty() || self.inits.intent != Intent::Nothing {
            self.answer_inits();
            self.pursue_inits();
        }
    }

    /// Answers the calls that have met a cluster, cannot succeed, or have no time left.
    #[inline]
    pub(in crate::engine) fn answer_inits(&mut self) {
        if !self.inits.calls.is_empty() {
            self.answer_ended_inits();
        }
    }

    #[cold]
    fn answer_ended_inits(&mut self) {
        let is_open = !self.phase.is_opening();
        let (exists, now) = (is_open && self.knows_of_cluster(), self.now);
        let forbidden = [(self.settings.joins, JOINS), (self.admission.is_reset, KNEW_A_CLUSTER)];
        let forbidden =
            forbidden.into_iter().find_map(|(applies, why)| (is_open && applies).then_some(why));
        // Only its own log shows a call whether the cluster is the empty one that it has permitted.
        let log = self.raft.log();
        let is_restored = is_leap(log.last().index.0)
            && log.genesis().is_some_and(|genesis| !genesis.cluster.is_tagged());
        let has_data = self.raft.is_bootstrapped();
        let has_met_cluster = |call: &Call| if call.has_permitted { has_data } else { exists };
        let has_ended =
            |call: &Call| has_met_cluster(call) || forbidden.is_some() || call.deadline <= now;
        if !self.inits.calls.iter().any(has_ended) {
            return;
        }
        // The standing names the cause only while a call is pending.
        let obstacle = match standing(self) {
            Standing::Founding(why) | Standing::Waiting(why) => why,
            _ => refusal(self).to_string(),
        };
        for call in self.inits.calls.extract_if(.., |call| has_ended(call)) {
            let requests = &mut self.requests;
            let why = call.yields_to.as_ref().map_or_else(|| obstacle.clone(), describe_restorer);
            match forbidden {
                _ if exists && call.backup.is_some() => call.refuse(EXISTS, requests),
                _ if has_met_cluster(&call) => requests.answer(
                    call.asker,
                    Answer::Initialized(Ok(call.has_permitted && !is_restored)),
                ),
                _ if call.has_permitted => {
                    call.fail(Error::Unknown(Doubt::Deadline { why }), requests)
                }
                Some(why) => call.refuse(why, requests),
                None => call.refuse(why, requests),
            }
        }
        if self.inits.calls.is_empty() && !self.is_installing_backup() {
            self.set_intent(Intent::Nothing);
        }
    }

    /// Returns `true` if this node has the data of a cluster, or another one has just said that it
    /// has.
    fn knows_of_cluster(&self) -> bool {
        let is_reported = match self.transport.discovery() {
            Some(replicas) => {
                let name = self.transport.own_probe().cluster_name;
                replicas.answered().any(|(_, replica)| {
                    replica.has_data()
                        && replica.probe.cluster_name == name
                        && replicas.is_fresh(replica, self.now)
                })
            }
            None => {
                self.transport.peers().any(|peer| matches!(peer.state, PeerState::InCluster(_)))
            }
        };
        is_reported || self.raft.is_bootstrapped()
    }

    fn is_installing_backup(&self) -> bool {
        self.recovery.is_under_way() && !self.recovery.is_founding()
    }

    fn is_restoring(&self) -> bool {
        self.is_installing_backup() || self.inits.calls.iter().any(|call| call.backup.is_some())
    }

    /// Decides what this node tells the others, and restores a backup once it may.
    #[cold]
    fn pursue_inits(&mut self) {
        let intent = match self.autopilot.discovery {
            _ if !matches!(self.phase, Phase::Serving) => Intent::Nothing,
            Some(_) => self.intent_of_replica(),
            None => self.intent_of_fixed_member(),
        };
        self.set_intent(intent);
        let may_restore = intent == Intent::Restore
            && self
                .autopilot
                .founding(self.facts())
                .is_some_and(|founding| founding.check_restore().is_ok());
        let restoring =
            self.inits.calls.iter().position(|call| call.backup.is_some()).filter(|_| may_restore);
        if let Some(Call { asker, backup: Some(backup), deadline, .. }) =
            restoring.map(|place| self.inits.calls.remove(place))
        {
            parts!(self).report_decision(Decision::Restores(backup.revision()));
            self.restore(asker, *backup, 0, deadline);
        }
    }

    fn intent_of_fixed_member(&mut self) -> Intent {
        if self.inits.calls.is_empty() || self.bootstrap_status() != BootstrapStatus::Allowed {
            return Intent::Nothing;
        }
        self.inits.calls.iter_mut().for_each(|call| call.has_permitted = true);
        Intent::Bootstrap
    }

    fn intent_of_replica(&mut self) -> Intent {
        let own_restore = self.is_restoring().then(|| self.own.id.clone());
        let mut intent =
            if self.is_installing_backup() { Intent::Restore } else { Intent::Nothing };
        for mut call in core::mem::take(&mut self.inits.calls) {
            let founding =
                self.autopilot.founding(self.facts()).filter(|_| self.transport.is_blank());
            let restorer =
                founding.as_ref().and_then(|founding| founding.restorer_since(call.began)).cloned();
            if call.backup.is_none() {
                call.yields_to = call.yields_to.or(own_restore.clone()).or(restorer);
                if call.yields_to.is_none()
                    && founding.is_some_and(|founding| founding.are_all_blank_since(call.began))
                {
                    call.has_permitted = true;
                    intent = intent.max(Intent::Bootstrap);
                }
            } else if let Some(restorer) = restorer.filter(|restorer| *restorer < self.own.id) {
                // Two that went on would stop each other.
                call.refuse(describe_restorer(&restorer), &mut self.requests);
                continue;
            } else if founding.is_some() {
                intent = Intent::Restore;
            }
            self.inits.calls.push(call);
        }
        intent
    }

    /// Tells the other nodes: fixed members at once, and replicas when they probe this one.
    fn set_intent(&mut self, intent: Intent) {
        if self.inits.intent == Intent::Bootstrap
            && intent == Intent::Nothing
            && is(Mutant::InitOutlivesItsCall)
        {
            return;
        }
        let has_changed = core::mem::replace(&mut self.inits.intent, intent) != intent;
        match self.transport.discovery_mut() {
            Some(replicas) => {
                (replicas.init.intent, replicas.init.is_pending) =
                    (intent, !self.inits.calls.is_empty());
                // Earlier answers are of replicas that did not know of the backup.
                if has_changed && intent == Intent::Restore {
                    replicas.disturbed_at = self.now;
                }
            }
            None if has_changed => self.transport.send_to_all(|| Service::Init(intent)),
            None => {}
        }
    }
}

fn describe_restorer(id: &NodeId) -> String {
    format!("{id} is starting the cluster from a backup")
}
