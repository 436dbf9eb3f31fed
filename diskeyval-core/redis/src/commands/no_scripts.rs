//! Stands in for `scripts.rs` in a program without the feature `scripts`.

use bytes::Bytes;

use super::admission::Caller;
use super::call::Call;
use super::shared::Shared;
use crate::protocol::Outcome;

const NONE: &str =
    "ERR this node runs no scripts: build its program with the feature `scripts` of diskeyval";

#[derive(Debug, Default)]
pub(super) struct Interpreter {}

pub(super) fn eval(_: &mut Call<'_>, _: &str, _: &[Bytes]) -> Outcome {
    Err(NONE.into())
}

pub(super) fn script(_: &mut Shared, _: &mut Caller, _: &[Bytes]) -> Outcome {
    Err(NONE.into())
}
