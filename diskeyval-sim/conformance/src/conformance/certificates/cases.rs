//! The certificates.

mod names;
mod paths;

use super::issuer::{Credentials, Issuer};

/// A certificate, and whether a node accepts it.
pub(super) struct Case {
    pub(super) name: &'static str,
    /// A description of the certificate, which is printed if the case fails.
    pub(super) what: &'static str,
    /// The tool that has made it.
    pub(super) by: &'static str,
    /// The result if its holder dials the node.
    pub(super) dials: Verdict,
    /// The result if the node dials its holder.
    pub(super) dialled: Verdict,
    pub(super) make: fn(&Issuer) -> Credentials,
}

/// Whether a connection is accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    /// It is accepted.
    Linked,
    /// It is refused, and the node gives a reason that contains this text.
    Refused(&'static str),
    /// The same, but the peer gets no reason: rustls has no alert for it.
    CutOff(&'static str),
}

use Verdict::{CutOff, Linked, Refused};

const RCGEN: &str = "rcgen";
const OPENSSL: &str = "openssl";
const HAND: &str = "hand";

/// It is accepted in both directions.
const fn good(
    name: &'static str,
    by: &'static str,
    what: &'static str,
    make: fn(&Issuer) -> Credentials,
) -> Case {
    Case { name, what, by, dials: Linked, dialled: Linked, make }
}

/// It is refused in both directions, for the same reason.
const fn bad(
    name: &'static str,
    by: &'static str,
    what: &'static str,
    why: &'static str,
    make: fn(&Issuer) -> Credentials,
) -> Case {
    Case { name, what, by, dials: Refused(why), dialled: Refused(why), make }
}

/// A valid certificate of another node. If its holder dials the node, the hello does not match; if
/// the node dials, it reaches the wrong peer.
const fn other(
    name: &'static str,
    by: &'static str,
    what: &'static str,
    make: fn(&Issuer) -> Credentials,
) -> Case {
    Case { name, what, by, dials: Refused(HELLO), dialled: Refused(NOT_MEANT), make }
}

const HELLO: &str = "its hello says node-1, its certificate does not";
const NOT_MEANT: &str = "dialled node-1, but the certificate there is that of";

/// Returns all cases.
pub(super) fn all() -> impl Iterator<Item = &'static Case> {
    [names::CASES, paths::CASES].into_iter().flatten()
}
