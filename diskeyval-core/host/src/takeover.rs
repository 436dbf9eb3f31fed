//! Takes over a port or a directory from a node that has just ended.
//!
//! A process that was killed may still hold it. So may a child that another thread of the program
//! is starting: until the child executes its program, it has copies of all descriptors.

use std::io::{self, ErrorKind};
use std::thread;
use std::time::Duration;

const RETRIES: u32 = 25;
const PAUSE: Duration = Duration::from_millis(20);

/// Repeats an attempt for half a second, as long as it fails with the error `in_use`.
pub(crate) fn take_over<T>(
    in_use: ErrorKind,
    mut attempt: impl FnMut() -> io::Result<T>,
) -> io::Result<T> {
    for _ in 0..RETRIES {
        match attempt() {
            Err(error) if error.kind() == in_use => thread::sleep(PAUSE),
            result => return result,
        }
    }
    attempt()
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn a_port_is_taken_once_its_last_copy_is_closed() {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let (address, mut copy) = (listener.local_addr().expect("an address"), Some(listener));
        take_over(ErrorKind::AddrInUse, || TcpListener::bind(address).inspect_err(|_| copy = None))
            .expect("it is free");
        assert!(copy.is_none());
    }

    #[test]
    fn other_errors_are_returned_at_once() {
        let mut results = [Err(ErrorKind::PermissionDenied.into()), Ok(())].into_iter();
        assert!(take_over(ErrorKind::AddrInUse, || results.next().expect("a result")).is_err());
    }
}
