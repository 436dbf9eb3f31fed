//! Collects the violations that checkers find.

use crate::trace::observe::{Rule, Violation};

/// Keeps the first violation of an enabled rule until it is taken.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Findings {
    off: Vec<Rule>,
    first: Option<Violation>,
}

impl Findings {
    /// Disables a rule.
    pub(crate) fn turn_off(&mut self, rule: Rule) {
        self.off.push(rule);
    }

    /// Records a violation. The message is formatted only if it is used.
    pub(crate) fn broken(&mut self, rule: Rule, what: impl FnOnce() -> String) {
        if self.first.is_none() && !self.off.contains(&rule) {
            self.first = Some(Violation::new(rule, what()));
        }
    }

    pub(crate) fn take(&mut self) -> Result<(), Violation> {
        match self.first.take() {
            Some(violation) => Err(violation),
            None => Ok(()),
        }
    }
}
