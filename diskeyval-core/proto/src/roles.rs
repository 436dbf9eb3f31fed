//! Which membership change the leader makes next, so that the cluster has its voters and every replica is a member.
//!
//! 1. Voters that are silent or ending are replaced, and missing ones are added, in one step.
//! 2. Learners that are silent or ending are removed. A learner that has never joined gives its place to a replica that waits.
//! 3. A replica that is no member becomes a learner.
//!
//! A healthy member is never displaced, and silence never lowers the number of voters.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use crate::mutants::{Mutant, is};
use crate::types::{Address, MAX_LEARNERS, Member, MemberChange, NodeId};

/// How a node ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Departure {
    /// It may come back with its data, so it stays a voter unless it has a successor.
    End,
    /// It does not come back.
    Leave,
}

/// What the leader sees of a member, from the best to the worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Health {
    /// It answers, has caught up, and could vote.
    Ready,
    /// It has just answered or been added, so it may soon be ready.
    Near,
    /// It has not answered for a while.
    Away,
    /// It has not answered for `replaceAfter`.
    Silent,
}

#[derive(Clone, Debug)]
pub(crate) struct Observed {
    pub(crate) id: NodeId,
    pub(crate) is_voter: bool,
    pub(crate) health: Health,
    pub(crate) departure: Option<Departure>,
    /// It has never joined, and no probe finds it. A replica may end between its last probe and its admission.
    pub(crate) is_absent: bool,
}

impl Observed {
    fn is_going(&self) -> bool {
        self.departure.is_some() || self.health == Health::Silent
    }

    fn why_it_goes(&self) -> String {
        format!("{} ({})", self.id, if self.departure.is_some() { "it is ending" } else { "it is silent" })
    }
}

/// The cluster as its leader sees it, while no change is in progress.
#[derive(Debug)]
pub(crate) struct Roles {
    /// The wanted number of voters.
    pub(crate) voters: usize,
    pub(crate) members: Vec<Observed>,
    /// Replicas that could be members.
    pub(crate) newcomers: Vec<(NodeId, Address)>,
    /// Whether learners may be promoted. Without discovery, that is left to people.
    pub(crate) promotes: bool,
}

impl Roles {
    /// Returns the first change that can begin at once, and the decision in words.
    pub(crate) fn next_change(&self) -> Option<(MemberChange, String)> {
        self.change_voters()
            .or_else(|| self.remove_learner())
            .or_else(|| self.make_room())
            .or_else(|| self.admit())
    }

    fn learners(&self) -> impl Iterator<Item = &Observed> {
        self.members.iter().filter(|member| !member.is_voter)
    }

    fn successors(&self, at_least: Health) -> impl Iterator<Item = &Observed> {
        let stays = |learner: &Observed| learner.departure.is_none();
        self.learners().filter(move |learner| self.promotes && learner.health <= at_least && stays(learner))
    }

    fn change_voters(&self) -> Option<(MemberChange, String)> {
        let voters = || self.members.iter().filter(|member| member.is_voter);
        let silent: Vec<&Observed> =
            voters().filter(|voter| voter.is_going() && voter.departure.is_none()).collect();
        let mut next: Vec<&Observed> = voters().filter(|voter| !voter.is_going()).collect();
        let wanted = self.voters.saturating_sub(next.len()).max(silent.len());
        let promoted: Vec<&Observed> = self.successors(Health::Ready).take(wanted).collect();
        next.extend(&promoted);
        next.extend(silent.into_iter().skip(promoted.len()).filter(|_| !is(Mutant::SilenceShrinks)));
        let may_return = voters().filter(|voter| voter.departure == Some(Departure::End));
        let missing = if self.promotes { self.voters.saturating_sub(next.len()) } else { usize::MAX };
        next.extend(may_return.take(missing));
        // The last voter has to stay, and so do those without which the others are no majority.
        let has_majority = |next: &[&Observed]| {
            next.iter().filter(|voter| voter.health == Health::Ready).count() > next.len() / 2
        };
        let is_among = |next: &[&Observed], one: &Observed| next.iter().any(|voter| voter.id == one.id);
        for ending in voters().filter(|voter| voter.departure.is_some()) {
            if !has_majority(&next) && !is_among(&next, ending) {
                next.push(ending);
            }
        }
        let removed: Vec<String> =
            voters().filter(|voter| !is_among(&next, voter)).map(Observed::why_it_goes).collect();
        let promoted: Vec<&str> = promoted.iter().map(|learner| learner.id.as_str()).collect();
        let decision = match (&removed.join(", ")[..], &promoted.join(", ")[..]) {
            ("", "") => return None,
            ("", promoted) => {
                format!("promotes {promoted}, since the cluster has fewer than {} voters", self.voters)
            }
            (removed, "") => format!("removes the voter {removed}"),
            (removed, promoted) => format!("replaces the voter {removed} by {promoted}"),
        };
        let members = next.iter().map(|voter| Member { node: voter.id.clone(), address: None }).collect();
        has_majority(&next).then_some((MemberChange::Reconfigure { members }, decision))
    }

    fn remove_learner(&self) -> Option<(MemberChange, String)> {
        let goes = |learner: &&Observed| match learner.departure {
            Some(Departure::End) => self.promotes,
            Some(Departure::Leave) => true,
            None => learner.health == Health::Silent && !is(Mutant::SilentLearnerStays),
        };
        let learner = self.learners().find(goes)?;
        let decision = format!("removes the learner {}", learner.why_it_goes());
        Some((MemberChange::Remove { node: learner.id.clone() }, decision))
    }

    fn has_room(&self) -> bool {
        self.learners().count() < MAX_LEARNERS
    }

    fn make_room(&self) -> Option<(MemberChange, String)> {
        let (newcomer, _) = self.newcomers.first().filter(|_| !self.has_room())?;
        let learner = self.learners().find(|learner| learner.is_absent && !is(Mutant::AbsentLearnerStays))?;
        let decision =
            format!("removes the learner {} (it has never joined) to admit {newcomer}", learner.id);
        Some((MemberChange::Remove { node: learner.id.clone() }, decision))
    }

    fn admit(&self) -> Option<(MemberChange, String)> {
        let (id, address) = self.newcomers.first().filter(|_| self.has_room())?;
        let member = Member { node: id.clone(), address: Some(address.clone()) };
        Some((MemberChange::AddLearner { member }, format!("admits {id} at {address} as a learner")))
    }

    /// Returns the members that are ending and need not wait, because nobody can succeed them. Call this if there is no change.
    pub(crate) fn without_successor(&self) -> impl Iterator<Item = &NodeId> {
        let may_come = self.successors(Health::Near).next().is_some();
        self.members
            .iter()
            .filter(move |member| member.departure.is_some() && !may_come)
            .map(|member| &member.id)
    }

    /// Returns what the leader cannot mend.
    pub(crate) fn obstacles(&self) -> Vec<String> {
        let mut obstacles = Vec::new();
        if !self.promotes {
            return obstacles;
        }
        let voters = || self.members.iter().filter(|member| member.is_voter);
        if self.successors(Health::Near).next().is_none() && self.newcomers.is_empty() {
            let silent = voters().filter(|voter| voter.health == Health::Silent);
            obstacles.extend(silent.map(|voter| {
                format!("the voter {} is silent, and has no successor: start another replica", voter.id)
            }));
            if voters().count() < self.voters {
                let count = voters().count();
                obstacles
                    .push(format!("the cluster has {count} of {} voters: start more replicas", self.voters));
            }
        }
        if !self.has_room() && !self.newcomers.is_empty() {
            obstacles.push(format!("replicas wait, since {FULL}"));
        }
        obstacles
    }
}

/// The obstacle of a replica that finds no room.
pub(crate) const FULL: &str = "the cluster has 7 learners and takes no more members: run fewer replicas, or let the others be remote clients";

#[cfg(test)]
mod tests {
    use super::*;

    /// Capitals are voters. After the id, `?` is silent, `~` is catching up, `-` is absent, `.` is ending and `!` is leaving.
    fn roles(members: &str) -> Roles {
        let observed = |word: &str| {
            let (id, mark) = word.split_at(1);
            let (health, departure) = match mark {
                "?" => (Health::Silent, None),
                "~" | "-" => (Health::Near, None),
                "." => (Health::Ready, Some(Departure::End)),
                "!" => (Health::Ready, Some(Departure::Leave)),
                _ => (Health::Ready, None),
            };
            let is_voter = id.chars().all(char::is_uppercase);
            Observed {
                id: NodeId::new(id).expect("a letter"),
                is_voter,
                health,
                departure,
                is_absent: mark == "-",
            }
        };
        Roles {
            voters: 3,
            members: members.split(' ').map(observed).collect(),
            newcomers: Vec::new(),
            promotes: true,
        }
    }

    #[test]
    fn the_first_possible_change_is_chosen() {
        for (members, decision) in [
            ("A B C d", ""),
            ("A B C? d", "replaces the voter C (it is silent) by d"),
            ("A B C?", ""),
            ("A B C? d~", ""),
            (
                "A. B. C. d e f",
                "replaces the voter A (it is ending), B (it is ending), C (it is ending) by d, e, f",
            ),
            ("A B. C? d", "replaces the voter C (it is silent) by d"),
            ("A B C.", ""),
            ("A B C. d.", "removes the learner d (it is ending)"),
            ("A B C D.", "removes the voter D (it is ending)"),
            ("A B C!", "removes the voter C (it is ending)"),
            ("A B? C!", ""),
            ("A! B! C!", "removes the voter B (it is ending), C (it is ending)"),
            ("A!", ""),
            ("A b c d", "promotes b, c, since the cluster has fewer than 3 voters"),
            ("A B C d?", "removes the learner d (it is silent)"),
        ] {
            assert_eq!(
                roles(members).next_change().map(|(_, words)| words).unwrap_or_default(),
                decision,
                "{members}"
            );
        }
    }

    #[test]
    fn an_absent_learner_goes_only_if_a_replica_needs_its_place() {
        let newcomer = (NodeId::new("x").expect("a letter"), "host:1".parse().expect("an address"));
        let decision = |members: &str, newcomers: &[(NodeId, Address)]| {
            let roles = Roles { newcomers: newcomers.to_vec(), ..roles(members) };
            roles.next_change().map(|(_, words)| words).unwrap_or_default()
        };
        let waiting = [newcomer];
        assert_eq!(
            decision("A B C d e f g h i j-", &waiting),
            "removes the learner j (it has never joined) to admit x"
        );
        assert_eq!(decision("A B C d e f g h i j-", &[]), "");
        assert_eq!(decision("A B C d e f g h i j~", &waiting), "");
        assert_eq!(decision("A B C j-", &waiting), "admits x at host:1 as a learner");
    }

    #[test]
    fn a_voter_that_is_ending_waits_only_for_a_possible_successor() {
        assert_eq!(["A B C.", "A B C. d~"].map(|members| roles(members).without_successor().count()), [1, 0]);
    }
}
