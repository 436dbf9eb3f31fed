//! Renewal of certificates while the node runs.

use std::time::Duration;

use diskeyval_proto::tls::Policy;
use diskeyval_proto::{Answer, Request, Tls};

use super::{Handle, NodeShared, Pending, Promise, lock};
use crate::driver::inbox::InboxMessage;
use crate::net::renewal::{Renewal, RenewalError};
use crate::troubles::Trouble;

impl Handle {
    /// Uses these certificates from now on. The answer arrives when all connections use them.
    ///
    /// # Errors
    /// The certificates cannot be used.
    pub fn reload_tls(&self, tls: &Tls) -> Result<Pending<()>, RenewalError> {
        let renewed = self.shared.renew(self.budget, |renewal| Ok(Some(renewal.take(tls)?)))?;
        renewed.ok_or(RenewalError::NoFiles)
    }

    /// Reads the certificate files of the node and the files of the Redis port again. May block.
    /// Returns `None` if the certificates of the node are unchanged.
    ///
    /// # Errors
    /// There are no files, or they cannot be used.
    pub fn reload(&self) -> Result<Option<Pending<()>>, RenewalError> {
        let renewed = self.shared.renew(self.budget, Renewal::reload);
        let port_has_files =
            self.shared.inbox.redis_files.get().map_or(Ok(false), |files| files.reload())?;
        if port_has_files && matches!(renewed, Err(RenewalError::NoFiles)) {
            Ok(None)
        } else {
            renewed
        }
    }
}

impl NodeShared {
    /// Returns the interval at which to poll the certificate files, or `None` if there are no
    /// files.
    pub fn look_every(&self) -> Option<Duration> {
        lock(self.renewal.as_ref()?).look_every()
    }

    /// Polls the certificate files, and uses their content if it has changed. May block.
    pub fn look_at_files(&self, budget: Duration) {
        // The answer arrives later, and is not needed. An error is reported as an event.
        drop(self.renew(budget, Renewal::look));
    }

    fn renew(
        &self,
        budget: Duration,
        take: impl FnOnce(&mut Renewal) -> Result<Option<Policy>, RenewalError>,
    ) -> Result<Option<Pending<()>>, RenewalError> {
        let Some(renewal) = &self.renewal else { return Ok(None) };
        // Hold the lock until the certificates are queued, so that the driver gets the newest ones
        // last.
        let mut renewal = lock(renewal);
        let taken = take(&mut renewal);
        self.inbox.troubles.set(Trouble::CertificateFiles, renewal.problem());
        match taken {
            Ok(None) => Ok(None),
            Ok(Some(policy)) => {
                self.inbox.redis_files.get().into_iter().for_each(|files| files.renew(&policy));
                self.inbox.push(InboxMessage::Certificates { policy: Box::new(policy) });
                let (promise, pending) =
                    Promise::new(|answer| matches!(answer, Answer::LinksRenewed).then_some(Ok(())));
                self.inbox.ask(Request::RenewLinks, budget, promise);
                Ok(Some(pending))
            }
            Err(error) => {
                drop(renewal);
                self.inbox.refuse_certificates(&error);
                Err(error)
            }
        }
    }
}
