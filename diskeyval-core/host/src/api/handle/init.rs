//! The calls that start a new cluster.

use std::mem::DropGuard;
use std::time::Duration;

use diskeyval_proto::{Backup, Doubt, Error, Instant, MemberRole, Recovery, Request, Status};

use super::{Handle, Pending, answered};
use crate::clock::since_1970;
use crate::disk::recover::warn_if_ahead;

/// The default time limit. Replicas that have just started need 10 s of it, and their names may
/// take 30 s to list them.
pub(crate) const INIT_TIMEOUT: Duration = Duration::from_secs(60);

const VOTERS_POLL_INTERVAL: Duration = Duration::from_millis(50);

impl Handle {
    /// Permits a new, empty cluster, and waits until it serves. Returns `false` if there is one
    /// already.
    pub async fn init(&self) -> Result<bool, Error> {
        let handle = self.with_default_timeout(INIT_TIMEOUT);
        let end = handle.deadline();
        let is_new =
            self.withdrawn_on_drop(handle.ask(Request::Init, answered!(Initialized))).await?;
        if is_new {
            self.wait_for_new_cluster(end).await?;
        }
        Ok(is_new)
    }

    /// Starts a new cluster with the keys of a backup, and waits until it serves and has its
    /// voters.
    pub async fn init_from(&self, backup: Backup) -> Result<Recovery, Error> {
        let handle = self.with_default_timeout(INIT_TIMEOUT);
        let (end, date) = (handle.deadline(), since_1970());
        let request = Request::InitFrom { backup: Box::new(backup.as_of(date)) };
        let recovery = self.withdrawn_on_drop(handle.ask(request, answered!(Recovered))).await?;
        // The first revision follows from the date after the wait for the other replicas.
        warn_if_ahead(&recovery, since_1970());
        self.wait_for_new_cluster(end).await?;
        self.wait_for_voters(end).await.map(|()| recovery)
    }

    /// At first only this replica has the keys. Until the others vote, the loss of its volume would
    /// lose acknowledged writes.
    async fn wait_for_voters(&self, end: Instant) -> Result<(), Error> {
        loop {
            let why = match self.status().await {
                Ok(status) => match too_few_voters(&status) {
                    None => return Ok(()),
                    Some(_) if self.now() < end => {
                        self.sleep(VOTERS_POLL_INTERVAL).await;
                        continue;
                    }
                    Some((voters, wanted)) => {
                        format!("only {voters} of {wanted} voters have the keys")
                    }
                },
                Err(error) => {
                    format!("this node cannot tell how many voters have the keys ({error})")
                }
            };
            let why = format!(
                "the cluster has started from the backup, but {why}: keep this volume, and wait \
                 until `health` says `healthy`"
            );
            return Err(Error::Unknown(Doubt::Deadline { why }));
        }
    }

    async fn withdrawn_on_drop<T>(&self, answer: Pending<T>) -> Result<T, Error> {
        // Wakes the driver, so that the engine learns at once of a request that was dropped before.
        let _waking = DropGuard::new(self, |handle| drop(handle.status()));
        answer.await
    }

    /// The cluster exists, so no failure is a refusal any more.
    async fn wait_for_new_cluster(&self, end: Instant) -> Result<(), Error> {
        self.wait_serving(end.since(self.now())).await.map_err(|error| {
            let Error::Refused(why) = &error else { return error };
            Error::Unknown(Doubt::Deadline {
                why: format!("the cluster has started, but this node does not serve yet: {why}"),
            })
        })
    }
}

/// Returns the number of voters, and how many there should be, if that is more.
fn too_few_voters(status: &Status) -> Option<(usize, usize)> {
    let voters = status.members.iter().filter(|member| member.part == MemberRole::Voter).count();
    Some((voters, status.discovery.as_ref()?.voters)).filter(|(voters, wanted)| voters < wanted)
}
