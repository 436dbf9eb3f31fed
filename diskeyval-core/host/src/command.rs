//! The commands for a running node: their syntax and their answers. `table.rs` lists them.

mod answer;
mod arguments;
mod batch;
mod call;
mod expiry;
mod for_callers;
mod health;
mod help;
mod history;
mod kinds;
pub mod line;
mod locks;
mod members;
pub mod peer;
mod ranges;
mod reports;
pub mod request;
mod response;
mod retries;
mod row;
mod serve;
mod stream;
mod syntax;
mod table;
pub mod text;
mod undo;
mod usage;

pub(super) use answer::wait_for_start;
pub use answer::{Awaited, Held, Operate, answer, error_reply, not_for_clients};
pub use arguments::{Arguments, Mistake};
pub use batch::{from_hex, to_hex};
pub use call::Call;
pub use expiry::{COMMAND_GRACE, COMMAND_LOCK_TTL, lock_busy_reply, lock_lost_reply};
pub use for_callers::CallerCommand;
pub(crate) use health::Verdict;
#[cfg(feature = "inspect")]
pub(crate) use health::health;
pub use help::{all_commands, describe_command, list_commands, list_in_one_line};
pub use kinds::{Command, report};
pub use ranges::update_line;
pub use response::Response;
pub use retries::Retries;
pub use row::Row;
pub(super) use serve::answer_line;
pub use serve::{BYE, Reply, max_line_len, reply, respond, serve};
pub use stream::{Piece, Stream};
