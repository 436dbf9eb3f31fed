//! Requests and answers of HTTP/1.1, as far as a monitor needs them: one request in a connection, without a body.

use std::io::{self, ErrorKind, Read, Write};

use super::openmetrics::Format;

/// The largest request, in bytes.
pub(super) const MAX_BYTES: usize = 8 << 10;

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
                       script-src 'unsafe-inline'; img-src data:; connect-src 'self'; base-uri 'none'; \
                       form-action 'none'; frame-ancestors 'none'\r\n";
        Answer { status, kind: "text/html; charset=utf-8", headers, body }
    }

    pub(super) fn send(&self, to: &mut impl Write, is_head: bool) -> io::Result<()> {
        let Answer { status, kind, headers, body } = self;
        let length = body.len();
        let head = format!(
            "HTTP/1.1 {status}\r\nContent-Type: {kind}\r\nContent-Length: {length}\r\n{headers}\
             X-Content-Type-Options: nosniff\r\nCache-Control: no-store\r\nConnection: close\r\n\r\n"
        );
        let body = if is_head { "" } else { body };
        to.write_all([head.as_str(), body].concat().as_bytes())
    }
}

/// Reads a request. Returns `None` if the client has sent nothing: browsers open connections that they may need later.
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
                // The line break before the empty line may have arrived earlier.
                let new = len.saturating_sub(2);
                len += read;
                if bytes[0].is_ascii_uppercase() {
                    match end_of_head(&bytes[new..len]) {
                        Some(end) => return parse(&bytes[..new + end]).map(Some),
                        None => continue,
                    }
                }
                bad("this is no HTTP request (the monitor does not speak HTTPS)")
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
    let why = format!("the request is longer than {MAX_BYTES} bytes");
    Answer::text("431 Request Header Fields Too Large", &why)
}

fn bad(why: &str) -> Answer {
    Answer::text("400 Bad Request", why)
}

/// Returns the position of the empty line that ends the head of a request.
fn end_of_head(bytes: &[u8]) -> Option<usize> {
    let mut breaks = (0..bytes.len()).filter(|at| bytes[*at] == b'\n');
    breaks.find(|at| matches!(bytes[at + 1..], [b'\n', ..] | [b'\r', b'\n', ..]))
}

/// Parses the head of a request.
fn parse(head: &[u8]) -> Result<Request, Answer> {
    let mut lines = head.split(|byte| *byte == b'\n').map(<[u8]>::trim_ascii_end);
    let mut words = lines.next().unwrap_or_default().split(|byte| *byte == b' ');
    let (Some(method), Some(target), Some(version), None) =
        (words.next(), words.next(), words.next(), words.next())
    else {
        return Err(bad("the first line of a request is `GET /PATH HTTP/1.1`"));
    };
    match version.strip_prefix(b"HTTP/") {
        Some([b'1', b'.', _]) => {}
        Some(_) => return Err(Answer::text("505 HTTP Version Not Supported", "the monitor speaks HTTP/1.1")),
        None => return Err(bad("the first line of a request ends with `HTTP/1.1`")),
    }
    if !matches!(method, b"GET" | b"HEAD") {
        let refusal = Answer::text("405 Method Not Allowed", "the monitor answers only GET and HEAD");
        return Err(Answer { headers: "Allow: GET, HEAD\r\n", ..refusal });
    }
    let target = match path(target) {
        b"/" => Some(Target::Home),
        b"/metrics" if lines.any(accepts_openmetrics) => Some(Target::Metrics(Format::OpenMetrics)),
        b"/metrics" => Some(Target::Metrics(Format::Prometheus)),
        b"/ready" => Some(Target::Ready),
        b"/live" => Some(Target::Live),
        _ => None,
    };
    Ok(Request { target, is_head: method == b"HEAD" })
}

/// Returns the path of a request target, which may be a whole URL and have a query.
fn path(target: &[u8]) -> &[u8] {
    let path = match target.strip_prefix(b"http://") {
        Some(rest) => rest.iter().position(|byte| *byte == b'/').map_or(&b"/"[..], |slash| &rest[slash..]),
        None => target,
    };
    path.split(|byte| *byte == b'?').next().unwrap_or_default()
}

fn accepts_openmetrics(header: &[u8]) -> bool {
    let wanted = b"application/openmetrics-text";
    header.split_at_checked(7).is_some_and(|(name, value)| {
        name.eq_ignore_ascii_case(b"accept:")
            && value.windows(wanted.len()).any(|part| part.eq_ignore_ascii_case(wanted))
    })
}
