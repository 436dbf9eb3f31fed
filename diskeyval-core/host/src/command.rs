//! The commands for a running node, and their replies. How people type them is the business of the
//! command `diskeyval`.

mod answer;
mod batch;
mod conversation;
mod deletion;
mod expiry;
mod health;
mod history;
mod init;
pub mod line;
mod locks;
mod members;
mod model;
mod operator;
mod previous;
mod queue;
mod ranges;
pub(crate) mod remote;
mod reply;
mod reports;
mod retries;
mod safety_copy;
mod shallow;
mod stream;
pub mod text;
mod time;
mod undo;
mod usage;
mod wire;

pub(super) use answer::wait_for_start;
pub use batch::{Decided, Outcome, as_text, read_batch_of_user};
pub use conversation::Conversation;
pub use deletion::prefix_of_locks;
pub use expiry::seconds;
pub use health::Health;
pub(crate) use health::Verdict;
#[cfg(feature = "inspect")]
pub(crate) use health::health;
pub use init::init_from;
pub use line::read_command;
pub use locks::{COMMAND_GRACE, COMMAND_LOCK_TTL, hold};
pub(crate) use model::Right;
pub use model::{Command, Listing, Span, Undoing};
pub(super) use operator::caller_has_left;
pub use operator::{Awaited, Interposed, Operator};
pub use ranges::{Changes, Page, Pair};
pub use reply::{Answer, Cause, Failed, FailureKind, Reply};
pub use retries::Retries;
pub use shallow::Shallow;
pub use stream::{CUT_OFF, Piece, Stream, export_field, export_fields, write_export_line};
pub use wire::max_line_len;
