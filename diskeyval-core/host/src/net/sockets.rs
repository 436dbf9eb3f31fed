//! Resolves names, binds ports, and explains why a connection attempt has failed.

use std::io;
use std::net::{SocketAddr, TcpListener, ToSocketAddrs};
#[cfg(unix)]
use std::time::Duration;

use diskeyval_proto::{Address, DialError};
use socket2::{Domain, Socket, Type};

use crate::error::io_error_text;
use crate::takeover::take_over;

/// The listen backlog of the Redis port and the monitor, as in Redis.
#[cfg(unix)]
const PORT_BACKLOG: i32 = 511;

/// After this time without a packet, the system asks whether an idle client is still there, as in
/// Redis.
#[cfg(unix)]
pub(crate) const KEEPALIVE: Duration = Duration::from_secs(300);

/// Binds the first address that can be used. `::` also takes IPv4, which by default it does not on
/// Windows and the BSDs.
pub(crate) fn bind_first(addresses: &[SocketAddr]) -> io::Result<TcpListener> {
    take_over(io::ErrorKind::AddrInUse, || match addresses {
        [address @ SocketAddr::V6(_)] if address.ip().is_unspecified() => {
            let socket = Socket::new(Domain::IPV6, Type::STREAM, None)?;
            // OpenBSD has no sockets for both families.
            let _ = socket.set_only_v6(false);
            // As the standard library does. On Windows, it would let other processes take the port.
            socket.set_reuse_address(cfg!(not(windows)))?;
            socket.bind(&(*address).into())?;
            socket.listen(128)?;
            Ok(socket.into())
        }
        _ => TcpListener::bind(addresses),
    })
}

/// Binds a port for programs that are not members, with a long backlog and TCP keepalive.
pub(crate) fn listen(addresses: &[SocketAddr]) -> io::Result<TcpListener> {
    let listener = bind_first(addresses)?;
    #[cfg(unix)]
    {
        use rustix::net::sockopt;
        // Accepted connections inherit this. The port works without it as well.
        let _ = rustix::net::listen(&listener, PORT_BACKLOG);
        let _ = sockopt::set_socket_keepalive(&listener, true);
        #[cfg(not(target_os = "openbsd"))]
        let _ = sockopt::set_tcp_keepidle(&listener, KEEPALIVE)
            .and_then(|()| sockopt::set_tcp_keepintvl(&listener, KEEPALIVE / 3))
            .and_then(|()| sockopt::set_tcp_keepcnt(&listener, 3));
    }
    Ok(listener)
}

/// Returns all addresses of a host, in the order of the resolver. May block while the name is
/// resolved.
///
/// # Errors
/// Those of the resolver, or that the name has no address.
pub fn resolve(address: &Address) -> io::Result<Vec<SocketAddr>> {
    let found: Vec<_> = (address.host(), address.port()).to_socket_addrs()?.collect();
    if found.is_empty() {
        return Err(io::Error::new(io::ErrorKind::NotFound, "the name has no address"));
    }
    Ok(found)
}

/// Converts the error of a connection attempt.
pub fn dial_error(address: &SocketAddr, error: &io::Error) -> DialError {
    match (error.kind(), address) {
        (io::ErrorKind::ConnectionRefused, _) => DialError::Refused,
        (io::ErrorKind::TimedOut, _) => DialError::Silent,
        // The operating system reports only "invalid argument".
        (_, SocketAddr::V6(v6)) if v6.ip().is_unicast_link_local() && v6.scope_id() == 0 => {
            DialError::Other(format!(
                "{} is a link-local address without its network interface: add the name of that, \
                 as in [{}%eth0]:{}",
                v6.ip(),
                v6.ip(),
                v6.port()
            ))
        }
        _ => DialError::Other(io_error_text(error)),
    }
}
