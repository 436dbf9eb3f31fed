//! Keeps the real memory of the process near the model, and below its limit.
//!
//! An allocator keeps values of one size together in pages. After most of them are deleted, each survivor pins its page, and values
//! of other sizes need new pages.
//!
//! 1. When the process has grown well beyond the model, all keys are copied, a slice at a time. The copies fill few pages, and
//!    the others become free.
//! 2. When an eighth of the node's memory is all that is left, the node lowers its quota to the size of the state. But the quota stays
//!    above a half: the memory may belong to the program, and a small store cannot give it back.

use alloc::format;
use alloc::string::String;
use core::time::Duration;

use bytes::Bytes;

use super::Engine;
use crate::io::{Effect, Event};
use crate::kv::Machine;
use crate::types::{Instant, MemoryUsage};

/// A turn copies so many bytes, and the next slice follows after a pause.
const SLICE: usize = 256 << 10;
const PAUSE: Duration = Duration::from_millis(2);

/// Less is not worth copying the keys.
const LEAST_EXCESS: usize = 16 << 20;

#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Memory {
    /// The last measurement.
    pub(super) usage: Option<MemoryUsage>,
    /// The least by which the process has exceeded the model since the keys were last copied.
    usual_excess: usize,
    /// [`Machine::touched`] when that copy began.
    touched_then: u64,
    /// The next key to copy, and when.
    next: Option<(Bytes, Instant)>,
    /// The bytes that may be copied until the next measurement. A view keeps the originals alive, so copies can cost memory.
    allowance: usize,
}

impl Memory {
    fn note(&mut self, usage: MemoryUsage, model: usize, limit: usize, kv: &Machine, now: Instant) {
        let excess = usage.resident_bytes.saturating_sub(model);
        let is_first = self.usage.replace(usage).is_none();
        self.usual_excess = if is_first { excess } else { self.usual_excess.min(excess) };
        self.allowance = usage.available_bytes.saturating_sub(limit / 32) / 2;
        let worth = LEAST_EXCESS.min(limit / 16).max(kv.bytes() / 2);
        // Copying slows writes, which a process far below its limit need not pay for.
        let has_grown = excess - self.usual_excess > worth && usage.resident_bytes > limit / 4;
        let is_wasteful = has_grown || usage.available_bytes < limit / 4;
        // Without changes of keys, the excess is not theirs.
        if self.next.is_none() && is_wasteful && kv.touched().abs_diff(self.touched_then) > worth as u64 {
            (self.next, self.usual_excess, self.touched_then) =
                (Some((Bytes::new(), now)), excess, kv.touched());
        }
    }

    /// Returns when the next slice is due.
    #[inline]
    pub(super) fn deadline(&self) -> Option<Instant> {
        self.next.as_ref().filter(|_| self.allowance > 0).map(|(_, at)| *at)
    }

    /// Copies the next slice if it is due.
    #[inline]
    pub(super) fn tick(&mut self, now: Instant, kv: &mut Machine) {
        if self.deadline().is_some_and(|at| at <= now) {
            self.copy_slice(now, kv);
        }
    }

    #[cold]
    fn copy_slice(&mut self, now: Instant, kv: &mut Machine) {
        if let Some((from, _)) = self.next.take() {
            let (bytes, next) = kv.relocate(&from, SLICE);
            self.allowance = self.allowance.saturating_sub(bytes);
            self.next = next.map(|key| (key, now + PAUSE));
        }
    }
}

impl Engine {
    pub(crate) fn memory_bytes(&self) -> Option<usize> {
        self.settings.limits.memory_bytes
    }

    /// Returns the memory that keys, log and history should take. They share some of it.
    pub(super) fn model_bytes(&self) -> usize {
        self.state.kv.bytes() + self.raft.log().bytes() + self.state.watches.history.bytes()
    }

    #[cold]
    pub(super) fn note_memory(&mut self, usage: MemoryUsage) {
        let limit = self.memory_bytes().unwrap_or(usage.resident_bytes.saturating_add(usage.available_bytes));
        let (model, state) = (self.model_bytes(), &mut self.state);
        state.memory.note(usage, model, limit, &state.kv, self.now);
        let was_lowered = state.quota.lowered().is_some();
        let is_short = usage.available_bytes < if was_lowered { limit / 6 } else { limit / 8 };
        state.quota.lower_to(is_short.then(|| state.kv.bytes()), &mut self.transport);
        state.quota.refresh(&self.own.id, self.now, &self.raft, &self.transport);
        let what = match (was_lowered, state.quota.lowered()) {
            (false, Some(quota)) => format!(
                "lowers its quota to {quota} bytes, since only {} bytes of memory are left",
                usage.available_bytes
            ),
            (true, None) => "has memory again, and restores its quota".into(),
            _ => return,
        };
        self.effects.push_back(Effect::Event(Event::Decision { what }));
    }

    /// Returns a description of the problem, while memory is short.
    pub(super) fn memory_trouble(&self) -> Option<String> {
        let (quota, usage) = self.state.quota.lowered().zip(self.state.memory.usage)?;
        let [quota, left, resident, model] =
            [quota, usage.available_bytes, usage.resident_bytes, self.model_bytes()].map(|bytes| bytes >> 20);
        Some(format!(
            "only {left} MiB of memory are left, so its quota is lowered to {quota} MiB (the process takes {resident} MiB, and the \
             store explains {model} MiB): give the node more memory, or restart it"
        ))
    }
}
