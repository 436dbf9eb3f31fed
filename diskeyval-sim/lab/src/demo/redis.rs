//! A Redis client, which moves on when its node fails.

use std::io::{self, BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use diskeyval::demo::store::{Answer, Store};

use diskeyval_mio::{Doubt, Error, Refusal};

/// The time to connect, and to get an answer. Nodes answer in less, unless they are frozen.
const PATIENCE: Duration = Duration::from_secs(3);

/// A client with one connection at a time.
pub(super) struct Redis {
    /// The ports of all nodes that it may use.
    nodes: Vec<SocketAddr>,
    present: usize,
    connection: Option<BufReader<TcpStream>>,
}

enum Reply {
    Done,
    Number(i64),
    Value(Option<String>),
}

const REFUSED: Error = Error::Refused(Refusal::Stopped);
const UNKNOWN: Error = Error::Unknown(Doubt::Stopped);

/// Redis tells no revisions.
impl Store for Redis {
    fn set(&mut self, key: &str, value: &str) -> Answer<()> {
        self.ask(&["SET", key, value]).map(|_| ((), None))
    }

    fn get(&mut self, key: &str) -> Answer<Option<String>> {
        match self.ask(&["GET", key])? {
            Reply::Value(value) => Ok((value, None)),
            _ => Err(UNKNOWN),
        }
    }

    fn delete(&mut self, key: &str) -> Answer<bool> {
        match self.ask(&["DEL", key])? {
            Reply::Number(deleted) => Ok((deleted == 1, None)),
            _ => Err(UNKNOWN),
        }
    }

    fn compare_and_set(&mut self, key: &str, expect: Option<&str>, value: &str) -> Answer<bool> {
        let Some(expect) = expect else {
            return self
                .ask(&["SET", key, value, "NX"])
                .map(|reply| (matches!(reply, Reply::Done), None));
        };
        // Nothing has an effect before EXEC.
        let unsent = |_| REFUSED;
        self.ask(&["WATCH", key]).map_err(unsent)?;
        let (found, _) = self.get(key).map_err(unsent)?;
        if found.as_deref() != Some(expect) {
            self.ask(&["UNWATCH"]).map_err(unsent)?;
            return Ok((false, None));
        }
        self.ask(&["MULTI"]).map_err(unsent)?;
        self.ask(&["SET", key, value]).map_err(unsent)?;
        self.ask(&["EXEC"]).map(|reply| (matches!(reply, Reply::Number(1)), None))
    }
}

impl Redis {
    /// Begins with one of the nodes.
    pub(super) fn new(nodes: Vec<SocketAddr>, first: usize) -> Redis {
        Redis { nodes, present: first, connection: None }
    }

    /// Sends a request. After an error, the next one goes to another node.
    fn ask(&mut self, words: &[&str]) -> Result<Reply, Error> {
        let mut connection = match self.connection.take() {
            Some(connection) => connection,
            None => self.connect().map_err(|_| REFUSED)?,
        };
        let mut request = format!("*{}\r\n", words.len());
        words.iter().for_each(|word| request += &format!("${}\r\n{word}\r\n", word.len()));
        let reply =
            connection.get_mut().write_all(request.as_bytes()).and_then(|()| read(&mut connection));
        match reply {
            Ok(Ok(reply)) => {
                self.connection = Some(connection);
                Ok(reply)
            }
            // A node that cannot serve now may be cut off.
            Ok(Err(why)) => Err(if why.starts_with("UNKNOWN") { UNKNOWN } else { REFUSED }),
            Err(_) => Err(UNKNOWN),
        }
    }

    fn connect(&mut self) -> io::Result<BufReader<TcpStream>> {
        self.present = (self.present + 1) % self.nodes.len();
        let stream = TcpStream::connect_timeout(&self.nodes[self.present], PATIENCE)?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(PATIENCE))?;
        Ok(BufReader::new(stream))
    }
}

/// Reads a reply, or the text of an error.
fn read(from: &mut impl BufRead) -> io::Result<Result<Reply, String>> {
    let mut line = String::new();
    from.read_line(&mut line)?;
    let number = || {
        line.get(1..)
            .and_then(|text| text.trim_end().parse::<i64>().ok())
            .ok_or(io::ErrorKind::InvalidData)
    };
    Ok(Ok(match line.bytes().next() {
        Some(b'+') => Reply::Done,
        Some(b'-') => return Ok(Err(line[1..].to_owned())),
        Some(b':') => Reply::Number(number()?),
        // The only list is that of a transaction with one request. It is over if there is none.
        Some(b'*') => match number()? {
            1 => return Ok(read(from)?.map(|_| Reply::Number(1))),
            _ => Reply::Number(0),
        },
        Some(b'$') => match usize::try_from(number()?) {
            Ok(len) => {
                let mut value = vec![0; len + 2];
                from.read_exact(&mut value)?;
                value.truncate(len);
                Reply::Value(String::from_utf8(value).ok())
            }
            Err(_) => Reply::Value(None),
        },
        _ => return Err(io::ErrorKind::UnexpectedEof.into()),
    }))
}
