//! Fits the limits of a running node to the memory of its process, which a container can change at
//! any time.
//!
//! 1. Each limit that the user has left to its default becomes what it would be after a start with
//!    the new memory.
//! 2. Options that the user has set stay. If the memory has fallen too far for one of them, the
//!    status says so.
//! 3. Snapshots aim at a lowered limit of the log at once. But writes, and so renewals of leases,
//!    are refused at that size only after the log has shrunk.
//!
//! Fixed limits would not do: all replicas get the same writes, so a lower limit would kill them
//! all.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use crate::config::Limits;
use crate::config::MIN_MEMORY;
use crate::engine::Engine;
use crate::engine::state::memory::ProcessLimit;
use crate::io::Effect;
use crate::types::Decision;

impl Engine {
    /// Returns `false` if `memoryBytes` follows the limit of the process.
    pub(crate) fn is_memory_configured(&self) -> bool {
        self.settings.given_limits.as_ref().is_none_or(|given| given.memory_bytes.is_some())
    }

    /// Handles the driver's report of the memory that the process may use.
    #[cold]
    pub(in crate::engine) fn on_memory_limit(&mut self, bytes: usize) {
        let Some(given) = &self.settings.given_limits else { return };
        let bytes = bytes.max(MIN_MEMORY);
        let fitted =
            Limits { memory_bytes: given.memory_bytes.or(Some(bytes)), ..given.clone() }.fitted();
        let at_start = self.state.memory.limit.map_or(bytes, |limit| limit.at_start);
        self.state.memory.limit =
            Some(ProcessLimit { at_start, bytes, log_bytes: fitted.log_bytes });
        if fitted.memory_bytes == self.settings.limits.memory_bytes {
            return;
        }
        self.state.set_limits(&fitted, &mut self.transport);
        self.state.quota.refresh(&self.own.id, self.now, &self.raft, &self.transport);
        self.settings.limits = Limits { log_bytes: self.settings.limits.log_bytes, ..fitted };
        self.fit_log_limit();
        self.effects.push_back(Effect::Event(Decision::FitsLimits(bytes).into()));
    }

    /// Moves the limit of the log towards its share of the memory (rule 3), and passes the limits
    /// on.
    pub(super) fn fit_log_limit(&mut self) {
        let Some(ProcessLimit { log_bytes: share, .. }) = self.state.memory.limit else { return };
        let limits = &mut self.settings.limits;
        let with_room_for_writes = self.raft.log().stored_bytes().saturating_add(share / 2);
        limits.log_bytes = limits.log_bytes.min(with_room_for_writes).max(share);
        self.raft.set_log_limit(limits.log_bytes);
        self.requests.set_limits(limits);
        self.snapshots.set_limits(&Limits { log_bytes: share, ..limits.clone() });
    }

    /// Describes the options that no longer fit, since the memory has fallen.
    pub(super) fn memory_limit_trouble(&self) -> Option<String> {
        let limit = self.state.memory.limit.filter(|limit| limit.bytes < limit.at_start)?;
        let options: Vec<&str> =
            self.settings.given_limits.as_ref()?.too_large_for(limit.bytes).collect();
        if options.is_empty() {
            return None;
        }
        Some(format!(
            "its memory limit has fallen from {} to {} MiB, which is too little for its `{}`: \
             raise the limit again, or restart the node with less in that option",
            limit.at_start >> 20,
            limit.bytes >> 20,
            options.join("` and `")
        ))
    }
}
