//! `time`, and `finish-upgrade`, after which an upgraded cluster has one.

use std::time::SystemTime;

use diskeyval_proto::internal::{HIGHEST_LEVEL, OpExt};
use diskeyval_proto::{Error, Op, Read, Refusal, Timestamp};

use super::{Arguments, Awaited, Operate, Response};

pub(super) fn time(
    node: &dyn Operate,
    given: &Arguments,
    _: Awaited<'_>,
) -> Result<Response, Error> {
    // Reading the time would raise the level, and a command that only looks must not.
    node.view_with(Read::Linearizable)?;
    if node.status()?.level < HIGHEST_LEVEL {
        let why = "it has no time, since it can still go back to 0.2.0: run `finish-upgrade` first";
        return Err(Refusal::NotYet { why: why.into() }.into());
    }
    let op = if given.has("--reset") { Op::reset_time() } else { Op::now() };
    let time = node.batch(op.into())?.time().unwrap_or_default();
    // The format has no year after 9999.
    let date = SystemTime::from(time).min(SystemTime::from(LAST_DATE));
    Ok(format!("ok {} {}", time.as_millis(), humantime::format_rfc3339_millis(date)).into())
}

const LAST_DATE: Timestamp = Timestamp::from_millis(253_402_300_799_999);

pub(super) fn finish_upgrade(
    node: &dyn Operate,
    _: &Arguments,
    _: Awaited<'_>,
) -> Result<Response, Error> {
    // The leader checks the members. It knows nothing of observers, which would be cut off.
    let status = node.status()?;
    let is_old = |version: &String| version.starts_with("0.2.");
    if let Some(old) = status.observers.iter().find(|it| it.version.as_ref().is_some_and(is_old)) {
        let why = format!(
            "the observer {} runs an older version; upgrade it, and try again",
            old.node_id
        );
        return Err(Refusal::NotYet { why }.into());
    }
    node.batch(Op::now().into()).map(|_| format!("ok {HIGHEST_LEVEL}").into())
}
