//! The configuration of a node, from options, a file and certificates.

mod file;

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use diskeyval_host::{choose_id, read_pem};
use diskeyval_mio::{
    Config, Discovery, NodeId, Persistence, Redis, Secret, StartError, StorageFault, TlsFiles,
};

use crate::args::NodeArgs;
use crate::exit::Failure;
use file::from_file;

/// Combines all sources. Options take precedence over the file.
pub(crate) fn assemble(args: &NodeArgs) -> Result<Config, Failure> {
    let drawn = (args.discover.is_some() || args.alone).then_some(Discovery::DRAWN_ID);
    let mut config = match (&args.config, &args.id) {
        (Some(path), id) => from_file(path, id.as_ref().map(NodeId::as_str).or(drawn))?,
        (None, Some(id)) => Config::new(id.as_str()).map_err(Failure::input)?,
        (None, None) => {
            let id = drawn.ok_or_else(|| Failure::input("the node has no name: give it one with --id"))?;
            Config::new(id).map_err(Failure::input)?
        }
    };
    config.alone |= args.alone;
    discovery_options(args, &mut config)?;
    if let Some(listen) = &args.listen {
        config.host = listen.host().to_owned();
        config.port = listen.port();
    }
    if !args.peer.is_empty() {
        config.peers = args.peer.clone();
    }
    if !args.join.is_empty() {
        config.peers = args.join.clone();
        config.join = true;
    }
    if let Some(advertise) = &args.advertise {
        config.advertise = Some(advertise.clone());
    }
    if let Some(cluster) = &args.cluster {
        config.cluster.clone_from(cluster);
    }
    if let Some(data) = &args.data {
        let dir = text_of(data)?;
        match &mut config.persistence {
            Some(kept) => kept.dir = dir,
            None => config.persistence = Some(Persistence::in_dir(&dir)),
        }
    }
    if let Some(dir) = &args.record {
        config.record = Some(text_of(dir)?);
    }
    if let Some(path) = &args.control {
        config.control = Some(text_of(path)?);
    }
    if let Some(monitor) = &args.monitor {
        config.monitor = Some(monitor.clone());
    }
    if let Some(redis) = &args.redis {
        let given = Redis::listen(redis.host(), redis.port()).map_err(Failure::input)?;
        config.redis.get_or_insert(given).listen = redis.clone();
    }
    config.max_clock_drift = args.max_clock_drift_permille.or(config.max_clock_drift);
    redis_options(args, &mut config)?;
    config.clients.extend(args.allow_client.iter().cloned());
    config.clients.extend(args.allow_reader.iter().cloned().map(|mut client| {
        client.read_only = true;
        client
    }));
    config.limits.memory_bytes = args.memory_bytes.or(config.limits.memory_bytes);
    config.limits.state_bytes = args.state_bytes.or(config.limits.state_bytes);
    if let Some(compact_every) = args.compact_every {
        let Some(kept) = &mut config.persistence else {
            return Err(Failure::input("--compact-every needs --data: a memory-only node writes no log"));
        };
        kept.compact_every = compact_every;
    }
    for (given, option) in [
        (args.election_timeout_ms, &mut config.election_timeout),
        (args.heartbeat_ms, &mut config.heartbeat),
        (args.proposal_timeout_ms, &mut config.proposal_timeout),
        (args.rpc_timeout_ms, &mut config.rpc_timeout),
        (args.founding_grace_ms, &mut config.founding_grace),
    ] {
        if let Some(given) = given {
            *option = Duration::from_millis(given);
        }
    }
    config.leader_priority = args.leader_priority.unwrap_or(config.leader_priority);
    // Errors in the options are reported before certificates are read.
    config.validate().map_err(Failure::input)?;
    if config.alone {
        return Ok(config);
    }
    choose_id(&mut config).map_err(explain)?;
    if let Some(secret) = secret(&args.secret_file, &args.secret)? {
        (config.tls, config.tls_files, config.tls_from) = (None, None, Some(secret));
    }
    if let Some(dir) = &args.certs {
        config.tls_from = None;
        let files = Certificates::new(dir, &config.node_id);
        // The error names the missing files, with the command that creates them.
        files.read()?;
        let look_every = config.tls_files.map(|files| files.look_every);
        let mut files = TlsFiles::at(&text_of(&files.cert)?, &text_of(&files.key)?, &text_of(&files.ca)?);
        files.look_every = look_every.unwrap_or(files.look_every);
        (config.tls, config.tls_files) = (None, Some(files));
    }
    if config.tls.is_none() && config.tls_files.is_none() && config.tls_from.is_none() {
        return Err(Failure::input(
            "there are no certificates: give their directory as --certs, or a secret as --secret-file",
        ));
    }
    Ok(config)
}

/// Returns the secret of the cluster, from its file or from `DISKEYVAL_SECRET`.
pub(crate) fn secret(file: &Option<PathBuf>, text: &Option<String>) -> Result<Option<Secret>, Failure> {
    Ok(file.as_deref().map(text_of).transpose()?.map(Secret::File).or(text.clone().map(Secret::Text)))
}

/// Explains why a node does not start.
pub(crate) fn explain(error: StartError) -> Failure {
    match error {
        StartError::Config(_) => Failure::input(error),
        // The directory belongs to another node or cluster.
        StartError::Storage(StorageFault::OtherNode { .. } | StorageFault::OtherCluster { .. }) => {
            Failure::input(error)
        }
        _ => Failure::failed(error),
    }
}

fn discovery_options(args: &NodeArgs, config: &mut Config) -> Result<(), Failure> {
    if let Some(names) = &args.discover {
        let defaults = Config::discover(names).map_err(Failure::input)?;
        if config.port == 0 {
            (config.host, config.port) = (defaults.host, defaults.port);
        }
        let given = Discovery::at(names).map_err(Failure::input)?;
        config.discovery.get_or_insert(given.clone()).names = given.names.clone();
    }
    let Some(discovery) = &mut config.discovery else {
        let given = [
            ("voters", args.voters.is_some()),
            ("replace-after-ms", args.replace_after_ms.is_some()),
            ("zone", args.zone.is_some()),
            ("temporary", args.temporary),
            ("handover-ms", args.handover_ms.is_some()),
            ("no-founding", args.no_founding),
        ];
        let lacks = |(option, _)| Err(Failure::input(format!("--{option} needs --discover HOST:PORT")));
        return given.into_iter().find(|(_, is_given)| *is_given && !config.alone).map_or(Ok(()), lacks);
    };
    discovery.voters = args.voters.unwrap_or(discovery.voters);
    discovery.replace_after = args.replace_after_ms.map_or(discovery.replace_after, Duration::from_millis);
    discovery.handover = args.handover_ms.map_or(discovery.handover, Duration::from_millis);
    discovery.zone = args.zone.clone().or(discovery.zone.take());
    discovery.temporary |= args.temporary;
    config.join |= args.no_founding;
    Ok(())
}

/// Applies the options of the port for Redis clients.
fn redis_options(args: &NodeArgs, config: &mut Config) -> Result<(), Failure> {
    let has_tls =
        args.redis_tls || args.redis_tls12 || args.redis_cert.is_some() || args.redis_client_ca.is_some();
    let Some(redis) = &mut config.redis else {
        let given = [
            ("password-file", args.redis_password_file.is_some()),
            ("users-file", args.redis_users_file.is_some()),
            ("tls", has_tls),
            ("advertise", args.redis_advertise.is_some()),
            ("sentinel", args.redis_sentinel.is_some()),
            ("sentinels", !args.redis_sentinels.is_empty()),
            ("lease-reads", args.redis_lease_reads),
        ];
        let lacks = |(option, _)| Err(Failure::input(format!("--redis-{option} needs --redis HOST:PORT")));
        return given.into_iter().find(|(_, is_given)| *is_given).map_or(Ok(()), lacks);
    };
    let mut files = vec![
        (&args.redis_password_file, &mut redis.password_file),
        (&args.redis_users_file, &mut redis.users_file),
    ];
    if has_tls {
        let tls = redis.tls.get_or_insert_default();
        tls.tls12 |= args.redis_tls12;
        files.extend([
            (&args.redis_cert, &mut tls.cert),
            (&args.redis_key, &mut tls.key),
            (&args.redis_client_ca, &mut tls.client_ca),
        ]);
    }
    for (given, option) in files {
        *option = given.as_deref().map(text_of).transpose()?.or(option.take());
    }
    redis.advertise = args.redis_advertise.clone().or(redis.advertise.take());
    redis.sentinel = args.redis_sentinel.clone().or(redis.sentinel.take());
    redis.sentinels.extend(args.redis_sentinels.iter().cloned());
    redis.lease_reads |= args.redis_lease_reads;
    if redis.lease_reads && config.max_clock_drift.is_none() {
        return Err(Failure::input("--redis-lease-reads needs --max-clock-drift-permille"));
    }
    Ok(())
}

/// The certificate files of one node, with their names in the directory.
struct Certificates {
    dir: PathBuf,
    id: NodeId,
    ca: PathBuf,
    cert: PathBuf,
    key: PathBuf,
}

impl Certificates {
    fn new(dir: &Path, id: &NodeId) -> Certificates {
        Certificates {
            dir: dir.to_owned(),
            id: id.clone(),
            ca: dir.join("ca.pem"),
            cert: dir.join(format!("{id}.pem")),
            key: dir.join(format!("{id}-key.pem")),
        }
    }

    fn read(&self) -> Result<(), Failure> {
        [&self.ca, &self.cert, &self.key].into_iter().try_for_each(|path| self.pem(path))
    }

    fn pem(&self, path: &Path) -> Result<(), Failure> {
        read_pem(path).map(drop).map_err(|error| {
            let remedy = match error.kind() {
                io::ErrorKind::NotFound => format!(
                    "; `diskeyval certs --dir {} {}` makes certificates, or is this the wrong directory?",
                    self.dir.display(),
                    self.id
                ),
                io::ErrorKind::PermissionDenied => "; let this user read it".to_owned(),
                _ => String::new(),
            };
            Failure::input(format!("cannot read {}: {error}{remedy}", path.display()))
        })
    }
}

/// Returns a path as text, as options need it.
pub(crate) fn text_of(path: &Path) -> Result<String, Failure> {
    let text =
        path.to_str().ok_or_else(|| Failure::input(format!("{} is a name that is no text", path.display())));
    text.map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;
    use crate::args::{Args, Command};

    fn assembled(options: &str) -> Result<Config, String> {
        let words = format!("diskeyval node --secret-file secret {options}");
        let Command::Node(args) = Args::parse_from(words.split(' ')).command else { panic!("{words}") };
        assemble(&args).map_err(|failure| format!("{failure:?}"))
    }

    #[test]
    fn options_of_discovery_override_the_file_and_need_a_name() {
        let file = tempfile::NamedTempFile::new().expect("a file");
        let json = r#"{"nodeId": "auto", "discovery": {"names": ["app:1"], "zone": "a", "temporary": true, "handoverMs": 4000}}"#;
        std::fs::write(&file, json).expect("a file");
        let from_file = format!("--config {}", file.path().display());
        for (options, zone, temporary, seconds) in [
            ("--discover app:1", None, false, 10),
            ("--discover app:1 --zone b --temporary --handover-ms 20000", Some("b"), true, 20),
            (&from_file, Some("a"), true, 4),
            (&format!("{from_file} --zone b"), Some("b"), true, 4),
        ] {
            let found = assembled(options).expect(options).discovery.expect(options);
            assert_eq!(
                (found.zone.as_deref(), found.temporary, found.handover.as_secs()),
                (zone, temporary, seconds)
            );
        }
        let error = assembled("--id n1 --listen 127.0.0.1:1 --zone a").expect_err("no discovery");
        assert!(error.contains("--zone needs --discover"), "{error}");
    }
}
