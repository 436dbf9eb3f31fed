//! Large replies, which become bytes part by part, so that other clients are served in between.

use alloc::collections::VecDeque;
use alloc::vec;

use bytes::BytesMut;

use super::reply::{Reply, Version, head};

/// The bytes of a part. A reply that has no more is written at once.
pub(crate) const PART: usize = 1 << 20;

#[derive(Debug, Default)]
pub(crate) struct Unwritten {
    /// What is left of each list. An inner list comes before the rest of its outer one.
    lists: VecDeque<vec::IntoIter<Reply>>,
    bytes: usize,
}

impl Unwritten {
    pub(crate) fn is_empty(&self) -> bool {
        self.lists.is_empty()
    }

    /// Returns about how many bytes are left.
    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Adds a reply of this size after all others.
    pub(crate) fn push(&mut self, reply: Reply, size: usize) {
        self.lists.push_back(vec![reply].into_iter());
        self.bytes += size;
    }

    /// Appends the next part.
    pub(crate) fn write(&mut self, version: Version, to: &mut BytesMut) {
        // Growing later would copy all that the client has not read.
        to.reserve(self.bytes);
        let start = to.len();
        while to.len() - start < PART
            && let Some(list) = self.lists.front_mut()
        {
            match list.next() {
                Some(Reply::Array(items)) => {
                    head(to, b'*', items.len());
                    self.lists.push_front(items.into_iter());
                }
                Some(reply) => reply.write(version, to),
                None => _ = self.lists.pop_front(),
            }
        }
        self.bytes = if self.is_empty() { 0 } else { self.bytes.saturating_sub(to.len() - start) };
    }
}
