//! The configuration of a node, from options, a file and certificates.

mod file;
#[cfg(test)]
mod tests;

use std::path::{Path, PathBuf};
use std::{env, io};

use diskeyval_host::options::variables::Variables;
use diskeyval_host::options::{self, Given, Unusable};
use diskeyval_host::{
    check_replaced_directory, check_switches, choose_id, is_off_in_vain, read_pem,
};
use diskeyval_mio::{Config, ConfigError, Discovery, Secret, StartError, StorageFault};
use diskeyval_proto::internal::ConfigExt;

use crate::args::NodeArgs;
use crate::exit::Failure;
use crate::paths;
use file::from_file;

/// Returns the variables of this process.
pub(crate) fn environment() -> Result<Variables, Failure> {
    let named =
        || env::vars_os().filter_map(|(name, value)| Some((name.into_string().ok()?, value)));
    match named().find(|(name, value)| name.starts_with("DISKEYVAL_") && value.to_str().is_none()) {
        Some((name, _)) => {
            Err(Failure::input(format!("the value of {name} is no text: use UTF-8")))
        }
        None => Ok(Variables::of(
            named().filter_map(|(name, value)| Some((name, value.into_string().ok()?))),
        )),
    }
}

/// Returns the flags, and the variables that no flag overrides. Paths may begin with `~`.
fn given(args: &NodeArgs, variables: &Variables) -> Result<Vec<Given>, Failure> {
    let is_flag = |name| args.flags.iter().any(|flag| flag.option.name() == name);
    let mut given = variables.given();
    given.retain(|variable| {
        !is_flag(variable.option.name()) && !variable.option.alternatives().any(is_flag)
    });
    given.extend_from_slice(&args.flags);
    for path in
        given.iter_mut().filter(|one| matches!(one.option.value(), Some("FILE" | "DIR" | "PATH")))
    {
        let name = path.spell(path.option.name());
        if path.value.is_empty() {
            return Err(Failure::input(format!("{name} is empty: is a variable not set?")));
        }
        path.value = text_of(
            &paths::expand(path.value.as_ref())
                .map_err(|why| Failure::input(format!("{name}: {why}")))?,
        )?;
    }
    Ok(given)
}

fn value_of<'g>(given: &'g [Given], name: &str) -> Option<&'g str> {
    given.iter().find(|one| one.option.name() == name).map(|one| &one.value[..])
}

/// Applies options to those of the file, or to the defaults.
fn combine(file: Option<&Path>, given: &[Given]) -> Result<Config, Failure> {
    let has_any = |names: &[&str]| names.iter().any(|name| value_of(given, name).is_some());
    let id =
        value_of(given, "id").or(has_any(&["discover", "alone"]).then_some(Discovery::DRAWN_ID));
    let mut config = file.map_or_else(
        || Config::new(Discovery::DRAWN_ID).map_err(Failure::input),
        |path| from_file(path, id),
    )?;
    let of_file = config.clone();
    if has_any(&["peer", "join"]) {
        config.peers.clear();
    }
    if let Some((one, why)) = options::apply(&mut config, given).first() {
        let name = one.spell(one.option.name());
        return Err(Failure::input(match why {
            Unusable::Needs(other) => format!("{name} needs {}", one.spell(other)),
            _ => format!("{name}: {}", one.explain(why)),
        }));
    }
    check_switches(given, &config).map_err(|error| match error {
        // It may be a flag.
        ConfigError::BadVariable { name, why } => Failure::input(format!("{name}: {why}")),
        error => Failure::input(error),
    })?;
    let warnings = overridden_settings(&of_file, given, &config);
    config.warnings_mut().extend(warnings);
    if let Some(kept) = &of_file.persistence {
        note_replaced_directory(
            "`persistence.dir` of the file",
            Path::new(&kept.dir),
            &mut config,
        )?;
    }
    match file.is_some()
        || config.alone
        || config.discovery.is_some()
        || has_any(&["id"]) && has_any(&["listen"])
    {
        true => Ok(config),
        false => Err(Failure::input(
            "give --discover HOST:PORT; or --alone, for development; or --id and --listen, for a \
             fixed member",
        )),
    }
}

/// Returns a warning for each surprise in the way in which options and a file have combined to
/// `config`.
fn overridden_settings(of_file: &Config, given: &[Given], config: &Config) -> Vec<String> {
    let mut warnings = Vec::new();
    for one in given.iter().filter(|one| is_off_in_vain(one, config)) {
        let name = one.spell(one.option.name());
        warnings.push(format!(
            "{name}={} has no effect, since the file or another option turns it on: remove that",
            one.value
        ));
    }
    if config.discovery.is_some()
        && !config.alone
        && of_file.port == 0
        && value_of(given, "listen").is_none()
    {
        if config.port == 0 {
            warnings.push(
                "the file has `discovery`, but no `port`, so the node takes a free port, which \
                 the other replicas do not find: set `host` and `port`"
                    .into(),
            );
        } else if of_file.host != config.host && of_file.host != "127.0.0.1" {
            warnings.push(
                "`host` of the file has no effect without `port`, so the node listens on all \
                 addresses: set `port`"
                    .into(),
            );
        }
    }
    warnings
}

/// Refuses or warns if the node does not keep its data in the directory `unused`, which `source`
/// names.
///
/// The image and the systemd unit always give `--data`. That has to win, since existing nodes have
/// their data there.
fn note_replaced_directory(
    source: &str,
    unused: &Path,
    config: &mut Config,
) -> Result<(), Failure> {
    let Some(used) = config.persistence.as_ref().map(|kept| PathBuf::from(&kept.dir)) else {
        return Ok(());
    };
    let resolved = |path: &Path| path.canonicalize().or_else(|_| std::path::absolute(path)).ok();
    if resolved(&used) == resolved(unused) {
        return Ok(());
    }
    let remedy = format!("Mount any volume at {}, and remove that setting", used.display());
    check_replaced_directory(source, unused, &used, &remedy).map_err(Failure::input)?;
    let (used, unused) = (used.display(), unused.display());
    config
        .warnings_mut()
        .push(format!("{source} has no effect: the data is in {used}, not in {unused}. {remedy}"));
    Ok(())
}

/// Combines all sources, and checks the result. A flag overrides a variable, and a variable the
/// file.
pub(crate) fn assemble(args: &NodeArgs, variables: &Variables) -> Result<Config, Failure> {
    let given = given(args, variables)?;
    let mut config = combine(args.config.as_deref(), &given)?;
    if let Some(dir) = variables.get("data").and_then(|dir| paths::expand(dir.as_ref()).ok()) {
        note_replaced_directory("DISKEYVAL_DATA", &dir, &mut config)?;
    }
    variables.check_redis_port(&config).map_err(Failure::input)?;
    // Errors in the options are reported before certificates are read.
    config.validate().map_err(Failure::input)?;
    if config.alone {
        return Ok(config);
    }
    choose_id(&mut config).map_err(explain)?;
    if let Some(dir) = value_of(&given, "certs") {
        // The id may have come from the directory of the node.
        options::use_certificates(&mut config, dir);
        check_certificates(&config, dir)?;
    }
    if config.tls.is_none() && config.tls_files.is_none() && config.secret.is_none() {
        return Err(Failure::input(
            "there are no certificates: give a secret as --secret-file, or their directory as \
             --certs",
        ));
    }
    Ok(config)
}

/// Returns the secret of the cluster, from its file or from `DISKEYVAL_SECRET`.
pub(crate) fn secret(
    file: &Option<PathBuf>,
    text: &Option<String>,
) -> Result<Option<Secret>, Failure> {
    Ok(file
        .as_deref()
        .map(text_of)
        .transpose()?
        .map(Secret::File)
        .or(text.clone().map(Secret::Text)))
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

/// Names the first file that cannot be read, with the command that creates it.
fn check_certificates(config: &Config, dir: &str) -> Result<(), Failure> {
    config.tls_files.iter().flat_map(|files| [&files.ca, &files.cert, &files.key]).try_for_each(
        |path| {
            read_pem(path.as_ref()).map(drop).map_err(|error| {
                let remedy = match error.kind() {
                    io::ErrorKind::NotFound => format!(
                        "; `diskeyval certs --dir {dir} {}` makes certificates, or is this the \
                         wrong directory?",
                        config.node_id
                    ),
                    io::ErrorKind::PermissionDenied => "; let this user read it".to_owned(),
                    _ => String::new(),
                };
                Failure::input(format!("cannot read {path}: {error}{remedy}"))
            })
        },
    )
}

/// Returns a path as text, as options need it.
pub(crate) fn text_of(path: &Path) -> Result<String, Failure> {
    let text = path
        .to_str()
        .ok_or_else(|| Failure::input(format!("{} is a name that is no text", path.display())));
    text.map(str::to_owned)
}
