//! Plays [`Events`]: any replicas end, and successors come early, late or never. The cluster has to
//! survive (A6).

use core::time::Duration;

use diskeyval_core::MemberRole;
use diskeyval_proto::internal::SmallSort;

use super::{Checked, MS, Platform, SECOND};
use crate::schedule::events::{Events, Hidden, Start, Survivors};

/// The bytes that a narrow link carries in a second, and the size of a value.
const RATE: u32 = 16_000;

/// The steady writes have lower keys.
const FIRST_KEY: usize = 100;

pub(super) fn run(platform: &mut Platform<'_, '_>) -> Checked {
    let events = Events::of(&platform.world.setting, platform.discovery);
    platform.world.say(&[], || format!("{events:?}"));
    let mut all = platform.prepare(events)?;
    platform.use_default_if_data_can_hide(&all, events);
    let (count, start) = events.successors;
    let mut successors = Vec::new();
    match start {
        Start::Ready => {
            successors = platform.add_successors(events);
            platform.run_for(events.copy)?;
            platform.mend(0)?;
        }
        Start::Before(span) => {
            successors = platform.add_successors(events);
            platform.run_for(span)?;
        }
        Start::After(_) => {}
    }
    let (voters, learners) =
        (platform.in_role(MemberRole::Voter), platform.in_role(MemberRole::Learner));
    if events.survivors.1 == Survivors::Outermost {
        all.small_sort_by_key(|replica| (voters.contains(replica), learners.contains(replica)));
    }
    let ending = platform.shuffled(all.split_off(events.survivors.0));
    platform.world.cue_steps();
    platform.signal(&ending, events)?;

    let (began, mut kill) = (platform.world.now, events.kill);
    while successors.len() < count
        || ending.iter().any(|replica| platform.engine(*replica).is_some())
    {
        let waited = platform.world.now.since(began);
        if matches!(start, Start::After(delay) if waited >= delay) && successors.is_empty() {
            successors = platform.add_successors(events);
        }
        if kill.take_if(|at| waited >= *at).is_some() {
            let running =
                ending.iter().copied().filter(|replica| platform.engine(*replica).is_some());
            let victim = running.max_by_key(|replica| voters.contains(replica));
            victim.into_iter().for_each(|victim| platform.world.kill_replica(victim));
        }
        for replica in &ending {
            if platform.engine(*replica).is_none() {
                platform.clear_away(*replica);
            }
        }
        platform.run_for(MS * 100)?;
    }
    platform.world.fleet.grace = None;
    successors
        .iter()
        .for_each(|replica| platform.world.move_back(platform.world.node_of(*replica)));
    platform.set_listed(&successors, true);
    ending.iter().for_each(|replica| platform.clear_away(*replica));

    // Blank replicas bring no majority back. They take the places of voters that were killed.
    let lasting: Vec<usize> =
        ending.into_iter().filter(|replica| !platform.world.is_temporary(*replica)).collect();
    let wanted = events.voters[0].max(events.voters[1]);
    if platform.has_handed_over(events) {
        platform.delete_all(&lasting);
    } else {
        platform.start_all(&lasting);
    }
    platform.add(wanted.saturating_sub(platform.world.running(0).len()));
    platform.run_for(MS)?;
    platform.mend(0)
}

impl Platform<'_, '_> {
    /// Creates replicas, of which the first have lasting directories, and does not start them.
    fn create_mixed(&mut self, count: usize, lasting: usize) -> Vec<usize> {
        let replicas: Vec<usize> = (0..count).map(|_| self.create()).collect();
        replicas
            .iter()
            .enumerate()
            .for_each(|(nth, replica)| self.world.configure_replica(*replica, nth >= lasting));
        replicas
    }

    /// Takes the option `bootstrap` from replicas if a fault could cut them off from all data while
    /// the name omits it. They could not tell that from a first start, so only the default, which
    /// waits for `init`, prevents a second cluster.
    fn use_default_if_data_can_hide(&mut self, replicas: &[usize], events: Events) {
        if events.hidden == Hidden::Ending && self.world.plans_faults() {
            replicas.iter().for_each(|replica| self.world.remove_bootstrap(*replica));
        }
    }

    /// Bootstraps the cluster, changes its options, and fills it. Returns the replicas in any
    /// order.
    fn prepare(
        &mut self,
        Events { voters: [first, second], lasting, copy, .. }: Events,
    ) -> Checked<Vec<usize>> {
        self.world.set_voters(first);
        let all = self.create_mixed(self.discovery.replicas, lasting);
        self.start_all(&all);
        self.mend(0)?;
        self.former_voters = first;
        self.world.set_voters(second);
        for replica in all.iter().filter(|_| first != second) {
            self.world.kill_replica(*replica);
            self.world.configure_replica(*replica, self.world.is_temporary(*replica));
            self.world.start_replica(*replica);
            self.pause(SECOND)?;
        }
        self.mend(0)?;
        self.await_spread()?;
        for key in (FIRST_KEY..).take(usize::try_from(copy.as_secs()).expect("short")) {
            self.world.write_value(self.world.node_of(all[0]), key, RATE as usize);
            self.run_for(MS * 50)?;
        }
        Ok(self.shuffled(all))
    }

    fn add_successors(&mut self, events: Events) -> Vec<usize> {
        let successors = self.create_mixed(events.successors.0, events.lasting_successors);
        self.use_default_if_data_can_hide(&successors, events);
        self.start_all(&successors);
        self.set_listed(&successors, events.hidden != Hidden::Successors);
        for replica in successors.iter().filter(|_| !events.copy.is_zero()) {
            self.world.move_away(self.world.node_of(*replica), Duration::ZERO, RATE);
        }
        successors
    }

    fn signal(&mut self, ending: &[usize], events: Events) -> Checked {
        if events.grace.is_zero() {
            ending.iter().for_each(|replica| self.world.kill_replica(*replica));
            return Ok(());
        }
        self.world.fleet.grace = Some(events.grace);
        self.set_listed(ending, events.hidden != Hidden::Ending);
        self.stop_within(ending, events.within)
    }

    /// Deletes a replica that has exited, unless its directory lasts. The name lists such a
    /// replica, which keeps others from bootstrapping.
    fn clear_away(&mut self, replica: usize) {
        match self.world.is_temporary(replica) {
            true => self.world.delete_replica(replica),
            false => self.set_listed(&[replica], true),
        }
    }

    /// Returns whether the plan has left enough replicas and time, so that no directory of an ended
    /// replica is needed.
    fn has_handed_over(&self, events: Events) -> bool {
        let is_plain =
            events.kill.is_none() && !events.grace.is_zero() && !self.world.plans_faults();
        is_plain && events.survivors.0 >= events.voters[1]
    }
}
