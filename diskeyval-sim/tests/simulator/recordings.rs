//! Recordings of simulated nodes: the timeline answers riddles from them alone, and their replays
//! match.

use std::time::Duration;

use diskeyval_core::Finding;
use diskeyval_core::record::{FlightRecording, Replay, Step};
use diskeyval_sim::internal::draw::{Wishes, plan_of};
use diskeyval_sim::internal::recordings::record;
use diskeyval_sim::internal::timeline::{Cause, Incident, Timeline};
use diskeyval_sim::plan::Plan;

/// Runs three nodes, whose clocks begin anywhere, under the leader n1. Returns the timeline of
/// their files.
fn timeline(actions: &str) -> Timeline {
    let settings = "diskeyval schedule 2\nnoise 8\napplies-later\nnodes 3\nhostile 8s\ndelay 100us \
                    500us\ndisk 100us 1ms";
    let schedule =
        format!("{settings}\nat 1500ms transfer leader/n2 for 1s to n1 any no\n{actions}");
    let (ran, recorded) = record(&Plan::parse(&schedule).expect("a schedule"));
    assert_eq!(ran.violation, None);
    let files = recorded.iter().map(|run| run.flight.to_bytes());
    Timeline::of(
        files.map(|file| FlightRecording::from_bytes(&file).expect("a recording")).collect(),
    )
}

/// Returns the faults of the schedule. After its eight seconds, the simulator may stop a node.
fn faults(timeline: &Timeline) -> &[Incident] {
    &timeline.incidents()[..timeline.incidents().partition_point(|fault| fault.from.as_secs() < 8)]
}

/// Returns the only fault, which has to begin at about this millisecond.
fn only_fault(timeline: &Timeline, millis: u128) -> &Incident {
    let [fault] = faults(timeline) else { panic!("{timeline}") };
    assert!(fault.from.as_millis().abs_diff(millis) <= 110, "{timeline}");
    fault
}

fn names(fault: &Incident) -> Vec<&str> {
    fault.nodes.iter().map(|node| node.as_str()).collect()
}

#[test]
fn a_write_has_waited_for_a_stalled_disk() {
    // With one node down, the disk of the leader is needed.
    let timeline = timeline(
        "at 2s crash n3 for 4s
        at 3s stalled-disk n1 for 1300ms
        at 3100ms client 1 asks n1 set k0 within 2s",
    );
    let slow = &timeline.slowest()[0];
    assert_eq!((slow.node.as_str(), slow.at.as_millis() / 10), ("n1", 310), "{timeline}");
    assert_eq!(
        (slow.requests.disk / 100_000, slow.requests.majority / 100_000),
        (12, 0),
        "{timeline}"
    );
    let fault = &timeline.incidents()[slow.during.expect("a fault")];
    assert!(matches!(fault.cause, Cause::SlowDisk(_)) && names(fault) == ["n1"], "{timeline}");
}

#[test]
fn a_write_has_waited_for_the_stalled_disk_of_a_follower() {
    let timeline = timeline(
        "at 2s crash n3 for 4s
        at 3s stalled-disk n2 for 1300ms
        at 3100ms client 1 asks n1 set k0 within 2s",
    );
    let slow = &timeline.slowest()[0];
    assert!(slow.requests.disk < 10_000 && slow.requests.majority > 1_100_000, "{timeline}");
    assert_eq!(
        timeline.incidents()[slow.during.expect("a fault")].headline(),
        "the disk of n2 stalled"
    );
}

#[test]
fn a_leader_was_lost_by_a_one_way_cut() {
    for (cut, cause) in
        [("mute n1 for 2s", Cause::Unheard), ("one-way for 2s group 110", Cause::Deaf)]
    {
        let timeline = timeline(&format!("at 3s {cut}"));
        let fault = only_fault(&timeline, 3_000);
        assert_eq!((&fault.cause, names(fault)), (&cause, vec!["n1", "n2", "n3"]), "{timeline}");
        let election = timeline
            .elections()
            .iter()
            .find(|election| election.at > fault.from)
            .expect("an election");
        assert_eq!(election.after, Some(0), "{timeline}");
        assert!(election.leader.as_str() != "n1");
        let leader_at = |at: Duration| {
            let mut findings = timeline.explain(at).findings.into_iter();
            findings.find_map(|finding| {
                if let Finding::Led { leader, .. } = finding { Some(leader) } else { None }
            })
        };
        assert_eq!(leader_at(Duration::from_millis(2_900)).as_ref(), Some(&fault.nodes[0]));
        assert_eq!(
            leader_at(election.at + Duration::from_millis(300)).as_ref(),
            Some(&election.leader)
        );
    }
}

#[test]
fn a_member_lags_because_its_processor_is_busy() {
    // It runs for a twentieth of the time.
    let actions = (0..10).map(|nth| 3_000 + nth * 210).flat_map(|at| {
        let writes = (0..10).map(move |write| {
            format!("at {}ms client 1 asks n1 set k0 within 2s\n", at + write * 20)
        });
        [format!("at {at}ms freeze n3 for 200ms\n")].into_iter().chain(writes)
    });
    let timeline = timeline(&actions.collect::<String>());
    let fault = only_fault(&timeline, 3_000);
    assert_eq!((&fault.cause, names(fault)), (&Cause::Busy, vec!["n3"]), "{timeline}");
    assert!(fault.lag > 1 && fault.to_string().contains("entries behind the leader"), "{timeline}");
    assert!(
        timeline.slowest()[0].requests.took() < 10_000,
        "no write has waited for it: {timeline}"
    );
}

#[test]
fn other_faults_of_a_leader_are_told_apart() {
    for (fault, cause) in [
        ("isolate", Cause::Cut),
        ("freeze", Cause::Paused),
        ("crash", Cause::Killed),
        ("stop", Cause::Stopped),
    ] {
        let timeline = timeline(&format!("at 3s {fault} n1 for 2s"));
        let fault = only_fault(&timeline, 3_000);
        assert_eq!((&fault.cause, names(fault)[0]), (&cause, "n1"), "{timeline}");
        let election =
            timeline.elections().iter().find(|election| election.term.0 == 3).expect("an election");
        let is_stop = cause == Cause::Stopped;
        assert_eq!(
            (election.is_handed_over, election.after),
            (is_stop, (!is_stop).then_some(0)),
            "{timeline}"
        );
    }
}

#[test]
fn clocks_that_drift_apart_make_no_fault() {
    let timeline = timeline("at 2s clock-rate n2 for 5s speed 900");
    assert_eq!(faults(&timeline), [], "{timeline}");
}

#[test]
fn the_page_has_tables_and_picture_and_loads_nothing() {
    let timeline = timeline("at 3s mute n1 for 2s");
    let page = timeline.page(Some(Duration::from_secs(4)));
    for part in [
        "<h2>Elections</h2>",
        "a one-way cut from n1 to n2, n3",
        "<h1>At 00:00:04.000 UTC: a one-way cut from n1",
        r#"data-open="4000000000""#,
        r#""kind":"vote-request""#,
        "default-src 'none'",
    ] {
        assert!(page.contains(part), "{part}");
    }
    assert!(!page.contains("src=") && !page.contains("href=") && !page.contains("://"));
    assert!(Timeline::of(Vec::new()).page(None).contains("Faults: none"));
}

fn headline(timeline: &Timeline) -> String {
    let page = timeline.page(None);
    page.split_once("<h1>")
        .and_then(|(_, rest)| rest.split_once("</h1>"))
        .expect("a headline")
        .0
        .to_owned()
}

#[test]
fn the_page_leads_with_the_time_without_a_leader() {
    let crash = |node| format!("at 3s crash {node} for 2s\n");
    let all = headline(&timeline(&["n1", "n2", "n3"].map(crash).concat()));
    assert!(
        all.starts_with("No leader for 2.")
            && all.contains(": all nodes were killed or crashed. Then n"),
        "{all}"
    );
    // The fault lasts for seconds, and the election does not.
    let one = headline(&timeline("at 3s freeze n1 for 3s"));
    assert!(
        one.starts_with("No leader for ")
            && one.contains(" ms from ")
            && one.contains("n1 was paused"),
        "{one}"
    );
    let follower = headline(&timeline(&crash("n3")));
    // The loss of a follower is no time without a leader, and has a sentence of its own.
    let last = follower.rsplit("<br>").next().expect("a line");
    assert!(!last.contains("No leader") && last.contains("n3 was killed"), "{follower}");
}

#[test]
fn a_pause_has_the_colour_of_the_legend() {
    let page = timeline("at 3s freeze n2 for 2s").page(None);
    let page = page.split_whitespace().collect::<Vec<_>>().join(" ");
    for part in [
        r#"<i class="fault paused""#,
        ".paused { background: var(--frozen)",
        r#"["frozen", "paused"]"#,
    ] {
        assert!(page.contains(part), "{part}");
    }
}

#[test]
fn a_request_that_waits_at_a_kill_is_drawn_as_waiting() {
    let timeline = timeline(
        "at 3s isolate n1 for 1s
        at 3010ms client 1 asks n1 set k0 within 2s
        at 3200ms crash n1 for 1s",
    );
    assert!(timeline.page(None).contains(r#""kind":"waiting""#), "{timeline}");
}

/// Under all kinds of faults and requests, a full recording has everything.
#[test]
fn the_replays_of_drawn_runs_match() {
    let mut turns = 0;
    for seed in (0..12).step_by(crate::stride()) {
        let (ran, recorded) = record(&plan_of(seed, &Wishes::default()));
        assert_eq!(ran.violation, None, "seed {seed}");
        for run in recorded {
            let mut replay = Replay::open([run.full].into_iter()).expect("a recording");
            let last =
                std::iter::repeat_with(|| replay.step()).find(|step| *step != Ok(Step::Matches));
            assert_eq!(
                last,
                Some(Ok(Step::Over { is_complete: true })),
                "seed {seed}, turn {}",
                replay.turns()
            );
            turns += replay.turns();
        }
    }
    assert!(turns > 10_000 / crate::stride() as u64, "{turns}");
}
