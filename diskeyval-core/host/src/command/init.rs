//! `init`: starts a new cluster, empty or from a backup.

use std::io::Read;
use std::path::Path;
use std::time::Duration;

use diskeyval_proto::Backup;
use diskeyval_proto::internal::MAX_LOCK_WAIT;

use super::{Answer, Awaited, Failed, Operator, Reply, remote};
use crate::api::handle::INIT_TIMEOUT;
use crate::disk::backup::read_backup_from;

/// Starts an empty cluster. The permission ends if the caller leaves.
pub(super) fn init(
    node: &Operator,
    timeout: Option<Duration>,
    is_caller_waiting: Awaited<'_>,
) -> Answer {
    let handle = node.handle.with_timeout(timeout.unwrap_or(INIT_TIMEOUT));
    Ok(if node.wait_while(handle.init(), is_caller_waiting)? { Reply::Done } else { Reply::Exists })
}

/// Carries out [`Command::InitFrom`](super::Command::InitFrom) with the bytes of a backup.
///
/// # Errors
/// The backup is damaged, or no cluster was started.
pub fn init_from(
    node: &Operator,
    backup: &mut dyn Read,
    (timeout, lock_wait): (Option<Duration>, Option<Duration>),
    is_caller_waiting: Awaited<'_>,
) -> Answer {
    if node.is_client() {
        return Err(remote::only_local());
    }
    if lock_wait > Some(MAX_LOCK_WAIT) {
        let why = "--lock-wait takes seconds, up to 86400, since nothing ends it early";
        return Err(Failed::invalid(why));
    }
    let backup = read_backup_from(backup, Path::new("the backup")).map_err(Failed::invalid)?;
    let backup = lock_wait.into_iter().fold(backup, Backup::with_lock_wait);
    let handle = node.handle.with_timeout(timeout.unwrap_or(INIT_TIMEOUT));
    Ok(Reply::Revision(node.wait_while(handle.init_from(backup), is_caller_waiting)?.revision))
}
