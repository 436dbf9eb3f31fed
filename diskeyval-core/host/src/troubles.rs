//! Classifies the troubles that the engine does not see. [`Trouble::class`] decides for each its
//! counter, its log level, and whether it is a problem.
//!
//! A lasting state of the node is a problem, which `health` lists. What a caller causes is only
//! counted, so that no stranger can degrade `health`.

use std::assert_matches;
use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use diskeyval_proto::internal::StatusExt;
use diskeyval_proto::{CloseReason, Instant, Metrics, Status};

use crate::sync::lock;

/// The minimum time between two warnings of the same kind, so that a flood of connections does not
/// flood the log.
const WARNING_INTERVAL: Duration = Duration::from_secs(5);

/// A kind of trouble.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Trouble {
    /// The data directory was displaced or removed.
    Directory,
    /// The file of the secret, or a file of the node's certificates, cannot be used.
    CertificateFiles,
    /// A certificate that the node or a connected one needs has expired.
    ExpiredCertificate,
    /// A file of the Redis port cannot be used, or a certificate in it has expired.
    RedisFiles,
    /// The thread of the Redis port has ended while the node runs.
    RedisThread,
    /// A connection was refused for lack of room.
    NoRoom,
    /// The operating system has failed to accept a connection.
    AcceptFailed,
    /// A handshake was closed to make room for a newer one.
    HandshakeCut,
    /// A handshake has taken too long.
    HandshakeLate,
    /// TLS has failed, or a certificate was refused.
    HandshakeRefused,
    /// The same, for the same address and reason as in the last warning.
    HandshakeRefusedAgain,
    /// A connection has ended after its TLS hello, without a TLS error. A node that stops while it
    /// connects causes that.
    HandshakeInterrupted,
}

/// What follows from a trouble.
#[derive(Debug)]
enum Class {
    /// The node has a problem of the kind `machine` until the trouble ends.
    Lasting,
    /// Each occurrence is counted, and some are logged as warnings.
    Warning(Option<Counter>),
    /// Each occurrence is counted, and logged only for debugging.
    Quiet(Counter),
}

#[derive(Clone, Copy, Debug)]
enum Counter {
    ConnectionsTurnedAway,
    HandshakesCut,
    HandshakesLate,
    HandshakesRefused,
}

impl Trouble {
    fn class(self) -> Class {
        match self {
            Trouble::Directory
            | Trouble::CertificateFiles
            | Trouble::ExpiredCertificate
            | Trouble::RedisFiles
            | Trouble::RedisThread => Class::Lasting,
            Trouble::NoRoom => Class::Warning(Some(Counter::ConnectionsTurnedAway)),
            // The connection still waits, and is counted if it is refused later.
            Trouble::AcceptFailed => Class::Warning(None),
            Trouble::HandshakeCut => Class::Warning(Some(Counter::HandshakesCut)),
            Trouble::HandshakeLate => Class::Warning(Some(Counter::HandshakesLate)),
            Trouble::HandshakeRefused => Class::Warning(Some(Counter::HandshakesRefused)),
            Trouble::HandshakeRefusedAgain | Trouble::HandshakeInterrupted => {
                Class::Quiet(Counter::HandshakesRefused)
            }
        }
    }
}

/// Returns `true` if a link has ended because of a wrong configuration, a limit or a faulty peer.
pub(crate) fn is_mistake(why: &CloseReason, reuses_addresses: bool) -> bool {
    match why {
        CloseReason::Goodbye(why) => is_mistake(why, reuses_addresses),
        // Links end for these reasons while nodes come and go.
        CloseReason::Starting
        | CloseReason::Stopping
        | CloseReason::Removed
        | CloseReason::NotAMember
        | CloseReason::Unfounded
        | CloseReason::NotServing
        | CloseReason::NoCluster
        | CloseReason::Replaced
        | CloseReason::Renewed
        | CloseReason::Silent
        | CloseReason::NameInUse { .. }
        | CloseReason::Broken(_) => false,
        CloseReason::OwnName | CloseReason::WrongPeer { .. } => !reuses_addresses,
        _ => true,
    }
}

/// The counters and the lasting troubles of a node, or of one of its ports.
#[derive(Debug, Default)]
pub(crate) struct Troubles {
    /// One for each [`Counter`]. Every turn reads them, so they need no lock.
    counters: [AtomicU64; 4],
    /// For each kind: the time of the last warning, and the occurrences since then.
    warned: Mutex<BTreeMap<Trouble, (Instant, u64)>>,
    /// The description of each trouble that lasts.
    lasting: Mutex<BTreeMap<Trouble, String>>,
}

impl Troubles {
    /// Counts an occurrence. If it has to be logged as a warning, returns the number of occurrences
    /// since the last warning.
    pub(crate) fn count(&self, trouble: Trouble, now: Instant) -> Option<u64> {
        let (counter, may_warn) = match trouble.class() {
            Class::Lasting => unreachable!("a lasting trouble is set, and not counted"),
            Class::Warning(counter) => (counter, true),
            Class::Quiet(counter) => (Some(counter), false),
        };
        if let Some(counter) = counter {
            self.counters[counter as usize].fetch_add(1, Ordering::Relaxed);
        }
        if !may_warn {
            return None;
        }
        let mut warned = lock(&self.warned);
        if let Some((at, others)) = warned.get_mut(&trouble)
            && now.since(*at) < WARNING_INTERVAL
        {
            *others += 1;
            return None;
        }
        Some(warned.insert(trouble, (now, 0)).map_or(0, |(_, others)| others))
    }

    /// Sets the description of a lasting trouble. `None` ends it.
    pub(crate) fn set(&self, trouble: Trouble, description: Option<String>) {
        assert_matches!(trouble.class(), Class::Lasting, "only a state of the node is a problem");
        let mut lasting = lock(&self.lasting);
        match description {
            Some(description) => lasting.insert(trouble, description),
            None => lasting.remove(&trouble),
        };
    }

    /// Adds the counts to the metrics of the engine.
    pub(crate) fn add_to_metrics(&self, metrics: &mut Metrics) {
        let count = |counter: Counter| self.counters[counter as usize].load(Ordering::Relaxed);
        metrics.connections_turned_away += count(Counter::ConnectionsTurnedAway);
        metrics.handshakes_cut += count(Counter::HandshakesCut);
        metrics.handshakes_late += count(Counter::HandshakesLate);
        metrics.handshakes_refused += count(Counter::HandshakesRefused);
    }

    /// Adds the lasting troubles to the status of the engine, in the order of their kinds.
    pub(crate) fn add_to_status(&self, status: &mut Status) {
        for description in lock(&self.lasting).values().rev() {
            status.add_trouble(description);
        }
    }
}

/// Logs an occurrence at the level that [`Troubles::count`] has decided.
macro_rules! log_trouble {
    ($others:expr, [$($fields:tt)*], $($message:tt)*) => {
        match $others {
            Some(others) => {
                crate::log::warn!(target: crate::log::INBOUND, $($fields)*, others, $($message)*)
            }
            None => crate::log::debug!(target: crate::log::INBOUND, $($fields)*, $($message)*),
        }
    };
}

pub(crate) use log_trouble;

#[cfg(test)]
mod tests {
    use diskeyval_proto::internal::fixtures::node;
    use diskeyval_proto::internal::problems;
    use diskeyval_proto::{Incarnation, NodeId};

    use super::*;

    #[test]
    fn only_mistakes_make_the_end_of_a_link_a_warning() {
        let wanted = NodeId::new("n1").expect("a name");
        for (why, with_fixed_members, with_discovery) in [
            (CloseReason::Stopping, false, false),
            (CloseReason::NotAMember, false, false),
            (CloseReason::Renewed, false, false),
            (CloseReason::NameInUse { holder: Incarnation(1) }, false, false),
            (CloseReason::Broken("a certificate is only named".into()), false, false),
            (CloseReason::WrongPeer { wanted, found: "n2".into() }, true, false),
            (CloseReason::MembersDisagree, true, true),
            (CloseReason::OtherStorage { on_disk: true }, true, true),
            (CloseReason::Version { theirs: (1, 1) }, true, true),
            (CloseReason::Tls("refused".into()), true, true),
            (CloseReason::Other("unknown to this release".into()), true, true),
        ] {
            for why in [CloseReason::Goodbye(why.clone().into()), why] {
                let levels = (is_mistake(&why, false), is_mistake(&why, true));
                assert_eq!(levels, (with_fixed_members, with_discovery), "{why}");
            }
        }
    }

    #[test]
    fn a_flood_of_connections_is_logged_at_intervals_with_the_total() {
        let troubles = Troubles::default();
        let count =
            |millis| troubles.count(Trouble::NoRoom, Instant::ZERO + Duration::from_millis(millis));
        assert_eq!(count(10), Some(0), "the first is logged at once");
        for millis in 11..5_010 {
            assert_eq!(count(millis), None);
        }
        assert_eq!(count(5_010), Some(4_999), "and with it how many were not");
        assert_eq!(count(5_011), None);
        assert_eq!(count(60_000), Some(1));
        let mut metrics = Metrics::default();
        troubles.add_to_metrics(&mut metrics);
        assert_eq!(metrics.connections_turned_away, 5_003);
    }

    #[test]
    fn only_a_state_of_the_node_is_a_problem_and_only_while_it_lasts() {
        let troubles = Troubles::default();
        let listed = || {
            let mut status = node(2);
            troubles.add_to_status(&mut status);
            Vec::from_iter(
                problems(&status).into_iter().map(|it| format!("{}: {}", it.kind.name(), it.text)),
            )
        };
        assert_eq!(troubles.count(Trouble::HandshakeRefused, Instant::ZERO), Some(0));
        assert_eq!(troubles.count(Trouble::HandshakeInterrupted, Instant::ZERO), None);
        assert_eq!(listed(), [""; 0]);
        troubles.set(Trouble::RedisThread, Some("no thread".into()));
        troubles.set(Trouble::Directory, Some("no directory".into()));
        assert_eq!(listed(), ["machine: node-2: no directory; no thread"]);
        troubles.set(Trouble::Directory, None);
        assert_eq!(listed(), ["machine: node-2: no thread"]);
    }
}
