//! A TCP stream without SIGPIPE, which smol's own stream raises after the peer has closed.

use std::io::{self, ErrorKind, IoSlice};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use diskeyval_core::ConnId;
use diskeyval_core::host::adapter::Report;
use diskeyval_core::host::send;
use futures_lite::{AsyncRead, AsyncWrite};
use smol::Async;
use smol::net::TcpStream;

use super::shared::Mail;

pub(super) struct Socket {
    stream: TcpStream,
    /// The same socket, as the reactor knows it.
    source: Arc<Async<std::net::TcpStream>>,
    /// Set until an inbound connection is first answered, which takes a whole TLS hello.
    unanswered: Option<(ConnId, Arc<Mail>)>,
}

impl Socket {
    pub(super) fn new(stream: TcpStream) -> Socket {
        // Without this, small frames would wait for the acknowledgement of earlier ones.
        let _ = stream.set_nodelay(true);
        Socket { source: stream.clone().into(), stream, unanswered: None }
    }

    /// Creates the socket of an inbound connection, which reports the hello.
    pub(super) fn accepted(stream: TcpStream, conn: ConnId, mail: Arc<Mail>) -> Socket {
        Socket { unanswered: Some((conn, mail)), ..Socket::new(stream) }
    }

    pub(super) fn source(&self) -> &Arc<Async<std::net::TcpStream>> {
        &self.source
    }
}

impl AsyncRead for Socket {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        into: &mut [u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_read(context, into)
    }
}

impl AsyncWrite for Socket {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    /// rustls writes with this function.
    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        pieces: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        if let Some((conn, mail)) = self.unanswered.take() {
            mail.post_for_later(Report::handshaking(conn));
        }
        loop {
            match send(&mut self.source.get_ref(), pieces) {
                Err(error) if error.kind() == ErrorKind::WouldBlock => {
                    ready!(self.source.poll_writable(context))?;
                }
                sent => return Poll::Ready(sent),
            }
        }
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_close(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_close(context)
    }
}
