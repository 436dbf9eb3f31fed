//! The commands for a running node: their syntax and their answers.

mod answer;
mod batch;
mod expiry;
pub mod line;
pub mod peer;
mod ranges;
mod reports;
pub mod request;
mod serve;
pub mod text;

#[cfg(unix)]
pub(super) use answer::wait_for_start;
pub use answer::{Awaited, Held, Operate, answer, mistake, not_for_clients};
pub use expiry::{COMMAND_GRACE, COMMAND_LOCK_TTL, lost, not_free};
pub use ranges::update_line;
pub use reports::{all_commands, report};
#[cfg(unix)]
pub(super) use serve::answer_line;
pub use serve::{BYE, Reply, longest, reply, serve};
