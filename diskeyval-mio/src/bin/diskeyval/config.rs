//! The configuration of a node, from options, a file and certificates.

mod file;

use std::path::{Path, PathBuf};
use std::{env, io};

use diskeyval_host::options::variables::Variables;
use diskeyval_host::options::{self, Given, Unusable};
use diskeyval_host::{choose_id, read_pem};
use diskeyval_mio::{Config, Discovery, Secret, StartError, StorageFault};

use crate::args::NodeArgs;
use crate::exit::Failure;
use crate::paths;
use file::from_file;

/// Returns the variables of this process.
pub(crate) fn environment() -> Result<Variables, Failure> {
    let named = || env::vars_os().filter_map(|(name, value)| Some((name.into_string().ok()?, value)));
    match named().find(|(name, value)| name.starts_with("DISKEYVAL_") && value.to_str().is_none()) {
        Some((name, _)) => Err(Failure::input(format!("the value of {name} is no text: use UTF-8"))),
        None => {
            Ok(Variables::of(named().filter_map(|(name, value)| Some((name, value.into_string().ok()?)))))
        }
    }
}

/// Returns the flags, and the variables that no flag overrides. Paths may begin with `~`.
fn given(args: &NodeArgs, variables: &Variables) -> Result<Vec<Given>, Failure> {
    let is_flag = |name| args.flags.iter().any(|flag| flag.option.name() == name);
    let mut given = variables.given();
    given.retain(|variable| !is_flag(variable.option.name()) && !variable.option.alternatives().any(is_flag));
    given.extend_from_slice(&args.flags);
    for path in given.iter_mut().filter(|one| matches!(one.option.value(), Some("FILE" | "DIR" | "PATH"))) {
        let name = path.spell(path.option.name());
        if path.value.is_empty() {
            return Err(Failure::input(format!("{name} is empty: is a variable not set?")));
        }
        path.value = text_of(
            &paths::expand(path.value.as_ref()).map_err(|why| Failure::input(format!("{name}: {why}")))?,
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
    let id = value_of(given, "id").or(has_any(&["discover", "alone"]).then_some(Discovery::DRAWN_ID));
    let mut config = file.map_or_else(
        || Config::new(Discovery::DRAWN_ID).map_err(Failure::input),
        |path| from_file(path, id),
    )?;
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
    match file.is_some()
        || config.alone
        || config.discovery.is_some()
        || has_any(&["id"]) && has_any(&["listen"])
    {
        true => Ok(config),
        false => Err(Failure::input(
            "give --discover HOST:PORT; or --alone, for development; or --id and --listen, for a fixed member",
        )),
    }
}

/// Combines all sources, and checks the result. A flag overrides a variable, and a variable the file.
pub(crate) fn assemble(args: &NodeArgs, variables: &Variables) -> Result<Config, Failure> {
    let given = given(args, variables)?;
    let mut config = combine(args.config.as_deref(), &given)?;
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
    if config.tls.is_none() && config.tls_files.is_none() && config.tls_from.is_none() {
        return Err(Failure::input(
            "there are no certificates: give a secret as --secret-file, or their directory as --certs",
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

/// Names the first file that cannot be read, with the command that creates it.
fn check_certificates(config: &Config, dir: &str) -> Result<(), Failure> {
    config.tls_files.iter().flat_map(|files| [&files.ca, &files.cert, &files.key]).try_for_each(|path| {
        read_pem(path.as_ref()).map(drop).map_err(|error| {
            let remedy = match error.kind() {
                io::ErrorKind::NotFound => format!(
                    "; `diskeyval certs --dir {dir} {}` makes certificates, or is this the wrong directory?",
                    config.node_id
                ),
                io::ErrorKind::PermissionDenied => "; let this user read it".to_owned(),
                _ => String::new(),
            };
            Failure::input(format!("cannot read {path}: {error}{remedy}"))
        })
    })
}

/// Returns a path as text, as options need it.
pub(crate) fn text_of(path: &Path) -> Result<String, Failure> {
    let text =
        path.to_str().ok_or_else(|| Failure::input(format!("{} is a name that is no text", path.display())));
    text.map(str::to_owned)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use clap::Parser;
    use diskeyval_host::options::NodeOption;
    use diskeyval_host::options::variables::name_of;

    use super::*;
    use crate::args::{Args, Command};

    fn combined(flags: &str, variables: &[(String, String)]) -> Result<Config, String> {
        let words = format!("diskeyval node {flags}");
        let Command::Node(args) = Args::parse_from(words.split_whitespace()).command else {
            panic!("{words}")
        };
        let given = given(&args, &Variables::of(variables.iter().cloned()));
        given
            .and_then(|given| combine(args.config.as_deref(), &given))
            .map_err(|failure| format!("{failure:?}"))
    }

    fn assembled(flags: &str) -> Result<Config, String> {
        combined(flags, &[])
    }

    /// Returns the configuration that options give, after checking that they do so as flags, as variables, and in a program.
    fn in_all_ways(options: &BTreeMap<&str, &str>) -> serde_json::Value {
        let flags: String = options.iter().map(|(name, value)| format!(" --{name}={value}")).collect();
        let variables: Vec<_> =
            options.iter().map(|(name, value)| (name_of(name), (*value).to_owned())).collect();
        let of_program = Config::from_variables(variables.clone()).map_err(|error| error.to_string());
        let all = [combined(&flags, &[]), combined("", &variables), of_program];
        let [first, second, third] =
            all.map(|config| serde_json::to_value(config.expect(&flags)).expect("JSON"));
        assert_eq!((&first, &first), (&second, &third), "{flags}");
        first
    }

    #[test]
    fn each_option_has_an_effect_and_the_same_one_in_all_ways() {
        for option in NodeOption::all() {
            let mut options = BTreeMap::from([
                ("discover", "a:1"),
                ("id", "a"),
                ("listen", "a:1"),
                ("data", "a"),
                ("redis", "a:2"),
                ("max-clock-drift-permille", "1"),
            ]);
            options.retain(|name, _| option.alternatives().all(|other| other != *name));
            options.extend((option.name() == "look-every-ms").then_some(("certs", "a")));
            let without = in_all_ways(&options);
            let value = match option.value() {
                None => {
                    options.insert(option.name(), "false");
                    assert_eq!(in_all_ways(&options), without);
                    "True"
                }
                Some("SIZE") => "512Mi",
                Some("TIME") => "7s",
                Some("HOST:PORT") => "b:3",
                Some("ID=HOST:PORT") => "b=b:3,c=c:3",
                Some(_) => "5",
            };
            options.insert(option.name(), value);
            assert_ne!(in_all_ways(&options), without, "{option:?}");
        }
    }

    #[test]
    fn a_flag_overrides_its_variable_and_those_that_it_excludes() {
        let variables = [("peer", "b=b:1"), ("certs", "c"), ("data", "d"), ("join", "True")]
            .map(|(name, value)| (name_of(name), value.into()));
        let config = combined("--discover a:1 --secret-file s --data e", &variables).expect("valid");
        assert!(config.peers.is_empty() && config.tls_files.is_none() && config.join);
        assert_eq!(config.persistence.expect("a directory").dir, "e");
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
