//! Renewal of certificates while the node runs.

use diskeyval_proto::{Error, Fault, Refusal, Tls};

use super::Store;
use crate::api::handle::{Handle, Pending, yield_if_due};
use crate::blocking::unblock;
use crate::net::renewal::RenewalError;

/// # Certificates
///
/// You can replace certificate, key and CAs while the node runs. The node then reconnects to each
/// peer. An old connection closes when the new one is up, or after `rpc_timeout`; that of a peer
/// that is no longer trusted closes at once.
///
/// [`status`](Store::status) shows when certificates expire, and
/// [`Event::CertExpires`](diskeyval_proto::Event::CertExpires) warns before.
impl<K> Store<K> {
    /// Replaces certificate, key and CAs, each given as PEM text. The certificate must be for the
    /// same node id. When this returns `Ok`, new connections use the new certificate only.
    ///
    /// A node with certificate files continues to check them, and uses their content when it
    /// changes.
    ///
    /// # Errors
    /// - [`RenewalError::Bad`]: one part is invalid, and the error says which. The old certificate
    ///   stays in use.
    /// - [`RenewalError::Ended`]: the node has stopped.
    ///
    /// # Cancellation
    /// The certificates are replaced once the future was polled, even if the future is dropped.
    #[doc(alias = "renew_certificates")]
    pub async fn reload_tls(&self, cert: &str, key: &str, ca: &str) -> Result<(), RenewalError> {
        let tls = Tls { cert: cert.into(), key: key.into(), ca: ca.into() };
        self.renew_by(move |handle| handle.reload_tls(&tls).map(Some)).await
    }

    /// Reads the configured certificate files
    /// ([`Config::tls_files`](diskeyval_proto::Config::tls_files)) now, and uses their content as
    /// [`reload_tls`](Store::reload_tls) does. If it is in use already, nothing happens. The
    /// passwords and certificates of the [port for Redis clients](diskeyval_proto::Redis) are read
    /// again, too.
    ///
    /// # Errors
    /// As [`reload_tls`](Store::reload_tls), and [`RenewalError::NoFiles`] if the node has no
    /// certificate files.
    ///
    /// # Cancellation
    /// The certificates are replaced once the future was polled, even if the future is dropped.
    #[doc(alias = "reload_certificates")]
    pub async fn reload(&self) -> Result<(), RenewalError> {
        self.renew_by(Handle::reload).await
    }

    async fn renew_by(
        &self,
        renew: impl FnOnce(&Handle) -> Result<Option<Pending<()>>, RenewalError> + Send + 'static,
    ) -> Result<(), RenewalError> {
        if self.handle.is_forked() {
            yield_if_due().await;
            return Err(Error::from(Refusal::Halted(Fault::Forked)).into());
        }
        let handle = self.handle.clone();
        // This may read files, and wait for another thread that does.
        match unblock(move || renew(&handle)).await? {
            Some(renewed) => Ok(renewed.await?),
            None => Ok(()),
        }
    }
}
