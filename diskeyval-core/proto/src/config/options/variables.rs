//! Options from variables of the environment: `DISKEYVAL_DATA` for `--data`.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::{Given, NodeOption, Unusable, apply, values};
use crate::config::{Config, Discovery};
use crate::types::ConfigError;

const PREFIX: &str = "DISKEYVAL_";

/// The options that only the command and clients read. A container has one environment for its node
/// and for `ctl`.
pub const OF_THE_COMMAND: [&str; 11] = [
    "config",
    "log",
    "log-format",
    "pretty",
    "connect",
    "name",
    "cert",
    "key",
    "ca",
    "timeout-ms",
    "instance",
];

/// Something that protects the Redis port.
struct Protection {
    name: &'static str,
    options: &'static [&'static str],
}

const TLS: Protection = Protection {
    name: "TLS",
    options: &["redis-tls", "redis-cert", "redis-key", "redis-client-ca", "redis-tls12"],
};

const PASSWORDS: Protection =
    Protection { name: "passwords", options: &["redis-password-file", "redis-users-file"] };

const CLIENT_CA: Protection = Protection { name: "CA for clients", options: &["redis-client-ca"] };

/// The beginnings of variables that are no options: `lock` sets the first one, and the others
/// belong to the demo and to tests.
const NO_OPTIONS: [&str; 9] = [
    "LOCK_TOKEN",
    "DEMO_",
    "SEED",
    "THOROUGH",
    "CONFORMANCE",
    "SUITE",
    "API_SHARD",
    "KILL_SECONDS",
    "RELEASED",
];

/// Returns the variable of an option.
pub fn name_of(option: &str) -> String {
    format!("{PREFIX}{}", option.to_uppercase().replace('-', "_"))
}

/// The variables that begin with `DISKEYVAL_` and are not empty.
#[derive(Clone, Default)]
pub struct Variables(BTreeMap<String, String>);

impl core::fmt::Debug for Variables {
    /// Never shows a value, which may be a secret.
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.write_str("Variables(..)")
    }
}

impl Variables {
    /// Selects them among names and values.
    pub fn of(all: impl IntoIterator<Item = (impl AsRef<str>, impl AsRef<str>)>) -> Variables {
        let own = all.into_iter().filter_map(|(name, value)| {
            let (name, value) = (name.as_ref(), value.as_ref().trim());
            (name.get(..PREFIX.len())?.eq_ignore_ascii_case(PREFIX) && !value.is_empty())
                .then(|| (name.into(), value.into()))
        });
        Variables(own.collect())
    }

    /// Returns the value for an option.
    pub fn get(&self, option: &str) -> Option<&str> {
        self.0.get(&name_of(option)).map(String::as_str)
    }

    /// Returns the options of a node.
    pub fn given(&self) -> Vec<Given> {
        // `DISKEYVAL_JOIN` is a list of members, or stands for `DISKEYVAL_NO_FOUNDING`.
        let join = self.get("join").filter(|text| values::switch(text).is_ok());
        let of_option = |option: &'static NodeOption| {
            let text = self.get(option.name()).into_iter();
            let texts: Vec<&str> = match option.name() {
                "no-founding" => text.chain(join).collect(),
                "join" if join.is_some() => Vec::new(),
                _ if option.is_list() => text.flat_map(values::items).collect(),
                _ => text.collect(),
            };
            texts.into_iter().map(move |text| Given {
                option,
                value: text.into(),
                is_variable: true,
            })
        };
        NodeOption::all().flat_map(of_option).collect()
    }

    /// Checks that each variable is an option, or is set by others. A node makes this check, since
    /// it would run without what a mistyped variable asks for, such as its volume or TLS.
    ///
    /// # Errors
    /// [`ConfigError::BadVariable`], without the value, which may be a secret.
    pub fn check_names(&self) -> Result<(), ConfigError> {
        let Some((name, nearest)) = self.unknown().next() else { return Ok(()) };
        let why = format!("it is no option: did you mean {nearest}? Correct or remove it");
        Err(ConfigError::BadVariable { name: name.clone(), why })
    }

    /// Returns a warning for each variable that is probably a mistake. None of them has a value,
    /// which may be a secret.
    pub fn warnings(&self) -> Vec<String> {
        let unknown = self.unknown().map(|(name, nearest)| {
            format!("{name} is no option, and has no effect: did you mean {nearest}?")
        });
        let is_quoted = |value: &String| {
            ['"', '\''].iter().any(|mark| value.starts_with(*mark) && value.ends_with(*mark))
        };
        let quoted = known_names().filter(|name| self.0.get(name).is_some_and(is_quoted));
        let quoted = quoted.map(|name| {
            format!(
                "the value of {name} has quotation marks around it, which count as a part of it"
            )
        });
        unknown.chain(quoted).collect()
    }

    /// Returns the names that are no options and are not set by others, each with the name that
    /// resembles it most.
    fn unknown(&self) -> impl Iterator<Item = (&String, String)> {
        let is_unknown = |(name, value): &(&String, &String)| {
            known_names().all(|known| known != **name) && !is_set_by_others(name, value)
        };
        self.0.iter().filter(is_unknown).filter_map(|(name, _)| {
            Some((name, known_names().min_by_key(|known| distance(&name.to_uppercase(), known))?))
        })
    }

    /// Checks that no variable asks in vain for a protection of the Redis port: TLS, passwords or
    /// certificates of clients.
    ///
    /// # Errors
    /// [`ConfigError::BadVariable`] if the port lacks one, although a variable gives it.
    pub fn check_redis_port(&self, config: &Config) -> Result<(), ConfigError> {
        let Some(redis) = &config.redis else { return Ok(()) };
        let has_client_ca = redis.tls.as_ref().is_some_and(|tls| tls.client_ca.is_some());
        let has_password =
            redis.password.is_some() || redis.password_file.is_some() || redis.users_file.is_some();
        let protections =
            [(redis.tls.is_some(), &TLS), (has_password, &PASSWORDS), (has_client_ca, &CLIENT_CA)];
        protections
            .into_iter()
            .filter(|(is_there, _)| !is_there)
            .try_for_each(|(_, missing)| self.check_unasked(missing))
    }

    fn check_unasked(&self, missing: &Protection) -> Result<(), ConfigError> {
        let asks_for_it = |option: &&&str| {
            self.get(option).is_some_and(|value| values::switch(value) != Ok(false))
        };
        let Some(option) = missing.options.iter().find(asks_for_it) else { return Ok(()) };
        let what = missing.name;
        let why = format!(
            "the program sets a Redis port without {what}: give that port {what}, or remove the \
             variable"
        );
        Err(ConfigError::BadVariable { name: name_of(option), why })
    }
}

/// Returns the variables of all options of nodes, clients and the command.
fn known_names() -> impl Iterator<Item = String> {
    NodeOption::all().map(NodeOption::name).chain(OF_THE_COMMAND).map(name_of)
}

/// Returns `true` for [`NO_OPTIONS`], and for what Kubernetes makes of a service, or Docker of a
/// link, whose name begins with `diskeyval`. A new service must not stop the next start of a node.
fn is_set_by_others(name: &str, value: &str) -> bool {
    let has_port_number = name
        .split("_PORT_")
        .skip(1)
        .any(|rest| rest.starts_with(|char: char| char.is_ascii_digit()));
    let is_of_service = has_port_number
        || name.ends_with("_SERVICE_HOST")
        || name.contains("_SERVICE_PORT")
        || name.ends_with("_PORT") && value.contains("://");
    let is_of_link = name.contains("_ENV_") || name.ends_with("_NAME") && value.starts_with('/');
    is_of_service
        || is_of_link
        || NO_OPTIONS.iter().any(|start| name[PREFIX.len()..].starts_with(start))
}

/// Returns how many bytes have to be added and removed to make one name of the other.
fn distance(one: &str, other: &str) -> usize {
    let mut row: Vec<usize> = (0..=other.len()).collect();
    for byte in one.bytes() {
        let mut diagonal = row[0];
        row[0] += 1;
        for (place, theirs) in other.bytes().enumerate() {
            let cost = if byte == theirs { diagonal } else { 1 + row[place].min(row[place + 1]) };
            diagonal = core::mem::replace(&mut row[place + 1], cost);
        }
    }
    row[other.len()]
}

/// Returns the variables of this process.
#[cfg(feature = "paths")]
pub(super) fn environment() -> impl Iterator<Item = (String, String)> {
    extern crate std;
    let text = |text: std::ffi::OsString| text.to_string_lossy().into_owned();
    std::env::vars_os().map(move |(name, value)| (text(name), text(value)))
}

impl Config {
    /// Reads the options of `diskeyval node` from variables: `DISKEYVAL_DISCOVER` for `--discover`,
    /// `DISKEYVAL_SECRET_FILE` for `--secret-file`, and so on. Sizes and times may have units, as
    /// `512Mi` and `10s`. Empty variables are ignored, and so are those that Kubernetes makes of a
    /// service called `diskeyval`, or Docker of a link.
    ///
    /// What the program sets afterwards overrides a variable, and the node logs a warning for that.
    /// It does not start if a variable without effect would leave the Redis port without TLS or
    /// passwords, or a new node's data outside the directory that was meant.
    ///
    /// # Errors
    /// [`ConfigError::BadVariable`], which names the variable: its value is invalid, or it begins
    /// with `DISKEYVAL_` and is no option.
    #[cfg(feature = "paths")]
    pub fn from_env() -> Result<Config, ConfigError> {
        Config::from_variables(environment())
    }

    /// Works like `from_env`, with these names and values.
    ///
    /// ```
    /// # use diskeyval_proto as diskeyval_core;
    /// use diskeyval_core::Config;
    ///
    /// let config = Config::from_variables([
    ///     ("DISKEYVAL_DISCOVER", "app.internal:8050"),
    ///     ("DISKEYVAL_PORT", "tcp://10.0.0.1:6379"),
    /// ])?;
    /// assert_eq!(config.port, 8050);
    /// # Ok::<(), diskeyval_core::ConfigError>(())
    /// ```
    ///
    /// # Errors
    /// [`ConfigError::BadVariable`], which names the variable.
    pub fn from_variables(
        variables: impl IntoIterator<Item = (impl AsRef<str>, impl AsRef<str>)>,
    ) -> Result<Config, ConfigError> {
        let variables = Variables::of(variables);
        variables.check_names()?;
        let mut config =
            Config { warnings: variables.warnings(), ..Config::new(Discovery::DRAWN_ID)? };
        let given = variables.given();
        for (one, why) in apply(&mut config, &given) {
            let (name, text) = (name_of(one.option.name()), one.explain(&why));
            match why {
                // Released programs start with such variables. Not so with a number of voters,
                // which would be a false promise.
                Unusable::Needs(_) if one.option.name() != "voters" => {
                    config.warnings.push(format!("{name} has no effect: {text}"))
                }
                _ => return Err(ConfigError::BadVariable { name, why: text }),
            }
        }
        if variables.get("config").is_some() {
            config
                .warnings
                .push("DISKEYVAL_CONFIG has no effect: only the command reads such a file".into());
        }
        if !config.alone && config.discovery.is_none() && variables.get("id").is_none() {
            let why = "set it to HOST:PORT of a name that lists all replicas. For one replica in \
                       development, set DISKEYVAL_ALONE=true; for fixed members, DISKEYVAL_ID";
            return Err(ConfigError::BadVariable { name: name_of("discover"), why: why.into() });
        }
        Ok(Config { variables, ..config })
    }
}

#[cfg(test)]
mod tests {
    use alloc::string::ToString;
    use core::assert_matches;
    use core::time::Duration;

    use super::*;

    fn read(lines: &str) -> Result<Config, ConfigError> {
        Config::from_variables(lines.lines().filter_map(|line| line.split_once('=')))
    }

    #[test]
    fn the_variables_of_a_kubernetes_service_and_of_a_docker_link_are_ignored() {
        let config = read(
            "DISKEYVAL_DISCOVER=app:8050\nDISKEYVAL_VOTERS=5\nDISKEYVAL_DATA=/data\
             \nDISKEYVAL_JOIN=true\nDISKEYVAL_ID=\nDISKEYVAL_PORT=tcp://10.0.0.1:6379\
             \nDISKEYVAL_SERVICE_HOST=10.0.0.1\nDISKEYVAL_REDIS_PORT=tcp://10.0.0.2:6379\
             \nDISKEYVAL_ENV_PATH=/bin\nDISKEYVAL_1_ENV_DISKEYVAL_DATA=/data\
             \nDISKEYVAL_1_NAME=/web/diskeyval_1\nDISKEYVAL_DATA_DIR=",
        )
        .expect("good variables");
        assert_eq!(
            (config.port, config.discovery.as_ref().map(|discovery| discovery.voters)),
            (8050, Some(5))
        );
        assert!(
            config.join
                && config.persistence.is_some()
                && config.warnings.is_empty()
                && config.redis.is_none()
                && config.validate().is_ok()
        );
    }

    #[test]
    fn variables_and_methods_give_the_same_zone_and_kind_of_directory() {
        let config = read(
            "DISKEYVAL_DISCOVER=app:1\nDISKEYVAL_ZONE=eu-1a\nDISKEYVAL_TEMPORARY=True\
             \nDISKEYVAL_HANDOVER_MS=25000\nDISKEYVAL_JOIN=false",
        )
        .expect("good variables");
        let mut expected = Config::discover("app:1")
            .expect("a name")
            .zone("eu-1a")
            .temporary()
            .discovery
            .expect("it has one");
        assert!(expected.temporary && expected.zone.is_some());
        expected.handover = Duration::from_secs(25);
        assert_eq!((config.discovery, config.join), (Some(expected), false));
        assert!(Config::new("n1").expect("a name").zone("eu-1a").temporary().validate().is_ok());
    }

    #[test]
    fn an_unknown_variable_is_refused_without_its_value() {
        for (line, said) in [
            ("DISKEYVAL_DATA_DIR=hidden", "did you mean DISKEYVAL_DATA?"),
            ("DISKEYVAL_REDIS_PASSWORD=hidden", "did you mean DISKEYVAL_REDIS_PASSWORD_FILE?"),
            ("DISKEYVAL_ELECTION_TIMEOUT=hidden", "did you mean DISKEYVAL_ELECTION_TIMEOUT_MS?"),
            ("DISKEYVAL_MONTIOR=hidden", "did you mean DISKEYVAL_MONITOR?"),
            ("diskeyval_data=hidden", "did you mean DISKEYVAL_DATA?"),
            ("DISKEYVAL_PORT=8050", "DISKEYVAL_PORT cannot be used: it is no option"),
            ("DISKEYVAL_CLUSTER_NAME=hidden", "did you mean DISKEYVAL_CLUSTER?"),
        ] {
            let error = read(&format!("DISKEYVAL_ID=a\n{line}")).expect_err(line).to_string();
            assert!(error.contains(said) && !error.contains("hidden"), "{error}");
        }
    }

    #[test]
    fn a_variable_without_effect_gets_a_warning_without_its_value() {
        for (line, said) in [
            ("DISKEYVAL_DATA=\"hidden\"", "quotation marks"),
            ("DISKEYVAL_REDIS_TLS=True", "it needs DISKEYVAL_REDIS"),
            ("DISKEYVAL_CONFIG=hidden", "only the command"),
        ] {
            let warnings = read(&format!("DISKEYVAL_ID=a\n{line}")).expect(line).warnings;
            assert_matches!(&warnings[..], [one] if one.contains(said) && !one.contains("hidden"));
        }
    }

    #[test]
    fn an_error_names_its_variable_and_no_secret() {
        for (lines, name) in [
            ("", "DISKEYVAL_DISCOVER"),
            ("DISKEYVAL_ALONE=false", "DISKEYVAL_DISCOVER"),
            ("DISKEYVAL_DISCOVER=app", "DISKEYVAL_DISCOVER"),
            ("DISKEYVAL_DISCOVER=app:1\nDISKEYVAL_VOTERS=three", "DISKEYVAL_VOTERS"),
            ("DISKEYVAL_DISCOVER=app:1\nDISKEYVAL_ZONE=eu west", "DISKEYVAL_ZONE"),
            ("DISKEYVAL_DISCOVER=app:1\nDISKEYVAL_TEMPORARY=perhaps", "DISKEYVAL_TEMPORARY"),
            ("DISKEYVAL_ID=a\nDISKEYVAL_PEER=b", "DISKEYVAL_PEER"),
            (
                "DISKEYVAL_ID=a\nDISKEYVAL_SECRET=hidden\nDISKEYVAL_SECRET_FILE=file",
                "DISKEYVAL_SECRET",
            ),
        ] {
            let error = read(lines).expect_err(lines).to_string();
            assert!(
                error.starts_with(&format!("the variable {name} ")) && !error.contains("hidden"),
                "{error}"
            );
        }
    }
}
