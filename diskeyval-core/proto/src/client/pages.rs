//! Keeps the pages of a client's scans within the limits of its node, which would refuse further
//! ones.
//!
//! Pages that find no room are held back here, the oldest first. Other questions pass them.

use alloc::collections::BTreeSet;

use crate::transport::client_wire::MAX_PAGES_BY_STAGE;
use crate::types::Instant;

/// A node drops begun scans once it keeps 1024 for one client.
const MOST_BEGUN: usize = 768;

/// Which page of its scan a question asks for.
#[derive(Clone, Copy, Debug)]
pub(super) enum Nth {
    First,
    Next,
}

/// The numbers of the questions for pages, by [`Nth`].
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Pages {
    sent: [BTreeSet<u64>; 2],
    held: [BTreeSet<u64>; 2],
    /// When the node last sent a page.
    pub(super) arrived_at: Option<Instant>,
}

impl Pages {
    /// Returns `true` if a page may be sent now. Otherwise [`release`](Pages::release) returns it
    /// later.
    pub(super) fn admit(&mut self, number: u64, nth: Nth) -> bool {
        let has_room = self.has_room(nth);
        let pages = if has_room { &mut self.sent } else { &mut self.held };
        pages[nth as usize].insert(number);
        has_room
    }

    /// Returns a page that was held back, and has room now.
    pub(super) fn release(&mut self) -> Option<u64> {
        let is_due = |nth: &Nth| !self.held[*nth as usize].is_empty() && self.has_room(*nth);
        let nth = [Nth::Next, Nth::First].into_iter().find(is_due)?;
        self.held[nth as usize].pop_first()
    }

    /// Forgets a question that has ended.
    pub(super) fn remove(&mut self, number: u64) {
        self.sent.iter_mut().chain(&mut self.held).for_each(|pages| _ = pages.remove(&number));
    }

    fn has_room(&self, nth: Nth) -> bool {
        let ([first, next], [_, waiting]) = (self.sent.each_ref().map(BTreeSet::len), &self.held);
        match nth {
            Nth::Next => next < MAX_PAGES_BY_STAGE[1],
            // Each first page may begin another scan. One always passes, so that long scans do not
            // starve short ones.
            Nth::First => {
                first + next + waiting.len()
                    < if first == 0 { MOST_BEGUN } else { MAX_PAGES_BY_STAGE[0] }
            }
        }
    }
}
