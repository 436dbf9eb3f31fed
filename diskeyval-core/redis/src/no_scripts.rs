//! Stands in for `scripts.rs` in a program without the feature `scripts`.

use bytes::Bytes;

use super::common::Common;
use super::reply::Reply;
use super::session::Session;
use super::transaction::{Failure, Transaction};

const NONE: &str = "ERR this node runs no scripts: build its program with the feature `scripts` of diskeyval";

#[derive(Debug, Default)]
pub(super) struct Scripts;

impl Scripts {
    pub(super) fn for_job(&self) -> Scripts {
        Scripts
    }
}

pub(super) fn eval(_: &mut Session, _: &mut Transaction<'_>, _: &str, _: &[Bytes]) -> Result<Reply, Failure> {
    Err(NONE.into())
}

pub(super) fn script(_: &mut Session, _: &mut Common, _: &[Bytes]) -> Result<Reply, Failure> {
    Err(NONE.into())
}
