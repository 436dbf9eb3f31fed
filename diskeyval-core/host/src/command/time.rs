//! `time`, and `finish-upgrade`, after which an upgraded cluster has one.

use diskeyval_proto::internal::{HIGHEST_LEVEL, OpExt};
use diskeyval_proto::{Error, Op, Read, Refusal};

use super::{Operator, Reply};

pub(super) fn time(node: &Operator, resets: bool) -> Result<Reply, Error> {
    // Reading the time would raise the level, and a command that only looks must not.
    node.view_with(Read::Linearizable)?;
    if node.status()?.level < HIGHEST_LEVEL {
        let why = "it has no time, since it can still go back to 0.2.0: run `finish-upgrade` first";
        return Err(Refusal::NotYet { why: why.into() }.into());
    }
    let op = if resets { Op::reset_time() } else { Op::now() };
    Ok(Reply::Time(node.batch(op.into())?.time().unwrap_or_default()))
}

pub(super) fn finish_upgrade(node: &Operator) -> Result<Reply, Error> {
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
    node.batch(Op::now().into()).map(|_| Reply::Level(HIGHEST_LEVEL.into()))
}
