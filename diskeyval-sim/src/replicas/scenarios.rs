//! What the platform does to the replicas. Each scenario keeps the conditions of the promises that it checks.

use core::time::Duration;

use diskeyval_core::{NodeId, Part, Request};

use super::Scenario;
use super::platform::Listing;
use super::rules::VOTERS;
use super::world::{MS, SECOND, World};
use crate::trace::observe::Violation;

type Checked = Result<(), Violation>;

pub(super) const ALL: [(&str, Scenario); 8] = [
    ("founding", founding),
    ("a name that fails", bad_name),
    ("blank replicas beside a cluster", blank_replicas),
    ("rollout", rollout),
    ("scaling", scaling),
    ("restart of all", restart_all),
    ("partitions and losses", partitions),
    ("copies and environments", copies_and_environments),
];

impl World<'_> {
    /// Starts replicas, and waits until they are a cluster.
    pub(super) fn found(&mut self, count: usize) -> Result<Vec<usize>, Violation> {
        let replicas = self.add(count);
        self.mend(0)?;
        self.run_for(SECOND).map(|()| replicas)
    }

    fn pause(&mut self, longest: Duration) -> Checked {
        let span = self.span(longest);
        self.run_for(span)
    }

    fn count(&mut self, from: usize, to: usize) -> usize {
        from + self.choices.place(to - from + 1)
    }

    fn shuffled(&mut self, mut replicas: Vec<usize>) -> Vec<usize> {
        for last in (1..replicas.len()).rev() {
            replicas.swap(last, self.choices.place(last + 1));
        }
        replicas
    }

    /// Runs for longer than a founding takes.
    fn outlast(&mut self) -> Checked {
        self.run_for(self.options.patience() * 2)
    }

    fn expect_no_cluster(&mut self) -> Checked {
        self.outlast()?;
        let what = "a cluster is founded although the conditions do not hold".into();
        if self.book.clusters.is_empty() { Ok(()) } else { Err(Violation { rule: "A1", what }) }
    }

    /// Waits until a replica decides to found the cluster, and returns it.
    fn founder(&mut self) -> Result<usize, Violation> {
        let find = |world: &World<'_>| {
            world.book.decisions.iter().find(|(_, what)| what.starts_with("founds")).map(|(by, _)| *by)
        };
        self.run_until(self.options.patience() * 3 + SECOND * 5, |world| find(world).is_some())?;
        find(self).ok_or_else(|| self.stuck("a replica founds the cluster"))
    }

    /// Ends replicas at about the same time, and waits until their processes have exited.
    fn end_all(&mut self, replicas: &[usize], request: &Request) -> Checked {
        let apart = *self.choices.pick(&[Duration::ZERO, MS * 30, MS * 300]);
        for replica in replicas {
            self.stop(*replica, request.clone());
            self.pause(apart)?;
        }
        let have_exited = |world: &World<'_>| replicas.iter().all(|replica| world.engine(*replica).is_none());
        if self.run_until(SECOND * 11, have_exited)? {
            Ok(())
        } else {
            Err(self.stuck("replicas end within 11 s"))
        }
    }

    fn done(&mut self) -> Checked {
        self.finish(self.options.patience() + SECOND * 2)
    }

    /// From now on, writes must not pause.
    fn expect_no_pause(&mut self) {
        self.book.last_write = Some(self.now);
    }
}

/// One to twelve replicas start, the lowest id comes late, and the founder fails at any step.
fn founding(world: &mut World<'_>) -> Checked {
    let count = if world.choices.chance(1, 8) { world.count(7, 12) } else { world.count(1, 6) };
    for _ in 0..count {
        world.add(1);
        world.pause(world.options.patience() / 4)?;
    }
    if count < VOTERS {
        world.expect_no_cluster()?;
        world.add(VOTERS - count);
    }
    if world.choices.chance(1, 2) {
        world.pause(world.options.patience() * 3 / 2)?;
        let late = world.create();
        world.replicas[late].id = NodeId::new("n000").ok();
        world.start(late);
    }
    let founder = world.founder()?;
    let longest = *world.choices.pick(&[Duration::ZERO, MS * 10, MS * 800]);
    world.pause(longest)?;
    let victim = if world.choices.chance(3, 4) { founder } else { world.choices.place(world.replicas.len()) };
    let span = world.span(world.options.patience() * 2);
    match world.choices.below(4) {
        0 => world.freeze(victim, span),
        1 => world.cut(victim, span),
        2 => {
            world.kill(victim);
            world.run_for(span)?;
            world.start(victim);
        }
        _ => {
            world.delete(victim);
            world.add(1);
        }
    }
    world.done()
}

/// The name is stale, partial or empty, lists only ready replicas, or is one balanced address.
fn bad_name(world: &mut World<'_>) -> Checked {
    match world.choices.below(4) {
        0 => {
            world.listing = *world.choices.pick(&[Listing::Failing, Listing::OnlyReady, Listing::Balanced]);
            world.add(4);
            world.expect_no_cluster()?;
        }
        1 => {
            // Each half could found a cluster, and only one sees the other.
            world.listing = Listing::LaterOnesFrom(3);
            let have_lowest_ids = world.choices.chance(1, 2);
            for nth in 0..6 {
                let replica = world.create();
                world.replicas[replica].id =
                    NodeId::new(&format!("n000-{nth}")).ok().filter(|_| have_lowest_ids);
                world.start(replica);
            }
            world.outlast()?;
        }
        2 => {
            // The later half sees the earlier one only after a while.
            world.listing = Listing::LaterOnesFrom(3);
            let earlier = [(); 3].map(|()| world.create());
            world.add(3);
            world.pause(world.options.patience() / 2)?;
            world.listing = Listing::Complete;
            world.run_for(world.options.patience() * 3 / 2)?;
            if !world.book.clusters.is_empty() {
                return Err(Violation {
                    rule: "A1",
                    what: "a cluster is founded beside replicas that do not answer".into(),
                });
            }
            earlier.into_iter().for_each(|replica| world.start(replica));
        }
        _ => {
            world.listing_lag = world.span(world.options.patience() / 2);
            world.found(4)?;
            world.listing = *world.choices.pick(&[Listing::Failing, Listing::OnlyReady, Listing::Partial]);
            world.expect_no_pause();
            world.add(2);
            world.outlast()?;
        }
    }
    world.listing = Listing::Complete;
    world.done()
}

/// Three blank replicas start while the members refuse connections, are frozen or are cut off.
fn blank_replicas(world: &mut World<'_>) -> Checked {
    if world.choices.chance(1, 4) {
        // A founder disappears with its genesis, and comes back to a cluster.
        world.add(4);
        let founder = world.founder()?;
        world.cut(founder, world.options.patience() * 3);
        world.replicas[founder].is_listed = false;
        world.run_for(world.options.patience() * 3)?;
        world.replicas[founder].is_listed = true;
        return world.done();
    }
    let members = world.found(VOTERS)?;
    let away = world.options.patience() * 5 / 2;
    let go_away = |world: &mut World<'_>, member: usize| match world.choices.below(3) {
        0 if world.options.is_durable => world.kill(member),
        1 => world.freeze(member, away),
        _ => world.cut(member, away),
    };
    members[1..].iter().for_each(|member| go_away(world, *member));
    let have_met = world.choices.chance(1, 2);
    if have_met {
        // They meet a member that cannot admit them. Then the name omits all members.
        world.run_for(SECOND)?;
        world.add(3);
        world.run_for(world.options.patience() / 4)?;
        members.iter().for_each(|member| world.replicas[*member].is_listed = false);
    }
    go_away(world, members[0]);
    if !have_met {
        world.add(3);
    }
    world.run_for(away)?;
    for member in members {
        world.replicas[member].is_listed = true;
        world.start(member);
    }
    world.done()
}

/// Every replica is replaced by one with a new address and an empty volume, as a Deployment does it.
fn rollout(world: &mut World<'_>) -> Checked {
    let count = world.count(VOTERS, 5);
    let old = world.found(count)?;
    let mut old = world.shuffled(old);
    let is_killed = world.choices.chance(1, 3);
    // Two kills at once can take a majority, and so can two stops without a successor.
    let unavailable = world.count(0, if is_killed { 1 } else { (count - VOTERS).max(1) });
    let surge = if is_killed { 1 - unavailable } else { world.count(usize::from(unavailable == 0), 3) };
    world.note(|_| format!("maxSurge {surge}, maxUnavailable {unavailable}"));
    if !is_killed {
        world.book.may_shrink = !world.options.is_durable;
        world.expect_no_pause();
    }
    let end = world.now + (world.options.patience() + SECOND * 6) * 6;
    while let Some(&next) = old.last() {
        let running = world.running(0);
        let ready = running.iter().filter(|replica| world.is_ready(**replica)).count();
        if running.len() < count + surge && running.len() - old.len() < count {
            world.add(1);
        } else if ready + unavailable > count {
            if !is_killed {
                world.stop(next, Request::Stop);
            }
            world.delete(next);
            old.pop();
        } else if world.now > end {
            return Err(world.stuck("the rollout goes on"));
        }
        world.pause(MS * 200)?;
    }
    world.add(count - world.running(0).len());
    world.done()
}

/// 3 to 9 to 3, 3 to 1, 9 to 0 to 3, and beyond the capacity.
fn scaling(world: &mut World<'_>) -> Checked {
    world.found(VOTERS)?;
    world.book.may_shrink = !world.options.is_durable;
    world.expect_no_pause();
    let kind = world.choices.below(5);
    if kind == 0 {
        world.book.may_shrink = true;
        let all = world.shuffled(world.running(0));
        world.end_all(&all[1..], &Request::Leave)?;
        all[1..].iter().for_each(|replica| world.delete(*replica));
        world.mend(0)?;
        world.add(2);
        return world.done();
    }
    world.add(if kind == 1 { 10 } else { 6 });
    world.mend(0)?;
    let all = world.shuffled(world.running(0));
    if kind == 2 && world.options.is_durable {
        world.book.last_write = None;
        world.end_all(&all, &Request::Stop)?;
        // These three need not be the voters. Then they wait for the others.
        all[3..].iter().for_each(|replica| world.replicas[*replica].is_listed = false);
        all[..3].iter().for_each(|replica| world.start(*replica));
        world.outlast()?;
        for replica in all {
            world.replicas[replica].is_listed = true;
            world.start(replica);
        }
        return world.done();
    }
    world.end_all(&all[VOTERS..], &Request::Stop)?;
    all[VOTERS..].iter().for_each(|replica| world.delete(*replica));
    world.run_for(SECOND * 3)?;
    world.done()
}

/// All replicas restart, with or without their volumes, at new or exchanged addresses.
fn restart_all(world: &mut World<'_>) -> Checked {
    let count = world.count(VOTERS, 5);
    let all = world.found(count)?;
    world.book.may_shrink = !world.options.is_durable;
    if world.choices.chance(1, 2) {
        world.end_all(&all, &Request::Stop)?;
    }
    all.iter().for_each(|replica| world.kill(*replica));
    let (first_host, are_exchanged) = (world.replicas[all[0]].host, world.choices.chance(1, 2));
    for (place, replica) in all.iter().enumerate() {
        let next = all.get(place + 1).map_or(first_host, |next| world.replicas[*next].host);
        world.replicas[*replica].host = if are_exchanged { next } else { world.new_host() };
    }
    if !world.options.is_durable {
        world.book.clusters.clear();
        world.book.acknowledged.clear();
    }
    for replica in world.shuffled(all) {
        world.start(replica);
        world.pause(SECOND * 2)?;
    }
    world.done()
}

/// Partitions heal about when a member is replaced, removed replicas return, and voters are lost for good.
fn partitions(world: &mut World<'_>) -> Checked {
    let count = world.count(VOTERS, 5);
    world.found(count)?;
    for _ in 0..world.count(1, 3) {
        let (running, voters) = (world.running(0), world.in_role(Part::Voter));
        let among = if world.choices.chance(1, 3) || voters.is_empty() { &running } else { &voters };
        let victim = *world.choices.pick(among);
        let span = world.options.patience() - MS * 500 + world.span(SECOND * 2);
        match world.choices.below(3) {
            0 if running.len() > VOTERS => world.delete(victim),
            1 => world.freeze(victim, span),
            _ => world.cut(victim, span),
        }
        world.run_for(span + SECOND * 4)?;
        world.mend(0)?;
    }
    world.done()
}

/// A directory is copied, or the name lists replicas of another environment, with the same secret or another one.
fn copies_and_environments(world: &mut World<'_>) -> Checked {
    world.found(4)?;
    let (learners, voters) = (world.in_role(Part::Learner), world.in_role(Part::Voter));
    if let (true, [learner], [voter, ..]) =
        (world.options.is_durable && world.choices.chance(1, 2), &learners[..], &voters[..])
    {
        let copy = world.create();
        let original = world.replicas[*learner].clone();
        (world.replicas[copy].disk, world.replicas[copy].id) = (original.disk, original.id.clone());
        world.start(copy);
        world.run_for(SECOND * 4)?;
        world.book.copied = original.id;
        world.delete(*voter);
        world.outlast()?;
        world.book.copied = None;
        world.delete(copy);
        return world.done();
    }
    let secret = world.choices.place(2);
    for _ in 0..VOTERS {
        let other = world.create();
        (world.replicas[other].environment, world.replicas[other].secret) = (1, secret);
        world.start(other);
    }
    world.mend(1)?;
    // The second environment gets the address of a voter of the first.
    let (lost, other) = (voters[0], world.running(1)[0]);
    world.delete(lost);
    world.replicas[other].host = world.replicas[lost].host;
    for replica in &mut world.replicas {
        replica.also_listed_in = Some(1 - replica.environment);
    }
    world.outlast()?;
    world.mend(1)?;
    world.done()
}
