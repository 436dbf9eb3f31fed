//! V22: a receiver with a narrow link does not tax those that come later, and they do not make it
//! begin again for nothing.

use core::time::Duration;

use super::pressure::SIZE;
use super::{Checked, MS, Platform, SECOND};
use crate::schedule::variants::{MAX_MEMBERS, VOTERS};

/// The bytes that a narrow link carries in a second.
const RATE: u32 = 16_000;

/// The overwrites of a second.
const WRITES: u32 = 100;

pub(super) fn run(platform: &mut Platform<'_, '_>) -> Checked {
    let old = platform.found(platform.replicas(VOTERS))?;
    let keys = u32::try_from(platform.count(40, 60)).expect("few");
    platform.fill(&old, keys, 0)?;
    let (term, state) = (platform.highest_term(), platform.state_bytes());
    // Observers choose any member, so it takes several for two to meet.
    let at_once = if old.len() >= MAX_MEMBERS { 4 } else { 1 };
    let slow = platform.add(at_once);
    slow.iter().for_each(|one| {
        platform.world.move_away(platform.world.node_of(*one), Duration::ZERO, RATE)
    });
    platform.run_for(SECOND * 5)?;

    let mut quick = Vec::new();
    let are_overwritten = platform.choices.chance(2, 3);
    if are_overwritten {
        let lasting = SECOND * (10 * keys) / WRITES;
        platform.world.begin_load(platform.world.node_of(old[0]), lasting, (WRITES, SIZE, 4));
        platform.run_for(lasting + SECOND)?;
    }
    for _ in 0..if are_overwritten || at_once > 1 { 1 } else { 4 } {
        if !are_overwritten {
            platform.run_for(SECOND * (keys * SIZE / RATE) * 2 / 3)?;
        }
        quick.extend(platform.add(at_once));
        platform.await_data(&quick)?;
    }
    slow.iter().for_each(|one| platform.world.move_back(platform.world.node_of(*one)));
    platform.await_data(&slow)?;
    platform.check_received(&[quick, slow].concat(), state, term)?;
    platform.mend(0)
}

impl Platform<'_, '_> {
    /// Waits until these replicas have applied what is committed now.
    fn await_data(&mut self, replicas: &[usize]) -> Checked {
        let commit =
            self.status_of_leader(0).ok_or_else(|| self.stuck("the leader stays"))?.commit_index;
        self.wait(SECOND * 30, MS * 100, "new replicas get the data", |platform| {
            Ok(replicas
                .iter()
                .all(|one| platform.engine(*one).is_some_and(|it| it.vitals().applied >= commit)))
        })
    }
}
