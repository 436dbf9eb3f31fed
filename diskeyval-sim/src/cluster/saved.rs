//! A world without its program and its watchers: it can be copied, and compared by its hash.

use core::hash::{Hash, Hasher};
use std::collections::{BTreeMap, BinaryHeap};

use diskeyval_core::{Answer, NodeId, Term, Ticket};
use xxhash_rust::xxh3::Xxh3;

use super::aims::Aim;
use super::byzantine::ByzantinePeer;
use super::net::{Conn, Routes};
use super::turn::Scratch;
use super::{Client, Entry, Node, Watchers, World};
use crate::schedule::choice::Choices;
use crate::schedule::plan::{Deed, Setting};
use crate::trace::coverage::Coverage;
use crate::trace::observe::{Time, Violation};
use crate::workload::program::{Program, Wish};

/// Lists the fields of a world once. A field that is missing does not compile.
macro_rules! saved {
    (hashed { $($hashed:ident: $of_hashed:ty,)* } others { $($other:ident: $of_other:ty,)* }) => {
        /// A world between two steps.
        #[derive(Clone)]
        pub(crate) struct Saved {
            $($hashed: $of_hashed,)*
            $($other: $of_other,)*
        }

        impl World<'_, '_, 'static> {
            pub(crate) fn save(self) -> Saved {
                Saved { $($hashed: self.$hashed,)* $($other: self.$other,)* }
            }
        }

        impl Saved {
            pub(crate) fn resume<'w, 'k>(
                self,
                program: &'w mut dyn Program,
                watchers: &'w mut Watchers<'k>,
            ) -> World<'w, 'k, 'static> {
                World { program, watchers, $($hashed: self.$hashed,)* $($other: self.$other,)* }
            }
        }

        /// Covers all that decides how an exact run of one scope goes on.
        impl Hash for Saved {
            fn hash<H: Hasher>(&self, state: &mut H) {
                $(self.$hashed.hash(state);)*
                let mut queue: Vec<&Entry> = self.queue.iter().collect();
                queue.sort_unstable();
                queue.iter().for_each(|entry| (entry.at, &entry.due).hash(state));
            }
        }
    };
}

saved! {
    hashed {
        now: Time,
        nodes: Vec<Node>,
        hosts: Vec<String>,
        up: Vec<bool>,
        conns: Vec<Option<Conn>>,
        routes: Routes,
        byzantine_peers: Vec<ByzantinePeer>,
        clients: Vec<Client>,
        aims: Vec<Aim>,
        ready: u64,
        asked_for: Vec<(Time, Vec<NodeId>)>,
        next_ticket: u64,
        own_answers: BTreeMap<Ticket, Option<Answer>>,
        asked_for_batches: bool,
        former_term: Term,
        has_forgotten: bool,
    }
    // The queue is hashed in its order. The others are constant in the fault phase, empty between steps, or only a record.
    others {
        queue: BinaryHeap<Entry>,
        setting: Setting,
        names: Vec<NodeId>,
        deeds: Vec<Deed>,
        noise: Choices<'static>,
        phase: u32,
        program_has_ended: bool,
        wishes: Vec<Wish>,
        violation: Option<Violation>,
        scratch: Scratch,
        order: u64,
        words: u64,
        coverage: Coverage,
        hash: Xxh3,
    }
}
