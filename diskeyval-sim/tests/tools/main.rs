//! Tests of the simulator itself: its command, checkers, explorer and pictures. They run only by
//! name: `cargo test-all --test tools`.

mod broken;
mod builder;
mod command;
mod command_run;
mod common;
mod discovery;
mod explore;
mod format;
mod generate;
mod histories;
mod oracle;
mod picture;
#[path = "../product/repeats.rs"]
mod repeats;
mod rules;
