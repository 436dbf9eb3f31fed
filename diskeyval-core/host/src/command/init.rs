//! `init`: starts a new cluster, empty or from a backup.

use std::io::Read;
use std::path::Path;
use std::time::Duration;

use diskeyval_proto::Error;
use diskeyval_proto::internal::MAX_LOCK_WAIT;

use super::{Arguments, Awaited, Operate, Response, error_reply, text};
use crate::api::handle::INIT_TIMEOUT;
use crate::disk::backup::read_backup_from;

pub(super) fn init(
    node: &dyn Operate,
    _: &Arguments,
    is_caller_waiting: Awaited<'_>,
) -> Result<Response, Error> {
    Ok(answer_init(node, None, None, is_caller_waiting).into())
}

/// Carries out `init`, and returns the answer. Without a `timeout`, it waits for 60 s.
///
/// A `backup` is given as its bytes, and the wait for locks if that is not the usual one.
pub fn answer_init(
    node: &dyn Operate,
    backup: Option<(&mut dyn Read, Option<Duration>)>,
    timeout: Option<Duration>,
    is_caller_waiting: Awaited<'_>,
) -> String {
    let timeout = timeout.unwrap_or(INIT_TIMEOUT);
    if backup.as_ref().is_some_and(|(_, lock_wait)| *lock_wait > Some(MAX_LOCK_WAIT)) {
        return error_reply("--lock-wait takes seconds, up to 86400, since nothing ends it early");
    }
    let backup = backup.map(|(bytes, lock_wait)| {
        read_backup_from(bytes, Path::new("the backup")).map(|backup| match lock_wait {
            Some(wait) => backup.with_lock_wait(wait),
            None => backup,
        })
    });
    let answer = match backup {
        None => node
            .init(timeout, is_caller_waiting)
            .map(|is_new| if is_new { "ok" } else { "exists" }.into()),
        Some(Ok(backup)) => node
            .init_from(backup, timeout, is_caller_waiting)
            .map(|revision| format!("ok {revision}")),
        Some(Err(error)) => Ok(error_reply(&error.to_string())),
    };
    answer.unwrap_or_else(|error| text::one_line(&error.to_string()))
}
