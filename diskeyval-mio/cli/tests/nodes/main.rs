//! Tests with real nodes, in this process or as processes of the command.
//!
//! They are one program, so that they are linked once and wait side by side.
#![cfg(unix)]
#![cfg_attr(not(target_os = "linux"), allow(unused_imports, reason = "some tests need Linux"))]

mod alone;
mod background;
mod chains;
mod command;
#[path = "../common/mod.rs"]
mod common;
mod crowded_socket;
mod ctl;
mod cut_input;
mod discovery;
mod durable;
mod examples;
mod exports;
mod functions;
mod guarantees;
mod guest;
mod holders;
mod import_between;
mod init;
mod long_requests;
mod machines;
mod manual;
#[cfg(target_os = "linux")]
mod memory;
mod mistakes;
#[cfg(target_os = "linux")]
mod names;
#[cfg(target_os = "linux")]
mod offline;
mod operating;
mod own_loop;
#[cfg(unix)]
mod parts;
mod paused_readers;
mod problems;
mod ranges;
mod readme;
mod redirects;
mod redis;
mod refusals;
mod released;
mod remote;
#[path = "../../../../diskeyval-sim/tests/product/repeats.rs"]
mod repeats;
#[cfg(unix)]
mod replica_clients;
mod restore;
mod returns;
mod right_answers;
mod rotation;
mod service_calls;
mod short_form;
mod signals;
mod states;
mod successors;
mod three_nodes;
mod troubles;
mod undo;
mod warnings;
