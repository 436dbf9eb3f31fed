//! The options of simulated nodes.

use core::time::Duration;

use diskeyval_core::{Address, Config, Limits, NodeId, Persistence, Settings};
use diskeyval_host::NodeInfo;
use diskeyval_host::SettingsExt;

use super::clients;
use crate::schedule::plan::Setting;
use crate::schedule::plan::extra::Scenario;
use crate::schedule::variants::Variants;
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

/// Returns the limits of the nodes of a run. Replicas probe each other, so they need more
/// connections.
pub(crate) fn limits_of(setting: &Setting, variants: &Variants) -> Limits {
    let mut limits = limits(setting.log_bytes);
    let usual = Limits::default();
    if variants.has_callers() {
        return usual;
    }
    if variants.is_of_user() {
        // These refuse no call. A short log and a short history cause snapshots and gaps, as a long
        // outage would.
        let Limits { log_bytes, history_bytes, max_strangers, max_per_identity, .. } = limits;
        limits = usual.clone();
        (limits.log_bytes, limits.history_bytes) = (log_bytes, history_bytes);
        (limits.max_strangers, limits.max_per_identity) = (max_strangers, max_per_identity);
    }
    if variants.discovery.is_some() {
        (limits.max_strangers, limits.max_per_identity) =
            (usual.max_strangers, usual.max_per_identity);
    }
    // Each client of a crowd may have a call at the same node.
    limits.max_writes += variants.crowd();
    limits
}

/// Returns how long a node that is asked to stop may look for a successor.
pub(super) fn handover(variants: &Variants) -> Duration {
    variants.discovery.map_or_default(|_| variants.grace().handover)
}

/// The name that lists all replicas.
pub(super) const NAME: &str = "replicas";

/// Returns the address of a node on a host.
pub(super) fn address_at(host: &str) -> Address {
    Address::new(host, 1).expect("an address")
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
pub(super) fn of_member(
    setting: &Setting,
    variants: &Variants,
    node: usize,
    hosts: &[String],
) -> Options {
    let founders = setting.founders();
    let own = node_id(setting.namesake(node));
    let mut config = Config::new(own.as_str()).expect("a good name").listen(&hosts[node], 1);
    for peer in (0..founders).filter(|peer| node_id(*peer) != own) {
        config = config.peer(node_id(peer).as_str(), &hosts[peer], 1).expect("a good name");
    }
    config.bootstrap = variants.init().is_none();
    config.join = node >= founders;
    config.leader_priority = variants.priority_of(node);
    complete(config, setting, variants, node)
}

/// Returns the options of a replica with discovery. The id is what a process would draw or read.
pub(super) fn of_replica(
    setting: &Setting,
    variants: &Variants,
    id: &NodeId,
    host: &str,
    (zone, is_temporary, voters): (Option<usize>, bool, usize),
    bootstraps: bool,
) -> Options {
    let discovery = variants.discovery.expect("only such runs have replicas");
    let name = if discovery.scenario == Scenario::Alone { host } else { NAME };
    let mut config = Config::discover(&address_at(name).to_string()).expect("a name");
    config.node_id = id.clone();
    config.bootstrap = bootstraps;
    config.founding_grace = discovery.patience() / 10;
    config.rpc_timeout = (config.rpc_timeout / discovery.haste).max(Duration::from_secs(1));
    if let Some(options) = &mut config.discovery {
        (options.voters, options.temporary) = (voters, is_temporary);
        options.replace_after = discovery.patience();
        options.handover = variants.grace().handover;
        options.stop_grace = variants.grace().stated;
        options.zone = zone.map(|zone| format!("zone-{zone}"));
    }
    complete(config, setting, variants, 0)
}

fn complete(mut config: Config, setting: &Setting, variants: &Variants, node: usize) -> Options {
    config.election_timeout = setting.election_timeout;
    config.heartbeat = setting.heartbeat;
    config.max_clock_drift = (setting.lease && variants.allows_leases(node)).then_some(DRIFT);
    config.limits = limits_of(setting, variants);
    config.limits.state_bytes = variants.quota_of(node);
    config.clients = variants
        .outside_clients
        .iter()
        .copied()
        .chain(clients::CLIENTS_OF_TESTS)
        .flat_map(|client| clients::access(client, variants))
        .collect();
    let mut persistence = Persistence::in_dir("disk");
    persistence.compact_every = setting.compact_every;
    config.persistence = (!setting.memory).then_some(persistence);
    let mut settings = config.validate().expect("a setting that was checked");
    if variants.applies_later {
        settings.apply_later();
    }
    if !variants.is_new() {
        settings.set_upgraded();
    }
    (settings, NodeInfo::node(&config))
}
