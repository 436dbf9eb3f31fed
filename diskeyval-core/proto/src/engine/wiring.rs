//! The `impl` blocks of [`Engine`](super::Engine). They connect the other parts, which do not know `Engine`.
//!
//! | Module | Handles |
//! |---|---|
//! | `asking`, `local_reads` | requests of the program and of clients; reads that need no turn of the engine |
//! | `client_admission` | whether remote clients are served |
//! | `deliveries`, `messages` | events of the transport; messages between nodes besides consensus |
//! | `committed`, `snapshots` | applying committed entries; writing and installing snapshots |
//! | `lifecycle`, `reset`, `recovery` | start and stop; starting again empty; going on as the only survivor |
//! | `standing`, `memory_reports`, `inspect` | the status; the driver's reports of memory; access for the simulator |

mod asking;
mod client_admission;
pub(super) mod committed;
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
pub(super) mod standing;
