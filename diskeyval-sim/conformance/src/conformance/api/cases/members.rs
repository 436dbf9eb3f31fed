//! Changes of the members.

use std::assert_matches;
use std::fs;
use std::time::Duration;

use diskeyval_core::host::Notice;
use diskeyval_core::{
    Address, CloseReason, Error, Event, MemberChange, MemberRole, Obstacle, Refusal, Standing,
};

use super::super::LONG_TIMEOUT;
use super::super::fixture::{
    Fixture, NAMES, at, each, end_all, id, knowing, known, leader, member, obstacle, part, split,
    standing, until, value, wait_for_event,
};

pub(super) async fn one_joins_is_promoted_and_is_removed(fixture: &Fixture<'_>) {
    let nodes = fixture.three().await;
    nodes[0].set("k", "before").await.expect("committed");
    let n4 = fixture.start(fixture.joiner("n4", &nodes[0]));
    let mut events = n4.events().expect("room for a reader");
    assert_eq!(n4.members().await, Ok(Vec::new()), "it belongs to nobody yet");
    let waiting = n4.wait_ready(Duration::ZERO).await;
    assert_matches!(waiting, Err(Error::Refused(Refusal::NotAdmitted { .. })));

    // Any node accepts the request, and the name is enough: the new node announces its port itself.
    let added = nodes[1].add_learner(member("n4")).await.expect("announced");
    n4.wait_ready(LONG_TIMEOUT).await.expect("a learner serves");
    assert_eq!(standing(&n4).await, Standing::Learner);
    wait_for_event(&mut events, "that it is admitted", |event| *event == Event::Admitted).await;
    assert_eq!(value(&n4, "k").await.as_deref(), Some("before"));
    n4.set("k", "by a learner").await.expect("committed");
    let address = n4.local_addr().to_string();
    for node in &nodes {
        until("all know where it is", async || {
            known(node, "n4").await.is_some_and(|n4| n4.address == address)
        })
        .await;
        assert_eq!(part(node, "n4").await, Some(MemberRole::Learner));
    }

    let promoted = n4.promote(&id("n4")).await.expect("promoted");
    assert!(promoted > added);
    n4.wait_ready(LONG_TIMEOUT).await.expect("no change is open");
    assert_eq!(standing(&n4).await, Standing::Member);
    assert_eq!(part(&n4, "n4").await, Some(MemberRole::Voter));
    // A request that changes nothing is no error.
    assert!(nodes[0].promote(&id("n4")).await.expect("it is one") > promoted);
    assert!(nodes[0].add_learner(member("n4")).await.expect("it is a member") > promoted);
    assert_eq!(part(&nodes[0], "n4").await, Some(MemberRole::Voter));

    let removed = nodes[2].remove(&id("n4")).await.expect("removed");
    assert!(removed > promoted);
    wait_for_event(&mut events, "that it is removed", |event| *event == Event::Removed).await;
    assert!(!n4.ready() && n4.fault().is_none());
    let soon = n4.with_timeout(Duration::from_millis(100));
    let waits = soon.wait_ready(Duration::ZERO).await;
    let is_named = |why: &str| why.contains("removed from");
    assert_matches!(&waits, Err(Error::Refused(Refusal::NotAdmitted { why })) if is_named(why));
    assert_matches!(soon.set("k", "late").await, Err(Error::Refused(_)), "it serves nobody");
    assert_eq!(part(&nodes[2], "n4").await, None);
    nodes[0].set("k", "after").await.expect("the others go on");

    // After it was added again, it is admitted with the data that it has.
    nodes[1].add_learner(member("n4")).await.expect("announced");
    n4.wait_ready(LONG_TIMEOUT).await.expect("a learner serves");
    assert_eq!(value(&n4, "k").await.as_deref(), Some("after"));
    n4.leave().await;
    until("it has removed itself", async || part(&nodes[0], "n4").await.is_none()).await;
    end_all(&[n4, nodes[0].clone(), nodes[1].clone(), nodes[2].clone()]).await;
}

/// One call changes all. It returns when the new nodes have caught up and the outgoing ones are
/// removed.
pub(super) async fn all_but_one_by_one_call(fixture: &Fixture<'_>) {
    let nodes = fixture.three().await;
    nodes[0].set("k", "v").await.expect("committed");
    let new = ["n4", "n5"].map(|name| fixture.start(fixture.joiner(name, &nodes[0])));
    let wanted = [member("n1"), at(&new[0]), at(&new[1])];
    nodes[1].reconfigure(wanted).await.expect("reconfigured");
    until("those who go know it", async || nodes[1..].iter().all(|node| !node.ready())).await;
    let rest = [nodes[0].clone(), new[0].clone(), new[1].clone()];
    for node in &rest {
        node.wait_ready(LONG_TIMEOUT).await.expect("admitted");
        let names: Vec<String> = node
            .members()
            .await
            .expect("it runs")
            .iter()
            .map(|one| one.node_id.to_string())
            .collect();
        assert_eq!(names, ["n1", "n4", "n5"]);
        assert_eq!(value(node, "k").await.as_deref(), Some("v"));
    }
    end_all(&rest).await;
    end_all(&nodes).await;
}

/// A leader can remove itself.
pub(super) async fn the_leader_removes_itself(fixture: &Fixture<'_>) {
    let nodes = fixture.three().await;
    let (gone, rest) = split(nodes).await;
    let revision = gone.remove(gone.id()).await.expect("removed");
    until("it knows it", async || !gone.is_leader() && !gone.ready()).await;
    let after = rest[0].set("k", "v").await.expect("committed");
    assert!(after.revision > revision);
    assert_ne!(rest[leader(&rest).await].id(), gone.id());
    // Two nodes are left, and both are needed, so the second one cannot be disconnected.
    rest[0].remove(rest[1].id()).await.expect("removed");
    rest[0].set("k", "alone").await.expect("committed");
    assert_eq!(obstacle(rest[0].remove(rest[0].id()).await), Obstacle::NobodyLeft);
    end_all(&rest).await;
    gone.end().await;
}

/// A removed node must not start elections in its former cluster.
pub(super) async fn removed_while_it_was_away(fixture: &Fixture<'_>) {
    let patient = |name: &str| {
        let mut config = fixture.durable(name);
        config.election_timeout = Duration::from_secs(2);
        config.heartbeat = Duration::from_millis(100);
        config
    };
    let nodes = fixture.found(&NAMES, patient).await;
    let which = leader(&nodes).await;
    nodes[which].set("k", "v").await.expect("committed");
    let (victim, rest) = ((which + 1) % 3, [nodes[which].clone(), nodes[(which + 2) % 3].clone()]);
    let name = nodes[victim].id().to_string();
    nodes[victim].end().await;
    rest[1].remove(&id(&name)).await.expect("removed while it is away");
    let term = rest[0].status().await.expect("it runs").term;

    // It restarts from its disk, where it is still a voter, with a short election timeout.
    let mut hasty = rest.iter().fold(fixture.durable(&name), knowing);
    hasty.election_timeout = Duration::from_millis(50);
    hasty.heartbeat = Duration::from_millis(10);
    let back = fixture.start(hasty);
    until("it has asked in vain, again and again", async || back.metrics().pre_votes_started >= 10)
        .await;
    until("it was turned away by both", async || {
        rest.iter().all(|node| node.metrics().links_refused >= 2)
    })
    .await;
    let why = standing(&back).await;
    assert_matches!(&why, Standing::Removed(_));
    assert_eq!(back.metrics().elections_started, 0);
    assert!(!back.is_leader() && !back.ready());
    for node in &rest {
        let status = node.status().await.expect("it runs");
        assert_eq!(status.term, term, "nobody had to be elected");
        assert_eq!(status.leader.as_ref(), Some(rest[0].id()));
        assert_eq!(part(node, &name).await, None);
    }
    rest[1].set("k", "on").await.expect("committed");
    // After it was added again, it is admitted with the data that it has, and also with an empty
    // directory.
    rest[0].add_learner(at(&back)).await.expect("announced");
    back.wait_ready(LONG_TIMEOUT).await.expect("taken in");
    assert_eq!(value(&back, "k").await.as_deref(), Some("on"));
    rest[0].remove(back.id()).await.expect("removed");
    back.end().await;
    fs::remove_dir_all(fixture.dir(&name)).expect("removed");
    let anew = fixture.start(fixture.durable_joiner(&name, &rest[0]));
    rest[0].add_learner(at(&anew)).await.expect("announced");
    anew.wait_ready(LONG_TIMEOUT).await.expect("taken in");
    assert_eq!(value(&anew, "k").await.as_deref(), Some("on"));
    end_all(&[anew, rest[0].clone(), rest[1].clone()]).await;
}

/// A joining node is a learner until it is admitted, and never starts an election.
pub(super) async fn who_joins_stands_for_no_election(fixture: &Fixture<'_>) {
    let nodes = fixture.three().await;
    let mut config = fixture.joiner("n4", &nodes[0]);
    config.election_timeout = Duration::from_millis(30);
    config.heartbeat = Duration::from_millis(10);
    let n4 = fixture.start(config);
    let mut events = n4.events().expect("room for a reader");
    until("it was turned away", async || nodes[0].metrics().links_refused >= 3).await;
    assert_eq!(n4.metrics().pre_votes_started, 0, "not before it is announced");
    nodes[0].add_learner(at(&n4)).await.expect("announced");
    n4.wait_ready(LONG_TIMEOUT).await.expect("a learner");
    // A learner waits, however long there is no leader.
    end_all(&nodes).await;
    let mut lost = 0;
    while lost < 3 {
        let notice = events.next_timeout(LONG_TIMEOUT).await.expect("it notices");
        lost += u32::from(matches!(
            notice,
            Notice::Event(Event::LinkDown { why: CloseReason::Goodbye(_), .. })
        ));
    }
    until("it knows no leader", async || n4.leader_id().is_none()).await;
    assert_eq!(n4.metrics().pre_votes_started, 0);
    n4.end().await;
}

pub(super) async fn one_change_at_a_time(fixture: &Fixture<'_>) {
    let nodes = fixture.three().await;
    let members = ["n1", "n2", "n3", "n9=127.0.0.1:1"].map(member).into();
    let change = MemberChange::Reconfigure { members };
    // n9 is not running, so the change waits for it.
    let ask = || nodes[0].with_timeout(Duration::from_secs(6)).submit_change(change.clone());
    let (mut first, mut ended) = (ask(), None);
    let busy = |result: Result<u64, Error>| match result {
        Err(Error::Refused(Refusal::MembershipBusy { under_way })) => {
            assert_eq!(under_way, change.to_string());
            true
        }
        other => {
            assert_eq!(obstacle(other), Obstacle::NotAMember { node: id("n8") });
            false
        }
    };
    assert!(busy(nodes[0].promote(&id("n8")).await), "the node that was asked knows it at once");
    until("the others are told by the leader", async || {
        let told = !each(&nodes[1..], async |node| busy(node.promote(&id("n8")).await))
            .await
            .contains(&false);
        ended = first.try_take();
        if !told && ended.is_some() {
            // The machine is slow: the change was rolled back before the other nodes were asked.
            first = ask();
        }
        told
    })
    .await;

    // The change is rolled back in time, and has no effect.
    let result = match ended {
        Some(result) => result,
        None => first.await,
    };
    let Obstacle::NotReached { leader, node, why } = obstacle(result) else {
        panic!("it is not there")
    };
    assert_eq!((Some(leader), node), (nodes[0].leader_id(), id("n9")));
    assert!(why.contains("refused"), "{why}");
    for node in &nodes {
        until("the learner is out again", async || part(node, "n9").await.is_none()).await;
    }
    nodes[1].remove(&id("n3")).await.expect("another change is carried out now");
    end_all(&nodes).await;
}

pub(super) async fn what_is_in_the_way_of_a_change(fixture: &Fixture<'_>) {
    let nodes = fixture.three().await;
    let asked = &nodes[1];
    assert_eq!(obstacle(asked.reconfigure(Vec::new()).await), Obstacle::NobodyLeft);
    let twice = asked.reconfigure([member("n1"), member("n2"), member("n1")]).await;
    assert_eq!(obstacle(twice), Obstacle::NamedTwice { node: id("n1") });
    let many = (1..=8).map(|number| member(&format!("n{number}"))).collect::<Vec<_>>();
    assert_eq!(obstacle(asked.reconfigure(many).await), Obstacle::TooMany { limit: 7 });
    let stranger = Obstacle::NotAMember { node: id("n9") };
    assert_eq!(obstacle(asked.promote(&id("n9")).await), stranger);
    let address = Address::new("127.0.0.1", 1).expect("a good address");
    assert_eq!(obstacle(asked.update_address(&id("n9"), address).await), stranger);
    let error = asked.promote(&id("n9")).await.expect_err("a stranger");
    assert!(!error.is_retryable() && error.to_string().contains("`add n9=HOST:PORT`"), "{error}");
    // To remove a node that is not a member is no error.
    asked.remove(&id("n9")).await.expect("it is no member");
    for node in &nodes {
        assert_eq!(node.members().await.expect("it runs").len(), 3);
    }
    // Without a majority, no change begins.
    end_all(&[nodes[0].clone(), nodes[2].clone()]).await;
    let refused = asked.with_timeout(Duration::from_secs(1)).remove(&id("n1")).await;
    let alone =
        matches!(refused, Err(Error::Refused(Refusal::NoQuorum { .. }) | Error::Unknown(_)));
    assert!(alone, "{refused:?}");
    asked.end().await;
    assert_eq!(asked.remove(&id("n1")).await, Err(Error::Refused(Refusal::Stopped)));
    assert_eq!(asked.members().await, Err(Error::Refused(Refusal::Stopped)));
}
