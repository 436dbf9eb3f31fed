//! All named options. A new one is a field of the configuration, and a row here: its flag, variable
//! and help follow from the row.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::Unusable::Needs;
use super::values::{bytes, items, number, peer, time};
use super::{NodeOption, Unusable};
use crate::config::{
    ClientAccess, Config, Discovery, Persistence, Redis, RedisTls, Secret, TlsFiles,
};
use crate::types::{Address, ID_OF_ALONE, NodeId, is_zone};

macro_rules! options {
    (
        |$config:ident, $text:ident|
        $($group:literal { $($form:literal: $help:literal => $set:expr;)* })*
    ) => {
        &[$(($group, &[$(NodeOption {
            form: $form,
            help: $help,
            set: |$config, #[allow(unused_variables)] $text| {
                $set;
                Ok(())
            },
        }),*])),*]
    };
}

/// The options in groups, each group with its heading. An option comes after those that it needs.
pub static OPTIONS: &[(&str, &[NodeOption])] = options! { |config, text|
    "Discovery" {
        "discover HOST:PORT": "A DNS name that lists all replicas, or several with commas. The cluster then manages its members by itself"
            => discover(config, text)?;
        "zone NAME": "The failure domain of this replica. Voters are spread over the zones"
            => discovery(config)?.zone = Some(label(text)?);
        "temporary": "The data need not outlive this node, so it needs no directory. With discovery, it leaves when it ends"
            => config.set_temporary();
        "voters N": "The number of voters [default: 3]"
            => discovery(config)?.voters = number(text)?;
        "bootstrap": "Start an empty cluster without `init`, also after a loss of all data. Only for tests and throwaway clusters"
            => config.bootstrap = true;
        "no-founding": "Never bootstrap a cluster, only join one. `init` is refused"
            => config.join = true;
        "replace-after-ms TIME": "How long a member may be silent before it is replaced [default: 10s]"
            => discovery(config)?.replace_after = time(text)?;
        "handover-ms TIME": "How long a replica that ends waits while no successor makes progress [default: 10s]"
            => discovery(config)?.handover = time(text)?;
        "stop-grace-ms TIME": "How long the platform waits after SIGTERM before it kills this replica [default: --handover-ms]"
            => discovery(config)?.stop_grace = Some(time(text)?);
        "host-name NAME": "What `status` calls this machine [default: its host name]"
            => discovery(config)?.host_name = Some(label(text)?);
        "machine NAME": "The machine of this container. Voters are spread over the machines [default: --host-name]"
            => discovery(config)?.machine = Some(text.into());
    }
    "Every node" {
        "secret TEXT": "The secret itself. Give it only as a variable: other users can read a command line"
            => set_secret(config, Secret::Text(text.into()));
        "secret-file FILE": "The secret of the cluster, from `diskeyval secret FILE`. The node watches the file"
            => set_secret(config, Secret::File(text.into()));
        "data DIR": "The directory of the log and the snapshots. Without it, the data is in memory only"
            => config.persistence.get_or_insert(Persistence::in_dir(text)).dir = text.into();
        "alone": "Run by itself, for development: on loopback, without a secret or other nodes"
            => (config.alone, config.node_id) = (true, NodeId::new(ID_OF_ALONE)?);
        "cluster NAME": "Nodes of differently named clusters refuse each other [default: diskeyval]"
            => config.cluster = text.into();
        "listen HOST:PORT": "Where other nodes and remote clients connect. Port 0 takes a free one [default with discovery: all addresses, at the port of the name]"
            => listen(config, text)?;
        "advertise HOST:PORT": "Where other nodes reach this one, if not where it listens"
            => config.advertise = Some(text.parse()?);
        "monitor HOST:PORT": "Metrics, health checks and a status page, over HTTP without a password"
            => config.monitor = Some(text.parse()?);
        "control PATH": "The socket for the command `diskeyval` [default: control.sock in the directory]"
            => config.control = Some(text.into());
        "allow-client NAME[=PREFIX]...": "A remote client that may read and write, or * for all. Give it to all nodes"
            => config.clients.push(text.parse()?);
        "allow-reader NAME[=PREFIX]...": "A remote client that may only read"
            => config.clients.push(ClientAccess { read_only: true, ..text.parse()? });
        "allow-admin NAME...": "A remote client that may use all keys, and administer this node"
            => config.clients.push(ClientAccess::to_administer(text)?);
        "memory-bytes SIZE": "The memory that this node may use [default: the limit of the process]"
            => config.limits.memory_bytes = Some(bytes(text)?);
        "state-bytes SIZE": "The quota for keys and values [default: a quarter of the memory]"
            => config.limits.state_bytes = Some(bytes(text)?);
    }
    "Fixed members and your own CA" {
        "id ID": "The id of this node, as in its certificate"
            => config.node_id = NodeId::new(text)?;
        "peer ID=HOST:PORT...": "The other initial members, with commas or spaces between them"
            => config.peers.push(peer(text)?);
        "join ID=HOST:PORT...": "Members of a running cluster. The node waits until `add` is run at one of them"
            => join(config, text)?;
        "certs DIR": "The directory with ca.pem, ID.pem and ID-key.pem, from `diskeyval certs`"
            => use_certificates(config, text);
        "look-every-ms TIME": "How often those files are checked for a renewal [default: 10s]"
            => config.tls_files.as_mut().ok_or(Needs("certs"))?.look_every = time(text)?;
    }
    "Tuning" {
        "election-timeout-ms TIME": "How long a follower waits for its leader before an election [default: 300ms]"
            => config.election_timeout = time(text)?;
        "heartbeat-ms TIME": "How often a leader contacts its followers [default: 50ms]"
            => config.heartbeat = time(text)?;
        "proposal-timeout-ms TIME": "The timeout of reads and writes [default: 2s]"
            => config.proposal_timeout = time(text)?;
        "rpc-timeout-ms TIME": "The timeout of dials and of silent connections [default: 3s]"
            => config.rpc_timeout = time(text)?;
        "founding-grace-ms TIME": "How long a new cluster waits for missing nodes [default: 1s]"
            => config.founding_grace = time(text)?;
        "leader-priority N": "0 to 255: a leader hands over to a voter of higher priority [default: 0]"
            => config.leader_priority = number(text)?;
        "max-clock-drift-permille N": "Allows lease reads: by how much the rates of two clocks may differ, 1 to 500"
            => config.max_clock_drift = Some(number(text)?);
        "compact-every SIZE": "The least growth of the log between two snapshots [default: 64Mi]"
            => config.persistence.as_mut().ok_or(Needs("data"))?.compact_every = bytes(text)?;
        "record DIR": "Write a full recording, with keys and values and without a size limit"
            => config.record = Some(text.into());
    }
    "Limits" {
        "max-key SIZE": "The longest key [default: 4Ki]"
            => set_largest_write(config, bytes(text)?, config.limits.max_value);
        "max-value SIZE": "The longest value, up to 16Mi [default: 1Mi]"
            => set_largest_write(config, config.limits.max_key, bytes(text)?);
        "max-writes N": "Pending writes of this node [default: 4096]"
            => config.limits.max_writes = number(text)?;
        "max-write-bytes SIZE": "Their keys and values [default: up to 64Mi]"
            => config.limits.max_write_bytes = bytes(text)?;
        "max-operations N": "The operations in their batches [default: 131072]"
            => config.limits.max_operations = number(text)?;
        "max-reads N": "Pending reads, and as many watches [default: 65536]"
            => config.limits.max_reads = number(text)?;
        "max-uncommitted SIZE": "The uncommitted log of a leader [default: up to 64Mi]"
            => config.limits.max_uncommitted = bytes(text)?;
        "log-bytes SIZE": "The whole log [default: up to 1Gi]"
            => config.limits.log_bytes = bytes(text)?;
        "append-window SIZE": "Entries in flight to one follower [default: 4Mi, or the largest write]"
            => set_append_window(config, bytes(text)?);
        "send-buffer SIZE": "Unsent data of one connection [default: 16Mi, or four times that]"
            => config.limits.send_buffer = bytes(text)?;
        "buffer-bytes SIZE": "Requests and answers of Redis clients, and of remote clients [default: up to 256Mi]"
            => config.limits.buffer_bytes = bytes(text)?;
        "history-bytes SIZE": "Recent updates, for watches, `history` and `undo` [default: up to 16Mi]"
            => config.limits.history_bytes = bytes(text)?;
        "flight-bytes SIZE": "The flight recorder, or 0 for none [default: 8Mi]"
            => config.limits.flight_bytes = bytes(text)?;
        "max-connections N": "Inbound connections of nodes and remote clients [default: 512]"
            => config.limits.max_connections = number(text)?;
        "max-strangers N": "Those in the TLS handshake [default: 64]"
            => config.limits.max_strangers = number(text)?;
        "max-per-identity N": "Those from one node [default: 8]"
            => config.limits.max_per_identity = number(text)?;
        "max-clients N": "Connected remote clients [default: 256]"
            => config.limits.max_clients = number(text)?;
        "max-watchers N": "Event readers and callbacks [default: 1024]"
            => config.limits.max_watchers = number(text)?;
    }
    "Redis clients" {
        "redis HOST:PORT": "The Redis port. Other machines can connect only with a password"
            => open_redis(config, text)?;
        "redis-password-file FILE": "The password that clients must give. The node watches the file"
            => redis(config)?.password_file = Some(text.into());
        "redis-users-file FILE": "A line for each user, such as `web write=app/ read=flags/ password=TEXT`"
            => redis(config)?.users_file = Some(text.into());
        "redis-tls": "Clients connect by TLS, and see the certificate of the node"
            => _ = redis_tls(config)?;
        "redis-cert FILE": "TLS, with this certificate"
            => redis_tls(config)?.cert = Some(text.into());
        "redis-key FILE": "The private key of that certificate"
            => redis_tls(config)?.key = Some(text.into());
        "redis-client-ca FILE": "TLS, and clients must show a certificate of this CA"
            => redis_tls(config)?.client_ca = Some(text.into());
        "redis-tls12": "TLS, also of version 1.2, which .NET and native-tls on macOS need"
            => redis_tls(config)?.tls12 = true;
        "redis-sentinel HOST:PORT": "A second port that is only a sentinel, as redis-rs and StackExchange.Redis demand"
            => redis(config)?.sentinel = Some(text.parse()?);
        "redis-advertise HOST:PORT": "The address that the node gives as a sentinel [default: where the client has connected]"
            => redis(config)?.advertise = Some(text.parse()?);
        "redis-sentinels HOST:PORT...": "The sentinels of all nodes, for libraries that ask one for the others"
            => redis(config)?.sentinels.push(text.parse()?);
        "redis-lease-reads": "Clients read by lease, without a round trip to a majority"
            => read_by_lease(config)?;
    }
};

fn discover(config: &mut Config, names: &str) -> Result<(), Unusable> {
    let Config { host, port, discovery, .. } =
        Config::discover(&items(names).collect::<Vec<_>>().join(","))?;
    if config.port == 0 {
        (config.host, config.port) = (host, port);
    }
    match (&mut config.discovery, discovery) {
        (Some(present), Some(given)) => present.names = given.names,
        (present, given) => *present = given,
    }
    Ok(())
}

/// Also raises the limits that such a write has to pass, even those of a file. Their own options
/// are applied later.
fn set_largest_write(config: &mut Config, key: usize, value: usize) {
    (config.limits.max_key, config.limits.max_value) = (key, value);
    // The check of the limits refuses more.
    if key.max(value) <= 16 << 20 {
        set_append_window(config, config.limits.append_window.max(config.limits.largest_write()));
    }
}

fn set_append_window(config: &mut Config, bytes: usize) {
    config.limits.append_window = bytes;
    config.limits.send_buffer = config.limits.send_buffer.max(bytes.saturating_mul(4));
}

fn discovery(config: &mut Config) -> Result<&mut Discovery, Unusable> {
    config.discovery.as_mut().ok_or(Needs("discover"))
}

fn label(text: &str) -> Result<String, &'static str> {
    is_zone(text).then(|| text.into()).ok_or("give 1 to 63 letters, digits, `.`, `_` or `-`")
}

fn listen(config: &mut Config, text: &str) -> Result<(), Unusable> {
    let address: Address = text.parse()?;
    (config.host, config.port) = (address.host().into(), address.port());
    Ok(())
}

fn join(config: &mut Config, member: &str) -> Result<(), Unusable> {
    config.peers.push(peer(member)?);
    config.join = true;
    Ok(())
}

fn set_secret(config: &mut Config, secret: Secret) {
    (config.tls, config.tls_files, config.secret) = (None, None, Some(secret));
}

/// Takes the certificate files of the node's id from a directory, in place of other credentials.
pub fn use_certificates(config: &mut Config, dir: &str) {
    let (dir, id) = (dir.trim_end_matches('/'), &config.node_id);
    let mut files = TlsFiles::at(
        &format!("{dir}/{id}.pem"),
        &format!("{dir}/{id}-key.pem"),
        &format!("{dir}/ca.pem"),
    );
    files.look_every = config.tls_files.as_ref().unwrap_or(&files).look_every;
    (config.tls, config.tls_files, config.secret) = (None, Some(files), None);
}

fn open_redis(config: &mut Config, text: &str) -> Result<(), Unusable> {
    let address: Address = text.parse()?;
    let new = Redis::listen(address.host(), address.port())?;
    config.redis.get_or_insert(new).listen = address;
    Ok(())
}

fn redis(config: &mut Config) -> Result<&mut Redis, Unusable> {
    config.redis.as_mut().ok_or(Needs("redis"))
}

fn redis_tls(config: &mut Config) -> Result<&mut RedisTls, Unusable> {
    Ok(redis(config)?.tls.get_or_insert_default())
}

fn read_by_lease(config: &mut Config) -> Result<(), Unusable> {
    redis(config)?.lease_reads = true;
    config.max_clock_drift.map(drop).ok_or(Needs("max-clock-drift-permille"))
}
