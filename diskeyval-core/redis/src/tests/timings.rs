//! Latency is what a client waits.

use alloc::sync::Arc;
use core::sync::atomic::{AtomicU64, Ordering};

use diskeyval_proto::internal::Latencies;

use super::*;

#[test]
fn the_wait_for_a_busy_port_counts_and_idle_time_does_not() {
    let (mut local, time) = (LocalRedis::default(), Arc::new(AtomicU64::new(0)));
    let (other, shown) = (connect(&mut local, 8), time.clone());
    local
        .server
        .measure_by(Clock(Arc::new(move || Instant::from_nanos(shown.load(Ordering::Relaxed)))));
    // Returns the number and the milliseconds of writes, and those of reads.
    let mut turn = |[from, to]: [u64; 2], id, lines: &[&str]| {
        let mut latencies = Latencies::default();
        local.server.set_time(Instant::from_nanos(from * 1_000_000), Duration::ZERO);
        ask_as(&mut local, id, lines);
        time.store(to * 1_000_000, Ordering::Relaxed);
        local.server.end_measurements(&mut latencies, true);
        [0, 1]
            .map(|kind| latencies.histograms[kind])
            .map(|(counts, sum)| (counts.iter().sum::<u64>(), sum / 1000))
    };
    assert_eq!(turn([1000, 1600], other, &["KEYS *"]), [(0, 0), (1, 600)]);
    assert_eq!(turn([1600, 1601], CLIENT, &["SET a 1"]), [(1, 301), (0, 0)]);
    assert_eq!(
        turn([5000, 5001], CLIENT, &["GET a", "get b", "PING", "MULTI", "GET a", "SET a 2"]),
        [(0, 0), (2, 2)]
    );
    assert_eq!(
        turn([9000, 9001], CLIENT, &["EXEC", "AUTH secret", "SUBSCRIBE news"]),
        [(1, 1), (0, 0)]
    );
    assert_eq!(turn([9500, 9501], other, &["PUBLISH news 1"]), [(1, 1), (0, 0)]);
}
