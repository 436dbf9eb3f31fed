//! Tests of whole engines.

mod damaged;
mod disk;
mod disk_errors;
pub(crate) mod harness;
mod inspect;
mod lifecycle;
mod limits;
mod log_in_memory;
mod memory_limit;
mod opening;
mod recovery;
mod replicas;
mod strangers;
mod tickets;
