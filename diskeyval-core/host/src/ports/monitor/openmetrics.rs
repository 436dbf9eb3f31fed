//! Metrics as text for Prometheus.

use std::collections::BTreeMap;
use std::fmt::{Display, Write};

use diskeyval_proto::internal::{Age, BUCKETS, Measured, ProblemKind, StatusExt};
use diskeyval_proto::{MemberRole, Metrics, RaftRole, Standing, Status};

use crate::command::Verdict;

/// Returns status and counters of a node as
/// [OpenMetrics](https://prometheus.io/docs/specs/om/open_metrics_spec/) 1.0 text. Counters are
/// called `diskeyval_…_total`. Send it as
/// `application/openmetrics-text; version=1.0.0; charset=utf-8`.
pub fn openmetrics(status: &Status, metrics: &Metrics) -> String {
    text(status, metrics, Format::OpenMetrics)
}

/// Returns the same in the older format, which has no last line. So further metrics may follow.
pub(crate) fn prometheus(status: &Status, metrics: &Metrics) -> String {
    text(status, metrics, Format::Prometheus)
}

/// The counters that a remote client keeps.
const OF_CLIENTS: [&str; 10] = [
    "proposals_received",
    "proposal_timeouts",
    "proposals_committed",
    "read_barriers_requested",
    "read_barriers_failed",
    "writes_refused",
    "writes_unknown",
    "write_retries",
    "links_up",
    "links_down",
];

/// Returns the counters of a remote client in that format.
pub(crate) fn prometheus_of_client(is_connected: bool, metrics: &Metrics) -> String {
    let mut text = Text { format: Format::Prometheus, written: String::new() };
    for (name, help, value) in metrics.counters().filter(|(name, ..)| OF_CLIENTS.contains(name)) {
        text.counter(name, help, value);
    }
    text.gauge(
        "client_connected",
        "1 if a node serves this remote client.",
        [("", u8::from(is_connected))],
    );
    text.written
}

/// A text format.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Format {
    OpenMetrics,
    /// The older format, for clients that do not ask for the other one, such as `promtool`.
    Prometheus,
}

impl Format {
    pub(super) fn content_type(self) -> &'static str {
        match self {
            Format::OpenMetrics => "application/openmetrics-text; version=1.0.0; charset=utf-8",
            Format::Prometheus => "text/plain; version=0.0.4; charset=utf-8",
        }
    }
}

pub(super) fn text(status: &Status, metrics: &Metrics, format: Format) -> String {
    let mut text = Text { format, written: String::with_capacity(16 << 10) };
    for (name, help, value) in metrics.counters() {
        text.counter(name, help, value);
    }
    node(status, &mut text);
    text.gauge(
        "cluster_info",
        "1, with the id of the cluster. A new id means that the cluster was bootstrapped again, \
         recovered or restored.",
        status.cluster_id.map(|id| (label("cluster_id", &id), 1)),
    );
    verdict(status, &mut text);
    activity(status, &mut text);
    members(status, &mut text);
    certificates(status, &mut text);
    latencies(status, &mut text);
    if format == Format::OpenMetrics {
        text.line(format_args!("# EOF"));
    }
    text.written
}

/// Writes what a node knows of itself.
fn node(status: &Status, text: &mut Text) {
    let version = label("version", &env!("CARGO_PKG_VERSION"));
    text.gauge("build_version", "1, with the version of this node as a label.", [(version, 1)]);
    text.gauge(
        "start_time_seconds",
        "When this node has started, in seconds since 1970.",
        status
            .activity()
            .started_at
            .map(|at| ("", format!("{}.{:03}", at.as_secs(), at.subsec_millis()))),
    );
    let admitted =
        matches!(status.standing, Standing::Member | Standing::Learner | Standing::Observer);
    for (name, help, value) in [
        (
            "admitted",
            "1 if this node serves requests, as an admitted member or as an observer.",
            admitted,
        ),
        (
            "observer",
            "1 if this node serves through a member.",
            status.standing == Standing::Observer,
        ),
        ("voter", "1 if this node is an admitted voter.", status.standing == Standing::Member),
        ("leader", "1 if this node leads.", status.role == RaftRole::Leader),
        ("leader_known", "1 if this node knows a leader.", status.leader.is_some()),
        (
            "machine_trouble",
            "1 if the machine of this node has a problem.",
            status.trouble.is_some(),
        ),
    ] {
        text.gauge(name, help, [("", u8::from(value))]);
    }
    for (name, help, value) in [
        ("term", "Present term.", status.term.0),
        ("last_index", "Index of the last log entry.", status.last_index.0),
        ("commit_index", "Index of the last committed log entry.", status.commit_index.0),
        ("applied_index", "Index of the last applied log entry.", status.last_applied.0),
        (
            "released_index",
            "Index of the last log entry that a snapshot has replaced.",
            status.released_index.0,
        ),
    ] {
        text.gauge(name, help, [("", value)]);
    }
    text.gauge("keys", "Number of keys.", [("", status.keys)]);
    text.gauge("log_bytes", "Size of the log in bytes.", [("", status.log_bytes)]);
    text.gauge(
        "log_limit_bytes",
        "Size of the log at which writes are refused.",
        [("", status.log_limit)],
    );
    text.gauge(
        "state_bytes",
        "Size of the keys and values in bytes, as they count for the quota.",
        [("", status.state_bytes)],
    );
    text.gauge(
        "quota_bytes",
        "Quota of the cluster in bytes: the least one of the members.",
        status.quota().map(|(quota, _)| ("", quota)),
    );
    for (name, help, bytes) in [
        (
            "memory_model_bytes",
            "Memory that keys, log and history should take.",
            Some(status.model_bytes),
        ),
        (
            "memory_resident_bytes",
            "Resident memory of the process, without mapped files.",
            status.memory.map(|usage| usage.resident_bytes),
        ),
        (
            "memory_cgroup_bytes",
            "Memory of the cgroup, without the file cache.",
            status.memory.and_then(|usage| usage.cgroup_bytes),
        ),
        (
            "memory_available_bytes",
            "Memory that is left until the nearest limit.",
            status.memory.map(|usage| usage.available_bytes),
        ),
    ] {
        text.gauge(name, help, bytes.map(|bytes| ("", bytes)));
    }
}

/// Writes the figures of locks, watches, connections and the volume.
fn activity(status: &Status, text: &mut Text) {
    let activity = status.activity();
    text.gauge(
        "locks_held",
        "Number of locks that are held in the cluster.",
        [("", activity.locks)],
    );
    text.gauge(
        "lock_waiters",
        "Number of processes that wait for a lock in the cluster.",
        [("", activity.lock_waiters)],
    );
    let seconds = activity.longest_held.map(|since| {
        since
            .map(|since| status.age_of(since))
            .map_or(0, |(Age::About(age) | Age::Over(age))| age.as_secs())
    });
    text.gauge(
        "lock_longest_held_seconds",
        "The longest time for which a present holder has had its lock: of all locks, and of those \
         with waiters.",
        ["all", "contended"].map(|locks| label("locks", &locks)).into_iter().zip(seconds),
    );
    text.gauge("watches", "Number of watches that wait at this node.", [("", activity.watches)]);
    text.gauge(
        "connections",
        "Number of connected remote clients, observers and Redis clients.",
        ["client", "observer", "redis"]
            .map(|kind| label("kind", &kind))
            .into_iter()
            .zip(activity.connections),
    );
    text.gauge(
        "volume_bytes",
        "Size of the files of this node, and the free space beside them.",
        activity.volume_bytes.map(|bytes| ("", bytes)),
    );
}

/// Writes the problems that `health` lists. Each kind has a value, so that its series does not come
/// and go.
fn verdict(status: &Status, text: &mut Text) {
    let Verdict { problems, tolerated_failures, .. } = Verdict::of(status);
    let count =
        |kind: &ProblemKind| problems.iter().filter(|problem| problem.kind == *kind).count();
    text.gauge(
        "problems",
        "Number of problems of this kind that `health` lists.",
        ProblemKind::ALL.iter().map(|kind| (label("kind", &kind.name()), count(kind))),
    );
    text.gauge(
        "tolerated_failures",
        "Number of further voters that can fail before the cluster stops. Only on admitted \
         members.",
        tolerated_failures.map(|failures| ("", failures)),
    );
}

/// Writes what a node knows of the members, with itself.
fn members(status: &Status, text: &mut Text) {
    let members = || status.members.iter().filter(|member| member.part != MemberRole::Stranger);
    let label = |name: &dyn Display| label("member", name);
    text.gauge(
        "member_voter",
        "1 if the member votes, 0 if it is a learner.",
        members().map(|member| (label(&member.node_id), u8::from(member.part.votes()))),
    );
    text.gauge(
        "member_linked",
        "1 if this node is connected to the member. An observer lists only the member that it \
         uses.",
        members()
            .filter(|member| member.linked || status.standing != Standing::Observer)
            .map(|member| (label(&member.node_id), u8::from(member.linked))),
    );
    text.gauge(
        "member_disk_full",
        "1 if the disk of the member is full, or the member has too many files open.",
        members().map(|member| (label(&member.node_id), u8::from(member.disk_full))),
    );
    text.gauge(
        "member_quota_bytes",
        "Quota of the member in bytes, if it has reported one.",
        members().filter_map(|member| Some((label(&member.node_id), member.quota_bytes?))),
    );
    text.gauge(
        "member_lag",
        "Committed log entries that the member lacks. Only on the leader.",
        members().filter_map(|member| {
            let lag = status.commit_index.0.saturating_sub(member.matched?.0);
            Some((label(&member.node_id), lag))
        }),
    );
    text.gauge(
        "member_silent_seconds",
        "Time since the last answer of the member. Only on the leader.",
        members().filter_map(|member| {
            let heard = member.heard?;
            Some((
                label(&member.node_id),
                format!("{}.{:03}", heard.as_secs(), heard.subsec_millis()),
            ))
        }),
    );
    text.gauge(
        "member_round_trip_seconds",
        "The last round trip from this node to the member, with the time in queues.",
        members().filter_map(|member| {
            let time = member.round_trip?;
            Some((
                label(&member.node_id),
                format!("{}.{:06}", time.as_secs(), time.subsec_micros()),
            ))
        }),
    );
}

/// Writes when certificates expire. Several can have the same name, such as an old and a new CA:
/// the first to expire counts.
fn certificates(status: &Status, text: &mut Text) {
    let Some(known) = &status.certificates else { return };
    let own = [("own", &known.own)].into_iter();
    let ca = known.ca.iter().map(|one| ("ca", one));
    let peers = known.peers.iter().map(|one| ("peer", one));
    let redis = status.redis_certificates.iter().map(|one| ("redis", one));
    let clients = status.client_certificates.iter().map(|one| ("client", one));
    let mut first = BTreeMap::new();
    for (kind, one) in own.chain(ca).chain(peers).chain(redis).chain(clients) {
        let expiry = first.entry((kind, &one.name)).or_insert(one.not_after);
        *expiry = one.not_after.min(*expiry);
    }
    text.gauge(
        "certificate_expiry_timestamp_seconds",
        "When the certificate expires, or an intermediate that it needs, in seconds since 1970.",
        first.into_iter().map(|((kind, name), expiry)| {
            (format!("{},{}", label("kind", &kind), label("name", name)), expiry)
        }),
    );
}

/// Writes a histogram for each kind of request.
fn latencies(status: &Status, text: &mut Text) {
    let seconds = |micros: u64| {
        let fraction = format!("{:06}", micros % 1_000_000);
        format!("{}.{:0<1}", micros / 1_000_000, fraction.trim_end_matches('0'))
    };
    for (what, (counts, sum)) in
        Measured::ALL.map(Measured::name).into_iter().zip(status.latencies().histograms)
    {
        let (name, mut total) = (format!("diskeyval_{what}_duration_seconds"), 0);
        text.describe(
            &name,
            "histogram",
            &format!("Time from the arrival of each {what} to its answer."),
        );
        for (bound, count) in BUCKETS.map(seconds).into_iter().chain(["+Inf".into()]).zip(counts) {
            total += count;
            text.line(format_args!("{name}_bucket{{le=\"{bound}\"}} {total}"));
        }
        text.line(format_args!("{name}_count {total}\n{name}_sum {}", seconds(sum)));
    }
}

/// Returns a label with its escaped value.
fn label(name: &str, value: &dyn Display) -> String {
    let value = format!("{value}").replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n");
    format!("{name}=\"{value}\"")
}

struct Text {
    format: Format,
    written: String,
}

impl Text {
    fn counter(&mut self, name: &str, help: &str, value: u64) {
        // In the older format, the suffix belongs to the name.
        let family = match self.format {
            Format::OpenMetrics => format!("diskeyval_{name}"),
            Format::Prometheus => format!("diskeyval_{name}_total"),
        };
        self.describe(&family, "counter", help);
        self.line(format_args!("diskeyval_{name}_total {value}"));
    }

    /// Writes a gauge with a value for each set of labels. Without any, it is left out.
    fn gauge<L: AsRef<str>, V: Display>(
        &mut self,
        name: &str,
        help: &str,
        values: impl IntoIterator<Item = (L, V)>,
    ) {
        let name = format!("diskeyval_{name}");
        for (at, (labels, value)) in values.into_iter().enumerate() {
            if at == 0 {
                self.describe(&name, "gauge", help);
            }
            match labels.as_ref() {
                "" => self.line(format_args!("{name} {value}")),
                labels => self.line(format_args!("{name}{{{labels}}} {value}")),
            }
        }
    }

    /// Writes type, unit and description. No description has characters to escape.
    fn describe(&mut self, family: &str, kind: &str, help: &str) {
        self.line(format_args!("# TYPE {family} {kind}"));
        let units = ["bytes", "seconds"].into_iter();
        if let Some(unit) =
            units.filter(|_| self.format == Format::OpenMetrics).find(|unit| family.ends_with(unit))
        {
            self.line(format_args!("# UNIT {family} {unit}"));
        }
        self.line(format_args!("# HELP {family} {help}"));
    }

    fn line(&mut self, line: std::fmt::Arguments<'_>) {
        // Writing to a string cannot fail.
        let _ = writeln!(self.written, "{line}");
    }
}
