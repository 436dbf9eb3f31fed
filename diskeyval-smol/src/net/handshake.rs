//! The task of a connection, until its TLS handshake is done.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use async_rustls::{TlsAcceptor, TlsConnector, TlsStream};
use diskeyval_core::host::adapter::Report;
use diskeyval_core::{ConnId, tls};
use futures_lite::{AsyncReadExt, AsyncWriteExt};
use smol::net::TcpStream;

use super::link::Link;
use super::shared::{ConnectionQueue, Mail};
use super::socket::Socket;

/// After a refusal, this many more bytes are read and dropped. A whole handshake has fewer.
const MOST_UNHEARD: usize = 256 << 10;

pub(super) struct Handshake {
    pub(super) conn: ConnId,
    pub(super) queue: Arc<ConnectionQueue>,
    pub(super) mail: Arc<Mail>,
}

impl Handshake {
    /// The task of an inbound connection.
    pub(super) async fn serve(self, stream: std::net::TcpStream, acceptor: TlsAcceptor) {
        let secured = match TcpStream::try_from(stream) {
            Ok(stream) => {
                let socket = Socket::accepted(stream, self.conn, self.mail.clone());
                acceptor
                    .accept(socket)
                    .into_fallible()
                    .await
                    .map(TlsStream::from)
                    .map_err(|(error, rest)| (error, Some(rest)))
            }
            Err(error) => Err((error, None)),
        };
        self.run(secured).await;
    }

    /// The task of an outbound connection.
    pub(super) async fn connect(self, to: SocketAddr, connector: TlsConnector) {
        let secured = match smol::Async::<std::net::TcpStream>::connect(to).await {
            Ok(stream) => {
                self.mail.post(Report::handshaking(self.conn));
                let handshake = connector.connect(tls::server_name(), Socket::new(stream.into()));
                handshake
                    .into_fallible()
                    .await
                    .map(TlsStream::from)
                    .map_err(|(error, rest)| (error, Some(rest)))
            }
            Err(error) => Err((error, None)),
        };
        self.run(secured).await;
    }

    async fn run(self, secured: Result<TlsStream<Socket>, (io::Error, Option<Socket>)>) {
        let Handshake { conn, queue, mail } = self;
        match secured {
            Ok(stream) => {
                mail.post(Report::secured(conn, stream.get_ref().1));
                Link::new(conn, stream, queue, mail.clone()).run().await;
            }
            Err((error, rest)) => {
                mail.post(Report::ended(conn, Err(error)));
                linger(rest).await;
            }
        }
        mail.post(Report::gone(conn));
    }
}

/// Reads and drops further bytes, so that the TLS alert with the reason reaches the peer: closing a
/// socket with unread bytes would reset the connection. A peer that sends more than a handshake
/// does not get the alert.
pub(super) async fn linger(rest: Option<Socket>) {
    let Some(mut stream) = rest else { return };
    let (mut scratch, mut left) = ([0; 4096], MOST_UNHEARD);
    if stream.close().await.is_ok() {
        while left > 0
            && let Ok(n @ 1..) = stream.read(&mut scratch).await
        {
            left = left.saturating_sub(n);
        }
    }
}
