//! Further `impl` blocks of [`Engine`](super::Engine), by topic. They connect the other parts,
//! which do not know `Engine`.
//!
//! | Module | Handles |
//! |---|---|
//! | `asking` | requests of the program and of clients |
//! | `client_admission` | whether remote clients are served |
//! | `committed` | applying committed entries |
//! | `deliveries` | events of the transport |
//! | `disk_operations` | the exchange of disk operations with the driver |
//! | `free_locks` | whether a new key is alone in the queue of its lock |
//! | `init` | the operator's permission to start a cluster |
//! | `inspect` | access for the simulator |
//! | `lifecycle` | start, stop and halt |
//! | `local_reads` | reads that need no turn of the engine |
//! | `memory_limit` | a memory limit that changes |
//! | `memory_reports` | the driver's reports of memory |
//! | `messages` | messages between nodes besides consensus |
//! | `periodic_checks` | bootstrap and automatic membership |
//! | `recovery` | forced recovery from a single surviving node |
//! | `reset` | starting again with an empty log |
//! | `snapshots` | writing and installing snapshots |
//! | `standing` | the status |
//! | `surveys` | questions between the Redis servers of nodes |

mod asking;
mod client_admission;
pub(super) mod committed;
mod dates;
mod deliveries;
mod disk_operations;
mod free_locks;
pub(super) mod init;
#[cfg(any(test, feature = "inspect"))]
mod inspect;
mod lifecycle;
pub(super) mod local_reads;
mod lookout;
mod memory_limit;
mod memory_reports;
mod messages;
mod periodic_checks;
pub(super) mod recovery;
mod reset;
mod snapshots;
pub(super) mod standing;
mod surveys;
