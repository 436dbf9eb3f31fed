//! The commands `add K BY` and `batch JSON`, and their answers.

mod json;

use bytes::Bytes;
use diskeyval_proto::internal::{Action, OpExt, prefix_of_appended};
use diskeyval_proto::{BatchResult, Error, Op, OpResult};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{Answer, Failed, Operator, Reply, text};
use crate::api::handle::key_in_the_way;
use crate::api::results::Added;
pub use json::{as_text, read_batch_of_user};
pub(super) use json::{parse, write};

/// The answer to a batch.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Decided {
    /// The revision at which it was decided.
    pub revision: u64,
    /// All its operations have their effects.
    pub applied: bool,
    /// The result of each operation.
    pub results: Vec<Outcome>,
    /// The keys of the appends that took effect.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub appended: Vec<String>,
}

/// The result of an operation. Its JSON is a number, or what the other commands print.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(from = "Value", into = "Value")]
pub enum Outcome {
    /// A check has matched, or a key was set.
    Ok,
    /// The sum of an addition.
    Number(i64),
    /// Whether the key of a deletion was there.
    Found(bool),
    /// The key is not as expected, and has this revision unless it is absent.
    Mismatch(Option<u64>),
    /// Another operation has failed.
    Skipped,
    /// Any other failure.
    Failed(String),
}

impl From<OpResult> for Outcome {
    #[deny(clippy::wildcard_enum_match_arm, reason = "each variant needs a decision")]
    fn from(result: OpResult) -> Outcome {
        match result {
            OpResult::Value(value) => Outcome::Number(value),
            OpResult::Matched | OpResult::Set => Outcome::Ok,
            OpResult::Deleted { found } | OpResult::Expires { found } => Outcome::Found(found),
            OpResult::Found { revision } => Outcome::Found(revision.is_some()),
            OpResult::Mismatch { actual } => Outcome::Mismatch(actual),
            OpResult::Skipped => Outcome::Skipped,
            OpResult::DeletedRange { keys } => Outcome::Number(keys.into()),
            OpResult::Time(time) => Outcome::Number(time.as_millis().cast_signed()),
            OpResult::NotANumber => Outcome::Failed("not a number".into()),
            OpResult::OutOfRange { value } => Outcome::Failed(format!("out of range {value}")),
            OpResult::NoSuchLease => Outcome::Failed("the lease has ended".into()),
            OpResult::LeaseFull => Outcome::Failed("the lease is full".into()),
            _ => Outcome::Failed("unknown".into()),
        }
    }
}

impl From<Outcome> for Value {
    fn from(outcome: Outcome) -> Value {
        match outcome {
            Outcome::Ok => "ok".into(),
            Outcome::Number(number) => number.into(),
            Outcome::Found(true) => "found".into(),
            Outcome::Found(false) => "absent".into(),
            Outcome::Mismatch(actual) => Reply::Mismatch(actual).to_string().into(),
            Outcome::Skipped => "skipped".into(),
            Outcome::Failed(why) => why.into(),
        }
    }
}

impl From<Value> for Outcome {
    fn from(value: Value) -> Outcome {
        match value.as_str().unwrap_or_default() {
            _ if let Some(number) = value.as_i64() => Outcome::Number(number),
            "ok" => Outcome::Ok,
            word @ ("found" | "absent") => Outcome::Found(word == "found"),
            "skipped" => Outcome::Skipped,
            word if let Some(actual) = word.strip_prefix("mismatch ") => {
                Outcome::Mismatch(actual.parse().ok())
            }
            why => Outcome::Failed(why.into()),
        }
    }
}

pub(super) fn batch(node: &Operator, ops: Vec<Op>) -> Result<Reply, Error> {
    let is_append = |(_, op): &(usize, &Op)| matches!(op.action(), Action::Append(..));
    let appends = ops.iter().enumerate().filter(is_append);
    let appends = Vec::from_iter(appends.map(|(place, op)| (place, op.key().clone())));
    let result = node.batch(ops.into())?;
    let mut appended = Vec::new();
    for (nth, (place, key)) in (0..=u16::MAX).zip(&appends) {
        let prefix = prefix_of_appended(key);
        match result.results.get(*place) {
            // An append has no condition, so its mismatch must not look like a failed check.
            Some(OpResult::Mismatch { .. }) => return Err(key_in_the_way(prefix).into()),
            Some(done) if done.is_applied() => {
                appended.push(text::name(&result.appended(prefix, nth)).into_owned())
            }
            _ => {}
        }
    }
    let BatchResult { revision, applied, results, .. } = result;
    let results = results.into_iter().map(Outcome::from).collect();
    Ok(Reply::Batch(Decided { revision, applied, results, appended }))
}

pub(super) fn add(node: &Operator, key: Bytes, by: i64) -> Answer {
    match node.batch(Op::add(key, by).into())?.into() {
        Added::Value { revision, value } => Ok(Reply::Sum(revision, value)),
        Added::NotANumber => Err(Failed::refused("the value is no number that a counter can have")),
        Added::OutOfRange { value } => Err(Failed::refused(format!(
            "the sum is out of range, and the counter stays at {value}"
        ))),
    }
}
