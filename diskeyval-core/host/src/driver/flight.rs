//! The flight recorder of a running node. It notes the messages of a turn after they have left and
//! the program has its answers, since no request should wait for that.

use diskeyval_proto::internal::FlightRecorderExt;
use diskeyval_proto::record::{FlightRecorder, Recorder};
use diskeyval_proto::{Effect, Input};

#[derive(Debug)]
pub(super) struct Flight {
    recorder: FlightRecorder,
    /// The bytes of this turn that are not noted yet, in order.
    backlog: Vec<Traffic>,
}

#[derive(Debug)]
enum Traffic {
    In(Input),
    Out(Effect),
}

impl Flight {
    pub(super) fn new(recorder: FlightRecorder) -> Flight {
        Flight { recorder, backlog: Vec::new() }
    }

    #[inline]
    pub(super) fn input(&mut self, input: &Input) {
        match input {
            Input::Received { conn, bytes } => {
                self.backlog
                    .push(Traffic::In(Input::Received { conn: *conn, bytes: bytes.clone() }));
            }
            // These write no note.
            Input::Ask { .. } | Input::Drained { .. } => self.recorder.input(input),
            _ => self.recorder().input(input),
        }
    }

    #[inline]
    pub(super) fn effect(&mut self, effect: &Effect) {
        match effect {
            Effect::Send { conn, bytes } => {
                self.backlog.push(Traffic::Out(Effect::Send { conn: *conn, bytes: bytes.clone() }));
            }
            // Answers are noted together, at the end of the turn.
            Effect::Answer { .. } => self.recorder.effect(effect),
            _ => self.recorder().effect(effect),
        }
    }

    /// Returns the recorder, after it has noted all messages.
    pub(super) fn recorder(&mut self) -> &mut FlightRecorder {
        for traffic in self.backlog.drain(..) {
            match traffic {
                Traffic::In(input) => self.recorder.input(&input),
                Traffic::Out(effect) => self.recorder.effect(&effect),
            }
        }
        &mut self.recorder
    }

    /// Returns the recorder for another thread, which may have got an answer of a turn that has not
    /// ended.
    pub(super) fn up_to_date(&mut self) -> &FlightRecorder {
        self.recorder().note_answers();
        &self.recorder
    }
}
