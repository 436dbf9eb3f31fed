//! Notes the requests of a run, to say where a second run of the same plan departs from it.

use core::hash::{Hash, Hasher};

use bytes::Bytes;
use diskeyval_core::{Request, Ticket};
use diskeyval_proto::text::escape;
use xxhash_rust::xxh3::Xxh3Default;

use crate::trace::observe::{Checker, Time, Violation};
use crate::workload::libraries::OTHER_VALUES;
use crate::workload::story::seconds;
use crate::workload::tasks::{Place, changed_keys};

#[derive(Default)]
pub(super) struct Journal(Vec<Entry>);

#[derive(PartialEq, Eq)]
struct Entry {
    at: Time,
    place: Place,
    key: Option<Bytes>,
    hash: u64,
}

impl Journal {
    fn add(&mut self, at: Time, place: Place, request: &Request) -> Result<(), Violation> {
        let mut hasher = Xxh3Default::new();
        request.hash(&mut hasher);
        let key = match request {
            Request::Get { key, .. } => Some(Bytes::copy_from_slice(key)),
            _ => changed_keys(request, None).first().map(|(key, _)| Bytes::copy_from_slice(key)),
        };
        self.0.push(Entry { at, place, key, hash: hasher.finish() });
        Ok(())
    }

    pub(super) fn truncate_to(&mut self, other: &Journal) {
        self.0.truncate(other.0.len());
    }

    /// Describes the first request that differs, with the likely causes.
    pub(super) fn difference(&self, second: &Journal) -> Option<String> {
        let (one, other) = (0..self.0.len().max(second.0.len()))
            .map(|nth| (self.0.get(nth), second.0.get(nth)))
            .find(|(one, other)| one != other)?;
        let [one, other] = [one, other].map(|entry| match entry {
            Some(Entry { at, place, key: Some(key), .. }) => {
                format!("{place} asked for `{}` at {}", escape(key), seconds(*at))
            }
            Some(Entry { at, place, .. }) => format!("{place} made a call at {}", seconds(*at)),
            None => "the calls ended".into(),
        });
        let other = if one == other { "that call had other values" } else { &other };
        Some(format!(
            "The seed does not repeat. In one run, {one}; in the next, {other}. {OTHER_VALUES} \
             Another order of calls comes from `select!` or a `watch` channel of tokio (build with \
             RUSTFLAGS=\"--cfg tokio_unstable\", or say `biased;`)."
        ))
    }
}

impl Checker for Journal {
    fn turn(&mut self, _: &crate::trace::observe::Turn<'_>) -> Result<(), Violation> {
        Ok(())
    }

    fn asked(
        &mut self,
        at: Time,
        node: usize,
        _: Ticket,
        request: &Request,
    ) -> Result<(), Violation> {
        self.add(at, Place::Node(node), request)
    }

    fn client_asked(
        &mut self,
        at: Time,
        client: u64,
        _: Ticket,
        request: &Request,
    ) -> Result<(), Violation> {
        self.add(at, Place::Client(client), request)
    }
}
