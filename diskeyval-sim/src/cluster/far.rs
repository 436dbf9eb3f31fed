//! Links with long round trips and little bandwidth.

use core::time::Duration;

use super::{Due, Time, World};
use crate::trace::notes::name;

/// The links of a node to all others.
#[derive(Clone, Copy, Debug, Hash)]
pub(super) struct Far {
    /// The additional time in each direction.
    pub(super) delay: Duration,
    /// The bytes that each direction of a link carries in a second.
    pub(super) rate: u32,
}

impl World<'_, '_, '_> {
    /// Makes all links of a node long and narrow.
    pub(crate) fn move_away(&mut self, node: usize, delay: Duration, rate: u32) {
        self.say(&[node], || {
            format!("the links of {} take {delay:?} longer, at {rate} bytes a second", name(node))
        });
        self.routes.set_far(node, Some(Far { delay, rate }));
    }

    /// Ends that. Bytes that wait for those links arrive at once.
    pub(crate) fn move_back(&mut self, node: usize) {
        if !self.routes.set_far(node, None) {
            return;
        }
        let next = Time(self.now.0 + 1);
        for conn in 0..self.conns.len() {
            for side in 0..2 {
                let of_node = |conn: &&mut super::Conn| conn.has_end_at(node);
                let Some(this) = self.conns[conn].as_mut().filter(of_node) else { continue };
                let pipe = &mut this.sides[side].pipe;
                pipe.last = pipe.last.min(next);
                pipe.pieces.iter_mut().for_each(|piece| piece.at = piece.at.min(next));
                self.schedule(next, Due::Arrive { conn, side });
            }
        }
    }
}
