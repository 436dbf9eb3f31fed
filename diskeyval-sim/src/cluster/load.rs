//! Workloads that the world itself sends to a node, whatever program runs there.

use core::time::Duration;

use bytes::Bytes;
use diskeyval_core::{Batch, Command, Op, Request, Ticket};

use super::{Due, Time, World};
use crate::workload::program::BUDGET;

/// The first byte of the keys of a load.
pub(crate) const LOAD_PREFIX: &str = "w";

/// The number of short-lived keys in one batch.
pub(crate) const KEYS_OF_A_BATCH: u32 = 1000;

/// The shortest pause between two steps of a load. Faster writes arrive together, as from a
/// pipeline.
const PAUSE: Duration = Duration::from_millis(10);

/// The pause between two steady writes.
const STEADY_PAUSE: Duration = Duration::from_millis(200);

/// What is left of a workload.
#[derive(Clone, Copy, Hash)]
pub(super) enum Load {
    Writes {
        node: usize,
        until: Time,
        rate: u32,
        size: u32,
        keys: u32,
    },
    Burst {
        node: usize,
        left: u32,
        ttl: Duration,
    },
    /// A write at a replica that is ready, for the whole run.
    Steady,
    /// The calls of a crowd of remote clients.
    Crowd,
}

impl World<'_> {
    /// Sends the next requests of a workload of the fault phase, and schedules the rest.
    pub(super) fn go_on_with(&mut self, load: Load) {
        if self.phase > 0 {
            return;
        }
        match load {
            Load::Writes { node, until, rate, size, keys } if self.now < until => {
                let each = Duration::from_secs(1) / rate;
                let mut pause = Duration::ZERO;
                while pause < PAUSE {
                    self.write_value(node, self.own_answers.len() % keys as usize, size as usize);
                    pause += each;
                }
                self.schedule_in(pause, Due::Load(load));
            }
            Load::Burst { node, left, ttl } if left > 0 => {
                let keys = left.min(KEYS_OF_A_BATCH);
                self.write_short_lived(node, keys, ttl.clamp(PAUSE, Duration::from_secs(3600)));
                self.schedule_in(PAUSE, Due::Load(Load::Burst { node, left: left - keys, ttl }));
            }
            // The program of a user has its own writes, and the store has only its keys.
            Load::Steady if self.variants.is_of_user() => {
                self.see_lags();
                self.schedule_in(STEADY_PAUSE, Due::Load(load));
            }
            Load::Steady => {
                let mut ready: Vec<usize> =
                    self.running(0).into_iter().map(|replica| self.node_of(replica)).collect();
                ready.retain(|node| {
                    self.nodes[*node]
                        .driver
                        .as_ref()
                        .is_some_and(|it| it.context().handle().ready())
                });
                if !ready.is_empty() {
                    let node = *self.noise.pick(&ready);
                    self.write_value(node, self.own_answers.len() % 16, 0);
                }
                self.see_lags();
                self.judge(self.conduct.replicas.check_pause(self.now));
                self.schedule_in(STEADY_PAUSE, Due::Load(load));
            }
            Load::Crowd => self.look_at_crowd(),
            Load::Writes { .. } | Load::Burst { .. } => {}
        }
    }

    /// Lets a node get `rate` writes a second for some time. They set `keys` keys in turn, to
    /// `size` bytes.
    pub(crate) fn begin_load(
        &mut self,
        node: usize,
        lasting: Duration,
        (rate, size, keys): (u32, u32, u32),
    ) {
        self.go_on_with(Load::Writes { node, until: self.now + lasting, rate, size, keys });
    }

    /// Sets the key with a number to a new value of `size` bytes.
    pub(crate) fn write_value(&mut self, node: usize, key: usize, size: usize) -> Ticket {
        let command =
            Command::Set { key: format!("{LOAD_PREFIX}{key}").into(), value: self.new_value(size) };
        self.ask(node, Request::Write(command), BUDGET)
    }

    /// Sets new keys that expire, in one batch.
    pub(crate) fn write_short_lived(&mut self, node: usize, keys: u32, ttl: Duration) -> Ticket {
        let (batch, value) = (self.own_answers.len(), self.new_value(0));
        let set = |key| Op::set(format!("t{batch}.{key}"), value.clone()).expires(ttl);
        self.ask(node, Request::Batch(Batch::from((0..keys).map(set).collect::<Vec<_>>())), BUDGET)
    }

    /// Returns a value that only the next request has.
    pub(crate) fn new_value(&self, size: usize) -> Bytes {
        let number = format!("w{}", self.own_answers.len());
        let mut value = vec![b'.'; size.max(number.len())];
        value[..number.len()].copy_from_slice(number.as_bytes());
        value.into()
    }
}
