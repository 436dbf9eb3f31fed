//! A minimal client for the Redis port.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::time::Duration;

pub(crate) const AGES: Duration = Duration::from_secs(120);

/// Sends a request whose reply has one line.
pub(crate) fn ask(stream: &mut (impl Read + Write), request: &str) -> io::Result<String> {
    stream.write_all(format!("{request}\r\n").as_bytes())?;
    BufReader::new(stream).lines().next().ok_or(io::ErrorKind::UnexpectedEof)?
}

pub(crate) fn connect(port: u16) -> io::Result<TcpStream> {
    let stream = TcpStream::connect(("127.0.0.1", port))?;
    stream.set_read_timeout(Some(AGES)).map(|()| stream)
}
