use super::*;
use alloc::string::ToString;

const PROVEN: Duration = Duration::from_secs(10);

fn profile(marks: &str) -> Profile {
    let zone = marks.chars().find(char::is_ascii_digit).map(String::from);
    let machine = marks.chars().find(char::is_ascii_lowercase).map(String::from);
    Profile {
        zone,
        machine,
        is_temporary: marks.contains('%'),
        uptime: if marks.contains('*') { Duration::ZERO } else { PROVEN },
    }
}

/// Capitals are voters, and the first one leads. After the id, a digit is the zone and a letter the
/// machine. `%` is temporary, `*` is new, `^` has priority, `?` is silent, `#` is unfit, `<` lags,
/// `~` is catching up, and `-` is absent. `.` is ending, `,` has just begun to end, `:` is overdue,
/// and `!` is leaving. Newcomers follow a `|`.
pub(in crate::fleet) fn roles(text: &str) -> Roles {
    let (members, newcomers) = text.split_once('|').unwrap_or((text, ""));
    let observed = |(index, word): (usize, &str)| {
        let (id, marks) = word.split_at(1);
        let healths = [
            ('<', Health::Lagging),
            ('?', Health::Silent),
            ('#', Health::Unfit),
            ('~', Health::Near),
            ('-', Health::Near),
        ];
        let departures = [
            ('.', Departure::End),
            (',', Departure::End),
            (':', Departure::End),
            ('!', Departure::Leave),
        ];
        Observed {
            id: NodeId::new(id).expect("a letter"),
            is_voter: id.chars().all(char::is_uppercase),
            is_leader: index == 0,
            health: healths
                .iter()
                .find(|(mark, _)| marks.contains(*mark))
                .map_or(Health::Ready, |&(_, value)| value),
            departure: departures
                .iter()
                .find(|(mark, _)| marks.contains(*mark))
                .map(|&(_, value)| value),
            keeps_vote: marks.contains(','),
            is_overdue: marks.contains(':'),
            is_absent: marks.contains('-'),
            priority: marks.contains('^').into(),
            profile: profile(marks),
        }
    };
    let newcomer = |word: &str| Newcomer {
        id: NodeId::new(&word[..1]).expect("a letter"),
        address: "host:1".parse().expect("an address"),
        profile: profile(&word[1..]),
        is_fresh: true,
        is_fit: !word.contains('#'),
    };
    Roles {
        voters: 3,
        members: members.split_whitespace().enumerate().map(observed).collect(),
        newcomers: newcomers.split_whitespace().map(newcomer).collect(),
        promotes: true,
        proven_after: PROVEN,
        is_calm: true,
        has_new_leader: false,
    }
}

pub(in crate::fleet) fn check(cases: &[(&str, &str)]) {
    for (members, decision) in cases {
        let chosen = roles(members).next_change().map(|choice| choice.decision.to_string());
        assert_eq!(chosen.unwrap_or_default(), *decision, "{members}");
    }
}

#[test]
fn the_first_possible_change_is_chosen() {
    check(&[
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
        ("A B C, d", ""),
        ("A B C. d.", "removes the learner d (it is ending)"),
        ("A B C D.", "removes the voter D (it is ending)"),
        ("A B C!", "removes the voter C (it is ending)"),
        ("A B? C!", ""),
        ("A! B! C!", "removes the voter B (it is ending), C (it is ending)"),
        ("A!", ""),
        ("A b c d", "promotes b, c, since the cluster has fewer than 3 voters"),
        ("A B C d?", "removes the learner d (it is silent)"),
    ]);
}

#[test]
fn successors_are_ranked_by_proof_then_zone_then_priority() {
    check(&[
        ("A1 B2 C3? d3* e1", "replaces the voter C (it is silent) by e"),
        ("A1 B2 C3? d1^ e3", "replaces the voter C (it is silent) by e"),
        ("A B C? d e^", "replaces the voter C (it is silent) by e"),
        ("A1 B2. C3. d2 e2 f3", "replaces the voter B (it is ending), C (it is ending) by d, f"),
    ]);
}

#[test]
fn the_leader_waits_for_a_better_successor_that_lags_for_a_moment() {
    let by_d = "replaces the voter C (it is ending) by d";
    check(&[
        ("A B C! d* e<", ""),
        ("A1 B2 C3! d1 e3<", ""),
        ("A B C! d e<", by_d),
        ("A B C! d* e~", by_d),
    ]);
}

#[test]
fn a_new_leader_waits_for_the_answers_of_all_successors() {
    let chooses =
        |members| Roles { has_new_leader: true, ..roles(members) }.next_change().is_some();
    assert_eq!(["A B C! d* e~", "A B C! d* e"].map(chooses), [false, true]);
}

#[test]
fn an_unfit_voter_stays_as_a_learner_and_a_silent_one_goes_first() {
    let choice = roles("A B C# d").next_change().expect("d is ready");
    assert_eq!(
        choice.decision.to_string(),
        "replaces the voter C (its disk is full, or stores nothing) by d"
    );
    assert_eq!(choice.demoted, [NodeId::new("C").expect("a letter")]);
    check(&[
        ("A B C#", ""),
        ("A B C d#", ""),
        ("A B# C? d", "replaces the voter C (it is silent) by d"),
    ]);
}

#[test]
fn a_vote_moves_only_if_that_improves_the_spread() {
    check(&[
        ("A1 B1 C2 d3", "moves the vote of B to d in the zone 3"),
        ("A1 B1 C1 d1 e2", "moves the vote of B to e in the zone 2"),
        ("A1 B1 C2 d2", ""),
        ("A1 B2 C3 d4", ""),
        ("A1 B1 C2 d3*", ""),
        ("A1 B1 C2~ d3", ""),
        ("A B C d1", ""),
    ]);
    assert!(Roles { is_calm: false, ..roles("A1 B1 C2 d3") }.next_change().is_none());
}

#[test]
fn machines_count_after_zones() {
    check(&[
        ("Am Bm Cn dm eo", "moves the vote of B to e on the machine o"),
        ("Am Bm Cn dn", ""),
        ("Am Bm Cn d", ""),
        ("A1m B2m C3m d1n", "moves the vote of A to d on the machine n"),
        ("Am Bn Co. dm eo", "replaces the voter C (it is ending) by e"),
    ]);
}

#[test]
fn a_lasting_replica_takes_a_temporary_vote_once_it_has_caught_up() {
    let choice = Roles { is_calm: false, ..roles("A1 B2% C3 d1*") }
        .next_change()
        .expect("it waits for no calm");
    assert_eq!(choice.decision.to_string(), "moves the vote of B to d, whose directory lasts");
    check(&[
        ("A B% C d~", ""),
        ("A B% C d%", ""),
        ("A1 B1 C2 d3%", ""),
        ("A B C? d% e~", "replaces the voter C (it is silent) by d"),
    ]);
}

#[test]
fn the_worst_learner_yields_only_to_a_replica_that_should_vote() {
    let yields = |id| format!("removes the learner {id} (it goes on as an observer) to admit y");
    check(&[
        ("A1 B1 C2 d1 e1 f1 g1 h1 i2 | x1", "admits x at host:1 as a learner"),
        ("A1 B1 C2 d1 e1 f1 g1 h1 i2 | x1 y3", "admits y at host:1 as a learner"),
        ("A1 B1 C2 d1 e1 f1 g1 h1 i2 j2 | x1 y3", &yields("h")),
        ("A1 B1 C2 d1 e1 f1 g1 h1 i2 j2 | x2 y3* z3#", ""),
        ("A1 B1 C2 d1 e1 f1 g1 h1 i2 j3~ | y3", ""),
        ("A% B% C% d% e% f% g% h% i% j% | x% y*", &yields("j")),
        ("A B C? d# e# f# g# h# i# j# | y", &yields("j")),
    ]);
}

#[test]
fn an_absent_learner_goes_only_if_a_replica_needs_its_place() {
    check(&[
        ("A B C d e f g h i j- | x", "removes the learner j (it has never joined) to admit x"),
        ("A B C d e f g h i j-", ""),
        ("A B C d e f g h i j~ | x", ""),
        ("A B C j- | x", "admits x at host:1 as a learner"),
    ]);
}
