//! Requests and answers of HTTP/1.1, as far as a monitor needs them: one request in a connection,
//! without a body.

use std::io::{self, ErrorKind, Read, Write};

use super::openmetrics::Format;

/// The largest request, in bytes.
pub(super) const MAX_BYTES: usize = 8 << 10;

const MAX_HEADERS: usize = 128;

pub(super) const OK: &str = "200 OK";
pub(super) const UNAVAILABLE: &str = "503 Service Unavailable";

/// A valid request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Request {
    /// `None` if there is nothing at its path.
    pub(super) target: Option<Target>,
    /// The client wants only the head of the answer.
    pub(super) is_head: bool,
}

/// What a client wants to know.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Target {
    /// The page for people.
    Home,
    Metrics(Format),
    Ready,
    Live,
}

/// An answer, after which the connection is closed.
#[derive(Debug)]
pub(super) struct Answer {
    pub(super) status: &'static str,
    kind: &'static str,
    /// Further header lines.
    headers: &'static str,
    pub(super) body: String,
}

const TEXT: &str = "text/plain; charset=utf-8";

impl Answer {
    /// Returns a line of text.
    fn text(status: &'static str, text: &str) -> Answer {
        Answer { status, kind: TEXT, headers: "", body: format!("{text}\n") }
    }

    pub(super) fn ok(text: &str) -> Answer {
        Answer::text(OK, text)
    }

    pub(super) fn not_found() -> Answer {
        Answer::text("404 Not Found", "there are /, /metrics, /ready and /live")
    }

    pub(super) fn unavailable(why: &str) -> Answer {
        Answer::text(UNAVAILABLE, why)
    }

    pub(super) fn metrics(format: Format, body: String) -> Answer {
        Answer { status: OK, kind: format.content_type(), headers: "", body }
    }

    /// Returns a page for people. A browser loads nothing else for it, from nowhere.
    pub(super) fn page(status: &'static str, body: String) -> Answer {
        let headers = "Content-Security-Policy: default-src 'none'; style-src 'unsafe-inline'; \
                       script-src 'unsafe-inline'; img-src data:; connect-src 'self'; base-uri \
                       'none'; form-action 'none'; frame-ancestors 'none'\r\n";
        Answer { status, kind: "text/html; charset=utf-8", headers, body }
    }

    pub(super) fn send(&self, to: &mut impl Write, is_head: bool) -> io::Result<()> {
        let Answer { status, kind, headers, body } = self;
        let length = body.len();
        let head = format!(
            "HTTP/1.1 {status}\r\nContent-Type: {kind}\r\nContent-Length: \
             {length}\r\n{headers}X-Content-Type-Options: nosniff\r\nCache-Control: \
             no-store\r\nConnection: close\r\n\r\n"
        );
        let body = if is_head { "" } else { body };
        to.write_all([head.as_str(), body].concat().as_bytes())
    }
}

/// Reads a request. Returns `None` if the client has sent nothing: browsers open connections that
/// they may need later.
///
/// # Errors
/// The answer to an invalid request.
pub(super) fn read(from: &mut impl Read) -> Result<Option<Request>, Answer> {
    let mut bytes = [0; MAX_BYTES];
    let mut len = 0;
    loop {
        let refusal = match from.read(&mut bytes[len..]) {
            Err(error) if error.kind() == ErrorKind::Interrupted => continue,
            Ok(0) | Err(_) if len == 0 => return Ok(None),
            Ok(0) if len == MAX_BYTES => too_long(),
            Ok(0) => bad("the request ends before its empty line"),
            Ok(read) => {
                len += read;
                match parse(&bytes[..len])? {
                    None => continue,
                    request => return Ok(request),
                }
            }
            Err(error) if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut) => {
                Answer::text("408 Request Timeout", "the request did not arrive in time")
            }
            Err(_) => return Ok(None),
        };
        return Err(refusal);
    }
}

fn too_long() -> Answer {
    let why = format!("the request is longer than {MAX_BYTES} bytes, or {MAX_HEADERS} headers");
    Answer::text("431 Request Header Fields Too Large", &why)
}

fn bad(why: &str) -> Answer {
    Answer::text("400 Bad Request", why)
}

/// Parses the head of a request. Returns `None` if it is not complete yet.
fn parse(bytes: &[u8]) -> Result<Option<Request>, Answer> {
    let mut headers = [httparse::EMPTY_HEADER; MAX_HEADERS];
    let mut request = httparse::Request::new(&mut headers);
    match request.parse(bytes) {
        Ok(httparse::Status::Complete(_)) => {}
        Ok(httparse::Status::Partial) => return Ok(None),
        Err(httparse::Error::TooManyHeaders) => return Err(too_long()),
        Err(error) => {
            return Err(bad(&format!("{error}: the monitor speaks HTTP/1.1, and no HTTPS")));
        }
    }
    let (method, target) = (request.method.unwrap_or_default(), request.path.unwrap_or_default());
    if !matches!(method, "GET" | "HEAD") {
        let refusal =
            Answer::text("405 Method Not Allowed", "the monitor answers only GET and HEAD");
        return Err(Answer { headers: "Allow: GET, HEAD\r\n", ..refusal });
    }
    let target = match path(target) {
        "/" => Some(Target::Home),
        "/metrics" if request.headers.iter().any(accepts_openmetrics) => {
            Some(Target::Metrics(Format::OpenMetrics))
        }
        "/metrics" => Some(Target::Metrics(Format::Prometheus)),
        "/ready" => Some(Target::Ready),
        "/live" => Some(Target::Live),
        _ => None,
    };
    Ok(Some(Request { target, is_head: method == "HEAD" }))
}

/// Returns the path of a request target, which may be a whole URL and have a query.
fn path(target: &str) -> &str {
    let path = match target.strip_prefix("http://") {
        Some(rest) => rest.find('/').map_or("/", |slash| &rest[slash..]),
        None => target,
    };
    path.split('?').next().unwrap_or_default()
}

fn accepts_openmetrics(header: &httparse::Header<'_>) -> bool {
    header.name.eq_ignore_ascii_case("accept")
        && String::from_utf8_lossy(header.value)
            .to_ascii_lowercase()
            .contains("application/openmetrics-text")
}
