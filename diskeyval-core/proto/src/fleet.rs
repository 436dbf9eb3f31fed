//! The rules by which replicas run their cluster. They take facts and return steps, so each is tested without a node.

pub(crate) mod founding;
pub(crate) mod ranking;
pub(crate) mod replicas;
