//! The key/value state machine. It does not depend on peers, disks or time.

mod alone;
mod answers;
mod backup;
mod clients;
mod deletions;
mod expiries;
mod growth;
mod history;
mod holders;
mod journal;
mod lock_keys;
mod lookup;
mod machine;
pub(crate) mod map;
mod old_states;
mod pairs;
mod pinned;
mod scan;
mod sessions;
mod snapshot;
mod view;

pub use crate::types::lock_key::is_lock_key;

pub use backup::{
    BYTES_FOLLOW_BACKUP, Backup, BackupPair, BackupPairs, BackupReader, BackupStream,
    BackupSummary, BackupVerifier, BadBackup,
};
pub(crate) use clients::CLIENT_WINDOW;
pub(crate) use expiries::{Expiries, MAX_EXPIRED_PER_TICK};
pub(crate) use growth::Growth;
pub(crate) use history::{History, size as update_bytes};
pub(crate) use holders::{Handovers, count_locks};
pub(crate) use journal::Journal;
pub use journal::{JournalPage, JournalScope, Step, StepKind};
pub(crate) use machine::{Applied, Checkpoint, Decision, Machine};
pub use map::Key;
pub(crate) use map::Map as Keys;
pub(crate) use old_states::OldStates;
pub use pairs::owned;
pub use pinned::{PinnedStates, pins_too_much};
pub(crate) use scan::{Connection, NextPage, scan_is_over};
pub use scan::{MAX_PAIRS, Page, Scan};
pub(crate) use sessions::WINDOW;
pub(crate) use snapshot::{Corrupted, Decoder, Encoder, NotASnapshot, Skimmer, Snapshot};
pub use view::{Pairs, Usage, View};
