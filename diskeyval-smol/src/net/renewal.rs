//! Certificate renewal with open connections.

use diskeyval_core::tls::{self, Policy};
use diskeyval_core::{CertificateStatus, Certificates, CloseReason, ConnId, DialError, Input};

use super::{Net, Stage};
use crate::lock;

impl Net {
    /// Uses new certificates from now on. Unfinished handshakes and connections to peers that are no longer
    /// trusted are closed. Call `collect` before.
    pub(crate) fn renew(&mut self, policy: &Policy, inputs: &mut Vec<Input>) {
        lock(&self.common.policy).clone_from(policy);
        // Dropping a task closes its connection.
        self.connections.retain(|id, connection| {
            self.strangers.end(*id);
            if let (Stage::Coming, Some(dial)) = (connection.stage, connection.dial) {
                let why = DialError::Other("certificates were renewed during the handshake".into());
                inputs.push(Input::DialFailed { dial, why });
            }
            connection.stage != Stage::Coming
        });
        for (id, connection) in self.connections.iter_mut().filter(|(_, one)| one.stage == Stage::Open) {
            let checked = policy.check_peer(Some(&connection.shown), connection.dial.is_some());
            if let Err(error) = checked {
                let (conn, why) = (ConnId(*id), CloseReason::Broken(tls::explain(&error)));
                inputs.push(Input::Closed { conn, why });
                connection.stage = Stage::Going;
                connection.queue.close();
                connection.queue.flush();
            }
        }
    }

    /// Returns the expiry of the certificates in use.
    pub(crate) fn certificates(&self) -> Certificates {
        let open = self.connections.values().filter(|connection| connection.stage == Stage::Open);
        lock(&self.common.policy).status(open.map(|connection| Some(&connection.shown[..])))
    }

    /// Returns the expiry of the certificates of remote clients.
    pub(crate) fn client_certificates(&self) -> Vec<CertificateStatus> {
        let open = self.connections.values().filter(|connection| connection.stage == Stage::Open);
        diskeyval_host::client_certificates(open.map(|connection| Some(&connection.shown[..])))
    }
}
