//! The environment of the nodes. Its parts take calls and return events, and know no engine and no
//! rule.

pub(crate) mod clock;
pub(crate) mod disk;
pub(crate) mod dns;
pub(crate) mod network;
pub(crate) mod queue;
