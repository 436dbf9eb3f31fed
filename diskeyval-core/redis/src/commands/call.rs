//! Carries out requests in a transaction: single commands, and `MULTI` blocks.

use alloc::format;
use alloc::vec::Vec;

use bytes::Bytes;
use diskeyval_proto::internal::{Mutant, check_lock_keys, is, is_in_queue};
use diskeyval_proto::{Instant, Op};

use super::admission::Caller;
use super::block::Multi;
pub(super) use super::effort::Interrupt;
use super::effort::{BYTES_PER_STEP, COMMAND, ITEM, WORD};
use super::shared::Shared;
use super::table::{self, Command, Run};
use super::writes::BlindWrite;
use super::{flush, scripts, writes};
use crate::protocol::{Failure, Outcome, Reply};
use crate::transaction::Transaction;

/// There is always room for a reply of so many bytes.
pub(crate) const SMALL_REPLY: usize = 64 << 10;

/// All that a command can use.
pub(crate) struct Call<'t> {
    pub(crate) keys: Transaction<'t>,
    pub(crate) shared: &'t mut Shared,
    pub(crate) caller: Caller,
    /// The bytes that are left for replies, of `bufferBytes`.
    room: usize,
    /// When the first script of this request began.
    pub(super) script_start: Option<Instant>,
    pub(super) interrupt: Option<Interrupt>,
    pub(crate) has_flushed: bool,
    /// The places of the commands of a `MULTI` block that have listed keys.
    pub(crate) listing_places: Vec<usize>,
}

/// Why a request was not carried out. It has had no effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Postponed {
    /// Its result may depend on uncommitted changes that it would not see, or be caused by them. It
    /// needs a transaction without any.
    NeedsOwnTransaction,
    /// It changes a key again, and so belongs into the next transaction.
    ChangesAgain,
    /// It takes too long to run between the requests of other clients.
    NeedsThread,
    /// It needs to know the subscribers of the other nodes.
    NeedsSurvey,
}

impl<'t> Call<'t> {
    pub(crate) fn new(
        keys: Transaction<'t>,
        shared: &'t mut Shared,
        caller: Caller,
        room: usize,
    ) -> Call<'t> {
        Call {
            keys,
            shared,
            caller,
            room,
            script_start: None,
            interrupt: None,
            has_flushed: false,
            listing_places: Vec::new(),
        }
    }

    /// Returns when the first script of the last request began, if it had one and there is a clock.
    pub(crate) fn script_start(&self) -> Option<Instant> {
        self.script_start
    }

    /// Carries out a command as one request.
    pub(crate) fn command(&mut self, words: &[Bytes]) -> Result<Reply, Postponed> {
        self.request(|call| {
            let reply = call.reply_to(words);
            call.check_reply_size(reply.size()).map(|()| reply)
        })
    }

    /// Carries out a write that was admitted as a blind one. No majority may have confirmed the
    /// view, so its reply waits for a commit even if nothing changes.
    pub(crate) fn blind(&mut self, write: &BlindWrite) -> Result<Reply, Postponed> {
        self.request(|call| {
            call.keys.is_unconfirmed = true;
            Ok(write.clone().apply(&mut call.keys))
        })
    }

    /// Carries out a `MULTI` block as one request. The replies to [commands of the
    /// server](Run::Server) are left null.
    pub(crate) fn multi(&mut self, multi: &Multi) -> Result<Reply, Postponed> {
        self.request(|call| {
            if !multi.watched.iter().all(|watched| call.keys.is_unchanged(watched)) {
                return Ok(Reply::NullArray);
            }
            call.shared.effort.foresee(multi.commands.steps())?;
            let (mut replies, mut size) = (Vec::with_capacity(multi.commands.len()), 0_usize);
            for words in multi.commands.iter() {
                let listings = call.keys.listings;
                let mut reply = call.reply_to(&words);
                if call.keys.listings > listings {
                    call.listing_places.push(replies.len());
                }
                if matches!(call.interrupt, Some(Interrupt::OutOfTime))
                    && is(Mutant::TimeLimitIsScriptError)
                {
                    call.interrupt = None;
                }
                if call.interrupt.is_some() || call.shared.effort.is_interrupted() {
                    break;
                }
                let bytes = reply.size();
                size = size.saturating_add(bytes);
                call.check_reply_size(size)?;
                call.keys.check_memory()?;
                // Otherwise the replies could keep each version of an edited value.
                if call.keys.copied > 0 {
                    call.shared.effort.note(bytes);
                    reply.detach();
                }
                replies.push(reply);
            }
            Ok(Reply::Array(replies))
        })
    }

    /// Keeps all that a request does, or nothing if the request fails as a whole.
    fn request(
        &mut self,
        carry_out: impl FnOnce(&mut Self) -> Outcome,
    ) -> Result<Reply, Postponed> {
        let (follows_changes, database) = (self.keys.needs_commit(), self.caller.keyspace.database);
        self.script_start = None;
        self.shared.effort.begin();
        let outcome = carry_out(self);
        let is_shared = follows_changes || self.keys.depends_on_others;
        let outcome = match self.interrupt.take().or(self.shared.effort.interrupt) {
            Some(Interrupt::NeedsSurvey) => Err(Postponed::NeedsSurvey),
            Some(interrupt) => interrupt.refusal().map(Err).ok_or(Postponed::NeedsThread),
            None if self.keys.changes_again => Err(Postponed::ChangesAgain),
            None => match self.keys.check_size(is_shared).and(outcome) {
                Err(_) if is_shared => Err(Postponed::NeedsOwnTransaction),
                Ok(_) if is_shared && (self.keys.listings > 0 || self.keys.lacks_revision) => {
                    Err(Postponed::NeedsOwnTransaction)
                }
                outcome => Ok(outcome),
            },
        };
        if !matches!(outcome, Ok(Ok(_))) {
            self.keys.undo();
            self.listing_places.clear();
            self.caller.keyspace.database = database;
        }
        self.keys.keep();
        outcome.map(|outcome| outcome.unwrap_or_else(Reply::Error))
    }

    fn reply_to(&mut self, words: &[Bytes]) -> Reply {
        table::of(words).and_then(|command| self.run(command, words)).unwrap_or_else(Reply::Error)
    }

    /// Carries out one command of a request or of a script.
    pub(super) fn run(&mut self, command: &Command, words: &[Bytes]) -> Outcome {
        self.shared.effort.charge(COMMAND + words.len() * WORD)?;
        self.caller.admit(command, words, self.keys.limits)?;
        let words = &self.caller.resolve(command, words)[..];
        for place in command.keys(words.len()).filter(|place| command.writes_key(*place)) {
            check_change(&words[place], || command.only_deletes())?;
        }
        let copied = self.keys.copied;
        let outcome = match command.run {
            Run::Read(run) | Run::Info(run) | Run::Update(run) => run(self, words),
            Run::Write(write) => writes::in_transaction(self, write, words),
            Run::Local(run) => run(self.shared, &mut self.caller, words),
            Run::Script => scripts::eval(self, command.name, words),
            Run::Flush => flush::in_transaction(self, words),
            Run::Server(_) => Ok(Reply::Null),
        };
        let items = outcome.as_ref().map_or(0, Reply::items);
        self.shared.effort.note(items * ITEM + (self.keys.copied - copied) / BYTES_PER_STEP);
        outcome
    }

    /// Returns the most bytes that a reply can have now.
    pub(super) fn room(&self) -> usize {
        self.room.max(SMALL_REPLY)
    }

    pub(super) fn check_reply_size(&mut self, size: usize) -> Result<(), Failure> {
        if size <= self.room() {
            return Ok(());
        }
        Err(match self.shared.settings.buffer_bytes() {
            limit if size <= limit => {
                self.shared.has_lacked_room = true;
                "TRYAGAIN the answer is too large while others have not read theirs (limit \
                 `bufferBytes`)"
                    .into()
            }
            limit => format!(
                "ERR the answer has {size} bytes, and the limit is {limit} (`bufferBytes`): ask \
                 for less at once"
            )
            .into(),
        })
    }
}

/// Refuses a change that the node would refuse for the sake of a lock, and with it the requests of
/// other clients in the same batch.
pub(super) fn check_change(key: &Bytes, is_deletion: impl Fn() -> bool) -> Result<(), Failure> {
    if !is_in_queue(key) {
        return Ok(());
    }
    // Redis clients have no leases, so all their other changes count like this `set`.
    let op = if is_deletion() { Op::delete(key.clone()) } else { Op::set(key.clone(), "") };
    check_lock_keys(&[op]).map_err(|why| format!("ERR {why}").into())
}
