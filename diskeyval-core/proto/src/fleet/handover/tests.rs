use super::*;
use crate::fleet::ranking::tests::check;

const TENTH: Duration = Duration::from_millis(100);

fn temporary(successor: Successor, rest: Rest) -> Situation {
    Situation {
        temporary: Some(TemporaryVoter {
            successor,
            rest,
            all_voters_end: false,
            has_returned_voter: false,
        }),
        ..Situation::default()
    }
}

/// Returns when a handover announces itself, becomes overdue, and stops. All times are in tenths of
/// a second, and the run ends after 200 s. `situation` is `None` while the process stands still.
fn steps_of(
    mut handover: Handover,
    progress_until: u32,
    situation: impl Fn(u32) -> Option<Situation>,
) -> Vec<u32> {
    let mut times = Vec::new();
    for tenth in 0..2000 {
        let now = Instant::ZERO + TENTH * tenth;
        if tenth <= progress_until {
            handover.record_progress(now);
        }
        while let Some(step) = situation(tenth).and_then(|situation| handover.step(now, situation))
        {
            times.push(tenth);
            if matches!(step, Step::Stop(_)) {
                return times;
            }
        }
    }
    times
}

fn ending(timeout: u32, grace: u32) -> Handover {
    Handover::new(Departure::End, Instant::ZERO, TENTH * timeout, TENTH * grace)
}

#[test]
fn each_row_of_the_table_has_its_times() {
    for (situation, times) in [
        (Situation { is_free: true, ..Situation::default() }, &[0, 0][..]),
        (Situation { can_be_spared: true, ..Situation::default() }, &[0, 15]),
        (Situation::default(), &[0, 200, 400]),
        (temporary(Successor::None, Rest::Majority), &[0, 200, 400]),
        (temporary(Successor::None, Rest::Minority), &[0, 50, 400]),
        (temporary(Successor::None, Rest::None), &[0, 400]),
    ] {
        assert_eq!(steps_of(ending(400, 1100), 0, |_| Some(situation)), times, "{situation:?}");
    }
    assert_eq!(
        steps_of(ending(30, 600), 0, |_| Some(temporary(Successor::None, Rest::Minority))),
        [0, 15, 30]
    );
}

#[test]
fn the_deadline_leaves_a_handover_or_half_of_the_grace_for_the_removal() {
    for (timeout, grace, deadline) in
        [(100, 100, 50), (100, 40, 20), (100, 200, 100), (100, 600, 500), (400, 1100, 700)]
    {
        let waits = |_| Some(temporary(Successor::Linked, Rest::Minority));
        assert_eq!(steps_of(ending(timeout, grace), 0, waits), [0, deadline]);
    }
}

#[test]
fn progress_restarts_the_quiet_but_does_not_move_the_deadline() {
    let lasting = |_| Some(Situation::default());
    assert_eq!(steps_of(ending(100, 100), 300, lasting), [0, 50, 400]);
    assert_eq!(steps_of(ending(100, 600), 300, lasting), [0, 350, 400]);
    assert_eq!(steps_of(ending(100, 600), 800, lasting), [0, 500, 900]);
}

#[test]
fn a_silent_successor_counts_until_the_deadline() {
    let silent = |_| Some(temporary(Successor::Silent, Rest::None));
    assert_eq!(steps_of(ending(100, 1200), 0, silent), [0, 1100, 1200]);
    assert_eq!(steps_of(ending(100, 100), 0, silent), [0, 50, 150]);
}

#[test]
fn a_voter_that_a_majority_needs_is_overdue_beside_a_silent_successor_but_stays_for_it() {
    let beside = |rest| steps_of(ending(100, 600), 0, |_| Some(temporary(Successor::Silent, rest)));
    assert_eq!(beside(Rest::Minority), [0, 50, 600]);
    assert_eq!(beside(Rest::Majority), [0, 500, 600]);
}

#[test]
fn a_voter_that_has_seen_all_voters_end_waits_for_the_second_successor() {
    let last = TemporaryVoter {
        successor: Successor::Silent,
        rest: Rest::None,
        all_voters_end: true,
        has_returned_voter: false,
    };
    let all_end = Situation { temporary: Some(last), ..Situation::default() };
    let situation = |tenth| {
        Some(if tenth < 90 { all_end } else { temporary(Successor::Silent, Rest::Minority) })
    };
    assert_eq!(steps_of(ending(100, 600), 0, situation), [0, 500, 600]);
}

#[test]
fn a_voter_that_starts_again_is_no_successor() {
    let last = TemporaryVoter {
        successor: Successor::Silent,
        rest: Rest::None,
        all_voters_end: true,
        has_returned_voter: false,
    };
    let returned = TemporaryVoter {
        rest: Rest::Minority,
        all_voters_end: false,
        has_returned_voter: true,
        ..last
    };
    let situation = |tenth| {
        Some(Situation {
            temporary: Some(if tenth < 20 { last } else { returned }),
            ..Situation::default()
        })
    };
    assert_eq!(steps_of(ending(100, 600), 0, situation), [0, 50, 600]);
}

#[test]
fn a_rest_that_is_away_delays_a_voter_only_until_it_returns() {
    for (away, overdue) in [(10..20, 50), (10..70, 70), (0..400, 400)] {
        let rest = |tenth| if away.contains(&tenth) { Rest::None } else { Rest::Minority };
        let situation = |tenth| Some(temporary(Successor::Silent, rest(tenth)));
        assert_eq!(steps_of(ending(100, 600), 0, situation), [0, overdue, 600], "{away:?}");
    }
}

#[test]
fn the_quiet_begins_when_the_last_successor_goes() {
    let successor = |tenth| if tenth < 200 { Successor::Linked } else { Successor::None };
    let situation = |tenth| Some(temporary(successor(tenth), Rest::Majority));
    assert_eq!(steps_of(ending(100, 600), 0, situation), [0, 250, 300]);
}

#[test]
fn a_voter_that_leaves_waits_for_no_successor() {
    let leaving = Handover::new(Departure::Leave, Instant::ZERO, TENTH * 100, TENTH * 600);
    assert_eq!(
        steps_of(leaving, 0, |_| Some(temporary(Successor::Linked, Rest::Majority))),
        [0, 50, 100]
    );
}

#[test]
fn a_voter_whose_own_pause_has_broken_its_links_waits_for_new_ones() {
    for (linked_again_at, times) in [(130, &[0, 120][..]), (u32::MAX, &[0, 120, 220])] {
        let situation = |tenth| match tenth {
            1..120 => None,
            120.. if tenth < linked_again_at => Some(temporary(Successor::Silent, Rest::None)),
            _ => Some(temporary(Successor::Linked, Rest::None)),
        };
        assert_eq!(steps_of(ending(100, 100), 0, situation), times);
    }
}

#[test]
fn a_voter_is_held_by_a_successor_only_after_its_handover_time() {
    let at = |tenths| Instant::ZERO + TENTH * tenths;
    let mut handover = ending(100, 600);
    handover.step(at(0), temporary(Successor::Silent, Rest::None));
    assert_eq!([99, 100].map(|tenths| handover.is_held_by_successor(at(tenths))), [false, true]);
    handover.step(at(101), temporary(Successor::None, Rest::None));
    assert!(!handover.is_held_by_successor(at(101)));
}

#[test]
fn a_silent_learner_stays_while_a_temporary_voter_ends_unless_its_place_is_needed() {
    check(&[
        ("A% B% C%. d%?", ""),
        ("A% B% C% d%?", "removes the learner d (it is silent)"),
        ("A B C. d?", "removes the learner d (it is silent)"),
        ("A% B% C%. d%.", "removes the learner d (it is ending)"),
        ("A% B% C%. d? e? f? g? h? i? j?", "removes the learner d (it is silent)"),
    ]);
}

#[test]
fn only_a_lasting_voter_beside_a_lasting_majority_stops_with_its_vote() {
    let voters =
        Voters { wanted: 3, present: 3, lasting_and_staying: 2, may_have_successor: false };
    assert!(voters.can_spare(Departure::End, false));
    assert!(!voters.can_spare(Departure::End, true) && !voters.can_spare(Departure::Leave, false));
    for other in [
        Voters { wanted: 1, ..voters },
        Voters { lasting_and_staying: 1, ..voters },
        Voters { may_have_successor: true, ..voters },
    ] {
        assert!(!other.can_spare(Departure::End, false), "{other:?}");
    }
}

#[test]
fn temporary_voters_are_removed_only_once_a_voter_is_overdue_and_if_another_remains() {
    check(&[
        ("A% B%. C%.", ""),
        ("A% B%: C%.", "removes the voter B (it is ending), C (it is ending)"),
        ("A: B%. C.", "removes the voter B (it is ending)"),
        ("A%: B%: C%:", ""),
        ("A%. B%. C%. d%", "replaces the voter C (it is ending) by d"),
        ("A% B%? C%:", "removes the voter B (it is silent), C (it is ending)"),
        ("A% B%< C%:", ""),
        ("A B? C:", ""),
        ("A. B. C. D. E.", ""),
        ("A. B~ C< d", ""),
        ("A B C D E", ""),
    ]);
}
