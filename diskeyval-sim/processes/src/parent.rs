//! The connection of a child process to its parent: requests come from standard input, and answers
//! go to standard output. Each line is one JSON value.

use std::io::{self, Write};
use std::process;
use std::sync::mpsc::{self, Receiver};
use std::thread;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// A request of the parent.
#[derive(Serialize, Deserialize)]
pub struct Request<R> {
    /// The answer has the same number.
    pub number: u64,
    /// The request itself.
    pub what: R,
}

/// A line to the parent.
#[derive(Serialize, Deserialize)]
pub(super) enum Line<A, E> {
    /// The answer to the request with this number.
    Answer(u64, A),
    /// A report without a request.
    Event(E),
}

/// Returns the setup that the parent has sent, and a channel with its requests. When the parent
/// ends, this process exits at once.
///
/// # Errors
/// The parent has sent nothing, or something invalid.
pub fn requests<S, R>() -> Result<(S, Receiver<Request<R>>), String>
where
    S: DeserializeOwned,
    R: DeserializeOwned + Send + 'static,
{
    let mut line = String::new();
    io::stdin().read_line(&mut line).map_err(|error| error.to_string())?;
    let setup =
        serde_json::from_str(&line).map_err(|error| format!("no line of a parent: {error}"))?;
    let (sender, requests) = mpsc::channel();
    let read = move || {
        for line in io::stdin().lines().map_while(Result::ok) {
            match serde_json::from_str(&line) {
                // If this process no longer receives requests, it still has to notice the end of
                // its parent.
                Ok(request) => {
                    let _ = sender.send(request);
                }
                Err(error) => {
                    let _ = writeln!(io::stderr(), "this is no request: {error}: {line:.200}");
                    break;
                }
            }
        }
        process::exit(1)
    };
    thread::Builder::new()
        .name("requests".into())
        .spawn(read)
        .map_err(|error| error.to_string())?;
    Ok((setup, requests))
}

/// Answers a request.
pub fn answer(number: u64, answer: &impl Serialize) {
    write(&Line::<_, ()>::Answer(number, answer));
}

/// Reports an event to the parent.
pub fn report(event: &impl Serialize) {
    write(&Line::<(), _>::Event(event));
}

/// Writes a complete line at once. Safe to call from several threads.
fn write(line: &impl Serialize) {
    let mut line = serde_json::to_vec(line).expect("plain data");
    line.push(b'\n');
    let mut output = io::stdout().lock();
    if output.write_all(&line).and_then(|()| output.flush()).is_err() {
        // Without its parent, a child has no purpose.
        process::exit(1)
    }
}
