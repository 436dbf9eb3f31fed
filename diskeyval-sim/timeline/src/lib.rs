#![doc = include_str!("../README.md")]

pub mod notes;
pub mod picture;
pub mod time;
mod timeline;

pub use timeline::*;
