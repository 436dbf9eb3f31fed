//! A question of one Redis server reaches those of all members and observers.

use bytes::Bytes;

use super::*;
use crate::kv::JournalScope;

/// The Redis servers that have subscribers, each with its request for a page of the journal.
struct Servers(BTreeMap<usize, Ticket>);

fn read_journal(fleet: &mut Fleet, node: usize) -> Ticket {
    let scope = JournalScope { message_prefix: "message/".into(), other_keys: false };
    fleet.world.ask(node, Request::Journal(Some(scope)), Duration::from_secs(60))
}

impl Servers {
    fn at(fleet: &mut Fleet, nodes: &[usize]) -> Servers {
        let servers = nodes.iter().map(|node| (*node, read_journal(fleet, *node))).collect();
        fleet.step();
        Servers(servers)
    }

    /// Returns the nodes whose servers have replied, and how long that took.
    fn survey(&mut self, fleet: &mut Fleet, at: usize) -> (Result<Vec<u8>, Error>, Duration) {
        let began = fleet.world.now;
        let ticket = fleet.world.ask(at, Request::Survey("who?".into()), BUDGET);
        loop {
            fleet.step();
            assert!(fleet.world.now < began + BUDGET, "no answer");
            for (node, reader) in &mut self.0 {
                let Some(Answer::Journal(Ok(page))) = fleet.answers.remove(reader) else {
                    continue;
                };
                for (number, question) in page.questions {
                    assert_eq!(question, "who?");
                    let own = Bytes::from([u8::try_from(*node).expect("few nodes")].to_vec());
                    fleet.world.ask(*node, Request::ReplyToSurvey(number, own), BUDGET);
                }
                *reader = read_journal(fleet, *node);
            }
            if let Some(Answer::Surveyed(replies)) = fleet.answers.remove(&ticket) {
                return (replies.map(|replies| replies.concat()), fleet.world.now.since(began));
            }
        }
    }
}

#[test]
fn a_survey_counts_each_other_node_that_is_in_contact() {
    const QUICK: Duration = Duration::from_millis(40);
    let mut fleet = Fleet::with_observers(3);
    let serving = [10, 11, 12].map(|observer| fleet.member_of(observer));
    let learner = (3..10).find(|node| !serving.contains(node)).expect("one without an observer");
    let listening = [0, 1, learner, 10, 11, 12];
    let mut servers = Servers::at(&mut fleet, &listening);
    let without = |left_out: &[usize]| -> Vec<u8> {
        let others = listening.iter().filter(|node| !left_out.contains(node));
        others.map(|node| u8::try_from(*node).expect("few nodes")).collect()
    };
    let applied = fleet.engine(0).status().last_index;
    for at in [0, 2, learner, serving[0], 10, 12] {
        let (replies, took) = servers.survey(&mut fleet, at);
        assert_eq!(replies, Ok(without(&[at])), "at {at}");
        assert!(took < QUICK, "at {at}: {took:?}");
    }
    assert_eq!(fleet.engine(0).status().last_index, applied, "nothing is written");

    fleet.frozen = Some(learner);
    let (replies, took) = servers.survey(&mut fleet, 10);
    assert_eq!(replies, Ok(without(&[10, learner])));
    assert!(took > QUICK && took < Duration::from_secs(1), "{took:?}");
    fleet.frozen = None;
    assert_eq!(servers.survey(&mut fleet, 10).0, Ok(without(&[10])), "a late reply does no harm");

    fleet.kill(11);
    servers.0.remove(&11);
    let (replies, took) = servers.survey(&mut fleet, 0);
    assert_eq!(replies, Ok(without(&[0, 11])));
    assert!(took < QUICK, "{took:?}");
}

#[test]
fn a_survey_fails_only_while_a_node_of_the_release_before_is_in_contact() {
    let mut fleet = Fleet { old: Some(3), ..Fleet::default() };
    (0..4).for_each(|_| fleet.start());
    fleet.until(|fleet| fleet.running().all(|node| fleet.engine(node).is_ready()));
    let mut servers = Servers::at(&mut fleet, &[1]);
    assert_matches!(
        servers.survey(&mut fleet, 0).0,
        Err(Error::Refused(Refusal::NotYet { why })) if why.starts_with("n03")
    );
    fleet.kill(3);
    fleet.step();
    assert_eq!(servers.survey(&mut fleet, 0).0, Ok([1].into()));
}
