//! The verdict on a cluster, as one node sees it: `healthy`, `degraded` or `unhealthy`, and why.

use bytes::Bytes;
use diskeyval_proto::internal::{Hosts, Problem, problems, tolerated_failures};
use diskeyval_proto::{Error, MemberRole, MemberStatus, Read, Standing, Status, Versioned};

use super::{Failed, Reply, text};

/// The first word of a verdict.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Health {
    /// The cluster serves, and nothing is wrong.
    Healthy,
    /// It serves, and something is wrong.
    Degraded,
    /// It does not serve at this node.
    Unhealthy,
}

impl Health {
    pub(super) fn named(word: &str) -> Option<Health> {
        let all = [Health::Healthy, Health::Degraded, Health::Unhealthy];
        all.into_iter().find(|health| health.to_string() == word)
    }
}

impl std::fmt::Display for Health {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Health::Healthy => "healthy",
            Health::Degraded => "degraded",
            Health::Unhealthy => "unhealthy",
        })
    }
}

/// What the status of a node says about its cluster.
pub(crate) struct Verdict {
    pub(crate) word: Health,
    pub(crate) problems: Vec<Problem>,
    pub(crate) tolerated_failures: Option<usize>,
    /// Which node leads, if one does.
    leader: Option<String>,
    /// Which machine or zone has all voters, if one does. That is no problem: many clusters have
    /// only one.
    shared_place: Option<String>,
    /// What an observer does differently. Its own list of clients lets nobody in.
    redirection: Option<&'static str>,
}

fn shared_place(status: &Status) -> Option<String> {
    let voters: Vec<_> = status
        .members
        .iter()
        .filter(|member| matches!(member.part, MemberRole::Voter | MemberRole::Incoming))
        .collect();
    let [first, _, ..] = voters[..] else { return None };
    let shared = |place: fn(&MemberStatus) -> Option<&String>| {
        place(first).filter(|_| voters.iter().all(|voter| place(voter) == place(first)))
    };
    let machine =
        shared(|voter| voter.machine.as_ref()).map(|name| format!(" on the machine {name}"));
    let zone = shared(|voter| voter.zone.as_ref()).map(|name| format!(" in the zone {name}"));
    let places: String = machine.into_iter().chain(zone).collect();
    (!places.is_empty()).then(|| format!("all voters are{places}"))
}

impl Verdict {
    pub(crate) fn of(status: &Status) -> Verdict {
        let problems = problems(status);
        let is_admitted =
            matches!(status.standing, Standing::Member | Standing::Learner | Standing::Observer);
        let word = match (is_admitted && status.leader.is_some(), problems.is_empty()) {
            (true, true) => Health::Healthy,
            (true, false) => Health::Degraded,
            (false, _) => Health::Unhealthy,
        };
        // What a removed node knows of the leader is outdated.
        let leader =
            status.leader.as_ref().filter(|_| !matches!(status.standing, Standing::Removed(_)));
        Verdict {
            word,
            shared_place: shared_place(status),
            redirection: (status.standing == Standing::Observer)
                .then_some("this observer sends remote clients to the members"),
            problems,
            tolerated_failures: tolerated_failures(status),
            leader: leader.map(|leader| {
                let host = Hosts::of(status).get(leader.as_str()).map(|host| format!(" on {host}"));
                format!("{leader} leads in term {}{}", status.term, host.unwrap_or_default())
            }),
        }
    }

    /// Says how many failures the cluster tolerates, if it serves and this node knows. Scripts look
    /// for `tolerates` and a digit.
    pub(crate) fn tolerance(&self) -> Option<String> {
        let failures = match self.tolerated_failures.filter(|_| self.word != Health::Unhealthy)? {
            0 => "no failure".into(),
            1 => "1 failure".into(),
            failures => format!("{failures} failures"),
        };
        Some(format!("the cluster tolerates {failures}"))
    }

    /// Returns the answer of `health`. Scripts look for its first word, and for `nothing is wrong`
    /// at its end.
    pub(crate) fn reply(&self) -> Reply {
        let facts: Vec<String> = self
            .leader
            .clone()
            .into_iter()
            .chain(self.shared_place.clone())
            .chain(self.redirection.map(String::from))
            .chain(self.tolerance())
            .collect();
        if self.problems.is_empty() && self.word != Health::Unhealthy {
            let why = format!("{}, and nothing is wrong", facts.join(", "));
            return Reply::Health(self.word, text::one_line(&why));
        }
        self.with_problems(
            self.word,
            &facts.join(", and ").replacen(", and", ",", facts.len().saturating_sub(2)),
        )
    }

    /// Returns the answer of `health` at a node that has failed to read.
    fn reply_after(&self, error: &str) -> Reply {
        if self.word == Health::Unhealthy {
            self.reply()
        } else {
            self.with_problems(Health::Unhealthy, error)
        }
    }

    fn with_problems(&self, word: Health, last: &str) -> Reply {
        let problems = self.problems.iter().map(|problem| problem.text.as_str());
        let parts: Vec<&str> = problems.chain([last]).filter(|part| !part.is_empty()).collect();
        Reply::Health(word, text::one_line(&parts.join("; ")))
    }
}

/// Returns the verdict after a linearizable read, which shows that a majority answers now.
pub(crate) async fn health(
    is_client: bool,
    get: impl AsyncFnOnce(Bytes, Read) -> Result<Option<Versioned>, Error>,
    status: impl AsyncFnOnce() -> Result<Status, Error>,
) -> Reply {
    let read = get(Bytes::new(), Read::Linearizable).await.err();
    // A client may not be allowed to read that key. A node that has no majority ends its
    // connection.
    let obstacle = read.filter(|error| !is_client || error.is_retryable());
    let why = |error: Error| Failed::from(error).why;
    match (status().await.map(|status| Verdict::of(&status)), obstacle) {
        (Ok(verdict), None) => verdict.reply(),
        (Ok(verdict), Some(error)) => verdict.reply_after(&why(error)),
        (Err(error), _) => Reply::Health(Health::Unhealthy, why(error)),
    }
}

#[cfg(test)]
mod tests {
    use diskeyval_proto::internal::fixtures::node;
    use diskeyval_proto::{RaftRole, Refusal};

    use super::*;

    fn verdict(status: &Status) -> String {
        Verdict::of(status).reply().to_string()
    }

    #[test]
    fn the_first_word_says_whether_the_cluster_serves_and_whether_all_is_well() {
        let mut status = node(1);
        assert_eq!(
            verdict(&status),
            "healthy: node-1 leads in term 7, the cluster tolerates 1 failure, and nothing is \
             wrong"
        );
        status.members[1].lag = Some(1200);
        assert_eq!(
            verdict(&status),
            "degraded: node-2 lacks 1200 entries; node-1 leads in term 7, and the cluster \
             tolerates no failure"
        );
        status.members[1].lag = Some(1_956_884_132_390_600);
        assert!(
            verdict(&status)
                .starts_with("degraded: node-2 has not copied the data of the cluster yet; ")
        );
        status.members[1].linked = false;
        assert!(
            verdict(&status).starts_with("degraded: node-1 receives nothing from node-2"),
            "{}",
            verdict(&status)
        );
        (status.leader, status.role) = (None, RaftRole::Follower);
        assert!(verdict(&status).starts_with("unhealthy: no leader"), "{}", verdict(&status));
        assert!(!verdict(&status).contains("tolerates"), "{}", verdict(&status));
    }

    #[test]
    fn one_machine_or_zone_with_all_voters_is_named_and_changes_no_verdict() {
        let mut status = node(1);
        status
            .members
            .iter_mut()
            .for_each(|one| (one.machine, one.zone) = (Some("m".into()), Some("z".into())));
        let expected = |place: &str| {
            verdict(&node(1)).replace(", the", &format!(", all voters are {place}, the"))
        };
        assert_eq!(verdict(&status), expected("on the machine m in the zone z"));
        status.members[2].machine = Some("other".into());
        assert!(
            verdict(&status).starts_with("degraded: the machine m has 2 of 3 voters"),
            "{}",
            verdict(&status)
        );
        status.members[1].machine = Some("third".into());
        assert_eq!(verdict(&status), expected("in the zone z"));
        status.members[2].zone = None;
        assert_eq!(verdict(&status), verdict(&node(1)));
    }

    #[test]
    fn an_observer_is_healthy_without_links_and_promises_no_tolerance() {
        let mut status = node(2);
        (status.standing, status.members[2].linked) = (Standing::Observer, false);
        let facts = "node-1 leads in term 7, this observer sends remote clients to the members";
        assert_eq!(verdict(&status), format!("healthy: {facts}, and nothing is wrong"));
    }

    #[test]
    fn a_failed_read_comes_after_the_problems_that_may_have_caused_it() {
        let mut status = node(2);
        status.trouble = Some("its disk hangs".into());
        let get = async |_, _| Err(Refusal::NoQuorum { why: "no answer".into() }.into());
        let answer = crate::api::handle::wait(health(false, get, async || Ok(status)));
        assert_eq!(answer.to_string(), "unhealthy: node-2: its disk hangs; no quorum: no answer");
    }
}
