//! The options of simulated nodes.

use diskeyval_core::host::NodeInfo;
use diskeyval_core::{Config, Limits, NodeId, Persistence, Settings};
use diskeyval_host::SettingsExt;

use super::clients;
use crate::schedule::plan::Setting;
use crate::schedule::steps::Variants;
use crate::trace::notes::name;

/// What a process is started with.
pub(super) type Options = (Settings, NodeInfo);

/// The largest difference in clock rate where there are leases, in per mille.
pub(crate) const DRIFT: u32 = 100;

/// Returns the limits of simulated nodes, which are small enough to be reached.
pub(crate) fn limits(log_bytes: usize) -> Limits {
    let mut limits = Limits::default();
    limits.max_key = 64;
    limits.max_value = 32 << 10;
    limits.max_writes = 64;
    limits.max_reads = 64;
    limits.max_write_bytes = 128 << 10;
    limits.max_uncommitted = 128 << 10;
    limits.append_window = 96 << 10;
    limits.send_buffer = 384 << 10;
    limits.max_strangers = 8;
    limits.max_per_identity = 5;
    limits.history_bytes = 3_000;
    limits.log_bytes = log_bytes;
    limits
}

/// Returns the host on which a node listens at first.
pub(super) fn host_of(node: usize) -> String {
    format!("host-{}", node + 1)
}

/// Returns the id of a node with fixed peers.
pub(crate) fn node_id(node: usize) -> NodeId {
    NodeId::new(&name(node)).expect("a good name")
}

/// Returns the options of a node with fixed peers.
pub(super) fn of_member(setting: &Setting, variants: &Variants, node: usize, hosts: &[String]) -> Options {
    let founders = setting.founders();
    let own = node_id(setting.namesake(node));
    let mut config = Config::new(own.as_str()).expect("a good name").listen(&hosts[node], 1);
    for peer in (0..founders).filter(|peer| node_id(*peer) != own) {
        config = config.peer(node_id(peer).as_str(), &hosts[peer], 1).expect("a good name");
    }
    config.join = node >= founders;
    config.election_timeout = setting.election_timeout;
    config.heartbeat = setting.heartbeat;
    config.leader_priority = variants.priority_of(node);
    config.max_clock_drift = (setting.lease && variants.allows_leases(node)).then_some(DRIFT);
    config.limits = limits(setting.log_bytes);
    config.limits.state_bytes = variants.quota_of(node);
    config.clients = variants
        .outside_clients
        .iter()
        .copied()
        .chain(clients::CLIENTS_OF_TESTS)
        .map(clients::access)
        .collect();
    let mut persistence = Persistence::in_dir("disk");
    persistence.compact_every = setting.compact_every;
    config.persistence = Some(persistence).filter(|_| !setting.memory);
    let mut settings = config.validate().expect("a setting that was checked");
    if variants.applies_later {
        settings.apply_later();
    }
    (settings, NodeInfo::node(&config))
}
