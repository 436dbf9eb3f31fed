//! Configuration of replicas that find each other, and manage their membership by themselves.

use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Address, Config, MAX_MEMBERS, millis};
use crate::types::{ConfigError, is_machine, is_zone};

/// Where the replicas of a cluster are, and how many of them vote.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
#[serde(expecting = "an object such as {\"names\": [\"app.internal:8050\"]}")]
#[non_exhaustive]
pub struct Discovery {
    /// Names or addresses, each with its port. Together they must list every replica, also those
    /// that are not ready.
    pub names: Vec<Address>,
    /// The number of voters, 1 to 7. Further replicas are learners. Default: 3.
    #[serde(default = "default_voters")]
    pub voters: usize,
    /// How long a member may be silent before the leader replaces or removes it. At least
    /// `rpcTimeoutMs`. Default: 10 s.
    #[serde(rename = "replaceAfterMs", with = "millis", default = "default_replace_after")]
    pub replace_after: Duration,
    /// The failure domain of this replica, such as an availability zone: 1 to 63 letters, digits,
    /// `.`, `_` or `-`. The leader spreads the voters evenly over the zones. Default: none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub zone: Option<String>,
    /// The name of the machine or container, which `status` and the status page show beside the
    /// drawn id. It has the form of a zone. Default: adapters ask the operating system.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host_name: Option<String>,
    /// The machine on which the container of this replica runs: 1 to 253 letters, digits, `.`, `_`
    /// or `-`. After the zones, the leader spreads the voters over the machines. Default:
    /// `host_name`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub machine: Option<String>,
    /// The directory does not outlive the replica. Such a replica votes only if lasting ones are
    /// lacking, and leaves the cluster when it ends, as a memory-only one does.
    /// Default: false.
    #[doc(alias = "ephemeral")]
    #[serde(default)]
    pub temporary: bool,
    /// How long a replica that ends waits while no successor makes progress. Before it is killed,
    /// give it 5 s more, and the time to copy the state. A temporary voter that cannot be removed
    /// waits for as long as a successor is connected. Default: 10 s.
    #[serde(rename = "handoverMs", with = "millis", default = "default_handover")]
    pub handover: Duration,
    /// The time from SIGTERM until the platform kills the process. While they have a successor,
    /// temporary voters keep their votes until `handover`, or half of this time, is left. Default:
    /// `handover`.
    #[doc(alias = "terminationGracePeriodSeconds")]
    #[serde(
        rename = "stopGraceMs",
        with = "millis::optional",
        default,
        skip_serializing_if = "Option::is_none"
    )]
    pub stop_grace: Option<Duration>,
}

pub(crate) const fn default_handover() -> Duration {
    Duration::from_secs(10)
}

const fn default_voters() -> usize {
    3
}

const fn default_replace_after() -> Duration {
    Duration::from_secs(10)
}

impl Discovery {
    /// The id in a configuration with discovery that lets the node draw its own. A node keeps that
    /// id in its directory.
    pub const DRAWN_ID: &'static str = "auto";

    /// Finds replicas at `HOST:PORT`, or at several of these with commas between them.
    ///
    /// # Errors
    /// [`ConfigError::BadAddress`] if one of them is invalid.
    pub fn at(names: &str) -> Result<Discovery, ConfigError> {
        let names = names.split(',').map(|name| name.trim().parse()).collect::<Result<_, _>>()?;
        Ok(Discovery {
            names,
            voters: default_voters(),
            replace_after: default_replace_after(),
            zone: None,
            host_name: None,
            machine: None,
            temporary: false,
            handover: default_handover(),
            stop_grace: None,
        })
    }

    pub(super) fn check(&self, config: &Config) -> Result<(), ConfigError> {
        let bad = |why| Err(ConfigError::BadDiscovery { why });
        if self.names.is_empty() {
            return bad("it has no name: give `HOST:PORT` of a name that lists all replicas");
        }
        if !config.peers.is_empty() {
            return bad("it takes the place of `peers`: remove those");
        }
        for name in &self.names {
            name.check()?;
            if !name.can_be_dialled() {
                return Err(ConfigError::BadAddress {
                    given: name.to_string(),
                    why: "nobody can dial it",
                });
            }
        }
        if !(1..=MAX_MEMBERS).contains(&self.voters) {
            return Err(ConfigError::BadLimit {
                limit: "voters",
                given: self.voters,
                must: "1 to 7",
            });
        }
        if !(config.rpc_timeout..=Duration::from_secs(3600)).contains(&self.replace_after) {
            let must = "from rpcTimeoutMs to 1 hour";
            return Err(ConfigError::BadTiming {
                option: "replaceAfterMs",
                given: self.replace_after,
                must,
            });
        }
        if !(config.election_timeout..=Duration::from_secs(3600)).contains(&self.handover) {
            let must = "from electionTimeoutMs to 1 hour";
            return Err(ConfigError::BadTiming {
                option: "handoverMs",
                given: self.handover,
                must,
            });
        }
        if let Some(given) = self
            .stop_grace
            .filter(|it| !(config.election_timeout..=Duration::from_secs(86_400)).contains(it))
        {
            return Err(ConfigError::BadTiming {
                option: "stopGraceMs",
                given,
                must: "from electionTimeoutMs to 1 day",
            });
        }
        if !self.zone.as_deref().is_none_or(is_zone) {
            return bad("its `zone` must have 1 to 63 letters, digits, `.`, `_` or `-`");
        }
        if !self.host_name.as_deref().is_none_or(is_zone) {
            return bad("its `hostName` must have 1 to 63 letters, digits, `.`, `_` or `-`");
        }
        if !self.machine.as_deref().is_none_or(is_machine) {
            return bad("its `machine` must have 1 to 253 letters, digits, `.`, `_` or `-`");
        }
        Ok(())
    }
}

impl Config {
    /// Creates the configuration of a replica that finds the others at a DNS name, or at names and
    /// addresses with commas between them. All replicas can have the same one. The node draws its
    /// id, and listens on all addresses at the port of the first name.
    ///
    /// ```
    /// # use diskeyval_proto as diskeyval_core;
    /// use diskeyval_core::Config;
    ///
    /// let config = Config::discover("app.internal:8050")?.secret_file("secret").persist("data");
    /// assert_eq!(config.port, 8050);
    /// # Ok::<(), diskeyval_core::ConfigError>(())
    /// ```
    ///
    /// # Errors
    /// [`ConfigError::BadAddress`] if a name is invalid.
    pub fn discover(names: &str) -> Result<Config, ConfigError> {
        let discovery = Discovery::at(names)?;
        let port = discovery.names.first().map_or_default(Address::port);
        Ok(Config {
            discovery: Some(discovery),
            ..Config::new(Discovery::DRAWN_ID)?.listen("::", port)
        })
    }

    /// Sets the failure domain of this replica ([`Discovery::zone`]). Without `discovery`, the node
    /// only logs a warning.
    #[must_use]
    pub fn zone(mut self, zone: &str) -> Config {
        self.warn_without_discovery("zone");
        self.discovery.iter_mut().for_each(|discovery| discovery.zone = Some(zone.to_string()));
        self
    }

    /// Declares that the data need not outlive this node ([`temporary`](Config::temporary),
    /// [`Discovery::temporary`]).
    #[doc(alias = "ephemeral")]
    #[must_use]
    pub fn temporary(mut self) -> Config {
        self.set_temporary();
        self
    }

    pub(super) fn set_temporary(&mut self) {
        match &mut self.discovery {
            Some(discovery) => discovery.temporary = true,
            None => self.temporary = true,
        }
    }
}
