//! A configuration from variables of the environment.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString};
use core::fmt::Display;
use core::str::FromStr;
use core::time::Duration;

use super::discovery::is_zone;
use super::{Address, ClientAccess, Config, Persistence, Redis, Secret, TlsFiles};
use crate::types::{ConfigError, Member, NodeId};

const PREFIX: &str = "DISKEYVAL_";

/// Variables by their names without [`PREFIX`].
struct Variables(BTreeMap<String, String>);

fn bad(name: &str, why: impl Display) -> ConfigError {
    ConfigError::BadVariable { name: format!("{PREFIX}{name}"), why: why.to_string() }
}

/// Returns the value of a switch, or `None` if the text is none.
fn switch_of(text: &str) -> Option<bool> {
    match text.to_ascii_lowercase().as_str() {
        "true" | "1" | "yes" => Some(true),
        "false" | "0" | "no" => Some(false),
        _ => None,
    }
}

impl Variables {
    fn switch(&self, name: &str) -> Result<bool, ConfigError> {
        self.0
            .get(name)
            .map_or(Ok(false), |text| switch_of(text).ok_or_else(|| bad(name, "give `true` or `false`")))
    }

    fn text(&self, name: &str) -> Option<String> {
        self.0.get(name).cloned()
    }

    fn parsed<T: FromStr<Err: Display>>(&self, name: &str) -> Result<Option<T>, ConfigError> {
        self.0.get(name).map(|text| text.parse().map_err(|why| bad(name, why))).transpose()
    }

    fn number<T: FromStr>(&self, name: &str) -> Result<Option<T>, ConfigError> {
        self.0.get(name).map(|text| text.parse().map_err(|_| bad(name, "give a whole number"))).transpose()
    }

    fn list<T: FromStr<Err: Display>>(&self, name: &str) -> impl Iterator<Item = Result<T, ConfigError>> {
        let words = self
            .0
            .get(name)
            .into_iter()
            .flat_map(|text| text.split([',', ' ']))
            .filter(|word| !word.is_empty());
        words.map(move |word| word.parse().map_err(|why| bad(name, why)))
    }

    fn time(&self, name: &str, option: &mut Duration) -> Result<(), ConfigError> {
        *option = self.number(name)?.map_or(*option, Duration::from_millis);
        Ok(())
    }

    /// Returns the id and the other replicas.
    fn cluster(&self) -> Result<Config, ConfigError> {
        let id = self.text("ID").map(|id| NodeId::new(&id).map_err(|why| bad("ID", why))).transpose()?;
        if self.switch("ALONE")? {
            return Config::new(super::alone::ID).map(Config::alone);
        }
        let mut config = match (self.text("DISCOVER"), &id) {
            (Some(names), _) => Config::discover(&names).map_err(|why| bad("DISCOVER", why))?,
            (None, Some(id)) => Config::new(id.as_str())?,
            (None, None) => {
                return Err(bad(
                    "DISCOVER",
                    "set it to HOST:PORT of a name that lists all replicas. For one replica in development, set DISKEYVAL_ALONE=true; for fixed members, DISKEYVAL_ID",
                ));
            }
        };
        config.node_id = id.unwrap_or(config.node_id);
        match &mut config.discovery {
            Some(discovery) => {
                discovery.voters = self.number("VOTERS")?.unwrap_or(discovery.voters);
                self.time("REPLACE_AFTER_MS", &mut discovery.replace_after)?;
                self.time("HANDOVER_MS", &mut discovery.handover)?;
                discovery.temporary = self.switch("TEMPORARY")?;
                discovery.zone = self.text("ZONE");
                if !discovery.zone.as_deref().is_none_or(is_zone) {
                    return Err(bad("ZONE", "give 1 to 63 letters, digits, `.`, `_` or `-`"));
                }
            }
            None if self.0.contains_key("VOTERS") => {
                return Err(bad("VOTERS", "it needs DISKEYVAL_DISCOVER"));
            }
            None => {}
        }
        // `JOIN` is a switch, or a list of members.
        let is_list = |name: &&str| self.0.get(*name).is_some_and(|text| switch_of(text).is_none());
        for name in ["PEER", "JOIN"].into_iter().filter(is_list) {
            for member in self.list::<Member>(name) {
                let Member { node, address } = member?;
                let address = address.ok_or_else(|| bad(name, "give ID=HOST:PORT"))?;
                config = config.peer(node.as_str(), address.host(), address.port())?;
            }
        }
        config.join = self.0.get("JOIN").is_some_and(|text| switch_of(text).unwrap_or(true));
        config.cluster = self.text("CLUSTER").unwrap_or(config.cluster);
        Ok(config)
    }

    fn credentials(&self, config: &mut Config) -> Result<(), ConfigError> {
        config.tls_from = match (self.text("SECRET"), self.text("SECRET_FILE")) {
            (Some(_), Some(_)) => {
                return Err(bad("SECRET", "DISKEYVAL_SECRET_FILE is set, too: remove one of them"));
            }
            (text, file) => text.map(Secret::Text).or(file.map(Secret::File)),
        };
        let id = &config.node_id;
        let files = |dir| {
            TlsFiles::at(&format!("{dir}/{id}.pem"), &format!("{dir}/{id}-key.pem"), &format!("{dir}/ca.pem"))
        };
        config.tls_files = self.text("CERTS").map(files);
        for (name, read_only) in [("ALLOW_CLIENT", false), ("ALLOW_READER", true)] {
            for access in self.list::<ClientAccess>(name) {
                config.clients.push(ClientAccess { read_only, ..access? });
            }
        }
        Ok(())
    }

    fn ports(&self, config: &mut Config) -> Result<(), ConfigError> {
        if let Some(listen) = self.parsed::<Address>("LISTEN")? {
            (config.host, config.port) = (listen.host().into(), listen.port());
        }
        (config.advertise, config.monitor) = (self.parsed("ADVERTISE")?, self.parsed("MONITOR")?);
        config.control = self.text("CONTROL");
        if let Some(listen) = self.parsed::<Address>("REDIS")? {
            let redis = config.redis.insert(Redis::listen(listen.host(), listen.port())?);
            (redis.password_file, redis.users_file) =
                (self.text("REDIS_PASSWORD_FILE"), self.text("REDIS_USERS_FILE"));
        }
        Ok(())
    }
}

impl Config {
    /// Reads the options of `diskeyval node` from variables: `DISKEYVAL_DISCOVER` for `--discover`, `DISKEYVAL_SECRET_FILE` for
    /// `--secret-file`, and so on. The manual lists them. Empty variables and all others are ignored, such as those that Kubernetes
    /// makes of a service called `diskeyval`.
    ///
    /// # Errors
    /// [`ConfigError::BadVariable`], which names the variable.
    #[cfg(feature = "paths")]
    pub fn from_env() -> Result<Config, ConfigError> {
        extern crate std;
        let text = |text: std::ffi::OsString| text.to_string_lossy().into_owned();
        Config::from_variables(std::env::vars_os().map(|(name, value)| (text(name), text(value))))
    }

    /// Works like `from_env`, with these names and values.
    ///
    /// ```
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
        let own = variables.into_iter().filter_map(|(name, value)| {
            let (name, value) = (name.as_ref().strip_prefix(PREFIX)?, value.as_ref().trim());
            (!value.is_empty()).then(|| (name.to_string(), value.to_string()))
        });
        let variables = Variables(own.collect());
        let mut config = variables.cluster()?;
        variables.credentials(&mut config)?;
        variables.ports(&mut config)?;
        config.persistence = variables.text("DATA").map(|dir| Persistence::in_dir(&dir));
        config.limits.memory_bytes = variables.number("MEMORY_BYTES")?;
        config.limits.state_bytes = variables.number("STATE_BYTES")?;
        config.max_clock_drift = variables.number("MAX_CLOCK_DRIFT_PERMILLE")?;
        config.leader_priority = variables.number("LEADER_PRIORITY")?.unwrap_or_default();
        variables.time("ELECTION_TIMEOUT_MS", &mut config.election_timeout)?;
        variables.time("HEARTBEAT_MS", &mut config.heartbeat)?;
        variables.time("PROPOSAL_TIMEOUT_MS", &mut config.proposal_timeout)?;
        variables.time("RPC_TIMEOUT_MS", &mut config.rpc_timeout)?;
        variables.time("FOUNDING_GRACE_MS", &mut config.founding_grace)?;
        Ok(config)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(lines: &str) -> Result<Config, ConfigError> {
        Config::from_variables(lines.lines().filter_map(|line| line.split_once('=')))
    }

    #[test]
    fn the_variables_of_a_kubernetes_service_are_ignored() {
        let config = read(
            "DISKEYVAL_DISCOVER=app:8050\nDISKEYVAL_VOTERS=5\nDISKEYVAL_DATA=/data\nDISKEYVAL_JOIN=true\nDISKEYVAL_ID=\n\
            DISKEYVAL_PORT=tcp://10.0.0.1:6379\nDISKEYVAL_SERVICE_HOST=10.0.0.1\nDISKEYVAL_REDIS_PORT=tcp://10.0.0.2:6379",
        )
        .expect("good variables");
        assert_eq!(
            (config.port, config.discovery.as_ref().map(|discovery| discovery.voters)),
            (8050, Some(5))
        );
        assert!(
            config.join
                && config.persistence.is_some()
                && config.redis.is_none()
                && config.validate().is_ok()
        );
    }

    #[test]
    fn variables_and_methods_give_the_same_zone_and_kind_of_directory() {
        let config = read(
            "DISKEYVAL_DISCOVER=app:1\nDISKEYVAL_ZONE=eu-1a\nDISKEYVAL_TEMPORARY=True\nDISKEYVAL_HANDOVER_MS=25000\nDISKEYVAL_JOIN=false",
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
    fn an_error_names_its_variable_and_no_secret() {
        for (lines, name) in [
            ("", "DISKEYVAL_DISCOVER"),
            ("DISKEYVAL_ALONE=false", "DISKEYVAL_DISCOVER"),
            ("DISKEYVAL_DISCOVER=app", "DISKEYVAL_DISCOVER"),
            ("DISKEYVAL_DISCOVER=app:1\nDISKEYVAL_VOTERS=three", "DISKEYVAL_VOTERS"),
            ("DISKEYVAL_DISCOVER=app:1\nDISKEYVAL_ZONE=eu west", "DISKEYVAL_ZONE"),
            ("DISKEYVAL_DISCOVER=app:1\nDISKEYVAL_TEMPORARY=perhaps", "DISKEYVAL_TEMPORARY"),
            ("DISKEYVAL_ID=a\nDISKEYVAL_PEER=b", "DISKEYVAL_PEER"),
            ("DISKEYVAL_ID=a\nDISKEYVAL_SECRET=hidden\nDISKEYVAL_SECRET_FILE=file", "DISKEYVAL_SECRET"),
        ] {
            let error = read(lines).expect_err(lines).to_string();
            assert!(
                error.starts_with(&format!("the variable {name} ")) && !error.contains("hidden"),
                "{error}"
            );
        }
    }
}
