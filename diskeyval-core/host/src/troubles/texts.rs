//! Classifies the reasons that arrive as text, from released peers and from adapters. This decides
//! only log levels.

use diskeyval_proto::CloseReason;

/// The reasons for which links end while nodes come and go, apart from those with details.
const PASSING: [CloseReason; 9] = [
    CloseReason::Starting,
    CloseReason::Stopping,
    CloseReason::Removed,
    CloseReason::NotAMember,
    CloseReason::Unfounded,
    CloseReason::NotServing,
    CloseReason::Replaced,
    CloseReason::Renewed,
    CloseReason::Silent,
];

/// Returns `true` if a link has ended because of a wrong configuration, a limit or a faulty peer.
pub(crate) fn is_mistake(why: &CloseReason, reuses_addresses: bool) -> bool {
    // The reason of the peer arrives as text.
    let text = why.to_string();
    let says = |reason: &CloseReason| text.ends_with(&reason.to_string());
    if PASSING.iter().any(says) || text.contains("its name is in use") {
        false
    } else if says(&CloseReason::OwnName) || text.contains("but the certificate there is that of") {
        !reuses_addresses
    } else {
        !matches!(why, CloseReason::Broken(_)) || text.contains("certificate")
    }
}

/// Returns `true` if an adapter gives this reason for a connection that has ended without a TLS
/// error. A node that stops while it connects causes that.
pub(crate) fn is_interrupted_handshake(why: &str) -> bool {
    why.contains("during the handshake")
}

#[cfg(test)]
mod tests {
    use diskeyval_proto::{Incarnation, NodeId};

    use super::*;

    #[test]
    fn only_mistakes_make_the_end_of_a_link_a_warning() {
        let wrong_peer = CloseReason::WrongPeer {
            wanted: NodeId::new("n1").expect("a name"),
            found: "n2".into(),
        };
        for (why, with_fixed_members, with_discovery) in [
            (CloseReason::Stopping, false, false),
            (CloseReason::NotAMember, false, false),
            (CloseReason::Renewed, false, false),
            (CloseReason::NameInUse { holder: Incarnation(1) }, false, false),
            (wrong_peer, true, false),
            (CloseReason::MembersDisagree, true, true),
            (CloseReason::OtherStorage { on_disk: true }, true, true),
            (CloseReason::Version { theirs: (1, 1) }, true, true),
        ] {
            for why in [CloseReason::Goodbye(why.to_string()), why] {
                assert_eq!(
                    (is_mistake(&why, false), is_mistake(&why, true)),
                    (with_fixed_members, with_discovery),
                    "{why}"
                );
            }
        }
        assert!(!is_mistake(&CloseReason::Broken("connection reset".into()), false));
        assert!(is_mistake(&CloseReason::Broken("the peer refuses our certificate".into()), true));
    }

    /// Released nodes and adapters send these texts, whatever this release would say.
    #[test]
    fn the_texts_of_released_peers_and_adapters_are_understood() {
        let is_warning = |text: &str| is_mistake(&CloseReason::Goodbye(text.into()), true);
        for text in [
            "the node is only just starting",
            "the node stops",
            "it was removed from this cluster",
            "it is not a member of this cluster: add it first (`add ID=HOST:PORT`, at a member)",
            "neither node belongs to a cluster yet: start the initial members first",
            "the node serves no clients now: it is not admitted, or knows no leader",
            "another connection to the same node is kept",
            "certificates were renewed, and this connection used the former ones",
            "it was silent for too long",
            "its name is in use by a living process (incarnation 1)",
            "its certificate carries this node's own name",
        ] {
            assert!(!is_warning(text), "{text}");
        }
        assert!(is_warning("a reason that this release does not know"));
        assert!(is_interrupted_handshake("the other end hung up during the handshake"));
        assert!(is_interrupted_handshake(
            "the connection broke during the handshake: connection reset"
        ));
        assert!(!is_interrupted_handshake("no certificate was presented"));
    }
}
