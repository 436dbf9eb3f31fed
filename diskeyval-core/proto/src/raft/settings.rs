//! The options that consensus uses.

use core::time::Duration;

use crate::types::Settings;

#[derive(Clone, Debug, Hash)]
pub(super) struct RaftSettings {
    pub(super) election_timeout: Duration,
    /// The interval between heartbeats.
    pub(super) heartbeat: Duration,
    /// Twice `heartbeat`, computed once because each turn needs it.
    pub(super) two_heartbeats: Duration,
    /// The limit of unacknowledged bytes for each follower.
    pub(super) append_window: usize,
    /// The size limit of the log in memory. A follower accepts up to twice as much.
    pub(super) log_bytes: usize,
    /// How long a leader may rely on a confirmed round of heartbeats; `None` without read leases.
    pub(super) lease: Option<Duration>,
    /// Whether a leader enables batch writes (`Level::Two` of the log, see `levels.rs`) before any write
    /// needs them.
    pub(super) enables_batches_early: bool,
    /// Whether the cluster may have observers: nodes outside the membership that follow the log, and so hold
    /// most of it when they become followers.
    pub(super) may_have_observers: bool,
}

impl RaftSettings {
    pub(super) fn new(settings: &Settings) -> RaftSettings {
        RaftSettings {
            election_timeout: settings.election_timeout,
            heartbeat: settings.heartbeat,
            two_heartbeats: settings.heartbeat * 2,
            append_window: settings.limits.append_window,
            log_bytes: settings.limits.log_bytes,
            lease: settings.lease,
            // `hold_level` keeps a downgrade possible.
            enables_batches_early: settings.discovery.is_some() && !settings.hold_level,
            may_have_observers: settings.discovery.is_some(),
        }
    }
}
