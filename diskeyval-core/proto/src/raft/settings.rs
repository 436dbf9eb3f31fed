//! The options that consensus uses.

use core::time::Duration;

use crate::config::Settings;

#[derive(Clone, Debug, Hash)]
pub(super) struct RaftSettings {
    pub(super) election_timeout: Duration,
    /// The interval between heartbeats.
    pub(super) heartbeat: Duration,
    /// Twice `heartbeat`, computed once because each turn needs it.
    pub(super) two_heartbeats: Duration,
    /// The limit of unacknowledged bytes for each follower.
    pub(super) append_window: usize,
    /// The most bytes that a follower lets wait for a disk that hangs.
    pub(super) max_queued: usize,
    /// The size limit of the log in memory. A follower accepts up to twice as much.
    pub(super) log_bytes: usize,
    /// How long a leader may rely on a confirmed round of heartbeats; `None` without read leases.
    pub(super) lease: Option<Duration>,
    /// Whether the cluster may have observers: nodes that copy the committed log without being
    /// members. A new follower may have been an observer, so the leader checks whether it has the
    /// entries of this term before sending them.
    pub(super) may_have_observers: bool,
}

impl RaftSettings {
    pub(super) fn new(settings: &Settings) -> RaftSettings {
        RaftSettings {
            election_timeout: settings.election_timeout,
            heartbeat: settings.heartbeat,
            two_heartbeats: settings.heartbeat * 2,
            append_window: settings.limits.append_window,
            max_queued: settings.limits.max_uncommitted,
            log_bytes: settings.limits.log_bytes,
            lease: settings.lease,
            // Discovery makes observers of the nodes that it does not need as members.
            may_have_observers: settings.discovery.is_some(),
        }
    }
}
