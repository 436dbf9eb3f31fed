//! The commands for a running node: their syntax and their answers. `table.rs` lists them.

mod answer;
mod arguments;
mod batch;
mod call;
mod deletion;
mod expiry;
mod for_callers;
mod for_handle;
mod health;
mod help;
mod history;
mod init;
mod kinds;
pub mod line;
mod locks;
mod members;
mod operate;
mod ranges;
mod reports;
mod response;
mod retries;
mod row;
mod safety_copy;
mod serve;
mod shallow;
mod stream;
mod syntax;
mod table;
pub mod text;
mod undo;
mod usage;

pub use crate::api::handle::Pins;
pub use crate::disk::deleted::SafetyCopies;
pub use answer::answer;
pub(super) use answer::wait_for_start;
pub use arguments::{Arguments, Mistake};
pub use call::Call;
pub use deletion::{locate_beginning, locate_copy, prefix_of_locks};
pub use for_callers::{CallerCommand, ImportFlags};
pub(crate) use health::Verdict;
#[cfg(feature = "inspect")]
pub(crate) use health::health;
pub use help::{all_commands, describe_command, list_commands, list_in_one_line};
pub use init::answer_init;
pub use kinds::Command;
pub use line::read_command;
pub use locks::{
    COMMAND_GRACE, COMMAND_LOCK_TTL, LOCK_NEEDS_COMMAND, lock_busy_reply, lock_lost_reply,
};
pub(super) use operate::caller_has_left;
pub use operate::{Awaited, Operate, error_reply, not_for_clients};
pub use ranges::update_line;
pub use response::{BYE, Response};
pub use retries::Retries;
pub use row::Row;
pub(super) use serve::answer_line;
pub use serve::{Reply, max_line_len, respond};
pub use shallow::Shallow;
pub use stream::{CUT_OFF, Piece, Stream, write_export_line};
