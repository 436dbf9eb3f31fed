//! Takes the driver's reports of memory, and lowers the quota while memory is short
//! (`state/memory.rs`).

use alloc::format;
use alloc::string::String;

use crate::engine::Engine;
use crate::io::Effect;
use crate::types::{Decision, MemoryUsage};

impl Engine {
    /// Returns the memory that the node may use, if that is known.
    pub(crate) fn memory_bytes(&self) -> Option<usize> {
        self.settings.limits.memory_bytes
    }

    /// Returns the memory that keys, log and history should take. They share some of it.
    pub(in crate::engine) fn model_bytes(&self) -> usize {
        self.state.kv.memory_bytes() + self.raft.log().bytes() + self.state.watches.history.bytes()
    }

    /// Records the memory of the process. While little is available, the quota is lowered to the
    /// present size of the state.
    #[cold]
    pub(in crate::engine) fn on_memory_report(&mut self, usage: MemoryUsage) {
        self.fit_log_limit();
        let limit = self
            .memory_bytes()
            .unwrap_or(usage.resident_bytes.saturating_add(usage.available_bytes));
        let model = self.model_bytes();
        let state = &mut self.state;
        state.memory.record_usage(usage, model, limit, &state.kv, self.now);
        let was_lowered = state.quota.lowered().is_some();
        // The end of a shortage takes more memory than its beginning, so that the quota does not
        // flap.
        let min_available = if was_lowered { limit / 6 } else { limit / 8 };
        let is_short = usage.available_bytes < min_available;
        state.quota.lower_to(is_short.then(|| state.kv.bytes()), &mut self.transport);
        state.quota.refresh(&self.own.id, self.now, &self.raft, &self.transport);
        let decision = match (was_lowered, state.quota.lowered()) {
            (false, Some(quota)) => {
                Decision::LowersQuota { quota, available: usage.available_bytes }
            }
            (true, None) => Decision::RestoresQuota,
            _ => return,
        };
        self.effects.push_back(Effect::Event(decision.into()));
    }

    /// Returns a description of the problem, while memory is short.
    pub(in crate::engine) fn memory_trouble(&self) -> Option<String> {
        let (quota, usage) = self.state.quota.lowered().zip(self.state.memory.usage)?;
        let [quota, left, resident, model] =
            [quota, usage.available_bytes, usage.resident_bytes, self.model_bytes()]
                .map(|bytes| bytes >> 20);
        Some(format!(
            "only {left} MiB of memory are left, so its quota is lowered to {quota} MiB (the \
             process takes {resident} MiB, and the store explains {model} MiB): give the node \
             more memory, or restart it"
        ))
    }
}
