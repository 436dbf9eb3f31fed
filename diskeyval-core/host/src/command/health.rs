//! The verdict on a cluster, as one node sees it: `healthy`, `degraded` or `unhealthy`, and why.

use bytes::Bytes;
use diskeyval_proto::{Error, Finding, Part, Read, Standing, Status, Versioned, explain};

use super::text;

/// Returns what an operator should look into.
pub(crate) fn problems(status: &Status) -> Vec<String> {
    // Under load, a log is always a little ahead of another. The leader knows which members do not keep up.
    let is_problem = |finding: &Finding| {
        !matches!(
            finding,
            Finding::Led { .. }
                | Finding::NoLeader
                | Finding::Fine { .. }
                | Finding::Uncommitted { .. }
                | Finding::Lags { .. }
                | Finding::Applies { .. }
        )
    };
    let findings = explain(std::slice::from_ref(status)).findings.into_iter().filter(is_problem);
    let members = status.members.iter().filter(|member| member.linked && member.part != Part::Stranger);
    let lagging = members.filter_map(|member| match member.lag? {
        0 => None,
        1 => Some(format!("{} lacks 1 entry", member.node_id)),
        lag => Some(format!("{} lacks {lag} entries", member.node_id)),
    });
    findings.map(|finding| finding.to_string()).chain(lagging).collect()
}

/// Returns the verdict that a status allows.
pub(super) fn verdict(status: &Status) -> String {
    let problems = problems(status).join("; ");
    match &status.leader {
        Some(leader)
            if matches!(status.standing, Standing::Member | Standing::Learner | Standing::Observer) =>
        {
            let led = format!("{leader} leads in term {}", status.term);
            match problems.is_empty() {
                true => format!("healthy: {led}, and nothing is wrong"),
                false => format!("degraded: {problems}; {led}"),
            }
        }
        _ => format!("unhealthy: {}", explain(std::slice::from_ref(status))),
    }
}

/// Returns the verdict after a linearizable read, which shows that a majority answers now.
pub(crate) async fn health(
    is_client: bool,
    get: impl AsyncFnOnce(Bytes, Read) -> Result<Option<Versioned>, Error>,
    status: impl AsyncFnOnce() -> Result<Status, Error>,
) -> String {
    let read = get(Bytes::new(), Read::Linearizable).await.err();
    // A client may not be allowed to read that key. A node that has no majority ends its connection.
    let obstacle = read.filter(|error| !is_client || error.is_retryable());
    let verdict = match (status().await.map(|status| verdict(&status)), obstacle) {
        (Ok(verdict), None) => verdict,
        (Ok(verdict), Some(_)) if verdict.starts_with("unhealthy") => verdict,
        // The node of a client is too old to tell.
        (Err(error), None) if is_client && !error.is_retryable() => error.to_string(),
        (Err(error), _) | (_, Some(error)) => {
            format!("unhealthy: {}", error.to_string().trim_start_matches("refused: "))
        }
    };
    text::one_line(&verdict)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_word_says_whether_the_cluster_serves_and_whether_all_is_well() {
        let mut status = diskeyval_proto::internal::fixtures::node(1);
        assert!(verdict(&status).starts_with("healthy: node-1 leads in term "), "{}", verdict(&status));
        status.members[1].lag = Some(1200);
        assert!(
            verdict(&status).starts_with("degraded: node-2 lacks 1200 entries; node-1 leads"),
            "{}",
            verdict(&status)
        );
        status.members[1].linked = false;
        assert!(
            verdict(&status).starts_with("degraded: node-1 receives nothing from node-2"),
            "{}",
            verdict(&status)
        );
        (status.leader, status.role) = (None, diskeyval_proto::RoleName::Follower);
        assert!(verdict(&status).starts_with("unhealthy: no leader"), "{}", verdict(&status));
    }
}
