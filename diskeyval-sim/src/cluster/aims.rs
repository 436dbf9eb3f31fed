//! Faults that wait for their moment: a program has just got a lock, or has just sent a write.
//!
//! A fault at a drawn time hardly ever hits a few milliseconds under a lock, and ends before the lock does. These last as long as the
//! program's own time to live or time limit needs, and prolong the fault phase for that.

use core::time::Duration;

use super::{Time, World};
use crate::schedule::steps::Aimed;
use crate::workload::tasks::Place;

/// The longest of these faults, whatever a time to live is.
const LONGEST: Duration = Duration::from_secs(600);

/// A fault that waits.
#[derive(Clone, Hash)]
pub(super) struct Aim {
    pub(super) fault: Aimed,
    pub(super) since: Time,
    /// How much longer the fault lasts than what it has to outlast.
    pub(super) beyond: Duration,
}

impl World<'_> {
    /// A process has taken a step with a lease or lock, which it got so many steps ago.
    pub(super) fn aim_at_holder(&mut self, place: Place, ttl: Duration, step: u32) {
        let is_due = |aim: &Aim| match aim.fault {
            Aimed::Holder { steps, within, .. } => steps == step || self.now >= aim.since + within,
            Aimed::Answer { .. } => false,
        };
        let Some(due) = self.aims.iter().position(is_due) else { return };
        let Aim { fault, beyond, .. } = self.aims.remove(due);
        // A lease ages slowly while there is no leader.
        let lasting = self.prolong_faults(ttl.saturating_add(ttl / 4), beyond);
        match (place, fault) {
            (Place::Node(node), Aimed::Holder { is_cut: true, .. }) => self.isolate(node, lasting),
            (Place::Node(node), _) => self.freeze(node, lasting),
            (Place::Client(client), _) => self.silence_client(client, lasting),
            (Place::Outside, _) => {}
        }
    }

    /// A program is about to send a write with this time limit.
    pub(super) fn aim_at_write(&mut self, place: Place, budget: Duration) {
        let is_due = |aim: &mut Aim| match &mut aim.fault {
            Aimed::Answer { writes } => writes.checked_sub(1).map(|left| *writes = left).is_none(),
            Aimed::Holder { .. } => false,
        };
        let Some(due) = self.aims.iter_mut().position(is_due) else { return };
        let Aim { beyond, .. } = self.aims.remove(due);
        let lasting = self.prolong_faults(budget, beyond);
        match place {
            // The write still leaves, and usually takes effect.
            Place::Node(node) => self.block_for(|_, to| to == node, lasting),
            Place::Client(client) => self.silence_client_soon(client, lasting),
            Place::Outside => {}
        }
    }

    /// Returns how long a fault lasts, and lets the fault phase last a little longer.
    fn prolong_faults(&mut self, outlasts: Duration, beyond: Duration) -> Duration {
        let lasting = outlasts.saturating_add(beyond).min(LONGEST);
        let end = self.now.since(Time(0)) + lasting + Duration::from_secs(1);
        self.setting.hostile = self.setting.hostile.max(end);
        lasting
    }
}
