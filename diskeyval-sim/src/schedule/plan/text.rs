//! Schedule files: a plan as text, with one line for each fault and request.
//!
//! ```text
//! diskeyval schedule 2
//! nodes 3
//! at 1.5s client 1 asks n2 set k0 within 2s
//! at 2250ms crash leader for 300ms
//! ```
//!
//! `docs/internals/schedules.md` explains every line.

use core::fmt::{self, Write as _};
use core::time::Duration;

use diskeyval_proto::internal::SmallSort;

use super::extra::{Return, Scenario};
use super::{
    Action, Ask, ExtraSetting, Habits, Injection, Plan, Request, Reshape, Rest, Setting, Step,
    Target, What, version1,
};
use crate::schedule::variants::Discovery;

/// The first line of a schedule file.
const HEAD: &str = "diskeyval schedule 2";

/// The parameter that a line has without its name, before the duration.
pub(super) const NODE: &str = "node";

/// A schedule has a syntax error or contradicts itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ParseError {
    /// The number of the line, from 1; 0 if the error is about the schedule as a whole.
    pub line: usize,
    /// What is wrong, and how to correct it.
    pub why: String,
}

impl fmt::Display for ParseError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.line {
            0 => f.write_str(&self.why),
            line => write!(f, "line {line}: {}", self.why),
        }
    }
}

impl std::error::Error for ParseError {}

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{HEAD}")?;
        write!(f, "{}", self.setting)?;
        self.steps.iter().try_for_each(|step| writeln!(f, "{step}"))
    }
}

/// Prints the schedule, so that [`Plan::parse`] can read what a failed property test shows.
impl fmt::Debug for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

/// Prints its line of a schedule.
impl fmt::Debug for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl fmt::Display for Setting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let span = |(from, to): (Duration, Duration)| format!("{} {}", Span(from), Span(to));
        writeln!(f, "noise {}", self.noise)?;
        let Habits { applies_later, no_events, all_upgrade, priorities, is_new } = self.habits;
        let flags = [
            (self.exact, "exact"),
            (self.programs, "programs"),
            (applies_later, "applies-later"),
            (no_events, "no-events"),
            (all_upgrade, "all-upgrade"),
            (is_new, "new-cluster"),
        ];
        flags.iter().filter(|(is_set, _)| *is_set).try_for_each(|(_, it)| writeln!(f, "{it}"))?;
        priorities.iter().try_for_each(|first| writeln!(f, "priorities {first}"))?;
        writeln!(f, "nodes {}", self.nodes)?;
        writeln!(f, "hostile {}", Span(self.hostile))?;
        write!(f, "core")?;
        self.core.iter().try_for_each(|node| write!(f, " n{}", node + 1))?;
        writeln!(f, "\nrest {}", rest_name(self.rest))?;
        writeln!(f, "steady {}", if self.steady { "yes" } else { "no" })?;
        writeln!(f, "election-timeout {}", Span(self.election_timeout))?;
        writeln!(f, "heartbeat {}", Span(self.heartbeat))?;
        writeln!(f, "delay {}", span(self.delay))?;
        writeln!(f, "torn {}", self.torn)?;
        writeln!(f, "disk {}", span(self.disk))?;
        writeln!(f, "buffer {}", self.buffer)?;
        writeln!(f, "log-bytes {}", self.log_bytes)?;
        writeln!(f, "compact-every {}", self.compact_every)?;
        self.late
            .iter()
            .try_for_each(|(node, at)| writeln!(f, "late n{} {}", node + 1, Span(*at)))?;
        if self.doomed {
            writeln!(f, "doomed")?;
        }
        if let Some(Reshape { spare, least, twin }) = self.reshape {
            writeln!(f, "reshape {spare} {least}{}", if twin { " twin" } else { "" })?;
        }
        if self.lease {
            writeln!(f, "lease")?;
        }
        if self.memory {
            writeln!(f, "memory")?;
        }
        if self.ruin { writeln!(f, "ruin") } else { Ok(()) }
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.what {
            setting @ What::Setting(_) => setting.fmt(f),
            what => write!(f, "at {} {what}", Span(self.at)),
        }
    }
}

impl fmt::Display for What {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            What::Setting(setting) => {
                f.write_str(setting.name())?;
                setting.parameters().iter().try_for_each(|word| write!(f, " {word}"))
            }
            What::Ask(ask) => {
                let (verb, size) = verb(ask.request);
                write!(f, "client {} asks n{} {verb} k{}", ask.client, ask.node + 1, ask.key)?;
                if let Some(size) = size {
                    write!(f, " of {size}")?;
                }
                write!(f, " within {}", Span(ask.budget))
            }
            What::Fault(Injection { action, lasting }) => {
                f.write_str(action.name())?;
                let mut words = &action.parameters()[..];
                if let [name, node, rest @ ..] = words
                    && name == NODE
                {
                    write!(f, " {node}")?;
                    words = rest;
                }
                write!(f, " for {}", Span(*lasting))?;
                words.iter().try_for_each(|word| write!(f, " {word}"))
            }
        }
    }
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Target::Node(node) => write!(f, "n{}", node + 1),
            Target::Leader => f.write_str("leader"),
            Target::Candidate => f.write_str("candidate"),
            Target::Follower => f.write_str("follower"),
        }
    }
}

fn rest_name(rest: Rest) -> &'static str {
    match rest {
        Rest::Fine => "fine",
        Rest::Dead => "dead",
        Rest::CutOff => "cut-off",
        Rest::Deaf => "deaf",
        Rest::Mute => "mute",
        Rest::Flapping => "flapping",
    }
}

fn verb(request: Request) -> (&'static str, Option<usize>) {
    match request {
        Request::Get => ("get", None),
        Request::GetLease => ("get-lease", None),
        Request::GetLocal => ("get-local", None),
        Request::Scan => ("scan", None),
        Request::Backup => ("backup", None),
        Request::Watch => ("watch", None),
        Request::WatchAll => ("watch-all", None),
        Request::Set => ("set", None),
        Request::SetLarge(size) => ("set-large", Some(size)),
        Request::Delete => ("delete", None),
        Request::Create => ("create", None),
        Request::Swap => ("swap", None),
        Request::SwapRevision => ("swap-revision", None),
        Request::Add => ("add", None),
        Request::Batch => ("batch", None),
        Request::Append => ("append", None),
        Request::AppendAndGet => ("append-and-get", None),
        Request::SetExpiring => ("set-expiring", None),
        Request::Lease => ("lease", None),
        Request::EndLease => ("end-lease", None),
    }
}

/// Prints a duration in the largest unit that represents it exactly.
struct Span(Duration);

impl fmt::Display for Span {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let nanos = self.0.as_nanos();
        let units = [(1_000_000_000, "s"), (1_000_000, "ms"), (1_000, "us"), (1, "ns")];
        let (size, unit) =
            units.into_iter().find(|(size, _)| nanos.is_multiple_of(*size)).unwrap_or((1, "ns"));
        write!(f, "{}{unit}", nanos / size)
    }
}

/// Formats a duration so that [`parse_span`] returns the same.
pub fn write_span(span: Duration) -> String {
    Span(span).to_string()
}

/// Parses a duration: `2s`, `1.5s`, `300ms`, `20us`, `7ns`, `5m`, `1h`.
///
/// # Errors
/// A message that shows the expected format.
pub fn parse_span(text: &str) -> Result<Duration, String> {
    // Simulated time counts nanoseconds in 64 bits.
    let span =
        humantime::parse_duration(text).ok().filter(|span| u64::try_from(span.as_nanos()).is_ok());
    span.ok_or_else(|| format!("{text:?} is no span of time: say 2s, 1.5s, 300ms, 20us, 5m or 1h"))
}

impl Plan {
    /// Parses a schedule. Skips empty lines and lines that begin with `#`.
    ///
    /// # Errors
    /// [`ParseError`] names the line.
    pub fn parse(text: &str) -> Result<Plan, ParseError> {
        let mut lines = text.lines().enumerate().map(|(at, line)| (at + 1, line.trim()));
        let mut lines =
            lines.by_ref().filter(|(_, line)| !line.is_empty() && !line.starts_with('#'));
        let is_version_1 = match lines.next() {
            Some((_, HEAD)) => false,
            Some((_, version1::HEAD)) => true,
            Some((line, _)) => {
                return Err(ParseError {
                    line,
                    why: format!("a schedule begins with the line `{HEAD}`"),
                });
            }
            None => {
                let why =
                    format!("there is nothing in it, and a schedule begins with the line `{HEAD}`");
                return Err(ParseError { line: 0, why });
            }
        };
        let mut plan = Plan { setting: Setting::plain(3), steps: Vec::new() };
        let (mut core, mut later, mut steps) = (None, Vec::new(), Vec::new());
        for (line, words) in lines {
            let words: Vec<&str> = words.split_whitespace().collect();
            let read = match words.as_slice() {
                ["at", at, rest @ ..] => {
                    // A fault of version 1 depends on settings, which may follow it.
                    later.push((line, *at, rest.to_vec()));
                    Ok(())
                }
                ["core", nodes @ ..] => nodes
                    .iter()
                    .map(|node| read_node(node))
                    .collect::<Result<_, _>>()
                    .map(|nodes| core = Some(nodes)),
                words => match words
                    .split_first()
                    .and_then(|(name, rest)| ExtraSetting::parse(name, rest))
                {
                    Some(extra) => extra.map(|extra| steps.push((line, extra.step()))),
                    None => read_setting(&mut plan.setting, words),
                },
            };
            read.map_err(|why| ParseError { line, why })?;
        }
        if is_version_1 {
            version1::convert_noise(&mut plan.setting);
        }
        for (line, at, words) in later {
            let what = match words[..] {
                ["client", ..] => read_ask(&words).map(What::Ask),
                _ if is_version_1 => version1::read_fault(&words, &plan.setting).map(What::Fault),
                _ => read_fault(&words).map(What::Fault),
            };
            let step = parse_span(at).and_then(|at| Ok(Step { at, what: what? }));
            steps.push((line, step.map_err(|why| ParseError { line, why })?));
        }
        // The number of nodes is not checked yet.
        let all = 0..plan.setting.nodes.min(diskeyval_core::MAX_MEMBERS);
        plan.setting.core = core.unwrap_or_else(|| all.collect());
        steps.small_sort_by_key(|(line, step)| (step.at, *line));
        plan.steps = steps.into_iter().map(|(_, step)| step).collect();
        let whole = |why| ParseError { line: 0, why };
        plan.check().map_err(whole)?;
        plan.simplify_fallbacks();
        Ok(plan)
    }

    /// Checks whether the plan can be run.
    ///
    /// # Errors
    /// A message that says what is impossible.
    pub fn check(&self) -> Result<(), String> {
        self.setting.check()?;
        self.check_discovery()?;
        self.check_returns()?;
        self.check_nodes()
    }

    fn check_discovery(&self) -> Result<(), String> {
        let Some(discovery) = Discovery::of(self) else { return Ok(()) };
        let Setting { reshape, doomed, ruin, late, memory, election_timeout, .. } = &self.setting;
        if reshape.is_some() || *doomed || *ruin || !late.is_empty() {
            return Err("`reshape`, `doomed`, `ruin` and `late` need fixed peers: leave them \
                        out, or `discovery`"
                .into());
        }
        if *election_timeout > Duration::from_millis(500) {
            return Err("with `discovery`, the election timeout is at most 500ms".into());
        }
        let runs_all_the_time =
            self.setting.programs || !Plan::outside_clients(&self.steps).is_empty();
        if runs_all_the_time && discovery.scenario.may_found_twice(*memory) {
            let name = discovery.scenario.name();
            return Err(format!(
                "`{name}` may have two clusters: leave out programs, and clients from {} on",
                super::OUTSIDE
            ));
        }
        Ok(())
    }

    fn check_returns(&self) -> Result<(), String> {
        let Some(case) = ExtraSetting::returns(&self.steps) else { return Ok(()) };
        let scenario = Discovery::of(self).map(|discovery| discovery.scenario);
        let has_its_nodes = match case {
            Return::Observers => scenario == Some(Scenario::Init),
            _ => scenario.is_none() && self.setting.nodes == 3,
        };
        let has_backups = ExtraSetting::all_of(&self.steps)
            .any(|setting| setting == ExtraSetting::Init { backups: true });
        if has_its_nodes && has_backups && !self.setting.memory {
            return Ok(());
        }
        Err("`returns` needs disks, `init backups yes`, and three nodes with fixed peers; the case \
             `observers` needs discovery with the scenario `init`"
            .into())
    }

    fn check_nodes(&self) -> Result<(), String> {
        for step in &self.steps {
            let named = match step.what {
                What::Ask(ref ask) => vec![Target::Node(ask.node)],
                What::Fault(Injection { action, .. }) => {
                    action.checked()?.victims_mut().iter().map(|victim| victim.target).collect()
                }
                What::Setting(_) => Vec::new(),
            };
            if named
                .iter()
                .any(|target| matches!(target, Target::Node(node) if *node >= self.setting.nodes))
            {
                let nodes = self.setting.nodes;
                return Err(format!(
                    "`{step}` names a node that is none of the {nodes}: say n1 to n{nodes}"
                ));
            }
        }
        Ok(())
    }
}

pub(super) fn number<T: core::str::FromStr>(text: &str) -> Result<T, String> {
    text.parse().map_err(|_| format!("{text:?} is no number that fits here: say a whole one"))
}

pub(super) fn read_node(text: &str) -> Result<usize, String> {
    let place: Option<usize> = text.strip_prefix('n').and_then(|number| number.parse().ok());
    place
        .and_then(|place| place.checked_sub(1))
        .ok_or_else(|| format!("{text:?} is no node: say n1, n2, …"))
}

fn read_setting(setting: &mut Setting, words: &[&str]) -> Result<(), String> {
    match words {
        ["noise", value] => setting.noise = number(value)?,
        ["exact"] => setting.exact = true,
        ["programs"] => setting.programs = true,
        ["applies-later"] => setting.habits.applies_later = true,
        ["no-events"] => setting.habits.no_events = true,
        ["all-upgrade"] => setting.habits.all_upgrade = true,
        ["new-cluster"] => setting.habits.is_new = true,
        ["priorities", first @ ("0" | "1" | "2")] => {
            setting.habits.priorities = Some(number(first)?)
        }
        ["nodes", value] => setting.nodes = number(value)?,
        ["hostile", value] => setting.hostile = parse_span(value)?,
        ["rest", value] => {
            let found = Rest::ALL.iter().find(|rest| rest_name(**rest) == *value);
            let names: Vec<&str> = Rest::ALL.iter().map(|rest| rest_name(*rest)).collect();
            let wrong = || format!("the rest cannot be {value:?}: say {}", names.join(", "));
            setting.rest = *found.ok_or_else(wrong)?;
        }
        ["steady", value @ ("yes" | "no")] => setting.steady = *value == "yes",
        ["election-timeout", value] => setting.election_timeout = parse_span(value)?,
        ["heartbeat", value] => setting.heartbeat = parse_span(value)?,
        ["delay", from, to] => setting.delay = (parse_span(from)?, parse_span(to)?),
        ["torn", value] => setting.torn = number(value)?,
        ["disk", from, to] => setting.disk = (parse_span(from)?, parse_span(to)?),
        ["buffer", value] => setting.buffer = number(value)?,
        ["log-bytes", value] => setting.log_bytes = number(value)?,
        ["late", node, at] => setting.late.push((read_node(node)?, parse_span(at)?)),
        ["compact-every", value] => setting.compact_every = number(value)?,
        ["reshape", spare, least, twin @ ..] if matches!(twin, [] | ["twin"]) => {
            let twin = !twin.is_empty();
            setting.reshape = Some(Reshape { spare: number(spare)?, least: number(least)?, twin });
        }
        ["doomed"] => setting.doomed = true,
        ["lease"] => setting.lease = true,
        ["memory"] => setting.memory = true,
        ["ruin"] => setting.ruin = true,
        other => {
            let line = other.join(" ");
            return Err(format!(
                "`{line}` is not understood: a line begins with `at`, or with the name of a \
                 setting"
            ));
        }
    }
    Ok(())
}

fn read_ask(words: &[&str]) -> Result<Ask, String> {
    let ["client", client, "asks", node, verb, key, rest @ ..] = words else {
        return Err(not_understood(words));
    };
    let (size, rest) = match rest {
        ["of", size, rest @ ..] => (Some(number(size)?), rest),
        rest => (None, rest),
    };
    let ["within", budget] = rest else {
        return Err("at the end of what a client asks stands how long it waits: `within 2s`".into());
    };
    let key = key.strip_prefix('k').ok_or_else(|| format!("{key:?} is no key: say k0, k1, …"))?;
    Ok(Ask {
        client: number(client)?,
        node: read_node(node)?,
        key: number(key)?,
        request: read_verb(verb, size)?,
        budget: parse_span(budget)?,
    })
}

/// Reads `NAME [NODE] for SPAN`, and further parameters by their names.
pub(super) fn read_fault(words: &[&str]) -> Result<Injection, String> {
    let Some((name, rest)) = words.split_first() else { return Err(not_understood(words)) };
    let Some((_, form)) = Action::FORMS.iter().find(|(known, _)| known == name) else {
        let names = Vec::from_iter(Action::FORMS.iter().map(|(name, _)| *name)).join(", ");
        return Err(format!("there is no fault {name:?}; the names are: {names}"));
    };
    let has_node = form.first() == Some(&NODE);
    let named = &form[usize::from(has_node)..];
    let (lasting, parameters) = match rest {
        [node, "for", lasting, rest @ ..] if has_node => (lasting, [&[NODE, node], rest].concat()),
        ["for", lasting, rest @ ..] if !has_node => (lasting, rest.to_vec()),
        _ => (&"", Vec::new()),
    };
    let names = parameters.iter().step_by(2);
    if lasting.is_empty() || parameters.len() != 2 * form.len() || !names.eq(form.iter()) {
        let node = if has_node { " n1" } else { "" };
        let named = String::from_iter(named.iter().map(|name| format!(" {name} …")));
        return Err(format!("the form of this fault is `{name}{node} for 1s{named}`"));
    }
    let action = Action::parse(name, &parameters).ok_or_else(|| not_understood(words))??;
    Ok(Injection { action, lasting: parse_span(lasting)? })
}

fn not_understood(words: &[&str]) -> String {
    format!(
        "`{}` is nothing that can be done: say `client 1 asks n2 get k0 within 2s`, or `crash n1 \
         for 1s`",
        words.join(" ")
    )
}

impl Target {
    pub(super) fn parse(text: &str) -> Result<Target, String> {
        match text {
            "leader" => Ok(Target::Leader),
            "candidate" => Ok(Target::Candidate),
            "follower" => Ok(Target::Follower),
            node => read_node(node).map(Target::Node),
        }
    }
}

fn read_verb(text: &str, size: Option<usize>) -> Result<Request, String> {
    let all = [
        Request::Get,
        Request::GetLease,
        Request::GetLocal,
        Request::Scan,
        Request::Backup,
        Request::Watch,
        Request::WatchAll,
        Request::Set,
        Request::Delete,
        Request::Create,
        Request::Swap,
        Request::SwapRevision,
        Request::Add,
        Request::Batch,
        Request::Append,
        Request::AppendAndGet,
        Request::SetExpiring,
        Request::Lease,
        Request::EndLease,
    ];
    match (text, size) {
        ("set-large", Some(size)) => Ok(Request::SetLarge(size)),
        (text, None) => {
            all.iter().copied().find(|request| verb(*request).0 == text).ok_or_else(|| {
                let verbs: Vec<&str> = all.iter().map(|request| verb(*request).0).collect();
                format!(
                    "nobody can ask {text:?}: say {}, or `set-large k0 of 1000`",
                    verbs.join(", ")
                )
            })
        }
        (text, Some(_)) => Err(format!("{text:?} has no size: only set-large has one")),
    }
}

impl Setting {
    /// Returns default settings for this many nodes, without anything special.
    pub fn plain(nodes: usize) -> Setting {
        Setting {
            noise: 0,
            exact: false,
            programs: false,
            habits: Habits::default(),
            nodes,
            hostile: Duration::from_secs(10),
            core: (0..nodes).collect(),
            rest: Rest::Fine,
            steady: false,
            election_timeout: Duration::from_millis(300),
            heartbeat: Duration::from_millis(50),
            delay: (Duration::from_micros(100), Duration::from_millis(2)),
            torn: 0,
            disk: (Duration::from_micros(50), Duration::from_millis(1)),
            buffer: 1 << 20,
            log_bytes: 1 << 30,
            compact_every: 1 << 20,
            late: Vec::new(),
            doomed: false,
            ruin: false,
            reshape: None,
            memory: false,
            lease: false,
        }
    }

    /// Checks whether a run with these settings is possible.
    ///
    /// # Errors
    /// A message that says what is impossible.
    pub fn check(&self) -> Result<(), String> {
        let nodes = self.nodes;
        if !(1..=diskeyval_core::MAX_MEMBERS).contains(&nodes) {
            return Err(format!(
                "{nodes} nodes are no cluster: take 1 to {}",
                diskeyval_core::MAX_MEMBERS
            ));
        }
        let mut core = self.core.clone();
        core.sort_unstable();
        core.dedup();
        if core.len() != self.core.len() || core.iter().any(|node| *node >= nodes) {
            return Err(format!("the core must name some of the {nodes} nodes, each once"));
        }
        if core.len() < nodes / 2 + 1 {
            let quorum = nodes / 2 + 1;
            return Err(format!(
                "a core of {} is no majority of {nodes}: name {quorum} at least",
                core.len()
            ));
        }
        let ordered =
            |(from, to): (Duration, Duration)| from <= to && to <= Duration::from_secs(60);
        if !ordered(self.delay) || !ordered(self.disk) {
            return Err("delay and disk are two spans, the shorter first, of at most 60s".into());
        }
        if let Some(Reshape { spare, least, twin }) = self.reshape
            && (spare + 2 * usize::from(twin) >= nodes
                || !(1..=self.founders()).contains(&least)
                || self.doomed
                || self.ruin)
        {
            return Err("the members change only where nothing is doomed or ruined, with one \
                        initial member at least, and as many as there must always be"
                .into());
        }
        if self.hostile > Duration::from_secs(24 * 3600) {
            return Err("a run is hostile for at most a day".into());
        }
        if self.torn > 1000 {
            return Err("of a thousand pieces, at most a thousand are torn".into());
        }
        if self.buffer < 4096 {
            return Err("a buffer has 4096 bytes at least".into());
        }
        if self.log_bytes < 1 << 16 {
            return Err("a log has 65536 bytes at least".into());
        }
        if !(1 << 16..=1 << 40).contains(&self.compact_every) {
            return Err("a snapshot is written after 65536 bytes of log at least, and 1 TiB at \
                        most"
                .into());
        }
        if self.memory && (self.doomed || self.ruin) {
            return Err("what is in memory cannot be lost by a majority (doomed), and has no \
                        disk to ruin"
                .into());
        }
        if self.late.iter().any(|(node, _)| *node >= nodes) {
            return Err(format!("only one of the {nodes} nodes can start late"));
        }
        if self.heartbeat * 3 > self.election_timeout || self.heartbeat < Duration::from_millis(1) {
            return Err(
                "a heartbeat is at least 1ms, and at most a third of the election timeout".into()
            );
        }
        Ok(())
    }
}

/// Writes a plan as a schedule file.
pub fn write(plan: &Plan) -> String {
    let mut text = String::new();
    write!(text, "{plan}").expect("a string takes it");
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schedule::draw::{FIRST_UNDER_LOAD, Wishes, plan_of};

    #[test]
    fn a_written_schedule_is_parsed_to_the_same_plan() {
        for seed in (0..50).flat_map(|seed| [seed, FIRST_UNDER_LOAD + seed]) {
            let plan = plan_of(seed, &Wishes::default());
            assert_eq!(Plan::parse(&write(&plan)).as_ref(), Ok(&plan), "seed {seed}");
        }
    }

    fn parse(lines: &str) -> Result<Plan, String> {
        Plan::parse(&format!("{HEAD}\n{lines}")).map_err(|misread| misread.to_string())
    }

    #[test]
    fn a_line_is_parsed_to_typed_parameters_and_written_again() {
        let lines = "catch-up bytes 500000 delay 40ms rate 4294967295 empty yes\nat 1s load \
                     leader/n3 for 2s rate 200 size 1000 keys 4\nat 1s partition for 1s group 11\n";
        let plan = parse(lines).expect("a schedule");
        let (delay, second) = (Duration::from_millis(40), Duration::from_secs(1));
        let steps = [
            ExtraSetting::CatchUp { bytes: 500_000, delay, rate: u32::MAX, empty: true }.step(),
            Action::Load { node: Target::Leader.or(2), rate: 200, size: 1000, keys: 4 }
                .at(second, second * 2),
            Action::Partition { group: super::super::Group(0b11) }.at(second, second),
        ];
        assert_eq!(plan.steps, steps);
        assert!(plan.to_string().ends_with(lines), "{plan}");
    }

    #[test]
    fn a_wrong_line_is_refused_with_what_is_expected() {
        for (line, expected) in [
            ("at 1s load n1 for 1s rate 0 size 1 keys 1", "`rate` is 1 to 10000"),
            ("at 1s load n1 for 1s size 1 rate 1 keys 1", "`load n1 for 1s rate … size … keys …`"),
            ("at 1s burst n1 keys 1", "`burst n1 for 1s keys …`"),
            ("at 1s partition n1 for 1s group 1", "`partition for 1s group …`"),
            ("at 1s burst n4 for 1s keys 1", "none of the 3"),
            ("at 1s far-link n1 for 1s delay 1ns rate 1000", "whole microseconds"),
            ("at 1s cut-link n1 for 1s to n65537", "none of the 3"),
            ("at 1s power-cut for 1s group 1 later 0s keeps some", "say any, none, all"),
            ("mass-expiry keys 1 more", "`keys …`"),
        ] {
            let why = parse(line).expect_err(line);
            assert!(why.contains(expected), "{line}: {why}");
        }
    }

    #[test]
    fn the_reference_of_schedules_has_every_name() {
        let reference = include_str!("../../../../docs/internals/schedules.md");
        for (name, _) in Action::FORMS.iter().chain(ExtraSetting::FORMS) {
            assert!(
                [' ', '`'].iter().any(|end| reference.contains(&format!("- `{name}{end}"))),
                "{name}"
            );
        }
    }

    #[test]
    fn spans_are_read_exactly() {
        let nanos = |text| parse_span(text).map(|span| span.as_nanos());
        assert_eq!(nanos("1.5s"), Ok(1_500_000_000));
        assert_eq!(nanos("0.000001s"), Ok(1_000));
        assert_eq!(nanos("300ms"), Ok(300_000_000));
        assert_eq!(
            ["1.5ms", "0.25us", "5m", "1h"].map(nanos),
            [1_500_000, 250, 300_000_000_000, 3_600_000_000_000].map(Ok)
        );
        for span in [Duration::ZERO, Duration::from_nanos(1_500), Duration::from_millis(90_001)] {
            assert_eq!(parse_span(&write_span(span)), Ok(span));
        }
        for wrong in
            ["", "5", "s", "-1s", "1.s2", "1.0000000001s", "99999999999999999999s", "1000years"]
        {
            assert!(nanos(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn a_damaged_schedule_is_refused_with_its_line() {
        let misread = |text: &str| Plan::parse(text).map_err(|misread| misread.line);
        assert_eq!(misread(""), Err(0));
        assert_eq!(misread("nonsense"), Err(1));
        let lines = |lines: &str| misread(&format!("{HEAD}\n{lines}"));
        assert!(lines("nodes 3").is_ok());
        assert_eq!(lines("nodes 0"), Err(0));
        assert_eq!(lines("nodes 9"), Err(0));
        assert_eq!(lines(&format!("nodes {}", usize::MAX)), Err(0));
        assert_eq!(lines("nodes 5\ncore n1 n2"), Err(0), "no majority");
        assert_eq!(lines("nodes 3\nat 1s crash n9 for 1s"), Err(0));
        assert_eq!(lines("\n# a word\nat 1s explode"), Err(4));
        assert_eq!(lines("at 1s client 1 asks n1 set k0"), Err(2));
        assert_eq!(lines("delay 2s 1s"), Err(0));
    }
}
