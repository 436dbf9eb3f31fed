#![doc = include_str!("../README.md")]

mod checks;
pub mod choice;
pub mod history;
pub mod linear;
pub mod lines;
pub mod report;
