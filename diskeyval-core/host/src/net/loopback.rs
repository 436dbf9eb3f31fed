//! Detects a node that listens on the loopback interface while its peers are on other machines.
//! They can never connect to it, and would only see "connection refused". This happens if the node
//! listens at its host name, since Debian and Ubuntu assign 127.0.1.1 to that.

use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::{AtomicBool, Ordering};

use diskeyval_proto::{Answer, Config, Error, NodeId, Refusal};

use crate::log::{self, warn};

/// Detects that a node listens only on the loopback interface and dials a peer on another machine.
/// Reports that once in the log, and then in the status and in refusals.
#[derive(Debug, Default)]
pub struct Loopback {
    /// The node and its address, if only this machine can connect to that, and no other address was
    /// configured for the peers.
    listens: Option<(NodeId, SocketAddr)>,
    has_peers_elsewhere: AtomicBool,
}

impl Loopback {
    /// Creates a detector from the configuration and the listening address.
    pub fn new(config: &Config, local_addr: SocketAddr) -> Loopback {
        // Peers may connect through a proxy or a tunnel, whose address is then in `advertise`.
        let is_reached_elsewhere = config
            .advertise
            .as_ref()
            .is_some_and(|address| address.host() != config.host && !is_local(address.host()));
        let is_only_here = local_addr.ip().to_canonical().is_loopback() && !is_reached_elsewhere;
        Loopback {
            listens: is_only_here.then(|| (config.node_id.clone(), local_addr)),
            has_peers_elsewhere: AtomicBool::new(false),
        }
    }

    /// Records that a peer with these addresses is dialled.
    pub fn dials(&self, addresses: &[SocketAddr]) {
        let Some((node, _)) = &self.listens else { return };
        // 0.0.0.0 also reaches this machine.
        let is_elsewhere = |address: &SocketAddr| {
            let ip = address.ip().to_canonical();
            !ip.is_loopback() && !ip.is_unspecified()
        };
        if !addresses.is_empty()
            && addresses.iter().all(is_elsewhere)
            && !self.has_peers_elsewhere.swap(true, Ordering::Relaxed)
            && let Some(why) = self.trouble()
        {
            warn!(target: log::LOOPBACK, %node, "{why}");
        }
    }

    /// Adds to an answer about the state of the node that peers cannot connect to it, if that is
    /// the case.
    pub fn add_to(&self, answer: &mut Answer) {
        let Some(trouble) = self.trouble() else { return };
        let refusal = match answer {
            Answer::Status(status) => return self.add_to_status(status),
            Answer::Written(Err(Error::Refused(refusal)))
            | Answer::Read(Err(Error::Refused(refusal)))
            | Answer::Snapshot(Err(Error::Refused(refusal)))
            | Answer::Transferred(Err(Error::Refused(refusal)))
            | Answer::MembersChanged(Err(Error::Refused(refusal))) => refusal,
            _ => return,
        };
        if let Refusal::NoQuorum { why } | Refusal::NotAdmitted { why } = refusal {
            why.push_str("; ");
            why.push_str(&trouble);
        }
    }

    /// Makes that the trouble of a status, unless it has another one.
    pub(crate) fn add_to_status(&self, status: &mut diskeyval_proto::Status) {
        status.trouble = status.trouble.take().or_else(|| self.trouble());
    }

    fn trouble(&self) -> Option<String> {
        let (_, address) =
            self.listens.as_ref().filter(|_| self.has_peers_elsewhere.load(Ordering::Relaxed))?;
        Some(format!(
            "this node listens on {address}, a loopback address, so its peers on other machines \
             cannot connect to it: have it listen on an address of its network, or on 0.0.0.0"
        ))
    }
}

/// Returns whether a host name means the local machine everywhere.
fn is_local(host: &str) -> bool {
    host == "localhost" || host.parse::<IpAddr>().is_ok_and(|ip| ip.to_canonical().is_loopback())
}

#[cfg(test)]
mod tests {

    use super::*;

    fn at(address: &str) -> SocketAddr {
        address.parse().expect(address)
    }

    fn refused() -> Answer {
        Answer::Read(Err(Refusal::NoQuorum { why: "nobody answers".into() }.into()))
    }

    /// Returns what is added to a refusal after peers with these addresses were dialled.
    fn said(config: &Config, listens: &str, dialled: &[&[&str]]) -> String {
        let loopback = Loopback::new(config, at(listens));
        for addresses in dialled {
            let addresses: Vec<_> = addresses.iter().map(|address| at(address)).collect();
            loopback.dials(&addresses);
        }
        let mut answer = refused();
        loopback.add_to(&mut answer);
        let Answer::Read(Err(error)) = answer else { panic!("it was a refusal") };
        error.to_string().replace("refused: no quorum: nobody answers", "")
    }

    #[test]
    fn a_node_on_loopback_with_remote_peers_reports_that() {
        let config = Config::new("n1").expect("a name").listen("host1", 8051);
        let debian = said(&config, "127.0.1.1:8051", &[&["10.0.0.2:8051"]]);
        assert!(debian.contains("127.0.1.1:8051") && debian.contains("0.0.0.0"), "{debian}");
        assert_ne!(
            said(&config, "[::1]:1", &[&["127.0.0.1:2"], &["[2001:db8::1]:1", "10.0.0.2:1"]]),
            ""
        );
        assert_ne!(said(&config, "[::ffff:127.0.0.1]:1", &[&["10.0.0.2:1"]]), "");
        // All peers are on this machine, or the node listens on all interfaces; and a name with
        // several addresses may be this machine's own.
        assert_eq!(said(&config, "127.0.0.1:1", &[&["127.0.0.1:2"], &["[::1]:3"], &[]]), "");
        assert_eq!(said(&config, "127.0.0.1:1", &[&["127.0.0.1:2", "10.0.0.2:2"]]), "");
        assert_eq!(said(&config, "127.0.0.1:1", &[&["0.0.0.0:2"]]), "");
        assert_eq!(said(&config, "0.0.0.0:1", &[&["10.0.0.2:1"]]), "");
        assert_eq!(said(&config, "10.0.0.1:1", &[&["10.0.0.2:1"]]), "");
    }

    #[test]
    fn a_node_with_an_advertised_address_may_listen_on_loopback() {
        let advertising = |address: &str| {
            let mut config = Config::new("n1").expect("a name").listen("host1", 8051);
            config.advertise = Some(address.parse().expect(address));
            said(&config, "127.0.1.1:8051", &[&["10.0.0.2:8051"]])
        };
        assert_eq!(advertising("proxy:1"), "");
        for here in ["host1:8051", "127.0.0.1:8051", "localhost:1"] {
            assert_ne!(advertising(here), "", "{here}");
        }
    }
}
