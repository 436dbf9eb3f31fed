//! What a service needs around its keys: its end, the time of day and random ids.

use std::time::{SystemTime, UNIX_EPOCH};

use diskeyval_proto::Fault;

use super::Handle;
use crate::clock;
use crate::crypto;
use crate::driver::node_state::NodeState;

/// # Services
impl Handle {
    /// Waits until the node has ended.
    ///
    /// # Errors
    /// The node has halted by itself.
    pub async fn ended(&self) -> Result<(), Fault> {
        self.wait_end().await;
        self.shared.published.read(NodeState::fault).map_or(Ok(()), Err)
    }

    /// Returns the time of day of this machine.
    pub fn time_of_day(&self) -> SystemTime {
        #[cfg(feature = "inspect")]
        if let Some(system) = self.shared.simulated() {
            return UNIX_EPOCH + system.time_of_day;
        }
        UNIX_EPOCH + clock::since_1970()
    }

    /// Tells a simulation of a call that is refused before the driver sees it.
    #[cfg_attr(not(feature = "inspect"), expect(unused_variables))]
    pub(super) fn note_invalid(&self, why: &diskeyval_proto::Refusal) {
        #[cfg(feature = "inspect")]
        if let Some(mut system) = self.shared.simulated() {
            system.invalid_call = Some(why.clone());
        }
    }

    /// Returns 128 random bits.
    ///
    /// # Panics
    /// If the operating system no longer gives random numbers.
    pub fn random_id(&self) -> u128 {
        #[cfg(feature = "inspect")]
        if let Some(mut system) = self.shared.simulated() {
            return system.random();
        }
        let random = crypto::seed().expect("the node has started with random numbers").0;
        u128::from_le_bytes(*random.first_chunk().expect("a seed is longer"))
    }
}
