//! Reads any content as a flight recording, and makes its timeline.

use diskeyval_core::record::{FLIGHT_VERSION, FlightRecording, pack};
use diskeyval_sim::internal::timeline::Timeline;

/// The input is the content before it is compressed: a fuzzer would get no checksum right.
pub fn run(bytes: &[u8]) {
    let mut file = [&b"dkv-flig"[..], &FLIGHT_VERSION.to_le_bytes()].concat();
    pack(bytes, &mut file);
    match FlightRecording::from_bytes(&file) {
        Ok(recording) => {
            assert_eq!(FlightRecording::from_bytes(&recording.to_bytes()).as_ref(), Ok(&recording));
            let timeline = Timeline::of(vec![recording.clone(), recording]);
            assert!(!timeline.to_string().is_empty());
            assert_eq!(timeline.page(Some(timeline.length())).matches("</script>").count(), 2);
        }
        Err(why) => drop(why.to_string()),
    }
}
