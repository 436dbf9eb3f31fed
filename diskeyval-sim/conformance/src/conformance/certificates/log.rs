//! Records why nodes refuse connections.

use std::fmt;
use std::sync::Mutex;

use tracing::field::{Field, Visit};
use tracing::span::{Attributes, Id, Record};
use tracing::{Event, Metadata, Subscriber};

use crate::processes::lock;

/// The names of nodes, with the reasons that they logged.
static SAID: Mutex<Vec<(String, String)>> = Mutex::new(Vec::new());

/// Begins to record. If there is already another subscriber, nothing is recorded, and cases fail.
pub(super) fn listen() {
    let _ = tracing::subscriber::set_global_default(Ear);
}

/// Returns whether a node has logged a reason that contains this text.
pub(super) fn has_said(node: &str, words: &str) -> bool {
    lock(&SAID).iter().any(|(who, why)| who == node && why.contains(words))
}

/// Returns all reasons that a node has logged.
pub(super) fn of(node: &str) -> Vec<String> {
    lock(&SAID).iter().filter(|(who, _)| who == node).map(|(_, why)| why.clone()).collect()
}

struct Ear;

impl Subscriber for Ear {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        metadata.is_event()
    }

    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }

    fn record(&self, _: &Id, _: &Record<'_>) {}

    fn record_follows_from(&self, _: &Id, _: &Id) {}

    fn event(&self, event: &Event<'_>) {
        let mut said = Said::default();
        event.record(&mut said);
        // An event about a known peer or an open connection is no refusal of a visitor.
        if said.has_address || !(said.has_peer || said.why.is_empty()) {
            lock(&SAID).push((said.node, said.why));
        }
    }

    fn enter(&self, _: &Id) {}

    fn exit(&self, _: &Id) {}
}

#[derive(Default)]
struct Said {
    node: String,
    why: String,
    has_address: bool,
    has_peer: bool,
}

impl Visit for Said {
    fn record_str(&mut self, field: &Field, value: &str) {
        match field.name() {
            "node" => self.node = value.to_owned(),
            "why" => self.why = value.to_owned(),
            "from" => self.has_address = true,
            "peer" | "conn" => self.has_peer = true,
            _ => {}
        }
    }

    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        self.record_str(field, &format!("{value:?}"));
    }
}
