//! What is explored: a short run, the time in which moves are made, and their kinds.

use core::ops::Range;
use core::time::Duration;

use super::Move;
use crate::schedule::plan::Plan;
use crate::schedule::plan::extra::Scenario;
use crate::schedule::variants::Discovery;

/// A run to explore.
#[derive(Clone, Debug)]
pub struct Scope {
    pub(super) plan: Plan,
    pub(super) window: Range<Duration>,
    pub(super) kinds: Vec<Move>,
}

/// The ready-made scopes. Each is a schedule with a comment `# moves FROM UNTIL`.
const SCOPES: &[(&str, &str)] = &[
    ("election", include_str!("scopes/election.schedule")),
    ("leader-change", include_str!("scopes/leader-change.schedule")),
    ("failover", include_str!("scopes/failover.schedule")),
    ("membership", include_str!("scopes/membership.schedule")),
    ("lease-read", include_str!("scopes/lease-read.schedule")),
    ("follower-read", include_str!("scopes/follower-read.schedule")),
    ("follower-write", include_str!("scopes/follower-write.schedule")),
    ("expiring-lock", include_str!("scopes/expiring-lock.schedule")),
    ("moving-client", include_str!("scopes/moving-client.schedule")),
    ("upgrade", include_str!("scopes/upgrade.schedule")),
    ("reset-node", include_str!("scopes/reset-node.schedule")),
    ("snapshot", include_str!("scopes/snapshot.schedule")),
    ("discovery-founding", include_str!("scopes/discovery-founding.schedule")),
    ("discovery-in-memory", include_str!("scopes/discovery-in-memory.schedule")),
    ("discovery-replacing", include_str!("scopes/discovery-replacing.schedule")),
];

impl Scope {
    /// Returns a scope that makes moves of all kinds in a part of the fault phase of a plan. The
    /// plan is run [exactly](crate::plan::Setting::exact).
    ///
    /// # Errors
    /// A message that says what is impossible.
    pub fn new(mut plan: Plan, window: Range<Duration>) -> Result<Scope, String> {
        plan.check()?;
        if plan.setting.programs {
            return Err("programs on the nodes cannot be explored: leave out `programs`".into());
        }
        if Discovery::of(&plan).is_some_and(|it| it.scenario != Scenario::Steady || it.after > 0) {
            return Err("a platform that reacts cannot be explored: use `scenario steady` and \
                        `after 0`"
                .into());
        }
        if plan.forgets() {
            return Err("no rule holds after `put-back`, so there is nothing to explore: leave \
                        it out"
                .into());
        }
        if window.is_empty() || window.end > plan.setting.hostile {
            let (Range { start, end }, hostile) = (window, plan.setting.hostile);
            return Err(format!(
                "{start:?} to {end:?} is no time for moves: use a part of the fault phase, which \
                 lasts {hostile:?}"
            ));
        }
        plan.setting.exact = true;
        Ok(Scope { plan, window, kinds: Move::ALL.to_vec() })
    }

    /// Parses a schedule. A comment such as `# moves 100ms 300ms` names the time for moves; without
    /// one, that is the whole fault phase.
    ///
    /// # Errors
    /// A message that says what is wrong.
    pub fn parse(text: &str) -> Result<Scope, String> {
        let plan = Plan::parse(text).map_err(|misread| misread.to_string())?;
        let words = text.lines().map(|line| line.split_whitespace().collect::<Vec<_>>());
        let mut window = Duration::ZERO..plan.setting.hostile;
        for words in words {
            if let ["#", "moves", from, until] = words[..] {
                window = crate::schedule::plan::text::parse_span(from)?
                    ..crate::schedule::plan::text::parse_span(until)?;
            }
        }
        Scope::new(plan, window)
    }

    /// Returns the names of the ready-made scopes.
    pub fn names() -> impl Iterator<Item = &'static str> {
        SCOPES.iter().map(|(name, _)| *name)
    }

    /// Returns a ready-made scope.
    pub fn named(name: &str) -> Option<Scope> {
        let (_, text) = SCOPES.iter().find(|(other, _)| *other == name)?;
        Some(Scope::parse(text).expect("tests parse each scope"))
    }

    /// Makes only moves of these kinds.
    #[must_use]
    pub fn with_moves(self, kinds: impl IntoIterator<Item = Move>) -> Scope {
        Scope { kinds: kinds.into_iter().collect(), ..self }
    }
}
