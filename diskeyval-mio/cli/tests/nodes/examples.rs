//! The examples run to their end: what nobody runs breaks unseen.

#[path = "../../../examples/events.rs"]
mod events;
#[path = "../../../examples/lock.rs"]
mod lock;
#[path = "../../../examples/three_nodes.rs"]
mod three_nodes;

#[test]
fn events_are_told() {
    events::main().expect("it shows what it says");
}

#[test]
fn a_lock_passes_on() {
    lock::main().expect("it shows what it says");
}

#[test]
fn three_nodes_write_and_read() {
    three_nodes::main().expect("it shows what it says");
}
