//! Types the transcripts of the manual at real nodes. These tests run only by name:
//! `cargo test-all --test transcripts`.
#![cfg(unix)]

#[path = "../common/mod.rs"]
mod common;
mod pages;
mod reader;
mod runbooks;
