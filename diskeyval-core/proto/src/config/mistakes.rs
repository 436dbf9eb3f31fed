//! Options that are valid, but probably do not do what was meant. They lose nothing, so a node only
//! warns.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::net::IpAddr;

use super::{Address, Config, Limits};

impl Config {
    /// Returns a warning for each such option, with its remedy.
    pub(crate) fn likely_mistakes(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        let mut advertised = Vec::from_iter(
            self.advertise.iter().map(|address| ("`advertise` (--advertise)", address)),
        );
        if let Some(redis) = &self.redis {
            advertised.extend(
                redis
                    .advertise
                    .iter()
                    .map(|address| ("`redis.advertise` (--redis-advertise)", address)),
            );
            advertised.extend(
                redis
                    .sentinels
                    .iter()
                    .map(|address| ("`redis.sentinels` (--redis-sentinels)", address)),
            );
            if redis.lease_reads && self.max_clock_drift.is_none() {
                warnings.push(
                    "`redis.leaseReads` has no effect while this node leads, since it holds no \
                     lease: set `maxClockDriftPermille` at all nodes"
                        .into(),
                );
            }
            if redis.password.is_some() && redis.password_file.is_some() {
                warnings.push(
                    "`redis.password` has no effect, since `redis.passwordFile` takes its place: \
                     remove one of the two"
                        .into(),
                );
            }
        }
        for (option, address) in advertised.into_iter().filter(|(_, address)| is_wildcard(address))
        {
            warnings.push(format!(
                "{option} names {address}, which no other machine can dial, so clients there \
                 cannot fail over to it: give an address that they reach, or leave the option out"
            ));
        }
        let (wanted, possible) = (self.limits.max_clients, self.limits.clients());
        if wanted > possible && wanted != Limits::default().max_clients {
            warnings.push(format!(
                "`maxClients` is {wanted}, but `maxConnections` leaves room for only {possible} \
                 remote clients: raise it by {}",
                wanted - possible
            ));
        }
        let directories = self.persistence.iter().map(|kept| &kept.dir).chain(&self.record);
        for dir in directories.filter(|dir| dir.starts_with("~/")) {
            warnings.push(format!(
                "{dir} lies in a directory called ~, not in the home directory: stop the node, \
                 move the files, and give the whole path"
            ));
        }
        warnings
    }

    /// Records that a method has no effect, if there is no discovery. A node that runs alone
    /// ignores such options anyway.
    pub(super) fn warn_without_discovery(&mut self, method: &str) {
        if self.discovery.is_none() && !self.alone {
            self.warnings.push(format!(
                "`Config::{method}` has no effect without discovery: remove the call, or begin \
                 with `Config::discover`"
            ));
        }
    }
}

fn is_wildcard(address: &Address) -> bool {
    address.host().parse().is_ok_and(|ip: IpAddr| ip.to_canonical().is_unspecified())
}

#[cfg(test)]
mod tests {
    use core::assert_matches;

    use super::*;
    use crate::config::Redis;

    /// Returns the warnings of a replica that listens on all addresses, after a change that must
    /// leave it valid.
    fn warnings(change: impl Fn(&mut Config, &mut Redis)) -> Vec<String> {
        let mut config = Config::discover("app:8050").expect("a name").persist("/data");
        let mut redis = Redis::listen("0.0.0.0", 6379).expect("an address").password("hidden");
        change(&mut config, &mut redis);
        config.redis = Some(redis);
        config.validate().expect("a mistake is no error");
        config.likely_mistakes()
    }

    #[track_caller]
    fn assert_warns(said: &str, change: impl Fn(&mut Config, &mut Redis)) {
        let warnings = warnings(change);
        assert_matches!(&warnings[..], [one] if one.contains(said) && !one.contains("hidden"));
    }

    #[test]
    fn an_advertised_wildcard_gets_a_warning() {
        for wildcard in ["0.0.0.0:1", "[::]:1", "[::0]:1", "[::ffff:0.0.0.0]:1"] {
            assert_warns("--advertise", |config, _| config.advertise = wildcard.parse().ok());
            assert_warns("--redis-advertise", |_, redis| redis.advertise = wildcard.parse().ok());
            assert_warns("--redis-sentinels", |_, redis| redis.sentinels.extend(wildcard.parse()));
        }
    }

    #[test]
    fn an_option_without_its_effect_gets_a_warning() {
        assert_warns("set `maxClockDriftPermille`", |_, redis| redis.lease_reads = true);
        assert_warns("`redis.password` has no effect", |_, redis| {
            redis.password_file = Some("file".into())
        });
        assert_warns("only 320 remote clients: raise it by 680", |config, _| {
            config.limits.max_clients = 1000
        });
        assert_warns("a directory called ~", |config, _| {
            config.record = Some("~/recordings".into())
        });
        let fixed = Config::new("n1").expect("a name");
        assert_eq!(fixed.clone().zone("a").temporary().warnings.len(), 1);
        assert_eq!(fixed.alone().zone("a").temporary().warnings, [""; 0]);
    }

    #[test]
    fn sound_options_get_none() {
        let sound = warnings(|config, redis| {
            config.advertise = "10.0.0.1:8050".parse().ok();
            config.max_clock_drift = Some(100);
            config.limits.max_clients = 1000;
            config.limits.max_connections = 1192;
            redis.advertise = "store.internal:6379".parse().ok();
            redis.lease_reads = true;
        });
        assert_eq!(sound, [""; 0]);
        assert_eq!(warnings(|config, _| config.limits.max_connections = 200), [""; 0]);
    }
}
