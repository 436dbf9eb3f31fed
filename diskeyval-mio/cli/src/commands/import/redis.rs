//! Copies the strings and hashes of a running Redis, with their TTLs. It only reads there.

use std::env;
use std::io::{self, BufRead, BufReader, ErrorKind, Read, Write};
use std::net::TcpStream;
use std::time::Duration;

use diskeyval_host::{io_error_text, redis_keys, resolve};
use diskeyval_mio::{Address, Bytes};

use super::{Item, Pair, Sink};
use crate::commands::files::LARGEST_VALUE;
use crate::exit::Failure;

/// The keys of one round trip. Redis buffers their values.
const PAGE: &[u8] = b"250";

const TIMEOUT: Duration = Duration::from_secs(30);

/// What a URL says. It has no `Debug`, and no message quotes it: it may have a password.
pub(super) struct Server {
    address: Address,
    /// The arguments of `AUTH`.
    login: Vec<Vec<u8>>,
    /// `None` stands for all.
    database: Option<u64>,
}

impl Server {
    /// Returns `None` if this is the name of a file.
    pub(super) fn of(name: &str) -> Result<Option<Server>, Failure> {
        match name.split_once("://") {
            Some(("redis" | "valkey", rest)) => Server::parse(rest).map(Some).ok_or_else(|| {
                Failure::input(
                    "the form of the URL is redis://[USER[:PASSWORD]@]HOST[:PORT][/DATABASE]",
                )
            }),
            Some(("rediss" | "valkeys", _)) => Err(Failure::input(
                "`import` does not speak TLS to Redis: use a tunnel, such as stunnel",
            )),
            _ => Ok(None),
        }
    }

    fn parse(url: &str) -> Option<Server> {
        let (login, rest) = url.rsplit_once('@').unwrap_or(("", url));
        let (host, database) = rest.split_once('/').unwrap_or((rest, ""));
        let decoded = |text| Vec::from_iter(percent_encoding::percent_decode_str(text));
        let (user, password) = match login.split_once(':') {
            Some((user, password)) => (user, Some(decoded(password))),
            None => {
                (login, env::var_os("REDISCLI_AUTH").map(|password| password.into_encoded_bytes()))
            }
        };
        // As for redis-cli, a single word before the `@` is the password if there is no other.
        let login =
            [decoded(user)].into_iter().chain(password).filter(|word| !word.is_empty()).collect();
        let address = host.parse().or_else(|_| format!("{host}:6379").parse()).ok()?;
        Some(Server {
            address,
            login,
            database: if database.is_empty() { None } else { Some(database.parse().ok()?) },
        })
    }

    /// Passes on what a copy would lose. It reads no value.
    pub(super) fn check(&self, may_be_stale: bool, sink: Sink<'_>) -> Result<(), Failure> {
        let (mut redis, info) = self.begin(may_be_stale, sink)?;
        self.databases(&info).into_iter().try_for_each(|database| {
            redis.for_each_page(database, |redis, names| {
                redis.supported(database, names, sink).map(drop)
            })
        })
    }

    /// Connects, and passes on what the server's description shows to be lost. Returns that
    /// description, too.
    fn begin(
        &self,
        may_be_stale: bool,
        sink: Sink<'_>,
    ) -> Result<(Connection<'_>, String), Failure> {
        let mut redis = Connection::open(&self.address)?;
        if !self.login.is_empty() {
            redis.ask(
                &[&b"AUTH"[..]]
                    .into_iter()
                    .chain(self.login.iter().map(Vec::as_slice))
                    .collect::<Vec<_>>(),
            )?;
        }
        let info = self.describe(&mut redis, may_be_stale)?;
        if info.contains("cluster_enabled:1") {
            sink(Item::Loss(
                "this Redis is one shard of a cluster, so import from each of its masters".into(),
            ))?;
        }
        for (database, counts) in
            keyspace(&info).filter(|(number, _)| self.database.is_none_or(|only| only == *number))
        {
            // Redis and Valkey have each their own name for that.
            let has_ttls = |(name, count): (&str, &str)| {
                ["subexpiry", "keys_with_volatile_items"].contains(&name) && count != "0"
            };
            if counts.split(',').filter_map(|count| count.split_once('=')).any(has_ttls) {
                sink(Item::Loss(format!(
                    "fields of hashes lose their TTLs (database {database})"
                )))?;
            }
        }
        Ok((redis, info))
    }

    /// Returns the answer to `INFO`, unless it shows a stale replica.
    fn describe(&self, redis: &mut Connection<'_>, may_be_stale: bool) -> Result<String, Failure> {
        let info = match redis.ask(&[b"INFO"]) {
            // A user that may only read keys has to name the database.
            Err(_) if self.database.is_some() => String::new(),
            info => String::from_utf8_lossy_owned(info?.concat()),
        };
        if info.contains("master_link_status:down") && !may_be_stale {
            return Err(Failure::not_accepted(format!(
                "Redis at {} is a replica without a link to its master, so its keys may be old or \
                 missing: name the master, or add --stale if that is lost",
                self.address
            )));
        }
        Ok(info)
    }

    fn databases(&self, info: &str) -> Vec<u64> {
        self.database
            .map_or_else(|| keyspace(info).map(|(number, _)| number).collect(), |only| vec![only])
    }

    pub(super) fn copy(&self, may_be_stale: bool, sink: Sink<'_>) -> Result<(), Failure> {
        let (mut redis, info) = self.begin(may_be_stale, sink)?;
        let mut is_empty = true;
        let mut pass = |item| {
            is_empty = false;
            sink(item)
        };
        for database in self.databases(&info) {
            redis.for_each_page(database, |redis, names| {
                redis.copy_keys(database, names, &mut pass)
            })?;
        }
        // The link may have failed meanwhile.
        self.describe(&mut redis, may_be_stale)?;
        let used: Vec<u64> = keyspace(&info).map(|(number, _)| number).collect();
        let why = match self.database {
            _ if !is_empty => return Ok(()),
            _ if info.contains("_mode:sentinel") => "is a sentinel: name its master".into(),
            _ if info.contains("master_link_status:down") => {
                "is a replica that has not synchronized: name its master".into()
            }
            Some(only) if !used.is_empty() && !used.contains(&only) => {
                format!("has no keys in database {only}, but in {used:?}")
            }
            None if used.is_empty() => "names no database with keys: if it has some, give one as \
                                        in redis://HOST:PORT/0"
                .into(),
            _ => "shows this user no keys".into(),
        };
        Err(Failure::input(format!("nothing was imported, since Redis at {} {why}", self.address)))
    }
}

/// Returns each database that has keys, with its counts.
fn keyspace(info: &str) -> impl Iterator<Item = (u64, &str)> {
    let lines = info.lines().filter_map(|line| line.strip_prefix("db")?.split_once(":keys="));
    lines.filter_map(|(number, counts)| Some((number.parse().ok()?, counts)))
}

/// A reply of Redis.
#[derive(Debug, PartialEq)]
pub(super) enum Reply {
    /// All of its strings and numbers, in order. A null has none.
    Words(Vec<Bytes>),
    TooLarge,
    Error(String),
}

/// Reads one reply of RESP 2, in bounded memory.
pub(super) fn read_reply(input: &mut impl BufRead) -> io::Result<Reply> {
    let invalid = || io::Error::new(ErrorKind::InvalidData, "the answer is none of Redis");
    // All words share one buffer: a hash can have millions of short ones.
    let (mut content, mut ends) = (Vec::new(), Vec::new());
    let (mut line, mut missing, mut bytes) = (Vec::new(), 1_u64, 0_u64);
    while missing > 0 {
        missing -= 1;
        line.clear();
        if input.take(4096).read_until(b'\n', &mut line)? == 0 {
            return Err(ErrorKind::UnexpectedEof.into());
        }
        let (kind, text) =
            line.strip_suffix(b"\r\n").and_then(<[u8]>::split_first).ok_or_else(invalid)?;
        let length = str::from_utf8(text).ok().and_then(|text| text.parse::<u64>().ok());
        bytes = bytes
            .saturating_add(line.len() as u64)
            .saturating_add(length.filter(|_| *kind == b'$').unwrap_or(0));
        let fits = bytes <= 2 * LARGEST_VALUE;
        let to: &mut dyn Write = if fits { &mut content } else { &mut io::sink() };
        match (kind, length) {
            (b'-', _) => return Ok(Reply::Error(String::from_utf8_lossy(text).into_owned())),
            (b'+' | b':', _) => to.write_all(text)?,
            (b'*' | b'$', None) if text == b"-1" => continue,
            (b'*', Some(length)) => {
                missing = missing.saturating_add(length);
                continue;
            }
            (b'$', Some(length)) => {
                io::copy(&mut input.take(length), to)?;
                input.read_exact(&mut [0; 2])?;
            }
            _ => return Err(invalid()),
        }
        ends.extend(u32::try_from(content.len()).ok().filter(|_| fits));
    }
    if bytes > 2 * LARGEST_VALUE {
        return Ok(Reply::TooLarge);
    }
    let (content, mut start) = (Bytes::from(content), 0);
    let word = |end: u32| content.slice(std::mem::replace(&mut start, end as usize)..end as usize);
    Ok(Reply::Words(ends.into_iter().map(word).collect()))
}

/// A key that can be copied.
struct Supported<'n> {
    name: &'n Bytes,
    /// Its name in this store.
    key: Vec<u8>,
    is_hash: bool,
}

struct Connection<'a> {
    address: &'a Address,
    stream: BufReader<TcpStream>,
    /// The commands that are sent before the next reply is read.
    queued: Vec<u8>,
}

fn unsupported(database: u64, name: &[u8], why: &str) -> Item {
    Item::Unsupported(name.to_vec(), format!("{why} (database {database})"))
}

fn failure(address: &Address, why: &str) -> Failure {
    let remedy = if why.starts_with("NOAUTH") || why.starts_with("WRONGPASS") {
        "; give the password in REDISCLI_AUTH"
    } else {
        ""
    };
    Failure::failed(format!(
        "cannot copy from Redis at {address}: {}{remedy}",
        why.trim_end_matches('.')
    ))
}

impl Connection<'_> {
    fn open(address: &Address) -> Result<Connection<'_>, Failure> {
        let open = || {
            let mut stream = Err(io::Error::from(ErrorKind::NotFound));
            for one in resolve(address)? {
                stream = stream.or_else(|_| TcpStream::connect_timeout(&one, TIMEOUT));
            }
            let stream = stream?;
            stream.set_read_timeout(Some(TIMEOUT))?;
            stream.set_write_timeout(Some(TIMEOUT)).map(|()| stream)
        };
        let stream = open().map_err(|error| failure(address, &io_error_text(&error)))?;
        Ok(Connection { address, stream: BufReader::new(stream), queued: Vec::new() })
    }

    fn queue(&mut self, words: &[&[u8]]) {
        self.queued.extend(format!("*{}\r\n", words.len()).bytes());
        words.iter().for_each(|word| {
            self.queued.extend([format!("${}\r\n", word.len()).as_bytes(), word, b"\r\n"].concat())
        });
    }

    fn reply(&mut self) -> Result<Reply, Failure> {
        let sent = self.stream.get_mut().write_all(&std::mem::take(&mut self.queued));
        sent.and_then(|()| read_reply(&mut self.stream))
            .map_err(|error| failure(self.address, &io_error_text(&error)))
    }

    fn words(&mut self) -> Result<Vec<Bytes>, Failure> {
        match self.reply()? {
            Reply::Words(words) => Ok(words),
            Reply::TooLarge => Err(failure(self.address, "an answer is too large")),
            // The arguments of an unknown command may be the password.
            Reply::Error(why) => {
                Err(failure(self.address, why.split(", with args").next().unwrap_or_default()))
            }
        }
    }

    fn ask(&mut self, command: &[&[u8]]) -> Result<Vec<Bytes>, Failure> {
        self.queue(command);
        self.words()
    }

    /// Passes on the names in a database, page by page.
    fn for_each_page(
        &mut self,
        database: u64,
        mut each: impl FnMut(&mut Self, &[Bytes]) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        // A connection begins in the first one, and not every server has `SELECT`.
        if database > 0 {
            self.ask(&[b"SELECT", database.to_string().as_bytes()])?;
        }
        let mut cursor = Some(Bytes::from("0"));
        while let Some(at) = cursor {
            let page = self.ask(&[b"SCAN", &at, b"COUNT", PAGE])?;
            each(self, page.get(1..).unwrap_or_default())?;
            cursor = page.into_iter().next().filter(|next| next != "0");
        }
        Ok(())
    }

    /// Returns the names that can be copied, and passes on the others.
    fn supported<'n>(
        &mut self,
        database: u64,
        names: &'n [Bytes],
        sink: Sink<'_>,
    ) -> Result<Vec<Supported<'n>>, Failure> {
        names.iter().for_each(|name| self.queue(&[b"TYPE", name]));
        let types: Vec<Vec<u8>> =
            names.iter().map(|_| Ok(self.words()?.concat())).collect::<Result<_, Failure>>()?;
        let mut supported = Vec::new();
        for (name, kind) in names.iter().zip(&types) {
            match (&kind[..], redis_keys::key(database, name)) {
                (b"none", _) => {}
                (_, Err(why)) => sink(unsupported(database, name, why))?,
                (b"string" | b"hash", Ok(key)) => {
                    supported.push(Supported { name, key: key.to_vec(), is_hash: kind == b"hash" })
                }
                _ => {
                    sink(unsupported(database, name, &format!("it is a {}", kind.escape_ascii())))?
                }
            }
        }
        Ok(supported)
    }

    fn copy_keys(&mut self, database: u64, names: &[Bytes], sink: Sink<'_>) -> Result<(), Failure> {
        let left_out = |name: &Bytes, why: &str| unsupported(database, name, why);
        let asked = self.supported(database, names, sink)?;
        for Supported { name, is_hash, .. } in &asked {
            self.queue(&[if *is_hash { b"HGETALL" } else { b"GET" }, name]);
            self.queue(&[b"PTTL", name]);
        }
        for Supported { name, key, is_hash } in asked {
            let (value, ttl) = (self.reply()?, self.words()?.concat());
            let ttl: f64 = String::from_utf8_lossy(&ttl)
                .parse()
                .map_err(|_| failure(self.address, "a TTL is no number"))?;
            let pair = |value: Bytes| {
                Item::Pair(Pair {
                    key: key.clone(),
                    value: value.into(),
                    seconds: (ttl >= 0.0).then(|| ttl.max(10.0) / 1000.0),
                })
            };
            sink(match value {
                // The key is gone by now.
                Reply::Words(words) if words.is_empty() || ttl < -1.0 => continue,
                Reply::Words(words) if is_hash => pair(redis_keys::hash(words.as_chunks().0)),
                Reply::Words(words) => redis_keys::string(words[0].clone())
                    .map_or_else(|why| left_out(name, why), pair),
                Reply::TooLarge => Item::TooLarge(key),
                Reply::Error(why) if why.starts_with("WRONGTYPE") => {
                    left_out(name, "its type has just changed")
                }
                Reply::Error(why) => return Err(failure(self.address, &why)),
            })?;
        }
        Ok(())
    }
}
