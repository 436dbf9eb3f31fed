//! Tests of whole engines.

mod damaged;
mod disk;
pub(crate) mod harness;
mod inspect;
mod lifecycle;
mod limits;
mod opening;
mod recovery;
mod replicas;
mod strangers;
mod tickets;
