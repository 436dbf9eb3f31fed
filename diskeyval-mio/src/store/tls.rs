//! Renewal of certificates while the node runs.

use diskeyval_core::Tls;
use diskeyval_host::{RenewalError, wait};

use super::Store;

/// # Certificates
///
/// You can replace certificate, key and CAs while the node runs. The node then reconnects to each peer. An old
/// connection closes when the new one is up, or after `rpc_timeout`; that of a peer that is no longer trusted closes at
/// once.
///
/// [`status`](crate::Node::status) shows when certificates expire, and [`Event::CertExpires`](crate::Event::CertExpires) warns before.
impl<K> Store<K> {
    /// Replaces certificate, key and CAs, each given as PEM text. The certificate must be for the same node id. When
    /// this returns `Ok`, new connections use the new certificate only.
    ///
    /// A node with certificate files continues to check them, and uses their content when it changes.
    ///
    /// # Errors
    /// - [`RenewalError::Bad`]: one part is invalid, and the error says which. The old certificate stays in use.
    /// - [`RenewalError::Ended`]: the node has stopped.
    #[doc(alias = "renew_certificates")]
    pub fn reload_tls(&self, cert: &str, key: &str, ca: &str) -> Result<(), RenewalError> {
        let tls = Tls { cert: cert.into(), key: key.into(), ca: ca.into() };
        Ok(wait(self.handle.reload_tls(&tls)?)?)
    }

    /// Reads the configured certificate files ([`Config::tls_files`](crate::Config::tls_files)) now, and uses their
    /// content as [`reload_tls`](crate::Node::reload_tls) does. If it is in use already, nothing happens. The passwords and certificates
    /// of the [port for Redis clients](crate::Redis) are read again, too.
    ///
    /// # Errors
    /// As [`reload_tls`](crate::Node::reload_tls), and [`RenewalError::NoFiles`] if the node has no certificate files.
    #[doc(alias = "reload_certificates")]
    pub fn reload(&self) -> Result<(), RenewalError> {
        self.handle.reload()?.map_or(Ok(()), |renewed| Ok(wait(renewed)?))
    }
}
