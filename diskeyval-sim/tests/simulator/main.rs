//! Tests of the simulator, its checkers and its command. They are one program, so that they are linked once.

mod broken;
mod builder;
mod command;
mod command_run;
mod common;
mod determinism;
mod discovery;
mod explore;
mod format;
mod generate;
mod histories;
mod oracle;
mod picture;
mod recordings;
#[path = "../product/repeats.rs"]
mod repeats;
mod round_trips;
mod rules;
mod schedules;
mod strategies;
mod wipes;
