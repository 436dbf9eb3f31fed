//! The session in which a node or client numbers its writes: when it is requested, opened and
//! ended.

use alloc::vec::Vec;

use super::{PendingRequests, Session};
use crate::mutants::{Mutant, is, mutate};
use crate::transport::WriteRejection;
use crate::types::{Doubt, Error, SessionId};

impl PendingRequests {
    /// Requests a session, once this node is admitted.
    pub(crate) fn want_session(&mut self) {
        if self.session == Session::Closed {
            self.session = Session::Wanted { asked: false };
        }
    }

    /// Returns `true` if a session has to be requested now, and marks it as requested.
    pub(crate) fn take_session_request(&mut self) -> bool {
        let due = self.session == Session::Wanted { asked: false }
            && self.route.is_some()
            && self.to_send.pause_until().is_none();
        if due {
            self.session = Session::Wanted { asked: true };
        }
        due
    }

    /// The leader cannot open a session now. If the log or a disk is full, the writes that wait for
    /// the session are refused as well.
    pub(crate) fn session_rejected(&mut self, why: WriteRejection) {
        if !matches!(self.session, Session::Wanted { .. }) {
            // An earlier request has opened the session, and writes were already sent in it.
            return;
        }
        self.pause();
        if matches!(why, WriteRejection::LogFull | WriteRejection::DiskFull) {
            let waiting: Vec<u64> = (self.floor..)
                .zip(&self.writes)
                // Writes in doubt cannot be refused, so they keep waiting.
                .filter(|(_, write)| write.as_ref().is_some_and(|write| !write.in_doubt))
                .map(|(seq, _)| seq)
                .collect();
            waiting.into_iter().for_each(|seq| self.reject(seq, why));
        }
    }

    pub(super) fn pause(&mut self) {
        self.to_send.begin_pause(self.now);
    }

    /// The log entry that opens a session was applied.
    pub(crate) fn session_opened(&mut self, id: Option<SessionId>) {
        match (self.session, id) {
            (Session::Open(_), _) => {}
            (_, Some(id)) => {
                self.session = Session::Open(id);
                self.window.open(self.now);
            }
            (_, None) => self.session = Session::Closed,
        }
    }

    /// A session was opened for another process with this node id. A delayed request of a former
    /// process can cause this after this process got its own session, which has then ended. So a
    /// new one is requested.
    pub(crate) fn session_replaced(&mut self) {
        if matches!(self.session, Session::Open(_)) {
            self.session_ended();
            self.want_session();
        }
    }

    /// The session of this process has ended, so writes in it no longer take effect: the node was
    /// removed, or another process with its id got a session. Writes that were applied in it are
    /// already answered. The others wait for the next session.
    pub(crate) fn session_ended(&mut self) {
        if is(Mutant::EndedSessionKept) {
            return;
        }
        // The next session knows nothing of the low-water marks in this one.
        (self.floor..self.highest_mark).for_each(|seq| self.end_if_skipped(seq));
        self.session = Session::Closed;
        self.to_send.clear();
        self.window.open(self.now);
        for (seq, write) in (self.floor..).zip(&mut self.writes) {
            if let Some(write) = write {
                write.sent = false;
                self.to_send.insert(seq, write);
            }
        }
    }

    /// The session has ended, and nobody knows which of the writes that were sent have had an
    /// effect before. The others wait for the next session.
    pub(crate) fn session_lost(&mut self) {
        for seq in self.sequence_numbers() {
            let is_in_doubt = self.pending(seq).is_some_and(|write| write.sent || write.in_doubt);
            mutate!(is_in_doubt, DoubtMovesSession => false);
            if is_in_doubt {
                self.end_write(seq, Err(Error::Unknown(Doubt::SessionEnded)));
            }
        }
        self.session_ended();
    }
}
