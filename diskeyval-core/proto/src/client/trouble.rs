//! Why a node does not serve a client, and what the calls of the client then end with.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;

use crate::types::{Address, CloseReason, DialError, Refusal};

/// Why a node does not serve a client or an observer.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Trouble {
    /// An attempt to connect is under way.
    NoAnswerYet,
    Dial(DialError),
    Closed(CloseReason),
    /// The node is connected, and cannot do what was asked.
    Unable(Refusal),
    /// This takes the place of an observer's goodbye, which reads like that of a member.
    IsObserver,
}

impl Trouble {
    /// Returns why a connection ends that this client closes. `last` is what its node could not do.
    pub(super) fn of_close(why: CloseReason, last: Option<&Trouble>) -> Trouble {
        match (why, last) {
            // This client leaves a node that answers, but does not serve it. That node may well
            // have a leader.
            (CloseReason::NotServing, Some(last)) => last.clone(),
            (why, _) => Trouble::Closed(why),
        }
    }

    /// Returns `true` if one end does not accept the certificate of the other, or the node has no
    /// rule for this client.
    fn is_denial(&self) -> bool {
        match self {
            Trouble::Dial(DialError::Tls(_)) | Trouble::Closed(CloseReason::Tls(_)) => true,
            Trouble::Closed(CloseReason::Goodbye(why)) => **why == CloseReason::NotANode,
            _ => false,
        }
    }

    /// Returns the reason for the event about the end of a connection.
    pub(super) fn into_close_reason(self) -> CloseReason {
        match self {
            Trouble::Closed(
                why @ (CloseReason::Goodbye(_) | CloseReason::Broken(_) | CloseReason::Tls(_)),
            ) => why,
            // The client has left by itself, which shows no mistake of an operator.
            other => CloseReason::Broken(format!("{other}")),
        }
    }
}

impl fmt::Display for Trouble {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Trouble::NoAnswerYet => f.write_str("no answer yet"),
            Trouble::Dial(why) => why.fmt(f),
            Trouble::Closed(CloseReason::Goodbye(why)) => why.fmt(f),
            Trouble::Closed(why) => why.fmt(f),
            Trouble::Unable(why) => why.fmt(f),
            Trouble::IsObserver => {
                f.write_str("it is an observer, and sends clients to the members")
            }
        }
    }
}

/// What is wrong with each node that a client knows, as far as it has found out.
#[derive(Debug)]
pub(crate) struct Obstacles<'n>(pub(super) Vec<(&'n Address, Option<&'n Trouble>)>);

impl Obstacles<'_> {
    /// Returns the refusal for a call whose time is over.
    pub(super) fn refusal(&self) -> Refusal {
        // A node would have told its own program at once that it is overloaded.
        let overload = self.0.iter().find_map(|(_, trouble)| match trouble {
            Some(Trouble::Unable(why @ Refusal::Overloaded { .. })) => Some(why.clone()),
            _ => None,
        });
        let why = format!("{self}");
        match self.is_denied() {
            true => Refusal::AccessDenied { why },
            false => overload.unwrap_or(Refusal::NoQuorum { why }),
        }
    }

    /// Returns `true` if every node denies access. One that is down may allow it, and an address
    /// may have passed to another cluster, so a retry can help in any other case. An observer has
    /// no say.
    fn is_denied(&self) -> bool {
        let troubles = || self.0.iter().map(|(_, trouble)| *trouble);
        let denies = |trouble: Option<&Trouble>| trouble.is_some_and(Trouble::is_denial);
        troubles().any(denies)
            && troubles().all(|trouble| denies(trouble) || trouble == Some(&Trouble::IsObserver))
    }
}

impl fmt::Display for Obstacles<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let known = self.0.iter().filter_map(|(address, trouble)| Some((address, (*trouble)?)));
        // An operator has to act on the denials, so they come first.
        let (denials, others): (Vec<_>, Vec<_>) = known.partition(|(_, why)| why.is_denial());
        let summary = match denials.is_empty() {
            true => "no node has answered in time",
            false if self.is_denied() => "access denied",
            false => "access denied by a node, and no other has served this client in time",
        };
        let reasons = denials.iter().chain(&others).map(|(at, why)| format!("; {at}: {why}"));
        write!(f, "{summary}{}", reasons.collect::<String>())
    }
}

#[cfg(test)]
mod tests {
    use core::assert_matches;

    use super::*;

    fn refusal(troubles: [Option<&Trouble>; 2]) -> Refusal {
        let address = Address::new("h", 1).expect("an address");
        Obstacles(troubles.map(|trouble| (&address, trouble)).into()).refusal()
    }

    #[test]
    fn access_is_denied_only_if_no_node_could_allow_it() {
        let goodbye = |why: CloseReason| Trouble::Closed(CloseReason::Goodbye(why.into()));
        let no_rule = goodbye(CloseReason::NotANode);
        for other in [
            no_rule.clone(),
            Trouble::Dial(DialError::Tls("x".into())),
            Trouble::Closed(CloseReason::Tls("x".into())),
            Trouble::IsObserver,
        ] {
            assert_matches!(refusal([Some(&no_rule), Some(&other)]), Refusal::AccessDenied { .. });
        }
        for other in [
            goodbye(CloseReason::NotServing),
            Trouble::NoAnswerYet,
            Trouble::Dial(DialError::Refused),
            Trouble::Dial(DialError::Handshake("x".into())),
            Trouble::Dial(DialError::Interrupted("x".into())),
        ] {
            assert_matches!(refusal([Some(&no_rule), Some(&other)]), Refusal::NoQuorum { .. });
        }
        assert_matches!(
            refusal([Some(&no_rule), None]),
            Refusal::NoQuorum { why } if why.starts_with("access denied by a node")
        );
        assert_matches!(refusal([Some(&Trouble::IsObserver); 2]), Refusal::NoQuorum { .. });
    }

    #[test]
    fn a_node_that_was_overloaded_is_not_said_to_lack_a_leader() {
        let overloaded = Refusal::Overloaded { limit: "maxWrites" };
        let last = Trouble::Unable(overloaded.clone());
        let left = Trouble::of_close(CloseReason::NotServing, Some(&last));
        assert_eq!(refusal([None, Some(&left)]), overloaded);
        for (why, last) in [(CloseReason::NotServing, None), (CloseReason::Silent, Some(&last))] {
            let left = Trouble::of_close(why.clone(), last);
            assert_eq!(left, Trouble::Closed(why));
            assert_matches!(refusal([None, Some(&left)]), Refusal::NoQuorum { .. });
        }
    }
}
