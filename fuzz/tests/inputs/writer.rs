//! Checks the encoder of the fuzz targets against the engine, of which the encoder itself knows
//! nothing.

use std::collections::BTreeSet;

use arbitrary::Unstructured;
use diskeyval_fuzz::seeds::{noise, scene};
use diskeyval_fuzz::write::whole_frame;
use diskeyval_proto::inspect::decode::Format;
use diskeyval_proto::internal::SERVICE_MESSAGES;

/// The first byte of a frame with a service message. The second is the number of the message.
const SERVICE: u8 = 7;

#[test]
fn every_service_message_is_written_so_that_a_node_decodes_it() {
    let scene = scene();
    let mut missing: BTreeSet<usize> = (0..SERVICE_MESSAGES).collect();
    for seed in 0..200_000 {
        let Ok(body) = whole_frame(&scene, &mut Unstructured::new(&noise(seed, 64))) else {
            continue;
        };
        if let [SERVICE, number, ..] = body[..]
            && Format::Frame.decode(&body.into()).is_some()
            && missing.remove(&number.into())
            && missing.is_empty()
        {
            return;
        }
    }
    panic!("`fuzz/src/write.rs` writes no valid service message with the numbers {missing:?}");
}
