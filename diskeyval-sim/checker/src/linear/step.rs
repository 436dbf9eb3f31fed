//! Operations on one register, reduced to what the search needs.

use std::collections::BTreeMap;

use crate::history::{Action, Effect, Operation, Outcome};

/// The content of the register: a number for each value that occurs.
pub(crate) type Value = u32;

/// The register is empty, as at the beginning.
pub(super) const ABSENT: Value = 0;

/// Represents every value that no operation requires. The search need not distinguish them.
pub(super) const JUNK: Value = 1;

/// Assigns numbers to values.
#[derive(Default)]
pub(crate) struct Values<'h>(BTreeMap<&'h str, Value>);

impl<'h> Values<'h> {
    fn number(&mut self, value: Option<&'h str>) -> Value {
        let next = Value::try_from(self.0.len()).expect("fewer than 2^32 values") + JUNK + 1;
        value.map_or(ABSENT, |value| *self.0.entry(value).or_insert(next))
    }
}

/// An operation that must, or may, be placed in the order.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Step {
    pub(super) call: u64,
    /// The maximum if it was never answered.
    pub(super) returned: u64,
    /// Whether it must be placed. If not, it may be left out.
    pub(super) must: bool,
    pub(super) kind: Kind,
}

/// What it requires of the register, and what it changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kind {
    /// It found this.
    Read(Value),
    /// It writes this.
    Set(Value),
    /// It deletes the value. `found`: whether there was one, or `None` if that is unknown.
    Delete { found: Option<bool> },
    /// It writes `value` if it finds `expect`. `swapped`: whether it did, or `None` if that is
    /// unknown.
    Cas { expect: Value, value: Value, swapped: Option<bool> },
}

impl Step {
    /// Returns the step of an operation; `None` if it has no influence on any other.
    pub(crate) fn of<'h>(operation: &'h Operation, values: &mut Values<'h>) -> Option<Step> {
        let kind = match &operation.action {
            Action::Set { value, .. } => Kind::Set(values.number(Some(value))),
            Action::Get { outcome: Outcome::Ok(read) } => {
                Kind::Read(values.number(read.as_deref()))
            }
            Action::Get { .. } => return None,
            Action::Delete { outcome } => Kind::Delete { found: told(outcome) },
            Action::CompareAndSet { expect, value, outcome } => Kind::Cas {
                expect: values.number(expect.as_deref()),
                value: values.number(value.as_deref()),
                swapped: told(outcome),
            },
        };
        let (call, end) = (operation.call, u64::MAX);
        match operation.outcome() {
            Outcome::Ok(()) => {
                let returned = operation.returned.unwrap_or(end).max(call);
                Some(Step { call, returned, must: true, kind })
            }
            Outcome::Unknown => Some(Step { call, returned: end, must: false, kind }),
            Outcome::Refused => None,
        }
    }

    /// Returns the step without what it observed; `None` if nothing remains.
    pub(crate) fn blind(self, operation: &Operation) -> Option<Step> {
        let kind = match self.kind {
            _ if operation.effect() == Effect::None => return None,
            Kind::Cas { value, swapped: Some(_), .. } => Kind::Set(value),
            Kind::Delete { .. } => Kind::Delete { found: None },
            kind => kind,
        };
        Some(Step { kind, ..self })
    }

    /// Returns what is known of it before its answer. `None` for an operation that turns out to
    /// change nothing.
    pub(super) fn pending(self) -> Option<Step> {
        let kind = match self.kind {
            kind if kind.is_pure() => return None,
            Kind::Delete { .. } => Kind::Delete { found: None },
            Kind::Cas { expect, value, .. } => Kind::Cas { expect, value, swapped: None },
            kind => kind,
        };
        Some(Step { kind, returned: u64::MAX, must: false, ..self })
    }
}

fn told(outcome: &Outcome<bool>) -> Option<bool> {
    if let Outcome::Ok(told) = outcome { Some(*told) } else { None }
}

impl Kind {
    /// Returns the content of the register after it; `None` if its answer is impossible in this
    /// state.
    pub(super) fn apply(self, state: Value) -> Option<Value> {
        match self {
            Kind::Read(found) => (found == state).then_some(state),
            Kind::Set(value) => Some(value),
            Kind::Delete { found: None } => Some(ABSENT),
            Kind::Delete { found: Some(found) } => (found == (state != ABSENT)).then_some(ABSENT),
            Kind::Cas { expect, value, swapped } => match (expect == state, swapped) {
                (true, None | Some(true)) => Some(value),
                (false, None | Some(false)) => Some(state),
                _ => None,
            },
        }
    }

    /// Returns whether it only observes the register, and never changes it.
    pub(super) fn is_pure(self) -> bool {
        matches!(
            self,
            Kind::Read(_)
                | Kind::Delete { found: Some(false) }
                | Kind::Cas { swapped: Some(false), .. }
        )
    }

    /// Returns whether it requires that the register holds any value *but* one.
    pub(super) fn is_averse(self) -> bool {
        matches!(self, Kind::Delete { found: Some(true) } | Kind::Cas { swapped: Some(false), .. })
    }

    /// Returns what it writes if it changes the register.
    pub(super) fn target(self) -> Option<Value> {
        match self {
            kind if kind.is_pure() => None,
            Kind::Set(value) | Kind::Cas { value, .. } => Some(value),
            Kind::Delete { .. } => Some(ABSENT),
            Kind::Read(_) => None,
        }
    }

    /// Returns the only value that it can have found.
    pub(super) fn wants(self) -> Option<Value> {
        match self {
            Kind::Read(found) => Some(found),
            Kind::Delete { found: Some(false) } => Some(ABSENT),
            Kind::Cas { expect, swapped: Some(true), .. } => Some(expect),
            _ => None,
        }
    }

    /// Returns the value on which its result may depend.
    pub(super) fn names(self) -> Option<Value> {
        match self {
            Kind::Read(value) | Kind::Cas { expect: value, .. } => Some(value),
            Kind::Delete { found: Some(_) } => Some(ABSENT),
            Kind::Delete { found: None } | Kind::Set(_) => None,
        }
    }
}
