//! Certificate renewal with open connections.

use diskeyval_core::{CertificateStatus, Certificates, CloseReason, DialError, Input, Origin};

use super::socket::Stage;
use super::{Net, conn};
use crate::tls::{Context, explain};

impl Net {
    /// Uses new certificates from now on. Unfinished handshakes and connections to peers that are no longer
    /// trusted are closed.
    pub(crate) fn renew(&mut self, tls: Context) {
        self.tls = tls;
        let mut ids: Vec<usize> = self.sockets.keys().copied().collect();
        ids.sort_unstable();
        for id in ids {
            let Some(socket) = self.sockets.get_mut(&id) else { continue };
            match (socket.stage, socket.origin) {
                (Stage::Handshake, origin) => {
                    if let Origin::Dialled(dial) = origin {
                        let why = DialError::Other("certificates were renewed during the handshake".into());
                        self.inputs.push(Input::DialFailed { dial, why });
                    }
                    self.remove(id);
                }
                (Stage::Open, _) => {
                    if let Err(error) = self.tls.check(socket.session()) {
                        let why = CloseReason::Broken(explain(&error));
                        self.inputs.push(Input::Closed { conn: conn(id), why });
                        socket.hang_up();
                        self.dirty.push(id);
                        self.undated.push(id);
                    }
                }
                (Stage::Closing { .. }, _) => {}
            }
        }
    }

    /// Returns the expiry of the certificates in use.
    pub(crate) fn certificates(&self) -> Certificates {
        let open = self.sockets.values().filter(|socket| socket.stage == Stage::Open);
        self.tls.certificates(open.map(|socket| socket.session()))
    }

    /// Returns the expiry of the certificates of remote clients.
    pub(crate) fn client_certificates(&self) -> Vec<CertificateStatus> {
        let open = self.sockets.values().filter(|socket| socket.stage == Stage::Open);
        diskeyval_host::client_certificates(open.map(|socket| socket.session().peer_certificates()))
    }
}
