//! Turns of an engine: everything that has arrived goes in, and effects come out.

use alloc::collections::VecDeque;

use crate::io::{Effect, Input};

/// What an engine does in a turn.
pub(crate) trait TakeTurns {
    /// Handles an input. This never fails: a protocol error of a peer results in an effect.
    fn take(&mut self, input: Input);

    /// Ends the turn. Returns the effects that were not taken yet.
    fn finish_turn(&mut self) -> &mut VecDeque<Effect>;
}

/// An open turn. Pass it everything that has arrived, then end it.
#[must_use = "a turn does nothing before it is ended"]
pub struct Turn<'e> {
    engine: &'e mut dyn TakeTurns,
}

/// The effects of a turn, to be performed in this order. Effects that are not taken here are
/// returned by the next turn.
#[must_use = "effects must be performed"]
pub struct Effects<'e> {
    effects: &'e mut VecDeque<Effect>,
}

impl<'e> Turn<'e> {
    pub(crate) fn of(engine: &'e mut dyn TakeTurns) -> Turn<'e> {
        Turn { engine }
    }

    /// Passes input to the engine. This never fails: a protocol error of a peer results in an
    /// effect.
    pub fn input(&mut self, input: Input) {
        self.engine.take(input);
    }

    /// Ends the turn and returns its effects.
    pub fn end(self) -> Effects<'e> {
        Effects { effects: self.engine.finish_turn() }
    }
}

impl Iterator for Effects<'_> {
    type Item = Effect;

    fn next(&mut self) -> Option<Effect> {
        self.effects.pop_front()
    }
}
