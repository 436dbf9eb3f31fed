//! What a service needs around its keys: probes, metrics, the time of day and random ids.

use std::time::{SystemTime, UNIX_EPOCH};

use diskeyval_proto::{Error, Fault, Refusal};

use super::Handle;
use crate::NodeState;
use crate::driver::{clock, start};
use crate::ports::monitor;

/// # Services
impl Handle {
    /// Waits until the node has ended.
    ///
    /// # Errors
    /// The node has halted by itself.
    pub async fn ended(&self) -> Result<(), Fault> {
        self.wait_end().await;
        self.link.published.read(NodeState::fault).map_or(Ok(()), Err)
    }

    /// Answers a readiness probe, as `/ready` of the monitor does.
    pub async fn readiness(&self) -> Result<(), Error> {
        match self.is_client() {
            true => self.wait_serving(monitor::readiness_timeout(self.ready())).await,
            false => monitor::readiness(self, &self.status().await?).await,
        }
    }

    /// Returns status and counters in the text format of Prometheus. A client has only its own counters: otherwise all clients of the
    /// leader would say that they lead.
    pub async fn prometheus(&self) -> Result<String, Error> {
        if self.is_client() {
            let is_running = self.link.published.read(|state| state.end.is_none());
            return is_running
                .then(|| monitor::prometheus_of_client(self.ready(), &self.metrics()))
                .ok_or(Refusal::Stopped.into());
        }
        Ok(monitor::prometheus(&self.status().await?, &self.metrics()))
    }

    /// Returns the time of day of this machine.
    pub fn time_of_day(&self) -> SystemTime {
        #[cfg(feature = "inspect")]
        if let Some(system) = self.link.simulated() {
            return UNIX_EPOCH + system.time_of_day;
        }
        UNIX_EPOCH + clock::since_1970()
    }

    /// Returns 128 random bits.
    ///
    /// # Panics
    /// If the operating system no longer gives random numbers.
    pub fn random_id(&self) -> u128 {
        #[cfg(feature = "inspect")]
        if let Some(mut system) = self.link.simulated() {
            return system.random();
        }
        let random = start::seed().expect("the node has started with random numbers").0;
        u128::from_le_bytes(*random.first_chunk().expect("a seed is longer"))
    }
}
