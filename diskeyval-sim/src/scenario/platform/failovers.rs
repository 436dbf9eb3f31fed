//! Nodes stand still, and later one is lost. Patience may only delay the verdict on a silent node
//! (V1), and no caller that can go elsewhere (C7). It slows no time to live (T2), and a sole voter
//! has no use for it (V6).

use core::time::Duration;

use diskeyval_core::{Answer, Command, MemberRole, Op, RaftRole, Read, Request};

use super::{Checked, MS, Platform, SECOND};
use crate::rules::conduct::longest_wait;
use crate::scenario::run::MOST_TERMS;
use crate::schedule::plan::extra::ExtraSetting;
use crate::schedule::variants::{MAX_MEMBERS, VOTERS};
use crate::trace::observe::{Rule, Violation};
use crate::workload::program::BUDGET;

/// How long a lost node stays away. It is not replaced in that time.
const AWAY: Duration = Duration::from_secs(7);

/// A busy program lets its node run for so long at a time.
const SLICE: Duration = Duration::from_millis(100);

/// The writes of a second, their size and their keys. They exceed the window of a simulated node.
const BUSY: (u32, u32, u32) = (20, 8 << 10, 4);

/// The key that expires while nodes stand still, and its time to live.
const KEY: &str = "expiring";
const TTL: Duration = Duration::from_secs(8);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Loss {
    /// The process is killed, and its connections close.
    Crash,
    /// The machine loses its power.
    Silence,
    /// The node loses its route to the other nodes, but not that to its clients.
    Cut,
    /// The process gets SIGTERM.
    Stop,
    /// The disk finishes nothing. With `is_busy`, more than a window is written meanwhile.
    Disk { is_busy: bool },
}

pub(super) fn failover(platform: &mut Platform<'_, '_>) -> Checked {
    if platform.discovery.replicas > MAX_MEMBERS {
        return platform.cut_off_member_of_observer();
    }
    let all = platform.found(VOTERS)?;
    let pause = platform.choices.span((MS * 400, SECOND * 2));
    match platform.choices.below(5) {
        0 => {}
        1 => platform.expire_between_stalls(&all)?,
        2 => all.iter().for_each(|replica| platform.freeze(*replica, pause)),
        _ => {
            let count = platform.count(1, 2);
            platform.shuffled(all.clone())[..count]
                .iter()
                .for_each(|replica| platform.freeze(*replica, pause));
        }
    }
    platform.run_for(pause)?;
    // A loss must teach no patience for the next one.
    for _ in 0..platform.count(1, 2) {
        let longest =
            *platform.choices.pick(&[SECOND * 10, SECOND * 10, SECOND * 10, SECOND * 120]);
        platform.pause(longest)?;
        platform.mend(0)?;
        platform.lose_one(&all)?;
    }
    platform.mend(0)
}

/// The disk of the only voter hangs.
pub(super) fn sole_voter(platform: &mut Platform<'_, '_>) -> Checked {
    platform.found(platform.replicas(1))?;
    let voter = platform.leader(0).ok_or_else(|| platform.stuck("the leader stays"))?;
    let (node, hangs) =
        (platform.world.node_of(voter), platform.choices.span((MS * 400, SECOND * 20)));
    platform.world.stall_disk(node, hangs);
    let end = platform.world.now + hangs;
    while platform.world.now < end {
        let read = platform.world.ask(
            node,
            Request::Get { key: KEY.into(), read: Read::Linearizable },
            BUDGET,
        );
        platform.run_for(SECOND / 2)?;
        if !matches!(platform.world.own_answer(read), Some(Answer::Read(Ok(_)))) {
            return Err(Violation::new(
                Rule::V6,
                "the sole voter answers no read while its disk hangs",
            )
            .into());
        }
    }
    platform.mend(0)
}

impl Platform<'_, '_> {
    /// Takes a voter away, and brings it back.
    fn lose_one(&mut self, all: &[usize]) -> Checked {
        let leader = self.leader(0).ok_or_else(|| self.stuck("the leader stays"))?;
        let voters = self.in_role(MemberRole::Voter);
        let victim = if self.choices.chance(1, 2) { leader } else { *self.choices.pick(&voters) };
        let mut loss = *self.choices.pick(&[Loss::Crash, Loss::Silence, Loss::Cut, Loss::Stop]);
        for setting in self.world.variants.extras.iter().filter(|_| !self.world.setting.memory) {
            if let ExtraSetting::HungDisk { busy } = *setting {
                loss = Loss::Disk { is_busy: busy };
            }
        }
        let others: Vec<usize> =
            self.shuffled(all.to_vec()).into_iter().filter(|one| *one != victim).collect();
        let crowded = if matches!(loss, Loss::Cut | Loss::Disk { .. }) || self.choices.chance(1, 2)
        {
            victim
        } else {
            others[1]
        };
        self.world.gather_crowd(self.world.node_of(crowded));
        self.run_for(SECOND)?;
        // The clients are busy when the node is lost, or begin a little later.
        let (are_busy, delay) = (self.choices.chance(1, 2), self.span(SECOND));
        if are_busy {
            self.world.let_crowd_call(AWAY / 2);
            self.run_for(delay)?;
        }

        let (back_at, is_calm, term) =
            (self.world.now + AWAY, self.world.is_calm(), self.highest_term());
        match loss {
            Loss::Crash => self.world.kill_replica(victim),
            Loss::Silence => self.world.power_off(victim),
            Loss::Cut => self.cut(victim, AWAY),
            Loss::Stop => self.world.stop_replica(victim, Request::Stop),
            Loss::Disk { .. } => self.world.stall_disk(self.world.node_of(victim), AWAY),
        }
        self.world.let_crowd_call(AWAY / 2);
        match loss {
            Loss::Disk { is_busy: true } => {
                self.world.begin_load(self.world.node_of(others[0]), SECOND, BUSY)
            }
            Loss::Disk { is_busy: false } if victim != leader => {
                self.expect_calls_at(victim, term)?
            }
            _ => {}
        }
        if loss == Loss::Stop {
            self.await_exits(&[victim])?;
        }
        let is_silent =
            victim == leader && matches!(loss, Loss::Silence | Loss::Cut | Loss::Disk { .. });
        self.expect_write(others[0], is_calm, is_silent, term)?;
        self.run_for(back_at.max(self.world.now).since(self.world.now))?;
        self.world.start_replica(victim);
        self.run_for(SECOND * 4)
    }

    /// C7 for the program of a follower whose disk hangs: it is served from memory while the term
    /// lasts.
    fn expect_calls_at(&mut self, follower: usize, term: u64) -> Checked {
        let node = self.world.node_of(follower);
        self.run_for(SECOND)?;
        let write = self.world.write_value(node, 0, 0);
        let read = self.world.ask(
            node,
            Request::Get { key: KEY.into(), read: Read::Linearizable },
            BUDGET,
        );
        self.run_for(BUDGET)?;
        let is_served = |call| {
            matches!(
                self.world.own_answer(call),
                Some(Answer::Written(Ok(_)) | Answer::Read(Ok(_)))
            )
        };
        if is_served(write) && is_served(read) || self.highest_term() > term {
            return Ok(());
        }
        Err(Violation::new(
            Rule::C7,
            "the majority keeps its leader, and a call at a follower whose disk hangs fails",
        )
        .into())
    }

    /// C7 for an observer: its member stands still, and later loses its route to the other members.
    fn cut_off_member_of_observer(&mut self) -> Checked {
        self.found(MAX_MEMBERS)?;
        let observer = self.found(1)?[0];
        let Some(member) = self.learner_of(observer) else { return Ok(()) };
        // The observer leaves a member that is silent for longer.
        self.freeze(member, MS * 700);
        self.run_for(SECOND * 2)?;
        let (member, observer) = (self.world.node_of(member), self.world.node_of(observer));
        self.world.block_for(
            |from, to| [from, to].contains(&member) && ![from, to].contains(&observer),
            AWAY,
        );
        let write = self.world.write_value(observer, 0, 0);
        self.run_for(AWAY)?;
        if !matches!(self.world.own_answer(write), Some(Answer::Written(Ok(_)))) {
            return Err(Violation::new(
                Rule::C7,
                "the majority keeps its leader, and a write of an observer fails",
            )
            .into());
        }
        self.mend(0)
    }

    /// Returns `true` if the highest term has several candidates.
    fn is_vote_split(&self) -> bool {
        let term = self.highest_term();
        let nodes = self.world.places().into_iter().filter_map(|node| self.world.vitals(node));
        nodes.filter(|node| node.term.0 == term && node.role == RaftRole::Candidate).count() > 1
    }

    /// V1: a write is acknowledged after one wait, and one more for each split vote. Only the wait
    /// for a silent leader is patient.
    fn expect_write(
        &mut self,
        writer: usize,
        is_calm: bool,
        is_silent: bool,
        term: u64,
    ) -> Checked {
        let setting = &self.world.setting;
        let (timeout, trips) =
            (setting.election_timeout, (setting.delay.1 + setting.disk.1) * 2 * 10);
        let command = Command::Set { key: "after".into(), value: self.world.new_value(0) };
        let write =
            self.world.ask(self.world.node_of(writer), Request::Write(command), SECOND * 60);
        let (began, mut split_votes) = (self.world.now, 0);
        while !matches!(self.world.own_answer(write), Some(Answer::Written(Ok(_)))) {
            let earlier_terms = self.highest_term().saturating_sub(term + 1);
            split_votes = split_votes.max(earlier_terms + u64::from(self.is_vote_split()));
            if split_votes >= MOST_TERMS {
                return Err(Violation::new(
                    Rule::V5,
                    format!("the loss of one node causes {split_votes} split votes"),
                )
                .into());
            }
            let waits = longest_wait(timeout, is_calm || !is_silent)
                + longest_wait(timeout, is_calm) * u32::try_from(split_votes).expect("few");
            // Beside lease reads, a clock may be a twentieth slow.
            let limit = waits * 21 / 20 + trips;
            if self.world.now.since(began) > limit {
                let what =
                    format!("no write is acknowledged within {limit:?} after the loss of one node");
                return Err(Violation::new(Rule::V1, what).into());
            }
            self.run_for(MS * 5)?;
        }
        Ok(())
    }

    /// T2: while one leader serves, a key outlives its time to live by at most 2 s and two stalls.
    /// C7: the stalls send no client away.
    fn expire_between_stalls(&mut self, all: &[usize]) -> Checked {
        let stall = self.choices.span((MS * 200, MS * 900));
        let stand_still = |platform: &mut Self| {
            all.iter().for_each(|replica| platform.freeze(*replica, stall));
            platform.run_for(stall + SLICE)
        };
        self.world.gather_crowd(self.world.node_of(all[0]));
        self.run_for(SECOND)?;
        self.world.let_crowd_call(TTL / 2);
        let connections = self.world.connections_of_crowd();
        stand_still(self)?;
        let (node, term) = (self.world.node_of(all[0]), self.highest_term());
        let set =
            self.world.ask(node, Request::Batch(Op::set(KEY, "1").expires(TTL).into()), BUDGET);
        self.run_for(SLICE)?;
        let is_set = matches!(self.world.own_answer(set), Some(Answer::Batched(Ok(_))));
        let (began, limit) = (self.world.now, TTL + SECOND * 2 + stall * 2);
        while is_set && self.highest_term() == term && self.has_key(node)? {
            if self.world.now.since(began) > limit {
                let what = format!(
                    "a key of {TTL:?} lives for more than {limit:?} under one leader, with stalls \
                     of {stall:?}"
                );
                return Err(Violation::new(Rule::T2, what).into());
            }
            stand_still(self)?;
        }
        if self.highest_term() == term && self.world.connections_of_crowd() > connections {
            return Err(Violation::new(
                Rule::C7,
                format!("stalls of {stall:?} send clients away, although one leader serves"),
            )
            .into());
        }
        Ok(())
    }

    fn has_key(&mut self, node: usize) -> Checked<bool> {
        let read =
            self.world.ask(node, Request::Get { key: KEY.into(), read: Read::Local }, BUDGET);
        self.run_for(MS)?;
        Ok(!matches!(self.world.own_answer(read), Some(Answer::Read(Ok(None)))))
    }
}
