//! A connection that keeps all that RESP2 and RESP3 tell about a reply.

use std::fmt;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::time::Duration;

/// The words of a request.
pub(crate) type Request = Vec<Vec<u8>>;

pub(crate) fn request(words: &[&str]) -> Request {
    words.iter().map(|word| word.as_bytes().to_vec()).collect()
}

pub(crate) fn show(request: &Request) -> String {
    request.iter().map(|word| format!("\"{}\"", word.escape_ascii())).collect::<Vec<_>>().join(" ")
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Reply {
    /// The first byte, which tells the type.
    pub(crate) kind: char,
    /// The rest of the first line, or the bytes of a string.
    pub(crate) text: String,
    pub(crate) items: Vec<Reply>,
}

impl fmt::Debug for Reply {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.kind, self.text)?;
        if self.items.is_empty() { Ok(()) } else { write!(f, "{:?}", self.items) }
    }
}

pub(crate) struct Connection(BufReader<TcpStream>);

impl Connection {
    pub(crate) fn open(port: u16) -> Connection {
        let stream = TcpStream::connect(("127.0.0.1", port)).expect("the server listens");
        stream.set_nodelay(true).expect("a socket");
        stream.set_read_timeout(Some(Duration::from_secs(120))).expect("a socket");
        Connection(BufReader::new(stream))
    }

    pub(crate) fn ask(&mut self, request: &Request) -> Reply {
        let mut bytes = format!("*{}\r\n", request.len()).into_bytes();
        for word in request {
            bytes.extend([format!("${}\r\n", word.len()).as_bytes(), word, b"\r\n"].concat());
        }
        self.0.get_mut().write_all(&bytes).expect("the server reads");
        self.read()
    }

    pub(crate) fn read(&mut self) -> Reply {
        let mut line = Vec::new();
        self.0.read_until(b'\n', &mut line).expect("a reply");
        let [kind, rest @ .., b'\r', b'\n'] = &line[..] else {
            panic!("no reply: {}", line.escape_ascii())
        };
        let mut reply = Reply {
            kind: char::from(*kind),
            text: rest.escape_ascii().to_string(),
            items: Vec::new(),
        };
        match (reply.kind, reply.text.parse::<usize>()) {
            ('$' | '=', Ok(length)) => {
                let mut bytes = vec![0; length + 2];
                self.0.read_exact(&mut bytes).expect("a string");
                reply.text = format!("\"{}\"", bytes[..length].escape_ascii());
            }
            ('*' | '~' | '>', Ok(count)) => reply.items = (0..count).map(|_| self.read()).collect(),
            ('%', Ok(pairs)) => reply.items = (0..2 * pairs).map(|_| self.read()).collect(),
            _ => {}
        }
        reply
    }
}
