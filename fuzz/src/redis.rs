//! Sends any bytes to the port for Redis clients.

use diskeyval_host::LocalRedis;

/// The first byte chooses in what pieces the rest arrives, which must not matter.
pub fn run(bytes: &[u8]) {
    let Some((&piece, sent)) = bytes.split_first() else { return };
    let (mut whole, mut split) = (LocalRedis::default(), LocalRedis::default());
    let mut replies = Vec::new();
    for piece in sent.chunks(usize::from(piece).max(1)) {
        replies.extend(split.ask(piece));
    }
    assert_eq!(String::from_utf8_lossy(&whole.ask(sent)), String::from_utf8_lossy(&replies));
}
