#![doc = include_str!("../README.md")]

mod checks;
pub mod history;
pub mod linear;
pub mod lines;
pub mod report;
