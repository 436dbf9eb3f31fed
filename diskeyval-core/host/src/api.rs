//! What programs call, once for both adapters: the handle of a node or client, and the types of its
//! results.

pub(crate) mod handle;
pub(crate) mod lock_queue;
pub(crate) mod notice;
pub(crate) mod part_keys;
pub(crate) mod results;
pub(crate) mod signals;
pub(crate) mod store_config;
#[cfg(feature = "inspect")]
pub(crate) mod system;
pub(crate) mod typed;
pub(crate) mod watch;
