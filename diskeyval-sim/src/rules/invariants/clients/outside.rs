//! Checks what clients outside the cluster get, whichever nodes have served them.

use std::collections::BTreeMap;

use diskeyval_core::{Answer, Error, Read, Refusal, Request, Ticket, View, Watched};
use diskeyval_proto::internal::SmallMap;

use super::{Asked, Clients, Sent, Then, Told, is_without_effect};
use crate::rules::invariants::findings::Findings;

/// The clients, by their numbers.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Outside {
    pending: BTreeMap<Ticket, Pending>,
    /// The latest state that each process has seen.
    seen: SmallMap<u64, u64>,
    /// Writes of each with an unknown outcome: their values, by request number.
    unknown_outcomes: BTreeMap<u64, BTreeMap<u64, super::WriteId>>,
}

#[derive(Clone, Debug, Hash)]
pub(in crate::rules::invariants) struct Pending {
    client: u64,
    /// The number of this request, and that of the oldest write of the client that was pending at
    /// the time, which may be this one.
    question: u64,
    oldest: u64,
    asked: Asked,
    then: Then,
    /// The latest state that this client had seen.
    seen: u64,
}

impl Clients {
    pub(crate) fn client_asked(&mut self, client: u64, ticket: Ticket, request: &Request) {
        let (asked, then) = self.note_request(request);
        if let Asked::Write(sent) = &asked
            && let Some(fate) = super::id_of(sent).and_then(|id| self.fates.get_mut(&id))
        {
            fate.is_from_outside = true;
        }
        let seen = self.seen_by(client);
        let question = self.questions;
        self.questions += 1;
        let of_it = self.outside.pending.values().filter(|pending| pending.client == client);
        let writes = of_it.filter(|pending| matches!(pending.asked, Asked::Write(_)));
        let oldest = writes.map(|pending| pending.question).min().unwrap_or(question);
        let pending = Pending { client, question, oldest, asked, then, seen };
        self.outside.pending.insert(ticket, pending);
    }

    /// Returns the latest revision that the process of a client has seen.
    pub(crate) fn seen_by(&self, client: u64) -> u64 {
        self.outside.seen.get(&client).copied().unwrap_or(0)
    }

    /// The process of a client has died. The outcome of its writes is unknown, and the next process
    /// has seen nothing.
    pub(crate) fn client_ended(&mut self, client: u64) {
        for (_, pending) in self.client_leaves(client) {
            self.outside.is_unknown(&pending);
        }
        // Without an instance, the next process settles nothing.
        if crate::schedule::REPLICA_CLIENTS.contains(&client) {
            self.outside.unknown_outcomes.remove(&client);
        }
    }

    /// A client goes on with another cluster, where nothing of this one holds. Returns its
    /// unanswered requests.
    pub(crate) fn client_leaves(&mut self, client: u64) -> Vec<(Ticket, Pending)> {
        self.outside.seen.remove(&client);
        self.outside.pending.extract_if(.., |_, pending| pending.client == client).collect()
    }

    /// A client comes from another cluster, with requests that it has not sent there.
    pub(crate) fn client_enters(&mut self, requests: Vec<(Ticket, Pending)>) {
        for (ticket, pending) in requests {
            if let Asked::Write(sent) = &pending.asked
                && let Some(id) = super::id_of(sent)
            {
                let fate = self.fates.entry(id).or_default();
                (fate.asked, fate.is_from_outside) = (fate.asked.max(1), true);
            }
            let then = Then { seen: 0, committed: 0 };
            self.outside.pending.insert(ticket, Pending { then, seen: 0, ..pending });
        }
    }

    pub(crate) fn client_answered(
        &mut self,
        client: u64,
        ticket: Ticket,
        answer: &Answer,
        findings: &mut Findings,
    ) {
        let Some(pending) = self.outside.pending.remove(&ticket) else {
            return findings
                .broken("V2", || format!("c{client} answers the request {ticket} again"));
        };
        let seen = match (&pending.asked, answer) {
            (Asked::Write(sent), Answer::Batched(result)) => {
                self.client_has_written(&pending, sent, result.clone().map(Told::Batch), findings)
            }
            (Asked::Get(key, read), Answer::Read(Ok(found))) => {
                let from = pending.oldest_state(*read);
                let at = self.store.found_at(key, found.as_ref(), from, self.store.applied());
                if at.is_none() {
                    findings.broken("C2", || {
                        let found = super::Found(found.as_ref());
                        format!(
                            "c{client} reads {found}, but no state from {from} on has this value"
                        )
                    });
                }
                at
            }
            (Asked::Scan(scan, read), Answer::Scanned(Ok(page))) => Some(self.check_page(
                &format!("c{client}"),
                scan,
                pending.oldest_state(*read),
                page,
                findings,
            )),
            (Asked::View(read), Answer::Viewed(Ok(view))) => {
                let from = pending.oldest_state(*read);
                if view.revision() < from || !self.has_been(view) {
                    findings.broken("C2", || {
                        let revision = view.revision();
                        format!(
                            "c{client} gets other keys than those of revision {revision}, or \
                             older ones than of {from}"
                        )
                    });
                }
                Some(view.revision())
            }
            (
                Asked::Watch(range, after),
                Answer::Watched(Ok(Watched::Updates { updates, position })),
            ) => {
                if !self.are_all_updates(range, *after, updates, *position) {
                    findings.broken("W1", || {
                        let revisions: Vec<u64> =
                            updates.iter().map(|update| update.revision).collect();
                        format!(
                            "c{client} gets the updates {revisions:?} of a watch after {after}, \
                             up to {position}"
                        )
                    });
                }
                updates.last().map(|update| update.revision)
            }
            (Asked::Watch(_, after), Answer::Watched(Err(error)))
                if !matches!(error, Error::Refused(Refusal::Stopped)) =>
            {
                findings.broken("W3", || format!("c{client} ends a watch after {after}: {error}"));
                None
            }
            _ => None,
        };
        let last = self.outside.seen.entry(client).or_default();
        *last = seen.map_or(*last, |seen| seen.max(*last));
        self.seen = self.seen.max(*last);
    }

    /// Returns whether the cluster has had these keys.
    fn has_been(&self, view: &View) -> bool {
        let revision = view.revision();
        let mut keys = view.iter();
        keys.all(|(key, found)| self.store.found_at(key, Some(found), revision, revision).is_some())
            && view.len() == self.store.keys_at(revision)
    }

    /// Checks that a client gets the result of its own write, once. Returns the revision.
    fn client_has_written(
        &mut self,
        pending: &Pending,
        sent: &Sent,
        result: Result<Told, Error>,
        findings: &mut Findings,
    ) -> Option<u64> {
        let has_no_effect = match &result {
            Ok(told) => is_without_effect(sent, told),
            Err(error) => matches!(error, Error::Refused(_)),
        };
        self.note_effect(has_no_effect, sent, findings);
        match &result {
            Ok(_) => {
                let settled = self.outside.settle(pending);
                self.are_settled(settled.into_values());
            }
            Err(Error::Unknown(_)) => self.outside.is_unknown(pending),
            Err(Error::Refused(_)) => {}
        }
        let told = result.ok()?;
        let (client, revision) = (pending.client, told.revision());
        let is_later = revision > pending.then.committed;
        let decision = self.store.decision(revision).filter(|decision| {
            is_later
                && !decision.told
                && sent.is_logged_as(&decision.sent)
                && decision.outcome.is(&told, revision)
        });
        match decision {
            Some(decision) => decision.told = true,
            None => findings.broken("C1", || {
                format!(
                    "c{client} gets a result of revision {revision}, where its write did not take \
                     effect"
                )
            }),
        }
        Some(revision)
    }
}

impl Outside {
    /// Notes that the outcome of a write is unknown.
    fn is_unknown(&mut self, pending: &Pending) {
        if let Asked::Write(sent) = &pending.asked
            && let Some(id) = super::id_of(sent)
        {
            let of_it = self.unknown_outcomes.entry(pending.client).or_default();
            of_it.insert(pending.question, id);
        }
    }

    /// Returns the writes with an unknown outcome that came before a write that was now answered.
    fn settle(&mut self, pending: &Pending) -> BTreeMap<u64, super::WriteId> {
        let Some(unknown) = self.unknown_outcomes.get_mut(&pending.client) else {
            return BTreeMap::new();
        };
        let later = unknown.split_off(&pending.oldest);
        core::mem::replace(unknown, later)
    }
}

impl Pending {
    /// Returns the oldest state that may be read.
    fn oldest_state(&self, read: Read) -> u64 {
        self.seen.max(self.then.oldest_state(read))
    }
}
