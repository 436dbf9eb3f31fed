//! What a write costs must not grow unnoticed: allocations are counted here, and `cost/limits.txt`
//! has the limits. In a process of its own: the allocator counts for all threads.

// With it, the store copies whatever it records.
#![cfg(not(feature = "inspect"))]
// An average is compared with its limit; nothing of that reaches the core.
#![allow(clippy::disallowed_types)]

#[allow(dead_code)]
#[path = "../examples/engines.rs"]
mod engines;

#[test]
fn a_write_makes_no_more_allocations_than_its_limit() {
    for (batch, most, _) in engines::limits() {
        let made = engines::allocations(batch, 4096, 1000);
        assert!(
            made <= most,
            "{made:.2} allocations for each write in batches of {batch}; the limit is {most}"
        );
    }
}
