//! Checks what clients outside the cluster get, whichever nodes have served them.

use std::collections::BTreeMap;

use diskeyval_core::{Answer, Error, Read, Refusal, Request, Ticket, View, Watched};
use diskeyval_proto::internal::SmallMap;

use super::reads::Found;
use super::{Asked, Clients, Invocation, rules};
use crate::rules::invariants::findings::Findings;
use crate::rules::invariants::store::{Sent, WriteId, WriteResult, id_of, is_without_effect};

/// The clients, by their numbers.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Outside {
    pending: BTreeMap<Ticket, Pending>,
    /// The latest state that each process has seen.
    seen: SmallMap<u64, u64>,
    /// Writes of each with an unknown outcome: their values, by request number.
    unknown_outcomes: BTreeMap<u64, BTreeMap<u64, WriteId>>,
}

#[derive(Clone, Debug, Hash)]
pub(in crate::rules::invariants) struct Pending {
    client: u64,
    /// The number of this request, and that of the oldest write of the client that was pending at
    /// the time, which may be this one.
    number: u64,
    oldest: u64,
    asked: Asked,
    invocation: Invocation,
    /// The latest state that this client had seen.
    seen: u64,
}

impl Outside {
    /// Forgets what was committed when the pending requests were sent.
    pub(super) fn forget_commits(&mut self) {
        self.pending.values_mut().for_each(|pending| pending.invocation.committed = 0);
    }
}

impl Clients {
    pub(crate) fn client_asked(&mut self, client: u64, ticket: Ticket, request: &Request) {
        let (asked, invocation) = self.note_request(request);
        if let Asked::Write(sent) = &asked
            && let Some(record) = id_of(sent).and_then(|id| self.write_records.get_mut(&id))
        {
            record.is_from_outside = true;
        }
        let seen = self.seen_by(client);
        let number = self.requests;
        self.requests += 1;
        let own = self.outside.pending.values().filter(|pending| pending.client == client);
        let writes = own.filter(|pending| matches!(pending.asked, Asked::Write(_)));
        let oldest = writes.map(|pending| pending.number).min().unwrap_or(number);
        let pending = Pending { client, number, oldest, asked, invocation, seen };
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
            self.outside.note_unknown(&pending);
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
                && let Some(id) = id_of(sent)
            {
                let record = self.write_records.entry(id).or_default();
                (record.asked, record.is_from_outside) = (record.asked.max(1), true);
            }
            let invocation = Invocation::default();
            self.outside.pending.insert(ticket, Pending { invocation, seen: 0, ..pending });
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
            return findings.broken(rules::ONE_ANSWER, || {
                format!("c{client} answers the request {ticket} again")
            });
        };
        let seen = match (&pending.asked, answer) {
            (Asked::Write(sent), Answer::Batched(result)) => self.client_has_written(
                &pending,
                sent,
                result.clone().map(WriteResult::Batch),
                findings,
            ),
            (Asked::Get(key, read), Answer::Read(Ok(found))) => {
                let from = pending.oldest_state(*read);
                let at = self.store.found_at(key, found.as_ref(), from, self.store.applied());
                if at.is_none() {
                    findings.broken(rules::CLIENT_MONOTONIC_READS, || {
                        let found = Found(found.as_ref());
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
                    findings.broken(rules::CLIENT_MONOTONIC_READS, || {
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
                    findings.broken(rules::EVERY_UPDATE, || {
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
                findings.broken(rules::CLIENT_WATCH_LASTS, || {
                    format!("c{client} ends a watch after {after}: {error}")
                });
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
        result: Result<WriteResult, Error>,
        findings: &mut Findings,
    ) -> Option<u64> {
        let has_no_effect = match &result {
            Ok(answered) => is_without_effect(sent, answered),
            Err(error) => matches!(error, Error::Refused(_)),
        };
        self.note_effect(has_no_effect, sent, findings);
        match &result {
            Ok(_) => {
                let settled = self.outside.settle(pending);
                self.mark_settled(settled.into_values());
            }
            Err(Error::Unknown(_)) => self.outside.note_unknown(pending),
            Err(Error::Refused(_)) => {}
        }
        let answered = result.ok()?;
        let (client, revision) = (pending.client, answered.revision());
        let is_later = revision > pending.invocation.committed;
        let decision = self.store.decision(revision).filter(|decision| {
            is_later
                && !decision.is_answered
                && sent.is_logged_as(&decision.sent)
                && decision.outcome.is(&answered, revision)
        });
        match decision {
            Some(decision) => decision.is_answered = true,
            None => findings.broken(rules::CLIENT_AT_MOST_ONCE, || {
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
    fn note_unknown(&mut self, pending: &Pending) {
        if let Asked::Write(sent) = &pending.asked
            && let Some(id) = id_of(sent)
        {
            let own = self.unknown_outcomes.entry(pending.client).or_default();
            own.insert(pending.number, id);
        }
    }

    /// Returns the writes with an unknown outcome that came before a write that was now answered.
    fn settle(&mut self, pending: &Pending) -> BTreeMap<u64, WriteId> {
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
        self.seen.max(self.invocation.oldest_state(read))
    }
}
