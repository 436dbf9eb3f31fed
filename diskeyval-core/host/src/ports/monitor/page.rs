//! The page for people. Everything that comes from names and errors is escaped.

use std::fmt::Display;

use bytesize::ByteSize;
use diskeyval_proto::internal::SmallSort;
use diskeyval_proto::internal::{Hosts, StatusExt};
use diskeyval_proto::{CertificateStatus, MemberRole, MemberStatus, Metrics, Standing, Status};

use crate::command::Verdict;

/// The page, with markers for its title, its content and the certificates. Its script loads the
/// page again and again, and draws curves from the counters in it.
const PAGE: &str = include_str!("page.html");

/// Returns the page of a node.
pub(super) fn page(status: &Status, metrics: &Metrics) -> String {
    let hosts = Hosts::of(status);
    let own = escape(&hosts.add_to(status.node_id.as_str()));
    let verdict = Verdict::of(status);
    let leader = status.leader.as_ref().map_or("No leader".into(), |leader| {
        format!("{} leads", escape(&hosts.add_to(leader.as_str())))
    });
    let tolerance = verdict.tolerance().map_or_default(|tolerance| format!(", and {tolerance}"));
    let observes = if status.standing == Standing::Observer {
        ", an observer: it serves through a member"
    } else {
        ""
    };
    let mut members: Vec<&MemberStatus> = status.replicas().collect();
    members.small_sort_by_key(|one| {
        (
            status.leader.as_ref() != Some(&one.node_id),
            !one.part.votes(),
            one.part == MemberRole::Stranger,
            one.host_name.as_ref().map(|host| (host.len(), host)),
        )
    });
    let members: String = members.into_iter().map(|member| self::member(status, member)).collect();
    let content = format!(
        "<main data-writes={writes} data-reads={reads}><p class=note>diskeyval node \
         {own}{observes}</p><h1 class={word}>{word}</h1><p>{leader} in term \
         {term}{tolerance}</p>{findings}<p>{keys}, {log} of \
         log</p>{quota}<h2>Replicas</h2><table><tr><th>Node<th>Role<th>Version<th>Lag</\
         tr>{members}</table></main>",
        writes = metrics.commits_applied,
        reads = metrics.read_barriers_requested,
        term = status.term,
        keys = if status.keys == 1 {
            "1 key".into()
        } else {
            format!("{} keys", grouped(status.keys as u64))
        },
        log = ByteSize(status.log_bytes as u64),
        word = verdict.word,
        findings = findings(&verdict),
        quota = quota(status),
    );
    fill(&own, &content, &certificates(status))
}

/// Returns the page of a node that does not answer.
pub(super) fn failure(why: &str) -> String {
    let content =
        format!("<main><h1>No answer</h1><ul class=findings><li>{}</ul></main>", escape(&why));
    fill("no answer", &content, "")
}

fn fill(title: &str, content: &str, certificates: &str) -> String {
    let (mut page, mut rest) = (String::with_capacity(2 * PAGE.len()), PAGE);
    // Only markers of the template are replaced, since names could contain one.
    for (marker, text) in
        [("{title}", title), ("{content}", content), ("{certificates}", certificates)]
    {
        let (before, after) = rest.split_once(marker).unwrap_or((rest, ""));
        page.push_str(before);
        page.push_str(text);
        rest = after;
    }
    page.push_str(rest);
    page
}

/// Lists the problems, or says that there is none.
fn findings(verdict: &Verdict) -> String {
    let problems: String =
        verdict.problems.iter().map(|problem| format!("<li>{}", escape(&problem.text))).collect();
    match problems.as_str() {
        "" => "<ul class=findings><li class=fine>nothing is wrong</ul>".into(),
        _ => format!("<ul class=findings>{problems}</ul>"),
    }
}

/// Shows how much of the quota the keys take, if there is one.
fn quota(status: &Status) -> String {
    let Some((quota, _)) = status.quota() else { return String::new() };
    let used = status.state_bytes;
    format!(
        "<p><label>The keys take {} of the quota of {}<meter value={used} max={quota} high={} \
         optimum=0></meter></label></p>",
        ByteSize(used as u64),
        ByteSize(quota as u64),
        quota / 5 * 4
    )
}

#[deny(clippy::wildcard_enum_match_arm, reason = "each variant needs a decision")]
fn member(status: &Status, member: &MemberStatus) -> String {
    let role = match member.part {
        _ if status.leader.as_ref() == Some(&member.node_id) => "leader",
        MemberRole::Voter => "voter",
        MemberRole::Incoming => "new voter",
        MemberRole::Outgoing => "leaving voter",
        MemberRole::Learner => "learner",
        MemberRole::Stranger => "observer",
        _ => "unknown",
    };
    let lag = match member
        .matched
        .map(|matched| status.commit_index.0.saturating_sub(matched.0))
        .or(member.lag)
    {
        None if member.part == MemberRole::Stranger => String::new(),
        None => "?".into(),
        Some(0) => "none".into(),
        Some(1) => "1 entry".into(),
        Some(lag) => format!("{} entries", grouped(lag)),
    };
    let mut troubles = Vec::new();
    // An observer connects to one member only.
    if !member.linked && status.standing != Standing::Observer {
        troubles.push("not connected".to_string());
    }
    troubles.extend(member.trouble.clone());
    if member.disk_full {
        troubles.push("disk full, or too many open files".into());
    }
    let troubles: String = troubles
        .iter()
        .map(|why| format!("<small class=trouble>{}</small>", escape(why)))
        .collect();
    let version = escape(&member.version.as_deref().unwrap_or("?"));
    let (id, address) = (escape(&member.node_id), escape(&member.address));
    let name = member.host_name.as_ref().map_or_else(
        || format!("<b>{id}</b>"),
        |host| format!("<b>{}</b><small>{id}</small>", escape(host)),
    );
    let zone =
        member.zone.as_ref().map_or_default(|zone| format!("<small>zone {}</small>", escape(zone)));
    format!(
        "<tr><td>{name}<small>{address}</small>{troubles}<td>{role}{zone}<td>{version}<td>{lag}</\
         tr>"
    )
}

fn certificates(status: &Status) -> String {
    let Some(known) = &status.certificates else { return String::new() };
    let own = [("this node", &known.own)].into_iter();
    let ca = known.ca.iter().map(|one| ("CA", one));
    let peers = known.peers.iter().map(|one| ("peer", one));
    let redis = status.redis_certificates.iter().map(|one| ("Redis port", one));
    let clients = status.client_certificates.iter().map(|one| ("remote client", one));
    let expiring = own
        .chain(ca)
        .chain(peers)
        .chain(redis)
        .chain(clients)
        .filter(|(_, one)| one.days_left < FOR_EVER_DAYS);
    let rows: String = expiring.map(|(kind, one)| certificate(kind, one)).collect();
    if rows.is_empty() {
        return rows;
    }
    format!("<h2>Certificates</h2><table><tr><th>Name<th>Of<th>Left</tr>{rows}</table>")
}

/// A certificate with so many days does not expire, as those of a secret.
const FOR_EVER_DAYS: i64 = 365_000;

/// The days from which a certificate should be renewed.
const RENEWAL_DAYS: i64 = 30;

fn certificate(kind: &str, one: &CertificateStatus) -> String {
    let left = match one.days_left {
        ..0 => "expired".into(),
        0 => "last day".into(),
        1 => "1 day".into(),
        days => format!("{} days", grouped(days.unsigned_abs())),
    };
    let class = if one.days_left < RENEWAL_DAYS { " class=trouble" } else { "" };
    let intermediate =
        one.intermediate.as_ref().map(|subject| format!(" (intermediate {subject})"));
    let name = escape(&format!("{}{}", one.name, intermediate.unwrap_or_default()));
    format!("<tr><td>{name}<td>{kind}<td{class}>{left}</tr>")
}

/// Returns a number with commas between thousands.
fn grouped(number: u64) -> String {
    let digits = number.to_string();
    let mut grouped = String::with_capacity(digits.len() + digits.len() / 3);
    for (at, digit) in digits.char_indices() {
        if at > 0 && (digits.len() - at).is_multiple_of(3) {
            grouped.push(',');
        }
        grouped.push(digit);
    }
    grouped
}

/// Returns text that a browser shows as it is, inside and outside of quotes.
fn escape(text: &dyn Display) -> String {
    html_escape::encode_quoted_attribute(&text.to_string()).into_owned()
}
