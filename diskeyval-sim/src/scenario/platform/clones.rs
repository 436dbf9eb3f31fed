//! A4: the machine of a voter is cloned, and the name does not list the clone. No member ever links
//! to it.

use core::time::Duration;

use diskeyval_core::MemberRole;

use super::{Checked, MS, Platform, SECOND};
use crate::trace::observe::{Rule, Violation};

pub(super) fn run(platform: &mut Platform<'_, '_>) -> Checked {
    platform.await_spread()?;
    let voters = platform.shuffled(platform.in_role(MemberRole::Voter));
    let &[original, other, ..] = &voters[..] else {
        return Err(platform.stuck("the leader stays"));
    };
    let (production, clone) = (platform.world.running(0), platform.world.copy_replica(original));
    production.iter().for_each(|replica| platform.restrict(*replica, Some(production.clone())));
    // Its own name lists only itself, lists production, or fails.
    let sees = platform.choices.pick(&[vec![clone], production.clone(), Vec::new()]).clone();
    // With a name of its own, it also stays apart if it starts while its original is down.
    if sees == [clone] {
        platform.world.kill_replica(original);
    }
    platform.restrict(clone, Some(sees));
    platform.world.start_replica(clone);
    platform.keep_apart(clone, SECOND * 3)?;
    platform.world.start_replica(original);
    for restarted in [other, original] {
        platform.keep_apart(clone, SECOND * 3)?;
        platform.world.kill_replica(restarted);
        platform.keep_apart(clone, SECOND * 2)?;
        platform.world.start_replica(restarted);
    }
    // All restart, and the original is the last.
    production.iter().for_each(|replica| platform.world.kill_replica(*replica));
    platform.world.start_replica(other);
    platform.keep_apart(clone, SECOND * 3)?;
    platform.start_all(&production);
    platform.world.delete_replica(clone);
    production.iter().for_each(|replica| platform.restrict(*replica, None));
    platform.mend(0)
}

impl Platform<'_, '_> {
    fn keep_apart(&mut self, clone: usize, span: Duration) -> Checked {
        let end = self.world.now + span;
        while self.world.now < end {
            self.run_for(MS * 50)?;
            if self.engine(clone).is_some_and(|engine| engine.metrics().links_up > 0) {
                return Err(Violation::new(
                    Rule::A4,
                    "a member links to a clone that its name does not list",
                )
                .into());
            }
        }
        Ok(())
    }
}
