//! The commands for a running node: their syntax and their answers.

mod answer;
mod batch;
mod expiry;
mod for_callers;
mod health;
mod kinds;
pub mod line;
mod locks;
mod members;
pub mod peer;
mod ranges;
mod reports;
pub mod request;
mod response;
mod serve;
mod stream;
pub mod text;
mod words;

#[cfg(unix)]
pub(super) use answer::wait_for_start;
pub use answer::{Awaited, Held, Operate, answer, error_reply, not_for_clients};
pub use expiry::{COMMAND_GRACE, COMMAND_LOCK_TTL, lock_busy_reply, lock_lost_reply};
pub use for_callers::CallerCommand;
pub(crate) use health::Verdict;
#[cfg(feature = "inspect")]
pub(crate) use health::health;
pub use kinds::{Command, all_commands, report};
pub use ranges::update_line;
pub use response::Response;
#[cfg(unix)]
pub(super) use serve::answer_line;
pub use serve::{BYE, Reply, max_line_len, reply, respond, serve};
pub use stream::{Piece, Stream};
