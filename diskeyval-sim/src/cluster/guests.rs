//! What a world runs and reports to, and does not own: the program, the checkers, the trace and the
//! recorders.

use crate::trace::notes::Note;
use crate::trace::observe::Checker;
use crate::trace::recorders::Recorders;
use crate::workload::program::Program;
use crate::workload::story::Story;

/// The program and the observers of a world. The explorer has guests that can be copied with their
/// world.
pub(crate) trait Guests {
    fn program(&self) -> &dyn Program;

    fn program_mut(&mut self) -> &mut dyn Program;

    fn for_each_checker(&mut self, call: &mut dyn FnMut(&mut dyn Checker));

    /// Returns the receiver of all events, if a trace is wanted.
    fn trace(&mut self) -> Option<&mut dyn FnMut(Note)> {
        None
    }

    fn recorders(&mut self) -> Option<&mut Recorders> {
        None
    }

    fn story(&mut self) -> Option<&mut Story> {
        None
    }

    fn end_invariants(&mut self) {}
}

/// What observes a run.
pub(crate) struct Watchers<'w> {
    pub(crate) checkers: Vec<&'w mut dyn Checker>,
    /// Receives a trace of the events, if one is wanted.
    pub(crate) notes: Option<Box<dyn FnMut(Note) + 'w>>,
    pub(crate) recorders: Option<&'w mut Recorders>,
    /// The checker of the store beside the program of a user.
    pub(crate) invariants: Option<&'w mut dyn Checker>,
    pub(crate) story: Option<&'w mut Story>,
}

impl<'w> Watchers<'w> {
    pub(crate) fn new(
        checkers: Vec<&'w mut dyn Checker>,
        notes: Option<Box<dyn FnMut(Note) + 'w>>,
    ) -> Watchers<'w> {
        Watchers { checkers, notes, recorders: None, invariants: None, story: None }
    }
}

/// The guests of an ordinary run.
impl Guests for (&mut dyn Program, Watchers<'_>) {
    fn program(&self) -> &dyn Program {
        self.0
    }

    fn program_mut(&mut self) -> &mut dyn Program {
        self.0
    }

    fn for_each_checker(&mut self, call: &mut dyn FnMut(&mut dyn Checker)) {
        self.1
            .invariants
            .iter_mut()
            .chain(&mut self.1.checkers)
            .for_each(|checker| call(&mut **checker));
        self.story().into_iter().for_each(|story| call(story));
    }

    fn story(&mut self) -> Option<&mut Story> {
        self.1.story.as_deref_mut()
    }

    fn end_invariants(&mut self) {
        self.1.invariants = None;
    }

    fn trace(&mut self) -> Option<&mut dyn FnMut(Note)> {
        Some(self.1.notes.as_mut()?)
    }

    fn recorders(&mut self) -> Option<&mut Recorders> {
        self.1.recorders.as_deref_mut()
    }
}
