//! The `impl` blocks of [`Engine`](super::Engine). They connect the other parts, which do not know `Engine`.

// Requests of the program and of clients.
mod asking;
mod client_admission;
pub(super) mod committed;
// Links and messages from the transport.
mod deliveries;
#[cfg(any(test, feature = "inspect"))]
mod inspect;
mod lifecycle;
pub(super) mod local_reads;
mod memory_reports;
mod messages;
pub(super) mod recovery;
mod reset;
mod snapshots;
// The status of the node.
pub(super) mod standing;
