//! The targets of log events. Programs filter by them, so they keep their released names wherever the code is.

pub(crate) const CONNECTIONS: &str = "diskeyval_core::host::connections";
pub(crate) const DISK_WORKER: &str = "diskeyval_core::host::worker";
pub(crate) const EVENTS: &str = "diskeyval_core::host::journal";
pub(crate) const FILES: &str = "diskeyval_core::host::files";
pub(crate) const HANDLE: &str = "diskeyval_core::host::handle";
pub(crate) const INBOUND: &str = "diskeyval_core::host::visitors";
pub(crate) const LOOPBACK: &str = "diskeyval_core::host::loopback";
pub(crate) const RECORDERS: &str = "diskeyval_core::host::recorders";
pub(crate) const REDIS: &str = "diskeyval_core::host::redis";
pub(crate) const SIGNALS: &str = "diskeyval_core::host::signals";
pub(crate) const START: &str = "diskeyval_core::host::start";
pub(crate) const TURNS: &str = "diskeyval_core::host::turns";
