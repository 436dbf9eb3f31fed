use super::*;
use crate::fleet::ranking::tests::check;

const TENTH: Duration = Duration::from_millis(100);

fn steps(situation: Situation, progress_until: u32) -> Vec<u32> {
    steps_within(100, situation, progress_until)
}

/// Returns in which tenths of a second a handover of 10 s takes its steps, if there is progress up to one of them. The grace is in
/// tenths, too.
fn steps_within(grace: u32, situation: Situation, progress_until: u32) -> Vec<u32> {
    let (mut handover, mut times) =
        (Handover::new(Departure::End, Instant::ZERO, TENTH * 100, TENTH * grace), Vec::new());
    for tenth in 0..1000 {
        let now = Instant::ZERO + TENTH * tenth;
        if tenth <= progress_until {
            handover.record_progress(now);
        }
        while let Some(step) = handover.step(now, situation) {
            times.push(tenth);
            if matches!(step, Step::Stop(_)) {
                return times;
            }
        }
    }
    times
}

#[test]
fn only_time_without_progress_counts_for_the_end_and_all_time_for_the_half() {
    assert_eq!(steps(Situation::default(), 0), [0, 50, 100]);
    assert_eq!(steps(Situation::default(), 300), [0, 50, 400]);
    assert_eq!(steps(Situation { can_be_spared: true, ..Situation::default() }, 0), [0, 15]);
    assert_eq!(steps(Situation { is_free: true, ..Situation::default() }, 0), [0, 0]);
}

#[test]
fn a_voter_is_overdue_without_progress_or_shortly_before_its_kill() {
    assert_eq!(steps_within(600, Situation::default(), 0), [0, 50, 100]);
    assert_eq!(steps_within(600, Situation::default(), 300), [0, 350, 400]);
    assert_eq!(steps_within(600, Situation::default(), 800), [0, 550, 900]);
    assert_eq!(steps_within(40, Situation::default(), 300), [0, 20, 400]);
}

#[test]
fn an_awaited_voter_is_overdue_only_before_its_kill_or_after_it_has_lost_its_successor() {
    assert_eq!(steps_within(600, Situation { is_awaited: true, ..Situation::default() }, 0), [0, 100, 550]);
    let at = |tenths| Instant::ZERO + TENTH * tenths;
    let mut handover = Handover::new(Departure::End, at(0), TENTH * 100, TENTH * 600);
    let has_step = |tenth: &u32| {
        handover.step(at(*tenth), Situation { is_awaited: *tenth < 200, ..Situation::default() }).is_some()
    };
    assert_eq!((0..=300).filter(has_step).collect::<Vec<_>>(), [0, 100, 250, 300]);
}

#[test]
fn a_voter_whose_data_is_awaited_says_so_once_and_stays_until_that_ends() {
    let awaited = Situation { is_awaited: true, ..Situation::default() };
    assert_eq!(steps(awaited, 0), [0, 50, 100]);
    let at = |tenths| Instant::ZERO + TENTH * tenths;
    for (departure, ends_at) in [(Departure::End, 601), (Departure::Leave, 100)] {
        let mut handover = Handover::new(departure, at(0), TENTH * 100, TENTH * 100);
        let stops = |tenth: &u32| {
            let situation = if *tenth <= 500 { awaited } else { Situation::default() };
            matches!(handover.step(at(*tenth), situation), Some(Step::Stop(_)))
        };
        assert_eq!((0..1000).find(stops), Some(ends_at));
    }
}

#[test]
fn a_voter_whose_own_pause_has_broken_its_links_waits_for_new_ones() {
    let at = |tenths| Instant::ZERO + TENTH * tenths;
    let awaited = Situation { is_awaited: true, ..Situation::default() };
    for (is_linked_again, ends_at) in [(true, None), (false, Some(220))] {
        let mut handover = Handover::new(Departure::End, at(0), TENTH * 100, TENTH * 600);
        assert_eq!(handover.step(at(0), awaited), Some(Step::Notify));
        let stops = |tenth: &u32| {
            let situation = if is_linked_again && *tenth > 130 { awaited } else { Situation::default() };
            matches!(handover.step(at(*tenth), situation), Some(Step::Stop(_)))
        };
        assert_eq!((120..500).find(stops), ends_at);
    }
}

#[test]
fn only_a_lasting_voter_beside_a_lasting_majority_stops_with_its_vote() {
    let voters = Voters { wanted: 3, present: 3, lasting_and_staying: 2, may_have_successor: false };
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
fn temporary_voters_are_removed_only_at_half_time_and_if_another_remains() {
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
