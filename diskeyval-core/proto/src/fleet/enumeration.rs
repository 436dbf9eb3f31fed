//! Rules 1 and 2 for every fleet of up to six replicas, without a network. Stale views and
//! elections remain for the simulator.

#![cfg(feature = "long-tests")]

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::handover::{Departure, Voters};
use super::ranking::tests::roles;
use super::ranking::{Choice, Health, Observed, Roles, has_majority};
use crate::types::MemberChange;

const MAX_REPLICAS: usize = 6;

/// Returns all lists of `count` of these kinds, in one order each. The order of replicas matters
/// only for ties.
fn lists<'k>(kinds: &[&'k str], count: usize) -> Vec<Vec<&'k str>> {
    if count == 0 {
        return [Vec::new()].into();
    }
    let with = |first: usize| {
        lists(&kinds[first..], count - 1)
            .into_iter()
            .map(move |rest| [&kinds[first..=first], &rest].concat())
    };
    (0..kinds.len()).flat_map(with).collect()
}

/// Checks each fleet whose voters and other replicas have these marks, and returns their number.
/// The first mark of a newcomer is `|`.
fn for_all(of_voters: &[&str], of_others: &[&str], mut check: impl FnMut(Roles, &str)) -> usize {
    let mut count = 0;
    for voters in (1..=MAX_REPLICAS).flat_map(|voters| lists(of_voters, voters)) {
        for others in (0..=MAX_REPLICAS - voters.len()).flat_map(|others| lists(of_others, others))
        {
            let words = ('A'..).zip(&voters).chain(('a'..).zip(&others));
            let (outside, inside): (Vec<String>, Vec<String>) = words
                .map(|(id, marks)| format!("{id}{marks} "))
                .partition(|word| word.contains('|'));
            let text = format!("{}| {}", inside.concat(), outside.concat().replace('|', ""));
            let fleet = roles(&text);
            if has_majority(&fleet.present_voters().collect::<Vec<_>>()) {
                for wanted in [1, 3, 5] {
                    check(
                        Roles { voters: wanted, ..fleet.clone() },
                        &format!("{text}with {wanted} voters"),
                    );
                    count += 1;
                }
            }
        }
    }
    count
}

fn count(fleet: &Roles, counts: impl Fn(&Observed) -> bool) -> usize {
    fleet.present_voters().filter(|voter| counts(voter)).count()
}

/// Returns `true` if the data of a replica is there now, or can come back.
fn has_data(replica: &Observed) -> bool {
    replica.health == Health::Ready || !replica.profile.is_temporary
}

fn stays(replica: &Observed) -> bool {
    replica.health == Health::Ready && replica.departure.is_none()
}

/// Takes the steps of the leader until none is left. Each keeps a majority, and the number of
/// voters until a voter is overdue.
fn settle(fleet: &mut Roles, name: &str) {
    for _ in 0..3 * MAX_REPLICAS {
        let Some(Choice { change, demoted, decision }) = fleet.next_change() else { return };
        let min_voters = if count(fleet, |voter| voter.is_overdue) > 0 {
            1
        } else {
            count(fleet, |_| true).min(fleet.voters)
        };
        let staying = count(fleet, stays);
        match change {
            MemberChange::Reconfigure { members } => fleet.members.retain_mut(|replica| {
                let was_voter = replica.is_voter;
                replica.is_voter = members.iter().any(|next| next.node == replica.id);
                assert!(was_voter || !replica.is_voter || stays(replica), "{name}: {decision}");
                replica.is_voter || !was_voter || demoted.contains(&replica.id)
            }),
            MemberChange::Remove { node } => fleet.members.retain(|replica| replica.id != node),
            MemberChange::AddLearner { member } => {
                let new = fleet
                    .newcomers
                    .extract_if(.., |replica| replica.id == member.node)
                    .next()
                    .expect("a newcomer");
                fleet.members.push(Observed {
                    id: new.id,
                    profile: new.profile,
                    ..roles("A b").members.remove(1)
                });
            }
            other => panic!("{name}: {other:?}"),
        }
        assert!(has_majority(&fleet.present_voters().collect::<Vec<_>>()), "{name}: {decision}");
        assert!(
            count(fleet, |_| true) >= min_voters && count(fleet, stays) >= staying,
            "{name}: {decision}"
        );
    }
    panic!("{name}: the steps do not come to rest");
}

#[test]
fn every_ending_leaves_a_majority_if_a_replica_or_the_directory_of_a_voter_stays() {
    let fleets = for_all(
        &["", "%", ",", "%.", "?", "%?"],
        &["", "%", ".", "%.", "|", "|%"],
        |mut fleet, name| {
            let staying = fleet.members.iter().filter(|replica| stays(replica)).count()
                + fleet.newcomers.len();
            let survives = staying > 0
                || count(&fleet, |voter| {
                    voter.health == Health::Ready && !voter.profile.is_temporary
                }) > 0;
            let serves = staying >= fleet.voters
                && count(&fleet, |voter| voter.health == Health::Silent) == 0;
            settle(&mut fleet, name);
            // After 1.5 s, voters decide for themselves, before the leader does.
            let voters = Voters {
                wanted: fleet.voters,
                present: count(&fleet, |_| true),
                lasting_and_staying: count(&fleet, |voter| {
                    stays(voter) && !voter.profile.is_temporary
                }),
                may_have_successor: fleet
                    .members
                    .iter()
                    .any(|replica| !replica.is_voter && stays(replica)),
            };
            for replica in fleet.members.iter_mut().filter(|replica| replica.departure.is_some()) {
                replica.keeps_vote = false;
                if voters.can_spare(Departure::End, replica.profile.is_temporary) {
                    replica.health = Health::Away;
                    replica.departure = None;
                }
            }
            assert!(has_majority(&fleet.present_voters().collect::<Vec<_>>()), "{name}");
            settle(&mut fleet, name);
            for replica in &mut fleet.members {
                replica.is_overdue = replica.departure.is_some();
            }
            settle(&mut fleet, name);
            for replica in fleet.members.iter_mut().filter(|replica| replica.departure.is_some()) {
                replica.health = Health::Away;
            }
            let all = count(&fleet, |_| true);
            assert!(!survives || count(&fleet, has_data) > all / 2, "{name}");
            assert!(!serves || count(&fleet, stays) == all, "{name}");
        },
    );
    assert!(fleets > 30_000, "{fleets}");
}

#[test]
fn every_fleet_comes_to_rest_at_the_best_voters() {
    /// Returns the temporary replicas, and the pairs in one zone and on one machine.
    fn weakness(voters: &[&Observed]) -> [usize; 3] {
        let pairs = || {
            voters
                .iter()
                .flat_map(|first| voters.iter().map(|second| (&first.profile, &second.profile)))
        };
        [
            voters.iter().filter(|voter| voter.profile.is_temporary).count(),
            pairs().filter(|(first, second)| first.zone == second.zone).count(),
            pairs().filter(|(first, second)| first.machine == second.machine).count(),
        ]
    }
    let kinds = ["1m", "1n", "2o", "3p", "1m%", "2o%", "3p%"];
    let fleets =
        for_all(&kinds, &["1m", "1n", "2o", "|3p", "|1m%", "2o%", "3p%"], |mut fleet, name| {
            let before = count(&fleet, |_| true);
            settle(&mut fleet, name);
            let voters: Vec<&Observed> = fleet.present_voters().collect();
            let all = &fleet.members;
            assert_eq!(
                (voters.len(), fleet.newcomers.len()),
                (before.max(fleet.voters.min(all.len())), 0),
                "{name}"
            );
            let subset = |bits: usize| {
                all.iter()
                    .enumerate()
                    .filter(|(nth, _)| bits >> nth & 1 == 1)
                    .map(|(_, replica)| replica)
                    .collect::<Vec<_>>()
            };
            let subsets =
                (0..1_usize << all.len()).filter(|bits| bits.count_ones() as usize == voters.len());
            assert_eq!(
                Some(weakness(&voters)),
                subsets.map(|bits| weakness(&subset(bits))).min(),
                "{name}"
            );
        });
    assert!(fleets > 100_000, "{fleets}");
}
