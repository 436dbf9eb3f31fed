//! Looks at the beginning of stdin, and leaves it there. Under `ssh HOST bash -s`, stdin is the
//! rest of the caller's script.

use std::fs::File;
use std::io::{self, ErrorKind, Read, Seek, SeekFrom};
use std::thread;
use std::time::{Duration, Instant};

/// The time between two looks. A poll would not wait while a part of the bytes is there.
const INTERVAL: Duration = Duration::from_millis(10);

/// Returns `true` if stdin begins with these bytes. A pipe or a socket gets `patience` to deliver
/// them. An input that cannot be seen without being taken, such as a terminal, does not have them.
pub(crate) fn stdin_begins_with(expected: &[u8], patience: Duration) -> bool {
    let Ok(input) = stdin() else { return false };
    let deadline = Instant::now() + patience;
    loop {
        let may_come = match peek(&input, expected.len()) {
            Ok(seen) if seen == expected => return true,
            Ok(seen) => !seen.is_empty() && expected.starts_with(&seen),
            Err(error) => matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted),
        };
        if !may_come || Instant::now() >= deadline {
            return false;
        }
        thread::sleep(INTERVAL);
    }
}

/// Returns stdin without the buffer of the standard library, which would read ahead.
fn stdin() -> io::Result<File> {
    cfg_select! {
        windows => {
            std::os::windows::io::AsHandle::as_handle(&io::stdin())
                .try_clone_to_owned()
                .map(File::from)
        }
        _ => std::os::fd::AsFd::as_fd(&io::stdin()).try_clone_to_owned().map(File::from),
    }
}

/// Returns up to `most` of the next bytes, and none at the end. Fails with `WouldBlock` if none are
/// there yet.
fn peek(mut input: &File, most: usize) -> io::Result<Vec<u8>> {
    let mut seen = vec![0; most];
    let count = match input.metadata()?.file_type() {
        kind if kind.is_file() => {
            let position = input.stream_position()?;
            let count = input.read(&mut seen)?;
            input.seek(SeekFrom::Start(position))?;
            count
        }
        #[cfg(target_os = "linux")]
        kind if std::os::unix::fs::FileTypeExt::is_fifo(&kind) => {
            use rustix::pipe::{SpliceFlags, tee};
            let (mut copy, writer) = io::pipe()?;
            tee(input, writer, most, SpliceFlags::NONBLOCK)?;
            // The writer is closed, so this does not wait.
            copy.read(&mut seen)?
        }
        #[cfg(unix)]
        kind if std::os::unix::fs::FileTypeExt::is_socket(&kind) => {
            use rustix::net::{RecvFlags, recv};
            recv(input, &mut seen[..], RecvFlags::PEEK | RecvFlags::DONTWAIT)?.0
        }
        _ => return Err(ErrorKind::Unsupported.into()),
    };
    seen.truncate(count);
    Ok(seen)
}
