//! The adapter of the simulator: the turns, inbox, local reads and handles of a real node, on
//! simulated time and without threads. `diskeyval-core` does not re-export this module.
//!
//! ```text
//! simulator: inputs ──▶ Driver ──▶ Turns ──▶ Driver
//!    ──▶ simulator: messages, disk operations, what the program has got
//! ```

mod context;
mod driver;
mod rare;
mod timers;

pub use context::{Admission, Call, Context};
pub use diskeyval_proto::internal::{HANDOVER_LIMIT, node_of_superblock, out_of_memory};
pub use driver::{Asked, Driver, Output};

use crate::api::handle::Handle;
pub use crate::api::system::{LocalRead, Rare, Signalled, System};

/// Answers `GET /ready`.
///
/// # Errors
/// The text of any answer but `200 OK`.
pub async fn ready(node: &Handle) -> Result<(), String> {
    crate::ports::monitor::ready(node).await
}

/// Answers the command `health`.
pub async fn health(node: &Handle) -> String {
    crate::command::health(node.is_client(), |key, read| node.get_with(key, read), || node.status())
        .await
        .to_string()
}
