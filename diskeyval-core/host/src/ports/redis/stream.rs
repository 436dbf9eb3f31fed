//! The socket of a client, with TLS or without. It never blocks.

use std::io::{self, ErrorKind, Read, Write};
use std::sync::Arc;

use mio::net::TcpStream;
use rustls::ServerConnection;
use rustls::pki_types::UnixTime;
use rustls::server::danger::ClientCertVerifier;

/// The first byte of a TLS handshake. No request begins with it.
const HANDSHAKE: u8 = 0x16;

pub(super) struct Stream {
    pub(super) socket: TcpStream,
    tls: Option<Box<ServerConnection>>,
    /// Whether nothing has arrived yet.
    is_new: bool,
    is_name_taken: bool,
    accepted_at: UnixTime,
    /// A CA that has come during the handshake. It has to accept the client before any request is
    /// read.
    new_ca: Option<Arc<dyn ClientCertVerifier>>,
}

impl Stream {
    pub(super) fn new(socket: TcpStream, tls: Option<ServerConnection>) -> Stream {
        Stream {
            socket,
            tls: tls.map(Box::new),
            is_new: true,
            is_name_taken: false,
            accepted_at: UnixTime::now(),
            new_ca: None,
        }
    }

    /// Returns whether a short read shows that the socket is empty. Unix then reports the next
    /// byte.
    pub(super) fn is_short_read_final(&self) -> bool {
        self.tls.is_none() && cfg!(unix)
    }

    /// Returns the name by which the client has asked for this server in the handshake, once.
    pub(super) fn take_server_name(&mut self) -> Option<String> {
        let is_taken = std::mem::replace(&mut self.is_name_taken, true);
        self.tls.as_ref().filter(|_| !is_taken)?.server_name().map(String::from)
    }

    /// Verifies the certificate of the client with another CA: now, or at the end of the handshake.
    pub(super) fn verify_again(&mut self, ca: Arc<dyn ClientCertVerifier>) -> io::Result<()> {
        self.new_ca = Some(ca);
        self.verify_with_new_ca()
    }

    fn verify_with_new_ca(&mut self) -> io::Result<()> {
        let Some(tls) = self.tls.as_ref().filter(|tls| !tls.is_handshaking()) else {
            return Ok(());
        };
        let Some(ca) = self.new_ca.take() else { return Ok(()) };
        let verified = match tls.peer_certificates() {
            // A certificate that has expired since the handshake closes no connection, so an added
            // CA must not either.
            Some([own, intermediates @ ..]) => ca
                .verify_client_cert(own, intermediates, UnixTime::now())
                .or_else(|_| ca.verify_client_cert(own, intermediates, self.accepted_at)),
            _ => Err(rustls::Error::NoCertificatesPresented),
        };
        let refused = |error| format!("the new CA for clients refuses an open connection: {error}");
        verified.map(drop).map_err(|error| io::Error::new(ErrorKind::InvalidData, refused(error)))
    }

    /// Sends an error to a client that speaks TLS at a plain port, or plain text at a TLS port.
    fn check_first_byte(&mut self, buffer: &mut [u8]) -> io::Result<()> {
        let has_byte = self.socket.peek(&mut buffer[..1])? > 0;
        self.is_new = false;
        let why = match (has_byte, buffer[0] == HANDSHAKE, self.tls.is_some()) {
            (true, true, false) => "this port speaks no TLS: connect with redis://",
            (true, false, true) => "this port speaks only TLS: connect with rediss:// or --tls",
            _ => return Ok(()),
        };
        // Closing a connection with unread data would discard the answer.
        let _ = self.socket.read(buffer);
        self.socket.write_all(format!("-ERR {why}\r\n").as_bytes())?;
        Err(io::Error::new(ErrorKind::InvalidData, why))
    }

    /// Ends the TLS session with `close_notify`, if the socket accepts the alert now.
    pub(super) fn close(&mut self) {
        self.tls.iter_mut().for_each(|tls| tls.send_close_notify());
        let _ = self.flush();
    }
}

impl Read for Stream {
    /// Reads from the socket once at most. `Interrupted` means that this has brought no request
    /// yet.
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.is_new {
            self.check_first_byte(buffer)?;
        }
        let Some(tls) = &mut self.tls else { return self.socket.read(buffer) };
        let mut processed = Ok(());
        if tls.wants_read() {
            tls.read_tls(&mut self.socket)?;
            processed = tls
                .process_new_packets()
                .map(drop)
                .map_err(|error| io::Error::new(ErrorKind::InvalidData, error));
        }
        let verified = processed.and_then(|()| self.verify_with_new_ca());
        let Some(tls) = &mut self.tls else { unreachable!("this stream has TLS") };
        let read = verified.and_then(|()| tls.reader().read(buffer));
        let wants_read = tls.wants_read();
        // The handshake, or an alert.
        let flushed = self.flush().or_else(|error| if wants_read { Ok(()) } else { Err(error) });
        match read {
            Err(error) if error.kind() == ErrorKind::WouldBlock => {
                flushed.and(Err(ErrorKind::Interrupted.into()))
            }
            read => read,
        }
    }
}

impl Write for Stream {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.flush()?;
        match &mut self.tls {
            Some(tls) => tls.writer().write(bytes),
            None => self.socket.write(bytes),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        while let Some(tls) = self.tls.as_mut().filter(|tls| tls.wants_write()) {
            tls.write_tls(&mut Unvectored(&mut self.socket))?;
        }
        Ok(())
    }
}

/// A vectored write to a closed socket raises SIGPIPE, which the program may not ignore.
struct Unvectored<'s>(&'s mut TcpStream);

impl Write for Unvectored<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
