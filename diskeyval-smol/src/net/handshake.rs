//! TLS handshakes.

use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use async_rustls::TlsStream;
use diskeyval_core::identity::Identity;
use diskeyval_core::{DialError, DialId, Input, Origin, tls};
use diskeyval_host::{ConnectionKind, check_file_limit, io_error_text};
use futures_lite::{AsyncReadExt, AsyncWriteExt, FutureExt};
use rustls::pki_types::CertificateDer;
use smol::Timer;
use smol::net::TcpStream;

use super::link::{self, Link};
use super::shared::{ConnectionQueue, News};
use super::socket::Socket;
use super::{CLOSING, Common};
use crate::lock;

/// After a refusal, this many more bytes are read and dropped. A whole handshake has fewer.
const MOST_UNHEARD: usize = 256 << 10;

/// Why the handshake has failed.
enum Failure {
    /// The timeout has passed.
    Late,
    /// The connection has ended without a TLS error: the reason, with the remaining socket.
    Ended(String, Option<Socket>),
    /// TLS has failed: the reason, with the remaining socket.
    Refused(String, Option<Socket>),
}

/// The task of an inbound connection.
pub(super) async fn accepted(
    common: Arc<Common>,
    queue: Arc<ConnectionQueue>,
    id: u64,
    stream: TcpStream,
    remote: SocketAddr,
) {
    // Without this, small frames would wait for the acknowledgement of earlier ones.
    let _ = stream.set_nodelay(true);
    // Members may use more of the file descriptors.
    let enough = check_file_limit(&stream, ConnectionKind::Program);
    let shake = common.acceptor().accept(Socket::accepted(stream, queue.clone())).into_fallible();
    match within(common.handshake, async { shake.await.map(TlsStream::from) }).await {
        Ok((_, Identity::Client(_))) if let Err(error) = &enough => {
            lock(&common.visitors).refused(remote.ip(), io_error_text(error));
        }
        Ok((stream, who)) => {
            common.opened(id, who, shown(&stream), Origin::Accepted);
            Link::new(id, stream, queue, common.mail.clone()).run().await;
        }
        Err(Failure::Late) => {
            lock(&common.visitors).late(remote);
        }
        // Load balancers check a port in this way, so it is no refusal.
        Err(Failure::Ended(..)) if !queue.has_sent_hello.load(Ordering::Relaxed) => {}
        Err(Failure::Ended(why, rest) | Failure::Refused(why, rest)) => {
            lock(&common.visitors).refused(remote.ip(), why);
            queue.has_sent_hello.store(false, Ordering::Relaxed);
            linger(rest).await;
        }
    }
    common.mail.post(News::Ended(id));
}

/// The second part of the task of an outbound connection.
pub(super) async fn dialled(
    common: Arc<Common>,
    queue: Arc<ConnectionQueue>,
    id: u64,
    dial: DialId,
    stream: TcpStream,
) {
    // Without this, small frames would wait for the acknowledgement of earlier ones.
    let _ = stream.set_nodelay(true);
    let shake = common.connector().connect(tls::server_name(), Socket::new(stream)).into_fallible();
    let failed = |why| common.mail.post(News::Failed(Input::DialFailed { dial, why }));
    match within(common.handshake, async { shake.await.map(TlsStream::from) }).await {
        Ok((stream, who)) => {
            common.opened(id, who, shown(&stream), Origin::Dialled(dial));
            Link::new(id, stream, queue, common.mail.clone()).run().await;
        }
        Err(Failure::Late) => failed(DialError::Silent),
        Err(Failure::Ended(why, rest) | Failure::Refused(why, rest)) => {
            failed(DialError::Tls(why));
            linger(rest).await;
        }
    }
    common.mail.post(News::Ended(id));
}

/// Waits for the handshake, and returns the identity in the peer's certificate.
async fn within(
    span: Duration,
    shake: impl Future<Output = Result<TlsStream<Socket>, (io::Error, Socket)>>,
) -> Result<(TlsStream<Socket>, Identity), Failure> {
    let shaken = async { shake.await.map_err(|(error, rest)| failure(&error, rest)) };
    let late = async {
        Timer::after(span).await;
        Err(Failure::Late)
    };
    let stream = shaken.or(late).await?;
    let (_, session) = stream.get_ref();
    match tls::peer_identity(session) {
        Ok(who) => Ok((stream, who)),
        Err(error) => Err(Failure::Refused(tls::explain(&error), None)),
    }
}

/// Returns the peer's certificates.
fn shown(stream: &TlsStream<Socket>) -> Vec<CertificateDer<'static>> {
    let (_, session) = stream.get_ref();
    session
        .peer_certificates()
        .map_or_else(Vec::new, |shown| shown.iter().cloned().map(CertificateDer::into_owned).collect())
}

/// Reads and drops further bytes, so that the TLS alert with the reason reaches the peer: closing a socket
/// with unread bytes would reset the connection. A peer that sends more than a handshake does not get the
/// alert.
pub(super) async fn linger(rest: Option<Socket>) {
    let Some(mut stream) = rest else { return };
    let read = async {
        let (mut scratch, mut left) = ([0; 4096], MOST_UNHEARD);
        if stream.close().await.is_ok() {
            while left > 0
                && let Ok(n @ 1..) = stream.read(&mut scratch).await
            {
                left = left.saturating_sub(n);
            }
        }
    };
    let late = async {
        Timer::after(CLOSING).await;
    };
    read.or(late).await;
}

fn failure(error: &io::Error, rest: Socket) -> Failure {
    match link::tls_error(error) {
        Some(error) => Failure::Refused(tls::explain(error), Some(rest)),
        None if error.kind() == ErrorKind::UnexpectedEof => {
            Failure::Ended("the other end hung up during the handshake".into(), Some(rest))
        }
        None => Failure::Ended(format!("the connection broke during the handshake: {error}"), Some(rest)),
    }
}
