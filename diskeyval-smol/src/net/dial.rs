//! Outbound connections: resolves the name, and tries one address after the other.

use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use diskeyval_core::{Address, DialError, DialId, Input};
use diskeyval_host::dial_error;
use futures_lite::FutureExt;
use smol::Timer;
use smol::net::TcpStream;

use super::shared::{ConnectionQueue, News};
use super::{Common, handshake};
use crate::lock;

/// The task of an outbound connection.
pub(super) async fn dialled(
    common: Arc<Common>,
    queue: Arc<ConnectionQueue>,
    id: u64,
    dial: DialId,
    address: Address,
    within: Duration,
) {
    match connect(&common, &address, within).await {
        Ok(stream) => handshake::dialled(common, queue, id, dial, stream).await,
        Err(why) => {
            common.mail.post(News::Failed(Input::DialFailed { dial, why }));
            common.mail.post(News::Ended(id));
        }
    }
}

/// Connects to a peer, at one address after the other.
async fn connect(common: &Common, address: &Address, within: Duration) -> Result<TcpStream, DialError> {
    // A timeout that is too long for the clock is cut to an hour.
    let now = Instant::now();
    let until = now.checked_add(within).unwrap_or(now + Duration::from_secs(3600));
    let found = async { Some(common.names.look_up(address).await) };
    let late = async {
        Timer::at(until).await;
        None
    };
    let addresses = match found.or(late).await {
        Some(Ok(addresses)) => addresses,
        Some(Err(why)) => return Err(DialError::Unresolved(why)),
        None => {
            let why = format!("the resolver has not found {} in time", address.host());
            return Err(DialError::Unresolved(why));
        }
    };
    if let Some(loopback) = common.loopback.get() {
        loopback.dials(&addresses);
    }
    let mut failure = None;
    let mut untried = addresses.into();
    let mut next =
        || lock(&common.rotation).next(&mut untried, until.saturating_duration_since(Instant::now()));
    while let Some((address, share)) = next() {
        match attempt(address, share).await {
            Ok(stream) => return Ok(stream),
            // No answer takes precedence over a refusal: the peer may be cut off at that address, so it may
            // still be running.
            Err(_) if failure == Some(DialError::Silent) => {}
            Err(error) => failure = Some(dial_error(&address, &error)),
        }
    }
    Err(failure.unwrap_or(DialError::Silent))
}

async fn attempt(address: SocketAddr, share: Duration) -> io::Result<TcpStream> {
    let late = async {
        Timer::after(share).await;
        Err(ErrorKind::TimedOut.into())
    };
    TcpStream::connect(address).or(late).await
}
