//! Certificates and clusters for development and tests.

pub mod certs;
pub(crate) mod cluster;
