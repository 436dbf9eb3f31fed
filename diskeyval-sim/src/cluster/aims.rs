//! Faults that wait for their moment: a program has just got a lock, or has just sent or committed
//! a write.
//!
//! A fault at a drawn time hardly ever hits a few milliseconds under a lock, and ends before the
//! lock does. These last as long as the program's own time to live or time limit needs, and prolong
//! the fault phase for that.

use core::time::Duration;

use diskeyval_core::{Answer, Request, Ticket};

use super::process_runs::Death;
use super::{Time, Undo, World};
use crate::schedule::plan::{Action, Step};
use crate::workload::tasks::{Place, changed_keys};

/// So many kinds of keys are told apart. After so long without a write of its kind, a fault takes
/// any.
const KINDS: usize = 60;
const WAITS_FOR_KIND: Duration = Duration::from_secs(4);

/// The longest of these faults, whatever a time to live is.
const LONGEST: Duration = Duration::from_secs(600);

/// A fault that waits for a step of a program.
#[derive(Clone, Copy, Debug, Hash)]
pub(super) enum Aimed {
    /// The holder of a lock or lease is held up.
    Holder { by: Holdup, steps: u32, within: Duration },
    /// After so many writes, the next one gets no answer.
    Answer { writes: u32 },
    /// The process is hit once its write to keys of a kind is committed.
    Writer { kind: u32, hit: Hit },
}

/// What happens to a holder.
#[derive(Clone, Copy, Debug, Hash)]
pub(super) enum Holdup {
    Pause,
    Cut,
    Hang,
}

/// What happens to a writer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Hit {
    Pause { calls: u32 },
    Crash { seen: bool },
}

/// A fault that waits.
#[derive(Clone, Hash)]
pub(super) struct Aim {
    pub(super) fault: Aimed,
    pub(super) since: Time,
    /// How much longer the fault lasts than what it has to outlast.
    pub(super) beyond: Duration,
    /// The write that a fault for a writer has chosen.
    pub(super) write: Option<Write>,
}

#[derive(Clone, Copy, Hash)]
pub(super) struct Write {
    place: Place,
    /// `None` once the write is committed.
    ticket: Option<Ticket>,
    ttl: Duration,
}

impl Aim {
    /// Returns the write and what follows, once the moment for that has come.
    fn due(&self) -> Option<(Write, Hit)> {
        match (self.write.filter(|write| write.ticket.is_none())?, self.fault) {
            (
                write,
                Aimed::Writer { hit: hit @ (Hit::Crash { .. } | Hit::Pause { calls: 0 }), .. },
            ) => Some((write, hit)),
            _ => None,
        }
    }
}

pub(super) fn is_aimed_at_writer(step: &Step) -> bool {
    matches!(step.action(), Some(Action::PauseWriter { .. } | Action::CrashWriter { .. }))
}

/// Returns what similar keys share: all up to their last separator or first digit, as in
/// `shop/paid`.
fn kind_of(key: &[u8]) -> Vec<u8> {
    let letters = key.split(u8::is_ascii_digit).next().unwrap_or_default();
    letters[..letters.iter().rposition(|byte| b"/:".contains(byte)).unwrap_or(letters.len())].into()
}

impl World<'_> {
    /// Lets a fault wait for its moment. It then lasts `beyond` what it has to outlast.
    pub(super) fn aim(&mut self, fault: Aimed, beyond: Duration) {
        self.aims.push(Aim { fault, since: self.now, beyond, write: None });
    }

    /// A process has taken a step with a lease or lock, which it got so many steps ago.
    pub(super) fn aim_at_holder(&mut self, place: Place, ttl: Duration, step: u32) {
        let is_due = |aim: &Aim| match aim.fault {
            Aimed::Holder { steps, within, .. } => steps == step || self.now >= aim.since + within,
            Aimed::Answer { .. } | Aimed::Writer { .. } => false,
        };
        let Some(due) = self.aims.iter().position(is_due) else { return };
        let Aim { fault, beyond, .. } = self.aims.remove(due);
        // A lease ages slowly while there is no leader.
        let lasting = self.prolong_faults(ttl.saturating_add(ttl / 4), beyond);
        match (place, fault) {
            (_, Aimed::Holder { by: Holdup::Hang, .. }) => self.hang(place, lasting),
            (Place::Node(node), Aimed::Holder { by: Holdup::Cut, .. }) => {
                self.isolate(node, lasting)
            }
            (Place::Node(node), _) => self.freeze(node, lasting),
            (Place::Client(client), _) => self.silence_client(client, lasting),
            (Place::Outside, _) => {}
        }
    }

    /// A program is about to send a write with this time limit.
    pub(super) fn aim_at_write(&mut self, place: Place, budget: Duration) {
        let is_due = |aim: &mut Aim| match &mut aim.fault {
            Aimed::Answer { writes } => writes.checked_sub(1).map(|left| *writes = left).is_none(),
            Aimed::Holder { .. } | Aimed::Writer { .. } => false,
        };
        let Some(due) = self.aims.iter_mut().position(is_due) else { return };
        let Aim { beyond, .. } = self.aims.remove(due);
        let lasting = self.prolong_faults(budget, beyond);
        match place {
            // The write still leaves, and usually takes effect.
            Place::Node(node) => self.block_for(|_, to| to == node, lasting),
            Place::Client(client) => self.silence_client_soon(client, lasting),
            Place::Outside => {}
        }
    }

    /// A program has sent a request. Each kind of keys has the same chance, so that frequent writes
    /// do not hide rare ones.
    pub(super) fn aim_at_writer(&mut self, place: Place, ticket: Ticket, request: &Request) {
        let of_lease = self.life_of_locks(place);
        let Some(kinds) = &mut self.kinds_of_keys else { return };
        for (key, ttl) in changed_keys(request, of_lease) {
            let ttl = ttl.filter(|ttl| *ttl < LONGEST);
            let own = (kind_of(&key), ttl.is_some());
            if kinds.len() < KINDS && !kinds.contains(&own) {
                kinds.push(own.clone());
            }
            for aim in self.aims.iter_mut().filter(|aim| aim.write.is_none()) {
                let Aimed::Writer { kind, hit } = aim.fault else { continue };
                let suits =
                    |(_, has_ttl): &&(_, bool)| *has_ttl || matches!(hit, Hit::Crash { .. });
                let wanted = kinds.iter().filter(suits).cycle().nth(kind as usize % KINDS);
                if wanted == Some(&own) || suits(&&own) && self.now >= aim.since + WAITS_FOR_KIND {
                    aim.write =
                        Some(Write { place, ticket: Some(ticket), ttl: ttl.unwrap_or_default() });
                }
            }
        }
        for aim in &mut self.aims {
            if let Aimed::Writer { hit: Hit::Pause { calls }, .. } = &mut aim.fault
                && aim.write.is_some_and(|write| write.place == place && write.ticket.is_none())
            {
                *calls = calls.saturating_sub(1);
            }
        }
        self.plan_hits();
    }

    /// A program is about to get an answer. A fault whose write has had no effect waits for another
    /// one.
    pub(super) fn follow_write(&mut self, ticket: Ticket, answer: &Answer) {
        for aim in self
            .aims
            .iter_mut()
            .filter(|aim| aim.write.is_some_and(|write| write.ticket == Some(ticket)))
        {
            let has_effect = match answer {
                Answer::Batched(Ok(batch)) => {
                    batch.results.iter().any(|result| result.is_applied())
                }
                other => matches!(other, Answer::Written(Ok(_))),
            };
            aim.write =
                aim.write.filter(|_| has_effect).map(|write| Write { ticket: None, ..write });
        }
        self.plan_hits();
    }

    /// No process may end in the middle of a step, so the next step hits it, before its node takes
    /// another turn.
    fn plan_hits(&mut self) {
        if self.aims.iter().any(|aim| aim.due().is_some()) {
            self.undo_in(Duration::ZERO, Undo::Hit);
        }
    }

    /// Returns `true` if a process is hit before it sees its last answer. A replica with a client
    /// sees that answer after its pause.
    pub(super) fn is_hit_unaware(&self, place: Place) -> bool {
        self.aims.iter().filter_map(Aim::due).any(|(write, hit)| {
            write.place == place
                && match hit {
                    Hit::Crash { seen } => !seen,
                    Hit::Pause { .. } => self.life_of_locks(place).is_some(),
                }
        })
    }

    pub(super) fn hit_writers(&mut self) {
        let due: Vec<Aim> = self.aims.extract_if(.., |aim| aim.due().is_some()).collect();
        for ((Write { place, ttl, .. }, hit), beyond) in
            due.iter().filter_map(|aim| aim.due().zip(Some(aim.beyond)))
        {
            let lasting = self.prolong_faults(
                if matches!(hit, Hit::Pause { .. }) { ttl + ttl / 4 } else { Duration::ZERO },
                beyond,
            );
            // The process needs time to connect again, and to act on what it believes.
            self.prolong_faults(lasting, Duration::from_secs(3));
            match (place, hit) {
                (Place::Node(node), Hit::Pause { .. }) => self.freeze(node, lasting),
                (Place::Node(node), Hit::Crash { .. }) => self.die(node, Death::Process, lasting),
                (Place::Client(number), Hit::Pause { .. }) => self.silence_client(number, lasting),
                (Place::Client(number), Hit::Crash { .. }) => self.kill_client(number, lasting),
                (Place::Outside, _) => {}
            }
        }
    }

    /// Returns how long a fault lasts, and lets the fault phase last a little longer.
    pub(super) fn prolong_faults(&mut self, outlasts: Duration, beyond: Duration) -> Duration {
        let lasting = outlasts.saturating_add(beyond).min(LONGEST);
        let end = self.now.since(Time(0)) + lasting + Duration::from_secs(1);
        self.setting.hostile = self.setting.hostile.max(end);
        lasting
    }
}
